//! Detects a capture taken soon after a bulk load. The model would mistake the loaded keys for a steady rate of writes.

use super::evidence::Sources;
use super::fitted::Fitted;
use super::source_notes::Notes;
use cachebench_model::stats::format;

/// A cache that fills, or a quiet hour, lowers the rate of new keys too, but seldom by this factor.
const SLOWER_MAX: f64 = 5.0;
/// A margin for random variation in the number of new keys during a short capture.
const CHANCE_KEYS: f64 = 5.0;

impl Fitted {
    pub(super) fn admit_bulk_load(&self, sources: &Sources<'_>, notes: &mut Notes) {
        let Some(most_per_s) = most_stored_per_s(sources).filter(|_| !self.reading.evicts) else {
            return;
        };
        // In the model's steady state, as many keys come as go.
        let modelled_per_s = self.total(
            |pattern| pattern.has_ttl() && pattern.population.grid.longest_ttl_s() > self.age_s,
            |effect| effect.evicted_per_s + effect.expired_per_s,
        );
        if modelled_per_s > SLOWER_MAX * most_per_s {
            let caveat = format!(
                "The keys seem to come from a bulk load, so any figure is a guess: their ages suggest {} new keys per second, but the \
                 server stored far fewer during the capture. Capture again after their TTL has passed.",
                format::estimated_count(modelled_per_s)
            );
            notes.admit_guess(caveat, "the keys seem to come from a bulk load");
        }
    }
}

/// The most keys that the server can have stored per second, if a sample with reads is the only source.
fn most_stored_per_s(sources: &Sources<'_>) -> Option<f64> {
    let capture = sources.capture.filter(|one| {
        one.watch.is_none() && one.sample.hit_ratio.is_some() && sources.log.is_none()
    })?;
    let activity = capture.activity.as_ref()?;
    let added = (activity.new_keys?.max(0) as f64 + CHANCE_KEYS) / activity.seconds;
    // INFO does not count deleted keys, so assume that every command other than a read deleted one.
    let deleted = (capture.commands_per_s? - capture.sample.reads_per_s?).max(0.0);
    Some((added + activity.evicted_per_s + activity.expired_per_s + deleted) / sources.coverage())
}
