//! Finds the gaps in which a shard served no request, although clients kept trying. A single server is one shard.
//!
//! All workers and phases of a repetition share one [`OutageWatch`], so the first success of any client ends a gap. While nothing
//! fails, workers only read it, apart from one time for each shard that they renew every millisecond.

use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use cachebench_model::recording::outages::{Affected, REFUSALS_APART_S, Symptom};
use cachebench_support::threads::locked;

/// Trouble must go on for this long. A single lost connection is no outage.
pub(crate) const TROUBLE_MIN_NS: u64 = 50_000_000;
/// Replies that were on their way can arrive this long after a server has stopped.
pub const ON_THEIR_WAY_NS: u64 = 250_000_000;
/// The precision of the time of a shard's last success.
const RENEWAL_NS: u64 = 1_000_000;
/// A script that succeeds may not have written anything. With scripts, refused writes have ended only if none is refused for this long.
const SETTLING_NS: u64 = (REFUSALS_APART_S * 1e9) as u64;
/// With more gaps, the shortest ones are forgotten.
const GAPS_MAX: usize = 1000;

/// Which master has which slots. The defaults are those of a single server.
pub trait Topology: std::fmt::Debug + Send + Sync {
    /// All indices of masters are below this.
    fn nodes_max(&self) -> usize {
        1
    }

    /// For each slot, the index of its master.
    fn masters(&self) -> Vec<u16> {
        vec![0]
    }

    fn is_serving(&self, _node: usize) -> bool {
        true
    }

    /// The sharded servers that were removed, and when.
    fn removals(&self) -> Vec<(usize, Instant)> {
        Vec::new()
    }
}

#[derive(Debug)]
struct OneServer;

impl Topology for OneServer {}

/// What a request needs from the servers.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Demand {
    /// The index of the master of `slot` in the slot map.
    pub(crate) master: usize,
    pub(crate) slot: u16,
    pub(crate) access: KeyAccess,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyAccess {
    Write,
    Read,
    /// A read that a replica may answer, so that it says nothing about the master.
    ReplicaRead,
}

impl Demand {
    pub(crate) const fn of_server(access: KeyAccess) -> Self {
        Self {
            master: 0,
            slot: 0,
            access,
        }
    }
}

impl KeyAccess {
    pub(crate) fn of(reads: bool, may_use_replica: bool) -> Self {
        match (reads, may_use_replica) {
            (_, true) => Self::ReplicaRead,
            (true, false) => Self::Read,
            (false, false) => Self::Write,
        }
    }

    /// The kinds of gaps that a success ends.
    #[inline]
    fn ends(self) -> &'static [Affected] {
        match self {
            Self::Write => &[Affected::All, Affected::Writes],
            Self::Read => &[Affected::All],
            Self::ReplicaRead => &[Affected::Reads],
        }
    }
}

#[inline]
fn bit(affected: Affected) -> u8 {
    1 << affected as u8
}

/// A time in which some kind of request for the keys of a shard did not succeed. Times count from the start of the repetition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// The index of the shard's master when the gap began.
    pub master: usize,
    pub affected: Affected,
    pub symptom: Symptom,
    /// The last success of the shard before the gap.
    pub served_ns: u64,
    pub during_ns: Range<u64>,
    /// If not, `during_ns` lasts for as long as requests were sent.
    pub has_ended: bool,
}

/// A gap that has not ended, and may turn out to be none.
#[derive(Debug)]
struct Trouble {
    master: usize,
    affected: Affected,
    /// The slots that the master had at the start, in order. A success for any of them ends the trouble, whoever has them by then.
    slots: Vec<u16>,
    served_ns: u64,
    from_ns: u64,
    /// `None` until the trouble has gone on for long enough.
    symptom: Option<Symptom>,
    has_refusals: bool,
    /// The first success since the last sign of the trouble.
    success_ns: Option<u64>,
    /// The end of the last phase in which there was a sign of the trouble, unless that is the present one.
    unobserved_ns: Option<u64>,
}

