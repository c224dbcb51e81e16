//! Tests the access statistics in recordings, and that no measured hit ratio exceeds the optimal one.

use cachebench_model::plan::{Directive, Target};
use cachebench_model::recording::packed_columns::unpack_numbers;
use cachebench_model::recording::records::{Drawn, PhaseRecord, Recording};
use cachebench_workload as workload;

use crate::common::program_or_skip;
use crate::{phases, redis, run};

fn recorded(yaml: &str) -> Recording {
    let plan = workload::parse(yaml).expect("a workload without flaws");
    run(&plan, |_| ()).expect("a recording")
}

fn drawn(phase: &PhaseRecord) -> &Drawn {
    phase.drawn.as_ref().expect("it was worked out")
}

fn hit_ratio(phase: &PhaseRecord) -> f64 {
    phase.hits as f64 / (phase.hits + phase.misses) as f64
}

#[test]
fn regenerated_keys_equal_the_requested_ones() {
    let recording = recorded(
        "
keys: { count: 3000 }
phases:
  - mix: { operations: set, keys: { zipfian: { exponent: 0.8 } }, count: 50k, clients: 7, pipeline: 3 }
survival: {}
",
    );
    let repetition = &recording.variants[0].repetitions[0];
    let survival = repetition.survival.as_ref().expect("it was probed");
    let touches = unpack_numbers(&survival.touches, 3000).expect("packed by us");
    let census = drawn(&repetition.phases[0]).census.expect("counted");
    let distinct = touches.iter().filter(|times| **times > 0).count() as u64;
    let hottest = touches.iter().copied().max().unwrap_or(0);
    assert_eq!(census.distinct, distinct);
    assert_eq!(census.hottest_share, f64::from(hottest) / 50_000.0);
    assert!((census.exponent.expect("it can be told") - 0.8).abs() < 0.05);
}

#[test]
fn keys_rarely_repeat_in_a_large_range() {
    let recording = recorded(
        "
keys: { count: 10M }
values: { fixed: 1b }
phases: [ mix: { operations: set, keys: uniform, count: 10k, clients: 50 } ]
",
    );
    let repetition = &recording.variants[0].repetitions[0];
    let distinct = drawn(&repetition.phases[0])
        .census
        .expect("counted")
        .distinct;
    assert!(distinct >= 9_985, "{distinct}");
    assert_eq!(
        repetition.samples.last().map(|last| last.keys),
        Some(distinct)
    );
}

#[test]
fn no_policy_exceeds_the_optimal_hit_ratio() {
    let recording = recorded(
        "
keys: { count: 5000 }
capacity: { keys: 1000 }
target: { embedded: { maxmemory-policy: allkeys-lru-exact } }
phases:
  - save: { keys: all }
  - mix: { operations: { get: 90%, del: 10% }, keys: { zipfian: {} }, count: 40k, on_miss: set, pipeline: 8 }
  - read: { keys: 0..100 }
",
    );
    let [save, mix, read] = phases(&recording) else {
        panic!("three phases")
    };
    assert_eq!(drawn(save).ideal, None, "it reads nothing");
    let ideal = drawn(mix).ideal.expect("worked out");
    let measured = hit_ratio(mix);
    // The measured hit ratio may be up to 0.25 below the optimal one. Deletions reduce both alike.
    assert!(
        measured < ideal.hit_ratio && ideal.hit_ratio < measured + 0.25,
        "{measured} of {ideal:?}"
    );
    assert!((1000..1100).contains(&ideal.room_keys), "{ideal:?}");
    let ideal = drawn(read).ideal.expect("worked out");
    assert!(hit_ratio(read) <= ideal.hit_ratio && ideal.hit_ratio <= 1.0);
}

/// A workload can have several key spaces. Requests choose among them by weight, each has its own value sizes, and the
/// recording contains hits and survival for each.
#[test]
fn key_spaces_have_separate_weights_values_and_counts() {
    let recording = recorded(
        "
keys:
  users: { count: 1000, name: 'user:{i:04}', weight: 3, values: { fixed: 40b } }
  items: { count: 500 }
values: { fixed: 200b, verify: true }
phases:
  - save: { keys: items }
  - mix: { operations: { get: 50%, exists: 50% }, keys: uniform, count: 30k, clients: 3, pipeline: 2, on_miss: set }
  - read: { keys: { zipfian: { range: users } }, count: 100, operations: { strlen: { effect: search } } }
survival: {}
expect:
  - mix.items.hit_ratio == 100%
  - mix.users.misses > 0
",
    );
    let mix = &phases(&recording)[1];
    let (users, items) = (mix.reads_by_space["users"], mix.reads_by_space["items"]);
    assert_eq!(users.hits + items.hits, mix.hits);
    assert_eq!(users.misses + items.misses, mix.misses);
    assert_eq!(items.misses, 0, "all items had been saved");
    let share = (users.hits + users.misses) as f64 / (mix.hits + mix.misses) as f64;
    assert!((share - 0.75).abs() < 0.01, "{share}");
    assert_eq!(
        mix.verified.map(|seen| (seen.corrupt, seen.foreign)),
        Some((0, 0))
    );
    let survival = recording.variants[0].repetitions[0].survival.as_ref();
    let groups = &survival.expect("it was probed").groups;
    let written: Vec<_> = groups
        .iter()
        .map(|group| (group.name.as_str(), group.written))
        .collect();
    assert_eq!(written, [("users", 1000), ("items", 500)]);
}

