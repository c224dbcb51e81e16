//! Tests `cachebench report` of samples, dumps and INFO.

use serde_json::Value;

use super::shop::Shop;
use super::{must_be_near, number, pattern, place_with, save};
use crate::common::{Kind, Server};
use crate::tool::Place;

fn report(place: &Place, files: &str) -> Value {
    let line = format!("report {files} --out out --output-format json");
    serde_json::from_str(&place.must_end(0, &line).stdout).unwrap()
}

fn must_say(place: &Place, files: &str, sentences: &[&str]) {
    let text = place
        .must_end(0, &format!("report {files} --out out"))
        .stdout;
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    for sentence in sentences {
        assert!(text.contains(sentence), "{sentence}\n{text}");
    }
}

/// `scripts/contents.py` does the same with a million keys.
#[test]
fn memory_and_growth_are_those_of_a_real_server() {
    let place = Place::with("");
    let options = [
        "--maxmemory-policy",
        "volatile-lru",
        "--dir",
        place.folder().to_str().unwrap(),
    ];
    let Some(server) = Server::start(Kind::Redis, &options) else {
        return;
    };
    let ask = |words: &[&str]| -> String {
        redis::cmd(words[0])
            .arg(&words[1..])
            .query(&mut server.connect())
            .unwrap()
    };
    let truth: Value =
        serde_json::from_str(&ask(&["EVAL", include_str!("contents.lua"), "0", "20000"])).unwrap();
    // The limit is what the server uses after 50 more days of the leak.
    let each_new_key =
        "for id = 1, 10000 do redis.call(ARGV[1], 'query:0' .. id, unpack(ARGV, 2)) end return ''";
    ask(&["EVAL", each_new_key, "0", "SET", &"x".repeat(300)]);
    let limit = server.info("used_memory").to_string();
    ask(&["EVAL", each_new_key, "0", "DEL"]);
    ask(&["CONFIG", "SET", "maxmemory", &limit]);
    ask(&["SAVE"]);
    place.must_end(
        0,
        &format!(
            "capture {} --for 2s --keys-per-second 5000 --out keys.json",
            server.url()
        ),
    );
    // After the capture, the uptime is no longer 0, from which no rates would follow.
    save(&place, "info.txt", ask(&["INFO"]));

    let dumped = report(&place, "dump.rdb info.txt");
    for (name, bytes) in truth.as_object().unwrap() {
        let row = pattern(&dumped, name);
        must_be_near(&row["memory_bytes"], number(bytes), 0.05);
        assert_eq!(row["growth"].is_object(), name == "query:*", "{row}");
    }
    must_be_near(&dumped["full_in_s"], 50.0 * 86_400.0, 0.25);
    must_be_near(
        &pattern(&dumped, "query:*")["idle_day_bytes"],
        0.95 * number(&truth["query:*"]),
        0.05,
    );

    let sampled = report(&place, "keys.json");
    for name in ["session:*", "query:*", "product:*"] {
        // A busy machine samples fewer keys, which the margin shows.
        let (row, bytes) = (pattern(&sampled, name), number(&truth[name]));
        must_be_near(
            &row["memory_bytes"],
            bytes,
            3.0 * number(&row["margin_bytes"]) / bytes,
        );
    }
}

