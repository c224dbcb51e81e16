//! Tests simulated applications against formulas.

use super::*;
use cachebench_model::plan::Action;
use cachebench_model::recording::application::ApplicationRecord;

/// Returns the results of the last phase.
fn simulate(workload: &str) -> (PhaseResult, ApplicationRecord) {
    let experiment = cachebench_workload::parse(workload).unwrap();
    let plan = experiment.first();
    let mut simulation =
        Simulation::new(plan, ServerMemory::named("redis-8.8").unwrap(), 0).unwrap();
    let mut last = None;
    for (index, phase) in plan.phases.iter().enumerate() {
        let Action::Load(load) = &phase.action else {
            panic!("a pause")
        };
        last = Some(
            simulation
                .serve(
                    index,
                    load,
                    super::Watchers {
                        progress: &|_| (),
                        check: None,
                    },
                )
                .unwrap(),
        );
    }
    let mut result = last.unwrap();
    let record = result.application.take().unwrap();
    (result, record)
}

#[track_caller]
fn assert_near(found: u64, expected: f64, share: f64) {
    assert!(
        (found as f64 - expected).abs() <= share * expected,
        "{found} instead of {expected}"
    );
}

/// One page has 200 views a second, a TTL of 5 s, and a query of 80 ms. A cycle has the TTL, the query, and the wait for the next view.
#[test]
fn each_protection_has_the_queries_of_its_formula() {
    let one_page = |protection: &str| {
        simulate(&format!(
            "keys: 1\napplication: {{ servers: 2, ttl: 5s, protection: {protection} }}\norigin: {{ fixed: {{ page_time: 80ms, connections: 64 }} }}\n\
             phases: [ read: {{ rate: {{ poisson: 200/s }}, for: 1000s }} ]"
        ))
    };
    let cycles = 1000.0 / 5.085;
    // Without protection, each late answer stores the page again, which makes the cycle one query longer.
    for (protection, queries) in [
        ("none", 17.0 * 1000.0 / 5.16),
        ("single_flight", 2.0 * cycles),
        ("lock", cycles),
        ("stale_while_revalidate", cycles),
    ] {
        assert_near(one_page(protection).1.queries, queries, 0.05);
    }
    assert_near(
        one_page("lock").0.measured.counts.misses,
        17.0 * cycles,
        0.05,
    );
    // Only the views during the very first query wait.
    for protection in ["stale_while_revalidate", "early_refresh"] {
        assert!(
            one_page(protection).0.measured.counts.misses < 40,
            "{protection}"
        );
    }
}

/// Two connections answer 20 of the 100 queries of each second.
#[test]
fn an_overloaded_database_answers_at_its_own_pace_and_requests_time_out() {
    let (result, record) = simulate(
        "keys: 1000\napplication: { cache: none, servers: 1 }\norigin: { fixed: { page_time: 100ms } }\ntimeouts: { request: 2s }\n\
         phases: [ read: { rate: 100/s, for: 100s } ]",
    );
    assert_eq!(record.asked_queries, Some(10_000));
    assert_near(record.queries, 2020.0, 0.01);
    assert_near(
        result.measured.counts.errors + result.in_flight,
        9950.0,
        0.01,
    );
    assert_near(record.slow_requests.unwrap(), 9995.0, 0.001);
}

#[test]
fn a_local_cache_is_lru_and_a_closed_loop_waits_for_each_answer() {
    let looping = |pages| {
        simulate(&format!(
            "keys: 120\napplication: {{ cache: local, servers: 1, local: {{ pages: {pages} }} }}\norigin: {{ fixed: {{ page_time: 1ms }} }}\n\
             phases: [ read: {{ order: sequential, count: 1200, clients: 1 }} ]"
        ))
    };
    assert_eq!(
        [119, 120].map(|pages| looping(pages).1.queries),
        [1200, 120]
    );
    assert_eq!(looping(119).0.ended_ns, 1_200_000_000);
}

