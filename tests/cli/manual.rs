//! Runs the commands that the README and the manual show with their output, each page in an empty folder.
//!
//! A block marked `console` has commands after `$ `, each followed by what it prints. A line with only `…` marks omitted output, and
//! `# exit code 3` after a command gives its exit code. "Save this as `NAME`" writes the next block to that file.
//!
//! After an intended change, renew the output with `UPDATE_DOCS=1 cargo test --test cli manual::`, and read the difference.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::common::{Kind, Server, program_or_skip};
use crate::tool::{Ending, Place};

/// Stands before a block whose figures depend on the machine or on chance. Only the words of its lines are compared.
const VARIES: &str = "<!-- The figures vary. -->";
const SAVE: &str = "Save this as `";
const OMISSION: &str = "…";
const UNITS: [&str; 9] = ["ns", "µs", "ms", "s", "min", "B", "KiB", "MiB", "GiB"];

/// The files that the pages take from the reader's own system, and the fixtures that stand in for them.
const INPUTS: [(&str, &str); 4] = [
    ("keys.json", "sizing/watch.json.xz"),
    ("main.trace", "suites/sidekiq-main.trace"),
    ("new.trace", "suites/sidekiq-planted.trace"),
    ("suite.trace", "suites/node-main.trace"),
];

#[test]
fn the_commands_of_the_readme_print_what_it_shows() {
    check("README.md", "");
}

#[test]
fn the_commands_of_guides_to_sizes_and_gates_print_what_they_show() {
    let guides = "installing results workloads replay eviction-policies tuning fates todays-cache capacity-planning gates \
        application-gates embedded-server";
    for guide in guides.split_whitespace() {
        check(&format!("docs/{guide}.md"), "");
    }
}

#[test]
fn the_commands_of_guides_to_speed_and_failures_print_what_they_show() {
    for guide in "tutorial commands caching-a-database clusters sharding-and-sentinel".split(' ') {
        check(&format!("docs/{guide}.md"), "");
    }
}

#[test]
fn the_commands_of_guides_to_speed_on_real_servers_print_what_they_show() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let host = format!("127.0.0.1:{}", server.port);
    check("docs/measuring.md", &host);
    check("docs/external-servers.md", &host);
    if program_or_skip("memcached", "memcached").is_some() {
        check("docs/memcached.md", &host);
    }
}

/// Runs the commands of a page, with `host` in the place of `HOST`.
fn check(page: &str, host: &str) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let text = fs::read_to_string(root.join(page)).unwrap();
    let place = Place::with("");
    for (name, fixture) in INPUTS {
        let fixture = root.join("tests/fixtures").join(fixture);
        fs::copy(fixture, place.folder().join(name)).unwrap();
    }
    assert!(text.contains("```console\n$ "), "{page} shows no command");

    let mut parts: Vec<_> = text.split("```").map(str::to_owned).collect();
    for block in (1..parts.len()).step_by(2) {
        let before: Vec<_> = parts[block - 1].split_whitespace().collect();
        let before = before.join(" ");
        let (language, content) = parts[block].split_once('\n').unwrap();
        if let Some((_, rest)) = before.rsplit_once(SAVE) {
            let name = rest.split('`').next().unwrap();
            let example = root.join("workloads").join(name);
            assert!(!example.exists(), "{name} is also an example");
            let file = place.folder().join(name);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, content).unwrap();
        } else if language == "console" {
            let renewed = run_block(content, before.ends_with(VARIES), &place, host);
            parts[block] = format!("console\n{renewed}");
        }
    }

    let renewed = parts.join("```");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(root.join(page), renewed).unwrap();
    } else {
        let mut lines = text.lines().zip(renewed.lines());
        let difference = lines.find(|(shown, printed)| shown != printed);
        assert_eq!(difference, None, "{page} should be:\n{renewed}");
    }
}

/// Returns the block with the actual output of each command whose shown output does not match it.
fn run_block(block: &str, varies: bool, place: &Place, host: &str) -> String {
    let mut renewed = String::new();
    for step in format!("\n{}", block.trim_end()).split("\n$ ").skip(1) {
        let (line, shown) = step.split_once('\n').unwrap_or((step, ""));
        let printed = run(&line.replace("HOST", host), place);
        let is_right = if varies {
            has_the_words_of(&printed, shown)
        } else {
            matches(&stable_lines(shown), &stable_lines(&printed))
        };
        let output = if is_right { shown } else { &printed };
        renewed += format!("$ {line}\n{output}").trim_end();
        renewed += "\n";
    }
    renewed
}

fn run(line: &str, place: &Place) -> String {
    let code = line.split_once("# exit code ").map_or("0", |parts| parts.1);
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &line.replacen("cachebench", "\"$0\"", 1)])
        .arg(place.command("").get_program())
        .current_dir(place.folder())
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| name == "PATH" || name == "TMPDIR"));
    let ending = Ending::of(&mut shell);
    ending.must_be(code.parse().unwrap(), &[]);
    ending.stdout
}

/// Returns the lines without what differs in every run: the time of day, and the number of warnings, which a busy machine raises.
fn stable_lines(text: &str) -> Vec<String> {
    let lines = text.trim_end().lines().map(|line| {
        let line = line.split("--verbose adds").next().unwrap_or(line);
        if line.contains("reports/") || line.contains(" UTC") {
            line.replace(|c: char| c.is_ascii_digit() || c == '-', "")
        } else {
            line.to_owned()
        }
    });
    lines.collect()
}

fn matches(shown: &[String], printed: &[String]) -> bool {
    match shown.split_first() {
        None => printed.is_empty(),
        Some((first, rest)) if first == OMISSION => {
            (0..=printed.len()).any(|omitted| matches(rest, &printed[omitted..]))
        }
        Some((first, rest)) => printed.first() == Some(first) && matches(rest, &printed[1..]),
    }
}

/// Whether the words of each shown line are printed, in the order of the lines. Figures of another width move the ends of lines.
fn has_the_words_of(printed: &str, shown: &str) -> bool {
    let printed = words(printed);
    let mut rest = printed.as_str();
    let found = stable_lines(shown).iter().all(|line| {
        let after = rest.split_once(&words(line));
        after.map(|(_, after)| rest = after).is_some()
    });
    found && !shown.is_empty()
}

/// Leaves out numbers, units, bars and paths.
fn words(text: &str) -> String {
    let words = text.split_whitespace().filter(|word| {
        let letters = word.trim_matches(|c: char| !c.is_alphanumeric());
        let is_figure = word.contains(|c: char| c.is_ascii_digit()) || UNITS.contains(&letters);
        !letters.is_empty() && !is_figure && !word.starts_with("reports/")
    });
    words.collect::<Vec<_>>().join(" ")
}

#[test]
fn only_a_marked_omission_stands_for_further_lines() {
    let is_right = |shown| matches(&stable_lines(shown), &stable_lines("a\n70%\nc"));
    assert!(is_right("a\n70%\nc") && is_right("a\n…") && is_right("…\n70%\n…"));
    assert!(!is_right("a\n70%") && !is_right("a\n71%\n…") && !is_right(""));
}

#[test]
fn varying_output_must_have_the_shown_words() {
    let printed = "The p99 was 1.2 ms. It\nfailed.";
    assert!(has_the_words_of(printed, "The p99 was 390 µs.\nIt failed."));
    assert!(!has_the_words_of(printed, "The p99 is 390 µs."));
    assert!(!has_the_words_of(printed, "It failed.\nThe p99"));
    assert!(!has_the_words_of(printed, ""));
}
