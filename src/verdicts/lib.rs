//! What results mean: how metrics differ, and the verdicts of expectations, gates and A/B tests.

pub mod assumed_rate;
pub mod difference;
pub mod findings;
pub mod gate;
pub mod history;
pub mod lru_clock;
pub mod problems;
pub mod stop_if;
pub mod verdict;
