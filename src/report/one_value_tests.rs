//! Tests that a metric has the same value in `run`, `compare`, `trend`, `gate` and `expect`, and that this value is right. The
//! recording has three very unequal repetitions, so that means, maxima and merged histograms all differ.

use std::collections::BTreeMap;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde_json::Value;

use super::Figures;
use super::comparison::ComparisonFigures;
use super::metric_values::WithMetrics;
use super::trend::{History, Question};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Comparison, Expectation, Plan, Side};
use cachebench_model::recording::application::{ApplicationRecord, CacheMemory};
use cachebench_model::recording::counts::{Bytes, Lag, Portion, Refills, Transactions};
use cachebench_model::recording::fixture;
use cachebench_model::recording::peaks::{Lengths, Peak};
use cachebench_model::recording::records::*;
use cachebench_model::recording::replies::Replies;
use cachebench_model::recording::stalls::{Cause, Stall, Stalls};
use cachebench_verdicts::gate;
use cachebench_workload::objectives::any_metric;

/// The size of each repetition. All its numbers follow from it.
const SIZES: [u64; 3] = [1, 6, 2];

const WORKLOAD: &str = "
target: { embedded-cluster: { replicas: 1 } }
keys: { users: { count: 10 } }
phases: [ mix: { operations: { get: 50%, set: 45%, tx: { share: 5%, send: [MULTI, set, EXEC] } }, for: 30s, reconnect_every: 9 } ]
events: [ { phase: mix, at: 10s, kill: master 1 } ]
survival: { groups: { low: 0..5 } }
";

/// The latencies of a repetition in nanoseconds. A smaller repetition is slower.
fn latencies(size: u64) -> impl Iterator<Item = u64> {
    (1..=1000 * size).map(move |rank| rank * 600 / size / size)
}

fn recorded(nanoseconds: impl Iterator<Item = u64>) -> Latency {
    let mut histogram = Histogram::new(3).unwrap();
    nanoseconds.for_each(|one| histogram.record(one).unwrap());
    Latency::of(&histogram)
}

/// `k` stalls of `k` eighths of a second, and a longer one of cachebench itself.
fn stalls(k: u64) -> Stalls {
    let at = |second: u64| fixture::stall(second as f64..second as f64 + k as f64 / 8.0);
    let own = Stall {
        blame: Cause::Cachebench.into(),
        ..fixture::stall(20.0..25.0)
    };
    let mut stalls = Stalls::default();
    stalls.add((0..k).map(at).chain([own]));
    stalls
}

fn application(k: u64) -> ApplicationRecord {
    ApplicationRecord {
        servers: Vec::new(),
        queries: 50 * k,
        duplicate_queries: 11 * k,
        asked_queries: Some(70 * k),
        slow_requests: Some(0),
        updates: 0,
        cache_errors: 7 * k,
        query_time: Latency::none(),
        connection_wait: Latency::none(),
        stale_reads: Some(13 * k),
        stale_age: recorded([k * 1_000_000].into_iter()),
        memory: CacheMemory {
            local_bytes: 100 * k,
            shared_bytes: 5000,
            ..CacheMemory::default()
        },
        timeline: Vec::new(),
    }
}

fn times_by_name(k: u64) -> BTreeMap<String, Latency> {
    let gets = recorded(latencies(k).map(|ns| ns / 2));
    [("get".to_owned(), gets)].into()
}

