//! Excuses the changes that follow from another change, so that a gate judges each fact once.

use super::changes;
use super::comparable::matching_variants;
use super::figure_gate::FigureGate;
use crate::difference::{Difference, Margin};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_workload::tolerance::Allowance;

/// The most that the hash tables of the keys and of their TTLs take for each key. They keep their size if a few keys go.
const TABLE_BYTES_PER_KEY: f64 = 32.0;

/// A cache that takes this share of its limit is full.
const FULL: f64 = 0.9;

/// Passes the failed `gates` whose change is only a side effect. A figure with a tolerance of its own is judged by that.
pub(super) fn excuse(gates: &mut [FigureGate], runs: [&Recording; 2], allowances: &[Allowance]) {
    let [baseline, candidate] = runs;
    let retraced = changes::phases_with_other_trace(baseline, candidate);
    for (first, other) in matching_variants(baseline, candidate) {
        let own = || gates.iter().filter(|compared| compared.variant == other);
        let has_more_misses = own().any(|compared| {
            let metric = compared.figure.metric;
            matches!(
                metric,
                AnyMetric::Phase(_, Part::Whole, PhaseMeasure::HitRatio)
            ) && compared.gate.worse_by > 0.0
        });
        // With the same reads, hits and misses say what the hit ratio says, although their variation between seeds is another.
        let usual: Vec<AnyMetric> = own()
            .filter(|compared| compared.difference == Difference::Within(Margin::Variation))
            .filter(|compared| compared.figure.measure_in(&retraced).is_none())
            .map(|compared| compared.figure.metric)
            .collect();
        let has_lost = |is_wanted: fn(RunMeasure) -> bool| {
            own().any(|compared| {
                matches!(compared.figure.metric, AnyMetric::Run(measure) if is_wanted(measure))
                    && compared.difference == Difference::Worse
            })
        };
        let has_lost_group = has_lost(|measure| matches!(measure, RunMeasure::GroupSurvivors(_)));
        let has_fewer_survivors =
            has_lost_group || has_lost(|measure| measure == RunMeasure::Survivors);
        let is_only_smaller = is_only_smaller(runs, [first, other]);
        let shared = shared_bytes(&baseline.variants[first], &candidate.variants[other]);
        for compared in gates
            .iter_mut()
            .filter(|compared| compared.variant == other)
        {
            let is_side_effect = match (compared.figure.metric, compared.figure.leader()) {
                (_, leader @ AnyMetric::Phase(_, _, PhaseMeasure::HitRatio)) => {
                    usual.contains(&leader)
                }
                // Each refill of a full cache evicts a key.
                (AnyMetric::Run(RunMeasure::EvictedKeys), _) => {
                    has_more_misses || has_fewer_survivors
                }
                (AnyMetric::Run(RunMeasure::Survivors), _) => has_lost_group,
                (AnyMetric::Run(RunMeasure::BytesPerKey), _) => {
                    is_only_smaller || Some(compared.gate.worse_by) <= shared
                }
                _ => false,
            };
            if is_side_effect
                && compared.difference == Difference::Worse
                && compared.figure.tolerance(allowances).is_none()
            {
                compared.difference = Difference::Within(Margin::SideEffect);
                compared.gate.held = true;
            }
        }
    }
}

/// Whether the variants with these indices store the same values, and the candidate has a lower limit that it fills. Its memory is then
/// that limit, and the hit ratio tells what the keys cost.
fn is_only_smaller(runs: [&Recording; 2], variants: [usize; 2]) -> bool {
    let [before, now] = [0, 1].map(|side| runs[side].variants[variants[side]].repetitions.first());
    let (Some(before), Some(now)) = (before, now) else {
        return false;
    };
    let Some(last) = now.samples.last() else {
        return false;
    };
    let (limits, used) = match before.capacity_keys.zip(now.capacity_keys) {
        Some(keys) => (keys, last.keys),
        None => (
            (before.maxmemory_bytes, now.maxmemory_bytes),
            last.used_memory_bytes,
        ),
    };
    let plans = [0, 1].map(|side| runs[side].experiment.plan(variants[side]));
    (1..limits.0).contains(&limits.1)
        && used as f64 >= FULL * limits.1 as f64
        && changes::have_same_values(plans)
}

/// By how much the memory per key rises because fewer keys share the memory of the empty server.
fn shared_bytes(before: &VariantRecord, now: &VariantRecord) -> Option<f64> {
    let keys = |variant: &VariantRecord| {
        let last = variant.repetitions.first()?.samples.last()?;
        Some(last.keys as f64)
    };
    let first = before.repetitions.first()?.samples.first()?;
    let empty_bytes = if first.keys == 0 {
        first.used_memory_bytes
    } else {
        0
    };
    let fixed_bytes = empty_bytes as f64 + TABLE_BYTES_PER_KEY * keys(before)?;
    Some(fixed_bytes / keys(now)? - fixed_bytes / keys(before)?)
}
