//! Decides how the keys of a workload are deleted from an external server, before and after a run. The effort follows what the run
//! writes: a key space can have billions of names, and a server billions of keys of others.

use std::mem::replace;
use std::time::{Duration, Instant};

use super::delete_keys::{self, Clearing, Way};
use super::lease::{self, Keys};
use super::{KeyList, KeyNumbers, Kind, RunningTarget, TargetError, restore_config};
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, StopFlag, run_for_keys, silent_servers};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{Operation, Plan};
use cachebench_model::recording::warning::{self, Warning};
use cachebench_traffic::phase::encode::Encoder;

/// Time between two attempts to delete the keys of a run from a cluster.
const RETRY: Duration = Duration::from_millis(100);
/// If every node of a cluster answers within this time, the keys are deleted from all nodes together. Otherwise they
/// are deleted from each node separately, because after about 15 seconds the cluster would notice the failed node and
/// stop accepting deletions.
const CLUSTER_REPLY: Duration = Duration::from_secs(1);
/// How long Sentinels get to replace a master that is frozen at the end of a run.
const FAILOVER_OF_FROZEN: Duration = Duration::from_secs(2);
/// A server with up to this number of keys is searched for those of earlier runs, however little the run writes.
const FEW_KEYS: u64 = 10_000;
/// Finding a key with SCAN and deleting it costs about as much as this many DELs by name.
const SCAN_COST: u64 = 3;

impl RunningTarget {
    /// Deletes the keys that earlier runs of `plan` have left on an external server.
    pub(super) fn clear_before_run(
        &mut self,
        plan: &Plan,
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        let Kind::External(_, clearing) = &self.kind else {
            return Ok(());
        };
        let clearing = clearing.clone();
        let is_free = lease::keys(&self.access, &clearing.lease) == Keys::Removed;
        if clearing.when != CleanUp::Always {
            // The lease must go on saying that there are keys of an earlier run, so that they are deleted at the end.
            let keys = if is_free { Keys::Ours } else { Keys::Unknown };
            lease::note_keys(&self.access, &clearing.lease, keys);
            return Ok(());
        }
        if is_free && clearing.way != Way::Database {
            // A killed run leaves its lease, but the server may have evicted it. So keys are searched for if that is cheap.
            let writing = plan.loads().filter(|load| load.writes());
            let counts = writing.filter_map(|load| load.until.count());
            let most = counts.fold(FEW_KEYS, u64::saturating_add);
            if self.stored_keys()?.is_some_and(|keys| keys <= most) {
                self.try_scan(&clearing, interrupt)?;
            }
        } else if clearing.way == Way::Matching {
            let is_cleared = self.try_scan(&clearing, interrupt)?;
            if let (Kind::External(_, clearing), false) = (&mut self.kind, is_cleared) {
                clearing.has_leftovers = true;
                return Ok(());
            }
        } else {
            self.clear(&clearing, interrupt)?;
        }
        lease::note_keys(&self.access, &clearing.lease, Keys::Ours);
        Ok(())
    }

    /// Deletes the run's keys from an external server and restores its directives. Returns a message for each failure.
    /// Does nothing for other servers, and nothing on a second call.
    pub fn leave(&mut self) -> Vec<String> {
        self.clean_up().iter().map(Warning::to_string).collect()
    }

    /// Deletes the run's keys from an external server. If a cluster has not recovered from events such as failovers
    /// yet, the keys are deleted from each node separately. Returns the failed servers with their errors.
    fn clear_after_run(&mut self, clearing: &Clearing) -> Vec<(Peer, TargetError)> {
        if !self.access.is_cluster() {
            return self.clear_master(clearing).err().into_iter().collect();
        }
        let deadline = Instant::now() + self.limits.unreachable;
        let is_named = clearing.way == Way::KeySpace;
        // An earlier run may have had a larger key space.
        let has_only_ours = lease::keys(&self.access, &clearing.lease) != Keys::Unknown;
        let is_listed = has_only_ours && (self.written.is_some() || self.keys.count <= FEW_KEYS);
        if is_named && is_listed && self.delete_names_at_once() {
            return Vec::new();
        }
        let mut done = Vec::new();
        loop {
            let failures = delete_keys::clear_each(&self.access, clearing, &mut done);
            let lacks_scan = |(_, error): &(Peer, TargetError)| matches!(error, TargetError::Command { command, .. } if command.starts_with("SCAN"));
            let delete_listed = |names: &KeyList| {
                names
                    .delete(&self.access, self.limits.reply, &StopFlag::new())
                    .is_ok()
            };
            if failures.iter().any(lacks_scan)
                && (is_named && self.delete_names_at_once()
                    || clearing.names.as_ref().is_some_and(delete_listed))
            {
                return Vec::new();
            }
            let are_frozen = failures
                .iter()
                .all(|(peer, _)| silent_servers::is_given_up(peer));
            if are_frozen || Instant::now() >= deadline {
                return failures;
            }
            std::thread::sleep(RETRY);
        }
    }

