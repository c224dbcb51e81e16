//! Writes `lost_writes.csv`, with one row per lost acknowledged write.

use std::io::{self, Write};

use super::field;
use crate::lost_writes;
use crate::lost_writes::{FoundValue, LostWrite};
use cachebench_model::plan::KeySpace;
use cachebench_model::recording::records::{Recording, Repetition};

const HEADER: &str = "cell,repetition,key,name,slot,written_s,found,found_written_s";

/// Writes the lost writes of `recording` as a table. Repetitions are counted from 1, and times from the start of the
/// repetition. The hash slot is always given, even without a cluster.
///
/// # Errors
/// When `out` fails or the recording's data of lost writes is corrupt.
pub(crate) fn write(recording: &Recording, out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "{HEADER}")?;
    for variant in &recording.variants {
        for (number, repetition) in variant.repetitions.iter().enumerate() {
            let prefix = format!("{},{}", field(&variant.label), number + 1);
            let plan = recording.plan_of(&variant.label);
            write_repetition(repetition, &plan.keys, &prefix, out)?;
        }
    }
    Ok(())
}

fn write_repetition(
    repetition: &Repetition,
    keys: &KeySpace,
    prefix: &str,
    out: &mut impl Write,
) -> io::Result<()> {
    for (lost, is_incomplete) in
        lost_writes::of_repetition(repetition, keys, usize::MAX).map_err(io::Error::other)?
    {
        let LostWrite {
            key,
            name,
            slot,
            written_s,
            instead,
        } = lost;
        write!(
            out,
            "{prefix},{key},{},{slot},{written_s:.5},",
            field(&name)
        )?;
        match instead {
            _ if is_incomplete => writeln!(out, "incomplete,"),
            FoundValue::Nothing => writeln!(out, "nothing,"),
            FoundValue::Unknown => writeln!(out, "unknown,"),
            FoundValue::Older(written_s) => writeln!(out, "older,{written_s:.5}"),
        }?;
    }
    Ok(())
}
