//! The problems of a workload file. They are printed as compilers print errors: position, message, the line, and a
//! marker below it.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use cachebench_support::mask;
use cachebench_support::words::counted;

/// The maximum number of problems that are printed. For the others, only their number is printed.
const SHOWN: usize = 20;

/// The maximum number of characters that are printed of a source line.
const EXCERPT: usize = 100;

/// A position in a source: in the workload file, in a file that it names, or in a command line option.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    /// The index of the source in the list of all sources. The workload file has index 0.
    pub source: usize,
    /// The number of bytes in the source before the position.
    pub start: usize,
    /// The number of bytes that the problem concerns. It is 0 if only the start is known.
    pub length: usize,
}

/// A problem in a workload file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The position of the problem.
    pub span: Span,
    /// The message: what is wrong, and what to write instead.
    pub message: String,
}

impl Problem {
    /// A problem at the position `span`.
    pub fn new(span: Span, message: impl Into<String>) -> Self {
        Self {
            span,
            message: message.into(),
        }
    }
}

/// Collects problems while a workload is read. The readers share the list and continue after a problem.
#[derive(Debug, Default)]
pub(super) struct ProblemList(RefCell<Vec<Problem>>);

impl ProblemList {
    /// Adds a problem at the position `span` to the list.
    pub(super) fn report(&self, span: Span, message: impl Into<String>) {
        self.add(Problem::new(span, message));
    }

    /// Adds a problem to the list.
    pub(super) fn add(&self, problem: Problem) {
        self.0.borrow_mut().push(problem);
    }

    /// The number of problems so far.
    pub(super) fn count(&self) -> usize {
        self.0.borrow().len()
    }

    /// Whether a problem is in the source with the index `source`, or in a later one.
    pub(super) fn has_any_from(&self, source: usize) -> bool {
        let problems = self.0.borrow();
        problems.iter().any(|problem| problem.span.source >= source)
    }

    /// All problems in the order in which they were reported.
    pub(super) fn into_problems(self) -> Vec<Problem> {
        self.0.into_inner()
    }
}

/// A problem within a text, such as an expression or a command template. Its position is relative to that text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TextProblem {
    pub(super) start: usize,
    pub(super) length: usize,
    pub(super) message: String,
}

pub(crate) fn problem_at(start: usize, length: usize, message: impl Into<String>) -> TextProblem {
    TextProblem {
        start,
        length,
        message: message.into(),
    }
}

/// Converts a problem in `text` to one in a command line option.
pub(super) fn in_option(option: &str, text: &str, problem: TextProblem) -> Problems {
    let source = Source {
        name: option.to_owned(),
        text: text.to_owned(),
        is_file: false,
    };
    let span = Span {
        source: 0,
        start: problem.start,
        length: problem.length,
    };
    Problems::new(vec![source], vec![Problem::new(span, problem.message)])
}

impl TextProblem {
    /// Converts the problem to one in the file, which contains `text` at the position `span`. In a quoted scalar, the
    /// text starts one byte later. If the scalar contains escapes, the position within it is unknown, and the problem
    /// marks the whole scalar.
    pub(super) fn at(self, span: Span, text: &str) -> Problem {
        let exact = |quote| Span {
            start: span.start + quote + self.start,
            length: self.length,
            ..span
        };
        let span = match span.length.checked_sub(text.len()) {
            Some(0) => exact(0),
            Some(2) => exact(1),
            _ => span,
        };
        Problem::new(span, self.message)
    }
}

/// A text that can contain problems: a file, or an option of the command line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    /// The name of the file or of the command line option.
    pub name: String,
    /// The whole text of the file, or the value of the option.
    pub text: String,
    /// Whether the text comes from a file. For a command line option, no line and column are printed.
    pub is_file: bool,
}

