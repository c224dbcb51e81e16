//! Replication: PSYNC, the replication stream, WAIT, and changes between master and replica.
//!
//! The stream is that of Redis. A replica first gets a snapshot and then the write commands of the master. Expired and evicted
//! keys are sent as DEL.
//!
//! A master keeps the last `repl-backlog-size` bytes of the stream, so that a replica that was disconnected briefly can
//! continue where it stopped. A replica keeps what it receives in the same way, in case it becomes a master.

mod failover;
mod full_sync;
pub(crate) mod wait;

use crate::keyspace::Db;
use crate::resp::Reply;
use crate::server::client::{Client, Close};
use crate::server::replication_state::Position;
use crate::server::{Server, hexadecimal};

pub(crate) use failover::FailoverError;
pub(crate) use failover::Request as FailoverRequest;

use crate::server::replication_state::{Master, ReplicaState};

/// Methods of a master, which sends the replication stream to its replicas.
impl Server {
    /// Answers PSYNC. If the backlog contains everything after `offset`, the replica gets only that part of the stream;
    /// otherwise a full synchronization starts.
    pub(crate) fn synchronize(
        &mut self,
        client: &mut Client,
        reply: &mut Reply,
        id: &[u8],
        offset: Option<u64>,
    ) {
        // The replication stream after a snapshot must not repeat changes that the snapshot will contain.
        self.propagate_changed_keys();
        client.replica.get_or_insert_default().acknowledges = true;
        // PSYNC contains the offset of the first byte that the replica does not have.
        let known = offset.and_then(|next| next.checked_sub(1));
        let missed = known.and_then(|offset| self.replication.since(id, offset));
        match missed {
            Some(missed) => {
                self.stats.partial_syncs += 1;
                reply.raw(format!("+CONTINUE {}\r\n", self.replication.id).as_bytes());
                reply.raw(&missed);
                self.stats.replication_output.bytes += missed.len() as u64;
                self.begin_recording();
                self.add_replica(client.slot);
                self.start_streaming(client);
            }
            None => {
                // A replica without data asks for the replication ID `?`.
                self.stats.refused_partial_syncs += u64::from(id != b"?");
                self.start_full_sync(client, reply, true);
            }
        }
    }

    fn begin_recording(&mut self) {
        if !self.replication.is_recording {
            // Offset 0 stands for a replica without data, as in Redis, so the stream begins at offset 1.
            self.replication.offset += 1;
            self.replication.is_recording = true;
        }
        self.record_removals();
    }

    /// Registers the client in `slot` as a replica, unless it is already registered.
    fn add_replica(&mut self, slot: usize) {
        let replicas = &mut self.replication.replicas;
        if !replicas.contains(&slot) {
            replicas.push(slot);
        }
    }

    /// Appends bytes to the replication stream, and sends them to all replicas.
    pub(crate) fn send_to_replicas(&mut self, bytes: &[u8]) {
        self.replication.append(bytes);
        for index in 0..self.replication.replicas.len() {
            let Some(&slot) = self.replication.replicas.get(index) else {
                break;
            };
            self.stats.replication_output.bytes += bytes.len() as u64;
            match self.clients.get_mut(slot) {
                // This replica is executing a command of its own. The bytes are sent after the reply to that command.
                None => self.pushes_to_self.push((slot, bytes.to_vec())),
                Some(replica) => {
                    let is_open = replica.close != Close::Now;
                    if let Some(resync) = replica.resync.as_mut().filter(|_| is_open) {
                        resync.keep(bytes);
                        // Sending no bytes still checks the output buffer limits, which also apply to the buffer of a
                        // full synchronization.
                        self.send_to(slot, b"");
                    } else {
                        self.send_to(slot, bytes);
                    }
                }
            }
        }
    }

    /// Sends REPLCONF GETACK, which asks the replicas to acknowledge their offset.
    pub(crate) fn request_acknowledgements(&mut self) {
        self.send_to_replicas(&Reply::command(&[b"REPLCONF", b"GETACK", b"*"]));
    }

