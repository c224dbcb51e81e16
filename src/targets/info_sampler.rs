//! Samples a server's INFO during the load, on a connection and a thread of its own.
//!
//! The first samples of a single server are 10 ms apart. Whenever there are [`SAMPLES_MAX`] samples, every second one is dropped and the
//! interval doubles. This limits memory, and the disturbance by samples in a long phase. If the length of the run is
//! known, sampling starts with the interval that it would end with.
//!
//! The same thread polls the counters that explain stalls. If a sample and a poll are due together, one INFO command serves both.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::admin_connection::{Control, Info, SAMPLED_SECTIONS, at_once};
use super::error::{TargetError, start_thread};
use super::memcached::slabs;
use super::polls::{Poll, Polls};
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::recording::records::Sample;
use cachebench_model::recording::stalls::SLOW_MIN_NS;
use cachebench_model::server_counters::ServerCounters;
use cachebench_support::system::{ProcessTree, set_idle_priority, thread_delay};

/// Time between the first INFO samples if the length of the run is unknown.
const FIRST_INTERVAL: Duration = Duration::from_millis(10);
/// Maximum number of INFO samples of a run that are kept.
const SAMPLES_MAX: usize = 64;
/// Time between two polls, each of which takes about 0.35 ms of the server's CPU time. Longer intervals of samples are multiples of it.
const POLL_INTERVAL: Duration = Duration::from_millis(160);
/// The sections of INFO that a poll reads.
const POLLED_SECTIONS: [&str; 6] = [
    "server",
    "stats",
    "cpu",
    "commandstats",
    "persistence",
    "debug",
];

/// Where the resident memory of a target comes from.
#[derive(Clone, Copy)]
pub(super) enum Resident {
    /// From the system. INFO updates the value less often, and that of a proxy may be its backend's.
    Of(ProcessTree),
    Reported,
    /// Our own process also has the load generator.
    Unknown,
}

#[derive(Clone, Copy)]
pub(super) struct Settings {
    pub(super) resident: Resident,
    /// The times of samples are in seconds since then.
    pub(super) origin: Instant,
    /// The run takes at least this long.
    pub(super) length_min: Duration,
    pub(super) reads_from_replicas: bool,
    pub(super) has_virtual_clock: bool,
}

/// The polls of a server, or the reason why there are none.
#[derive(Debug)]
pub struct Polled {
    pub peer: Peer,
    pub polls: Result<Polls, &'static str>,
}

/// All that a sampler has found.
#[derive(Debug, Default)]
pub struct Sampled {
    pub watched: Watched,
    pub polled: Vec<Polled>,
    /// `None` if no server reports them.
    pub full_resyncs: Option<u64>,
}

/// A running INFO sampler.
#[derive(Debug)]
pub struct Watch {
    /// Dropping this sender ends the sampler's thread.
    stop: Sender<()>,
    thread: JoinHandle<Sampled>,
    is_held: Arc<AtomicBool>,
    used_bytes: Arc<AtomicU64>,
}

struct Watcher {
    /// Connections to the server, or to all nodes of a cluster.
    nodes: Vec<Node>,
    /// Present for a Redis Cluster, in which other nodes can become masters.
    cluster: Option<Access>,
    settings: Settings,
    samples: Vec<Sample>,
    used_bytes: Arc<AtomicU64>,
    interval: Duration,
}

struct Node {
    control: Control,
    /// The server to which the counters belong.
    peer: Peer,
    counters: Counters,
    /// Whether the samples include it, which is not so for replicas and replaced masters.
    is_sampled: bool,
    /// Whether its counters have run on since they were last read for a sample.
    has_lapse: bool,
    /// The last one is that of the present server. There are several after a failover.
    polled: Vec<Polled>,
    quickest_s: f64,
}

/// What one INFO command is for.
#[derive(Clone, Copy)]
struct Due {
    sample: bool,
    poll: bool,
}

