//! Prevents two runs from using the same keys, or changing the same directives, of an external server at the same time.
//!
//! A lease is a key on the server that names the run and is written again every second. It has no TTL, because servers
//! prefer to evict keys with one, and because the lease of a killed run tells the next run that there are keys to
//! delete. A run that finds a lease waits for a renewal: if there is one, the other run is active, and if not, it was
//! killed.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime};

use super::admin_connection::{Control, Info};
use super::error::{TargetError, pause, start_thread};
use super::external::reach;
use super::held_leases::{Held, held, with};
pub(super) use super::held_leases::{Keys, SETTINGS, count_on};
use super::killed_run::{self, Change};
use super::sentinel::SentinelClient;
use cachebench_loadgen::cluster::Redirection;
use cachebench_loadgen::resp::value::{FromReply, Value};
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, StopFlag};
use cachebench_model::plan::{Endpoint, Plan};
use cachebench_workload::permission::flush;
use cachebench_workload::permission::{leaves_server_as_it_is, may_store, prefix_of};

/// Time between two renewals of a lease.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);
/// Interval and number of checks whether another run renews its lease. The checks are counted, instead of a time limit,
/// because a blocked server would also block the renewal.
const LOOK: Duration = Duration::from_millis(100);
const LOOKS: u32 = 50;
/// Number of renewals between two checks whether another run has taken the lease. This can happen after another client
/// has deleted all keys.
const RENEWALS_PER_CHECK: u64 = 10;
/// If a renewal is delayed by more than this time, the run checks whether another run has taken the lease. This time is
/// shorter than the time after which another run takes a lease that is not renewed.
const TIMELY: Duration = Duration::from_secs(3);
/// TTL in milliseconds that renews the lease on a full server, which accepts no new value.
const FULL_MS: &str = "3600000";
/// Maximum number of redirections that a command for the lease follows in a cluster.
const REDIRECTIONS: u32 = 5;
/// The end of a lease's first line if its run has ended but could not delete all of its keys.
const ENDED: &str = "ended";

/// Returns the lease key of a workload.
pub(super) fn key_of(plan: &Plan) -> String {
    format!("{}cachebench-run", prefix_of(plan))
}

/// Whether another run of `plan` has a lease on its server, so that keys there may be those of the workload.
pub(super) fn exists(plan: &Plan, access: &Access) -> bool {
    let key = key_of(plan);
    let ask = |node: &Access| Control::open(node)?.ask::<u64>(&["EXISTS", &key]);
    // In a cluster, all nodes but one reply with a redirection.
    access.nodes().iter().any(|node| matches!(ask(node), Ok(1)))
}

/// Returns which keys of the workload with the lease `key` may be on the server.
pub(super) fn keys(access: &Access, key: &str) -> Keys {
    with(access, key, |one| one.keys).unwrap_or(Keys::Ours)
}

/// Records which keys of the workload with the lease `key` may be on the server from now on.
pub(super) fn note_keys(access: &Access, key: &str, keys: Keys) {
    with(access, key, |one| one.keys = keys);
}

/// Returns a message for the user if another run has taken the lease `key`.
pub(super) fn loss(access: &Access, key: &str) -> Option<String> {
    let is_lost = with(access, key, |one| one.is_lost)?;
    is_lost.then(|| {
        format!(
            "another run has started to use the keys of this run on {}, because this run was blocked for several seconds: ignore \
             the results of this run, and run the workload again when the other run has ended",
            access.peer
        )
    })
}

/// Returns a message for the user if another client has emptied the database of the lease `key` since the last call.
pub(super) fn emptying(access: &Access, key: &str) -> Option<String> {
    let is_emptied = with(access, key, |one| std::mem::take(&mut one.is_emptied))?;
    is_emptied.then(|| {
        format!(
            "the database of {} was emptied during the run, by FLUSHALL, FLUSHDB or a restart without saved data: the hit ratio, \
             survival and lost writes are wrong; run the workload again when no other client uses the server",
            access.peer
        )
    })
}

/// Records that this process is about to empty the database, so that the missing lease is not blamed on another client.
pub(super) fn expect_emptying(access: &Access) {
    let mut all = held();
    let there = all
        .iter_mut()
        .filter(|one| one.key != SETTINGS && one.is_at(access));
    there.for_each(|one| one.is_stored = false);
}

