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
                (AnyMetric::Run(RunMeasure::EvictedKeys), _) => has_more_misses,
                (AnyMetric::Run(RunMeasure::BytesPerKey), _) => {
                    Some(compared.gate.worse_by) <= shared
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
