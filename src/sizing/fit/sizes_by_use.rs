//! How the size of keys depends on their use. A small cache has the keys that were used last, which may be the largest, and the keys
//! that a larger one adds are like those that are idle today.

use crate::chance::SIGMAS;

/// Sizes are multiples of the mean size of today's keys.
#[derive(Debug, Clone)]
pub(crate) struct SizesByUse {
    /// The sums of the sizes of the observed keys from the one that was used last, beginning with 0.
    sums: Vec<f64>,
    /// The keys for which each of them stands.
    each: f64,
    /// The mean size of idle keys, and the mean of its square. Keys that are never idle do not come and go.
    idle: f64,
    pub(crate) idle_square: f64,
}

impl Default for SizesByUse {
    fn default() -> Self {
        Self {
            sums: vec![0.0],
            each: 1.0,
            idle: 1.0,
            idle_square: 1.0,
        }
    }
}

impl SizesByUse {
    /// `observed` are the idle times and the memory of some of `all` keys.
    pub(crate) fn new(mut observed: Vec<(f64, f64)>, all: f64) -> Self {
        let count = observed.len() as f64;
        let mean = observed.iter().map(|(_, bytes)| bytes).sum::<f64>() / count;
        let all_idle_s: f64 = observed.iter().map(|(idle_s, _)| idle_s).sum();
        if all_idle_s == 0.0 || mean == 0.0 {
            return Self::default();
        }
        observed.sort_by(|a, b| a.0.total_cmp(&b.0));
        let sums = observed.iter().scan(0.0, |sum, (_, bytes)| {
            *sum += bytes / mean;
            Some(*sum)
        });
        let [idle, idle_square] = [1, 2].map(|power| {
            observed
                .iter()
                .map(|(idle_s, bytes)| idle_s * (bytes / mean).powi(power))
                .sum::<f64>()
                / all_idle_s
        });
        let weights: f64 = observed
            .iter()
            .map(|(idle_s, _)| (idle_s / all_idle_s - 1.0 / count).powi(2))
            .sum();
        if (idle - 1.0).abs() < SIGMAS * ((idle_square - idle * idle) * weights).sqrt() {
            return Self {
                idle_square,
                ..Self::default()
            };
        }
        Self {
            sums: [0.0].into_iter().chain(sums).collect(),
            each: all / count,
            idle,
            idle_square,
        }
    }

    /// The size of the `keys` that were used last together.
    pub(crate) fn of(&self, keys: f64) -> f64 {
        let rank = keys / self.each;
        let whole = (rank as usize).min(self.sums.len() - 1);
        let next = self
            .sums
            .get(whole + 1)
            .map_or(self.idle, |sum| sum - self.sums[whole]);
        self.each * (self.sums[whole] + (rank - whole as f64) * next)
    }
}
