//! Questions that change which keys a server evicts if they are repeated, so that a watch must do without them.

use crate::node::Question;
use cachebench_model::{Family, PolicyKind};
use cachebench_targets::{Info, product};

/// Returns such a question, and a remark for the user. `decay_minutes` asks the server for its `lfu-decay-time`.
pub(super) fn harmful_question(
    info: &Info,
    decay_minutes: impl FnOnce() -> Option<u64>,
) -> Option<(Question, &'static str)> {
    let (name, version) = product(info);
    if name == "dragonfly" && info.text("cache_mode") != "store" {
        return Some((
            Question::Ttl,
            "Dragonfly counts PTTL as a use of the key, so the watch has not read TTLs. It may take expired keys for evicted ones, and \
             then overstates what more memory gives.",
        ));
    }
    // Since 9.1, OBJECT FREQ stores the current minute with the counter, and so drops the part of a decay period that has passed.
    let numbers = version
        .split('.')
        .map_while(|number| number.parse::<u32>().ok());
    let restarts_decay = name == "valkey"
        && numbers.ge([9, 1])
        && PolicyKind::of(info.text("maxmemory_policy")).family == Family::Lfu;
    (restarts_decay && decay_minutes().is_none_or(|minutes| minutes > 1)).then_some((
        Question::Frequency,
        "The watch has not read LFU counters, so it cannot compare policies. On this Valkey, reading them stops their decay if \
         `lfu-decay-time` is above 1, and CONFIG GET has either shown such a value or was refused.",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_is_left_out_only_where_it_may_change_evictions() {
        for (fields, minutes, expected) in [
            (
                "valkey_version:9.1.0 maxmemory_policy:allkeys-lfu",
                Some(2),
                Some(Question::Frequency),
            ),
            (
                "valkey_version:10.0.0 maxmemory_policy:volatile-lfu",
                None,
                Some(Question::Frequency),
            ),
            (
                "valkey_version:9.1.0 maxmemory_policy:allkeys-lfu",
                Some(1),
                None,
            ),
            (
                "valkey_version:9.1.0 maxmemory_policy:allkeys-lru",
                Some(2),
                None,
            ),
            (
                "valkey_version:9.0.3 maxmemory_policy:allkeys-lfu",
                Some(2),
                None,
            ),
            (
                "redis_version:8.8.0 maxmemory_policy:allkeys-lfu",
                Some(2),
                None,
            ),
            (
                "dragonfly_version:df-v1.35.0 cache_mode:cache",
                None,
                Some(Question::Ttl),
            ),
            ("dragonfly_version:df-v1.35.0 cache_mode:store", None, None),
        ] {
            let found = harmful_question(&Info::parse(&fields.replace(' ', "\r\n")), || minutes);
            assert_eq!(found.map(|(question, _)| question), expected, "{fields}");
        }
    }
}
