//! Words the smallest size or the shortest TTL that meets the objectives, and which variants meet them.

use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{list, quoted};
use super::{groups, set_up};
use crate::needed_sizes;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Capacity, Comparison, Side};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::size_search::{
    AS_WRITTEN, COLD, LONGEST, SOUGHT_TTL, STEADY, TTL_OBSTACLE, TTLS, UNSTEADY, WARM_UP,
};
use cachebench_model::stats::format;
use cachebench_support::lists::distinct;
use cachebench_verdicts::findings::objectives::{self, Objective};
use cachebench_verdicts::findings::ranking::room;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Basis, Conclusion, sizes};
use cachebench_workload::simulated_policy::BELADY;

pub(super) fn tell(
    run: &Run<'_>,
    subject: &Subject<'_>,
    cells: &[usize],
    are_given: bool,
) -> Vec<String> {
    let goals = sizes::goals(run.recording);
    let goal = goal(run, &goals);
    let chosen: Vec<_> = cells.iter().filter_map(|cell| run.variant(*cell)).collect();
    let mut told = match chosen[..] {
        [] => vec![
            too_short(run, &goals, &goal).unwrap_or_else(|| none(run, subject, &goal, are_given)),
        ],
        [only] if run.basis == Basis::Measured => vec![format!(
            "For {goal} you need {}.",
            label_with_limit(run, only)
        )],
        _ => needs(run, &goal, &chosen),
    };
    let less = (are_given && !chosen.is_empty())
        .then_some("Only the given sizes were tried, so less may be enough.");
    let start = match warm_up(run) {
        Some(STEADY) => Some("The cache was warmed up until its hit ratio was steady."),
        Some(UNSTEADY) => Some(
            "The cache needs more than the longest warm-up, so the cold start affects this result.",
        ),
        Some(AS_WRITTEN) => {
            Some("The warm-up could not be lengthened, so the cold start may affect this result.")
        }
        Some(COLD) if !chosen.is_empty() || !is_cold_trace(run, are_given) => {
            Some("This includes the cold start: the cache begins empty, so first requests miss.")
        }
        _ => None,
    };
    told.extend(less.into_iter().chain(start).map(str::to_owned));
    told
}

/// The smallest sizes that meet the objectives: the place of each variant, and what plots call its size.
pub(super) fn marked(run: &Run<'_>) -> Vec<(usize, String)> {
    let Some(Conclusion::SmallestSize { cells, .. }) =
        run.deciding().map(|finding| &finding.conclusion)
    else {
        return Vec::new();
    };
    let chosen: Vec<_> = cells.iter().filter_map(|cell| run.variant(*cell)).collect();
    let in_all = if masters(run, &chosen) > 1 {
        " in all"
    } else {
        ""
    };
    let text = |variant: &Variant<'_>| {
        if run.basis == Basis::Measured {
            variant.label.to_owned()
        } else {
            groups::size(*variant) + in_all
        }
    };
    chosen
        .iter()
        .map(|variant| (variant.index, text(variant)))
        .collect()
}

pub(super) fn tell_ttls(run: &Run<'_>, subject: &Subject<'_>, cells: &[usize]) -> Option<String> {
    let name = sizes::noted(run.recording, TTLS)?;
    let seeks_longest = sizes::noted(run.recording, SOUGHT_TTL) == Some(LONGEST);
    let cache = |index: usize| {
        run.experiment
            .label(index, |one| one.name != name && one.labels.len() > 1)
    };
    let ttl = |index: &usize| {
        let label = run.experiment.label(*index, |one| one.name == name);
        let mut beyond = if seeks_longest {
            index + 1..run.variants.len()
        } else {
            0..*index
        };
        let is_last_tried = beyond.all(|other| cache(other) != cache(*index));
        let bound = match (is_last_tried, seeks_longest) {
            (false, _) => "",
            (true, false) => " or less",
            (true, true) => " or more",
        };
        needed_sizes::with(
            &format!("{}{bound}", label.rsplit(' ').next().unwrap_or_default()),
            &cache(*index),
        )
    };
    let space = name
        .strip_prefix("keys.")
        .and_then(|path| path.strip_suffix(".ttl"));
    let keys = space.map_or(String::new(), |space| format!(" for {}", quoted(space)));
    let goal = goal(run, &sizes::goals(run.recording));
    if let Some(obstacle) = sizes::noted(run.recording, TTL_OBSTACLE) {
        let best = subject.format(run.contenders(subject).first()?.value);
        return Some(format!(
            "No TTL{keys} gives {goal}: {} is {best}. {obstacle}",
            closest(run, subject)
        ));
    }
    let ttls: Vec<_> = cells.iter().map(ttl).collect();
    let ttls = ttls.join(", or ");
    let mut told = if seeks_longest {
        format!("The longest TTL{keys} that gives {goal} is {ttls}.")
    } else {
        format!("For {goal} you need a TTL{keys} of {ttls}.")
    };
    let mut others = distinct((0..run.variants.len()).map(cache));
    others.retain(|other| cells.iter().all(|cell| cache(*cell) != *other));
    if !others.is_empty() {
        told += &format!(" No TTL is enough with {}.", list(&others));
    }
    Some(told)
}

