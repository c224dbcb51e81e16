//! Tables. A table is described column by column, so that a title stands next to the code that fills its cells.

use super::mark::Mark;
use super::text::{MISSING, Text};
use cachebench_model::stats::format;

#[derive(Debug, Clone, Default)]
pub(crate) struct Table {
    /// The title above the names of the groups, if the rows have groups.
    pub(super) groups: Option<&'static str>,
    /// The first column names the rows.
    pub(super) columns: Vec<Column>,
    pub(super) rows: Vec<Row>,
    /// What the terminal prints instead of the table.
    pub(super) sentences: Option<Vec<String>>,
    /// Explains the [extra](Column::extra) columns, wherever they are shown.
    pub(super) legend: Text,
    is_turned: bool,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Row {
    pub(super) group: String,
    pub(super) style: RowStyle,
    /// If the row should stay on the screen: its rank, with the most important at 0.
    pub(super) screen_rank: Option<u8>,
    pub(super) cells: Vec<Cell>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum RowStyle {
    #[default]
    Plain,
    /// A part of the row above it.
    Part,
    /// The row that the report recommends.
    Chosen,
    /// An alternative to the chosen row.
    Other,
}

/// The head of a column. A text converts to the head of a column of figures.
#[derive(Debug, Clone, Default)]
pub(crate) struct Column {
    pub(super) title: Text,
    pub(super) has_words: bool,
    /// Whether the terminal aligns it left too.
    pub(super) is_prose: bool,
    pub(super) importance: Importance,
    pub(super) notes_title: Option<&'static str>,
    meaning: Option<&'static str>,
}

/// Whether the terminal shows a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Importance {
    Detail,
    Extra,
    IfRoom,
    #[default]
    Essential,
}

impl Column {
    pub(crate) fn figures(title: impl Into<Text>) -> Self {
        Self {
            title: title.into(),
            ..Self::default()
        }
    }

    /// A column that pages align left.
    pub(crate) fn words(title: impl Into<Text>) -> Self {
        Self {
            has_words: true,
            ..Self::figures(title)
        }
    }

    /// A column with long texts, which the terminal aligns left too.
    pub(crate) fn prose(title: impl Into<Text>) -> Self {
        Self {
            is_prose: true,
            ..Self::words(title)
        }
    }

    /// Only pages show the column.
    pub(crate) fn detail(mut self) -> Self {
        self.importance = Importance::Detail;
        self
    }

    /// The terminal shows the column if the whole table fits, if need be with titles of two lines.
    pub(crate) fn extra(mut self) -> Self {
        self.importance = Importance::Extra;
        self
    }

    /// A narrow terminal leaves the column out.
    pub(crate) fn if_room(mut self) -> Self {
        self.importance = Importance::IfRoom;
        self
    }

    /// The terminal shows the notes of the cells too, in a column with this title.
    pub(crate) fn notes(mut self, title: &'static str) -> Self {
        self.notes_title = Some(title);
        self
    }

    /// Explains the title in a table that is [turned](TableOf::turned).
    pub(crate) fn meaning(mut self, meaning: &'static str) -> Self {
        self.meaning = Some(meaning);
        self
    }
}

impl<T: Into<Text>> From<T> for Column {
    fn from(title: T) -> Self {
        Self::figures(title)
    }
}

/// A text, a count, or a figure that may be missing converts to a cell. Pages show its note and its remarks in small type below it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cell {
    pub(super) text: Text,
    pub(super) mark: Option<Mark>,
    pub(super) note: Option<Text>,
    pub(super) remarks: Vec<Text>,
}

impl Cell {
    fn is_blank(&self) -> bool {
        let mut texts = std::iter::once(&self.text)
            .chain(&self.note)
            .chain(&self.remarks);
        self.mark.is_none() && texts.all(|text| text.on_pages().all(|span| span.text == MISSING))
    }

    /// A cell with a figure, or with a dash if it was not measured.
    pub(crate) fn or_missing(figure: Option<String>) -> Self {
        figure.map_or_else(|| MISSING.into(), Self::from)
    }

    /// Pages show the mark before the text.
    pub(crate) fn mark(mut self, mark: Option<Mark>) -> Self {
        self.mark = mark;
        self
    }

    /// Adds a second figure, such as an interval.
    pub(crate) fn note(mut self, note: Option<impl Into<Text>>) -> Self {
        self.note = note.map(Into::into);
        self
    }

    /// Adds explanations, which may take several lines.
    pub(crate) fn remarks(mut self, remarks: impl IntoIterator<Item: Into<Text>>) -> Self {
        self.remarks.extend(remarks.into_iter().map(Into::into));
        self
    }
}

