//! Formats the summary of a run for the terminal. The text contains ANSI styles; the caller removes them if stdout is
//! not a terminal.

use std::fmt::Write as _;

use anstyle::{AnsiColor, Style};
use comfy_table::{CellAlignment, ContentArrangement, Table, TableStyle};

use super::application;
use super::clients;
use super::cluster_balance;
use super::cluster_events;
use super::figures::{
    Estimate, Figures, KindFigures, LatencyFigures, LoadFigures, SpaceFigures, VariantFigures,
};
use super::key_frequency;
use super::lost_writes;
use super::parts;
use super::pubsub;
use super::verified_values;
use crate::recording::model::{Outcome, Recording};
use crate::stats::{format, short_names};

pub(super) const BOLD: Style = Style::new().bold();
pub(super) const DIM: Style = Style::new().dimmed();
pub(super) const GOOD: Style = AnsiColor::Green.on_default();
pub(super) const BAD: Style = AnsiColor::Red.on_default().bold();
pub(super) const CAUTION: Style = AnsiColor::Yellow.on_default().bold();

/// Number of spaces between two columns of a table.
const COLUMN_GAP: u16 = 2;

/// Minimum number of characters that are kept of each name in the first column of a table.
const NAME_LENGTH_MIN: usize = 12;

/// Maximum number of characters in a line of running text, because longer lines are hard to read.
const LINE_LENGTH_MAX: usize = 100;

/// Formats the summary of `recording` in lines of at most `columns` characters.
#[must_use]
pub fn summary(recording: &Recording, figures: &Figures, columns: usize) -> String {
    let columns = columns.max(40);
    let clients = clients::text_table(recording, columns);
    // A comparison of clients contains the essence of these lines, which would be many.
    let details = match clients.is_empty()
        || !clients::has_library(&recording.plan)
        || figures.variants.len() == 1
    {
        true => figures.variants.as_slice(),
        false => &[],
    };
    let events = if details.is_empty() {
        Vec::new()
    } else {
        cluster_events::lines(recording)
    };
    let blocks = [
        headline(figures, columns),
        environment(recording, columns),
        survival_table(&figures.variants, columns),
        application_table(&figures.variants, columns),
        clients,
        load_table(&figures.variants, columns),
        lines(&pubsub::lines(details), columns),
        lines(&verified_values::lines(&figures.variants), columns),
        lines(&lost_writes::lines(details), columns),
        lines(&events, columns),
        cluster_balance::text_table(recording, columns),
        lines(&key_frequency::lines(&figures.variants), columns),
        expectations(figures, columns),
        warnings(figures, columns),
    ];
    blocks
        .into_iter()
        .filter(|block| !block.is_empty())
        .collect::<Vec<_>>()
        .join("\n\n")
}

/// Returns the workload's question and the result of the run. If the run was incomplete, the reason comes first.
fn headline(figures: &Figures, columns: usize) -> String {
    let question = if figures.question.is_empty() {
        &figures.workload
    } else {
        &figures.question
    };
    let mut lines = vec![
        format!("{BOLD}{}{BOLD:#}", strip_control(question)),
        wrap(&figures.answer, "", columns),
    ];
    match &figures.outcome {
        Outcome::Complete => {}
        Outcome::Interrupted => lines.insert(
            0,
            format!("{CAUTION}interrupted:{CAUTION:#} the results so far are below"),
        ),
        Outcome::Failed(why) => lines.insert(
            0,
            format!(
                "{BAD}failed:{BAD:#} {}",
                wrap(why, "", columns.saturating_sub(8))
            ),
        ),
    }
    lines.join("\n")
}

/// Describes the server, the machine and the size of the run.
fn environment(recording: &Recording, columns: usize) -> String {
    let (server, machine) = (&recording.server, &recording.machine);
    let repetitions = recording
        .variants
        .iter()
        .map(|variant| variant.repetitions.len())
        .max()
        .unwrap_or_default();
    let text = format!(
        "{}: {}, {} clock{}; seed {}; {} of {}; {}, {} cores",
        server.target,
        server.product(),
        server.clock,
        policy(recording).map_or_else(String::new, |policy| format!(", {}", strip_control(policy))),
        recording.plan.seed,
        counted(repetitions, "repetition"),
        counted(recording.variants.len(), "variant"),
        machine.processor,
        machine.cores,
    );
    let parts = parts::describe(&recording.parts);
    let parts = parts.map_or_else(String::new, |parts| format!("; {}", strip_control(&parts)));
    format!("{DIM}{}{DIM:#}", wrap(&(text + &parts), "", columns))
}

/// The eviction policy of a run with a memory limit, unless the variants have their own, which their names tell.
fn policy(recording: &Recording) -> Option<&str> {
    const NAME: &str = "maxmemory-policy";
    let variant = recording.variants.first()?;
    let is_limited = variant
        .repetitions
        .iter()
        .any(|one| one.maxmemory_bytes > 0);
    let is_compared = variant.directives.iter().any(|one| one.name == NAME);
    super::sampled_lru::directive(recording, variant, NAME).filter(|_| is_limited && !is_compared)
}

