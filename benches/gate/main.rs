//! Measures how often the A/B test of `cachebench gate` gives which verdict, on an idle and on a busy machine.
//!
//! Each row comes from real gates with the default settings, for the four tests in `suite.yaml`. `planted.c` gives a real Redis or Valkey
//! its regressions, so this needs Linux and a C compiler, and twemproxy for the change `proxy`.
//!
//! ```text
//! cargo bench --bench gate                     about three hours, on a quiet machine
//! cargo bench --bench gate -- --gates 3 --machine busy --change cpu,leak --server valkey-server
//! ```

#![allow(
    clippy::expect_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark prints its result and ends where it cannot measure"
)]

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use cachebench_loadgen::StopFlag;
use clap::{Parser, ValueEnum};
use serde_json::Value;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/gate");

#[derive(Parser)]
struct Arguments {
    /// Number of gates for each regression; equal servers get twice as many
    #[arg(long, default_value_t = 10)]
    gates: usize,
    /// `busy` adds a spinning thread for each core
    #[arg(long, value_delimiter = ',', default_value = "idle,busy")]
    machine: Vec<Machine>,
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "equal,cpu,command,stalls,nil,leak,proxy"
    )]
    change: Vec<Change>,
    #[arg(long, default_value = "redis-server")]
    server: String,
    /// The program whose gate is measured
    #[arg(long, default_value = env!("CARGO_BIN_EXE_cachebench"))]
    cachebench: PathBuf,
    /// Given by `cargo bench`
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Machine {
    Idle,
    Busy,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Change {
    Equal,
    /// 10% more CPU time in the test `hset`
    Cpu,
    /// INCR, which is 2% of the test `mix`, takes 50 µs more
    Command,
    /// 50 ms in each second
    Stalls,
    /// For 1 in 200 values
    Nil,
    /// 512 bytes for each read from a client
    Leak,
    /// twemproxy with twice the CPU time for GET
    Proxy,
}

impl Change {
    /// The words with which the first line of the verdict names this change.
    fn name(self) -> &'static str {
        match self {
            Self::Equal => "",
            Self::Cpu => "hset: CPU per request",
            Self::Command => "of incr",
            Self::Stalls => "longest stall",
            Self::Nil => "got nil",
            Self::Leak => "resident memory",
            Self::Proxy => "CPU per request",
        }
    }
}

struct Bench {
    arguments: Arguments,
    folder: tempfile::TempDir,
}

/// The result of one gate.
struct Verdict {
    first_line: String,
    json: Value,
    took: Duration,
}

/// The Redis behind all proxies. cachebench does not start it, so that only the proxy is measured.
struct Backend(Child, u16);

fn main() {
    let bench = Bench {
        arguments: Arguments::parse(),
        folder: tempfile::tempdir().expect("a temporary folder"),
    };
    let compiled = Command::new("cc")
        .args(["-O2", "-shared", "-fPIC", "-o", "planted.so"])
        .arg(Path::new(FOLDER).join("planted.c"))
        .current_dir(&bench.folder)
        .status();
    assert!(compiled.expect("a C compiler").success());
    println!(
        "| machine | change | failed | named first | passed | CPU and memory passed | longest gate |"
    );
    println!("| --- | --- | ---: | ---: | ---: | ---: | ---: |");
    for machine in &bench.arguments.machine {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let done = StopFlag::new();
        for _ in 0..if *machine == Machine::Busy { cores } else { 0 } {
            let done = done.clone();
            thread::spawn(move || while !done.is_stopped() {});
        }
        for change in &bench.arguments.change {
            let name = format!("{machine:?} | {change:?}").to_lowercase();
            println!("| {name} | {} |", bench.row(*change));
        }
        done.pull();
    }
}

