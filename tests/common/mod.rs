//! Starts servers as separate processes: `cachebench serve`, redis-server and valkey-server.

#![allow(
    dead_code,
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    reason = "shared by tests and benchmarks, which use what they need of it tell what is left out, and end by panicking"
)]

pub(crate) mod ab_test;
pub(crate) mod command_stats;
mod distance;
pub(crate) mod memcached;
#[path = "../../embedded-server/tests/common/wait.rs"]
pub(crate) mod wait;

use cachebench_model::plan::Experiment;
use std::ffi::OsStr;
use std::fs;
use std::net::{Ipv4Addr, TcpStream, UdpSocket};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::Recording;
use cachebench_runner as runner;
use cachebench_runner::{Observer, RunError};

/// How long a starting server may take until it replies to PING. This is enough for a machine that runs other tests at
/// the same time.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// Delay between two attempts to connect to a starting server.
const START_RETRY: Duration = Duration::from_millis(5);
/// The ports of servers that cannot choose one themselves. Linux gives higher ports to clients and to servers that bind port
/// 0, and cachebench gives lower ones to the nodes of a cluster. So nobody else takes a port before its server starts.
const PORTS: Range<u32> = 30_000..32_768;

/// Runs `plan` in this process, with a limit for a run that never ends.
pub(crate) fn run_plan(
    plan: &Experiment,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Result<Recording, RunError> {
    wait::limit_blocking();
    runner::run(plan, &Default::default(), Vec::new(), observer, interrupt)
}

/// A server program that tests and benchmarks can start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The server is `cachebench serve`, built for this test or benchmark.
    Cachebench,
    /// The server is `redis-server`.
    Redis,
    /// The server is `valkey-server`.
    Valkey,
}

impl Kind {
    /// All server programs, cachebench first.
    pub(crate) const ALL: [Self; 3] = [Self::Cachebench, Self::Redis, Self::Valkey];

    /// Returns the name of the server program for messages.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Cachebench => "cachebench",
            Self::Redis => "redis-server",
            Self::Valkey => "valkey-server",
        }
    }

    /// Returns the path of the server program, or `None` if it is not installed.
    pub(crate) fn program(self) -> Option<PathBuf> {
        match self {
            Self::Cachebench => Some(PathBuf::from(env!("CARGO_BIN_EXE_cachebench"))),
            Self::Redis | Self::Valkey => program(self.name()),
        }
    }
}

/// Finds a program among those that `scripts/peers.sh` installed, or else in PATH.
pub(crate) fn program(name: &str) -> Option<PathBuf> {
    wait::limit_blocking();
    let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/peers/bin");
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut folders = std::iter::once(installed).chain(std::env::split_paths(&path));
    folders.find_map(|folder| Some(folder.join(name)).filter(|program| program.is_file()))
}

/// Finds a program by name. If it is not installed, prints that `check` is skipped.
pub(crate) fn program_or_skip(name: &str, check: &str) -> Option<PathBuf> {
    let found = program(name);
    if found.is_none() {
        println!(
            "SKIPPED: {check}: {name} is not installed; scripts/peers.sh installs what can be had"
        );
    }
    found
}

/// A running server. It is stopped when this value is dropped.
pub(crate) struct Server {
    /// The server program that is running, for example `redis-server`.
    pub(crate) kind: Kind,
    /// The name of its program.
    pub(crate) name: &'static str,
    /// The port on 127.0.0.1 where the server accepts clients.
    pub(crate) port: u16,
    child: Child,
    command: Command,
    /// The temporary working directory of the server. It is deleted when the server is dropped.
    _folder: tempfile::TempDir,
}

impl Server {
    /// Starts a server on a free port with `directives` (such as `--maxmemory`, `1mb`) and waits for its first reply.
    /// If the program is not installed, prints a message and returns `None`.
    pub(crate) fn start(kind: Kind, directives: &[&str]) -> Option<Self> {
        Self::start_behind(&[], kind, directives)
    }

    /// Starts Redis 8, which `scripts/peers.sh` installs beside the system's Redis. If it is missing, prints a message and returns `None`.
    pub(crate) fn start_redis8() -> Option<Self> {
        Self::start_redis8_behind(&[])
    }

