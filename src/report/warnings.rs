//! The warnings of a run, with those first that matter most to its answer.

use super::document::{Notice, Section, prose};
use super::headline::Headline;
use cachebench_model::recording::records::{FigureKind, Recording};
use cachebench_model::recording::starved::Competitor;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_verdicts::problems::failures::Failure;
use cachebench_verdicts::problems::{Problem, diagnose};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    HarmsOthers,
    ChangesAnswer,
    Remark,
    AboutOtherFigures,
}

/// The warnings of `recording`, and one for each failure whose cause the user has to look for. Earlier releases stored those.
pub(super) fn all(recording: &Recording) -> Vec<Warning> {
    let mut all = recording.warnings.clone();
    all.retain(|warning| !matches!(warning.kind, Kind::LostDeliveries | Kind::WrongValues));
    for problem in diagnose(recording) {
        if let Problem::Failures(failures) = &problem
            && let Some(advice) = failures.advice()
            // Subscribers are expected to miss messages while their node is down.
 && (failures.failure != Failure::LostDeliveries || recording.first_plan().events.is_empty())
        {
            let phase = failures
                .metric
                .phase()
                .map(|phase| recording.first_plan().phases[phase].name.as_str());
            all.push(
                Warning::from(format!("{problem}. {advice}"))
                    .at(&recording.variants[failures.variant].label, phase),
            );
        }
    }
    all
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

fn follows_from_busy_machine(warning: &Warning, recording: &Recording) -> bool {
    let is_in_same_places = |busy: &Warning| {
        warning
            .places
            .iter()
            // The warning about a busy machine never lists warm-ups, so they cannot match it.
            .filter(|place| {
                !place
                    .phase
                    .as_ref()
                    .is_some_and(|name| recording.first_plan().is_warm_up(name))
            })
            .all(|place| busy.is_about(&place.variant, place.phase.as_deref(), FigureKind::Speed))
    };
    matches!(warning.kind, Kind::LateRequests | Kind::Queued)
        && recording
            .warnings
            .iter()
            .any(|other| other.kind == Kind::BusyMachine && is_in_same_places(other))
}

/// The warnings of a gate's run, without the consequences of another one. The speed of a baseline's run is never compared.
pub(super) fn for_gate(recording: &Recording, is_baseline: bool) -> Vec<String> {
    let matters = |warning: &&Warning| {
        !follows_from_busy_machine(warning, recording)
            && weight(warning, is_baseline) != Weight::AboutOtherFigures
    };
    recording
        .warnings
        .iter()
        .filter(matters)
        .map(Warning::told)
        .collect()
}

/// An answer that `is_about_keys` does not depend
/// on speed, and beside one with stalls, the lateness of requests is a detail.
pub(super) fn section(recording: &Recording, is_about_keys: bool, headline: &Headline) -> Section {
    // The warning repeats the answer, unless it names a cause such as a CPU quota.
    let mut phases = recording.repetitions().flat_map(|one| &one.phases);
    let is_local = recording.first_plan().target.is_local();
    let is_told = crate::headline::busy_share(&headline.findings).is_some()
        && phases.all(|phase| {
            Competitor::of(phase, recording.machine.cores, is_local) == Competitor::OtherPrograms
        });
    let weight = |warning: &Warning| match warning.kind {
        Kind::LateRequests if crate::headline::has_stalls(&headline.findings) => {
            Weight::AboutOtherFigures
        }
        // The answer tells of these itself.
        Kind::Other if !recording.warnings.contains(warning) => Weight::AboutOtherFigures,
        _ if headline.told_warning.as_ref() == Some(warning)
            && weight(warning, is_about_keys) != Weight::HarmsOthers =>
        {
            Weight::AboutOtherFigures
        }
        Kind::BusyMachine if is_told => Weight::AboutOtherFigures,
        _ if follows_from_busy_machine(warning, recording) => Weight::AboutOtherFigures,
        _ => weight(warning, is_about_keys),
    };
    let mut warnings = all(recording);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gate_names_a_busy_machine_once_and_not_for_its_baseline() {
        let mut recording = cachebench_model::recording::fixture::lru_flood();
        let warning = |kind| Warning::new(kind, format!("{kind:?}")).spoiling(&[FigureKind::Speed]);
        recording.warnings = [Kind::BusyMachine, Kind::LateRequests].map(warning).into();
        assert_eq!(for_gate(&recording, false), ["BusyMachine"]);
        assert_eq!(for_gate(&recording, true), [""; 0]);
    }

    #[test]
    fn a_busy_machine_does_not_hide_the_queue_of_another_phase() {
        let mut recording = cachebench_model::recording::fixture::lru_flood();
        let warning = |kind, phase| {
            Warning::new(kind, String::new())
                .at("allkeys-lru", Some(phase))
                .spoiling(&[FigureKind::Speed])
        };
        recording.warnings = vec![warning(Kind::BusyMachine, "read")];
        let is_hidden =
            |phase| follows_from_busy_machine(&warning(Kind::Queued, phase), &recording);
        assert_eq!(["read", "flood"].map(is_hidden), [true, false]);
    }
}
