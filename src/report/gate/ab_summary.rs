//! What the first line says about an A/B test: the worst change, or what was decided and how small a regression would have shown.

use super::Passage;
use super::ab::{command_title, tolerance, values};
use super::first_line::{Rank, Reason, heaviest};
use crate::document::as_code;
use crate::headline::capitalized;
use cachebench_model::plan::Unit;
use cachebench_model::stats::format;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::suite::{AbSuite, TimedTest};
use cachebench_verdicts::gate::ab::{AbMetric, Finding};
use cachebench_verdicts::gate::checks::{Check, Subject, Timed, worse_commands};

/// The first line names this many tests or metrics in one list.
const LISTED_MAX: usize = 5;

/// A finding of a test, with the verdict after the noise of the machine is taken into account.
#[derive(Clone, Copy)]
struct Judged<'a> {
    test: &'a TimedTest,
    finding: &'a Finding,
    verdict: Difference,
    is_excused: bool,
}

fn all(suite: &AbSuite) -> impl Iterator<Item = Judged<'_>> {
    suite.tests.iter().flat_map(|test| {
        let judgement = &test.result.judgement;
        judgement.candidate.iter().map(move |finding| Judged {
            test,
            finding,
            verdict: judgement.of(finding),
            is_excused: judgement.not_judged.contains(&finding.metric),
        })
    })
}

fn titles(is_wanted: impl Fn(AbMetric) -> bool) -> Vec<&'static str> {
    let metrics = AbMetric::ALL
        .into_iter()
        .filter(|metric| is_wanted(*metric));
    metrics.map(AbMetric::title).collect()
}

/// What the first line says if this check of `test` decides the gate.
pub(super) fn reason(suite: &AbSuite, test: &TimedTest, timed: Timed<'_>) -> Option<Reason> {
    let (title, finding, rank) = match timed {
        Timed::Metric(finding) if test.result.judgement.of(finding) == Difference::INCONCLUSIVE => {
            // A check that has found no change comes last.
            return Some(Reason {
                sentence: undecided(suite).unwrap_or_default(),
                weight: (Rank::SideEffect, -1.0),
            });
        }
        Timed::Metric(finding) => {
            let rank = match finding.metric {
                AbMetric::HitRatio => Rank::HitRatio,
                metric if metric.is_wall_time() => Rank::Symptom,
                _ => Rank::Cause,
            };
            (finding.metric.title().to_owned(), finding, rank)
        }
        Timed::Command(command, finding) => {
            let rank = if command.stands_out {
                Rank::Command
            } else {
                Rank::SideEffect
            };
            (command_title(command, finding), finding, rank)
        }
        Timed::Unmeasured(_) | Timed::TooFewPairs => return None,
    };
    let subject = if suite.tests.len() > 1 {
        format!("{}: {title}", test.name)
    } else {
        title
    };
    Some(Reason::of_change(
        &subject,
        finding.values?,
        values(finding)?,
        rank,
    ))
}

fn worse<'a>(suite: &'a AbSuite, test: &'a TimedTest) -> impl Iterator<Item = Reason> {
    let judgement = &test.result.judgement;
    let findings = judgement
        .candidate
        .iter()
        .filter(|finding| judgement.of(finding) == Difference::Worse);
    let commands = worse_commands(test).map(|(command, finding)| Timed::Command(command, finding));
    findings
        .map(Timed::Metric)
        .chain(commands)
        .filter_map(|timed| reason(suite, test, timed))
}

