//! The errors of `cachebench capture`. Each message says what the user can do.

use std::path::PathBuf;

use cachebench_support::words::monitor_risk;
use cachebench_targets::TargetError;

/// The rights that an ACL user needs for a capture.
const RIGHTS: &str = "ACL SETUSER USER ~* +ping +info +select +randomkey +scan +object +memory +pttl +type +monitor +cluster|slots +cluster|shards +cluster|getkeysinslot +readonly";

/// The reasons why the keys of a server cannot be sampled.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// The server cannot be reached, or does not allow a command.
    #[error(transparent)]
    Target(#[from] TargetError),
    /// The server contains no keys.
    #[error(
        "{0} has no keys; check the address, or capture the server again when it has its usual data"
    )]
    Empty(String),
    /// The server does not tell how many keys it has.
    #[error("{server} reports its number of keys neither with INFO nor with DBSIZE ({reply}); {}", cure("DBSIZE", .reply))]
    NoKeyCount {
        /// The address of the server.
        server: String,
        /// The error reply to DBSIZE.
        reply: String,
    },
    /// The server rejected a command without which nothing can be captured.
    #[error("{server} rejected {command}: {reply}; {}", cure(.command, .reply))]
    Rejected {
        /// The address of the server.
        server: String,
        /// The name of the rejected command.
        command: &'static str,
        /// The error reply of the server.
        reply: String,
    },
    /// The server is a replica that serves no reads.
    #[error(
        "{replica} is a replica that serves no reads, so it does not know when keys were last read; capture its master, {master}"
    )]
    IdleReplica {
        /// The address of the replica.
        replica: String,
        /// The address of its master.
        master: String,
    },
    /// No client has sent a command during a recording.
    #[error(
        "no client has sent a command to {0} during the recording; check the address, or record for longer, as in --for 60s"
    )]
    NoCommands(String),
    /// The trace file cannot be written.
    #[error(
        "cannot write the recorded commands: {0}; check the free disk space, or give another file with --out"
    )]
    File(std::io::Error),
    /// The sample is too small to replace an existing file.
    #[error(
        "only {sampled} keys were sampled, but `cachebench plan` needs at least {needed}, so the existing file {} was kept; let \
         the capture run longer, as in --for 60s, or give another file with --out",
        .kept.display()
    )]
    TooFewKeys {
        /// Number of sampled keys.
        sampled: usize,
        /// Number of keys that are needed at least.
        needed: usize,
        /// The existing file.
        kept: PathBuf,
    },
    /// The capture was stopped before a key was sampled.
    #[error("the capture ended before it sampled a key; let it run longer, as in --for 60s")]
    Nothing,
}

/// Returns advice if the error `reply` says that the ACL user lacks a right.
pub(super) fn missing_rights(reply: &str) -> Option<String> {
    reply.starts_with("NOPERM").then(|| {
        format!("give the ACL user of cachebench these rights on each node (+monitor is only needed for a log): {RIGHTS}")
    })
}

/// Returns advice for the error `reply` to `command`, which a capture needs.
fn cure(command: &str, reply: &str) -> String {
    if let Some(advice) = missing_rights(reply) {
        return advice;
    }
    let other = match command {
        "MONITOR" => "record the commands with the proxy `cachebench record`",
        _ => {
            concat!(
                "record the commands with the proxy `cachebench record`, or with --monitor (",
                monitor_risk!(),
                ")"
            )
        }
    };
    format!(
        "if this is a managed service or a proxy that does not support {command}, use the dump.rdb of a backup instead, or {other}"
    )
}
