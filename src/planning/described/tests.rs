//! Compares the model of a workload with formulas.

use crate::files::Sampled;
use crate::loaded::{Loaded, Stated};
use crate::patterns::PatternRules;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;

use cachebench_sizing::answer::AssumptionKind;
use cachebench_sizing::details::Verdict;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::order::plan::{PlanRequest, Planned, Wishes, plan_with};
use cachebench_traces::Traces;

const MIB: f64 = 1024.0 * 1024.0;

fn workload(spaces: &str, phases: &str) -> Experiment {
    cachebench_workload::parse(&format!("keys: {{ {spaces} }}\nphases: [ {phases} ]")).unwrap()
}

fn loaded(workload: impl Into<Experiment>, given: Given) -> Loaded {
    let stated = Stated {
        server: None,
        sizes: None,
        rules: PatternRules::default(),
        given,
    };
    Loaded::read(
        Sampled::default(),
        &Traces::default(),
        Some(workload.into()),
        stated,
    )
    .unwrap()
    .0
}

fn planned(
    spaces: &str,
    given: Given,
    traffic_factor: f64,
    database_limit_per_s: Option<f64>,
) -> Planned {
    planned_for(
        workload(spaces, "traffic: { for: 10m }").first().clone(),
        given,
        traffic_factor,
        database_limit_per_s,
    )
}

fn planned_for(
    plan: Plan,
    given: Given,
    traffic_factor: f64,
    database_limit_per_s: Option<f64>,
) -> Planned {
    let request = PlanRequest {
        traffic_factor,
        database_limit_per_s,
        requests_per_s: None,
        server: ServerMemory::USUAL,
        node_types: Vec::new(),
        replicas_per_master: 0,
    };
    let loaded = loaded(plan, given);
    assert!(loaded.is_described());
    let planned = loaded.fit(traffic_factor, |sources, predictor| {
        plan_with(sources, &predictor, &request, &Wishes::default())
    });
    planned.unwrap().unwrap()
}

#[track_caller]
fn assert_near(found: f64, truth: f64, share: f64) {
    assert!((found / truth - 1.0).abs() < share, "{found} for {truth}");
}

#[test]
fn new_keys_accumulate_for_their_ttl_however_short_the_phase() {
    let given = Given {
        policy: Some("noeviction".to_owned()),
        ..Given::default()
    };
    let logins =
        "logins: { new: 4/s, lifetime: 5m, rate: 40/s, values: 8kb, ttl: 12h, sliding: true }";
    let answer = planned(logins, given, 5.0, None).answer;
    // Little's law gives 869,000 keys, and Redis allocates 10 KiB for each value.
    assert_near(answer.needed_cache_bytes.unwrap(), 8.4 * 1024.0 * MIB, 0.05);
    assert!(answer.order.database_per_s.value < 1.0);
}

#[test]
fn the_keys_of_a_tag_must_fit_into_one_master() {
    let order = |name: &str| {
        let given = Given {
            policy: Some("noeviction".to_owned()),
            ..Given::default()
        };
        let spaces = format!(
            "a: {{ name: \"{name}:{{i}}\", count: 1M, rate: 1000/s, values: 4000b }}, b: {{ count: 100, rate: 100k/s }}"
        );
        let order = planned(&spaces, given, 1.0, None).answer.order;
        (order.masters, order.node_bytes >> 30)
    };
    assert_eq!([order("page"), order("{{page}}")], [(3, 2), (3, 8)]);
}

#[test]
fn a_full_cache_needs_a_larger_node_with_more_fragmentation() {
    let spaces = "page: { count: 20k, rate: 2k/s, values: 2000b }, search: { new: 10/s, first: read, values: 2000b }";
    let answer = planned(spaces, Given::default(), 3.0, None).answer;
    let mut assumptions = answer.assumptions.iter();
    let fragmentation = assumptions
        .find(|one| one.kind == AssumptionKind::Fragmentation)
        .unwrap();
    // The ordered `maxmemory` fills the node at a ratio of 1.1, and the searches fill that.
    let needed = fragmentation.high.node_bytes.unwrap() as f64;
    assert_near(needed, answer.order.node_bytes as f64 * 1.3 / 1.1, 0.01);
}

