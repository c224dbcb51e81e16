//! What a log of commands, a trace or a workload shows about each pattern of keys.

use super::error::SizingError;
use super::model::Usage;
use super::model::members::quantile;
use super::sampled_ttls::TTLS_MAX;
use super::touches::{Key, Tallies, Tally, TouchCollector};
use crate::model::key_contents::Contents;

/// A log needs this number of requests for each multiple of today's traffic that is predicted.
const REQUESTS_MIN: f64 = 500.0;
/// If a log lasts at least this number of seconds, its busiest minute says how many requests there are per second.
const BUSIEST_MINUTE_MIN_S: f64 = 180.0;
/// A share is only taken from more than this number of touches.
const TOUCHES_MIN: f64 = 20.0;
/// A smaller share of the touches that set a TTL is explained by misses.
const RENEWS_MIN: f64 = 0.03;
/// With a larger share of writes to keys that are stored anyway, a write after a read does not mean that the read has missed.
const UPDATES_MAX: f64 = 0.01;
/// Up to this share of such writes may be refills after misses that overlap.
const OVERLAPS_MAX: f64 = 0.1;
/// Two patterns are written together if their numbers of writes differ by less than this share.
const SAME_WRITES: f64 = 0.05;
/// Keys take no memory if this share of their touches is followed by a deletion at once.
const RELEASED_MIN: f64 = 0.8;
/// New keys begin with a write if this share of the keys that appear late in a log does, and if that is so many times as frequent as
/// among later touches. The other keys that appear then were stored before the log began.
const BORN_BY_WRITE: [f64; 2] = [0.2, 4.0];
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
pub(crate) struct Log {
    pub(crate) patterns: Vec<Logged>,
    pub(super) keys: Vec<Key>,
    /// The touches of a random part of the keys, in the order of time, and the time that they cover.
    pub(super) touches: Vec<Touch>,
    pub(super) touches_s: f64,
    pub(super) seconds: f64,
    pub(super) requests: u64,
    /// The requests per second in the busiest minute, divided by the mean.
    pub(super) peak: f64,
    /// Whether the times were recorded. Otherwise only the order of the requests has a meaning.
    pub(crate) has_times: bool,
    /// Whether the same keys stay popular for ever, as in a generated workload.
    pub(crate) is_steady: bool,
    /// Whether these are the commands that a server has got, with the writes after its misses.
    pub(crate) is_of_server: bool,
    /// The share of the keys of a cluster that the log covers.
    pub(crate) coverage: f64,
    /// Whether any time has passed between the requests.
    pub(super) has_rate: bool,
}

/// The keys of one pattern in a log.
#[derive(Debug, Clone, Default)]
pub(crate) struct Logged {
    pub(crate) name: String,
    /// Mean length of the names; 0 if unknown.
    pub(crate) name_bytes: u32,
    /// The reply to TYPE; empty if unknown.
    pub(crate) value_type: String,
    pub(crate) place: u8,
    pub(crate) contents: Contents,
    pub(super) tallies: Tallies,
    /// The first touches of the keys that appear only in the second half of the log, most of which are new or rare.
    firsts: Tally,
    /// Whether missing keys are stored without being read, because the miss of another key has shown that they are gone. Django does
    /// that with a page whose headers it has not found.
    is_refilled_unread: bool,
    pub(crate) keys: f64,
    /// Number of keys whose touches [`Log::touches`] contains.
    pub(super) sampled_keys: f64,
    /// The memory of the keys for which it is known, in ascending order.
    pub(crate) bytes: Vec<f64>,
    /// The known TTLs in ascending order, each with the number of keys for which it stands.
    ttls_s: Vec<(f64, f64)>,
}

