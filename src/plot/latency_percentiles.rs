//! Plots latency by percentile, like the plots of HdrHistogram: the horizontal axis is logarithmic in 1/(1-p), so that
//! 90%, 99% and 99.9% are equally far apart.
//!
//! There is one panel per phase with a line per variant. If there are more variants than colours, there is one panel
//! per variant with a line per phase.

use hdrhistogram::Histogram;

use super::axis::{Axis, ends_of};
use super::canvas::{self, Canvas, Stroke};
use super::grid::Grid;
use super::labels;
use super::labels::Entry;
use super::mean_and_band::Curve;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::survival_curve::{draw_panel_name, fit_panel_names};
use super::svg::Svg;
use super::theme;
use super::theme::Ink;
use cachebench_model::recording::records::{Latency, PhaseRecord, Recording, VariantRecord};
use cachebench_model::stats::{format, pool};

/// Maximum number of variants for which the range over repetitions is drawn as a band. More bands would hide each
/// other.
const BANDS_MAX: usize = 3;

/// Number of points of a curve per factor of ten in 1/(1-p), where p is the percentile.
const POINTS_PER_DECADE: u32 = 40;

/// The curves of one panel.
struct Lines<'a> {
    name: &'a str,
    /// For each curve, its colour, its name and its points: log10 of 1/(1-p), where p is the percentile, and log10
    /// of the latency in seconds.
    lines: Vec<(Ink, &'a str, Curve)>,
}

/// Returns the times of a phase that a plot is about.
pub(super) type Times = fn(&PhaseRecord) -> Option<&Latency>;

/// Draws the plot. Returns `None` if no request was answered.
pub(crate) fn draw(recording: &Recording) -> Option<Svg> {
    let how_to_read = how_to_read(recording);
    draw_times(recording, "Latency by percentile", &how_to_read, |phase| {
        Some(&phase.latency)
    })
}

pub(super) fn draw_times(
    recording: &Recording,
    title: &str,
    how_to_read: &str,
    times: Times,
) -> Option<Svg> {
    let names = phase_names(recording);
    let variants = || recording.variants.iter();
    let mut panels: Vec<Lines<'_>> = if recording.variants.len() <= theme::SERIES {
        let of_phase = |name| lines_of_phase(recording, name, times);
        names.iter().copied().map(of_phase).collect()
    } else {
        variants()
            .map(|variant| lines_of_variant(variant, &names, times))
            .collect()
    };
    panels.retain(|panel| !panel.lines.is_empty());
    let mut entries: Vec<Entry> = Vec::new();
    for (ink, name, _) in panels.iter().flat_map(|panel| &panel.lines) {
        if entries.iter().all(|entry| entry.ink != *ink) {
            entries.push(Entry::line(*ink, name));
        }
    }
    let range = range(&panels)?;
    Some(canvas::draw(title, how_to_read, |canvas| {
        let top = labels::legend_if(entries.len() > 1, canvas, &entries);
        let is_alone = panels.len() == 1 && !canvas.is_narrow();
        let grid = Grid::new(
            canvas,
            panels.len(),
            top,
            28.0,
            if is_alone { 280.0 } else { 180.0 },
        );
        let names: Vec<&str> = panels.iter().map(|panel| panel.name).collect();
        let names = fit_panel_names(&names, grid.area(0).width());
        for (index, (lines, name)) in panels.iter().zip(&names).enumerate() {
            let area = grid.area(index);
            let panel = Panel {
                area,
                x: percentile_axis(range.0, area.width()),
                y: latency_axis(range.1, range.2),
            };
            draw_panel_name(canvas, &panel.area, name);
            draw_lines(canvas, &panel, lines, grid.is_leftmost(index));
        }
        draw_x_axis_name(canvas, &grid.whole(), "percentile (logarithmic scale)");
        draw_y_axis_name(canvas, &grid.whole(), "latency (log)");
        grid.whole().below_axis()
    }))
}

