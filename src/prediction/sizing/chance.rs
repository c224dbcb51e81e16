//! Tells differences between counts from chance.

/// So many observations make a rule.
pub(super) const ENOUGH: f64 = 20.0;
/// Chance hardly moves a count by this number of standard deviations.
pub(super) const SIGMAS: f64 = 3.0;

/// Whether one count is higher than another one beyond chance.
pub(super) fn is_more(count: f64, other: f64) -> bool {
    count - other > SIGMAS * (count + other).sqrt()
}
