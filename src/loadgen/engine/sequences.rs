//! Requests that depend on their connection: commands that are sent together, transactions, cursors, follow-ups such as WAIT that must
//! reach the same cluster node, and connections that are replaced after some requests.
//!
//! Loads without these never get here. The replies are counted by the same code as all others. For that, the array with which EXEC
//! answers is taken apart, and each element counts as the reply to its command.

use std::collections::VecDeque;

use super::Engine;
use super::reply_value;
use super::sequence_rules::{self, Link};
use super::set_aside::{put_front, take_front};
use crate::cluster::Route;
use crate::connection::{Connection, Sent};
use crate::error::LoadError;
use crate::lookups::integer;
use crate::resp::scan::{Malformed, Reply, Step, elements, head};
use cachebench_model::plan::reply_check::ReplyCheck;
use cachebench_model::plan::{Operation, PhaseOptions, TransactionCommand};
use cachebench_traffic::phase::batches;
use cachebench_traffic::phase::encode::RequestKeys;
use cachebench_traffic::phase::reply_rules::Rule;
use cachebench_traffic::phase::scripts::WholeScript;

/// The state of the sequences on all connections of a worker.
#[derive(Debug)]
pub(crate) struct Sequences {
    links: Vec<Link>,
    reconnect_every: u64,
    /// For each operation, the iterations that wait for their next call.
    iterations: Vec<VecDeque<Iteration>>,
    /// Emptied lists of keys, which are used again so that requests need no allocation.
    spare_keys: Vec<Vec<u64>>,
    /// For each operation with EVALSHA, its script, and whether it has been sent.
    scripts: Vec<Option<(WholeScript, bool)>>,
    checks: Vec<ReplyCheck>,
}

/// An iteration of a command such as SCAN.
#[derive(Debug, Clone, Copy, Default)]
struct Iteration {
    key: u64,
    cursor: u64,
    calls: u64,
    /// The cluster node to which the cursor belongs.
    node: Option<usize>,
}

/// The requests of one connection that are not finished.
#[derive(Debug, Default)]
pub(crate) struct OpenRequests {
    /// The keys of each sequence whose last reply is missing, oldest first.
    sequences: VecDeque<Vec<u64>>,
    /// For each pending command with a cursor, the number of earlier calls in its iteration.
    calls: VecDeque<u64>,
    /// The round of each pending command that may have to be sent again.
    rounds: VecDeque<Round>,
    /// The value of the current reply, if it is counted or checked.
    value: String,
    /// What is counted in place of that value, if replies can hold data of other applications.
    reduced_value: String,
    /// Follow-ups that wait until no keys are watched.
    waiting: VecDeque<Next>,
    /// Whether a request has sent WATCH, but not yet EXEC. Any other EXEC would end its watch, so no other request is sent.
    is_watching: bool,
    /// Number of scheduled requests that were sent on this connection.
    sent: u64,
    /// After MULTI, the number of commands that the server has queued. They stay pending until EXEC is answered.
    queued: Option<usize>,
    /// Number of elements that are missing in the reply to EXEC.
    results: usize,
    /// Whether the scanner is in the middle of a reply.
    is_within_reply: bool,
    /// The cursor in the current reply.
    cursor: u64,
    /// The cluster node that sent the last reply.
    node: Option<usize>,
    /// Whether a command of the oldest sequence got an error.
    has_failed: bool,
}

/// The entries of a sequence that was [set aside](super::set_aside).
#[derive(Debug)]
pub(super) struct AsideSequence {
    keys: Vec<u64>,
    calls: Vec<u64>,
    rounds: Vec<Round>,
    progress: Progress,
}

/// Whether one of the answered commands of a sequence got an error.
#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    has_failed: bool,
}