impl Bench {
    fn row(&self, change: Change) -> String {
        let backend = (change == Change::Proxy).then(|| Backend::start(&self.arguments.server));
        let (program, command) = match (&backend, change) {
            (Some(Backend(_, port)), _) => (
                format!("'{FOLDER}/proxy.sh' {{port}} {{port2}} {port}"),
                "GET",
            ),
            (None, Change::Command) => (self.arguments.server.clone(), "INCR"),
            (None, _) => (self.arguments.server.clone(), "HSET"),
        };
        let target = |plant: &str| {
            format!("spawn:LD_PRELOAD=./planted.so PLANT_COMMAND={command} {plant} {program}")
        };
        let more_cpu = |share: f64| {
            let options = [
                "--phase",
                &command.to_lowercase(),
                "--metric",
                "cpu_per_request",
                "--tolerance",
                "cpu_per_request=100%",
            ];
            let equal = self.gate([&target(""), &target("")], &options);
            let cpu_s = equal.json["tests"][0]["judgement"]["candidate"][0]["values"][0].as_f64();
            format!(
                "PLANT_WORK_NS={:.0}",
                share * cpu_s.expect("a CPU time") * 1e9
            )
        };
        let plant = match change {
            Change::Equal => String::new(),
            Change::Cpu => more_cpu(0.1),
            Change::Command => "PLANT_WORK_NS=50000".to_owned(),
            Change::Stalls => "PLANT_STALL_MS=50".to_owned(),
            Change::Nil => "PLANT_NIL_EVERY=200".to_owned(),
            Change::Leak => "PLANT_LEAK_BYTES=512".to_owned(),
            Change::Proxy => more_cpu(1.0),
        };
        let gates = self.arguments.gates * if change == Change::Equal { 2 } else { 1 };
        let verdicts = (0..gates).map(|_| {
            let verdict = self.gate([&target(""), &target(&plant)], &[]);
            eprintln!("{change:?}, {:.0?}: {}", verdict.took, verdict.first_line);
            verdict
        });
        let verdicts: Vec<Verdict> = verdicts.collect();
        let count = |is_wanted: &dyn Fn(&Verdict) -> bool| {
            let found = verdicts.iter().filter(|verdict| is_wanted(verdict));
            format!("{} of {gates}", found.count())
        };
        let longest = verdicts.iter().map(|verdict| verdict.took).max();
        format!(
            "{} | {} | {} | {} | {:.0?}",
            count(&|verdict| verdict.is("failed")),
            count(&|verdict| verdict.is("failed") && verdict.first_line.contains(change.name())),
            count(&|verdict| verdict.is("passed")),
            count(&Verdict::passes_cpu_and_memory),
            longest.unwrap_or_default()
        )
    }

    fn gate(&self, [baseline, candidate]: [&str; 2], options: &[&str]) -> Verdict {
        let began = Instant::now();
        let output = Command::new(&self.arguments.cachebench)
            .args([
                "gate",
                &format!("{FOLDER}/suite.yaml"),
                "--baseline",
                baseline,
                "--candidate",
                candidate,
            ])
            .args([
                "--quiet",
                "--out",
                "gate",
                "--markdown",
                "verdict.md",
                "--output-format",
                "json",
            ])
            .args(options)
            .current_dir(&self.folder)
            .stderr(Stdio::inherit())
            .output();
        let json = serde_json::from_slice(&output.expect("cachebench").stdout).expect("a verdict");
        let markdown =
            std::fs::read_to_string(self.folder.path().join("verdict.md")).expect("a verdict");
        Verdict {
            // The title and an empty line come before it.
            first_line: markdown.lines().nth(2).unwrap_or_default().to_owned(),
            json,
            took: began.elapsed(),
        }
    }
}

impl Verdict {
    fn is(&self, verdict: &str) -> bool {
        self.json["verdict"] == verdict
    }

    fn passes_cpu_and_memory(&self) -> bool {
        let checks = || self.json["checks"].as_array().into_iter().flatten();
        ["CPU per request", "memory"].into_iter().all(|metric| {
            let is_about = |check: &&Value| {
                check["name"]
                    .as_str()
                    .is_some_and(|name| name.ends_with(metric))
            };
            checks().any(|check| is_about(&check))
                && checks()
                    .filter(is_about)
                    .all(|check| check["outcome"] == "passed")
        })
    }
}

impl Backend {
    fn start(server: &str) -> Self {
        let listener = std::net::TcpListener::bind("127.0.0.1:0");
        let port = listener
            .and_then(|listener| listener.local_addr())
            .expect("a free port")
            .port();
        let child = Command::new(server)
            .args([
                "--bind",
                "127.0.0.1",
                "--save",
                "",
                "--port",
                &port.to_string(),
            ])
            .stdout(Stdio::null())
            .spawn();
        Self(child.expect("a server"), port)
    }
}

impl Drop for Backend {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
