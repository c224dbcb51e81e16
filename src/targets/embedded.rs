//! Starts the embedded server. It runs in this process, but the load reaches it through a socket, as with any other
//! server.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use embedded_server::clock::VIRTUAL_EPOCH_US;
use embedded_server::config::{ConfigError, directives};
use embedded_server::{Clock, Config, Handle, Options, Server};
use tempfile::TempDir;

use super::admin_connection::Control;
use super::cache_states::{CacheStates, Observer};
use super::error::{TargetError, while_doing};
use super::local_cluster::Resume;
use cachebench_loadgen::Access;
use cachebench_model::plan::{ClockKind, Directive, Target};
use cachebench_support::child_process::wait_for_exit;
use cachebench_support::system;
use cachebench_support::system::temporary_folder;
use cachebench_support::threads::locked;

/// An embedded server on its own thread. It stops when this value is dropped.
#[derive(Debug)]
pub(super) struct Embedded {
    handle: Shared,
    clock: ClockKind,
    /// Present on a virtual clock.
    observer: Option<Observer>,
    /// The folder of the append-only file, if the directives name none. It is deleted after the server has stopped.
    _folder: Option<TempDir>,
}

/// The embedded server, shared between the server under test and the thread that applies events.
type Shared = Arc<Mutex<Handle>>;

/// Stops the embedded server and starts it again, as an event of a workload.
#[derive(Debug, Clone)]
pub struct ServerSwitch(Shared);

impl ServerSwitch {
    /// Stops the server at once, as in a crash.
    pub fn stop(&self) {
        locked(&self.0).stopper().stop();
    }

    /// Starts the server again at the same address, without data.
    ///
    /// # Errors
    ///
    /// A message if the server does not start.
    pub fn start(&self) -> Result<(), String> {
        locked(&self.0).restart().map_err(|error| error.to_string())
    }
}

/// Keeps the embedded server, the calling thread and the threads that it starts on one core, until it is dropped.
pub struct SharedCore {
    server: Shared,
    allowed: Vec<usize>,
    delay_before: Duration,
}

impl SharedCore {
    /// Takes the core on which the scheduler has put this thread, because that is most likely free. `None` if the system refuses.
    pub fn with(server: ServerSwitch) -> Option<Self> {
        let core = system::current_core()?;
        let shared = Self {
            delay_before: delay(&server.0),
            server: server.0,
            allowed: system::allowed_cores(),
        };
        shared.run_on(vec![core]);
        (system::allowed_cores() == [core]).then_some(shared)
    }

    /// The cores that the process may use besides this one.
    pub fn others(&self) -> Vec<usize> {
        let own = system::current_core();
        Vec::from_iter(
            self.allowed
                .iter()
                .copied()
                .filter(|core| Some(*core) != own),
        )
    }

    /// The time in seconds for which the server has waited for this core.
    pub fn server_delayed_s(&self) -> f64 {
        delay(&self.server)
            .saturating_sub(self.delay_before)
            .as_secs_f64()
    }

    fn run_on(&self, cores: Vec<usize>) {
        system::run_on(&cores);
        // The phase reports a server that has ended.
        let _ = locked(&self.server).visit(move |_| system::run_on(&cores));
    }
}

impl Drop for SharedCore {
    fn drop(&mut self) {
        self.run_on(self.allowed.clone());
    }
}

/// The time for which the server's thread has waited for a core; 0 if it has ended.
fn delay(server: &Shared) -> Duration {
    locked(server)
        .visit(|_| system::thread_delay().unwrap_or_default())
        .unwrap_or_default()
}

impl Embedded {
    /// Starts a server with `directives` on a free port of the loopback interface. The server's random choices, for
    /// example in evictions, depend on `seed`.
    pub(super) fn start(
        clock: ClockKind,
        seed: u64,
        directives: &[Directive],
        timeout: Duration,
    ) -> Result<(Self, Access, Control), TargetError> {
        let folder = folder_for_appending(directives)?;
        let dir = folder
            .iter()
            .map(|folder| Directive::new("dir", folder.path().display().to_string()));
        let directives = &dir.chain(directives.iter().cloned()).collect::<Vec<_>>();
        let options = Options {
            config: configuration(seed, directives)?,
            clock: match clock {
                ClockKind::Virtual => Clock::virtual_clock(),
                ClockKind::Real => Clock::Real,
            },
            restore: restores(directives)?,
            ..Options::default()
        };
        let handle =
            Server::start(options).map_err(|error| TargetError::Embedded(error.to_string()))?;
        let access = Access::plain(handle.addr(), timeout);
        let control = Control::open(&access)?;
        let observer = (clock == ClockKind::Virtual).then(|| Observer::of(&handle));
        let handle = Arc::new(Mutex::new(handle));
        Ok((
            Self {
                handle,
                clock,
                observer,
                _folder: folder,
            },
            access,
            control,
        ))
    }

