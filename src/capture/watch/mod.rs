//! `cachebench capture --watch`: polls a fixed slice of the keys, to see which evicted keys come back.
//!
//! [`slice`] lists the keys, [`servers`] asks about them, and [`tracker`] finds what has changed. This file sets the pace, keeps the
//! record within its memory, and carries on after a lost connection, a restart or a failover.

mod servers;
mod side_effects;
mod slice;
mod tracker;

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use crate::topology::{Topology, without_advice};
use crate::{CaptureError, names};
use cachebench_formulas::policy::Policy;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Endpoint;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::watch::record::{Poll, Segment, Watch};
use servers::{Found, Naming, Selection, Servers};
use slice::Slice;
use tracker::Tracker;

/// The time in which the rate of evictions is measured at the start.
const PROBE: Duration = Duration::from_secs(2);
/// The polls in the time in which the server replaces its keys, and in the whole watch.
const POLLS_PER_TURNOVER: f64 = 30.0;
const POLLS_MIN: f64 = 180.0;
/// Idle times are whole seconds, and LFU counters decay each minute.
const INTERVAL_S: [f64; 2] = [1.0, 30.0];
/// The keys of the slice for each second between polls, which takes a server about 0.2% of a core, and their limits.
const KEYS_PER_S: f64 = 500.0;
const SLICE_KEYS: [f64; 2] = [2000.0, 4000.0];
/// A slice that has grown to this many times its size is chosen again.
const GROWTH_MAX: f64 = 4.0;
/// When the polls take this much memory, half of the keys are dropped, as long as that leaves [`THINNED_KEYS_MIN`].
const RECORD_BYTES_MAX: usize = 14 << 20;
const THINNED_KEYS_MIN: usize = 250;

/// Why a server cannot be watched.
#[derive(Debug, thiserror::Error)]
pub enum WatchError {
    #[error(transparent)]
    Capture(#[from] CaptureError),
    #[error(
        "{0} gives no stable and representative slice of its keys, so they cannot be watched. That happens if a proxy changes the cursors \
         of SCAN, or if a cluster keeps its keys under a few hash tags; watch a server behind the proxy, or capture with --with-log instead"
    )]
    Unstable(String),
}

pub struct Watcher {
    endpoint: Endpoint,
    topology: Topology,
    /// Absent after a failure.
    servers: Option<Servers>,
    /// The servers of the current segment; absent if the next poll begins a new one.
    identity: Option<Vec<String>>,
    settings: (Option<u64>, Policy),
    naming: Naming,
    /// Absent once the record is full.
    selection: Option<Selection>,
    tracker: Tracker,
    length_s: f64,
    /// The most keys that the servers have had. A server that restarts empty will have as many again.
    keys: u64,
    wanted_keys: f64,
    /// The share of the keys that is replaced per second, smoothed over the recent polls.
    replaced_per_s: f64,
    record_bytes: usize,
    /// What the watch cannot ask these servers, until the user has been told.
    remark: Option<&'static str>,
    /// The time in which the servers evict as many keys as they have: infinite without evictions, and absent if they hide them.
    pub turnover_s: Option<f64>,
}

impl Watcher {
    /// Measures how fast keys are replaced, and checks that the servers give a stable slice.
    pub fn prepare(
        endpoint: &Endpoint,
        length: Duration,
        interrupt: &StopFlag,
    ) -> Result<Self, WatchError> {
        let topology = Topology::of(endpoint)?;
        let mut servers = Servers::connect(&topology, endpoint.database)?;
        let (naming, settings) = (Naming::default(), servers.settings());
        let tracker = Tracker::new(settings.1.clone());
        let counters =
            |servers: &Servers| ["evicted_keys", "expired_keys"].map(|field| servers.sum(field));
        let (before, began) = (counters(&servers), Instant::now());
        if interrupt.wait(PROBE) {
            return Err(CaptureError::Nothing.into());
        }
        servers.poll(None, &naming, &tracker)?;
        let (after, keys) = (counters(&servers), servers.keys()?);
        let uptime_s = servers
            .masters()
            .map(|info| info.count("uptime_in_seconds"))
            .max();
        let [evicted_per_s, expired_per_s] = [0, 1].map(|counter| {
            Some(match after[counter]?.saturating_sub(before[counter]?) {
                0 => after[counter]? as f64 / uptime_s?.max(1) as f64,
                count => count as f64 / began.elapsed().as_secs_f64(),
            })
        });
        let mut watcher = Self {
            endpoint: endpoint.clone(),
            topology,
            servers: None,
            identity: None,
            settings,
            naming,
            selection: None,
            tracker,
            length_s: length.as_secs_f64(),
            keys,
            wanted_keys: 0.0,
            replaced_per_s: evicted_per_s.into_iter().chain(expired_per_s).sum::<f64>()
                / keys.max(1) as f64,
            record_bytes: 0,
            remark: servers.remark(),
            turnover_s: evicted_per_s.map(|per_s| keys.max(1) as f64 / per_s),
        };
        watcher.wanted_keys =
            (KEYS_PER_S * watcher.interval_s()).clamp(SLICE_KEYS[0], SLICE_KEYS[1]);
        watcher.choose_slice(&mut servers)?;
        Ok(watcher)
    }

