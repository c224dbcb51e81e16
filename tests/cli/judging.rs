//! Tests `compare`, `gate` and `trend`: exit codes, valid JSON output, and messages for invalid input.

use std::fs;
use std::path::Path;
use std::process::{Output, Stdio};

use serde_json::Value;

const WORKLOAD: &str = "
name: small
keys: { count: 60 }
values: { fixed: 1000b }
capacity: { bytes: 71296 }
target: { embedded: { memory-like: none } }
phases:
  - save: { keys: 0..30 }
  - read: { keys: 0..10 }
  - flood: { keys: 30..60 }
survival: { groups: { read: 0..10 } }
compare: { maxmemory-policy: [allkeys-lru] }
";

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        crate::common::wait::limit_blocking();
        let folder = Self(tempfile::tempdir().unwrap());
        fs::write(folder.path("w.yaml"), WORKLOAD).unwrap();
        folder
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join(name)
    }

    fn run(&self, arguments: &[&str]) -> Output {
        self.run_with(arguments, &[])
    }

    fn run_with(&self, arguments: &[&str], environment: &[(&str, &Path)]) -> Output {
        crate::common::verbose_cachebench()
            .args(arguments)
            .current_dir(self.0.path())
            .env_remove("GITHUB_STEP_SUMMARY")
            .env_remove("GITHUB_ACTIONS")
            .envs(environment.iter().copied())
            .output()
            .unwrap()
    }

    fn record(&self, name: &str, more: &[&str]) {
        let output = self.run(&[&["run", "w.yaml", "--quiet", "--out", name], more].concat());
        assert!(output.status.success(), "{output:?}");
    }

    /// Runs a cachebench command with JSON output, validates the output with the schema, and returns it.
    fn json(&self, arguments: &[&str], schema: &str) -> Value {
        let output = self.run(&[arguments, &["--output-format", "json"]].concat());
        let printed: Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|error| panic!("{error}: {output:?}"));
        if schema == "gate" {
            let expected = if printed["verdict"] == "failed" { 3 } else { 0 };
            assert_eq!(code(&output), expected, "{printed}");
        }
        let schema: Value = serde_json::from_slice(&self.run(&["schema", schema]).stdout).unwrap();
        jsonschema::validate(&schema, &printed)
            .unwrap_or_else(|error| panic!("{arguments:?}: {error}"));
        printed
    }
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap()
}

