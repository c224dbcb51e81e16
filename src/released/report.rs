//! Creates reports from recordings. Only `write` accesses files.

use std::path::{Path, PathBuf};

use crate::recording::model::Recording;

pub use crate::output::report::{Figures, PAGE_FILE, ReportError, schema_of};

/// Writes the CSV files, `plots/NAME.svg`, `report.html` and `answer.png` into `folder`. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written. Files written before that are kept.
pub fn write(recording: &Recording, folder: &Path) -> Result<Vec<PathBuf>, ReportError> {
    crate::output::report::write(&recording.into(), folder)
}

#[doc(hidden)]
pub mod comparison {
    use std::path::{Path, PathBuf};

    use crate::output::report::plot_files::Pngs;
    use crate::recording::model::Recording;
    use crate::stored::convert::named;
    use crate::report::ReportError;

    pub use crate::output::report::comparison::{
        Change, Compared, ComparisonFigures, Row, SCHEMA, Verdict,
    };

    pub fn write(
        recordings: &[(String, Recording)],
        figures: &ComparisonFigures,
        folder: &Path,
    ) -> Result<Vec<PathBuf>, ReportError> {
        crate::output::report::comparison::write(&named(recordings), figures, folder, Pngs::Answer)
    }


    pub mod text {
        pub use crate::output::report::comparison::text::summary;
    }
}

/// Computes all numbers of a report once, for the text, HTML and JSON output.
pub mod figures {

    use crate::recording::model::Recording;

    pub use crate::output::report::figures::{
        Estimate, ExpectationFigures, Figures, GroupFigures, KindFigures, LatencyFigures,
        LoadFigures, SCHEMA, SpaceFigures, VariantFigures,
    };
    #[doc(hidden)]
    pub use crate::released::old_paths::in_report_figures::*;

}

#[doc(hidden)]
pub mod gate {

    use crate::gate::Contested;
    use crate::gate::exact::ExactGate;
    use crate::recording::model::{Outcome, Recording};

    pub use crate::output::report::released::Parts;
    pub use crate::output::report::gate::{
        Check, GateFigures, Kind, Passage, SCHEMA, SPEED_NOTE, write,
    };
    #[doc(hidden)]
    pub use SPEED_NOTE as NO_TIMES;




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

    use crate::plot::Plot;
    use crate::recording::model::Recording;
    use crate::stored::convert::converted;
    use crate::report::Figures;

    #[must_use]
    pub fn page(recording: &Recording, figures: &Figures, plots: &[Plot]) -> String {
        crate::output::report::html::page(&recording.into(), figures, &converted(plots))
    }
}

#[doc(hidden)]
pub mod plan {
    pub use crate::output::report::plan::{PAGE_FILE, write};

    pub mod page {

        use crate::plot::Plot;
        use crate::stored::convert::converted;
        use crate::sizing::answer::Answer;

        #[must_use]
        pub fn page(answer: &Answer, plots: &[Plot]) -> String {
            crate::output::report::plan::page::page(answer, &converted(plots))
        }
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
    use std::path::PathBuf;

    use crate::recording::model::Recording;

    pub use crate::output::report::simulation::{CacheResult, Simulation};

}

/// Formats the summary of a run for the terminal. The text contains ANSI styles; the caller removes them if stdout is
/// not a terminal.
pub mod text {

    use crate::recording::model::Recording;
    use crate::report::Figures;

    pub use crate::output::report::text::wrap;
    #[doc(hidden)]
    pub use wrap as prose;

    /// Formats the summary of `recording` in lines of at most `columns` characters.
    #[must_use]
    pub fn summary(recording: &Recording, figures: &Figures, columns: usize) -> String {
        crate::output::report::text::summary(&recording.into(), figures, columns)
    }
}

#[doc(hidden)]
pub mod trend {

    use crate::plot::PlotError;
    use crate::recording::model::Recording;
    use crate::stored::convert::named;

    pub use crate::output::report::trend::{
        Level, Point, Question, SCHEMA, TrendFigures, summary, write,
    };

}

#[doc(hidden)]
pub mod unit {
    pub use crate::model::plan::Unit;
}
