//! Inconclusive checks for what a workload asks to verify, but its run could not. A count of 0 must not pass for a check that never ran.

use super::{Check, Kind, Passage};
use crate::model::recording::records::Recording;
use crate::verdicts::gate::AbResult;

fn inconclusive(name: &str, detail: String) -> Check {
    Check {
        kind: Kind::Objective,
        name: name.to_owned(),
        outcome: Passage::CannotTell,
        detail,
    }
}

pub(super) fn of_run(recording: &Recording) -> Vec<Check> {
    lost_writes(recording)
        .into_iter()
        .chain(values(recording))
        .collect()
}

/// Requests that wait for an allowance measure the free memory of a server, and not its speed.
pub(super) fn held_back(result: &AbResult) -> impl Iterator<Item = Check> {
    (result.held_back.iter()).map(|why| inconclusive("speed", why.clone()))
}

fn lost_writes(recording: &Recording) -> Option<Check> {
    let mut verdicts = recording.expectations.iter();
    let is_asked = verdicts.any(|one| one.held && one.text.contains("read_back.lost"));
    let commands = recording.plan.commands_not_read_back();
    (is_asked && !commands.is_empty()).then(|| {
        let detail = format!(
            "writes with {} are not read back; `survival` shows whether their keys still exist",
            commands.join(", ")
        );
        inconclusive("read_back.lost", detail)
    })
}

fn values(recording: &Recording) -> Option<Check> {
    let repetitions = recording.variants.iter().flat_map(|one| &one.repetitions);
    let mut phases = repetitions.flat_map(|one| &one.phases);
    let has_hits = phases.clone().any(|one| one.hits > 0);
    let has_verified =
        phases.any(|one| one.verified.as_ref().is_some_and(|found| found.values > 0));
    let detail = "no value was verified, because the replies of these commands are not checked; read with `get`";
    (recording.plan.values.are_verified() && has_hits && !has_verified)
        .then(|| inconclusive("corrupt", detail.to_owned()))
}
