//! What an answer is about if the workload names no metrics, and the metrics of that topic.

use super::{Basis, objectives, outage, phases, ranking};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::{self, FigureKind, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Directive, Load, Phase, Unit};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::search::Found;
use cachebench_support::lists::distinct;

/// An answer speaks of this many phases at most, the last ones.
pub const PHASES_MAX: usize = 4;
pub const P99: PhaseMeasure = PhaseMeasure::LatencyPercentile(99.0);

/// What an answer is about.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Topic {
    /// Nothing was measured.
    #[default]
    Nothing,
    /// Which keys are left at the end.
    Survival,
    HitRatio,
    /// What clients noticed of events in a cluster.
    Outage,
    /// What it costs to add or remove a server.
    Resize,
    /// How requests spread over the nodes of a cluster.
    Balance,
    /// Response times of an application, and the load of its database.
    Application,
    /// Published messages.
    Delivery,
    /// Failed requests and corrupt values.
    Errors,
    /// The memory of the server, and its evictions.
    Memory,
    /// Throughput and latency.
    Speed,
}

impl Topic {
    pub fn of(metric: Selector<'_>) -> Self {
        use metric::Topic as Of;
        let definition = metric.definition();
        match definition.topic {
            Of::Requests if definition.kind == FigureKind::Errors => Self::Errors,
            Of::Reads | Of::KeyFrequency => Self::HitRatio,
            Of::Values => Self::Errors,
            Of::Cluster => Self::Balance,
            Of::Recovery | Of::Duplicates | Of::ReadBack => Self::Outage,
            Of::Application => Self::Application,
            Of::Delivery => Self::Delivery,
            Of::Survival | Of::Fate => Self::Survival,
            Of::Server | Of::Length => Self::Memory,
            _ => Self::Speed,
        }
    }

    pub(super) fn choose(recording: &Recording) -> Self {
        let plan = recording.first_plan();
        let masters = recording
            .experiment
            .plans()
            .map(|plan| plan.target.cluster_size().map(|(masters, _)| masters));
        let varies_masters = distinct(masters.flatten()).len() > 1;
        if !searches(recording).is_empty() {
            Self::Speed
        } else if plan.application.is_some() {
            Self::Application
        } else if !of_resize(recording).is_empty() {
            Self::Resize
        } else if outage::has_happened(recording) {
            Self::Outage
        } else if varies_masters && Basis::of(recording) == Basis::Measured {
            Self::Balance
        } else if phases::measured(plan)
            .last()
            .is_some_and(|phase| phase.publishes())
        {
            Self::Delivery
        } else if recording.variants.len() > 1 {
            of_variants(recording)
        } else {
            of_single(recording)
        }
    }

    /// Returns the metrics of this topic, the deciding one first. Outages and applications have findings of their own.
    pub(super) fn metrics(self, recording: &Recording) -> Vec<Selector<'_>> {
        let last_first = |measure| {
            let mut metrics = phases::metrics(recording, measure);
            metrics.reverse();
            metrics
        };
        let mut metrics = match self {
            Self::Survival => return survival_groups(recording),
            Self::Resize => return of_resize(recording),
            Self::Memory => return of_memory(recording),
            Self::Speed => of_speed(recording),
            Self::HitRatio => last_first(PhaseMeasure::HitRatio),
            Self::Balance => last_first(PhaseMeasure::BusiestNodeShare),
            Self::Delivery => last_first(PhaseMeasure::DeliveryPercentile(99.0)),
            Self::Errors if has_verified(recording) => {
                vec![Scope::ALL.metric(PhaseMeasure::Corrupt)]
            }
            Self::Errors => vec![Scope::ALL.metric(PhaseMeasure::Errors)],
            Self::Outage | Self::Application | Self::Nothing => Vec::new(),
        };
        // A phase with an objective is the one that the workload asks about.
        metrics.sort_by_key(|metric| {
            !objectives::all(recording.first_plan())
                .any(|(_, goal)| goal.phase() == metric.phase() && Self::of(goal) == self)
        });
        metrics.truncate(PHASES_MAX);
        metrics
    }
}

/// Returns the results of all searches for the highest rate that are no warm-up.
pub fn searches(recording: &Recording) -> Vec<Found> {
    let all = recording.variants.iter().flat_map(Found::all);
    all.filter(|found| !recording.first_plan().is_warm_up(&found.phase))
        .collect()
}

/// Returns the survival rates that were measured, in the order of the workload.
pub fn survival_groups(recording: &Recording) -> Vec<Selector<'static>> {
    let groups = (0..recording.first_plan().survival.groups.len())
        .map(|group| Selector::Run(RunMeasure::GroupSurvival(group)));
    groups
        .filter(|group| ranking::is_measured(recording, *group))
        .collect()
}

pub fn has_evicted(recording: &Recording) -> bool {
    exceeds_zero(recording, Selector::Run(RunMeasure::EvictedKeys))
}

fn exceeds_zero(recording: &Recording, metric: Selector<'_>) -> bool {
    recording
        .variants
        .iter()
        .any(|variant| metric.value(variant) > Some(0.0))
}

fn has_verified(recording: &Recording) -> bool {
    recording.any_phase(|phase| phase.verified.is_some_and(|verified| verified.values > 0))
}

/// The peak memory of a cache that evicts is only its limit.
fn of_memory(recording: &Recording) -> Vec<Selector<'_>> {
    let mut metrics = if has_evicted(recording) {
        Topic::HitRatio.metrics(recording)
    } else {
        vec![Selector::Run(RunMeasure::UsedMemory)]
    };
    let per_key = Selector::Run(RunMeasure::BytesPerKey);
    metrics.extend(ranking::is_measured(recording, per_key).then_some(per_key));
    metrics
}

