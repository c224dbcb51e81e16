//! Compares cachebench with other servers and load generators: CPU time per operation, bytes per key, cost of a request
//! for the client, delay of sends, and the time that a cluster takes to form, to fail over and to move slots.
//!
//! All servers are measured in the same run with the same load, in alternation. The speed of a shared machine changes
//! by tens of percent within minutes, so compare the ratios within a round and not the absolute numbers. Use a quiet
//! machine:
//!
//! ```text
//! cargo bench --bench peers                                  everything but `sale`, `build` and `regressions`
//! cargo bench --bench peers -- --rounds 9 --keys 1000000 cpu memory client lateness cluster simulate
//! cargo bench --bench peers -- sale                          only on request: a plan and its sale with a cache of 4 GB
//! ```

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    reason = "a benchmark prints its result and ends where it cannot measure"
)]

mod client;
mod cluster;
mod cpu;
mod few_cores;
mod flood;
mod floor;
mod lateness;
mod loads;
mod logs;
mod memcached;
mod memory;
mod proxy;
mod ratio;
mod regressions;
mod release;
mod sale;
mod simulate;

#[path = "../../tests/common/mod.rs"]
mod common;

use std::process::Command;

use common::{program, program_or_skip};

const PARTS: &str = "job answers floor names cpu server flood memory client loads lateness few-cores cluster simulate proxy logs memcached sale build regressions long-log";

/// The command line options of this benchmark.
struct Options {
    /// Number of rounds in which each measurement is repeated.
    rounds: usize,
    /// Number of keys in each server.
    keys: u64,
    /// The size of the cache in the measurement `sale`.
    sale_mb: u64,
    /// `regressions` measures only the commands that contain this text.
    only: String,
    /// Some of [`PARTS`]; empty for all but `sale`, `build`, `regressions` and `long-log`, which take long.
    parts: Vec<String>,
}

impl Options {
    fn parse(arguments: impl Iterator<Item = String>) -> Result<Self, String> {
        let mut options = Self {
            rounds: 5,
            keys: 1_000_000,
            sale_mb: 4096,
            only: String::new(),
            parts: Vec::new(),
        };
        let mut arguments = arguments.filter(|argument| argument != "--bench");
        while let Some(argument) = arguments.next() {
            let mut number = || arguments.next().and_then(|text| text.parse::<u64>().ok());
            match argument.as_str() {
                "--rounds" => {
                    options.rounds = number().filter(|n| *n > 0).ok_or("--rounds N")? as usize
                }
                "--keys" => options.keys = number().filter(|n| *n > 0).ok_or("--keys N")?,
                "--sale-mb" => {
                    options.sale_mb = number()
                        .filter(|n| *n >= 32)
                        .ok_or("--sale-mb N, at least 32")?
                }
                "--only" => options.only = arguments.next().ok_or("--only TEXT")?,
                name if PARTS.split(' ').any(|part| part == name) => options.parts.push(argument),
                other => {
                    return Err(format!(
                        "{other}: [--rounds N] [--keys N] [--sale-mb N] [--only TEXT] and any of: {PARTS}"
                    ));
                }
            }
        }
        Ok(options)
    }

    fn wants(&self, part: &str) -> bool {
        self.parts.is_empty() || self.parts.iter().any(|wanted| wanted == part)
    }
}

fn main() {
    // `cargo test --benches` also starts this program, but does not pass `--bench`. The measurements would take too
    // long there.
    if !std::env::args().any(|argument| argument == "--bench") {
        println!("run by: cargo bench --bench peers");
        return;
    }
    let options = match Options::parse(std::env::args().skip(1)) {
        Ok(options) => options,
        Err(usage) => {
            println!("{usage}");
            std::process::exit(2);
        }
    };
    measure(&options);
}

fn measure(options: &Options) {
    if options.parts.iter().any(|part| part == "build") {
        release::measure_build(options.rounds);
    }
    if options.parts.iter().any(|part| part == "regressions") {
        regressions::measure(options.rounds, &options.only);
    }
    if options.parts.iter().any(|part| part == "long-log") {
        release::measure_long_log(options.rounds, 2 * options.keys);
    }
    if options.wants("job") {
        release::measure_main_job(options.rounds);
    }
    if options.wants("answers") {
        release::measure_answers(options.rounds);
    }
    if options.wants("names") {
        simulate::measure_names(options.rounds);
    }
    if options.wants("floor") {
        floor::measure(options.rounds);
    }
    if options.wants("memory") {
        memory::measure(options.keys);
    }
    if options.wants("cpu") || options.wants("server") {
        cpu::measure_mix(options.rounds);
    }
    if options.wants("cpu") {
        cpu::measure(options.rounds, options.keys);
    }
    if options.wants("cpu") || options.wants("flood") {
        flood::measure(options.rounds, options.keys);
    }
    if options.wants("client") {
        client::measure(options.rounds);
    }
    if options.wants("loads") {
        loads::measure(options.rounds);
    }
    if options.wants("memcached") {
        memcached::measure(options.rounds);
    }
    if options.wants("lateness") {
        lateness::measure(options.rounds);
    }
    if options.wants("few-cores") {
        few_cores::measure(options.rounds);
    }
    if options.wants("cluster") {
        cluster::measure(options.rounds);
    }
    if options.parts.iter().any(|part| part == "sale") {
        sale::measure(options.sale_mb);
    }
    if options.wants("proxy") {
        proxy::measure(options.rounds);
    }
    if options.wants("simulate") {
        simulate::measure(options.rounds, 10 * options.keys);
    }
    if options.wants("logs") {
        logs::measure(options.rounds, 3 * options.keys);
    }
}

/// Returns the program that an environment variable names, or else the installed one with this name. If there is none, prints that
/// `check` is skipped.
fn peer(name: &str, variable: &str, check: &str) -> Option<std::path::PathBuf> {
    let named = std::env::var_os(variable).map(Into::into);
    named.or_else(|| program_or_skip(name, check))
}

/// Compiles a C program of this benchmark into `folder`. Without a compiler, prints that it is skipped.
fn compile(name: &str, folder: &std::path::Path) -> Option<std::path::PathBuf> {
    let compiler = program_or_skip("cc", &format!("the comparison with {name}.c"))?;
    let (source, program) = (
        format!("{}/benches/peers/{name}.c", release::ROOT),
        folder.join(name),
    );
    client::succeed(
        Command::new(compiler)
            .args(["-O2", &source, "-o"])
            .arg(&program),
    );
    Some(program)
}

/// Returns the start of a command line that binds a program to one core with taskset. Empty if taskset is not available
/// or if there is only one core.
fn on_core(core: &'static str) -> Vec<&'static str> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    match program("taskset") {
        Some(_) if cores > 1 => vec!["taskset", "-c", core],
        _ => Vec::new(),
    }
}

/// Returns a command that starts `program`. `launcher` is put before it, for example to bind the program to a core.
fn command(launcher: &[&str], program: &std::path::Path) -> Command {
    let Some((first, rest)) = launcher.split_first() else {
        return Command::new(program);
    };
    let mut command = Command::new(first);
    command.args(rest).arg(program);
    command
}
