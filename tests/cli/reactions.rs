//! A replay gets what the recorded application would get from another cache. The truth is the application itself: on a model of
//! exact LRU in this file, and on a real server in `tests/applications/`.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::common::{Kind, Server, free_port, program_or_skip};
use crate::tool::{Ending, Place};

const UNLIMITED: usize = 10_000;
const TTL_MS: u64 = 20_000;

/// A cache with exact LRU that writes a log of MONITOR and a table.
#[derive(Default)]
struct Cache {
    room: usize,
    now_ms: u64,
    connection: u64,
    /// For each key, its last use and its last write.
    keys: HashMap<String, (u64, u64)>,
    hits: u64,
    misses: u64,
    log: String,
    table: String,
}

type Application = fn(&mut Cache, u64);

impl Cache {
    /// Serves 3,000 requests for 400 items, after `unrecorded` others.
    fn after(application: Application, room: usize, unrecorded: u64) -> Self {
        let mut cache = Self {
            room,
            ..Self::default()
        };
        for request in 3000 - unrecorded..6000 {
            if request == 3000 {
                (cache.log, cache.table) = (String::new(), "time,op,key,size,ttl\n".to_owned());
                (cache.hits, cache.misses) = (0, 0);
            }
            let random =
                xxhash_rust::xxh3::xxh3_64(&request.to_le_bytes()) as f64 / u64::MAX as f64;
            (cache.now_ms, cache.connection) = (request * 23, request % 7);
            application(&mut cache, (400.0 * random.powi(3)) as u64);
        }
        cache
    }

    fn send(&mut self, line: &str) -> String {
        self.now_ms += 1;
        self.keys
            .retain(|_, (_, written)| self.now_ms <= *written + TTL_MS);
        let time = format!(
            "{}.{:03}000",
            1_700_000_000 + self.now_ms / 1000,
            self.now_ms % 1000
        );
        writeln!(
            self.log,
            "{time} [0 127.0.0.1:500{}] \"{}\"",
            self.connection,
            line.replace(' ', "\" \"")
        )
        .unwrap();
        time
    }

    /// Returns the age of the key.
    fn get(&mut self, key: &str) -> Option<u64> {
        let time = self.send(&format!("GET {key}"));
        writeln!(self.table, "{time},get,{key},100,0").unwrap();
        let found = self.keys.get_mut(key);
        *(if found.is_some() {
            &mut self.hits
        } else {
            &mut self.misses
        }) += 1;
        let (used, written) = found?;
        *used = self.now_ms;
        Some(self.now_ms - *written)
    }

    fn set(&mut self, key: &str) {
        let time = self.send(&format!("SET {key} {} PX {TTL_MS}", "v".repeat(100)));
        writeln!(self.table, "{time},set,{key},100,{}", TTL_MS / 1000).unwrap();
        self.keys.insert(key.to_owned(), (self.now_ms, self.now_ms));
        if self.keys.len() > self.room {
            let oldest = self.keys.values().min().copied();
            self.keys.retain(|_, times| Some(*times) != oldest);
        }
    }

    fn hit_ratio(&self) -> f64 {
        self.hits as f64 / (self.hits + self.misses) as f64
    }

    fn place(&self) -> Place {
        let place = Place::with("");
        fs::write(place.folder().join("log.txt"), &self.log).unwrap();
        fs::write(place.folder().join("table.csv"), &self.table).unwrap();
        place
    }

    /// Checks the hits and misses of a replay, within `points` of all lookups. Returns its phase.
    fn must_equal(&self, place: &Place, line: &str, points: f64) -> Value {
        let phase = replayed(place, line);
        for (name, own) in [("hits", self.hits), ("misses", self.misses)] {
            let off = 100.0 * phase[name].as_u64().unwrap().abs_diff(own) as f64
                / (self.hits + self.misses) as f64;
            assert!(off <= points, "{line}: {} {name} for {own}", phase[name]);
        }
        phase
    }
}

fn replayed(place: &Place, line: &str) -> Value {
    place.must_end(0, &format!("{line} --out out"));
    place.json("out/recording.json")["cells"][0]["repetitions"][0]["phases"][0].take()
}

