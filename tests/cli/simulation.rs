//! `simulate` gives the results of `run`: for each setting of a phase, and for logs of commands in caches that evict.

use std::fmt::Write as _;
use std::fs;

use crate::tool::Place;

/// Writes a log in which each line is the recorded second, the database and a command. `LONG` stands for a value of 100 bytes.
fn with_log(workload: &str, lines: impl IntoIterator<Item = impl AsRef<str>>) -> Place {
    let mut log = String::new();
    for line in lines {
        let line = line.as_ref().replace("LONG", &"x".repeat(100));
        let [second, database, words @ ..] = &line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let at_s = 1_700_000_000.0 + second.parse::<f64>().unwrap();
        let words = words.join("\" \"");
        writeln!(log, "{at_s:.6} [{database} 127.0.0.1:1] \"{words}\"").unwrap();
    }
    let place = Place::with(workload);
    fs::write(place.folder().join("t.log"), log).unwrap();
    place
}

const REPLAY: &str = "phases: [ replay: { file: t.log, format: monitor, on_miss: nothing, speed: as_fast_as_possible } ]";

/// Returns the hits and misses of each cache in the first phase.
fn reads(place: &Place, subcommand: &str, options: &str) -> Vec<(u64, u64)> {
    let _ = fs::remove_dir_all(place.out());
    let line = format!("{subcommand} workload.yaml --out out {options}");
    place.must_end(0, line.trim());
    let variants = place.recording().variants.into_iter();
    let phases = variants.map(|variant| variant.repetitions[0].phases[0].clone());
    phases.map(|phase| (phase.hits, phase.misses)).collect()
}

#[test]
fn commands_do_in_a_simulation_what_they_do_in_a_server() {
    for (log, expected) in [
        (
            "0 0 SET a LONG, 0 1 SET a v, 1 0 FLUSHDB, 2 0 GET a, 2 1 GET a",
            (1, 1),
        ),
        ("0 0 EXPIRE a 5, 1 0 HSET a f v, 9 0 HMGET a f g", (1, 0)),
        (
            "0 0 SETEX a 5 LONG, 1 0 EXPIRE a 1 GT, 4 0 GET a, 6 0 GET a",
            (1, 1),
        ),
        (
            "0 0 SET a LONG EX 5, 1 0 RENAME a b, 2 0 MGET a b, 6 0 GET b",
            (1, 2),
        ),
        (
            "0 0 SET a LONG, 1 0 MOVE a 3, 1 0 SWAPDB 3 4, 2 4 GET a, 2 3 GET a",
            (1, 1),
        ),
        ("0 0 RPUSH a 1, 0 0 BLPOP a 0, 1 0 LLEN a", (0, 1)),
        (
            "0 0 HSET a f v, 0 0 HEXPIRE a 1 FIELDS 1 f, 2 0 EXISTS a",
            (0, 1),
        ),
        (
            "0 0 SET s:1 LONG, 0 0 RPUSH a 1 2, 1 0 SORT_RO a GET s:*",
            (2, 1),
        ),
        (
            "0 0 SET s:0 v, 1 1 GET s:1, 1 0 GET s:1, 1 1 GET s:0",
            (0, 3),
        ),
    ] {
        let place = with_log(REPLAY, log.split(", "));
        let counted = reads(&place, "simulate", "--capacity 100 --policy lru,belady");
        assert_eq!(counted, [expected; 2], "{log}");
    }
}

#[test]
fn each_cache_has_the_values_that_its_own_evictions_leave() {
    let log = "0 0 RPUSH a 1 2, 1 0 SET b v, 2 0 SET c v, 3 0 LMOVE a d LEFT LEFT, 4 0 LLEN d";
    let place = with_log(REPLAY, log.split(", "));
    let counted = reads(&place, "simulate", "--capacity 2,3 --policy lru");
    assert_eq!(counted, [(0, 1), (1, 0)], "an evicted list pops nothing");

    let large = |key| format!("0 0 HSET h{key} body {}", "LONG".repeat(200));
    let each =
        |command: &'static str| (0..20).map(move |key| command.replace('N', &key.to_string()));
    let log = (0..20)
        .map(large)
        .chain(["1 0 SET other ".to_owned() + &"LONG".repeat(900)]);
    let log = log
        .chain(each("2 0 HSET hN seen 1"))
        .chain(each("3 0 HGET hN seen"));
    let counted = reads(
        &with_log(REPLAY, log),
        "simulate",
        "--capacity 130kb --policy lru --memory-like embedded",
    );
    assert_eq!(counted, [(20, 0)], "an evicted hash is small again");
}