impl Log {
    pub(super) fn new(mut collected: TouchCollector, names: &[String]) -> Self {
        let tallies = std::mem::take(&mut collected.patterns).into_iter();
        let patterns = tallies.zip(names).zip(0..=u8::MAX);
        let patterns = patterns.map(|((tallies, name), place)| Logged {
            name: name.clone(),
            place,
            tallies,
            ..Logged::default()
        });
        let mut patterns: Vec<Logged> = patterns.collect();
        let used = collected
            .keys
            .iter()
            .zip(0..)
            .filter(|(key, _)| key.requests > 0);
        for (key, number) in used {
            if let Some(pattern) = patterns.get_mut(usize::from(key.pattern)) {
                pattern.add(key, collected.is_sampled(number), collected.last_ms);
            }
        }
        patterns.retain(|pattern| pattern.keys > 0.0);
        let unread = |one: &Logged| patterns.iter().any(|other| one.is_refilled_with(other));
        let unread: Vec<bool> = patterns.iter().map(unread).collect();
        for (pattern, is_refilled_unread) in patterns.iter_mut().zip(unread) {
            pattern.is_refilled_unread = is_refilled_unread;
            pattern.bytes.sort_unstable_by(f64::total_cmp);
            pattern.ttls_s.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
        }
        let is_cut = collected.is_cut();
        let tick_ms = spread(&mut collected.touches);
        let seconds = (collected.last_ms as f64 + tick_ms) / 1000.0;
        let mean_per_minute = 60.0 * collected.requests as f64 / seconds;
        Self {
            patterns,
            keys: collected.keys,
            touches_s: collected
                .touches
                .last()
                .filter(|_| is_cut)
                .map_or(seconds, |last| last.at),
            touches: collected.touches,
            seconds,
            requests: collected.requests,
            peak: match seconds >= BUSIEST_MINUTE_MIN_S {
                true => (collected.busiest_minute as f64 / mean_per_minute).max(1.0),
                false => 1.0,
            },
            has_times: collected.last_ms > 0,
            has_rate: collected.last_ms > 0,
            is_steady: false,
            is_of_server: collected.is_of_server,
            coverage: 1.0,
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
        match self.reads() {
            reads if reads < TOUCHES_MIN => Err(SizingError::TooFewReads {
                reads: reads as u64,
            }),
            _ => Ok(()),
        }
    }

    pub(super) fn reads(&self) -> f64 {
        self.patterns.iter().map(|one| self.reads_of(one)).sum()
    }

    /// The reads of a pattern without its [`Self::repeated_misses`].
    pub(super) fn reads_of(&self, pattern: &Logged) -> f64 {
        pattern.tallies.all.reads + pattern.tallies.repeats - self.repeated_misses(pattern)
    }

    /// The reads that look for a key again before its miss is refilled. The server counts them as misses, but the database gets no
    /// further request.
    pub(super) fn repeated_misses(&self, pattern: &Logged) -> f64 {
        match pattern.tallies.answered > 0.0 || pattern.updates() <= OVERLAPS_MAX {
            true => pattern.tallies.repeats_of_misses,
            false => 0.0,
        }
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
        let slower = self.per_s(self.requests as f64) * self.peak / requests_per_s;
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
        let tallies = &pattern.tallies;
        if tallies.answered >= 0.9 * tallies.all.reads {
            let missed = tallies.missed.touches * tallies.all.reads / tallies.answered.max(1.0);
            return Some(self.per_s(missed)).filter(|_| self.is_of_server);
        }
        let refills = |one: &Logged| one.tallies.all.reads_and_writes > TOUCHES_MIN;
        let only_refills = pattern.updates() <= UPDATES_MAX;
        let is_shown = self.is_of_server && only_refills && self.patterns.iter().any(refills);
        is_shown.then(|| self.per_s(tallies.all.reads_and_writes))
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
            self.firsts.count(key.first);
        }
        self.bytes
            .extend((key.bytes > 0).then(|| f64::from(key.bytes)));
        // A log shows the TTL of a key only if it is written. The longer its TTL, the more often a key is hit instead.
        let (ttl_s, touches) = (f64::from(key.ttl_s), f64::from(key.requests.max(2) - 1));
        let in_logs = (1000.0 * ttl_s / last_ms.max(1) as f64).min(10.0);
        let keys = ((1.0 + (touches - 0.7) * in_logs) / touches).max(1.0);
        self.ttls_s.extend((ttl_s > 0.0).then_some((ttl_s, keys)));
    }

    /// The touches of keys that are most probably stored.
    fn stored(&self) -> Tally {
        match self.tallies.just_written.touches > TOUCHES_MIN {
            true => self.tallies.just_written,
            false => self.tallies.written,
        }
    }

    /// The share of those touches that write.
    fn updates(&self) -> f64 {
        self.stored().writes / self.stored().touches.max(1.0)
    }