impl OpenRequests {
    /// Removes the oldest sequence, whose first pending command is of the operation `first`. Also returns its number of pending
    /// commands. A client that watches keys must stay with its transaction.
    pub(super) fn take_oldest(
        &mut self,
        sequences: &Sequences,
        first: u16,
    ) -> Option<(usize, AsideSequence)> {
        if self.is_watching {
            return None;
        }
        let joined = |link: &Link| Some(sequences.link(link.joined?));
        let links: Vec<Link> = std::iter::successors(Some(sequences.link(first)), joined).collect();
        let calls = links.iter().filter(|link| link.calls.is_some()).count();
        let rounds = links.iter().filter(|link| link.has_rounds()).count();
        let sequence = AsideSequence {
            keys: self.sequences.pop_front()?,
            calls: take_front(&mut self.calls, calls).collect(),
            rounds: take_front(&mut self.rounds, rounds).collect(),
            progress: Progress {
                has_failed: std::mem::take(&mut self.has_failed),
            },
        };
        Some((links.len(), sequence))
    }

    /// Makes `sequence` the oldest one. Returns the progress of the one that it has displaced.
    pub(super) fn put_back(&mut self, sequence: AsideSequence) -> Progress {
        self.sequences.push_front(sequence.keys);
        put_front(&mut self.calls, sequence.calls);
        put_front(&mut self.rounds, sequence.rounds);
        Progress {
            has_failed: std::mem::replace(&mut self.has_failed, sequence.progress.has_failed),
        }
    }

    pub(super) fn resume(&mut self, progress: Progress) {
        self.has_failed = progress.has_failed;
    }
}

/// Which of its round trips a command is in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Round {
    First,
    /// The batch of a large collection that begins with this element.
    From(u64),
    /// The call of a script that the server did not know.
    WholeScript,
}

/// A sequence that is about to be sent.
#[derive(Debug)]
struct Next {
    operation: u16,
    round: Round,
    keys: Vec<u64>,
    due_ns: u64,
    /// The cluster node that answered the request before it.
    node: Option<usize>,
}

impl Sequences {
    /// Returns `None` if a load with these `operations` and `options` needs no sequences. Otherwise adapts its `rules`.
    pub(crate) fn new(
        operations: &[Operation],
        options: &PhaseOptions,
        is_cluster: bool,
        rules: &mut [Rule],
    ) -> Option<Box<Self>> {
        let mut followers = operations
            .iter()
            .filter_map(|one| operations.get(one.follow?.operation));
        let has_followers = operations
            .iter()
            .any(|operation| operation.follow.is_some());
        let is_needed = options.reconnect_every.is_some()
            || !options.commands.is_empty()
            || operations
                .iter()
                .any(|operation| operation.draws() > 0 && (has_followers || operation.keys() > 1))
            || is_cluster && !followers.all(sequence_rules::has_keys);
        is_needed.then(|| {
            // Each command of a sequence draws its own numbers when it is sent.
            rules
                .iter_mut()
                .for_each(|rule| rule.further_keys = rule.keys.saturating_sub(1));
            Box::new(Self {
                links: sequence_rules::links(operations, options, rules),
                reconnect_every: options.reconnect_every.unwrap_or(u64::MAX),
                iterations: vec![VecDeque::new(); operations.len()],
                spare_keys: Vec::new(),
                scripts: operations
                    .iter()
                    .enumerate()
                    .map(|(index, one)| {
                        options
                            .command(index)
                            .handling
                            .by_sha
                            .then(|| (WholeScript::of(one), false))
                    })
                    .collect(),
                checks: options.checks.clone(),
            })
        })
    }

    fn link(&self, operation: u16) -> Link {
        self.links
            .get(usize::from(operation))
            .copied()
            .unwrap_or_default()
    }
}

/// One pass over a connection, during which its open requests and the sequences are taken out of their owners.
struct Turn<'a> {
    engine: &'a mut Engine,
    sequences: &'a mut Sequences,
    connection: &'a mut Connection,
    open: &'a mut OpenRequests,
    now_ns: u64,
    out: &'a mut Vec<u8>,
}

