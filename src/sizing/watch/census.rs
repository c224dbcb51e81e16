//! Counts what has happened to the keys of a watch, without a simulation: why they were stored, how they grow, and up to which size a
//! larger cache would have filled.
//!
//! A larger cache has keys from before the watch, which nobody has seen. Its misses are known only once the keys that were seen fill
//! it, or once all older keys have expired.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use crate::chance::{ENOUGH, is_more};
use crate::sample::capture::Capture;
use crate::sample::watch::record::{Access, KeyState, Lookups, Poll, Segment};

/// A segment is counted in at most so many periods.
const PERIODS: usize = 60;
/// A size is observed if its misses are known for this share of the time.
pub(super) const KNOWN_SHARE_MIN: f64 = 0.15;
/// The misses of all sizes are known if at most this share of the stored keys can be from before the watch.
const UNKNOWN_SHARE_MAX: f64 = 0.03;
/// A key counts with at most this many times the mean memory, or it alone would fill a cache of the slice's size.
const LARGE_KEY: f64 = 50.0;

/// The keys that were stored during a watch, by what had happened to them before. The counts are estimates for the whole server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, JsonSchema)]
pub struct Stores {
    /// They had been evicted, and their TTL had not ended.
    pub after_eviction: f64,
    /// Their TTL had ended.
    pub after_expiry: f64,
    /// They had been deleted.
    pub after_deletion: f64,
    /// The watch had not seen them before.
    pub unseen: f64,
}

impl Stores {
    pub fn all(self) -> f64 {
        self.after_eviction + self.after_expiry + self.after_deletion + self.unseen
    }
}

/// Some successive polls.
#[derive(Debug, Clone, Default)]
pub(crate) struct Period {
    pub(super) seconds: f64,
    pub(super) lookups: Lookups,
    pub(super) stores: Stores,
    /// The unseen keys that a large cache may have had since before the watch.
    pub(super) unknown: f64,
    pub(super) evicted: f64,
    expired: f64,
    /// The largest cache that was full at its start, as a multiple of today's; infinite if no cache has keys from before the watch.
    pub(super) filled: f64,
    /// False while a server that evicts at other times is still filling.
    pub(super) is_usual: bool,
}

/// The census of one segment.
#[derive(Debug, Clone)]
pub(super) struct Counted<'a> {
    pub(super) segment: &'a Segment,
    pub(super) periods: Vec<Period>,
    pub(super) key_bytes_max: u32,
    /// The memory of the slice on today's server, and the most that a cache without a limit has had for it.
    pub(super) today_bytes: f64,
    pub(super) peak_bytes: f64,
    /// The number of keys in the slice, and the memory of all keys on the server, at the same times as `today_bytes`.
    pub(super) keys: f64,
    dataset_bytes: f64,
    /// At the start of each period and at the end, the keys without a TTL and their memory, by the index of their pattern.
    lasting: Vec<BTreeMap<u8, [f64; 2]>>,
}

#[derive(Debug, Clone)]
pub struct Census<'a> {
    patterns: &'a [String],
    pub(super) segments: Vec<Counted<'a>>,
    /// Whether the server was full for long enough to tell what more memory gives.
    pub(crate) evicts: bool,
    /// The memory of all keys while it was full, or else their mean memory. It is the unit of all multiples.
    pub(crate) dataset_bytes: f64,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Present,
    Evicted,
    Expired,
    Deleted,
}

#[derive(Clone, Copy)]
struct Key {
    state: State,
    pattern: u8,
    bytes: u32,
    /// Since the start of the segment.
    expires_at_s: f32,
}

/// All keys that a segment has shown so far.
#[derive(Default)]
struct Seen {
    keys: foldhash::HashMap<u32, Key>,
    /// The number of the present keys and their memory.
    present: [f64; 2],
}

impl Seen {
    fn set(&mut self, name: u32, key: Key) -> Option<Key> {
        let old = self.keys.insert(name, key);
        for (sign, key) in [(1.0, Some(key)), (-1.0, old)] {
            if let Some(key) = key.filter(|key| key.state == State::Present) {
                self.present = [
                    self.present[0] + sign,
                    self.present[1] + sign * f64::from(key.bytes),
                ];
            }
        }
        old
    }

