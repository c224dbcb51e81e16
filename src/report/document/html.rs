//! Renders a document as a single HTML file without external resources. It has a light and a dark theme, and it can be read on
//! phones and printed.
//!
//! maud escapes all text. The content security policy allows only the page's own script, by its checksum, and no network access.

use base64::Engine as _;
use maud::{DOCTYPE, Html, html};

use super::mark::Mark;
use super::model::{Block, Check, Document, Notice, Role, Tile, Tone};
use super::outline::{Figure, Outline, Part};
use super::table::{Cell, Row, RowStyle, Table};
use super::text::{Kind, Text};
use cachebench_plot as plot;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = concat!(include_str!("axes.js"), include_str!("page.js"));

pub(crate) fn render(document: &Document) -> String {
    let outline = Outline::of(document);
    let (folded, open): (Vec<_>, Vec<_>) = outline
        .parts
        .iter()
        .partition(|part| part.section.is_folded);
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(policy());
                title { (document.name) }
                style { (raw(&plot::style_sheet())) (raw(STYLE)) }
                script { (raw(SCRIPT)) }
            }
            body {
                main {
                    (top(document, &outline))
                    (contents(&outline))
                    div {
                        @for one in open { (part(one)) }
                        @if !folded.is_empty() { section { h2 { "Details" } @for one in folded { (part(one)) } } }
                    }
                    footer { (document.origin()) " This report works offline." }
                }
            }
        }
    };
    // maud escapes markup, but no characters that control a terminal or turn the text around.
    cachebench_support::mask::visible(&page.into_string())
}

/// Inserts HTML without escaping it. Pass only the page's own CSS or JavaScript, or a part of a plot, whose text is already escaped.
fn raw(html: &str) -> Html {
    Html::from_already_escaped(html.to_owned())
}

/// A PNG is drawn from an image of the plot, which the script holds as a blob.
fn policy() -> String {
    // Browsers convert CRLF to LF before they hash a script, and a Git checkout on Windows may have CRLF.
    let sum = ring::digest::digest(&ring::digest::SHA256, SCRIPT.replace('\r', "").as_bytes());
    let sum = base64::engine::general_purpose::STANDARD.encode(sum);
    format!(
        "default-src 'none'; style-src 'unsafe-inline'; img-src blob:; script-src 'sha256-{sum}'"
    )
}

/// The answer with its figures and its plot. Links say whether warnings or failed expectations follow.
fn top(document: &Document, outline: &Outline<'_>) -> Html {
    let status = outline
        .parts
        .iter()
        .filter_map(|part| match part.section.role {
            Role::Checks => Some((part, mark(worst(&part.blocks)))),
            Role::Warnings => Some((part, html! { span.mark aria-hidden="true" { "!" } })),
            Role::Background | Role::Results => None,
        });
    let status: Vec<_> = status.collect();
    html! {
        header #Answer data-markdown=(super::markdown::summary(document)) {
            @if document.subject.is_on_pages() { p.name { (text(&document.subject)) } }
            @match &document.verdict {
                Some((verdict, _)) => h1.verdict { (mark(*verdict)) (text(&document.title)) },
                None => h1 { (text(&document.title)) },
            }
            @if document.answer.is_on_pages() { p.answer { (text(&document.answer)) } }
            @if let Some(risk) = &document.risk { (notice(risk)) }
            @if let Some(caveat) = &document.caveat { (notice(caveat)) }
            @if !status.is_empty() {
                p.status { @for (part, sign) in status { a href={ "#" (part.id) } { (sign) (part.name) } } }
            }
            @if let Some(tiles) = outline.tiles { (block(tiles, false)) }
            @if let Some(lead) = &outline.lead { (figure(lead, true)) }
        }
    }
}

fn worst(blocks: &[&Block]) -> Mark {
    let checks = || blocks.iter().flat_map(|block| block.checks());
    let has = |mark: &Mark| checks().any(|check| check.mark == *mark);
    [Mark::Failed, Mark::Inconclusive]
        .into_iter()
        .find(has)
        .unwrap_or(Mark::Passed)
}

fn contents(outline: &Outline<'_>) -> Html {
    html! {
        nav aria-label="Contents" {
            b { "Contents" }
            ul {
                li { a href="#Answer" { "Answer" } }
                @for part in &outline.parts {
                    @if !part.name.is_empty() { li { a href={ "#" (part.id) } { (part.name) } } }
                    @for one in &part.figures {
                        li class=[(!part.name.is_empty()).then_some("inner")] { a href={ "#" (one.id) } { (raw(&one.svg.title)) } }
                    }
                }
            }
        }
    }
}

fn figure(figure: &Figure<'_>, has_title: bool) -> Html {
    let svg = &figure.svg;
    html! {
        figure id=(figure.id) data-head=(svg.head()) {
            @if has_title { h3 { (raw(&svg.title)) } }
            (raw(svg.layouts()))
            figcaption.caption { (raw(&svg.how_to_read)) }
        }
    }
}

fn text(text: &Text) -> Html {
    html! {
        @for span in text.on_pages() {
            @match span.kind {
                Kind::Plain => (span.text),
                Kind::Strong => b { (span.text) },
                Kind::Quoted | Kind::Literal => code { (span.text) },
            }
        }
    }
}

