//! Tests what the screen says about stalls, slow nodes and `bench`.

use hdrhistogram::Histogram;

use crate::document::one_screen::{self, Screen};
use crate::{Figures, describe};
use cachebench_model::recording::counts::Bytes;
use cachebench_model::recording::fixture::{self, stall};
use cachebench_model::recording::network::Network;
use cachebench_model::recording::records::{Latency, PhaseRecord, Recording, Repetition};
use cachebench_model::recording::stalls::{Blame, Cause, Sender, Stall, Stalls};

/// 10,000 requests of 1 ms, of which `slow` have taken 200 ms instead.
fn latency(slow: u64) -> Latency {
    let mut histogram = Histogram::new(3).unwrap();
    histogram.record_n(1_000_000, 10_000 - slow).unwrap();
    histogram.record_n(200_000_000, slow).unwrap();
    Latency::of(&histogram)
}

fn keys(at_s: f64) -> Stall {
    Stall {
        blame: Blame {
            detail: Some("KEYS".to_owned()),
            sender: Some(Sender::Other),
            ..Cause::Command.into()
        },
        ..stall(at_s..at_s + 0.2)
    }
}

/// A closed loop of 10 s with `slow` requests in the stalls `list`.
fn recording(slow: u64, list: Vec<Stall>) -> Recording {
    let mut stalls = Stalls {
        latency_without: Some(latency(0)),
        ..Stalls::default()
    };
    stalls.add(list);
    let phase = PhaseRecord {
        name: "mix".to_owned(),
        elapsed_s: 10.0,
        due: 10_000,
        operations: 10_000,
        throughput: 1000.0,
        latency: latency(slow),
        stalls: Some(stalls),
        client_threads: 1,
        client_cpu_s: 4.0,
        server_cpu_s: Some(9.5),
        server_busy_share: Some(0.95),
        ..PhaseRecord::default()
    };
    let mut recording = fixture::zipf_read();
    let text = "target: redis://cache\nkeys: 9\nphases: [ mix: { operations: set, for: 10s } ]";
    recording.experiment = cachebench_workload::parse(text).unwrap();
    recording.variants.truncate(1);
    recording.variants[0].repetitions = vec![Repetition {
        phases: vec![phase],
        ..Repetition::default()
    }];
    recording.warnings.clear();
    recording.expectations.clear();
    recording
}

fn phase(recording: &mut Recording) -> &mut PhaseRecord {
    &mut recording.variants[0].repetitions[0].phases[0]
}

