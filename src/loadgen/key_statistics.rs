//! Computes how requests were distributed over keys, and passes them to the [`Optimum`]. Since all random choices come from the
//! seed, the requests are generated again after the last phase, so the load generator does not have to count them.

use foldhash::HashMap;

use super::optimum::Optimum;
use cachebench_model::plan::{Effect, Load, Operation, RecordedTrace};
use cachebench_model::recording::records::{Census, Drawn};
use cachebench_model::stats::format;
use cachebench_traces::Traces;
use cachebench_traffic as traffic;
use cachebench_traffic::key_frequency::key_frequencies;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::requested_keys::RegeneratedRequests;

/// Maximum number of requests in a phase for which requests per key are counted. This takes one or two seconds.
const COUNTED_MAX: u64 = 1 << 27;
/// Maximum number of requests in a phase for which the optimal hit ratio is computed. This takes one or two seconds and
/// 110 MiB of memory.
pub const FORESEEN_MAX: u64 = 1 << 23;
/// Maximum number of requests of a trace that are analysed. If all of its keys are different, this takes up to 200 MiB.
pub const RETRACED_MAX: u64 = 1 << 22;
/// Maximum number of keys in a workload for which requests per key are counted. Memory is only used for keys that occur
/// in requests.
pub const KEYS_MAX: u64 = 1 << 26;

pub const UNKNOWN_KEYS: &str = "the keys of another phase are unknown";

/// Whether the keys that are drawn for the requests of `load` do not tell which keys it uses, as with `LPOP queue`.
pub fn has_other_keys(load: &Load) -> bool {
    let mut operations = load.operations.iter();
    load.recorded.is_none()
        && load.fan_out.is_none()
        && (operations.clone().any(|one| one.draws() > 0)
            || !operations.any(Operation::uses_its_key))
}

/// Analyses the phases of a repetition in their order.
pub struct RequestAnalysis {
    pub optimum: Optimum,
    /// The numbers of the keys of all traces so far.
    numbers: HashMap<u64, u32>,
    /// The most requested key of the phase that was analysed last, if its keys were generated and counted.
    pub hottest: Option<u64>,
    /// The number of keys that this phase could request.
    pub keys: u64,
}

impl RequestAnalysis {
    /// Creates an analysis for a key space of `keys` keys, of which the server had `room` for so many.
    pub fn new(room: Option<u64>, keys: u64) -> Self {
        Self {
            optimum: Optimum::new(room, keys.min(KEYS_MAX) as usize),
            numbers: HashMap::default(),
            hottest: None,
            keys,
        }
    }

    /// Analyses the requests of the phase in `traffic`. `taken` is the number of requests that each worker has sent.
    pub fn phase(&mut self, traces: &Traces, traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Drawn {
        let requests = taken.iter().sum();
        self.hottest = None;
        let counts = match &traffic.load.recorded {
            Some(recorded) => self.retraced(traces, recorded, requests),
            None => self.regenerated(traffic, taken),
        };
        let mut drawn = Drawn {
            requests,
            census: None,
            ideal: None,
            left_out: None,
        };
        match counts {
            Ok(counts) => {
                self.keys = counts.len() as u64;
                drawn.census = key_frequencies(counts).map(recorded_census);
            }
            Err(why) => {
                self.optimum.lose_track(UNKNOWN_KEYS);
                drawn.left_out = Some(format!("no distribution over keys, because {why}"));
            }
        }
        drawn
    }

    /// Returns for each key how many requests a replay has sent, or why that is unknown.
    fn retraced(
        &mut self,
        traces: &Traces,
        recorded: &RecordedTrace,
        requests: u64,
    ) -> Result<Vec<u64>, String> {
        if requests > RETRACED_MAX {
            return Err(format!(
                "the phase replayed more than {} requests (`limit: 4M` avoids this)",
                format::count(RETRACED_MAX)
            ));
        }
        let uses = traces
            .uses(recorded, requests, &mut self.numbers)
            .ok_or("the trace could not be read again after the phase")?;
        let mut counts = vec![0; self.numbers.len()];
        for (key, used) in uses {
            counts[key as usize] += 1;
            // The first operation of a replay is its read.
            self.optimum.add((key, used), 0, true);
        }
        Ok(counts)
    }

    /// The same for generated requests.
    fn regenerated(
        &mut self,
        traffic: &PhaseTraffic<'_>,
        taken: &[u64],
    ) -> Result<Vec<u64>, String> {
        if traffic.keys.count > KEYS_MAX {
            return Err(format!(
                "the workload has more than {} keys",
                format::count(KEYS_MAX)
            ));
        } else if taken.iter().sum::<u64>() > COUNTED_MAX {
            return Err(format!(
                "the phase sent more than {} requests",
                format::count(COUNTED_MAX)
            ));
        }
        let mut counts = vec![0; traffic.keys.count as usize];
        let mut requests = RegeneratedRequests::of(traffic, taken);
        if !self.optimum.needs_requests() {
            requests.count_into(&mut counts);
        }
        let has_effect = |one: &Operation| one.effect != Effect::Other;
        while let Some((key, used)) = requests.next() {
            if let Some(count) = counts.get_mut(key as usize) {
                *count += 1;
                let operation = requests.operation();
                let used = used.filter(|_| {
                    traffic
                        .load
                        .operations
                        .get(operation)
                        .is_some_and(has_effect)
                });
                self.optimum
                    .add((key as u32, used), operation, requests.begins_request());
            }
        }
        self.hottest = (0_u64..)
            .zip(&counts)
            .max_by_key(|(_, count)| **count)
            .map(|(key, _)| key);
        Ok(counts)
    }
}

fn recorded_census(census: traffic::key_frequency::Census) -> Census {
    Census {
        distinct: census.distinct,
        hottest_share: census.hottest_share,
        hottest_percent_share: census.hottest_percent_share,
        exponent: census.exponent,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_counted_alike_with_and_without_their_order() {
        let workload = "keys: 500\nphases: [read: { keys: zipfian, clients: 2, count: 1000 }]";
        let plan = cachebench_workload::parse(workload).unwrap();
        let traffic = PhaseTraffic::of(plan.first(), plan.first().loads().last().unwrap(), 0, 0, 2);
        let [in_order, in_batches] = [Some(10), None].map(|room| {
            RequestAnalysis::new(room, plan.first().keys.count)
                .regenerated(&traffic, &[700, 300])
                .unwrap()
        });
        assert_eq!(in_order.iter().sum::<u64>(), 1000);
        assert_eq!(in_order, in_batches);
    }
}