pub(super) fn tell_met_only_with(run: &Run<'_>, met: &[usize]) -> String {
    let labels: Vec<_> = met
        .iter()
        .filter_map(|index| Some(run.variant(*index)?.label))
        .collect();
    format!(
        "You get {} only{}.",
        goal(run, &objectives::shared(run.experiment)),
        run.with(&labels)
    )
}

/// memcached rounds a limit up to its pages.
fn label_with_limit(run: &Run<'_>, variant: Variant<'_>) -> String {
    match run.experiment.plan(variant.index).capacity {
        Capacity::Bytes(asked) if asked < sizes::size(run.recording, variant.index) => {
            format!(
                "{} (this server rounds it up to {})",
                variant.label,
                groups::size(variant)
            )
        }
        _ => variant.label.to_owned(),
    }
}

/// Names the figure of the cache that comes closest. Goals can pull in opposite directions, so it is the best only if there is one goal.
fn closest(run: &Run<'_>, subject: &Subject<'_>) -> String {
    match sizes::goals(run.recording)[..] {
        [_] => format!("the best {}", subject.title()),
        _ => format!("the {}", subject.title()),
    }
}

/// Says that no size gives the `goal`, and how close the best one comes.
fn none(run: &Run<'_>, subject: &Subject<'_>, goal: &str, are_given: bool) -> String {
    let is_limited = |variant: &Variant<'_>| sizes::size(run.recording, variant.index) < u64::MAX;
    let which = if are_given && run.variants.iter().all(is_limited) {
        "None of these sizes"
    } else {
        "No size, not even an unlimited one,"
    };
    let best = match run.contenders(subject).first() {
        Some(best) if best.variant.refused() > 0.0 => " without refusing writes".to_owned(),
        Some(best) => format!(
            ": {} is {} with {}",
            closest(run, subject),
            subject.format(best.value),
            best.variant.label
        ),
        None => String::new(),
    };
    if is_cold_trace(run, are_given) {
        format!(
            "This simulation cannot tell whether a warm cache gives {goal}, because it begins empty, so first requests miss. \
             With that cold start, {} gives {goal}{best}. `cachebench plan TRACE --traffic 1x` predicts the warm cache.",
            which.to_lowercase()
        )
    } else if !are_given && run.topic == Topic::HitRatio && !refills(run) {
        format!(
            "{} {which} gives {goal}{best}.",
            set_up::without_refills("Nothing", "")
        )
    } else {
        format!("{which} gives {goal}{best}.")
    }
}

fn refills(run: &Run<'_>) -> bool {
    run.plan
        .phases
        .iter()
        .any(|phase| set_up::refills(run, phase))
}

/// Whether a search for a hit ratio has replayed a trace into an empty cache.
fn is_cold_trace(run: &Run<'_>, are_given: bool) -> bool {
    let is_trace = run.plan.loads().any(|load| load.recorded.is_some());
    !are_given
        && run.topic == Topic::HitRatio
        && is_trace
        && warm_up(run) == Some(COLD)
        && refills(run)
}

fn warm_up<'a>(run: &Run<'a>) -> Option<&'a str> {
    // The replay of a warm server's log begins with that server's keys.
    if run
        .variants
        .iter()
        .any(|variant| variant.record.hit_ranges(|_| true).is_some())
    {
        return None;
    }
    sizes::noted(run.recording, WARM_UP)
}