    pub(super) fn switch(&self) -> ServerSwitch {
        ServerSwitch(Arc::clone(&self.handle))
    }

    pub(super) fn address(&self) -> std::net::SocketAddr {
        locked(&self.handle).addr()
    }

    /// Lets the server hang until the result is called.
    pub(super) fn pause(&self) -> Result<Resume, String> {
        let held = locked(&self.handle)
            .pause()
            .map_err(|error| error.to_string())?;
        Ok(Box::new(move || drop(held)))
    }

    pub(super) fn clock(&self) -> ClockKind {
        self.clock
    }

    /// Returns the time of the server's virtual clock in microseconds since the Unix epoch. `None` for a real clock.
    pub(super) fn virtual_now_us(&self) -> Option<u64> {
        let handle = locked(&self.handle);
        let clock = handle.clock();
        clock.is_virtual().then(|| clock.now_us())
    }

    /// The time of the server's clock in microseconds since the Unix epoch.
    pub(super) fn now_us(&self) -> u64 {
        locked(&self.handle).clock().now_us()
    }

    /// Runs `visit` on the thread of the server. If that has ended, the next phase reports it.
    pub(super) fn visit(&self, visit: impl FnOnce(&mut Server) + Send + 'static) {
        let _ = locked(&self.handle).visit(visit);
    }

    pub(super) fn begin_states(&self) {
        if let Some((observer, now_us)) = self.observer.as_ref().zip(self.virtual_now_us()) {
            observer.begin(now_us);
        }
    }

    pub(super) fn end_states(&self, is_responsive: bool) -> Option<CacheStates> {
        self.observer
            .as_ref()?
            .end(is_responsive.then_some(&*locked(&self.handle)))
    }

    /// Returns the server's uptime on its virtual clock. `None` for a real clock.
    pub(super) fn virtual_age(&self) -> Option<Duration> {
        let since_us = self.virtual_now_us()?.saturating_sub(VIRTUAL_EPOCH_US);
        Some(Duration::from_micros(since_us))
    }

    /// Advances the server's virtual clock by `length`. Returns false if the server uses the real clock.
    pub(super) fn advance(&self, length: Duration) -> bool {
        let turns = self.clock == ClockKind::Virtual;
        if turns {
            locked(&self.handle).advance(length);
        }
        turns
    }

    /// Returns a message if the server has ended unexpectedly.
    pub(super) fn post_mortem(&self) -> Option<String> {
        let ended = || (!locked(&self.handle).is_running()).then_some(());
        wait_for_exit(ended).map(|()| {
            "the embedded server has ended: remove commands such as SHUTDOWN from the workload; if there are none, this is a bug \
             in cachebench, please report it with the workload"
                .to_owned()
        })
    }

    pub(super) fn cpu_s(&self) -> Option<f64> {
        locked(&self.handle)
            .cpu_time()
            .map(|time| time.as_secs_f64())
    }
}

/// Creates a temporary folder if the server writes an append-only file and no directive says where. In the working directory, the
/// next repetition would load that file.
fn folder_for_appending(directives: &[Directive]) -> Result<Option<TempDir>, TargetError> {
    let last = |name: &str| directives.iter().rfind(|one| one.name == name);
    if last("dir").is_some() || last("appendonly").is_none_or(|one| one.value != "yes") {
        return Ok(None);
    }
    let folder = temporary_folder();
    folder
        .map(Some)
        .map_err(while_doing("creating a folder for the append-only file"))
}

/// Whether the server loads its data at startup, because `dir`, `dbfilename` or `appendonly` is set. Returns an error if the
/// snapshot file does not exist and the server is not going to write a file either.
fn restores(directives: &[Directive]) -> Result<bool, TargetError> {
    let value = |name: &str| {
        let last = directives.iter().rev().find(|one| one.name == name);
        last.map(|one| one.value.as_str())
    };
    let (folder, file) = (value("dir"), value("dbfilename"));
    let is_append_only = value("appendonly") == Some("yes");
    if folder.is_none() && file.is_none() && !is_append_only {
        return Ok(false);
    }
    let path = Path::new(folder.unwrap_or(".")).join(file.unwrap_or("dump.rdb"));
    let is_saved = value("save").is_some_and(|points| !points.is_empty());
    if is_saved || is_append_only || path.is_file() {
        return Ok(true);
    }
    Err(TargetError::Embedded(format!(
        "the snapshot {}, which `dir` and `dbfilename` select, does not exist; select an existing one, or remove both directives \
         to start with an empty server",
        path.display()
    )))
}

