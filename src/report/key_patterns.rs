//! The table by key pattern, as a section of a run's report and as the report of a trace.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use super::document::{Block, Cell, Column, Document, Notice, Section, TableOf, Tone};
use super::document::{detail, either, literal, prose};
use super::plot_files;
use super::{PAGE_FILE, ReportError, reactions};
use cachebench_files::own_files::finish_report;
use cachebench_model::stats::format;
use cachebench_support::shell;
use cachebench_support::words::counted;
use cachebench_traces::usage::table::{KeyTable, NamedKey, PatternRow};

/// The terminal shows so many patterns, and pages fold the others.
const PATTERNS_SHOWN: usize = 20;
const KEYS_SHOWN: usize = 5;

/// The report of a trace.
pub fn describe(table: &KeyTable) -> Document {
    let kind = if table.has_replies {
        "trace"
    } else {
        "log of MONITOR"
    };
    Document {
        name: format!("{} – cachebench", table.file),
        title: "What does the application do with its keys?".into(),
        subject: detail(format!("{}, a {kind}", table.file)),
        answer: prose(&answer(table)),
        sections: vec![
            Section::notices(table.warnings.iter().map(Notice::warning)),
            patterns(table, Section::new("Key patterns")),
            reactions::section(&table.reactions, table.has_replies),
            keys(table),
        ],
        ..Document::default()
    }
}

/// Writes the page of a trace, or of the contents of a cache.
pub fn write(
    report: &Document,
    plots: &[cachebench_plot::Plot],
    folder: &Path,
    pngs: plot_files::Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let page = plot_files::write_page(report, &folder.join(PAGE_FILE))?;
    let mut files = Vec::new();
    for plot in plots {
        files.extend(plot_files::write(&plot.svg, plot.name, folder, pngs)?);
    }
    if !plots.is_empty() {
        files.extend(plot_files::write_answer(report, folder)?);
    }
    files.push(page.clone());
    finish_report(&page, &files, &|_| false)?;
    Ok(files)
}

/// Adds the tables of the traces that a run or a simulation has replayed to its report.
pub fn added_to(mut report: Document, tables: &[KeyTable]) -> Document {
    let of = |table: &KeyTable| {
        let name = Path::new(&table.file)
            .file_name()
            .unwrap_or_default()
            .display();
        let section = Section::headed(format!("Key patterns of {name}, as recorded"));
        [
            patterns(table, section),
            reactions::section(&table.reactions, table.has_replies),
            keys(table).detail_if(true).folded_if(true),
        ]
    };
    // The last section says where the results come from.
    let place = report.sections.len().saturating_sub(1);
    report
        .sections
        .splice(place..place, tables.iter().flat_map(of));
    report
}

fn answer(table: &KeyTable) -> String {
    let sum = |of: fn(&PatternRow) -> u64| table.patterns.iter().map(of).sum::<u64>();
    let round_trips = table
        .round_trips
        .map(|count| format!(" in {}", counted(count, "round trip")));
    let mut answer = format!(
        "{}{} for {} of {}.",
        counted(table.commands, "command"),
        round_trips.unwrap_or_default(),
        counted(sum(|row| row.keys), "key"),
        counted(table.patterns.len() as u64, "pattern")
    );
    answer += &hit_ratio(&table.patterns);
    let mut tell = |what: &str, of: fn(&PatternRow) -> u64| {
        if let Some(most) = table
            .patterns
            .iter()
            .max_by_key(|row| of(row))
            .filter(|row| of(row) > 0)
        {
            let which = if of(most) == sum(of) { "in" } else { "most in" };
            answer += &format!(
                " {what}: {}, {which} `{}`.",
                counted(sum(of), "key"),
                most.pattern
            );
        }
    };
    tell("Without a TTL", |row| row.keys_without_ttl);
    tell("TTL not shown by the log", |row| row.keys_with_unknown_ttl);
    tell("Written and never read", |row| row.unread_keys);
    answer
}

fn hit_ratio(rows: &[PatternRow]) -> String {
    let lookups = |row: &PatternRow| row.hits + row.misses;
    let known = || rows.iter().filter(|row| row.hit_ratio.is_some());
    let all: u64 = rows.iter().map(lookups).sum();
    let hits: u64 = known().map(|row| row.hits).sum();
    let unknown = all - known().map(lookups).sum::<u64>();
    let [low, high] =
        [hits, hits + unknown].map(|hits| format::percent(hits as f64 / all.max(1) as f64));
    if all == 0 {
        String::new()
    } else if unknown == all {
        " The hit ratio is unknown, because neither replies nor refills show the misses; `cachebench record` keeps the replies.".to_owned()
    } else if low == high {
        format!(" The hit ratio is {low}.")
    } else {
        format!(
            " The hit ratio is {low} to {high}, because the log does not show it for every pattern."
        )
    }
}

