//! Defines for each operation how it is sent as a part of a sequence of commands.

use cachebench_model::command_table::Command;
use cachebench_model::plan::Handling;
use cachebench_model::plan::{
    FollowUpCondition, Operation, PhaseOptions, TransactionCommand, chain,
};
use cachebench_traffic::phase::reply_rules::Rule;

/// How an operation is sent as a part of a sequence.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Link {
    pub(super) command: Option<TransactionCommand>,
    /// The operation that is sent together with this one, without waiting for the reply.
    pub(super) joined: Option<u16>,
    /// The operation that is sent once after the reply to this one, which is the last of a sequence.
    pub(super) then: Option<u16>,
    /// Whether keys are watched after this command.
    pub(super) watches: bool,
    /// The index of the command's first key among the keys of the request.
    pub(super) key: usize,
    /// The number of keys that this command and all its followers need.
    pub(super) keys_needed: usize,
    pub(super) has_keys: bool,
    /// How often the command contains `{draw}`.
    pub(super) draws: usize,
    /// The number of commands from MULTI to EXEC, if this is MULTI.
    pub(super) transaction_length: usize,
    /// The largest number of calls in one iteration, if the command has a cursor.
    pub(super) calls: Option<u64>,
    pub(super) handling: Handling,
    /// The last of the operations that are sent together with this one. It has the name that the workload gives to all of them.
    pub(super) last: u16,
}

impl Link {
    /// Whether the command may have to be sent again.
    pub(super) fn has_rounds(&self) -> bool {
        self.handling.by_sha || self.handling.elements.is_some()
    }
}

/// Returns the link of each operation, and removes the follow-ups that links replace from the `rules`.
pub(super) fn links(
    operations: &[Operation],
    options: &PhaseOptions,
    rules: &mut [Rule],
) -> Vec<Link> {
    let mut links: Vec<Link> = (0..)
        .zip(operations)
        .map(|(index, one)| link(index, one, operations, options))
        .collect();
    let is_first = |index: &usize| links.iter().all(|link| link.joined != Some(*index as u16));
    let firsts: Vec<usize> = (0..operations.len()).filter(is_first).collect();
    for first in firsts {
        let together: Vec<usize> = options.together(operations, first).collect();
        let last = together.last().copied().unwrap_or(first);
        let (Some(link), Some(follow)) =
            (links.get_mut(last), rules.get(last).map(|rule| rule.follow))
        else {
            continue;
        };
        if last == first && !link.watches {
            continue;
        }
        link.then = follow
            .filter(|(when, _)| *when == FollowUpCondition::Always)
            .map(|(_, next)| next);
        // A miss of any read in the sequence is followed, with the key of that read.
        let after_miss = follow.filter(|_| link.then.is_none());
        for index in together {
            if let Some(rule) = rules.get_mut(index) {
                rule.follow = after_miss.filter(|_| rule.effect.may_miss());
            }
        }
    }
    links
}

fn link(
    index: usize,
    operation: &Operation,
    operations: &[Operation],
    options: &PhaseOptions,
) -> Link {
    let own = options.command(index);
    let needed = |index: usize| {
        let keys = operations.get(index).map_or(1, Operation::keys);
        usize::from(options.command(index).key) + keys as usize
    };
    let is_queued = |index: usize| {
        let command = operations.get(index).and_then(TransactionCommand::of);
        !matches!(
            command,
            Some(TransactionCommand::Exec | TransactionCommand::Discard)
        )
    };
    Link {
        command: TransactionCommand::of(operation),
        joined: operation
            .follow
            .filter(|_| own.joins_next)
            .map(|follow| follow.operation as u16),
        then: None,
        handling: own.handling,
        last: options.together(operations, index).last().unwrap_or(index) as u16,
        watches: own.watches,
        key: usize::from(own.key),
        keys_needed: chain(operations, index, |_| true)
            .map(needed)
            .max()
            .unwrap_or(1),
        has_keys: has_keys(operation),
        draws: operation.draws(),
        transaction_length: chain(operations, index, is_queued).count(),
        calls: own.cursor.map(|_| own.restart_after.unwrap_or(u64::MAX)),
    }
}

/// Whether the command itself says to which node of a cluster it belongs. Most commands of modules do.
pub(super) fn has_keys(operation: &Operation) -> bool {
    Command::named(operation.command()).is_none_or(Command::has_keys)
}
