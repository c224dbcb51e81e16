//! Tests that a node which hangs delays only its own requests, and that every reply still reaches its request.

use cachebench_model::recording::records::Outcome;
use cachebench_runner::Event;
use cachebench_workload as workload;

use crate::cluster::{at_endpoint, cluster};
use crate::{assert_closed, phases, run};

/// The node goes on only after the others have answered this many requests. Clients that waited for it would time out instead.
const REPLIES_MEANWHILE: u64 = 200;

fn run_beside_a_hanging_node(load: &str) {
    // The values in the reply to MGET cannot be verified.
    let verifies = !load.contains("MGET");
    let (cluster, _folder) = cluster(3, 0);
    let mut plan = workload::parse(&format!(
        "
keys: {{ name: 'cachebench:test:{{i}}', count: 300 }}
values: {{ fixed: 40b, verify: {verifies} }}
threads: 1
timeouts: {{ request: 60s }}
phases:
  - save: {{ pipeline: 16 }}
  - mix: {{ clients: 2, {load} }}
"
    ))
    .expect("a workload without flaws");
    at_endpoint(&mut plan, &cluster);
    let mut phase = 0;
    let mut held = None;
    let mut answered_before = None;
    let mut has_gone_on = false;
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { phase: begun, .. } => phase = begun,
        Event::Progress(progress) if phase == 1 => {
            let answered = progress.so_far.counts.operations;
            match answered_before {
                None if held.is_none() => held = Some(cluster.pause(1).expect("a node that is up")),
                None => answered_before = Some(answered),
                Some(before) if answered > before + REPLIES_MEANWHILE => {
                    has_gone_on |= held.take().is_some();
                }
                Some(_) => {}
            }
        }
        Event::PhaseEnded { .. } => held = None,
        _ => {}
    })
    .expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete, "{load}");
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    assert!(has_gone_on, "{load}");
    assert_eq!(
        (mix.failed(), mix.misses),
        (0, 0),
        "{load}: {:?}",
        mix.errors
    );
    let verified = (mix.verified).map(|counts| (counts.values > 0, counts.corrupt, counts.foreign));
    assert_eq!(verified, verifies.then_some((true, 0, 0)), "{load}");
}

#[test]
fn an_open_loop_goes_on() {
    for rest in [
        "operations: { get: 70%, set: 30% }",
        "operations: { get: 70%, set: 30% }, pipeline: 64",
        "operations: { get: 50%, many: { share: 50%, send: 'MGET {keys:2}' } }",
        "operations: { get: 50%, tx: { share: 25%, send: [MULTI, set, get, EXEC] }, both: { share: 25%, send: [set, get] } }",
    ] {
        run_beside_a_hanging_node(&format!("rate: 500/s, count: 1500, {rest}"));
    }
}

#[test]
fn a_closed_loop_goes_on() {
    run_beside_a_hanging_node("count: 60k, operations: { get: 70%, set: 30% }");
}