#[test]
fn a_sample_has_the_keys_that_come_from_keys_outside_of_it() {
    let commands = |key| {
        let all = [
            "0 0 SET newK LONG",
            "0 0 RENAME newK keyK",
            "0 0 MGET keyK noK",
        ];
        all.map(|command| command.replace('K', &format!(":{key}")))
    };
    let place = with_log(REPLAY, (0..1500).flat_map(commands));
    let [(hits, misses)] = reads(&place, "simulate", "--capacity 1M --sample 30%")[..] else {
        panic!("one cache");
    };
    assert!(
        hits + misses == 3000 && misses.abs_diff(1500) < 200,
        "{misses}"
    );
}

#[test]
fn without_reads_there_is_no_ratio() {
    let workload = format!("{REPLAY}\nexpect: [ replay.hit_ratio >= 0% ]");
    let place = with_log(&workload, ["0 0 JSON.GET a", "1 0 SET a v"]);
    let text = place
        .must_end(0, "simulate t.log --capacity 9 --out text")
        .stdout;
    assert!(
        text.contains("no reads") && text.contains("50.0% of the log"),
        "{text}"
    );
    assert!(!text.contains("0.00%") && !text.contains("NaN"), "{text}");
    let json = place.must_end(3, "simulate workload.yaml --out out --output-format json");
    let json: serde_json::Value = serde_json::from_str(&json.stdout).unwrap();
    assert_eq!(json["caches"][0]["miss_ratio"], serde_json::Value::Null);
}

/// Checks that the first phase has about the same reads and misses in a run and in a simulation. `points` is the allowed difference.
#[track_caller]
fn must_agree(settings: &str, phases: &str, points: f64) {
    let place = Place::with(&format!(
        "target: {{ embedded: {{ maxmemory-policy: allkeys-lru, clock: virtual, nominal_rate: 100/s }} }}
keys: {{ count: 300 }}\n{settings}\nphases: [ {phases} ]"
    ));
    let row = |row: u64| format!("{},k{}\n", 1_700_000_000 + row / 8, row * row % 211);
    fs::write(
        place.folder().join("t.csv"),
        (0..1200).map(row).collect::<String>(),
    )
    .unwrap();
    let [run, simulated] = ["run", "simulate"].map(|command| {
        let options = if command == "simulate" && settings.is_empty() {
            "--capacity 1M"
        } else {
            ""
        };
        reads(&place, command, options)[0]
    });
    let all = run.0 + run.1;
    assert_eq!(simulated.0 + simulated.1, all, "{phases}");
    let difference = 100.0 * run.1.abs_diff(simulated.1) as f64 / all as f64;
    assert!(
        run.0 > 0 && run.1 > 0 && difference <= points,
        "{phases}: {run:?} {simulated:?}"
    );
}

#[test]
fn the_settings_of_a_replay_mean_what_they_mean_in_a_run() {
    let replay = |settings| {
        format!(
            "replay: {{ file: t.csv, format: csv, columns: {{ time: 1, key: 2 }}, on_miss: set, speed: as_fast_as_possible, {settings} }}"
        )
    };
    must_agree("", &replay("ttl: 13s, limit: 700"), 0.0);
}

/// Twenty values of 20 kB are read in turn, and fewer than ten fit, so LRU has always evicted the next one.
#[test]
fn an_evicted_string_comes_back_with_its_size_in_the_log() {
    let value = "x".repeat(20_000);
    let writes = (0..20).map(|key| format!("0 0 SETEX page:{key} 600 {value}"));
    let reads_of_pages = (0..60).map(|read| format!("1 0 GET page:{}", read % 20));
    let workload = "
target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru-exact } }
capacity: { bytes: 200kb }
values: { fixed: 50b }
phases: [ replay: { file: t.log, format: monitor, on_miss: set, speed: as_fast_as_possible } ]
";
    let place = with_log(workload, writes.chain(reads_of_pages));
    for subcommand in ["run", "simulate"] {
        assert_eq!(reads(&place, subcommand, ""), [(0, 60)], "{subcommand}");
    }
}

