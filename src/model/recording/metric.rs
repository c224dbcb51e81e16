//! Reads the metrics of the catalogue (`workload::plan::metric`) from a recording. Expectations, gates, comparisons, trends,
//! plots and reports all ask here, so that one name has one value.
//!
//! The time of a recovery that did not happen, or of a lost delivery, is infinite.

mod times;

pub use times::Times;

use super::cache_timeline::time_to;
use super::fates::{Fate, MissCause};
use super::records::{FanOutRecord, Latency, PhaseRecord, Reads, Repetition, VariantRecord};
use super::stalls::Stalls;
use super::steady_state::Relation;
use crate::plan::Plan;
use crate::plan::metric::{AnyMetric, Combine, Definition, Part, PhaseMeasure, RunMeasure, Topic};
use crate::stats::Summary;
use cachebench_support::lists::distinct;

/// The requests that a [`PhaseMeasure`] describes. Names instead of indices let it apply to recordings with different plans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scope<'a> {
    /// `None` for all phases together.
    phase: Option<&'a str>,
    operation: Option<&'a str>,
    space: Option<&'a str>,
}

/// A metric, and the part of a repetition that it describes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Selector<'a> {
    Requests(Scope<'a>, PhaseMeasure),
    Run(RunMeasure),
}

impl<'a> Selector<'a> {
    /// Returns `None` if `plan` has no phase, operation or key space with the index in `metric`.
    pub fn of(plan: &'a Plan, metric: AnyMetric) -> Option<Self> {
        let (phase, part, measure) = match metric {
            AnyMetric::Phase(phase, part, measure) => (plan.phases.get(phase)?, part, measure),
            AnyMetric::Run(measure) => return Some(Self::Run(measure)),
        };
        let whole = Scope::phase(&phase.name);
        let scope = match part {
            Part::Whole => whole,
            Part::Operation(index) => whole.operation(&phase.load()?.operations.get(index)?.name),
            Part::Space(index) => whole.space(&plan.keys.spaces.get(index)?.name),
        };
        Some(scope.metric(measure))
    }

    /// The name in expectations, such as `mix.sessions.hit_ratio`.
    pub fn name(self, plan: &Plan) -> String {
        match self {
            Self::Requests(scope, measure) => {
                let measure = measure.name();
                let parts = [scope.phase, scope.operation, scope.space, Some(&measure)];
                Vec::from_iter(parts.into_iter().flatten()).join(".")
            }
            Self::Run(measure) => measure.name(&plan.survival.group_names()),
        }
    }

    pub fn definition(self) -> Definition {
        match self {
            Self::Requests(_, measure) => measure.definition(),
            Self::Run(measure) => measure.definition(),
        }
    }

    /// The inverse of [`Self::of`]. `None` for all phases together, and for names that `plan` does not have.
    pub fn in_plan(self, plan: &Plan) -> Option<AnyMetric> {
        let (scope, measure) = match self {
            Self::Requests(scope, measure) => (scope, measure),
            Self::Run(measure) => return Some(AnyMetric::Run(measure)),
        };
        let name = scope.phase?;
        let index = plan.phases.iter().position(|phase| phase.name == name)?;
        let part = if let Some(name) = scope.operation {
            let mut operations = plan.phases[index].load()?.operations.iter();
            Part::Operation(operations.position(|operation| operation.name == name)?)
        } else if let Some(name) = scope.space {
            let mut spaces = plan.keys.spaces.iter();
            Part::Space(spaces.position(|space| space.name == name)?)
        } else {
            Part::Whole
        };
        Some(AnyMetric::Phase(index, part, measure))
    }

