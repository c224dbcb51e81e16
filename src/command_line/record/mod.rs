//! `cachebench record`: records the traffic of a command or an application through a proxy.

pub(super) mod passed_signals;
pub(super) mod report;
pub(super) mod show;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs as _};
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rustix::process::{Pid, kill_process};

use super::exit_code::Exit;
use super::options::password;
use super::options::shared::{Length, Out};
use super::terminal;
use cachebench_files::own_files::{self, Signature};
use cachebench_model::plan::{Endpoint, Protocol, Timeouts};
use cachebench_proxy::{
    Listen, Notice, Output, RecordError, Recorder, Running, Server, Settings, Summary,
};
use cachebench_support::input::BadInput;
use cachebench_support::system;
use cachebench_traces::reduce::Hashing;
use cachebench_workload as workload;

/// How often the process looks for signals and for the end of the command.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// After the recording, the proxy ends when no client has been connected for as long as it has recorded, and at least for this time.
const UNUSED_MIN: Duration = Duration::from_secs(10);
/// Minimum length in bytes of a hash key. With a short one, all keys could be tried.
const HASH_KEY_BYTES_MIN: usize = 16;
/// So many words with so many letters fit into the header of a trace.
const KEPT_WORDS_MAX: usize = 200;
const KEPT_LETTERS_MAX: usize = 32;

const EXAMPLES: &str = "\
Examples:
  cachebench record --out suite.trace -- pytest
  cachebench record --listen 6380 --to rediss://HOST --out prod.trace --for 10m

With a command, the exit code is that of the command.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Arguments {
    #[command(flatten)]
    out: Out,
    /// Replace an earlier trace in the output file. Any other content is kept under a new name
    #[arg(long)]
    overwrite: bool,
    /// The server: redis://[user:password@]host[:port], rediss://…[?ca=FILE] (TLS) or unix:///path. Clients still send their password
    /// themselves [default: an empty embedded server]
    #[arg(long, value_name = "URL")]
    to: Option<String>,
    /// Where clients connect: a port on localhost, HOST:PORT, or the path of a Unix socket [default with a command: a free port]
    #[arg(long, value_name = "ADDRESS", value_parser = listen_address)]
    listen: Option<Listen>,
    #[command(flatten)]
    length: Length,
    /// After --for, close the connections after at most this time; 0s closes them at once [default: forward as long as clients use the proxy]
    #[arg(long, value_name = "TIME", requires = "length", conflicts_with = "command", value_parser = forwarding_time)]
    forward_for: Option<Duration>,
    /// Store the real names of keys, channels and fields, which may contain login tokens [default: their IDs are hashed; only a
    /// command without --to keeps the names of its keys]
    #[arg(long, conflicts_with_all = ["hash_names", "keep_words"])]
    keep_names: bool,
    /// Hash every word and number in key and channel names, apart from an ordinary first word such as that of session:*. This preserves
    /// their lengths and their hash tags, but not their hash slots
    #[arg(long)]
    hash_names: bool,
    /// Of the words that are hashed, leave these comma-separated ones readable; '' keeps none [default: those of patterns]
    #[arg(long, value_name = "WORD,...", value_delimiter = ',', value_parser = kept_word)]
    keep_words: Option<Vec<String>>,
    /// Environment variable with a secret for the hashes, so that they are the same in several traces [default: a random secret]
    #[arg(long, value_name = "NAME")]
    hash_key_env: Option<String>,
    /// Also give the command the URL in this environment variable, such as CELERY_BROKER_URL; may be repeated
    #[arg(long, value_name = "NAME", requires = "command", value_parser = variable_name)]
    url_env: Vec<String>,
    /// Print an existing trace as one line of JSON per command
    #[arg(long, value_name = "FILE", exclusive = true)]
    show: Option<PathBuf>,
    #[command(flatten)]
    password: password::PasswordArgs,
    /// The command to run. It finds the proxy in REDIS_URL, and in REDIS_HOST and REDIS_PORT
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

fn listen_address(text: &str) -> Result<Listen, String> {
    if let Ok(port) = text.strip_prefix(':').unwrap_or(text).parse() {
        return Ok(Listen::Loopback(port));
    }
    let path = text.strip_prefix("unix://").unwrap_or(text);
    let address = match path.contains('/') {
        true if path.contains("://") => None,
        true => std::path::absolute(path).ok().map(Listen::Unix),
        false => (text.to_socket_addrs().ok()).and_then(|mut found| found.next().map(Listen::Tcp)),
    };
    address.ok_or_else(|| {
        "write a port up to 65535, an address such as 0.0.0.0:6380, or a path such as ./redis.sock".to_owned()
    })
}

fn forwarding_time(text: &str) -> Result<Duration, String> {
    match text {
        "0" | "0s" => Ok(Duration::ZERO),
        _ => cachebench_workload::objectives::length(text),
    }
}

fn kept_word(text: &str) -> Result<String, String> {
    match text.len() <= KEPT_LETTERS_MAX && text.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        true => Ok(text.to_owned()),
        false => Err(format!(
            "a word has up to {KEPT_LETTERS_MAX} letters from a to z in either case; for user:*:cart, write user,cart"
        )),
    }
}

