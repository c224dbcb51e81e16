//! Blocked clients: BLPOP and similar commands, XREAD with BLOCK, and WAIT.
//!
//! If a blocking command finds no data, its handler calls [`Context::block`] with a [`Waiting`] value and writes no reply. The
//! client executes no further commands until it is served, times out or disconnects.
//!
//! [`Server::notify`] reports each changed key here. At the end of the command that changed it, the clients that wait for the
//! key are served in the order in which they were blocked. If that changes other keys, their clients are served next. Without
//! blocked clients, reporting a key costs nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use crate::clock::Stopwatch;
use crate::keyspace::{Access, Db};
use crate::resp::Reply;
use crate::server::Server;
use crate::server::client::Client;
use crate::server::context::Context;

/// What a blocked client does once a key that it waits for has data. Each kind of blocking command has its own
/// implementation.
pub(crate) trait Waiting {
    /// Tries to execute the blocked client's command with `key`, which has changed. If the key has enough data, writes
    /// the reply and returns `true`.
    fn serve(&mut self, context: &mut Context<'_>, key: &[u8]) -> bool;

    /// Writes the reply that a blocked client gets when its timeout has passed.
    fn time_out(&self, _server: &Server, reply: &mut Reply) {
        reply.null_array();
    }

    /// Whether a client with this blocking command also gets a reply when its key is deleted. XREADGROUP, for example,
    /// then returns an error.
    fn serves_deleted_keys(&self) -> bool {
        false
    }

    /// Writes the reply of a blocking command that finds no data within a transaction or a script, where it cannot
    /// block.
    fn refuse(&self, reply: &mut Reply) {
        reply.null_array();
    }
}

/// A blocked client, with the keys that it waits for.
struct Wait {
    db: Db,
    keys: Vec<Box<[u8]>>,
    deadline_ms: Option<i64>,
    /// When the wait began on the server's clock, and the real time since then. Only for a client that moves the virtual clock.
    began: Option<(i64, Stopwatch)>,
    waiting: Box<dyn Waiting>,
    /// The name and the arguments of the blocking command, for the slow log. They are stored only if the command ran
    /// for long enough before it blocked.
    words: Vec<Vec<u8>>,
}

/// Why a client stops waiting although none of its keys has data. The reason determines the client's reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unblocked<'a> {
    /// The timeout has passed, CLIENT UNBLOCK was called, or WAIT is complete. The client gets the reply for a timeout,
    /// such as null.
    TimedOut,
    /// CLIENT UNBLOCK was called with ERROR. The client gets an error that says so.
    Error,
    /// The blocking command can no longer be completed, for example since the key's hash slot has moved to another
    /// node. The client gets this error.
    Refused(&'a str),
}

const UNBLOCKED: &str = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

type Key = (Db, Box<[u8]>);

/// All blocked clients, by their slots in the registry of clients, and the keys that they wait for.
#[derive(Default)]
pub struct Blocked {
    waits: HashMap<usize, Wait>,
    queues: BTreeMap<Key, VecDeque<usize>>,
    deadlines: BTreeSet<(i64, usize)>,
    /// Keys that have changed, and whose waiting clients have not been served yet.
    ready: VecDeque<Key>,
    /// The clients that move the virtual clock between their commands, which they cannot do while they are blocked.
    pub(super) clock_drivers: BTreeSet<usize>,
}

impl Blocked {
    /// The number of blocked clients.
    #[must_use]
    pub fn len(&self) -> usize {
        self.waits.len()
    }

    /// Whether no client is blocked.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waits.is_empty()
    }

    /// The number of blocked clients with a timeout.
    #[must_use]
    pub(crate) fn with_deadline(&self) -> usize {
        self.deadlines.len()
    }

    /// The blocked clients, by their slots in the registry of clients.
    pub fn slots(&self) -> Vec<usize> {
        self.waits.keys().copied().collect()
    }

    /// The clients that are blocked until a key has data, by their slots in the registry of clients, each with the
    /// first key that it waits for.
    pub(crate) fn first_keys(&self) -> impl Iterator<Item = (usize, &[u8])> {
        self.waits
            .iter()
            .filter_map(|(slot, wait)| Some((*slot, wait.keys.first()?.as_ref())))
    }

    /// Reports that a key has changed, so that the clients that wait for this key are served at the end of the running
    /// command.
    #[inline]
    pub fn signal(&mut self, db: Db, key: &[u8]) {
        if !self.queues.is_empty() {
            self.note_ready((db, key.into()));
        }
    }

    /// Reports every key of a database as changed, since SWAPDB or FLUSHDB has replaced its contents.
    pub(crate) fn signal_all(&mut self, db: Db) {
        let keys = self.queues.keys().filter(|(of, _)| *of == db);
        for key in keys.cloned().collect::<Vec<_>>() {
            self.note_ready(key);
        }
    }

    fn note_ready(&mut self, key: Key) {
        if self.queues.contains_key(&key) && !self.ready.contains(&key) {
            self.ready.push_back(key);
        }
    }

