//! The commit in a recording, the commits in a trend, and the export of metrics.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::common::program_or_skip;
use crate::tool::{Ending, Place};

const WORKLOAD: &str = "name: w\nkeys: { count: 20 }\nphases: [ save: { keys: 0..15 }, read ]\n";

/// Commits `path` on the branch `topic/one` of a repository in `folder`, and returns the commit.
pub(crate) fn commit(folder: &Path, path: &str) -> String {
    let git = |line: &str| {
        let mut command = Command::new("git");
        command
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap());
        let ending = Ending::of(command.current_dir(folder).args(line.split(' ')));
        ending.must_be(0, &[]);
        ending.stdout.trim().to_owned()
    };
    git("init --quiet --initial-branch topic/one");
    git(&format!("add --all {path}"));
    git("-c user.name=a -c user.email=a@example.com commit --quiet --message change");
    git("rev-parse HEAD")
}

#[test]
fn a_recording_holds_the_commit_and_the_branch() {
    let place = Place::with(WORKLOAD);
    let (merge, head) = ("1".repeat(40), "2".repeat(40));
    let event = json!({ "pull_request": { "head": { "sha": head } } });
    fs::write(place.folder().join("event"), event.to_string()).unwrap();
    let recorded = |out: &str, variables: &str| {
        let mut command = place.command(&format!("run workload.yaml --quiet --out {out}"));
        command.envs(variables.split(' ').filter_map(|one| one.split_once('=')));
        Ending::of(&mut command).must_be(0, &[]);
        let recording = place.json(&format!("{out}/recording.json"));
        json!([recording["commit"], recording["branch"]])
    };
    let github = format!(
        "GITHUB_SHA={merge} GITHUB_REF_NAME=7/merge GITHUB_HEAD_REF=topic GITHUB_EVENT_PATH=event"
    );
    assert_eq!(recorded("a", &github), json!([head, "topic"]));
    let gitlab =
        format!("CI_COMMIT_SHA={head} CI_MERGE_REQUEST_SOURCE_BRANCH_SHA= CI_COMMIT_BRANCH=main");
    assert_eq!(recorded("b", &gitlab), json!([head, "main"]));
    let jenkins = format!("GIT_COMMIT={head} GIT_BRANCH=https://a:secret@example.com/b");
    assert_eq!(recorded("c", &jenkins), json!([head, null]));

    place.must_end(0, "merge a b --out sum");
    place.must_end(0, "gate sum --objective errors==0 --out copy");
    let copy = place.json("copy/recording.json");
    assert_eq!(
        json!([copy["commit"], copy["branch"], copy["behaviour"]]),
        json!([
            head,
            null,
            cachebench_model::recording::provenance::BEHAVIOUR
        ])
    );

    if program_or_skip("git", "the commit of a recording").is_some() {
        let own = commit(place.folder(), "workload.yaml");
        assert_eq!(recorded("d", ""), json!([own, "topic/one"]));
        let moved = format!("{github} GITHUB_WORKSPACE=.");
        assert_eq!(recorded("d", &moved), json!([own, "topic/one"]));
    }
}

/// Writes events of GitHub into the files `fork`, `own` and `deleted`.
fn write_pull_requests(place: &Place, head: &str) {
    for (file, source) in [
        ("fork", json!({ "full_name": "jane/shop" })),
        ("own", json!({ "full_name": "acme/shop" })),
        ("deleted", Value::Null),
    ] {
        let request = json!({ "head": { "sha": head, "repo": source }, "base": { "repo": { "full_name": "acme/shop" } } });
        fs::write(
            place.folder().join(file),
            json!({ "pull_request": request }).to_string(),
        )
        .unwrap();
    }
}

#[test]
fn the_main_branch_of_a_fork_is_another_branch() {
    let place = Place::with(WORKLOAD);
    let (base, head) = ("1".repeat(40), "2".repeat(40));
    write_pull_requests(&place, &head);
    let github = format!("GITHUB_SHA={base} GITHUB_HEAD_REF=main GITHUB_EVENT_PATH");
    let gitlab = format!(
        "CI_COMMIT_SHA={head} CI_MERGE_REQUEST_SOURCE_BRANCH_NAME=main CI_MERGE_REQUEST_PROJECT_PATH=acme/shop"
    );
    let buildkite = format!(
        "BUILDKITE_COMMIT={head} BUILDKITE_BRANCH=main BUILDKITE_REPO=git@example.com:acme/shop.git BUILDKITE_PULL_REQUEST_REPO"
    );
    for (variables, commit, branch) in [
        (format!("{github}=fork"), &head, "jane:main"),
        (format!("{github}=deleted"), &head, "fork:main"),
        (
            format!("{github}=own GITHUB_BASE_REF=release"),
            &head,
            "main",
        ),
        (
            format!("{github}=fork GITHUB_EVENT_NAME=pull_request_target GITHUB_REF_NAME=release"),
            &base,
            "release",
        ),
        (
            format!("{gitlab} CI_MERGE_REQUEST_SOURCE_PROJECT_PATH=jane/shop"),
            &head,
            "jane:main",
        ),
        (
            format!("{gitlab} CI_MERGE_REQUEST_SOURCE_PROJECT_PATH=acme/shop"),
            &head,
            "main",
        ),
        (
            format!("{gitlab} CI_MERGE_REQUEST_TARGET_BRANCH_NAME=main"),
            &head,
            "fork:main",
        ),
        (
            format!("{buildkite}=https://example.com/jane/shop.git"),
            &head,
            "jane:main",
        ),
        (
            format!("{buildkite}=https://example.com/acme/shop"),
            &head,
            "main",
        ),
        (
            format!("GIT_COMMIT={head} CHANGE_BRANCH=main CHANGE_FORK=jane"),
            &head,
            "jane:main",
        ),
    ] {
        let mut command = place.command("run workload.yaml --quiet --out out");
        command.envs(variables.split(' ').filter_map(|one| one.split_once('=')));
        Ending::of(&mut command).must_be(0, &[]);
        let recording = place.json("out/recording.json");
        assert_eq!(
            json!([recording["commit"], recording["branch"]]),
            json!([commit, branch]),
            "{variables}"
        );
    }
}

