//! Prints results to stdout, and progress, warnings and errors to stderr. The crate `anstream` removes colours if
//! NO_COLOR is set or the output is not a terminal.
//!
//! All text passes through [`mask`] here, so that no caller has to think of passwords and control characters.

pub(super) mod live_charts;
pub(super) mod live_history;
pub(super) mod live_lines;
pub(super) mod long_step;
pub(super) mod progress;
pub(super) mod progress_view;
pub(super) mod time_left;

use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use anstyle::{AnsiColor, Style};

use cachebench_report::document::terminal::wrap_around_code;
use cachebench_support::{mask, words};
use cachebench_workload::Problems;

const ERROR: Style = AnsiColor::Red.on_default().bold();
const WARNING: Style = AnsiColor::Yellow.on_default().bold();

/// Prints a result and a newline to stdout. The error of a closed pipe is passed on, and `main` ignores it.
pub(super) fn result(text: &str) -> io::Result<()> {
    unmasked_result(&mask::result(text))
}

/// Like [`result`], for a text that was built without passwords. A mask could only damage it, where a password equals one of its words.
pub(super) fn unmasked_result(text: &str) -> io::Result<()> {
    let mut out = anstream::stdout().lock();
    let written = writeln!(out, "{}", mask::for_terminal(text));
    flush(written, out)
}

/// Prints bytes and a newline to stdout without any change, because they may be a binary value.
pub(super) fn bytes(bytes: &[u8]) -> io::Result<()> {
    let mut out = io::stdout().lock();
    let written = out.write_all(bytes).and_then(|()| out.write_all(b"\n"));
    flush(written, out)
}

/// Prints the text before the cursor that asks the user for a line.
pub(super) fn prompt(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes());
    flush(written, out)
}

static HAS_READER_LEFT: AtomicBool = AtomicBool::new(false);

/// Whether stdout is a pipe that was found closed. A lost connection to a server causes the same error.
pub(super) fn has_reader_left() -> bool {
    HAS_READER_LEFT.load(Ordering::Relaxed)
}

fn flush(written: io::Result<()>, mut stdout: impl io::Write) -> io::Result<()> {
    written.and_then(|()| stdout.flush()).inspect_err(|error| {
        if error.kind() == io::ErrorKind::BrokenPipe {
            HAS_READER_LEFT.store(true, Ordering::Relaxed);
        }
    })
}

/// Prints a line to stderr, above the live view if there is one. Errors are ignored, because there is no other place to
/// report them.
pub(super) fn note(text: &str) {
    write_note(&fitted(&unstyled(text)));
}

/// A terminal would break long lines within words. In a log they stay whole, so that a search finds them.
fn fitted(message: &str) -> String {
    match io::stderr().is_terminal() {
        true => wrapped(message, stderr_columns()),
        false => message.to_owned(),
    }
}

/// Lines that are quoted from a file, as in `3 | keys: 9`, keep their layout, because a marker below them points to a column.
fn wrapped(message: &str, columns: usize) -> String {
    let lines = message.split('\n').map(|line| {
        let words = line.trim_start();
        let is_quoted = words
            .trim_start_matches(|first: char| first.is_ascii_digit() || first == ' ')
            .starts_with('|');
        if is_quoted || line.chars().count() <= columns {
            return line.to_owned();
        }
        let indent = &line[..line.len() - words.len()];
        let text = wrap_around_code(words, "  ", columns.saturating_sub(indent.len()));
        indent.to_owned() + &text.replace('\n', &format!("\n{indent}"))
    });
    Vec::from_iter(lines).join("\n")
}

fn write_labelled(style: Style, label: &str, text: &str) {
    let message = fitted(&format!("{label} {}", abridged(&unstyled(text))));
    write_note(&message.replacen(label, &format!("{style}{label}{style:#}"), 1));
}

/// A text for stderr, in which even a colour would have come from a server or a file.
fn unstyled(text: &str) -> String {
    let lines: Vec<String> = mask::message(text)
        .split('\n')
        .map(mask::one_line)
        .collect();
    mask::for_terminal(&lines.join("\n"))
}

/// Keeps a message from quoting a whole file. Passwords must be masked before, since a cut one is not recognized.
fn abridged(message: &str) -> String {
    /// No line that cachebench words itself is longer, and no message.
    const LINE_MAX: usize = 1500;
    const MESSAGE_MAX: usize = 8000;
    /// Room for the cause and the advice around the quotation.
    const KEPT: usize = 500;
    let lines = message.split('\n').map(|line| {
        words::abridged(
            line,
            if line.len() > LINE_MAX {
                KEPT
            } else {
                LINE_MAX
            },
        )
    });
    words::abridged(&Vec::from_iter(lines).join("\n"), MESSAGE_MAX)
}

static NOTED_LINES: AtomicUsize = AtomicUsize::new(0);

/// Returns how many lines of the terminal the notes and warnings have taken so far.
pub(super) fn noted_lines() -> usize {
    NOTED_LINES.load(Ordering::Relaxed)
}