/// Writes the leases in a database again after this process has emptied it.
pub(super) fn rewrite_leases(access: &Access, control: &mut Control) {
    let is_there = |one: &&Held| one.key != SETTINGS && one.is_at(access);
    let lost: Vec<Held> = held().iter().filter(is_there).cloned().collect();
    for one in lost {
        // If MSET fails, the next renewal writes the lease.
        let is_written = control.ask::<()>(&["MSET", &one.key, &one.value()]).is_ok();
        with(&one.access, &one.key, |one| one.is_stored = is_written);
    }
}

/// Records in the lease for CONFIG SET that a directive was changed.
pub(super) fn note_change(access: &Access, change: &Change) {
    // Everybody who may read keys can read the lease, so it gets no password.
    if [&change.before, &change.now]
        .iter()
        .any(|value| cachebench_support::mask::directive(&change.name, value) != **value)
    {
        return;
    }
    let noted = with(access, SETTINGS, |one| {
        one.changes.retain(|(name, _)| *name != change.name);
        one.changes.push((change.name.clone(), change.line()));
        one.clone()
    });
    // If the lease cannot be written, as on a full server, the next renewal tries again.
    if let Some(one) = noted
        && let Ok(mut control) = Control::open(&one.access)
    {
        let _ = control.ask::<()>(&["MSET", SETTINGS, &one.value()]);
    }
}

/// Deletes the copy of this run's lease for CONFIG SET from `promoted`, a former replica of `access`. The next run there would take it
/// for the lease of a killed run.
pub(super) fn delete_copy_of_settings(access: &Access, promoted: &Peer) -> Result<(), TargetError> {
    let Some(one) = with(access, SETTINGS, |one| one.clone()) else {
        return Ok(());
    };
    // With Sentinels, the lease itself has moved to the new master.
    if access.sentinels().is_some() {
        return Ok(());
    }
    let mut control = Control::open(&super::replication::sibling(&one.access, promoted))?;
    match control.ask::<Option<String>>(&["GET", SETTINGS])? {
        Some(copy) if holder(&copy) == holder(&one.sign) => control.ask(&["DEL", SETTINGS]),
        _ => Ok(()),
    }
}

/// Whether another run has taken the lease for CONFIG SET.
pub(super) fn has_lost_settings(access: &Access) -> bool {
    with(access, SETTINGS, |one| one.is_lost) == Some(true)
}

/// Records in the lease for CONFIG SET that the original value of a directive was restored.
pub(super) fn note_restored(access: &Access, name: &str) {
    with(access, SETTINGS, |one| {
        one.changes.retain(|(other, _)| other != name);
    });
}

/// Returns a message for each external server on which keys would remain if this process ended now.
#[must_use]
pub(super) fn left_behind() -> Vec<String> {
    let all = held();
    let left = all
        .iter()
        .filter(|one| one.key != SETTINGS && one.keys != Keys::Removed);
    let told = left.map(|one| {
        let prefix = one.key.trim_end_matches("cachebench-run");
        format!(
            "keys of this run remain on {}: run the workload there again, which deletes them first, or delete all keys that start with \
             `{prefix}`",
            one.access.peer
        )
    });
    told.collect()
}

/// The leases of a run. They are released when this value is dropped.
#[derive(Debug, Default)]
pub struct Reservation {
    /// The threads that renew the leases, each with a sender. Dropping the sender ends the thread.
    holders: Vec<(Sender<()>, JoinHandle<()>)>,
    /// Messages for the user, for example about directives that a killed run had changed.
    pub remarks: Vec<String>,
    /// The id of an earlier run whose lease was found. That run has ended, so its other leases can be taken without
    /// waiting.
    gone: Option<String>,
}

