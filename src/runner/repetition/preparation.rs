//! Checks that a phase has left the data that the later ones need.

use super::state::RepetitionState;
use crate::shown_errors;
use cachebench_model::plan::{Phase, Plan};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::warning::Warning;
use cachebench_support::words::counted;
use cachebench_targets::{Info, RunningTarget};

/// The keys of all masters; `None` if `plan` does not ask for them, or the server does not tell.
pub(super) fn count_keys(plan: &Plan, server: &mut RunningTarget) -> Option<u64> {
    if plan
        .loads()
        .all(|load| load.options.preparation.keys_after.is_none())
    {
        return None;
    }
    let mut masters = server.info_by_node();
    masters.retain(|info| info.text("role") != "slave");
    let is_known = !masters.is_empty() && masters.iter().all(Info::reports_keys);
    is_known.then(|| masters.iter().map(Info::keys).sum())
}

fn failure_of(
    plan: &Plan,
    phase: &Phase,
    record: &PhaseRecord,
    first_refusal: Option<(usize, String)>,
) -> Option<String> {
    let (kind, _) = record.errors.iter().find(|(_, count)| **count > 0)?;
    let (command, error) = match first_refusal {
        Some((index, error)) => {
            let name = phase
                .load()
                .and_then(|load| load.operations.get(index))
                .map_or("", |operation| operation.command());
            (
                format!("command {} ({})", index + 1, name.to_uppercase()),
                shown_errors::text(&error, plan),
            )
        }
        None => ("a command".to_owned(), kind.clone()),
    };
    Some(format!(
        "{command} of `{}` failed with `{error}`, so the later phases would lack their data; correct the command, or choose a server that has it",
        record.name
    ))
}

/// Call this after the `phases` from the index `first` on have run together. The error is a message for the user.
pub(super) fn check(
    plan: &Plan,
    state: &mut RepetitionState,
    first: usize,
    phases: &[Phase],
) -> Result<Vec<Warning>, String> {
    let mut warnings = Vec::new();
    for (index, phase) in (first..).zip(phases) {
        let name = &phase.name;
        let preparation = phase.options().preparation;
        let first_refusal = state.first_refusals.remove(&index);
        let record = state.repetition.phases.get(index);
        let failure = record.and_then(|record| failure_of(plan, phase, record, first_refusal));
        if preparation.is_setup
            && let Some(why) = failure
        {
            return Err(why);
        }
        let Some(expected) = preparation.keys_after else {
            continue;
        };
        let Some((now, before)) = count_keys(plan, &mut state.server).zip(state.keys_before) else {
            warnings.push(Warning::remark(&format!(
                    "`keys_after` of `{name}` was not checked, because the server does not report its number of keys (INFO)"
                )));
            continue;
        };
        let is_external = plan.target.is_external();
        let stored = if is_external {
            now.saturating_sub(before)
        } else {
            now
        };
        if stored == expected {
            continue;
        }
        let found = format!(
            "after `{name}`, the run has stored {} instead of {}",
            counted(stored, "key"),
            cachebench_model::stats::format::count(expected)
        );
        if !is_external {
            let advice = "correct the phases up to there, or the expected number";
            return Err(format!("{found}; {}", failure.as_deref().unwrap_or(advice)));
        }
        warnings.push(Warning::remark(&format!(
                "{found}, unless other clients have added or deleted keys meanwhile; if not, the later phases have had other data than intended"
            )));
    }
    Ok(warnings)
}
