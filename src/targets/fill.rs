//! Finds out how many keys fit into a server with its own memory limit, by writing keys until it evicts or rejects some.
//!
//! That needs only the writes, EXISTS and DEL, and is also right where INFO hides the limit or a part of the memory is reserved.

use super::{KeyNumbers, RunningTarget, TargetError};
use cachebench_loadgen::{LoadError, StopFlag, run_for_keys};
use cachebench_model::plan::Operation;
use cachebench_traffic::phase::encode::Encoder;

/// Number of keys that are written first, and that are looked up after each step.
const SAMPLE: u64 = 500;

/// Whether an error reply says that there is no room for a write. The second text is that of Upstash.
fn is_full(reply: &str) -> bool {
    reply.starts_with("OOM") || reply.contains("capacity quota exceeded")
}

impl RunningTarget {
    /// Writes keys until the server is full, and deletes them again. Each key gets every command in `writes`, whose names appear in
    /// errors. Returns how many keys the full server held, or `None` if it has room for `most` keys.
    pub fn count_fitting_keys(
        &mut self,
        writes: &[(&str, Encoder)],
        most: u64,
        interrupt: &StopFlag,
    ) -> Result<Option<u64>, TargetError> {
        let (mut written, mut has_evicted) = (0, false);
        let limit = self.limits.reply;
        let was_full = loop {
            let end = most.min(written + SAMPLE.max(written / 4));
            // After a failure, the cleanup deletes this key space.
            self.keys.count = self.keys.count.max(end);
            for server in &mut self.shards.servers {
                server.keys.count = self.keys.count;
            }
            let sent = writes.iter().try_for_each(|(command, write)| {
                let sent = run_for_keys(&self.access, write, written..end, limit, interrupt);
                sent.map(drop).map_err(|fault| (*command, fault))
            });
            written = end;
            match sent {
                Err((_, LoadError::KeyCommand(reply))) if is_full(&reply) => break true,
                Err((command, LoadError::KeyCommand(reply))) => {
                    let command = command.to_owned();
                    return Err(TargetError::Command { command, reply });
                }
                Err((_, fault)) => return Err(fault.into()),
                // One more step follows the first evictions, so that the other shards of the server are full too.
                Ok(()) if has_evicted => break true,
                Ok(()) => {}
            }
            let exists = Encoder::without_values(&self.keys, &Operation::exists());
            let sample = (0..SAMPLE).map(|place| place * written / SAMPLE);
            has_evicted =
                run_for_keys(&self.access, &exists, sample, limit, interrupt)?.contains(&false);
            if written == most {
                break has_evicted;
            }
        };
        let del = Encoder::without_values(&self.keys, &Operation::del());
        let deleted = run_for_keys(&self.access, &del, 0..self.keys.count, limit, interrupt)?;
        self.note_written(KeyNumbers::default());
        Ok(was_full.then(|| deleted.iter().filter(|was_there| **was_there).count() as u64))
    }
}
