//! What went wrong in a run, and what limits its answer.

use super::draft::Draft;
use super::model::{Series, busy_share, has_outage};
use super::run::{Entry, Run, Variant, labels};
use super::subject::Subject;
use super::words::{capitalized, count, counted, join, list, quoted};
use super::{application, hit_ratio, lost_writes, outage};
use crate::clients::{can_subscribe, loses_replies};
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::FanOutRecord;
use cachebench_model::recording::warning;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::outage::{events, has_happened};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Basis, Doubt, Finding, phases, sizes};
use cachebench_verdicts::gate::exact::SAMPLE;
use cachebench_workload::prerequisites;

/// It comes before everything else, also in the verdict of a gate.
pub(crate) const EVICTED_OTHERS: &str = "The server evicted keys during the run, and other applications' keys may be among them; see below.";

/// With more failed requests than this share, they are the result of a run.
const MOSTLY_FAILED: f64 = 0.5;

/// After an event, a full resync is expected.
fn full_resyncs(run: &Run<'_>, draft: &mut Draft) {
    let subject = Subject::of_run(run.plan, RunMeasure::FullResyncs);
    let counts = run.affected(|variant| variant.value(subject.selector).unwrap_or(0.0));
    let (Some(most), false) = (counts.first(), has_happened(run.recording)) else {
        return;
    };
    draft.cite(run, &subject);
    let advice = if run
        .variants
        .iter()
        .all(|variant| run.recording.unexplained_outages(variant.record).is_empty())
    {
        " Unless one was started meanwhile, they cannot keep up with the writes; check `client-output-buffer-limit` and `repl-backlog-size`."
    } else {
        ""
    };
    draft.say(format!(
        "Replicas needed {}{}{}.{advice}",
        counted(most.value, "full resync"),
        run.each(),
        run.with_worst(&counts)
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
    application::warn_of_cache_errors(run, draft);
    application::warn_of_stale_pages(run, draft);
    if let Some(sentence) = missing_events(run) {
        draft.begin_with(sentence);
    }
    dropped_replies(run, draft);
    for sentence in prerequisites::unmet(run.experiment, &|variant, name| {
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
    tell_coverage(run, draft);
}

/// Says which keys were not simulated, and begins with the part of the question that this kind of result cannot answer.
fn tell_coverage(run: &Run<'_>, draft: &mut Draft) {
    let sample = sizes::noted(run.recording, SAMPLE);
    draft.say(sample.map(|share| format!("These are estimates from {share} of the keys.")));
    let shares = run.recording.repetitions().filter_map(|one| one.key_share);
    if let Some(share) = shares.reduce(f64::min) {
        draft.note(format!(
            "Scaled up from 1 in {} keys; `--sample 100%` simulates all. Figures without ± are exact to 1 point or 5%.",
            format::count((1.0 / share).round() as u64)
        ));
    }
    if run.basis == Basis::Steady && run.plan.phases.iter().any(|phase| phase.is_flood) {
        draft.begin_with(
            "The steady state does not show what the flood does; leave `--steady` out for that."
                .to_owned(),
        );
    } else if let Some(gap) = run.plan.unchecked_survival() {
        draft.begin_with(capitalized(&gap) + ".");
    }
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
        phases.filter(|phase| loses_replies(phase) && draft.headline.phases.contains(&phase.name));
    let names: Vec<String> = dropping.map(|phase| quoted(&phase.name)).collect();
    if !names.is_empty() && run.basis == Basis::Measured {
        draft.begin_with(format!(
            "cachebench itself dropped replies in {} (`lost_replies`), so failures and delays there may not be the server's.",
            join(&names)
        ));
    }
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
    let checked = run.affected(verified_in);
    if !checked.is_empty() {
        if run.affected(wrong_values).is_empty() {
            draft.cite_derived("checked values", &checked, count);
            draft.cite_derived("corrupt values", &checked, |_| "0".to_owned());
            let values = counted(checked.iter().map(|entry| entry.value).sum(), "value");
            draft.say(format!(
                "All {values} that were read were intact and belonged to their key."
            ));
        }
        if let Some(hits) = hit_ratio::subjects(run).pop() {
            draft.cite(run, &hits);
        }
        return;
    }
    let evicted = Subject::of_run(run.plan, RunMeasure::EvictedKeys);
    draft.cite(run, &evicted);
    let accepting = run.affected(|variant| f64::from(variant.total(PhaseMeasure::Errors) == 0.0));
    let counts = accepting
        .iter()
        .filter_map(|entry| entry.variant.value(evicted.selector));
    let evicted = match counts.reduce(f64::max) {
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
            run.with_all(&accepting)
        ));
    }
    // The simulation of memcached does not measure `used_memory`.
    if run.basis != Basis::Measured && !run.plan.is_on_memcached() {
        draft.add("No measured phase reads. For the memory of the keys, add `--set answer=server.used_memory`.".to_owned());
    }
}

fn corruption(run: &Run<'_>, draft: &mut Draft) {
    let wrong = run.affected(wrong_values);
    draft.cite_fault(run, "wrong values", &wrong, count);
    if let Some(most) = wrong.first() {
        let reads = counted(most.value, "read");
        draft.begin_with(format!(
            "{reads}{} returned a corrupt value or another key's value{}.",
            run.each(),
            run.with_worst(&wrong)
        ));
    }
}

fn fan_outs(variant: Variant<'_>) -> impl Iterator<Item = &FanOutRecord> {
    let phases = variant.record.phases();
    phases.filter_map(|phase| phase.fan_out.as_ref())
}

fn deliveries(run: &Run<'_>, draft: &mut Draft) {
    let lost = run.affected(|variant| variant.total(PhaseMeasure::Lost));
    let is_open = |variant| fan_outs(variant).any(|one| one.is_partial || one.undetermined > 0);
    if !lost.is_empty() {
        let known = run.each_variant(|variant| {
            can_subscribe(run.experiment.plan(variant.index))
                .then(|| variant.total(PhaseMeasure::Lost))
        });
        let note = |variant: Variant<'_>| {
            if fan_outs(variant).any(|one| one.disconnected > 0) {
                ", ongoing"
            } else {
                ""
            }
        };
        draft.cite_as(Series::named("lost Pub/Sub messages"), &known, |entry| {
            count(entry.value) + note(entry.variant)
        });
        if known.iter().any(|entry| !note(entry.variant).is_empty()) {
            draft.note("Ongoing: a subscriber never subscribed again.");
        }
    }
    match lost.first() {
        // Subscribers are expected to miss messages while their node is down.
        Some(_) if run.topic == Topic::Outage => {}
        Some(most) => draft.warn(format!(
            "Subscribers missed {}{}{}.",
            counted(most.value, "message"),
            run.each(),
            run.with_worst(&lost)
        )),
        None if run.topic != Topic::Delivery || run.deciding().is_none() => {}
        None if run.variants.iter().copied().any(is_open) => {
            draft.say("It is unknown whether all deliveries arrived.".to_owned());
        }
        None => draft.say("All deliveries arrived.".to_owned()),
    }
}

/// Such as ` (OOM and timeout)`. The errors of an outage are as many as there are ways to notice it, so they are left out.
fn kinds_of(run: &Run<'_>, failed: &[Entry<'_>]) -> String {
    if run.topic == Topic::Outage {
        return String::new();
    }
    let kinds = failed
        .iter()
        .flat_map(|entry| entry.variant.figures.total.failure_kinds());
    let kinds: std::collections::BTreeSet<_> = kinds.collect();
    format!(" ({})", list(&kinds.into_iter().collect::<Vec<_>>()))
}

