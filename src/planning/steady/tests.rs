//! Compares steady states with full-size simulations and with Che's approximation, which other programs have computed.

use super::unsteady::{self, Answered};
use super::{Caches, auto_warm_up, computed};
use cachebench_model::plan::Experiment;
use cachebench_model::recording::records::VariantRecord;
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::miniature::ROUGH;
use cachebench_simulator::{CacheSetting, CacheSize, Policy, simulate, variants};

fn setting(policy: &str, keys: u64) -> [CacheSetting; 1] {
    [CacheSetting {
        policy: Policy::named(policy).unwrap(),
        size: CacheSize::Keys(keys),
        parameters: Default::default(),
    }]
}

#[test]
fn caches_with_millions_of_keys_have_their_known_hit_ratios() {
    for (keys, exponent, rate, ttl, capacity, policy, truth) in [
        ("1M", 0.9, "100", "2h", 100_000, "allkeys-lfu", 0.603),
        ("10M", 0.8, "20k", "none", 1_000_000, "s3-fifo", 0.581),
        ("500M", 0.8, "200k", "4h", 100_000_000, "allkeys-lru", 0.621),
        ("50M", 1.0, "10k", "1h", 20_000_000, "allkeys-random", 0.821),
    ] {
        let yaml = format!(
            "keys: {keys}\nphases: [ read: {{ keys: {{ zipfian: {exponent} }}, on_miss: set, rate: {rate}/s, ttl: {ttl}, for: 1m }} ]"
        );
        let plan = cachebench_workload::parse(&yaml).unwrap();
        let found = computed::hit_ratio(
            Caches {
                experiment: &plan,
                settings: &setting(policy, capacity),
                server: None,
            },
            ROUGH,
        )
        .unwrap();
        assert!((found - truth).abs() < 0.0075, "{found} for {yaml}");
    }
}

/// 10,000 equally popular keys, of which half fit. The cache is full after 6,931 requests.
fn pages(warm_up: &str, between: &str) -> Experiment {
    let day = "keys: uniform, on_miss: set";
    cachebench_workload::parse(&format!("keys: 10k\nphases: [ read: {{ {day}, {warm_up} }}, {between} read: {{ name: day, {day}, count: 3000 }} ]")).unwrap()
}

/// How the last phase relates to the steady state, and the hit ratio of that in percent.
fn remark(plan: &Experiment) -> Option<(Relation, Option<f64>)> {
    let settings = setting("allkeys-lru", 5000);
    let mut recording = simulate(plan, &Default::default(), &settings, 1.0, Vec::new()).unwrap();
    let answered = Answered {
        phase: plan.first().phases.len() - 1,
        hit_ratio: true,
        memory: false,
    };
    if unsteady::applies(&recording) {
        let cache = Caches::new(plan, &settings, None).get(0);
        unsteady::mark(&mut recording, answered, &[Some(cache)]);
    }
    let (_, state) = recording.variants[0].steady_state()?;
    Some((
        state.relation,
        state.hit_ratio.map(|hit_ratio| (100.0 * hit_ratio).round()),
    ))
}

#[test]
fn only_a_short_warm_up_of_unchanging_traffic_gets_a_remark() {
    let short = "warm_up: true, count: 1000";
    assert_eq!(
        remark(&pages(short, "")),
        Some((Relation::OtherHitRatio, Some(50.0)))
    );
    assert_eq!(
        remark(&pages(short, "pause: 1s,")),
        Some((Relation::OtherHitRatio, Some(50.0)))
    );
    assert_eq!(remark(&pages("warm_up: true, count: 7000", "")), None);
    assert_eq!(remark(&pages(short, "flood: { keys: 0..100 },")), None);
    assert_eq!(
        remark(&pages(short, "read: { keys: 0..100, on_miss: set },")),
        None
    );
}

#[test]
fn a_short_warm_up_gets_a_remark_even_if_the_steady_state_is_unknown() {
    let appending = |warm_up: u64| {
        let day = "keys: uniform, operations: { get: 99%, 'APPEND {key} x': 1% }, on_miss: set";
        let yaml = format!(
            "keys: 10k\nphases: [ mix: {{ {day}, warm_up: true, count: {warm_up} }}, mix: {{ name: day, {day}, count: 3000 }} ]"
        );
        remark(&cachebench_workload::parse(&yaml).unwrap())
    };
    assert_eq!(appending(1000), Some((Relation::Filling, None)));
    assert_eq!(appending(8000), None);
}

#[test]
fn rare_large_values_make_a_steady_hit_ratio_uncertain() {
    let is_told = |large: &str| {
        let yaml = format!(
            "keys: 100k\nvalues: {{ histogram: [{{ size: 1kb, weight: 999 }}, {{ size: {large}, weight: 1 }}] }}\n\
             phases: [ read: {{ keys: uniform, on_miss: set, count: 1000 }} ]"
        );
        let size = CacheSize::Bytes {
            bytes: 60 << 20,
            server: None,
        };
        let caches = Caches {
            experiment: &cachebench_workload::parse(&yaml).unwrap(),
            settings: &setting("allkeys-lru", 0).map(|setting| CacheSetting { size, ..setting }),
            server: None,
        };
        let warnings = computed::with_effort(caches, ROUGH)
            .unwrap()
            .warning_sentences();
        warnings
            .iter()
            .any(|warning| warning.contains("large values"))
    };
    assert!(is_told("2mb"));
    assert!(!is_told("10kb"));
}

