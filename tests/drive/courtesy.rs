//! Tests that runs on an external server leave its data and settings as they were.

use cachebench_model::plan::Experiment;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;

use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Target;
use cachebench_model::recording::records::Outcome;
use cachebench_runner::{Event, RunError};
use cachebench_workload::{Changes, load};

use crate::common::wait_while_running;
use crate::common::{Kind, Server};
use crate::{Allow, Each, phases, plan_for, redis, run};

const TWICE: &str = "
name: courtesy
keys: { count: 100 }
phases: [ save: { keys: all }, read: { keys: 0..10 } ]
survival: { groups: { all: 0..100 } }
repeat: 2
";

#[test]
fn only_keys_of_the_run_are_deleted() {
    let Some(server) = redis(&[]) else { return };
    let mut connection = server.connect();
    redis::cmd("MSET")
        .arg(&["key-1", "theirs", "other", "theirs too"])
        .exec(&mut connection)
        .expect("MSET");
    let recording = run(&plan_for(&server, TWICE, Allow::Nothing), |_| ()).expect("a recording");
    assert_eq!(phases(&recording)[1].hits, 10);
    assert_eq!(
        recording.variants[0].repetitions[1]
            .survival
            .as_ref()
            .map(|survival| survival.present),
        Some(100)
    );
    let mut keys: Vec<String> = redis::cmd("KEYS")
        .arg("*")
        .query(&mut connection)
        .expect("KEYS");
    keys.sort();
    assert_eq!(keys, ["key-1", "other"]);
    let stats: String = redis::cmd("INFO")
        .arg("commandstats")
        .query(&mut connection)
        .expect("INFO");
    for forbidden in ["flush", "config|set", "shutdown", "debug"] {
        assert!(!stats.contains(&format!("cmdstat_{forbidden}")), "{stats}");
    }
}

#[test]
fn missing_permissions_are_reported_before_the_first_command() {
    let Some(server) = redis(&[]) else { return };
    let yaml = TWICE.replace("repeat: 2", "capacity: { keys: 50 }");
    let error = run(&plan_for(&server, &yaml, Allow::Nothing), |_| ()).expect_err("a refusal");
    assert!(
        matches!(&error, RunError::NotAllowed(why) if why.contains("allow: [config]")),
        "{error}"
    );
}

#[test]
fn a_memory_limit_never_evicts_keys_of_other_clients() {
    let Some(server) = redis(&[]) else { return };
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut server.connect())
        .expect("SET");
    let mut plan = plan_for(
        &server,
        &TWICE.replace("repeat: 2", "capacity: { keys: 50 }"),
        Allow::All,
    );
    for own in plan.plans_mut() {
        if let Target::Endpoint(endpoint) = &mut own.target {
            endpoint.allow_flush = false;
        }
    }
    let error = run(&plan, |_| ()).expect_err("a refusal");
    assert!(
        error
            .to_string()
            .contains("1 keys that cachebench has not written"),
        "{error}"
    );
}

/// A memory limit for an external server is rejected wherever the workload sets it. This happens before the limit is
/// sent, since the server would start to evict keys at once.
#[test]
fn no_directive_evicts_keys_of_other_clients() {
    let Some(server) = redis(&["--enable-debug-command", "yes"]) else {
        return;
    };
    let mut connection = server.connect();
    // This key of another client is in another database, so the permission to flush does not cover it.
    redis::cmd("SELECT")
        .arg(1)
        .exec(&mut connection)
        .expect("SELECT");
    redis::cmd("DEBUG")
        .arg(&["POPULATE", "20000", "other", "80"])
        .exec(&mut connection)
        .expect("DEBUG POPULATE");
    for limit in [
        "capacity: { bytes: 2mb }",
        "capacity: { keys: 50 }",
        "compare: { maxmemory: [2mb] }",
        "compare: { maxmemory: [2mb, 3mb], maxmemory-policy: [allkeys-lru] }",
        "target: { embedded: { maxmemory: 2mb, maxmemory-policy: allkeys-lru } }",
    ] {
        let yaml = TWICE.replace("repeat: 2", limit);
        for allow_flush in [false, true] {
            let mut plan = plan_for(&server, &yaml, Allow::All);
            for own in plan.plans_mut() {
                if let Target::Endpoint(endpoint) = &mut own.target {
                    endpoint.allow_flush = allow_flush;
                }
            }
            let error = run(&plan, |_| ()).expect_err("a refusal");
            assert!(
                matches!(&error, RunError::NotAllowed(why) if why.contains("20000 keys")),
                "{limit}: {error}"
            );
        }
    }
    let keys: u64 = redis::cmd("DBSIZE").query(&mut connection).expect("DBSIZE");
    assert_eq!((keys, server.info("evicted_keys")), (20_000, 0));
    let stats: String = redis::cmd("INFO")
        .arg("commandstats")
        .query(&mut connection)
        .expect("INFO");
    assert!(!stats.contains("config|set"), "{stats}");
}

