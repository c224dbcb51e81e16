//! Plots the requests per hash slot over time as a heatmap, with the master of each slot range.

use std::collections::BTreeMap;

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::cluster_events::{self, Events};
use super::grid::Grid;
use super::labels;
use super::labels::{Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::slot_owners;
use super::slot_owners::SlotRange;
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use super::time_axis::LoadTime;
use super::time_rows::{draw_bands, key_of_phases, time_axis};
use super::time_scale::TimeScale;
use cachebench_model::plan::SLOTS;
use cachebench_model::recording::packed_columns::unpack_numbers;
use cachebench_model::recording::records::{
    ClusterLoad, HotSlot, Recording, Repetition, VariantRecord,
};
use cachebench_model::stats::format;

/// The shades of the heatmap. For each: the smallest number of requests as a multiple of the mean over all slots, the
/// colour, and the name in the legend.
const SHADES: [(f64, Ink, &str); 5] = [
    (8.0, Ink::Shade(0), "8 times the mean or more"),
    (3.0, Ink::Shade(1), "3 times or more"),
    (1.5, Ink::Shade(2), "1.5 times or more"),
    (0.5, Ink::Shade(3), "about the mean"),
    (0.0, Ink::Shade(4), "less"),
];
/// Maximum number of rectangles in the plot, which keeps the file below 100 kB. If there are more, adjacent time slices
/// or slot ranges are merged.
const RECTANGLES_MAX: usize = 700;
/// Number of slot ranges above which they are merged in pairs. With fewer ranges, time slices are merged instead.
const RANGES_MIN: usize = 32;
/// Maximum number of slot ranges for which lines between different masters are drawn. More lines would cover the plot.
const BORDERS_MAX: usize = 60;
/// Minimum height of a slot range, in pixels, for the name of its master.
const NAME_HEIGHT: f64 = 14.0;

/// A variant with the slot load of its first repetition.
struct Heat<'a> {
    variant: &'a VariantRecord,
    ink: Ink,
    repetition: &'a Repetition,
    load: &'a ClusterLoad,
    time: LoadTime,
    scale: TimeScale,
    matrix: Matrix,
    fields: Vec<Field>,
}

/// The number of requests by time slice and slot range.
#[derive(Debug, Clone, PartialEq)]
struct Matrix {
    /// Start and end of each time slice, in seconds since the start of the repetition.
    slices: Vec<(f64, f64)>,
    /// For each time slice, the number of requests to each slot range.
    rows: Vec<Vec<f64>>,
}

/// A rectangle of the heatmap with one shade. It covers half-open ranges of time slices and of slot ranges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Field {
    slices: (usize, usize),
    ranges: (usize, usize),
    shade: usize,
}

/// Draws the plot. Returns `None` if the target was not a cluster.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let variants = recording.variants.iter();
    let heats: Vec<Heat<'_>> = variants
        .filter_map(|variant| heat(recording, variant))
        .collect();
    if heats.is_empty() {
        return None;
    }
    let how_to_read = format!(
        "{}: the darker a range of slots, the more requests it got at that time, compared with the mean over all slots. The lines separate \
         the slots of different masters.{}",
        recording.first_plan().name,
        super::repetitions::of_the_first(recording)
    );
    Some(canvas::draw(
        "Requests by hash slot",
        &how_to_read,
        |canvas| lay_out(canvas, &heats),
    ))
}

