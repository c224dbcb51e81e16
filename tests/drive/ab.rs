//! Tests the verdicts of A/B tests on regressions and harmless changes that are injected into running servers.
//!
//! The effects are so large that a busy machine does not change the verdicts.

use cachebench_model::plan::Experiment;
use std::time::Duration;

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Address, Endpoint, Target};
use cachebench_model::recording::records::Outcome;
use cachebench_runner::RunError;
use cachebench_runner::ab_test::{AbProgress, Timing};
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::AbResult;
use cachebench_verdicts::gate::ab::{AbMetric, Amount, Rules};
use cachebench_workload as workload;
use embedded_server::server::fault_injection::{Fault, Rule};
use embedded_server::{Config, Handle, Options, Server};

use crate::common;
use crate::{Allow, plan_for, redis};

/// The cache never fills, so its hit ratio and its memory grow with every request.
const FILLING: &str = "
name: test
keys: { count: 2000 }
values: { fixed: 10kb }
phases: [ mix: { operations: get, keys: uniform, on_miss: set, count: 1k } ]
";
const READING: &str =
    "name: test\nkeys: { count: 10 }\nphases: [ mix: { operations: get, count: 1k } ]\n";
const TIMING: Timing = Timing {
    slice: Duration::from_millis(1),
    pair: Duration::from_millis(2),
    warm_up: Duration::from_millis(2),
};

fn embedded() -> Handle {
    let mut config = Config::default();
    for (name, value) in [("port", "0"), ("bind", "127.0.0.1"), ("save", "")] {
        config.set(name, value).expect("a directive");
    }
    let options = Options {
        config,
        ..Options::default()
    };
    Server::start(options).expect("a server")
}

fn plan_at(server: &Handle, yaml: &str) -> Experiment {
    let mut plan = workload::parse(yaml).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.keys.name.before.insert_str(0, "cachebench:test:");
    }
    for own in plan.plans_mut() {
        own.target = Target::Endpoint(Endpoint::at(Address::Tcp {
            host: "127.0.0.1".to_owned(),
            port: server.addr().port(),
        }));
    }
    plan
}

fn only(metrics: &[AbMetric]) -> Rules {
    let mut rules = Rules::default();
    rules.metrics = metrics.to_vec();
    rules
}

/// Measures the last phase. `after_pair` gets the number of each pair when it is complete.
fn tested(
    [baseline, candidate]: &[Experiment; 2],
    (rules, time_limit): (&Rules, Option<Duration>),
    mut after_pair: impl FnMut(usize),
) -> Result<AbResult, RunError> {
    common::wait::limit_blocking();
    let observer = |progress| {
        if let AbProgress::Measured { pairs, .. } = progress {
            after_pair(pairs);
        }
    };
    common::ab_test::measure(
        [baseline, candidate],
        TIMING,
        (rules, time_limit),
        observer,
        &StopFlag::new(),
    )
}

fn result(plans: &[Experiment; 2], rules: &Rules) -> AbResult {
    tested(plans, (rules, None), |_| ()).expect("a result")
}

fn verdicts(result: &AbResult) -> Vec<Difference> {
    let judgement = &result.judgement;
    assert_eq!(result.outcome, Outcome::Complete);
    judgement
        .candidate
        .iter()
        .map(|one| judgement.of(one))
        .collect()
}

#[test]
fn rare_stalls_fail() {
    let servers = [embedded(), embedded()];
    let plans = servers.each_ref().map(|server| plan_at(server, READING));
    let stall = |pairs| {
        if [3, 14, 25].contains(&pairs) {
            let rule = Rule::from(Fault::Delay(Duration::from_millis(1500)));
            servers[1].inject(rule.on("get").times(1)).expect("a rule");
        }
    };
    let result = tested(&plans, (&only(&[AbMetric::Stall]), None), stall).expect("a result");
    assert_eq!(
        verdicts(&result),
        [Difference::Worse],
        "{:?}",
        result.judgement
    );
}

/// A faster server would get more keys in the same time, and so more hits and more memory.
#[test]
fn more_cpu_time_fails_and_less_is_better_and_neither_changes_hits_or_memory() {
    let (usual, slow) = (embedded(), embedded());
    let work = Rule::from(Fault::Work(Duration::from_micros(2500)));
    slow.inject(work.on("get")).expect("a rule");
    let rules = only(&[
        AbMetric::HitRatio,
        AbMetric::CpuPerRequest,
        AbMetric::Memory,
    ]);
    for (servers, cpu) in [
        ([&usual, &slow], Difference::Worse),
        ([&slow, &usual], Difference::Better),
    ] {
        let result = result(&servers.map(|server| plan_at(server, FILLING)), &rules);
        let expected = [Difference::Same, cpu, Difference::Same];
        assert_eq!(verdicts(&result), expected, "{:?}", result.judgement);
        assert_eq!(result.judgement.overall(), cpu);
    }
}

