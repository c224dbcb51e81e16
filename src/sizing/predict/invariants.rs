//! What every prediction for today's traffic must satisfy, because the server has measured it or because Redis works that way.

use super::outlook::{Outlook, PolicyCurve};
use cachebench_formulas::policy::Policy;
use cachebench_model::stats::format;

/// Hit ratios are shown to a tenth of a point, and curves are interpolated.
const TOLERANCE: f64 = 0.005;

impl Outlook {
    /// Returns the first rule that a curve breaks, as the end of a sentence.
    pub fn contradiction(&self) -> Option<String> {
        self.curves.iter().find_map(|curve| {
            Some(format!(
                "with {}, it {}",
                curve.policy,
                self.broken_rule(curve)?
            ))
        })
    }

    fn broken_rule(&self, curve: &PolicyCurve) -> Option<String> {
        let hits = Vec::from_iter(curve.curve.points.iter().map(|point| point.hit_ratio));
        let rises = |ratios: &[f64]| ratios.windows(2).all(|pair| pair[0] <= pair[1] + TOLERANCE);
        if !hits
            .iter()
            .all(|hits| rises(&[0.0, hits.low, hits.value, hits.high, 1.0]))
        {
            return Some("has a hit ratio outside of its range".to_owned());
        }
        if !rises(&Vec::from_iter(hits.iter().map(|hits| hits.value))) {
            return Some("gives fewer hits for more memory".to_owned());
        }
        let (used, measured) = self.used_bytes.zip(self.hit_ratio)?;
        if Policy(curve.policy.clone()).evicts_all() {
            match curve.hit_ratio(self.empty_bytes + (used - self.empty_bytes).max(0.0) / 4.0) {
                None => {
                    return Some(
                        "has the server refuse writes, although every key can be evicted"
                            .to_owned(),
                    );
                }
                Some(hits) if hits.value <= 0.0 && measured > TOLERANCE => {
                    return Some("gives no hits in a cache that has room for keys".to_owned());
                }
                Some(_) => {}
            }
        }
        let is_measured = self.has_measured_traffic && self.policy.as_ref() == Some(&curve.policy);
        let today = curve
            .hit_ratio(self.today_bytes()? as f64)
            .filter(|_| is_measured)?;
        // A server that is still filling will hit more often than it has.
        let least = if self.turnover.is_some() {
            today.low
        } else {
            0.0
        };
        (!rises(&[least, measured, today.high])).then(|| {
            format!(
                "gives {} hits for today's server, which has measured {}",
                format::percent(today.value),
                format::percent(measured)
            )
        })
    }
}
