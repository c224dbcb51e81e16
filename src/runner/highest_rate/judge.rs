//! Judges one trial of a search: whether it has met the objective, and if not, whose fault that was.

use std::time::Duration;

use super::Conclusion;
use crate::distance::latency_limit_s;
use crate::warnings::{CROWDED, OFF};
use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, Topic};
use cachebench_model::plan::search::Search;
use cachebench_model::plan::{Expectation, Plan, Unit};
use cachebench_model::recording::bottleneck::Bottleneck;
use cachebench_model::recording::delay::Delay;
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::network::DISTANT_S;
use cachebench_model::recording::pauses::has_backlog;
use cachebench_model::recording::records::{
    FigureKind, Interval, Latency, PhaseRecord, Repetition, VariantRecord,
};
use cachebench_model::recording::search::{Limit, Purpose, SearchRecord, Trial};
use cachebench_model::recording::stalls::Stall;
use cachebench_model::recording::starved::{BUSY, fails_too_often};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::stats::format;
use cachebench_verdicts::gate::expectations::verdict;
use cachebench_workload::objectives::conditions_of;

/// A server that answers less than this share of the rate has not kept up, whatever the timeline says.
const ANSWERED_MIN: f64 = 0.75;
/// With less CPU time than this share, the load generator catches up after each wait for a core.
const WORKING: f64 = 0.25;
/// If it waits for a core for more than this share of the time, it also reads the replies late.
const STARVED: f64 = 0.2;
/// Such waits can look like a queue, but rarely lower the answered rate to this share.
const CLEARLY_LESS: f64 = 0.9;

pub(crate) struct Judge<'a> {
    plan: &'a Plan,
    search: &'a Search,
    conditions: Vec<Expectation>,
    /// The first time that the objective limits, with this limit.
    latency: Option<(AnyMetric, f64)>,
}

impl<'a> Judge<'a> {
    pub(crate) fn new(plan: &'a Plan, search: &'a Search) -> Self {
        let conditions = conditions_of(plan, search);
        let limited = conditions.iter().filter_map(|one| match one.sides {
            [Side::Metric(metric), Side::Number(limit)]
            | [Side::Number(limit), Side::Metric(metric)] => Some((metric, limit)),
            _ => None,
        });
        let latency = limited
            .into_iter()
            .find(|(metric, _)| metric.definition().unit == Unit::Seconds);
        Self {
            plan,
            search,
            conditions,
            latency,
        }
    }

    /// `record` and `timeline` are the results of a trial whose requests were scheduled for `length`.
    pub(crate) fn trial(
        &self,
        (purpose, rate): (Purpose, f64),
        length: Duration,
        record: PhaseRecord,
        timeline: &[Interval],
    ) -> Trial {
        let length_s = length.as_secs_f64();
        let backlog = has_backlog(
            timeline.iter(),
            record.started_s..record.started_s + length_s,
        );
        let answered = record.operations as f64 / record.due.max(1) as f64;
        let round_trip_s = record.latency.min_s;
        let answered_rate =
            rate * answered * length_s / (record.elapsed_s - round_trip_s).max(length_s);
        // At a very low rate, the last third of a trial can be without a request.
        let has_backlog = backlog.unwrap_or(rate * length_s >= 10.0);
        let kept_up = record.in_flight == 0 && !has_backlog && answered_rate >= ANSWERED_MIN * rate;
        let queued = record.queued as f64 > OFF * record.due as f64;
        let variant = alone(record.clone());
        let is_met = kept_up && self.holds(&variant);
        let deciding = self.deciding_stalls(&record);
        let stalls = deciding.iter().filter(|stall| !stall.is_own()).count() as u64;
        let is_own_fault =
            stalls == 0 && !deciding.is_empty() && answered_rate > CLEARLY_LESS * rate;
        // A busy machine changes neither these signs, nor a result that is not about time, such as the hit ratio.
        let has_server_sign =
            matches!(
                Bottleneck::of(&record, 1),
                Bottleneck::CpuQuota | Bottleneck::Link
            ) || self.latency.is_none() && record.failed() == 0 && !self.holds(&variant);
        let missed =
            (!is_met).then(
                || match self.cause(record, answered_rate / rate, kept_up, queued) {
                    _ if has_server_sign => Limit::Server,
                    Limit::Server if is_own_fault => Limit::Machine,
                    cause => cause,
                },
            );
        Trial {
            purpose,
            rate,
            answered_rate,
            latency_s: self
                .selector()
                .value(&variant)
                .filter(|seconds| seconds.is_finite()),
            kept_up,
            queued,
            missed,
            length_s,
            stalls: if missed == Some(Limit::Server) {
                stalls
            } else {
                0
            },
        }
    }

    /// Whether no rate can meet the objective, because neither a PING before the run nor any request of a trial was quick enough.
    pub(crate) fn is_below_round_trip(&self, record: &PhaseRecord) -> bool {
        let quickest_s = record.quickest_round_trip_s();
        let mut limits_s = self.conditions.iter().filter_map(latency_limit_s);
        quickest_s >= DISTANT_S && limits_s.any(|limit_s| limit_s < quickest_s)
    }

