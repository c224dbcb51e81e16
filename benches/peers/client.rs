//! Compares load generators: CPU time per request, and memory, always of the whole process with its start, report and cleanup.
//! cachebench gets the same options as redis-benchmark or memtier_benchmark, and runs in alternation with it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use crate::common::{Kind, Server};
use crate::ratio::{Spread, alternate};
use crate::{command, on_core, peer};

const CONNECTIONS: u64 = 50;
const MANY_CONNECTIONS: u64 = 10_000;
const KEYS: u64 = 100_000;
const VALUE_BYTES: u64 = 32;
/// The measured pipeline depths, each with the number of requests in one measurement.
pub(crate) const SLICES: [(u32, u64); 3] = [(1, 400_000), (16, 4_000_000), (64, 8_000_000)];
/// Interval for reading the memory use of a load generator.
const LOOK: Duration = Duration::from_millis(5);

/// The options that a load generator understands.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Options {
    Benchmark,
    Memtier,
    Cachecannon,
}

struct Generator {
    name: &'static str,
    program: PathBuf,
    subcommand: Option<&'static str>,
    options: Options,
}

#[derive(Clone, Copy)]
struct Load {
    connections: u64,
    pipeline: u32,
    requests: u64,
}

/// Measures all installed load generators.
pub(crate) fn measure(rounds: usize) {
    let clients = (2 * MANY_CONNECTIONS).to_string();
    let start = |kind| Server::start_behind(&on_core("0"), kind, &["--maxclients", &clients]);
    let Some(server) = start(Kind::Valkey).or_else(|| start(Kind::Redis)) else {
        return;
    };
    let peers = peers();
    println!(
        "\nClient CPU, microseconds per request: half GET and half SET of {VALUE_BYTES} bytes, {KEYS} keys, {CONNECTIONS} connections, one \
         thread, {} answers;\nmedians of {rounds} rounds; ratio = cachebench / other within a round: min median max",
        server.kind.name()
    );
    for (pipeline, requests) in SLICES {
        let load = Load {
            connections: CONNECTIONS,
            pipeline,
            requests,
        };
        for theirs in &peers {
            let ours = Generator::cachebench(theirs.options);
            alternate(
                &format!("{}, pipeline {pipeline}", theirs.name),
                rounds,
                |is_ours| if is_ours { &ours } else { theirs }.cpu_us(&server, load),
            );
        }
    }
    print_watching(&server, rounds);
    if let Some(memtier) = peers.iter().find(|one| one.options == Options::Memtier) {
        print_memory(&server, memtier);
    }
}

pub(crate) fn own_cpu_us(server: &Server, pipeline: u32, requests: u64) -> f64 {
    Generator::cachebench(Options::Memtier).cpu_us(
        server,
        Load {
            connections: CONNECTIONS,
            pipeline,
            requests,
        },
    )
}

/// Compares a run that has to protect a key of others with one on the same server without a memory limit.
fn print_watching(server: &Server, rounds: usize) {
    println!(
        "\nClient CPU while it watches the free memory; ratio = watching / not watching: min median max"
    );
    let ours = Generator::cachebench(Options::Memtier);
    // FLUSHDB of the measurement leaves this key.
    redis::pipe()
        .cmd("SELECT")
        .arg(1)
        .set("theirs", 1)
        .exec(&mut server.connect())
        .expect("a key of others");
    for (pipeline, requests) in SLICES {
        let load = Load {
            connections: CONNECTIONS,
            pipeline,
            requests,
        };
        let with_limit = |limit: &str| {
            server.ask::<()>(&format!("CONFIG SET maxmemory {limit}"));
            ours.cpu_us(server, load)
        };
        let (watching, free): (Vec<_>, Vec<_>) = (0..rounds)
            .map(|_| (with_limit("1gb"), with_limit("0")))
            .unzip();
        println!(
            "pipeline {pipeline:>2}   {}",
            Spread::of_ratios(&watching, &free)
        );
    }
}

fn print_memory(server: &Server, memtier: &Generator) {
    println!(
        "\nLargest resident memory in MB, and the part of it that is not the program's file or a library:"
    );
    for connections in [CONNECTIONS, MANY_CONNECTIONS] {
        let load = Load {
            connections,
            pipeline: 1,
            requests: 200_000,
        };
        for generator in [&Generator::cachebench(memtier.options), memtier] {
            let folder = tempfile::tempdir().expect("a temporary folder");
            let [all, anonymous] =
                peak_megabytes(&mut generator.command(server, load, folder.path()));
            println!(
                "{connections:>5} connections   {:<17} {all:7.1} {anonymous:7.1}",
                generator.name
            );
        }
    }
}

