//! Determines how much memory is free on an external server, and how many keys it contains that cachebench has not
//! written. When the memory is full, the server would evict these keys or reject writes of other clients.

use super::admin_connection::{Control, Info, at_once};
use super::error::TargetError;
use super::memcached::slabs;
use super::other_keys::{self, Own};
use super::{RunningTarget, external, hidden_figures, lease};
use cachebench_loadgen::allowance::Slabs;
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::PolicyKind;
use cachebench_model::plan::memcached_options::PAGE_BYTES;
use cachebench_model::plan::{Endpoint, Plan};

/// Dragonfly in cache mode keeps this part of its limit free, as a divisor: its `eviction_memory_budget_threshold` is 0.1 by default.
const KEPT_FREE_IN_CACHE_MODE: u64 = 10;

/// The free memory of an external server, and the number of keys on it that cachebench has not written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Room {
    /// Number of keys that cachebench has not written; `None` if unknown.
    pub others: Option<u64>,
    /// Free memory in bytes, for a cluster that of the fullest master. `None` if the server does not report its memory
    /// or its limit to this user.
    pub free_bytes: Option<u64>,
    /// Whether the server evicts keys when its memory is full, instead of rejecting writes.
    pub evicts: bool,
    /// Number of masters in the cluster, or 1 for a single server.
    pub masters: u64,
}

impl RunningTarget {
    /// Returns the sum of the memory limits of all masters in bytes: 0 if one of them has no limit, `None` if that is unknown.
    pub fn total_maxmemory(&self) -> Result<Option<u64>, TargetError> {
        let mut limits = Vec::new();
        for node in self.access.nodes() {
            let mut control = Control::open(&node)?;
            let info = control.info()?;
            if info.text("role") != "slave" {
                limits.push(limit(&mut control, &info)?);
            }
        }
        Ok(match limits.contains(&Some(0)) {
            true => Some(0),
            false => limits
                .into_iter()
                .try_fold(0_u64, |sum, one| Some(sum.saturating_add(one?))),
        })
    }

    /// Returns an error if the masters tell different eviction policies, because a result would be that of none of them.
    pub fn check_same_policy(&self) -> Result<(), TargetError> {
        let nodes = self.access.nodes();
        let mut first = None;
        for node in nodes.iter().filter(|_| nodes.len() > 1) {
            let mut control = Control::open(node)?;
            let info = control.info()?;
            let told = policy(&mut control, &info)?;
            let Some(own) = told.filter(|_| info.text("role") != "slave") else {
                continue;
            };
            let (peer, other) = first.get_or_insert_with(|| (&node.peer, own.clone()));
            if own != *other {
                return Err(TargetError::NotAllowed(format!(
                    "{peer} has the eviction policy `{other}`, but {} has `{own}`; give all servers the same `maxmemory-policy`, or \
                     run the workload on each of them alone",
                    node.peer
                )));
            }
        }
        Ok(())
    }

    /// Returns the eviction policy, or `None` if the server does not tell it.
    pub fn policy(&mut self) -> Result<Option<String>, TargetError> {
        let info = self.control.info()?;
        policy(&mut self.control, &info)
    }
}

/// A master that has a memory limit or hides it, and has keys of others or does not tell.
#[derive(Debug, Clone)]
pub struct Shared {
    pub peer: Peer,
    /// `None` if unknown.
    pub others: Option<u64>,
    /// `None` if the server does not report its memory or its limit to this user.
    pub memory: Option<Memory>,
    /// Whether it evicts keys when it is full, instead of rejecting writes.
    pub evicts: bool,
    /// Whether it has keys that the run may overwrite or delete, so that more than the free memory may be available.
    pub has_own_keys: bool,
}

#[derive(Debug, Clone)]
pub struct Memory {
    pub limit: u64,
    pub free: u64,
    /// The free pages and chunks of a memcached.
    pub slabs: Option<Slabs>,
}

/// What a look at the masters of an external server has found.
#[derive(Debug)]
pub struct Sharing {
    pub access: Access,
    pub shared: Vec<Shared>,
    masters: u64,
}

impl Sharing {
    /// Looks at the server of `plan` without changing anything on it.
    pub fn before_run(
        plan: &Plan,
        endpoint: &Endpoint,
        interrupt: &StopFlag,
    ) -> Result<Self, TargetError> {
        let (access, _, _) = external::reach(endpoint, &plan.timeouts, interrupt)?;
        Self::look(&access, &Own::of(plan, endpoint))
    }

    /// Like [`Self::before_run`], for a server that is prepared.
    pub fn of(
        plan: &Plan,
        endpoint: &Endpoint,
        server: &RunningTarget,
    ) -> Result<Self, TargetError> {
        Self::look(&server.access, &Own::of(plan, endpoint))
    }

    /// Whether the keys that were counted may be those of a killed run of `plan`. Without SCAN, that shows only when they are deleted.
    pub fn may_be_leftovers(&self, plan: &Plan) -> bool {
        let lacks_scan = |node: &Access| {
            let scanned = Control::open(node)
                .and_then(|mut node| node.ask::<()>(&["SCAN", "0", "COUNT", "1"]));
            matches!(scanned, Err(TargetError::Command { .. }))
        };
        let are_counted = self.shared.iter().all(|node| node.others.is_some());
        are_counted
            && lease::exists(plan, &self.access)
            && self.access.nodes().iter().any(lacks_scan)
    }

