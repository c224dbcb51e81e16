//! The inner loop of the load generator: it processes batches of replies and encodes new requests for connections whose
//! pipelines are not full.
//!
//! An engine belongs to one worker. It gets the current time from its caller and does not use sockets.

mod by_master;
mod counted;
mod key_slots;
mod log;
mod reply_value;
mod sequence_rules;
mod sequences;
mod set_aside;

pub(super) use key_slots::KeySlots;
pub(super) use log::{LogInFlight, Purpose};
pub(super) use sequences::{OpenRequests, Sequences};
pub(super) use set_aside::{AsideRequest, put_all_back};

use super::acked_writes;
use super::cluster::Destination;
use super::connection::{Connection, Sent};
use super::counters::WorkerCounters;
use super::error::LoadError;
use super::follower::{Asked, Heard, WorkerFollower};
use super::journal::{Outcome, Recorder};
use super::key_history::KeyHistory;
use super::lookups::{Answer, Found, integer};
use super::master_queues::Queues;
use super::pubsub::publisher::Publisher;
use super::resp::scan::{Reply, Step};
use super::schedule::Schedule;
use super::virtual_clock::TimeTeller;
use crate::lookups::is_absent;
use cachebench_model::command_table::Lookup;
use cachebench_model::plan::Effect;
use cachebench_traffic::phase::encode::RequestKeys;
use cachebench_traffic::phase::phase_traffic::Source;
use cachebench_traffic::phase::reply_rules::{Rule, WriteEffect};

/// The name under which requests without a reply within the time limit are counted as errors.
const TIMEOUT: &[u8] = b"timeout";
/// The name under which requests are counted as errors if their connection was lost before the reply.
const DISCONNECTED: &[u8] = b"disconnected";
/// Used instead of a key number for requests from a trace, whose keys have names and no numbers. The size of the value is
/// subtracted from it.
const RECORDED_KEY: u64 = u64::MAX;

/// The state shared by all connections of a worker.
pub(super) struct Engine {
    pub(super) source: Source,
    pub(super) schedule: Schedule,
    /// Sends the time to a server with a virtual clock; `None` for a real clock.
    pub(super) time: Option<TimeTeller>,
    pub(super) tally: WorkerCounters,
    pub(super) known: KeyHistory,
    /// Present if `known` has a journal.
    pub(super) recorder: Option<Box<Recorder>>,
    pub(super) follower: Option<Box<WorkerFollower>>,
    /// Maximum number of requests in flight per connection.
    pub(super) pipeline: usize,
    /// Whether the checksums of received values are verified.
    pub(super) verifies: bool,
    /// Writes a header with the send time into published messages; `None` if the phase does not publish.
    pub(super) publisher: Option<Publisher>,
    /// Whether the engine needs the contents of replies, for verifying values or for counting the subscribers that a
    /// message reached.
    pub(super) reads_contents: bool,
    /// The number in the last reply, or 0 if it had none. It is only read if applied writes are counted.
    pub(super) number: u64,
    /// For each operation of the load, the rule for interpreting its replies.
    pub(super) rules: Vec<Rule>,
    /// The result of [`Engine::only_counts`], from the first request on.
    pub(super) is_counted: Option<bool>,
    pub(super) log: LogInFlight,
    /// Present if requests consist of several commands, or depend on the state of their connection in another way.
    pub(super) sequences: Option<Box<Sequences>>,
    /// With `sequences`, the operations and keys that follow the replies to the current request. They are sent after its last reply.
    pub(super) wanted: Option<Vec<(u16, u64)>>,
    /// Requests that are being written to a connection.
    pub(super) batch: Vec<Sent>,
    /// The second and further keys of the requests in `batch`, in the same order.
    pub(super) drawn: Vec<u64>,
    /// Present if the load generates requests for a cluster or for sharded servers.
    pub(super) slots: Option<Box<KeySlots>>,
    /// Where the requests in `batch` belong, if that was found when they were drawn.
    pub(super) destinations: Vec<Destination>,
    /// Present if the connections are bound to masters.
    pub(super) queues: Option<Box<Queues>>,
    /// Number of requests that were sent because of a reply, such as a `SET` after a miss.
    pub(super) follow_ups: u64,
    /// Number of requests that were sent and are not answered yet, on all connections.
    pub(super) in_flight: u64,
    /// The time since which scheduled requests have been waiting because no connection is free.
    pub(super) full_since_ns: Option<u64>,
    /// Whether a connection has become free, so that the task that sends scheduled requests (the pacer) must be told.
    pub(super) has_room: bool,
    /// Whether the schedule has ended: no more requests are scheduled, but those already scheduled are still sent.
    pub(super) ended: bool,
    /// Whether sending has ended: no more requests are sent, and only the replies to earlier requests are awaited.
    pub(super) closing: bool,
    /// Number of batches of replies that have been processed. While it stays the same, no reply has arrived.
    pub(super) batches: u64,
    /// The size of these batches.
    pub(super) reply_bytes: u64,
}

