//! The setting `cycle` of a phase.

use super::keys::Keys;
use super::{order, phases};
use crate::context::Context;
use crate::from_yaml::{Entries, Spanned};
use crate::problem::Span;
use crate::quantity::Count;
use crate::syntax::{self, Workload};
use cachebench_model::limits;
use cachebench_model::plan::{Cycle, KeyChoice, Load, Plan, SeparateKeys};
use cachebench_support::words;

/// How far the share of an operation in the steps can be from its share in `operations`.
const TOLERANCE: f64 = 0.01;

/// Checks the cycles of all phases, and keeps them in the plan.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let keys = Keys::of_plan(plan);
    for (index, written) in phases::loads(workload).iter().enumerate() {
        let written = written.as_ref().and_then(|load| load.cycle.get());
        let (Some((written, span)), Some(phase)) = (written, plan.phases.get(index)) else {
            continue;
        };
        let Some(load) = phase.load() else {
            continue;
        };
        let inserts = load.operations.iter().any(|one| one.key == KeyChoice::New);
        if inserts || load.scattered || !plan.keys.spaces.is_empty() {
            cx.report(span, "`cycle` cannot be combined with key spaces, `scattered` or key: new; remove one of them");
        }
        let separate = written.separate.value_or(Vec::new);
        let separate = separate.iter().filter_map(Spanned::get);
        let cycle = Cycle {
            steps: steps(written, load, cx),
            separate: separate
                .map(|(one, _)| separate_keys(one, load, &keys, cx))
                .collect(),
            splits_keys: written.split_keys.value(),
            has_same_keys: written.same_keys.value(),
        };
        if let Some(load) = plan.phases[index].load_mut() {
            load.cycle = Some(cycle);
        }
    }
}

fn steps(written: &syntax::Cycle, load: &Load, cx: &Context<'_>) -> Vec<(usize, u64)> {
    let Some((list, span)) = written.steps.get() else {
        return Vec::new();
    };
    let before = cx.problems.count();
    let mut steps = Vec::new();
    let entries = list
        .iter()
        .filter_map(Spanned::get)
        .flat_map(|(Entries(entries), _)| entries);
    for (name, times) in entries {
        let (Some(name), Some((Count(times), span))) = (name.get(), times.get()) else {
            continue;
        };
        if !(1..=limits::REQUESTS).contains(times) {
            cx.report(
                span,
                format!(
                    "a step cannot have {times} requests; write a number from 1 to {}",
                    limits::REQUESTS
                ),
            );
        }
        steps.extend(operation(name, load, cx).map(|index| (index, *times)));
    }
    let sum = |index: Option<usize>| {
        let steps = steps
            .iter()
            .filter(|step| index.is_none_or(|index| step.0 == index));
        steps.map(|step| step.1 as f64).sum::<f64>()
    };
    for (index, operation) in load.operations.iter().enumerate() {
        let share = sum(Some(index)) / sum(None).max(1.0);
        if cx.problems.count() == before && (share - operation.share).abs() > TOLERANCE {
            let (name, [in_steps, written]) = (
                &operation.name,
                [share, operation.share].map(|share| share * 100.0),
            );
            cx.report(span, format!("`{name}` has {in_steps:.0}% of the steps, but {written:.0}% of `operations`; write the same numbers in both"));
        }
    }
    steps
}

/// The index of the operation with which the request called `name` begins.
fn operation((name, span): (&String, Span), load: &Load, cx: &Context<'_>) -> Option<usize> {
    let all = &load.operations;
    // Of commands that are sent together, the last one has the name.
    let leads_there = |first: &usize| {
        let chain = std::iter::successors(Some(*first), |index| {
            Some(all.get(*index)?.follow?.operation)
        });
        chain
            .take(all.len())
            .any(|index| all.get(index).is_some_and(|one| one.name == *name))
    };
    let mut drawn = (0..all.len()).filter(|index| all[*index].share > 0.0);
    let found = drawn
        .clone()
        .find(|index| all[*index].name == *name)
        .or_else(|| drawn.find(leads_there));
    if found.is_none() {
        let names: Vec<&str> = all.iter().map(|one| one.name.as_str()).collect();
        cx.report(span, words::unknown("operation", name, &names));
    }
    found
}

fn separate_keys(
    written: &syntax::SeparateKeys,
    load: &Load,
    keys: &Keys,
    cx: &Context<'_>,
) -> SeparateKeys {
    let names = written.operations.value_or(Vec::new);
    let operations = names
        .iter()
        .filter_map(|name| operation(name.get()?, load, cx));
    let range = written.keys.get();
    let range = range.map_or(load.keys.clone(), |(range, span)| {
        keys.resolve(range, &[], span, cx)
    });
    let order = written.order.get().map_or(load.order.clone(), |(order, span)| {
        let (inner, scattered) = order.range_and_scattered();
        if inner.is_written() || scattered.is_some_and(Spanned::value) {
            cx.report(span, "this `order` can have neither `range` nor `scattered`; remove them, and write the range in `keys`");
        }
        order::order(order, span, Some(range.end - range.start), cx)
    });
    SeparateKeys {
        operations: operations.collect(),
        keys: range,
        order,
    }
}
