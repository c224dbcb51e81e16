//! Expectations: their expressions, and the variants to which they apply.

use crate::context::Context;
use crate::expression;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::syntax::{Expect, Workload};
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Expectation, Plan};
use cachebench_support::words;

/// Parses the expectations in the workload file. They refer to the phases of `plan`, which is complete
/// except for its expectations.
pub(super) fn expectations(workload: &Workload, plan: &Plan, cx: &Context<'_>) -> Vec<Expectation> {
    let mut expectations = Vec::new();
    for expect in workload.expect.value() {
        match expect.get() {
            Some((Expect::Everywhere(text), span)) => {
                // In quotes, a variant with its expectation is a text and not a map.
                let (variant, text) = match text.split_once(": ") {
                    Some((variant, text)) => (Some((variant, span)), text.trim_start()),
                    None => (None, text.as_str()),
                };
                let text = Spanned::new(span, text.to_owned());
                expectations.extend(for_variant(variant, &text, plan, cx));
            }
            Some((Expect::In(entries), _)) => {
                for (variant, text) in &entries.0 {
                    let variant = variant.get().map(|(name, span)| (name.as_str(), span));
                    expectations.extend(for_variant(variant, text, plan, cx));
                }
            }
            None => {}
        }
    }
    expectations
}

/// The valid conditions in `stop_if`.
pub(super) fn stop_conditions(workload: &Workload, plan: &Plan, cx: &Context<'_>) -> Vec<String> {
    let (written, mut valid) = (workload.stop_if.value(), Vec::new());
    for (text, span) in written.iter().filter_map(Spanned::get) {
        match crate::stop_if::parse(text, plan) {
            Ok(_) => valid.push(text.clone()),
            Err(problem) => cx.problems.add(problem.at(span, text)),
        }
    }
    valid
}

/// Whether `label` belongs to an entry of `compare` that the command line has changed.
fn is_replaced(label: &str, cx: &Context<'_>) -> bool {
    let setting = label.split_once(' ').map(|(setting, _)| setting);
    // A label of one word is the value of any directive, or the name of a target.
    let mut replaced = cx.replaced_entries.iter();
    replaced.any(|name| setting.is_none_or(|setting| name.ends_with(setting)))
}

/// Parses an expectation for the variants with a name, or for all. It is left out if no variant has this name.
fn for_variant(
    variant: Option<(&str, Span)>,
    text: &Spanned<String>,
    plan: &Plan,
    cx: &Context<'_>,
) -> Vec<Expectation> {
    let mut all = expectation(text, plan, cx);
    let Some((name, span)) = variant else {
        return all;
    };
    if (0..cx.compared.count()).any(|variant| cx.compared.has_name(variant, name)) {
        for expectation in &mut all {
            expectation.is_for_other_variants = !cx.compared.has_name(cx.variant, name);
        }
        return all;
    }
    if span.source == 0 && is_replaced(name, cx) {
        cx.warn(format!("the expectations for `{name}` are not checked, because the command line leaves this variant out"));
    } else {
        let message = match cx.compared.labels().as_slice() {
            [] => format!(
                "unknown variant `{name}`, because the workload has no `compare`; write the expectation without `{name}:`"
            ),
            known => words::unknown("variant", name, known),
        };
        cx.report(span, message);
    }
    Vec::new()
}

/// A text without a phase is for the only measured phase that has its metric, and a failure is also one in a warm-up.
fn expectation(text: &Spanned<String>, plan: &Plan, cx: &Context<'_>) -> Vec<Expectation> {
    let Some((text, span)) = text.get() else {
        return Vec::new();
    };
    let mut all = crate::objectives::objective("", text, plan).unwrap_or_default();
    match (
        &mut all[..],
        expression::in_only_phase(text, plan, |phase| expression::parse(text, plan, phase)),
    ) {
        ([only], _) => only.text.clone_from(text),
        (_, Ok(_)) => {}
        (_, Err(problem)) => {
            cx.problems.add(problem.at(span, text));
            all.clear();
        }
    }
    all
}

/// Whether the expectation uses `read_back.lost` or `duplicates`, for which the run must read all acknowledged writes again.
pub(crate) fn needs_read_back(expectation: &Expectation) -> bool {
    expectation.metrics().any(|metric| {
        matches!(
            metric,
            AnyMetric::Run(RunMeasure::LostWrites)
                | AnyMetric::Phase(_, _, PhaseMeasure::Duplicates)
        )
    })
}

/// Whether the expectation uses a metric of `survival`, for which the run must check which keys are still present.
pub(crate) fn needs_survival(expectation: &Expectation) -> bool {
    expectation
        .metrics()
        .any(|metric| metric.definition().topic == Topic::Survival)
}

#[cfg(test)]
mod tests {
    use crate::{Changes, load};

    #[test]
    fn an_expectation_can_name_a_compared_number_of_masters() {
        let text = "
target: embedded-cluster
keys: { count: 10 }
phases: [ save ]
compare: { masters: [3, 6], maxmemory-policy: [allkeys-lru, allkeys-lfu] }
expect:
  - masters 3: save.errors == 0
  - allkeys-lfu: save.errors == 0
  - \"masters 6: save.errors == 0\"
";
        let plan = load("w.yaml", text, &Changes::default())
            .unwrap_or_else(|problems| panic!("{problems}"));
        let variants = [0, 1, 2].map(|index| plan.expected_in(index));
        assert_eq!(variants, [[0, 1], [1, 3], [2, 3]]);
        assert_eq!(plan.first().expect[2].text, "save.errors == 0");
    }
}
