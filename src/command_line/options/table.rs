//! The options that change a workload, each with the subcommands that take it.
//!
//! `memtier` takes only `--set`, because it accepts abbreviations of its options, which further names would make ambiguous.

use super::option_values::{self as values, List};
use cachebench_model::limits;
use cachebench_workload::{self as workload, Setting};

/// The definition of an option.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) setting: Setting,
    /// The name with its dashes, and then its aliases.
    pub(super) names: &'static [&'static str],
    pub(super) value_name: &'static str,
    /// Whether the option may be given several times.
    pub(super) is_repeated: bool,
    /// Splits what the user has typed into values in YAML. The check of the workload applies their limits.
    pub(super) parse: fn(&str) -> Result<List<String>, String>,
    /// The subcommands that take the option, in groups with the same help.
    pub(super) helps: &'static [(&'static str, &'static str)],
}

/// Each comment is the help for the subcommands that follow it. `run` stands for `check` and `gate` too.
macro_rules! options {
    ($($setting:ident [$($name:literal)+] $value_name:literal $times:ident $parse:expr => { $($(#[doc = $help:literal])+ $takers:literal)+ })*) => {
        pub(super) const ROWS: &[Row] = &[$(Row {
            setting: Setting::$setting,
            names: &[$($name),+],
            value_name: $value_name,
            is_repeated: $times,
            parse: $parse,
            helps: &[$(($takers, concat!($($help),+))),+],
        }),*];
    };
}

const ONCE: bool = false;
const REPEATED: bool = true;

options! {
    Capacity ["--capacity"] "SIZE,..." REPEATED values::items => {
        /// Size of the cache, for all masters together: a number of keys such as 10k, or bytes such as 64mb; several are compared
        /// [default: as in the workload, or no limit]
        "run bench"
        /// Sizes of the caches, separated by commas: a number of keys such as 14000 or 10k, bytes such as 512mb, or a share of the
        /// footprint such as 10% (of the keys) or 10%bytes [default: the sizes in the workload, or 1% to 100% of the keys; unlimited if a
        /// workload has no size, but has expectations or compares a setting such as `ttl`; for a capture, 0.5, 1 and 2 times today's memory]
        "simulate"
    }
    Policy ["--policy" "--policies"] "POLICY,..." REPEATED values::items => {
        /// Eviction policy, such as allkeys-lfu; several, separated by commas, are compared [default: as in the workload; with a
        /// capacity, allkeys-lru]
        "run bench"
        /// Eviction policies, separated by commas: server policies such as allkeys-lru, allkeys-lfu or allkeys-s3fifo, published ones
        /// such as clock or arc, or belady, the optimal choice. Parameters follow as in s3-fifo:small=20%, and ./mine.lua is a script
        /// [default: the policies of the workload, or allkeys-lru; for a capture, today's policy, LRU and LFU]
        "simulate"
        /// Plan with a different `maxmemory-policy`
        "plan"
    }
    MemoryLike ["--memory-like" "--server"] "SERVER,..." ONCE values::items => {
        /// Make the embedded server count memory like this server, such as redis-8.8 or valkey-9.1, or count its own with
        /// embedded; several are compared [default: as in the workload, or redis-8.2]
        "run bench"
        /// For sizes in bytes, count memory per key as this server does: embedded, redis-7.0 (Debian's build), redis-7.4, redis-8.2,
        /// redis-8.8 or valkey-9.1; several are compared. With payload, only names and values count [default: `memory-like` of a workload, the
        /// most similar one to a spawned server, or redis-8.2]
        "simulate"
        /// Server that will run on the nodes, which determines the memory per key: embedded, redis-7.0 (Debian's build), redis-7.4,
        /// redis-8.2, redis-8.8 or valkey-9.1 [default: the sampled server, or redis-8.2]
        "plan fit"
        /// Count memory per key as this server does: redis-7.0 (Debian's build), redis-7.4, redis-8.2, redis-8.8 or valkey-9.1 [default:
        /// the sampled server, or redis-8.2]
        "tune"
    }
    Masters ["--masters"] "N,..." ONCE |text| values::counts(*limits::MASTERS.end(), text) => {
        /// Make the server that cachebench starts a cluster with this number of masters; several are compared
        "run bench simulate"
        /// Number of masters [default: 3]
        "cluster"
    }
    Keys ["--keys"] "COUNT,..." ONCE values::key_counts => {
        /// Number of keys, such as 1M; several are compared
        "run"
        /// Number of keys that can be read, such as 100M; several are compared. Without a file, this and the following options describe
        /// the workload: reads follow Zipf's law, a miss stores its key, and the answer is that of the warm cache
        "simulate plan tune"
    }
    KeySize ["--key-size"] "BYTES,..." ONCE |text| values::counts(u8::MAX.into(), text) => {
        /// Length of each key name in bytes; several are compared
        "run bench simulate plan tune"
    }
    Type ["--type"] "TYPE,..." ONCE values::items => {
        /// Type of the keys: string, hash, list, set or zset; several are compared
        "run bench simulate plan tune"
    }
    Elements ["--elements"] "N,..." ONCE |text| List::texts(text, workload::count) => {
        /// Number of elements in each hash, list, set or zset, each with the size of --values; several are compared
        "run bench simulate plan tune"
    }
    Values ["--values" "--value-size"] "SIZE,..." ONCE values::sizes => {
        /// Size of values, such as 2kb, or "{ uniform: { min: 100b, max: 4kb } }"; several are compared. For a trace, the size of
        /// the values that it does not show [default: as in the workload, or 100 bytes; with --keys and no file, 1kb]
        "run simulate plan tune"
    }
    Ttl ["--ttl"] "[PATTERN=]TTL,..." REPEATED values::ttls => {
        /// Time to live of the written keys, such as 1h or none, or of some of them, as in 'page:*=10m'. It replaces the TTLs of a
        /// trace or a capture; several for the same keys are compared
        "run bench simulate"
        /// Plan with a different TTL, as in --ttl 'page:*=10m' or 'page:*=none'; may be repeated. Without a pattern, it is for all
        /// keys; for a workload or --keys, it is then today's TTL
        "plan"
        /// Today's time to live of the keys of a workload or of --keys, such as 1h
        "tune"
    }
    Zipf ["--zipf"] "EXPONENT,..." REPEATED values::exponents => {
        /// Exponent of the popularity of the keys, such as 0.99, or 0 for uniform; several are compared
        "run bench"
        /// Exponent of the popularity of the keys, or 0 for uniform; several are compared [default: as in the workload; with --keys and no
        /// file, 0.9, or the one that gives today's --hit-ratio with today's --maxmemory]
        "simulate plan tune"
    }
    Writes ["--writes"] "SHARE,..." ONCE values::items => {
        /// Share of the requests that write their key, such as 10%, apart from the writes after misses; several are compared
        "run bench simulate plan tune"
    }
    Clients ["--clients"] "N,..." ONCE |text| values::counts(limits::CLIENTS, text) => {
        /// Number of clients in every phase that sends requests, at most 10000; several, as in 1,10,100, are compared
        "run"
    }
    Pipeline ["--pipeline"] "N,..." ONCE |text| values::counts(limits::PIPELINE, text) => {
        /// Requests in flight per connection in every phase that sends requests, at most 10000; several are compared
        "run"
    }
    Duration ["--duration"] "TIME" ONCE values::time => {
        /// Length of each measured phase, such as 30s, instead of its `for` and `count`. Warm-ups, and a `save` beside other phases, stay
        /// as they are
        "run simulate"
    }
    Rate ["--rate" "--rps"] "RATE,..." ONCE values::rates => {
        /// Requests per second in each measured phase, over all clients: 10k/s, closed (as many as possible), or any other `rate` of a
        /// workload, such as "{ poisson: 10k/s }"; several plain rates are compared
        "run"
        /// Requests per second of a workload or of --keys, such as 35k/s; several are compared. For a capture, today's rate
        /// at the busiest time [default: taken from the source; with --keys and no file, 10k/s]
        "simulate"
        /// Today's requests per second at the busiest time, such as 35k/s [default: taken from the source]
        "plan tune fit"
    }
    Speed ["--speed"] "SPEED" ONCE values::whole => {
        /// Replay speed of a trace, such as 10x or as_fast_as_possible [default: as fast as possible on the embedded server, whose clock
        /// follows the trace; otherwise as recorded]
        "run"
    }
    Repeat ["--repeat"] "N" ONCE |text| values::count_up_to(limits::REPEAT, text).map(List::of) => {
        /// Number of times that each variant runs; overrides the workload's `repeat`
        "run"
        /// Number of times that each variant runs [default: 1; for two servers, 3]
        "bench"
    }
    Seed ["--seed"] "N" ONCE |text| workload::count(text).map(List::of) => {
        /// Random seed; overrides the workload's `seed`
        "run simulate"
    }
    KeyPrefix ["--key-prefix"] "TEXT" ONCE |text| Ok(List::of(values::quoted(text))) => {
        /// Prefix for all keys on an external server, such as team: for a user whose ACL allows only ~team:*
        "run"
    }
    Path ["--set"] "PATH=VALUE" REPEATED values::whole => {
        /// Change a setting of the workload, for example keys.count=1M or phases.mix.rate=10k/s; PATH= removes it. It wins over the
        /// other options, and may be repeated
        "run simulate plan tune fit"
        /// Change a setting of the workload that --print-workload shows, for example keys.ttl=1h or phases.mix.on_miss=set; may be repeated
        "bench memtier"
    }
}
