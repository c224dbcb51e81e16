//! What an application does with the keys of each pattern.

pub mod histogram;
pub mod personal;
pub mod vocabulary;

use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::usage::histogram::Histogram;

/// The name under which commands without keys are listed, such as PING.
pub const NO_KEY: &str = "(no key)";

/// What a trace shows.
#[derive(Debug, Default)]
pub struct Usage {
    pub file: String,
    /// Whether the trace has the replies, and shows which commands were sent together.
    pub is_recorded: bool,
    /// Whether the trace has further commands, which were not read.
    pub is_shortened: bool,
    /// Whether patterns have words that are hashed in another way in the other trace, so that only their lengths are compared.
    pub has_unknown_words: bool,
    /// Why commands are missing in the trace, as a sentence.
    pub gaps: Option<String>,
    /// The exit code of the command whose traffic was recorded.
    pub exit_code: Option<i32>,
    /// Which commands could not be executed, as a sentence.
    pub left_out: Option<String>,
    pub left_out_share: f64,
    /// The commands that clients have sent, without those that scripts have executed.
    pub commands: u64,
    pub round_trips: u64,
    pub flushes: u64,
    /// The times of the first and the last command.
    pub span_ns: Option<(u64, u64)>,
    /// Traces that are read together have the same patterns in the same order. The last one is [`NO_KEY`].
    pub patterns: Vec<PatternUsage>,
    /// How often each command occurs that works on a whole database, with the pattern that it searches for.
    pub database_commands: BTreeMap<(&'static str, String), u64>,
    /// How often a command or a transaction follows another on the same connection.
    pub sequences: HashMap<[Step; 2], u64>,
    /// The patterns in the order in which any connection or script has used them, without direct repetitions. A flush counts as [`NO_KEY`].
    pub order: Vec<u16>,
}

/// A command, or the first one of a transaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Step {
    /// Empty for the start of a connection.
    pub command: &'static str,
    pub pattern: usize,
    /// Whether the connection has used the same key shortly before.
    pub is_repeated: bool,
}

#[derive(Debug, Default)]
pub struct PatternUsage {
    pub name: String,
    /// Whether most keys occur in only one of two traces, so that each belongs to a single test.
    pub has_random_keys: bool,
    pub sent: Sent,
    pub stored: Stored,
}

impl PatternUsage {
    pub fn is_used(&self) -> bool {
        self.sent.keys > 0 || self.sent.commands > 0
    }
}

/// What a command does to the keys of a pattern. Commands with the same effect can replace each other, as UNLINK can replace DEL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// It removes a key.
    Invalidation,
    /// It removes named elements.
    Removal,
    /// It takes elements from an end of a collection.
    Pop,
    /// It cuts a collection to a length or an age.
    Trim,
    /// It restarts the TTL of a key that has been used since it got its TTL.
    Renewal,
    /// It sets the TTL of a field.
    FieldTtl,
    /// It changes a counter or a hash that was read, or replaces a value that is as short as a version number.
    Bump,
    /// It stores a value or elements.
    Write,
}

