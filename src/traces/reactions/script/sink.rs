//! The receiver of the commands of a [`Script`](super::Script).

use crate::reactions::Cue;
use crate::trace::replayed::Replayed;

/// A command for one key, given by numbers instead of words.
#[derive(Debug, Clone, Copy)]
pub struct Interned {
    pub at_ns: u64,
    pub key: u32,
    /// Commands that differ only in their keys, or in the bytes of a long string, have the same form.
    pub form: u32,
}

pub trait Sink {
    /// `leader` is the first key of the unconditional command from which this one follows.
    fn command(&mut self, command: &Replayed<'_>, cue: Cue, leader: Option<&[u8]>);

    /// The fast path: takes a command as IDs instead of its arguments. Returns false if the sink needs the arguments, as it does for
    /// a command that names further keys. It then gets them through [`command`](Self::command).
    fn interned(&mut self, _: Interned, _: &Cue) -> bool {
        false
    }

    /// Tells that a command for this [`Interned::key`] follows soon.
    fn prefetch(&self, _key: u32) {}
}

impl<F: FnMut(&Replayed<'_>, Cue, Option<&[u8]>)> Sink for F {
    fn command(&mut self, command: &Replayed<'_>, cue: Cue, leader: Option<&[u8]>) {
        self(command, cue, leader);
    }
}
