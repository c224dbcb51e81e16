//! Finds where a condition begins to hold.

/// Returns the least number between 0 and `high` from which on `holds` is true, or `high`.
pub(crate) fn least(mut high: f64, mut holds: impl FnMut(f64) -> bool) -> f64 {
    let mut low = 0.0;
    for _ in 0..u32::BITS {
        let middle = f64::midpoint(low, high);
        *(if holds(middle) { &mut high } else { &mut low }) = middle;
    }
    high
}
