//! The arguments that override parts of a workload, shared by the subcommands that read one.

use std::path::{Path, PathBuf};

use super::exit_code::BadInput;
use super::installed_workloads;
use crate::input::read_text;
use crate::targets;
use crate::workload::plan::Plan;
use crate::workload::{Overrides, limits, load_with_support};

/// The workload overrides on the command line.
#[derive(Debug, clap::Args)]
pub(super) struct WorkloadArgs {
    /// Server to use instead of the workload's `target`: embedded (cachebench's own server), embedded-cluster,
    /// spawn:PROGRAM (starts a program such as redis-server), redis://[user:password@]host[:port][/database],
    /// rediss://…[?ca=FILE] (TLS) or unix:///path
    #[arg(long, value_name = "TARGET")]
    target: Option<String>,
    /// What cachebench may do with the external server given as --target: `config` allows CONFIG SET, `flush` allows
    /// FLUSHALL and FLUSHDB, `cluster` allows failovers and moving hash slots, `evict` allows writes that could evict
    /// keys of others; several as in --allow config,flush
    #[arg(long, value_name = "PERMISSION", value_delimiter = ',')]
    allow: Vec<String>,
    /// Number of clients in every phase that sends requests, at most 10000
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=limits::CLIENTS as i64))]
    clients: Option<u32>,
    /// Seed of all random choices, instead of the workload's `seed`
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Change a setting of the workload file, for example keys.count=1M or phases.mix.rate=10k/s; may be repeated
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
}

impl WorkloadArgs {
    /// Reads the workload in `file`, applies the overrides and validates it.
    ///
    /// # Errors
    ///
    /// [`BadInput`] when the file cannot be read, and [`Problems`](crate::workload::Problems) when the workload is
    /// invalid.
    pub(super) fn load(&self, file: &Path) -> anyhow::Result<Plan> {
        read_plan(file, &self.overrides())
    }

    /// Reads the workload for one target of an A/B test. `set` holds overrides for that target only.
    ///
    /// # Errors
    ///
    /// As [`WorkloadArgs::load`].
    pub(super) fn load_side(
        &self,
        file: &Path,
        target: &str,
        set: &[String],
    ) -> anyhow::Result<Plan> {
        let mut overrides = self.overrides();
        overrides.target = Some(target.to_owned());
        overrides.set.extend_from_slice(set);
        read_plan(file, &overrides)
    }

    /// Whether the user has given any override on the command line.
    pub(super) fn is_any(&self) -> bool {
        self.target.is_some()
            || self.clients.is_some()
            || self.seed.is_some()
            || !self.set.is_empty()
            || !self.allow.is_empty()
    }

    fn overrides(&self) -> Overrides {
        Overrides {
            target: self.target.clone(),
            allow: self.allow.clone(),
            clients: self.clients,
            seed: self.seed,
            set: self.set.clone(),
            ..Overrides::default()
        }
    }
}

/// Reads and validates the workload in `file`, including the files that it refers to.
///
/// # Errors
///
/// As [`WorkloadArgs::load`].
pub(super) fn read_plan(file: &Path, overrides: &Overrides) -> anyhow::Result<Plan> {
    let file = &installed_workloads::find(file);
    let names = installed_workloads::names();
    if !file.exists() && !names.is_empty() {
        let (file, names) = (file.display(), names.join(", "));
        return Err(BadInput(format!(
            "there is no workload {file}; give the path of a file, or one of these names: {names}"
        ))
        .into());
    }
    let text = read(file)?;
    let beside =
        |name: &str| read(&relative_to_workload(file, name)).map_err(|error| error.to_string());
    let name = file.display().to_string();
    Ok(load_with_support(
        &name,
        &text,
        overrides,
        &beside,
        &targets::directive_support,
    )?)
}

/// Resolves a path written in a workload: a relative path starts at the workload's folder.
fn relative_to_workload(file: &Path, name: &str) -> PathBuf {
    file.parent()
        .map_or(name.into(), |folder| folder.join(name))
}

/// Reads a workload file, up to the size limit for workloads.
fn read(file: &Path) -> Result<String, BadInput> {
    let kind = "a workload, or a CSV file that it names";
    read_text(file, limits::FILE_BYTES, kind).map_err(|error| BadInput(error.to_string()))
}