    /// Sends PING to the replicas, so that they do not time out.
    pub(crate) fn ping_replicas(&mut self) {
        // During a failover the stream must not grow, since the replica has to catch up.
        let is_master = self.replication.master.is_none();
        if is_master && self.replication.is_recording && self.replication.failover.is_none() {
            self.send_to_replicas(&Reply::command(&[b"PING"]));
        }
    }

    /// The replicas that receive the replication stream, except one whose command is running.
    pub fn replicas(&self) -> impl Iterator<Item = (&Client, ReplicaState)> {
        self.all_replicas().filter(|(_, replica)| replica.is_online)
    }

    /// All replicas of this server, including those in a full synchronization.
    pub fn all_replicas(&self) -> impl Iterator<Item = (&Client, ReplicaState)> {
        let slots = self.replication.replicas.iter();
        let clients = slots.filter_map(|slot| self.clients.get(*slot));
        clients.filter_map(|client| Some((client, client.replica?)))
    }

    /// Whether there are too few healthy replicas for writes, according to `min-replicas-to-write` and `min-replicas-max-lag`.
    #[must_use]
    #[inline]
    pub(crate) fn lacks_replicas(&self) -> bool {
        self.healthy_replicas().is_some_and(|healthy| {
            healthy < self.config.min_replicas_to_write && self.replication.master.is_none()
        })
    }

    /// The number of replicas that count for `min-replicas-to-write`. `None` if that directive or `min-replicas-max-lag` is 0, either
    /// of which turns the check off.
    #[inline(always)]
    pub(crate) fn healthy_replicas(&self) -> Option<usize> {
        if self.config.min_replicas_to_write == 0 || self.config.min_replicas_max_lag_s == 0 {
            return None;
        }
        let lag_ms = self.config.min_replicas_max_lag_s.saturating_mul(1000);
        let is_close = |replica: &ReplicaState| self.now_ms - replica.heard_ms <= lag_ms;
        Some(
            self.replicas()
                .filter(|(_, replica)| is_close(replica))
                .count(),
        )
    }
}

/// Methods of a replica: it follows a master, or becomes a master itself.
impl Server {
    /// Connects to the master of the `replicaof` directive, if there is one.
    pub(crate) fn follow_configured_master(&mut self) {
        let text = self.config.string("replicaof");
        if let Some((host, port)) = text.rsplit_once(' ')
            && let Ok(port) = port.parse()
        {
            let host = host.to_owned();
            self.follow_master(Master { host, port });
        }
    }

    /// Updates the value of the `replicaof` directive, except in cluster mode.
    fn configure_master(&mut self, text: &str) {
        if self.cluster.is_none() {
            // The directive can always be changed, since every text is valid for `replicaof`.
            let _ = self.config.set("replicaof", text);
        }
    }

    /// Makes this server a replica of `master`.
    pub(crate) fn follow_master(&mut self, master: Master) {
        let before = self.replication.master.replace(master.clone());
        if before.is_none() && self.cluster.is_none() {
            self.unblock_all();
        }
        self.configure_master(&format!("{} {}", master.host, master.port));
        self.replication.unlink(self.now_ms);
        self.update_removals();
        self.log(
            crate::log::Level::Notice,
            &format!("Connecting to MASTER {master}"),
        );
        self.replication.targets.send_replace(Some(master));
    }

    /// Makes this server a master and keeps its data set.
    pub(crate) fn become_master(&mut self) {
        if self.replication.master.take().is_none() {
            return;
        }
        self.configure_master("");
        self.replication.targets.send_replace(None);
        self.replication.unlink(self.now_ms);
        let id = hexadecimal(&mut self.random);
        self.replication.rename(id);
        self.replication.db = None;
        self.replication.local_expiries.clear();
        self.end_replicas();
        self.record_removals();
        self.unpause_clients();
    }

