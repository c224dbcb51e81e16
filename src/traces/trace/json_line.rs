//! Shows a recorded command with its reply as a line of JSON.

use serde_json::json;

use super::recorded::FILLER;
use super::{Action, Exchange, Outcome, Request};

/// A longer run of the byte of which stand-ins consist is not printed.
const FILLER_SHOWN_MAX: usize = 8;

pub fn json_line(request: &Request<'_>, exchange: &Exchange<'_>) -> String {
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
    .to_string()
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