fn counted(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

/// Returns the survival table, with one row per variant.
fn survival_table(variants: &[VariantFigures], columns: usize) -> String {
    let Some(first) = variants
        .iter()
        .find(|variant| !variant.survival.is_empty() || variant.fidelity.is_some())
    else {
        return String::new();
    };
    let groups = first
        .survival
        .iter()
        .map(|group| strip_control(&group.name));
    let header = ["keys still present".to_owned()]
        .into_iter()
        .chain(groups)
        .chain(["LRU agreement", "evicted"].map(str::to_owned));
    let mut rows: Vec<Vec<String>> = vec![header.collect()];
    for variant in variants {
        let shares = (0..first.survival.len())
            .map(|index| percent(variant.survival.get(index).and_then(|group| group.present)));
        let rest = [percent(variant.fidelity), count(variant.evicted_keys)];
        rows.push(
            [strip_control(&variant.label)]
                .into_iter()
                .chain(shares)
                .chain(rest)
                .collect(),
        );
    }
    table(rows, columns)
}

/// Returns the comparison of the places where an application can cache its pages, with one column per variant.
fn application_table(variants: &[VariantFigures], columns: usize) -> String {
    match application::text_rows(variants) {
        rows if rows.is_empty() => String::new(),
        rows => table(rows, columns),
    }
}

/// Returns the load table, with one row per variant, or per phase if there is only one variant.
fn load_table(variants: &[VariantFigures], columns: usize) -> String {
    let loads: Vec<(&str, &LoadFigures)> = match variants {
        [variant] => variant
            .phases
            .iter()
            .map(|phase| (phase.name.as_str(), phase))
            .collect(),
        _ => variants
            .iter()
            .map(|variant| (variant.label.as_str(), &variant.total))
            .collect(),
    };
    if loads.iter().all(|(_, load)| load.operations.is_none()) {
        return String::new();
    }
    let first = if variants.len() == 1 {
        "phase"
    } else {
        "all phases"
    };
    let header = [
        first,
        "requests",
        "req/s",
        "hit ratio",
        "p50",
        "p99",
        "p99.9",
        "errors",
    ];
    let rows = loads.into_iter().flat_map(|(name, load)| {
        let kinds = if variants.len() == 1 {
            load.kinds.as_slice()
        } else {
            &[]
        };
        std::iter::once(load_row(name, load))
            .chain(kinds.iter().map(kind_row))
            .chain(load.spaces.iter().map(space_row))
    });
    table(
        [header.map(str::to_owned).to_vec()]
            .into_iter()
            .chain(rows)
            .collect(),
        columns,
    )
}

/// Wraps each of the texts in `lines` to `columns` characters. Each text starts on a new line.
fn lines(lines: &[String], columns: usize) -> String {
    let set = lines.iter().map(|line| wrap(line, "  ", columns));
    set.collect::<Vec<_>>().join("\n")
}

fn load_row(name: &str, load: &LoadFigures) -> Vec<String> {
    let [p50, p99, p999] = percentiles(load.latency.as_ref());
    vec![
        strip_control(name),
        count(load.operations),
        load.throughput
            .map_or("–".to_owned(), |rate| format::short(rate.mean)),
        percent(load.hit_ratio),
        p50,
        p99,
        p999,
        count(load.errors),
    ]
}

/// Returns the table row of one operation, which is below the row of its phase.
fn kind_row(kind: &KindFigures) -> Vec<String> {
    let [p50, p99, p999] = percentiles(kind.latency.as_ref());
    let (name, none) = (format!("  {}", strip_control(&kind.name)), String::new);
    vec![
        name,
        count(kind.operations),
        none(),
        none(),
        p50,
        p99,
        p999,
        none(),
    ]
}

/// Returns the table row of one key space, which is below the row of its phase or variant.
fn space_row(space: &SpaceFigures) -> Vec<String> {
    let mut row = vec![
        format!("  {}", strip_control(&space.name)),
        count(space.reads),
    ];
    row.extend([String::new(), percent(space.hit_ratio)]);
    row.extend([const { String::new() }; 4]);
    row
}

fn percentiles(latency: Option<&LatencyFigures>) -> [String; 3] {
    let say = |seconds: fn(&LatencyFigures) -> f64| {
        latency.map_or("–".to_owned(), |one| format::seconds(seconds(one)))
    };
    [
        say(|one| one.p50_s),
        say(|one| one.p99_s),
        say(|one| one.p999_s),
    ]
}

/// Formats a table. The first row is the header. The first column contains names and is aligned left, all others are
/// aligned right.
///
/// A table that is wider than `columns` loses columns from the right, but keeps the last one, until it fits with names
/// of [`NAME_LENGTH_MIN`] characters. Then the names are abbreviated as far as necessary.
pub(super) fn table(mut rows: Vec<Vec<String>>, columns: usize) -> String {
    let header = rows.first().and_then(|row| row.first());
    let shortest = header
        .map_or(0, |name| name.chars().count())
        .max(NAME_LENGTH_MIN);
    let spare = longest_name(&rows).saturating_sub(shortest);
    while width(&rows).saturating_sub(spare) > columns
        && rows.first().is_some_and(|row| row.len() > 2)
    {
        rows.iter_mut()
            .for_each(|row| drop(row.remove(row.len() - 2)));
    }
    abbreviate_names(&mut rows, columns);
    let mut table = Table::new();
    table
        .load_style(TableStyle::new())
        .set_content_arrangement(ContentArrangement::Disabled);
    table.add_rows(rows);
    for column in table.column_iter_mut() {
        column.set_padding((0, COLUMN_GAP));
        column.set_cell_alignment(if column.index == 0 {
            CellAlignment::Left
        } else {
            CellAlignment::Right
        });
    }
    let mut lines: Vec<String> = table
        .lines()
        .map(|line| line.trim_end().to_owned())
        .collect();
    if let Some(header) = lines.first_mut() {
        *header = format!("{DIM}{header}{DIM:#}");
    }
    lines.join("\n")
}

/// Returns the length of the longest name in the first column of a table.
fn longest_name(rows: &[Vec<String>]) -> usize {
    let names = rows.iter().filter_map(|row| row.first());
    names.map(|name| name.chars().count()).max().unwrap_or(0)
}

/// Abbreviates the names in the first column until the table fits into `columns` characters. Indented names, which belong to the row above
/// them, are abbreviated separately, because they have no words in common with the others.
fn abbreviate_names(rows: &mut [Vec<String>], columns: usize) {
    let excess = width(rows).saturating_sub(columns);
    let room = longest_name(rows)
        .saturating_sub(excess)
        .max(NAME_LENGTH_MIN);
    let first_column = rows.iter_mut().filter_map(|row| row.first_mut());
    // The header row is not abbreviated.
    let (inner, outer): (Vec<&mut String>, Vec<&mut String>) =
        first_column.skip(1).partition(|name| name.starts_with(' '));
    for names in [inner, outer] {
        let whole: Vec<&str> = names.iter().map(|name| name.as_str()).collect();
        let cut = short_names::fit_apart(&whole, room as f64, |_| 1.0);
        for (name, cut) in names.into_iter().zip(cut) {
            *name = cut;
        }
    }
}

/// Returns the width of a table in characters.
pub(super) fn width(rows: &[Vec<String>]) -> usize {
    let columns = rows.first().map_or(0, Vec::len);
    let widest = |column: usize| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|text| text.chars().count())
            .max()
            .unwrap_or(0)
    };
    let widths: usize = (0..columns)
        .map(|column| widest(column) + usize::from(COLUMN_GAP))
        .sum();
    widths.saturating_sub(usize::from(COLUMN_GAP))
}

