//! Failed requests meet no limit for latency. A server refuses a request faster than it executes one, and the histograms contain both.

use cachebench_model::error_reply::is_of_write;
use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::plan::{Comparison, Expectation, Plan};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{PhaseRecord, VariantRecord};

/// The shares of some requests that have failed.
#[derive(Debug, Clone, Copy)]
struct Shares {
    refused: f64,
    unanswered: f64,
}

/// Returns the share of failed requests if `expectation` limits a latency, and is missed when they count as slower than all others.
pub fn missed(plan: &Plan, expectation: &Expectation, variant: &VariantRecord) -> Option<f64> {
    let [left, right] = expectation.sides;
    let (limited, limit) = match expectation.comparison {
        Comparison::Less | Comparison::AtMost => (left, right),
        Comparison::Greater | Comparison::AtLeast => (right, left),
        Comparison::Equal | Comparison::NotEqual => return None,
    };
    let Side::Metric(AnyMetric::Phase(phase, part, measure)) = limited else {
        return None;
    };
    let shares = shares(plan, phase, part, variant)?;
    let failed = (shares.refused + shares.unanswered).min(1.0);
    (failed > 0.0).then_some(())?;
    let value = |metric| Selector::of(plan, metric)?.value(variant);
    let of_phase = |measure| value(AnyMetric::Phase(phase, part, measure));
    // The histogram does not say which requests were refused, so they are taken to be its fastest. Those without a reply are among
    // its slowest already.
    let percentile = |at: f64, measure: fn(f64) -> PhaseMeasure| match at + 100.0 * failed {
        beyond if beyond > 100.0 + 1e-9 => Some(f64::INFINITY),
        _ => of_phase(measure((at + 100.0 * shares.refused).min(100.0))),
    };
    let seconds = match measure {
        PhaseMeasure::LatencyPercentile(at) => percentile(at, PhaseMeasure::LatencyPercentile)?,
        PhaseMeasure::DeliveryPercentile(at) => percentile(at, PhaseMeasure::DeliveryPercentile)?,
        PhaseMeasure::LatencyMax | PhaseMeasure::DeliveryMax => f64::INFINITY,
        // The time of all requests, shared by those that succeeded.
        PhaseMeasure::LatencyMean => of_phase(measure)? / (1.0 - failed),
        _ => return None,
    };
    let limit = match limit {
        Side::Number(number) => number,
        Side::Metric(metric) => value(metric)?,
    };
    (seconds > limit).then_some(failed)
}

/// Errors are not counted by operation. An operation gets an even share of those that it can have caused.
fn shares(plan: &Plan, phase: usize, part: Part, variant: &VariantRecord) -> Option<Shares> {
    let phase = plan.phases.get(phase)?;
    let total = |count: &dyn Fn(&PhaseRecord) -> u64| -> f64 {
        let records = Scope::phase(&phase.name).phases(&variant.repetitions);
        records.map(|record| count(record) as f64).sum()
    };
    let requests = total(&|record| record.due).max(1.0);
    let unanswered = total(&PhaseRecord::unanswered);
    let refused = total(&PhaseRecord::failed) - unanswered;
    let refused = match part {
        Part::Whole | Part::Space(_) => refused / requests,
        Part::Operation(index) => {
            let operations = &phase.load()?.operations;
            let of_writes = total(&|one| {
                let kinds = one
                    .errors
                    .iter()
                    .filter(|(kind, _)| is_of_write(kind.as_bytes()));
                kinds.map(|(_, count)| count).sum()
            });
            let writing = operations.iter().filter(|one| !one.only_reads());
            let writes = writing.map(|one| {
                total(&|all| all.operations_by_kind.get(&one.name).copied().unwrap_or(0))
            });
            let of_own_kind = match operations.get(index)?.only_reads() {
                true => 0.0,
                false => of_writes / writes.sum::<f64>().max(1.0),
            };
            (refused - of_writes) / requests + of_own_kind
        }
    };
    Some(Shares {
        refused,
        unanswered: unanswered / requests,
    })
}