fn counts(k: u64) -> PhaseRecord {
    PhaseRecord {
        reads_by_space: [("users".to_owned(), Reads { hits: k, misses: 3 })].into(),
        connect: Some(recorded(latencies(k).map(|ns| 3 * ns))),
        tls_handshake: Some(recorded(latencies(k).map(|ns| 2 * ns))),
        left_out: Some(Portion { some: 1, all: 4 }),
        refills: Some(Refills {
            recorded: 5,
            moved: 1,
            made_up: 2,
            dropped: 9,
        }),
        bytes: Some(Bytes {
            sent: 700 * k,
            received: 900 * k,
        }),
        value_bytes: Some(Reads {
            hits: 80,
            misses: 20,
        }),
        transactions: Some(Transactions {
            count: 50 * k,
            aborts: 5 * k,
        }),
        missing_fields: 11 * k,
        replies: checked(k),
        peak_misses: Some(Peak::of([(0, 1), (4, 9 * k)].into_iter())),
        peak_errors: Some(Peak::of([(0, 1), (4, 2 * k)].into_iter())),
        peak_queries: Some(Peak::of([(0, 1), (4, 5 * k)].into_iter())),
        lengths: Some(Lengths {
            peak: 40 * k,
            last: 4 * k,
            samples: Vec::new(),
        }),
        stalls: Some(stalls(k)),
        moved_keys: Some(Portion { some: k, all: 10 }),
        replica_lag: Some(Lag::new(
            Duration::from_millis(k),
            Duration::from_millis(5 * k),
        )),
        ..PhaseRecord::default()
    }
}

fn phase(k: u64) -> PhaseRecord {
    let by = |pairs: [(&str, u64); 2]| BTreeMap::from(pairs.map(|(at, n)| (at.to_owned(), n)));
    let census = Census {
        distinct: 7 * k,
        hottest_share: 0.1 * k as f64,
        hottest_percent_share: 0.9,
        exponent: Some(0.2 * k as f64),
    };
    PhaseRecord {
        name: "mix".to_owned(),
        elapsed_s: 20.0 + k as f64,
        operations: 1000 * k,
        throughput: 1000.0 * k as f64 / (20.0 + k as f64),
        operations_by_kind: by([("get", 600 * k), ("set", 400 * k)]),
        latency: recorded(latencies(k)),
        latency_by_kind: times_by_name(k),
        errors: by([("OOM", 3 * k), ("timeout", k)]),
        in_flight: 2,
        server_cpu_s: Some(0.5),
        due: 1001 * k + 2,
        hits: 100 * k,
        misses: 100,
        verified: Some(Verified {
            values: 90,
            corrupt: 4 * k,
            foreign: 5 * k,
        }),
        fan_out: Some(FanOutRecord {
            undetermined: 8 * k,
            out_of_order: 9 * k,
            ..fixture::deliveries(1002 * k, 2 * k, &recorded(latencies(k).map(|ns| 2 * ns)))
        }),
        application: Some(application(k)),
        applied: Some(AppliedRecord {
            duplicates: 10 * k,
            lost: 1,
            ..AppliedRecord::default()
        }),
        cluster: Some(ClusterRecord {
            requests_by_node: by([("a", 10 * k), ("b", 5)]),
            cpu_s_by_node: [("a".to_owned(), 4.0), ("b".to_owned(), 1.0)].into(),
            ..ClusterRecord::default()
        }),
        drawn: Some(Drawn {
            requests: 1000 * k,
            census: Some(census),
            ideal: Some(Ideal {
                room_keys: 5,
                hit_ratio: 0.15 * k as f64,
            }),
            left_out: None,
        }),
        ..counts(k)
    }
}

