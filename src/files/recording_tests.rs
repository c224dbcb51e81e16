//! Tests that recordings are read as they were written, that errors name the position, and that files are never lost.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::tables::write_tables;
use crate::write::{folder_for, save, write_recording};
use cachebench_model::plan::FollowUpCondition;
use cachebench_model::recording::fixture;
use cachebench_model::recording::outages::{Outages, ShardOutage};
use cachebench_model::recording::records::{
    ClusterLoad, ClusterSlice, EventRecord, LongestRecovery, Outcome, PhaseRecord, Recording,
    Repetition, SCHEMA, SlotsRecord,
};
use cachebench_stored::read::{ReadError, SIZE_MAX_BYTES, parse, read};

fn text(recording: &Recording) -> String {
    serde_json::to_string(recording).unwrap()
}

fn refuse(text: &str) -> ReadError {
    parse(text.as_bytes(), Path::new("recording.json")).unwrap_err()
}

#[test]
fn recordings_are_read_as_written() {
    let folder = tempfile::tempdir().unwrap();
    for original in [
        fixture::lru_flood(),
        fixture::failover(),
        fixture::zipf_read(),
        fixture::nothing(),
        fixture::hostile(),
    ] {
        let path = write_recording(&original, folder.path()).unwrap();
        assert_eq!(read(&path).unwrap(), original);
        assert_eq!(
            read(folder.path()).unwrap(),
            original,
            "the folder stands for the file in it"
        );
    }
}

#[test]
fn written_recordings_match_the_schema() {
    let schema = serde_json::to_value(cachebench_stored::recording::schema()).unwrap();
    assert_eq!(schema["$schema"], "http://json-schema.org/draft-07/schema#");
    let validator = jsonschema::validator_for(&schema).unwrap();
    for recording in [
        fixture::lru_flood(),
        fixture::zipf_read(),
        fixture::nothing(),
    ] {
        let written: Value = serde_json::from_str(&text(&recording)).unwrap();
        let errors: Vec<String> = validator
            .iter_errors(&written)
            .map(|error| error.to_string())
            .collect();
        assert_eq!(errors, Vec::<String>::new());
        let mut broken = written;
        broken["cells"][0]["label"] = json!(7);
        assert!(
            !validator.is_valid(&broken),
            "a schema that admits everything proves nothing"
        );
    }
}

#[test]
fn a_truncated_recording_is_rejected_with_the_position() {
    let whole = text(&fixture::zipf_read());
    assert!(whole.is_ascii());
    for length in (0..whole.len()).step_by(whole.len() / 400) {
        match refuse(&whole[..length]) {
            ReadError::Truncated {
                line: 1, column, ..
            } => assert!(column.abs_diff(length) <= 1),
            other => panic!("cut to {length}: {other}"),
        }
    }
}

#[test]
fn a_corrupt_recording_never_causes_a_panic() {
    let whole = text(&fixture::nothing()).into_bytes();
    for place in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[place] ^= 0x15;
        let _ = parse(&damaged, Path::new("recording.json"));
    }
}

