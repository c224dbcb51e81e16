//! Counts failed requests, wrong values, failed checks, and lost writes and deliveries.

use std::collections::BTreeSet;
use std::fmt;

use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{ApplicationAction, Operation, Plan, Ttl};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;
use cachebench_support::words::counted;

/// The errors by which a server says that it accepts no writes.
pub(crate) const REFUSALS: [&str; 3] = ["OOM", "MISCONF", "NOREPLICAS"];
/// A sentence names so many kinds of errors.
const KINDS_MAX: usize = 3;

/// A kind of failure. The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failure {
    CorruptValues,
    ForeignValues,
    LostWrites,
    UnreadKeys,
    Requests,
    LostDeliveries,
    CacheErrors,
    FailedChecks,
    Duplicates,
}

const OF_PHASES: [(Failure, PhaseMeasure); 7] = [
    (Failure::CorruptValues, PhaseMeasure::Corrupt),
    (Failure::ForeignValues, PhaseMeasure::Foreign),
    (Failure::Requests, PhaseMeasure::Errors),
    (Failure::LostDeliveries, PhaseMeasure::Lost),
    (Failure::CacheErrors, PhaseMeasure::CacheErrors),
    (Failure::FailedChecks, PhaseMeasure::FailedChecks),
    (Failure::Duplicates, PhaseMeasure::Duplicates),
];

/// The failures of one kind in a variant, and in one of its phases if `metric` has one.
#[derive(Debug, Clone, PartialEq)]
pub struct Failures {
    pub failure: Failure,
    /// The index of the variant.
    pub variant: usize,
    /// The metric with which a user limits them.
    pub metric: AnyMetric,
    /// Their number in the worst repetition.
    pub count: u64,
    /// The kinds of errors of failed requests.
    pub kinds: BTreeSet<String>,
}

/// The worst kind comes first, and within a kind the largest number.
pub(super) fn all(recording: &Recording) -> Vec<Failures> {
    let mut found = Vec::new();
    for (index, variant) in recording.variants.iter().enumerate() {
        let plan = recording.experiment.plan(index);
        let mut note = |failure, metric, count, kinds| {
            found.push(Failures {
                failure,
                variant: index,
                metric,
                count,
                kinds,
            })
        };
        for (phase, planned) in plan.phases.iter().enumerate() {
            let metric = |measure| AnyMetric::Phase(phase, Part::Whole, measure);
            for (failure, measure) in OF_PHASES {
                let count = count(plan, variant, metric(measure));
                match failure {
                    _ if count == 0 => {}
                    Failure::CacheErrors if stops_cache(plan, phase) => {}
                    Failure::Requests => {
                        let records = || {
                            variant
                                .phases()
                                .filter(|record| record.name == planned.name)
                        };
                        // A limit for unanswered requests says nothing about error replies, but one for `errors` covers both.
                        let are_unanswered =
                            records().all(|record| record.failed() == record.unanswered());
                        let measure = if are_unanswered {
                            PhaseMeasure::Unanswered
                        } else {
                            measure
                        };
                        note(
                            failure,
                            metric(measure),
                            count,
                            records().flat_map(error_kinds).collect(),
                        );
                    }
                    _ => note(failure, metric(measure), count, BTreeSet::new()),
                }
            }
        }
        for (failure, count) in lost_writes(plan, variant) {
            note(
                failure,
                AnyMetric::Run(RunMeasure::LostWrites),
                count,
                BTreeSet::new(),
            );
        }
    }
    found.retain(|failures| failures.count > 0);
    found.sort_by_key(|failures| (failures.failure, std::cmp::Reverse(failures.count)));
    found
}

/// The writes that are known to be lost, and the keys that could not be read, each in the worst repetition.
fn lost_writes(plan: &Plan, variant: &VariantRecord) -> [(Failure, u64); 2] {
    let (mut most_lost, mut most_unread) = (0, 0);
    for repetition in &variant.repetitions {
        let unread = repetition
            .read_back
            .as_ref()
            .map_or(0, |found| found.unread);
        let lost = repetition.lost_writes().unwrap_or(0).saturating_sub(unread);
        most_lost = most_lost.max(lost).max(vanished(plan, repetition));
        most_unread = most_unread.max(unread);
    }
    [
        (Failure::LostWrites, most_lost),
        (Failure::UnreadKeys, most_unread),
    ]
}

/// The value of `metric` in the worst repetition of `variant`.
pub fn count(plan: &Plan, variant: &VariantRecord, metric: AnyMetric) -> u64 {
    let selector = Selector::of(plan, metric);
    let values = variant
        .repetitions
        .iter()
        .filter_map(|repetition| selector?.of_repetition(repetition));
    values.fold(0.0, f64::max) as u64
}

