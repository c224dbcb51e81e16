//! The arguments of `simulate` and `plan` for a trace that is given without a workload file.

use std::path::{Path, PathBuf};

use super::exit_code::BadInput;
use super::terminal;
use super::workload_source::{is_named_like_a_trace, is_workload};
use crate::input::{self, is_stdin};
use crate::runner::traces;
use crate::trace::recognize;
use crate::workload;
use crate::workload::plan::{Action, Plan, RecordedTrace, TimeNotation, TraceFormat};

#[derive(Debug, Default, clap::Args)]
pub(super) struct TraceArgs {
    /// Logs of MONITOR from more servers, which are merged with the first one by time
    #[arg(value_name = "LOG")]
    more: Vec<PathBuf>,
    /// Format of the trace [default: recognized by its content]
    #[arg(long, value_enum, value_name = "FORMAT")]
    trace_format: Option<Known>,
    /// Unit of the times in a table: s, ms, us, ns, 100ns or days, or for dates such as 01/02/2026 day_first or month_first [default:
    /// told by the heading or the first times]
    #[arg(long, value_name = "UNIT")]
    time_unit: Option<TimeNotation>,
}

/// The trace formats that `--trace-format` accepts. A table is recognized by its headings, or needs a workload file.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Known {
    /// libCacheSim's oracleGeneral
    OracleGeneral,
    /// libCacheSim's lcs
    Lcs,
    /// Twitter's cache traces
    Twitter,
    /// The kvcache traces of Meta's CacheLib
    Kvcache,
    /// A text file with one key per line
    Ids,
    /// The output of `redis-cli MONITOR`
    Monitor,
}

impl From<Known> for TraceFormat {
    fn from(known: Known) -> Self {
        match known {
            Known::OracleGeneral => Self::OracleGeneral,
            Known::Lcs => Self::Lcs,
            Known::Twitter => Self::Twitter,
            Known::Kvcache => Self::Kvcache,
            Known::Ids => Self::Ids,
            Known::Monitor => Self::Monitor,
        }
    }
}

impl TraceArgs {
    /// Returns a plan that replays a trace, in which every miss is followed by a write.
    pub(super) fn plan(&self, trace: &Path) -> anyhow::Result<Plan> {
        let format = match (self.format(trace)?, self.time_unit) {
            (TraceFormat::Csv(columns), unit) if columns.time.is_some() => {
                TraceFormat::Csv(columns.with_time_notation(unit))
            }
            (format, None) => format,
            (_, Some(_)) => return Err(no_table(trace).into()),
        };
        // With a template for values, the sizes that the trace does not tell are unknown instead of those of generated values.
        let yaml = r#"{ values: { template: "{i}" }, phases: [ replay: { file: trace, format: ids, on_miss: set } ] }"#;
        let mut plan = workload::parse(yaml)?;
        let file_name = trace.file_name().unwrap_or_default().to_string_lossy();
        plan.name = match is_stdin(trace) {
            true => "stdin".to_owned(),
            false => file_name.split('.').next().unwrap_or_default().to_owned(),
        };
        for phase in &mut plan.phases {
            if let Action::Load(load) = &mut phase.action
                && let Some(recorded) = &mut load.recorded
            {
                recorded.file =
                    RecordedTrace::joined(&[&[trace.to_owned()], &self.more[..]].concat());
                recorded.format = format.clone();
                warn_of_unused_columns(recorded)?;
            }
        }
        Ok(plan)
    }

    /// Returns an error for arguments that would have no effect, because `source` is no trace.
    pub(super) fn refuse_for(&self, source: &Path) -> Result<(), BadInput> {
        match (self.more.first(), self.time_unit) {
            (Some(more), _) => Err(BadInput(format!(
                "{} is one file too many; only logs of MONITOR can be merged, so give {} alone",
                more.display(),
                source.display()
            ))),
            (None, Some(_)) => Err(no_table(source)),
            (None, None) => Ok(()),
        }
    }

    fn format(&self, trace: &Path) -> Result<TraceFormat, BadInput> {
        if let Some(format) = self.trace_format {
            return Ok(format.into());
        }
        let name = trace.display().to_string();
        let bytes = input::open(trace).map_err(|error| {
            BadInput(format!(
                "cannot read the trace {name}: {error}; check the path"
            ))
        })?;
        let format = recognize(&name, bytes).map_err(|error| BadInput(error.to_string()))?;
        format.ok_or_else(|| {
            BadInput(format!(
                "{name} is empty, or a table whose column with the keys is unknown; give a table a first line with headings such as \
                 time,key,size,op, or write a workload file that names the columns, for example `phases: [ replay: {{ file: {name}, \
                 format: csv, columns: {{ key: id, size: size }}, on_miss: set }} ]`. If each line is a key, add --trace-format ids"
            ))
        })
    }
}

/// Returns the plan that `simulate` has for `file`, if that is a trace, or the reason why it cannot be read as one.
pub(super) fn plan_if_trace(file: &Path) -> Option<anyhow::Result<Plan>> {
    let arguments = TraceArgs::default();
    let can_reread = file.is_file() || is_stdin(file);
    let is_trace = can_reread
        && !is_workload(file)
        && (is_named_like_a_trace(file) || arguments.format(file).is_ok());
    is_trace.then(|| arguments.plan(file))
}

fn no_table(source: &Path) -> BadInput {
    BadInput(format!(
        "--time-unit is for a table with a column `time`, but {} is none; leave it out, or in a workload write `time_unit`",
        source.display()
    ))
}

/// Names the columns of a table that are not used, because one of them may be needed under another heading.
fn warn_of_unused_columns(recorded: &RecordedTrace) -> Result<(), BadInput> {
    let TraceFormat::Csv(_) = recorded.format else {
        return Ok(());
    };
    let unused = traces::open(recorded).map_err(BadInput)?.unused_columns();
    if !unused.is_empty() {
        terminal::warning(&format!(
            "{}: these columns are not used: `{}`; if one is needed, give it the heading key, time, size, op or ttl",
            recorded.file.display(),
            unused.join("`, `")
        ));
    }
    Ok(())
}
