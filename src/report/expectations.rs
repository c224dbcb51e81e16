//! Formats the expectations of a workload with the observed values.

use super::document::{Check, Mark, Section, Text, literal};
use super::figures::{ExpectationFigures, Figures};
use cachebench_model::plan::metric::{AnyMetric, RunMeasure, Topic};
use cachebench_model::plan::{Comparison, Expectation};
use cachebench_model::plan::{Phase, Plan, Unit};
use cachebench_model::recording::merge::leaves_out;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Outcome, Recording, VariantRecord, Verdict};
use cachebench_model::stats::format;
use cachebench_verdicts::gate::expectations::{
    has_missed_goal, holds, is_of_batches, open_range, origin, passage, slowest_recovery, spoiler,
};
use cachebench_verdicts::gate::failed_latency;
use cachebench_verdicts::problems::{Problem, warmth};
use cachebench_verdicts::verdict::Passage;

fn is_inconclusive(recording: &Recording, verdict: &Verdict) -> bool {
    passage(recording, verdict) == Passage::CannotTell
}

pub(super) fn section(recording: &Recording, figures: &Figures) -> Section {
    let verdicts = recording.expectations.iter();
    let open = verdicts
        .clone()
        .filter(|one| is_inconclusive(recording, one))
        .count();
    let title = match (figures.failed_expectations(), figures.expectations.len()) {
        (0, 1) => "The expectation was met".to_owned(),
        (0, all) => format!("All {all} expectations were met"),
        (1, 1) if open == 1 => "The expectation is inconclusive".to_owned(),
        (unmet, all) if unmet == open => format!("{open} of {all} expectations are inconclusive"),
        (unmet, all) if open > 0 => {
            format!(
                "{} of {all} expectations were not met, and {open} are inconclusive",
                unmet - open
            )
        }
        (1, 1) => "The expectation was not met".to_owned(),
        (failed, all) => format!("{failed} of {all} expectations were not met"),
    };
    let check = |(one, verdict): (&ExpectationFigures, _)| Check {
        mark: match one.held {
            true => Mark::Passed,
            false if is_inconclusive(recording, verdict) => Mark::Inconclusive,
            false => Mark::Failed,
        },
        name: match figures.variants.len() {
            0 | 1 => literal(&one.text),
            _ => Text::from(&one.variant) + ": " + literal(&one.text),
        },
        observed: Some(one.observed.clone()),
    };
    let checks = figures.expectations.iter().zip(verdicts).map(check);
    Section::checks(title, checks.collect())
}

pub(crate) fn row(recording: &Recording, verdict: &Verdict) -> ExpectationFigures {
    let (expectation, variant) = origin(recording, verdict).unzip();
    let observed = observed(recording, verdict, expectation, variant);
    ExpectationFigures {
        variant: verdict.variant.clone(),
        text: verdict.text.clone(),
        observed: match recording.excuse(verdict) {
            _ if is_of_batches(recording, verdict) => {
                format!("inconclusive, because only whole batches were measured: {observed}")
            }
            Some(one) if one.suffices => format!(
                "inconclusive, because the machine was too busy: {observed}; {}",
                one.text
            ),
            Some(one) => format!("{observed}; {}", one.text),
            None => observed,
        },
        held: verdict.held,
    }
}

/// Returns the observed values as text, such as `67% > 12%` if the expectation was met, and `12%, but must be > 67%` if it was
/// not.
fn observed(
    recording: &Recording,
    verdict: &Verdict,
    expectation: Option<&Expectation>,
    variant: Option<&VariantRecord>,
) -> String {
    let (plan, both) = (recording.first_plan(), expectation.zip(variant));
    let (Some(left), Some(right)) = (verdict.left, verdict.right) else {
        if both.is_some_and(|(expectation, variant)| has_missed_goal(plan, expectation, variant)) {
            return "never, because the goal was not reached and kept before the phase ended"
                .to_owned();
        }
        let why = why_not_measured(recording, expectation, variant);
        return format!("not measured, {why}");
    };
    let (unit, comparison) = expectation.map_or((Unit::Count, "compared with"), |one| {
        (unit(one), symbol(one.comparison))
    });
    let is_in_limit = expectation.is_none_or(|expected| holds(left, expected.comparison, right));
    if !verdict.held
        && let Some(told) = why_not_met(recording, verdict)
    {
        return told;
    }
    // A verdict can fail although its values compare as asked, if they are those of batches.
    let not = if verdict.held || is_in_limit {
        ""
    } else {
        ", but must be"
    };
    let phase = phase_of_recovery(plan, expectation);
    let has_no_outage = phase
        .zip(variant)
        .is_some_and(|(phase, variant)| variant.has_no_outage_in(&phase.name));
    let remark = if has_no_outage {
        " (no outage happened)"
    } else {
        ""
    };
    format!(
        "{}{not} {comparison} {}{remark}",
        unit.format(left),
        unit.format(right)
    )
}