/// Takes the leases for the keys of all `plans` and, if they set directives, for CONFIG SET.
///
/// # Errors
///
/// When another run holds a lease, or when the server cannot be reached.
pub fn reserve(plans: &[&Plan], interrupt: &StopFlag) -> Result<Reservation, TargetError> {
    let mut reservation = Reservation::default();
    let id = id();
    // A replica accepts no lease, and a run that only reads needs none.
    let plans = plans
        .iter()
        .filter(|plan| !plan.is_on_replica && !leaves_server_as_it_is(plan));
    let servers = plans.flat_map(|plan| {
        let servers = plan.target.endpoint().map(Endpoint::each_server);
        servers
            .into_iter()
            .flatten()
            .map(move |server| (plan, server))
    });
    for (plan, endpoint) in servers {
        let of_keys = (endpoint.database, key_of(plan));
        let of_settings = (0, SETTINGS.to_owned());
        for (database, key) in [of_keys, of_settings] {
            // No run can change the settings of a memcached.
            if key == SETTINGS && plan.is_on_memcached() {
                continue;
            }
            let endpoint = Endpoint {
                database,
                ..endpoint.clone()
            };
            let (access, mut control, _) = reach(&endpoint, &plan.timeouts, interrupt)?;
            // Such a run deletes nothing that it has written, and its lease would evict an item.
            if !may_store(plan)
                && plan.is_on_memcached()
                && super::memcached::is_full(&mut control, plan, &key)?
            {
                continue;
            }
            let is_foreign = key == SETTINGS && !plan.sets_directives();
            // Both targets of an A/B test may be the same server. Then this run already holds the lease.
            if with(&access, &key, |one| one.sign.starts_with(&id)) == Some(true) {
                continue;
            }
            // The host name of a cluster may stand for any node, but the keys of each node are counted by its own address.
            let node = access
                .nodes()
                .into_iter()
                .next()
                .filter(|_| access.is_cluster());
            let (at, control) = match (&access.peer, node) {
                (Peer::Named { .. }, Some(node)) => (node.peer.clone(), Control::open(&node)?),
                _ => (access.peer.clone(), control),
            };
            let lease = Lease {
                at,
                access,
                control,
                database,
                padded_bytes: super::memcached::lease_bytes(plan, &key),
                key,
                id: id.clone(),
                beats: 0,
                written: SystemTime::now(),
                has_only_set: false,
            };
            if is_foreign {
                reservation.look_at_settings(lease, interrupt)?;
            } else {
                reservation.add(lease, plan, interrupt)?;
            }
        }
    }
    Ok(reservation)
}

/// Returns a text that identifies this run, with the process id, the host and the start time.
fn id() -> String {
    let host = cachebench_support::system::host_name();
    let now = jiff::Timestamp::now();
    format!(
        "process {} on {host} since {}, sign of life {}-",
        std::process::id(),
        now.strftime("%Y-%m-%dT%H:%M:%SZ"),
        now.subsec_nanosecond()
    )
}

/// Returns the description of the run in the value of its lease.
fn holder(value: &str) -> &str {
    value.split(", sign of life").next().unwrap_or(value)
}

