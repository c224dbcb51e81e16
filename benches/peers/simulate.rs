//! Compares the speed of `cachebench simulate` with that of libCacheSim: the time of whole processes that read the same trace from a
//! file, on one core and in alternation.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use cachebench_traffic::{Stream, Zipfian};

use crate::client::succeed;
use crate::common::Kind;
use crate::logs::write_log;
use crate::ratio::{Spread, alternate, in_turn};
use crate::{command, on_core, peer};

/// The policies that both simulators have, with the names in libCacheSim.
const POLICIES: [(&str, &str); 9] = [
    ("lru", "lru"),
    ("fifo", "fifo"),
    ("clock", "clock"),
    ("sieve", "sieve"),
    ("s3-fifo", "s3fifo"),
    ("w-tinylfu", "wtinylfu"),
    ("arc", "arc"),
    ("lirs", "lirs"),
    ("2q", "twoq"),
];
/// Sizes of the caches in keys, for the simulation of many sizes at once.
const SIZES: [u64; 8] = [1000, 2000, 5000, 10_000, 20_000, 50_000, 100_000, 200_000];
/// Number of keys in the generated trace.
const KEYS: u64 = 1_000_000;

pub(crate) const STRINGS_AND_HASHES: &[&str] = &[
    "GET page:#",
    "HGET user:# name",
    "GET page:#",
    "SET page:# *",
    "HGETALL user:#",
    "HSET user:# name *",
];

/// A trace with the size of the cache for comparing policies.
struct Input {
    name: &'static str,
    path: PathBuf,
    requests: u64,
    size: u64,
}

impl Input {
    fn print(&self) {
        println!(
            "\n{}, {} requests, {} keys fit: requests/s of cachebench, and its advantage over libCacheSim (minimum, median, maximum)",
            self.name, self.requests, self.size
        );
    }
}

/// Measures both simulators and prints the ratios of their times. `requests` is the length of the generated trace.
pub(crate) fn measure(rounds: usize, requests: u64) {
    let Some(theirs) = find_cachesim() else {
        return;
    };
    let Some(profiler) = peer(
        "mrcProfiler",
        "CACHEBENCH_MRC_PROFILER",
        "the speed of LRU curves",
    ) else {
        return;
    };
    let ours = Kind::Cachebench
        .program()
        .expect("built for this benchmark");
    let folder = tempfile::tempdir().expect("a temporary folder");
    for input in inputs(folder.path(), requests) {
        input.print();
        for (policy, their_policy) in POLICIES {
            let size = input.size.to_string();
            compare(rounds, &input, policy, &mut |is_ours| match is_ours {
                true => simulate(&ours, &input.path, policy, &size, folder.path()),
                false => cachesim(&theirs, &input.path, their_policy, &size, &[]),
            });
        }
        let sizes = SIZES.map(|size| size.to_string()).join(",");
        compare(
            rounds,
            &input,
            "lru, 8 sizes",
            &mut |is_ours| match is_ours {
                true => simulate(&ours, &input.path, "lru", &sizes, folder.path()),
                false => cachesim(&theirs, &input.path, "lru", &sizes, &["--num-thread=1"]),
            },
        );
        compare(rounds, &input, "lru curve", &mut |is_ours| match is_ours {
            true => simulate(&ours, &input.path, "lru", &sizes, folder.path()),
            false => shards(&profiler, &input.path),
        });
    }
}

/// Measures a CSV file with names beside libCacheSim, and a log of MONITOR beside that file.
pub(crate) fn measure_names(rounds: usize) {
    const COMMANDS: u64 = 1_000_000;
    let Some(theirs) = find_cachesim() else {
        return;
    };
    let (ours, folder) = (
        Path::new(env!("CARGO_BIN_EXE_cachebench")),
        tempfile::tempdir().expect("a temporary folder"),
    );
    let table = Input {
        name: "CSV with names",
        path: folder.path().join("names.csv"),
        requests: 5_000_000,
        size: 100_000,
    };
    let (log, size) = (folder.path().join("traffic.log"), table.size.to_string());
    write_names(&table.path, table.requests)
        .and(write_log(&log, STRINGS_AND_HASHES, COMMANDS))
        .expect("room for the traces");
    table.print();
    let columns = [
        "-t",
        "time-col=1,obj-id-col=2,obj-size-col=3,has-header=true,obj-id-is-num=false",
    ];
    for (policy, their_policy) in POLICIES
        .into_iter()
        .filter(|(name, _)| ["lru", "sieve", "s3-fifo"].contains(name))
    {
        compare(rounds, &table, policy, &mut |is_ours| match is_ours {
            true => simulate(ours, &table.path, policy, &size, folder.path()),
            false => cachesim(&theirs, &table.path, their_policy, &size, &columns),
        });
    }
    println!(
        "\nMicroseconds for a command of a log and for a row of that file; their ratio within a round: min median max"
    );
    alternate("strings and hashes", rounds, |is_log| {
        let (path, count) = if is_log {
            (&log, COMMANDS)
        } else {
            (&table.path, table.requests)
        };
        seconds(simulate(ours, path, "lru", &size, folder.path())) * 1e6 / count as f64
    });
}