    pub(crate) fn start_redis8_behind(launcher: &[&str]) -> Option<Self> {
        Self::start_version("redis8-server", launcher, &[])
    }

    /// Starts a version of Redis that `scripts/peers.sh` installs under this `name`.
    pub(crate) fn start_version(
        name: &'static str,
        launcher: &[&str],
        directives: &[&str],
    ) -> Option<Self> {
        let program = program_or_skip(name, "another version of Redis")?;
        let started =
            (0..5).find_map(|_| Self::try_start(launcher, Kind::Redis, &program, directives));
        let mut server = started.unwrap_or_else(|| panic!("{} does not start", program.display()));
        server.name = name;
        Some(server)
    }

    /// Like [`Server::start`], but runs the server with a command prefix such as `taskset -c 0`.
    pub(crate) fn start_behind(launcher: &[&str], kind: Kind, directives: &[&str]) -> Option<Self> {
        let Some(program) = kind.program() else {
            println!(
                "SKIPPED: {0}: not installed; scripts/peers.sh installs it",
                kind.name()
            );
            return None;
        };
        // Another program may take the port before the server binds it, so several ports are tried.
        let started = (0..5).find_map(|_| Self::try_start(launcher, kind, &program, directives));
        Some(started.unwrap_or_else(|| panic!("{} does not start", program.display())))
    }

    fn try_start(
        launcher: &[&str],
        kind: Kind,
        program: &Path,
        directives: &[&str],
    ) -> Option<Self> {
        wait::limit_blocking();
        let folder = tempfile::tempdir().expect("a temporary folder");
        let port = free_port();
        let words = launcher.iter().map(OsStr::new).chain([program.as_os_str()]);
        let words: Vec<_> = words.collect();
        let mut command = Command::new(words[0]);
        command.args(&words[1..]);
        if kind == Kind::Cachebench {
            command.arg("serve");
        }
        // A configuration file must be the first argument.
        let (file, directives) = directives.split_at(usize::from(
            directives
                .first()
                .is_some_and(|word| word.ends_with(".conf")),
        ));
        command
            .args(file)
            .args(["--port", &port.to_string(), "--bind", "127.0.0.1"])
            .args(["--save", "", "--appendonly", "no"])
            .args(directives)
            .current_dir(folder.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        let child = command.spawn().expect("the server's program runs");
        let mut server = Self {
            kind,
            name: kind.name(),
            port,
            child,
            command,
            _folder: folder,
        };
        server.answers().then_some(server)
    }

    /// Waits until the server answers PING. Returns false if the process has ended.
    fn answers(&mut self) -> bool {
        let deadline = Instant::now() + START_TIMEOUT;
        while Instant::now() < deadline && self.is_running() {
            let ping = |mut c: redis::Connection| redis::cmd("PING").query::<String>(&mut c);
            if self.client().get_connection().and_then(ping).is_ok() {
                return self.is_running();
            }
            thread::sleep(START_RETRY);
        }
        false
    }

    /// Whether the server process is running.
    pub(crate) fn is_running(&mut self) -> bool {
        self.child.try_wait().expect("its state").is_none()
    }

    /// Kills the server process, like a crash.
    pub(crate) fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Starts a killed server again, with the same port and folder.
    pub(crate) fn restart(&mut self) {
        self.child = self.command.spawn().expect("the server's program runs");
        assert!(self.answers(), "{} does not start again", self.name);
    }

    /// Sends a signal such as SIGSTOP to the server process.
    pub(crate) fn signal(&self, signal: rustix::process::Signal) {
        let process = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(process, signal).expect("the server runs");
    }

    /// Returns the server's URL.
    pub(crate) fn url(&self) -> String {
        format!("redis://127.0.0.1:{}/0", self.port)
    }

    fn client(&self) -> redis::Client {
        redis::Client::open(self.url()).expect("a URL")
    }

    /// Opens a client connection to the server.
    pub(crate) fn connect(&self) -> redis::Connection {
        self.client()
            .get_connection()
            .expect("the server accepts a connection")
    }

    /// Sends a command whose arguments are separated by spaces.
    pub(crate) fn ask<T: redis::FromRedisValue>(&self, line: &str) -> T {
        let words: Vec<&str> = line.split(' ').collect();
        let reply = redis::cmd(words[0])
            .arg(&words[1..])
            .query(&mut self.connect());
        reply.unwrap_or_else(|error| panic!("{line}: {error}"))
    }

    /// Returns the number in a field of INFO.
    pub(crate) fn info(&self, field: &str) -> u64 {
        let text: String = redis::cmd("INFO").query(&mut self.connect()).expect("INFO");
        let value = |line: &str| {
            line.strip_prefix(field)?
                .strip_prefix(':')?
                .trim()
                .parse()
                .ok()
        };
        text.lines()
            .find_map(value)
            .unwrap_or_else(|| panic!("INFO has no {field}:\n{text}"))
    }

    /// Returns the CPU time that all threads of the server have used.
    pub(crate) fn cpu(&self) -> Duration {
        cpu_of(self.child.id())
    }

    /// Returns the CPU time that the server has used in user mode, with a resolution of 10 ms (see proc(5)).
    pub(crate) fn user_cpu(&self) -> Duration {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.child.id())).expect("its stat");
        let after_name = stat.rsplit(')').next().unwrap_or_default();
        let ticks = after_name.split_whitespace().nth(11);
        let ticks: u64 = ticks.and_then(|ticks| ticks.parse().ok()).expect("utime");
        Duration::from_millis(ticks * 10)
    }

    /// Returns the resident memory of the server in bytes.
    pub(crate) fn rss_bytes(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id()));
        let status = status.expect("its status");
        let rss = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let kilobytes = rss.and_then(|rss| rss.trim().strip_suffix(" kB")?.parse::<u64>().ok());
        kilobytes.expect("VmRSS in kB") * 1024
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the CPU time that all threads of a process have used, from the statistics of the Linux scheduler.
pub(crate) fn cpu_of(process: u32) -> Duration {
    let tasks = fs::read_dir(format!("/proc/{process}/task")).expect("its threads");
    let nanoseconds = tasks.filter_map(|task| {
        let counts = fs::read_to_string(task.ok()?.path().join("schedstat")).ok()?;
        counts.split_whitespace().next()?.parse::<u64>().ok()
    });
    Duration::from_nanos(nanoseconds.sum())
}