impl Reservation {
    fn add(
        &mut self,
        mut lease: Lease,
        plan: &Plan,
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        let peer = lease.access.peer.clone();
        let taken = lease.take(self.gone.as_deref(), interrupt);
        let is_stored = !matches!(taken, Ok(Taken::Unwritten));
        let keys = match taken {
            Ok(Taken::Free | Taken::Unwritten) => Keys::Removed,
            Ok(Taken::Left(found)) => {
                self.remarks.extend(lease.restore_directives(&found, plan)?);
                let sign = found.lines().next().unwrap_or_default();
                self.gone = sign.rsplit_once('-').map(|(id, _)| id.to_owned());
                Keys::Unknown
            }
            Ok(Taken::By(other)) => {
                let (name, other) = (&plan.name, holder(&other));
                return Err(TargetError::NotAllowed(if lease.key == SETTINGS {
                    format!(
                        "another run has changed directives of {peer} and will restore them: {other}. Wait until that run has ended, \
                         or remove `capacity`, `compare` and the target's directives"
                    )
                } else {
                    format!(
                        "`{name}` is already running on {peer} with the same keys: {other}. Wait until that run has ended, or give \
                         this workload another `name`. To put more load on a server from several machines, start one run in parts: \
                         `--part 1/2 --meet redis://HOST:PORT` here, and `--part 2/2` with the same `--meet` there"
                    )
                }));
            }
            Err(TargetError::Command { reply, .. }) => {
                self.remarks.push(format!(
                    "cachebench cannot write its lock `{}` on {peer} ({reply}), so it cannot notice other runs: make sure that no \
                     other run of this workload{} uses this server, or allow this user to write the key \
                     (ACL SETUSER USER ~cachebench:* +@string), or give a prefix that it may write (--key-prefix TEXT)",
                    lease.key,
                    if lease.key == SETTINGS { ", or one that changes directives," } else { "" },
                ));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        lease.written = SystemTime::now();
        held().push(Held {
            access: lease.access.clone(),
            at: lease.at.clone(),
            database: lease.database,
            key: lease.key.clone(),
            sign: lease.sign(),
            changes: Vec::new(),
            keys,
            is_stored,
            is_lost: false,
            may_empty: flush::may_come_from_workload(plan),
            is_emptied: false,
        });
        let (stop, stopped) = mpsc::channel();
        let thread = start_thread("lease", move || lease.hold(&stopped))?;
        self.holders.push((stop, thread));
        Ok(())
    }
}

impl Reservation {
    /// Checks whether another run has changed directives of the server. If that run is active, it would influence the
    /// results; if it was killed, the server still has the changed values.
    fn look_at_settings(
        &mut self,
        mut lease: Lease,
        interrupt: &StopFlag,
    ) -> Result<(), TargetError> {
        // SETRANGE with an empty value returns the length of the existing value, and does not count as a miss in the
        // server's statistics. If the server rejects the command, this run assumes that there is no lease.
        let length = lease.ask::<u64>(&["SETRANGE", SETTINGS, "0", ""]);
        if length.unwrap_or(0) == 0 {
            return Ok(());
        }
        let Some(found) = lease.ask::<Option<String>>(&["GET", SETTINGS])? else {
            return Ok(());
        };
        let peer = &lease.access.peer.clone();
        let is_gone = self
            .gone
            .as_ref()
            .is_some_and(|gone| found.starts_with(gone));
        let seen = match is_gone {
            true => Seen::Still,
            false => lease.watch(&found, interrupt)?,
        };
        match seen {
            Seen::Gone => {}
            Seen::Changed(now) => {
                return Err(TargetError::NotAllowed(format!(
                    "another run has temporarily changed directives of {peer}: {}. Wait until that run has ended",
                    holder(&now)
                )));
            }
            Seen::Still => self.remarks.extend(Change::all_in(&found, peer).iter().map(|change| {
                let Change { name, before, now, server } = change;
                format!(
                    "a killed run has changed {name} on {} from \"{before}\" to \"{now}\": run the workload of that run again, \
                     which restores {name}, or send the server {}. Then send {peer} DEL {SETTINGS}",
                    server.address,
                    change.cure()
                )
            })),
        }
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let (stops, threads): (Vec<_>, Vec<_>) = self.holders.drain(..).unzip();
        drop(stops);
        for thread in threads {
            // If the thread that renews the lease panicked, the lease remains on the server, and the next run treats it
            // like that of a killed run.
            let _ = thread.join();
        }
    }
}

/// The result of trying to take a lease.
#[derive(Debug)]
enum Taken {
    /// No run held the lease. This run now holds it.
    Free,
    /// There was no lease, but the server is too full to store one.
    Unwritten,
    /// An earlier run has ended and left a lease with this value. This run now holds the lease.
    Left(String),
    /// Another run holds the lease, which has this value.
    By(String),
}

/// What another run did with its lease while this run was waiting.
#[derive(Debug)]
enum Seen {
    /// The other run's lease was deleted.
    Gone,
    /// The other run renewed its lease, which now has this value.
    Changed(String),
    /// The other run did not renew its lease, so that run was killed.
    Still,
}

/// What was on the server before a renewal of the lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Replaced {
    Lease,
    Nothing,
    /// There was no lease, and the server is too full to store one.
    Unwritten,
}

/// Whether the run that wrote this value of a lease has marked it as ended.
fn has_ended(value: &str) -> bool {
    value
        .lines()
        .next()
        .is_some_and(|sign| sign.ends_with(ENDED))
}

/// Whether the server rejected a write because its memory is full.
fn is_full(error: &TargetError) -> bool {
    error.code() == Some("OOM")
}

fn has_never_evicted(info: &Info) -> bool {
    info.has_field("evicted_keys") && info.count("evicted_keys") == 0
}

struct Lease {
    access: Access,
    at: Peer,
    control: Control,
    database: u32,
    key: String,
    /// The description of this run, with which every value of the lease starts.
    id: String,
    beats: u64,
    /// Time of the lease's last renewal. The system's clock is used because it also advances while the machine sleeps.
    written: SystemTime,
    /// Whether the lease is written only with SET, because the server rejected SETNX or MSET.
    has_only_set: bool,
    /// Shorter values get a line of spaces up to this length.
    padded_bytes: usize,
}

impl Lease {
    fn sign(&self) -> String {
        format!("{}{}", self.id, self.beats)
    }

