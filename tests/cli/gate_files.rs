//! The files of a gate: they never replace its inputs, and never say that it passed if it did not.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Stdio;

use embedded_server::server::fault_injection::{Fault, Rule};
use embedded_server::{Options, Server};

use crate::common::wait_while_running;
use crate::tool::{Ending, Place};

const WORKLOAD: &str = "keys: { count: 20 }\nphases: [ save, read ]\n";
const GREEN: &str = "<testsuites failures=\"0\" errors=\"0\"/>";

fn is_red(place: &Place) -> bool {
    let xml = place.text("gate.xml");
    xml.contains("<failure ") || xml.contains("<error ")
}

#[test]
fn no_output_replaces_the_baseline() {
    let place = Place::with_baseline(WORKLOAD, "");
    let before = place.text("base/recording.json");
    symlink("base", place.folder().join("link")).unwrap();
    symlink("base/recording.json", place.folder().join("link.json")).unwrap();
    for options in [
        "--baseline base --out base",
        "--baseline base/recording.json --out ./base/",
        "--baseline link --out base",
        "--baseline base --out link",
        "--baseline link.json --out base",
        "--baseline base --out missing/../base",
        "--baseline base --out link/plots/..",
        "--baseline base --junit base/recording.json",
        "--baseline link.json --markdown link/recording.json",
        "--baseline base --junit workload.yaml",
    ] {
        let ending = place.must_end(2, &format!("gate workload.yaml {options}"));
        assert!(
            ending.stderr.contains("would replace"),
            "{options}: {}",
            ending.stderr
        );
    }
    assert_eq!(place.text("base/recording.json"), before);
    assert_eq!(place.text("workload.yaml"), WORKLOAD);
    place.must_end(
        0,
        "gate base --baseline base --out base/new --junit base/gate.xml",
    );
}

#[test]
fn junit_is_red_exactly_if_the_exit_code_is_not_zero() {
    let place = Place::with_baseline(WORKLOAD, "");
    let mut interrupted = place.json("base/recording.json");
    interrupted["outcome"] = "interrupted".into();
    fs::write(
        place.folder().join("interrupted.json"),
        interrupted.to_string(),
    )
    .unwrap();
    for (code, options) in [
        (0, "base --baseline base"),
        (0, "base --baseline base --tolerance survivors=1%"),
        (
            1,
            "base --baseline base --markdown workload.yaml/verdict.md",
        ),
        (1, "base --baseline base --out workload.yaml/new"),
        (
            1,
            "workload.yaml --objective errors==0 --target spawn:./no-server",
        ),
        (2, "base --baseline nowhere"),
        (2, "base --baseline base --out base"),
        (2, "base --no-such-option"),
        (3, "base --objective hit_ratio<1%"),
        (4, "base --baseline base --tolerance survivors=1% --strict"),
        (130, "interrupted.json --objective errors==0"),
    ] {
        fs::write(place.folder().join("gate.xml"), GREEN).unwrap();
        let mut command = place.command(&format!("gate {options} --junit gate.xml"));
        Ending::of(command.env("TMPDIR", place.folder())).must_be(code, &[]);
        assert_eq!(is_red(&place), code != 0, "{options}");
    }
}

/// GitLab shows the text of the element, and not its attribute `message`.
#[test]
fn a_junit_failure_has_its_reason_as_text() {
    let place = Place::with("keys: 9\nphases: [ read ]");
    place.must_end(
        3,
        "gate workload.yaml --objective hit_ratio>=60% --junit gate.xml --out out",
    );
    let xml = place.text("gate.xml");
    assert!(
        xml.contains(">0%, but must be &gt;= 60%</failure>"),
        "{xml}"
    );
}

#[test]
fn junit_is_red_if_the_server_stops_answering() {
    let server = Server::start(Options::for_tests()).unwrap();
    server.inject(Rule::from(Fault::Drop).on("get")).unwrap();
    let place = Place::with(&format!("{WORKLOAD}timeouts: {{ unreachable: 200ms }}"));
    let line = format!(
        "gate workload.yaml --target redis://{} --objective save.errors==0 --junit gate.xml --out new",
        server.addr()
    );
    place.must_end(3, &line);
    assert!(is_red(&place));
}

#[test]
fn a_killed_gate_leaves_no_green_files() {
    let place = Place::with(
        "target: { embedded: { clock: real } }\nkeys: { count: 9 }\nphases: [ save, pause: 10min, read ]",
    );
    fs::write(place.folder().join("gate.xml"), GREEN).unwrap();
    let mut command = place
        .command("gate workload.yaml --objective errors==0 --junit gate.xml --markdown gate.md");
    let mut gate = command.stderr(Stdio::null()).spawn().unwrap();
    wait_while_running(&mut gate, "the gate begins", || {
        place.folder().join("gate.md").exists()
    });
    gate.kill().unwrap();
    gate.wait().unwrap();
    assert!(is_red(&place) && place.text("gate.md").contains("did not finish"));
}

