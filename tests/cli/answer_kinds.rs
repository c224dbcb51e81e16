//! Answers, verdicts and warnings for workloads in which the obvious figure misleads.

use cachebench_files::write;
use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::{PhaseRecord, Recording};
use cachebench_model::stats::format::percent;
use cachebench_report::Figures;
use cachebench_runner::NoObserver;
use cachebench_workload as workload;

use crate::tool::{Ending, Place, cachebench};

/// Runs a workload as if the machine were idle.
pub(crate) fn run(yaml: &str) -> Recording {
    let plan = workload::parse(yaml).unwrap_or_else(|problems| panic!("{problems}"));
    let mut recording = crate::common::run_plan(&plan, &mut NoObserver, &StopFlag::new()).unwrap();
    phases(&mut recording).for_each(|phase| phase.client_delayed_s = 0.0);
    recording.warnings.clear();
    recording
}

fn phases(recording: &mut Recording) -> impl Iterator<Item = &mut PhaseRecord> {
    let repetitions = recording
        .variants
        .iter_mut()
        .flat_map(|one| &mut one.repetitions);
    repetitions.flat_map(|one| &mut one.phases)
}

fn answer(recording: &Recording) -> String {
    Figures::new(recording).answer
}

/// Two policies in two phases, with these hits of 1,000 reads.
fn policies(first: &str, hits: [[u64; 2]; 2]) -> Recording {
    let mut recording = run(&format!(
        "keys: {{ count: 9 }}\ncompare: {{ maxmemory-policy: [allkeys-lru, allkeys-lfu] }}\n\
         phases: [ read: {{ {first}, on_miss: set }}, read: {{ name: night, keys: 0..5 }} ]"
    ));
    for (phase, hits) in phases(&mut recording).zip(hits.as_flattened()) {
        (phase.hits, phase.misses) = (*hits, 1000 - hits);
    }
    for variant in &mut recording.variants {
        variant.repetitions[0]
            .samples
            .last_mut()
            .unwrap()
            .evicted_keys = 1;
    }
    recording
}

/// The kind and the metric of each finding that concludes anything.
fn conclusions(recording: &Recording) -> Vec<String> {
    let findings = crate::answers::findings_of(recording).into_iter();
    let concluding = findings.filter(|finding| finding["kind"] != "measurement");
    concluding
        .map(|finding| format!("{} {}", finding["kind"], finding["metric"]).replace('"', ""))
        .collect()
}

#[test]
fn a_warm_up_does_not_rank_policies() {
    let found = |first| conclusions(&policies(first, [[100, 900], [990, 480]]));
    let night = "ranking night.hit_ratio";
    assert_eq!(found("name: day, warm_up: true"), [night]);
    assert_eq!(
        found("name: Warm-Up"),
        [night, "trade_off Warm-Up.hit_ratio"]
    );
    assert_eq!(found("name: day"), [night, "trade_off day.hit_ratio"]);
}

#[test]
fn chance_errors_and_an_early_end_make_no_winner() {
    let close = answer(&policies("name: warm, warm_up: true", [[0, 700], [0, 710]]));
    assert!(
        close.starts_with("No clear difference in the hit ratio"),
        "{close}"
    );
    let mut recording = policies("name: warm, warm_up: true", [[0, 900], [0, 480]]);
    let mut refusing = recording.clone();
    phases(&mut refusing)
        .next()
        .unwrap()
        .errors
        .insert("OOM".to_owned(), 7);
    assert_eq!(
        answer(&refusing),
        "The hit ratio was 48% with allkeys-lfu. allkeys-lru refused writes (OOM), and is therefore not ranked."
    );
    recording.outcome = cachebench_model::recording::records::Outcome::Interrupted;
    assert!(answer(&recording).contains(". The run ended early, so these figures are incomplete."));
    recording
        .variants
        .iter_mut()
        .for_each(|one| one.repetitions[0].phases.truncate(1));
    assert_eq!(
        answer(&recording),
        "The run ended before phase \u{201c}night\u{201d}, so it has no answer."
    );
}

