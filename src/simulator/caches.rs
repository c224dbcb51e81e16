//! Creates the caches of a pass, and collects their counts.

use std::collections::BTreeSet;

use super::cache::{SimulatedCache, StopChecks};
use super::driver::Turn;
use super::executor::Holder;
use super::late_writes;
use super::lru_curve::LruCurve;
use super::memcached::{Slabs, header_bytes};
use super::optimal::OptimalCaches;
use super::passes::{Pass, Passes};
use super::plan_requests;
use super::request::Request;
use super::scaled_plan::key_share;
use super::timelines::Timelines;
use super::topology::{self, Topology};
use super::variants::expire_cycle;
use super::{CacheSetting, CacheSize, Counts, Policy, Processed};
use cachebench_model::plan::{Load, Operation, Plan, TraceFormat};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::fates::{KeyFates, Sight};

/// Minimum number of LRU caches for which it is faster to compute the misses of all sizes together than to simulate
/// each cache.
const CURVE_MIN: usize = 4;

/// A simulated cache, or several that are computed together, with the indices of their settings.
pub(super) enum Simulated {
    One(usize, Box<SimulatedCache>),
    Lru(Vec<(usize, u64)>, Box<LruCurve>),
    Optimal(Vec<usize>, Box<OptimalCaches>),
}

impl Simulated {
    pub(super) fn run(&mut self, requests: &[Request]) {
        match self {
            Self::One(_, cache) => cache.run(requests),
            Self::Lru(_, curve) => curve.run(requests),
            Self::Optimal(_, caches) => caches.run(requests),
        }
    }

    /// Returns those of the setting with this index. An optimal cache decides only at the end, and has none.
    pub(super) fn timelines(&self, index: usize) -> Option<&Timelines> {
        match self {
            Self::One(own, cache) => (*own == index).then(|| cache.timelines()),
            Self::Lru(sizes, curve) => {
                curve.timelines(sizes.iter().find(|(own, _)| *own == index)?.1)
            }
            Self::Optimal(..) => None,
        }
    }
}

/// Creates the caches of a pass. Those that share computations are combined. `has_ttls` tells whether keys are known to expire.
pub(super) fn caches(pass: &Pass<'_>, has_ttls: bool) -> Vec<Simulated> {
    let Passes {
        experiment,
        settings,
        spaces,
        patterns,
        sampling,
        repetition,
        hot_slots,
        ..
    } = *pass.passes;
    let executes = pass.executes;
    let plan = experiment.first();
    let (mut all, mut lru, mut optimal) = (Vec::new(), Vec::new(), Vec::new());
    for &index in &pass.members {
        let setting = settings[index];
        match (setting.policy, setting.size) {
            (Policy::LRU, CacheSize::Keys(keys))
                if !plan.is_on_memcached() && !topology::is_needed(experiment.plan(index)) =>
            {
                lru.push((index, keys))
            }
            (Policy::Eviction(_) | Policy::Script(_), _) => all.push(index),
            (Policy::Belady, CacheSize::Keys(keys)) => optimal.push((index, keys)),
            (Policy::Belady, _) => optimal.push((index, u64::MAX)),
        }
    }
    let reads_fill = plan
        .loads()
        .all(|load| load.recorded.is_some() && plan_requests::fills(load));
    let has_late_writes = late_writes::can_occur(plan);
    let has_turns = plan.phases.iter().any(|phase| phase.beside);
    let mut caches = Vec::new();
    if lru.len() >= CURVE_MIN
        && reads_fill
        && plan.stop_if.is_empty()
        && !(executes || has_ttls || has_late_writes || has_turns || plan.follows_fates())
    {
        let curve = LruCurve::weighing(lru.iter().map(|(_, keys)| *keys));
        caches.push(Simulated::Lru(lru, Box::new(curve)));
    } else {
        all.extend(lru.into_iter().map(|(index, _)| index));
    }
    caches.extend(optimal_caches(pass, optimal));
    caches.extend(all.into_iter().filter_map(|index| {
        let share = sampling.share * key_share(plan);
        let cache = of_variant(experiment.plan(index), settings[index], share, repetition)?;
        let mut cache = cache
            .with_spaces(spaces)
            .with_hot_slots(hot_slots)
            .with_stop_checks(StopChecks::of(experiment.plan(index), share));
        if executes {
            cache = cache.executing(plan.loads().all(is_table_with_sizes));
        }
        if has_late_writes {
            cache = cache.with_late_writes();
        }
        if plan.survival.probe {
            cache = cache.with_accesses(plan.keys.count, plan.first_flood());
        }
        let fates = plan
            .follows_fates()
            .then(|| KeyFates::new(plan, Sight::Reported, patterns.to_vec()));
        Some(Simulated::One(index, Box::new(cache.with_fates(fates))))
    }));
    caches
}

