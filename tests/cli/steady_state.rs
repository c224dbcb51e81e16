//! Tests the ways to a steady state with equally popular keys, of which a warm cache hits the share that fits.

use serde_json::Value;

use crate::tool::Place;

fn output(place: &Place, line: &str) -> Value {
    let line = format!("{line} --out out --output-format json");
    serde_json::from_str(&place.must_end(0, &line).stdout).unwrap()
}

#[track_caller]
fn assert_hits(output: &Value, truth: f64, tolerance: f64) {
    let metrics = output["metrics"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap();
    let found = metrics["day.hit_ratio"].as_f64().unwrap();
    assert!((found - truth).abs() < tolerance, "{found} for {truth}");
}

#[test]
fn a_line_and_its_printed_workload_give_the_hit_ratio_of_500_million_keys() {
    let place = Place::with("");
    let line = "simulate --keys 500M --zipf 0";
    let found = output(&place, &format!("{line} --capacity 200M"));
    assert_hits(&found, 0.4, 0.005);
    assert!(found["answer"].to_string().contains("--values 1kb"));
    place
        .must_end(2, &format!("{line} --capacity 1gb --policy noeviction"))
        .must_be(2, &["refuses writes"]);
    let printed = place.must_end(0, &format!("{line} --print-workload"));
    std::fs::write(place.workload(), &printed.stdout).unwrap();
    assert_hits(
        &output(&place, "simulate workload.yaml --steady --capacity 200M"),
        0.4,
        0.005,
    );
}

#[test]
fn a_list_of_value_sizes_is_compared() {
    let line = "simulate --keys 100k --zipf 0 --values 500b,5kb --capacity 10mb";
    let found = output(&Place::with(""), line);
    let hit_ratio = |size: &str| {
        found["metrics"][format!("values {size} / allkeys-lru")]["day.hit_ratio"].as_f64()
    };
    // With equally popular keys, the hit ratio is the share of keys that fit. A key takes about 600 or 6,200 bytes.
    assert!(
        (0.14..0.18).contains(&hit_ratio("500b").unwrap()),
        "{found}"
    );
    assert!((0.01..0.02).contains(&hit_ratio("5kb").unwrap()), "{found}");
}

#[test]
fn a_compared_variant_is_simulated_as_it_is_alone() {
    let place = Place::with(
        "keys: { count: 2000, type: hash, elements: 10 }
values: 20b
capacity: 1200kb
phases: [ read: { name: day, keys: zipfian, on_miss: set, ttl: 1s, count: 10k } ]",
    );
    let hits = |options: &str| -> Vec<u64> {
        let found = output(&place, &format!("simulate workload.yaml {options}"));
        let variants = found["metrics"].as_object().unwrap().values();
        let hits = variants.map(|metrics| metrics["day.hits"].as_f64().unwrap() as u64);
        hits.collect()
    };
    let limit = "hash-max-listpack-entries";
    let alone = [128, 4].map(|most| hits(&format!("--set target.embedded.{limit}={most}"))[0]);
    assert_ne!(alone[0], alone[1]);
    assert_eq!(hits(&format!("--set compare.{limit}=[128,4]")), alone);
    assert_eq!(
        hits("--set compare.target=[embedded,spawn:redis-server]")[0],
        hits("")[0]
    );
}

#[test]
fn redis_and_memcached_each_count_their_own_memory_in_a_comparison() {
    let place = Place::with(
        "keys: { item: { count: 20k, rate: 2k/s, values: 1kb } }
phases: [ traffic: { name: day, for: 20s } ]
compare: { target: { redis: { spawn: { program: redis-server, maxmemory-policy: allkeys-lru } }, memcached: { spawn: memcached } } }",
    );
    let [plain, with_option] = ["", " --memory-like redis-7.0"].map(|option| {
        output(
            &place,
            &format!("simulate workload.yaml --capacity 8mb{option}"),
        )
    });
    assert!(plain["memory_note"].is_null(), "{}", plain["memory_note"]);
    let hit_ratio = |found: &Value| found["metrics"]["memcached / lru"]["day.hit_ratio"].as_f64();
    assert_eq!(hit_ratio(&plain).unwrap(), hit_ratio(&with_option).unwrap());
}

#[test]
fn a_maxmemory_beside_a_trace_gives_the_sizes_to_simulate() {
    let place = Place::with("");
    let rows = (0..20_000).map(|n| format!("{},k{},100,get\n", f64::from(n) / 100.0, n % 700));
    let trace = place.workload().with_file_name("t.csv");
    std::fs::write(
        trace,
        "time,key,size,op\n".to_owned() + &rows.collect::<String>(),
    )
    .unwrap();
    let caches = |line: &str| output(&place, line)["caches"].clone();
    assert_eq!(
        caches("simulate t.csv --maxmemory 64mb"),
        caches("simulate t.csv --capacity 32mb,64mb,128mb")
    );
}

#[test]
fn a_key_size_becomes_the_length_of_the_names() {
    let place = Place::with("");
    let printed = place.must_end(0, "simulate --keys 1M --key-size 40 --print-workload");
    assert!(printed.stdout.contains("name: '{i:040}'"));
    std::fs::write(place.workload(), &printed.stdout).unwrap();
    place.must_end(0, "check workload.yaml");
    place
        .must_end(2, "simulate --keys 1M --key-size 5")
        .must_be(2, &["write at least 6"]);
}

#[test]
fn a_cache_with_a_ttl_gets_one_row_and_a_remark_on_waves_of_expiry() {
    let line = "simulate --keys 10k --rate 100/s --ttl 1m --capacity 8mb";
    let screen = Place::with("").must_end(0, line).stdout.replace('\n', " ");
    assert!(
        screen.contains("waves of expiry") && !screen.contains("whole run"),
        "{screen}"
    );
}

#[test]
fn a_short_warm_up_is_named_first_and_an_automatic_one_is_long_enough() {
    let answer = |command: &str, warm_up: &str| {
        let reads = "keys: uniform, on_miss: set, pipeline: 16";
        let place = Place::with(&format!(
            "keys: 10k\nvalues: 1kb\npolicy: allkeys-lru\ncapacity: {{ keys: 6000 }}\nanswer: day.hit_ratio\n\
             phases: [ read: {{ name: warm, warm_up: {warm_up}, {reads} }}, read: {{ name: day, count: 4k, {reads} }} ]"
        ));
        output(&place, &format!("{command} workload.yaml"))
    };
    for command in ["run", "simulate"] {
        let short = answer(command, "true, count: 100")["answer"].to_string();
        assert!(
            short.starts_with("\"Not steady") && short.contains("about 60% once it is warm"),
            "{short}"
        );
        let warm = answer(command, "auto");
        assert_hits(&warm, 0.6, 0.03);
        assert!(!warm["answer"].to_string().contains("Not steady"));
    }
}

#[test]
fn a_search_computes_the_steady_state_of_a_workload_that_is_too_large_to_warm_up() {
    let place = Place::with(
        "keys: 500M\nphases: [ read: { name: day, keys: uniform, on_miss: set, count: 1M } ]",
    );
    let found = output(
        &place,
        "simulate workload.yaml --objective hit_ratio>=30% --capacity 200M --policy allkeys-lru,noeviction",
    );
    assert_hits(&found, 0.4, 0.005);
    assert_eq!(found["caches"].as_array().unwrap().len(), 1);
    assert!(found["warnings"].to_string().contains("refuses writes"));
}

#[test]
fn a_cache_that_will_refuse_writes_and_a_cold_larger_size_are_named() {
    let reads = "keys: uniform, on_miss: set";
    let place = Place::with(&format!(
        "keys: 10k\nvalues: 1kb\nphases: [ read: {{ name: warm, warm_up: true, count: 1k, {reads} }}, read: {{ name: day, count: 3k, {reads} }} ]"
    ));
    let answer = |options: &str| {
        output(&place, &format!("simulate workload.yaml {options}"))["answer"].to_string()
    };
    let refusing = answer("--capacity 8mb --policy noeviction");
    assert!(
        refusing.contains("Not steady") && refusing.contains("refuses writes"),
        "{refusing}"
    );
    let searched = answer("--objective hit_ratio>=45%");
    assert!(
        !searched.contains("Not steady") && searched.contains("once warm"),
        "{searched}"
    );
}

#[test]
fn bench_says_that_a_refilled_cache_was_not_warm() {
    let line = "bench embedded --keys 20k --zipf 0.9 -d 100 -c 1 -n 4000 --set phases.mix.on_miss=set --set policy=allkeys-lru --set capacity=2mb";
    let screen = Place::with("").must_end(0, line).stdout;
    assert!(screen.contains("Not steady"), "{screen}");
}

#[test]
fn warm_figures_rank_no_variants_if_one_of_them_has_none() {
    let place = Place::with(
        "keys: 20k\nvalues: 100b\nphases: [ read: { keys: zipfian, on_miss: set, count: 3k } ]",
    );
    place.must_end(0, "init policy.lua");
    let answer = |options: &str| {
        output(&place, &format!("simulate workload.yaml {options}"))["answer"].to_string()
    };
    let unknown = answer("--capacity 10000 --policy allkeys-lru,./policy.lua");
    assert!(
        unknown.contains("are unknown, so lengthen the warm-up"),
        "{unknown}"
    );
    let refusing = answer("--capacity 2mb --policy allkeys-lru,noeviction");
    assert!(
        refusing.contains("Choose by the warm figures"),
        "{refusing}"
    );
}

const TWO_SPACES: &str = "policy: allkeys-lru
keys:
  pages: { count: 100k, rate: 1k/s, distribution: uniform, ttl: 15m }
  carts: { count: 1000, rate: 100/s, distribution: uniform, ttl: 1s }
phases: [ traffic: { name: warm, warm_up: auto }, traffic: { name: day, for: 1m } ]";

/// The misses of a key space are `rate / (1 + TTL * rate / keys)`, which is 100 per second for the pages.
#[test]
fn the_ttl_of_one_key_space_is_found_for_a_database_limit() {
    let place = Place::with(TWO_SPACES);
    let line = "simulate workload.yaml --find ttl:carts --database-limit";
    let found = output(&place, &format!("{line} 120/s"));
    assert_eq!(found["findings"][0]["kind"], "shortest_ttl");
    let answer = found["answer"].as_str().unwrap();
    assert!(
        answer.starts_with("For at most 120 misses/s you need a TTL for “carts” of 40s."),
        "{answer}"
    );
    let missed = place
        .must_end(3, &format!("{line} 90/s --output-format json"))
        .stdout;
    assert!(missed.contains("Most misses are for `pages`"), "{missed}");
    place.must_end(
        2,
        "simulate workload.yaml --find ttl --database-limit 120/s",
    );
}

#[test]
fn a_database_limit_finds_a_size_and_each_key_space_has_its_figures() {
    let place = Place::with(TWO_SPACES);
    let found = output(
        &place,
        "simulate workload.yaml --ttl none --database-limit 500/s",
    );
    let label = found["expectations"][0]["cell"].as_str().unwrap();
    let state = &found["steady_state"][label];
    assert!(
        (470.0..=500.0).contains(&state["misses_per_s"].as_f64().unwrap()),
        "{state}"
    );
    let names: Vec<_> = state["spaces"]
        .as_array()
        .unwrap()
        .iter()
        .map(|space| &space["name"])
        .collect();
    assert_eq!(names, ["pages", "carts"]);
}

#[test]
fn a_flood_of_400_million_keys_is_scaled_down_and_its_recording_opens() {
    let place = Place::with(
        "keys: { hot: { count: 200M }, batch: { count: 200M } }\ncapacity: { keys: 300M }\npolicy: allkeys-lru-exact\n\
         phases: [ save: { keys: hot }, flood: { keys: batch } ]",
    );
    let found = output(&place, "simulate workload.yaml --sample 0.02%");
    let kept = &found["findings"][0]["values"][0];
    assert!(
        (kept["value"].as_f64().unwrap() - 0.5).abs() < 0.001,
        "{kept}"
    );
    assert!(
        (0.004..0.006).contains(&kept["error"].as_f64().unwrap()),
        "{kept}"
    );
    let screen = place.must_end(0, "report out").stdout;
    assert!(
        screen.contains("Scaled up from 1 in 5,000 keys"),
        "{screen}"
    );
}
