//! Configuration files and command-line arguments in the format of redis-server, and CONFIG REWRITE.

use std::collections::HashSet;

use thiserror::Error;

use super::{Config, ConfigError, Directive, RENAME, USER, ValueError, directives};
use crate::resp::parser::words;
use crate::system::text_file::{BYTES_MAX, NO_TEXT};

/// How deeply `include` directives can be nested. The limit ends recursive includes.
const INCLUDES_MAX: usize = 16;
/// The largest number of directives in a configuration file, together with the files that it includes.
const DIRECTIVES_MAX: usize = 50_000;
/// How many characters of a line or of an unknown directive a message quotes.
const QUOTED_CHARACTERS: usize = 200;

/// An error in a configuration file or in the command-line arguments.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{place}: {reason}")]
pub struct ConfigTextError {
    /// Where the configuration error is, as in `line 3: 'maxmemory lots'`. For command-line arguments, this contains
    /// only the directive.
    pub place: String,
    /// Why the configuration file or the arguments are invalid.
    pub reason: String,
}

impl ConfigTextError {
    /// Puts the path of the configuration file before the position of the error.
    fn in_file(self, path: &str) -> Self {
        let place = format!("{path}: {}", self.place);
        Self { place, ..self }
    }
}

/// A function that returns the path and the text of each configuration file that an `include` directive names, or an error message.
type Open<'a> = &'a mut dyn FnMut(&str) -> Result<Vec<(String, String)>, String>;

/// Like [`Open`], for texts that need not be UTF-8.
type OpenBytes<'a> = &'a mut dyn FnMut(&str) -> Result<Vec<(String, Vec<u8>)>, String>;

/// What the parser remembers while it reads a configuration file and the files that it includes.
#[derive(Default)]
struct ParseState {
    /// The names of the unknown directives in the configuration.
    unknown: Vec<String>,
    /// The indexes of the directives that have already occurred in the configuration.
    seen: HashSet<usize>,
    /// How many `include` directives lead from the main configuration file to the present file.
    depth: usize,
    /// The number of directives so far.
    directives: usize,
    /// The size of the included files so far.
    included_bytes: usize,
}

/// Returns the known directives that a configuration file and its includes name, each with the value that it has in the end.
///
/// # Errors
/// [`ConfigTextError`] for the first invalid line.
pub fn written(
    text: &[u8],
    open: OpenBytes<'_>,
) -> Result<Vec<(&'static str, String)>, ConfigTextError> {
    let mut config = Config::default();
    let mut gathered = ParseState::default();
    config.apply_lines(text, open, &mut gathered)?;
    let is_written =
        |name| directives::find(name).is_some_and(|(index, _)| gathered.seen.contains(&index));
    let all = config
        .all()
        .map(|(directive, value)| (directive.name, value));
    Ok(all.filter(|(name, _)| is_written(name)).collect())
}

impl Config {
    /// Applies a configuration file: one directive per line, followed by its arguments, which may be quoted. `#` starts a
    /// comment. `open` reads the files of `include` directives. Unknown directives are ignored and returned.
    ///
    /// # Errors
    /// [`ConfigTextError`] for the first invalid line.
    pub fn apply_text(
        &mut self,
        text: &str,
        open: Open<'_>,
    ) -> Result<Vec<String>, ConfigTextError> {
        self.apply_bytes(text.as_bytes(), &mut |path| {
            let files = open(path)?.into_iter();
            Ok(files
                .map(|(path, text)| (path, text.into_bytes()))
                .collect())
        })
    }

    /// Like [`Config::apply_text`], for files that need not be UTF-8, as [`read_file`](super::read_file) returns them.
    ///
    /// # Errors
    /// [`ConfigTextError`] for the first invalid line.
    pub fn apply_bytes(
        &mut self,
        text: &[u8],
        open: OpenBytes<'_>,
    ) -> Result<Vec<String>, ConfigTextError> {
        let mut gathered = ParseState::default();
        self.apply_lines(text, open, &mut gathered)?;
        Ok(gathered.unknown)
    }

