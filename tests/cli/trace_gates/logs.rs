//! Gates logs of MONITOR that the tests write themselves, each with one change.

use std::fs;

use serde_json::Value;

use super::verdict;
use crate::tool::Place;

/// Repeats `commands`, which are separated by `;`, with each number in place of `#`. A command of a second connection begins with `>`,
/// and `~N` is a value of N bytes. `␣` is a space in a word.
fn each(numbers: std::ops::Range<u32>, commands: &str) -> String {
    numbers
        .map(|number| commands.replace('#', &number.to_string()) + ";")
        .collect()
}

fn log(commands: &str) -> String {
    let commands = commands
        .split(';')
        .map(str::trim)
        .filter(|one| !one.is_empty());
    let lines = commands.enumerate().map(|(index, command)| {
        let (port, command) = command
            .strip_prefix('>')
            .map_or((5000, command), |rest| (5001, rest));
        let word = |word: &str| match word.strip_prefix('~') {
            Some(bytes) => format!(" \"{}\"", "x".repeat(bytes.parse().unwrap())),
            None => format!(" {:?}", word.replace('␣', " ")),
        };
        let words: String = command.split(' ').map(word).collect();
        format!(
            "1700000000.{:06} [0 127.0.0.1:{port}]{words}\n",
            index * 100
        )
    });
    lines.collect()
}

fn place(before: &str, now: &str) -> Place {
    let place = Place::with("");
    fs::write(place.folder().join("main.log"), log(before)).unwrap();
    fs::write(place.folder().join("new.log"), log(now)).unwrap();
    place
}

#[track_caller]
fn gate(before: &str, now: &str, code: i32, sentences: &[&str]) {
    let (found_code, found) = verdict(&place(before, now), "new.log --baseline main.log");
    assert_eq!(found, sentences);
    assert_eq!(found_code, code);
}

/// Twenty users are cached, and then read twice with their carts.
fn suite() -> String {
    each(
        0..20,
        "GET user:#; SET user:# ~100 EX 600; HSET cart:# a 1; EXPIRE cart:# 60",
    ) + &each(0..20, "GET user:#; HGETALL cart:#").repeat(2)
}

#[test]
fn a_lost_ttl_fails_although_the_tests_delete_their_keys() {
    let before = each(0..10, "SET session:# a EX 60; GET session:#; DEL session:#");
    let sentence = "`session:*` no longer has a TTL";
    gate(&before, &before.replace(" EX 60", ""), 3, &[sentence]);
}

#[test]
fn an_effect_that_is_gone_fails_whichever_command_had_it() {
    let logins = each(0..10, "SET login:# a EX 600");
    let tokens =
        "HSET tokens:# a 1; HEXPIRE tokens:# 60 FIELDS 1 a; HGET tokens:# a; EXPIRE tokens:# 600";
    let versions = each(0..10, "SET version:# 1 EX 600; GET version:#");
    for (start, before, now, sentence) in [
        (
            logins.as_str(),
            "GETEX login:# EX 600",
            "GET login:#",
            "`login:*` is no longer given a new TTL with GETEX",
        ),
        (
            &logins,
            "GET login:#; EXPIRE login:# 600",
            "GET login:#",
            "`login:*` is no longer given a new TTL with EXPIRE",
        ),
        (
            "",
            tokens,
            &tokens.replace(" HEXPIRE tokens:# 60 FIELDS 1 a;", ""),
            "`tokens:*` is no longer given TTLs for its fields with HEXPIRE",
        ),
        (
            &versions,
            "INCR version:#; GET version:#",
            "GET version:#",
            "`version:*` is no longer updated with INCR",
        ),
    ] {
        let [before, now] = [before, now].map(|commands| start.to_owned() + &each(0..10, commands));
        gate(&before, &now, 3, &[sentence]);
    }
    let [before, now] = ["EXPIRE login:# 600", "PEXPIRE login:# 600000"]
        .map(|renewal| logins.clone() + &each(0..10, &format!("GET login:#; {renewal}")));
    gate(&before, &now, 0, &[]);
}