fn recording() -> Recording {
    let mut recording = fixture::failover();
    recording.experiment = cachebench_workload::parse(WORKLOAD).unwrap();
    let groups = &mut recording.experiment.variants[0].plan.survival.groups;
    groups.retain(|group| group.name == "low");
    let model = recording.variants[0].repetitions.remove(0);
    let survival = fixture::lru_flood().variants[0].repetitions[0]
        .survival
        .clone();
    let repetition = |k: u64| {
        let sample = |used_memory_bytes| Sample {
            used_memory_bytes,
            rss_bytes: used_memory_bytes * 3 / 2,
            keys: 10 * k,
            evicted_keys: 17 * k,
            ..model.samples[0].clone()
        };
        let group = GroupSurvival {
            name: "low".to_owned(),
            written: 10 + k,
            refused: 0,
            present: k,
        };
        let mut phase = phase(k);
        phase.search = Some(cachebench_model::recording::search::SearchRecord {
            bottleneck: None,
            objective: "p99 < 1ms".to_owned(),
            highest_rate: Some(700.0 * k as f64),
            missed_rate: None,
            limit: None,
            latency: "p99".to_owned(),
            latency_limit_s: None,
            trials: Vec::new(),
            stall: None,
        });
        let mut repetition = Repetition {
            phases: vec![phase],
            events: vec![model.events[0].clone()],
            samples: vec![sample(9000 * k), sample(8000)],
            survival: survival.clone().map(|survival| SurvivalRecord {
                present: 20 * k,
                fidelity: 0.125 * k as f64,
                groups: vec![group],
                ..survival
            }),
            read_back: Some(ReadBackRecord {
                keys: 99,
                lost: k,
                unread: 2,
                ..ReadBackRecord::default()
            }),
            full_resyncs: Some(2 * k),
            ..Repetition::default()
        };
        fixture::recover(&mut repetition, Some(0.5 * k as f64), Some(0.75 * k as f64));
        repetition
    };
    recording.variants[0].repetitions = SIZES.map(repetition).to_vec();
    recording
}

/// The statistics of the latencies of all repetitions times `factor`, from the sorted list instead of a histogram. `lost` further
/// ones never end.
fn times(prefix: &str, factor: f64, lost: usize) -> Vec<(String, f64)> {
    let all = SIZES.into_iter().flat_map(latencies);
    let mut all: Vec<f64> = all.map(|ns| ns as f64 * factor * 1e-9).collect();
    all.sort_by(f64::total_cmp);
    let (mean, max) = (
        all.iter().sum::<f64>() / all.len() as f64,
        all[all.len() - 1],
    );
    all.extend(vec![f64::INFINITY; lost]);
    let at = |thousandths: usize| all[(all.len() * thousandths).div_ceil(1000) - 1];
    let named = [
        ("mean", mean),
        ("max", max),
        ("p50", at(500)),
        ("p99", at(990)),
        ("p99.9", at(999)),
    ];
    named
        .map(|(name, value)| (format!("{prefix}.{name}"), value))
        .to_vec()
}

/// The mean over all repetitions of a number that follows from their size.
fn mean(of: fn(f64) -> f64) -> f64 {
    SIZES.map(|k| of(k as f64)).iter().sum::<f64>() / 3.0
}

fn checked(k: u64) -> Vec<Replies> {
    vec![Replies {
        passed: Some(Portion {
            some: 3 * k,
            all: 4 * k,
        }),
        ..Replies::default()
    }]
}

/// The right values of the metrics about bytes, peaks, transactions and connections.
fn totals() -> Vec<(String, f64)> {
    let numbers = [
        ("mix.bytes_sent", 2100.0),
        ("mix.bytes_received", 2700.0),
        (
            "mix.bytes_sent_per_second",
            mean(|k| 700.0 * k / (20.0 + k)),
        ),
        (
            "mix.bytes_received_per_second",
            mean(|k| 900.0 * k / (20.0 + k)),
        ),
        ("mix.misses_per_second", mean(|k| 100.0 / (20.0 + k))),
        ("mix.peak_misses", 27.0),
        ("mix.peak_errors", 6.0),
        ("mix.peak_queries", 15.0),
        ("mix.peak_length", 240.0),
        ("mix.final_length", 12.0),
        ("mix.stalls", 6.0),
        ("mix.stalls.max", 0.75),
        ("mix.stalls.total", 4.5),
        ("mix.byte_miss_ratio", 0.2),
        ("mix.transactions", 150.0),
        ("mix.aborts", 15.0),
        ("mix.checks", 0.75),
        ("mix.failed_checks", 3.0),
        ("mix.abort_ratio", 0.1),
        ("mix.connections", 3000.0),
    ];
    numbers.map(|(name, value)| (name.to_owned(), value)).into()
}

