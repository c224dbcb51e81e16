//! Corrects the INFO of hosted services, which put 0 in place of figures that they hide, or have other names for them.

use super::admin_connection::Info;
use cachebench_loadgen::info_fields::InfoFields;

/// Upstash keeps keys on a disk. It evicts or rejects them by these figures, and its `maxmemory` is only that of a cache before it.
const OF_UPSTASH: [(&str, &str); 2] = [
    ("max_data_size", "maxmemory"),
    ("total_data_size", "used_memory"),
];

/// Removes the faked figures from the `fields` of INFO, and gives the real ones their usual names.
pub(super) fn correct(fields: &mut InfoFields) {
    let is_zero = |value: &str| value.bytes().all(|byte| byte == b'0');
    let has_keys =
        |(_, value): &(&str, &str)| value.starts_with("keys=") && !value.starts_with("keys=0");
    if fields.get("run_id").is_some_and(is_zero) {
        fields.remove("run_id");
    }
    if fields.get("used_memory").is_some_and(is_zero)
        && fields.matching("", "").iter().any(has_keys)
    {
        fields.remove("used_memory");
    }
    if fields.get("max_data_size").is_none() {
        return;
    }
    for (own, usual) in OF_UPSTASH {
        if let Some(value) = fields.get(own).map(str::to_owned) {
            fields.set(usual, &value);
        }
    }
    if let (Some(keys), None) = (fields.get("total_keys"), fields.get("db0")) {
        let database = format!("keys={keys},");
        fields.set("db0", &database);
    }
}

/// Returns the part of `maxmemory` that a provider keeps for replication and fragmentation. Azure Cache for Redis shows it beside the
/// limit, and evicts that much earlier.
pub(super) fn reserved_bytes(info: &Info) -> u64 {
    let reserved = |kind: &str| {
        let now = info.count(&format!("{kind}_reservation"));
        now.max(info.count(&format!("{kind}_desired_reservation")))
    };
    reserved("maxmemory").saturating_add(reserved("maxfragmentationmemory"))
}
