//! The sentence, the tiles and the first table of a run have the same figures, and these follow from the structure of its workload.

use std::collections::BTreeSet;

use cachebench_model::plan::{ClockKind, Target};
use cachebench_model::recording::records::Recording;
use cachebench_report as report;
use cachebench_report::Figures;

use crate::answer_kinds::{output, run};
use crate::tool::{Ending, cachebench};

/// A number after these words is a setting, a name or a remark on the machine.
const NO_RESULT: [&str; 15] = [
    "size gives",
    "For",
    "objective of",
    "above",
    "within",
    "oldest of only",
    "busiest of",
    "master",
    "Master",
    "with",
    "with all",
    "scheduled",
    "pause of",
    ">=",
    "each of the",
];

fn numbers(text: &str) -> BTreeSet<String> {
    let mut before = String::new();
    let mut found = BTreeSet::new();
    for word in text.split(|one: char| one.is_whitespace() || "|()/\\".contains(one)) {
        if word.starts_with(|one: char| one.is_ascii_digit())
            && !NO_RESULT.iter().any(|one| before.ends_with(one))
        {
            found.insert(word.trim_end_matches(['.', ',', ';', ':']).to_owned());
        }
        before = before + " " + word;
    }
    found
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let rest = text.split_once(start).map_or("", |(_, rest)| rest);
    rest.split(end).next().unwrap()
}

/// A table with one column has no gap in its heading, only a figure below it.
fn is_table(block: &str) -> bool {
    let (heading, rows) = block.split_once('\n').unwrap_or((block, ""));
    let is_one_figure =
        rows.starts_with(|c: char| c.is_ascii_digit()) && rows.split_whitespace().count() <= 2;
    heading.contains("  ") || is_one_figure && !rows.ends_with('.')
}

#[test]
fn a_table_is_told_from_sentences() {
    assert!(is_table("p50  p99\n1 ms  2 ms") && is_table("peak memory\n950 KiB"));
    assert!(!is_table("The peak memory was\n950 KiB.") && !is_table("One line."));
}

pub(crate) fn answer(recording: &Recording) -> String {
    Figures::new(recording).answer
}

/// Finds each figure of the answer and of the tiles in the first table of each format.
pub(crate) fn must_agree(recording: &Recording) {
    let figures = Figures::new(recording);
    let mut asked = recording.clone();
    for question in [
        "",
        "How slow?",
        "Which keys survive?",
        "How much memory?",
        "How many hits?",
        "How evenly?",
    ] {
        for own in asked.experiment.plans_mut() {
            question.clone_into(&mut own.question);
        }
        assert_eq!(answer(&asked), figures.answer);
    }
    let folder = tempfile::tempdir().unwrap();
    let file = cachebench_files::write::write_recording(recording, folder.path()).unwrap();
    let markdown = Ending::of(
        cachebench()
            .arg("report")
            .arg(file)
            .arg("--out")
            .arg(folder.path())
            .args(["--output-format", "markdown"]),
    );
    let page = std::fs::read_to_string(folder.path().join(report::PAGE_FILE)).unwrap();
    let text = report::text::summary(recording, &figures, 80);
    let text = anstream::adapter::strip_str(&text).to_string();
    let tables = [
        text.split("\n\n")
            .find(|block| is_table(block))
            .unwrap()
            .to_owned(),
        between(&page, "<table", "</table>").replace(['<', '>'], "|"),
        between(&markdown.stdout, "\n|", "\n\n").to_owned(),
    ];
    // Names and expectations are quoted from the workload, and are no results.
    let quotes = ['\u{201c}', '\u{201d}', '`'];
    let unquoted = figures.answer.split(quotes).step_by(2);
    let told = recording
        .variants
        .iter()
        .fold(unquoted.collect::<String>(), |told, one| {
            told.replace(&one.label, "it")
        });
    let tiles = between(&page, "<dl class=\"tiles\"", "</dl>")
        .split("<b>")
        .skip(1);
    // Later sentences explain the finding, and have figures of their own.
    let mut wanted = numbers(told.split(". ").next().unwrap());
    wanted.extend(tiles.flat_map(|rest| numbers(between(rest, "", "</b>"))));

    for table in tables {
        let shown = numbers(&table);
        let missing: Vec<_> = wanted.difference(&shown).collect();
        assert!(
            missing.is_empty(),
            "{missing:?} of: {}\n{table}",
            figures.answer
        );
    }
}

