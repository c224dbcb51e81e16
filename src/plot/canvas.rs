//! Collects the shapes of a plot, and the values that a page shows at the pointer.
//!
//! Plots add shapes from back to front, with coordinates in pixels. [`draw`] lets each plot lay itself out twice, for a desktop and
//! for a phone, because a picture that is only scaled down cannot be read.

use super::readings::{Fit, Line, Point, Readings, Spot};
use super::svg::Svg;
use super::theme::Ink;
use super::time_scale::TimeScale;
use super::{svg, text_width, theme};

/// The error for a plot that could not be written as SVG.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot draw the plot `{title}`: {detail}; this is a bug in cachebench, please report it with the workload (the \
     measurements are not affected)"
)]
pub struct PlotError {
    title: String,
    detail: String,
}

/// A rectangle in a plot. Its edges are in pixels from the upper left corner of the plot.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Rect {
    pub(super) left: f64,
    pub(super) top: f64,
    pub(super) right: f64,
    pub(super) bottom: f64,
}

impl Rect {
    pub(super) fn width(&self) -> f64 {
        self.right - self.left
    }

    pub(super) fn height(&self) -> f64 {
        self.bottom - self.top
    }

    /// Returns the rectangle with other left and right edges.
    pub(super) fn with_x(mut self, left: f64, right: f64) -> Self {
        self.left = left;
        self.right = right;
        self
    }

    /// Returns the rectangle with other top and bottom edges.
    pub(super) fn with_y(mut self, top: f64, bottom: f64) -> Self {
        self.top = top;
        self.bottom = bottom;
        self
    }

    /// Returns a rectangle without a size.
    pub(super) fn at(point: (f64, f64)) -> Self {
        Self::around(point, 0.0, 0.0)
    }

    /// Returns the height at which a plot ends that has tick labels and the name of an axis below this rectangle.
    pub(super) fn below_axis(&self) -> f64 {
        self.bottom + theme::TICK_ROOM + theme::NAME_ROOM + 8.0
    }

    /// Returns the rectangle that has this point in its middle.
    pub(super) fn around((x, y): (f64, f64), half_width: f64, half_height: f64) -> Self {
        Self::strip((x - half_width, x + half_width), y, half_height)
    }

    /// Returns the rectangle between two edges whose middle is at the height `y`.
    pub(super) fn strip((left, right): (f64, f64), y: f64, half_height: f64) -> Self {
        Self {
            left,
            top: y - half_height,
            right,
            bottom: y + half_height,
        }
    }
}

/// How a text is aligned horizontally with its position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Align {
    Start,
    Middle,
    End,
}

/// A line of text, vertically centred at its position.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Text {
    pub(super) at: (f64, f64),
    pub(super) text: String,
    pub(super) size: f64,
    pub(super) align: Align,
    pub(super) ink: Ink,
    pub(super) bold: bool,
    /// Whether the text is rotated to read upwards, as for the name of a vertical axis.
    pub(super) upwards: bool,
    pub(super) role: Role,
}

/// What a page does with a text when it changes an axis.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Plain,
    /// The neighbours of a tick tell its value, so its label gives way to other texts.
    Tick,
    /// It stands above a panel and names a moment or a phase.
    Timed,
    /// The name of a horizontal axis.
    Axis,
}

impl Text {
    pub(super) fn new(x: f64, y: f64, text: impl Into<String>, size: f64, ink: Ink) -> Self {
        Self {
            at: (x, y),
            text: text.into(),
            size,
            align: Align::Start,
            ink,
            bold: false,
            upwards: false,
            role: Role::Plain,
        }
    }

    /// A text in the usual size and colour.
    pub(super) fn body(x: f64, y: f64, text: impl Into<String>) -> Self {
        Self::new(x, y, text, theme::BODY, Ink::Text)
    }

