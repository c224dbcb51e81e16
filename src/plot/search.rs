//! Plots the trials of searches for the highest rate: their latency by rate, and their rate in the order in which they ran.

use super::axis::{Axis, ends_of};
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::labels::{self, Entry};
use super::latency_percentiles::latency_axis;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::theme::{self, Ink};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::search::{Purpose, SearchRecord, Trial};
use cachebench_model::stats::format;

const HEAD: f64 = 20.0;
const LATENCY_HEIGHT: f64 = 170.0;
const ORDER_HEIGHT: f64 = 90.0;
const BETWEEN: f64 = 16.0;
/// Half the width of the cross for a missed trial, in pixels.
const CROSS: f64 = 3.5;

struct Series {
    name: String,
    ink: Ink,
    search: SearchRecord,
}

/// Draws the last search of each variant's first repetition. Returns `None` without a search.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let variants = recording.variants.iter().take(theme::SERIES).enumerate();
    let all = variants.filter_map(|(index, variant)| {
        let mut phases = variant.repetitions.first()?.phases.iter().rev();
        let mut search = phases.find_map(|phase| phase.search.clone())?;
        search.trials.retain(|one| one.rate > 0.0);
        let (name, ink) = (variant.label.clone(), Ink::Series(index));
        (!search.trials.is_empty()).then_some(Series { name, ink, search })
    });
    let all: Vec<Series> = all.collect();
    let how_to_read = format!(
        "{}: each mark is a trial at a constant rate. A cross means that the trial missed the objective or that requests piled up.{}{}",
        recording.first_plan().name,
        super::repetitions::of_the_first(recording),
        if recording.variants.len() > theme::SERIES {
            " Further variants are only in the table."
        } else {
            ""
        }
    );
    (!all.is_empty()).then(|| {
        canvas::draw("Search for the highest rate", &how_to_read, |canvas| {
            lay_out(canvas, &all)
        })
    })
}

/// Names each search with its result, and the objective.
fn entries(all: &[Series]) -> Vec<Entry> {
    let entries = all.iter().map(|series| match series.search.highest_rate {
        Some(rate) if rate > 0.0 => Entry::line(
            series.ink,
            &format!("{}: {}/s", series.name, format::short(rate)),
        ),
        _ => Entry::line(series.ink, &series.name),
    });
    let mut limits: Vec<String> = all
        .iter()
        .filter_map(|series| series.search.latency_limit_s.map(format::seconds))
        .collect();
    limits.dedup();
    let objective = Entry::new(
        Ink::Limit,
        labels::Swatch::Dashed,
        &format!("objective {}", limits.join(", ")),
    );
    entries.chain([objective]).collect()
}

fn lay_out(canvas: &mut Canvas, all: &[Series]) -> f64 {
    let top = labels::legend_if(all.len() > 1, canvas, &entries(all));
    let upper = canvas.panel_area(top + HEAD, LATENCY_HEIGHT);
    let lower_top = upper.bottom + BETWEEN;
    let lower = upper.with_y(lower_top, lower_top + ORDER_HEIGHT);
    let trials = || all.iter().flat_map(|one| &one.search.trials);
    let (least, most) = ends_of(trials().map(|one| one.rate));
    let x = Axis::log_counts(least / 1.15, most * 1.15, upper.width());
    let limits = all.iter().filter_map(|one| one.search.latency_limit_s);
    let times = trials().filter_map(|one| one.latency_s).chain(limits);
    let (low, high) = ends_of(times.filter(|seconds| *seconds > 0.0).map(f64::log10));
    let latency = Panel {
        area: upper,
        x: x.clone(),
        y: if low <= high {
            latency_axis(low, high)
        } else {
            Axis::blank()
        },
    };
    let count = all
        .iter()
        .map(|one| one.search.trials.len())
        .max()
        .unwrap_or(1);
    let order = Panel {
        area: lower,
        x,
        y: Axis::from_zero(count as f64 + 1.0, 1.0, ORDER_HEIGHT, format::short),
    };
    latency.draw_frame(canvas);
    latency.draw_y_ticks(canvas);
    for series in all {
        draw_limits(canvas, &latency, series, all.len() == 1);
        draw_marks(canvas, &latency, series, |_, trial| {
            trial.latency_s.map(f64::log10)
        });
    }
    order.draw_frame(canvas);
    order.draw_y_ticks(canvas);
    order.draw_x_ticks(canvas);
    for series in all {
        let path = (1..)
            .zip(&series.search.trials)
            .map(|(number, one)| (one.rate.log10(), Some(f64::from(number))));
        order.draw_line(
            canvas,
            &path.collect::<Vec<_>>(),
            Stroke::new(series.ink, 1.0).faint(0.5),
        );
        draw_marks(canvas, &order, series, |number, _| Some(f64::from(number)));
    }
    let name = all.first().map_or("", |one| &one.search.latency);
    draw_y_axis_name(canvas, &upper, &format!("{name} (log)"));
    draw_y_axis_name(canvas, &lower, "trial");
    draw_x_axis_name(canvas, &lower, "scheduled requests per second (log)")
}

