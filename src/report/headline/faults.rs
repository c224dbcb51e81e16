//! What went wrong in a run, and what limits its answer.

use super::draft::Draft;
use super::model::{Rating, Topic, busy_share, has_outage};
use super::ranking::{self, Entry, labels};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{capitalized, counted, join, list, quoted};
use super::{hit_ratio, lost_writes, outage, phases, speed};
use crate::clients::loses_replies;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::warning;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::{Doubt, Finding};
use cachebench_verdicts::gate::exact::SAMPLE;
use cachebench_workload::prerequisites;

/// It comes before everything else, also in the verdict of a gate.
pub(crate) const EVICTED_OTHERS: &str = "The server evicted keys during the run, and other applications' keys may be among them; see below.";

/// With more failed requests than this share, they are the result of a run.
const MOSTLY_FAILED: f64 = 0.5;

fn full_resyncs(run: &Run<'_>, draft: &mut Draft) {
    let subject = Subject::of_run(run.plan, RunMeasure::FullResyncs);
    let counts = run
        .variants
        .iter()
        .filter_map(|variant| Some((variant.label, variant.value(subject.selector)?)));
    let Some((label, most)) = counts
        .max_by(|a, b| a.1.total_cmp(&b.1))
        .filter(|(_, most)| *most > 0.0)
    else {
        return;
    };
    draft.cite(run, &subject);
    let has_unexplained = run
        .variants
        .iter()
        .any(|variant| !run.recording.unexplained_outages(variant.record).is_empty());
    let advice = if has_unexplained || outage::has_happened(run) {
        ""
    } else {
        " Unless one was started meanwhile, they cannot keep up with the writes; check `client-output-buffer-limit` and `repl-backlog-size`."
    };
    draft.say(format!(
        "Replicas needed {}{}{}.{advice}",
        counted(most, "full resync"),
        run.with(&[label]),
        run.each()
    ));
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let has_result = !draft.is_empty();
    lost_writes::tell(run, draft);
    corruption(run, draft);
    deliveries(run, draft);
    outage::tell_unexplained(run, draft);
    full_resyncs(run, draft);
    failures(run, draft);
    draft.say(events(run));
    dropped_replies(run, draft);
    for sentence in prerequisites::unmet(run.plan, &|variant, name| {
        run.recording
            .server_of(&variant.label)
            .configuration
            .get(name)
            .cloned()
    }) {
        draft.begin_with(format!("{sentence}."));
    }
    if run.recording.has_warning(warning::Kind::TraceGaps) && has_result {
        draft.begin_with(
            "The trace lacks requests, so this covers only a part of the traffic.".to_owned(),
        );
    }
    no_room(run, draft);
    if !run.is_complete() {
        draft.begin_with(ended_early(run, has_result));
    } else if draft.is_empty() {
        draft.say("The measured phases have no result.".to_owned());
    }
    if run.recording.has_warning(warning::Kind::LeftBehind) {
        draft.say("The run could not clean up, so its keys or settings may remain on a server. A warning says which.".to_owned());
    }
    if run.recording.has_warning(warning::Kind::EvictedOthers) {
        draft.begin_with(EVICTED_OTHERS.to_owned());
    }
    let doubts = doubts(run, draft.findings());
    doubts.into_iter().for_each(|doubt| draft.say(doubt));
    let sample = run.recording.server.configuration.get(SAMPLE);
    let sample = sample.filter(|_| run.is_simulated());
    draft.say(sample.map(|share| format!("These are estimates from {share} of the keys.")));
}

/// Words the doubts about the `findings` that no other sentence explains. A busy machine explains pauses and most warnings.
fn doubts(run: &Run<'_>, findings: &[Finding]) -> Vec<String> {
    let mut all = findings.iter().flat_map(|one| &one.doubts);
    let busy = busy_share(findings);
    let pause = all.clone().filter(|_| busy.is_none()).find_map(|doubt| match *doubt {
        Doubt::SinglePause { variant, length_s } => Some(format!(
            "{} is behind only because of one pause of {}; `repeat` shows whether it happens again.",
            run.variant(variant)?.label,
            Unit::Seconds.format(length_s)
        )),
        _ => None,
    });
    let cause = if run.recording.has_warning(warning::Kind::UnequalStarts) {
        Some("The variants had different amounts of free memory, so none is ranked; see the warning.".to_owned())
    } else if let Some(share) = busy {
        Some(format!(
            "The machine was too busy to measure speed reliably: cachebench waited for a CPU for up to {:.0}% of the time.",
            100.0 * share
        ))
    } else {
        all.any(|doubt| *doubt == Doubt::Warning)
            .then(|| "See the warning about these figures.".to_owned())
    };
    pause.into_iter().chain(cause).collect()
}

