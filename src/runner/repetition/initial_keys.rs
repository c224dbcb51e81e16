//! Writes the keys that existed before a log began, outside of any measurement.

use super::jobs::{job, replaying};
use super::state::RepetitionState;
use crate::threads::needs_one_core;
use cachebench_loadgen::{KeyHistory, LoadError, Share, StopFlag, run_share};
use cachebench_model::plan::{PhaseEnd, Plan};
use cachebench_traces::Traces;

/// Loads the initial keys of the replays among the `phases` with these indices. The load generator sends them, so the prefix and the
/// memory guard apply. A full server may refuse some, which it then lacks as it would have in production.
pub(crate) fn load(
    plan: &Plan,
    traces: &Traces,
    state: &RepetitionState,
    phases: std::ops::Range<usize>,
    interrupt: &StopFlag,
) -> Result<(), LoadError> {
    for index in phases {
        let reactions = traces
            .starting_reactions(plan, index)
            .map_err(LoadError::Trace)?;
        let has_keys = reactions.is_some_and(|reactions| reactions.has_initial_keys());
        let load = plan.phases.get(index).and_then(|phase| phase.load());
        let Some(load) = load.filter(|_| has_keys) else {
            continue;
        };
        let mut endless = load.clone();
        endless.until = PhaseEnd::Count(load.until.count().unwrap_or(u64::MAX));
        let Some(replay) = replaying(&job(plan, state, index, &endless), traces)? else {
            continue;
        };
        state.prepare(&replay, needs_one_core(plan, true));
        replay.keep_only_initial_keys();
        let mut job = job(plan, state, index, &endless);
        job.replay = Some(&replay);
        let share = Share {
            start: None,
            ..state.share()
        };
        let results = run_share(
            &[job],
            KeyHistory::default(),
            share,
            interrupt,
            &|| (),
            &mut |_| (),
        )?;
        if let Some(fault) = results.into_iter().find_map(|result| result.fault) {
            return Err(fault);
        }
    }
    Ok(())
}
