//! The released items of `cachebench::gate`.

use crate::recording::model::Recording;
use crate::workload::plan::Expectation;
use cachebench_stored::ExpectationExt as _;
use cachebench_stored::convert::changed;

#[doc(hidden)]
pub use crate::released::old_paths::in_gate::*;
pub use cachebench_verdicts::gate::{AbResult, CacheFigures, Contested, Replayed};

pub fn demand(recording: &mut Recording, objectives: &[Expectation]) {
    changed(
        recording,
        |own: &mut cachebench_model::recording::records::Recording| {
            let objectives: Vec<_> = objectives
                .iter()
                .map(|one| one.in_plan(&own.plan))
                .collect();
            cachebench_verdicts::gate::demand(own, &objectives);
        },
    );
}

pub mod ab {
    pub use cachebench_verdicts::gate::ab::{
        AbMetric, Amount, Finding, Judgement, Rules, Sample, Samples, judge,
    };
}

pub mod ab_decision {
    pub use cachebench_verdicts::gate::ab_decision::{
        ALPHA, Compared, Decision, Figures, Fitness, LOOKS, Metric, Pair, Verdict, next_checkpoint,
    };

    pub use cachebench_verdicts::gate::released::decide;
}

pub mod comparable {

    use crate::recording::model::Recording;
    use crate::workload::plan::Plan;

    pub use cachebench_verdicts::gate::comparable::{Aspect, Difference};

    #[must_use]
    pub fn differences(first: &Recording, other: &Recording) -> Vec<Difference> {
        cachebench_verdicts::gate::comparable::differences(&first.into(), &other.into())
    }

    #[must_use]
    pub fn is_same_endpoint(first: &Plan, other: &Plan) -> bool {
        cachebench_verdicts::gate::comparable::is_same_endpoint(&first.into(), &other.into())
    }

    #[must_use]
    pub fn matching_variants(first: &Recording, other: &Recording) -> Vec<(usize, usize)> {
        cachebench_verdicts::gate::comparable::matching_variants(&first.into(), &other.into())
    }

    #[must_use]
    pub fn missing_variants(baseline: &Plan, plan: &Plan) -> Vec<String> {
        cachebench_verdicts::gate::comparable::missing_variants(&baseline.into(), &plan.into())
    }

    #[must_use]
    pub fn plan_differences(first: &Plan, other: &Plan) -> Vec<Difference> {
        cachebench_verdicts::gate::comparable::plan_differences(&first.into(), &other.into())
    }
}

pub mod exact {

    use crate::recording::model::Recording;
    use crate::workload::objectives::Tolerance;
    use crate::workload::plan::Plan;

    #[doc(hidden)]
    pub use crate::released::old_paths::in_gate_exact::*;
    pub use cachebench_verdicts::gate::exact::{ExactGate, SAMPLE, SIMULATED};

    #[must_use]
    pub fn decide(
        baseline: &Recording,
        candidate: &Recording,
        tolerances: &[Tolerance],
    ) -> Vec<ExactGate> {
        cachebench_verdicts::gate::exact::decide(&baseline.into(), &candidate.into(), tolerances)
    }

    #[must_use]
    pub fn nondeterminism_reason(recording: &Recording) -> Option<String> {
        cachebench_verdicts::gate::exact::nondeterminism_reason(&recording.into())
    }

    #[must_use]
    pub fn nondeterminism_reason_of_pair(
        baseline: &Recording,
        candidate: &Recording,
    ) -> Option<String> {
        cachebench_verdicts::gate::exact::nondeterminism_reason_of_pair(
            &baseline.into(),
            &candidate.into(),
        )
    }

    #[must_use]
    pub fn nondeterminism_reason_of_plan(plan: &Plan) -> Option<String> {
        cachebench_verdicts::gate::exact::nondeterminism_reason_of_plan(&plan.into())
    }
}

pub mod expectations {

    use crate::recording::model::{VariantRecord, Verdict};
    use crate::workload::plan::{Metric, Plan};
    use cachebench_model::recording::metric::Selector;
    use cachebench_stored::convert::converted;

    #[must_use]
    pub fn observed(plan: &Plan, metric: Metric, variant: &VariantRecord) -> Option<f64> {
        observed_or_never(plan, metric, variant).filter(|value| value.is_finite())
    }

    #[must_use]
    pub fn observed_or_never(plan: &Plan, metric: Metric, variant: &VariantRecord) -> Option<f64> {
        Selector::of(&plan.into(), metric)?.value(&variant.into())
    }

    #[must_use]
    pub fn verdicts(plan: &Plan, variants: &[VariantRecord]) -> Vec<Verdict> {
        cachebench_verdicts::gate::expectations::verdicts(&plan.into(), &converted(variants))
    }
}

pub mod failures {

    use crate::recording::model::Recording;

    pub use cachebench_verdicts::gate::failures::{Failed, Failure, FailureGate, of_contest};

    #[must_use]
    pub fn decide(baseline: &Recording, candidate: &Recording) -> Vec<FailureGate> {
        cachebench_verdicts::gate::failures::decide(&baseline.into(), &candidate.into())
    }

    #[must_use]
    pub fn decide_alone(recording: &Recording) -> Vec<FailureGate> {
        cachebench_verdicts::gate::failures::decide_alone(&recording.into())
    }
}

pub mod side_by_side {

    use crate::recording::model::Recording;

    #[must_use]
    pub fn merge(recordings: &[(&str, &Recording)], variant: usize) -> Option<Recording> {
        let own: Vec<_> = recordings
            .iter()
            .map(|(name, one)| (*name, (*one).into()))
            .collect();
        let own: Vec<_> = own.iter().map(|(name, one)| (*name, one)).collect();
        cachebench_verdicts::gate::side_by_side::merge(&own, variant)
            .as_ref()
            .map(Into::into)
    }
}

pub mod unanswered {

    use crate::recording::model::Recording;

    pub use cachebench_verdicts::gate::unanswered::UnansweredGate;

    #[must_use]
    pub fn decide(recording: &Recording) -> Vec<UnansweredGate> {
        cachebench_verdicts::gate::unanswered::decide(&recording.into())
    }
}
