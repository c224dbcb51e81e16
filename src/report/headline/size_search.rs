//! The answer of `simulate --objective`: the size that each policy needs, and whether that is for the steady state.

use super::draft::Draft;
use super::model::{Rating, Topic};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::list;
use super::{groups, ranking, set_up};
use crate::needed_sizes;
use cachebench_model::plan::compared::SEPARATOR;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Comparison, Expectation, Phase, Side};
use cachebench_model::recording::size_search::{
    AS_WRITTEN, COLD, GIVEN, SIZES, STEADY, UNSTEADY, WARM_UP,
};
use cachebench_verdicts::findings::ranking::{room, smallest_size};

/// Returns the metric of the first objective, or `None` if the recording is not that of a search.
pub(super) fn tell<'a>(run: &Run<'a>, draft: &mut Draft) -> Option<Subject<'a>> {
    let are_given = noted(run, SIZES)? == GIVEN;
    let metrics = run.plan.expect.iter().flat_map(Expectation::metrics);
    let subjects = Vec::from_iter(metrics.filter_map(|metric| Subject::of(run.plan, metric)));
    let subject = subjects.first()?;
    draft.topic = subject.topic();
    for subject in &subjects {
        ranking::note(run, subject, draft);
    }
    let goal = goal(run, run.plan.expect.iter());
    let chosen = chosen(run);
    draft.find(smallest_size(
        run.recording,
        subject.selector,
        chosen.iter().map(|one| one.index),
    ));
    if !chosen.is_empty() {
        tell_needs(run, &goal, &chosen, draft);
        draft.say(
            are_given.then(|| "Only the given sizes were tried, so less may be enough.".to_owned()),
        );
    } else if let Some(open) = too_short(run, &subjects, &goal) {
        draft.say(open);
    } else {
        let which = if are_given {
            "None of these sizes"
        } else {
            "No size, not even an unlimited one,"
        };
        let best = ranking::contenders(run, subject).first().map(|best| {
            ranking::show(run, subject, &[*best], false, draft);
            match best.variant.refused() > 0.0 {
                true => " without refusing writes".to_owned(),
                false => format!(
                    ": the best {} is {} with {}",
                    subject.title(),
                    subject.format(best.value),
                    best.variant.label
                ),
            }
        });
        let finding = format!("gives {goal}{}.", best.unwrap_or_default());
        let is_unreachable = !are_given && draft.topic == Topic::HitRatio;
        if is_unreachable
            && !run
                .plan
                .phases
                .iter()
                .any(|phase| set_up::refills(run, phase))
        {
            draft.say(set_up::without_refills("Nothing", ""));
        } else if is_unreachable && is_cold_trace(run) {
            draft.say(format!(
                "This simulation cannot tell whether a warm cache gives {goal}, because it begins empty, so first requests miss. \
                 With that cold start, {} {finding} `cachebench plan TRACE --traffic 1x` predicts the warm cache.",
                which.to_lowercase()
            ));
            return Some(subject.clone());
        }
        draft.say(format!("{which} {finding}"));
    }
    draft.say(start(run).map(str::to_owned));
    Some(subject.clone())
}

/// The search keeps only the verdicts of the smallest sufficient cache of each policy.
fn chosen<'a>(run: &Run<'a>) -> Vec<Variant<'a>> {
    Vec::from_iter(run.variants.iter().copied().filter(|variant| {
        let mut verdicts = run
            .recording
            .expectations
            .iter()
            .filter(|verdict| verdict.variant == variant.record.label)
            .peekable();
        verdicts.peek().is_some() && verdicts.all(|verdict| verdict.held)
    }))
}

/// Says so if a cache may meet the goal, but its keys did not stay idle for long enough to show their eviction age.
fn too_short(run: &Run<'_>, subjects: &[Subject<'_>], goal: &str) -> Option<String> {
    let undecided = run.recording.expectations.iter();
    let mut undecided = undecided.filter(|one| one.left.is_none() || one.right.is_none());
    undecided.find_map(|verdict| {
        let variant = run.recorded_as(&verdict.variant)?;
        subjects.iter().find_map(|subject| {
            let bound_s = subject.selector.lower_bound(variant.record)?;
            Some(format!(
                "The workload cannot tell which size gives {goal}. With {}, it shows only that the {} is above {}; let the keys stay \
                 idle for longer.",
                variant.label,
                subject.title(),
                subject.format(bound_s)
            ))
        })
    })
}

pub(super) fn is_search(run: &Run<'_>) -> bool {
    noted(run, SIZES).is_some()
}

