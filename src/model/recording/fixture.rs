//! Made-up recordings for tests of reports and plots. Their structure is realistic; their numbers are not.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;
use std::time::Duration;

use hdrhistogram::Histogram;

use super::application::{ApplicationRecord, ApplicationServer, CacheMemory, OriginInterval};
use super::packed_columns::{pack_bits, pack_numbers};
use super::records::*;
use crate::plan::Side;
use crate::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use crate::plan::*;

/// A random number generator with a fixed sequence (Knuth's MMIX constants), so that plots in tests never change.
pub(crate) struct Dice(u64);

impl Dice {
    pub(crate) fn unit(&mut self) -> f64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 11) as f64 / (1_u64 << 53) as f64
    }
}

/// Returns the probability that a key survives under an eviction policy, from its rank by last access and its number of
/// accesses.
type Fate = fn(rank: f64, touches: u32) -> f64;

const POLICIES: [(&str, Fate); 6] = [
    ("allkeys-lru", |rank, _| {
        1.0 / (1.0 + ((rank - 6000.0) / 700.0).exp())
    }),
    (
        "allkeys-lru-exact",
        |rank, _| if rank < 6000.0 { 1.0 } else { 0.0 },
    ),
    ("allkeys-lfu", |rank, touches| {
        if touches > 1 {
            1.0
        } else if rank < 5000.0 {
            0.6
        } else {
            0.49
        }
    }),
    (
        "allkeys-random",
        |rank, _| if rank < 5000.0 { 0.68 } else { 0.51 },
    ),
    ("volatile-ttl", |rank, _| 0.9 - rank / 20_000.0),
    ("noeviction", |_, _| 1.0),
];

/// Returns a run of the workload `lru_flood`: under each policy, 5,000 keys are written, 1,000 of them read, and 5,000
/// more written.
pub fn lru_flood() -> Recording {
    // Many tests need this recording, and without optimizations it takes a tenth of a second.
    static MADE: LazyLock<Recording> = LazyLock::new(make_lru_flood);
    MADE.clone()
}

fn make_lru_flood() -> Recording {
    let variants: Vec<VariantRecord> = POLICIES
        .iter()
        .enumerate()
        .map(|(seed, (label, fate))| flood_variant(seed as u64, label, *fate))
        .collect();
    let expectations = vec![
        verdict(
            "survival.read > survival.unread",
            "allkeys-lru",
            0.68,
            0.06,
            true,
        ),
        verdict("flood.errors == 0", "noeviction", 3997.0, 0.0, false),
    ];
    recording(&flood_plan(), variants, expectations)
}

/// Returns a run of the workload `zipf_read`, with one variant, no survival data and a long timeline.
pub fn zipf_read() -> Recording {
    let mut dice = Dice(7);
    let phases = vec![
        phase(&mut dice, "save", 0.0, 2.0, 100_000, (0, 0)),
        phase(&mut dice, "mix", 2.4, 30.0, 1_500_000, (1_350_000, 75_000)),
    ];
    let timeline = timeline(&mut dice, &phases, 0.1);
    let samples = samples(&timeline, 24 << 20, 30_000);
    let repetition = Repetition {
        key_share: None,
        fates: None,
        started_s: 0.0,
        maxmemory_bytes: 24 << 20,
        capacity_keys: None,
        phases,
        timeline,
        events: Vec::new(),
        cluster: None,
        samples,
        survival: None,
        read_back: None,
        journal: None,
        has_shared_rss: false,
        outages: None,
        full_resyncs: None,
    };
    let variants = vec![VariantRecord {
        label: "run".to_owned(),
        directives: Vec::new(),
        repetitions: vec![repetition],
    }];
    let mut plan = flood_plan();
    "zipf_read".clone_into(&mut plan.name);
    "How much of steady traffic does the cache answer?".clone_into(&mut plan.question);
    plan.survival = Survival {
        probe: false,
        groups: Vec::new(),
    };
    recording(
        &plan,
        variants,
        vec![verdict("mix.hit_ratio >= 90%", "run", 0.947, 0.9, true)],
    )
}

