//! `cachebench record --show`: prints a trace, so that its owner can see what it contains before sharing it.

use std::path::Path;

use serde_json::{Value, json};

use super::exit_code::Exit;
use super::terminal;
use cachebench_support::input::BadInput;
use cachebench_support::{input, mask};
use cachebench_traces::TraceExt as _;
use cachebench_traces::trace::recorded::FILLER;
use cachebench_traces::trace::{Action, Exchange, Format, Outcome, Request, Trace};

/// A longer run of the byte of which stand-ins consist is not printed.
const FILLER_SHOWN_MAX: usize = 8;

/// Prints a line of JSON for each command.
pub(super) fn run(path: &Path) -> anyhow::Result<Exit> {
    let name = path.display().to_string();
    let file = input::open(path).map_err(|error| {
        BadInput(format!(
            "cannot read {name}: {error}; give the path of a trace of cachebench record"
        ))
    })?;
    let bad = |error: cachebench_traces::trace::TraceError| BadInput(error.to_string());
    let mut trace = Trace::of_format(&name, file, &Format::Monitor).map_err(bad)?;
    while let Some((request, exchange)) = trace.next_exchange().map_err(bad)? {
        terminal::result(&mask::in_json(&line(&request, &exchange).to_string()))?;
    }
    trace.gaps().iter().for_each(|gaps| terminal::warning(gaps));
    Ok(Exit::Done)
}

fn line(request: &Request<'_>, exchange: &Exchange<'_>) -> Value {
    let words = match request.action {
        Action::Command(words) => words,
        Action::Access(_) => &[],
    };
    let reply = exchange.reply.map(|reply| {
        json!({
            "outcome": match reply.outcome {
                Outcome::Value => "value",
                Outcome::Zero => "zero",
                Outcome::Nil => "nil",
                Outcome::Error => reply.error.as_str(),
            },
            "bytes": reply.bytes,
            "latency_us": reply.latency_ns / 1000,
            "number": reply.number,
            "sizes": exchange.sizes,
        })
    });
    json!({
        "at_us": request.at_ns / 1000,
        "command": words.iter().map(|word| shown(word)).collect::<Vec<_>>(),
        "connection": exchange.connection,
        "database": request.database,
        "in_script": exchange.is_in_script,
        "reply": reply,
        "round_trip": exchange.round_trip,
    })
}

fn shown(word: &[u8]) -> String {
    let filler = word
        .iter()
        .rev()
        .take_while(|byte| **byte == FILLER)
        .count();
    match filler > FILLER_SHOWN_MAX {
        true => format!(
            "{}<{} bytes>",
            word[..word.len() - filler].escape_ascii(),
            word.len()
        ),
        false => word.escape_ascii().to_string(),
    }
}
