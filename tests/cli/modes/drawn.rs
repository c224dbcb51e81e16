//! Draws workloads, and uses each in a mode. The mode names a setting in its refusal, or has the requests that a server logs for `run`.
//!
//! `PROPTEST_CASES=100` tries more and other workloads. `settings.rs` has the settings that need several servers.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;
use std::process::Stdio;

use cachebench_model::recording::records::PhaseRecord;
use proptest::sample::subsequence;
use proptest::test_runner::{Config, RngSeed, TestCaseError, TestRunner};

use crate::common::memcached::Memcached;
use crate::common::{Kind, Server};
use crate::one_line::seen::Seen;
use crate::tool::{Ending, Place};

const CASES: u32 = 3;

/// Each line has the place of a setting, the word by which a refusal names it, and its text. Requests that depend on replies have one
/// client in a `later` phase, so that every run sends the same.
const SETTINGS: &str = "\
top | `values` | values: { uniform: { min: 30b, max: 90b }, contents: random }
top | `values` | values: { fixed: 40b, verify: true }
top | `values` | values: { file: trace.txt }
top | new_each_write | values: { fixed: 40b, new_each_write: bytes }
top | new_each_write | values: { uniform: { min: 30b, max: 90b }, new_each_write: size }
top | settle | settle: 5ms
top | repeat | repeat: 2
top | read_back | read_back: true
top | survival | survival: { groups: { first: 0..10 } }
top | key_prefix | key_prefix: 'team:'
top | key_statistics | key_statistics: false
top | clean_up | clean_up: after
top | expect | expect: [ main.errors == 0 ]
top | `pipeline` | compare: { pipeline: [2] }
main | keys | keys: { zipfian: { scattered: true } }
main | keys | keys: { hotspot: { range: 10..90 } }
main | keys | keys: sequential
main | clients | clients: 4
main | `pipeline` | pipeline: 3
main | rate | rate: { poisson: 20k/s }
main | rate | rate: { from: 10k/s, to: 20k/s, over: 10ms }
main | `ttl` | ttl: 1h
main | reconnect_every | reconnect_every: 70
main | cycle | cycle: { steps: [ { set: 1 }, { get: 1 } ] }
main | `mget` | operations: { mget: 1, set: 1 }
main | `row` | operations: { row: { send: 'HSET h:{key} f {value}', share: 1 }, get: 1 }
main | `other` | operations: { other: { send: 'GET {key}:{number:0..3}' } }
main | `then` | operations: { get: { then: set } }
main | `send` | operations: { both: { send: ['SET {key} {value}', 'GET {key}'] } }
main | transaction | operations: { atomic: { send: [MULTI, 'SET {key} {value}', EXEC], share: 1 }, get: 1 }
main | {key2} | operations: { two: { send: ['GET {key}', 'GET {key2}'] } }
main | {cursor} | operations: { walk: { send: 'HSCAN h:{key} {cursor}', share: 1 }, get: 1 }
beside | parallel | read: { name: beside, keys: 0..20 }
later | on_miss | read: { name: fill, keys: 100..120, count: 40, on_miss: set }
later | `insert` | mix: { keys: 0..100, count: 10, operations: { insert: { send: 'SET {key} {value}', key: new } } }
later | pause | pause: 5ms
later | flood | flood: { keys: 50..100, warm_up: true }
later | replay | replay: { file: trace.txt, format: ids, on_miss: nothing, limit: 30 }
later | fan_out | fan_out: { count: 10 }";

const COUNT: &str = "count: 1000";
const RUN: &str = "run workload.yaml --quiet --out out --target";

/// The words of a command, with only the length of each value.
type Command = Vec<String>;

struct Case {
    seed: u32,
    threads: u32,
    settings: Vec<Vec<&'static str>>,
    place: Place,
    server: Server,
    /// What `run` has sent, and its first repetition.
    sent: Vec<Command>,
    phases: Vec<PhaseRecord>,
    was_taken: Cell<bool>,
}