/// The right value of every metric.
#[rustfmt::skip]
fn truth() -> BTreeMap<String, f64> {
    let numbers = [
        ("mix.operations", 3000.0),
        ("mix.throughput", mean(|k| 1000.0 * k / (20.0 + k))),
        ("mix.cpu_per_request", mean(|k| 0.5 / (1000.0 * k))),
        ("mix.errors", 14.0),
        (
            "mix.error_rate",
            mean(|k| (4.0 * k + 2.0) / (1001.0 * k + 2.0)),
        ),
        ("mix.unanswered", 5.0),
        ("mix.hits", 300.0),
        ("mix.misses", 100.0),
        ("mix.hit_ratio", mean(|k| k / (k + 1.0))),
        ("mix.corrupt", 12.0),
        ("mix.foreign", 15.0),
        ("mix.distinct", 21.0),
        ("mix.hottest_share", 0.3),
        ("mix.exponent", 0.6),
        ("mix.ideal_hit_ratio", 0.45),
        (
            "mix.busiest_node_share",
            mean(|k| 10.0 * k / (10.0 * k + 5.0)),
        ),
        ("mix.busiest_node_rate", 750.0),
        ("mix.recovery", 1.5),
        ("mix.recovery.old_rate", 2.25),
        ("mix.duplicates", 30.0),
        ("mix.cache_errors", 21.0),
        ("mix.missing_fields", 33.0),
        ("mix.left_out", 0.25), ("mix.refills", 8.0), ("mix.made_up_refills", 0.25),
        ("mix.moved_keys", 0.3),
        ("mix.replica_lag.mean", 0.003),
        ("mix.replica_lag.max", 0.03),
        ("mix.highest_rate", 2100.0),
        ("mix.delivered", 3000.0),
        ("mix.lost", 6.0),
        ("mix.undetermined", 24.0),
        ("mix.out_of_order", 27.0),
        ("mix.get.operations", 1800.0),
        ("mix.users.hit_ratio", mean(|k| k / (k + 3.0))),
        ("survival.low", mean(|k| k / (10.0 + k))),
        ("survival.fidelity", 0.375),
        ("server.evicted_keys", 51.0),
        ("server.used_memory", 54_000.0),
        ("server.resident_memory", 81_000.0),
        ("server.fragmentation", 1.5),
        ("server.full_resyncs", 6.0),
        ("read_back.lost", 6.0),
        ("survivors", 60.0),
        ("final_memory", 8000.0),
        ("survivors of low", 3.0),
        ("bytes_per_key", mean(|k| 800.0 / k)),
    ];
    let numbers = numbers.map(|(name, value)| (name.to_owned(), value));
    let times = [
        times("mix.latency", 1.0, 0),
        times("mix.get.latency", 0.5, 0),
        times("mix.delivery", 2.0, 18),
        totals(),
        of_application(),
        times("mix.connect", 3.0, 0),
        times("mix.tls_handshake", 2.0, 0),
    ];
    numbers.into_iter().chain(times.concat()).collect()
}

/// The metric with this name. The recording also has measures that the workload could not name, such as those of an application.
fn named(name: &str, plan: &Plan) -> AnyMetric {
    let of_phase = PhaseMeasure::usual().find(|one| name == format!("mix.{}", one.name()));
    match of_phase {
        Some(measure) => AnyMetric::Phase(0, Part::Whole, measure),
        None => any_metric("--metric", name, plan).unwrap(),
    }
}

