//! Tests the fates of keys in `simulate` and on the embedded server, against a model of exact LRU and against arithmetic.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::Value;

use crate::common::{Kind, Server};
use crate::tool::Place;

const COMMANDS: [&str; 2] = ["run", "simulate"];

fn output(place: &Place, line: &str) -> Value {
    serde_json::from_str(
        &place
            .must_end(0, &format!("{line} --out out --output-format json"))
            .stdout,
    )
    .unwrap()
}

fn metric(output: &Value, name: &str) -> f64 {
    let metrics = output["metrics"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap();
    metrics[name]
        .as_f64()
        .unwrap_or_else(|| panic!("no {name} in {metrics}"))
}

/// The first half of the keys lives for a week, and the second for a minute, which passes only in pauses.
const KEYS: usize = 3000;

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Save,
    Read,
    Delete,
    Pause,
}

/// Each step goes through its range of keys once. The last one fills the cache.
fn steps() -> Vec<(Step, std::ops::Range<usize>)> {
    use Step::{Delete, Pause, Read, Save};
    let kinds = [Save, Read, Read, Delete, Read, Save, Read, Pause];
    let range = |number: usize| {
        let start = number % 3 % 2 * KEYS / 2 + number * 617 % 1100;
        start..start + 100 + number * 131 % 300
    };
    (0..39)
        .map(|number| (kinds[number % 8], range(number)))
        .chain([(Read, 0..1100)])
        .collect()
}

/// Returns the fate of each key, and the number of misses for each cause.
fn model(room: usize) -> (Vec<&'static str>, BTreeMap<&'static str, f64>) {
    let (mut fates, mut causes) = (vec![""; KEYS], vec!["first_use"; KEYS]);
    let (mut by_use, mut misses) = (Vec::new(), BTreeMap::new());
    for (step, keys) in steps() {
        for key in if step == Step::Pause {
            KEYS / 2..KEYS
        } else {
            keys
        } {
            let is_present = fates[key] == "present";
            by_use.retain(|other| *other != key);
            if step == Step::Read && !is_present {
                *misses.entry(causes[key]).or_default() += 1.0;
            }
            match step {
                Step::Save | Step::Read => {
                    fates[key] = "present";
                    by_use.push(key);
                }
                Step::Pause if is_present => (fates[key], causes[key]) = ("expired", "expired"),
                Step::Pause if causes[key] == "evicted" => causes[key] = "expired",
                Step::Delete if is_present => (fates[key], causes[key]) = ("deleted", "deleted"),
                Step::Delete if !fates[key].is_empty() => causes[key] = "deleted",
                Step::Pause | Step::Delete => {}
            }
            if by_use.len() > room {
                let oldest: usize = by_use.remove(0);
                (fates[oldest], causes[oldest]) = ("evicted", "evicted");
            }
        }
    }
    (fates, misses)
}

#[test]
fn each_key_has_the_fate_that_a_model_of_exact_lru_gives_it() {
    let mut yaml = "target: { embedded: { nominal_rate: 1000/s } }\npolicy: allkeys-lru-exact\ncapacity: { keys: 900 }\nvalues: 10kb\n\
        survival: true\nkeys:\n  long: { count: 1500, name: 'l{i:04}', ttl: 168h }\n  short: { count: 1500, name: 's{i:04}', ttl: 1m }\nphases:\n"
        .to_owned();
    for (number, (step, keys)) in steps().into_iter().enumerate() {
        let own = format!(
            "name: p{number}, warm_up: false, keys: {keys:?}, order: sequential, count: {}",
            keys.len()
        );
        let phase = match step {
            Step::Save => format!("save: {{ {own} }}"),
            Step::Read => format!("read: {{ {own}, on_miss: set }}"),
            Step::Delete => format!("mix: {{ {own}, operations: {{ del: 100% }} }}"),
            Step::Pause => "pause: 5m".to_owned(),
        };
        writeln!(yaml, "  - {phase}").unwrap();
    }
    for command in COMMANDS {
        let place = Place::with(&yaml);
        let output = output(&place, &format!("{command} workload.yaml"));
        // A limit in bytes has room for about the number of keys that was asked for.
        let (fates, misses) = model(metric(&output, "survivors") as usize);
        let table = place.text("out/survival.csv");
        let found = Vec::from_iter(
            table
                .lines()
                .skip(1)
                .map(|row| row.rsplit(',').nth(1).unwrap()),
        );
        let wrong: Vec<_> = (0..KEYS)
            .filter(|key| found[*key] != fates[*key])
            .map(|key| (key, found[key], fates[key]))
            .collect();
        assert_eq!(wrong, [], "{command}");
        assert_eq!(misses.len(), 4);
        for (cause, count) in &misses {
            let share = count / misses.values().sum::<f64>();
            assert!(
                (metric(&output, &format!("misses.{cause}")) - share).abs() < 1e-9,
                "{command}: {cause}"
            );
        }
        assert!(metric(&output, "survival.fidelity") > 0.999, "{command}");
    }
}