    /// The name of the operation or of the key space; `None` for a metric of all requests.
    pub fn part(self) -> Option<&'a str> {
        match self {
            Self::Requests(scope, _) => scope.operation.or(scope.space),
            Self::Run(_) => None,
        }
    }

    /// The name of the phase; `None` for a metric of the whole repetition.
    pub fn phase(self) -> Option<&'a str> {
        match self {
            Self::Requests(scope, _) => scope.phase,
            Self::Run(_) => None,
        }
    }

    /// Returns the value in one repetition, or `None` if it was not measured.
    pub fn of_repetition(self, repetition: &Repetition) -> Option<f64> {
        match self {
            Self::Requests(scope, measure) => of_requests(scope, measure, repetition),
            Self::Run(measure) => of_run(measure, repetition),
        }
    }

    /// Returns the value over all repetitions, or `None` if none of them has measured it.
    pub fn value(self, variant: &VariantRecord) -> Option<f64> {
        self.over(variant.repetitions.iter())
    }

    /// If this is an eviction age that a repetition has not reached, the idle time up to which all have observed that it is higher.
    pub fn lower_bound(self, variant: &VariantRecord) -> Option<f64> {
        let Self::Run(RunMeasure::EvictionAge(of)) = self else {
            return None;
        };
        let mut is_reached = true;
        let mut bound_s = f64::INFINITY;
        for repetition in &variant.repetitions {
            let age = repetition
                .fates
                .as_ref()?
                .of_group(of.group)?
                .eviction_age
                .as_ref()?;
            let percentile_s = age.percentile_s(of.percent);
            is_reached &= percentile_s.is_some();
            bound_s = bound_s.min(percentile_s.unwrap_or(age.observed_s));
        }
        (!is_reached).then_some(bound_s)
    }

    /// Like [`Self::value`], for some of the repetitions.
    pub fn over<'r>(self, repetitions: impl Iterator<Item = &'r Repetition>) -> Option<f64> {
        match (self, self.definition().combine) {
            (Self::Requests(scope, measure), Combine::Pooled) => {
                scope.times(measure, repetitions)?.value(measure)
            }
            _ => self.summary_over(repetitions).map(|summary| summary.mean),
        }
    }

    /// Describes the repetitions for confidence intervals. Whichever way they combine, `mean` is [`Self::value`], and
    /// `standard_deviation` gives its standard error as it would for a mean.
    pub fn summary(self, variant: &VariantRecord) -> Option<Summary> {
        self.summary_over(variant.repetitions.iter())
    }

    fn summary_over<'r>(
        self,
        repetitions: impl Iterator<Item = &'r Repetition>,
    ) -> Option<Summary> {
        let combine = self.definition().combine;
        if let (Self::Requests(scope, measure), Combine::Pooled) = (self, combine) {
            let each = repetitions.filter_map(|one| scope.times(measure, [one]));
            let each: Vec<Times> = each.collect();
            let all = Times::sum(each.iter().cloned())?;
            let values = each.iter().filter_map(|one| one.value(measure));
            let left_out = each
                .iter()
                .filter_map(|one| all.without(one)?.value(measure));
            return Some(summarize(all.value(measure)?, values, left_out));
        }
        let mut values: Vec<f64> = repetitions
            .filter_map(|one| self.of_repetition(one))
            .collect();
        if values.contains(&f64::INFINITY) {
            return Some(summarize(f64::INFINITY, values, []));
        }
        if combine == Combine::Mean {
            return Summary::of(&values);
        }
        values.sort_by(f64::total_cmp);
        let (&largest, others) = values.split_last()?;
        let left_out = others.iter().map(|_| largest).chain(others.last().copied());
        Some(summarize(largest, values.iter().copied(), left_out))
    }
}

/// Describes a `value` that is not the mean of the repetitions' `values`. A single repetition can decide a percentile or a
/// maximum, so the spread of `values` alone would claim too much certainty. The jackknife finds that out from `left_out`: the
/// value without each repetition in turn (B. Efron, The Jackknife, the Bootstrap and Other Resampling Plans, 1982). It sees
/// nothing if all of them are in one bucket of a histogram, so the larger of both spreads counts.
fn summarize(
    value: f64,
    values: impl IntoIterator<Item = f64>,
    left_out: impl IntoIterator<Item = f64>,
) -> Summary {
    let values: Vec<f64> = values.into_iter().collect();
    let left_out: Vec<f64> = left_out.into_iter().collect();
    let spread = |values: &[f64]| Summary::of(values).map_or(0.0, |one| one.standard_deviation);
    let jackknife = spread(&left_out) * left_out.len().saturating_sub(1) as f64;
    Summary {
        count: values.len(),
        mean: value,
        standard_deviation: spread(&values).max(jackknife),
        min: values.iter().copied().fold(value, f64::min),
        max: values.iter().copied().fold(value, f64::max),
    }
}

