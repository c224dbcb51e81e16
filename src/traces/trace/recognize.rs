//! Recognizes the format of a trace by its first bytes, and a text by many lines, because the first ones may be a title.

use std::collections::HashSet;
use std::io::{Cursor, Read};

use super::text::{SAMPLE, Text, lines, text};
use super::{
    Fault, Format, TraceError, columns, decompress, lcs, located, monitor, numbered,
    oracle_general, recorded,
};
use cachebench_model::plan::NumberedFormat;
use cachebench_support::input::layout::{SEPARATORS, TRACE_SEPARATORS};
use cachebench_support::input::{EncodingError, decode_start};
use cachebench_support::words::monitor_risk;

/// Number of decompressed bytes by which a binary format is recognized.
const BINARY_BEGIN: usize = 4096;
/// The operations in Twitter's traces, by which they are told from other tables with seven columns.
const TWITTER_OPERATIONS: [&[u8]; 11] = [
    b"get", b"gets", b"set", b"add", b"replace", b"cas", b"append", b"prepend", b"delete", b"incr",
    b"decr",
];
/// Number of lines from which the same number of separators in each means a table.
const TABLE_LINES_MIN: usize = 10;

/// Returns the format of a trace, which may be compressed. Returns `None` for an empty file, and for tables whose columns need names.
///
/// # Errors
///
/// When the file cannot be read, or if it is no trace, such as an archive, JSON, or a binary file in an unknown format.
pub fn recognize(
    file: &str,
    bytes: impl Read + Send + 'static,
) -> Result<Option<Format>, TraceError> {
    let format = decompress::unpacked(bytes).and_then(|bytes| of(file, bytes));
    format.map_err(|fault| located(file, 0, fault))
}

fn of(file: &str, mut bytes: decompress::Bytes) -> Result<Option<Format>, Fault> {
    let mut begin = Vec::new();
    bytes.by_ref().take(SAMPLE).read_to_end(&mut begin)?;
    if recorded::is_trace(&begin) {
        return Ok(Some(Format::Monitor));
    }
    if begin.starts_with(&lcs::MAGIC) {
        return Ok(Some(Format::Lcs));
    }
    let binary = begin.get(..BINARY_BEGIN).unwrap_or(&begin);
    let is_oracle_general = binary.contains(&0) && oracle_general::is_plausible(binary);
    if numbered::is_cache2k(binary)
        && (!is_oracle_general || binary.len() < oracle_general::RECORD_BYTES)
    {
        return Ok(Some(Format::Numbered(NumberedFormat::Cache2k)));
    }
    if is_oracle_general {
        return Ok(Some(Format::OracleGeneral));
    }
    if decode_start(binary).is_none() {
        let what = format!(
            "{}. If it is a binary trace, its times and sizes are not those of the format oracle-general; convert it with libCacheSim's \
             traceConv, or give its format, such as --trace-format cache2k for keys of 4 bytes",
            EncodingError::ZeroByte
        );
        return Err(Fault::malformed(0, what));
    }
    let text = text(Box::new(Cursor::new(begin).chain(bytes)))?;
    // Other tables have four numbers too.
    let is_named_arc = file
        .split('.')
        .skip(1)
        .any(|ending| ending.eq_ignore_ascii_case("lis"));
    if is_named_arc
        && lines(text.sample())
            .next()
            .and_then(numbered::blocks)
            .is_some()
    {
        return Ok(Some(Format::Numbered(NumberedFormat::Arc)));
    }
    of_text(&text).map_err(|what| Fault::malformed(0, what.to_owned()))
}

/// The error says what the text is instead of a trace.
fn of_text(text: &Text) -> Result<Option<Format>, &'static str> {
    let sample = text.sample();
    let lines: Vec<&[u8]> = lines(sample).collect();
    let mostly = |is_it: fn(&[u8]) -> bool| {
        lines.iter().filter(|line| is_it(line)).count() * 2 > lines.len()
    };
    if monitor::introduction(&text.begin).is_some() {
        return Ok(Some(Format::Monitor));
    }
    if let Some(what) = other_text(&lines) {
        return Err(what);
    }
    let Some(first) = lines.first() else {
        return Ok(None);
    };
    Ok(if is_kvcache_header(first) {
        Some(Format::Kvcache)
    } else if let Some(columns) = columns::in_headings(sample) {
        Some(Format::Csv(columns))
    } else if mostly(is_twitter_row) {
        Some(Format::Twitter)
    } else {
        (!has_separator(first) && !mostly(has_separator)).then_some(Format::Ids)
    })
}

