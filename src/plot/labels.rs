//! Labels the lines of a plot, either next to their ends or in a legend above the plot. Each line also has a marker
//! with a shape of its own, so that readers can identify it without colours.

use super::canvas::{Canvas, Form, Rect, Stroke, Text};
use super::panel::Panel;
use super::text_width;
use super::theme;
use super::theme::Ink;

/// Vertical distance in pixels between the centres of two line labels.
const LINE_HEIGHT: f64 = 15.0;
/// Maximum width in pixels of the labels next to a panel.
const ROOM_MAX: f64 = 190.0;
/// Horizontal distance in pixels from the edge of the panel to the labels.
const CONNECTOR: f64 = 22.0;
/// Width in pixels of a marker before a name.
const MARKER_ROOM: f64 = 13.0;
/// Half the width of a marker in pixels.
const RADIUS: f64 = 4.0;

/// Returns the area of a panel whose lines [`beside_ends`] names. A phone has no room beside it, and gets a legend above it.
pub(super) fn area_for_lines(canvas: &mut Canvas, lines: &[Entry], head: f64, height: f64) -> Rect {
    if lines.len() < 2 {
        return canvas.panel_area(head, height);
    }
    if canvas.is_narrow() {
        let top = legend(canvas, 0.0, lines);
        return canvas.panel_area(top + head, height * 0.75);
    }
    let widths = lines
        .iter()
        .map(|line| text_width::width(&line.name, theme::BODY));
    Rect {
        right: canvas.right() - CONNECTOR - MARKER_ROOM - widths.fold(0.0, f64::max).min(ROOM_MAX),
        ..canvas.panel_area(head, height)
    }
}

/// Writes the name of each line next to its end, with a thin connecting line. Names that would overlap are moved apart.
/// `ends` contains the last point of each line.
pub(super) fn beside_ends(
    canvas: &mut Canvas,
    panel: &Panel,
    lines: &[Entry],
    ends: impl Iterator<Item = Option<(f64, f64)>>,
) {
    if lines.len() < 2 || canvas.is_narrow() {
        return;
    }
    let ends = ends.map(|end| end.map(|(x, y)| (panel.x(x), panel.y(y))));
    let mut ends: Vec<_> = lines
        .iter()
        .zip(ends)
        .filter_map(|(line, end)| Some((line, end?)))
        .collect();
    ends.sort_by(|a, b| a.1.1.total_cmp(&b.1.1));
    let wanted: Vec<f64> = ends.iter().map(|(_, (_, y))| *y).collect();
    let placed = spread(&wanted, panel.area.top, panel.area.bottom);
    let names: Vec<&str> = ends.iter().map(|(line, _)| line.name.as_str()).collect();
    let names = text_width::truncate_distinct(&names, theme::BODY, ROOM_MAX);
    for (((line, end), y), name) in ends.into_iter().zip(placed).zip(names) {
        let x = panel.area.right + CONNECTOR;
        let edge = (panel.area.right + 4.0, end.1);
        // The connecting line is faint, so that it does not look like data.
        let stroke = Stroke::new(line.ink, 1.0).faint(0.5);
        let is_long = edge.0 - end.0 > 30.0;
        canvas.line(
            vec![end, edge],
            if is_long { stroke.dashed() } else { stroke },
        );
        canvas.line(vec![edge, (x - 4.0, y)], stroke);
        let text = Text::body(x + MARKER_ROOM, y, name);
        canvas.switch(line.ink, target(x - RADIUS, &text), |canvas| {
            marker(canvas, line.ink, (x + 2.0, y));
            canvas.text(text);
        });
    }
}

/// Returns the rectangle from `left` to the end of `text`.
fn target(left: f64, text: &Text) -> Rect {
    Rect::strip((left, text.ends().1), text.at.1, LINE_HEIGHT / 2.0)
}

/// Truncates the names of variants for [`name_variant`], but keeps different names different.
pub(super) fn fit_variant_names<'a>(
    names: impl IntoIterator<Item = &'a str>,
    width: f64,
) -> Vec<String> {
    text_width::truncate_distinct(
        &Vec::from_iter(names),
        theme::BODY * theme::BOLD_WIDTH,
        width - MARKER_ROOM - 2.0,
    )
}

/// Writes the name of a variant with its marker, as the heading of its panel.
pub(super) fn name_variant(canvas: &mut Canvas, (x, y): (f64, f64), ink: Ink, name: &str) {
    let text = Text::body(x + MARKER_ROOM + 2.0, y, name).bold();
    canvas.switch(ink, target(x, &text), |canvas| {
        marker(canvas, ink, (x + RADIUS, y));
        canvas.text(text);
    });
}

