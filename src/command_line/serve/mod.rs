//! `cachebench serve`: runs the embedded server alone, with the arguments, log format and signals of redis-server.

pub(super) mod daemon;

use std::ffi::OsString;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::Context;
use embedded_server::config::{directives, read_file};
use embedded_server::{Clock, Config, Level, Log, Options, Server, StartError, Stopper};
use tokio::signal::unix::{SignalKind, signal};

use super::options::server_name;
use super::{exit_code::Exit, terminal};
use cachebench_support::input::BadInput;
use daemon::Forked;

const HELP: &str = "\
Usage: cachebench serve [redis.conf | -] [--DIRECTIVE VALUE...]...
       cachebench serve -v | -h

Runs the embedded server until SIGTERM, Ctrl-C or SHUTDOWN. The directives are those of redis-server:

    cachebench serve --port 7000 --maxmemory 100mb --maxmemory-policy allkeys-lru
    cachebench serve redis.conf --port 0    (on a free port; redis-server would not listen on TCP)

Unknown directives, and those without an effect, cause a warning. The embedded server also has directives that redis-server lacks:

    --memory-like SERVER                  count memory as redis-7.0, redis-7.4, redis-8.2, redis-8.8 or valkey-9.1 does
    --lru-clock-resolution MILLISECONDS   precision of the last access time of keys
    --reported-version VERSION            version that clients are told, such as 7.4 or valkey-9.1
    --seed NUMBER                         seed of all random choices
    --cluster-quick-failover yes          replicas start a failover after a tenth of the usual delay
    --maxmemory-policy allkeys-lru-exact  LRU without sampling; allkeys-sieve and allkeys-s3fifo are further policies";

/// The environment variable with directives that the configuration file and the arguments can change. The container image uses it to
/// listen on all addresses and to save the data.
const DEFAULTS: &str = "CACHEBENCH_SERVE_DEFAULTS";

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// `[redis.conf] [--DIRECTIVE VALUE]...`, as for redis-server
    #[arg(
        value_name = "ARGUMENT",
        trailing_var_arg = true,
        allow_hyphen_values = true
    )]
    arguments: Vec<OsString>,
}

/// Runs the server until SIGTERM, SIGINT or SHUTDOWN.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let words: Vec<String> = arguments
        .arguments
        .iter()
        .map(|word| word.to_string_lossy().into_owned())
        .collect();
    match (words.first().map(String::as_str), words.split_last()) {
        // Scripts that start the server with some directives may still ask for its version.
        (_, Some((last, before))) if matches!(last.as_str(), "-v" | "--version") => {
            terminal::result(&version(&settings(before)?.config))?;
        }
        (Some("-h" | "--help"), _) => terminal::result(HELP)?,
        _ => {
            // The embedded server needs open files for up to `maxclients` connections. If the system allows fewer,
            // later clients get an error.
            cachebench_support::system::raise_open_files_limit();
            return serve(&words);
        }
    }
    Ok(Exit::Done)
}

/// Returns the version line in the format of redis-server. Test tools parse the first number with dots, or the third
/// word, as the version of Redis or Valkey.
fn version(config: &Config) -> String {
    format!(
        "cachebench server v={} bits={} build={}",
        config.reported_version().number,
        usize::BITS,
        env!("CARGO_PKG_VERSION")
    )
}

