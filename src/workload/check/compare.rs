//! The variants of a workload: all combinations of the values in `compare`.

use std::collections::BTreeSet;

use super::application::{COMPARED, with_setting};
use crate::context::Context;
use crate::directives;
use crate::from_yaml::{FromText as _, Spanned};
use crate::problem::Span;
use crate::quantity::DirectiveValue;
use crate::syntax::{Compare, ComparedValues as Values, Workload};
use cachebench_model::limits;
use cachebench_model::plan::compared::{Dimension, SEPARATOR};
use cachebench_model::plan::{Application, Capacity, Client, Directive, Plan, Target, Variant};
use cachebench_support::lists::applying;

/// The label of the only variant of a workload that compares nothing.
pub(crate) const ONLY: &str = "run";

/// The setting of a workload that `compare` can contain beside server directives.
const CLIENT: &str = "client";

/// The server directive that the setting `capacity` changes.
const MAXMEMORY: &str = "maxmemory";

/// Returns one variant for each combination of the values in `compare`. In this list, the value of the last directive
/// changes fastest.
pub(super) fn variants(
    compare: &Spanned<Compare>,
    target: &Target,
    application: Option<&Application>,
    cx: &Context<'_>,
) -> Vec<Variant> {
    let mut variants = vec![Variant::default()];
    for (name, values) in &compare.value().0 {
        let (Some(name), Some((values, values_span))) = (name.get(), values.get()) else {
            continue;
        };
        check_node_counts(name, values, target, cx);
        if name.0 == CLIENT {
            check_clients(values, cx);
        }
        if !check_application_settings(name, values, application, cx) {
            continue;
        }
        let directives = directives_of(name, (values, values_span), target, cx).unwrap_or_default();
        if variants.len().saturating_mul(directives.len()) > limits::VARIANTS {
            let most = limits::VARIANTS;
            let message = format!(
                "the values in `compare` have more than {most} combinations; remove some of the values, or move them to another \
                workload file"
            );
            cx.report(compare.span().unwrap_or_default(), message);
            break;
        }
        if !directives.is_empty() {
            let combined = variants.iter().flat_map(|variant| {
                let directives = directives.iter().enumerate();
                directives.map(move |(index, one)| with(variant, one, index, application))
            });
            variants = combined.collect();
        }
    }
    if let [only] = variants.as_mut_slice()
        && only.label.is_empty()
    {
        ONLY.clone_into(&mut only.label);
    }
    variants
}

/// Reports values of the application's settings that are invalid. Returns false if there is no application.
fn check_application_settings(
    (name, span): (&String, Span),
    values: &Values,
    application: Option<&Application>,
    cx: &Context<'_>,
) -> bool {
    if !COMPARED.contains(&name.as_str()) {
        return true;
    }
    let Some(application) = application else {
        let message = format!(
            "`compare` accepts `{name}` only with an application; write its settings, as in application: {{ servers: 3 }}"
        );
        cx.report(span, message);
        return false;
    };
    for (DirectiveValue(value), span) in values.iter().filter_map(Spanned::get) {
        let (name, value) = (name.clone(), value.clone());
        if let Err(message) = with_setting(application, &Directive { name, value }) {
            cx.report(span, message);
        }
    }
    true
}

/// Reports unknown names of clients.
fn check_clients(values: &Values, cx: &Context<'_>) {
    for (DirectiveValue(text), span) in values.iter().filter_map(Spanned::get) {
        if let Err(message) = Client::from_text(text) {
            cx.report(span, message);
        }
    }
}

/// Checks the values of `masters` and `replicas`, which are not directives but can be compared like them.
fn check_node_counts(
    (name, span): (&String, Span),
    values: &Values,
    target: &Target,
    cx: &Context<'_>,
) {
    let range = match name.as_str() {
        "masters" => limits::MASTERS,
        "replicas" => limits::REPLICAS,
        _ => return,
    };
    if target.cluster_size().is_none() {
        let message = format!(
            "`compare` accepts `{name}` only for a cluster that cachebench starts; remove `{name}`, or write target: embedded-cluster"
        );
        cx.report(span, message);
    }
    for (DirectiveValue(text), span) in values.iter().filter_map(Spanned::get) {
        if !text.parse().is_ok_and(|count| range.contains(&count)) {
            let (least, most) = (range.start(), range.end());
            let message = format!(
                "`{text}` is not a valid number of {name}; write a number from {least} to {most}"
            );
            cx.report(span, message);
        }
    }
}

