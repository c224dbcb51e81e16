//! Plots the hit ratio by the size of the cache, with a line for each eviction policy.

use super::axis::{Axis, ends_of};
use super::canvas::{self, Canvas, Stroke};
use super::cited::{self, Cited};
use super::labels;
use super::labels::Entry;
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::theme;
use super::theme::Ink;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::sizes;

/// Minimum number of different sizes for which the plot is drawn.
const SIZES_MIN: usize = 3;
const HEIGHT: f64 = 290.0;
/// The axis goes on by this factor at both ends, so that a ring has room there.
const MARGIN: f64 = 1.1;

/// The hit ratios of one eviction policy, each with the logarithm of the cache size.
struct Line<'a> {
    policy: &'a str,
    points: Vec<(f64, Option<f64>)>,
}

/// A size that the answer recommends: its point on a line, and its name.
type Ring<'a> = ((f64, f64), &'a str);

/// Draws the plot. Returns `None` if the recording has fewer than three cache sizes.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    draw_of(
        recording,
        &Cited::new("hit ratio", Scope::ALL.metric(PhaseMeasure::HitRatio)),
        &[],
    )
}

/// Like [`draw`], for the hit ratio of a phase or a key space.
/// `chosen` has the indices and the names of the variants that the answer recommends.
pub fn draw_of(
    recording: &Recording,
    metric: &Cited<'_>,
    chosen: &[(usize, String)],
) -> Option<Svg> {
    let hits = metric.selector;
    // With different loads or targets, a line for each policy would mix them. `variant_curves` shows these.
    if recording.experiment.compares_loads() {
        return None;
    }
    let mut units: Vec<bool> = recording
        .variants
        .iter()
        .filter_map(size)
        .map(|(_, is_in_keys)| is_in_keys)
        .collect();
    units.dedup();
    // Sizes in keys and sizes in bytes do not fit on the same axis.
    let [is_in_keys] = units[..] else {
        return None;
    };
    // Limits that were calibrated for the same number of keys are one size.
    if !is_in_keys
        && !cachebench_verdicts::gate::exact::is_simulated(recording)
        && matches!(
            recording.first_plan().capacity,
            cachebench_model::plan::Capacity::Keys(_)
        )
    {
        return None;
    }
    let (lines, left_out) = lines(recording, hits);
    let most = lines.iter().map(|line| line.points.len()).max();
    if most.is_none_or(|most| most < SIZES_MIN) {
        return None;
    }
    let mut how_to_read = how_to_read(recording, &lines, left_out);
    let rings = chosen.iter().filter_map(|(index, name)| {
        let variant = recording.variants.get(*index)?;
        Some((
            (size(variant)?.0.log10(), hits.value(variant)?),
            name.as_str(),
        ))
    });
    let rings: Vec<Ring<'_>> = rings.collect();
    if !rings.is_empty() {
        how_to_read += " A ring marks the smallest size that meets the goal.";
    }
    // Where the variants have colours of their own, lines do not reuse them.
    let ink = if recording.variants.len() > theme::SERIES {
        Ink::Series
    } else {
        Ink::Shade
    };
    let entries = lines.iter().enumerate();
    let entries: Vec<Entry> = entries
        .map(|(number, line)| Entry::line(ink(number), line.policy))
        .collect();
    let lay_out =
        |canvas: &mut Canvas| lay_out(canvas, &lines, &entries, &rings, metric, is_in_keys);
    Some(canvas::draw(
        "Hit ratio by cache size",
        &how_to_read,
        lay_out,
    ))
}

