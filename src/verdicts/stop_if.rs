//! Decides whether a condition of `stop_if` is true, for runs and simulations.

use crate::gate::expectations::holds;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_workload::stop_if::StopCondition;

/// The counts of the running phases so far.
#[derive(Debug, Clone, Copy)]
pub struct Totals {
    pub due: u64,
    pub hits: u64,
    pub misses: u64,
    pub errors: u64,
}

impl Totals {
    /// Whether `measure` can be computed from these counters. Latencies and rates per second cannot.
    pub fn supports(measure: PhaseMeasure) -> bool {
        use PhaseMeasure::{ErrorRate, Errors, HitRatio, Misses};
        matches!(measure, Errors | ErrorRate | Misses | HitRatio)
    }

    pub fn value(&self, measure: PhaseMeasure) -> Option<f64> {
        let share = |part: u64, whole: u64| (whole > 0).then(|| part as f64 / whole as f64);
        match measure {
            PhaseMeasure::Errors => Some(self.errors as f64),
            PhaseMeasure::ErrorRate => share(self.errors, self.due),
            PhaseMeasure::Misses => Some(self.misses as f64),
            PhaseMeasure::HitRatio => share(self.hits, self.hits + self.misses),
            _ => None,
        }
    }
}

/// If one of the `conditions` is true at `elapsed_s` into its phase, returns the end of a sentence that says when and why.
pub fn crossing(
    conditions: &[StopCondition],
    elapsed_s: f64,
    value_of: impl Fn(&StopCondition) -> Option<f64>,
) -> Option<String> {
    let mut due = (conditions.iter()).filter(|stop| elapsed_s >= stop.delay.as_secs_f64());
    due.find_map(|stop| {
        let value = value_of(stop).filter(|value| holds(*value, stop.comparison, stop.limit))?;
        let value = stop.measure.definition().unit.format(value);
        Some(format!(
            "after {elapsed_s:.1} s, because `{}` was true with {value}",
            stop.text
        ))
    })
}

/// Gives a simulation the outcome of a run that `stop_if` has ended in the `phase` of the variant with this `label`.
pub fn fail_simulation(recording: &mut Recording, label: &str, phase: &str, crossing: &str) {
    let why = format!("phase `{phase}` of `{label}`: `stop_if` would end a run {crossing}");
    recording.outcome = Outcome::Failed(why);
    let text = "`stop_if` would cut a run short; the simulation went on, so its figures cover the whole workload";
    recording
        .warnings
        .push(Warning::new(Kind::LimitCrossed, text.to_owned()));
}
