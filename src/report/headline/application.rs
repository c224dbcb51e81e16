//! Words whether an application held its objective. The table has what that cost its database.

use super::model::Series;
use super::ranking::listing;
use super::risk;
use super::run::{Entry, Run, Variant};
use super::subject::Subject;
use super::words::{list, quoted};
use crate::application::ApplicationFigures;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Plan, Unit};
use cachebench_model::recording::metric::Scope;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::application::never_recovers;
use cachebench_verdicts::findings::topic::{P99, Topic};
use cachebench_verdicts::findings::{Conclusion, Finding};

/// The figures of the phase that the answer is about.
fn figures(run: &Run<'_>, variant: Variant<'_>) -> Option<ApplicationFigures> {
    ApplicationFigures::of(
        run.recording,
        &run.asked_phases().first()?.name,
        variant.record,
    )
}

fn compares_protections(run: &Run<'_>) -> bool {
    let protection = |plan: &Plan| Some(plan.application.as_ref()?.protection);
    run.experiment
        .plans()
        .any(|plan| protection(plan) != protection(run.plan))
}

/// Whether the database of the variant with this index stayed overloaded in each repetition.
fn is_overloaded(run: &Run<'_>, phase: &str, variant: usize, objective_s: f64) -> bool {
    let mut records = Scope::phase(phase).phases(&run.recording.variants[variant].repetitions);
    records.all(|record| never_recovers(record, objective_s))
}

fn tell_single(
    run: &Run<'_>,
    p95: &Subject<'_>,
    figures: &ApplicationFigures,
    (is_met, is_overloaded): (bool, bool),
) -> Option<String> {
    let (place, objective, response) = (&p95.place, figures.objective_text(), figures.response());
    let never = if is_overloaded {
        ", and the database never recovered"
    } else {
        ""
    };
    if figures.has_failed() {
        return Some(format!(
            "Of the requests{place}, {response}, so p95 is not within the {objective}{never}."
        ));
    }
    let side = if is_met { "within" } else { "above" };
    let p99 = run.variants[0].value(Subject::of_phase(run.plan, p95.phase?, P99).selector);
    let tail = p99.map_or(String::new(), |p99| {
        format!("; p99 was {}", format::seconds(p99))
    });
    Some(format!(
        "p95{place} was {response}, {side} the {objective}{never}{tail}."
    ))
}

fn tell_overload(run: &Run<'_>, variants: &[usize]) -> Option<String> {
    let labels = Vec::from_iter(
        variants
            .iter()
            .filter_map(|index| Some(run.variant(*index)?.label)),
    );
    (!labels.is_empty()).then(|| {
        format!(
            "with {}, the database never recovered from its overload",
            list(&labels)
        )
    })
}

/// The `groups` are the variants that have met the objective, have missed it, and have missed it on a busy machine.
pub(super) fn tell_objective(
    run: &Run<'_>,
    p95: &Subject<'_>,
    [met, missed, inconclusive]: [&[usize]; 3],
    best: Option<usize>,
) -> Option<String> {
    let first = run
        .variants
        .iter()
        .find_map(|variant| figures(run, *variant))?;
    let objective = first.objective_text();
    let place = &p95.place;
    let phase = p95.phase?;
    let (overloaded, missed): (Vec<usize>, Vec<usize>) = missed
        .iter()
        .partition(|variant| is_overloaded(run, phase, **variant, first.objective_s));
    if !run.is_compared {
        return tell_single(run, p95, &first, (!met.is_empty(), !overloaded.is_empty()));
    }
    // The table has the times, and only those that miss the objective need to stand out.
    let name = |index: &usize| match run.variant(*index)? {
        variant if met.contains(index) => Some(variant.label.to_owned()),
        variant => Some(format!(
            "{} ({})",
            variant.label,
            figures(run, variant)?.response()
        )),
    };
    let mut verdicts = Vec::new();
    for (group, verdict) in [
        (&missed[..], "missed"),
        (met, "met"),
        (inconclusive, "inconclusive"),
    ] {
        let names: Vec<_> = group.iter().filter_map(name).collect();
        verdicts
            .extend((!names.is_empty()).then(|| format!("was {verdict} with {}", list(&names))));
    }
    let best = best.and_then(|best| run.variant(best)).map(|best| {
        format!("Of the variants that were fast enough, {} did best: no other had clearly fewer database queries, fewer stale pages or less memory.", best.label)
    });
    // A percentile of the whole phase says less than the time for which an event has slowed the application down.
    let has_slowdown = run
        .findings
        .iter()
        .any(|finding| finding.conclusion == Conclusion::Slowdown);
    let verdict = match verdicts.is_empty() {
        true => format!("No variant met the {objective} for p95{place}"),
        false => format!("The {objective} for p95{place} {}", verdicts.join("; it ")),
    };
    let verdict = match tell_overload(run, &overloaded) {
        Some(overload) => Some(format!("{verdict}; {overload}.")),
        None => (!has_slowdown).then(|| verdict + "."),
    };
    // Of designs, the reader wants the cheapest. Of protections, the first question is which of them work.
    let sentences = if compares_protections(run) {
        [verdict, best]
    } else {
        [best, verdict]
    };
    sentences
        .into_iter()
        .flatten()
        .reduce(|first, next| first + " " + &next)
}