    fn apply(&mut self, poll: &Poll, counted: &Counted<'_>, period: &mut Period) {
        let (now_s, weight) = (counted.elapsed_s(poll), 1.0 / counted.segment.share);
        for (names, state) in [
            (&poll.evicted, State::Evicted),
            (&poll.expired, State::Expired),
            (&poll.deleted, State::Deleted),
        ] {
            for name in names {
                if let Some(&key) = self.keys.get(name) {
                    self.set(*name, Key { state, ..key });
                }
            }
        }
        period.expired += weight * poll.expired.len() as f64;
        period.evicted += weight * poll.evicted.len() as f64;
        for &KeyState(Access(name, ..), pattern, bytes, ttl_ms) in
            poll.stored.iter().chain(&poll.rewritten)
        {
            let ttl_s = if ttl_ms == 0 {
                f32::INFINITY
            } else {
                ttl_ms as f32 / 1000.0
            };
            let key = Key {
                state: State::Present,
                pattern,
                bytes: bytes.min(counted.key_bytes_max),
                expires_at_s: now_s + ttl_s,
            };
            match self
                .set(name, key)
                .map(|old| (old.state, old.expires_at_s > now_s))
            {
                Some((State::Present, _)) => {}
                Some((State::Evicted, true)) => period.stores.after_eviction += weight,
                Some((State::Evicted | State::Expired, _)) => period.stores.after_expiry += weight,
                Some((State::Deleted, _)) => period.stores.after_deletion += weight,
                None => {
                    period.stores.unseen += weight;
                    period.unknown += weight * f64::from(ttl_s > now_s);
                }
            }
        }
    }
}

impl<'a> Counted<'a> {
    fn new(segment: &'a Segment) -> Option<Self> {
        let (first, _) = segment
            .polls
            .split_first()
            .filter(|_| segment.share > 0.0 && segment.seconds() > 0.0)?;
        let sizes = segment
            .polls
            .iter()
            .flat_map(|poll| &poll.stored)
            .map(|KeyState(_, _, bytes, _)| f64::from(*bytes));
        let key_bytes_max = (LARGE_KEY * sizes.clone().sum::<f64>() / sizes.count() as f64) as u32;
        let mut counted = Self {
            segment,
            periods: Vec::new(),
            key_bytes_max,
            today_bytes: 0.0,
            peak_bytes: 0.0,
            keys: 0.0,
            dataset_bytes: 0.0,
            lasting: Vec::new(),
        };
        let (mut seen, mut previous, mut samples) = (Seen::default(), first, 0.0);
        seen.apply(first, &counted, &mut Period::default());
        let evicts = segment.polls[1..].iter().any(Poll::has_evictions);
        for polls in counted.polls_by_period() {
            counted.take_stock(&seen, previous);
            let mut period = Period {
                lookups: Lookups::of(polls),
                filled: counted.peak_bytes,
                ..Period::default()
            };
            for poll in polls {
                seen.apply(poll, &counted, &mut period);
                period.seconds += poll.at_s - std::mem::replace(&mut previous, poll).at_s;
                if !evicts || poll.has_evictions() {
                    samples += 1.0;
                    counted.keys += (seen.present[0] - counted.keys) / samples;
                    counted.today_bytes += (seen.present[1] - counted.today_bytes) / samples;
                    counted.dataset_bytes +=
                        (poll.dataset_bytes.max(1) as f64 - counted.dataset_bytes) / samples;
                }
            }
            period.is_usual = polls.iter().any(Poll::has_evictions)
                || counted.periods.last().is_some_and(|before| before.is_usual);
            counted.periods.push(period);
        }
        counted.take_stock(&seen, previous);
        (counted.today_bytes > 0.0).then_some(counted)
    }

