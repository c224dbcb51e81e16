//! The arguments with which `run`, `check` and `gate` get the plan of a workload or a trace.

use cachebench_model::plan::Dimension;
use cachebench_model::plan::Experiment;
use std::path::Path;

use super::file_kind::Input;
use super::trace_args::ReadingArgs;
use super::{Source, outside_files};
use crate::command_line::options::{self, Options, option_values, shared::TargetArgs};
use crate::command_line::{exit_code::Exit, terminal};
use cachebench_model::plan::Target;
use cachebench_planning::steady::auto_warm_up;
use cachebench_support::input::BadInput;
use cachebench_support::{mask, shell};
use cachebench_traces::Traces;
use cachebench_workload::printed::Logins;
use cachebench_workload::trace_workload::Replaying;
use cachebench_workload::{Changes, Edit, Resolved, Setting};

#[derive(Debug, clap::Args)]
pub(crate) struct WorkloadArgs {
    #[command(flatten)]
    servers: TargetArgs,
    #[command(flatten)]
    options: Options,
    /// For tests of Redis's benchmark suite, the topology to run, such as oss-cluster-3-primaries; tests without it are skipped
    /// [default: oss-standalone, or else the first that cachebench can start]
    #[arg(long, value_name = "NAME")]
    topology: Option<String>,
    #[command(flatten)]
    reading: ReadingArgs,
}

impl WorkloadArgs {
    pub(crate) fn traces(&self) -> &Traces {
        &self.reading.traces
    }

    /// What `file` is.
    pub(crate) fn input(&self, file: &Path) -> Input {
        Input::recognize(file, &[], &self.reading)
    }

    /// Reads the workload in `file`, or makes one if `file` is a trace, applies the options and validates it.
    ///
    /// # Errors
    ///
    /// [`BadInput`] when the file cannot be read, and [`Problems`](cachebench_workload::Problems) when the workload is
    /// invalid.
    pub(crate) fn load(&self, file: &Path) -> anyhow::Result<Experiment> {
        let experiment = self.plan(file, &self.servers.target, &[])?;
        if !experiment.plans().any(|own| own.target.is_external()) {
            let why = "applies only to a server that is already running; add --target redis://HOST:PORT, or remove it";
            // A password shows that the user means to measure another server than this one.
            if self.servers.password.variable().is_some() {
                return Err(BadInput(format!("--password-env {why}")).into());
            }
            if self.options.has(Setting::KeyPrefix) {
                terminal::ignored("--key-prefix", &format!("it {why}"));
            }
        }
        Ok(experiment)
    }

    /// Reads the workload for one target of an A/B test. `set` holds the values of `option`, which are for that target only.
    ///
    /// # Errors
    ///
    /// As [`WorkloadArgs::load`].
    pub(crate) fn load_side(
        &self,
        file: &Path,
        target: &str,
        (option, set): (&str, &[String]),
    ) -> anyhow::Result<Experiment> {
        let edits: Vec<Edit> = set.iter().map(|text| Edit::set(option, text)).collect();
        self.plan(file, &[target.to_owned()], &edits)
    }

    /// Prints the workload for `--print-workload`, after the command with the options that it cannot hold.
    pub(crate) fn print(&self, file: &Path, objectives: &[String]) -> anyhow::Result<Exit> {
        let (_, changes, resolved) = self.resolve(file, &self.servers.target, &[])?;
        let variable = self.servers.password.variable().map(str::to_owned);
        let mut logins = Logins::default();
        let target = changes.target.as_deref();
        let target = target.map(|text| self.public_target(text, &mut logins));
        let mut command = "cachebench run FILE".to_owned();
        command += &options::words("--target", target.as_slice());
        command += &options::words("--allow", &self.servers.allow);
        command += &options::words("--password-env", variable.as_slice());
        command += &options::words("--objective", objectives);
        super::print(&resolved, &[command], logins)
    }

    #[cfg(test)]
    pub(crate) fn resolved(&self, file: &Path) -> anyhow::Result<Resolved> {
        Ok(self.resolve(file, &self.servers.target, &[])?.2)
    }

