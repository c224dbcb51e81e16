//! The state of replication: the replication ID and offset, the backlog, the master and the replicas.

use std::collections::VecDeque;
use std::fmt;
use std::net::{IpAddr, SocketAddr};

use tokio::sync::watch;

use crate::keyspace::Db;
use crate::scripting::Receivers;
use crate::server::propagation_state::{PendingChanges, TransactionInStream};
use crate::server::writable_replica::LocalExpiries;

/// The address of a master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Master {
    /// The IP address or host name of the master, as it was configured.
    pub host: String,
    /// The port of the master.
    pub port: u16,
}

impl Master {
    /// The IP address of the master, or `None` if the master was configured by its host name.
    #[must_use]
    pub fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }
}

impl From<SocketAddr> for Master {
    fn from(address: SocketAddr) -> Self {
        Self {
            host: address.ip().to_string(),
            port: address.port(),
        }
    }
}

impl fmt::Display for Master {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.host, self.port)
    }
}

/// A point in the replication stream. An RDB file contains it, so that a restarted server can resume replication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Position {
    /// The replication ID, which says to which stream the offset belongs.
    pub id: String,
    /// The replication offset: the number of bytes in the stream up to this point.
    pub offset: u64,
}

/// What a master knows about a replica.
#[derive(Debug, Clone, Copy, Default)]
pub struct ReplicaState {
    /// The port on which the replica listens, from REPLCONF listening-port.
    pub port: u16,
    /// The offset that the replica has last acknowledged.
    pub acknowledged: u64,
    /// When the replica last sent an acknowledgement, in milliseconds since the Unix epoch.
    pub heard_ms: i64,
    /// Whether the replica receives the replication stream. This is `false` during a full synchronization.
    pub is_online: bool,
    /// Whether the replica has sent `REPLCONF capa eof`: it accepts a snapshot that is followed by an end mark instead
    /// of being preceded by its length.
    pub accepts_end_mark: bool,
    /// Whether the replica has sent REPLCONF rdb-filter-only: it wants a snapshot without keys.
    pub wants_no_keys: bool,
    /// Whether the parts that REPLCONF rdb-filter-only has named do not include the function libraries.
    pub wants_no_functions: bool,
    /// Whether the replica acknowledges its offset regularly. Clients that have sent SYNC do not, for example redis-cli.
    pub acknowledges: bool,
}

/// What a replica has told its master with REPLCONF, apart from [`ReplicaState`].
#[derive(Debug, Default)]
pub(crate) struct Announced {
    /// The replica's `replica-announce-ip`, which can also be a host name.
    pub(crate) host: Option<String>,
    /// The replication offset up to which the replica's append-only file is on the disk, or 0 without that file.
    pub(crate) durable_offset: u64,
    /// Whether the client wants the snapshot without the replication stream, as `redis-cli --rdb` does.
    pub(crate) wants_only_snapshot: bool,
}

/// The progress of receiving a snapshot from the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sync {
    /// The size of the snapshot in bytes, or 0 if the master sends an end mark instead.
    pub bytes: u64,
    /// The number of bytes of the snapshot that have been received.
    pub read: u64,
    /// When data of the snapshot last arrived, in milliseconds since the Unix epoch.
    pub heard_ms: i64,
}

/// A client that WAIT has blocked until enough replicas have caught up.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wait {
    pub(crate) slot: usize,
    pub(crate) offset: u64,
    pub(crate) replicas: usize,
    /// For WAITAOF, what the client wants of this server's own append-only file. `None` stands for WAIT.
    pub(crate) local: Option<LocalWait>,
}

/// What WAITAOF asks about the append-only file of the master.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LocalWait {
    /// The offset in the append-only file after the writes that the client waits for.
    pub(crate) offset: u64,
    /// Whether the client waits until these writes are on the disk, or only wants to know whether they are.
    pub(crate) is_required: bool,
}