/// Each run has another machine, as in CI.
#[test]
fn a_trend_names_the_commit_at_which_the_level_changed() {
    let place = Place::with(WORKLOAD);
    place.must_end(0, "run workload.yaml --quiet --out one");
    fs::create_dir(place.folder().join("runs")).unwrap();
    for day in 1..=9 {
        let mut recording = place.json("one/recording.json");
        recording["started_at"] = format!("2026-01-0{day}T00:00:00Z").into();
        recording["commit"] = day.to_string().repeat(40).into();
        recording["branch"] = if day == 5 { "topic" } else { "main" }.into();
        recording["machine"]["cores"] = day.into();
        if day > 5 {
            recording["cells"][0]["repetitions"][0]["phases"][1]["hits"] = 5.into();
        }
        fs::write(
            place.folder().join(format!("runs/{day}.json")),
            recording.to_string(),
        )
        .unwrap();
    }
    let line = "trend runs --metric read.hit_ratio --branch main";
    let text = place.must_end(0, line).stdout;
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        text.contains("from 75% to 50% at commit 666666666666 (main), after 444444444444."),
        "{text}"
    );
    let trend = parsed(&place, &format!("{line} --output-format json"));
    assert_eq!(trend["changed_at"][0]["commit"], "6".repeat(40));
    jsonschema::validate(&parsed(&place, "schema trend"), &trend).unwrap();
    place
        .must_end(2, &format!("{line}e"))
        .must_be(2, &["did you mean `main`?"]);
}

fn parsed(place: &Place, line: &str) -> Value {
    serde_json::from_str(&place.must_end(0, line).stdout).unwrap()
}

#[test]
fn the_memory_per_key_can_be_followed() {
    let place = Place::with("keys: 200\nphases: [ save ]");
    for size in [1000, 2000] {
        place.must_end(
            0,
            &format!("run workload.yaml --quiet --values {size}b --out runs/{size}"),
        );
    }
    let trend = parsed(
        &place,
        "trend runs --metric bytes_per_key --output-format json",
    );
    let change = &trend["changes"][0];
    let growth = change["after"].as_f64().unwrap() - change["before"].as_f64().unwrap();
    // The allocator rounds the values up to 1,024 and 2,048 bytes.
    assert!((1000.0..1100.0).contains(&growth), "{trend}");
}

/// The workload writes 15 of the 20 keys that it reads.
#[test]
fn metrics_are_exported_in_the_formats_of_both_services() {
    let place = Place::with(WORKLOAD);
    place.must_end(0, "run workload.yaml --quiet --out one");
    let recording = place.json("one/recording.json");
    let mean_s = recording["cells"][0]["repetitions"][0]["phases"][1]["latency"]["mean_s"]
        .as_f64()
        .unwrap();

    let bencher = parsed(&place, "export one --service bencher");
    assert_eq!(bencher["w/read"]["hit-ratio"], json!({ "value": 75.0 }));
    let mean_ns = bencher["w/read"]["latency"]["value"].as_f64().unwrap();
    assert!(
        (mean_ns / (mean_s * 1e9) - 1.0).abs() < 0.01,
        "{mean_ns} ns, {mean_s} s"
    );
    for (name, metric) in bencher
        .as_object()
        .unwrap()
        .values()
        .flat_map(|one| one.as_object().unwrap())
    {
        assert!(name.len() <= 64 && metric["value"].is_number(), "{name}");
    }

    let names = |tool: &str| -> Vec<String> {
        let entries = parsed(&place, &format!("export one --service {tool}"));
        let entries = entries.as_array().unwrap().iter();
        let complete =
            entries.inspect(|one| assert!(one["unit"].is_string() && one["value"].is_number()));
        complete
            .map(|one| one["name"].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(
        names("customBiggerIsBetter"),
        ["w/save.throughput", "w/read.throughput", "w/read.hit_ratio"]
    );
    assert_eq!(
        names("customSmallerIsBetter --metric read.p99"),
        ["w/read.latency.p99"]
    );
    let wrong_way = place.must_end(
        2,
        "export one --service customSmallerIsBetter --metric read.hit_ratio",
    );
    assert!(
        wrong_way
            .stderr
            .contains("use --service customBiggerIsBetter")
    );
}
