//! Draws the shapes of a plot with plotters, and encodes them as a PNG file.

mod line;
#[cfg(test)]
mod tests;
mod text;

use std::io;

use plotters::prelude::{BitMapBackend, Color as _, DrawingBackend as _, RGBAColor};

use super::canvas::{Rect, Shape, Stroke, Text};
use super::theme::{self, Ink};

/// Pixels of the file for each pixel of the SVG. Dense screens have two, and 1,800 pixels about fill a slide.
const SCALE: f64 = 2.0;

/// The height of the note about missing characters.
const NOTE_ROOM: f64 = 24.0;

/// The heading and the wide layout of a plot.
#[derive(Debug, PartialEq)]
pub struct Picture {
    pub(super) bounds: Rect,
    pub(super) shapes: Vec<Shape>,
}

impl Picture {
    pub fn write_png(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let (pixels, (width, height)) = self.draw()?;
        let mut encoder = png::Encoder::new(out, width, height);
        encoder.set_color(png::ColorType::Rgb);
        // Most rows of a plot are like the row above, so a fixed filter and a fast level compress well.
        encoder.set_filter(png::Filter::Up);
        encoder.set_deflate_compression(png::DeflateCompression::Level(1));
        let mut writer = encoder.write_header().map_err(io_error)?;
        writer.write_image_data(&pixels).map_err(io_error)?;
        writer.finish().map_err(io_error)
    }

    /// Returns the pixels as RGB, with their width and height.
    fn draw(&self) -> io::Result<(Vec<u8>, (u32, u32))> {
        let fonts = text::Fonts::new()?;
        let note = fonts.lack_characters_of(&self.shapes).then(|| {
            let y = self.bounds.bottom + NOTE_ROOM / 2.0;
            Text::small(theme::MARGIN, y, text::MISSING_NOTE).muted()
        });
        let height = self.bounds.height() + if note.is_some() { NOTE_ROOM } else { 0.0 };
        let size = (
            (self.bounds.width() * SCALE) as u32,
            (height * SCALE) as u32,
        );
        let mut pixels = rgb(Ink::Paper).repeat(size.0 as usize * size.1 as usize);
        let mut painter = Painter {
            bitmap: BitMapBackend::with_buffer(&mut pixels, size),
            top: self.bounds.top,
            fonts,
            mask: line::Mask::new(size),
        };
        for shape in self.shapes.iter().chain(&note.map(Shape::Text)) {
            painter.shape(shape)?;
        }
        drop(painter);
        Ok((pixels, size))
    }
}

/// Keeps the kind of an I/O error, on which the advice for a full disk depends.
fn io_error(error: png::EncodingError) -> io::Error {
    match error {
        png::EncodingError::IoError(error) => error,
        other => io::Error::other(other),
    }
}

/// A pixel, and the share of it that a shape covers.
type Coverage = ((i32, i32), f64);

struct Painter<'a> {
    bitmap: BitMapBackend<'a>,
    /// The height in the plot at which the bitmap begins.
    top: f64,
    fonts: text::Fonts,
    mask: line::Mask,
}

impl Painter<'_> {
    fn shape(&mut self, shape: &Shape) -> io::Result<()> {
        match shape {
            Shape::Line(points, stroke) => {
                let points = Vec::from_iter(points.iter().map(|point| self.position(*point)));
                let colour = colour(stroke.ink, stroke.opacity);
                if let Some(rect) = line::as_rect(&points, stroke) {
                    return self.rect(rect, colour);
                }
                let pixels = self.mask.pixels(&points, stroke);
                self.blend(&pixels, colour)
            }
            Shape::Area(outline, ink, opacity) => {
                // plotters counts from the centre of a pixel, so cutting off the fraction gives the nearest one.
                let corners = outline.iter().map(|point| self.position(*point));
                let corners = Vec::from_iter(corners.map(|(x, y)| (x as i32, y as i32)));
                let filled = self.bitmap.fill_polygon(corners, &colour(*ink, *opacity));
                filled.map_err(io::Error::other)?;
                if *opacity < 1.0 {
                    return Ok(());
                }
                // Corners on whole pixels make a small dot lumpy. A line of one pixel along the exact outline smooths it.
                let closed = outline.iter().chain(outline.first()).copied().collect();
                self.shape(&Shape::Line(closed, Stroke::new(*ink, 1.0 / SCALE)))
            }
            Shape::Box(rect, ink, opacity) => {
                let (left, top) = self.position((rect.left, rect.top));
                let (right, bottom) = self.position((rect.right, rect.bottom));
                self.rect(
                    Rect {
                        left,
                        top,
                        right,
                        bottom,
                    },
                    colour(*ink, *opacity),
                )
            }
            Shape::Text(text) => {
                let pixels = self.fonts.pixels(text, self.position(text.at))?;
                self.blend(&pixels, colour(text.ink, 1.0))
            }
            Shape::Switch(_, shapes) => shapes.iter().try_for_each(|shape| self.shape(shape)),
        }
    }

    /// Converts a point of the plot to the bitmap. It stays inside, so that no value, however large, makes drawing slow.
    fn position(&self, (x, y): (f64, f64)) -> (f64, f64) {
        let inside = |at: f64, end: u32| (at * SCALE).max(0.0).min(f64::from(end));
        let (width, height) = self.bitmap.get_size();
        (inside(x, width), inside(y - self.top, height))
    }

    /// Edges are rounded to whole pixels, so that neighbours have no seam. What would vanish by that is drawn paler instead.
    fn rect(&mut self, rect: Rect, colour: RGBAColor) -> io::Result<()> {
        let span = |from: f64, to: f64| match (from.round() as i32, to.round() as i32) {
            (start, end) if start == end => (from as i32, from as i32 + 1, to - from),
            (start, end) => (start, end, 1.0),
        };
        let (left, right, width_share) = span(rect.left, rect.right);
        let (top, bottom, height_share) = span(rect.top, rect.bottom);
        let colour = colour.mix(width_share * height_share);
        let filled = self
            .bitmap
            .draw_rect((left, top), (right, bottom), &colour, true);
        filled.map_err(io::Error::other)
    }

    fn blend(&mut self, pixels: &[Coverage], colour: RGBAColor) -> io::Result<()> {
        let mut shade = colour.to_backend_color();
        for &(pixel, share) in pixels {
            shade.alpha = colour.3 * share;
            self.bitmap
                .draw_pixel(pixel, shade)
                .map_err(io::Error::other)?;
        }
        Ok(())
    }
}

fn rgb(ink: Ink) -> [u8; 3] {
    let number = u32::from_str_radix(ink.colour().trim_start_matches('#'), 16);
    let [_, rgb @ ..] = number.unwrap_or_default().to_be_bytes();
    rgb
}

fn colour(ink: Ink, opacity: f64) -> RGBAColor {
    let [red, green, blue] = rgb(ink);
    RGBAColor(red, green, blue, opacity)
}