impl Case {
    /// Of the settings with the same key, `first` comes before the drawn ones, and these before `usual`.
    fn at<'a>(&self, place: &str, first: &[&'a str], usual: &[&'a str]) -> Vec<&'a str> {
        let drawn = self.settings.iter().filter(|one| one[0] == place);
        let mut all = [first, &drawn.map(|one| one[2]).collect::<Vec<_>>(), usual].concat();
        let mut keys = BTreeSet::new();
        all.retain(|text| keys.insert(text.split(':').next()));
        all
    }

    fn write(&self, top: &[&str], main: &[&str]) {
        let usual = [
            "operations: { get: 1, set: 1 }",
            "keys: { uniform: { range: 0..100 } }",
        ];
        let mut main = format!(
            "mix: {{ name: main, {} }}",
            self.at("main", main, &usual).join(", ")
        );
        for beside in self.at("beside", &[], &[]) {
            main = format!("parallel: [ {main}, {beside} ]");
        }
        let later = self.at("later", &[], &[]).join(", ");
        let (seed, threads, top) = (self.seed, self.threads, self.at("top", top, &[]).join("\n"));
        let text = format!(
            "seed: {seed}\nthreads: {threads}\ntimeouts: {{ request: 2m }}\nkeys: {{ name: 'k@{{i}}', count: 120 }}\n{top}\n\
             phases: [ save: {{ keys: 0..60 }}, {main}, {later} ]\n"
        );
        fs::write(self.place.workload(), text).unwrap();
    }

    fn logged(&self, line: &str) -> (Ending, Vec<Command>) {
        let (Seen(all), ending) = Seen::during(&self.server, &["info"], || {
            Ending::of(&mut self.place.command(line))
        });
        let word = |(index, word): (usize, &Vec<u8>)| match String::from_utf8_lossy(word) {
            text if index == 0 || word.len() < 10 || text.contains("workload:") => {
                text.into_owned()
            }
            _ => format!("{} bytes", word.len()),
        };
        let all = all
            .iter()
            .map(|(_, words)| words.iter().enumerate().map(word).collect::<Command>());
        let is_request = |one: &Command| match &*one[0] {
            "multi" | "exec" | "publish" => true,
            "del" | "unlink" => false,
            _ => keys(one) > 0,
        };
        (ending, all.filter(is_request).collect())
    }

    fn run_line(&self) -> String {
        format!("{RUN} {}", self.server.url())
    }

    /// Whether the mode has taken the workload. If not, it must have named one of its settings.
    fn is_taken(&self, ending: &Ending) -> bool {
        if ending.code != Some(2) {
            ending.must_be(0, &[]);
            self.was_taken.set(true);
            return true;
        }
        let mut messages = ending
            .stderr
            .lines()
            .filter_map(|line| line.split_once(" cannot "));
        let is_named =
            messages.any(|(subject, _)| self.settings.iter().any(|one| subject.contains(one[1])));
        assert!(is_named, "{}", ending.stderr);
        false
    }

    fn recorded(&self) -> Vec<PhaseRecord> {
        let phases = self.place.recording().variants[0].repetitions[0]
            .phases
            .clone();
        fs::remove_dir_all(self.place.out()).unwrap();
        phases
    }
}

fn keys(command: &Command) -> usize {
    command
        .iter()
        .filter(|word| word.contains("workload:k@"))
        .count()
}

fn named(name: &str, all: &[Command]) -> Vec<Command> {
    all.iter().filter(|one| one[0] == name).cloned().collect()
}

fn reads(phases: &[PhaseRecord]) -> Vec<u64> {
    phases.iter().map(|one| one.hits + one.misses).collect()
}

/// Several connections have no common order.
fn assert_same(mode: &[Command], run: &[Command]) {
    let [mut mode, mut run] = [mode, run].map(<[_]>::to_vec);
    mode.sort();
    run.sort();
    let difference = mode.iter().zip(&run).find(|(one, other)| one != other);
    assert_eq!((mode.len(), difference), (run.len(), None));
}

