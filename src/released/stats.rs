//! The released items of `cachebench::stats`.

pub use crate::model::stats::{Summary, percentile_s, pool};
#[doc(hidden)]
pub use crate::released::old_paths::in_stats::*;

pub mod change_points {
    pub use crate::model::stats::change_points::{ChangePoint, MEASUREMENTS_MIN, change_points};
}

pub mod format {
    pub use crate::model::stats::format::{
        bytes, change, count, estimated_count, percent, redis_memory, seconds, short,
    };
}

pub mod histograms {
    pub use crate::model::stats::histograms::{percentile_s, pool};
}

pub mod holm {
    pub use crate::model::stats::holm::adjusted;
}

pub mod short_names {
    pub use crate::model::stats::short_names::{fit, fit_apart};
}

pub mod signed_rank {
    pub use crate::model::stats::signed_rank::{Estimate, MOST_PAIRS, estimate, p_value};
}

pub mod student_t {
    pub use crate::model::stats::student_t::{cumulative, quantile};
}

pub mod summary {
    pub use crate::model::stats::summary::Summary;
}

pub mod welch {
    pub use crate::model::stats::welch::difference_interval;
}
