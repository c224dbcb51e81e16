//! Tests that runs on the embedded server with a virtual clock are reproducible, and that exact LRU keeps exactly the
//! right keys.

use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_workload as workload;
use proptest::prelude::*;
use proptest::sample::select;

use crate::run;

const FLOOD: &str = "
name: repeat
seed: SEED
target: embedded
capacity: { keys: 600 }
keys: { count: 1000 }
values: { fixed: 100b }
settle: 1200ms
phases:
  - save: { keys: 0..500, pipeline: 10 }
  - read: { keys: 0..100 }
  - mix: { count: 1000, operations: { get: 80%, set: 20% }, keys: { zipfian: { exponent: 0.8 } }, on_miss: set }
  - flood: { keys: 500..1000, pipeline: 10 }
survival: { groups: { read: 0..100 } }
compare: { maxmemory-policy: [allkeys-lru, allkeys-lfu, allkeys-random] }
repeat: 2
";

fn flood(seed: u64) -> Recording {
    let plan = workload::parse(&FLOOD.replace("SEED", &seed.to_string()))
        .expect("a workload without flaws");
    run(&plan, |_| ()).expect("a recording")
}

/// Returns the results of a repetition that must be equal for the same seed, which are all results except times.
fn figures(repetition: &Repetition) -> impl PartialEq + std::fmt::Debug {
    let phases = repetition.phases.iter().map(|phase| {
        (
            phase.name.clone(),
            phase.operations_by_kind.clone(),
            phase.errors.clone(),
            phase.hits,
            phase.misses,
        )
    });
    let last = repetition
        .samples
        .last()
        .map(|sample| (sample.evicted_keys, sample.hits, sample.used_memory_bytes));
    (
        repetition.maxmemory_bytes,
        phases.collect::<Vec<_>>(),
        repetition.survival.clone(),
        last,
    )
}

fn repetitions(recording: &Recording) -> impl Iterator<Item = &Repetition> {
    recording
        .variants
        .iter()
        .flat_map(|variant| &variant.repetitions)
}

#[test]
fn the_same_seed_repeats_operations_survivors_and_hits_bit_by_bit() {
    let (first, second, other) = (flood(7), flood(7), flood(8));
    let figures = |recording| repetitions(recording).map(figures).collect::<Vec<_>>();
    assert_eq!(figures(&first), figures(&second));
    assert_ne!(figures(&first), figures(&other));
    let [one, two] = &first.variants[2].repetitions[..] else {
        panic!("two repetitions")
    };
    assert_ne!(one.survival, two.survival, "repetitions draw anew");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 0, ..ProptestConfig::default() })]

    /// A socket splits large batches at other places in each run.
    #[test]
    fn results_do_not_depend_on_how_requests_and_replies_are_split(
        kilobytes in select(&[1_u32, 8, 20, 32, 70, 150]),
        pipeline in select(&[1, 7, 32, 64, 128]),
        policy in select(&["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-ttl", "noeviction"]),
        memory_like in select(&["none", "redis-8.2"]),
        counts_keys: bool,
        seed in 1..1000,
    ) {
        let capacity = if counts_keys && memory_like == "none" { "{ keys: 40 }".to_owned() } else { format!("{}kb", 1500 + 40 * kilobytes) };
        let plan = workload::parse(&format!(
            "seed: {seed}
target: {{ embedded: {{ maxmemory-policy: {policy}, memory-like: {memory_like} }} }}
keys: 200
values: {kilobytes}kb
capacity: {capacity}
key_statistics: false
survival: true
phases: [ mix: {{ operations: {{ get: 80%, set: 20% }}, keys: zipfian, on_miss: set, ttl: 1s, count: 500, pipeline: {pipeline} }} ]"
        ))
        .expect("a workload without flaws");
        let [first, second, third] = [(); 3].map(|()| run(&plan, |_| ()).expect("a recording"));
        let figures = |recording| repetitions(recording).map(figures).collect::<Vec<_>>();
        prop_assert_eq!(figures(&first), figures(&second));
        prop_assert_eq!(figures(&first), figures(&third));
    }
}