impl<T: Into<Text>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self {
            text: text.into(),
            ..Self::default()
        }
    }
}

impl From<Option<String>> for Cell {
    fn from(figure: Option<String>) -> Self {
        Self::or_missing(figure)
    }
}

impl From<u64> for Cell {
    fn from(count: u64) -> Self {
        format::count(count).into()
    }
}

/// Builds a table with one row for each item.
pub(crate) struct TableOf<T> {
    items: Vec<T>,
    pub(super) table: Table,
}

impl<T> TableOf<T> {
    pub(crate) fn new(items: impl IntoIterator<Item = T>) -> Self {
        let items: Vec<T> = items.into_iter().collect();
        let table = Table {
            rows: vec![Row::default(); items.len()],
            ..Table::default()
        };
        Self { items, table }
    }

    /// Not generic over `change`, because hundreds of copies would lengthen the build.
    #[inline(never)]
    fn each_row(mut self, change: &dyn Fn(&mut Row, &T)) -> Self {
        let rows = self.table.rows.iter_mut().zip(&self.items);
        rows.for_each(|(row, item)| change(row, item));
        self
    }

    /// Neighbouring rows of the same variant form a group.
    pub(crate) fn by_variant(mut self, label: impl Fn(&T) -> &str) -> Self {
        self.table.groups = Some("variant");
        self.each_row(&|row, item| label(item).clone_into(&mut row.group))
    }

    pub(crate) fn column<C: Into<Cell>>(
        mut self,
        column: impl Into<Column>,
        cell: impl Fn(&T) -> C,
    ) -> Self {
        self.table.columns.push(column.into());
        self.each_row(&|row, item| row.cells.push(cell(item).into()))
    }

    pub(crate) fn column_if<C: Into<Cell>>(
        self,
        is_wanted: bool,
        column: impl Into<Column>,
        cell: impl Fn(&T) -> C,
    ) -> Self {
        match is_wanted {
            true => self.column(column, cell),
            false => self,
        }
    }

    pub(crate) fn legend(mut self, legend: impl Into<Text>) -> Self {
        self.table.legend = legend.into();
        self
    }

    /// Keeps the table on the screen with the answer. If it is too long for that, the rows with the lowest `rank` stay.
    pub(crate) fn stays_on_screen(self, rank: impl Fn(&T) -> u8) -> Self {
        self.each_row(&|row, item| row.screen_rank = Some(rank(item)))
    }

    pub(crate) fn styles(self, style: impl Fn(&T) -> RowStyle) -> Self {
        self.each_row(&|row, item| row.style = style(item))
    }

    /// For a table that cannot be read without its caption: the terminal prints a sentence for each row that is worth one.
    pub(crate) fn sentences(mut self, sentence: impl Fn(&T) -> Option<String>) -> Self {
        self.table.sentences = Some(self.items.iter().filter_map(sentence).collect());
        self
    }

    /// For many columns and few rows: pages show each column as a row, with its meaning.
    pub(crate) fn turned(mut self) -> Self {
        self.table.is_turned = true;
        self
    }
}

impl Table {
    /// Returns the table as pages lay it out.
    pub(super) fn on_pages(&self) -> Self {
        let table = self.without_blanks();
        if self.is_turned { table.turn() } else { table }
    }

    /// Leaves out the columns in which nothing was measured, and the name of the only variant of a run without `compare`.
    fn without_blanks(&self) -> Self {
        let mut table = self.clone();
        for index in (1..self.columns.len()).rev() {
            if self
                .rows
                .iter()
                .filter_map(|row| row.cells.get(index))
                .all(Cell::is_blank)
            {
                table.columns.remove(index);
                table
                    .rows
                    .iter_mut()
                    .for_each(|row| drop(row.cells.remove(index)));
            }
        }
        table.groups = self
            .groups
            .filter(|_| self.rows.iter().any(|row| row.group != "run"));
        table
    }

    fn turn(&self) -> Self {
        let mut rows = self.columns.iter().enumerate().map(|(index, column)| {
            let name = Cell::from(column.title.clone()).remarks(column.meaning);
            let cells = self.rows.iter().filter_map(|row| row.cells.get(index));
            Row {
                cells: std::iter::once(name).chain(cells.cloned()).collect(),
                ..Row::default()
            }
        });
        let names = rows.next().unwrap_or_default().cells.into_iter();
        Self {
            columns: names.map(|name| Column::figures(name.text)).collect(),
            rows: rows.collect(),
            ..Self::default()
        }
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = &[Row]> {
        self.rows.chunk_by(|a, b| a.group == b.group)
    }
}