/// The values that commands show, by the name of the metric. An infinite value is "never".
#[derive(Default)]
struct Shown(BTreeMap<String, Vec<(&'static str, f64)>>);

impl Shown {
    fn add(&mut self, name: &str, place: &'static str, value: Option<f64>) {
        let values = self.0.entry(name.to_owned()).or_default();
        values.push((place, value.unwrap_or(f64::INFINITY)));
    }

    fn expect_and_trend(&mut self, recording: &Recording) {
        let groups = &recording.first_plan().survival.group_names();
        let of_run = RunMeasure::with_groups(groups).into_iter();
        let of_run = of_run.filter(|one| one.is_in_expressions());
        let of_run = of_run.map(|one| one.name(groups));
        let of_phase = PhaseMeasure::usual().map(|one| format!("mix.{}", one.name()));
        let of_parts = [
            "mix.get.operations",
            "mix.get.latency.p99",
            "mix.users.hit_ratio",
        ];
        let history = [("a".to_owned(), recording.clone())];
        let mut objectives = Vec::new();
        for name in of_phase.chain(of_run).chain(of_parts.map(str::to_owned)) {
            let metric = named(&name, recording.first_plan());
            let question = Question {
                metric,
                text: &name,
                variant: 0,
            };
            let trend = History::of(&history, &question, |_| None).unwrap();
            assert_eq!(trend.points.len(), 1, "{:?}", trend.left_out);
            self.add(&name, "trend", trend.points[0].value);
            if let Ok(parsed) = any_metric("--metric", &name, recording.first_plan()) {
                assert_eq!(parsed, metric, "{name}");
            }
            objectives.push(Expectation {
                text: name,
                is_for_other_variants: false,
                sides: [Side::Metric(metric), Side::Number(0.0)],
                comparison: Comparison::AtLeast,
            });
        }
        let mut judged = recording.clone();
        gate::demand(&mut judged, &objectives);
        assert_eq!(judged.expectations.len(), objectives.len());
        for verdict in &judged.expectations {
            let name = verdict.text.split(' ').next().unwrap();
            self.add(name, "expect and gate --objective", verdict.left);
        }
    }

    fn compare_and_gate(&mut self, recording: &Recording) {
        let groups = &recording.first_plan().survival.group_names();
        let of_run = RunMeasure::with_groups(groups).into_iter();
        let of_run = of_run.map(|one| (one.title(groups), one.name(groups)));
        let of_phase = PhaseMeasure::usual().map(|one| {
            (
                format!("mix: {}", one.title()),
                format!("mix.{}", one.name()),
            )
        });
        let names: BTreeMap<String, String> = of_run.chain(of_phase).collect();
        let both = ["a", "b"].map(|path| (path.to_owned(), recording.clone()));
        let rows = ComparisonFigures::new(&both).rows;
        assert!(rows.len() >= 19, "{rows:?}");
        for row in rows {
            self.add(&names[&row.figure], "compare", row.means[1]);
        }
        let tolerances = [
            "hit_ratio=1%",
            "survivors=1",
            "evicted_keys=1",
            "bytes_per_key=1",
            "final_memory=1kb",
            "cache_errors=1",
            "peak_misses=1",
            "peak_errors=1",
            "peak_queries=1",
            "peak_length=1",
            "final_length=1",
            "checks=1%",
            "failed_checks=1",
        ]
        .map(|text| gate::figures::allowance("--tolerance", text, recording.first_plan()).unwrap());
        let gates = gate::exact::compare(recording, recording, &tolerances);
        assert!(gates.len() >= 5, "{gates:?}");
        for gate::exact::FigureGate { gate, .. } in gates {
            self.add(&gate.figure, "baseline of gate", Some(gate.baseline));
            self.add(&gate.figure, "candidate of gate", gate.candidate);
        }
    }

    fn run(&mut self, recording: &Recording) {
        let json =
            serde_json::to_value(WithMetrics::of(recording, Figures::new(recording))).unwrap();
        jsonschema::validate(&super::schema_of::<WithMetrics>().to_value(), &json).unwrap();
        for (name, value) in json["metrics"]["run"].as_object().unwrap() {
            self.add(name, "metrics of run", value.as_f64());
        }
        for (name, field) in FIELDS {
            let field = field.replace("mix/", "phases/0/");
            let value: &Value = json.pointer(&format!("/cells/0/{field}")).expect(&field);
            self.add(
                name,
                "tables of run",
                value.get("mean").unwrap_or(value).as_f64(),
            );
        }
    }
}

/// The fields from which the tables of a report are made, each with the metric that it shows.
const FIELDS: [(&str, &str); 34] = [
    ("mix.operations", "mix/operations"),
    ("mix.throughput", "mix/throughput"),
    ("mix.throughput", "total/throughput"),
    ("mix.hit_ratio", "mix/hit_ratio"),
    ("mix.errors", "mix/errors"),
    ("mix.unanswered", "mix/unanswered"),
    ("mix.latency.p50", "mix/latency/p50_s"),
    ("mix.latency.p99", "mix/latency/p99_s"),
    ("mix.latency.p99.9", "mix/latency/p999_s"),
    ("mix.latency.max", "mix/latency/max_s"),
    ("mix.get.operations", "mix/kinds/0/operations"),
    ("mix.get.latency.p99", "mix/kinds/0/latency/p99_s"),
    ("mix.users.hit_ratio", "mix/spaces/0/hit_ratio"),
    ("mix.delivered", "mix/delivery/delivered"),
    ("mix.lost", "mix/delivery/lost"),
    ("mix.undetermined", "mix/delivery/undetermined"),
    ("mix.out_of_order", "mix/delivery/out_of_order"),
    ("mix.delivery.p50", "mix/delivery/delivery/p50_s"),
    ("mix.delivery.p99", "mix/delivery/delivery/p99_s"),
    ("mix.delivery.p99.9", "mix/delivery/delivery/p999_s"),
    ("mix.delivery.max", "mix/delivery/delivery/max_s"),
    ("mix.recovery", "mix/recovery/first_success_s"),
    ("mix.recovery.old_rate", "mix/recovery/old_rate_s"),
    ("mix.error_rate", "mix/application/failed_share"),
    ("mix.stale_age.max", "mix/application/stale_age_max_s"),
    ("mix.cache_memory", "mix/application/memory_bytes"),
    ("mix.distinct", "mix/drawn/distinct"),
    ("mix.hottest_share", "mix/drawn/hottest_share"),
    ("mix.exponent", "mix/drawn/exponent"),
    ("mix.ideal_hit_ratio", "mix/drawn/ideal_hit_ratio"),
    ("survival.low", "survival/0/present"),
    ("survival.fidelity", "fidelity"),
    ("server.evicted_keys", "evicted_keys"),
    ("server.used_memory", "used_memory_bytes_max"),
];

#[test]
fn one_name_has_one_right_value_in_all_commands() {
    let (recording, truth, mut shown) = (recording(), truth(), Shown::default());
    shown.expect_and_trend(&recording);
    shown.compare_and_gate(&recording);
    shown.run(&recording);
    let mut wrong = Vec::new();
    for (name, values) in &shown.0 {
        let right = *truth
            .get(name)
            .unwrap_or_else(|| panic!("add `{name}` to `truth`"));
        let (_, first) = values[0];
        // A histogram has three significant digits.
        let is_time = ["latency", "delivery.", "age", "connect.", "tls_handshake."]
            .iter()
            .any(|word| name.contains(word));
        let error = if is_time { 2e-3 } else { 1e-12 };
        let is_right = first == right || (first / right - 1.0).abs() <= error;
        if !is_right || values.len() < 3 || values.iter().any(|(_, value)| *value != first) {
            wrong.push(format!("{name} is {right}, but: {values:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn of_application() -> Vec<(String, f64)> {
    let numbers = [
        ("mix.queries", 150.0),
        ("mix.duplicate_queries", 33.0),
        ("mix.asked_queries", 210.0),
        ("mix.slow_share", 0.0),
        ("mix.stale_reads", 39.0),
        ("mix.stale_age.max", 0.006),
        ("mix.cache_memory", 5300.0),
    ];
    numbers.map(|(name, value)| (name.to_owned(), value)).into()
}
