//! The errors of servers under test. Each message says what the user can do.

use std::io;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use cachebench_loadgen::{LoadError, StopFlag};
use cachebench_model::error_reply;
use cachebench_workload::permission::WITHOUT_CONFIG;

/// The text for the reply in [`TargetError::Command`] if the server closed the connection.
pub(super) const CLOSED: &str = "the server closed the connection instead of replying";
/// The text for the reply in [`TargetError::Command`] if the reply has an unexpected type.
pub(super) const WRONG_TYPE: &str = "the reply has another type than in Redis";

/// An error while a server under test was started, configured, observed or cleaned up.
#[derive(Debug, thiserror::Error)]
pub enum TargetError {
    /// The run needs a permission that the workload does not give for this server, such as the permission to send
    /// FLUSHDB.
    #[error("{0}")]
    NotAllowed(String),
    /// The host name cannot be resolved.
    #[error("cannot find the host `{host}`: {source}; check the name, and DNS on this machine")]
    Host {
        /// The host name that cannot be resolved.
        host: String,
        /// The error of the resolver.
        source: io::Error,
    },
    /// The server program cannot be started.
    #[error(
        "cannot run `{program}`: {source}; check that the program is installed and executable, or write its path in the target: \
         `spawn:PATH`"
    )]
    Program {
        /// The server program, as given in the workload.
        program: String,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The server program was started, but the server does not answer.
    #[error("`{program}` did not start: {why}{}", quoted(log))]
    NotUp {
        /// The server program, as given in the workload.
        program: String,
        /// The reason why the server does not answer.
        why: String,
        /// The last lines of the server's log.
        log: String,
    },
    /// The server replied to an administrative command with an error.
    #[error("{}", command_error(command, reply))]
    Command {
        /// The administrative command that the server rejected.
        command: String,
        /// The error reply of the server, such as `ERR unknown command`, or another reason for the failure.
        reply: String,
    },
    /// The administrative connection was lost.
    #[error("{}", connection_error(command, source))]
    Gone {
        /// The administrative command during which the connection was lost.
        command: String,
        /// The error of the connection.
        source: io::Error,
    },
    /// The embedded server could not be started.
    #[error("the embedded server did not start: {0}")]
    Embedded(String),
    /// The load generator reported an error while it wrote, looked up or deleted keys.
    #[error(transparent)]
    Drive(#[from] LoadError),
    /// The cluster does not report any master.
    #[error(
        "the target reports no master with hash slots; create the cluster first (`redis-cli --cluster create HOST:PORT …`), or \
         give the address of a node that already belongs to a cluster"
    )]
    NoMasters,
    /// No `maxmemory` setting was found with which the wanted number of keys fits.
    #[error("{0}")]
    Capacity(String),
    /// A node of the cluster is not reachable at its announced address.
    #[error(
        "the cluster announces the node {node}, which cannot be reached from here ({why}); if this node is down, start it. \
         Otherwise set an address that is reachable from here in its configuration (cluster-announce-ip, cluster-announce-port or \
         cluster-announce-hostname), or run cachebench in the network of the cluster, for example in a container"
    )]
    Announced {
        /// Host and port of the node, as announced by the cluster.
        node: String,
        /// The reason why the node cannot be reached.
        why: String,
    },
    /// A master still reports `cluster_state:fail` after the time limit.
    #[error(
        "the cluster is down: {node} still reports cluster_state:fail after {within:?}, with {slots} of 16384 slots available; \
         `redis-cli --cluster check {node}` shows the problem"
    )]
    NotServing {
        /// The address of the master that reports `cluster_state:fail`.
        node: String,
        /// Number of available hash slots, as reported by the same master.
        slots: u64,
        /// How long cachebench has waited for the cluster.
        within: Duration,
    },
    /// A call to the operating system failed, for example to start a thread.
    #[error(
        "{doing} failed on this machine: {source}; check the free space in the temporary folder, and this user's limits (ulimit -a)"
    )]
    System {
        /// The action that failed, such as `starting a thread`.
        doing: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },
}

impl TargetError {
    /// Whether the server has named the directive `name` when it refused to start or to be configured.
    pub fn refuses_directive(&self, name: &str) -> bool {
        match self {
            Self::NotUp { log, .. } => log.contains(name),
            Self::Command { command, .. } => command.split(' ').any(|word| word == name),
            _ => false,
        }
    }

    /// Returns the code of the server's error reply, such as `NOPERM`, if the server rejected a command.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Command { reply, .. } => str::from_utf8(error_reply::code(reply.as_bytes())).ok(),
            _ => None,
        }
    }
}

