//! Reads and writes one line of MONITOR as a server has sent it, for changing a log.

use super::line::head;
use super::{Arguments, unquote};

/// The command of a line. Its buffers are reused for the next one.
#[derive(Default)]
pub struct MonitorLine {
    pub database: u32,
    arguments: Arguments,
}

impl MonitorLine {
    /// Reads the command in `line`, however many words it has. Returns the time and the client before it, or `None` if there is no command.
    pub(crate) fn read<'a>(&mut self, line: &'a [u8]) -> Option<&'a [u8]> {
        let (head, words) = head(line)?;
        self.database = head.database;
        unquote(words.trim_ascii_end(), &mut self.arguments, usize::MAX).ok()?;
        Some(&line[..line.len() - words.len()])
    }

    pub fn words(&self) -> &[Vec<u8>] {
        &self.arguments.words
    }
}

/// Appends `word` in quotes, with the escapes of MONITOR.
pub(crate) fn append_quoted(word: &[u8], out: &mut Vec<u8>) {
    let is_escaped = |byte: &u8| matches!(byte, ..b' ' | b'"' | b'\\' | 0x7f..);
    out.push(b'"');
    for piece in word.split_inclusive(is_escaped) {
        match piece {
            [plain @ .., last] if is_escaped(last) => {
                out.extend_from_slice(plain);
                out.extend(last.escape_ascii());
            }
            _ => out.extend_from_slice(piece),
        }
    }
    out.push(b'"');
}
