//! Draws the history of a running phase with ratatui's widgets.
//!
//! They draw into a buffer, whose lines join the others of the live view. ratatui's inline viewport would ask the terminal for its
//! cursor through stdin and stdout, which may be pipes, and it clears the screen when the terminal becomes narrower.

use ratatui_core::buffer::Buffer;
use ratatui_core::layout::Rect;
use ratatui_core::style::Style;
use ratatui_core::widgets::Widget as _;
use ratatui_widgets::block::Block;
use ratatui_widgets::borders::BorderType;
use ratatui_widgets::sparkline::Sparkline;

use super::live_history::{History, Moment};
use cachebench_model::stats::format;

/// A shorter phase would only flash its charts.
const SHOWN_AFTER_S: f64 = 3.0;
const COLUMNS_MIN: usize = 56;
/// The heights of a chart with its border.
const HEIGHT_MIN: usize = 4;
const HEIGHT_MAX: usize = 6;
/// The height of a full bar, for a sparkline's whole numbers.
const FULL: f64 = 1000.0;
/// The columns for the name and the rate of a node.
const NODE_LABEL: u16 = 32;

struct Chart {
    name: &'static str,
    value: fn(&Moment) -> Option<f64>,
    format: fn(f64) -> String,
    /// The value of a full bar, if it is not the highest that is shown.
    full: Option<f64>,
}

/// The first three that have values are shown after the throughput.
const CHARTS: [Chart; 4] = [
    Chart {
        name: "errors/s",
        value: |moment| moment.error_rate.map(f64::round),
        format: format::short,
        full: None,
    },
    Chart {
        name: "p99",
        value: |moment| moment.p99_s,
        format: format::seconds,
        full: None,
    },
    Chart {
        name: "hit ratio",
        value: |moment| moment.hit_ratio,
        format: format::percent,
        full: Some(1.0),
    },
    Chart {
        name: "memory",
        value: |moment| moment.used_bytes,
        format: format::bytes,
        full: None,
    },
];

/// Returns at most `rows` lines of `columns` characters, or none if that is too little room.
pub(crate) fn lines(
    history: &History,
    unit: &'static str,
    columns: usize,
    rows: usize,
) -> Vec<String> {
    let throughput = Chart {
        name: unit,
        value: |moment| Some(moment.rate),
        format: format::short,
        full: None,
    };
    let charts: Vec<&Chart> = std::iter::once(&throughput)
        .chain(&CHARTS)
        .filter(|chart| {
            history
                .moments
                .iter()
                .any(|moment| (chart.value)(moment).is_some())
        })
        .take(4)
        .collect();
    let pairs = charts.len().div_ceil(2);
    if history.length_s() < SHOWN_AFTER_S || columns < COLUMNS_MIN || rows < pairs * HEIGHT_MIN {
        return Vec::new();
    }
    let mut waits = history.waits();
    waits.drain(
        ..waits
            .len()
            .saturating_sub((rows - pairs * HEIGHT_MIN).div_ceil(3)),
    );
    let nodes = used_nodes(history, rows - pairs * HEIGHT_MIN - waits.len());
    let height = ((rows - waits.len() - nodes.len()) / pairs.max(1)).min(HEIGHT_MAX);
    let area = |x: usize, y: usize, width: usize, height: usize| {
        Rect::new(x as u16, y as u16, width as u16, height as u16)
    };
    let mut buffer = Buffer::empty(area(0, 0, columns, pairs * height + nodes.len()));
    for (place, chart) in charts.into_iter().enumerate() {
        draw_chart(
            chart,
            history,
            area(
                place % 2 * (columns / 2),
                place / 2 * height,
                columns / 2,
                height,
            ),
            &mut buffer,
        );
    }
    for (place, node) in nodes.into_iter().enumerate() {
        draw_node(
            node,
            history,
            area(1, pairs * height + place, columns - 2, 1),
            &mut buffer,
        );
    }
    let drawn = buffer.content.chunks(columns).map(|row| {
        row.iter()
            .map(|cell| cell.symbol())
            .collect::<String>()
            .trim_end()
            .to_owned()
    });
    drawn.chain(waits).collect()
}

/// Returns the indices of the nodes that have had requests lately. Of more than `most`, the least busy ones stay, since they may be failing.
fn used_nodes(history: &History, most: usize) -> Vec<usize> {
    let rate = |moment: &Moment, node: usize| moment.node_rates.get(node).copied().unwrap_or(0.0);
    let mut nodes: Vec<usize> = (0..history.nodes.len())
        .filter(|node| {
            history
                .moments
                .iter()
                .any(|moment| rate(moment, *node) > 0.0)
        })
        .collect();
    if let Some(last) = history.moments.back() {
        nodes.sort_by(|a, b| rate(last, *a).total_cmp(&rate(last, *b)));
    }
    nodes.truncate(most);
    nodes.sort_unstable();
    nodes
}