    fn enqueue(&mut self, slot: usize, wait: Wait) {
        for key in &wait.keys {
            let queue = self.queues.entry((wait.db, key.clone())).or_default();
            // A blocking command may name the same key twice, but its client is queued for that key only once.
            if !queue.contains(&slot) {
                queue.push_back(slot);
            }
        }
        if let Some(at) = wait.deadline_ms {
            self.deadlines.insert((at, slot));
        }
        self.waits.insert(slot, wait);
    }

    /// Removes a client from the queues of all keys that it waits for.
    fn dequeue(&mut self, slot: usize) -> Option<Wait> {
        let wait = self.waits.remove(&slot)?;
        for key in &wait.keys {
            let name = (wait.db, key.clone());
            if let Some(queue) = self.queues.get_mut(&name) {
                queue.retain(|waiting| *waiting != slot);
                if queue.is_empty() {
                    self.queues.remove(&name);
                }
            }
        }
        if let Some(at) = wait.deadline_ms {
            self.deadlines.remove(&(at, slot));
        }
        Some(wait)
    }

    /// Stores the name and the arguments of the command that has blocked a client, for the slow log.
    pub(crate) fn set_command_words(&mut self, slot: usize, words: impl FnOnce() -> Vec<Vec<u8>>) {
        if let Some(wait) = self.waits.get_mut(&slot) {
            wait.words = words();
        }
    }

    fn serves_deleted_keys(&self, slot: usize) -> bool {
        let wait = self.waits.get(&slot);
        wait.is_some_and(|wait| wait.waiting.serves_deleted_keys())
    }

    /// Removes a client from the blocked clients, since it has disconnected.
    pub fn forget(&mut self, slot: usize) {
        self.dequeue(slot);
        self.clock_drivers.remove(&slot);
    }

    /// The latest deadline, in Unix microseconds, for which a client that moves the virtual clock has waited in real time.
    pub(super) fn waited_deadline_us(&self) -> Option<u64> {
        let waited = self.clock_drivers.iter().filter_map(|slot| {
            let wait = self.waits.get(slot)?;
            let ((began_ms, watch), deadline_ms) = wait.began.zip(wait.deadline_ms)?;
            let now_ms = began_ms.saturating_add_unsigned(watch.elapsed_ns() / 1_000_000);
            (deadline_ms <= now_ms).then_some(deadline_ms)
        });
        u64::try_from(waited.max()?).ok()?.checked_mul(1000)
    }
}

impl Context<'_> {
    /// Blocks the client until one of `keys` has data, or until `deadline_ms`, in milliseconds since the Unix epoch;
    /// `None` means no timeout. The command handler that calls this must not write a reply.
    pub(crate) fn block(
        &mut self,
        keys: Vec<Box<[u8]>>,
        deadline_ms: Option<i64>,
        waiting: Box<dyn Waiting>,
    ) {
        if self.client.deny_blocking {
            return waiting.refuse(self.reply);
        }
        let drives_clock = self
            .server
            .blocked
            .clock_drivers
            .contains(&self.client.slot);
        let wait = Wait {
            db: self.db(),
            keys,
            deadline_ms,
            began: drives_clock.then(|| (self.server.now_ms, Stopwatch::start())),
            waiting,
            words: Vec::new(),
        };
        self.client.blocked = true;
        self.server.blocked.enqueue(self.client.slot, wait);
        // A client that waits in XREADGROUP gets an error when its stream expires, so expired keys must be recorded
        // from now on.
        self.server.record_removals();
    }
}

impl Server {
    /// Serves the blocked clients that wait for keys which have changed. This must be called at the end of each
    /// command.
    #[inline]
    pub(crate) fn serve_blocked(&mut self) {
        while let Some((db, key)) = self.blocked.ready.pop_front() {
            self.serve_key(db, &key);
        }
    }

    fn serve_key(&mut self, db: Db, key: &[u8]) {
        let name: Key = (db, key.into());
        let queue = self.blocked.queues.get(&name).cloned().unwrap_or_default();
        for slot in queue {
            let is_there = self.keyspace.lookup(db, key, Access::Silent).is_some();
            if is_there || self.blocked.serves_deleted_keys(slot) {
                self.serve_client(slot, key);
            }
        }
    }

    /// Executes the command of a blocked client with `key`, if the key has enough data for that command.
    fn serve_client(&mut self, slot: usize, key: &[u8]) {
        let Some(mut client) = self.clients.take(slot) else {
            return;
        };
        let Some(mut wait) = self.blocked.waits.remove(&slot) else {
            return self.clients.put(client);
        };
        let mut reply = Reply::new(client.protocol);
        // The client still has the same database selected as when it was blocked, since it has executed nothing since
        // then.
        let mut context = Context::new(self, &mut client, &mut reply);
        let watch = Stopwatch::start();
        let served = wait.waiting.serve(&mut context, key);
        self.blocked.waits.insert(slot, wait);
        self.propagate_replacement(client.db);
        if served {
            let words = self.blocked.dequeue(slot).map(|wait| wait.words);
            if let Some(command) = client.last_command {
                let took_ns = watch.elapsed_ns();
                let words = || words.unwrap_or_default();
                self.slowlog.note(
                    &self.config,
                    self.now_ms,
                    &client,
                    (command, took_ns),
                    words,
                );
            }
            self.release(&mut client, &mut reply);
        }
        self.clients.put(client);
    }

