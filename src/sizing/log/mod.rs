//! What a log of commands, a trace or a workload shows about each pattern of keys.

pub(crate) mod bursts;
pub(crate) mod costs;
mod falling_fit;
pub(crate) mod footprint;
pub(crate) mod footprint_curve;
pub mod growth;
pub(crate) mod habits;
pub(crate) mod pauses;
pub(crate) mod periodic;
pub(crate) mod sampled_ttls;
mod scan;
pub(crate) mod schedule;
pub mod touches;
pub(crate) mod window_counts;

use crate::advice::ServerKind;
use crate::chance::ENOUGH;
use crate::error::SizingError;
use crate::log::bursts::Peaks;
use crate::log::costs::Costs;
use crate::log::habits::Habits;
use crate::log::sampled_ttls::TTLS_MAX;
use crate::log::scan::Scan;
use crate::log::schedule::Schedule;
use crate::log::touches::{Key, TouchCollector};
use crate::sample::capture::CrowdedSlot;
use cachebench_formulas::members::{quantile, sorted};
use cachebench_model::key_contents::Contents;
use cachebench_model::key_use::HotKey;

/// A log needs this number of requests for each multiple of today's traffic that is predicted.
const REQUESTS_MIN: f64 = 500.0;
/// TTLs that differ by less than this factor are treated as their mean.
const SIMILAR_TTLS: f64 = 1.5;

/// The start of a touch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Touch {
    /// Seconds since the start of the log.
    pub(super) at: f64,
    pub(super) key: u32,
    pub(super) is_read: bool,
}

/// A finished log.
#[derive(Debug, Clone)]
pub struct Log {
    pub patterns: Vec<Logged>,
    pub(super) keys: Vec<Key>,
    /// The hash slot of each key; empty if unknown.
    pub slots: Vec<u16>,
    /// The touches of a random part of the keys, in the order of time, and the time that they cover.
    pub(super) touches: Vec<Touch>,
    pub(super) touches_s: f64,
    pub(super) seconds: f64,
    pub(super) requests: u64,
    pub(super) peaks: Peaks,
    /// Whether the times were recorded. Otherwise only the order of the requests has a meaning.
    pub has_times: bool,
    /// Whether the same keys stay popular for ever, as in a generated workload.
    pub is_steady: bool,
    /// Whether these are the commands that a server has got, with the writes after its misses.
    pub is_of_server: bool,
    pub server_kind: ServerKind,
    /// The share of the keys of a cluster that the log covers.
    pub coverage: f64,
    /// Whether any time has passed between the requests.
    pub(super) has_rate: bool,
}

/// The keys of one pattern in a log.
#[derive(Debug, Clone, Default)]
pub struct Logged {
    pub name: String,
    /// Mean length of the names; 0 if unknown.
    pub name_bytes: u32,
    /// The reply to TYPE; empty if unknown.
    pub value_type: String,
    pub place: u8,
    pub contents: Contents,
    pub crowded_slots: Vec<CrowdedSlot>,
    /// The keys that a scan has stored. They count nowhere else.
    pub(crate) job_keys: f64,
    pub(super) habits: Habits,
    pub(crate) schedule: Option<Schedule>,
    pub keys: f64,
    /// Number of keys whose touches [`Log::touches`] contains.
    pub(super) sampled_keys: f64,
    /// The memory of the keys for which it is known, in ascending order.
    pub bytes: Vec<f64>,
    /// The known TTLs in ascending order, each with the number of keys for which it stands.
    ttls_s: Vec<(f64, f64)>,
}

impl Log {
    /// Takes the habits out of `collected`, and the writes of jobs out of its touches.
    fn patterns(collected: &mut TouchCollector, names: &[String]) -> Vec<Logged> {
        let of_server = if collected.is_of_server {
            collected.patterns.len()
        } else {
            0
        };
        let schedules: Vec<_> = (0..of_server)
            .map(|place| Schedule::extract(collected, place as u8))
            .collect();
        let habits = std::mem::take(&mut collected.patterns).into_iter();
        let patterns = habits.zip(names).zip(0..=u8::MAX);
        let patterns = patterns.map(|((habits, name), place)| Logged {
            name: name.clone(),
            place,
            habits,
            schedule: schedules.get(usize::from(place)).copied().flatten(),
            ..Logged::default()
        });
        let mut patterns: Vec<Logged> = patterns.collect();
        let used = collected
            .keys
            .iter()
            .zip(0..)
            .filter(|(key, _)| key.touches > 0);
        for (key, number) in used {
            if let Some(pattern) = patterns.get_mut(usize::from(key.pattern)) {
                pattern.add(key, collected.is_sampled(number), collected.last_ms);
            }
        }
        patterns.retain(|pattern| pattern.keys + pattern.habits.lookups > 0.0);
        for pattern in &mut patterns {
            if pattern.removal_ttl_s().is_some() {
                pattern.habits.deletes = 0.0;
            }
            if pattern.schedule.is_some() {
                // The first write of a job is no birth.
                pattern.habits.firsts.keep_unread(0.0);
                pattern.habits.forget_refills_of_hits();
            }
            pattern.bytes.sort_unstable_by(f64::total_cmp);
            pattern.ttls_s.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
        }
        patterns
    }