fn lay_out(canvas: &mut Canvas, heats: &[Heat<'_>]) -> f64 {
    let entries = SHADES.map(|(_, ink, name)| Entry::new(ink, Swatch::Square, name));
    let mut top = labels::legend(canvas, 0.0, &entries);
    for heat in heats {
        top = heat.name_hottest(canvas, top, heats.len() > 1);
    }
    let times: Vec<&LoadTime> = heats.iter().map(|heat| &heat.time).collect();
    let (head_room, height) = match heats.len() {
        1 => (24.0, 280.0),
        _ => (44.0, 200.0),
    };
    let end = times.iter().map(|time| time.end()).fold(0.0, f64::max);
    let first = Grid::new(canvas, heats.len(), top, head_room, height).area(0);
    let top = key_of_phases(canvas, top, &times, first.width());
    let names = heats.iter().map(|heat| {
        cluster_events::label_height(
            &heat.panel(first, end),
            &heat.time,
            &Events::of(heat.repetition),
        )
    });
    let names = names.fold(0.0, f64::max);
    let grid = Grid::new(canvas, heats.len(), top, head_room + names, height);
    let labels = heats.iter().map(|heat| heat.variant.label.as_str());
    let labels = labels::fit_variant_names(labels, first.width());
    for (index, (heat, label)) in heats.iter().zip(&labels).enumerate() {
        let area = grid.area(index);
        heat.draw(canvas, &heat.panel(area, end), grid.is_leftmost(index));
        if heats.len() > 1 {
            labels::name_variant(
                canvas,
                (area.left, area.top - 28.0 - names),
                heat.ink,
                label,
            );
        }
    }
    draw_x_axis_name(canvas, &grid.whole(), "time under load (seconds)");
    draw_y_axis_name(canvas, &grid.whole(), "hash slot");
    grid.whole().below_axis()
}

/// Returns the vertical axis, with slot 0 at the top.
fn slot_axis() -> Axis {
    let ticks = [0_u16, 4096, 8192, 12_288, SLOTS];
    Axis {
        from: f64::from(SLOTS),
        to: 0.0,
        ticks: ticks.map(|slot| (f64::from(slot), slot.to_string())).into(),
    }
}

fn heat<'a>(recording: &Recording, variant: &'a VariantRecord) -> Option<Heat<'a>> {
    let repetition = variant.repetitions.first()?;
    let load = repetition
        .cluster
        .as_ref()
        .filter(|load| load.has_hash_slots())?;
    let (matrix, fields) =
        Matrix::of(load)?.fields_up_to(RECTANGLES_MAX / recording.variants.len());
    let time = LoadTime::of(&variant.repetitions)?;
    Some(Heat {
        variant,
        ink: Ink::of_variant(recording, variant),
        repetition,
        load,
        scale: TimeScale::real(recording, &time, [variant], 1),
        time,
        matrix,
        fields,
    })
}

impl Matrix {
    /// Reads the requests from the recording. Returns `None` if there are none, or if the data is corrupt.
    fn of(load: &ClusterLoad) -> Option<Self> {
        let ranges = u64::from(SLOTS).div_ceil(load.slots_per_range.max(1));
        let count = ranges * load.slices.len() as u64;
        let numbers = unpack_numbers(&load.requests_by_range, count).ok()?;
        let rows = numbers.chunks(usize::try_from(ranges).ok()?);
        let slices = load.slices.iter();
        (count > 0).then(|| Self {
            slices: slices
                .map(|slice| (slice.at_s, slice.at_s + slice.length_s))
                .collect(),
            rows: rows
                .map(|row| row.iter().map(|count| f64::from(*count)).collect())
                .collect(),
        })
    }

    /// Merges slot ranges and time slices until the heatmap consists of at most `most` rectangles.
    fn fields_up_to(mut self, most: usize) -> (Self, Vec<Field>) {
        loop {
            let fields = self.fields();
            if fields.len() <= most || self.slices.len() < 2 {
                return (self, fields);
            }
            if self.ranges() > RANGES_MIN {
                self.widen_ranges();
            } else {
                self.widen_slices();
            }
        }
    }

    fn ranges(&self) -> usize {
        self.rows.first().map_or(0, Vec::len)
    }

    fn widen_ranges(&mut self) {
        for row in &mut self.rows {
            *row = row.chunks(2).map(|pair| pair.iter().sum()).collect();
        }
    }

    fn widen_slices(&mut self) {
        let ends = |pair: &[(f64, f64)]| Some((pair.first()?.0, pair.last()?.1));
        self.slices = self.slices.chunks(2).filter_map(ends).collect();
        let sum = |pair: &[Vec<f64>]| match pair {
            [one, two] => one.iter().zip(two).map(|(a, b)| a + b).collect(),
            rest => rest.concat(),
        };
        self.rows = self.rows.chunks(2).map(sum).collect();
    }

    /// Returns the index in [`SHADES`] for each slot range and time slice, or `None` if it has no requests.
    fn shades(&self) -> Vec<Vec<Option<usize>>> {
        let fair = |row: &Vec<f64>| row.iter().sum::<f64>() / row.len().max(1) as f64;
        let shares: Vec<f64> = self.rows.iter().map(fair).collect();
        let shade = |range: usize, row: &Vec<f64>, fair: f64| {
            let count = row.get(range).copied().filter(|count| *count > 0.0)?;
            SHADES.iter().position(|(least, ..)| count / fair >= *least)
        };
        let of_range = |range| {
            let rows = self.rows.iter().zip(&shares);
            rows.map(|(row, fair)| shade(range, row, *fair)).collect()
        };
        (0..self.ranges()).map(of_range).collect()
    }

