//! A shorter way through the engine for loads whose replies only need to be counted, as those of most benchmarks do.

use super::Engine;
use crate::connection::Connection;
use crate::lookups::is_absent;
use crate::resp::scan::Reply;
use cachebench_traffic::phase::encode::EncoderExt as _;

impl Engine {
    /// Whether each request is one command for one key, and nothing depends on its reply but the counts.
    pub(super) fn only_counts(&mut self) -> bool {
        let known = &self.known;
        let remembers = known.accesses.is_some()
            || known.acked_writes.is_some()
            || known.applied_writes.is_some();
        let mut rules = self.rules.iter();
        rules.all(|rule| rule.is_plain && !rule.inserts && !rule.weighs && rule.follow.is_none())
            && !(remembers || self.reads_contents || self.sequences.is_some())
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

    /// Appends up to `limit` scheduled requests to `out`.
    #[inline]
    pub(super) fn send_counted(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        self.take_batch(limit, now_ns);
        match &mut self.source.cycle {
            Some(cycle) => cycle.draw_all(
                self.batch
                    .iter_mut()
                    .map(|sent| (&mut sent.operation, &mut sent.key)),
            ),
            None => self.draw_batch(),
        }
        let source = &mut self.source;
        let requests = self.batch.iter().map(|sent| (sent.operation, sent.key));
        source
            .encoder
            .append_each(requests, &mut source.numbers, out);
        connection.pending.extend(&self.batch);
        self.in_flight += self.batch.len() as u64;
    }
}
