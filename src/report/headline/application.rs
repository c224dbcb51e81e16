//! Whether an application held its objective, and what that cost its database.

use super::draft::Draft;
use super::model::{Rating, Series};
use super::phases;
use super::ranking::{self, Entry, labels, listing};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{capitalized, list, quoted};
use crate::application::ApplicationFigures;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Phase, Unit};
use cachebench_model::recording::records::Repetition;
use cachebench_model::stats::{Summary, format};
use cachebench_verdicts::findings::Finding;

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let has_run = |phase: &&Phase| !entries(run, phase, |_| Some(0.0)).is_empty();
    let all = run.plan.phases.iter().enumerate();
    let eventful = all.filter(|(index, _)| phases::has_events(run.plan, *index));
    let eventful = eventful.rev().find(|(_, phase)| has_run(phase));
    let last = phases::measured(run.plan).into_iter().rfind(has_run);
    let Some(phase) = eventful.map(|(_, phase)| phase).or(last) else {
        return;
    };
    draft.about(Some(&phase.name));
    let outage = eventful.and_then(|(index, _)| outage(run, index, draft));
    let objective = objective(run, phase, draft);
    if outage.is_some() {
        draft.say(outage);
        draft.add(objective);
    } else {
        draft.say(objective);
        let is_told = |variant: &Variant<'_>| {
            variant.total(PhaseMeasure::Errors) == 0.0
                || figures(*variant, phase).is_some_and(ApplicationFigures::has_failed)
        };
        let are_unanswered = |one: &Variant<'_>| {
            one.total(PhaseMeasure::Errors) == one.total(PhaseMeasure::Unanswered)
        };
        if run
            .variants
            .iter()
            .all(|one| is_told(one) && are_unanswered(one))
        {
            draft.find(super::faults::all_failures(run));
        }
    }
    let costs = costs(run, phase, draft);
    draft.add(costs);
    let mut stale = entries(run, phase, |one| Some(one.stale_share?.mean));
    if stale.iter().any(|one| one.value > 0.0) {
        draft.cite_as(head("stale", phase), &stale, |one| {
            format::percent(one.value)
        });
    }
    stale.retain(|one| one.value > 0.0);
    stale.reverse();
    if let Some(most) = stale.first() {
        let variant = run.is_compared.then_some(most.variant.label);
        draft.figure(
            "stale page views",
            format::percent(most.value),
            variant,
            Rating::Bad,
        );
        draft.add(format!(
            "Stale page views: {}.",
            listing(run, &stale, format::percent)
        ));
    }
}

fn head(name: &str, phase: &Phase) -> Series {
    Series {
        name: name.to_owned(),
        phase: phase.name.clone(),
        ..Series::default()
    }
}

fn figures<'a>(variant: Variant<'a>, phase: &Phase) -> Option<&'a ApplicationFigures> {
    variant.phase(&phase.name)?.application.as_ref()
}

/// Returns a figure of each variant, from low to high.
fn entries<'a>(
    run: &Run<'a>,
    phase: &Phase,
    figure: impl Fn(&ApplicationFigures) -> Option<f64>,
) -> Vec<Entry<'a>> {
    let entry = |variant: &Variant<'a>| {
        let value = figure(figures(*variant, phase)?)?;
        Some(Entry {
            variant: *variant,
            value,
        })
    };
    let mut entries: Vec<Entry<'a>> = run.variants.iter().filter_map(entry).collect();
    entries.sort_by(|a, b| a.value.total_cmp(&b.value));
    entries
}