impl Engine {
    /// Processes the replies in `bytes`, which arrived on `connection` at `now_ns`. Appends follow-up requests to
    /// `out`.
    pub(super) fn handle_replies(
        &mut self,
        connection: &mut Connection,
        bytes: &[u8],
        now_ns: u64,
        out: &mut Vec<u8>,
    ) -> Result<(), LoadError> {
        self.batches += 1;
        self.reply_bytes += bytes.len() as u64;
        self.tally.begin_batch(now_ns);
        let result = match self.sequences {
            Some(_) => self.handle_replies_to_sequences(connection, bytes, now_ns, out),
            None => self.handle_single_replies(connection, bytes, now_ns, out),
        };
        if let Some(follower) = &mut self.follower {
            follower.report(now_ns);
        }
        result
    }

    #[inline(always)]
    fn handle_single_replies(
        &mut self,
        connection: &mut Connection,
        bytes: &[u8],
        now_ns: u64,
        out: &mut Vec<u8>,
    ) -> Result<(), LoadError> {
        let mut rest = bytes;
        while !rest.is_empty() {
            if self.is_counted == Some(true) {
                rest = self.count_replies(connection, rest, now_ns);
                if rest.is_empty() {
                    break;
                }
            }
            let (pushed, _) = connection.scanner.skip_pushes(rest)?;
            rest = rest.get(pushed..).unwrap_or_default();
            let step = if self.reads_contents {
                self.look(connection, rest)?
            } else {
                connection.scanner.next(rest)?
            };
            match step {
                Step::Reply(used, reply) => {
                    let (line, behind) = rest.split_at_checked(used).unwrap_or_default();
                    rest = behind;
                    if self.known.applied_writes.is_some() {
                        self.number = integer(line).unwrap_or(0);
                    }
                    let sent = connection
                        .pending
                        .pop_front()
                        .ok_or(LoadError::UnexpectedReply)?;
                    let reply = (reply, line);
                    match connection.purposes.pop_front() {
                        None => self.count(connection, sent, reply, now_ns, out),
                        Some(why) => self.count_logged(connection, (sent, why), reply, now_ns, out),
                    }
                }
                Step::More(used) => {
                    connection.keep(rest.get(used..).unwrap_or_default());
                    break;
                }
            }
        }
        self.tally.end_batch();
        Ok(())
    }

    /// Scans the next reply in `bytes` including its contents, for verifying a value or for counting subscribers.
    fn look(&mut self, connection: &mut Connection, bytes: &[u8]) -> Result<Step, LoadError> {
        let Connection {
            scanner, verifier, ..
        } = connection;
        let step = scanner.next_with_contents(bytes, &mut |piece| verifier.push(piece))?;
        if let (Some(publisher), Step::Reply(used, _)) = (&mut self.publisher, step) {
            publisher.hear(bytes.get(..used).unwrap_or_default());
        }
        Ok(step)
    }

