//! Searches for the smallest cache that meets an objective.

use super::variants::capacity;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::following::{Following, SurvivalSource};
use cachebench_model::plan::metric::{AnyMetric, RunMeasure, Topic};
use cachebench_model::plan::{Comparison, Expectation, Side};
use cachebench_workload::nominal_rate::usual_keys_in;

use super::miniature::warming::MARGIN;
use super::miniature::{EXACT, ROUGH};
use super::scaled_plan::{rough_share, usual_share};
use super::search::{self, Bracket, Fit};
use super::to_recording::directives;
use super::variants::{assume_rate, count_keys};
use super::warm_up::{WarmUp, first_measured};
use super::{CacheSetting, CacheSize, SimulateError, with_progress};
use cachebench_model::plan::{Load, Phase, Plan};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::size_search::{AS_WRITTEN, COLD, STEADY, UNSTEADY};
use cachebench_traces::Traces;

/// A pass over a trace divides the remaining sizes into this many parts, because reading it takes longer than running a cache.
const PARTS_FOR_TRACES: usize = 4;

/// A server's cache must meet the objective with this share of its size. With Zipf's law, the rest is worth about half a point of
/// hit ratio, by which a run can differ from a simulation.
const USABLE: f64 = 0.97;

/// A search simulates its plan about so many times.
const PASSES: u32 = 12;
/// What a warm-up lacks falls exponentially, so after this multiple of the usual one, not even a goal of 100% hits suffers from it.
const LONGEST_WARM_UPS: f64 = 4.0;

/// The largest cache needs far longer than the one that is sought, so its warm-up grows by at most this factor at a time.
const GROWTH_MAX: f64 = 4.0;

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

/// What a search needs to know of the steady state of a plan in some caches.
pub trait SteadyStates {
    /// Computes it with this `effort`, which is [`ROUGH`] or [`EXACT`].
    fn recording(
        &self,
        experiment: &Experiment,
        settings: &[CacheSetting],
        effort: f64,
    ) -> Result<Recording, SimulateError>;

    /// Returns how many times as long `phase` must be to reach it.
    fn warm_up_factor(
        &self,
        experiment: &Experiment,
        settings: &[CacheSetting],
        phase: usize,
    ) -> Option<f64>;
}

/// A cache, with the index of the variant whose directives it has.
type Probe = (usize, CacheSetting);

/// A search for caches that meet the expectations of a plan.
pub struct Search<'a> {
    written: &'a Experiment,
    traces: &'a Traces,
    /// One for each variant.
    settings: &'a [CacheSetting],
    /// The share of the keys that are simulated, if the user has chosen one.
    share: Option<f64>,
    /// The share with which the sizes were found, and with which they must be reported.
    pub final_share: Option<f64>,
    begin: BeginStep<'a>,
    warm_up: Option<WarmUp>,
    is_warm: bool,
    steady_states: &'a dyn SteadyStates,
    /// Whether the caches are judged by their steady state, and not simulated.
    is_computed: bool,
    usable: f64,
}

impl<'a> Search<'a> {
    pub fn new(
        written: &'a Experiment,
        traces: &'a Traces,
        settings: &'a [CacheSetting],
        share: Option<f64>,
        begin: BeginStep<'a>,
        steady_states: &'a dyn SteadyStates,
        is_computed: bool,
    ) -> Self {
        Self {
            written,
            traces,
            settings,
            share,
            final_share: share,
            begin,
            warm_up: if is_computed {
                None
            } else {
                WarmUp::of(written.first())
            },
            steady_states,
            is_computed,
            is_warm: true,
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
            .map_or(self.written.first(), |warm_up| &warm_up.plan)
    }

    /// How far the caches are warmed up. It is `None` if the measured traffic stores nothing, so that more of it would not help.
    pub fn state(&self) -> Option<&'static str> {
        let plan = self.written.first();
        let measured = first_measured(plan)?;
        let mut loads = plan.phases[measured.clone()].iter().filter_map(Phase::load);
        match self.warm_up {
            None if self.is_computed => None,
            Some(_) if self.is_warm => Some(STEADY),
            Some(_) => Some(UNSTEADY),
            None if plan.starts_empty(measured.start) => Some(COLD),
            None => loads.any(Load::writes).then_some(AS_WRITTEN),
        }
    }

