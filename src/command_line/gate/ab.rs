//! The interleaved A/B test of a gate: its options, the plans of both targets, and its progress.

use cachebench_model::plan::Experiment;
use std::path::Path;
use std::time::Duration;

use crate::command_line::options::password;
use crate::command_line::options::shared::{Metrics, Variants};
use crate::command_line::source::workload_args::WorkloadArgs;
use crate::command_line::terminal;
use cachebench_model::plan::Plan;
use cachebench_model::stats::format;
use cachebench_report::gate::ab::word;
use cachebench_runner::ab_test::{AbProgress, Suite, Test, Timing, Whole, measure_suite};
use cachebench_runner::{RunError, StopFlag};
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_traces::Traces;
use cachebench_verdicts::findings::phases;
use cachebench_verdicts::gate::ab::suite::{AbSuite, Untimed};
use cachebench_verdicts::gate::ab::{AbMetric, Judgement, Rules};
use cachebench_verdicts::gate::{comparable, figures};
use cachebench_workload::objectives::length;
use cachebench_workload::tolerance;

const HEADING: &str = "A/B test (these need --candidate)";

/// The options of the A/B test.
#[derive(Debug, clap::Args)]
#[command(mut_arg("variant", |option| option.requires("candidate").help_heading(HEADING)))]
#[command(mut_arg("metric", |option| option.requires("candidate").help_heading(HEADING).value_parser(metric)))]
pub(super) struct AbArguments {
    /// Compare the speed of this phase, while those in parallel with it run too; may be repeated [default: all phases except warm-ups and
    /// those that only fill the cache]
    #[arg(long, value_name = "PHASE", requires = "candidate", help_heading = HEADING)]
    phase: Vec<String>,
    #[command(flatten)]
    variant: Variants,
    /// Change a setting of the workload file for the baseline only, written as for --set; may be repeated
    #[arg(long, value_name = "PATH=VALUE", requires = "candidate", help_heading = HEADING)]
    baseline_set: Vec<String>,
    /// Change a setting of the workload file for the candidate only, written as for --set; may be repeated
    #[arg(long, value_name = "PATH=VALUE", requires = "candidate", help_heading = HEADING)]
    candidate_set: Vec<String>,
    #[command(flatten)]
    pub(super) metric: Metrics,
    /// Maximum duration of the A/B test, which stops earlier once the verdict is clear. At most half of this time is spent on
    /// full runs of the workload
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    time_limit: Option<Duration>,
    /// How long each target gets the load before the other takes its turn; raised to about three times the latency if that is
    /// longer [default: 5ms]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    slice: Option<Duration>,
    /// Duration of one pair of measurements (baseline and candidate); a test takes 30 to 120 pairs [default: 125ms, or 1/240 of
    /// each test's share of --time-limit]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    pair: Option<Duration>,
    /// Warm-up time after every start of the servers; it is not measured [default: twice the default of --pair]
    #[arg(long, value_name = "TIME", value_parser = length, requires = "candidate", help_heading = HEADING)]
    warm_up: Option<Duration>,
    #[arg(skip = 1u32)]
    pair_factor: u32,
}

/// The plans of the baseline and the candidate. They differ only in the server.
pub(super) struct Pair {
    pub(super) baseline: Experiment,
    pub(super) candidate: Experiment,
    tests: Vec<Test>,
    are_phases_chosen: bool,
    /// The phases and variants that are in no test.
    left_out: Vec<Untimed>,
    time_limit: Option<Duration>,
    pub(super) rules: Rules,
}

impl Pair {
    pub(super) fn masked_plans(&self) -> [Experiment; 2] {
        let mut baseline = self.baseline.clone();
        let mut candidate = self.candidate.clone();
        for (before, now) in baseline.plans_mut().zip(candidate.plans_mut()) {
            before
                .spawn_command
                .note_differences(&mut now.spawn_command);
        }
        [baseline, candidate].map(Experiment::masked)
    }

    /// Reads the values of `--tolerance`.
    pub(super) fn tolerate(&mut self, texts: &[String]) -> anyhow::Result<()> {
        let names = AbMetric::ALL.map(|one| [one.short_name(), one.name()].map(|name| (name, one)));
        let known = names.iter().flatten();
        let figures = figures::of(self.candidate.first());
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
                    let why = format!(
                        "--tolerance {text}: `{name}` is not judged; add --metric {name}, or remove it"
                    );
                    return Err(BadInput(why).into());
                }
            }
        }
        Ok(())
    }
}