    /// The time between two polls.
    pub fn interval_s(&self) -> f64 {
        let of_length_s = self.length_s / POLLS_MIN;
        if self.record_bytes > RECORD_BYTES_MAX {
            return of_length_s.max(INTERVAL_S[0]);
        }
        let of_turnover_s = 1.0 / (POLLS_PER_TURNOVER * self.replaced_per_s.abs());
        of_turnover_s
            .min(of_length_s)
            .round()
            .clamp(INTERVAL_S[0], INTERVAL_S[1])
    }

    /// About the number of keys in the slice.
    pub fn slice_keys(&self) -> f64 {
        self.keys as f64 * self.selection.map_or(0.0, Selection::share)
    }

    /// Takes the first way of listing keys that gives as many as it should, and mostly the same ones twice.
    fn choose_slice(&mut self, servers: &mut Servers) -> Result<(), WatchError> {
        let mut failure = WatchError::Unstable(self.endpoint.to_string());
        self.keys = self.keys.max(servers.keys()?);
        for slice in Slice::candidates(self.wanted_keys, self.keys, servers.is_cluster()) {
            let halvings = (self.keys as f64 * slice.share() / self.wanted_keys)
                .log2()
                .round();
            let selection = Selection {
                slice,
                last: u32::MAX >> (halvings as u32).min(31),
            };
            let mut poll = || {
                servers
                    .poll(Some(selection), &self.naming, &self.tracker)
                    .map(|found| found.keys)
            };
            match poll().and_then(|first| Ok((first, poll()?))) {
                Ok((first, second)) => {
                    let same = first.keys().filter(|key| second.contains_key(key)).count() as f64;
                    let expected = servers.keys()? as f64 * selection.share();
                    if slice.share() == 1.0 || (same - expected).abs() <= expected / 3.0 + 10.0 {
                        self.selection = Some(selection);
                        return Ok(());
                    }
                }
                Err(error @ CaptureError::Rejected { .. }) => failure = error.into(),
                Err(error) => return Err(error.into()),
            }
        }
        Err(failure)
    }

    /// Adds a watch to `capture`. After each poll, `on_poll` gets the capture so far, a new warning if there is one, and
    /// whether the poll has succeeded. It can end the watch early.
    pub fn run(
        mut self,
        capture: &mut Capture,
        interrupt: &StopFlag,
        on_poll: &mut impl FnMut(&Capture, Option<&str>, bool) -> ControlFlow<()>,
    ) {
        let patterns = names::most_specific_first(capture);
        self.naming.globs = patterns
            .iter()
            .map(|pattern| cachebench_traces::key_pattern::matching::as_glob(pattern))
            .collect();
        capture.watch = Some(Watch {
            patterns,
            ..Watch::default()
        });
        let (began, mut told) = (Instant::now(), Vec::new());
        loop {
            let polled_at = Instant::now();
            let result = self.poll(capture.watch.get_or_insert_default());
            let (left_s, took_s) = (
                self.length_s - began.elapsed().as_secs_f64(),
                polled_at.elapsed().as_secs_f64(),
            );
            // A slow server gets fewer polls, and lookups are counted for at least half of the time.
            let pause_s = (self.interval_s() - took_s).max(took_s);
            let is_last =
                left_s < pause_s / 2.0 || matches!(result, Ok(Some(Incident::SettingsChanged)));
            let cause = result
                .as_ref()
                .err()
                .map(|error| format!(": {}", without_advice(error)));
            let incident = result.unwrap_or(Some(if is_last {
                Incident::FailedAtEnd
            } else {
                Incident::Failed
            }));
            let incident = incident.filter(|incident| !told.contains(incident));
            let time = format::long_seconds(began.elapsed().as_secs_f64().round());
            let remark = incident.map(|incident| {
                format!(
                    "After {time} of the watch, {}{}.",
                    incident.remark(),
                    cause.as_deref().unwrap_or_default()
                )
            });
            let remark = remark.or_else(|| self.remark.take().map(str::to_owned));
            told.extend(incident);
            capture.sample.remarks.extend(remark.clone());
            let flow = on_poll(capture, remark.as_deref(), cause.is_none());
            if is_last
                || flow.is_break()
                || interrupt.wait(Duration::from_secs_f64(pause_s.min(left_s)))
            {
                return;
            }
        }
    }