fn variable_name(text: &str) -> Result<String, String> {
    match text.is_empty() || text.contains('=') {
        true => Err("write only the name of an environment variable".to_owned()),
        false => Ok(text.to_owned()),
    }
}

impl Arguments {
    fn hashing(&self) -> Hashing {
        let is_test_suite = !self.command.is_empty() && self.to.is_none();
        if self.keep_names {
            Hashing::Nothing
        } else if self.hash_names {
            Hashing::Words
        } else if is_test_suite && self.keep_words.is_none() {
            Hashing::Fields
        } else {
            Hashing::Ids
        }
    }

    fn settings(&self) -> Result<Settings, BadInput> {
        let key = |name: &String| {
            let key = std::env::var_os(name).map(OsString::into_vec);
            key.filter(|key| key.len() >= HASH_KEY_BYTES_MIN).ok_or_else(|| {
                BadInput(format!(
                    "--hash-key-env takes the name of an environment variable with at least {HASH_KEY_BYTES_MIN} bytes; `openssl rand \
                     -hex 16` prints such a secret"
                ))
            })
        };
        let kept_words = self.keep_words.as_ref().map(|words| {
            let words = words.iter().filter(|word| !word.is_empty());
            words.cloned().collect::<BTreeSet<_>>()
        });
        if (kept_words.as_ref()).is_some_and(|words| words.len() > KEPT_WORDS_MAX) {
            return Err(BadInput(format!(
                "--keep-words takes up to {KEPT_WORDS_MAX} words; leave out those of rare patterns"
            )));
        }
        Ok(Settings {
            kept_words,
            hashing: self.hashing(),
            hash_key: self.hash_key_env.as_ref().map(key).transpose()?,
            length: *self.length,
            probes_pipelines: !self.command.is_empty(),
        })
    }

    fn endpoint(&self) -> anyhow::Result<Option<Endpoint>> {
        if let (None, Some(option)) = (&self.to, self.password.given()) {
            let why =
                "it is for a running server; add --to redis://HOST:PORT, or leave the option out";
            terminal::ignored(option, why);
        }
        let Some(url) = &self.to else { return Ok(None) };
        let mut endpoint = workload::endpoint(url).map_err(BadInput)?;
        if endpoint.deployment != Default::default() {
            let message = "cachebench record is a proxy for one Redis server; write its address, as in redis://HOST:PORT";
            return Err(BadInput(message.to_owned()).into());
        }
        self.password.apply(&mut endpoint);
        endpoint.client_name.clear();
        password::fill_endpoint(&mut endpoint, &Timeouts::default())?;
        Ok(Some(endpoint))
    }

    fn path(&self) -> Result<PathBuf, BadInput> {
        let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
        let path = (self.out.clone()).unwrap_or_else(|| format!("record-{time}.trace").into());
        let is_stream = path.metadata().is_ok_and(|found| !found.is_file());
        if path.as_os_str() == "-" || path.is_dir() {
            Err(BadInput(
                "--out takes the name of a file, such as suite.trace".to_owned(),
            ))
        } else if is_stream && self.hash_names {
            Err(BadInput(
                "--hash-names writes the patterns of names into the start of the trace, which a pipe does not allow; give --out a file".to_owned(),
            ))
        } else {
            Ok(path)
        }
    }
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if let Some(path) = &arguments.show {
        return show::run(path);
    }
    if arguments.command.is_empty() && arguments.listen.is_none() {
        return Err(BadInput(
            "nothing to record; give a command, as in `cachebench record --out suite.trace -- pytest`, or a port for the application, as \
             in `cachebench record --listen 6380 --to redis://HOST`"
                .to_owned(),
        )
        .into());
    }
    let ending = record(arguments).map_err(|error| match error.downcast_ref() {
        Some(RecordError::NoTrace(_)) => BadInput(error.to_string()).into(),
        _ => error,
    });
    match ending? {
        Ending::Own(exit) => Ok(exit),
        // `Exit` has only the codes of cachebench.
        Ending::OfCommand(code) => std::process::exit(code),
    }
}