impl Trouble {
    fn has(&self, slot: u16) -> bool {
        self.slots.binary_search(&slot).is_ok()
    }

    fn is_over(&self, now_ns: u64, has_scripts: bool) -> bool {
        let settling_ns = if self.has_refusals && has_scripts {
            SETTLING_NS
        } else {
            0
        };
        self.success_ns
            .is_some_and(|success_ns| success_ns + settling_ns <= now_ns)
    }

    fn gap(&self, now_ns: u64) -> Option<Gap> {
        // Nobody knows when in a pause between two phases the shard has come back.
        let seen_ns = self.success_ns.filter(|at_ns| {
            self.unobserved_ns
                .is_none_or(|since_ns| *at_ns < since_ns + ON_THEIR_WAY_NS)
        });
        let end_ns = seen_ns.or(self.unobserved_ns).unwrap_or(now_ns);
        Some(Gap {
            master: self.master,
            affected: self.affected,
            symptom: self.symptom?,
            served_ns: self.served_ns,
            during_ns: self.from_ns..end_ns.max(self.from_ns),
            has_ended: seen_ns.is_some(),
        })
    }
}

#[derive(Debug, Default)]
struct Found {
    troubles: Vec<Trouble>,
    gaps: Vec<Gap>,
}

#[derive(Debug)]
pub struct OutageWatch {
    origin: Instant,
    topology: Arc<dyn Topology>,
    has_scripts: bool,
    /// For each master, the last success that would have ended a gap, by its [`Affected`] requests.
    served_ns: Box<[[AtomicU64; 3]]>,
    has_trouble: AtomicBool,
    /// For each slot, the [`bit`]s of its troubles.
    troubled: Box<[AtomicU8]>,
    found: Mutex<Found>,
}

impl Default for OutageWatch {
    fn default() -> Self {
        Self::new(Instant::now(), None)
    }
}

impl OutageWatch {
    /// `origin` is the start of the repetition. Without a `topology`, there is a single server.
    pub fn new(origin: Instant, topology: Option<Arc<dyn Topology>>) -> Self {
        let topology = topology.unwrap_or_else(|| Arc::new(OneServer));
        let slots = topology.masters().len();
        Self {
            origin,
            served_ns: (0..topology.nodes_max())
                .map(|_| Default::default())
                .collect(),
            topology,
            has_scripts: false,
            has_trouble: AtomicBool::new(false),
            troubled: (0..slots).map(|_| AtomicU8::new(0)).collect(),
            found: Mutex::default(),
        }
    }

    /// `has_scripts` says that some requests which count as writes may only read.
    #[must_use]
    pub fn with_scripts(self, has_scripts: bool) -> Self {
        Self {
            has_scripts,
            ..self
        }
    }

    #[inline]
    pub(crate) fn time_ns(&self, moment: Instant) -> u64 {
        moment.saturating_duration_since(self.origin).as_nanos() as u64
    }

    /// If not, it is enough to tell one success of each shard in a batch.
    #[inline]
    pub(crate) fn has_trouble(&self) -> bool {
        self.has_trouble.load(Relaxed)
    }

    fn last_success_ns(&self, master: usize, affected: Affected) -> u64 {
        self.served_ns
            .get(master)
            .map_or(0, |all| all[affected as usize].load(Relaxed))
    }

    /// Notes a reply that does not say that the server is unavailable. OOM and WRONGTYPE are successes.
    #[inline]
    pub(crate) fn note_success(&self, demand: Demand, now_ns: u64) {
        let Some(served_ns) = self.served_ns.get(demand.master) else {
            return;
        };
        for affected in demand.access.ends() {
            let last_ns = &served_ns[*affected as usize];
            // A store would take the cache line from the other workers.
            if now_ns >= last_ns.load(Relaxed) + RENEWAL_NS {
                last_ns.store(now_ns, Relaxed);
            }
            if self.has_trouble()
                && let Some(troubled) = self.troubled.get(usize::from(demand.slot))
                && troubled.load(Relaxed) & bit(*affected) != 0
            {
                self.note_return(demand.slot, *affected, now_ns);
            }
        }
    }