fn has_separator(line: &[u8]) -> bool {
    line.iter().any(|byte| TRACE_SEPARATORS.contains(byte))
}

fn is_kvcache_header(line: &[u8]) -> bool {
    let has = |name: &[u8]| line.split(|byte| *byte == b',').any(|cell| cell == name);
    has(b"key")
        && has(b"op")
        && (has(b"op_count") || line.starts_with(b"key,op,") && has(b"key_size"))
}

fn is_twitter_row(line: &[u8]) -> bool {
    let fields: Vec<&[u8]> = line.split(|byte| *byte == b',').collect();
    matches!(fields[..], [_, _, _, _, _, operation, _] if TWITTER_OPERATIONS.contains(&operation))
}

/// Says what a text is, and what to do, if it is of a known kind that is no trace.
fn other_text(lines: &[&[u8]]) -> Option<&'static str> {
    let letters = lines.iter().copied().flatten();
    let letters = letters.filter(|byte| !byte.is_ascii_whitespace());
    let begin: Vec<u8> = letters.take(5).map(u8::to_ascii_lowercase).collect();
    // A key may begin with a hash tag, as in `{user}:1`.
    let is_json = matches!(
        begin[..],
        [b'{', b'"' | b'}', ..] | [b'[', b'{' | b'[' | b'"' | b']', ..]
    );
    if is_json || lines.first() == Some(&&b"["[..]) {
        Some(
            "the file is JSON, not a trace; convert its requests to a table with headings such as time,key,size,op, for example \
             with @csv of jq",
        )
    } else if matches!(&begin[..], b"<!doc" | b"<html" | b"<?xml") {
        Some("the file is HTML or XML, not a trace; download the trace itself, or export it as CSV")
    } else if matches!(
        lines,
        [[b'*', b'1'..=b'9', ..], [b'$', b'1'..=b'9', ..], ..]
    ) {
        Some(concat!(
            "the file contains commands in the protocol RESP, as an append-only file does, and is no trace; record the traffic with \
             `cachebench capture URL --monitor`. ",
            monitor_risk!()
        ))
    } else if is_workload(lines.iter().copied()) {
        Some("the file is a workload, not a trace; let its name end with .yaml")
    } else if are_properties(lines) {
        Some(
            "the file contains properties, not a trace; let the name of a workload of YCSB end with .properties, or give \
             --trace-format ids if each line is a key",
        )
    } else {
        None
    }
}

/// Whether these lines are those of a workload in YAML.
pub fn is_workload<'a>(mut lines: impl Iterator<Item = &'a [u8]>) -> bool {
    lines.any(|line| {
        let has = |text: &[u8]| line.windows(text.len()).any(|part| part == text);
        line.trim_ascii() == b"phases:" || line.starts_with(b"phases: ") || has(b" phases: [")
    })
}

/// Whether all lines are like `name=value`. Keys such as `id=5` repeat their names.
fn are_properties(lines: &[&[u8]]) -> bool {
    let mut names = HashSet::new();
    let mut settings = lines
        .iter()
        .filter(|line| !matches!(line, [b'#' | b'!' | b'[', ..]));
    let are_all_new = settings.all(|line| {
        let mut sides = line.splitn(2, |byte| *byte == b'=').map(<[u8]>::trim_ascii);
        let (name, value) = (sides.next().unwrap_or_default(), sides.next());
        let is_name = name
            .iter()
            .all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(byte));
        // Keys in Base64 end with `=`.
        is_name
            && value.is_some_and(|value| value.iter().any(|byte| *byte != b'='))
            && names.insert(name)
    });
    are_all_new && !names.is_empty()
}

