//! Draws the requests for a small share of a model's keys. In a cache that is smaller by the same share, each key stays as long as in
//! the whole one (C. Waldspurger et al., "Cache modeling and optimization using miniature simulations", USENIX ATC 2017). So the
//! work does not depend on the size of the server.

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};

use super::model::{Class, Commands, Pattern};
use super::policy::Policy;

/// The same model always gives the same answer.
const SEED: u64 = 1;
/// Requests per simulated cache size. At a miss ratio of 10%, over 10,000 misses are counted, whose sampling error is about 1%.
const REQUESTS: f64 = 200_000.0;
/// In a smaller cache, the 16 candidates of Redis's eviction pool would make its choices more exact than on a server.
const CACHED_KEYS_MIN: f64 = 600.0;
/// The warm-up and the whole traffic, in eviction ages. Random eviction spares a key for three ages once in twenty times.
const WARM_UP_AGES: f64 = 3.0;
const AGES: f64 = 8.0;
/// LFU counters lose 1 per minute, so they need minutes to settle even where keys are evicted within seconds.
const DECAY_S: f64 = 60.0;
/// No policy tells apart keys that are used more often than this in one eviction age and in one [`DECAY_S`].
const HOT_TOUCHES: [f64; 2] = [30.0, 4.0];

/// A lookup with its reaction, or a write alone.
#[derive(Debug, Clone, Copy)]
pub struct Touch {
    pub at_ms: u64,
    pub key: u32,
    /// Its place in [`ScaledTraffic::commands`].
    pub pattern: u16,
    pub bytes: u32,
    /// 0 for none.
    pub ttl_ms: u64,
    /// The index of its pattern, if it is a lookup after the warm-up.
    pub counts_for: Option<u16>,
    pub deletes: bool,
    /// Whether it stores a missing key, and whether it rewrites one that is there and restarts its TTL.
    pub stores: bool,
    pub renews: bool,
}

#[derive(Debug)]
pub struct ScaledTraffic {
    pub touches: Vec<Touch>,
    pub patterns: usize,
    pub commands: Vec<Commands>,
    pub cache_bytes: u64,
}

/// Returns the misses of each pattern under the eviction policy with this name, or `None` if that cannot be simulated.
pub type Replay = fn(&ScaledTraffic, &str) -> Option<Vec<u32>>;

pub(crate) fn can_simulate(replay: Replay, policy: &Policy) -> bool {
    let no_traffic = ScaledTraffic {
        touches: Vec::new(),
        patterns: 0,
        commands: Vec::new(),
        cache_bytes: 1,
    };
    replay(&no_traffic, &policy.0).is_some()
}

/// A class with the index of its pattern.
type Indexed = (usize, Class);

impl ScaledTraffic {
    /// The cache has the size at which LRU evicts keys after `age_s` idle seconds. Also returns the keys in that cache, times the
    /// number of ages in which misses are counted.
    pub(super) fn draw(patterns: &[Pattern], age_s: f64) -> (Self, f64) {
        let mut random = Random::seed_from_u64(SEED);
        let (classes, length_s) = scaled(patterns, age_s, &mut random);
        let (mut cache_bytes, mut all_per_s, mut ends) = (0.0, 0.0, Vec::new());
        let mut cached_keys = 0.0;
        for (index, class) in &classes {
            let Pattern { usage, shape, .. } = &patterns[*index];
            let [keys, _] = class.keys_and_misses(*usage, age_s);
            cached_keys += keys;
            cache_bytes += keys * shape.memory_bytes;
            all_per_s += class.keys * events_per_s(*class, &patterns[*index]);
            ends.push(all_per_s);
        }
        let sizes = Vec::from_iter(patterns.iter().map(sizes));
        let count = (all_per_s * length_s).min(10.0 * REQUESTS) as u32;
        let (mut numbers, mut keys) = (foldhash::HashMap::<(usize, u64), u32>::default(), 0);
        let touch = |turn: u32| {
            let drawn = random.random::<f64>() * all_per_s;
            let place = ends.partition_point(|end| *end < drawn).min(ends.len() - 1);
            let (index, class) = classes[place];
            let usage = patterns[index].usage;
            let event = random.random::<f64>() * events_per_s(class, &patterns[index]);
            let is_new = event < class.deaths_per_s;
            let deletes = event > class.deaths_per_s + class.touches_per_s;
            let key = numbers
                .entry((place, (random.random::<f64>() * class.keys) as u64))
                .or_insert(keys);
            if is_new || *key == keys {
                (*key, keys) = (keys, keys + 1);
            }
            let (reads, stores) = if is_new {
                (usage.first_reads, usage.first_stores)
            } else {
                (usage.reads, usage.stores)
            };
            let expires = usage.ttl_s.is_finite();
            let is_counted = f64::from(turn) * AGES >= f64::from(count) * WARM_UP_AGES && !deletes;
            Touch {
                at_ms: (1000.0 * f64::from(turn) / all_per_s) as u64,
                key: *key,
                pattern: index as u16,
                bytes: sizes[index][*key as usize % sizes[index].len()],
                ttl_ms: if expires {
                    (1000.0 * usage.ttl_s).ceil() as u64
                } else {
                    0
                },
                counts_for: (is_counted && random.random::<f64>() < reads).then_some(index as u16),
                deletes,
                stores: random.random::<f64>() < stores,
                renews: random.random::<f64>() < if expires { usage.renews } else { usage.updates },
            }
        };
        let touches = (0..count).map(touch).collect();
        let counted_s =
            f64::from(count) / all_per_s.max(f64::MIN_POSITIVE) * (1.0 - WARM_UP_AGES / AGES);
        let traffic = Self {
            touches,
            patterns: patterns.len(),
            commands: patterns
                .iter()
                .map(|pattern| pattern.usage.commands)
                .collect(),
            cache_bytes: cache_bytes as u64,
        };
        (traffic, cached_keys * counted_s / age_s)
    }
}

