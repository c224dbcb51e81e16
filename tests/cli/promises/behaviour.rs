//! Command lines end as they did in the releases, and an upgrade alone fails no gate. `scripts/pin_release.py` wrote what is expected.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde::Deserialize;
use serde_json::{Value, json};

use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};

/// The releases that have `endings.json` and `baselines/`.
const RELEASES: [&str; 6] = [
    "5480c5a", "be9712d", "297e3729", "909446b0", "fda3925a", "a6fdd486",
];

#[derive(Deserialize)]
struct Pinned {
    line: String,
    code: i32,
    fields: Vec<String>,
}

/// Runs `line` among the inputs. Its word `OUT` stands for a path in `folder`.
fn run(line: &str, folder: &Path) -> Ending {
    let out = folder.join("out").display().to_string();
    let words = line
        .split_whitespace()
        .map(|word| word.replace("OUT", &out));
    Ending::of(
        cachebench()
            .current_dir(of_release("behaviour", ""))
            .args(words),
    )
}

/// `pointer` is a JSON pointer with `*` for any element of a list.
fn has_field(value: &Value, pointer: &str) -> bool {
    let Some((list, rest)) = pointer.split_once("/*/") else {
        return value.pointer(pointer).is_some();
    };
    let mut elements = value
        .pointer(list)
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    elements.any(|element| has_field(element, &format!("/{rest}")))
}

#[test]
fn a_field_that_is_null_counts_and_an_absent_one_does_not() {
    let value = json!({ "cells": [{}, { "hits": null }] });
    assert!(has_field(&value, "/cells/*/hits"));
    assert!(!has_field(&value, "/cells/*/misses"));
}

#[test]
fn released_lines_keep_their_exit_codes_and_json_fields() {
    let (mut endings, mut broken) = (BTreeMap::new(), Vec::new());
    for release in RELEASES {
        let pinned: Vec<Pinned> =
            serde_json::from_str(&text_of_release(release, "endings.json")).unwrap();
        assert!(!pinned.is_empty(), "{release}");
        for Pinned {
            line,
            code,
            mut fields,
        } in pinned
        {
            let ending = endings
                .entry(line.clone())
                .or_insert_with(|| run(&line, tempfile::tempdir().unwrap().path()));
            let output = serde_json::from_str(&ending.stdout).unwrap_or_default();
            fields.retain(|field| !has_field(&output, field));
            if ending.code != Some(code) {
                broken.push(format!(
                    "{line}: {:?}, but {code} in {release}: {}",
                    ending.code, ending.stderr
                ));
            } else if !fields.is_empty() {
                broken.push(format!("{line}: lacks {fields:?} of {release}"));
            }
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

/// 297e3729 refuses some of these lines, so its pinned endings do not cover them.
#[test]
fn the_examples_accept_the_listed_settings() {
    let lines = text_of_release("behaviour", "lines.txt");
    let lines = lines.lines();
    let checks: Vec<_> = lines
        .filter(|line| line.starts_with("check ") && line.contains(" --set "))
        .collect();
    assert!(checks.contains(&"check intact --set phases.mix.rate=5k/s"));
    for line in checks {
        let ending = run(line, Path::new(""));
        assert_eq!(ending.code, Some(0), "{line}: {}", ending.stderr);
    }
}

#[test]
fn a_tolerance_without_a_baseline_leaves_the_verdict_to_the_objectives_as_in_95d91fe() {
    let folder = tempfile::tempdir().unwrap();
    let ending = run(
        "gate small.yaml --tolerance hit_ratio=1% --out OUT",
        folder.path(),
    );
    ending.must_be(0, &["--tolerance is ignored"]);
}

#[test]
fn unchanged_workloads_pass_with_the_baselines_of_each_release() {
    let oldest = [
        ("../95d91fe/lru_flood.yaml", "../95d91fe/lru_flood.json"),
        ("../22f2b95/flood.yaml", "../22f2b95/recordings/flood.json"),
    ];
    let mut baselines = BTreeMap::from(
        oldest.map(|(workload, baseline)| (workload.to_owned(), vec![baseline.to_owned()])),
    );
    for release in RELEASES {
        for file in fs::read_dir(of_release(release, "baselines")).unwrap() {
            let path = file.unwrap().path();
            let name = path.file_stem().unwrap().display();
            baselines
                .entry(format!("gated/{name}.yaml"))
                .or_default()
                .push(format!("../{release}/baselines/{name}.json"));
        }
    }
    for (workload, baselines) in baselines {
        let folder = tempfile::tempdir().unwrap();
        run(&format!("run {workload} --out OUT"), folder.path()).must_be(0, &[]);
        // A gate of stored results is the harder case, because it cannot run further seeds that excuse a difference.
        for baseline in baselines {
            let Ending {
                code,
                stdout,
                stderr,
                ..
            } = run(&format!("gate OUT --baseline {baseline}"), folder.path());
            assert_eq!(code, Some(0), "{baseline}\n{stdout}{stderr}");
            assert!(
                !stdout.contains("could not be restored"),
                "{baseline}\n{stdout}"
            );
        }
    }
}

#[test]
fn another_optimum_passes_a_strict_gate_and_hides_no_regression() {
    let folder = tempfile::tempdir().unwrap();
    let line = "gate gated/pipelined.yaml --baseline ../5480c5a/baselines/pipelined.json --strict --out OUT";
    let ending = run(&format!("{line} --output-format json"), folder.path());
    ending.must_be(0, &[]);
    assert!(ending.stdout.contains("was run again with this release"));
    run(&format!("{line} --set capacity.keys=20"), folder.path()).must_be(3, &[]);
}

#[test]
fn the_last_release_has_a_baseline_of_each_gated_workload() {
    let names = |release, folder| -> BTreeSet<_> {
        let files = fs::read_dir(of_release(release, folder))
            .unwrap()
            .map(|file| file.unwrap().path());
        files
            .filter(|file| file.is_file())
            .map(|file| file.file_stem().unwrap().to_owned())
            .collect()
    };
    assert_eq!(
        names("behaviour", "gated"),
        names(RELEASES.last().unwrap(), "baselines")
    );
}
