//! Caches that count the keys, misses and evictions of each pattern in the second half of the last phases of a plan.

use crate::SimulateError;
use crate::cache::SimulatedCache;
use crate::driver::{Caches, Source as _, Turn, TurnStart};
use crate::executor::{Change, Executor, Holder};
use crate::plan_steps::PlanSteps;
use crate::request::Classify;
use crate::request::Request;
use crate::steps::Steps;

/// A simulation ends without a result if the replies of one cache exceed this, or if all caches together hold values with half as much.
/// The number of requests alone does not limit the work, because collections can grow.
const BYTES_MAX: u64 = 2 << 30;
/// How often the memory is checked for a peak. A prime number does not fall into step with waves of expiry.
const PEAK_CHECKS: f64 = 61.0;

/// The keys of one pattern in a simulated cache.
#[derive(Debug, Clone, Copy, Default)]
pub struct SimulatedPattern {
    pub keys: f64,
    pub bytes: f64,
    pub misses_per_s: f64,
    pub evicted_per_s: f64,
}

/// A cache in the second half of a long simulation.
#[derive(Debug, Clone, Default)]
pub struct SteadyCache {
    pub patterns: Vec<SimulatedPattern>,
    /// The change of its memory in that half, and the most that it has ever held.
    pub gained_bytes: f64,
    pub peak_bytes: f64,
    pub refuses_writes: bool,
}

impl SteadyCache {
    pub fn misses_per_s(&self) -> f64 {
        self.patterns
            .iter()
            .map(|pattern| pattern.misses_per_s)
            .sum()
    }

    pub fn bytes(&self) -> f64 {
        self.patterns.iter().map(|pattern| pattern.bytes).sum()
    }
}

/// The caches of one simulation, each with its values.
pub(super) struct Census<'a> {
    pub(super) caches: Vec<(Measured, Executor)>,
    pub(super) steps: Steps,
    pub(super) pattern_of: Classify<'a>,
    pub(super) first_measured: usize,
}

impl<'p> Caches<PlanSteps<'p>> for Census<'_> {
    fn process(
        &mut self,
        reader: &mut PlanSteps<'p>,
        turn: TurnStart,
    ) -> Result<bool, SimulateError> {
        let has_steps = reader.read(&mut self.steps)?;
        let keys = &self.steps.keys;
        for (cache, executor) in &mut self.caches {
            let new_keys = cache.pattern_of.len() as u32..keys.len();
            cache
                .pattern_of
                .extend(new_keys.map(|key| (self.pattern_of)(keys.name(key))));
            if turn.phase >= self.first_measured {
                cache.halfway_ms = turn.began_ms + cache.half_ms as u64;
            }
            executor.run(cache, &self.steps);
        }
        Ok(has_steps)
    }

    fn end_turn(&mut self, _: &PlanSteps<'p>, phase: usize) -> Turn {
        Turn {
            phase,
            counts: Vec::new(),
            sampling: self.steps.sampling,
        }
    }

    fn has_given_up(&self, _: &PlanSteps<'p>) -> bool {
        let held_bytes: u64 = self
            .caches
            .iter()
            .map(|(_, executor)| executor.store.used_bytes())
            .sum();
        self.caches.iter().any(|(cache, executor)| {
            executor.store.is_stuck()
                || executor.has_unknown_keys
                || cache.cache.counts().replied_bytes.max(2 * held_bytes) > BYTES_MAX
        })
    }
}

/// A cache that counts by pattern.
pub(super) struct Measured {
    cache: SimulatedCache,
    /// For each key.
    pattern_of: Vec<u8>,
    /// The misses and evictions are totals here. The keys and bytes are those at the peak of the second half.
    counted: Vec<SimulatedPattern>,
    halfway_ms: u64,
    halfway_bytes: Option<u64>,
    half_ms: f64,
    /// The weight of a miss or an eviction at the current time. It is 0 in the first half, and highest in the middle of the second.
    weight: f64,
    next_check_ms: u64,
    peak_bytes: u64,
}

