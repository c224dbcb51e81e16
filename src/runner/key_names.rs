//! Lists the names of the keys that a plan may write, so that they can be deleted from a server without SCAN.

use std::ops::ControlFlow;

use cachebench_loadgen::replay::Databases;
use cachebench_loadgen::replay::writes::{Tell, for_each_write};
use cachebench_model::plan::{Load, Operation, Plan};
use cachebench_targets::KeyList;
use cachebench_traces::Traces;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::regenerated_commands::RegeneratedCommands;
use cachebench_workload::permission::{has_listable_keys, keys_to_replay};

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
            .try_for_each(|load| of_templates(&plan, load, tell))
            .is_continue()
        {
            // A damaged trace was replayed only up to the damage, and the run has reported that.
            let _ = for_each_replayed_write(&plan, &traces, &mut |name, _| tell(name));
        }
    }))
}

fn generated(plan: &Plan) -> impl Iterator<Item = &Load> {
    let loads = plan.loads();
    loads.filter(|load| load.recorded.is_none() && load.fan_out.is_none())
}

fn of_templates(
    plan: &Plan,
    load: &Load,
    tell: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
) -> ControlFlow<()> {
    // The commands are asked for one by one, and not in the order of a cycle.
    let load = &Load {
        cycle: None,
        ..load.clone()
    };
    let mut commands = RegeneratedCommands::new(&PhaseTraffic::of(plan, load, 0, 0, 1));
    let writes = |(_, operation): &(usize, &Operation)| !operation.only_reads();
    for (index, operation) in load.operations.iter().enumerate().filter(writes) {
        for key in 0..plan.keys.count {
            let (keys, mut buffer) = (vec![key; operation.keys().max(1) as usize], Vec::new());
            let words = commands.words(index, &keys, false, &mut buffer);
            let words: Vec<Vec<u8>> = words.into_iter().map(<[u8]>::to_vec).collect();
            let places = keys_to_replay(&words).unwrap_or_default();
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