    /// A text in the size of tick labels and the usual colour.
    pub(super) fn small(x: f64, y: f64, text: impl Into<String>) -> Self {
        Self::new(x, y, text, theme::SMALL, Ink::Text)
    }

    pub(super) fn ink(self, ink: Ink) -> Self {
        Self { ink, ..self }
    }

    pub(super) fn muted(self) -> Self {
        self.ink(Ink::Muted)
    }

    pub(super) fn align(mut self, align: Align) -> Self {
        self.align = align;
        self
    }

    pub(super) fn bold(mut self) -> Self {
        self.bold = true;
        self
    }

    pub(super) fn upwards(mut self) -> Self {
        self.upwards = true;
        self
    }

    pub(super) fn of_tick(self) -> Self {
        self.with_role(Role::Tick)
    }

    pub(super) fn with_role(mut self, role: Role) -> Self {
        self.role = role;
        self
    }

    fn touches(&self, other: &Self) -> bool {
        let (own, others) = (self.ends(), other.ends());
        !other.upwards
            && own.0 < others.1
            && others.0 < own.1
            && (self.at.1 - other.at.1).abs() < f64::midpoint(self.size, other.size)
    }

    /// Returns the estimated left and right end of a horizontal text.
    pub(super) fn ends(&self) -> (f64, f64) {
        let factor = if self.bold { theme::BOLD_WIDTH } else { 1.0 };
        let width = text_width::width(&self.text, self.size) * factor;
        let left = match self.align {
            Align::Start => self.at.0,
            Align::Middle => self.at.0 - width / 2.0,
            Align::End => self.at.0 - width,
        };
        (left, left + width)
    }
}

/// The style of a line: colour, width, opacity and dashes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Stroke {
    pub(super) ink: Ink,
    pub(super) width: f64,
    pub(super) opacity: f64,
    pub(super) dashed: bool,
}

impl Stroke {
    pub(super) fn new(ink: Ink, width: f64) -> Self {
        Self {
            ink,
            width,
            opacity: 1.0,
            dashed: false,
        }
    }

    pub(super) fn dashed(mut self) -> Self {
        self.dashed = true;
        self
    }

    pub(super) fn faint(mut self, opacity: f64) -> Self {
        self.opacity = opacity;
        self
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Shape {
    Line(Vec<(f64, f64)>, Stroke),
    Area(Vec<(f64, f64)>, Ink, f64),
    Box(Rect, Ink, f64),
    Text(Text),
    /// Shapes that name a colour. On a page, a click on them hides or shows everything else of this colour.
    Switch(Ink, Vec<Shape>),
}

/// The kind of shape that a legend entry stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Any,
    Dashes,
    Marker,
}

impl Shape {
    fn is(&self, ink: Ink, form: Form) -> bool {
        match (self, form) {
            (Self::Line(_, stroke), Form::Any) => stroke.ink == ink,
            (Self::Line(_, stroke), Form::Dashes) => stroke.ink == ink && stroke.dashed,
            (Self::Area(_, own, _) | Self::Box(_, own, _), Form::Any) => *own == ink,
            (Self::Area(_, own, opacity), Form::Marker) => *own == ink && *opacity >= 1.0,
            _ => false,
        }
    }
}

/// Draws a plot as an SVG document. `lay_out` adds the shapes from the height 0 on, and returns the height at which they end.
pub(super) fn draw(title: &str, how_to_read: &str, lay_out: impl Fn(&mut Canvas) -> f64) -> Svg {
    let [wide, narrow] = [false, true].map(|is_narrow| {
        let mut canvas = Canvas::new(is_narrow);
        canvas.height = lay_out(&mut canvas).ceil();
        // A legend stands above the data, so only a second pass knows what to leave out of it.
        let mut absent = std::mem::take(&mut canvas.announced);
        absent.retain(|(ink, form)| !canvas.shapes.iter().any(|shape| shape.is(*ink, *form)));
        if !absent.is_empty() {
            canvas = Canvas {
                absent,
                ..Canvas::new(is_narrow)
            };
            canvas.height = lay_out(&mut canvas).ceil();
        }
        canvas.thin_out_ticks();
        canvas
    });
    svg::document(title, how_to_read, wide, &narrow)
}

/// One layout of a plot.
#[derive(Debug, Clone, Default)]
pub(super) struct Canvas {
    is_narrow: bool,
    pub(super) height: f64,
    pub(super) shapes: Vec<Shape>,
    /// The rectangles in which the pointer finds values. Both layouts have the same zones in the same order, so they share the
    /// `readings`, which only the wide one collects.
    pub(super) zones: Vec<Rect>,
    pub(super) readings: Vec<Readings>,
    /// What the legends have asked about.
    announced: Vec<(Ink, Form)>,
    /// What an earlier pass has announced, but not drawn.
    absent: Vec<(Ink, Form)>,
}

impl Canvas {
    fn new(is_narrow: bool) -> Self {
        Self {
            is_narrow,
            ..Self::default()
        }
    }