fn part(part: &Part<'_>) -> Html {
    let (title, is_folded) = (&part.section.title, part.section.is_folded);
    let has_frame = |block: &&Block| matches!(block, Block::Notice(_) | Block::Tiles(_));
    let content = html! {
        @for blocks in part.blocks.chunk_by(|a, b| has_frame(a) == has_frame(b)) {
            @let content = html! { @for one in blocks { (block(one, is_folded)) } };
            @if blocks.iter().any(has_frame) { (content) } @else { div.card { (content) } }
        }
        @for one in &part.figures {
            @if title.is_on_pages() {
                details.fold { summary { h3 { (raw(&one.svg.title)) } } (figure(one, false)) }
            } @else {
                (figure(one, true))
            }
        }
    };
    html! {
        @if is_folded && title.is_on_pages() {
            details.fold id=(part.id) { summary { h2 { (text(title)) } } (content) }
        } @else {
            section id=(part.id) { @if title.is_on_pages() { h2 { (text(title)) } } (content) }
        }
    }
}

/// `is_folded` says whether the reader has opened something to see the block.
fn block(one: &Block, is_folded: bool) -> Html {
    let class = |tone: &Tone| (*tone == Tone::Quiet).then_some("caption");
    html! {
        @match one {
            Block::Sentence(tone, sentence) => p class=[class(tone)] { (text(sentence)) },
            Block::Caption(caption) => p.caption { (text(caption)) },
            Block::Notice(one) => (notice(one)),
            Block::List(items) => ul.steps { @for (tone, item) in items { li class=[class(tone)] { (text(item)) } } },
            Block::Steps(steps) => ol.steps { @for step in steps { li { (text(step)) } } },
            Block::Checks(all) => (checks(all, is_folded)),
            Block::Table(one) => (table(&one.on_pages())),
            Block::Facts(facts) => dl { @for (name, value) in facts { dt { (name) } dd { (text(value)) } } },
            Block::Tiles(tiles) => dl.tiles { @for one in tiles { (tile(one)) } },
            Block::Link { text, address } => p { a href=(address) { (text) } },
            Block::Listing(code) => pre { (code) },
            Block::Indented(inner) => (block(inner, is_folded)),
            Block::Folded(summary, inner) => details.more { summary { (summary) } (block(inner, true)) },
            Block::Plot { svg, .. } => (raw(&svg.document)),
        }
    }
}

fn tile(tile: &Tile) -> Html {
    html! { div class=[tile.is_bad.then_some("broken")] { dt { (tile.name) } dd { b { (tile.value) } small { (tile.note) } } } }
}

/// Checks that passed are folded.
fn checks(checks: &[Check], is_folded: bool) -> Html {
    let (passed, shown): (Vec<_>, Vec<_>) = checks
        .iter()
        .partition(|one| !is_folded && one.mark == Mark::Passed);
    let list = |checks: &[&Check]| html! { ul.checks { @for one in checks { (check(one)) } } };
    html! {
        @if !shown.is_empty() { (list(&shown)) }
        @if !passed.is_empty() { details.more { summary { (passed.len()) " passed" } (list(&passed)) } }
    }
}

fn notice(notice: &Notice) -> Html {
    html! { p.notice.broken[notice.tone == Tone::Bad] { b { (notice.heading()) " " } (text(&notice.text)) } }
}

fn mark(mark: Mark) -> Html {
    let (class, word) = match mark {
        Mark::Passed => ("held", "passed"),
        Mark::Failed => ("broken", "failed"),
        Mark::Inconclusive => ("unknown", "inconclusive"),
    };
    html! { span class={ "mark " (class) } role="img" aria-label=(word) { (mark.sign()) } }
}

fn check(check: &Check) -> Html {
    html! {
        li {
            (mark(check.mark)) (text(&check.name))
            @if let Some(observed) = &check.observed { " " span.observed { "observed: " (observed) } }
        }
    }
}

fn table(table: &Table) -> Html {
    let is_choice = |row: &Row| matches!(row.style, RowStyle::Chosen | RowStyle::Other);
    html! {
        div.scroll { table class=[table.rows.iter().any(is_choice).then_some("orders")] {
            thead { tr {
                @if let Some(title) = table.groups { th scope="col" { (title) } }
                @for column in &table.columns { th class=[column_class(column)] scope="col" { (text(&column.title)) } }
            } }
            @for rows in table.groups() { tbody { @for (index, one) in rows.iter().enumerate() {
                (row(table, one, (index == 0).then_some(rows.len())))
            } } }
        } }
        @if table.legend.is_on_pages() { p.caption { (text(&table.legend)) } }
    }
}

fn column_class(column: &super::table::Column) -> Option<&'static str> {
    column.has_words.then_some("word")
}

/// The first row of a group gets the number of rows in the group.
fn row(table: &Table, row: &Row, group_rows: Option<usize>) -> Html {
    let class = match row.style {
        RowStyle::Plain => None,
        RowStyle::Part => Some("part"),
        RowStyle::Chosen => Some("chosen"),
        RowStyle::Other => Some("other"),
    };
    html! {
        tr class=[class] {
            @if let Some(rows) = table.groups.and(group_rows) { th scope="rowgroup" rowspan=(rows) { (row.group) } }
            @for (index, (column, one)) in table.columns.iter().zip(&row.cells).enumerate() {
                @if index == 0 && table.groups.is_none() {
                    th scope="row" { (cell(one)) }
                } @else {
                    td class=[column_class(column)] { (cell(one)) }
                }
            }
        }
    }
}

fn cell(cell: &Cell) -> Html {
    html! {
        @if let Some(one) = cell.mark { (mark(one)) }
        (text(&cell.text))
        @if let Some(note) = cell.note.as_ref().filter(|note| note.is_on_pages()) { small { (text(note)) } }
        @for remark in &cell.remarks { small.why { (text(remark)) } }
    }
}
