//! Writes a plot as an SVG document with a heading, a wide layout, and a hidden narrow one with the values for the pointer.

use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Arc;

use super::canvas::{Align, Canvas, Rect, Role, Shape, Text};
use super::png::Picture;
use super::theme::Ink;
use super::{text_width, theme};

/// Coordinates are whole tenths of a pixel, which are short and quick to write.
const UNITS_PER_PIXEL: f64 = 10.0;

const FLAT_PIXELS: f64 = 12.0;

const WIDE: &str = "<svg class=\"wide\"";
const NARROW: &str = "<svg class=\"narrow\"";
pub(crate) const END: &str = "</svg>\n";

pub(super) fn document(title: &str, how_to_read: &str, wide: Canvas, narrow: &Canvas) -> Svg {
    let room = wide.right() - wide.left();
    let lines = text_width::wrap(how_to_read, theme::BODY, room, 4);
    // The heading is above the height 0.
    let above = 48.0 + 17.0 * lines.len() as f64;
    let (width, height) = (wide.width(), above + wide.height);
    let [top, right, all] = [-above, width, height].map(units);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 {top} {right} {all}\" role=\"img\" \
         font-family=\"sans-serif\">\n<title>{}</title>\n<desc>{}</desc>\n<style>{}</style>\n\
         <rect y=\"{top}\" width=\"{right}\" height=\"{all}\" fill=\"{}\"/>\n",
        escape(title),
        escape(how_to_read),
        theme::style_sheet(),
        Ink::Paper.colour(),
    );
    let texts = [title, how_to_read].map(escape);
    let title = text_width::truncate(title, theme::TITLE, room);
    let title = Text::new(wide.left(), 24.0 - above, title, theme::TITLE, Ink::Text);
    let mut shapes = vec![Shape::Text(title)];
    for (number, line) in (0..).zip(lines) {
        let y = 48.0 + 17.0 * f64::from(number) - above;
        let line = Text::body(wide.left(), y, line).muted();
        shapes.push(Shape::Text(line));
    }
    shapes.iter().for_each(|shape| write_shape(&mut svg, shape));
    let wide_at = svg.len();
    svg += WIDE;
    write_layout(&mut svg, &wide);
    svg += END;
    let narrow_at = svg.len();
    let _ = write!(svg, "{NARROW} display=\"none\"");
    write_layout(&mut svg, narrow);
    let readings = serde_json::to_string(&wide.readings).unwrap_or_default();
    let _ = write!(svg, "<metadata>{}</metadata>{END}", escape(&readings));
    let [title, how_to_read] = texts;
    shapes.extend(wide.shapes);
    let bounds = Rect {
        left: 0.0,
        top: -above,
        right: width,
        bottom: wide.height,
    };
    Svg {
        picture: Some(Arc::new(Picture { bounds, shapes })),
        layouts: wide_at..svg.len(),
        narrow_at: Some(narrow_at),
        height: Some(wide.height as u32),
        document: svg + END,
        title,
        how_to_read,
    }
}

fn write_layout(svg: &mut String, canvas: &Canvas) {
    let (width, height) = (units(canvas.width()), units(canvas.height));
    let zones = canvas.zones.iter();
    let zones = zones.map(|zone| [zone.left, zone.top, zone.width(), zone.height()].map(units));
    let _ = writeln!(
        svg,
        " width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" data-zones=\"{:?}\">",
        zones.collect::<Vec<_>>()
    );
    canvas
        .shapes
        .iter()
        .for_each(|shape| write_shape(svg, shape));
}

// Writing to a `String` cannot fail, so the results are ignored.
fn write_shape(svg: &mut String, shape: &Shape) {
    let opacity = match shape {
        Shape::Line(points, stroke) => {
            let (colour, width) = (stroke.ink.colour(), units(stroke.width));
            let _ = write!(
                svg,
                "<polyline fill=\"none\" stroke=\"{colour}\" stroke-width=\"{width}\""
            );
            if stroke.ink == Ink::Grid {
                *svg += " class=\"grid\"";
            }
            if stroke.dashed {
                let _ = write!(svg, " stroke-dasharray=\"{0} {0}\"", units(theme::DASH));
            }
            write_points(svg, points);
            stroke.opacity
        }
        Shape::Area(outline, ink, opacity) => {
            let _ = write!(svg, "<polygon fill=\"{}\"", ink.colour());
            write_points(svg, outline);
            *opacity
        }
        Shape::Box(rect, ink, opacity) => {
            let [x, y, right, bottom] = [rect.left, rect.top, rect.right, rect.bottom].map(units);
            let (width, height) = (right.saturating_sub(x), bottom.saturating_sub(y));
            let _ = write!(
                svg,
                "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" fill=\"{}\"",
                ink.colour()
            );
            *opacity
        }
        Shape::Text(text) => return write_text(svg, text),
        Shape::Switch(ink, shapes) => {
            let _ = write!(svg, "<g data-ink=\"{}\">", ink.colour());
            shapes.iter().for_each(|shape| write_shape(svg, shape));
            return *svg += "</g>\n";
        }
    };
    if opacity < 1.0 {
        let _ = write!(svg, " opacity=\"{opacity}\"");
    }
    *svg += "/>\n";
}

