//! The first table of a run, with the figures that its answer cites.

use super::document::{Cell, Column, Section, TableOf, literal};
use super::headline::subject::Subject;
use super::headline::{Headline, Series, Topic, labels_of};
use super::survival_strip;
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::stats::format;

/// A terminal leaves out columns of a wider table.
const WIDTH_MAX: usize = 80;

const WHOLE_RUN: &str = "whole run";

struct Figure<'a> {
    row: String,
    column: String,
    text: &'a str,
    is_extra: bool,
}

pub(super) fn section(recording: &Recording, headline: &Headline) -> Section {
    let (corner, upright) = match recording.variants.len() {
        1 => ("phase".to_owned(), by_phase(recording, &headline.series)),
        _ => by_variant(recording, &headline.series),
    };
    let turned = upright.iter().map(|one| Figure {
        row: one.column.clone(),
        column: one.row.clone(),
        text: one.text,
        is_extra: false,
    });
    let turned: Vec<Figure<'_>> = turned.collect();
    let is_turned = width(&corner, &upright) > WIDTH_MAX && width(&corner, &turned) <= WIDTH_MAX;
    let figures = if is_turned { &turned } else { &upright };
    let mut table = TableOf::new(distinct(figures.iter().map(|one| &one.row)))
        .column(Column::words(corner), |row| *row);
    for column in distinct(figures.iter().map(|one| &one.column)) {
        let is_extra = figures
            .iter()
            .all(|figure| figure.column != column || figure.is_extra);
        let own = Column::figures(column);
        table = table.column(if is_extra { own.extra() } else { own }, |row| {
            let found = figures
                .iter()
                .find(|one| one.row == *row && one.column == column);
            Cell::or_missing(found.map(|one| one.text.to_owned()))
        });
    }
    if headline.topic == Topic::Survival && !is_turned {
        table = with_survival(
            table,
            recording,
            distinct(figures.iter().map(|figure| &figure.row)).len() == 1,
        );
    }
    let subjects = headline
        .series
        .iter()
        .filter_map(|series| Subject::of(&recording.plan, series.metric?));
    let noisy = subjects.filter(|subject| subject.is_noise(&recording.variants));
    let noisy: Vec<String> = noisy.map(|subject| subject.title()).collect();
    noise_note(&noisy)
        .into_iter()
        .fold(Section::default().with(table), Section::caption)
}

fn noise_note(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| {
        format!(
            "Noise can explain the differences in {}.",
            format::list(names, 4)
        )
    })
}

/// Adds which keys survived in each variant.
fn with_survival<'a>(
    table: TableOf<&'a str>,
    recording: &Recording,
    has_one_row: bool,
) -> TableOf<&'a str> {
    let variants = &recording.variants;
    if variants
        .iter()
        .all(|variant| survival_strip::of(variant).is_none())
    {
        return table;
    }
    let labels = labels_of(recording);
    let variant = |row: &str| {
        let is_only = row == WHOLE_RUN || has_one_row && variants.len() == 1;
        variants.get(labels.iter().position(|label| label == row || is_only)?)
    };
    let table = table.column(Column::figures("survival by key").extra(), |row| {
        // Code has a fixed-width font, in which the bars of all rows line up.
        let strip = variant(row).and_then(survival_strip::of);
        literal(strip.unwrap_or_default())
    });
    table.legend(survival_strip::LEGEND)
}

/// The head of a row or of a column. A phase's name comes first, whereas its label is written to follow a figure.
fn head(recording: &Recording, [phase, part, name]: [&str; 3]) -> String {
    match recording.plan.labels.phases.get(phase) {
        Some(label) => words([part, name, label]),
        None => words([phase, part, name]),
    }
}

/// Figures of the whole run come last.
fn in_order_of_phases<'a>(recording: &Recording, series: &'a [Series]) -> Vec<&'a Series> {
    let mut series: Vec<&Series> = series.iter().collect();
    let phases = &recording.plan.phases;
    series.sort_by_key(|one| {
        phases
            .iter()
            .position(|phase| phase.name == one.phase)
            .unwrap_or(usize::MAX)
    });
    series
}