fn failures(run: &Run<'_>, draft: &mut Draft) {
    let failed = run.affected(|variant| variant.total(PhaseMeasure::Errors));
    let Some(most) = failed.first() else {
        return;
    };
    let are_refusals = failed
        .iter()
        .all(|entry| entry.variant.refused() + 0.5e-3 > entry.value);
    let (name, what) = if are_refusals {
        (
            "refused writes",
            format!("The server refused {}", counted(most.value, "write")),
        )
    } else {
        (
            "failed requests",
            counted(most.value, "request") + " failed",
        )
    };
    let all = Scope::ALL.metric(PhaseMeasure::Errors);
    draft.cite_fault(run, name, &failed, count);
    draft.find(Finding::measurement(run.recording, all));
    if outage::has_told_failures(run) || application::has_told_failures(run) {
        return;
    }
    let kinds = kinds_of(run, &failed);
    let mut unranked = failed.clone();
    unranked.retain(|entry| {
        run.findings
            .iter()
            .any(|finding| finding.leaves_out(entry.variant.index))
    });
    let scope = if has_outage(draft.findings()) {
        " in the whole run"
    } else {
        ""
    };
    let told = format!(
        "{what}{scope}{}{kinds}{}",
        run.each(),
        run.with_worst(&failed)
    );
    let error_rate = |variant: Variant<'_>| variant.total(PhaseMeasure::ErrorRate);
    let least = run
        .variants
        .iter()
        .copied()
        .map(error_rate)
        .fold(1.0, f64::min);
    if least > MOSTLY_FAILED && ![Topic::Outage, Topic::Application].contains(&run.topic) {
        draft.cite_derived("error rate", &run.affected(error_rate), format::percent);
        let bound = if run.is_compared { "at least " } else { "" };
        draft.begin_with(format!(
            "{told}, {bound}{} of all requests.",
            format::percent(least)
        ));
    } else if unranked.is_empty() {
        draft.warn(told + ".");
    } else if are_refusals && unranked.len() == failed.len() {
        draft.warn(not_ranked(&labels(&unranked), &kinds));
    } else {
        draft.warn(format!(
            "{told}; not ranked for this reason: {}.",
            list(&labels(&unranked))
        ));
    }
}

