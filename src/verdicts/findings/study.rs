//! Ranks eviction policies over several traces, by the misses that they save relative to FIFO.

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_workload::simulated_policy::BELADY;

/// The policy with which all others are compared.
pub const REFERENCE: &str = "fifo";

/// The result of one policy on one trace at one size.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct StudyRow {
    /// The path of the trace.
    pub trace: String,
    /// The policy with its parameters.
    pub policy: String,
    /// The size in words, such as `10% of the keys`.
    pub size: String,
    /// The capacity of the cache in keys; null if it is in bytes.
    pub capacity_keys: Option<u64>,
    /// The capacity of the cache in bytes; null if it is in keys.
    pub capacity_bytes: Option<u64>,
    /// The number of reads.
    pub reads: u64,
    /// The number of reads that missed.
    pub misses: u64,
    /// `misses` divided by `reads`.
    pub miss_ratio: f64,
    /// The same for the bytes of the values; null if they are unknown.
    pub byte_miss_ratio: Option<f64>,
    /// The number of writes that the cache refused.
    pub refused_writes: u64,
}

/// One policy at one size, over all traces.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Standing {
    /// The size in words.
    pub size: String,
    /// The policy with its parameters.
    pub policy: String,
    /// The mean of its reductions. Each is FIFO's misses minus its own, divided by the larger of the two.
    pub mean_reduction: f64,
    /// Its smallest reduction.
    pub worst_reduction: f64,
    /// On how many traces no policy but `belady` had fewer misses.
    pub traces_won: usize,
    /// Whether it competes. The optimum does not, and neither does a policy that refused writes on any trace.
    pub is_ranked: bool,
    #[serde(skip)]
    pub traces: Vec<String>,
    #[serde(skip)]
    pub reductions: Vec<f64>,
}

/// Between -1 and 1, so that one bad trace does not decide the mean (Yang et al., "FIFO Queues are All You Need for Cache Eviction").
fn reduction(of_fifo: u64, misses: u64) -> f64 {
    (of_fifo as f64 - misses as f64) / of_fifo.max(misses).max(1) as f64
}

/// By size, with the best policy first, and those that refused writes last.
pub fn standings(results: &[StudyRow]) -> Vec<Standing> {
    let has_refused = |size: &str, policy: &str| {
        results
            .iter()
            .any(|row| row.refused_writes > 0 && row.size == size && row.policy == policy)
    };
    let is_ranked = |row: &StudyRow| row.policy != BELADY && !has_refused(&row.size, &row.policy);
    let mut all: Vec<Standing> = Vec::new();
    for rivals in results.chunk_by(|a, b| a.trace == b.trace && a.size == b.size) {
        let Some(fifo) = rivals.iter().find(|row| row.policy == REFERENCE) else {
            continue;
        };
        let fewest = rivals
            .iter()
            .filter(|row| is_ranked(row))
            .map(|row| row.misses)
            .min();
        for row in rivals {
            let known = all
                .iter()
                .position(|standing| standing.size == row.size && standing.policy == row.policy);
            let place = known.unwrap_or_else(|| {
                all.push(Standing {
                    size: row.size.clone(),
                    policy: row.policy.clone(),
                    is_ranked: is_ranked(row),
                    ..Standing::default()
                });
                all.len() - 1
            });
            all[place]
                .reductions
                .push(reduction(fifo.misses, row.misses));
            all[place].traces.push(row.trace.clone());
            all[place].traces_won +=
                usize::from(all[place].is_ranked && Some(row.misses) == fewest);
        }
    }
    for standing in &mut all {
        standing.mean_reduction =
            standing.reductions.iter().sum::<f64>() / standing.reductions.len() as f64;
        standing.worst_reduction = standing.reductions.iter().copied().fold(1.0, f64::min);
    }
    for of_size in all.chunk_by_mut(|a, b| a.size == b.size) {
        of_size.sort_by(|a, b| b.mean_reduction.total_cmp(&a.mean_reduction));
        of_size.sort_by_key(|one| has_refused(&one.size, &one.policy));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_policy_that_refused_writes_on_one_trace_wins_none() {
        let row = |(trace, policy, misses, refused_writes): (&str, &str, u64, u64)| StudyRow {
            trace: trace.to_owned(),
            policy: policy.to_owned(),
            misses,
            refused_writes,
            ..StudyRow::default()
        };
        let on_a = [
            ("a", "fifo", 100, 0),
            ("a", "lru", 80, 0),
            ("a", "volatile-ttl", 50, 7),
        ];
        let on_b = [
            ("b", "fifo", 100, 0),
            ("b", "lru", 90, 0),
            ("b", "volatile-ttl", 50, 0),
        ];
        let all = standings(&Vec::from_iter(on_a.into_iter().chain(on_b).map(row)));
        let places = Vec::from_iter(
            all.iter()
                .map(|one| (one.policy.as_str(), one.is_ranked, one.traces_won)),
        );
        assert_eq!(
            places,
            [
                ("lru", true, 2),
                ("fifo", true, 0),
                ("volatile-ttl", false, 0)
            ]
        );
    }
}
