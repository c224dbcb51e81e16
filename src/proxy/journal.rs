//! Collects the commands of all connections in blocks, and counts them.

use std::collections::BTreeMap;

use super::commands::ParsedWords;
use super::probe::Probes;
use super::replies::Element;
use cachebench_model::command_table::Command;
use cachebench_model::command_table::argument_roles::Returns;
use cachebench_traces::reduce::Reducer;
use cachebench_traces::trace::recorded::write::{Block, Detail, StoredReply};
use cachebench_traces::trace::recorded::{COMMAND_BYTES_MAX, Context, End, WORDS_MAX};
use cachebench_traces::trace::{ErrorCode, Outcome};

/// Size in bytes from which a block is complete.
const BLOCK_BYTES: usize = 64 << 10;
/// Size in bytes from which a block ends even within a transaction. With the largest command, it is below the limit of the format.
const LARGE_BLOCK_BYTES: usize = 8 << 20;
/// Maximum size in bytes of a stored command.
const STORED_BYTES_MAX: usize = 16 << 20;

/// What has passed through the proxy.
#[derive(Debug, Clone, Default)]
pub struct Totals {
    pub connections: u64,
    /// Number of commands, also of those that could not be stored.
    pub commands: u64,
    /// Number of commands that were beyond a limit.
    pub too_large: u64,
    /// Number of scripts that have run on a server that does not show their commands.
    pub hidden_scripts: u64,
    /// Number of error replies with each code.
    pub errors: BTreeMap<&'static str, u64>,
    /// Number of clients that began with a handshake of TLS.
    pub tls_clients: u64,
    pub end: End,
}

/// The records that have not been handed to the writer yet.
pub(super) struct Journal {
    pub(super) reducer: Reducer,
    pub(super) totals: Totals,
    /// Commands after this time are not stored.
    pub(super) until_us: u64,
    pub(super) probes: Option<Probes>,
    block: Block,
    complete: Vec<Block>,
    sizes: Vec<Option<u32>>,
}

impl Journal {
    pub(super) fn new(reducer: Reducer) -> Self {
        Self {
            reducer,
            totals: Totals::default(),
            until_us: u64::MAX,
            probes: None,
            block: Block::default(),
            complete: Vec::new(),
            sizes: Vec::new(),
        }
    }

    pub(super) fn has_ended(&self, at_us: u64) -> bool {
        at_us > self.until_us
    }

    /// Appends a command to `out` as the trace stores it, or nothing if it is too large or was sent after the end of the recording.
    /// Returns its entry in the table of known commands.
    #[inline]
    pub(super) fn encode(
        &mut self,
        words: &ParsedWords<'_>,
        at_us: u64,
        out: &mut Vec<u8>,
    ) -> Option<&'static Command> {
        // Commands are still paired with their replies, so that the proxy closes no connection that waits for one.
        if self.has_ended(at_us) {
            return self.reducer.look_up(words);
        }
        let start = out.len();
        let mut replayed_bytes = 0;
        let command = self.reducer.reduce(words, |word| {
            replayed_bytes += word.length() as u64;
            word.append_to(out);
        });
        if words.is_cut
            || out.len() - start > STORED_BYTES_MAX
            || replayed_bytes > COMMAND_BYTES_MAX
        {
            out.truncate(start);
        }
        command
    }

    /// Stores a command. `words` come from [`Self::encode`], and `reply` is empty if there was none.
    #[inline]
    pub(super) fn command(
        &mut self,
        context: &Context,
        is_in_script: bool,
        (words, returns): (&[u8], Returns),
        reply: &[Element],
    ) {
        if self.has_ended(context.at_us) {
            return;
        }
        if words.is_empty() {
            return self.skip(1);
        }
        self.totals.commands += 1;
        let stored = reply.split_first().map(|(first, elements)| StoredReply {
            outcome: first.outcome,
            bytes: first.bytes,
            detail: detail(first, elements, returns, &mut self.sizes),
        });
        if let Some(Detail::Error(code)) = stored.map(|stored| stored.detail) {
            *self.totals.errors.entry(code.as_str()).or_default() += 1;
        }
        self.block.command(context, is_in_script, words, stored);
        if self.block.bytes().len() >= LARGE_BLOCK_BYTES {
            self.close_block();
        }
    }

    /// Marks commands that are beyond a limit.
    pub(super) fn skip(&mut self, commands: u64) {
        self.totals.commands += commands;
        self.totals.too_large += commands;
        self.block.gap(commands);
    }

    /// Ends the current block, so that its commands reach the file.
    pub(super) fn close_block(&mut self) {
        let size = self.block.bytes().len();
        if size > 0 {
            let next = Block::with_capacity(2 * size.min(BLOCK_BYTES));
            (self.complete).push(std::mem::replace(&mut self.block, next));
        }
    }

    /// Takes the blocks that are complete. It is called between batches, so that a dropped block takes whole transactions with it.
    #[inline]
    pub(super) fn take_blocks(&mut self) -> impl Iterator<Item = Block> {
        if self.block.bytes().len() >= BLOCK_BYTES {
            self.close_block();
        }
        self.complete.drain(..)
    }
}

#[inline]
fn detail<'a>(
    reply: &Element,
    elements: &[Element],
    returns: Returns,
    sizes: &'a mut Vec<Option<u32>>,
) -> Detail<'a> {
    let length = |string: &Element| u32::try_from(string.number).unwrap_or(u32::MAX - 1);
    match (reply.outcome, reply.kind, returns) {
        (Outcome::Error, ..) => Detail::Error(ErrorCode::of(reply.text())),
        (Outcome::Nil, ..) | (_, b':', Returns::Value) => Detail::None,
        (_, b'$' | b'=', _) => Detail::Length(length(reply)),
        (_, b'*', Returns::Elements)
            if elements.len() as i64 == reply.number && elements.len() <= WORDS_MAX =>
        {
            let size = |one: &Element| match (one.outcome, one.kind) {
                (Outcome::Nil, _) => None,
                (_, b'$') => Some(length(one).min(u32::MAX - 1)),
                _ => Some(0),
            };
            sizes.clear();
            sizes.extend(elements.iter().map(size));
            Detail::Sizes(sizes)
        }
        (_, b':' | b'*' | b'~' | b'%', _) => Detail::Number(reply.number),
        _ => Detail::None,
    }
}