#[test]
fn an_automatic_warm_up_fills_the_cache_or_says_that_its_limit_is_too_low() {
    let resolved = |warm_up: &str| {
        let mut plan = pages(warm_up, "");
        auto_warm_up::resolve(&mut plan, &setting("allkeys-lru", 5000), None, false);
        (
            plan.first().phases[0].load().unwrap().until.count(),
            plan.first().warnings.len(),
        )
    };
    assert_eq!(resolved("warm_up: auto"), (Some(10_000), 0));
    assert_eq!(resolved("warm_up: auto, count: 4000"), (Some(4000), 1));
}

/// Each of 1,000 keys is read every 10 s and misses once in 1,010 s, so the mean hit ratio is 99%. The keys expire together,
/// and in between the hit ratio is 100%.
#[test]
fn a_phase_between_two_waves_of_expiry_gets_a_remark_however_long_the_warm_up() {
    let remark_after = |warm_up_s: u32, day_s: u32| {
        let reads = "keys: uniform, on_miss: set, rate: 100/s, ttl: 1000s";
        let yaml = format!(
            "keys: 1000\nphases: [ read: {{ {reads}, warm_up: true, for: {warm_up_s}s }}, read: {{ name: day, {reads}, for: {day_s}s }} ]"
        );
        remark(&cachebench_workload::parse(&yaml).unwrap())
    };
    assert_eq!(
        remark_after(5400, 200),
        Some((Relation::ExpiryWaves, Some(99.0)))
    );
    assert_eq!(remark_after(5400, 2020), None);
}

/// The cache is full after a second, but its counters tell the popular keys apart only after about a minute.
#[test]
fn an_automatic_warm_up_waits_for_the_counters_of_lfu() {
    let reads = "keys: { zipfian: 0.9 }, on_miss: set, rate: 20k/s";
    let yaml = format!(
        "keys: 100k\nphases: [ read: {{ {reads}, warm_up: auto }}, read: {{ name: day, {reads}, for: 1m }} ]"
    );
    let mut plan = cachebench_workload::parse(&yaml).unwrap();
    auto_warm_up::resolve(&mut plan, &setting("allkeys-lfu", 10_000), None, false);
    let requests = plan.first().phases[0]
        .load()
        .unwrap()
        .until
        .count()
        .unwrap();
    assert!(requests >= 20_000 * 60, "{requests}");
}

fn redis_with(bytes: u64) -> ([CacheSetting; 1], Option<ServerMemory>) {
    let server = ServerMemory::named("redis-7.0");
    let setting = CacheSetting {
        size: CacheSize::Bytes { bytes, server },
        ..setting("allkeys-lru", 0)[0]
    };
    ([setting], server)
}

/// While the sequence passes the large keys, each write evicts more keys than while it passes the small ones.
#[test]
fn a_sequence_passes_one_key_space_after_the_other() {
    let mix = "operations: { get: 5, set: 4, del: 1 }, keys: sequential, rate: 100/s, for: 30m";
    let plan = cachebench_workload::parse(&format!(
        "keys: {{ small: {{ count: 2000, values: 500b }}, large: {{ count: 1000, values: 3kb }} }}
phases: [ mix: {{ name: warm, warm_up: true, {mix} }}, mix: {{ name: day, {mix} }} ]"
    ))
    .unwrap();
    let (settings, server) = redis_with(3_500_000);
    let steady = computed::recording(Caches::new(&plan, &settings, server)).unwrap();
    let full_size = simulate(&plan, &Default::default(), &settings, 1.0, Vec::new()).unwrap();
    for space in ["small", "large"] {
        let [found, truth] = [&steady, &full_size].map(|recording| {
            let reads = recording.variants[0].repetitions[0].phases[1].reads_by_space[space];
            reads.hits as f64 / (reads.hits + reads.misses) as f64
        });
        assert!(
            (found - truth).abs() < 0.015,
            "{space}: {found} for {truth}"
        );
    }
}

/// No session expires for half an hour. The expired ones that Redis has yet to find then take about five minutes to pile up.
#[test]
fn a_cache_is_not_warm_before_its_expired_keys_have_piled_up() {
    let plan = cachebench_workload::parse(
        "keys: { sessions: { new: 400/s, lifetime: 5m, rate: 4000/s, values: 500b, ttl: 30m, sliding: true } }
phases: [ traffic: { for: 30m } ]",
    )
    .unwrap();
    let (settings, server) = redis_with(8 << 30);
    let recording = computed::recording(Caches::new(&plan, &settings, server)).unwrap();
    let steady = recording.variants[0].repetitions[0].phases[0]
        .steady_state
        .as_ref();
    let minutes = steady.unwrap().warm_up_s.unwrap() / 60.0;
    assert!((33.0..38.0).contains(&minutes), "{minutes}");
}

