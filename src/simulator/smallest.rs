//! Searches for the smallest cache that meets an objective.

use super::to_recording::directives;
use super::variants::{assume_rate, count_keys};
use super::warm_up::{WarmUp, first_measured};
use super::{CacheSetting, CacheSize, OnProgress, SimulateError, with_progress};
use cachebench_model::plan::{Load, Phase, Plan};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::size_search::{AS_WRITTEN, COLD, STEADY, UNSTEADY};
use cachebench_model::stats::format;
use cachebench_traces::Traces;

/// A pass over a trace divides the remaining sizes into this many parts, because reading it takes longer than running a cache.
const PARTS_FOR_TRACES: usize = 4;

/// A server's cache must meet the objective with this share of its size. With Zipf's law, the rest is worth about half a point of
/// hit ratio, by which a run can differ from a simulation.
const USABLE: f64 = 0.97;

/// The numbers from 1 to 990 with two significant digits, times each power of `base` up to the fourth.
fn round_numbers(base: u64) -> Vec<u64> {
    let tenths = || {
        [1, 10, 100]
            .into_iter()
            .flat_map(|scale| (10..100).map(move |digits| digits * scale))
    };
    let mut all = Vec::from_iter(
        (0..=4).flat_map(|power| tenths().map(move |tenths| tenths * base.pow(power) / 10)),
    );
    all.dedup();
    all
}

/// Begins a step with a title. The step receives its share done, and ends when it is dropped.
type BeginStep<'a> = &'a dyn Fn(&str) -> Box<dyn Fn(f64)>;

/// Simulates a plan in some caches, or computes their steady state.
pub type Simulate<'a> = &'a dyn Fn(&Plan, &[CacheSetting]) -> Result<Recording, SimulateError>;

/// A cache, with the index of the variant whose directives it has.
type Probe = (usize, CacheSetting);

/// A search for caches that meet the expectations of a plan.
pub struct Search<'a> {
    written: &'a Plan,
    traces: &'a Traces,
    /// One for each variant.
    settings: &'a [CacheSetting],
    share: f64,
    begin: BeginStep<'a>,
    warm_up: Option<WarmUp>,
    is_steady: bool,
    steady_caches: Option<Simulate<'a>>,
    usable: f64,
}

#[derive(Default)]
struct Trial {
    is_met: bool,
    /// Whether the range of the hit ratio is so wide that a much smaller cache may do too.
    is_open: bool,
    /// Absent if the cache holds too few sampled keys.
    record: Option<VariantRecord>,
}

impl<'a> Search<'a> {
    pub fn new(
        written: &'a Plan,
        traces: &'a Traces,
        settings: &'a [CacheSetting],
        share: f64,
        begin: BeginStep<'a>,
        steady_caches: Option<Simulate<'a>>,
    ) -> Self {
        Self {
            written,
            traces,
            settings,
            share,
            begin,
            warm_up: if steady_caches.is_some() {
                None
            } else {
                WarmUp::of(written)
            },
            steady_caches,
            is_steady: true,
            usable: USABLE,
        }
    }

    /// Finds the size at which the objective is just met, and adds nothing for the difference to a run.
    #[must_use]
    pub fn without_margin(self) -> Self {
        Self {
            usable: 1.0,
            ..self
        }
    }

    /// The plan with the warm-up that has been needed so far.
    pub fn plan(&self) -> &Plan {
        self.warm_up
            .as_ref()
            .map_or(self.written, |warm_up| &warm_up.plan)
    }