/// Returns the short name of the metric.
fn metric(text: &str) -> Result<String, String> {
    let named = AbMetric::named(&tolerance::plain_name(text)).map(|metric| metric.short_name());
    named.ok_or_else(|| words::unknown("metric", text, &AbMetric::ALL.map(AbMetric::short_name)))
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
        if baseline.labels() != candidate.labels() {
            let message = "--baseline-set and --candidate-set cannot change a setting that the workload compares, because both sides need the \
                           same variants; remove its entry with --set compare.NAME=";
            return Err(BadInput(message.to_owned()).into());
        }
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
        if comparable::is_same_endpoint(baseline.first(), candidate.first()) {
            let message = "--baseline and --candidate name the same database of the same server, so the test of one would delete \
                           the keys of the other; start a second server and give its URL, as in --candidate \
                           redis://127.0.0.1:7001";
            return Err(BadInput(message.to_owned()).into());
        }
        let (mut variants, mut left_out) = self.variants_of(&baseline)?;
        // With `expect`, all variants must run in spite of --variant, or their expectations would go unchecked.
        if let ([only], false) = (variants.as_slice(), self.variant.is_empty())
            && candidate.first().expect.is_empty()
        {
            baseline = baseline.only_variant(*only);
            candidate = candidate.only_variant(*only);
            variants = vec![0];
        }
        let phases = self.phases_of(baseline.first(), &mut left_out)?;
        Ok(Pair {
            baseline,
            candidate,
            tests: self.tests(&variants, &phases),
            are_phases_chosen: !self.phase.is_empty(),
            left_out,
            time_limit: self.time_limit,
            rules: Rules::judging(
                self.metric
                    .iter()
                    .filter_map(|name| AbMetric::named(name))
                    .collect(),
            ),
        })
    }

    fn tests(&self, variants: &[usize], phases: &[usize]) -> Vec<Test> {
        let timing = self.timing(variants.len() * phases.len());
        let mut tests = Vec::new();
        for &variant in variants {
            tests.extend(phases.iter().map(|&phase| Test {
                variant,
                phase,
                timing,
                pair_factor: self.pair_factor,
                is_chosen_phase: !self.phase.is_empty() || phases.last() == Some(&phase),
                is_chosen_variant: !self.variant.is_empty() || variants.first() == Some(&variant),
            }));
        }
        // If the time is too short for all, the required tests may use all of it.
        if timing.pair < Timing::default().pair {
            let required: Vec<&mut Test> =
                tests.iter_mut().filter(|test| test.is_required()).collect();
            let timing = self.timing(required.len());
            required.into_iter().for_each(|test| test.timing = timing);
        }
        tests
    }

    /// Gives a second measurement a better chance of a verdict than the first had, unless the user has chosen the durations.
    pub(super) fn lengthen_pairs(&mut self) {
        if self.time_limit.is_none() && self.pair.is_none() {
            self.pair_factor = 4;
        }
    }

    /// The durations if so many `tests` share the time limit.
    fn timing(&self, tests: usize) -> Timing {
        let share = self.time_limit.map(|limit| limit / tests.max(1) as u32);
        let usual = share.map_or_else(Timing::default, Timing::within);
        Timing {
            slice: self.slice.unwrap_or(usual.slice),
            pair: self.pair.unwrap_or(usual.pair),
            warm_up: self.warm_up.unwrap_or(usual.warm_up),
        }
    }

    /// Both sides get the candidate's `repeat`, and only the candidate's `expect` is checked.
    fn align(&self, baseline: &mut Experiment, candidate: &Experiment) -> Result<(), BadInput> {
        let is_given = self
            .baseline_set
            .iter()
            .any(|one| one.trim_start().starts_with("expect"));
        let has_more = |(before, now): (&Plan, &Plan)| {
            before.own_expectations().any(|own| !now.must_meet(own))
        };
        if is_given && baseline.plans().zip(candidate.plans()).any(has_more) {
            let message = "`expect` is checked only on the candidate, so the gate would pass without checking the one in --baseline-set; \
             change it with --set";
            return Err(BadInput(message.to_owned()));
        }
        if baseline.first().repeat != candidate.first().repeat {
            let why = "both sides of an A/B test use the candidate's value; change it with --set";
            terminal::ignored("the baseline's `repeat`", why);
        }
        for (before, now) in baseline.plans_mut().zip(candidate.plans()) {
            before.repeat = now.repeat;
            before.expect.retain(|own| now.expect.contains(own));
        }
        Ok(())
    }

    /// Returns the indices of the timed variants, and the others.
    fn variants_of(&self, experiment: &Experiment) -> Result<(Vec<usize>, Vec<Untimed>), BadInput> {
        let labels = experiment.labels();
        let mut timed = indices_of("variant", &self.variant, &labels)?;
        if timed.is_empty() {
            timed = (0..labels.len()).collect();
        }
        let others = labels
            .iter()
            .enumerate()
            .filter(|(index, _)| !timed.contains(index));
        let others = others
            .map(|(_, label)| left_out(label, "not named by --variant"))
            .collect();
        Ok((timed, others))
    }

    /// Returns the indices of the timed phases, and adds the other loads to `untimed`.
    fn phases_of(&self, plan: &Plan, untimed: &mut Vec<Untimed>) -> Result<Vec<usize>, BadInput> {
        let names: Vec<&str> = plan
            .phases
            .iter()
            .map(|phase| phase.name.as_str())
            .collect();
        let loads = || {
            plan.phases
                .iter()
                .enumerate()
                .filter(|(_, phase)| phase.load().is_some())
        };
        let mut timed = indices_of("phase", &self.phase, &names)?;
        let mut reason = "not named by --phase";
        if timed.is_empty() {
            let measured = phases::measured(plan);
            let is_measured = |name: &str| measured.iter().any(|phase| phase.name == name);
            timed = loads()
                .filter(|(_, phase)| is_measured(&phase.name))
                .map(|(index, _)| index)
                .collect();
            reason = "taken to prepare the cache; --phase times any phase";
        }
        if timed.is_empty() {
            timed.push(loads().next_back().map_or(0, |(index, _)| index));
        }
        let others = loads().filter(|(index, _)| !timed.contains(index));
        untimed.extend(others.map(|(_, phase)| left_out(&phase.name, reason)));
        Ok(timed)
    }
}

