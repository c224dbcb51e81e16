//! Plots which share of the requests each node of a cluster got, with one panel per phase or per variant.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Stroke, Text};
use super::grid::Grid;
use super::labels::{self, Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};
use cachebench_model::recording::records::{
    PhaseRecord, Recording, VariantRecord, requests_of_serving_nodes,
};
use cachebench_model::stats::format;

const PANELS_MAX: usize = 6;

/// The nodes that got requests in a phase, each with its share, the busiest first.
struct Shares<'a> {
    name: &'a str,
    ink: Ink,
    nodes: Vec<(&'a str, f64)>,
}

/// Draws the plot. Returns `None` if the requests did not go to several nodes.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let (mut panels, which): (Vec<Shares<'_>>, _) = match recording.variants.as_slice() {
        [variant] => (phases(recording, variant).collect(), ""),
        several => {
            let last = |variant| {
                let shares = phases(recording, variant).last()?;
                Some(Shares {
                    name: &variant.label,
                    ..shares
                })
            };
            (
                several.iter().filter_map(last).collect(),
                " in the last phase",
            )
        }
    };
    if recording.variants.len() == 1 {
        panels.drain(..panels.len().saturating_sub(PANELS_MAX));
    }
    if panels.iter().all(|panel| panel.nodes.len() < 2) {
        return None;
    }
    let how_to_read = format!(
        "{}: each bar is a master, or a replica that got requests{which}. The busiest node limits what the cluster can serve.{}",
        recording.first_plan().name,
        super::repetitions::of_the_first(recording)
    );
    Some(canvas::draw(
        "Share of requests by node",
        &how_to_read,
        |canvas| lay_out(canvas, &panels),
    ))
}

fn phases<'a>(
    recording: &Recording,
    variant: &'a VariantRecord,
) -> impl Iterator<Item = Shares<'a>> + use<'a> {
    let ink = Ink::of_variant(recording, variant);
    let first = variant.repetitions.first();
    let phases = first.into_iter().flat_map(|one| &one.phases);
    phases.filter_map(move |phase: &'a PhaseRecord| {
        let requests = requests_of_serving_nodes(phase, first?.cluster.as_ref());
        let all: f64 = requests.iter().map(|(_, count)| *count as f64).sum();
        let mut nodes: Vec<_> = requests
            .into_iter()
            .map(|(node, count)| (node, count as f64 / all))
            .collect();
        nodes.sort_by(|a, b| b.1.total_cmp(&a.1));
        (!nodes.is_empty()).then_some(Shares {
            name: &phase.name,
            ink,
            nodes,
        })
    })
}

fn lay_out(canvas: &mut Canvas, panels: &[Shares<'_>]) -> f64 {
    let top = labels::legend(
        canvas,
        0.0,
        &[Entry::new(Ink::Limit, Swatch::Dashed, "even share")],
    );
    let height = if canvas.is_narrow() { 90.0 } else { 130.0 };
    let grid = Grid::new(canvas, panels.len(), top, 22.0, height);
    let shares = panels.iter().flat_map(|panel| &panel.nodes);
    let largest = shares.map(|(_, share)| *share).fold(0.0, f64::max);
    let names = panels.iter().map(|panel| panel.name);
    let names = labels::fit_variant_names(names, grid.area(0).width());
    for (index, (shares, name)) in panels.iter().zip(names).enumerate() {
        let area = grid.area(index);
        let y = Axis::from_zero((largest * 1.15).min(1.0), 1.0, height, format::percent);
        let panel = Panel {
            area,
            x: Axis::blank(),
            y,
        };
        labels::name_variant(canvas, (area.left, area.top - 16.0), shares.ink, &name);
        panel.draw_frame(canvas);
        if grid.is_leftmost(index) {
            panel.draw_y_ticks(canvas);
        }
        draw_bars(canvas, &panel, shares);
    }
    let whole = grid.whole();
    draw_y_axis_name(canvas, &whole, "requests");
    let whole = whole.with_y(whole.top, whole.bottom - 12.0);
    draw_x_axis_name(canvas, &whole, "nodes, the busiest first")
}

fn draw_bars(canvas: &mut Canvas, panel: &Panel, shares: &Shares<'_>) {
    let (area, count) = (panel.area, shares.nodes.len() as f64);
    let step = area.width() / count;
    for (place, (node, share)) in shares.nodes.iter().enumerate() {
        let middle = area.left + step * (place as f64 + 0.5);
        let half = (step * 0.4).min(32.0);
        let column = area.with_x(middle - half, middle + half);
        canvas.rect(column.with_y(panel.y(*share), area.bottom), shares.ink, 1.0);
        let value = format::percent(*share);
        canvas.read_spot(
            shares.ink,
            column,
            node,
            &[("share of the requests", value.clone())],
        );
        if place == 0 || text_width::width(&value, theme::SMALL) + 4.0 <= step {
            let y = panel.y(share.max(1.0 / count)) - 8.0;
            canvas.text(Text::small(middle, y.max(area.top - 3.0), value).align(Align::Middle));
        }
    }
    let even = panel.y(1.0 / count);
    canvas.horizontal(even, area, Stroke::new(Ink::Limit, 1.2).dashed());
}
