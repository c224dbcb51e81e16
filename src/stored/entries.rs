//! The results of a phase that a file has as entries of `reads_by_space`, under names that no key space can have. No further ones are
//! added: a new result is a field.

use std::time::Duration;

use cachebench_model::recording::counts::{Lag, Portion};
use cachebench_model::recording::records::{PhaseRecord, Reads};

const FIELDS: &str = "(fields)";
const LOG: &str = "(log)";
const MOVED: &str = "(moved keys)";
const LAG: &str = "(replica lag in microseconds)";

pub(crate) fn has_any(phase: &PhaseRecord) -> bool {
    phase.missing_fields > 0
        || phase.left_out.is_some()
        || phase.moved_keys.is_some()
        || phase.replica_lag.is_some()
}

fn put(phase: &mut PhaseRecord, name: &str, counts: Option<(u64, u64)>) {
    (phase.reads_by_space)
        .extend(counts.map(|(hits, misses)| (name.to_owned(), Reads { hits, misses })));
}

/// Moves the two results into entries that the manual describes, and that programs therefore read.
pub(crate) fn put_documented(phase: &mut PhaseRecord) {
    let missing = std::mem::take(&mut phase.missing_fields);
    put(phase, FIELDS, (missing > 0).then_some((0, missing)));
    let log = phase.left_out.take();
    put(
        phase,
        LOG,
        log.map(|one| (one.all.saturating_sub(one.some), one.some)),
    );
}

pub(crate) fn put_all(phase: &mut PhaseRecord) {
    put_documented(phase);
    let (moved, lag) = (phase.moved_keys.take(), phase.replica_lag.take());
    put(
        phase,
        MOVED,
        moved.map(|one| (one.some, one.all.saturating_sub(one.some))),
    );
    put(
        phase,
        LAG,
        lag.map(|one| (one.mean.as_micros() as u64, one.longest.as_micros() as u64)),
    );
}

/// Moves the entries into their fields.
pub(crate) fn take_all(phase: &mut PhaseRecord) {
    let [fields, log, moved, lag] =
        [FIELDS, LOG, MOVED, LAG].map(|name| phase.reads_by_space.remove(name));
    let portion = |some, entry: Reads| Portion {
        some,
        all: entry.hits.saturating_add(entry.misses),
    };
    let lag = lag.map(|entry| {
        Lag::new(
            Duration::from_micros(entry.hits),
            Duration::from_micros(entry.misses),
        )
    });
    phase.missing_fields = fields.map_or(phase.missing_fields, |entry| entry.misses);
    phase.left_out = log
        .map(|entry| portion(entry.misses, entry))
        .or(phase.left_out);
    phase.moved_keys = moved
        .map(|entry| portion(entry.hits, entry))
        .or(phase.moved_keys);
    phase.replica_lag = lag.or(phase.replica_lag);
}
