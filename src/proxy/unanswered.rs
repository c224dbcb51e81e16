//! The commands of a connection that wait for their replies.

use std::collections::VecDeque;

use super::commands::ParsedWords;
use cachebench_model::command_table::argument_roles::Returns;
use cachebench_model::command_table::{Command, Flag};
use cachebench_traces::reduce::{Words as _, integer};

/// Size in bytes for which memory stays allocated while no command waits.
const IDLE_BYTES: usize = 16 << 10;

/// The commands that change subscriptions, in pairs for channels, patterns and shard channels.
pub(super) const SUBSCRIPTIONS: [&str; 6] = [
    "subscribe",
    "unsubscribe",
    "psubscribe",
    "punsubscribe",
    "ssubscribe",
    "sunsubscribe",
];

/// The modes of CLIENT REPLY.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ReplyMode {
    #[default]
    On,
    Off,
    Skip,
}

/// How a command affects the replies of its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    Blocking,
    Script,
    Multi,
    Exec,
    Discard,
    Reset,
    Hello,
    Monitor,
    Select(u32),
    SetReplyMode(ReplyMode),
    /// The command with this index in [`SUBSCRIPTIONS`].
    Subscription(u8),
}

impl Kind {
    #[inline]
    pub(super) fn of(command: &Command, words: &ParsedWords<'_>) -> Self {
        if command.has(Flag::Connection) {
            Self::of_connection_command(command, words).unwrap_or(Self::Plain)
        } else if command.has(Flag::Blocking) {
            Self::Blocking
        } else if command.has(Flag::Scripting) && !command.name.contains('|') {
            Self::Script
        } else {
            Self::Plain
        }
    }

    fn of_connection_command(command: &Command, words: &ParsedWords<'_>) -> Option<Self> {
        Some(match command.name {
            "multi" => Self::Multi,
            "exec" => Self::Exec,
            "discard" => Self::Discard,
            "reset" => Self::Reset,
            "hello" => Self::Hello,
            "monitor" => Self::Monitor,
            "select" => Self::Select(integer(words.get(1)?)?.try_into().ok()?),
            "client|reply" if words.count() == 3 => {
                Self::SetReplyMode(match &*words.get(2)?.to_ascii_lowercase() {
                    b"on" => ReplyMode::On,
                    b"off" => ReplyMode::Off,
                    b"skip" => ReplyMode::Skip,
                    _ => return None,
                })
            }
            name => Self::Subscription(SUBSCRIPTIONS.iter().position(|one| *one == name)? as u8),
        })
    }
}

/// A command that a client has sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sent {
    pub(super) kind: Kind,
    pub(super) returns: Returns,
    /// Number of its words, with the name.
    pub(super) words: u32,
    pub(super) at_us: u64,
    pub(super) round_trip: u64,
}

/// A queue of commands with their encoded words.
#[derive(Debug, Default)]
pub(super) struct Queue {
    /// Each command, and the length of its part of `words`.
    commands: VecDeque<(Sent, u32)>,
    words: Vec<u8>,
    /// Number of bytes of `words` whose commands have left the queue.
    used: usize,
}

impl Queue {
    /// Adds the command that `encode` returns, with the words that it appends.
    #[inline]
    pub(super) fn push(&mut self, encode: impl FnOnce(&mut Vec<u8>) -> Sent) {
        if self.commands.is_empty() {
            self.used = 0;
            self.words.clear();
            self.words.shrink_to(IDLE_BYTES);
            self.commands.shrink_to(IDLE_BYTES / size_of::<Sent>());
        } else if self.used > IDLE_BYTES.max(self.words.len() / 2) {
            self.words.drain(..std::mem::take(&mut self.used));
        }
        let start = self.words.len();
        let sent = encode(&mut self.words);
        (self.commands).push_back((sent, (self.words.len() - start) as u32));
    }

    #[inline]
    pub(super) fn pop(&mut self) -> Option<(Sent, &[u8])> {
        let (sent, length) = self.commands.pop_front()?;
        let start = self.used;
        self.used += length as usize;
        Some((sent, &self.words[start..self.used]))
    }

    #[inline]
    pub(super) fn first(&self) -> Option<&Sent> {
        self.commands.front().map(|(sent, _)| sent)
    }

    pub(super) fn memory(&self) -> usize {
        self.words.len() - self.used + self.commands.len() * size_of::<(Sent, u32)>()
    }
}
