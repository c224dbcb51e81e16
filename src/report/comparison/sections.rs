//! Describes a comparison: the recordings, and for each variant a table and plots with all recordings overlaid.

use std::ops::Range;

use super::{Change, Compared, ComparisonFigures, Overlay, Row, change_texts};
use crate::document::{
    Block, Cell, Column, Document, Notice, Section, TableOf, Text, Tile, Tone, brief, detail,
    either, literal, prose, strong, time,
};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::FigureKind;
use cachebench_verdicts::difference;
use cachebench_verdicts::gate::comparable::Difference;

/// Maximum number of rows for which the terminal shows all metrics. Of more rows, it shows only those with a significant change,
/// and those about failures.
const ROWS_MAX: usize = 30;

impl ComparisonFigures {
    /// The indices of the recordings that are compared with the first.
    fn others(&self) -> Range<usize> {
        1..self.recordings.len()
    }

    fn is_in_summary(&self, row: &Row, other: usize) -> bool {
        self.rows.len() <= ROWS_MAX && row.omission(other).is_none()
            || row.topic.is_of_failures()
            || row.change(other).is_some_and(Change::is_clear)
    }

    fn omitted(&self, other: usize) -> Option<String> {
        let rows = self.rows.iter();
        let count = rows.filter(|row| !self.is_in_summary(row, other)).count();
        let place = match self.recordings.len() {
            2 => String::new(),
            _ => format!("{}: ", self.recordings.get(other)?.letter),
        };
        (count > 0).then(|| {
            format!(
                "{place}{count} metrics without a significant change are omitted here; compare.html lists all."
            )
        })
    }

    fn has_changed(&self, row: &Row) -> bool {
        self.others()
            .any(|other| row.change(other).is_some_and(Change::is_clear))
    }

    /// The significant changes, those for the worse first.
    fn tiles(&self) -> Block {
        let has_variants = self.rows.iter().any(|row| {
            self.rows
                .first()
                .is_some_and(|first| first.variant != row.variant)
        });
        let changes = self
            .others()
            .flat_map(|other| self.rows.iter().map(move |row| (row, other)));
        let tiles = changes
            .filter(|(row, other)| row.is_sure(*other))
            .map(|(row, other)| {
                let texts = change_texts(row, other);
                let letter = self.recordings.get(other).map_or("", |one| &one.letter);
                let place = if has_variants {
                    format!(" with {}", row.variant)
                } else {
                    String::new()
                };
                Tile {
                    name: format!("{}{place}", row.figure),
                    note: format!("A {}, {letter} {}", row.mean(0), row.mean(other)),
                    is_bad: row
                        .change(other)
                        .is_some_and(|change| change.decided == difference::Difference::Worse),
                    value: texts.change,
                }
            });
        let mut tiles: Vec<Tile> = tiles.collect();
        tiles.sort_by_key(|tile| !tile.is_bad);
        tiles.truncate(4);
        Block::Tiles(tiles)
    }

    /// The terminal has room for only one other recording in a table.
    fn variant(&self, rows: &[Row], overlays: &[Overlay]) -> Section {
        let label = rows.first().map_or("", |row| row.variant.as_str());
        let mut section = match self.rows.len() == rows.len() {
            true => Section::new("Metrics"),
            // Of several variants, only those with a significant change are unfolded.
            false => Section::new(label).folded_if(!rows.iter().any(|row| self.has_changed(row))),
        };
        let (changed, same): (Vec<_>, Vec<_>) = rows
            .iter()
            .filter(|row| !is_blank(row))
            .partition(|row| self.has_changed(row));
        let table = |rows: Vec<_>| self.table(label, rows.into_iter(), self.others());
        section = match changed.is_empty() {
            true => section.detail(table(same)),
            false => section.detail(table(changed)).folded(
                format!("{} metrics without a significant change", same.len()),
                table(same),
            ),
        };
        for other in self.others() {
            let rows = rows.iter().filter(|row| self.is_in_summary(row, other));
            section = section.brief(
                self.table(label, rows, other..other + 1)
                    .stays_on_screen(|row| urgency(row, other)),
            );
        }
        let overlay = overlays.iter().find(|overlay| overlay.variant == label);
        let plots = overlay.into_iter().flat_map(|overlay| &overlay.plots);
        section.with_all(plots.map(|plot| Block::Plot {
            id: None,
            svg: plot.svg.clone(),
        }))
    }

