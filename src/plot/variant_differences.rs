//! Plots how every metric of a variant differs from the first variant, with confidence intervals.

use super::axis::Axis;
use super::canvas::{self, Canvas, Stroke};
use super::labels;
use super::panel::Panel;
use super::svg::Svg;
use super::theme;
use super::theme::Ink;
use super::variant_rows::VariantRows;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{PhaseRecord, Recording, VariantRecord};
use cachebench_model::stats::{format, welch};
use cachebench_verdicts::gate::ab::AbMetric;

/// Confidence level of the intervals around the differences.
const LEVEL: f64 = 0.95;
/// Differences between ratios, such as hit ratios, up to this size are shown as negligible.
const NEGLIGIBLE_SHARE: f64 = 0.01;
const FIGURES_MAX: usize = 6;

/// A metric that is compared between the variants.
struct Figure<'a> {
    name: String,
    /// Differences between variants up to this size are shown as negligible.
    floor: f64,
    selector: Selector<'a>,
}

impl Figure<'_> {
    /// Whether the difference is shown in percentage points instead of percent of the first variant.
    fn is_share(&self) -> bool {
        self.selector.definition().unit == Unit::Share
    }

    fn say(&self, difference: f64) -> String {
        match self.is_share() {
            _ if difference == 0.0 => "0".to_owned(),
            true => format::change(difference).replace('%', " pt"),
            false => format::change(difference),
        }
    }
}

/// The difference between a variant and the first variant in one metric.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Difference {
    by: f64,
    /// The confidence interval of the difference; `None` for a variant with a single repetition.
    interval: Option<(f64, f64)>,
}

/// A panel with the differences of all variants in one metric.
struct Shown<'a> {
    figure: Figure<'a>,
    differences: Vec<Option<Difference>>,
}

/// Draws the plot. Returns `None` for a single variant.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let compares_clients = recording
        .experiment
        .plans()
        .any(|plan| plan.client != recording.first_plan().client);
    // Failures make the rates and latencies of clients meaningless; another plot shows their differences.
    let first = recording.variants.first().filter(|_| !compares_clients)?;
    let shown: Vec<Shown<'_>> = figures(recording)
        .into_iter()
        .filter_map(|figure| shown(figure, first, &recording.variants))
        .take(FIGURES_MAX)
        .collect();
    if shown.is_empty() {
        return None;
    }
    let how_to_read = how_to_read(recording, first);
    Some(canvas::draw(
        "Differences between variants",
        &how_to_read,
        |canvas| {
            let sheet = VariantRows::new(canvas, recording, shown.len());
            for (index, one) in shown.iter().enumerate() {
                draw_panel(canvas, &sheet, index, one, &shown);
            }
            sheet.bottom()
        },
    ))
}

fn how_to_read(recording: &Recording, first: &VariantRecord) -> String {
    let intervals = if first.repetitions.len() > 1 {
        "the lines are 95% confidence intervals"
    } else {
        "there are no confidence intervals, because each variant ran only once, so a difference in speed may be noise"
    };
    format!(
        "{}: each mark is the difference between a variant and {}; {intervals}. Differences within the grey area \
         are negligible. The unit pt is a percentage point.",
        recording.first_plan().name,
        first.label
    )
}

fn figures(recording: &Recording) -> Vec<Figure<'_>> {
    let groups = &recording.first_plan().survival.group_names();
    let of_run = (0..groups.len().min(3)).map(RunMeasure::GroupSurvival);
    let of_run = of_run.chain([RunMeasure::Fidelity]).map(|measure| Figure {
        name: measure.title(groups),
        floor: NEGLIGIBLE_SHARE,
        selector: Selector::Run(measure),
    });
    let of_phase = main_phase(recording).into_iter().flat_map(of_phase);
    of_run.chain(of_phase).collect()
}

/// Returns the name of the last phase that reads, or else of the last phase with load. Its metrics are compared.
fn main_phase(recording: &Recording) -> Option<&str> {
    let phases = recording.repetitions().max_by_key(|one| one.phases.len())?;
    let driven: Vec<&PhaseRecord> = phases.phases.iter().filter(|phase| phase.due > 0).collect();
    let reads = |phase: &&&PhaseRecord| phase.hits.saturating_add(phase.misses) > 0;
    let found = driven.iter().rev().find(reads).or(driven.last())?;
    Some(&found.name)
}

fn of_phase(name: &str) -> [Figure<'_>; 3] {
    let tolerated = |metric: AbMetric| metric.tolerated_share();
    let measures = [
        (PhaseMeasure::HitRatio, NEGLIGIBLE_SHARE),
        (PhaseMeasure::Throughput, tolerated(AbMetric::Throughput)),
        (
            PhaseMeasure::LatencyPercentile(99.0),
            tolerated(AbMetric::P99),
        ),
    ];
    measures.map(|(measure, floor)| Figure {
        name: format!("{name}: {}", measure.title()),
        floor,
        selector: Scope::phase(name).metric(measure),
    })
}

