//! Tests servers that stall, die or do not exist, and runs that the user interrupts.

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Address, Directive, Target};
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_runner::Event;
use cachebench_runner::ab_test::{AbProgress, Timing};
use cachebench_verdicts::gate::ab::Rules;
use cachebench_verdicts::problems::{Problem, diagnose};
use cachebench_workload as workload;

use crate::common::program_or_skip;
use crate::{Allow, Each, assert_closed, phases, plan_for, redis, run};

const OPEN: &str = "
name: trouble
keys: { count: 1000 }
phases:
  - save: { keys: all, pipeline: 10 }
  - mix: { for: 3s, rate: 5k/s, clients: 50, operations: get, pipeline: 200 }
";

fn signal(process: &str, name: &str) {
    let status = Command::new("kill")
        .args([name, process])
        .status()
        .expect("kill");
    assert!(status.success());
}

/// Whether `event` shows that the second phase has been sending requests for half a second, and has got many replies.
fn is_midway(phase: usize, event: &Event<'_>) -> bool {
    let Event::Progress(progress) = event else {
        return false;
    };
    phase == 1 && progress.elapsed_s > 0.5 && progress.so_far.requests > 1000
}

/// Requests scheduled while the server is paused wait for it, and their latency counts from their scheduled times. Of
/// 30,000 requests in six seconds, 1% is 300: those scheduled in the first 60 ms of the pause. So the 99th percentile
/// is almost the maximum. If only the first request of each client counted, it would be much shorter.
#[test]
fn a_stall_affects_the_latency_of_all_requests_scheduled_during_it() {
    let Some(server) = redis(&[]) else { return };
    let id = server.info("process_id").to_string();
    let kill = |name: &str| signal(&id, name);
    let (mut phase, mut stopped_at, mut stopped) = (0, None::<Instant>, Duration::ZERO);
    let plan = plan_for(&server, &OPEN.replace("3s", "6s"), Allow::Nothing);
    let recording = run(&plan, |event| {
        if let Event::PhaseBegan { phase: begun, .. } = event {
            phase = begun;
        }
        match stopped_at {
            None if is_midway(phase, &event) => {
                kill("-STOP");
                stopped_at = Some(Instant::now());
            }
            Some(at) if stopped.is_zero() && at.elapsed() > Duration::from_millis(1_010) => {
                stopped = at.elapsed();
                kill("-CONT");
            }
            _ => {}
        }
    })
    .expect("a recording");
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert_eq!(
        (mix.due, mix.operations, mix.in_flight),
        (30_000, 30_000, 0)
    );
    // On a busy machine, the pause may be longer, and the requests are answered slowly after it.
    let p99_s = mix.latency.percentiles_s["99"];
    assert!(p99_s > 0.5 * mix.latency.max_s, "{stopped:?}: {mix:#?}");
    assert!(mix.latency.max_s >= 1.0, "{stopped:?}: {mix:#?}");
    let idle = recording.variants[0].repetitions[0]
        .timeline
        .iter()
        .filter(|interval| interval.phase == 1);
    let idle_s: f64 = idle
        .filter(|interval| interval.operations == 0)
        .map(|interval| interval.length_s)
        .sum();
    assert!(
        idle_s > 0.9 * stopped.as_secs_f64(),
        "the stall is a gap of {idle_s} s in the timeline"
    );
}

/// If the server stops answering, the request in flight of each of the 20 clients is still unanswered at the end of the
/// phase, and counts as an error.
#[test]
fn requests_without_a_reply_are_errors() {
    let Some(mut server) = redis(&[]) else { return };
    let id = server.info("process_id").to_string();
    let yaml = "
keys: { count: 100 }
timeouts: { connect: 2s }
phases:
  - save: {}
  - mix: { operations: get, for: 2s, clients: 20 }
expect: [mix.unanswered == 20, mix.errors == 20, mix.error_rate > 0%]
";
    let plan = plan_for(&server, yaml, Allow::Nothing);
    let (mut phase, mut is_stopped) = (0, false);
    let mut recording = run(&plan, |event| match event {
        Event::PhaseBegan { phase: begun, .. } => phase = begun,
        // The paused server is killed after the phase, since the run would wait longer for a paused server than for a
        // dead one.
        Event::PhaseEnded { phase: 1, .. } => server.kill(),
        event if is_midway(phase, &event) && !is_stopped => {
            signal(&id, "-STOP");
            is_stopped = true;
        }
        _ => {}
    })
    .expect("a recording");
    let held = recording
        .expectations
        .iter()
        .map(|one| (one.left, one.held));
    let held: Vec<_> = held.collect();
    assert_eq!(held[..2], [(Some(20.0), true); 2]);
    assert!(held[2].1, "{held:?}");
    // If the workload has no expectations, a gate checks the errors itself.
    for own in recording.experiment.plans_mut() {
        own.expect.clear();
    }
    let problems = diagnose(&recording);
    assert!(
        problems
            .iter()
            .any(|problem| matches!(problem, Problem::Failures(failures) if failures.count == 20)),
        "{problems:?}"
    );
}

