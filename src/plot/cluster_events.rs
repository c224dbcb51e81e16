//! Draws cluster events, such as failovers, into a panel over time.

use super::canvas::{Canvas, Role, Stroke, Text};
use super::panel::Panel;
use super::text_width;
use super::theme;
use super::theme::Ink;
use super::time_axis::LoadTime;
use cachebench_model::recording::outages::{Episode, ShardOutage, Symptom, longest_recovery_s};
use cachebench_model::recording::records::{EventRecord, Repetition};
use cachebench_model::stats::format;

/// Height in pixels of a row of event labels.
const LABEL_HEIGHT: f64 = 14.0;
/// Height in pixels of the phase names above a panel.
const PHASE_NAMES: f64 = 18.0;
/// Distance in pixels between the line of an event and its label, and between two labels in the
/// same row.
const LABEL_GAP: f64 = 4.0;
/// Opacity of the area that marks the duration of an event. The curves stay visible below it.
const DURATION_OPACITY: f64 = 0.09;

/// The events that a panel shows.
pub(super) struct Events<'a> {
    pub(super) repetition: Option<&'a Repetition>,
    /// Whether the time until the recovery is shown too.
    pub(super) has_outcomes: bool,
}

impl<'a> Events<'a> {
    pub(super) fn of(repetition: &'a Repetition) -> Self {
        Self {
            repetition: Some(repetition),
            has_outcomes: true,
        }
    }
}

/// Marks the outages, and draws a line at the start of each event, and another at the end of events with a duration.
pub(super) fn draw(canvas: &mut Canvas, panel: &Panel, time: &LoadTime, events: &Events<'_>) {
    let Some(repetition) = events.repetition else {
        return;
    };
    let x = |moment_s| panel.x(time.at(repetition, moment_s));
    let outages = repetition.outages();
    // The latency of an application shows when it is slow.
    let marked = outages
        .episodes()
        .filter(|episode| events.has_outcomes && episode.longest().symptom != Symptom::Slow);
    for times_s in marked.map(Episode::times_s) {
        let interrupted = panel.area.with_x(x(times_s.start), x(times_s.end));
        canvas.rect(interrupted, Ink::Bad, DURATION_OPACITY);
    }
    for event in &repetition.events {
        let (left, right) = (x(event.at_s), event.ended_s.map(x));
        if let Some(right) = right {
            let during = panel.area.with_x(left, right);
            canvas.rect(during, Ink::Text, DURATION_OPACITY);
        }
        for edge in [Some(left), right].into_iter().flatten() {
            canvas.vertical(edge, panel.area, Stroke::new(Ink::Text, 1.0).dashed());
        }
    }
}

/// Returns the height in pixels that the event labels need above a panel.
pub(super) fn label_height(panel: &Panel, time: &LoadTime, events: &Events<'_>) -> f64 {
    let lines = places(panel, time, events).into_iter();
    lines
        .map(|(_, line, _)| (line + 1) as f64 * LABEL_HEIGHT)
        .fold(0.0, f64::max)
}

/// Writes the event labels above the phase names of a panel. Labels that would overlap move to another row.
pub(super) fn name_above(canvas: &mut Canvas, panel: &Panel, time: &LoadTime, events: &Events<'_>) {
    let top = panel.area.top - PHASE_NAMES - label_height(panel, time, events);
    for (x, line, name) in places(panel, time, events) {
        let y = top + 9.0 + line as f64 * LABEL_HEIGHT;
        canvas.text(Text::small(x, y, name).with_role(Role::Timed));
    }
}

/// Returns the position, the row and the text of each event label. Text that does not fit is
/// truncated.
fn places(panel: &Panel, time: &LoadTime, events: &Events<'_>) -> Vec<(f64, usize, String)> {
    let Some(repetition) = events.repetition else {
        return Vec::new();
    };
    let (mut ends, mut places): (Vec<f64>, Vec<(f64, usize, String)>) = (Vec::new(), Vec::new());
    for event in &repetition.events {
        let name = if events.has_outcomes {
            name_of(event, &repetition.outages_after(event))
        } else {
            event.what.clone()
        };
        let name = text_width::truncate(&name, theme::SMALL, panel.area.width());
        let begin = panel.x(time.at(repetition, event.at_s)) + LABEL_GAP;
        // A label that would leave the plot is placed left of its line.
        let width = text_width::width(&name, theme::SMALL);
        let is_cut = begin + width > panel.area.right;
        let begin = if is_cut {
            (begin - 2.0 * LABEL_GAP - width).max(panel.area.left)
        } else {
            begin
        };
        let free = ends.iter().position(|end| *end <= begin);
        let line = free.unwrap_or(ends.len());
        ends.resize(ends.len().max(line + 1), 0.0);
        if let Some(end) = ends.get_mut(line) {
            *end = begin + width + LABEL_GAP;
        }
        places.push((begin, line, name));
    }
    places
}

/// Returns the label of an event, with its duration and the time until the recovery if it has them.
fn name_of(event: &EventRecord, outages: &[ShardOutage]) -> String {
    let mut name = event.what.clone();
    if let Some(ended_s) = event.ended_s {
        let took = format::seconds(ended_s - event.at_s);
        name = format!("{name} ({took})");
    }
    if let Some(recovery_s) = longest_recovery_s(outages).filter(|time_s| time_s.is_finite()) {
        name.push_str(&format!(", recovery {}", format::seconds(recovery_s)));
    }
    if event.failure.is_some() {
        name.push_str(" failed");
    }
    name
}
