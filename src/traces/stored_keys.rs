//! Counts the keys that a replay stores, so that a capacity in keys can be calibrated with it.

use std::collections::HashSet;
use std::ops::ControlFlow;

use crate::Traces;
use crate::key_uses::key_uses;
use cachebench_model::plan::Load;
use cachebench_traffic::belady::Use;

/// Maximum number of requests that are read from a trace to find its keys. This takes up to 150 MiB of memory.
const SCANNED_MAX: u64 = 1 << 23;

/// How many keys the start of a trace writes, and with how many requests.
pub struct Stored {
    pub keys: u64,
    pub requests: u64,
    /// Number of requests until the wanted number of keys is stored, or all requests if there are fewer keys.
    pub requests_for_wanted: u64,
}

/// Reads the trace until it has written twice the wanted number of keys. Returns `None` if the phase replays no trace,
/// or if the trace writes no keys.
pub fn stored_keys(load: &Load, traces: &Traces, wanted: u64) -> Option<Stored> {
    let recorded = load.recorded.as_deref()?;
    let fills = load.operations.first()?.follow.is_some();
    let most = load.until.count().unwrap_or(u64::MAX).min(SCANNED_MAX);
    let mut trace = traces.open(recorded).ok()?;
    let (mut keys, mut requests, mut enough) = (HashSet::new(), 0, None);
    // If the trace is damaged, the run says so.
    let _ = trace.for_each_replayed(|request| {
        if requests >= most || keys.len() as u64 >= wanted.saturating_mul(2) {
            return ControlFlow::Break(());
        }
        key_uses(request, &mut |one| {
            if one.used == Some(Use::Write) || one.used == Some(Use::Read) && fills {
                keys.insert(one.id);
            }
        });
        requests += 1;
        if keys.len() as u64 >= wanted {
            enough.get_or_insert(requests);
        }
        ControlFlow::Continue(())
    });
    (!keys.is_empty()).then(|| Stored {
        keys: keys.len() as u64,
        requests,
        requests_for_wanted: enough.unwrap_or(requests),
    })
}
