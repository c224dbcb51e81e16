//! What results mean: expectations, gates and the decisions of A/B tests.

pub mod assumed_rate;
pub mod gate;
pub mod lru_clock;

pub use gate::ab::judgement::{FindingExt, JudgementExt};
pub use gate::ab::metric::{AbMetricExt, RulesExt};
pub use gate::ab::sample::{SampleExt, SamplesExt};
pub use gate::ab_result::AbResultExt;
