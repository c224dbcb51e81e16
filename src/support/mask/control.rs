//! Turns characters and words that would control a terminal or a CI system into visible text.

use std::fmt::Write as _;

/// The escape sequences of the styles in cachebench's results: plain, bold, dim, red, green and yellow.
const STYLES: [&str; 6] = [
    "\x1b[0m", "\x1b[1m", "\x1b[2m", "\x1b[31m", "\x1b[32m", "\x1b[33m",
];

/// What begins a command anywhere in a line of the log of GitHub Actions, Azure Pipelines or TeamCity, before `[`.
const COMMANDS: [&str; 3] = ["##", "##vso", "##teamcity"];

/// Whether a character is a control character, separates lines, or changes the direction of the text after it.
pub fn controls(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A text from a server or a file as one line, with escapes such as `\n` and `\u{1b}` for control characters.
pub fn one_line(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match controls(letter) && letter != '\t' {
            true => safe.extend(letter.escape_default()),
            false => safe.push(letter),
        }
    }
    safe
}

/// Like [`one_line`], for a text that keeps its line breaks, such as a page or a field of a table.
pub fn visible(text: &str) -> String {
    let lines = text.split('\n');
    let lines = lines.map(|line| one_line(line.strip_suffix('\r').unwrap_or(line)));
    Vec::from_iter(lines).join("\n")
}

/// A message that may quote several lines, such as the log of a server. They are indented, so that none can pass for a
/// message of its own.
pub fn lines(text: &str) -> String {
    let lines = text.lines().map(one_line).enumerate();
    let lines = lines.map(|(index, line)| match index == 0 || line.starts_with(' ') {
        true => line,
        false => format!("  {line}"),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// A text in which only line breaks and cachebench's own styles have an effect.
pub fn for_terminal(text: &str) -> String {
    let lines = text.split('\n').map(|line| {
        let (mut safe, mut plain) = (String::new(), String::new());
        let mut rest = line.strip_suffix('\r').unwrap_or(line);
        while let Some(first) = rest.chars().next() {
            let style = STYLES.iter().find(|style| rest.starts_with(**style));
            let piece;
            (piece, rest) = rest.split_at(style.map_or(first.len_utf8(), |style| style.len()));
            if style.is_some() {
                safe.push_str(piece);
                continue;
            }
            if begins_command(&plain, first, rest) {
                safe.push('\\');
            }
            safe.push_str(&one_line(piece));
            // Styles are removed from a log, so a command is recognized without them.
            if !plain.is_empty() || !first.is_whitespace() {
                plain.push(first);
            }
        }
        safe
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Whether `letter` completes the start of a command for a CI system, such as `::error::`. `before` has no indent.
fn begins_command(before: &str, letter: char, after: &str) -> bool {
    match letter {
        // An IPv6 address such as `::1` is no command.
        ':' => {
            before == ":" && after.starts_with(|next: char| next.is_alphabetic() || next == '\x1b')
        }
        '[' => COMMANDS.iter().any(|start| before.ends_with(start)),
        _ => false,
    }
}

/// A JSON document with the same content, and with escapes for what JSON allows but a terminal or a CI system obeys.
pub fn in_json(json: &str) -> String {
    let mut safe = String::with_capacity(json.len());
    for letter in json.chars() {
        if controls(letter) && letter != '\n' || letter == '[' && begins_command(&safe, letter, "")
        {
            let _ = write!(safe, "\\u{:04x}", u32::from(letter));
        } else {
            safe.push(letter);
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_line_breaks_and_own_styles_keep_their_effect() {
        for (text, safe) in [
            ("\x1b[1ma\x1b[0m\r\n::1 b::c", "\x1b[1ma\x1b[0m\n::1 b::c"),
            (
                "a\x1b[2J\x1b]0;b\x07\rc\u{9b}\u{202e}",
                r"a\u{1b}[2J\u{1b}]0;b\u{7}\rc\u{9b}\u{202e}",
            ),
            ("a\n  ::error::b", "a\n  :\\:error::b"),
            (":\x1b[0m:error::b", ":\x1b[0m\\:error::b"),
            ("a ##[error]b ##vso[task]", r"a ##\[error]b ##vso\[task]"),
        ] {
            assert_eq!(for_terminal(text), safe);
        }
        assert_eq!(lines("a\x1b[31m\nerror: b"), "a\\u{1b}[31m\n  error: b");
    }

    #[test]
    fn json_keeps_its_content() {
        let texts = ["##[error]\u{9b}\u{7f}\n\x1b"];
        let json = in_json(&serde_json::to_string_pretty(&texts).unwrap());
        assert_eq!(for_terminal(&json), json);
        assert_eq!(serde_json::from_str::<[String; 1]>(&json).unwrap(), texts);
    }
}
