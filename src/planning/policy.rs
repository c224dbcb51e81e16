//! Tells how much the hit ratio of `cachebench plan` depends on the eviction policy: LRU, for which it is computed, or LFU.

use cachebench_model::plan::{Action, PhaseEnd, Plan};
use cachebench_model::stats::format;
use cachebench_simulator::{CacheSize, Policy, simulate, variants};
use cachebench_sizing::answer::Answer;
use cachebench_traces::Traces;

/// Larger caches are simulated with a sample of about this number of keys.
const SAMPLED_KEYS: f64 = 100_000.0;
/// Only this number of requests of each phase is simulated.
const REQUESTS_MAX: u64 = 1_000_000;
/// There is no note if the misses of the two policies differ by less than this share.
const DIFFERENCE_MIN: f64 = 0.05;

/// Returns a note if an LFU policy has clearly more or fewer misses than LRU with today's requests, which `plan` describes. The
/// simulated caches have the size at which LRU reaches the hit ratio of the ordered cache today. There is no note if all keys fit into
/// the ordered cache, because the policy does not matter then.
pub fn note(plan: &Plan, traces: &Traces, answer: &Answer) -> Option<String> {
    // Other policies keep keys that these two would delete, or are a part of the answer already.
    let policy = answer.question.policy.as_str();
    if policy != "allkeys-lru" {
        return None;
    }
    let ordered = answer.order.hit_ratio.value;
    let mut points = answer.today.points.iter();
    let size = points.find(|point| point.hit_ratio.value >= ordered)?.keys;
    let [lru, lfu] = miss_ratios(plan, traces, size, answer.basis.keys)?;
    let change = lfu / lru - 1.0;
    if !change.is_finite() || change.abs() < DIFFERENCE_MIN {
        return None;
    }
    let advice = match change < 0.0 {
        true => {
            "With `maxmemory-policy allkeys-lfu`, the hit ratio will probably be higher than predicted"
        }
        false => "`maxmemory-policy allkeys-lru` is the better choice",
    };
    Some(format!(
        "The answer was computed for an LRU policy. With today's requests, allkeys-lfu has {} misses than allkeys-lru in a cache with \
         this hit ratio. {advice}. Both policies also delete keys without a TTL.",
        match change < 0.0 {
            true => format!("{} fewer", format::percent(-change)),
            false => format!("{} more", format::percent(change)),
        }
    ))
}

/// Returns the miss ratios of Redis's LRU and LFU policies in caches for `size` of the `keys` keys of `plan`.
fn miss_ratios(plan: &Plan, traces: &Traces, size: f64, keys: u64) -> Option<[f64; 2]> {
    let share = (SAMPLED_KEYS / keys as f64).min(1.0);
    let policies = ["allkeys-lru", "allkeys-lfu"].map(Policy::named);
    let policies: Vec<Policy> = policies.into_iter().collect::<Result<_, _>>().ok()?;
    let mut plan = Plan {
        expect: Vec::new(),
        compared: None,
        ..plan.clone()
    };
    for phase in &mut plan.phases {
        if let Action::Load(load) = &mut phase.action
            && load.until.count() > Some(REQUESTS_MAX)
        {
            load.until = PhaseEnd::Count(REQUESTS_MAX);
        }
    }
    let sizes = [CacheSize::Keys(size.ceil() as u64)];
    let settings = variants::choose(&mut plan, traces, None, &policies, &sizes, share).ok()?;
    let recording = simulate(&plan, traces, &settings, share, Vec::new()).ok()?;
    let ratio = |place: usize| {
        let reads = recording.variants.get(place)?.reads();
        Some(reads.misses as f64 / (reads.hits + reads.misses).max(1) as f64)
    };
    Some([ratio(0)?, ratio(1)?])
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_sizing::answer::{CurvePoint, Estimate};
    use cachebench_sizing::fixture;
    use cachebench_workload as workload;

    /// Returns the note for a cache with room for 500 of 5,000 keys, in which LRU reaches the hit ratio of the order.
    fn note_for(phases: &str) -> Option<String> {
        let yaml = format!("keys: {{ count: 5000 }}\nphases: [ {phases} ]");
        let plan = workload::parse(&yaml).unwrap();
        let mut answer = fixture::answer();
        answer.basis.keys = 5000;
        answer.question.policy = "allkeys-lru".to_owned();
        answer.today.points = vec![CurvePoint {
            memory_bytes: 1e6,
            keys: 500.0,
            hit_ratio: Estimate {
                value: 1.0,
                low: 1.0,
                high: 1.0,
            },
        }];
        note(&plan, &Traces::default(), &answer)
    }

    #[test]
    fn a_policy_with_fewer_misses_is_named() {
        let popular = "read: { keys: { zipfian: { exponent: 0.9 } }, count: 50k, on_miss: set }";
        let note = note_for(popular).unwrap();
        assert!(
            note.contains("% fewer misses than allkeys-lru") && note.contains("higher than"),
            "{note}"
        );
        let even = "read: { keys: uniform, count: 50k, on_miss: set }";
        assert_eq!(note_for(even), None);
    }
}
