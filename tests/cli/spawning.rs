//! Programs that `spawn:` starts with arguments or through a script. The rules for their arguments have unit tests.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use crate::common::wait::wait_until;
use crate::common::{Kind, program_or_skip};
use crate::tool::{Ending, Place};

/// The script passes its first argument as the port, and notes it in the file that `PORTS` names.
fn with_script(phase: &str, line: &str) -> Option<Place> {
    let redis = program_or_skip(Kind::Redis.name(), "start scripts")?;
    let place = Place::with(&format!(
        "target: {{ spawn: {{ program: ./start, args: ['{{port}}'], env: {{ PORTS: ./ports }} }} }}\nkeys: 9\nphases: [ {phase} ]"
    ));
    let line = line.replace(
        "SERVER",
        &format!("'{}' --save '' --port \"$1\"", redis.display()),
    );
    let script = place.folder().join("start");
    std::fs::write(
        &script,
        format!("#!/bin/sh\necho \"$1\" >>\"$PORTS\"\n{line}\n"),
    )
    .unwrap();
    std::fs::set_permissions(script, std::fs::Permissions::from_mode(0o755)).unwrap();
    Some(place)
}

fn listening(place: &Place) -> usize {
    let ports = std::fs::read_to_string(place.folder().join("ports")).unwrap_or_default();
    let connections = ports
        .lines()
        .filter_map(|port| std::net::TcpStream::connect(format!("127.0.0.1:{port}")).ok());
    connections.count()
}

fn scripts() -> Vec<&'static str> {
    let mut lines = vec!["SERVER & wait", "SERVER &"];
    if cfg!(target_os = "linux") {
        lines.push("SERVER --daemonize yes --pidfile pid; sleep 600");
    }
    lines
}

#[test]
fn the_server_of_a_script_is_measured_and_ends_with_the_run() {
    for line in scripts() {
        let Some(place) = with_script("mix: { operations: get, count: 2000 }", line) else {
            return;
        };
        place.must_end(
            0,
            "run workload.yaml --out out --quiet --set expect=[mix.cpu_per_request>200ns]",
        );
        assert_eq!(
            (place.text("ports").lines().count(), listening(&place)),
            (1, 0),
            "{line}"
        );
    }
}

#[test]
fn the_server_of_a_script_ends_when_cachebench_is_killed() {
    for line in scripts() {
        let Some(place) = with_script("mix: { operations: get, rate: 10/s, for: 1h }", line) else {
            return;
        };
        let mut command = place.command("run workload.yaml --out out --quiet");
        let mut run = command
            .env("TMPDIR", place.folder())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        wait_until("the server listens", || listening(&place) == 1);
        run.kill().unwrap();
        run.wait().unwrap();
        wait_until("the server has ended", || listening(&place) == 0);
    }
}

#[test]
fn a_failed_start_shows_the_command_and_its_output_but_no_password() {
    let place = Place::with("keys: 9\nphases: [ save ]");
    let target = "spawn:API_TOKEN=hunter2 sh -c 'echo no such option; exit 7' {port}";
    let ending = Ending::of(place.run().args(["--target", target]));
    ending.must_be(
        1,
        &["exit status: 7", "sh -c 'echo no such option; exit 7' 1"],
    );
    assert_eq!(
        ending.stderr.matches("no such option").count(),
        2,
        "{}",
        ending.stderr
    );
    assert!(!ending.stderr.contains("hunter2"), "{}", ending.stderr);
}

#[test]
fn no_result_has_the_value_of_a_variable_or_a_key() {
    let Some(place) = with_script("save", "exec SERVER") else {
        return;
    };
    let mut gate = place.command("gate workload.yaml --metric memory --tolerance memory=9mb --pair 2ms --warm-up 2ms --out out --markdown out/comment.md");
    for (option, secret) in [("--baseline", "hush1"), ("--candidate", "hush2")] {
        gate.args([
            option,
            &format!("spawn:SERIAL={secret} ./start {{port}} --api-key hush3 --user ann on >hush4"),
        ]);
    }
    let ending = Ending::of(&mut gate);
    ending.must_be(0, &[]);
    let files = [
        "comment.md",
        "gate.json",
        "gate.html",
        "recording.json",
        "report.html",
    ]
    .map(|name| place.text(&format!("out/{name}")));
    for text in files.iter().chain([&ending.stdout, &ending.stderr]) {
        assert!(!text.contains("hush"), "{text}");
    }
    assert_eq!(place.json("out/gate.json")["settings"][0]["what"], "SERIAL");
}

/// The test is the engine: it starts the server for the script, which can only send signals to it.
#[test]
fn the_server_behind_a_launcher_is_asked_to_end_and_reports_its_own_cpu_time() {
    for (on_signal, remains) in [(r#"kill "$(cat "$PORTS.pid")""#, false), ("true", true)] {
        let script = format!("trap '{on_signal}; exit' TERM; sleep 600 & wait");
        let Some(place) = with_script("mix: { operations: get, count: 2000 }", &script) else {
            return;
        };
        let mut command =
            place.command("run workload.yaml --out out --set expect=[mix.cpu_per_request>1us]");
        let run = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let port = || std::fs::read_to_string(place.folder().join("ports")).unwrap_or_default();
        wait_until("the script has a port", || port().ends_with('\n'));
        let mut server = std::process::Command::new(Kind::Redis.name());
        server.args([
            "--bind",
            "127.0.0.1",
            "--save",
            "",
            "--pidfile",
            "ports.pid",
            "--port",
            port().trim(),
        ]);
        let mut server = server
            .current_dir(place.folder())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let ending = Ending::from(run.wait_with_output().unwrap());
        let left = listening(&place);
        server.kill().and(server.wait()).unwrap();
        ending.must_be(0, &[]);
        assert_eq!(
            (left, ending.stderr.contains("still answers")),
            (usize::from(remains), remains)
        );
    }
}
