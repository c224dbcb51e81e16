//! Plots a few metrics of every variant as bars.

use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::cited::{self, Cited};
use super::labels;
use super::theme::{self, Ink};
use super::variant_rows::VariantRows;
use crate::svg::Svg;
use cachebench_model::plan::metric::Topic;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::Summary;

/// Opacity of bars that differ only by noise.
const NOISE: f64 = 0.35;
/// Width in pixels of the value behind the longest bar.
const VALUE_ROOM: f64 = 66.0;

/// A metric with its value for each variant.
struct Bars<'a> {
    metric: &'a Cited<'a>,
    values: Vec<Option<Summary>>,
}

/// Draws the first of the named `metrics` in which the variants differ, or which no other plot shows. Returns `None` if there is none.
pub fn draw(recording: &Recording, metrics: &[Cited<'_>]) -> Option<Svg> {
    let metrics = cited::panels(metrics.iter().filter(|metric| {
        has_no_other_plot(metric.selector.definition().topic)
            || Bars::of(recording, metric).differs()
    }));
    let panels: Vec<Bars<'_>> = metrics
        .iter()
        .map(|metric| Bars::of(recording, metric))
        .collect();
    let repeats = match recording.is_repeated() {
        true => " The thin lines show the range over all repetitions.",
        false => "",
    };
    let how_to_read = format!(
        "{}: bars with the same unit have the same scale.{repeats}{}",
        recording.first_plan().name,
        cited::noise_note(&metrics)
    );
    (!panels.is_empty()).then(|| {
        canvas::draw("Results by variant", &how_to_read, |canvas| {
            let sheet = VariantRows::new(canvas, recording, panels.len());
            for (index, bars) in panels.iter().enumerate() {
                let area = sheet.begin_panel(canvas, index, &bars.metric.title);
                let alike = panels
                    .iter()
                    .filter(|other| other.metric.unit() == bars.metric.unit());
                bars.draw(
                    canvas,
                    &sheet,
                    area,
                    alike.map(Bars::largest).fold(0.0, f64::max),
                );
            }
            let bottom = sheet.bottom() - theme::TICK_ROOM;
            cited::goal_entry(&metrics)
                .map_or(bottom, |goal| labels::legend(canvas, bottom, &[goal]))
        })
    })
}

pub fn has_no_other_plot(topic: Topic) -> bool {
    matches!(topic, Topic::Length | Topic::Checks)
}

impl<'a> Bars<'a> {
    fn of(recording: &Recording, metric: &'a Cited<'a>) -> Self {
        let values = recording
            .variants
            .iter()
            .map(|variant| metric.selector.summary(variant));
        Self {
            metric,
            values: values.collect(),
        }
    }

    fn differs(&self) -> bool {
        let means = || self.values.iter().map(|one| one.map(|one| one.mean));
        means().zip(means().skip(1)).any(|(a, b)| a != b)
    }

    fn largest(&self) -> f64 {
        let ends = self
            .values
            .iter()
            .flatten()
            .flat_map(|one| [one.mean, one.max]);
        // A share that stands alone needs the whole to be compared with.
        let is_lone_share =
            self.values.len() == 1 && self.metric.unit() == cachebench_model::plan::Unit::Share;
        ends.chain(self.metric.goal)
            .chain(is_lone_share.then_some(1.0))
            .filter(|end| end.is_finite())
            .fold(f64::MIN_POSITIVE, f64::max)
    }

    /// `largest` is the value of a bar of full length.
    fn draw(&self, canvas: &mut Canvas, sheet: &VariantRows<'_>, area: Rect, largest: f64) {
        let opacity = if self.metric.is_noise { NOISE } else { 1.0 };
        let x = |value: f64| {
            area.left + (value / largest).clamp(0.0, 1.0) * (area.width() - VALUE_ROOM)
        };
        canvas.zone(area);
        canvas.vertical(area.left, area, Stroke::new(Ink::Axis, 1.0));
        for ((variant, ink, row), value) in sheet.rows(area).zip(&self.values) {
            let Some(value) = value else { continue };
            let (y, say) = (f64::midpoint(row.top, row.bottom), |value| {
                self.metric.unit().format(value)
            });
            // A bar of any length would read as a time.
            if value.mean.is_infinite() {
                canvas.text(
                    Text::body(area.left + 6.0, y, say(value.mean))
                        .ink(Ink::Bad)
                        .bold(),
                );
                canvas.read_spot(
                    ink,
                    row,
                    &variant.label,
                    &[(&self.metric.title, say(value.mean))],
                );
                continue;
            }
            let half = row.height() * 0.32;
            canvas.rect(
                Rect::strip((row.left, x(value.mean)), y, half),
                ink,
                opacity,
            );
            let mut values = vec![(self.metric.title.as_str(), say(value.mean))];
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
            let mut text = Text::body(end, y, say(value.mean));
            // The line of the goal must not cross the figure.
            if let Some(goal) = self.metric.goal.map(x)
                && (end - 6.0..text.ends().1).contains(&goal)
            {
                text.at.0 = goal + 6.0;
            }
            canvas.text(text);
            canvas.read_spot(ink, row, &variant.label, &values);
        }
        if let Some(goal) = self.metric.goal.map(x) {
            canvas.vertical(goal, area, cited::goal_stroke());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::canvas::Shape;
    use cachebench_model::plan::metric::RunMeasure;
    use cachebench_model::recording::{fixture, metric::Selector};

    #[test]
    fn panels_of_one_unit_share_a_scale_that_includes_the_goal() {
        let recording = fixture::lru_flood();
        let plain = Cited::new("read", Selector::Run(RunMeasure::GroupSurvival(0)));
        let with_goal = Cited {
            goal: Some(2.0),
            ..plain.clone()
        };
        let svg = draw(&recording, &[plain, with_goal]).unwrap();
        let widths = svg
            .picture
            .as_ref()
            .unwrap()
            .shapes
            .iter()
            .filter_map(|shape| match shape {
                Shape::Box(bar, Ink::Series(0), _) => Some(bar.width()),
                _ => None,
            });
        let widths: Vec<f64> = widths.collect();
        assert!((widths[0] - widths[1]).abs() < 1e-6, "{widths:?}");
        assert!(svg.contains("goal: 200%"));
        crate::svg_checks::check_layouts("bars", &svg);
    }

    #[test]
    fn never_gets_no_bar() {
        let recording = fixture::lru_flood();
        let metric = Cited::new("read", Selector::Run(RunMeasure::GroupSurvival(0)));
        let count_bars = |mean| {
            let mut bars = Bars::of(&recording, &metric);
            bars.values[0].as_mut().unwrap().mean = mean;
            let svg = canvas::draw("", "", |canvas| {
                let sheet = VariantRows::new(canvas, &recording, 1);
                let area = sheet.begin_panel(canvas, 0, "");
                bars.draw(canvas, &sheet, area, 1.0);
                sheet.bottom()
            });
            let shapes = &svg.picture.as_ref().unwrap().shapes;
            shapes
                .iter()
                .filter(|shape| matches!(shape, Shape::Box(_, Ink::Series(0), _)))
                .count()
        };
        assert_eq!([0.5, f64::INFINITY].map(count_bars), [1, 0]);
    }
}
