//! Looks up which pages the cache servers hold after a phase, and how much memory they use.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, RedisConnectionInfo};
use tokio::task::JoinHandle;

use super::cached_page::PageKey;
use cachebench_loadgen::{Access, open_connection};
use cachebench_model::plan::KeySpace;
use cachebench_traffic::{KeyNames, slot};

/// Maximum number of keys that are looked up. The pages of further keys are not counted.
const KEYS_MAX: u64 = 1 << 20;
/// Number of keys that are looked up at once.
const BATCH: usize = 500;
/// Time limit for connecting and for each command. A cache server that has failed must not hold up the run.
const LIMIT: Duration = Duration::from_secs(2);

/// What the cache servers hold. Servers that cannot be reached hold nothing.
#[derive(Debug, Default)]
pub(super) struct SharedContents {
    /// The name of each page, with the number of the master that holds it.
    pub(super) pages: Vec<(Arc<[u8]>, usize)>,
    /// The memory that all masters use, in bytes.
    pub(super) used_bytes: u64,
}

/// Returns the number of the cluster's master that holds a key, or 0 without a cluster.
pub(super) fn master(access: &Access, name: &[u8]) -> usize {
    let cluster = access.cluster.as_ref();
    cluster.map_or(0, |map| map.owner(slot::of_key(name)))
}

/// Asks all cache servers for their memory, and for the pages of `keys`. The lookups do not count as accesses.
pub(super) async fn read(access: &Access, keys: &KeySpace) -> SharedContents {
    let (names, mut by_master) = (KeyNames::new(keys), HashMap::<_, Vec<_>>::new());
    for key in 0..keys.count.min(KEYS_MAX) {
        let name = PageKey::new(key, &names).name;
        let master = master(access, &name);
        by_master.entry(master).or_default().push(name);
    }
    let mut contents = SharedContents::default();
    for (master, server) in masters(access) {
        let names = by_master.remove(&master).unwrap_or_default();
        if let Some(mut connection) = Connection::open(&server).await {
            contents.used_bytes += connection.used_bytes().await.unwrap_or(0);
            let present = connection.present(&names).await;
            contents.pages.extend(present.map(|name| (name, master)));
        }
    }
    contents
}

/// Returns the memory that all cache servers use, in bytes.
pub(super) async fn used_bytes(access: &Access) -> u64 {
    let mut used_bytes = 0;
    for (_, server) in masters(access) {
        if let Some(mut connection) = Connection::open(&server).await {
            used_bytes += connection.used_bytes().await.unwrap_or(0);
        }
    }
    used_bytes
}

/// Returns each master of the cluster with its number, or the single server.
fn masters(access: &Access) -> Vec<(usize, Access)> {
    let access = Access {
        timeout: access.timeout.min(LIMIT),
        ..access.clone()
    };
    let Some(map) = &access.cluster else {
        return vec![(0, access)];
    };
    let (owners, peers) = (map.owners(), map.peers());
    let is_master = |number: &usize| owners.iter().any(|owner| usize::from(*owner) == *number);
    let masters = peers.into_iter().enumerate();
    let masters = masters.filter(|(number, _)| is_master(number));
    masters
        .map(|(number, peer)| (number, access.at(peer)))
        .collect()
}

/// A connection to one server.
struct Connection {
    connection: MultiplexedConnection,
    driver: JoinHandle<()>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

impl Connection {
    async fn open(server: &Access) -> Option<Self> {
        let stream = open_connection(server).await.ok()?;
        let login = RedisConnectionInfo::default().set_skip_set_lib_name();
        let config = AsyncConnectionConfig::new().set_response_timeout(Some(LIMIT));
        let opening = MultiplexedConnection::new_with_config(&login, stream, config);
        let (connection, driver) = opening.await.ok()?;
        Some(Self {
            connection,
            driver: tokio::spawn(driver),
        })
    }

    async fn used_bytes(&mut self) -> Option<u64> {
        let info = redis::cmd("INFO").arg("memory").to_owned();
        let info: String = info.query_async(&mut self.connection).await.ok()?;
        let mut lines = info.lines();
        let used = lines.find_map(|line| line.strip_prefix("used_memory:"));
        used?.trim().parse().ok()
    }

    /// Returns those of `names` that are in the cache.
    async fn present(&mut self, names: &[Arc<[u8]>]) -> impl Iterator<Item = Arc<[u8]>> + use<> {
        let mut present = Vec::new();
        for names in names.chunks(BATCH) {
            let mut lookups = redis::pipe();
            for name in names {
                lookups.exists(&**name);
            }
            let found: Vec<bool> = match lookups.query_async(&mut self.connection).await {
                Ok(found) => found,
                Err(_) => break,
            };
            let found = names
                .iter()
                .zip(found)
                .filter(|(_, is_present)| *is_present);
            present.extend(found.map(|(name, _)| Arc::clone(name)));
        }
        present.into_iter()
    }
}
