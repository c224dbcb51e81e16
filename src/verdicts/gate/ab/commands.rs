//! Compares each command of a mix, because a rare one can become much slower without moving the figures of the whole mix.

use schemars::JsonSchema;
use serde::Serialize;

use super::estimate::{estimate, of_medians};
use super::judgement::{Finding, decide};
use super::metric::{AbMetric, Amount, Rules};
use super::sample::{Sample, Samples};
use crate::difference::Difference;

/// The least tolerance for the median latency of a command.
const LATENCY_MIN: Amount = Amount::Relative(0.1);
/// The least tolerances for its time in the server, which counts whole microseconds, and leaves out the work for the network.
const SERVER_TIME_MIN: [Amount; 2] = [Amount::Relative(0.5), Amount::Absolute(1e-6)];

/// The change of one operation of a mix.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct CommandFinding {
    /// The name of the operation.
    pub name: String,
    /// Its median latency; null if that is not judged, or if it has too few requests.
    pub latency: Option<Finding>,
    /// The time for one call in `INFO commandstats`; null if that is not judged, or not reported.
    pub server_time: Option<Finding>,
    /// Whether it is worse, and clearly more so than another command. All commands wait behind a slow one.
    pub stands_out: bool,
}

impl CommandFinding {
    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.server_time.iter().chain(&self.latency)
    }
}

pub(super) fn compare(pairs: &[Samples], rules: &Rules) -> Vec<CommandFinding> {
    if !rules.judges(AbMetric::P50) && !rules.judges(AbMetric::CpuPerRequest) {
        return Vec::new();
    }
    let names = pairs
        .first()
        .into_iter()
        .flat_map(|pair| &pair.baseline.commands);
    let commands = names.enumerate().map(|(index, (name, _))| {
        let judge = |metric| {
            let mut found = finding(
                metric,
                &of_command(pairs, index, |pair| Some(&pair.candidate)),
                rules,
            )?;
            let again = finding(
                metric,
                &of_command(pairs, index, |pair| pair.again.as_ref()),
                rules,
            );
            if again.is_some_and(|again| {
                matches!(again.verdict, Difference::Worse | Difference::Better)
            }) {
                found.verdict = Difference::INCONCLUSIVE;
            }
            Some(found)
        };
        CommandFinding {
            name: name.clone(),
            latency: judge(AbMetric::P50),
            server_time: judge(AbMetric::CpuPerRequest),
            stands_out: false,
        }
    });
    let mut commands: Vec<CommandFinding> = commands.collect();
    let all: Vec<Finding> = commands
        .iter()
        .flat_map(CommandFinding::findings)
        .cloned()
        .collect();
    let stands_out = |finding: &Finding| {
        let mut others = all.iter().filter(|other| other.metric == finding.metric);
        finding.verdict == Difference::Worse
            && others.any(|other| {
                1.0 + finding.change > (1.0 + other.change) * (1.0 + LATENCY_MIN.share_of(1.0))
            })
    };
    for command in &mut commands {
        let is_outstanding = command.findings().any(stands_out);
        command.stands_out = is_outstanding;
    }
    commands
}

/// The samples of the baseline and of `side` in those pairs in which the command was sent.
fn of_command(
    pairs: &[Samples],
    index: usize,
    side: fn(&Samples) -> Option<&Sample>,
) -> Vec<[&Sample; 2]> {
    fn sent(sample: &Sample, index: usize) -> Option<&Sample> {
        let (_, command) = sample.commands.get(index)?;
        (command.figures.requests > 0).then_some(command)
    }
    let both = pairs
        .iter()
        .filter_map(|pair| Some([sent(&pair.baseline, index)?, sent(side(pair)?, index)?]));
    both.collect()
}

fn finding(metric: AbMetric, pairs: &[[&Sample; 2]], rules: &Rules) -> Option<Finding> {
    rules.judges(metric).then_some(())?;
    let is_latency = metric == AbMetric::P50;
    let least: &[Amount] = if is_latency {
        &[LATENCY_MIN]
    } else {
        &SERVER_TIME_MIN
    };
    let estimate = if is_latency { estimate } else { of_medians };
    let tolerance = |baseline: f64| {
        let larger = |most: Amount, next: &Amount| {
            if next.beside(baseline) > most.beside(baseline) {
                *next
            } else {
                most
            }
        };
        least.iter().fold(rules.tolerance(metric, baseline), larger)
    };
    decide(
        metric,
        rules,
        &|level| estimate(metric, pairs, level),
        &tolerance,
    )
}
