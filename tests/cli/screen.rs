//! Tests what a terminal of 80 × 24 characters shows during a command and after it.

use std::fs::{self, File};
use std::io::Read as _;
use std::os::fd::FromRawFd as _;
use std::path::Path;
use std::process::Command;
use std::ptr::null_mut;

pub(crate) fn command(folder: &Path, line: &str) -> Command {
    crate::common::wait::limit_blocking();
    let mut command = crate::common::verbose_cachebench();
    command.current_dir(folder).args(line.split(' '));
    command
        .env("TERM", "xterm")
        .env_remove("CI")
        .env_remove("GITHUB_STEP_SUMMARY");
    command
}

/// Returns all that a command writes to a terminal, without escape sequences.
fn on_terminal(folder: &Path, line: &str) -> String {
    anstream::adapter::strip_str(&sent_to_terminal(command(folder, line))).to_string()
}

pub(crate) fn sent_to_terminal(mut command: Command) -> String {
    let (mut ours, mut theirs) = (0, 0);
    let mut size = libc::winsize {
        ws_row: 24,
        ws_col: 80,
        ws_xpixel: 0,
        ws_ypixel: 0,
    };
    // SAFETY: the pointers are valid or null, and nothing else owns the new descriptors.
    let (mut ours, theirs) = unsafe {
        assert_eq!(
            libc::openpty(
                &raw mut ours,
                &raw mut theirs,
                null_mut(),
                null_mut(),
                &raw mut size
            ),
            0
        );
        for descriptor in [ours, theirs] {
            libc::fcntl(descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
        }
        (File::from_raw_fd(ours), File::from_raw_fd(theirs))
    };
    let mut child = command
        .stdout(theirs.try_clone().unwrap())
        .stderr(theirs)
        .spawn()
        .unwrap();
    // It holds the other end of the terminal open.
    drop(command);
    let mut written = Vec::new();
    // Linux reports the end of a terminal as an error.
    let _ = ours.read_to_end(&mut written);
    child.wait().unwrap();
    String::from_utf8_lossy(&written).into_owned()
}

/// Returns the words above the prompt that follows the output.
fn remaining(written: &str) -> String {
    let rows = written.lines().flat_map(|line| {
        let characters: Vec<char> = line.rsplit('\r').next().unwrap().chars().collect();
        let rows: Vec<String> = characters.chunks(80).map(String::from_iter).collect();
        if rows.is_empty() {
            vec![String::new()]
        } else {
            rows
        }
    });
    let rows: Vec<String> = rows.collect();
    words(&rows[rows.len().saturating_sub(23)..].join(" "))
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_answer_remains_on_the_screen_and_begins_piped_text() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let checks: Vec<String> = (1..25)
        .map(|limit| format!("mix.errors < {limit}"))
        .collect();
    let yaml = format!(
        "question: Is the answer still there?\nkeys: {{ count: 20 }}\nphases: [ save, mix: {{ count: 20, operations: get }} ]\nexpect: [ {}, mix.hits == 0 ]",
        checks.join(", ")
    );
    fs::write(folder.join("w.yaml"), yaml).unwrap();
    let run = on_terminal(folder, "run w.yaml --out a");
    assert!(run.lines().count() > 30, "{run}");
    assert!(
        remaining(&run).contains("Is the answer still there?"),
        "{run}"
    );
    assert!(
        remaining(&run).contains("See above for 1 failed expectation"),
        "{run}"
    );
    for line in [
        "report a",
        "compare a a --out c",
        "simulate w.yaml --out s",
        "gate a --baseline a --out g",
    ] {
        let piped = String::from_utf8(command(folder, line).output().unwrap().stdout).unwrap();
        let answer = words(piped.split("\n\n").next().unwrap());
        let screen = remaining(&on_terminal(folder, line));
        assert!(
            answer.len() > 20 && screen.contains(&answer),
            "{line}: no {answer:?} in {screen:?}"
        );
    }
}

#[test]
fn the_live_view_shows_events_and_the_time_left() {
    let folder = tempfile::tempdir().unwrap();
    let yaml = "
target: embedded-cluster
keys: { count: 10 }
phases: [ mix: { for: 1s, rate: 50/s, clients: 1, operations: get } ]
events: [ { phase: mix, at: 0s, restart: master 1 }, { phase: mix, at: 900ms, restart: master 2 } ]
";
    fs::write(folder.path().join("w.yaml"), yaml).unwrap();
    let written = on_terminal(folder.path(), "run w.yaml --out a");
    for said in ["about 1 s left; in ", "mix, at 0 s: restart master 1"] {
        assert!(written.contains(said), "no {said:?} in {written}");
    }
}
