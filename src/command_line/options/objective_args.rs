//! The option `--objective` of the subcommands that run a workload.

use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Expectation, Plan};
use cachebench_support::input::BadInput;
use cachebench_workload::objectives;

#[derive(Debug, clap::Args)]
pub(crate) struct ObjectiveArgs {
    /// A condition such as "p99 < 2ms" (in every phase) or "mix.hit_ratio >= 92%" (in one phase); may be repeated. If one is not met, the
    /// exit code is 3
    #[arg(long, value_name = "CONDITION")]
    pub(crate) objective: Vec<String>,
}

pub(crate) fn parse(texts: &[String], plan: &Plan) -> anyhow::Result<Vec<Expectation>> {
    let mut all = Vec::new();
    for text in texts {
        all.extend(objectives::objective("--objective", text, plan)?);
    }
    Ok(all)
}

impl ObjectiveArgs {
    pub(crate) fn add_to(&self, experiment: &mut Experiment) -> anyhow::Result<()> {
        if self.objective.is_empty() {
            return Ok(());
        }
        for plan in experiment.plans_mut() {
            let expectations = parse(&self.objective, plan)?;
            objectives::add_objectives(plan, &expectations).map_err(BadInput)?;
        }
        Ok(())
    }
}