#[test]
fn more_memory_fails_and_less_is_better() {
    let plan = |entries: u32| {
        let yaml = format!(
            "
target: {{ embedded: {{ hash-max-listpack-entries: {entries} }} }}
keys: {{ count: 100 }}
phases: [ mix: {{ operations: 'HSET {{key}} a 1 b 2 c 3 d 4 e 5', keys: uniform, count: 1k }} ]
"
        );
        workload::parse(&yaml).expect("a workload without flaws")
    };
    for (entries, verdict) in [
        ([128, 0], Difference::Worse),
        ([0, 128], Difference::Better),
    ] {
        let result = result(&entries.map(plan), &only(&[AbMetric::Memory]));
        assert_eq!(verdicts(&result), [verdict], "{:?}", result.judgement);
    }
}

#[test]
fn equal_external_servers_pass_whatever_else_they_hold() {
    let (Some(one), Some(other)) = (redis(&[]), redis(&[])) else {
        return;
    };
    let foreign = redis::cmd("SETRANGE")
        .arg(("foreign", 5_000_000, "x"))
        .exec(&mut other.connect());
    foreign.expect("a key");
    let plans =
        [&one, &other].map(|server: &common::Server| plan_for(server, FILLING, Allow::Nothing));
    let mut rules = only(&[
        AbMetric::HitRatio,
        AbMetric::CpuPerRequest,
        AbMetric::Memory,
    ]);
    rules.tolerances = vec![(AbMetric::CpuPerRequest, Amount::Relative(10.0))];
    let result = result(&plans, &rules);
    assert_eq!(
        verdicts(&result),
        [Difference::Same; 3],
        "{:?}",
        result.judgement
    );
    for pair in &result.samples {
        let [baseline, candidate] = [pair.baseline.figures, pair.candidate.figures]
            .map(|one| (one.requests, one.hit_ratio));
        assert_eq!((baseline, &pair.again), (candidate, &None));
    }
}

#[test]
fn one_server_is_not_compared_with_itself_in_what_it_shares() {
    let server = embedded();
    let mut plans = [0, 1].map(|_| plan_at(&server, FILLING));
    for own in plans[1].plans_mut() {
        if let Target::Endpoint(endpoint) = &mut own.target {
            endpoint.database = 1;
        }
    }
    let shared = [
        AbMetric::HitRatio,
        AbMetric::CpuPerRequest,
        AbMetric::Memory,
    ];
    let result = result(&plans, &only(&shared));
    assert!(result.is_one_server);
    assert_eq!(result.judgement.missing, shared);
    assert_eq!(result.judgement.overall(), Difference::INCONCLUSIVE);
}

#[test]
fn the_memory_of_a_cluster_is_that_of_all_nodes() {
    let plan = |target: &str| {
        let yaml = format!(
            "target: {target}\nkeys: {{ count: 60 }}\nvalues: {{ fixed: 100kb }}\nphases: [ save, read ]\n"
        );
        workload::parse(&yaml).expect("a workload without flaws")
    };
    let plans = [
        plan("{ embedded: { memory-like: none } }"),
        plan("{ embedded-cluster: { masters: 3, memory-like: none } }"),
    ];
    let mut rules = only(&[AbMetric::Memory]);
    rules.tolerances = vec![(AbMetric::Memory, Amount::Relative(0.3))];
    let result = result(&plans, &rules);
    assert_eq!(
        verdicts(&result),
        [Difference::Same],
        "{:?}",
        result.judgement
    );
}

#[test]
fn servers_do_not_share_an_append_only_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path().display();
    let yaml = format!("target: {{ embedded: {{ appendonly: yes, dir: '{dir}' }} }}\n{READING}");
    let plans = [0, 1].map(|_| workload::parse(&yaml).expect("a workload without flaws"));
    let error = tested(&plans, (&Rules::default(), None), |_| ()).expect_err("a refusal");
    assert!(error.to_string().contains("remove `dir`"), "{error}");
}

#[test]
fn the_time_limit_ends_a_test_with_what_was_measured() {
    let plans =
        |yaml: &str| [0, 1].map(|_| workload::parse(yaml).expect("a workload without flaws"));
    let (rules, limit) = (Rules::default(), Duration::from_secs(20));
    let use_up = |pairs| std::thread::sleep(limit * u32::from(pairs == 2));
    let result = tested(&plans(READING), (&rules, Some(limit)), use_up).expect("a result");
    assert!(result.is_out_of_time && verdicts(&result).is_empty());
    assert_eq!(
        (result.judgement.pairs, result.judgement.overall()),
        (2, Difference::INCONCLUSIVE)
    );
    let endless = "keys: { count: 10 }\nphases: [ mix: { operations: get, count: 1000M }, read ]\n";
    let limit = Some(Duration::from_millis(100));
    let error = tested(&plans(endless), (&rules, limit), |_| ()).expect_err("no pair");
    assert!(error.to_string().contains("raise --time-limit"), "{error}");
}