/// Returns the optimal and the measured hit ratio of the last phase of `yaml`, on a server that loads the snapshot in
/// `folder`.
fn optimal_and_measured(yaml: &str, folder: &std::path::Path) -> Option<(Option<f64>, f64)> {
    let program = program_or_skip(
        "redis-server",
        "the optimal hit ratio of a server with keys",
    )?;
    let mut plan = workload::parse(yaml).expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.target = Target::Spawn {
            program: program.clone(),
        };
    }
    let directive = |name: &str, value: &str| Directive {
        name: name.to_owned(),
        value: value.to_owned(),
    };
    for own in plan.plans_mut() {
        own.directives = vec![
            directive("dir", &folder.display().to_string()),
            directive("dbfilename", "dump.rdb"),
        ];
    }
    let recording = run(&plan, |_| {}).expect("a recording");
    let last = phases(&recording).last().expect("a phase");
    let ideal = last.drawn.as_ref().and_then(|drawn| drawn.ideal);
    let measured = last.hits as f64 / (last.hits + last.misses) as f64;
    Some((ideal.map(|ideal| ideal.hit_ratio), measured))
}

/// The server loads a hundred keys from a snapshot before the run writes anything, so every read hits. The computed
/// optimal hit ratio must take these keys into account.
#[test]
fn keys_from_a_snapshot_count_for_the_optimal_hit_ratio() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path().display().to_string();
    let Some(server) = redis(&["--dir", &dir]) else {
        return;
    };
    let mut connection = server.connect();
    let mut pipe = redis::pipe();
    for key in 0..100 {
        pipe.set(format!("key-{key}"), "x").ignore();
    }
    pipe.cmd("SAVE").ignore();
    pipe.query::<()>(&mut connection).expect("saved");
    drop(server);
    let yaml =
        "keys: { count: 100 }\nphases: [{ mix: { operations: get, keys: uniform, count: 300 } }]\n";
    assert_eq!(
        optimal_and_measured(yaml, folder.path()),
        Some((Some(1.0), 1.0))
    );
}

/// The optimal hit ratio must consider keys that were written by a command of unknown effect. If keys expire, the
/// recording contains no optimal hit ratio.
#[test]
fn the_optimal_hit_ratio_is_an_upper_bound_or_absent() {
    let folder = tempfile::tempdir().expect("a folder");
    let made = "
keys: { count: 50 }
phases:
  - mix: { operations: { make: { send: 'SET {key} {value}', effect: other } }, keys: sequential, count: 50 }
  - read: {}
";
    let Some(found) = optimal_and_measured(made, folder.path()) else {
        return;
    };
    assert_eq!(found, (Some(1.0), 1.0));
    let expiring =
        "keys: { count: 50 }\nsettle: 60ms\nphases: [{ save: { ttl: 30ms } }, { read: {} }]\n";
    assert_eq!(
        optimal_and_measured(expiring, folder.path()),
        Some((None, 0.0))
    );
}

/// Returns the optimum of each of the `phases`, in a cache for about 100 of 400 keys.
fn optima(phases_in_yaml: &str) -> Vec<Option<(u64, f64)>> {
    let recording = recorded(&format!(
        "
target: {{ embedded: {{ memory-like: none, maxmemory-policy: allkeys-lru }} }}
keys: {{ count: 400 }}
values: {{ fixed: 4kb }}
capacity: {{ bytes: 500kb }}
phases: [{phases_in_yaml}]"
    ));
    let ideals = phases(&recording).iter().map(|phase| drawn(phase).ideal);
    ideals
        .map(|ideal| ideal.map(|ideal| (ideal.room_keys, ideal.hit_ratio)))
        .collect()
}

#[test]
fn parallel_phases_leave_only_the_keys_that_they_wrote() {
    let found = optima(
        "parallel: [read: { name: a, keys: 0..150, on_miss: set }, save: { keys: 150..300 }], read: { keys: 280..380 }",
    );
    let ratios: Vec<_> = found
        .iter()
        .map(|one| one.map(|(_, ratio)| ratio))
        .collect();
    assert_eq!(ratios, [None, None, Some(0.2)]);
}

#[test]
fn a_read_without_a_write_brings_no_key_back() {
    let (room, ratio) = optima("save: {}, mix: { operations: get, keys: sequential, count: 1200 }")
        [1]
    .expect("known");
    assert_eq!(ratio, room as f64 / 400.0);
    let (room, ratio) =
        optima("save: {}, mix: { operations: get, keys: uniform, count: 8000, pipeline: 16 }")[1]
            .expect("known");
    // The keys that are drawn most often get 25 requests on average, and all keys 20.
    assert!(
        (ratio / (room as f64 / 400.0) - 1.27).abs() < 0.1,
        "{room} {ratio}"
    );
}

#[test]
fn reads_in_flight_together_miss_in_every_cache() {
    let found = optima(
        "save: { keys: 1..400 }, mix: { operations: mget, keys: { uniform: { range: 0..1 } }, count: 4, on_miss: set }",
    );
    assert_eq!(found[1].map(|(_, ratio)| ratio), Some(0.75));
}
