//! The released items of `cachebench::plot`.

pub use crate::output::plot::{Plot, PlotError, all, colours};
#[doc(hidden)]
pub use crate::released::old_paths::in_plot::*;

pub mod ab_pairs {
    pub use crate::output::plot::ab_pairs::draw;
}

pub mod latency_percentiles {
    pub use crate::output::plot::latency_percentiles::draw;
}

pub mod memory {
    pub use crate::output::plot::memory::draw;
}

pub mod plan {
    pub use crate::output::plot::plan::all;

    pub mod selection {
        pub use crate::output::plot::plan::selection::{
            is_movable, is_undecided, may_be_enough, orders,
        };
    }

    pub mod words {
        pub use crate::output::plot::plan::words::{
            hit_ratio, masters, order, percent_interval, points, price, traffic_factor,
        };
    }
}

pub mod survival_by_insertion {
    pub use crate::output::plot::survival_by_insertion::draw;
}

pub mod survival_by_last_access {
    pub use crate::output::plot::survival_by_last_access::draw;
}

pub mod timeline {
    pub use crate::output::plot::timeline::draw;
}

pub mod trend {
    pub use crate::output::plot::trend::{Trend, draw};
}
