//! Plots a few metrics of every variant as bars.

use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::theme::{self, Ink};
use super::variant_rows::VariantRows;
use crate::svg::Svg;
use cachebench_model::plan::Unit;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::Summary;

const PANELS_MAX: usize = 3;
/// Width in pixels of the value behind the longest bar.
const VALUE_ROOM: f64 = 66.0;

/// A metric with its value for each variant.
struct Bars<'a> {
    name: &'a str,
    unit: Unit,
    values: Vec<Option<Summary>>,
}

/// Draws the first of the named `metrics` in which the variants differ. Returns `None` if there is none.
pub fn draw(recording: &Recording, metrics: &[(String, Selector<'_>)]) -> Option<Svg> {
    let panels = metrics.iter().map(|(name, selector)| Bars {
        name,
        unit: selector.definition().unit,
        values: recording
            .variants
            .iter()
            .map(|variant| selector.summary(variant))
            .collect(),
    });
    let panels: Vec<Bars<'_>> = panels.filter(Bars::differs).take(PANELS_MAX).collect();
    let repeats = match super::repetitions::is_repeated(recording) {
        true => " The thin lines show the range over all repetitions.",
        false => "",
    };
    let how_to_read = format!("{}: each bar is one variant.{repeats}", recording.plan.name);
    (!panels.is_empty()).then(|| {
        canvas::draw("Results by variant", &how_to_read, |canvas| {
            let sheet = VariantRows::new(canvas, recording, panels.len());
            for (index, bars) in panels.iter().enumerate() {
                let area = sheet.begin_panel(canvas, index, bars.name);
                bars.draw(canvas, &sheet, area);
            }
            sheet.bottom() - theme::TICK_ROOM
        })
    })
}

impl Bars<'_> {
    fn differs(&self) -> bool {
        let means = || self.values.iter().map(|one| one.map(|one| one.mean));
        means().zip(means().skip(1)).any(|(a, b)| a != b)
    }

    fn draw(&self, canvas: &mut Canvas, sheet: &VariantRows<'_>, area: Rect) {
        let ends = self
            .values
            .iter()
            .flatten()
            .flat_map(|one| [one.mean, one.max]);
        let largest = ends
            .filter(|end| end.is_finite())
            .fold(f64::MIN_POSITIVE, f64::max);
        let x = |value: f64| {
            area.left + (value / largest).clamp(0.0, 1.0) * (area.width() - VALUE_ROOM)
        };
        canvas.zone(area);
        canvas.line(
            vec![(area.left, area.top), (area.left, area.bottom)],
            Stroke::new(Ink::Axis, 1.0),
        );
        for ((variant, ink, row), value) in sheet.rows(area).zip(&self.values) {
            let Some(value) = value else { continue };
            let (y, say) = (f64::midpoint(row.top, row.bottom), |value| {
                self.unit.format(value)
            });
            let half = row.height() * 0.32;
            canvas.rect(
                Rect {
                    top: y - half,
                    right: x(value.mean),
                    bottom: y + half,
                    ..row
                },
                ink,
                1.0,
            );
            let mut values = vec![(self.name, say(value.mean))];
            if value.max > value.min {
                canvas.line(
                    vec![(x(value.min), y), (x(value.max), y)],
                    Stroke::new(Ink::Text, 1.0),
                );
                values.push((
                    "repetitions",
                    format!("{} to {}", say(value.min), say(value.max)),
                ));
            }
            let end = x(value.max.max(value.mean)) + 6.0;
            canvas.text(Text::new(end, y, say(value.mean), theme::BODY, Ink::Text));
            canvas.read_spot(ink, row, &variant.label, &values);
        }
    }
}