/// If an external server has a memory limit, its eviction policy decides which keys of other clients are evicted, so a
/// run must not change the policy. Without a memory limit, the policy has no effect and may be changed.
#[test]
fn an_eviction_policy_is_rejected_if_the_server_has_a_memory_limit() {
    let Some(server) = redis(&["--maxmemory", "100mb"]) else {
        return;
    };
    let mut connection = server.connect();
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut connection)
        .expect("SET");
    let yaml = TWICE.replace("repeat: 2", "compare: { maxmemory-policy: [allkeys-lru] }");
    let mut plan = plan_for(&server, &yaml, Allow::All);
    for own in plan.plans_mut() {
        if let Target::Endpoint(endpoint) = &mut own.target {
            endpoint.allow_flush = false;
        }
    }
    run(&plan, |_| ()).expect_err("a refusal");
    redis::cmd("CONFIG")
        .arg(&["SET", "maxmemory", "0"])
        .exec(&mut connection)
        .expect("CONFIG SET");
    run(&plan, |_| ()).expect("a recording");
    let policy: (String, String) = redis::cmd("CONFIG")
        .arg(&["GET", "maxmemory-policy"])
        .query(&mut connection)
        .expect("CONFIG GET");
    assert_eq!(policy.1, "noeviction");
}

#[test]
fn changed_directives_are_restored() {
    let Some(server) = redis(&["--maxmemory-policy", "allkeys-lfu"]) else {
        return;
    };
    let yaml = TWICE.replace(
        "repeat: 2",
        "capacity: { bytes: 100mb }\ncompare: { maxmemory-policy: [allkeys-lru, noeviction] }",
    );
    let recording = run(&plan_for(&server, &yaml, Allow::All), |_| ()).expect("a recording");
    assert_eq!(
        recording.variants[1].repetitions[0].maxmemory_bytes,
        100 << 20
    );
    let after: Vec<String> = redis::cmd("CONFIG")
        .arg(&["GET", "maxmemory*"])
        .query(&mut server.connect())
        .expect("CONFIG GET");
    let value = |name: &str| {
        after
            .iter()
            .skip_while(|word| *word != name)
            .nth(1)
            .cloned()
    };
    assert_eq!(
        (value("maxmemory"), value("maxmemory-policy")),
        (Some("0".to_owned()), Some("allkeys-lfu".to_owned()))
    );
}