/// The phase that the figures of the whole run belong to, if they do. A row of their own would then be mostly dashes.
fn only_phase<'a>(recording: &Recording, series: &[&'a Series]) -> Option<&'a str> {
    let (of_run, of_phases): (Vec<&Series>, Vec<&Series>) =
        series.iter().partition(|figure| figure.phase.is_empty());
    let name = &of_phases.first()?.phase;
    let fit_one_row = of_phases.iter().all(|own| {
        own.phase == *name
            && own.part.is_empty()
            && of_run.iter().all(|other| other.name != own.name)
    });
    let repetitions = &recording.variants.first()?.repetitions;
    let mut others = repetitions
        .iter()
        .flat_map(|repetition| &repetition.phases)
        .filter(|phase| phase.name != *name);
    let plan = &recording.plan;
    let has_all_events = !plan.events.is_empty()
        && plan.events.iter().all(|event| {
            plan.phases
                .get(event.phase)
                .is_some_and(|phase| phase.name == *name)
        });
    let is_computed = recording.variants[0]
        .steady_state()
        .is_some_and(|(_, state)| state.relation == Relation::Computed);
    (fit_one_row && others.all(|phase| is_computed || has_all_events && phase.failed() == 0))
        .then_some(name)
}

fn by_phase<'a>(recording: &Recording, series: &'a [Series]) -> Vec<Figure<'a>> {
    let series = in_order_of_phases(recording, series);
    let whole_run = only_phase(recording, &series).unwrap_or(WHOLE_RUN);
    let figures = series.into_iter().filter_map(|one| {
        Some(Figure {
            row: if one.phase.is_empty() {
                whole_run.to_owned()
            } else {
                head(recording, [&one.phase, &one.part, ""])
            },
            column: one.name.clone(),
            text: &one.values.first()?.1,
            is_extra: one.is_extra,
        })
    });
    figures.collect()
}

/// What all columns have in common stands once, in the corner.
fn by_variant<'a>(recording: &Recording, series: &'a [Series]) -> (String, Vec<Figure<'a>>) {
    let common = |names: Vec<&'a str>| match names[..] {
        [only] => only,
        _ => "",
    };
    let phase = common(distinct(series.iter().map(|one| &one.phase)));
    let name = if series.len() > 1 {
        common(distinct(series.iter().map(|one| &one.name)))
    } else {
        ""
    };
    let has_phases = distinct(
        series
            .iter()
            .map(|one| &one.phase)
            .filter(|one| !one.is_empty()),
    )
    .len()
        > 1;
    let title = |one: &Series| {
        let own = head(
            recording,
            [
                if has_phases { &one.phase } else { "" },
                &one.part,
                if name.is_empty() { &one.name } else { "" },
            ],
        );
        if own.is_empty() {
            "all keys".to_owned()
        } else {
            own
        }
    };
    let series = match has_phases {
        true => in_order_of_phases(recording, series),
        false => series.iter().collect(),
    };
    let mut figures = Vec::new();
    for (index, label) in labels_of(recording).into_iter().enumerate() {
        figures.extend(series.iter().map(|&one| {
            Figure {
                row: label.clone(),
                column: title(one),
                is_extra: one.is_extra,
                text: one
                    .values
                    .iter()
                    .find(|(at, _)| *at == index)
                    .map_or("–", |(_, text)| text),
            }
        }));
    }
    let corner = match (name, phase) {
        ("", "") => "variant".to_owned(),
        (name, "") => name.to_owned(),
        _ if recording.plan.labels.phases.contains_key(phase) => head(recording, [phase, "", name]),
        ("", phase) => format!("phase {phase}"),
        (name, phase) => format!("{name} in {phase}"),
    };
    (corner, figures)
}

fn words<const N: usize>(all: [&str; N]) -> String {
    let words: Vec<&str> = all.into_iter().filter(|one| !one.is_empty()).collect();
    words.join(" ")
}

fn distinct<'a>(names: impl Iterator<Item = &'a String>) -> Vec<&'a str> {
    let mut seen = std::collections::BTreeSet::new();
    names
        .map(String::as_str)
        .filter(|name| seen.insert(*name))
        .collect()
}

fn width(corner: &str, figures: &[Figure<'_>]) -> usize {
    let length = |text: &str| text.chars().count();
    let names = figures
        .iter()
        .map(|one| length(&one.row))
        .fold(length(corner), usize::max);
    let columns = distinct(figures.iter().map(|one| &one.column))
        .into_iter()
        .map(|column| {
            let cells = figures.iter().filter(|one| one.column == column);
            2 + cells
                .map(|one| length(one.text))
                .fold(length(column), usize::max)
        });
    names + columns.sum::<usize>()
}
