//! Draws the plots of the page of `cachebench plan`.
//!
//! Each plot has a file of its own. [`words`] names orders, assumptions and parts of memory, [`selection`] chooses the orders
//! that are shown, `goal` draws the goal of the order, `curves` interpolates hit ratios, and `free_place` writes labels where
//! they overlap no others.

mod assumptions;
mod curves;
mod goal;
mod hit_ratio_by_memory;
mod hit_ratio_by_price;
mod node_loss;
mod node_memory;
pub mod over_time;
pub mod policies;
pub mod selection;
mod self_test;
mod start;
#[cfg(test)]
mod tests;

use super::Plot;
use super::canvas::PlotError;
use crate::svg::Svg;
use cachebench_sizing::answer::Answer;
use cachebench_sizing::details::{Details, Mismatch};
use cachebench_sizing::words;

pub use node_loss::limit;

/// Draws a plot, or returns `None` if the answer has no data for it.
type Draw = fn(&Answer) -> Result<Option<Svg>, PlotError>;

/// The plots that follow the hit ratio by memory, in the order in which the page shows them.
const PLOTS: [(&str, Draw); 5] = [
    ("hit_ratio_by_price", hit_ratio_by_price::draw),
    ("assumptions", assumptions::draw),
    ("node_loss", node_loss::draw),
    ("node_memory", node_memory::draw),
    ("self_test", self_test::draw),
];

/// Draws every plot for which `answer` has data.
///
/// # Errors
/// When an SVG cannot be written, which would be a bug.
pub fn all(answer: &Answer) -> Result<Vec<Plot>, PlotError> {
    with_details(answer, &Details::default())
}

pub fn with_details(answer: &Answer, details: &Details) -> Result<Vec<Plot>, PlotError> {
    let mut plots = Vec::new();
    if let Some(start) = &details.start
        && !details.lacks_reads
        && (start.peak_per_s >= NEGLIGIBLE_PER_S || limit(answer).is_some())
    {
        plots.push(Plot::new(START_PLOT, start::draw(answer, start)));
    }
    let name = MEMORY_PLOT;
    plots.extend(hit_ratio_by_memory::draw(answer, details)?.map(|svg| Plot { name, svg }));
    for (name, draw) in PLOTS {
        if let Some(svg) = draw(answer)? {
            plots.push(Plot { name, svg });
        }
    }
    Ok(plots)
}

/// Draws the curve of a model with today's server, which is not on it.
pub fn of_mismatch(mismatch: &Mismatch) -> Vec<Plot> {
    let name = MISMATCH_PLOT;
    Vec::from_iter(hit_ratio_by_memory::draw_mismatch(mismatch).map(|svg| Plot { name, svg }))
}

/// No database notices fewer queries than this.
pub const NEGLIGIBLE_PER_S: f64 = 0.01;
pub const START_PLOT: &str = "start";
const MEMORY_PLOT: &str = "hit_ratio_by_memory";
const MISMATCH_PLOT: &str = "today";

/// Whether the report of any plan can have a plot with this name.
pub fn is_plot_name(name: &str) -> bool {
    [START_PLOT, MEMORY_PLOT, MISMATCH_PLOT].contains(&name)
        || PLOTS.iter().any(|(known, _)| *known == name)
}
