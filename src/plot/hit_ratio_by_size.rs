//! Plots the hit ratio by the size of the cache, with a line for each eviction policy.

use super::axis::Axis;
use super::canvas::{Canvas, PlotError, Rect, Stroke};
use super::labels;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::theme;
use super::theme::Ink;
use crate::recording::model::{Recording, VariantRecord};

/// Minimum number of different sizes for which the plot is drawn.
const SIZES_MIN: usize = 3;
const HEIGHT: f64 = 290.0;

/// The hit ratios of one eviction policy, each with the logarithm of the cache size.
struct Line<'a> {
    policy: &'a str,
    points: Vec<(f64, Option<f64>)>,
}

/// Draws the plot. Returns `None` if the recording has fewer than three cache sizes.
///
/// # Errors
/// When the SVG cannot be written, which would be a bug.
pub(super) fn draw(recording: &Recording) -> Result<Option<String>, PlotError> {
    let mut units: Vec<bool> = recording
        .variants
        .iter()
        .filter_map(size)
        .map(|(_, is_in_keys)| is_in_keys)
        .collect();
    units.dedup();
    // Sizes in keys and sizes in bytes do not fit on the same axis.
    let [is_in_keys] = units[..] else {
        return Ok(None);
    };
    let (lines, left_out) = lines(recording);
    let most = lines.iter().map(|line| line.points.len()).max();
    if most.is_none_or(|most| most < SIZES_MIN) {
        return Ok(None);
    }
    let how_to_read = how_to_read(recording, &lines, left_out);
    let (mut canvas, top) = Canvas::titled("Hit ratio by cache size", &how_to_read);
    let beside = match lines.len() {
        1 => 0.0,
        _ => labels::room_beside(lines.iter().map(|line| line.policy)),
    };
    let area = Rect {
        left: theme::MARGIN + theme::AXIS_ROOM,
        top: top + 8.0,
        right: theme::WIDTH - theme::MARGIN - beside,
        bottom: top + 8.0 + HEIGHT,
    };
    let sizes = || {
        lines
            .iter()
            .flat_map(|line| &line.points)
            .map(|(size, _)| 10_f64.powf(*size))
    };
    let (from, to) = (
        sizes().fold(f64::MAX, f64::min),
        sizes().fold(0.0, f64::max),
    );
    let panel = Panel {
        area,
        x: match is_in_keys {
            true => Axis::log_counts(from, to, area.width()),
            false => Axis::log_memory(from, to, area.width()),
        },
        y: Axis::shares(HEIGHT),
    };
    panel.draw_frame(&mut canvas);
    panel.draw_x_ticks(&mut canvas);
    panel.draw_y_ticks(&mut canvas);
    draw_lines(&mut canvas, &panel, &lines);
    draw_y_axis_name(&mut canvas, &area, "hit ratio");
    let name = if is_in_keys {
        "number of keys that fit (log)"
    } else {
        "maxmemory (log)"
    };
    draw_x_axis_name(&mut canvas, &area, name);
    canvas
        .render(area.bottom + theme::TICK_ROOM + theme::NAME_ROOM + 8.0)
        .map(Some)
}

fn how_to_read(recording: &Recording, lines: &[Line<'_>], left_out: usize) -> String {
    format!(
        "{}: share of the reads that found their key. Where a line becomes flat, more memory hardly helps.{}{}",
        recording.plan.name,
        match left_out {
            0 => String::new(),
            1 => " 1 more policy is only in the table.".to_owned(),
            count => format!(" {count} more policies are only in the table."),
        },
        if lines.iter().any(|line| line.policy == "belady") {
            " No eviction policy can be above the line belady, which knows all future requests."
        } else {
            ""
        }
    )
}

fn draw_lines(canvas: &mut Canvas, panel: &Panel, lines: &[Line<'_>]) {
    for (series, line) in lines.iter().enumerate() {
        panel.draw_line(
            canvas,
            &line.points,
            Stroke::new(Ink::Series(series), theme::LINE),
        );
        for (x, y) in &line.points {
            if let Some(y) = y {
                labels::marker(canvas, series, (panel.x(*x), panel.y(*y)));
            }
        }
    }
    if lines.len() > 1 {
        let end = |line: &Line<'_>| line.points.last().and_then(|(x, y)| Some((*x, (*y)?)));
        let ends = lines.iter().enumerate();
        let ends: Vec<_> = ends
            .filter_map(|(series, line)| Some((series, end(line)?, line.policy)))
            .collect();
        labels::beside_ends(canvas, panel, &ends);
    }
}

/// Returns a line for each eviction policy, with its sizes in ascending order, and the number of policies that are left out
/// because there are no more colours. The optimal policy `belady` is never left out.
fn lines(recording: &Recording) -> (Vec<Line<'_>>, usize) {
    let mut lines: Vec<Line<'_>> = Vec::new();
    for variant in &recording.variants {
        let (Some((size, _)), Some(hit_ratio)) = (size(variant), hit_ratio(variant)) else {
            continue;
        };
        let policy = variant
            .directives
            .iter()
            .find(|one| one.name == "maxmemory-policy");
        let policy = policy.map_or("", |one| one.value.as_str());
        let point = (size.log10(), Some(hit_ratio));
        let known = lines.iter().position(|line| line.policy == policy);
        match known.and_then(|known| lines.get_mut(known)) {
            Some(line) => line.points.push(point),
            None => lines.push(Line {
                policy,
                points: vec![point],
            }),
        }
    }
    for line in &mut lines {
        line.points.sort_by(|a, b| a.0.total_cmp(&b.0));
        line.points.dedup_by_key(|point| point.0);
    }
    let left_out = lines.len().saturating_sub(theme::SERIES);
    if left_out > 0 {
        // The sort is stable, so the others keep their order.
        lines.sort_by_key(|line| line.policy != "belady");
        lines.truncate(theme::SERIES);
    }
    (lines, left_out)
}

/// Returns the size of a variant's cache, and whether this is a number of keys. Otherwise it is in bytes.
fn size(variant: &VariantRecord) -> Option<(f64, bool)> {
    let repetition = variant.repetitions.first()?;
    let bytes = Some(repetition.maxmemory_bytes).filter(|bytes| *bytes > 0);
    let keys = repetition.capacity_keys.map(|keys| (keys as f64, true));
    keys.or_else(|| Some((bytes? as f64, false)))
}

/// Returns the hit ratio of all phases and repetitions together.
fn hit_ratio(variant: &VariantRecord) -> Option<f64> {
    variant.reads().hit_ratio()
}
