//! Tests that the names of users and the ids of sessions stay out of hashed traces and of reports.

use std::fs;

use rustix::process::Signal;

use super::{Proxy, ask, contents};
use crate::tool::{Ending, Place};

const SECRET: &str = "a secret of many bytes";

/// Records `commands` for each number below 12 in place of `#` into `file` in the folder of `place`.
fn record(place: &Place, file: &str, options: &str, commands: &str) -> Ending {
    let options = format!("--hash-names {options}");
    let mut proxy = Proxy::start_in(Place::with(""), &options, |mut command| {
        command.env("SECRET", SECRET);
        command
    });
    let mut stream = proxy.connect();
    for number in 0..12 {
        for command in commands.replace('#', &number.to_string()).split("; ") {
            ask(&mut stream, &format!("{command}; PING"), "+PONG\r\n");
        }
    }
    let ending = proxy.stop(Signal::TERM);
    ending.must_be(0, &[]);
    let trace = proxy.place.folder().join("t.trace");
    fs::copy(trace, place.folder().join(file)).unwrap();
    ending
}

#[test]
fn only_listed_words_stay_readable() {
    let place = Place::with("");
    let commands = "SET inbox:quillon:# a; SET marzuki:cart:# a; SET veldrin:cart:# a; HSET inbox:all osmara a; PUBLISH chat:tibbeck:# a; \
                    CLIENT SETNAME yarrow; EVAL return 1 inbox:pendrel lumira";
    let words = "cart chat inbox quillon marzuki veldrin osmara tibbeck yarrow pendrel lumira";
    for (options, listed, readable) in [
        ("", "readable: chat,inbox.", "chat inbox"),
        (
            "--keep-words inbox,cart",
            "readable: cart,inbox.",
            "cart inbox",
        ),
        ("--keep-words=", "All words in key names are hashed", ""),
    ] {
        record(&place, "t.trace", options, commands).must_be(0, &[listed]);
        let shown = place.must_end(0, "record --show t.trace").stdout;
        let all = contents(&place, "t.trace") + &shown;
        let found: Vec<_> = words.split(' ').filter(|word| all.contains(word)).collect();
        assert_eq!(found.join(" "), readable, "{options}");
    }
}

#[test]
fn hashed_traces_are_compared_whatever_words_they_have_kept() {
    let place = Place::with("");
    let good =
        "SET user:#:cart a EX 600; GET user:#:cart; SET user:#:history a EX 60; GET user:#:history";
    let bad = good.replace(" EX 600", "");
    let same = "--hash-key-env SECRET";
    let more = format!("{same} --keep-words cart");
    for (baseline, candidate, pattern) in [
        ("", "", "user:*:xxxx"),
        (same, more.as_str(), "user:*:cart"),
    ] {
        record(&place, "old.trace", baseline, good);
        record(&place, "good.trace", candidate, good);
        record(&place, "bad.trace", candidate, &bad);
        let passed = place.must_end(0, "gate good.trace --baseline old.trace");
        assert_eq!(passed.stderr.contains("same secret"), baseline.is_empty());
        let failed = place.must_end(3, "gate bad.trace --baseline old.trace");
        assert!(failed.stdout.contains(pattern), "{}", failed.stdout);
    }
}

#[test]
fn results_have_whole_ids_only_on_request() {
    const ID: &str = "Zq8LmW3xTb7RkV2nYc5HdJ9f";
    let place = Place::with("");
    let log = format!(
        "1700000000.1 [0 127.0.0.1:5000] \"SET\" \"sess:{ID}\" \"v\"\n1700000000.2 [0 127.0.0.1:5000] \"GET\" \"sess:{ID}\"\n"
    );
    fs::write(place.folder().join("log.txt"), &log).unwrap();
    let results = |line: &str, out: &str| {
        let ending = place.must_end(0, &format!("{line} --out {out}"));
        let files = glob::glob(&format!("{}/{out}/**/*.*", place.folder().display())).unwrap();
        let files: String = files
            .map(|file| String::from_utf8_lossy(&fs::read(file.unwrap()).unwrap()).into_owned())
            .collect();
        ending.stdout + &ending.stderr + &files
    };
    for (index, line) in [
        "simulate log.txt --capacity 20 --output-format json",
        "run log.txt",
        "report log.txt --output-format markdown",
        "report short0",
        "report whole0",
    ]
    .into_iter()
    .enumerate()
    {
        let short = results(line, &format!("short{index}"));
        assert!(
            short.contains("sess:Zq8L…") && !short.contains(ID),
            "{line}"
        );
        let whole = results(&format!("{line} --show-names"), &format!("whole{index}"));
        assert!(whole.contains(ID), "{line}");
    }
    let gate = "gate log.txt --baseline log.txt --junit gate/a.xml --markdown gate/a.md";
    assert!(!results(gate, "gate").contains(ID));
    // Text after the end of a log would be skipped, so the log goes on after the damaged line.
    let later = log.replace("1700000000", "1700000001");
    let damaged = format!("{log}\"GET\" \"sess:{ID}\"\n{later}");
    fs::write(place.folder().join("log.txt"), damaged).unwrap();
    place
        .must_end(2, "report log.txt")
        .must_be(2, &["sess:Zq8L…"]);
    fs::remove_file(place.folder().join("log.txt")).unwrap();
    let without_trace = place.must_end(0, "report short0 --show-names");
    without_trace.must_be(0, &["stay shortened"]);
}
