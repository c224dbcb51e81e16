//! Tests the memory that a plan gives to peaks, collections and expired keys, and where it takes sizes from.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::ops::Range;

use serde_json::{Value, json};

use super::{has_note, must_be_near, number, pattern, plan, save};
use crate::tool::Place;

const SALE: &str = "--traffic 3x --repeats crowd --lasts 10m --growth own:*=per_visitor --growth *=same --server redis-7.0";

/// A number below `count` that looks random.
fn drawn(step: u32, count: u32) -> u32 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(step) as u32 % count
}

fn text(number: u32, bytes: usize) -> String {
    format!("{number:x>bytes$}")
}

/// A log of a minute, with the commands of 50 steps per second, which `;` separates.
fn logged(mut commands: impl FnMut(u32) -> String) -> Place {
    let (place, mut log) = (Place::with(""), String::new());
    for step in 0..3000 {
        for words in commands(step).split_terminator(';') {
            let (at_s, words) = (1.7e9 + f64::from(step) / 50.0, words.replace(' ', "\" \""));
            log += &format!("{at_s:.6} [0 127.0.0.1:1] \"{words}\"\n");
        }
    }
    save(&place, "today.monitor", log);
    save(&place, "nodes.csv", "name,memory,price\nlarge,8 GB,100\n");
    place
}

fn without_evictions(place: &Place) -> Value {
    plan(
        place,
        &format!("today.monitor {SALE} --maxmemory-policy noeviction"),
    )
}

#[track_caller]
fn must_need(answer: &Value, bytes: f64, factors: Range<f64>) {
    let factor = number(&answer["least_cache_bytes"]) / bytes;
    assert!(factors.contains(&factor), "{factor}");
}

#[test]
fn a_shared_window_grows_with_the_traffic() {
    let place = logged(|step| {
        let oldest = i64::from(step) - 500;
        format!(
            "ZREMRANGEBYSCORE calls -inf {oldest};ZADD calls {step} {};ZCARD calls",
            text(step, 1000)
        )
    });
    must_need(&without_evictions(&place), 3.0 * 500.0 * 1100.0, 1.0..1.3);
}

#[test]
fn a_queue_has_room_for_the_moment_before_it_is_drained() {
    let place = logged(|step| match step % 700 {
        0 => "LPOP jobs 10000".to_owned(),
        _ => format!("RPUSH jobs {};LLEN jobs", text(step, 1000)),
    });
    must_need(&without_evictions(&place), 3.0 * 700.0 * 1000.0, 1.0..1.4);
}

#[test]
fn a_hash_grows_for_as_long_as_its_fields_are_new() {
    let with = |field: fn(u32) -> u32| {
        without_evictions(&logged(|step| {
            format!("HSET all {} {};HLEN all", field(step), text(step, 1000))
        }))
    };
    must_need(
        &with(|step| step),
        (3000.0 + 150.0 * 600.0) * 1060.0,
        1.0..1.2,
    );
    // A log cannot tell that the fields of the sale are those that the hash has already.
    must_need(&with(|step| drawn(step, 1000)), 1000.0 * 1060.0, 1.0..3.0);
}

/// For 10 s of every 30, 100 keys per second arrive that live for 5 s.
#[test]
fn the_keys_of_a_burst_have_room() {
    let visit = |key: u32| format!("GET own:{key};SET own:{key} {} EX 5;", text(key, 1000));
    let place = logged(|step| match step % 1500 {
        0..1000 if step % 50 > 0 => String::new(),
        _ => visit(2 * step) + &visit(2 * step + 1),
    });
    must_need(&without_evictions(&place), 3.0 * 500.0 * 1130.0, 1.05..1.5);
}

/// The server checks 200 of the 45,000 sessions per second, and more only while over a tenth of them has expired. With 180 expiries per
/// second, a round takes about a minute, so a page that lives for 2 s takes memory for half a minute more.
#[test]
fn expired_keys_wait_among_those_that_live_long() {
    let place = logged(|step| {
        let session = format!("GET own:session:{step};SET own:session:{step} x EX 300;");
        match step % 5 {
            0 => format!("{session}GET own:page:{step};SET own:page:{step} x EX 2"),
            _ => session,
        }
    });
    must_be_near(
        &pattern(&without_evictions(&place), "own:page:*")["sale"]["keys"],
        30.0 * 32.0,
        0.15,
    );
}

#[test]
fn tag_sets_end_with_their_catalogue() {
    let mut stored = std::collections::HashSet::new();
    let place = logged(|step| match drawn(step, 2000) {
        page if stored.insert(page) => {
            format!("GET page:{page};SET page:{page} x EX 100;SADD tag:{page} page:{page}")
        }
        page => format!("GET page:{page}"),
    });
    let answer = plan(
        &place,
        "today.monitor --traffic 3x --lasts 24h --growth *=same --maxmemory-policy volatile-lru",
    );
    must_be_near(&pattern(&answer, "tag:*")["sale"]["keys"], 2000.0, 0.25);
}

