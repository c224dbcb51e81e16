//! The workload that stands for a trace which is given without a workload file.

use std::path::PathBuf;

use cachebench_model::plan::{NumberedFormat, Target, TraceFormat};
use cachebench_support::yaml_text::Map;

/// Enough for the recorded rate of most applications on a server nearby.
const CLIENTS: u64 = 16;

/// Who gets the requests of a trace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Replaying {
    Simulator,
    Embedded,
    OtherServer,
}

/// The text of the workload that replays `files`.
pub fn text(
    files: &[PathBuf],
    format: &TraceFormat,
    on_miss: &str,
    replaying: Replaying,
) -> String {
    let mut names = files.iter().map(|file| file.display().to_string());
    let file = match format {
        TraceFormat::Monitor if files.len() > 1 => Map::of("file", names.collect::<Vec<_>>()),
        _ => Map::default().maybe("file", names.next()),
    };
    let is_remote = replaying == Replaying::OtherServer;
    let is_paced = is_remote && format.has_times() && *format != TraceFormat::Kvcache;
    let replay = file
        .and(settings(format))
        .with("on_miss", on_miss)
        .with(
            "speed",
            if is_paced {
                "1x"
            } else {
                "as_fast_as_possible"
            },
        )
        // With one request in flight, the result is the same in every run.
        .with("clients", if is_remote { CLIENTS } else { 1 });
    Map::of("target", Target::EMBEDDED)
        .with("phases", vec![Map::block().with("replay", replay)])
        .text()
}

/// The settings of a `replay` phase for a trace with this `format`.
fn settings(format: &TraceFormat) -> Map {
    let name = match format {
        TraceFormat::Csv(columns) => {
            let known = [
                ("time", &columns.time),
                ("size", &columns.size),
                ("operation", &columns.operation),
                ("ttl", &columns.ttl),
                ("count", &columns.count),
            ];
            let key = Map::of("key", columns.key.as_str());
            let named = known.into_iter().fold(key, |named, (role, column)| {
                named.maybe(role, column.as_deref())
            });
            let unit = columns.time_unit.map(|unit| serde_json::json!(unit));
            return Map::of("format", "csv")
                .with("columns", named)
                .maybe("time_unit", unit.as_ref().and_then(|unit| unit.as_str()));
        }
        TraceFormat::OracleGeneral => "oracle_general",
        TraceFormat::Numbered(NumberedFormat::Arc) => "arc",
        TraceFormat::Numbered(NumberedFormat::Cache2k) => "cache2k",
        TraceFormat::Lcs => "lcs",
        TraceFormat::Twitter => "twitter",
        TraceFormat::Kvcache => "kvcache",
        TraceFormat::Monitor => "monitor",
        TraceFormat::Ids => "ids",
    };
    Map::of("format", name)
}
