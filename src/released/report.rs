//! Creates reports from recordings. Only `write` accesses files.

use std::path::{Path, PathBuf};

use crate::recording::model::Recording;

pub use cachebench_report::{Figures, PAGE_FILE, ReportError, schema_of};

/// Writes the CSV files, `plots/NAME.svg`, `report.html` and `answer.png` into `folder`. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written. Files written before that are kept.
pub fn write(recording: &Recording, folder: &Path) -> Result<Vec<PathBuf>, ReportError> {
    cachebench_report::write(&recording.into(), folder)
}

#[doc(hidden)]
pub mod comparison {
    use std::path::{Path, PathBuf};

    use crate::recording::model::Recording;
    use crate::report::ReportError;
    use cachebench_report::plot_files::Pngs;
    use cachebench_stored::convert::named;

    pub use cachebench_report::comparison::{
        Change, Compared, ComparisonFigures, Row, SCHEMA, Verdict,
    };

    pub fn write(
        recordings: &[(String, Recording)],
        figures: &ComparisonFigures,
        folder: &Path,
    ) -> Result<Vec<PathBuf>, ReportError> {
        cachebench_report::comparison::write(&named(recordings), &[], figures, folder, Pngs::Answer)
    }

    pub mod text {
        pub use cachebench_report::comparison::text::summary;
    }
}

/// Computes all numbers of a report once, for the text, HTML and JSON output.
pub mod figures {

    #[doc(hidden)]
    pub use crate::released::old_paths::in_report_figures::*;
    pub use cachebench_report::figures::{
        Estimate, ExpectationFigures, Figures, GroupFigures, KindFigures, LatencyFigures,
        LoadFigures, SCHEMA, SpaceFigures, VariantFigures,
    };
}

#[doc(hidden)]
pub mod gate {

    #[doc(hidden)]
    pub use SPEED_NOTE as NO_TIMES;
    pub use cachebench_report::gate::{
        Check, GateFigures, Kind, Passage, SCHEMA, SPEED_NOTE, write,
    };
    pub use cachebench_report::released::Parts;

    pub mod junit {
        pub use cachebench_report::gate::junit::report;
    }

    pub mod markdown {
        pub use cachebench_report::gate::markdown::summary;
    }

    pub mod text {
        pub use cachebench_report::gate::text::summary;
    }
}

#[doc(hidden)]
pub mod html {

    use crate::plot::Plot;
    use crate::recording::model::Recording;
    use crate::report::Figures;
    use cachebench_stored::convert::converted;

    #[must_use]
    pub fn page(recording: &Recording, figures: &Figures, plots: &[Plot]) -> String {
        cachebench_report::html::page(&recording.into(), figures, &converted(plots))
    }
}

#[doc(hidden)]
pub mod plan {
    pub use cachebench_report::plan::{PAGE_FILE, write};

    pub mod page {

        use crate::plot::Plot;
        use crate::sizing::answer::Answer;
        use cachebench_stored::convert::converted;

        #[must_use]
        pub fn page(answer: &Answer, plots: &[Plot]) -> String {
            cachebench_report::plan::page::page(answer, &converted(plots))
        }
    }

    pub mod sentence {
        pub use cachebench_report::plan::sentence::sentence;
    }

    pub mod text {
        pub use cachebench_report::plan::text::summary;
    }
}

#[doc(hidden)]
pub mod simulation {

    pub use cachebench_report::simulation::{CacheResult, Simulation};
}

/// Formats the summary of a run for the terminal. The text contains ANSI styles; the caller removes them if stdout is
/// not a terminal.
pub mod text {

    use crate::recording::model::Recording;
    use crate::report::Figures;

    pub use cachebench_report::text::wrap;
    #[doc(hidden)]
    pub use wrap as prose;

    /// Formats the summary of `recording` in lines of at most `columns` characters.
    #[must_use]
    pub fn summary(recording: &Recording, figures: &Figures, columns: usize) -> String {
        cachebench_report::text::summary(&recording.into(), figures, columns)
    }
}

#[doc(hidden)]
pub mod trend {

    pub use cachebench_report::trend::{
        Level, Point, Question, SCHEMA, TrendFigures, summary, write,
    };
}

#[doc(hidden)]
pub mod unit {
    pub use cachebench_model::plan::Unit;
}
