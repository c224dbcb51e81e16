//! Each pinned recording of version 1 is read as the last release with that version read it, and nothing in it is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use cachebench_files::write::write_recording;
use cachebench_model::plan::Experiment;
use cachebench_report::Figures;
use cachebench_report::metric_values::WithMetrics;
use cachebench_stored::read::{parse, read};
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

/// That release had a plan for each compared load, and its variants held only their directives.
fn must_have_the_plans(mut old: Value, new: &Experiment, file: &str) {
    let list = |value: &mut Value| value.take().as_array().cloned().unwrap_or_default();
    let compared = old["compared"].take();
    let cells = list(&mut old["cells"]);
    assert_eq!(cells.len(), new.variants.len(), "{file}");
    for (index, (cell, variant)) in cells.iter().zip(&new.variants).enumerate() {
        must_have(cell, &json!(variant), file);
        let load = compared["matrix"]["positions"][index]["plan"].as_u64();
        let mut plan = load
            .map_or(&old, |load| &compared["plans"][load as usize])
            .clone();
        plan["cells"].take();
        for common in list(&mut plan["directives"]) {
            let name = common["name"].as_str().unwrap();
            let own = variant.directives.iter().find(|own| own.name == name);
            let value = own.map_or(common["value"].as_str(), |own| Some(&own.value));
            assert_eq!(variant.plan.directive(name), value, "{file}");
        }
        for expectation in plan["expect"].as_array_mut().unwrap() {
            let applies = list(&mut expectation["cells"]).contains(&json!(index));
            expectation["is_for_other_variants"] = json!((!applies).then_some(true));
        }
        for phase in plan["phases"].as_array_mut().unwrap() {
            phase["is_flood"] = phase["is_named_flood"].take();
        }
        if let Some(flag) = plan["application"]["single_flight"].as_bool() {
            plan["application"]["single_flight"].take();
            plan["application"]["protection"] = json!(if flag { "single_flight" } else { "none" });
        }
        must_have(&plan, &json!(variant.plan), file);
    }
    let dimensions = new.dimensions().into_iter().map(|dimension| {
        json!({ "name": dimension.name, "labels": dimension.labels, "numbers": dimension.numbers })
    });
    must_have(
        &compared["matrix"]["dimensions"],
        &dimensions.collect(),
        file,
    );
}

#[test]
fn each_recording_gives_the_plan_the_warnings_and_the_metrics_that_it_gave() {
    let readings = readings();
    assert!(readings.len() >= 83);
    for (file, mut expected) in readings {
        let mut recording = read(&of_release("", &file)).unwrap();
        must_have_the_plans(
            expected["recording"]["plan"].take(),
            &recording.experiment,
            &file,
        );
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
        assert_eq!(new["schema"], "cachebench.recording/3");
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

#[test]
fn no_recording_has_a_field_that_the_reader_does_not_know() {
    for file in readings().into_keys() {
        let warnings = read(&of_release("", &file)).unwrap().warning_sentences();
        let unknown = warnings
            .iter()
            .find(|text| text.contains("left out fields"));
        assert_eq!(unknown, None, "{file}");
    }
}

/// Adds the JSON pointer of each object in `value` to `found`, unless it differs only in its indices from one that was `seen`.
fn new_objects(value: &Value, pointer: &str, seen: &mut BTreeSet<String>, found: &mut Vec<String>) {
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                new_objects(item, &format!("{pointer}/{index}"), seen, found);
            }
        }
        Value::Object(fields) => {
            if seen.insert(pointer.replace(|letter: char| letter.is_ascii_digit(), "")) {
                found.push(pointer.to_owned());
            }
            for (name, field) in fields {
                let name = name.replace('~', "~0").replace('/', "~1");
                new_objects(field, &format!("{pointer}/{name}"), seen, found);
            }
        }
        _ => {}
    }
}

#[test]
fn a_further_field_anywhere_in_a_recording_is_kept_named_or_refused() {
    let mut seen = BTreeSet::new();
    let mut dropped = Vec::new();
    for file in readings().into_keys() {
        let path = of_release("", &file);
        let original = json_in(&path);
        let mut pointers = Vec::new();
        new_objects(&original, "", &mut seen, &mut pointers);
        for pointer in pointers {
            let mut edited = original.clone();
            edited.pointer_mut(&pointer).unwrap()["sparkle"] = json!(1);
            // The warnings are part of the recording.
            if let Ok(recording) = parse(edited.to_string().as_bytes(), &path)
                && !serde_json::to_string(&recording)
                    .unwrap()
                    .contains("sparkle")
            {
                dropped.push(format!("{pointer} of {file}"));
            }
        }
    }
    assert!(dropped.is_empty(), "{dropped:#?}");
}

/// The action finds the baselines of the embedded server by this text.
#[test]
fn a_recording_names_its_target_first_in_its_server() {
    let folder = tempfile::tempdir().unwrap();
    let recording = read(&of_release("c8d3646e", "baselines/no_refill.json")).unwrap();
    let text = fs::read_to_string(write_recording(&recording, folder.path()).unwrap()).unwrap();
    assert!(text.contains(r#""server":{"target":"embedded"#));
}
