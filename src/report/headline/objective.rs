//! The expectations that say what a workload is after, and the smallest of the compared sizes that meets them.

use super::draft::Draft;
use super::groups;
use super::model::Topic;
use super::ranking::{self, Entry};
use super::run::{Run, Variant};
use super::size_search;
use super::subject::Subject;
use crate::needed_sizes;
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::{Better, Capacity, Comparison, Expectation, Plan, Side};
use cachebench_verdicts::findings::ranking::{room, smallest_size};
use cachebench_verdicts::gate::expectations::verdict;

/// Returns the expectations that ask for a good enough result. Others, such as `errors == 0`, only guard a run.
pub(super) fn all(plan: &Plan) -> impl Iterator<Item = (&Expectation, Subject<'_>)> {
    plan.expect.iter().filter_map(|one| {
        let is_left_higher = match one.comparison {
            Comparison::AtLeast | Comparison::Greater => true,
            Comparison::AtMost | Comparison::Less => false,
            Comparison::Equal | Comparison::NotEqual => return None,
        };
        let (metric, wants_more) = match one.sides {
            [Side::Metric(metric), Side::Number(_)] => (metric, is_left_higher),
            [Side::Number(_), Side::Metric(metric)] => (metric, !is_left_higher),
            _ => return None,
        };
        let subject = Subject::of(plan, metric)?;
        let is_goal = wants_more != (subject.selector.definition().better == Better::Lower)
            && !subject.is_of_faults()
            && !subject.phase.is_some_and(|name| plan.is_warm_up(name));
        is_goal.then_some((one, subject))
    })
}

/// Returns the metric and threshold of each objective that applies to all variants. With `chooses_size`, every objective does.
pub(super) fn limits(plan: &Plan, chooses_size: bool) -> Vec<(AnyMetric, f64)> {
    let shared = all(plan)
        .filter(|(objective, _)| chooses_size || objective.variants.len() == plan.variants.len());
    let limits = shared.filter_map(|(objective, _)| match objective.sides {
        [Side::Metric(metric), Side::Number(limit)]
        | [Side::Number(limit), Side::Metric(metric)] => Some((metric, limit)),
        _ => None,
    });
    limits.collect()
}

/// Returns the metric of the first measured objective about one of the `topics`.
pub(super) fn first<'a>(run: &Run<'a>, topics: &[Topic]) -> Option<Subject<'a>> {
    let mut subjects = all(run.plan).map(|(_, subject)| subject);
    subjects.find(|one| topics.contains(&one.topic()) && run.has_measured(one))
}

/// Names the variants that meet the objectives, if others do not. A miss of speed can be inconclusive, so it is left to the list of checks.
pub(super) fn met_only_with(run: &Run<'_>) -> Option<String> {
    let shared = all(run.plan).filter(|(objective, subject)| {
        objective.variants.len() == run.plan.variants.len() && !subject.is_speed()
    });
    let objectives = Vec::from_iter(shared.map(|(objective, _)| objective));
    let meeting = run.variants.iter().filter(|variant| {
        objectives
            .iter()
            .all(|objective| verdict(run.plan, objective, variant.record).held)
    });
    let labels = Vec::from_iter(meeting.map(|variant| variant.label));
    (run.is_fair() && (1..run.variants.len()).contains(&labels.len())).then(|| {
        let goal = size_search::goal(run, objectives.iter().copied());
        format!("You get {goal} only{}.", run.with(&labels))
    })
}

/// The size that the workload asks for. A number of keys is one size, whatever limits were calibrated for it.
fn size(run: &Run<'_>, variant: Variant<'_>) -> u64 {
    if run.is_simulated() {
        return room(variant.record);
    }
    let keys = |one: &Variant<'_>| match run.plan.of_variant(one.index).capacity {
        Capacity::Keys(keys) => Some(keys),
        Capacity::Bytes(_) | Capacity::AsConfigured => None,
    };
    let is_in_keys = run.matrix.varies(Dimension::CAPACITY)
        && run.variants.iter().all(|one| keys(one).is_some());
    let bytes = variant
        .record
        .repetitions
        .first()
        .map(|one| one.maxmemory_bytes);
    keys(&variant)
        .filter(|_| is_in_keys)
        .or(bytes.filter(|bytes| *bytes > 0))
        .unwrap_or(u64::MAX)
}

/// A simulation without a limit shows that no size is enough.
fn has_sizes(run: &Run<'_>, largest: u64) -> bool {
    let differ = run.variants.iter().any(|one| size(run, *one) < largest);
    match run.is_simulated() {
        true => {
            differ || largest == u64::MAX && run.recording.expectations.iter().all(|one| !one.held)
        }
        false => run.matrix.varies(Dimension::CAPACITY) || run.varies(|name| name == "maxmemory"),
    }
}

/// memcached rounds a limit up to its pages.
fn is_rounded_up(run: &Run<'_>, variant: Variant<'_>) -> bool {
    !run.is_simulated()
        && matches!(run.plan.of_variant(variant.index).capacity, Capacity::Bytes(asked) if asked < size(run, variant))
}

