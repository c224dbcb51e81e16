//! Creates reports from recordings. Only `write` accesses files.

pub use crate::output::report::{Figures, PAGE_FILE, ReportError, schema_of, write};

#[doc(hidden)]
pub mod comparison {
    pub use crate::output::report::comparison::{
        Change, Compared, ComparisonFigures, Row, SCHEMA, Verdict, write,
    };

    pub mod text {
        pub use crate::output::report::comparison::text::summary;
    }
}

/// Computes all numbers of a report once, for the text, HTML and JSON output.
pub mod figures {
    pub use crate::output::report::figures::{
        Estimate, ExpectationFigures, Figures, GroupFigures, KindFigures, LatencyFigures,
        LoadFigures, SCHEMA, SpaceFigures, VariantFigures,
    };
    #[doc(hidden)]
    pub use crate::released::old_paths::in_report_figures::*;
}

#[doc(hidden)]
pub mod gate {
    pub use crate::output::report::gate::{
        Check, GateFigures, Kind, Parts, Passage, SCHEMA, SPEED_NOTE, write,
    };

    pub mod junit {
        pub use crate::output::report::gate::junit::report;
    }

    pub mod markdown {
        pub use crate::output::report::gate::markdown::summary;
    }

    pub mod text {
        pub use crate::output::report::gate::text::summary;
    }
}

#[doc(hidden)]
pub mod html {
    pub use crate::output::report::html::page;
}

#[doc(hidden)]
pub mod plan {
    pub use crate::output::report::plan::{PAGE_FILE, write};

    pub mod page {
        pub use crate::output::report::plan::page::page;
    }

    pub mod sentence {
        pub use crate::output::report::plan::sentence::sentence;
    }

    pub mod text {
        pub use crate::output::report::plan::text::summary;
    }
}

#[doc(hidden)]
pub mod simulation {
    pub use crate::output::report::simulation::{CacheResult, Simulation};
}

/// Formats the summary of a run for the terminal. The text contains ANSI styles; the caller removes them if stdout is
/// not a terminal.
pub mod text {
    pub use crate::output::report::text::{summary, wrap};
}

#[doc(hidden)]
pub mod trend {
    pub use crate::output::report::trend::{
        Level, Point, Question, SCHEMA, TrendFigures, summary, write,
    };
}

#[doc(hidden)]
pub mod unit {
    pub use crate::model::plan::Unit;
}