const CACHE: &str = "target: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru } }\nvalues: { fixed: 1kb }\n";
const REAL_CLOCK: Target = Target::Embedded {
    clock: ClockKind::Real,
};
const KEYS: &str = "keys: { count: 100 }\n";
const READS: &str = "keys: uniform, count: 300, pipeline: 10";

#[test]
fn generated_workloads_have_one_answer() {
    let compared = [
        "capacity: { bytes: 60kb }",
        "capacity: { bytes: 60kb }\ncompare: { maxmemory-policy: [allkeys-lru, allkeys-lfu, noeviction] }",
        "compare: { maxmemory: [50kb, 80kb, 1mb] }",
        "compare: { clients: [1, 2] }",
    ];
    let goals = [
        "",
        "answer: [read.misses, read.p99]",
        "expect: [ read.hit_ratio >= 60% ]",
        "expect: [ read.p95 < 1h ]",
    ];
    let keys = [KEYS, "keys: { a: { count: 30 }, b: { count: 70 } }\n"];
    let starts = [
        "",
        "save, ",
        "read: { name: early, warm_up: true, keys: 0..50, on_miss: set }, ",
    ];
    for (row, compared) in compared.iter().enumerate() {
        for (column, goal) in goals.iter().enumerate() {
            let (keys, start) = (keys[(row + column) % 2], starts[(row + column) % 3]);
            must_agree(&run(&format!(
                "{CACHE}{keys}{compared}\n{goal}\nphases: [ {start}read: {{ {READS}, on_miss: set }} ]"
            )));
        }
    }
}

#[test]
fn the_smallest_size_that_meets_the_objective_is_named() {
    for (sizes, start) in [
        (
            "maxmemory: [4mb, 50kb, 1mb]",
            "For 90% hits you need maxmemory 1mb, and the expectation `read.hit_ratio >= 90%` was not met with maxmemory 50kb. Only the given",
        ),
        (
            "capacity: [{ bytes: 1mb }, { bytes: 50kb }]",
            "For 90% hits you need capacity 1",
        ),
        (
            "maxmemory: [50kb, 60kb]",
            "None of these sizes gives 90% hits",
        ),
    ] {
        let told = answer(&run(&format!(
            "{CACHE}{KEYS}phases: [ save, read ]\ncompare: {{ {sizes} }}\nexpect: [ read.hit_ratio >= 90% ]"
        )));
        assert!(told.starts_with(start), "{told}");
    }
}

#[test]
fn a_result_of_the_set_up_says_so() {
    let causes = ["started empty", "never filled", "refills a key"];
    for (size, start, refill, expected) in [
        ("1mb", "", ", on_miss: set", [true, true, false]),
        ("60kb", "", ", on_miss: set", [true, false, false]),
        (
            "1mb",
            "save: { keys: 0..50 }, ",
            ", on_miss: set",
            [false, true, false],
        ),
        ("60kb", "save, ", "", [false, false, true]),
        ("60kb", "save, ", ", on_miss: set", [false; 3]),
    ] {
        let told = answer(&run(&format!(
            "{CACHE}{KEYS}capacity: {{ bytes: {size} }}\nphases: [ {start}read: {{ {READS}{refill} }} ]"
        )));
        assert_eq!(causes.map(|one| told.contains(one)), expected, "{told}");
    }
}

#[test]
fn the_flood_says_why_lru_is_close_to_chance() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("reports/example");
    let told = answer(&cachebench_stored::read::read(&folder).unwrap());
    assert!(
        told.contains("little better than random eviction, because it compares only a sample"),
        "{told}"
    );
}