    /// Whether the finished plot has such a shape outside its legends.
    pub(super) fn will_draw(&mut self, ink: Ink, form: Form) -> bool {
        self.announced.push((ink, form));
        !self.absent.contains(&(ink, form))
    }

    /// Whether this is the layout for a phone.
    pub(super) fn is_narrow(&self) -> bool {
        self.is_narrow
    }

    pub(super) fn width(&self) -> f64 {
        if self.is_narrow {
            theme::NARROW_WIDTH
        } else {
            theme::WIDTH
        }
    }

    /// Where the contents begin.
    pub(super) fn left(&self) -> f64 {
        if self.is_narrow {
            theme::NARROW_MARGIN
        } else {
            theme::MARGIN
        }
    }

    /// Where the contents end.
    pub(super) fn right(&self) -> f64 {
        self.width() - self.left()
    }

    /// Returns the area of a panel over the whole width, with room for an axis at its left.
    pub(super) fn panel_area(&self, top: f64, height: f64) -> Rect {
        Rect {
            left: self.left() + theme::AXIS_ROOM,
            top,
            right: self.right(),
            bottom: top + height,
        }
    }

    /// Returns how many of `count` panels stand side by side.
    pub(super) fn columns(&self, count: usize) -> usize {
        match count {
            _ if self.is_narrow => 1,
            4 => 2,
            _ => count.clamp(1, 3),
        }
    }

    /// Adds a line through `points`.
    pub(super) fn line(&mut self, points: Vec<(f64, f64)>, stroke: Stroke) {
        if points.len() > 1 {
            self.shapes.push(Shape::Line(points, stroke));
        }
    }

    /// Draws a line from the top of `area` to its bottom.
    pub(super) fn vertical(&mut self, x: f64, area: Rect, stroke: Stroke) {
        self.line(vec![(x, area.top), (x, area.bottom)], stroke);
    }

    /// Draws a line from the left edge of `area` to its right edge.
    pub(super) fn horizontal(&mut self, y: f64, area: Rect, stroke: Stroke) {
        self.line(vec![(area.left, y), (area.right, y)], stroke);
    }

    /// Adds a filled polygon.
    pub(super) fn area(&mut self, outline: Vec<(f64, f64)>, ink: Ink, opacity: f64) {
        if outline.len() > 2 {
            self.shapes.push(Shape::Area(outline, ink, opacity));
        }
    }

    /// Adds a filled rectangle.
    pub(super) fn rect(&mut self, rect: Rect, ink: Ink, opacity: f64) {
        if rect.width() > 0.0 && rect.height() > 0.0 {
            self.shapes.push(Shape::Box(rect, ink, opacity));
        }
    }

    /// Moves a text into the picture if an edge would cut it.
    fn moved_inside(&self, mut text: Text) -> Text {
        if !text.upwards {
            let (left, right) = text.ends();
            text.at.0 += (self.width() - 1.0 - right).min(0.0).max(1.0 - left);
        }
        text
    }