#[test]
fn the_verdict_links_to_the_artifacts_of_a_job() {
    let place = Place::with_baseline(WORKLOAD, "");
    let folder = place.folder().to_str().unwrap();
    let github = [
        ("GITHUB_SERVER_URL", "https://example.com"),
        ("GITHUB_REPOSITORY", "a/b"),
        ("GITHUB_RUN_ID", "7"),
    ];
    let gitlab = [
        ("CI_JOB_URL", "https://example.com/a/b/-/jobs/7"),
        ("CI_PROJECT_DIR", folder),
    ];
    for (variables, options, link) in [
        (
            &github[..],
            "",
            "(https://example.com/a/b/actions/runs/7#artifacts)",
        ),
        (
            &gitlab,
            "",
            "(https://example.com/a/b/-/jobs/7/artifacts/file/base/report.html)",
        ),
        (
            &gitlab,
            "--report-url https://example.com/(1)",
            "(https://example.com/%281%29)",
        ),
    ] {
        let mut command = place.command(&format!(
            "gate base --baseline base --output-format markdown {options}"
        ));
        let verdict = Ending::of(command.envs(variables.iter().copied())).stdout;
        assert!(verdict.contains(link), "{verdict}");
    }
}

#[test]
fn a_log_in_batches_is_run_again_for_its_speed() {
    let place = Place::with("");
    let line = |id| format!("1700000000.{id:06} [0 127.0.0.1:5000] \"GET\" \"page:{id}\"\n");
    let write_log = |lines| {
        fs::write(
            place.folder().join("traffic.log"),
            String::from_iter((0..lines).map(line)),
        )
        .unwrap()
    };
    let is_batched = |folder: &str| {
        let recording = place.json(&format!("{folder}/recording.json"));
        recording["cells"][0]["repetitions"][0]["phases"][0]["batched"] == true
    };
    let note = |options: &str| {
        place.must_end(0, &format!("gate base --objective p99<1m --out {options}"));
        place.json(&format!("{options}/gate.json"))["notes"].to_string()
    };
    write_log(100);
    place.must_end(
        0,
        "run traffic.log --set target.embedded.hz=50 --quiet --out base",
    );
    place.must_end(0, "gate base --objective errors==0 --out hits");
    for folder in ["speed", "base"] {
        assert!(note(folder).contains("has run its workload again"));
    }
    write_log(50);
    assert!(note("changed").contains("because the trace `traffic.log` has changed"));
    assert_eq!(
        ["base", "hits", "speed", "changed"].map(is_batched),
        [true, true, false, true]
    );
    // Batches miss this limit on every machine, but single commands might not.
    let gate = "gate base --objective replay.latency.max<replay.latency.max --junit notes.xml";
    place.must_end(0, gate);
    place.must_end(4, &format!("{gate} --strict"));
    let junit = place.text("notes.xml");
    assert!(
        junit.contains("only whole batches were measured"),
        "{junit}"
    );
    assert!(junit.contains("`traffic.log` has changed"), "{junit}");
}

#[test]
fn the_optimum_of_a_replay_is_judged_without_its_trace() {
    let place = Place::with(
        "keys: 2000\ncapacity: 60kb\npolicy: allkeys-lru\ntarget: { embedded: { memory-like: none } }\n\
         phases: [ replay: { file: t.csv, format: csv, on_miss: nothing, columns: { key: key, operation: op }, pipeline: 16 } ]",
    );
    let (mut rows, mut random) = ("key,op\n".to_owned(), 1_u64);
    for row in 0..15_000 {
        random = random * 48_271 % 2_147_483_647;
        let operation = if row % 3 == 0 { "set" } else { "get" };
        rows += &format!("k{},{operation}\n", random % 2000);
    }
    let trace = place.folder().join("t.csv");
    fs::write(&trace, rows).unwrap();
    place.must_end(0, "run workload.yaml --quiet --out base");
    fs::remove_file(trace).unwrap();
    place.must_end(
        0,
        "gate base --objective replay.ideal_hit_ratio>replay.hit_ratio",
    );
}

#[test]
fn an_optimum_that_the_run_has_only_bounded_is_found_without_a_server() {
    let workload = "keys: 2000\ncapacity: 60kb\npolicy: allkeys-lru\ntarget: { embedded: { memory-like: none, appendonly: yes } }\nthreads: 2\nrepeat: 2\n\
                    phases: [ mix: { operations: { get: 70%, set: 30% }, keys: uniform, count: 15k, clients: 2, pipeline: 16 } ]";
    let place = Place::with_baseline(workload, "");
    let stored = place.text("base/recording.json");
    assert!(stored.contains("the optimal hit ratio is at most"));
    place.must_end(
        0,
        "gate base --objective mix.ideal_hit_ratio>30% --objective mix.ideal_hit_ratio<40%",
    );
    assert!(place.text("base/recording.json") == stored);
}

#[test]
fn a_batched_fill_leaves_the_same_keys_and_hides_no_later_latency() {
    let place = Place::with(
        "keys: 900\nvalues: 1kb\ncapacity: 500\npolicy: allkeys-lru\nanswer: [survival.read]
phases: [ save: { keys: 0..600 }, read: { keys: 0..100 }, flood: { keys: 600..900 } ]",
    );
    place.must_end(0, "run workload.yaml --out batched");
    place.must_end(0, "gate workload.yaml --objective save.p99<1h --out single");
    let batched = |folder: &str| {
        let recording = place.json(&format!("{folder}/recording.json"));
        [0, 1, 2].map(|phase| {
            recording["cells"][0]["repetitions"][0]["phases"][phase]["batched"] == true
        })
    };
    assert_eq!(batched("batched"), [true, false, false]);
    assert_eq!(batched("single"), [false; 3]);
    assert_eq!(
        place.text("batched/survival.csv"),
        place.text("single/survival.csv")
    );
    let said = place
        .must_end(0, "gate batched --objective save.p99<1h --out again")
        .stdout;
    assert!(
        said.replace('\n', " ").contains("run its workload again"),
        "{said}"
    );
}