/// The response times, and what they cost.
pub(super) fn series(run: &Run<'_>, p95: &Subject<'_>) -> Vec<Series> {
    let phase = p95.phase.unwrap_or_default();
    let responses = run
        .variants
        .iter()
        .filter_map(|variant| Some((variant.index, figures(run, *variant)?.response())));
    let queries = run.each_variant(|variant| Some(figures(run, variant)?.queries_per_s?.mean));
    let mut asked = run.each_variant(|variant| Some(figures(run, variant)?.asked_per_s?.mean));
    // The column says something only if the database has left many queries unanswered.
    if asked
        .iter()
        .zip(&queries)
        .all(|(asked, answered)| asked.value < 1.1 * answered.value)
    {
        asked.clear();
    }
    let cost = if compares_protections(run) {
        PhaseMeasure::DuplicateQueries
    } else {
        PhaseMeasure::CacheMemory
    };
    vec![
        Series {
            values: responses.collect(),
            ..p95.head()
        },
        Series {
            is_extra: run.is_compared,
            ..run.series(&Subject::of_phase(run.plan, phase, P99))
        },
        Series::of_phase(run, "queries asked", phase).with(&asked, |rate| Unit::Rate.format(rate)),
        Series::of_phase(run, "database queries", phase)
            .with(&queries, |rate| Unit::Rate.format(rate)),
        run.series(&Subject::of_phase(run.plan, phase, cost)),
        risk::of_fault(run, "stale pages", &stale_shares(run), format::percent),
    ]
}

/// Whether the sentence about the objective has all failed requests, because they are those that the application left unanswered.
pub(super) fn has_told_failures(run: &Run<'_>) -> bool {
    let is_told = |variant: &Variant<'_>| {
        let failed = variant.total(PhaseMeasure::Errors);
        failed == 0.0
            || failed == variant.total(PhaseMeasure::Unanswered)
                && figures(run, *variant).is_some_and(|figures| figures.has_failed())
    };
    run.deciding()
        .is_some_and(|finding| matches!(finding.conclusion, Conclusion::Objective { .. }))
        && run.variants.iter().all(is_told)
}

fn stale_shares<'a>(run: &Run<'a>) -> Vec<Entry<'a>> {
    run.affected(|variant| {
        figures(run, variant)
            .and_then(|figures| figures.stale_share)
            .map_or(0.0, |share| share.mean)
    })
}

pub(super) fn stale_pages(run: &Run<'_>) -> Option<String> {
    if !run.is_about(Topic::Application) {
        return None;
    }
    let stale = stale_shares(run);
    let most = stale.first()?;
    Some(format!(
        "{} of the page views were stale{}",
        format::percent(most.value),
        run.with_worst(&stale)
    ))
}

pub(super) fn tell_slowdown(run: &Run<'_>, finding: &Finding) -> Option<String> {
    let phase = finding.about?.phase()?;
    let events = run.plan.application.as_ref()?.events.iter();
    let first = events
        .filter(|event| event.phase == phase)
        .min_by_key(|event| event.at)?;
    let what = quoted(&first.action.to_string());
    let mut entries = run.entries(&finding.values);
    entries.reverse();
    let objective = figures(run, entries.first()?.variant)?.objective_text();
    let (slow, fine) = entries.split_at(entries.partition_point(|entry| entry.value > 0.0));
    let slowed = format!(
        "After {what}, requests failed or the p99 was above the {objective} for {}",
        listing(run, slow, format::seconds)
    );
    Some(match (slow, fine) {
        ([], _) => format!(
            "After {what}, no request failed, and the p99 stayed within the {objective}{}.",
            run.with_all(fine)
        ),
        (_, []) => slowed + ".",
        _ => format!("{slowed}; this never happened{}.", run.with_all(fine)),
    })
}
