//! Keeps the example in `reports/example` current: it has the results and the files that this version produces.

use std::fs;
use std::path::{Path, PathBuf};

use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_report as report;
use cachebench_runner::NoObserver;
use cachebench_workload as workload;

const RENEW: &str =
    "renew it with `cargo run --release -- run workloads/lru_flood.yaml --out reports/example`";

fn in_project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn kept_recording() -> Recording {
    cachebench_stored::read::read(&in_project("reports/example"))
        .unwrap_or_else(|error| panic!("{error}"))
}

/// The results of the first repetition that do not depend on the speed of the machine.
fn exact_results(variant: &VariantRecord) -> impl PartialEq {
    let first = &variant.repetitions[0];
    let phases = first.phases.iter();
    let counts = phases.map(|one| (one.operations, one.hits, one.misses, &one.errors));
    (counts.collect::<Vec<_>>(), &first.survival)
}

#[test]
fn the_example_has_the_plan_and_the_results_of_this_version() {
    let kept = kept_recording();
    let text = fs::read_to_string(in_project("workloads/lru_flood.yaml")).unwrap();
    let mut plan = workload::parse(&text).unwrap();
    assert!(
        plan == kept.experiment,
        "the example has another plan; {RENEW}"
    );
    for own in plan.plans_mut() {
        own.repeat = 1;
    }
    let fresh = crate::common::run_plan(&plan, &mut NoObserver, &StopFlag::new()).unwrap();
    assert_eq!(kept.cachebench, fresh.cachebench, "{RENEW}");
    assert_eq!(kept.variants.len(), fresh.variants.len(), "{RENEW}");
    for recording in [&kept, &fresh] {
        assert_eq!(recording.expectations.len(), plan.first().expect.len());
        for verdict in &recording.expectations {
            assert!(verdict.held, "{verdict:?}");
        }
    }
    for (kept, fresh) in kept.variants.iter().zip(&fresh.variants) {
        let is_current = exact_results(kept) == exact_results(fresh);
        assert!(is_current, "{} has other results; {RENEW}", kept.label);
    }
}

/// The headings of the sections of a page.
fn headings(page: &str) -> Vec<&str> {
    let elements = page.split("<h2").skip(1);
    let contents = elements.filter_map(|rest| rest.split_once('>')?.1.split_once("</h2>"));
    contents.map(|(heading, _)| heading).collect()
}

#[test]
fn the_example_has_the_files_and_sections_of_this_version() {
    let drawn = tempfile::tempdir().unwrap();
    let files = report::write(&kept_recording(), drawn.path()).unwrap();
    // `survival.csv` has a row for every key, and is too large for the repository.
    for file in files.iter().filter(|file| !file.ends_with("survival.csv")) {
        let name = file.strip_prefix(drawn.path()).unwrap();
        let kept = fs::read(in_project("reports/example").join(name)).unwrap_or_default();
        let fresh = fs::read(file).unwrap();
        if name == Path::new(report::PAGE_FILE) {
            let [kept, fresh] = [kept, fresh].map(|page| String::from_utf8(page).unwrap());
            assert!(headings(&fresh).contains(&"Load"));
            assert_eq!(headings(&kept), headings(&fresh), "{RENEW}");
        } else {
            assert!(kept == fresh, "{} is outdated; {RENEW}", name.display());
        }
    }
}
