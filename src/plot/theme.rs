//! Colours, sizes and distances of all plots.
//!
//! A colour means one thing on a page. The colours of [`Ink::Series`] tell variants apart, red marks failures, and everything
//! else is grey. The first five are by Okabe and Ito ("Color Universal Design", 2008), who chose them so that people with any
//! common colour blindness can distinguish them. Each SVG contains a style sheet that replaces each colour with a dark variant
//! if the reader's system uses a dark theme.

use std::fmt::Write as _;

use cachebench_model::recording::records::{Recording, VariantRecord};

/// Width of a plot in pixels.
pub(super) const WIDTH: f64 = 900.0;
/// Distance in pixels from the edges of the plot to its contents.
pub(super) const MARGIN: f64 = 20.0;
/// The same two distances in the layout for a phone.
pub(super) const NARROW_WIDTH: f64 = 356.0;
pub(super) const NARROW_MARGIN: f64 = 7.0;
/// Width in pixels of the axis name and the tick labels at the left of a panel.
pub(super) const AXIS_ROOM: f64 = 64.0;
/// Height in pixels of the tick labels below a panel.
pub(super) const TICK_ROOM: f64 = 20.0;
/// Height in pixels of the axis name below the tick labels.
pub(super) const NAME_ROOM: f64 = 20.0;
/// Horizontal distance between panels in pixels.
pub(super) const GAP: f64 = 32.0;

/// Font size in pixels of a plot's title.
pub(super) const TITLE: f64 = 18.0;
/// Font size in pixels of explanations, axis names and line labels.
pub(super) const BODY: f64 = 12.0;
/// Font size in pixels of tick labels and notes inside a panel.
pub(super) const SMALL: f64 = 11.0;

/// How much wider bold letters are than regular ones.
pub(super) const BOLD_WIDTH: f64 = 1.12;

/// Width in pixels of a line that shows data.
pub(super) const LINE: f64 = 2.0;
/// Length in pixels of a dash, and of the gap after it.
pub(super) const DASH: f64 = 5.0;
/// Opacity of the band between the minimum and the maximum over repetitions.
pub(super) const SPREAD: f64 = 0.16;

/// A colour by its purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ink {
    /// The colour of the background.
    Paper,
    /// The colour of titles and labels.
    Text,
    /// The colour of explanations and tick labels.
    Muted,
    /// The colour of grid lines.
    Grid,
    /// The colour of axes.
    Axis,
    /// The colour that shades every second phase, and areas of accepted or negligible changes.
    Band,
    /// The colour of failures, and of values that miss a goal.
    Bad,
    /// The colour of limits, such as `maxmemory`.
    Limit,
    /// One of [`SHADES`] greys for data that is no variant. The first is the strongest.
    Shade(usize),
    /// The colour of the data series with this number.
    Series(usize),
}

/// Number of series with distinguishable colours.
pub(super) const SERIES: usize = 7;
/// Number of greys for data.
pub(super) const SHADES: usize = 5;

/// A colour for light themes and its counterpart for dark themes. The light colours must be unique, because the style sheet and
/// the script of a page select elements by them.
type Colours = (&'static str, &'static str);

const SURFACES: [Colours; 8] = [
    ("#FFFFFF", "#171A1F"),
    ("#222222", "#E8E8E8"),
    ("#666666", "#A3A8AF"),
    ("#E4E6E9", "#30353D"),
    ("#8A8F96", "#7C828B"),
    ("#F1F3F5", "#21252C"),
    ("#C8281E", "#FF7A70"),
    ("#30343A", "#D8DADD"),
];

const GREYS: [Colours; SHADES] = [
    ("#3A4656", "#D3DBE6"),
    ("#66758A", "#9CA9BB"),
    ("#96A3B5", "#6E7B8E"),
    ("#BDC6D2", "#4D5868"),
    ("#D9DEE6", "#363E4A"),
];

const PALETTE: [Colours; SERIES] = [
    ("#0072B2", "#4FA3E0"),
    ("#E69F00", "#F2B632"),
    ("#009E73", "#2BC298"),
    ("#CC79A7", "#E39BC3"),
    ("#56B4E9", "#9AD6FF"),
    ("#6B3FA0", "#A98AE0"),
    ("#8C6239", "#C49A6C"),
];

impl Ink {
    /// Returns the colour that a variant has in all plots of a recording. More variants than colours are all grey.
    pub(super) fn of_variant(recording: &Recording, variant: &VariantRecord) -> Self {
        let mut variants = recording.variants.iter();
        match variants.position(|one| std::ptr::eq(one, variant)) {
            Some(index) if recording.variants.len() <= SERIES => Self::Series(index),
            _ => Self::Shade(0),
        }
    }

    /// Returns the colour for a white background, as `#RRGGBB`.
    pub(super) fn colour(self) -> &'static str {
        let [paper, text, muted, grid, axis, band, bad, limit] = SURFACES;
        let (light, _) = match self {
            Self::Paper => paper,
            Self::Text => text,
            Self::Muted => muted,
            Self::Grid => grid,
            Self::Axis => axis,
            Self::Band => band,
            Self::Bad => bad,
            Self::Limit => limit,
            Self::Shade(number) => GREYS.get(number % SHADES).copied().unwrap_or(text),
            Self::Series(number) => PALETTE.get(number % SERIES).copied().unwrap_or(text),
        };
        light
    }
}

fn all_colours() -> impl Iterator<Item = &'static Colours> {
    SURFACES.iter().chain(&GREYS).chain(&PALETTE)
}

/// Returns the style sheet of a plot, with round line joins and the colours for dark themes.
pub fn style_sheet() -> String {
    let mut sheet = String::from(
        "polyline{stroke-linejoin:round;stroke-linecap:round}@media screen and (prefers-color-scheme:dark){",
    );
    for (light, dark) in all_colours() {
        // Writing to a `String` cannot fail, so the result is ignored.
        let _ = write!(
            sheet,
            "[fill=\"{light}\"]{{fill:{dark}}}[stroke=\"{light}\"]{{stroke:{dark}}}"
        );
    }
    sheet.push('}');
    sheet
}

/// Returns the colours of the series as CSS properties, starting with `--series-0`, for light and dark themes.
pub(super) fn properties() -> String {
    let (mut light, mut dark) = (String::new(), String::new());
    for (series, (colour, twin)) in PALETTE.iter().enumerate() {
        // Writing to a `String` cannot fail, so the result is ignored.
        let _ = write!(light, "--series-{series}:{colour};");
        let _ = write!(dark, "--series-{series}:{twin};");
    }
    format!(":root{{{light}}}@media screen and (prefers-color-scheme:dark){{:root{{{dark}}}}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_light_colours_are_unique() {
        let mut lights: Vec<_> = all_colours().map(|(light, _)| *light).collect();
        lights.sort_unstable();
        lights.dedup();
        assert_eq!(lights.len(), all_colours().count());
    }
}
