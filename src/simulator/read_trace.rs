//! Counts the misses of a trace that has nothing but reads, as most published traces do.
//!
//! A study needs no timelines, and textbook policies need no clock. So a read takes 8 bytes, the pass that counts the keys can keep most
//! traces in memory, and each policy has the processor's cache to itself for millions of requests.

use std::hint::select_unpredictable;
use std::sync::Mutex;
use std::thread::{self, available_parallelism};

use eviction::prefetch::prefetch;
use eviction::table::TunedPolicy;
use eviction::{EvictionPolicy, PolicyName, PolicyParameters, SimulatedEviction, UsePolicy};

use super::driver::Source as _;
use super::error::SimulateError;
use super::late_writes;
use super::plan_requests::PlanRequests;
use super::reading::has_log;
use super::request::{AHEAD, Kind};
use super::setting::Policy;
use super::value_sizes::ValueSizes;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::Reads;
use cachebench_support::threads::locked;
use cachebench_traces::Traces;

/// The chunks of 65,536 reads that are in memory at once: 128 MiB. A longer trace is read twice.
const BATCH_CHUNKS: usize = 256;

#[derive(Clone, Copy)]
struct Read {
    key: u32,
    value_bytes: u32,
}

type Batch = Vec<Vec<Read>>;

#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub struct Outcome {
    pub reads: Reads,
    pub value_bytes: Reads,
}

impl Outcome {
    fn add(&mut self, reads: &[Read], misses: u64, missed_bytes: u64) {
        let bytes: u64 = reads.iter().map(|read| u64::from(read.value_bytes)).sum();
        self.reads.hits += reads.len() as u64 - misses;
        self.reads.misses += misses;
        self.value_bytes.hits += bytes - missed_bytes;
        self.value_bytes.misses += missed_bytes;
    }
}

pub struct ReadTrace<'a> {
    plan: &'a Plan,
    traces: &'a Traces,
    policies: Vec<TunedPolicy>,
    batch_chunks: usize,
    /// All reads, if they fit into one batch.
    kept: Option<Batch>,
    pub keys: u64,
}

/// Processes the next reads, and adds them to the outcome.
type Cache = Box<dyn FnMut(&[Read], &mut Outcome) + Send>;

/// Creates a cache for this number of keys.
struct WithRoom(u64);

impl UsePolicy for WithRoom {
    type Output = Option<Cache>;

    fn simulated(self, mut policy: impl SimulatedEviction + 'static) -> Self::Output {
        let mut free = self.0;
        Some(Box::new(move |reads, outcome| {
            let mut misses = 0;
            let mut missed_bytes = 0;
            for (place, read) in reads.iter().enumerate() {
                if let Some(later) = reads.get(place + AHEAD) {
                    policy.prefetch(later.key);
                }
                if policy.contains(read.key) {
                    policy.on_access(read.key);
                    continue;
                }
                misses += 1;
                missed_bytes += u64::from(read.value_bytes);
                policy.on_miss(read.key, 1);
                if free > 0 {
                    free -= 1;
                } else if policy.evict().is_none() {
                    continue;
                }
                policy.insert(read.key);
            }
            outcome.add(reads, misses, missed_bytes);
        }))
    }

    /// The policies of Redis need a clock.
    fn server(self, _: PolicyName, _: Box<dyn EvictionPolicy>) -> Self::Output {
        None
    }
}

/// Every study includes FIFO. Here it needs neither a queue nor a branch, because a key leaves exactly `room` misses after its own.
fn fifo(room: u64, keys: u64) -> Cache {
    let mut evicted_at = Vec::new();
    Box::new(move |reads, outcome| {
        evicted_at.resize(keys as usize, 0);
        let mut misses = outcome.reads.misses;
        let mut missed_bytes = 0;
        for (place, read) in reads.iter().enumerate() {
            if let Some(later) = reads.get(place + 4 * AHEAD) {
                prefetch(evicted_at.as_ptr().wrapping_add(later.key as usize));
            }
            let Some(evicted_at) = evicted_at.get_mut(read.key as usize) else {
                continue;
            };
            let is_miss = misses >= *evicted_at;
            misses += u64::from(is_miss);
            missed_bytes += select_unpredictable(is_miss, u64::from(read.value_bytes), 0);
            *evicted_at = select_unpredictable(is_miss, misses + room, *evicted_at);
        }
        outcome.add(reads, misses - outcome.reads.misses, missed_bytes);
    })
}

impl<'a> ReadTrace<'a> {
    /// Counts the keys of the trace that `plan` replays. Returns `None` if the trace or a policy needs a full simulation.
    pub fn open(
        plan: &'a Plan,
        traces: &'a Traces,
        policies: &[Policy],
    ) -> Result<Option<Self>, SimulateError> {
        Self::in_batches(plan, traces, policies, BATCH_CHUNKS)
    }

    fn in_batches(
        plan: &'a Plan,
        traces: &'a Traces,
        policies: &[Policy],
        batch_chunks: usize,
    ) -> Result<Option<Self>, SimulateError> {
        let without_clock = |policy: &Policy| match policy {
            Policy::Eviction(tuned) if !policy.is_of_redis() => Some(*tuned),
            _ => None,
        };
        let Some(policies) = policies.iter().map(without_clock).collect() else {
            return Ok(None);
        };
        if has_log(plan) || late_writes::can_occur(plan) {
            return Ok(None);
        }
        let trace = Self {
            plan,
            traces,
            policies,
            batch_chunks,
            kept: None,
            keys: 0,
        };
        let mut fits = true;
        let ended = trace.read(&mut |_| fits = false)?;
        Ok(ended.map(|(rest, keys)| Self {
            kept: fits.then_some(rest),
            keys,
            ..trace
        }))
    }

