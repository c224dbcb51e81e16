//! Targets of real servers in five topologies, and a judge of their outages that uses no code of cachebench.

use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU16};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use super::cluster_failovers::cluster;
use super::redis;
use super::sentinel::Sentinel;
use crate::common::Server;
use crate::common::wait::wait_until;

const POLL: Duration = Duration::from_millis(50);
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Topology {
    Single,
    /// A master with replicas behind a forwarder, as in a hosted service.
    Address,
    /// The same with Redis 6.2.
    OldAddress,
    Shards,
    Sentinel,
    Cluster,
}

impl Topology {
    pub(super) fn has_one_address(self) -> bool {
        matches!(self, Self::Address | Self::OldAddress)
    }
}

/// Returns the ports at which a client could now find the shard with this number.
type Directory = Arc<dyn Fn(usize) -> Vec<u16> + Send + Sync>;

pub(super) struct Target {
    pub(super) servers: Vec<Server>,
    pub(super) url: String,
    /// The port to which the forwarder leads new connections.
    pub(super) forwarded: Arc<AtomicU16>,
    directory: Directory,
    _sentinel: Option<Sentinel>,
}

impl Target {
    /// Sentinels and clusters give a master up after `detection_ms`.
    pub(super) fn start(topology: Topology, detection_ms: u32) -> Option<Self> {
        let servers = match topology {
            Topology::Single => vec![redis("")?],
            Topology::Shards => (0..3).map(|_| redis("")).collect::<Option<_>>()?,
            Topology::Address | Topology::Sentinel => master_with_replicas(redis)?,
            Topology::OldAddress => master_with_replicas(|directives| {
                let directives: Vec<_> = directives.split_whitespace().collect();
                Server::start_version("redis6-server", &[], &directives)
            })?,
            Topology::Cluster => cluster(detection_ms)?,
        };
        let ports: Vec<u16> = servers.iter().map(|server| server.port).collect();
        let forwarded = Arc::new(AtomicU16::new(ports[0]));
        let mut sentinel = None;
        let (url, directory): (String, Directory) = match topology {
            Topology::Single => (servers[0].url(), Arc::new(move |_| ports.clone())),
            Topology::Cluster => (
                servers[2].url(),
                Arc::new(move |shard| vec![ports[shard], ports[shard + 3]]),
            ),
            Topology::Shards => {
                let addresses: Vec<String> = ports
                    .iter()
                    .map(|port| format!("127.0.0.1:{port}"))
                    .collect();
                (
                    format!("redis://{}", addresses.join(",")),
                    Arc::new(move |shard| vec![ports[shard]]),
                )
            }
            Topology::Address | Topology::OldAddress => {
                let port = forward(Arc::clone(&forwarded));
                (
                    format!("redis://127.0.0.1:{port}"),
                    Arc::new(move |_| vec![port]),
                )
            }
            Topology::Sentinel => {
                let started = sentinel.insert(Sentinel::start(&servers[0]));
                let own = started.url();
                ask::<()>(
                    &own,
                    &format!("SENTINEL SET shop down-after-milliseconds {detection_ms}"),
                )
                .unwrap();
                let named = move |_| {
                    Some(ask::<(String, u16)>(&own, "SENTINEL get-master-addr-by-name shop")?.1)
                };
                let url = format!(
                    "redis+sentinel://127.0.0.1:{}/shop?sentinel_password=watch",
                    started.port
                );
                (
                    url,
                    Arc::new(move |shard| named(shard).into_iter().collect()),
                )
            }
        };
        Some(Self {
            servers,
            url,
            forwarded,
            directory,
            _sentinel: sentinel,
        })
    }
}

fn master_with_replicas(redis: fn(&str) -> Option<Server>) -> Option<Vec<Server>> {
    let master = redis("--repl-diskless-sync-delay 0 --repl-ping-replica-period 1")?;
    let replica = || {
        redis(&format!(
            "--repl-diskless-sync-delay 0 --replicaof 127.0.0.1 {}",
            master.port
        ))
    };
    let replicas = [replica()?, replica()?];
    wait_until("both replicas are connected", || {
        master
            .ask::<String>("INFO replication")
            .matches("state=online")
            .count()
            == 2
    });
    Some([master].into_iter().chain(replicas).collect())
}

/// Starts a forwarder to the port in `destination`, and returns its own.
fn forward(destination: Arc<AtomicU16>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let copy = |from: &TcpStream, to: &TcpStream| {
        let [mut from, mut to] = [from, to].map(|stream| stream.try_clone().unwrap());
        to.set_nodelay(true).unwrap();
        thread::spawn(move || {
            let _ = std::io::copy(&mut from, &mut to);
            to.shutdown(Shutdown::Both)
        });
    };
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            if let Ok(server) = TcpStream::connect(("127.0.0.1", destination.load(SeqCst))) {
                copy(&client, &server);
                copy(&server, &client);
            }
        }
    });
    port
}

/// Sends a command on a fresh connection. Returns `None` after any failure.
fn ask<T: redis::FromRedisValue>(url: &str, line: &str) -> Option<T> {
    let mut connection = redis::Client::open(url)
        .ok()?
        .get_connection_with_timeout(PATIENCE)
        .ok()?;
    connection.set_read_timeout(Some(PATIENCE)).ok()?;
    let words: Vec<&str> = line.split(' ').collect();
    redis::cmd(words[0])
        .arg(&words[1..])
        .query(&mut connection)
        .ok()
}

/// Writes to one shard on a fresh connection every 50 ms, without waiting for earlier attempts.
pub(super) struct Judge {
    successes: Arc<Mutex<Vec<Instant>>>,
    is_stopped: Arc<AtomicBool>,
}

impl Judge {
    pub(super) fn of(target: &Target, shard: usize) -> Self {
        let judge = Self {
            successes: Arc::default(),
            is_stopped: Arc::default(),
        };
        // These tags belong to the first and the second third of the hash slots.
        let write = ["SET judge{b} 1", "SET judge{c} 1"][shard];
        let directory = Arc::clone(&target.directory);
        let successes = Arc::clone(&judge.successes);
        let is_stopped = Arc::clone(&judge.is_stopped);
        thread::spawn(move || {
            while !is_stopped.load(SeqCst) {
                for port in directory(shard) {
                    let successes = Arc::clone(&successes);
                    thread::spawn(move || {
                        ask::<()>(&format!("redis://127.0.0.1:{port}"), write)
                            .map(|()| successes.lock().unwrap().push(Instant::now()))
                    });
                }
                thread::sleep(POLL);
            }
        });
        judge.wait_until_served();
        judge
    }

    /// Waits for so many further successes that a slower client has had one too.
    pub(super) fn wait_until_served(&self) {
        let count = || self.successes.lock().unwrap().len();
        let before = count();
        wait_until("the shard is served", || count() >= before + 25);
    }

    pub(super) fn longest_gap(&self) -> Duration {
        let successes = self.successes.lock().unwrap();
        let gaps = successes.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap_or_default().saturating_sub(POLL)
    }
}

impl Drop for Judge {
    fn drop(&mut self) {
        self.is_stopped.store(true, SeqCst);
    }
}
