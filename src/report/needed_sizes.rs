//! The sentence that says how much memory an objective needs, for simulations and for captures.

use cachebench_model::stats::format;

/// Such as `95% hits`.
pub(super) fn hits(ratio: f64) -> String {
    format!("{}% hits", (1e6 * ratio).round() / 1e4)
}

/// The name of a policy in a sentence.
pub(super) fn policy(name: &str) -> &str {
    match name {
        "allkeys-lru" => "LRU",
        "allkeys-lfu" => "LFU",
        "lru" => "exact LRU",
        other => other,
    }
}

/// A size with the `settings` that set its variant apart, if there are any.
pub(super) fn with(size: &str, settings: &str) -> String {
    match settings {
        "" => size.to_owned(),
        _ => format!("{size} with {settings}"),
    }
}

/// The share of one master in the memory of all.
pub(super) fn per_master(bytes: u64, masters: u64) -> String {
    format::bytes(bytes as f64 / masters.max(1) as f64)
}

/// Each of the `needs` is a size with its text, such as `7.4 GiB with LFU`. The smallest is named first.
pub(super) fn sentence(goal: &str, mut needs: Vec<(u64, String)>, masters: u64) -> String {
    needs.sort_by_key(|(size, _)| *size);
    let needs = Vec::from_iter(needs.into_iter().map(|(_, text)| text)).join(", or ");
    match masters {
        0 | 1 => format!("For {goal} you need {needs}."),
        _ => format!("For {goal} you need {needs}, on each of the {masters} masters."),
    }
}