    fn poll(&mut self, watch: &mut Watch) -> Result<Option<Incident>, WatchError> {
        let mut servers = match self.servers.take() {
            Some(servers) => servers,
            None => {
                self.topology = self.topology.after_failure(&self.endpoint)?;
                Servers::connect(&self.topology, self.endpoint.database)?
            }
        };
        let (identity, replicas) = (servers.identity(), servers.replicas());
        let has_restarted = self
            .identity
            .as_ref()
            .is_some_and(|known| *known != identity);
        let has_grown = self.tracker.keys.len() as f64 > GROWTH_MAX * self.wanted_keys;
        if has_restarted || has_grown {
            if self.selection.is_some() {
                self.choose_slice(&mut servers)?;
            }
            (self.identity, self.tracker) = (None, Tracker::new(self.settings.1.clone()));
        }
        let mut found = servers.poll(self.selection, &self.naming, &self.tracker)?;
        if servers.identity() != identity {
            return Ok(Some(Incident::Restarted));
        } else if servers.settings() != self.settings {
            return Ok(Some(Incident::SettingsChanged));
        }
        let known = &self.tracker.keys;
        let has_lost_track = found.poll.lookups.is_none()
            && 2 * known
                .keys()
                .filter(|key| found.keys.contains_key(key))
                .count()
                < known.len();
        if self.identity.replace(identity).is_none() || has_lost_track {
            (self.tracker, found.poll.lookups) = (Tracker::new(self.settings.1.clone()), None);
            watch.segments.push(Segment {
                share: self.selection.map_or(0.0, Selection::share),
                ..Segment::default()
            });
        }
        let mut incident = has_restarted.then_some(Incident::Restarted);
        if let Some(segment) = watch.segments.last_mut() {
            segment.accesses = servers.access_source(&found.keys);
            let keys = self.tracker.keys.len().max(THINNED_KEYS_MIN);
            self.record(found, segment);
            if segment
                .polls
                .last()
                .is_some_and(|poll| 2 * poll.deleted.len() > keys)
            {
                incident = Some(Incident::Emptied);
            }
        }
        let [all_bytes, others_bytes] = servers.histogram_bytes();
        watch.own_bytes = watch.own_bytes.max(all_bytes - others_bytes);
        self.servers = (servers.replicas() == replicas).then_some(servers);
        Ok(self.limit_memory(watch).or(incident))
    }

    fn record(
        &mut self,
        Found {
            mut poll,
            keys,
            evictions,
        }: Found,
        segment: &mut Segment,
    ) {
        self.tracker.update(keys, evictions, &mut poll);
        if let Some(previous) = segment.polls.last() {
            let seconds = (poll.at_s - previous.at_s).max(INTERVAL_S[0]);
            let per_s = poll.stored.len() as f64 / self.tracker.keys.len().max(1) as f64 / seconds;
            self.replaced_per_s += (per_s - self.replaced_per_s) / 4.0;
        }
        poll.keep_up_to(u32::MAX);
        self.record_bytes += poll.memory_bytes();
        segment.polls.push(poll);
    }

    fn limit_memory(&mut self, watch: &mut Watch) -> Option<Incident> {
        let selection = self
            .selection
            .as_mut()
            .filter(|_| self.record_bytes > RECORD_BYTES_MAX)?;
        if self.tracker.keys.len() < 2 * THINNED_KEYS_MIN {
            (self.selection, self.identity) = (None, None);
            return Some(Incident::RecordFull);
        }
        selection.last /= 2;
        self.wanted_keys /= 2.0;
        self.tracker.keys.retain(|key, _| *key <= selection.last);
        watch.segments.iter_mut().for_each(Segment::halve);
        self.record_bytes = watch.polls().map(Poll::memory_bytes).sum();
        None
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Incident {
    Failed,
    FailedAtEnd,
    Emptied,
    Restarted,
    SettingsChanged,
    RecordFull,
}

impl Incident {
    fn remark(self) -> &'static str {
        match self {
            Self::Failed => "a poll failed, and the watch kept trying",
            Self::FailedAtEnd => {
                "its time was up while polls were failing, so it ends with the last one that succeeded"
            }
            Self::Emptied => {
                "most keys were deleted at once. The hit ratios include the misses that followed"
            }
            Self::Restarted => {
                "a master restarted or failed over. What was seen until then is kept, and the watch went on with a new slice"
            }
            Self::SettingsChanged => {
                "`maxmemory` or the eviction policy changed, so the watch ended. It describes the earlier settings"
            }
            Self::RecordFull => {
                "the record of the keys reached its size limit. From then on, only the hit ratio was recorded"
            }
        }
    }
}