/// Names events that failed or were never due, because the run then does not show what the workload asks.
fn missing_events(run: &Run<'_>) -> Option<String> {
    if let Some((event, why)) =
        events(run.recording).find_map(|event| Some((event, event.failure.as_ref()?)))
    {
        return Some(format!(
            "The event {} failed: {}.",
            quoted(&event.what),
            why.trim_end_matches('.')
        ));
    }
    let planned = run.plan.events.len();
    let fewest = run
        .recording
        .repetitions()
        .map(|repetition| repetition.events.len())
        .min()?;
    if fewest >= planned || !run.is_complete() {
        None
    } else if has_happened(run.recording) {
        Some(format!(
            "Only {fewest} of the {planned} events happened before the end of their phase."
        ))
    } else if run.basis == Basis::Measured {
        Some("No event happened, because the phase ended before any was due.".to_owned())
    } else {
        Some(
            "The events were not simulated, so the figures are for a cache without them."
                .to_owned(),
        )
    }
}

fn ended_early(run: &Run<'_>, has_result: bool) -> String {
    let measured = phases::measured(run.plan);
    let last = measured.last().map_or("", |phase| phase.name.as_str());
    let has_reached = |label: &&String| {
        run.recorded_as(label)
            .is_some_and(|variant| variant.phase(last).is_some())
    };
    let all = run.recording.variants.iter().map(|variant| &variant.label);
    let missing: Vec<_> = all.filter(|label| !has_reached(label)).collect();
    let gap = if has_result {
        "these figures are incomplete"
    } else {
        "it has no answer"
    };
    if missing.is_empty() {
        format!("The run ended early, so {gap}.")
    } else if missing.len() == run.recording.variants.len() {
        format!("The run ended before phase {}, so {gap}.", quoted(last))
    } else {
        format!("The run ended early, so {gap} and lack {}.", list(&missing))
    }
}