impl<'a> Scope<'a> {
    /// All requests of all phases.
    pub const ALL: Self = Self {
        phase: None,
        operation: None,
        space: None,
    };

    pub fn phase(name: &'a str) -> Self {
        let phase = Some(name);
        Self { phase, ..Self::ALL }
    }

    /// Narrows the scope to one operation. It has the measures for which [`PhaseMeasure::is_of_operation`] holds.
    pub fn operation(self, name: &'a str) -> Self {
        let operation = Some(name);
        Self { operation, ..self }
    }

    /// Narrows the scope to one key space. It has the measures for which [`PhaseMeasure::is_of_space`] holds.
    pub fn space(self, name: &'a str) -> Self {
        let space = Some(name);
        Self { space, ..self }
    }

    /// Whether the scope is all requests of one phase.
    pub fn is_whole_phase(self) -> bool {
        self.phase.is_some() && self.operation.is_none() && self.space.is_none()
    }

    pub fn metric(self, measure: PhaseMeasure) -> Selector<'a> {
        Selector::Requests(self, measure)
    }

    /// Returns the phases of `repetitions` that are in the scope.
    pub fn phases<'r>(
        self,
        repetitions: impl IntoIterator<Item = &'r Repetition>,
    ) -> impl Iterator<Item = &'r PhaseRecord> {
        let phases = repetitions.into_iter().flat_map(|one| &one.phases);
        phases.filter(move |phase| self.phase.is_none_or(|name| name == phase.name))
    }

    /// The place of the scope's single phase in `repetition`.
    fn index(self, repetition: &Repetition) -> Option<usize> {
        repetition
            .phases
            .iter()
            .position(|phase| Some(phase.name.as_str()) == self.phase)
    }

    /// Returns the merged latencies, from which several metrics can be read at the cost of one.
    pub fn latencies<'r>(
        self,
        repetitions: impl IntoIterator<Item = &'r Repetition>,
    ) -> Option<Times> {
        Times::merged(self.phases(repetitions).filter_map(|one| self.latency(one)))
    }

    /// Like [`Self::latencies`], for the times until published messages were delivered.
    pub fn deliveries<'r>(
        self,
        repetitions: impl IntoIterator<Item = &'r Repetition>,
    ) -> Option<Times> {
        let records = self.phases(repetitions);
        Times::sum(records.filter_map(|phase| Times::of_deliveries(phase.fan_out.as_ref()?)))
    }

    fn times<'r>(
        self,
        measure: PhaseMeasure,
        repetitions: impl IntoIterator<Item = &'r Repetition>,
    ) -> Option<Times> {
        match measure.topic() {
            Topic::Delivery => self.deliveries(repetitions),
            Topic::Connect => Times::merged(
                self.phases(repetitions)
                    .filter_map(|phase| phase.connect.as_ref()),
            ),
            Topic::TlsHandshake => Times::merged(
                self.phases(repetitions)
                    .filter_map(|phase| phase.tls_handshake.as_ref()),
            ),
            _ => self.latencies(repetitions),
        }
    }

    fn latency(self, phase: &PhaseRecord) -> Option<&Latency> {
        match self.operation {
            None => Some(&phase.latency),
            // A phase with a single operation does not store its latency twice.
            Some(name) if phase.latency_by_kind.is_empty() => {
                let has_it = self.phase.is_some() || phase.operations_by_kind.contains_key(name);
                has_it.then_some(&phase.latency)
            }
            Some(name) => phase.latency_by_kind.get(name),
        }
    }

    fn replies(self, phase: &PhaseRecord) -> u64 {
        match self.operation {
            None => phase.operations,
            Some(name) => phase.operations_by_kind.get(name).copied().unwrap_or(0),
        }
    }

    /// `None` if the reads of the key space may be among those that `phase` has for no key space. A scaled-down simulation leaves out
    /// the spaces of which it has too few keys.
    fn known_reads(self, phase: &PhaseRecord, repetition: &Repetition) -> Option<Reads> {
        let by_space = &phase.reads_by_space;
        // Scaling has rounded each count.
        let assigned: u64 = by_space
            .values()
            .map(|reads| reads.hits + reads.misses + 1)
            .sum();
        let is_left_out = repetition.key_share.is_some()
            && self.space.is_some_and(|name| !by_space.contains_key(name))
            && assigned + 1 < phase.hits + phase.misses;
        (!is_left_out).then(|| self.reads(phase))
    }

    fn reads(self, phase: &PhaseRecord) -> Reads {
        let (hits, misses) = (phase.hits, phase.misses);
        match self.space {
            None => Reads { hits, misses },
            Some(name) => phase.reads_by_space.get(name).copied().unwrap_or_default(),
        }
    }
}