fn configuration(seed: u64, directives: &[Directive]) -> Result<Config, TargetError> {
    let mut config = Config::default();
    let mut set = |name: &str, value: &str| {
        config
            .set(name, value)
            .map_err(|error| TargetError::Embedded(invalid_directive(name, value, &error)))
    };
    // Persistence is disabled by default. The plan's directives come last and take precedence.
    for (name, value) in [
        ("port", "0"),
        ("bind", "127.0.0.1"),
        ("save", ""),
        ("appendonly", "no"),
    ] {
        set(name, value)?;
    }
    // The `seed` directive accepts 1 to 2^63 - 1; 0 would mean a random seed.
    set("seed", &(seed >> 1).max(1).to_string())?;
    for Directive { name, value } in directives {
        set(name, value)?;
    }
    Ok(config)
}

/// Returns the message for a directive that the embedded server does not accept.
fn invalid_directive(name: &str, value: &str, error: &ConfigError) -> String {
    match error {
        ConfigError::Unknown(_) => {
            format!("the embedded server has no directive `{name}`; {ELSEWHERE}")
        }
        ConfigError::Refused { reason, .. } => {
            format!("the value `{value}` of the directive `{name}` is invalid: {reason}")
        }
    }
}

/// Checks whether the embedded server supports `directive` and its value. Returns a message if it has no effect there.
///
/// # Errors
///
/// A message if the directive is unknown or does not accept the value.
pub fn directive_support(target: &Target, directive: &Directive) -> Result<Option<String>, String> {
    let Directive { name, value } = directive;
    // The directives of the file take its place before a server starts.
    if name == "include" {
        return Ok(None);
    }
    let Some((_, known)) = directives::find(name) else {
        return Err(format!(
            "the embedded server has no directive `{name}`; {ELSEWHERE}"
        ));
    };
    let mut config = Config::default();
    config
        .set(name, value)
        .map_err(|error| invalid_directive(name, value, &error))?;
    let (has_effect, how) = match target {
        // The nodes of an embedded cluster start without data, and have no folders of their own.
        Target::EmbeddedCluster { .. } if known.has_effect => {
            let is_about_file = ["append", "no-append", "aof-", "auto-aof-"]
                .map(|begin| known.name.starts_with(begin));
            (!is_about_file.contains(&true), " in a cluster")
        }
        _ if known.has_effect => (known.has_effect_alone(), " outside a cluster"),
        _ => (false, ""),
    };
    // The default value is accepted even if the embedded server ignores the directive.
    let is_default = config.get(name) == Config::default().get(name);
    if has_effect || is_default {
        return Ok(None);
    }
    Ok(Some(format!(
        "`{name}` has no effect on the embedded server{how}; {ELSEWHERE}"
    )))
}

/// Advice in error messages about directives that the embedded server does not support.
const ELSEWHERE: &str =
    "remove it, or use a server that supports it, for example with --target spawn:redis-server";

#[cfg(test)]
mod tests {
    use super::*;

    fn tried(target: &Target, name: &str, value: &str) -> Result<(), String> {
        let (name, value) = (name.to_owned(), value.to_owned());
        directive_support(target, &Directive { name, value })?.map_or(Ok(()), Err)
    }

    #[test]
    fn directives_without_effect_are_rejected_unless_set_to_the_default() {
        let alone = Target::Embedded {
            clock: ClockKind::Virtual,
        };
        let cluster = Target::EmbeddedCluster {
            masters: 3,
            replicas: 1,
        };
        for (name, value) in [("io-threads", "4"), ("activedefrag", "yes")] {
            let told = tried(&alone, name, value).unwrap_err();
            assert!(
                told.contains("no effect on the embedded server; remove"),
                "{told}"
            );
            assert!(tried(&cluster, name, value).is_err());
        }
        assert_eq!(tried(&alone, "io-threads", "1"), Ok(()));
        assert_eq!(tried(&alone, "appendfsync", "always"), Ok(()));
        assert!(tried(&cluster, "no-appendfsync-on-rewrite", "yes").is_err());
        let told = tried(&cluster, "appendfsync", "always").unwrap_err();
        assert!(told.contains("in a cluster"), "{told}");
        assert_eq!(tried(&alone, "maxmemory-samples", "10"), Ok(()));
        assert_eq!(tried(&cluster, "cluster-node-timeout", "2000"), Ok(()));
        assert!(
            tried(&alone, "cluster-node-timeout", "2000")
                .unwrap_err()
                .contains("outside a cluster")
        );
        assert!(
            tried(&alone, "maxmemory-samples", "0")
                .unwrap_err()
                .contains("between 1")
        );
        assert!(
            tried(&alone, "vm-enabled", "no")
                .unwrap_err()
                .contains("no directive `vm-enabled`")
        );
    }
}
