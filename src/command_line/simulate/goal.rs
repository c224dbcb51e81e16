//! The options of `simulate` that set a goal, and say whether a size or a TTL is sought for it.

use crate::command_line::options::{self, objective_args::ObjectiveArgs};
use crate::command_line::plan::sources;
use cachebench_model::plan::metric::{AnyMetric, RunMeasure};
use cachebench_model::plan::{Expectation, Experiment};
use cachebench_planning::goal::{Sought, database_objectives};
use cachebench_support::input::BadInput;

const DATABASE_LIMIT: &str = "--database-limit";
const FIND: &str = "--find";

#[derive(Debug, clap::Args)]
pub(super) struct Goal {
    #[command(flatten)]
    pub(super) objectives: ObjectiveArgs,
    /// Misses per second that the database behind the cache can handle, such as 3k/s. It is a goal like --objective
    #[arg(long, value_name = "RATE")]
    database_limit: Option<String>,
    /// What to search for the goal: `size` for the smallest cache, `ttl` for the shortest TTL (the longest, if the goal limits evictions or memory), or `ttl:NAME` for that of one key space
    /// or pattern [default: size]
    #[arg(long, value_name = "WHAT")]
    pub(super) find: Option<Sought>,
}

impl Goal {
    pub(super) fn is_given(&self) -> bool {
        !self.objectives.objective.is_empty() || self.database_limit.is_some()
    }

    pub(super) fn finds_ttl(&self) -> bool {
        matches!(self.find, Some(Sought::Ttl(_)))
    }

    pub(super) fn finds_size(&self) -> bool {
        self.is_given() && !self.finds_ttl()
    }

    pub(super) fn check(&self) -> Result<(), BadInput> {
        sources::rate(DATABASE_LIMIT, self.database_limit.as_deref())?;
        if self.find.is_some() && !self.is_given() {
            let why =
                "needs a goal; add `--database-limit 500/s` or `--objective \"hit_ratio >= 90%\"`";
            return Err(BadInput(format!("{FIND} {why}")));
        }
        Ok(())
    }

    /// A capture has a model of today's traffic, for which `plan` answers these questions.
    pub(super) fn refuse_for_capture(&self) -> Result<(), BadInput> {
        if self.database_limit.is_some() || self.finds_ttl() {
            let why = "--database-limit and `--find ttl` need --keys, a workload or a trace. For a capture, use `cachebench plan FILE \
                       --traffic 1x --database-limit RATE`, or write its workload with `cachebench fit FILE`";
            return Err(BadInput(why.to_owned()));
        }
        Ok(())
    }

    /// Makes the goal the only limit of `experiment`, because a search also tries caches that cross the others.
    pub(super) fn set(&self, experiment: &mut Experiment) -> anyhow::Result<()> {
        let mut objective = self.objectives.objective.clone();
        if let Some(limit) = sources::rate(DATABASE_LIMIT, self.database_limit.as_deref())? {
            objective.extend(database_objectives(experiment.first(), limit)?);
        }
        for plan in experiment.plans_mut() {
            plan.expect.clear();
            plan.stop_if.clear();
        }
        ObjectiveArgs { objective }.add_to(experiment)?;
        let mut metrics = experiment
            .first()
            .expect
            .iter()
            .flat_map(Expectation::metrics);
        if self.finds_size()
            && metrics.all(|metric| {
                matches!(
                    metric,
                    AnyMetric::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory)
                )
            })
        {
            let why = "--objective searches for the smallest cache, and any cache that is small enough meets a limit for memory. To check \
                       the memory that the keys need, write the limit under `expect`, as in --set 'expect=[server.used_memory < 1gb]'";
            return Err(BadInput(why.to_owned()).into());
        }
        Ok(())
    }

    /// The options as a command line has them.
    pub(super) fn words(&self) -> String {
        let find = self.find.as_ref().and_then(Sought::word);
        options::words("--objective", &self.objectives.objective)
            + &options::words(DATABASE_LIMIT, self.database_limit.as_slice())
            + &options::words(FIND, find.as_slice())
    }
}
