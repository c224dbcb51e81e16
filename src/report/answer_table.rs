//! The first table of a run, with the figures that its answer cites.

use super::document::{Column, MISSING, Section, TableOf, literal, terminal};
use super::headline::subject::Subject;
use super::headline::{Headline, Series, in_phase, labels_of};
use super::survival_strip;
use cachebench_model::plan::metric::{AnyMetric, RunMeasure};
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;
use cachebench_support::lists;
use cachebench_verdicts::findings::topic::Topic;

/// A terminal leaves out columns of a wider table.
const WIDTH_MAX: usize = 80;
/// More figures than these would not fit on a screen with a line for each.
const LISTED_MAX: usize = 8;

struct Figure<'a> {
    row: String,
    column: String,
    text: &'a str,
    is_extra: bool,
}

impl Figure<'_> {
    fn turned(&self) -> Self {
        Self {
            row: self.column.clone(),
            column: self.row.clone(),
            text: self.text,
            is_extra: false,
        }
    }
}

pub(super) fn section(recording: &Recording, headline: &Headline) -> Section {
    let series = in_order_of_phases(recording, &headline.series);
    let (corner, mut figures) = match recording.variants.len() {
        1 => of_single(recording, &series),
        _ => by_variant(recording, &series),
    };
    let is_probed = |variant| survival_strip::of(variant).is_some();
    let has_strips = headline.topic == Topic::Survival
        && !recording.first_plan().asks_for_fates()
        && recording.variants.iter().any(is_probed);
    if !has_strips {
        figures = upright_or_turned(&corner, figures);
    }
    let mut table = table_of(&corner, &figures);
    if has_strips && rows(&figures).len() == recording.variants.len() {
        // Code has a fixed-width font, in which the bars of all rows line up.
        let strip = |(index, _): &(usize, &str)| {
            literal(survival_strip::of(&recording.variants[*index]).unwrap_or_default())
        };
        table = table
            .column(Column::figures("survival by key").extra(), strip)
            .legend(survival_strip::LEGEND);
    }
    let subjects = series
        .iter()
        .filter_map(|series| Subject::of(recording.first_plan(), series.metric?));
    let noisy: Vec<String> = subjects
        .filter(|subject| subject.is_noise(&recording.variants))
        .map(|subject| subject.title())
        .collect();
    let notes = headline.notes.join(" ");
    let mut section = Section::default()
        .with(table)
        .noted((!notes.is_empty()).then_some(&notes));
    if !noisy.is_empty() {
        section = section.caption(format!(
            "Noise can explain the differences in {}.",
            format::list(&noisy, 4)
        ));
    }
    section
}

/// Transposes a table that is too wide for a terminal, if it then fits or if the terminal would otherwise drop columns. A terminal never
/// drops rows: it prints a long row label on a line above the row's figures.
fn upright_or_turned<'a>(corner: &str, figures: Vec<Figure<'a>>) -> Vec<Figure<'a>> {
    let turned: Vec<_> = figures.iter().map(Figure::turned).collect();
    let fits = |figures| width(corner, figures) <= WIDTH_MAX;
    let is_whole = |figures| terminal::keeps_columns(&table_of(corner, figures), WIDTH_MAX);
    if !fits(&figures) && (fits(&turned) || !is_whole(&figures) && is_whole(&turned)) {
        turned
    } else {
        figures
    }
}

fn rows<'a>(figures: &'a [Figure<'_>]) -> Vec<&'a str> {
    distinct(figures.iter().map(|figure| &figure.row))
}

fn table_of<'a>(corner: &str, figures: &'a [Figure<'_>]) -> TableOf<(usize, &'a str)> {
    let rows = rows(figures);
    let mut table = TableOf::new(rows.iter().copied().enumerate()).column_if(
        rows != [""],
        Column::words(corner),
        |(_, row)| *row,
    );
    for column in distinct(figures.iter().map(|figure| &figure.column)) {
        let cells = || figures.iter().filter(|figure| figure.column == column);
        let head = Column::figures(column);
        let head = if cells().all(|figure| figure.is_extra) {
            head.extra()
        } else {
            head
        };
        table = table.column(head, |(_, row)| {
            cells()
                .find(|figure| figure.row == *row)
                .map_or(MISSING, |figure| figure.text)
        });
    }
    table
}

/// The head of a row or of a column. A phase's name comes first, whereas its label is written to follow a figure.
fn head(recording: &Recording, [phase, part, name]: [&str; 3]) -> String {
    let mut words = match recording.first_plan().labels.phases.get(phase) {
        Some(label) => vec![part, name, label],
        None => vec![phase, part, name],
    };
    words.retain(|word| !word.is_empty());
    words.join(" ")
}

fn phases<'a>(series: &[&'a Series]) -> Vec<&'a str> {
    distinct(
        series
            .iter()
            .map(|series| &series.phase)
            .filter(|phase| !phase.is_empty()),
    )
}