    /// The value of `--target` without secrets.
    fn public_target(&self, target: &str, logins: &mut Logins) -> String {
        if let Some(line) = target.strip_prefix("spawn:") {
            return format!("spawn:{}", mask::program_line(line));
        }
        if cachebench_workload::endpoint(target).is_err() {
            return target.to_owned();
        }
        let password = &self.servers.password;
        let address = logins.take_out(target, &password.replacement());
        match password.variable() {
            Some(_) => address.url,
            None => address.text(),
        }
    }

    pub(crate) fn has_one_target(&self) -> bool {
        self.servers.target.len() == 1
    }

    /// Whether the user has given any of these options.
    pub(crate) fn is_any(&self) -> bool {
        let TargetArgs {
            target,
            password,
            allow,
        } = &self.servers;
        !(target.is_empty() && allow.is_empty())
            || password.given().is_some()
            || self.options.names().next().is_some()
            || self.topology.is_some()
            || self.reading.is_any()
    }

    fn resolve(
        &self,
        file: &Path,
        targets: &[String],
        further: &[Edit],
    ) -> anyhow::Result<(Source, Changes, Resolved)> {
        let (files, allow): (Vec<_>, _) = self
            .servers
            .allow
            .iter()
            .cloned()
            .partition(|name| name == outside_files::PERMISSION);
        let source = match self.input(file) {
            Input::Log | Input::Trace | Input::Traces => {
                let replaying = match targets {
                    [] => Replaying::Embedded,
                    [only] if only == Target::EMBEDDED => Replaying::Embedded,
                    _ => Replaying::OtherServer,
                };
                self.reading.source(file, &[], replaying)?
            }
            Input::Capture => {
                let file = shell::path(file);
                let why = format!(
                    "{file} describes a server, and has no requests to send; `cachebench fit {file}` writes a workload for it"
                );
                return Err(BadInput(why).into());
            }
            Input::Workload | Input::Results | Input::Unknown => {
                let source = Source::file(file, !files.is_empty(), self.topology.as_deref())?;
                self.reading.refuse_for(file)?;
                source
            }
        };
        let mut changes = super::changes(&self.options, false);
        changes.allow = allow;
        changes.edits.extend_from_slice(further);
        if targets.len() > 1 {
            let values = targets.iter().map(|text| option_values::quoted(text));
            changes
                .edits
                .push(Edit::new("--target", Setting::Targets, values.collect()));
        } else {
            changes.target = targets.first().cloned();
        }
        let resolved = source.resolve(&changes)?;
        Ok((source, changes, resolved))
    }

    fn plan(
        &self,
        file: &Path,
        targets: &[String],
        further: &[Edit],
    ) -> anyhow::Result<Experiment> {
        let (source, mut changes, resolved) = self.resolve(file, targets, further)?;
        let mut experiment = auto_warm_up::for_run(resolved.experiment);
        // The number of `new` keys follows from the lengths of the phases, and a run keeps a count for each key.
        if experiment.first().key_traffic.is_some()
            && experiment
                .first()
                .phases
                .iter()
                .any(|phase| phase.lasts_until_steady)
        {
            for (index, phase) in experiment
                .first()
                .phases
                .iter()
                .enumerate()
                .filter(|(_, phase)| phase.lasts_until_steady)
            {
                let counts = experiment
                    .plans()
                    .filter_map(|own| own.phases.get(index)?.load()?.until.count());
                let path = format!("phases.{}.count", phase.name);
                changes.edits.extend(
                    counts
                        .max()
                        .map(|count| Edit::at("warm_up", &path, &count.to_string())),
                );
            }
            experiment = auto_warm_up::for_run(source.resolve(&changes)?.experiment);
        }
        // The file could send the password to a server of its author.
        let is_compared = experiment.compares(Dimension::TARGET);
        if self.servers.password.command().is_some() && (changes.target.is_none() || is_compared) {
            let message = "--password-command applies only to a server that the command line names; add --target \
                rediss://USER@HOST:PORT, and compare no targets";
            return Err(BadInput(message.to_owned()).into());
        }
        for plan in experiment.plans_mut() {
            if let Target::Endpoint(endpoint) = &mut plan.target {
                self.servers.password.apply(endpoint);
            }
        }
        Ok(experiment)
    }
}
