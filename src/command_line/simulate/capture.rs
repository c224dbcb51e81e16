//! `cachebench simulate` of a capture: predicts the steady state of other sizes and policies with the model of `plan`.

use crate::command_line::terminal::long_step::LongStep;
use cachebench_model::plan::Capacity;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure};
use cachebench_model::plan::{Comparison, Side};
use cachebench_planning::loaded::Loaded;
use cachebench_report::figures::ExpectationFigures;
use cachebench_report::outlook::Prediction;
use cachebench_simulator::Policy;
use cachebench_simulator::choices::Size;
use cachebench_sizing::predict::outlook::Outlook;
use cachebench_sizing::words;
use cachebench_support::input::BadInput;
use cachebench_workload::{self as workload, objectives};

/// Returns the hit ratio that each of the conditions in `texts` asks for.
pub(crate) fn goals(texts: &[String]) -> anyhow::Result<Vec<f64>> {
    let plan = workload::parse(
        "{ keys: { count: 1 }, phases: [ read: { name: replay, count: 1, on_miss: set } ] }",
    )?;
    let goal = |text: &String| {
        let condition = objectives::objective("--objective", text, plan.first())?.pop();
        let ordered =
            condition.and_then(|condition| match (condition.comparison, condition.sides) {
                (Comparison::AtLeast | Comparison::Greater, [more, less])
                | (Comparison::AtMost | Comparison::Less, [less, more]) => Some((more, less)),
                (Comparison::Equal | Comparison::NotEqual, _) => None,
            });
        match ordered {
            Some((Side::Metric(AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)), Side::Number(goal))) => anyhow::Ok(goal),
            _ => Err(BadInput(format!(
                "--objective {text}: a capture predicts only hit ratios; write a lower limit, such as \"hit_ratio >= 90%\""
            ))
            .into()),
        }
    };
    texts.iter().map(goal).collect()
}

pub(crate) fn capacities(sizes: &[Size]) -> Result<Vec<Capacity>, BadInput> {
    let fixed = |size: &Size| {
        match size {
        Size::Fixed(capacity) => Ok(*capacity),
        _ => Err(BadInput("--capacity: a share needs a trace or a workload; for a capture, write a size such as 512mb".to_owned())),
    }
    };
    sizes.iter().map(fixed).collect()
}

pub(crate) fn policy_names(policies: &[Policy]) -> Result<Vec<String>, BadInput> {
    if let Some(policy) = policies
        .iter()
        .find(|policy| matches!(policy, Policy::Script(_)) || policy.text() != policy.name())
    {
        return Err(BadInput(format!(
            "--policy: {} needs a trace or a workload; `cachebench fit` writes one for a capture",
            policy.text()
        )));
    }
    match policies.contains(&Policy::Belady) {
        true => Err(BadInput("--policy: belady needs all future requests, which a capture does not have; leave it out".to_owned())),
        false => Ok(policies.iter().map(|policy| policy.name().to_owned()).collect()),
    }
}

/// Without `policies`, today's is compared with LRU and LFU.
pub(crate) fn outlook(
    loaded: &Loaded,
    policies: Vec<String>,
    sizes: &[Capacity],
    goal: Option<f64>,
) -> Result<Outlook, BadInput> {
    let predictor = LongStep::run("fitting a model of the traffic", false, || {
        loaded.fit(1.0, |_, predictor| match predictor.disagreement() {
            Some(disagreement) => Err(BadInput(disagreement.to_string())),
            None => Ok(predictor),
        })?
    });
    let predictor = match predictor {
        Ok(predictor) => predictor,
        Err(error) => return loaded.watched_alone(&policies, &error.0).ok_or(error),
    };
    let policies = if policies.is_empty() {
        predictor.usual_policies()
    } else {
        policies
    };
    let step = LongStep::begin("comparing the policies", false);
    let mut outlook = predictor.outlook(&policies, &|share| step.reached(share));
    if Prediction::new(&outlook, sizes.to_vec(), goal).depends_on_eviction() {
        outlook.unranked = predictor.deciding_guess(&policies);
    }
    Ok(outlook)
}

/// Checks the conditions in `texts`, which ask for the `goals`, in the cache that the answer names.
pub(crate) fn verdicts(
    prediction: &Prediction<'_>,
    texts: &[String],
    goals: &[f64],
) -> Vec<ExpectationFigures> {
    let Some(cache) = prediction.chosen() else {
        return Vec::new();
    };
    let verdict = |(text, goal): (&String, &f64)| ExpectationFigures {
        variant: cache.label(),
        text: text.clone(),
        observed: cache.hit_ratio.map_or("refused writes".to_owned(), |hits| {
            words::hit_ratio(hits.value)
        }),
        held: cache.hit_ratio.is_some_and(|hits| hits.value >= *goal),
    };
    texts.iter().zip(goals).map(verdict).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lower_limits_of_the_hit_ratio_are_goals() {
        let goal = |text: &str| goals(&[text.to_owned()]).ok().map(|goals| goals[0]);
        let texts = [
            "hit_ratio >= 50%",
            "replay.hit_ratio > 75%",
            "hit_ratio < 50%",
            "p99 < 2ms",
        ];
        assert_eq!(texts.map(goal), [Some(0.5), Some(0.75), None, None]);
    }
}