fn made_up_share(phases: &[&PhaseRecord]) -> Option<f64> {
    let all = phases.iter().filter_map(|phase| phase.refills);
    let sum = all.reduce(|sum, one| sum.zip(one, u64::saturating_add))?;
    Some(sum.made_up as f64 / sum.sent().max(1) as f64)
}

fn of_checks(scope: Scope<'_>, measure: PhaseMeasure, phases: &[&PhaseRecord]) -> Option<f64> {
    let all = phases.iter().flat_map(|phase| &phase.replies);
    let own = all.filter(|one| scope.operation.is_none_or(|name| name == one.operation));
    let passed = own
        .filter_map(|one| one.passed)
        .reduce(super::counts::Merge::merged)?;
    match measure {
        PhaseMeasure::Checks => passed.share(),
        _ => Some(passed.all.saturating_sub(passed.some) as f64),
    }
}

fn left_out_share(phases: &[&PhaseRecord]) -> Option<f64> {
    let all = phases.iter().filter_map(|phase| phase.left_out);
    all.reduce(super::counts::Merge::merged)?.share()
}

fn of_requests(scope: Scope<'_>, measure: PhaseMeasure, repetition: &Repetition) -> Option<f64> {
    let phases: Vec<&PhaseRecord> = scope.phases([repetition]).collect();
    let total = |count: &dyn Fn(&PhaseRecord) -> Option<u64>| {
        let counts = phases.iter().filter_map(|phase| count(phase));
        counts.reduce(u64::saturating_add)
    };
    let sum = |count: &dyn Fn(&PhaseRecord) -> Option<u64>| Some(total(count)? as f64);
    // What cannot be added up has no value for several phases together.
    let single = || phases.first().filter(|_| scope.phase.is_some());
    let census = || single()?.drawn.as_ref()?.census;
    let recovery = || repetition.recovery_in(single()?);
    let hits = || total(&|phase| Some(scope.known_reads(phase, repetition)?.hits));
    let misses = || total(&|phase| Some(scope.known_reads(phase, repetition)?.misses));
    if let Some(value) = single().and_then(|phase| of_steady_state(scope, measure, phase)) {
        return Some(value);
    }
    match measure {
        PhaseMeasure::Operations => sum(&|phase| Some(scope.replies(phase))),
        PhaseMeasure::Throughput => throughput(&phases),
        PhaseMeasure::HighestRate => single()?.search.as_ref()?.highest_rate,
        PhaseMeasure::CpuPerRequest => cpu_per_request(&phases),
        PhaseMeasure::Errors => sum(&|phase| Some(phase.failed())),
        PhaseMeasure::ErrorRate => {
            let due = sum(&|phase| Some(phase.due)).filter(|due| *due > 0.0)?;
            Some(sum(&|phase| Some(phase.failed()))? / due)
        }
        PhaseMeasure::Unanswered => sum(&|phase| Some(phase.unanswered())),
        PhaseMeasure::Hits => Some(hits()? as f64),
        PhaseMeasure::Misses => Some(misses()? as f64),
        PhaseMeasure::MissRate => miss_rate(scope, single()?, misses()?),
        PhaseMeasure::MissingFields => sum(&|phase| Some(phase.missing_fields)),
        PhaseMeasure::Refills => sum(&|phase| Some(phase.refills?.sent())),
        PhaseMeasure::MadeUpRefills => made_up_share(&phases),
        PhaseMeasure::LeftOut => left_out_share(&phases),
        PhaseMeasure::HitRatio => {
            let (hits, misses) = (hits()?, misses()?);
            Reads { hits, misses }.hit_ratio()
        }
        PhaseMeasure::Distinct => Some(census()?.distinct as f64),
        PhaseMeasure::HottestShare => Some(census()?.hottest_share),
        PhaseMeasure::Exponent => census()?.exponent,
        PhaseMeasure::IdealHitRatio => Some(single()?.drawn.as_ref()?.ideal?.hit_ratio),
        PhaseMeasure::BusiestNodeShare
        | PhaseMeasure::BusiestNodeRate
        | PhaseMeasure::MovedKeys
        | PhaseMeasure::ReplicaLagMean
        | PhaseMeasure::ReplicaLagMax => of_nodes(measure, single()?),
        PhaseMeasure::Recovery => Some(recovery()?.first_success_s.unwrap_or(f64::INFINITY)),
        PhaseMeasure::RecoveryOldRate => Some(recovery()?.old_rate_s.unwrap_or(f64::INFINITY)),
        _ if measure.topic() == Topic::Application && measure != PhaseMeasure::PeakQueries => {
            of_application(measure, single()?)
        }
        PhaseMeasure::Delivered => sum(&|phase| Some(phase.fan_out.as_ref()?.delivered)),
        PhaseMeasure::Lost => sum(&|phase| Some(all_deliveries(phase)?.lost)),
        PhaseMeasure::Undetermined => sum(&|phase| Some(all_deliveries(phase)?.undetermined)),
        PhaseMeasure::OutOfOrder => sum(&|phase| Some(phase.fan_out.as_ref()?.out_of_order)),
        _ if measure.topic() == Topic::Checks => of_checks(scope, measure, &phases),
        _ if measure.goal().is_some() => {
            time_to::value(measure, repetition, scope.index(repetition)?)
        }
        _ if measure.is_momentary() => of_moment(measure, single()?),
        _ if measure.definition().combine == Combine::Pooled => {
            scope.times(measure, [repetition])?.value(measure)
        }
        _ => of_totals(measure, &phases),
    }
}

