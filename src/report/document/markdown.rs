//! Renders a document as GitHub Flavored Markdown, for a ticket or the summary of a CI job. It has no plots, because their files do
//! not travel with the text.

use super::mark::Mark;
use super::model::{Block, Check, Document, Notice, Section, Tile};
use super::table::{Cell, RowStyle, Table};
use super::text::{Kind, Text};
use cachebench_support::mask;

/// Jira takes 32,767 characters in a comment, and GitHub twice as many.
const TICKET_MAX: usize = 32_000;

/// The answer and one table, and the rest in a fold. Minor sections are left out if they would make the text too long for a ticket.
pub fn render(document: &Document) -> String {
    let mut sections = document.sections_on_pages();
    let whole = with_sections(document, &sections, "");
    if whole.len() <= TICKET_MAX || sections.iter().all(|section| !section.is_folded) {
        return whole;
    }
    sections.retain(|section| !section.is_folded);
    with_sections(document, &sections, " The HTML report has more details.")
}

/// Only the answer and its table.
pub(super) fn summary(document: &Document) -> String {
    let problems = problems(document).map(|counts| format!("The full report has {counts}."));
    paragraphs([head(document)].into_iter().chain(problems)) + "\n"
}

fn with_sections(document: &Document, sections: &[&Section], remark: &str) -> String {
    let main = main_table(document).map(|(_, table)| table);
    let mut rest = vec![paragraph(&document.subject)];
    rest.extend(sections.iter().flat_map(|part| section(part, main)));
    rest.push(escaped(&document.origin()) + remark);
    let rest = match (document.answer.is_on_pages(), problems(document)) {
        // Without an answer, as after an error, the sections are all there is to read.
        (false, _) => paragraphs(rest),
        (true, None) => folded("Details", &paragraphs(rest)),
        (true, Some(counts)) => folded(&format!("Details, with {counts}"), &paragraphs(rest)),
    };
    paragraphs([head(document), rest]) + "\n"
}

fn paragraphs(parts: impl IntoIterator<Item = String>) -> String {
    super::terminal::join(parts, "\n\n")
}

/// The table below the answer: the first one, or for a verdict the first with a row that has this verdict.
fn main_table(document: &Document) -> Option<(&Section, &Block)> {
    let sections = document.sections_on_pages().into_iter();
    let blocks = sections.flat_map(|section| {
        section
            .on_pages()
            .into_iter()
            .map(move |block| (section, block))
    });
    let verdict = document.verdict.as_ref().map(|(mark, _)| mark);
    blocks
        .filter(|(_, block)| matches!(block, Block::Table(_) | Block::Checks(_)))
        .min_by_key(|(_, block)| verdict.is_some_and(|mark| !marks(block).contains(mark)))
        .filter(|_| document.answer.is_on_pages())
}

fn marks(block: &Block) -> Vec<Mark> {
    match block {
        Block::Checks(checks) => checks.iter().map(|check| check.mark).collect(),
        Block::Table(table) => {
            let cells = table.rows.iter().flat_map(|row| &row.cells);
            cells.filter_map(|cell| cell.mark).collect()
        }
        _ => Vec::new(),
    }
}

/// Counts what a reader of the answer alone must not miss, as in `1 unmet expectation and 2 warnings`.
fn problems(document: &Document) -> Option<String> {
    fn nouns(block: &Block) -> Vec<&'static str> {
        match block {
            Block::Notice(notice) => vec![notice.label],
            Block::Indented(inner) => nouns(inner),
            _ => Vec::new(),
        }
    }
    let blocks = || document.sections().flat_map(Section::on_pages);
    let mut all = Vec::from_iter(blocks().flat_map(nouns));
    // A verdict already says whether checks have failed.
    if document.verdict.is_none() {
        let unmet = blocks()
            .flat_map(marks)
            .filter(|mark| *mark != Mark::Passed);
        all.extend(unmet.map(|_| super::one_screen::UNMET));
    }
    (!all.is_empty()).then(|| super::one_screen::counts(all, " and "))
}

