//! Moves the curves of the model so that they pass through the hit ratio that today's server has measured.

use cachebench_formulas::members::Members;

/// The misses during a capture differ from the steady ones even if their count is large, among other things because the capture takes
/// memory. Near a hit ratio of 100%, they did so by up to 15% on real servers, and by far less at lower ones.
const MINUTE_ERROR: f64 = 0.1;

/// The one cache for which both the model's miss ratio and the true one are known.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Anchor {
    /// The memory of its keys.
    pub(crate) bytes: f64,
    pub(crate) model: Members,
    pub(crate) measured: f64,
    /// The number of misses that the measurement has counted.
    pub(crate) counted: f64,
    /// By which share today's policy has more misses than LRU there.
    pub(crate) policy_effect: f64,
}

impl Anchor {
    /// Corrects the miss `ratios` of another cache by a share of the model's error. Ratios of 0 and 1 stay, so the correction is
    /// proportional for a larger cache, and about additive for a smaller one.
    pub(crate) fn corrected(&self, ratios: Members, share: f64) -> Members {
        Members::of(|member| {
            let (ratio, model) = (ratios[member], self.model[member].clamp(1e-12, 1.0 - 1e-12));
            ratio
                + share
                    * (self.measured - model)
                    * (ratio / model).min((1.0 - ratio).max(0.0) / (1.0 - model))
        })
    }

    /// The logarithm of the factor by which the measurement may miss the steady state, nine times in ten.
    pub(crate) fn chance(&self) -> f64 {
        let hits = 1.0 - self.measured;
        (1.645 * (hits / self.counted.max(1.0)).sqrt()).hypot(MINUTE_ERROR * hits.powi(2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_curve_passes_through_the_measurement_and_keeps_its_ends() {
        let anchor = Anchor {
            bytes: 1.0,
            model: Members::all(0.04),
            measured: 0.02,
            counted: 100.0,
            policy_effect: 0.0,
        };
        let percent =
            |ratio, share| (100.0 * anchor.corrected(Members::all(ratio), share).median()).round();
        assert_eq!(
            [0.0, 0.02, 0.04, 0.52, 1.0].map(|ratio| percent(ratio, 1.0)),
            [0.0, 1.0, 2.0, 51.0, 100.0]
        );
        assert_eq!([0.5, 0.0].map(|share| percent(0.04, share)), [3.0, 4.0]);
    }
}