fn events_per_s(class: Class, pattern: &Pattern) -> f64 {
    class.deaths_per_s + class.touches_per_s * (1.0 + pattern.usage.deletes)
}

/// Returns classes with whole numbers of keys, and the time in which they get about [`REQUESTS`].
fn scaled(patterns: &[Pattern], age_s: f64, random: &mut Random) -> (Vec<Indexed>, f64) {
    let all = patterns.iter().enumerate();
    let mut classes = Vec::from_iter(
        all.flat_map(|(index, pattern)| pattern.classes.iter().map(move |class| (index, *class))),
    );
    let cached: f64 = classes
        .iter()
        .map(|(index, class)| class.keys_and_misses(patterns[*index].usage, age_s)[0])
        .sum();
    let least_share = CACHED_KEYS_MIN / cached.max(1.0);
    let (mut fastest, mut length_s) = (
        (HOT_TOUCHES[0] / age_s).max(HOT_TOUCHES[1] / DECAY_S),
        AGES * age_s.max(DECAY_S),
    );
    let share = loop {
        for (_, class) in &mut classes {
            class.touches_per_s = class
                .touches_per_s
                .min(fastest.max(HOT_TOUCHES[0] * class.deaths_per_s));
        }
        let per_s: f64 = classes
            .iter()
            .map(|(index, class)| class.keys * events_per_s(*class, &patterns[*index]))
            .sum();
        let share = REQUESTS / (per_s * length_s).max(1.0);
        // The minutes of LFU give way first, and then the number of requests.
        match (
            length_s > 2.0 * AGES * age_s,
            fastest * age_s > 2.0 * HOT_TOUCHES[0],
        ) {
            (true, _) if share < least_share => length_s /= 2.0,
            (_, true) if 3.0 * share < least_share => fastest /= 2.0,
            _ => break share.max(least_share),
        }
    };
    classes.retain_mut(|(_, class)| {
        class.keys = (class.keys * share + random.random::<f64>()).floor();
        class.keys > 0.0
    });
    (classes, length_s)
}

/// Returns equally likely sizes of keys that have the pattern's mean memory.
pub fn sizes(pattern: &Pattern) -> Vec<u32> {
    let shape = &pattern.shape;
    let values = if shape.value_bytes.is_empty() {
        &[0][..]
    } else {
        &shape.value_bytes
    };
    let mean = values.iter().copied().map(f64::from).sum::<f64>() / values.len() as f64;
    let (factor, rest) = (
        (shape.memory_bytes / mean).min(1.0),
        (shape.memory_bytes - mean).max(1.0),
    );
    values
        .iter()
        .map(|bytes| (f64::from(*bytes) * factor + rest) as u32)
        .collect()
}