/// If the user has given tolerances and the gate fails on others, says that these are defaults and how to set them. The sentence begins
/// with a space.
pub(super) fn default_tolerances(checks: &[Check<'_>]) -> Option<String> {
    let failed = checks
        .iter()
        .filter(|check| check.passage == Passage::Failed);
    let on_defaults = failed.filter_map(|check| match check.subject {
        Subject::Timed(test, Timed::Metric(finding) | Timed::Command(_, finding)) => {
            let given = &test.result.rules.tolerances;
            let is_default = given.iter().all(|(metric, _)| *metric != finding.metric);
            (is_default && !given.is_empty()).then_some(finding)
        }
        _ => None,
    });
    let on_defaults: Vec<&Finding> = on_defaults.collect();
    let (mut defaults, mut options) = (Vec::new(), Vec::new());
    for metric in AbMetric::ALL {
        let own = on_defaults
            .iter()
            .filter(|finding| finding.metric == metric);
        let Some(worst) = own.max_by(|a, b| widest_change(a).total_cmp(&widest_change(b))) else {
            continue;
        };
        let relative = if metric.definition().unit == Unit::Share {
            "rel"
        } else {
            ""
        };
        let percent = (widest_change(worst) * 20.0).ceil() * 5.0;
        defaults.push(format!("{} for {}", tolerance(worst), metric.title()));
        options.push(format!(
            "--tolerance {}={percent}%{relative}",
            metric.short_name()
        ));
    }
    let (noun, verb) = match defaults.len() {
        0 => return None,
        1 => ("tolerance", "is a default"),
        _ => ("tolerances", "are defaults"),
    };
    Some(format!(
        " The {noun} of {} {verb}; to accept this change, add `{}`.",
        format::list(&defaults, defaults.len()),
        options.join(" ")
    ))
}

/// The largest relative change that the confidence interval allows.
fn widest_change(finding: &Finding) -> f64 {
    let ends = finding
        .interval
        .into_iter()
        .flatten()
        .chain([finding.change]);
    ends.map(f64::abs).fold(0.0, f64::max)
}

/// The test that the result shows in full.
pub(super) fn worst(suite: &AbSuite) -> Option<&TimedTest> {
    let weighed = suite
        .tests
        .iter()
        .flat_map(|test| worse(suite, test).map(move |reason| (test, reason.weight)));
    heaviest(weighed)
        .or_else(|| {
            suite
                .timed()
                .find(|test| test.result.judgement.overall() == Difference::INCONCLUSIVE)
        })
        .or_else(|| suite.timed().next_back())
        .or(suite.primary())
}

/// Returns text such as ` in 4 tests`.
fn place(tests: &[&str]) -> String {
    match tests {
        [only] => format!(" in `{only}`"),
        several => format!(" in {} tests", several.len()),
    }
}

fn is_decided(suite: &AbSuite, metric: AbMetric) -> bool {
    let findings = || all(suite).filter(|judged| judged.finding.metric == metric);
    findings().count() > 0 && findings().all(|judged| judged.verdict != Difference::INCONCLUSIVE)
}

/// Says that the metrics which are decided in all tests are not worse. The sentence has no period.
fn decided(suite: &AbSuite) -> Option<String> {
    let tests = suite.timed();
    let place = place(&tests.map(|test| test.name.as_str()).collect::<Vec<_>>());
    let titles = titles(|metric| is_decided(suite, metric));
    Some(match titles.as_slice() {
        [] => return None,
        [only] => format!("{} is not worse{place}", capitalized(only)),
        _ if titles.len() > LISTED_MAX
            && all(suite).all(|judged| judged.verdict != Difference::INCONCLUSIVE) =>
        {
            format!("None of {} metrics is worse{place}", titles.len())
        }
        _ => format!(
            "{} are not worse{place}",
            capitalized(&format::list(&titles, AbMetric::ALL.len()))
        ),
    })
}

/// Returns text such as `; a regression of 6% in throughput would have shown`, for the most telling metric that is decided in all tests.
fn sensitivity(suite: &AbSuite) -> Option<String> {
    let mut telling = [AbMetric::CpuPerRequest, AbMetric::Throughput]
        .into_iter()
        .chain(AbMetric::ALL);
    let metric = telling.find(|metric| *metric != AbMetric::Stall && is_decided(suite, *metric))?;
    let findings = all(suite).filter(|judged| judged.finding.metric == metric);
    let smallest = findings
        .map(|judged| judged.finding.smallest_shown)
        .fold(0.0, f64::max);
    // A hit ratio of 0 cannot fall, and none can fall by more than all of it.
    let is_possible = smallest > 0.0 && (metric != AbMetric::HitRatio || smallest < 1.0);
    is_possible.then(|| {
        format!(
            "; a regression of {} in {} would have shown",
            format::percent(smallest),
            metric.title()
        )
    })
}

/// Says which metrics keep the gate from passing. The last sentence has no period.
fn undecided(suite: &AbSuite) -> Option<String> {
    let open: Vec<Judged<'_>> = all(suite)
        .filter(|judged| judged.verdict == Difference::INCONCLUSIVE && !judged.is_excused)
        .collect();
    let mut tests: Vec<&str> = open
        .iter()
        .map(|judged| judged.test.name.as_str())
        .collect();
    tests.dedup();
    let metrics = titles(|metric| open.iter().any(|judged| judged.finding.metric == metric));
    let widest = open
        .iter()
        .filter(|judged| judged.finding.metric != AbMetric::Stall);
    let widest = widest.max_by(|a, b| {
        a.finding
            .smallest_shown
            .total_cmp(&b.finding.smallest_shown)
    });
    let why = match widest {
        _ if open.is_empty() => return None,
        _ if open.iter().any(|judged| {
            judged
                .test
                .result
                .judgement
                .is_too_noisy_for(judged.finding.metric)
        }) =>
        {
            "two instances of the baseline differ too".to_owned()
        }
        Some(Judged { finding, .. }) => {
            let mut least = format::percent(finding.smallest_shown);
            if metrics.len() != 1 {
                least += &format!(" in {}", finding.metric.title());
            }
            format!("only a regression of {least} would have shown")
        }
        None => "the machine may have caused the candidate's stalls".to_owned(),
    };
    let start = format!(
        "No verdict on {}{}: {why}",
        format::list(&metrics, LISTED_MAX),
        place(&tests)
    );
    Some(decided(suite).map_or(start.clone(), |decided| format!("{start}. {decided}")))
}

pub(super) fn passed(suite: &AbSuite) -> Option<String> {
    Some(decided(suite)? + &sensitivity(suite).unwrap_or_default() + ".")
}

pub(super) fn has_excused(suite: &AbSuite) -> bool {
    all(suite).any(|judged| judged.is_excused)
}

/// Names what the verdict does not cover. Each sentence begins with a space.
pub(super) fn reservations(suite: &AbSuite) -> String {
    let excused = titles(|metric| {
        all(suite).any(|judged| judged.is_excused && judged.finding.metric == metric)
    });
    let untimed = as_code(suite.untimed.iter().map(|one| &one.name));
    let mut text = String::new();
    if !excused.is_empty() {
        text += &format!(
            " Not judged, because the machine is busy: {}.",
            format::list(&excused, LISTED_MAX)
        );
    }
    let reduced = suite.tests.iter().filter(|test| test.has_fewer_clients);
    let reduced = as_code(reduced.map(|test| &test.name));
    if !reduced.is_empty() {
        text += &format!(
            " Timed with fewer clients: {}.",
            format::list(&reduced, LISTED_MAX)
        );
    }
    if !untimed.is_empty() {
        text += &format!(" Not timed: {}.", format::list(&untimed, LISTED_MAX));
    }
    text
}
