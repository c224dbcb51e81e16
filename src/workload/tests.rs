//! Tests that workloads as people type them give the plan of the plain form, and that settings without effect get a warning.

use super::{describe, parse, permission, warnings};
use cachebench_model::plan::Experiment;

/// The plan of a workload with 100 keys, the phase `read` with `phase`, and the other settings `rest`.
fn plan(phase: &str, rest: &str) -> Experiment {
    let text = format!("{rest}\nkeys: {{ count: 100 }}\nphases: [ read: {{ {phase} }} ]");
    parse(&text).unwrap_or_else(|problems| panic!("{problems}"))
}

#[test]
fn phases_as_typed() {
    for (typed, plain) in [
        (
            "operations: { GET: 95%, SET: 5% }, on_miss: SET, ttl: 1 min",
            "operations: { get: 95%, set: 5% }, on_miss: set, ttl: 60s",
        ),
        (
            "operations: { Get: { on_miss: [HSET, PEXPIRE] } }, ttl: 1s",
            "operations: { get: { on_miss: [hset, pexpire] } }, ttl: 1s",
        ),
        ("on_miss: NOTHING, ttl: None, keys: ALL, rate: Closed", ""),
        ("keys: Zipfian", "keys: zipfian"),
        (
            "operations: { get: 3, set: 1 }",
            "operations: { get: 75%, set: 25% }",
        ),
        (
            "operations: { get: 1, set: { share: 1 } }",
            "operations: { get: 0.5, set: 0.5 }",
        ),
        (
            "operations: { get: 95, set: 5 }",
            "operations: { get: 95%, set: 5% }",
        ),
        (
            "order: { Zipfian: { scattered: Yes } }, count: 1e6, rate: 2k rps",
            "order: { zipfian: { scattered: true } }, count: 1M, rate: 2000/s",
        ),
    ] {
        assert_eq!(plan(typed, ""), plan(plain, ""), "{typed}");
    }
}

#[test]
fn rounded_shares_make_a_whole() {
    for third in ["33%", "33.33%", "0.333", "33.4%"] {
        let plan = plan(
            &format!("operations: {{ get: {third}, set: {third}, del: {third} }}"),
            "",
        );
        let shares: Vec<f64> = plan.first().operations().map(|one| one.share).collect();
        assert_eq!(shares.len(), 3);
        assert!(
            shares.iter().all(|share| (share - 1.0 / 3.0).abs() < 1e-12),
            "{shares:?}"
        );
    }
}

#[test]
fn settings_as_typed() {
    for (typed, plain) in [
        ("capacity: { bytes: 64Mi }", "capacity: { bytes: 64mb }"),
        (
            "x-size: &size { fixed: 1 KB }\nvalues: *size\n$schema: s.json",
            "values: { fixed: 1024 }",
        ),
        (
            "target: { spawn: { program: p, maxmemory: 1.5 GB, maxmemory-policy: ALLKEYS-LRU, appendonly: true, save: 900 100 } }",
            "target: { spawn: { program: p, maxmemory: 1536mb, maxmemory-policy: allkeys-lru, appendonly: yes, save: '900 100' } }",
        ),
        (
            "compare: { maxmemory: [64 MB, 1e6, 1tb] }\nexpect: [ maxmemory 64 MB: read.errors == 0 ]",
            "compare: { maxmemory: [64mb, 1000000, 1099511627776] }\nexpect: [ 64mb: read.errors == 0 ]",
        ),
    ] {
        assert_eq!(plan("", typed), plan("", plain), "{typed}");
    }
    assert_eq!(
        plan("", "target: { embedded: { save: 900 100 } }")
            .first()
            .directives[0]
            .value,
        "900 100"
    );
}

#[test]
fn an_empty_second_document_is_ignored() {
    let text = "keys: { count: 100 }\nphases: [ read ]\n";
    assert_eq!(parse(&format!("---\n{text}---\n")).unwrap(), plan("", ""));
}

#[test]
fn a_free_name_gives_a_safe_prefix() {
    for (name, prefix) in [
        ("Black Friday 2026", "cachebench:Black_Friday_2026:"),
        ("größe", "cachebench:größe:"),
        ("a:{b}*", "cachebench:a__b__:"),
        ("lru_flood-2", "cachebench:lru_flood-2:"),
    ] {
        assert_eq!(plan("", &format!("name: '{name}'")).first().name, name);
        assert_eq!(permission::key_prefix(name), prefix);
    }
}

#[test]
fn writes_without_the_ttl_of_their_phase_are_named() {
    let lasting = plan("operations: { pexpire: 50%, hset: 50% }, ttl: 1h", "");
    assert!(describe(&lasting).contains("ttl 1h (not for keys written by hset)"));
    assert!(warnings(&lasting)[0].contains("hset: { share: 5%, then: pexpire }"));
    let expiring = plan(
        "operations: { pexpire: 50%, hset: { share: 50%, then: pexpire } }, ttl: 1h",
        "",
    );
    assert!(describe(&expiring).contains("ttl 1h, pexpire after hset"));
    assert_eq!(warnings(&expiring), [""; 0]);
}

