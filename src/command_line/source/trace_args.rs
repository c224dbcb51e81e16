//! A trace that is given without a workload file: the arguments that say how it is read, and the workload that replays it.

use cachebench_model::plan::Experiment;
use std::path::{Path, PathBuf};

use super::file_kind::{self, Input};
use super::{Kind, Source};
use crate::command_line::options::Options;
use crate::command_line::terminal;
use cachebench_model::plan::{
    NumberedFormat, Plan, RecordedTrace, Speed, TimeNotation, TraceFormat,
};
use cachebench_support::input::BadInput;
use cachebench_support::input::{self, is_stdin};
use cachebench_traces::Traces;
use cachebench_traces::trace::recognize;
use cachebench_workload::trace_workload::{self, Replaying};
use cachebench_workload::{Changes, Edit, Resolved, Setting};

#[derive(Debug, Default, clap::Args)]
pub(crate) struct TraceArgs {
    /// MONITOR logs from other servers, merged with the first by time. After a capture, any other source that `plan` accepts. For
    /// `simulate`, also more traces without commands, on which the policies are compared
    #[arg(value_name = "LOG")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    reading: ReadingArgs,
}

#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct ReadingArgs {
    /// Format of the trace [default: detected from its content]
    #[arg(long, value_enum, value_name = "FORMAT")]
    trace_format: Option<Known>,
    /// Unit of the times in a table: s, ms, us, ns, 100ns or days, or for dates such as 01/02/2026 day_first or month_first
    /// [default: detected from the heading or the first rows]
    #[arg(long, value_name = "UNIT")]
    time_unit: Option<TimeNotation>,
    /// What to do when a read in the trace misses [default: learn for a log of commands and for a table with writes after its
    /// misses, otherwise set]
    #[arg(long, value_enum, value_name = "ACTION")]
    on_miss: Option<OnMiss>,
    /// Finding out how a trace is read already surveys it, so the command goes on with these.
    #[arg(skip)]
    pub(crate) traces: Traces,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum OnMiss {
    /// Send what the recorded application sends after such a miss
    Learn,
    /// Write the key, as an application does after querying its database
    Set,
    /// Only the writes in the trace create keys
    Nothing,
}

/// A trace on the command line, and how it is read.
pub(crate) struct TraceSource {
    /// The name of a simulation of it, which need not be valid in a workload.
    name: Option<String>,
    files: Vec<PathBuf>,
    format: TraceFormat,
}

impl TraceSource {
    /// Returns an error for an edit of what the trace itself says.
    pub(crate) fn refuse_unused(&self, changes: &Changes) -> Result<(), BadInput> {
        let has_all_sizes = match &self.format {
            TraceFormat::Csv(columns) => columns.size.is_some(),
            format => matches!(format, TraceFormat::OracleGeneral | TraceFormat::Lcs),
        };
        for edit in &changes.edits {
            let is_of_keys =
                edit.path.split('.').next() == Some("keys") && !edit.path.ends_with(".ttl");
            let why = match edit.setting {
                Setting::Keys | Setting::KeySize | Setting::Type | Setting::Elements => {
                    "a trace has its own keys"
                }
                Setting::Path if is_of_keys => "a trace has its own keys",
                Setting::Values if has_all_sizes && !edit.is_default => {
                    "the trace has the sizes of its values"
                }
                _ => continue,
            };
            return Err(BadInput(format!(
                "{}: {why}; leave it out, or change the workload that `cachebench fit` writes for the trace",
                edit.option
            )));
        }
        Ok(())
    }

    /// Gives `plan` what the text of a workload cannot always hold, such as a path that is no UTF-8.
    pub(crate) fn replayed_by(&self, plan: &mut Plan) {
        plan.name = self.name.clone().unwrap_or(plan.name.clone());
        for trace in plan.traces_mut() {
            trace.files.clone_from(&self.files);
            trace.format = self.format.clone();
        }
    }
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
    /// The traces of the ARC paper (.lis)
    Arc,
    /// The traces of cache2k
    Cache2k,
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
            Known::Arc => Self::Numbered(NumberedFormat::Arc),
            Known::Cache2k => Self::Numbered(NumberedFormat::Cache2k),
            Known::Ids => Self::Ids,
            Known::Monitor => Self::Monitor,
        }
    }
}

