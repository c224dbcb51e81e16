//! Measures how often the A/B test of `cachebench gate` gives which verdict, on an idle and on a busy machine. The
//! candidate is equal to the baseline, needs 10 % more CPU time per request, or stalls for 100 ms every two seconds.
//!
//! Each row comes from real tests with the default settings and a time limit of 60 s, against two embedded servers with
//! fault injection.
//!
//! ```text
//! cargo bench --bench gate                     about 45 minutes, on a quiet machine
//! cargo bench --bench gate -- --tests 10 --machine busy --change cpu
//! cargo bench --bench gate -- --load "clients: 8"
//! ```

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark prints its result and ends where it cannot measure"
)]

use std::thread;
use std::time::{Duration, Instant};

use cachebench::gate::AbResult;
use cachebench::gate::ab::{AbMetric, Finding, Judgement, Rules};
use cachebench::gate::ab_decision::Verdict;
use cachebench::runner::StopFlag;
use cachebench::runner::ab_test::{AbProgress, AbTest, Timing, measure};
use cachebench::stats::format;
use cachebench::workload;
use cachebench::workload::plan::{Address, Endpoint, Plan, Target};
use clap::{Parser, ValueEnum};
use embedded_server::server::fault_injection::{Fault, Rule};
use embedded_server::{Config, Handle, Options, Server};

const TIME_LIMIT: Duration = Duration::from_secs(60);
/// Time for measuring the CPU time per request, of which the candidate gets a share more.
const CALIBRATION: Duration = Duration::from_secs(8);
const MORE_CPU: f64 = 0.1;
const STALL: Duration = Duration::from_millis(100);
const PAIRS_A_STALL: usize = 8;

const WORKLOAD: &str = "
name: gate
keys: { count: 10000 }
values: { fixed: 100b }
phases:
  - save: { pipeline: 100 }
  - mix: { LOAD, count: 1000, operations: { get: 90%, set: 10% }, keys: { zipfian: {} } }
";

#[derive(Parser)]
struct Arguments {
    /// Number of real tests for each row
    #[arg(long, default_value_t = 30)]
    tests: usize,
    /// `busy` adds a spinning thread for each core
    #[arg(long, value_delimiter = ',', default_value = "idle,busy")]
    machine: Vec<Machine>,
    #[arg(long, value_delimiter = ',', default_value = "equal,cpu,stalls")]
    change: Vec<Change>,
    /// Settings of the measured phase
    #[arg(long, default_value = "clients: 1")]
    load: String,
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
    Cpu,
    Stalls,
}

fn main() {
    let arguments = Arguments::parse();
    let plan = workload::parse(&WORKLOAD.replace("LOAD", &arguments.load)).expect("a workload");
    println!("| machine | change | measured CPU | failed | inconclusive | longest test |");
    println!("| --- | --- | ---: | ---: | ---: | ---: |");
    for machine in &arguments.machine {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let done = StopFlag::new();
        for _ in 0..if *machine == Machine::Busy { cores } else { 0 } {
            let done = done.clone();
            thread::spawn(move || while !done.is_stopped() {});
        }
        for change in &arguments.change {
            let name = format!("{machine:?} | {change:?}").to_lowercase();
            println!("| {name} | {} |", row(&plan, *change, &arguments));
        }
        done.pull();
    }
}

fn row(plan: &Plan, change: Change, arguments: &Arguments) -> String {
    let work = (change == Change::Cpu).then(|| {
        let equal = test(plan, None, false, CALIBRATION);
        let [baseline_s, _] = cpu(&equal.judgement)
            .and_then(|one| one.values)
            .expect("a CPU time");
        Duration::from_secs_f64(baseline_s * MORE_CPU)
    });
    let (mut results, mut longest) = (Vec::new(), Duration::ZERO);
    for _ in 0..arguments.tests {
        let began = Instant::now();
        let result = test(plan, work, change == Change::Stalls, TIME_LIMIT);
        longest = longest.max(began.elapsed());
        eprintln!(
            "{change:?}, {:.0?}: {}",
            began.elapsed(),
            summary(&result.judgement)
        );
        results.push(result);
    }
    let count = |verdict| {
        let found = results
            .iter()
            .filter(|one| one.judgement.overall() == verdict);
        format!("{} of {}", found.count(), results.len())
    };
    let changes = results
        .iter()
        .filter_map(|one| Some(cpu(&one.judgement)?.change));
    format!(
        "{} | {} | {} | {longest:.0?}",
        format::change(changes.sum::<f64>() / results.len() as f64),
        count(Verdict::Worse),
        count(Verdict::CannotTell),
    )
}

fn cpu(judgement: &Judgement) -> Option<&Finding> {
    let mut findings = judgement.candidate.iter();
    findings.find(|one| one.metric == AbMetric::CpuPerRequest)
}

fn summary(judgement: &Judgement) -> String {
    let findings = judgement.candidate.iter().map(|one| {
        let [low, high] = one.interval.unwrap_or([one.change; 2]).map(format::change);
        format!(
            "{} {low} to {high} {:?}",
            one.metric.title(),
            judgement.of(one)
        )
    });
    format!(
        "{} pairs; {}",
        judgement.pairs,
        findings.collect::<Vec<_>>().join(", ")
    )
}

/// Runs an A/B test on new servers. The candidate does `work` for each request.
fn test(plan: &Plan, work: Option<Duration>, has_stalls: bool, limit: Duration) -> AbResult {
    let servers = [start(), start()];
    let inject = |rule: Rule| servers[1].inject(rule).expect("a known command");
    if let Some(work) = work {
        inject(Rule::from(Fault::Work(work)));
    }
    let [baseline, candidate] = servers.each_ref().map(|server| at(plan, server));
    let test = AbTest {
        baseline: &baseline,
        candidate: &candidate,
        variant: 0,
        phase: 1,
        timing: Timing::default(),
    };
    let mut observer = |progress: AbProgress<'_>, _: Option<&Judgement>| match progress {
        // A stall after the last pair of a launch would fall into the next warm-up.
        AbProgress::Measured { pairs, .. } if has_stalls && pairs % PAIRS_A_STALL == 1 => {
            inject(Rule::from(Fault::Delay(STALL)).on("get").times(1));
        }
        _ => {}
    };
    let stop = StopFlag::new();
    measure(&test, &Rules::default(), Some(limit), &mut observer, &stop).expect("a result")
}

fn start() -> Handle {
    let mut config = Config::default();
    for (name, value) in [("port", "0"), ("bind", "127.0.0.1"), ("save", "")] {
        config.set(name, value).expect("a directive");
    }
    Server::start(Options {
        config,
        ..Options::default()
    })
    .expect("a server")
}

fn at(plan: &Plan, server: &Handle) -> Plan {
    let mut plan = plan.clone();
    plan.keys.name.before.insert_str(0, "cachebench:gate:");
    plan.target = Target::Endpoint(Endpoint::at(Address::Tcp {
        host: "127.0.0.1".to_owned(),
        port: server.addr().port(),
    }));
    plan
}