#[test]
fn a_removal_counts_by_what_it_removes() {
    let page = "GET page:#; SET page:# ~100 EX 600; GET page:#; DEL page:#; GET page:#";
    let tags = "SADD tags:# a b; SREM tags:# a; SMEMBERS tags:#; DEL tags:#";
    let top = "ZADD top:# 1 a 2 b; ZREMRANGEBYRANK top:# 0 0; ZRANGE top:# 0 -1; DEL top:#";
    for (before, old, new, sentences) in [
        (
            page,
            "DEL page:#",
            "DEL page:9#",
            &["`page:*`: DEL no longer removes the keys that are read afterwards"][..],
        ),
        (
            tags,
            " SREM tags:# a;",
            "",
            &["`tags:*` is no longer invalidated with SREM"],
        ),
        (page, "DEL page:#", "EXPIRE page:# 0", &[]),
        (top, "ZREMRANGEBYRANK top:# 0 0", "ZPOPMIN top:#", &[]),
    ] {
        let code = if sentences.is_empty() { 0 } else { 3 };
        gate(
            &each(100..120, before),
            &each(100..120, &before.replace(old, new)),
            code,
            sentences,
        );
    }
}

#[test]
fn regressions_are_named() {
    for (old, new, sentence) in [
        (
            "; HGETALL cart:#",
            "; GET user:#; HGETALL cart:#",
            "`user:*`: an extra round trip: 100 GETs where there were 60",
        ),
        (
            "HGETALL cart:#",
            "HGETALL cart:#; GET user:#",
            "`user:*`: an extra round trip: 100 GETs where there were 60",
        ),
        (
            "HGETALL cart:#",
            "EXISTS cart:#; HGETALL cart:#",
            "`cart:*`: an extra round trip: 40 EXISTS where there were none",
        ),
        (
            "HGETALL cart:#",
            "PING; HGETALL cart:#",
            "an extra round trip: 40 PINGs where there were none",
        ),
        (
            "EX 600",
            "EX 60",
            "`user:*` has a shorter TTL: 1 min instead of 10 min",
        ),
        ("; EXPIRE cart:# 60", "", "`cart:*` no longer has a TTL"),
        (
            "~100",
            "~130",
            "`user:*`: larger values, 130 B instead of 100 B",
        ),
        (
            "a 1",
            "a 1; SET audit:# ~9 EX 60",
            "`audit:*`: 20 values are written and never read",
        ),
        (
            "SET user:# ~100 EX 600; ",
            "",
            "`user:*`: the hit ratio has fallen from 66.7% to 0%",
        ),
    ] {
        let changed = |numbers, commands: &str| each(numbers, &commands.replace(old, new));
        let now = changed(
            0..20,
            "GET user:#; SET user:# ~100 EX 600; HSET cart:# a 1; EXPIRE cart:# 60",
        ) + &changed(0..20, "GET user:#; HGETALL cart:#").repeat(2);
        gate(&suite(), &now, 3, &[sentence]);
    }
    let overwritten = suite().replace("GET user:7; HGETALL", "SET user:7 ~100; HGETALL");
    gate(
        &suite(),
        &overwritten,
        3,
        &["`user:*` no longer has a TTL on 1 of 20 keys"],
    );
    let renamed = suite().replace("user:", "customer:").replace(" EX 600", "");
    gate(&suite(), &renamed, 3, &["`customer:*` no longer has a TTL"]);
    gate(&suite(), &(suite() + "FLUSHALL"), 3, &["new: FLUSHALL"]);
}

