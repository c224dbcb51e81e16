//! Plots the pairs of measurements of an A/B test in time order: the change from baseline to candidate, and the noise
//! of the baseline.

use super::axis::{Axis, round_ticks};
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::labels;
use super::labels::{Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name};
use super::survival_curve::draw_panel_name;
use super::svg::Svg;
use super::theme;
use super::theme::Ink;
use cachebench_model::stats::format;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::AbResult;
use cachebench_verdicts::gate::ab::{AbMetric, Finding, Sample, Samples};

/// Maximum number of metrics in the plot. The table in the report shows all.
const PANELS_MAX: usize = 4;
const HEIGHT: f64 = 84.0;
const HEAD: f64 = 26.0;
/// Half the width in pixels of the dot that shows a pair of measurements.
const RADIUS: f64 = 2.2;

/// Draws the plot. Returns `None` for fewer than two pairs of measurements.
pub fn draw(result: &AbResult) -> Option<Svg> {
    let pairs = &result.samples;
    if pairs.len() < 2 || shown(result).next().is_none() {
        return None;
    }
    let how_to_read = format!(
        "Phase {} of {}: each blue dot is the change in one pair of measurements. The orange line is the overall change, with its \
         confidence interval. Changes within the grey area are accepted.",
        result.phase, result.variant
    );
    let title = "Change from baseline to candidate";
    Some(canvas::draw(title, &how_to_read, |canvas| {
        lay_out(canvas, result)
    }))
}

fn lay_out(canvas: &mut Canvas, result: &AbResult) -> f64 {
    let pairs = &result.samples;
    let top = labels::legend(canvas, 0.0, &entries());
    // On a phone, the name of a metric and its change need a line each.
    let head = if canvas.is_narrow() {
        HEAD + 16.0
    } else {
        HEAD
    };
    let mut area = canvas.panel_area(top + head, HEIGHT);
    let mut last = area;
    for compared in shown(result) {
        draw_metric(canvas, area, compared, pairs);
        last = area;
        area.top += HEIGHT + head;
        area.bottom += HEIGHT + head;
    }
    panel(last, 0.1, pairs).draw_x_ticks(canvas);
    draw_x_axis_name(canvas, &last, "pair (in time order)")
}

/// The metrics that fail the gate come first. Stalls and the hit ratio are left out, because they are not judged pair by pair.
fn shown(result: &AbResult) -> impl Iterator<Item = &Finding> {
    let judgement = &result.judgement;
    let mut findings: Vec<&Finding> = judgement
        .candidate
        .iter()
        .filter(|one| !matches!(one.metric, AbMetric::Stall | AbMetric::HitRatio))
        .collect();
    let is_percentile = |one: &Finding| matches!(one.metric, AbMetric::P50 | AbMetric::P99);
    findings.sort_by_key(|one| (judgement.of(one) != Difference::Worse, is_percentile(one)));
    findings.into_iter().take(PANELS_MAX)
}

fn entries() -> [Entry; 2] {
    let entry = |ink, name| Entry::new(ink, Swatch::Dot, name);
    [
        entry(Ink::Series(0), "candidate"),
        entry(Ink::Muted, "second instance of the baseline (noise)"),
    ]
}

fn draw_metric(canvas: &mut Canvas, area: Rect, compared: &Finding, pairs: &[Samples]) {
    let changes = |side: fn(&Samples) -> Option<&Sample>| -> Vec<Option<f64>> {
        let change = |pair| Some(side(pair)?.ratio(compared.metric, &pair.baseline)? - 1.0);
        pairs.iter().map(change).collect()
    };
    let [low, high] = compared.interval.unwrap_or([compared.change; 2]);
    let candidate = changes(|pair| Some(&pair.candidate));
    let again = changes(|pair| pair.again.as_ref());
    let panel = panel(area, axis_limit(compared, &candidate, &again), pairs);
    let band = |low: f64, high: f64| area.with_y(panel.y(high), panel.y(low));
    canvas.rect(
        band(-compared.tolerance.relative, compared.tolerance.relative),
        Ink::Band,
        1.0,
    );
    panel.draw_frame(canvas);
    panel.draw_y_ticks(canvas);
    canvas.rect(band(low, high), Ink::Series(1), theme::SPREAD);
    marks(canvas, &panel, &again, Ink::Muted);
    marks(canvas, &panel, &candidate, Ink::Series(0));
    let y = panel.y(compared.change);
    canvas.horizontal(y, area, Stroke::new(Ink::Series(1), 1.5));
    draw_panel_name(canvas, &area, compared.metric.title());
    let found = format!(
        "{} ({} to {})",
        format::change(compared.change),
        format::change(low),
        format::change(high)
    );
    let y = area.top - if canvas.is_narrow() { 27.0 } else { 11.0 };
    let text = Text::body(area.right, y, found).ink(Ink::Series(1));
    canvas.text(text.align(Align::End));
}

/// Returns the upper end of the axis for changes, which extends equally far below zero. The axis covers 90% of the
/// dots, the confidence interval and the tolerance.
fn axis_limit(compared: &Finding, candidate: &[Option<f64>], again: &[Option<f64>]) -> f64 {
    let known = candidate.iter().chain(again).flatten();
    let mut distances: Vec<f64> = known.map(|change| change.abs()).collect();
    distances.sort_by(f64::total_cmp);
    let most = distances.get(distances.len() * 9 / 10).copied();
    let ends = compared.interval.into_iter().flatten().map(f64::abs);
    let reach = ends.chain(most).fold(compared.tolerance.relative, f64::max);
    (1.2 * reach).clamp(1e-3, 10.0)
}

fn panel(area: Rect, reach: f64, pairs: &[Samples]) -> Panel {
    let count = pairs.len() as f64;
    let ticks = round_ticks(-reach, reach, 4.0).into_iter();
    Panel {
        area,
        x: Axis::with_fitting_labels(0.0, count + 1.0, area.width(), |at| format!("{at:.0}")),
        y: Axis {
            from: -reach,
            to: reach,
            ticks: ticks.map(|at| (at, format::change(at))).collect(),
        },
    }
}

/// Draws one dot per pair of measurements, at the height of its change. Changes beyond the axis are drawn at its end.
fn marks(canvas: &mut Canvas, panel: &Panel, changes: &[Option<f64>], ink: Ink) {
    let name = if ink == Ink::Muted {
        "noise"
    } else {
        "candidate"
    };
    let values: Vec<_> = (1_u32..)
        .map(f64::from)
        .zip(changes.iter().copied())
        .collect();
    panel.read_line(canvas, (ink, name), &values, |pair, change| {
        (format!("pair {pair}"), format::change(change))
    });
    for (number, change) in (1_u32..).zip(changes) {
        let Some(change) = change else { continue };
        let (x, y) = (panel.x(f64::from(number)), panel.y(*change));
        canvas.rect(Rect::around((x, y), RADIUS, RADIUS), ink, 0.8);
    }
}