    pub(super) fn new(mut collected: TouchCollector, names: &[String]) -> Self {
        let scan = Scan::take_out(&mut collected);
        let mut patterns = Self::patterns(&mut collected, names);
        for pattern in &mut patterns {
            pattern.job_keys = scan.stored_keys.get(&pattern.place).copied().unwrap_or(0.0);
        }
        let is_cut = collected.is_cut();
        // A clock with longer ticks would show each of them as a burst.
        let has_seconds = collected
            .touches
            .windows(2)
            .any(|pair| (1.0..=1000.0).contains(&(pair[1].at - pair[0].at)));
        let tick_ms = spread(&mut collected.touches);
        let seconds = (collected.last_ms as f64 + tick_ms) / 1000.0;
        collected.reads_by_second.truncate(seconds as usize);
        collected.queries_by_second.truncate(seconds as usize);
        Self {
            patterns,
            keys: collected.keys,
            slots: Vec::new(),
            touches_s: collected
                .touches
                .last()
                .filter(|_| is_cut)
                .map_or(seconds, |last| last.at),
            touches: collected.touches,
            seconds,
            requests: collected.requests,
            peaks: match has_seconds {
                true => Peaks::of(&collected.reads_by_second, &collected.queries_by_second)
                    .with_job(scan.job),
                false => Peaks::EVEN,
            },
            has_times: collected.last_ms > 0,
            has_rate: collected.last_ms > 0,
            is_steady: false,
            is_of_server: collected.is_of_server,
            coverage: 1.0,
            server_kind: ServerKind::Redis,
        }
    }

    /// Returns an error if the log is too short to predict `traffic_factor` times its traffic.
    pub(crate) fn check_length(&self, traffic_factor: f64) -> Result<(), SizingError> {
        let needed = (REQUESTS_MIN * traffic_factor).ceil() as u64;
        if self.requests < needed {
            return Err(SizingError::TooFewRequests {
                requests: self.requests,
                needed,
                traffic_factor,
            });
        }
        match self
            .patterns
            .iter()
            .map(|one| one.habits.all.reads())
            .sum::<f64>()
        {
            reads if reads < ENOUGH => Err(SizingError::TooFewReads {
                reads: reads as u64,
            }),
            _ => Ok(()),
        }
    }

    /// Gives each of the `hot_keys` its size. `checksums` has that of each key, and of several keys with one checksum the most read is meant.
    pub fn add_sizes(&mut self, hot_keys: &[HotKey], checksums: &[u16]) {
        let mut most_read =
            Vec::from_iter(std::iter::repeat_with(|| None::<&mut Key>).take(1 << u16::BITS));
        for (key, checksum) in self.keys.iter_mut().zip(checksums) {
            let best = &mut most_read[usize::from(*checksum)];
            if best
                .as_ref()
                .is_none_or(|best| best.requests < key.requests)
            {
                *best = Some(key);
            }
        }
        for hot in hot_keys {
            if let Some(key) = most_read[usize::from(hot.checksum)].take() {
                // Of a larger pattern, the hot keys need not be typical.
                let is_own = |pattern: &&mut Logged| {
                    pattern.place == key.pattern && pattern.keys < ENOUGH && key.bytes == 0
                };
                if let Some(Logged { bytes, .. }) = self.patterns.iter_mut().find(is_own) {
                    let own = hot.memory_bytes as f64;
                    bytes.insert(bytes.partition_point(|other| *other < own), own);
                }
                key.bytes = key
                    .bytes
                    .max(u32::try_from(hot.memory_bytes).unwrap_or(u32::MAX));
            }
        }
    }

    pub(super) fn reads(&self) -> f64 {
        self.patterns.iter().map(|one| one.habits.lookups).sum()
    }

    pub(super) fn costs(&self, pattern: &Logged) -> Costs {
        pattern.habits.costs(|count| self.per_s(count))
    }

    /// Converts a number of events in the log to events per second in the whole cluster.
    pub(super) fn per_s(&self, count: f64) -> f64 {
        count / self.seconds / self.coverage
    }

    pub(super) fn has_ttls(&self) -> bool {
        self.patterns
            .iter()
            .flat_map(Logged::ttls)
            .any(|(ttl_s, _)| ttl_s.is_finite())
    }

    /// Returns the log as it would be if the same requests came at this rate in its busiest minute.
    pub(super) fn at_rate(&self, requests_per_s: f64) -> Self {
        let slower = self.per_s(self.requests as f64) * self.peaks.minute / requests_per_s;
        let mut log = self.clone();
        log.touches.iter_mut().for_each(|touch| touch.at *= slower);
        log.touches_s *= slower;
        log.seconds *= slower;
        log
    }