impl Source {
    /// The places of the passwords in the text.
    fn passwords(&self) -> Vec<Range<usize>> {
        let Some((_, path)) = self.name.split_once("-set ").filter(|_| !self.is_file) else {
            return mask::in_file(&self.text);
        };
        // In `--set target.spawn.masterauth=VALUE`, only the path says that the value is a password.
        let start = path.len() + 1;
        let places = mask::in_file(&format!("{path}={}", self.text)).into_iter();
        let places = places.filter(|at| at.end > start);
        places
            .map(|at| at.start.saturating_sub(start)..at.end - start)
            .collect()
    }
}

/// The message of a problem without the passwords that it quotes from `text`. It can quote just a piece of one, for
/// example if YAML has split the password at a comma.
fn masked_message(problem: &Problem, text: &str, passwords: &[Range<usize>]) -> String {
    let Span { start, length, .. } = problem.span;
    let end = start.saturating_add(length.max(1));
    let touched = passwords
        .iter()
        .filter(|at| at.start < end && start < at.end);
    let mut message = problem.message.clone();
    for password in touched.take(SHOWN) {
        let piece = text.get(password.start.max(start)..password.end.min(end));
        let piece = piece.unwrap_or_default().trim_matches(['"', '\'']);
        let whole = text.get(password.clone()).unwrap_or_default();
        message = mask::message_without(&message, [whole, piece].into_iter()).into_owned();
        if !piece.is_empty() && (start > password.start || end < password.end) {
            message = message.replacen(&format!("`{piece}"), &format!("`{}", mask::MASK), 1);
        }
    }
    message
}

/// All problems of a workload, in the order of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problems {
    sources: Vec<Source>,
    /// The places of the passwords in each source.
    passwords: Vec<Vec<Range<usize>>>,
    list: Vec<Problem>,
}

impl Problems {
    /// Sorts the problems, removes repeated ones, and masks the passwords in those that are shown.
    pub fn new(sources: Vec<Source>, mut list: Vec<Problem>) -> Self {
        list.sort_by_key(|problem| problem.span);
        // Several settings can be derived from one YCSB property. A problem of this property is then reported several
        // times.
        let mut told = BTreeSet::new();
        list.retain(|problem| told.insert((problem.span, problem.message.clone())));
        let passwords: Vec<_> = sources.iter().map(Source::passwords).collect();
        for problem in list.iter_mut().take(SHOWN) {
            let index = problem.span.source;
            if let (Some(source), Some(passwords)) = (sources.get(index), passwords.get(index)) {
                problem.message = masked_message(problem, &source.text, passwords);
            }
            problem.message = mask::one_line(&problem.message);
        }
        Self {
            sources,
            passwords,
            list,
        }
    }

    /// The number of problems.
    pub fn count(&self) -> usize {
        self.list.len()
    }

    /// The printed form of each problem, which has several lines and no final line break. If there are too many
    /// problems, the last text gives the number of the others.
    pub fn texts(&self) -> impl Iterator<Item = String> + '_ {
        let more = self.list.len().saturating_sub(SHOWN);
        let rest = (more > 0).then(|| {
            let more = counted(more as u64, "more problem");
            format!("and {more}; fix the problems above first")
        });
        self.list
            .iter()
            .take(SHOWN)
            .map(|problem| self.text(problem))
            .chain(rest)
    }

    /// The problems in files: file name, line and column (counted from 1) and message.
    pub fn in_files(&self) -> impl Iterator<Item = (&str, usize, usize, &str)> + '_ {
        self.list.iter().take(SHOWN).filter_map(|problem| {
            let source = self.sources.get(problem.span.source)?;
            let line = Line::of(&source.text, problem.span);
            let position = (source.name.as_str(), line.number, line.column);
            source
                .is_file
                .then_some((position.0, position.1, position.2, problem.message.as_str()))
        })
    }

    fn text(&self, problem: &Problem) -> String {
        let Some(source) = self.sources.get(problem.span.source) else {
            return problem.message.clone();
        };
        let line = Line::of(&source.text, problem.span);
        let position = if source.is_file {
            format!("{}:{}:{}", source.name, line.number, line.column)
        } else {
            source.name.clone()
        };
        let passwords = self.passwords.get(problem.span.source);
        let passwords = passwords.map_or(&[][..], Vec::as_slice);
        let start = masked_place(problem.span.start, passwords, false);
        let end = problem.span.start.saturating_add(problem.span.length);
        let span = Span {
            start,
            length: masked_place(end, passwords, true).saturating_sub(start),
            ..problem.span
        };
        let excerpt = Line::of(&mask::at(&source.text, passwords), span).excerpt();
        let position = mask::one_line(&position);
        format!("{position}: {}{excerpt}", problem.message)
    }
}