    /// Restores the directives that a killed run had changed. `found` is the value of its lease. Returns messages for the user.
    fn restore_directives(&mut self, found: &str, plan: &Plan) -> Result<Vec<String>, TargetError> {
        let replicas = || {
            let endpoint = plan.target.endpoint();
            let sentinels = endpoint.and_then(|one| SentinelClient::of(one, plan.timeouts.connect));
            sentinels.map_or_else(Vec::new, |mut client| client.all_replicas())
        };
        let changes = Change::all_in(found, &self.access.peer);
        killed_run::restore(&changes, &self.access, &mut self.control, replicas)
    }

    /// Takes the lease, unless another run holds it. The run with the id `gone` is known to have ended.
    fn take(&mut self, gone: Option<&str>, interrupt: &StopFlag) -> Result<Taken, TargetError> {
        let (key, mine) = (self.key.clone(), self.sign());
        loop {
            let is_set = match self.write(&mine, true) {
                // The server is full. A later renewal writes the lease, when keys have been deleted and there is room
                // again.
                Err(error) if is_full(&error) => None,
                answer => Some(answer?),
            };
            if is_set == Some(true) {
                return self.confirm(interrupt);
            }
            let Some(found) = self.ask::<Option<String>>(&["GET", &key])? else {
                match is_set {
                    None => return Ok(Taken::Unwritten),
                    Some(_) => continue,
                }
            };
            // This run already holds the lease. This happens after a lost reply, or if two names lead to the same
            // server.
            if found.starts_with(&self.id) {
                return Ok(Taken::Free);
            }
            let is_gone = has_ended(&found) || gone.is_some_and(|gone| found.starts_with(gone));
            let seen = match is_gone {
                true => Seen::Still,
                false => self.watch(&found, interrupt)?,
            };
            match seen {
                Seen::Gone => {}
                Seen::Changed(now) if has_ended(&now) => {}
                Seen::Changed(now) => return Ok(Taken::By(now)),
                Seen::Still => {
                    // If several runs wait for the same lease, each of them replaces it, but GETSET returns the value
                    // `found` only to the first one. The others see that they were too late.
                    let changes = found.find('\n').and_then(|at| found.get(at..));
                    let mine = mine + changes.unwrap_or_default();
                    return match self.ask::<Option<String>>(&["GETSET", &key, &mine]) {
                        Ok(Some(other)) if other != found => Ok(Taken::By(other)),
                        Err(error @ TargetError::Command { .. }) if !is_full(&error) => {
                            self.write(&mine, false).map(|_| Taken::Left(found))
                        }
                        Err(error) if !is_full(&error) => Err(error),
                        _ => Ok(Taken::Left(found)),
                    };
                }
            }
        }
    }

    /// Waits until another run renews its lease, which had the value `found`. Gives up after about five seconds.
    fn watch(&mut self, found: &str, interrupt: &StopFlag) -> Result<Seen, TargetError> {
        let (key, mut left_ms) = (self.key.clone(), i64::MAX);
        for _ in 0..LOOKS {
            pause(interrupt, LOOK)?;
            match self.ask::<Option<String>>(&["GET", &key])? {
                None => return Ok(Seen::Gone),
                Some(now) if now != found => return Ok(Seen::Changed(now)),
                Some(_) => {}
            }
            let now_ms = self.ask(&["PTTL", &key]).unwrap_or(left_ms);
            if now_ms > left_ms {
                return Ok(Seen::Changed(found.to_owned()));
            }
            left_ms = now_ms;
        }
        Ok(Seen::Still)
    }

