//! Simulates clusters in virtual time. Messages are delayed, lost and reordered, connections break, nodes crash and restart with
//! their saved state, and disks are slow. Hundreds of runs with different seeds check the guarantees of the cluster protocol.
//!
//! A failed run prints its seed. `CLUSTER_SEED=N cargo test --workspace --test cluster simulation` repeats exactly this run and prints its
//! events.

mod invariants;
mod scenario;
mod slot_migration;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

use scenario::Scenario;

/// Number of simulations of each scenario, with different seeds. They are divided among two threads.
const RUNS: u64 = 30;

/// Runs a scenario with many seeds, or with the one in the environment variable `CLUSTER_SEED`.
fn run_all_seeds(scenario: Scenario) {
    if let Some(seed) = std::env::var("CLUSTER_SEED")
        .ok()
        .and_then(|seed| seed.parse().ok())
    {
        return scenario.run(seed, true);
    }
    let half = |odd: u64| {
        move || {
            (0..RUNS)
                .filter(|seed| seed % 2 == odd)
                .for_each(|seed| run(scenario, seed))
        }
    };
    thread::scope(|scope| {
        scope.spawn(half(0));
        scope.spawn(half(1));
    });
}

fn run(scenario: Scenario, seed: u64) {
    let result = catch_unwind(AssertUnwindSafe(|| scenario.run(seed, false)));
    if result.is_err() {
        panic!("{scenario:?} fails with CLUSTER_SEED={seed}");
    }
}

#[test]
fn a_cluster_is_created_quickly() {
    run_all_seeds(Scenario::Form);
}

#[test]
fn every_slot_has_one_owner_after_all_faults() {
    run_all_seeds(Scenario::Faults);
}

#[test]
fn a_manual_failover_loses_no_write() {
    run_all_seeds(Scenario::ManualFailover);
}

#[test]
fn replicated_writes_survive_a_crash() {
    run_all_seeds(Scenario::Crash);
}

#[test]
fn a_replica_migrates_to_a_master_without_replicas() {
    run_all_seeds(Scenario::Migration);
}

#[test]
fn atomic_slot_migration_loses_no_write() {
    run_all_seeds(Scenario::Moves);
}

#[test]
fn takeover_works_without_a_majority() {
    run_all_seeds(Scenario::Takeover);
}

#[test]
fn nodes_learn_addresses_that_were_exchanged() {
    run_all_seeds(Scenario::ExchangedAddresses);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let trace = || world::World::after(7, Scenario::Faults).trace;
    assert_eq!(trace(), trace());
}
