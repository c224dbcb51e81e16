//! Explains why sampled LRU evicts some keys that exact LRU would have kept.

use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::stats::Summary;
use cachebench_model::{Family, PolicyKind};

/// The default value of `maxmemory-samples` in Redis.
pub(super) const SAMPLES: &str = "5";
/// Agreement with exact LRU above which no explanation is shown.
const AGREEMENT_MAX: f64 = 0.99;

/// Returns a text that explains sampled LRU, with code between backticks. Returns `None` if no variant used sampled
/// LRU, or if nearly the same keys survived as with exact LRU.
pub(super) fn explanation(recording: &Recording) -> Option<String> {
    let variant = recording
        .variants
        .iter()
        .find(|variant| differs_from_lru(recording, variant))?;
    let policy = directive(recording, variant, "maxmemory-policy")?;
    let samples = directive(recording, variant, "maxmemory-samples");
    let samples = samples.as_deref().unwrap_or(SAMPLES);
    Some(format!(
        "`{policy}` is an approximation of LRU: for each eviction it compares only {samples} random keys \
         (`maxmemory-samples`) and evicts the one with the oldest last access. So it sometimes evicts a key that exact \
         LRU would have kept."
    ))
}

pub(super) fn differs_from_lru(recording: &Recording, variant: &VariantRecord) -> bool {
    let policy = directive(recording, variant, "maxmemory-policy");
    let agreement: Vec<f64> = variant.survivals().map(|one| one.fidelity).collect();
    policy.is_some_and(|policy| PolicyKind::of(&policy).family == Family::Lru)
        && Summary::of(&agreement).is_some_and(|agreement| agreement.mean < AGREEMENT_MAX)
}

/// Returns the value of the configuration directive `name` for a variant. A variant's own directives override the
/// server's configuration.
pub(super) fn directive(
    recording: &Recording,
    variant: &VariantRecord,
    name: &str,
) -> Option<String> {
    let own = recording.directive(variant, name).map(str::to_owned);
    own.or_else(|| {
        recording
            .server_of(&variant.label)
            .configuration
            .get(name)
            .cloned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;

    #[test]
    fn only_sampled_lru_is_explained() {
        let mut recording = fixture::lru_flood();
        let said = explanation(&recording).unwrap();
        assert!(
            said.contains("`allkeys-lru`") && said.contains("only 10 random keys"),
            "{said}"
        );
        recording
            .variants
            .retain(|variant| variant.label != "allkeys-lru");
        assert_eq!(explanation(&recording), None);
    }
}
