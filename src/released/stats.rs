//! The released items of `cachebench::stats`.

#[doc(hidden)]
pub use crate::released::old_paths::in_stats::*;
pub use cachebench_model::stats::{Summary, percentile_s, pool};

pub mod change_points {
    pub use cachebench_model::stats::change_points::{
        ChangePoint, MEASUREMENTS_MIN, change_points,
    };
}

pub mod format {
    pub use cachebench_model::stats::format::{
        bytes, change, count, estimated_count, percent, seconds, short,
    };

    /// Formats memory with the units of `redis.conf`, in which 1 GB is 1024³ bytes: `26 GB`, `1.5 MB`.
    #[must_use]
    pub fn redis_memory(value: f64) -> String {
        bytes(value).replace("iB", "B")
    }

    #[test]
    fn the_units_of_redis_have_the_base_1024() {
        assert_eq!(
            [512.0, 1536.0 * 1024.0].map(redis_memory),
            ["512 B", "1.5 MB"]
        );
    }
}

pub mod histograms {
    pub use cachebench_model::stats::histograms::{percentile_s, pool};
}

pub mod holm {
    pub use cachebench_model::stats::holm::adjusted;
}

pub mod short_names {
    pub use cachebench_model::stats::short_names::{fit, fit_apart};
}

pub mod signed_rank {
    pub use cachebench_model::stats::signed_rank::{Estimate, MOST_PAIRS, estimate, p_value};
}

pub mod student_t {
    pub use cachebench_model::stats::student_t::{cumulative, quantile};
}

pub mod summary {
    pub use cachebench_model::stats::summary::Summary;
}

pub mod welch {
    pub use cachebench_model::stats::welch::difference_interval;
}
