//! Runs a plan with all variants, repetitions and phases, and returns the recording.
//!
//! Nothing here prints. An [`Observer`] receives the progress, and a [`StopFlag`] stops the run early. If a server
//! crashes or the user stops the run, the results so far are kept, and [`Outcome`] contains the reason.

pub mod ab_test;
mod application;
mod concurrency;
mod detect_cluster;
mod distance;
mod error;
mod events;
mod evictions;
mod free_memory;
mod highest_rate;
mod key_memory;
mod key_names;
mod last_second;
mod live_checks;
pub mod long_work;
mod maxmemory;
pub mod memory_caps;
pub mod needs;
mod neutral_prefix;
mod node_figures;
mod observer;
mod old_rate;
mod outages;
mod own_count;
pub mod own_data;
mod pages;
pub mod parts;
mod reconcile;
mod repetition;
mod scale;
mod shown_errors;
pub mod simulated_application;
mod slot_load;
mod stalls;
mod stranded_pages;
mod threads;
mod to_recording;
mod unclear_reads;
mod unplanned_failovers;
mod warm_up;
mod warnings;

use cachebench_model::host;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::modes::Mode;
use cachebench_traces::check_traces::{Look, look};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

pub use cachebench_loadgen::latency_buckets::LatencyBuckets;
pub use cachebench_loadgen::{PhaseProgress, StopFlag};
pub use concurrency::concurrency;
pub use error::RunError;
pub use observer::{Event, NoObserver, Observer, ServersNow};
pub use observer::{PhaseLength, Progress};
pub use repetition::complete_optimums;
pub use threads::threads;

use crate::parts::Meeting;
use cachebench_application::origin::Origin;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{
    Outcome, Recording, Repetition, SCHEMA, Server, VariantRecord,
};
use cachebench_model::recording::warning::{self, Warning};
use cachebench_targets::{self as targets, Reservation, TargetError};
use cachebench_traces::Traces;
use cachebench_verdicts::gate::expectations;
use cachebench_workload as workload;
use observer::Audience;
use repetition::End;