/// Explains an expectation that was not met for another reason than its two values.
fn why_not_met(recording: &Recording, verdict: &Verdict) -> Option<String> {
    let (expectation, variant) = origin(recording, verdict)?;
    let (plan, unit) = (recording.first_plan(), unit(expectation));
    let [left, right] = [verdict.left?, verdict.right?];
    if let Some(problem) = spoiler(recording, verdict) {
        let mut steady = expectation
            .metrics()
            .filter_map(|metric| warmth::worse_when_warm(variant, Selector::of(plan, metric)?));
        return Some(match (&problem, steady.find(|value| value.is_finite())) {
            (Problem::NotWarm { .. }, Some(steady)) => format!(
                "{} so far, but about {} once the cache is warm",
                unit.format(left),
                unit.format(steady)
            ),
            _ => format!("unknown, because {problem}"),
        });
    } else if let Some(range) = open_range(plan, expectation, variant) {
        return Some(format!("the log allows any value from {}", range.text()));
    } else if !holds(left, expectation.comparison, right) {
        return None;
    }
    if let Some(share) = failed_latency::missed(plan, expectation, variant) {
        return Some(format!(
            "{}, but {} of the requests failed, and a failed request meets no limit for latency",
            unit.format(left.min(right)),
            Unit::Share.format(share)
        ));
    }
    let slowest = slowest_recovery(plan, expectation, variant)?;
    Some(format!(
        "{} in one repetition, but must be {} {}",
        unit.format(slowest),
        symbol(expectation.comparison),
        unit.format(right)
    ))
}

/// Returns why a side of `expectation` has no value.
fn why_not_measured(
    recording: &Recording,
    expectation: Option<&Expectation>,
    variant: Option<&VariantRecord>,
) -> String {
    let mut metrics = expectation.iter().flat_map(|one| one.metrics());
    if !recording.merged.is_empty() && metrics.any(leaves_out) {
        return "because `cachebench merge` cannot compute it from several recordings; see the report of each run".to_owned();
    }
    let is_resident = |metric| {
        matches!(
            metric,
            AnyMetric::Run(RunMeasure::ResidentMemory | RunMeasure::Fragmentation)
        )
    };
    if expectation.is_some_and(|one| one.metrics().any(is_resident)) {
        return "because resident memory is known only of a real process that reports it, as with `--target spawn:redis-server`".to_owned();
    }
    let is_about_stalls = |metric: AnyMetric| metric.definition().topic == Topic::Stalls;
    if recording.outcome == Outcome::Complete
        && expectation.is_some_and(|expectation| expectation.metrics().any(is_about_stalls))
    {
        return "because stalls are not looked for with blocking commands or an application, and earlier releases did not record them".to_owned();
    }
    let phase = phase_of_recovery(recording.first_plan(), expectation);
    let of_fates = expectation
        .zip(variant)
        .and_then(|(expectation, variant)| why_no_fate(recording, expectation, variant));
    if let Some(why) = of_fates {
        return why;
    }
    match phase.zip(variant) {
        None => "for example because the run ended early or no request succeeded".to_owned(),
        Some((phase, variant)) => format!("because {}", variant.why_no_recovery(&phase.name)),
    }
}

/// Returns `None` if `expectation` has no metric of fates that lacks a value.
fn why_no_fate(
    recording: &Recording,
    expectation: &Expectation,
    variant: &VariantRecord,
) -> Option<String> {
    let lacking = expectation
        .metrics()
        .filter(|metric| metric.definition().topic == Topic::Fate)
        .filter_map(|metric| Selector::of(recording.first_plan(), metric))
        .find(|selector| selector.value(variant).is_none())?;
    if let Some(bound_s) = lacking.lower_bound(variant) {
        return Some(format!(
            "because the run shows only that it is above {}; let the keys stay idle for longer",
            format::seconds(bound_s)
        ));
    }
    let has_gaps = !recording.fate_gaps().is_empty();
    has_gaps.then(|| "because this run cannot tell what became of the keys".to_owned())
}

