//! Watches running phases: samples the lengths of their collections, and ends the run when a
//! condition of `stop_if` is true.

use std::ops::Range;
use std::time::Instant;

use cachebench_loadgen::lengths::LengthSampler;
use cachebench_loadgen::{Access, LoadError, PhaseProgress, StopFlag};
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{PhaseMeasure, Topic};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_verdicts::stop_if::{Totals, crossing};
use cachebench_workload::lengths::watched_keys;
use cachebench_workload::stop_if::{self, StopCondition};

#[derive(Default)]
pub(crate) struct LiveChecks {
    conditions: Vec<StopCondition>,
    /// Each sampler with the index of its phase.
    samplers: Vec<(usize, Result<LengthSampler, LoadError>)>,
    /// Which condition has ended the run, when, and with which value.
    pub(crate) crossed: Option<String>,
}

impl LiveChecks {
    /// Lengths cost requests, so they are sampled only for the `phases` of which `plan` names one.
    pub(crate) fn begin(
        plan: &Plan,
        phases: Range<usize>,
        access: &Access,
        origin: Instant,
    ) -> Self {
        let mut conditions = stop_if::conditions(plan);
        conditions.retain(|condition| phases.contains(&condition.phase));
        let is_asked = |phase: &usize| {
            let named = plan
                .named_metrics()
                .map(|metric| (metric.phase(), metric.definition().topic));
            let limited = conditions
                .iter()
                .map(|stop| (Some(stop.phase), stop.measure.topic()));
            named
                .chain(limited)
                .any(|asked| asked == (Some(*phase), Topic::Length))
        };
        let samplers = phases.filter(is_asked).filter_map(|phase| {
            let watched = watched_keys(plan, phase).ok()?;
            Some((
                phase,
                LengthSampler::start(access, &plan.keys, &watched, plan.timeouts.request, origin),
            ))
        });
        Self {
            samplers: samplers.collect(),
            conditions,
            crossed: None,
        }
    }

    pub(crate) fn look(&mut self, now: &PhaseProgress, interrupt: &StopFlag) {
        if interrupt.is_stopped() {
            return;
        }
        self.crossed = self
            .crossing(now)
            .map(|words| format!("`stop_if` ended the run {words}"));
        if self.crossed.is_some() {
            interrupt.end_run();
        }
    }

    /// The checks for the phase of a simulated application with this index.
    pub(crate) fn of_simulation(plan: &Plan, phase: usize) -> Self {
        let mut conditions = stop_if::conditions(plan);
        conditions.retain(|condition| condition.phase == phase);
        Self {
            conditions,
            ..Self::default()
        }
    }

    /// Says when and why a condition is true, if one is `now`.
    pub(crate) fn crossing(&self, now: &PhaseProgress) -> Option<String> {
        crossing(&self.conditions, now.elapsed_ns as f64 / 1e9, |stop| {
            self.value(stop, now)
        })
    }

    fn value(&self, condition: &StopCondition, now: &PhaseProgress) -> Option<f64> {
        let divided = |part: f64, whole: u64| (whole > 0).then(|| part / whole as f64);
        let (counts, latencies) = (now.counts, &now.latencies);
        match condition.measure {
            PhaseMeasure::Throughput => divided(counts.operations as f64 * 1e9, now.elapsed_ns),
            PhaseMeasure::LatencyMean => divided(latencies.sum_ns() / 1e9, latencies.count()),
            PhaseMeasure::LatencyPercentile(at) => {
                Some(latencies.quantile_ns(at / 100.0)? as f64 / 1e9)
            }
            PhaseMeasure::PeakLength => {
                let (_, sampler) = self
                    .samplers
                    .iter()
                    .find(|(phase, _)| *phase == condition.phase)?;
                Some(sampler.as_ref().ok()?.peak() as f64)
            }
            measure => {
                let totals = Totals {
                    due: now.due,
                    hits: counts.hits,
                    misses: counts.misses,
                    errors: counts.errors,
                };
                totals.value(measure)
            }
        }
    }

    /// Adds the lengths to the `records` of the repetition's phases, and returns warnings.
    pub(crate) fn end(self, records: &mut [PhaseRecord]) -> Vec<Warning> {
        let text = "`stop_if` cut the run short, so its figures cover only a part of the workload";
        let mut warnings: Vec<_> = Kind::LimitCrossed
            .of(self.crossed.map(|_| text.to_owned()))
            .into_iter()
            .collect();
        for (phase, sampler) in self.samplers {
            match (
                sampler.and_then(LengthSampler::finish),
                records.get_mut(phase),
            ) {
                (Ok(lengths), Some(record)) => record.lengths = Some(lengths),
                (Err(why), Some(record)) => {
                    let text = format!("the lengths in phase `{}` are unknown: {why}", record.name);
                    warnings.push(Warning::remark(&text));
                }
                (_, None) => {}
            }
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stops(condition: &str) -> bool {
        let text = format!("keys: 9\nphases: [ read ]\nstop_if: [ {condition} ]");
        let conditions = stop_if::conditions(cachebench_workload::parse(&text).unwrap().first());
        let mut now = PhaseProgress {
            elapsed_ns: 2_000_000_000,
            due: 100,
            ..PhaseProgress::default()
        };
        (now.counts.operations, now.counts.errors) = (100, 20);
        (now.counts.hits, now.counts.misses) = (60, 20);
        now.latencies.record(5_000_000);
        let interrupt = StopFlag::new();
        LiveChecks {
            conditions,
            ..LiveChecks::default()
        }
        .look(&now, &interrupt);
        interrupt.is_stopped()
    }

    #[test]
    fn a_run_ends_when_a_condition_is_true_after_its_delay() {
        for condition in [
            "errors > 19",
            "error_rate == 20%",
            "misses == 20",
            "hit_ratio == 75%",
            "throughput == 50/s",
            "latency.mean > 4ms",
            "p99 > 4ms after 2s",
        ] {
            assert!(stops(condition), "{condition}");
        }
        for condition in [
            "errors > 20",
            "p99 > 6ms",
            "latency.mean > 6ms",
            "p99 > 4ms after 3s",
        ] {
            assert!(!stops(condition), "{condition}");
        }
    }
}
