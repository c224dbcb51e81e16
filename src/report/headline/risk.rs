//! Words the worst problems of a run, and counts its failures in the first table.

use super::model::Series;
use super::run::{Entry, Run, Variant, labels};
use super::subject::Subject;
use super::words::{capitalized, list};
use super::{application, outage};
use crate::clients::{can_subscribe, loses_replies};
use cachebench_model::plan::Operation;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, phases};
use cachebench_verdicts::problems::failures::{Failure, Failures};
use cachebench_verdicts::problems::{Harm, Problem, spoiler};

/// At this error rate or above, the answer also gives the failed requests as a share of all requests.
const MOSTLY_FAILED: f64 = 0.5;

/// The failures of one kind in all phases: those of the worst variant, and the number of each affected variant from high to low.
struct Affected<'a> {
    worst: Failures,
    entries: Vec<Entry<'a>>,
}

/// The worst kind comes first.
fn affected<'a>(run: &Run<'a>) -> Vec<Affected<'a>> {
    let all = run.problems.iter().filter_map(|problem| match problem {
        Problem::Failures(failures) => Some(failures),
        _ => None,
    });
    let all: Vec<_> = all.collect();
    let of_kinds = all
        .chunk_by(|a, b| a.failure == b.failure)
        .filter_map(|alike| {
            let total = |variant: Variant<'_>| {
                let own = alike
                    .iter()
                    .filter(|failures| failures.variant == variant.index);
                own.map(|failures| failures.count as f64).sum()
            };
            let entries = run.affected(total);
            let mut worst = Failures {
                count: entries.first()?.value as u64,
                kinds: alike
                    .iter()
                    .flat_map(|failures| failures.kinds.clone())
                    .collect(),
                ..alike[0].clone()
            };
            // Each client library has its own errors during an outage, which the report lists.
            if run.is_compared && run.topic == Topic::Outage {
                worst.kinds.clear();
            }
            Some(Affected { worst, entries })
        });
    of_kinds.collect()
}

/// The warning that is the worst problem. Other warnings follow the table.
pub(super) fn warning<'a>(run: &Run<'a>) -> Option<&'a Warning> {
    let no_room = || {
        run.recording
            .warnings
            .iter()
            .find(|warning| warning.kind == Kind::NoRoomForKeys)
    };
    match run.problems.first() {
        Some(Problem::Warned { warning, harm, .. })
            if *harm != Harm::OtherSituation || warning.kind == Kind::FullResyncs =>
        {
            Some(warning)
        }
        _ => no_room(),
    }
}

/// Says that the metric that was asked for is unknown, if a problem has spoiled it.
pub(super) fn tell_unknown(run: &Run<'_>) -> Option<String> {
    let subject = run.subject_of(run.deciding()?)?;
    let spoiled = run
        .variants
        .iter()
        .filter(|variant| spoiler(run.recording, variant.record, subject.selector).is_some());
    let labels: Vec<&str> = spoiled.map(|variant| variant.label).collect();
    if labels.is_empty() {
        return None;
    }
    Some(format!(
        "This run cannot tell the {}{}, so the figures show only what it counted.",
        subject.title(),
        run.with(&labels)
    ))
}

/// Tells the worst warning, and each problem that no warning and no finding tells.
pub(super) fn tell(run: &Run<'_>) -> Option<String> {
    let mut told: Vec<String> = warning(run)
        .map(Warning::told_briefly)
        .into_iter()
        .collect();
    let is_warmth_told = run.chosen().is_some()
        || run
            .findings
            .iter()
            .any(|finding| matches!(finding.conclusion, Conclusion::NotSteady { .. }));
    let mut problems = run.problems.iter();
    told.extend(
        problems
            .clone()
            .find(|problem| matches!(problem, Problem::FailedEvent { .. }))
            .map(Problem::to_string),
    );
    told.extend(
        affected(run)
            .iter()
            .filter_map(|affected| tell_failures(run, affected)),
    );
    told.extend(application::stale_pages(run));
    told.extend(problems.clone().find_map(|problem| match problem {
        Problem::NotWarm { variant, .. } if !is_warmth_told => Some(format!(
            "not steady{}: {problem}",
            run.with(&[run.variant(*variant)?.label])
        )),
        _ => None,
    }));
    // After failures, it is no news that there may be more.
    told.extend(
        problems
            .find(|problem| matches!(problem, Problem::Unchecked(_)) && told.is_empty())
            .map(Problem::to_string),
    );
    // The name of a variant keeps its case.
    let sentences = told.iter().map(|text| {
        if run
            .variants
            .iter()
            .any(|variant| text.starts_with(variant.label))
        {
            text.clone()
        } else {
            capitalized(text)
        }
    });
    sentences
        .map(|text| format!("{}.", text.trim_end_matches('.')))
        .reduce(|all, next| all + " " + &next)
}

