//! Compares the CPU time of every example and of the main commands with the last release.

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
/// The longest example takes about a minute.
const TIME_LIMIT: &str = "3m";

/// One line for each main use of the program. Later lines read the files of earlier ones. The sale is shortened from 15 minutes.
const COMMANDS: &str = r#"cachebench simulate --keys 100M --zipf 0.9 --values 1kb --rate 50k/s --ttl 1h --capacity 8gb,16gb --policy allkeys-lru,allkeys-lfu
cachebench capture redis://HOST --watch --out keys.json
cachebench simulate keys.json
cachebench bench redis://HOST
cachebench bench redis://HOST --highest-rate "p99 < 2ms"
cachebench bench redis://HOST -c 1,10,100
cachebench run ycsb/workloada.yaml --target redis://HOST
cachebench record --listen 6380 --to redis://HOST --out traffic.trace --for 10m
cachebench run traffic.trace --memory-like redis-8.8 --capacity 64mb --policy allkeys-lru,allkeys-lfu
cachebench simulate traffic.trace --memory-like redis-8.8 --objective "hit_ratio >= 90%"
cachebench record --out new.trace -- pytest
cachebench gate new.trace --baseline main.trace
cachebench plan --rate 5k/s --hit-ratio 92% --maxmemory 4gb --traffic 5x --database-limit 3k/s
cachebench capture redis://HOST --for 60s --with-log --out keys.json
cachebench plan keys.json keys*.monitor --traffic 6x --database-limit 3k/s --out plan
cachebench run plan/sale.yaml --target redis://NEW_HOST --set phases.start.for=6s --set phases.warm.for=6s --set phases.sale.for=6s"#;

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

/// The main commands, and `cachebench run` for each example.
fn lines() -> Vec<String> {
    let mut lines: Vec<_> = COMMANDS.lines().map(str::to_owned).collect();
    let folder = format!("{ROOT}/workloads/");
    for file in glob::glob(&format!("{folder}**/*.yaml"))
        .expect("a pattern")
        .flatten()
    {
        let example = file.strip_prefix(&folder).expect("an example");
        lines.push(format!("cachebench run {}", example.display()));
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