impl Engine {
    #[inline(never)]
    pub(super) fn fill_pipeline_with_sequences(
        &mut self,
        connection: &mut Connection,
        limit: usize,
        now_ns: u64,
        out: &mut Vec<u8>,
    ) {
        self.in_turn(connection, now_ns, out, |turn| turn.fill(limit));
    }

    #[inline(never)]
    pub(super) fn handle_replies_to_sequences(
        &mut self,
        connection: &mut Connection,
        bytes: &[u8],
        now_ns: u64,
        out: &mut Vec<u8>,
    ) -> Result<(), LoadError> {
        let result = self.in_turn(connection, now_ns, out, |turn| turn.read(bytes));
        self.tally.end_batch();
        result.unwrap_or(Ok(()))
    }

    /// Whether `connection` has had all its requests, and a new one is needed for further requests.
    pub(crate) fn is_used_up(&mut self, connection: &Connection) -> bool {
        let (Some(sequences), Some(open)) = (&self.sequences, &connection.open) else {
            return false;
        };
        open.sent >= sequences.reconnect_every
            && connection.is_idle()
            && !(self.closing || self.schedule.is_spent() || self.has_run_out())
    }

    fn in_turn<T>(
        &mut self,
        connection: &mut Connection,
        now_ns: u64,
        out: &mut Vec<u8>,
        act: impl FnOnce(&mut Turn<'_>) -> T,
    ) -> Option<T> {
        let mut sequences = self.sequences.take()?;
        let mut open = connection.open.take().unwrap_or_else(|| {
            if let Some(cluster) = connection.cluster() {
                cluster.remember_nodes();
            }
            Box::default()
        });
        let result = act(&mut Turn {
            engine: self,
            sequences: &mut sequences,
            connection,
            open: &mut open,
            now_ns,
            out,
        });
        (self.sequences, connection.open) = (Some(sequences), Some(open));
        Some(result)
    }
}

impl Turn<'_> {
    /// Sends up to `limit` scheduled requests, as far as the connection has room.
    fn fill(&mut self, limit: usize) {
        for _ in 0..limit {
            let has_room = self.open.sequences.len() < self.engine.pipeline
                && self.open.sent < self.sequences.reconnect_every;
            if !has_room || self.open.is_watching {
                return;
            }
            self.engine.next_batch(self.connection, 1, self.now_ns);
            let Some(Sent {
                operation,
                key,
                due_ns,
                ..
            }) = self.engine.batch.pop()
            else {
                return;
            };
            self.open.sent += 1;
            let mut known = std::mem::take(&mut self.engine.drawn);
            known.insert(0, key);
            let keys = self.keys(operation, &known);
            known.clear();
            self.engine.drawn = known;
            self.engine.tell_time(due_ns, self.out);
            self.send(Next {
                operation,
                round: Round::First,
                keys,
                due_ns,
                node: None,
            });
        }
    }

    /// Returns the keys for `operation` and its followers: `known`, and as many new ones as are missing.
    fn keys(&mut self, operation: u16, known: &[u64]) -> Vec<u64> {
        let mut keys = self.sequences.spare_keys.pop().unwrap_or_default();
        keys.extend_from_slice(known);
        if let Some(rule) = self.engine.rule(operation) {
            let missing = known.len()..self.sequences.link(operation).keys_needed;
            keys.extend(missing.map(|_| self.engine.source.further_key(rule)));
        }
        keys
    }

