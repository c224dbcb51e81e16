//! The released items of `cachebench::gate`.

#[doc(hidden)]
pub use crate::released::old_paths::in_gate::*;
pub use crate::verdicts::gate::{AbResult, CacheFigures, Contested, Replayed, demand};

pub mod ab {
    pub use crate::verdicts::gate::ab::{
        AbMetric, Amount, Finding, Judgement, Rules, Sample, Samples, judge,
    };
}

pub mod ab_decision {
    pub use crate::verdicts::gate::ab_decision::{
        ALPHA, Compared, Decision, Figures, Fitness, LOOKS, Metric, Pair, Verdict, decide,
        next_checkpoint,
    };
}

pub mod comparable {
    pub use crate::verdicts::gate::comparable::{
        Aspect, Difference, differences, is_same_endpoint, matching_variants, missing_variants,
        plan_differences,
    };
}

pub mod exact {
    #[doc(hidden)]
    pub use crate::released::old_paths::in_gate_exact::*;
    pub use crate::verdicts::gate::exact::{
        ExactGate, SAMPLE, SIMULATED, decide, nondeterminism_reason, nondeterminism_reason_of_pair,
        nondeterminism_reason_of_plan,
    };
}

pub mod expectations {
    pub use crate::verdicts::gate::expectations::{observed, observed_or_never, verdicts};
}

pub mod failures {
    pub use crate::verdicts::gate::failures::{
        Failed, Failure, FailureGate, decide, decide_alone, of_contest,
    };
}

pub mod side_by_side {
    pub use crate::verdicts::gate::side_by_side::merge;
}

pub mod unanswered {
    pub use crate::verdicts::gate::unanswered::{UnansweredGate, decide};
}
