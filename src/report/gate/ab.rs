//! The checks and the section of an A/B test in the result of a gate.

use super::ab_summary::{self, worst};
use super::sections::{mark, with_checks};
use super::{Check, Explained, Kind, Passage, ab_tests};
use crate::document::{Block, Cell, Column, Section, TableOf, Text, Tone, detail, quoted, strong};
use cachebench_model::stats::format;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::AbResult;
use cachebench_verdicts::gate::ab::suite::{AbSuite, TimedTest};
use cachebench_verdicts::gate::ab::{AbMetric, Amount, CommandFinding, Finding, Judgement};
use cachebench_verdicts::gate::checks::Timed;

impl Explained {
    pub(super) fn ab_test(&self, suite: &AbSuite) -> Section {
        let mut section = Section::headed(Kind::Comparison.name());
        if let Some(worst) = worst(suite).filter(|test| !test.result.samples.is_empty()) {
            let judgement = &worst.result.judgement;
            let doubt = |finding: &Finding| {
                Some(format!(
                    "{}: {}",
                    finding.metric.title(),
                    doubt(judgement, finding)?
                ))
            };
            let mut table = metrics(judgement);
            if suite.tests.len() == 1 {
                table =
                    table.stays_on_screen(|finding| Passage::of(judgement.of(finding)).urgency());
            }
            section = section
                .with_all(ab_tests::table(suite))
                .with(Block::Sentence(Tone::Quiet, method(&worst.result)))
                .with(table)
                .brief(Block::list(
                    Tone::Plain,
                    judgement.candidate.iter().filter_map(doubt),
                ));
            for test in suite.timed().filter(|test| test.name != worst.name) {
                section = section.folded(
                    format!("All metrics of {}", test.name),
                    metrics(&test.result.judgement),
                );
            }
        }
        with_checks(section, self.of_kind(Kind::Comparison))
    }
}

fn metrics(judgement: &Judgement) -> TableOf<&Finding> {
    let findings = &judgement.candidate;
    let has_values = findings.iter().any(|one| one.values.is_some());
    let value = |one: &Finding, side: usize| {
        values(one)
            .and_then(|both| both.get(side).cloned())
            .unwrap_or_default()
    };
    TableOf::new(findings)
        .column("", |one| {
            Cell::from(one.metric.title()).mark(Some(mark(Passage::of(judgement.of(one)))))
        })
        .column_if(has_values, "baseline", |one| value(one, 0))
        .column_if(has_values, "candidate", |one| value(one, 1))
        .column("change", |one| format::change(one.change))
        .column("interval", |one| one.interval.map(range))
        .column("accepted", |one| tolerance(one))
        .column(Column::words("verdict"), |one| {
            Cell::from(strong(word(judgement, one))).remarks(doubt(judgement, one))
        })
}

fn method(contest: &AbResult) -> Text {
    let machine = &contest.machine;
    detail("Both servers got the same requests of ")
        + "phase "
        + quoted(&contest.phase)
        + " of "
        + quoted(&contest.variant)
        + detail(" as a closed loop")
        + format!(", {} pairs of measurements in ", contest.judgement.pairs)
        + detail("alternating ")
        + format!("time slices of {}", format::seconds(contest.slice_s))
        + detail(format!(
            ", on {}, {} cores.",
            machine.processor, machine.cores
        ))
}

/// The checks of the primary test have the plain names that scripts know.
fn check_name(suite: &AbSuite, test: &TimedTest, title: &str) -> String {
    match suite.primary() {
        Some(primary) if primary.name == test.name => title.to_owned(),
        _ => format!("{}: {title}", test.name),
    }
}

/// Returns text such as `p50 latency of get`.
pub(super) fn command_title(command: &CommandFinding, finding: &Finding) -> String {
    match finding.metric {
        AbMetric::CpuPerRequest => format!("server time of {}", command.name),
        metric => format!("{} of {}", metric.title(), command.name),
    }
}

