//! Measures how long a cluster takes to recover from an event, such as a killed master: until a request for the keys of each master
//! succeeds again, and until as many requests succeed as before.

use std::sync::Arc;
use std::time::Instant;

use super::unplanned_failovers::{Observed, UnplannedFailovers};
use cachebench_loadgen::cluster::{Interruption, Map};
use cachebench_loadgen::server_address::Peer;
use cachebench_model::recording::records::{EventRecord, RecoveryRecord};

/// Time in seconds between two samples of the request counts.
pub(super) const STEP_S: f64 = 0.1;
/// Maximum number of samples. When it is reached, every second sample is removed, and later ones are taken half as often.
const SAMPLES_MAX: usize = 4_096;
/// Length in seconds of the periods whose request rates are compared with the rate before the event.
const PERIOD_S: f64 = 0.5;
/// The rate before an event is computed over at most this many seconds.
const BEFORE_S: f64 = 5.0;
/// A master has recovered when it reaches this share of its earlier rate.
const OLD_RATE: f64 = 0.9;
/// Replies that were on their way can arrive up to this many seconds after the event that interrupts the requests.
const ON_THEIR_WAY_S: f64 = 0.25;

/// Observes the successful requests of a phase that may have events.
pub(super) struct Recovery {
    map: Arc<Map>,
    origin: Instant,
    /// For each hash slot, the index of its master at the start of the phase.
    owners: Vec<u16>,
    step_s: f64,
    /// The numbers of successful requests by master at several times, in seconds since `origin`.
    samples: Vec<(f64, Vec<u64>)>,
}

impl Recovery {
    /// Starts to observe a phase. Recorded times are counted from `origin`.
    pub(super) fn begin(map: Arc<Map>, origin: Instant) -> Self {
        map.begin_counting_successes();
        let mut recovery = Self {
            owners: map.owners(),
            map,
            origin,
            step_s: STEP_S,
            samples: Vec::new(),
        };
        recovery.sample();
        recovery
    }

    /// Takes a sample if it is time for one. Call this about ten times a second.
    pub(super) fn look(&mut self) {
        let last_s = self.samples.last().map_or(0.0, |(at_s, _)| *at_s);
        if self.now_s() - last_s < self.step_s {
            return;
        }
        self.sample();
        if self.samples.len() >= SAMPLES_MAX {
            let mut is_kept = false;
            self.samples.retain(|_| {
                is_kept = !is_kept;
                is_kept
            });
            self.step_s *= 2.0;
        }
    }

    fn sample(&mut self) {
        let sample = (self.now_s(), self.map.successes_by_master());
        self.samples.push(sample);
    }

    fn now_s(&self) -> f64 {
        self.origin.elapsed().as_secs_f64()
    }

    /// Ends the phase that began at `began_s`, adds the `unplanned` failovers to its events, and adds to each event how long the masters
    /// took to recover. `name` returns the name of a node.
    pub(super) fn end(
        mut self,
        began_s: f64,
        events: &mut Vec<EventRecord>,
        unplanned: Option<&mut UnplannedFailovers>,
        name: impl Fn(&Peer) -> String,
    ) {
        self.sample();
        let interruptions = self.map.end_counting_successes();
        if let Some(unplanned) = unplanned {
            let phase = Observed {
                map: &self.map,
                origin: self.origin,
                began_s,
                owners: &self.owners,
                interruptions: &interruptions,
            };
            unplanned.add_to(events, &phase, &name);
        }
        let names: Vec<String> = self.map.peers().iter().map(name).collect();
        let starts: Vec<f64> = events.iter().map(|event| event.at_s).collect();
        for (place, event) in events.iter_mut().enumerate() {
            let next_s = starts.get(place + 1).copied().unwrap_or(f64::INFINITY);
            event.recoveries = self.after(event.at_s, next_s, &interruptions, &names);
        }
    }

    /// Returns the masters that were affected by an event at `at_s`. `next_s` is the time of the next event.
    fn after(
        &self,
        at_s: f64,
        next_s: f64,
        interruptions: &[Interruption],
        names: &[String],
    ) -> Vec<RecoveryRecord> {
        let since = |time: Instant| (time - self.origin).as_secs_f64();
        let is_due_to_event = |one: &&Interruption| {
            let (from_s, until_s) = (since(one.from), one.until.map_or(f64::INFINITY, since));
            until_s > at_s && may_cause(at_s, next_s, from_s, one.has_failures)
        };
        let mut records: Vec<RecoveryRecord> = Vec::new();
        for (master, name) in names.iter().enumerate() {
            let mut own = interruptions.iter().filter(|one| one.master == master);
            let Some(interruption) = own.rfind(is_due_to_event) else {
                continue;
            };
            let first_success_s = interruption.until.map(|until| since(until) - at_s);
            records.push(RecoveryRecord {
                node: name.clone(),
                first_success_s,
                old_rate_s: first_success_s
                    .and_then(|from_s| old_rate(&self.successes_of(master), at_s, from_s)),
            });
        }
        records
    }

    fn successes_of(&self, master: usize) -> Vec<(f64, u64)> {
        let samples = self.samples.iter();
        samples
            .map(|(time_s, counts)| (*time_s, counts.get(master).copied().unwrap_or_default()))
            .collect()
    }
}

/// Returns after how many seconds from `at_s` requests succeeded at their earlier rate again, but not less than `from_s`. `samples` has
/// times, each with the number of successes up to then.
pub(super) fn old_rate(samples: &[(f64, u64)], at_s: f64, from_s: f64) -> Option<f64> {
    let rate = |from: &(f64, u64), to: &(f64, u64)| {
        (to.1 - from.1) as f64 / (to.0 - from.0).max(f64::EPSILON)
    };
    let before = samples.iter();
    let before = before.filter(|(time_s, _)| (at_s - BEFORE_S..=at_s).contains(time_s));
    let pairs = before.clone().zip(before.skip(1));
    let mut rates: Vec<f64> = pairs.map(|(from, to)| rate(from, to)).collect();
    rates.sort_by(f64::total_cmp);
    // The median is not influenced by requests that were late because of an earlier event.
    let wanted = rates.get(rates.len() / 2).copied().unwrap_or_default() * OLD_RATE;
    let later = samples.iter().enumerate();
    let mut later = later.filter(|(_, (time_s, _))| *time_s - at_s >= from_s);
    later.find_map(|(place, from)| {
        let mut rest = samples.iter().skip(place);
        let to = rest.find(|(time_s, _)| time_s - from.0 >= PERIOD_S)?;
        (rate(from, to) >= wanted).then_some(from.0 - at_s)
    })
}

/// Whether an event at `at_s` can be the cause of an interruption after the last success at `from_s`. `next_s` is the time of the next event.
fn may_cause(at_s: f64, next_s: f64, from_s: f64, has_failures: bool) -> bool {
    let is_near = from_s < at_s + ON_THEIR_WAY_S && from_s < next_s;
    // Later interruptions count only if requests failed, as when the cluster notices the loss of a master. The last success before the next
    // event is no sign of an interruption before it.
    is_near || (has_failures && from_s < next_s - ON_THEIR_WAY_S)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interruption_belongs_to_the_event_before_it() {
        let (kill_s, restart_s) = (1.0, 7.0);
        let causes = |from_s, has_failures| {
            [
                may_cause(kill_s, restart_s, from_s, has_failures),
                may_cause(restart_s, f64::INFINITY, from_s, has_failures),
            ]
        };
        assert_eq!(causes(2.5, true), [true, true]);
        assert_eq!(causes(2.5, false), [false, true]);
        assert_eq!(causes(6.98, true), [false, true]);
    }
}
