//! Reduces the many classes of a fitted pattern to a few lines of a workload, which have nearly the same misses and memory.

use cachebench_formulas::{Class, Pattern, Usage};
use cachebench_model::limits;

/// Classes are joined if that changes the keys or the misses of their pattern by at most this share, in a cache of any size.
const ERROR_MAX: f64 = 0.005;
/// Misses below this share of the requests are too few to be compared with each other.
const MISSES_MIN: f64 = 0.02;
/// Number of cache sizes that are compared. Each evicts keys after a third of the idle time of the next one.
const SIZES: i32 = 8;
/// Number of earlier classes to which a class may be joined.
const NEIGHBOURS: usize = 6;
/// A class needs this many keys, so that rounding their number matters little.
const KEYS_MIN: f64 = 2.0;

/// A class of keys as a workload describes it. All rates are those of the whole class, without deletions.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Line {
    /// Keys that do not die.
    Lasting { keys: f64, per_s: f64 },
    /// Keys that are born and die.
    Passing {
        births_per_s: f64,
        lifetime_s: f64,
        per_s: f64,
    },
    /// New keys that get no request after their first one.
    Born { per_s: f64 },
    /// Ordinary requests for keys that are so many that none of them gets a second one.
    Scattered { per_s: f64 },
}

impl Line {
    /// Returns about how many numbers the keys take in `length_s` seconds.
    pub(super) fn keys(self, length_s: f64) -> f64 {
        match self {
            Self::Lasting { keys, .. } => keys,
            Self::Passing {
                births_per_s,
                lifetime_s,
                ..
            } => births_per_s * (length_s + 6.0 * lifetime_s),
            Self::Born { per_s } | Self::Scattered { per_s } => per_s * length_s,
        }
    }
}

/// Returns the lines for a `share` of the keys of `pattern`, in a run of `length_s` seconds. Keys count as used once if they have at
/// most the chance `reuse_ignored` of another request while they could be in the cache.
pub(super) fn lines(pattern: &Pattern, share: f64, length_s: f64, reuse_ignored: f64) -> Vec<Line> {
    let stay_s = pattern.usage.ttl_s.min(length_s);
    let (mut lasting, mut passing) = (Vec::new(), Vec::new());
    let (mut born_per_s, mut scattered_per_s) = (0.0, 0.0);
    for class in pattern.classes.iter().filter(|class| class.keys > 0.0) {
        let mut class = Class {
            keys: class.keys * share,
            ..*class
        };
        if class.deaths_per_s * limits::DURATION.as_secs_f64() < 2.0 || pattern.is_preloaded {
            class.deaths_per_s = 0.0;
        }
        if (class.touches_per_s + class.deaths_per_s) * stay_s < reuse_ignored
            && !pattern.is_preloaded
        {
            born_per_s += class.keys * class.deaths_per_s;
            scattered_per_s += class.keys * class.touches_per_s;
        } else if class.deaths_per_s > 0.0 {
            passing.push(class);
        } else {
            lasting.push(class);
        }
    }
    let judge = Judge::new(pattern, share, length_s);
    let lasting = with_whole_keys(judge.joined(lasting)).into_iter();
    let lasting = lasting.map(|class| Line::Lasting {
        keys: class.keys,
        per_s: class.keys * class.touches_per_s,
    });
    let passing = judge
        .joined(passing)
        .into_iter()
        .map(|class| Line::Passing {
            births_per_s: class.keys * class.deaths_per_s,
            lifetime_s: 1.0 / class.deaths_per_s,
            per_s: class.keys * class.touches_per_s,
        });
    let scattered = (scattered_per_s * length_s >= 1.0).then_some(Line::Scattered {
        per_s: scattered_per_s,
    });
    let born = (born_per_s * length_s >= 1.0).then_some(Line::Born { per_s: born_per_s });
    lasting
        .chain(scattered)
        .chain(passing)
        .chain(born)
        .collect()
}