impl From<&ReadingArgs> for TraceArgs {
    /// The result keeps nothing of other traces in memory.
    fn from(reading: &ReadingArgs) -> Self {
        Self {
            more: Vec::new(),
            reading: ReadingArgs {
                traces: Traces::default(),
                ..reading.clone()
            },
        }
    }
}

impl TraceArgs {
    /// The arguments for one trace of a study. Its formats may differ, so `--time-unit` applies only to its tables with times.
    pub(crate) fn alone(&self, trace: &Path) -> Self {
        let mut own = Self::from(&self.reading);
        if own.reading.time_unit.is_some()
            && !matches!(self.reading.format(trace), Ok(TraceFormat::Csv(columns)) if columns.time.is_some())
        {
            own.reading.time_unit = None;
        }
        own
    }

    /// What `first` and the further files are.
    pub(crate) fn input(&self, first: &Path) -> Input {
        Input::recognize(first, &self.more, &self.reading)
    }

    /// Returns a plan that replays a trace in simulated caches.
    pub(crate) fn plan(&self, trace: &Path) -> anyhow::Result<Experiment> {
        Ok(self.resolve(trace, &Options::default(), None)?.experiment)
    }

    /// Like [`Self::plan`], with `options`, and with the TTLs that a search tries.
    pub(crate) fn resolve(
        &self,
        trace: &Path,
        options: &Options,
        ttls: Option<Edit>,
    ) -> anyhow::Result<Resolved> {
        let source = self
            .reading
            .source(trace, &self.more, Replaying::Simulator)?;
        let mut changes = super::changes(options, true).replacing(ttls);
        // With a template for values, the sizes that the trace does not tell are unknown instead of those of generated values.
        if !changes
            .edits
            .iter()
            .any(|edit| edit.path.starts_with("values"))
        {
            let template = Edit::default("--values", Setting::Values, "{ template: '{i}' }");
            changes.edits.push(template);
        }
        source.resolve(&changes)
    }

    pub(crate) fn traces(&self) -> &Traces {
        &self.reading.traces
    }

    pub(crate) fn more(&self) -> &[PathBuf] {
        &self.more
    }

    /// Returns the arguments with other logs to merge.
    pub(crate) fn with_more(&self, logs: &[PathBuf]) -> Self {
        Self {
            more: logs.to_vec(),
            reading: self.reading.clone(),
        }
    }

    /// Returns an error for arguments that would have no effect, because `source` is no trace.
    pub(crate) fn refuse_for(&self, source: &Path) -> Result<(), BadInput> {
        match self.more.first() {
            Some(more) => Err(BadInput(format!(
                "{} is one file too many; only logs of MONITOR can be merged, so give {} alone",
                more.display(),
                source.display()
            ))),
            None => self.reading.refuse_for(source),
        }
    }
}

impl ReadingArgs {
    /// Finds out how `trace` is read, which the logs `more` are merged with.
    pub(crate) fn source(
        &self,
        trace: &Path,
        more: &[PathBuf],
        replaying: Replaying,
    ) -> Result<Source, BadInput> {
        let format = self.format(trace);
        for file in more.iter().map(PathBuf::as_path).chain([trace]) {
            match file_kind::check(file) {
                // A list that can be read as a trace is still good for filling a server.
                Err(BadInput(what)) if format.is_ok() => terminal::warning(&what),
                other => other?,
            }
        }
        let format = match (format?, self.time_unit) {
            (TraceFormat::Csv(mut columns), unit) if columns.time.is_some() => {
                columns.time_unit = unit;
                TraceFormat::Csv(columns)
            }
            (format, None) => format,
            (_, Some(_)) => return Err(no_table(trace)),
        };
        let recorded = RecordedTrace {
            files: [&[trace.to_owned()], more].concat(),
            format,
            speed: Speed::Unpaced,
            prefix: String::new(),
            content: None,
            learns: true,
            may_learn: false,
            ttls: Vec::new(),
        };
        if let (Some(OnMiss::Learn), Some(why)) = (self.on_miss, recorded.why_unlearnable()) {
            return Err(BadInput(format!("--on-miss: {why}")));
        }
        warn_of_unused_columns(&recorded, &self.traces)?;
        let file_name = trace.file_name().unwrap_or_default().to_string_lossy();
        let name = if is_stdin(trace) {
            "stdin"
        } else {
            file_name.split('.').next().unwrap_or_default()
        };
        let on_miss = self
            .on_miss
            .unwrap_or_else(|| usual_on_miss(&recorded, &self.traces));
        let trace = TraceSource {
            name: (replaying == Replaying::Simulator).then(|| name.to_owned()),
            files: recorded.files,
            format: recorded.format,
        };
        let on_miss = clap::ValueEnum::to_possible_value(&on_miss).unwrap_or_default();
        let text = trace_workload::text(&trace.files, &trace.format, on_miss.get_name(), replaying);
        Ok(Source::new(
            &format!("{name}.yaml"),
            text,
            Kind::Trace(trace),
        ))
    }

