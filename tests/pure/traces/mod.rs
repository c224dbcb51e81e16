//! Tests complete real traces, which are not part of the project. `CACHEBENCH_TRACES` is their folder; the default is
//! `../shared/traces`. If they are missing, the test prints that it is skipped.

mod sizing;

use std::collections::HashMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use cachebench_model::plan::TraceFormat as Format;
use cachebench_simulator::{CacheSetting, CacheSize, Policy, simulate};
use cachebench_traces::trace::{Action, Key, Trace};
use cachebench_traffic::belady::{Cache, ExistingKeys, Use, optimal_hits};
use cachebench_workload as workload;
use eviction::PolicyParameters;

const CACHE: Cache = Cache {
    room: 14_000,
    fills: true,
};

fn traces() -> Option<PathBuf> {
    let beside = || PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../shared/traces");
    let folder = std::env::var_os("CACHEBENCH_TRACES").map_or_else(beside, PathBuf::from);
    folder.is_dir().then_some(folder)
}

/// Returns the keys that a trace requests, as numbers in the order of their first appearance, and the number of
/// different keys.
fn keys(path: PathBuf) -> (Vec<u32>, usize) {
    let name = path.display().to_string();
    let mut trace = Trace::new(&name, File::open(path).unwrap(), &Format::OracleGeneral).unwrap();
    let mut numbers = HashMap::new();
    let mut keys = Vec::new();
    while let Some(request) = trace.next().unwrap() {
        let Action::Access(access) = request.action else {
            panic!("a command in oracleGeneral")
        };
        let Key::Id(id) = access.key else {
            panic!("a name in oracleGeneral")
        };
        let fresh = numbers.len() as u32;
        keys.push(*numbers.entry(id).or_insert(fresh));
    }
    (keys, numbers.len())
}

/// The expected numbers of misses are those of libCacheSim 0.3.5 for a cache without keys at the start.
#[test]
fn simulated_caches_have_the_same_misses_as_in_another_simulator() {
    let Some(folder) = traces() else {
        println!("SKIPPED: the real traces are not here (set CACHEBENCH_TRACES)");
        return;
    };
    let capacities = [1000, 5000, 14_000, 30_000, 70_000];
    let expected = [
        ("lru", [358_717, 266_759, 207_906, 174_329, 151_074]),
        ("fifo", [385_756, 291_887, 231_589, 194_534, 163_361]),
        ("clock", [358_394, 266_513, 208_622, 176_627, 151_935]),
        ("sieve", [345_097, 249_360, 198_304, 171_398, 151_757]),
        ("s3-fifo", [327_709, 232_187, 188_416, 167_768, 151_328]),
        ("arc", [353_482, 254_043, 201_778, 170_314, 150_708]),
    ];
    let trace = folder.join("twitter_c52_1m.oracleGeneral.zst");
    for (policy, misses) in expected {
        let settings = capacities.map(|keys| CacheSetting {
            policy: Policy::named(policy).unwrap(),
            size: CacheSize::Keys(keys),
            parameters: PolicyParameters::default(),
        });
        assert_eq!(simulated(&trace, &settings, 1.0), misses, "{policy}");
    }
}

#[test]
fn a_tenth_of_the_keys_predicts_the_misses_of_all() {
    let Some(folder) = traces() else {
        println!("SKIPPED: the real traces are not here (set CACHEBENCH_TRACES)");
        return;
    };
    let trace = folder.join("twitter_c52_1m.oracleGeneral.zst");
    let setting = |policy| CacheSetting {
        policy: Policy::named(policy).unwrap(),
        size: CacheSize::Keys(14_000),
        parameters: PolicyParameters::default(),
    };
    let settings = ["lru", "s3-fifo", "arc"].map(setting);
    let (all, sampled) = (
        simulated(&trace, &settings, 1.0),
        simulated(&trace, &settings, 0.1),
    );
    for (all, sampled) in all.into_iter().zip(sampled) {
        assert!(all.abs_diff(sampled) < 10_000, "{all} {sampled}");
    }
}

/// Returns the misses of simulated caches with the requests of a trace. `share` is the share of the keys that are simulated.
fn simulated(trace: &Path, caches: &[CacheSetting], share: f64) -> Vec<u64> {
    let yaml = format!(
        "phases: [ replay: {{ file: {}, format: oracle_general, on_miss: set }} ]",
        trace.display()
    );
    let mut plan = workload::parse(&yaml).unwrap();
    plan.variants = vec![plan.variants[0].clone(); caches.len()];
    let recording = simulate(&plan, &Default::default(), caches, share, Vec::new()).unwrap();
    let variants = recording.variants.iter();
    variants
        .map(|variant| variant.repetitions[0].phases[0].misses)
        .collect()
}

/// The expected numbers of misses are those of libCacheSim 0.3.5.
#[test]
fn caches_with_a_size_in_bytes_have_the_same_misses_as_in_another_simulator() {
    let Some(folder) = traces() else {
        println!("SKIPPED: the real traces are not here (set CACHEBENCH_TRACES)");
        return;
    };
    let settings = [1 << 18, 1 << 20, 4 << 20, 8 << 20, 16 << 20].map(|bytes| CacheSetting {
        policy: Policy::named("lru").unwrap(),
        size: CacheSize::Bytes {
            bytes,
            server: None,
        },
        parameters: PolicyParameters::default(),
    });
    let misses = simulated(
        &folder.join("twitter_c52_1m.oracleGeneral.zst"),
        &settings,
        1.0,
    );
    assert_eq!(misses, [347_884, 268_703, 192_013, 165_235, 148_310]);
}

/// The expected values were not computed by cachebench. They are in the README of the traces, or come from the Belady
/// policy in libCacheSim.
#[test]
fn real_traces_have_the_published_statistics() {
    let Some(folder) = traces() else {
        println!("SKIPPED: the real traces are not here (set CACHEBENCH_TRACES)");
        return;
    };
    for (file, requests, objects, ideal_misses) in [
        (
            "twitter_c52_1m.oracleGeneral.zst",
            1_000_000,
            143_542,
            Some(0.1504),
        ),
        ("cache2k_web12.oracleGeneral.zst", 95_607, 13_756, None),
    ] {
        let (keys, distinct) = keys(folder.join(file));
        assert_eq!((keys.len(), distinct), (requests, objects), "{file}");
        if let Some(known) = ideal_misses {
            let reads = || keys.iter().map(|key| (*key, Use::Read));
            let ideal = optimal_hits(reads, distinct, CACHE, &mut ExistingKeys::none(distinct));
            let misses = 1.0 - ideal.hits as f64 / ideal.reads as f64;
            assert!(
                (misses - known).abs() < 0.000_05,
                "{file}: ideal miss ratio {misses}, known {known}"
            );
        }
    }
}