    /// Waits for more than a second after this run has written a new lease, if the server may have evicted the lease of an
    /// active run, which would write it again within that time.
    fn confirm(&mut self, interrupt: &StopFlag) -> Result<Taken, TargetError> {
        let info = self.control.info()?;
        if info.has_field("maxmemory") && !info.evicts() || has_never_evicted(&info) {
            return Ok(Taken::Free);
        }
        pause(interrupt, RENEWAL_INTERVAL + 2 * LOOK)?;
        let key = self.key.clone();
        let now: Option<String> = self.ask(&["GET", &key])?;
        Ok(match now {
            Some(other) if !other.starts_with(&self.id) => Taken::By(other),
            _ => Taken::Free,
        })
    }

    /// Renews the lease every second until `stopped` is closed, and then releases the lease.
    fn hold(mut self, stopped: &mpsc::Receiver<()>) {
        let mut is_held = true;
        while stopped.recv_timeout(RENEWAL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            is_held = is_held && self.renew();
        }
        let keys = with(&self.access, &self.key, |one| one.keys);
        // After a delay, another run may have taken the lease, which a renewal checks.
        if is_held && (self.is_timely() || self.renew() && self.is_timely()) {
            // If the lease cannot be released, the next run treats it like that of a killed run.
            let _ = self.release(keys.unwrap_or(Keys::Removed));
        }
        held().retain(|one| one.key != self.key || !one.is_at(&self.access));
    }

    fn is_timely(&self) -> bool {
        self.written.elapsed().is_ok_and(|since| since < TIMELY)
    }

    /// Renews the lease. Returns false if another run has taken it.
    fn renew(&mut self) -> bool {
        let key = self.key.clone();
        if !self.is_timely() || self.beats % RENEWALS_PER_CHECK == RENEWALS_PER_CHECK - 1 {
            match self.ask::<Option<String>>(&["GET", &key]) {
                Ok(Some(other)) if !other.starts_with(&self.id) => {
                    with(&self.access, &key, |one| one.is_lost = true);
                    return false;
                }
                Ok(_) => {}
                Err(error) => {
                    self.look_elsewhere(&error);
                    return true;
                }
            }
        }
        self.beats += 1;
        let sign = self.sign();
        let value = with(&self.access, &key, |one| {
            one.sign.clone_from(&sign);
            one.value()
        });
        let value = value.unwrap_or(sign);
        match self.replace(&value) {
            Ok(replaced) => {
                self.written = SystemTime::now();
                let is_gone = with(&self.access, &key, |one| {
                    one.at = self.at.clone();
                    let was_stored = one.is_stored;
                    one.is_stored = replaced != Replaced::Unwritten;
                    was_stored && !one.may_empty && replaced != Replaced::Lease
                });
                if is_gone == Some(true) && self.must_have_been_flushed() {
                    with(&self.access, &key, |one| one.is_emptied = true);
                }
            }
            Err(error) => self.look_elsewhere(&error),
        }
        true
    }

    /// Writes `value` to the lease, with commands that the server does not count as hits or misses.
    fn replace(&mut self, value: &str) -> Result<Replaced, TargetError> {
        let written = match self.write(value, true) {
            Ok(true) => return Ok(Replaced::Nothing),
            Ok(false) => self.write(value, false),
            full => full,
        };
        let is_there = match written {
            // A full server accepts only a new TTL. Runs that wait for a renewal of this lease notice this change as
            // well.
            Err(error) if is_full(&error) => {
                let key = self.key.clone();
                self.ask::<u64>(&["PEXPIRE", &key, FULL_MS])? == 1
            }
            answer => answer?,
        };
        Ok(match is_there {
            true => Replaced::Lease,
            false => Replaced::Unwritten,
        })
    }

    /// Whether a missing lease must have been deleted by a flush, because neither an eviction nor a failover can have
    /// removed it.
    fn must_have_been_flushed(&mut self) -> bool {
        self.access.cluster.is_none()
            && self
                .control
                .info()
                .is_ok_and(|info| has_never_evicted(&info))
    }

    /// If the cluster node with the lease is down, connects to another node, which then redirects to the new owner of
    /// the key.
    fn look_elsewhere(&mut self, error: &TargetError) {
        if !self.access.is_cluster() || matches!(error, TargetError::Command { .. }) {
            return;
        }
        for node in self.access.nodes().into_iter().chain([self.access.alone()]) {
            if node.peer != self.at
                && let Ok(control) = Control::open(&node)
            {
                (self.control, self.at) = (control, node.peer);
                return;
            }
        }
    }

