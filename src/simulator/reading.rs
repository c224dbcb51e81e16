//! Decides whether caches must execute the commands of a plan.
//!
//! Requests for whole keys are about ten times faster, and need no memory for values. They suffice if every command has the same
//! effect on its key, whatever the key contains.

use super::generated_steps::{has_own_effect, is_executed};
use super::operations::KeyForms;
use cachebench_model::plan::{Argument, ArgumentPart, FollowUpCondition, Load, Operation, Plan};

/// Whether `plan` replays a log of commands.
pub(super) fn has_log(plan: &Plan) -> bool {
    let mut traces = plan.loads().filter_map(|load| load.recorded.as_deref());
    traces.any(|trace| trace.is_log())
}

/// Whether the caches must execute the commands of `plan`. `is_in_bytes` tells whether the memory of keys matters.
pub(super) fn executes(plan: &Plan, is_in_bytes: bool) -> bool {
    // A `traffic` phase says itself what its requests do to whole keys.
    has_log(plan)
        || plan.key_traffic.is_none()
            && (has_inexact_phase(plan, is_in_bytes) || KeyForms::of(plan).are_random())
}

/// Whether requests for whole keys cannot stand for the commands that a phase generates. `traffic` phases do not count.
pub(super) fn has_inexact_phase(plan: &Plan, is_in_bytes: bool) -> bool {
    let is_inexact = |load: &Load| {
        let mut operations = load.operations.iter().filter(|one| is_executed(one));
        operations.any(|one| !is_for_whole_key(one, is_in_bytes) || !has_plain_fill(load, one))
    };
    let others = plan
        .phases
        .iter()
        .enumerate()
        .filter(|(index, _)| !plan.is_traffic_phase(*index));
    let loads = others.filter_map(|(_, phase)| phase.load());
    loads.filter(|load| load.recorded.is_none()).any(is_inexact)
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
