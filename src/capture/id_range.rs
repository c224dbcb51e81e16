//! Tells from the numbers in their names how many keys a pattern can have.
//!
//! While a catalogue fills, its idle times look like those of a leak. But its new keys have ids between those of the old ones, whereas
//! a counter, a version or a time moves on.

use std::collections::BTreeMap;

use cachebench_sizing::sample::capture::KeyKind;

/// The oldest third of so many keys spans about 94% of their range.
const KEYS_MIN: usize = 100;
/// The share of the keys whose ids must be within the range of the oldest third. With a counter it is a third.
const WITHIN_MIN: f64 = 0.85;

/// Fills [`KeyKind::possible_keys`]. Each item has the pattern, the name and the idle time of a key.
pub(crate) fn add<'a>(
    kinds: &mut BTreeMap<String, KeyKind>,
    keys: impl Iterator<Item = (&'a str, &'a [u8], Option<u64>)>,
) {
    let mut by_pattern = BTreeMap::<&str, Vec<_>>::new();
    for (pattern, name, idle_s) in keys {
        by_pattern
            .entry(pattern)
            .or_default()
            .extend(idle_s.zip(Some(name)));
    }
    for (pattern, kind) in kinds {
        kind.possible_keys = Some(
            by_pattern
                .remove(pattern.as_str())
                .and_then(possible_keys)
                .unwrap_or(0),
        );
    }
}

fn possible_keys(mut keys: Vec<(u64, &[u8])>) -> Option<u64> {
    keys.sort_by_key(|(idle_s, _)| std::cmp::Reverse(*idle_s));
    let oldest = keys.len() / 3;
    // Without different ages, a counter would seem to stand still.
    if keys.len() < KEYS_MIN || keys[oldest].0 == keys[2 * oldest].0 {
        return None;
    }
    let parts = Vec::from_iter(keys.iter().map(|(_, name)| text_and_numbers(name)));
    if follow_their_ages(&parts) {
        return None;
    }
    // For each number of a name: its lowest and highest value, and the step between its values.
    let mut ranges = BTreeMap::<&[u8], Vec<(u64, u64, u64)>>::new();
    for (text, numbers) in parts[..oldest].iter().flatten() {
        let ranges = ranges
            .entry(text)
            .or_insert_with(|| Vec::from_iter(numbers.iter().map(|first| (*first, *first, 0))));
        for ((low, high, step), number) in ranges.iter_mut().zip(numbers) {
            *step = common_divisor(*step, number.abs_diff(*low));
            (*low, *high) = (*number.min(low), *number.max(high));
        }
    }
    let within = parts.iter().flatten().filter(|(text, numbers)| {
        ranges.get(&text[..]).is_some_and(|ranges| {
            ranges
                .iter()
                .zip(numbers)
                .all(|((low, high, _), number)| (low..=high).contains(&number))
        })
    });
    let names = ranges.values().map(|ranges| {
        ranges
            .iter()
            .map(|(low, high, step)| ((high - low) / step.max(&1)) as f64 + 1.0)
            .product::<f64>()
    });
    let names: f64 = names.sum();
    (within.count() as f64 >= WITHIN_MIN * keys.len() as f64 && names <= u32::MAX.into())
        .then_some(names as u64)
}

fn common_divisor(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { common_divisor(b, a % b) }
}

/// Whether the next higher id nearly always belongs to a younger key, as with one counter for each tenant. `ids` begins with the oldest.
fn follow_their_ages(ids: &[impl Ord]) -> bool {
    let mut by_id = Vec::from_iter(0..ids.len());
    by_id.sort_by_key(|place| &ids[*place]);
    by_id.dedup_by_key(|place| &ids[*place]);
    by_id.windows(2).filter(|pair| pair[0] < pair[1]).count() * 5 > by_id.len() * 4
}

/// The name with a zero for each number, and these numbers.
fn text_and_numbers(name: &[u8]) -> Option<(Vec<u8>, Vec<u64>)> {
    let (mut text, mut numbers) = (Vec::new(), Vec::new());
    for part in name.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
        if part[0].is_ascii_digit() {
            numbers.push(str::from_utf8(part).ok()?.parse().ok()?);
            text.push(b'0');
        } else {
            text.extend_from_slice(part);
        }
    }
    Some((text, numbers))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn possible(name: fn(u64) -> String) -> Option<u64> {
        let names = Vec::from_iter((0..500).map(name));
        possible_keys((0..).zip(names.iter().map(String::as_bytes)).collect())
    }

    #[test]
    fn only_ids_that_stay_in_their_range_are_bounded() {
        let posts = possible(|age| format!("site1:post:{}", age * 1853 % 3000));
        assert!(matches!(posts, Some(2900..=3000)), "{posts:?}");
        assert_eq!(possible(|age| format!("order:{}", 9000 - 6 * age)), None);
        assert_eq!(
            possible(|age| format!("v{}:post:{}", 9 - age / 100, age % 100)),
            None
        );
        assert_eq!(
            possible(|age| format!("query:{:x}", xxhash_rust::xxh3::xxh3_64(&age.to_le_bytes()))),
            None
        );
    }

    #[test]
    fn several_counters_are_no_range_and_steps_make_one_smaller() {
        assert_eq!(
            possible(|age| format!("order:{}", (age % 20) * 1000 + 100 - age / 20)),
            None
        );
        let items = possible(|age| format!("item:{}", age * 1853 % 3000 * 10));
        assert!(matches!(items, Some(2900..=3000)), "{items:?}");
    }
}