    pub fn notes(&self) -> Vec<String> {
        self.warm_up.iter().filter_map(WarmUp::note).collect()
    }

    /// Warms up the caches at the sizes that their settings have.
    pub fn warm_given(&mut self) {
        self.warm(
            &Vec::from_iter(self.settings.iter().copied().enumerate()),
            MARGIN,
            f64::INFINITY,
        );
    }

    /// Returns for each variant the smallest round size that is enough, in the unit of its setting. A larger cache is taken to be
    /// enough too. It is `None` if no size is, or if a warm server's log says too little about it.
    pub fn sizes(&mut self) -> Result<Vec<Option<u64>>, SimulateError> {
        let sizes = self.candidates()?;
        let mut brackets = vec![Bracket::new(sizes.len(), None); self.settings.len()];
        let scales = self.share.is_none() && self.usual_share(&sizes, &brackets) < 1.0;
        if scales && !self.is_computed {
            // A small cache needs a large share of the keys and takes long, so the search comes from the size at which all keys fit.
            let plan = self.written.first();
            let has_all_keys = |size: &u64| {
                usual_keys_in(plan, capacity(self.probe(0, *size).1.size)) == Some(plan.keys.count)
            };
            brackets.fill(Bracket::new(
                sizes.len(),
                sizes.iter().position(has_all_keys),
            ));
        }
        // Rough trials only show where to look. Both ends of the final bracket have the precision of the answer.
        let efforts: &[f64] = if self.is_computed || scales {
            &[ROUGH, EXACT]
        } else {
            &[EXACT]
        };
        let mut found = Vec::new();
        for effort in efforts {
            loop {
                if scales && *effort == EXACT {
                    self.final_share = Some(self.usual_share(&sizes, &brackets));
                }
                self.narrow(&sizes, &mut brackets, *effort)?;
                found = brackets
                    .iter()
                    .map(|bracket| Some(sizes[bracket.found?]))
                    .collect();
                for bracket in &mut brackets {
                    *bracket = Bracket::new(sizes.len(), Some(bracket.guess()));
                }
                if !self.warm_for(&found, sizes.last().copied().unwrap_or(1)) {
                    break;
                }
            }
        }
        Ok(found)
    }

    /// Lengthens the warm-up for the sizes that were `found`, and returns whether it has grown.
    fn warm_for(&mut self, found: &[Option<u64>], largest: u64) -> bool {
        let sized = found
            .iter()
            .enumerate()
            .filter_map(|(variant, size)| Some(self.probe(variant, (*size)?)));
        let mut probes: Vec<_> = sized.collect();
        if !probes.is_empty() {
            return self.warm(&probes, MARGIN, f64::INFINITY);
        }
        // The largest size is warmed up too, so that a cold cache cannot make it seem too small.
        probes.extend((0..found.len()).map(|variant| self.probe(variant, largest)));
        self.warm(&probes, LONGEST_WARM_UPS, GROWTH_MAX)
    }

    /// The share of the keys with which the sizes that `brackets` expect are simulated.
    fn usual_share(&self, sizes: &[u64], brackets: &[Bracket]) -> f64 {
        let probes = brackets
            .iter()
            .enumerate()
            .map(|(variant, bracket)| self.probe(variant, sizes[bracket.guess()]));
        let (trial, settings) = with_caches(self.written, self.plan(), &probes.collect::<Vec<_>>());
        usual_share(trial.first(), &settings, PASSES)
    }

