//! Compares the CPU time of every example and of the README's commands with the last release.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::client::cpu_of_children;
use crate::common::wait::limit_blocking;
use crate::common::{Kind, Server, free_port};
use crate::ratio::{Spread, in_turn};
use crate::release::{RELEASE, ROOT, program};

/// A command is listed as slower above this ratio.
const RATIO_MAX: f64 = 1.2;
/// The system counts CPU time in steps of 10 ms, so shorter times are rounded up to this.
const CPU_MIN_S: f64 = 0.1;
/// The longest example takes about a minute, but a planned sale runs in real time.
const TIME_LIMIT: &str = "3m";

/// A cache-aside application, which stands for the user's traffic and test suite.
const APPLICATION: &str = "name: shop
keys: { name: 'page:{i}', count: 20k }
values: 500b
clean_up: never
phases: [ read: { keys: zipfian, on_miss: set, ttl: 10m, clients: 4, rate: 5k/s, for: 6s } ]";
/// How long `capture` and `record` watch it.
const WATCHED: &str = "6s";
const TEST_SUITE: &str = r#"sh -c '"$CB" run application.yaml --target "$REDIS_URL" --out suite'"#;

/// Prints the ratios for all commands that contain the text `only`.
pub(crate) fn measure(rounds: usize, only: &str) {
    let programs = [false, true].map(program);
    let options = ["--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru"];
    let Some(server) = Server::start_behind(&[], Kind::Redis, &options) else {
        return;
    };
    let (folder, host) = (
        tempfile::tempdir().expect("a temporary folder"),
        format!("127.0.0.1:{}", server.port),
    );
    let run = |line: &str, is_ours: bool| {
        run(line, &programs[usize::from(is_ours)], folder.path(), &host)
    };
    fs::write(folder.path().join("application.yaml"), APPLICATION).expect("room for the workload");
    // A prediction needs 500 sampled keys, which takes five seconds.
    let inputs = "cachebench record --out main.trace -- pytest && cp main.trace new.trace && cp main.trace traffic.trace && \
        { cachebench run application.yaml --target redis://HOST --out suite & sleep 2; \
        cachebench capture redis://HOST --for 6s --with-log --out keys.json && wait; }";
    assert!(
        run(inputs, false).is_finite(),
        "{RELEASE} could not record the inputs"
    );
    println!("\nCPU seconds now and with {RELEASE}; their ratio within a round: min median max");
    let mut slower = Vec::new();
    for line in lines().into_iter().filter(|line| line.contains(only)) {
        let (ours, theirs) = in_turn(rounds, |is_ours| {
            server.ask::<()>("FLUSHALL");
            match line.contains(" --for ") || line.contains(" --watch ") {
                true => {
                    // `capture` refuses an empty server.
                    server.ask::<()>("SET page:0 value");
                    watch(&line, &programs[usize::from(is_ours)], &host)
                }
                false => run(&line, is_ours),
            }
        });
        let has_failed = |times: &[f64]| times.iter().any(|time| time.is_nan());
        if has_failed(&ours) || has_failed(&theirs) {
            println!(
                "not measured, because it fails or takes over {TIME_LIMIT} {}: {line}",
                if has_failed(&ours) {
                    "now"
                } else {
                    "in the release"
                }
            );
            continue;
        }
        let ratios = Spread::of_ratios(&ours, &theirs);
        let [ours, theirs] = [ours, theirs].map(|all| Spread::of(all).median());
        println!("{ours:7.2} {theirs:7.2}   {ratios}   {line}");
        if ratios.median() > RATIO_MAX {
            slower.push(format!("\n  {:.2}  {line}", ratios.median()));
        }
    }
    println!(
        "\nOver a fifth slower than {RELEASE}: {}{}",
        slower.len(),
        slower.concat()
    );
}

/// The README's commands, and `cachebench run` for each example that the README does not run.
fn lines() -> Vec<String> {
    let readme = fs::read_to_string(Path::new(ROOT).join("README.md")).expect("the README");
    let commands = readme
        .lines()
        .filter(|line| line.starts_with("    cachebench "));
    let mut lines = Vec::from_iter(
        commands.filter_map(|line| Some(line.split(" #").next()?.trim().to_owned())),
    );
    let folder = format!("{ROOT}/workloads/");
    for file in glob::glob(&format!("{folder}**/*.yaml"))
        .expect("a pattern")
        .flatten()
    {
        let line = format!(
            "cachebench run {}",
            file.strip_prefix(&folder).expect("an example").display()
        );
        if !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines
}

/// Like [`run`], for a command that watches an application for some time. That time is shortened, and the application's own CPU time
/// does not count.
fn watch(line: &str, program: &Path, host: &str) -> f64 {
    let (folder, proxy) = (
        tempfile::tempdir().expect("a temporary folder"),
        free_port(),
    );
    fs::write(folder.path().join("application.yaml"), APPLICATION).expect("room for the workload");
    let (mut words, mut target) = (
        Vec::from_iter(
            line.replace("--watch --", "--watch 2x --")
                .split(' ')
                .map(str::to_owned),
        ),
        host.to_owned(),
    );
    for place in 1..words.len() {
        match words[place - 1].as_str() {
            "--for" | "--watch" => words[place] = WATCHED.to_owned(),
            "--listen" => {
                (words[place], target) = (proxy.to_string(), format!("127.0.0.1:{proxy}"))
            }
            _ => {}
        }
    }
    let mut application = Command::new("sh")
        .args([
            "-c",
            r#"sleep 1; exec "$0" run application.yaml --target "redis://$1" --out suite"#,
        ])
        .arg(crate::release::program(false))
        .arg(target)
        .current_dir(folder.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("a shell");
    let cpu_s = run(&words.join(" "), program, folder.path(), host);
    application
        .kill()
        .and(application.wait())
        .expect("the end of the application");
    cpu_s
}

/// Returns the CPU seconds of a shell command, or NaN if it gives no result.
fn run(line: &str, program: &Path, folder: &Path, host: &str) -> f64 {
    let line = line
        .replace("cachebench ", r#""$CB" "#)
        .replace("pytest", TEST_SUITE)
        .replace("NEW_HOST", host)
        .replace("HOST", host);
    let mut shell = Command::new("timeout");
    shell
        .args([TIME_LIMIT, "sh", "-c", &line])
        .env("CB", program)
        .current_dir(folder);
    limit_blocking();
    let before = cpu_of_children();
    let status = shell
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .expect("a shell");
    // The codes 3 and 4 are verdicts, which come after all the work.
    match status.code() {
        Some(0 | 3 | 4) => (cpu_of_children() - before).max(CPU_MIN_S),
        _ => f64::NAN,
    }
}