/// Returns a run of an application without a cache and with a global one. Only the latter keeps its objective.
pub fn shop() -> Recording {
    let mut recording = zipf_read();
    let ttl = Duration::from_secs(30);
    let application = Application {
        cache: CachePlace::None,
        servers: 3,
        balance: Balance::RoundRobin,
        ttl,
        cache_timeout: ttl,
        local: LocalCache {
            capacity: LocalCapacity::Pages(1000),
            ttl,
        },
        on_write: OnWrite::Invalidate,
        protection: crate::plan::Protection::None,
        ttl_jitter: 0.0,
        objective: Duration::from_micros(10),
        origin: Origin {
            database: Database::Embedded { page_time: ttl },
            connections: 2,
        },
        events: Vec::new(),
    };
    for own in recording.experiment.plans_mut() {
        own.application = Some(Box::new(application.clone()));
    }
    let mut variant = recording.variants.remove(0);
    for (label, hits) in [("none", 0), ("global", 1_350_000)] {
        label.clone_into(&mut variant.label);
        let phase = &mut variant.repetitions[0].phases[1];
        phase.hits = hits;
        phase.misses = 1_425_000 - hits;
        if hits > 0 {
            phase.latency = Latency::of(&Histogram::new(3).unwrap());
        }
        phase.application = Some(application_record(phase));
        recording.variants.push(variant.clone());
    }
    recording
}

/// The record of published messages with `expected` deliveries, of which `lost` are missing. The others took as long as `times`.
pub fn deliveries(expected: u64, lost: u64, times: &Latency) -> FanOutRecord {
    FanOutRecord {
        published: expected,
        expected,
        reached: expected,
        unanswered: 0,
        doubtful: 0,
        delivered: expected - lost,
        lost,
        undetermined: 0,
        is_partial: false,
        out_of_order: 0,
        foreign: 0,
        disconnected: 0,
        resubscribed: 0,
        resubscribe_max_s: 0.0,
        delivery: times.clone(),
        transit: times.clone(),
        clock_error_s: None,
        listener_cpu_s: 0.0,
    }
}

fn application_record(phase: &PhaseRecord) -> ApplicationRecord {
    let server = ApplicationServer {
        views: (phase.hits + phase.misses) / 3,
        shared_hits: phase.hits / 3,
        misses: phase.misses / 3,
        ..ApplicationServer::default()
    };
    let interval = |second: u32| OriginInterval {
        asked_queries: 0,
        at_s: phase.started_s + f64::from(second),
        length_s: 1.0,
        queries: phase.misses / 30,
        duplicate_queries: phase.misses / 60,
        stale_reads: 0,
        connection_wait_max_s: 0.01,
    };
    ApplicationRecord {
        asked_queries: None,
        slow_requests: None,
        servers: vec![server; 3],
        queries: phase.misses,
        duplicate_queries: phase.misses / 2,
        updates: 0,
        cache_errors: 0,
        query_time: phase.latency.clone(),
        connection_wait: phase.latency.clone(),
        stale_reads: Some(0),
        stale_age: Latency::of(&Histogram::new(3).unwrap()),
        memory: CacheMemory {
            shared_bytes: phase.hits,
            distinct_pages: phase.hits / 1000,
            largest_loss: 1.0,
            ..CacheMemory::default()
        },
        timeline: (0..30).map(interval).collect(),
    }
}

