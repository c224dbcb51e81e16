//! Draws the touches of scaled classes, and sends them to a cache.

use super::ages::{Ages, Owner};
use super::scaled::ScaledClass;
use super::warming::FOREVER_S;
use crate::cache::SimulatedCache;
use crate::executor::Holder as _;
use crate::scaled_model;
use cachebench_formulas::scaled_traffic::Touch;
use cachebench_traffic::{Alias, Stream};

pub(super) struct Requests {
    pub(super) classes: Vec<ScaledClass>,
    /// For each class, the equally likely sizes of its keys in the unit of the cache.
    sizes: Vec<Vec<u32>>,
    picks: Alias,
    random: Stream,
    /// Most keys of a large catalogue are never requested, so a key gets its number with its first request.
    numbers: foldhash::HashMap<(u32, u64), u32>,
    pub(super) class_of: Vec<u32>,
    /// For each class, its requests so far.
    turns: Vec<u64>,
    /// The classes whose keys come in a sequence.
    sequences: Vec<usize>,
    pub(super) sent: u64,
    pub(super) per_s: f64,
    /// The requests that did not find their key, and the real ones that they stand for.
    pub(super) absent: [f64; 2],
    /// The milliseconds of the cache in a second of the traffic.
    clock_ms: f64,
    /// Until then, keys get a random part of their TTL, so that they do not expire in waves.
    staggered_s: f64,
    /// Present if the eviction ages are wanted.
    pub(super) ages: Option<Ages>,
}

impl Requests {
    pub(super) fn new(
        classes: Vec<ScaledClass>,
        sizes: Vec<Vec<u32>>,
        clock_ms: f64,
        staggered_s: f64,
    ) -> Self {
        let rates: Vec<_> = classes.iter().map(ScaledClass::events_per_s).collect();
        let is_sequence = |place: &usize| classes[*place].usage.sequence_jitter.is_some();
        Self {
            turns: vec![0; classes.len()],
            sequences: (0..classes.len()).filter(is_sequence).collect(),
            classes,
            sizes,
            picks: Alias::new(&rates),
            random: Stream::new(1, 0, 0, 0),
            numbers: Default::default(),
            class_of: Vec::new(),
            sent: 0,
            absent: [0.0; 2],
            per_s: rates.iter().sum(),
            clock_ms,
            staggered_s,
            ages: None,
        }
    }

    #[inline]
    fn unit(&mut self) -> f64 {
        (self.random.word() >> 11) as f64 / (1_u64 << 53) as f64
    }

    #[inline]
    fn happens(&mut self, chance: f64) -> bool {
        chance >= 1.0 || chance > 0.0 && self.unit() < chance
    }

    /// Sends `count` touches, and adds the real misses that they stand for to those of their patterns.
    pub(super) fn send(&mut self, cache: &mut SimulatedCache, count: u64, misses: &mut [f64]) {
        for _ in 0..count {
            let place = self.next_class();
            let (touch, reads) = self.touch(place);
            cache.advance_to(touch.at_ms);
            self.note_removals(cache, touch.key, false);
            let class = &self.classes[place];
            if !cache.has(touch.key) && !touch.deletes {
                misses[class.pattern] += reads * class.weight;
                self.absent = [self.absent[0] + 1.0, self.absent[1] + class.weight];
            }
            scaled_model::send(cache, &touch, class.usage.commands, self.sent);
            self.note_removals(cache, touch.key, true);
            self.sent += 1;
        }
    }

    fn now_s(&self) -> f64 {
        self.sent as f64 / self.per_s
    }

    pub(super) fn owner(&self, key: u32) -> Owner {
        let class = &self.classes[self.class_of[key as usize] as usize];
        (class.pattern, class.weight)
    }

    /// Tells the ages which keys have left the cache. Before the request for `touched` is sent, these have expired. Afterwards, the others
    /// were evicted for it.
    #[inline]
    fn note_removals(&mut self, cache: &mut SimulatedCache, touched: u32, is_sent: bool) {
        if self.ages.is_none() {
            return;
        }
        while let Some(key) = cache.take_evicted() {
            self.end_spell(key, is_sent && key != touched);
        }
        if is_sent {
            self.end_spell(touched, false);
            let now_s = self.now_s();
            if let Some(ages) = &mut self.ages
                && cache.has(touched)
            {
                ages.begin_spell(touched, now_s);
            }
        }
    }

    pub(super) fn end_spell(&mut self, key: u32, is_evicted: bool) {
        let owner = self.owner(key);
        let now_s = self.now_s();
        if let Some(ages) = &mut self.ages {
            ages.end_spell(key, owner, now_s, is_evicted);
        }
    }

