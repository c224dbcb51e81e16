//! Command lines end with their exit codes, and an upgrade alone fails no gate. `scripts/pin_release.py` wrote the baselines.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde_json::Value;

use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};

/// The releases that have `baselines/`.
const RELEASES: [&str; 7] = [
    "5480c5a", "be9712d", "297e3729", "909446b0", "fda3925a", "a6fdd486", "c8d3646e",
];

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

#[test]
fn the_listed_lines_end_with_their_exit_codes_and_print_json() {
    let mut broken = Vec::new();
    for entry in text_of_release("behaviour", "lines.txt").lines() {
        let (code, line) = entry.split_once(' ').unwrap();
        let has_json = !line.starts_with("capture");
        let format = if has_json { "--output-format json" } else { "" };
        let ending = run(
            &format!("{line} {format}"),
            tempfile::tempdir().unwrap().path(),
        );
        if ending.code != code.parse().ok() {
            broken.push(format!("{entry}: {:?}: {}", ending.code, ending.stderr));
        } else if has_json && serde_json::from_str::<Value>(&ending.stdout).is_err() {
            broken.push(format!("{entry}: prints no JSON"));
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn an_old_baseline_with_a_trace_is_measured_again_from_another_folder() {
    let folder = tempfile::tempdir().unwrap();
    let line = "gate gated/templates.yaml --baseline ../c8d3646e/baselines/templates.json --strict --out OUT";
    run(line, folder.path()).must_be(0, &[]);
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
        // Refused writes and failed checks fail every gate unless an objective allows them.
        let objective = if workload.contains("22f2b95") {
            "--objective mix.error_rate<20%"
        } else if workload.contains("checks") {
            "--objective mix.failed_checks<=23"
        } else {
            ""
        };
        // A gate of stored results is the harder case, because it cannot run further seeds that excuse a difference.
        for baseline in baselines {
            let Ending {
                code,
                stdout,
                stderr,
                ..
            } = run(
                &format!("gate OUT --baseline {baseline} {objective}"),
                folder.path(),
            );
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