    /// Combines adjacent cells of the same shade into rectangles, first over time, then over slots.
    fn fields(&self) -> Vec<Field> {
        let mut closed: Vec<Field> = Vec::new();
        // The rectangles that may continue in the next slot range. The keys are their first and last time slice and
        // their shade.
        let mut open: BTreeMap<(usize, usize, usize), Field> = BTreeMap::new();
        for (range, shades) in self.shades().iter().enumerate() {
            let numbered: Vec<_> = shades.iter().copied().enumerate().collect();
            let mut next = BTreeMap::new();
            for run in numbered.chunk_by(|a, b| a.1 == b.1) {
                let (Some((first, Some(shade))), Some((last, _))) = (run.first(), run.last())
                else {
                    continue;
                };
                let key = (*first, *last, *shade);
                let field = open.remove(&key).map_or(
                    Field {
                        slices: (*first, last + 1),
                        ranges: (range, range + 1),
                        shade: *shade,
                    },
                    |field| Field {
                        ranges: (field.ranges.0, range + 1),
                        ..field
                    },
                );
                next.insert(key, field);
            }
            closed.extend(std::mem::replace(&mut open, next).into_values());
        }
        closed.extend(open.into_values());
        closed
    }
}

impl Heat<'_> {
    fn panel(&self, area: Rect, end: f64) -> Panel {
        Panel {
            x: time_axis(&self.time, end, area.width()),
            y: slot_axis(),
            area,
        }
    }

    /// Writes which hash slot got the largest share of a phase's requests. Returns the height at which the text ends.
    fn name_hottest(&self, canvas: &mut Canvas, top: f64, is_one_of_several: bool) -> f64 {
        let Some(hot) = self.hottest() else {
            return top;
        };
        let key = hot
            .key
            .as_ref()
            .map_or_else(String::new, |key| format!(" (hottest key {key})"));
        let phase = self.repetition.phases.get(hot.phase);
        let variant = match is_one_of_several {
            true => format!("{}: ", self.variant.label),
            false => String::new(),
        };
        let text = format!(
            "{variant}hottest slot {}{key}: {} of the requests in phase {}",
            hot.slot,
            format::percent(hot.requests as f64 / hot.of.max(1) as f64),
            phase.map_or("", |phase| phase.name.as_str()),
        );
        let room = canvas.right() - canvas.left() - 16.0;
        labels::marker(canvas, self.ink, (canvas.left() + 4.0, top + 8.0));
        let mut top = top;
        for line in text_width::wrap(&text, theme::BODY, room, 3) {
            canvas.text(Text::body(canvas.left() + 14.0, top + 8.0, line));
            top += 17.0;
        }
        top
    }

    fn hottest(&self) -> Option<&HotSlot> {
        let share = |hot: &HotSlot| hot.requests as f64 / hot.of.max(1) as f64;
        let slots = self.load.hottest.iter();
        slots.max_by(|a, b| share(a).total_cmp(&share(b)))
    }

    fn draw(&self, canvas: &mut Canvas, panel: &Panel, is_leftmost: bool) {
        draw_bands(canvas, panel, &self.time);
        panel.draw_x_ticks(canvas);
        if is_leftmost {
            panel.draw_y_ticks(canvas);
        }
        panel.draw_frame(canvas);
        canvas.read_time(&self.scale, panel.x.to);
        self.draw_fields(canvas, panel);
        cluster_events::draw(canvas, panel, &self.time, &Events::of(self.repetition));
        cluster_events::name_above(canvas, panel, &self.time, &Events::of(self.repetition));
        self.draw_masters(canvas, panel);
        if let Some(hot) = self.hottest() {
            let place = (panel.area.left, panel.y(f64::from(hot.slot) + 0.5));
            labels::marker(canvas, self.ink, place);
        }
    }

    fn draw_fields(&self, canvas: &mut Canvas, panel: &Panel) {
        let matrix = &self.matrix;
        let at = |moment_s| panel.x(self.time.at(self.repetition, moment_s));
        let slot = |range: usize| range * usize::from(SLOTS) / matrix.ranges().max(1);
        for Field {
            slices,
            ranges,
            shade,
        } in self.fields.iter().copied()
        {
            let begin = matrix.slices.get(slices.0).map_or(0.0, |slice| slice.0);
            let end = matrix.slices.get(slices.1 - 1).map_or(0.0, |slice| slice.1);
            let rect = Rect {
                left: at(begin),
                right: at(end),
                top: panel.y(slot(ranges.0) as f64),
                bottom: panel.y(slot(ranges.1) as f64),
            };
            let (_, ink, name) = SHADES.get(shade).copied().unwrap_or((0.0, Ink::Band, ""));
            canvas.rect(rect, ink, 1.0);
            let [from, to] =
                [begin, end].map(|at_s| self.time.say(self.time.at(self.repetition, at_s)));
            let title = format!(
                "slots {} to {}, {from} to {to}",
                slot(ranges.0),
                slot(ranges.1).saturating_sub(1)
            );
            canvas.read_spot(ink, rect, &title, &[("requests", name.to_owned())]);
        }
    }

    /// Draws lines between the slots of different masters. At the left and right edge, also writes which master each
    /// slot range had at the start and at the end.
    fn draw_masters(&self, canvas: &mut Canvas, panel: &Panel) {
        let periods = slot_owners::periods(self.load);
        let x = |moment_s: f64| panel.x(self.time.at(self.repetition, moment_s));
        for (place, period) in periods.iter().enumerate() {
            let next = periods.get(place + 1);
            let (left, right) = (
                x(period.from_s),
                next.map_or(panel.x(self.time.end()), |next| x(next.from_s)),
            );
            if period.slot_ranges.len() > BORDERS_MAX {
                continue;
            }
            for run in period.slot_ranges.iter().skip(1) {
                let y = panel.y(f64::from(run.first));
                canvas.line(vec![(left, y), (right, y)], Stroke::new(Ink::Text, 1.2));
            }
        }
        for change in self.load.owners.iter().take(BORDERS_MAX) {
            let is_first = periods
                .first()
                .is_some_and(|first| change.at_s <= first.from_s);
            if !is_first {
                let (x, top) = (x(change.at_s), panel.y(f64::from(change.first)));
                let bottom = panel.y(f64::from(change.last) + 1.0);
                canvas.line(vec![(x, top), (x, bottom)], Stroke::new(Ink::Text, 1.2));
            }
        }
        let (first, last) = (periods.first(), periods.last());
        if periods.len() > 1 {
            let runs = first.map_or(&[][..], |first| &first.slot_ranges);
            self.name_masters(canvas, panel, runs, Align::Start);
        }
        let runs = last.map_or(&[][..], |last| &last.slot_ranges);
        self.name_masters(canvas, panel, runs, Align::End);
    }

    fn name_masters(&self, canvas: &mut Canvas, panel: &Panel, runs: &[SlotRange], align: Align) {
        let room = panel.area.width() / 2.0 - 16.0;
        for run in runs {
            let (top, bottom) = (
                panel.y(f64::from(run.first)),
                panel.y(f64::from(run.last) + 1.0),
            );
            let Some(name) = self.load.nodes.get(run.node) else {
                continue;
            };
            if bottom - top < NAME_HEIGHT {
                continue;
            }
            let name = text_width::truncate(name, theme::SMALL, room);
            let width = text_width::width(&name, theme::SMALL) + 8.0;
            let (left, x) = match align {
                Align::End => (panel.area.right - width - 6.0, panel.area.right - 10.0),
                _ => (panel.area.left + 6.0, panel.area.left + 10.0),
            };
            let y = f64::midpoint(top, bottom);
            let ground = Rect::strip((left, left + width), y, 7.0);
            canvas.rect(ground, Ink::Paper, 0.85);
            canvas.text(Text::small(x, y, name).align(align));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matrix(rows: &[&[f64]]) -> Matrix {
        Matrix {
            slices: (0..rows.len())
                .map(|at| (at as f64, at as f64 + 1.0))
                .collect(),
            rows: rows.iter().map(|row| row.to_vec()).collect(),
        }
    }

    #[test]
    fn adjacent_variants_of_one_shade_are_merged() {
        let even = matrix(&[&[5.0, 5.0, 5.0, 5.0], &[9.0, 9.0, 9.0, 9.0]]);
        let whole = Field {
            slices: (0, 2),
            ranges: (0, 4),
            shade: 3,
        };
        assert_eq!(even.fields(), [whole]);
        let hot = matrix(&[&[4.0, 0.0, 0.0, 0.0], &[1.0, 1.0, 1.0, 1.0]]);
        let shades: Vec<_> = hot.fields().iter().map(|field| field.shade).collect();
        assert_eq!(shades.len(), 2);
        let (matrix, _) = hot.fields_up_to(1);
        assert_eq!(
            matrix.slices,
            [(0.0, 2.0)],
            "the two time slices are merged"
        );
    }
}
