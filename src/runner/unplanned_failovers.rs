//! Finds the failovers that no event of the workload has caused, so that they are recorded as events too.

use std::time::{Duration, Instant};

use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::outages::Gap;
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
    /// Those of the repetition so far.
    pub(super) gaps: &'a [Gap],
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
                events.extend(failovers.map(|at| phase.event(what(), None, at, at)));
            }
            return;
        };
        let done = events.iter().filter(|event| event.failure.is_none());
        self.awaited
            .extend(done.map(|event| (event.what.clone(), event.at_s)));
        for Failover {
            old,
            new,
            after,
            seen,
        } in watch.take()
        {
            self.new_masters_s.push(phase.seconds(seen));
            if watch.is_local {
                continue;
            }
            let master = phase.map.peers().iter().position(|peer| *peer == old);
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
            events.push(phase.event(
                format!("failover from {old} to {new}"),
                master,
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

    /// Returns the event for a failover between `after` and `seen`, of `master` if there are several. One that has ended a gap begins
    /// with that.
    fn event(
        &self,
        what: String,
        master: Option<usize>,
        after: Instant,
        seen: Instant,
    ) -> EventRecord {
        let [after_ns, seen_ns] = [after, seen].map(|time| (self.seconds(time) * 1e9) as u64);
        let is_ended = |gap: &&Gap| {
            master.is_none_or(|master| master == gap.master)
                && gap.during_ns.start <= seen_ns
                && gap.during_ns.end >= after_ns
        };
        let ended = self.gaps.iter().filter(is_ended);
        let longest = ended.max_by_key(|gap| gap.during_ns.end - gap.during_ns.start);
        EventRecord {
            at_s: longest.map_or(self.seconds(seen), |gap| {
                (gap.during_ns.start as f64 / 1e9).max(self.began_s)
            }),
            ended_s: None,
            what,
            stopped: Vec::new(),
            failure: None,
        }
    }
}