/// Returns a run on a cluster of three masters. One of them is killed and restarted, and its replica takes over.
pub fn failover() -> Recording {
    let mut recording = zipf_read();
    for own in recording.experiment.plans_mut() {
        "cluster_failover".clone_into(&mut own.name);
    }
    for own in recording.experiment.plans_mut() {
        "What do clients see when a master dies?".clone_into(&mut own.question);
    }
    for own in recording.experiment.plans_mut() {
        own.target = Target::EmbeddedCluster {
            masters: 3,
            replicas: 1,
        };
    }
    recording.expectations.clear();
    for own in recording.experiment.plans_mut() {
        own.expect.clear();
    }
    let repetition = &mut recording.variants[0].repetitions[0];
    let event = |at_s, what: &str, ended_s| EventRecord {
        at_s,
        ended_s,
        what: what.to_owned(),
        stopped: Vec::new(),
        failure: None,
    };
    let killed = EventRecord {
        stopped: vec!["master 1".to_owned()],
        ..event(10.0, "kill master 1", None)
    };
    repetition.events = vec![
        killed,
        event(20.0, "restart master 1", None),
        event(
            24.0,
            "move 1000 slots from master 2 to master 3",
            Some(28.0),
        ),
    ];
    for interval in &mut repetition.timeline {
        if (10.0..12.0).contains(&interval.at_s) {
            interval.errors = interval.operations / 2;
            let (down, lost) = (interval.errors / 3, interval.errors - interval.errors / 3);
            interval.errors_by_kind = [("CLUSTERDOWN", down), ("node_lost", lost)]
                .map(|(kind, count)| (kind.to_owned(), count))
                .into();
        }
    }
    repetition.cluster = Some(cluster_load());
    repetition.read_back = Some(ReadBackRecord {
        acknowledged: 400_000,
        keys: 10_000,
        kept: 9_996,
        lost: 3,
        undetermined: 1,
        unread: 0,
        left_out: 0,
        losses: Losses {
            keys: pack_numbers([17, 4_711, 9_999]),
            written: pack_numbers([980_001, 990_001, 995_001]),
            found: pack_numbers([970_001, 0, u32::MAX]),
        },
    });
    recover(
        &mut recording.variants[0].repetitions[0],
        Some(1.9),
        Some(2.1),
    );
    recording
}

/// Gives `repetition` one outage, that of `master 1` after the first event. Without `first_success_s`, it lasts until the last phase ends.
pub fn recover(repetition: &mut Repetition, first_success_s: Option<f64>, old_rate_s: Option<f64>) {
    let at_s = repetition.events[0].at_s;
    let end_s = repetition.phases.last().unwrap().times_s().end;
    repetition.outages = None;
    let mut outages = repetition.outages().into_owned();
    outages.list.push(super::outages::ShardOutage {
        shard: Some("master 1".to_owned()),
        at_s,
        length_s: first_success_s.unwrap_or(end_s - at_s),
        has_ended: first_success_s.is_some(),
        event_s: Some(at_s),
        old_rate_s,
        ..Default::default()
    });
    repetition.outages = Some(outages);
}

/// Returns the requests to three masters and two replicas. A replica becomes master at 12 s, and slots move at 26 s.
fn cluster_load() -> ClusterLoad {
    let mut dice = Dice(11);
    let nodes = ["master 1", "master 2", "master 3", "replica 1", "replica 2"];
    let (mut slices, mut ranges) = (Vec::new(), Vec::new());
    for at in (0..20).chain(24..324) {
        let at_s = f64::from(at) * 0.1;
        let stalls = (10.0..12.0).contains(&at_s);
        let first = if stalls {
            0
        } else {
            1_500 + (200.0 * dice.unit()) as u64
        };
        let (gone, led) = if at_s < 10.0 { (first, 40) } else { (0, first) };
        let others = [2_600, 1_500, 0].map(|mean| mean + (150.0 * dice.unit()) as u64);
        slices.push(ClusterSlice {
            at_s,
            length_s: 0.1,
            requests: vec![gone, others[0], others[1], led, 60],
        });
        ranges.extend((0..128).map(|range| match range {
            0..43 if stalls => 0,
            61 => 1_100,
            _ => 30 + (20.0 * dice.unit()) as u32,
        }));
    }
    let slots = |at_s, first, last, node| SlotsRecord {
        at_s,
        first,
        last,
        node,
    };
    ClusterLoad {
        nodes: nodes.map(str::to_owned).to_vec(),
        slices,
        slots_per_range: 128,
        requests_by_range: pack_numbers(ranges),
        owners: vec![
            slots(0.0, 0, 5_460, 0),
            slots(0.0, 5_461, 10_922, 1),
            slots(0.0, 10_923, 16_383, 2),
            slots(12.0, 0, 5_460, 3),
            slots(26.0, 5_461, 6_460, 2),
        ],
        hottest: vec![HotSlot {
            phase: 1,
            slot: 7_865,
            requests: 300_000,
            of: 1_500_000,
            key: Some("key-0".to_owned()),
        }],
    }
}

