//! Gives generated traffic a warm-up that can be lengthened to what its caches need.

use std::ops::Range;

use super::timing::planned_requests;
use cachebench_model::command_table::Growth;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::{
    Expectation, KeyChoice, KeyDistribution, Load, Operation, Phase, PhaseEnd, Plan, Side,
};
use cachebench_model::stats::format;

/// One cache takes about a minute for this many requests, and a search tries a dozen.
const REQUESTS_MAX: f64 = 250e6;

/// A plan that warms the cache with the same traffic that it then measures.
#[derive(Clone)]
pub(super) struct WarmUp {
    pub(super) plan: Plan,
    /// The indices of the warm-up phases; more than one if they run in parallel.
    pub(super) phases: Range<usize>,
    /// The number of requests that the workload itself gives them.
    written: u64,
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
        let follows_flood = plan.phases[..measured.end]
            .iter()
            .any(|phase| phase.is_flood);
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
        };
        if has_own_warm_up(plan, &measured) {
            warm_up.phases = measured.start - 1..measured.start;
            warm_up.written = warm_up.requests();
        } else {
            insert_copies(&mut warm_up.plan, measured);
        }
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

    /// Makes the warm-up at least `factor` times as long, in coarse steps. Returns false if it stays shorter, because that would take too long.
    pub(super) fn lengthen(&mut self, factor: f64) -> bool {
        let most = (REQUESTS_MAX / self.requests() as f64).log2().floor();
        let doublings = factor.log2().ceil();
        self.multiply(1 << doublings.min(most).clamp(0.0, 30.0) as u32);
        doublings <= most.max(0.0)
    }

    fn multiply(&mut self, factor: u32) {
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

    /// Says what a run needs for the same result.
    pub(super) fn note(&self) -> Option<String> {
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
        (requests > self.written).then_some(longer)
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
    fn a_warm_up_grows_in_powers_of_two_up_to_its_limit() {
        let yaml = "keys: 100\nphases: [ read: { keys: uniform, on_miss: set, count: 1000 } ]";
        let found = [0.3, 5.0, 1e9].map(|factor| {
            let mut warm_up =
                WarmUp::of(cachebench_workload::parse(yaml).unwrap().first()).unwrap();
            (warm_up.lengthen(factor), warm_up.requests())
        });
        assert_eq!(found, [(true, 1000), (true, 8000), (false, 131_072_000)]);
    }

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
                format!("save: {{ keys: 0..50 }}, flood: {{ keys: 50..100 }}, read: {{ {day} }}"),
                None,
            ),
            ("save, read: { keys: uniform, count: 500 }".to_owned(), None),
            ("read: { on_miss: set }".to_owned(), None),
        ] {
            let plan =
                cachebench_workload::parse(&format!("keys: 100\nphases: [ {phases} ]")).unwrap();
            let found = WarmUp::of(plan.first()).map(|warm_up| {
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