    /// Appends scheduled requests to `out`, as many as fit into the pipeline of `connection`, but at most `limit`.
    #[inline]
    pub(super) fn fill_pipeline(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        if self.sequences.is_some() {
            return self.fill_pipeline_with_sequences(connection, limit, now_ns, out);
        }
        let free = self
            .pipeline
            .saturating_sub(connection.pending.len())
            .min(limit);
        if self.is_counted.is_none() {
            self.is_counted = Some(self.only_counts());
        }
        if self.is_counted == Some(true) {
            return self.send_counted(connection, free, now_ns, out);
        }
        match self.schedule.replay().map(|replay| replay.is_log()) {
            Some(true) => return self.fill_pipeline_from_log(connection, free, now_ns, out),
            Some(false) => return self.fill_pipeline_from_trace(connection, free, now_ns, out),
            None => {}
        }
        self.next_batch(connection, free, now_ns);
        self.issue_batch(connection, out);
    }

    /// See [`super::virtual_clock::Round`].
    #[inline]
    pub(super) fn sends_in_rounds(&self) -> bool {
        self.time.is_some() && !self.schedule.is_open_loop()
    }

    /// Puts up to `limit` scheduled requests for `connection` into `batch`, with their operations and keys.
    #[inline]
    fn next_batch(&mut self, connection: &Connection, limit: usize, now_ns: u64) {
        if let Some(binding) = &connection.binding {
            return self.take_batch_for(binding, limit, now_ns);
        }
        self.take_batch(limit, now_ns);
        self.draw_batch();
    }

    /// Moves up to `limit` scheduled requests from the schedule into `batch`. A batch is processed in separate loops
    /// for each step, so that the CPU can overlap the cache misses of different requests.
    #[inline]
    fn take_batch(&mut self, limit: usize, now_ns: u64) {
        self.batch.clear();
        if !self.closing
            && let Some(taken) = self.schedule.take_at_once(limit as u64, now_ns)
        {
            let sent = Sent {
                key: 0,
                due_ns: now_ns,
                sent_ns: now_ns,
                operation: 0,
            };
            return self.batch.resize(taken as usize, sent);
        }
        while self.batch.len() < limit
            && let Some(due_ns) = self.take(now_ns)
        {
            self.batch.push(Sent {
                key: 0,
                due_ns,
                sent_ns: now_ns,
                operation: 0,
            });
        }
    }

    /// Draws the operation and the keys of each request in the batch.
    #[inline]
    fn draw_batch(&mut self) {
        let source = &mut self.source;
        if let Some(classes) = &mut source.classes {
            for sent in &mut self.batch {
                (sent.operation, sent.key) = classes.draw(&mut source.stream);
            }
            return;
        }
        if let Some(cycle) = &mut source.cycle
            && self.is_counted == Some(true)
            && self.rules.iter().all(|rule| rule.further_keys == 0)
        {
            let places = self.batch.iter_mut();
            return cycle.draw_all(places.map(|sent| (&mut sent.operation, &mut sent.key)));
        }
        if source.cycle.is_some() || !source.by_key.is_empty() {
            for sent in &mut self.batch {
                (sent.operation, sent.key) = source.request(&self.rules);
                if let Some(rule) = self.rules.get(usize::from(sent.operation)) {
                    for _ in 0..rule.further_keys {
                        self.drawn.push(source.further_key(*rule));
                    }
                }
            }
            return;
        }
        for sent in &mut self.batch {
            sent.operation = source.operations.draw(&mut source.stream);
            let Some(rule) = self.rules.get(usize::from(sent.operation)) else {
                return;
            };
            sent.key = source.key(*rule);
            for _ in 0..rule.further_keys {
                self.drawn.push(source.draw(*rule));
            }
        }
    }

    /// Encodes the requests of the batch and appends them to `out`, from where they are sent on `connection`.
    #[inline]
    fn issue_batch(&mut self, connection: &mut Connection, out: &mut Vec<u8>) {
        let batch = std::mem::take(&mut self.batch);
        let mut drawn = std::mem::take(&mut self.drawn);
        let mut left = drawn.as_slice();
        for sent in &batch {
            let others = take_further(&self.rules, sent, &mut left);
            // The numbers for `{draw}` are not keys of the request, so its reply says nothing about them.
            if self.rule(sent.operation).is_some_and(|rule| rule.keys > 1) {
                connection.further_keys.extend(others);
            }
            self.tell_time(sent.due_ns, out);
            self.issue(connection, *sent, others, out);
            if let Some(publisher) = &mut self.publisher {
                publisher.stamp(&mut connection.publication, *sent, out);
            }
        }
        drawn.clear();
        (self.batch, self.drawn) = (batch, drawn);
    }