/// Returns a run whose request rate rises to twice what the server can answer.
pub fn ramp() -> Recording {
    let mut recording = zipf_read();
    let stretch = RateStep {
        from: 1_000.0,
        to: 100_000.0,
        length: Duration::from_secs(30),
    };
    for own in recording.experiment.plans_mut() {
        own.phases = vec![Phase {
            is_flood: false,
            is_warm_up: false,
            lasts_until_steady: false,
            search: None,
            name: "mix".to_owned(),
            beside: false,
            action: Action::Load(Load {
                until: PhaseEnd::Elapsed(stretch.length),
                pace: Rate::Profile(vec![stretch]),
                ..Load::of(vec![Operation::get()], 0..9)
            }),
        }];
    }
    for own in recording.experiment.plans_mut() {
        "ramp".clone_into(&mut own.name);
    }
    for interval in &mut recording.variants[0].repetitions[0].timeline {
        let late = (interval.at_s - 17.0).max(0.0);
        interval.p99_s += 0.1 * late;
        interval.max_s += 0.1 * late;
    }
    recording
}

/// Returns a run that was interrupted before the first measurement.
pub fn nothing() -> Recording {
    let variants = vec![VariantRecord {
        label: "run".to_owned(),
        directives: Vec::new(),
        repetitions: Vec::new(),
    }];
    let mut recording = recording(&flood_plan(), variants, Vec::new());
    recording.outcome = Outcome::Interrupted;
    recording
}

/// Returns a recording with very long names that contain special characters of HTML, SVG, CSV and HdrHistogram logs.
pub fn hostile() -> Recording {
    const NAME: &str = "<script>alert(\"1\")</script>&amp;,'\n]]> -->";
    let mut recording = lru_flood();
    for own in recording.experiment.plans_mut() {
        own.name = NAME.repeat(3);
    }
    for own in recording.experiment.plans_mut() {
        own.question = NAME.repeat(30);
    }
    recording.warnings.push(NAME.to_owned().into());
    recording.server.name = NAME.to_owned();
    recording.command.push(NAME.to_owned());
    for variant in &mut recording.variants {
        variant.label = format!("{NAME}{}", variant.label);
    }
    for verdict in &mut recording.expectations {
        verdict.text = NAME.to_owned();
        verdict.variant = NAME.to_owned();
    }
    for own in recording.experiment.plans_mut() {
        for group in &mut own.survival.groups {
            group.name = NAME.to_owned();
        }
    }
    for repetition in recording
        .variants
        .iter_mut()
        .flat_map(|variant| &mut variant.repetitions)
    {
        for phase in &mut repetition.phases {
            phase.name = NAME.to_owned();
        }
    }
    recording
}

