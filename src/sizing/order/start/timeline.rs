//! Steps of time, and the traffic in them.

use cachebench_formulas::day::HOUR_S;

/// A step of time, or of a search, is this share of the way so far.
pub(super) const STEP_SHARE: f64 = 0.125;
/// The daily curve is straight within each hour, and gets two steps there.
pub(super) const STEP_MAX_S: f64 = HOUR_S / 2.0;

/// The traffic up to each time, in seconds of the sale's.
#[derive(Debug, Clone)]
pub(super) struct Timeline(Vec<(f64, f64)>);

impl Timeline {
    pub(super) fn since(at_s: f64) -> Self {
        Self(vec![(at_s, 0.0)])
    }

    fn last(&self) -> (f64, f64) {
        self.0.last().copied().unwrap_or_default()
    }

    /// Returns the start and the end of the new step.
    pub(super) fn extend(&mut self, to_s: f64, level: f64) -> [f64; 2] {
        let (from_s, sum) = self.last();
        self.0.push((to_s, sum + level * (to_s - from_s)));
        [from_s, to_s]
    }

    /// The mean level of the last `seconds`.
    pub(super) fn level(&self, seconds: f64) -> f64 {
        let (now_s, sum) = self.last();
        (sum - between(&self.0, now_s - seconds)) / seconds
    }
}

/// Interpolates between ascending `points`. Beyond them, the nearest one counts.
pub(super) fn between(points: &[(f64, f64)], at: f64) -> f64 {
    let next = points.partition_point(|(own, _)| *own < at);
    match (points.get(next.wrapping_sub(1)), points.get(next)) {
        (Some((from, low)), Some((to, high))) => high - (high - low) * (to - at) / (to - from),
        (before, after) => before.or(after).map_or(0.0, |(_, value)| *value),
    }
}
