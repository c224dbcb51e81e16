//! The list of the leases that this process holds. Their keys are on the server, but are no data of the workload or of others.

use std::sync::{Mutex, MutexGuard};

use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;
use cachebench_support::threads::locked;

/// The lease key of runs that change directives with CONFIG SET. There is one per server, in database 0.
pub(super) const SETTINGS: &str = "cachebench:settings";

/// A lease that this process holds.
#[derive(Debug, Clone)]
pub(super) struct Held {
    /// The server or cluster, as given in the workload.
    pub(super) access: Access,
    /// The server that stores the lease key; in a cluster, one of the nodes.
    pub(super) at: Peer,
    pub(super) database: u32,
    pub(super) key: String,
    /// The first line of the lease's value, which names this run and changes with every renewal.
    pub(super) sign: String,
    /// The directives changed by this run, each with its line in the lease. Only the lease for CONFIG SET has any.
    pub(super) changes: Vec<(String, String)>,
    /// Which keys of this workload may be on the server.
    pub(super) keys: Keys,
    /// Whether the server stores the lease. A full server may have rejected it.
    pub(super) is_stored: bool,
    /// Whether another run has taken the lease.
    pub(super) is_lost: bool,
    /// Whether this run may empty the database that contains the lease, so that a missing lease is no surprise.
    pub(super) may_empty: bool,
    /// Whether another client has emptied the database that contains the lease.
    pub(super) is_emptied: bool,
}

/// Which keys of a workload may be on an external server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keys {
    /// The server has no keys of the workload.
    Removed,
    /// The server has only keys that this run may write.
    Ours,
    /// The server may also have keys of a killed run, which may have had a larger key space.
    Unknown,
}

impl Held {
    /// Whether this lease protects the given server and database. The lease for CONFIG SET protects all databases.
    pub(super) fn is_at(&self, access: &Access) -> bool {
        let is_for_all = self.key == SETTINGS;
        self.access.is_same_target(access)
            && (is_for_all || self.access.login_commands == access.login_commands)
    }

    pub(super) fn value(&self) -> String {
        let changes = self.changes.iter();
        let lines = changes.map(|(_, line)| format!("\n{line}"));
        self.sign.clone() + &lines.collect::<String>()
    }
}

static HELD: Mutex<Vec<Held>> = Mutex::new(Vec::new());

pub(super) fn held() -> MutexGuard<'static, Vec<Held>> {
    locked(&HELD)
}

/// Calls `act` with the lease `key` on the given server. Returns `None` if this process does not hold that lease.
pub(super) fn with<T>(access: &Access, key: &str, act: impl FnOnce(&mut Held) -> T) -> Option<T> {
    let mut all = held();
    let mut all = all.iter_mut();
    all.find(|one| one.key == key && one.is_at(access)).map(act)
}

/// Returns the database of each lease key of this process on `peer`.
pub(super) fn databases_on(peer: &Peer) -> Vec<u32> {
    let all = held();
    let there = all.iter().filter(|one| one.at == *peer && one.is_stored);
    there.map(|one| one.database).collect()
}

/// Returns the number of lease keys of this process in a database of `peer`.
pub(super) fn count_on(peer: &Peer, database: u32) -> u64 {
    let all = databases_on(peer).into_iter();
    all.filter(|one| *one == database).count() as u64
}