    #[cold]
    fn note_return(&self, slot: u16, affected: Affected, now_ns: u64) {
        let mut found = locked(&self.found);
        for trouble in found
            .troubles
            .iter_mut()
            .filter(|trouble| trouble.affected == affected && trouble.has(slot))
        {
            trouble.success_ns.get_or_insert(now_ns);
        }
        let has_recovered = found.troubles.iter().any(|trouble| {
            trouble.affected == Affected::All
                && trouble.success_ns.is_some()
                && trouble.symptom.is_some()
        });
        // Writes that have only failed together with all other requests need not wait for a success of their own.
        let is_moot = |trouble: &Trouble| {
            has_recovered
                && trouble.affected == Affected::Writes
                && trouble.symptom.is_none()
                && !trouble.has_refusals
                && trouble.has(slot)
        };
        self.end(
            &mut found,
            |trouble| trouble.is_over(now_ns, self.has_scripts) || is_moot(trouble),
            now_ns,
        );
    }

    fn end(&self, found: &mut Found, is_ended: impl Fn(&Trouble) -> bool, now_ns: u64) {
        let Found { troubles, gaps } = found;
        for trouble in troubles.extract_if(.., |trouble| is_ended(trouble)) {
            for slot in &trouble.slots {
                self.troubled[usize::from(*slot)].fetch_and(!bit(trouble.affected), Relaxed);
            }
            gaps.extend(trouble.gap(now_ns));
        }
        self.has_trouble.store(!troubles.is_empty(), Relaxed);
        let length = |index: &usize| gaps[*index].during_ns.end - gaps[*index].during_ns.start;
        if gaps.len() > GAPS_MAX
            && let Some(shortest) = (0..gaps.len()).min_by_key(length)
        {
            gaps.remove(shortest);
        }
    }

    /// Notes that a request which was sent at the start of `during_ns` has failed at its end, or is still waiting.
    #[cold]
    pub(crate) fn note_trouble(&self, demand: Demand, symptom: Symptom, during_ns: Range<u64>) {
        match (demand.access, symptom) {
            (KeyAccess::ReplicaRead, _) => {
                self.note_sign(demand, Affected::Reads, symptom, &during_ns)
            }
            (_, Symptom::RefusedWrites) => {
                self.note_sign(demand, Affected::Writes, symptom, &during_ns)
            }
            (KeyAccess::Write, Symptom::Errors | Symptom::Silence) => {
                self.note_sign(demand, Affected::All, symptom, &during_ns);
                self.note_sign(demand, Affected::Writes, symptom, &during_ns);
            }
            _ => self.note_sign(demand, Affected::All, symptom, &during_ns),
        }
    }

    fn note_sign(
        &self,
        demand: Demand,
        affected: Affected,
        symptom: Symptom,
        during_ns: &Range<u64>,
    ) {
        let served_ns = self.last_success_ns(demand.master, affected);
        let now_ns = during_ns.end;
        let from_ns = match symptom {
            Symptom::Silence => during_ns.start.max(served_ns),
            _ => now_ns,
        };
        // If later requests have succeeded, the fate of this one says nothing about its shard.
        let is_overtaken = served_ns > during_ns.start + ON_THEIR_WAY_NS;
        if is_overtaken || symptom == Symptom::Silence && now_ns < from_ns + TROUBLE_MIN_NS {
            return;
        }
        let mut found = locked(&self.found);
        self.end(
            &mut found,
            |trouble| trouble.is_over(now_ns, self.has_scripts),
            now_ns,
        );
        let any_served_ns = self.last_success_ns(demand.master, Affected::All);
        let trouble = self.trouble(&mut found.troubles, demand, affected, served_ns..from_ns);
        trouble.has_refusals |= symptom == Symptom::RefusedWrites;
        trouble.success_ns = None;
        trouble.unobserved_ns = None;
        // Writes that fail as all requests do have a gap of their own only while reads succeed, as during CLIENT PAUSE WRITE.
        let is_own = affected != Affected::Writes
            || trouble.has_refusals
            || any_served_ns > trouble.from_ns + TROUBLE_MIN_NS;
        if is_own
            && now_ns >= trouble.from_ns + TROUBLE_MIN_NS
            && matches!(trouble.symptom, None | Some(Symptom::Silence))
        {
            trouble.symptom = Some(match (affected, symptom) {
                (Affected::Writes, Symptom::Errors) => Symptom::RefusedWrites,
                _ => symptom,
            });
        }
    }

