//! Plots the p99 latency and the share of answered requests by offered rate. The curves bend where the server is
//! saturated.

use std::collections::BTreeMap;

use super::axis::{Axis, ends_of};
use super::canvas::{self, Align, Canvas, Stroke, Text};
use super::labels;
use super::labels::Entry;
use super::latency_percentiles::latency_axis;
use super::mean_and_band::Curve;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::theme;
use super::theme::Ink;
use cachebench_model::plan::{Action, Plan, Rate, RateStep};
use cachebench_model::recording::bottleneck::KEEPS_UP;
use cachebench_model::recording::pauses::has_backlog;
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// Minimum number of different request rates for which the plot is drawn.
const RATES_MIN: usize = 3;
/// Number of steps into which a ramp is divided. In a ramp, the request rate rises steadily.
const STEPS_OF_A_RAMP: f64 = 16.0;
const LATENCY_HEIGHT: f64 = 210.0;
const ANSWERED_HEIGHT: f64 = 90.0;
const BETWEEN: f64 = 16.0;

/// The sums of all measurements at one request rate.
#[derive(Debug, Clone, Copy, Default)]
struct RateTotals {
    /// Number of requests that were scheduled at this request rate.
    scheduled: f64,
    /// Total time in seconds during which requests were scheduled at this request rate.
    seconds: f64,
    /// Number of requests that were answered at this request rate.
    answered: f64,
    /// Sum of the 99th percentiles, each weighted by its number of requests.
    p99: f64,
    /// When this request rate began and ended, in seconds since the start of the repetition.
    during: Option<(f64, f64)>,
    /// Whether requests had piled up at the end. It is only known for the highest rate.
    has_backlog: bool,
}

impl RateTotals {
    fn add(&mut self, rate: f64, (at_s, seconds): (f64, f64), answered: f64, p99_s: f64) {
        self.during = Some((
            self.during.map_or(at_s, |(from_s, _)| from_s),
            at_s + seconds,
        ));
        self.scheduled += rate * seconds;
        self.seconds += seconds;
        self.answered += answered;
        self.p99 += p99_s * answered;
    }

    fn rate(&self) -> f64 {
        self.scheduled / self.seconds
    }
}

/// The curves of a variant: its latency and its share of answered requests for rising request rates.
struct Line<'a> {
    name: &'a str,
    ink: Ink,
    /// p99 latency, as the logarithm of seconds.
    p99: Curve,
    /// Share of the scheduled requests that were answered.
    answered: Curve,
    /// Whether the highest rate was too high in every repetition. A pause also leaves requests unanswered for a while.
    is_overloaded: bool,
}

/// Draws the plot. Returns `None` for fewer than three offered rates.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let variants = recording.variants.iter().take(theme::SERIES).enumerate();
    let lines: Vec<Line<'_>> = variants
        .filter_map(|(index, variant)| {
            line(
                recording.plan_of(&variant.label),
                variant,
                Ink::Series(index),
            )
        })
        .collect();
    let (low, high) = range(&lines)?;
    let how_to_read = format!(
        "{}: the latency is the response time, measured from the scheduled time of a request. Where the server is saturated, the latency \
         rises steeply and the share of answered requests drops.{}",
        recording.first_plan().name,
        super::repetitions::repeats(recording)
    );
    let lay_out = |canvas: &mut Canvas| lay_out(canvas, &lines, (low, high));
    Some(canvas::draw(
        "p99 latency by request rate",
        &how_to_read,
        lay_out,
    ))
}

fn lay_out(canvas: &mut Canvas, lines: &[Line<'_>], (low, high): (f64, f64)) -> f64 {
    let entries: Vec<Entry> = lines
        .iter()
        .map(|line| Entry::line(line.ink, line.name))
        .collect();
    let upper = labels::area_for_lines(canvas, &entries, 20.0, LATENCY_HEIGHT);
    let lower_top = upper.bottom + BETWEEN;
    let lower = upper.with_y(lower_top, lower_top + ANSWERED_HEIGHT);
    let x = Axis::with_fitting_labels(0.0, largest_rate(lines), upper.width(), format::short);
    let latency = Panel {
        area: upper,
        x: x.clone(),
        y: latency_axis(low, high),
    };
    let answered = Panel {
        area: lower,
        x,
        y: Axis::shares(ANSWERED_HEIGHT),
    };
    let seconds = |log: f64| format::seconds(10_f64.powf(log));
    draw_panel(canvas, &latency, lines, |line| &line.p99, seconds);
    draw_panel(
        canvas,
        &answered,
        lines,
        |line| &line.answered,
        format::percent,
    );
    draw_y_axis_name(canvas, &upper, "p99 (log)");
    draw_y_axis_name(canvas, &lower, "answered");
    answered.draw_x_ticks(canvas);
    mark_knee(canvas, &latency, lines);
    labels::beside_ends(
        canvas,
        &latency,
        &entries,
        lines.iter().map(|line| line.p99.end()),
    );
    draw_x_axis_name(canvas, &lower, "scheduled requests per second")
}

fn draw_panel<'a>(
    canvas: &mut Canvas,
    panel: &Panel,
    lines: &'a [Line<'a>],
    curve: fn(&'a Line<'a>) -> &'a Curve,
    say: fn(f64) -> String,
) {
    panel.draw_frame(canvas);
    panel.draw_y_ticks(canvas);
    for line in lines {
        let (ink, curve) = (line.ink, curve(line));
        panel.draw_spread(canvas, &curve.spread, ink);
        panel.draw_line(canvas, &curve.mean, Stroke::new(ink, theme::LINE));
        panel.read_line(canvas, (ink, line.name), &curve.mean, |rate, value| {
            (format!("{} requests/s", format::short(rate)), say(value))
        });
        labels::mark_each(canvas, panel, ink, &curve.mean);
    }
}

