//! How the traffic rises and falls in the course of a day.

pub(in crate::prediction::sizing) const DAY_S: f64 = 86_400.0;
/// The curve has a point for every two hours.
pub(super) const POINTS: usize = 12;

/// The traffic at each time of day, divided by that of the capture. The default is even traffic.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(in crate::prediction::sizing) struct Day {
    /// Logarithms, from the capture backwards.
    levels: [f64; POINTS],
}

impl Day {
    /// Negative times are before the capture.
    pub(in crate::prediction::sizing) fn at(&self, seconds_after_capture: f64) -> f64 {
        let place = (-seconds_after_capture).rem_euclid(DAY_S) / DAY_S * POINTS as f64;
        let [later, earlier] = [0, 1].map(|next| self.levels[(place as usize + next) % POINTS]);
        (later + (earlier - later) * place.fract()).exp()
    }
}