/// How far a replica without a connection to its master has come with the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum NextLink {
    /// The replica will connect to the master soon.
    #[default]
    Pending,
    /// The replica waits for the master to accept the connection.
    Connecting,
    /// The replica and the master exchange what they need to know before they synchronize.
    Handshake,
}

/// The state of replication.
#[derive(Debug)]
pub struct Replication {
    /// The replication ID of the data set, which INFO shows as `master_replid`.
    pub id: String,
    /// The replication ID that the data set had before this server became a master, and the offset up to which that ID
    /// is valid. Replicas of the old master can continue with it.
    pub previous: Option<(String, u64)>,
    /// The replication offset of the data set in bytes, which INFO shows as `master_repl_offset`.
    pub offset: u64,
    /// The address of the master, if this server is a replica.
    pub master: Option<Master>,
    /// Whether this replica is connected to its master and receives the replication stream.
    pub is_linked: bool,
    /// The progress of the next connection to the master, while `is_linked` is false.
    pub next_link: NextLink,
    /// When this replica last lost the connection to its master, in milliseconds since the Unix epoch.
    pub unlinked_ms: Option<i64>,
    /// The progress of a full synchronization in which this replica receives the master's snapshot.
    pub sync: Option<Sync>,
    /// A failover that the FAILOVER command has started.
    pub failover: Option<Failover>,
    /// When this replica last received data from its master, in milliseconds since the Unix epoch; 0 for never.
    pub heard_ms: i64,
    pub(crate) backlog: VecDeque<u8>,
    pub(crate) backlog_bytes_max: usize,
    /// Whether this server keeps a backlog of the replication stream. As in Redis, the backlog is created when the
    /// first replica connects.
    pub(crate) is_recording: bool,
    /// Whether the replication stream also goes to the append-only file.
    pub(crate) feeds_file: bool,
    /// The database that the last SELECT in the replication stream has selected.
    pub(crate) db: Option<Db>,
    pub(crate) pending_changes: PendingChanges,
    pub(crate) transaction: TransactionInStream,
    /// Who gets the changes of the running command.
    pub(crate) receivers: Receivers,
    pub(crate) waits: Vec<Wait>,
    /// Whether a replica has sent an acknowledgement since `Server::check_acknowledgements` last ran.
    pub(crate) has_acknowledgement: bool,
    /// The connected replicas, including those in a full synchronization, by their slots in the registry of clients.
    pub(crate) replicas: Vec<usize>,
    pub(crate) targets: watch::Sender<Option<Master>>,
    /// Keys that clients have written on this writable replica, which must expire them itself.
    pub(crate) local_expiries: LocalExpiries,
}

impl Replication {
    /// The state of replication on a master without replicas.
    #[must_use]
    pub fn new(id: String) -> Self {
        Self {
            id,
            previous: None,
            offset: 0,
            master: None,
            is_linked: false,
            next_link: NextLink::default(),
            unlinked_ms: None,
            sync: None,
            failover: None,
            heard_ms: 0,
            backlog: VecDeque::new(),
            backlog_bytes_max: 1 << 20,
            is_recording: false,
            feeds_file: false,
            db: None,
            pending_changes: PendingChanges::default(),
            transaction: TransactionInStream::None,
            receivers: Receivers::default(),
            waits: Vec::new(),
            has_acknowledgement: false,
            replicas: Vec::new(),
            targets: watch::Sender::new(None),
            local_expiries: LocalExpiries::default(),
        }
    }

    /// A channel that tells the task that connects to the master which server is the master now.
    pub(crate) fn targets(&self) -> watch::Receiver<Option<Master>> {
        self.targets.subscribe()
    }

    /// Closes this replica's connection to its master and opens a new one.
    pub(crate) fn reconnect(&self) {
        self.targets.send_modify(|_| {});
    }

