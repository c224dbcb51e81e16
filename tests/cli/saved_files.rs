//! Tests the commands with traces, price lists and results as people save them, also on stdin.

use std::fs::{self, File};
use std::process::Command;

use serde_json::{Value, json};

use crate::tool::{Ending, Place, cachebench};

/// Returns the command with these space-separated arguments, which runs in the folder of `place`.
fn command(place: &Place, arguments: &str) -> Command {
    let mut command = cachebench();
    command.args(arguments.split(' '));
    command.current_dir(place.folder());
    command
}

fn save(place: &Place, name: &str, content: impl AsRef<[u8]>) {
    fs::write(place.folder().join(name), content).expect("room for a file");
}

fn with_stdin(place: &Place, arguments: &str, name: &str) -> Ending {
    let file = File::open(place.folder().join(name)).expect("a saved file");
    Ending::of(command(place, arguments).stdin(file))
}

fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Returns the hits and misses of the last phase of the recording.
fn hits_and_misses(place: &Place) -> (u64, u64) {
    let recording = place.recording();
    let phase = recording.variants[0].repetitions[0].phases.last();
    phase
        .map(|phase| (phase.hits, phase.misses))
        .expect("a phase")
}

/// A log in which `key` is read every other second, from `first_s` on.
fn log(first_s: u32, key: &str) -> String {
    let line = |s: u32| {
        format!(
            "{}.5 [0 c] \"get\" \"{key}\"\n",
            1_700_000_000 + first_s + 2 * s
        )
    };
    format!("OK\n{}", (0..10).map(line).collect::<String>())
}

#[test]
fn check_shows_how_a_trace_is_read() {
    let place = Place::with(
        "phases: [ replay: { file: [a.txt, b.txt], format: monitor, on_miss: nothing } ]",
    );
    let end = "1700000020.0 [0 c] \"HELLO\" \"3\"\nError: Server closed the connection\n";
    save(&place, "a.txt", log(0, "a") + end);
    save(&place, "b.txt", utf16(&log(1, "b")));
    let text = Ending::of(&mut command(&place, "check workload.yaml")).stdout;
    for line in [
        "monitor: 2 logs, merged by time",
        "20 requests for 2 keys",
        "19 s, at 1.05 requests/s",
        "no keys   1 HELLO",
        "left out  1 other line",
    ] {
        assert!(text.contains(line), "{text}");
    }
    let alone = Ending::of(&mut command(&place, "check b.txt")).stdout;
    assert!(
        alone.starts_with("trace b.txt\n  format    monitor\n  content   10 requests for 1 key\n"),
        "{alone}"
    );
    let printed = Ending::of(&mut command(
        &place,
        "check workload.yaml --output-format json",
    ));
    let printed: Value = serde_json::from_str(&printed.stdout).expect("JSON");
    let trace = &printed["files"][0]["traces"][0];
    assert_eq!(trace["duration_s"], 19.0);
    assert_eq!(trace["left_out_commands"], json!({ "HELLO": 1 }));
}

#[test]
fn the_commands_with_which_clients_connect_cause_no_warning() {
    let place = Place::with(
        "phases: [ replay: { file: a.txt, format: monitor, on_miss: nothing, speed: as_fast_as_possible } ]",
    );
    let others =
        ["HELLO", "AUTH", "SHUTDOWN"].map(|name| format!("1700000020.0 [0 c] \"{name}\"\n"));
    save(&place, "a.txt", log(0, "a") + &others.concat());
    Ending::of(&mut place.run()).must_be(0, &[]);
    let warnings = place.recording().warning_sentences().concat();
    assert!(warnings.contains("(SHUTDOWN 1)"), "{warnings}");
}

/// One after the other, the logs would miss twice. Merged, their keys alternate, and never hit in a cache for one key.
#[test]
fn logs_of_several_servers_are_merged() {
    let place = Place::with("");
    save(&place, "a.txt", log(0, "a"));
    save(&place, "b.txt", log(1, "b"));
    save(&place, "both.txt", log(0, "a") + &log(1, "b"));
    for source in ["a.txt b.txt", "both.txt", "-"] {
        let arguments = format!("simulate {source} --capacity 1 --out out");
        with_stdin(&place, &arguments, "both.txt").must_be(0, &[]);
        assert_eq!(hits_and_misses(&place), (0, 20), "{source}");
        fs::remove_dir_all(place.out()).expect("results");
    }
}