impl Problems {
    /// Replaces the problems within the file `name` by one that gives only the number of the first line, and `message`.
    pub fn hide_file(&mut self, name: &str, message: &str) {
        let mut is_told = false;
        self.list.retain_mut(|problem| {
            let Some(source) = self
                .sources
                .get(problem.span.source)
                .filter(|source| source.name == name)
            else {
                return true;
            };
            let before = source.text.get(..problem.span.start).unwrap_or_default();
            problem.message = format!("{name}:{}: {message}", before.matches('\n').count() + 1);
            problem.span.source = usize::MAX;
            !std::mem::replace(&mut is_told, true)
        });
    }

    /// Lets the problems of a workload that was written for a command line name its `options`, which are given by their keys.
    pub fn in_options(mut self, options: &[(&str, &str)]) -> Self {
        let text = self
            .sources
            .first()
            .map(|one| one.text.clone())
            .unwrap_or_default();
        for problem in &mut self.list {
            for (key, option) in options {
                problem.message = problem.message.replace(&format!("`{key}`"), option);
            }
            if problem.span.source > 0 {
                continue;
            }
            let before = text.get(..problem.span.start).unwrap_or_default();
            let mut keys = before
                .rsplit([' ', '\n'])
                .filter_map(|word| word.strip_suffix(':'));
            let found = keys.find_map(|key| options.iter().find(|(own, _)| *own == key));
            if let Some((_, option)) =
                found.filter(|(_, option)| !problem.message.starts_with(option))
            {
                problem.message = format!("{option}: {}", problem.message);
            }
            // Without a source, only the message is printed.
            problem.span.source = usize::MAX;
        }
        // Only the messages that are shown have been masked.
        self.list.truncate(SHOWN);
        let mut told = BTreeSet::new();
        self.list.retain(|one| told.insert(one.message.clone()));
        self
    }
}

/// Where byte `at` of a text is after its `passwords` have been masked. Within a password, it is the start or the end of
/// the mask.
fn masked_place(at: usize, passwords: &[Range<usize>], is_end: bool) -> usize {
    let (mut place, mut done) = (0, 0);
    for password in passwords.iter().take_while(|password| password.start < at) {
        place += password.start - done;
        if at < password.end && !is_end {
            return place;
        }
        place += mask::MASK.len();
        done = password.end;
    }
    place.saturating_add(at.saturating_sub(done))
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.texts()).join("\n"))
    }
}

impl std::error::Error for Problems {}

/// The line of a source in which a problem starts.
struct Line<'a> {
    /// The line number, counted from 1.
    number: usize,
    /// The column in characters, counted from 1.
    column: usize,
    /// The text of the line without the line break.
    text: &'a str,
    /// The number of characters that are marked with `^`, at least 1.
    marked: usize,
}

impl<'a> Line<'a> {
    fn of(text: &'a str, span: Span) -> Self {
        let start = floor(text, span.start);
        let (before, after) = text.split_at(start);
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let line_end = after
            .find('\n')
            .map_or(text.len(), |newline| start + newline);
        let marked_end = floor(text, span.start.saturating_add(span.length)).clamp(start, line_end);
        Self {
            number: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
            text: text[line_start..line_end].trim_end_matches('\r'),
            marked: text[start..marked_end].chars().count().max(1),
        }
    }