fn for_each(seed: u64, threads: u32, check: impl Fn(&Case)) {
    let mut config = Config {
        max_shrink_iters: 0,
        failure_persistence: None,
        ..Config::default()
    };
    if std::env::var_os("PROPTEST_CASES").is_none() {
        (config.cases, config.rng_seed) = (CASES, RngSeed::Fixed(seed));
    }
    let cases = (
        0..1000_u32,
        subsequence(SETTINGS.lines().collect::<Vec<_>>(), 1..=5),
    );
    let has_taken_any = Cell::new(false);
    let result = TestRunner::new(config).run(&cases, |(seed, lines)| {
        let mut case = Case {
            seed,
            threads,
            settings: lines
                .iter()
                .map(|line| line.split(" | ").collect())
                .collect(),
            place: Place::with(""),
            server: Server::start(Kind::Cachebench, &[]).unwrap(),
            sent: Vec::new(),
            phases: Vec::new(),
            was_taken: Cell::new(false),
        };
        let trace: String = (0..40)
            .map(|line| format!("k@{}\n", line * 7 % 25))
            .collect();
        fs::write(case.place.folder().join("trace.txt"), trace).unwrap();
        case.write(&[], &[COUNT]);
        let (ending, sent) = case.logged(&case.run_line());
        if ending.code == Some(2) {
            return Err(TestCaseError::reject(ending.stderr));
        }
        ending.must_be(0, &[]);
        assert!(sent.len() > 1000, "{sent:?}");
        (case.sent, case.phases) = (sent, case.recorded());
        check(&case);
        has_taken_any.set(has_taken_any.get() || case.was_taken.get());
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
    assert!(
        has_taken_any.get(),
        "the mode has refused every workload, so nothing was compared"
    );
}

#[test]
fn a_simulation_counts_the_reads_of_a_run() {
    for_each(1, 1, |case| {
        if case.is_taken(
            &case
                .logged("simulate workload.yaml --capacity 10k --out out")
                .0,
        ) {
            assert_eq!(reads(&case.recorded()), reads(&case.phases));
        }
    });
}

#[test]
fn parts_send_together_what_a_run_sends() {
    for_each(3, 2, |case| {
        let meeting = Server::start(Kind::Cachebench, &[]).unwrap();
        let line = |part| {
            format!(
                "{} --meet {} --part {part}/2",
                case.run_line(),
                meeting.url()
            )
        };
        let mut second = case
            .place
            .command(&line(2))
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let (ending, sent) = case.logged(&line(1));
        second.wait().unwrap();
        if case.is_taken(&ending) {
            assert_same(&sent, &case.sent);
        }
    });
}

#[test]
fn an_ab_test_begins_with_what_a_run_sends() {
    for_each(7, 1, |case| {
        let (ending, sent) = case.logged(&format!(
            "gate workload.yaml --quiet --out out --baseline {} --candidate embedded --phase main --metric p50 --tolerance p50=10s \
             --slice 1ms --pair 4ms --warm-up 3ms",
            case.server.url()
        ));
        if case.is_taken(&ending) {
            assert_same(&sent[..case.sent.len()], &case.sent);
        }
    });
}

/// Each trial draws its own keys, and their number depends on the server.
#[test]
fn a_search_sends_the_kinds_of_commands_of_a_run() {
    for_each(4, 1, |case| {
        case.write(
            &[],
            &[
                "for: 100ms",
                "rate: { highest: p99 < 1m, from: 1k/s, to: 1k/s, trial: 100ms }",
            ],
        );
        let (ending, sent) = case.logged(&case.run_line());
        let kinds = |all: &[Command]| -> BTreeSet<_> {
            let of_phases = all.iter().filter(|one| one[0] != "exists");
            of_phases.map(|one| (one[0].clone(), one.len())).collect()
        };
        if case.is_taken(&ending) {
            assert_eq!(kinds(&sent), kinds(&case.sent));
        }
    });
}

/// Its writes go to the database.
#[test]
fn an_application_views_the_pages_that_a_run_reads() {
    for_each(9, 1, |case| {
        let application = "application: { servers: 1, cache_timeout: 1m, on_write: write_through }";
        case.write(
            &[application, "origin: { embedded: { page_time: 1ms } }"],
            &[COUNT],
        );
        let (ending, sent) = case.logged(&case.run_line());
        if case.is_taken(&ending) {
            assert_same(&named("get", &sent), &named("get", &case.sent));
        }
    });
}

#[test]
fn memcached_gets_the_reads_and_writes_of_a_run() {
    if Memcached::start("-D @").is_none() {
        return;
    }
    for_each(6, 1, |case| {
        // It counts the commands for each beginning of a name, up to this character.
        let memcached = Memcached::start("-D @").unwrap();
        if case.is_taken(
            &case
                .logged(&format!("{RUN} {}?protocol=text", memcached.url()))
                .0,
        ) {
            assert_eq!(reads(&case.recorded()), reads(&case.phases));
            let counts = memcached.ask("stats detail dump\r\n", "END");
            let writes = format!(" set {} ", named("set", &case.sent).len());
            assert!(
                counts.iter().any(|line| line.contains(&writes)),
                "{writes}: {counts:?}"
            );
        }
    });
}
