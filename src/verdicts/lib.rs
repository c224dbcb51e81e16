//! What results mean: expectations, gates, decisions of A/B tests, and the survival of keys.

pub(crate) mod assumed_rate;
pub(crate) mod gate;
pub(crate) mod survival;