/// The key lives for a week, and is read again after two days or after two months.
#[test]
fn the_order_of_day_and_month_is_asked_for() {
    let place = Place::with("");
    let rows =
        "time,key,op,ttl,host\n01/02/2024 10:00:00,a,set,7d,x\n03/02/2024 10:00:00,a,get,,x\n";
    save(&place, "t.csv", rows);
    let simulate = |more: &str| {
        let arguments = format!("simulate t.csv --capacity 9 --out out{more}");
        Ending::of(&mut command(&place, &arguments))
    };
    simulate("").must_be(2, &["`03/02/2024 10:00:00`", "--time-unit day_first"]);
    for (order, expected) in [("day_first", (1, 0)), ("month_first", (0, 1))] {
        simulate(&format!(" --time-unit {order}")).must_be(0, &["not used: `host`"]);
        assert_eq!(hits_and_misses(&place), expected, "{order}");
        fs::remove_dir_all(place.out()).expect("results");
    }
}

#[test]
fn a_sample_of_keys_may_be_in_utf16_but_not_of_another_version() {
    let place = Place::with("");
    let key = |idle_s| json!({ "pattern": "k:*", "idle_s": idle_s, "memory_bytes": 1000 });
    let sample = json!({
        "schema": "cachebench.capture/1", "server": "", "taken_at": "2026-01-31T12:00:00Z", "maxmemory_bytes": 0,
        "maxmemory_policy": "", "keys": 100_000, "dataset_bytes": 100_000_000, "reads_per_s": 5000.0, "hit_ratio": 0.9,
        "sampled": (0..500).map(key).collect::<Vec<_>>(),
    });
    save(&place, "keys.json", sample.to_string());
    save(&place, "utf16.json", utf16(&format!("\r\n{sample:#}")));
    save(
        &place,
        "newer.json",
        sample.to_string().replace("capture/1", "capture/2"),
    );
    let plan = |name| with_stdin(&place, "plan - --traffic 2x --out out", name);
    let plain = plan("keys.json");
    plain.must_be(0, &[]);
    assert_eq!(plan("utf16.json").stdout, plain.stdout);
    plan("newer.json").must_be(2, &["cachebench.capture/2", "cachebench.capture/1"]);
}

/// In each text, `ü` is in the second line.
#[test]
fn every_kind_of_file_in_another_encoding_is_refused_with_the_cause() {
    let place = Place::with("keys: { count: 10 }\nphases: [ save, read ]");
    for (arguments, text) in [
        ("check w.yaml", "phases: [ save ]\n# für\n"),
        ("simulate -", "phases: [ save ]\n# für\n"),
        (
            "simulate w.json",
            "{ \"phases\": [\"save\"],\n\"name\": \"für\" }",
        ),
        ("simulate t.csv", "May\nkey,size,für\na,1,x\nb,2,y\n"),
        (
            "plan --traffic 2x keys.json",
            "{\"schema\": \"cachebench.capture/1\",\n\"server\": \"für\"}",
        ),
        (
            "plan --traffic 2x info.txt",
            "# Stats\n# für\nkeyspace_hits:5\nkeyspace_misses:1\nused_memory:9\nuptime_in_seconds:9\n",
        ),
        (
            "plan --traffic 2x grafana.csv",
            "Time,redis_keyspace_hits_total\n1800000000,für\n",
        ),
        (
            "plan --traffic 2x prometheus.json",
            "{\"resultType\": \"matrix\",\n\"result\": [{\"metric\": {\"job\": \"für\"}}]}",
        ),
        (
            "plan --traffic 2x cloudwatch.json",
            "{\"MetricDataResults\": [\n{\"Label\": \"für\"}]}",
        ),
        (
            "plan --traffic 2x workload.yaml --nodes p.csv",
            "name,memory,price\nfür,1 GB,5\n",
        ),
    ] {
        let name = arguments.rsplit(' ').next().expect("a file");
        let latin1 = Vec::from_iter(text.chars().map(|letter| letter as u8));
        for (bytes, cause) in [
            (&latin1[..], "line 2 is not valid UTF-8"),
            (&utf16(text)[2..], "UTF-16 without a byte order mark"),
        ] {
            save(&place, name, bytes);
            with_stdin(&place, arguments, name).must_be(2, &[cause, "as UTF-8"]);
        }
    }
}

