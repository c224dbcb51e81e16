//! Complete runs of an application with a real database behind each kind of cache.

use std::collections::BTreeMap;

use cachebench_model::recording::application::ApplicationRecord;
use cachebench_model::recording::records::{Outcome, PhaseRecord, Recording};
use cachebench_runner::RunError;
use cachebench_workload as workload;

use super::{assert_closed, run};

/// A shop with each kind of cache. With the usual time limit for the cache, a pause of the machine would send page views to the
/// database instead.
const SHOP: &str = "
keys: { name: 'product:{i}', count: 100 }
application: { servers: 3, ttl: 30s, cache_timeout: 30s }
origin: { ORIGIN: { page_time: 1ms } }
phases:
  - mix: { name: day, operations: { get: 95%, set: 5% }, keys: zipfian, rate: 400/s, count: 600 }
compare: { cache: [none, local, global, distributed, near] }
";

#[test]
fn each_cache_stands_before_an_embedded_database() {
    check_all(&run_shop("embedded").unwrap_or_else(|error| panic!("{error}")));
}

#[test]
fn each_cache_stands_before_postgresql() {
    match run_shop("spawn") {
        Ok(recording) => check_all(&recording),
        Err(error) if error.to_string().contains("install PostgreSQL") => {
            println!("SKIPPED: caches before PostgreSQL: {error}");
        }
        Err(error) => panic!("{error}"),
    }
}

fn run_shop(origin: &str) -> Result<Recording, RunError> {
    let plan = workload::parse(&SHOP.replace("ORIGIN", origin));
    run(
        &plan.unwrap_or_else(|problems| panic!("{problems}")),
        |_| (),
    )
}

fn check_all(recording: &Recording) {
    assert_eq!(recording.outcome, Outcome::Complete);
    let phases = recording.variants.iter().map(|variant| {
        let phase = &variant.repetitions[0].phases[0];
        assert_closed(phase);
        assert!(phase.errors.is_empty(), "{}: {phase:#?}", variant.label);
        let application = phase.application.as_ref().expect("an application");
        assert_adds_up(phase, application);
        (variant.label.as_str(), (phase, application))
    });
    let phases: BTreeMap<&str, _> = phases.collect();
    let [none, local, global, distributed, near] =
        ["none", "local", "global", "distributed", "near"].map(|label| phases[label]);

    assert_eq!((none.0.hits, none.1.queries), (0, none.0.misses));
    // Every server must fill its own local cache, but the servers fill a shared cache together.
    assert!(local.1.queries > global.1.queries);
    let tiers = |(_, one): (_, &ApplicationRecord)| {
        let sum = |hits: fn(&_) -> u64| one.servers.iter().map(hits).sum::<u64>() > 0;
        (sum(|one| one.local_hits), sum(|one| one.shared_hits))
    };
    let found = [none, local, global, distributed, near].map(tiers);
    let expected = [
        (false, false),
        (true, false),
        (false, true),
        (false, true),
        (true, true),
    ];
    assert_eq!(found, expected);
    // Local caches do not hear of updates by other servers. The cache server reports them, but a busy machine delays that.
    let stale = |(_, one): (_, &ApplicationRecord)| one.stale_reads.expect("rows with versions");
    assert!(
        stale(local) > 3 * stale(near).max(1),
        "{} and {}",
        stale(local),
        stale(near)
    );
    assert_eq!(
        (none.1.memory.distinct_pages, local.1.memory.shared_bytes),
        (0, 0)
    );
    assert!(local.1.memory.repeated_bytes > 0 && global.1.memory.repeated_bytes == 0);
    assert_eq!(global.1.memory.largest_loss, 1.0);
    assert!(distributed.1.memory.largest_loss < 0.9);
}

/// Checks that every page view was answered by exactly one tier.
fn assert_adds_up(phase: &PhaseRecord, application: &ApplicationRecord) {
    let sum = |count: fn(&_) -> u64| application.servers.iter().map(count).sum::<u64>();
    let (local, shared) = (sum(|one| one.local_hits), sum(|one| one.shared_hits));
    let (views, misses) = (sum(|one| one.views), sum(|one| one.misses));
    assert_eq!(views, local + shared + misses);
    assert_eq!((local + shared, misses), (phase.hits, phase.misses));
    assert_eq!(views, phase.operations_by_kind["get"]);
    assert_eq!(application.updates, phase.operations_by_kind["set"]);
}

#[test]
fn a_dead_cache_slows_users_down_but_gives_them_no_errors() {
    let text = "
keys: { count: 50 }
application: { servers: 2, cache: global }
origin: { embedded: { page_time: 1ms } }
phases:
  - mix: { name: day, operations: get, keys: uniform, rate: 200/s, for: 6s }
events:
  - { phase: day, at: 1s, kill: cache }
  - { phase: day, at: 2200ms, restart: server 2 }
  - { phase: day, at: 3500ms, restart: cache }
";
    let plan = workload::parse(text).unwrap_or_else(|problems| panic!("{problems}"));
    let recording = run(&plan, |_| ()).unwrap_or_else(|error| panic!("{error}"));
    let repetition = &recording.variants[0].repetitions[0];
    let events: Vec<_> = repetition
        .events
        .iter()
        .map(|one| one.what.as_str())
        .collect();
    assert_eq!(events, ["kill cache", "restart server 2", "restart cache"]);
    let phase = &repetition.phases[0];
    assert!(phase.errors.is_empty(), "{phase:#?}");
    let application = phase.application.as_ref().expect("an application");
    // The servers query 50 pages before the kill and 50 after the restart, and each of the 500 page views in between. They would
    // query only 50 if the cache went on, and more than 1,000 if they did not use it again.
    let queries = application.queries;
    assert!((250..850).contains(&queries), "{queries}");
}
