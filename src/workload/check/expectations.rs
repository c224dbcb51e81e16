//! Expectations: their expressions, and the variants to which they apply.

use super::compare::parts_of_label;
use crate::context::Context;
use crate::directives::as_servers_read;
use crate::expression;
use crate::from_yaml::Spanned;
use crate::syntax::{Expect, Workload};
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Expectation, Plan, Variant};
use cachebench_support::words;

/// Parses the expectations in the workload file. They refer to the phases and variants of `plan`, which is complete
/// except for its expectations.
pub(super) fn expectations(workload: &Workload, plan: &Plan, cx: &Context<'_>) -> Vec<Expectation> {
    let mut expectations = Vec::new();
    for expect in workload.expect.value() {
        match expect.get() {
            Some((Expect::Everywhere(text), span)) => {
                // In quotes, a variant with its expectation is a text and not a map.
                let (variants, text) = match text.split_once(": ") {
                    Some((variant, text)) => {
                        let variant = Spanned::new(span, variant.to_owned());
                        (variants(&variant, &plan.variants, cx), text.trim_start())
                    }
                    None => ((0..plan.variants.len()).collect(), text.as_str()),
                };
                let text = Spanned::new(span, text.to_owned());
                expectations.extend(expectation(&text, &variants, plan, cx));
            }
            Some((Expect::In(entries), _)) => {
                for (variant, text) in &entries.0 {
                    let variants = variants(variant, &plan.variants, cx);
                    expectations.extend(expectation(text, &variants, plan, cx));
                }
            }
            None => {}
        }
    }
    expectations.retain(|one| !one.variants.is_empty());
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

/// The indices of the variants to which an expectation applies. `name` is the label of a variant, or one of the
/// compared values, such as `allkeys-lru`.
fn variants(name: &Spanned<String>, all: &[Variant], cx: &Context<'_>) -> Vec<usize> {
    let Some((name, span)) = name.get() else {
        return Vec::new();
    };
    // `--capacity` takes the place of a compared `maxmemory`.
    let as_capacity = name.replacen("maxmemory ", "capacity ", 1);
    let has_name = |variant: &Variant| {
        let mut directives = variant.directives.iter();
        variant.label == *name
            || parts_of_label(variant).any(|part| part == name || part == as_capacity)
            || directives.any(|one| {
                let value = name.strip_prefix(one.name.as_str()).unwrap_or(name);
                one.value == as_servers_read(&one.name, value.trim_start())
            })
    };
    let found: Vec<usize> = (0..all.len())
        .filter(|index| has_name(&all[*index]))
        .collect();
    if found.is_empty() && span.source == 0 && is_replaced(name, cx) {
        cx.warn(format!("the expectations for `{name}` are not checked, because the command line leaves this variant out"));
    } else if found.is_empty() {
        let mut known: Vec<&str> = all.iter().flat_map(parts_of_label).collect();
        known.sort();
        known.dedup();
        let message = match known.as_slice() {
            [] => format!(
                "unknown variant `{name}`, because the workload has no `compare`; write the expectation without `{name}:`"
            ),
            known => words::unknown("variant", name, known),
        };
        cx.report(span, message);
    }
    found
}

/// A text without a phase is for the only measured phase that has its metric, and a failure is also one in a warm-up.
fn expectation(
    text: &Spanned<String>,
    variants: &[usize],
    plan: &Plan,
    cx: &Context<'_>,
) -> Vec<Expectation> {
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
    all.iter_mut()
        .for_each(|expectation| expectation.variants = variants.to_vec());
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
        let variants: Vec<_> = plan.expect.iter().map(|one| &one.variants).collect();
        assert_eq!(variants, [&vec![0, 1], &vec![1, 3], &vec![2, 3]]);
        assert_eq!(plan.expect[2].text, "save.errors == 0");
    }
}