    /// The line with the problem, and a second line that marks the wrong characters with `^`. A long line is shortened
    /// around them. The result is empty for an empty line.
    fn excerpt(&self) -> String {
        if self.text.trim().is_empty() {
            return String::new();
        }
        let number = self.number.to_string();
        let margin = " ".repeat(number.len());
        let skipped = (self.column - 1).saturating_sub(EXCERPT / 2);
        let shown: String = self
            .text
            .chars()
            .skip(skipped)
            .take(EXCERPT)
            .map(printable)
            .collect();
        let caret = " ".repeat(self.column - 1 - skipped);
        let marks = "^".repeat(self.marked.min(EXCERPT / 2));
        format!(
            "\n{margin} |\n{number} | {}\n{margin} | {caret}{marks}",
            shown.trim_end()
        )
    }
}

/// Replaces a control character, which could move the marker or control the terminal.
fn printable(character: char) -> char {
    match character {
        '\t' => ' ',
        other if other.is_control() => '\u{fffd}',
        other => other,
    }
}

/// The last boundary between two characters of `text` that is not after byte `at`.
fn floor(text: &str, at: usize) -> usize {
    (0..=at.min(text.len()))
        .rev()
        .find(|at| text.is_char_boundary(*at))
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, start: usize, length: usize) -> String {
        let source = Source {
            name: "w.yaml".into(),
            text: text.into(),
            is_file: true,
        };
        let problem = Problem {
            span: Span {
                source: 0,
                start,
                length,
            },
            message: "no".into(),
        };
        Problems::new(vec![source], vec![problem]).to_string()
    }

    #[test]
    fn marks_the_place() {
        let expected = "w.yaml:2:6: no\n  |\n2 | bb: ccc\n  |     ^^^".replace(":6", ":5");
        assert_eq!(shown("a: b\nbb: ccc\nd: e\n", 9, 3), expected);
    }

    #[test]
    fn counts_characters_and_not_bytes() {
        assert_eq!(
            shown("é: ü!", 4, 3),
            "w.yaml:1:4: no\n  |\n1 | é: ü!\n  |    ^^"
        );
    }

    #[test]
    fn marks_no_further_than_the_line() {
        assert_eq!(shown("ab\ncd", 1, 4), "w.yaml:1:2: no\n  |\n1 | ab\n  |  ^");
    }

    #[test]
    fn an_empty_text_has_no_excerpt() {
        assert_eq!(shown("", 0, 0), "w.yaml:1:1: no");
        assert_eq!(shown("a\n", 99, 9), "w.yaml:2:1: no");
    }

    #[test]
    fn a_long_line_is_cut_around_the_place() {
        let text = format!("{}x{}", "a".repeat(1000), "b".repeat(1000));
        let shown = shown(&text, 1000, 1);
        assert!(shown.starts_with("w.yaml:1:1001: no"), "{shown}");
        assert!(shown.lines().all(|line| line.len() < 120), "{shown}");
        assert_eq!(
            shown.lines().nth(2).unwrap().find('x'),
            shown.lines().nth(3).unwrap().find('^')
        );
    }

    #[test]
    fn control_characters_never_reach_the_terminal() {
        assert!(!shown("a: \u{1b}[31m", 3, 1).contains('\u{1b}'));
    }

    #[test]
    fn the_marker_follows_the_text_when_a_password_is_masked() {
        assert_eq!(
            shown("url: redis://:opensesame@h, a: b", 31, 1),
            "w.yaml:1:32: no\n  |\n1 | url: redis://:***@h, a: b\n  |                         ^"
        );
    }

    #[test]
    fn many_problems_are_cut_short() {
        let source = Source {
            name: "w.yaml".into(),
            text: String::new(),
            is_file: true,
        };
        let problem = |number| Problem::new(Span::default(), format!("no {number}"));
        let problems = Problems::new(vec![source], (0..25).map(problem).collect());
        assert!(
            problems
                .to_string()
                .ends_with("\nand 5 more problems; fix the problems above first")
        );
    }
}