fn head(document: &Document) -> String {
    let title = match &document.verdict {
        Some((mark, name)) => {
            let word = text(&document.title).to_lowercase();
            format!("{} cachebench {}: {word}", sign(*mark), escaped(name))
        }
        None => text(&document.title),
    };
    let mut parts = vec![format!("### {title}"), paragraph(&document.answer)];
    parts.extend(document.risk.iter().chain(&document.caveat).map(notice));
    if let Some((section, table)) = main_table(document) {
        parts.extend(section.title.is_on_pages().then(|| heading(section)));
        parts.push(block(table));
    }
    paragraphs(parts)
}

fn heading(section: &Section) -> String {
    format!("#### {}", text(&section.title))
}

/// Leaves out the `main` table, which stands below the answer.
fn section(section: &Section, main: Option<&Block>) -> Vec<String> {
    let mut blocks = section.on_pages();
    blocks.retain(|block| main.is_none_or(|main| !std::ptr::eq(*block, main)));
    let mut parts: Vec<String> = blocks.into_iter().map(block).collect();
    if section.title.is_on_pages() && parts.iter().any(|part| !part.is_empty()) {
        if section.is_folded {
            let title = section.title.words_on_pages();
            return vec![folded(&title, &parts.join("\n\n"))];
        }
        parts.insert(0, heading(section));
    }
    parts
}

fn block(one: &Block) -> String {
    let lines: Vec<String> = match one {
        Block::Sentence(_, sentence) | Block::Caption(sentence) => vec![paragraph(sentence)],
        Block::Notice(one) => vec![notice(one)],
        Block::List(items) => items
            .iter()
            .map(|(_, item)| format!("- {}", paragraph(item)))
            .collect(),
        Block::Steps(steps) => (1..)
            .zip(steps)
            .map(|(number, step)| format!("{number}. {}", paragraph(step)))
            .collect(),
        Block::Checks(checks) => ["| | check | observed |", "| --- | --- | --- |"]
            .map(str::to_owned)
            .into_iter()
            .chain(checks.iter().map(check))
            .collect(),
        Block::Table(one) => table(&one.on_pages()),
        Block::Facts(facts) => facts
            .iter()
            .map(|(name, value)| format!("- {}: {}", escaped(name), text(value)))
            .collect(),
        Block::Tiles(tiles) => tiles.iter().map(tile).collect(),
        Block::Link { text, address } => vec![link(text, address)],
        Block::Listing(code) => vec![listing(code)],
        Block::Indented(inner) => vec![block(inner)],
        Block::Folded(summary, inner) => vec![folded(summary, &block(inner))],
        Block::Plot { .. } => Vec::new(),
    };
    lines.join("\n")
}

/// Characters that would end the address are percent-encoded.
fn link(text: &str, address: &str) -> String {
    use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
    const ENDING: &AsciiSet = &CONTROLS
        .add(b' ')
        .add(b'(')
        .add(b')')
        .add(b'<')
        .add(b'>')
        .add(b'\\');
    let address = mask::result(address);
    format!(
        "[{}]({})",
        escaped(text),
        utf8_percent_encode(&address, ENDING)
    )
}

fn folded(summary: &str, content: &str) -> String {
    // Within a line of HTML, a backslash escapes nothing.
    let summary = maud::html! { summary { (mask::one_line(summary)) } }.into_string();
    format!("<details>{summary}\n\n{content}\n\n</details>")
}

fn tile(tile: &Tile) -> String {
    let [name, value, note] = [&tile.name, &tile.value, &tile.note].map(|text| escaped(text));
    match note.is_empty() {
        true => format!("- {name}: **{value}**"),
        false => format!("- {name}: **{value}** ({note})"),
    }
}

fn notice(notice: &Notice) -> String {
    format!("> **{}** {}", notice.heading(), text(&notice.text))
}

fn sign(mark: Mark) -> &'static str {
    match mark {
        Mark::Passed => "✅",
        Mark::Failed => "❌",
        Mark::Inconclusive => "❔",
    }
}

fn check(check: &Check) -> String {
    let observed = escaped(check.observed.as_deref().unwrap_or_default());
    line([sign(check.mark).to_owned(), text(&check.name), observed])
}

fn line(cells: impl IntoIterator<Item = String>) -> String {
    format!("| {} |", cells.into_iter().collect::<Vec<_>>().join(" | "))
}

