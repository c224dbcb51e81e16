//! Plots the hit ratio by memory for each eviction policy, with its range and today's server.

use super::curves::{self, Samples};
use super::hit_ratio_by_memory::{HEIGHT, draw_today};
use crate::axis::Axis;
use crate::canvas::{self, Canvas};
use crate::canvas::{Align, Text};
use crate::labels::{self, Entry};
use crate::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use crate::svg::Svg;
use crate::theme::{self, Ink};
use cachebench_sizing::predict::outlook::{Outlook, PolicyCurve};

/// The axis shows the `sizes` in bytes and today's server. Returns `None` without either.
pub fn draw(outlook: &Outlook, sizes: &[f64]) -> Option<Svg> {
    let how_to_read = "Each line is the steady state under one policy, and its band is the range of the prediction. Where bands overlap, \
     the capture does not show which policy is better. Sizes on a grey background were not observed.";
    draw_explained(outlook, sizes, how_to_read)
}

/// Like [`draw`], for curves that need another explanation.
pub fn draw_explained(outlook: &Outlook, sizes: &[f64], how_to_read: &str) -> Option<Svg> {
    let today = outlook.today_bytes().map(|bytes| bytes as f64);
    let sizes = sizes
        .iter()
        .copied()
        .chain(today)
        .chain(outlook.used_bytes)
        .chain(outlook.unobserved_above().map(|bytes| 0.75 * bytes as f64))
        .filter(|bytes| bytes.is_finite() && *bytes > 0.0);
    let (from, to) = (
        sizes.clone().reduce(f64::min)? / 3.0,
        sizes.reduce(f64::max)? * 2.0,
    );
    let lay_out = |canvas: &mut Canvas| {
        let (left, right) = (canvas.left() + theme::AXIS_ROOM, canvas.right());
        let x = Axis::log_bytes(from, to, right - left);
        let lines = Vec::from_iter(
            outlook
                .curves
                .iter()
                .map(|curve| accepting_writes(curve, &x)),
        );
        let entries = outlook.curves.iter().enumerate();
        let entries = Vec::from_iter(
            entries.map(|(number, curve)| Entry::line(Ink::Series(number), &curve.policy)),
        );
        let top = labels::legend(canvas, 0.0, &entries) + 18.0;
        let area = canvas.panel_area(top, HEIGHT);
        let lows = lines
            .iter()
            .flatten()
            .filter_map(|(_, hit_ratio)| Some((*hit_ratio)?.low));
        let y = curves::hit_ratio_axis(lows.chain(outlook.hit_ratio).fold(1.0, f64::min), HEIGHT);
        let panel = Panel { area, x, y };
        panel.draw_axes(canvas, true);
        for (line, entry) in lines.iter().zip(&entries) {
            curves::draw_interval(canvas, &panel, line, entry.ink);
        }
        for ((line, entry), curve) in lines.iter().zip(&entries).zip(&outlook.curves) {
            curves::draw_line(canvas, &panel, line, entry.ink, &curve.policy);
        }
        draw_unobserved(canvas, &panel, outlook);
        draw_today(canvas, &panel, today.zip(outlook.hit_ratio));
        draw_y_axis_name(canvas, &area, "hit ratio");
        draw_x_axis_name(
            canvas,
            &area,
            if outlook.masters > 1 {
                "maxmemory of all masters (log)"
            } else {
                "maxmemory (log)"
            },
        )
    };
    Some(canvas::draw(
        "Hit ratio by memory and policy",
        how_to_read,
        lay_out,
    ))
}

fn accepting_writes(curve: &PolicyCurve, axis: &Axis) -> Samples {
    let samples = curves::along(&curve.curve, axis).into_iter();
    samples
        .map(|(at, _)| (at, curve.hit_ratio(10_f64.powf(at))))
        .collect()
}

/// Shades the sizes that nothing has observed.
fn draw_unobserved(canvas: &mut Canvas, panel: &Panel, outlook: &Outlook) {
    let (area, watch) = (panel.area, outlook.watch.as_ref());
    let x = |bytes: u64| panel.x((bytes as f64).log10()).clamp(area.left, area.right);
    let largest = outlook
        .unobserved_above()
        .or(watch.and_then(|watch| watch.largest_observed_bytes));
    let smaller = watch.map(|watch| area.with_x(area.left, x(watch.smallest_observed_bytes)));
    let larger = largest.map(|bytes| area.with_x(x(bytes), area.right));
    for shaded in smaller
        .into_iter()
        .chain(larger)
        .filter(|shaded| shaded.width() > 0.0)
    {
        canvas.rect(shaded, Ink::Text, 0.07);
        let (x, align) = if shaded.left > area.left {
            (area.right - 4.0, Align::End)
        } else {
            (area.left + 4.0, Align::Start)
        };
        let name = Text::small(x, area.bottom - 10.0, "not observed").align(align);
        if name.ends().1 - name.ends().0 < shaded.width() {
            canvas.text(name);
        }
    }
}