/// Requests that wait because no connection is free, here during a pause of the server, do not count as sent late by
/// the client. All requests become due during the pause, so that the result does not depend on how fast the backlog drains.
#[test]
fn requests_waiting_for_a_free_connection_are_not_late() {
    let Some(server) = redis(&[]) else { return };
    let yaml = OPEN.replace("get, pipeline: 200", "set, pipeline: 1");
    let yaml = yaml.replace("for: 3s, rate: 5k/s", "count: 5000, rate: 2k/s");
    let mut plan = plan_for(&server, &yaml, Allow::Nothing);
    for own in plan.plans_mut() {
        own.timeouts.request = Duration::from_secs(600);
    }
    // The pause begins before the first request and ends by a count, and the phase waits for all replies, however busy the machine is.
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { phase: 1, .. } => server.ask("CLIENT PAUSE 600000 WRITE"),
        Event::Progress(progress) if progress.so_far.due >= 5_000 => server.ask("CLIENT UNPAUSE"),
        _ => {}
    })
    .expect("a recording");
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert!(mix.queued >= 4_000, "{mix:#?}");
    let lateness = mix.lateness.as_ref().expect("an open loop");
    assert_eq!(lateness.count, mix.due);
    assert!(
        lateness.percentiles_s["50"] < 0.5 * mix.latency.percentiles_s["50"],
        "{mix:#?}"
    );
    // More clients would not have helped, so the warnings blame the server alone.
    let told = |words: &str| {
        recording
            .warning_sentences()
            .iter()
            .filter(|warning| warning.contains(words))
            .count()
    };
    assert_eq!(
        [
            told("the server did not answer"),
            told("had to wait for a free connection")
        ],
        [1, 0],
        "{:?}",
        recording.warning_sentences()
    );
}

/// Calls `act` once when the second phase is sending requests.
fn midway(mut act: impl FnMut()) -> impl FnMut(Event<'_>) {
    let (mut phase, mut is_done) = (0, false);
    move |event| {
        if let Event::PhaseBegan { phase: begun, .. } = event {
            phase = begun;
        }
        if is_midway(phase, &event) && !is_done {
            is_done = true;
            act();
        }
    }
}

#[test]
fn results_before_the_death_of_the_server_are_kept() {
    let Some(mut server) = redis(&[]) else { return };
    let mut plan = plan_for(&server, &OPEN.replace("3s", "1d"), Allow::Nothing);
    for own in plan.plans_mut() {
        own.timeouts.unreachable = Duration::from_millis(300);
    }
    let recording = run(&plan, midway(|| server.kill())).expect("a recording");
    let Outcome::Failed(why) = &recording.outcome else {
        panic!("{:?}", recording.outcome)
    };
    assert!(
        why.contains("`mix`")
            && why.contains("no connection could be re-established for 300ms")
            && why.contains("whether the server is running"),
        "{why}"
    );
    let phases = phases(&recording);
    assert_eq!((phases.len(), phases[0].operations), (2, 1000));
    assert!(phases[1].operations > 1000);
    phases.iter().for_each(assert_closed);
    assert!(!recording.variants[0].repetitions[0].samples.is_empty());
}

/// The run must report an unreachable server even if the phase ends before the time limit for reconnecting.
#[test]
fn a_server_that_is_down_at_the_end_of_the_phase_is_reported() {
    let Some(mut server) = redis(&[]) else { return };
    let plan = plan_for(&server, OPEN, Allow::Nothing);
    let recording = run(&plan, midway(|| server.kill())).expect("a recording");
    let Outcome::Failed(why) = &recording.outcome else {
        panic!("{:?}", recording.outcome)
    };
    assert!(
        why.contains("`mix`")
            && why.contains("no connection could be re-established for")
            && why.contains("whether the server is running"),
        "{why}"
    );
    phases(&recording).iter().for_each(assert_closed);
}

