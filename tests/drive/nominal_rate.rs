//! Tests that the rate which cachebench assumes for the virtual clock decides no result in silence.

use cachebench_model::recording::records::Recording;
use cachebench_simulator as simulate;
use cachebench_workload as workload;

use crate::run;

/// Returns the recordings of a run and of a simulation.
fn both(yaml: &str) -> [Recording; 2] {
    let plan = workload::parse(yaml).expect("a workload");
    let settings = simulate::variants::of_workload(&plan, None).expect("caches");
    let simulated = simulate::simulate(&plan, &Default::default(), &settings, 1.0, Vec::new());
    [
        run(&plan, |_| ()).expect("a run"),
        simulated.expect("a simulation"),
    ]
}

fn remarks(recording: &Recording) -> Vec<String> {
    let all = recording.warning_sentences().into_iter();
    all.filter(|text| text.contains("assumed `nominal_rate`"))
        .collect()
}

/// At 1,000 requests per second, the counters of the keys that were read would decay twice. redis-server keeps these keys.
#[test]
fn lfu_keeps_the_keys_that_were_read_in_a_large_flood() {
    let yaml = "
target: { embedded: { maxmemory-policy: allkeys-lfu } }
keys: { count: 150k }
capacity: { keys: 90k }
settle: 1200ms
phases:
  - save: { keys: 0..75k, pipeline: 64 }
  - read: { keys: 0..15k, pipeline: 64 }
  - flood: { keys: 75k..150k, pipeline: 64 }
survival: { groups: { read: 0..15k } }
";
    for recording in both(yaml) {
        let survival = recording.variants[0].repetitions[0].survival.as_ref();
        let kept = survival.expect("a probe").groups[0].present;
        assert!(kept >= 14_900, "{}: {kept}", recording.server.name);
        assert_eq!(remarks(&recording), [""; 0]);
    }
}

#[test]
fn expiry_and_decay_at_an_assumed_rate_are_reported() {
    for (server, phase, effect) in [
        ("", "ttl: 1s", Some("keys expired")),
        ("", "ttl: 1h", None),
        ("nominal_rate: 1000/s", "ttl: 1s", None),
        (
            "maxmemory-policy: allkeys-lfu",
            "",
            Some("allkeys-lfu decayed"),
        ),
        ("maxmemory-policy: allkeys-lfu, lfu-decay-time: 0", "", None),
        ("maxmemory-policy: allkeys-lru", "", None),
    ] {
        let yaml = format!(
            "
target: {{ embedded: {{ {server} }} }}
keys: {{ count: 1000 }}
capacity: {{ keys: 500 }}
phases: [ pause: 58s, mix: {{ operations: get, on_miss: set, keys: uniform, count: 4k, pipeline: 16, {phase} }} ]
"
        );
        for recording in both(&yaml) {
            let told = remarks(&recording);
            assert_eq!(told.len(), usize::from(effect.is_some()), "{yaml}{told:?}");
            assert!(
                effect.is_none_or(|effect| told[0].contains(effect)),
                "{told:?}"
            );
        }
    }
}
