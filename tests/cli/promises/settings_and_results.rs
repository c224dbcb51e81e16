//! The settings and results of commit 5480c5a for which the released types have no fields. Files keep them word for word, and a
//! program that passes a plan or a recording on loses none of them.

use std::fs;
use std::path::Path;

use cachebench::recording::read::read;
use cachebench::recording::write::write_recording;
use cachebench::workload::plan::Plan;
use serde_json::Value;

use super::stored_files::must_have_the_values_of;
use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};

/// The path of each workload with its stored plan.
fn plans() -> Vec<(String, String)> {
    let text = text_of_release("5480c5a", "plans.txt");
    let lines = text
        .lines()
        .map(|line| line.split_once(' ').expect("two columns"));
    lines
        .map(|(file, plan)| (file.to_owned(), plan.to_owned()))
        .collect()
}

#[test]
fn a_workload_gives_the_stored_plan_that_it_gave() {
    for (file, stored) in plans() {
        let mut check = cachebench();
        check.current_dir(env!("CARGO_MANIFEST_DIR"));
        let ending = Ending::of(check.args(["check", &file, "--output-format", "json"]));
        ending.must_be(0, &[]);
        let plan = &ending.stdout[ending.stdout.find("\"plan\": ").unwrap() + 8..];
        let mut plans = serde_json::Deserializer::from_str(plan).into_iter::<Plan>();
        let plan = plans.next().unwrap().unwrap();
        assert_eq!(serde_json::to_string(&plan).unwrap(), stored, "{file}");
    }
}

fn json(file: &Path) -> Value {
    serde_json::from_slice(&fs::read(file).expect("a file")).expect("JSON")
}

#[test]
fn a_recording_is_written_again_with_every_note_and_entry() {
    let files: Vec<_> = fs::read_dir(of_release("5480c5a", "recordings"))
        .unwrap()
        .collect();
    assert_eq!(files.len(), 8);
    for file in files.into_iter().map(|file| file.unwrap().path()) {
        let (folder, mut old) = (tempfile::tempdir().unwrap(), json(&file));
        let again = json(&write_recording(&read(&file).unwrap(), folder.path()).unwrap());
        // A program gets the recording without the place that it came from.
        for field in ["behaviour", "commit", "branch"] {
            old.as_object_mut().unwrap().remove(field);
        }
        must_have_the_values_of(&old, &again);
        assert_eq!(again["plan"], old["plan"], "{}", file.display());
        assert_eq!(again["cells"], old["cells"], "{}", file.display());
        let mut report = cachebench();
        Ending::of(
            report
                .arg("report")
                .arg(&file)
                .arg("--out")
                .arg(folder.path()),
        )
        .must_be(0, &[]);
    }
}