#[test]
fn an_advised_preload_keeps_the_limit_from_the_first_second() {
    let (keys, per_key, ttl_s, limit) = (50_000.0, 300.0 / 50_000.0, 600.0, 167.0);
    let spaces = "pages: { count: 50k, rate: 300/s, values: 100b, ttl: 600s }";
    let start = planned(spaces, Given::default(), 4.0, Some(limit))
        .details
        .start
        .unwrap();
    // Today, a key is missing for 1 / (1 + rate × TTL) of the time.
    let missing = (keys - start.preload.unwrap().keys) / (1.0 + per_key * ttl_s);
    assert!(
        (0.8 * limit..limit).contains(&(4.0 * per_key * missing)),
        "{missing}"
    );
}

#[test]
fn equally_popular_keys_hit_as_often_as_they_fit() {
    let answer = planned(
        "pages: { count: 100k, rate: 1000/s, values: 900b }",
        Given::default(),
        4.0,
        Some(1000.0),
    )
    .answer;
    assert_near(answer.needed_cache_bytes.unwrap(), 75_000.0 * 1114.0, 0.05);
}

#[test]
fn figures_that_contradict_the_workload_leave_the_plan_undecided() {
    let verdict = |hit_ratio| {
        let given = Given {
            hit_ratio: Some(hit_ratio),
            maxmemory_bytes: Some(1 << 30),
            ..Given::default()
        };
        planned(
            "pages: { count: 100k, rate: 1000/s, values: 900b }",
            given,
            5.0,
            Some(3000.0),
        )
        .details
        .verdict
    };
    assert_eq!(verdict(1.0), Some(Verdict::Enough));
    assert_eq!(verdict(0.92), Some(Verdict::Undecided));
}

#[test]
fn misses_that_only_a_small_cache_would_explain_leave_the_plan_undecided() {
    let sessions = "sessions: { new: 50/s, lifetime: 10m, rate: 1000/s, ttl: 24h, sliding: true }";
    let hits = Given {
        hit_ratio: Some(0.97),
        ..Given::default()
    };
    let queries = Given {
        database_per_s: Some(400.0),
        ..Given::default()
    };
    for given in [hits, queries] {
        let details = planned(sessions, given, 5.0, Some(100.0)).details;
        assert_eq!(details.verdict, Some(Verdict::Undecided));
        assert!(details.caveat.unwrap().contains("`--maxmemory`"));
    }
}

#[test]
fn random_eviction_loses_living_sessions_where_lru_loses_none() {
    let sessions = "sessions: { new: 1/s, lifetime: 30m, rate: 10/s, values: 100kb, ttl: 24h, operations: lookup }";
    let loaded = loaded(
        workload(sessions, "traffic: { for: 1m }").first().clone(),
        Given::default(),
    );
    let policies = ["allkeys-lru", "allkeys-random"].map(str::to_owned);
    let outlook = loaded
        .fit(1.0, |_, predictor| predictor.outlook(&policies, &|_| ()))
        .unwrap();
    let hit_ratio = |policy: usize| outlook.curves[policy].hit_ratio(837.0 * MIB).unwrap().value;
    assert!(hit_ratio(0) > 0.999);
    // Redis 7.0 has 77.7% with values and memory scaled down.
    assert_near(hit_ratio(1), 0.777, 0.06);
}

#[test]
fn a_sequence_that_is_too_long_to_simulate_must_fit() {
    let yaml = "keys: 200M\nvalues: 900b\nphases: [ save, mix: { operations: { get: 9, set: 1 }, rate: 2k/s, for: 1m } ]";
    let answer = planned_for(
        cachebench_workload::parse(yaml).unwrap().first().clone(),
        Given::default(),
        2.0,
        Some(3000.0),
    )
    .answer;
    assert_near(answer.basis.requests_per_s, 2000.0, 0.01);
    assert_near(answer.needed_cache_bytes.unwrap(), 200e6 * 1114.0, 0.05);
}