/// 2,000 keys fit, and 20 new ones come in each second.
#[test]
fn an_idle_key_stays_until_the_cache_has_turned_over() {
    let place = Place::with(
        "keys: { sessions: { count: 10k, ttl: 24h } }\nvalues: 1kb\npolicy: allkeys-lru-exact\ncapacity: { keys: 2000 }\n\
         target: { embedded: { nominal_rate: 20/s } }\nphases: [ save: { name: day } ]\nanswer: eviction_age.sessions\n\
         expect: [ eviction_age.p10 > 90s ]",
    );
    for command in COMMANDS {
        let output = output(&place, &format!("{command} workload.yaml"));
        assert!(
            (metric(&output, "eviction_age.sessions.p50") - 100.0).abs() < 2.0,
            "{output}"
        );
        assert!(
            output["answer"]
                .to_string()
                .contains("long before its TTL of 1 d"),
            "{output}"
        );
        assert!(place.text("out/plots/eviction_age.svg").contains("TTL 1 d"));
    }
}

#[test]
fn a_flood_is_answered_with_its_survivors_unless_the_workload_declines() {
    let place = Place::with(
        "keys: 8000\nvalues: 1kb\ncapacity: { keys: 3000 }\npolicy: allkeys-lru-exact\n\
         phases: [ save: { keys: 0..2000 }, read: { keys: 0..1000 }, flood: { keys: 2000..4500 } ]",
    );
    for command in COMMANDS {
        let output = output(&place, &format!("{command} workload.yaml"));
        for (group, share) in [("read", 0.5), ("unread", 0.0), ("flooded", 1.0)] {
            assert!(
                (metric(&output, &format!("survival.{group}")) - share).abs() < 0.03,
                "{output}"
            );
        }
        assert_eq!(output["findings"][0]["metric"], "survival.read");
        let declined = self::output(
            &place,
            &format!("{command} workload.yaml --set survival=false"),
        );
        assert!(
            !declined["metrics"].to_string().contains("survival"),
            "{declined}"
        );
    }
}

