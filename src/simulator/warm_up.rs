//! Gives generated traffic a warm-up that can be lengthened until the hit ratio is steady.

use std::ops::Range;
use std::time::Duration;

use super::timing::{closed_loop_rate, planned_requests};
use cachebench_model::OperationExt as _;
use cachebench_model::command_table::Growth;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::{
    Expectation, KeyChoice, KeyDistribution, Load, Operation, Phase, PhaseEnd, Plan, Rate, Side,
    Ttl,
};
use cachebench_model::recording::records::{Reads, VariantRecord};
use cachebench_model::stats::format;

/// After this many requests per key, a key with a tenth of the mean popularity has been requested with a chance of 99.8%.
const REQUESTS_PER_KEY_MAX: u64 = 64;
/// Small workloads may always take this many requests, which need less than a second.
const REQUESTS_FREE: u64 = 1_000_000;
/// One cache takes about a minute for this many requests, and a search tries a dozen.
const REQUESTS_MAX: u64 = 250_000_000;
/// A warm-up lasts this many TTLs. Keys that were stored together expire in waves, which a whole number would meet.
const TTLS: f64 = 2.3;
/// The most requests that are spent on waiting for a TTL: a few seconds for each cache.
const REQUESTS_FOR_TTL_MAX: f64 = 2e7;
/// The share by which the misses of a steady cache may change. That is less than one step between the sizes of a search.
const DRIFT_MAX: f64 = 0.01;

/// A plan that warms the cache with the same traffic that it then measures.
#[derive(Clone)]
pub(super) struct WarmUp {
    pub(super) plan: Plan,
    /// The indices of the warm-up phases; more than one if they run in parallel.
    phases: Range<usize>,
    /// The number of requests that the workload itself gives them.
    written: u64,
    requests_max: u64,
}

