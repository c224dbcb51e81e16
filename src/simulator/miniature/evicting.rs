//! Runs the miniature of a full cache until its misses stay the same.

use eviction::PolicyParameters;
use eviction::table::TunedPolicy;

use super::ages::Ages;
use super::requests::Requests;
use super::scaled::{Scale, ScaledClass};
use super::warming::NEAR;
use crate::cache::SimulatedCache;
use crate::lifetimes::Cycle;
use crate::setting::CacheSize;
use cachebench_formulas::Pattern;
use cachebench_formulas::scaled_traffic::sizes;
use cachebench_model::{Family, PolicyKind};
use cachebench_traffic::fates::Spells;

/// The first attempt lasts at least so many times as long as the cache takes to fill, and for LFU so many decay times.
const FILLS: f64 = 20.0;
const DECAYS: f64 = 16.0;
/// Its misses are counted in so many periods.
const PERIODS: usize = 256;
/// The miss ratios of the second quarter and the second half may differ by so much beyond chance.
const DRIFT_MAX: f64 = 0.001;
/// Between the middle and the end, this share of the memory may pass from some patterns to others beyond chance.
const MIX_DRIFT_MAX: f64 = 0.02;
/// If more does, a coarser miniature runs for so many times as long.
const LONGER: [f64; 2] = [8.0, 64.0];
/// The length is doubled up to this multiple of the usual requests.
const EFFORT_MAX: f64 = 4.0;
/// The error follows from the scatter of so many parts of the counted time. Their means are nearly independent.
const BATCHES: usize = 16;
/// TTLs have 32 bits of milliseconds, so with a longer eviction age the clock is slowed down.
const AGE_MAX_S: f64 = 2.0 * 86_400.0;
/// The size of a key in a cache that counts keys. A scaled key can stand for a fraction of one.
const KEY_UNITS: u32 = 1024;

/// A cache that is too small for its traffic.
pub(super) struct Evicting<'a> {
    pub(super) patterns: &'a [Pattern],
    pub(super) policy: TunedPolicy,
    pub(super) parameters: PolicyParameters,
    pub(super) cycle: Option<Cycle>,
    /// The room for these patterns, in keys or else in bytes.
    pub(super) room: f64,
    pub(super) counts_keys: bool,
    /// The idle time at which LRU would evict, and the time in which the cache fills.
    pub(super) age_s: f64,
    pub(super) fill_s: f64,
    pub(super) follows_ages: bool,
}

pub(super) struct Outcome {
    /// For each pattern.
    pub(super) keys: Vec<f64>,
    pub(super) misses_per_s: Vec<f64>,
    /// Two standard errors of these.
    pub(super) errors_per_s: Vec<f64>,
    pub(super) evicted_per_s: f64,
    /// When the misses first came near their final rate.
    pub(super) near_s: f64,
    pub(super) has_settled: bool,
    /// Whether the effort has allowed for less time than the policy may need.
    pub(super) is_cut_short: bool,
    /// For each pattern, if the ages were followed.
    pub(super) spells: Vec<Spells>,
    has_settled_mix: bool,
}

