//! Recognizes the files of all releases by their content. Stored files have these marks, so a
//! writer that changes its format adds a mark here and leaves the old one.

use std::fs::File;
use std::io::{BufReader, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use cachebench_support::json::text_field;
use cachebench_traces::trace::recorded::is_trace;
use cachebench_traces::trace::{LogStart, decompressed};

/// Enough for the title and the description before the style sheet of a plot.
const BEGIN_BYTES: u64 = 16 << 10;
/// Enough for the footer of a report.
const END_BYTES: u64 = 128;

/// How a text starts, and what follows within [`BEGIN_BYTES`].
const MARKS_AT_BEGIN: [(&str, &str); 7] = [
    ("cell,repetition,phase,at_s,length_s,", ""),
    ("cell,repetition,key,name,", ""),
    ("#[Histogram log format", " by cachebench "),
    ("<svg xmlns=", "{[fill=\"#FFFFFF\"]{fill:#171A1F}"),
    ("<?xml", "<testsuites name=\"cachebench gate\""),
    (".", "\n.TH cachebench"),
    ("{", "\"cachebench.key_patterns/"),
];

/// How the footer of a report ends, in HTML and in Markdown.
const FOOTER_ENDS: [&str; 2] = ["</footer></main></body></html>", "\n\n</details>"];

/// What the content of one of our files shows it to be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Signature {
    /// Results with this `schema`, without its version.
    Json(String),
    /// A trace of `cachebench record`.
    Trace,
    /// A page, plot, table or log.
    Other,
}

impl Signature {
    /// Returns `None` if the file cannot be read, or if its content does not show that it is ours.
    pub(super) fn of(path: &Path) -> Option<Self> {
        let open = || path.is_file().then(|| File::open(path).ok())?;
        if let Some(schema) = text_field(&mut BufReader::new(open()?), "schema") {
            let (family, _) = schema.split_once('/')?;
            return family
                .starts_with("cachebench.")
                .then(|| Self::Json(family.to_owned()));
        }
        let mut begin = Vec::new();
        decompressed(open()?)
            .ok()?
            .1
            .take(BEGIN_BYTES)
            .read_to_end(&mut begin)
            .ok()?;
        if is_trace(&begin) {
            return Some(Self::Trace);
        }
        let text = String::from_utf8_lossy(&begin);
        let is_ours = if text.starts_with("<!DOCTYPE html>") || text.starts_with("### ") {
            has_footer(&open()?)?
        } else if begin.first()?.is_ascii_digit() {
            // A log of redis-cli begins with OK.
            LogStart::read(open()?)?.sampled_us.is_some()
        } else {
            is_plot_png(&begin)
                || MARKS_AT_BEGIN
                    .iter()
                    .any(|(start, mark)| text.starts_with(start) && text.contains(mark))
        };
        is_ours.then_some(Self::Other)
    }
}

/// Whether the last line of text in a report names cachebench.
fn has_footer(file: &File) -> Option<bool> {
    let bytes = file.metadata().ok()?.len();
    let mut end = vec![0; bytes.min(END_BYTES) as usize];
    file.read_exact_at(&mut end, bytes.saturating_sub(END_BYTES))
        .ok()?;
    let end = String::from_utf8_lossy(&end);
    let text = FOOTER_ENDS
        .iter()
        .fold(end.trim_end(), |text, tags| text.trim_end_matches(tags));
    Some(text.lines().last()?.contains("Created by cachebench "))
}

/// Our PNG files name no program. They are 1,800 pixels wide, in RGB, without metadata, compressed
/// at the fastest level, and filtered with `Up` even in the first row, where that has no use.
fn is_plot_png(begin: &[u8]) -> bool {
    const FILTER_UP: u8 = 2;
    let mut filter = [0];
    begin.starts_with(b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\x07\x08")
        && begin.get(24..26) == Some(b"\x08\x02")
        && begin.get(37..43) == Some(b"IDAT\x78\x01")
        && flate2::bufread::ZlibDecoder::new(&begin[41..])
            .read_exact(&mut filter)
            .is_ok()
        && filter == [FILTER_UP]
}
