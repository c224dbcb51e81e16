//! Decides whether the stalls of one server are too long to be disturbances of the machine.
//!
//! A maximum has no useful confidence interval. Instead, this assumes that a disturbance hits either server with the same
//! probability, and that among those above any length, at most a quarter last twice as long (a Pareto tail of index 2). Then the
//! `k` longest stalls all belong to one server, and exceed the longest of the other `r` times, with a probability of at most
//! `(1 / 2r²)^k`. So one stall must be 22 times as long, two 4 times, three 2.2 times, and ten only longer.

/// Stalls that the machine explains with a lower probability belong to the server.
pub(super) const SURE: f64 = 0.001;
/// Stalls that the machine explains with a higher probability are no reason for doubt.
pub(super) const DOUBTFUL: f64 = 0.1;

/// The probability that the machine causes `stalls_s`, the longest stall of a server in each pair, if no stall of the other server
/// exceeds `bar_s`.
pub(super) fn chance(stalls_s: &[f64], bar_s: f64) -> f64 {
    let above = stalls_s.iter().filter(|stall_s| **stall_s > bar_s);
    let mut ratios: Vec<f64> = above.map(|stall_s| stall_s / bar_s).collect();
    ratios.sort_by(|one, other| other.total_cmp(one));
    let chances = (1..).zip(ratios);
    let chances = chances.map(|(count, ratio)| (0.5 / (ratio * ratio)).powi(count));
    chances.fold(1.0, f64::min)
}

/// The length at which a single stall is sure to belong to the server.
pub(super) fn shortest_sure_s(bar_s: f64) -> f64 {
    bar_s * (0.5 / SURE).sqrt()
}