    /// Deletes the run's keys from a server outside a cluster. If Sentinels are replacing it, waits for the new master.
    fn clear_master(&mut self, clearing: &Clearing) -> Result<(), (Peer, TargetError)> {
        let patience = self.access.cluster.as_ref().map(|map| map.failover_time());
        let began = Instant::now();
        let deadline = began + patience.unwrap_or_default();
        loop {
            let master = self.access.master();
            // PING is sent first, so that the deletion does not wait for a server that is down.
            let answers = self.control.ask::<()>(&["PING"]);
            let cleared = answers.and_then(|()| {
                self.control.leave_replica();
                self.clear(clearing, &StopFlag::new())
            });
            let is_final = match &cleared {
                Ok(()) => master == self.access.master(),
                Err(error) => error.code() == Some("NOPERM"),
            };
            let is_frozen = silent_servers::is_given_up(self.control.peer())
                && began.elapsed() >= FAILOVER_OF_FROZEN;
            if is_final || is_frozen || Instant::now() >= deadline {
                return cleared.map_err(|error| (self.control.peer().clone(), error));
            }
            std::thread::sleep(RETRY);
        }
    }

    /// Deletes the run's keys from servers that a failover has made masters, or has not made replicas yet. Their data would come back
    /// to the others. Updates the failures in `left`, and returns a warning if the run has not followed the failover.
    fn clear_other_masters(
        &mut self,
        clearing: &Clearing,
        left: &mut Vec<(Peer, TargetError)>,
    ) -> Option<String> {
        if !self.replica_set.has_replicas() {
            return None;
        }
        let info = self.control.info().unwrap_or_default();
        let current = self.access.nodes().pop()?;
        let mut promoted = None;
        for (peer, control) in self.replica_set.other_masters(&current, &info) {
            let access = current.at(peer.clone());
            let own = (
                replace(&mut self.access, access),
                replace(&mut self.control, control),
            );
            let cleared = self.clear(clearing, &StopFlag::new());
            let cleared = cleared.and_then(|()| self.control.ask::<()>(&["DEL", &clearing.lease]));
            (self.access, self.control) = own;
            let cleared =
                cleared.and_then(|()| lease::delete_copy_of_settings(&self.access, &peer));
            match cleared {
                // A replica refuses DEL, but gets the deletions of its master.
                Ok(()) if info.text("role") == "slave" => left.clear(),
                Ok(()) => {}
                Err(error) => left.push((peer.clone(), error)),
            }
            promoted = Some(peer);
        }
        if self.access.sentinels().is_some() {
            return None;
        }
        let old = &self.access.peer;
        let Some(new) = promoted else {
            let replica = self.replica_set.vanished(&current, &info)?;
            return Some(format!(
                "the replica {replica} has left {old} during the run, and cannot be reached. If a failover has promoted it, keys of \
                 this run remain there, and the next run of this workload on it deletes them"
            ));
        };
        Some(format!(
            "a failover during the run has made {new} the master instead of {old}, so later requests failed or wrote data that is \
             lost: do not rely on the results. To follow failovers, write the target as redis+sentinel://SENTINEL:26379/NAME"
        ))
    }

    /// Deletes the keys that this workload may have written, now or in an earlier run.
    fn clear(&mut self, clearing: &Clearing, interrupt: &StopFlag) -> Result<(), TargetError> {
        let should_scan = match clearing.way {
            Way::Database => return delete_keys::flush(&self.access, &mut self.control),
            Way::Matching => {
                let scanned =
                    delete_keys::remove(&self.access, &mut self.control, clearing, interrupt);
                return match (scanned, &clearing.names) {
                    (Err(TargetError::Command { .. }), _)
                        if self.written.as_ref().is_some_and(KeyNumbers::is_empty) =>
                    {
                        Ok(())
                    }
                    (Err(TargetError::Command { .. }), Some(names)) => {
                        Ok(names.delete(&self.access, self.limits.reply, interrupt)?)
                    }
                    (scanned, _) => scanned,
                };
            }
            // A killed run may have had a larger key space.
            Way::KeySpace if lease::keys(&self.access, &clearing.lease) == Keys::Unknown => true,
            Way::KeySpace if self.written.is_some() => false,
            Way::KeySpace => {
                (self.stored_keys()?).is_some_and(|keys| keys < self.keys.count / SCAN_COST)
            }
        };
        if should_scan && self.try_scan(clearing, interrupt)? {
            return Ok(());
        }
        self.delete_names(&self.access, self.limits.reply, interrupt)
    }

    /// Returns the number of keys that SCAN would have to look at, or `None` if the server does not tell.
    fn stored_keys(&mut self) -> Result<Option<u64>, TargetError> {
        match delete_keys::count(&self.access, &mut self.control) {
            Err(TargetError::Command { .. }) => Ok(None),
            answer => answer.map(Some),
        }
    }