enum Ending {
    Own(Exit),
    OfCommand(i32),
}

fn record(arguments: &Arguments) -> anyhow::Result<Ending> {
    let (settings, path) = (arguments.settings()?, arguments.path()?);
    let endpoint = arguments.endpoint()?;
    if arguments.command.is_empty() {
        system::raise_open_files_limit();
    }
    // The server is checked before the proxy listens, so that the proxy cannot be its own server.
    let server = endpoint
        .as_ref()
        .map_or_else(Server::embedded, Server::external)?;
    let recorder = Recorder::listen(arguments.listen.as_ref().unwrap_or(&Listen::Loopback(0)))?;
    if arguments.overwrite {
        own_files::before_overwriting(&path, Some(&Signature::Trace)).with_context(|| {
            format!(
                "cannot keep a copy of {}; choose another --out",
                path.display()
            )
        })?;
    }
    let output = Output::create(&path, arguments.overwrite)?;
    let (address, earlier, undo) = (
        recorder.address.clone(),
        output.earlier.clone(),
        output.undo(),
    );
    passed_signals::catch(!arguments.command.is_empty()).context("cannot handle signals")?;
    let (sender, notices) = channel();
    let running = recorder
        .start(&server, output, &settings, sender)
        .inspect_err(|_| undo())?;
    report::warn_about(&server, endpoint.as_ref(), &address);
    let mut child = match spawn(arguments, &address, endpoint.as_ref()) {
        Ok(child) => child,
        Err(code) => {
            running.finish(None);
            undo();
            return Ok(Ending::OfCommand(code));
        }
    };
    // Only now, so that the command keeps the limit of the user.
    system::raise_open_files_limit();
    if child.is_none() {
        report::begin(&address, endpoint.as_ref(), *arguments.length);
    }
    let report = |summary: Option<Summary>| {
        notices
            .try_iter()
            .for_each(|notice| report::notice(&notice));
        let summary = summary
            .context("the proxy has failed, which is a bug in cachebench; please report it")?;
        if let Some(earlier) = &earlier {
            terminal::note(&format!(
                "The earlier trace is now {}; --overwrite would replace it.",
                earlier.display()
            ));
        }
        anyhow::Ok(report::end(&summary, &path, &address, arguments))
    };
    if let Some(child) = &mut child {
        let exit_code = wait_for_command(child, &notices)?;
        report(running.finish(Some(exit_code)))?;
        return Ok(Ending::OfCommand(exit_code));
    }
    record_application(running, arguments, &notices, report).map(Ending::Own)
}

/// Records a running application, and goes on forwarding. `report` gets the finished recording, and returns whether it is complete.
fn record_application(
    mut running: Running,
    arguments: &Arguments,
    notices: &Receiver<Notice>,
    report: impl FnOnce(Option<Summary>) -> anyhow::Result<bool>,
) -> anyhow::Result<Exit> {
    let began = Instant::now();
    let is_over = || {
        arguments
            .length
            .is_some_and(|length| began.elapsed() >= length)
    };
    wait_until(|| is_over() || passed_signals::has_arrived(), notices);
    let is_interrupted = passed_signals::has_arrived() && arguments.length.is_some();
    let unused = began.elapsed().max(UNUSED_MIN);
    // Ctrl-C is the usual way to end a recording, whereas a script or the system that sends a signal expects the process to end.
    passed_signals::forget_interrupt_from_terminal();
    let is_complete = if passed_signals::must_exit() {
        report(running.finish(None))?
    } else {
        let is_complete = report(running.end_recording())?;
        forward(running, unused, arguments.forward_for, notices);
        is_complete
    };
    Ok(if !is_complete {
        Exit::CouldNot
    } else if is_interrupted {
        Exit::Interrupted
    } else {
        Exit::Done
    })
}

/// Keeps the application connected after the recording, until it has not used the proxy for `unused`, or for the `longest` time.
fn forward(
    running: Running,
    unused: Duration,
    longest: Option<Duration>,
    notices: &Receiver<Notice>,
) {
    let began = Instant::now();
    let is_over = || {
        !running.clients.were_seen_within(unused)
            || longest.is_some_and(|longest| began.elapsed() >= longest)
    };
    if !is_over() {
        report::forwarding(unused, longest);
        wait_until(|| is_over() || passed_signals::must_exit(), notices);
    }
    running.finish(None);
}

