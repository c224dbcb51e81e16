//! Estimates the width of text without font files.
//!
//! The font is chosen by the reader's browser. The widths here are those of DejaVu Sans, rounded up. Of the common
//! sans-serif fonts only Verdana is wider, so labels that do not overlap here do not overlap for most readers.

use cachebench_model::stats::short_names;

/// Returns the estimated width of `text` in pixels, at the font size `size`.
pub(super) fn width(text: &str, size: f64) -> f64 {
    text.chars().map(advance).sum::<f64>() * size
}

/// Returns the width of a character as a multiple of the font size.
fn advance(character: char) -> f64 {
    match character {
        'i' | 'j' | 'l' | '\'' | '|' => 0.3,
        ' ' | ',' | '.' | 'I' | ':' | ';' => 0.34,
        'f' | 't' | 'r' | '-' | '(' | ')' | '[' | ']' | '/' | '!' | '·' => 0.42,
        's' | 'c' | 'k' | 'v' | 'x' | 'y' | 'z' | 'J' | '?' => 0.6,
        'm' | '%' | 'M' | 'W' | '@' => 1.0,
        'w' | '+' | '<' | '>' | '=' | '–' | '×' => 0.84,
        'A'..='Z' => 0.76,
        ' '..='~' => 0.65,
        '…' => 1.0,
        'µ' => 0.65,
        // All other characters are assumed to be as wide as ideographs, which are the widest.
        _ => 1.05,
    }
}

/// Truncates `text` with an ellipsis if it is wider than `room` pixels.
pub(super) fn truncate(text: &str, size: f64, room: f64) -> String {
    short_names::fit(text, room / size, advance)
}

/// Truncates each name to `room` pixels, but keeps different names different.
pub(super) fn truncate_distinct(names: &[&str], size: f64, room: f64) -> Vec<String> {
    short_names::by_whole_words(names, room / size, advance)
        .unwrap_or_else(|| short_names::fit_apart(names, room / size, advance))
}

/// Wraps `text` into at most `lines` lines of `room` pixels.
pub(super) fn wrap(text: &str, size: f64, room: f64, lines: usize) -> Vec<String> {
    let mut wrapped: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match wrapped.last_mut() {
            Some(line) if wrapped_fits(line, word, size, room) => {
                line.push(' ');
                line.push_str(word);
            }
            _ => wrapped.push(word.to_owned()),
        }
    }
    if wrapped.len() > lines {
        let rest = wrapped.split_off(lines.saturating_sub(1)).join(" ");
        wrapped.push(rest);
    }
    wrapped
        .iter()
        .map(|line| truncate(line, size, room))
        .collect()
}

fn wrapped_fits(line: &str, word: &str, size: f64, room: f64) -> bool {
    width(line, size) + width(" ", size) + width(word, size) <= room
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_text_fits() {
        let text = "a cell with an uncommonly long name";
        assert_eq!(truncate(text, 10.0, 1000.0), text);
        // At this font size the text is exactly as wide as the room, so rounding errors must not truncate it.
        let small = 11.0 * (92.0 / width("node_unreachable", 11.0));
        assert_eq!(
            truncate("node_unreachable", small, 92.0),
            "node_unreachable"
        );
        for room in [5.0, 20.0, 60.0, 120.0] {
            let cut = truncate(text, 10.0, room);
            assert!(cut.ends_with('…') && (width(&cut, 10.0) <= room || cut == "…"));
        }
    }

    #[test]
    fn wrapped_text_keeps_its_words_until_it_runs_out_of_lines() {
        let text = "one two three four five six seven";
        let lines = wrap(text, 10.0, 90.0, 9);
        assert!(lines.len() > 2 && lines.iter().all(|line| width(line, 10.0) <= 90.0));
        assert_eq!(lines.join(" "), text);
        let short = wrap(text, 10.0, 90.0, 2);
        assert_eq!(short.len(), 2);
        assert!(short[1].ends_with('…'));
    }
}