/// Runs `plan` and returns the recording.
///
/// `command` is recorded as the command line of the run. It must not contain passwords.
///
/// # Errors
///
/// Only before the first measurement. Later errors and interrupts end the run, and the recording says so with
/// `Outcome::Failed` or `Outcome::Interrupted`.
pub fn run(
    experiment: &Experiment,
    traces: &Traces,
    command: Vec<String>,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Result<Recording, RunError> {
    run_part(experiment, traces, command, observer, interrupt, None)
}

/// Like [`run`], but together with the other `parts`, if there are any. Part 1 returns the results of all parts, and every
/// other part its own.
///
/// # Errors
///
/// See [`run`].
pub fn run_part(
    experiment: &Experiment,
    traces: &Traces,
    command: Vec<String>,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
    mut parts: Option<&mut Meeting>,
) -> Result<Recording, RunError> {
    let interrupt = &interrupt.for_one_run();
    let look = look(experiment, traces).map_err(RunError::Trace)?;
    let experiment = resolve(experiment, &look, interrupt).inspect_err(|error| {
        if let Some(parts) = parts.as_mut() {
            parts.fail(&format!("{}: {error}", parts.own_name()));
        }
    })?;
    if parts.is_some() {
        for plan in experiment.plans() {
            Mode::Parts.check(plan).map_err(RunError::NotAllowed)?;
        }
    }
    let flushes = announce_flushes(&experiment, parts.as_deref(), observer, interrupt);
    let (experiment, scaled) = &scale::to_server(experiment, traces, observer, interrupt)?;
    let started_at = jiff::Timestamp::now().to_string();
    let mut run = Run::new(experiment, traces, observer, interrupt);
    run.parts = parts;
    run.warnings = flushes;
    run.choose_shortcuts();
    run.warn(look.warnings());
    run.warn(scaled.iter().map(|text| Warning::remark(text)));
    let outcome = run.run_all_variants();
    run.warn(targets::take_unrestored());
    run.tell_pages();
    let targets = 0..experiment.dimension(Dimension::TARGET).labels.len();
    let servers = Vec::from_iter(targets.map(|target| run.servers.get(&target).cloned()));
    let outcome = run.part(outcome);
    let expectations = match run.is_first() {
        true => expectations::verdicts(experiment, &run.variants),
        false => Vec::new(),
    };
    let measured = run.variants.iter().flat_map(VariantRecord::phases).count() > 0;
    let (outcome, server) = match (outcome, run.servers.remove(&0)) {
        (outcome, Some(server)) if measured => (outcome, server),
        (Err(RunEnd::Failed(error)), _) => return Err(error),
        _ => return Err(RunError::Interrupted),
    };
    let mut recording = Recording {
        schema: SCHEMA.to_owned(),
        cachebench: env!("CARGO_PKG_VERSION").to_owned(),
        started_at,
        command,
        outcome: recorded_outcome(outcome),
        experiment: experiment.clone(),
        server,
        machine: host::machine(),
        expectations,
        parts: run.parts.map_or_else(Vec::new, |parts| parts.records()),
        variants: run.variants,
        warnings: run.warnings,
        servers,
        merged: Vec::new(),
        seed_variation: Vec::new(),
    };
    recording.sum_up_warnings();
    expectations::withdraw_unknown(&mut recording);
    shown_errors::hide_in_timelines(&mut recording);
    Ok(recording.masked())
}

fn recorded_outcome(ending: Result<(), RunEnd>) -> Outcome {
    match ending {
        Ok(()) => Outcome::Complete,
        Err(RunEnd::Interrupted) => Outcome::Interrupted,
        Err(RunEnd::Failed(error)) => Outcome::Failed(error.to_string()),
    }
}

/// Tells the observer what the permission `flush` will delete on each target, and returns these
/// warnings. Of several `parts`, only the first one cleans up.
fn announce_flushes(
    experiment: &Experiment,
    parts: Option<&Meeting>,
    observer: &mut dyn Observer,
    interrupt: &StopFlag,
) -> Vec<Warning> {
    let mut warnings: Vec<Warning> = Vec::new();
    if parts.is_some_and(|parts| !parts.is_first()) {
        return warnings;
    }
    for index in experiment.load_leaders() {
        let own = experiment.plan(index);
        let subject = own.target.name();
        if warnings.iter().all(|told| told.subject != subject)
            && let Some(text) = targets::flush_warning(own, interrupt)
        {
            observer.on(Event::Warning(&text));
            warnings.push(Warning {
                kind: warning::Kind::FlushAllowed,
                subject,
                ..Warning::remark(&text)
            });
        }
    }
    warnings
}

/// Adds to the plans of all variants what their traces and their servers tell.
fn resolve(
    experiment: &Experiment,
    look: &Look,
    interrupt: &StopFlag,
) -> Result<Experiment, RunError> {
    let mut experiment = experiment.clone();
    experiment.change_loads(|plan| {
        let resolved = own_data::resolve(detect_cluster::resolve(plan, interrupt)?, interrupt)?;
        *plan = resolved.into_owned();
        Ok::<_, RunError>(())
    })?;
    look.add_to(&mut experiment);
    Ok(experiment)
}

/// Why a run ended early.
#[derive(Debug)]
enum RunEnd {
    Interrupted,
    Failed(RunError),
}

/// Tells the other parts if this one has failed, so that they end too.
fn tell_failure(parts: &mut Meeting, outcome: &Result<(), RunEnd>) {
    match outcome {
        Err(RunEnd::Failed(RunError::Parts(text))) => parts.fail(text),
        Err(RunEnd::Failed(error)) => parts.fail(&format!("{}: {error}", parts.own_name())),
        _ => {}
    }
}

struct Run<'a> {
    experiment: &'a Experiment,
    /// The plan of the current variant.
    plan: &'a Plan,
    /// The index of the current variant's target in `compare`; 0 if targets are not compared.
    target: usize,
    traces: &'a Traces,
    observer: Audience<'a>,
    interrupt: &'a StopFlag,
    began: Instant,
    /// The other processes that run the same plan; `None` if this one runs it alone.
    parts: Option<&'a mut Meeting>,
    /// Number of repetitions that have begun, over all variants.
    begun: u64,
    /// The database behind the application; `None` without an application.
    origin: Option<Origin>,
    /// The name, version and configuration of the first server of each target, by the index of that.
    servers: BTreeMap<usize, Server>,
    /// Whether this thread fills in `servers`.
    describes_server: bool,
    /// Number of repetitions that run at the same time.
    concurrency: usize,
    /// See [`Experiment::judges_speed`].
    judges_speed: bool,
    /// Whether phases may be sent in batches to a distant server. Both sides of an A/B test must get the same load instead.
    may_batch: bool,
    /// By the name of the target; `None` if it has not answered.
    round_trips: BTreeMap<String, Option<Duration>>,
    /// The `maxmemory` setting in bytes, by the index of each variant whose plan sets a capacity.
    maxmemory_bytes: BTreeMap<usize, u64>,
    variants: Vec<VariantRecord>,
    warnings: Vec<Warning>,
    pages: pages::PageLog,
    /// The checks of the phases that are running.
    checks: live_checks::LiveChecks,
}