/// The counts of a computed phase are rounded, which would make the figures of rarely read keys coarse.
fn of_steady_state(scope: Scope<'_>, measure: PhaseMeasure, phase: &PhaseRecord) -> Option<f64> {
    let state = phase
        .steady_state
        .as_ref()
        .filter(|state| state.relation == Relation::Computed)?;
    let space = state
        .spaces
        .iter()
        .find(|space| Some(space.name.as_str()) == scope.space);
    match measure {
        PhaseMeasure::HitRatio if scope.operation.is_none() => {
            space.map_or(state.hit_ratio, |space| space.hit_ratio)
        }
        PhaseMeasure::MissRate => Some(state.misses_per_s),
        _ => None,
    }
}

/// The rate of a whole phase includes the misses of parallel phases, because it stands for the load on the database.
fn miss_rate(scope: Scope<'_>, phase: &PhaseRecord, misses: u64) -> Option<f64> {
    let parallel = if scope.space.is_none() {
        phase.parallel_misses
    } else {
        0
    };
    let elapsed_s = phase.cache_elapsed_s();
    (elapsed_s > 0.0).then(|| misses.saturating_add(parallel) as f64 / elapsed_s)
}

fn of_application(measure: PhaseMeasure, phase: &PhaseRecord) -> Option<f64> {
    let application = phase.application.as_ref()?;
    Some(match measure {
        PhaseMeasure::CacheErrors => application.cache_errors as f64,
        PhaseMeasure::Queries => application.queries as f64,
        PhaseMeasure::AskedQueries => application.asked_queries? as f64,
        PhaseMeasure::SlowShare if phase.due == 0 => return None,
        PhaseMeasure::SlowShare => application.slow_requests? as f64 / phase.due as f64,
        PhaseMeasure::DuplicateQueries => application.duplicate_queries as f64,
        PhaseMeasure::StaleReads => application.stale_reads? as f64,
        PhaseMeasure::StaleAgeMax => application.stale_age.max_s,
        PhaseMeasure::CacheMemory => {
            application.memory.local_bytes as f64 + application.memory.shared_bytes as f64
        }
        _ => return None,
    })
}