fn label_with_limit(run: &Run<'_>, variant: Variant<'_>) -> String {
    match is_rounded_up(run, variant) {
        true => format!(
            "{} (this server rounds it up to {})",
            variant.label,
            groups::size(variant)
        ),
        false => variant.label.to_owned(),
    }
}

fn may_be_smaller(run: &Run<'_>, chosen: Variant<'_>) -> bool {
    !run.is_simulated()
        && !is_rounded_up(run, chosen)
        && run
            .variants
            .iter()
            .all(|one| size(run, *one) >= size(run, chosen))
        && run
            .recording
            .expectations
            .iter()
            .all(|one| one.held || one.variant != chosen.record.label)
}

/// Returns the objectives by which sizes up to the `largest` are chosen.
fn for_all_sizes<'a>(run: &Run<'a>, largest: u64) -> Vec<(&'a Expectation, Subject<'a>)> {
    // An objective for the largest size alone lets a run pass although smaller ones miss it.
    let is_general = |one: &Expectation| {
        run.variants.iter().all(|variant| {
            one.variants.contains(&variant.index)
                || run.plan.answer.is_empty() && size(run, *variant) < largest
        })
    };
    all(run.plan).filter(|(one, _)| is_general(one)).collect()
}

/// Names the smallest size that meets all objectives. Returns its metric, or `None` unless the run has both sizes and objectives.
pub(super) fn tell_smallest<'a>(run: &Run<'a>, draft: &mut Draft) -> Option<Subject<'a>> {
    let largest = run.variants.iter().map(|one| size(run, *one)).max()?;
    (has_sizes(run, largest) && run.is_fair()).then_some(())?;
    let objectives = for_all_sizes(run, largest);
    let mut subjects = objectives.iter().map(|(_, subject)| subject);
    let subject = subjects
        .find(|one| !one.is_speed() && one.topic() != Topic::Memory && run.has_measured(one))?;
    let mut entries = ranking::note(run, subject, draft);
    for (_, other) in &objectives {
        ranking::note(run, other, draft);
    }
    entries.retain(|one| !ranking::is_optimal(one.variant));
    let best = *entries.first()?;
    let room = |one: &Entry<'_>| size(run, one.variant);
    entries.sort_by_key(room);
    let meets = |entry: &Entry<'_>| {
        entry.variant.refused() == 0.0
            && objectives
                .iter()
                .all(|(one, _)| verdict(run.plan, one, entry.variant.record).held)
    };
    let goal = size_search::goal(run, objectives.iter().map(|(objective, _)| *objective));
    let noun = format!("{}{}", subject.noun, subject.part);
    let at = |one: &Entry<'_>| format!("{} with {}", subject.format(one.value), one.variant.label);
    draft.topic = subject.topic();
    let Some(chosen) = entries.iter().copied().find(meets) else {
        ranking::show(run, subject, &[best], false, draft);
        draft.find(smallest_size(run.recording, subject.selector, None));
        draft.say(format!(
            "No {} gives {goal}: the best {noun} is {}.",
            if largest == u64::MAX {
                "size, not even an unlimited one,"
            } else {
                "compared size"
            },
            at(&best)
        ));
        return Some(subject.clone());
    };
    let below = entries.iter().map(room).rfind(|one| *one < room(&chosen));
    let smaller = entries.iter().copied().find(|one| Some(room(one)) == below);
    let shown: Vec<Entry<'_>> = std::iter::once(chosen).chain(smaller).collect();
    ranking::show(run, subject, &shown, true, draft);
    let rest = match smaller {
        Some(one) => format!(", and {}", at(&one)),
        None if may_be_smaller(run, chosen.variant) => {
            ", so a smaller size may be enough".to_owned()
        }
        None => String::new(),
    };
    entries.retain(meets);
    let sentence = recommendation(run, &goal, chosen.variant, &entries, draft);
    draft.find(smallest_size(
        run.recording,
        subject.selector,
        draft.chosen.iter().map(|(index, _)| *index),
    ));
    draft.say(sentence);
    draft.say(format!(
        "Only the given sizes were tried. The {noun} is {}{rest}.",
        at(&chosen)
    ));
    draft.add(
        run.is_simulated()
            .then(|| "A real server can differ slightly, so round up.".to_owned()),
    );
    Some(subject.clone())
}

/// Names the `chosen` variant, or for a simulation the smallest size of each policy. `enough` is sorted by size.
fn recommendation(
    run: &Run<'_>,
    goal: &str,
    chosen: Variant<'_>,
    enough: &[Entry<'_>],
    draft: &mut Draft,
) -> String {
    if !run.is_simulated() {
        draft.chosen.push((chosen.index, chosen.label.to_owned()));
        return format!("For {goal} you need {}.", label_with_limit(run, chosen));
    }
    let mut seen = std::collections::BTreeSet::new();
    let needs = enough.iter().filter_map(|entry| {
        let (size, shown) = (room(entry.variant.record), groups::size(entry.variant));
        let policy = size_search::name(entry.variant);
        seen.insert(policy.clone()).then(|| {
            draft.chosen.push((entry.variant.index, shown.clone()));
            (size, needed_sizes::with(&shown, &policy))
        })
    });
    needed_sizes::sentence(goal, needs.collect(), 1)
}
