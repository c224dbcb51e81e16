//! The end of a sample: looks for the large keys that it has missed.

use std::time::Duration;

use cachebench_capture::large_keys::Search;
use cachebench_capture::topology::Topology;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Endpoint;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::Capture;

use super::logs::Logs;
use crate::command_line::terminal;

/// Enough for some hundred thousand keys, however short the sample was.
const LENGTH_MIN: Duration = Duration::from_secs(10);

/// It begins with the keys that the `logs` name most often. A failure is a remark, because the sample is of use without the search.
pub(super) fn find(
    capture: &mut Capture,
    (endpoint, topology): (&Endpoint, &Topology),
    logs: &Logs,
    sampled_for: Duration,
    interrupt: &StopFlag,
) {
    let was_harmed = topology.is_disturbed()
        || capture
            .log_cost
            .is_some_and(|cost| cost.slowed_to.is_some());
    let Some(mut search) =
        Search::new(topology, capture, logs.names.as_ref()).filter(|_| !interrupt.is_stopped())
    else {
        return;
    };
    let mut result = search.among(&logs.most_named, endpoint.database);
    if let Some(bytes) = search
        .unexplained_bytes()
        .filter(|_| result.is_ok() && !was_harmed)
    {
        let length = sampled_for.saturating_mul(2).max(LENGTH_MIN);
        terminal::note(&format!(
            "The sample does not explain {}. Searching for large keys with SCAN and one MEMORY USAGE per key, for up to {} and with at \
             most a tenth of the server's time. Ctrl-C ends this and keeps the sample.",
            format::bytes(bytes as f64),
            format::seconds(length.as_secs_f64())
        ));
        result = search.scan(endpoint.database, length, interrupt);
    }
    if let Some(list) = search.into_list() {
        terminal::note(&format!("Large keys, whose names are not saved: {list}."));
    }
    if let Err(error) = result {
        capture.sample.remarks.push(format!(
            "Large keys may be missing, because the search for them failed: {error}"
        ));
    }
}
