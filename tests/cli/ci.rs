//! Tests the CI workflow examples and the action for GitHub: they are valid YAML, have the keys that the CI systems require, and
//! contain valid cachebench commands.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::common::program_or_skip;
use crate::tool::Ending;

fn workflow(name: &str) -> Value {
    yaml(&Path::new("reports/example/ci").join(name))
}

fn yaml(path: &Path) -> Value {
    let text = std::fs::read_to_string(path).unwrap();
    serde_saphyr::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Returns every text in a YAML value that builds a server or runs cachebench.
fn commands(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) if text.starts_with("./cachebench ") || text.starts_with("make") => {
            vec![text.clone()]
        }
        Value::Array(list) => list.iter().flat_map(commands).collect(),
        Value::Object(map) => map.values().flat_map(commands).collect(),
        _ => Vec::new(),
    }
}

/// Creates a folder with the workload `bench/cache.yaml`.
fn folder_with_workload() -> TempDir {
    crate::common::wait::limit_blocking();
    let folder = tempfile::tempdir().unwrap();
    let bench = folder.path().join("bench");
    std::fs::create_dir_all(&bench).unwrap();
    std::fs::write(
        bench.join("cache.yaml"),
        "keys: { count: 50 }\nphases:\n  - save: {}\n  - read: {}\n",
    )
    .unwrap();
    folder
}

/// Runs the steps of a job that build or gate, with the workload of the manual, in a repository whose `make` gives a server. Returns
/// the name of the gate's baseline.
fn baseline_of_job(job: &Value, options: &str) -> String {
    let folder = folder_with_workload();
    let manual = std::fs::read_to_string("docs/gates.md").unwrap();
    let workload = manual
        .split("```")
        .nth(1)
        .unwrap()
        .trim_start_matches("yaml");
    std::fs::write(folder.path().join("bench/cache.yaml"), workload).unwrap();
    std::os::unix::fs::symlink(
        env!("CARGO_BIN_EXE_cachebench"),
        folder.path().join("cachebench"),
    )
    .unwrap();
    let prelude = r#"
        make() { mkdir -p src && printf '#!/bin/sh\nexec redis-server "$@"\n' >src/redis-server && chmod +x src/redis-server; }
        commit() { git -c user.name=ci -c user.email=ci@example.com -c commit.gpgsign=false commit --quiet --allow-empty -m "$1"; }
        git init --quiet && commit old && git update-ref refs/remotes/origin/main HEAD && commit new
        CI_MERGE_REQUEST_DIFF_BASE_SHA=origin/main
        ./cachebench run bench/cache.yaml --quiet --out bench/baseline >&2
    "#;
    let steps = commands(job)
        .join("\n")
        .replace("${{ github.base_ref }}", "main");
    let script = format!(
        "{prelude}\n{} {options} --output-format json",
        steps.trim_end()
    );
    let mut shell = Command::new("bash");
    let ending = Ending::of(
        shell
            .args(["-ec", &script])
            .current_dir(folder.path())
            .env_remove("GITHUB_STEP_SUMMARY"),
    );
    ending.must_be(0, &[]);
    let result: Value = serde_json::from_str(&ending.stdout).unwrap();
    result["baseline"].as_str().unwrap().to_owned()
}

fn assert_jobs_work(jobs: &Value) {
    if ["git", "redis-server"]
        .iter()
        .all(|name| program_or_skip(name, "the example workflows").is_some())
    {
        assert!(baseline_of_job(&jobs["exact"], "").starts_with("embedded"));
        // The verdict on speed is up to the machine.
        let short = "--metric p50 --tolerance p50=1h --pair 2ms --warm-up 2ms";
        assert!(baseline_of_job(&jobs["times"], short).contains("server-old"));
    }
}

