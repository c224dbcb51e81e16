//! The interleaved A/B test of a gate: its options, the plans of both targets, and its progress.

use std::path::Path;
use std::time::Duration;

use super::length;
use crate::command_line::workload_args::WorkloadArgs;
use crate::command_line::{password, terminal};
use cachebench_model::plan::{Action, Plan};
use cachebench_model::stats::format;
use cachebench_report::gate::ab::word;
use cachebench_runner::TimingExt as _;
use cachebench_runner::ab_test::{AbProgress, AbTest, Runner, Timing, measure_with};
use cachebench_runner::{RunError, StopFlag};
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_traces::Traces;
use cachebench_verdicts::AbMetricExt as _;
use cachebench_verdicts::RulesExt as _;
use cachebench_verdicts::gate::AbResult;
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::ab::{AbMetric, Judgement, Rules};
use cachebench_verdicts::gate::{comparable, figures};
use cachebench_workload::tolerance;

const HEADING: &str = "A/B test (these need --candidate)";

/// The options of the A/B test.
#[derive(Debug, clap::Args)]
pub(super) struct AbArguments {
    /// Compare the speed of this phase, including phases that run in parallel with it [default: the last phase that sends
    /// requests]
    #[arg(long, value_name = "PHASE", requires = "candidate", help_heading = HEADING)]
    phase: Option<String>,
    /// With --candidate, the variant of the workload's `compare` to use, for example allkeys-lru [default: all run, and the speed of
    /// the first is compared]
    #[arg(long, alias = "cell", value_name = "LABEL", requires = "candidate", help_heading = HEADING)]
    variant: Option<String>,
    /// Change a setting of the workload file for the baseline only, written as for --set; may be repeated
    #[arg(long, value_name = "PATH=VALUE", requires = "candidate", help_heading = HEADING)]
    baseline_set: Vec<String>,
    /// Change a setting of the workload file for the candidate only, written as for --set; may be repeated
    #[arg(long, value_name = "PATH=VALUE", requires = "candidate", help_heading = HEADING)]
    candidate_set: Vec<String>,
    /// Judge only this metric of the A/B test: hit_ratio, throughput, mean, p50, p99, stall, cpu_per_request or memory; may be
    /// repeated [default: all]
    #[arg(long, value_name = "METRIC", value_parser = metric, requires = "candidate", help_heading = HEADING)]
    metric: Vec<AbMetric>,
    /// Maximum duration of the A/B test, which stops earlier once the verdict is clear. At most half of this time is spent on
    /// full runs of the workload
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    time_limit: Option<Duration>,
    /// How long each target gets the load before the other takes its turn; raised to about ten times the latency if that is
    /// longer [default: 5ms]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    slice: Option<Duration>,
    /// Duration of one pair of measurements (baseline and candidate); a test takes 30 to 120 pairs [default: 250ms, or 1/240 of
    /// --time-limit]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    pair: Option<Duration>,
    /// Warm-up time after every start of the servers; it is not measured [default: 500ms, or 1/120 of --time-limit]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    warm_up: Option<Duration>,
}

/// The plans of the baseline and the candidate. They differ only in the server.
pub(super) struct Pair {
    pub(super) baseline: Plan,
    pub(super) candidate: Plan,
    variant: usize,
    phase: usize,
    timing: Timing,
    time_limit: Option<Duration>,
    pub(super) rules: Rules,
}

impl Pair {
    /// Reads the values of `--tolerance`.
    pub(super) fn tolerate(&mut self, texts: &[String]) -> anyhow::Result<()> {
        let names = AbMetric::ALL.map(|one| [one.short_name(), one.name()].map(|name| (name, one)));
        let known = names.iter().flatten();
        let figures = figures::of(&self.candidate);
        let known: Vec<_> = known
            .map(|(name, one)| (name.as_str(), one.definition().unit))
            .chain(figures::names(&figures))
            .collect();
        for text in texts {
            let allowance = tolerance::parse("--tolerance", text, &known)?;
            match AbMetric::named(&allowance.name) {
                None => self.rules.allow(allowance),
                Some(metric) if self.rules.judges(metric) => {
                    self.rules.tolerances.push((metric, allowance.amount))
                }
                Some(metric) => {
                    let name = metric.short_name();
                    let why = format!("`{name}` is not judged; add --metric {name}, or remove it");
                    terminal::ignored(&format!("--tolerance {text}"), &why);
                }
            }
        }
        Ok(())
    }
}