/// Returns the words of the first screen, which must fit.
fn screen(recording: &Recording) -> String {
    let screen = Screen {
        columns: 80,
        lines: 23,
        scrolls: true,
    };
    let text = one_screen::render(
        &describe(recording, &Figures::new(recording), None),
        "page",
        screen,
    );
    let text = anstream::adapter::strip_str(&text).to_string();
    assert!(text.lines().count() <= 23, "{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn must_have(recording: &Recording, parts: &[&str]) {
    let screen = screen(recording);
    for part in parts {
        assert!(screen.contains(part), "no {part:?} in {screen}");
    }
}

#[test]
fn a_run_without_stalls_says_nothing_about_them() {
    assert!(!screen(&recording(0, Vec::new())).contains("stall"));
}

#[test]
fn stalls_that_decide_p99_are_in_the_answer_with_their_cause_and_advice() {
    must_have(
        &recording(400, vec![keys(2.0), keys(5.0)]),
        &[
            "Without 2 stalls, p99 would be 1 ms. Cause: KEYS from another client.",
            "5.0 s 200 ms KEYS from another client",
            "Use SCAN instead",
        ],
    );
}

#[test]
fn a_closed_loop_does_not_hide_its_stalls() {
    must_have(
        &recording(20, vec![keys(2.0), keys(5.0)]),
        &["Requests waited for 400 ms in 2 stalls; p99 hides that"],
    );
}

#[test]
fn the_delays_of_cachebench_are_not_the_servers() {
    let own = Stall {
        blame: Cause::Cachebench.into(),
        ..keys(2.0)
    };
    must_have(
        &recording(200, vec![own]),
        &["Without cachebench's own delays, p99 would be 1 ms."],
    );
}

#[test]
fn one_note_says_why_stalls_have_no_cause() {
    let mut recording = recording(400, vec![stall(2.0..2.2), stall(5.0..5.2)]);
    phase(&mut recording)
        .stalls
        .as_mut()
        .unwrap()
        .why_unexplained = Some("INFO is refused".to_owned());
    assert_eq!(
        screen(&recording)
            .matches("not be looked for, because INFO is refused")
            .count(),
        1
    );
}

#[test]
fn a_node_is_called_slow_only_if_many_of_its_requests_were() {
    let mut recording = recording(0, Vec::new());
    let nodes = |slow| {
        [("a:1", 0), ("b:1", slow), ("c:1", 0)].map(|(node, slow)| (node.to_owned(), latency(slow)))
    };
    phase(&mut recording).latency_by_node = nodes(50).into();
    assert!(!screen(&recording).contains("b:1"));
    phase(&mut recording).latency_by_node = nodes(500).into();
    must_have(
        &recording,
        &["Node b:1 was slow: p99 was 200 ms there, and at most 1 ms on the others."],
    );
}

#[test]
fn bench_shows_its_load_its_commands_and_its_limit_on_one_screen() {
    let stalls = (0..7).map(|second| keys(f64::from(second)));
    let mut recording = recording(20, stalls.collect());
    recording.command = vec!["cachebench".to_owned(), "bench".to_owned()];
    must_have(
        &recording,
        &[
            "pipeline 1, closed loop, 9 keys",
            "command requests/s p50 p99 p99.9 max all 1k 1 ms 1 ms 200 ms 200 ms",
            "└1 ms └10 ms └100 ms",
            "The server was the limit. The server's main thread was 95% busy, and cachebench was 40% busy.",
            "4 of 7 stalls",
        ],
    );
}

#[test]
fn the_slowest_command_of_a_sequence_is_named_beside_the_pooled_latency() {
    let mut recording = recording(0, Vec::new());
    let text = "target: redis://cache\nkeys: 9\nphases: [ mix: { for: 10s, operations: { \
                store: { send: 'SET {key} {value}', then: 'WAIT 1 1000' } } } ]";
    recording.experiment = cachebench_workload::parse(text).unwrap();
    let phase = &mut recording.variants[0].repetitions[0].phases[0];
    for (name, slow) in [("store", 0), ("wait", 9000)] {
        phase.operations_by_kind.insert(name.to_owned(), 10_000);
        phase.latency_by_kind.insert(name.to_owned(), latency(slow));
    }
    must_have(&recording, &["mostly waited for `wait`", "201 ms"]);
}

#[test]
fn stalls_beside_a_hit_ratio_come_with_the_word_that_the_machine_was_busy() {
    let mut recording = recording(400, vec![keys(1.0), keys(5.0)]);
    let text = "target: redis://cache\nkeys: 9\nphases: [ mix: { operations: get, on_miss: set, rate: 1k/s, for: 10s } ]";
    recording.experiment = cachebench_workload::parse(text).unwrap();
    let phase = phase(&mut recording);
    phase.hits = 6000;
    phase.misses = 4000;
    phase.client_delayed_s = 8.0;
    must_have(
        &recording,
        &["Without 2 stalls", "too busy to measure speed"],
    );
}

#[test]
fn the_cpu_time_of_a_paced_load_includes_its_polling() {
    let mut recording = recording(20, Vec::new());
    recording.command = vec!["cachebench".to_owned(), "bench".to_owned()];
    let phase = &mut recording.variants[0].repetitions[0].phases[0];
    phase.client_cpu_s = 0.7 * phase.elapsed_s;
    phase.client_spin_s = 0.69 * phase.elapsed_s;
    must_have(&recording, &["cachebench used 0.70 cores, including"]);
}

#[test]
fn bench_advises_more_clients_only_if_requests_wait_nowhere() {
    let limit = |round_trip_s, queue_s| {
        let mut recording = recording(0, Vec::new());
        recording.command = vec!["cachebench".to_owned(), "bench".to_owned()];
        let phase = phase(&mut recording);
        phase.server_busy_share = Some(0.1);
        phase.bytes = Some(Bytes {
            sent: 10 << 10,
            received: 20 << 20,
        });
        phase.network = Some(Network {
            round_trip_s,
            batch: None,
            queue_s,
        });
        recording
    };
    must_have(
        &limit(0.0009, None),
        &[
            "Too few requests in flight were the limit: 1 for each round trip. Try more clients",
            "The idle round trip was 900 µs; the load sent 1 KiB/s and received 2 MiB/s.",
        ],
    );
    must_have(
        &limit(0.0001, Some(0.0008)),
        &["The bandwidth of the link was the limit; more clients would only"],
    );
    must_have(
        &limit(0.0001, None),
        &["The signs do not show what the limit was."],
    );
}

#[test]
fn a_hint_does_not_advise_what_is_already_set() {
    let advises = |cause: Cause, has_directive| {
        let blame = Blame {
            has_directive,
            ..cause.into()
        };
        blame
            .advice()
            .unwrap()
            .contains(cause.directive().unwrap().0)
    };
    for cause in [
        Cause::Expiry,
        Cause::Eviction,
        Cause::Aof,
        Cause::Unexplained,
    ] {
        assert_eq!(
            [advises(cause, false), advises(cause, true)],
            [true, false],
            "{cause:?}"
        );
    }
}

#[test]
fn bench_does_not_take_requests_for_a_lost_node_for_replies() {
    let mut recording = recording(0, Vec::new());
    recording.command = vec!["cachebench".to_owned(), "bench".to_owned()];
    let phase = phase(&mut recording);
    let errors = [("OOM", 500), ("node_unreachable", 2000), ("timeout", 100)];
    phase.errors = errors.map(|(kind, count)| (kind.to_owned(), count)).into();
    phase.bytes = Some(Bytes {
        sent: 1,
        received: 1,
    });
    phase.network = Some(Network {
        round_trip_s: 0.005,
        batch: None,
        queue_s: None,
    });
    must_have(
        &recording,
        &["succeeded 750", "The idle round trip was 5 ms"],
    );
}