    /// How far the caches are warmed up. It is `None` if the measured traffic stores nothing, so that more of it would not help.
    pub fn state(&self) -> Option<&'static str> {
        let measured = first_measured(self.written)?;
        let mut loads = self.written.phases[measured.clone()]
            .iter()
            .filter_map(Phase::load);
        match self.warm_up {
            None if self.steady_caches.is_some() => None,
            Some(_) if self.is_steady => Some(STEADY),
            Some(_) => Some(UNSTEADY),
            None if self.written.starts_empty(measured.start) => Some(COLD),
            None => loads.any(Load::writes).then_some(AS_WRITTEN),
        }
    }

    pub fn notes(&self) -> Vec<String> {
        self.warm_up.iter().flat_map(WarmUp::notes).collect()
    }

    /// Warms up the caches at the sizes that their settings have.
    pub fn warm_given(&mut self) -> Result<(), SimulateError> {
        self.warm(
            &Vec::from_iter(self.settings.iter().copied().enumerate()),
            false,
        )
        .map(drop)
    }

    /// Returns for each variant the smallest round size that is enough, in the unit of its setting. A larger cache is taken to be
    /// enough too. It is `None` if no size is, or if a warm server's log says too little about it.
    pub fn sizes(&mut self) -> Result<Vec<Option<u64>>, SimulateError> {
        let sizes = self.candidates()?;
        let largest = sizes.last().copied().unwrap_or(1);
        self.warm(
            &Vec::from_iter((0..self.settings.len()).map(|variant| self.probe(variant, largest))),
            true,
        )?;
        loop {
            let found = self.bisect(&sizes)?;
            let probes = found
                .iter()
                .enumerate()
                .filter_map(|(variant, size)| Some(self.probe(variant, (*size)?)));
            if !self.warm(&Vec::from_iter(probes), false)? {
                return Ok(found);
            }
        }
    }

    fn candidates(&self) -> Result<Vec<u64>, SimulateError> {
        if self
            .settings
            .iter()
            .any(|setting| matches!(setting.size, CacheSize::Keys(_)))
        {
            let (mut sizes, keys) = (
                round_numbers(1000),
                count_keys(self.written, self.traces, self.share)?,
            );
            sizes.truncate(sizes.partition_point(|size| *size < 2 * keys) + 1);
            return Ok(sizes);
        }
        let masters = self.written.masters_of(None);
        let mut sizes = round_numbers(1024);
        if self.steady_caches.is_some() {
            // A step from 10 to 11 would be far coarser than the result.
            let fifths = |pair: &[u64]| {
                (0..if 50 * (pair[1] - pair[0]) > pair[0] {
                    5
                } else {
                    1
                })
                    .map(|part| pair[0] + (pair[1] - pair[0]) * part / 5)
                    .collect::<Vec<_>>()
            };
            sizes = sizes.windows(2).flat_map(fifths).collect();
            sizes.dedup();
        }
        Ok(sizes
            .into_iter()
            .map(|size| size.saturating_mul(masters))
            .collect())
    }

    /// Doubles the warm-up until each cache is steady, or with `until_met` meets the objectives. Returns whether it has grown.
    fn warm(&mut self, probes: &[Probe], until_met: bool) -> Result<bool, SimulateError> {
        let Some(mut warm_up) = self.warm_up.clone().filter(|_| !probes.is_empty()) else {
            return Ok(false);
        };
        let run = |warm_up: &WarmUp| {
            let step = (self.begin)(&format!(
                "warming up with {} requests",
                format::short(warm_up.requests() as f64)
            ));
            try_caches(&warm_up.plan, probes, &|plan, settings| {
                self.simulate(plan, settings, &*step)
            })
        };
        let (mut trials, mut has_grown) = (run(&warm_up)?, false);
        // A cache that has settled is not asked again, or chance would keep one of many unsteady.
        let mut unsettled = Vec::from_iter(0..probes.len());
        loop {
            unsettled.retain(|index| !(until_met && trials[*index].is_met));
            let Some(longer) = warm_up.doubled().filter(|_| !unsettled.is_empty()) else {
                break;
            };
            let later = run(&longer)?;
            unsettled.retain(|index| {
                let records = trials[*index]
                    .record
                    .as_ref()
                    .zip(later[*index].record.as_ref());
                until_met && later[*index].is_met
                    || records.is_some_and(|(now, later)| !warm_up.is_steady(now, later))
            });
            if !unsettled.is_empty() {
                (warm_up, trials, has_grown) = (longer, later, true);
            }
        }
        (self.warm_up, self.is_steady) = (Some(warm_up), unsettled.is_empty());
        Ok(has_grown)
    }

    fn bisect(&self, sizes: &[u64]) -> Result<Vec<Option<u64>>, SimulateError> {
        let has_trace = self.written.loads().any(|load| load.recorded.is_some());
        let parts = if has_trace { PARTS_FOR_TRACES } else { 2 };
        let (step, passes) = (
            (self.begin)("searching for the smallest cache"),
            sizes.len().max(1).ilog(parts) + 1,
        );
        // For each variant, the places of the sizes that are still in question. The one after them is enough.
        let mut open = vec![0..sizes.len(); self.settings.len()];
        let mut found = vec![None; self.settings.len()];
        for pass in 0..passes {
            let unfinished = open
                .iter()
                .enumerate()
                .filter(|(_, places)| !places.is_empty());
            let mut tried = Vec::from_iter(unfinished.flat_map(|(variant, places)| {
                // If not even the largest cache is enough, one pass shows that.
                let largest = (pass == 0 && has_trace).then_some(places.end - 1);
                let dividing = (1..parts)
                    .rev()
                    .map(move |part| places.start + places.len() * part / parts);
                dividing.chain(largest).map(move |place| (variant, place))
            }));
            tried.dedup();
            if tried.is_empty() {
                break;
            }
            let probes = Vec::from_iter(
                tried
                    .iter()
                    .map(|(variant, place)| self.probe(*variant, sizes[*place])),
            );
            let progress = |share: f64| step((f64::from(pass) + share) / f64::from(passes));
            let trials = try_caches(self.plan(), &probes, &|plan, settings| {
                self.simulate(plan, settings, &progress)
            })?;
            progress(1.0);
            for ((variant, place), trial) in tried.into_iter().zip(trials) {
                match &mut open[variant] {
                    places if !places.contains(&place) => {}
                    places if trial.is_met => {
                        places.end = place;
                        found[variant] = (!trial.is_open).then_some(sizes[place]);
                    }
                    places => places.start = place + 1,
                }
            }
        }
        Ok(found)
    }

    fn simulate(
        &self,
        plan: &Plan,
        settings: &[CacheSetting],
        progress: OnProgress<'_>,
    ) -> Result<Recording, SimulateError> {
        match self.steady_caches {
            Some(compute) => compute(plan, settings),
            None => with_progress(
                plan,
                self.traces,
                settings,
                self.share,
                Vec::new(),
                progress,
            ),
        }
    }

    fn probe(&self, variant: usize, amount: u64) -> Probe {
        let setting = self.settings[variant];
        let size = match setting.size {
            CacheSize::Bytes { server, .. } => CacheSize::Bytes {
                bytes: server.map_or(amount, |_| (amount as f64 * self.usable).ceil() as u64),
                server,
            },
            CacheSize::Keys(_) | CacheSize::Unlimited => CacheSize::Keys(amount),
        };
        (variant, CacheSetting { size, ..setting })
    }
}

