//! A real server, the embedded one on both clocks and `simulate` have the same hit ratio for generated workloads.
//!
//! No result may depend on the speed of the machine. So each phase uses one kind of keys, pauses separate the phases for the LRU clock,
//! a TTL is over at once or outlasts the test, and the expire cycle finds either hardly any expired key or all of them.
//! `CACHEBENCH_SEEDS=8..100` runs other cases.

use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use cachebench_stored::read;
use embedded_server::memory_model::Model;
use eviction::Rng;

use crate::common::program_or_skip;
use crate::tool::Place;

const POINTS_MAX: f64 = 1.5;
const SERVERS: [&str; 3] = ["redis-server", "redis8-server", "valkey-server"];
const POLICIES: [&str; 8] = [
    "allkeys-random",
    "allkeys-lru",
    "allkeys-lfu",
    "volatile-lru",
    "volatile-random",
    "volatile-lfu",
    "volatile-ttl",
    "noeviction",
];

fn seeds() -> Range<u64> {
    let text = env::var("CACHEBENCH_SEEDS").unwrap_or_else(|_| "0..8".to_owned());
    let (first, end) = text.split_once("..").expect("a range of seeds");
    first.parse().unwrap()..end.parse().unwrap()
}

/// Returns the directives and the rest of a workload, and writes its logs. The names of its measured phases begin with `last`.
fn draw(seed: u64, place: &Place) -> (String, String) {
    let mut rng = Rng::new(seed);
    let mut between = |low: u64, high: u64| low + rng.below(high - low + 1);
    let policy = POLICIES[seed as usize % POLICIES.len()];
    let cycle = ["hz: 2", "hz: 100, active-expire-effort: 10"][between(0, 1) as usize];
    let directives =
        format!("maxmemory-policy: {policy}, lfu-decay-time: 0, slowlog-max-len: 0, {cycle}");
    let (size, hot, per_reply) = (
        between(700, 1100),
        between(10, 25) * 100,
        [50, 100][between(0, 1) as usize],
    );
    let (low, high, page) = (size / 2, size * 3 / 2, size * 4);
    let bytes = 1_100_000 + (size * 11 / 10 + 100) * between(11_500, 13_000);
    // With a log, a simulation executes commands. Without one, it has requests for whole keys.
    let has_log = (seed + seed / 8).is_multiple_of(2);
    let logs = has_log.then(|| logs_of_jobs(place, between(1, 15), size));
    let [jobs, last_jobs] = logs.unwrap_or_default();
    let read = |name: &str, keys: u64| {
        let (many, count) = (
            format!("{{ send: 'MGET {{keys:{per_reply}}}' }}"),
            keys / per_reply,
        );
        format!(
            "- read: {{ name: {name}, keys: 0..{keys}, count: {count}, operations: {{ many: {many} }} }}"
        )
    };
    let (used, last, last_hot) = (
        read("used", hot),
        read("last", 16_000),
        read("last_hot", hot),
    );
    let rest = format!(
        "seed: {seed}
keys:
  sessions: {{ count: 8000, values: {{ uniform: {{ min: {low}b, max: {high}b }} }} }}
  lasting: {{ count: 2000, values: {{ fixed: {low}b }} }}
  flood: {{ count: 6000, values: {{ fixed: {size}b }} }}
  pages: {{ count: 150, values: {{ fixed: {page}b }} }}
capacity: {{ bytes: {bytes}b }}
key_statistics: false
settle: 1600ms
phases:
- save: {{ name: sessions, keys: sessions, ttl: {{ uniform: {{ min: 1h, max: 10h }} }}, pipeline: 16 }}
- save: {{ name: lasting, keys: lasting, pipeline: 16 }}
{jobs}
- save: {{ name: pages, keys: pages, ttl: 100ms }}
{used}
- flood: {{ keys: flood, ttl: {}h, pipeline: 16 }}
{last}
{last_hot}
{last_jobs}",
        between(3, 12)
    );
    (directives, rest)
}

/// Writes a log that saves keys in another database and one that reads them, and returns their phases.
fn logs_of_jobs(place: &Place, database: u64, size: u64) -> [String; 2] {
    let written = format!(" \"20000\" \"{}\"", "x".repeat(size as usize / 2));
    [("jobs", "SETEX", &*written), ("last_jobs", "GET", "")].map(|(name, command, rest)| {
        let line = |job| format!("1700000000.{job:06} [{database} 127.0.0.1:1] \"{command}\" \"job:{job}\"{rest}\n");
        fs::write(place.folder().join(name), (0..1000).map(line).collect::<String>()).unwrap();
        format!("- replay: {{ name: {name}, file: {name}, format: monitor, on_miss: nothing, speed: as_fast_as_possible, pipeline: 16 }}")
    })
}

fn model_of(program: &Path) -> &'static str {
    let said = Command::new(program)
        .arg("--version")
        .output()
        .unwrap()
        .stdout;
    let said = String::from_utf8(said).unwrap().to_lowercase();
    let version = said
        .split(' ')
        .find_map(|word| word.strip_prefix("v="))
        .unwrap();
    Model::closest(said.split(' ').next().unwrap(), version).name()
}

fn hit_percent(place: &Place, name: &str, command: &str, workload: &str) -> f64 {
    fs::write(place.folder().join(format!("{name}.yaml")), workload).unwrap();
    place.must_end(0, &format!("{command} {name}.yaml --out {name}"));
    let recording = read::read(&place.folder().join(name)).unwrap();
    let phases = recording.variants[0].repetitions[0].phases.iter();
    let last = phases.filter(|phase| phase.name.starts_with("last"));
    let (hits, reads) = last.fold((0, 0), |(hits, reads), one| {
        (hits + one.hits, reads + one.hits + one.misses)
    });
    100.0 * hits as f64 / reads as f64
}

