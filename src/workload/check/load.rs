//! Settings that phases of several kinds have in common: clients, pipeline, and the end of the phase.

use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::{Count, PositiveDuration};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::limits;
use cachebench_model::plan::{ArgumentPart, Load, Operation, PhaseEnd, Rate, parts};
use cachebench_support::words;

/// The name of a phase, and its position in the file.
pub(super) type Named<'a> = (&'a str, Span);

/// When a phase ends: after the number of requests and the time in the file, whichever comes first. If the file gives
/// neither, the phase ends with the last step of its changing rate, or else after `default_count` requests.
pub(super) fn until(
    (count, for_): (&Spanned<Count>, &Spanned<PositiveDuration>),
    default_count: Option<u64>,
    pace: &Rate,
    (name, span): Named<'_>,
    cx: &Context<'_>,
) -> PhaseEnd {
    let given = (
        count.get().map(|(Count(count), _)| *count),
        for_.get().map(|(PositiveDuration(time), _)| *time),
    );
    let until = match (given, pace) {
        ((Some(count), Some(elapsed)), _) => PhaseEnd::Either { count, elapsed },
        ((Some(count), None), _) => PhaseEnd::Count(count),
        ((None, Some(elapsed)), _) => PhaseEnd::Elapsed(elapsed),
        ((None, None), Rate::Profile(stretches)) => {
            PhaseEnd::Elapsed(stretches.iter().map(|stretch| stretch.length).sum())
        }
        ((None, None), _) => {
            if default_count.is_none() && !count.is_written() && !for_.is_written() {
                let message = format!(
                    "`{name}` has no end; write a time or a number of requests, as in for: 30s or count: 100k"
                );
                cx.report(span, message);
            }
            PhaseEnd::Count(default_count.unwrap_or(1))
        }
    };
    crate::rate::ended_by(pace, until)
}

/// Reports a phase whose values in flight need too much memory. `largest_value` is in bytes.
pub(super) fn check_bytes_in_flight(load: &Load, largest_value: u64, span: Span, cx: &Context<'_>) {
    let requests = u64::from(load.clients) * u64::from(load.pipeline);
    let carrying = load.operations.iter().filter(|sent| carries_values(sent));
    let carried = carrying.map(|sent| sent.values().max(sent.keys()).max(1));
    let values = u64::from(carried.max().unwrap_or(0));
    let bytes = requests.saturating_mul(values.saturating_mul(largest_value));
    let longest = load.operations.iter().map(text_bytes).max().unwrap_or(0);
    if requests.saturating_mul(longest) > limits::BYTES_IN_FLIGHT {
        let [longest, most] = [longest, limits::BYTES_IN_FLIGHT].map(words::bytes);
        let message = format!(
            "{requests} commands of {longest} each can be in flight, which need more than {most} of memory; lower `pipeline` or `clients`"
        );
        cx.report(span, message);
    }
    if bytes > limits::BYTES_IN_FLIGHT {
        let [largest, bytes, most] =
            [largest_value, bytes, limits::BYTES_IN_FLIGHT].map(words::bytes);
        let clients = words::counted(load.clients.into(), "client");
        let pipeline = words::counted(load.pipeline.into(), "request");
        let values = words::counted(values, "value");
        let message = format!(
            "the values in flight need {bytes} of memory ({clients} with {pipeline} each, and {values} of {largest} per request); the maximum is {most}: lower `pipeline` or `clients`"
        );
        cx.report(span, message);
    }
}

/// A command such as BITFIELD or STRLEN neither sends a value nor gets one back.
fn carries_values(operation: &Operation) -> bool {
    let may_return =
        |command: &Command| command.has(Flag::Scripting) || command.returns(|_| true).is_some();
    operation.values() > 0 || Command::named(operation.command()).is_none_or(may_return)
}

/// The length of the constant texts in a command.
fn text_bytes(operation: &Operation) -> u64 {
    let length = |part: &ArgumentPart| match part {
        ArgumentPart::Text(text) => cachebench_model::plan::text_bytes::bytes(text).len() as u64,
        _ => 0,
    };
    parts(&operation.words).map(length).sum()
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_commands_that_carry_values_count_as_bytes_in_flight() {
        let is_accepted = |command| {
            let phase = format!("mix: {{ operations: '{command}', clients: 200, count: 999 }}");
            crate::parse(&format!(
                "keys: 1\nvalues: {{ fixed: 100mb }}\nphases: [ {phase} ]"
            ))
            .is_ok()
        };
        let commands = [
            "BITFIELD {key} INCRBY i5 7 1",
            "STRLEN {key}",
            "GET {key}",
            "APPEND {key} {value}",
        ];
        assert_eq!(commands.map(is_accepted), [true, true, false, false]);
    }
}