/// Returns the server directive `name` with each of the values that `compare` lists for it.
fn directives_of(
    (name, span): (&String, Span),
    (values, values_span): (&Values, Span),
    target: &Target,
    cx: &Context<'_>,
) -> Option<Vec<Directive>> {
    let name = name.to_ascii_lowercase();
    if Dimension::needs_plans(&name) {
        let labels = values.iter().filter_map(Spanned::get);
        let of_label =
            |(DirectiveValue(label), _): (&DirectiveValue, _)| Directive::new(&name, label);
        return Some(labels.map(of_label).collect());
    }
    if let Some(message) = directives::refusal(&name, target) {
        cx.report(span, message);
        return None;
    }
    if values.is_empty() {
        let message = format!(
            "`compare` lists no values for `{name}`; write the values in brackets, as in maxmemory-policy: [allkeys-lru, \
            allkeys-lfu]"
        );
        cx.report(values_span, message);
    }
    let mut seen = BTreeSet::new();
    let directive = |given: &Spanned<DirectiveValue>| {
        let value = directives::value_of(&name, given, target.is_embedded(), cx)?;
        if !seen.insert(value.clone()) {
            let why = match name == cachebench_model::plan::MEMORY_LIKE {
                true => ", counting the versions that it stands in for",
                false => "",
            };
            let message = format!(
                "`compare` lists `{value}` twice for `{name}`{why}; remove one of the two (to run every variant twice, write repeat: 2)"
            );
            cx.report(given.span().unwrap_or_default(), message);
        }
        let name = name.clone();
        Some(Directive { name, value })
    };
    Some(values.iter().filter_map(directive).collect())
}

/// Adds to `variant` the directive with the value at `index` in its list.
fn with(
    variant: &Variant,
    directive: &Directive,
    index: usize,
    application: Option<&Application>,
) -> Variant {
    // The workload already has the value of such a setting, and `compare` only its label.
    let is_written = Dimension::needs_plans(&directive.name);
    let part = match is_written {
        true => directive.value.clone(),
        false => label_of_directive(directive, index),
    };
    let label = match variant.label.as_str() {
        "" => part,
        before => format!("{before}{SEPARATOR}{part}"),
    };
    let mut variant = Variant {
        label,
        ..variant.clone()
    };
    let Directive { name, value } = directive;
    match name.as_str() {
        _ if is_written => {}
        "masters" => variant.masters = value.parse().ok(),
        "replicas" => variant.replicas = value.parse().ok(),
        CLIENT => variant.client = Client::from_text(value).ok(),
        name if COMPARED.contains(&name) && application.is_some() => {
            let application = variant.application.as_deref().or(application);
            let with = application.and_then(|one| with_setting(one, directive).ok());
            variant.application = with.map(Box::new);
        }
        _ => variant.directives.push(directive.clone()),
    }
    variant
}

/// The part of a variant's label for one directive: its value, such as `allkeys-lru`. A number or a short value is
/// ambiguous alone, so the name of the directive stands before it, as in `maxmemory-samples 10`. A password is replaced by its
/// number in the list, which is `index` + 1.
pub(crate) fn label_of_directive(Directive { name, value }: &Directive, index: usize) -> String {
    if cachebench_support::mask::directive(name, value) != *value {
        return format!("{name} #{}", index + 1);
    }
    let is_word = !["true", "false"].contains(&value.as_str());
    if is_word && value.len() > 3 && value.starts_with(|letter: char| letter.is_ascii_alphabetic())
    {
        value.clone()
    } else {
        format!("{name} {value}")
    }
}

/// The parts of a variant's label, one for each compared setting.
pub(super) fn parts_of_label(variant: &Variant) -> impl Iterator<Item = &str> {
    let parts = variant.label.split(SEPARATOR);
    parts.filter(|part| *part != ONLY)
}

/// Reports a workload that sets `maxmemory` both with `capacity` and as a directive.
pub(super) fn check_conflicts(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    if plan.capacity == Capacity::AsConfigured {
        return;
    }
    let sets = |directives: &[Directive]| directives.iter().any(|one| one.name == MAXMEMORY);
    let is_compared = plan
        .variants
        .iter()
        .any(|variant| sets(&variant.directives));
    let conflicts = [(sets(&plan.directives), "target"), (is_compared, "compare")];
    for other in applying(conflicts) {
        let message = format!(
            "`capacity` and the `maxmemory` in `{other}` both set the memory limit; remove `capacity`, or remove `maxmemory` from \
            `{other}`"
        );
        cx.report(workload.capacity.span().unwrap_or_default(), message);
    }
}
