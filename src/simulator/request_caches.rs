//! Runs a plan in caches that get requests for whole keys. They share the work among threads, while the next requests are read.

use std::sync::Mutex;
use std::thread::{self, available_parallelism};

use super::caches::{Simulated, bytes_for_commands, end_turn};
use super::driver::{Caches, Source as _, Turn, TurnStart, drive};
use super::lazy_freeing::LazyFreeing;
use super::passes::Pass;
use super::plan_requests::PlanRequests;
use super::request::Request;
use super::{OnProgress, Processed, SimulateError, topology};
use cachebench_model::plan::Experiment;
use cachebench_support::threads::locked;
use cachebench_traces::key_pattern::matching::classifier;

/// Fewer requests for all caches together take less time than starting a thread.
const THREADED_MIN: usize = 8192;

struct RequestCaches<'a> {
    caches: &'a mut [Simulated],
    /// The number of all settings of the simulation.
    settings: usize,
    /// For each phase, the memory that a master needs for its statistics.
    reserved_bytes: Vec<u64>,
    workers: usize,
    /// The chunk that was read last, which is empty at the start of a turn, and the buffer for the next one.
    current: Vec<Request>,
    next: Vec<Request>,
}

/// Runs all phases of a pass. Returns `None` at the first TTL if LRU caches are computed together, because each of them needs deadlines
/// of its own.
pub(super) fn run(
    pass: &Pass<'_>,
    caches: &mut [Simulated],
    progress: OnProgress<'_>,
) -> Result<Option<Processed>, SimulateError> {
    let passes = pass.passes;
    let pattern = classifier(passes.patterns);
    let mut requests = PlanRequests::new(&pass.plan, passes.traces, pass.sizes());
    requests.classify((passes.patterns.len() > 1).then_some(&pattern));
    requests.sampling = passes.sampling;
    requests.repetition = passes.repetition;
    if passes.experiment.plans().any(topology::is_needed) {
        requests.add_slots();
    }
    if !caches
        .iter()
        .any(|cache| matches!(cache, Simulated::Optimal(..)))
    {
        requests.expiry = None;
    }
    let reserved_bytes =
        bytes_for_commands(&pass.plan, pass.server).map(|bytes| passes.sampling.share_of(bytes));
    let mut all = RequestCaches {
        workers: available_parallelism()
            .map_or(1, |cores| cores.get() - 1)
            .min(caches.len()),
        caches,
        settings: passes.settings.len(),
        reserved_bytes: reserved_bytes.collect(),
        current: Vec::new(),
        next: Vec::new(),
    };
    let Some(turns) = drive(&mut requests, &mut all, progress)? else {
        return Ok(None);
    };
    Ok(Some(Processed {
        warnings: lazy_freeing(passes.experiment, &requests, caches),
        turns,
        end_ms: requests.turns.end_ms(),
        keys: requests.keys(),
        sizes: requests.sizes,
        coverage: Vec::new(),
    }))
}

impl RequestCaches<'_> {
    fn enter(&mut self, TurnStart { phase, began_ms }: TurnStart) {
        for cache in &mut *self.caches {
            match cache {
                Simulated::One(_, cache) => {
                    cache.enter(phase, began_ms);
                    cache.reserve(self.reserved_bytes[phase]);
                }
                Simulated::Lru(_, curve) => curve.enter(phase, began_ms),
                Simulated::Optimal(..) => {}
            }
        }
    }
}

impl<'p> Caches<PlanRequests<'p>> for RequestCaches<'_> {
    fn process(
        &mut self,
        requests: &mut PlanRequests<'p>,
        turn: TurnStart,
    ) -> Result<bool, SimulateError> {
        if self.current.is_empty() {
            self.enter(turn);
            return requests.read(&mut self.current);
        }
        let workers = if self.current.len() * self.caches.len() < THREADED_MIN {
            0
        } else {
            self.workers
        };
        // Each thread takes the next cache that has not processed the current requests yet.
        let queue = Mutex::new(self.caches.iter_mut());
        let run = || {
            loop {
                let cache = locked(&queue).next();
                let Some(cache) = cache else { break };
                cache.run(&self.current);
            }
        };
        let has_more = thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(run);
            }
            let has_more = requests.read(&mut self.next);
            run();
            has_more
        });
        std::mem::swap(&mut self.current, &mut self.next);
        has_more
    }

    fn end_turn(&mut self, requests: &PlanRequests<'p>, phase: usize) -> Turn {
        Turn {
            phase,
            counts: end_turn(self.caches, self.settings, phase),
            sampling: requests.sampling,
        }
    }

    fn has_given_up(&self, requests: &PlanRequests<'p>) -> bool {
        requests.has_ttl
            && self
                .caches
                .iter()
                .any(|cache| matches!(cache, Simulated::Lru(..)))
    }
}

fn lazy_freeing(
    experiment: &Experiment,
    requests: &PlanRequests<'_>,
    caches: &[Simulated],
) -> Vec<String> {
    let warning = |cache: &Simulated| match cache {
        Simulated::One(index, cache) if cache.counts().evicted > 0 => {
            let directives = &experiment.plan(*index).directives;
            let mut freeing = LazyFreeing::of(requests.sizes.server, directives);
            requests
                .effects
                .created()
                .for_each(|key| freeing.note_eviction(|| Some(key)));
            freeing.warning().map(str::to_owned)
        }
        _ => None,
    };
    caches.iter().find_map(warning).into_iter().collect()
}
