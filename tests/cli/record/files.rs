//! Tests the files of traces: earlier ones, damaged ones, and those on a disk that is full or accepts nothing.

use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::process::Command;

use rustix::process::Signal;

use super::{Proxy, ask, lines};
use crate::common::wait::wait_until;
use crate::tool::{Ending, Place, through};

const FIXTURE: &[u8] = include_bytes!("../../fixtures/trace_1/shop.trace");

#[test]
fn a_trace_of_the_first_version_opens_whole() {
    let place = Place::with("");
    fs::write(place.folder().join("shop.trace"), FIXTURE).unwrap();
    let shown = place.must_end(0, "record --show shop.trace");
    assert_eq!(
        shown.stdout,
        include_str!("../../fixtures/trace_1/shop.jsonl")
    );
    assert_eq!(shown.stderr, "");
    place.must_end(0, "check shop.trace");
}

#[test]
fn a_cut_trace_is_read_and_a_damaged_or_newer_one_is_refused() {
    let place = Place::with("");
    let show = |bytes: &[u8]| {
        fs::write(place.folder().join("t"), bytes).unwrap();
        Ending::of(&mut place.command("record --show t"))
    };
    let (whole, cut) = (show(FIXTURE).stdout, show(&FIXTURE[..FIXTURE.len() - 150]));
    cut.must_be(0, &["it is cut off"]);
    assert!(
        cut.stdout.lines().count() >= 20 && whole.starts_with(&cut.stdout) && whole != cut.stdout
    );
    let changed = |place: usize, byte: u8| {
        let mut bytes = FIXTURE.to_vec();
        bytes[place] = byte;
        show(&bytes)
    };
    changed(17, b'2').must_be(2, &["cachebench.trace/2", "install a newer cachebench"]);
    changed(19, b'!').must_be(2, &["the header of the trace is damaged"]);
    let last = FIXTURE.len() - 20;
    changed(last, !FIXTURE[last]).must_be(2, &["the trace is damaged", "head -c"]);
    show(&FIXTURE.repeat(2)).must_be(2, &["cannot be joined"]);
}

#[test]
fn a_lost_repeated_or_moved_block_is_told() {
    let mut proxy = Proxy::start("");
    for count in 1..=3 {
        ask(&mut proxy.connect(), "GET a", "-1\r\n");
        wait_until("the block is in the file", || {
            lines(&proxy.place, "t.trace").len() == count
        });
    }
    proxy.finish();
    let place = &proxy.place;
    assert_eq!(place.must_end(0, "record --show t.trace").stderr, "");
    let file = fs::read(place.folder().join("t.trace")).unwrap();
    let mut rest = file.splitn(3, |byte| *byte == b'\n').last().unwrap();
    let mut parts = vec![&file[..file.len() - rest.len()]];
    while let Some(length) = rest.first_chunk() {
        parts.push(
            rest.split_off(..8 + u32::from_le_bytes(*length) as usize)
                .unwrap(),
        );
    }
    let lacks = "it lacks 1 of its 4 blocks";
    for (order, told) in [
        (&[0, 1, 2, 2, 3, 4][..], "repeated"),
        (&[0, 2, 1, 3, 4], "another order"),
        (&[0, 2, 3, 4], lacks),
        (&[0, 1, 3, 4], lacks),
    ] {
        let changed: Vec<_> = order.iter().map(|index| parts[*index]).collect();
        fs::write(place.folder().join("bad.trace"), changed.concat()).unwrap();
        place
            .must_end(0, "record --show bad.trace")
            .must_be(0, &[told]);
    }
    fs::write(
        place.workload(),
        "phases: [ replay: { file: bad.trace, format: monitor, on_miss: nothing, limit: 1, speed: as_fast_as_possible } ]",
    )
    .unwrap();
    for line in [
        "check workload.yaml",
        "run workload.yaml --out run",
        "simulate workload.yaml --capacity 1 --out simulated",
        "gate bad.trace --baseline t.trace",
        "gate run --baseline run",
        "gate simulated --baseline simulated",
    ] {
        let ending = Ending::of(&mut place.command(line));
        assert_eq!(
            ending.stdout.starts_with("INCONCLUSIVE"),
            line.starts_with("gate"),
            "{line}: {}",
            ending.stdout
        );
        let text = ending.stdout + &ending.stderr;
        assert!(
            text.split_whitespace()
                .collect::<Vec<_>>()
                .join(" ")
                .contains(lacks),
            "{line}: {text}"
        );
    }
}

#[test]
fn a_killed_proxy_leaves_its_commands_and_no_file_is_lost() {
    let mut proxy = Proxy::start("");
    ask(&mut proxy.connect(), "GET first", "-1\r\n");
    wait_until("the command is in the file", || {
        !lines(&proxy.place, "t.trace").is_empty()
    });
    let second = proxy.place.must_end(1, "record --out t.trace -- true");
    second.must_be(1, &["another recording is writing"]);
    let second = proxy
        .place
        .must_end(1, &format!("record --out u.trace --listen {}", proxy.port));
    second.must_be(1, &["choose another port"]);
    proxy.stop(Signal::KILL);
    let place = &proxy.place;
    assert!(!place.folder().join("u.trace").exists());
    let again = place.must_end(0, "record --out t.trace --listen 0 --for 10ms");
    again.must_be(0, &["The earlier trace is now t.trace.1"]);
    assert_eq!(lines(place, "t.trace.1"), ["GET first -> nil"]);
    place
        .must_end(2, "record --out log -- true")
        .must_be(2, &["is not a trace"]);
    assert!(place.text("log").contains("Recording the traffic"));
}

/// Sends commands whose names cannot be compressed, 1 kB each, and checks that all are answered.
fn send_random_names(proxy: &Proxy, count: usize) {
    let (mut client, mut name) = (proxy.connect(), [0; 1000]);
    let mut random = File::open("/dev/urandom").unwrap();
    let mut commands = Vec::new();
    for _ in 0..count {
        random.read_exact(&mut name).unwrap();
        commands.extend([b"*2\r\n$3\r\nGET\r\n$1000\r\n", &name[..], b"\r\n"].concat());
    }
    client.write_all(&commands).unwrap();
    assert_eq!(
        ask(&mut client, "PING", "PONG\r\n"),
        "$-1\r\n".repeat(count) + "+PONG\r\n"
    );
}

#[test]
fn a_full_disk_leaves_a_gap_and_does_not_harm_the_application() {
    let limited = |command| {
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"ulimit -f 64; exec "$@""#, "sh"]);
        through(shell, &command)
    };
    let mut proxy = Proxy::start_in(Place::with(""), "", limited);
    send_random_names(&proxy, 200);
    proxy.wait_for("cannot write the trace");
    let ending = proxy.stop(Signal::TERM);
    let shown = proxy.place.must_end(0, "record --show t.trace");
    let missing = 201 - shown.stdout.lines().count();
    ending.must_be(
        1,
        &[&format!("{missing} of 201 commands could not be written")],
    );
    shown.must_be(
        0,
        &[&format!(
            "incomplete: {missing} of the commands could not be stored;"
        )],
    );
}

#[test]
fn a_disk_that_accepts_nothing_does_not_stop_the_application() {
    let place = Place::with("");
    let pipe = place.folder().join("t.trace");
    assert!(
        Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    let _unread = File::options().read(true).write(true).open(&pipe).unwrap();
    let mut proxy = Proxy::start_in(place, "", |command| command);
    send_random_names(&proxy, 1500);
    proxy
        .stop(Signal::TERM)
        .must_be(1, &["of 1,501 commands could not be written"]);
}