#[test]
fn no_side_is_worse_within_the_tolerance_of_the_calibration() {
    let mut first = run(&format!(
        "{CACHE}{KEYS}capacity: {{ keys: 80 }}\nphases: [ save, read ]"
    ));
    for own in first.experiment.plans_mut() {
        own.capacity_tolerance = 0.02;
    }
    // Results that repeat exactly have no such error.
    for own in first.experiment.plans_mut() {
        own.target = REAL_CLOCK;
    }
    let with = |hits, bytes| {
        let mut recording = first.clone();
        let only = &mut recording.variants[0].repetitions[0];
        (
            only.maxmemory_bytes,
            only.phases[1].hits,
            only.phases[1].misses,
        ) = (bytes, hits, 100_000 - hits);
        recording
    };
    for (other, start) in [
        (
            with(79_000, 2),
            "B (1) agrees with A (0) within the tolerance",
        ),
        (with(79_000, 1), "B (1) is worse than A (0)"),
        (with(70_000, 2), "B (1) is worse than A (0)"),
    ] {
        let compared = output("compare", &[&with(80_000, 1), &other], &[]);
        assert!(
            compared["answer"].as_str().unwrap().starts_with(start),
            "{}",
            compared["answer"]
        );
        assert_eq!(
            compared["rows"].to_string().contains("worse"),
            start.contains("worse")
        );
    }
}

#[test]
fn sides_that_differ_only_in_speed_agree_otherwise() {
    let mut slow = run(&format!("{KEYS}phases: [ save, read ]"));
    for own in slow.experiment.plans_mut() {
        own.target = REAL_CLOCK;
    }
    // A pause of the machine would explain the difference.
    slow.variants[0].repetitions[0].timeline.clear();
    slow.variants[0].repetitions[0].phases[1].elapsed_s = 1000.0;
    let mut fast = slow.clone();
    let read = &mut fast.variants[0].repetitions[0].phases[1];
    (read.throughput, read.elapsed_s) = (read.throughput * 1000.0, read.elapsed_s / 1000.0);
    let told = output("compare", &[&slow, &fast], &[])["answer"].to_string();
    assert!(told.contains("Apart from speed, they agree."), "{told}");
}

#[test]
fn a_comparison_shows_each_measured_phase_in_order() {
    let recording = run(&format!(
        "{KEYS}compare: {{ maxmemory-policy: [allkeys-lru, allkeys-lfu] }}\nphases: [ save: {{ keys: 0..20 }}, \
         read: {{ name: before, keys: 0..20 }}, read: {{ name: crawl }}, read: {{ name: after, keys: 0..40 }} ]"
    ));
    let text = report::text::summary(&recording, &Figures::new(&recording), 80);
    assert!(
        text.contains("before  crawl  after") && text.contains("allkeys-lru    100%    20%    50%"),
        "{text}"
    );
}

#[test]
fn a_workload_without_a_limit_gives_its_memory() {
    let yaml = format!("{CACHE}{KEYS}phases: [ save, read ]\n");
    let recording = run(&yaml);
    let samples = recording.variants[0].repetitions[0].samples.iter();
    let peak = samples
        .map(|sample| sample.used_memory_bytes)
        .max()
        .unwrap();
    let memory = |recording: &Recording| {
        let mut findings = crate::answers::findings_of(recording).into_iter();
        let finding = findings.find(|finding| finding["metric"] == "server.used_memory")?;
        finding["values"][0]["value"].as_f64()
    };
    assert_eq!(memory(&recording), Some(peak as f64));
    assert_eq!(memory(&run(&(yaml + "capacity: { bytes: 1mb }"))), None);
}

#[test]
fn an_objective_that_was_not_set_is_called_a_default() {
    for (setting, expected) in [
        ("", "the default objective of 200 ms; p99 was"),
        (", objective: 9s", "the objective of 9 s"),
    ] {
        let told = answer(&run(&format!(
            "keys: {{ count: 9 }}\napplication: {{ cache: global{setting} }}\norigin: {{ embedded: {{ page_time: 500us }} }}\nphases: [ read ]"
        )));
        assert!(told.contains(expected), "{told}");
    }
}

#[test]
fn a_simulation_says_that_it_started_empty() {
    let place = crate::tool::Place::with(&format!(
        "{CACHE}{KEYS}capacity: {{ keys: 50 }}\nphases: [ read: {{ {READS}, on_miss: set }} ]"
    ));
    let line = "simulate workload.yaml --output-format json".split(' ');
    let told = Ending::of(cachebench().current_dir(place.folder()).args(line)).stdout;
    assert!(told.contains("The cache started empty, so"), "{told}");
}