fn find_cachesim() -> Option<PathBuf> {
    peer(
        "cachesim",
        "CACHEBENCH_CACHESIM",
        "the speed of simulations",
    )
}

fn seconds(mut command: Command) -> f64 {
    let began = Instant::now();
    succeed(command.stdout(Stdio::null()).stderr(Stdio::null()));
    began.elapsed().as_secs_f64()
}

/// Runs both simulators in alternation, and prints how much faster the first one is.
fn compare(rounds: usize, input: &Input, what: &str, run: &mut dyn FnMut(bool) -> Command) {
    let (ours, theirs) = in_turn(rounds, |is_ours| seconds(run(is_ours)));
    let speed = Spread::of(
        ours.iter()
            .map(|seconds| input.requests as f64 / seconds / 1e6),
    );
    println!(
        "{what:<14} {:6.1} M/s   {}",
        speed.median(),
        Spread::of_ratios(&theirs, &ours)
    );
}

fn simulate(program: &Path, trace: &Path, policy: &str, sizes: &str, folder: &Path) -> Command {
    let mut command = command(&on_core("1"), program);
    command.arg("simulate").arg(trace);
    command
        .args(["--policy", policy, "--capacity", sizes, "--out"])
        .arg(folder.join("out"));
    command
}

fn cachesim(program: &Path, trace: &Path, policy: &str, sizes: &str, options: &[&str]) -> Command {
    let mut command = command(&on_core("1"), program);
    command
        .arg(trace)
        .arg(if trace.extension().is_some_and(|end| end == "csv") {
            "csv"
        } else {
            "oracleGeneral"
        })
        .args([policy, sizes, "--ignore-obj-size", "1"]);
    command.args(options).current_dir(std::env::temp_dir());
    command
}

/// Computes an approximate LRU curve from a sample of 1 % of the keys (SHARDS), while cachebench computes it from all keys.
fn shards(program: &Path, trace: &Path) -> Command {
    let mut command = command(&on_core("1"), program);
    command.arg(trace).args([
        "oracleGeneral",
        "--algo=LRU",
        "--profiler=SHARDS",
        "--profiler-params=FIX_RATE,0.01,42",
        "--ignore-obj-size",
        "--size=0.01,1,100",
    ]);
    command.current_dir(std::env::temp_dir());
    command
}

/// Returns the real trace, if it is there, and a generated one.
fn inputs(folder: &Path, requests: u64) -> Vec<Input> {
    let zipf = folder.join("zipf.oracleGeneral");
    write_zipf(&zipf, requests, KEYS).expect("room for the trace");
    let mut inputs = vec![Input {
        name: "zipf 0.9",
        path: zipf,
        requests,
        size: 100_000,
    }];
    let traces = std::env::var_os("CACHEBENCH_TRACES").map(PathBuf::from);
    let traces =
        traces.unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../shared/traces"));
    let twitter = traces.join("twitter_c52_1m.oracleGeneral.zst");
    if twitter.is_file() {
        inputs.push(Input {
            name: "Twitter, cluster 52",
            path: twitter,
            requests: 1_000_000,
            size: 14_000,
        });
    }
    inputs
}

/// Writes a trace in libCacheSim's format oracleGeneral, with 10,000 requests per second.
pub(crate) fn write_zipf(path: &Path, requests: u64, keys: u64) -> std::io::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    let (keys, mut stream) = (Zipfian::new(&(0..keys), 0.9), Stream::new(1, 0, 0, 0));
    for request in 0..requests {
        out.write_all(&((request / 10_000) as u32).to_le_bytes())?;
        out.write_all(&keys.draw(&mut stream).to_le_bytes())?;
        out.write_all(&100_u32.to_le_bytes())?;
        out.write_all(&(-1_i64).to_le_bytes())?;
    }
    out.flush()
}

fn write_names(path: &Path, requests: u64) -> std::io::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    let (keys, mut stream) = (Zipfian::new(&(0..KEYS), 0.9), Stream::new(1, 0, 0, 0));
    writeln!(out, "time,key,size")?;
    for request in 0..requests {
        writeln!(
            out,
            "{},user:{:06}:profile,100",
            1_700_000_000 + request / 10_000,
            keys.draw(&mut stream)
        )?;
    }
    out.flush()
}
