//! What is shown instead of an order if the sources contradict each other.

use super::predictor::Predictor;
use crate::details::{Compared, Mismatch, Quantity};
use crate::fit::today::Disagreement;

impl Predictor {
    /// Puts the model next to the server, without the assumptions by which the fit has tried to reconcile them.
    pub fn mismatch(&self) -> Option<Mismatch> {
        let (disagreement, mut plain) = (self.fitted.disagreement.clone()?, self.fitted.clone());
        let figure =
            |name, quantity, server, model| Some((name, quantity, Compared { server, model }));
        let cause = match disagreement {
            Disagreement::AboveLimit {
                keys_bytes,
                limit_bytes,
                ..
            } => figure("memory", Quantity::Bytes, limit_bytes, keys_bytes),
            Disagreement::TooFewMisses {
                misses_per_s,
                stored_per_s,
                ..
            } => {
                plain = plain.without_writes();
                figure("misses", Quantity::PerSecond, misses_per_s, stored_per_s)
            }
            Disagreement::NoReuse { used_per_s, .. } => figure(
                "reads that the idle times show",
                Quantity::PerSecond,
                self.fitted.today.reads_per_s,
                used_per_s,
            ),
            Disagreement::SlowedDown { .. } => None,
        };
        let plain = Self::of_model(plain);
        Some(Mismatch {
            reason: disagreement.to_string(),
            cause,
            curve: plain.curve(&plain.as_recorded()).shown(),
            check: plain.fitted.check,
        })
    }
}