    /// All polls but the first.
    pub(super) fn polls_by_period(&self) -> std::slice::Chunks<'a, Poll> {
        let polls = &self.segment.polls[1..];
        polls.chunks(polls.len().div_ceil(PERIODS))
    }

    fn elapsed_s(&self, poll: &Poll) -> f32 {
        (poll.at_s - self.segment.polls[0].at_s) as f32
    }

    fn take_stock(&mut self, seen: &Seen, poll: &Poll) {
        let (mut lasting, mut unlimited_bytes) = (BTreeMap::<u8, [f64; 2]>::new(), 0.0);
        let now_s = self.elapsed_s(poll);
        for key in seen
            .keys
            .values()
            .filter(|key| key.state != State::Deleted && key.expires_at_s > now_s)
        {
            unlimited_bytes += f64::from(key.bytes);
            if key.state == State::Present && key.expires_at_s.is_infinite() {
                let [keys, bytes] = lasting.entry(key.pattern).or_default();
                (*keys, *bytes) = (*keys + 1.0, *bytes + f64::from(key.bytes));
            }
        }
        self.peak_bytes = self.peak_bytes.max(unlimited_bytes);
        self.lasting.push(lasting);
    }

    /// Converts `filled` from bytes of the slice to multiples of `dataset_bytes`.
    fn rescale(&mut self, dataset_bytes: f64, evicts: bool) {
        self.today_bytes *= dataset_bytes / self.dataset_bytes;
        let are_known = |periods: &[Period]| {
            let all: f64 = periods.iter().map(|period| period.stores.all()).sum();
            let unknown: f64 = periods.iter().map(|period| period.unknown).sum();
            all * self.segment.share >= ENOUGH && unknown <= UNKNOWN_SHARE_MAX * all
        };
        let shortest = (KNOWN_SHARE_MIN * self.periods.len() as f64).ceil() as usize;
        let mut windows = self.periods.windows(shortest).enumerate();
        let known_from =
            windows.position(|(place, next)| are_known(next) && are_known(&self.periods[place..]));
        for (place, period) in self.periods.iter_mut().enumerate() {
            period.is_usual |= !evicts;
            period.filled = match known_from {
                Some(first) if evicts && place >= first => f64::INFINITY,
                _ => period.filled / self.today_bytes,
            };
        }
    }
}

/// How the keys without a TTL of a pattern have grown.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Gain {
    /// In the second half of the watch; 0 if chance explains it.
    pub(crate) keys_per_s: f64,
    pub(crate) bytes_per_s: f64,
    /// The slowest growth in keys per second that the watch can show.
    pub(crate) visible_per_s: f64,
    /// Whether the first half has gained clearly more, as a bounded set of keys does.
    pub(crate) slows_down: bool,
}