/// The highest rate that the server keeps up with, if it was overloaded by a higher one.
fn knee(line: &Line<'_>) -> Option<f64> {
    let keeps_up = |(_, share): &&(f64, Option<f64>)| share.is_some_and(|share| share >= KEEPS_UP);
    let (rate, _) = line.answered.mean.iter().rfind(keeps_up)?;
    (line.is_overloaded && *rate < line.answered.end()?.0).then_some(*rate)
}

/// Marks the [`knee`] if there is a single variant.
fn mark_knee(canvas: &mut Canvas, panel: &Panel, lines: &[Line<'_>]) {
    let [line] = lines else { return };
    let Some(rate) = knee(line) else { return };
    let x = panel.x(rate);
    canvas.vertical(x, panel.area, Stroke::new(Ink::Axis, 1.0).dashed());
    let align = if x > f64::midpoint(panel.area.left, panel.area.right) {
        Align::End
    } else {
        Align::Start
    };
    let text = format!("the server keeps up with {}/s", format::short(rate));
    let text = Text::small(x, panel.area.top - 9.0, text).muted();
    canvas.text(text.align(align));
}

/// Returns the curves of a variant, or `None` if it was measured with too few rates.
fn line<'a>(plan: &Plan, variant: &'a VariantRecord, ink: Ink) -> Option<Line<'a>> {
    let mut joined: BTreeMap<Step, Vec<RateTotals>> = BTreeMap::new();
    for repetition in &variant.repetitions {
        for (step, seen) in steps(plan, repetition) {
            joined.entry(step).or_default().push(seen);
        }
    }
    let mut points: Vec<(f64, Vec<RateTotals>)> = joined
        .into_values()
        .filter_map(|seen| Some((seen.first()?.rate(), seen)))
        .filter(|(rate, _)| rate.is_finite() && *rate > 0.0)
        .collect();
    points.sort_by(|a, b| a.0.total_cmp(&b.0));
    points.dedup_by(|a, b| a.0 == b.0);
    let curve = |figure: fn(&RateTotals) -> f64| {
        let points = points.iter().map(|(rate, seen)| {
            let values = seen.iter().map(figure);
            (*rate, values.filter(|one| one.is_finite()).collect())
        });
        Curve::of(variant.repetitions.len(), points)
    };
    (points.len() >= RATES_MIN).then(|| Line {
        is_overloaded: points
            .last()
            .is_some_and(|(_, seen)| seen.iter().all(|one| one.has_backlog)),
        name: &variant.label,
        ink,
        p99: curve(|seen| (seen.p99 / seen.answered).log10()),
        answered: curve(|seen| (seen.answered / seen.scheduled).min(1.0)),
    })
}

/// Identifies a request rate across repetitions: the index of the phase, the index of the step in its rate profile, and
/// the number of the part if the step is a ramp.
type Step = (usize, usize, u32);

fn steps(plan: &Plan, repetition: &Repetition) -> BTreeMap<Step, RateTotals> {
    let mut steps: BTreeMap<Step, RateTotals> = BTreeMap::new();
    for (index, phase) in repetition.phases.iter().enumerate() {
        let planned = plan.phases.iter().find(|one| one.name == phase.name);
        match planned.map(|one| &one.action) {
            Some(Action::Load(load)) => match &load.pace {
                Rate::Profile(profile) => read_profile(&mut steps, repetition, index, profile),
                _ => read_phase(&mut steps, index, phase),
            },
            _ => read_phase(&mut steps, index, phase),
        }
    }
    let highest = steps
        .iter_mut()
        .max_by(|a, b| a.1.rate().total_cmp(&b.1.rate()));
    if let Some(((phase, ..), seen)) = highest {
        let intervals = repetition.timeline.iter().filter(|one| one.phase == *phase);
        let backlog = seen
            .during
            .and_then(|(from_s, to_s)| has_backlog(intervals, from_s..to_s));
        seen.has_backlog = backlog == Some(true);
    }
    steps
}

