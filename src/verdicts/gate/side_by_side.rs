//! Combines one variant of each of several recordings into a single recording, so that every plot can overlay them.

use super::comparable::matching_variants;
use cachebench_model::recording::records::Recording;

/// Combines variant number `variant` of the first recording with the matching variants of the others. Each variant is
/// labelled with the name of its recording. Returns `None` if the first recording has no such variant.
#[must_use]
pub fn merge(recordings: &[(&str, &Recording)], variant: usize) -> Option<Recording> {
    let (_, first) = recordings.first()?;
    let mut merged = first.setup_of(variant);
    merged.variants.clear();
    for (name, recording) in recordings {
        let pairs = matching_variants(first, recording);
        let partner = pairs.iter().find(|(mine, _)| *mine == variant);
        if let Some(partner) = partner.and_then(|(_, theirs)| recording.variants.get(*theirs)) {
            let mut partner = partner.clone();
            (*name).clone_into(&mut partner.label);
            merged.variants.push(partner);
        }
    }
    (!merged.variants.is_empty()).then_some(merged)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture::lru_flood;

    #[test]
    fn variants_of_one_label_lie_side_by_side() {
        let (a, mut b) = (lru_flood(), lru_flood());
        b.variants.remove(0);
        let labels = |variant| {
            let merged = merge(&[("A", &a), ("B", &b)], variant)?;
            let variants = merged.variants.into_iter();
            Some(
                variants
                    .map(|variant| (variant.label, variant.directives))
                    .collect::<Vec<_>>(),
            )
        };
        let both = labels(1).unwrap();
        assert_eq!((both[0].0.as_str(), both[1].0.as_str()), ("A", "B"));
        assert_eq!(both[0].1, both[1].1);
        assert_eq!(labels(0).unwrap().len(), 1, "B has no such cell");
        assert!(labels(9).is_none() && merge(&[], 0).is_none());
    }
}