/// Returns a measure of bytes, transactions or connections, and `None` for any other.
fn of_totals(measure: PhaseMeasure, phases: &[&PhaseRecord]) -> Option<f64> {
    let sum = |count: fn(&PhaseRecord) -> Option<u64>| {
        let counts = phases.iter().filter_map(|phase| count(phase));
        Some(counts.reduce(u64::saturating_add)? as f64)
    };
    let divided = |part: f64, whole: f64| (whole > 0.0).then(|| part / whole);
    let sent = || sum(|phase| Some(phase.bytes?.sent));
    let received = || sum(|phase| Some(phase.bytes?.received));
    let transactions = || sum(|phase| Some(phase.transactions?.count));
    let aborts = || sum(|phase| Some(phase.transactions?.aborts));
    match measure {
        PhaseMeasure::BytesSent => sent(),
        PhaseMeasure::BytesReceived => received(),
        PhaseMeasure::BytesSentPerSecond => divided(sent()?, elapsed_s(phases)),
        PhaseMeasure::BytesReceivedPerSecond => divided(received()?, elapsed_s(phases)),
        PhaseMeasure::ByteMissRatio => {
            let missed = sum(|phase| Some(phase.value_bytes?.misses))?;
            divided(missed, missed + sum(|phase| Some(phase.value_bytes?.hits))?)
        }
        PhaseMeasure::Transactions => transactions(),
        PhaseMeasure::Aborts => aborts(),
        PhaseMeasure::AbortRatio => divided(aborts()?, transactions()?),
        PhaseMeasure::Connections => sum(|phase| Some(phase.connect.as_ref()?.count)),
        PhaseMeasure::Corrupt => sum(|phase| Some(phase.verified?.corrupt)),
        PhaseMeasure::Foreign => sum(|phase| Some(phase.verified?.foreign)),
        PhaseMeasure::Duplicates => sum(|phase| Some(phase.applied?.duplicates)),
        _ => None,
    }
}

fn of_moment(measure: PhaseMeasure, phase: &PhaseRecord) -> Option<f64> {
    let count = match measure {
        PhaseMeasure::PeakMisses => phase.peak_misses.as_ref()?.count,
        PhaseMeasure::PeakErrors => phase.peak_errors.as_ref()?.count,
        PhaseMeasure::PeakQueries => phase.peak_queries.as_ref()?.count,
        PhaseMeasure::PeakLength => phase.lengths.as_ref()?.peak,
        PhaseMeasure::FinalLength => phase.lengths.as_ref()?.last,
        _ => return of_stalls(measure, phase.stalls.as_ref()?),
    };
    Some(count as f64)
}

pub(super) fn of_stalls(measure: PhaseMeasure, stalls: &Stalls) -> Option<f64> {
    match measure {
        PhaseMeasure::Stalls => Some(stalls.total().count as f64),
        PhaseMeasure::StalledTime => Some(stalls.total().length_s),
        PhaseMeasure::LongestStall => Some(stalls.longest().map_or(0.0, |stall| stall.length_s)),
        _ => None,
    }
}

fn of_nodes(measure: PhaseMeasure, phase: &PhaseRecord) -> Option<f64> {
    match measure {
        PhaseMeasure::BusiestNodeShare => phase.cluster.as_ref()?.busiest_share(),
        PhaseMeasure::BusiestNodeRate => {
            Some(phase.operations as f64 / phase.cluster.as_ref()?.most_cpu_s()?)
        }
        PhaseMeasure::MovedKeys => phase.moved_keys?.share(),
        PhaseMeasure::ReplicaLagMean => Some(phase.replica_lag?.mean.as_secs_f64()),
        PhaseMeasure::ReplicaLagMax => Some(phase.replica_lag?.longest.as_secs_f64()),
        _ => None,
    }
}

