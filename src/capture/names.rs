//! What the names of keys tell beyond their patterns: their lengths, and whether they belong to only some nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::sizing::capture::KeyKind;
use crate::traffic::slot::{self, SLOTS};

/// Keys in fewer hash slots do not show which slots their server has.
const SLOTS_MIN: usize = 300;
/// A run of empty slots belongs to another node if it is this number of times as long as the mean one, which chance does not cause.
const GAP_MIN: usize = 20;
/// Keys in a larger share of the slots are taken for those of a whole cache.
pub(crate) const WHOLE: f64 = 0.9;

/// Returns the share of the hash slots to which `names` belong, if that is clearly not all of them.
pub(crate) fn slot_share<'a>(names: impl Iterator<Item = &'a Vec<u8>>) -> Option<f64> {
    // A longer name has been cut, which changes its slot.
    let whole = names.filter(|name| name.len() <= super::key_pattern::NAME_BYTES_MAX);
    let used: BTreeSet<usize> = whole.map(|name| usize::from(slot::of_key(name))).collect();
    let all = usize::from(SLOTS);
    let next = used.iter().skip(1).copied().chain([used.first()? + all]);
    let gaps = used.iter().zip(next).map(|(slot, next)| next - slot);
    let others: usize = gaps.filter(|gap| *gap > GAP_MIN * all / used.len()).sum();
    let share = 1.0 - others as f64 / all as f64;
    (used.len() >= SLOTS_MIN && share < WHOLE).then_some(share)
}

/// Describes the keys of each pattern. Each item has the pattern, the name and the type of a key, which is empty if unknown.
pub(crate) fn kinds<'a>(
    keys: impl Iterator<Item = (&'a str, &'a [u8], &'a str)>,
) -> BTreeMap<String, KeyKind> {
    let mut found = BTreeMap::<&str, (usize, usize, BTreeMap<&str, usize>)>::new();
    for (pattern, name, value_type) in keys {
        let (count, bytes, types) = found.entry(pattern).or_default();
        (*count, *bytes) = (*count + 1, *bytes + name.len());
        *types.entry(value_type).or_default() += usize::from(!value_type.is_empty());
    }
    let kinds = found.into_iter().map(|(pattern, (count, bytes, types))| {
        let usual = types.into_iter().max_by_key(|(_, count)| *count);
        let kind = KeyKind {
            value_type: usual.map_or("", |(name, _)| name).to_owned(),
            name_bytes: (bytes as f64 / count as f64).round() as u32,
        };
        (pattern.to_owned(), kind)
    });
    kinds.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_keys_of_one_master_of_three_are_a_third() {
        let names = |form: fn(u32) -> String| {
            (0..3000)
                .map(|number| form(number).into_bytes())
                .collect::<Vec<_>>()
        };
        let all = names(|number| format!("page:{number}"));
        assert_eq!(slot_share(all.iter()), None);
        let share = slot_share(
            all.iter()
                .filter(|name| (5461..10_923).contains(&slot::of_key(name))),
        );
        assert!(
            share.is_some_and(|share| (share - 0.333).abs() < 0.01),
            "{share:?}"
        );
        assert_eq!(
            slot_share(names(|number| format!("{{shop}}:{number}")).iter()),
            None
        );
    }
}