fn try_caches(
    plan: &Plan,
    probes: &[Probe],
    simulate: Simulate<'_>,
) -> Result<Vec<Trial>, SimulateError> {
    let mut trial = plan.clone();
    let variants = probes
        .iter()
        .enumerate()
        .map(|(place, (variant, setting))| {
            let (mut variant, own) = (plan.variants[*variant].clone(), directives(*setting));
            variant.label = place.to_string();
            variant
                .directives
                .retain(|old| own.iter().all(|new| new.name != old.name));
            variant.directives.extend(own);
            variant
        });
    trial.variants = variants.collect();
    for objective in &mut trial.expect {
        objective.variants = (0..probes.len()).collect();
    }
    let settings = Vec::from_iter(probes.iter().map(|(_, setting)| *setting));
    assume_rate(
        &mut trial,
        &Vec::from_iter(settings.iter().map(|setting| setting.size)),
    );
    let mut recording = match simulate(&trial, &settings) {
        Err(SimulateError::SampleTooSmall) => {
            return Ok(probes.iter().map(|_| Trial::default()).collect());
        }
        other => other?,
    };
    judge(&mut recording, plan)?;
    let trials = trial.variants.iter().map(|variant| {
        let record = recording
            .variants
            .iter()
            .find(|record| record.label == variant.label);
        let ranges = record.and_then(|record| record.hit_ranges(|phase| !plan.is_warm_up(phase)));
        Trial {
            is_met: is_met(&recording, &variant.label),
            is_open: ranges.is_some_and(|ranges| ranges.deciding.is_wide()),
            record: record.cloned(),
        }
    });
    Ok(trials.collect())
}

pub fn is_met(recording: &Recording, variant: &str) -> bool {
    recording.variants.iter().any(|one| one.label == variant)
        && recording
            .expectations
            .iter()
            .all(|one| one.held || one.variant != variant)
}

/// Lets a cache that refuses writes fail all objectives of `plan`. An objective that a simulation has left unchecked is an error,
/// since any size would seem to meet it.
pub fn judge(recording: &mut Recording, plan: &Plan) -> Result<(), SimulateError> {
    for variant in &recording.variants {
        let mut phases = variant
            .repetitions
            .iter()
            .flat_map(|repetition| &repetition.phases);
        if phases.any(|phase| phase.errors.contains_key("OOM")) {
            let own = recording
                .expectations
                .iter_mut()
                .filter(|verdict| verdict.variant == variant.label);
            own.for_each(|verdict| verdict.held = false);
        }
    }
    match plan.expect.iter().find(|one| {
        recording
            .expectations
            .iter()
            .all(|verdict| verdict.text != one.text)
    }) {
        Some(one) => Err(SimulateError::Directive(format!(
            "a simulation cannot check `{}`; use an objective about hits or keys, as in \"hit_ratio >= 90%\", or `cachebench gate`",
            one.text
        ))),
        None => Ok(()),
    }
}
