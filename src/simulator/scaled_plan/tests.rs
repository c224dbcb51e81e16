//! Compares scaled-down simulations with arithmetic, and with simulations of all keys.

use super::*;
use crate::{simulate, variants};
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::VariantRecord;
use cachebench_model::server_memory::ServerMemory;

fn caches(yaml: &str) -> (Plan, Vec<CacheSetting>) {
    let plan = cachebench_workload::parse(yaml).unwrap();
    let settings = variants::of_workload(&plan, Some(ServerMemory::Redis88)).unwrap();
    (plan.first().clone(), settings)
}

fn simulated(yaml: &str, share: f64) -> VariantRecord {
    let (plan, settings) = caches(yaml);
    let recording = simulate(
        &plan.into(),
        &Default::default(),
        &settings,
        share,
        Vec::new(),
    );
    recording.unwrap().variants.remove(0)
}

#[track_caller]
fn assert_near(found: Option<f64>, truth: f64, tolerance: f64) {
    assert!(
        (found.unwrap() - truth).abs() <= tolerance,
        "{found:?} for {truth}"
    );
}

const FLOOD: &str = "keys: { hot: { count: 100M }, batch: { count: 100M } }\ncapacity: { keys: 130M }\npolicy: allkeys-lru-exact\n\
                     phases: [ save: { keys: hot }, flood: { keys: batch } ]";

#[test]
fn a_flood_of_too_many_keys_to_follow_has_its_survivors_at_full_scale() {
    let variant = simulated(FLOOD, 1.0 / 4096.0);
    let value = |measure| Selector::Run(measure).value(&variant);
    assert_near(value(RunMeasure::GroupSurvival(0)), 0.3, 0.001);
    assert_near(value(RunMeasure::Survivors), 1.3e8, 1e4);
    assert_near(value(RunMeasure::EvictedKeys), 0.7e8, 1e4);
}

#[test]
fn a_cold_start_keeps_its_hit_ratio_its_length_and_its_memory() {
    for keys in ["{ zipfian: 0.9 }", "ycsb_zipfian", "latest"] {
        let yaml = format!(
            "keys: 200k\nvalues: 100b\ncapacity: 12mb\npolicy: allkeys-lru\n\
             phases: [ read: {{ name: day, keys: {keys}, on_miss: set, rate: 4k/s, for: 80s }} ]"
        );
        let [whole, scaled] = [1.0, 0.0625].map(|share| simulated(&yaml, share));
        for (metric, tolerance) in [
            (Scope::phase("day").metric(PhaseMeasure::HitRatio), 0.02),
            (Scope::phase("day").metric(PhaseMeasure::MissRate), 0.03),
            (Selector::Run(RunMeasure::FinalMemory), 0.01),
        ] {
            let truth = metric.value(&whole).unwrap();
            assert_near(metric.value(&scaled), truth, tolerance * truth);
        }
    }
}

#[test]
fn only_a_large_workload_is_scaled_and_its_cache_keeps_enough_keys() {
    let share = |yaml: &str| {
        let (plan, settings) = caches(yaml);
        usual_share(&plan, &settings, 1)
    };
    assert_eq!(share(&FLOOD.replace("100M", "1M")), 1.0);
    assert_eq!(share(FLOOD), 1.0 / 128.0);
    assert_eq!(
        share(&FLOOD.replace("{ keys: 130M }", "{ keys: 4000 }")),
        0.25
    );
    assert_eq!(
        share("keys: 100M\nphases: [ mix: { operations: 'ZADD index {i} {key}', count: 900M } ]"),
        1.0
    );
}

/// One whole large key would stand for 200 GB. The allocator rounds its smaller value up.
#[test]
fn a_few_large_keys_take_their_share_of_the_memory_and_have_no_hit_ratio() {
    let yaml = "keys: { large: { count: 5, values: 200mb }, small: { count: 10M, values: 1kb } }\ncapacity: 40gb\n\
                phases: [ save: { keys: large }, save: { keys: small }, read: { name: day, keys: large } ]";
    let [with, without] = [yaml, &yaml.replace("200mb", "1b")].map(|yaml| simulated(yaml, 0.001));
    let memory = |variant| {
        Selector::Run(RunMeasure::FinalMemory)
            .value(variant)
            .unwrap()
    };
    assert_near(Some(memory(&with) - memory(&without)), 1.1e9, 0.3e9);
    assert_eq!(
        Scope::phase("day")
            .space("large")
            .metric(PhaseMeasure::HitRatio)
            .value(&with),
        None
    );
}

/// The mean of these sizes is 1 MiB times exp(1.5² / 2), and allocations add a tenth. 1,000 of them are within 15% of that in most draws.
#[test]
fn a_few_large_keys_have_their_memory_at_any_share() {
    let yaml = "keys: { pages: { count: 64k, values: 200b }, feeds: { count: 1000, values: { lognormal: { median: 1mb, sigma: 1.5, max: 200mb } } } }\n\
                capacity: 1000gb\nphases: [ save ]";
    let memory = |share| Selector::Run(RunMeasure::UsedMemory).value(&simulated(yaml, share));
    let all = memory(1.0).unwrap();
    assert_near(Some(all), 3.55e9, 0.7e9);
    for share in [1.0 / 16.0, 1.0 / 256.0] {
        assert_near(memory(share), all, 0.06 * all);
    }
}

/// The 20 large keys take two thirds of the cache, so they decide how many of the others fit.
#[test]
fn few_large_keys_in_a_full_cache_keep_their_room() {
    let yaml = "keys: { small: { count: 200k, values: 100b, weight: 99 }, big: { count: 20, values: 1mb, weight: 1 } }\n\
                capacity: 32mb\nphases: [ read: { name: day, keys: uniform, on_miss: set, rate: 10k/s, for: 40s } ]";
    let (plan, settings) = caches(yaml);
    assert!(
        check_share(&plan, &settings, 0.01)
            .unwrap_err()
            .contains("--sample 20%")
    );
    let share = least_share(&plan, &settings);
    let [whole, scaled] = [1.0, share].map(|share| simulated(yaml, share));
    let hit_ratio = Scope::phase("day").metric(PhaseMeasure::HitRatio);
    assert_eq!(share, 0.25);
    assert_near(
        hit_ratio.value(&scaled),
        hit_ratio.value(&whole).unwrap(),
        0.02,
    );
}
