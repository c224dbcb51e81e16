//! Reads a trace and says how it was understood, so that a user sees a wrong format or unit before a run.

use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::ops::ControlFlow;

use schemars::JsonSchema;
use serde::Serialize;

use crate::Traces;
use crate::key_uses::key_uses;
use cachebench_model::plan::{NumberedFormat, Plan, RecordedTrace, TraceFormat};
use cachebench_model::stats::format;
use cachebench_support::words::counted;

/// Reading so many requests takes about a second.
const REQUESTS_MAX: u64 = 2_000_000;

/// How a trace is read.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct TraceSummary {
    /// The path of the trace.
    file: String,
    /// The format, as a workload names it.
    format: String,
    /// Which columns of a table are used and in which unit its times are, or how many logs of MONITOR are merged.
    reading: Option<String>,
    /// Whether the figures cover all that the phase replays. Otherwise they are those of the first 2 million requests.
    is_complete: bool,
    /// Number of requests that are replayed.
    requests: u64,
    /// Number of different keys in these requests.
    keys: u64,
    /// Recorded time from the first request to the last in seconds; absent if the trace has no different times.
    duration_s: Option<f64>,
    /// Recorded requests per second; absent if the trace has no different times.
    requests_per_s: Option<f64>,
    /// How often each command occurs that is not replayed.
    left_out_commands: BTreeMap<String, u64>,
    /// Those of `left_out_commands` that use no keys, so that nothing is missing without them.
    without_keys: Vec<String>,
    /// The share of all commands that are left out although they may use keys.
    left_out_share: f64,
    /// Number of lines that are no requests, such as messages of redis-cli, or rows that the workload skips.
    left_out_lines: u64,
    /// The headings of the columns that are not used.
    left_out_columns: Vec<String>,
}

/// Reads the traces of `plan`. The error is a message about the first one that cannot be replayed.
pub fn summaries(plan: &Plan, traces: &Traces) -> Result<Vec<TraceSummary>, String> {
    let replays = plan.loads().filter_map(|load| {
        let limit = load.until.count().unwrap_or(u64::MAX);
        let recorded = load.recorded.as_deref()?;
        let mut summary = TraceSummary::of(recorded, traces, limit);
        if let Ok(summary) = &mut summary
            && plan.hides_trace(recorded)
        {
            summary.reading = None;
            summary.left_out_columns.fill("(hidden)".to_owned());
        }
        Some(summary.map_err(|error| crate::check_traces::shown_error(error, plan, recorded)))
    });
    replays.collect()
}

impl TraceSummary {
    fn of(recorded: &RecordedTrace, traces: &Traces, limit: u64) -> Result<Self, String> {
        let mut trace = traces.open(recorded)?;
        let (mut summary, mut keys, mut latest_ns) = (Self::default(), HashSet::new(), 0);
        summary.is_complete = true;
        let coverage = trace.for_each_replayed(|request| {
            key_uses(request, &mut |key| _ = keys.insert(key.id));
            (summary.requests, latest_ns) = (summary.requests + 1, request.at_ns);
            summary.is_complete = summary.requests < REQUESTS_MAX || summary.requests == limit;
            match summary.requests < limit.min(REQUESTS_MAX) {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        });
        let coverage = coverage.map_err(|error| error.to_string())?;
        summary.left_out_commands = coverage.left_out();
        summary.left_out_commands.extend(coverage.ignored().clone());
        let duration_s = (latest_ns > 0).then_some(latest_ns as f64 / 1e9);
        let columns = trace.unused_columns().into_iter();
        Ok(Self {
            file: recorded.name(),
            format: name(&recorded.format).to_owned(),
            reading: trace.description(),
            keys: keys.len() as u64,
            duration_s,
            requests_per_s: duration_s.map(|duration_s| summary.requests as f64 / duration_s),
            left_out_share: coverage.left_out_share(),
            without_keys: coverage.ignored().keys().cloned().collect(),
            left_out_lines: trace.skipped_lines(),
            left_out_columns: columns.collect(),
            ..summary
        })
    }

    /// Returns the commands that are not replayed and use no keys, or the others.
    fn commands(&self, are_without_keys: bool) -> impl Iterator<Item = String> {
        let all = self.left_out_commands.iter();
        all.filter(move |(name, _)| self.without_keys.contains(name) == are_without_keys)
            .map(|(name, count)| format!("{} {name}", format::count(*count)))
    }

    fn left_out(&self) -> Vec<String> {
        let commands = self.commands(false).collect::<Vec<_>>().join(", ");
        let share = format::percent(self.left_out_share);
        let commands =
            (!commands.is_empty()).then(|| format!("{share} of the commands ({commands})"));
        let lines = (self.left_out_lines > 0).then(|| counted(self.left_out_lines, "other line"));
        let columns = self
            .left_out_columns
            .iter()
            .map(|name| format!("column `{name}`"));
        commands.into_iter().chain(lines).chain(columns).collect()
    }
}

fn name(format: &TraceFormat) -> &'static str {
    match format {
        TraceFormat::OracleGeneral => "oracle_general",
        TraceFormat::Lcs => "lcs",
        TraceFormat::Csv(_) => "csv",
        TraceFormat::Twitter => "twitter",
        TraceFormat::Kvcache => "kvcache",
        TraceFormat::Numbered(NumberedFormat::Arc) => "arc",
        TraceFormat::Numbered(NumberedFormat::Cache2k) => "cache2k",
        TraceFormat::Ids => "ids",
        TraceFormat::Monitor => "monitor",
    }
}

impl fmt::Display for TraceSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "trace {}\n  format    {}", self.file, self.format)?;
        if let Some(reading) = &self.reading {
            write!(f, ": {reading}")?;
        }
        let first = if self.is_complete { "" } else { "the first " };
        let (requests, keys) = (counted(self.requests, "request"), counted(self.keys, "key"));
        write!(
            f,
            "\n  content   {first}{requests} for {keys}\n  duration  "
        )?;
        match self.duration_s.zip(self.requests_per_s) {
            Some((duration_s, rate)) => write!(
                f,
                "{}, at {} requests/s",
                format::seconds(duration_s),
                format::short(rate)
            )?,
            None => f.write_str("not recorded")?,
        }
        if !self.without_keys.is_empty() {
            let commands: Vec<_> = self.commands(true).collect();
            write!(f, "\n  no keys   {}", commands.join(", "))?;
        }
        match self.left_out() {
            all if all.is_empty() => f.write_str("\n  left out  nothing"),
            all => write!(f, "\n  left out  {}", all.join(", ")),
        }
    }
}
