//! What cachebench prints without `--verbose`. `answers.rs` calls [`must_fit`] for every example.

use std::fs;
use std::path::Path;

use cachebench_files::write::write_recording;
use cachebench_model::recording::records::Recording;

use crate::screen::{command, sent_to_terminal};
use crate::tool::Place;

/// Returns what remains of stdout and stderr in a terminal of 80 columns, with the lines that have scrolled away.
fn remaining(folder: &Path, line: &str) -> String {
    let mut command = command(folder, line);
    command.env_remove("CACHEBENCH_VERBOSE");
    let sent = sent_to_terminal(command).replace("\r\n", "\n");
    let mut pieces = sent.split('\r');
    let mut text = pieces.next().unwrap().to_owned();
    // A live view returns to its first line, and replaces all from there.
    for piece in pieces {
        let up = piece
            .strip_prefix("\x1b[")
            .and_then(|rest| rest.split_once('A')?.0.parse().ok());
        let start = text
            .rmatch_indices('\n')
            .nth(up.unwrap_or(0))
            .map_or(0, |(at, _)| at + 1);
        text.replace_range(start.., piece);
    }
    anstream::adapter::strip_str(&text).to_string()
}

#[track_caller]
fn one_screen(folder: &Path, line: &str) -> String {
    let text = remaining(folder, line);
    println!("$ cachebench {line}\n{text}");
    assert!(text.lines().count() <= 24);
    assert!(text.lines().all(|line| line.chars().count() <= 80));
    assert!(!text.contains('…'));
    let page = text
        .lines()
        .last()
        .unwrap()
        .strip_prefix("Report: ")
        .unwrap();
    assert!(folder.join(page).is_file());
    text
}

#[track_caller]
fn has(text: &str, parts: &[&str]) {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part), "no {part:?} in\n{text}");
    }
}

pub(crate) fn must_fit(recording: &Recording) {
    let folder = tempfile::tempdir().unwrap();
    write_recording(recording, folder.path()).unwrap();
    has(
        &one_screen(folder.path(), "report ."),
        &[&recording.first_plan().question],
    );
}

#[test]
fn a_run_leaves_one_screen_and_counts_what_has_no_room() {
    let checks: Vec<String> = (1..=30)
        .map(|least| format!("read.errors > {least}"))
        .collect();
    let place = Place::with(&format!(
        "question: Does it fit?\ntarget: {{ embedded: {{ memory-like: none, clock: virtual, maxmemory: 500kb }} }}\nkeys: {{ count: 100 }}\n\
         values: {{ fixed: 10kb }}\nphases: [ save, read ]\nexpect: [ read.hits > 0, {} ]",
        checks.join(", ")
    ));
    let text = one_screen(place.folder(), "run workload.yaml --out a");
    assert!(text.starts_with("Does it fit?\n"));
    let hidden = format!(
        "adds {} unmet expectations",
        30 - text.matches("✗ read").count()
    );
    has(
        &text,
        &[
            "✗ read.errors > 1 ",
            "warning: the server was full",
            "1 of 31 expectations met",
            &hidden,
        ],
    );
    one_screen(place.folder(), "simulate workload.yaml --out s");
    let whole = remaining(place.folder(), "run workload.yaml --out a --verbose");
    has(
        &whole,
        &[
            "server: ",
            "✓ read.hits > 0",
            "✗ read.errors > 30",
            "recording.json",
        ],
    );
}

#[test]
fn a_long_name_stays_whole() {
    let name = "the_phase_in_which_the_visitors_come_back_for_the_sale";
    let place = Place::with(&format!(
        "keys: {{ count: 5 }}\nphases: [ save, read: {{ name: {name} }} ]"
    ));
    let text = remaining(
        place.folder(),
        "run workload.yaml --out a --verbose --quiet",
    );
    assert!(text.lines().any(|line| line == name), "{text}");
}

#[test]
fn a_plan_has_its_order_and_what_to_do_on_one_screen() {
    let place = Place::with("");
    let row = |at: u32| {
        format!(
            "{},key:{},8,90000,1,get,0\n",
            at / 10,
            at * 7919 % (1 + at % 200)
        )
    };
    fs::write(
        place.folder().join("keys.csv"),
        (1..4000).map(row).collect::<String>(),
    )
    .unwrap();
    let text = one_screen(
        place.folder(),
        "plan keys.csv --traffic 4x --rate 20k/s --growth *=same --out p",
    );
    has(
        &text,
        &[
            "1 master + 1 replica of 1 GiB",
            "20k/s today",
            "Set `maxmemory",
            "run p/sale.yaml",
        ],
    );
}

#[test]
fn the_flood_shows_its_survivors_and_no_latencies() {
    let place = Place::with("");
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("reports/example/recording.json");
    fs::copy(example, place.folder().join("recording.json")).unwrap();
    // Without eviction, the first 6,001 of 10,000 keys stay.
    let screen = one_screen(place.folder(), "report .");
    has(
        &screen,
        &["3,999 ▇▇▇▇▇▇▁···", "risk: volatile-ttl and noeviction"],
    );
    assert!(!screen.contains("p99"), "{screen}");
}