fn recording(plan: &Plan, variants: Vec<VariantRecord>, expectations: Vec<Verdict>) -> Recording {
    let planned = variants.iter().enumerate().map(|(index, record)| {
        let mut plan = plan.clone();
        for expectation in &mut plan.expect {
            expectation.is_for_other_variants = index > 0;
        }
        let mut variant = Variant {
            label: record.label.clone(),
            values: Vec::new(),
            directives: Vec::new(),
            plan,
        };
        for directive in &record.directives {
            variant.set_directive(directive);
        }
        variant
    });
    Recording {
        schema: SCHEMA.to_owned(),
        cachebench: "0.1.0".to_owned(),
        started_at: "2026-11-22T13:00:00Z".to_owned(),
        command: [
            "cachebench",
            "run",
            "workloads/lru_flood.yaml",
            "--seed",
            "42",
        ]
        .map(str::to_owned)
        .to_vec(),
        outcome: Outcome::Complete,
        experiment: Experiment::new(planned.collect()),
        server: Server {
            target: "embedded".to_owned(),
            name: "cachebench".to_owned(),
            version: "0.1.0".to_owned(),
            clock: "virtual".to_owned(),
            run_id: String::new(),
            configuration: BTreeMap::from([("maxmemory-samples".to_owned(), "10".to_owned())]),
        },
        machine: Machine {
            system: "Linux 6.1".to_owned(),
            processor: "Invented CPU".to_owned(),
            cores: 2,
            memory_bytes: 8 << 30,
        },
        variants,
        expectations,
        warnings: Vec::new(),
        servers: Vec::new(),
        parts: Vec::new(),
        merged: Vec::new(),
        seed_variation: Vec::new(),
    }
}

fn template(before: &str) -> Template {
    Template {
        before: before.to_owned(),
        width: 0,
        after: String::new(),
    }
}

fn flood_plan() -> Plan {
    Plan {
        ignored_events: None,
        unchecked_writes: None,
        following: Default::default(),
        stop_if: Vec::new(),
        name: "lru_flood".to_owned(),
        question: "Which keys outlive a flood?".to_owned(),
        seed: 42,
        target: Target::Embedded {
            clock: ClockKind::Virtual,
        },
        client: Client::Plain,
        application: None,
        nominal_rate: Some(1000.0),
        timeouts: Timeouts::default(),
        threads: Threads::Auto,
        directives: Vec::new(),
        capacity: Capacity::Keys(6000),
        capacity_tolerance: 0.05,
        keys: KeySpace {
            name: template("key-"),
            count: 10_000,
            spaces: Vec::new(),
        },
        values: Values::Template(template("value-")),
        settle: Duration::from_millis(1200),
        events: Vec::new(),
        read_back: false,
        phases: Vec::new(),
        survival: flood_survival(),
        repeat: 3,
        expect: flood_expectations(),
        rate_source: RateSource::Assumed,
        servers: Default::default(),
        clean_up: Default::default(),
        value_options: Default::default(),
        survival_csv: SurvivalCsv::Plain,
        spawn_command: Default::default(),
        allows_evict: false,
        allows_overwrite: false,
        allows_scripts: false,
        allows_modules: false,
        is_on_replica: false,
        has_traces_with_replies: false,
        spawns_with_password: false,
        key_statistics: true,
        chosen_prefix: String::new(),
        scaling: None,
        key_traffic: None,
        existing_keys: None,
        found_keys: None,
        outside_files: Vec::new(),
        has_early_elements: false,
        answer: Vec::new(),
        labels: crate::plan::Labels::default(),
        ignored_settings: Vec::new(),
        warnings: Vec::new(),
        unknown_settings: Vec::new(),
    }
}

fn flood_survival() -> Survival {
    let group = |name: &str, keys| Group {
        was_read: None,
        name: name.to_owned(),
        keys,
    };
    Survival {
        probe: true,
        groups: vec![
            group("read", 0..1000),
            group("unread", 1000..5000),
            group("flooded", 5000..10_000),
        ],
    }
}

fn flood_expectations() -> Vec<Expectation> {
    vec![
        expectation(
            "survival.read > survival.unread",
            AnyMetric::Run(RunMeasure::GroupSurvival(0)),
            Comparison::Greater,
            Side::Metric(AnyMetric::Run(RunMeasure::GroupSurvival(1))),
        ),
        expectation(
            "flood.errors == 0",
            AnyMetric::Phase(2, Part::Whole, PhaseMeasure::Errors),
            Comparison::Equal,
            Side::Number(0.0),
        ),
        expectation(
            "mix.hit_ratio >= 90%",
            AnyMetric::Phase(1, Part::Whole, PhaseMeasure::HitRatio),
            Comparison::AtLeast,
            Side::Number(0.9),
        ),
    ]
}