fn how_to_read(recording: &Recording) -> String {
    let loads = recording.repetitions().flat_map(|one| &one.phases);
    let open = loads
        .clone()
        .filter(|phase| phase.offered_rate.is_some())
        .count();
    let clock = match (open, loads.count() - open) {
        (0, _) => {
            "the latency is the service time, measured from when a request was sent (closed loop)"
        }
        (_, 0) => {
            "the latency is the response time, measured from the scheduled time of a request (open loop)"
        }
        _ => {
            "in phases with a rate, the latency is the response time, measured from the scheduled time; in the others it is the \
             service time, measured from when a request was sent"
        }
    };
    let repeats = match (
        recording.is_repeated(),
        recording.variants.len() <= BANDS_MAX,
    ) {
        (false, _) => "",
        (true, false) => " Each line covers all repetitions.",
        (true, true) => {
            " Each line covers all repetitions; the band shows the range of single repetitions."
        }
    };
    format!("{}: {clock}.{repeats}", recording.first_plan().name)
}

/// Returns the names of the phases in the order of their first appearance.
fn phase_names(recording: &Recording) -> Vec<&str> {
    let mut names: Vec<&str> = Vec::new();
    for phase in recording.repetitions().flat_map(|one| &one.phases) {
        if !names.contains(&phase.name.as_str()) {
            names.push(&phase.name);
        }
    }
    names
}

fn lines_of_phase<'a>(recording: &'a Recording, name: &'a str, times: Times) -> Lines<'a> {
    let line = |variant: &'a VariantRecord| {
        let ink = Ink::of_variant(recording, variant);
        Some((ink, variant.label.as_str(), curve(variant, name, times)?))
    };
    Lines {
        name,
        lines: recording.variants.iter().filter_map(line).collect(),
    }
}