impl<'a> Run<'a> {
    fn new(
        experiment: &'a Experiment,
        traces: &'a Traces,
        observer: &'a mut dyn Observer,
        interrupt: &'a StopFlag,
    ) -> Self {
        let variants = experiment.variants.iter().map(|variant| VariantRecord {
            label: variant.label.clone(),
            directives: variant.directives.clone(),
            repetitions: Vec::new(),
        });
        Self {
            experiment,
            plan: experiment.first(),
            target: 0,
            traces,
            observer: Audience {
                observer,
                is_muted: false,
            },
            interrupt,
            began: Instant::now(),
            parts: None,
            begun: 0,
            origin: None,
            servers: BTreeMap::new(),
            describes_server: true,
            concurrency: 1,
            judges_speed: true,
            may_batch: false,
            round_trips: BTreeMap::new(),
            maxmemory_bytes: BTreeMap::new(),
            variants: variants.collect(),
            warnings: Vec::new(),
            pages: pages::PageLog::default(),
            checks: live_checks::LiveChecks::default(),
        }
    }

    /// Makes the variant with this index the current one.
    fn select(&mut self, variant: usize) {
        self.plan = self.experiment.plan(variant);
        self.target = self
            .experiment
            .value(variant, Dimension::TARGET)
            .unwrap_or(0);
    }

    fn server(&self) -> Option<&Server> {
        self.servers.get(&self.target)
    }

    /// Allows what changes only latency and throughput, if nothing depends on them.
    fn choose_shortcuts(&mut self) {
        self.may_batch = self.parts.is_none();
        if self.parts.is_none() && !self.observer.observer.exports_speed() {
            self.concurrency = concurrency(self.experiment);
            self.judges_speed = self.experiment.judges_speed();
        }
    }

    /// Runs all variants once for each repetition, instead of all repetitions of one variant together. So changes of
    /// the machine over time affect all variants equally.
    fn run_all_variants(&mut self) -> Result<(), RunEnd> {
        for plan in self.experiment.plans() {
            targets::permit(plan).map_err(|error| self.stop(error))?;
        }
        // The leases on an external server are kept until the end, so that no other run can start between two
        // repetitions.
        let _reservation = match self.is_first() {
            true => Some(self.prepare()?),
            false => None,
        };
        let variants = self.variants.len();
        // Each repetition starts with another variant, so that none is always the first.
        let mut order = (0..self.plan.repeat.max(1)).flat_map(|number| {
            (0..variants).map(move |place| ((place + number as usize) % variants, number))
        });
        match self.experiment.may_stagger() && self.parts.is_none() {
            true => self.stagger(order.collect()),
            false if self.concurrency > 1 => self.run_concurrently(order),
            false => order.try_for_each(|(variant, number)| self.repeat(variant, number)),
        }
    }