fn metric(text: &str) -> Result<AbMetric, String> {
    AbMetric::named(text).ok_or_else(|| {
        let known = AbMetric::ALL.map(AbMetric::short_name);
        words::unknown("metric", text, &known)
    })
}

impl AbArguments {
    /// Reads the workload once for the baseline and once for the candidate.
    ///
    /// # Errors
    ///
    /// When the workload, a target or a name is wrong, or when the two plans differ in more than the server.
    pub(super) fn pair(
        &self,
        changes: &WorkloadArgs,
        file: &Path,
        targets: (&str, &str),
    ) -> anyhow::Result<Pair> {
        let mut baseline =
            changes.load_side(file, targets.0, ("--baseline-set", &self.baseline_set))?;
        let mut candidate =
            changes.load_side(file, targets.1, ("--candidate-set", &self.candidate_set))?;
        password::fill(&mut baseline)?;
        password::fill(&mut candidate)?;
        let differing = comparable::plan_differences(&baseline, &candidate);
        if let Some(one) = differing.iter().find(|one| one.aspect.makes_incomparable()) {
            let message = format!(
                "baseline and candidate would get different loads: `{}` is {} for the baseline and {} for the candidate; change \
                 settings of the load with --set, and only those of the server with --baseline-set and --candidate-set",
                one.what, one.first, one.other
            );
            return Err(BadInput(message).into());
        }
        self.align(&mut baseline, &candidate)?;
        if comparable::is_same_endpoint(&baseline, &candidate) {
            let message = "--baseline and --candidate name the same database of the same server, so the test of one would delete \
                           the keys of the other; start a second server and give its URL, as in --candidate \
                           redis://127.0.0.1:7001";
            return Err(BadInput(message.to_owned()).into());
        }
        let (mut variant, phase) = (self.variant_of(&baseline)?, self.phase_of(&baseline)?);
        // With `expect`, all variants must run in spite of --variant, or their expectations would go unchecked.
        if self.variant.is_some() && candidate.expect.is_empty() {
            (baseline, candidate, variant) = (
                baseline.only_variant(variant),
                candidate.only_variant(variant),
                0,
            );
        }
        let usual = self.time_limit.map_or_else(Timing::default, Timing::within);
        let timing = Timing {
            slice: self.slice.unwrap_or(usual.slice),
            pair: self.pair.unwrap_or(usual.pair),
            warm_up: self.warm_up.unwrap_or(usual.warm_up),
        };
        Ok(Pair {
            baseline,
            candidate,
            variant,
            phase,
            timing,
            time_limit: self.time_limit,
            rules: Rules::judging(self.metric.clone()),
        })
    }

    /// Both sides get the candidate's `repeat`, and only the candidate's `expect` is checked.
    fn align(&self, baseline: &mut Plan, candidate: &Plan) -> Result<(), BadInput> {
        let is_given = self
            .baseline_set
            .iter()
            .any(|one| one.trim_start().starts_with("expect"));
        if is_given
            && baseline
                .expect
                .iter()
                .any(|one| !candidate.expect.contains(one))
        {
            let message = "`expect` is checked only on the candidate, so the gate would pass without checking the one in --baseline-set; \
             change it with --set";
            return Err(BadInput(message.to_owned()));
        }
        if baseline.repeat != candidate.repeat {
            let why = "both sides of an A/B test use the candidate's value; change it with --set";
            terminal::ignored("the baseline's `repeat`", why);
        }
        baseline.change_all(|own| {
            own.repeat = candidate.repeat;
            own.expect.retain(|one| candidate.expect.contains(one));
        });
        Ok(())
    }