fn tell_failures(run: &Run<'_>, Affected { worst, entries }: &Affected<'_>) -> Option<String> {
    let each = if run.is_repeated() {
        " in one repetition"
    } else {
        ""
    };
    let told = format!("{worst}{each}{}", run.with_worst(entries));
    let mut unranked = entries.clone();
    unranked.retain(|entry| {
        run.findings
            .iter()
            .any(|finding| finding.leaves_out(entry.variant.index))
    });
    let least = run
        .variants
        .iter()
        .map(|variant| variant.total(PhaseMeasure::ErrorRate))
        .fold(1.0, f64::min);
    Some(match worst.failure {
        // Subscribers are expected to miss messages while their node is down.
        Failure::LostDeliveries if run.topic == Topic::Outage => return None,
        Failure::Requests
            if outage::has_told_failures(run) || application::has_told_failures(run) =>
        {
            return None;
        }
        Failure::FailedChecks
            if run.asks_for(|metric| {
                matches!(
                    metric,
                    AnyMetric::Phase(_, _, PhaseMeasure::Checks | PhaseMeasure::FailedChecks)
                )
            }) =>
        {
            return None;
        }
        Failure::Duplicates if is_provoked(run) => return None,
        Failure::Requests if least > MOSTLY_FAILED => {
            format!("{told}, which is over half of all requests")
        }
        Failure::Requests if worst.are_refusals() && unranked.len() == entries.len() => {
            not_ranked(&labels(&unranked), &worst.listed_kinds())
        }
        Failure::Requests if !unranked.is_empty() => format!(
            "{told}; not ranked for this reason: {}",
            list(&labels(&unranked))
        ),
        _ => told,
    })
}

/// Duplicates that the workload has provoked are a result, and no risk of the run.
pub(super) fn tell_provoked_duplicates(run: &Run<'_>) -> Option<String> {
    let Affected { worst, entries } = affected(run)
        .into_iter()
        .find(|affected| affected.worst.failure == Failure::Duplicates && is_provoked(run))?;
    Some(format!(
        "In a separate test with replies that were dropped on purpose, {worst}{}.",
        run.with_worst(&entries)
    ))
}

/// Says that the variants with these `labels` have refused writes, which makes their other figures look good.
pub(crate) fn not_ranked(labels: &[&str], errors: &str) -> String {
    let are = if labels.len() > 1 { "are" } else { "is" };
    format!(
        "{} refused writes{errors}, and {are} therefore not ranked.",
        list(labels)
    )
}

/// A column for each kind of failure.
pub(super) fn series(run: &Run<'_>) -> Vec<Series> {
    let of_kind = |Affected { worst, entries }: &Affected<'_>| {
        let mut series = of_fault(run, worst.title(), entries, |count| {
            format::count(count as u64)
        });
        match worst.failure {
            Failure::Duplicates if is_provoked(run) => {
                series.note = Some(
                    "Duplicates and failures include those after replies that were dropped on purpose.",
                );
            }
            Failure::LostDeliveries => {
                series
                    .values
                    .retain(|(index, _)| can_subscribe(run.experiment.plan(*index)));
                for (index, text) in &mut series.values {
                    let mut fan_outs = run.recording.variants[*index]
                        .phases()
                        .filter_map(|phase| phase.fan_out.as_ref());
                    if fan_outs.any(|fan_out| fan_out.disconnected > 0) {
                        *text += ", ongoing";
                        series.note = Some("Ongoing: a subscriber never subscribed again.");
                    }
                }
            }
            // A workload's label can say what a failed check means, such as a refused request.
            Failure::FailedChecks => {
                series.name = Subject::new(run.plan, Selector::of(run.plan, worst.metric)?).title();
                for (index, text) in &mut series.values {
                    let passed = run.variant(*index)?.total(PhaseMeasure::Checks);
                    *text += &format!(" ({})", format::percent(1.0 - passed));
                }
            }
            _ => {}
        }
        Some(series)
    };
    affected(run).iter().filter_map(of_kind).collect()
}

fn is_provoked(run: &Run<'_>) -> bool {
    run.plan.phases.iter().any(loses_replies)
}