pub(super) fn ttls(row: &PatternRow) -> Option<String> {
    let [least, most] = row.ttl_s?.map(format::long_seconds);
    Some(if least == most {
        least
    } else {
        format!("{least} to {most}")
    })
}

fn bytes(bytes: u64) -> Cell {
    Cell::or_missing((bytes > 0).then(|| format::bytes(bytes as f64)))
}

fn count(count: u64) -> Cell {
    Cell::or_missing((count > 0).then(|| format::count(count)))
}

type Rows<'a> = TableOf<&'a PatternRow>;

fn named(rows: &[PatternRow]) -> Rows<'_> {
    TableOf::new(rows).column("pattern", |row| literal(&row.pattern))
}

fn with_traffic(rows: Rows<'_>, has_round_trips: bool) -> Rows<'_> {
    rows.column(Column::figures("keys").if_room(), |row| count(row.keys))
        .column("requests", |row| count(row.requests))
        .column_if(
            has_round_trips,
            Column::figures("round trips").detail(),
            |row| count(row.round_trips),
        )
        .column("hit ratio", |row| {
            let unknown = || (row.assumed_lookups > 0).then(|| "unknown".to_owned());
            Cell::or_missing(row.hit_ratio.map(format::percent).or_else(unknown))
        })
        .column("read", |row| match (row.unsized_reads, row.read_bytes) {
            (0, read) | (_, read @ 0) => bytes(read),
            (_, read) => format!("over {}", format::bytes(read as f64)).into(),
        })
        .column("written", |row| bytes(row.written_bytes))
}

fn with_contents(rows: Rows<'_>) -> Rows<'_> {
    rows.column("memory", |row| bytes(row.memory_bytes))
        .column("TTL", |row| ttls(row))
        .column("no TTL", |row| {
            match (row.keys_without_ttl, row.keys_with_unknown_ttl) {
                (0, 1..) => "unknown".into(),
                (keys, _) => count(keys),
            }
        })
        .column(either("never read", "unread"), |row| count(row.unread_keys))
}

fn patterns(table: &KeyTable, section: Section) -> Section {
    let (shown, others) = table
        .patterns
        .split_at(PATTERNS_SHOWN.min(table.patterns.len()));
    let hits = match table.has_replies {
        true => "Hits are those of the recorded replies.",
        false => {
            "The log has no replies, so misses are inferred from their refills. On a warm server, an id that does not exist looks \
             like a hit, and values from before the log have no size unless a sample gives an estimate."
        }
    };
    let caption = format!(
        "{hits} Memory is the most that the written keys have at the same time in Redis 8.8. The last two columns count keys; locks and \
         counters need not be read."
    );
    let shortened = table.is_shortened.then(|| {
        let commands = counted(table.commands, "command");
        let sentence = format!(
            "These are the first {commands}. `cachebench report {}` reads all.",
            shell::path(&table.file)
        );
        Block::Sentence(Tone::Quiet, prose(&sentence))
    });
    // All columns in one table would leave no room for the patterns.
    let more = with_contents(with_traffic(named(others), table.has_replies));
    section
        .caption(caption)
        .with(with_traffic(named(shown), table.has_replies))
        .with(with_contents(named(shown)))
        .more_rows(others.len(), "more pattern", more)
        .with_all(shortened)
}

fn keys(table: &KeyTable) -> Section {
    let top = |of: fn(&PatternRow) -> Option<&NamedKey>| {
        let mut keys: Vec<&NamedKey> = table.patterns.iter().filter_map(of).collect();
        keys.sort_by_key(|key| Reverse(key.value));
        keys.truncate(KEYS_SHOWN);
        TableOf::new(keys)
    };
    let hottest = top(|row| row.hottest_key.as_ref())
        .column("hottest key of its pattern", |key| literal(&key.name))
        .column("requests", |key| key.value);
    let largest = top(|row| row.largest_key.as_ref())
        .column("largest key of its pattern", |key| literal(&key.name))
        .column("size", |key| format::bytes(key.value as f64));
    Section::new("Hottest and largest keys")
        .with(hottest)
        .with(largest)
}