    fn table<'a>(
        &self,
        label: &str,
        rows: impl Iterator<Item = &'a Row>,
        others: Range<usize>,
    ) -> TableOf<&'a Row> {
        let mut table = TableOf::new(rows)
            .column(either("metric", label), |row| row.figure.clone())
            .column("A", |row| row.mean(0));
        for other in others {
            let letter = self.recordings.get(other).map_or("", |one| &one.letter);
            let title = either(format!("{letter} vs. A"), "change");
            table = table
                .column(letter, |row| row.mean(other))
                .column(Column::figures(title).notes("95% interval"), |row| {
                    change(row, other)
                })
                .column(Column::words("verdict"), |row| {
                    strong_if_sure(row, other, change_texts(row, other).verdict)
                });
        }
        table
    }
}

impl ComparisonFigures {
    pub fn describe(&self, commits: &[Provenance], overlays: &[Overlay]) -> Document {
        let runs = || {
            self.recordings
                .iter()
                .enumerate()
                .map(|(index, run)| (run, crate::at_commit(commits.get(index))))
        };
        let recordings = runs().flat_map(|(run, commit)| recording(run, &commit));
        let names: Vec<String> = runs()
            .map(|(run, commit)| format!("{} is {}{commit}", run.letter, run.path))
            .collect();
        let variants = self.rows.chunk_by(|a, b| a.variant == b.variant);
        let omitted = self.others().filter_map(|other| self.omitted(other));
        let mut sections = vec![Section::default().detail(self.tiles()).with_all(recordings)];
        sections.extend(variants.map(|rows| self.variant(rows, overlays)));
        sections.extend([
            Section::default().brief(Block::list(Tone::Plain, omitted)),
            Section::new("Notes").with(Block::list(Tone::Quiet, &self.notes)),
        ]);
        Document {
            name: format!("{}: comparison – cachebench", self.workload),
            title: crate::title(&self.question, &self.workload),
            subject: detail(format!(
                "{}, {} runs: {}",
                self.workload,
                names.len(),
                names.join(", ")
            )),
            answer: prose(&self.answer),
            sections,
            ..Document::default()
        }
    }
}

fn is_blank(row: &Row) -> bool {
    row.means.iter().all(|mean| *mean == Some(0.0))
}

/// Sure changes come first, then doubtful ones. Speeds follow the other metrics, and zeros come last.
fn urgency(row: &Row, other: usize) -> u8 {
    if is_blank(row) {
        return u8::MAX;
    }
    let has_changed = row.change(other).is_some_and(Change::is_clear);
    let is_speed = row.kind == FigureKind::Speed;
    4 * u8::from(!has_changed) + 2 * u8::from(!row.is_sure(other)) + u8::from(is_speed)
}

fn strong_if_sure(row: &Row, other: usize, words: String) -> Text {
    match row.is_sure(other) {
        true => strong(words),
        false => words.into(),
    }
}

/// Pages leave the confidence interval out if the repetitions do not vary.
fn change(row: &Row, other: usize) -> Cell {
    let texts = change_texts(row, other);
    let interval = match row.change(other).and_then(|one| one.interval) {
        Some((low, high)) if low < high => texts.interval.into(),
        _ => brief(texts.interval),
    };
    Cell::from(strong_if_sure(row, other, texts.change)).note(Some(interval))
}

fn recording(one: &Compared, commit: &str) -> Vec<Block> {
    let name = strong(&one.letter) + " " + literal(&one.path);
    let head = name + format!(": {}, ", one.server) + time(&one.started_at) + commit;
    let differences = Block::List(one.differences.iter().map(difference).collect());
    let warnings = one.warnings.iter().map(|warning| {
        let mut notice = Notice::warning(warning);
        // The short form stands apart from the name of its run.
        notice.short = notice
            .short
            .map(|short| Text::from(format!("in {}, ", one.letter)) + short);
        Block::Notice(notice)
    });
    let below = std::iter::once(differences).chain(warnings);
    let below = below.map(|block| Block::Indented(Box::new(block)));
    std::iter::once(head.into()).chain(below).collect()
}

fn difference(one: &Difference) -> (Tone, Text) {
    let tone = match one.aspect.makes_incomparable() {
        true => Tone::Caution,
        false => Tone::Quiet,
    };
    let what = match one.aspect.name() {
        aspect if aspect == one.what => format!("{aspect} "),
        aspect => format!("{aspect}: {} ", one.what),
    };
    let values = literal(&one.other) + " instead of " + literal(&one.first);
    (tone, Text::from(what) + values + " in A")
}