/// Moves labels apart until their distance is at least [`LINE_HEIGHT`], with as little movement as possible. `wanted`
/// are their vertical positions in rising order. The labels stay within `top..bottom` if they fit. Labels that touch
/// are grouped, and each group is centred on the mean of its wanted positions (the pool adjacent violators algorithm).
fn spread(wanted: &[f64], top: f64, bottom: f64) -> Vec<f64> {
    let half = |count: usize| count as f64 * LINE_HEIGHT / 2.0;
    let centre = |(sum, count): (f64, usize)| {
        (sum / count as f64)
            .min(bottom - half(count))
            .max(top + half(count))
    };
    let mut pools: Vec<(f64, usize)> = Vec::new();
    for position in wanted {
        let mut pool = (*position, 1);
        while let Some(before) = pools.pop() {
            if centre(before) + half(before.1) <= centre(pool) - half(pool.1) {
                pools.push(before);
                break;
            }
            pool = (before.0 + pool.0, before.1 + pool.1);
        }
        pools.push(pool);
    }
    let lines = |pool: (f64, usize)| {
        (0..pool.1).map(move |i| centre(pool) - half(pool.1) + LINE_HEIGHT * (i as f64 + 0.5))
    };
    pools.into_iter().flat_map(lines).collect()
}

/// A legend entry: a symbol and its meaning.
pub(super) struct Entry {
    pub(super) ink: Ink,
    pub(super) swatch: Swatch,
    pub(super) name: String,
}

impl Entry {
    /// Creates a legend entry for a line with markers.
    pub(super) fn line(ink: Ink, name: &str) -> Self {
        Self::new(ink, Swatch::Line, name)
    }

    pub(super) fn new(ink: Ink, swatch: Swatch, name: &str) -> Self {
        let name = name.to_owned();
        Self { ink, swatch, name }
    }

    fn is_used(&self, canvas: &mut Canvas) -> bool {
        match self.swatch {
            // Squares are the steps of a scale or the parts of a whole, which need each other.
            Swatch::Square | Swatch::Shade(_) if self.ink != Ink::Bad => true,
            Swatch::Dashed => canvas.will_draw(self.ink, Form::Dashes),
            _ => canvas.will_draw(self.ink, Form::Any),
        }
    }
}

/// The symbol of a legend entry.
pub(super) enum Swatch {
    /// The legend entry shows a line with the marker of its colour.
    Line,
    /// The legend entry shows a dashed line.
    Dashed,
    /// The legend entry shows a line without a marker.
    Bare,
    /// The legend entry shows a dot.
    Dot,
    /// The legend entry shows a filled square.
    Square,
    /// The legend entry shows a filled square with this opacity.
    Shade(f64),
}

/// Draws the legend from the height `y` on, with the entries that the plot uses. Returns the height at which it ends.
pub(super) fn legend(canvas: &mut Canvas, y: f64, entries: &[Entry]) -> f64 {
    const SWATCH: f64 = 26.0;
    let entries: Vec<&Entry> = entries
        .iter()
        .filter(|entry| entry.is_used(canvas))
        .collect();
    // Fingers need more room than a mouse.
    let step = if canvas.is_narrow() { 24.0 } else { 18.0 };
    let (mut x, mut y) = (canvas.left(), y + step / 2.0);
    let names: Vec<&str> = entries.iter().map(|entry| entry.name.as_str()).collect();
    let room = canvas.right() - canvas.left() - SWATCH;
    let names = text_width::truncate_distinct(&names, theme::BODY, room.min(420.0));
    for (entry, name) in entries.iter().zip(names) {
        let width = SWATCH + text_width::width(&name, theme::BODY);
        if x + width > canvas.right() && x > canvas.left() {
            (x, y) = (canvas.left(), y + step);
        }
        let target = Rect::strip((x, x + width), y, step / 2.0);
        canvas.switch(entry.ink, target, |canvas| {
            draw_swatch(canvas, x, y, entry);
            canvas.text(Text::body(x + SWATCH, y, name));
        });
        x += width + 14.0;
    }
    y + 14.0
}

/// Draws a legend at the top if it is needed, and returns the height below it.
pub(super) fn legend_if(is_needed: bool, canvas: &mut Canvas, entries: &[Entry]) -> f64 {
    if is_needed {
        legend(canvas, 0.0, entries)
    } else {
        0.0
    }
}

fn draw_swatch(canvas: &mut Canvas, x: f64, y: f64, entry: &Entry) {
    let mut square = |half: f64, opacity: f64| {
        canvas.rect(Rect::around((x + 11.0, y), half, half), entry.ink, opacity);
    };
    match entry.swatch {
        Swatch::Square => square(7.0, 1.0),
        Swatch::Shade(opacity) => square(7.0, opacity),
        Swatch::Dot => square(2.5, 1.0),
        Swatch::Dashed => canvas.line(
            vec![(x + 3.0, y), (x + 20.0, y)],
            Stroke::new(entry.ink, 1.5).dashed(),
        ),
        Swatch::Line => {
            line_swatch(canvas, (x, y), entry.ink);
            if canvas.will_draw(entry.ink, Form::Marker) {
                marker(canvas, entry.ink, (x + 10.0, y));
            }
        }
        Swatch::Bare => line_swatch(canvas, (x, y), entry.ink),
    }
}

