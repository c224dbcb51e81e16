//! Tells differences between counts from chance.

pub(super) use cachebench_model::stats::counts::{SIGMAS, is_more};

/// So many observations make a rule.
pub(super) const ENOUGH: f64 = 20.0;
