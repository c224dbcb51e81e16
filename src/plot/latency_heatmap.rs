//! Plots the latency distribution over time as a heatmap, with the 99th percentile as a line.

use std::collections::{BTreeMap, BTreeSet};

use super::canvas::{self, Canvas, Rect, Stroke};
use super::grid::Grid;
use super::labels;
use super::labels::{Entry, Swatch};
use super::latency_percentiles::latency_axis;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::stalls;
use super::svg::Svg;
use super::theme::Ink;
use super::time_axis::LoadTime;
use super::time_rows::{draw_bands, key_of_phases, time_axis};
use super::time_scale::TimeScale;
use cachebench_model::recording::latency::quarter_s;
use cachebench_model::recording::records::{Interval, Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// Number of time slices in a heatmap over the full width of the plot. If several panels share a row, they divide this
/// number.
const SLICES: usize = 120;
/// The latency up to which the heatmap is drawn: 2^38 ns (275 s), as the number of a latency range. Four ranges cover a
/// factor of two.
const QUARTER_MAX: u16 = 4 * 38;

/// The shades of the heatmap. For each: the smallest share of the requests in a time slice, the colour, and the name
/// in the legend.
const SHADES: [(f64, Ink, &str); 4] = [
    (0.1, Ink::Shade(1), "10% of the requests or more"),
    (0.01, Ink::Shade(2), "1% or more"),
    (0.001, Ink::Shade(3), "0.1% or more"),
    (0.0, Ink::Shade(4), "less"),
];

/// A variant with its latencies per time slice.
struct Heat<'a> {
    variant: &'a VariantRecord,
    ink: Ink,
    time: LoadTime,
    scale: TimeScale,
    slices: Vec<TimeSlice>,
}

/// The latencies of the requests in a time slice, over all repetitions.
#[derive(Debug, Clone, Default)]
struct TimeSlice {
    /// Number of requests by latency. The keys are the numbers of latency ranges, of which four cover a factor of two.
    counts: BTreeMap<u16, f64>,
    /// Sum of the 99th percentiles, each weighted by its number of requests, and the sum of these weights.
    p99: (f64, f64),
}

/// Draws the plot. Returns `None` if the recording has no latencies over time.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let slices = SLICES / recording.variants.len().clamp(1, 3);
    let variants = recording.variants.iter();
    let heats: Vec<Heat<'_>> = variants
        .filter_map(|variant| heat(recording, variant, slices))
        .collect();
    let range = range(&heats)?;
    let how_to_read = format!(
        "{}: each column shows how the latencies of the requests at that time were distributed; the line is the 99th percentile. A tall \
         column means that some requests took much longer than others, for example because the server was blocked.",
        recording.first_plan().name
    );
    Some(canvas::draw("Latency over time", &how_to_read, |canvas| {
        lay_out(canvas, &heats, range)
    }))
}

fn lay_out(canvas: &mut Canvas, heats: &[Heat<'_>], range: (f64, f64)) -> f64 {
    let top = labels::legend(canvas, 0.0, &entries(heats));
    let times: Vec<&LoadTime> = heats.iter().map(|heat| &heat.time).collect();
    let (head_room, height) = match heats.len() {
        1 => (24.0, 240.0),
        _ => (44.0, 140.0),
    };
    let width = Grid::new(canvas, heats.len(), top, head_room, height)
        .area(0)
        .width();
    let top = key_of_phases(canvas, top, &times, width);
    let grid = Grid::new(canvas, heats.len(), top, head_room, height);
    let names = heats.iter().map(|heat| heat.variant.label.as_str());
    let names = labels::fit_variant_names(names, width);
    let end = times.iter().map(|time| time.end()).fold(0.0, f64::max);
    for (index, (heat, name)) in heats.iter().zip(&names).enumerate() {
        let area = grid.area(index);
        let panel = Panel {
            area,
            x: time_axis(&heat.time, end, area.width()),
            y: latency_axis(range.0, range.1),
        };
        heat.draw(canvas, &panel, grid.is_leftmost(index));
        if heats.len() > 1 {
            labels::name_variant(canvas, (area.left, area.top - 28.0), heat.ink, name);
        }
    }
    draw_x_axis_name(canvas, &grid.whole(), "time under load (seconds)");
    draw_y_axis_name(canvas, &grid.whole(), "latency (log)");
    grid.whole().below_axis()
}

fn entries(heats: &[Heat<'_>]) -> Vec<Entry> {
    let shades = SHADES.map(|(_, ink, name)| Entry::new(ink, Swatch::Square, name));
    let alone = heats.first().filter(|_| heats.len() == 1);
    let p99 = alone.map(|heat| Entry::new(heat.ink, Swatch::Bare, "p99"));
    let stalls = stalls::entries(heats.iter().map(|heat| heat.variant));
    shades.into_iter().chain(p99).chain(stalls).collect()
}

fn heat<'a>(recording: &Recording, variant: &'a VariantRecord, slices: usize) -> Option<Heat<'a>> {
    let time = LoadTime::of(&variant.repetitions)?;
    let mut slices = vec![TimeSlice::default(); slices];
    for repetition in &variant.repetitions {
        for interval in &repetition.timeline {
            spread(&mut slices, &time, repetition, interval);
        }
    }
    let has_latencies = slices.iter().any(|slice| !slice.counts.is_empty());
    has_latencies.then_some(Heat {
        variant,
        ink: Ink::of_variant(recording, variant),
        scale: TimeScale::real(recording, &time, [variant], usize::MAX),
        time,
        slices,
    })
}

