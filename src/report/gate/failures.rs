//! The names and details of the checks for failures in the result of a gate: errors, damaged values, lost writes and deliveries, and missing replies.

use super::in_variant;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format::count;
use cachebench_verdicts::gate::ab::wrong_nils::WrongNils;
use cachebench_verdicts::gate::failures::{Failed, Failure, FailureGate, Unexpected};
use cachebench_verdicts::gate::unanswered::UnansweredGate;

/// Maximum number of kinds of errors that a check names.
const KINDS_SHOWN: usize = 3;

fn of_all(failed: Failed) -> String {
    format!("{} of {}", count(failed.failed), count(failed.all))
}

/// What has happened, as in `12 of 1,000 requests got an error reply (OOM)`.
fn happened(one: &Unexpected) -> String {
    let kinds: Vec<&str> = one
        .kinds
        .iter()
        .take(KINDS_SHOWN)
        .map(String::as_str)
        .collect();
    let kinds = match kinds.as_slice() {
        [] => String::new(),
        kinds => format!(" ({})", kinds.join(", ")),
    };
    format!("{} {}{kinds}", of_all(one.candidate), one.what)
}

fn advice(name: &str, failed: u64) -> String {
    format!("set a limit, as in --objective \"{name} <= {failed}\"")
}

pub(super) fn unexpected(one: &Unexpected, many: bool) -> (String, String) {
    let baseline = one
        .baseline
        .map(|failed| format!("; baseline: {}", of_all(failed)));
    let detail = format!(
        "{}{}; if that is expected, {}",
        happened(one),
        baseline.unwrap_or_default(),
        advice(&one.name, one.most)
    );
    (in_variant(&one.variant, &one.name, many), detail)
}

pub(super) fn wrong_nils(nils: &WrongNils, many: bool) -> (String, String) {
    let name = format!("{}.misses", nils.phase);
    let detail = format!(
        "{} of {} reads got nil for a stored key, which the baseline has found; no eviction, TTL or deletion explains that; if it is \
             expected, set a limit, as in --objective \"{name} <= N\"",
        count(nils.wrong),
        count(nils.reads)
    );
    (in_variant(&nils.variant, &name, many), detail)
}

/// `has_only_spoilt_speed` says that both servers had the failures, and only under the endless load of the measurement.
pub(super) fn of_contest(gate: &FailureGate, has_only_spoilt_speed: bool) -> (String, String) {
    let (name, what, limit) = match gate.failure {
        Failure::Error => ("errors", "requests got an error reply", "error_rate < 1%"),
        Failure::DamagedValue => (
            "damaged values",
            "values differ from what was written",
            "corrupt < 100",
        ),
    };
    let phase = &gate.phase;
    let when = if has_only_spoilt_speed {
        "while speed was measured, "
    } else {
        ""
    };
    let detail = format!(
        "{when}{} {what}; baseline: {}; if that is expected, set a limit, as in --objective \"{phase}.{limit}\"",
        of_all(gate.candidate),
        of_all(gate.baseline.unwrap_or_default()),
    );
    (format!("{phase}.{name}"), detail)
}

pub(super) fn answered(
    gate: &UnansweredGate,
    recording: &Recording,
    many: bool,
) -> (String, String) {
    let requests = count(gate.requests);
    let excuse = recording.excuse_for_unanswered(&gate.variant, &gate.phases, gate.unanswered);
    let busy = excuse
        .as_ref()
        .map_or(String::new(), |one| format!("; {}", one.text));
    let detail = match gate.unanswered {
        0 => format!("all {requests} requests were answered"),
        unanswered => format!(
            "{} of {requests} requests were not answered (in {}){busy}; if that is expected, set a limit, as in --objective \
                 \"{}.error_rate < 1%\"",
            count(unanswered),
            gate.phases.join(", "),
            gate.phases.first().map_or("PHASE", String::as_str),
        ),
    };
    (in_variant(&gate.variant, "unanswered == 0", many), detail)
}
