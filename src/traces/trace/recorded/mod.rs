//! The format `cachebench.trace/1`, in which `cachebench record` stores commands with their replies. `FORMAT.md` describes it.
//!
//! A file has two lines of text, and then blocks that are compressed one by one. A block needs no other to be read, so a file can be cut
//! off anywhere, and the writer can drop blocks if the disk is too slow.

pub mod names;
pub(super) mod read;
pub mod write;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The first line of a file, without the version.
const NAME: &str = "cachebench.trace/";
const VERSION: u32 = 1;

/// Maximum length in bytes of the line with the [`Header`].
const HEADER_BYTES_MAX: usize = 64 << 10;
/// Maximum size in bytes of a block, before and after compression.
const BLOCK_BYTES_MAX: usize = 32 << 20;
/// Maximum number of words in a command.
pub const WORDS_MAX: usize = 1 << 20;
/// Maximum size in bytes of the words of a command, with its values. Servers have the same limit (`client-query-buffer-limit`).
pub const COMMAND_BYTES_MAX: u64 = 1 << 30;
/// Commands are stored when their replies arrive, and read in the order in which they were sent. For this, the time of a command is at
/// most so many microseconds before that of any command before it in the file.
pub const DISORDER_MAX_US: u64 = 100_000;

/// The byte of which the stand-ins for values consist.
pub(crate) const FILLER: u8 = b'x';

/// The `program` of a trace that stands for a log of memcached.
pub(super) const MEMCACHED_WATCH: &str = "memcached's watch";

/// The first byte of each record.
mod tag {
    pub(super) const CONTEXT: u8 = 1;
    pub(super) const GAP: u8 = 2;
    pub(super) const END: u8 = 3;
    /// The other bits of a command's tag follow.
    pub(super) const COMMAND: u8 = 0x80;
    pub(super) const IN_SCRIPT: u8 = 0x20;
    /// The bits that say what follows the size of the reply, and their values.
    pub(super) const DETAIL: u8 = 0x18;
    pub(super) const NUMBER: u8 = 0x08;
    pub(super) const LENGTH: u8 = 0x10;
    pub(super) const SIZES: u8 = 0x18;
    /// The bits of the [`Outcome`](crate::trace::Outcome), which are 0 without a reply.
    pub(super) const OUTCOME: u8 = 0x07;
}

/// How a word of a command is stored: the two lowest bits of the number that also has its length.
mod form {
    pub(super) const LITERAL: u64 = 0;
    pub(super) const SIZE: u64 = 1;
    pub(super) const HASH: u64 = 2;
    pub(super) const HASHED_NAME: u64 = 3;
}

/// Whether a file that begins with these bytes is such a trace, of any version.
pub fn is_trace(begin: &[u8]) -> bool {
    begin.starts_with(NAME.as_bytes())
}

/// The second line of a file, in JSON.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Header {
    /// The program that has written the file, with its version.
    pub program: String,
    /// The time 0 of the trace, in microseconds since the Unix epoch.
    pub started_us: u64,
    /// Whether the commands that scripts have executed are stored.
    pub has_script_commands: bool,
    /// If names are hashed, the words that stay readable, each with its hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern_words: Option<BTreeMap<String, String>>,
    /// If names are hashed, a text that is equal in traces with the same secret. Earlier releases did not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash_check: Option<String>,
}

impl Header {
    pub fn is_of_memcached(&self) -> bool {
        self.program == MEMCACHED_WATCH
    }
}

/// The last record of a complete file, in JSON.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct End {
    /// The exit code of the command that was run, if there was one.
    pub exit_code: Option<i32>,
    /// Number of connections whose later commands are missing, because they stopped following RESP or were too far ahead of the replies.
    pub unread_connections: u64,
    /// Number of messages that the server sent without a request, such as those of pub/sub.
    pub pushes: u64,
    /// The blocks before that of this record. Earlier releases did not write it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocks: Option<Chain>,
    /// Present if the trace stands for a log of memcached, and so in no file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memcached: Option<super::memcached_watch::Findings>,
}

/// Stands for a sequence of blocks. Each block is valid alone, so only this shows that one was lost, repeated or moved.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    count: u64,
    xxh3: u64,
}

impl Chain {
    fn add(&mut self, records: &[u8]) {
        self.count += 1;
        self.xxh3 = xxhash_rust::xxh3::xxh3_64_with_seed(records, self.xxh3);
    }

    /// Says how these blocks differ from those that were `written`.
    fn fault(self, written: Self) -> Option<String> {
        match written.count.saturating_sub(self.count) {
            _ if self == written => None,
            0 => Some("some of its blocks are repeated, replaced or in another order".to_owned()),
            lost => Some(format!(
                "it lacks {lost} of its {} blocks",
                written.count.saturating_add(1)
            )),
        }
    }
}

/// What the commands of one batch have in common.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Context {
    /// Microseconds since the start of the trace.
    pub at_us: u64,
    pub connection: u64,
    pub round_trip: u64,
    pub database: u32,
    pub latency_us: u64,
}
