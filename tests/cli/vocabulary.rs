//! The options that several subcommands share, and the answers to servers that cannot do what a workload asks.

use crate::tool::Place;

const READS: &str = "keys: 200\nphases: [ read: { on_miss: set, count: 400 } ]";

fn labels(place: &Place, line: &str) -> Vec<String> {
    place.must_end(0, &format!("{line} --out out"));
    let recording = cachebench_stored::read::read(&place.folder().join("out")).unwrap();
    recording
        .variants
        .into_iter()
        .map(|variant| variant.label)
        .collect()
}

#[test]
fn lists_and_repeated_targets_are_compared() {
    let place = Place::with(READS);
    assert_eq!(
        labels(&place, "bench embedded -t set -n 200 -c 1,4"),
        ["clients 1", "clients 4"]
    );
    assert!(
        place
            .text("out/plots/latency_by_throughput.svg")
            .contains("clients 4")
    );
    assert_eq!(
        labels(&place, "run workload.yaml --pipeline 1,4"),
        ["pipeline 1", "pipeline 4"]
    );
    assert_eq!(
        labels(
            &place,
            "run workload.yaml --target embedded --target embedded-cluster"
        ),
        ["embedded", "embedded-cluster"]
    );
}

#[test]
fn bench_takes_the_units_of_a_workload() {
    let printed = Place::with("")
        .must_end(
            0,
            "bench embedded --duration 2m --rate 2k/s --values 1kb --print-workload",
        )
        .stdout;
    for setting in ["for: 120s", "rate: 2000/s", "fixed: 1024b"] {
        assert!(printed.contains(setting), "{printed}");
    }
}

#[test]
fn an_objective_decides_the_exit_code() {
    let place = Place::with(READS);
    place.must_end(0, "run workload.yaml --objective hit_ratio==50%");
    place.must_end(3, "run workload.yaml --objective hit_ratio>50%");
    place.must_end(3, "bench embedded -t get -n 50 --objective misses>0");
    let said = place
        .must_end(2, "run workload.yaml --assert hits>0")
        .stderr;
    assert!(
        said.contains("`--objective`") && !said.contains("--part"),
        "{said}"
    );
}

#[test]
fn a_bare_rate_and_a_list_of_sizes_mean_what_they_do_in_bench() {
    let place = Place::with(READS);
    let printed = place
        .must_end(0, "simulate --keys 1k --rate 500 --print-workload")
        .stdout;
    assert!(printed.contains("rate: 500/s"), "{printed}");
    assert_eq!(
        labels(&place, "run workload.yaml --values 100,10kb").len(),
        2
    );
}

#[test]
fn an_error_in_an_objective_comes_from_the_phase_that_has_its_metric() {
    let said = Place::with("keys: 9\nphases: [save, read]")
        .must_end(2, "check workload.yaml --objective hit_ratio>95")
        .stderr;
    assert!(said.contains("write a ratio such as"), "{said}");
}

#[test]
fn plan_changes_its_workload() {
    let place = Place::with(
        "keys: 200\nphases: [ read: { keys: uniform, on_miss: set, rate: 10/s, for: 1m } ]",
    );
    let said = place
        .must_end(
            0,
            "plan workload.yaml --traffic 2x --set phases.read.rate=35/s --output-format json",
        )
        .stdout;
    let plan: serde_json::Value = serde_json::from_str(&said).unwrap();
    assert_eq!(plan["requests_per_s"].as_f64().unwrap().round(), 70.0);
}

#[test]
fn a_real_server_without_room_or_without_a_policy_says_so() {
    if crate::common::program_or_skip("redis-server", "a small or old server").is_none() {
        return;
    }
    let place = Place::with(READS);
    let line = "run workload.yaml --target spawn:redis-server --capacity 700kb";
    let said = place.must_end(0, line).stdout;
    assert!(
        said.contains("risk: Raise `maxmemory`") && !said.contains("almost random"),
        "{said}"
    );
    let said = place
        .must_end(
            1,
            &format!("{line} --policy allkeys-lru,allkeys-sieve --out none"),
        )
        .stderr;
    assert!(
        said.contains("no variant was run") && !place.folder().join("none").exists(),
        "{said}"
    );
}

