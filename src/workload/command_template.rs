//! Parses command templates such as `HSET user:{key} field "a value"`.
//!
//! Arguments are separated by spaces and quoted as in `redis-cli`. Double quotes allow the escapes `\n`, `\r`, `\t`,
//! `\a`, `\b`, `\"`, `\\` and `\xff`, and single quotes allow `\'`. A placeholder such as `{key}` has a different value in every
//! request. `{{` and `}}` stand for braces.

use super::csv_files::ReadFile;
use super::from_yaml::FromText;
use super::problem::TextProblem;
use super::quantity::{Count, DIGITS, KeyRange, padding};
use crate::problem::problem_at;
use cachebench_model::command_table::Command;
use cachebench_model::limits;
use cachebench_model::plan::elements::{FIELD, FIELDS, MEMBER, MEMBERS};
use cachebench_model::plan::{Argument, ArgumentPart, CommandOptions, text_bytes};
use cachebench_support::words;

/// The names of all placeholders in command templates.
const PLACEHOLDERS: [&str; 16] = [
    "key", "key2", "cursor", "i", "draw", "keys", "pairs", "value", "field", "fields", "member",
    "score", "number", "ttl", "ttl_s", "script",
];
/// The range of `{field}` and `{member}` until it is known how many elements their key has. See [`set_default_ranges`].
pub(super) const ANY_ELEMENT: std::ops::Range<u64> = 0..u64::MAX;
/// The default upper limit for the random number that `{score}` stands for.
const SCORES: u64 = 1_000_000;

/// What a placeholder in a command template stands for.
enum Placeholder {
    /// The placeholder is a part of an argument, as `{key}` in `user:{key}`.
    ArgumentPart(ArgumentPart),
    /// The placeholder stands for a constant text and a random number from this range, as `{field}` does for `field7`.
    Numbered(&'static str, std::ops::Range<u64>),
    /// The placeholder stands for several arguments, as `{keys}` does.
    Several(Argument),
    /// The key of the request with this index, as 1 for `{key2}`.
    Key(u8),
    Cursor,
}

/// Parses a command template. `keys` is the number of keys that `{keys}` and `{pairs}` stand for if they contain no
/// number.
///
/// # Errors
///
/// The error marks the wrong part of `text` and says what is allowed there.
pub(super) fn parse(text: &str, keys: u32) -> Result<Vec<Argument>, TextProblem> {
    parse_with_options(text, keys, &|name| {
        Err(format!("{name} cannot be read here"))
    })
    .map(|(words, _)| words)
}

/// Gives each `{field}` and `{member}` that has no range yet its default.
pub(super) fn set_default_ranges(words: &mut [Argument]) {
    for word in words {
        let Argument::One(parts) = word else { continue };
        for at in 0..parts.len() {
            if let [ArgumentPart::Text(text), ArgumentPart::Number(range), ..] = &mut parts[at..]
                && *range == ANY_ELEMENT
            {
                if text.ends_with(FIELD) {
                    range.end = FIELDS;
                } else if text.ends_with(MEMBER) {
                    range.end = MEMBERS;
                }
            }
        }
    }
}

/// Turns EVALSHA with the text of a script into EVAL, so that all code that looks at operations sees the script.
fn name_eval(words: &mut [Argument]) -> bool {
    if let [Argument::One(parts), ..] = words
        && let [ArgumentPart::Text(name)] = &mut parts[..]
        && let Some(rest) = name.to_uppercase().strip_prefix("EVALSHA")
    {
        *name = format!("EVAL{rest}");
        return true;
    }
    false
}

/// Like [`parse`]. The options say which key the command uses, and where its cursor is.
pub(super) fn parse_with_options(
    text: &str,
    keys: u32,
    read: &ReadFile<'_>,
) -> Result<(Vec<Argument>, CommandOptions), TextProblem> {
    let mut parser = Parser {
        text,
        at: 0,
        keys,
        key: None,
        cursors: 0,
        read,
        has_script: false,
    };
    let (mut list, mut cursor) = (Vec::new(), None);
    while parser.skip_spaces() {
        list.push(parser.word()?);
        cursor = cursor.or((parser.cursors > 0).then_some(list.len() - 1));
    }
    let whole = |message: &str| problem_at(0, text.len(), message);
    match list.first() {
        Some(Argument::One(parts)) if matches!(parts.as_slice(), [ArgumentPart::Text(_)]) => {}
        Some(_) => {
            return Err(whole(
                "the name of the command is missing; write it first, as in HSET {key} field {value}",
            ));
        }
        None => {
            return Err(whole(
                "the command is empty; write one such as HSET {key} field {value}",
            ));
        }
    }
    let several = |word: &&Argument| matches!(word, Argument::Keys(_) | Argument::Pairs(_));
    if list.iter().filter(several).count() > 1 {
        return Err(whole(
            "a command can contain {keys} or {pairs} only once; remove the others",
        ));
    }
    let has_draws =
        cachebench_model::plan::parts(&list).any(|part| part.digits_of_draw().is_some());
    if has_draws && (cursor.is_some() || list.iter().any(|word| several(&word))) {
        let message = "{draw} cannot be combined with {keys}, {pairs} or {cursor}; write a range instead, as in {number:0..1000}";
        return Err(whole(message));
    }
    if cursor.is_some_and(|place| parser.cursors > 1 || !is_cursor(&list, place)) {
        let message = "{cursor} can only be the cursor of SCAN, HSCAN, SSCAN or ZSCAN, whose key has no random number; write \
            \"SCAN {cursor} COUNT 100\" or \"HSCAN {key} {cursor}\"";
        return Err(whole(message));
    }
    let mut options = CommandOptions {
        key: parser.key.unwrap_or(0),
        cursor,
        ..CommandOptions::default()
    };
    options.handling.by_sha = parser.has_script && name_eval(&mut list);
    Ok((list, options))
}

/// Whether the word at `place` is nothing but the cursor of a command that has the same key in each call.
fn is_cursor(words: &[Argument], place: usize) -> bool {
    let is = |at: usize, texts: &[&str]| match words.get(at) {
        Some(Argument::One(parts)) => {
            matches!(&parts[..], [ArgumentPart::Text(text)] if texts.iter().any(|one| text.eq_ignore_ascii_case(one)))
        }
        _ => false,
    };
    let is_random = |part: &ArgumentPart| matches!(part, ArgumentPart::Number(_));
    let has_one_key =
        matches!(words.get(1), Some(Argument::One(parts)) if !parts.iter().any(is_random));
    let is_scan = match place {
        1 => is(0, &["scan"]),
        _ => place == 2 && is(0, &["hscan", "sscan", "zscan"]),
    };
    is_scan && has_one_key && is(place, &["0"])
}

/// A command template, and the position up to which it has been parsed.
struct Parser<'a> {
    text: &'a str,
    at: usize,
    keys: u32,
    /// The index of the key that the command has named so far.
    key: Option<u8>,
    /// How often the command has contained `{cursor}` so far.
    cursors: usize,
    read: &'a ReadFile<'a>,
    /// Whether the command has contained `{script:FILE}` so far.
    has_script: bool,
}