/// Parses `yaml` as the command line does with `--target` and `--allow`.
pub(crate) fn plan_with(server: &Server, yaml: &str, file: &str, allow: &[&str]) -> Experiment {
    let overrides = Changes {
        target: Some(server.url()),
        allow: allow.iter().map(|name| (*name).to_owned()).collect(),
        ..Changes::default()
    };
    load(file, yaml, &overrides).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns all keys of the server, sorted.
fn keys(server: &Server) -> Vec<String> {
    let mut keys: Vec<String> = redis::cmd("KEYS")
        .arg("*")
        .query(&mut server.connect())
        .expect("KEYS");
    keys.sort();
    keys
}

/// Every key in a command template gets the prefix of the run, at any position.
#[test]
fn command_templates_use_only_keys_of_the_run() {
    let Some(server) = redis(&[]) else { return };
    let mut connection = server.connect();
    let mut send = |line: &str| {
        let mut command = redis::Cmd::new();
        line.split(' ').for_each(|word| {
            command.arg(word);
        });
        command
            .query::<redis::Value>(&mut connection)
            .expect("a reply")
    };
    send("XADD fs 1-1 secret 1");
    send("SET counter 7");
    let yaml = "
keys: { count: 10 }
phases:
  - mix:
      count: 200
      operations:
        'XREAD STREAMS {key} fs 0 0': 25%
        'INCR counter': 25%
        'HSET user:{key} field {value}': 25%
        'SORT absent STORE fs-2': 25%
";
    let recording = run(&plan_with(&server, yaml, "w.yaml", &[]), |_| ()).expect("a recording");
    let phase = &phases(&recording)[0];
    assert_eq!((phase.hits, phase.errors.len()), (0, 0), "{phase:#?}");
    assert_eq!(keys(&server), ["counter", "fs"]);
    assert_eq!(send("GET counter"), redis::Value::BulkString(b"7".into()));
}

/// The keys of a trace have the prefix of the run, so they can be deleted without the permission to flush.
#[test]
fn a_replay_deletes_its_keys_from_an_external_server() {
    let Some(server) = redis(&[]) else { return };
    let folder = tempfile::tempdir().expect("a temporary folder");
    let trace: Vec<String> = (0..200)
        .map(|number| format!("key:{}", number % 50))
        .collect();
    fs::write(folder.path().join("trace"), trace.join("\n")).expect("room");
    redis::cmd("MSET")
        .arg(&["key:1", "theirs", "cachebench:other:key:1", "theirs"])
        .exec(&mut server.connect())
        .expect("MSET");
    let yaml = "
name: traced
keys: { count: 50 }
phases: [ replay: { file: trace, format: ids, on_miss: set } ]
";
    let file = folder.path().join("w.yaml").display().to_string();
    for _ in 0..2 {
        let recording = run(&plan_with(&server, yaml, &file, &[]), |_| ()).expect("a recording");
        assert_eq!(
            (phases(&recording)[0].hits, phases(&recording)[0].misses),
            (150, 50)
        );
        assert_eq!(keys(&server), ["cachebench:other:key:1", "key:1"]);
    }
}

/// A run restores the server settings that it has changed, however it ends.
#[test]
fn an_interrupted_run_restores_the_server() {
    let Some(server) = redis(&["--maxmemory-policy", "volatile-ttl"]) else {
        return;
    };
    let yaml = "
keys: { count: 20000 }
capacity: { bytes: 100mb }
compare: { maxmemory-policy: [allkeys-lru] }
phases: [ save: { keys: all }, mix: { for: 1h, operations: { get: 50%, 'SET other:{key} a': 50% } } ]
";
    let plan = plan_with(&server, yaml, "w.yaml", &["config"]);
    let settings = || -> Vec<String> {
        redis::cmd("CONFIG")
            .arg(&["GET", "maxmemory", "maxmemory-policy"])
            .query(&mut server.connect())
            .expect("CONFIG GET")
    };
    let before = settings();
    let is_late = |event: &Event<'_>| matches!(event, Event::PhaseBegan { phase: 1, .. });
    let interrupt = StopFlag::new();
    let mut changed = Vec::new();
    let mut stop = Each(|event: Event<'_>| {
        if is_late(&event) {
            changed = settings();
            interrupt.pull();
        }
    });
    let recording = crate::common::run_plan(&plan, &mut stop, &interrupt).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Interrupted);
    assert_ne!(changed, before);
    assert_eq!((settings(), keys(&server).len()), (before.clone(), 0));

    let panics = catch_unwind(AssertUnwindSafe(|| {
        run(&plan, |event| assert!(!is_late(&event), "a defect"))
    }));
    assert!(panics.is_err());
    assert_eq!((settings(), keys(&server).len()), (before, 0));
}

/// If a server is almost full, a workload that writes more than the free memory would evict keys of other clients. Such
/// a run is rejected.
#[test]
fn a_full_server_does_not_lose_keys_of_others() {
    let Some(server) = redis(&["--maxmemory", "5mb", "--maxmemory-policy", "allkeys-lru"]) else {
        return;
    };
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut server.connect())
        .expect("SET");
    let yaml = |values| {
        format!(
            "keys: {{ count: 1000 }}\nvalues: {{ fixed: {values} }}\nphases: [ save: {{ keys: all }} ]"
        )
    };
    let error =
        run(&plan_with(&server, &yaml("10kb"), "w.yaml", &[]), |_| ()).expect_err("no room");
    assert!(
        matches!(&error, RunError::NotAllowed(why) if why.contains("1 keys")),
        "{error}"
    );
    run(&plan_with(&server, &yaml("100b"), "w.yaml", &[]), |_| ()).expect("there is room");
    run(
        &plan_with(&server, &yaml("10kb"), "w.yaml", &["flush"]),
        |_| (),
    )
    .expect("it is allowed");
    assert_eq!(keys(&server), [""; 0]);
}

