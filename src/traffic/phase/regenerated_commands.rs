//! Generates the commands of a phase as one client sends them, for a simulation that executes them.

use super::encode::RequestKeys;
use super::phase_traffic::{PhaseTraffic, Source};
use super::reply_rules::Rule;
use crate::Stream;
use cachebench_model::plan::Operation;

/// The commands of a phase.
pub struct RegeneratedCommands {
    rules: Vec<Rule>,
    /// For each operation, how often its command contains `{draw}`.
    draws: Vec<usize>,
    source: Source,
    /// The random numbers for commands that may not be sent, so that those of the others do not depend on them.
    spare_numbers: Stream,
}

impl RegeneratedCommands {
    pub fn new(traffic: &PhaseTraffic<'_>) -> Self {
        Self {
            rules: traffic.rules(),
            draws: traffic
                .load
                .operations
                .iter()
                .map(Operation::draws)
                .collect(),
            source: traffic.source(0),
            spare_numbers: Stream::of_numbers(traffic.seed, traffic.repetition, traffic.phase, 1),
        }
    }

    /// Draws the next request. Returns the index of its operation, and replaces `keys` by the numbers of its keys.
    pub fn draw(&mut self, keys: &mut Vec<u64>) -> usize {
        let source = &mut self.source;
        let (operation, first) = match &mut source.classes {
            Some(classes) => classes.draw(&mut source.stream),
            None => source.request(&self.rules),
        };
        let operation = usize::from(operation);
        keys.clear();
        if let Some(rule) = self.rules.get(operation).copied() {
            keys.push(first);
            keys.extend((1..rule.keys).map(|_| source.further_key(rule)));
            if rule.inserts {
                source.settle(first);
            }
        }
        operation
    }

    /// Returns the words of a request, which are kept in the empty `buffer`. `is_certain` is false if the request depends on a reply.
    pub fn words<'b>(
        &mut self,
        operation: usize,
        keys: &[u64],
        is_certain: bool,
        buffer: &'b mut Vec<u8>,
    ) -> Vec<&'b [u8]> {
        let Some((first, others)) = keys.split_first() else {
            return Vec::new();
        };
        let rule = self.rules.get(operation).copied();
        let draws = (0..self.draws.get(operation).copied().unwrap_or(0))
            .filter_map(|_| Some(self.source.further_key(rule?)));
        let drawn: Vec<u64> = draws.collect();
        let keys = RequestKeys {
            first: *first,
            others: if drawn.is_empty() { others } else { &drawn },
            version: 0,
        };
        let numbers = match is_certain {
            true => &mut self.source.numbers,
            false => &mut self.spare_numbers,
        };
        (self.source.encoder).append(operation as u16, keys, numbers, buffer);
        let mut rest = after_number(buffer).map_or(&[][..], |(_, rest)| rest);
        let next = || {
            let (length, word) = after_number(rest)?;
            rest = word.get(length + 2..)?;
            word.get(..length)
        };
        std::iter::from_fn(next).collect()
    }
}

/// Splits a line such as `$12` from the start of an encoded command. Returns its number and the rest.
fn after_number(encoded: &[u8]) -> Option<(usize, &[u8])> {
    let end = encoded.iter().position(|byte| *byte == b'\r')?;
    let digits = encoded.get(1..end)?.iter();
    let number = digits.fold(0, |number, digit| number * 10 + usize::from(digit - b'0'));
    Some((number, encoded.get(end + 2..)?))
}
