//! Marks the stalls of the servers in a panel over time, and writes their causes.

use std::ops::Range;

use super::canvas::{Canvas, Text};
use super::labels::{Entry, Swatch};
use super::panel::Panel;
use super::text_width;
use super::theme::{self, Ink};
use super::time_axis::LoadTime;
use cachebench_model::recording::records::{Repetition, VariantRecord};
use cachebench_model::recording::stalls::Stall;

const OPACITY: f64 = 0.25;
/// In pixels, so that a short stall in a long run shows.
const WIDTH_MIN: f64 = 2.0;
const LABEL_GAP: f64 = 4.0;

fn stalls(variant: &VariantRecord) -> impl Iterator<Item = (&Repetition, &Stall)> {
    variant.repetitions.iter().flat_map(|repetition| {
        let stalls = repetition
            .phases
            .iter()
            .flat_map(|phase| phase.listed_stalls());
        stalls
            .filter(|stall| !stall.is_own())
            .map(move |stall| (repetition, stall))
    })
}

pub(super) fn has_any(variant: &VariantRecord) -> bool {
    stalls(variant).next().is_some()
}

pub(super) fn entries<'a>(mut variants: impl Iterator<Item = &'a VariantRecord>) -> Option<Entry> {
    variants
        .any(has_any)
        .then(|| Entry::new(Ink::Bad, Swatch::Square, "stall"))
}

pub(super) fn draw_bands(
    canvas: &mut Canvas,
    panel: &Panel,
    time: &LoadTime,
    variant: &VariantRecord,
) {
    for (repetition, stall) in stalls(variant) {
        let [left, right] =
            [stall.at_s, stall.ended_s].map(|moment_s| panel.x(time.at(repetition, moment_s)));
        let band = panel.area.with_x(left, right.max(left + WIDTH_MIN));
        canvas.rect(band, Ink::Bad, OPACITY);
    }
}

/// Longer stalls get their labels first, and a label without room is left out.
pub(super) fn draw_causes(
    canvas: &mut Canvas,
    panel: &Panel,
    time: &LoadTime,
    variant: &VariantRecord,
) {
    let mut stalls: Vec<_> = stalls(variant).collect();
    stalls.sort_by(|(_, a), (_, b)| b.length_s.total_cmp(&a.length_s));
    let mut taken: Vec<Range<f64>> = Vec::new();
    for (repetition, stall) in stalls {
        let label = text_width::truncate(
            &stall.blame.told(),
            theme::SMALL,
            panel.area.width() - 2.0 * LABEL_GAP,
        );
        let width = text_width::width(&label, theme::SMALL) + LABEL_GAP;
        let left =
            (panel.x(time.at(repetition, stall.at_s)) + LABEL_GAP).min(panel.area.right - width);
        if taken
            .iter()
            .all(|other| other.end < left || left + width < other.start)
        {
            taken.push(left..left + width);
            canvas.text(Text::small(left, panel.area.top + 12.0, label));
        }
    }
}
