//! Finds the server on which a run has changed directives. After a failover, the address of the target may lead to another server:
//! Sentinels name a new master, a host name moves, or a proxy switches.

use serde::{Deserialize, Serialize};

use super::admin_connection::{Control, Info};
use super::config_file::ConfigFile;
use super::replication;
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;

/// Why the directives of a server cannot be restored if the target no longer leads to it.
pub(super) const NOT_FOUND: &str =
    "the target now leads to another server, and the changed one is none of its reachable replicas";

/// A server just before a run changed its first directive. The lease for CONFIG SET stores it for the run after a killed one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChangedServer {
    /// The address under which the run reached the server.
    pub(super) address: String,
    /// Empty if the server does not report it.
    run_id: String,
    port: u64,
    /// The time of the change in seconds since 1970.
    at_s: i64,
    pub(super) file: ConfigFile,
}

/// A changed server that was found again.
#[derive(Debug)]
pub(super) struct Found {
    /// The connection to the server, unless the address of the target still leads to it.
    pub(super) elsewhere: Option<Control>,
    /// Whether the server was restarted since the change, and so has read its file again.
    pub(super) is_restarted: bool,
}

impl ChangedServer {
    pub(super) fn of(access: &Access, control: &mut Control) -> Self {
        let info = control.info().unwrap_or_default();
        Self {
            address: access.peer.to_string(),
            run_id: info.text("run_id").to_owned(),
            port: info.count("tcp_port"),
            at_s: jiff::Timestamp::now().as_second(),
            file: ConfigFile::of(control, &info),
        }
    }

    /// Looks for this server behind `control`, among the servers that replicate with that one, and among `others`. The stored address
    /// is never dialled, because any client can write the lease, and the server there would get the password.
    pub(super) fn find(
        &self,
        access: &Access,
        control: &mut Control,
        others: impl FnOnce() -> Vec<Peer>,
    ) -> Option<Found> {
        let found = |elsewhere, is_restarted| Found {
            elsewhere,
            is_restarted,
        };
        let info = control.info().unwrap_or_default();
        if self.run_id.is_empty() || ["", &self.run_id].contains(&info.text("run_id")) {
            return Some(found(None, false));
        }
        let is_restarted = self.may_be_restart(control.peer(), &info);
        let mut restarted = is_restarted.then(|| found(None, true));
        for peer in replication::neighbours(&info).into_iter().chain(others()) {
            let Ok(mut other) = Control::without_ping(&replication::sibling(access, &peer)) else {
                continue;
            };
            let info = other.info().unwrap_or_default();
            if info.text("run_id") == self.run_id {
                return Some(found(Some(other), false));
            }
            if self.may_be_restart(&peer, &info) {
                restarted = Some(found(Some(other), true));
            }
        }
        restarted
    }

    /// Whether the server at `peer`, whose INFO is `info`, has started in the place of this one since the change.
    fn may_be_restart(&self, peer: &Peer, info: &Info) -> bool {
        let since_s = jiff::Timestamp::now().as_second().saturating_sub(self.at_s);
        // Both times are rounded to seconds.
        let is_younger = info.count("uptime_in_seconds") <= since_s.unsigned_abs() + 1;
        peer.to_string() == self.address && info.count("tcp_port") == self.port && is_younger
    }

    /// Returns what the owner must send to the server, which ends with `commands` unless its file may need a rewrite.
    pub(super) fn cure(&self, commands: &str) -> String {
        match self.file {
            ConfigFile::Absent => commands.to_owned(),
            _ => format!(
                "{commands}, and then CONFIG REWRITE if a failover or a client has rewritten its configuration file \
             (this replaces the settings in the file with the current ones)"
            ),
        }
    }
}