    /// Deletes the keys that SCAN finds. Returns false if the server rejects that, as proxies do.
    fn try_scan(&mut self, clearing: &Clearing, interrupt: &StopFlag) -> Result<bool, TargetError> {
        match delete_keys::remove(&self.access, &mut self.control, clearing, interrupt) {
            Err(TargetError::Command { .. }) => Ok(false),
            answer => answer.map(|()| true),
        }
    }

    /// Deletes keys from a cluster by their names. Returns false if a node does not answer at once.
    fn delete_names_at_once(&self) -> bool {
        let quick = Access {
            timeout: self.access.timeout.min(CLUSTER_REPLY),
            ..self.access.clone()
        };
        let limit = self.limits.reply.min(CLUSTER_REPLY);
        self.delete_names(&quick, limit, &StopFlag::new()).is_ok()
    }

    /// Sends DEL for each written key or, if these are unknown, for each key of the key space.
    fn delete_names(
        &self,
        access: &Access,
        limit: Duration,
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        let encoder = Encoder::without_values(&self.keys, &Operation::del());
        match &self.written {
            Some(keys) => run_for_keys(access, &encoder, keys.iter(), limit, interrupt)?,
            None => run_for_keys(access, &encoder, 0..self.keys.count, limit, interrupt)?,
        };
        Ok(())
    }
}

impl RunningTarget {
    /// Like [`RunningTarget::leave`], but each warning keeps its kind.
    pub fn clean_up(&mut self) -> Vec<Warning> {
        self.guard = None;
        if !self.shards.servers.is_empty() {
            return self.leave_shards();
        }
        let Kind::External(_, clearing) = &self.kind else {
            return Vec::new();
        };
        if replace(&mut self.has_left, true) {
            return Vec::new();
        }
        let clearing = clearing.clone();
        // If another run has taken the lease, the keys belong to that run and are not deleted.
        let loss = lease::loss(&self.access, &clearing.lease);
        let (mut left, mut failover) = (Vec::new(), None);
        if self.is_refused {
            if lease::keys(&self.access, &clearing.lease) == Keys::Ours {
                lease::note_keys(&self.access, &clearing.lease, Keys::Removed);
            }
        } else if loss.is_none() && clearing.when != CleanUp::Never {
            // If the keys of a killed run could not be deleted before this run, they are still there.
            if lease::keys(&self.access, &clearing.lease) == Keys::Unknown {
                self.written = None;
            }
            left = self.clear_after_run(&clearing);
            failover = self.clear_other_masters(&clearing, &mut left);
            if left.is_empty() {
                lease::note_keys(&self.access, &clearing.lease, Keys::Removed);
            }
        }
        self.return_pages();
        let left = left.iter().map(|(peer, error)| {
            format!(
                "keys of this run may remain on {peer}: {error}; the next run of this workload deletes them"
            )
        });
        self.control.stay_at(&self.access.peer);
        let mut left_behind = restore_config::restore(&self.access, &mut self.control);
        left_behind.extend(left);
        let others = failover
            .into_iter()
            .chain(loss)
            .chain(lease::emptying(&self.access, &clearing.lease));
        let left_behind = left_behind
            .into_iter()
            .map(|text| Warning::new(warning::Kind::LeftBehind, text));
        left_behind.chain(others.map(Warning::from)).collect()
    }

    /// Limits the cleaning up to `keys`, because no other key of the key space was written since the start.
    pub fn note_written(&mut self, keys: KeyNumbers) {
        self.written = Some(keys);
    }

    /// Notes that the run ends before its first request. It then leaves the keys of earlier runs where they are.
    pub fn refuse(&mut self) {
        self.is_refused = true;
        self.shards.servers.iter_mut().for_each(Self::refuse);
    }

    /// Tells an external server without SCAN the `names` of the keys that the run may write. Call this before it writes any.
    ///
    /// # Errors
    ///
    /// When the keys of the run could not be deleted from this server, because their names are needed and unknown.
    pub fn list_keys(
        &mut self,
        names: Option<KeyList>,
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        if !self.shards.servers.is_empty() {
            let mut servers = self.shards.servers.iter_mut();
            return servers.try_for_each(|server| server.list_keys(names.clone(), interrupt));
        }
        // A run that only reads has left from the start.
        if self.has_left {
            return Ok(());
        }
        let Kind::External(
            _,
            clearing @ Clearing {
                way: Way::Matching,
                when: CleanUp::Always | CleanUp::After,
                ..
            },
        ) = &mut self.kind
        else {
            return Ok(());
        };
        let Some(names) = names else {
            let scanned = self.control.ask::<()>(&["SCAN", "0", "COUNT", "1"]);
            return scanned.inspect_err(|_| self.refuse());
        };
        let names = clearing.names.insert(names);
        if std::mem::take(&mut clearing.has_leftovers) {
            names.delete(&self.access, self.limits.reply, interrupt)?;
            lease::note_keys(&self.access, &clearing.lease, Keys::Ours);
        }
        Ok(())
    }
}
