//! Fails a gate if requests had no reply. Latencies and hit ratios cover only answered requests, so a server that hangs
//! in the middle of a run could otherwise pass.

use schemars::JsonSchema;
use serde::Serialize;

use super::limits::{Stance, stance};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::recording::records::{Recording, VariantRecord};

/// Requests without a reply in one variant, over all repetitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct UnansweredGate {
    /// The variant's label.
    #[serde(rename = "cell")]
    pub variant: String,
    /// Number of requests that were scheduled or, in a closed loop, sent.
    pub requests: u64,
    /// Number of requests without a reply.
    pub unanswered: u64,
    /// The names of the phases with unanswered requests.
    pub phases: Vec<String>,
}

/// Counts the unanswered requests of each variant. Phases with a user-defined limit on `unanswered`, `errors` or
/// `error_rate` are skipped, and so are variants that have no other phases.
#[must_use]
pub fn decide(recording: &Recording) -> Vec<UnansweredGate> {
    let variants = recording.variants.iter().enumerate();
    variants
        .filter_map(|(index, variant)| of_variant(recording, index, variant))
        .collect()
}

fn of_variant(
    recording: &Recording,
    index: usize,
    variant: &VariantRecord,
) -> Option<UnansweredGate> {
    let phases = recording.first_plan().phases.iter().enumerate();
    let limited = phases.filter(|(phase, _)| {
        let metric = AnyMetric::Phase(*phase, Part::Whole, PhaseMeasure::Unanswered);
        stance(recording.experiment.plan(index), metric) != Stance::Unexpected
    });
    let limited: Vec<&str> = limited.map(|(_, phase)| phase.name.as_str()).collect();
    let repetitions = variant.repetitions.iter();
    let judged = repetitions
        .flat_map(|one| &one.phases)
        .filter(|phase| phase.due > 0 && !limited.contains(&phase.name.as_str()));
    let mut gate = UnansweredGate {
        variant: variant.label.clone(),
        requests: 0,
        unanswered: 0,
        phases: Vec::new(),
    };
    for phase in judged {
        let unanswered = phase.unanswered();
        gate.requests = gate.requests.saturating_add(phase.due);
        gate.unanswered = gate.unanswered.saturating_add(unanswered);
        if unanswered > 0 && !gate.phases.contains(&phase.name) {
            gate.phases.push(phase.name.clone());
        }
    }
    (gate.requests > 0).then_some(gate)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::demand;
    use cachebench_model::recording::fixture::zipf_read;
    use cachebench_workload::objectives::objective;

    /// Creates a recording in which 20 requests had no reply at the end of the phase, 3 timed out, and 4 got an error
    /// reply, which counts as an answer.
    fn frozen() -> Recording {
        let mut recording = zipf_read();
        let phases = "keys: { count: 9 }\nphases: [save: {}, mix: { operations: get, count: 9 }]\n";
        for own in recording.experiment.plans_mut() {
            own.phases = cachebench_workload::parse(phases)
                .unwrap()
                .first()
                .phases
                .clone();
        }
        let mix = &mut recording.variants[0].repetitions[0].phases[1];
        mix.in_flight = 20;
        mix.errors.insert("timeout".to_owned(), 3);
        mix.errors.insert("OOM".to_owned(), 4);
        mix.due += 23;
        recording
    }

    #[test]
    fn a_server_that_stops_answering_does_not_pass() {
        let gates = decide(&frozen());
        assert_eq!(gates.len(), 1);
        assert_eq!(
            (gates[0].requests, gates[0].unanswered),
            (100_000 + 1_500_000 + 23, 23)
        );
        assert_eq!(gates[0].phases, ["mix"]);
        assert_eq!(decide(&zipf_read())[0].unanswered, 0);
    }

    #[test]
    fn unanswered_requests_are_errors_with_their_own_metric() {
        let held = |text: &str| {
            let mut recording = frozen();
            let objectives = objective("--objective", text, recording.first_plan()).unwrap();
            demand(&mut recording, &objectives);
            recording.expectations.last().unwrap().clone()
        };
        assert_eq!(held("mix.unanswered == 0").left, Some(23.0));
        assert_eq!(held("mix.errors == 0").left, Some(27.0));
        assert_eq!(held("mix.error_rate == 0").left, Some(27.0 / 1_500_023.0));
        assert!(!held("mix.error_rate == 0").held && held("mix.unanswered <= 23").held);
    }

    #[test]
    fn a_limit_set_by_the_user_replaces_the_default() {
        let mut recording = frozen();
        let objectives =
            objective("--objective", "error_rate < 1%", recording.first_plan()).unwrap();
        demand(&mut recording, &objectives);
        assert!(decide(&recording).is_empty());
    }
}