    /// Ends the meeting with the other parts, and returns why the run ended for all of them.
    fn part(&mut self, outcome: Result<(), RunEnd>) -> Result<(), RunEnd> {
        let Some(parts) = self.parts.as_mut() else {
            return outcome;
        };
        let outcome = match outcome {
            Err(RunEnd::Interrupted) => match parts.failure() {
                Some(text) => Err(RunEnd::Failed(RunError::Parts(text))),
                None => Err(RunEnd::Interrupted),
            },
            outcome => outcome,
        };
        tell_failure(parts, &outcome);
        // If part 1 is gone, the command line saves the results of this part.
        let left = parts.leave().map_err(RunEnd::from);
        match (outcome, left) {
            (Err(RunEnd::Interrupted), Err(left)) => Err(left),
            (outcome, left) => outcome.and(left),
        }
    }

    /// Reserves the server for this run, and does everything that precedes the first repetition.
    fn prepare(&mut self) -> Result<Reservation, RunEnd> {
        let experiment = self.experiment;
        for plan in experiment.plans() {
            memory_caps::check_run(plan, threads(plan))
                .map_err(|why| RunEnd::Failed(RunError::NotAllowed(why)))?;
        }
        let leaders = experiment.load_leaders().into_iter();
        let loads: Vec<&Plan> = leaders.map(|index| experiment.plan(index)).collect();
        let mut classes = stranded_pages::WrittenClasses::default();
        for plan in &loads {
            free_memory::check_variant(
                plan,
                self.traces,
                self.sharers(),
                &mut classes,
                self.interrupt,
            )
            .map_err(|error| self.stop(error))?;
        }
        self.note_pages_before()?;
        let reservation = targets::reserve(&loads, self.interrupt);
        let reservation = reservation.map_err(|error| self.stop(error))?;
        self.warn(reservation.remarks.iter().map(|text| Warning::remark(text)));
        self.warn(workload::omissions(experiment));
        self.warn(
            workload::warnings(experiment)
                .into_iter()
                .map(Warning::from),
        );
        self.try_policies()?;
        self.look_at_distances();
        self.set_memory_limits()?;
        self.select(0);
        self.start_origin()?;
        self.warm_up()?;
        Ok(reservation)
    }

    /// Runs one repetition of a variant. If it fails, its results until then are kept.
    fn repeat(&mut self, variant: usize, number: u32) -> Result<(), RunEnd> {
        let End { repetition, stop } = self.repetition(variant, number);
        self.keep(variant, repetition);
        stop.map_or(Ok(()), Err)
    }

    fn keep(&mut self, variant: usize, repetition: Option<Repetition>) {
        if let (Some(variant), Some(repetition)) = (self.variants.get_mut(variant), repetition) {
            variant.repetitions.push(repetition);
        }
    }

    /// Sends new warnings to the observer and adds them to the recording.
    fn warn<W: Into<Warning>>(&mut self, warnings: impl IntoIterator<Item = W>) {
        for warning in warnings {
            let warning: Warning = warning.into();
            let known = self
                .warnings
                .iter()
                .position(|one| one.has_sentence_of(&warning));
            let index = known.unwrap_or_else(|| {
                self.observer.on(Event::Warning(&warning.to_string()));
                self.warnings.push(Warning {
                    concerns: Vec::new(),
                    ..warning.clone()
                });
                self.warnings.len() - 1
            });
            let kept = &mut self.warnings[index];
            kept.add_concerns(&warning);
            // Other parts send all their warnings so far after each repetition.
            let begun = self.begun.checked_sub(1).filter(|_| self.parts.is_none());
            let repetition = begun.map(|begun| begun as usize / self.variants.len().max(1));
            (kept.places.iter_mut()).for_each(|place| place.repetitions.extend(repetition));
        }
    }

    /// Returns why the run ends after `error`. If the user has stopped the run, the error is only a consequence of
    /// that.
    fn stop(&self, error: TargetError) -> RunEnd {
        match self.interrupt.is_stopped() {
            true => RunEnd::Interrupted,
            false => RunEnd::Failed(RunError::of_target(error)),
        }
    }
}
