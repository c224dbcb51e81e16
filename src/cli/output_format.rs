//! `--output-format`: prints a result as text, or as one JSON document.

use serde::Serialize;

use super::terminal;

/// The `--output-format` option, shared by the subcommands that print a result.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(super) struct Format {
    /// Format of the result on stdout
    #[arg(long, value_enum, default_value = "text", value_name = "FORMAT")]
    output_format: Choice,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Choice {
    /// A summary for people
    Text,
    /// One JSON document for programs; `cachebench schema` prints its schema
    Json,
}

impl Format {
    pub(super) fn is_json(self) -> bool {
        self.output_format == Choice::Json
    }

    /// Prints `figures` as one JSON document.
    ///
    /// # Errors
    ///
    /// When stdout is closed.
    pub(super) fn print(self, figures: &impl Serialize) -> anyhow::Result<()> {
        let text = serde_json::to_string_pretty(figures).map_err(|error| {
            anyhow::anyhow!(
                "cannot format the result as JSON: {error}; use --output-format text instead"
            )
        })?;
        Ok(terminal::result(&crate::mask::in_json(&text))?)
    }
}
