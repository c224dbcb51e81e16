//! Phases that replay a trace: the trace, its speed, and the operations by which replies are counted.

use std::path::{Path, PathBuf};

use super::load::until;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::permission;
use crate::problem::Span;
use crate::quantity::CommandText;
use crate::syntax::{self, Columns, Format, Meaning, TraceFiles};
use cachebench_model::plan::{
    Effect, Load, NumberedFormat, Operation, Phase, Rate, RecordedTrace, Speed, TraceColumns,
    TraceFormat, Ttl,
};
use cachebench_support::input::is_stdin;
use cachebench_support::words;

/// The operations under which a replay counts the replies. The requests of most traces are single operations on keys.
/// The whole commands of a `monitor` trace are grouped by their effect, as in `reads` and `writes`.
const OPERATIONS: [(&str, Effect); 11] = [
    ("get", Effect::Read),
    ("set", Effect::Write),
    ("del", Effect::Delete),
    ("incr", Effect::Write),
    ("reads", Effect::Read),
    ("searches", Effect::Search),
    ("writes", Effect::Write),
    ("deletes", Effect::Delete),
    ("others", Effect::Other),
    ("mget", Effect::ReadMany),
    ("getex", Effect::Read),
];

/// The operations that read strings. If one of them misses, a SET can write the missing key.
const FILLED: [&str; 3] = ["get", "mget", "getex"];

/// Converts a `replay` phase to the load of the plan.
pub(super) fn replay(phase: &syntax::Replay, keys: u64, cx: &Context<'_>) -> Load {
    let format = format(phase, cx);
    let on_miss = phase.on_miss.get();
    let mut recorded = RecordedTrace {
        learns: on_miss.map_or(format == TraceFormat::Monitor, |(word, _)| {
            word.0.eq_ignore_ascii_case("learn")
        }),
        may_learn: false,
        ttls: phase.ttl.value().0,
        files: files(&phase.file, cx),
        speed: speed(&phase.speed, &format, cx),
        format,
        prefix: String::new(),
        content: None,
    };
    recorded.may_learn =
        on_miss.is_none() && !recorded.learns && recorded.why_unlearnable().is_none();
    let ttl = ttl_of_all_keys(&mut recorded);
    if let (true, Some(why), Some(span)) = (
        recorded.learns,
        recorded.why_unlearnable(),
        phase.on_miss.span(),
    ) {
        cx.report(span, why);
    }
    let ends = (&phase.limit, &phase.for_);
    let named = ("replay", cx.document);
    Load {
        // Without `limit` and `for`, the phase ends when its trace ends.
        until: until(ends, Some(u64::MAX), &Rate::Closed, named, cx),
        clients: phase.clients.value().0 as u32,
        pipeline: phase.pipeline.value().0 as u32,
        ttl,
        recorded: Some(Box::new(recorded)),
        ..Load::of(operations(phase, cx), 0..keys)
    }
}

/// Returns the TTL of the pattern `*`. It leaves the list if the trace has no TTLs that it would replace.
fn ttl_of_all_keys(trace: &mut RecordedTrace) -> Ttl {
    let Some(ttl) = trace
        .ttls
        .iter()
        .find(|new| new.pattern == "*")
        .map(|new| new.ttl)
    else {
        return Ttl::None;
    };
    let replaces = match &trace.format {
        TraceFormat::Csv(columns) => {
            columns.ttl.is_some() || columns.operation.is_some() && ttl != Ttl::None
        }
        TraceFormat::Ids | TraceFormat::Numbered(_) | TraceFormat::OracleGeneral => false,
        _ => true,
    };
    if !replaces {
        trace.ttls.pop();
    }
    ttl
}

/// The paths of the trace files. A relative path starts at the folder of the workload file.
fn files(file: &Spanned<TraceFiles>, cx: &Context<'_>) -> Vec<PathBuf> {
    let Some((TraceFiles(files), span)) = file.get() else {
        return Vec::new();
    };
    if files.is_empty() || files.iter().any(String::is_empty) {
        cx.report(
            span,
            "`file` is empty; write which trace to replay, as in file: traces/web.csv",
        );
    }
    let path = |file: &String| match is_stdin(Path::new(file)) {
        true => file.into(),
        false => cx.folder.join(file),
    };
    files.iter().map(path).collect()
}