/// The latest `width` values, and the highest of them.
fn recent(
    history: &History,
    width: u16,
    value: impl Fn(&Moment) -> Option<f64>,
) -> (Vec<Option<f64>>, f64) {
    let older = history.moments.len().saturating_sub(width.into());
    let values: Vec<_> = history.moments.iter().skip(older).map(value).collect();
    let highest = values.iter().flatten().copied().fold(0.0, f64::max);
    (values, highest)
}

fn sparkline(values: &[Option<f64>], full: f64, rows: u16) -> Sparkline<'static> {
    // A cell has eight heights, and any value above 0 gets the lowest.
    let least = (FULL / 8.0 / f64::from(rows)).ceil();
    let bar = |value: f64| {
        if value > 0.0 {
            (value / full * FULL).round().max(least) as u64
        } else {
            0
        }
    };
    Sparkline::default()
        .data(values.iter().map(|value| value.map_or(0, bar)))
        .max(FULL as u64)
}

fn draw_chart(chart: &Chart, history: &History, area: Rect, buffer: &mut Buffer) {
    let (values, highest) = recent(history, area.width - 2, chart.value);
    let now = values
        .last()
        .copied()
        .flatten()
        .map_or("–".to_owned(), chart.format);
    let block = Block::bordered()
        .border_type(BorderType::Rounded)
        .title(format!(" {} {now} ", chart.name))
        .title_bottom(format!(" max {} ", (chart.format)(highest)));
    sparkline(&values, chart.full.unwrap_or(highest), area.height - 2)
        .block(block)
        .render(area, buffer);
}

/// All nodes have the same scale.
fn draw_node(node: usize, history: &History, area: Rect, buffer: &mut Buffer) {
    let bars = Rect {
        x: area.x + NODE_LABEL,
        width: area.width - NODE_LABEL,
        ..area
    };
    let (values, _) = recent(history, bars.width, |moment| {
        moment.node_rates.get(node).copied()
    });
    let (_, highest) = recent(history, bars.width, |moment| {
        moment.node_rates.iter().copied().reduce(f64::max)
    });
    let rate = format::short(values.last().copied().flatten().unwrap_or(0.0).round());
    let label = format!("{:21.21} {rate:>6}/s", history.nodes[node].0);
    buffer.set_stringn(area.x, area.y, label, NODE_LABEL.into(), Style::new());
    sparkline(&values, highest, 1).render(bars, buffer);
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_runner::{Progress, ServersNow};

    /// The second of two masters gets no requests after four seconds.
    fn history(seconds: u32) -> History {
        let mut history = History::default();
        for second in 1..=seconds {
            let progress = Progress {
                elapsed_s: second.into(),
                rate: 2000.0,
                p99_s: Some(0.002),
                hit_ratio: Some(0.5),
                ..Progress::default()
            };
            let requests = [
                ("master 1", second),
                ("master 2", second.min(4)),
                ("replica 1", 0),
            ];
            history.add(&progress, &|| ServersNow {
                used_bytes: Some(1 << 20),
                requests_by_node: requests
                    .map(|(name, seconds)| (name.to_owned(), 1000 * u64::from(seconds)))
                    .to_vec(),
            });
        }
        history
    }

    #[test]
    fn charts_and_nodes_show_their_history() {
        let lines = lines(&history(6), "requests/s", 60, 10);
        assert!(
            lines[0].contains("requests/s 2k") && lines[0].contains("p99 2 ms"),
            "{lines:#?}"
        );
        assert!(lines[4].contains("hit ratio 50%") && lines[4].contains("memory 1 MiB"));
        let words: Vec<Vec<&str>> = lines[8..]
            .iter()
            .map(|line| line.split_whitespace().collect())
            .collect();
        assert_eq!(
            words,
            [
                ["master", "1", "1k/s", "█████"],
                ["master", "2", "0/s", "███"]
            ]
        );
    }

    #[test]
    fn failing_requests_get_a_chart() {
        let mut history = history(6);
        let mut progress = Progress {
            elapsed_s: 8.0,
            rate: 2000.0,
            ..Progress::default()
        };
        progress.so_far.counts.errors = 1200;
        history.add(&progress, &ServersNow::default);
        assert!(lines(&history, "requests/s", 60, 10)[0].contains("errors/s 600"));
    }

    #[test]
    fn the_lines_fit_every_terminal_or_are_left_out() {
        let long = history(300);
        for (columns, rows) in [(56, 8), (77, 9), (100, 40)] {
            let lines = lines(&long, "requests/s", columns, rows);
            assert!(
                (8..=rows).contains(&lines.len())
                    && lines.iter().all(|line| line.chars().count() <= columns)
            );
        }
        assert!(
            lines(&long, "requests/s", 40, 20).is_empty()
                && lines(&long, "requests/s", 80, 7).is_empty()
                && lines(&history(2), "requests/s", 80, 20).is_empty()
        );
    }
}