#[test]
fn the_values_of_a_workload_decide_how_many_keys_of_a_replay_fit() {
    let workload = format!(
        "target: {{ embedded: {{ memory-like: none, maxmemory-policy: allkeys-lru }} }}\ncapacity: {{ bytes: 120kb }}\nvalues: {{ template: '{}{{i}}' }}\n{}",
        "x".repeat(1000),
        REPLAY.replace("on_miss: nothing", "on_miss: set")
    );
    let place = with_log(&workload, (0..200).map(|key| format!("{key} 0 GET k{key}")));
    let [run, simulated] = ["run", "simulate"].map(|subcommand| {
        reads(&place, subcommand, "");
        let recording = place.recording();
        recording.variants[0].repetitions[0]
            .samples
            .last()
            .unwrap()
            .keys
    });
    assert!(
        run < 100 && run.abs_diff(simulated) <= 1,
        "{run} {simulated}"
    );
}

#[test]
fn the_settings_of_generated_strings_mean_what_they_mean_in_a_run() {
    for phase in [
        "mix: { operations: mget, count: 100, keys: zipfian, on_miss: set, ttl: 305ms }",
        "mix: { operations: { set: 2, exists: 3, pexpire: 1, del: 1 }, count: 700, keys: zipfian, ttl: 1005ms }",
    ] {
        must_agree("", phase, 0.5);
    }
    let pipelined = "read: { count: 1000, keys: zipfian, on_miss: set, pipeline: 64 }";
    must_agree("", pipelined, 3.0);
}

#[test]
fn generated_collections_have_their_elements_and_sizes() {
    let mix =
        |operations| format!("mix: {{ count: 700, keys: zipfian, operations: {operations} }}");
    must_agree("", &mix("{ rpush: 3, lpop: 4, llen: 3 }"), 0.0);
    must_agree("", &mix("{ sadd: 3, spop: 3, smembers: 3 }"), 0.0);
    must_agree(
        "",
        &mix("hgetall, on_miss: [hset, pexpire], ttl: 1005ms"),
        0.5,
    );
    let sized = "capacity: { bytes: 1200kb }\nvalues: { fixed: 1kb }";
    must_agree(sized, &mix("{ rpush: 1, lrange: 1 }"), 3.0);
}

#[test]
fn times_follow_for_and_speed_and_ramps_and_parallel_phases() {
    let simulated = |phases: &str, capacity: u64| {
        let workload = format!("keys: {{ count: 3000 }}\nphases: [ {phases} ]");
        let place = with_log(
            &workload,
            (0..100).map(|second| format!("{second} 0 GET a")),
        );
        reads(
            &place,
            "simulate",
            &format!("--capacity {capacity} --policy lru"),
        )[0]
    };
    // These are the first 20 recorded seconds, in which a key that lives for 4.5 of them is written 4 times.
    let replay =
        "replay: { file: t.log, format: monitor, speed: 10x, for: 2s, on_miss: set, ttl: 4500ms }";
    assert_eq!(simulated(replay, 9), (16, 4));
    // The key expires before each slow read, and lives through the fast ones.
    let steps = "{ steps: [ { rate: 1/s, for: 10s }, { rate: 1000/s, for: 100ms } ] }";
    let (hits, misses) = simulated(
        &format!("read: {{ keys: 0..1, rate: {steps}, on_miss: set, ttl: 500ms }}"),
        9,
    );
    assert_eq!((hits, misses), (99, 11));
    // A key is read again after 100 reads and 300 writes of other keys.
    let both = "parallel: [ read: { keys: 0..100, count: 500, rate: 100/s, on_miss: set }, save: { keys: 100..3000, rate: 300/s } ]";
    assert_eq!(simulated(both, 300), (0, 500));
    assert_eq!(simulated(both, 500), (400, 100));
}