/// Leaves out the points in the middle of horizontal stretches.
fn write_points(svg: &mut String, points: &[(f64, f64)]) {
    // A page can stretch a flat curve to the height of its panel.
    let is_flat = points.len() > 2
        && points
            .iter()
            .all(|point| (point.1 - points[0].1).abs() < FLAT_PIXELS);
    let precision = if is_flat { 100.0 } else { 1.0 };
    let mut kept: Vec<(i32, f64)> = Vec::with_capacity(points.len());
    for point in points {
        let x = units(point.0);
        let y = f64::from(units(point.1 * precision)) / precision;
        if let [.., a, b] = kept[..]
            && (a.1, b.1) == (y, y)
            && (a.0 <= b.0) == (b.0 <= x)
        {
            kept.pop();
        }
        kept.push((x, y));
    }
    *svg += " points=\"";
    for (x, y) in kept {
        let _ = write!(svg, "{x},{y} ");
    }
    *svg += "\"";
}

fn write_text(svg: &mut String, text: &Text) {
    let [x, y, size] = [text.at.0, text.at.1, text.size].map(units);
    let colour = text.ink.colour();
    let _ = write!(
        svg,
        "<text x=\"{x}\" y=\"{y}\" dy=\".35em\" font-size=\"{size}\" fill=\"{colour}\""
    );
    *svg += match text.align {
        Align::Start => "",
        Align::Middle => " text-anchor=\"middle\"",
        Align::End => " text-anchor=\"end\"",
    };
    *svg += match text.role {
        Role::Plain => "",
        Role::Tick => " class=\"tick\"",
        Role::Timed => " class=\"timed\"",
        Role::Axis => " class=\"axis\"",
    };
    if text.bold {
        *svg += " font-weight=\"bold\"";
    }
    if text.upwards {
        let _ = write!(svg, " transform=\"rotate(270 {x} {y})\"");
    }
    let _ = writeln!(svg, ">{}</text>", escape(&text.text));
}

/// Converts pixels to SVG units. Values that are too large for `i32` become its limits, and NaN becomes 0.
fn units(pixels: f64) -> i32 {
    (pixels * UNITS_PER_PIXEL).round() as i32
}

/// XML allows no control characters, not even escaped ones.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace(cachebench_support::mask::controls, " ")
}

/// A drawn plot. All its texts are markup.
#[derive(Debug, Clone, PartialEq)]
pub struct Svg {
    pub document: String,
    pub title: String,
    pub how_to_read: String,
    /// Where the document has its two `svg` elements, of the classes `wide` and `narrow`.
    pub layouts: Range<usize>,
    pub narrow_at: Option<usize>,
    /// That of the wide layout, in pixels.
    pub height: Option<u32>,
    /// The shapes for a PNG file.
    pub picture: Option<Arc<Picture>>,
}

impl Svg {
    /// The document up to its layouts. With the wide one and an end tag, it is a file.
    pub fn head(&self) -> &str {
        &self.document[..self.layouts.start]
    }

    pub fn layouts(&self) -> &str {
        &self.document[self.layouts.clone()]
    }

    /// The document without the parts that only a page needs.
    pub fn for_file(&self) -> String {
        self.narrow_at.map_or_else(
            || self.document.clone(),
            |at| format!("{}{END}", &self.document[..at]),
        )
    }
}

#[cfg(any(test, feature = "fixtures"))]
impl std::ops::Deref for Svg {
    type Target = str;

    fn deref(&self) -> &str {
        &self.document
    }
}

/// Returns the narrow layout as an element.
#[cfg(any(test, feature = "fixtures"))]
#[allow(clippy::unwrap_used, reason = "only tests use it")]
pub(super) fn narrow(svg: &str) -> &str {
    svg[svg.find(NARROW).unwrap()..].strip_suffix(END).unwrap()
}