    /// Sends the commands of a sequence.
    fn send(&mut self, next: Next) {
        let mut route = next.node.map(Route::Node);
        let (mut operation, mut is_queued) = (next.operation, false);
        loop {
            let link = self.sequences.link(operation);
            let key = next.keys.get(link.key).copied().unwrap_or_default();
            let iteration = link.calls.map(|_| self.iteration(operation, key));
            if let (Some(iteration), false) = (iteration, link.has_keys) {
                route = iteration.node.map(Route::Node).or(Some(Route::NextMaster));
            }
            if !is_queued {
                self.route(link, route);
            }
            is_queued = match link.command {
                Some(TransactionCommand::Multi) => true,
                Some(TransactionCommand::Exec | TransactionCommand::Discard) => false,
                _ => is_queued,
            };
            let sent = Sent {
                key,
                due_ns: next.due_ns,
                sent_ns: self.now_ns,
                operation,
            };
            if link.handling.elements.is_some() {
                self.issue_batch(sent, next.round);
            } else {
                let start = self.out.len();
                self.issue(sent, &next.keys, iteration);
                self.load_script(operation, next.round, start);
            }
            self.open.is_watching = link.watches;
            let Some(joined) = link.joined else {
                return self.open.sequences.push_back(next.keys);
            };
            self.engine.follow_ups += 1;
            (operation, route) = (joined, Some(Route::Previous));
        }
    }

    /// Tells a cluster connection where the next command belongs, if its key does not say that.
    fn route(&mut self, link: Link, route: Option<Route>) {
        if self.connection.cluster().is_none() {
            return;
        }
        if let Some(route) = route.filter(|_| !link.has_keys) {
            route.append(self.out);
        }
        match link.command {
            Some(TransactionCommand::Multi) => {
                Route::Together(link.transaction_length).append(self.out)
            }
            // A read of watched keys must not go to a replica, which may have an older value.
            _ if link.watches => Route::Together(1).append(self.out),
            _ => {}
        }
    }

    /// Continues an iteration of `operation`, or begins one for `key` if none is waiting.
    fn iteration(&mut self, operation: u16, key: u64) -> Iteration {
        let waiting = self.sequences.iterations.get_mut(usize::from(operation));
        waiting.and_then(VecDeque::pop_front).unwrap_or(Iteration {
            key,
            ..Iteration::default()
        })
    }

    fn issue(&mut self, sent: Sent, keys: &[u64], iteration: Option<Iteration>) {
        let Some(Iteration {
            key, cursor, calls, ..
        }) = iteration
        else {
            let draws = self.sequences.link(sent.operation).draws;
            if let (Some(rule), 1..) = (self.engine.rule(sent.operation), draws) {
                let mut numbers = self.sequences.spare_keys.pop().unwrap_or_default();
                numbers.extend((0..draws).map(|_| self.engine.source.further_key(rule)));
                self.engine.issue(self.connection, sent, &numbers, self.out);
                numbers.clear();
                return self.sequences.spare_keys.push(numbers);
            }
            let count = self.engine.rule(sent.operation).map_or(1, |rule| rule.keys);
            let others = keys.get(1..count as usize).unwrap_or_default();
            self.connection.further_keys.extend(others);
            return self.engine.issue(self.connection, sent, others, self.out);
        };
        let (keys, source) = (
            RequestKeys {
                first: key,
                others: &[cursor],
                version: 0,
            },
            &mut self.engine.source,
        );
        source
            .encoder
            .append(sent.operation, keys, &mut source.numbers, self.out);
        self.open.calls.push_back(calls);
        self.engine.note(self.connection, Sent { key, ..sent });
    }

    fn issue_batch(&mut self, sent: Sent, round: Round) {
        let first = match round {
            Round::From(first) => first,
            Round::First | Round::WholeScript => 0,
        };
        self.open.rounds.push_back(Round::From(first));
        self.engine.issue(self.connection, sent, &[first], self.out);
    }

    /// Gives the EVALSHA at `start` the text of its script, if the server cannot know it.
    fn load_script(&mut self, operation: u16, round: Round, start: usize) {
        if let Some(Some((script, is_sent))) =
            self.sequences.scripts.get_mut(usize::from(operation))
        {
            if !std::mem::replace(is_sent, true) || round == Round::WholeScript {
                script.replace_sha(self.out, start);
            }
            self.open.rounds.push_back(round);
        }
    }

