//! Plots the requests per second of every cluster node over time, with one row per node and a common scale.

use super::axis::Axis;
use super::canvas::{self, Canvas, Rect, Stroke, Text};
use super::cluster_events::{self, Events};
use super::labels;
use super::labels::{Entry, Swatch};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::readings::Point;
use super::slot_owners;
use super::slot_owners::Period;
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use super::time_axis::LoadTime;
use super::time_rows::{draw_bands, key_of_phases, time_axis};
use super::time_scale::TimeScale;
use cachebench_model::recording::records::{
    ClusterLoad, ClusterSlice, Recording, Repetition, VariantRecord,
};
use cachebench_model::stats::{format, per_second};

/// The colour of the requests to replicas. Those to masters have the colour of the variant.
const REPLICA: Ink = Ink::Shade(2);

const ROW: f64 = 40.0;
/// Height in pixels of the name of a node above its row.
const ROW_NAME: f64 = 22.0;
/// Height in pixels of the phase names above the first row.
const HEAD: f64 = 20.0;
/// If the highest request rate exceeds the 90th percentile of the rates by more than this factor, the scale is
/// shortened and the peaks are cut off.
const PEAK_FACTOR: f64 = 4.0;
/// Maximum number of variants in the plot.
const VARIANTS_MAX: usize = 6;
/// Maximum number of nodes in the plot per variant.
const NODES_MAX: usize = 16;

/// The requests to each node in the first repetition of a variant.
struct Block<'a> {
    variant: &'a VariantRecord,
    ink: Ink,
    repetition: &'a Repetition,
    load: &'a ClusterLoad,
    time: LoadTime,
    scale: TimeScale,
    masters: Vec<Period>,
}

/// Draws the plot. Returns `None` if the target was not a cluster.
pub(super) fn draw(recording: &Recording) -> Option<Svg> {
    let variants = recording
        .variants
        .iter()
        .filter_map(|variant| block(recording, variant));
    let blocks: Vec<Block<'_>> = variants.take(VARIANTS_MAX).collect();
    let (most, cut) = scale(&blocks)?;
    let how_to_read = format!(
        "{}: each row shows the requests per second to one node, including those that it redirected. The number after its name is the \
         node's share of all requests.{cut}{}",
        recording.first_plan().name,
        super::repetitions::of_the_first(recording)
    );
    Some(canvas::draw("Load per node", &how_to_read, |canvas| {
        let mut top = labels::legend(canvas, 0.0, &entries(&blocks));
        let times: Vec<&LoadTime> = blocks.iter().map(|block| &block.time).collect();
        let width = canvas.panel_area(top, ROW).width();
        top = key_of_phases(canvas, top, &times, width);
        let names = blocks.iter().map(|block| block.variant.label.as_str());
        for (block, name) in blocks.iter().zip(labels::fit_variant_names(names, width)) {
            if blocks.len() > 1 {
                labels::name_variant(
                    canvas,
                    (canvas.panel_area(top, ROW).left, top + 10.0),
                    block.ink,
                    &name,
                );
                top += HEAD;
            }
            top = block.draw(canvas, top, most);
        }
        top
    }))
}

fn entries(blocks: &[Block<'_>]) -> Vec<Entry> {
    let entry = |ink, name: &str| Entry::new(ink, Swatch::Shade(0.7), name);
    let has_replicas = blocks.iter().any(|block| {
        let nodes = 0..block.load.nodes.len();
        nodes.into_iter().any(|node| {
            let parts = block.parts(node);
            parts.iter().any(|(is_master, _)| !is_master)
        })
    });
    let replica = has_replicas.then(|| entry(REPLICA, "node is a replica"));
    let alone = blocks.first().filter(|_| blocks.len() == 1);
    alone
        .map(|block| entry(block.ink, "node is a master"))
        .into_iter()
        .chain(replica)
        .collect()
}

fn block<'a>(recording: &Recording, variant: &'a VariantRecord) -> Option<Block<'a>> {
    let repetition = variant.repetitions.first()?;
    let load = repetition.cluster.as_ref()?;
    let time = LoadTime::of(&variant.repetitions)?;
    Some(Block {
        variant,
        ink: Ink::of_variant(recording, variant),
        repetition,
        load,
        scale: TimeScale::real(recording, &time, [variant], 1),
        time,
        masters: slot_owners::periods(load),
    })
}