fn percent(estimate: Option<Estimate>) -> String {
    estimate.map_or("–".to_owned(), |estimate| format::percent(estimate.mean))
}

fn count(estimate: Option<Estimate>) -> String {
    estimate.map_or("–".to_owned(), |estimate| {
        format::count(estimate.mean.max(0.0).round() as u64)
    })
}

fn expectations(figures: &Figures, columns: usize) -> String {
    let mut lines = Vec::new();
    for expectation in &figures.expectations {
        let (style, mark) = if expectation.held {
            (GOOD, "✓")
        } else {
            (BAD, "✗")
        };
        let variant = if figures.variants.len() > 1 {
            format!("{}: ", expectation.variant)
        } else {
            String::new()
        };
        let text = format!("{variant}{} ({})", expectation.text, expectation.observed);
        lines.push(format!(
            "{style}{mark}{style:#} {}",
            wrap(&text, "  ", columns)
        ));
    }
    lines.join("\n")
}

fn warnings(figures: &Figures, columns: usize) -> String {
    let line = |warning: &String| {
        format!(
            "{CAUTION}warning:{CAUTION:#} {}",
            wrap(warning, "         ", columns)
        )
    };
    figures
        .warnings
        .iter()
        .map(line)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Wraps `text` to lines of at most `columns` characters and indents all but the first. Words are not broken.
#[must_use]
pub fn wrap(text: &str, indent: &str, columns: usize) -> String {
    let room = columns.min(LINE_LENGTH_MAX).saturating_sub(indent.len());
    let (mut set, mut used) = (String::new(), 0);
    for word in strip_control(text).split_whitespace() {
        let length = word.chars().count();
        if used > 0 && used + 1 + length > room {
            let _ = write!(set, "\n{indent}");
            used = 0;
        } else if used > 0 {
            set.push(' ');
            used += 1;
        }
        set.push_str(word);
        used += length;
    }
    set
}

/// Replaces control characters in a text by spaces. In a name from a recording, they could send commands to the
/// terminal.
pub(super) fn strip_control(text: &str) -> String {
    text.chars()
        .map(|character| {
            if character.is_control() {
                ' '
            } else {
                character
            }
        })
        .collect()
}
