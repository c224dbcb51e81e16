//! Predicts the hit ratios of real traces at six times the traffic from a sixth of their requests.

use std::collections::HashMap;
use std::fs::File;
use std::path::Path;

use cachebench_model::plan::TraceFormat as Format;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::answer::Answer;
use cachebench_sizing::order::plan::PlanRequest;
use cachebench_traces::trace::{Action, Key, Trace};

use super::traces;
use crate::sizing::sources::{Requests, plan, with_keys};

const TRAFFIC_FACTOR: f64 = 6.0;

type MissRatios = [(f64, f64); 5];

const TWITTER: (&str, MissRatios) = (
    "twitter_c52_1m.oracleGeneral.zst",
    [
        (1000.0, 0.3587),
        (5000.0, 0.2668),
        (14_000.0, 0.2079),
        (30_000.0, 0.1743),
        (70_000.0, 0.1511),
    ],
);

const WEB12: (&str, MissRatios) = (
    "cache2k_web12.oracleGeneral.zst",
    [
        (500.0, 0.4422),
        (1000.0, 0.3527),
        (2600.0, 0.2485),
        (5000.0, 0.1930),
        (9000.0, 0.1560),
    ],
);

fn plan_from_a_sixth(path: &Path, seed: u64) -> Answer {
    let name = path.display().to_string();
    let mut trace = Trace::new(&name, File::open(path).unwrap(), &Format::OracleGeneral).unwrap();
    let mut numbers = HashMap::new();
    let mut log = Requests::default();
    let mut random = seed;
    while let Some(request) = trace.next().unwrap() {
        let Action::Access(access) = request.action else {
            panic!("a command in oracleGeneral")
        };
        let Key::Id(id) = access.key else {
            panic!("a name in oracleGeneral")
        };
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        if (random >> 33).is_multiple_of(6) {
            let fresh = numbers.len() as u32;
            let key = *numbers.entry(id).or_insert(fresh);
            log.add(
                request.at_ns / 1_000_000,
                cachebench_model::key_use::Action::Read,
                key,
                100,
            );
        }
    }
    let request = PlanRequest {
        traffic_factor: TRAFFIC_FACTOR,
        database_limit_per_s: None,
        requests_per_s: Some(1000.0),
        server: ServerMemory::Redis88,
        node_types: Vec::new(),
        replicas_per_master: 1,
    };
    plan(&log.source(), &request).unwrap()
}

#[test]
fn six_times_the_traffic_is_predicted_from_a_sixth_of_the_requests() {
    let Some(folder) = traces() else {
        println!("SKIPPED: the real traces are not here (set CACHEBENCH_TRACES)");
        return;
    };
    let (mut inside, mut predictions) = (0, 0);
    for (file, known) in [TWITTER, WEB12] {
        for seed in 1..=4 {
            let answer = plan_from_a_sixth(&folder.join(file), seed);
            let mut errors = 0.0;
            for (keys, miss_ratio) in known {
                let actual = 1.0 - miss_ratio;
                let predicted = with_keys(&answer.sale, keys);
                errors += (predicted.value - actual).abs();
                inside += u32::from(predicted.low <= actual && actual <= predicted.high);
                predictions += 1;
            }
            let mean_error = errors / known.len() as f64;
            assert!(mean_error <= 0.04, "{file}, seed {seed}: {mean_error}");
        }
    }
    assert!(10 * inside >= 9 * predictions, "{inside} of {predictions}");
}
