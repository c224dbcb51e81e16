//! The traffic that key spaces describe: its hit ratios are those of closed formulas, and a real server stores what the file says.

use cachebench_workload as workload;
use redis::Commands;

use crate::common::{Kind, Server, wait_while_running};
use crate::tool::Place;

/// Each key gets a request every 2 seconds, and those with a lifetime live for 6 seconds.
const TIMED: &str = "
keys:
  fixed:    { count: 200, rate: 100/s, ttl: 4s }
  sliding:  { count: 200, rate: 100/s, ttl: 2s, sliding: true, type: hash, elements: 2 }
  sessions: { count: 300, lifetime: 6s, rate: 150/s, ttl: 2s, sliding: true }
  carts:    { new: 50/s, lifetime: 6s, rate: 150/s, ttl: 3s ± 10%, type: list, operations: lookup }
  counters: { count: 400, rate: 200/s, ttl: 4s, type: counter, operations: { lookup: 50%, update: 50% } }
  modified: { count: 200, rate: 100/s, ttl: 2s, operations: modify }
  deleted:  { count: 20, rate: 100/s, type: set, operations: { read: 4, delete: 1 } }
  halves:   { classes: [ { count: 1, rate: 50/s }, { new: 50/s, first: read } ] }
phases:
  - traffic: { name: warm, for: 8s, rate: closed, pipeline: 4 }
  - traffic: { name: day, for: 24s, rate: closed, pipeline: 4 }
";

/// Returns the hits and the misses of a key space in the last phase.
fn reads(place: &Place, space: &str) -> (f64, f64) {
    let recording = place.recording();
    let phase = recording.variants[0].repetitions[0].phases.last().unwrap();
    let reads = phase.reads_by_space[space];
    (reads.hits as f64, reads.misses as f64)
}

#[test]
fn hit_ratios_are_those_of_the_formulas_in_run_and_simulate() {
    let (requests, deaths) = (0.5_f64, 1.0_f64 / 6.0);
    let expected = [
        // A miss is followed by the hits of one TTL.
        ("fixed", requests * 4.0 / (1.0 + requests * 4.0)),
        // The previous request, or the birth, must be less than a TTL ago.
        ("sliding", 1.0 - (-requests * 2.0).exp()),
        ("modified", 1.0 - (-requests * 2.0).exp()),
        ("sessions", 1.0 - (-(requests + deaths) * 2.0).exp()),
        // The key must be younger than its TTL.
        ("carts", 1.0 - (-deaths * 3.0).exp()),
        // The key exists for 4 s, and then waits 4 s for its next update.
        ("counters", 0.5),
        ("deleted", 0.8),
        ("halves", 0.5),
    ];
    for command in ["run", "simulate --capacity 100000 --policy lru"] {
        let place = Place::with(TIMED);
        place.must_end(0, &format!("{command} workload.yaml --out out"));
        for (space, expected) in expected {
            let (hits, misses) = reads(&place, space);
            let found = hits / (hits + misses);
            println!("{command}: {space}: {found:.3}, expected {expected:.3}");
            assert!((found - expected).abs() < 0.03, "{command}: {space}");
        }
    }
}

/// Nothing expires here, so the result does not depend on the speed of the machine.
#[test]
fn on_several_threads_only_the_first_request_of_a_key_misses() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let place = Place::with(
        "
threads: 3
keys:
  visitors: { count: 60, lifetime: 1s, rate: 540/s, first: read }
phases:
  - traffic: { name: warm, for: 6s, rate: closed, clients: 3 }
  - traffic: { name: day, for: 12s, rate: closed, clients: 3 }
",
    );
    let url = server.url();
    place.must_end(0, &format!("run workload.yaml --out out --target {url}"));
    let (hits, misses) = reads(&place, "visitors");
    assert_eq!(hits + misses, 7200.0);
    // 720 keys are born, with a standard deviation of 25.
    assert!((misses - 720.0).abs() < 90.0, "{misses}");
    assert_eq!(
        server.connect().keys("*visitors*"),
        Ok(Vec::<String>::new())
    );
}

#[test]
fn a_real_server_has_the_types_the_elements_and_the_ttls() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let types = [
        ("string", "STRLEN", 7),
        ("hash", "HLEN", 12),
        ("list", "LLEN", 12),
        ("set", "SCARD", 12),
        ("zset", "ZCARD", 12),
    ];
    let space = |(name, ..): (&str, &str, u64)| {
        let elements = if name == "string" {
            ""
        } else {
            "elements: 12,"
        };
        format!(
            "  {name}: {{ count: 1, rate: 9/s, type: {name}, {elements} ttl: 2h, sliding: 50%, \
             operations: {{ read: 1, lookup: 1, modify: 1, write: 1, update: 1 }} }}\n"
        )
    };
    let place = Place::with(&format!(
        "name: w\nvalues: {{ fixed: 7b }}\nkeys:\n{}  last: {{ count: 1 }}\n\
         phases: [ traffic: {{ count: 400, rate: closed }}, save: {{ keys: last }}, pause: 1h ]",
        types.map(space).concat()
    ));
    let mut run = place.run();
    let mut run = run.args(["--target", &server.url()]).spawn().unwrap();
    let mut client = server.connect();
    wait_while_running(&mut run, "the end of the traffic", || {
        client.exists("cachebench:w:last:0").unwrap()
    });
    run.kill().unwrap();
    run.wait().unwrap();
    for (name, length, expected) in types {
        let key = format!("cachebench:w:{name}:0");
        let found: u64 = redis::cmd(length).arg(&key).query(&mut client).unwrap();
        let ttl_s: i64 = client.ttl(&key).unwrap();
        assert_eq!(found, expected, "{name}");
        assert!((3600..=7200).contains(&ttl_s), "{name}: {ttl_s}");
    }
    let commands = redis::cmd("INFO").arg("commandstats").clone();
    let commands: String = commands.query(&mut client).unwrap();
    for line in commands.lines().skip(1) {
        assert!(line.ends_with("rejected_calls=0,failed_calls=0"), "{line}");
    }
}

