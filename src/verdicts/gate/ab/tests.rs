//! Tests the verdicts on measurements that are made up from single latencies, so that the true change is known.

use hdrhistogram::Histogram;

use super::{AbMetric, Amount, Finding, Judgement, Latencies, Rules, Sample, Samples, judge};
use crate::difference::Difference;
use crate::gate::ab::{Figures, LOOKS};
use cachebench_traffic::Stream;

/// A server that answers one client. `latencies` has times in microseconds, each with its number of requests.
fn sample(latencies: &[(f64, u64)], cpu_us: f64) -> Sample {
    let mut histogram = Histogram::new(2).unwrap();
    for (us, count) in latencies.iter().filter(|(_, count)| *count > 0) {
        histogram.record_n((us * 1e3) as u64, *count).unwrap();
    }
    let requests = histogram.len();
    let active_s: f64 = latencies.iter().map(|(us, n)| us * 1e-6 * *n as f64).sum();
    Sample {
        figures: Figures {
            throughput: requests as f64 / active_s,
            mean_s: active_s / requests as f64,
            p50_s: histogram.value_at_quantile(0.5) as f64 * 1e-9,
            p99_s: histogram.value_at_quantile(0.99) as f64 * 1e-9,
            used_memory_bytes: Some(1_000_000),
            hit_ratio: None,
            requests,
            errors: 0,
            damaged_values: 0,
        },
        reads: 0,
        cpu_s: Some(cpu_us * 1e-6 * requests as f64),
        stall_s: Some(histogram.max() as f64 * 1e-9),
        latencies: Latencies::of(&histogram),
        resident_bytes: None,
        commands: Vec::new(),
    }
}

/// 1,000 requests of 100 µs, and `count` more of `stall_ms`.
fn with_stalls(stall_ms: f64, count: u64) -> Sample {
    sample(&[(100.0, 1000), (stall_ms * 1e3, count)], 10.0)
}

fn beside_a_calm_baseline(candidate: impl Fn(usize) -> Sample) -> Vec<Samples> {
    let pair = |index| Samples {
        baseline: with_stalls(0.0, 0),
        again: None,
        candidate: candidate(index),
    };
    (0..120).map(pair).collect()
}

fn finding(judgement: &Judgement, metric: AbMetric) -> &Finding {
    let mut findings = judgement.candidate.iter();
    findings.find(|one| one.metric == metric).unwrap()
}

#[test]
fn rare_stalls_count_with_their_whole_length_and_fail() {
    for (stall_ms, every) in [
        (2000.0, 120),
        (300.0, 120),
        (100.0, 60),
        (30.0, 30),
        (12.0, 10),
        (8.0, 1),
    ] {
        let pairs =
            beside_a_calm_baseline(|index| with_stalls(stall_ms, u64::from(index % every == 0)));
        let judgement = judge(&pairs, &Rules::default());
        let stalls = (120 / every) as f64;
        let mean_ms = (12_000.0 + stalls * stall_ms) / (120_000.0 + stalls);
        let change = |metric| finding(&judgement, metric).change;
        assert!((change(AbMetric::Mean) - (mean_ms / 0.1 - 1.0)).abs() < 1e-9);
        assert!((change(AbMetric::Throughput) - (0.1 / mean_ms - 1.0)).abs() < 1e-9);
        assert_eq!(
            judgement.overall(),
            Difference::Worse,
            "{stall_ms} ms: {judgement:?}"
        );
    }
}

#[test]
fn a_stall_is_judged_beside_those_of_the_baseline() {
    let verdict = |[baseline_ms, again_ms, candidate_ms]: [f64; 3]| {
        let mut pairs = beside_a_calm_baseline(|_| with_stalls(0.0, 0));
        pairs[3].baseline = with_stalls(baseline_ms, 1);
        pairs[4].again = Some(with_stalls(again_ms, 1));
        pairs[5].candidate = with_stalls(candidate_ms, 1);
        finding(&judge(&pairs, &Rules::default()), AbMetric::Stall).verdict
    };
    assert_eq!(verdict([1.0, 1.0, 9.0]), Difference::Same);
    assert_eq!(verdict([1.0, 1.0, 100.0]), Difference::INCONCLUSIVE);
    assert_eq!(verdict([1.0, 1.0, 500.0]), Difference::Worse);
    assert_eq!(verdict([400.0, 1.0, 500.0]), Difference::Same);
    assert_eq!(verdict([1.0, 400.0, 500.0]), Difference::Same);
    assert_eq!(verdict([500.0, 1.0, 1.0]), Difference::Better);
}