/// Says so if a cache may meet the goal, but its keys did not stay idle for long enough to show their eviction age.
fn too_short(run: &Run<'_>, goals: &[Objective<'_>], goal: &str) -> Option<String> {
    let verdicts = run.recording.expectations.iter();
    let mut undecided =
        verdicts.filter(|verdict| verdict.left.is_none() || verdict.right.is_none());
    undecided.find_map(|verdict| {
        let variant = run.recorded_as(&verdict.variant)?;
        goals.iter().find_map(|(_, metric)| {
            let (subject, bound_s) = (Subject::new(run.plan, *metric), metric.lower_bound(variant.record)?);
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

/// The number of masters among which a search has divided each of the `chosen` sizes.
fn masters(run: &Run<'_>, chosen: &[Variant<'_>]) -> u64 {
    let masters_of = |variant: &Variant<'_>| match variant.record.repetitions.first() {
        Some(repetition) if repetition.maxmemory_bytes > 0 && sizes::is_search(run.recording) => {
            run.experiment.plan(variant.index).masters()
        }
        _ => 1,
    };
    chosen
        .iter()
        .map(masters_of)
        .reduce(|all, own| if all == own { all } else { 1 })
        .unwrap_or(1)
}

/// Names the smallest simulated size of each policy.
fn needs(run: &Run<'_>, goal: &str, chosen: &[Variant<'_>]) -> Vec<String> {
    let masters = masters(run, chosen);
    let need = |variant: &Variant<'_>| {
        let size = room(variant.record);
        let shown = if masters > 1 {
            needed_sizes::per_master(size, masters)
        } else {
            groups::size(*variant)
        };
        (size, needed_sizes::with(&shown, &name(*variant)))
    };
    let mut told = vec![needed_sizes::sentence(
        goal,
        chosen.iter().map(need).collect(),
        masters,
    )];
    let mut others = distinct(run.variants.iter().copied().map(name));
    others.retain(|other| other != BELADY && chosen.iter().all(|variant| name(*variant) != *other));
    others.sort();
    if !others.is_empty() {
        told.push(format!("No size was found for {}.", list(&others)));
    }
    told
}

/// The policy of a variant, and what else sets it apart besides its size.
fn name(variant: Variant<'_>) -> String {
    match sizes::settings(variant.record) {
        (policy, others) if others.is_empty() => needed_sizes::policy(policy).to_owned(),
        ("", others) => others.join(", "),
        (policy, others) => format!("{} ({})", needed_sizes::policy(policy), others.join(", ")),
    }
}

/// Such as `95% hits`.
fn goal(run: &Run<'_>, objectives: &[Objective<'_>]) -> String {
    let goals = objectives.iter().map(|(objective, metric)| {
        match (metric, objective.sides[1], objective.comparison) {
            (
                Selector::Requests(_, PhaseMeasure::HitRatio),
                Side::Number(ratio),
                Comparison::AtLeast | Comparison::Greater | Comparison::Equal,
            ) => {
                let label = metric
                    .phase()
                    .and_then(|name| run.plan.labels.phases.get(name));
                let place = label.map(|label| format!(" {label}")).unwrap_or_default();
                needed_sizes::hits(ratio)
                    + &Subject::new(run.plan, *metric).part_after("of")
                    + &place
            }
            (
                Selector::Run(RunMeasure::EvictedKeys),
                Side::Number(0.0),
                Comparison::Equal | Comparison::AtMost,
            ) => "zero evictions".to_owned(),
            (
                Selector::Requests(
                    _,
                    measure @ (PhaseMeasure::MissRate | PhaseMeasure::PeakMisses),
                ),
                Side::Number(limit),
                Comparison::AtMost,
            ) => {
                let when = if *measure == PhaseMeasure::MissRate {
                    ""
                } else {
                    " in the worst second"
                };
                format!("at most {} misses/s{when}", format::limit(limit))
            }
            _ => objective.condition().to_owned(),
        }
    });
    let mut goals: Vec<_> = goals.collect();
    goals.dedup();
    list(&goals)
}