fn lay_out(
    canvas: &mut Canvas,
    lines: &[Line<'_>],
    entries: &[Entry],
    rings: &[Ring<'_>],
    metric: &Cited<'_>,
    is_in_keys: bool,
) -> f64 {
    let area = labels::area_for_lines(canvas, entries, 10.0, HEIGHT);
    let points = lines.iter().flat_map(|line| &line.points);
    let (least, most) = ends_of(points.map(|(size, _)| 10_f64.powf(*size)));
    let (from, to) = (least / MARGIN, most * MARGIN);
    let panel = Panel {
        area,
        x: match is_in_keys {
            true => Axis::log_counts(from, to, area.width()),
            false => Axis::log_bytes(from, to, area.width()),
        },
        y: Axis::shares(area.height()),
    };
    panel.draw_axes(canvas, true);
    for (line, entry) in lines.iter().zip(entries) {
        draw_line(canvas, &panel, line, entry.ink, is_in_keys);
    }
    cited::draw_goal(canvas, &panel, metric.goal);
    cited::draw_rings(canvas, &panel, rings.iter().copied());
    let end = |line: &Line<'_>| line.points.last().and_then(|(x, y)| Some((*x, (*y)?)));
    labels::beside_ends(canvas, &panel, entries, lines.iter().map(end));
    draw_y_axis_name(canvas, &area, &metric.title);
    let name = if is_in_keys {
        "number of keys that fit (log)"
    } else {
        "maxmemory (log)"
    };
    let bottom = draw_x_axis_name(canvas, &area, name);
    cited::goal_entry(&[metric]).map_or(bottom, |goal| labels::legend(canvas, bottom, &[goal]))
}

fn how_to_read(recording: &Recording, lines: &[Line<'_>], left_out: usize) -> String {
    format!(
        "{}: share of the reads that found their key. Where a line becomes flat, more memory hardly helps.{}{}",
        recording.first_plan().name,
        match left_out {
            0 => String::new(),
            1 => " 1 more policy is only in the table.".to_owned(),
            count => format!(" {count} more policies are only in the table."),
        },
        if lines.iter().any(|line| line.policy == "belady") {
            " The belady line is the upper limit: a policy that knows all future requests."
        } else {
            ""
        }
    )
}

fn draw_line(canvas: &mut Canvas, panel: &Panel, line: &Line<'_>, ink: Ink, is_in_keys: bool) {
    panel.draw_line(canvas, &line.points, Stroke::new(ink, theme::LINE));
    let name = if line.policy.is_empty() {
        "hit ratio"
    } else {
        line.policy
    };
    panel.read_line(canvas, (ink, name), &line.points, |size, hit_ratio| {
        let size = 10_f64.powf(size).round();
        let size = match is_in_keys {
            true => format!("{} keys", format::count(size as u64)),
            false => format::bytes(size),
        };
        (size, format::percent(hit_ratio))
    });
    labels::mark_each(canvas, panel, ink, &line.points);
}

/// Returns a line for each eviction policy, with its sizes in ascending order, and the number of policies that are left out
/// because there are no more colours. The optimal policy `belady` is never left out.
fn lines<'a>(recording: &'a Recording, hits: Selector<'_>) -> (Vec<Line<'a>>, usize) {
    let mut lines: Vec<Line<'_>> = Vec::new();
    for variant in &recording.variants {
        let (Some((size, _)), Some(hit_ratio)) = (size(variant), hits.value(variant)) else {
            continue;
        };
        let (policy, _) = sizes::settings(variant);
        let curve = variant
            .steady_state()
            .into_iter()
            .flat_map(|(_, steady)| &steady.curve);
        let points = curve
            .map(|(size, hit_ratio)| (*size as f64, *hit_ratio))
            .chain([(size, hit_ratio)]);
        let points: Vec<_> = points
            .map(|(size, hit_ratio)| (size.log10(), Some(hit_ratio)))
            .collect();
        let known = lines.iter().position(|line| line.policy == policy);
        match known.and_then(|known| lines.get_mut(known)) {
            Some(line) => line.points.extend(points),
            None => lines.push(Line { policy, points }),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_shows_its_goal_and_its_result() {
        let mut recording = cachebench_model::recording::fixture::zipf_read();
        recording.variants = vec![recording.variants[0].clone(); 3];
        for (variant, keys) in recording.variants.iter_mut().zip([100, 200, 400]) {
            variant.repetitions[0].capacity_keys = Some(keys);
        }
        let metric = Cited {
            goal: Some(0.8),
            ..Cited::new("hits", Scope::ALL.metric(PhaseMeasure::HitRatio))
        };
        let svg = draw_of(&recording, &metric, &[(1, "200 keys".to_owned())]).unwrap();
        assert!(svg.contains(">goal: 80%<") && svg.contains(">200 keys<"));
        crate::svg_checks::check_layouts("sizes", &svg);
    }
}