#[test]
fn the_new_keys_are_checked() {
    for (settings, problem) in [
        (
            "phases: [ read: { warm_up: true } ]",
            "every phase is a warm-up",
        ),
        (
            "phases: [ read ]\nanswer: read.hit_ratoi",
            "did you mean `hit_ratio`",
        ),
        (
            "phases: [ read: { warm_up: true }, save ]\nanswer: read.hits",
            "`read` is a warm-up",
        ),
        (
            "phases: [ save ]\nanswer: read_back.lost\nread_back: false",
            "needs read_back: true",
        ),
    ] {
        let problems = workload::parse(&format!("keys: {{ count: 9 }}\n{settings}"))
            .unwrap_err()
            .to_string();
        assert!(problems.contains(problem), "{problems}");
    }
    let named =
        run("keys: { count: 9 }\nphases: [ save ]\nanswer: [survival.fidelity, read_back.lost]");
    assert_eq!(
        conclusions(&named),
        ["order survival.fidelity", "order read_back.lost"]
    );
}

#[test]
fn only_checked_writes_are_called_kept() {
    let with = |operations: &str| {
        let phases = format!("[ save: {{ keys: 0..5 }}, save: {{ keys: 5..9, {operations} }} ]");
        answer(&run(&format!(
            "keys: {{ count: 9 }}\nread_back: true\nphases: {phases}"
        )))
    };
    for operations in [
        "operations: set",
        "operations: hset",
        "operations: \"SADD other:{key} a\"",
        "operations: del",
        "ttl: 1h",
    ] {
        let answer = with(operations);
        assert!(
            answer.ends_with("No key lost its last acknowledged write."),
            "{answer}"
        );
    }
    for (operations, command) in [
        ("operations: \"PFADD {key} a\"", "PFADD"),
        ("operations: \"EVAL 'return 1' 1 {key}\"", "EVAL"),
    ] {
        let answer = with(operations);
        assert!(
            answer.contains(&format!(
                "unknown whether writes were lost: writes with {command}"
            )),
            "{answer}"
        );
    }
}

