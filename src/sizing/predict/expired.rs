//! Corrects today's memory for the keys that have expired and still take memory.

use super::predictor::Predictor;

impl Predictor {
    /// INFO counts expired keys and a sample has none. If they are larger or smaller than the others, the difference was taken for
    /// unsampled keys or for an error of the sampled sizes, and would count again in each forecast.
    pub(super) fn expired_bytes(&self) -> Option<f64> {
        let all_bytes = self.fitted.check.memory_bytes?;
        let today = self.as_recorded();
        let sampled_bytes = all_bytes - self.fitted.unsampled_bytes;
        let mean = sampled_bytes / self.fitted.sum(|one| one.keys_today);
        let room = if self.fitted.reading.evicts {
            all_bytes
        } else {
            f64::INFINITY
        };
        let has_expired = self
            .fitted
            .patterns
            .iter()
            .enumerate()
            .filter(|(_, one)| one.population.grid.longest_ttl_s() <= self.fitted.age_s);
        let more = has_expired.map(|(place, one)| {
            today.median(place, room, |row| &row.expired) * (one.shape.memory_bytes - mean)
        });
        Some(more.sum())
    }
}
