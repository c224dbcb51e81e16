//! Reads the values of a workload from a file.

use std::io::{BufReader, Read as _};

use crate::Texts;
use cachebench_model::limits;
use cachebench_model::plan::{Split, ValueFile};
use cachebench_model::stats::format;
use cachebench_support::input::layout::{SEPARATORS, find_headings, texts};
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
    let mut values = Texts::default();
    if file.column.is_none() && file.split == Split::None {
        let mut bytes = Vec::new();
        content.read_to_end(&mut bytes).map_err(unreadable)?;
        values.push(&bytes);
        return Ok(values);
    }
    // A value can be longer than any sample, so the whole file decides how its lines end.
    let (bytes, _) = decoded(Box::new(BufReader::new(content)), u64::MAX).map_err(unreadable)?;
    if has_wide_line_feed(&bytes) {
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

/// Whether the first line feed stands between zero bytes, as in UTF-16 without a byte order mark. Other zero bytes belong to the values,
/// such as the objects that PHP serializes.
fn has_wide_line_feed(text: &[u8]) -> bool {
    let Some(end) = text.iter().position(|byte| *byte == b'\n') else {
        return false;
    };
    text[..end].ends_with(b"\0") && text[end..].starts_with(b"\n\0")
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

#[cfg(test)]
mod tests {
    use super::*;

    fn values_in(bytes: &[u8], column: Option<&str>) -> Result<Vec<Vec<u8>>, String> {
        let saved = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&saved, bytes).unwrap();
        let values = read(&ValueFile {
            keys: 0..1,
            path: saved.path().to_owned(),
            split: Split::Lines,
            column: column.map(str::to_owned),
            xxh128: None,
        })?;
        Ok(values.iter().map(<[u8]>::to_vec).collect())
    }

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    }

    #[test]
    fn each_encoding_and_line_end_gives_the_same_values() {
        let long = "x".repeat(100_000);
        let expected = [long.as_bytes(), "größe".as_bytes()];
        for (clean, column) in [
            (format!("{long}\ngröße\n"), None),
            (format!("id,body\n1,{long}\n2,größe\n"), Some("body")),
        ] {
            for line_end in ["\n", "\r\n", "\r"] {
                let text = clean.replace('\n', line_end);
                let marked = format!("\u{feff}{text}");
                for bytes in [
                    text.into_bytes(),
                    utf16(&marked, u16::to_le_bytes),
                    utf16(&marked, u16::to_be_bytes),
                    marked.into_bytes(),
                ] {
                    let values = values_in(&bytes, column).unwrap();
                    assert!(values == expected, "{line_end:?} {:?}", &bytes[..4]);
                }
            }
        }
    }

    #[test]
    fn a_value_keeps_its_zero_bytes_and_carriage_returns() {
        let object = "s:5:\0*\0id;";
        let long = format!("a\r{}", "b".repeat(100_000));
        let lines = values_in(format!("{long}\n{object}\n").as_bytes(), None);
        assert!(lines.unwrap() == [long.as_bytes(), object.as_bytes()]);
        let cells = values_in(format!("id,body\n1,{object}\n").as_bytes(), Some("body"));
        assert_eq!(cells.unwrap(), [object.as_bytes()]);
    }

    #[test]
    fn utf16_without_a_byte_order_mark_is_refused() {
        for text in ["body\nb\n", "body\r\nb\r\n"] {
            for bytes in [utf16(text, u16::to_le_bytes), utf16(text, u16::to_be_bytes)] {
                let error = values_in(&bytes, None).unwrap_err();
                assert!(error.contains("without a byte order mark"), "{error}");
            }
        }
    }
}
