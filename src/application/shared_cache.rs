//! The connection of an application server to the cache server, or to the nodes of a cluster.
//!
//! The cache must not make the application slower than the database is. If a command fails or takes longer than the
//! time limit, its connection is closed, and all further requests skip the cache. Meanwhile, a task connects again and
//! looks up a key. As soon as this succeeds within the time limit, the cache is used again.
//!
//! In a cluster, each master has a connection of its own, so that the failure of one does not affect the pages of the
//! others. These connections follow redirections, as after a failover.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{
    AsyncConnectionConfig, Cmd, ProtocolVersion, PushInfo, PushKind, RedisConnectionInfo, Value,
};
use tokio::task::AbortHandle;
use tokio::time::{sleep, timeout};

use super::cached_page::{decode, encode};
use super::lifetime::Lifetime;
use super::local_cache::LocalCache;
use super::shared_contents::master;
use super::statistics::Statistics;
use crate::origin::Page;
use cachebench_loadgen::{Access, LoadError, open_connection};
use cachebench_support::threads::locked;

/// Time to live of the empty value that a page gets before it is deleted, if the deletion fails.
const GONE_MS: u64 = 1000;
/// Time between two attempts to reach the cache server again.
const RETRY: Duration = Duration::from_millis(50);

/// The cache that all application servers share, as one of them uses it.
#[derive(Debug)]
pub(super) struct SharedCache {
    access: Access,
    pub(super) lifetime: Lifetime,
    /// Time limit for a command.
    limit: Duration,
    /// The local cache that the cache server keeps right by invalidation messages, if it does.
    tracked: Option<Arc<LocalCache>>,
    statistics: Arc<Statistics>,
    /// The connections, by the index of the master in the cluster. There is only one without a cluster.
    /// No code that holds a lock can leave its state half changed.
    nodes: Mutex<HashMap<usize, Arc<NodeConnection>>>,
}

/// A connection that is established again after it was lost.
#[derive(Debug)]
struct NodeConnection {
    /// The name of a key on this node.
    probe: Box<[u8]>,
    state: Mutex<ConnectionState>,
}

impl NodeConnection {
    fn new(probe: &[u8]) -> Self {
        Self {
            probe: probe.into(),
            state: Mutex::default(),
        }
    }
}

#[derive(Debug, Default)]
struct ConnectionState {
    /// The number of connections that were lost.
    lost: u64,
    /// `None` while the connection is being established.
    opened: Option<OpenConnection>,
}

/// An open connection. Dropping it closes the socket.
#[derive(Debug)]
struct OpenConnection {
    connection: MultiplexedConnection,
    driver: AbortHandle,
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

impl SharedCache {
    /// Creates a client that connects when it is first used. Commands get the time
    /// limit `limit`. If `tracked` is given, the cache server reports changed pages, which are removed from there.
    pub(super) fn new(
        access: &Access,
        lifetime: impl Into<Lifetime>,
        limit: Duration,
        tracked: Option<Arc<LocalCache>>,
        statistics: Arc<Statistics>,
    ) -> Self {
        Self {
            access: access.clone(),
            lifetime: lifetime.into(),
            limit,
            tracked,
            statistics,
            nodes: Mutex::default(),
        }
    }

    /// Reads a page. Returns `None` if it is missing or the cache cannot be used.
    pub(super) async fn get(self: &Arc<Self>, name: &[u8]) -> Option<Page> {
        match self.ask(name, &Cmd::get(name)).await? {
            Value::BulkString(value) => decode(&value),
            _ => None,
        }
    }

    /// Stores a page for its time to live.
    pub(super) async fn set(self: &Arc<Self>, name: &[u8], page: &Page) {
        let ttl_ms = milliseconds(self.lifetime.draw());
        self.ask(name, &Cmd::pset_ex(name, encode(page), ttl_ms))
            .await;
    }

    pub(super) async fn time_left(self: &Arc<Self>, name: &[u8]) -> Option<Duration> {
        match self.ask(name, &Cmd::pttl(name)).await? {
            Value::Int(left_ms) => Some(Duration::from_millis(left_ms.try_into().ok()?)),
            _ => None,
        }
    }

    /// Takes the lock for the query of a page, which ends by itself after `length`. Returns false if another server has it. A cache
    /// that cannot be used keeps nobody from querying.
    pub(super) async fn lock(self: &Arc<Self>, name: &[u8], length: Duration) -> bool {
        let lock = lock_name(name);
        let mut command = Cmd::set(&lock, 1);
        command.arg("NX").arg("PX").arg(milliseconds(length));
        self.ask(&lock, &command).await != Some(Value::Nil)
    }

    pub(super) async fn unlock(self: &Arc<Self>, name: &[u8]) {
        let lock = lock_name(name);
        self.ask(&lock, &Cmd::del(&lock)).await;
    }

    /// Deletes a page. Application servers that track the page get an invalidation message, even if it is missing.
    pub(super) async fn delete(self: &Arc<Self>, name: &[u8]) {
        if self.tracked.is_some() {
            // Deleting a missing key changes nothing, so nobody would be told. But another server may just be querying
            // the old row, which it must not store.
            self.ask(name, &Cmd::pset_ex(name, b"", GONE_MS)).await;
        }
        self.ask(name, &Cmd::del(name)).await;
    }

    /// Connects to the node of the key `name`.
    pub(super) async fn connect(self: &Arc<Self>, name: &[u8]) -> Result<(), LoadError> {
        let node = Arc::new(NodeConnection::new(name));
        let opened = self.open(&node).await?;
        locked(&node.state).opened = Some(opened);
        let master = master(&self.access, name);
        locked(&self.nodes).insert(master, node);
        Ok(())
    }