fn serve(words: &[String]) -> anyhow::Result<Exit> {
    if words.iter().any(|word| word == "--output-format") {
        let message = "`cachebench serve` prints only a log and no JSON; leave out --output-format, and query the server with \
                       `redis-cli INFO`";
        return Err(BadInput(message.to_owned()).into());
    }
    let Settings {
        config,
        file,
        unknown,
    } = settings(words)?;
    let log = log(&config)?;
    let is_log_shown =
        config.text("logfile").is_empty() && config.get("loglevel").as_deref() != Some("nothing");
    let daemon = match config.get("daemonize").as_deref() {
        Some("yes") => match daemon::fork()? {
            Forked::Parent(exit) => return Ok(exit),
            Forked::Daemon(daemon) => Some(daemon),
        },
        _ => None,
    };
    let port = config.port;
    log.write(
        Level::Notice,
        &format!(
            "{} is starting, port={port}, PID: {}",
            version(&config),
            std::process::id()
        ),
    );
    for name in unknown {
        log.write(
            Level::Warning,
            &format!(
                "Ignoring directive '{name}', which the embedded server does not know; correct its spelling, or remove \
                 the directive"
            ),
        );
    }
    let options = Options {
        config,
        clock: Clock::Real,
        config_file: file,
        log: log.clone(),
        restore: true,
    };
    let node = match Server::start(options) {
        Ok(node) => node,
        Err(error @ (StartError::Bind(_) | StartError::Cluster(_) | StartError::Users(_))) => {
            log.write(Level::Warning, &error.to_string());
            return if is_log_shown {
                Ok(Exit::CouldNot)
            } else {
                Err(error.into())
            };
        }
        Err(error) => return Err(error.into()),
    };
    stop_on_signals(node.stopper(), log)?;
    if let Some(daemon) = daemon {
        daemon.detach()?;
    }
    node.wait_for_result().context("the server has stopped")?;
    Ok(Exit::Done)
}

/// The server's configuration, from the arguments and the configuration file.
#[derive(Debug)]
struct Settings {
    config: Config,
    /// The path of the configuration file, if there is one.
    file: Option<PathBuf>,
    /// The names of unknown directives in the arguments and the configuration file.
    unknown: Vec<String>,
}

fn settings(words: &[String]) -> anyhow::Result<Settings> {
    settings_with(&std::env::var(DEFAULTS).unwrap_or_default(), words)
}

/// Applies `defaults`, written as arguments, then the configuration file, and then the arguments.
fn settings_with(defaults: &str, words: &[String]) -> anyhow::Result<Settings> {
    let defaults: Vec<String> = defaults.split_whitespace().map(str::to_owned).collect();
    cachebench_support::mask::remember_in_arguments(&defaults);
    let mut config = Config::default();
    let unknown = config
        .apply_arguments(&split_at_equals(&defaults))
        .map_err(|error| BadInput(format!("{DEFAULTS}: {error}")))?;
    let mut settings = Settings {
        config,
        file: None,
        unknown,
    };
    let mut directives = words;
    if let Some((source, rest)) = words
        .split_first()
        .filter(|(first, _)| !first.starts_with("--"))
    {
        let text = match source.as_str() {
            "-" => read_file(std::io::stdin()),
            path => File::open(path).and_then(read_file),
        };
        let text = text.map_err(|error| {
            BadInput(format!(
                "{source}: {error}; name a readable configuration file, or write directives as --DIRECTIVE VALUE"
            ))
        })?;
        cachebench_support::mask::remember_in_file(&String::from_utf8_lossy(&text));
        let unknown = settings
            .config
            .apply_bytes(&text, &mut included)
            .map_err(|error| BadInput(format!("{source}: {error}")))?;
        settings.unknown.extend(unknown);
        // The path is made absolute, because the working directory may have changed when CONFIG REWRITE writes the
        // file.
        settings.file = (source != "-")
            .then(|| std::path::absolute(source))
            .transpose()?;
        directives = rest;
    }
    let unknown = settings
        .config
        .apply_arguments(&with_stand_in(split_at_equals(directives)))
        .map_err(|error| BadInput(error.to_string()))?;
    settings.unknown.extend(unknown);
    Ok(settings)
}

/// Turns `--requirepass=VALUE` into two words, as the other subcommands do with their options. It would otherwise be an
/// unknown directive, and the server would start without it.
fn split_at_equals(words: &[String]) -> Vec<String> {
    let is_directive = |option: &str| {
        option
            .strip_prefix("--")
            .and_then(directives::find)
            .is_some()
    };
    let parts = words.iter().flat_map(|word| match word.split_once('=') {
        Some((option, value)) if is_directive(option) => vec![option, value],
        _ => vec![word.as_str()],
    });
    parts.map(str::to_owned).collect()
}

