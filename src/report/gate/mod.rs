//! The result of a gate. `sections` describes it for the terminal, for a page, and for the job summary of a CI system
//! ([`markdown`]). [`junit`] formats it for a CI system's list of tests, and `--output-format json` prints it as JSON.

pub mod ab;
mod ab_notes;
mod ab_summary;
mod ab_tests;
mod baseline;
mod checks;
mod explained;
mod first_line;
pub mod junit;
pub mod many;
pub mod markdown;
mod not_compared;
pub(crate) mod sections;
#[cfg(test)]
mod tests;
mod traces;
mod whole_runs;

use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::Serialize;

use super::ReportError;
use super::plot_files::{self, Pngs};
use cachebench_files::own_files::finish_report;
use cachebench_model::recording::records::{Outcome, Server};
use cachebench_plot as plot;
use cachebench_support::words::counted;
use cachebench_verdicts::gate::checks::Results;

pub use cachebench_verdicts::verdict::Passage;
pub use explained::{Basis, Explained};

/// The name and version of the gate's JSON format.
pub const SCHEMA: &str = "cachebench.gate/2";

pub const PAGE_FILE: &str = "gate.html";

/// Explains why latency and throughput are not compared with a stored baseline.
const SPEED_NOTE: &str = "Latency and throughput are not compared with a stored baseline, because they vary too much from run to run, even on \
 the same machine. To compare speed, let the gate alternate between both servers: --baseline TARGET --candidate \
 TARGET.";

/// One check of a gate, such as an objective.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Check {
    /// The kind of check, such as an objective or a metric of the A/B test.
    pub kind: Kind,
    /// What was checked, for example `allkeys-lru: p99 < 2ms` or `throughput`.
    pub name: String,
    /// The verdict of this check.
    pub outcome: Passage,
    /// The values that this check has observed, in words.
    pub detail: String,
    #[serde(skip)]
    reason: first_line::Reason,
    /// Whether a table shows this check, so that the list of checks leaves it out.
    #[serde(skip)]
    is_in_table: bool,
}

impl Check {
    /// A check that compares no values counts failures or voids the run, which is worse than any change.
    fn new(kind: Kind, name: String, outcome: Passage, detail: String) -> Self {
        Self {
            reason: first_line::Reason::of_failure(&name, &detail),
            kind,
            name,
            outcome,
            detail,
            is_in_table: false,
        }
    }

    /// Adds what the first line of the verdict leaves out.
    fn advising(mut self, advice: &str) -> Self {
        self.detail = format!("{}; {advice}", self.detail);
        self
    }
}

/// The kinds of checks that a gate can contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A deterministic metric must not be worse than in the baseline.
    Exact,
    /// An objective on the command line, or an expectation in the workload.
    Objective,
    /// A metric of the A/B test.
    Comparison,
}

impl Kind {
    /// All kinds of checks, in the order in which a gate shows them.
    pub const ALL: [Self; 3] = [Self::Exact, Self::Objective, Self::Comparison];

    /// Returns the heading above the checks of this kind, such as `Comparison with the baseline`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Exact => "Comparison with the baseline",
            Self::Objective => "Objectives",
            Self::Comparison => "A/B test of candidate and baseline",
        }
    }
}

impl Explained {
    /// Summarizes the results of all checks in a sentence, such as `All 5 checks passed.`
    #[must_use]
    pub fn sentence(&self) -> String {
        let count = |wanted| {
            self.checks
                .iter()
                .filter(|check| check.outcome == wanted)
                .count()
        };
        let (all, failed, unknown) = (
            self.checks.len(),
            count(Passage::Failed),
            count(Passage::CannotTell),
        );
        let checks = counted(all as u64, "check");
        let found = match Passage::worst(self.checks.iter().map(|check| check.outcome)) {
            Passage::Passed if all == 0 => "Nothing was checked.".to_owned(),
            Passage::Passed if all == 1 => "The check passed.".to_owned(),
            Passage::Passed => format!("All {all} checks passed."),
            Passage::Failed => format!("{failed} of {checks} failed."),
            Passage::CannotTell => {
                format!(
                    "{unknown} of {checks} {} inconclusive; none failed.",
                    if unknown == 1 { "was" } else { "were" }
                )
            }
        };
        match &self.outcome {
            Outcome::Complete => found,
            Outcome::Interrupted => format!(
                "The gate was interrupted, so checks may be missing. The result so far: {found}"
            ),
            Outcome::Failed(why) => {
                format!("The gate could not finish: {why}. The result so far: {found}")
            }
        }
    }

    /// Returns the checks of the given kind, such as all objectives.
    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(move |check| check.kind == kind)
    }
}

/// Writes `gate.html` and, if there was an A/B test, the plot of its pairs. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written or the plot cannot be drawn.
pub fn write_page(
    gate: &Explained,
    folder: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let worst = gate.suite.as_ref().and_then(ab_summary::worst);
    let svg = worst.and_then(|test| plot::ab_pairs::draw(&test.result));
    let mut files = Vec::new();
    if let Some(svg) = &svg {
        files.extend(plot_files::write(svg, "pairs", folder, pngs)?);
    }
    let mut report = gate.describe(svg);
    let page = plot_files::write_page(&report, &folder.join(PAGE_FILE))?;
    // The picture of the checked run is replaced, because it does not know the verdict.
    let plot = report
        .first_plot()
        .cloned()
        .or_else(|| baseline::plot(&gate.rows));
    if plot.is_some() || gate.report.is_some() {
        if let Some((_, name)) = &mut report.verdict
            && !gate.question.is_empty()
        {
            name.clone_from(&gate.question);
        }
        report.sections.push(gate.warnings.clone());
        files.push(plot_files::write_answer_above(
            &report,
            plot.as_ref(),
            folder,
        )?);
    }
    files.push(page.clone());
    finish_report(&page, &files, &|name| name == "pairs")?;
    Ok(files)
}

fn server(one: &Server) -> String {
    let product = format!("{} {}", one.name, one.version);
    format!("{} ({})", one.target, product.trim_end())
}

fn candidate(parts: &Results<'_>) -> String {
    let tested = parts.contest().map(|one| server(&one.candidate));
    tested
        .or_else(|| parts.recording.map(|run| run.of_all_servers(server)))
        .unwrap_or_default()
}

fn baseline_of(parts: &Results<'_>) -> Option<String> {
    let tested = parts.contest().map(|one| server(&one.baseline));
    tested.or_else(|| {
        let stored = parts.baseline?;
        Some(format!(
            "{}, recorded {}",
            stored.of_all_servers(server),
            super::document::time(&stored.started_at)
        ))
    })
}

fn in_variant(variant: &str, name: &str, many: bool) -> String {
    if many {
        format!("{variant}: {name}")
    } else {
        name.to_owned()
    }
}