/// The INFO samples of a run.
#[derive(Debug, Default)]
pub struct Watched {
    /// The INFO samples in time order.
    pub samples: Vec<Sample>,
    /// Whether a server reset its counters during the run. Evictions and expiries between the last sample and the reset
    /// are then missing from the samples.
    pub is_incomplete: bool,
}

/// The counters of one node, such as evicted keys, since the sampler started.
#[derive(Debug, Default)]
struct Counters {
    /// Whether the node reset its counters since the sampler started.
    is_incomplete: bool,
    evicted_keys: Counter,
    expired_keys: Counter,
    hits: Counter,
    misses: Counter,
    cpu_us: Counter,
    full_resyncs: Counter,
    reports_resyncs: bool,
}

/// One counter in a server's INFO. The server starts it again at 0 after a restart or CONFIG RESETSTAT.
#[derive(Debug, Default, Clone, Copy)]
struct Counter {
    last: u64,
    total: u64,
}

impl Watch {
    /// Starts a sampler. Evictions and other events are counted from now on.
    ///
    /// # Errors
    ///
    /// When the server cannot be reached.
    pub(super) fn start(access: &Access, settings: Settings) -> Result<Self, TargetError> {
        let open = |node: &Access| Node::open(node, settings);
        let mut nodes = at_once(&access.nodes(), open)
            .into_iter()
            .collect::<Result<Vec<_>, _>>()?;
        if let Some(map) = access
            .cluster
            .as_ref()
            .filter(|_| settings.reads_from_replicas)
        {
            for (peer, _) in map.replica_list() {
                if nodes.iter().any(|node| node.peer == peer) {
                    continue;
                }
                // The load reports a replica that cannot be reached.
                let replica = open(&access.at(peer)).ok();
                nodes.extend(replica.map(|node| Node {
                    is_sampled: false,
                    ..node
                }));
            }
        }
        let used_bytes = Arc::<AtomicU64>::default();
        let interval = first_interval(settings.length_min).max(least_interval(nodes.len()));
        let mut watcher = Watcher {
            used_bytes: Arc::clone(&used_bytes),
            nodes,
            cluster: access.is_cluster().then(|| access.clone()),
            settings,
            samples: Vec::new(),
            interval,
        };
        // On a busy machine, the thread may not run before a short load has ended.
        watcher.ask(Due::BOTH);
        let (stop, stopped) = mpsc::channel();
        let is_held = Arc::<AtomicBool>::default();
        let held = Arc::clone(&is_held);
        let thread = start_thread("watch", move || watcher.run(&stopped, &held))?;
        Ok(Self {
            stop,
            thread,
            is_held,
            used_bytes,
        })
    }

    /// Takes a last INFO sample, ends the sampler's thread and returns all samples.
    #[must_use]
    pub fn stop(self) -> Watched {
        self.stop_with_polls().watched
    }
}

impl Watch {
    /// While the sampler is held, it skips its samples, which would disturb the load on another server.
    pub fn hold(&self, is_held: bool) {
        self.is_held.store(is_held, Ordering::Relaxed);
    }

    /// Follows `used_memory` of the latest sample, which is 0 if the server does not report it.
    pub fn used_bytes(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.used_bytes)
    }

    pub fn stop_with_polls(self) -> Sampled {
        drop(self.stop);
        self.thread.join().unwrap_or_default()
    }
}

/// The first interval for this number of nodes. A sample asks all of them, so they are asked less often than a single server.
fn least_interval(nodes: usize) -> Duration {
    (FIRST_INTERVAL * nodes.next_power_of_two() as u32).min(POLL_INTERVAL)
}

/// Returns the interval between samples that a run of this length would end with.
fn first_interval(length: Duration) -> Duration {
    let mut interval = FIRST_INTERVAL;
    while interval * SAMPLES_MAX as u32 <= length {
        interval *= 2;
    }
    interval
}

impl Due {
    const BOTH: Self = Self {
        sample: true,
        poll: true,
    };
}