    pub(crate) fn refuse_for(&self, source: &Path) -> Result<(), BadInput> {
        match (self.time_unit, self.on_miss) {
            (Some(_), _) => Err(no_table(source)),
            (_, Some(_)) => Err(BadInput(format!(
                "--on-miss is for a trace without a workload, but {} is none; leave it out, or in a workload write `on_miss`",
                source.display()
            ))),
            (None, None) if self.trace_format.is_some() => Err(BadInput(format!(
                "--trace-format is for a trace without a workload, but {} is none; leave it out, or in a workload write `format`",
                source.display()
            ))),
            (None, None) => Ok(()),
        }
    }

    pub(crate) fn is_any(&self) -> bool {
        self.trace_format.is_some() || self.time_unit.is_some() || self.on_miss.is_some()
    }

    pub(super) fn format(&self, trace: &Path) -> Result<TraceFormat, BadInput> {
        if let Some(format) = self.trace_format {
            return Ok(format.into());
        }
        let name = trace.display().to_string();
        let bytes = input::open(trace).map_err(|error| {
            BadInput(format!(
                "cannot read the trace {name}: {error}; check the path"
            ))
        })?;
        let format = recognize(&name, bytes);
        if !matches!(format, Ok(Some(_))) && name.ends_with(".toml") {
            return Err(BadInput(format!(
                "{name}: workloads are written in YAML, not TOML; `cachebench simulate --keys 10M --print-workload > cache.yaml` gives \
                 you one to edit"
            )));
        }
        let format = format.map_err(|error| BadInput(error.to_string()))?;
        format.ok_or_else(|| {
            BadInput(format!(
                "{name} is empty, or a table whose column with the keys is unknown; give a table a first line with headings such as \
                 time,key,size,op, or write a workload file that names the columns, for example `phases: [ replay: {{ file: {name}, \
                 format: csv, columns: {{ key: id, size: size }}, on_miss: set }} ]`. If each line is a key, add --trace-format ids"
            ))
        })
    }
}

fn usual_on_miss(recorded: &RecordedTrace, traces: &Traces) -> OnMiss {
    if traces.usually_learns(recorded) {
        OnMiss::Learn
    } else {
        OnMiss::Set
    }
}

/// Gives the tables of `replay` phases without `on_miss` the default that they have without a workload.
pub(super) fn decide_on_miss(experiment: &mut Experiment) {
    let traces = Traces::default();
    for trace in experiment.plans_mut().flat_map(Plan::traces_mut) {
        if std::mem::take(&mut trace.may_learn) {
            // Only the rows of a trace that learns are read as commands, which the search for refills needs.
            trace.learns = true;
            trace.learns = traces.usually_learns(trace);
        }
    }
}

fn no_table(source: &Path) -> BadInput {
    BadInput(format!(
        "--time-unit is for a table with a column `time`, but {} is none; leave it out, or in a workload write `time_unit`",
        source.display()
    ))
}

/// Names the columns of a table that are not used, because one of them may be needed under another heading.
fn warn_of_unused_columns(recorded: &RecordedTrace, traces: &Traces) -> Result<(), BadInput> {
    let TraceFormat::Csv(_) = recorded.format else {
        return Ok(());
    };
    let unused = traces.open(recorded).map_err(BadInput)?.unused_columns();
    if !unused.is_empty() {
        terminal::warning(&format!(
            "{}: these columns are not used: `{}`; if one is needed, give it the heading key, time, size, op or ttl",
            recorded.name(),
            unused.join("`, `")
        ));
    }
    Ok(())
}
