//! Reads a log of commands, a trace or a workload for `cachebench plan`.

use std::cell::RefCell;
use std::collections::BTreeSet;

use super::patterns::Groups;
use crate::model::plan::{self, Load, PhaseEnd, Plan, RecordedTrace, TraceFormat};
use crate::model::server_memory::ServerVersion;
use crate::prediction::capture::names;
use crate::prediction::simulate::{Classify, LogFindings, for_each_command_use, for_each_use};
use crate::prediction::sizing::log::Log;
use crate::prediction::sizing::touches::{KeyUse, TouchCollector};
use crate::requests::traces;
use crate::support::input::BadInput;

/// The patterns are found in the first records of a log, and in at most so many names.
const FIRST_RECORDS: u64 = 100_000;
const NAMES_MAX: usize = 20_000;

/// Returns the log of commands that `plan` replays, if it does nothing else, and how many of its commands.
fn commands(plan: &Plan) -> Option<(&RecordedTrace, u64)> {
    let [phase] = plan.phases.as_slice() else {
        return None;
    };
    let load = phase.load()?;
    let recorded = load.recorded.as_deref()?;
    (recorded.format == TraceFormat::Monitor)
        .then(|| (recorded, load.until.count().unwrap_or(u64::MAX)))
}

/// Calls `accept` for the uses of keys in `plan`. Of a log of commands, only the first `records` are read.
fn for_each(
    (plan, records): (&Plan, u64),
    server: ServerVersion,
    patterns: Classify<'_>,
    accept: &mut dyn FnMut(KeyUse),
) -> Result<LogFindings, BadInput> {
    let read = match commands(plan) {
        Some((recorded, limit)) => {
            for_each_command_use((recorded, records.min(limit)), server, patterns, accept)
        }
        None => for_each_use(plan, server.memory(), patterns, accept)
            .map(|()| LogFindings::default())
            .map_err(|error| error.to_string()),
    };
    read.map_err(BadInput)
}

/// Returns different names of keys from the beginning of `plan`.
pub(crate) fn first_names(plan: &Plan, server: ServerVersion) -> Result<Vec<Vec<u8>>, BadInput> {
    let names = RefCell::new(BTreeSet::new());
    let add = |name: &[u8]| {
        let mut names = names.borrow_mut();
        if names.len() < NAMES_MAX && !names.contains(name) {
            names.insert(name.to_vec());
        }
        0
    };
    let mut beginnings = plan.clone();
    let each = (2 * NAMES_MAX / plan.phases.len().max(1)) as u64;
    for phase in &mut beginnings.phases {
        if let plan::Action::Load(load) = &mut phase.action
            && commands(plan).is_none()
        {
            load.until = PhaseEnd::Count(load.until.count().map_or(each, |count| count.min(each)));
        }
    }
    for_each((&beginnings, FIRST_RECORDS), server, &add, &mut |_| ())?;
    Ok(names.take().into_iter().collect())
}

/// Reads all of `plan`. `names` are its [`first_names`]. Returns what the user should know about it too.
pub(crate) fn read(
    plan: &Plan,
    server: ServerVersion,
    groups: &Groups,
    names: &[Vec<u8>],
) -> Result<(Log, Vec<String>), BadInput> {
    let mut collector = TouchCollector::new(commands(plan).is_some());
    let mut findings = for_each(
        (plan, u64::MAX),
        server,
        &|name| groups.of(name),
        &mut |one| collector.add(one),
    )?;
    let mut log = collector.finish(&groups.names);
    let is_timed = |load: &Load| {
        load.recorded
            .as_deref()
            .map_or(load.is_open_loop(), traces::has_times)
    };
    log.has_times &= plan.loads().any(is_timed);
    log.coverage = names::slot_share(names.iter())
        .filter(|_| log.is_of_server)
        .unwrap_or(1.0);
    let unknown = names::Content::default();
    let kinds = names::kinds(names.iter().map(|name| {
        (
            groups.names[usize::from(groups.of(name))].as_str(),
            name.as_slice(),
            &unknown,
        )
    }));
    for pattern in &mut log.patterns {
        pattern.name_bytes = kinds.get(&pattern.name).map_or(0, |kind| kind.name_bytes);
        pattern.contents = findings.contents.remove(&pattern.place).unwrap_or_default();
        pattern.value_type = findings
            .types
            .remove(&pattern.place)
            .unwrap_or_default()
            .to_owned();
    }
    Ok((log, findings.remarks))
}