impl Evicting<'_> {
    fn family(&self) -> Family {
        PolicyKind::of(self.policy.name()).family
    }

    fn decay_s(&self) -> Option<f64> {
        let decay_s = 60.0 * f64::from(self.parameters.lfu_decay_time_min);
        (self.family() == Family::Lfu && decay_s > 0.0).then_some(decay_s)
    }

    fn start(&self, scale: Scale) -> (Requests, SimulatedCache) {
        let classes = scale.classes(self.patterns);
        let real_sizes: Vec<_> = self
            .patterns
            .iter()
            .map(|pattern| {
                if self.counts_keys {
                    vec![KEY_UNITS]
                } else {
                    sizes(pattern)
                }
            })
            .collect();
        let scaled = |class: &ScaledClass| {
            real_sizes[class.pattern]
                .iter()
                .map(|size| {
                    (f64::from(*size) * class.weight * scale.share)
                        .round()
                        .max(1.0) as u32
                })
                .collect::<Vec<_>>()
        };
        let size = |class: &ScaledClass| {
            if self.counts_keys {
                1.0
            } else {
                self.patterns[class.pattern].shape.memory_bytes
            }
        };
        let room = self.room
            - classes
                .iter()
                .map(|class| class.more_keys * size(class))
                .sum::<f64>();
        let unit = if self.counts_keys { KEY_UNITS } else { 1 };
        let bytes = (room * scale.share * f64::from(unit)).round() as u64;
        let clock_ms = 1000.0 * (AGE_MAX_S / self.age_s).min(1.0);
        let cache = SimulatedCache::new(
            self.policy,
            CacheSize::Bytes {
                bytes,
                server: None,
            },
            &self.parameters,
            1,
        );
        let sizes = classes.iter().map(scaled).collect();
        let mut requests = Requests::new(classes, sizes, clock_ms, self.age_s);
        let mut cache = cache.with_expire_cycle(self.scaled_cycle(scale, clock_ms));
        if self.family() == Family::Ttl {
            requests.store_longest_lived(&mut cache);
        }
        if self.follows_ages {
            requests.ages = Some(Ages::new(
                self.patterns.len(),
                FILLS / 4.0 * self.age_s.max(self.fill_s),
            ));
            cache = cache.executing(false);
        }
        (requests, cache)
    }

    /// The expire cycle of the miniature, for whose clock a second of the cache lasts `clock_ms`.
    fn scaled_cycle(&self, scale: Scale, clock_ms: f64) -> Option<Cycle> {
        let ttls = self
            .patterns
            .iter()
            .map(|pattern| pattern.usage.ttl_s)
            .filter(|ttl_s| ttl_s.is_finite());
        let ttl_s = ttls.fold(f64::MIN_POSITIVE, f64::max);
        self.cycle.map(|cycle| {
            let per_s = 1000.0 * cycle.per_period / cycle.period_ms as f64
                * scale.share
                * (ttl_s / scale.shortest_ttl_s).min(1.0);
            // Most periods of 100 ms would have no cycle at all.
            let period_ms = cycle
                .period_ms
                .max((clock_ms * ttl_s.clamp(scale.shortest_ttl_s, self.age_s) / 200.0) as u64);
            Cycle {
                period_ms,
                per_period: per_s * period_ms as f64 / clock_ms,
                ..cycle
            }
        })
    }

    /// `effort` is the usual number of requests.
    pub(super) fn run(&self, effort: f64) -> Outcome {
        let least_s =
            (FILLS * self.age_s.max(self.fill_s)).max(DECAYS * self.decay_s().unwrap_or(0.0));
        let mut outcome = self.run_for(least_s, effort);
        for times in LONGER {
            if !outcome.has_settled_mix {
                outcome = self.run_for(times * least_s, effort);
            }
        }
        outcome
    }

    fn run_for(&self, least_s: f64, effort: f64) -> Outcome {
        // Whether a sample has a key with a short TTL depends on how many keys each pattern has.
        let may_shrink_keys = !matches!(self.family(), Family::SizeAware | Family::Ttl);
        let scale = Scale::choose(
            self.patterns,
            self.age_s,
            self.decay_s(),
            effort / least_s,
            may_shrink_keys,
        );
        let (mut requests, mut cache) = self.start(scale);
        let each =
            ((least_s * requests.per_s).clamp(effort, EFFORT_MAX * effort) / PERIODS as f64).ceil();
        let period_s = each / requests.per_s;
        let reads = period_s * self.patterns.iter().map(Pattern::reads_per_s).sum::<f64>();
        let chance = |periods: &[Vec<f64>]| {
            2.0 * (mean(periods) / scale.share / periods.len() as f64).sqrt()
        };
        let mut periods = Vec::new();
        let mut length = PERIODS;
        let (drift, has_settled_mix) = loop {
            let mut halfway = Vec::new();
            for end in [length / 2, length] {
                halfway = self.mix(&requests, &cache);
                periods.resize_with(end, || {
                    let mut misses = vec![0.0; self.patterns.len()];
                    requests.send(&mut cache, each as u64, &mut misses);
                    misses
                });
            }
            let has_settled_mix =
                is_same_mix(&halfway, &self.mix(&requests, &cache), cache.counts().keys);
            let (earlier, later) = periods[length / 4..].split_at(length / 4);
            let drift = (mean(earlier) - mean(later)).abs() - chance(earlier);
            if drift <= DRIFT_MAX * reads && has_settled_mix
                || 2.0 * requests.sent as f64 > EFFORT_MAX * effort
            {
                break (drift, has_settled_mix);
            }
            length *= 2;
        };
        let counted = &periods[length / 2..];
        let is_near = |first: &usize| {
            let next = &periods[*first..=first + first / 2];
            (mean(next) - mean(counted)).abs() <= NEAR * reads + chance(next) / 2.0
        };
        let (misses_per_s, errors_per_s) = (0..self.patterns.len())
            .map(|pattern| rate_with_error(counted, pattern, period_s))
            .unzip();
        let weight = requests.absent[1] / requests.absent[0].max(1.0);
        let mut outcome = Outcome {
            keys: vec![0.0; self.patterns.len()],
            misses_per_s,
            errors_per_s,
            evicted_per_s: cache.counts().evicted as f64 * weight / (length as f64 * period_s),
            near_s: (0..length / 2).find(is_near).unwrap_or(length / 2) as f64 * period_s,
            has_settled: drift <= NEAR * reads && has_settled_mix,
            has_settled_mix,
            spells: Vec::new(),
            is_cut_short: least_s * requests.per_s > EFFORT_MAX * effort,
        };
        outcome.complete(&mut requests, &cache);
        outcome
    }

    /// The share of the used room that each pattern has.
    fn mix(&self, requests: &Requests, cache: &SimulatedCache) -> Vec<f64> {
        let used_bytes = cache.counts().used_bytes.max(1) as f64;
        let mut shares = vec![0.0; self.patterns.len()];
        for (key, bytes) in cache.stored() {
            shares[requests.owner(key).0] += f64::from(bytes) / used_bytes;
        }
        shares
    }
}