#[test]
fn the_answer_begins_with_the_cause_that_was_planted_in_a_real_server() {
    let place = Place::with("");
    let Some(server) = Server::start(Kind::Redis, &["--dir", place.folder().to_str().unwrap()])
    else {
        return;
    };
    let mut connection = server.connect();
    let mut ask = |words: &[&str]| -> redis::Value {
        redis::cmd(words[0])
            .arg(&words[1..])
            .query(&mut connection)
            .unwrap()
    };
    let must_lead = |files: &str, words: &str, bytes: f64| {
        let json = report(&place, files);
        let (answer, items) = (
            json["answer"].as_str().unwrap(),
            json["account"]["items"].as_array().unwrap(),
        );
        assert!(
            answer.starts_with(&format!("The largest item is {words}")),
            "{answer}"
        );
        must_be_near(&items[0]["bytes"], bytes, 0.1);
        assert_eq!(
            items.iter().map(|item| number(&item["bytes"])).sum::<f64>(),
            number(&json["account"]["total_bytes"])
        );
        assert!(place.folder().join("out/answer.png").exists());
    };
    let capture = format!(
        "capture {} --for 1s --keys-per-second 500 --out keys.json",
        server.url()
    );
    ask(&[
        "EVAL",
        "for i = 1, 3000 do redis.call('SET', 'item:' .. i, 'small') end",
        "0",
    ]);
    let before = server.info("used_memory") as f64;
    ask(&[
        "EVAL",
        "for i = 1, 8000 do redis.call('RPUSH', 'queue:mail', string.rep('y', 1000)) end",
        "0",
    ]);
    let queue = server.info("used_memory") as f64 - before;
    place.must_end(0, &capture).must_be(0, &["queue:mail"]);
    assert!(!place.text("keys.json").contains("mail"));
    must_lead("keys.json", "a single key in `queue:*`", queue);
    ask(&["SAVE"]);
    must_lead("keys.json dump.rdb", "a single key, `queue:mail`", queue);

    let before = server.info("used_memory") as f64;
    for number in 0..200 {
        ask(&[
            "SCRIPT",
            "LOAD",
            &format!("return {number} --{}", "x".repeat(100_000)),
        ]);
    }
    place.must_end(0, &capture.replace("keys.json", "later.json"));
    must_lead(
        "later.json",
        "Lua scripts",
        server.info("used_memory") as f64 - before,
    );
}

#[test]
fn a_memcached_is_captured_without_a_write_and_gets_no_advice_for_redis() {
    let Some(server) = crate::common::memcached::Memcached::start("-m 64") else {
        return;
    };
    let sets =
        (0..1500).map(|id| format!("set page:{id} 0 0 2000 noreply\r\n{}\r\n", "x".repeat(2000)));
    server.ask(&(String::from_iter(sets) + "get page:0\r\n"), "END");
    let place = Place::with("");
    let captured = place.must_end(
        0,
        &format!("capture {} --for 1s --out keys.json", server.url()),
    );
    assert_eq!(server.stat("cmd_set"), 1500);
    must_be_near(
        &pattern(&report(&place, "keys.json"), "page:*")["memory_bytes"],
        server.stat("bytes") as f64,
        0.01,
    );
    let told = [
        captured.stdout,
        captured.stderr,
        place.text("out/report.html"),
    ]
    .concat();
    assert!(!told.contains("redis://"), "{told}");
}

#[test]
fn a_capture_fails_if_a_memcached_lists_none_of_its_keys() {
    let Some(server) = crate::common::memcached::Memcached::start("-m 64 -X") else {
        return;
    };
    server.ask("set a 0 0 1 noreply\r\nx\r\nget a\r\n", "END");
    let line = format!("capture {} --for 1s --out keys.json", server.url());
    let told = Place::with("").must_end(1, &line).stderr;
    assert!(told.contains("has listed none"), "{told}");
}

#[test]
fn memory_is_not_ruled_out_against_a_counter() {
    let place = Place::with("");
    for counter in [
        "errorstat_OOM:count=7",
        "oom_rejections:7",
        "total_oom_messages:7",
    ] {
        save(
            &place,
            "info.txt",
            format!(
                "uptime_in_seconds:10\nused_memory:500\nmaxmemory:1000\nkeyspace_hits:9\nkeyspace_misses:1\nevicted_keys:0\nexpired_keys:0\n{counter}"
            ),
        );
        must_say(
            &place,
            "info.txt",
            &[
                "refused 7 writes",
                "more memory may raise",
                "number of keys is unknown",
            ],
        );
    }
}

