//! Tests that reports are complete, fit the width of the terminal, and escape all text from the recording.

use super::{Figures, text};
use cachebench_model::recording::fixture;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_plot as plot;

fn page(recording: &Recording) -> String {
    let plots = plot::all(recording);
    crate::document::html::render(&crate::describe(
        recording,
        &Figures::new(recording),
        Some(&plots),
    ))
}

fn summary(recording: &Recording, columns: usize) -> String {
    anstream::adapter::strip_str(&text::summary(recording, &Figures::new(recording), columns))
        .to_string()
}

#[test]
fn a_report_says_what_the_system_did_not_measure() {
    let mut recording = fixture::zipf_read();
    let shown = |recording: &Recording| {
        let texts = [summary(recording, 80), page(recording)];
        texts.map(|text| text.split_whitespace().collect::<Vec<_>>().join(" "))
    };
    assert!(
        shown(&recording)
            .iter()
            .all(|text| !text.contains("not measured"))
    );
    recording.machine.system = "macos aarch64 24.1.0".to_owned();
    let gaps = "the time that cachebench waited for a CPU";
    assert!(
        shown(&recording)
            .iter()
            .all(|text| text.contains("not measured") && text.contains(gaps))
    );
    recording.machine.processor = "unknown".to_owned();
    recording.machine.memory_bytes = 0;
    let gaps = format!("{gaps}, the model of the processor, the memory of the machine");
    assert!(shown(&recording).iter().all(|text| text.contains(&gaps)));
}

/// Gives the plan the phases that the recording has results of.
fn with_phases(recording: Recording) -> Recording {
    with_these_phases(recording, "save, mix: { operations: get, count: 9 }")
}

fn with_these_phases(mut recording: Recording, phases: &str) -> Recording {
    let yaml = &format!("keys: 9\nphases: [ {phases} ]");
    for own in recording.experiment.plans_mut() {
        own.phases = cachebench_workload::parse(yaml)
            .unwrap()
            .first()
            .phases
            .clone();
    }
    recording
}

#[test]
fn the_headline_contains_the_main_result() {
    let answer = Figures::new(&with_these_phases(
        fixture::lru_flood(),
        "save, read, flood",
    ))
    .answer;
    let ranking = "allkeys-lru-exact and allkeys-lfu kept the most \u{201c}read\u{201d} keys (100%), and allkeys-random the fewest";
    let refusal = "noeviction refused writes (OOM), and is therefore not ranked.";
    assert!(
        answer.starts_with(ranking) && answer.ends_with(refusal),
        "{answer}"
    );
    let answer = Figures::new(&with_phases(fixture::zipf_read())).answer;
    assert_eq!(
        answer,
        "The hit ratio was 94.7%, and the server answered 50k requests/s with a p99 latency of 47.1 µs (with 1 client)."
    );
    assert_eq!(
        Figures::new(&fixture::nothing()).answer,
        "Nothing was measured, because the run ended before a phase sent requests."
    );
}

/// An expectation of no lost writes is not met if keys cannot be read, so the headline must not say that none
/// were lost.
#[test]
fn the_headline_names_keys_that_could_not_be_read() {
    let mut recording = with_phases(fixture::failover());
    let mut answer = |lost, unread| {
        let found = &mut recording.variants[0].repetitions[0].read_back;
        let found = found.as_mut().unwrap();
        (found.lost, found.unread, found.undetermined) = (lost, unread, 0);
        Figures::new(&recording).answer
    };
    let unread = "98 keys with acknowledged writes could not be read at the end.";
    assert!(answer(0, 0).contains("No key lost its last acknowledged write."));
    let said = answer(0, 98);
    assert!(said.contains(unread) && !said.contains("lost"), "{said}");
    let both = format!("The server lost at least 3 acknowledged writes. {unread}");
    assert!(answer(3, 98).contains(&both));
}