fn write_note(text: &str) {
    let lines = |line: &str| {
        line.chars()
            .count()
            .div_ceil(stderr_columns().max(1))
            .max(1)
    };
    NOTED_LINES.fetch_add(text.split('\n').map(lines).sum(), Ordering::Relaxed);
    live_lines::print_above(stderr_columns(), || {
        let _ = writeln!(anstream::stderr().lock(), "{text}");
    });
}

/// Shows a live view, whose lines are redrawn in place. Call this only for an interactive terminal.
pub(super) fn show(lines: &[String]) {
    let safe = |line: &String| mask::one_line(&mask::result(line));
    let lines: Vec<String> = lines.iter().map(safe).collect();
    live_lines::show(&lines, stderr_columns());
}

/// Prints a warning to stderr. Its text should say what the user can do about it.
pub(super) fn warning(text: &str) {
    write_labelled(WARNING, "warning:", &mask::lines(text));
}

pub(crate) fn warnings(texts: impl IntoIterator<Item = impl AsRef<str>>) {
    texts.into_iter().for_each(|text| warning(text.as_ref()));
}

/// Warns of an option that cannot change any figure. One that could is applied, or is an error.
pub(super) fn ignored(option: &str, why: &str) {
    warning(&format!("{option} is ignored: {why}"));
}

/// Prints an error with its causes to stderr. Every problem of a workload is printed as an error of its own.
pub(super) fn error(error: &anyhow::Error) {
    let write = |text: &str| write_labelled(ERROR, "error:", text);
    match error.downcast_ref::<Problems>() {
        Some(problems) => {
            problems.texts().for_each(|text| write(&text));
            annotate(problems);
        }
        None => write(&mask::lines(&with_causes(error))),
    }
}

/// Prints clap's help, or its error about the arguments, which quotes them.
pub(super) fn usage(usage: &clap::Error) {
    let plain = usage.render().to_string();
    let safe = fitted(&unstyled(&plain));
    if usage.use_stderr() && safe != plain {
        write_note(safe.trim_end());
    } else {
        // If the help text cannot be printed, the error message could not be printed either.
        let _ = usage.print();
    }
}

/// Formats an error with its causes, without those that its text already includes.
pub(super) fn with_causes(error: &anyhow::Error) -> String {
    let mut text = error.to_string();
    for cause in error.chain().skip(1).map(ToString::to_string) {
        if !text.contains(&cause) {
            text.push_str(&format!(": {cause}"));
        }
    }
    text
}

/// In GitHub Actions, prints a command that marks each problem of a workload at its line in the file.
fn annotate(problems: &Problems) {
    if std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true") {
        for (file, line, column, message) in problems.in_files() {
            let safe = |text| abridged(&unstyled(&mask::one_line(text)));
            let (file, message) = (
                escaped(&safe(file), &[',', ':']),
                escaped(&safe(message), &[]),
            );
            write_note(&format!(
                "::error file={file},line={line},col={column}::{message}"
            ));
        }
    }
}

/// Escapes text for GitHub's workflow commands: percent signs, line ends and the characters of `more`.
fn escaped(text: &str, more: &[char]) -> String {
    let is_special =
        |character: char| ['%', '\r', '\n'].contains(&character) || more.contains(&character);
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        if is_special(character) {
            safe.push_str(&format!("%{:02X}", u32::from(character)));
        } else {
            safe.push(character);
        }
    }
    safe
}

/// Whether stderr is an interactive terminal that can move its cursor, and not a CI log.
pub(super) fn is_interactive() -> bool {
    let is_dumb = std::env::var_os("TERM").is_none_or(|term| term == "dumb");
    io::stderr().is_terminal() && !is_dumb && std::env::var_os("CI").is_none()
}

/// Whether stdout is a pipe or a file.
pub(super) fn is_result_piped() -> bool {
    !io::stdout().is_terminal()
}

/// Returns the width in characters of the terminal to which stderr is connected, or 80 if there is none.
pub(super) fn stderr_columns() -> usize {
    terminal_size::terminal_size_of(io::stderr()).map_or(80, |(width, _)| usize::from(width.0))
}

/// Returns the height in lines of the terminal to which stderr is connected, or 24 if there is none.
pub(super) fn stderr_rows() -> usize {
    terminal_size::terminal_size_of(io::stderr()).map_or(24, |(_, height)| usize::from(height.0))
}

/// Returns the width in characters for a result on stdout: that of the terminal, or 80 if there is none.
pub(super) fn columns() -> usize {
    terminal_size::terminal_size_of(io::stdout()).map_or(80, |(width, _)| usize::from(width.0))
}

#[cfg(test)]
mod tests {
    #[test]
    fn messages_wrap_between_words_but_not_in_commands_or_quoted_lines() {
        let quoted = " 3 | keys:   { count: 9, name: a long name }";
        assert_eq!(
            super::wrapped(
                &format!("error: no file; run `cachebench init` first\n{quoted}"),
                34
            ),
            format!("error: no file; run\n  `cachebench init` first\n{quoted}")
        );
    }
}