/// A page lives for 10 s, and its row changes 0.1 times a second, so 1 - (1 - 1/e) = 1/e of the views are stale.
#[test]
fn an_application_that_relies_on_the_ttl_has_stale_reads() {
    let stale = |on_write| {
        let (_, record) = simulate(&format!(
            "keys: 100\napplication: {{ ttl: 10s, on_write: {on_write} }}\norigin: {{ fixed: {{ page_time: 1ms }} }}\n\
             phases: [ mix: {{ operations: {{ get: 99%, set: 1% }}, keys: uniform, rate: {{ poisson: 1000/s }}, for: 200s }} ]"
        ));
        record.stale_reads.unwrap()
    };
    assert_near(stale("nothing"), 198_000.0 / std::f64::consts::E, 0.06);
    assert!(stale("invalidate") < 200 && stale("write_through") < 200);
}

/// 900 pages are read in a loop. In each case, the missing pages of the last phase are known.
#[test]
fn events_and_limits_cost_the_pages_that_they_remove() {
    let queries = |settings: &str, events: &str| {
        let (_, record) = simulate(&format!(
            "keys: 900\n{settings}\norigin: {{ fixed: {{ page_time: 1ms }} }}\nevents: [{events}]\n\
             phases: [ read: {{ name: warm, rate: 900/s, for: 1s }}, read: {{ name: day, rate: 900/s, for: 20s }} ]"
        ));
        record.queries
    };
    let (kill, restart) = (
        "{ phase: day, at: 1s, kill: cache }",
        "{ phase: day, at: 3s, restart: cache }",
    );
    assert_eq!(queries("application: { ttl: 1h }", ""), 0);
    assert_eq!(
        queries(
            "application: { ttl: 1h }",
            "{ phase: day, at: 1s, flush: cache }"
        ),
        900
    );
    assert_near(
        queries("application: { ttl: 1h }", &format!("{kill}, {restart}")),
        3.0 * 900.0,
        0.01,
    );
    // A third of the pages has no master for 16 s, and then a replica has them all.
    assert_near(
        queries("application: { cache: distributed, ttl: 1h }", kill),
        16.2 * 300.0,
        0.1,
    );
    assert_near(
        queries(
            "application: { cache: local, ttl: 1h }",
            "{ phase: day, at: 1s, restart: server 2 }",
        ),
        300.0,
        0.01,
    );
    // LRU never hits in a loop that is larger than the cache.
    assert_near(
        queries(
            "application: { ttl: 1h }\ncapacity: 2mb\npolicy: allkeys-lru-exact",
            "",
        ),
        18_000.0,
        0.1,
    );
}

#[test]
fn the_pages_of_the_shop_have_the_assumed_size() {
    let experiment = cachebench_workload::parse(
        "keys: 200\norigin: { embedded: { page_time: 500us } }\nphases: [read]",
    )
    .unwrap();
    let plan = experiment.first();
    let origin = crate::origin::Origin::start(
        &plan.application.as_ref().unwrap().origin,
        &plan.keys,
        1,
        &cachebench_loadgen::StopFlag::new(),
    )
    .unwrap();
    let (pool, runtime) = (
        origin.pool().unwrap(),
        cachebench_support::threads::runtime().unwrap(),
    );
    let bytes: usize = (0..200)
        .map(|key| runtime.block_on(pool.page(key)).result.unwrap().body.len())
        .sum();
    assert_near(bytes as u64 / 200, database::SHOP_PAGE_BYTES as f64, 0.05);
}

/// 500 views a second ask the database for a third of the pages during 1.3 s, and for all of them during the 0.9 s until the failover.
#[test]
fn a_cluster_without_one_master_serves_no_pages_after_the_node_timeout() {
    let misses = |coverage: &str| {
        let (result, _) = simulate(&format!(
            "keys: 300\napplication: {{ servers: 2, ttl: 1h, cache: distributed }}\norigin: {{ fixed: {{ page_time: 1ms, connections: 4 }} }}\n\
             target: {{ embedded-cluster: {{ masters: 3, replicas: 1, cluster-node-timeout: 1000, cluster-require-full-coverage: '{coverage}' }} }}\n\
             phases: [ read: {{ name: warm, keys: all }}, read: {{ name: sale, keys: uniform, rate: 500/s, for: 4s }} ]\n\
             events: [ {{ phase: sale, at: 1s, kill: cache }} ]"
        ));
        result.measured.counts.misses
    };
    assert_near(misses("yes"), 500.0 * (1.3 / 3.0 + 0.9), 0.1);
    assert_near(misses("no"), 500.0 * 2.2 / 3.0, 0.15);
}
