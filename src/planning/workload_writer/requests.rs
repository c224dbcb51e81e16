//! Converts what the touches of a pattern do into the kinds of requests that a key space can have.

use cachebench_formulas::Usage;
use cachebench_model::plan::KeyRequest;

/// Kinds of requests with shares that add up to 1.
pub(super) type Mix = Vec<(KeyRequest, f64)>;

/// Kinds of requests with a lower share are left out.
const SHARE_MIN: f64 = 0.0005;

/// The requests of a key space.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Requests {
    pub(super) later: Mix,
    /// The first request of a new key.
    pub(super) first: Mix,
    /// The share of the reads that restart the TTL.
    pub(super) sliding: f64,
    /// Requests for each touch. Deletions are no touches.
    pub(super) per_touch: f64,
}

impl Requests {
    pub(super) fn of(usage: &Usage) -> Self {
        let has_ttl = usage.ttl_s.is_finite();
        // Without a TTL, all writes do the same.
        let renews = if has_ttl { usage.renews } else { 1.0 };
        // A touch that does not read is a write. Only the stores, writes and restarts beyond those belong to reads.
        let alone = 1.0 - usage.reads;
        let of_reads = |share: f64| (share - alone).max(0.0).min(usage.reads);
        let storing = of_reads(usage.stores);
        let modify = of_reads(usage.updates.min(renews)).min(storing);
        let write = alone.min(renews);
        let sliding = (of_reads(renews) - modify) / (usage.reads - modify).max(f64::MIN_POSITIVE);
        let first_storing = (usage.first_stores + usage.first_reads - 1.0).max(0.0);
        Self {
            later: mix(&[
                (KeyRequest::Read, storing - modify),
                (KeyRequest::Lookup, usage.reads - storing),
                (KeyRequest::Modify, modify),
                (KeyRequest::Write, write),
                (KeyRequest::Update, alone - write),
                (KeyRequest::Delete, usage.deletes),
            ]),
            first: mix(&[
                (KeyRequest::Read, first_storing),
                (KeyRequest::Lookup, usage.first_reads - first_storing),
                (KeyRequest::Write, 1.0 - usage.first_reads),
            ]),
            sliding: if has_ttl { sliding } else { 0.0 },
            per_touch: 1.0 + usage.deletes,
        }
    }
}

fn mix(weights: &[(KeyRequest, f64)]) -> Mix {
    let all: f64 = weights.iter().map(|(_, weight)| weight).sum();
    let kept = weights
        .iter()
        .filter(|(_, weight)| *weight >= SHARE_MIN * all);
    let all: f64 = kept.clone().map(|(_, weight)| weight).sum();
    kept.map(|(request, weight)| (*request, weight / all))
        .collect()
}