fn aside(cache: &mut Cache, item: u64) {
    let key = format!("product:{item}");
    if cache.get(&key).is_none() {
        cache.set(&key);
    }
}

fn revalidating(cache: &mut Cache, item: u64) {
    let key = format!("page:{item}");
    if cache.get(&key).is_none_or(|age_ms| age_ms > 5000) {
        cache.set(&key);
    }
}

/// Checks that a log from one cache size gives the application's hits at smaller and larger sizes.
fn must_follow(application: Application, file: &str, points: f64) {
    let [tiny, small, large] = [30, 90, UNLIMITED].map(|room| Cache::after(application, room, 0));
    for (recorded, replayed) in [(&large, &small), (&small, &tiny), (&small, &large)] {
        replayed.must_equal(
            &recorded.place(),
            &format!("simulate {file} --policy lru --capacity {}", replayed.room),
            points,
        );
    }
    large.must_equal(&small.place(), &format!("run {file}"), points);
}

#[test]
fn a_refill_goes_where_the_lookup_hits_and_comes_with_its_ttl_where_it_misses() {
    must_follow(aside, "log.txt", 0.1);
}

#[test]
fn a_table_with_refills_is_replayed_like_a_log() {
    must_follow(aside, "table.csv", 0.1);
}

#[test]
fn a_stale_hit_is_refilled() {
    must_follow(revalidating, "log.txt", 0.3);
    let place = Cache::after(revalidating, 150, 0).place();
    let report: Value = serde_json::from_str(
        &place
            .must_end(0, "report log.txt --output-format json")
            .stdout,
    )
    .unwrap();
    let learned = &report["reactions"][0];
    assert_eq!(learned["pattern"], "page:*");
    assert_eq!(learned["stale_after_s"].as_f64().unwrap().round(), 5.0);
    assert_eq!(
        learned["after_stale_hit"],
        json!([{ "commands": ["SET"], "share": 1.0 }])
    );
    assert_eq!(
        learned["after_hit"],
        json!([{ "commands": [], "share": 1.0 }])
    );
}

#[test]
fn a_second_read_and_a_write_on_another_connection_belong_to_the_miss() {
    let application: Application = |cache, item| {
        let key = format!("product:{item}");
        if cache.get(&key).is_none() && cache.get(&key).is_none() {
            cache.connection = 9;
            cache.set(&key);
        }
    };
    must_follow(application, "log.txt", 0.2);
}

#[test]
fn a_read_after_the_refill_belongs_to_the_miss() {
    let application: Application = |cache, item| {
        let key = format!("product:{item}");
        if cache.get(&key).is_none() {
            cache.set(&key);
            cache.get(&key);
        }
    };
    must_follow(application, "log.txt", 0.2);
}

#[test]
fn the_parts_of_a_page_are_read_only_after_its_miss() {
    let application: Application = |cache, item| {
        let key = format!("listing:{item}");
        if cache.get(&key).is_none() {
            aside(cache, item % 50);
            cache.set(&key);
        }
    };
    must_follow(application, "log.txt", 0.5);
}

#[test]
fn keys_whose_absence_is_the_answer_stay_absent() {
    let application: Application = |cache, item| {
        cache.get("maintenance");
        match item % 10 {
            9 => _ = cache.get(&format!("product:{item}")),
            _ => aside(cache, item),
        }
    };
    must_follow(application, "log.txt", 0.1);
    let truth = Cache::after(application, UNLIMITED, 0);
    let place = truth.place();
    replayed(&place, "run log.txt");
    assert!(
        place
            .text("out/recording.json")
            .contains("such as `maintenance`")
    );
    let filled = Cache::after(aside, UNLIMITED, 0).hits + 2999;
    let forced = replayed(&place, "run log.txt --on-miss set")["hits"]
        .as_u64()
        .unwrap();
    assert!(forced.abs_diff(filled) <= 3, "{forced} for {filled}");
}