/// Two simultaneous runs of the same workload would read and delete each other's keys, so the second one is rejected.
#[test]
fn a_workload_cannot_run_twice_at_the_same_time() {
    let Some(server) = redis(&[]) else { return };
    let plan = plan_with(&server, TWICE, "w.yaml", &[]);
    let other = plan_with(&server, &TWICE.replace("courtesy", "other"), "w.yaml", &[]);
    let mut refusals = Vec::new();
    let recording = run(&plan, |event| {
        if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
            refusals.push(run(&plan, |_| ()).expect_err("a refusal").to_string());
            run(&other, |_| ()).expect("a recording");
        }
    })
    .expect("a recording");
    assert_eq!(refusals.len(), 2);
    for refusal in refusals {
        let process = format!("process {} on ", std::process::id());
        assert!(
            refusal.contains("is already running on 127.0.0.1:") && refusal.contains(&process),
            "{refusal}"
        );
        assert!(refusal.contains("--part 1/2"), "{refusal}");
    }
    assert_eq!(phases(&recording)[1].hits, 10);
    // The warning about the machine depends on other tests.
    let sentences = recording.warning_sentences();
    let mut warnings = sentences.iter();
    assert_eq!(
        warnings.find(|one| !one.contains("the machine was too busy")),
        None
    );
    assert_eq!(keys(&server), [""; 0]);
    run(&plan, |_| ()).expect("it is free again");
}

/// If another client empties the database during a run, the hit ratios measured after that are meaningless, so the run
/// warns.
#[test]
fn emptying_the_database_during_a_run_causes_a_warning() {
    let Some(server) = redis(&[]) else { return };
    let yaml = "
keys: { count: 100 }
phases: [ save: { keys: all }, pause: 2500ms ]
";
    let plan = plan_with(&server, yaml, "w.yaml", &[]);
    let run_beside = |command: &'static str| {
        let recording = run(&plan, |event| {
            if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
                let mut connection = server.connect();
                redis::cmd(command).exec(&mut connection).expect(command);
            }
        });
        let warnings = recording.expect("a recording").warning_sentences();
        let is_told = |text: &String| text.contains("was emptied during the run");
        warnings.iter().any(is_told)
    };
    assert!(run_beside("FLUSHALL"));
    assert!(!run_beside("PING"));
}

#[test]
fn directives_are_changed_by_one_run_at_a_time() {
    let Some(server) = redis(&["--maxmemory-samples", "7"]) else {
        return;
    };
    let yaml = |name: &str| {
        let changed = "compare: { maxmemory-samples: [3] }";
        let yaml = TWICE.replace("repeat: 2", changed);
        yaml.replace("courtesy", name)
    };
    let plan = plan_with(&server, &yaml("one"), "w.yaml", &["config"]);
    let other = plan_with(&server, &yaml("other"), "w.yaml", &["config"]);
    let plain = plan_with(&server, &TWICE.replace("courtesy", "plain"), "w.yaml", &[]);
    let mut refusals = Vec::new();
    run(&plan, |event| {
        if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
            refusals = [&other, &plain]
                .map(|plan| run(plan, |_| ()).expect_err("a refusal").to_string())
                .into();
        }
    })
    .expect("a recording");
    assert!(
        refusals[0].contains("another run has changed directives"),
        "{refusals:?}"
    );
    assert!(
        refusals[1].contains("another run has temporarily changed directives"),
        "{refusals:?}"
    );
    let samples: (String, String) = redis::cmd("CONFIG")
        .arg(&["GET", "maxmemory-samples"])
        .query(&mut server.connect())
        .expect("CONFIG GET");
    assert_eq!((samples.1.as_str(), keys(&server).len()), ("7", 0));
}

/// If the owner of the server changes a setting during a run, the run does not restore this setting, and warns that the
/// results were measured with different values of it.
#[test]
fn directives_changed_by_the_owner_are_not_restored() {
    let Some(server) = redis(&["--maxmemory-samples", "7"]) else {
        return;
    };
    let yaml = TWICE.replace("repeat: 2", "compare: { maxmemory-samples: [3] }");
    let plan = plan_with(&server, &yaml, "w.yaml", &["config"]);
    let recording = run(&plan, |event| {
        if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
            redis::cmd("CONFIG")
                .arg(&["SET", "maxmemory-samples", "9"])
                .exec(&mut server.connect())
                .expect("CONFIG SET");
        }
    })
    .expect("a recording");
    let samples: (String, String) = redis::cmd("CONFIG")
        .arg(&["GET", "maxmemory-samples"])
        .query(&mut server.connect())
        .expect("CONFIG GET");
    assert_eq!(samples.1, "9");
    let is_told = |text: &String| text.contains("maxmemory-samples changed to \"9\"");
    assert!(
        recording.warning_sentences().iter().any(is_told),
        "{:?}",
        recording.warning_sentences()
    );
}