    /// Finds the trouble of a request. A new one begins at the end of `since_success_ns`.
    fn trouble<'a>(
        &self,
        troubles: &'a mut Vec<Trouble>,
        demand: Demand,
        affected: Affected,
        since_success_ns: Range<u64>,
    ) -> &'a mut Trouble {
        let known = troubles
            .iter()
            .position(|trouble| trouble.affected == affected && trouble.has(demand.slot));
        let index = known.unwrap_or_else(|| {
            let is_its = |(slot, master): &(u16, u16)| {
                *slot == demand.slot || usize::from(*master) == demand.master
            };
            let slots: Vec<u16> = (0..)
                .zip(self.topology.masters())
                .filter(is_its)
                .map(|(slot, _)| slot)
                .collect();
            for slot in &slots {
                self.troubled[usize::from(*slot)].fetch_or(bit(affected), Relaxed);
            }
            self.has_trouble.store(true, Relaxed);
            troubles.push(Trouble {
                master: demand.master,
                affected,
                slots,
                served_ns: since_success_ns.start,
                from_ns: since_success_ns.end,
                symptom: None,
                has_refusals: false,
                success_ns: None,
                unobserved_ns: None,
            });
            troubles.len() - 1
        });
        &mut troubles[index]
    }

    /// Notes that no server has accepted a connection `during_ns`.
    #[cold]
    pub(crate) fn note_unreachable(&self, during_ns: &Range<u64>) {
        let mut masters: Vec<(u16, u16)> = (0..).zip(self.topology.masters()).collect();
        masters.dedup_by_key(|(_, master)| *master);
        for (slot, master) in masters {
            let demand = Demand {
                master: master.into(),
                slot,
                access: KeyAccess::Read,
            };
            self.note_trouble(demand, Symptom::Unreachable, during_ns.clone());
        }
    }

    /// Whether some shard has had no success for so long that it is worth looking for requests that wait.
    pub(crate) fn may_be_silent(&self, now_ns: u64, has_writes: bool) -> bool {
        let has_slots = |master: &usize| self.topology.is_serving(*master);
        (0..self.served_ns.len()).filter(has_slots).any(|master| {
            let [any_ns, write_ns, replica_ns] = [Affected::All, Affected::Writes, Affected::Reads]
                .map(|affected| self.last_success_ns(master, affected));
            let is_old = |last_ns: u64| last_ns + TROUBLE_MIN_NS <= now_ns;
            is_old(any_ns) || has_writes && is_old(write_ns) || replica_ns > 0 && is_old(replica_ns)
        })
    }

    /// Notes that nobody sends requests from now on, until the next phase begins.
    pub fn end_phase(&self) {
        let now_ns = self.time_ns(Instant::now());
        let mut found = locked(&self.found);
        self.end(
            &mut found,
            |trouble| trouble.symptom.is_none() || trouble.success_ns.is_some(),
            now_ns,
        );
        for trouble in &mut found.troubles {
            trouble.unobserved_ns.get_or_insert(now_ns);
        }
    }

    /// Returns the gaps so far, in the order of their starts.
    pub fn gaps(&self) -> Vec<Gap> {
        let now_ns = self.time_ns(Instant::now());
        let found = locked(&self.found);
        let open = found
            .troubles
            .iter()
            .filter_map(|trouble| trouble.gap(now_ns));
        let mut gaps: Vec<Gap> = found.gaps.iter().cloned().chain(open).collect();
        // Other servers take over the keys of a sharded one that is removed.
        for (server, removed_at) in self.topology.removals() {
            let removed_ns = self.time_ns(removed_at);
            for gap in gaps
                .iter_mut()
                .filter(|gap| gap.master == server && gap.during_ns.contains(&removed_ns))
            {
                gap.during_ns.end = removed_ns;
                gap.has_ended = true;
            }
        }
        gaps.sort_by_key(|gap| gap.during_ns.start);
        gaps
    }

    /// Whether a shard is in a gap that nothing has ended yet.
    pub(crate) fn is_in_gap(&self) -> bool {
        locked(&self.found)
            .troubles
            .iter()
            .any(|trouble| trouble.symptom.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Map;
    use crate::server_address::Peer;
    use KeyAccess::{Read, ReplicaRead, Write};

    const MS: u64 = 1_000_000;

    fn two_masters() -> (Arc<Map>, OutageWatch) {
        let node = |port| Peer::announced("127.0.0.1", port);
        let map = Arc::new(Map::new(&[(0..=99, node(1)), (100..=16_383, node(2))]).unwrap());
        let watch = OutageWatch::new(Instant::now(), Some(map.clone()));
        (map, watch)
    }

    /// Lets a request end every 10 ms, with this `symptom` or as a success.
    fn reply(watch: &OutageWatch, demands: &[(Demand, Option<Symptom>)], times_ms: Range<u64>) {
        for now_ns in times_ms.step_by(10).map(|ms| ms * MS) {
            for (demand, symptom) in demands {
                match symptom {
                    Some(symptom) => watch.note_trouble(*demand, *symptom, now_ns..now_ns),
                    None => watch.note_success(*demand, now_ns),
                }
            }
        }
    }

    fn found_ms(watch: &OutageWatch) -> Vec<(usize, Affected, Symptom, Range<u64>)> {
        let in_ms = |gap: Gap| {
            (
                gap.master,
                gap.affected,
                gap.symptom,
                gap.during_ns.start / MS..gap.during_ns.end / MS,
            )
        };
        watch.gaps().into_iter().map(in_ms).collect()
    }

    #[test]
    fn a_gap_lasts_from_the_first_failure_to_the_next_success_but_one_failure_is_none() {
        let watch = OutageWatch::default();
        let read = Demand::of_server(Read);
        reply(&watch, &[(read, Some(Symptom::Unreachable))], 100..101);
        reply(&watch, &[(read, None)], 900..1000);
        reply(&watch, &[(read, Some(Symptom::Unreachable))], 1000..2000);
        reply(
            &watch,
            &[(Demand::of_server(Write), Some(Symptom::Errors))],
            2000..2500,
        );
        reply(&watch, &[(read, None)], 2500..2600);
        assert_eq!(
            found_ms(&watch),
            [(0, Affected::All, Symptom::Unreachable, 1000..2500)]
        );
    }

    #[test]
    fn reads_do_not_hide_refused_writes() {
        for symptom in [Symptom::RefusedWrites, Symptom::Errors] {
            let watch = OutageWatch::default();
            let write = Demand::of_server(Write);
            reply(
                &watch,
                &[(write, Some(symptom)), (Demand::of_server(Read), None)],
                100..4100,
            );
            reply(&watch, &[(write, None)], 4100..4101);
            assert_eq!(
                found_ms(&watch),
                [(0, Affected::Writes, Symptom::RefusedWrites, 100..4100)]
            );
        }
    }

    #[test]
    fn scripts_that_write_nothing_do_not_hide_refused_writes() {
        let watch = OutageWatch::default().with_scripts(true);
        let write = Demand::of_server(Write);
        reply(
            &watch,
            &[(write, Some(Symptom::RefusedWrites)), (write, None)],
            100..3101,
        );
        reply(&watch, &[(write, None)], 3110..5000);
        reply(
            &watch,
            &[(write, Some(Symptom::RefusedWrites)), (write, None)],
            5000..5501,
        );
        let refused = |during_ms| (0, Affected::Writes, Symptom::RefusedWrites, during_ms);
        assert_eq!(found_ms(&watch), [refused(100..3100), refused(5000..5500)]);
    }

    #[test]
    fn one_connection_that_still_leads_to_the_old_master_does_not_prolong_a_gap() {
        let watch = OutageWatch::default();
        let write = Demand::of_server(Write);
        reply(&watch, &[(write, Some(Symptom::RefusedWrites))], 100..3000);
        reply(
            &watch,
            &[(write, Some(Symptom::RefusedWrites)), (write, None)],
            3000..3600,
        );
        assert_eq!(
            found_ms(&watch),
            [(0, Affected::Writes, Symptom::RefusedWrites, 100..3000)]
        );
    }

    #[test]
    fn reads_do_not_hide_writes_that_hang() {
        let watch = OutageWatch::default();
        let write = Demand::of_server(Write);
        for ms in (100..4000).step_by(10) {
            watch.note_success(Demand::of_server(Read), ms * MS);
            watch.note_trouble(write, Symptom::Silence, 100 * MS..ms * MS);
        }
        watch.note_success(write, 4000 * MS);
        assert_eq!(
            found_ms(&watch),
            [(0, Affected::Writes, Symptom::Silence, 100..4000)]
        );
    }

    #[test]
    fn only_the_master_of_its_slots_ends_the_silence_of_a_shard() {
        let (map, watch) = two_masters();
        let write = Demand {
            master: 0,
            slot: 7,
            access: Write,
        };
        reply(&watch, &[(write, None)], 100..101);
        let others = [
            (
                Demand {
                    master: 1,
                    slot: 100,
                    ..write
                },
                None,
            ),
            (
                Demand {
                    access: ReplicaRead,
                    ..write
                },
                None,
            ),
        ];
        reply(&watch, &others, 100..500);
        watch.note_trouble(write, Symptom::Silence, 90 * MS..500 * MS);
        reply(&watch, &others, 500..3000);
        let master = map
            .set_master(0..=99, &Peer::announced("127.0.0.1", 3))
            .map(|()| map.owner(8))
            .unwrap();
        reply(
            &watch,
            &[(
                Demand {
                    master,
                    slot: 8,
                    access: Read,
                },
                None,
            )],
            3000..3001,
        );
        // Neither a request that the old master still owes nor a single error much later is a gap.
        watch.note_trouble(
            Demand {
                master,
                slot: 7,
                access: Read,
            },
            Symptom::Silence,
            90 * MS..3500 * MS,
        );
        reply(
            &watch,
            &[(Demand { master, ..write }, Some(Symptom::Errors))],
            9000..9001,
        );
        assert_eq!(
            found_ms(&watch),
            [(0, Affected::All, Symptom::Silence, 100..3000)]
        );
    }

    #[test]
    fn a_gap_goes_on_in_the_next_phase_but_its_end_in_a_pause_is_unknown() {
        let ending = |fails_again: bool| {
            let watch = OutageWatch::default();
            let read = Demand::of_server(Read);
            reply(&watch, &[(read, Some(Symptom::Unreachable))], 0..100);
            watch.end_phase();
            if fails_again {
                reply(
                    &watch,
                    &[(read, Some(Symptom::Unreachable))],
                    3_599_000..3_599_001,
                );
            }
            reply(&watch, &[(read, None)], 3_600_000..3_600_001);
            let gap = watch.gaps().remove(0);
            (gap.has_ended, gap.during_ns.end == 3_600_000 * MS)
        };
        assert_eq!(ending(true), (true, true));
        assert_eq!(ending(false), (false, false));
    }
}