/// Each session is read 2 s after its write, when its TTL of 1 s has ended. No page is ever written.
#[test]
fn the_misses_of_a_trace_have_their_causes_by_key_pattern() {
    let place = Place::with(
        "phases: [ replay: { name: log, file: app.monitor, format: monitor, on_miss: nothing } ]\nanswer: misses.expired",
    );
    let mut log = String::new();
    for (second, command) in [
        (0, r#""SETEX" "session:N" "1" "x""#),
        (2, r#""GET" "session:N""#),
        (3, r#""GET" "page:N""#),
    ] {
        for key in 100..150 {
            writeln!(
                log,
                "170000000{second}.000{key} [0 127.0.0.1:1] {}",
                command.replace('N', &key.to_string())
            )
            .unwrap();
        }
    }
    std::fs::write(place.folder().join("app.monitor"), log).unwrap();
    for line in [
        "run workload.yaml",
        "simulate workload.yaml --capacity 1000 --policy allkeys-lru",
    ] {
        let output = output(&place, line);
        let shares = [
            "misses.expired",
            "misses.session:*.expired",
            "misses.page:*.first_use",
        ]
        .map(|name| metric(&output, name));
        assert_eq!(
            shares.map(|share| share.to_string()),
            ["0.5", "1", "1"],
            "{line}"
        );
    }
    let screen = words(&place, 0, "simulate app.monitor --capacity 1000 --fates");
    assert!(screen.contains("first use"), "{screen}");
}

/// At the assumed 1,000 writes per second, LRU evicts a key when as many newer ones were written as fit.
#[test]
fn without_a_rate_all_sizes_have_the_same_clock_and_the_report_says_so() {
    let place = Place::with(
        "keys: 100k\nvalues: 10b\npolicy: allkeys-lru-exact\nphases: [ save ]\nanswer: eviction_age",
    );
    let output = output(&place, "simulate workload.yaml --capacity 25k,50k");
    let mut ages_s: Vec<f64> = output["metrics"]
        .as_object()
        .unwrap()
        .values()
        .map(|metrics| metrics["eviction_age.p50"].as_f64().unwrap())
        .collect();
    ages_s.sort_by(f64::total_cmp);
    assert!(
        (ages_s[0] - 25.0).abs() < 0.5 && (ages_s[1] - 50.0).abs() < 1.0,
        "{ages_s:?}"
    );
    let warnings = output["warnings"].to_string();
    assert!(
        warnings.contains("assumed `nominal_rate` of 1,000"),
        "{warnings}"
    );
}

fn words(place: &Place, code: i32, line: &str) -> String {
    let report = place.must_end(code, &format!("{line} --out out")).stdout;
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn an_eviction_age_beyond_the_length_of_the_run_is_not_met_and_the_reason_is_given() {
    let place = Place::with(
        "keys: 2000\nvalues: 1kb\npolicy: allkeys-lru\nphases: [ save ]\nexpect: [eviction_age.p10 >= 30m]",
    );
    for command in COMMANDS {
        let report = words(
            &place,
            3,
            &format!("{command} workload.yaml --capacity 30mb"),
        );
        assert!(
            report.contains("the run shows only that it is above"),
            "{report}"
        );
    }
    let search = "simulate workload.yaml --objective eviction_age.p10>=30m";
    for sizes in ["", "--capacity 2mb,30mb"] {
        let report = words(&place, 3, &format!("{search} {sizes}"));
        assert!(report.contains("cannot tell which size"), "{report}");
    }
}

#[test]
fn an_answer_about_survivors_tells_deletes_and_expiry_from_evictions() {
    let place = Place::with(
        "keys: { hot: { count: 1000 }, short: { count: 100, ttl: 1s }, batch: { count: 2000 } }\ncapacity: 30mb\npolicy: allkeys-lru\n\
         phases: [ save: { keys: 0..1100 }, mix: { keys: hot, operations: del, count: 600 }, flood: { keys: batch } ]",
    );
    let report = words(&place, 0, "simulate workload.yaml");
    for sentence in [
        "No key was evicted, but “short” keys have expired.",
        "leave out the keys that the workload has deleted",
    ] {
        assert!(report.contains(sentence), "{report}");
    }
}

/// The truth is what the server itself counts. Its limit is not ours, so the lookup cannot raise it. Without latency tracking, the server
/// allocates no histogram for EXISTS.
#[test]
fn the_check_of_survivors_neither_polls_nor_evicts_on_a_full_server() {
    let place = Place::with("keys: 6000\nvalues: 500b\nphases: [ flood: { pipeline: 16 } ]");
    for kind in [Kind::Redis, Kind::Valkey] {
        let Some(server) = Server::start(
            kind,
            &[
                "--maxmemory",
                "3mb",
                "--maxmemory-policy",
                "allkeys-lru",
                "--latency-tracking",
                "no",
            ],
        ) else {
            continue;
        };
        let output = output(
            &place,
            &format!("run workload.yaml --target {} --allow evict", server.url()),
        );
        let evicted = metric(&output, "server.evicted_keys");
        assert!(evicted > 0.0);
        // The evicted keys can include the one that marks the run on the server.
        let survivors = metric(&output, "survivors");
        assert!(
            survivors >= 6000.0 - evicted,
            "{}: {survivors}, {evicted}",
            kind.name()
        );
        assert_eq!(server.calls("memory|usage"), 0, "{}", kind.name());
    }
}

/// The reply to INFO can enlarge the buffer of its connection, for which a full server evicts keys that no sample counts.
#[test]
fn the_lookup_of_survivors_follows_the_last_sample_at_once() {
    let directives = "--maxmemory 100mb --slowlog-log-slower-than 0 --slowlog-max-len 100000";
    let Some(server) = Server::start(Kind::Redis, &directives.split(' ').collect::<Vec<_>>())
    else {
        return;
    };
    let place = Place::with("keys: 20\nphases: [ flood ]");
    output(
        &place,
        &format!("run workload.yaml --target {}", server.url()),
    );
    type Entry = (u64, u64, u64, Vec<Vec<u8>>, String, String);
    let log: Vec<Entry> = server.ask("SLOWLOG GET -1");
    let commands = log
        .iter()
        .rev()
        .map(|(_, _, _, words, client, _)| (words[0].as_slice(), client));
    let mut last_info_client = None;
    for (name, client) in commands.skip_while(|(name, _)| *name != b"SET") {
        match name {
            b"INFO" => last_info_client = Some(client),
            b"EXISTS" => return assert_ne!(last_info_client.unwrap(), client),
            _ => {}
        }
    }
    panic!("no key was looked up");
}
