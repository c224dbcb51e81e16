//! Compares simulated caches with the embedded server and redis-server: the same requests must have nearly the same misses.

use cachebench_model::recording::records::Recording;
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::{CacheSetting, CacheSize, Policy, simulate, variants};
use cachebench_workload as workload;
use eviction::PolicyParameters;

use crate::common::Kind;
use crate::run;

/// Returns the miss ratio, and the number of keys at the end.
fn result(recording: &Recording) -> (f64, f64) {
    let repetition = &recording.variants[0].repetitions[0];
    let phase = &repetition.phases[0];
    let keys = repetition.samples.last().expect("a sample").keys;
    (
        phase.misses as f64 / (phase.hits + phase.misses) as f64,
        keys as f64,
    )
}

/// The rate is low so that a busy machine keeps it: Redis's LRU clock ticks once a second, and more ticks mean fewer misses.
#[test]
fn a_simulated_cache_has_the_misses_of_a_real_server() {
    let mut servers = vec![("embedded", ServerMemory::USUAL)];
    match Kind::Redis.program() {
        Some(_) => servers.push(("spawn:redis-server", ServerMemory::Redis70)),
        None => println!("SKIPPED: redis-server is not installed"),
    }
    for (target, server) in servers {
        let yaml = format!(
            "
target: '{target}'
keys: {{ count: 20000 }}
values: {{ fixed: 300b }}
capacity: {{ bytes: 3mb }}
phases:
  - read: {{ count: 40k, rate: 4k/s, keys: {{ zipfian: {{ exponent: 0.9 }} }}, on_miss: set }}
compare: {{ maxmemory-policy: [allkeys-lru] }}
"
        );
        let plan = workload::parse(&yaml).expect("a workload without flaws");
        let (misses, keys) = result(&run(&plan, |_| ()).expect("a recording"));
        let setting = CacheSetting {
            policy: Policy::named("allkeys-lru").unwrap(),
            size: CacheSize::Bytes {
                bytes: 3 << 20,
                server: Some(server),
            },
            parameters: PolicyParameters::default(),
        };
        let simulated =
            simulate(&plan, &Default::default(), &[setting], 1.0, Vec::new()).expect("a recording");
        let (simulated_misses, simulated_keys) = result(&simulated);
        println!(
            "{target}: misses {misses:.4} {simulated_misses:.4}, keys {keys} {simulated_keys}"
        );
        assert!(
            (misses - simulated_misses).abs() < 0.005,
            "{target}: {misses} {simulated_misses}"
        );
        assert!(
            (keys / simulated_keys - 1.0).abs() < 0.04,
            "{target}: {keys} {simulated_keys}"
        );
    }
}

/// Runs `yaml` on the embedded server and in a simulated cache, and returns both miss ratios of the last phase.
fn miss_ratios(yaml: &str) -> [f64; 2] {
    let plan = workload::parse(yaml).expect("a workload without flaws");
    let settings = variants::of_workload(&plan, Some(ServerMemory::Embedded)).expect("caches");
    let simulated =
        simulate(&plan, &Default::default(), &settings, 1.0, Vec::new()).expect("a recording");
    [run(&plan, |_| ()).expect("a recording"), simulated].map(|recording| {
        let phase = recording.variants[0].repetitions[0].phases.last();
        let phase = phase.expect("a phase");
        phase.misses as f64 / (phase.hits + phase.misses) as f64
    })
}

#[test]
fn a_simulated_replay_finds_the_keys_of_the_phase_before_it() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("trace.txt");
    let names: String = (500..1500).map(|key| format!("key-{key}\n")).collect();
    std::fs::write(&file, names).expect("a trace");
    let yaml = format!(
        "
keys: {{ count: 1000 }}
phases:
  - save: {{ count: 1000 }}
  - replay: {{ file: '{}', format: ids, on_miss: nothing, speed: as_fast_as_possible }}
",
        file.display()
    );
    assert_eq!(miss_ratios(&yaml), [0.5, 0.5]);
}

#[test]
fn a_simulated_replay_writes_values_of_the_size_in_the_workload() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("trace.txt");
    let key = |request: u64| request * request % 1009;
    let names: String = (0..20_000)
        .map(|request| format!("{}\n", key(request)))
        .collect();
    std::fs::write(&file, names).expect("a trace");
    let yaml = format!(
        "
target: {{ embedded: {{ memory-like: none, maxmemory-policy: allkeys-lru-exact }} }}
capacity: {{ bytes: 300kb }}
values: {{ fixed: 1kb }}
phases:
  - replay: {{ file: '{}', format: ids, on_miss: set, speed: as_fast_as_possible, clients: 1, pipeline: 1 }}
",
        file.display()
    );
    let [run, simulated] = miss_ratios(&yaml);
    assert!(
        run > 0.3 && (run - simulated).abs() < 0.02,
        "{run} {simulated}"
    );
}

#[test]
fn simulated_operations_use_the_same_keys_as_their_commands() {
    let yaml = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, nominal_rate: 1k/s } }
keys: { count: 50k }
capacity: { bytes: 1mb }
phases:
  - mix:
      count: 40k
      keys: { zipfian: { exponent: 0.8 } }
      operations:
        read_modify_write: { share: 40%, send: 'GET user:{key}', then: 'SET user:{key} {value}' }
        cart: { share: 30%, send: 'GET cart:{key}', on_miss: 'SET cart:{key} {value} EX 5' }
        expiring: { share: 20%, send: 'SETEX cart:{key} 2 {value}' }
        counter: { share: 10%, send: 'INCR requests' }
";
    let [run, simulated] = miss_ratios(yaml);
    assert!((run - simulated).abs() < 0.003, "{run} {simulated}");
}

/// The servers need different memory for small sets, and for the hash tables of short strings with a TTL. A run has up to 50 KB
/// more for its own connections and commands than a simulation assumes, which is less than a point of so many keys.
#[test]
fn a_simulation_follows_the_memory_like_of_each_variant() {
    for fill in [
        "SADD {key} a b c d e f g h {value}",
        "SET {key} {value} EX 3600",
    ] {
        let yaml = format!(
            "
target: {{ embedded: {{ maxmemory-policy: allkeys-random }} }}
keys: {{ count: 40000 }}
values: {{ fixed: 40b }}
capacity: {{ bytes: 3mb }}
compare: {{ memory-like: [redis-7.0, valkey-9.1] }}
phases:
  - read: {{ count: 1 }}   # a simulation assumes the latency histograms of a read and a write command
  - mix: {{ count: 40000, keys: sequential, pipeline: 64, operations: {{ fill: {{ share: 100%, send: '{fill}' }} }} }}
"
        );
        let plan = workload::parse(&yaml).expect("a workload without flaws");
        let settings = variants::of_workload(&plan, Some(ServerMemory::Embedded)).expect("caches");
        let simulated =
            simulate(&plan, &Default::default(), &settings, 1.0, Vec::new()).expect("a recording");
        let [run, simulated] = [run(&plan, |_| ()).expect("a recording"), simulated].map(|one| {
            let keys = |index: usize| {
                one.variants[index].repetitions[0]
                    .samples
                    .last()
                    .map(|last| last.keys)
            };
            [0, 1].map(|index| keys(index).expect("a sample") as f64 / 40_000.0)
        });
        assert!(run[0] + 0.1 < run[1] && run[1] < 1.0, "{fill}: {run:?}");
        for (run, simulated) in run.into_iter().zip(simulated) {
            assert!((run - simulated).abs() < 0.01, "{fill}: {run} {simulated}");
        }
    }
}
