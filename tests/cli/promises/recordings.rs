//! Each pinned recording of version 1 is read as the last release with that version read it, and nothing in it is lost.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use cachebench_files::write::write_recording;
use cachebench_report::Figures;
use cachebench_report::metric_values::WithMetrics;
use cachebench_stored::read::read;
use serde_json::{Value, json};

use super::of_release;
use super::stored_files::leaves;

/// By the path of each recording among the fixtures, what was read from it. `tests/fixtures/c8d3646e/README.md` describes the file.
fn readings() -> BTreeMap<String, Value> {
    let packed = fs::read(of_release("c8d3646e", "readings.json.zst")).expect("a fixture");
    serde_json::from_slice(&zstd::decode_all(&packed[..]).expect("zstd")).expect("JSON")
}

/// `new` may have further fields.
fn must_have(old: &Value, new: &Value, file: &str) {
    let new = leaves(new, "");
    for (pointer, value) in leaves(old, "") {
        assert_eq!(new.get(&pointer), Some(&value), "{pointer} of {file}");
    }
}

#[test]
fn each_recording_gives_the_plan_the_warnings_and_the_metrics_that_it_gave() {
    let readings = readings();
    assert!(readings.len() >= 83);
    for (file, expected) in readings {
        let mut recording = read(&of_release("", &file)).unwrap();
        must_have(&expected["recording"], &json!(recording), &file);
        recording.sum_up_warnings();
        let summary = json!(WithMetrics::of(&recording, Figures::new(&recording)));
        assert_eq!(
            summary["warnings"], expected["summary"]["warnings"],
            "{file}"
        );
        must_have(&expected["summary"], &summary, &file);
    }
}

/// Whether the migration moves the result at this JSON pointer to another place, which the test above checks.
fn is_moved(pointer: &str) -> bool {
    let is_of_phase = pointer.contains("/phases/");
    pointer.contains("/recoveries/")
        || is_of_phase && (pointer.contains("/outages/") || pointer.contains("/reads_by_space/("))
}

fn json_in(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).expect("a file")).expect("JSON")
}

#[test]
fn each_recording_is_written_again_with_all_its_results_and_read_back_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    for file in readings().into_keys() {
        let path = of_release("", &file);
        let recording = read(&path).unwrap();
        let written = write_recording(&recording, folder.path()).unwrap();
        assert!(read(&written).unwrap() == recording, "{file}");
        let old = json_in(&path);
        let new = json_in(&written);
        assert_eq!(new["schema"], "cachebench.recording/2");
        for field in ["command", "server", "machine", "merged", "expectations"] {
            must_have(&old[field], &new[field], &file);
        }
        let results = leaves(&new["cells"], "");
        for (pointer, value) in leaves(&old["cells"], "") {
            if !is_moved(&pointer) {
                assert_eq!(results.get(&pointer), Some(&value), "{pointer} of {file}");
            }
        }
    }
}

/// The action finds the baselines of the embedded server by this text.
#[test]
fn a_recording_names_its_target_first_in_its_server() {
    let folder = tempfile::tempdir().unwrap();
    let recording = read(&of_release("c8d3646e", "baselines/no_refill.json")).unwrap();
    let text = fs::read_to_string(write_recording(&recording, folder.path()).unwrap()).unwrap();
    assert!(text.contains(r#""server":{"target":"embedded"#));
}
