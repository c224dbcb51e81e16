//! Computes which keys exact LRU would have kept, from the last accesses that a run has recorded.

use cachebench_model::recording::fates::{Fate, FateRecord};
use cachebench_model::recording::packed_columns::{unpack_bits, unpack_numbers};
use cachebench_model::recording::records::{
    Bucket, GroupSurvival, Recording, Repetition, SurvivalRecord, VariantRecord,
};

/// Returns a variant for the plot, with as many survivors as the first variant with Redis's LRU. There is none unless such a variant
/// is compared with others, and differs from exact LRU.
pub(super) fn variant(recording: &Recording) -> Option<VariantRecord> {
    let lru = recording
        .variants
        .iter()
        .find(|variant| is_lru(recording, variant))
        .filter(|_| recording.variants.len() > 1 && !recording.experiment.compares_loads())?;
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
    recording.variants.iter().all(has_same_room).then_some(())?;
    let fates = lru.repetitions.first()?.fates.as_deref();
    let ranks = competing_ranks(real, fates, recording.first_plan().keys.count)?;
    let edge = *ranks
        .clone()
        .select_nth_unstable(
            usize::try_from(real.present)
                .ok()
                .filter(|kept| *kept < ranks.len())?,
        )
        .1;
    let kept = |from: u64, to: u64| {
        let own = ranks.get(from as usize..to as usize).unwrap_or_default();
        own.iter().filter(|rank| **rank < edge).count() as u64
    };
    let survival = survival(real, recording, &kept);
    Some(VariantRecord {
        label: "exact LRU (computed)".to_owned(),
        directives: Vec::new(),
        repetitions: vec![Repetition {
            survival: Some(survival),
            fates: fates.map(|fates| {
                Box::new(FateRecord {
                    by_insertion: fates.by_insertion.clone(),
                    ..FateRecord::default()
                })
            }),
            ..Repetition::default()
        }],
    })
}

/// `kept` counts the keys of a range that exact LRU keeps.
fn survival(
    real: &SurvivalRecord,
    recording: &Recording,
    kept: &dyn Fn(u64, u64) -> u64,
) -> SurvivalRecord {
    let groups = real
        .groups
        .iter()
        .zip(&recording.first_plan().survival.groups);
    SurvivalRecord {
        fidelity: 1.0,
        groups: groups
            .map(|(group, planned)| match planned.was_read {
                None => GroupSurvival {
                    present: kept(planned.keys.start, planned.keys.end),
                    ..group.clone()
                },
                // The recording does not say which keys were read.
                Some(_) => GroupSurvival {
                    name: group.name.clone(),
                    written: 0,
                    refused: 0,
                    present: 0,
                },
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
    }
}

fn is_lru(recording: &Recording, variant: &VariantRecord) -> bool {
    recording.directive(variant, "maxmemory-policy") == Some("allkeys-lru")
}

/// The rank of each key by its last access, or the highest number if no policy could have kept the key. `None` if keys have expired,
/// and it is not known of each whether it has.
fn competing_ranks(
    survival: &SurvivalRecord,
    fates: Option<&FateRecord>,
    count: u64,
) -> Option<Vec<u32>> {
    let mut ranks = unpack_numbers(&survival.last_access_ranks, count).ok()?;
    let written = unpack_bits(&survival.written_bits, count).ok()?;
    let with_expiry =
        fates.filter(|fates| fates.all.keys.expired + fates.all.keys.evicted_or_expired > 0);
    let mut of_keys = with_expiry
        .map(|fates| fates.of_keys(count))
        .transpose()
        .ok()?;
    for (rank, is_written) in ranks.iter_mut().zip(written) {
        let fate = of_keys
            .as_mut()
            .and_then(Iterator::next)
            .map(|(fate, _)| fate);
        match fate {
            Some(None) if is_written => return None,
            Some(Some(Fate::Expired | Fate::EvictedOrExpired)) => *rank = u32::MAX,
            _ if !is_written => *rank = u32::MAX,
            _ => {}
        }
    }
    Some(ranks)
}
