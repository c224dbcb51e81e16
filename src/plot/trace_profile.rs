//! Plots the reuse distances of a trace, the popularity of its keys, and the share of them that is used once.

use super::Plot;
use super::axis::Axis;
use super::canvas::{self, Stroke};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::theme::{self, Ink};
use cachebench_model::stats::format;
use cachebench_model::trace_profile::TraceProfile;

/// A curve over a logarithmic number of keys.
struct Curve<'a> {
    name: &'static str,
    title: &'a str,
    how_to_read: &'a str,
    axes: [&'a str; 2],
    points: &'a [(u64, f64)],
    /// Counts get a logarithmic axis. Other values are shares.
    has_counts: bool,
}

pub fn draw(profile: &TraceProfile) -> [Plot; 3] {
    let reuse = Curve {
        name: "reuse_distances",
        title: "Reuse distances",
        how_to_read: "If every miss stores its key and none expires, this is the hit ratio of LRU at each size. A steep step is a loop or a scan: LRU needs room for all of it, while LIRS keeps a part.",
        axes: [
            "different keys since the last use",
            "reads within this distance",
        ],
        points: &profile.reuse,
        has_counts: false,
    };
    let popularity = Curve {
        name: "popularity",
        title: "Popularity",
        how_to_read: "A straight line is a Zipf distribution, and its slope the exponent. Counting accesses, as LFU does, pays if the popular keys stay the same.",
        axes: ["rank of the key", "requests"],
        points: &profile.popularity,
        has_counts: true,
    };
    let used_once = Curve {
        name: "used_once",
        title: "Keys that are used once",
        how_to_read: "A cache sees only as many keys at a time as it holds. The higher the line at its size, the more SIEVE and S3-FIFO gain by evicting new keys early.",
        axes: [
            "different keys since the start of the trace",
            "share used once so far",
        ],
        points: &profile.used_once,
        has_counts: false,
    };
    [reuse, popularity, used_once].map(|curve| curve.draw(profile.keys))
}

impl Curve<'_> {
    fn draw(&self, keys: u64) -> Plot {
        let place = |value: f64| {
            if self.has_counts {
                value.log10()
            } else {
                value
            }
        };
        let values = self
            .points
            .iter()
            .map(|(keys, value)| ((*keys as f64).log10(), Some(place(*value))))
            .collect::<Vec<_>>();
        let largest = self
            .points
            .iter()
            .map(|(_, value)| *value)
            .fold(2.0, f64::max);
        let count = |logarithm: f64| format::count(10_f64.powf(logarithm).round() as u64);
        let svg = canvas::draw(self.title, self.how_to_read, |canvas| {
            let area = canvas.panel_area(10.0, 240.0);
            let panel = Panel {
                area,
                x: Axis::log_counts(1.0, keys.max(2) as f64, area.width()),
                y: if self.has_counts {
                    Axis::log_counts(1.0, 1.2 * largest, area.height())
                } else {
                    Axis::shares(area.height())
                },
            };
            panel.draw_axes(canvas, true);
            panel.draw_line(canvas, &values, Stroke::new(Ink::Series(0), theme::LINE));
            panel.read_line(canvas, (Ink::Series(0), self.axes[1]), &values, |x, y| {
                (
                    count(x),
                    if self.has_counts {
                        count(y)
                    } else {
                        format::percent(y)
                    },
                )
            });
            draw_x_axis_name(canvas, &area, self.axes[0]);
            draw_y_axis_name(canvas, &area, self.axes[1]);
            area.below_axis()
        });
        Plot::new(self.name, svg)
    }
}