/// Returns the highest request rate on the scale, and a note if higher peaks are cut off. `None` if there were no
/// requests.
fn scale(blocks: &[Block<'_>]) -> Option<(f64, String)> {
    let mut peaks: Vec<(f64, f64)> = blocks.iter().flat_map(Block::peaks).collect();
    peaks.sort_by(|a, b| a.0.total_cmp(&b.0));
    let most = peaks.last().map(|peak| peak.0).filter(|most| *most > 0.0)?;
    let all: f64 = peaks.iter().map(|peak| peak.1).sum();
    let mut below = 0.0;
    let usual = peaks.iter().find(|peak| {
        below += peak.1;
        below >= 0.9 * all
    });
    match usual.map(|peak| peak.0).filter(|usual| *usual > 0.0) {
        Some(usual) if usual * PEAK_FACTOR < most => Some((
            usual * 1.5,
            format!(
                " Peaks above the scale are cut off; the highest is {}/s.",
                format::short(most)
            ),
        )),
        _ => Some((most, String::new())),
    }
}

fn rate(slice: &ClusterSlice, node: usize) -> f64 {
    let requests = slice.requests.get(node).copied().unwrap_or_default();
    per_second(requests, slice.length_s)
}

impl Block<'_> {
    /// Returns for each time slice the highest request rate of any node, and the duration of the slice.
    fn peaks(&self) -> impl Iterator<Item = (f64, f64)> {
        let slices = self.load.slices.iter();
        slices.map(|slice| {
            let rates = (0..self.load.nodes.len()).map(|node| rate(slice, node));
            (rates.fold(0.0, f64::max), slice.length_s)
        })
    }

    fn requests(&self, node: usize) -> u64 {
        let slices = self.load.slices.iter();
        slices.filter_map(|slice| slice.requests.get(node)).sum()
    }

    /// Returns the indices of the nodes that got requests, up to [`NODES_MAX`].
    fn nodes(&self) -> impl Iterator<Item = usize> {
        let nodes = 0..self.load.nodes.len();
        nodes
            .filter(|node| self.requests(*node) > 0)
            .take(NODES_MAX)
    }

    /// Draws the rows of a variant from the height `top` on. Returns the height at which they end.
    fn draw(&self, canvas: &mut Canvas, top: f64, most: f64) -> f64 {
        let nodes: Vec<usize> = self.nodes().collect();
        let events = Events::of(self.repetition);
        let height = nodes.len() as f64 * (ROW_NAME + ROW);
        let area = canvas.panel_area(top, height);
        let x = time_axis(&self.time, self.time.end(), area.width());
        let mut whole = Panel::without_y(area, x);
        let top = top + cluster_events::label_height(&whole, &self.time, &events) + HEAD;
        whole.area = canvas.panel_area(top, height);
        draw_bands(canvas, &whole, &self.time);
        cluster_events::draw(canvas, &whole, &self.time, &events);
        cluster_events::name_above(canvas, &whole, &self.time, &events);
        whole.draw_x_ticks(canvas);
        for (place, node) in nodes.iter().enumerate() {
            let panel = Panel {
                area: canvas.panel_area(top + ROW_NAME + place as f64 * (ROW_NAME + ROW), ROW),
                x: whole.x.clone(),
                y: Axis::from_zero(most, 1.0, ROW, format::short),
            };
            panel.draw_frame(canvas);
            canvas.read_time(&self.scale, panel.x.to);
            panel.draw_y_ticks(canvas);
            self.draw_node(canvas, &panel, *node);
            self.name_node(canvas, &panel.area, *node);
        }
        draw_x_axis_name(canvas, &whole.area, "time under load (seconds)");
        draw_y_axis_name(canvas, &whole.area, "requests/s");
        whole.area.below_axis()
    }

    /// Divides the time slices of a node into periods in which it was a master or a replica. Periods without requests
    /// are left out.
    fn parts(&self, node: usize) -> Vec<(bool, Vec<&ClusterSlice>)> {
        let mut parts: Vec<(bool, Vec<&ClusterSlice>)> = Vec::new();
        for slice in &self.load.slices {
            let middle_s = slice.at_s + slice.length_s / 2.0;
            let is_master = slot_owners::is_master(&self.masters, node, middle_s);
            let last = parts.last_mut().filter(|(was_master, slices)| {
                let end_s = slices.last().map_or(0.0, |last| last.at_s + last.length_s);
                *was_master == is_master && (end_s - slice.at_s).abs() < 1e-6
            });
            match last {
                Some((_, slices)) => slices.push(slice),
                None => parts.push((is_master, vec![slice])),
            }
        }
        let is_idle =
            |slices: &[&ClusterSlice]| slices.iter().all(|slice| rate(slice, node) == 0.0);
        parts.retain(|(_, slices)| !is_idle(slices));
        parts
    }

    fn draw_node(&self, canvas: &mut Canvas, panel: &Panel, node: usize) {
        let at = |moment_s| panel.x(self.time.at(self.repetition, moment_s));
        for (is_master, slices) in self.parts(node) {
            let ink = if is_master { self.ink } else { REPLICA };
            let step = |slice: &&ClusterSlice| {
                let y = panel.y(rate(slice, node));
                [(at(slice.at_s), y), (at(slice.at_s + slice.length_s), y)]
            };
            let steps: Vec<(f64, f64)> = slices.iter().flat_map(step).collect();
            let (Some(first), Some(last)) = (steps.first(), steps.last()) else {
                continue;
            };
            let ground = [(last.0, panel.area.bottom), (first.0, panel.area.bottom)];
            let outline = steps.iter().copied().chain(ground).collect();
            canvas.area(outline, ink, 0.35);
            canvas.line(steps, Stroke::new(ink, 1.4));
            let points = slices.iter().map(|slice| {
                let at = self
                    .time
                    .at(self.repetition, slice.at_s + slice.length_s / 2.0);
                Point {
                    pixels: (panel.x(at), panel.y(rate(slice, node))),
                    title: self.time.say(at),
                    value: format!("{}/s", format::short(rate(slice, node))),
                }
            });
            canvas.read_line(
                ink,
                if is_master {
                    "as a master"
                } else {
                    "as a replica"
                },
                points,
            );
        }
    }

    fn name_node(&self, canvas: &mut Canvas, area: &Rect, node: usize) {
        let all: u64 = (0..self.load.nodes.len())
            .map(|node| self.requests(node))
            .sum();
        let share = self.requests(node) as f64 / all.max(1) as f64;
        let name = self.load.nodes.get(node).map_or("", String::as_str);
        let name = text_width::truncate(name, theme::SMALL, area.width() - 70.0);
        let name = format!("{name} · {}", format::percent(share));
        canvas.text(Text::small(area.left + 4.0, area.top - 9.0, name));
    }
}
