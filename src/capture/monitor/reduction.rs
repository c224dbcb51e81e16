//! Takes the values and IDs out of a log before it is written, and keeps in memory what the capture needs of the real names.

use crate::hot_keys::KeyReads;
use cachebench_traces::reduce::NameHasher;
use cachebench_traces::reduce::lines::LineReducer;

pub struct Reduction {
    pub lines: LineReducer,
    pub reads: KeyReads,
    /// The index of the server whose keys the log names.
    master: usize,
}

impl Reduction {
    pub fn new(hasher: &NameHasher, master: usize) -> Self {
        Self {
            lines: LineReducer::new(hasher.clone()),
            reads: KeyReads::default(),
            master,
        }
    }

    /// Returns what is stored of the whole lines in `text`.
    pub(super) fn apply(&mut self, text: &[u8]) -> Vec<u8> {
        let mut reduced = Vec::with_capacity(text.len());
        let mut start = 0;
        for end in memchr::memchr_iter(b'\n', text) {
            if let Some(line) = self.lines.monitor_line(&text[start..end], &mut reduced) {
                self.reads.add(self.master, line.database, line.words());
            }
            start = end + 1;
        }
        reduced
    }
}
