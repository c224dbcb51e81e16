//! The hash tables of hashes, sets and sorted sets.
//!
//! The entries are stored without gaps in a chunked vector, and a hash index maps keys to positions in this vector. When an entry
//! is removed, the last one moves to its position. This design has four properties:
//!
//! - A random index selects each entry with the same probability.
//! - The order of iteration depends only on the sequence of changes, not on the hash seed.
//! - A scan whose cursor counts *down* visits every entry that exists during the whole scan. Entries only ever move to a lower
//!   position, so an unvisited entry stays below the cursor. New entries are added above it. A moved entry may be visited twice,
//!   which the guarantees of SCAN allow.
//! - Neither the vector nor the index is copied as a whole when it grows, so no insertion is slow.
//!
//! The entries are byte strings, called records.

mod large;
mod linear_index;
mod record_table;
mod records;
mod small;

pub(super) use large::LargeTable;
pub(super) use record_table::{RecordLayout, RecordTable};

use std::ops::Range;

/// Returns the indexes that one step of a scan visits in a table of `len` entries, and the next cursor.
pub(super) fn scan_step(len: usize, cursor: u64, count: usize) -> (Range<usize>, u64) {
    let top = match usize::try_from(cursor) {
        Ok(0) | Err(_) => len,
        Ok(at) => at.min(len),
    };
    let bottom = top.saturating_sub(count.max(1));
    (bottom..top, bottom as u64)
}

#[cfg(test)]
mod tests {
    use super::scan_step;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn a_scan_visits_every_entry_that_stays(
            steps in prop::collection::vec((1usize..20, prop::collection::vec(500u16..1000, 0..40)), 1..200)
        ) {
            let mut entries: Vec<u16> = (0..800).collect();
            let (mut seen, mut cursor, mut steps) = (BTreeSet::new(), 0, steps.into_iter());
            loop {
                let (count, toggled) = steps.next().unwrap_or((10, Vec::new()));
                let (places, next) = scan_step(entries.len(), cursor, count);
                seen.extend(places.map(|place| entries[place]));
                cursor = next;
                if cursor == 0 { break }
                for entry in toggled {
                    match entries.iter().position(|present| *present == entry) {
                        Some(place) => _ = entries.swap_remove(place),
                        None => entries.push(entry),
                    }
                }
            }
            prop_assert!((0..500).all(|entry| seen.contains(&entry)));
        }
    }
}