    pub(super) fn look(access: &Access, own: &Own) -> Result<Self, TargetError> {
        let (mut shared, mut masters) = (Vec::new(), 0);
        for found in at_once(&access.nodes(), |node| look_at(node, own)) {
            match found {
                Ok(None) => {}
                Ok(Some(master)) => {
                    masters += 1;
                    shared.extend(Some(master).filter(|master| master.others != Some(0)));
                }
                // A cluster node that is down receives no keys of this run.
                Err(TargetError::Drive(_) | TargetError::Gone { .. })
                    if access.cluster.is_some() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self {
            access: access.clone(),
            shared,
            masters,
        })
    }

    pub(super) fn room(&self) -> Option<Room> {
        let shared = || self.shared.iter();
        Some(Room {
            others: shared().map(|one| one.others).sum(),
            // `None` is less than any number, so the result is `None` if one master does not report its memory.
            free_bytes: shared().map(|one| Some(one.memory.as_ref()?.free)).min()?,
            evicts: shared().any(|one| one.evicts),
            masters: self.masters,
        })
    }
}

/// Returns `None` for a replica, and for a server without a memory limit.
fn look_at(node: &Access, own: &Own) -> Result<Option<Shared>, TargetError> {
    let mut control = Control::open(node)?;
    let info = control.info()?;
    if info.text("role") == "slave" {
        return Ok(None);
    }
    let limit = limit(&mut control, &info)?;
    if limit == Some(0) {
        return Ok(None);
    }
    let others = other_keys::count((node, &mut control), (&info, limit.is_some()), own)?;
    let slabs = slabs::free(&info);
    let is_told = info.has_field("used_memory") && slabs.is_some() == node.wire().is_memcached();
    let memory = limit.filter(|_| is_told).map(|limit| Memory {
        limit,
        free: free_bytes(&info, limit),
        slabs,
    });
    Ok(Some(Shared {
        peer: node.peer.clone(),
        others,
        evicts: policy(&mut control, &info)?
            .is_none_or(|one| !PolicyKind::of(&one).evicts_nothing())
            || memory.is_none(),
        memory,
        has_own_keys: others.is_none_or(|others| others < info.keys()),
    }))
}

/// Returns how much of `limit` a server with this `info` can still fill before it evicts.
pub(super) fn free_bytes(info: &Info, limit: u64) -> u64 {
    if let Some(slabs) = slabs::free(info) {
        let chunks = slabs
            .classes
            .iter()
            .map(|one| one.free_chunks * one.chunk_bytes);
        return slabs.free_pages * PAGE_BYTES + chunks.sum::<u64>();
    }
    let (usable, used) = (usable_limit(info, limit), info.count("used_memory"));
    // Azure and Dragonfly, which both evict early, document that the resident memory must stay below their threshold too.
    let taken = match usable < limit {
        true => used.max(info.count("used_memory_rss")),
        false => used,
    };
    usable.saturating_sub(taken)
}

/// Returns the memory at which a server with this `info` and the `maxmemory` of `limit` begins to evict keys or to reject writes.
pub fn usable_limit(info: &Info, limit: u64) -> u64 {
    let kept_free =
        match info.text("cache_mode") == "cache" || info.text("maxmemory_policy") == "eviction" {
            true => limit / KEPT_FREE_IN_CACHE_MODE,
            false => 0,
        };
    (limit - kept_free).saturating_sub(hidden_figures::reserved_bytes(info))
}

/// Returns the server's `maxmemory` in bytes: 0 if there is no limit, `None` if that is unknown.
///
/// Hosted services and proxies may show 0 for a limit that they enforce elsewhere. So a 0 counts only where nothing points to
/// evictions: CONFIG GET confirms it and no key was evicted, or the policy evicts nothing.
pub(super) fn limit(control: &mut Control, info: &Info) -> Result<Option<u64>, TargetError> {
    let shown = info.text("maxmemory").parse::<u64>().ok();
    if shown.is_some_and(|bytes| bytes > 0) {
        return Ok(shown);
    }
    let has_evicted = info.count("evicted_keys") > 0;
    let never_evicts = PolicyKind::of(info.text("maxmemory_policy")).evicts_nothing();
    match control.configuration("maxmemory") {
        Ok(told) => {
            let limit = told.get("maxmemory").and_then(|text| text.parse().ok());
            Ok(limit.filter(|bytes| *bytes > 0 || !has_evicted || never_evicts))
        }
        // Many owners turn CONFIG off on servers that have no limit.
        Err(TargetError::Command { .. }) => Ok(shown.filter(|_| never_evicts && !has_evicted)),
        Err(error) => Err(error),
    }
}

/// Returns the eviction policy, or `None` if the server does not tell it to this user.
fn policy(control: &mut Control, info: &Info) -> Result<Option<String>, TargetError> {
    if info.has_field("maxmemory_policy") {
        return Ok(Some(info.text("maxmemory_policy").to_owned()));
    }
    match control.configuration("maxmemory-policy") {
        Ok(mut told) => Ok(told.remove("maxmemory-policy")),
        Err(TargetError::Command { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn free(fields: &str) -> u64 {
        free_bytes(&Info::parse(&fields.replace(' ', "\n")), 1000)
    }

    #[test]
    fn dragonfly_in_cache_mode_is_full_at_nine_tenths() {
        assert_eq!(free("used_memory:840 cache_mode:cache"), 60);
        assert_eq!(free("used_memory:950 maxmemory_policy:eviction"), 0);
        assert_eq!(
            free("used_memory:840 cache_mode:store maxmemory_policy:noeviction"),
            160
        );
    }

    #[test]
    fn resident_memory_counts_only_where_the_server_evicts_by_it() {
        let used = "used_memory:500 used_memory_rss:700";
        let azure = "maxmemory_reservation:100 maxfragmentationmemory_reservation:100";
        assert_eq!(free(used), 500);
        assert_eq!(free(&format!("{used} {azure}")), 100);
        assert_eq!(free(&format!("{used} cache_mode:cache")), 200);
    }
}