    /// Sets the clock of the server for a request that is scheduled at `due_ns`, if that clock is virtual.
    #[inline]
    fn tell_time(&mut self, due_ns: u64, out: &mut Vec<u8>) {
        if let Some(time) = &mut self.time {
            match self.schedule.since_began_ns(due_ns) {
                Some(since_ns) => time.pass_to(since_ns, out),
                None => time.pass(out),
            }
            self.tally.seconds.send_at(time.told_ms(), self.in_flight);
        }
    }

    /// Appends up to `limit` scheduled requests of a trace to `out`.
    fn fill_pipeline_from_trace(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        for _ in 0..limit {
            let Some(due_ns) = self.take(now_ns) else {
                return;
            };
            self.issue_recorded(connection, due_ns, now_ns, out);
        }
    }

    #[inline]
    fn rule(&self, operation: u16) -> Option<Rule> {
        self.rules.get(usize::from(operation)).copied()
    }

    /// Counts the pending requests of a lost or closed connection as errors. Requests that are at least `timed_out_ns`
    /// old count as timeouts, the others as disconnected.
    pub(super) fn fail_pending(&mut self, connection: &Connection, timed_out_ns: u64, now_ns: u64) {
        self.tally.begin_batch(now_ns);
        self.release_lost(connection);
        for sent in connection.pending_requests() {
            self.tally.unanswered(*sent, now_ns);
            if self.rule(sent.operation).is_some_and(|rule| rule.inserts) {
                self.source.settle(sent.key);
            }
            let has_timed_out = now_ns.saturating_sub(sent.sent_ns) >= timed_out_ns;
            self.tally
                .error(if has_timed_out { TIMEOUT } else { DISCONNECTED });
        }
        self.mark_uncertain(connection);
        self.tally.end_batch();
        self.in_flight -= connection.pending.len() as u64;
    }

    /// Marks the writes that were pending on a connection as uncertain: the server may have executed them.
    pub(super) fn mark_uncertain(&mut self, connection: &Connection) {
        if self.known.acked_writes.is_none() {
            return;
        }
        if let (Some(recorder), Some(journal)) = (&self.recorder, self.known.journal()) {
            for request in &connection.writes {
                recorder.enter(request, None, journal);
            }
        }
        let mut further_keys = connection.further_keys.iter().copied();
        for sent in &connection.pending {
            let Some(rule) = self.rule(sent.operation) else {
                continue;
            };
            self.mark(rule, sent.key, sent.sent_ns, None);
            for key in further_keys
                .by_ref()
                .take(rule.keys.saturating_sub(1) as usize)
            {
                self.mark(rule, key, sent.sent_ns, None);
            }
        }
    }

    /// Whether the load has ended and all requests that were sent have been answered.
    #[inline]
    pub(super) fn is_done(&mut self) -> bool {
        self.in_flight == 0 && (self.closing || self.schedule.is_spent() || self.has_run_out())
    }

    /// Stops sending the requests that still wait for a free connection. Returns false if there are none.
    pub(super) fn stop_sending(&mut self) -> bool {
        let has_more = !self.closing && !self.has_run_out();
        self.closing = true;
        has_more
    }

    fn has_run_out(&mut self) -> bool {
        self.ended && self.schedule.owed(u64::MAX) == 0
    }

    #[inline]
    fn take(&mut self, now_ns: u64) -> Option<u64> {
        if self.closing {
            return None;
        }
        let due_ns = self.schedule.take(now_ns);
        match due_ns {
            Some(due_ns) => self.tally.sent(due_ns, self.full_since_ns, now_ns),
            None => self.note_room(),
        }
        due_ns
    }

    /// Records that no request waits for a free connection.
    #[inline]
    fn note_room(&mut self) {
        self.has_room |= self.full_since_ns.take().is_some();
    }