/// Returns the other load generators that are installed.
fn peers() -> Vec<Generator> {
    let all = [
        (
            "redis-benchmark",
            "CACHEBENCH_REDIS_BENCHMARK",
            Options::Benchmark,
        ),
        (
            "valkey-benchmark",
            "CACHEBENCH_VALKEY_BENCHMARK",
            Options::Benchmark,
        ),
        ("memtier_benchmark", "CACHEBENCH_MEMTIER", Options::Memtier),
        ("valkey-lab", "CACHEBENCH_CACHECANNON", Options::Cachecannon),
    ];
    let found = |(name, variable, options)| {
        let program = peer(name, variable, "client CPU per request")?;
        Some(Generator {
            name,
            program,
            subcommand: None,
            options,
        })
    };
    all.into_iter().filter_map(found).collect()
}

impl Generator {
    /// Returns cachebench with the `options` of another tool, or with those of memtier_benchmark, which mixes requests as cachecannon does.
    fn cachebench(options: Options) -> Self {
        let (subcommand, options) = match options {
            Options::Benchmark => ("bench", Options::Benchmark),
            Options::Memtier | Options::Cachecannon => ("memtier", Options::Memtier),
        };
        Self {
            name: "cachebench",
            program: env!("CARGO_BIN_EXE_cachebench").into(),
            subcommand: Some(subcommand),
            options,
        }
    }

    /// Returns the CPU time in microseconds for each GET and SET that the server has counted.
    fn cpu_us(&self, server: &Server, load: Load) -> f64 {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut connection = server.connect();
        for words in [&["FLUSHDB"][..], &["CONFIG", "RESETSTAT"]] {
            let mut command = redis::cmd(words[0]);
            command
                .arg(&words[1..])
                .exec(&mut connection)
                .expect("an empty server");
        }
        let before = cpu_of_children();
        succeed(&mut self.command(server, load, folder.path()));
        let cpu_s = cpu_of_children() - before;
        let info: String = redis::cmd("INFO")
            .arg("commandstats")
            .query(&mut connection)
            .expect("INFO");
        let calls = |start: &str| {
            let line = info.lines().find_map(|line| line.strip_prefix(start));
            let calls = line.and_then(|line| line.split(',').next()?.parse::<f64>().ok());
            calls.expect("both commands were sent")
        };
        cpu_s * 1e6 / (calls("cmdstat_get:calls=") + calls("cmdstat_set:calls="))
    }

    fn command(&self, server: &Server, load: Load, folder: &Path) -> Command {
        let Load {
            connections,
            pipeline,
            requests,
        } = load;
        let options = match self.options {
            Options::Benchmark => {
                format!(
                    "-t set,get -d {VALUE_BYTES} -r {KEYS} -P {pipeline} -n {} -q",
                    requests / 2
                )
            }
            Options::Memtier => format!(
                "-t 1 --ratio 1:1 -d {VALUE_BYTES} --key-maximum {KEYS} --pipeline {pipeline} -n {} --hide-histogram",
                requests / connections
            ),
            Options::Cachecannon => {
                format!("-t 1 -r 50:50 -s {VALUE_BYTES} -n {KEYS} -P {pipeline} -d 4s --warmup 0s")
            }
        };
        let options = format!("-h 127.0.0.1 -p {} -c {connections} {options}", server.port);
        let mut run = command(&on_core("1"), &self.program);
        run.args(self.subcommand)
            .args(options.split(' '))
            .current_dir(folder);
        run.stdout(Stdio::null()).stderr(Stdio::null());
        run
    }
}

/// Runs `command`, and returns the maximum of its resident memory, and that of the anonymous part.
pub(crate) fn peak_megabytes(command: &mut Command) -> [f64; 2] {
    let mut child = command.spawn().expect("a program");
    let mut most = [0.0_f64; 2];
    loop {
        let status = fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        for (most, field) in most.iter_mut().zip(["VmHWM:", "RssAnon:"]) {
            let text = status.lines().find_map(|line| line.strip_prefix(field));
            let kilobytes = text.and_then(|text| text.trim().strip_suffix(" kB")?.parse().ok());
            *most = most.max(kilobytes.unwrap_or(0.0) / 1024.0);
        }
        if let Some(end) = child.try_wait().expect("its state") {
            assert!(end.success(), "{command:?}: {end}; check `ulimit -n`");
            return most;
        }
        thread::sleep(LOOK);
    }
}

pub(crate) fn succeed(command: &mut Command) {
    let status = command.status().expect("the client runs");
    assert!(status.success(), "{command:?}: {status}");
}

/// Returns the CPU time in seconds of all child processes that have ended: fields 16 and 17 of `/proc/self/stat`, in
/// ticks of 10 ms.
pub(crate) fn cpu_of_children() -> f64 {
    let stat = fs::read_to_string("/proc/self/stat").expect("this process");
    let behind_name = stat.rsplit(')').next().expect("fields");
    let ticks = behind_name
        .split_whitespace()
        .skip(13)
        .take(2)
        .map(|field| field.parse::<f64>());
    ticks.map(|field| field.expect("a number") / 100.0).sum()
}