/// Reconnecting has no time limit in this workload, but a run must end when the server that it started has ended.
const WITHOUT_END: &str = "
name: trouble
timeouts: { unreachable: 1d }
keys: { count: 1000 }
phases:
  - save: { keys: all, pipeline: 10 }
  - mix: { for: 1d, rate: 5k/s, clients: 8, operations: get, pipeline: 20 }
";

fn assert_ended(recording: &Recording, words: &[&str]) {
    let Outcome::Failed(why) = &recording.outcome else {
        panic!("{:?}", recording.outcome)
    };
    for word in ["`mix`", "the server ended during the run"]
        .iter()
        .chain(words)
    {
        assert!(why.contains(word), "{word}: {why}");
    }
    assert!(phases(recording)[1].operations > 100);
    phases(recording).iter().for_each(assert_closed);
}

/// A script that starts redis-server and writes its process id to a file, so that a test can kill the server.
struct Mortal {
    program: PathBuf,
    id: PathBuf,
    _folder: tempfile::TempDir,
}

impl Mortal {
    fn new() -> Option<Self> {
        program_or_skip("redis-server", "servers that are killed")?;
        let folder = tempfile::tempdir().expect("a folder");
        let (program, id) = (folder.path().join("server"), folder.path().join("id"));
        let script = format!(
            "#!/bin/sh\necho $$ > {}\nexec redis-server \"$@\"\n",
            id.display()
        );
        std::fs::write(&program, script).expect("a script");
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).expect("chmod");
        Some(Self {
            program,
            id,
            _folder: folder,
        })
    }

    fn target(&self) -> Target {
        let program = self.program.clone();
        Target::Spawn { program }
    }

    fn kill(&self) {
        let id = std::fs::read_to_string(&self.id).expect("its number");
        signal(id.trim(), "-KILL");
    }
}

#[test]
fn a_killed_server_in_an_ab_test_is_reported_with_its_log() {
    let Some(server) = Mortal::new() else { return };
    let mut baseline = workload::parse(OPEN).expect("a workload without flaws");
    for own in baseline.plans_mut() {
        own.target = Target::Spawn {
            program: "redis-server".into(),
        };
    }
    let mut candidate = baseline.clone();
    for own in candidate.plans_mut() {
        own.target = server.target();
    }
    let length = Duration::from_millis(10);
    let timing = Timing {
        slice: Duration::from_millis(1),
        pair: length,
        warm_up: length,
    };
    let observe = |progress: AbProgress| {
        if let AbProgress::Measured { pairs: 1, .. } = progress {
            server.kill();
        }
    };
    let result = crate::common::ab_test::measure(
        [&baseline, &candidate],
        timing,
        (&Rules::default(), None),
        observe,
        &StopFlag::new(),
    )
    .expect("one pair");
    let Outcome::Failed(why) = &result.outcome else {
        panic!("{:?}", result.outcome)
    };
    for words in [
        "candidate: `",
        "signal: 9 (SIGKILL)",
        "last lines of its",
        "Ready to accept",
    ] {
        assert!(why.contains(words), "{words}: {why}");
    }
    assert!(!why.contains("baseline: "), "{why}");
}

#[test]
fn a_killed_spawned_server_is_reported_with_its_log() {
    let Some(server) = Mortal::new() else { return };
    let mut plan = workload::parse(WITHOUT_END).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.target = server.target();
    }
    let recording = run(&plan, midway(|| server.kill())).expect("a recording");
    assert_ended(
        &recording,
        &[
            "signal: 9 (SIGKILL)",
            "last lines of its",
            "Ready to accept",
        ],
    );
}

#[test]
fn a_shutdown_of_the_embedded_server_is_reported() {
    let shuts_down = WITHOUT_END.replace(
        "operations: get",
        "operations: { get: 99.9%, SHUTDOWN NOSAVE: 0.1% }",
    );
    let plan = workload::parse(&shuts_down).expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_ended(&recording, &["the embedded server has ended"]);
}

/// Requests that were scheduled while there was no connection are sent after the reconnection.
#[test]
fn after_a_reconnection_all_scheduled_requests_are_sent() {
    let Some(server) = redis(&[]) else { return };
    let plan = plan_for(&server, OPEN, Allow::Nothing);
    let cut = || {
        let mut connection = server.connect();
        let killed = redis::cmd("CLIENT")
            .arg(&["KILL", "TYPE", "normal"])
            .query::<u64>(&mut connection);
        assert!(killed.expect("CLIENT KILL") >= 50);
    };
    let recording = run(&plan, midway(cut)).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert_eq!((mix.due, mix.in_flight, mix.reconnects), (15_000, 0, 50));
    let cut = mix.errors.get("disconnected").copied().unwrap_or_default();
    assert_eq!(mix.operations, 15_000 - cut);
    let told = recording
        .warning_sentences()
        .iter()
        .any(|warning| warning.contains("50 connections were lost"));
    assert!(told, "{:?}", recording.warning_sentences());
    let left: u64 = redis::cmd("DBSIZE")
        .query(&mut server.connect())
        .expect("DBSIZE");
    assert_eq!(left, 0, "our keys are taken away all the same");
}