impl Parser<'_> {
    fn rest(&self) -> &str {
        self.text.get(self.at..).unwrap_or_default()
    }

    fn next(&mut self) -> Option<char> {
        let letter = self.rest().chars().next()?;
        self.at += letter.len_utf8();
        Some(letter)
    }

    /// Skips spaces in the template. The result says whether another argument follows.
    fn skip_spaces(&mut self) -> bool {
        let rest = self.rest();
        self.at += rest.len() - rest.trim_start().len();
        self.at < self.text.len()
    }

    fn ends_here(&self) -> bool {
        self.rest().chars().next().is_none_or(char::is_whitespace)
    }

    fn word(&mut self) -> Result<Argument, TextProblem> {
        let start = self.at;
        let (mut parts, mut several) = (Vec::new(), None);
        while !self.ends_here() {
            match self.rest().as_bytes() {
                [quote @ (b'"' | b'\''), ..] => self.quoted(char::from(*quote), &mut parts)?,
                _ => several = several.or(self.plain(&mut parts)?),
            }
        }
        match several {
            None => Ok(Argument::One(parts)),
            Some(word) if parts.is_empty() => Ok(word),
            Some(_) => Err(problem_at(
                start,
                self.at - start,
                "{keys}, {pairs} and {fields} stand for several arguments; put spaces between them and other text",
            )),
        }
    }

    /// Parses one character, escaped brace or placeholder outside of quotes. The result contains a placeholder that
    /// stands for several arguments.
    fn plain(&mut self, parts: &mut Vec<ArgumentPart>) -> Result<Option<Argument>, TextProblem> {
        match self.rest().as_bytes() {
            [b'{', b'{', ..] => self.brace('{', parts),
            [b'}', b'}', ..] => self.brace('}', parts),
            [b'}', ..] => Err(problem_at(
                self.at,
                1,
                "this brace closes no placeholder; for the character } write }}",
            )),
            [b'{', ..] => self.placeholder(parts),
            _ => {
                self.next()
                    .into_iter()
                    .for_each(|letter| push(parts, letter));
                Ok(None)
            }
        }
    }

    fn brace(
        &mut self,
        brace: char,
        parts: &mut Vec<ArgumentPart>,
    ) -> Result<Option<Argument>, TextProblem> {
        self.at += 2;
        push(parts, brace);
        Ok(None)
    }

    /// Parses a quoted part of an argument. The next character is its first quote.
    fn quoted(&mut self, quote: char, parts: &mut Vec<ArgumentPart>) -> Result<(), TextProblem> {
        let start = self.at;
        self.at += 1;
        if parts.is_empty() {
            parts.push(ArgumentPart::Text(String::new()));
        }
        loop {
            match self.rest().chars().next() {
                None => {
                    return Err(problem_at(
                        start,
                        1,
                        format!(
                            "the closing quote is missing; write {quote} at the end of the text"
                        ),
                    ));
                }
                Some(letter) if letter == quote => break,
                Some('\\') if quote == '"' && self.rest().starts_with("\\x") => {
                    let byte = self.hexadecimal()?;
                    with_text(parts, |text| text_bytes::push_byte(text, byte));
                }
                Some('\\') => {
                    let letter = self.escaped(quote);
                    push(parts, letter);
                }
                Some('{' | '}') => {
                    if self.plain(parts)?.is_some() {
                        return Err(problem_at(
                            start,
                            self.at - start,
                            "{keys}, {pairs} and {fields} stand for several arguments and cannot be in quotes; remove the quotes",
                        ));
                    }
                }
                Some(letter) => {
                    self.at += letter.len_utf8();
                    push(parts, letter);
                }
            }
        }
        self.at += 1;
        if !self.ends_here() {
            return Err(problem_at(
                self.at - 1,
                1,
                "a space is missing after the closing quote; write one, or a backslash before a quote that belongs to the text",
            ));
        }
        Ok(())
    }

    /// Parses an escape sequence such as `\n`. The next character is its backslash.
    fn escaped(&mut self, quote: char) -> char {
        self.at += 1;
        if quote == '\'' {
            return if self.rest().starts_with('\'') {
                self.next().unwrap_or('\'')
            } else {
                '\\'
            };
        }
        match self.next() {
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('a') => '\x07',
            Some('b') => '\x08',
            Some(letter) => letter,
            None => '\\',
        }
    }

    /// Parses an escape sequence such as `\xff`. The next character is its backslash.
    fn hexadecimal(&mut self) -> Result<u8, TextProblem> {
        let digits = self.rest().get(2..4).unwrap_or_default();
        match u8::from_str_radix(digits, 16)
            .ok()
            .filter(|_| !digits.starts_with('+'))
        {
            Some(byte) => {
                self.at += 4;
                Ok(byte)
            }
            None => Err(problem_at(
                self.at,
                2,
                "two hexadecimal digits must follow \\x, from \\x00 to \\xff",
            )),
        }
    }

    /// Parses a placeholder. If it stands for several arguments, they are the result; otherwise it is added to `parts`.
    fn placeholder(
        &mut self,
        parts: &mut Vec<ArgumentPart>,
    ) -> Result<Option<Argument>, TextProblem> {
        let start = self.at;
        let Some(end) = self.rest().find('}') else {
            return Err(problem_at(
                start,
                1,
                "the closing brace is missing; write } at the end of the placeholder, or {{ for the character {",
            ));
        };
        let inside = self.rest().get(1..end).unwrap_or_default().to_owned();
        self.at += end + 1;
        if let Some(name) = inside.strip_prefix("script:") {
            let script =
                (self.read)(name.trim()).map_err(|message| problem_at(start, end + 1, message))?;
            // The name of a command appears in messages and reports.
            if !self.text[..start]
                .trim_start()
                .contains(char::is_whitespace)
                && Command::named(&script).is_none()
            {
                let message = "the name of the command is missing; write it before the file, as in EVALSHA {script:limiter.lua} 1 {key}";
                return Err(problem_at(start, end + 1, message));
            }
            script.chars().for_each(|letter| push(parts, letter));
            self.has_script = true;
            return Ok(None);
        }
        match placeholder(&inside, self.keys)
            .map_err(|message| problem_at(start, end + 1, message))?
        {
            Placeholder::ArgumentPart(part) => parts.push(part),
            Placeholder::Numbered(text, range) => {
                text.chars().for_each(|letter| push(parts, letter));
                parts.push(ArgumentPart::Number(range));
            }
            Placeholder::Several(word) => {
                if word.is_key() {
                    self.use_key(0, start)?;
                }
                return Ok(Some(word));
            }
            Placeholder::Key(index) => {
                self.use_key(index, start)?;
                parts.push(ArgumentPart::Key);
            }
            Placeholder::Cursor => {
                self.cursors += 1;
                push(parts, '0');
            }
        }
        Ok(None)
    }

    /// Notes that the placeholder at `start` names the key of the request with this index.
    fn use_key(&mut self, index: u8, start: usize) -> Result<(), TextProblem> {
        if *self.key.get_or_insert(index) == index {
            return Ok(());
        }
        let message = "a command can contain only one of {key}, {key2} and so on; for the first two keys together write {keys:2}";
        Err(problem_at(start, self.at - start, message))
    }
}