#[test]
fn the_plan_names_the_eviction_policy() {
    let policy = |rest: &str| {
        let text = describe(&plan("", rest));
        let line = text.lines().find_map(|line| line.strip_prefix("  policy"));
        line.map(|line| line.trim().to_owned())
    };
    assert_eq!(policy(""), None);
    assert_eq!(policy("capacity: { keys: 10 }").unwrap(), "allkeys-lru");
    assert!(
        policy("compare: { maxmemory: [2mb] }")
            .unwrap()
            .starts_with("noeviction, because")
    );
    let compared =
        "compare: { maxmemory: [1mb, 2mb], maxmemory-policy: [allkeys-lru, allkeys-lfu] }";
    assert_eq!(policy(compared).unwrap(), "allkeys-lru, allkeys-lfu");
}

#[test]
fn what_has_no_effect_gets_one_warning() {
    for (phase, rest, told) in [
        (
            "on_miss: set, operations: { get: { then: persist } }",
            "",
            "`on_miss` has no effect, because `get` has `then`",
        ),
        (
            "for: 2s",
            "target: embedded-cluster\nread_back: no\nevents: [{ phase: read, at: 1999ms, kill: master 1 }, { phase: read, at: 2s, restart: master 1 }]",
            "the event at 2s will not happen, because `read` ends after 2s",
        ),
        (
            "for: 2s",
            "application: {}\nevents: [{ phase: read, at: 5s, kill: cache }]",
            "the event at 5s will not happen",
        ),
        (
            "",
            "target: { embedded-cluster: { dir: data } }",
            "ignores the directive `dir`",
        ),
        (
            "",
            "target: { embedded-cluster: { appendonly: yes } }",
            "ignores the directive `appendonly`",
        ),
        (
            "",
            "target: { embedded: { logfile: a.log } }",
            "ignores the directive `logfile`",
        ),
        (
            "",
            "target: { spawn: { program: p, bind: 0.0.0.0 } }",
            "ignores the directive `bind`",
        ),
        (
            "",
            "target: { spawn: { program: p, logfile: a.log } }",
            "write an absolute path",
        ),
        ("", "compare: { appendonly: [yes, no] }", "temporary folder"),
        ("operations: GTE", "", "did you mean `get`?"),
    ] {
        let plan = plan(phase, rest);
        let all = warnings(&plan);
        assert!(all.len() == 1 && all[0].contains(told), "{rest}: {all:?}");
        assert!(!told.starts_with("ignores") || plan.first().directives.is_empty());
    }
}

#[test]
fn an_expectation_can_have_any_rate() {
    let plan = plan(
        "",
        "expect: [read.throughput < 900000k/s, read.throughput > 0k/s]",
    );
    let rates: Vec<_> = plan.first().expect.iter().map(|one| one.sides[1]).collect();
    assert_eq!(rates, [9e8, 0.0].map(cachebench_model::plan::Side::Number));
}

#[test]
fn a_long_property_file_gets_few_warnings() {
    let unknown: String = (0..100_000)
        .map(|number| format!("p{number}=1\n"))
        .collect();
    let plan = parse(&format!(
        "recordcount=1e3\noperationcount=5\ntarget=0\n{unknown}"
    ))
    .unwrap();
    assert_eq!(
        (plan.first().keys.count, plan.first().warnings.len()),
        (1000, 21)
    );
    assert!(
        plan.first().warnings[20].contains("99980"),
        "{}",
        plan.first().warnings[20]
    );
}

#[test]
fn the_minimum_duration_is_the_sum_of_phases_with_a_fixed_time() {
    let yaml = "keys: { count: 9 }\nphases:\n  - save: { keys: all }\n  - read: { for: 2s }\n  - pause: 5s\n  \
                - parallel:\n      - read: { name: a, for: 3s }\n      - read: { name: b, for: 3s }\n";
    let plan = parse(yaml).unwrap();
    assert_eq!(
        plan.first().min_duration(),
        std::time::Duration::from_secs(5)
    );
}

#[test]
fn only_commands_that_stay_in_the_keys_of_the_run_have_public_replies() {
    let external = "{ endpoint: { url: 'redis://a', allow: [scripts] } }";
    for (target, existing, command, expected) in [
        (external, false, "GET {key}", false),
        (external, false, "PING", false),
        (external, true, "GET {key}", true),
        (external, false, "RANDOMKEY", true),
        (external, false, "SORT_RO {key} GET user:*", true),
        (external, false, "EVAL_RO return(1) 1 {key}", true),
        ("embedded", false, "EVAL_RO return(1) 1 {key}", false),
        (
            "{ embedded: { dbfilename: a.rdb } }",
            false,
            "GET {key}",
            true,
        ),
        ("'spawn:server --replicaof a 1'", false, "GET {key}", true),
    ] {
        let text = format!(
            "target: {target}\nkeys: {{ count: 5, existing: {existing} }}\nphases: [read: {{ operations: '{command}' }}]"
        );
        let plan = crate::parse(&text).unwrap();
        assert_eq!(plan.first().may_read_others_data(), expected, "{text}");
    }
}