    /// The round that must follow this reply to the oldest pending command.
    fn next_round(&mut self, link: Link, reply: Reply) -> Option<Round> {
        if !link.has_rounds() {
            return None;
        }
        match (self.open.rounds.pop_front()?, reply) {
            (Round::First, Reply::Error) => {
                (self.connection.scanner.word() == b"NOSCRIPT").then_some(Round::WholeScript)
            }
            (Round::From(first), _) if reply != Reply::Error && !self.engine.closing => {
                let elements = link.handling.elements?;
                let next = batches::from(first, elements).end;
                (next < elements.into()).then_some(Round::From(next))
            }
            _ => None,
        }
    }

    /// Sends the command of the oldest sequence again. What follows it waits for its last round.
    fn repeat(&mut self, operation: u16, round: Round, due_ns: u64) {
        self.engine.wanted.iter_mut().for_each(Vec::clear);
        let keys = self.open.sequences.pop_front().unwrap_or_default();
        self.open.waiting.push_back(Next {
            operation,
            round,
            keys,
            due_ns,
            node: self.open.node,
        });
        self.send_waiting();
    }

    /// As in client libraries, NOSCRIPT is no error of the request, but adds to its latency.
    fn retry_script(&mut self, sent: Sent) {
        self.engine.in_flight -= 1;
        self.engine
            .enter_write(self.connection, sent, None, self.now_ns);
        for _ in 1..self.engine.rule(sent.operation).map_or(1, |rule| rule.keys) {
            self.connection.further_keys.pop_front();
        }
        self.repeat(sent.operation, Round::WholeScript, sent.due_ns);
    }

    fn count_value(&mut self, link: Link, reply: Reply) {
        let counted = if self.engine.tally.has_private_replies {
            &self.open.reduced_value
        } else {
            &self.open.value
        };
        let Some(replies) = self.engine.tally.replies(link.last) else {
            return;
        };
        if link.handling.counts_replies {
            replies.count(counted, 1);
        }
        if let Some(check) = link
            .handling
            .check
            .and_then(|index| self.sequences.checks.get(usize::from(index)))
        {
            replies.check(reply != Reply::Error && check.passes(self.open.value.as_bytes()));
        }
    }

    /// Processes the replies in `bytes`.
    fn read(&mut self, mut bytes: &[u8]) -> Result<(), LoadError> {
        loop {
            let (pushed, has_reply) = self.connection.scanner.skip_pushes(bytes)?;
            bytes = bytes.get(pushed..).unwrap_or_default();
            if !has_reply {
                break;
            }
            let sent = self.connection.pending.get(self.open.queued.unwrap_or(0));
            let link = self
                .sequences
                .link(sent.ok_or(LoadError::UnexpectedReply)?.operation);
            if !self.open.is_within_reply {
                match self.begin_reply(link, bytes)? {
                    None => break,
                    Some(0) => {}
                    Some(used) => {
                        bytes = bytes.get(used..).unwrap_or_default();
                        continue;
                    }
                }
            }
            let step = match self.engine.reads_contents {
                true => self.engine.look(self.connection, bytes)?,
                false => self.connection.scanner.next(bytes)?,
            };
            let (Step::Reply(used, _) | Step::More(used)) = step;
            let (line, rest) = bytes.split_at_checked(used).unwrap_or_default();
            bytes = rest;
            let Step::Reply(_, reply) = step else {
                self.open.is_within_reply |= used > 0;
                break;
            };
            self.open.is_within_reply = false;
            self.take_reply(link, (reply, line))?;
        }
        self.connection.keep(bytes);
        Ok(())
    }