#[test]
fn files_that_are_no_recordings_are_rejected() {
    assert!(matches!(
        refuse("name: lru_flood"),
        ReadError::NotJson { line: 1, .. }
    ));
    assert!(matches!(refuse("{}"), ReadError::NotARecording { .. }));
    assert!(matches!(
        refuse(r#"{"schema": "something.else/1"}"#),
        ReadError::NotARecording { .. }
    ));
    let error = refuse(&format!(
        "{{\"schema\": \"{SCHEMA}\",\n \"cachebench\": 7}}"
    ));
    assert!(
        matches!(error, ReadError::Damaged { line: 2, .. }),
        "{error}"
    );
}

#[test]
fn a_recording_with_a_newer_schema_is_rejected_with_the_required_version() {
    let error = refuse(
        r#"{"schema": "cachebench.recording/99", "cachebench": "9.8.7", "cells": "of another kind"}"#,
    );
    assert!(matches!(error, ReadError::Newer { .. }));
    assert!(
        error.to_string().contains("use cachebench 9.8.7 or later"),
        "{error}"
    );
}

#[test]
fn unknown_fields_are_named_in_a_warning() {
    let old = fs::read_to_string("../../tests/fixtures/schema_1.json").unwrap();
    let new = text(&fixture::zipf_read());
    for (text, plan) in [(old, "/plan"), (new, "/plan/cells/0/plan")] {
        let mut json: Value = serde_json::from_str(&text).unwrap();
        json.pointer_mut(plan).unwrap()["colour"] = "red".into();
        json["cells"][0]["repetitions"][0]["phases"][0]["weight"] = 7.into();
        let recording = parse(json.to_string().as_bytes(), Path::new("")).unwrap();
        let warning = recording.warning_sentences().pop().unwrap();
        assert!(
            warning.contains("`cells.repetitions.phases.weight`, `plan.colour`"),
            "{warning}"
        );
    }
}

#[test]
fn each_variant_of_version_2_gets_its_own_plan() {
    let mut json = serde_json::to_value(fixture::zipf_read()).unwrap();
    json["schema"] = json!("cachebench.recording/2");
    let directive = |name: &str, value: &str| json!({ "name": name, "value": value });
    json["plan"]["directives"] = json!([directive("hz", "10"), directive("timeout", "3")]);
    json["plan"]["cells"] = json!([
        { "label": "hz 50", "directives": [directive("hz", "50")] },
        { "label": "run", "directives": [] },
    ]);
    let experiment = parse_json(&json).experiment;
    let values = |name| [0, 1].map(|variant| experiment.plan(variant).directive(name));
    assert_eq!(values("hz"), [Some("50"), Some("10")]);
    assert_eq!(values("timeout"), [Some("3"), Some("3")]);
}

fn first_release() -> Value {
    serde_json::from_slice(&fs::read("../../tests/fixtures/schema_1.json").unwrap()).unwrap()
}

fn parse_json(json: &Value) -> Recording {
    parse(json.to_string().as_bytes(), Path::new("")).unwrap()
}

#[test]
fn unknown_fields_are_named_also_in_the_parts_that_the_migration_replaces() {
    let mut json = first_release();
    json["plan"]["expect"][0]["left"]["unit"] = json!("%");
    json["plan"]["phases"][0]["action"]["load"]["operations"][0]["weight"] = json!(1);
    let phase = &mut json["cells"][0]["repetitions"][0]["phases"][0];
    phase["outages"] =
        json!([{ "at_s": 0, "length_s": 1, "has_ended": true, "kind": "errors", "blame": "disk" }]);
    phase["reads_by_space"] =
        json!({ "(replica lag in microseconds)": { "hits": 5, "misses": 9, "median": 4 } });
    let recording = parse_json(&json);
    let warning = recording.warning_sentences().pop().unwrap();
    let names = "`cells.repetitions.phases.outages.blame`, `cells.repetitions.phases.reads_by_space.median`, \
                 `plan.expect.left.unit`, `plan.phases.action.operations.weight`.";
    assert!(warning.contains(names), "{warning}");
    let repetition = &recording.variants[0].repetitions[0];
    assert!(repetition.outages.is_some() && repetition.phases[0].replica_lag.is_some());
}

#[test]
fn on_miss_of_the_first_release_lets_set_follow_a_miss() {
    let mut json = first_release();
    json["plan"]["phases"][1]["action"]["load"]["on_miss"] = json!("set");
    let recording = parse_json(&json);
    assert!(recording.warnings.is_empty());
    // Only the second of these phases has a `set` of its own.
    for (phase, share) in [(1, 0.0), (3, 0.2)] {
        let operations = &recording.first_plan().phases[phase]
            .load()
            .unwrap()
            .operations;
        let follow = operations[0].follow.unwrap();
        assert_eq!(follow.when, FollowUpCondition::Miss);
        assert_eq!(operations[follow.operation].name, "set");
        assert_eq!(operations[follow.operation].share, share);
    }

    json["plan"]["phases"][1]["action"]["load"]["on_miss"] = json!("retry");
    let warning = parse_json(&json).warning_sentences().pop().unwrap();
    assert!(
        warning.contains("`plan.phases.action.on_miss`"),
        "{warning}"
    );
}

#[test]
fn damage_in_a_recording_of_version_1_is_rejected_with_its_part() {
    let mut json = first_release();
    json["cells"][1]["repetitions"][0]["phases"] = 7.into();
    let error = refuse(&json.to_string()).to_string();
    assert!(error.contains("in repetition 1 of variant 2: "), "{error}");
}

#[test]
fn a_recording_too_large_is_refused_before_it_is_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("recording.json");
    // The recording is a sparse file, so it uses no disk space.
    fs::File::create(&path)
        .unwrap()
        .set_len(SIZE_MAX_BYTES + 1)
        .unwrap();
    assert!(matches!(
        read(&path).unwrap_err(),
        ReadError::TooLarge { .. }
    ));
}

#[test]
fn folders_without_a_recording_and_devices_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    assert!(matches!(
        read(folder.path()).unwrap_err(),
        ReadError::Io { .. }
    ));
    assert!(matches!(
        read(Path::new("/dev/null")).unwrap_err(),
        ReadError::NotAFile { .. }
    ));
}