    /// Fills an empty cache with the keys that expire last, as far as an unlimited cache would have them.
    ///
    /// A policy that spares these keys lets them pile up, which can take weeks. From too many of them, it gets to its steady state as
    /// fast as it evicts.
    pub(super) fn store_longest_lived(&mut self, cache: &mut SimulatedCache) {
        let mut places: Vec<usize> = (0..self.classes.len()).collect();
        places.sort_by(|a, b| {
            self.classes[*b]
                .usage
                .ttl_s
                .total_cmp(&self.classes[*a].usage.ttl_s)
        });
        for place in places {
            let ScaledClass { class, usage, .. } = self.classes[place];
            let keys = class.keys_and_misses(usage, FOREVER_S)[0];
            for member in 0..keys.round() as u64 {
                if cache.counts().evicted > 0 {
                    return;
                }
                let key = self.class_of.len() as u32;
                self.class_of.push(place as u32);
                // Of keys that come and go, the stored ones are no longer in use.
                if class.deaths_per_s == 0.0 {
                    self.numbers.insert((place as u32, member), key);
                }
                let left = 1.0 - member as f64 / keys;
                let touch = Touch {
                    at_ms: 0,
                    key,
                    pattern: 0,
                    bytes: self.size(place, member, key),
                    ttl_ms: (left * usage.ttl_s * self.clock_ms).ceil() as u64,
                    counts_for: None,
                    deletes: false,
                    stores: true,
                    renews: false,
                };
                scaled_model::send(cache, &touch, usage.commands, 0);
            }
        }
    }

    /// The size of one key. It is number `member` in the class with the index `place`, and number `key` in the cache.
    #[inline]
    fn size(&self, place: usize, member: u64, key: u32) -> u32 {
        let turn = if self.classes[place].class.deaths_per_s > 0.0 {
            key
        } else {
            (member as u32).wrapping_add(place as u32)
        };
        // The golden ratio spreads the sizes evenly over any number of keys.
        let size =
            (u64::from(turn.wrapping_mul(0x9e37_79b9)) * self.sizes[place].len() as u64) >> 32;
        self.sizes[place][size as usize]
    }

    /// A sequence passes one key space after the other. If their keys differ in size, the eviction age rises and falls within a pass.
    #[inline]
    fn next_class(&mut self) -> usize {
        let drawn = self.picks.draw(&mut self.random);
        if self.classes[drawn].usage.sequence_jitter.is_none() {
            return drawn;
        }
        let due_s = |place: usize| self.classes[place].due_s(self.turns[place]);
        let sequences = self.sequences.iter().copied();
        sequences
            .min_by(|a, b| due_s(*a).total_cmp(&due_s(*b)))
            .unwrap_or(drawn)
    }

    /// Also returns the misses that the touch stands for if its key is missing.
    #[inline]
    fn touch(&mut self, place: usize) -> (Touch, f64) {
        let ScaledClass {
            class,
            usage,
            misses_per_miss,
            ..
        } = self.classes[place];
        let is_new = self.happens(
            class.deaths_per_s / (class.deaths_per_s + class.touches_per_s * (1.0 + usage.deletes)),
        );
        let member = match usage.sequence_jitter {
            Some(_) => self.turns[place] % class.keys as u64,
            None => (self.unit() * class.keys) as u64,
        };
        self.turns[place] += 1;
        let next = self.class_of.len() as u32;
        let key = self.numbers.entry((place as u32, member)).or_insert(next);
        if is_new || *key == next {
            *key = next;
            self.class_of.push(place as u32);
        }
        let key = *key;
        let at_s = self.now_s();
        let expires = usage.ttl_s.is_finite();
        let part = match usage.sequence_jitter {
            _ if super::warming::has_lasting_waves(usage) => 1.0,
            _ if key == next && at_s < self.staggered_s && class.deaths_per_s == 0.0 => self.unit(),
            Some(jitter) => 1.0 + jitter * (2.0 * self.unit() - 1.0),
            None => 1.0,
        };
        let touch = Touch {
            at_ms: (at_s * self.clock_ms) as u64,
            key,
            pattern: 0,
            bytes: self.size(place, member, key),
            ttl_ms: if expires {
                (part * usage.ttl_s * self.clock_ms).ceil() as u64
            } else {
                0
            },
            counts_for: None,
            deletes: !is_new && self.happens(usage.deletes / (1.0 + usage.deletes)),
            stores: self.happens(if is_new {
                usage.first_stores
            } else {
                usage.stores
            }),
            renews: self.happens(if expires { usage.renews } else { usage.updates }),
        };
        (
            touch,
            if is_new {
                usage.first_reads
            } else {
                usage.reads * misses_per_miss
            },
        )
    }
}
