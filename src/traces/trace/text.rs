//! Opens traces in text formats and returns an error for binary files.

use super::decompress::Bytes;
use super::fault::Fault;
use cachebench_support::input::layout::SAMPLE_BYTES;
use cachebench_support::input::{EncodingError, decoded};

/// Number of bytes at the start of a text file that are read for detecting its format.
pub(super) const SAMPLE: u64 = SAMPLE_BYTES as u64;

/// A trace in a text format.
pub(super) struct Text {
    /// All bytes of the text, [`decoded`].
    pub(super) bytes: Bytes,
    /// The start of the text, which may end within a line.
    pub(super) begin: Vec<u8>,
}

impl Text {
    /// Returns the first lines of the text. If the last of them is incomplete, it is removed, unless it is the only one.
    pub(super) fn sample(&self) -> &[u8] {
        let is_cut = self.begin.len() >= SAMPLE_BYTES;
        let end = self.begin.iter().rposition(|byte| *byte == b'\n');
        let whole = end
            .filter(|_| is_cut)
            .and_then(|end| self.begin.get(..=end));
        whole.unwrap_or(&self.begin)
    }
}

/// Opens a text file. Returns an error if its first lines contain binary data.
pub(super) fn text(bytes: Bytes) -> Result<Text, Fault> {
    let (begin, bytes) = decoded(bytes, SAMPLE)?;
    if begin.contains(&0) {
        let what = format!(
            "{}. For a binary trace of libCacheSim, write format: oracle_general or format: lcs, and convert other files to CSV",
            EncodingError::ZeroByte
        );
        return Err(Fault::malformed(0, what));
    }
    Ok(super::drawn_table::without_boxes(Text { bytes, begin }))
}

/// Returns the lines of `text` that are not blank, without spaces around them.
pub(super) fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let lines = text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
    lines.filter(|line| !line.is_empty())
}