fn noted<'a>(run: &Run<'a>, name: &str) -> Option<&'a str> {
    let value = run.recording.server.configuration.get(name);
    value.filter(|_| run.is_simulated()).map(String::as_str)
}

fn tell_needs(run: &Run<'_>, goal: &str, chosen: &[Variant<'_>], draft: &mut Draft) {
    let masters_of = |variant: &Variant<'_>| match variant.record.repetitions.first() {
        Some(repetition) if repetition.maxmemory_bytes > 0 => {
            run.plan.of_variant(variant.index).masters_of(None)
        }
        _ => 1,
    };
    let masters = chosen
        .iter()
        .map(masters_of)
        .reduce(|all, own| if all == own { all } else { 1 })
        .unwrap_or(1);
    let needs = Vec::from_iter(chosen.iter().map(|variant| {
        let (size, total, name) = (room(variant.record), groups::size(*variant), name(*variant));
        draft.chosen.push((
            variant.index,
            if masters > 1 {
                format!("{total} in all")
            } else {
                total.clone()
            },
        ));
        let shown = if masters > 1 {
            needed_sizes::per_master(size, masters)
        } else {
            total
        };
        let label = if masters > 1 {
            "size per master"
        } else {
            "size needed"
        };
        draft.figure(label, shown.clone(), Some(&name), Rating::Neutral);
        (size, needed_sizes::with(&shown, &name))
    }));
    draft.say(needed_sizes::sentence(goal, needs, masters));
    let mut others = Vec::from_iter(run.variants.iter().copied().map(name));
    others.retain(|other| chosen.iter().all(|variant| name(*variant) != *other));
    others.sort();
    others.dedup();
    draft.say((!others.is_empty()).then(|| format!("No size was found for {}.", list(&others))));
}

/// The policy of a variant, and what else sets it apart besides its size.
pub(super) fn name(variant: Variant<'_>) -> String {
    let policy = variant
        .record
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
    let others = Vec::from_iter(
        variant
            .record
            .label
            .split(SEPARATOR)
            .filter(|part| *part != policy && !is_size(part)),
    );
    match others.is_empty() {
        true => needed_sizes::policy(policy).to_owned(),
        false if policy.is_empty() => others.join(", "),
        false => format!("{} ({})", needed_sizes::policy(policy), others.join(", ")),
    }
}

/// Such as `95% hits`.
pub(super) fn goal<'a>(run: &Run<'_>, objectives: impl Iterator<Item = &'a Expectation>) -> String {
    let mut goals = Vec::from_iter(objectives.map(|objective| {
        match (objective.sides, objective.comparison) {
            (
                [
                    Side::Metric(metric @ AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)),
                    Side::Number(ratio),
                ],
                Comparison::AtLeast | Comparison::Greater | Comparison::Equal,
            ) => {
                needed_sizes::hits(ratio)
                    + &Subject::of(run.plan, metric)
                        .map(|subject| subject.part)
                        .unwrap_or_default()
            }
            (
                [
                    Side::Metric(AnyMetric::Run(RunMeasure::EvictedKeys)),
                    Side::Number(0.0),
                ],
                Comparison::Equal | Comparison::AtMost,
            ) => "zero evictions".to_owned(),
            _ => objective
                .text
                .rsplit(": ")
                .next()
                .unwrap_or_default()
                .to_owned(),
        }
    }));
    goals.dedup();
    list(&goals)
}

fn is_cold_trace(run: &Run<'_>) -> bool {
    let mut loads = run.plan.phases.iter().filter_map(Phase::load);
    warm_up(run) == Some(COLD) && loads.any(|load| load.recorded.is_some())
}

fn warm_up<'a>(run: &Run<'a>) -> Option<&'a str> {
    // The replay of a warm server's log begins with that server's keys.
    let is_warm_log = run
        .variants
        .iter()
        .any(|variant| variant.record.hit_ranges(|_| true).is_some());
    noted(run, WARM_UP).filter(|_| !is_warm_log)
}

fn start(run: &Run<'_>) -> Option<&'static str> {
    match warm_up(run)? {
        STEADY => Some("The cache was warmed up until its hit ratio was steady."),
        UNSTEADY => Some(
            "The hit ratio was still changing after the longest warm-up, so the cold start affects this result.",
        ),
        AS_WRITTEN => {
            Some("The warm-up could not be lengthened, so the cold start may affect this result.")
        }
        COLD => {
            Some("This includes the cold start: the cache begins empty, so first requests miss.")
        }
        _ => None,
    }
}
