//! Advice is written for Redis. Once a source turns out to be of memcached, documents and messages get its counterpart here.

use std::sync::atomic::{AtomicBool, Ordering};

use cachebench_support::words::monitor_risk;

/// A command answers for one cache, and errors arise in crates that know nothing of its sources.
static IS_MEMCACHED: AtomicBool = AtomicBool::new(false);

/// They are replaced in this order. Each is specific enough to be no name of a key or a JSON field.
const COUNTERPARTS: &[(&str, &str)] = &[
    ("To observe that, run", "For a closer estimate, run"),
    ("to observe larger sizes, run", "for a closer estimate, run"),
    ("to observe them, run", "for a closer estimate, run"),
    ("--watch` observes them", "--with-log` improves that"),
    ("redis://HOST --watch", "redis://HOST --with-log --for"),
    ("redis://HOST --monitor", "redis://HOST --with-log"),
    ("redis://HOST:6379", "redis://HOST"),
    ("redis://HOST", "memcached://HOST"),
    (
        "the capture does not show whether evicted keys",
        "a capture shows only in part whether evicted keys",
    ),
    ("capture --watch`", "capture --with-log --for 30m`"),
    ("redis-cli INFO", "stats"),
    ("redis-cli --memkeys", "lru_crawler metadump all"),
    ("report dump.rdb", "report metadump.txt"),
    (
        "give a dump.rdb, or capture with `--rate 1500`, which loads the server more",
        "capture again and compare",
    ),
    ("a dump.rdb", "a metadump"),
    ("`INFO` shows `maxmemory`", "`stats` shows `limit_maxbytes`"),
    ("`INFO stats`", "`stats`"),
    ("`INFO memory`", "`stats`"),
    ("`keyspace_hits`", "`get_hits`"),
    ("`keyspace_misses`", "`get_misses`"),
    ("as INFO ", "as memcached "),
    ("like MEMORY USAGE", "as the size of the items"),
    ("a MONITOR log", "a log"),
    (monitor_risk!(), "A log costs the server CPU time"),
];

pub fn speak_of_memcached() {
    IS_MEMCACHED.store(true, Ordering::Relaxed);
}

pub fn is_memcached() -> bool {
    IS_MEMCACHED.load(Ordering::Relaxed)
}

/// Returns `text` in the words of the user's server.
pub fn worded(text: impl Into<String>) -> String {
    if is_memcached() {
        for_memcached(text.into())
    } else {
        text.into()
    }
}

fn for_memcached(text: String) -> String {
    COUNTERPARTS.iter().fold(text, |text, (redis, memcached)| {
        text.replace(redis, memcached)
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn advice_names_commands_that_work_on_memcached() {
        assert_eq!(
            super::for_memcached("`capture redis://HOST --watch 5m` or `redis-cli INFO`".into()),
            "`capture memcached://HOST --with-log --for 5m` or `stats`"
        );
    }
}
