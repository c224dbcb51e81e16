//! The errors of `cachebench plan`: why the data do not allow an answer, and what to do.

use thiserror::Error;

use super::advice::ServerKind;
use cachebench_model::stats::format;
use cachebench_model::{Family, PolicyKind};
use cachebench_support::words::monitor_risk;

/// The data do not allow an answer.
#[derive(Debug, Clone, PartialEq, Error)]
pub enum SizingError {
    /// The traffic factor is out of range.
    #[error(
        "the traffic factor is {0}; it must be from 1 to 100, such as `--traffic 6x` for six times today's traffic"
    )]
    TrafficFactor(f64),
    /// The database limit is not a positive number.
    #[error(
        "the database limit is {0} requests per second; write a number above 0, such as `--database-limit 3k/s`, or leave the \
         option out"
    )]
    DatabaseLimit(f64),
    /// The trace is too short.
    #[error(
        "the source has {} requests, which is too few to predict {traffic_factor} times the traffic; use a trace or workload \
         with at least {} requests",
        format::count(*requests),
        format::count(*needed)
    )]
    TooFewRequests {
        /// Number of requests in the trace.
        requests: u64,
        /// Number of requests that are needed at least.
        needed: u64,
        /// The traffic factor.
        traffic_factor: f64,
    },
    /// The trace has no reads, or so few that none is left with today's share of the requests.
    #[error(
        "the source has {} reads, which is too few to predict a hit ratio; use a trace or workload that contains the reads too",
        format::count(*reads)
    )]
    TooFewReads {
        /// Number of reads in the trace.
        reads: u64,
    },
    /// Too few requests of the trace tell how large their values are.
    #[error(
        "for {} of its keys, the trace does not show how large the values are, which happens with keys that are only read; \
         sample their sizes with `cachebench capture redis://HOST --out keys.json`, and add `--sizes keys.json`",
        format::percent(*unsized_share)
    )]
    NoSizes {
        /// The share of the keys without a size.
        unsized_share: f64,
    },
    /// The number of requests per second is unknown.
    #[error(
        "the source does not say how many requests per second the cache gets today; add this number, such as `--rate 35k/s` (the \
         command `INFO stats` shows it as `instantaneous_ops_per_sec`)"
    )]
    NoRate,
    /// The sampled keys have no idle times.
    #[error(
        "the sampled keys have no idle times{}; an RDB file contains idle times only if its server has an LRU policy, and a \
         running server reports them unless it has an LFU policy or blocks OBJECT. Record the requests as a further source: \
         with MONITOR (`cachebench capture redis://HOST --monitor`), or where that is blocked with the proxy `cachebench record`. \
         With a policy such as `allkeys-lru`, you can add the RDB file of a backup instead. {}",
        with_policy(policy),
        monitor_risk!()
    )]
    NoIdleTimes {
        /// The `maxmemory-policy` of the server; empty if unknown.
        policy: String,
    },
    /// The idle times of the sampled keys are those since the last write.
    #[error(
        "the server has the policy `{policy}`, with which idle times do not show when keys were last read. Record the requests \
         with MONITOR (`cachebench capture redis://HOST --monitor`), and use the new file as the source. {}",
        monitor_risk!()
    )]
    IdleSinceWrite {
        /// The `maxmemory-policy` of the server.
        policy: String,
    },
    /// The sample does not say whether the server evicts keys.
    #[error(
        "the source does not say how many reads miss today and whether the server evicts keys (a dump.rdb never does); add \
         the rate, the hit ratio and the `maxmemory` of the server, as in `--rate 35k/s --hit-ratio 93% --maxmemory 8gb` (0 without \
         a limit). The command `INFO` shows `instantaneous_ops_per_sec` and `maxmemory`; the hit ratio is `keyspace_hits` / \
         (`keyspace_hits` + `keyspace_misses`)"
    )]
    UnknownServer,
    /// The sample does not say how many reads miss.
    #[error(
        "the source does not say how many reads miss today, as when no client has read from the server during the capture; capture \
         the server again while it has its usual traffic, or add its hit ratio, as in `--hit-ratio 93%`. The command `INFO stats` \
         shows what it is computed from: `keyspace_hits` / (`keyspace_hits` + `keyspace_misses`)"
    )]
    UnknownHitRatio,
    /// The sample has too few keys.
    #[error(
        "only {sampled} keys of the sample have an idle time, but a prediction needs at least {needed}; sample a server with \
         more keys, or sample it for longer (`cachebench capture redis://HOST --for 300s`)"
    )]
    TooFewKeys {
        /// Number of sampled keys with an idle time.
        sampled: usize,
        /// Number of keys that are needed at least.
        needed: usize,
    },
    /// The keys were accessed more often than the number of requests allows.
    #[error(
        "according to their idle times, the keys are accessed at least {} times per second, but today's requests are given as {} \
         per second; give the real number of requests, such as `--rate 35k/s`, or capture again if the keys have just been loaded",
        format::estimated_count(*accesses_per_s),
        format::estimated_count(*requests_per_s)
    )]
    RateTooLow {
        /// Today's requests per second according to the user or to the sample.
        requests_per_s: f64,
        /// Number of different keys that were accessed per second.
        accesses_per_s: f64,
    },
    /// No number of nodes can serve the requests.
    #[error(
        "no cluster of the available nodes can serve {} requests per second, because its busiest master would get more than one \
         node can serve; add nodes with higher `requests` and `network` to the price list (`--nodes nodes.csv`), or keep the \
         most popular keys in the application",
        format::estimated_count(*requests_per_s)
    )]
    NoNodes {
        /// Requests per second at the sale.
        requests_per_s: f64,
    },
}

/// Says which `maxmemory-policy` the sampled server has, if that can be why it has no idle times.
fn with_policy(policy: &str) -> String {
    match policy.is_empty() || PolicyKind::of(policy).family == Family::Lru {
        true => String::new(),
        false => format!(", because the server has the policy `{policy}`"),
    }
}

/// The highest traffic factor for which an answer is computed.
const TRAFFIC_FACTOR_MAX: f64 = 100.0;

impl SizingError {
    /// The message for a kind of server. `Display` gives that for Redis.
    pub fn text(&self, kind: ServerKind) -> String {
        if kind == ServerKind::Redis {
            return self.to_string();
        }
        let (lack, other_way) = match self {
            Self::NoSizes { .. } => ("how large the values are", "add a metadump".to_owned()),
            Self::NoRate => (
                "how many requests per second the cache gets",
                "add `stats` or a rate such as `--rate 35k/s`".to_owned(),
            ),
            Self::UnknownServer => (
                "how many reads miss and whether the server evicts",
                "add `stats` or figures such as `--hit-ratio 93% --maxmemory 8gb`".to_owned(),
            ),
            Self::UnknownHitRatio => (
                "how many reads miss",
                "add a hit ratio such as `--hit-ratio 93%`".to_owned(),
            ),
            Self::TooFewKeys { sampled, needed } => (
                "enough keys",
                format!("give a metadump with at least {needed} keys instead of {sampled}"),
            ),
            _ => return self.to_string(),
        };
        format!(
            "the source does not show {lack}; {other_way}, or run `cachebench capture {} --out keys.json` while the server has its usual keys and traffic",
            kind.url()
        )
    }

    /// Returns an error if the traffic factor is out of range.
    pub(crate) fn check_traffic_factor(factor: f64) -> Result<(), SizingError> {
        let is_valid = (1.0..=TRAFFIC_FACTOR_MAX).contains(&factor);
        if is_valid {
            Ok(())
        } else {
            Err(Self::TrafficFactor(factor))
        }
    }
}