    /// Records that requests are waiting for a free connection at `now_ns`.
    pub(super) fn note_backlog(&mut self, now_ns: u64) {
        self.full_since_ns.get_or_insert(now_ns);
    }

    #[inline]
    fn issue(
        &mut self,
        connection: &mut Connection,
        sent: Sent,
        others: &[u64],
        out: &mut Vec<u8>,
    ) {
        let keys = RequestKeys {
            first: sent.key,
            others,
            version: match self.known.acked_writes {
                Some(_) => acked_writes::version(sent.sent_ns),
                None => 0,
            },
        };
        let (source, start) = (&mut self.source, out.len());
        source
            .encoder
            .append(sent.operation, keys, &mut source.numbers, out);
        if let Some(follower) = &mut self.follower {
            follower.send(asked(sent), others, out.get(start..).unwrap_or_default());
        }
        if let Some(recorder) = &mut self.recorder {
            // Redirections can change the order of requests that are no sequence.
            let in_order = self.wanted.is_some();
            let bytes = out.get_mut(start..).unwrap_or_default();
            recorder.send((sent, others), bytes, &mut connection.writes, in_order);
        }
        self.note(connection, sent);
    }

    /// Adds a request to those that wait for a reply on `connection`.
    #[inline]
    fn note(&mut self, connection: &mut Connection, sent: Sent) {
        connection.pending.push_back(sent);
        self.in_flight += 1;
    }

    /// Encodes the next request of a trace and appends it to `out`.
    fn issue_recorded(
        &mut self,
        connection: &mut Connection,
        due_ns: u64,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        let replay = self.schedule.replay();
        if let (Some(time), Some(replay)) = (&mut self.time, &replay)
            && let Some(at_ns) = replay.recorded_ns()
        {
            time.pass_to(at_ns, out);
            self.tally.seconds.send_at(time.told_ms(), self.in_flight);
        }
        let size = replay.as_ref().map_or(0, |replay| replay.next_size());
        if let Some(operation) = replay.and_then(|replay| replay.append(&mut connection.asked, out))
        {
            let sent = Sent {
                key: RECORDED_KEY - u64::from(size),
                due_ns,
                sent_ns: now_ns,
                operation,
            };
            self.note(connection, sent);
        }
    }

    #[inline]
    fn count(
        &mut self,
        connection: &mut Connection,
        sent: Sent,
        (reply, line): (Reply, &[u8]),
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        self.in_flight -= 1;
        self.tally.begin_reply();
        self.tally.answered(sent.operation);
        self.tally.count_if_empty(sent.operation, reply);
        self.tally
            .record_latency(sent.operation, sent.due_ns, sent.sent_ns, now_ns);
        let Some(rule) = self.rule(sent.operation) else {
            return;
        };
        if rule.follow.is_some()
            && let Some(replay) = self.schedule.replay()
        {
            replay.take_oldest_read(&mut connection.asked);
        }
        if rule.inserts {
            self.source.settle(sent.key);
        }
        if self.recorder.is_some() {
            self.enter_write(connection, sent, Some((reply, line)), now_ns);
        }
        if self.verifies {
            let seal = connection.verifier.finish(sent.key);
            if rule.reads_value && reply == Reply::Value {
                self.tally.verified(seal);
            }
        }
        if reply == Reply::Error {
            self.tally.refused(&connection.scanner);
            self.record_rejected_write(connection, rule, sent, now_ns);
        } else if rule.is_plain {
            self.learn(rule, sent, is_absent(rule, reply), now_ns);
            self.follow_up(
                connection,
                rule,
                sent.key,
                is_absent(rule, reply),
                now_ns,
                out,
            );
        } else {
            let scanner = &connection.scanner;
            let absent = match rule.lookups {
                Some(lookups) => self.count_lookups(
                    lookups,
                    sent,
                    Answer {
                        reply,
                        line,
                        scanner,
                    },
                ),
                None => is_absent(rule, reply),
            };
            self.learn_many(connection, rule, (sent, absent), now_ns, out);
        }
    }

