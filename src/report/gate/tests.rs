//! Tests the result of gates in every output format, with recordings and pairs that are made up.

use super::{Basis, Explained, Kind, Passage, junit, markdown};
use crate::document::terminal;
use cachebench_model::recording::fixture::{hostile, lru_flood, zipf_read};
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_verdicts::gate::ab::suite::{AbSuite, TimedTest};
use cachebench_verdicts::gate::ab::{AbMetric, Amount, Rules, Samples, judge};
use cachebench_verdicts::gate::ab::{Figures, Judgement, Sample};
use cachebench_verdicts::gate::checks::Results;
use cachebench_verdicts::gate::{AbResult, exact};

fn decide(pairs: &[Samples]) -> Judgement {
    judge(pairs, &Rules::default())
}

fn suite(contest: &AbResult) -> AbSuite {
    let test = TimedTest {
        name: contest.phase.clone(),
        result: contest.clone(),
        wrong_nils: None,
        has_fewer_clients: false,
        notes: Vec::new(),
    };
    AbSuite {
        tests: vec![test],
        untimed: Vec::new(),
    }
}

fn gate(results: &Results<'_>) -> Explained {
    Explained::of(results, &Basis::default())
}

fn contested(cost: f64) -> AbResult {
    let figures = |cost: f64| {
        Sample::from(Figures {
            throughput: 1e5 / cost,
            mean_s: 1e-5 * cost,
            p50_s: 9e-6 * cost,
            p99_s: 4e-5 * cost,
            used_memory_bytes: Some(1_000_000),
            hit_ratio: None,
            requests: 100_000,
            errors: 0,
            damaged_values: 0,
        })
    };
    let wobble = |index: u32, phase: f64| 1.0 + 0.01 * (f64::from(index) * 2.4 + phase).sin();
    let pair = |index| Samples {
        baseline: figures(wobble(index, 0.0)),
        again: Some(figures(wobble(index, 2.0))),
        candidate: figures(cost * wobble(index, 4.0)),
    };
    let pairs: Vec<Samples> = (0..30).map(pair).collect();
    let recording = lru_flood();
    AbResult {
        outcome: Outcome::Complete,
        baseline: recording.server.clone(),
        candidate: recording.server,
        machine: recording.machine,
        phase: "read".to_owned(),
        variant: "allkeys-lru".to_owned(),
        slice_s: 0.005,
        judgement: decide(&pairs),
        rules: Rules::default(),
        samples: pairs,
        is_out_of_time: false,
        is_one_server: false,
        evictions: Vec::new(),
        held_back: Vec::new(),
        replays: Vec::new(),
    }
}

fn whole_gate(cost: f64) -> Explained {
    let (baseline, mut recording) = (lru_flood(), lru_flood());
    recording.variants[0].repetitions[0]
        .samples
        .last_mut()
        .unwrap()
        .evicted_keys += 900;
    let exact = exact::compare(&baseline, &recording, &[]);
    gate(&Results {
        recording: Some(&recording),
        baseline: Some(&baseline),
        figures: &exact,
        ab_test: Some(&suite(&contested(cost))),
        ..Results::default()
    })
}

#[test]
fn the_page_lists_failed_checks_and_plots_the_pairs() {
    let folder = tempfile::tempdir().unwrap();
    let files = super::write_page(&whole_gate(1.2), folder.path(), super::Pngs::Answer).unwrap();
    assert_eq!(files.len(), 3);
    let page = std::fs::read_to_string(folder.path().join("gate.html")).unwrap();
    for words in [
        "</span>Failed</h1>",
        "6 of 44 checks failed.",
        "evicted keys",
        "<b>worse</b>",
        "Change from baseline to candidate",
        "throughput",
    ] {
        assert!(page.contains(words), "no {words}");
    }
    let hostile = gate(&Results {
        recording: Some(&hostile()),
        ..Results::default()
    });
    let files = super::write_page(&hostile, folder.path(), super::Pngs::Answer).unwrap();
    let page = std::fs::read_to_string(&files[0]).unwrap();
    assert_eq!((files.len(), page.matches("<script").count()), (1, 1));
}