fn expectation(text: &str, left: AnyMetric, comparison: Comparison, right: Side) -> Expectation {
    Expectation {
        text: text.to_owned(),
        is_for_other_variants: false,
        sides: [Side::Metric(left), right],
        comparison,
    }
}

fn verdict(text: &str, variant: &str, left: f64, right: f64, held: bool) -> Verdict {
    Verdict {
        text: text.to_owned(),
        variant: variant.to_owned(),
        left: Some(left),
        right: Some(right),
        held,
    }
}

fn flood_variant(seed: u64, label: &str, fate: Fate) -> VariantRecord {
    let repetitions = (0..3)
        .map(|number| flood_repetition(&mut Dice(seed * 10 + number), label, fate, number))
        .collect();
    VariantRecord {
        label: label.to_owned(),
        directives: vec![Directive {
            name: "maxmemory-policy".to_owned(),
            value: label.to_owned(),
        }],
        repetitions,
    }
}

fn flood_repetition(dice: &mut Dice, label: &str, fate: Fate, number: u64) -> Repetition {
    let refused = if label == "noeviction" { 3997 } else { 0 };
    let mut phases = vec![
        phase(dice, "save", 0.0, 0.12, 5000, (0, 0)),
        phase(dice, "read", 1.35, 0.03, 1000, (1000, 0)),
        phase(dice, "flood", 2.6, 0.15, 5000, (0, 0)),
    ];
    if let (Some(flood), true) = (phases.last_mut(), refused > 0) {
        flood.errors.insert("OOM".to_owned(), refused);
    }
    let timeline = timeline(dice, &phases, 0.01);
    let samples = samples(&timeline, 1 << 20, 6003);
    let survival = Some(survival(dice, fate, refused));
    Repetition {
        key_share: None,
        fates: None,
        started_s: number as f64 * 25.0,
        maxmemory_bytes: 1 << 20,
        capacity_keys: None,
        phases,
        timeline,
        events: Vec::new(),
        cluster: None,
        samples,
        survival,
        read_back: None,
        journal: None,
        has_shared_rss: false,
        outages: None,
        full_resyncs: None,
    }
}

fn phase(
    dice: &mut Dice,
    name: &str,
    started_s: f64,
    elapsed_s: f64,
    operations: u64,
    reads: (u64, u64),
) -> PhaseRecord {
    let mut histogram = Histogram::new(3).unwrap();
    for _ in 0..operations.min(50_000) {
        let body = 25_000.0 * (1.0 + 0.6 * dice.unit() + 0.3 * dice.unit());
        let tail = if dice.unit() < 0.01 {
            40.0 * dice.unit()
        } else {
            1.0
        };
        histogram.record((body * tail.max(1.0)) as u64).unwrap();
    }
    PhaseRecord {
        name: name.to_owned(),
        started_s,
        elapsed_s,
        operations,
        operations_by_kind: BTreeMap::from([(
            if reads.0 > 0 { "get" } else { "set" }.to_owned(),
            operations,
        )]),
        latency_by_kind: BTreeMap::new(),
        errors: BTreeMap::new(),
        unspecific_error: None,
        due: operations,
        in_flight: 0,
        hits: reads.0,
        misses: reads.1,
        reads_by_space: BTreeMap::new(),
        verified: None,
        fan_out: None,
        application: None,
        applied: None,
        offered_rate: None,
        throughput: operations as f64 / elapsed_s,
        latency: Latency::of(&histogram),
        service_time: None,
        lateness: None,
        queued: 0,
        client_threads: 1,
        client_cpu_s: elapsed_s * 0.4,
        client_spin_s: 0.0,
        client_delayed_s: 0.0,
        reconnects: 0,
        cluster: None,
        server_cpu_s: Some(elapsed_s * 0.5),
        drawn: None,
        ..PhaseRecord::default()
    }
}

