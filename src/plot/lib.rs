//! Draws plots of a recording as SVG and PNG. The same recording always gives the same plots.
//!
//! Each plot has a file of its own; [`all`] draws those of a report, and [`plan`] those of `cachebench plan`. [`theme`] defines colours and sizes, `canvas`
//! collects shapes, `readings` the values for the pointer, `svg` writes both, `png` paints the shapes, `panel` and `axis` draw axes,
//! `labels` names lines, and `mean_and_band` combines repetitions.

pub mod ab_pairs;
mod application;
mod axis;
pub mod banner;
pub mod baseline_changes;
mod cache_time;
mod canvas;
pub mod cited;
mod clients;
mod cluster_events;
mod delivery_percentiles;
mod errors;
mod eviction_age;
mod exact_lru;
mod free_place;
mod grid;
pub mod hit_ratio_by_size;
mod knee;
mod labels;
pub mod latency_by_throughput;
mod latency_heatmap;
mod latency_percentiles;
mod mean_and_band;
pub mod memory;
pub mod memory_account;
pub mod miss_reductions;
pub mod moment;
mod node_load;
mod node_shares;
mod panel;
pub mod plan;
mod png;
mod readings;
mod repetitions;
mod search;
mod slot_heatmap;
mod slot_owners;
mod stalls;
mod survival_by_insertion;
mod survival_by_last_access;
mod survival_by_popularity;
mod survival_curve;
mod svg;
#[cfg(any(test, feature = "fixtures"))]
#[allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "only tests use it"
)]
pub mod svg_checks;
pub mod test_changes;
#[cfg(test)]
mod tests;
mod text_width;
mod theme;
mod time_axis;
mod time_rows;
mod time_scale;
mod timeline;
pub mod trace_profile;
pub mod trend;
pub mod variant_bars;
pub mod variant_curves;
mod variant_differences;
mod variant_rows;

pub use canvas::PlotError;
pub use svg::Svg;
pub use theme::style_sheet;

use cachebench_model::recording::records::Recording;

/// A finished plot.
#[derive(Debug, Clone, PartialEq)]
pub struct Plot {
    /// The file name of the plot without its extension, for example `timeline`.
    pub name: &'static str,
    /// The plot as an SVG document.
    pub svg: Svg,
}

impl Plot {
    fn new(name: &'static str, svg: Svg) -> Self {
        Self { name, svg }
    }
}

/// Draws a plot, or returns `None` if the recording has no data for it.
type Draw = fn(&Recording) -> Option<Svg>;

/// All plots in the order in which a report shows them.
const PLOTS: [(&str, Draw); 21] = [
    ("application", application::draw),
    ("clients", clients::draw),
    ("hit_ratio_by_size", hit_ratio_by_size::draw),
    ("survival_by_insertion", survival_by_insertion::draw),
    ("survival_by_last_access", survival_by_last_access::draw),
    ("survival_by_popularity", survival_by_popularity::draw),
    ("eviction_age", eviction_age::draw),
    ("differences", variant_differences::draw),
    ("search", search::draw),
    ("knee", knee::draw),
    ("delivery_by_percentile", delivery_percentiles::draw),
    ("latency_by_percentile", latency_percentiles::draw),
    ("latency_over_time", latency_heatmap::draw),
    ("cache_timeline", cache_time::draw),
    ("timeline", timeline::draw),
    ("errors", errors::draw),
    ("node_shares", node_shares::draw),
    ("node_load", node_load::draw),
    ("slot_heat", slot_heatmap::draw),
    ("memory", memory::draw),
    ("resident_memory", memory::draw_resident),
];

/// The names of all plots that [`all`] can draw.
pub fn names() -> impl Iterator<Item = &'static str> {
    PLOTS.iter().map(|(name, _)| *name)
}

/// Draws every plot for which `recording` has data.
pub fn all(recording: &Recording) -> Vec<Plot> {
    let drawn = PLOTS
        .into_iter()
        .filter_map(|(name, draw)| Some(Plot::new(name, draw(recording)?)));
    drawn.collect()
}

/// Returns the colours of the series as CSS properties `--series-0`, `--series-1` and so on.
#[must_use]
pub fn colours() -> String {
    theme::properties()
}
