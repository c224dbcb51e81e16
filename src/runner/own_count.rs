//! What a repetition knows by itself about its keys: which ones it wrote, and how many it may have deleted or let expire.

use std::time::Duration;

use cachebench_loadgen::written_keys::{is_regenerated, written_keys};
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Argument, Effect, Load, Operation, Plan, Ttl};
use cachebench_model::recording::records::{PhaseRecord, Repetition};
use cachebench_targets::KeyNumbers;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

/// memcached lets keys expire up to a second early.
const TTL_ERROR: Duration = Duration::from_secs(1);

/// The ways in which a repetition itself can have lost keys.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct OwnRemovals {
    /// The most keys that count as written, although requests have removed them or never created them.
    pub(super) unnoticed: u64,
    /// The most deletions that the server has counted for the requests.
    pub(super) deletions: u64,
    pub(super) may_expire: bool,
}

impl OwnRemovals {
    /// `age` is the time since the start of the repetition. The result is none if the requests may have removed any number of keys, as
    /// those of a trace or a script.
    pub(super) fn of(plan: &Plan, repetition: &Repetition, age: Duration) -> Option<Self> {
        let has_sequences = plan.loads().any(|load| load.has_sequences());
        if has_sequences || plan.application.is_some() {
            return None;
        }
        // The record of the survival leaves out deleted keys, but it knows the order of requests only within a connection.
        let notes_deletions =
            repetition.survival.is_some() && !plan.phases.iter().any(|phase| phase.beside);
        let mut own = Self::default();
        for (phase, record) in plan.phases.iter().zip(&repetition.phases) {
            let Some(load) = phase.load() else { continue };
            if load.recorded.is_some() {
                return None;
            }
            let writes = |one: &Operation| one.may_change_data() && one.effect != Effect::Delete;
            let is_ordered = load.clients == 1 || !load.operations.iter().any(writes);
            for operation in &load.operations {
                let each = removed_keys_max(operation)?;
                // The record of a search has the requests of only one trial.
                if each > 0 && plan.search(&phase.name).is_some() {
                    return None;
                }
                let keys = each.saturating_mul(requests_max(record, operation));
                let is_deletion = operation.effect == Effect::Delete;
                own.deletions += if is_deletion { keys } else { 0 };
                own.unnoticed += if is_deletion && notes_deletions && is_ordered {
                    0
                } else {
                    keys
                };
            }
            // memcached deletes the old value if it cannot store the new one.
            let refused: u64 = record.error_replies().map(|(_, count)| *count).sum();
            let widest = load.operations.iter().map(Operation::keys).max();
            own.unnoticed += refused * u64::from(widest.unwrap_or(1));
            own.may_expire |= may_expire(load, age);
        }
        own.may_expire |= plan.key_traffic.is_some();
        Some(own)
    }
}

/// Returns how many of the keys that count as written can be missing because of one request; `None` for any number.
fn removed_keys_max(operation: &Operation) -> Option<u64> {
    if operation.only_adds() && (begins_with_key(operation) || !operation.names_its_keys()) {
        return Some(0);
    }
    // The commands with a known effect change only the keys that they name.
    Command::named(operation.command())?.effect?;
    Some(operation.keys().into())
}

fn begins_with_key(operation: &Operation) -> bool {
    operation.words.get(1).is_some_and(Argument::is_key)
}

fn requests_max(record: &PhaseRecord, operation: &Operation) -> u64 {
    let answered = record.operations_by_kind.get(&operation.name);
    answered.unwrap_or(&0) + record.due.saturating_sub(record.operations)
}

fn may_expire(load: &Load, age: Duration) -> bool {
    match load.ttl {
        Ttl::None => false,
        Ttl::After(min) | Ttl::Uniform { min, .. } => min <= age + TTL_ERROR,
        _ => true,
    }
}

/// Returns keys that the server has acknowledged writes of, as far as the requests can be generated again. Each of the `phases` comes
/// with the number of requests of each of its workers.
pub(super) fn acknowledged_keys<'a>(
    repetition: &Repetition,
    phases: impl Iterator<Item = (PhaseTraffic<'a>, &'a [u64])>,
) -> KeyNumbers {
    let is_certain = |(traffic, taken): &(PhaseTraffic<'_>, &[u64])| {
        let operations = &traffic.load.operations;
        let writes_or_only_reads = |one: &Operation| {
            let next = one
                .follow
                .and_then(|follow| operations.get(follow.operation));
            begins_with_key(one)
                && (one.only_reads() || one.may_change_data())
                && next.is_none_or(|next| next.may_change_data() && next.space == one.space)
        };
        let record = repetition.phases.get(traffic.phase as usize);
        record.is_some_and(|record| record.errors.is_empty() && record.in_flight == 0)
            && operations.iter().all(writes_or_only_reads)
            && !traffic.load.has_bound_clients()
            && is_regenerated(traffic, taken)
    };
    let certain: Vec<_> = phases.filter(is_certain).collect();
    written_keys(&certain).unwrap_or_default()
}