fn timeline(dice: &mut Dice, phases: &[PhaseRecord], step_s: f64) -> Vec<Interval> {
    let mut timeline = Vec::new();
    for (index, phase) in phases.iter().enumerate() {
        let steps = (phase.elapsed_s / step_s).round().max(1.0);
        for step in 0..steps as u64 {
            let share = (0.9 + 0.2 * dice.unit()) / steps;
            let part = |total: u64| (total as f64 * share) as u64;
            timeline.push(Interval {
                at_s: phase.started_s + step as f64 * phase.elapsed_s / steps,
                length_s: phase.elapsed_s / steps,
                phase: index,
                operations: part(phase.operations),
                hits: part(phase.hits),
                misses: part(phase.misses),
                errors: part(phase.errors.values().sum()),
                errors_by_kind: BTreeMap::new(),
                p50_s: phase.latency.percentiles_s["50"],
                p99_s: phase.latency.percentiles_s["99"],
                max_s: phase.latency.max_s,
                latencies: latencies(part(phase.operations)),
            });
        }
    }
    timeline
}

/// Returns a coarse histogram of latencies that are mostly between 50 and 100 µs, with fewer requests above.
fn latencies(operations: u64) -> Vec<(u16, u64)> {
    let first = 60 + (operations % 4) as u16;
    let times = |place: u16| operations >> (2 + place * 3 / 4);
    (0..20)
        .map(|place| (first + place, times(place)))
        .filter(|(_, times)| *times > 0)
        .collect()
}

fn samples(timeline: &[Interval], maxmemory: u64, room: u64) -> Vec<Sample> {
    let mut written = 0;
    let mut samples = Vec::new();
    for interval in timeline {
        if interval.hits == 0 {
            written += interval.operations;
        }
        samples.push(Sample {
            at_s: interval.at_s + interval.length_s,
            used_memory_bytes: 800_000 + (maxmemory - 800_000) * written.min(room) / room,
            rss_bytes: 0,
            keys: written.min(room),
            evicted_keys: written.saturating_sub(room),
            expired_keys: 0,
            hits: 0,
            misses: 0,
            cpu_s: interval.at_s * 0.5,
        });
    }
    samples
}

/// Returns survival data in which keys 1000 to 4999 have the oldest accesses, followed by keys 0 to 999, which were
/// read, and the keys written last.
fn survival(dice: &mut Dice, fate: Fate, refused: u64) -> SurvivalRecord {
    let written = 10_000 - refused;
    let rank_of = |key: u64| match key {
        0..1000 => written - 4001 - key,
        1000..5000 => written - 1 - (key - 1000),
        _ => written - 5001 - (key - 5000),
    };
    let touches = |key: u64| 1 + u32::from(key < 1000);
    let is_written = |key: u64| key < written;
    let present: Vec<bool> = (0..10_000)
        .map(|key| is_written(key) && dice.unit() < fate(rank_of(key) as f64, touches(key)))
        .collect();
    let by_rank = order(written, rank_of);
    let by_number: Vec<u64> = (0..10_000).collect();
    let group = |name: &str, keys: std::ops::Range<u64>| GroupSurvival {
        name: name.to_owned(),
        written: keys.clone().filter(|key| is_written(*key)).count() as u64,
        refused: 0,
        present: keys.filter(|key| present[*key as usize]).count() as u64,
    };
    SurvivalRecord {
        unread: 0,
        written,
        present: present.iter().filter(|present| **present).count() as u64,
        fidelity: 0.95,
        groups: vec![
            group("read", 0..1000),
            group("unread", 1000..5000),
            group("flooded", 5000..10_000),
        ],
        by_insertion: buckets(&by_number, &present, is_written),
        by_last_access: buckets(&by_rank, &present, is_written),
        by_popularity: buckets(&by_number[..written as usize], &present, is_written),
        present_bits: pack_bits(present.iter().copied()),
        written_bits: pack_bits((0..10_000).map(is_written)),
        last_access_ranks: pack_numbers((0..10_000).map(|key| {
            if is_written(key) {
                rank_of(key) as u32
            } else {
                u32::MAX
            }
        })),
        touches: pack_numbers(
            (0..10_000).map(|key| if is_written(key) { touches(key) } else { 0 }),
        ),
    }
}