/// A run on a full server is rejected. It leaves the keys of other clients and no key of its own.
#[test]
fn keys_of_others_on_a_full_server_are_kept() {
    let Some(server) = redis(&[]) else { return };
    let mut connection = server.connect();
    redis::cmd("SET")
        .arg(&["theirs", &"x".repeat(3_000_000)])
        .exec(&mut connection)
        .expect("SET");
    redis::cmd("CONFIG")
        .arg(&["SET", "maxmemory", "3000000"])
        .exec(&mut connection)
        .expect("CONFIG SET");
    let yaml = TWICE.replace("repeat: 2", "compare: { maxmemory-policy: [allkeys-lru] }");
    let plan = plan_with(&server, &yaml, "w.yaml", &["config"]);
    let error = run(&plan, |_| ()).expect_err("a refusal");
    assert!(error.to_string().contains("contains 1 keys"), "{error}");
    assert_eq!(keys(&server), ["theirs"]);
}

/// The next run of a workload deletes the keys and restores the settings that a killed run left, even if the next run
/// has fewer keys.
#[test]
fn the_next_run_cleans_up_after_a_killed_one() {
    let Some(server) = redis(&["--maxmemory-samples", "7"]) else {
        return;
    };
    let yaml = "
name: killed
keys: { count: 5000 }
compare: { maxmemory-samples: [3] }
phases: [ save: { keys: all }, mix: { operations: get, for: 1h } ]
";
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("w.yaml");
    fs::write(&file, yaml).expect("room");
    let program = Kind::Cachebench.program().expect("ours is always here");
    let mut killed = Command::new(program)
        .arg("run")
        .arg(&file)
        .args(["--target", &server.url(), "--allow", "config", "--quiet"])
        .current_dir(folder.path())
        .spawn()
        .expect("it runs");
    let mut connection = server.connect();
    wait_while_running(&mut killed, "the keys arrive", || {
        redis::cmd("DBSIZE")
            .query::<u64>(&mut connection)
            .expect("DBSIZE")
            >= 5000
    });
    killed.kill().expect("killed");
    killed.wait().expect("its end");
    let fewer = yaml.replace("5000", "10").replace("for: 1h", "count: 10");
    let plan = plan_with(&server, &fewer, "w.yaml", &["config"]);
    let recording = run(&plan, |_| ()).expect("a recording");
    let is_told = |text: &String| text.contains("maxmemory-samples was restored to \"7\"");
    assert!(
        recording.warning_sentences().iter().any(is_told),
        "{:?}",
        recording.warning_sentences()
    );
    assert_eq!(keys(&server), [""; 0]);
    let samples: (String, String) = redis::cmd("CONFIG")
        .arg(&["GET", "maxmemory-samples"])
        .query(&mut connection)
        .expect("CONFIG GET");
    assert_eq!(samples.1, "7");
}

/// If the user of a run may not read INFO, the run does not know how much memory is free, and must not assume that
/// there is enough.
#[test]
fn a_user_without_info_evicts_no_keys_of_others() {
    let Some(server) = redis(&["--maxmemory", "5mb", "--maxmemory-policy", "allkeys-lru"]) else {
        return;
    };
    let mut connection = server.connect();
    let user = [
        "SETUSER",
        "ada",
        "on",
        ">secret",
        "~*",
        "+@all",
        "-@dangerous",
    ];
    redis::cmd("ACL")
        .arg(&user)
        .exec(&mut connection)
        .expect("ACL");
    let yaml = "keys: { count: 1000 }\nvalues: { fixed: 10kb }\nphases: [ save: { keys: all } ]";
    let mut plan = plan_with(&server, yaml, "w.yaml", &[]);
    for own in plan.plans_mut() {
        if let Target::Endpoint(endpoint) = &mut own.target {
            (endpoint.user, endpoint.password) = ("ada".to_owned(), "secret".to_owned());
        }
    }
    redis::cmd("SELECT")
        .arg(3)
        .exec(&mut connection)
        .expect("SELECT");
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut connection)
        .expect("SET");
    let error = run(&plan, |_| ()).expect_err("a refusal").to_string();
    assert!(
        error.contains("contains 1 keys") && error.contains("+info"),
        "{error}"
    );
    // Without SELECT, the user cannot see the keys in other databases.
    redis::cmd("ACL")
        .arg(&["SETUSER", "ada", "-select"])
        .exec(&mut connection)
        .expect("ACL");
    let error = run(&plan, |_| ()).expect_err("a refusal").to_string();
    assert!(error.contains("an unknown number of keys"), "{error}");
    redis::cmd("ACL")
        .arg(&["SETUSER", "ada", "+select"])
        .exec(&mut connection)
        .expect("ACL");
    redis::cmd("DEL")
        .arg("other")
        .exec(&mut connection)
        .expect("DEL");
    run(&plan, |_| ()).expect("nothing is at stake");
}