impl Measured {
    /// The measured phases last so many `seconds`.
    pub(super) fn new(cache: SimulatedCache, seconds: f64) -> Self {
        Self {
            cache: cache.executing(false),
            pattern_of: Vec::new(),
            counted: vec![SimulatedPattern::default(); 1 << u8::BITS],
            halfway_ms: u64::MAX,
            halfway_bytes: None,
            half_ms: 500.0 * seconds,
            weight: 0.0,
            next_check_ms: 0,
            peak_bytes: 0,
        }
    }

    fn counted_for(&mut self, key: u32) -> &mut SimulatedPattern {
        &mut self.counted[usize::from(self.pattern_of[key as usize])]
    }

    fn count_miss(&mut self, key: u32) {
        self.counted_for(key).misses_per_s += self.weight;
    }

    /// Keys that were stored together expire together, so the last moment can have far fewer keys than must fit.
    fn check_peak(&mut self) {
        let counts = self.cache.counts();
        if counts.used_bytes <= self.peak_bytes {
            return;
        }
        self.peak_bytes = counts.used_bytes;
        for pattern in &mut self.counted {
            pattern.keys = 0.0;
            pattern.bytes = 0.0;
        }
        for (key, bytes) in self.cache.stored() {
            let pattern = &mut self.counted[usize::from(self.pattern_of[key as usize])];
            pattern.keys += 1.0;
            pattern.bytes += f64::from(bytes) + counts.table_bytes as f64 / counts.keys as f64;
        }
    }

    /// The cache has got this `share` of the keys.
    pub(super) fn result(mut self, share: f64) -> SteadyCache {
        let seconds = self.half_ms / 1000.0;
        self.check_peak();
        let counts = self.cache.counts();
        let mut patterns = self.counted;
        // The cache does not tell whether a key that has left was evicted or has expired.
        let evicted_share = counts.evicted as f64 / (counts.evicted + counts.expired).max(1) as f64;
        for pattern in &mut patterns {
            pattern.keys /= share;
            pattern.bytes /= share;
            pattern.misses_per_s /= share * seconds;
            pattern.evicted_per_s *= evicted_share / (share * seconds);
        }
        SteadyCache {
            patterns,
            gained_bytes: (counts.used_bytes as f64 - self.halfway_bytes.unwrap_or(0) as f64)
                / share,
            peak_bytes: counts.peak_bytes as f64 / share,
            refuses_writes: counts.rejected > 0,
        }
    }
}

impl Holder for Measured {
    fn has(&self, key: u32) -> bool {
        self.cache.has(key)
    }

    fn advance_to(&mut self, now_ms: u64) {
        self.cache.advance_to(now_ms);
        // With a Welch window, the mean hardly depends on where a wave of misses is cut off.
        let done = (now_ms.saturating_sub(self.halfway_ms) as f64 / self.half_ms).min(1.0);
        self.weight = 6.0 * done * (1.0 - done);
        if now_ms > self.halfway_ms.max(self.next_check_ms) {
            self.halfway_bytes
                .get_or_insert(self.cache.counts().used_bytes);
            self.next_check_ms = now_ms + (self.half_ms / PEAK_CHECKS) as u64;
            self.check_peak();
        }
    }

    fn apply(&mut self, request: &Request, change: Change) {
        if let Change::Count { is_hit: false, .. } = change {
            self.count_miss(request.key);
        }
        self.cache.apply(request, change);
    }

    fn lacks_memory(&mut self, key: u32, argument_bytes: u32) -> bool {
        self.cache.lacks_memory(key, argument_bytes)
    }

    fn take_evicted(&mut self) -> Option<u32> {
        let key = self.cache.take_evicted()?;
        self.counted_for(key).evicted_per_s += self.weight;
        Some(key)
    }
}