/// Replaces a version after `--memory-like` by the model that stands in for it.
fn with_stand_in(mut words: Vec<String>) -> Vec<String> {
    if let Some(server) = words
        .iter_mut()
        .skip_while(|word| *word != "--memory-like")
        .nth(1)
    {
        *server = String::from(server_name::modelled(server));
    }
    words
}

/// Returns the path and the text of each file that an `include` directive names. Like in Redis, a pattern such as `conf.d/*.conf` may match
/// no file.
pub(super) fn included(path: &str) -> Result<Vec<(String, Vec<u8>)>, String> {
    let files = match path.contains(['*', '?', '[']) {
        false => vec![PathBuf::from(path)],
        true => {
            let found = glob::glob(path).map_err(|error| error.to_string())?;
            found
                .collect::<Result<_, _>>()
                .map_err(|error| error.to_string())?
        }
    };
    let read = |file: PathBuf| {
        let name = file.display().to_string();
        match File::open(&file).and_then(read_file) {
            Ok(text) => {
                cachebench_support::mask::remember_in_file(&String::from_utf8_lossy(&text));
                Ok((name, text))
            }
            Err(error) => Err(format!("{name}: {error}")),
        }
    };
    files.into_iter().map(read).collect()
}

/// Opens the server's log: the file named by `logfile`, or stdout if that directive is empty.
fn log(config: &Config) -> anyhow::Result<Log> {
    let name = config.get("logfile").unwrap_or_default();
    let file = if name.is_empty() {
        None
    } else {
        // As in redis-server, a relative path starts in the server's folder.
        let folder = config.get("dir").unwrap_or_default();
        Some(Mutex::new(open(&Path::new(&folder).join(&name))?))
    };
    let log = Log::new(move |level, message| write(file.as_ref(), &line(level, message)));
    Ok(log.with_level(&config.get("loglevel").unwrap_or_default()))
}

fn open(path: &Path) -> anyhow::Result<File> {
    let file = OpenOptions::new().append(true).create(true).open(path);
    file.map_err(|error| {
        anyhow::anyhow!(
            "cannot open the log file {}: {error}; set `logfile` to a path in a writable folder",
            path.display()
        )
    })
}

/// Writes a line to the server's log. If that fails, the error is ignored and the server continues.
fn write(file: Option<&Mutex<File>>, line: &str) {
    match file.map(Mutex::lock) {
        Some(Ok(mut file)) => drop(writeln!(file, "{line}")),
        Some(Err(_)) => {}
        None => drop(terminal::result(line)),
    }
}

/// Formats a line of the server's log: `1234:M 22 Nov 2026 13:31:17.567 * Ready to accept connections`.
fn line(level: Level, message: &str) -> String {
    let mark = match level {
        Level::Debug => '.',
        Level::Verbose => '-',
        Level::Notice => '*',
        Level::Warning => '#',
    };
    let now = jiff::ZonedDateTime::now()
        .strftime("%d %b %Y %H:%M:%S%.3f")
        .to_string();
    format!("{}:M {now} {mark} {message}", std::process::id())
}