#[test]
fn a_steady_state_says_when_the_replies_to_many_clients_would_evict_keys() {
    let warnings = |clients: u32| {
        let plan = cachebench_workload::parse(&format!(
            "keys: 20k\nvalues: 1kb\nphases: [ read: {{ keys: uniform, on_miss: set, clients: {clients}, pipeline: 8 }} ]"
        ))
        .unwrap();
        let (settings, server) = redis_with(10 << 20);
        let recording = computed::recording(Caches::new(&plan, &settings, server)).unwrap();
        format!("{:?}", recording.warnings)
    };
    assert!(warnings(100).contains("buffers for replies"));
    assert!(!warnings(2).contains("buffers for replies"));
}

#[test]
fn a_cache_that_refuses_writes_is_left_out_unless_something_is_expected_of_it() {
    let labels = |expect: &str| {
        let plan = cachebench_workload::parse(&format!(
            "keys: 20k\nvalues: 1kb\ncompare: {{ maxmemory-policy: [allkeys-lru, noeviction] }}
phases: [ read: {{ keys: uniform, on_miss: set }} ]\n{expect}"
        ))
        .unwrap();
        let (lru, server) = redis_with(5 << 20);
        let mut settings = [lru[0]; 2];
        settings[1].policy = cachebench_simulator::Policy::named("noeviction").unwrap();
        let recording =
            computed::recording_with_curves(Caches::new(&plan, &settings, server)).ok()?;
        Some(Vec::from_iter(
            recording.variants.into_iter().map(|one| one.label),
        ))
    };
    assert_eq!(labels("").unwrap(), ["allkeys-lru"]);
    assert_eq!(labels("expect: [read.hit_ratio > 1%]"), None);
}

fn steady(yaml: &str) -> VariantRecord {
    let experiment = cachebench_workload::parse(yaml).unwrap();
    let server = Some(ServerMemory::USUAL);
    let settings = variants::of_workload(&experiment, server).unwrap();
    let recording = computed::with_effort(Caches::new(&experiment, &settings, server), ROUGH);
    recording.unwrap().variants.remove(0)
}

/// Redis 7.0 gives the pages 67.8% once the sessions have piled up, which takes about three hours.
#[test]
fn under_volatile_ttl_the_keys_with_the_longest_ttl_pile_up() {
    let variant = steady(
        "target: { embedded: { memory-like: redis-7.0 } }
keys:
  sessions: { new: 1/s, lifetime: 1m, rate: 2/s, values: 2kb, ttl: 14d, operations: lookup }
  pages: { count: 20k, rate: 100/s, distribution: zipfian, values: 2kb, ttl: 1d }
capacity: 32mb
policy: volatile-ttl
phases: [ traffic: { for: 1m } ]",
    );
    let (_, state) = variant.steady_state().unwrap();
    let pages = state
        .spaces
        .iter()
        .find(|space| space.name == "pages")
        .unwrap();
    assert!((pages.hit_ratio.unwrap() - 0.678).abs() < 0.02, "{pages:?}");
    assert!(state.warm_up_s > Some(2.0 * 3600.0), "{state:?}");
}

/// Under random eviction, a key stays for a mean time of `keys / births`. It hits until then, if its lifetime of 120 s has not ended.
#[test]
fn a_hot_key_that_nobody_stores_again_misses_at_its_full_rate() {
    let variant = steady(
        "keys: { sessions: { new: 10/s, lifetime: 2m, rate: 50k/s, values: 1kb, operations: lookup } }
capacity: 8mb
policy: allkeys-random
phases: [ traffic: { for: 1m } ]",
    );
    let (_, state) = variant.steady_state().unwrap();
    let stay_s = state.keys as f64 / 10.0;
    assert!(
        (state.hit_ratio.unwrap() - stay_s / (stay_s + 120.0)).abs() < 0.025,
        "{state:?}"
    );
}

/// By Little's law, exact LRU evicts a key that is used for only a moment after `keys / births`.
#[test]
fn the_eviction_age_follows_from_the_births() {
    let variant = steady(
        "keys: { sessions: { new: 1/s, lifetime: 1m, rate: 3/s, values: 1kb } }
capacity: 1gb
policy: allkeys-lru-exact
answer: eviction_age.sessions
phases: [ traffic: { for: 1m } ]",
    );
    let keys = variant.steady_state().unwrap().1.keys as f64;
    let fates = variant.repetitions[0].fates.as_ref().unwrap();
    let age_s = fates.groups[0]
        .eviction_age
        .as_ref()
        .unwrap()
        .percentile_s(50)
        .unwrap();
    assert!(
        (age_s / keys - 1.0).abs() < 0.03,
        "{age_s} s with {keys} keys"
    );
}