#[test]
fn a_tag_set_whose_ttl_is_extended_costs_no_query() {
    let mut stored = std::collections::HashSet::new();
    let place = logged(|step| match drawn(step, 20_000) {
        page if stored.insert(page) => format!(
            "GET page:{page};SETEX page:{page} 100 x;SADD tag:{page} page:{page};TTL tag:{page};EXPIRE tag:{page} 200"
        ),
        page => format!("GET page:{page}"),
    });
    let answer = plan(&place, "today.monitor --traffic 3x --growth *=per_visitor");
    assert_eq!(pattern(&answer, "tag:*")["sale"]["database_per_s"], 0.0);
}

fn sample(place: &Place, keys: impl Iterator<Item = Value>) {
    let keys: Vec<Value> = keys.collect();
    let sample = json!({
        "schema": "cachebench.capture/1", "server": "redis 7.0.15", "taken_at": "2026-01-10T12:00:00Z", "maxmemory_bytes": 0,
        "maxmemory_policy": "volatile-lru", "keys": keys.len(), "dataset_bytes": 0, "reads_per_s": 20.0, "hit_ratio": 0.0, "sampled": keys,
    });
    save(place, "keys.json", sample.to_string());
}

#[test]
fn a_small_cache_has_the_sizes_of_the_keys_that_were_used_last() {
    let place = logged(|_| String::new());
    sample(&place, (0..2000).map(|key| {
        let (idle_s, bytes) = (key / 20, if key < 500 { 9000 } else { 1000 });
        json!({ "pattern": "own:*", "idle_s": idle_s, "ttl_s": 100 - idle_s, "memory_bytes": bytes })
    }));
    let answer = plan(&place, &format!("keys.json {SALE}"));
    let mut points = answer["sale"]["points"].as_array().unwrap().iter();
    let small = points.find(|point| number(&point["keys"]) > 800.0).unwrap();
    must_be_near(
        &small["memory_bytes"],
        9000.0 * number(&small["keys"]),
        0.02,
    );
}

fn only_reads() -> Place {
    let place = logged(|step| format!("GET user:{0};GET item:{0}", drawn(step, 200)));
    let key =
        |(name, bytes)| json!({ "pattern": name, "idle_s": 1, "ttl_s": 2, "memory_bytes": bytes });
    sample(
        &place,
        [("user:*", 4000), ("other:*", 2000)]
            .repeat(300)
            .into_iter()
            .map(key),
    );
    place
}

#[track_caller]
fn must_have_keys(answer: &Value, name: &str, bytes: f64, ttl_s: Option<f64>) {
    let (all, sale) = (pattern(answer, name), &pattern(answer, name)["sale"]);
    must_be_near(&sale["memory_bytes"], bytes * number(&sale["keys"]), 0.03);
    must_be_near(&sale["hit_ratio"], 1.0, 0.05);
    assert_eq!(all["ttl_s"].as_f64(), ttl_s);
}

#[test]
fn a_sample_for_sizes_gives_nothing_else() {
    let answer = plan(
        &only_reads(),
        &format!("today.monitor --on-miss set --sizes keys.json {SALE}"),
    );
    must_have_keys(&answer, "user:*", 4000.0, None);
    must_have_keys(&answer, "item:*", 3000.0, None);
    assert_eq!(answer["patterns"].as_array().unwrap().len(), 2);
    assert_eq!(answer["policy_today"], Value::Null);
    assert!(has_note(&answer, "`item:*` get the sizes of all keys"));
}

#[test]
fn the_values_and_the_ttl_of_a_workload_count_for_its_replay() {
    let place = only_reads();
    let rows = (0..3000).map(|step| {
        format!(
            "{0},user:{1}\n{0},item:{1}\n",
            1_700_000_000 + step / 50,
            drawn(step, 200)
        )
    });
    save(
        &place,
        "today.csv",
        format!("time,key\n{}", rows.collect::<String>()),
    );
    for (format, sizes, user_bytes) in [
        ("monitor", "", 8300.0),
        ("monitor", "--sizes keys.json", 4000.0),
        (
            "csv, columns: { key: key, time: time }",
            "--sizes keys.json",
            4000.0,
        ),
    ] {
        let extension = format.split(',').next().unwrap();
        let replay = format!("file: today.{extension}, format: {format}, on_miss: set, ttl: 90s");
        save(
            &place,
            "today.yaml",
            format!("values: {{ fixed: 8000 }}\nphases: [ replay: {{ {replay} }} ]"),
        );
        let answer = plan(&place, &format!("today.yaml {SALE} {sizes}"));
        must_have_keys(&answer, "user:*", user_bytes, Some(90.0));
        must_have_keys(&answer, "item:*", 8300.0, Some(90.0));
    }
}
