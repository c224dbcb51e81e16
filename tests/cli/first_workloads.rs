//! What new users write first: data types, sizes, server versions and blocking commands.

use crate::tool::Place;

/// The hits and misses of each phase, after checking that the command ends with 0.
fn reads(workload: &str, command: &str) -> Vec<(u64, u64)> {
    let place = Place::with(workload);
    place.must_end(0, &format!("{command} workload.yaml --out out"));
    let recording = place.recording();
    let phases = recording.variants[0].repetitions[0].phases.iter();
    let spaces = phases.map(|phase| phase.reads_by_space.values());
    spaces
        .map(|all| {
            all.fold((0, 0), |(hits, misses), reads| {
                (hits + reads.hits, misses + reads.misses)
            })
        })
        .collect()
}

#[test]
fn keys_of_every_type_are_saved_once_expire_and_are_refilled() {
    let workload = "keys:
  strings: { count: 1, ttl: 1m }
  counters: { count: 2, type: counter }
  hashes: { count: 4, type: hash, elements: 3, ttl: 1m }
  lists: { count: 8, type: list, elements: 3, ttl: 1m }
  sets: { count: 16, type: set, elements: 3, ttl: 1h }
  ranks: { count: 32, type: zset, elements: 3 }
phases: [ save, read, pause: 2m, read: { on_miss: set }, read ]";
    for command in ["run", "simulate --capacity 10mb --policy lru"] {
        let mut found = reads(workload, command);
        found.retain(|reads| *reads != (0, 0));
        assert_eq!(found, [(63, 0), (50, 13), (63, 0)], "{command}");
    }
}

#[test]
fn operations_on_elements_find_those_that_save_wrote() {
    for (key_type, operation) in [("hash", "hget"), ("zset", "zscore")] {
        let workload = format!(
            "keys: {{ count: 50, type: {key_type}, elements: 3 }}
phases: [ save, read: {{ operations: {operation} }} ]
expect: [ read.hits == 50, read.missing_fields == 0, read.errors == 0 ]"
        );
        Place::with(&workload).must_end(0, "run workload.yaml");
    }
}

#[test]
fn a_timeout_passes_on_the_virtual_clock() {
    for command in [
        "BLPOP q 0.05",
        "BZPOPMIN q 0.05",
        "XREAD BLOCK 50 STREAMS q 0",
        "WAIT 1 50",
    ] {
        let workload = format!(
            "keys: 1
phases: [ save: {{ ttl: 40ms }}, mix: {{ operations: '{command}', count: 1 }}, read ]
expect: [ mix.errors == 0, read.misses == 1 ]"
        );
        Place::with(&workload).must_end(0, "run workload.yaml");
    }
}

#[test]
fn likely_mistakes_get_a_warning() {
    let place = Place::with("keys: 10\nphases: [ save, read ]");
    for (line, warning) in [
        ("check --capacity 64M", "64 million keys"),
        ("simulate --capacity 1M", "1 million keys"),
        ("check --memory-like redis-7.2", "redis-7.4 stands in"),
        (
            "simulate --capacity 2mb --memory-like valkey-8.0",
            "redis-7.4 stands in",
        ),
        ("check --set phases.read.for=3h", "takes about 3 h"),
        ("check --set phases.read.operations=hget", "WRONGTYPE"),
        (
            "check --target spawn:./server --policy allkeys-sieve",
            "not a standard policy",
        ),
    ] {
        let printed = place.must_end(0, &format!("{line} workload.yaml")).stderr;
        assert!(printed.contains(warning), "{line}: {printed}");
    }
}

#[test]
fn a_simulation_without_a_limit_finds_the_peak_memory_of_keys_that_are_gone() {
    let peak = |keys: u32| {
        let place = Place::with(&format!(
            "target: {{ embedded: {{ memory-like: redis-8.8 }} }}
keys: {{ limits: {{ count: {keys}, type: counter, ttl: 1h }} }}
phases: [ save, save: {{ operations: del }} ]
answer: server.used_memory"
        ));
        place.must_end(0, "simulate workload.yaml --out out");
        let recording = place.recording();
        let only = &recording.variants[0].repetitions[0];
        assert_eq!((recording.variants.len(), only.maxmemory_bytes), (1, 0));
        let memory = only.samples.iter().map(|sample| sample.used_memory_bytes);
        memory.max().unwrap() as f64
    };
    // Redis 8.8.0 grows by 363 KiB for these keys. Almost half of that is its two hash tables.
    let growth_kib = (peak(5000) - peak(1)) / 1024.0;
    assert!((growth_kib / 363.0 - 1.0).abs() < 0.1, "{growth_kib}");
}

#[test]
fn the_answer_names_the_variants_that_meet_an_objective() {
    let place = Place::with(
        "keys: 10
phases: [ save, pause: 2m, read ]
compare: { ttl: [1m, 5m] }
expect: [ read.hit_ratio >= 70% ]",
    );
    place.must_end(3, "run workload.yaml --out out");
    let answer = crate::one_answer::answer(&place.recording());
    assert!(
        answer.contains("You get 70% hits only with ttl 5m."),
        "{answer}"
    );
}

#[test]
fn guessed_lines_work_or_lead_to_one_that_does() {
    let line = "simulate --keys 1k --value-size 100 --capacity 8mb";
    let printed = Place::with("").must_end(0, &format!("{line} --print-workload"));
    let place = Place::with(&printed.stdout.replace("count: 1M", "count: 1k"));
    let json = place
        .must_end(
            0,
            &format!("{line} --policies allkeys-lfu --ttl 1m --output-format json"),
        )
        .stdout;
    assert!(
        json.contains("the counters of LFU decay") && json.contains("expired keys count"),
        "{json}"
    );
    place
        .must_end(2, "gate --baseline embedded --candidate embedded")
        .must_be(2, &["`cachebench examples`"]);

    place
        .must_end(2, "simulate workload.yaml --sizes 500,2000")
        .must_be(2, &["`simulate --capacity`"]);
    let small = place
        .must_end(
            0,
            "simulate workload.yaml --capacity 500,2000 --set answer=server.used_memory",
        )
        .stdout;
    assert!(
        small
            .replace('\n', " ")
            .contains("The keys did not fit into the memory with 500 keys"),
        "{small}"
    );

    let options = "--set target=spawn:memcached --policy lru";
    place
        .must_end(2, &format!("{line} --policy memcached"))
        .must_be(2, &[options]);
    let screen = place
        .must_end(0, &format!("simulate workload.yaml {options}"))
        .stdout;
    assert!(!screen.contains("Redis"), "{screen}");
}
