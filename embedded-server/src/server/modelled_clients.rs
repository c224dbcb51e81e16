//! With `memory-like`: follows the batches of each client, so that its buffers count as those of a real server.
//!
//! On a real clock, a batch is what has arrived together. On a virtual clock, evictions must not depend on that. There a client
//! declares its pipeline with DEBUG PIPELINE, and holds the replies of a batch until it begins the next one. This server's own buffers
//! do not count there, with or without `memory-like`.

use super::Server;
use super::client::Client;
use super::client_memory::ClientMemory;
use crate::command_info::{Command, Group};
use crate::config::ClientClass;
use crate::memory_model::Model;
use crate::memory_model::buffers::{Buffers, copied_bytes};
use crate::resp::Arguments;

/// About the bytes that the protocol adds to an argument.
const FRAME_BYTES: u64 = 8;

#[derive(Debug, Default)]
pub(super) struct ModelledClients {
    by_slot: Vec<Modelled>,
    lasting_bytes: u64,
    block_bytes: u64,
    /// The part of `block_bytes` that counts. A reply that is sent before the next command evicts nothing.
    counted_block_bytes: u64,
    /// The arguments of the command that is running.
    argument_bytes: u64,
    replaced_bytes: usize,
}

#[derive(Debug, Clone, Copy, Default)]
struct Modelled {
    buffers: Buffers,
    /// The declared number of requests in a batch. With 0, each reply is sent before the next request of any client.
    pipeline: Option<u64>,
    /// The number of requests in the current batch.
    requests: u64,
    /// What this server's own buffers add to [`ClientMemory::counted_bytes`]. The modelled ones count in their place.
    replaced_bytes: usize,
}

impl ModelledClients {
    pub(super) fn bytes(&self) -> u64 {
        self.lasting_bytes + self.counted_block_bytes + self.argument_bytes
    }

    pub(super) fn connect(&mut self, slot: usize, now_ms: i64) {
        self.change(slot, |one| one.buffers = Buffers::new(now_ms));
    }

    pub(super) fn disconnect(&mut self, slot: usize) {
        if slot < self.by_slot.len() {
            self.change(slot, std::mem::take);
        }
    }

    pub(super) fn shrink(&mut self, now_ms: i64, period_ms: i64) {
        for slot in 0..self.by_slot.len() {
            self.change(slot, |one| one.buffers.shrink(now_ms, period_ms));
        }
    }

    fn change<R>(&mut self, slot: usize, change: impl FnOnce(&mut Modelled) -> R) -> R {
        if slot >= self.by_slot.len() {
            self.by_slot.resize(slot + 1, Modelled::default());
        }
        let one = &mut self.by_slot[slot];
        self.lasting_bytes -= one.buffers.lasting_bytes();
        self.block_bytes -= one.buffers.block_bytes();
        self.replaced_bytes -= one.replaced_bytes;
        let result = change(one);
        self.lasting_bytes += one.buffers.lasting_bytes();
        self.block_bytes += one.buffers.block_bytes();
        self.replaced_bytes += one.replaced_bytes;
        self.counted_block_bytes = self.counted_block_bytes.min(self.block_bytes);
        result
    }
}

/// Whether `client` gets nothing but the replies to its commands.
fn only_asks(client: &Client) -> bool {
    client.class() == ClientClass::Normal && !client.monitor && !client.is_master
}

impl Server {
    pub(crate) fn declare_pipeline(&mut self, client: &Client, requests: u64) {
        if self.clock.is_virtual() {
            self.blocked.clock_drivers.insert(client.slot);
            self.overhead
                .clients
                .change(client.slot, |one| one.pipeline = Some(requests));
        }
    }

    /// The server as whose buffers those of a client count. Messages that wait for a listener count with their real size.
    #[inline]
    pub(crate) fn model_of_buffers(&self, client: &Client) -> Option<Model> {
        let model = self.keyspace.memory_model()?;
        let is_declared = (self.overhead.clients.by_slot.get(client.slot))
            .is_some_and(|one| one.pipeline.is_some());
        (only_asks(client) && (is_declared || !self.clock.is_virtual())).then_some(model)
    }