#[test]
fn a_trend_shows_the_newest_recordings() {
    let place = Place::with("keys: { count: 1 }\nphases: [ read: { count: 1 } ]");
    Ending::of(&mut command(
        &place,
        "simulate workload.yaml --capacity 1 --out out",
    ))
    .must_be(0, &[]);
    let text = fs::read_to_string(place.out().join("recording.json")).expect("a recording");
    let started_at = place.recording().started_at;
    fs::create_dir(place.folder().join("all")).expect("a folder");
    for year in 2000..3002 {
        let text = text.replace(&started_at, &format!("{year}-01-01T00:00:00Z"));
        save(
            &place,
            &format!("all/{year}.json"),
            format!("\u{feff}{text}"),
        );
    }
    let trend = Ending::of(&mut command(
        &place,
        "trend all --metric read.hit_ratio --output-format json",
    ));
    trend.must_be(0, &["the newest 1000 of the 1002 runs"]);
    let has = |name| trend.stdout.contains(name);
    assert_eq!(
        ["2001.json", "2002.json", "3001.json"].map(has),
        [false, true, true]
    );
}

#[test]
fn simulate_and_run_give_the_ttl_of_a_replay_to_the_writes_after_a_miss() {
    let table: String = (0..10)
        .map(|row| format!("{},a\n", 1_700_000_000 + 2 * row))
        .collect();
    for (format, trace) in [
        ("monitor", log(0, "a")),
        ("csv, columns: { time: 1, key: 2 }", table),
    ] {
        for subcommand in ["run", "simulate"] {
            let place = Place::with(&format!(
                "capacity: {{ bytes: 10mb }}
phases: [ replay: {{ file: t.txt, format: {format}, on_miss: set, ttl: 3s, clients: 1, pipeline: 1, speed: as_fast_as_possible }} ]"
            ));
            save(&place, "t.txt", &trace);
            Ending::of(&mut command(
                &place,
                &format!("{subcommand} workload.yaml --out out"),
            ));
            // A key that is read every 2 s and lives for 3 s is found every other time.
            assert_eq!(hits_and_misses(&place), (5, 5), "{subcommand} {format}");
        }
    }
}

#[test]
fn lines_of_a_log_are_not_taken_for_keys_in_silence() {
    let place = Place::with("");
    for (keys, is_told) in [(1000, true), (999, false)] {
        let lines: String = (0..1000)
            .map(|line| format!("{}:get:a\n", line % keys))
            .collect();
        save(&place, "t.txt", lines);
        let told = Ending::of(&mut command(&place, "check t.txt")).stderr;
        assert_eq!(told.contains("no key occurs twice"), is_told, "{told}");
    }
}

#[test]
fn check_says_why_a_table_cannot_be_read_as_a_trace() {
    let place = Place::with("");
    save(&place, "t.csv", "1,a,100\n2,b,100\n");
    let told = Ending::of(&mut command(&place, "check t.csv")).stderr;
    assert!(told.contains("time,key,size,op"), "{told}");
}

#[test]
fn simulate_reads_a_workload_in_json() {
    let place = Place::with("");
    let workload = json!({ "keys": { "count": 10 }, "phases": ["save", "read"] });
    save(&place, "w.json", format!("\u{feff}{workload}"));
    Ending::of(&mut command(
        &place,
        "simulate w.json --capacity 20 --out out",
    ));
    assert_eq!(hits_and_misses(&place), (10, 0));
}

#[test]
fn plan_says_that_it_assumes_a_rate_unless_one_is_given() {
    for (rate, option, is_told) in [
        ("", "", true),
        ("", " --rate 5k/s", false),
        (", rate: 5k/s", "", false),
    ] {
        let place = Place::with(&format!(
            "keys: {{ count: 100 }}
phases: [ mix: {{ operations: {{ get: 100% }}, keys: zipfian, on_miss: set, count: 5k{rate} }} ]"
        ));
        let arguments = format!("plan workload.yaml --traffic 2x --output-format json{option}");
        let answer = Ending::of(&mut command(&place, &arguments)).stdout;
        assert!(answer.contains("\"notes\""), "{answer}");
        assert_eq!(answer.contains("rate is assumed"), is_told, "{answer}");
    }
}
