//! Finds the phases in which other programs took the CPU from a run, so that its speed says nothing about the server.
//!
//! Linux tells how long a thread was ready, but had to wait for a core. Every recording has this time, so older ones are judged too.

use super::metric::{Scope, Selector};
use super::records::{FigureKind, PhaseRecord, Recording, VariantRecord, Verdict};
use super::search::Found;
use crate::model::plan::metric::{AnyMetric, Definition, PhaseMeasure, Topic};
use crate::model::plan::{Better, Comparison, Database};

/// A phase is starved if other programs delayed the load generator for this share of its time, and for at least this long.
const SHARE_MIN: f64 = 0.2;
const DELAY_MIN_S: f64 = 0.2;

/// The load generator and the server can both wait for a core, so a rate can fall by this factor more than one of them explains.
const RATE_MARGIN: f64 = 2.0;
const RUNNING_MIN: f64 = 0.05;

/// Whether a metric gets worse if the run has to wait for a core. CPU times do not.
pub(crate) fn suffers(metric: Definition) -> bool {
    metric.kind == FigureKind::Speed && !matches!(metric.topic, Topic::ServerCpu | Topic::Cluster)
}

/// Whether error replies alone make a phase miss every limit for this latency. An idle machine would not prevent them, except in
/// an application, whose errors include timeouts of its database.
fn is_refused_too_often(phase: &PhaseRecord, latency: PhaseMeasure) -> bool {
    let allowed = match latency {
        PhaseMeasure::LatencyPercentile(percentile) => 1.0 - percentile / 100.0,
        _ => 0.0,
    };
    let refused: f64 = phase.error_replies().map(|(_, count)| *count as f64).sum();
    phase.application.is_none() && refused > allowed * phase.due as f64
}

impl Recording {
    /// Returns the largest share of a phase for which the load generator waited for a core, if other programs starved it in any
    /// repetition. Without a `phase`, all count.
    pub(crate) fn starved(&self, variant: &VariantRecord, phase: Option<&str>) -> Option<f64> {
        let phases = phase
            .map_or(Scope::ALL, Scope::phase)
            .phases(&variant.repetitions);
        let is_local = self.plan.of_label(&variant.label).target.is_local();
        phases
            .filter_map(|one| self.starved_in(one, is_local))
            .reduce(f64::max)
    }

    /// `is_local` says whether the server ran on the machine of the load generator.
    pub(super) fn starved_in(&self, phase: &PhaseRecord, is_local: bool) -> Option<f64> {
        let delayed_s = phase.client_delayed_s / phase.client_threads.max(1) as f64;
        // The servers and the database of the run compete for the cores too, and an overloaded database is a result.
        let own_s = self.own_cpu_s(phase, is_local) / f64::from(self.machine.cores.max(1));
        let is_starved = delayed_s - own_s >= DELAY_MIN_S.max(SHARE_MIN * phase.elapsed_s);
        is_starved.then(|| (delayed_s / phase.elapsed_s).min(1.0))
    }

    /// Returns the CPU time that the servers and the database of a phase took on the machine of the load generator.
    fn own_cpu_s(&self, phase: &PhaseRecord, is_local: bool) -> f64 {
        let server_s = phase.server_cpu_s.filter(|_| is_local);
        let database = self
            .plan
            .application
            .as_ref()
            .map(|one| &one.origin.database);
        let query_s = match (database, &phase.application) {
            (Some(Database::Embedded { page_time } | Database::Spawn { page_time, .. }), _) => {
                page_time.as_secs_f64()
            }
            (Some(Database::Postgres { .. }), Some(record)) => record.query_time.min_s,
            _ => 0.0,
        };
        let queries = phase.application.as_ref().map_or(0, |one| one.queries);
        server_s.unwrap_or(0.0) + query_s * queries as f64
    }

    /// Whether an expectation was not met, but might have been on an idle machine.
    pub(crate) fn is_inconclusive(&self, verdict: &Verdict) -> bool {
        !verdict.held && self.may_have_starved(verdict) == Some(true)
    }

    fn may_have_starved(&self, verdict: &Verdict) -> Option<bool> {
        let expectation = self
            .plan
            .expect
            .iter()
            .find(|one| one.text == verdict.text)?;
        let variant = self
            .variants
            .iter()
            .find(|one| one.label == verdict.variant)?;
        let (left, right) = (verdict.left?, verdict.right?);
        let wants_less = match expectation.comparison {
            Comparison::Less | Comparison::AtMost => true,
            Comparison::Greater | Comparison::AtLeast => false,
            Comparison::Equal | Comparison::NotEqual => return None,
        };
        let [on_left, on_right] = expectation.sides.map(|side| side.metric());
        let explains = |metric: Option<AnyMetric>, value, limit, wants_less| {
            metric.and_then(|metric| self.explains(variant, metric, (value, limit), wants_less))
                == Some(true)
        };
        Some(
            explains(on_left, left, right, wants_less)
                || explains(on_right, right, left, !wants_less),
        )
    }

    /// Whether starvation can be the reason why the value of `metric` is on the wrong side of a limit.
    fn explains(
        &self,
        variant: &VariantRecord,
        metric: AnyMetric,
        (value, limit): (f64, f64),
        wants_less: bool,
    ) -> Option<bool> {
        let Selector::Requests(scope, measure) = Selector::of(&self.plan, metric)? else {
            return None;
        };
        let definition = measure.definition();
        let phase = self.plan.phases.get(metric.phase()?)?;
        if measure == PhaseMeasure::HighestRate {
            return Some(!wants_less && Found::is_spoilt(variant, &phase.name));
        }
        let share = self.starved(variant, Some(&phase.name))?;
        if !suffers(definition) || wants_less != (definition.better == Better::Lower) {
            return None;
        }
        let mut records = scope.phases(&variant.repetitions);
        let reachable = limit < value * RATE_MARGIN / (1.0 - share).max(RUNNING_MIN);
        Some(match measure {
            PhaseMeasure::Throughput => {
                reachable
                    && records.all(|one| {
                        one.offered_rate
                            .is_none_or(|rate| rate * RATE_MARGIN > limit)
                    })
            }
            PhaseMeasure::BytesSentPerSecond | PhaseMeasure::BytesReceivedPerSecond => reachable,
            PhaseMeasure::Operations
            | PhaseMeasure::Delivered
            | PhaseMeasure::BytesSent
            | PhaseMeasure::BytesReceived
            | PhaseMeasure::Transactions
            | PhaseMeasure::Connections => reachable && phase.load()?.until.elapsed().is_some(),
            PhaseMeasure::OutOfOrder | PhaseMeasure::Aborts | PhaseMeasure::AbortRatio => false,
            _ if definition.topic == Topic::Latency
                && records.any(|one| is_refused_too_often(one, measure)) =>
            {
                false
            }
            // A limit that not even the fastest request has met is out of reach on any machine.
            _ => scope
                .phases(&variant.repetitions)
                .any(|one| match &one.fan_out {
                    Some(messages) if definition.topic == Topic::Delivery => {
                        messages.transit.min_s <= limit
                    }
                    _ => one.service_time.as_ref().unwrap_or(&one.latency).min_s <= limit,
                }),
        })
    }
}