fn of_run(measure: RunMeasure, repetition: &Repetition) -> Option<f64> {
    let survival = repetition.survival.as_ref();
    let fates = |group| repetition.fates.as_ref()?.of_group(group);
    let last = repetition.samples.last();
    // The memory is 0 if the server does not report it, and for a simulated cache whose size is a number of keys.
    let known = |bytes: u64| (bytes > 0).then_some(bytes as f64);
    match measure {
        RunMeasure::GroupSurvival(group) => survival?.groups.get(group)?.share(),
        RunMeasure::Fidelity => Some(survival?.fidelity),
        RunMeasure::Survivors => Some(survival?.present as f64),
        RunMeasure::GroupSurvivors(group) => Some(survival?.groups.get(group)?.present as f64),
        RunMeasure::LostWrites => Some(repetition.lost_writes()? as f64),
        RunMeasure::EvictedKeys => Some(last?.evicted_keys as f64),
        RunMeasure::FullResyncs => Some(repetition.full_resyncs? as f64),
        RunMeasure::UsedMemory => {
            let samples = repetition.samples.iter();
            known(samples.map(|sample| sample.used_memory_bytes).max()?)
        }
        RunMeasure::ResidentMemory => known(
            repetition
                .resident_samples()
                .map(|one| one.rss_bytes)
                .max()?,
        ),
        RunMeasure::Fragmentation => {
            Some(repetition.resident_samples().next_back()?.fragmentation())
        }
        RunMeasure::FinalMemory => known(last?.used_memory_bytes),
        RunMeasure::BytesPerKey => {
            let last = last.filter(|last| last.keys > 0)?;
            Some(known(last.used_memory_bytes)? / last.keys as f64)
        }
        RunMeasure::PresentShare(group) => fates(group)?.keys.share(Fate::Present),
        RunMeasure::EvictedShare(group) => fates(group)?.keys.share(Fate::Evicted),
        RunMeasure::ExpiredShare(group) => fates(group)?.keys.share(Fate::Expired),
        RunMeasure::DeletedShare(group) => fates(group)?.keys.share(Fate::Deleted),
        RunMeasure::RefusedShare(group) => fates(group)?.keys.share(Fate::Refused),
        RunMeasure::EvictionAge(of) => fates(of.group)?
            .eviction_age
            .as_ref()?
            .percentile_s(of.percent),
        RunMeasure::FirstUseMisses(group) => fates(group)?.misses.share(MissCause::FirstUse),
        RunMeasure::EvictedMisses(group) => fates(group)?.misses.share(MissCause::Evicted),
        RunMeasure::ExpiredMisses(group) => fates(group)?.misses.share(MissCause::Expired),
        RunMeasure::DeletedMisses(group) => fates(group)?.misses.share(MissCause::Deleted),
        RunMeasure::RefusedMisses(group) => fates(group)?.misses.share(MissCause::Refused),
    }
}

/// Returns the replies per second. Pauses between phases do not count as time, and parallel phases count once. A simulation
/// takes no time, and has no throughput.
fn throughput(phases: &[&PhaseRecord]) -> Option<f64> {
    if let [phase] = phases {
        return (phase.elapsed_s > 0.0).then_some(phase.throughput);
    }
    let operations: f64 = phases.iter().map(|phase| phase.operations as f64).sum();
    let elapsed_s = elapsed_s(phases);
    (elapsed_s > 0.0).then(|| operations / elapsed_s)
}

/// Returns the time in which at least one of the `phases` ran.
fn elapsed_s(phases: &[&PhaseRecord]) -> f64 {
    let (mut elapsed_s, mut until_s) = (0.0, 0.0_f64);
    for phase in phases {
        let end_s = phase.started_s + phase.elapsed_s;
        elapsed_s += (end_s - phase.started_s.max(until_s)).max(0.0);
        until_s = until_s.max(end_s);
    }
    elapsed_s
}

