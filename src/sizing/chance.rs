//! Tells differences between counts from chance.

pub(super) use cachebench_model::stats::counts::{SIGMAS, is_more};

/// So many observations make a rule.
pub(super) const ENOUGH: f64 = 20.0;
/// The model may miss a figure of the server by this share, besides chance.
pub(super) const FIGURE_ERROR_MAX: f64 = 0.1;