/// Says that the variants with these `labels` have refused writes, which makes their other figures look good.
pub(crate) fn not_ranked(labels: &[&str], errors: &str) -> String {
    let are = if labels.len() > 1 { "are" } else { "is" };
    format!(
        "{} refused writes{errors}, and {are} therefore not ranked.",
        list(labels)
    )
}

fn no_room(run: &Run<'_>, draft: &mut Draft) {
    let mut warnings = run.recording.warnings.iter();
    if let Some(warning) = warnings.find(|warning| warning.kind == warning::Kind::NoRoomForKeys) {
        let mut labels: Vec<&str> = warning
            .places
            .iter()
            .map(|place| place.variant.as_str())
            .collect();
        labels.dedup();
        let sentence = format!(
            "Hardly any keys fit{}, because the empty server takes nearly all of `maxmemory`.",
            run.with(&labels)
        );
        if labels.len() < run.variants.len() {
            draft.say(sentence);
        } else {
            draft.begin_with(sentence);
        }
    }
}

/// With `lost_replies`, cachebench causes errors and delays itself. The answer begins with that, so that nobody blames the server.
fn dropped_replies(run: &Run<'_>, draft: &mut Draft) {
    let phases = run.plan.phases.iter();
    let dropping =
        phases.filter(|phase| loses_replies(phase) && draft.phases.contains(&phase.name));
    let names: Vec<String> = dropping.map(|phase| quoted(&phase.name)).collect();
    if !names.is_empty() && !run.is_simulated() {
        draft.begin_with(format!(
            "cachebench itself dropped replies in {} (`lost_replies`), so failures and delays there may not be the server's.",
            join(&names)
        ));
    }
}

/// Returns the variants whose `count` is above 0, from high to low.
fn concerned<'a>(run: &Run<'a>, count: impl Fn(Variant<'a>) -> f64) -> Vec<Entry<'a>> {
    let entries = run.variants.iter().map(|variant| Entry {
        variant: *variant,
        value: count(*variant),
    });
    let mut entries: Vec<Entry<'a>> = entries.filter(|one| one.value > 0.0).collect();
    entries.sort_by(|a, b| b.value.total_cmp(&a.value));
    entries
}

/// Lists counts, and makes the largest a deciding figure.
fn counts(run: &Run<'_>, label: &str, entries: &[Entry<'_>], draft: &mut Draft) -> Option<String> {
    let most = entries.first()?;
    let variant = run.is_compared.then_some(most.variant.label);
    draft.figure(label, Unit::Count.format(most.value), variant, Rating::Bad);
    let all = run.variants.iter().map(|variant| {
        let own = entries
            .iter()
            .find(|one| one.variant.index == variant.index);
        Entry {
            variant: *variant,
            value: own.map_or(0.0, |one| one.value),
        }
    });
    draft.cite_derived(label, &all.collect::<Vec<_>>(), |count| {
        Unit::Count.format(count)
    });
    Some(ranking::counts(run, entries))
}

/// Returns the number of values that were checked against their checksums, in all variants and repetitions.
pub(super) fn verified(run: &Run<'_>) -> f64 {
    run.variants.iter().copied().map(verified_in).sum()
}

fn verified_in(variant: Variant<'_>) -> f64 {
    let phases = variant.figures.phases.iter();
    phases
        .filter_map(|phase| Some(phase.verified?.values as f64))
        .sum()
}

fn wrong_values(variant: Variant<'_>) -> f64 {
    variant.total(PhaseMeasure::Corrupt) + variant.total(PhaseMeasure::Foreign)
}

