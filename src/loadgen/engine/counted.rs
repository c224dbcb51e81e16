//! A shorter way through the engine for loads whose replies only need to be counted, as those of most benchmarks do.

use super::{Engine, take_further};
use crate::connection::Connection;
use crate::lookups::is_absent;
use crate::resp::scan::Reply;
use cachebench_traffic::phase::encode::RequestKeys;
use cachebench_traffic::phase::reply_rules::Rule;

impl Engine {
    /// Whether each request is one command, and nothing depends on its reply but the counts.
    pub(super) fn only_counts(&mut self) -> bool {
        let known = &self.known;
        let remembers = known.accesses.is_some()
            || known.acked_writes.is_some()
            || known.applied_writes.is_some();
        // The reply to a read of several keys must be taken apart.
        let is_counted = |rule: &Rule| {
            let reads = rule.effect.may_miss() || rule.lookups.is_some();
            (rule.is_plain || !reads) && !rule.inserts && !rule.weighs && rule.follow.is_none()
        };
        self.rules.iter().all(is_counted)
            && !(remembers || self.reads_contents || self.sequences.is_some())
            && self.follower.is_none()
            && self.time.is_none()
            && self.source.classes.is_none()
            && self.schedule.replay().is_none()
    }

    /// Counts the replies at the start of `bytes` that are short and complete. Returns the remaining bytes.
    #[inline(never)]
    pub(super) fn count_replies<'a>(
        &mut self,
        connection: &mut Connection,
        mut bytes: &'a [u8],
        now_ns: u64,
    ) -> &'a [u8] {
        let (mut hits, mut misses) = (0, 0);
        let (rules, scanner) = (self.rules.as_slice(), &connection.scanner);
        let answered = self.tally.count_answers(
            &connection.pending,
            now_ns,
            #[inline(always)]
            |sent| {
                let rule = rules.get(usize::from(sent.operation))?;
                let (used, reply) = scanner.next_if_whole(bytes)?;
                bytes = bytes.get(used..).unwrap_or_default();
                let is_read = rule.effect.may_miss();
                let is_miss = reply != Reply::Value && is_absent(*rule, reply);
                hits += u64::from(is_read & !is_miss);
                misses += u64::from(is_read & is_miss);
                Some(reply)
            },
        );
        connection.pending.drain(..answered);
        self.in_flight -= answered as u64;
        self.tally.reads(hits, misses);
        bytes
    }

    /// Appends up to `limit` scheduled requests to `out`. If their nodes in a cluster are known, they are sent at once instead.
    #[inline]
    pub(super) fn send_counted(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        self.next_batch(connection, limit, now_ns);
        if self.batch.is_empty() {
            return;
        }
        let has_destinations = self.slots.as_ref().is_some_and(|slots| slots.are_complete);
        if has_destinations && connection.binding.is_none() {
            self.find_destinations();
        }
        let mut drawn = self.drawn.as_slice();
        let mut requests = self.batch.iter().map(|sent| {
            let others = take_further(&self.rules, sent, &mut drawn);
            (
                sent.operation,
                RequestKeys {
                    first: sent.key,
                    others,
                    version: 0,
                },
            )
        });
        let encoder = &self.source.encoder;
        let numbers = &mut self.source.numbers;
        match &mut self.slots {
            Some(slots) if has_destinations => {
                slots.count(&self.destinations);
                connection.send_to(&self.destinations, |out| {
                    if let Some((operation, keys)) = requests.next() {
                        encoder.append(operation, keys, numbers, out);
                    }
                });
            }
            _ => encoder.append_each(requests, numbers, out),
        }
        self.drawn.clear();
        connection.pending.extend(&self.batch);
        self.in_flight += self.batch.len() as u64;
    }
}