#[test]
fn servers_in_place_of_workloads_lead_to_their_options() {
    Place::with("")
        .must_end(2, "gate spawn:old spawn:new")
        .must_be(2, &["--baseline A --candidate B"]);
}

#[test]
fn a_benchmark_of_misses_says_so() {
    let ending = Place::with("").must_end(0, "memtier embedded -t 1 -c 1 -n 100 --key-pattern S:R");
    assert!(
        ending.stderr.contains("100% of the reads missed"),
        "{}",
        ending.stderr
    );
}

#[test]
fn misses_of_connections_with_one_seed_lead_to_distinct_seeds() {
    for (option, advice) in [
        ("", "Add --distinct-client-seed"),
        ("--distinct-client-seed", "use fewer keys"),
    ] {
        let line = format!("memtier embedded -t 1 -c 2 -n 100 {option}");
        Place::with("")
            .must_end(0, line.trim())
            .must_be(0, &[advice]);
    }
}

#[test]
fn the_summary_of_redis_benchmark_is_followed_by_the_share_of_a_hot_node() {
    Place::with("")
        .must_end(0, "bench --target embedded-cluster -n 100 -c 1 INCR hot")
        .must_be(0, &["The busiest of 3 nodes got 100%"]);
}

#[test]
fn a_hit_ratio_beside_a_workload_is_said_to_be_no_goal() {
    let place = Place::with(
        "keys: 1000\nphases: [ read: { keys: zipfian, on_miss: set, rate: 1k/s, for: 10s } ]",
    );
    let ending = place.must_end(0, "plan workload.yaml --traffic 1x --hit-ratio 80%");
    ending.must_be(0, &["--hit-ratio means today's hit ratio. For a goal"]);
    assert!(
        ending.stdout.contains("for nearly the best hit ratio"),
        "{}",
        ending.stdout
    );
}

fn miss_ratios(place: &Place, line: &str) -> Vec<f64> {
    let said = place
        .must_end(0, &format!("{line} --output-format json"))
        .stdout;
    let answer: serde_json::Value = serde_json::from_str(&said).expect("JSON");
    let caches = answer["caches"].as_array().expect("caches").iter();
    caches
        .filter_map(|cache| cache["miss_ratio"].as_f64())
        .collect()
}

#[test]
fn a_printed_workload_has_the_options_and_set() {
    let place = Place::with(READS);
    let line = "simulate --keys 20k --values 30b --type hash --set keys.item.elements=20 --masters 2 --capacity 8mb";
    let printed = place
        .must_end(0, &format!("{line} --print-workload"))
        .stdout;
    assert!(
        printed.starts_with("# cachebench simulate FILE --steady\n"),
        "{printed}"
    );
    std::fs::write(place.workload(), printed).unwrap();
    assert_eq!(
        miss_ratios(&place, "simulate workload.yaml --steady"),
        miss_ratios(&place, line)
    );
    for line in [
        "run lru_flood",
        "gate lru_flood",
        "bench embedded",
        "memtier embedded",
        "plan --keys 5",
    ] {
        let printed = place
            .must_end(0, &format!("{line} --set seed=77 --print-workload"))
            .stdout;
        std::fs::write(place.workload(), &printed).unwrap();
        place.must_end(0, "check workload.yaml");
        assert!(printed.contains("seed: 77"), "{printed}");
    }
}

