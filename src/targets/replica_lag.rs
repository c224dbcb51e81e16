//! Measures how far the replicas of a master are behind it during a phase, from the replication offsets in INFO. It writes nothing.
//!
//! A sample reads the offset of the master and then that of a replica. Its lag is the time since the first sample in which the master
//! had data that the replica still lacks. So the real lag can be up to one interval longer.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use super::RunningTarget;
use super::admin_connection::{Control, Info};
use cachebench_loadgen::Access;
use cachebench_support::threads::locked;

/// Time between two samples of a replica.
const INTERVAL: Duration = Duration::from_millis(10);
/// Maximum number of offsets of the master that a replica has not reached and that are kept.
const OFFSETS_MAX: usize = 100_000;

/// The samples of all replicas.
#[derive(Debug, Clone, Copy, Default)]
struct Samples {
    count: u32,
    sum: Duration,
    longest: Duration,
}

/// Threads that sample the lag, one for each server. They end when this value is dropped.
#[derive(Debug)]
pub struct ReplicaLag(Arc<Mutex<Samples>>);

impl RunningTarget {
    /// Starts to measure the lag. Returns `None` unless the target is one master with replicas.
    pub fn measure_lag(&self) -> Option<ReplicaLag> {
        let map = self.access.cluster.as_ref()?;
        let master = map.master()?;
        let samples = Arc::default();
        // After a failover, the master can become a replica.
        let replicas = map.replica_list().into_iter().map(|(replica, _)| replica);
        for peer in replicas.chain([master]) {
            let (access, samples) = (self.access.clone(), Arc::downgrade(&samples));
            let replica = access.at(peer);
            let thread = thread::Builder::new().name("lag".to_owned());
            thread
                .spawn(move || sample(&access, &replica, &samples))
                .ok()?;
        }
        Some(ReplicaLag(samples))
    }
}

impl ReplicaLag {
    /// Returns the mean and the longest lag, or `None` if no replica has reported its offset.
    pub fn end(self) -> Option<(Duration, Duration)> {
        let samples = *locked(&self.0);
        Some((samples.sum.checked_div(samples.count)?, samples.longest))
    }
}

fn sample(master: &Access, replica: &Access, samples: &Weak<Mutex<Samples>>) {
    let (mut of_master, mut of_replica) = (None, None);
    let mut unreached = Unreached::default();
    while samples.strong_count() > 0 {
        let is_master = master
            .cluster
            .as_ref()
            .and_then(|map| map.master())
            .as_ref()
            == Some(&replica.peer);
        if is_master {
            unreached = Unreached::default();
        } else if let Some(written) = offset(master, &mut of_master, "master_repl_offset") {
            unreached.note(written, Instant::now());
            if let Some(reached) = offset(replica, &mut of_replica, "slave_repl_offset")
                && let Some(samples) = samples.upgrade()
            {
                let lag = unreached.lag(reached, Instant::now());
                let mut samples = locked(&samples);
                samples.count = samples.count.saturating_add(1);
                samples.sum += lag;
                samples.longest = samples.longest.max(lag);
            }
        }
        thread::sleep(INTERVAL);
    }
}

fn offset(access: &Access, control: &mut Option<Control>, field: &str) -> Option<u64> {
    if control.is_none() {
        *control = Control::open(access).ok();
    }
    let told: String = control.as_mut()?.ask(&["INFO", "replication"]).ok()?;
    Info::parse(&told).text(field).parse().ok()
}

/// The offsets of the master that a replica has not reached, each with the time at which it was first seen.
#[derive(Debug, Default)]
struct Unreached(VecDeque<(u64, Instant)>);

impl Unreached {
    fn note(&mut self, written: u64, now: Instant) {
        // After a failover or a restart, the offset can be lower than before.
        if self.0.back().is_some_and(|(last, _)| written < *last) {
            self.0.clear();
        }
        if self.0.back().is_none_or(|(last, _)| written > *last) && self.0.len() < OFFSETS_MAX {
            self.0.push_back((written, now));
        }
    }

    fn lag(&mut self, reached: u64, now: Instant) -> Duration {
        let done = self.0.partition_point(|(written, _)| *written <= reached);
        self.0.drain(..done);
        self.0
            .front()
            .map_or(Duration::ZERO, |(_, since)| now - *since)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lag_is_the_age_of_the_oldest_missing_data() {
        let start = Instant::now();
        let at = |milliseconds| start + Duration::from_millis(milliseconds);
        let mut unreached = Unreached::default();
        for (written, time) in [(100, 0), (200, 10), (200, 20), (300, 30)] {
            unreached.note(written, at(time));
        }
        assert_eq!(unreached.lag(150, at(40)), Duration::from_millis(30));
        assert_eq!(unreached.lag(200, at(50)), Duration::from_millis(20));
        unreached.note(7, at(60));
        assert_eq!(unreached.lag(7, at(61)), Duration::ZERO);
    }
}