#[test]
fn harmless_changes_pass() {
    for now in [
        suite()
            .replace("user:", "user:99")
            .replace("cart:", "cart:7"),
        suite().replace("user:", "customer:"),
        suite().replace("~100", "~105").replace("EX 600", "EX 3600"),
        suite().replace("~100", "~20"),
        suite()
            + &each(
                20..90,
                "GET user:#; SET user:# ~5000 EX 600; GET user:#; GET user:#; DEL user:#",
            ),
        suite() + &each(0..20, "GET user:#"),
        suite() + &each(0..9, "SET lock:# 1 NX EX 5; INCR visits:#; DEL lock:#"),
        suite().replace("GET user:", ">GET user:"),
        suite().replace("GET user:19; HGETALL cart:19;", ""),
    ] {
        gate(&suite(), &now, 0, &[]);
    }
    // Threads that race for a key miss it more or less often.
    let raced = |keys| each(0..keys, "GET user:#") + &suite() + &each(keys..9, "GET user:#");
    gate(&raced(0), &raced(4), 0, &[]);
    let tags = |commands: &str| suite() + &each(0..9, commands);
    gate(
        &tags("MULTI; SADD tags:# a; SADD tags:# b; EXEC"),
        &tags("SADD tags:# a"),
        0,
        &[],
    );
    let singly = each(0..3, "SET item:# 1") + &each(0..3, "GET item:#").repeat(9);
    let batched =
        "MSET item:0 1 item:1 1 item:2 1;".to_owned() + &"MGET item:0 item:1 item:2;".repeat(9);
    gate(&singly, &batched, 0, &[]);
    let sentence = "`item:*`: 3 GETs in a row where there was one MGET";
    gate(&batched, &singly, 3, &[sentence]);
}