impl<'a> Census<'a> {
    pub fn of(capture: &'a Capture) -> Option<Self> {
        let watch = capture.watch.as_ref()?;
        let mut segments = Vec::from_iter(watch.segments.iter().filter_map(Counted::new));
        let usual_s = |counted: &Counted<'_>| {
            counted
                .periods
                .iter()
                .filter(|period| period.is_usual)
                .map(|period| period.seconds)
                .sum::<f64>()
        };
        let all_s: f64 = segments
            .iter()
            .map(|counted| counted.segment.seconds())
            .sum();
        let evicts = segments.iter().map(usual_s).sum::<f64>() > KNOWN_SHARE_MIN * all_s;
        let weight = |counted: &Counted<'_>| {
            if evicts {
                usual_s(counted)
            } else {
                counted.segment.seconds()
            }
        };
        let longest = segments
            .iter()
            .max_by(|a, b| weight(a).total_cmp(&weight(b)));
        let dataset_bytes = longest.map_or(1.0, |counted| counted.dataset_bytes);
        segments
            .iter_mut()
            .for_each(|counted| counted.rescale(dataset_bytes, evicts));
        Some(Self {
            patterns: &watch.patterns,
            segments,
            evicts,
            dataset_bytes: if dataset_bytes > 1.0 {
                dataset_bytes
            } else {
                capture.sample.dataset_bytes as f64
            },
        })
    }

    pub(super) fn periods(&self) -> impl Iterator<Item = &Period> + Clone {
        self.segments.iter().flat_map(|counted| &counted.periods)
    }

    /// The largest multiple of today's memory whose misses are known; absent if the watch is too short to show anything.
    pub(crate) fn reach(&self) -> Option<f64> {
        let mut periods = Vec::from_iter(self.periods().filter(|period| period.is_usual));
        periods.sort_by(|a, b| b.filled.total_cmp(&a.filled));
        let mut missing_s =
            KNOWN_SHARE_MIN * periods.iter().map(|period| period.seconds).sum::<f64>();
        let last = periods.iter().find(|period| {
            missing_s -= period.seconds;
            missing_s <= 0.0
        })?;
        (periods.len() as f64 * KNOWN_SHARE_MIN >= 1.0).then_some(if self.evicts {
            last.filled.max(1.0)
        } else {
            1.0
        })
    }

    /// The same, but infinite for a server that has evicted nothing, because more memory would have changed nothing there.
    pub fn observed_multiple(&self) -> Option<f64> {
        let mut polls = self
            .segments
            .iter()
            .flat_map(|counted| &counted.segment.polls[1..]);
        let reach = self.reach()?;
        Some(if polls.any(Poll::has_evictions) {
            reach
        } else {
            f64::INFINITY
        })
    }

    /// The same as the `maxmemory` of all masters.
    pub fn largest_maxmemory(&self, capture: &Capture) -> Option<f64> {
        Some(self.maxmemory(capture, self.observed_multiple()?))
    }

    /// The `maxmemory` of all masters with room for a `multiple` of today's keys.
    pub(crate) fn maxmemory(&self, capture: &Capture, multiple: f64) -> f64 {
        let other_bytes = capture.activity.as_ref().map_or(0.0, |nodes| {
            nodes.other_bytes as f64 * nodes.run_ids.len().max(1) as f64
        });
        let other_bytes = other_bytes
            + capture
                .watch
                .as_ref()
                .map_or(0.0, |watch| watch.own_bytes as f64);
        let limit = capture
            .sample
            .maxmemory_bytes
            .filter(|limit| self.evicts && *limit > 0);
        other_bytes
            + multiple * limit.map_or(self.dataset_bytes, |limit| limit as f64 - other_bytes)
    }

    /// The keys that were evicted, and those that have expired, on the whole server.
    pub(crate) fn removed_per_s(&self) -> [f64; 2] {
        let sum = |figure: fn(&Period) -> f64| self.periods().map(figure).sum::<f64>();
        [sum(|period| period.evicted), sum(|period| period.expired)]
            .map(|keys| keys / sum(|period| period.seconds))
    }

    /// The stores in the second half of each segment. Earlier, most keys are unseen only because the watch has just begun.
    pub(crate) fn late_stores(&self) -> Stores {
        let late = self
            .segments
            .iter()
            .flat_map(|counted| &counted.periods[counted.periods.len() / 2..]);
        late.fold(Stores::default(), |sum, Period { stores, .. }| Stores {
            after_eviction: sum.after_eviction + stores.after_eviction,
            after_expiry: sum.after_expiry + stores.after_expiry,
            after_deletion: sum.after_deletion + stores.after_deletion,
            unseen: sum.unseen + stores.unseen,
        })
    }

    /// The memory of the keys without a TTL at the end, as a multiple of today's.
    pub(super) fn lasting(&self) -> f64 {
        let at_end = |counted: &Counted<'_>| {
            Some(
                counted
                    .lasting
                    .last()?
                    .values()
                    .map(|[_, bytes]| bytes)
                    .sum::<f64>()
                    / counted.today_bytes,
            )
        };
        self.segments.last().and_then(at_end).unwrap_or(0.0)
    }

    /// The growth in the longest segment.
    pub(crate) fn gain(&self, pattern: &str) -> Option<Gain> {
        let counted = self
            .segments
            .iter()
            .max_by(|a, b| a.segment.seconds().total_cmp(&b.segment.seconds()))?;
        let is_own = |index: u8| {
            self.patterns
                .get(usize::from(index))
                .is_some_and(|name| name == pattern)
        };
        let (middle, end) = (counted.periods.len() / 2, counted.periods.len());
        let stock = |place: usize, figure: usize| {
            let own = counted.lasting[place]
                .iter()
                .filter(|(index, _)| is_own(**index));
            own.map(|(_, figures)| figures[figure]).sum::<f64>()
        };
        let seconds = |periods: &[Period]| periods.iter().map(|period| period.seconds).sum::<f64>();
        let (early_s, late_s) = (
            seconds(&counted.periods[..middle]),
            seconds(&counted.periods[middle..]),
        );
        let (early, late) = (
            stock(middle, 0) - stock(0, 0),
            stock(end, 0) - stock(middle, 0),
        );
        // A set whose keys come and go changes by chance, and then also falls at times.
        let falls: f64 = (0..end)
            .map(|place| (stock(place, 0) - stock(place + 1, 0)).max(0.0))
            .sum();
        let grows = late > 0.0 && is_more(early + late + falls, falls) && early + late > falls;
        let per_s = |count: f64| count / counted.segment.share / late_s;
        Some(Gain {
            keys_per_s: if grows { per_s(late) } else { 0.0 },
            bytes_per_s: if grows {
                per_s(stock(end, 1) - stock(middle, 1)).max(0.0)
            } else {
                0.0
            },
            visible_per_s: per_s(ENOUGH + falls),
            slows_down: is_more(early * late_s / early_s, late),
        })
    }
}
