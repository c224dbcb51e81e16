//! Tests that a run notices when written keys are gone for a reason that the server does not count, and only then.

use cachebench_model::recording::records::Recording;
use cachebench_runner::Event;

use crate::common::Server;
use crate::common::memcached::Memcached;
use crate::common::wait::wait_until;
use crate::{Allow, plan_for, redis, run};

const SAVE: &str =
    "keys: { count: 1000 }\nphases: [ save: { pipeline: 50 }, read: { count: 10 } ]\n";

fn about_keys(recording: &Recording) -> String {
    let sentences = recording.warning_sentences();
    let warnings = sentences.iter();
    let about = warnings.filter(|one| one.contains("are gone") || one.contains("may have cost"));
    about.cloned().collect()
}

/// Runs `yaml`, and calls `meddle` before its second phase.
fn run_beside(server: &Server, yaml: &str, meddle: impl Fn()) -> Recording {
    let on = |event: Event<'_>| {
        if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
            meddle();
        }
    };
    run(&plan_for(server, yaml, Allow::Nothing), on).expect("a recording")
}

#[test]
fn keys_that_another_client_deletes_are_counted() {
    let Some(server) = redis(&[]) else { return };
    for survival in ["", "survival: { csv: none }"] {
        let recording = run_beside(&server, &format!("{SAVE}{survival}"), || {
            let keys: Vec<String> = server.ask("KEYS *7");
            server.ask::<()>(&format!("DEL {}", keys.join(" ")));
            // The number of keys on the server does not show the loss.
            (0..200).for_each(|key| {
                server.ask::<()>(&format!("SET theirs-{}x 1", key + survival.len() * 1000))
            });
        });
        let told = about_keys(&recording);
        assert!(
            told.contains("other clients") && told.contains(" 100 written keys are gone"),
            "{told}"
        );
        assert!(!recording.variants[0].repetitions[0].samples.is_empty());
    }
}

#[test]
fn deletions_of_other_keys_and_own_removals_cause_no_warning() {
    let Some(server) = redis(&[]) else { return };
    let removing = [
        "mix: { operations: del, count: 300 }",
        "mix: { operations: { set: 50%, del: 50% }, count: 3000, clients: 4, pipeline: 8 }",
        "mix: { operations: 'PEXPIRE {key} 0', count: 300 }",
        "mix: { operations: set, ttl: 1ms, count: 300 }, pause: 20ms",
    ];
    for phases in removing {
        for survival in ["", "survival: { csv: none }"] {
            let yaml = format!(
                "keys: {{ count: 1000 }}\nphases: [ save: {{ pipeline: 50 }}, {phases} ]\n{survival}"
            );
            let recording = run_beside(&server, &yaml, || server.ask("DEL theirs"));
            assert_eq!(about_keys(&recording), "", "{yaml}");
        }
    }
}

#[test]
fn a_restart_is_named_with_the_keys_that_it_has_cost() {
    let Some(server) = redis(&["--enable-debug-command", "yes"]) else {
        return;
    };
    let recording = run_beside(&server, SAVE, || {
        // The server closes the connection instead of a reply.
        let _ = redis::cmd("DEBUG")
            .arg("CRASH-AND-RECOVER")
            .exec(&mut server.connect());
        let client = redis::Client::open(server.url()).expect("a URL");
        wait_until("the server is back", || {
            client
                .get_connection()
                .is_ok_and(|mut connection| redis::cmd("PING").exec(&mut connection).is_ok())
        });
    });
    let told = about_keys(&recording);
    assert!(
        told.contains("restarted or replaced during the run, and 1,000 written keys are gone"),
        "{told}"
    );
}

#[test]
fn a_flush_of_memcached_is_not_taken_for_expiry() {
    let Some(server) = Memcached::start("") else {
        return;
    };
    let yaml = format!("name: f\ntarget: '{}'\n{SAVE}", server.url());
    let plan = cachebench_workload::parse(&yaml).expect("a workload");
    let recording = run(&plan, |event| {
        if matches!(event, Event::PhaseBegan { phase: 1, .. }) {
            server.ask("flush_all\r\n", "OK");
        }
    });
    let recording = recording.expect("a recording");
    let told = about_keys(&recording);
    assert!(
        told.contains("flushed the server during the run, and 1,000 written keys are gone"),
        "{told}"
    );
    let samples = &recording.variants[0].repetitions[0].samples;
    assert_eq!(samples.last().map(|last| last.expired_keys), Some(0));
}
