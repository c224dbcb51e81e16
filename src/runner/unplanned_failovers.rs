//! Finds the failovers that no event of the workload has caused, so that they are recorded as events too.

use std::time::{Duration, Instant};

use cachebench_loadgen::MapExt as _;
use cachebench_loadgen::cluster::{Interruption, Map};
use cachebench_loadgen::server_address::Peer;
use cachebench_model::recording::records::EventRecord;
use cachebench_targets::{Failover, FailoverWatch};

/// A replica gives up CLUSTER FAILOVER after this many seconds, so a later failover has another cause.
const MANUAL_FAILOVER_S: f64 = 5.0;
/// Clients can learn of a new master this much earlier than the node that is asked.
const GOSSIP: Duration = Duration::from_millis(250);

/// Observes the failovers of a repetition.
pub(super) struct UnplannedFailovers {
    /// `None` behind Sentinels, which tell the map of each new master.
    watch: Option<FailoverWatch>,
    /// The events of the workload whose failovers have not been seen yet, with their times. That can take until the next phase.
    awaited: Vec<(String, f64)>,
    /// When the target has named a new master, whatever the cause, in seconds since the start of the repetition.
    pub(super) new_masters_s: Vec<f64>,
}

/// What was observed during a phase.
pub(super) struct Observed<'a> {
    pub(super) map: &'a Map,
    /// The start of the repetition, from which recorded times are counted.
    pub(super) origin: Instant,
    pub(super) began_s: f64,
    /// For each hash slot, the index of its master at the start of the phase.
    pub(super) owners: &'a [u16],
    pub(super) interruptions: &'a [Interruption],
}

impl UnplannedFailovers {
    /// Returns `None` if the target has neither Sentinels nor a `watch`.
    pub(super) fn of(map: &Map, watch: Option<FailoverWatch>) -> Option<Self> {
        (watch.is_some() || map.sentinels().is_some()).then(|| Self {
            watch,
            awaited: Vec::new(),
            new_masters_s: Vec::new(),
        })
    }

    /// Adds the failovers up to the end of a phase to its `events`. `name` returns the name of a node.
    pub(super) fn add_to(
        &mut self,
        events: &mut Vec<EventRecord>,
        phase: &Observed<'_>,
        name: impl Fn(&Peer) -> String,
    ) {
        let Some(watch) = &self.watch else {
            let failovers = phase.map.failovers().into_iter();
            self.new_masters_s = failovers.map(|at| phase.seconds(at)).collect();
            // Sentinels also fail over after a kill or a pause, and do not say why.
            if events.is_empty() {
                let failovers = phase.map.failovers().into_iter();
                let failovers = failovers.filter(|at| phase.seconds(*at) > phase.began_s);
                let what = || "failover by the Sentinels".to_owned();
                events.extend(failovers.map(|at| phase.event(what(), 0, at, at)));
            }
            return;
        };
        let done = events.iter().filter(|event| event.failure.is_none());
        self.awaited
            .extend(done.map(|event| (event.what.clone(), event.at_s)));
        for Failover {
            old,
            new,
            slot,
            after,
            seen,
        } in watch.take()
        {
            self.new_masters_s.push(phase.seconds(seen));
            if watch.is_local {
                continue;
            }
            let (old, new) = (name(&old), name(&new));
            // An external cluster has no other event that leads to a failover.
            let times = phase.seconds(after) - MANUAL_FAILOVER_S..=phase.seconds(seen);
            let is_cause = |(what, at_s): &(String, f64)| {
                what.strip_prefix("failover ") == Some(&new) && times.contains(at_s)
            };
            if let Some(place) = self.awaited.iter().position(is_cause) {
                self.awaited.remove(place);
                continue;
            }
            let master = phase.owners.get(usize::from(slot)).copied();
            events.push(phase.event(
                format!("failover from {old} to {new}"),
                master.map_or(0, usize::from),
                after.checked_sub(GOSSIP).unwrap_or(after),
                seen,
            ));
        }
        events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    }
}

impl Observed<'_> {
    fn seconds(&self, time: Instant) -> f64 {
        (time - self.origin).as_secs_f64()
    }

    /// Returns the event for a failover of `master` between `after` and `seen`. One that has ended an interruption begins with that.
    fn event(&self, what: String, master: usize, after: Instant, seen: Instant) -> EventRecord {
        let is_ended = |one: &&Interruption| {
            one.master == master && one.from <= seen && one.until.is_none_or(|until| until >= after)
        };
        let ended = self.interruptions.iter().filter(is_ended);
        let longest = ended.max_by_key(|one| one.until.unwrap_or(seen) - one.from);
        EventRecord {
            at_s: longest.map_or(self.seconds(seen), |one| {
                self.seconds(one.from).max(self.began_s)
            }),
            ended_s: None,
            what,
            stopped: Vec::new(),
            failure: None,
            recoveries: Vec::new(),
        }
    }
}