    /// Looks at the start of a reply: takes the first line of the results of EXEC, and copies a cursor or a value. Returns the number of bytes
    /// that were taken, or `None` if more are needed.
    fn begin_reply(&mut self, link: Link, bytes: &[u8]) -> Result<Option<usize>, LoadError> {
        if link.handling.reads_values() {
            let Some(value) = reply_value::peek(bytes)? else {
                return Ok(None);
            };
            self.open.value.clear();
            self.open.value.push_str(value.text());
            if self.engine.tally.has_private_replies {
                self.open.reduced_value.clear();
                value.write_reduced(&mut self.open.reduced_value);
            }
        }
        let is_exec = link.command == Some(TransactionCommand::Exec) && self.open.queued.is_some();
        if !is_exec && link.calls.is_none() {
            return Ok(Some(0));
        }
        let Some(first) = head(bytes)? else {
            return Ok(None);
        };
        self.open.cursor = 0;
        if first.kind != b'*' || first.text == b"-1" {
            return Ok(Some(0));
        }
        if !is_exec {
            let cursor = cursor(bytes.get(first.length..).unwrap_or_default())?;
            self.open.cursor = cursor.unwrap_or(0);
            return Ok(cursor.map(|_| 0));
        }
        self.open.results = elements(&first)? as usize;
        if self.open.queued.take() != Some(self.open.results) {
            return Err(LoadError::UnexpectedReply);
        }
        self.note_node();
        self.end_results()?;
        Ok(Some(first.length))
    }

    fn note_node(&mut self) {
        self.open.node = self
            .connection
            .cluster()
            .and_then(|cluster| cluster.take_node());
    }

    /// Processes a complete reply, or an element of the reply to EXEC.
    fn take_reply(&mut self, link: Link, (reply, line): (Reply, &[u8])) -> Result<(), LoadError> {
        if self.open.results > 0 {
            self.open.results -= 1;
            self.count((reply, line))?;
            return self.end_results();
        }
        self.note_node();
        match (link.command, self.open.queued) {
            (Some(TransactionCommand::Exec | TransactionCommand::Discard), Some(queued)) => {
                self.open.queued = None;
                (0..queued).for_each(|_| self.count_unexecuted(reply == Reply::Error));
                let totals = &mut self.engine.tally.totals;
                totals.transactions += u64::from(link.command == Some(TransactionCommand::Exec));
                totals.aborts += u64::from(reply == Reply::Nil);
            }
            (_, Some(queued)) => {
                self.open.queued = Some(queued + 1);
                if reply == Reply::Error {
                    self.engine.tally.refused(&self.connection.scanner);
                }
                return Ok(());
            }
            (Some(TransactionCommand::Multi), None) if reply != Reply::Error => {
                self.open.queued = Some(0)
            }
            (_, None) => {}
        }
        self.count((reply, line))
    }

    /// Counts EXEC itself, if all its results have been counted.
    fn end_results(&mut self) -> Result<(), LoadError> {
        if self.open.results > 0 {
            return Ok(());
        }
        self.engine.tally.totals.transactions += 1;
        self.count((Reply::Value, b""))
    }

    /// Counts the oldest pending command, which was queued in a transaction that the server has not executed.
    fn count_unexecuted(&mut self, is_rejected: bool) {
        let Some(sent) = self.connection.pending.pop_front() else {
            return;
        };
        self.engine.in_flight -= 1;
        self.engine.tally.begin_reply();
        self.engine.tally.answered(sent.operation);
        (self.engine.tally).record_latency(sent.operation, sent.due_ns, sent.sent_ns, self.now_ns);
        if self.sequences.link(sent.operation).calls.is_some() {
            self.open.calls.pop_front();
        }
        let answer = is_rejected.then_some((Reply::Error, &[][..]));
        self.engine
            .enter_write(self.connection, sent, answer, self.now_ns);
        match self.engine.rule(sent.operation) {
            Some(rule) if is_rejected => {
                self.engine
                    .record_rejected_write(self.connection, rule, sent, self.now_ns)
            }
            Some(rule) => (1..rule.keys).for_each(|_| _ = self.connection.further_keys.pop_front()),
            None => {}
        }
    }