/// The mean misses of all patterns in one of the `periods`.
fn mean(periods: &[Vec<f64>]) -> f64 {
    periods.iter().flatten().sum::<f64>() / periods.len() as f64
}

/// Whether two mixes of a cache with so many `keys` differ by little more than chance.
fn is_same_mix(before: &[f64], after: &[f64], keys: u64) -> bool {
    let chance = 2.0 / (keys.max(1) as f64).sqrt();
    before
        .iter()
        .zip(after)
        .all(|(before, after)| (before - after).abs() <= MIX_DRIFT_MAX + chance)
}

/// Returns the misses per second of a pattern in these `periods`, and two standard errors of that.
fn rate_with_error(periods: &[Vec<f64>], pattern: usize, period_s: f64) -> (f64, f64) {
    let rate = |periods: &[Vec<f64>]| {
        periods.iter().map(|misses| misses[pattern]).sum::<f64>()
            / (periods.len() as f64 * period_s)
    };
    let mean = rate(periods);
    let squares: f64 = periods
        .chunks(periods.len() / BATCHES)
        .map(|batch| (rate(batch) - mean).powi(2))
        .sum();
    (
        mean,
        2.0 * (squares / (BATCHES * (BATCHES - 1)) as f64).sqrt(),
    )
}

impl Outcome {
    /// Counts the keys, and adds back what the scale has left out.
    fn complete(&mut self, requests: &mut Requests, cache: &SimulatedCache) {
        for (key, _) in cache.stored() {
            let (pattern, weight) = requests.owner(key);
            self.keys[pattern] += weight;
            requests.end_spell(key, false);
        }
        self.spells = requests.ages.take().map_or(Vec::new(), |ages| ages.spells);
        for class in &requests.classes {
            self.keys[class.pattern] += class.more_keys;
            self.misses_per_s[class.pattern] += class.more_misses_per_s;
        }
    }
}