/// Some providers rename administrative commands. Then nobody can tell how much memory is free.
#[test]
fn without_info_and_config_no_keys_of_others_are_evicted() {
    let renamed = [
        "--rename-command",
        "INFO",
        "",
        "--rename-command",
        "CONFIG",
        "",
    ];
    let Some(server) = redis(&renamed) else {
        return;
    };
    let plan = plan_with(&server, TWICE, "w.yaml", &[]);
    run(&plan, |_| ()).expect("nothing is at stake");
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut server.connect())
        .expect("SET");
    let error = run(&plan, |_| ()).expect_err("a refusal").to_string();
    assert!(error.contains("contains 1 keys"), "{error}");
}

/// The run may empty its database, but the keys in other databases leave too little memory. So it is refused before it deletes anything.
#[test]
fn a_refused_run_does_not_empty_the_database() {
    let Some(server) = redis(&["--maxmemory", "5mb"]) else {
        return;
    };
    let mut connection = server.connect();
    redis::cmd("SET")
        .arg(&["kept", "x"])
        .exec(&mut connection)
        .expect("SET");
    redis::pipe()
        .cmd("SELECT")
        .arg(1)
        .cmd("SET")
        .arg(&["theirs", "x"])
        .exec(&mut connection)
        .expect("SET");
    let yaml = "keys: { count: 1000 }\nvalues: { fixed: 10kb }\nphases: [ save: { keys: all } ]";
    let error = run(&plan_with(&server, yaml, "w.yaml", &["flush"]), |_| ());
    let error = error.expect_err("a refusal").to_string();
    assert!(
        error.contains("free memory") && !error.contains("allow:"),
        "{error}"
    );
    assert_eq!(keys(&server), ["kept"]);
}

/// With the policy noeviction, a workload that fills the server would make the writes of other clients fail. Such a run
/// is rejected.
#[test]
fn with_noeviction_memory_is_left_for_other_clients() {
    let Some(server) = redis(&["--maxmemory", "5mb"]) else {
        return;
    };
    redis::cmd("SET")
        .arg(&["other", "theirs"])
        .exec(&mut server.connect())
        .expect("SET");
    let yaml = "keys: { count: 1000 }\nvalues: { fixed: 10kb }\nphases: [ save: { keys: all } ]";
    let error = run(&plan_with(&server, yaml, "w.yaml", &[]), |_| ()).expect_err("no room");
    let why = "writes to them could fail";
    assert!(error.to_string().contains(why), "{error}");
    let small = yaml.replace("10kb", "100b");
    run(&plan_with(&server, &small, "w.yaml", &[]), |_| ()).expect("there is room");
}

/// Some versions of Redis do not update access times while they save a snapshot, so they evict other keys than usual.
/// The run must warn about this.
#[test]
fn a_background_save_causes_a_warning_if_keys_are_evicted() {
    let Some(server) = redis(&["--maxmemory", "3mb", "--maxmemory-policy", "allkeys-lru"]) else {
        return;
    };
    let yaml = "
keys: { count: 2000 }
values: { fixed: 1kb }
phases: [ save: { keys: all }, read: { keys: all } ]
";
    let plan = plan_with(&server, yaml, "w.yaml", &[]);
    let recording = run(&plan, |event| {
        if matches!(event, Event::PhaseBegan { phase: 0, .. }) {
            let mut connection = server.connect();
            redis::cmd("BGSAVE").exec(&mut connection).expect("BGSAVE");
        }
    })
    .expect("a recording");
    let is_told = |text: &String| text.contains("did not track accesses");
    assert!(
        recording.warning_sentences().iter().any(is_told),
        "{:?}",
        recording.warning_sentences()
    );
}