    /// Takes over the replication ID and offset of a snapshot that has just been loaded.
    pub(crate) fn begin_history(&mut self, id: String, offset: u64, stream_db: Db) {
        let replication = &mut self.replication;
        replication.id = id;
        replication.offset = offset;
        replication.previous = None;
        replication.backlog.clear();
        replication.is_recording = true;
        replication.db = Some(stream_db);
        self.end_replicas();
        self.renew_append_only();
    }

    /// Resumes replication after a restart; `position` comes from the RDB file. A replica asks its master for the rest of the
    /// stream. A master gets a new replication ID, since it may have lost writes, but accepts replicas that are not ahead of
    /// the file.
    pub(crate) fn resume_history(&mut self, position: Position, stream_db: Db) {
        let is_replica = self.replication.master.is_some() || self.is_cluster_replica();
        let replication = &mut self.replication;
        replication.offset = position.offset;
        replication.is_recording = true;
        if is_replica {
            replication.id = position.id;
            replication.db = Some(stream_db);
        } else {
            replication.previous = Some((position.id, position.offset));
        }
        self.record_removals();
    }

    /// Takes over a new replication ID of the master, whose stream otherwise continues unchanged.
    pub(crate) fn rename_history(&mut self, id: &str) {
        if self.replication.id != id {
            self.replication.rename(id.to_owned());
            self.end_replicas();
        }
    }

    /// Disconnects the replicas of this server, so that they learn the new replication ID when they reconnect. They get
    /// nothing more of the stream: it belongs to the new ID, and they would count it under the old one, which would
    /// cost a full synchronization.
    fn end_replicas(&mut self) {
        self.replication.replicas.retain(|slot| {
            let replica = self.clients.get_mut(*slot);
            replica.is_none_or(|replica| {
                replica.end(Close::AfterReply);
                false
            })
        });
    }

    /// Deletes the data set of a replica before the master's snapshot is loaded directly into memory. The offset is
    /// reset, so that a new full synchronization starts if this one fails.
    pub(crate) fn discard_for_snapshot(&mut self) {
        self.read_clock();
        self.discard_data();
        self.invalidate_all();
        let replication = &mut self.replication;
        replication.backlog.clear();
        (replication.offset, replication.heard_ms) = (0, 0);
        self.end_replicas();
    }

    /// The background work for replication, which [`Server::cron`] does regularly.
    pub(crate) fn replication_cron(&mut self) {
        self.propagate_changed_keys();
        self.continue_failover();
        self.continue_shutdown();
        if !self.pause.is_on() {
            self.replication.local_expiries.expire(&mut self.keyspace);
            self.publish_removals();
        }
        self.start_delayed_syncs();
        self.end_silent_replicas();
        let period_ms = self.config.repl_ping_period_s.max(1) * 1000;
        if self.now_ms - self.pinged_ms >= period_ms {
            self.pinged_ms = self.now_ms;
            self.ping_replicas();
            self.ping_delayed_replicas();
        }
    }

    /// Disconnects the replicas that have sent nothing for `repl-timeout` seconds.
    fn end_silent_replicas(&mut self) {
        // A test that moves a virtual clock would disconnect replicas that had no time to answer.
        if self.replication.replicas.is_empty() || self.clock.is_virtual() {
            return;
        }
        let timeout_s: i64 = self.config.number("repl-timeout");
        let oldest_ms = self.now_ms - timeout_s * 1000;
        let silent = self.replicas().filter_map(|(client, replica)| {
            (replica.acknowledges && replica.heard_ms < oldest_ms).then_some(client.slot)
        });
        for slot in silent.collect::<Vec<_>>() {
            if let Some(replica) = self.clients.get_mut(slot) {
                replica.end(Close::Now);
                let peer = replica.endpoints.peer.clone();
                let message = format!("Disconnecting timedout replica (streaming sync): {peer}");
                self.log(crate::log::Level::Warning, &message);
            }
        }
    }
}