    /// Passes each full batch to `accept`, and returns the remaining reads and the number of keys. `None` at the first other request.
    fn read(&self, accept: &mut dyn FnMut(&Batch)) -> Result<Option<(Batch, u64)>, SimulateError> {
        let mut requests = PlanRequests::new(
            self.plan,
            self.traces,
            ValueSizes::new(self.plan, None, false),
        );
        requests.expiry = None;
        let mut chunk = Vec::new();
        let mut batch = Batch::new();
        requests.next_turn()?;
        loop {
            if !requests.read(&mut chunk)? {
                return Ok(Some((batch, requests.keys())));
            }
            let mut has_only_reads = !requests.has_ttl;
            let reads = chunk.iter().map(|request| {
                has_only_reads &= request.kind == Kind::ReadAndFill;
                Read {
                    key: request.key,
                    value_bytes: request.value_bytes,
                }
            });
            batch.push(reads.collect());
            if !has_only_reads {
                return Ok(None);
            }
            if batch.len() == self.batch_chunks {
                accept(&batch);
                batch.clear();
            }
        }
    }

    /// For each of the `rooms`, in keys, the outcome of each policy.
    pub fn simulate(mut self, rooms: &[u64]) -> Result<Vec<Outcome>, SimulateError> {
        let mut caches = Vec::new();
        for room in rooms {
            let create = |policy: &TunedPolicy| {
                if *policy == TunedPolicy::FIFO {
                    return Some(fifo(*room, self.keys));
                }
                policy.create(&PolicyParameters::default(), *room, WithRoom(*room))
            };
            caches.extend(self.policies.iter().filter_map(create));
        }
        let mut outcomes = vec![Outcome::default(); caches.len()];
        let rest = match self.kept.take() {
            Some(all) => all,
            None => match self.read(&mut |batch| run(caches.iter_mut(), batch, &mut outcomes))? {
                Some((rest, keys)) if keys == self.keys => rest,
                _ => {
                    return Err(SimulateError::Trace(
                        "the trace has changed while it was read; try again".to_owned(),
                    ));
                }
            },
        };
        // Each cache is dropped when it is done, so the next one reuses its memory.
        run(caches.into_iter(), &rest, &mut outcomes);
        Ok(outcomes)
    }
}

fn run(
    caches: impl Iterator<Item = impl FnMut(&[Read], &mut Outcome)> + Send,
    batch: &Batch,
    outcomes: &mut [Outcome],
) {
    let threads = available_parallelism()
        .map_or(1, usize::from)
        .min(outcomes.len());
    let queue = Mutex::new(caches.zip(outcomes));
    let next = || locked(&queue).next();
    let work = || {
        while let Some((mut cache, outcome)) = next() {
            batch.iter().for_each(|reads| cache(reads, outcome));
        }
    };
    thread::scope(|scope| {
        (1..threads).for_each(|_| drop(scope.spawn(work)));
        work();
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CacheSize, variants};
    use cachebench_traffic::rng::mix;

    fn replay(rows: &str) -> (tempfile::NamedTempFile, Plan) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, rows).unwrap();
        let yaml = format!(
            "phases: [ replay: {{ file: '{}', format: twitter, on_miss: set }} ]",
            file.path().display()
        );
        (
            file,
            cachebench_workload::parse(&yaml).unwrap().first().clone(),
        )
    }

    #[test]
    fn every_policy_has_the_misses_of_a_full_simulation_in_one_batch_or_several() {
        let row = |index: u64| {
            let key = mix(index) % (1 + index % 500);
            format!("{},k{key},4,{},1,get,0\n", index / 100, key + 1)
        };
        let (_file, plan) = replay(&(0..70_000).map(row).collect::<String>());
        let traces = Traces::default();
        let policies: Vec<_> = TunedPolicy::ALL
            .iter()
            .copied()
            .map(Policy::Eviction)
            .filter(|policy| !policy.is_of_redis())
            .collect();
        let mut plan = cachebench_model::plan::Experiment::from(plan);
        let settings = variants::choose(
            &mut plan,
            &traces,
            None,
            &policies,
            &[CacheSize::Keys(50)],
            1.0,
        )
        .unwrap();
        let full = crate::simulate(&plan, &traces, &settings, 1.0, Vec::new()).unwrap();
        let phases = full
            .variants
            .iter()
            .map(|variant| &variant.repetitions[0].phases[0]);
        let expected: Vec<_> = phases
            .map(|phase| Outcome {
                reads: Reads {
                    hits: phase.hits,
                    misses: phase.misses,
                },
                value_bytes: phase.value_bytes.unwrap(),
            })
            .collect();
        for batch_chunks in [1, BATCH_CHUNKS] {
            let trace = ReadTrace::in_batches(plan.first(), &traces, &policies, batch_chunks)
                .unwrap()
                .unwrap();
            assert_eq!(trace.simulate(&[50]).unwrap(), expected);
        }
    }

    #[test]
    fn a_write_or_a_policy_of_redis_needs_a_full_simulation() {
        for (operation, policy, expected) in [
            ("get", "lru", true),
            ("set", "lru", false),
            ("get", "allkeys-lru", false),
        ] {
            let (_file, plan) = replay(&format!("0,a,1,1,1,get,0\n1,b,1,1,1,{operation},0\n"));
            let traces = Traces::default();
            let trace = ReadTrace::open(&plan, &traces, &[Policy::named(policy).unwrap()]);
            assert_eq!(trace.unwrap().is_some(), expected, "{operation} {policy}");
        }
    }
}
