//! Finds where a condition begins to hold.

use std::ops::Range;

/// Returns the least number between 0 and `high` from which on `holds` is true, or `high`.
pub fn least(mut high: f64, mut holds: impl FnMut(f64) -> bool) -> f64 {
    let mut low = 0.0;
    for _ in 0..u32::BITS {
        let middle = f64::midpoint(low, high);
        *(if holds(middle) { &mut high } else { &mut low }) = middle;
    }
    high
}

/// Returns the first number of `range` from which on `holds` is true, or the end of `range`.
pub fn first_in(mut range: Range<u64>, mut holds: impl FnMut(u64) -> bool) -> u64 {
    while !range.is_empty() {
        let middle = range.start.midpoint(range.end);
        match holds(middle) {
            true => range.end = middle,
            false => range.start = middle + 1,
        }
    }
    range.start
}