impl WarmUp {
    /// Returns `None` if the traffic cannot be repeated, or if that would change what the expectations mean.
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        let measured = first_measured(plan)?;
        let loads = || plan.phases[measured.clone()].iter().filter_map(Phase::load);
        // A total of the whole run, such as the evictions, grows with the warm-up unless it is 0.
        let ignores_length = plan.expect.iter().all(|objective| {
            objective.sides.contains(&Side::Number(0.0))
                || objective
                    .metrics()
                    .all(|metric| matches!(metric, AnyMetric::Phase(..)))
        });
        let times_the_start = plan.expect.iter().flat_map(Expectation::metrics).any(
            |metric| matches!(metric, AnyMetric::Phase(_, _, measure) if measure.goal().is_some()),
        );
        let has_births = plan
            .key_traffic
            .iter()
            .flat_map(|traffic| traffic.classes())
            .any(|class| class.births() > 0.0);
        let follows_flood = plan.phases[..measured.end].iter().any(Phase::is_flood);
        if !ignores_length
            || times_the_start
            || has_births
            || follows_flood
            || !loads().any(Load::writes)
            || !loads().all(|load| is_repeatable(plan, load))
        {
            return None;
        }
        let mut warm_up = Self {
            plan: plan.clone(),
            phases: measured.clone(),
            written: 0,
            requests_max: 0,
        };
        if has_own_warm_up(plan, &measured) {
            warm_up.phases = measured.start - 1..measured.start;
            warm_up.written = warm_up.requests();
        } else {
            insert_copies(&mut warm_up.plan, measured);
        }
        let factor = warm_up.factor_for_ttls().ceil();
        if factor > 1.0 && factor * warm_up.requests() as f64 <= REQUESTS_FOR_TTL_MAX {
            warm_up.lengthen(factor as u32);
        }
        let for_keys = plan.keys.count.saturating_mul(REQUESTS_PER_KEY_MAX);
        warm_up.requests_max = for_keys
            .clamp(REQUESTS_FREE, REQUESTS_MAX)
            .max(warm_up.requests().saturating_mul(4));
        Some(warm_up)
    }

    fn loads(&self) -> impl Iterator<Item = &Load> {
        self.plan.phases[self.phases.clone()]
            .iter()
            .filter_map(Phase::load)
    }

    pub(super) fn requests(&self) -> u64 {
        self.loads()
            .filter_map(|load| planned_requests(&self.plan, load))
            .fold(0, u64::saturating_add)
    }

    /// Returns a warm-up of twice the length, unless that is too long.
    pub(super) fn doubled(&self) -> Option<Self> {
        let mut longer = self.clone();
        longer.lengthen(2);
        (longer.requests() <= self.requests_max).then_some(longer)
    }

    fn lengthen(&mut self, factor: u32) {
        let more = |count: u64| count.saturating_mul(factor.into());
        for load in self.plan.phases[self.phases.clone()]
            .iter_mut()
            .filter_map(Phase::load_mut)
        {
            load.until = match load.until {
                PhaseEnd::Count(count) => PhaseEnd::Count(more(count)),
                PhaseEnd::Elapsed(elapsed) => PhaseEnd::Elapsed(elapsed.saturating_mul(factor)),
                PhaseEnd::Either { count, elapsed } => PhaseEnd::Either {
                    count: more(count),
                    elapsed: elapsed.saturating_mul(factor),
                },
            };
        }
    }

    /// How many times longer the warm-up must be for keys to expire in it. At an assumed rate, its duration means nothing.
    fn factor_for_ttls(&self) -> f64 {
        let factors = self.loads().filter_map(|load| {
            let rate = match load.pace {
                Rate::Constant(rate) | Rate::Poisson(rate) => rate,
                Rate::Closed | Rate::Profile(_) => self
                    .plan
                    .has_given_rate()
                    .then(|| closed_loop_rate(&self.plan))?,
            };
            let of_traffic = self
                .plan
                .key_traffic
                .iter()
                .flat_map(|traffic| &traffic.spaces)
                .map(|space| &space.ttl);
            let ttl = of_traffic
                .chain(&load.options.space_ttls)
                .chain([&load.ttl])
                .copied()
                .map(typical)
                .max()?;
            Some(TTLS * ttl.as_secs_f64() * rate / planned_requests(&self.plan, load)? as f64)
        });
        factors.fold(0.0, f64::max)
    }

    /// Whether a cache had about the same misses after this warm-up (`now`) as after one of twice the length (`later`).
    pub(super) fn is_steady(&self, now: &VariantRecord, later: &VariantRecord) -> bool {
        let last = now
            .repetitions
            .first()
            .and_then(|repetition| repetition.samples.last());
        let (evicted, expired) =
            last.map_or((0, 0), |sample| (sample.evicted_keys, sample.expired_keys));
        // A large cache that has only begun to fill changes slowly too.
        let had_time = self.requests() >= self.plan.keys.count || evicted + expired > 0;
        let [now, later] =
            [now, later].map(|variant| variant.reads_in(|phase| !self.plan.is_warm_up(phase)));
        // Keys expire in waves, so the misses keep going up and down once a longer warm-up has stopped helping.
        let swings = expired > 0 && later.misses >= now.misses;
        swings || (had_time || now.misses == 0) && are_alike(now, later)
    }

    /// Says what a run needs for the same result, and what even this warm-up leaves out.
    pub(super) fn notes(&self) -> Vec<String> {
        let (name, requests) = (&self.plan.phases[self.phases.start].name, self.requests());
        let change = match self.loads().next().map(|load| load.until) {
            _ if self.written == 0 => {
                "add a phase with the same traffic and `warm_up: true`".to_owned()
            }
            Some(PhaseEnd::Count(count)) => format!("add `--set phases.{name}.count={count}`"),
            _ => format!(
                "make phase `{name}` {} times as long",
                requests / self.written
            ),
        };
        let longer = format!(
            "a run needs a warm-up of {} requests for these results: {change}",
            format::count(requests)
        );
        let unexpired = "the longest TTL outlasts the warm-up, so misses of expired keys are left out; to count them, write a warm-up \
                         that is longer than this TTL";
        let notes = [
            (requests > self.written).then_some(longer),
            (self.factor_for_ttls() > TTLS).then(|| unexpired.to_owned()),
        ];
        notes.into_iter().flatten().collect()
    }
}

/// Counts of random events differ by up to two standard deviations, twice their square root, by chance.
fn are_alike(now: Reads, later: Reads) -> bool {
    let rarer = now.misses.min(now.hits) as f64;
    now.misses.abs_diff(later.misses) as f64 <= (DRIFT_MAX * rarer).max(2.0 * rarer.sqrt())
}

fn typical(ttl: Ttl) -> Duration {
    match ttl {
        Ttl::None => Duration::ZERO,
        Ttl::After(time)
        | Ttl::Uniform { max: time, .. }
        | Ttl::Lognormal { median: time, .. }
        | Ttl::Exponential { mean: time, .. } => time,
    }
}

