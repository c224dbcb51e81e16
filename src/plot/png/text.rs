//! Finds the pixels that a text covers, in the built-in subset of DejaVu Sans.
//!
//! `scripts/subset-font.sh` creates the two font files, and `LICENSE-DEJAVU` is their licence. plotters draws each glyph. They are
//! placed here, because plotters ignores the left bearing and rounds the baseline differently for tall and short letters.

use std::collections::hash_map::{Entry, HashMap};
use std::io;

use ab_glyph::{Font as _, FontRef, PxScaleFont, ScaleFont as _};
use plotters::style::{FontDesc, FontStyle, register_font};

use super::{Coverage, SCALE};
use crate::canvas::{Align, Shape, Text};

/// plotters has one list of fonts for the process, in which this is the name of ours.
const FAMILY: &str = "cachebench";

/// How far the baseline is below the middle of a text, as a multiple of the font size. The SVG has it as `dy`.
const BASELINE: f64 = 0.35;

pub(super) const MISSING_NOTE: &str =
    "\u{FFFD} marks a character that this picture's font lacks. The SVG file has the full text.";

pub(super) struct Fonts {
    regular: FontRef<'static>,
    bold: FontRef<'static>,
    /// The glyphs drawn so far, by character, bits of the size, and boldness.
    glyphs: HashMap<(char, u64, bool), Vec<Coverage>>,
}

impl Fonts {
    pub(super) fn new() -> io::Result<Self> {
        let load = |style, file: &'static [u8]| {
            register_font(FAMILY, style, file)
                .map_err(|_| io::Error::other("the built-in font is damaged"))?;
            FontRef::try_from_slice(file).map_err(io::Error::other)
        };
        Ok(Self {
            regular: load(FontStyle::Normal, include_bytes!("DejaVuSans.ttf"))?,
            bold: load(FontStyle::Bold, include_bytes!("DejaVuSans-Bold.ttf"))?,
            glyphs: HashMap::new(),
        })
    }

    pub(super) fn lack_characters_of(&self, shapes: &[Shape]) -> bool {
        shapes.iter().any(|shape| match shape {
            Shape::Text(text) => self
                .printable(&text.text)
                .contains(char::REPLACEMENT_CHARACTER),
            Shape::Switch(_, shapes) => self.lack_characters_of(shapes),
            Shape::Line(..) | Shape::Area(..) | Shape::Box(..) => false,
        })
    }

    /// Collapses white space as a browser does, and replaces the characters that the fonts lack.
    fn printable(&self, text: &str) -> String {
        let text = text.replace(char::is_control, " ");
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        text.replace(
            |character: char| self.regular.glyph_id(character).0 == 0,
            "\u{FFFD}",
        )
    }

    /// `anchor` is the position of the text in the bitmap.
    pub(super) fn pixels(&mut self, text: &Text, anchor: (f64, f64)) -> io::Result<Vec<Coverage>> {
        let (font, style) = match text.bold {
            true => (&self.bold, FontStyle::Bold),
            false => (&self.regular, FontStyle::Normal),
        };
        // The size of a font is its em in SVG, and the height of its line in plotters.
        let line_height = font
            .units_per_em()
            .map_or(1.0, |em| font.height_unscaled() / em);
        let font = font.as_scaled((text.size * SCALE) as f32 * line_height);
        let (mut placed, mut width, mut previous) = (Vec::new(), 0.0, None);
        for character in self.printable(&text.text).chars() {
            let glyph = font.glyph_id(character);
            width += previous
                .replace(glyph)
                .map_or(0.0, |previous| font.kern(previous, glyph));
            placed.push((character, width));
            width += font.h_advance(glyph);
        }
        let start: f32 = match text.align {
            Align::Start => 0.0,
            Align::Middle => -width / 2.0,
            Align::End => -width,
        };
        let (x, y) = (anchor.0.round() as i32, anchor.1.round() as i32);
        let baseline = (text.size * SCALE * BASELINE).round() as i32;
        let mut pixels = Vec::new();
        for (character, offset) in placed {
            let glyph = match self
                .glyphs
                .entry((character, text.size.to_bits(), text.bold))
            {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(draw_glyph(font, style, character)?),
            };
            let pen = f32::round(start + offset) as i32;
            pixels.extend(
                glyph
                    .iter()
                    .map(|&((right, down), share)| match text.upwards {
                        true => ((x + baseline + down, y - pen - right - 1), share),
                        false => ((x + pen + right, y + baseline + down), share),
                    }),
            );
        }
        Ok(pixels)
    }
}

/// Returns the pixels of a glyph, relative to its origin on the baseline.
fn draw_glyph(
    font: PxScaleFont<&FontRef<'_>>,
    style: FontStyle,
    character: char,
) -> io::Result<Vec<Coverage>> {
    let Some(outline) = font.outline_glyph(font.scaled_glyph(character)) else {
        return Ok(Vec::new());
    };
    let corner = outline.px_bounds().min;
    let (mut pixels, mut first) = (Vec::new(), None);
    // plotters visits the whole box of the glyph, beginning at its upper left corner.
    let collect = |x: i32, y: i32, share: f32| {
        let (left, top) = *first.get_or_insert((x, y));
        if share >= 1.0 / 256.0 {
            let pixel = (x - left + corner.x as i32, y - top + corner.y as i32);
            pixels.push((pixel, f64::from(share)));
        }
        io::Result::Ok(())
    };
    FontDesc::new(FAMILY.into(), f64::from(font.scale.y), style)
        .draw(&character.to_string(), (0, 0), collect)
        .map_err(io::Error::other)??;
    Ok(pixels)
}
