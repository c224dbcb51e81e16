//! Sends the invalidation messages of client-side caching.

use crate::resp::Reply;
use crate::server::Server;
use crate::server::client::{Client, ClientId, Close};
use crate::server::tracking::Mode;

/// The channel on which clients that speak RESP2 receive invalidation messages.
const CHANNEL: &[u8] = b"__redis__:invalidate";

impl Server {
    /// Records that a client has read `keys` if its options of CLIENT TRACKING ask for that, so that it is told when
    /// they change.
    pub(crate) fn track_reads<'k>(
        &mut self,
        client: &Client,
        keys: impl Iterator<Item = &'k [u8]>,
    ) {
        let is_tracked = match (
            self.tracking.of(client.id).map(|options| options.mode),
            client.caching,
        ) {
            (Some(Mode::OptIn), caching) => caching == Some(true),
            (Some(Mode::OptOut), caching) => caching != Some(false),
            (Some(Mode::All), _) => true,
            _ => false,
        };
        if !is_tracked {
            return;
        }
        keys.for_each(|key| self.tracking.add_reader(key, client.id));
        self.limit_tracked_keys();
    }

    /// Forgets the readers of some keys if more keys are tracked than `tracking-table-max-keys` allows. These clients are told that
    /// the keys have changed.
    pub(super) fn limit_tracked_keys(&mut self) {
        let keys_max = self.config.tracking_table_max_keys;
        while keys_max > 0
            && let Some(key) = self.tracking.surplus_key(keys_max)
        {
            self.invalidate_readers(&key, None);
        }
    }

    /// Tells the clients that have read a key that the key has changed. `by` is the client that changed it; `None`
    /// means that the key has expired or was evicted.
    #[inline]
    pub(crate) fn invalidate(&mut self, key: &[u8], by: Option<ClientId>) {
        if !self.tracking.is_empty() {
            self.tracking.note_change(key, by);
            self.invalidate_readers(key, by);
        }
    }

    #[inline(never)]
    fn invalidate_readers(&mut self, key: &[u8], by: Option<ClientId>) {
        for id in self.tracking.take_readers(key) {
            let options = self.tracking.of(id);
            let is_told = options.is_some_and(|options| {
                options.mode != Mode::Broadcast && !(options.no_loop && by == Some(id))
            });
            if is_told {
                self.send_invalidation(id, Some(&[key]));
            }
        }
    }

    /// Tells the clients in broadcast mode which keys the last command has changed. To be called at the end of each
    /// command.
    #[inline]
    pub(crate) fn flush_invalidations(&mut self) {
        if !self.tracking.changed.is_empty() {
            self.broadcast();
        }
    }

    #[cold]
    fn broadcast(&mut self) {
        let changed = std::mem::take(&mut self.tracking.changed);
        for (prefix, clients) in self.tracking.prefixes.clone() {
            for id in clients {
                let no_loop = self.tracking.of(id).is_some_and(|options| options.no_loop);
                let keys: Vec<&[u8]> = changed
                    .iter()
                    .filter(|(key, by)| key.starts_with(&prefix) && !(no_loop && **by == Some(id)))
                    .map(|(key, _)| key.as_ref())
                    .collect();
                if !keys.is_empty() {
                    self.send_invalidation(id, Some(&keys));
                }
            }
        }
    }

    /// Tells every tracking client to drop its whole cache, since a database was emptied.
    pub(crate) fn invalidate_all(&mut self) {
        self.tracking.clear_readers();
        let mut clients: Vec<ClientId> = self.tracking.clients.keys().copied().collect();
        clients.sort_unstable();
        for id in clients {
            self.send_invalidation(id, None);
        }
    }

    /// Sends an invalidation message for `keys` to a client, or to the client that it redirects to. `None` stands for
    /// all keys.
    fn send_invalidation(&mut self, id: ClientId, keys: Option<&[&[u8]]>) {
        let Some(options) = self.tracking.clients.get_mut(&id) else {
            return;
        };
        let (slot, Some((other, other_slot))) = (options.slot, options.redirect) else {
            let slot = options.slot;
            return self.push_to(slot, |reply| {
                if reply.is_resp3() {
                    write_invalidation(reply, keys);
                }
            });
        };
        // A client that CLIENT KILL has closed stays in the registry until its connection has ended.
        let is_there = |client: &Client| client.id == other && client.close != Close::Now;
        if !self.clients.get(other_slot).is_some_and(is_there) && !self.is_running(other) {
            if let Some(options) = self.tracking.clients.get_mut(&id) {
                options.is_redirect_broken = true;
            }
            return self.push_to(slot, |reply| write_broken_redirect(reply, other));
        }
        let other = self.clients.get_mut(other_slot);
        let is_subscribed = other.is_some_and(|client| client.subscriptions() > 0);
        self.push_to(other_slot, |reply| {
            if reply.is_resp3() || is_subscribed {
                write_invalidation(reply, keys);
            }
        });
    }
}

/// Writes an invalidation message: a push message in RESP3, and a pub/sub message in RESP2.
fn write_invalidation(reply: &mut Reply, keys: Option<&[&[u8]]>) {
    if reply.is_resp3() {
        reply.push(2);
        reply.bulk(b"invalidate");
    } else {
        reply.array(3);
        reply.bulk(b"message");
        reply.bulk(CHANNEL);
    }
    match keys {
        Some(keys) => reply.bulks(keys.iter()),
        None => reply.null_array(),
    }
}

/// Writes the message that tells a client that `other`, which received its invalidation messages, has disconnected.
fn write_broken_redirect(reply: &mut Reply, other: ClientId) {
    if reply.is_resp3() {
        reply.push(2);
        reply.bulk(b"tracking-redir-broken");
        reply.unsigned(other);
    }
}