/// Returns the server's CPU time per reply, if it is known for all `phases` that had replies.
fn cpu_per_request(phases: &[&PhaseRecord]) -> Option<f64> {
    let answered = || phases.iter().filter(|phase| phase.operations > 0);
    let cpu_s: f64 = answered()
        .map(|phase| phase.server_cpu_s)
        .sum::<Option<_>>()?;
    let replies: f64 = answered().map(|phase| phase.operations as f64).sum();
    // No request is free: 0 comes from a server that does not count, or whose clock is too coarse for the phase.
    (cpu_s > 0.0).then(|| cpu_s / replies)
}

/// Returns the deliveries of a phase, unless some are unknown because a part of the run is missing.
fn all_deliveries(phase: &PhaseRecord) -> Option<&FanOutRecord> {
    phase.fan_out.as_ref().filter(|one| !one.is_partial)
}

/// Returns the names of the phases that sent requests, in the order in which they ran.
pub fn phase_names<'r>(repetitions: impl IntoIterator<Item = &'r Repetition>) -> Vec<&'r str> {
    let phases = Scope::ALL.phases(repetitions);
    let loads = phases.filter(|phase| phase.due > 0 || phase.operations > 0);
    distinct(loads.map(|phase| phase.name.as_str()))
}

#[cfg(test)]
mod tests {
    use hdrhistogram::Histogram;

    use super::*;
    use crate::stats::welch::difference_interval;

    /// A variant whose repetitions have one phase, each with 1,000 requests of 1 µs and this number of requests of 1 ms.
    fn with_stalls(stalls: &[u64]) -> VariantRecord {
        let repetition = |stalled: &u64| {
            let mut histogram = Histogram::new(3).unwrap();
            histogram.record_n(1000, 1000).unwrap();
            if *stalled > 0 {
                histogram.record_n(1_000_000, *stalled).unwrap();
            }
            let phase = PhaseRecord {
                name: "mix".to_owned(),
                latency: Latency::of(&histogram),
                ..PhaseRecord::default()
            };
            Repetition {
                phases: vec![phase],
                ..Repetition::default()
            }
        };
        VariantRecord {
            label: "run".to_owned(),
            directives: Vec::new(),
            repetitions: stalls.iter().map(repetition).collect(),
        }
    }

    #[test]
    fn a_percentile_that_one_repetition_decides_is_no_sure_change() {
        let p99 = Scope::phase("mix").metric(PhaseMeasure::LatencyPercentile(99.0));
        let calm = p99.summary(&with_stalls(&[0; 10])).unwrap();
        let change = |stalls: &[u64]| {
            let summary = p99.summary(&with_stalls(stalls)).unwrap();
            assert!((summary.mean - 1e-3).abs() < 1e-6, "{summary:?}");
            difference_interval(&calm, &summary, 0.95).unwrap()
        };
        assert!(change(&[0, 0, 0, 0, 200, 0, 0, 0, 0, 0]).0 < 0.0);
        assert!(change(&[20; 10]).0 > 0.9e-3);
    }

    #[test]
    fn a_simulation_has_no_throughput() {
        let mut variant = with_stalls(&[0]);
        let throughput = Scope::phase("mix").metric(PhaseMeasure::Throughput);
        assert_eq!(throughput.value(&variant), None);
        let phase = &mut variant.repetitions[0].phases[0];
        (phase.elapsed_s, phase.throughput) = (2.0, 500.0);
        assert_eq!(throughput.value(&variant), Some(500.0));
    }

    #[test]
    fn what_was_not_measured_has_no_value() {
        let (empty, without_reads) = (with_stalls(&[]), with_stalls(&[0]));
        for measure in PhaseMeasure::usual() {
            let value = |phase, variant| Scope::phase(phase).metric(measure).value(variant);
            assert_eq!(value("mix", &empty), None, "{measure:?}");
            assert_eq!(value("other", &without_reads), None, "{measure:?}");
        }
        for measure in RunMeasure::all() {
            assert_eq!(Selector::Run(measure).value(&without_reads), None);
        }
        let hit_ratio = Scope::ALL.metric(PhaseMeasure::HitRatio);
        assert_eq!(hit_ratio.value(&without_reads), None);
    }
}
