//! `simulate --objective`: which sizes are simulated, and which of them must meet it.

use crate::steady::{self, auto_warm_up, computed};
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Capacity, Plan};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::size_search::{GIVEN, SEARCHED, SIZES, WARM_UP};
use cachebench_model::recording::warning::Warning;
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::final_empty_bytes;
use cachebench_simulator::smallest::{self, Search, SteadyStates};
use cachebench_simulator::{CacheSetting, CacheSize, SimulateError};
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_workload::nominal_rate;

/// With fewer measured reads, the standard error of a hit ratio can exceed one point.
const READS_MIN: u64 = 2500;

/// Returns the caches with some sizes, and makes them the variants of a plan.
type Caches<'a> = &'a dyn Fn(&mut Experiment, &[Capacity]) -> Result<Vec<CacheSetting>, BadInput>;

/// Gets the share of a step that is done.
pub type Progress = Box<dyn Fn(f64)>;

/// How caches are simulated.
#[derive(Clone, Copy)]
pub struct Method {
    /// The share of the keys, if the user has chosen one.
    pub share: Option<f64>,
    pub server: Option<ServerMemory>,
    /// Whether the user has asked for the steady state.
    pub is_steady: bool,
}

impl Method {
    pub fn caches<'a>(
        self,
        experiment: &'a Experiment,
        settings: &'a [CacheSetting],
    ) -> steady::Caches<'a> {
        steady::Caches::new(experiment, settings, self.server)
    }
}

impl SteadyStates for Method {
    fn recording(
        &self,
        experiment: &Experiment,
        settings: &[CacheSetting],
        effort: f64,
    ) -> Result<Recording, SimulateError> {
        computed::with_effort(self.caches(experiment, settings), effort)
    }

    fn warm_up_factor(
        &self,
        experiment: &Experiment,
        settings: &[CacheSetting],
        phase: usize,
    ) -> Option<f64> {
        auto_warm_up::needed_factor(self.caches(experiment, settings), phase)
    }
}

/// What a search has found out before the simulation that is reported.
pub struct Findings {
    /// The smallest size for each variant of the workload and policy; empty if the sizes are given.
    least: Vec<Option<u64>>,
    state: Option<&'static str>,
    notes: Vec<String>,
    /// Whether the caches are judged by their steady state.
    pub is_steady: bool,
    /// The share of the keys with which the sizes were found.
    pub share: Option<f64>,
}

/// Gives `experiment` the warm-up that its expectations need, and returns the caches to report. These have the `given`
/// sizes, or else the smallest that are enough. `begin` gets the title of each step, and returns what gets its progress.
pub fn search(
    begin: &dyn Fn(&str) -> Progress,
    given: &[Capacity],
    experiment: &mut Experiment,
    traces: &Traces,
    caches: Caches<'_>,
    method: Method,
) -> Result<(Vec<CacheSetting>, Findings), BadInput> {
    let mut unit: fn(u64) -> Capacity = Capacity::Bytes;
    loop {
        let (mut trial, any) = (experiment.clone(), [unit(1)]);
        let settings = caches(&mut trial, if given.is_empty() { &any } else { given })?;
        let is_steady = method.is_steady || computed::answers(method.caches(&trial, &settings));
        if !is_steady {
            // The sizes are not known yet, and the largest cache needs the longest warm-up.
            auto_warm_up::resolve(&mut trial, &unlimited(&settings), method.server, false);
        }
        let mut search = Search::new(
            &trial,
            traces,
            &settings,
            method.share,
            begin,
            &method,
            is_steady,
        );
        if method.is_steady {
            search = search.without_margin();
        }
        let least = if given.is_empty() {
            search.sizes()
        } else {
            search.warm_given();
            Ok(Vec::new())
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
        let mut sizes: Vec<Capacity> =
            curve(&least, search.final_share.is_some_and(|share| share < 1.0))
                .into_iter()
                .map(unit)
                .collect();
        // Half of a small size can be less than the empty server needs.
        let empty_bytes = method
            .server
            .map_or(0, |server| final_empty_bytes(experiment.first(), server));
        sizes.retain(|size| !matches!(size, Capacity::Bytes(bytes) if *bytes < empty_bytes && !least.contains(&Some(*bytes))));
        sizes.extend(given);
        let settings = reported(experiment, search.plan(), &sizes, caches)?;
        return Ok((
            settings,
            Findings {
                least,
                state: search.state(),
                notes: search.notes(),
                share: search.final_share,
                is_steady,
            },
        ));
    }
}

fn unlimited(settings: &[CacheSetting]) -> Vec<CacheSetting> {
    let without_limit = |setting: &CacheSetting| CacheSetting {
        size: CacheSize::Unlimited,
        ..*setting
    };
    settings.iter().map(without_limit).collect()
}

/// Gives `experiment` the phases of the `searched` one and caches with these `sizes`.
fn reported(
    experiment: &mut Experiment,
    searched: &Plan,
    sizes: &[Capacity],
    caches: Caches<'_>,
) -> Result<Vec<CacheSetting>, BadInput> {
    let settings = caches(
        experiment,
        if sizes.is_empty() {
            &[Capacity::AsConfigured]
        } else {
            sizes
        },
    )?;
    for plan in experiment.plans_mut() {
        plan.take_load(searched);
        // The unlimited cache stands for the largest one of the search, so it gets the same rate.
        // So do all caches if the warm-up has made the plan longer than its TTL.
        if !plan.has_given_rate() && (sizes.is_empty() || nominal_rate::can_expire(plan)) {
            let rate = nominal_rate::for_cache(plan, Capacity::Keys(u64::MAX));
            plan.nominal_rate = plan.nominal_rate.map(|_| rate);
        }
    }
    Ok(settings)
}

/// Returns the sizes that were found, and after them a smaller and a larger one, which show what memory is worth there.
/// Several sizes show that too, which is enough if the workload is so large that it `is_scaled`.
fn curve(least: &[Option<u64>], is_scaled: bool) -> Vec<u64> {
    let mut sizes = Vec::from_iter(least.iter().flatten().copied());
    sizes.sort_unstable();
    sizes.dedup();
    if let Some((&first, &last)) = sizes.first().zip(sizes.last())
        && (first == last || !is_scaled)
    {
        sizes.extend([first.div_ceil(2), last.saturating_mul(2)]);
    }
    sizes
}

impl Findings {
    /// Objectives ask for a size, so once a cache meets all of them, it is no failure that smaller ones do not. Only the verdicts of
    /// the smallest such cache of each policy stay.
    pub fn add_to(
        self,
        recording: &mut Recording,
        experiment: &Experiment,
        settings: &[CacheSetting],
    ) -> Result<(), SimulateError> {
        smallest::judge(recording, experiment.first())?;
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
                size(*index) >= least
                    && smallest::is_met(recording, &experiment.variants[*index].label)
            };
            let enough = (policy..settings.len()).step_by(policies).filter(is_enough);
            Some(&experiment.variants[enough.min_by_key(|index| size(*index))?].label)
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
            .map(|variant| variant.reads_in(|phase| !experiment.first().is_warm_up(phase)));
        let few = reads
            .map(|reads| reads.hits + reads.misses)
            .filter(|reads| !self.is_steady && (1..READS_MIN).contains(reads));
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