    fn variant_of(&self, plan: &Plan) -> anyhow::Result<usize> {
        let labels: Vec<&str> = plan
            .variants
            .iter()
            .map(|variant| variant.label.as_str())
            .collect();
        index_of("--variant", "variant", self.variant.as_deref(), &labels)
            .map(|found| found.unwrap_or(0))
    }

    fn phase_of(&self, plan: &Plan) -> anyhow::Result<usize> {
        let loads = |index: &usize| {
            plan.phases
                .get(*index)
                .is_some_and(|phase| matches!(phase.action, Action::Load(_)))
        };
        let names: Vec<&str> = plan
            .phases
            .iter()
            .map(|phase| phase.name.as_str())
            .collect();
        let last = (0..names.len()).rev().find(loads).unwrap_or(0);
        index_of("--phase", "phase", self.phase.as_deref(), &names)
            .map(|found| found.unwrap_or(last))
    }
}

/// Returns the index of the phase or variant that the user has named on the command line, or `None` if the option is
/// not given.
fn index_of(
    option: &str,
    kind: &str,
    asked: Option<&str>,
    names: &[&str],
) -> anyhow::Result<Option<usize>> {
    let Some(asked) = asked else {
        return Ok(None);
    };
    match names.iter().position(|name| *name == asked) {
        Some(place) => Ok(Some(place)),
        None => Err(BadInput(format!("{option}: {}", words::unknown(kind, asked, names))).into()),
    }
}

/// Runs the A/B test until each metric has a verdict or the maximum number of pairs is reached.
pub(super) fn drive(
    pair: &Pair,
    traces: &Traces,
    whole: (&mut Runner<'_>, &mut WholeRuns),
    is_quiet: bool,
    interrupt: &StopFlag,
) -> Result<AbResult, RunError> {
    let subject = AbTest {
        baseline: &pair.baseline,
        candidate: &pair.candidate,
        traces,
        variant: pair.variant,
        phase: pair.phase,
        timing: pair.timing,
    };
    let result = measure_with(
        &subject,
        (&pair.rules, pair.time_limit),
        &mut |progress, judgement| show_progress(progress, judgement, is_quiet),
        whole,
        interrupt,
    );
    if !is_quiet && terminal::is_interactive() {
        terminal::show(&[]);
    }
    result
}

fn show_progress(progress: AbProgress<'_>, judgement: Option<&Judgement>, is_quiet: bool) {
    match progress {
        _ if is_quiet => {}
        AbProgress::Looked(_) => {
            terminal::note(&judgement.map(format_interim_result).unwrap_or_default())
        }
        _ if !terminal::is_interactive() => {}
        AbProgress::Launching { launch } => {
            terminal::show(&[format!("preparing the servers (round {})", launch + 1)]);
        }
        AbProgress::Replaying { requests } => {
            let requests = format::count(requests);
            terminal::show(&[format!(
                "replaying the trace: {requests} requests sent to each server"
            )]);
        }
        AbProgress::Measured { pairs, wanted } => {
            terminal::show(&[format!(
                "measured {pairs} of {wanted} pairs (baseline and candidate)"
            )]);
        }
    }
}

/// Formats an interim result of the A/B test: `after 30 pairs of measurements, candidate compared with
/// baseline: throughput −4.2% (worse), …`.
fn format_interim_result(judgement: &Judgement) -> String {
    let metrics = judgement.candidate.iter().map(|one| {
        let word = word(judgement, one);
        format!(
            "{} {} ({word})",
            one.metric.title(),
            format::change(one.change)
        )
    });
    format!(
        "after {} pairs of measurements, candidate compared with baseline: {}",
        judgement.pairs,
        metrics.collect::<Vec<_>>().join(", ")
    )
}
