//! The errors of the load generator. Each message says what to do.

use std::io;
use std::time::Duration;

use super::resp::scan::Malformed;
use super::server_address::Peer;

/// An error of the load generator, because of which a phase failed or ended early.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A connection could not be established.
    #[error("cannot connect to {peer}: {source}; {}", cure(source))]
    Connect {
        /// The address of the server.
        peer: Peer,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The server did not accept a connection within the time limit.
    #[error(
        "{peer} did not accept a connection within {within:?}; check the address, the load of the server and any firewall, or \
         allow more time, as in `timeouts: {{ connect: 30s }}`"
    )]
    Slow {
        /// The address of the server.
        peer: Peer,
        /// The time limit that was exceeded.
        within: Duration,
    },
    /// The server rejected a login command.
    #[error(
        "{peer} rejected the connection ({why}); {}",
        advice_for_rejection(why)
    )]
    Refused {
        /// The address of the server.
        peer: Peer,
        /// The text of the server's error reply.
        why: String,
    },
    /// The TLS handshake failed.
    #[error("no encrypted connection to {peer}: {why}")]
    Handshake {
        /// The address of the server.
        peer: Peer,
        /// The reason why the handshake failed, with advice.
        why: String,
    },
    /// A certificate, a private key or a host name for TLS is invalid.
    #[error("{0}")]
    Identity(String),
    /// An established connection failed or was closed by the server.
    #[error("the server closed a connection ({0}); check its log, and whether it is still running")]
    Disconnected(io::Error),
    /// A reply did not arrive in time.
    #[error(
        "the server did not answer a request within {0:?}; check whether the server is swapping or a slow command blocks it \
         (SLOWLOG GET), or allow more time, as in `timeouts: {{ request: 60s }}`"
    )]
    Timeout(Duration),
    /// All connections were lost and could not be re-established in time.
    #[error("no connection could be re-established for {within:?}; last error: {last}")]
    Unreachable {
        /// The time limit that was exceeded.
        within: Duration,
        /// The error of the last attempt to connect.
        last: Box<LoadError>,
    },
    /// A server that cachebench had started has ended unexpectedly.
    #[error(
        "the server ended during the run; check whether a command of the workload stops it, and whether this machine has enough \
         free memory"
    )]
    Ended,
    /// The server rejected EXISTS or DEL, with which cachebench looks up or deletes the keys of its run.
    #[error(
        "the server rejected EXISTS or DEL, with which cachebench looks up and deletes the keys of a run: {0}{cure}",
        cure = advice_for_key_command(.0)
    )]
    KeyCommand(String),
    /// The server does not speak the Redis protocol.
    #[error(
        "{0}; check that the address is that of a Redis server, and write `rediss://` if its port uses TLS"
    )]
    Malformed(#[from] Malformed),
    /// The server sent a reply without a request.
    #[error(
        "the server sent a reply without a request; if there is a proxy in between, connect to the server itself"
    )]
    UnexpectedReply,
    /// A trace cannot be read.
    #[error("{0}")]
    Trace(String),
    /// An application server cannot start, or its database has failed.
    #[error("{0}")]
    Application(String),
    /// A system call failed.
    #[error(
        "a system call of cachebench failed: {0}; check this user's limits for processes and open files (ulimit -a)"
    )]
    System(#[from] io::Error),
    /// The phase was cancelled, because another worker could not start or the user stopped the run.
    #[error(
        "the phase was cancelled, because the run was stopped or a thread of cachebench could not start; run cachebench again"
    )]
    Cancelled,
    /// A worker thread panicked, which is a bug.
    #[error(
        "a worker thread panicked; this is a bug in cachebench, please report it with the workload"
    )]
    Panicked,
}

impl LoadError {
    /// Whether connecting to the server again may succeed after this error.
    #[must_use]
    pub(crate) fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Connect { .. }
                | Self::Slow { .. }
                | Self::Refused { .. }
                | Self::Handshake { .. }
                | Self::Disconnected(_)
                | Self::Timeout(_)
        )
    }
}