fn read_phase(steps: &mut BTreeMap<Step, RateTotals>, index: usize, phase: &PhaseRecord) {
    let p99_s = phase.latency.percentiles_s.get("99");
    if let (Some(rate), Some(p99_s)) = (phase.offered_rate, p99_s) {
        let answered = phase.throughput * phase.elapsed_s;
        let seen = steps.entry((index, 0, 0)).or_default();
        seen.add(rate, (phase.started_s, phase.elapsed_s), answered, *p99_s);
    }
}

fn read_profile(
    steps: &mut BTreeMap<Step, RateTotals>,
    repetition: &Repetition,
    index: usize,
    profile: &[RateStep],
) {
    let began_s = repetition
        .phases
        .get(index)
        .map_or(0.0, |phase| phase.started_s);
    let intervals = repetition.timeline.iter();
    for interval in intervals.filter(|interval| interval.phase == index && interval.length_s > 0.0)
    {
        let moment_s = interval.at_s - began_s + interval.length_s / 2.0;
        if let Some((stretch, part, rate)) = rate_at(profile, moment_s) {
            let seen = steps.entry((index, stretch, part)).or_default();
            let answered = interval.operations as f64;
            seen.add(
                rate,
                (interval.at_s, interval.length_s),
                answered,
                interval.p99_s,
            );
        }
    }
}

/// Finds the step of the rate profile that is running `moment_s` seconds after the start of the phase. Returns the index
/// of the step, the number of the current part if the step is a ramp (otherwise 0), and the scheduled request rate.
/// Returns `None` after the end of the profile.
fn rate_at(profile: &[RateStep], moment_s: f64) -> Option<(usize, u32, f64)> {
    let mut left_s = moment_s;
    for (place, stretch) in profile.iter().enumerate() {
        let length_s = stretch.length.as_secs_f64();
        if left_s < length_s {
            let share = left_s / length_s;
            let part = if stretch.from == stretch.to {
                0
            } else {
                (share * STEPS_OF_A_RAMP) as u32
            };
            return Some((
                place,
                part,
                stretch.from + share * (stretch.to - stretch.from),
            ));
        }
        left_s -= length_s;
    }
    None
}

fn largest_rate(lines: &[Line<'_>]) -> f64 {
    let ends = lines.iter().filter_map(|line| line.answered.end());
    ends.map(|(rate, _)| rate).fold(0.0, f64::max)
}

/// Returns the lowest and the highest latency of all curves, as logarithms of seconds.
fn range(lines: &[Line<'_>]) -> Option<(f64, f64)> {
    let values = lines.iter().flat_map(|line| line.p99.values());
    let (low, high) = ends_of(values.filter(|value| value.is_finite()));
    (low <= high).then_some((low, high))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    use cachebench_model::recording::fixture::{pausing, served};

    /// The knee of a ramp from 100 to 2,000 requests per second in 12 seconds.
    fn knee_with(capacity: impl Fn(f64) -> f64) -> Option<f64> {
        let text = "keys: { count: 9 }\nphases: [ mix: { operations: get, rate: { from: 100/s, to: 2k/s, over: 12s } } ]";
        let variant = VariantRecord {
            label: String::new(),
            directives: Vec::new(),
            repetitions: vec![served(12.0, |at_s| 100.0 + at_s * 1900.0 / 12.0, capacity)],
        };
        knee(
            &line(
                cachebench_workload::parse(text).unwrap().first(),
                &variant,
                Ink::Text,
            )
            .unwrap(),
        )
    }

    #[test]
    fn a_pause_at_any_time_is_no_limit_and_does_not_hide_one() {
        for start in 0..120 {
            let pause = f64::from(start) / 10.0..f64::from(start + 8) / 10.0;
            assert_eq!(
                knee_with(pausing(std::slice::from_ref(&pause))),
                None,
                "{pause:?}"
            );
        }
        let early = [1.0..1.8, 2.5..2.6];
        let knee = knee_with(|at_s| pausing(&early)(at_s).min(1500.0)).unwrap();
        assert!((1380.0..1540.0).contains(&knee), "{knee}");
    }

    #[test]
    fn the_rate_depends_on_the_step_of_the_profile() {
        let step = |from, to, seconds| RateStep {
            from,
            to,
            length: Duration::from_secs(seconds),
        };
        let profile = [step(100.0, 100.0, 2), step(100.0, 300.0, 4)];
        assert_eq!(rate_at(&profile, 1.0), Some((0, 0, 100.0)));
        assert_eq!(rate_at(&profile, 4.0), Some((1, 8, 200.0)));
        assert_eq!(rate_at(&profile, 6.0), None);
    }
}