    /// Returns the touches of a pattern as keys and times, sorted by both. `layers` parts of the log are laid over each other, as
    /// if other visitors had sent them at the same time.
    pub(super) fn by_key(&self, pattern: &Logged, layers: f64) -> Vec<(u32, f64)> {
        let is_own = |touch: &&Touch| self.keys[touch.key as usize].pattern == pattern.place;
        let layer_s = self.touches_s / layers;
        let own = self.touches.iter().filter(is_own);
        let time = |touch: &Touch| {
            touch.at - (touch.at / layer_s).floor().min(layers.ceil() - 1.0) * layer_s
        };
        let mut touches: Vec<(u32, f64)> = own.map(|touch| (touch.key, time(touch))).collect();
        touches.sort_unstable_by_key(|(key, at)| (*key, at.max(0.0).to_bits()));
        touches
    }

    /// Returns the misses per second of a pattern on today's server, if the log shows them.
    pub(super) fn misses_per_s(&self, pattern: &Logged) -> Option<f64> {
        Some(self.per_s(pattern.habits.shown_misses()?))
    }
}

/// Converts the times from milliseconds to seconds. Touches with the same time are spread over one tick of the log's clock, which is
/// a whole second in some traces. Returns that tick in milliseconds.
fn spread(touches: &mut [Touch]) -> f64 {
    let steps = touches.windows(2).map(|pair| pair[1].at - pair[0].at);
    let tick_ms = steps.filter(|step| *step > 0.0).fold(1000.0, f64::min);
    for equal in touches.chunk_by_mut(|a, b| a.at == b.at) {
        let step_ms = tick_ms / equal.len() as f64;
        for (touch, place) in equal.iter_mut().zip(0_u32..) {
            touch.at = (touch.at + f64::from(place) * step_ms) / 1000.0;
        }
    }
    tick_ms
}

impl Logged {
    fn add(&mut self, key: &Key, is_sampled: bool, last_ms: u64) {
        self.keys += 1.0;
        self.sampled_keys += f64::from(is_sampled);
        if key.first_ms >= last_ms / 2 {
            self.habits.firsts.count(key.first);
        }
        self.bytes
            .extend((key.bytes > 0).then(|| f64::from(key.bytes)));
        // A log shows the TTL of a key only if it is written. The longer its TTL, the more often a key is hit instead.
        let (ttl_s, touches) = (f64::from(key.ttl_s), f64::from(key.requests.max(2) - 1));
        let in_logs = (1000.0 * ttl_s / last_ms.max(1) as f64).min(10.0);
        let keys = ((1.0 + (touches - 0.7) * in_logs) / touches).max(1.0);
        self.ttls_s.extend((ttl_s > 0.0).then_some((ttl_s, keys)));
    }

    /// The TTL, if keys are removed without a stated reason and nearly all of them at the same age.
    fn removal_ttl_s(&self) -> Option<f64> {
        let ages = sorted(self.habits.removal_ages.clone());
        let [young, usual, old] = [0.1, 0.5, 0.9].map(|share| quantile(&ages, share));
        (ages.len() as f64 > ENOUGH && old < SIMILAR_TTLS * young).then_some(usual)
    }

    /// The TTLs that keys get, each with its share of the keys. Empty if the log shows none.
    pub(super) fn ttls(&self) -> Vec<(f64, f64)> {
        if let Some(ttl_s) = self.removal_ttl_s() {
            return vec![(ttl_s, 1.0)];
        }
        let lasting = self.ttls_s.partition_point(|(ttl_s, _)| ttl_s.is_finite());
        let mut ratio = SIMILAR_TTLS;
        loop {
            let (mut groups, mut rest) = (Vec::new(), &self.ttls_s[..lasting]);
            while let Some((first, _)) = rest.first() {
                let (group, longer) =
                    rest.split_at(rest.partition_point(|(ttl_s, _)| *ttl_s <= first * ratio));
                groups.push(group);
                rest = longer;
            }
            groups.push(&self.ttls_s[lasting..]);
            if groups.len() <= TTLS_MAX + 1 {
                groups.retain(|group| group.len() * 50 > self.ttls_s.len());
                let keys = |group: &[(f64, f64)]| group.iter().map(|(_, keys)| keys).sum::<f64>();
                let all: f64 = groups.iter().map(|group| keys(group)).sum();
                let mean = |group: &[(f64, f64)]| {
                    group.iter().map(|(ttl_s, _)| ttl_s).sum::<f64>() / group.len() as f64
                };
                return groups
                    .into_iter()
                    .map(|group| (mean(group), keys(group) / all))
                    .collect();
            }
            ratio *= SIMILAR_TTLS;
        }
    }
}