/// Returns the differences of all variants in a metric. `None` if no variant has the metric, or if all variants are
/// equal.
fn shown<'a>(
    figure: Figure<'a>,
    first: &VariantRecord,
    variants: &[VariantRecord],
) -> Option<Shown<'a>> {
    let summary = |variant: &VariantRecord| figure.selector.summary(variant);
    let mine = summary(first)?;
    let unit = if figure.is_share() { 1.0 } else { mine.mean };
    let difference = |variant: &VariantRecord| {
        let theirs = summary(variant)?;
        let is_first = std::ptr::eq(variant, first);
        let interval = welch::difference_interval(&mine, &theirs, LEVEL).filter(|_| !is_first);
        let one = Difference {
            by: (theirs.mean - mine.mean) / unit,
            interval: interval.map(|(low, high)| (low / unit, high / unit)),
        };
        one.by.is_finite().then_some(one)
    };
    let differences: Vec<Option<Difference>> = variants.iter().map(difference).collect();
    let differs = differences.iter().flatten().any(|one| one.by != 0.0);
    differs.then_some(Shown {
        figure,
        differences,
    })
}

fn draw_panel(
    canvas: &mut Canvas,
    sheet: &VariantRows<'_>,
    index: usize,
    shown: &Shown<'_>,
    all: &[Shown<'_>],
) {
    let area = sheet.begin_panel(canvas, index, &shown.figure.name);
    let panel = Panel::without_y(area, axis(shown, all, area.width()));
    let floor = area.with_x(panel.x(-shown.figure.floor), panel.x(shown.figure.floor));
    canvas.rect(floor, Ink::Band, 1.0);
    panel.draw_frame(canvas);
    panel.draw_x_ticks(canvas);
    let zero = panel.x(0.0);
    canvas.vertical(zero, area, Stroke::new(Ink::Axis, 1.0));
    for ((variant, ink, row), difference) in sheet.rows(area).zip(&shown.differences) {
        let Some(one) = difference else { continue };
        let y = f64::midpoint(row.top, row.bottom);
        let say = |by| shown.figure.say(by);
        let mut values = vec![("difference", say(one.by))];
        if let Some((low, high)) = one.interval {
            canvas.line(
                vec![(panel.x(low), y), (panel.x(high), y)],
                Stroke::new(ink, theme::LINE),
            );
            values.push(("95% interval", format!("{} to {}", say(low), say(high))));
        }
        labels::marker(canvas, ink, (panel.x(one.by), y));
        canvas.read_spot(ink, row, &variant.label, &values);
    }
}

/// Creates an axis that covers all differences, zero and the area of negligible differences. Confidence intervals from
/// few repetitions can be very wide, so they extend the axis by at most half of its length on each side, and are cut
/// off there.
/// Panels with the same unit share it.
fn axis(shown: &Shown<'_>, all: &[Shown<'_>], room: f64) -> Axis {
    let alike = || {
        all.iter()
            .filter(|other| other.figure.is_share() == shown.figure.is_share())
    };
    let known = || alike().flat_map(|other| &other.differences).flatten();
    let floor = alike().map(|other| other.figure.floor).fold(0.0, f64::max);
    let least = known().map(|one| one.by).fold(-floor, f64::min);
    let most = known().map(|one| one.by).fold(floor, f64::max);
    let slack = 0.5 * (most - least);
    let ends = || known().filter_map(|one| one.interval);
    let low = ends().map(|(low, _)| low).fold(least, f64::min);
    let high = ends().map(|(_, high)| high).fold(most, f64::max);
    let (from, to) = (low.max(least - slack), high.min(most + slack));
    let margin = 0.06 * (to - from);
    Axis::with_fitting_labels(from - margin, to + margin, room, |value| {
        shown.figure.say(value)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::canvas::Rect;
    use crate::svg_checks::check_layouts;

    #[test]
    fn ticks_at_the_edges_of_neighbouring_panels_do_not_overlap() {
        for end in [0.03, 0.3, 1.0, 300.0] {
            let svg = canvas::draw("title", "text", |canvas| {
                for left in [40.0, 160.0 + theme::GAP] {
                    let area = Rect {
                        left,
                        top: 0.0,
                        right: left + 120.0,
                        bottom: 50.0,
                    };
                    let ticks = [-end, 0.0, end].map(|at| (at, format!("{:+} pt", 100.0 * at)));
                    let x = Axis {
                        from: -end,
                        to: end,
                        ticks: ticks.into(),
                    };
                    let panel = Panel::without_y(area, x);
                    panel.draw_frame(canvas);
                    panel.draw_x_ticks(canvas);
                    labels::name_variant(canvas, (left, 20.0), Ink::Text, "lru");
                    canvas.read_spot(Ink::Text, area, "lru", &[]);
                }
                80.0
            });
            check_layouts("differences", &svg);
        }
    }
}
