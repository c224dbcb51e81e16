//! The conditions of `stop_if`, such as `mix.p99 > 5ms after 10s`.

use std::time::Duration;

use crate::expression::{self, Expression};
use crate::problem::{TextProblem, problem_at};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::plan::{Comparison, Plan, Side, Unit};

/// A guess of how long the first few replies would decide a ratio, a rate or a percentile.
const DEFAULT_DELAY: Duration = Duration::from_secs(1);

/// A condition for one phase.
#[derive(Debug, Clone, PartialEq)]
pub struct StopCondition {
    pub text: String,
    pub phase: usize,
    pub measure: PhaseMeasure,
    pub comparison: Comparison,
    pub limit: f64,
    /// The time from the start of the phase to the first check.
    pub delay: Duration,
}

/// The conditions of all phases of `plan`.
pub fn conditions(plan: &Plan) -> Vec<StopCondition> {
    let parsed = plan
        .stop_if
        .iter()
        .filter_map(|text| parse(text, plan).ok());
    parsed.flatten().collect()
}

fn problem(text: &str, message: &str) -> TextProblem {
    problem_at(0, text.len(), message)
}

/// Returns one condition for each phase to which `text` applies.
pub(super) fn parse(text: &str, plan: &Plan) -> Result<Vec<StopCondition>, TextProblem> {
    let (comparison, delay) = match text.split_once(" after ") {
        Some((comparison, delay)) => (
            comparison,
            Some(crate::quantity::duration(delay.trim()).map_err(|why| problem(text, &why))?),
        ),
        None => (text, None),
    };
    let mut failure = match expression::parse(comparison, plan, None) {
        Ok(expression) => {
            let named = condition(text, expression, delay)?;
            return match obstacle(&named, plan) {
                Some(why) => Err(problem(text, why)),
                None => Ok(vec![named]),
            };
        }
        Err(failure) => failure,
    };
    let mut all = Vec::new();
    // Not even errors stop a warm-up of a fixed length.
    for (index, phase) in plan.phases.iter().enumerate() {
        if phase.load().is_some()
            && (!phase.is_warm_up || phase.lasts_until_steady)
            && phase.search.is_none()
        {
            match expression::parse(comparison, plan, Some(index)) {
                Ok(Expression {
                    left: Side::Metric(metric),
                    ..
                }) if phase.is_warm_up && !metric.is_failure() => {}
                Ok(expression) => all.push(condition(text, expression, delay)?),
                Err(of_phase) => failure = of_phase,
            }
        }
    }
    if all.is_empty() {
        Err(failure)
    } else {
        Ok(all)
    }
}

/// Why a condition cannot be checked for the phase that it names.
fn obstacle(condition: &StopCondition, plan: &Plan) -> Option<&'static str> {
    let phases = plan.phases.get(condition.phase..)?;
    if phases.first()?.search.is_some() {
        return Some("a search overloads the server on purpose; write the limit in its objective");
    }
    let is_parallel = phases.iter().take(2).any(|phase| phase.beside);
    (is_parallel && condition.measure != PhaseMeasure::PeakLength).then_some(
        "phases in `parallel` are counted together while they run; leave out the name of the phase",
    )
}

fn condition(
    text: &str,
    expression: Expression,
    delay: Option<Duration>,
) -> Result<StopCondition, TextProblem> {
    use PhaseMeasure::{
        ErrorRate, Errors, HitRatio, LatencyMean, LatencyPercentile, Misses, PeakLength, Throughput,
    };
    let Expression {
        left: Side::Metric(metric),
        comparison,
        right: Side::Number(limit),
    } = expression
    else {
        return Err(problem(
            text,
            "write a metric on the left and a number on the right, as in errors > 100",
        ));
    };
    let AnyMetric::Phase(
        phase,
        Part::Whole,
        measure @ (Errors | ErrorRate | Misses | HitRatio | Throughput | LatencyMean
        | LatencyPercentile(_) | PeakLength),
    ) = metric
    else {
        let message = "this metric is known only after a phase, so write it in `expect`; `stop_if` takes errors, error_rate, misses, \
                       hit_ratio, throughput, latency.mean, percentiles such as p99, and peak_length";
        return Err(problem(text, message));
    };
    // A count that is too high stays so.
    let is_final = measure.definition().unit == Unit::Count
        && matches!(comparison, Comparison::Greater | Comparison::AtLeast);
    let delay = delay.unwrap_or(if is_final {
        Duration::ZERO
    } else {
        DEFAULT_DELAY
    });
    Ok(StopCondition {
        text: text.to_owned(),
        phase,
        measure,
        comparison,
        limit,
        delay,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The index of each phase with the delay in seconds.
    fn delays(condition: &str) -> Result<Vec<(usize, u64)>, String> {
        let phases =
            "[ save: { warm_up: true }, read, parallel: [ save: { name: a }, read: { name: b } ] ]";
        let plan = crate::parse(&format!(
            "keys: 9\nphases: {phases}\nstop_if: [ {condition} ]"
        ));
        let all = conditions(plan.map_err(|problems| problems.to_string())?.first());
        Ok(all
            .iter()
            .map(|stop| (stop.phase, stop.delay.as_secs()))
            .collect())
    }

    #[test]
    fn a_condition_without_a_phase_applies_to_all_measured_ones() {
        assert_eq!(delays("errors > 5"), Ok(vec![(1, 0), (2, 0), (3, 0)]));
        assert_eq!(delays("hit_ratio < 50%"), Ok(vec![(1, 1), (3, 1)]));
        assert_eq!(delays("save.p99 > 1ms after 10s"), Ok(vec![(0, 10)]));
    }

    #[test]
    fn what_cannot_be_checked_is_refused() {
        for (condition, why) in [
            ("a.errors > 5", "counted together"),
            ("read.distinct > 5", "only after a phase"),
            ("5 < errors", "on the left"),
        ] {
            assert!(delays(condition).unwrap_err().contains(why), "{condition}");
        }
    }
}
