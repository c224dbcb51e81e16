//! The smallest size that meets the objectives: among the compared sizes, or as found by `simulate --objective`.

use super::objectives::{self, Objective};
use super::ranking::{self, room};
use super::topic::Topic;
use super::{Basis, Conclusion, Doubt, Finding};
use cachebench_model::plan::experiment::{Dimension, SEPARATOR};
use cachebench_model::plan::metric::FigureKind;
use cachebench_model::plan::{Capacity, Expectation};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::size_search::{GIVEN, SIZES, TTLS};

/// Returns what a simulation has noted about itself under this `name`.
pub fn noted<'a>(recording: &'a Recording, name: &str) -> Option<&'a str> {
    if Basis::of(recording) == Basis::Measured {
        return None;
    }
    recording.server.configuration.get(name).map(String::as_str)
}

pub fn is_search(recording: &Recording) -> bool {
    noted(recording, SIZES).is_some()
}

/// Returns the size that the workload asks for. A number of keys is one size, whatever limits were calibrated for it.
pub fn size(recording: &Recording, variant: usize) -> u64 {
    let experiment = &recording.experiment;
    let record = &recording.variants[variant];
    if Basis::of(recording) != Basis::Measured {
        return room(record);
    }
    let is_in_keys = |index| matches!(experiment.plan(index).capacity, Capacity::Keys(_));
    if let Capacity::Keys(keys) = experiment.plan(variant).capacity
        && experiment.varies(Dimension::CAPACITY)
        && (0..recording.variants.len()).all(is_in_keys)
    {
        return keys;
    }
    let bytes = record
        .repetitions
        .first()
        .map(|repetition| repetition.maxmemory_bytes);
    bytes.filter(|bytes| *bytes > 0).unwrap_or(u64::MAX)
}

/// Returns the policy of a variant, and the other settings that set it apart besides its size.
pub fn settings(variant: &VariantRecord) -> (&str, Vec<&str>) {
    let policy = variant
        .directives
        .iter()
        .find(|directive| directive.name == "maxmemory-policy");
    let policy = policy.map_or("", |directive| &directive.value);
    // Other parts of a label begin with the name of their setting.
    let is_size = |part: &str| {
        let size = ["capacity ", "maxmemory "]
            .iter()
            .find_map(|name| part.strip_prefix(name));
        size.unwrap_or(part)
            .starts_with(|first: char| first.is_ascii_digit())
    };
    let parts = variant.label.split(SEPARATOR);
    (
        policy,
        parts
            .filter(|part| *part != policy && !is_size(part))
            .collect(),
    )
}

/// Returns the objectives by which a size is chosen.
pub fn goals(recording: &Recording) -> Vec<Objective<'_>> {
    let plan = recording.first_plan();
    if is_search(recording) {
        let of = |expectation| {
            Expectation::metrics(expectation)
                .filter_map(move |metric| Some((expectation, Selector::of(plan, metric)?)))
        };
        return plan.expect.iter().flat_map(of).collect();
    }
    let variants = 0..recording.variants.len();
    let largest = variants
        .clone()
        .map(|variant| size(recording, variant))
        .max();
    // An objective for the largest size alone lets a run pass although smaller ones miss it.
    let applies = |expectation: &Expectation, variant| {
        recording.experiment.plan(variant).must_meet(expectation)
            || plan.answer.is_empty() && Some(size(recording, variant)) < largest
    };
    let is_general = |(expectation, _): &Objective<'_>| {
        variants
            .clone()
            .all(|variant| applies(expectation, variant))
    };
    objectives::all(plan).filter(is_general).collect()
}

/// Returns the finding and the metrics of its objectives, the deciding one first. `None` unless there are both sizes and objectives.
pub(super) fn smallest(recording: &Recording) -> Option<(Finding, Vec<Selector<'_>>)> {
    let goals = goals(recording);
    let mut metrics: Vec<_> = goals.iter().map(|(_, metric)| *metric).collect();
    // Whether the chosen size was warm is checked afterwards, and larger ones need not be.
    let is_fair = matches!(ranking::unfairness(recording)[..], [] | [Doubt::NotSteady]);
    let cells = if is_search(recording) {
        let variants = 0..recording.variants.len();
        // If no size is enough, the answer is about an objective that was missed.
        let is_missed = |goal: &Objective<'_>| {
            (variants.clone()).all(|variant| !objectives::are_met(recording, &[*goal], variant))
        };
        if let Some(missed) = goals.iter().position(is_missed) {
            metrics[..=missed].rotate_right(1);
        }
        variants
            .filter(|variant| was_found(recording, *variant))
            .collect()
    } else if has_sizes(recording) && is_fair {
        let can_decide = |metric: &Selector<'_>| {
            metric.definition().kind != FigureKind::Speed
                && Topic::of(*metric) != Topic::Memory
                && ranking::is_measured(recording, *metric)
        };
        let deciding = metrics.iter().position(can_decide)?;
        metrics[..=deciding].rotate_right(1);
        among_given(recording, metrics[0], &goals)
    } else {
        return None;
    };
    let are_given = noted(recording, SIZES).is_none_or(|sizes| sizes == GIVEN);
    let finding = Finding {
        conclusion: match noted(recording, TTLS) {
            Some(_) => Conclusion::ShortestTtl { cells },
            None => Conclusion::SmallestSize { cells, are_given },
        },
        ..ranking::order(recording, *metrics.first()?)
    };
    Some((finding, metrics))
}

/// A search keeps only the verdicts of the smallest sufficient cache of each policy.
fn was_found(recording: &Recording, variant: usize) -> bool {
    let label = &recording.variants[variant].label;
    let mut verdicts = recording
        .expectations
        .iter()
        .filter(|verdict| verdict.variant == *label)
        .peekable();
    verdicts.peek().is_some() && verdicts.all(|verdict| verdict.held)
}

/// A simulation without a limit shows that no size is enough.
pub fn has_sizes(recording: &Recording) -> bool {
    if Basis::of(recording) == Basis::Measured {
        return recording.experiment.varies(Dimension::CAPACITY)
            || ranking::varies(recording, |name| name == "maxmemory");
    }
    let mut rooms = recording.variants.iter().map(room);
    let first = rooms.next();
    rooms.any(|other| Some(other) != first)
        || first == Some(u64::MAX) && recording.expectations.iter().all(|verdict| !verdict.held)
}

/// Returns the smallest variant that meets the `goals`, or for a simulation the smallest one of each policy.
fn among_given(recording: &Recording, metric: Selector<'_>, goals: &[Objective<'_>]) -> Vec<usize> {
    let mut contenders = ranking::contenders(recording, metric);
    contenders.sort_by_key(|value| size(recording, value.variant));
    let is_measured = Basis::of(recording) == Basis::Measured;
    let mut chosen: Vec<usize> = Vec::new();
    for value in contenders {
        let record = &recording.variants[value.variant];
        let is_rival = |smaller: &usize| {
            is_measured || settings(&recording.variants[*smaller]) == settings(record)
        };
        if !ranking::is_optimal(record)
            && objectives::are_met(recording, goals, value.variant)
            && !chosen.iter().any(is_rival)
        {
            chosen.push(value.variant);
        }
    }
    chosen
}