/// Appends a character to the constant text at the end of `parts`.
fn push(parts: &mut Vec<ArgumentPart>, letter: char) {
    with_text(parts, |text| text_bytes::push_letter(text, letter));
}

/// Lets `append` extend the constant text at the end of `parts`, or a new one.
fn with_text(parts: &mut Vec<ArgumentPart>, append: impl FnOnce(&mut String)) {
    if !matches!(parts.last(), Some(ArgumentPart::Text(_))) {
        parts.push(ArgumentPart::Text(String::new()));
    }
    if let Some(ArgumentPart::Text(text)) = parts.last_mut() {
        append(text);
    }
}

/// Parses a placeholder such as `{field:20}`. `inside` is the text between its braces.
fn placeholder(inside: &str, keys: u32) -> Result<Placeholder, String> {
    let (name, argument) = match inside.split_once(':') {
        Some((name, argument)) => (name, Some(argument)),
        None => (inside, None),
    };
    Ok(match name {
        "i" => Placeholder::ArgumentPart(ArgumentPart::KeyNumber(digits(argument)?)),
        "draw" => Placeholder::ArgumentPart(ArgumentPart::draw(digits(argument)?)),
        "keys" => Placeholder::Several(Argument::Keys(several(argument, keys)?)),
        "pairs" => Placeholder::Several(Argument::Pairs(several(argument, keys)?)),
        "fields" => Placeholder::Several(Argument::Fields(several(argument, FIELDS as u32)?)),
        "field" => Placeholder::Numbered(FIELD, range(argument, ANY_ELEMENT.end)?),
        "member" => Placeholder::Numbered(MEMBER, range(argument, ANY_ELEMENT.end)?),
        "score" => Placeholder::Numbered("", range(argument, SCORES)?),
        "script" => {
            return Err("{script} needs the name of a file, as in {script:limiter.lua}".to_owned());
        }
        "number" if argument.is_none() => {
            return Err(
                "{number} needs a range; write {number:0..100} (the end is not included)"
                    .to_owned(),
            );
        }
        "number" => Placeholder::Numbered("", range(argument, 1)?),
        _ => return plain_placeholder(name, argument),
    })
}

