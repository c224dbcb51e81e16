//! Transactions and other sequences of commands: their order, their hash slots, and the clients that can send them.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::syntax::Workload;
use cachebench_model::command_table::Command;
use cachebench_model::command_table::command_keys::arguments;
use cachebench_model::limits;
use cachebench_model::plan::{
    Argument, ArgumentPart, FollowUpCondition, Operation, PhaseOptions, Plan, Template,
    TransactionCommand, chain,
};

const EXAMPLE: &str = "write the whole transaction as one operation, as in transfer: { send: [MULTI, \"INCR {key}\", EXEC] } or \
    transfer: { send: [\"WATCH {key}\", \"GET {key}\"], then: [MULTI, \"SET {key} {value}\", EXEC] }";

/// Follows the request that begins with the operation at `first`. Lets the commands from MULTI to EXEC be sent together, and notes
/// after which commands keys are watched. The error says why the commands are no complete transaction.
pub(super) fn join(
    operations: &[Operation],
    options: &mut PhaseOptions,
    first: usize,
) -> Result<(), String> {
    use TransactionCommand::{Discard, Exec, Multi, Unwatch, Watch};
    let (mut is_queued, mut watches, mut queued) = (false, false, 0);
    for index in chain(operations, first, |_| true) {
        let (operation, command) = (&operations[index], &mut options.commands[index]);
        let name = operation.command();
        match (TransactionCommand::of(operation), is_queued) {
            (Some(Watch | Multi), true) => {
                return Err(format!(
                    "`{name}` cannot be sent between MULTI and EXEC; {EXAMPLE}"
                ));
            }
            (Some(Exec | Discard), false) => {
                return Err(format!("`{name}` has no MULTI before it; {EXAMPLE}"));
            }
            (Some(Exec | Discard), true) => (is_queued, watches) = (false, false),
            (Some(Multi), false) => is_queued = true,
            (Some(Watch), false) => watches = true,
            (Some(Unwatch), false) => watches = false,
            (Some(Unwatch) | None, _) => {}
        }
        let goes_on =
            (operation.follow).is_some_and(|follow| follow.when == FollowUpCondition::Always);
        if (is_queued || watches) && !goes_on {
            let open = if is_queued { "MULTI" } else { "WATCH" };
            return Err(format!(
                "`{open}` is not always followed by EXEC; {EXAMPLE}"
            ));
        }
        queued = if is_queued { queued + 1 } else { 0 };
        if queued > limits::OPERATIONS {
            return Err(format!(
                "a transaction has too many commands; write at most {}",
                limits::OPERATIONS
            ));
        }
        command.joins_next |= is_queued;
        command.watches |= watches;
    }
    Ok(())
}

/// Reports the settings that only the load generator's own clients have.
pub(super) fn check_clients(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    if plan.client.is_plain() {
        return;
    }
    let is_wait = |one: &Operation| {
        one.share == 0.0 && one.command().to_ascii_lowercase().starts_with("wait")
    };
    for phase in &plan.phases {
        let options = phase.options();
        let what = if options.reconnect_every.is_some() {
            "`reconnect_every`"
        } else if phase.load().is_some_and(|load| load.has_bound_clients()) {
            "`cluster_pipeline`"
        } else if options
            .commands
            .iter()
            .any(|one| one.handling != Default::default())
        {
            "`check`, `count_replies`, EVALSHA with a file, and more than 1,000 `elements`"
        } else if !options.commands.is_empty() {
            "transactions, lists in `send`, {key2} and {cursor}"
        } else if phase
            .load()
            .is_some_and(|load| load.operations.iter().any(is_wait))
        {
            "WAIT after another command"
        } else {
            continue;
        };
        let name = &phase.name;
        let message = format!(
            "client libraries do not support {what}; change the phase `{name}`, or remove `client`"
        );
        cx.report(workload.phases.span().unwrap_or_default(), message);
    }
}

/// A message if the keys of a transaction can be in different hash slots.
pub(super) fn slot_conflict(plan: &Plan) -> Option<String> {
    for phase in &plan.phases {
        let options = phase.options();
        let operations = phase.load().map_or(&[][..], |load| &load.operations);
        let begins = |index: &usize| {
            matches!(
                TransactionCommand::of(&operations[*index]),
                Some(TransactionCommand::Watch | TransactionCommand::Multi)
            )
        };
        let goes_on = |index: usize| {
            let is_end = matches!(
                TransactionCommand::of(&operations[index]),
                Some(TransactionCommand::Exec | TransactionCommand::Discard)
            );
            !is_end && (options.command(index).watches || options.command(index).joins_next)
        };
        let is_spread = |first: usize, name: &Template| {
            let commands = chain(operations, first, goes_on);
            let tags = commands.flat_map(|index| {
                hashed_texts(
                    &operations[index],
                    (index, options.command(index).key),
                    name,
                )
            });
            tags.collect::<BTreeSet<_>>().len() > 1
        };
        let names = || {
            plan.keys
                .templates()
                .skip(usize::from(!plan.keys.spaces.is_empty()))
        };
        if (0..operations.len())
            .filter(begins)
            .any(|first| names().any(|name| is_spread(first, name)))
        {
            return Some(format!(
                "a transaction of `{}` uses several keys, which must be in the same hash slot of a cluster, or on the same server; give \
                 them a common hash tag, as in \"INCR {{{{{{key}}}}}}:views\" or keys: {{ name: \"{{{{shop}}}}:{{i}}\" }}",
                phase.name
            ));
        }
    }
    None
}

/// For each key of a command, the text from which its hash slot is computed. In it, each number that changes between requests has a
/// label in angle brackets. `index` is that of the operation, and `key` that of its key in the request.
fn hashed_texts(operation: &Operation, (index, key): (usize, u8), name: &Template) -> Vec<String> {
    let all = arguments(&operation.words);
    let known: Vec<_> = all.iter().map(|(_, argument)| *argument).collect();
    let keys = Command::find(&known).and_then(|command| command.keys(&known).ok());
    let spelt = |key: usize| format!("{}<key {key}>{}", name.before, name.after);
    let text = |(number, place): (usize, usize)| match operation.words.get(all.get(place)?.0)? {
        Argument::One(parts) => {
            let text = |part: &ArgumentPart| match part {
                ArgumentPart::Text(text) => text.clone(),
                ArgumentPart::Key => spelt(usize::from(key)),
                ArgumentPart::KeyNumber(_) => format!("<key {key}>"),
                _ => format!("<drawn {index} {place}>"),
            };
            Some(parts.iter().map(text).collect::<String>())
        }
        _ => Some(spelt(number)),
    };
    let hashed = |text: String| {
        let tag = text
            .split_once('{')
            .and_then(|(_, rest)| rest.split_once('}'));
        tag.map(|(tag, _)| tag)
            .filter(|tag| !tag.is_empty())
            .unwrap_or(&text)
            .to_owned()
    };
    keys.into_iter()
        .flatten()
        .enumerate()
        .filter_map(text)
        .map(hashed)
        .collect()
}