/// Each line has the settings of a key space, the rest of the workload unless that is one `traffic` phase, and a part of the message.
const MISTAKES: &str = "\
count: 9 | | none has a `rate`
count: 9, rate: 1/s | phases: [ save ] | `rate` of a key space applies only to `traffic` phases
count: 9, rate: 1/s | phases: [ traffic ] | `traffic` has no end
count: 9, ttl: 1s | | none has a `rate`
count: 9, type: hash | | none has a `rate`
count: 9, distribution: zipfian | | `rate` is missing
rate: 1/s | | `count` is missing
count: 9, new: 1/s, lifetime: 1s | | `count` and `new` cannot be combined
new: 1/s, rate: 1/s | | get only their first request
count: 9, lifetime: 1s, distribution: zipfian | | remove `distribution`
count: 9, rate: 1/s, first: read | | `first` has no effect
count: 9, rate: 1/s, sliding: true | | the key space has none
count: 9, rate: 1/s, elements: 3 | | a string has no elements
count: 9, rate: 1/s, type: hsah | | did you mean `hash`?
count: 9, rate: 1/s, operations: { read: 50% } | | add up to 50%
count: 9, rate: 1/s, ttl: { exponential: { mean: 1s } } | | one time or a range
count: 9, classes: [ { new: 1/s } ] | | write `count` in each class
new: 1M/s | phases: [ traffic: { for: 1h } ] | shorten the `traffic` phases
new: 1/s | phases: [ traffic: { for: 1s } ], capacity: { keys: 5 } | write it in bytes
new: 1/s | phases: [ parallel: [ traffic: { for: 1s }, traffic: { for: 1s } ] ] | cannot run in parallel";

#[test]
fn each_mistake_gets_one_message() {
    for line in MISTAKES.lines() {
        let parts: Vec<&str> = line.split('|').map(str::trim).collect();
        let rest = match parts[1] {
            "" => "phases: [ traffic: { for: 1s } ]",
            rest => rest,
        };
        let yaml = format!("{{ keys: {{ a: {{ {} }} }}, {rest} }}", parts[0]);
        let problems = workload::parse(&yaml).unwrap_err();
        assert!(problems.to_string().contains(parts[2]), "{problems}");
        assert_eq!(problems.count(), 1, "{problems}");
    }
}

/// Runs a workload whose traffic of 40 s is divided at these `seconds`. Returns the hits and misses of `sessions` and of `once` from
/// the twentieth second on.
fn reads_when_divided(command: &str, seed: u64, seconds: &[u64]) -> [(u64, u64); 2] {
    let lengths = std::iter::once(&0)
        .chain(seconds)
        .zip(seconds.iter().chain([&40]));
    let phases = lengths.map(|(from, to)| {
        format!(
            "  - traffic: {{ name: from{from}, for: {}s, rate: closed }}\n",
            to - from
        )
    });
    let place = Place::with(&format!(
        "seed: {seed}
keys:
  sessions: {{ new: {}/s, lifetime: 2s, rate: 60/s, values: 10b, ttl: 30d, operations: lookup }}
  once: {{ classes: [ {{ new: 20/s, first: read }} ], values: 10b }}
phases:
{}",
        5 + seed % 20,
        phases.collect::<String>()
    ));
    place.must_end(0, &format!("{command} workload.yaml --out out"));
    let recording = place.recording();
    let phases = &recording.variants[0].repetitions[0].phases;
    ["sessions", "once"].map(|space| {
        let later = phases.iter().skip_while(|phase| phase.name != "from20");
        let reads = later.map(|phase| phase.reads_by_space[space]);
        reads.fold((0, 0), |sum, reads| {
            (sum.0 + reads.hits, sum.1 + reads.misses)
        })
    })
}

/// After ten lifetimes, every living session has been written.
#[test]
fn dividing_the_traffic_into_phases_causes_no_miss_and_no_hit() {
    for seed in 1..=4 {
        for command in ["run", "simulate --capacity 100000 --policy lru"] {
            let whole = reads_when_divided(command, seed, &[20]);
            let divided =
                reads_when_divided(command, seed, &[3 * seed, 20, 21 + seed, 30 + 2 * seed]);
            for [sessions, once] in [whole, divided] {
                assert_eq!((sessions.1, once.0), (0, 0), "{command}, seed {seed}");
            }
            for (whole, divided) in [(whole[0].0, divided[0].0), (whole[1].1, divided[1].1)] {
                let deviation = ((whole + divided) as f64).sqrt();
                assert!(
                    whole > 200 && (whole.abs_diff(divided) as f64) < 4.0 * deviation,
                    "{command}, seed {seed}: {whole} and {divided}"
                );
            }
        }
    }
}
