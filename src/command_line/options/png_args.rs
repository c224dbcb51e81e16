//! `--png`: writes all plots of a report as PNG files.

use crate::command_line::terminal;
use cachebench_report::plot_files::Pngs;

#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct PngArgs {
    /// Also write every plot as a PNG file; the first plot is always written as answer.png
    #[arg(long)]
    png: bool,
}

impl PngArgs {
    pub(crate) fn wanted(self) -> Pngs {
        if self.png { Pngs::All } else { Pngs::Answer }
    }

    /// Warns if the option was given, for a command that writes no plots.
    pub(crate) fn ignore(self, why: &str) {
        if self.png {
            terminal::ignored("--png", why);
        }
    }
}
