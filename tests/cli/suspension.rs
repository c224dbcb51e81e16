//! A suspended cachebench leaves no connection open on which a server keeps sending.

use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use std::os::unix::process::CommandExt as _;

use crate::common::wait::wait_until;
use crate::common::{Kind, Server, wait_while_running};
use crate::tool::{Ending, Place};

/// The system ignores SIGTSTP for a process group without a parent in its session, as that of a test runner can be.
fn start_as_job(place: &Place, line: &str) -> Child {
    let mut command = place.command(line);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command.process_group(0).spawn().unwrap()
}

fn suspend(job: &Child, signal: Signal) {
    let process = Pid::from_child(job);
    kill_process(process, signal).unwrap();
    let (_, status) = waitpid(Some(process), WaitOptions::UNTRACED)
        .unwrap()
        .unwrap();
    assert_eq!(status.stopping_signal(), Some(signal.as_raw()));
}

/// Continues the job, and ends it early with Ctrl-C if it `is_endless`.
fn finish(job: Child, is_endless: bool) -> Ending {
    kill_process(Pid::from_child(&job), Signal::CONT).unwrap();
    if is_endless {
        kill_process(Pid::from_child(&job), Signal::INT).unwrap();
    }
    Ending::from(job.wait_with_output().unwrap())
}

fn has_client(server: &Server, flags: &str) -> bool {
    server.ask::<String>("CLIENT LIST").contains(flags)
}

#[test]
fn monitor_ends_when_a_capture_is_suspended() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    server.ask::<()>("SET page:1 x");
    for (option, signal) in [
        ("--monitor", Signal::TSTP),
        ("--monitor", Signal::STOP),
        ("--with-log", Signal::TTIN),
        ("--with-log", Signal::TTOU),
    ] {
        let place = Place::with("");
        let line = format!("capture {} --for 12s {option} --out keys", server.url());
        let mut job = start_as_job(&place, &line);
        wait_while_running(&mut job, "the log begins", || {
            has_client(&server, "flags=O")
        });
        server.ask::<()>("GET page:1");
        suspend(&job, signal);
        wait_until("the end of MONITOR", || !has_client(&server, "flags=O"));
        let ending = finish(job, option == "--with-log");
        let told = &ending.stderr;
        assert!(told.contains("because cachebench was suspended"), "{told}");
    }
}

#[test]
fn a_subscriber_to_the_messages_of_others_is_closed_when_a_run_is_suspended() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let place = Place::with(
        "{ keys: 1, phases: [ fan_out: { channels: 1, subscribers: 1, rate: 10/s, for: 10m } ] }",
    );
    let line = format!("run workload.yaml --target {} --out out", server.url());
    let mut job = start_as_job(&place, &line);
    let channels = || server.ask::<Vec<String>>("PUBSUB CHANNELS");
    wait_while_running(&mut job, "the subscription", || !channels().is_empty());
    let publish = format!("PUBLISH {} other", channels()[0]);
    // Nothing shows when the subscriber has read the message, so the run is suspended until it has.
    wait_until("the end of the subscription", || {
        kill_process(Pid::from_child(&job), Signal::CONT).unwrap();
        server.ask::<u64>(&publish);
        std::thread::sleep(std::time::Duration::from_millis(50));
        suspend(&job, Signal::TSTP);
        channels().is_empty()
    });
    finish(job, true).must_be(130, &["when cachebench was suspended"]);
}
