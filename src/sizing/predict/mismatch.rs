//! What is shown instead of an order if the sources contradict each other.

use crate::details::{Compared, Mismatch, Quantity};
use crate::fit::fitted::Fitted;
use crate::fit::today::Disagreement;
use crate::model::members::Members;

impl Fitted {
    /// Puts the model next to the server, without the assumptions by which the fit has tried to reconcile them.
    pub fn mismatch(&self) -> Option<Mismatch> {
        let (disagreement, mut plain) = (self.disagreement.clone()?, self.clone());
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
                (plain.missed_share, plain.other_misses) = (1.0, Members::ZERO);
                if let Some(hit_ratio) = &mut plain.check.hit_ratio {
                    hit_ratio.model = (1.0 - stored_per_s / self.today.reads_per_s).max(0.0);
                }
                figure("misses", Quantity::PerSecond, misses_per_s, stored_per_s)
            }
            Disagreement::NoReuse { used_per_s, .. } => figure(
                "reads that the idle times show",
                Quantity::PerSecond,
                self.today.reads_per_s,
                used_per_s,
            ),
            Disagreement::SlowedDown { .. } => None,
        };
        let today = plain.forecast(&self.scenario_of_today(1.0 / self.today.busier));
        Some(Mismatch {
            reason: disagreement.to_string(),
            cause,
            curve: today.curve(&plain).shown(),
            check: plain.check,
        })
    }
}