/// Returns the index of the phase if `expectation` is about the metric `recovery` of a phase.
fn phase_of_recovery<'a>(plan: &'a Plan, expectation: Option<&Expectation>) -> Option<&'a Phase> {
    let mut metrics = expectation?.metrics();
    let recovery =
        metrics.find(|one| one.phase().is_some() && one.definition().topic == Topic::Recovery)?;
    plan.phases.get(recovery.phase()?)
}

fn symbol(comparison: Comparison) -> &'static str {
    match comparison {
        Comparison::Less => "<",
        Comparison::AtMost => "<=",
        Comparison::Equal => "==",
        Comparison::NotEqual => "!=",
        Comparison::AtLeast => ">=",
        Comparison::Greater => ">",
    }
}

/// Returns the unit of the metric in the expectation. A constant on the other side has the same unit.
fn unit(expectation: &Expectation) -> Unit {
    let metric = expectation.metrics().next();
    metric.map_or(Unit::Count, |metric| metric.definition().unit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;
    use cachebench_model::recording::records::MergedRecord;

    #[test]
    fn a_result_that_merging_removes_is_explained() {
        let mut recording = fixture::zipf_read();
        let yaml = "keys: { count: 9 }\nphases: [ save ]\nread_back: true\nexpect: [ read_back.lost == 0 ]";
        recording.experiment = cachebench_workload::parse(yaml).unwrap();
        recording.expectations = vec![Verdict {
            text: "read_back.lost == 0".to_owned(),
            variant: "run".to_owned(),
            left: None,
            right: Some(0.0),
            held: false,
        }];
        let observed = |recording: &Recording| row(recording, &recording.expectations[0]).observed;
        assert!(!observed(&recording).contains("merge"));
        recording.merged.push(MergedRecord {
            started_at: String::new(),
            command: Vec::new(),
            parts: Vec::new(),
        });
        let lost = observed(&recording);
        assert!(lost.contains("`cachebench merge` cannot"), "{lost}");
    }

    #[test]
    fn a_goal_that_was_never_reached_is_not_called_unmeasured() {
        let mut recording = fixture::zipf_read();
        let yaml = "keys: { count: 9 }\nphases: [ save, mix: { operations: get, count: 9 } ]\nexpect: [ mix.time_to_hit_ratio(99%) < 5s ]";
        recording.experiment = cachebench_workload::parse(yaml).unwrap();
        for repetition in &mut recording.variants[0].repetitions {
            repetition.phases[1].has_real_clock = true;
        }
        recording.expectations = cachebench_verdicts::gate::expectations::verdicts(
            &recording.experiment,
            &recording.variants,
        );
        let row = row(&recording, &recording.expectations[0]);
        assert!(!row.held);
        assert_eq!(
            row.observed,
            "never, because the goal was not reached and kept before the phase ended"
        );
    }

    #[test]
    fn a_missing_recovery_is_explained() {
        let mut recording = fixture::failover();
        recording.experiment = cachebench_workload::parse(
            "
target: embedded-cluster
keys: { count: 10 }
phases: [ save, mix: { operations: get, count: 10 } ]
events: [ { phase: mix, at: 10s, kill: master 1 } ]
expect: [ mix.recovery < 5s ]
",
        )
        .unwrap();
        recording.expectations = vec![Verdict {
            text: "mix.recovery < 5s".to_owned(),
            variant: "run".to_owned(),
            left: None,
            right: Some(5.0),
            held: false,
        }];
        let observed = |recording: &Recording| row(recording, &recording.expectations[0]).observed;
        let lost = observed(&recording);
        assert!(lost.contains("the cluster did not recover"), "{lost}");
        let repetition = &mut recording.variants[0].repetitions[0];
        repetition.events.truncate(1);
        repetition.outages = None;
        let slices = repetition
            .cluster
            .iter_mut()
            .flat_map(|one| &mut one.slices);
        slices.for_each(|slice| slice.requests[0] = 0);
        let unnoticed = observed(&recording);
        assert!(unnoticed.contains("sent no requests"), "{unnoticed}");
        recording.variants[0].repetitions[0].events.clear();
        assert_eq!(
            observed(&recording),
            "not measured, because no event happened during the phase"
        );
    }
}
