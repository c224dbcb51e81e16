//! The receiver of the commands of a [`Script`](super::Script).

use crate::new_ttls::NewTtls;
use crate::reactions::Cue;
use crate::trace::replayed::Replayed;
use cachebench_model::command_table::Command;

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

impl NewTtls {
    /// Calls `play` with a sink that passes commands on to `sink`, with their new TTLs.
    #[inline]
    pub(super) fn around<T>(
        &self,
        sink: &mut dyn Sink,
        play: impl FnOnce(&mut dyn Sink) -> T,
    ) -> T {
        if self.is_empty() {
            return play(sink);
        }
        play(&mut WithNewTtls { ttls: self, sink })
    }
}

struct WithNewTtls<'a> {
    ttls: &'a NewTtls,
    sink: &'a mut dyn Sink,
}

impl WithNewTtls<'_> {
    /// Sends `words` for a single key, at the time of the `recorded` command.
    fn send(
        &mut self,
        recorded: &Replayed<'_>,
        words: &[Vec<u8>],
        cue: Cue,
        leader: Option<&[u8]>,
    ) {
        if let Some(command) = Command::of(words) {
            let replayed = Replayed {
                words,
                command,
                keys: &[1],
                ..*recorded
            };
            self.sink.command(&replayed, cue, leader);
        }
    }
}

impl Sink for WithNewTtls<'_> {
    fn command(&mut self, recorded: &Replayed<'_>, cue: Cue, leader: Option<&[u8]>) {
        if let Some(words) = self.ttls.rewritten(recorded) {
            return self.send(recorded, &words, cue, leader);
        }
        let later = cue.for_follower();
        self.sink.command(recorded, cue, leader);
        for words in self.ttls.followers(recorded) {
            self.send(recorded, &words, later.clone(), leader);
        }
    }
}