/// The indices of the first phase that reads and is no warm-up, and of those that run beside it.
pub(super) fn first_measured(plan: &Plan) -> Option<Range<usize>> {
    let reads = |index: &usize| {
        let phase = &plan.phases[*index];
        !phase.is_warm_up
            && plan.key_fill(*index).is_none()
            && phase.load().is_some_and(Load::reads)
    };
    let index = (0..plan.phases.len()).find(reads)?;
    let start = plan.phases[..=index]
        .iter()
        .rposition(|phase| !phase.beside)?;
    Some(
        start
            ..index
                + 1
                + plan.phases[index + 1..]
                    .iter()
                    .take_while(|phase| phase.beside)
                    .count(),
    )
}

/// Whether more requests of `load` are more of the same. A single scan, new keys and growing values have no steady state.
fn is_repeatable(plan: &Plan, load: &Load) -> bool {
    let grows = |operation: &Operation| {
        let appends = operation.growth() == Some(Growth::Appends);
        operation.key == KeyChoice::New
            || appends && operation.share > 0.0 && plan.key_traffic.is_none()
    };
    let one_scan = match load.order {
        KeyDistribution::Sequential => load.keys.end.saturating_sub(load.keys.start),
        _ => 0,
    };
    planned_requests(plan, load).is_some_and(|requests| requests > one_scan)
        && !load.operations.iter().any(grows)
}

/// Whether the phase before a single `measured` one is a warm-up with the same traffic.
fn has_own_warm_up(plan: &Plan, measured: &Range<usize>) -> bool {
    let [.., before, phase] = &plan.phases[..measured.end] else {
        return false;
    };
    let is_same = |(early, load): (&Load, &Load)| {
        is_repeatable(plan, early)
            && *early
                == Load {
                    until: early.until,
                    clients: early.clients,
                    pipeline: early.pipeline,
                    ..load.clone()
                }
    };
    measured.len() == 1
        && before.is_warm_up
        && !before.beside
        && before.load().zip(phase.load()).is_some_and(is_same)
}

/// Puts copies of the `phases` before them as a warm-up, and corrects every index of a phase in the plan.
fn insert_copies(plan: &mut Plan, phases: Range<usize>) {
    let copies = Vec::from_iter(plan.phases[phases.clone()].iter().map(|phase| {
        let mut name = phase.name.clone();
        while plan.phase(&name).is_some() {
            name.push_str("-warm-up");
        }
        Phase {
            is_warm_up: true,
            ..Phase::new(name, phase.beside, phase.action.clone())
        }
    }));
    plan.phases.splice(phases.start..phases.start, copies);
    let shift = |index: &mut usize| {
        if *index >= phases.start {
            *index += phases.len();
        }
    };
    for side in plan
        .expect
        .iter_mut()
        .flat_map(|objective| &mut objective.sides)
    {
        if let Side::Metric(AnyMetric::Phase(index, ..)) = side {
            shift(index);
        }
    }
    for (_, metric) in &mut plan.answer {
        if let AnyMetric::Phase(index, ..) = metric {
            shift(index);
        }
    }
    plan.events
        .iter_mut()
        .for_each(|event| shift(&mut event.phase));
    if let Some(traffic) = &mut plan.key_traffic {
        let copied = traffic
            .phases
            .iter()
            .copied()
            .find(|(index, _)| phases.contains(index));
        traffic
            .phases
            .iter_mut()
            .for_each(|(index, _)| shift(index));
        traffic
            .fills
            .iter_mut()
            .for_each(|fill| shift(&mut fill.phase));
        traffic.phases.extend(copied);
        traffic.phases.sort_unstable();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_traffic_that_can_go_on_is_warmed() {
        let day = "keys: uniform, on_miss: set, count: 500";
        for (phases, expected) in [
            (format!("read: {{ {day} }}"), Some((0..1, 2, 500))),
            (
                format!("read: {{ warm_up: true, {day} }}, read: {{ {day} }}"),
                Some((0..1, 2, 500)),
            ),
            (format!("save, read: {{ {day} }}"), Some((1..2, 3, 500))),
            (
                format!("read: {{ {day}, rate: 100/s, ttl: 1m }}"),
                Some((0..1, 2, 14_000)),
            ),
            (
                format!("save: {{ keys: 0..50 }}, flood: {{ keys: 50..100 }}, read: {{ {day} }}"),
                None,
            ),
            ("save, read: { keys: uniform, count: 500 }".to_owned(), None),
            ("read: { on_miss: set }".to_owned(), None),
        ] {
            let plan =
                cachebench_workload::parse(&format!("keys: 100\nphases: [ {phases} ]")).unwrap();
            let found = WarmUp::of(&plan).map(|warm_up| {
                (
                    warm_up.phases.clone(),
                    warm_up.plan.phases.len(),
                    warm_up.requests(),
                )
            });
            assert_eq!(found, expected, "{phases}");
        }
    }
}
