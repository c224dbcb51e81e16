//! Reads the values of a workload from a file.

use std::io::{BufReader, Read as _};

use crate::Texts;
use cachebench_model::limits;
use cachebench_model::plan::{Split, ValueFile};
use cachebench_model::stats::format;
use cachebench_support::input::layout::{SAMPLE_BYTES, SEPARATORS, find_headings, texts};
use cachebench_support::input::{EncodingError, decode, decoded, opened};

/// Returns the values in `file`; there is at least one. The error is a message for the user.
pub fn read(file: &ValueFile) -> Result<Texts, String> {
    let (name, most) = (file.path.display(), limits::VALUE_FILE_BYTES);
    let unreadable =
        |error| format!("cannot read the values in {name}: {error}; check the `file` in `values`");
    let about = std::fs::metadata(&file.path).map_err(unreadable)?;
    // The file is read more than once, which a pipe does not allow.
    if !about.is_file() {
        return Err(format!(
            "{name} is not a regular file; save the values in a file, and write its name in `values`"
        ));
    }
    if about.len() > most {
        let [found, most] = [about.len(), most].map(|bytes| format::bytes(bytes as f64));
        return Err(format!(
            "{name} has {found}, but a file with values can have at most {most}; use a part of it"
        ));
    }
    let mut content = opened::open_file(&file.path)
        .map_err(unreadable)?
        .take(most);
    let mut bytes = Vec::new();
    let mut values = Texts::default();
    if file.column.is_none() && file.split == Split::None {
        content.read_to_end(&mut bytes).map_err(unreadable)?;
        values.push(&bytes);
        return Ok(values);
    }
    decoded(Box::new(BufReader::new(content)), SAMPLE_BYTES as u64)
        .and_then(|(_, mut text)| text.read_to_end(&mut bytes))
        .map_err(unreadable)?;
    if bytes.contains(&0) {
        return Err(format!(
            "{name}: {}. For a single binary value, write split: none",
            EncodingError::ZeroByte
        ));
    }
    match &file.column {
        Some(column) => {
            cells(&bytes, column, &mut values).map_err(|why| format!("{name}: {why}"))?
        }
        None => bytes
            .split(|byte| *byte == b'\n')
            .map(|line| line.strip_suffix(b"\r").unwrap_or(line))
            .filter(|line| !line.is_empty())
            .for_each(|line| values.push(line)),
    }
    match values.len() {
        0 => Err(format!("{name} contains no values; write one on each line")),
        _ => Ok(values),
    }
}

/// Adds the cells below the heading `column` to `values`. They are taken as they are, without the trimming and the comments that other
/// tables allow.
fn cells(table: &[u8], column: &str, values: &mut Texts) -> Result<(), String> {
    let found = find_headings(table, SEPARATORS, |rows, index| {
        texts(&rows[index])
            .iter()
            .position(|heading| heading == column)
    });
    let Some(headings) = found else {
        // Only a heading with other letters than ASCII can be hidden by its encoding.
        if !column.is_ascii() {
            decode(table).map_err(|error| error.to_string())?;
        }
        return Err(format!(
            "the table has no heading `{column}`; write one of its headings in `column`"
        ));
    };
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(headings.separator)
        .from_reader(&table[headings.offset..]);
    for row in reader.byte_records() {
        let row = row.map_err(|error| {
            format!("{error}; put values with commas or line breaks in double quotes")
        })?;
        values.push(row.get(headings.columns).unwrap_or_default());
    }
    Ok(())
}