    fn apply_lines(
        &mut self,
        text: &[u8],
        open: OpenBytes<'_>,
        gathered: &mut ParseState,
    ) -> Result<(), ConfigTextError> {
        for (index, line) in lines_in(text).enumerate() {
            let line =
                str::from_utf8(line).map_or(line.trim_ascii(), |line| line.trim().as_bytes());
            if line.is_empty() || line.starts_with(b"#") {
                continue;
            }
            gathered.directives += 1;
            if let Some(reason) = is_no_configuration(line, gathered) {
                let place = format!("line {}", index + 1);
                return Err(ConfigTextError { place, reason });
            }
            let place = || format!("line {}: '{}'", index + 1, excerpt(line));
            match words(line).as_deref() {
                Some([name, path]) if name.eq_ignore_ascii_case(b"include") => {
                    self.include(&String::from_utf8_lossy(path), &place(), open, gathered)?;
                }
                words => self.apply_line(words, place, gathered)?,
            }
        }
        Ok(())
    }

    fn include(
        &mut self,
        path: &str,
        place: &str,
        open: OpenBytes<'_>,
        gathered: &mut ParseState,
    ) -> Result<(), ConfigTextError> {
        let failed = |reason| ConfigTextError {
            place: place.to_owned(),
            reason,
        };
        if gathered.depth >= INCLUDES_MAX {
            return Err(failed("too many files that include one another".to_owned()));
        }
        for (path, text) in open(path).map_err(failed)? {
            gathered.included_bytes += text.len();
            if gathered.included_bytes > BYTES_MAX {
                let limit = BYTES_MAX >> 20;
                return Err(failed(format!(
                    "the included files have more than {limit} MiB together, which is the limit"
                )));
            }
            gathered.depth += 1;
            let applied = self.apply_lines(&text, open, gathered);
            gathered.depth -= 1;
            applied.map_err(|error| error.in_file(&path))?;
        }
        Ok(())
    }

    /// Applies command-line arguments as redis-server does: `--name` starts a directive, and the following words are its
    /// arguments. The first of them may also begin with `--`. Unknown directives are ignored and returned.
    ///
    /// # Errors
    /// [`ConfigTextError`] for the first invalid value.
    pub fn apply_arguments(
        &mut self,
        arguments: &[String],
    ) -> Result<Vec<String>, ConfigTextError> {
        let mut gathered = ParseState::default();
        for line in lines_of(arguments) {
            let place = || format!("'{}'", excerpt(line.as_bytes()));
            self.apply_line(words(line.as_bytes()).as_deref(), place, &mut gathered)?;
        }
        Ok(gathered.unknown)
    }

    /// Applies one line of a configuration file, split into words. `None` stands for unbalanced quotes, which are an
    /// error.
    fn apply_line(
        &mut self,
        words: Option<&[Vec<u8>]>,
        place: impl FnOnce() -> String,
        gathered: &mut ParseState,
    ) -> Result<(), ConfigTextError> {
        let reason = match words {
            None => "unbalanced quotes".to_owned(),
            Some([]) => return Ok(()),
            Some([name, values @ ..]) => {
                let name = String::from_utf8_lossy(name);
                match self.apply(&name, values, &mut gathered.seen) {
                    Ok(()) => return Ok(()),
                    Err(ConfigError::Unknown(name)) => {
                        gathered.unknown.push(excerpt(name.as_bytes()));
                        return Ok(());
                    }
                    Err(ConfigError::Refused { reason, .. }) => reason.to_string(),
                }
            }
        };
        let place = place();
        Err(ConfigTextError { place, reason })
    }

    /// Applies one directive. If a directive with several parts, such as `save`, occurs repeatedly, its parts are added up;
    /// `seen` contains the directives that have occurred.
    fn apply(
        &mut self,
        name: &str,
        values: &[Vec<u8>],
        seen: &mut HashSet<usize>,
    ) -> Result<(), ConfigError> {
        let refused = |reason| ConfigError::refused(name, reason);
        if name.eq_ignore_ascii_case(RENAME) {
            return match values {
                [command, to] => self.rename_command(command, to),
                _ => Err(refused(ValueError::WrongNumberOfWords)),
            };
        }
        if name.eq_ignore_ascii_case(USER) {
            return match values {
                [user, rules @ ..] => self.declare_user(user, rules),
                [] => Err(refused(ValueError::WrongNumberOfWords)),
            };
        }
        let (index, directive) =
            directives::find(name).ok_or_else(|| ConfigError::Unknown(name.to_owned()))?;
        let mut value = if directive.name == "replicaof" {
            master(values).map_err(refused)?
        } else {
            check_words(directive, values).map_err(refused)?;
            values.join(&b' ')
        };
        let again = !seen.insert(index);
        if again && directive.name == "save" && !value.is_empty() {
            value = [self.text("save"), b" ", &value].concat();
        }
        self.set_raw(name, &value)
    }
}

