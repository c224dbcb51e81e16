//! Compares the misses of the simulator's policies with those of libCacheSim 0.3.5 on a generated trace.

use std::collections::HashMap;

use eviction::{EvictionPolicy, PolicyName, PolicyParameters, Rng, SimulatedEviction, UsePolicy};

/// The keys of 100,000 requests. Some keys are more popular than others, popularity changes slowly, and every eighth key is
/// requested only once.
fn requests() -> impl Iterator<Item = u64> {
    let mut rng = Rng::new(1);
    (0..100_000_u64).map(move |number| {
        if number.is_multiple_of(8) {
            return u64::MAX - number;
        }
        let popular = rng.below(20_000);
        let popular = rng.below(popular + 1);
        number / 400 + rng.below(popular + 1)
    })
}

/// Counts the misses of a cache with this capacity.
struct Misses(usize);

impl UsePolicy for Misses {
    type Output = f64;

    fn simulated(self, mut policy: impl SimulatedEviction + 'static) -> f64 {
        let (mut numbers, mut len, mut misses) = (HashMap::new(), 0, 0);
        for id in requests() {
            let next = numbers.len() as u32;
            let key = *numbers.entry(id).or_insert(next);
            if policy.contains(key) {
                policy.on_access(key);
                continue;
            }
            misses += 1;
            policy.on_miss(key, 1);
            match len == self.0 {
                true => assert!(policy.evict().is_some()),
                false => len += 1,
            }
            policy.insert(key);
        }
        f64::from(misses)
    }

    fn server(self, _: PolicyName, _: Box<dyn EvictionPolicy>) -> f64 {
        unreachable!("libCacheSim does not have the policies of Redis")
    }
}

#[test]
fn miss_ratios_agree_with_libcachesim() {
    // `cachesim TRACE oracleGeneral POLICY 1000,3000 --ignore-obj-size 1`, in points. W-TinyLFU differs by its sketch: other keys
    // share counters, and these are halved at other times.
    for (policy, expected, tolerance) in [
        ("lru", [81.28, 57.95], 0.01),
        ("fifo", [82.85, 62.97], 0.01),
        ("clock", [80.20, 55.87], 0.01),
        ("sieve", [73.78, 48.03], 0.01),
        ("s3-fifo", [69.86, 47.10], 0.01),
        ("arc", [70.84, 47.17], 0.01),
        ("2q", [72.77, 50.85], 0.01),
        ("lirs", [70.73, 47.13], 0.05),
        ("w-tinylfu", [70.75, 47.33], 2.0),
        ("gdsf", [77.63, 52.00], 0.01),
    ] {
        for (capacity, expected) in [1000, 3000].into_iter().zip(expected) {
            let found = crate::named(policy).create(
                &PolicyParameters::default(),
                capacity as u64,
                Misses(capacity),
            ) / 1000.0;
            assert!(
                (found - expected).abs() <= tolerance,
                "{policy} with {capacity} keys: {found:.3} % instead of {expected} %"
            );
        }
    }
}
