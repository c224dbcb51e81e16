//! Reads responses of Prometheus's `query_range` API one series at a time, because a month of data can be gigabytes of JSON.

use std::collections::BTreeMap;
use std::io::BufRead;

use memchr::memmem;

use super::Exports;
use super::title::Title;
use cachebench_sizing::monitoring::series::Point;
use cachebench_support::mask;

const CUT: &str = "the file ends in the middle of a series; export it again";
const INVALID_LABELS: &str = "a series has no valid labels; export the file again";

/// A series is `{"metric": {LABELS}, "values": [[TIME, "VALUE"], ...]}`, so each closing brace ends its labels or its values.
pub(super) fn read(exports: &mut Exports, mut file: impl BufRead) -> Result<(), String> {
    let mut text = Vec::new();
    let mut extend = |text: &mut Vec<u8>| {
        file.read_until(b'}', text)
            .map(|read| read > 0)
            .map_err(|error| error.to_string())
    };
    while extend(&mut text)? {
        let start = memmem::find(&text, b"\"metric\"").unwrap_or(text.len());
        check(exports, &String::from_utf8_lossy(&text[..start]))?;
        if let Some(brace) = memchr::memchr(b'{', &text[start..]) {
            // A label can have a brace too.
            let labels = loop {
                match serde_json::from_slice(&text[start + brace..]) {
                    Err(error) if error.is_eof() && extend(&mut text)? => {}
                    // The parser's message can quote a label.
                    labels => break labels.map_err(|_| INVALID_LABELS)?,
                }
            };
            let title = Title::read(&with_labels(&labels), "without a name", &mut exports.nodes);
            text.clear();
            extend(&mut text)?;
            let list = memchr::memchr(b'[', &text)
                .zip(memchr::memrchr(b']', &text).filter(|_| text.ends_with(b"}")));
            let list = list
                .and_then(|(first, last)| std::str::from_utf8(text.get(first..=last)?).ok())
                .ok_or(CUT)?;
            let points =
                points(list).ok_or_else(|| format!("`{title}` has a time that is no number"))?;
            exports.add(&title, points)?;
        }
        text.clear();
    }
    Ok(())
}

/// Reads a `list` such as `[[1799020800,"12"],[1799020815,"NaN"]]`. A parser for all of JSON takes several times as long.
fn points(list: &str) -> Option<Vec<Point>> {
    let mut points = Vec::new();
    let mut start = 0;
    let mut quotes = memchr::memchr_iter(b'"', list.as_bytes());
    while let Some((open, close)) = quotes.next().zip(quotes.next()) {
        let time = list[start..open]
            .trim_matches(|letter: char| !letter.is_ascii_digit() && letter != '-');
        points.push((
            time.parse().ok()?,
            list[open + 1..close].parse().unwrap_or(f64::NAN),
        ));
        start = close;
    }
    Some(points)
}

/// Looks at the text around the series.
fn check(exports: &mut Exports, text: &str) -> Result<(), String> {
    let field = |name: &str| {
        text.split_once(&format!("\"{name}\":"))?
            .1
            .split('"')
            .nth(1)
    };
    if let Some(error) = field("errorType").and(field("error")) {
        let error = without_labels(error);
        return Err(format!(
            "Prometheus has answered with an error: {error}; correct the query, and export again"
        ));
    }
    if field("resultType").is_some_and(|kind| kind != "matrix") {
        return Err("this reply of Prometheus has only one moment; ask /api/v1/query_range instead of /api/v1/query".to_owned());
    }
    exports.notes.extend(
        field("warnings")
            .map(|warning| format!("Prometheus has warned: {}.", without_labels(warning))),
    );
    Ok(())
}

/// A message of Prometheus up to the first labels or address that it quotes.
fn without_labels(message: &str) -> String {
    let words = message
        .split(' ')
        .take_while(|word| !word.contains(['{', '=', '@', '\\']) && !word.contains("://"));
    let start = Vec::from_iter(words).join(" ");
    let rest = if start.len() < message.len() {
        " …"
    } else {
        ""
    };
    mask::one_line(&mask::ids_in(&start)) + rest
}

/// Writes the labels as Prometheus shows them.
fn with_labels(labels: &BTreeMap<String, String>) -> String {
    let others = labels.iter().filter(|(name, _)| *name != "__name__");
    let others: Vec<String> = others
        .map(|(name, value)| format!("{name}={value:?}"))
        .collect();
    format!(
        "{}{{{}}}",
        labels.get("__name__").map_or("", String::as_str),
        others.join(",")
    )
}