fn order(written: u64, rank_of: impl Fn(u64) -> u64) -> Vec<u64> {
    let mut keys: Vec<u64> = (0..written).collect();
    keys.sort_by_key(|key| rank_of(*key));
    keys
}

fn buckets(order: &[u64], present: &[bool], is_written: impl Fn(u64) -> bool) -> Vec<Bucket> {
    let size = 250;
    let bucket = |(index, keys): (usize, &[u64])| Bucket {
        from: (index * size) as u64,
        to: (index * size + keys.len()) as u64,
        written: keys.iter().filter(|key| is_written(**key)).count() as u64,
        present: keys.iter().filter(|key| present[**key as usize]).count() as u64,
    };
    order.chunks(size).enumerate().map(bucket).collect()
}

/// A phase `mix` with intervals of 10 ms, in which a server that answers up to `capacity` requests per second gets those of `rate`.
/// Both are functions of the time.
pub fn served(
    seconds: f64,
    rate: impl Fn(f64) -> f64,
    capacity: impl Fn(f64) -> f64,
) -> Repetition {
    let (mut waiting, mut owed, mut timeline) =
        (std::collections::VecDeque::new(), 0.0, Vec::new());
    for step in 0..(seconds * 100.0) as u32 {
        let at_s = f64::from(step) / 100.0;
        owed += rate(at_s + 0.005) / 100.0;
        waiting.extend((0..owed as usize).map(|_| at_s));
        owed = owed.fract();
        let count = waiting.len().min((capacity(at_s) / 100.0) as usize);
        let ages: Vec<f64> = waiting
            .drain(..count)
            .map(|sent: f64| at_s - sent + 1e-4)
            .collect();
        let age = |index: usize| ages.get(index).copied().unwrap_or(0.0);
        timeline.push(Interval {
            at_s,
            length_s: 0.01,
            phase: 0,
            operations: count as u64,
            hits: 0,
            misses: 0,
            errors: 0,
            errors_by_kind: Default::default(),
            p50_s: age(count / 2),
            p99_s: age(0),
            max_s: age(0),
            latencies: Default::default(),
        });
    }
    let phase = PhaseRecord {
        name: "mix".to_owned(),
        elapsed_s: seconds,
        ..PhaseRecord::default()
    };
    Repetition {
        phases: vec![phase],
        timeline,
        ..Repetition::default()
    }
}

/// A fast server that stands still in these periods.
pub fn pausing(periods: &[Range<f64>]) -> impl Fn(f64) -> f64 {
    move |at_s| {
        if periods.iter().any(|one| one.contains(&at_s)) {
            0.0
        } else {
            1e5
        }
    }
}

/// An unexplained stall of a single server.
pub fn stall(during_s: Range<f64>) -> super::stalls::Stall {
    super::stalls::Stall {
        at_s: during_s.start,
        ended_s: during_s.end,
        length_s: during_s.end - during_s.start,
        longest_wait_s: during_s.end - during_s.start,
        ..Default::default()
    }
}

/// Five seconds with 5,000 requests per second on a server that stalls in these `periods`.
pub fn stalled(periods: &[Range<f64>]) -> Repetition {
    let mut repetition = served(5.0, |_| 5000.0, pausing(periods));
    let stalls = repetition.phases[0].stalls.insert(Default::default());
    stalls.add(periods.iter().cloned().map(stall));
    repetition
}
