//! Client eviction: `maxmemory-clients` closes the clients that use the most memory.
//!
//! The memory of a client is measured when its connection has processed its input, not after each command, so that commands
//! pay nothing for it.

use std::cmp::Reverse;

use crate::server::Server;
use crate::server::client::{Client, Clients, Close};

impl Clients {
    #[inline]
    fn measure_memory(&mut self, client: &mut Client) {
        let bytes = if client.is_ordinary() {
            client.bytes()
        } else {
            0
        };
        if bytes != client.counted_bytes {
            self.memory.update(client.counted_bytes, bytes);
            client.counted_bytes = bytes;
        }
    }

    /// Subtracts the memory of one client from the total of all clients, since this client has disconnected.
    pub(crate) fn subtract_memory(&mut self, client: &Client) {
        self.memory.update(client.counted_bytes, 0);
    }

    /// Closes a client's connection to free memory. The client's memory is subtracted from the total at once, although
    /// the connection may take a moment to end.
    fn evict(&mut self, slot: usize) {
        if let Some(client) = self.get_mut(slot) {
            client.end(Close::Now);
            let bytes = std::mem::take(&mut client.counted_bytes);
            self.memory.update(bytes, 0);
        }
    }
}

impl Server {
    /// Puts a client back into the registry after its connection has processed its input.
    #[inline]
    pub(crate) fn put_back(&mut self, mut client: Box<Client>) {
        self.clients.measure_memory(&mut client);
        self.replace_own_buffers(&client);
        self.clients.put(client);
        if self.clients.memory != self.applied_client_memory {
            self.evict_clients();
            self.applied_client_memory = self.clients.memory;
        }
        let outside = self.unmodelled_client_bytes() + self.tracking.memory();
        self.keyspace.set_outside_memory(outside as u64);
    }

    /// Evicts keys if memory is above `maxmemory`, and returns whether it still is because no key can be evicted. A replica leaves
    /// evictions to its master.
    #[inline]
    pub(crate) fn lacks_memory(&mut self) -> bool {
        self.replication.master.is_none() && self.keyspace.enforce_maxmemory().is_err()
    }

    /// Closes the clients that use the most memory until the others use no more than `maxmemory-clients` together.
    pub(crate) fn evict_clients(&mut self) {
        let Some(bytes_max) = self.client_bytes_max() else {
            return;
        };
        if self.clients.memory.bytes <= bytes_max {
            return;
        }
        let evictable = self.clients.iter().filter(|client| client.is_evictable());
        let mut by_size: Vec<_> = evictable
            .map(|client| (Reverse(client.counted_bytes), client.slot))
            .collect();
        by_size.sort_unstable();
        for (_, slot) in by_size {
            if self.clients.memory.bytes <= bytes_max {
                break;
            }
            self.stats.evicted_clients += 1;
            self.clients.evict(slot);
        }
    }

    /// The value of `maxmemory-clients` in bytes, or `None` without a limit.
    fn client_bytes_max(&self) -> Option<usize> {
        let limit = self.config.maxmemory_clients;
        let bytes = match u64::try_from(limit) {
            Ok(bytes) => bytes,
            // A negative value of `maxmemory-clients` is a percentage of `maxmemory`.
            Err(_) => self.config.keyspace.maxmemory / 100 * limit.unsigned_abs(),
        };
        usize::try_from(bytes).ok().filter(|bytes| *bytes > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use crate::server::client::tests::client;
    use crate::server::client_memory::ClientMemory;

    fn server(directives: &[(&str, &str)]) -> Server {
        let mut config = Config::default();
        for (name, value) in directives {
            config.set(name, value).unwrap();
        }
        Server::new(config.into(), 1)
    }

    /// Adds a client with `waiting_bytes` bytes in its output buffer to the server. Returns the client's slot in the
    /// registry.
    fn join(server: &mut Server, waiting_bytes: usize) -> usize {
        let slot = server.clients.add(client());
        let mut client = server.clients.take(slot).unwrap();
        client.send_later(&vec![b'x'; waiting_bytes]);
        server.put_back(client);
        slot
    }

    #[test]
    fn the_largest_client_is_closed_and_its_memory_is_no_longer_counted() {
        let mut server = server(&[("maxmemory-clients", "1mb")]);
        let slots = [400_000, 500_000, 300_000].map(|bytes| join(&mut server, bytes));
        let is_closed =
            |server: &Server, slot| server.clients.get(slot).unwrap().close == Close::Now;
        assert_eq!(
            slots.map(|slot| is_closed(&server, slot)),
            [false, true, false]
        );
        assert_eq!(server.stats.evicted_clients, 1);
        for slot in slots {
            let client = server.clients.take(slot).unwrap();
            server.forget(&client);
        }
        assert_eq!(server.clients.memory, ClientMemory::default());
    }

    /// Otherwise, the evicted keys would depend on whether another client sends a command before the time changes.
    #[test]
    fn keys_are_evicted_before_the_virtual_clock_advances() {
        let mut server = server(&[("maxmemory", "1mb"), ("maxmemory-policy", "allkeys-lru")]);
        let expiry = crate::keyspace::Expiry::Never;
        let value = vec![b'x'; 2 << 20];
        let db = crate::keyspace::Db::ZERO;
        server.keyspace.set_string(db, b"large", &value, expiry);
        assert!(server.keyspace.used_memory() > 1 << 20);
        server.advance(std::time::Duration::from_secs(1));
        assert!(server.keyspace.used_memory() <= 1 << 20);
    }

    #[test]
    fn large_buffers_evict_keys_and_ordinary_clients_do_not() {
        let mut server = server(&[("maxmemory", "2mb"), ("maxmemory-policy", "allkeys-lru")]);
        let before = server.keyspace.used_memory();
        join(&mut server, 10_000);
        assert_eq!(server.keyspace.used_memory(), before);
        let db = crate::keyspace::Db::ZERO;
        for key in 0_u8..100 {
            let expiry = crate::keyspace::Expiry::Never;
            server
                .keyspace
                .set_string(db, &[key], &[b'x'; 10_000], expiry);
        }
        join(&mut server, 1_500_000);
        assert!(!server.lacks_memory());
        assert!(server.keyspace.used_memory() <= 2 << 20);
        assert!((20..80).contains(&server.keyspace.len(db)));
    }
}