/// Says which variants held the objective. A busy machine can only slow them down, so only a miss is in doubt.
fn objective(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<String> {
    let all = entries(run, phase, |one| Some(one.response_p95_s));
    let objective = figures(all.first()?.variant, phase)?.objective_text();
    let p95 = run.subject(phase, PhaseMeasure::LatencyPercentile(95.0));
    draft.cite_as(p95.series(), &all, |one| {
        figures(one.variant, phase)
            .map(ApplicationFigures::response)
            .unwrap_or_default()
    });
    draft.find(Finding::measurement(run.recording, p95.selector));
    let (mut held, mut missed, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    for Entry { variant, .. } in &all {
        let one = figures(*variant, phase)?;
        let starved = run.recording.starved(variant.record, Some(&phase.name));
        let (group, rating) = match starved {
            _ if one.holds_objective() => (&mut held, Rating::Good),
            None => (&mut missed, Rating::Bad),
            Some(_) => (&mut unknown, Rating::Neutral),
        };
        if group.is_empty() {
            let label = run.is_compared.then_some(variant.label);
            draft.figure("p95 response time", one.response(), label, rating);
        }
        group.push(format!("{} ({})", variant.label, one.response()));
    }
    let p99 = run.subject(phase, PhaseMeasure::LatencyPercentile(99.0));
    if !run.is_compared {
        let only = all.first()?.variant;
        let (result, place) = (figures(only, phase)?, run.in_phase(&phase.name));
        if result.has_failed() {
            return Some(format!(
                "Of the requests{place}, {}, so p95 is not within the {objective}.",
                result.response()
            ));
        }
        draft.cite(run, &p99);
        let side = if held.is_empty() { "above" } else { "within" };
        let tail = only
            .value(p99.selector)
            .map(|time_s| format!("; p99 was {}", p99.format(time_s)));
        return Some(format!(
            "p95{place} was {}, {side} the {objective}{}.",
            result.response(),
            tail.unwrap_or_default()
        ));
    }
    draft.add_extra(run, &p99);
    let groups = [
        (held, "was met"),
        (missed, "was missed"),
        (unknown, "is inconclusive"),
    ];
    let told = groups.iter().filter(|(group, _)| !group.is_empty());
    let told: Vec<String> = told
        .map(|(group, verb)| format!("{verb} with {}", list(group)))
        .collect();
    Some(format!(
        "The {objective} for p95{} {}.",
        run.in_phase(&phase.name),
        told.join("; it ")
    ))
}

/// Gives the load of the database and the memory of the caches.
fn costs(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<String> {
    let ends = |mut entries: Vec<Entry<'_>>, say: fn(f64) -> String| {
        let (least, most) = (entries.first()?.value, entries.last()?.value);
        if entries.len() <= 2 || say(least) == say(most) {
            return Some(listing(run, &entries, say));
        }
        let most = entries.split_off(entries.len() - 1);
        Some(format!(
            "from {} to {}",
            listing(run, &entries[..1], say),
            listing(run, &most, say)
        ))
    };
    let queries = entries(run, phase, |one| Some(one.queries_per_s?.mean));
    draft.cite_as(head("queries", phase), &queries, |one| {
        Unit::Rate.format(one.value)
    });
    let fewest = queries.first()?;
    let variant = run.is_compared.then_some(fewest.variant.label);
    draft.figure(
        "database queries",
        format!("{}/s", format::short(fewest.value)),
        variant,
        Rating::Neutral,
    );
    let mut told = vec![format!(
        "database queries per second: {}",
        ends(queries, format::short)?
    )];
    let single_flight = run
        .plan
        .variants
        .iter()
        .filter_map(|one| Some(run.plan.application_of(Some(one))?.single_flight));
    if single_flight.clone().any(|is_on| is_on) && single_flight.clone().any(|is_on| !is_on) {
        let mut duplicates = ranking::values(
            run,
            &Subject::of_phase(run.plan, &phase.name, PhaseMeasure::DuplicateQueries),
        );
        duplicates.sort_by(|a, b| a.value.total_cmp(&b.value));
        draft.cite(run, &run.subject(phase, PhaseMeasure::DuplicateQueries));
        let say = |count| Unit::Count.format(count);
        told.extend(ends(duplicates, say).map(|told| format!("duplicate queries: {told}")));
    } else {
        let memory = entries(run, phase, |one| {
            Some(one.memory_bytes?.mean).filter(|bytes| *bytes > 0.0)
        });
        draft.cite_as(
            run.subject(phase, PhaseMeasure::CacheMemory).series(),
            &memory,
            |one| format::bytes(one.value),
        );
        told.extend(
            ends(memory, format::bytes).map(|told| format!("memory of the caches: {told}")),
        );
    }
    Some(format!("{}.", capitalized(&told.join("; "))))
}

/// Says for how long after the first event of a phase users were slowed down, which a percentile of the whole phase can hide.
fn outage(run: &Run<'_>, index: usize, draft: &mut Draft) -> Option<String> {
    let application = run.plan.application.as_ref()?;
    let events = application
        .events
        .iter()
        .filter(|event| event.phase == index);
    let first = events.min_by_key(|event| event.at)?;
    let objective_s = application.objective.as_secs_f64();
    let slow_s = |repetition: &Repetition| {
        let phase = repetition.phases.get(index)?;
        let from_s = phase.started_s + first.at.as_secs_f64();
        let end_s = phase.times_s().end;
        let outages = repetition.application_outages(objective_s);
        let afterwards_s = outages
            .list
            .iter()
            .map(|outage| (outage.end_s().min(end_s) - outage.at_s.max(from_s)).max(0.0));
        (end_s > from_s).then(|| afterwards_s.sum::<f64>())
    };
    let entry = |variant: &Variant<'_>| {
        let times: Vec<f64> = variant
            .record
            .repetitions
            .iter()
            .filter_map(slow_s)
            .collect();
        Summary::of(&times).map(|summary| summary.mean)
    };
    let entries = run.variants.iter().filter_map(|variant| {
        Some(Entry {
            variant: *variant,
            value: entry(variant)?,
        })
    });
    let mut entries: Vec<Entry<'_>> = entries.collect();
    entries.sort_by(|a, b| b.value.total_cmp(&a.value));
    draft.cite_derived("slow for", &entries, format::seconds);
    let worst = *entries.first()?;
    let (slow, fine) = entries.split_at(entries.partition_point(|one| one.value > 0.0));
    let what = quoted(&first.action.to_string());
    let objective = figures(worst.variant, run.plan.phases.get(index)?)?.objective_text();
    if slow.is_empty() {
        return Some(format!(
            "After {what}, no request failed, and the p99 stayed within the {objective}{}.",
            run.with(&labels(fine))
        ));
    }
    let variant = run.is_compared.then_some(worst.variant.label);
    draft.figure(
        "time with slow or failed requests",
        format::seconds(worst.value),
        variant,
        Rating::Bad,
    );
    let never = match fine {
        [] => String::new(),
        _ => format!("; this never happened{}", run.with(&labels(fine))),
    };
    Some(format!(
        "After {what}, requests failed or the p99 was above the {objective} for {}{never}.",
        listing(run, slow, format::seconds).trim_start_matches("from ")
    ))
}
