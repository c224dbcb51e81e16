//! Keeps the words of each write until its reply arrives.

use std::collections::VecDeque;
use std::ops::Range;

use super::{Journal, Span, effects};
use crate::connection::Sent;
use crate::job::Job;
use crate::resp::scan::{Reply, head, number};
use cachebench_model::command_table::{Command, KeyType, Write, command_keys};
use cachebench_model::plan::{Argument, ArgumentPart, Operation, Values};

/// A write that waits for its reply.
#[derive(Debug, Default)]
pub(crate) struct Request {
    pub(crate) operation: u16,
    pub(super) span: Span,
    pub(super) keys: Vec<u64>,
    bytes: Vec<u8>,
    words: Vec<Range<usize>>,
}

impl Request {
    pub(super) fn count(&self) -> usize {
        self.words.len()
    }

    pub(super) fn word(&self, index: usize) -> &[u8] {
        let range = self.words.get(index).cloned().unwrap_or_default();
        self.bytes.get(range).unwrap_or_default()
    }

    fn find_words(&mut self, bytes: &[u8]) -> Option<()> {
        self.words.clear();
        let mut at = head(bytes).ok()??.length;
        while at < bytes.len() {
            let line = head(bytes.get(at..)?).ok()??;
            let start = at + line.length;
            let end = start + number(line.text).ok()? as usize;
            self.words.push(start..end);
            at = end + 2;
        }
        Some(())
    }
}

/// A reply that is no error.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Outcome {
    pub(crate) reply: Reply,
    pub(crate) integer: Option<u64>,
    /// Valid only if the reply is an aggregate.
    pub(crate) elements: u64,
    pub(crate) now_ns: u64,
}

/// What all requests of an operation have in common.
#[derive(Debug)]
pub(super) struct Form {
    pub(super) write: Option<(&'static Command, Write)>,
    /// The indices of the words that are keys, or may be.
    pub(super) keys: Vec<usize>,
    /// The indices of the values that get a version. Otherwise all writes to a key would be equal, and an older one would pass for the last.
    stamped: Vec<usize>,
    keeps_value: bool,
}

impl Form {
    fn of(operation: &Operation, stamps: bool) -> Self {
        let write = operation.write();
        let arguments = command_keys::arguments(&operation.words);
        let is_value = |index: &usize| {
            let is_generated = match &operation.words[arguments[*index].0] {
                Argument::One(parts) => parts == &[ArgumentPart::Value],
                Argument::Pairs(_) => index.is_multiple_of(2),
                Argument::Fields(_) => true,
                Argument::Keys(_) => false,
            };
            let is_overwritten = match write {
                Some((_, Write::Store)) => true,
                Some((_, Write::Put(KeyType::Hash))) => !index.is_multiple_of(2),
                _ => false,
            };
            stamps && is_generated && is_overwritten
        };
        Self {
            write,
            keeps_value: operation.keeps_value(),
            keys: (operation.key_indices()).unwrap_or_else(|| (1..arguments.len()).collect()),
            stamped: (2..arguments.len()).filter(is_value).collect(),
        }
    }
}

/// Fills the journal of one worker during a phase.
#[derive(Debug)]
pub(crate) struct Recorder {
    /// For each operation; none if it only reads.
    forms: Vec<Option<Form>>,
    /// Answered requests, whose memory is used again.
    spare: Vec<Request>,
    sequences: u32,
}

impl Recorder {
    pub(crate) fn new(job: &Job<'_>) -> Box<Self> {
        let traffic = &job.traffic;
        let of_spaces = traffic.keys.spaces.iter().map(|space| &space.values);
        let is_filler = |values: &Values| matches!(values, Values::Sized(one) if !one.verify);
        let stamps = job.data.is_empty() && of_spaces.chain([traffic.values]).all(is_filler);
        let form = |one: &Operation| one.is_write().then(|| Form::of(one, stamps));
        Box::new(Self {
            forms: traffic.load.operations.iter().map(form).collect(),
            spare: Vec::new(),
            sequences: 0,
        })
    }

    /// Adds the request in `bytes` to those `waiting` on its connection, if it writes. `in_order` says that the server executes what is
    /// sent at once in that order.
    #[inline(never)]
    pub(crate) fn send(
        &mut self,
        (sent, others): (Sent, &[u64]),
        bytes: &mut [u8],
        waiting: &mut VecDeque<Request>,
        in_order: bool,
    ) {
        let Some(Some(form)) = self.forms.get(usize::from(sent.operation)) else {
            return;
        };
        let mut request = self.spare.pop().unwrap_or_default();
        request.find_words(bytes);
        for range in form.stamped.iter().filter_map(|at| request.words.get(*at)) {
            let value = bytes.get_mut(range.clone()).unwrap_or_default();
            for (byte, shift) in value.iter_mut().zip((8..48).step_by(4)) {
                *byte = b'a' + ((sent.sent_ns >> shift) & 15) as u8;
            }
        }
        bytes[..].clone_into(&mut request.bytes);
        request.keys.clear();
        request.keys.push(sent.key);
        request.keys.extend(others);
        request.operation = sent.operation;
        request.span = Span::new(sent.sent_ns, u64::MAX);
        self.sequences = self.sequences.wrapping_add(1);
        request.span.turn = match waiting.back().map(|last| last.span) {
            Some(last) if in_order && last.sent == sent.sent_ns => (last.turn.0, last.turn.1 + 1),
            _ => (self.sequences, 0),
        };
        waiting.push_back(request);
    }

    /// Without an `outcome`, the server may or may not execute the request.
    pub(crate) fn enter(&self, request: &Request, outcome: Option<Outcome>, journal: &mut Journal) {
        if let Some(Some(form)) = self.forms.get(usize::from(request.operation)) {
            effects::enter(form, request, outcome, journal);
            if outcome.is_some() && form.write.is_some() && !form.keeps_value {
                journal.acknowledged += form.keys.len() as u64;
            }
            journal.limit_growth();
        }
    }

    pub(crate) fn recycle(&mut self, request: Request) {
        self.spare.push(request);
    }
}
