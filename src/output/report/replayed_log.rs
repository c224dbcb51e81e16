//! Which share of a replayed log was left out, and how many fields were missing in keys that exist.

use super::document::{Section, TableOf};
use crate::model::plan::metric::PhaseMeasure;
use crate::model::recording::metric::{Scope, phase_names};
use crate::model::recording::records::Recording;
use crate::model::stats::format;

const CAPTION: &str = "Left out: commands that may use keys, but were not replayed; a warning names them. Missing fields: fields and \
    members that reads did not find in a key that exists. Such a read is a hit, as it is for the server.";

struct Row<'a> {
    variant: &'a str,
    phase: &'a str,
    left_out: f64,
    missing_fields: u64,
}

pub(crate) fn section(recording: &Recording) -> Section {
    let rows = recording.variants.iter().flat_map(|variant| {
        let phases = phase_names(&variant.repetitions).into_iter();
        phases.filter_map(move |phase| {
            let value = |measure| Scope::phase(phase).metric(measure).value(variant);
            Some(Row {
                variant: &variant.label,
                phase,
                left_out: value(PhaseMeasure::LeftOut)?,
                missing_fields: value(PhaseMeasure::MissingFields)?.round() as u64,
            })
        })
    });
    let first = recording.variants.first().map(|one| one.label.as_str());
    let is_alone = recording.variants.len() == 1;
    let table = TableOf::new(rows)
        .by_variant(|row| row.variant)
        .column("phase", |row| row.phase.to_owned())
        .column("left out", |row| format::percent(row.left_out))
        .column("missing fields", |row| format::count(row.missing_fields))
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
            let (phase, share) = (row.phase, format::percent(row.left_out));
            (Some(row.variant) == first)
                .then(|| format!("{phase}: {share} of the log was left out{fields}"))
        });
    Section::new("Replayed log").caption(CAPTION).with(table)
}
