//! The requests of each phase: their number and rate, the hit ratio, the latency and the errors.

use super::cells::{count, mean, range_note, with_latency, with_range};
use super::document::{Cell, Column, RowStyle, Section, TableOf, either};
use super::figures::{KindFigures, LoadFigures, SpaceFigures, VariantFigures};
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;

struct Row<'a> {
    variant: &'a str,
    name: &'a str,
    of: Requests<'a>,
}

/// Which requests a row counts.
#[derive(Clone, Copy)]
enum Requests<'a> {
    All(&'a LoadFigures),
    Kind(&'a KindFigures),
    Space(&'a SpaceFigures),
}

/// Says so if the latencies of a run are not those of single commands.
pub(super) fn batch_note(recording: &Recording) -> Option<&'static str> {
    if recording.is_batched() {
        return Some(BATCHED);
    }
    recording
        .any_phase(|phase| phase.batched || phase.batch().is_some())
        .then_some(BATCHED_WARM_UP)
}

pub(super) const BATCHED: &str = "The requests were sent in batches, so latency and throughput are not those of single commands. To \
                                  measure those, name a latency in `answer` or `expect`.";
const BATCHED_WARM_UP: &str =
    "To save round trips, the requests that only filled the cache were sent in batches.";

/// The terminal compares several variants by all of their phases together. Pages compare them in the `measured` phases, and fold
/// the rest. If the variants have different loads, the terminal also leaves out the phases that prepare them.
pub(super) fn section(
    recording: &Recording,
    variants: &[VariantFigures],
    measured: &[String],
) -> Section {
    let (has_loads, batch_note) = (recording.experiment.compares_loads(), batch_note(recording));
    let section = Section::new("Load").caption(format!(
        "Latency percentiles cover all repetitions.{}{}",
        batch_note
            .map(|note| format!(" {note}"))
            .unwrap_or_default(),
        range_note(variants)
    ));
    let unit = recording
        .first_plan()
        .throughput_unit(&recording.first_plan().phases);
    let phases = variants.iter().flat_map(|variant| {
        let phases = variant.phases.iter();
        phases.flat_map(|phase| rows(&variant.label, &phase.name, phase, &phase.kinds))
    });
    let phases = table("phase", unit, phases).by_variant(|row| row.variant);
    if variants.len() == 1 || variants.iter().all(|one| one.total.operations.is_none()) {
        return section.with(phases);
    }
    let totals = variants.iter();
    let totals = totals.flat_map(|one| rows(&one.label, &one.label, &one.total, &[]));
    let main = || {
        let phases = variants.iter().flat_map(|variant| {
            let phases = variant
                .phases
                .iter()
                .filter(|phase| measured.contains(&phase.name));
            phases.flat_map(|phase| rows(&variant.label, &phase.name, phase, &[]))
        });
        table("phase", unit, phases).by_variant(|row| row.variant)
    };
    let section = section.brief(if has_loads && !measured.is_empty() {
        main()
    } else {
        table("all phases", unit, totals)
    });
    if measured.is_empty() {
        return section.detail(phases);
    }
    section
        .detail(main())
        .folded("All phases and operations", phases)
}

fn rows<'a>(
    variant: &'a str,
    name: &'a str,
    load: &'a LoadFigures,
    kinds: &'a [KindFigures],
) -> impl Iterator<Item = Row<'a>> {
    let kinds = kinds.iter().map(|one| (&*one.name, Requests::Kind(one)));
    let spaces = load.spaces.iter();
    let spaces = spaces.map(|one| (&*one.name, Requests::Space(one)));
    let all = std::iter::once((name, Requests::All(load)));
    all.chain(kinds)
        .chain(spaces)
        .map(move |(name, of)| Row { variant, name, of })
}

fn table<'a>(title: &str, unit: &str, rows: impl Iterator<Item = Row<'a>>) -> TableOf<Row<'a>> {
    let table = TableOf::new(rows)
        .styles(|row| match row.of {
            Requests::All(_) => RowStyle::Plain,
            _ => RowStyle::Part,
        })
        .column(Column::words(title), |row| row.name)
        .column(unit.trim_end_matches("/s"), |row| match row.of {
            Requests::All(load) => with_range(load.operations, count),
            Requests::Kind(kind) => with_range(kind.operations, count),
            Requests::Space(space) => with_range(space.reads, count),
        })
        .column(
            either(
                unit,
                unit.replace("requests", "req").replace("commands", "cmd"),
            ),
            |row| match row.of {
                Requests::All(load) => {
                    let offered = load.offered_rate.map(format::short);
                    mean(load.throughput, format::short)
                        .note(offered.map(|rate| rate + " scheduled"))
                }
                _ => Cell::default(),
            },
        )
        .column("hit ratio", |row| match row.of {
            Requests::All(load) => with_range(load.hit_ratio, format::percent),
            Requests::Kind(_) => Cell::default(),
            Requests::Space(space) => with_range(space.hit_ratio, format::percent),
        });
    let table = with_latency(table, |row| match row.of {
        Requests::All(load) => Some(load.latency),
        Requests::Kind(kind) => Some(kind.latency),
        Requests::Space(_) => None,
    });
    let table = table.column(
        Column::figures("sent late (p99)").detail(),
        |row| match row.of {
            Requests::All(load) => Cell::or_missing(
                load.lateness_p99_s
                    .filter(|late_s| *late_s > 0.0)
                    .map(format::seconds),
            ),
            _ => Cell::default(),
        },
    );
    table.column("errors", |row| match row.of {
        Requests::All(load) => {
            let failures = Some(load.failure_kinds.join(", ")).filter(|kinds| !kinds.is_empty());
            mean(load.errors, count).remarks(failures)
        }
        _ => Cell::default(),
    })
}
