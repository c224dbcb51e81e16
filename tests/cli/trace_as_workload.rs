//! Tests a trace in place of a workload file.

use std::fs;

use crate::tool::Place;

/// Returns a folder with the table `web.csv`, which reads 40 keys 5 times each, and with the log of a queue.
fn place() -> Place {
    let place = Place::with("phases: [ save: {} ]\nkeys: { count: 10 }\n");
    let rows = (0..200).map(|row| format!("{},page{},100\n", 1_700_000_000 + row, row % 40));
    let table = format!("time,key,size\n{}", rows.collect::<String>());
    fs::write(place.folder().join("web.csv"), table).expect("room");
    let round =
        "1.5 [0 127.0.0.1:1] \"LLEN\" \"q\"\n1.5 [0 127.0.0.1:1] \"RPUSH\" \"other\" \"1\"\n";
    fs::write(place.folder().join("queue.log"), round.repeat(3)).expect("room");
    place
}

#[test]
fn policies_and_sizes_on_the_command_line_are_compared() {
    let place = place();
    place.must_end(
        0,
        "run web.csv --capacity 2mb,4mb --policy lfu,allkeys-lru --out out",
    );
    let recording = place.recording();
    assert_eq!(recording.first_plan().name, "web");
    assert_eq!(recording.variants.len(), 4);
    for variant in &recording.variants {
        let phase = &variant.repetitions[0].phases[0];
        assert_eq!((phase.hits, phase.misses), (160, 40), "{}", variant.label);
    }
    let last = &recording.variants[3];
    assert!(last.label.contains("allkeys-lru"), "{}", last.label);
    assert_eq!(last.repetitions[0].maxmemory_bytes, 4 << 20);
}

#[test]
fn misses_in_the_log_of_a_queue_are_followed_by_writes_only_on_request() {
    let place = place();
    for (option, hits) in [("", 0), ("--on-miss set", 2)] {
        let ending = place.must_end(0, &format!("run queue.log --out out {option}"));
        assert_eq!(
            place.recording().variants[0].repetitions[0].phases[0].hits,
            hits
        );
        assert!(
            ending.stdout.contains("replay: 0% of the log was left out"),
            "{}",
            ending.stdout
        );
    }
}

#[test]
fn a_log_without_reads_has_no_hit_ratio_and_says_what_is_left_out() {
    let place = place();
    let log = "1.5 [0 127.0.0.1:1] \"JSON.GET\" \"a\"\n1.5 [0 127.0.0.1:1] \"SET\" \"b\" \"1\"\n";
    fs::write(place.folder().join("json.log"), log).expect("room");
    let ending = place.must_end(0, "run json.log --out out --output-format json");
    let json: serde_json::Value = serde_json::from_str(&ending.stdout).expect("JSON");
    let metrics = &json["metrics"]["run"];
    assert_eq!(metrics["replay.left_out"], 0.5);
    assert_eq!(metrics.get("replay.hit_ratio"), None);
}

#[test]
fn options_for_a_trace_are_refused_where_they_cannot_apply() {
    let place = place();
    for (line, advice) in [
        ("run workload.yaml --speed 2x", "replays no trace"),
        ("run workload.yaml --on-miss set", "write `on_miss`"),
        ("run web.csv --policy lur", "allkeys-lru"),
    ] {
        place.must_end(2, line).must_be(2, &[advice]);
    }
}