/// Waits until `is_reached` returns true. The test fails at once if `process` ends before that.
#[track_caller]
pub(crate) fn wait_while_running(
    process: &mut Child,
    what: &str,
    mut is_reached: impl FnMut() -> bool,
) {
    wait::wait_until(what, || {
        let ended = process.try_wait().expect("its state");
        let is_reached = is_reached();
        assert!(
            is_reached || ended.is_none(),
            "{what}: the process has ended with {ended:?}"
        );
        is_reached
    });
}

/// Returns an unused port, and another one at each call.
///
/// A UDP socket prevents other test programs from choosing the same port, until this program ends. Otherwise, the server that binds the
/// port first could answer the tests of both. Servers use only TCP.
pub(crate) fn free_port() -> u16 {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    // Test programs that run at the same time start at different ports.
    let first = std::process::id().wrapping_mul(61);
    let reserve = |port: &u16| {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, *port));
        socket.map(std::mem::forget).is_ok()
    };
    // A process that another thread starts at this moment would inherit a listener, and keep the server from the port.
    let is_free = |port: &u16| TcpStream::connect((Ipv4Addr::LOCALHOST, *port)).is_err();
    let mut ports = PORTS.map(|_| {
        let number = first.wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed));
        let port = PORTS.start + number % (PORTS.end - PORTS.start);
        u16::try_from(port).expect("a port")
    });
    ports
        .find(|port| reserve(port) && is_free(port))
        .expect("a free port")
}

/// Makes cachebench print its whole text, as `--verbose` does, whatever the subcommand is.
pub(crate) const VERBOSE: [(&str, &str); 1] = [("CACHEBENCH_VERBOSE", "1")];

pub(crate) fn verbose_cachebench() -> std::process::Command {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_cachebench"));
    command.envs(VERBOSE);
    command
}

/// Keeps the thread of a test, and all that it starts, on one core.
#[cfg(target_os = "linux")]
pub(crate) fn stay_on_one_core() {
    let mut cores = rustix::thread::CpuSet::new();
    cores.set(rustix::thread::sched_getcpu());
    rustix::thread::sched_setaffinity(None, &cores).expect("the current core is allowed");
}
