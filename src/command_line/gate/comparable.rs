//! Refuses a stored baseline that the candidate cannot be compared with, before anything is run.

use cachebench_model::plan::Experiment;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::Recording;
use cachebench_report::comparison::repeated_line;
use cachebench_runner::own_data;
use cachebench_support::input::BadInput;
use cachebench_verdicts::gate::comparable::{self, Aspect};
use cachebench_verdicts::gate::figures;
use cachebench_workload::tolerance::Allowance;

/// What to do if the baseline was recorded with another workload.
const SAME_WORKLOAD: &str = "use the same workload file, --clients, --seed and --set as for the baseline, or record a new baseline \
                             with `cachebench run`";

/// Returns an error if the baseline was recorded with another workload, because its metrics are not comparable.
pub(super) fn require_same_workload(
    baseline: &Recording,
    experiment: &Experiment,
) -> anyhow::Result<()> {
    let mut experiment = experiment.clone();
    // The baseline knows a file of values by its hash, which a plan gets only when it is run.
    let is_unread = |own: &Plan| {
        own.value_options
            .files
            .iter()
            .any(|file| file.xxh128.is_none())
    };
    experiment
        .change_loads(|own| {
            if is_unread(own) {
                own_data::describe_value_files(own)
            } else {
                Ok(())
            }
        })
        .map_err(BadInput)?;
    let experiment = &experiment.masked();
    let differing: Vec<String> = comparable::plan_obstacles(&baseline.experiment, experiment)
        .into_iter()
        .map(|one| {
            let what = if one.aspect == Aspect::Seed {
                String::new()
            } else {
                format!(": {}", one.what)
            };
            format!(
                "different {}{what} ({} in the baseline, {} now)",
                one.aspect.name(),
                one.first,
                one.other
            )
        })
        .collect();
    let missing = comparable::missing_variants(&baseline.experiment, experiment);
    if !missing.is_empty() {
        let message = format!(
            "the baseline has variants that this workload does not have: {}; {SAME_WORKLOAD}",
            missing.join(", ")
        );
        return Err(BadInput(message).into());
    }
    if differing.is_empty() {
        return Ok(());
    }
    let message = format!(
        "the baseline is not comparable with this run: {}; {SAME_WORKLOAD}",
        differing.join("; ")
    );
    Err(BadInput(message).into())
}

/// Returns an error if one of the `tolerances` is for a speed that a single run, or one on the virtual clock, would have to decide.
pub(super) fn require_timed_runs(
    baseline: &Recording,
    plan: &Plan,
    tolerances: &[Allowance],
) -> Result<(), BadInput> {
    let usual = figures::of(plan);
    let Some(Allowance { name, .. }) = tolerances
        .iter()
        .find(|one| usual.iter().all(|figure| !figure.answers_to(one)))
    else {
        return Ok(());
    };
    let plans = [baseline.first_plan(), plan];
    let need = if plans.iter().any(|plan| plan.target.has_virtual_clock()) {
        "between runs on the real clock".to_owned()
    } else if plans.iter().any(|plan| plan.repeat < 2) {
        let example = repeated_line(baseline).map(|line| format!(", as in `{line}`"));
        format!(
            "between runs that both have repetitions{}",
            example.unwrap_or_default()
        )
    } else {
        return Ok(());
    };
    Err(BadInput(format!(
        "--tolerance {name}: speed is compared only in an A/B test, or {need}; add --candidate TARGET, or limit `{name}` with --objective"
    )))
}