    /// Adds a line of text within the picture. Empty text is ignored.
    pub(super) fn text(&mut self, text: Text) {
        if !text.text.is_empty() {
            self.shapes.push(Shape::Text(self.moved_inside(text)));
        }
    }

    /// Removes the labels of ticks that touch another text. Only the whole picture shows that, since labels stick out of their panel.
    fn thin_out_ticks(&mut self) {
        let shapes = self.shapes.iter().flat_map(|shape| match shape {
            Shape::Switch(_, inner) => inner.as_slice(),
            other => std::slice::from_ref(other),
        });
        let mut kept: Vec<Text> = shapes
            .filter_map(|shape| match shape {
                Shape::Text(text) if text.role != Role::Tick => Some(text.clone()),
                _ => None,
            })
            .collect();
        self.shapes.retain(|shape| match shape {
            Shape::Text(text) if text.role == Role::Tick => {
                let is_free = !kept.iter().any(|other| text.touches(other));
                kept.extend(is_free.then(|| text.clone()));
                is_free
            }
            _ => true,
        });
    }

    /// Adds a grey sentence from the height `top` on, in at most `lines` lines. Returns the height at which it ends.
    pub(super) fn sentence(&mut self, top: f64, sentence: &str, lines: usize) -> f64 {
        let room = self.right() - self.left();
        let mut top = top;
        for line in text_width::wrap(sentence, theme::BODY, room, lines) {
            self.text(Text::body(self.left(), top + 8.0, line).muted());
            top += 17.0;
        }
        top
    }

    /// Makes the shapes that `name` adds the switch for everything that is drawn in `ink`. `target` takes the clicks.
    pub(super) fn switch(&mut self, ink: Ink, target: Rect, name: impl FnOnce(&mut Self)) {
        let first = self.shapes.len();
        self.rect(target, Ink::Paper, 0.0);
        name(self);
        let shapes = self.shapes.split_off(first);
        self.shapes.push(Shape::Switch(ink, shapes));
    }

    /// Begins a zone. The values of [`read_line`](Self::read_line) and [`read_spot`](Self::read_spot) belong to the latest one.
    pub(super) fn zone(&mut self, area: Rect) {
        self.zones.push(area);
        self.readings.push(Readings::default());
    }

    fn collecting(&mut self) -> Option<(&Rect, &mut Readings)> {
        let zone = self.zones.last().filter(|_| !self.is_narrow);
        zone.zip(self.readings.last_mut())
    }

    /// Adds the values of a curve. A page shows those of all curves at the horizontal position of the pointer.
    pub(super) fn read_line(&mut self, ink: Ink, name: &str, points: impl Iterator<Item = Point>) {
        if let Some((zone, readings)) = self.collecting() {
            readings.lines.push(Line::new(zone, ink, name, points));
        }
    }

    /// Gives the latest curve the vertical axis that a page takes if no higher curve is shown.
    pub(super) fn fit_line(&mut self, fit: Fit) {
        if let Some(line) = self
            .collecting()
            .and_then(|(_, readings)| readings.lines.last_mut())
        {
            line.fit = Some(fit);
        }
    }

    /// Says which times the latest zone shows.
    pub(super) fn read_time(&mut self, scale: &TimeScale, end: f64) {
        if let Some((_, readings)) = self.collecting() {
            readings.time = Some(scale.up_to(end));
        }
    }

    /// Adds the values of a bar or a dot, each with its name. A page shows those that are nearest to the pointer.
    pub(super) fn read_spot(
        &mut self,
        ink: Ink,
        place: Rect,
        title: &str,
        values: &[(&str, String)],
    ) {
        if let Some((zone, readings)) = self.collecting() {
            readings
                .spots
                .push(Spot::new(zone, ink, place, title, values));
        }
    }
}