#[test]
fn saved_keys_count_once_whatever_their_ttl_and_the_later_traffic() {
    for (phases, key_bytes) in [
        ("save: { ttl: 10s }", 1140.0),
        (
            "save, read: { keys: 0..1000, order: uniform, rate: 1k/s, for: 1m }",
            1114.0,
        ),
        ("save, read: { keys: zipfian, rate: 1k/s, for: 1m }", 1114.0),
        (
            "save, mix: { keys: 50..90, order: uniform, operations: { get: 9, set: 1 }, rate: 1k/s, for: 1m }",
            1114.0,
        ),
    ] {
        let plan = cachebench_workload::parse(&format!(
            "policy: noeviction\nkeys: 200k\nvalues: 900b\nphases: [ {phases} ]"
        ));
        let answer = planned_for(
            plan.unwrap().first().clone(),
            Given::default(),
            1.0,
            Some(500.0),
        )
        .answer;
        assert_near(
            answer.needed_cache_bytes.unwrap(),
            200_000.0 * key_bytes,
            0.08,
        );
        assert!(answer.order.satisfies_goal, "{phases}");
    }
}

#[test]
fn the_memory_limit_of_a_workload_is_that_of_todays_server() {
    let today_mib = |settings: &str, maxmemory_bytes: Option<u64>| {
        let text = format!(
            "{settings}\nkeys: {{ count: 1M }}\nphases: [ read: {{ on_miss: set, rate: 4k/s, for: 10m }} ]"
        );
        let given = Given {
            maxmemory_bytes,
            ..Given::default()
        };
        let loaded = loaded(cachebench_workload::parse(&text).unwrap(), given);
        loaded.given.maxmemory_bytes.map(|bytes| bytes >> 20)
    };
    let stated = "target: { embedded: { maxmemory: 64mb } }";
    assert_eq!(today_mib(stated, None), Some(64));
    assert_eq!(today_mib("capacity: { bytes: 32mb }", None), Some(32));
    assert_eq!(today_mib(stated, Some(16 << 20)), Some(16));
    assert_eq!(
        today_mib("compare: { maxmemory: [64mb, 128mb] }", None),
        None
    );
    assert_eq!(
        today_mib("compare: { capacity: [64mb, 128mb] }", None),
        None
    );
}

#[test]
fn a_policy_that_nobody_has_stated_is_named_as_an_assumption() {
    let warnings = |setting: &str, option: Option<&str>| {
        let yaml = format!(
            "target: {{ embedded: {{ maxmemory: 8mb }} }}\nkeys: 2000\nphases: [ read: {{ on_miss: set, rate: 100/s, for: 1m }} ]\n{setting}"
        );
        let stated = Stated {
            server: None,
            sizes: None,
            rules: PatternRules::default(),
            given: Given {
                policy: option.map(str::to_owned),
                ..Given::default()
            },
        };
        let plan = cachebench_workload::parse(&yaml).ok();
        let read = Loaded::read(Sampled::default(), &Traces::default(), plan, stated);
        read.unwrap().1.concat()
    };

    assert!(warnings("", None).contains("assumed to have the default, `noeviction`"));
    assert_eq!(warnings("policy: noeviction", None), "");
    assert_eq!(warnings("", Some("allkeys-lru")), "");
}

#[test]
fn a_limit_without_a_policy_evicts_nothing() {
    let yaml = "target: { embedded: { maxmemory: 8mb } }\nkeys: 2000\nphases: [ read: { name: a, on_miss: set, rate: 100/s, for: 1m }, \
                read: { name: b, on_miss: set, rate: 200/s, for: 1m } ]";
    let loaded = loaded(
        cachebench_workload::parse(yaml).unwrap().first().clone(),
        Given::default(),
    );

    assert_eq!(loaded.given.maxmemory_bytes, Some(8 << 20));
    assert_eq!(loaded.given.policy.as_deref(), Some("noeviction"));
}

#[test]
fn saved_keys_that_expire_leave_the_steady_state_to_the_later_traffic() {
    let yaml = "keys: 200k\nphases: [ save: { ttl: 1h }, \
                mix: { operations: get, keys: uniform, on_miss: set, ttl: 60s, rate: 2k/s, for: 10s } ]";
    let plan = cachebench_workload::parse(yaml).unwrap();
    let answer = planned_for(plan.first().clone(), Given::default(), 5.0, Some(3000.0)).answer;
    // Each key misses once in its TTL and the 20 s until its next request.
    assert_near(answer.order.database_per_s.value, 200_000.0 / 80.0, 0.05);
}

#[test]
fn keys_that_are_written_once_pile_up_for_their_ttl() {
    let spaces = "pages: { count: 100, rate: 20/s }, payments: { new: 20/s, ttl: 30m }";
    let patterns = planned(spaces, Given::default(), 3.0, None)
        .details
        .patterns;
    let payments = patterns
        .iter()
        .find(|pattern| pattern.pattern == "payments:*")
        .unwrap();
    assert_near(payments.sale.keys.unwrap(), 60.0 * 1800.0, 0.1);
}

