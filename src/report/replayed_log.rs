//! Which share of a replayed log was left out, how many refills were sent, and how many fields were missing in keys that exist.

use super::document::{Section, TableOf};
use super::phase_rows;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;

const CAPTION: &str = "Left out: commands that may use keys, but were not replayed; a warning names them. Missing fields: fields and \
    members that reads did not find in a key that exists. Such a read is a hit, as it is for the server. Refills: keys that were \
    written after a miss or a stale hit. Made up: those for whose key the log has no refill, so that another write was imitated.";

struct Row<'a> {
    variant: &'a str,
    phase: &'a str,
    left_out: f64,
    missing_fields: u64,
    /// The number of refills, and the share that was made up.
    refills: Option<(f64, f64)>,
}

pub fn section(recording: &Recording) -> Section {
    let rows = phase_rows::names(recording).filter_map(|(variant, phase)| {
        let value = |measure| Scope::phase(phase).metric(measure).value(variant);
        Some(Row {
            variant: &variant.label,
            phase,
            left_out: value(PhaseMeasure::LeftOut)?,
            missing_fields: value(PhaseMeasure::MissingFields)?.round() as u64,
            refills: value(PhaseMeasure::Refills).zip(value(PhaseMeasure::MadeUpRefills)),
        })
    });
    let rows: Vec<_> = rows.collect();
    let reacts = rows.iter().any(|row| row.refills.is_some());
    let made_up: Vec<_> = rows
        .iter()
        .filter_map(|row| Some((row.phase, row.refills?.1)))
        .collect();
    let first = recording.variants.first().map(|one| one.label.as_str());
    let is_alone = recording.variants.len() == 1;
    let table = TableOf::new(rows)
        .by_variant(|row| row.variant)
        .column("phase", |row| row.phase.to_owned())
        .column("left out", |row| format::percent(row.left_out))
        .column("missing fields", |row| row.missing_fields)
        .column_if(reacts, "refills", |row| {
            row.refills
                .map(|(count, _)| format::count(count.round() as u64))
        })
        .column_if(reacts, "made up", |row| {
            row.refills.map(|(_, share)| format::percent(share))
        })
        .sentences(|row| {
            let fields = match row.missing_fields {
                count @ 1.. if is_alone => {
                    format!(
                        "; missing fields in keys that exist: {}",
                        format::count(count)
                    )
                }
                _ => String::new(),
            };
            let shares = made_up.iter().filter(|(phase, _)| *phase == row.phase);
            let refills =
                shares
                    .map(|(_, share)| *share)
                    .reduce(f64::max)
                    .map_or(String::new(), |most| {
                        let bound = if is_alone || most == 0.0 {
                            ""
                        } else {
                            "up to "
                        };
                        format!(
                            "; {bound}{} of the refills were made up",
                            format::percent(most)
                        )
                    });
            let (phase, share) = (row.phase, format::percent(row.left_out));
            (Some(row.variant) == first)
                .then(|| format!("{phase}: {share} of the log was left out{fields}{refills}"))
        });
    Section::new("Replayed log").caption(CAPTION).with(table)
}