    /// Closes all connections and opens new ones.
    pub(super) fn restart(self: &Arc<Self>) {
        let nodes: Vec<_> = locked(&self.nodes).values().cloned().collect();
        for node in nodes {
            let lost = locked(&node.state).lost;
            self.replace(&node, lost);
        }
    }

    /// Sends a command for the key `name`. Returns `None` if it failed, or if the cache is skipped because an earlier
    /// command has failed.
    async fn ask(self: &Arc<Self>, name: &[u8], command: &Cmd) -> Option<Value> {
        let node = self.node(name);
        let (mut connection, lost) = {
            let state = locked(&node.state);
            (state.opened.as_ref()?.connection.clone(), state.lost)
        };
        let answer = timeout(self.limit, connection.send_packed_command(command)).await;
        match answer.map(|answer| answer.and_then(Value::extract_error)) {
            Ok(Ok(value)) => return Some(value),
            // The server rejects this command, but may answer others.
            Ok(Err(error)) if error.code().is_some_and(|code| !code.starts_with("node_")) => {}
            Ok(Err(_)) | Err(_) => self.replace(&node, lost),
        }
        self.statistics.cache_failed();
        None
    }

    /// Returns the connection for the key `name`.
    fn node(self: &Arc<Self>, name: &[u8]) -> Arc<NodeConnection> {
        let master = master(&self.access, name);
        let mut nodes = locked(&self.nodes);
        let node = nodes.entry(master).or_insert_with(|| {
            let node = Arc::new(NodeConnection::new(name));
            tokio::spawn(Arc::clone(self).establish(Arc::clone(&node)));
            node
        });
        Arc::clone(node)
    }

    /// Closes a connection and starts to open another one, unless this has already happened since `lost` connections
    /// were lost.
    fn replace(self: &Arc<Self>, node: &Arc<NodeConnection>, lost: u64) {
        let mut state = locked(&node.state);
        if state.lost != lost || state.opened.is_none() {
            return;
        }
        state.lost += 1;
        state.opened = None;
        drop(state);
        self.forget_tracked_pages();
        let (cache, node) = (Arc::clone(self), Arc::clone(node));
        tokio::spawn(async move {
            Arc::clone(&cache).establish(node).await;
            cache.statistics.reconnected();
        });
    }

    /// Empties the local cache, because the cache server cannot report changes of its pages any more.
    fn forget_tracked_pages(&self) {
        if let Some(tracked) = &self.tracked {
            tracked.clear();
        }
    }

    /// Tries to connect until the cache can be used.
    async fn establish(self: Arc<Self>, node: Arc<NodeConnection>) {
        loop {
            match self.open(&node).await {
                Ok(opened) => {
                    locked(&node.state).opened = Some(opened);
                    return;
                }
                Err(_) => sleep(RETRY).await,
            }
        }
    }

    /// Opens a connection and looks up a key on it.
    async fn open(
        self: &Arc<Self>,
        node: &Arc<NodeConnection>,
    ) -> Result<OpenConnection, LoadError> {
        let stream = open_connection(&self.access).await?;
        let mut login = RedisConnectionInfo::default().set_skip_set_lib_name();
        let mut config = AsyncConnectionConfig::new().set_response_timeout(None);
        if let Some(tracked) = self.tracked.clone() {
            login = login.set_protocol(ProtocolVersion::RESP3);
            config = config.set_push_sender(move |push| invalidate(&tracked, &push));
        }
        let opening = MultiplexedConnection::new_with_config(&login, stream, config);
        let (connection, driver) = within(self.access.timeout, opening).await?;
        let (cache, of, lost) = (Arc::clone(self), Arc::clone(node), locked(&node.state).lost);
        let driver = tokio::spawn(async move {
            driver.await;
            cache.replace(&of, lost);
        });
        let mut opened = OpenConnection {
            connection,
            driver: driver.abort_handle(),
        };
        if self.tracked.is_some() {
            let track = redis::cmd("CLIENT").arg("TRACKING").arg("ON").to_owned();
            within(self.limit, track.exec_async(&mut opened.connection)).await?;
        }
        let look_up = Cmd::exists(&*node.probe);
        within(self.limit, look_up.exec_async(&mut opened.connection)).await?;
        Ok(opened)
    }
}

fn lock_name(page: &[u8]) -> Vec<u8> {
    [page, b":lock"].concat()
}

fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(1)
}

/// Waits for an answer of the cache server, but at most for the time `limit`.
async fn within<T>(
    limit: Duration,
    answer: impl Future<Output = redis::RedisResult<T>>,
) -> Result<T, LoadError> {
    let answer = timeout(limit, answer).await;
    answer.map_err(|_| LoadError::Timeout(limit))?.map_err(|error| {
        LoadError::Application(format!(
            "the cache server rejects an application server: {error}; check its log, and the permissions of the user"
        ))
    })
}

/// Removes the pages that the cache server reports as changed. Without a list of keys, everything was deleted.
fn invalidate(tracked: &LocalCache, push: &PushInfo) -> Result<(), std::convert::Infallible> {
    match (&push.kind, push.data.as_slice()) {
        (PushKind::Invalidate, [Value::Array(names)]) => {
            for name in names {
                if let Value::BulkString(name) = name {
                    tracked.invalidate(name);
                }
            }
        }
        (PushKind::Invalidate | PushKind::Disconnection, _) => tracked.clear(),
        _ => {}
    }
    Ok(())
}
