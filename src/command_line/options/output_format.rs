//! `--output-format`: prints a result as text or as one JSON document, and a report also as Markdown.

use std::path::Path;

use clap::ValueEnum;
use serde::Serialize;

use crate::command_line::terminal;
use cachebench_report::document::one_screen::{self, Screen};
use cachebench_report::document::terminal::SCREEN_LINES;
use cachebench_report::document::{self, Document};

/// The `--output-format` option, shared by the subcommands that print a result.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct OutputFormat<C: ValueEnum + Send + Sync + 'static> {
    /// Format of the result on stdout
    #[arg(long, value_enum, default_value = "text", value_name = "FORMAT")]
    output_format: C,
}

pub(crate) type Format = OutputFormat<Choice>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Choice {
    /// A summary for people
    Text,
    /// One JSON document for programs; `cachebench schema` prints its schema
    Json,
}

impl Format {
    pub(crate) fn is_json(self) -> bool {
        self.output_format == Choice::Json
    }

    /// Prints `figures` as one JSON document.
    ///
    /// # Errors
    ///
    /// When stdout is closed.
    pub(crate) fn print(self, figures: &impl Serialize) -> anyhow::Result<()> {
        print_json(figures)
    }
}

/// The `--output-format` option of the subcommands whose result is a report.
pub(crate) type ReportFormat = OutputFormat<ReportChoice>;

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum ReportChoice {
    /// A summary for people
    Text,
    /// One JSON document for programs; `cachebench schema` prints its schema
    Json,
    /// The whole report without plots, for a ticket or a pull request
    Markdown,
}

impl ReportFormat {
    pub(crate) fn is_text(self) -> bool {
        matches!(self.output_format, ReportChoice::Text)
    }

    /// Prints `figures` as JSON, or else `report`. In the terminal, `written` follows it and says where the files are.
    ///
    /// # Errors
    ///
    /// When stdout is closed.
    pub(crate) fn print(
        self,
        figures: &impl Serialize,
        report: &Document,
        written: Option<String>,
    ) -> anyhow::Result<()> {
        let text = match self.output_format {
            ReportChoice::Json => return print_json(figures),
            ReportChoice::Markdown => document::markdown::render(report),
            ReportChoice::Text if !terminal::is_result_piped() => {
                document::terminal::render_for_screen(
                    report,
                    &written.unwrap_or_default(),
                    terminal::columns(),
                )
            }
            ReportChoice::Text => {
                let summary = document::terminal::render(report, terminal::columns());
                format!("{summary}\n\n{}", written.unwrap_or_default())
            }
        };
        Ok(terminal::result(text.trim_end())?)
    }
}

/// The options of the subcommands whose text has one screen by default.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct ScreenFormat {
    #[command(flatten)]
    format: ReportFormat,
    /// Print all steps, tables, expectations and warnings instead of one screen; CACHEBENCH_VERBOSE=1 does the same
    #[arg(long)]
    verbose: bool,
}

impl From<ReportFormat> for ScreenFormat {
    /// For a result that has no form for one screen.
    fn from(format: ReportFormat) -> Self {
        Self {
            format,
            verbose: true,
        }
    }
}

impl ScreenFormat {
    pub(crate) fn is_text(self) -> bool {
        self.format.is_text()
    }

    /// The same format for a result that has no form for one screen.
    pub(crate) fn whole(self) -> ReportFormat {
        self.format
    }

    pub(crate) fn is_verbose(self) -> bool {
        self.verbose
            || std::env::var_os("CACHEBENCH_VERBOSE")
                .is_some_and(|value| !value.is_empty() && value != "0")
    }

    /// Like [`ReportFormat::print`]. Of the files, one screen names only the `page`.
    pub(crate) fn print(
        self,
        figures: &impl Serialize,
        report: &Document,
        written: String,
        page: Option<&Path>,
    ) -> anyhow::Result<()> {
        if self.is_verbose() || !self.is_text() {
            return self.format.print(figures, report, Some(written));
        }
        let scrolls = !terminal::is_result_piped();
        let above = if scrolls && terminal::is_interactive() {
            terminal::noted_lines()
        } else {
            0
        };
        let screen = Screen {
            columns: terminal::columns(),
            lines: SCREEN_LINES.saturating_sub(above),
            scrolls,
        };
        let page = page.map_or("not written".to_owned(), |page| page.display().to_string());
        Ok(terminal::result(&one_screen::render(
            report, &page, screen,
        ))?)
    }
}

fn print_json(figures: &impl Serialize) -> anyhow::Result<()> {
    let text = serde_json::to_string_pretty(figures).map_err(|error| {
        anyhow::anyhow!(
            "cannot format the result as JSON: {error}; use --output-format text instead"
        )
    })?;
    Ok(terminal::result(&cachebench_support::mask::in_json(&text))?)
}