/// Parses a placeholder that cannot have an argument after a colon, such as `{key}`.
fn plain_placeholder(name: &str, argument: Option<&str>) -> Result<Placeholder, String> {
    let placeholder = match name.as_bytes() {
        b"key" => Placeholder::Key(0),
        [b'k', b'e', b'y', digit @ b'2'..=b'9'] => Placeholder::Key(digit - b'1'),
        b"cursor" => Placeholder::Cursor,
        b"value" => Placeholder::ArgumentPart(ArgumentPart::Value),
        b"ttl" => Placeholder::ArgumentPart(ArgumentPart::TtlMs),
        b"ttl_s" => Placeholder::ArgumentPart(ArgumentPart::TtlS),
        _ => {
            return Err(format!(
                "{} (for the characters {{ and }} write {{{{ and }}}})",
                words::unknown("placeholder", name, &PLACEHOLDERS)
            ));
        }
    };
    match argument {
        None => Ok(placeholder),
        Some(argument) => Err(format!(
            "{{{name}}} cannot have a colon; remove `:{argument}`"
        )),
    }
}

/// The minimum number of digits that a placeholder such as `{i:08}` gives.
fn digits(argument: Option<&str>) -> Result<u8, String> {
    let Some(argument) = argument else {
        return Ok(0);
    };
    padding(argument)
        .ok_or_else(|| format!("`{argument}` is not a number of digits; write {DIGITS}"))
}