#[test]
fn figures_are_means_of_repetitions_with_an_interval() {
    let figures = Figures::new(&fixture::lru_flood());
    let read = figures.variants[0].survival[0].present.unwrap();
    assert_eq!(read.count, 3);
    let (low, high) = read.interval.unwrap();
    assert!(low < read.min && read.min < read.mean && read.mean < read.max && read.max < high);
    let total = &figures.variants[5].total;
    assert_eq!(
        (total.operations.unwrap().mean, total.errors.unwrap().mean),
        (11_000.0, 3997.0)
    );
    assert_eq!(total.errors_by_kind["OOM"], 3 * 3997);
    assert_eq!(
        figures.variants[0]
            .phases
            .iter()
            .map(|phase| phase.name.as_str())
            .collect::<Vec<_>>(),
        ["save", "read", "flood"]
    );
    assert_eq!(figures.failed_expectations(), 1);
}

#[test]
fn observed_values_have_their_units() {
    let observed: Vec<String> = Figures::new(&fixture::lru_flood())
        .expectations
        .into_iter()
        .map(|one| one.observed)
        .collect();
    assert_eq!(observed, ["68% > 6%", "3,997, but must be == 0"]);
    let mut unseen = fixture::zipf_read();
    assert_eq!(
        Figures::new(&unseen).expectations[0].observed,
        "94.7% >= 90%"
    );
    unseen.expectations[0].left = None;
    assert_eq!(
        Figures::new(&unseen).expectations[0].observed,
        "not measured, for example because the run ended early or no request succeeded"
    );
}

#[test]
fn wrapped_text_fits_with_its_indent() {
    let text = "a cache of so many words that it has to be broken somewhere ".repeat(9);
    for columns in 20..90 {
        let set = text::wrap(&text, "    ", columns);
        let lengths = set.lines().map(|line| line.chars().count());
        assert!(lengths.max() <= Some(columns), "{columns}: {set}");
        assert_eq!(set.split_whitespace().count(), 13 * 9);
    }
}

#[test]
fn the_summary_fits_its_columns() {
    for recording in [
        fixture::lru_flood(),
        fixture::failover(),
        fixture::shop(),
        fixture::zipf_read(),
        fixture::nothing(),
    ] {
        for columns in [80, 60, 200] {
            for line in summary(&recording, columns).lines() {
                assert!(
                    line.chars().count() <= columns,
                    "{} of {columns}: {line}",
                    line.chars().count()
                );
            }
        }
    }
}

/// In a table that is too wide, names are abbreviated only as far as necessary, even after columns were removed.
#[test]
fn a_shortened_table_uses_the_available_width() {
    let row = |name: &str, variant: &str| {
        let mut row = vec![name.to_owned()];
        row.extend(std::iter::repeat_n(variant.to_owned(), 6));
        row
    };
    let rows = vec![
        row("cell", "figure"),
        row("maxmemory 2mb, allkeys-lru, five samples", "1234567890"),
    ];
    let table = super::document::terminal::lay_out(rows, 60);
    let line = table.lines().last().unwrap();
    let length = line.chars().count();
    assert!((50..=60).contains(&length), "{line}");
}

#[test]
fn the_summary_contains_every_part() {
    let mut recording = fixture::lru_flood();
    recording.outcome = Outcome::Failed("the server went away".to_owned());
    recording
        .warnings
        .push("the client was busy: lower the rate".to_owned().into());
    let summary = summary(&recording, 80);
    for words in [
        "Which keys outlive a flood?",
        "failed: the server went away",
        "warning: the client was busy",
        "seed 42",
        "✓ allkeys-lru",
        "✗ noeviction",
    ] {
        assert!(summary.contains(words), "no {words:?} in\n{summary}");
    }
    // The text before the tables contains the names of variants as well, so only the tables are searched.
    let tables = summary.split_once("keys still present  ").unwrap().1;
    for variant in &recording.variants {
        let rows = tables
            .lines()
            .filter(|line| line.starts_with(&format!("{} ", variant.label)))
            .count();
        assert_eq!(
            rows, 2,
            "{} has a row in both tables of\n{summary}",
            variant.label
        );
    }
}

