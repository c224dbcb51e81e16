//! Plots when the requests of each client succeeded and failed while a cluster recovered from an event, with one row per variant.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::labels;
use super::labels::{Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name};
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use cachebench_model::recording::records::{
    EventRecord, Interval, PhaseRecord, Recording, VariantRecord,
};
use cachebench_model::stats::format;

const SERVED: Ink = Ink::Shade(2);
const FAILED: Ink = Ink::Bad;
const ROW: f64 = 20.0;
const ROW_GAP: f64 = 8.0;
/// Width in pixels of the clients' names at the left of the rows.
const NAME_ROOM: f64 = 150.0;
/// Height in pixels of the names of events above the first row.
const HEAD: f64 = 20.0;
/// Maximum number of variants in the plot.
const VARIANTS_MAX: usize = 16;
/// Successful requests with a distance of less than this many seconds are drawn as one period.
const ADJACENT_S: f64 = 0.15;

/// The phase with events in the first repetition of a variant.
struct Row<'a> {
    name: &'a str,
    phase: &'a PhaseRecord,
    intervals: Vec<&'a Interval>,
    events: Vec<&'a EventRecord>,
}

/// Draws the plot. Returns `None` if no client library sent requests during an event.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let plan = recording.first_plan();
    let mut clients = recording.experiment.plans().map(|plan| &plan.client);
    let event = plan
        .events
        .first()
        .filter(|_| clients.any(|client| !client.is_plain()))?;
    let rows = recording.variants.iter().take(VARIANTS_MAX);
    let rows: Vec<Row<'_>> = rows
        .filter_map(|variant| row(variant, event.phase))
        .collect();
    let length_s = rows
        .iter()
        .map(|row| row.phase.elapsed_s)
        .fold(0.0, f64::max);
    if rows.is_empty() || length_s <= 0.0 {
        return None;
    }
    let how_to_read = format!(
        "{}: each row shows the requests of one client. A gap means that the client was waiting for a reply. The number is the longest \
         time between two successful requests.{}",
        plan.name,
        super::repetitions::of_the_first(recording)
    );
    Some(canvas::draw(
        "Requests and outages by client",
        &how_to_read,
        |canvas| {
            let entries = [(SERVED, "requests succeed"), (FAILED, "a request fails")];
            let entries = entries.map(|(ink, name)| Entry::new(ink, Swatch::Square, name));
            let top = labels::legend(canvas, 0.0, &entries) + HEAD;
            draw_rows(canvas, &rows, length_s, top)
        },
    ))
}

fn row(variant: &VariantRecord, phase: usize) -> Option<Row<'_>> {
    let repetition = variant.repetitions.first()?;
    let record = repetition.phases.get(phase)?;
    let times = record.started_s..=record.started_s + record.elapsed_s;
    let intervals = repetition.timeline.iter();
    let events = repetition.events.iter();
    Some(Row {
        name: &variant.label,
        phase: record,
        intervals: intervals
            .filter(|interval| interval.phase == phase)
            .collect(),
        events: events.filter(|event| times.contains(&event.at_s)).collect(),
    })
}