#[test]
fn a_dump_without_idle_times_names_its_largest_key() {
    let place = Place::with("");
    save(
        &place,
        "dump.rdb",
        b"REDIS0009\xfe\0\0\x11sess:123456789012\x01v\xff\0\0\0\0\0\0\0\0",
    );
    must_say(
        &place,
        "dump.rdb",
        &[
            "1 key, 100% of them without a TTL",
            "There are no idle times",
            "sess:",
        ],
    );
    assert!(!place.text("out/report.html").contains("123456789012"));
    must_say(&place, "dump.rdb --show-names", &["sess:123456789012"]);
}

#[test]
fn info_alone_tells_whether_memory_would_help() {
    let place = Place::with("");
    for (used, evicted, sentence) in [
        (
            500,
            0,
            "never stored explain at least 70%, if each miss is refilled. Nothing is evicted, so more memory will not raise",
        ),
        (999, 0, "nearly full"),
        (999, 60, "evictions can explain up to 60%"),
    ] {
        let info = format!(
            "# Server\nuptime_in_seconds:10\nused_memory:{used}\nmaxmemory:1000\nkeyspace_hits:900\nkeyspace_misses:100\n\
             evicted_keys:{evicted}\nexpired_keys:30\n"
        );
        save(&place, "info.txt", info);
        must_say(
            &place,
            "info.txt",
            &["was 90%", sentence, "cachebench capture"],
        );
    }
}

#[test]
fn a_log_beside_a_sample_names_the_pattern_that_misses() {
    let today = Shop::new(300.0, 2000, 1.0)
        .traffic(1.0, 30.0)
        .recorded(500.0, 5.0);
    must_say(
        &place_with(&today, 500),
        "keys.json today.monitor",
        &[
            "has 100% of the visible misses",
            "has 100% of the bandwidth",
        ],
    );
}

#[test]
fn other_files_are_named_and_not_printed() {
    let place = Place::with("");
    save(&place, "items", "key=a exp=-1 la=17 cas=2\n".repeat(3));
    save(&place, "long.json", format!("\"{}\"", "word ".repeat(9000)));
    for command in ["report", "check", "plan --traffic 1x"] {
        place
            .must_end(2, &format!("{command} items"))
            .must_be(2, &["list of keys"]);
        assert!(
            place
                .must_end(2, &format!("{command} long.json"))
                .stderr
                .len()
                < 1000
        );
    }
    let rows = String::from_iter((0..5000).map(|id| format!("string,page:{id},200,raw\n")));
    save(
        &place,
        "memory.csv",
        format!("type,key,size_in_bytes,encoding\n{rows}"),
    );
    let planned = place.must_end(0, "plan memory.csv --traffic 1x --out out");
    planned.must_be(0, &["list of keys"]);
    assert!(planned.stdout.contains("Do not rely on this"));
}

#[test]
fn the_search_for_large_keys_goes_on_after_the_largest() {
    let place = Place::with("");
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let fill = "for id = 1, 8000 do redis.call('SET', 'page:' .. id, 'x') end";
    redis::cmd("EVAL")
        .arg(fill)
        .arg(0)
        .exec(&mut server.connect())
        .unwrap();
    server.ask::<()>("SETRANGE orders 9000000 x");
    for name in ["couriers", "prices", "stock"] {
        server.ask::<()>(&format!("SETRANGE {name} 100000 x"));
    }
    let capture = format!(
        "capture {} --for 1s --keys-per-second 500 --out keys.json",
        server.url()
    );
    place.must_end(0, &capture);

    let contents = report(&place, "keys.json");
    assert_eq!(pattern(&contents, "*")["keys"], 4);
    assert_eq!(pattern(&contents, "*")["is_lower_bound"], true);
    assert_eq!(pattern(&contents, "page:*")["is_lower_bound"], false);
    must_say(&place, "keys.json", &["MiB or more"]);
}