#[test]
fn every_format_lists_failed_checks() {
    let figures = whole_gate(1.2);
    assert_eq!(figures.verdict, Passage::Failed);
    assert_eq!(figures.sentence(), "6 of 44 checks failed.");
    let plain =
        anstream::adapter::strip_str(&terminal::render(&figures.describe(None), 80)).to_string();
    for line in [
        "FAILED noeviction: flood.errors == 0: 3,997, but must be == 0.",
        "6 of 44 checks failed.",
        "evicted keys 3,960 4,260 +300 (+7.6%) ✗ worse",
        "✓ 35 more metrics are the same as in the baseline",
        "throughput 100k/s 83.4k/s −16.6% −17.3% to −16% 3% worse",
    ] {
        assert!(in_one_line(&plain).contains(line), "{line:?} in\n{plain}");
    }
    assert!(
        plain.lines().all(|line| line.chars().count() <= 80),
        "{plain}"
    );
    let page = markdown::summary(&figures);
    assert!(
        page.starts_with("### ❌ cachebench lru\\_flood: failed\n"),
        "{page}"
    );
    let row = page
        .lines()
        .find(|row| row.starts_with("| ❌ throughput | 100k/s | 83.4k/s | −16.6% |"));
    assert!(
        row.is_some_and(|row| row.ends_with("| **worse** |")),
        "{page}"
    );
    let xml = junit::report(&figures, false).unwrap();
    assert!(
        xml.contains("failures=\"6\"") && xml.contains("name=\"throughput\""),
        "{xml}"
    );
}

#[test]
fn every_format_names_the_errors_of_an_ab_test() {
    let mut contest = contested(1.0);
    contest
        .samples
        .iter_mut()
        .for_each(|pair| pair.candidate.figures.errors = 50_000);
    let figures = gate(&Results {
        ab_test: Some(&suite(&contest)),
        ..Results::default()
    });
    let page = crate::document::html::render(&figures.describe(None));
    for shown in [
        terminal::render(&figures.describe(None), 200),
        markdown::summary(&figures),
        page,
    ] {
        assert!(
            shown.contains("1,500,000 requests got an error reply"),
            "{shown}"
        );
    }
}

#[test]
fn inconclusive_checks_fail_only_with_strict() {
    let figures = gate(&Results {
        ab_test: Some(&suite(&contested(1.03))),
        ..Results::default()
    });
    assert_eq!(figures.verdict, Passage::CannotTell, "{figures:?}");
    let failures = |is_strict| {
        junit::report(&figures, is_strict)
            .unwrap()
            .contains("<failure")
    };
    assert_eq!((failures(false), failures(true)), (false, true));
    let plain =
        anstream::adapter::strip_str(&terminal::render(&figures.describe(None), 80)).to_string();
    assert!(
        in_one_line(&plain).contains("only a regression of"),
        "{plain}"
    );
}

#[test]
fn an_incomplete_gate_does_not_pass() {
    let mut recording = lru_flood();
    for own in recording.experiment.plans_mut() {
        own.expect.clear();
    }
    recording.expectations.clear();
    let mut contest = contested(1.0);
    let verdict = |contest: &AbResult, stopped| {
        let figures = gate(&Results {
            recording: Some(&recording),
            ab_test: Some(&suite(contest)),
            stopped,
            ..Results::default()
        });
        (figures.verdict, figures.sentence())
    };
    let (complete, _) = verdict(&contest, None);
    assert_eq!(complete, Passage::Passed);
    let failed = Outcome::Failed("disk full".into());
    assert_eq!(verdict(&contest, Some(&failed)).0, Passage::CannotTell);
    contest.outcome = Outcome::Interrupted;
    let (verdict, sentence) = verdict(&contest, None);
    assert_eq!(verdict, Passage::CannotTell);
    assert!(
        sentence.starts_with(
            "The gate was interrupted, so checks may be missing. The result so far: All "
        ),
        "{sentence}"
    );
}

#[test]
fn a_baseline_of_which_nothing_was_compared_fails_the_gate() {
    let recording = zipf_read();
    let results = Results {
        recording: Some(&recording),
        baseline: Some(&recording),
        ..Results::default()
    };
    let figures = Explained::of(&results, &Basis::default());
    let check = figures.of_kind(Kind::Exact).next().unwrap();
    assert_eq!(check.outcome, Passage::Failed);
    assert!(check.detail.starts_with("nothing was compared"));
}

#[test]
fn a_noisy_machine_makes_the_verdict_inconclusive() {
    let mut contest = contested(1.2);
    for pair in &mut contest.samples {
        pair.again.as_mut().unwrap().figures.throughput *= 0.8;
    }
    contest.judgement = decide(&contest.samples);
    let figures = gate(&Results {
        ab_test: Some(&suite(&contest)),
        ..Results::default()
    });
    let throughput = figures.of_kind(Kind::Comparison).next().unwrap();
    assert!(
        throughput
            .detail
            .starts_with("inconclusive, noisy machine: "),
        "{throughput:?}"
    );
    assert!(figures.notes[0].starts_with(
        "The machine is too noisy for a verdict: two instances of the baseline differ in throughput"
    ));
}