    /// Counts the buffers as the next command of `client` meets them.
    pub(crate) fn count_command(
        &mut self,
        model: Model,
        client: &Client,
        arguments: &Arguments<'_>,
    ) {
        let lengths = || arguments.iter().map(|argument| argument.len() as u64);
        let bytes = lengths().map(|length| length + FRAME_BYTES).sum();
        let (clients, now_ms) = (&mut self.overhead.clients, self.now_ms);
        let before = clients.bytes();
        clients.argument_bytes = clients.change(client.slot, |one| {
            if one.buffers.ends_batch(bytes)
                || one.pipeline.is_some_and(|most| one.requests >= most)
            {
                one.buffers
                    .send(one.pipeline.map_or(client.output().len() as u64, |_| 0));
                one.requests = 0;
            }
            one.buffers
                .read(model, bytes, lengths().max().unwrap_or(0), now_ms)
        });
        clients.counted_block_bytes = clients.block_bytes;
        if clients.bytes() != before {
            self.evict_for_repeatable_runs();
            self.count_overhead();
            self.evict_for_repeatable_runs();
        }
    }

    /// Leaves no eviction to a command such as INFO, which may or may not come before the buffers change again.
    fn evict_for_repeatable_runs(&mut self) {
        if self.clock.is_virtual()
            && self.replication.master.is_none()
            && !self.is_busy()
            && self.loading.is_none()
        {
            self.keyspace.finish_eviction();
            self.publish_removals();
        }
    }

    pub(crate) fn count_reply(
        &mut self,
        model: Model,
        client: &Client,
        command: &Command,
        reply: &[u8],
    ) {
        let bytes = match command.group == Group::String || command.name == "exec" {
            true => copied_bytes(model, reply),
            false => reply.len(),
        };
        let (clients, now_ms) = (&mut self.overhead.clients, self.now_ms);
        let before = clients.bytes();
        clients.argument_bytes = 0;
        clients.change(client.slot, |one| {
            one.buffers.reply(bytes as u64, now_ms);
            one.requests += u64::from(client.transaction.is_none());
            if one.pipeline == Some(0) {
                one.buffers.send(0);
            }
        });
        if clients.bytes() != before {
            self.count_overhead();
        }
    }

    /// Whether the other clients that are ready must be served before [`Server::end_batch`], so that they meet these replies.
    #[inline]
    pub(crate) fn holds_replies(&self, client: &Client) -> bool {
        (self.overhead.clients.by_slot.get(client.slot))
            .is_some_and(|one| one.pipeline.is_none() && one.buffers.block_bytes() > 0)
    }

    /// Frees the replies that the socket of a client has taken.
    #[inline]
    pub(crate) fn end_batch(&mut self, client: &Client) {
        let clients = &mut self.overhead.clients;
        if clients
            .by_slot
            .get(client.slot)
            .is_some_and(|one| one.pipeline.is_none())
        {
            let before = clients.bytes();
            clients.change(client.slot, |one| {
                one.buffers.send(client.output().len() as u64)
            });
            if clients.bytes() != before {
                self.count_overhead();
            }
        }
    }

    /// Notes how much of the memory that was just measured for a client does not count. On a virtual clock that is all of it, because it
    /// depends on how the socket has split requests and replies. On a real clock, the model stands for the buffers.
    #[inline]
    pub(super) fn replace_own_buffers(&mut self, client: &Client) {
        let is_virtual = self.clock.is_virtual();
        if !is_virtual && client.slot >= self.overhead.clients.by_slot.len() {
            return;
        }
        let replaced = if is_virtual && only_asks(client) {
            usize::MAX
        } else if self.model_of_buffers(client).is_some() {
            client.input_capacity + client.output().capacity()
        } else {
            0
        };
        let counted = ClientMemory::of(client.counted_bytes).counted_bytes;
        self.overhead.clients.change(client.slot, |one| {
            one.replaced_bytes = replaced.min(counted)
        });
    }

    /// The real memory of clients that counts against `maxmemory`.
    #[inline]
    pub(super) fn unmodelled_client_bytes(&self) -> usize {
        self.clients
            .memory
            .counted_bytes
            .saturating_sub(self.overhead.clients.replaced_bytes)
    }
}
