//! Generates the requested keys of a phase a second time, after the phase has ended. They depend only on the seed and
//! the number of requests, so the load generator does not have to store them.
//!
//! The order of the keys is approximate: it assumes that workers took turns, and that a new key was available to others
//! as soon as it was sent.

use super::phase_traffic::{PhaseTraffic, Source};
use super::reply_rules::Rule;
use crate::belady::Use;
use cachebench_model::plan::Effect;

/// An iterator over the keys that all workers of a phase requested.
pub struct RegeneratedRequests {
    rules: Vec<Rule>,
    /// For each worker, the generator of its requests and the number of requests that are still to be generated.
    workers: Vec<(Source, u64)>,
    /// Index of the worker whose request is being generated. `further` is the number of keys that are still missing in
    /// this request, `operation` is the index of its operation, and `rule` is the rule of that operation.
    turn: usize,
    further: u32,
    rule: Option<Rule>,
    operation: u16,
}

impl RegeneratedRequests {
    /// Returns the index of the operation that requested the key that was returned last.
    #[must_use]
    pub fn operation(&self) -> usize {
        usize::from(self.operation)
    }

    /// Ends the current request, and moves to the next worker whose requests have not all been generated.
    fn pass(&mut self) {
        if let Some((_, left)) = self.workers.get_mut(self.turn) {
            *left -= 1;
            if *left == 0 {
                self.workers.remove(self.turn);
            } else {
                self.turn += 1;
            }
        }
        if self.turn >= self.workers.len() {
            self.turn = 0;
        }
    }
}

impl RegeneratedRequests {
    /// Prepares to generate the keys that the phase requested, in which worker `w` sent `taken[w]` requests.
    pub fn of(traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Self {
        let sources = (0..).zip(taken).filter(|(_, taken)| **taken > 0);
        Self {
            rules: traffic.rules(),
            workers: sources
                .map(|(worker, taken)| (traffic.source(worker), *taken))
                .collect(),
            turn: 0,
            further: 0,
            rule: None,
            operation: 0,
        }
    }

    /// Adds to `counts` how often each key is requested. Without their order and their uses, that is faster than the iterator.
    pub fn count_into(&mut self, counts: &mut [u64]) {
        let mut count = |key: u64| {
            if let Some(count) = counts.get_mut(key as usize) {
                *count += 1;
            }
        };
        let is_plain = self
            .rules
            .iter()
            .all(|rule| rule.keys == 1 && !rule.inserts);
        if !is_plain
            || self
                .workers
                .iter()
                .any(|(source, _)| source.classes.is_some())
        {
            return self.for_each(|(key, _)| count(key));
        }
        // In a loop of their own, the cache misses of the counts overlap.
        let mut batch = [0; 256];
        for (mut source, mut left) in self.workers.drain(..) {
            while left > 0 {
                let length = left.min(batch.len() as u64);
                let keys = &mut batch[..length as usize];
                keys.fill_with(|| source.request(&self.rules).1);
                keys.iter().copied().for_each(&mut count);
                left -= length;
            }
        }
    }

    /// Whether the next key is the first one of its request.
    pub fn begins_request(&self) -> bool {
        self.further == 0
    }
}

/// Returns the number of each requested key, and how the request uses the key (read, write or delete). The use is
/// `None` if it does not matter for a cache.
impl Iterator for RegeneratedRequests {
    type Item = (u64, Option<Use>);

    fn next(&mut self) -> Option<Self::Item> {
        let (source, _) = self.workers.get_mut(self.turn)?;
        let key = if let Some(rule) = self.rule.filter(|_| self.further > 0) {
            self.further -= 1;
            source.further_key(rule)
        } else if let Some(classes) = &mut source.classes {
            let (operation, key) = classes.draw(&mut source.stream);
            self.rule = self.rules.get(usize::from(operation)).copied();
            self.operation = operation;
            key
        } else {
            let (operation, key) = source.request(&self.rules);
            let rule = self.rules.get(usize::from(operation))?;
            self.further = rule.keys.saturating_sub(1);
            self.rule = Some(*rule);
            self.operation = operation;
            if rule.inserts {
                source.settle(key);
            }
            key
        };
        let meaning = self.rule.and_then(|rule| meaning(rule.effect));
        if self.further == 0 {
            self.pass();
        }
        Some((key, meaning))
    }
}

/// Returns how an operation uses a key, for computing the optimal hit ratio. Commands that may delete an existing key
/// are ignored, which keeps the optimal hit ratio an upper bound. Commands that may create a key count as writes for
/// the same reason.
fn meaning(effect: Effect) -> Option<Use> {
    match effect {
        Effect::Read | Effect::Search | Effect::ReadMany | Effect::Exists => Some(Use::Read),
        Effect::Write | Effect::Other => Some(Use::Write),
        Effect::Delete => Some(Use::Delete),
        Effect::Alter => None,
    }
}