/// Returns a note for the user if a text that is read as a list of keys looks like something else.
pub(super) fn doubt_about_key_list(text: &Text) -> Option<String> {
    let lines: Vec<&[u8]> = lines(text.sample()).collect();
    let count = |line: &[u8], separator| line.iter().filter(|byte| **byte == separator).count();
    let is_table = |separator: &u8| {
        let last = lines.last().map_or(0, |line| count(line, *separator));
        let same = lines.iter().filter(|line| count(line, *separator) == last);
        last > 0 && same.count() >= TABLE_LINES_MIN.max(lines.len() * 9 / 10)
    };
    let (what, advice) = match of_text(text) {
        Err(_) => (
            "another kind of text than a trace",
            "check that it is the right file",
        ),
        Ok(Some(Format::Monitor)) => ("the output of MONITOR", "write format: monitor"),
        Ok(format) if matches!(format, Some(Format::Csv(_))) || SEPARATORS.iter().any(is_table) => {
            (
                "a table",
                "to use a single column, write format: csv and columns: { key: 1 } in a workload",
            )
        }
        Ok(_) => return None,
    };
    Some(format!(
        "the file looks like {what}, but each line is used as one key; {advice}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_binary_files_are_refused() {
        // A trace with 8-byte object numbers in big-endian order.
        let ids: Vec<u8> = (1..=99_u64).flat_map(u64::to_be_bytes).collect();
        let error = recognize("web.trace", std::io::Cursor::new(ids)).unwrap_err();
        assert!(error.to_string().contains("traceConv"), "{error}");
    }

    #[test]
    fn formats_are_told_apart() {
        let binary = [&1_u32.to_le_bytes()[..], &[0; 20]].concat();
        for (begin, expected) in [
            (&binary[..], Some(Format::OracleGeneral)),
            (&lcs::MAGIC, Some(Format::Lcs)),
            (
                b"OK\n1339518083.107412 [0 127.0.0.1:60866] \"keys\" \"*\"\n",
                Some(Format::Monitor),
            ),
            (
                b"0,q:q:1:8WTfjZU14ee,17,213,4,get,0\n",
                Some(Format::Twitter),
            ),
            (
                b"key,op,size,op_count,key_size\n1,GET,0,1,4\n",
                Some(Format::Kvcache),
            ),
            (b"key-1\r\nkey-2\r\n", Some(Format::Ids)),
            (
                b"\xef\xbb\xbf1339518083.107412 [0 127.0.0.1:60866] \"get\" \"a\"\r\n",
                Some(Format::Monitor),
            ),
            (
                b"\xff\xfea\0\n\0b\0\n\0c\0\n\0d\0\n\0e\0\n\0f\0\n\0",
                Some(Format::Ids),
            ),
            (b"{user}:1\n{user}:2\n", Some(Format::Ids)),
            (b"id=1\nid=2\n", Some(Format::Ids)),
            (b"YQ==\nYWI=\n", Some(Format::Ids)),
            (
                b"Monday\nOK\n1.5 [0 a:1] \"get\" \"a\"\n",
                Some(Format::Monitor),
            ),
            (b"Monday\n1,a,10\n2,b,10\n", None),
            (b"", None),
        ] {
            let format = recognize("t", Cursor::new(begin.to_vec())).unwrap();
            assert_eq!(format, expected, "{}", String::from_utf8_lossy(begin));
        }
    }

    #[test]
    fn other_texts_are_no_lists_of_keys() {
        for (text, kind) in [
            ("[\n  {\n    \"key\":\"a\"\n  }\n]\n", "JSON"),
            ("{\"key\":\"a\"}\n{\"key\":\"b\"}\n", "JSON"),
            ("*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "RESP"),
            ("<html>\n<head>\n", "HTML"),
            (
                "# YCSB\nrecordcount=1000\nreadproportion=0.5\n",
                "properties",
            ),
            ("keys:\n  count: 10\nphases:\n  - fill\n", "a workload"),
            (
                "version https://git-lfs.github.com/spec/v1\nsize 5\n",
                "git lfs pull",
            ),
        ] {
            let error = recognize("t", Cursor::new(text)).unwrap_err().to_string();
            assert!(error.contains(kind), "{error}");
        }
    }
}
