//! The checks and the section of an A/B test in the result of a gate.

use super::first_line::{Change, Rank};
use super::sections::{mark, with_checks};
use super::{Check, GateFigures, Kind, Passage};
use crate::document::{
    Block, Cell, Column, MISSING, Section, TableOf, Text, Tone, detail, quoted, strong,
};
use cachebench_model::stats::format;
use cachebench_verdicts::AbMetricExt as _;
use cachebench_verdicts::FindingExt as _;
use cachebench_verdicts::JudgementExt as _;
use cachebench_verdicts::gate::ab::{AbMetric, Finding, Judgement};
use cachebench_verdicts::gate::ab_decision::Verdict;
use cachebench_verdicts::gate::{AbResult, Contested};
use cachebench_workload::AmountExt as _;

impl GateFigures {
    pub(super) fn ab_test(&self, result: &AbResult) -> Section {
        let judgement = &result.judgement;
        let findings = &judgement.candidate;
        let has_values = findings.iter().any(|one| one.values.is_some());
        let value = |one: &Finding, side: usize| {
            values(one)
                .and_then(|both| both.get(side).cloned())
                .unwrap_or_default()
        };
        let table = TableOf::new(findings)
            .column("", |one| {
                Cell::from(one.metric.title()).mark(Some(mark(passage(judgement.of(one)))))
            })
            .column_if(has_values, "baseline", |one| value(one, 0))
            .column_if(has_values, "candidate", |one| value(one, 1))
            .column("change", |one| format::change(one.change))
            .column("interval", |one| {
                interval(one).unwrap_or(MISSING.to_owned())
            })
            .column("accepted", |one| tolerance(one))
            .stays_on_screen(|one| super::urgency(passage(judgement.of(one))))
            .column(Column::words("verdict"), |one| {
                Cell::from(strong(word(judgement, one))).remarks(doubt(judgement, one))
            });
        let doubt = |one: &Finding| {
            Some(format!(
                "{}: {}",
                one.metric.title(),
                doubt(judgement, one)?
            ))
        };
        let section = Section::headed(Kind::Comparison.name())
            .with(Block::Sentence(Tone::Quiet, method(&result.contested)))
            .with(table)
            .brief(Block::list(Tone::Plain, findings.iter().filter_map(doubt)));
        let is_in_table =
            |check: &Check| findings.iter().any(|one| check.name == one.metric.title());
        let others = self.of_kind(Kind::Comparison);
        with_checks(section, others.filter(|check| !is_in_table(check)))
    }
}

fn method(contest: &Contested) -> Text {
    let machine = &contest.machine;
    detail("Both servers got the same requests of ")
        + "phase "
        + quoted(&contest.phase)
        + " of "
        + quoted(&contest.variant)
        + detail(" as a closed loop")
        + format!(", {} pairs of measurements in ", contest.decision.pairs)
        + detail("alternating ")
        + format!("time slices of {}", format::seconds(contest.slice_s))
        + detail(format!(
            ", on {}, {} cores.",
            machine.processor, machine.cores
        ))
}

pub(super) fn checks(result: &AbResult) -> Vec<Check> {
    let judgement = &result.judgement;
    let check = |name: &str, outcome, detail| Check {
        kind: Kind::Comparison,
        name: name.to_owned(),
        outcome,
        detail,
    };
    let measured = |one: &Finding| {
        let from_to = values(one).map(|[before, now]| format!("from {before} to {now}"));
        let parts = [
            Some(format!(
                "{}: {}{}",
                word(judgement, one),
                format::change(one.change),
                interval(one).map_or(String::new(), |ends| format!(" ({ends})"))
            )),
            from_to,
            Some(format!("changes up to {} are accepted", tolerance(one))),
            doubt(judgement, one),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        check(
            one.metric.title(),
            passage(judgement.of(one)),
            parts.join("; "),
        )
    };
    let missing = |metric: &AbMetric| {
        let why = match metric {
            _ if result.is_one_server => {
                "baseline and candidate are the same server; start a second one"
            }
            AbMetric::HitRatio => "the phase reads too few keys; choose another one with --phase",
            _ => {
                "a server does not report it in INFO; allow this user to send INFO, or judge other metrics"
            }
        };
        check(
            metric.title(),
            Passage::CannotTell,
            format!("not measured, because {why}"),
        )
    };
    let mut checks: Vec<Check> = judgement.candidate.iter().map(measured).collect();
    checks.extend(judgement.missing.iter().map(missing));
    if checks.is_empty() {
        let cure = match result.is_out_of_time {
            true => "raise --time-limit",
            false => "run the gate again and let it finish",
        };
        let detail = format!(
            "the A/B test ended after {} pairs of measurements, which are too few for a verdict; {cure}",
            judgement.pairs
        );
        checks.push(check("pairs", Passage::CannotTell, detail));
    }
    checks
}

pub(super) fn changes(result: &AbResult) -> impl Iterator<Item = Change> {
    result.judgement.candidate.iter().filter_map(|one| {
        let change = Change::of(
            one.metric.title().to_owned(),
            one.values?,
            values(one)?,
            match one.metric {
                AbMetric::HitRatio => Rank::HitRatio,
                AbMetric::CpuPerRequest | AbMetric::Stall => Rank::Cause,
                _ => Rank::Symptom,
            },
        );
        Some(match result.judgement.of(one) {
            Verdict::CannotTell => change.in_doubt(),
            _ => change,
        })
    })
}

fn passage(verdict: Verdict) -> Passage {
    match verdict {
        Verdict::Worse => Passage::Failed,
        Verdict::Same | Verdict::Better => Passage::Passed,
        Verdict::CannotTell => Passage::CannotTell,
    }
}

/// The verdict on a metric. It is "not worse" if an improvement is possible, but not sure.
pub fn word(judgement: &Judgement, one: &Finding) -> &'static str {
    let mut ends = one.interval.into_iter().flatten().chain([one.change]);
    match judgement.of(one) {
        Verdict::Worse => "worse",
        Verdict::Same if ends.all(|end| end.abs() <= one.floor()) => "no change",
        Verdict::Same => "not worse",
        Verdict::Better => "better",
        Verdict::CannotTell if judgement.is_too_noisy_for(one.metric) => {
            "inconclusive, noisy machine"
        }
        Verdict::CannotTell => "inconclusive",
    }
}

/// Why the verdict on a metric is inconclusive, if it is.
fn doubt(judgement: &Judgement, one: &Finding) -> Option<String> {
    let is_open = one.verdict == Verdict::CannotTell && !judgement.is_too_noisy_for(one.metric);
    is_open.then(|| match one.metric {
        AbMetric::Stall => {
            "the stalls are too few and too short to rule out the machine as their cause".to_owned()
        }
        _ => format!(
            "only a regression of {} or more would be detected",
            format::percent(one.smallest_shown)
        ),
    })
}

fn values(one: &Finding) -> Option<[String; 2]> {
    Some(
        one.values?
            .map(|value| one.metric.definition().unit.format(value)),
    )
}

fn tolerance(one: &Finding) -> String {
    one.tolerance.format(one.metric.definition().unit)
}

fn interval(one: &Finding) -> Option<String> {
    let [low, high] = one.interval?.map(format::change);
    Some(format!("{low} to {high}"))
}