fn format(phase: &syntax::Replay, cx: &Context<'_>) -> TraceFormat {
    let format = match phase.format.get() {
        Some((Format::Csv, span)) => return TraceFormat::Csv(columns(phase, span, cx)),
        Some((Format::OracleGeneral, _)) => TraceFormat::OracleGeneral,
        Some((Format::Arc, _)) => TraceFormat::Numbered(NumberedFormat::Arc),
        Some((Format::Cache2k, _)) => TraceFormat::Numbered(NumberedFormat::Cache2k),
        Some((Format::Lcs, _)) => TraceFormat::Lcs,
        Some((Format::Twitter, _)) => TraceFormat::Twitter,
        Some((Format::Kvcache, _)) => TraceFormat::Kvcache,
        Some((Format::Monitor, _)) => TraceFormat::Monitor,
        Some((Format::Ids, _)) | None => TraceFormat::Ids,
    };
    let only_csv = [
        ("columns", phase.columns.span()),
        ("time_unit", phase.time_unit.span()),
        ("operations", phase.operations.span()),
    ];
    for (key, span) in only_csv {
        let message = format!("`{key}` works only with format: csv; remove `{key}`");
        cx.refuse(span, message);
    }
    format
}

fn columns(phase: &syntax::Replay, span: Span, cx: &Context<'_>) -> TraceColumns {
    if !phase.columns.is_written() {
        cx.report(span, "`columns` is missing; write the name or the number of each column, as in columns: { key: key, time: time } or columns: { key: 2, time: 1 }");
    }
    let columns = phase.columns.get().map(|(columns, _)| columns);
    let column = |column: fn(&Columns) -> &Spanned<String>| {
        let (name, span) = column(columns?).get()?;
        if name.parse() == Ok(0_u64) {
            cx.report(
                span,
                "the first column has the number 1, not 0; write a number from 1",
            );
        }
        Some(name.clone())
    };
    let meanings = phase.operations.get().map(|(entries, _)| &entries.0);
    let meanings = meanings.into_iter().flatten();
    let meanings = meanings.filter_map(|(word, meaning)| {
        let (word, Meaning(operation)) = (word.get()?.0, meaning.get()?.0);
        Some((word.clone(), *operation))
    });
    TraceColumns {
        key: column(|columns| &columns.key).unwrap_or_default(),
        time: column(|columns| &columns.time),
        size: column(|columns| &columns.size),
        operation: column(|columns| &columns.operation),
        ttl: column(|columns| &columns.ttl),
        count: column(|columns| &columns.count),
        time_unit: phase.time_unit.get().map(|(unit, _)| *unit),
        operations: meanings.collect(),
    }
}

/// The speed of the replay. By default, requests are sent at their recorded times if the trace has them.
fn speed(written: &Spanned<Speed>, format: &TraceFormat, cx: &Context<'_>) -> Speed {
    match written.get() {
        // Older `kvcache` traces do not contain the times of the requests.
        None if format.has_times() && *format != TraceFormat::Kvcache => Speed::Times(1.0),
        None => Speed::Unpaced,
        Some((speed, span)) => {
            if *speed != Speed::Unpaced && !format.has_times() {
                cx.report(span, "the trace has no times; write speed: as_fast_as_possible, or for a CSV trace name the column with \
                    the times, as in columns: { key: 2, time: 1 }");
            }
            *speed
        }
    }
}

fn operations(phase: &syntax::Replay, cx: &Context<'_>) -> Vec<Operation> {
    let follow = match phase.on_miss.get() {
        Some((CommandText(command), _))
            if ["learn", "set"]
                .iter()
                .any(|word| command.eq_ignore_ascii_case(word)) =>
        {
            Some(crate::traffic_commands::on_miss(1))
        }
        Some((CommandText(command), span)) if !command.eq_ignore_ascii_case("nothing") => {
            let known = ["learn", "nothing", "set"];
            cx.report(span, words::unknown("value of `on_miss`", command, &known));
            None
        }
        Some(_) => None,
        None => Some(crate::traffic_commands::on_miss(1)),
    };
    let counted = |(name, effect): (&str, Effect)| Operation {
        name: name.to_owned(),
        share: 0.0,
        effect,
        follow: follow.filter(|_| FILLED.contains(&name)),
        ..Operation::get()
    };
    OPERATIONS.into_iter().map(counted).collect()
}

/// Adds `prefix` to the keys of traces and command templates and to the names of channels, so that a run does not
/// change other keys on the server.
pub(super) fn with_prefix(prefix: &str, mut phases: Vec<Phase>) -> Vec<Phase> {
    if prefix.is_empty() {
        return phases;
    }
    for load in phases.iter_mut().filter_map(Phase::load_mut) {
        let operations = load.operations.iter_mut();
        operations.for_each(|operation| permission::add_prefix(prefix, operation));
        if let Some(recorded) = &mut load.recorded {
            recorded.prefix = prefix.to_owned();
        }
        if let Some(fan_out) = &mut load.fan_out {
            fan_out.channels.name.before.insert_str(0, prefix);
        }
    }
    phases
}