#[test]
fn a_replay_starts_with_the_keys_from_before_the_log_and_does_not_count_them() {
    let truth = Cache::after(aside, UNLIMITED, 2000);
    let place = truth.place();
    for line in [
        "run log.txt",
        "simulate log.txt --policy lru --capacity 10000",
    ] {
        let phase = truth.must_equal(&place, line, 0.0);
        assert_eq!(phase["operations"], truth.log.lines().count(), "{line}");
        assert_eq!(
            phase["refills"],
            json!({ "recorded": truth.misses, "moved": 0, "made_up": 0, "dropped": 0 })
        );
        assert_eq!(
            phase["warm_start"]["recorded"],
            json!({ "hits": truth.hits, "misses": truth.misses })
        );
    }
}

#[test]
fn keys_from_before_the_log_stay_within_the_prefix_and_are_deleted() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    server.ask::<()>("SET product:1 theirs");
    let mut cache = Cache {
        room: UNLIMITED,
        ..Cache::default()
    };
    (0..100).for_each(|item| cache.set(&format!("product:{item}")));
    cache.log.clear();
    (0..260).for_each(|turn| aside(&mut cache, turn % 130));
    // On a real clock, a busy machine must not let the keys expire.
    cache.log = cache.log.replace(&format!(" \"PX\" \"{TTL_MS}\""), "");
    let line = format!(
        "run log.txt --speed as_fast_as_possible --clients 1 --target {}",
        server.url()
    );
    cache.must_equal(&cache.place(), &line, 0.0);
    assert_eq!(server.ask::<u64>("DBSIZE"), 1);
    assert_eq!(server.ask::<String>("GET product:1"), "theirs");
}

fn output(place: &Place, code: i32, line: &str) -> Value {
    let ending = place.must_end(code, &format!("{line} --out out --output-format json"));
    serde_json::from_str(&ending.stdout).unwrap()
}

fn range(cache: &Value) -> std::ops::RangeInclusive<f64> {
    cache["hit_ratio_low"].as_f64().unwrap()..=cache["hit_ratio_high"].as_f64().unwrap()
}

#[test]
fn a_short_log_of_a_warm_server_names_neither_a_size_nor_a_policy() {
    let mut recorded = Cache::after(aside, UNLIMITED, 2000);
    recorded.log = recorded.log.split_inclusive('\n').take(300).collect();
    let place = recorded.place();
    for (code, line) in [
        (
            0,
            "simulate log.txt --policy lru,allkeys-lfu --capacity 150,300",
        ),
        (0, "run log.txt --policy lru,lfu --capacity 8mb,16mb"),
        (3, "simulate log.txt --objective hit_ratio>=60%"),
    ] {
        let said = output(&place, code, line);
        let answer = said["answer"].as_str().unwrap();
        assert!(
            answer.starts_with("The log is too short"),
            "{line}: {answer}"
        );
        assert!(
            answer.contains("--for 60s --with-log --out keys.json"),
            "{answer}"
        );
        assert!(
            !answer.contains("allkeys") && !answer.contains("iB"),
            "{answer}"
        );
    }
    let said = output(&place, 0, "simulate log.txt --policy lru --capacity 150");
    let truth = Cache::after(aside, 150, 2000).hit_ratio();
    assert!(
        range(&said["caches"][0]).contains(&truth),
        "{truth}: {said}"
    );
}

#[test]
fn a_long_log_of_a_warm_server_gives_the_size_that_exact_lru_needs() {
    let place = Cache::after(aside, 200, 2000).place();
    for room in [30, 90] {
        let truth = Cache::after(aside, room, 2000);
        let line = format!("simulate log.txt --policy lru --capacity {room}");
        // The real cache also starts with keys that the log never asks for, so it hits a little less.
        truth.must_equal(&place, &line, 1.0);
        let range = range(&output(&place, 0, &line)["caches"][0]);
        assert!(
            range.contains(&truth.hit_ratio()) && range.end() - range.start() < 0.04,
            "{range:?}"
        );
    }
    let said = output(
        &place,
        0,
        "simulate log.txt --policy lru --memory-like payload --objective hit_ratio>=40%",
    );
    assert!(
        said["answer"]
            .as_str()
            .unwrap()
            .starts_with("For 40% hits you need"),
        "{said}"
    );
    // A key has a name of about 10 bytes and a value of 100.
    let room = said["caches"][0]["capacity_bytes"].as_u64().unwrap() as usize / 110;
    let reached = Cache::after(aside, room, 2000).hit_ratio();
    assert!(
        (0.39..0.42).contains(&reached),
        "{reached} with {room} keys"
    );
}

