//! Benchmarks this commit against the last release: a clean build, `run lru_flood.yaml`, and a long MONITOR log.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::client::{cpu_of_children, peak_megabytes, succeed};
use crate::common::program_or_skip;
use crate::logs::write_log;
use crate::ratio::alternate;
use crate::simulate::{STRINGS_AND_HASHES, write_zipf};

pub(crate) const RELEASE: &str = "a6fdd486";
pub(crate) const ROOT: &str = env!("CARGO_MANIFEST_DIR");

fn program_of(commit: &str) -> PathBuf {
    Path::new(ROOT).join(format!("target/peers/bin/cachebench-{commit}"))
}

/// Returns this program, or that of the release, which is built once.
pub(crate) fn program(is_ours: bool) -> PathBuf {
    if is_ours {
        return env!("CARGO_BIN_EXE_cachebench").into();
    }
    if !program_of(RELEASE).is_file() {
        build(RELEASE);
    }
    program_of(RELEASE)
}

/// Builds a commit in an empty folder, keeps its program, and returns the CPU time in seconds.
fn build(commit: &str) -> f64 {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let run = |program: &str, words: &[&str]| {
        let mut command = Command::new(program);
        // Cargo passes on the variables of this checkout's configuration, which the other commit may not have.
        command.env_remove("CFLAGS").env_remove("LIBSQLITE3_FLAGS");
        succeed(command.args(words).current_dir(folder.path()))
    };
    run("git", &["clone", "--quiet", ROOT, "."]);
    run("git", &["checkout", "--quiet", "--detach", commit]);
    run("cargo", &["fetch", "--quiet", "--locked"]);
    let before = cpu_of_children();
    run(
        "cargo",
        &[
            "build",
            "--quiet",
            "--locked",
            "--release",
            "--target-dir",
            "target",
        ],
    );
    fs::copy(
        folder.path().join("target/release/cachebench"),
        program_of(commit),
    )
    .expect("the folder of scripts/peers.sh");
    cpu_of_children() - before
}

pub(crate) fn measure_build(rounds: usize) {
    println!("\nCPU seconds of HEAD and of {RELEASE}; their ratio within a round: min median max");
    alternate("first release build", rounds, |is_ours| {
        let commit = if is_ours { "HEAD" } else { RELEASE };
        let cpu_s = build(commit);
        // A round takes many minutes.
        println!("  {commit}: {cpu_s:.0}");
        cpu_s
    });
}

fn cpu_seconds(mut command: Command, folder: &Path) -> f64 {
    let before = cpu_of_children();
    succeed(
        command
            .current_dir(folder)
            .stdout(Stdio::null())
            .stderr(Stdio::null()),
    );
    cpu_of_children() - before
}

/// Measures a first plan beside the main job, and the report of a trace beside that of a trace with a tenth of its requests and keys.
pub(crate) fn measure_answers(rounds: usize) {
    const WORKLOAD: &str = "policy: allkeys-lru
keys: { count: 400k, ttl: 2h }
values: 1200b
phases:
  - save: { pipeline: 100 }
  - mix: { operations: { get: 85%, set: 15% }, on_miss: set, rate: 800/s, for: 1m }";
    let folder = tempfile::tempdir().expect("a temporary folder");
    fs::write(folder.path().join("first.yaml"), WORKLOAD)
        .and(write_zipf(&folder.path().join("short"), 1_000_000, 100_000))
        .and(write_zipf(
            &folder.path().join("long"),
            10_000_000,
            1_000_000,
        ))
        .expect("room for the inputs");
    println!("\nCPU seconds of two commands; their ratio within a round: min median max");
    for (name, lines) in [
        (
            "plan, main job",
            [
                "plan first.yaml --traffic 4x --database-limit 500/s",
                "run lru_flood.yaml",
            ],
        ),
        (
            "sale, main job",
            [
                "plan black_friday --traffic 6x --database-limit 3k/s",
                "run lru_flood.yaml",
            ],
        ),
        ("long, short trace", ["report long", "report short"]),
    ] {
        alternate(name, rounds, |is_first| {
            let mut command = Command::new(program(true));
            command
                .args(lines[usize::from(!is_first)].split(' '))
                .args(["--out", &is_first.to_string()]);
            cpu_seconds(command, folder.path())
        });
    }
}

pub(crate) fn measure_main_job(rounds: usize) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let run = |target: &str, is_ours: bool| {
        let mut run = Command::new(program(is_ours));
        run.args([
            "run",
            "lru_flood.yaml",
            "--target",
            target,
            "--out",
            &is_ours.to_string(),
        ]);
        cpu_seconds(run, folder.path())
    };
    println!(
        "\nCPU seconds for lru_flood.yaml now and with {RELEASE}; their ratio within a round: min median max"
    );
    alternate("embedded", rounds, |is_ours| run("embedded", is_ours));
    let [ours, theirs] =
        [true, false].map(|is_ours| survivors(&folder.path().join(is_ours.to_string())));
    assert!(
        ours == theirs,
        "other keys have survived than with {RELEASE}"
    );
    if program_or_skip("redis-server", "the main job on Redis").is_some() {
        alternate("spawn:redis-server", rounds, |is_ours| {
            run("spawn:redis-server", is_ours)
        });
    }
}

/// Measures the memory of `simulate` and the CPU time of `run` for a log of MONITOR with so many `commands`.
pub(crate) fn measure_long_log(rounds: usize, commands: u64) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    write_log(
        &folder.path().join("traffic.log"),
        STRINGS_AND_HASHES,
        commands,
    )
    .expect("room for the log");
    let command = |line: &str, is_ours: bool| {
        let mut command = Command::new(program(is_ours));
        command
            .args(line.split(' '))
            .args(["--out", "out"])
            .current_dir(folder.path());
        command.stdout(Stdio::null()).stderr(Stdio::null());
        command
    };
    println!(
        "\nA log of {commands} commands now and with {RELEASE}; their ratio within a round: min median max"
    );
    alternate("simulate, peak MB", rounds, |is_ours| {
        peak_megabytes(&mut command(
            "simulate traffic.log --policy lru --capacity 100000",
            is_ours,
        ))[0]
    });
    alternate("run, CPU seconds", rounds, |is_ours| {
        let (mut run, before) = (command("run traffic.log", is_ours), cpu_of_children());
        succeed(&mut run);
        cpu_of_children() - before
    });
}

/// Whether each key of each repetition was present at the end.
fn survivors(results: &Path) -> Vec<String> {
    let mut table = csv::Reader::from_path(results.join("survival.csv")).expect("a table");
    let column = table
        .headers()
        .expect("headings")
        .iter()
        .position(|name| name == "present")
        .expect("the column");
    table
        .records()
        .map(|row| row.expect("a row")[column].to_owned())
        .collect()
}