/// The lines of a configuration file, without the byte order mark that editors on Windows write at its start. It would make the
/// first directive unknown.
fn lines_in(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    text.split_inclusive(|byte| *byte == b'\n').map(|line| {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        line.strip_suffix(b"\r").unwrap_or(line)
    })
}

/// The reason to give up at this line, if the file appears to be something else than a configuration.
fn is_no_configuration(line: &[u8], gathered: &ParseState) -> Option<String> {
    if line.contains(&0) {
        return Some(format!(
            "{NO_TEXT}; name a file such as redis.conf, saved as UTF-8, or load an RDB file with --dbfilename"
        ));
    }
    (gathered.directives > DIRECTIVES_MAX).then(|| {
        format!("the configuration has more than {DIRECTIVES_MAX} directives, which is the limit; name a file such as redis.conf")
    })
}

/// The first word of a line of a configuration file.
fn name_in(line: &[u8]) -> &str {
    let first = line
        .trim_ascii_start()
        .split(u8::is_ascii_whitespace)
        .next();
    str::from_utf8(first.unwrap_or_default()).unwrap_or_default()
}

/// A line as messages quote it: short, without control characters, and without passwords.
fn excerpt(line: &[u8]) -> String {
    let name = name_in(line);
    let is_secret = directives::find(name).is_some_and(|(_, directive)| directive.is_secret());
    if is_secret || name.eq_ignore_ascii_case(USER) {
        return format!("{name} ...");
    }
    let line = String::from_utf8_lossy(line);
    let shown = line.chars().take(QUOTED_CHARACTERS);
    shown
        .map(|character| {
            if character.is_control() {
                ' '
            } else {
                character
            }
        })
        .collect()
}

/// Checks that a directive has a value, and only one value unless the directive accepts several words.
fn check_words(directive: &Directive, values: &[Vec<u8>]) -> Result<(), ValueError> {
    match values {
        [_] => Ok(()),
        _ if directive.takes_many_words() => Ok(()),
        _ => Err(ValueError::WrongNumberOfWords),
    }
}

/// Parses the value of `replicaof`: a host and a port, in two words or in one, or `no one`.
fn master(values: &[Vec<u8>]) -> Result<Vec<u8>, ValueError> {
    let words: Vec<&[u8]> = match values {
        // CONFIG REWRITE writes an empty word for a server without a master.
        [one] if one.is_empty() => return Ok(Vec::new()),
        [one] => one
            .split(u8::is_ascii_whitespace)
            .filter(|word| !word.is_empty())
            .collect(),
        many => many.iter().map(Vec::as_slice).collect(),
    };
    let [host, port] = words.as_slice() else {
        return Err(ValueError::WrongNumberOfWords);
    };
    if host.eq_ignore_ascii_case(b"no") && port.eq_ignore_ascii_case(b"one") {
        return Ok(Vec::new());
    }
    let number = std::str::from_utf8(port).ok();
    let number = number.and_then(|port| port.parse::<u16>().ok());
    number.ok_or(ValueError::NotAMasterPort)?;
    Ok([host, port].map(|word| word.to_vec()).join(&b' '))
}

/// Converts command-line arguments to the lines of a configuration file.
fn lines_of(arguments: &[String]) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut may_begin = true;
    for (index, argument) in arguments.iter().enumerate() {
        match argument.strip_prefix("--").filter(|_| may_begin) {
            Some(name) => {
                let next = arguments.get(index + 1);
                let is_empty_save = name.eq_ignore_ascii_case("save")
                    && next.is_none_or(|next| next.starts_with("--"));
                let line = if is_empty_save {
                    "save \"\""
                } else {
                    name.trim()
                };
                // After a directive without a value, the next word is its value even if it begins with `--`.
                may_begin = line.contains(' ');
                lines.push(line.to_owned());
            }
            None => {
                let word = quoted(argument.as_bytes());
                match lines.last_mut() {
                    Some(line) => line.extend([" ", &word]),
                    None => lines.push(word),
                }
                may_begin = true;
            }
        }
    }
    lines
}

/// Which directives CONFIG REWRITE adds to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// CONFIG REWRITE adds the directives that differ from their default value.
    Changed,
    /// CONFIG REWRITE adds all directives.
    All,
}