fn lines_of_variant<'a>(variant: &'a VariantRecord, phases: &[&'a str], times: Times) -> Lines<'a> {
    let curves = phases
        .iter()
        .filter_map(|name| Some((*name, curve(variant, name, times)?)));
    // The last phases matter most, and get the strongest greys.
    let lines = curves.rev().enumerate();
    Lines {
        name: &variant.label,
        lines: lines
            .map(|(number, (name, curve))| (Ink::Shade(number), name, curve))
            .collect(),
    }
}

/// Returns a line from the merged histogram of all repetitions, and a band from their single histograms. Corrupt
/// histograms are skipped.
fn curve(variant: &VariantRecord, name: &str, times: Times) -> Option<Curve> {
    let phases = variant.phases().filter(|phase| phase.name == name);
    let single: Vec<Histogram<u64>> = phases
        .filter_map(|phase| times(phase)?.histogram().ok())
        .filter(|one| !one.is_empty())
        .collect();
    // Only corrupt recordings have more requests than a floating-point number can count.
    let pooled = pool(single.iter().cloned()).filter(|pooled| pooled.len() < 1 << 53)?;
    let decades = decades_of(&pooled);
    let points = (decades * f64::from(POINTS_PER_DECADE)).ceil().max(1.0) as u32;
    let places: Vec<f64> = (0..=points)
        .map(|i| decades.min(f64::from(i) / f64::from(POINTS_PER_DECADE)))
        .collect();
    let values = latencies_at(&pooled, &places).into_iter().map(Some);
    let mean = places.iter().copied().zip(values).collect();
    let single: Vec<Vec<f64>> = single
        .iter()
        .map(|one| {
            let known = places.partition_point(|place| decades_of(one) >= *place - 1e-9);
            latencies_at(one, places.get(..known).unwrap_or_default())
        })
        .collect();
    let band = |(index, place): (usize, &f64)| {
        let known = single.iter().filter_map(|values| values.get(index));
        let (low, high) = ends_of(known.copied());
        (*place, (low <= high).then_some((low, high)))
    };
    let spread = if single.len() > 1 {
        places.iter().enumerate().map(band).collect()
    } else {
        Vec::new()
    };
    Some(Curve { mean, spread })
}

/// Returns log10 of the number of latencies in a histogram. This is the position of the rarest percentile that they can
/// show.
fn decades_of(histogram: &Histogram<u64>) -> f64 {
    (histogram.len() as f64).log10()
}

/// Returns log10 of the latency in seconds that one in `10^place` requests exceeds, for each of the ascending `places`.
fn latencies_at(histogram: &Histogram<u64>, places: &[f64]) -> Vec<f64> {
    let quantiles = places.iter().map(|place| 1.0 - 10_f64.powf(-place));
    histogram
        .value_at_quantiles(quantiles)
        .map(|nanoseconds| (nanoseconds.max(1) as f64 * 1e-9).log10())
        .collect()
}

/// Returns the end of the percentile axis, and the lowest and the highest latency as logarithms of seconds.
fn range(phases: &[Lines<'_>]) -> Option<(f64, f64, f64)> {
    let curves = || {
        phases
            .iter()
            .flat_map(|phase| &phase.lines)
            .map(|(_, _, curve)| curve)
    };
    let decades = curves()
        .filter_map(|curve| curve.end())
        .map(|(x, _)| x)
        .fold(0.0, f64::max);
    let values = curves()
        .flat_map(|curve| &curve.mean)
        .filter_map(|(_, value)| *value);
    let (low, high) = ends_of(values);
    (low <= high).then_some((decades.max(1.0), low, high))
}

/// Returns an axis with ticks at 0%, 90%, 99% and so on, and at 50% if there is room.
fn percentile_axis(decades: f64, room: f64) -> Axis {
    let label = |nines: u32| match nines {
        0 => "0%".to_owned(),
        1 => "90%".to_owned(),
        2 => "99%".to_owned(),
        more => format!("99.{}%", "9".repeat(more as usize - 2)),
    };
    let step = if room / decades < 46.0 { 2 } else { 1 };
    let ticks = (0..=decades.floor().min(15.0) as u32).step_by(step);
    Axis {
        from: 0.0,
        to: decades,
        ticks: ticks
            .map(|nines| (f64::from(nines), label(nines)))
            .collect(),
    }
}

/// Returns a logarithmic axis for latencies with ticks at powers of ten. If there are few, ticks at 2 and 5 times these
/// powers are added.
pub(super) fn latency_axis(low: f64, high: f64) -> Axis {
    let (from, to) = (low - 0.05, (high + 0.05).max(low + 0.5));
    let factors: &[f64] = if to - from < 2.2 {
        &[1.0, 2.0, 5.0]
    } else {
        &[1.0]
    };
    // A label at the corner of the panel would overlap the first label of the other axis.
    let lowest = from + 0.02 * (to - from);
    let mut ticks = Vec::new();
    for decade in from.floor().max(-12.0) as i32..=to.ceil().min(12.0) as i32 {
        for factor in factors {
            let at = f64::from(decade) + factor.log10();
            if at >= lowest && at <= to {
                ticks.push((at, format::seconds(factor * 10_f64.powi(decade))));
            }
        }
    }
    Axis { from, to, ticks }
}

fn draw_lines(canvas: &mut Canvas, panel: &Panel, phase: &Lines<'_>, is_leftmost: bool) {
    panel.draw_axes(canvas, is_leftmost);
    let shown = if phase.lines.len() <= BANDS_MAX {
        phase.lines.as_slice()
    } else {
        &[]
    };
    for (ink, _, curve) in shown {
        panel.draw_spread(canvas, &curve.spread, *ink);
    }
    for (ink, name, curve) in &phase.lines {
        panel.draw_line(canvas, &curve.mean, Stroke::new(*ink, theme::LINE));
        panel.read_line(canvas, (*ink, name), &curve.mean, |place, log| {
            (percentile(place), format::seconds(10_f64.powf(log)))
        });
        if phase.lines.len() > 1 {
            labels::markers(canvas, panel, *ink, &curve.mean);
        }
    }
}

/// Names the percentile that one in `10^place` requests exceeds, with as many digits as tell it from its neighbours: `p99.94`.
fn percentile(place: f64) -> String {
    let digits = place.floor() as usize;
    let text = format!("p{:.digits$}", 100.0 - 10_f64.powf(2.0 - place));
    match digits {
        0 => text,
        _ => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
    }
}
