//! The memory that Redis and Valkey need for the commands and the replies of one client.
//!
//! These servers read once from each client, execute all that they have read, and only then send replies. So a command meets the
//! earlier replies of its own batch, and one batch of each other busy client.

use super::Model;

/// The least and the largest size of the reply buffer that each client has. A new client has the largest.
const OWN_BYTES: (u64, u64) = (1 << 10, 16 << 10);
/// Further replies go into blocks of 16 KiB and a header, which jemalloc rounds up to this. One read has the same size.
const BLOCK_BYTES: u64 = 20 << 10;
/// For how long a reply buffer keeps the size for its longest batch.
const PEAK_MS: i64 = 5000;
/// Arguments decide which writes a full server still accepts. Shorter commands, as most reads are, take less than any key does.
const COUNTED_COMMAND_BYTES: u64 = 64;

/// An argument of this length becomes the query buffer, and the client gets another one of the same size.
const LONG_ARGUMENT_BYTES: u64 = 32 << 10;
/// Redis 8.8 and Valkey 9.1 send a string value of this length from where it is stored.
const UNCOPIED_BYTES: usize = 16 << 10;

/// The buffers of a client, beyond those of an idle one that [`Model::empty_bytes`] counts.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Buffers {
    own_bytes: u64,
    connected_ms: i64,
    /// The longest recent batch of replies in bytes, with its time.
    peak: (u64, i64),
    /// The query buffer after a long argument in bytes, with the time of that argument.
    query: (u64, i64),
    /// The length of the replies that have not been sent.
    unsent_bytes: u64,
    /// The length of the commands of the current batch.
    read_bytes: u64,
}

impl Buffers {
    pub(crate) fn new(now_ms: i64) -> Self {
        Self {
            own_bytes: OWN_BYTES.1,
            connected_ms: now_ms,
            ..Self::default()
        }
    }

    /// The memory that stays between batches.
    pub(crate) fn lasting_bytes(&self) -> u64 {
        self.own_bytes.saturating_sub(OWN_BYTES.0) + self.query.0
    }

    /// The memory that is freed when the replies are sent.
    pub(crate) fn block_bytes(&self) -> u64 {
        self.unsent_bytes
            .saturating_sub(self.own_bytes)
            .next_multiple_of(BLOCK_BYTES)
    }

    /// Whether a command of this length would not be complete without another read.
    pub(crate) fn ends_batch(&self, command_bytes: u64) -> bool {
        self.read_bytes + command_bytes > BLOCK_BYTES
    }

    /// Adds a command to the batch. Returns the memory of its arguments, if that is worth counting.
    pub(crate) fn read(
        &mut self,
        model: Model,
        command_bytes: u64,
        longest_argument: u64,
        now_ms: i64,
    ) -> u64 {
        self.read_bytes += command_bytes;
        if longest_argument >= LONG_ARGUMENT_BYTES {
            // Before 8.2 it replaces the query buffer that each client has anyway.
            let usual = if model.has_key_in_object() {
                0
            } else {
                BLOCK_BYTES
            };
            self.query = (model.string_bytes(longest_argument) - usual, now_ms);
        }
        if command_bytes >= COUNTED_COMMAND_BYTES {
            command_bytes - longest_argument + model.string_key_bytes(0, longest_argument, true)
        } else {
            0
        }
    }

    pub(crate) fn reply(&mut self, bytes: u64, now_ms: i64) {
        self.unsent_bytes += bytes;
        let used = self.unsent_bytes.min(OWN_BYTES.1);
        if used >= self.peak.0 || now_ms - self.peak.1 > PEAK_MS {
            self.peak = (used, now_ms);
        }
        self.own_bytes = self.own_bytes.max(used.next_power_of_two());
    }

    /// Ends the batch. The socket has taken all replies but `left_bytes`.
    pub(crate) fn send(&mut self, left_bytes: u64) {
        self.unsent_bytes = self.unsent_bytes.min(left_bytes);
        self.read_bytes = 0;
    }

    /// Shrinks the buffers that a whole period of the cron has not needed.
    pub(crate) fn shrink(&mut self, now_ms: i64, period_ms: i64) {
        if now_ms - self.query.1 > period_ms {
            self.query.0 = 0;
        }
        if now_ms - self.peak.1 > PEAK_MS {
            self.peak.0 = self.unsent_bytes.min(OWN_BYTES.1);
        }
        if now_ms - self.connected_ms > period_ms {
            self.own_bytes = self.peak.0.next_power_of_two().max(OWN_BYTES.0);
        }
    }
}

/// How many bytes of a reply with the values of string keys the server copies into its buffers.
pub(crate) fn copied_bytes(model: Model, reply: &[u8]) -> usize {
    let (mut rest, mut copied) = (reply, reply.len());
    while model >= Model::Redis88
        && rest.len() > UNCOPIED_BYTES
        && let Some(end) = rest.iter().position(|byte| *byte == b'\n')
    {
        let (line, behind) = rest.split_at(end + 1);
        let digits = line
            .strip_prefix(b"$")
            .and_then(|digits| str::from_utf8(digits).ok());
        let length = digits
            .and_then(|digits| digits.trim_end().parse().ok())
            .unwrap_or(0);
        if length >= UNCOPIED_BYTES {
            copied = copied.saturating_sub(length);
        }
        rest = behind.get(length..).unwrap_or_default();
    }
    copied
}
