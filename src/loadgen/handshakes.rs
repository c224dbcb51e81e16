//! Tells a full link from a slow server, by timing TCP handshakes beside the load.
//!
//! The server's kernel answers a handshake without the server, so a handshake waits only in the queues of the network. The round-trip
//! time of an open connection would not do, because its acknowledgements travel with the replies.

use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd as _;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use super::latency_buckets::LatencyBuckets;
use super::progress::PhaseProgress;
use super::server_address::{Access, Peer};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_support::system::TcpFigures;

/// The shortest time between two handshakes.
const INTERVAL_S: f64 = 0.15;
/// Later in a phase, they are this share of its time so far apart. So an hour has about 70 of them.
const INTERVAL_SHARE: f64 = 0.125;
const LIMIT: Duration = Duration::from_secs(5);
/// A busy machine delays packets by less.
const QUEUE_MIN_S: f64 = 0.002;
/// Handshakes must have been slow for this share of the time in which requests were answered.
const QUEUED_SHARE: f64 = 2.0 / 3.0;

#[derive(Debug, Clone, Copy, PartialEq)]
struct Handshake {
    /// The time of the phase that it stands for.
    weight_s: f64,
    took_s: f64,
}

/// The handshakes of one phase.
#[derive(Debug, Clone, Default)]
pub struct Handshakes {
    round_trip_s: f64,
    /// The time without handshakes, because the latency was close to the idle round trip.
    calm_s: f64,
    timed: Vec<Handshake>,
}

/// Makes handshakes while requests wait longer than the round trip explains.
#[derive(Debug)]
pub struct LinkWatch {
    found: Handshakes,
    addresses: Vec<SocketAddr>,
    looks: usize,
    looked_s: f64,
    latencies: LatencyBuckets,
    sender: Sender<Handshake>,
    results: Receiver<Handshake>,
}

impl LinkWatch {
    pub fn new(access: &Access, round_trip: Duration) -> Self {
        let address = |node: Access| match node.peer {
            Peer::Tcp(address) => Some(address),
            peer => peer.last_address(),
        };
        let (sender, results) = channel();
        Self {
            addresses: access.nodes().into_iter().filter_map(address).collect(),
            found: Handshakes {
                round_trip_s: round_trip.as_secs_f64(),
                ..Handshakes::default()
            },
            looks: 0,
            looked_s: 0.0,
            latencies: LatencyBuckets::default(),
            sender,
            results,
        }
    }

    /// Call this with each report of the phase. It does not wait for the network.
    pub fn look(&mut self, now: &PhaseProgress) {
        let found = &mut self.found;
        found.timed.extend(self.results.try_iter());
        let now_s = now.elapsed_ns as f64 / 1e9;
        let weight_s = now_s - self.looked_s;
        // While the link is free, as before a busy server, each handshake doubles the wait for the next.
        let is_quick = found
            .timed
            .last()
            .is_some_and(|last| !found.is_queued(last.took_s));
        let share = if is_quick { 0.5 } else { INTERVAL_SHARE };
        if weight_s < INTERVAL_S.max(share * now_s) {
            return;
        }
        let Some(median_ns) = now.latencies.since(&self.latencies).quantile_ns(0.5) else {
            return;
        };
        self.looked_s = now_s;
        self.latencies.clone_from(&now.latencies);
        self.looks += 1;
        match self.addresses.get(self.looks % self.addresses.len().max(1)) {
            Some(&address) if found.is_queued(median_ns as f64 / 1e9) => {
                let sender = self.sender.clone();
                // Without a thread there is no handshake, and the link is not called full.
                let _ = thread::Builder::new()
                    .name("handshake".to_owned())
                    .spawn(move || {
                        time(address).map(|took_s| sender.send(Handshake { weight_s, took_s }))
                    });
            }
            _ => found.calm_s += weight_s,
        }
    }

    /// A handshake that is still under way is left out.
    pub fn finish(mut self) -> Handshakes {
        self.found.timed.extend(self.results.try_iter());
        self.found
    }
}

impl Handshakes {
    fn is_queued(&self, took_s: f64) -> bool {
        took_s - self.round_trip_s >= QUEUE_MIN_S.max(self.round_trip_s / 4.0)
    }

    /// The median time in the queue of the link, if that explains at least half of the waiting in `phase`.
    pub fn queue_s(&self, phase: &PhaseRecord) -> Option<f64> {
        let times = phase.service_time.as_ref().unwrap_or(&phase.latency);
        let median_s = *times.percentiles_s.get("50")?;
        // A delay that even the first request had is no queue of this load.
        let has_queue = self.is_queued(self.round_trip_s + median_s - times.min_s);
        has_queue.then(|| self.queue_within(median_s))?
    }

    fn queue_within(&self, latency_s: f64) -> Option<f64> {
        let least_s = self.round_trip_s.midpoint(latency_s);
        let mut slow = self.timed.clone();
        slow.retain(|handshake| handshake.took_s >= least_s);
        slow.sort_by(|a, b| a.took_s.total_cmp(&b.took_s));
        let weight_s =
            |all: &[Handshake]| all.iter().map(|handshake| handshake.weight_s).sum::<f64>();
        let is_lasting = weight_s(&slow) >= QUEUED_SHARE * (weight_s(&self.timed) + self.calm_s);
        (is_lasting && slow.len() >= 2).then(|| slow[slow.len() / 2].took_s - self.round_trip_s)
    }
}

/// The kernel's own figure lacks the time in which this thread waits for a core.
fn time(address: SocketAddr) -> Option<f64> {
    let began = Instant::now();
    let stream = TcpStream::connect_timeout(&address, LIMIT).ok()?;
    let took = began.elapsed();
    let of_kernel = TcpFigures::of(stream.as_raw_fd()).map(|figures| figures.round_trip);
    Some(of_kernel.unwrap_or(took).as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For requests of 200 ms to a server that is 20 ms away.
    fn queue_ms(handshakes_ms: &[u32], calm_s: f64) -> Option<u32> {
        let timed = handshakes_ms.iter().map(|ms| Handshake {
            weight_s: 0.2,
            took_s: f64::from(*ms) / 1e3,
        });
        let handshakes = Handshakes {
            round_trip_s: 0.02,
            calm_s,
            timed: timed.collect(),
        };
        handshakes
            .queue_within(0.2)
            .map(|queue_s| (queue_s * 1e3).round() as u32)
    }

    #[test]
    fn a_link_is_full_if_handshakes_wait_about_as_long_as_requests_for_most_of_the_time() {
        assert_eq!(queue_ms(&[190, 21, 200, 210], 0.0), Some(180));
        // The requests wait in the server.
        assert_eq!(queue_ms(&[23, 25, 40, 22], 0.0), None);
        // The delay has passed.
        assert_eq!(queue_ms(&[190, 200, 210], 2.0), None);
    }
}