/// Returns the deciding metric of each phase, the last first. In an open loop, the throughput is only what the workload asks for.
fn of_speed(recording: &Recording) -> Vec<Selector<'_>> {
    let searches = searches(recording);
    let mut metrics = Vec::new();
    for phase in phases::measured(recording.first_plan()).into_iter().rev() {
        let scope = Scope::phase(&phase.name);
        if searches.iter().any(|found| found.phase == phase.name) {
            metrics.push(scope.metric(PhaseMeasure::HighestRate));
        } else if searches.is_empty()
            && ranking::is_measured(recording, scope.metric(PhaseMeasure::Throughput))
        {
            let is_open = phase.load().is_some_and(Load::is_open_loop)
                && ranking::is_measured(recording, scope.metric(P99));
            metrics.push(scope.metric(if is_open {
                P99
            } else {
                PhaseMeasure::Throughput
            }));
        }
    }
    if searches.is_empty()
        && let Some(wanted) = objectives::first(recording, &[Topic::Speed])
    {
        metrics.retain(|metric| *metric != wanted);
        metrics.insert(0, wanted);
    }
    metrics
}

/// If all events add or remove servers, returns the hit ratio and the balance in the first phase that shows their result, and the
/// keys that moved. Fewer moved keys are only a means to more hits.
fn of_resize(recording: &Recording) -> Vec<Selector<'_>> {
    let plan = recording.first_plan();
    let has = |phase: &Phase, measure| {
        ranking::is_measured(recording, Scope::phase(&phase.name).metric(measure))
    };
    let is_resized = plan
        .events
        .iter()
        .all(|event| event.deed.resize().is_some());
    let Some(index) = plan
        .phases
        .iter()
        .rposition(|phase| is_resized && has(phase, PhaseMeasure::MovedKeys))
    else {
        return Vec::new();
    };
    let eventful = &plan.phases[index];
    let later = plan.phases[index + 1..]
        .iter()
        .find(|phase| has(phase, PhaseMeasure::HitRatio));
    let later = later.unwrap_or(eventful);
    let metrics = [
        (later, PhaseMeasure::HitRatio),
        (eventful, PhaseMeasure::MovedKeys),
        (later, PhaseMeasure::BusiestNodeShare),
    ];
    let measured = metrics
        .into_iter()
        .filter(|(phase, measure)| has(phase, *measure));
    measured
        .map(|(phase, measure)| Scope::phase(&phase.name).metric(measure))
        .collect()
}

/// Returns the topic of the first objective in `expect`.
fn expected(recording: &Recording) -> Option<Topic> {
    let topics = [
        Topic::HitRatio,
        Topic::Survival,
        Topic::Balance,
        Topic::Speed,
        Topic::Memory,
    ];
    let metric = objectives::first(recording, &topics)?;
    let (topic, is_measured) = (Topic::of(metric), Basis::of(recording) == Basis::Measured);
    let can_tell = match topic {
        Topic::Memory => is_measured && metric.definition().unit == Unit::Bytes,
        Topic::Speed => is_measured,
        _ => !topic.metrics(recording).is_empty(),
    };
    can_tell.then_some(topic)
}

/// Returns what shows best which keys the cache kept: the survivors if keys were written after the last read.
fn of_keys(recording: &Recording) -> Option<Topic> {
    let phases = phases::measured(recording.first_plan());
    let reads = |phase: &&Phase| phase.load().is_some_and(Load::reads);
    if !survival_groups(recording).is_empty() && !phases.last().is_some_and(reads) {
        return Some(Topic::Survival);
    }
    phases.iter().any(reads).then_some(Topic::HitRatio)
}

fn of_variants(recording: &Recording) -> Topic {
    let is_of_encoding = |name: &str| {
        ["listpack", "ziplist", "intset", "compress-depth"]
            .iter()
            .any(|part| name.contains(part))
    };
    let differs = |metric| ranking::tells_apart(recording, metric);
    let hits_differ = phases::metrics(recording, PhaseMeasure::HitRatio)
        .pop()
        .is_some_and(differs);
    let groups_differ = survival_groups(recording).into_iter().any(differs);
    let experiment = &recording.experiment;
    // `bench` is asked for the speed, whatever it compares.
    let varies_eviction = Basis::of(recording) != Basis::Measured
        || !recording.is_plain_bench()
            && (ranking::varies(recording, Directive::steers_eviction)
                || experiment.varies(Dimension::CAPACITY));
    if !varies_eviction && let Some(topic) = expected(recording) {
        return topic;
    }
    match of_keys(recording) {
        Some(Topic::HitRatio) if groups_differ && !hits_differ => Topic::Survival,
        Some(topic) if varies_eviction || experiment.varies(Dimension::TTL) => topic,
        // In a fixed time, the faster variant also fills its cache further. Only evictions make the keys a result of their own.
        Some(topic) if has_evicted(recording) && (hits_differ || groups_differ) => topic,
        None if varies_eviction => Topic::Errors,
        _ if ranking::varies(recording, is_of_encoding) => Topic::Memory,
        _ => Topic::Speed,
    }
}

fn of_single(recording: &Recording) -> Topic {
    if has_verified(recording) && !recording.first_plan().read_back {
        return Topic::Errors;
    }
    if let Some(topic) = expected(recording) {
        return topic;
    }
    let mut misses = phases::metrics(recording, PhaseMeasure::Misses).into_iter();
    let has_misses = misses.any(|metric| exceeds_zero(recording, metric));
    let has_speed = Basis::of(recording) == Basis::Measured && !recording.is_batched();
    match of_keys(recording) {
        Some(Topic::HitRatio) if !has_misses && has_speed => Topic::Speed,
        Some(topic) => topic,
        None if !has_speed => Topic::Errors,
        None => Topic::Speed,
    }
}