#[test]
fn a_recording_is_saved_elsewhere_if_its_folder_is_not_writable() {
    let folder = tempfile::tempdir().unwrap();
    let in_the_way = folder.path().join("file");
    fs::write(&in_the_way, "not a folder").unwrap();
    let fallback = folder.path().join("fallback");
    let saved = save(&fixture::nothing(), &in_the_way, &fallback).unwrap();
    assert_eq!(saved.path, fallback.join("recording.json"));
    assert!(
        saved
            .instead
            .unwrap()
            .to_string()
            .contains("file/recording.json")
    );
    assert_eq!(read(&fallback).unwrap(), fixture::nothing());
    assert!(save(&fixture::nothing(), &in_the_way, &in_the_way).is_err());
}

#[test]
fn a_failed_write_keeps_the_old_file_and_leaves_no_temporary_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("latency.hlog");
    fs::write(&path, "old").unwrap();
    let mut damaged = fixture::zipf_read();
    damaged.variants[0].repetitions[0].phases[0]
        .latency
        .histogram
        .truncate(40);
    let error = write_tables(&damaged, folder.path(), &mut |_| {}).unwrap_err();
    assert!(error.to_string().contains("latency.hlog"), "{error}");
    assert_eq!(fs::read_to_string(&path).unwrap(), "old");
    assert_eq!(
        fs::read_dir(folder.path()).unwrap().count(),
        1,
        "no temporary file stays behind"
    );
}

#[test]
fn the_tables_have_a_row_for_everything() {
    let folder = tempfile::tempdir().unwrap();
    let recording = fixture::lru_flood();
    let files = write_tables(&recording, folder.path(), &mut |_| {}).unwrap();
    assert_eq!(files.len(), 3);
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();

    let survival = read("survival.csv");
    assert_eq!(survival.lines().count(), 1 + 6 * 3 * 10_000);
    let fields = |line: &str| line.split(',').count();
    assert!(survival.lines().all(|line| fields(line) == 11));
    assert_eq!(
        survival.lines().nth(1).unwrap(),
        "allkeys-lru,1,0,key-0,read,1,2,5999,1,,"
    );
    assert_eq!(
        survival.lines().last().unwrap(),
        "noeviction,3,9999,key-9999,flooded,0,0,,0,,"
    );

    let timeline = read("timeline.csv");
    let columns = fields(timeline.lines().next().unwrap());
    assert!(timeline.lines().all(|line| fields(line) == columns));
    let intervals: usize = recording
        .variants
        .iter()
        .flat_map(|variant| &variant.repetitions)
        .map(|one| one.timeline.len())
        .sum();
    assert_eq!(timeline.lines().count(), 1 + intervals);
}

#[test]
fn the_histogram_log_is_readable_with_hdrhistogram() {
    use hdrhistogram::serialization::Deserializer;
    use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};

    let recording = fixture::lru_flood();
    let mut log = Vec::new();
    crate::tables::hlog::write(&recording, &mut log).unwrap();
    assert!(log.starts_with(b"#[Histogram log format version 1.3]\n"));
    let (mut tags, mut counts) = (Vec::new(), Vec::new());
    for entry in IntervalLogIterator::new(&log) {
        if let LogEntry::Interval(line) = entry.unwrap() {
            tags.push(line.tag().map_or(String::new(), |tag| tag.to_string()));
            let bytes = base64::Engine::decode(
                &base64::engine::general_purpose::STANDARD,
                line.encoded_histogram(),
            )
            .unwrap();
            assert_eq!(
                &bytes[..4],
                &[0x1c, 0x84, 0x93, 0x14],
                "V2 deflated, which other tools expect"
            );
            let histogram = Deserializer::new()
                .deserialize::<u64, _>(&mut bytes.as_slice())
                .unwrap();
            counts.push(histogram.len());
        }
    }
    // Java's HistogramLogProcessor reads only lines without a tag, and fails if there are none.
    assert_eq!(tags.iter().position(String::is_empty), Some(0));
    assert_eq!(counts[0], counts[1..].iter().sum::<u64>());
    assert!(counts[1..].iter().all(|count| [1000, 5000].contains(count)));
    assert_eq!(tags.len(), 1 + 6 * 3 * 3);
    assert!(tags.contains(&"allkeys-lfu/flood/3".to_owned()));
}

/// A killed process leaves its temporary file. The process id in the file's name may belong to another process by now,
/// so only the lock on the file shows whether it is still being written.
#[test]
fn temporary_files_of_killed_processes_are_removed_and_no_others() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str| fs::write(folder.path().join(name), "{").unwrap();
    let others = [
        ".recording.json.12x.part",
        ".recording.json.part",
        ".photo.jpg.7.part",
        "recording.json.7.part",
    ];
    write(".recording.json.1.part");
    others.iter().for_each(|name| write(name));
    let writing = fs::File::create(folder.path().join(".recording.json.2.part")).unwrap();
    writing.lock().unwrap();

    write_recording(&fixture::nothing(), folder.path()).unwrap();
    let mut found: Vec<String> = fs::read_dir(folder.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    found.sort();
    let mut expected: Vec<&str> = [
        ".cachebench-files",
        ".recording.json.2.part",
        "recording.json",
    ]
    .into_iter()
    .chain(others)
    .collect();
    expected.sort_unstable();
    assert_eq!(found, expected);
}