/// Shuts the server down on SIGTERM and SIGINT.
fn stop_on_signals(stopper: Stopper, log: Log) -> anyhow::Result<()> {
    let runtime = cachebench_support::threads::runtime()?;
    let signals = {
        let _entered = runtime.enter();
        // Like redis-server, the server ignores SIGHUP, which comes when the terminal closes. The handler stays
        // installed after the stream is dropped.
        let _ignored = signal(SignalKind::hangup())?;
        (
            signal(SignalKind::terminate())?,
            signal(SignalKind::interrupt())?,
        )
    };
    std::thread::Builder::new()
        .name("signals".to_owned())
        .spawn(move || {
            let (mut terminate, mut interrupt) = signals;
            // If the snapshot cannot be saved, the server keeps running, and the next signal tries again.
            loop {
                let (name, directive) = runtime.block_on(async {
                    tokio::select! {
                        _ = terminate.recv() => ("SIGTERM", "shutdown-on-sigterm"),
                        _ = interrupt.recv() => ("SIGINT", "shutdown-on-sigint"),
                    }
                });
                log.write(
                    Level::Warning,
                    &format!("Received {name} scheduling shutdown..."),
                );
                stopper.shut_down(directive);
            }
        })?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(words: &[&str]) -> anyhow::Result<Settings> {
        settings(
            &words
                .iter()
                .map(|&word| word.to_owned())
                .collect::<Vec<_>>(),
        )
    }

    #[test]
    fn arguments_override_the_configuration_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("redis.conf");
        std::fs::write(&file, "port 7000\nmaxmemory 1mb\nnix 1\n").unwrap();
        let settings = of(&[file.to_str().unwrap(), "--port", "7001"]).unwrap();
        assert_eq!((settings.config.port, settings.file), (7001, Some(file)));
        assert_eq!(settings.config.get("maxmemory").as_deref(), Some("1048576"));
        assert_eq!(settings.unknown, ["nix"]);
    }

    #[test]
    fn a_configuration_file_can_include_a_folder() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = dir.path().join(name);
            std::fs::write(&path, text).unwrap();
            path.to_str().unwrap().to_owned()
        };
        // They are read in alphabetical order, so the last port wins.
        file("part-b.conf", "port 7002\n");
        file("part-a.conf", "port 7001\nhz 20\n");
        let folder = dir.path().display();
        let text = format!("include {folder}/part-*.conf\ninclude {folder}/none-*.conf\n");
        let config = of(&[&file("redis.conf", &text)]).unwrap().config;
        assert_eq!((config.port, config.hz), (7002, 20));
        let text = format!("include {folder}/none.conf\n");
        let error = of(&[&file("redis.conf", &text)]).unwrap_err().to_string();
        assert!(error.contains("none.conf: No such file"), "{error}");
    }

    #[test]
    fn errors_name_the_invalid_argument() {
        let refused = |words: &[&str]| of(words).unwrap_err().to_string();
        assert_eq!(
            refused(&["--hz", "soon"]),
            "'hz \"soon\"': argument couldn't be parsed into an integer"
        );
        assert!(refused(&["/nowhere/redis.conf"]).starts_with("/nowhere/redis.conf: "));
    }

    #[test]
    fn arguments_replace_the_defaults_of_the_container_image() {
        let defaults = "--bind * -::* --protected-mode no --save 3600 1 300 100";
        let words = ["--bind", "127.0.0.1", "--save", "60 1"].map(str::to_owned);
        let setting = |words: &[String], name: &str| {
            let settings = settings_with(defaults, words).unwrap();
            settings.config.get(name).unwrap()
        };
        assert_eq!(setting(&[], "bind"), "* -::*");
        assert_eq!(setting(&words, "bind"), "127.0.0.1");
        assert_eq!(setting(&words, "protected-mode"), "no");
        assert_eq!(setting(&[], "save"), "3600 1 300 100");
        assert_eq!(setting(&words, "save"), "60 1");
    }

    #[test]
    fn a_relative_log_file_is_in_the_folder_of_the_server() {
        let dir = tempfile::tempdir().unwrap();
        let words = [
            "--logfile",
            "server.log",
            "--dir",
            dir.path().to_str().unwrap(),
        ];
        let log = log(&of(&words).unwrap().config).unwrap();
        log.write(Level::Warning, "hello");
        let text = std::fs::read_to_string(dir.path().join("server.log")).unwrap();
        assert!(text.ends_with("# hello\n"), "{text}");
    }

    #[test]
    fn scripts_find_the_version() {
        for (words, expected) in [
            (&[][..], "7.0.15"),
            (&["--reported-version", "8.6"], "8.6.0"),
            (&["--reported-version", "valkey-9.1"], "9.1.0"),
        ] {
            let version = version(&of(words).unwrap().config);
            let third = version.split(' ').nth(2);
            assert_eq!(third, Some(format!("v={expected}").as_str()));
            let is_part = |byte: char| byte.is_ascii_digit() || byte == '.';
            let mut numbers = version.split(|byte| !is_part(byte));
            assert_eq!(numbers.find(|word| word.contains('.')), Some(expected));
        }
    }
}