impl Watcher {
    /// Takes samples until `stopped` is closed. Samples are skipped while the server does not answer.
    fn run(mut self, stopped: &mpsc::Receiver<()>, is_held: &AtomicBool) -> Sampled {
        // Without polls, no sample is urgent, and the server and the load may share one core.
        if self.settings.has_virtual_clock {
            set_idle_priority();
        }
        let mut elapsed = Duration::ZERO;
        let mut next_sample = self.interval;
        let mut next_poll = POLL_INTERVAL;
        loop {
            let next = next_sample.min(next_poll);
            if stopped.recv_timeout(next - elapsed) != Err(RecvTimeoutError::Timeout) {
                break;
            }
            elapsed = next;
            let due = Due {
                sample: next_sample == next,
                poll: next_poll == next,
            };
            if due.sample {
                self.thin_out();
                next_sample += self.interval;
            }
            if due.poll {
                next_poll += POLL_INTERVAL;
            }
            if !is_held.load(Ordering::Relaxed) {
                self.ask(due);
            }
        }
        self.ask(Due::BOTH);
        let watched = Watched {
            is_incomplete: self.nodes.iter().any(|node| node.counters.is_incomplete),
            samples: self.samples,
        };
        let reporting = self
            .nodes
            .iter()
            .filter(|node| node.counters.reports_resyncs);
        Sampled {
            watched,
            full_resyncs: reporting
                .map(|node| node.counters.full_resyncs.total)
                .reduce(u64::saturating_add),
            polled: self
                .nodes
                .into_iter()
                .flat_map(|node| node.polled)
                .collect(),
        }
    }

    /// Starts to sample a node once the clients use it as a master, and stops when it fails and another one has its slots.
    fn follow_topology(&mut self) {
        let Some((access, map)) = self
            .cluster
            .as_ref()
            .and_then(|access| Some((access, access.cluster.as_ref()?)))
        else {
            return;
        };
        for peer in map.peers() {
            if !self.nodes.iter().any(|node| node.peer == peer) {
                // The load reports a node that cannot be reached.
                self.nodes
                    .extend(Node::open(&access.at(peer), self.settings));
            }
        }
        let failing = map.failing_peers();
        for node in &mut self.nodes {
            if map.is_master(&node.peer) {
                node.is_sampled = true;
            } else if failing.contains(&node.peer) {
                // A master that is cut off goes on calling itself one.
                node.is_sampled = false;
            }
            node.has_lapse |= !node.is_sampled;
        }
    }

    fn ask(&mut self, due: Due) {
        // The time of the sample is read before INFO is sent, so that the reply includes everything that happened up to
        // this time.
        self.follow_topology();
        let origin = self.settings.origin;
        let is_cluster = self.cluster.is_some();
        let at_s = origin.elapsed().as_secs_f64();
        // `ask` returns `None` for a cluster node that is down, and such nodes are skipped.
        let answers = self.nodes.iter_mut().filter_map(|node| {
            let info = node.ask(due, origin)?;
            // A master that has become a replica has the keys of its successor.
            let is_replica = is_cluster && info.text("role") == "slave";
            node.has_lapse |= is_replica;
            if is_replica { None } else { node.count(info) }
        });
        let now: Vec<Info> = answers.collect();
        if now.is_empty() {
            return;
        }
        let sum = |name| now.iter().map(|info| info.count(name)).sum::<u64>();
        let rss_bytes = match self.settings.resident {
            // `memory-like` says nothing about the process of a real server.
            _ if now.iter().any(|info| info.has_field("memory_like")) => 0,
            Resident::Of(processes) => processes
                .resident_bytes()
                .unwrap_or_else(|| sum("used_memory_rss")),
            Resident::Reported => sum("used_memory_rss"),
            Resident::Unknown => 0,
        };
        let nodes = &self.nodes;
        let total = |counter: fn(&Counters) -> Counter| {
            let totals = nodes.iter().map(|node| counter(&node.counters).total);
            totals.sum::<u64>()
        };
        self.used_bytes.store(sum("used_memory"), Ordering::Relaxed);
        self.samples.push(Sample {
            at_s,
            used_memory_bytes: now
                .iter()
                .map(|info| slabs::memory_bytes(info).unwrap_or_else(|| info.count("used_memory")))
                .sum(),
            rss_bytes,
            keys: now.iter().map(Info::keys).sum(),
            evicted_keys: total(|counters| counters.evicted_keys),
            expired_keys: total(|counters| counters.expired_keys),
            hits: total(|counters| counters.hits),
            misses: total(|counters| counters.misses),
            cpu_s: total(|counters| counters.cpu_us) as f64 / 1e6,
        });
    }