fn left_out(name: &str, reason: &str) -> Untimed {
    Untimed {
        name: name.to_owned(),
        reason: reason.to_owned(),
        is_missing: false,
    }
}

/// Returns the indices of the phases or variants that the user has named with the option `--KIND`, in the order of the workload.
fn indices_of(kind: &str, asked: &[String], names: &[&str]) -> Result<Vec<usize>, BadInput> {
    if let Some(unknown) = asked.iter().find(|name| !names.contains(&name.as_str())) {
        return Err(BadInput(format!(
            "--{kind}: {}",
            words::unknown(kind, unknown, names)
        )));
    }
    let named = names
        .iter()
        .enumerate()
        .filter(|(_, name)| asked.iter().any(|asked| asked == *name));
    Ok(named.map(|(index, _)| index).collect())
}

/// Runs the A/B tests until the verdict is certain or the maximum number of pairs is reached.
pub(super) fn drive(
    pair: &Pair,
    traces: &Traces,
    whole: Whole<'_, '_>,
    is_quiet: bool,
    interrupt: &StopFlag,
) -> Result<AbSuite, RunError> {
    let suite = Suite {
        baseline: &pair.baseline,
        candidate: &pair.candidate,
        traces,
        tests: &pair.tests,
        are_phases_chosen: pair.are_phases_chosen,
    };
    let tell = |name: &str, progress: AbProgress, judgement: Option<&Judgement>| {
        if !is_quiet {
            show_progress(name, progress, judgement);
        }
    };
    let result = measure_suite(
        &suite,
        (&pair.rules, pair.time_limit),
        &tell,
        whole,
        interrupt,
    );
    if !is_quiet && terminal::is_interactive() {
        terminal::show(&[]);
    }
    let mut result = result?;
    result.untimed.extend_from_slice(&pair.left_out);
    Ok(result)
}

fn show_progress(test: &str, progress: AbProgress, judgement: Option<&Judgement>) {
    let text = match progress {
        AbProgress::Looked => {
            let result = judgement.map(format_interim_result).unwrap_or_default();
            return terminal::note(&format!("{test}: {result}"));
        }
        _ if !terminal::is_interactive() => return,
        AbProgress::Launching { launch } => format!("preparing the servers (round {})", launch + 1),
        AbProgress::Replaying { requests } => {
            format!(
                "replaying the trace: {} requests sent to each server",
                format::count(requests)
            )
        }
        AbProgress::Measured { pairs, wanted } => {
            format!("measured {pairs} of {wanted} pairs (baseline and candidate)")
        }
    };
    terminal::show(&[format!("{test}: {text}")]);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_time_limit_goes_to_the_last_phase_of_the_first_variant() {
        #[derive(clap::Parser)]
        struct Line {
            #[arg(long)]
            candidate: String,
            #[command(flatten)]
            arguments: AbArguments,
        }
        let tests = |options: &str| -> Vec<(bool, u128)> {
            let line: Line =
                clap::Parser::parse_from(format!("gate --candidate a {options}").split(' '));
            let tests = line.arguments.tests(&[0, 1], &[1, 2]).into_iter();
            tests
                .map(|test| (test.is_required(), test.timing.pair.as_millis()))
                .collect()
        };
        assert_eq!(
            tests("--time-limit 24s"),
            [(false, 25), (true, 100), (false, 25), (false, 25)]
        );
        assert_eq!(
            tests("--time-limit 24s --phase a --phase b"),
            [(true, 50), (true, 50), (false, 25), (false, 25)]
        );
        assert_eq!(
            tests("--time-limit 4m"),
            [(false, 250), (true, 250), (false, 250), (false, 250)]
        );
    }
}
