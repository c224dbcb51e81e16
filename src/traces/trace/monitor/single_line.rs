//! Reads and writes one line of MONITOR as a server has sent it, for changing a log.

use super::line::{Head, head};
use super::sampling::SamplingFilter;
use super::{Arguments, unquote};

/// The command of a line. Its buffers are reused for the next one.
#[derive(Default)]
pub struct MonitorLine {
    head: Head,
    /// The length of the line.
    bytes: usize,
    arguments: Arguments,
}

impl MonitorLine {
    /// Reads the command in `line`, however many words it has. Returns the time and the client before it, or `None` if there is no command.
    pub(crate) fn read<'a>(&mut self, line: &'a [u8]) -> Option<&'a [u8]> {
        let (head, words) = head(line)?;
        self.head = head;
        self.bytes = line.len();
        unquote(words.trim_ascii_end(), &mut self.arguments, usize::MAX).ok()?;
        Some(&line[..line.len() - words.len()])
    }

    pub(crate) fn words(&self) -> &[Vec<u8>] {
        &self.arguments.words
    }
}

/// Passes on the commands in the lines of one log, without those that a capture sends to sample keys.
#[derive(Default)]
pub struct ApplicationCommands {
    filter: SamplingFilter,
    /// The number of bytes in the lines so far.
    offset: u64,
}

impl ApplicationCommands {
    /// Sees the next `line`, and may take its words. Calls `visit` with the database and the words of each command that has now turned
    /// out to be the application's.
    pub fn add(&mut self, line: &mut MonitorLine, visit: &mut dyn FnMut(u32, &[Vec<u8>])) {
        let words = &mut line.arguments.words;
        if self.filter.hold(self.offset, line.head, words) {
            while let Some((_, head)) = self.filter.release(false, words) {
                visit(head.database, words);
            }
        } else {
            visit(line.head.database, words);
        }
        self.offset += line.bytes as u64;
    }

    /// Calls `visit` for the application's commands that are still held back at the end of the log.
    pub fn finish(mut self, visit: &mut dyn FnMut(u32, &[Vec<u8>])) {
        let mut words = Vec::new();
        while let Some((_, head)) = self.filter.release(true, &mut words) {
            visit(head.database, &words);
        }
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
