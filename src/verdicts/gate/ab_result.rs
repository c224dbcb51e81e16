//! The result of an interleaved A/B test: the servers, the measurements and the decision.

use schemars::JsonSchema;
use serde::Serialize;

use super::ab::{Judgement, Rules, Samples};
use cachebench_model::recording::records::{Machine, Outcome, Reads, Server};

/// The result of the interleaved A/B test of one phase of one variant.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct AbResult {
    /// Whether the A/B test was completed, was interrupted by the user, or failed. It is complete when it has reached a
    /// verdict or the maximum number of measurements.
    pub outcome: Outcome,
    /// The server that is the baseline, with its version and configuration.
    pub baseline: Server,
    /// The server that is the candidate, with its version and configuration.
    pub candidate: Server,
    /// The machine that ran the load generator.
    pub machine: Machine,
    /// Name of the workload's phase whose requests both servers got.
    pub phase: String,
    /// Label of the workload's variant whose server directives were used.
    #[serde(rename = "cell")]
    pub variant: String,
    /// Length in seconds of the time slices in which the servers get load alternately.
    pub slice_s: f64,
    /// The verdicts on the candidate, and whether the machine was quiet enough for the test.
    pub judgement: Judgement,
    /// The rules by which the test was judged.
    #[serde(skip)]
    pub rules: Rules,
    /// The measurements of all servers over short periods, in time order.
    pub samples: Vec<Samples>,
    /// The state of the caches after each replay of a trace. Every replay starts from the beginning of the trace, with
    /// fresh servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replays: Vec<Replayed>,
    /// Whether the time limit has ended the test.
    pub is_out_of_time: bool,
    /// Whether baseline and candidate are one server, so that only their speed can be compared.
    pub is_one_server: bool,
    /// A warning for each shared server that evicted keys during the test.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub evictions: Vec<String>,
    /// A warning for each server whose requests were held back to protect the keys of others.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub held_back: Vec<String>,
}

/// A replay of a trace in which all servers got the same requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Replayed {
    /// Number of requests that each server got.
    pub requests: u64,
    /// Whether the replay covered all requests that the workload asks for.
    pub is_whole: bool,
    /// Hits, misses, keys and memory of the baseline after the replay.
    pub baseline: CacheFigures,
    /// Hits, misses, keys and memory of the candidate after the replay.
    pub candidate: CacheFigures,
}

/// The state of a server's cache after the replay of a trace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CacheFigures {
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Number of keys in the cache after the replay, if the server reports it.
    pub keys: Option<u64>,
    /// Memory used by the server after the replay in bytes, if the server reports it.
    pub used_memory_bytes: Option<u64>,
    /// Number of keys evicted during the replay, if the server reports it.
    pub evicted_keys: Option<u64>,
}

impl CacheFigures {
    /// Share of reads that found their key; `None` if there were no reads.
    #[must_use]
    pub fn hit_ratio(&self) -> Option<f64> {
        let (hits, misses) = (self.hits, self.misses);
        Reads { hits, misses }.hit_ratio()
    }
}