    /// Unblocks a client although none of its keys has data. Returns whether the client was blocked.
    pub(crate) fn unblock(&mut self, slot: usize, how: Unblocked<'_>) -> bool {
        let Some(mut client) = self.clients.take(slot) else {
            return false;
        };
        let wait = self.blocked.dequeue(slot);
        self.forget_wait(slot);
        if let Some(wait) = &wait {
            let mut reply = Reply::new(client.protocol);
            match how {
                Unblocked::TimedOut => wait.waiting.time_out(self, &mut reply),
                Unblocked::Error => reply.error(UNBLOCKED),
                Unblocked::Refused(text) => reply.error(text),
            }
            self.release(&mut client, &mut reply);
        }
        self.clients.put(client);
        wait.is_some()
    }

    /// Unblocks the clients whose timeout has passed.
    pub(crate) fn unblock_due(&mut self) {
        let due = (self.now_ms.saturating_add(1), 0);
        let slots: Vec<usize> = self
            .blocked
            .deadlines
            .range(..due)
            .map(|(_, slot)| *slot)
            .collect();
        for slot in slots {
            self.unblock(slot, Unblocked::TimedOut);
        }
    }

    /// Sends a client the reply of its blocking command, and lets it execute commands again.
    fn release(&mut self, client: &mut Client, reply: &mut Reply) {
        if let Some(command) = client.last_command {
            self.stats.count_failure(reply, command);
        }
        self.flush_pushes_of(client.slot, reply);
        client.send_later(reply.bytes());
        client.held_until = self.append_only.appended();
        client.blocked = false;
        self.limit_output(client);
        client.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::keyspace::Expiry;
    use crate::server::Options;
    use crate::server::client::tests::client;

    /// A blocking command for these tests. It deletes a string key and replies with the key's name.
    struct Take;

    impl Waiting for Take {
        fn serve(&mut self, context: &mut Context<'_>, key: &[u8]) -> bool {
            context.reply.bulk(key);
            let db = context.db();
            context.server.keyspace.remove(db, key)
        }
    }

    fn waiting(server: &mut Server, keys: &[&[u8]], deadline_ms: Option<i64>) -> usize {
        let slot = server.clients.add(client());
        let mut client = server.clients.take(slot).unwrap();
        let mut reply = Reply::default();
        let keys = keys.iter().map(|key| (*key).into()).collect();
        Context {
            server,
            client: &mut client,
            reply: &mut reply,
        }
        .block(keys, deadline_ms, Box::new(Take));
        assert!(client.blocked && reply.is_empty());
        server.clients.put(client);
        slot
    }

    fn add(server: &mut Server, key: &[u8]) {
        server
            .keyspace
            .set_string(Db::ZERO, key, b"1", Expiry::Never);
        server.blocked.signal(Db::ZERO, key);
    }

    fn sent(server: &mut Server, slot: usize) -> String {
        let waiting = server.clients.get(slot).unwrap().output().first();
        String::from_utf8(waiting.to_vec()).unwrap()
    }

    #[test]
    fn first_come_first_served_and_each_once() {
        let mut server = Server::new(Options::from(Config::default()), 0);
        let first = waiting(&mut server, &[b"a", b"b", b"a"], None);
        let second = waiting(&mut server, &[b"b"], None);
        add(&mut server, b"b");
        server.serve_blocked();
        assert_eq!(
            (sent(&mut server, first), sent(&mut server, second)),
            ("$1\r\nb\r\n".into(), String::new())
        );
        add(&mut server, b"a");
        add(&mut server, b"b");
        server.serve_blocked();
        assert_eq!(sent(&mut server, second), "$1\r\nb\r\n");
        assert!(server.blocked.is_empty() && server.blocked.queues.is_empty());
        assert!(
            server
                .keyspace
                .lookup(Db::ZERO, b"a", Access::Silent)
                .is_some()
        );
    }

    #[test]
    fn a_wait_ends_when_its_time_is_up_or_its_client_gone() {
        let mut server = Server::new(Options::from(Config::default()), 0);
        let now_ms = server.now_ms;
        let due = waiting(&mut server, &[b"a"], Some(now_ms));
        let later = waiting(&mut server, &[b"a"], Some(now_ms + 1));
        server.unblock_due();
        assert_eq!(
            (sent(&mut server, due), sent(&mut server, later)),
            ("*-1\r\n".into(), String::new())
        );
        assert!(
            server.unblock(later, Unblocked::Error) && !server.unblock(later, Unblocked::Error)
        );
        assert!(sent(&mut server, later).starts_with("-UNBLOCKED"));
        let gone = waiting(&mut server, &[b"a"], None);
        server.blocked.forget(gone);
        assert!(server.blocked.is_empty() && server.blocked.queues.is_empty());
    }
}