fn line_swatch(canvas: &mut Canvas, (x, y): (f64, f64), ink: Ink) {
    canvas.line(vec![(x, y), (x + 20.0, y)], Stroke::new(ink, theme::LINE));
}

/// Draws the markers of a series along its line at regular distances. Each series starts at another offset, so that the
/// markers of overlapping lines stay visible.
pub(super) fn markers(canvas: &mut Canvas, panel: &Panel, ink: Ink, values: &[(f64, Option<f64>)]) {
    let spacing = (panel.area.width() / 7.0).max(60.0);
    let mut due = panel.area.left + spacing * (number_of(ink) as f64 + 0.5) / theme::SERIES as f64;
    let points: Vec<_> = values
        .iter()
        .map(|(x, value)| Some((panel.x(*x), panel.y((*value)?))))
        .collect();
    // A line has gaps where it has no values, and no marker stands there.
    for (from, to) in points.windows(2).filter_map(|ends| ends[0].zip(ends[1])) {
        while due <= to.0 {
            if due > from.0 {
                let share = (due - from.0) / (to.0 - from.0);
                marker(canvas, ink, (due, from.1 + share * (to.1 - from.1)));
            }
            due += spacing;
        }
    }
}

/// Draws a marker on each point that has a value.
pub(super) fn mark_each(canvas: &mut Canvas, panel: &Panel, ink: Ink, all: &[(f64, Option<f64>)]) {
    for (x, y) in all.iter().filter_map(|(x, y)| Some((*x, (*y)?))) {
        marker(canvas, ink, (panel.x(x), panel.y(y)));
    }
}

fn number_of(ink: Ink) -> usize {
    match ink {
        Ink::Series(number) | Ink::Shade(number) => number % theme::SERIES,
        _ => 0,
    }
}

/// Draws one marker. Its shape depends on its colour.
pub(super) fn marker(canvas: &mut Canvas, ink: Ink, (x, y): (f64, f64)) {
    const R: f64 = RADIUS;
    let shape: &[(f64, f64)] = match number_of(ink) {
        0 => &[
            (R, 0.0),
            (0.7 * R, 0.7 * R),
            (0.0, R),
            (-0.7 * R, 0.7 * R),
            (-R, 0.0),
            (-0.7 * R, -0.7 * R),
            (0.0, -R),
            (0.7 * R, -0.7 * R),
        ],
        1 => &[(-R, -R), (R, -R), (R, R), (-R, R)],
        2 => &[(0.0, -1.2 * R), (1.2 * R, R), (-1.2 * R, R)],
        3 => &[
            (0.0, -1.4 * R),
            (1.4 * R, 0.0),
            (0.0, 1.4 * R),
            (-1.4 * R, 0.0),
        ],
        4 => &[(0.0, 1.2 * R), (1.2 * R, -R), (-1.2 * R, -R)],
        5 => &[
            (-1.3 * R, -0.6 * R),
            (1.3 * R, -0.6 * R),
            (1.3 * R, 0.6 * R),
            (-1.3 * R, 0.6 * R),
        ],
        _ => &[
            (-0.6 * R, -1.3 * R),
            (0.6 * R, -1.3 * R),
            (0.6 * R, 1.3 * R),
            (-0.6 * R, 1.3 * R),
        ],
    };
    canvas.area(
        shape.iter().map(|(dx, dy)| (x + dx, y + dy)).collect(),
        ink,
        1.0,
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn labels_that_do_not_touch_stay() {
        assert_eq!(
            spread(&[100.0, 200.0, 300.0], 0.0, 400.0),
            [100.0, 200.0, 300.0]
        );
    }

    #[test]
    fn labels_at_the_same_position_are_centred_on_it() {
        assert_eq!(
            spread(&[100.0, 100.0, 100.0], 0.0, 400.0),
            [85.0, 100.0, 115.0]
        );
        assert_eq!(spread(&[0.0, 0.0], 0.0, 400.0), [7.5, 22.5]);
    }

    proptest! {
        #[test]
        fn labels_never_touch(mut wanted in prop::collection::vec(0.0_f64..300.0, 1..20)) {
            wanted.sort_by(f64::total_cmp);
            let placed = spread(&wanted, 0.0, 300.0);
            prop_assert_eq!(placed.len(), wanted.len());
            for (a, b) in placed.iter().zip(placed.iter().skip(1)) {
                prop_assert!(b - a >= LINE_HEIGHT - 1e-6);
            }
            prop_assert!(placed[0] >= 0.0 && placed[placed.len() - 1] <= 300.0);
        }
    }
}