    fn thin_out(&mut self) {
        if self.samples.len() >= SAMPLES_MAX {
            let mut odd = false;
            self.samples.retain(|_| {
                odd = !odd;
                odd
            });
            self.interval *= 2;
        }
    }
}

impl Node {
    fn open(access: &Access, settings: Settings) -> Result<Self, TargetError> {
        let mut control = Control::open(access)?;
        let info = control.sampled_info()?;
        let peer = control.peer().clone();
        let polls = if access.wire().is_memcached() {
            Err("memcached does not report what it spends its time on")
        } else if settings.has_virtual_clock {
            Err("the server runs on a virtual clock")
        } else if info.is_empty() {
            Err("the server, or a proxy before it, refuses INFO")
        } else {
            let text = control
                .info_sections(&POLLED_SECTIONS, &["all"])
                .unwrap_or_default();
            let has_commands = ServerCounters::parse(&text).has_commands();
            (has_commands.then(Polls::default))
                .ok_or("the server, or a proxy before it, has no `INFO commandstats`")
        };
        Ok(Self {
            control,
            peer: peer.clone(),
            counters: Counters::from(&info),
            is_sampled: true,
            has_lapse: false,
            polled: vec![Polled { peer, polls }],
            quickest_s: f64::INFINITY,
        })
    }

    /// Reads INFO of this node. Returns `None` if no sample is due, or if the node is down.
    fn ask(&mut self, due: Due, origin: Instant) -> Option<Info> {
        let is_sample = due.sample && self.is_sampled;
        let is_poll = due.poll
            && self
                .polled
                .last()
                .is_some_and(|polled| polled.polls.is_ok());
        if is_poll {
            let more: &[&str] = if is_sample { &SAMPLED_SECTIONS } else { &[] };
            let (text, is_slow) = self.poll(more, origin)?;
            if is_slow {
                // A second poll shows where the stall ends, and whether replies are delayed on their way.
                self.poll(&[], origin);
            }
            is_sample.then(|| self.control.read(&text))
        } else {
            is_sample.then(|| self.control.sampled_info().ok())?
        }
    }

    /// Returns the text of INFO, which has `more` sections too, and whether the server was slow to answer.
    fn poll(&mut self, more: &[&str], origin: Instant) -> Option<(String, bool)> {
        let sections = [&POLLED_SECTIONS, more].concat();
        let delayed_before = thread_delay().unwrap_or_default();
        let sent_s = origin.elapsed().as_secs_f64();
        let text = self.control.info_sections(&sections, &["all"]).ok()?;
        let answered_s = origin.elapsed().as_secs_f64();
        let counters = ServerCounters::parse(&text);
        let poll = Poll {
            sent_s,
            answered_s,
            delayed_s: (thread_delay().unwrap_or_default())
                .saturating_sub(delayed_before)
                .as_secs_f64(),
            server_time_s: counters.time_s,
        };
        let peer = self.control.peer();
        if self
            .polled
            .last()
            .is_some_and(|polled| polled.peer != *peer)
        {
            self.polled.push(Polled {
                peer: peer.clone(),
                polls: Ok(Polls::default()),
            });
        }
        self.polled
            .last_mut()?
            .polls
            .as_mut()
            .ok()?
            .add(poll, counters);
        self.quickest_s = self.quickest_s.min(poll.round_trip_s());
        Some((
            text,
            poll.round_trip_s() > self.quickest_s + SLOW_MIN_NS as f64 / 1e9,
        ))
    }