/// `sizes` has the index and the number of keys of each optimal cache. Those with the same masters share their list of requests.
fn optimal_caches(pass: &Pass<'_>, mut sizes: Vec<(usize, u64)>) -> Vec<Simulated> {
    let masters = |(index, _): &(usize, u64)| pass.passes.experiment.plan(*index).masters();
    let combine = |group: &[(usize, u64)]| {
        let (indices, sizes): (Vec<_>, Vec<_>) = group.iter().copied().unzip();
        let mut optimal = Box::new(OptimalCaches::new(&sizes, masters(&group[0]) as usize));
        optimal.has_late_writes = late_writes::can_occur(&pass.plan);
        optimal.lacks_fills = pass.executes && pass.plan.loads().any(plan_requests::fills);
        Simulated::Optimal(indices, optimal)
    };
    sizes.sort_by_key(masters);
    sizes
        .chunk_by(|a, b| masters(a) == masters(b))
        .map(combine)
        .collect()
}

fn is_table_with_sizes(load: &Load) -> bool {
    let trace = load.recorded.as_deref();
    trace.is_some_and(|trace| trace.format != TraceFormat::Monitor && !trace.lacks_sizes())
}

fn of_variant(
    plan: &Plan,
    setting: CacheSetting,
    share: f64,
    repetition: u64,
) -> Option<SimulatedCache> {
    let seed = plan.seed.wrapping_add(repetition << 32);
    if !topology::is_needed(plan) {
        return of_masters(plan, setting, share, seed, None);
    }
    let size = setting.size.divided(plan.masters());
    of_masters(
        plan,
        CacheSetting { size, ..setting },
        share,
        seed,
        Some(Topology::of(plan)),
    )
}

/// Creates the masters of `topology`, or a single one. Each has this `setting`, and gets this `share` of its keys.
pub(super) fn of_masters(
    plan: &Plan,
    setting: CacheSetting,
    share: f64,
    seed: u64,
    topology: Option<Topology>,
) -> Option<SimulatedCache> {
    let cache = match topology {
        Some(topology) => SimulatedCache::of_topology(setting, seed, topology)?,
        None => SimulatedCache::of(setting, seed)?,
    };
    Some(
        cache
            .with_slabs(|| Slabs::of(plan, setting, share))
            .with_headers(header_bytes(plan, setting.size))
            .with_expire_cycle(expire_cycle(plan, setting, share)),
    )
}

/// For each phase, the memory of a server's statistics of the commands up to it.
pub(super) fn bytes_for_commands(
    plan: &Plan,
    server: Option<ServerMemory>,
) -> impl Iterator<Item = u64> {
    let mut commands = BTreeSet::new();
    plan.phases.iter().map(move |phase| {
        let generated = phase.load().filter(|load| load.recorded.is_none());
        commands.extend(
            generated
                .into_iter()
                .flat_map(|load| &load.operations)
                .map(Operation::command),
        );
        let bytes = server.map_or(0, |server| server.bytes_for_commands(commands.len() as u64));
        (bytes as f64 * key_share(plan)) as u64
    })
}

/// The indices of the first variant and phase in which `stop_if` would have ended a run, and the words for that.
pub(super) fn crossed_limit(caches: &[Simulated]) -> Option<(usize, usize, String)> {
    let crossed = caches.iter().filter_map(|cache| match cache {
        Simulated::One(variant, cache) => {
            let (phase, words) = cache.crossed_limit()?;
            Some((*variant, *phase, words.clone()))
        }
        Simulated::Lru(..) | Simulated::Optimal(..) => None,
    });
    crossed.min()
}

/// Lets keys expire during the pauses after the last request.
pub(super) fn wait_for_end(caches: &mut [Simulated], processed: &mut Processed) {
    for cache in caches {
        if let (Simulated::One(index, cache), Some(turn)) = (cache, processed.turns.last_mut())
            && let Some(counts) = turn.counts.get_mut(*index)
        {
            cache.advance_to(processed.end_ms);
            *counts = Counts {
                refills: counts.refills,
                open: counts.open,
                ..cache.counts()
            };
        }
    }
}

/// Ends a turn of a phase, and returns the counts of all caches in the order of their settings. Those of optimal caches are only known after
/// the last phase, see [`add_optimal`].
pub(super) fn end_turn(caches: &mut [Simulated], settings: usize, phase: usize) -> Vec<Counts> {
    let mut all = vec![Counts::default(); settings];
    let mut set = |index: usize, counts| {
        if let Some(place) = all.get_mut(index) {
            *place = counts;
        }
    };
    for cache in caches {
        match cache {
            Simulated::One(index, cache) => {
                cache.end_turn(phase);
                set(*index, cache.counts());
            }
            Simulated::Lru(sizes, curve) => {
                curve.end_turn();
                for (index, keys) in sizes {
                    set(*index, curve.counts(*keys));
                }
            }
            Simulated::Optimal(_, caches) => caches.end_phase(),
        }
    }
    all
}

/// Adds the counts of optimal caches to those of each turn.
pub(super) fn add_optimal(caches: &[Simulated], turns: &mut [Turn], warnings: &mut Vec<String>) {
    for cache in caches {
        let Simulated::Optimal(indices, caches) = cache else {
            continue;
        };
        for (index, (counts, warning)) in indices.iter().zip(caches.counts()) {
            warnings.extend(warning.filter(|text| !warnings.contains(text)));
            for (turn, counts) in turns.iter_mut().zip(counts) {
                if let Some(place) = turn.counts.get_mut(*index) {
                    *place = Counts {
                        open: place.open,
                        ..counts
                    };
                }
            }
        }
    }
}