    /// Whether the changes of commands must be written to the replication stream: this server is a master, and a
    /// replica has connected before or there is an append-only file.
    #[inline]
    #[must_use]
    pub fn is_recording(&self) -> bool {
        (self.is_recording || self.feeds_file) && self.master.is_none()
    }

    /// Records that this replica has lost the connection to its master.
    pub(crate) fn unlink(&mut self, now_ms: i64) {
        if std::mem::replace(&mut self.is_linked, false) {
            self.unlinked_ms = Some(now_ms);
        }
        self.sync = None;
        self.next_link = NextLink::Pending;
    }

    /// The database that the last SELECT in the replication stream has selected.
    pub(crate) fn stream_db(&self) -> Db {
        self.db.unwrap_or_default()
    }

    /// Sets the database that the last SELECT from the master has selected.
    pub(crate) fn set_stream_db(&mut self, db: Db) {
        self.db = Some(db);
    }

    /// The size of the replication backlog in bytes. The backlog ends at [`Replication::offset`].
    #[must_use]
    pub fn backlog_bytes(&self) -> usize {
        self.backlog.len()
    }

    /// The replication ID and offset that belong to the present data set. Returns `None` without a backlog, or in the
    /// middle of a transaction, since replicas have not received the transaction's first changes yet.
    pub(crate) fn position(&self) -> Option<Position> {
        (self.is_recording && self.is_between_commands()).then(|| Position {
            id: self.id.clone(),
            offset: self.offset,
        })
    }

    /// Whether the replication stream contains every change that was made so far, and no part of a transaction.
    pub(crate) fn is_between_commands(&self) -> bool {
        self.transaction == TransactionInStream::None && self.pending_changes.is_empty()
    }

    pub(crate) fn append(&mut self, bytes: &[u8]) {
        self.offset += bytes.len() as u64;
        let kept = bytes.len().saturating_sub(self.backlog_bytes_max);
        self.backlog.extend(bytes.get(kept..).unwrap_or_default());
        let surplus = self.backlog.len().saturating_sub(self.backlog_bytes_max);
        self.backlog.drain(..surplus);
    }

    /// The part of the replication stream after `offset`, if `id` is valid for that offset and the backlog still
    /// contains this part.
    pub(crate) fn since(&self, id: &[u8], offset: u64) -> Option<Vec<u8>> {
        let previous = self.previous.as_ref();
        let is_same = id == self.id.as_bytes()
            || previous.is_some_and(|(old, until)| id == old.as_bytes() && offset <= *until);
        let missing = usize::try_from(self.offset.checked_sub(offset)?).ok()?;
        let skipped = self.backlog.len().checked_sub(missing)?;
        (is_same && self.is_recording).then(|| self.backlog.iter().skip(skipped).copied().collect())
    }

    /// Changes the replication ID of the data set. The old ID stays valid up to the present offset.
    pub(crate) fn rename(&mut self, id: String) {
        let old = std::mem::replace(&mut self.id, id);
        self.previous = Some((old, self.offset));
    }
}

/// A failover that the FAILOVER command has started on this master.
#[derive(Debug)]
pub struct Failover {
    /// The replica that is to become the master. With `None`, the first replica that has caught up becomes the master.
    pub(crate) target: Option<Master>,
    /// When the failover times out, in milliseconds since the Unix epoch.
    pub(crate) deadline_ms: Option<i64>,
    /// Whether FAILOVER was called with FORCE: after the timeout, the target becomes the master although it has not
    /// caught up.
    pub(crate) is_forced: bool,
    /// Whether the replica that becomes the master has been chosen.
    pub(crate) is_decided: bool,
}

impl Failover {
    /// The state of a failover as INFO shows it in `master_failover_state`.
    #[must_use]
    pub fn state(failover: Option<&Self>) -> &'static str {
        match failover {
            None => "no-failover",
            Some(failover) if failover.is_decided => "failover-in-progress",
            Some(_) => "waiting-for-sync",
        }
    }
}