/// Updates the text of a configuration file. Lines of changed directives are replaced, and missing directives are
/// added at the end according to `scope`. All other lines stay. `users` are the new `user` lines.
#[must_use]
pub fn rewritten(before: &str, config: &Config, scope: Scope, users: &[Vec<u8>]) -> String {
    let after = rewritten_bytes(before.as_bytes(), config, scope, users);
    String::from_utf8_lossy(&after).into_owned()
}

/// Like [`rewritten`], for a file that need not be UTF-8.
pub(crate) fn rewritten_bytes(
    before: &[u8],
    config: &Config,
    scope: Scope,
    users: &[Vec<u8>],
) -> Vec<u8> {
    let mut pending: Vec<_> = match scope {
        Scope::Changed => config.changed().map(|(directive, _)| directive).collect(),
        Scope::All => config.all().map(|(directive, _)| directive).collect(),
    };
    let mut lines: Vec<Vec<u8>> = Vec::new();
    let mut written = HashSet::new();
    for line in lines_in(before) {
        let name = name_in(line);
        if name.eq_ignore_ascii_case(USER) {
            continue;
        }
        let Some((index, directive)) = directives::find(name) else {
            lines.push(line.to_vec());
            continue;
        };
        if written.insert(index) {
            pending.retain(|changed| changed.name != directive.name);
            lines.push(setting(directive, config));
        }
    }
    lines.extend(
        pending
            .into_iter()
            .map(|directive| setting(directive, config)),
    );
    lines.extend(users.iter().map(|line| in_words(line).into_bytes()));
    lines.push(Vec::new());
    lines.join(&b'\n')
}

/// Formats a line of a configuration file, and quotes the words that need quotes.
fn in_words(line: &[u8]) -> String {
    let words = line.split(|byte| *byte == b' ').map(in_quotes_if_needed);
    words.collect::<Vec<_>>().join(" ")
}

/// Quotes a word if it contains spaces, quotes or unprintable bytes.
pub(crate) fn in_quotes_if_needed(word: &[u8]) -> String {
    if word.iter().all(|byte| is_plain(*byte)) {
        String::from_utf8_lossy(word).into_owned()
    } else {
        quoted(word)
    }
}

/// Whether a byte can occur in a word without quotes.
fn is_plain(byte: u8) -> bool {
    byte.is_ascii_graphic() && !matches!(byte, b'"' | b'\'' | b'\\')
}

fn setting(directive: &Directive, config: &Config) -> Vec<u8> {
    let value = config.get_raw(directive.name);
    let needs_no_quotes =
        |byte: &u8| is_plain(*byte) || (directive.takes_many_words() && *byte == b' ');
    let value = if !value.is_empty() && value.iter().all(needs_no_quotes) {
        value
    } else {
        quoted(&value).into_bytes()
    };
    [directive.name.as_bytes(), b" ", &value].concat()
}

