//! The stored form of the [`Handling`] of commands.

use cachebench_model::plan::reply_check::ReplyCheck;
use cachebench_model::plan::{Handling, Phase};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How the commands of a phase are handled.
#[derive(PartialEq, Serialize, Deserialize, JsonSchema)]
pub(super) struct HandledPhase {
    /// The index of the phase.
    phase: usize,
    /// One entry for each of its operations.
    commands: Vec<Handling>,
    /// The conditions to which `check` in these entries refers.
    checks: Vec<ReplyCheck>,
}

impl HandledPhase {
    pub(super) fn if_needed((index, phase): (usize, &Phase)) -> Option<Self> {
        let commands = Vec::from_iter(phase.options().commands.iter().map(|one| one.handling));
        commands
            .iter()
            .any(|one| *one != Handling::default())
            .then(|| Self {
                phase: index,
                commands,
                checks: phase.options().checks.clone(),
            })
    }
}

pub(super) fn restore(stored: Vec<HandledPhase>, phases: &mut [Phase]) {
    for HandledPhase {
        phase,
        commands,
        checks,
    } in stored
    {
        if let Some(load) = phases.get_mut(phase).and_then(Phase::load_mut) {
            load.options.checks = checks;
            for (command, handling) in load.options.commands.iter_mut().zip(commands) {
                command.handling = handling;
            }
        }
    }
}
