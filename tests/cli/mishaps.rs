//! Tests runs that end early because the server is missing or dies, the disk is full, or the user presses Ctrl-C.
//! Results up to that point must be kept.

use std::fs;
use std::path::Path;
use std::process::{Child, Command};
use std::thread;
use std::time::Duration;

use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_runner::RunError;
use cachebench_runner::ab_test::{AbProgress, Timing};
use cachebench_stored::read;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::Rules;
use cachebench_workload as workload;

use crate::common::wait::Deadline;
use crate::common::wait_while_running;
use crate::common::{Kind, Server, program};
use crate::tool::{Ending, Place, through};

/// A workload whose run takes longer than any test, so that the tests can interrupt it.
const LONG: &str = "\
name: long
keys: { count: 1000 }
phases:
  - save: { keys: all }
  - mix: { operations: { get: 90%, set: 10% }, for: 10m, clients: 4 }
";

/// Once the server has executed this many commands, the second phase is running.
const UNDER_WAY: u64 = 10_000;

#[test]
fn an_unreachable_endpoint_is_named() {
    let place = Place::with(LONG);
    // No server uses port 1, while another test could start one on a free port.
    let run = Ending::of(place.run().args(["--target", "redis://127.0.0.1:1/0"]));
    run.must_be(1, &["127.0.0.1:1"]);
}

#[test]
fn a_missing_program_is_named() {
    let place = Place::with(LONG);
    let ending = Ending::of(place.run().args(["--target", "spawn:no-such-server"]));
    ending.must_be(1, &["no-such-server"]);
}

#[test]
fn data_of_other_clients_is_unchanged() {
    let server = Server::start(Kind::Cachebench, &[]).expect("ours is always here");
    let theirs = || {
        redis::cmd("GET")
            .arg("key-1")
            .query::<String>(&mut server.connect())
    };
    redis::cmd("SET")
        .arg("key-1")
        .arg("theirs")
        .exec(&mut server.connect())
        .expect("SET");

    // A workload that would change the server's configuration is rejected before the first command.
    let place = Place::with(&LONG.replace("phases:", "capacity: { keys: 500 }\nphases:"));
    let before = server.info("total_connections_received");
    Ending::of(place.run().args(["--target", &server.url()])).must_be(2, &["allow", "config"]);
    let connections = server.info("total_connections_received") - before;
    assert_eq!(connections, 1, "only the one that asks");

    // A workload that only accesses keys may run although the server holds data of other clients: all keys of
    // cachebench begin with `cachebench:`, so it cannot overwrite that data.
    let place = Place::with(&LONG.replace("10m", "100ms"));
    Ending::of(place.run().args(["--target", &server.url()])).must_be(0, &[]);
    assert_eq!(theirs().expect("still there"), "theirs");
    let keys: Vec<String> = redis::cmd("KEYS")
        .arg("*")
        .query(&mut server.connect())
        .expect("KEYS");
    assert!(
        keys.iter()
            .all(|key| key == "key-1" || key.starts_with("cachebench:")),
        "{keys:?}"
    );
}

#[test]
fn a_dying_server_ends_the_run_and_the_results_are_kept() {
    let mut server = Server::start(Kind::Cachebench, &[]).expect("ours is always here");
    let place = Place::with(LONG);
    let run = under_way(&place, &server);
    server.kill();
    let ending = Ending::from(run.wait_with_output().expect("it ends"));
    ending.must_be(1, &["127.0.0.1"]);
    let recording = place.recording();
    assert!(
        matches!(recording.outcome, Outcome::Failed(_)),
        "{:?}",
        recording.outcome
    );
    assert_what_was_measured_is_there(&recording);
}

/// A run can be stopped by Ctrl-C, a service manager or a closed terminal. Shells and `timeout` send the same signal
/// twice within a moment; this must not count as a second request, which would end the run without cleaning up.
#[test]
fn results_are_kept_after_every_terminating_signal() {
    let server = Server::start(Kind::Cachebench, &[]).expect("ours is always here");
    for signal in ["INT", "TERM", "HUP"] {
        let place = Place::with(LONG);
        // If the tests run with `nohup`, the program would ignore SIGHUP.
        let mut env = Command::new("env");
        // Only the `env` of GNU has this option.
        env.args(cfg!(target_os = "linux").then_some("--default-signal=HUP"));
        let run = started(&mut through(env, &place.run()), &server);
        send(&run, &[signal, signal]);
        let ending = Ending::from(run.wait_with_output().expect("it ends"));
        ending.must_be(130, &["results are kept"]);
        let recording = place.recording();
        assert_eq!(recording.outcome, Outcome::Interrupted, "{signal}");
        assert_what_was_measured_is_there(&recording);
    }
}