#[test]
fn the_figures_contain_the_recovery_of_each_phase() {
    let mut recording = fixture::failover();
    let yaml = "
target: { embedded-cluster: { replicas: 1 } }
keys: { count: 10 }
phases: [ save, mix: { operations: get, for: 30s } ]
events: [ { phase: mix, at: 7s, kill: master 1 } ]
";
    recording.experiment = cachebench_workload::parse(yaml).unwrap();
    let mut slower = recording.variants[0].repetitions[0].clone();
    fixture::recover(&mut slower, Some(2.9), None);
    recording.variants[0].repetitions.push(slower);
    let phases = Figures::new(&recording).variants.remove(0).phases;
    assert_eq!(phases[0].recovery, None);
    let recovery = phases[1].recovery.unwrap();
    let first_success = recovery.first_success_s.unwrap();
    assert_eq!((first_success.min, first_success.max), (1.9, 2.9));
    assert_eq!(recovery.old_rate_s, None);
}

#[test]
fn control_characters_in_names_are_removed() {
    let mut recording = fixture::hostile();
    for own in recording.experiment.plans_mut() {
        own.question = "\u{1b}[2J\u{7}cleared?\r".to_owned();
    }
    recording.variants[0].label = "\u{1b}]0;title\u{7}".to_owned();
    recording.warnings.push("\u{9b}31m".to_owned().into());
    let summary = text::summary(&recording, &Figures::new(&recording), 80);
    let controls: Vec<&str> = summary
        .split('\u{1b}')
        .skip(1)
        .map(|rest| rest.split_once('m').unwrap().0)
        .collect();
    assert!(
        controls.iter().all(|style| style.starts_with('[')
            && style[1..].chars().all(|c| c.is_ascii_digit() || c == ';')),
        "{controls:?}"
    );
    assert!(!summary.contains(['\u{7}', '\r', '\u{9b}']));
}

#[test]
fn the_page_has_every_part() {
    let page = page(&fixture::lru_flood());
    let parts = [
        "<h1>Which keys outlive a flood?</h1>",
        "1 of 2 expectations were not met",
        "Surviving keys",
        "Load",
        "Server and machine",
    ];
    for part in parts {
        assert!(page.contains(part), "no {part}");
    }
    assert_eq!(page.matches("<figure").count(), 8);
    assert_eq!(page.matches("<svg class=\"narrow\"").count(), 8);
    assert!(page.contains("cachebench run workloads/lru_flood.yaml --seed 42"));
    assert!(page.contains("maxmemory-samples 10"));
}

/// The HTML report loads no external resources and runs only the script that its content security policy allows,
/// whatever names the recording contains.
#[test]
fn the_place_of_a_cache_is_judged_by_its_objective() {
    let recording = fixture::shop();
    let answer = Figures::new(&with_phases(recording.clone())).answer;
    let begin = "The objective of 10 µs for p95 was missed with none (";
    assert!(
        answer.starts_with(begin) && answer.contains("; it was met with global."),
        "{answer}"
    );
    let page = page(&recording);
    for part in [
        "single point of failure",
        "scaling out",
        "Page views by application server",
        "objective 10 µs",
    ] {
        assert!(page.contains(part), "{part}");
    }
}

#[test]
fn the_page_loads_no_external_resources() {
    for recording in [fixture::lru_flood(), fixture::hostile(), fixture::nothing()] {
        let page = page(&recording);
        assert_eq!(page.matches("<script").count(), 1);
        let (before, after) = page.split_once("<script").unwrap();
        let behind = after.split_once("</script>").unwrap().1;
        let markup = format!("{before}{behind}")
            .replace("http://www.w3.org/2000/svg", "")
            .replace("href=\"#", "");
        for forbidden in [
            "<link", "<img", "<iframe", "src=", "href=", "url(", "@import", "http:", "https:",
            "onload",
        ] {
            assert!(
                !markup.contains(forbidden),
                "{forbidden} in the page of {}",
                recording.first_plan().name
            );
        }
        assert!(page.contains("default-src 'none'"));
        assert_eq!(page.matches("</script>").count(), 1);
    }
}