/// Starts the command, if there is one. If that fails, prints why, and returns the exit code that a shell would give.
fn spawn(
    arguments: &Arguments,
    address: &Listen,
    endpoint: Option<&Endpoint>,
) -> Result<Option<Child>, i32> {
    let Some((program, rest)) = arguments.command.split_first() else {
        return Ok(None);
    };
    let (mut command, url) = (Command::new(program), url(address, endpoint));
    let names = arguments.url_env.iter().map(String::as_str);
    command
        .args(rest)
        .envs(names.chain(["REDIS_URL"]).map(|name| (name, &url)));
    if let Ok(address) = reachable(address) {
        command.env("REDIS_HOST", address.ip().to_string());
        command.env("REDIS_PORT", address.port().to_string());
    }
    command.spawn().map(Some).map_err(|error| {
        let (code, advice) = match error.kind() {
            ErrorKind::NotFound => (
                127,
                "check its name and PATH; a line for the shell needs `sh -c 'LINE'`",
            ),
            _ => (126, "check that it is an executable file"),
        };
        terminal::error(&anyhow::anyhow!(
            "cannot run `{}`: {error}; {advice}",
            program.display()
        ));
        code
    })
}

/// The address at which this machine reaches the proxy, or the path of its Unix socket.
fn reachable(address: &Listen) -> Result<SocketAddr, &PathBuf> {
    Ok(match address {
        Listen::Unix(path) => return Err(path),
        Listen::Loopback(port) => (Ipv4Addr::LOCALHOST, *port).into(),
        Listen::Tcp(address) if !address.ip().is_unspecified() => *address,
        Listen::Tcp(SocketAddr::V4(any)) => (Ipv4Addr::LOCALHOST, any.port()).into(),
        Listen::Tcp(SocketAddr::V6(any)) => (Ipv6Addr::LOCALHOST, any.port()).into(),
    })
}

/// The URL of the proxy, with the login, the database and the protocol of the server's URL.
fn url(address: &Listen, endpoint: Option<&Endpoint>) -> String {
    let encoded = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
    let login = match endpoint.map(|endpoint| (&*endpoint.user, &*endpoint.password)) {
        None | Some(("", "")) => String::new(),
        Some((user, password)) => format!("{}:{}@", encoded(user), encoded(password)),
    };
    let (mut query, database) = (Vec::new(), endpoint.map_or(0, |endpoint| endpoint.database));
    let url = match reachable(address) {
        Ok(address) if database == 0 => format!("redis://{login}{address}"),
        Ok(address) => format!("redis://{login}{address}/{database}"),
        Err(path) => {
            query.extend((database > 0).then(|| format!("db={database}")));
            format!("unix://{login}{}", path.display())
        }
    };
    if endpoint.is_some_and(|endpoint| endpoint.protocol == Protocol::Resp3) {
        query.push("protocol=3".to_owned());
    }
    match query.is_empty() {
        true => url,
        false => format!("{url}?{}", query.join("&")),
    }
}

/// Waits for the end of the command and returns its exit code, as a shell shows it.
fn wait_for_command(child: &mut Child, notices: &Receiver<Notice>) -> anyhow::Result<i32> {
    loop {
        if let Some(status) = child.try_wait().context("cannot wait for the command")? {
            return Ok(status
                .code()
                .unwrap_or_else(|| 128 + status.signal().unwrap_or(0)));
        }
        for signal in passed_signals::take() {
            // It fails only if the command has just ended.
            let _ = kill_process(Pid::from_child(child), signal);
        }
        show_next(notices);
    }
}

/// Shows notices until a time `is_over`.
fn wait_until(is_over: impl Fn() -> bool, notices: &Receiver<Notice>) {
    while !is_over() {
        if passed_signals::take_suspension() {
            terminal::warning(
                "the proxy is not suspended, because the application would wait for it; use another terminal, or end the recording with Ctrl-C",
            );
        }
        show_next(notices);
    }
}

/// Waits a short time for a notice of the proxy.
fn show_next(notices: &Receiver<Notice>) {
    match notices.recv_timeout(POLL_INTERVAL) {
        Ok(notice) => report::notice(&notice),
        Err(RecvTimeoutError::Timeout) => {}
        Err(RecvTimeoutError::Disconnected) => std::thread::sleep(POLL_INTERVAL),
    }
}