#[test]
fn a_setting_that_depends_on_the_speed_of_a_server_is_named() {
    let place = with_log(&REPLAY.replace("file", "for: 1s, file"), ["0 0 GET a"]);
    let refusal = place.must_end(2, "simulate workload.yaml --out out").stderr;
    assert!(refusal.contains("write `limit` instead"), "{refusal}");
    let place = Place::with("keys: { count: 9 }\nphases: [ read: { for: 10ms } ]");
    reads(&place, "simulate", "--capacity 9");
    assert!(place.recording().warning_sentences()[0].starts_with("`for`"));
}

#[test]
fn expired_keys_take_memory_until_the_cycle_finds_them() {
    // HSET makes the cache execute commands.
    for operation in ["set", "hset"] {
        let evicted = |hz: u32, pause: &str| {
            let place = Place::with(&format!(
                "target: {{ embedded: {{ memory-like: redis-8.8, maxmemory: 3mb, maxmemory-policy: allkeys-lru, hz: {hz} }} }}
keys: {{ sessions: {{ count: 4000 }}, pages: {{ count: 200, values: {{ fixed: 10kb }} }} }}
phases: [ save: {{ keys: 0..1, operations: {operation} }}, save: {{ keys: 1..4000, ttl: 10d }}, save: {{ keys: 4000..4100, ttl: 1s }},
  pause: {pause}, save: {{ keys: 4100..4200 }} ]"
            ));
            place.must_end(0, "simulate workload.yaml --out out");
            place.recording().variants[0].repetitions[0].samples[0].evicted_keys
        };
        assert!(evicted(10, "2s") > 1000, "{operation}");
        assert_eq!(
            (evicted(500, "2s"), evicted(10, "1h")),
            (0, 0),
            "{operation}"
        );
    }
}

#[test]
fn a_ttl_counts_from_the_write_in_each_cache() {
    let columns = "columns: { time: 1, key: 2 }, time_unit: s";
    let place = Place::with(&format!(
        "phases: [ replay: {{ file: t.csv, format: csv, {columns}, on_miss: set, ttl: 10s }} ]"
    ));
    fs::write(place.folder().join("t.csv"), "0,a\n1,b\n7,a\n8,a\n12,a\n").unwrap();
    // The smallest cache fetches `a` again at 7 s, and the others at 12 s.
    assert_eq!(reads(&place, "simulate", "--capacity 1,2,3,4"), [(2, 3); 4]);
}

#[test]
fn random_eviction_empties_a_small_database() {
    let jobs = (0..50).map(|job| format!("0 1 SET job:{job} v"));
    let pages = (0..1100).map(|page| format!("1 0 SET page:{page} LONG"));
    let last = (0..50).map(|job| format!("2 1 GET job:{job}"));
    let place = with_log(REPLAY, jobs.chain(pages).chain(last));
    assert_eq!(
        reads(
            &place,
            "simulate",
            "--capacity 1000 --policy allkeys-random"
        ),
        [(0, 50)]
    );
}

#[test]
fn a_full_cache_refuses_what_a_full_server_refuses() {
    for (command, refused) in [("SET a LONG", 1), ("SET a v NX", 1), ("EXPIRE a 9", 0)] {
        let place = with_log(
            REPLAY,
            [
                "0 0 SET a LONG",
                "0 0 SET b LONG",
                &format!("1 0 {command}"),
            ],
        );
        reads(&place, "simulate", "--capacity 1 --policy noeviction");
        let errors = place.recording().variants[0].repetitions[0].phases[0].errors["OOM"];
        assert_eq!(errors, 1 + refused, "{command}");
    }
}

