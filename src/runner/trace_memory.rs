//! Estimates from above how much memory the replays of a plan need on a server, as if no key expired or was deleted.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::ControlFlow;

use super::free_memory::OVERHEAD_BYTES;
use super::key_names::for_each_replayed_write;
use crate::loadgen::replay::writes::Stored;
use crate::workload::command_table::{Command, Growth};
use crate::workload::plan::Plan;

/// The number of different writes that are told apart, which takes about 300 MB. Each further one counts in full.
const WRITES_MAX: usize = 14_000_000;

/// Returns the bytes that the traces of `plan` store, or none if that is unknown. Reading ends when they are more than `enough`.
pub(super) fn needed_bytes(plan: &Plan, enough: u64) -> Option<u64> {
    let (mut largest, hasher) = (HashMap::new(), RandomState::new());
    let mut total = 0_u64;
    let is_whole = for_each_replayed_write(plan, &mut |name, stored| {
        let (id, bytes) = match stored {
            Stored::Whole { bytes, elements } => (
                Some(hasher.hash_one(name)),
                bytes + elements * OVERHEAD_BYTES,
            ),
            Stored::By { command, words } => {
                let has_option = |option: &str| {
                    (words.iter()).any(|word| word.eq_ignore_ascii_case(option.as_bytes()))
                };
                let growth = Command::named(command).and_then(|one| one.growth(has_option));
                if growth == Some(Growth::Unknown) {
                    return ControlFlow::Break(());
                }
                let id = (growth != Some(Growth::Appends)).then(|| hasher.hash_one((name, words)));
                (id, added_bytes(growth, words))
            }
        };
        let bytes = bytes.saturating_add(name.len() as u64 + OVERHEAD_BYTES);
        let counted = match id.filter(|id| largest.len() < WRITES_MAX || largest.contains_key(id)) {
            Some(id) => {
                let before: &mut u64 = largest.entry(id).or_default();
                std::mem::replace(before, bytes.max(*before))
            }
            None => 0,
        };
        total = total.saturating_add(bytes.saturating_sub(counted));
        match total > enough {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    (is_whole || total > enough).then_some(total)
}

/// The memory for the arguments after the first key, and for the gap that a command with an offset leaves.
fn added_bytes(growth: Option<Growth>, words: &[Vec<u8>]) -> u64 {
    let data = words.get(2..).unwrap_or_default();
    let number = |word: &Vec<u8>| {
        let text = std::str::from_utf8(word).ok()?;
        // BITFIELD multiplies an offset after `#` by the width of the field, which is at most 64 bits.
        let (digits, factor) = text
            .strip_prefix('#')
            .map_or((text, 1), |digits| (digits, 64));
        Some(digits.parse::<u64>().ok()?.saturating_mul(factor))
    };
    let gap = match growth {
        Some(Growth::ToOffset(units)) => data.iter().filter_map(number).max().unwrap_or(0) / units,
        _ => 0,
    };
    let bytes = data.iter().map(|word| word.len() as u64 + OVERHEAD_BYTES);
    bytes.fold(gap, u64::saturating_add)
}