    /// Enters the oldest request into the journal, if it is a write. Without an `answer`, its transaction was aborted.
    #[inline(never)]
    fn enter_write(
        &mut self,
        connection: &mut Connection,
        sent: Sent,
        answer: Option<(Reply, &[u8])>,
        now_ns: u64,
    ) {
        if connection
            .writes
            .front()
            .is_some_and(|one| one.operation == sent.operation)
            && let Some(request) = connection.writes.pop_front()
            && let (Some(recorder), Some(journal)) = (&mut self.recorder, self.known.journal())
        {
            if let Some((reply, line)) = answer {
                let (integer, elements) = (integer(line), connection.scanner.tally().0);
                let outcome = (reply != Reply::Error).then_some(Outcome {
                    reply,
                    integer,
                    elements,
                    now_ns,
                });
                recorder.enter(&request, outcome, journal);
            }
            recorder.recycle(request);
        }
    }

    /// Counts the hits and misses of a request that looks up `keys` keys. Returns whether the reply is that for a missing key.
    fn count_lookups(
        &mut self,
        (lookup, keys): (Lookup, u64),
        sent: Sent,
        answer: Answer<'_>,
    ) -> bool {
        let (is_empty, missing_fields) = (answer.is_empty(lookup), answer.missing_fields(lookup));
        let hits = match answer.found(lookup) {
            Found::Count(hits) => hits.min(keys),
            Found::None => 0,
            Found::All | Found::NotNil => {
                self.tally.fields.missing += missing_fields;
                keys
            }
            Found::Unknown => {
                self.tally.unclear(sent.key, missing_fields);
                if is_empty { 0 } else { keys }
            }
        };
        self.tally
            .reads(hits * lookup.times(), (keys - hits) * lookup.times());
        is_empty
    }

    /// Processes what the reply to a request says about one of its keys: counts a hit or a miss, and records the access
    /// or the deletion.
    #[inline]
    fn learn(&mut self, rule: Rule, sent: Sent, absent: bool, now_ns: u64) {
        let key = sent.key;
        self.mark(rule, key, sent.sent_ns, Some(now_ns));
        if rule.effect.may_miss() && rule.lookups.is_none() {
            self.tally.read(!absent);
        }
        if let Some(follower) = &mut self.follower {
            follower.hear(
                asked(sent),
                if absent { Heard::Absent } else { Heard::Found },
            );
        }
        if rule.weighs {
            self.weigh(key, absent);
        }
        match rule.effect {
            Effect::Read | Effect::Search | Effect::ReadMany if !absent => {
                self.record_access(rule, key, now_ns, false);
            }
            Effect::Write => self.record_access(rule, key, now_ns, true),
            Effect::Alter if !absent => self.record_access(rule, key, now_ns, true),
            Effect::Delete if !absent => self.record_deletion(rule, key, now_ns),
            _ => {}
        }
    }

    /// Adds the size of the value of `key` to the bytes of hits or misses.
    fn weigh(&mut self, key: u64, absent: bool) {
        let bytes = match u32::try_from(RECORDED_KEY - key) {
            Ok(recorded) => u64::from(recorded),
            Err(_) => self.source.encoder.value_bytes(key),
        };
        let sums = &mut self.tally.totals.value_bytes;
        *(if absent {
            &mut sums.misses
        } else {
            &mut sums.hits
        }) += bytes;
    }

    /// Processes the reply to a request with several keys, to an operation with its own key space, or to a published
    /// message.
    fn learn_many(
        &mut self,
        connection: &mut Connection,
        rule: Rule,
        (sent, is_absent): (Sent, bool),
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        if let Some(publisher) = &self.publisher {
            self.tally.published(sent.key, publisher.reached());
        }
        for place in 0..rule.keys {
            let Some(key) = further(connection, place, sent.key) else {
                return;
            };
            let absent =
                is_absent || rule.effect == Effect::ReadMany && connection.scanner.is_nil(place);
            if rule.effect.may_miss() || rule.lookups.is_some() {
                self.tally.read_of(key, !absent);
            }
            self.learn(rule, Sent { key, ..sent }, absent, now_ns);
            self.follow_up(connection, rule, key, absent, now_ns, out);
        }
    }

