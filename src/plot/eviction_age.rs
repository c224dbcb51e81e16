//! Plots the share of keys that are still present over their idle time, with a panel for each group of keys.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Stroke, Text};
use super::grid::Grid;
use super::labels::{self, Entry};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::readings::Point;
use super::survival_curve::draw_panel_name;
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};
use cachebench_model::recording::fates::{EvictionAge, GroupFates};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::stats::format;

const PANELS_MAX: usize = 6;
const HEAD: f64 = 26.0;

/// The fates of one group in each variant.
type Lines<'a> = Vec<(&'a VariantRecord, GroupFates)>;

/// Draws the plot. Returns `None` if no eviction age is known.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let of_group = |group| {
        Lines::from_iter(
            recording
                .variants
                .iter()
                .filter_map(|variant| Some((variant, variant.fates(group)?))),
        )
    };
    let groups = recording.followed_groups().into_iter().map(of_group);
    let groups = groups.filter(|lines| ages(lines).any(|age| age.percentile_s(1).is_some()));
    let groups: Vec<_> = groups.take(PANELS_MAX).collect();
    let range = range(&groups)?;
    let how_to_read = format!(
        "{}: the chance that a key is still there after nobody has used it for so long, unless it expires. A line ends where too few \
         keys stayed idle to tell.",
        recording.first_plan().name
    );
    Some(canvas::draw(
        "Survival by idle time",
        &how_to_read,
        |canvas| {
            // A single variant needs no legend.
            let named = match &recording.variants[..] {
                [_] => &[],
                several => several,
            };
            let entries: Vec<_> = named
                .iter()
                .map(|variant| Entry::line(Ink::of_variant(recording, variant), &variant.label))
                .collect();
            let top = labels::legend_if(!entries.is_empty(), canvas, &entries);
            let grid = Grid::new(
                canvas,
                groups.len(),
                top,
                HEAD,
                if groups.len() > 2 { 150.0 } else { 240.0 },
            );
            for (index, lines) in groups.iter().enumerate() {
                let area = grid.area(index);
                let panel = Panel {
                    area,
                    x: Axis::log_seconds(range.0, range.1, area.width()),
                    y: Axis::shares(area.height()),
                };
                panel.draw_axes(canvas, grid.is_leftmost(index));
                draw_group(canvas, &panel, recording, lines);
            }
            let area = grid.whole();
            draw_x_axis_name(canvas, &area, "time since the last use of a key");
            draw_y_axis_name(canvas, &area, "share of keys not evicted");
            area.below_axis()
        },
    ))
}

fn ages<'a>(lines: &'a Lines<'_>) -> impl Iterator<Item = &'a EvictionAge> {
    lines
        .iter()
        .filter_map(|(_, fates)| fates.eviction_age.as_ref())
}

/// The idle times on the axis, in seconds. It has room for the TTLs.
fn range(groups: &[Lines<'_>]) -> Option<(f64, f64)> {
    let all = || groups.iter().flat_map(ages);
    let ttls_s = groups.iter().flatten().filter_map(|(_, fates)| fates.ttl_s);
    let longest_s = all().map(|age| age.observed_s).reduce(f64::max)?;
    let from_s = all()
        .filter_map(|age| age.percentile_s(1))
        .fold(longest_s / 5.0, f64::min)
        .max(longest_s / 1e4)
        / 2.0;
    Some((from_s, ttls_s.fold(longest_s, f64::max) * 1.5))
}

fn draw_group(canvas: &mut Canvas, panel: &Panel, recording: &Recording, lines: &Lines<'_>) {
    let place = |seconds: f64| seconds.log10().clamp(panel.x.from, panel.x.to);
    let mut ttls: Vec<String> = Vec::new();
    for (index, (variant, fates)) in lines.iter().enumerate() {
        if index == 0 {
            draw_panel_name(canvas, &panel.area, &fates.name);
        }
        if let Some(ttl_s) = fates.ttl_s
            && (ttls.is_empty() || recording.experiment.compares_loads())
        {
            mark_ttl(canvas, panel, ttl_s, &mut ttls);
        }
        let Some(age) = fates
            .eviction_age
            .as_ref()
            .filter(|age| age.observed_s > 0.0)
        else {
            continue;
        };
        let left = |percent: usize| 1.0 - percent as f64 / 100.0;
        let steps = (1..)
            .zip(&age.percentiles_s)
            .map(|(percent, seconds)| (*seconds, left(percent)));
        let start = [(0.0, 1.0), (age.percentile_s(1).unwrap_or(0.0), 1.0)];
        let points: Vec<_> = start
            .into_iter()
            .chain(steps)
            .chain([(age.observed_s, left(age.percentiles_s.len()))])
            .collect();
        let curve: Vec<_> = points
            .iter()
            .map(|(seconds, share)| (place(*seconds), Some(*share)))
            .collect();
        let ink = Ink::of_variant(recording, variant);
        panel.draw_line(canvas, &curve, Stroke::new(ink, theme::LINE));
        if lines.len() > 1 {
            labels::markers(canvas, panel, ink, &curve);
        }
        let readings = points
            .iter()
            .skip(1)
            .step_by(5)
            .filter(|(seconds, _)| *seconds > 0.0)
            .map(|(seconds, share)| Point {
                pixels: (panel.x(place(*seconds)), panel.y(*share)),
                title: format!("idle for {}", format::seconds(*seconds)),
                value: format::percent(*share),
            });
        canvas.read_line(ink, &variant.label, readings);
    }
}

/// Draws a line at a TTL, unless it is among the `marked` ones.
fn mark_ttl(canvas: &mut Canvas, panel: &Panel, ttl_s: f64, marked: &mut Vec<String>) {
    let (at, text) = (
        ttl_s.log10().max(panel.x.from),
        format!("TTL {}", format::long_seconds(ttl_s)),
    );
    if !marked.contains(&text) {
        panel.mark_x(canvas, at, Stroke::new(Ink::Limit, 1.2).dashed());
        // The lines end at the TTL at the latest, so there is room on its right, unless the panel ends there.
        let has_room =
            panel.area.right - panel.x(at) > text_width::width(&text, theme::SMALL) + 5.0;
        let (gap, align) = if has_room {
            (5.0, Align::Start)
        } else {
            (-5.0, Align::End)
        };
        let y = panel.area.top + 12.0 + 14.0 * marked.len() as f64;
        canvas.text(
            Text::small(panel.x(at) + gap, y, text.as_str())
                .muted()
                .align(align),
        );
        marked.push(text);
    }
}