#[test]
fn a_full_cache_refuses_a_script_only_if_it_writes() {
    for (call, refused) in [("'set',KEYS[1],1", Some(1)), ("'get',KEYS[1]", None)] {
        let place = Place::with(&format!(
            "keys: {{ count: 2 }}
phases: [ save: {{}}, read: {{ count: 1, operations: {{ own: {{ send: \"EVAL \\\"redis.call({call})\\\" 1 {{key}}\", effect: write }} }} }} ]"
        ));
        reads(&place, "simulate", "--capacity 1 --policy noeviction");
        let phase = &place.recording().variants[0].repetitions[0].phases[1];
        assert_eq!(phase.errors.get("OOM").copied(), refused, "{call}");
    }
}

#[test]
fn replies_are_named_if_a_server_would_evict_keys_for_them() {
    for (clients, limit, is_named) in [(50, "16mb", true), (1, "16mb", false), (50, "100mb", false)]
    {
        let place = Place::with(&format!(
            "target: {{ embedded: {{ memory-like: redis-8.8, maxmemory-policy: allkeys-lru, maxmemory: {limit} }} }}
keys: {{ count: 1000 }}\nvalues: {{ fixed: 10kb }}
phases: [ save: {{}}, mix: {{ operations: {{ many: {{ send: 'MGET {{keys:100}}' }} }}, clients: {clients}, count: 100 }} ]"
        ));
        place.must_end(0, "simulate workload.yaml --out out");
        assert_eq!(
            place
                .text("out/recording.json")
                .contains("buffers for replies"),
            is_named,
            "{clients} {limit}"
        );
    }
}

#[test]
fn lazy_freeing_is_named_if_valkey_evicts_large_collections() {
    let members: String = (0..200).map(|member| format!(" m{member}")).collect();
    let place = with_log(
        REPLAY,
        (0..200).map(|key| format!("0 0 SADD s:{key}{members}")),
    );
    for (server, is_named) in [("valkey-9.1", true), ("redis-7.4", false)] {
        reads(
            &place,
            "simulate",
            &format!("--capacity 1400kb --policy allkeys-lru --server {server}"),
        );
        assert_eq!(
            place.text("out/recording.json").contains("lazy freeing"),
            is_named
        );
    }
}

#[test]
fn a_key_that_prevents_a_write_was_accessed() {
    for write in ["2 0 SET a v NX", "2 0 SETNX a v", "2 0 MSETNX a v"] {
        let place = with_log(
            REPLAY,
            [
                "0 0 SET a v",
                "1 0 SET b v",
                write,
                "3 0 SET c v",
                "4 0 GET a",
            ],
        );
        assert_eq!(
            reads(&place, "simulate", "--capacity 2"),
            [(1, 0)],
            "{write}"
        );
    }
}

#[test]
fn a_simulation_gives_the_warnings_of_check() {
    let place = crate::tool::Place::with(
        "keys: { carts: { new: 9/s, lifetime: 2s, rate: 20/s } }\nphases: [traffic: { for: 9s, clients: 1 }, traffic: { for: 9s, clients: 2 }]",
    );
    let json = |line| -> serde_json::Value {
        serde_json::from_str(&place.must_end(0, line).stdout).unwrap()
    };
    let advice = &json("check workload.yaml --output-format json")["files"][0]["advice"][0];
    assert!(advice.as_str().unwrap().contains("different `clients`"));
    assert_eq!(
        json("simulate workload.yaml --output-format json")["warnings"][0],
        *advice
    );
}

#[test]
fn each_second_of_parallel_phases_has_its_own_requests() {
    let place = Place::with(
        "keys: { pages: { count: 100 }, job: { count: 20k } }
phases:
  - parallel:
      - read: { name: site, keys: pages, order: uniform, rate: 50/s, for: 10m }
      - flood: { keys: job, rate: 30/s }
expect: [site.peak_misses == 50]",
    );
    let ending = place.must_end(0, "simulate workload.yaml --capacity 1gb");
    assert!(ending.stdout.contains("(50 == 50)"), "{}", ending.stdout);
}

#[test]
fn a_simulation_tells_the_outage_after_its_event() {
    let place = Place::with(
        "question: What does a restart cost?
target: { embedded-cluster: { masters: 3, replicas: 0 } }
keys: 100
capacity: 30mb
phases: [ read: { name: day, keys: uniform, on_miss: set, rate: 100/s, for: 1m } ]
events: [ { phase: day, at: 10s, restart: master 1 } ]",
    );
    let answer = place.must_end(0, "simulate workload.yaml --out out").stdout;
    let start = "restart master 1";
    assert!(answer.contains(start), "{answer}");
    place.must_end(
        0,
        "gate out --objective day.recovery<=2s --objective errors<100",
    );
    place.must_end(
        3,
        "gate out --objective day.recovery<1s --objective errors<100",
    );
}