fn cure(error: &io::Error) -> &'static str {
    match (error.kind(), error.raw_os_error()) {
        (_, Some(libc::EMFILE | libc::ENFILE)) => {
            "raise the limit of open files (ulimit -n), or use fewer clients"
        }
        (_, Some(libc::EADDRNOTAVAIL)) => {
            "check the address; if all local ports are in use, use fewer clients or wait a minute"
        }
        (io::ErrorKind::ConnectionRefused, _) => {
            "check the port, and whether the server is running"
        }
        (io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe, _) => {
            "check whether the server is running, has reached its `maxclients`, or requires TLS (then write `rediss://`); for a \
             proxy of memcached, write `memcached://`"
        }
        (io::ErrorKind::NotFound, _) => {
            "check the path of the socket, and whether the server is running"
        }
        (io::ErrorKind::PermissionDenied, _) => "check the permissions of the socket",
        _ => "check the address and the network connection",
    }
}

/// Returns advice for an error reply to EXISTS or DEL.
fn advice_for_key_command(why: &str) -> &'static str {
    // For a key without permission, Redis 7.0 says "to access one of the keys", and later versions say "to access a
    // key".
    if why.starts_with("NOPERM") && why.contains("permissions to access") {
        return "; allow this user to access the keys of cachebench (ACL SETUSER USER ~cachebench:*), or put a prefix before them \
                that the user may access (--key-prefix TEXT)";
    }
    let cures = [
        (
            "NOPERM",
            "; allow this user to send EXISTS and DEL (ACL SETUSER USER +exists +del)",
        ),
        (
            "MOVED",
            "; the server is a node of a cluster: write `target: { endpoint: { url: …, cluster: true } }`",
        ),
        (
            "READONLY",
            "; the server is a replica: write the address of its master as the target",
        ),
        (
            "ERR unknown command",
            "; check that the target is a cache (a Sentinel, for example, has no keys)",
        ),
    ];
    let cure = cures.iter().find(|(sign, _)| why.starts_with(sign));
    let other = "; look for the reason in the server's log";
    cure.map_or(other, |(_, cure)| cure)
}

fn advice_for_rejection(why: &str) -> &'static str {
    if let Some(advice) = super::memcached::advice(why) {
        return advice;
    }
    let cures = [
        (
            "ERR max number of clients",
            "raise the server's `maxclients`, or use fewer clients (--clients N)",
        ),
        (
            "NOAUTH",
            "the server requires a password: write redis://USER:PASSWORD@HOST, or name an environment variable with the password \
             (`password_env: NAME` in the workload, or `--password-env NAME`)",
        ),
        (
            "WRONGPASS",
            "check the user and the password; for a token that expires, use --password-command",
        ),
        (
            "NOPROTO",
            "the server does not support RESP3: write `target: { endpoint: { url: …, protocol: resp2 } }`",
        ),
        (
            "ERR unknown command",
            "the server does not know this command: remove `protocol: resp3` if the target has it, or use another server",
        ),
        (
            "ERR DB index",
            "correct the number of the database in the address, as in redis://HOST:PORT/0",
        ),
        (
            "NOPERM",
            "allow this user to log in (ACL SETUSER USER +hello +select +ping)",
        ),
        (
            "DENIED",
            "the server is in protected mode: set a password there (`requirepass`), or run cachebench on the same machine",
        ),
        (
            "LOADING",
            "wait until the server has loaded its data, and run cachebench again",
        ),
        (
            "MISCONF",
            "the server could not save its last snapshot: check its log and its free disk space",
        ),
    ];
    cures.iter().find(|(sign, _)| why.starts_with(sign)).map_or(
        "check the user, the password and the database",
        |(_, cure)| cure,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_permissions_are_named() {
        let cure = |why: &str| advice_for_key_command(&format!("NOPERM {why}"));
        let command = "this user has no permissions to run the 'del' command";
        assert!(cure(command).contains("EXISTS and DEL"));
        for key in [
            "this user has no permissions to access one of the keys used as arguments",
            "No permissions to access a key",
        ] {
            assert!(cure(key).contains("~cachebench:*"), "{key}");
        }
    }
}
