//! Gives each variant of a plan its traffic and its miniature.

use cachebench_model::plan::Experiment;
use std::thread;

use crate::described::steady_traffic::SteadyTraffic;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure};
use cachebench_model::plan::{Expectation, Phase, Plan};
use cachebench_model::recording::steady_state::{Relation, SteadySpace, SteadyState};
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::miniature::{Miniature, Steady, SteadyPattern};
use cachebench_simulator::{CacheSetting, CacheSize, closed_loop_rate, steady_caches, variants};

/// The cache of one variant.
#[derive(Clone, Copy)]
pub struct Cache<'a> {
    pub plan: &'a Plan,
    pub setting: CacheSetting,
    pub server: Option<ServerMemory>,
}

impl Cache<'_> {
    /// Returns `None` unless the plan generates all its requests itself. `measured_per_s` is the rate of a closed loop on a real clock.
    pub(super) fn traffic(
        self,
        phase: Option<usize>,
        measured_per_s: Option<f64>,
    ) -> Option<SteadyTraffic> {
        if self.plan.application.is_some() || self.plan.has_trace() {
            return None;
        }
        let per_s = measured_per_s.unwrap_or_else(|| closed_loop_rate(self.plan));
        SteadyTraffic::of(self.plan, self.server, phase, per_s)
    }

    pub(super) fn with_size(mut self, size: CacheSize) -> Self {
        self.setting.size = size;
        self
    }

    pub(super) fn miniature(self, traffic: &SteadyTraffic) -> Miniature<'_> {
        steady_caches::miniature(self.plan, self.setting, self.server, &traffic.patterns)
    }
}

/// The caches of one load, one for each variant.
#[derive(Clone, Copy)]
pub struct Caches<'a> {
    pub experiment: &'a Experiment,
    pub settings: &'a [CacheSetting],
    /// Whose memory counts where neither a size in bytes nor `memory-like` says it.
    pub server: Option<ServerMemory>,
}

impl<'a> Caches<'a> {
    pub fn new(
        experiment: &'a Experiment,
        settings: &'a [CacheSetting],
        server: Option<ServerMemory>,
    ) -> Self {
        Self {
            experiment,
            settings,
            server,
        }
    }

    /// It has the requests of all variants.
    pub(super) fn plan(&self) -> &'a Plan {
        self.experiment.first()
    }

    pub fn get(&self, variant: usize) -> Cache<'a> {
        let plan = self.experiment.plan(variant);
        Cache {
            plan,
            setting: self.settings[variant],
            server: variants::server_of(plan, self.server),
        }
    }

    /// Does `work` for each variant, on all cores.
    pub(super) fn for_each<T: Send>(&self, work: impl Fn(Cache<'a>) -> T + Sync) -> Vec<T> {
        let count = self.settings.len();
        let work = &work;
        let threads = thread::available_parallelism()
            .map_or(1, usize::from)
            .min(count);
        let mut all: Vec<(usize, T)> = thread::scope(|scope| {
            let start = |first| {
                scope.spawn(move || {
                    (first..count)
                        .step_by(threads)
                        .map(|variant| (variant, work(self.get(variant))))
                        .collect::<Vec<_>>()
                })
            };
            let started = (0..threads).map(start).collect::<Vec<_>>().into_iter();
            started
                .flat_map(|thread| {
                    thread
                        .join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .collect()
        });
        all.sort_by_key(|(variant, _)| *variant);
        all.into_iter().map(|(_, result)| result).collect()
    }
}

/// Whether the workload has a flood or an event, or asks about a moment.
pub(crate) fn is_about_a_change(plan: &Plan) -> bool {
    let is_of_a_moment = |metric| matches!(metric, AnyMetric::Phase(_, _, measure) if measure.goal().is_some() || measure == PhaseMeasure::PeakMisses);
    !plan.events.is_empty()
        || plan
            .phases
            .iter()
            .any(|phase: &Phase| phase.is_flood || phase.search.is_some())
        || plan
            .answer_metrics()
            .chain(plan.expect.iter().flat_map(Expectation::metrics))
            .any(is_of_a_moment)
}

pub(super) fn state(traffic: &SteadyTraffic, steady: &Steady, relation: Relation) -> SteadyState {
    let all = part(traffic, steady, None);
    let spaces = (0..traffic.space_names.len()).map(|space| part(traffic, steady, Some(space)));
    SteadyState {
        relation,
        hit_ratio: all.hit_ratio,
        hit_ratio_error: all.hit_ratio_error,
        misses_per_s: all.misses_per_s,
        keys: steady.keys.round() as u64,
        used_memory_bytes: steady.used_bytes as u64,
        warm_up_requests: (steady.warm_s * traffic.per_s).ceil() as u64,
        warm_up_s: traffic.has_rate.then_some(steady.warm_s),
        curve: Vec::new(),
        assumptions: Vec::new(),
        spaces: spaces.filter(|_| traffic.space_names.len() > 1).collect(),
    }
}

/// Sums up the patterns of one key space, or all.
fn part(traffic: &SteadyTraffic, steady: &Steady, space: Option<usize>) -> SteadySpace {
    let places = (0..traffic.patterns.len())
        .filter(|place| space.is_none_or(|space| traffic.spaces[*place] == space));
    let each = |figure: fn(&SteadyPattern) -> f64| {
        places
            .clone()
            .map(move |place| figure(&steady.patterns[place]))
    };
    let reads_per_s: f64 = places
        .clone()
        .map(|place| traffic.patterns[place].reads_per_s())
        .sum();
    let misses_per_s: f64 = each(|pattern| pattern.misses_per_s).sum();
    let error_per_s = each(|pattern| pattern.error_per_s).fold(0.0, f64::hypot);
    SteadySpace {
        name: space
            .map(|space| traffic.space_names[space].clone())
            .unwrap_or_default(),
        hit_ratio: (reads_per_s > 0.0).then(|| 1.0 - misses_per_s / reads_per_s),
        hit_ratio_error: error_per_s / reads_per_s.max(f64::MIN_POSITIVE),
        misses_per_s: (misses_per_s * 1e6).round() / 1e6,
        keys: each(|pattern| pattern.keys).sum::<f64>().round() as u64,
        bytes: each(|pattern| pattern.bytes).sum::<f64>() as u64,
        warm_up_s: traffic
            .has_rate
            .then(|| each(|pattern| pattern.warm_s).fold(0.0, f64::max)),
    }
}