/// Most pairs have no slow request, but 2.4% of all requests are slow.
#[test]
fn a_percentile_is_that_of_all_requests() {
    let pairs =
        beside_a_calm_baseline(|index| with_stalls(1.0, if index % 4 == 0 { 100 } else { 0 }));
    let judgement = judge(&pairs, &Rules::default());
    let (p50, p99) = (
        finding(&judgement, AbMetric::P50),
        finding(&judgement, AbMetric::P99),
    );
    assert_eq!((p50.change, p50.verdict), (0.0, Difference::Same));
    assert!(
        (p99.change - 9.0).abs() < 0.1 && p99.verdict == Difference::Worse,
        "{p99:?}"
    );
}

#[test]
fn the_hit_ratio_is_that_of_all_reads() {
    let reading = |hits: u64, reads: u64| {
        let mut sample = with_stalls(0.0, 0);
        sample.figures.hit_ratio = (reads > 0).then(|| hits as f64 / reads as f64);
        Sample { reads, ..sample }
    };
    let pair = |index: usize| {
        let [baseline, candidate] =
            [[(900, 1000), (450, 1000)], [(9, 10); 2], [(0, 0); 2]][index % 3];
        Samples {
            baseline: reading(baseline.0, baseline.1),
            again: None,
            candidate: reading(candidate.0, candidate.1),
        }
    };
    let judgement = judge(&(0..30).map(pair).collect::<Vec<_>>(), &Rules::default());
    let found = finding(&judgement, AbMetric::HitRatio);
    assert!(
        (found.change - (459.0 / 909.0 - 1.0)).abs() < 1e-9,
        "{found:?}"
    );
    assert_eq!(found.verdict, Difference::Worse);
}

#[test]
fn tolerances_are_shares_of_the_baseline_or_differences() {
    let pairs = beside_a_calm_baseline(|_| sample(&[(125.0, 1000)], 10.0));
    let verdict = |metric, tolerance| {
        let rules = Rules {
            metrics: vec![metric],
            tolerances: vec![(metric, tolerance)],
            ..Rules::default()
        };
        judge(&pairs, &rules).overall()
    };
    for (metric, passes, fails) in [
        (
            AbMetric::Throughput,
            Amount::Relative(0.21),
            Amount::Relative(0.19),
        ),
        (
            AbMetric::Throughput,
            Amount::Absolute(2100.0),
            Amount::Absolute(1900.0),
        ),
        (
            AbMetric::Mean,
            Amount::Relative(0.26),
            Amount::Relative(0.24),
        ),
        (
            AbMetric::P99,
            Amount::Absolute(27e-6),
            Amount::Absolute(23e-6),
        ),
    ] {
        assert_eq!(verdict(metric, passes), Difference::Same, "{metric:?}");
        assert_eq!(verdict(metric, fails), Difference::Worse, "{metric:?}");
    }
    assert_eq!(
        verdict(AbMetric::HitRatio, Amount::Relative(0.1)),
        Difference::INCONCLUSIVE
    );
}

/// Every server waits for a core now and then, for times with a heavy tail. Its CPU time varies by 10% from pair to pair.
#[test]
fn on_a_busy_machine_more_cpu_time_is_found_and_equal_servers_do_not_fail() {
    let fails = |cost: f64, seed: u64| {
        let mut stream = Stream::new(seed, 0, 0, 0);
        let mut uniform = || (stream.word() as f64 + 1.0) / u64::MAX as f64;
        let mut server = |cost: f64| {
            let waits = (4000.0 / uniform().sqrt(), 1 + (20.0 * uniform()) as u64);
            let noise = 0.83 + 0.34 * uniform();
            sample(&[(100.0 * noise, 1000), waits], 10.0 * cost * noise)
        };
        let mut pairs = Vec::new();
        let decided = LOOKS.into_iter().find_map(|look| {
            pairs.resize_with(look, || Samples {
                baseline: server(1.0),
                again: None,
                candidate: server(cost),
            });
            Some(judge(&pairs, &Rules::default())).filter(|one| !one.wants_more())
        });
        decided.is_some_and(|one| one.overall() == Difference::Worse)
    };
    assert_eq!((0..25).filter(|seed| fails(1.0, *seed)).count(), 0);
    assert!((25..35).filter(|seed| fails(1.1, *seed)).count() >= 9);
}