#[test]
fn markup_in_names_is_escaped() {
    let page = page(&fixture::hostile());
    assert!(page.contains("&lt;script&gt;alert("));
    let body = page.split_once("<body>").unwrap().1;
    let opened = page.matches("<tr").count();
    assert_eq!(opened, page.matches("</tr>").count());
    assert_eq!(body.matches("<svg").count(), body.matches("</svg>").count());
}

#[test]
fn the_json_output_matches_its_schema() {
    let schema = schemars::generate::SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<Figures>();
    let validator = jsonschema::validator_for(schema.as_value()).unwrap();
    for recording in [
        fixture::lru_flood(),
        fixture::failover(),
        fixture::zipf_read(),
        fixture::nothing(),
        fixture::hostile(),
    ] {
        let json = serde_json::to_value(Figures::new(&recording)).unwrap();
        assert!(validator.is_valid(&json));
        assert_eq!(json["schema"], "cachebench.summary/1");
    }
}

/// A report that is created from the saved recording must be identical to the first one.
#[test]
fn the_same_recording_gives_the_same_report() {
    let (first, again) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let recording = fixture::lru_flood();
    let files = super::write(&recording, first.path()).unwrap();
    let path = cachebench_files::write::write_recording(&recording, again.path()).unwrap();
    super::write(&cachebench_stored::read::read(&path).unwrap(), again.path()).unwrap();
    assert_eq!(files.len(), 3 + 9 + 2);
    for file in files {
        let other = again.path().join(file.strip_prefix(first.path()).unwrap());
        assert!(
            std::fs::read(&file).unwrap() == std::fs::read(&other).unwrap(),
            "{}",
            file.display()
        );
    }
}

#[test]
fn one_pause_makes_no_variant_the_best() {
    use cachebench_model::recording::fixture::stalled;
    use cachebench_model::recording::records::{Latency, VariantRecord};
    let variant = |label: &str, pauses: &[std::ops::Range<f64>]| {
        let mut repetition = stalled(pauses);
        let mut histogram = hdrhistogram::Histogram::new(3).unwrap();
        for interval in &repetition.timeline {
            histogram
                .record_n((interval.p50_s * 1e9) as u64, interval.operations)
                .unwrap();
        }
        let phase = &mut repetition.phases[0];
        (phase.due, phase.operations, phase.throughput) = (25_000, 25_000, 5000.0);
        (phase.offered_rate, phase.latency) = (Some(5000.0), Latency::of(&histogram));
        VariantRecord {
            label: label.to_owned(),
            directives: Vec::new(),
            repetitions: vec![repetition],
        }
    };
    let answer = |pauses: &[std::ops::Range<f64>]| {
        let mut recording = cachebench_model::recording::fixture::zipf_read();
        let text = "keys: { count: 9 }\nphases: [ mix: { operations: set, for: 5s, rate: 5k/s } ]\ncompare: { hz: [10, 20] }";
        recording.experiment = cachebench_workload::parse(text).unwrap();
        recording.variants = vec![variant("a", &[]), variant("b", pauses)];
        recording.warnings.clear();
        super::headline::of(&recording).text()
    };
    let pauses = [1.0..1.8, 3.0..3.8];
    let (once, twice) = (answer(&pauses[..1]), answer(&pauses));
    assert!(
        once.starts_with("No clear difference in the p99 latency")
            && once.contains("b is behind only because of one pause of 80"),
        "{once}"
    );
    assert!(twice.starts_with("a had the lowest p99 latency"), "{twice}");
}