/// Says what did not go wrong, where that is the result.
pub(super) fn tell_absence(run: &Run<'_>, draft: &mut Draft) {
    if verified(run) > 0.0 {
        if concerned(run, wrong_values).is_empty() {
            draft.figure("corrupt values", "0".to_owned(), None, Rating::Good);
            let checked = concerned(run, verified_in);
            draft.cite_derived("checked values", &checked, |count| {
                Unit::Count.format(count)
            });
            draft.cite_derived("corrupt values", &checked, |_| "0".to_owned());
            let values = counted(verified(run), "value");
            draft.say(format!(
                "All {values} that were read were intact and belonged to their key."
            ));
        }
        let hits = hit_ratio::subjects(run).pop();
        let hits = hits.and_then(|one| ranking::list(run, &one, draft));
        return draft.add(hits);
    }
    draft.cite(run, &Subject::of_run(run.plan, RunMeasure::EvictedKeys));
    let accepting = concerned(run, |one| f64::from(one.total(PhaseMeasure::Errors) == 0.0));
    let evicted = accepting
        .iter()
        .filter_map(|one| Some(one.variant.figures.evicted_keys?.mean));
    let evicted = match evicted.reduce(f64::max) {
        None => String::new(),
        Some(0.0) => "; no key was evicted".to_owned(),
        Some(keys) => {
            let most = if accepting.len() > 1 { "up to " } else { "" };
            format!(
                "; {most}{} had to be evicted{}",
                counted(keys, "key"),
                run.each()
            )
        }
    };
    if !accepting.is_empty() {
        draft.say(format!(
            "Every request succeeded{}{evicted}.",
            run.with(&labels(&accepting))
        ));
    }
    // The simulation of memcached does not measure `used_memory`.
    if run.is_simulated() && !run.plan.is_on_memcached() {
        draft.add("No measured phase reads. For the memory of the keys, add `--set answer=server.used_memory`.".to_owned());
    }
    speed::add_ranking(run, draft);
}

fn corruption(run: &Run<'_>, draft: &mut Draft) {
    if let Some(counts) = counts(run, "wrong values", &concerned(run, wrong_values), draft) {
        draft.begin_with(format!(
            "Reads that returned a corrupt value or another key's value: {counts}{}.",
            run.each()
        ));
    }
}

fn deliveries(run: &Run<'_>, draft: &mut Draft) {
    let lost = concerned(run, |one| one.total(PhaseMeasure::Lost));
    if let Some(counts) = counts(run, "lost deliveries", &lost, draft) {
        let sentence = format!("Lost deliveries of messages{}: {counts}.", run.each());
        // Subscribers are expected to miss messages while their node is down.
        return match draft.topic {
            Topic::Outage => draft.add(sentence),
            _ => draft.warn(sentence),
        };
    }
    let phases = run
        .variants
        .iter()
        .flat_map(|one| Scope::ALL.phases(&one.record.repetitions));
    let records: Vec<_> = phases.filter_map(|phase| phase.fan_out.as_ref()).collect();
    if draft.topic == Topic::Delivery && !records.is_empty() {
        let each = concerned(run, |one| {
            (one.total(PhaseMeasure::Delivered) * one.record.repetitions.len() as f64).round()
        });
        draft.cite_derived("deliveries", &each, |count| Unit::Count.format(count));
        let delivered = records.iter().map(|one| one.delivered as f64).sum();
        draft.say(
            match records
                .iter()
                .all(|one| !one.is_partial && one.undetermined == 0)
            {
                true => format!("All {} deliveries arrived.", Unit::Count.format(delivered)),
                false => "It is unknown whether all deliveries arrived.".to_owned(),
            },
        );
    }
}

/// The finding for a sentence that has the number of failed requests.
pub(super) fn all_failures(run: &Run<'_>) -> Finding {
    Finding::measurement(run.recording, Scope::ALL.metric(PhaseMeasure::Errors))
}