    /// The TTL, if keys are removed without a stated reason and nearly all of them at the same age.
    fn removal_ttl_s(&self) -> Option<f64> {
        let mut ages = self.tallies.removal_ages.clone();
        ages.sort_unstable_by(f64::total_cmp);
        let [young, usual, old] = [0.1, 0.5, 0.9].map(|share| quantile(&ages, share));
        (ages.len() as f64 > TOUCHES_MIN && old < SIMILAR_TTLS * young).then_some(usual)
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

    /// Whether its keys are written without a read, once for each refill of the `other` pattern.
    fn is_refilled_with(&self, other: &Self) -> bool {
        let (own, other) = (self.tallies.all, other.tallies.all);
        own.writes_alone() > TOUCHES_MIN.max(own.reads_and_writes)
            && other.reads_and_writes > other.writes_alone()
            && (own.writes / other.writes - 1.0).abs() < SAME_WRITES
            && self.tallies.later.writes_alone() > TOUCHES_MIN
            && self.updates() <= OVERLAPS_MAX * own.writes / own.touches
    }

    fn is_born_by_write(&self) -> bool {
        let alone = |tally: Tally| tally.writes_alone() / tally.touches.max(1.0);
        let [least, times] = BORN_BY_WRITE;
        self.firsts.touches > TOUCHES_MIN
            && alone(self.firsts) > least.max(times * alone(self.tallies.later))
    }

    /// Returns what touches do, apart from the TTL. Keys of a catalogue are stored after a miss, unless replies show otherwise.
    pub(super) fn usage(&self, is_catalogue: bool) -> Usage {
        let tallies = &self.tallies;
        let share = |tally: Tally, part: fn(Tally) -> f64| {
            (tally.touches > TOUCHES_MIN).then(|| part(tally) / tally.touches)
        };
        let (reads, writes) = (|tally: Tally| tally.reads, |tally: Tally| tally.writes);
        let all_reads = tallies.all.reads / tallies.all.touches.max(1.0);
        let renews =
            share(self.stored(), |tally| tally.sets_ttl).filter(|share| *share >= RENEWS_MIN);
        let mut usage = Usage {
            reads: share(tallies.after_pause, reads).unwrap_or(all_reads),
            first_reads: share(self.firsts, reads).unwrap_or(all_reads),
            renews: renews.unwrap_or(0.0),
            updates: share(self.stored(), |tally| tally.updates).unwrap_or(0.0),
            deletes: match self.removal_ttl_s() {
                Some(_) => 0.0,
                None => tallies.deletes / tallies.all.touches.max(1.0),
            },
            ..Usage::CACHE_ASIDE
        };
        let first_writes = share(self.firsts, writes).unwrap_or(1.0);
        let later_writes = share(tallies.later, writes).unwrap_or(1.0);
        // A cart is looked up by every visitor, but only stored when something is put into it.
        let ignores_misses =
            !is_catalogue && usage.updates > 0.0 && first_writes <= 1.5 * usage.updates;
        let is_session = usage.renews > 0.5;
        if tallies.releases > TOUCHES_MIN.max(RELEASED_MIN * tallies.all.touches) {
            (usage.stores, usage.first_stores) = (0.0, 0.0);
        } else if let Some(refills) = share(tallies.missed, writes).filter(|share| *share < 0.8) {
            usage.stores = 1.0 - usage.reads * (1.0 - refills);
            usage.first_stores = 1.0 - usage.first_reads * (1.0 - refills);
            usage.reads = share(tallies.later, reads).unwrap_or(all_reads);
        } else if is_catalogue && self.is_refilled_unread {
            usage.reads = tallies.all.reads_and_writes / tallies.all.writes;
            usage.first_reads = usage.reads;
        } else if (!is_catalogue || is_session) && self.is_born_by_write() {
            usage.reads = share(tallies.later, reads).unwrap_or(all_reads);
            // A lost session is begun anew or given up, so it misses only once.
            let refills = self.updates() <= UPDATES_MAX
                && (is_session || tallies.all.reads_and_writes > TOUCHES_MIN);
            (usage.stores, usage.first_reads) = (if refills { 1.0 } else { later_writes }, 0.0);
        } else if usage.first_reads < 0.5 || ignores_misses {
            usage.reads = share(tallies.later, reads).unwrap_or(all_reads);
            (usage.stores, usage.first_stores) = (later_writes, first_writes);
        }
        usage
    }
}