/// `nohup` makes a program ignore SIGHUP, so that it continues after the terminal was closed.
#[test]
fn a_run_with_nohup_continues_when_the_terminal_is_closed() {
    let server = Server::start(Kind::Cachebench, &[]).expect("ours is always here");
    let place = Place::with(LONG);
    let mut shell = Command::new("sh");
    shell.args(["-c", "trap '' HUP; exec \"$@\"", "sh"]);
    let mut run = started(&mut through(shell, &place.run()), &server);
    send(&run, &["HUP"]);
    wait_for_commands(&mut run, &server, UNDER_WAY);
    send(&run, &["TERM"]);
    Ending::from(run.wait_with_output().expect("it ends")).must_be(130, &[]);
    assert_what_was_measured_is_there(&place.recording());
}

#[test]
fn an_incomplete_run_replaces_no_complete_one() {
    let server = Server::start(Kind::Cachebench, &[]).expect("ours is always here");
    let place = Place::with(&LONG.replace("10m", "100ms"));
    Ending::of(&mut place.run()).must_be(0, &[]);
    let files = || {
        ["recording.json", "report.html", "timeline.csv"]
            .map(|name| fs::read(place.out().join(name)).expect("it is there"))
    };
    let before = files();
    fs::write(place.workload(), LONG).expect("room for a workload");
    let run = under_way(&place, &server);
    send(&run, &["INT"]);
    let ending = Ending::from(run.wait_with_output().expect("it ends"));
    let beside = place.out().join("incomplete");
    ending.must_be(130, &[&beside.display().to_string()]);
    assert!(
        files() == before,
        "the files of the complete run have changed"
    );
    let incomplete = read::read(&beside).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(incomplete.outcome, Outcome::Interrupted);
    assert!(beside.join("report.html").is_file());
}

/// After a second Ctrl-C, a run ends before it has cleaned up the server. The output then names what remains on the
/// server and how to delete it.
#[test]
fn a_run_stopped_at_once_reports_what_remains_on_the_server() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let place = Place::with(LONG);
    let mut run = under_way(&place, &server);
    // From now on the server answers no client, so that the run cannot delete its keys.
    redis::cmd("CLIENT")
        .arg(&["PAUSE", "600000"])
        .exec(&mut server.connect())
        .expect("CLIENT PAUSE");
    let deadline = Deadline::start();
    while run.try_wait().expect("its state").is_none() {
        deadline.check("the run ends");
        // `kill` fails if the run has ended in the meantime.
        let _ = Command::new("kill")
            .args(["-INT", &run.id().to_string()])
            .status();
        thread::sleep(Duration::from_millis(100));
    }
    let ending = Ending::from(run.wait_with_output().expect("it has ended"));
    ending.must_be(
        130,
        &[
            "keys of this run remain on 127.0.0.1:",
            "delete all keys that start with",
        ],
    );
}

/// An A/B test of two targets takes minutes. If the user interrupts it, the pairs measured so far are kept, and the
/// verdict is based on these pairs.
#[test]
fn an_interrupted_comparison_of_two_targets_keeps_its_pairs() {
    let yaml =
        "keys: { count: 100 }\nphases:\n  - save: {}\n  - mix: { operations: get, for: 1s }\n";
    let plan = workload::parse(yaml).expect("a workload without flaws");
    let length = Duration::from_millis(2);
    let timing = Timing {
        slice: length,
        pair: length,
        warm_up: length,
    };
    let stopped_after = |wanted: usize| {
        let interrupt = StopFlag::new();
        let observer = |course: AbProgress| match course {
            AbProgress::Launching { .. } if wanted == 0 => interrupt.pull(),
            AbProgress::Measured { pairs, .. } if pairs == wanted => interrupt.pull(),
            _ => {}
        };
        crate::common::ab_test::measure(
            [&plan, &plan],
            timing,
            (&Rules::default(), None),
            observer,
            &interrupt,
        )
    };
    let kept = stopped_after(3).expect("three pairs");
    assert_eq!(kept.outcome, Outcome::Interrupted);
    assert_eq!((kept.samples.len(), kept.judgement.pairs), (3, 3));
    assert_eq!(kept.judgement.overall(), Difference::INCONCLUSIVE);
    assert!(matches!(stopped_after(0), Err(RunError::Interrupted)));
}