fn several(argument: Option<&str>, default: u32) -> Result<u32, String> {
    let Some(argument) = argument else {
        return Ok(default);
    };
    let most = limits::KEYS_PER_REQUEST;
    match Count::from_text(argument) {
        Ok(Count(count)) if (1..=most).contains(&count) => Ok(count as u32),
        _ => Err(format!(
            "`{argument}` is not a valid number of arguments; after the colon, write a number from 1 to {most}"
        )),
    }
}

fn range(argument: Option<&str>, default: u64) -> Result<std::ops::Range<u64>, String> {
    match argument.map(KeyRange::from_text) {
        None => Ok(0..default),
        Some(Ok(KeyRange::Numbers(range))) => Ok(range),
        _ => Err(format!(
            "`{}` is not a range of numbers; after the colon, write one such as 0..100 (the end is not included)",
            argument.unwrap_or_default()
        )),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text(text: &str) -> ArgumentPart {
        ArgumentPart::Text(text.to_owned())
    }

    fn why(text: &str) -> (usize, usize, String) {
        let TextProblem {
            start,
            length,
            message,
        } = parse(text, 10).unwrap_err();
        (start, length, message)
    }

    #[test]
    fn words_and_placeholders() {
        let words = parse("HSET user:{key}  field {value} {number:5..9}", 10).unwrap();
        let expected = [
            vec![text("HSET")],
            vec![text("user:"), ArgumentPart::Key],
            vec![text("field")],
            vec![ArgumentPart::Value],
            vec![ArgumentPart::Number(5..9)],
        ];
        assert_eq!(words, expected.map(Argument::One));
        let mut words = parse("A {field} {member:0..3}-{i:04} {ttl}", 10).unwrap();
        set_default_ranges(&mut words);
        assert_eq!(
            words[1..],
            [
                Argument::One(vec![text("field"), ArgumentPart::Number(0..10)]),
                Argument::One(vec![
                    text("member-"),
                    ArgumentPart::Number(0..3),
                    text("-"),
                    ArgumentPart::KeyNumber(4)
                ]),
                Argument::One(vec![ArgumentPart::TtlMs]),
            ]
        );
        assert_eq!(parse("MGET {keys}", 7).unwrap()[1], Argument::Keys(7));
        assert_eq!(parse("MSET {pairs:3}", 7).unwrap()[1], Argument::Pairs(3));
        assert_eq!(
            parse("HSET {key} {fields:2}", 7).unwrap()[2],
            Argument::Fields(2)
        );
    }

    #[test]
    fn quotes_as_in_redis_cli() {
        let words = parse(r#"SET "a \"b\"\n\x41{{" 'it\'s {key}' "" x"y"#, 1);
        assert!(words.is_err(), "a quote within a word");
        let words = parse(r#"SET "a \"b\"\n\x41{{" 'it\'s {key}' "" {{tag}}"#, 1).unwrap();
        assert_eq!(
            words[1..],
            [
                Argument::One(vec![text("a \"b\"\nA{")]),
                Argument::One(vec![text("it's "), ArgumentPart::Key]),
                Argument::One(vec![text("")]),
                Argument::One(vec![text("{tag}")]),
            ]
        );
    }

    #[test]
    fn flaws_point_at_what_is_wrong() {
        assert_eq!((why("GET {kye}").0, why("GET {kye}").1), (4, 5));
        assert!(
            why("GET {kye}").2.contains("did you mean `key`?"),
            "{}",
            why("GET {kye}").2
        );
        for (text, start, length) in [
            ("GET {key", 4, 1),
            ("GET key}", 7, 1),
            ("GET \"abc", 4, 1),
            ("GET {number}", 4, 8),
            ("GET {number:9..3}", 4, 13),
            ("GET {key:3}", 4, 7),
            ("GET x{keys:3}", 4, 9),
            ("GET {keys:0}", 4, 8),
            ("GET \"\\xzz\"", 5, 2),
            ("{key} GET", 0, 9),
            ("  ", 0, 2),
            ("M {keys} {pairs}", 0, 16),
            ("GET \"\\x+1\"", 5, 2),
            ("COPY {key} {key2}", 11, 6),
            ("GET {cursor}", 0, 12),
            ("SCAN 1{cursor}", 0, 14),
            ("HSCAN h{number:0..9} {cursor}", 0, 29),
        ] {
            assert_eq!(
                (why(text).0, why(text).1),
                (start, length),
                "{text}: {}",
                why(text).2
            );
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "\\PC{0,40}", braces in "[A-Z{}\"'\\\\:.0-9a-zé ]{0,40}") {
            let _ = (parse(&text, 10), parse(&braces, 10));
        }
    }
}
