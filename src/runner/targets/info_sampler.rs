//! Samples a server's INFO during the load, on a connection and a thread of its own.
//!
//! The first samples are 10 ms apart. Whenever there are [`SAMPLES_MAX`] samples, every second one is dropped and the
//! interval doubles. This limits memory, and the disturbance by samples in a long phase. If the length of the run is
//! known, sampling starts with the interval that it would end with.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::recording::records::Sample;
use cachebench_support::system::{resident_bytes, set_idle_priority};

/// Time between the first INFO samples if the length of the run is unknown.
const FIRST_INTERVAL: Duration = Duration::from_millis(10);
/// Maximum number of INFO samples of a run that are kept.
const SAMPLES_MAX: usize = 64;

/// A running INFO sampler.
#[derive(Debug)]
pub struct Watch {
    /// Dropping this sender ends the sampler's thread.
    stop: Sender<()>,
    thread: JoinHandle<Watched>,
    is_held: Arc<AtomicBool>,
}

struct Watcher {
    /// Connections to the server, or to all nodes of a cluster.
    nodes: Vec<Node>,
    /// Id of the process whose resident memory is read from the system, because INFO updates that value less often.
    process: Option<u32>,
    origin: Instant,
    samples: Vec<Sample>,
    interval: Duration,
}

struct Node {
    control: Control,
    /// The server to which the counters belong.
    peer: Peer,
    counters: Counters,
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
}

/// One counter in a server's INFO. The server starts it again at 0 after a restart or CONFIG RESETSTAT.
#[derive(Debug, Default, Clone, Copy)]
struct Counter {
    last: u64,
    total: u64,
}

impl Watch {
    /// Starts a sampler for a run of at least `length_min`. Evictions and other events are counted from now on. The
    /// times of samples are in seconds since `origin`.
    ///
    /// # Errors
    ///
    /// When the server cannot be reached.
    pub(super) fn start(
        access: &Access,
        process: Option<u32>,
        origin: Instant,
        length_min: Duration,
    ) -> Result<Self, TargetError> {
        let mut nodes = Vec::new();
        for node in access.nodes() {
            let mut control = Control::open(&node)?;
            let counters = Counters::from(&control.sampled_info()?);
            let peer = control.peer().clone();
            nodes.push(Node {
                control,
                peer,
                counters,
            });
        }
        let mut watcher = Watcher {
            nodes,
            process,
            origin,
            samples: Vec::new(),
            interval: first_interval(length_min),
        };
        // The thread has the lowest priority, so on a busy machine it may not run before a short load has ended.
        watcher.sample();
        let (stop, stopped) = mpsc::channel();
        let is_held = Arc::<AtomicBool>::default();
        let held = Arc::clone(&is_held);
        let thread = thread::Builder::new()
            .name("watch".to_owned())
            .spawn(move || watcher.run(&stopped, &held))
            .map_err(|source| TargetError::System {
                doing: "starting a thread",
                source,
            })?;
        Ok(Self {
            stop,
            thread,
            is_held,
        })
    }

    /// While the sampler is held, it skips its samples, which would disturb the load on another server.
    pub(crate) fn hold(&self, is_held: bool) {
        self.is_held.store(is_held, Ordering::Relaxed);
    }

    /// Takes a last INFO sample, ends the sampler's thread and returns all samples.
    #[must_use]
    pub fn stop(self) -> Watched {
        drop(self.stop);
        self.thread.join().unwrap_or_default()
    }
}

/// Returns the interval between samples that a run of this length would end with.
fn first_interval(length: Duration) -> Duration {
    let mut interval = FIRST_INTERVAL;
    while interval * SAMPLES_MAX as u32 <= length {
        interval *= 2;
    }
    interval
}

impl Watcher {
    /// Takes samples until `stopped` is closed. Samples are skipped while the server does not answer.
    fn run(mut self, stopped: &mpsc::Receiver<()>, is_held: &AtomicBool) -> Watched {
        // The load generator has priority over the sampler.
        set_idle_priority();
        while stopped.recv_timeout(self.interval) == Err(RecvTimeoutError::Timeout) {
            self.thin_out();
            if !is_held.load(Ordering::Relaxed) {
                self.sample();
            }
        }
        self.sample();
        let is_incomplete = |node: &Node| node.counters.is_incomplete;
        Watched {
            is_incomplete: self.nodes.iter().any(is_incomplete),
            samples: self.samples,
        }
    }

    fn sample(&mut self) {
        // The time of the sample is read before INFO is sent, so that the reply includes everything that happened up to
        // this time.
        let at_s = self.origin.elapsed().as_secs_f64();
        // `ask` returns `None` for a cluster node that is down, and such nodes are skipped.
        let answers = self.nodes.iter_mut().filter_map(Node::ask);
        let now: Vec<Info> = answers.collect();
        if now.is_empty() {
            return;
        }
        let sum = |name| now.iter().map(|info| info.count(name)).sum::<u64>();
        // Our own process also has the load generator, and `memory-like` says nothing about the process of a real server.
        let is_unknown = self.process == Some(std::process::id())
            || now.iter().any(|info| info.has_field("memory_like"));
        let rss_bytes = match is_unknown {
            true => 0,
            false => self
                .process
                .and_then(resident_bytes)
                .unwrap_or_else(|| sum("used_memory_rss")),
        };
        let nodes = &self.nodes;
        let total = |counter: fn(&Counters) -> Counter| {
            let totals = nodes.iter().map(|node| counter(&node.counters).total);
            totals.sum::<u64>()
        };
        self.samples.push(Sample {
            at_s,
            used_memory_bytes: sum("used_memory"),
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
    /// Reads INFO of this node and updates its counters. Returns `None` if the node is down or does not report its
    /// memory and evictions.
    fn ask(&mut self) -> Option<Info> {
        let info = self.control.sampled_info().ok()?;
        info.reports_memory().then(|| {
            if self.peer != *self.control.peer() {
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
            is_incomplete: _,
        } = self;
        [evicted_keys, expired_keys, hits, misses, cpu_us].into_iter()
    }

    fn add_up_to(&mut self, info: &Info) {
        let cpu_us = info.cpu_s().map_or(0, |seconds| (seconds * 1e6) as u64);
        let now = [
            info.count("evicted_keys"),
            info.count("expired_keys"),
            info.count("keyspace_hits"),
            info.count("keyspace_misses"),
            cpu_us,
        ];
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
