//! Exact results change only together with `BEHAVIOUR`, which tells a gate to measure an older baseline again.

use std::fmt::Write as _;

use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::{of_release, text_of_release};
use crate::tool::{Ending, cachebench};
use cachebench_model::recording::provenance::BEHAVIOUR;

/// Both `run` and `simulate` get each of these.
const WORKLOADS: [&str; 12] = [
    "exact/commands",
    "exact/flood",
    "exact/large_values",
    "exact/log",
    "exact/memory_like",
    "gated/collections",
    "gated/distributions",
    "gated/elements",
    "gated/expiring",
    "gated/no_refill",
    "gated/pipelined",
    "gated/traffic",
];
const STEADY_STATE: &str =
    "simulate --keys 100k --rate 1k/s --ttl 1m --capacity 4mb --policy allkeys-lru,allkeys-lfu";

/// A checksum of all figures that a gate compares in the results of `line`.
fn checksum(line: &str) -> u64 {
    let out = tempfile::tempdir().unwrap();
    let mut command = cachebench();
    command
        .current_dir(of_release("behaviour", ""))
        .args(line.split(' '));
    Ending::of(command.arg("--out").arg(out.path())).must_be(0, &[]);
    let gate = ["gate", ".", "--baseline", ".", "--output-format", "json"];
    let verdict = Ending::of(cachebench().current_dir(out.path()).args(gate));
    let verdict: Value = serde_json::from_str(&verdict.stdout).expect(&verdict.stderr);
    let mut figures = String::new();
    for row in verdict["exact"].as_array().unwrap() {
        // The last digits of a sum can differ between processors.
        writeln!(
            figures,
            "{} {} {:.6e}",
            row["cell"],
            row["figure"],
            row["baseline"].as_f64().unwrap()
        )
        .unwrap();
    }
    assert!(!figures.is_empty(), "{line}");
    xxh3_64(figures.as_bytes())
}

#[test]
fn exact_results_change_only_with_the_behaviour() {
    let lines = WORKLOADS
        .iter()
        .flat_map(|name| ["run", "simulate"].map(|subcommand| format!("{subcommand} {name}.yaml")));
    let mut today = format!("behaviour {BEHAVIOUR}\n");
    for line in lines.chain([STEADY_STATE.to_owned()]) {
        writeln!(today, "{:016x} {line}", checksum(&line)).unwrap();
    }
    let stored = text_of_release("behaviour", "results.txt");
    if stored.lines().next() == today.lines().next() {
        let changed: Vec<&str> = stored
            .lines()
            .filter(|line| !today.contains(line))
            .collect();
        assert!(
            changed.is_empty(),
            "these results have changed; if that is intended, raise BEHAVIOUR in src/model/recording/provenance.rs: {changed:#?}"
        );
    }
    assert!(
        stored == today,
        "write this to tests/fixtures/behaviour/results.txt:\n{today}"
    );
}