fn plan_of(yaml: &str) -> Planned {
    planned_for(
        cachebench_workload::parse(yaml).unwrap().first().clone(),
        Given::default(),
        1.0,
        Some(500.0),
    )
}

#[test]
fn todays_traffic_is_the_peak_of_the_busiest_measured_phase() {
    let planned = plan_of(
        "keys: 1000\nphases: [ save: { rate: 9k/s }, read: { name: warm, warm_up: true, rate: 5k/s, for: 1m }, \
         read: { name: ramp, keys: uniform, rate: { from: 100/s, to: 900/s, over: 2m }, for: 1m }, read: { rate: 400/s, for: 1h } ]",
    );
    assert_near(planned.answer.basis.requests_per_s, 500.0, 0.001);
    assert!(
        planned
            .answer
            .notes
            .iter()
            .any(|note| note.contains("that of `ramp`"))
    );
}

#[test]
fn a_hash_has_all_its_fields_whichever_commands_write_them() {
    for (keys, operations) in [
        ("type: hash, elements: 20", "operations: get, on_miss: set"),
        (
            "",
            "operations: 'HGETALL user:{i}', on_miss: 'HSET user:{i} {fields:20}'",
        ),
    ] {
        let planned = plan_of(&format!(
            "keys: {{ count: 100k, {keys} }}\nvalues: 50b\nphases: [ mix: {{ {operations}, keys: uniform, rate: 1k/s, for: 1m }} ]"
        ));
        // A listpack of 20 times 61 bytes gets 1,280 from jemalloc.
        assert_near(planned.answer.basis.mean_key_bytes, 1340.0, 0.03);
    }
}

#[test]
fn saved_keys_must_fit_without_eviction_although_they_expire() {
    let planned = plan_of(
        "policy: noeviction\nkeys: { count: 2M, ttl: 2h }\nvalues: 900b\nphases: [ save, read: { keys: zipfian, on_miss: set, rate: 80/s, for: 5m } ]",
    );
    assert_near(
        planned.answer.needed_cache_bytes.unwrap(),
        2e6 * 1140.0,
        0.08,
    );
}

#[test]
fn lists_that_are_trimmed_are_simulated_and_those_that_grow_are_undecided() {
    let lists = |then: &str| {
        plan_of(&format!(
            "keys: 100\nvalues: 1000b\nphases: [ mix: {{ operations: {{ lpush: {{ then: '{then}' }} }}, keys: uniform, rate: 100/s, for: 1s }} ]"
        ))
    };
    let trimmed = lists("LTRIM {key} 0 9");
    assert_eq!(trimmed.details.verdict, Some(Verdict::Enough));
    assert_near(trimmed.answer.basis.mean_key_bytes, 10.0 * 1050.0, 0.1);
    let growing = lists("LLEN {key}").details;
    assert_eq!(growing.verdict, Some(Verdict::Undecided));
    assert!(growing.caveat.unwrap().contains("still grows"));
}

#[test]
fn a_slower_phase_with_more_keys_leaves_the_plan_undecided() {
    let day = "order: uniform, on_miss: set, for: 1m";
    let yaml = format!(
        "keys: 20k\nphases: [ read: {{ name: wide, {day}, rate: 900/s }}, read: {{ keys: 0..100, {day}, rate: 1k/s }} ]"
    );
    let details = plan_of(&yaml).details;
    assert_eq!(details.verdict, Some(Verdict::Undecided));
    assert!(details.caveat.unwrap().contains("`wide` reads more"));
}

#[test]
fn keys_that_expire_in_waves_are_planned_at_their_peak() {
    // All 4,000 keys are stored in 20 s. They expire after 21 s, just after they were read again, and return a pass later.
    let planned = plan_of(
        "keys: { count: 4000, ttl: 21s }\nphases: [ read: { on_miss: set, rate: 200/s, for: 10m } ]",
    );
    assert_near(planned.answer.basis.keys as f64, 4000.0, 0.05);
}

fn parsed(yaml: &str) -> Experiment {
    cachebench_workload::parse(yaml).unwrap()
}