    /// Sends the request that follows a reply, if there is one, such as a `SET` after a miss. Its scheduled time is the
    /// arrival of the reply.
    #[inline]
    fn follow_up(
        &mut self,
        connection: &mut Connection,
        rule: Rule,
        key: u64,
        absent: bool,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        let Some(operation) = rule.follower(absent).filter(|_| !self.closing) else {
            return;
        };
        if let Some(wanted) = &mut self.wanted {
            return wanted.push((operation, key));
        }
        self.follow_ups += 1;
        self.tally.sent(now_ns, None, now_ns);
        let sent = Sent {
            key,
            due_ns: now_ns,
            sent_ns: now_ns,
            operation,
        };
        match self.schedule.replay() {
            Some(replay) => {
                replay.append_follower(out);
                self.note(connection, sent);
            }
            None => self.issue(connection, sent, &[], out),
        }
    }

    #[inline]
    fn record_access(&mut self, rule: Rule, key: u64, now_ns: u64, written: bool) {
        if let Some(accesses) = &mut self.known.accesses
            && rule.is_remembered
        {
            accesses.record_access(key, now_ns, written);
        }
    }

    /// Updates the expected value of a key for a write that was sent at `sent_ns` and, if successful, acknowledged at
    /// `acked_ns`.
    #[inline]
    fn mark(&mut self, rule: Rule, key: u64, sent_ns: u64, acked_ns: Option<u64>) {
        let Some(acked_writes) = &mut self.known.acked_writes else {
            return;
        };
        match (rule.mark, acked_ns) {
            (WriteEffect::Nothing, _) => {}
            (WriteEffect::Keeps, Some(acked_ns)) => acked_writes.keep(key, sent_ns, acked_ns),
            (WriteEffect::Keeps, None) => acked_writes.mark_uncertain(key, sent_ns),
            (WriteEffect::Spoils, _) => self.known.exclude(key),
            (WriteEffect::Counts(kind), _) => {
                let reply = acked_ns.and(Some(self.number));
                self.known.record_counted(key, kind, reply);
            }
        }
    }

    /// Records for each key of a request that the server rejected the request with an error.
    fn record_rejected_write(
        &mut self,
        connection: &mut Connection,
        rule: Rule,
        sent: Sent,
        now_ns: u64,
    ) {
        for place in 0..rule.keys {
            let Some(key) = further(connection, place, sent.key) else {
                return;
            };
            self.mark(rule, key, sent.sent_ns, None);
            if let Some(follower) = &mut self.follower {
                follower.hear(asked(Sent { key, ..sent }), Heard::Error);
            }
            if let Some(accesses) = &mut self.known.accesses
                && rule.effect == Effect::Write
                && rule.is_remembered
            {
                accesses.record_rejected_write(key, now_ns);
            }
        }
    }

    fn record_deletion(&mut self, rule: Rule, key: u64, now_ns: u64) {
        if let Some(accesses) = &mut self.known.accesses
            && rule.is_remembered
        {
            accesses.record_deletion(key, now_ns);
        }
    }
}

/// Returns the key at position `place` in the request that is being answered. The first key is given as `first`. The
/// others are taken from the queue of the connection.
fn further(connection: &mut Connection, place: u32, first: u64) -> Option<u64> {
    if place == 0 {
        Some(first)
    } else {
        connection.further_keys.pop_front()
    }
}

/// Removes the further keys of `sent` from the start of `drawn`, and returns them.
#[inline]
fn take_further<'a>(rules: &[Rule], sent: &Sent, drawn: &mut &'a [u64]) -> &'a [u64] {
    if drawn.is_empty() {
        return &[];
    }
    let count = rules
        .get(usize::from(sent.operation))
        .map_or(0, |rule| rule.further_keys);
    drawn.split_off(..count as usize).unwrap_or_default()
}

fn asked(sent: Sent) -> Asked {
    Asked {
        operation: sent.operation,
        key: sent.key,
        sent_ns: sent.sent_ns,
    }
}