/// Sends signals to a process, one right after the other.
fn send(process: &Child, signals: &[&str]) {
    let commands = signals
        .iter()
        .map(|signal| format!("kill -{signal} {}", process.id()));
    let commands: Vec<String> = commands.collect();
    let sent = Command::new("sh")
        .args(["-c", &commands.join(" && ")])
        .status();
    assert!(sent.expect("sh runs").success());
}

/// Starts `cachebench run` and waits until the second phase of the workload is sending requests.
fn under_way(place: &Place, server: &Server) -> Child {
    started(&mut place.run(), server)
}

fn started(command: &mut Command, server: &Server) -> Child {
    let mut run = command
        .args(["--target", &server.url()])
        .spawn()
        .expect("cachebench runs");
    wait_for_commands(&mut run, server, UNDER_WAY);
    run
}

/// Waits until the server has executed `more` further commands.
fn wait_for_commands(run: &mut Child, server: &Server, more: u64) {
    let commands = || server.info("total_commands_processed");
    let wanted = commands() + more;
    wait_while_running(run, "the commands arrive", || commands() >= wanted);
}

fn assert_what_was_measured_is_there(recording: &Recording) {
    let phases = &recording.variants[0].repetitions[0].phases;
    let operations: Vec<_> = phases
        .iter()
        .map(|p| (p.name.as_str(), p.operations))
        .collect();
    assert!(
        matches!(operations[..], [("save", 1000), ("mix", 1..)]),
        "{operations:?}"
    );
    assert!(phases[1].latency.count > 0);
}

#[test]
fn with_a_full_disk_the_recording_is_saved_elsewhere() {
    let Some(unshare) = program("unshare") else {
        println!("SKIPPED: a full disk: unshare is not installed");
        return;
    };
    let place = Place::with(&LONG.replace("10m", "100ms"));
    let fallback = place.folder().join("tmp");
    fs::create_dir_all(place.out()).expect("room");
    fs::create_dir_all(&fallback).expect("room");
    // Mounts a file system of 4 KiB on the output folder. It disappears with the process.
    let mount = "mount -t tmpfs -o size=4k tmpfs \"$0\" || exit 77; exec \"$@\"";
    let mut full = Command::new(unshare);
    full.args(["--mount", "--map-root-user", "sh", "-c", mount])
        .arg(place.out())
        .env("TMPDIR", &fallback);
    let ending = Ending::of(&mut through(full, &place.run()));
    if ending.code == Some(77) || ending.stderr.contains("unshare:") {
        println!(
            "SKIPPED: a full disk: this user may not mount a tmpfs: {}",
            ending.stderr.trim()
        );
        return;
    }
    ending.must_be(
        1,
        &[
            "recording.json",
            "free some disk space",
            &fallback.display().to_string(),
        ],
    );
    assert!(holds_a_recording(&fallback), "{}", ending.stderr);
}

/// With a limit on file sizes, the recording can be written but the larger HTML page cannot. The run must report this
/// and not be killed by a signal.
#[test]
fn a_file_size_limit_causes_an_error_message() {
    // A recording grows with the time that the run takes, so there are few round trips.
    let short = LONG.replace("for: 10m", "count: 4");
    let place = Place::with(&short.replace("keys: all", "keys: all, pipeline: 500"));
    let mut limited = Command::new("sh");
    limited.args(["-c", "ulimit -f 160; exec \"$@\"", "sh"]);
    let ending = Ending::of(&mut through(limited, &place.run()));
    ending.must_be(1, &["cannot write", "report.html", "ulimit -f"]);
    assert_eq!(ending.stderr.matches("os error").count(), 1);
    assert_what_was_measured_is_there(&place.recording());
}

/// Whether `folder` or a folder in it contains a readable recording.
fn holds_a_recording(folder: &Path) -> bool {
    let entries = fs::read_dir(folder)
        .expect("a folder")
        .map(|entry| entry.expect("an entry").path());
    entries.into_iter().any(|path| match path.is_dir() {
        true => holds_a_recording(&path),
        false => path.ends_with("recording.json") && cachebench_stored::read::read(&path).is_ok(),
    })
}

#[test]
fn invalidations_between_replies_are_not_checked_as_replies() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let place = Place::with("keys: 5
phases:
  - mix: { count: 300, clients: 2, operations: { get: { share: 45%, check: '!= invalidate' }, set: 45%, CLIENT TRACKING ON: 10% } }
expect: [mix.checks == 100%, mix.errors == 0]");
    place.must_end(
        0,
        &format!("run workload.yaml --target {}?protocol=3", server.url()),
    );
}