/// On a noisy machine, the A/B test finds no difference between two instances of the baseline server either. So this
/// alone does not show that the machine is quiet enough for small changes.
#[test]
fn a_machine_is_quiet_only_if_it_can_show_small_changes() {
    let note = |spread: f64| {
        let mut contest = contested(1.0);
        for (index, pair) in (0_u32..).zip(&mut contest.samples) {
            pair.again.as_mut().unwrap().figures.throughput *=
                1.0 + spread * (f64::from(index) * 2.4).sin();
        }
        contest.judgement = decide(&contest.samples);
        let figures = gate(&Results {
            ab_test: Some(&suite(&contest)),
            ..Results::default()
        });
        figures.notes[0].clone()
    };
    let (fit, noisy) = (note(0.0), note(0.5));
    assert!(fit.starts_with("The machine is quiet enough: "), "{fit}");
    assert!(noisy.starts_with("The machine is too noisy"), "{noisy}");
    for text in [&fit, &noisy] {
        assert!(text.contains("30 pairs can detect: "), "{text}");
        assert!(text.contains("% in throughput, "), "{text}");
    }
}

#[test]
fn names_are_escaped_in_every_format() {
    let recording = hostile();
    let figures = gate(&Results {
        recording: Some(&recording),
        ..Results::default()
    });
    assert!(!markdown::summary(&figures).contains("<script"));
    assert!(!junit::report(&figures, true).unwrap().contains("<script"));
    assert!(!terminal::render(&figures.describe(None), 80).contains("\n]]>"));
}

/// The JSON output must be valid under the schema that `cachebench schema` prints.
#[test]
fn the_json_output_matches_its_schema() {
    let schema = crate::schema_of::<Explained>();
    let printed = serde_json::to_value(whole_gate(1.2)).unwrap();
    jsonschema::validate(&schema.to_value(), &printed).unwrap();
    assert_eq!(
        printed["tests"][0]["judgement"]["candidate"][0]["verdict"],
        "worse"
    );
    assert_eq!(
        printed["tests"][0]["samples"][29]["candidate"]["requests"],
        100_000
    );
    assert_eq!(printed.to_string().matches("\"fitness\"").count(), 1);
}

fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_gate_names_differences_in_the_configuration() {
    let (baseline, mut recording) = (lru_flood(), lru_flood());
    let configuration = &mut recording.server.configuration;
    configuration.insert("maxmemory-samples".to_owned(), "64".to_owned());
    let figures = |recording: &Recording| {
        gate(&Results {
            recording: Some(recording),
            baseline: Some(&baseline),
            ..Results::default()
        })
    };
    let is_named = |note: &String| note.contains("maxmemory-samples 64 instead of ");
    assert!(figures(&recording).notes.iter().any(is_named));
    assert!(!figures(&baseline).notes.iter().any(is_named));
}

#[test]
fn a_gate_that_fails_on_a_default_beside_a_given_tolerance_says_how_to_set_it() {
    let first_line = |tolerances: &[(AbMetric, f64)]| {
        let mut result = contested(1.08);
        let given = tolerances
            .iter()
            .map(|(metric, share)| (*metric, Amount::Relative(*share)));
        result.rules.tolerances.extend(given);
        result.judgement = judge(&result.samples, &result.rules);
        let results = Results {
            ab_test: Some(&suite(&result)),
            ..Results::default()
        };
        let figures = Explained::of(&results, &Basis::default());
        (figures.verdict, figures.first_line().unwrap())
    };
    let (verdict, line) = first_line(&[(AbMetric::Throughput, 0.1)]);
    let advice = " The tolerances of 3% for mean latency and 3% for p50 latency are defaults; to accept this change, add \
                  `--tolerance mean=10% --tolerance p50=10%`.";
    assert!(
        verdict == Passage::Failed && line.ends_with(advice),
        "{line}"
    );
    let advised = [AbMetric::Throughput, AbMetric::Mean, AbMetric::P50].map(|metric| (metric, 0.1));
    assert_eq!(first_line(&advised).0, Passage::Passed);
    assert!(!first_line(&[]).1.contains("default"));
}