/// Returns a class with the keys, the touches and the births of both.
fn sum(a: Class, b: Class) -> Class {
    let keys = a.keys + b.keys;
    Class {
        keys,
        touches_per_s: (a.keys * a.touches_per_s + b.keys * b.touches_per_s) / keys,
        deaths_per_s: (a.keys * a.deaths_per_s + b.keys * b.deaths_per_s) / keys,
    }
}

/// Joins each class of less than [`KEYS_MIN`] keys to the next one.
fn with_whole_keys(classes: Vec<Class>) -> Vec<Class> {
    let mut whole: Vec<Class> = Vec::new();
    for class in classes {
        match whole.last_mut() {
            Some(last) if last.keys < KEYS_MIN => *last = sum(*last, class),
            _ => whole.push(class),
        }
    }
    whole
}

/// Decides which classes of a pattern can be joined.
struct Judge {
    /// The caches that are compared: how the keys are used, and the idle time in seconds after which they are evicted.
    caches: Vec<(Usage, f64)>,
    /// The keys and the misses of the whole pattern in each cache.
    whole: Vec<f64>,
}

impl Judge {
    fn new(pattern: &Pattern, share: f64, length_s: f64) -> Self {
        // The reader of the file may try another TTL.
        let without_ttl = Usage {
            ttl_s: f64::INFINITY,
            ..pattern.usage
        };
        let ages = (0..SIZES).map(|size| (without_ttl, length_s / 3_f64.powi(size)));
        let mut judge = Self {
            caches: ages.chain([(pattern.usage, length_s)]).collect(),
            whole: Vec::new(),
        };
        let mut whole = vec![0.0; 2 * judge.caches.len()];
        for class in &pattern.classes {
            whole = added(&whole, &judge.results(*class));
        }
        let least = [
            f64::MIN_POSITIVE,
            MISSES_MIN * super::requests_per_s(pattern),
        ];
        let whole = whole.iter().zip(least.iter().cycle());
        judge.whole = whole.map(|(sum, least)| sum.max(*least) * share).collect();
        judge
    }

    /// Returns the keys and the misses of a class in each cache, in turn.
    fn results(&self, class: Class) -> Vec<f64> {
        let caches = self.caches.iter();
        caches
            .flat_map(|(usage, age_s)| class.keys_and_misses(*usage, *age_s))
            .collect()
    }

    /// Joins as many of `classes` as possible. The result begins with the most requested keys.
    fn joined(&self, mut classes: Vec<Class>) -> Vec<Class> {
        let speed = |class: &Class| class.touches_per_s + class.deaths_per_s;
        classes.sort_by(|a, b| speed(b).total_cmp(&speed(a)));
        // Each group has the results of its original classes, so that the errors of several joins cannot add up unnoticed.
        let mut groups: Vec<(Class, Vec<f64>)> = Vec::new();
        for class in classes {
            let own = self.results(class);
            let near = groups.iter_mut().rev().take(NEIGHBOURS).map(|group| {
                let (joined, original) = (sum(group.0, class), added(&group.1, &own));
                (self.error(joined, &original), group, (joined, original))
            });
            match near.min_by(|a, b| a.0.total_cmp(&b.0)) {
                Some((error, group, joined)) if error <= ERROR_MAX => *group = joined,
                _ => groups.push((class, own)),
            }
        }
        groups.into_iter().map(|(class, _)| class).collect()
    }

    fn error(&self, joined: Class, original: &[f64]) -> f64 {
        let all = self
            .results(joined)
            .into_iter()
            .zip(original)
            .zip(&self.whole);
        let errors = all.map(|((joined, original), whole)| (joined - original).abs() / whole);
        errors.fold(0.0, f64::max)
    }
}

fn added(a: &[f64], b: &[f64]) -> Vec<f64> {
    a.iter().zip(b).map(|(a, b)| a + b).collect()
}