#[test]
fn no_size_is_named_for_hits_that_are_only_guessed() {
    let application: Application = |cache, item| {
        cache.get("maintenance");
        aside(cache, item);
    };
    let truth = Cache::after(application, UNLIMITED, 2000);
    let said = output(
        &truth.place(),
        3,
        "simulate log.txt --objective hit_ratio>=55%",
    );
    let answer = said["answer"].as_str().unwrap();
    assert!(answer.starts_with("The log says too little"), "{answer}");
    assert!(
        range(&said["caches"][0]).contains(&truth.hit_ratio()),
        "{said}"
    );
}

#[test]
fn the_miss_ratio_of_a_simulation_counts_no_warm_up() {
    let place = Place::with(
        "{ keys: 100, phases: [ read: { name: warm, warm_up: true, on_miss: set }, read: { keys: uniform, count: 50 } ] }",
    );
    let said = output(
        &place,
        0,
        &format!("simulate {} --capacity 200", place.workload().display()),
    );
    assert_eq!(
        (&said["requests"], &said["caches"][0]["misses"]),
        (&json!(50), &json!(0))
    );
}

#[test]
fn many_clients_get_the_same_reactions_and_nothing_sends_the_log_as_it_is() {
    let [small, large] = [90, UNLIMITED].map(|room| Cache::after(aside, room, 0));
    let place = small.place();
    large.must_equal(&place, "run log.txt --clients 8 --pipeline 4", 0.1);
    let phase = replayed(&place, "run log.txt --on-miss nothing");
    assert_eq!(phase["operations"], small.log.lines().count());
    assert_eq!(phase["refills"], Value::Null);
}

#[test]
fn a_warning_tells_of_unknown_sizes_only_if_they_are_needed() {
    let warns = |application: Application, options: &str| {
        let place = Cache::after(application, UNLIMITED, 0).place();
        replayed(&place, &format!("run log.txt --capacity 64mb {options}"));
        place.text("out/recording.json").contains("100 bytes each")
    };
    let only_reads: Application = |cache, item| _ = cache.get(&format!("product:{item}"));
    assert!(warns(only_reads, ""));
    assert!(!warns(only_reads, "--values 1kb"));
    assert!(!warns(aside, ""));
}

#[test]
fn a_small_database_takes_its_turn_in_evictions() {
    let (place, mut log) = (Place::with(""), String::new());
    let value = "v".repeat(1000);
    for (database, command, keys) in [(1, "SET", 50), (0, "SET", 1500), (1, "GET", 50)] {
        let value = if command == "SET" {
            format!(" \"{value}\"")
        } else {
            String::new()
        };
        (0..keys).for_each(|key| {
            writeln!(
                log,
                "1700000000.000000 [{database} 127.0.0.1:5000] \"{command}\" \"job:{key}\"{value}"
            )
            .unwrap()
        });
    }
    fs::write(place.folder().join("log.txt"), log).unwrap();
    let phase = replayed(
        &place,
        "run log.txt --capacity 1mb --memory-like embedded --policy allkeys-random --on-miss nothing",
    );
    assert_eq!((&phase["hits"], &phase["misses"]), (&json!(0), &json!(50)));
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn replays_agree_with_applications_on_a_real_server() {
    if ["redis-server", "python3", "cc"]
        .iter()
        .any(|name| program_or_skip(name, "applications as the truth").is_none())
    {
        return;
    }
    let mut score = Command::new("python3");
    score
        .args([
            "-B",
            concat!(env!("CARGO_MANIFEST_DIR"), "/tests/applications/score.py"),
        ])
        .args([
            "replay",
            "--quick",
            "laravel_like",
            "stock_and_search",
            "rate_limiter",
        ])
        .envs(crate::common::VERBOSE)
        .env("CB", env!("CARGO_BIN_EXE_cachebench"))
        .env(
            "PORTS",
            format!("{} {} {}", free_port(), free_port(), free_port()),
        );
    let ending = Ending::of(&mut score);
    ending.must_be(0, &[]);
    assert!(
        ending.stdout.ends_with("9 of 9 within tolerance\n"),
        "{}",
        ending.stdout
    );
}