#[test]
fn hashes_that_vanish_with_their_master_are_lost_writes() {
    let answer = answer(&run("
target: { embedded-cluster: { masters: 3 } }
keys: { pages: { name: \"{users}:{i}\", count: 10 }, carts: { name: \"{prices}:{i}\", count: 20 } }
phases:
  - save: { keys: pages }
  - save: { keys: carts, operations: hset }
  - mix: { name: later, operations: exists, rate: 20/s, for: 4s }
events: [ { phase: later, at: 100ms, kill: master 1 }, { phase: later, at: 200ms, restart: master 1 } ]
survival: {}
"));
    assert!(
        answer.starts_with("After \u{201c}kill master 1"),
        "{answer}"
    );
    assert!(
        answer.ends_with(". The server lost at least 20 acknowledged writes."),
        "{answer}"
    );
}

/// Runs a command on recordings, and returns its JSON output.
pub(crate) fn output(
    command: &str,
    recordings: &[&Recording],
    options: &[&str],
) -> serde_json::Value {
    let folder = tempfile::tempdir().unwrap();
    let mut line = cachebench();
    line.current_dir(folder.path()).arg(command);
    for (index, recording) in recordings.iter().enumerate() {
        let own = folder.path().join(index.to_string());
        line.arg(write::save(recording, &own, &own).unwrap().path);
    }
    let ending = Ending::of(
        line.args(["--out", "out", "--output-format", "json"])
            .args(options),
    );
    ending.must_be(0, &[]);
    serde_json::from_str(&ending.stdout).unwrap()
}

#[test]
fn a_comparison_begins_with_its_verdict() {
    let a = run("keys: { count: 9 }\nphases: [ read: { name: warm, on_miss: set }, read ]");
    let with = |warm, hits, refused| {
        let mut recording = a.clone();
        for (phase, hits) in phases(&mut recording).zip([warm, hits]) {
            (phase.hits, phase.misses) = (hits, 1000 - hits);
        }
        let warm = phases(&mut recording).next().unwrap();
        warm.errors
            .extend((refused > 0).then(|| ("OOM".to_owned(), refused)));
        recording
    };
    let runs = [
        with(100, 900, 0),
        with(990, 480, 0),
        with(500, 900, 0),
        with(100, 990, 5),
    ];
    assert_eq!(
        output("compare", &runs.each_ref(), &[])["answer"],
        "B (1) is worse than A (0): hit ratio in phase \u{201c}read\u{201d} is 48% instead of 90% (−42 points). C (2) agrees with A (0): no clear difference. \
         D (3) is worse than A (0): number of failed requests in phase \u{201c}warm\u{201d} is 5 instead of 0. Hit ratio in phase \u{201c}read\u{201d} is 99% \
         instead of 90% (+9 points), but failed requests have made the better value look good."
    );
    let slight = output("compare", &[&runs[0], &with(500, 905, 0)], &[]);
    let start = "It is unclear whether B (1) differs from A (0): hit ratio in phase \u{201c}read\u{201d} is 90.5% instead of 90% (+0.5 points), but \
                 other seeds may vary as much. `cachebench gate ";
    assert!(
        slight["answer"].as_str().unwrap().starts_with(start),
        "{}",
        slight["answer"]
    );
}

#[test]
fn applications_are_compared_by_their_own_memory() {
    let a = run(
        "keys: { count: 9 }\napplication: { cache: global }\norigin: { embedded: { page_time: 500us } }\nphases: [ read ]",
    );
    let mut b = a.clone();
    let memory = &mut phases(&mut b)
        .next()
        .unwrap()
        .application
        .as_mut()
        .unwrap()
        .memory;
    (memory.local_bytes, memory.shared_bytes) = (3 * memory.shared_bytes, 0);
    let compared = output("compare", &[&a, &b], &[]);
    assert!(
        compared["answer"]
            .as_str()
            .unwrap()
            .starts_with("B (1) is worse than A (0): cache memory"),
        "{}",
        compared["answer"]
    );
    let rows = compared["rows"].to_string();
    assert!(
        rows.contains("read: queries")
            && rows.contains("read: stale_reads")
            && !rows.contains("peak memory")
    );
}

#[test]
fn a_starved_machine_makes_only_reachable_limits_inconclusive() {
    // With this clock the server can use any core, as the last case assumes.
    let yaml = "target: { embedded: { clock: real } }\nkeys: { count: 200 }\nrepeat: 2\nphases: [ save ]\nexpect: [ save.p99 < 1h, save.p99 < 1ns, save.errors == 1 ]";
    let mut idle = run(yaml);
    phases(&mut idle).for_each(|phase| phase.elapsed_s = 1.0);
    // The first limit is missed by less than a single wait for a core.
    let first = &mut idle.expectations[0];
    (first.left, first.right, first.held) = (Some(1_000.000_001), Some(1000.0), false);
    let mut starved = idle.clone();
    let last = phases(&mut starved).last().unwrap();
    (
        last.elapsed_s,
        last.client_delayed_s,
        last.client_threads,
        last.throughput,
    ) = (100.0, 70.0, 1, 2.0);
    let open = |recording: &Recording| -> Vec<bool> {
        let rows = Figures::new(recording).expectations.into_iter();
        rows.map(|one| one.observed.starts_with("inconclusive"))
            .collect()
    };
    assert_eq!(
        (open(&idle), open(&starved)),
        (vec![false; 3], vec![true, false, false])
    );
    let mut far_off = starved.clone();
    far_off.expectations[0].left = Some(2000.0);
    assert_eq!(open(&far_off), [false; 3], "70 s do not explain 1000 s");
    let mut refused = starved.clone();
    phases(&mut refused).for_each(|phase| _ = phase.errors.insert("OOM".to_owned(), 100));
    assert_eq!(
        open(&refused),
        [false; 3],
        "an idle machine refuses them too"
    );
    let report = output("report", &[&starved], &[]);
    let warning = report["warnings"][0].as_str().unwrap();
    assert!(
        warning.starts_with("phase `save` of `run` (repetition 2): the machine was too busy")
            && warning.contains("70%"),
        "{warning}"
    );
    assert!(report["answer"].as_str().unwrap().contains("too busy"));
    let compared = output("compare", &[&idle, &starved], &[]);
    let answer = compared["answer"].as_str().unwrap();
    assert!(
        answer.starts_with("It is unclear whether B (1) differs from A (0): throughput is ")
            && answer.ends_with(", but the machine was too busy."),
        "{answer}"
    );
    // A server that takes the cores itself is a result.
    phases(&mut starved).last().unwrap().server_cpu_s = Some(60.0 * f64::from(idle.machine.cores));
    let rows = Figures::new(&starved).expectations;
    assert!(!rows[0].observed.starts_with("inconclusive"));
}

#[test]
fn a_warning_names_its_repetitions_once() {
    let yaml = "target: { embedded: { memory-like: none, maxmemory: 1mb } }\nkeys: { count: 20 }\nvalues: { fixed: 100kb }\nrepeat: 2\nphases: [ save ]\ncompare: { hz: [10, 20] }";
    let recording = crate::common::run_plan(
        &workload::parse(yaml).unwrap(),
        &mut NoObserver,
        &StopFlag::new(),
    )
    .unwrap();
    let full: Vec<String> = recording
        .warning_sentences()
        .into_iter()
        .filter(|one| one.contains("rejected writes"))
        .collect();
    assert_eq!(full.len(), 1, "{full:?}");
    assert!(
        full[0].starts_with("`hz 10` and `hz 20` (all 2 repetitions): the server was full"),
        "{full:?}"
    );
}

#[test]
fn a_simulation_does_not_recommend_the_optimum() {
    // Three keys in turn: with room for two, LRU always evicts the next one, and the optimum keeps two for good.
    let place = Place::with("");
    let trace = place.folder().join("keys.txt");
    std::fs::write(&trace, "a\nb\nc\n".repeat(100)).unwrap();
    let answer = |options: &str| {
        let mut line = cachebench();
        line.arg("simulate")
            .arg(&trace)
            .arg("--out")
            .arg(place.out());
        let ending = Ending::of(line.args(options.split(' ')).args([
            "--trace-format",
            "ids",
            "--output-format",
            "json",
        ]));
        serde_json::from_str::<serde_json::Value>(&ending.stdout).expect(&ending.stderr)["answer"]
            .clone()
    };
    let optimum = percent(198.0 / 300.0);
    assert_eq!(
        answer("--policy lru,belady --capacity 2"),
        format!("The hit ratio was 0% with lru; the optimum (belady) is {optimum}.")
    );
    assert_eq!(
        answer("--capacity 2,3 --policy lru"),
        "The hit ratio was 0% with 2 keys and 99% with 3 keys."
    );
}

#[test]
fn a_limit_is_not_ranked_as_the_memory_that_a_variant_needs() {
    let told = answer(&run(
        "expect: [ server.used_memory < 1gb ]\ntarget: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru } }\nkeys: { count: 1000 }\n\
         compare: { maxmemory: [100kb, 4mb] }\nphases: [ save: { pipeline: 10 }, read: { pipeline: 10 } ]",
    ));
    assert!(
        told.starts_with("The hit ratio") && !told.contains("lowest peak memory"),
        "{told}"
    );
    assert!(told.contains("and 100% with 4 MiB."), "{told}");
    let told = answer(&run(
        "expect: [ server.used_memory < 1gb ]\ntarget: { embedded: { memory-like: none, maxmemory-policy: allkeys-lru, maxmemory: 100kb } }\n\
         keys: { count: 1000 }\nphases: [ save: { pipeline: 10 } ]",
    ));
    assert!(
        told.ends_with("so the peak memory is only the limit."),
        "{told}"
    );
}
