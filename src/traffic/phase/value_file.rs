//! Reads the values of a workload from a file.

use std::io::Read as _;

use crate::Texts;
use cachebench_model::limits;
use cachebench_model::plan::{Split, ValueFile};
use cachebench_model::stats::format;
use cachebench_support::input::BYTE_ORDER_MARK;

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
    let mut bytes = Vec::new();
    let opened = cachebench_support::input::opened::open_file(&file.path);
    opened
        .and_then(|opened| opened.take(most).read_to_end(&mut bytes))
        .map_err(unreadable)?;
    let text = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&bytes);
    let mut values = Texts::default();
    match (&file.column, file.split) {
        (Some(column), _) => {
            cells(text, column, &mut values).map_err(|why| format!("{name}: {why}"))?
        }
        (None, Split::None) => values.push(&bytes),
        (None, Split::Lines) => {
            let lines = text
                .split(|byte| *byte == b'\n')
                .map(|line| line.strip_suffix(b"\r").unwrap_or(line));
            lines
                .filter(|line| !line.is_empty())
                .for_each(|line| values.push(line));
        }
    }
    match values.len() {
        0 => Err(format!("{name} contains no values; write one on each line")),
        _ => Ok(values),
    }
}

/// Adds the cells below the heading `column` to `values`. They are taken as they are, without the trimming and the comments that other
/// tables allow.
fn cells(table: &[u8], column: &str, values: &mut Texts) -> Result<(), String> {
    for separator in *b",\t;" {
        let mut reader = csv::ReaderBuilder::new()
            .delimiter(separator)
            .from_reader(table);
        let headings = reader.byte_headers().map_err(|error| error.to_string())?;
        let Some(place) = headings
            .iter()
            .position(|heading| heading.trim_ascii() == column.as_bytes())
        else {
            continue;
        };
        for row in reader.byte_records() {
            let row = row.map_err(|error| {
                format!("{error}; put values with commas or line breaks in double quotes")
            })?;
            values.push(row.get(place).unwrap_or_default());
        }
        return Ok(());
    }
    Err(format!(
        "the first line has no heading `{column}`; write one of its headings in `column`"
    ))
}
