//! Compares counts of random events.

/// Chance hardly moves a count by this number of standard deviations.
pub const SIGMAS: f64 = 3.0;

/// Whether one count is higher than another one beyond chance.
pub fn is_more(count: f64, other: f64) -> bool {
    count - other > SIGMAS * (count + other).sqrt()
}
