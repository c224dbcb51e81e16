//! `simulate --objective`: which sizes are simulated, and which of them must meet it.

use super::long_step::LongStep;
use cachebench_model::plan::{Capacity, Expectation, Plan};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::size_search::{GIVEN, SEARCHED, SIZES, WARM_UP};
use cachebench_model::recording::warning::Warning;
use cachebench_simulator::smallest::{self, Search};
use cachebench_simulator::{CacheSetting, CacheSize, SimulateError};
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_workload::nominal_rate;
use cachebench_workload::objectives::{add_objectives, objective};

/// With fewer measured reads, the standard error of a hit ratio can exceed one point.
const READS_MIN: u64 = 2500;

/// Returns the caches with some sizes, and makes them the variants of a plan.
type Caches<'a> = &'a dyn Fn(&mut Plan, &[Capacity]) -> anyhow::Result<Vec<CacheSetting>>;

/// Adds the conditions in `texts` to the expectations of `plan`.
fn add(texts: &[String], plan: &mut Plan) -> anyhow::Result<()> {
    let mut all = Vec::new();
    for text in texts {
        let mut own = objective("--objective", text, plan)?;
        let is_measured = |one: &Expectation| {
            !one.text
                .split_once(": ")
                .is_some_and(|(phase, _)| plan.is_warm_up(phase))
        };
        if own.iter().any(is_measured) {
            own.retain(is_measured);
        }
        all.extend(own);
    }
    add_objectives(plan, &all).map_err(BadInput)?;
    Ok(())
}

/// What a search has found out before the simulation that is reported.
pub(super) struct Findings {
    /// The smallest size for each variant of the workload and policy; empty if the sizes are given.
    least: Vec<Option<u64>>,
    state: Option<&'static str>,
    notes: Vec<String>,
}

/// Gives `plan` the objectives in `texts` and the warm-up that they need, and returns the caches to report. These have the `given`
/// sizes, or else the smallest that are enough.
pub(super) fn search(
    texts: &[String],
    given: &[Capacity],
    plan: &mut Plan,
    traces: &Traces,
    caches: Caches<'_>,
    share: f64,
) -> anyhow::Result<(Vec<CacheSetting>, Findings)> {
    add(texts, plan)?;
    let begin = |title: &str| -> Box<dyn Fn(f64)> {
        let step = LongStep::begin(title, false);
        Box::new(move |share| step.reached(share))
    };
    let mut unit: fn(u64) -> Capacity = Capacity::Bytes;
    loop {
        let (mut trial, any) = (plan.clone(), [unit(1)]);
        let settings = caches(&mut trial, if given.is_empty() { &any } else { given })?;
        let mut search = Search::new(&trial, traces, &settings, share, &begin);
        let least = match given.is_empty() {
            true => search.sizes(),
            false => search.warm_given().map(|()| Vec::new()),
        };
        if matches!(
            least,
            Err(SimulateError::NoSizes | SimulateError::BeladyInBytes)
        ) && given.is_empty()
            && any == [Capacity::Bytes(1)]
        {
            unit = Capacity::Keys;
            continue;
        }
        let least = least.map_err(BadInput::from)?;
        let sizes = Vec::from_iter(
            curve(&least)
                .into_iter()
                .map(unit)
                .chain(given.iter().copied()),
        );
        let settings = caches(
            plan,
            if sizes.is_empty() {
                &[Capacity::AsConfigured]
            } else {
                &sizes
            },
        )?;
        *plan = Plan {
            variants: std::mem::take(&mut plan.variants),
            nominal_rate: plan.nominal_rate,
            ..search.plan().clone()
        };
        // The unlimited cache stands for the largest one of the search, so it gets the same rate.
        // So do all caches if the warm-up has made the plan longer than its TTL.
        if !plan.has_given_rate() && (sizes.is_empty() || nominal_rate::can_expire(plan)) {
            let rate = nominal_rate::for_caches(plan, std::iter::once(Capacity::Keys(u64::MAX)));
            plan.nominal_rate = plan.nominal_rate.map(|_| rate);
        }
        for objective in &mut plan.expect {
            objective.variants = (0..settings.len()).collect();
        }
        return Ok((
            settings,
            Findings {
                least,
                state: search.state(),
                notes: search.notes(),
            },
        ));
    }
}

/// Returns the sizes that were found, and after them a smaller and a larger one, which show what memory is worth there.
fn curve(least: &[Option<u64>]) -> Vec<u64> {
    let mut sizes = Vec::from_iter(least.iter().flatten().copied());
    sizes.sort_unstable();
    sizes.dedup();
    if let Some((&first, &last)) = sizes.first().zip(sizes.last()) {
        sizes.extend([first.div_ceil(2), last.saturating_mul(2)]);
    }
    sizes
}

impl Findings {
    /// Objectives ask for a size, so once a cache meets all of them, it is no failure that smaller ones do not. Only the verdicts of
    /// the smallest such cache of each policy stay.
    pub(super) fn add_to(
        self,
        recording: &mut Recording,
        plan: &Plan,
        settings: &[CacheSetting],
    ) -> Result<(), SimulateError> {
        smallest::judge(recording, plan)?;
        let size = |index: usize| match settings[index].size {
            CacheSize::Keys(size) | CacheSize::Bytes { bytes: size, .. } => size,
            CacheSize::Unlimited => u64::MAX,
        };
        // Each size has the same policies and directives, in the same order.
        let policies = (0..settings.len())
            .take_while(|index| size(*index) == size(0))
            .count();
        let chosen = Vec::from_iter((0..policies).filter_map(|policy| {
            let least = self.least.get(policy).copied().flatten().unwrap_or(0);
            let is_enough = |index: &usize| {
                size(*index) >= least && smallest::is_met(recording, &plan.variants[*index].label)
            };
            let enough = (policy..settings.len()).step_by(policies).filter(is_enough);
            Some(&plan.variants[enough.min_by_key(|index| size(*index))?].label)
        }));
        if !chosen.is_empty() {
            recording
                .expectations
                .retain(|verdict| chosen.contains(&&verdict.variant));
        }
        let sizes = if self.least.is_empty() {
            GIVEN
        } else {
            SEARCHED
        };
        let noted = &mut recording.server.configuration;
        noted.insert(SIZES.to_owned(), sizes.to_owned());
        noted.extend(
            self.state
                .map(|state| (WARM_UP.to_owned(), state.to_owned())),
        );
        let reads = recording
            .variants
            .first()
            .map(|variant| variant.reads_in(|phase| !plan.is_warm_up(phase)));
        let few = reads
            .map(|reads| reads.hits + reads.misses)
            .filter(|reads| (1..READS_MIN).contains(reads));
        let chance = few.map(|reads| format!("only {reads} reads are measured, so the size depends on chance; measure at least {READS_MIN}"));
        recording.warnings.extend(
            chance
                .iter()
                .chain(&self.notes)
                .map(|note| Warning::remark(note)),
        );
        Ok(())
    }
}
