//! Deletes the keys of a run from an external server.

use std::thread;

use super::admin_connection::Control;
use super::cluster;
use super::error::TargetError;
use super::key_list::KeyList;
use super::lease;
use cachebench_loadgen::blocking::ScannedKeys;
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, LoadError, StopFlag};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{Endpoint, Plan};
use cachebench_workload::permission::prefix_of;
use cachebench_workload::permission::{Footprint, flush, footprint};

/// The COUNT option of SCAN. The value is small, so that a SCAN does not block other clients for long.
const KEYS_A_STEP: &str = "1000";

/// Describes which keys a run writes to an external server, and how to delete them.
#[derive(Debug, Clone)]
pub(super) struct Clearing {
    pub(super) way: Way,
    pub(super) when: CleanUp,
    /// A glob pattern for all keys that the run may have written.
    pub(super) pattern: String,
    /// The key with which this run reserves the server against other runs. It matches the pattern too, but is kept.
    pub(super) lease: String,
    /// The names of the keys that match the pattern, if they are known.
    pub(super) names: Option<KeyList>,
    /// Whether keys of an earlier run may be left, which SCAN could not search for.
    pub(super) has_leftovers: bool,
}

/// A method to delete the keys of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// Empties the database with FLUSHDB. The workload must allow this.
    Database,
    /// Finds all keys that match the pattern with SCAN, and deletes them. Without SCAN, deletes a list of names.
    Matching,
    /// Deletes keys of the workload's key space by their names, unless SCAN is cheaper.
    KeySpace,
}

impl Clearing {
    /// Determines how to delete all keys that `plan` may write on `endpoint`.
    pub(super) fn of(plan: &Plan, endpoint: &Endpoint) -> Self {
        let way = match footprint(plan) {
            _ if flush::is_used_to_clean_up(plan, endpoint) => Way::Database,
            Footprint::Prefix | Footprint::Database => Way::Matching,
            Footprint::KeySpace => Way::KeySpace,
        };
        Self {
            way,
            when: plan.clean_up,
            pattern: format!("{}*", literal(&prefix_of(plan))),
            lease: lease::key_of(plan),
            names: None,
            has_leftovers: false,
        }
    }
}

/// Returns a glob pattern that matches only `text`, by escaping characters such as `*`.
fn literal(text: &str) -> String {
    let escaped = |letter: char| match letter {
        '*' | '?' | '[' | ']' | '\\' => vec!['\\', letter],
        _ => vec![letter],
    };
    text.chars().flat_map(escaped).collect()
}

/// Empties the database of a server, or of every master in a cluster, with FLUSHDB.
pub(super) fn flush(access: &Access, control: &mut Control) -> Result<(), TargetError> {
    lease::expect_emptying(access);
    on_masters(access, control, |master| {
        match access.wire().is_memcached() {
            true => super::memcached::flush(master),
            false => master.ask(&["FLUSHDB"]),
        }
    })?;
    lease::rewrite_leases(access, control);
    Ok(())
}

/// Returns the number of keys in the database of a server, or of all masters in a cluster.
pub(super) fn count(access: &Access, control: &mut Control) -> Result<u64, TargetError> {
    let mut keys = 0_u64;
    on_masters(access, control, |master| {
        keys = keys.saturating_add(master.ask(&["DBSIZE"])?);
        Ok(())
    })?;
    Ok(keys)
}

/// Deletes the keys of a run, found with SCAN, from a server or from every master in a cluster.
pub(super) fn remove(
    access: &Access,
    control: &mut Control,
    clearing: &Clearing,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    let is_cluster = access.is_cluster();
    let knows_names = clearing.way == Way::KeySpace || clearing.names.is_some();
    on_masters(access, control, |master| {
        if knows_names && access.wire().is_memcached() {
            super::memcached::check_listing(master)?;
        }
        remove_from(master, clearing, is_cluster, interrupt)
    })
}

fn remove_from(
    master: &mut Control,
    clearing: &Clearing,
    is_cluster: bool,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    let mut cursor = "0".to_owned();
    loop {
        if interrupt.is_stopped() {
            return Err(LoadError::Cancelled.into());
        }
        let pattern = &clearing.pattern;
        let scan = ["SCAN", &cursor, "MATCH", pattern, "COUNT", KEYS_A_STEP];
        let mut keys: ScannedKeys = master.ask(&scan)?;
        let next = std::mem::take(&mut keys.cursor);
        master.remove(keys, clearing.lease.as_bytes(), is_cluster)?;
        if next == "0" {
            return Ok(());
        }
        cursor = next;
    }
}

/// Deletes the keys of a run from each master of a cluster separately, so that one failed node does not affect the
/// others. Masters in `done` are skipped, and successful ones are added to `done`. Returns the failed masters with
/// their errors.
pub(super) fn clear_each(
    access: &Access,
    clearing: &Clearing,
    done: &mut Vec<Peer>,
) -> Vec<(Peer, TargetError)> {
    let masters = match masters(access) {
        Ok(masters) => masters,
        Err(error) => return vec![(access.peer.clone(), error)],
    };
    let clear = |peer: &Peer| {
        let mut master = Control::open(&access.at(peer.clone()))?;
        match clearing.way {
            Way::Database => master.ask(&["FLUSHDB"]),
            Way::Matching | Way::KeySpace => {
                remove_from(&mut master, clearing, true, &StopFlag::new())
            }
        }
    };
    let clear = &clear;
    let left = masters.iter().filter(|peer| !done.contains(peer));
    let results: Vec<(Peer, Result<(), TargetError>)> = thread::scope(|scope| {
        let threads: Vec<_> = left
            .map(|peer| (peer, scope.spawn(move || clear(peer))))
            .collect();
        let ended = threads.into_iter().map(|(peer, thread)| {
            let result = thread.join().unwrap_or(Err(LoadError::Panicked.into()));
            (peer.clone(), result)
        });
        ended.collect()
    });
    let mut failures = Vec::new();
    for (peer, result) in results {
        match result {
            Ok(()) => done.push(peer),
            Err(error) => failures.push((peer, error)),
        }
    }
    failures
}

/// Returns the masters of a cluster, as reported by the first node that answers.
pub(super) fn masters(access: &Access) -> Result<Vec<Peer>, TargetError> {
    let mut failure = TargetError::NoMasters;
    for node in access.nodes() {
        let told =
            Control::open(&node).and_then(|mut control| cluster::masters(&node.peer, &mut control));
        match told {
            Ok(masters) => return Ok(masters),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

/// Calls `act` for a single server, or for every master of a cluster. The masters are read anew, because a failover may
/// have replaced some of them.
fn on_masters(
    access: &Access,
    control: &mut Control,
    mut act: impl FnMut(&mut Control) -> Result<(), TargetError>,
) -> Result<(), TargetError> {
    if !access.is_cluster() {
        return act(control);
    }
    for master in cluster::masters(&access.peer, control)? {
        let access = access.at(master);
        act(&mut Control::open(&access)?)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_escaped_name_matches_only_itself() {
        assert_eq!(literal("cachebench:a*[1]:"), "cachebench:a\\*\\[1\\]:");
    }
}