#[test]
fn the_exponent_is_fitted_to_the_first_variant_of_the_edited_workload() {
    let line = "simulate --keys 50k --hit-ratio 85% --maxmemory 16mb --capacity 16mb --set keys.item.values=4kb --ttl 1h,1s";
    let place = Place::with("");
    let ratios = miss_ratios(&place, line);
    assert!(
        (ratios[0] - 0.15).abs() < 0.01 && ratios[1] > 0.17,
        "{ratios:?}"
    );
    let printed = place
        .must_end(0, &format!("{line} --print-workload"))
        .stdout;
    assert!(
        printed.contains("The first variant, `ttl 1h`, is taken for today's."),
        "{printed}"
    );
}

#[test]
fn plan_takes_keys_without_a_file_and_counts_a_new_ttl_as_the_workload_does() {
    let needed = |options: &str| {
        let line = format!(
            "plan --keys 30k --values 20b --zipf 0 --rate 500/s --traffic 2x {options} --output-format json"
        );
        let plan: serde_json::Value =
            serde_json::from_str(&Place::with("").must_end(0, &line).stdout).unwrap();
        plan["needed_cache_bytes"].as_f64().unwrap()
    };
    let [none, written, planned] = ["--ttl none", "--ttl 90d", "--ttl *=90d"].map(needed);
    assert!(
        (planned - written).abs() < 0.2 * (written - none),
        "{none} {written} {planned}"
    );
}

#[test]
fn options_for_tls_and_passwords_go_to_the_servers_that_can_use_them() {
    let place = Place::with("");
    let printed = |line: &str| {
        place
            .must_end(0, &format!("bench {line} --print-workload"))
            .stdout
    };
    let mixed = printed("redis://a rediss://b --cacert ca.crt");
    assert!(
        mixed.contains("{ url: 'redis://a' }")
            && mixed.contains("url: 'rediss://b', tls: { ca: ca.crt }"),
        "{mixed}"
    );
    assert!(
        printed("embedded redis://b --password-env MINE")
            .contains("url: 'redis://b', password_env: MINE")
    );
    place
        .must_end(2, "bench redis://a --cacert ca.crt")
        .must_be(2, &["--cacert: it applies only to an encrypted connection"]);
}

#[test]
fn a_printed_workload_has_no_password() {
    let place = Place::with(&format!(
        "{READS}\ntarget: {{ endpoint: {{ url: 'redis://:Hush1@a' }} }}"
    ));
    let printed = place.must_end(0, "run workload.yaml --print-workload");
    assert!(
        printed
            .stdout
            .contains("{ url: 'redis://a', password_env: REDISCLI_AUTH }"),
        "{}",
        printed.stdout
    );
    let place = Place::with(&format!("{READS}\ntarget: redis://user:Hush1@a"));
    let printed = place.must_end(0, "gate workload.yaml --print-workload");
    assert!(
        printed
            .stdout
            .contains("{ url: 'redis://a?username=user', password_env: REDISCLI_AUTH }"),
        "{}",
        printed.stdout
    );
}

#[test]
fn plan_refuses_a_list_because_it_has_no_variants() {
    Place::with("")
        .must_end(2, "plan --keys 100k,20M --traffic 3x")
        .must_be(2, &["--keys takes one value here"]);
}

#[test]
fn a_simulation_of_a_trace_names_its_variants() {
    let place = Place::with("");
    std::fs::write(place.folder().join("t.txt"), "a\nb\na\n").unwrap();
    let ending = place.must_end(0, "simulate t.txt --capacity 5 --ttl 1s,1h");
    let rows = ending.stdout.lines();
    assert_eq!(
        rows.filter(|row| row.starts_with("ttl 1")).count(),
        2,
        "{}",
        ending.stdout
    );
}

#[test]
fn a_simulated_cluster_gets_the_size_of_the_option_in_place_of_the_workloads() {
    let place = Place::with(&format!("{READS}\ncapacity: 50"));
    assert_eq!(
        labels(
            &place,
            "simulate workload.yaml --masters 3,4 --capacity 20mb"
        ),
        ["masters 3", "masters 4"]
    );
}