fn quoted(value: &[u8]) -> String {
    let mut quoted = "\"".to_owned();
    for &byte in value {
        match byte {
            b'"' | b'\\' => quoted.extend(['\\', char::from(byte)]),
            b'\n' => quoted.push_str("\\n"),
            b' '..=b'~' => quoted.push(char::from(byte)),
            _ => quoted.push_str(&format!("\\x{byte:02x}")),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn none(_: &str) -> Result<Vec<(String, String)>, String> {
        Err("no files here".to_owned())
    }

    #[test]
    fn a_file_is_read_line_by_line_and_unknown_names_are_told() {
        let mut config = Config::default();
        let text = "# a comment\nmaxmemory 2mb\n\nsave 900 1\nsave 300 10\nrequirepass \"two words\"\nnix 1\n";
        assert_eq!(config.apply_text(text, &mut none).unwrap(), ["nix"]);
        assert_eq!(config.keyspace.maxmemory, 2 << 20);
        assert_eq!(config.get("save").as_deref(), Some("900 1 300 10"));
        assert_eq!(config.text("requirepass"), b"two words");
    }

    #[test]
    fn a_file_may_come_from_windows() {
        let mut config = Config::default();
        let text = "\u{feff}maxmemory 2mb\r\nmaxmemory-samples 7\r\n";
        assert_eq!(config.apply_text(text, &mut none), Ok(Vec::new()));
        assert_eq!(config.keyspace.maxmemory, 2 << 20);
        let after = rewritten(text, &config, Scope::Changed, &[]);
        assert_eq!(after, "maxmemory 2097152\nmaxmemory-samples 7\n");
    }

    #[test]
    fn bytes_in_latin_1_stay_as_they_are() {
        let mut config = Config::default();
        let text = b"# Gr\xf6\xdfe\nrequirepass gr\xfcn\n";
        let unknown = config.apply_bytes(text, &mut |path| Err(path.to_owned()));
        assert_eq!(unknown, Ok(Vec::new()));
        assert_eq!(config.text("requirepass"), b"gr\xfcn");
        let after = rewritten_bytes(text, &config, Scope::Changed, &[]);
        assert_eq!(after, b"# Gr\xf6\xdfe\nrequirepass \"gr\\xfcn\"\n");
    }

    #[test]
    fn errors_quote_no_password() {
        for (line, place) in [
            ("primaryauth two words", "line 1: 'primaryauth ...'"),
            ("user a >secret +nix", "line 1: 'user ...'"),
        ] {
            let error = Config::default().apply_text(line, &mut none).unwrap_err();
            assert_eq!(error.place, place);
        }
    }

    #[test]
    fn other_files_are_refused() {
        let refused = |text: &str| {
            let mut open = |path: &str| Ok(vec![(path.to_owned(), "#".repeat(9 << 20))]);
            Config::default()
                .apply_text(text, &mut open)
                .unwrap_err()
                .to_string()
        };
        assert!(refused("REDIS0011\0").starts_with("line 1: this is not a text file"));
        assert!(refused("h\0z\0 \09\0").contains("UTF-16 without a byte order mark"));
        assert!(
            refused(&"1,key\n".repeat(60_000))
                .starts_with("line 50001: the configuration has more than 50000")
        );
        assert!(refused("include a\ninclude b").contains("more than 16 MiB together"));
    }

    #[test]
    fn a_bad_line_is_located() {
        let error = Config::default()
            .apply_text("\nmaxmemory lots\n", &mut none)
            .unwrap_err();
        assert_eq!(
            error.to_string(),
            "line 2: 'maxmemory lots': argument must be a memory value"
        );
        assert!(
            Config::default()
                .apply_text("requirepass \"open\n", &mut none)
                .unwrap_err()
                .reason
                .contains("quotes")
        );
    }

    #[test]
    fn arguments_come_to_lines() {
        let of = |line: &str| lines_of(&line.split('|').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(
            of("--save|900|1|--port|0|--appendonly|no"),
            ["save \"900\" \"1\"", "port \"0\"", "appendonly \"no\""]
        );
        assert_eq!(
            of("loglevel|verbose|--maxmemory '7mb'|--hz 20"),
            ["\"loglevel\" \"verbose\"", "maxmemory '7mb'", "hz 20"]
        );
        assert_eq!(
            of("--logfile|--my--log|--save|--hz|20|--save"),
            [
                "logfile \"--my--log\"",
                "save \"\"",
                "hz \"20\"",
                "save \"\""
            ]
        );
    }

    #[test]
    fn arguments_that_do_not_fit_are_quoted() {
        let refused = |words: &[&str]| {
            let words: Vec<_> = words.iter().map(|&word| word.to_owned()).collect();
            Config::default()
                .apply_arguments(&words)
                .unwrap_err()
                .to_string()
        };
        assert_eq!(refused(&["--port"]), "'port': wrong number of arguments");
        assert_eq!(
            refused(&["--port", "1", "2"]),
            "'port \"1\" \"2\"': wrong number of arguments"
        );
        assert_eq!(
            refused(&["--port", "--hz", "--hz", "1"]),
            "'port \"--hz\"': argument couldn't be parsed into an integer"
        );
        assert!(refused(&["--replicaof", "here", "abc"]).ends_with("Invalid master port"));
        assert!(refused(&["--replicaof", "here"]).ends_with("wrong number of arguments"));
        assert!(refused(&["--replicaof", "here abc"]).ends_with("Invalid master port"));
        assert!(refused(&["--rename-command", "GET GOT"]).ends_with("wrong number of arguments"));
        assert!(refused(&["--shutdown-on-sigint"]).contains("must be one of the following"));
    }

    /// The expected values of `replicaof` are those that redis-server 7.0 and 8.2 and Valkey 9.1 accept.
    #[test]
    fn a_master_is_named_in_two_words_or_in_one() {
        for (words, master) in [
            (&["127.0.0.1 7000"][..], "127.0.0.1 7000"),
            (&["  127.0.0.1   7000 "], "127.0.0.1 7000"),
            (&["127.0.0.1", "7000"], "127.0.0.1 7000"),
            (&["no one"], ""),
            (&["NO", "ONE"], ""),
            (&["no", "7000"], "no 7000"),
            (&[""], ""),
        ] {
            for name in ["--replicaof", "--slaveof"] {
                let mut config = Config::default();
                let words = [&[name], words].concat();
                let words: Vec<_> = words.into_iter().map(str::to_owned).collect();
                config.apply_arguments(&words).unwrap();
                assert_eq!(
                    config.get("replicaof").as_deref(),
                    Some(master),
                    "{words:?}"
                );
            }
        }
    }

    #[test]
    fn files_include_one_another_within_bounds() {
        let mut config = Config::default();
        let mut open = |path: &str| {
            let text = match path {
                "more.conf" => "hz 20\nnix 1\n",
                "bad.conf" => "hz soon\n",
                "ring.conf" => "include ring.conf\n",
                _ => return Err("no such file".to_owned()),
            };
            Ok(vec![(path.to_owned(), text.to_owned())])
        };
        let text = "hz 10\ninclude more.conf\nport 7\n";
        assert_eq!(config.apply_text(text, &mut open).unwrap(), ["nix"]);
        assert_eq!((config.hz, config.port), (20, 7));
        let mut refused = |text: &str| config.apply_text(text, &mut open).unwrap_err().to_string();
        assert!(refused("include bad.conf").starts_with("bad.conf: line 1: 'hz soon': "));
        assert!(refused("include ring.conf").ends_with("include one another"));
        assert!(refused("include nix.conf").ends_with("no such file"));
    }

    #[test]
    fn commands_are_renamed_and_a_rewritten_file_says_so_still() {
        let mut config = Config::default();
        let text = "rename-command FLUSHALL \"\"\nrename-command flushdb badger\n";
        assert!(config.apply_text(text, &mut none).unwrap().is_empty());
        assert!(config.renames.find(b"flushall").is_none());
        assert!(config.renames.find(b"badger").is_some());
        assert!(rewritten(text, &config, Scope::Changed, &[]).starts_with(text));
        let error = config.apply_text(text, &mut none).unwrap_err();
        assert_eq!(
            error.to_string(),
            "line 1: 'rename-command FLUSHALL \"\"': No such command in rename-command"
        );
    }

    #[test]
    fn users_are_declared_once_and_with_rules_that_hold() {
        let mut config = Config::default();
        let text = "user a on >x (~a* +get) ~b*\nUSER b nopass\n";
        assert!(config.apply_text(text, &mut none).unwrap().is_empty());
        assert_eq!(config.users.len(), 2);
        let lines = [b"user a on ~\"b (~c +get)".to_vec()];
        let after = rewritten(text, &config, Scope::Changed, &lines);
        assert_eq!(after, "user a on \"~\\\"b\" (~c +get)\n");
        let mut refused = |line: &str| config.apply_text(line, &mut none).unwrap_err().reason;
        assert_eq!(
            refused("user a on"),
            "Error in user declaration 'a': Duplicate user found. A user can only be defined once in config files"
        );
        assert_eq!(
            refused("user c on +nix"),
            "Error in user declaration '+nix': Unknown command or category name in ACL"
        );
        assert!(refused("user c (+get").ends_with("Unmatched parenthesis in selector definition"));
    }

    #[test]
    fn rewriting_keeps_what_it_does_not_know_and_reads_back_the_same() {
        let mut config = Config::default();
        config.set("maxmemory", "3mb").unwrap();
        config.set("requirepass", "a \"b\" \\c").unwrap();
        let text = rewritten(
            "# mine\nmaxmemory 1mb\nnix 1\nmaxmemory 2mb\n",
            &config,
            Scope::Changed,
            &[],
        );
        assert!(
            text.starts_with("# mine\nmaxmemory 3145728\nnix 1\n"),
            "{text}"
        );
        let mut again = Config::default();
        again.apply_text(&text, &mut none).unwrap();
        assert_eq!(again.text("requirepass"), config.text("requirepass"));
        assert_eq!(again.keyspace.maxmemory, 3 << 20);
    }
}