fn told(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn json_output_matches_the_schema() {
    let folder = Folder::new();
    assert_eq!(
        folder.json(&["run", "w.yaml", "--quiet", "--out", "a"], "summary")["workload"],
        "small"
    );
    folder.record("b", &[]);
    assert_eq!(folder.json(&["report", "a"], "summary")["seed"], 42);
    assert_eq!(
        folder.json(&["check", "w.yaml"], "check")["files"][0]["plan"]["name"],
        "small"
    );
    let compared = folder.json(&["compare", "a", "b", "--out", "c"], "comparison");
    assert_eq!(compared["recordings"][1]["letter"], "B");
    let gated = folder.json(
        &[
            "gate",
            "a",
            "--baseline",
            "b",
            "--objective",
            "error_rate == 0",
        ],
        "gate",
    );
    assert_eq!(gated["verdict"], "passed");
    let trend = folder.json(&["trend", ".", "--metric", "read.p99"], "trend");
    assert_eq!(trend["points"].as_array().unwrap().len(), 2);
    assert_eq!(trend["files"].as_array().unwrap().len(), 3);
    assert!(folder.path("trend.html").is_file());
    fs::write(folder.path("trace"), "a\nb\na\nc\na\n").unwrap();
    let simulate = [
        "simulate",
        "trace",
        "--trace-format",
        "ids",
        "--policy",
        "lru,fifo",
        "--capacity",
        "1,2",
    ];
    let simulated = folder.json(&simulate, "simulation");
    assert_eq!(simulated["caches"][2]["misses"], 3);
    let curve = folder.json(
        &["simulate", "trace", "--trace-format", "ids"],
        "simulation",
    );
    assert_eq!(curve["caches"][1]["misses"], 3);
    let script = folder.json(&["completions", "bash"], "printed");
    assert!(script["text"].as_str().unwrap().contains("objective"));
    let pages = folder.json(&["man", "--out", "man"], "printed");
    assert!(pages["files"].as_array().unwrap().len() > 8, "{pages}");
    let recorded: Value =
        serde_json::from_slice(&fs::read(folder.path("a/recording.json")).unwrap()).unwrap();
    let schema: Value =
        serde_json::from_slice(&folder.run(&["schema", "recording"]).stdout).unwrap();
    jsonschema::validate(&schema, &recorded).unwrap();
}

#[test]
fn cluster_prints_its_nodes_and_serve_prints_no_json() {
    let folder = Folder::new();
    let mut cluster = crate::common::verbose_cachebench()
        .args(["cluster", "--masters", "3", "--replicas", "0"])
        .args(["--port", "0", "--output-format", "json"])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut printed =
        serde_json::Deserializer::from_reader(cluster.stdout.take().unwrap()).into_iter::<Value>();
    let formed = printed.next().unwrap().unwrap();
    cluster.kill().unwrap();
    cluster.wait().unwrap();
    let schema = folder.run(&["schema", "cluster", "--output-format", "json"]);
    let schema: Value = serde_json::from_slice(&schema.stdout).unwrap();
    jsonschema::validate(&schema, &formed).unwrap();
    assert_eq!(formed["nodes"].as_array().unwrap().len(), 3);
    let served = folder.run(&["serve", "--output-format", "json"]);
    assert_eq!(code(&served), 2);
    assert!(told(&served).contains("prints only a log and no JSON"));
}

/// The folder for temporary files does not exist, so a cluster that needed one would not start.
#[test]
fn a_cluster_with_a_folder_creates_no_temporary_one() {
    let folder = Folder::new();
    let mut cluster = crate::common::verbose_cachebench()
        .args(["cluster", "--masters", "1", "--replicas", "0"])
        .args(["--port", "0", "--output-format", "json", "--folder"])
        .arg(folder.path("nodes"))
        .env("TMPDIR", folder.path("absent"))
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let stdout = cluster.stdout.take().unwrap();
    let printed = serde_json::Deserializer::from_reader(stdout)
        .into_iter::<Value>()
        .next();
    cluster.kill().unwrap();
    cluster.wait().unwrap();
    assert!(matches!(printed, Some(Ok(_))), "{printed:?}");
}

#[test]
fn a_trend_skips_other_results_silently() {
    let folder = Folder::new();
    folder.record("a", &[]);
    for (file, text) in [
        ("gate.json", r#"{"schema": "cachebench.gate/1"}"#),
        ("capture.json", r#"{"schema": "cachebench.capture/1"}"#),
        ("old.json", r#"{"schema": "cachebench.recording/0"}"#),
        ("package.json", r#"{"name": "shop"}"#),
    ] {
        fs::write(folder.path(file), text).unwrap();
    }
    let trend = folder.run(&["trend", ".", "--metric", "read.p99"]);
    assert_eq!(code(&trend), 0, "{trend:?}");
    let told = told(&trend);
    let is_named = ["gate", "capture", "old", "package"].map(|name| told.contains(name));
    assert_eq!(is_named, [false, false, true, true], "{told}");
}

#[test]
fn a_gate_passes_for_the_same_program_and_fails_for_other_results() {
    let folder = Folder::new();
    folder.record("base", &[]);
    let gate = |more: &[&str]| {
        folder.run(&[&["gate", "w.yaml", "--quiet", "--baseline", "base"], more].concat())
    };
    let passed = gate(&["--out", "g"]);
    assert_eq!(code(&passed), 0, "{passed:?}");
    let summary = String::from_utf8_lossy(&passed.stdout).into_owned();
    assert!(
        summary.contains("PASSED") && summary.contains("are not compared with a stored"),
        "{summary}"
    );
    assert!(folder.path("g/gate.json").is_file() && folder.path("g/recording.json").is_file());
    let failed = gate(&[
        "--out",
        "h",
        "--objective",
        "hit_ratio < 10%",
        "--junit",
        "gate.xml",
        "--markdown",
        "gate.md",
    ]);
    assert_eq!(code(&failed), 3);
    assert!(
        fs::read_to_string(folder.path("gate.xml"))
            .unwrap()
            .contains("failures=\"1\"")
    );
    assert!(
        fs::read_to_string(folder.path("gate.md"))
            .unwrap()
            .contains("| ❌ | read: hit\\_ratio &lt; 10%")
    );
    let changed = folder.run(&[
        "gate",
        "w.yaml",
        "--quiet",
        "--out",
        "i",
        "--baseline",
        "base",
        "--set",
        "repeat=1",
        "--objective",
        "errors == 0",
    ]);
    assert_eq!(
        code(&changed),
        0,
        "how often is repeated is no other workload: {changed:?}"
    );
}

/// Invalid arguments of cachebench, each with a part of the expected error message.
const SENSELESS: [(&[&str], &str); 11] = [
    (&["gate", "w.yaml"], "there is nothing to check"),
    (
        &["gate", "w.yaml", "--objective", "p99 <= 2"],
        "cannot be compared with a time",
    ),
    (
        &["gate", "w.yaml", "--objective", "hitratio > 1%"],
        "did you mean `hit_ratio`?",
    ),
    (
        &[
            "gate",
            "w.yaml",
            "--baseline",
            "base",
            "--tolerance",
            "survivor=3",
        ],
        "did you mean `survivors`?",
    ),
    (
        &["gate", "w.yaml", "--tolerance", "hit_ratio=1%"],
        "--tolerance needs results to compare with",
    ),
    (
        &[
            "gate",
            "w.yaml",
            "--baseline",
            "embedded",
            "--candidate",
            "embedded",
            "--tolerance",
            "througput=1%",
        ],
        "did you mean `throughput`?",
    ),
    (
        &["gate", "w.yaml", "--baseline", "nowhere"],
        "the baseline nowhere does not exist",
    ),
    (
        &["gate", "w.yaml", "--baseline", "base", "--seed", "7"],
        "different seed (42 in the baseline, 7 now)",
    ),
    (
        &[
            "gate",
            "w.yaml",
            "--baseline",
            "base",
            "--set",
            "keys.count=70",
        ],
        "different workload: keys",
    ),
    (
        &[
            "gate",
            "w.yaml",
            "--baseline",
            "embedded",
            "--candidate",
            "embedded",
            "--phase",
            "raed",
        ],
        "did you mean `read`?",
    ),
    (
        &["gate", "base", "--seed", "7", "--objective", "errors == 0"],
        "need a workload to run",
    ),
];

#[test]
fn invalid_arguments_are_rejected_before_the_start() {
    let folder = Folder::new();
    folder.record("base", &[]);
    for (arguments, text) in SENSELESS {
        let output = folder.run(arguments);
        assert_eq!(code(&output), 2, "{arguments:?}: {output:?}");
        assert!(
            told(&output).contains(text),
            "{arguments:?}: {}",
            told(&output)
        );
        assert!(!folder.path("reports").exists());
    }
}

/// The embedded server ignores some directives, such as those for threads and for defragmentation, so a workload must not
/// compare or set them.
#[test]
fn directives_without_effect_are_rejected_in_compare_and_named_in_a_target() {
    let folder = Folder::new();
    let check = |more: &[&str]| folder.run(&[&["check", "w.yaml"], more].concat());
    let text = "target: { embedded: { activedefrag: yes } }\nkeys: { count: 1 }\nphases: [ save ]";
    let in_file = crate::tool::Place::with(text).must_end(0, "check workload.yaml");
    in_file.must_be(0, &["has no effect on the embedded server"]);
    for set in [
        "compare.io-threads=[1, 4]",
        "target.embedded.activedefrag=yes",
    ] {
        let embedded = check(&["--set", set]);
        assert_eq!(code(&embedded), 2, "{set}");
        assert!(
            told(&embedded).contains("has no effect on the embedded server"),
            "{set}: {}",
            told(&embedded)
        );
        let elsewhere = check(&["--set", set, "--target", "spawn:redis-server"]);
        assert_eq!(code(&elsewhere), 0, "{set}: {elsewhere:?}");
    }
}

#[test]
fn incomparable_recordings_are_rejected_unless_allowed() {
    let folder = Folder::new();
    folder.record("a", &[]);
    folder.record("b", &["--seed", "7"]);
    let refused = folder.run(&["compare", "a", "b", "--out", "c"]);
    assert_eq!(code(&refused), 2);
    assert!(
        told(&refused).contains("seed: 42 and 7")
            && told(&refused).contains("--allow-different seed"),
        "{}",
        told(&refused)
    );
    let allowed = folder.run(&[
        "compare",
        "a",
        "b",
        "--out",
        "c",
        "--allow-different",
        "seed",
    ]);
    assert_eq!(code(&allowed), 0, "{allowed:?}");
    assert!(String::from_utf8_lossy(&allowed.stdout).contains("seed 7 instead of 42"));
    assert!(folder.path("c/compare.html").is_file());
}

#[test]
fn reports_are_printed_as_markdown() {
    let folder = Folder::new();
    folder.record("a", &[]);
    for (command, part) in [
        ("report a", "\n| variant | phase | requests | requests/s |"),
        ("compare a a --out c", "| A | B | B vs. A | verdict |\n"),
        ("trend . --metric read.p99", "\n#### Measurements\n"),
        ("gate a --objective errors==0", "\n| ✅ | "),
    ] {
        let command = format!("{command} --output-format markdown");
        let output = folder.run(&command.split(' ').collect::<Vec<_>>());
        assert_eq!(code(&output), 0, "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.starts_with("### ") && text.contains(part), "{text}");
        assert!(!text.contains("Written to"), "{text}");
    }
}

#[test]
fn invalid_recordings_are_reported_with_the_position() {
    let folder = Folder::new();
    folder.record("a", &[]);
    let text = fs::read_to_string(folder.path("a/recording.json")).unwrap();
    fs::write(folder.path("cut.json"), &text[..text.len() / 2]).unwrap();
    fs::write(
        folder.path("newer.json"),
        text.replacen("recording/3", "recording/9", 1),
    )
    .unwrap();
    fs::write(folder.path("words.json"), "no JSON at all").unwrap();
    fs::File::create(folder.path("huge.json"))
        .unwrap()
        .set_len(1 << 30)
        .unwrap();
    let cases = [
        ("cut.json", "is truncated at line 1"),
        ("newer.json", "cachebench.recording/9"),
        ("words.json", "is not JSON (line 1, column "),
        ("huge.json", "has 1073741824 bytes"),
        ("absent", "give a recording.json"),
    ];
    for (file, text) in cases {
        for arguments in [
            &["compare", "a", file][..],
            &[
                "gate",
                "a",
                "--objective",
                "errors == 0",
                "--baseline",
                file,
            ],
            &["report", file],
        ] {
            let output = folder.run(arguments);
            assert_eq!(code(&output), 2, "{arguments:?}: {output:?}");
            let expected = if file == "absent" && arguments[0] == "gate" {
                "the baseline absent does not exist"
            } else {
                text
            };
            assert!(
                told(&output).contains(expected),
                "{arguments:?}: {}",
                told(&output)
            );
        }
    }
}

#[test]
fn github_actions_gets_annotations_and_a_summary() {
    let folder = Folder::new();
    folder.record("a", &[]);
    fs::write(
        folder.path("bad.yaml"),
        "keys: { count: 9 }\nphases:\n  - save: { cleints: 2 }\n",
    )
    .unwrap();
    let here = Path::new("true");
    let output = folder.run_with(&["check", "bad.yaml"], &[("GITHUB_ACTIONS", here)]);
    assert_eq!(code(&output), 2);
    assert!(
        told(&output).contains("\n::error file=bad.yaml,line=3,col=13::unknown key"),
        "{}",
        told(&output)
    );
    let summary = folder.path("summary.md");
    fs::write(&summary, "before\n").unwrap();
    folder.run_with(
        &["gate", "a", "--objective", "errors == 0"],
        &[("GITHUB_STEP_SUMMARY", &summary)],
    );
    let summary = fs::read_to_string(summary).unwrap();
    assert!(
        summary.starts_with("before\n### ✅ cachebench small: passed"),
        "{summary}"
    );
}

#[test]
fn two_targets_are_measured_in_alternation() {
    let folder = Folder::new();
    let arguments = [
        "gate",
        "w.yaml",
        "--quiet",
        "--baseline",
        "embedded",
        "--candidate",
        "embedded",
        "--phase",
        "read",
        "--out",
        "g",
        "--slice",
        "1ms",
        "--pair",
        "4ms",
        "--warm-up",
        "3ms",
    ];
    let gated = folder.json(&arguments, "gate");
    let pairs = gated["tests"][0]["samples"].as_array().unwrap().len();
    assert!([30, 60, 120].contains(&pairs), "{pairs} pairs");
    assert_eq!(gated["tests"][0]["phase"], "read");
    // The gate checks hit ratio, throughput, mean, median and p99 latency, the longest stall, CPU time and memory.
    let checks = gated["checks"].as_array().unwrap().iter();
    assert_eq!(checks.filter(|one| one["kind"] == "comparison").count(), 8);
    for file in [
        "g/gate.html",
        "g/gate.json",
        "g/plots/pairs.svg",
        "g/answer.png",
    ] {
        assert!(folder.path(file).is_file(), "no {file}");
    }
}

/// A closed pipe, as with `cachebench gate … | head -1`, must not change the exit code of a failed gate to success.
#[test]
fn a_closed_pipe_does_not_make_a_gate_pass() {
    let folder = Folder::new();
    folder.record("a", &[]);
    let mut gate = crate::common::verbose_cachebench()
        .args(["gate", "a", "--objective", "read.throughput < 1/s"])
        .current_dir(folder.path(""))
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    drop(gate.stdout.take());
    assert_eq!(gate.wait().unwrap().code(), Some(3));
}

/// The trace reads 100 keys six times each, and a miss is followed by a write. A cache with room for all keys has 500
/// hits in 600 reads, and a cache with room for none has fewer.
#[test]
fn two_targets_get_the_same_requests_of_a_trace() {
    let folder = Folder::new();
    let keys = (0..600).map(|number| format!("key-{}\n", number % 100));
    fs::write(folder.path("trace.txt"), keys.collect::<String>()).unwrap();
    fs::write(
        folder.path("trace.yaml"),
        "name: trace\nkeys: { count: 100 }\nvalues: { fixed: 100b }\nphases:\n  - replay: { file: trace.txt, format: ids, on_miss: set }\n",
    )
    .unwrap();
    let arguments = [
        "gate",
        "trace.yaml",
        "--quiet",
        "--baseline",
        "embedded",
        "--candidate",
        "embedded",
        "--out",
        "t",
        "--metric",
        "hit_ratio",
        "--slice",
        "1ms",
        "--pair",
        "4ms",
        "--warm-up",
        "3ms",
    ];
    let gated = folder.json(&arguments, "gate");
    let replays = gated["tests"][0]["replays"].as_array().unwrap();
    assert!(!replays.is_empty());
    for replay in replays {
        assert_eq!(replay["requests"], 600);
        assert_eq!(replay["is_whole"], true);
        for side in ["baseline", "candidate"] {
            let cache = &replay[side];
            assert_eq!(
                (&cache["hits"], &cache["misses"]),
                (&500.into(), &100.into())
            );
            assert_eq!(cache["keys"], 100);
        }
    }
    let ratio = gated["tests"][0]["judgement"]["candidate"][0].clone();
    assert_eq!(
        (&ratio["metric"], &ratio["verdict"]),
        (&"hit_ratio".into(), &"same".into())
    );
}

#[test]
fn shells_and_man_are_told_of_every_subcommand() {
    let folder = Folder::new();
    for shell in ["bash", "zsh", "fish"] {
        let script = String::from_utf8(folder.run(&["completions", shell]).stdout).unwrap();
        assert!(
            script.contains("gate") && script.contains("objective"),
            "{shell}"
        );
    }
    assert_eq!(code(&folder.run(&["man", "--out", "man"])), 0);
    for page in [
        "cachebench",
        "cachebench-run",
        "cachebench-gate",
        "cachebench-compare",
        "cachebench-trend",
    ] {
        let text = fs::read_to_string(folder.path(&format!("man/{page}.1"))).unwrap();
        assert!(text.contains(".TH"), "{page}");
    }
}
