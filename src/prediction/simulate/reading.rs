//! Decides whether caches must execute the commands of a plan, and refuses the settings that no simulation can follow.
//!
//! Requests for whole keys are about ten times faster, and need no memory for values. They suffice if every command has the same
//! effect on its key, whatever the key contains.

use super::SimulateError;
use super::generated_steps::{has_own_effect, is_executed};
use super::operations::KeyForms;
use crate::model::plan::{
    Action, Argument, ArgumentPart, FollowUpCondition, Load, LostReplies, NewEachWrite, Operation,
    PhaseOptions, Plan, Speed, TraceFormat, TransactionCommand,
};

/// Whether `plan` replays a log of commands.
pub(super) fn has_log(plan: &Plan) -> bool {
    let mut traces = plan.loads().filter_map(|load| load.recorded.as_deref());
    traces.any(|trace| trace.format == TraceFormat::Monitor)
}

/// Whether the caches must execute the commands of `plan`. `is_in_bytes` tells whether the memory of keys matters.
pub(super) fn executes(plan: &Plan, is_in_bytes: bool) -> bool {
    let is_inexact = |load: &Load| {
        let mut operations = load.operations.iter().filter(|one| is_executed(one));
        operations.any(|one| !is_for_whole_key(one, is_in_bytes) || !has_plain_fill(load, one))
    };
    let mut generated = plan.loads().filter(|load| load.recorded.is_none());
    // A `traffic` phase says itself what its requests do to whole keys.
    has_log(plan)
        || plan.key_traffic.is_none()
            && (generated.any(is_inexact) || KeyForms::of(plan).are_random())
}

/// Whether an operation only reads, writes or deletes its keys, or sets their TTL, without a condition on their values.
fn is_for_whole_key(operation: &Operation, is_in_bytes: bool) -> bool {
    let name = operation.command().to_ascii_lowercase();
    let is_value = |at: usize| {
        let word = operation.words.get(at);
        !is_in_bytes
            || matches!(word, Some(Argument::One(parts)) if parts[..] == [ArgumentPart::Value])
    };
    let is_plain_option = |word: &Argument| match word {
        Argument::One(parts) => match &parts[..] {
            [ArgumentPart::Text(text)] => {
                let known = ["ex", "px", "nx", "keepttl"];
                known.iter().any(|one| text.eq_ignore_ascii_case(one))
                    || text.parse::<u32>().is_ok_and(|time| time > 0)
            }
            [ArgumentPart::TtlMs | ArgumentPart::TtlS] => true,
            _ => false,
        },
        _ => false,
    };
    let is_plain = |words: std::ops::Range<usize>| {
        let mut words = operation.words.iter().take(words.end).skip(words.start);
        words.all(is_plain_option)
    };
    let count = operation.words.len();
    let is_known = match (name.as_str(), count) {
        ("get" | "mget" | "del" | "unlink" | "exists", 2) | ("persist", 2) => true,
        ("ping" | "echo" | "publish" | "spublish", _) => true,
        ("mset", 2) => true,
        ("set", _) => is_value(2) && is_plain(3..count),
        ("setex" | "psetex", 4) => is_value(3) && is_plain(2..3),
        ("expire" | "pexpire", 3) => is_plain(2..3),
        _ if is_in_bytes => false,
        ("incr" | "decr" | "incrby" | "decrby" | "append", _) => true,
        ("hset" | "hmset" | "hincrby" | "lpush" | "rpush" | "sadd", _) => true,
        ("zadd" | "zincrby", 4) | ("hgetall" | "smembers", 2) => true,
        _ => false,
    };
    is_known && !has_own_effect(operation)
}

/// Whether all that follows a miss of an operation uses the key that has missed, and is no read.
fn has_plain_fill(load: &Load, operation: &Operation) -> bool {
    let follow = (operation.follow).filter(|follow| follow.when == FollowUpCondition::Miss);
    let first = follow.and_then(|follow| load.operations.get(follow.operation));
    let next = |one: &&Operation| load.operations.get(one.follow?.operation);
    let key = |one: &Operation| match one.words.get(1) {
        Some(word) if word.is_key() => None,
        word => word.cloned(),
    };
    let mut chain = std::iter::successors(first, next).take(load.operations.len());
    chain.all(|one| key(one) == key(operation) && !one.effect.may_miss())
}

/// Whether the commands that are sent together do the same as if each followed the reply to the one before.
fn are_followers(load: &Load, options: &PhaseOptions) -> bool {
    let mut firsts = (0..load.operations.len()).filter(|index| options.command(*index).joins_next);
    firsts.all(|first| {
        let mut together = options
            .together(&load.operations, first)
            .filter_map(|index| load.operations.get(index));
        together.all(|one| {
            one.keys() == 1
                && one
                    .follow
                    .is_none_or(|follow| follow.when == FollowUpCondition::Always)
        })
    })
}

/// Returns an error for the first setting of a phase whose effect in a run a simulation cannot know.
pub(super) fn check_settings(plan: &Plan) -> Result<(), SimulateError> {
    let values = &plan.value_options;
    let setting = [
        (
            plan.reads_existing_keys(),
            "`existing`, because a simulated cache starts empty",
        ),
        (!values.files.is_empty(), "a `file` in `values`"),
        (
            values.new_each_write == NewEachWrite::Size,
            "`new_each_write: size`",
        ),
    ];
    if let Some((_, setting)) = setting.into_iter().find(|(is_set, _)| *is_set) {
        let text =
            format!("a simulation does not support {setting}; remove it, or use `cachebench run`");
        return Err(SimulateError::Directive(text));
    }
    for phase in &plan.phases {
        let Action::Load(load) = &phase.action else {
            continue;
        };
        let options = &load.options;
        let is_unpaced = (load.recorded.as_deref()).is_some_and(|one| one.speed == Speed::Unpaced);
        let why = if is_unpaced && load.until.elapsed().is_some() {
            "`for` ends a replay that runs as fast as possible after a number of requests that depends on the server; write `limit` \
             instead, or a `speed` such as as_recorded"
        } else if load.recorded.is_some() && has_log(plan) && plan.key_traffic.is_some() {
            "a workload with a `traffic` phase cannot also replay a log of commands; simulate them one by one"
        } else if load.lost_replies != LostReplies::None {
            "`lost_replies` makes a client library send requests again; remove it, or use `cachebench run`"
        } else if load
            .operations
            .iter()
            .any(|one| TransactionCommand::of(one).is_some())
        {
            "a transaction depends on the other clients; remove WATCH, MULTI and EXEC, or use `cachebench run`"
        } else if options
            .commands
            .iter()
            .any(|one| one.cursor.is_some() || one.key > 0)
        {
            "it contains {cursor} or a second key such as {key2}; remove these commands, or use `cachebench run`"
        } else if !are_followers(load, options) {
            "a list in `send` has `on_miss` or a command with several keys; write single commands, or use `cachebench run`"
        } else {
            continue;
        };
        let name = &phase.name;
        let text = format!("the phase `{name}` cannot be simulated: {why}");
        return Err(SimulateError::Directive(text));
    }
    Ok(())
}
