//! Lists the names of the keys that a plan may write, so that they can be deleted from a server without SCAN, and of those that it may
//! read, so that they can be measured.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use cachebench_loadgen::replay::Databases;
use cachebench_loadgen::replay::writes::{Tell, for_each_write};
use cachebench_model::plan::{Argument, ArgumentPart, Load, Operation, Plan};
use cachebench_targets::KeyList;
use cachebench_targets::measure_keys::{KeysToMeasure, MEASURED_MAX};
use cachebench_traces::Traces;
use cachebench_traffic::KeyNames;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::regenerated_commands::RegeneratedCommands;
use cachebench_workload::permission::{has_listable_keys, keys_to_replay, other_keys, prefix_of};

/// The largest key space for each of whose keys the names in command templates are listed.
const KEYS_MAX: u64 = 10_000_000;

/// Returns the list for `plan`, or none if its names are random or too many.
pub(super) fn of(plan: &Plan, traces: &Traces) -> Option<KeyList> {
    let operations = || generated(plan).flat_map(|load| &load.operations);
    let writes = || operations().filter(|operation| !operation.only_reads());
    let is_small = plan.keys.count <= KEYS_MAX || writes().next().is_none();
    if !is_small || !writes().all(has_listable_keys) || !plan.target.is_external() {
        return None;
    }
    let (plan, traces) = (plan.clone(), traces.clone());
    Some(KeyList::new(move |tell| {
        if generated(&plan)
            .try_for_each(|load| {
                of_templates(&plan, load, |operation| !operation.only_reads(), tell)
            })
            .is_continue()
        {
            // A damaged trace was replayed only up to the damage, and the run has reported that.
            let _ = for_each_replayed_write(&plan, &traces, &mut |name, _| tell(name));
        }
    }))
}

/// Returns the keys that `plan` may use, and that the server may have had before the run.
pub(super) fn to_measure(plan: &Plan) -> KeysToMeasure {
    let is_small = plan.keys.count <= MEASURED_MAX;
    let is_listed = move |operation: &Operation| {
        let is_few = is_small || !operation.uses_its_key();
        is_few && has_listable_keys(operation) && operation.key_indices().is_some()
    };
    let is_listed_template =
        move |operation: &Operation| is_listed(operation) && templates(operation).next().is_some();
    let operations = || generated(plan).flat_map(|load| &load.operations);
    let has_plain_keys = operations().any(Operation::names_its_keys) || plan.application.is_some();
    let mut prefixes = BTreeSet::new();
    for operation in operations().filter(|operation| !is_listed(operation)) {
        prefixes.extend(templates(operation).map(fixed_beginning));
    }
    if has_plain_keys && !is_small {
        prefixes.extend(plan.keys.templates().map(|name| name.before.clone()));
    }
    if plan.has_trace() {
        prefixes.insert(prefix_of(plan));
    }
    let plan = plan.clone();
    let names = KeyList::new(move |tell| {
        if has_plain_keys && is_small && of_key_space(&plan, tell).is_break() {
            return;
        }
        let _ = generated(&plan)
            .try_for_each(|load| of_templates(&plan, load, is_listed_template, tell));
    });
    KeysToMeasure { names, prefixes }
}

/// Returns the arguments of `operation` that name other keys than those of the key space.
fn templates(operation: &Operation) -> impl Iterator<Item = &[ArgumentPart]> {
    // Most commands of modules begin with their key.
    let places = other_keys(operation).unwrap_or_else(|| vec![1]);
    places
        .into_iter()
        .filter_map(|place| match operation.words.get(place) {
            Some(Argument::One(parts))
                if *parts != [ArgumentPart::Key] && !publishes(operation) =>
            {
                Some(parts.as_slice())
            }
            _ => None,
        })
}

pub(super) fn publishes(operation: &Operation) -> bool {
    let command = operation.command();
    command.eq_ignore_ascii_case("publish") || command.eq_ignore_ascii_case("spublish")
}

/// Returns a text with which all names of a template begin. Other characters than ASCII may stand for single bytes, so it ends before them.
fn fixed_beginning(template: &[ArgumentPart]) -> String {
    match template.first() {
        Some(ArgumentPart::Text(text)) => text.chars().take_while(char::is_ascii).collect(),
        _ => String::new(),
    }
}

fn of_key_space(plan: &Plan, tell: &mut dyn FnMut(&[u8]) -> ControlFlow<()>) -> ControlFlow<()> {
    if let Some(found) = &plan.found_keys {
        return found.iter().try_for_each(|name| tell(name));
    }
    let names = KeyNames::new(&plan.keys);
    let mut name = Vec::new();
    (0..plan.keys.count).try_for_each(|key| {
        name.clear();
        names.append(key, &mut name);
        tell(&name)
    })
}

fn generated(plan: &Plan) -> impl Iterator<Item = &Load> {
    let loads = plan.loads();
    loads.filter(|load| load.recorded.is_none() && load.fan_out.is_none())
}

fn of_templates(
    plan: &Plan,
    load: &Load,
    is_wanted: impl Fn(&Operation) -> bool,
    tell: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
) -> ControlFlow<()> {
    // The commands are asked for one by one, and not in the order of a cycle.
    let load = &Load {
        cycle: None,
        ..load.clone()
    };
    let mut commands = RegeneratedCommands::new(&PhaseTraffic::of(plan, load, 0, 0, 1));
    for (index, operation) in load.operations.iter().enumerate() {
        if !is_wanted(operation) {
            continue;
        }
        let count = if operation.uses_its_key() {
            plan.keys.count
        } else {
            1
        };
        for key in 0..count {
            let (keys, mut buffer) = (vec![key; operation.keys().max(1) as usize], Vec::new());
            let words = commands.words(index, &keys, false, &mut buffer);
            let words: Vec<Vec<u8>> = words.into_iter().map(<[u8]>::to_vec).collect();
            let places = keys_to_replay(&words)
                .or_else(|| operation.key_indices())
                .unwrap_or_default();
            let mut names = places.iter().filter_map(|place| words.get(*place));
            names.try_for_each(|name| tell(name))?;
        }
    }
    ControlFlow::Continue(())
}

/// Calls `tell` for every write in the traces of `plan`. Returns whether all traces were read to their end.
pub(super) fn for_each_replayed_write(plan: &Plan, traces: &Traces, tell: &mut Tell<'_>) -> bool {
    let mut databases = Databases::default();
    let mut replays = plan
        .loads()
        .filter_map(|load| Some((load, load.recorded.as_deref()?)));
    replays.all(|(load, recorded)| {
        let traffic = PhaseTraffic::of(plan, load, 0, 0, 1);
        let trace = traces.open(recorded).ok().zip(traces.reactions(load).ok());
        let read =
            trace.and_then(|trace| for_each_write(trace, &traffic, &mut databases, tell).ok());
        read.is_some_and(|flow| flow.is_continue())
    })
}