/// Such as ` (OOM and timeout)`.
fn kinds_of(failed: &[Entry<'_>]) -> String {
    let kinds = failed
        .iter()
        .flat_map(|one| one.variant.figures.total.failure_kinds());
    format!(
        " ({})",
        list(&Vec::from_iter(std::collections::BTreeSet::from_iter(
            kinds
        )))
    )
}

fn failures(run: &Run<'_>, draft: &mut Draft) {
    let failed = concerned(run, |one| one.total(PhaseMeasure::Errors));
    let are_refusals = failed
        .iter()
        .all(|one| one.variant.refused() + 0.5e-3 > one.value);
    let label = if are_refusals {
        "refused writes"
    } else {
        "failed requests"
    };
    let metric = all_failures(run).metric;
    let is_told = draft.findings().iter().any(|one| one.metric == metric);
    let Some(counts) = counts(run, label, &failed, draft).filter(|_| !is_told) else {
        return;
    };
    // The errors of an outage are as many as there are ways to notice it.
    let kinds = if draft.topic == Topic::Outage {
        String::new()
    } else {
        kinds_of(&failed)
    };
    let unranked = failed.iter().filter(|one| {
        draft
            .findings()
            .iter()
            .any(|finding| finding.leaves_out(one.variant.index))
    });
    let unranked = Vec::from_iter(unranked.map(|one| one.variant.label));
    let consequence = match unranked.as_slice() {
        [] => String::new(),
        [_] if failed.len() == 1 => ", which is therefore not ranked".to_owned(),
        _ if unranked.len() == failed.len() => ", which are therefore not ranked".to_owned(),
        _ => format!("; not ranked for this reason: {}", list(&unranked)),
    };
    let label = capitalized(label);
    let scope = if has_outage(draft.findings()) {
        " of the whole run"
    } else {
        ""
    };
    let sentence = if are_refusals && unranked.len() == failed.len() {
        not_ranked(&unranked, &kinds)
    } else {
        format!(
            "{label}{scope}{}{kinds}: {counts}{consequence}.",
            run.each()
        )
    };
    let share = |one: &Variant<'_>| one.total(PhaseMeasure::ErrorRate);
    let least = run.variants.iter().map(share).fold(1.0, f64::min);
    match least > MOSTLY_FAILED && draft.topic != Topic::Outage && draft.topic != Topic::Application
    {
        true => {
            draft.cite_derived(
                "error rate",
                &concerned(run, |one| share(&one)),
                format::percent,
            );
            let least = format::percent(least);
            let most = if run.is_compared { "at least " } else { "" };
            draft.begin_with(format!(
                "{}, {most}{least} of all requests.",
                sentence.trim_end_matches('.')
            ));
        }
        false => draft.warn(sentence),
    }
    draft.find(all_failures(run));
}

/// Names events that failed or were never due, because the run then does not show what the workload asks.
fn events(run: &Run<'_>) -> Option<String> {
    let repetitions = || run.variants.iter().flat_map(|one| &one.record.repetitions);
    let failed = repetitions()
        .flat_map(|one| &one.events)
        .find(|event| event.failure.is_some());
    if let Some(event) = failed {
        let why = event
            .failure
            .as_deref()
            .unwrap_or_default()
            .trim_end_matches('.');
        return Some(format!("The event {} failed: {why}.", quoted(&event.what)));
    }
    let planned = run.plan.events.len();
    let fewest = repetitions().map(|one| one.events.len()).min()?;
    if fewest >= planned || !run.is_complete() {
        return None;
    }
    Some(match outage::has_happened(run) {
        false if run.is_simulated() => "The events were not simulated.".to_owned(),
        false => "No event happened, because the phase ended before any was due.".to_owned(),
        true => {
            format!("Only {fewest} of the {planned} events happened before the end of their phase.")
        }
    })
}

fn ended_early(run: &Run<'_>, has_result: bool) -> String {
    let measured = phases::measured(run.plan);
    let last = measured.last().map_or("", |phase| phase.name.as_str());
    let has_reached = |label: &String| {
        run.variants
            .iter()
            .any(|one| one.record.label == *label && one.phase(last).is_some())
    };
    let all = run.recording.variants.iter().map(|one| &one.label);
    let missing: Vec<&String> = all.filter(|label| !has_reached(label)).collect();
    let mut gaps = vec![
        if has_result {
            "these figures are incomplete"
        } else {
            "it has no answer"
        }
        .to_owned(),
    ];
    let before = match missing.len() {
        0 => "early".to_owned(),
        count if count == run.recording.variants.len() => format!("before phase {}", quoted(last)),
        _ => {
            gaps.push(format!("lack {}", list(&missing)));
            "early".to_owned()
        }
    };
    format!("The run ended {before}, so {}.", join(&gaps))
}
