//! Measures how many commands of a MONITOR log `cachebench simulate` reads and executes per second of CPU time.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use cachebench_traffic::{Stream, Zipfian};

use crate::client::cpu_of_children;
use crate::common::Kind;
use crate::ratio::Spread;

/// Number of keys of each type in the generated logs.
const KEYS: u64 = 100_000;

/// The commands of each log, which repeat in this order. `#` stands for the number of a key, and `*` for a value of 100 bytes.
const LOGS: [(&str, &[&str]); 2] = [
    (
        "strings",
        &[
            "GET page:#",
            "GET page:#",
            "GET page:#",
            "SET page:# * EX 300",
        ],
    ),
    (
        "all types",
        &[
            "GET page:#",
            "SET page:# * EX 300",
            "HSET user:# name * visits 1",
            "HMGET user:# name visits",
            "EXPIRE user:# 600",
            "RPUSH queue:# *",
            "LPOP queue:#",
            "SADD tags:# blue",
            "ZADD ranks:# 1.5 member",
            "EXISTS lock:#",
        ],
    ),
];

/// The options for the caches. Without any, there are seven sizes, for which the keys are counted first.
const CACHES: [(&str, &[&str]); 2] = [
    (
        "one cache",
        &["--capacity", "16mb", "--policy", "allkeys-lru"],
    ),
    ("seven caches", &[]),
];

/// Prints the speeds for logs with this many `commands`.
pub(crate) fn measure(rounds: usize, commands: u64) {
    let program = Kind::Cachebench
        .program()
        .expect("built for this benchmark");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let workload = "phases: [ replay: { file: traffic.log, format: monitor, on_miss: nothing } ]";
    fs::write(folder.path().join("workload.yaml"), workload).expect("room for the workload");
    println!(
        "\nMONITOR logs of {commands} commands: millions of commands per CPU second (minimum, median, maximum)"
    );
    for (name, lines) in LOGS {
        write_log(&folder.path().join("traffic.log"), lines, commands).expect("room for the log");
        for (caches, options) in CACHES {
            let round = |_| {
                let mut simulate = Command::new(&program);
                simulate
                    .args(["simulate", "workload.yaml", "--out", "out"])
                    .args(options);
                simulate.current_dir(folder.path()).stdout(Stdio::null());
                let before = cpu_of_children();
                assert!(simulate.status().is_ok_and(|status| status.success()));
                commands as f64 / (cpu_of_children() - before) / 1e6
            };
            println!(
                "{name:<10} {caches:<13} {}",
                Spread::of((0..rounds).map(round))
            );
        }
    }
}

/// Writes a log with 10,000 commands per second.
pub(crate) fn write_log(path: &Path, lines: &[&str], commands: u64) -> io::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    let (keys, mut stream) = (Zipfian::new(&(0..KEYS), 0.99), Stream::new(1, 0, 0, 0));
    let quoted = |line: &&str| line.replace(' ', "\" \"").replace('*', &"v".repeat(100));
    let lines: Vec<String> = lines.iter().map(quoted).collect();
    for (number, line) in (0..commands).zip(lines.iter().cycle()) {
        let (seconds, micros) = (1_700_000_000 + number / 10_000, number % 10_000 * 100);
        let words = line.replace('#', &keys.draw(&mut stream).to_string());
        writeln!(out, "{seconds}.{micros:06} [0 127.0.0.1:50000] \"{words}\"")?;
    }
    out.flush()
}