/// Divides the requests of an interval in the recording among the time slices that overlap it.
fn spread(slices: &mut [TimeSlice], time: &LoadTime, repetition: &Repetition, interval: &Interval) {
    let width = time.end() / slices.len().max(1) as f64;
    let from = time.at(repetition, interval.at_s) / width;
    let to = time.at(repetition, interval.at_s + interval.length_s) / width;
    let (first, last) = (from.floor().max(0.0) as usize, to.ceil().max(0.0) as usize);
    let places = (0_u32..).zip(slices).take(last).skip(first);
    for (place, slice) in places {
        let (begin, end) = (f64::from(place), f64::from(place) + 1.0);
        let part = (to.min(end) - from.max(begin)) / (to - from);
        if part > 0.0 && part.is_finite() {
            slice.add(interval, part);
        }
    }
}

impl TimeSlice {
    fn add(&mut self, interval: &Interval, part: f64) {
        let known = interval.latencies.iter();
        for (quarter, times) in known.filter(|(quarter, _)| *quarter < QUARTER_MAX) {
            *self.counts.entry(*quarter).or_default() += *times as f64 * part;
        }
        let weight = interval.operations as f64 * part;
        if interval.p99_s > 0.0 {
            self.p99.0 += interval.p99_s * weight;
            self.p99.1 += weight;
        }
    }

    fn p99_s(&self) -> Option<f64> {
        let (sum, weight) = self.p99;
        (weight > 0.0).then(|| sum / weight)
    }

    /// Returns the upper end of the highest latency range.
    fn slowest_s(&self) -> Option<f64> {
        Some(quarter_s(self.counts.keys().next_back()? + 1))
    }

    fn total(&self) -> f64 {
        self.counts.values().sum()
    }

    /// Returns the index in [`SHADES`] for a latency range, or `None` if no request had such a latency.
    fn shade(&self, quarter: u16) -> Option<usize> {
        let share = self.counts.get(&quarter)? / self.total();
        SHADES.iter().position(|(least, _, _)| share >= *least)
    }
}

impl Heat<'_> {
    fn draw(&self, canvas: &mut Canvas, panel: &Panel, is_leftmost: bool) {
        draw_bands(canvas, panel, &self.time);
        stalls::draw_bands(canvas, panel, &self.time, self.variant);
        panel.draw_frame(canvas);
        canvas.read_time(&self.scale, panel.x.to);
        panel.draw_x_ticks(canvas);
        if is_leftmost {
            panel.draw_y_ticks(canvas);
        }
        let quarters: BTreeSet<u16> = self
            .slices
            .iter()
            .flat_map(|slice| slice.counts.keys().copied())
            .collect();
        for quarter in quarters {
            self.draw_quarter(canvas, panel, quarter);
        }
        let say = |at: f64, log: f64| (self.time.say(at), format::seconds(10_f64.powf(log)));
        let (p99, slowest) = (
            self.curve(TimeSlice::p99_s),
            self.curve(TimeSlice::slowest_s),
        );
        panel.draw_line(canvas, &p99, Stroke::new(self.ink, 2.0));
        stalls::draw_causes(canvas, panel, &self.time, self.variant);
        panel.read_line(canvas, (Ink::Shade(4), "all within"), &slowest, say);
        panel.read_line(canvas, (self.ink, "p99"), &p99, say);
    }

    /// Draws the row of the heatmap for a latency range. Adjacent cells of the same shade become one rectangle.
    fn draw_quarter(&self, canvas: &mut Canvas, panel: &Panel, quarter: u16) {
        let shades: Vec<(usize, Option<usize>)> = self
            .slices
            .iter()
            .map(|slice| slice.shade(quarter))
            .enumerate()
            .collect();
        for run in shades.chunk_by(|a, b| a.1 == b.1) {
            let (Some((first, Some(shade))), Some((last, _))) = (run.first(), run.last()) else {
                continue;
            };
            let field = Rect {
                left: panel.x(self.begin(*first)),
                right: panel.x(self.begin(last + 1)),
                top: panel.y(quarter_s(quarter + 1).log10()),
                bottom: panel.y(quarter_s(quarter).log10()),
            };
            canvas.rect(
                field,
                SHADES.get(*shade).map_or(Ink::Band, |(_, ink, _)| *ink),
                1.0,
            );
        }
    }

    fn curve(&self, seconds: fn(&TimeSlice) -> Option<f64>) -> Vec<(f64, Option<f64>)> {
        let point = |(place, slice): (usize, &TimeSlice)| {
            let middle = f64::midpoint(self.begin(place), self.begin(place + 1));
            (middle, seconds(slice).map(f64::log10))
        };
        self.slices.iter().enumerate().map(point).collect()
    }

    /// Returns the position on the time axis at which a time slice starts.
    fn begin(&self, slice: usize) -> f64 {
        self.time.end() * slice as f64 / self.slices.len().max(1) as f64
    }
}

/// Returns the lowest and the highest latency as logarithms of seconds, or `None` if there are no requests.
fn range(heats: &[Heat<'_>]) -> Option<(f64, f64)> {
    let quarters = || {
        let slices = heats.iter().flat_map(|heat| &heat.slices);
        slices.flat_map(|slice| slice.counts.keys().copied())
    };
    let (low, high) = (quarters().min()?, quarters().max()?);
    let low = quarter_s(low).log10();
    let high = quarter_s(high + 1).log10();
    // The causes of stalls stand above the highest latency.
    let has_stalls = heats.iter().any(|heat| stalls::has_any(heat.variant));
    Some((
        low,
        if has_stalls {
            high + 0.1 * (high - low)
        } else {
            high
        },
    ))
}
