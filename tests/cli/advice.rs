//! Follows the advice that a screen gives: a command line in it works, and an option in it is accepted and then no longer advised.

use std::fs;

use crate::tool::{Ending, Place};

const READS: &str = "keys: { count: 2000 }\nvalues: 1kb\ntarget: { embedded: { nominal_rate: 100/s } }\n\
    phases: [ read: { keys: zipfian, count: 4000, on_miss: set } ]";

/// Returns what stands between backticks on the screen of a command that must succeed.
fn advice(place: &Place, words: &[String]) -> Vec<String> {
    let mut command = place.command("");
    let ending = Ending::of(command.args(words).env_remove("CACHEBENCH_VERBOSE"));
    ending.must_be(0, &[]);
    let screen = ending
        .stdout
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    screen
        .split('`')
        .skip(1)
        .step_by(2)
        .map(str::to_owned)
        .collect()
}

fn words(line: &str) -> Vec<String> {
    shlex::split(line).expect(line)
}

/// Adds `option` to a command line. A memory model takes the place of the one that the line had.
fn with_option(line: &[String], option: &str) -> Vec<String> {
    let option = words(option);
    let mut line = line.to_vec();
    if option[0] == "--memory-like"
        && let Some(place) = line.iter().position(|word| *word == option[0])
    {
        line.drain(place..place + 2);
    }
    [line, option].concat()
}

#[test]
fn an_advised_option_is_accepted_and_not_advised_again() {
    let place = Place::with(READS);
    let keys: String = (0..3000)
        .map(|index| format!("item:{},500\n", index * 7919 % (1 + index % 300)))
        .collect();
    fs::write(place.folder().join("keys.csv"), format!("key,size\n{keys}")).unwrap();
    fs::write(
        place.folder().join("writes.yaml"),
        "keys: 100\nphases: [ save ]",
    )
    .unwrap();
    for line in [
        "simulate workload.yaml --capacity 200kb,400kb --memory-like embedded",
        "simulate workload.yaml --objective hit_ratio>=50% --memory-like payload",
        "simulate keys.csv --capacity 20kb,40kb --memory-like payload",
        "simulate writes.yaml",
        "simulate --keys 10k --capacity 2mb",
        "plan keys.csv --traffic 2x --rate 1k/s --growth *=same",
        "plan black_friday --traffic 6x --database-limit 8k/s --growth session:*=per_visitor",
    ] {
        let given = words(line);
        let mut options = advice(&place, &given);
        options.retain(|span| span.starts_with("--") && span.contains(' '));
        assert!(!options.is_empty(), "{line} has no advice to follow");
        for option in options {
            let again = advice(&place, &with_option(&given, &option));
            assert!(
                !again.contains(&option),
                "{line} {option} advises that again"
            );
        }
    }
}

#[test]
fn the_lines_that_a_comparison_prints_work() {
    let place = Place::with(READS);
    place.must_end(0, "run workload.yaml --capacity 500 --out a");
    place.must_end(0, "run workload.yaml --capacity 503 --out b");
    let printed = advice(&place, &words("compare a b"));
    let lines: Vec<_> = printed
        .iter()
        .filter_map(|span| span.strip_prefix("cachebench "))
        .collect();
    assert_eq!(lines.len(), 1, "{printed:?}");
    // The larger cache takes more memory, so the gate fails.
    place.must_end(3, lines[0]);
}

#[test]
fn the_line_that_a_plan_prints_is_accepted() {
    let place = Place::with(
        "keys: { items: { count: 200, rate: 20/s, ttl: 1s } }\nphases: [ traffic: { for: 2s } ]",
    );
    let printed = advice(
        &place,
        &words("plan workload.yaml --traffic 2x --policy allkeys-lru --out sale"),
    );
    let line = printed
        .iter()
        .find_map(|span| span.strip_prefix("cachebench "))
        .unwrap();
    assert!(line.ends_with("--target redis://HOST"), "{line}");
    // The sale itself takes minutes.
    advice(
        &place,
        &words(&line.replace("redis://HOST", "embedded --print-workload")),
    );
}