#[test]
fn github_actions() {
    let workflow = workflow("github-actions.yml");
    assert!(workflow["name"].is_string() && !workflow["on"].is_null());
    for job in ["exact", "times"] {
        let job = &workflow["jobs"][job];
        assert!(job["runs-on"].is_string());
        let steps = job["steps"].as_array().unwrap();
        assert!(
            steps
                .iter()
                .all(|step| step["uses"].is_string() != step["run"].is_string()),
            "{steps:?}"
        );
    }
    assert_jobs_work(&workflow["jobs"]);
}

#[test]
fn gitlab() {
    let pipeline = workflow("gitlab-ci.yml");
    for job in ["exact", "times"] {
        assert_eq!(pipeline[job]["extends"], ".cachebench");
        assert!(pipeline[job]["script"].is_array());
    }
    assert_eq!(pipeline["times"]["allow_failure"]["exit_codes"], 4);
    assert_jobs_work(&pipeline);
}

/// The examples run on Linux, and use an option of GNU tar.
#[cfg(target_os = "linux")]
#[test]
fn the_examples_take_the_program_from_a_release_archive() {
    let (github, gitlab) = (workflow("github-actions.yml"), workflow("gitlab-ci.yml"));
    let of_job = |job: &str| {
        github["jobs"][job]["steps"][1]["run"]
            .as_str()
            .unwrap()
            .replace("${{ vars.CACHEBENCH_URL }}", "")
    };
    let lines = gitlab[".cachebench"]["before_script"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(Value::as_str);
    let lines: Vec<&str> = lines.filter(|line| !line.starts_with("apt-get")).collect();
    // The archive has the layout of scripts/package.sh.
    let prelude = r#"
        name=cachebench-0.1.0-x86_64-linux
        mkdir -p $name/bin $name/share/doc/cachebench
        echo 'echo started' >$name/bin/cachebench && chmod +x $name/bin/cachebench
        curl() { tar --create --gzip --remove-files --file "${@: -1}" $name; }
    "#;
    for fetch in [of_job("exact"), of_job("times"), lines.join("\n")] {
        let folder = tempfile::tempdir().unwrap();
        let script = format!("{prelude}\n{fetch}\n./cachebench");
        let ending = Ending::of(
            Command::new("bash")
                .args(["-ec", &script])
                .current_dir(folder.path()),
        );
        assert_eq!(ending.stdout, "started\n", "{}", ending.stderr);
    }
}

/// A job that runs the scripts of `action.yml` in a folder, as GitHub does.
struct Job {
    folder: TempDir,
    temporary: TempDir,
}

/// A path that GitHub's cache would refuse as a part of its own.
const WORKLOAD: &str = "./bench/cache.yaml";
const COMMIT: &str = "0123456789abcdef0123456789abcdef01234567";

impl Job {
    fn new() -> Self {
        Self {
            folder: folder_with_workload(),
            temporary: tempfile::tempdir().unwrap(),
        }
    }

    /// `gh` prints nothing, writes its arguments to the file `gh.log`, and ends with `$GH_CODE`.
    fn step(&self, name: &str, environment: &[(&str, &str)]) -> Ending {
        let action = yaml(Path::new("action.yml"));
        let steps = action["runs"]["steps"].as_array().unwrap();
        let step = steps.iter().find(|step| step["name"] == name).unwrap();
        let program = Path::new(env!("CARGO_BIN_EXE_cachebench"));
        let path = format!(
            "{}:{}",
            program.parent().unwrap().display(),
            std::env::var("PATH").unwrap()
        );
        let script = format!(
            "gh() {{ echo \"$@\" >>gh.log; return ${{GH_CODE:-0}}; }}\n{}",
            step["run"].as_str().unwrap()
        );
        Ending::of(
            Command::new("bash")
                .args(["--noprofile", "--norc", "-eo", "pipefail", "-c", &script])
                .current_dir(self.folder.path())
                .env_clear()
                .envs(crate::common::VERBOSE)
                .env("PATH", path)
                .env("RUNNER_TEMP", self.temporary.path())
                .env("WORKLOAD", WORKLOAD)
                .env("COMMENTS", "repos/a/b/issues/1/comments")
                .env("LOG", "https://github.com/a/b/actions/runs/1")
                .env("MARK", "<!-- cachebench bench/cache.yaml -->")
                .envs(environment.iter().copied()),
        )
    }

    fn comment(&self) -> String {
        self.step("Comment the verdict", &[]).must_be(0, &[]);
        std::fs::read_to_string(self.temporary.path().join("comment.md")).unwrap()
    }

    fn write_workload(&self, text: &str) {
        std::fs::write(self.folder.path().join(WORKLOAD), text).unwrap();
    }

    /// The inputs `key` and `restore-keys` of the step `name`, for a job with these `arguments` and one more environment variable.
    fn keys(&self, name: &str, arguments: &str, variable: (&str, &str)) -> Vec<String> {
        let outputs = tempfile::NamedTempFile::new().unwrap();
        let file = outputs.path().to_str().unwrap();
        self.step(
            "Name the baseline",
            &[("ARGUMENTS", arguments), variable, ("GITHUB_OUTPUT", file)],
        )
        .must_be(0, &[]);
        let action = yaml(Path::new("action.yml"));
        let steps = action["runs"]["steps"].as_array().unwrap();
        let inputs = &steps.iter().find(|step| step["name"] == name).unwrap()["with"];
        let mut keys = ["key", "restore-keys"]
            .map(|input| inputs[input].as_str().unwrap_or_default())
            .join("\n");
        for (output, value) in std::fs::read_to_string(file)
            .unwrap()
            .lines()
            .filter_map(|line| line.split_once('='))
        {
            keys = keys.replace(&format!("${{{{ steps.names.outputs.{output} }}}}"), value);
        }
        for commit in [
            "github.sha",
            "github.event.pull_request.base.sha || github.event.merge_group.base_sha",
        ] {
            keys = keys.replace(&format!("${{{{ {commit} }}}}"), COMMIT);
        }
        keys.lines().map(str::to_owned).collect()
    }

    /// The steps of a pull request onto the commit `base` that finds nothing in the cache.
    fn without_cache(&self, base: &str) -> Ending {
        for step in ["Remove an earlier baseline", "Record a missing baseline"] {
            self.step(step, &[("BASE", base)]).must_be(0, &[]);
        }
        self.step("Gate", &[])
    }
}

#[test]
fn the_action_gates_a_folder() {
    let job = Job::new();
    let run = |step: &str| job.step(step, &[("WORKLOAD", "bench/")]);
    run("Record the baseline").must_be(0, &[]);
    run("Gate").must_be(0, &[]);
    job.write_workload("keys: { count: 50 }\ncapacity: { keys: 9 }\nphases: [ save, read ]");
    run("Gate").must_be(3, &[]);
    let verdict = job.comment();
    assert!(verdict.contains("Of 1 test, 1 failed."), "{verdict}");
}

#[test]
fn the_action_accepts_a_baseline_of_the_last_release() {
    let fixtures = Path::new("tests/fixtures");
    let job = Job::new();
    let baseline = job.folder.path().join("cachebench-baseline");
    std::fs::create_dir(&baseline).unwrap();
    let recording = fixtures.join("c8d3646e/folder/reads/recording.json");
    std::fs::copy(recording, baseline.join("recording.json")).unwrap();
    let workload = std::fs::read_to_string(fixtures.join("behaviour/folder/reads.yaml")).unwrap();
    job.write_workload(&format!("name: reads\n{workload}"));
    job.step("Gate", &[]).must_be(0, &[]);
    job.step("Gate", &[("ARGUMENTS", "--capacity 20")])
        .must_be(3, &[]);
}

#[test]
fn the_action_gates_a_pull_request() {
    let job = Job::new();
    let run = |step: &str, arguments: &str| job.step(step, &[("ARGUMENTS", arguments)]);
    let tolerance = "--tolerance hit_ratio=1% --set keys.count=40";
    let failing = format!("{tolerance} --objective 'read.hit_ratio < 99%'");
    run("Record the baseline", &failing).must_be(0, &[]);
    run("Gate", tolerance).must_be(0, &[]);
    run("Gate", &failing).must_be(3, &[]);
    let verdict = job.comment();
    assert!(verdict.contains("1 of 5 checks failed"), "{verdict}");

    job.write_workload("keys: {");
    run("Gate", tolerance).must_be(2, &[]);
    let verdict = job.comment();
    assert!(
        verdict.contains("no result") && verdict.contains("keys: {"),
        "{verdict}"
    );
    run("Record the baseline", "").must_be(1, &[]);
    let calls = std::fs::read_to_string(job.folder.path().join("gh.log")).unwrap();
    assert!(
        calls.ends_with("comment.md --silent\n") && calls.lines().count() == 4,
        "{calls}"
    );
}

#[test]
fn the_action_gates_a_trace() {
    let job = Job::new();
    let run = |step: &str, command: &str, more: (&str, &str)| {
        let log = format!(
            "1700000000.000000 [0 127.0.0.1:5000] \"GET\" \"page:1\"\n1700000001.000000 [0 127.0.0.1:5000] {command}\n"
        );
        std::fs::write(job.folder.path().join("suite.log"), log).unwrap();
        job.step(
            step,
            &[("WORKLOAD", "suite.log"), ("IS_TRACE", "true"), more],
        )
    };
    let (ping, keys, nothing) = (r#""PING""#, r#""KEYS" "*""#, ("ARGUMENTS", ""));
    run("Gate", keys, nothing).must_be(1, &[]);
    run("Gate", keys, ("MISSING", "warn")).must_be(0, &[]);
    run("Record the baseline", ping, nothing).must_be(0, &[]);
    run("Gate", ping, nothing).must_be(0, &[]);
    run("Gate", keys, ("ARGUMENTS", "--accept KEYS")).must_be(0, &[]);
    run("Gate", keys, nothing).must_be(3, &[]);
    assert!(job.comment().contains("new: KEYS"));
}

#[test]
fn the_path_in_the_cache_does_not_depend_on_the_workload() {
    let action = yaml(Path::new("action.yml"));
    let steps = action["runs"]["steps"].as_array().unwrap().iter();
    let caches = steps.filter(|step| {
        step["uses"]
            .as_str()
            .is_some_and(|name| name.starts_with("actions/cache"))
    });
    let paths: Vec<&Value> = caches.map(|step| &step["with"]["path"]).collect();
    assert_eq!(paths, ["cachebench-baseline"; 2]);
}

/// GitHub takes each key as a prefix, and gives the newest entry for the first key that fits any.
#[test]
fn each_job_restores_its_own_baseline() {
    let job = Job::new();
    let plain = ("MATRIX", "null");
    let jobs = [
        ("--shard 1/2", plain),
        ("--shard 2/2", plain),
        ("--set capacity=1mb", plain),
        ("--target redis://localhost:32768", plain),
        ("", ("MATRIX", r#"{ "image": "redis" }"#)),
        ("", ("MATRIX", r#"{ "image": "valkey" }"#)),
        ("", ("TEST_COMMAND", "pytest tests/api")),
        ("", ("TEST_COMMAND", "pytest tests/worker")),
        ("", ("GITHUB_JOB", "redis")),
        ("", ("GITHUB_JOB", "valkey")),
    ];
    let restored = |entries: &[String], arguments: &str, variable| {
        let keys = job.keys("Restore the baseline", arguments, variable);
        keys.iter()
            .find_map(|key| entries.iter().rposition(|entry| entry.starts_with(key)))
    };
    let entries = jobs
        .map(|(arguments, variable)| job.keys("Keep the baseline", arguments, variable).remove(0));
    for (entry, (arguments, variable)) in (0..).zip(jobs) {
        let arguments = arguments.replace("32768", "32771");
        let judged =
            format!("{arguments} --tolerance hit_ratio=1% --objective='p99 < 2ms' --strict");
        assert_eq!(
            restored(&entries, &judged, variable),
            Some(entry),
            "{arguments} {variable:?}"
        );
    }
}

#[test]
fn a_baseline_of_another_job_is_named_and_one_of_another_workload_is_dropped() {
    let job = Job::new();
    let any = format!("cachebench-{WORKLOAD}-");
    let restored = |rest: &str| {
        job.step("Remove an earlier baseline", &[]).must_be(0, &[]);
        job.step("Record the baseline", &[]).must_be(0, &[]);
        let (key, same_job) = (format!("{any}{rest}"), format!("{any}arguments-1-job-2-"));
        let environment = [
            ("KEY", key.as_str()),
            ("ANY", &any),
            ("SAME_MATRIX", &same_job),
        ];
        job.step("Check the restored baseline", &environment)
            .must_be(0, &[]);
        (
            job.step("Gate", &[]).code,
            job.comment().contains("no baseline for this job"),
        )
    };
    assert_eq!(
        restored(&format!("arguments-1-job-2-{COMMIT}-1-1")),
        (Some(0), false)
    );
    assert_eq!(
        restored(&format!("arguments-7-job-2-{COMMIT}-1-1")),
        (Some(0), true)
    );
    assert_eq!(restored(&format!("slow-{COMMIT}-1-1")), (Some(1), false));
}

#[test]
fn a_missing_baseline_fails_unless_the_user_asks_for_a_warning() {
    let job = Job::new();
    job.step("Gate", &[]).must_be(1, &[]);
    assert!(job.comment().contains("❌ cachebench: no baseline"));
    let warn = [
        ("MISSING", "warn"),
        ("ARGUMENTS", "--tolerance hit_ratio=1%"),
    ];
    job.step("Gate", &warn).must_be(0, &[]);
    assert!(job.comment().contains("Nothing was compared"));
    job.step("Gate", &[("BASELINE", "bench/baseline")])
        .must_be(2, &["does not exist"]);
}

#[test]
fn a_baseline_that_the_cache_has_lost_is_recorded_from_the_base_commit() {
    if program_or_skip("git", "the baseline of the action").is_none() {
        return;
    }
    let job = Job::new();
    let commit = || crate::history::commit(job.folder.path(), "bench");
    let workload = |target: &str| {
        format!(
            "target: {target}\nkeys: {{ count: 50 }}\nvalues: {{ fixed: 1000b }}\nphases: [save, read]\n"
        )
    };
    std::fs::rename(
        job.folder.path().join(WORKLOAD),
        job.folder.path().join("bench/other.yaml"),
    )
    .unwrap();
    let without = commit();
    job.write_workload(&workload("embedded"));
    let good = commit();
    job.without_cache(&without).must_be(0, &[]);
    assert!(job.comment().contains("is new, so it has no baseline yet"));

    job.write_workload(&workload(
        "{ embedded: { memory-like: none, maxmemory: 60kb, maxmemory-policy: allkeys-lru } }",
    ));
    commit();
    job.without_cache(&good).must_be(3, &[]);
    let verdict = job.comment();
    assert!(
        verdict.contains("| maxmemory | `0` | `61440` |") && verdict.contains(&good[..12]),
        "{verdict}"
    );
}

#[test]
fn a_fork_is_not_told_to_change_permissions() {
    let job = Job::new();
    let advice = |is_fork| {
        job.step(
            "Comment the verdict",
            &[("GH_CODE", "1"), ("IS_FORK", is_fork)],
        )
        .stdout
    };
    assert!(advice("false").contains("pull-requests: write"));
    let fork = advice("true");
    assert!(
        !fork.contains("permission") && fork.contains("actions/runs/1"),
        "{fork}"
    );
}

#[test]
fn included_files_equal_those_of_the_repository() {
    let mut files: Vec<PathBuf> = std::fs::read_dir("reports/example/ci")
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.sort();
    assert_eq!(
        files,
        [
            "reports/example/ci/github-actions.yml",
            "reports/example/ci/gitlab-ci.yml"
        ]
        .map(PathBuf::from)
    );
}
