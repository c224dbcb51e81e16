//! Computes which keys exact LRU would have kept, from the last accesses that a run has recorded.

use cachebench_model::recording::packed_columns::unpack_numbers;
use cachebench_model::recording::records::{
    Bucket, GroupSurvival, Recording, Repetition, SurvivalRecord, VariantRecord,
};

/// Returns a variant for the plot, with as many survivors as the first variant with Redis's LRU. There is none unless such a variant
/// is compared with others, and differs from exact LRU.
pub(super) fn variant(recording: &Recording) -> Option<VariantRecord> {
    let is_lru = |variant: &&VariantRecord| {
        let mut directives = variant.directives.iter().chain(&recording.plan.directives);
        directives
            .find(|directive| directive.name == "maxmemory-policy")
            .is_some_and(|policy| policy.value == "allkeys-lru")
    };
    let lru = recording
        .variants
        .iter()
        .find(is_lru)
        .filter(|_| recording.variants.len() > 1 && !recording.plan.has_own_plans())?;
    let real = lru
        .repetitions
        .first()?
        .survival
        .as_ref()
        .filter(|survival| survival.fidelity < 1.0)?;
    let has_same_room = |variant: &VariantRecord| {
        variant
            .directives
            .iter()
            .all(|directive| directive.name != "maxmemory")
    };
    let ranks = unpack_numbers(&real.last_access_ranks, recording.plan.keys.count)
        .ok()
        .filter(|_| recording.variants.iter().all(has_same_room))?;
    let kept = |from: u64, to: u64| {
        let own = ranks.get(from as usize..to as usize).unwrap_or_default();
        own.iter()
            .filter(|rank| u64::from(**rank) < real.present)
            .count() as u64
    };
    let groups = real.groups.iter().zip(&recording.plan.survival.groups);
    let survival = SurvivalRecord {
        fidelity: 1.0,
        groups: groups
            .map(|(group, planned)| GroupSurvival {
                present: kept(planned.keys.start, planned.keys.end),
                ..group.clone()
            })
            .collect(),
        by_insertion: real
            .by_insertion
            .iter()
            .map(|bucket| Bucket {
                present: kept(bucket.from, bucket.to),
                ..*bucket
            })
            .collect(),
        ..real.clone()
    };
    Some(VariantRecord {
        label: "exact LRU (computed)".to_owned(),
        directives: Vec::new(),
        repetitions: vec![Repetition {
            survival: Some(survival),
            ..Repetition::default()
        }],
    })
}