fn hits_and_survivors(workload: &str) -> Vec<String> {
    let text = format!(
        "target: {{ embedded: {{ memory-like: none }} }}\ncapacity: 2mb\nkey_statistics: false\nsurvival: true\n{workload}"
    );
    let recording =
        run(&workload::parse(&text).expect("a valid workload"), |_| ()).expect("a recording");
    repetitions(&recording)
        .map(|one| format!("{} {:?}", one.phases[0].hits, one.survival))
        .collect()
}

#[test]
fn a_pipelined_replay_of_large_values_repeats() {
    let trace = tempfile::NamedTempFile::new().unwrap();
    let ids: Vec<String> = (0..6000_u32)
        .map(|number| (number * number % 331).to_string())
        .collect();
    std::fs::write(trace.path(), ids.join("\n")).unwrap();
    let file = trace.path().display();
    let workload = format!(
        "keys: 1\nvalues: 30kb\nphases: [ replay: {{ file: {file}, format: ids, on_miss: set, pipeline: 64 }} ]"
    );
    let [first, second, third] = [(); 3].map(|()| hits_and_survivors(&workload));
    assert_eq!([&first, &first], [&second, &third]);
}

#[test]
fn samples_of_lengths_change_no_eviction() {
    let workload = "keys: { count: 90, type: list, elements: 40 }
values: 1kb
phases: [ mix: { operations: { get: 60%, add: { share: 40%, send: 'RPUSH {key} {value}' } }, keys: zipfian, on_miss: set, count: 8k } ]";
    assert_eq!(
        hits_and_survivors(&format!("{workload}\nanswer: mix.final_length")),
        hits_and_survivors(workload)
    );
}

#[test]
fn the_number_of_surviving_keys_equals_the_capacity() {
    for repetition in repetitions(&flood(9)) {
        let present = repetition
            .survival
            .as_ref()
            .map_or(0, |survival| survival.present);
        // Key names have one to three digits, so the surviving keys differ slightly in size from the keys with which
        // the memory limit was calibrated.
        assert!(present.abs_diff(600) <= 3, "{present}");
    }
}

#[test]
fn exact_lru_keeps_exactly_the_read_keys() {
    let yaml = include_str!("../../workloads/lru_flood.yaml");
    let mut plan = workload::parse(yaml).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.repeat = 1;
    }
    plan.variants.truncate(1);
    for own in plan.plans_mut() {
        own.expect.clear();
    }
    plan.variants[0].set_directive(&cachebench_model::plan::Directive {
        name: "maxmemory-policy".to_owned(),
        value: "allkeys-lru-exact".to_owned(),
    });
    let recording = run(&plan, |_| ()).expect("a recording");
    let survival = recording.variants[0].repetitions[0]
        .survival
        .as_ref()
        .expect("a probe");
    let present: Vec<_> = survival
        .groups
        .iter()
        .map(|group| (group.name.as_str(), group.present))
        .collect();
    assert_eq!(present, [("read", 1000), ("unread", 0), ("flooded", 5000)]);
    assert!((survival.fidelity - 1.0).abs() < f64::EPSILON);
}

/// A workload with a fixed number of requests, sent as fast as possible. Only the requests advance the virtual clock.
const MIX: &str = "
name: mix
target: embedded
capacity: { keys: 1000 }
keys: { count: 10000 }
values: { fixed: 100b }
phases:
  - mix: { count: 30000, pipeline: 10, operations: { get: 100% }, keys: { zipfian: { exponent: 0.9 } }, on_miss: set }
compare: { maxmemory-policy: [allkeys-lru, allkeys-lru-exact, allkeys-random] }
";

#[test]
fn the_virtual_clock_advances_within_a_phase() {
    let plan = workload::parse(MIX).expect("a workload without flaws");
    assert_eq!(plan.first().nominal_rate, Some(1000.0));
    let recording = run(&plan, |_| ()).expect("a recording");
    let hit_ratios: Vec<_> = repetitions(&recording)
        .map(|repetition| repetition.phases[0].hits as f64 / 30_000.0)
        .collect();
    let [sampled, exact, random] = hit_ratios[..] else {
        panic!("three cells")
    };
    // The hit ratio of sampled LRU must be within one percentage point of exact LRU. With a stopped clock it would be
    // worse than random eviction.
    assert!(sampled > random + 0.01, "{hit_ratios:?}");
    assert!(sampled > exact - 0.01, "{hit_ratios:?}");
}