fn table(table: &Table) -> Vec<String> {
    let group = |text: &str| table.groups.map(|_| text.to_owned()).into_iter();
    let titles = table.columns.iter().map(|column| text(&column.title));
    let rules = table.columns.iter().enumerate().map(|(index, column)| {
        let is_left = column.has_words || index == 0 && table.groups.is_none();
        if is_left { "---" } else { "---:" }.to_owned()
    });
    let mut lines = vec![
        line(group(table.groups.unwrap_or_default()).chain(titles)),
        line(group("---").chain(rules)),
    ];
    for (place, row) in table.groups().flat_map(|rows| rows.iter().enumerate()) {
        let name = if place == 0 { row.group.as_str() } else { "" };
        let cells = row.cells.iter().enumerate();
        let cells = cells.map(|(index, one)| match (index, row.style) {
            (0, RowStyle::Part) => format!("&emsp;{}", cell(one)),
            (0, RowStyle::Chosen) => format!("<b>{}</b>", cell(one)),
            _ => cell(one),
        });
        lines.push(line(group(&escaped(name)).chain(cells)));
    }
    if table.legend.is_on_pages() {
        lines.extend([String::new(), paragraph(&table.legend)]);
    }
    lines
}

fn cell(cell: &Cell) -> String {
    let notes = cell.note.iter().chain(&cell.remarks);
    let notes = notes.filter(|note| note.is_on_pages());
    let notes = notes.map(|note| format!("<br><sub>{}</sub>", text(note)));
    let mark = cell.mark.map(|mark| format!("{} ", sign(mark)));
    mark.into_iter()
        .chain([text(&cell.text)])
        .chain(notes)
        .collect()
}

/// The fence is longer than any row of backticks in the code, which therefore cannot end it.
fn listing(code: &str) -> String {
    let longest = code.split(|other| other != '`').map(str::len).max();
    let fence = "`".repeat(longest.unwrap_or(0).max(2) + 1);
    let lines: Vec<String> = code.lines().map(mask::one_line).collect();
    format!("{fence}\n{}\n{fence}", lines.join("\n"))
}

/// Formats a text that begins a line, where `-`, `+`, `1.` and spaces would begin a list or a listing.
fn paragraph(sentence: &Text) -> String {
    let mut line = text(sentence).trim_start().to_owned();
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    let begins_list = match line.as_bytes().get(digits..).unwrap_or_default() {
        [b'-' | b'+', ..] => digits == 0,
        [b'.' | b')'] | [b'.' | b')', b' ', ..] => digits > 0,
        _ => false,
    };
    if begins_list {
        line.insert(digits, '\\');
    }
    line
}

fn text(text: &Text) -> String {
    let mut line = String::new();
    for span in text.on_pages() {
        line += &match span.kind {
            Kind::Plain => escaped(&span.text),
            Kind::Strong => format!("**{}**", escaped(&span.text)),
            // The backticks of two neighbours would pair with others.
            Kind::Quoted | Kind::Literal if fits_backticks(&span.text) && !line.ends_with('`') => {
                format!("`{}`", span.text)
            }
            Kind::Quoted | Kind::Literal => format!("<code>{}</code>", escaped(&span.text)),
        };
    }
    line
}

/// Nothing can be escaped between backticks, and a table is split at `|` before they are read.
fn fits_backticks(code: &str) -> bool {
    let mut after_brackets = code.split('<').skip(1);
    let has_tag = after_brackets.any(|rest| !rest.starts_with([' ', '=']));
    !has_tag && !code.contains(['`', '|']) && !code.contains(mask::controls)
}

/// Escapes Markdown and HTML, the separator of table columns, and addresses that would become links.
fn escaped(text: &str) -> String {
    // An escaped password would no longer be recognized.
    let text = mask::result(text);
    let mut safe = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        let is_markup = match character {
            ':' => text[at..].starts_with("://"),
            '.' => safe.ends_with("www"),
            other => "|\\`*_[]#~@!$".contains(other),
        };
        match character {
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '&' => safe.push_str("&amp;"),
            markup if is_markup => safe.extend(['\\', markup]),
            control if mask::controls(control) => safe.push(' '),
            other => safe.push(other),
        }
    }
    safe
}
