//! Checks the conditions of `stop_if` against the counts of a simulated cache, as a run does against those of its clients.

use cachebench_model::plan::Plan;
use cachebench_verdicts::stop_if::{Totals, crossing};
use cachebench_workload::stop_if::{self, StopCondition};

use crate::counts::Counts;

/// A run checks ten times a second.
const INTERVAL_MS: u64 = 100;

pub(crate) struct StopChecks {
    /// The conditions of the phases that have not begun, and those of the running ones.
    later: Vec<StopCondition>,
    running: Vec<StopCondition>,
    /// For each phase, whether it runs in parallel with the one before.
    is_beside: Vec<bool>,
    /// The share of the keys that are simulated.
    share: f64,
    /// The index of the first running phase, when it began, and the counts of the cache then.
    phase: Option<usize>,
    began_ms: u64,
    before: Counts,
    checked_ms: u64,
    /// The index of the phase in which a condition was first true, and the words for that.
    pub(crate) crossed: Option<(usize, String)>,
}

impl StopChecks {
    /// `None` if `plan` has no conditions.
    pub(crate) fn of(plan: &Plan, share: f64) -> Option<Self> {
        let later = stop_if::conditions(plan);
        (!later.is_empty()).then(|| Self {
            later,
            running: Vec::new(),
            is_beside: plan.phases.iter().map(|phase| phase.beside).collect(),
            share,
            phase: None,
            began_ms: 0,
            before: Counts::default(),
            checked_ms: 0,
            crossed: None,
        })
    }

    /// Begins or continues a turn of a phase. Parallel phases are counted together.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64, counts: &Counts) {
        let first = (0..=phase)
            .rfind(|index| !self.is_beside[*index])
            .unwrap_or(0);
        if self.phase.replace(first) == Some(first) {
            return;
        }
        let beside = self.is_beside[first + 1..]
            .iter()
            .take_while(|is_beside| **is_beside);
        let phases = first..=first + beside.count();
        self.running = (self
            .later
            .extract_if(.., |stop| phases.contains(&stop.phase)))
        .collect();
        self.began_ms = began_ms;
        self.checked_ms = began_ms;
        self.before = *counts;
    }

    /// Like [`Self::check`], unless the last check was a moment ago.
    pub(super) fn check_if_due(&mut self, now_ms: u64, counts: &Counts) {
        if now_ms >= self.checked_ms + INTERVAL_MS {
            self.check(now_ms, counts);
        }
    }

    pub(super) fn check(&mut self, now_ms: u64, counts: &Counts) {
        let (Some(phase), None) = (self.phase, &self.crossed) else {
            return;
        };
        self.checked_ms = now_ms;
        let gained = |count: fn(&Counts) -> u64| {
            (count(counts).saturating_sub(count(&self.before)) as f64 / self.share).round() as u64
        };
        let totals = Totals {
            due: gained(|counts| counts.hits + counts.misses + counts.writes + counts.failed),
            hits: gained(|counts| counts.hits),
            misses: gained(|counts| counts.misses),
            errors: gained(|counts| counts.failed + counts.rejected),
        };
        let elapsed_s = now_ms.saturating_sub(self.began_ms) as f64 / 1e3;
        let words = crossing(&self.running, elapsed_s, |stop| totals.value(stop.measure));
        self.crossed = words.map(|words| (phase, words));
    }
}

#[cfg(test)]
mod tests {
    use crate::{simulate, variants};
    use cachebench_model::recording::records::Outcome;

    fn outcome(condition: &str) -> Outcome {
        let yaml = format!(
            "keys: 10k\nphases: [ read: {{ name: cold, keys: uniform, on_miss: set, rate: 5k/s, for: 10s }} ]\nstop_if: [ {condition} ]"
        );
        let experiment = cachebench_workload::parse(&yaml).unwrap();
        let settings = variants::of_workload(&experiment, None).unwrap();
        simulate(&experiment, &Default::default(), &settings, 1.0, Vec::new())
            .unwrap()
            .outcome
    }

    /// After `t` seconds the hit ratio so far is `1 - 2 * (1 - exp(-t / 2)) / t`: 21% after one, 57% after four, and 80% at the end.
    #[test]
    fn a_condition_is_checked_during_the_phase_from_its_delay_on() {
        let Outcome::Failed(why) = outcome("hit_ratio < 50%") else {
            panic!("the cold start has not crossed the limit");
        };
        assert!(
            why.contains("after 1.0 s") && why.contains("true with 2"),
            "{why}"
        );
        assert_eq!(outcome("hit_ratio < 50% after 4s"), Outcome::Complete);
        assert_eq!(outcome("hit_ratio < 90% after 11s"), Outcome::Complete);
    }
}
