//! Writes `survival.csv`, which says for each variant, repetition and key whether the key was present at the end.

use std::io::{self, BufWriter, Write};

use super::field;
use cachebench_model::plan::Plan;
use cachebench_model::recording::fates::{Fate, FateRecord};
use cachebench_model::recording::packed_columns::{unpack_bits, unpack_numbers};
use cachebench_model::recording::records::{Recording, SurvivalRecord};
use cachebench_traffic::KeyNames;

const HEADER: &str =
    "cell,repetition,key,name,groups,written,touches,last_access_rank,present,fate,fate_at_s";

/// Number of rows between two reports of the progress.
const PROGRESS_ROWS: u64 = 1 << 16;

/// Writes the survival data of `recording` as a table. Repetitions are counted from 1, group names are separated by
/// `|`, and booleans are 0 and 1. Rank 0 is the key with the most recent access; the rank is empty for a key without
/// any access, and so are the fate and its time if they are unknown. `progress` gets the share of the rows that are written.
///
/// # Errors
/// When `out` fails or the recording's data per key is corrupt.
pub(crate) fn write(
    recording: &Recording,
    out: &mut impl Write,
    progress: &mut dyn FnMut(f64),
) -> io::Result<()> {
    // Compressors are slow with the small pieces of a row.
    let out = &mut BufWriter::with_capacity(1 << 16, out);
    let repetitions = recording.repetitions();
    let tables = repetitions.filter(|one| one.survival.is_some()).count();
    let (rows, mut written) = (
        tables as f64 * recording.first_plan().keys.count as f64,
        0_u64,
    );
    let mut count_row = || {
        written += 1;
        if written.is_multiple_of(PROGRESS_ROWS) {
            progress(written as f64 / rows);
        }
    };
    writeln!(out, "{HEADER}")?;
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            if let Some(survival) = &repetition.survival {
                let prefix = format!("{},{}", field(&variant.label), number + 1);
                let plan = recording.plan_of(&variant.label);
                write_repetition(
                    plan,
                    (survival, repetition.fates.as_deref()),
                    &prefix,
                    out,
                    &mut count_row,
                )?;
            }
        }
    }
    out.flush()
}

fn write_repetition(
    plan: &Plan,
    (survival, fates): (&SurvivalRecord, Option<&FateRecord>),
    prefix: &str,
    out: &mut impl Write,
    count_row: &mut impl FnMut(),
) -> io::Result<()> {
    let count = plan.keys.count;
    let present = unpack_bits(&survival.present_bits, count).map_err(io::Error::other)?;
    let written = unpack_bits(&survival.written_bits, count).map_err(io::Error::other)?;
    let ranks = unpack_numbers(&survival.last_access_ranks, count).map_err(io::Error::other)?;
    let touches = unpack_numbers(&survival.touches, count).map_err(io::Error::other)?;
    let fates = fates
        .map(|fates| fates.of_keys(count))
        .transpose()
        .map_err(io::Error::other)?;
    let mut fates = fates.into_iter().flatten();
    let name_of = KeyNames::new(&plan.keys);
    let mut name = Vec::new();
    let mut groups = String::new();
    let rows = present.iter().zip(&written).zip(ranks.iter().zip(&touches));
    for (key, ((&present, &written), (&rank, touches))) in (0_u64..).zip(rows) {
        count_row();
        name.clear();
        name_of.append(key, &mut name);
        let name = String::from_utf8_lossy(&name);
        let rank = if rank == u32::MAX {
            String::new()
        } else {
            rank.to_string()
        };
        let name = field(&name);
        if plan
            .survival
            .groups
            .iter()
            .any(|group| key == group.keys.start || key == group.keys.end)
        {
            groups = field(&groups_of(plan, key)).to_string();
        }
        let (written, present) = (u8::from(written), u8::from(present));
        let (fate, gone_at_s) = fates.next().unwrap_or_default();
        let fate = fate.map_or("", Fate::name);
        write!(
            out,
            "{prefix},{key},{name},{groups},{written},{touches},{rank},{present},{fate},"
        )?;
        // Printing a floating-point number would take as long as the rest of the row.
        match gone_at_s.map(|seconds| (seconds * 1000.0).round() as u64) {
            Some(at_ms) => writeln!(out, "{}.{:03}", at_ms / 1000, at_ms % 1000)?,
            None => out.write_all(b"\n")?,
        }
    }
    Ok(())
}

fn groups_of(plan: &Plan, key: u64) -> String {
    let names = plan
        .survival
        .groups
        .iter()
        .filter(|group| group.contains(key))
        .map(|group| group.name.as_str());
    names.collect::<Vec<_>>().join("|")
}