/// Draws the objective and the result as dashed lines, with words if the series `is_alone`.
fn draw_limits(canvas: &mut Canvas, panel: &Panel, series: &Series, is_alone: bool) {
    let area = panel.area;
    if let Some(seconds) = series.search.latency_limit_s {
        let y = panel.y(seconds.log10());
        canvas.horizontal(y, area, Stroke::new(Ink::Limit, 1.0).dashed());
        if is_alone {
            let y = if y - area.top < 16.0 {
                y + 9.0
            } else {
                y - 9.0
            };
            let text = format!("objective {}", format::seconds(seconds));
            canvas.text(Text::small(area.left + 4.0, y, text).muted());
        }
    }
    let (x, text) = match series.search.highest_rate {
        None => return,
        Some(rate) if rate > 0.0 => {
            let x = panel.x(rate.log10());
            canvas.vertical(x, area, Stroke::new(series.ink, 1.0).dashed());
            (x, format!("highest rate {}/s", format::short(rate)))
        }
        Some(_) => (
            f64::midpoint(area.left, area.right),
            "no rate met the objective".to_owned(),
        ),
    };
    if is_alone {
        canvas.text(Text::small(x, area.top - 9.0, text).align(Align::Middle));
    }
}

/// `height` gives the value on the vertical axis for the number of a trial and the trial.
fn draw_marks(
    canvas: &mut Canvas,
    panel: &Panel,
    series: &Series,
    height: impl Fn(u32, &Trial) -> Option<f64>,
) {
    for (number, trial) in (1..).zip(&series.search.trials) {
        let Some(value) = height(number, trial) else {
            continue;
        };
        let (x, y) = (panel.x(trial.rate.log10()), panel.y(value));
        if trial.missed.is_some() {
            for slope in [CROSS, -CROSS] {
                canvas.line(
                    vec![(x - CROSS, y - slope), (x + CROSS, y + slope)],
                    Stroke::new(series.ink, 1.5),
                );
            }
        } else {
            labels::marker(canvas, series.ink, (x, y));
        }
        let purpose = match trial.purpose {
            Purpose::Search => "",
            Purpose::Confirm => ", to confirm",
            Purpose::MoreInFlight => ", with more requests in flight",
        };
        let values = [
            ("scheduled", format!("{}/s", format::short(trial.rate))),
            (
                "answered",
                format!("{}/s", format::short(trial.answered_rate)),
            ),
            (
                &series.search.latency,
                trial.latency_s.map(format::seconds).unwrap_or_default(),
            ),
        ];
        canvas.read_spot(
            series.ink,
            Rect::at((x, y)),
            &format!("trial {number}{purpose}"),
            &values,
        );
    }
}