fn draw_rows(canvas: &mut Canvas, rows: &[Row<'_>], length_s: f64, top: f64) -> f64 {
    // On a phone, the names are above the rows.
    let (beside, above) = if canvas.is_narrow() {
        (0.0, 16.0)
    } else {
        (NAME_ROOM, 0.0)
    };
    let left = canvas.left() + beside;
    let right = canvas.right() - theme::AXIS_ROOM;
    let first = canvas.panel_area(top, ROW).with_x(left, right);
    let panel_at = |place: usize| {
        let top = top + above + place as f64 * (above + ROW + ROW_GAP);
        let x = Axis::with_fitting_labels(0.0, length_s, right - left, format::short);
        Panel::without_y(first.with_y(top, top + ROW), x)
    };
    for (place, row) in rows.iter().enumerate() {
        let panel = panel_at(place);
        row.draw(canvas, &panel, place == 0);
        if place + 1 == rows.len() {
            panel.draw_x_ticks(canvas);
        }
    }
    let whole = Rect {
        bottom: panel_at(rows.len().saturating_sub(1)).area.bottom,
        ..panel_at(0).area
    };
    draw_x_axis_name(canvas, &whole, "seconds since the start of the phase")
}

impl Row<'_> {
    fn draw_requests(&self, canvas: &mut Canvas, panel: &Panel) {
        let area = panel.area;
        let end_s = self.phase.started_s + self.phase.elapsed_s;
        let right = panel.x(self.phase.elapsed_s);
        canvas.rect(Rect { right, ..area }, Ink::Band, 1.0);
        canvas.zone(area);
        let x = |at_s: f64| panel.x(at_s - self.phase.started_s);
        let mut fill = |from_s: f64, to_s: f64, ink, (name, value): (&str, String)| {
            let (left, right) = (x(from_s), x(to_s).min(area.right));
            let place = area.with_x(left, right.max(left + 1.0));
            canvas.rect(place, ink, 1.0);
            let [from, to] =
                [from_s, to_s].map(|at_s| format::seconds((at_s - self.phase.started_s).max(0.0)));
            canvas.read_spot(
                ink,
                place,
                &format!("{}, {from} to {to}", self.name),
                &[(name, value)],
            );
        };
        let served = self.served();
        for (from_s, to_s) in &served {
            fill(
                *from_s,
                *to_s,
                SERVED,
                ("requests succeed for", format::seconds(to_s - from_s)),
            );
        }
        let starts = served.iter().skip(1).map(|(from_s, _)| from_s);
        for ((_, from_s), to_s) in served.iter().zip(starts.chain([&end_s])) {
            fill(
                *from_s,
                *to_s,
                Ink::Band,
                ("no request succeeds for", format::seconds(to_s - from_s)),
            );
        }
        for interval in self.intervals.iter().filter(|interval| interval.errors > 0) {
            let failed = ("failed requests", format::count(interval.errors));
            fill(
                interval.at_s,
                interval.at_s + interval.length_s,
                FAILED,
                failed,
            );
        }
    }

    fn draw(&self, canvas: &mut Canvas, panel: &Panel, is_first: bool) {
        self.draw_requests(canvas, panel);
        let (area, mut free) = (panel.area, 0.0);
        for event in &self.events {
            let at = panel.x(event.at_s - self.phase.started_s);
            let edge = vec![(at, area.top - 2.0), (at, area.bottom + 2.0)];
            canvas.line(edge, Stroke::new(Ink::Text, 1.0).dashed());
            let y = area.top - if canvas.is_narrow() { 27.0 } else { 11.0 };
            let name = text_width::truncate(&event.what, theme::SMALL, canvas.right() - at);
            if is_first && at >= free {
                free = at + text_width::width(&name, theme::SMALL) + 6.0;
                canvas.text(Text::small(at, y, name));
            }
        }
        let middle = f64::midpoint(area.top, area.bottom);
        let name = |room| text_width::truncate(self.name, theme::BODY, room);
        canvas.text(match canvas.is_narrow() {
            true => Text::body(area.left, area.top - 10.0, name(area.width())),
            false => Text::body(area.left - 8.0, middle, name(NAME_ROOM - 10.0)).align(Align::End),
        });
        let gap = longest_gap(&self.served(), self.phase.started_s + self.phase.elapsed_s);
        let gap = format::seconds(gap);
        canvas.text(Text::body(area.right + 8.0, middle, gap));
    }

    /// Returns the periods in which requests succeeded, with their start and end in seconds.
    fn served(&self) -> Vec<(f64, f64)> {
        let mut served: Vec<(f64, f64)> = Vec::new();
        let successful = self.intervals.iter();
        for interval in successful.filter(|interval| interval.operations > interval.errors) {
            let end_s = interval.at_s + interval.length_s;
            match served.last_mut() {
                Some(last) if interval.at_s - last.1 < ADJACENT_S => last.1 = end_s,
                _ => served.push((interval.at_s, end_s)),
            }
        }
        served
    }
}

/// Returns the longest time in seconds between two successful requests, or until the end of the phase.
fn longest_gap(served: &[(f64, f64)], end_s: f64) -> f64 {
    let starts = served.iter().skip(1).map(|(from_s, _)| *from_s);
    let gaps = served.iter().zip(starts.chain([end_s]));
    gaps.map(|((_, to_s), next_s)| next_s - to_s)
        .fold(0.0, f64::max)
}