fn check(seed: u64) {
    let Some(program) = program_or_skip(
        SERVERS[seed as usize % SERVERS.len()],
        "the agreement of engines",
    ) else {
        return;
    };
    let (place, model) = (Place::with(""), model_of(&program));
    let (directives, rest) = draw(seed, &place);
    let embedded = |clock| format!("embedded: {{ memory-like: {model}, clock: {clock}");
    let engines = [
        (
            "server",
            "run",
            format!("spawn: {{ program: {}", program.display()),
        ),
        ("real", "run", embedded("real")),
        ("virtual", "run", embedded("virtual, nominal_rate: 10k/s")),
        ("simulated", "simulate", embedded("real")),
    ];
    let percents = thread::scope(|scope| {
        let runs = engines.map(|(name, command, target)| {
            let (place, workload) = (
                &place,
                format!("target: {{ {target}, {directives} }} }}\n{rest}"),
            );
            scope.spawn(move || (name, hit_percent(place, name, command, &workload)))
        });
        runs.map(|run| run.join().unwrap())
    });
    println!("seed {seed}, {model}, {directives}: {percents:.1?}");
    let truth = percents[0].1;
    assert!(
        (20.0..95.0).contains(&truth),
        "seed {seed} does not test the limit"
    );
    assert!(
        percents
            .iter()
            .all(|(_, one)| (one - truth).abs() <= POINTS_MAX),
        "{percents:.1?}\n{rest}"
    );
}

#[test]
fn all_engines_have_the_hit_ratio_of_a_real_server() {
    // Runs spend most of their time in pauses.
    for seeds in Vec::from_iter(seeds()).chunks(4) {
        thread::scope(|scope| {
            seeds
                .iter()
                .for_each(|seed| drop(scope.spawn(|| check(*seed))))
        });
    }
}

#[test]
fn a_simulated_memcached_evicts_within_each_slab_class() {
    if program_or_skip("memcached", "the simulation of memcached").is_none() {
        return;
    }
    // The small values take all pages, so the large ones share one. Of the small ones, those that were read twice stay.
    let workload = "target: { spawn: { program: memcached, memory-limit: 4mb, slab_automove: 0 } }
keys: { small: { count: 5000, values: { fixed: 1000b } }, large: { count: 1000, values: { fixed: 4000b } } }
settle: 1200ms
phases:
- save: { keys: 0..3000, pipeline: 16 }
- read: { keys: 0..500, count: 1000, pipeline: 16 }
- flood: { keys: 3000..6000, pipeline: 16 }
- read: { name: last, pipeline: 16 }";
    let place = Place::with("");
    let [real, simulated] =
        ["run", "simulate"].map(|command| hit_percent(&place, command, command, workload));
    assert!(
        (real - simulated).abs() < 0.2 && real < 70.0,
        "{real} {simulated}"
    );
    let read_twice = workload.replace("name: last", "name: last, keys: 0..500");
    assert_eq!(hit_percent(&place, "twice", "simulate", &read_twice), 100.0);
    let read_once = read_twice.replace("0..500, count: 1000", "0..500");
    assert_eq!(hit_percent(&place, "once", "simulate", &read_once), 0.0);
}

#[test]
fn a_real_memcached_counts_its_pages_and_a_simulated_one_its_items() {
    if program_or_skip("memcached", "the simulation of memcached").is_none() {
        return;
    }
    let place = Place::with(
        r#"target: { spawn: { program: memcached, memory-limit: 4mb } }
keys: { name: "fare:{i:015}", count: 1000 }
values: { fixed: 330b }
phases: [ save: { pipeline: 16 } ]
answer: server.used_memory"#,
    );
    let peaks = |folder: &str| -> Vec<u64> {
        let recording = read::read(&place.folder().join(folder)).unwrap();
        let peaks = recording.variants.iter().filter_map(|variant| {
            let samples = variant.repetitions[0].samples.iter();
            samples.map(|sample| sample.used_memory_bytes).max()
        });
        peaks.collect()
    };
    // The items fit into one page of 1 MiB, and the hash table begins with 2^16 pointers.
    place.must_end(0, "run workload.yaml --out run");
    assert_eq!(peaks("run"), [(1 << 20) + (8 << 16)]);
    let ending = place.must_end(0, "simulate workload.yaml --out simulated");
    assert_eq!(peaks("simulated"), [1000 * (20 + 330 + 59)]);
    let told = ending.stdout.replace('\n', " ");
    assert!(told.contains("memcached needs more"), "{told}");

    let line = "simulate workload.yaml --policy lru,arc,allkeys-lru --out policies";
    place.must_end(0, line);
    assert_eq!(peaks("policies"), [409_000; 3]);
    let like_redis = place.must_end(0, "simulate workload.yaml --memory-like redis-8.8");
    assert!(!like_redis.stdout.contains("chunks"));
}

/// Its memory therefore goes to small values over time. Redis 7.0 has 49.5% hits, and a server that refuses all writes alike 21%.
#[test]
fn a_full_server_accepts_small_values_while_it_refuses_large_ones() {
    let workload = "target: { embedded: { memory-like: redis-7.0, maxmemory: 3mb, clock: virtual } }
keys: { count: 3000 }
values: { histogram: [ { size: 300b, weight: 70% }, { size: 8kb, weight: 30% } ] }
phases: [ mix: { name: last, operations: { get: 80%, del: 20% }, keys: uniform, on_miss: set, count: 30k } ]";
    for command in ["run", "simulate"] {
        let percent = hit_percent(&Place::with(""), command, command, workload);
        assert!((percent - 49.5).abs() <= POINTS_MAX, "{command}: {percent}");
    }
}