/// The calls of each command with each effect.
pub type Effects = BTreeMap<(Effect, &'static str), u64>;

/// The commands that have named keys of a pattern.
#[derive(Debug, Default)]
pub struct Sent {
    pub keys: u64,
    pub commands: u64,
    pub commands_in_scripts: u64,
    pub round_trips: u64,
    /// Counts a command once for each of its keys.
    pub key_uses: u64,
    pub by_command: BTreeMap<&'static str, CommandUses>,
    /// The commands that scripts have executed, of which only the calls and the whole reads are counted.
    pub by_script_command: BTreeMap<&'static str, CommandUses>,
    /// The commands of each key between two flushes.
    pub commands_per_key: Histogram,
    /// A visit is a series of round trips of one connection that all use the same key.
    pub round_trips_per_visit: Histogram,
    pub commands_per_visit: Histogram,
    /// A streak is a visit without any other command in it, so it does not depend on how pipelines were cut.
    pub commands_per_streak: Histogram,
    /// Whether a worker uses the keys while it waits for a job, or a timer does.
    pub is_of_idle_worker: bool,
    /// Commands that were repeated while a client waited.
    pub polls: u64,
    pub is_used_by_scripts: bool,
    /// The effects that the commands, also those in scripts, show by themselves.
    pub effects: Effects,
    /// The number of error replies by their first word.
    pub errors: BTreeMap<String, u64>,
    /// The name of the key with the most commands, and their number.
    pub hottest: Option<(Vec<u8>, u64)>,
    /// The hash slot of the first key, and whether any key is in another one.
    pub first_slot: Option<u16>,
    pub has_other_slots: bool,
}

impl Sent {
    /// The number of keys if there are several and a hash tag puts all of them into one slot, or else 0.
    pub fn keys_in_one_slot(&self) -> u64 {
        self.keys * u64::from(self.keys > 1 && !self.has_other_slots)
    }

    /// Whether the number of commands depends on how long clients had to wait.
    pub fn is_polled(&self) -> bool {
        self.is_of_idle_worker || self.polls * 10 > self.commands
    }
}

/// How a command was sent for the keys of a pattern.
#[derive(Debug, Default)]
pub struct CommandUses {
    pub commands: u64,
    pub is_write: bool,
    /// Whether a client has repeated this command while it waited.
    pub is_polled: bool,
    /// The calls that have asked for all that their key holds.
    pub whole_reads: u64,
    /// How many commands have named each number of keys.
    pub widths: BTreeMap<u64, u64>,
    /// The keys that were named in transactions.
    pub in_transactions: u64,
    /// The keys that had a round trip to themselves.
    pub alone: u64,
    /// How many of the other round trips had each number of keys.
    pub batches: BTreeMap<u64, u64>,
    /// The commands outside of transactions that have continued a round trip.
    pub joined: u64,
    /// By their lengths.
    pub series: BTreeMap<u64, Series>,
}

/// Calls of one command for one pattern that follow each other on a connection, as those of a loop or a pipeline do.
#[derive(Debug, Default)]
pub struct Series {
    pub count: u64,
    /// The calls that have shared a round trip with the one before.
    pub joined: u64,
}

/// What has happened to the keys of a pattern in the server. A key that is removed and written again counts twice.
#[derive(Debug, Default)]
pub struct Stored {
    pub hits: u64,
    pub misses: u64,
    /// The hits and misses for which the log has no evidence.
    pub assumed: u64,
    /// Hits in which a field or member was missing.
    pub incomplete_hits: u64,
    /// Misses of keys that another connection has created afterwards. With other timing, they would have been hits.
    pub early_misses: u64,
    /// The misses of keys that a flush had removed, and of those that the application had deleted. Each removal counts once.
    pub flushed_misses: u64,
    pub deleted_misses: u64,
    /// For each key, how often it was changed after a read.
    pub rewrites_per_key: Histogram,
    /// The keys that were read after their last change.
    pub read_last: u64,
    /// The keys that got their TTL only after they were read or a job was taken from a queue, as the record of a job does.
    pub late_ttls: u64,
    /// Whether collections were emptied element by element, as those are that hold work in progress.
    pub is_drained: bool,
    /// The effects that depend on what a key held before.
    pub effects: Effects,
    pub written_bytes: Histogram,
    pub read_bytes: Histogram,
    /// The most memory that the keys had at the same time.
    pub memory_bytes: u64,
    /// The most memory that each key had.
    pub bytes_per_key: Histogram,
    /// Whether keys have other types than string, so that they can grow with every write.
    pub has_collections: bool,
    pub ttls_ms: Histogram,
    /// Whether TTLs have fractions of a second, as those have that last until a time of day.
    pub has_computed_ttls: bool,
    pub keys_with_ttl: u64,
    /// Keys that were left without a TTL, and that no command of the application has deleted.
    pub keys_without_ttl: u64,
    /// Keys without a TTL that the application has deleted.
    pub deleted_keys: u64,
    /// Keys that were written to be read, unlike locks and counters, and were read.
    pub reused_keys: u64,
    pub unread_keys: u64,
    /// The counts above have a key once for each time that it is created. These have each name once.
    pub unread_names: u64,
    pub names_without_ttl: u64,
    /// Keys that got no TTL in the log, but may have one from before it.
    pub names_with_unknown_ttl: u64,
    /// Reads of whole values from before the log, whose sizes it does not show.
    pub unsized_reads: u64,
    /// The name of the key with the most bytes, and their number.
    pub largest: Option<(Vec<u8>, u64)>,
}

impl Stored {
    pub fn is_mostly_assumed(&self) -> bool {
        2 * self.assumed > self.hits + self.misses
    }
}
