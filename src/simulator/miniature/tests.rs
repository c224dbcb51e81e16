//! Compares miniatures with what arithmetic says about equally popular keys.

use super::*;
use cachebench_formulas::{Class, Shape, Usage};

/// 100 million keys of 1,000 bytes, each of which is read once in 1,000 s.
fn steady(policy: &str, room: u64, usage: Usage) -> Result<Steady, NeverSteady> {
    let shape = Shape {
        memory_bytes: 1000.0,
        ..Shape::default()
    };
    let patterns = [Pattern::new(
        shape,
        usage,
        vec![Class {
            keys: 1e8,
            touches_per_s: 0.001,
            deaths_per_s: 0.0,
        }],
    )];
    let setting = CacheSetting {
        policy: Policy::named(policy).unwrap(),
        size: CacheSize::Keys(room),
        parameters: Default::default(),
    };
    Miniature {
        patterns: &patterns,
        setting,
        server: None,
        empty_bytes: 0.0,
        cycle: None,
        follows_ages: false,
    }
    .steady(ROUGH)
}

#[track_caller]
fn assert_near(found: f64, truth: f64, share: f64) {
    assert!((found / truth - 1.0).abs() < share, "{found} for {truth}");
}

#[test]
fn any_policy_hits_as_often_as_keys_fit_once_the_cache_has_filled() {
    for policy in ["allkeys-lru", "allkeys-lfu", "s3-fifo"] {
        let steady = steady(policy, 40_000_000, Usage::default()).unwrap();
        assert_near(steady.patterns[0].misses_per_s, 60_000.0, 0.01);
        assert_near(steady.used_bytes, 40e9, 0.01);
        assert_near(steady.warm_s, -1000.0 * 0.6_f64.ln(), 0.3);
    }
}

#[test]
fn a_key_that_fits_misses_once_in_its_ttl_and_the_wait_for_its_next_read() {
    let usage = Usage {
        ttl_s: 3000.0,
        ..Usage::default()
    };
    let roomy = steady("allkeys-lru", 80_000_000, usage).unwrap();
    assert_near(roomy.patterns[0].misses_per_s, 1e8 / 4000.0, 0.001);
    assert_near(roomy.keys, 75e6, 0.01);
    // Before the first key expires, 95% of them have been read.
    assert!(steady("noeviction", 96_000_000, usage).is_ok());
    assert_eq!(
        steady("noeviction", 94_000_000, usage).unwrap_err(),
        NeverSteady::RefusesWrites
    );
    assert_eq!(
        steady("volatile-lru", 70_000_000, Usage::default()).unwrap_err(),
        NeverSteady::RefusesWrites
    );
}

/// Each key is stored or deleted every 5,000 s, and 98% of them have been after 3.9 times as long.
#[test]
fn keys_that_are_rarely_stored_take_many_passes_to_get_warm() {
    for sequence_jitter in [None, Some(0.0)] {
        let usage = Usage {
            stores: 0.1,
            deletes: 0.1,
            sequence_jitter,
            ..Usage::default()
        };
        assert_near(
            steady("allkeys-lru", 200_000_000, usage).unwrap().warm_s,
            20_000.0,
            0.25,
        );
    }
}

/// Every second pass hits, but only if all keys of the pass before it fit.
#[test]
fn a_sequence_that_expires_in_waves_needs_room_for_its_peak() {
    let usage = Usage {
        ttl_s: 1050.0,
        sequence_jitter: Some(0.0),
        ..Usage::default()
    };
    let misses = |room| steady("allkeys-lru-exact", room, usage).unwrap().patterns[0].misses_per_s;
    assert_near(misses(101_000_000), 50_000.0, 0.01);
    assert_near(misses(70_000_000), 100_000.0, 0.01);
}

/// LRU evicts after 511 s, in which 40% of the large pattern's keys are read, and 5% of the small one's.
#[test]
fn a_few_keys_beside_millions_have_their_own_hit_ratio_with_its_error() {
    let pattern = |keys, touches_per_s| {
        let shape = Shape {
            memory_bytes: 1000.0,
            ..Shape::default()
        };
        Pattern::new(
            shape,
            Usage::default(),
            vec![Class {
                keys,
                touches_per_s,
                deaths_per_s: 0.0,
            }],
        )
    };
    let patterns = [pattern(1e8, 0.001), pattern(2000.0, 0.0001)];
    let small = of_patterns(&patterns, "allkeys-lru-exact", 40e9)
        .unwrap()
        .patterns[1];
    assert_near(small.misses_per_s, 0.2 * 0.95, 0.015);
    assert_near(small.keys, 100.0, 0.2);
    assert!((1e-4..0.005).contains(&small.error_per_s), "{small:?}");
}