#[test]
fn an_incomplete_run_never_replaces_a_complete_one() {
    let cut_short = [Outcome::Interrupted, Outcome::Failed("disk full".into())];
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path();
    let beside = path.join("incomplete");
    let is_beside = || {
        assert_eq!(folder_for(&Outcome::Complete, path), path);
        let folders = cut_short
            .each_ref()
            .map(|outcome| folder_for(outcome, path));
        assert_eq!(folders[0], folders[1]);
        folders[0] == beside
    };
    assert!(!is_beside(), "an empty folder");
    for outcome in &cut_short {
        let mut recording = fixture::lru_flood();
        recording.outcome = outcome.clone();
        write_recording(&recording, path).unwrap();
        assert!(!is_beside(), "another incomplete run");
    }
    write_recording(&fixture::lru_flood(), path).unwrap();
    assert!(is_beside(), "a complete recording");
    fs::write(
        path.join("recording.json"),
        "{\"schema\": \"cachebench.recording/9\"}",
    )
    .unwrap();
    assert!(is_beside(), "a recording of a later version");
    fs::remove_file(path.join("recording.json")).unwrap();
    fs::write(path.join("gate.json"), "{\"outcome\": \"complete\"}").unwrap();
    assert!(is_beside(), "a gate");
}

#[test]
fn the_slowest_master_counts_and_a_lost_one_has_no_recovery() {
    let phase = PhaseRecord {
        started_s: 1.0,
        elapsed_s: 10.0,
        ..PhaseRecord::default()
    };
    let outage = |at_s, length_s, old_rate_s| ShardOutage {
        at_s,
        length_s,
        has_ended: true,
        event_s: Some(at_s),
        old_rate_s,
        ..ShardOutage::default()
    };
    let mut repetition = Repetition {
        phases: vec![phase.clone()],
        ..Repetition::default()
    };
    assert_eq!(repetition.recovery_in(&phase), None);
    repetition.outages = Some(Outages {
        list: vec![
            outage(0.5, 0.1, None),
            outage(2.0, 1.0, Some(2.0)),
            outage(2.0, 3.0, None),
        ],
        ..Outages::default()
    });
    let longest = LongestRecovery {
        first_success_s: Some(3.0),
        old_rate_s: None,
    };
    assert_eq!(repetition.recovery_in(&phase), Some(longest));
    repetition.outages = None;
    repetition.events = vec![EventRecord {
        at_s: 2.0,
        ended_s: None,
        what: String::new(),
        stopped: Vec::new(),
        failure: None,
    }];
    let none = repetition.recovery_in(&phase).unwrap();
    assert_eq!(none.first_success_s, Some(0.0));
    repetition.phases[0].fan_out = Some(fixture::deliveries(1, 0, &phase.latency));
    assert_eq!(repetition.recovery_in(&repetition.phases[0]), None);
}

/// Nobody knows when the keys of a master were served again if the phase sent no requests for them.
#[test]
fn the_recovery_of_a_master_without_requests_is_unknown() {
    let phase = PhaseRecord {
        started_s: 1.0,
        elapsed_s: 10.0,
        ..PhaseRecord::default()
    };
    let slots = |at_s, first, last, node| SlotsRecord {
        at_s,
        first,
        last,
        node,
    };
    let slice = |at_s, requests: [u64; 3]| ClusterSlice {
        at_s,
        length_s: 0.5,
        requests: requests.to_vec(),
    };
    let names = ["master 1", "master 2", "replica 2"];
    let mut repetition = Repetition {
        cluster: Some(ClusterLoad {
            nodes: names.map(str::to_owned).to_vec(),
            owners: vec![slots(0.0, 0, 99, 0), slots(0.0, 100, 16_383, 1)],
            slices: vec![slice(0.0, [5, 5, 0]), slice(0.9, [0, 5, 0])],
            ..ClusterLoad::default()
        }),
        ..Repetition::default()
    };
    let mut after = |stopped: &[&str]| {
        repetition.events = vec![EventRecord {
            at_s: 2.0,
            ended_s: None,
            what: String::new(),
            stopped: stopped.iter().map(ToString::to_string).collect(),
            failure: None,
        }];
        let longest = repetition.recovery_in(&phase);
        longest.and_then(|longest| longest.first_success_s)
    };
    for stopped in [&["master 1"][..], &["replica 2", "master 1"]] {
        assert_eq!(after(stopped), None, "{stopped:?}");
    }
    for stopped in [&["master 2"][..], &["replica 2"], &[]] {
        assert_eq!(after(stopped), Some(0.0), "{stopped:?}");
    }
}