    /// Counts the reply to the oldest pending command, and sends what follows it.
    fn count(&mut self, (reply, line): (Reply, &[u8])) -> Result<(), LoadError> {
        let sent = self
            .connection
            .pending
            .pop_front()
            .ok_or(LoadError::UnexpectedReply)?;
        let link = self.sequences.link(sent.operation);
        let next_round = self.next_round(link, reply);
        if next_round == Some(Round::WholeScript) {
            self.retry_script(sent);
            return Ok(());
        }
        if link.handling.reads_values() {
            self.count_value(link, reply);
        }
        self.engine.number = integer(line).unwrap_or(0);
        self.engine
            .count(self.connection, sent, (reply, line), self.now_ns, self.out);
        self.open.has_failed |= reply == Reply::Error;
        if let Some(most) = link.calls {
            let (calls, cursor) = (
                self.open.calls.pop_front().unwrap_or(0) + 1,
                self.open.cursor,
            );
            let waiting = self
                .sequences
                .iterations
                .get_mut(usize::from(sent.operation));
            if let Some(waiting) = waiting.filter(|_| cursor != 0 && calls < most) {
                waiting.push_back(Iteration {
                    key: sent.key,
                    cursor,
                    calls,
                    node: self.open.node,
                });
            }
        }
        if let Some(round) = next_round {
            self.repeat(sent.operation, round, self.now_ns);
        } else if link.joined.is_none() {
            self.end_sequence(link);
        }
        Ok(())
    }

    /// Sends what follows the oldest sequence, whose last command has the link `last`.
    fn end_sequence(&mut self, last: Link) {
        let mut keys = self.open.sequences.pop_front().unwrap_or_default();
        let has_failed = std::mem::take(&mut self.open.has_failed);
        let mut wanted = self.engine.wanted.take().unwrap_or_default();
        wanted.dedup();
        for (operation, key) in wanted.drain(..) {
            let is_first = keys.first() == Some(&key);
            let next = self.follow_up(
                operation,
                if is_first {
                    &keys
                } else {
                    std::slice::from_ref(&key)
                },
            );
            self.open.waiting.push_back(next);
        }
        self.engine.wanted = Some(wanted);
        match last.then {
            // Only EXEC ends the watch, so it is sent even after an error or at the end of the phase.
            Some(operation) if last.watches => {
                let next = self.follow_up(operation, &keys);
                self.send_follow_up(next);
            }
            Some(operation) if !has_failed && !self.engine.closing => {
                let next = self.follow_up(operation, &keys);
                self.open.waiting.push_back(next);
            }
            _ => {}
        }
        keys.clear();
        self.sequences.spare_keys.push(keys);
        self.send_waiting();
    }

    fn send_waiting(&mut self) {
        while !self.open.is_watching
            && let Some(next) = self.open.waiting.pop_front()
        {
            self.send_follow_up(next);
        }
    }

    fn follow_up(&mut self, operation: u16, known: &[u64]) -> Next {
        Next {
            operation,
            round: Round::First,
            keys: self.keys(operation, known),
            due_ns: self.now_ns,
            node: self.open.node,
        }
    }

    fn send_follow_up(&mut self, next: Next) {
        if next.round != Round::WholeScript {
            self.engine.follow_ups += 1;
            self.engine.tally.sent(self.now_ns, None, self.now_ns);
        }
        self.send(next);
    }
}

/// Reads the cursor in the bulk string at the start of `bytes`. Returns `None` if it is incomplete.
fn cursor(bytes: &[u8]) -> Result<Option<u64>, Malformed> {
    let Some(first) = head(bytes)? else {
        return Ok(None);
    };
    let rest = bytes.get(first.length..).unwrap_or_default();
    let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    match rest.get(digits) {
        None if first.kind == b'$' && digits <= 20 => Ok(None),
        _ => {
            let text = std::str::from_utf8(rest.get(..digits).unwrap_or_default());
            text.ok()
                .and_then(|text| text.parse().ok())
                .map(Some)
                .ok_or(Malformed)
        }
    }
}