/// The column of what went wrong in the `affected` variants, of which the first has the most. The others have 0.
pub(super) fn of_fault(
    run: &Run<'_>,
    name: &str,
    affected: &[Entry<'_>],
    say: impl Fn(f64) -> String,
) -> Series {
    let value = |variant: Variant<'_>| {
        affected
            .iter()
            .find(|entry| entry.variant.index == variant.index)
            .map_or(0.0, |entry| entry.value)
    };
    let all = run.each_variant(|variant| affected.first().map(|_| value(variant)));
    Series {
        worst: affected.first().map(|entry| entry.variant.index),
        ..Series::named(name).with(&all, say)
    }
}

fn has(run: &Run<'_>, is_wanted: impl Fn(AnyMetric) -> bool) -> bool {
    run.problems.iter().any(|problem| match problem {
        Problem::Failures(failures) => is_wanted(failures.metric),
        Problem::Unchecked(unchecked) => is_wanted(unchecked.metric),
        _ => false,
    })
}

/// Says that no write was lost, if the run has checked that.
pub(super) fn tell_kept_writes(run: &Run<'_>) -> Option<String> {
    let told = if has(run, |metric| {
        matches!(
            metric,
            AnyMetric::Run(RunMeasure::LostWrites)
                | AnyMetric::Phase(_, _, PhaseMeasure::Duplicates)
        )
    }) {
        return None;
    } else if run.plan.read_back
        || run
            .recording
            .repetitions()
            .any(|repetition| repetition.read_back.is_some())
    {
        "No key lost its last acknowledged write."
    } else if run.topic == Topic::Outage && run.plan.operations().any(Operation::may_change_data) {
        "The run did not check for lost writes."
    } else {
        return None;
    };
    Some(told.to_owned())
}

pub(super) fn tell_deliveries(run: &Run<'_>) -> Option<String> {
    let are_complete = run.topic == Topic::Delivery
        && !has(run, |metric| {
            matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::Lost))
        });
    are_complete.then(|| "All deliveries arrived.".to_owned())
}

fn verified<'a>(run: &Run<'a>) -> Vec<Entry<'a>> {
    run.affected(|variant| {
        variant
            .record
            .phases()
            .filter_map(|phase| Some(phase.verified?.values as f64))
            .sum()
    })
}

/// Says what did not go wrong, where that is the result.
pub(super) fn tell_absence(run: &Run<'_>) -> Option<String> {
    let checked: f64 = verified(run).iter().map(|entry| entry.value).sum();
    if checked > 0.0 {
        let are_intact = !has(run, |metric| {
            matches!(
                metric,
                AnyMetric::Phase(_, _, PhaseMeasure::Corrupt | PhaseMeasure::Foreign)
            )
        });
        return are_intact.then(|| {
            format!(
                "All {} that were read were intact and belonged to their key.",
                counted(checked as u64, "value")
            )
        });
    }
    let accepting = run.affected(|variant| f64::from(variant.total(PhaseMeasure::Errors) == 0.0));
    let evicted = match accepting
        .iter()
        .filter_map(|entry| entry.variant.evicted())
        .reduce(f64::max)
    {
        None => String::new(),
        Some(0.0) => "; no key was evicted".to_owned(),
        Some(keys) if accepting.len() > 1 => format!(
            "; up to {} had to be evicted",
            counted(keys.round() as u64, "key")
        ),
        Some(keys) => format!(
            "; {} had to be evicted",
            counted(keys.round() as u64, "key")
        ),
    };
    (!accepting.is_empty()).then(|| {
        format!(
            "Every request succeeded{}{evicted}.",
            run.with_all(&accepting)
        )
    })
}

pub(super) fn series_of_absence(run: &Run<'_>) -> Vec<Series> {
    let checked = verified(run);
    if checked.is_empty() {
        return vec![run.series(&Subject::of_run(run.plan, RunMeasure::EvictedKeys))];
    }
    let hits = phases::metrics(run.recording, PhaseMeasure::HitRatio).pop();
    let hits = hits.map(|metric| run.series(&Subject::new(run.plan, metric)));
    let count = |count: f64| format::count(count as u64);
    let corrupt = run.each_variant(|variant| Some(variant.total(PhaseMeasure::Corrupt)));
    [
        Series::named("checked values").with(&checked, count),
        Series::named("corrupt values").with(&corrupt, count),
    ]
    .into_iter()
    .chain(hits)
    .collect()
}
