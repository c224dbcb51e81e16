//! What results mean: how metrics differ, and the verdicts of expectations, gates and A/B tests.

pub mod assumed_rate;
pub mod difference;
pub mod findings;
pub mod gate;
pub mod history;
pub mod lru_clock;
pub mod verdict;

pub use gate::ab::judgement::{FindingExt, JudgementExt};
pub use gate::ab::metric::{AbMetricExt, RulesExt};
pub use gate::ab::sample::{SampleExt, SamplesExt};
pub use gate::ab_result::AbResultExt;
pub use verdict::PassageExt;