    /// Updates the counters. Returns `None` if the node does not report its memory and evictions.
    fn count(&mut self, info: Info) -> Option<Info> {
        info.reports_memory().then(|| {
            if std::mem::take(&mut self.has_lapse) || self.peer != *self.control.peer() {
                // After a failover, the counters of the new master count from their present values.
                self.peer = self.control.peer().clone();
                let now = Counters::from(&info)
                    .all()
                    .map(|counter| counter.last)
                    .collect::<Vec<_>>();
                self.counters
                    .all()
                    .zip(now)
                    .for_each(|(counter, now)| counter.last = now);
            }
            self.counters.add_up_to(&info);
            info
        })
    }
}

impl From<&Info> for Counters {
    /// Returns counters that start at 0 and count from the values in `info`.
    fn from(info: &Info) -> Self {
        let mut counters = Self::default();
        counters.add_up_to(info);
        counters.all().for_each(|counter| counter.total = 0);
        counters
    }
}

impl Counters {
    fn all(&mut self) -> impl Iterator<Item = &mut Counter> {
        let Self {
            evicted_keys,
            expired_keys,
            hits,
            misses,
            cpu_us,
            full_resyncs,
            reports_resyncs: _,
            is_incomplete: _,
        } = self;
        [
            evicted_keys,
            expired_keys,
            hits,
            misses,
            cpu_us,
            full_resyncs,
        ]
        .into_iter()
    }

    fn add_up_to(&mut self, info: &Info) {
        let cpu_us = info.cpu_s().map_or(0, |seconds| (seconds * 1e6) as u64);
        let now = [
            info.count("evicted_keys"),
            info.count("expired_keys"),
            info.count("keyspace_hits"),
            info.count("keyspace_misses"),
            cpu_us,
            info.count("sync_full"),
        ];
        self.reports_resyncs |= info.has_field("sync_full");
        let began_anew = self.all().zip(now).any(|(counter, now)| now < counter.last);
        self.is_incomplete |= began_anew;
        self.all()
            .zip(now)
            .for_each(|(counter, now)| counter.add_up_to(now));
    }
}

impl Counter {
    fn add_up_to(&mut self, now: u64) {
        let more = now.checked_sub(self.last).unwrap_or(now);
        self.total = self.total.saturating_add(more);
        self.last = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_continue_after_a_reset() {
        let info = |evicted: u64| {
            Info::parse(&format!(
                "evicted_keys:{evicted}\r\nused_cpu_sys:0.5\r\nused_cpu_user:1\r\n"
            ))
        };
        let mut counters = Counters::from(&info(100));
        for evicted in [130, 20, 25] {
            counters.add_up_to(&info(evicted));
        }
        assert_eq!(
            (counters.evicted_keys.total, counters.cpu_us.total),
            (55, 0)
        );
        assert!(counters.is_incomplete && !Counters::from(&info(100)).is_incomplete);
    }

    /// Simulates a sampler whose first interval is `interval`. Returns its interval after a run of `firsts` times
    /// [`FIRST_INTERVAL`].
    fn interval_after(firsts: u32, mut interval: Duration) -> Duration {
        let (mut at, mut samples) = (Duration::ZERO, 1);
        while at + interval <= FIRST_INTERVAL * firsts {
            at += interval;
            if samples == SAMPLES_MAX {
                (samples, interval) = (SAMPLES_MAX / 2, interval * 2);
            }
            samples += 1;
        }
        interval
    }

    #[test]
    fn several_nodes_are_sampled_less_often() {
        assert_eq!(
            [1, 3, 100].map(|nodes| least_interval(nodes).as_millis()),
            [10, 40, 160]
        );
    }

    #[test]
    fn sampling_starts_with_the_final_interval_if_the_length_is_known() {
        assert_eq!(first_interval(Duration::ZERO), FIRST_INTERVAL);
        for firsts in [1, 60, 100, 500, 1000, 30_000] {
            let length = FIRST_INTERVAL * firsts;
            let known = first_interval(length);
            assert_eq!(known, interval_after(firsts, FIRST_INTERVAL), "{length:?}");
            assert_eq!(known, interval_after(firsts, known), "{length:?}");
        }
    }
}
