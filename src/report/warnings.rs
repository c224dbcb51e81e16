//! The warnings of a run, with those first that matter most to its answer.

use super::document::{Notice, Section, prose};
use cachebench_model::recording::records::{FigureKind, Recording};
use cachebench_model::recording::warning::{Kind, Warning};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    HarmsOthers,
    ChangesAnswer,
    Remark,
    AboutOtherFigures,
}

fn weight(warning: &Warning, is_about_keys: bool) -> Weight {
    let mut figures = warning.concerns.iter().flat_map(|one| &one.figures);
    match figures.clone().next() {
        _ if matches!(
            warning.kind,
            Kind::EvictedOthers | Kind::FlushAllowed | Kind::LeftBehind
        ) =>
        {
            Weight::HarmsOthers
        }
        None if !warning.concerns.is_empty() => Weight::Remark,
        Some(_) if is_about_keys && figures.all(|kind| *kind == FigureKind::Speed) => {
            Weight::AboutOtherFigures
        }
        _ => Weight::ChangesAnswer,
    }
}

/// `sentences` are those of the figures, to which a program may have added its own. An answer that `is_about_keys` does not depend
/// on speed, and beside one that `has_stalls`, the lateness of requests is a detail.
pub(super) fn section(
    recording: &Recording,
    sentences: &[String],
    is_about_keys: bool,
    has_stalls: bool,
) -> Section {
    let weight = |warning: &Warning| match warning.kind {
        Kind::LateRequests if has_stalls => Weight::AboutOtherFigures,
        _ => weight(warning, is_about_keys),
    };
    let warnings = sentences.iter().map(|sentence| {
        let known = recording
            .warnings
            .iter()
            .find(|one| one.to_string() == *sentence);
        known.cloned().unwrap_or_else(|| sentence.clone().into())
    });
    let mut warnings: Vec<Warning> = warnings.collect();
    warnings.sort_by_key(weight);
    Section::notices(warnings.iter().map(|one| Notice {
        short: match weight(one) {
            Weight::HarmsOthers => Some(prose(&one.told())),
            Weight::ChangesAnswer | Weight::Remark => Some(prose(&one.told_briefly())),
            Weight::AboutOtherFigures => None,
        },
        ..Notice::warning(one.told())
    }))
}

/// The verdict on a checked run depends on its speed only through its objectives.
pub(super) fn of_gate(recording: &Recording) -> Section {
    let sentences: Vec<String> = recording.warnings.iter().map(Warning::to_string).collect();
    section(
        recording,
        &sentences,
        !recording.plan.expects_speed(),
        false,
    )
}