fn described(word: &str, finding: &Finding, doubt: Option<String>) -> String {
    let ends = finding.interval.map(|ends| format!(" ({})", range(ends)));
    let parts = [
        Some(format!(
            "{word}: {}{}",
            format::change(finding.change),
            ends.unwrap_or_default()
        )),
        values(finding).map(|[before, now]| format!("from {before} to {now}")),
        Some(format!("changes up to {} are accepted", tolerance(finding))),
        doubt,
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

pub(super) fn check(
    suite: &AbSuite,
    test: &TimedTest,
    timed: Timed<'_>,
    passage: Passage,
) -> Check {
    let result = &test.result;
    let judgement = &result.judgement;
    let (title, detail) = match timed {
        Timed::Metric(finding) => (
            finding.metric.title().to_owned(),
            described(word(judgement, finding), finding, doubt(judgement, finding)),
        ),
        Timed::Command(command, finding) => (
            command_title(command, finding),
            described("worse", finding, None),
        ),
        Timed::Unmeasured(metric) => {
            let why = match metric {
                _ if result.is_one_server => {
                    "baseline and candidate are the same server; start a second one"
                }
                AbMetric::HitRatio => {
                    "the phase reads too few keys; choose another one with --phase"
                }
                AbMetric::ResidentMemory => {
                    "it is unknown, or was unequal before the gate; let cachebench start both servers with `spawn:`"
                }
                _ => {
                    "a server does not report it in INFO; allow this user to send INFO, or judge other metrics"
                }
            };
            (
                metric.title().to_owned(),
                format!("not measured, because {why}"),
            )
        }
        Timed::TooFewPairs => {
            let cure = if result.is_out_of_time {
                "raise --time-limit"
            } else {
                "run the gate again and let it finish"
            };
            let pairs = cachebench_support::words::counted(judgement.pairs as u64, "pair");
            let detail = format!(
                "the A/B test ended after {pairs} of measurements, too few for a verdict; {cure}"
            );
            ("pairs".to_owned(), detail)
        }
    };
    let name = check_name(suite, test, &title);
    let place = if name == title && suite.tests.len() > 1 {
        format!(" (in {})", test.name)
    } else {
        String::new()
    };
    let check = Check::new(Kind::Comparison, name, passage, detail + &place);
    Check {
        is_in_table: matches!(timed, Timed::Metric(_)) && !result.samples.is_empty(),
        reason: ab_summary::reason(suite, test, timed).unwrap_or_else(|| check.reason.clone()),
        ..check
    }
}

/// The verdict on a metric. It is "not worse" if an improvement is possible, but not sure.
pub fn word(judgement: &Judgement, one: &Finding) -> &'static str {
    let mut ends = one.interval.into_iter().flatten().chain([one.change]);
    match judgement.of(one) {
        Difference::Worse => "worse",
        Difference::Same if ends.all(|end| end.abs() <= one.tolerance.relative) => "no change",
        Difference::Same => "not worse",
        Difference::Better => "better",
        _ if judgement.not_judged.contains(&one.metric) => "not judged, busy machine",
        _ if judgement.is_too_noisy_for(one.metric) => "inconclusive, noisy machine",
        _ => "inconclusive",
    }
}

/// Why the verdict on a metric is inconclusive, if it is.
fn doubt(judgement: &Judgement, one: &Finding) -> Option<String> {
    let is_open =
        one.verdict == Difference::INCONCLUSIVE && !judgement.is_too_noisy_for(one.metric);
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

pub(super) fn values(one: &Finding) -> Option<[String; 2]> {
    Some(
        one.values?
            .map(|value| one.metric.definition().unit.format(value)),
    )
}

pub(super) fn tolerance(one: &Finding) -> String {
    let amount = one
        .tolerance
        .absolute
        .map_or(Amount::Relative(one.tolerance.relative), Amount::Absolute);
    amount.format(one.metric.definition().unit)
}

/// Words the ends of a confidence interval.
pub(super) fn range(ends: [f64; 2]) -> String {
    let [low, high] = ends.map(format::change);
    format!("{low} to {high}")
}
