//! Reads traces that are a list of keys, one per line. Keys are sent exactly as written, even if
//! they are numbers.

use super::decompress::Lines;
use super::text::Text;
use super::{Access, Action, Fault, Key, Reader, Request};

pub(super) struct Ids {
    lines: Lines,
}

impl Ids {
    pub(super) fn new(text: Text) -> Self {
        Self {
            lines: Lines::new(text.bytes),
        }
    }
}

impl Reader for Ids {
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        let line = self.lines.next()?;
        Ok(line.map(|(_, key)| {
            let access = Access::get(Key::Name(key), None);
            Request::of(0, Action::Access(access))
        }))
    }
}