/// Names the errors of a phase. An error with the general code `ERR` and one of the database are quoted in full.
pub fn error_kinds(record: &PhaseRecord) -> impl Iterator<Item = String> {
    let replied = record.errors.iter().filter(|(_, count)| **count > 0);
    let named = replied.map(
        |(kind, _)| match (kind.as_str(), &record.unspecific_error) {
            ("ERR" | "database", Some(text)) => text.clone(),
            _ => kind.clone(),
        },
    );
    named.chain((record.in_flight > 0).then(|| "no reply before the phase ended".to_owned()))
}

/// Whether the workload itself takes the cache away from its application, in the phase with the index `phase` or before.
fn stops_cache(plan: &Plan, phase: usize) -> bool {
    let mut of_application = plan
        .application
        .iter()
        .flat_map(|application| &application.events);
    of_application.any(|event| {
        event.phase <= phase
            && matches!(
                event.action,
                ApplicationAction::KillCache | ApplicationAction::RestartCache
            )
    }) || plan.events.iter().any(|event| event.phase <= phase)
}

/// Returns the number of written keys that were missing at the end, if nothing but an event can have removed them. This finds
/// lost keys in runs that did not read them back.
fn vanished(plan: &Plan, repetition: &Repetition) -> u64 {
    let can_stay = plan.operations().all(Operation::only_adds)
        && plan
            .loads()
            .all(|load| load.ttl == Ttl::None && load.recorded.is_none())
        && repetition.maxmemory_bytes == 0
        && repetition
            .samples
            .iter()
            .all(|sample| sample.evicted_keys == 0 && sample.expired_keys == 0);
    match &repetition.survival {
        Some(keys) if can_stay && !repetition.events.is_empty() => {
            keys.written.saturating_sub(keys.present)
        }
        _ => 0,
    }
}

impl Failures {
    pub fn are_refusals(&self) -> bool {
        self.failure == Failure::Requests
            && !self.kinds.is_empty()
            && self
                .kinds
                .iter()
                .all(|kind| REFUSALS.contains(&kind.as_str()))
    }

    /// The head of their column in a table.
    pub fn title(&self) -> &'static str {
        match self.failure {
            Failure::CorruptValues => "corrupt values",
            Failure::ForeignValues => "values of another key",
            Failure::LostWrites => "lost writes",
            Failure::UnreadKeys => "unread keys",
            Failure::Requests if self.are_refusals() => "refused writes",
            Failure::Requests => "failed requests",
            Failure::LostDeliveries => "lost Pub/Sub messages",
            Failure::CacheErrors => "cache errors",
            Failure::FailedChecks => "failed checks",
            Failure::Duplicates => "duplicates",
        }
    }

    /// Such as ` (OOM and timeout)`.
    pub fn listed_kinds(&self) -> String {
        if self.kinds.is_empty() {
            return String::new();
        }
        let kinds: Vec<_> = self.kinds.iter().collect();
        format!(" ({})", format::list(&kinds, KINDS_MAX))
    }

    /// Where the user can look for the cause, unless the errors say that themselves.
    pub fn advice(&self) -> Option<&'static str> {
        match self.failure {
            Failure::CorruptValues | Failure::ForeignValues => Some(
                "Check whether other clients write to the keys of this workload; if not, the server returns wrong data",
            ),
            Failure::LostDeliveries => Some(
                "Check the server's log for failovers and closed connections. If it mentions output buffer limits, raise them, as in `client-output-buffer-limit pubsub 256mb 64mb 60`",
            ),
            _ => None,
        }
    }
}

impl fmt::Display for Failures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |noun| counted(self.count, noun);
        f.write_str(&match self.failure {
            Failure::CorruptValues => counted("read") + " returned a corrupt value",
            Failure::ForeignValues => counted("read") + " returned another key's value",
            // A write that a later one has replaced can be lost without a trace.
            Failure::LostWrites => {
                format!("the server lost at least {}", counted("acknowledged write"))
            }
            Failure::UnreadKeys => {
                counted("key") + " with acknowledged writes could not be read at the end"
            }
            Failure::Requests if self.are_refusals() => format!(
                "the server refused {}{}",
                counted("write"),
                self.listed_kinds()
            ),
            Failure::Requests => format!("{} failed{}", counted("request"), self.listed_kinds()),
            Failure::LostDeliveries => format!("subscribers missed {}", counted("message")),
            Failure::CacheErrors => {
                format!("the cache refused or did not answer {}", counted("command"))
            }
            Failure::FailedChecks => format!("the `check` failed for {}", counted("request")),
            Failure::Duplicates => format!(
                "the server applied {} without an acknowledgement",
                counted("increment")
            ),
        })
    }
}