fn command_error(command: &str, reply: &str) -> String {
    let mut advice = advice(command, reply).to_owned();
    let is_forbidden = ["NOPERM", "ERR unknown", "ERR Unsupported"]
        .iter()
        .any(|sign| reply.starts_with(sign));
    if is_forbidden && command.starts_with("CONFIG") && command.contains(" maxmemory") {
        advice = format!("{advice}. {WITHOUT_CONFIG}");
    }
    match reply {
        CLOSED | WRONG_TYPE => format!("`{command}` failed: {reply}; {advice}"),
        _ => format!("the server rejected `{command}`: {reply}; {advice}"),
    }
}

/// Returns advice for the user about an error reply of the server to `command`.
fn advice(command: &str, reply: &str) -> &'static str {
    let action = command.strip_prefix("CLUSTER ");
    let action = action.and_then(|action| action.split(' ').next());
    let is_event = matches!(
        action,
        Some("FAILOVER" | "SETSLOT" | "MIGRATESLOTS" | "MIGRATION")
    );
    match reply.split(' ').next() {
        Some("NOPERM") if reply.contains("permissions to access") => {
            "allow this user to access the keys of cachebench (ACL SETUSER USER ~cachebench:*), or put a prefix before them that \
             the user may access (--key-prefix TEXT)"
        }
        Some("NOPERM") => "allow this user to send the command (ACL SETUSER USER +COMMAND)",
        Some("READONLY") => {
            "this server is a replica: write the address of its master as the target"
        }
        Some("MOVED") => {
            "this server is a node of a cluster: write `target: { endpoint: { url: …, cluster: true } }`"
        }
        Some("OOM") => {
            "the memory of the server is full: raise its `maxmemory`, or use another server"
        }
        Some("LOADING") => "wait until the server has loaded its data, and run cachebench again",
        _ if command.starts_with("SCAN")
            && (reply == CLOSED || reply.starts_with("ERR unknown")) =>
        {
            "without SCAN, cachebench cannot find keys with random names to delete them: use only `{key}` in the names of keys"
        }
        _ if reply == CLOSED => {
            "if there is a proxy in between, it may not support this command: connect to the server itself"
        }
        _ if reply == WRONG_TYPE => "use a server that is compatible with Redis",
        _ if reply.contains("cluster support disabled") => {
            "this server is not in cluster mode: remove `cluster: true` from the target"
        }
        _ if reply.starts_with("ERR unknown") => {
            "this server does not support the command: use another server or version"
        }
        _ if command.starts_with("CONFIG SET") => {
            "correct or remove this directive in the workload (`capacity` sets `maxmemory`)"
        }
        _ if is_event => {
            "check the nodes in `events`, which are named by their role at the start of the run"
        }
        _ => "look for an explanation in the server's log and documentation",
    }
}

fn connection_error(command: &str, source: &io::Error) -> String {
    match source.kind() {
        io::ErrorKind::TimedOut => format!(
            "the server did not reply to `{command}` in time; a slow command may block the server: find it with SLOWLOG GET"
        ),
        io::ErrorKind::InvalidData | io::ErrorKind::FileTooLarge => format!(
            "the reply to `{command}` cannot be used: {source}; check that the target is the kind of server that its address names, and not a faulty proxy"
        ),
        _ => format!(
            "the connection to the server was lost during `{command}`: {source}; check whether the server is still running"
        ),
    }
}

/// Formats a server's log as additional lines of an error message, or returns advice if there is no log.
fn quoted(log: &str) -> String {
    if log.is_empty() {
        ". It printed nothing; start it in a terminal to find the reason".to_owned()
    } else {
        format!(". The last lines of its output may show the reason:\n{log}")
    }
}

/// Returns a function for `map_err` that tells which step on this machine has failed.
pub(super) fn while_doing(doing: &'static str) -> impl FnOnce(io::Error) -> TargetError {
    move |source| TargetError::System { doing, source }
}

pub(super) fn start_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>, TargetError> {
    let thread = thread::Builder::new().name(name.to_owned());
    thread.spawn(work).map_err(while_doing("starting a thread"))
}

/// Waits for `length`, and fails if the run is interrupted meanwhile.
pub(super) fn pause(interrupt: &StopFlag, length: Duration) -> Result<(), TargetError> {
    if interrupt.wait(length) {
        return Err(LoadError::Cancelled.into());
    }
    Ok(())
}