    /// Deletes the lease. If keys remain on the server, marks the lease as ended instead.
    fn release(&mut self, keys: Keys) -> Result<(), TargetError> {
        if keys == Keys::Removed || self.key == SETTINGS {
            let key = self.key.clone();
            return self.ask(&["DEL", &key]);
        }
        let value = format!("{}{ENDED}", self.id);
        self.write(&value, false).map(drop)
    }

    /// Writes `value` to the lease key and returns whether that succeeded. With `only_new`, an existing value is kept.
    /// Uses SETNX and MSET instead of SET, so that the server's command statistics for SET contain only the workload's
    /// commands.
    fn write(&mut self, value: &str, only_new: bool) -> Result<bool, TargetError> {
        let key = self.key.clone();
        let spaces = self.padded_bytes.checked_sub(value.len() + 1);
        let value: &str = &spaces.map_or(value.to_owned(), |spaces| {
            format!("{value}\n{}", " ".repeat(spaces))
        });
        let is_written = |reply: Value| !matches!(reply, Value::Nil | Value::Integer(0));
        if !self.has_only_set {
            let command = if only_new { "SETNX" } else { "MSET" };
            match self.ask(&[command, &key, value]) {
                Err(error @ TargetError::Command { .. }) if !is_full(&error) => {
                    self.has_only_set = true;
                }
                answer => return answer.map(is_written),
            }
        }
        let words = ["SET", &key, value, "NX"];
        let words = if only_new { &words[..] } else { &words[..3] };
        self.ask(words).map(is_written)
    }

    /// Sends a command to the cluster node that has the lease key, by following redirections.
    fn ask<T: FromReply>(&mut self, words: &[&str]) -> Result<T, TargetError> {
        let mut answer = self.control.ask(words);
        self.at = self.control.peer().clone();
        for _ in 0..REDIRECTIONS {
            let Some(node) = answer.as_ref().err().and_then(|error| self.moved_to(error)) else {
                break;
            };
            let access = self.access.at(node.clone());
            self.control = Control::open(&access)?;
            self.at = node;
            answer = self.control.ask(words);
        }
        answer
    }

    /// Returns the address in a MOVED redirection.
    fn moved_to(&self, error: &TargetError) -> Option<Peer> {
        let TargetError::Command { reply, .. } = error else {
            return None;
        };
        self.access.is_cluster().then_some(())?;
        let moved = Redirection::of_error(reply).filter(|to| to.is_for_good)?;
        moved.to(&self.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_loadgen::server_address::LoginCommand;

    #[test]
    fn a_lease_contains_its_holder_and_the_changed_directives() {
        let peer = Peer::Tcp(([127, 0, 0, 1], 1).into());
        let change = Change::all_in("an earlier release\nsave\t3600 1 300 100\t", &peer).remove(0);
        assert_eq!(
            [
                &change.name,
                &change.before,
                &change.now,
                &change.server.address
            ],
            ["save", "3600 1 300 100", "", "127.0.0.1:1"]
        );
        let mut one = Held {
            access: Access::plain(([127, 0, 0, 1], 1).into(), RENEWAL_INTERVAL),
            at: Peer::Tcp(([127, 0, 0, 1], 1).into()),
            database: 0,
            key: SETTINGS.to_owned(),
            sign: format!("{}7", id()),
            changes: vec![(change.name.clone(), change.line())],
            keys: Keys::Ours,
            is_stored: true,
            is_lost: false,
            may_empty: false,
            is_emptied: false,
        };
        let new_master = Peer::Tcp(([127, 0, 0, 1], 2).into());
        assert_eq!(Change::all_in(&one.value(), &new_master), [change]);
        assert!(holder(&one.value()).ends_with('Z'), "{}", one.value());
        assert!(!has_ended(&one.value()) && has_ended(&format!("{}{ENDED}", id())));
        let mut beside = one.access.clone();
        beside
            .login_commands
            .push(LoginCommand::required(&["SELECT", "1"]));
        assert!(one.is_at(&beside), "directives are the whole server's");
        one.key = "cachebench:a:cachebench-run".to_owned();
        assert!(one.is_at(&one.access) && !one.is_at(&beside));
    }
}