#[test]
fn identifiers_are_recognized_whole() {
    for (name, pattern) in [
        ("task-550e8400-beab-41d4-afed-446655440000.s", "task-*.s"),
        ("rate:2001:db8:beef::a:login", "rate:*:login"),
        ("rate:2a02:a:b:c:d:e:f:cafe", "rate:*"),
        ("feed:fe80::ab", "feed:*"),
        ("user:2345::feed", "user:*::feed"),
        ("device:aa:0b:cc:d1:ee:ff:seen", "device:*:seen"),
        ("mail:jane.doe@example.com:sent", "mail:*:sent"),
        (r#"list:{"tag":"a}","in":["b"]}:ids"#, "list:*:ids"),
        ("search:red␣wool␣coat:ids", "search:*:ids"),
        ("search_red%20coat", "search_*"),
        ("page:https://example.com/about", "page:*"),
        ("page:/find?word=red&sort=price", "page:/find?*"),
    ] {
        let sentence = format!("`{pattern}` no longer has a TTL");
        let write = format!("SET {name} a");
        gate(&format!("{write} EX 60"), &write, 3, &[&sentence]);
    }
}

#[test]
fn a_word_in_an_identifier_of_an_unknown_form_makes_no_pattern() {
    let jobs = |run: u32, word: &str, test: u32| {
        let job = format!("job-result-{run}x#-1k#z-7q");
        let all = each(1..9, &format!("SET {job} ~#00 EX 60; GET {job}"));
        all.replace(&format!("1k{test}z"), word)
    };
    gate(&jobs(1, "moon", 1), &jobs(2, "tree", 8), 0, &[]);
}

#[test]
fn a_race_with_a_writer_passes_and_more_fills_through_a_pool_fail() {
    let late = each(0..9, ">SET size:# 5 EX 60; GET size:#; GET size:#");
    let early = each(0..9, "GET size:#; >SET size:# 5 EX 60; GET size:#");
    gate(&late, &early, 0, &[]);
    let kept = early.clone() + &each(0..9, "GET size:#");
    let refilled = early + &each(10..19, "GET size:#; >SET size:# 5 EX 60");
    let sentence = "`size:*`: the hit ratio has fallen from 66.7% to 33.3%";
    gate(&kept, &refilled, 3, &[sentence]);
}

#[test]
fn the_worst_change_comes_first() {
    let now = suite().replace("~100", "~130").replace(" 60;", " 6;");
    let sentences = [
        "`cart:*` has a shorter TTL: 6 s instead of 1 min",
        "`user:*`: larger values, 130 B instead of 100 B",
    ];
    gate(&suite(), &now, 3, &sentences);
}

#[test]
fn the_number_of_polls_does_not_matter() {
    let jobs = |polls: usize| {
        let idle = ">HSET worker:1 seen 1; >EXPIRE worker:1 60; >RPOP queue;".repeat(polls);
        let waiting = "HGET job:# status;".repeat(polls);
        let job = format!(
            "{idle} HSET job:# status new; LPUSH queue #; {waiting} >RPOP queue; >HSET job:# status done; HGET job:# status"
        );
        each(0..10, &job)
    };
    gate(&jobs(1), &jobs(9), 0, &[]);
    gate(&jobs(9), &jobs(1), 0, &[]);
}

#[test]
fn what_other_tests_would_explain_is_inconclusive() {
    let without_carts =
        each(0..20, "GET user:#; SET user:# ~100 EX 600") + &each(0..20, "GET user:#").repeat(2);
    let sentence = "`cart:*` is no longer used: either its tests are gone, or its reads now go to the database";
    let cart_tests = each(0..5, "HSET cart:# a 1; EXPIRE cart:# 60; HGETALL cart:#");
    gate(
        &(without_carts.clone() + &cart_tests),
        &without_carts,
        4,
        &[sentence],
    );
    let sentence = "`cart:*` is no longer cached, although the keys around it are used as before";
    gate(&suite(), &without_carts, 3, &[sentence]);
    let more = suite() + &each(0..20, "GET user:#").repeat(5);
    let sentence = "`user:*`: 160 GETs where there were 60, for the same keys; only more tests should cause this";
    gate(&suite(), &more, 4, &[sentence]);
    let sentence = "the trace is less than half as long as the baseline, so tests may be missing";
    let start = each(
        0..2,
        "GET user:#; SET user:# ~100 EX 600; GET user:#; HSET cart:# a 1; EXPIRE cart:# 60; HGETALL cart:#",
    );
    gate(&suite(), &start, 4, &[sentence]);
}

#[test]
fn several_baselines_count_and_junit_has_harmless_findings_but_no_names() {
    let reads = |times| suite() + &each(0..20, "GET user:#").repeat(times);
    let place = place(
        &reads(0),
        &(reads(5) + "SET export:ann.lee a; GET export:ann.lee; SCAN 0;"),
    );
    fs::write(place.folder().join("again.log"), log(&reads(1))).unwrap();
    let line = "gate new.log --strict --junit gate.xml --baseline main.log";
    place.must_end(4, line);
    place.must_end(2, &format!("{line} --baseline new.log"));
    place.must_end(0, &format!("{line} --baseline again.log"));
    let xml = place.text("gate.xml");
    for words in [
        "`export:a*.l*` is new, and has no TTL",
        "new: SCAN",
        "between the baselines",
    ] {
        assert!(xml.contains(words), "{words}: {xml}");
    }
    assert!(!xml.contains("ann.lee"));
    let shown = place.must_end(4, &format!("{line} --show-names")).stdout;
    assert!(shown.contains("export:ann.lee"), "{shown}");
}

#[test]
fn intended_changes_can_be_accepted_and_all_outputs_have_the_cause() {
    let place = place(&suite(), &suite().replace("~100", "~200"));
    for (options, code) in [
        ("--accept user:*", 0),
        ("--accept user:*.bytes", 0),
        ("--accept cart:* --accept user:*.ttl", 3),
        ("--tolerance bytes=100%", 0),
        ("--tolerance bytes=100% --tolerance user:*.bytes=99b", 3),
        ("--tolerance throughput=1%", 2),
        ("--accept user:* --objective user:*.bytes<=200b", 0),
        ("--accept user:* --objective round_trips<160", 3),
        ("--objective p99<1ms", 2),
        ("--junit main.log", 2),
    ] {
        place.must_end(code, &format!("gate new.log --baseline main.log {options}"));
    }
    let ending = place.must_end(
        3,
        "gate new.log --baseline main.log --out out --junit junit.xml --markdown verdict.md",
    );
    let files =
        ["junit.xml", "verdict.md", "out/gate.html", "out/gate.json"].map(|file| place.text(file));
    for text in files.iter().chain([&ending.stdout]) {
        assert!(
            text.contains("larger values, 200 B instead of 100 B"),
            "{text}"
        );
        assert!(!text.contains("user:1"), "{text}");
    }
    assert!(ending.stdout.contains("--accept 'user:*.bytes'"));
    let schema: Value = serde_json::from_str(&place.must_end(0, "schema gate").stdout).unwrap();
    jsonschema::validate(&schema, &place.json("out/gate.json")).unwrap();
}

#[test]
fn objectives_for_a_trace_need_no_baseline() {
    let place = place(&suite(), "");
    place.must_end(0, "gate main.log --objective round_trips<=160");
    let said = place
        .must_end(3, "gate main.log --objective user:*.hit_ratio>=90%")
        .stdout;
    assert!(
        said.starts_with("FAILED  user:*.hit_ratio>=90%: was 66.7%."),
        "{said}"
    );
}

#[test]
fn a_gate_replays_a_trace_only_if_an_option_or_a_metric_needs_a_run() {
    let place = place(&suite(), "");
    for (more, is_replayed) in [
        ("", false),
        ("--target embedded", true),
        ("--objective p99<1h", true),
    ] {
        let line = format!("gate main.log --objective misses<=160 {more}");
        let said = place.must_end(0, &line).stdout;
        assert_eq!(said.contains("replay: "), is_replayed, "{line}: {said}");
    }
}

#[test]
fn an_empty_or_missing_trace_is_refused() {
    for commands in ["", "PING; SELECT 1"] {
        let place = place(&suite(), commands);
        for line in [
            "gate new.log --baseline main.log",
            "gate main.log --baseline new.log",
        ] {
            place
                .must_end(2, line)
                .must_be(2, &["new.log has no command that uses a key"]);
        }
        let ending = place.must_end(2, "gate main.log --baseline lost.trace");
        ending.must_be(2, &["cannot read the trace lost.trace"]);
    }
}

#[test]
fn the_reports_of_a_run_and_a_simulation_have_the_table() {
    let place = place(&suite(), "");
    fs::write(
        place.workload(),
        "phases: [ replay: { file: main.log, format: monitor, on_miss: nothing, speed: as_fast_as_possible } ]",
    )
    .unwrap();
    let table = |line: &str| {
        let ending = place.must_end(0, &format!("{line} --output-format json"));
        let result: Value = serde_json::from_str(&ending.stdout).unwrap();
        let user = &result["key_patterns"][0]["patterns"][1];
        ["pattern", "hits", "misses", "written_bytes", "read_bytes"]
            .map(|name| user[name].to_string())
            .join(" ")
    };
    let expected = r#""user:*" 40 20 2000 4000"#;
    assert_eq!(
        table("simulate main.log --capacity 100 --out simulated"),
        expected
    );
    assert_eq!(table("run workload.yaml --quiet --out run"), expected);
    fs::remove_file(place.folder().join("main.log")).unwrap();
    assert_eq!(table("report run --out again"), expected);
    assert!(place.text("again/report.html").contains("user:*"));
}

#[test]
fn keys_that_chance_moves_between_patterns_are_no_change() {
    let suite = |run: u32, bytes: u32| -> String {
        let test = |test: u32| {
            let sign = if test < 2 + 4 * run { "-" } else { "" };
            let key = format!("near:{sign}{run}{test}.5,10.7:shops");
            format!(
                "SET {key} ~{} EX {}; GET {key};",
                bytes * (test + 1),
                9000 >> test
            )
        };
        (0..8).map(test).collect()
    };
    gate(&suite(1, 100), &suite(0, 100), 0, &[]);
    gate(&suite(0, 100), &suite(1, 100), 0, &[]);
    assert_eq!(
        verdict(
            &place(&suite(0, 100), &suite(1, 900)),
            "new.log --baseline main.log"
        )
        .0,
        3
    );
}

#[test]
fn a_shorter_ttl_in_a_read_is_noticed() {
    let suite = |ttl: u32| -> String {
        (0..20)
            .map(|key| format!("SET item:{key} ~9 EX 600; GETEX item:{key} EX {ttl};"))
            .collect()
    };
    assert_eq!(
        verdict(
            &place(&suite(600), &suite(6)),
            "new.log --baseline main.log"
        )
        .0,
        3
    );
}

#[test]
fn the_misses_of_warm_logs_are_inferred() {
    let warm =
        |hits| each(0..hits, "GET user:#") + &each(hits..300, "GET user:#; SET user:# ~100 EX 600");
    for (hits, sentence) in [
        (150, "`user:*`: the hit ratio has fallen from 90% to 50%"),
        (
            300,
            "`user:*`: no refill shows a miss any more, so the keys either always hit or are no longer written",
        ),
    ] {
        let (_, found) = verdict(
            &place(&warm(270), &warm(hits)),
            "new.log --baseline main.log",
        );
        assert_eq!(found, [sentence]);
    }
}