/// The server is stopped until every connection has had a timeout and the last request has been scheduled. The requests
/// that are then still waiting must be sent as well.
#[test]
fn a_timed_out_request_is_an_error_with_its_latency() {
    let Some(server) = redis(&[]) else { return };
    let id = server.info("process_id").to_string();
    let yaml = OPEN.replace("for: 3s", "count: 15k");
    let mut plan = plan_for(&server, &yaml, Allow::Nothing);
    for own in plan.plans_mut() {
        own.timeouts.request = Duration::from_millis(200);
    }
    let mut stop = midway(|| signal(&id, "-STOP"));
    let recording = run(&plan, |event| {
        if let Event::Progress(progress) = &event
            && progress.elapsed_s > 3.1
            && progress.so_far.errors.get("timeout") >= Some(&50)
        {
            signal(&id, "-CONT");
        }
        stop(event);
    })
    .expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert_eq!((mix.due, mix.in_flight), (15_000, 0));
    assert!(
        mix.reconnects >= 50 && mix.errors["timeout"] >= 50,
        "{mix:#?}"
    );
    assert!(mix.latency.max_s >= 0.2, "{mix:#?}");
}

#[test]
fn a_slow_server_increases_the_median_latency() {
    let Some(server) = redis(&[]) else { return };
    let mut plan = plan_for(
        &server,
        &OPEN.replace("for: 3s, rate: 5k/s", "count: 2k"),
        Allow::Nothing,
    );
    for own in plan.plans_mut() {
        if let Target::Endpoint(endpoint) = &mut own.target {
            let host = "127.0.0.1".to_owned();
            endpoint.address = Address::Tcp {
                host,
                port: server.port_behind(Duration::from_millis(1)),
            };
        }
    }
    let recording = run(&plan, |_| ()).expect("a recording");
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert!(mix.latency.percentiles_s["50"] >= 0.001, "{mix:#?}");
}

#[test]
fn an_interrupt_keeps_the_results() {
    let Some(server) = redis(&[]) else { return };
    let (interrupt, mut phase) = (StopFlag::new(), 0);
    let plan = plan_for(&server, &OPEN.replace("3s", "60s"), Allow::Nothing);
    let recording = crate::common::run_plan(
        &plan,
        &mut Each(|event: Event<'_>| {
            if let Event::PhaseBegan { phase: begun, .. } = event {
                phase = begun;
            }
            if is_midway(phase, &event) {
                interrupt.pull();
            }
        }),
        &interrupt,
    )
    .expect("a recording");
    assert_eq!(recording.outcome, Outcome::Interrupted);
    phases(&recording).iter().for_each(assert_closed);
    assert!(phases(&recording)[1].operations > 1000);
    let left: u64 = redis::cmd("DBSIZE")
        .query(&mut server.connect())
        .expect("DBSIZE");
    assert_eq!(left, 0, "our keys are taken away all the same");
}

#[test]
fn an_unreachable_server_is_reported() {
    let Some(mut server) = redis(&[]) else { return };
    let plan = plan_for(&server, OPEN, Allow::Nothing);
    server.kill();
    let error = run(&plan, |_| ()).expect_err("no server").to_string();
    assert!(
        error.contains("cannot connect to 127.0.0.1:")
            && error.contains("whether the server is running"),
        "{error}"
    );
}

#[test]
fn the_log_of_a_dead_spawned_server_is_quoted() {
    let Some(server) = redis(&[]) else { return };
    let mut plan = plan_for(&server, OPEN, Allow::Nothing);
    for own in plan.plans_mut() {
        own.target = Target::Spawn {
            program: "redis-server".into(),
        };
    }
    for own in plan.plans_mut() {
        own.directives.push(Directive {
            name: "no-such-directive".into(),
            value: "1".into(),
        });
    }
    let error = run(&plan, |_| ()).expect_err("no server").to_string();
    assert!(
        error.contains("`redis-server` did not start") && error.contains("no-such-directive"),
        "{error}"
    );
}