    fn candidates(&self) -> Result<Vec<u64>, SimulateError> {
        if self
            .settings
            .iter()
            .any(|setting| matches!(setting.size, CacheSize::Keys(_)))
        {
            let (mut sizes, keys) = (
                round_numbers(1000),
                count_keys(self.written.first(), self.traces, self.share.unwrap_or(1.0))?,
            );
            sizes.truncate(sizes.partition_point(|size| *size < 2 * keys) + 1);
            return Ok(sizes);
        }
        let masters = self.written.first().masters();
        let mut sizes = round_numbers(1024);
        if self.is_computed {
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

    /// Lengthens the warm-up to so many `times` what the slowest of the caches needs, but at most by `growth_max`. Returns whether it has grown.
    fn warm(&mut self, probes: &[Probe], times: f64, growth_max: f64) -> bool {
        let Some(warm_up) = &mut self.warm_up else {
            return false;
        };
        let (trial, settings) = with_caches(self.written, &warm_up.plan, probes);
        let phases = warm_up.phases.clone();
        let factors =
            phases.filter_map(|phase| self.steady_states.warm_up_factor(&trial, &settings, phase));
        let before = warm_up.requests();
        self.is_warm = factors.reduce(f64::max).is_some_and(|factor| {
            warm_up.lengthen((times * factor).min(growth_max)) || factor <= 1.0
        });
        warm_up.requests() > before
    }

    fn narrow(
        &self,
        sizes: &[u64],
        brackets: &mut [Bracket],
        effort: f64,
    ) -> Result<(), SimulateError> {
        let has_trace = self.written.first().has_trace();
        let parts = if has_trace { PARTS_FOR_TRACES } else { 2 };
        let step = (self.begin)("searching for the smallest cache");
        let passes = f64::from(sizes.len().max(1).ilog(parts) + 1);
        let mut pass = 0.0;
        let mut try_out = |tried: &[(usize, usize)]| {
            let probes: Vec<_> = tried
                .iter()
                .map(|(variant, place)| self.probe(*variant, sizes[*place]))
                .collect();
            let (mut trial, settings) = with_caches(self.written, self.plan(), &probes);
            for plan in trial.plans_mut() {
                follow_no_keys(plan);
            }
            let progress = |share: f64| step(((pass + share) / passes).min(1.0));
            let recording = if self.is_computed {
                self.steady_states.recording(&trial, &settings, effort)
            } else {
                let share = self.final_share.unwrap_or_else(|| {
                    if effort == ROUGH {
                        rough_share(trial.first(), &settings)
                    } else {
                        1.0
                    }
                });
                with_progress(&trial, self.traces, &settings, share, Vec::new(), &progress)
            };
            progress(1.0);
            pass += 1.0;
            fits(&trial, recording)
        };
        if has_trace {
            // If not even the largest cache is enough, one pass shows that.
            let largest: Vec<_> = (0..brackets.len())
                .map(|variant| (variant, sizes.len() - 1))
                .collect();
            for (bracket, fit) in brackets.iter_mut().zip(try_out(&largest)?) {
                bracket.narrow(sizes.len() - 1, fit);
            }
        }
        search::narrow(brackets, parts, try_out)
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

/// Saves the time for following each key to its fate, unless an objective needs that. A trial shows nothing else.
fn follow_no_keys(plan: &mut Plan) {
    let mut metrics = plan.expect.iter().flat_map(Expectation::metrics);
    if metrics.all(|metric| !matches!(metric.definition().topic, Topic::Survival | Topic::Fate)) {
        plan.answer.clear();
        plan.survival.probe = false;
        plan.following = Following {
            source: SurvivalSource::Declined,
            ..Following::default()
        };
    }
}

/// Returns a variant with the phases of `warmed` for each of the `probes`, and their caches.
fn with_caches(
    written: &Experiment,
    warmed: &Plan,
    probes: &[Probe],
) -> (Experiment, Vec<CacheSetting>) {
    let mut variants = Vec::new();
    for (place, (index, setting)) in probes.iter().enumerate() {
        let mut variant = written.variants[*index].clone();
        variant.label = place.to_string();
        for directive in directives(*setting) {
            variant.set_directive(&directive);
        }
        variant.plan.take_load(warmed);
        assume_rate(&mut variant.plan, setting.size);
        variants.push(variant);
    }
    let settings = probes.iter().map(|(_, setting)| *setting);
    (Experiment::new(variants), settings.collect())
}

/// Returns how the cache of each variant stands to the objectives.
fn fits(
    experiment: &Experiment,
    recording: Result<Recording, SimulateError>,
) -> Result<Vec<Fit>, SimulateError> {
    let mut recording = match recording {
        Err(SimulateError::SampleTooSmall) => {
            return Ok(vec![Fit::TooEarly; experiment.variants.len()]);
        }
        other => other?,
    };
    let plan = experiment.first();
    judge(&mut recording, plan)?;
    let fit = |label: &String| {
        let record = recording
            .variants
            .iter()
            .find(|record| record.label == *label);
        let Some(record) = record.filter(|record| !has_refused_writes(record)) else {
            return Fit::TooEarly;
        };
        let missed: Vec<_> = missed(&recording, label).collect();
        let needs_more = |text: &&str| {
            plan.expect
                .iter()
                .any(|goal| goal.text == *text && !limits_memory(goal))
        };
        // With such a wide range of the hit ratio, a much smaller cache may do too.
        let is_open = record
            .hit_ranges(|phase| !plan.is_warm_up(phase))
            .is_some_and(|ranges| ranges.deciding.is_wide());
        if missed.iter().any(needs_more) {
            Fit::TooEarly
        } else if missed.is_empty() && !is_open {
            Fit::Met
        } else {
            Fit::TooLate
        }
    };
    Ok(experiment
        .variants
        .iter()
        .map(|variant| fit(&variant.label))
        .collect())
}

/// Whether `goal` is an upper limit for the memory, which a larger cache only makes harder to meet.
pub fn limits_memory(goal: &Expectation) -> bool {
    let is_memory = matches!(
        goal.sides[0],
        Side::Metric(AnyMetric::Run(
            RunMeasure::UsedMemory | RunMeasure::FinalMemory
        ))
    );
    is_memory && matches!(goal.comparison, Comparison::Less | Comparison::AtMost)
}

/// The texts of the expectations that a variant has not met.
pub fn missed<'a>(recording: &'a Recording, variant: &'a str) -> impl Iterator<Item = &'a str> {
    let verdicts = recording.expectations.iter();
    verdicts
        .filter(move |verdict| !verdict.held && verdict.variant == variant)
        .map(|verdict| verdict.text.as_str())
}

pub fn is_met(recording: &Recording, variant: &str) -> bool {
    let mut records = recording.variants.iter();
    records.any(|record| record.label == variant && !has_refused_writes(record))
        && missed(recording, variant).next().is_none()
}

pub fn has_refused_writes(variant: &VariantRecord) -> bool {
    let mut phases = variant.repetitions.iter().flat_map(|one| &one.phases);
    phases.any(|phase| phase.errors.contains_key("OOM"))
}

/// Lets a cache that refuses writes fail all objectives of `plan`. An objective that a simulation has left unchecked is an error,
/// since any size would seem to meet it.
pub fn judge(recording: &mut Recording, plan: &Plan) -> Result<(), SimulateError> {
    for variant in &recording.variants {
        if has_refused_writes(variant) {
            let own = recording
                .expectations
                .iter_mut()
                .filter(|verdict| verdict.variant == variant.label);
            own.for_each(|verdict| verdict.held = false);
        }
    }
    // The steady state of such a cache has no rate of misses, so its objectives have no verdicts.
    if recording.variants.iter().all(has_refused_writes) {
        return Ok(());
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