/// Figures of several phases follow the workload, and those of the whole run come last.
fn in_order_of_phases<'a>(recording: &Recording, series: &'a [Series]) -> Vec<&'a Series> {
    let mut series: Vec<&Series> = series.iter().collect();
    // Groups of keys keep the order of the workload, whichever of them decides.
    series.sort_by_key(|series| match series.metric {
        Some(AnyMetric::Run(RunMeasure::GroupSurvival(group))) => (false, group),
        _ => (series.worst.is_some(), 0),
    });
    if phases(&series).len() > 1 {
        let phases = &recording.first_plan().phases;
        series.sort_by_key(|series| {
            phases
                .iter()
                .position(|phase| phase.name == series.phase)
                .unwrap_or(usize::MAX)
        });
    }
    series
}

/// Figures of one phase make one row, and those of several a row for each. If many cells would be empty, each figure gets a line.
fn of_single<'a>(recording: &Recording, series: &[&'a Series]) -> (String, Vec<Figure<'a>>) {
    let arranged = |place: &dyn Fn(&Series) -> [String; 2]| -> Vec<Figure<'a>> {
        let figure = |series: &&'a Series| {
            let [row, column] = place(series);
            Some(Figure {
                row,
                column,
                text: series.text_of(0)?,
                is_extra: series.is_extra,
            })
        };
        series.iter().filter_map(figure).collect()
    };
    let row = arranged(&|series| {
        [
            String::new(),
            head(recording, ["", &series.part, &series.name]),
        ]
    });
    let has_own_titles = distinct(row.iter().map(|figure| &figure.column)).len() == row.len();
    if phases(series).len() <= 1 && has_own_titles && width("", &row) <= WIDTH_MAX {
        return (String::new(), row);
    }
    let grid = arranged(
        &|series| match head(recording, [&series.phase, &series.part, ""]) {
            none if none.is_empty() => ["whole run".to_owned(), series.name.clone()],
            row => [row, series.name.clone()],
        },
    );
    let cells = rows(&grid).len() * distinct(grid.iter().map(|figure| &figure.column)).len();
    if grid.len() <= LISTED_MAX && (3 * grid.len() <= 2 * cells || phases(series).len() <= 1) {
        return (
            "metric".to_owned(),
            arranged(&|series| [series.title.clone(), "value".to_owned()]),
        );
    }
    ("phase".to_owned(), grid)
}

/// What all columns have in common stands once, in the corner.
fn by_variant<'a>(recording: &Recording, series: &[&'a Series]) -> (String, Vec<Figure<'a>>) {
    let name = match distinct(series.iter().map(|series| &series.name))[..] {
        [only] if series.len() > 1 => only,
        _ => "",
    };
    let has_phases = phases(series).len() > 1;
    let has_parts = series.iter().any(|series| !series.part.is_empty());
    let title = |series: &Series| {
        let phase = if has_phases { &series.phase } else { "" };
        match (name, series.part.as_str()) {
            ("", part) => head(recording, [phase, part, &series.name]),
            (_, "") if has_parts => head(recording, [phase, "all keys", ""]),
            (_, part) => head(recording, [phase, part, ""]),
        }
    };
    let mut figures = Vec::new();
    for (index, label) in labels_of(recording).into_iter().enumerate() {
        figures.extend(series.iter().map(|series| Figure {
            row: label.clone(),
            column: title(series),
            is_extra: series.is_extra,
            text: series.text_of(index).unwrap_or(MISSING),
        }));
    }
    let place = match phases(series)[..] {
        [only] => in_phase(recording.first_plan(), only),
        _ => String::new(),
    };
    match format!("{name}{place}").trim_start() {
        "" => ("variant".to_owned(), figures),
        corner => (corner.to_owned(), figures),
    }
}

fn distinct<'a>(names: impl Iterator<Item = &'a String>) -> Vec<&'a str> {
    lists::distinct(names.map(String::as_str))
}

fn width(corner: &str, figures: &[Figure<'_>]) -> usize {
    let length = |text: &str| text.chars().count();
    let names = figures
        .iter()
        .map(|figure| length(&figure.row))
        .fold(length(corner), usize::max);
    let columns = distinct(figures.iter().map(|figure| &figure.column))
        .into_iter()
        .map(|column| {
            let cells = figures.iter().filter(|figure| figure.column == column);
            2 + cells
                .map(|figure| length(figure.text))
                .fold(length(column), usize::max)
        });
    names + columns.sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a table with a row for each of two variants, and returns its row labels after `upright_or_turned`.
    fn arranged_rows(columns: &[&str]) -> Vec<String> {
        let figures = ["allkeys-lru", "allkeys-lfu"].into_iter().flat_map(|row| {
            columns.iter().map(move |column| Figure {
                row: row.to_owned(),
                column: (*column).to_owned(),
                text: "100%",
                is_extra: false,
            })
        });
        let figures = upright_or_turned("variant", figures.collect());
        rows(&figures).into_iter().map(String::from).collect()
    }

    #[test]
    fn a_table_with_long_titles_is_turned_only_if_it_would_lose_a_column() {
        let columns = [
            "keys also read on the replica hit ratio after the failover",
            "popular keys hit ratio before the failover",
            "popular keys hit ratio after the failover",
            "failover recovery",
        ];
        assert_eq!(arranged_rows(&columns), columns);
        assert_eq!(arranged_rows(&columns[..2]), ["allkeys-lru", "allkeys-lfu"]);
    }
}
