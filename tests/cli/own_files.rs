//! Commands keep their inputs and the user's files, and leave out stale ones.

use std::fs::{self, File};
use std::os::unix::fs::symlink;

use serde_json::json;

use crate::tool::{Ending, Place};

const WORKLOAD: &str = "{ keys: { count: 100 }, phases: [ save: { keys: all } ], survival: {} }";

fn save(place: &Place, name: &str, text: &str) {
    fs::write(place.folder().join(name), text).expect(name);
}

/// Runs `line` over files of the user with these `names`, and checks that they are kept.
fn keeps(place: &Place, line: &str, names: &[&str]) {
    names.iter().for_each(|name| save(place, name, "mine"));
    let ending = place.must_end(0, line);
    for name in names {
        let kept = name.replace('.', ".old-1.");
        ending.must_be(0, &[&kept]);
        assert_eq!(place.text(&kept), "mine");
    }
}

fn makes_no_copy(place: &Place, line: &str) {
    let stderr = place.must_end(0, line).stderr;
    assert!(!stderr.contains(".old-"), "{stderr}");
}

#[test]
fn a_report_keeps_the_files_of_the_user_and_replaces_its_own() {
    let place = Place::with(WORKLOAD);
    let line = "gate workload.yaml --objective errors==0 --out . --junit j.xml --markdown m.md";
    let names = [
        "report.html",
        "timeline.csv",
        "recording.json",
        "gate.json",
        "answer.png",
        "j.xml",
        "m.md",
    ];
    keeps(&place, line, &names);
    makes_no_copy(&place, &format!("{line} --set keys.count=150"));
    // Without a list, as in a copied folder, nothing shows whether results were edited.
    fs::remove_file(place.folder().join(".cachebench-files")).unwrap();
    let ending = place.must_end(0, &format!("{line} --set keys.count=200"));
    ending.must_be(0, &["recording.old-2.json"]);
    assert!(!ending.stderr.contains("report.old-"));

    save(&place, "plots/latency_by_percentile.png", "mine");
    let ending = place.must_end(0, "run workload.yaml --out . --set survival.csv=none");
    ending.must_be(
        0,
        &[
            "earlier report had: ./survival.csv",
            "this report: ./gate.json",
        ],
    );
    assert!(!place.folder().join("survival.csv").exists());
    assert_eq!(place.text("plots/latency_by_percentile.png"), "mine");
}

#[test]
fn files_that_are_written_in_place_are_copied_first() {
    let place = Place::with("");
    let memtier =
        "memtier --target embedded -t 1 -c 1 -n 10 --out-file m.txt --json-out-file m.json";
    keeps(&place, memtier, &["m.txt", "m.json"]);
    makes_no_copy(&place, memtier);
    let record = "record --overwrite --out a.trace -- true";
    keeps(&place, record, &["a.trace"]);
    makes_no_copy(&place, record);
}

#[test]
fn an_input_is_kept_under_any_spelling() {
    let place = Place::with_baseline(WORKLOAD, "");
    place.must_end(0, "run workload.yaml --out other");
    symlink("base", place.folder().join("link")).unwrap();
    let recording = format!("{:#}", place.json("base/recording.json"));
    save(&place, "base/recording.json", &recording);
    makes_no_copy(&place, "gate link --objective errors==0 --out base");
    place
        .must_end(0, "merge link other --out new/../base")
        .must_be(0, &["is an input"]);
    assert!(place.text("base/recording.old-1.json") == recording);

    let dump = fs::read("tests/fixtures/22f2b95/server/dump.rdb").unwrap();
    fs::write(place.folder().join("dump.rdb"), &dump).unwrap();
    place
        .must_end(0, "capture dump.rdb --out ./dump.rdb")
        .must_be(0, &["is an input"]);
    assert_eq!(
        fs::read(place.folder().join("dump.old-1.rdb")).unwrap(),
        dump
    );
}

#[test]
fn a_link_to_redirected_output_is_written_through() {
    let place = Place::with_baseline(WORKLOAD, "");
    let link = place.folder().join("stdout");
    symlink("printed", &link).unwrap();
    let printed = File::create(place.folder().join("printed")).unwrap();
    Ending::of(
        place
            .command("gate base --objective errors==0 --junit stdout")
            .stdout(printed),
    )
    .must_be(0, &[]);
    assert!(link.is_symlink() && place.text("printed").contains("<testsuites"));
}

#[test]
fn a_stale_log_is_named_and_left_out_whatever_the_order_of_fields() {
    let place = Place::with("");
    let key = |idle_s| json!({ "pattern": "page:*", "idle_s": idle_s, "memory_bytes": 1000 });
    let keys = json!((0..500).map(key).collect::<Vec<_>>());
    let sample = format!(
        r#"{{"sampled": {keys}, "server": "", "taken_at": "2027-01-15T08:00:00Z", "keys": 100000,
            "maxmemory_bytes": 0, "maxmemory_policy": "", "dataset_bytes": 100000000,
            "reads_per_s": 5000, "hit_ratio": 0.9, "schema": "cachebench.capture/1"}}"#
    );
    save(&place, "keys.json", &sample);
    save(
        &place,
        "keys.monitor",
        "1799395200.000001 [0 a:1] \"GET\" \"item:1\"\n",
    );
    let [alone, with_log] = ["", "keys.monitor"]
        .map(|log| place.must_end(0, &format!("report keys.json {log} --output-format json")));
    with_log.must_be(0, &["keys.monitor is 7 d older than keys.json", "left out"]);
    assert!(alone.stdout.contains("page:*") && with_log.stdout.contains("page:*"));
    assert!(!with_log.stdout.contains("item:"));
}
