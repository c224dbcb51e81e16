//! Words whether an application held its objective. The table has what that cost its database.

use super::draft::Draft;
use super::model::Series;
use super::ranking::listing;
use super::run::{Entry, Run, Variant};
use super::subject::Subject;
use super::words::{count, counted, list, quoted};
use crate::application::ApplicationFigures;
use cachebench_model::plan::Plan;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::outage::has_happened;
use cachebench_verdicts::findings::topic::{P99, Topic};
use cachebench_verdicts::findings::{Conclusion, Finding};

fn figures<'a>(variant: Variant<'a>, phase: &str) -> Option<&'a ApplicationFigures> {
    variant.phase(phase)?.application.as_ref()
}

pub(super) fn best(run: &Run<'_>, variant: usize) -> Option<String> {
    Some(format!(
        "Of the variants that were fast enough, {} did best: no other had clearly fewer database queries, fewer stale pages or less memory.",
        run.variant(variant)?.label
    ))
}

/// The `groups` are the variants that have met the objective, have missed it, and have missed it on a busy machine.
pub(super) fn tell_objective(
    run: &Run<'_>,
    p95: &Subject<'_>,
    groups: [&[usize]; 3],
    draft: &mut Draft,
) -> Option<()> {
    let phase = p95.phase?;
    let all = run.each_variant(|variant| Some(figures(variant, phase)?.response_p95_s));
    let response = |variant: Variant<'_>| {
        figures(variant, phase)
            .map(ApplicationFigures::response)
            .unwrap_or_default()
    };
    let first = figures(all.first()?.variant, phase)?;
    let (objective, place) = (first.objective_text(), &p95.place);
    draft.cite_as(p95.series(), &all, |entry| response(entry.variant));
    let p99 = Subject::of_phase(run.plan, phase, P99);
    let sentence = if run.is_compared {
        draft.add_extra(run, &p99);
        let [met, missed, inconclusive] = groups;
        // The table has the times, and only those that miss the objective need to stand out.
        let name = |index: &usize| match run.variant(*index)? {
            variant if met.contains(index) => Some(variant.label.to_owned()),
            variant => Some(format!("{} ({})", variant.label, response(variant))),
        };
        let verdicts = [
            (missed, "missed"),
            (met, "met"),
            (inconclusive, "inconclusive"),
        ];
        let told = verdicts
            .into_iter()
            .filter(|(group, _)| !group.is_empty())
            .map(|(group, verdict)| {
                let names: Vec<_> = group.iter().filter_map(name).collect();
                format!("was {verdict} with {}", list(&names))
            });
        let told: Vec<_> = told.collect();
        format!("The {objective} for p95{place} {}.", told.join("; it "))
    } else if first.has_failed() {
        format!(
            "Of the requests{place}, {}, so p95 is not within the {objective}.",
            first.response()
        )
    } else {
        let side = if groups[0].is_empty() {
            "above"
        } else {
            "within"
        };
        let tail = draft.cite(run, &p99).pop();
        let tail = tail.map_or(String::new(), |p99| {
            format!("; p99 was {}", format::seconds(p99.value))
        });
        let p95 = first.response();
        format!("p95{place} was {p95}, {side} the {objective}{tail}.")
    };
    // A percentile of the whole phase says less than the time for which an event has slowed the application down.
    let mut conclusions = run.findings.iter().map(|finding| &finding.conclusion);
    if !run.is_compared || conclusions.all(|one| *one != Conclusion::Slowdown) {
        draft.say(sentence);
    }
    cite_costs(run, phase, draft);
    Some(())
}

/// Whether the sentence about the objective has all failed requests, because they are those that the application left unanswered.
pub(super) fn has_told_failures(run: &Run<'_>) -> bool {
    let objective = run
        .deciding()
        .filter(|finding| matches!(finding.conclusion, Conclusion::Objective { .. }));
    let phase = objective.and_then(|finding| run.subject_of(finding)?.phase);
    let failed = run.affected(|variant| variant.total(PhaseMeasure::Errors));
    failed.iter().all(|Entry { variant, value }| {
        *value == variant.total(PhaseMeasure::Unanswered)
            && phase
                .and_then(|phase| figures(*variant, phase))
                .is_some_and(ApplicationFigures::has_failed)
    })
}

fn cite_costs(run: &Run<'_>, phase: &str, draft: &mut Draft) {
    let queries = run.each_variant(|variant| Some(figures(variant, phase)?.queries_per_s?.mean));
    draft.cite_as(
        Series::of_phase(run, "database queries", phase),
        &queries,
        |entry| Unit::Rate.format(entry.value),
    );
    let single_flight = |plan: &Plan| Some(plan.application.as_ref()?.single_flight);
    let mut plans = run.experiment.plans();
    let measure = if plans.any(|plan| single_flight(plan) != single_flight(run.plan)) {
        PhaseMeasure::DuplicateQueries
    } else {
        PhaseMeasure::CacheMemory
    };
    draft.cite(run, &Subject::of_phase(run.plan, phase, measure));
}

/// After an event, the errors of the cache are expected.
pub(super) fn warn_of_cache_errors(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let failed = run.affected(|variant| variant.total(PhaseMeasure::CacheErrors));
    let most = failed.first().filter(|_| !has_happened(run.recording))?;
    draft.cite_fault(run, "cache errors", &failed, count);
    draft.warn(format!(
        "The cache refused or did not answer {}{}.",
        counted(most.value, "command"),
        run.with_worst(&failed)
    ));
    Some(())
}

pub(super) fn warn_of_stale_pages(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let phase = run.subject_of(run.deciding()?)?.phase?;
    let share = |variant| Some(figures(variant, phase)?.stale_share?.mean);
    let stale = run.affected(|variant| share(variant).unwrap_or(0.0));
    let most = stale.first()?;
    if run.is_about(Topic::Application) {
        draft.cite_fault(run, "stale pages", &stale, format::percent);
        draft.warn(format!(
            "{} of the page views were stale{}.",
            format::percent(most.value),
            run.with_worst(&stale)
        ));
    }
    Some(())
}

pub(super) fn tell_slowdown(run: &Run<'_>, finding: &Finding, draft: &mut Draft) -> Option<()> {
    let phase = finding.about?.phase()?;
    let events = run.plan.application.as_ref()?.events.iter();
    let first = events
        .filter(|event| event.phase == phase)
        .min_by_key(|event| event.at)?;
    let what = quoted(&first.action.to_string());
    let mut entries = run.entries(&finding.values);
    entries.reverse();
    let objective =
        figures(entries.first()?.variant, &run.plan.phases[phase].name)?.objective_text();
    draft.cite_derived("slow for", &entries, format::seconds);
    draft.say(
        match entries.split_at(entries.partition_point(|entry| entry.value > 0.0)) {
            ([], fine) => format!(
                "After {what}, no request failed, and the p99 stayed within the {objective}{}.",
                run.with_all(fine)
            ),
            (slow, fine) => format!(
                "After {what}, requests failed or the p99 was above the {objective} for {}{}.",
                listing(run, slow, format::seconds),
                if fine.is_empty() {
                    String::new()
                } else {
                    format!("; this never happened{}", run.with_all(fine))
                }
            ),
        },
    );
    Some(())
}