#[test]
fn a_handful_of_tail_requests_decides_nothing() {
    let pair = |index| {
        let side = |slowest_us| sample(&[(100.0, 3), (slowest_us, u64::from(index == 7))], 10.0);
        Samples {
            baseline: side(200.0),
            again: None,
            candidate: side(400.0),
        }
    };
    let judgement = judge(&(0..30).map(pair).collect::<Vec<_>>(), &Rules::default());
    let p99 = finding(&judgement, AbMetric::P99);
    let [low, high] = p99.interval.unwrap();
    assert!(
        low < 0.0 && p99.change > 0.9 && high > p99.change,
        "{p99:?}"
    );
    assert_eq!(p99.verdict, Difference::INCONCLUSIVE);
}

#[test]
fn a_tolerance_of_memory_in_bytes_is_also_a_share_in_json() {
    let tolerance = super::judgement::Tolerance::new(Amount::Absolute(200.0), 800.0);
    assert_eq!(
        serde_json::to_value(tolerance).unwrap(),
        serde_json::json!({ "absolute": 200.0, "relative": 0.25 })
    );
}

#[test]
fn a_rare_command_that_takes_longer_in_the_server_fails_and_stands_out() {
    let server = |rare_us: f64| Sample {
        commands: vec![
            ("get".to_owned(), sample(&[(100.0, 980)], 0.5)),
            ("zadd".to_owned(), sample(&[(100.0, 20)], rare_us)),
        ],
        ..with_stalls(0.0, 0)
    };
    for (rare_us, expected) in [(2.8, Difference::Same), (4.0, Difference::Worse)] {
        // A wait for a core now and then falls into the command.
        let pair = |index: usize| Samples {
            baseline: server(if index.is_multiple_of(10) { 200.0 } else { 2.0 }),
            again: None,
            candidate: server(rare_us),
        };
        let judgement = judge(&(0..30).map(pair).collect::<Vec<_>>(), &Rules::default());
        assert_eq!(judgement.overall(), expected);
        let standing_out: Vec<bool> = judgement
            .commands
            .iter()
            .map(|command| command.stands_out)
            .collect();
        assert_eq!(standing_out, [false, expected == Difference::Worse]);
    }
}

#[test]
fn the_tests_of_a_suite_share_the_chance_of_a_false_alarm() {
    let pairs = beside_a_calm_baseline(|_| sample(&[(125.0, 1000)], 10.0));
    let mut rules = Rules::default();
    rules.set_suite(&[0, 0, 2, 0]);
    let judgement = judge(&pairs, &rules);
    assert_eq!(
        finding(&judgement, AbMetric::Mean).level,
        1.0 - 0.022 / 40.0
    );
    assert_eq!(
        finding(&judgement, AbMetric::Stall).level,
        1.0 - 0.001 / 4.0
    );
}

#[test]
fn a_busy_machine_excuses_only_what_it_has_made_inconclusive_and_nothing_if_strict() {
    let pairs = beside_a_calm_baseline(|index| sample(&[([50.0, 150.0][index % 2], 1000)], 10.0));
    for (is_strict, expected) in [(false, Difference::Same), (true, Difference::INCONCLUSIVE)] {
        let mut rules = Rules::default();
        rules
            .tolerances
            .push((AbMetric::P99, Amount::Relative(1.0)));
        rules.set_strict(is_strict);
        let mut judgement = judge(&pairs, &rules);
        judgement.excuse_busy_machine(&rules);
        assert_eq!(judgement.overall(), expected, "{judgement:?}");
        assert_eq!(judgement.not_judged.contains(&AbMetric::Mean), !is_strict);
        assert!(!judgement.not_judged.contains(&AbMetric::P99));
    }
}

#[test]
fn resident_memory_may_differ_by_a_tenth_or_a_mebibyte() {
    for (mebibytes, expected) in [
        ([4.0, 4.9], Difference::Same),
        ([100.0, 109.0], Difference::Same),
        ([100.0, 146.0], Difference::Worse),
    ] {
        let [baseline, candidate] = mebibytes.map(|size: f64| Sample {
            resident_bytes: Some((size * 1_048_576.0) as u64),
            ..with_stalls(0.0, 0)
        });
        let pairs = vec![
            Samples {
                baseline,
                again: None,
                candidate
            };
            30
        ];
        assert_eq!(judge(&pairs, &Rules::default()).overall(), expected);
    }
}
