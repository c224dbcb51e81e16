//! Writes a question, its answer and its warnings above a plot, for readers who see only the picture.

use super::canvas::{Rect, Shape, Stroke, Text};
use super::png::Picture;
use super::svg::Svg;
use super::text_width;
use super::theme::{self, Ink};

/// The height of a line, as a multiple of its font size.
const LEADING: f64 = 1.4;
/// Pixels between two paragraphs.
const GAP: f64 = 6.0;

/// What a paragraph is for, which decides its type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Title,
    FailedTitle,
    Answer,
    Remark,
    Failure,
    Warning,
    Source,
}

impl Style {
    /// Returns an empty text in this style, and the most lines that a paragraph may take.
    fn sample(self) -> (Text, usize) {
        let text = |size, ink| Text::new(theme::MARGIN, 0.0, "", size, ink);
        match self {
            Self::Title => (text(20.0, Ink::Text).bold(), 4),
            Self::FailedTitle => (text(20.0, Ink::Bad).bold(), 4),
            Self::Answer => (text(15.0, Ink::Text), 16),
            Self::Remark => (text(13.0, Ink::Text), 4),
            Self::Failure => (text(13.0, Ink::Bad), 4),
            Self::Warning => (text(13.0, Ink::Text).bold(), 4),
            Self::Source => (text(theme::BODY, Ink::Muted), 8),
        }
    }
}

/// Returns a picture of the `paragraphs`, with `plot` below them.
pub fn above(paragraphs: &[(Style, String)], plot: Option<&Svg>) -> Picture {
    let plot = plot.and_then(|svg| svg.picture.as_deref());
    let (edge, bottom) = plot.map_or((0.0, 0.0), |plot| (plot.bounds.top, plot.bounds.bottom));
    let (mut texts, mut height) = (Vec::new(), theme::MARGIN - GAP);
    for (style, paragraph) in paragraphs {
        let (sample, lines_max) = style.sample();
        let factor = if sample.bold { theme::BOLD_WIDTH } else { 1.0 };
        let room = theme::WIDTH - 2.0 * theme::MARGIN;
        for text in text_width::wrap(paragraph, sample.size * factor, room, lines_max) {
            let at = (theme::MARGIN, height + LEADING * sample.size / 2.0);
            texts.push(Text { at, text, ..sample });
            height += LEADING * sample.size;
        }
        height += GAP;
    }
    let top = edge - (height + GAP).ceil();
    texts.iter_mut().for_each(|text| text.at.1 += top);
    let mut shapes: Vec<Shape> = texts.into_iter().map(Shape::Text).collect();
    if let Some(plot) = plot {
        let rule = vec![(theme::MARGIN, edge), (theme::WIDTH - theme::MARGIN, edge)];
        shapes.push(Shape::Line(rule, Stroke::new(Ink::Axis, 1.0)));
        shapes.extend_from_slice(&plot.shapes);
    }
    let bounds = Rect {
        left: 0.0,
        top,
        right: theme::WIDTH,
        bottom,
    };
    Picture { bounds, shapes }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_answer_stands_whole_above_the_plot() {
        let plot = crate::canvas::draw("Plot", "", |_| 100.0);
        let edge = plot.picture.as_ref().unwrap().bounds.top;
        let picture = above(&[(Style::Answer, "word ".repeat(100))], Some(&plot));
        let mut words = 0;
        for shape in &picture.shapes {
            if let Shape::Text(text) = shape
                && text.text != "Plot"
            {
                assert!((picture.bounds.top..edge).contains(&text.at.1));
                assert!(text.ends().1 <= theme::WIDTH - theme::MARGIN);
                words += text.text.matches("word").count();
            }
        }
        assert_eq!(words, 100);
    }
}