    /// The stalls that were long enough to miss the objective. There are none if the other requests have missed it too.
    fn deciding_stalls<'r>(&self, record: &'r PhaseRecord) -> Vec<&'r Stall> {
        let calm = record
            .stalls
            .as_ref()
            .and_then(|stalls| stalls.latency_without.clone());
        let is_missed_anyway = calm.is_some_and(|latency| {
            !self.holds(&alone(PhaseRecord {
                latency,
                in_flight: 0,
                stalls: Some(Default::default()),
                ..record.clone()
            }))
        });
        if is_missed_anyway {
            return Vec::new();
        }
        let limit_s = self.latency.map_or(0.0, |(_, limit_s)| limit_s);
        let stalls = record.listed_stalls().iter();
        stalls
            .filter(|stall| stall.longest_wait_s > limit_s)
            .collect()
    }

    /// The record of a search; without a `conclusion`, it has ended early.
    pub(crate) fn record(
        &self,
        trials: Vec<Trial>,
        conclusion: Option<Conclusion>,
        stall: Option<Stall>,
    ) -> SearchRecord {
        SearchRecord {
            objective: self.search.objective_text(),
            highest_rate: conclusion.map(|one| one.highest_rate),
            missed_rate: conclusion.and_then(|one| one.missed_rate),
            limit: conclusion.map(|one| one.limit),
            latency: match self.selector() {
                Selector::Requests(_, measure) => measure.title(),
                Selector::Run(_) => String::new(),
            },
            latency_limit_s: self.latency.map(|(_, limit)| limit),
            trials,
            stall,
            bottleneck: None,
        }
    }

    fn selector(&self) -> Selector<'_> {
        let own = self
            .latency
            .and_then(|(metric, _)| Selector::of(self.plan, metric));
        own.unwrap_or_else(|| {
            Scope::phase(&self.search.phase).metric(PhaseMeasure::LatencyPercentile(99.0))
        })
    }

    fn holds(&self, variant: &VariantRecord) -> bool {
        self.conditions
            .iter()
            .all(|one| verdict(self.plan, one, variant).held)
    }

    /// Whether the server has missed the limit for latency by more than the delays of the load generator explain.
    fn is_missed_anyway(&self, delay: Delay<'_>) -> bool {
        let Some((AnyMetric::Phase(_, part, measure), limit)) = self.latency else {
            return false;
        };
        let phase = delay.phase;
        let refused = phase.failed().saturating_sub(phase.unanswered());
        match (measure.topic(), part) {
            (Topic::Latency, Part::Whole) => {
                delay.of_server_s(measure) > limit || fails_too_often(phase, refused, measure)
            }
            // Only the phase as a whole has a service time.
            _ => (self.selector().value(&alone(phase.clone()))).is_some_and(|seconds| {
                phase.queued == 0 && seconds - delay.explained_s(measure) > limit
            }),
        }
    }

    /// `answered` is the share of the rate that was answered. Requests also wait for connections if the server is too slow, so only another trial can blame these.
    fn cause(&self, mut record: PhaseRecord, answered: f64, kept_up: bool, queued: bool) -> Limit {
        let thread_s = record.elapsed_s * record.client_threads.max(1) as f64;
        let working = record.client_busy_share();
        let delayed = record.client_delayed_s / thread_s;
        // A load generator without idle time also lets replies wait while it works.
        let away = if working + delayed > BUSY {
            working + delayed
        } else {
            delayed
        };
        let delay = Delay {
            phase: &record,
            waited_s: away * record.elapsed_s,
            is_local: self.plan.target.is_local(),
        };
        if self.is_missed_anyway(delay) {
            return Limit::Server;
        }
        if working > BUSY {
            return Limit::Generator;
        }
        if working > WORKING && working + delayed > BUSY {
            return if delayed > STARVED {
                Limit::Machine
            } else {
                Limit::Generator
            };
        }
        if !kept_up && delayed > STARVED && answered > CLEARLY_LESS {
            return Limit::Machine;
        }
        if !kept_up || record.failed() > 0 || self.latency.is_none() {
            return Limit::Server;
        }
        let is_out_of_reach =
            |service: &Latency| self.latency.is_some_and(|(_, limit)| service.min_s > limit);
        let Some(service_time) = record
            .service_time
            .take()
            .filter(|times| !is_out_of_reach(times))
        else {
            return Limit::Server;
        };
        record.latency = service_time;
        let is_late = !queued && self.holds(&alone(record));
        match is_late {
            _ if delayed > STARVED => Limit::Machine,
            true if delayed > CROWDED => Limit::Machine,
            true => Limit::Generator,
            false => Limit::Server,
        }
    }
}

fn alone(record: PhaseRecord) -> VariantRecord {
    let repetition = Repetition {
        phases: vec![record],
        ..Repetition::default()
    };
    VariantRecord {
        label: String::new(),
        directives: Vec::new(),
        repetitions: vec![repetition],
    }
}

/// Says what to change if the server was not the limit of the search in `phase`.
pub(crate) fn warning(variant: &str, phase: &str, conclusion: Conclusion) -> Option<Warning> {
    let rate = format::short(conclusion.missed_rate?);
    let why = match conclusion.limit {
        Limit::Server | Limit::Maximum => return None,
        Limit::Connections => {
            "requests waited for a free connection, and a higher rate met it with four times as many of them in flight. \
            Unless your real clients are as few, raise `clients` or `pipeline`"
        }
        Limit::Generator => {
            "cachebench could not send the requests in time. Use more `threads`, a larger `pipeline`, or a faster machine"
        }
        Limit::Machine => {
            "cachebench had to wait for a CPU core. Stop other programs, or run the server on another machine"
        }
    };
    let missed = match conclusion.highest_rate > 0.0 {
        true => format!("{rate} requests/s"),
        false => "At least one trial".to_owned(),
    };
    let text =
        format!("the server may allow a higher rate. {missed} missed the objective because {why}");
    Some(
        Warning::new(Kind::SearchLimited, text)
            .at(variant, Some(phase))
            .spoiling(&[FigureKind::Speed]),
    )
}