/// On three masters of Redis 7.0 with 3 MiB each, a run gets 36% hits in a cluster, and 57% with client-side sharding.
#[test]
fn each_of_todays_masters_takes_the_memory_of_an_empty_server() {
    for (target, truth) in [
        ("embedded-cluster: { masters", 0.36),
        ("embedded: { servers", 0.57),
    ] {
        let plan = parsed(&format!(
            "target: {{ {target}: 3, memory-like: redis-7.0, maxmemory: 3mb, maxmemory-policy: allkeys-lru }} }}\nkeys: 8000\nvalues: 1kb\n\
             phases: [ read: {{ keys: uniform, on_miss: set, rate: 1000/s, for: 1m }} ]"
        ));
        let today = planned_for(plan.first().clone(), Given::default(), 1.0, Some(350.0))
            .details
            .todays_server
            .unwrap();
        assert_eq!(today.memory, Verdict::NotEnough);
        assert!((today.hit_ratio.value - truth).abs() < 0.02, "{today:?}");
    }
}

fn converted(yaml: &str) -> super::Converted {
    super::convert(
        parsed(yaml).first(),
        ServerMemory::USUAL,
        &PatternRules::default(),
        None,
    )
    .unwrap()
}

#[test]
fn a_script_stores_its_key_with_its_ttl() {
    let script = r#"'EVAL "return redis.call(''set'', KEYS[1], 1, ''EX'', 5)" 1 {key}'"#;
    let found = converted(&format!(
        "keys: 5000\nphases: [ mix: {{ keys: uniform, rate: 200/s, for: 1m, operations: {{ get: 1, {script}: 1 }} }} ]"
    ));
    assert_eq!(found.caveats, [""; 0]);
    assert_eq!(found.workload.patterns[0].usage.ttl_s, 5.0);
}

#[test]
fn rare_writes_do_not_hide_that_saved_keys_expire() {
    let found = converted(
        "keys: 5000\nphases: [ save: { ttl: 20s }, mix: { keys: uniform, rate: 200/s, for: 1m, operations: { get: 99, set: 1 } } ]",
    );
    assert!(
        found.caveats[0].contains("expire after 20 s"),
        "{:?}",
        found.caveats
    );
}

#[test]
fn a_plan_is_refused_if_a_hash_tag_uses_only_one_master() {
    let check = |name: &str| {
        let yaml = format!(
            "target: embedded-cluster\nkeys: {{ count: 500, name: '{name}' }}\nphases: [ read: {{ keys: uniform, on_miss: set }} ]"
        );
        cachebench_model::plan::modes::Mode::Plan
            .check(cachebench_workload::parse(&yaml).unwrap().first())
    };
    assert!(
        check("{{shop}}:{i}")
            .unwrap_err()
            .contains("more masters would not help")
    );
    assert_eq!(check("{{shop:{i}}}"), Ok(()));
}

#[test]
fn a_plan_says_when_the_replies_to_many_clients_would_evict_keys_today() {
    let warning = |clients: u32, limit_mib: u64| {
        let yaml = format!(
            "keys: 20k\nvalues: 1kb\nphases: [ read: {{ keys: uniform, on_miss: set, clients: {clients}, pipeline: 8 }} ]"
        );
        converted(&yaml).buffered_replies(parsed(&yaml).first(), limit_mib << 20)
    };
    assert!(warning(100, 10).unwrap().contains("buffers for replies"));
    assert_eq!([warning(2, 10), warning(100, 40)], [None, None]);
}

/// A simulation of 25 minutes gets 79.1% hits. It gets 82.1% if the server removes expired keys at once.
#[test]
fn expired_keys_take_room_from_living_ones_under_lfu() {
    let plan = parsed(
        "target: { embedded: { memory-like: redis-7.0 } }\npolicy: allkeys-lfu\ncapacity: 40mb\nkeys:
  pages: { values: 4kb, ttl: 2m, operations: { read: 90%, write: 10% }, count: 7000, rate: 525/s, distribution: uniform }
  users: { values: 4kb, ttl: 1m, operations: read, new: 45/s, lifetime: 30s, rate: 180/s }
phases: [ traffic: { for: 5m } ]",
    );
    let planned = planned_for(plan.first().clone(), Given::default(), 1.0, Some(50.0));
    let today = planned.details.todays_server.unwrap();
    assert!((today.hit_ratio.value - 0.791).abs() < 0.015, "{today:?}");
}
