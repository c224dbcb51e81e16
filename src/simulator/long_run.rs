//! Simulates traffic for which `plan` has no formula, and measures the keys of each pattern in the second half of its last phases.

use std::sync::mpsc;
use std::thread;

use super::accesses::Classify;
use super::cache::SimulatedCache;
use super::driver::Source as _;
use super::executor::{Change, Executor, Holder};
use super::key_sampling::KeySampling;
use super::plan_requests::PlanRequests;
use super::plan_steps::PlanSteps;
use super::request::Request;
use super::scaled_plan;
use super::setting::{CacheSetting, CacheSize, Policy, UNLIMITED_BYTES};
use super::timing::closed_loop_rate;
use super::value_sizes::ValueSizes;
use super::variants::{expire_cycle, parameters};
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::fit::simulation::{SimulatedPattern, SteadyCache};
use cachebench_traces::Traces;

/// A simulation ends without a result if the replies of one cache exceed this, or if all caches together hold values with half as much.
/// The number of requests alone does not limit the work, because collections can grow.
const BYTES_MAX: u64 = 2 << 30;
/// How often the memory is checked for a peak. A prime number does not fall into step with waves of expiry.
const PEAK_CHECKS: f64 = 61.0;
const CHUNKS_AHEAD: usize = 8;

/// A plan whose phases from `first_measured` on run together for `seconds`.
pub struct LongRun<'a> {
    pub plan: &'a Plan,
    pub first_measured: usize,
    pub seconds: f64,
    pub server: ServerMemory,
    /// The share of the keys that are simulated.
    pub share: f64,
    pub executes: bool,
    pub pattern_of: Classify<'a>,
}

impl LongRun<'_> {
    /// Returns a cache for each of the `sizes`, which are the memory for keys and may be infinite.
    pub fn caches(&self, policy: &str, sizes: &[f64]) -> Option<Vec<SteadyCache>> {
        let mut caches = sizes
            .iter()
            .map(|bytes| self.cache(policy, *bytes))
            .collect::<Option<Vec<_>>>()?;
        // Scaled-down traffic has only the simulated keys. Otherwise all requests are drawn, and most are dropped.
        let mut plan = self.plan.clone();
        let mut sampling = KeySampling::new(self.share);
        if self.share < 1.0 && scaled_plan::applies(&plan) {
            plan = scaled_plan::down(&plan, self.share, Some(self.server));
            plan.nominal_rate = Some(closed_loop_rate(self.plan) * self.share);
            sampling = KeySampling::new(1.0);
        }
        if self.executes {
            self.execute(&mut caches, &plan, sampling)?;
        } else {
            self.request_whole_keys(&mut caches, &plan, sampling)?;
        }
        Some(
            caches
                .into_iter()
                .map(|cache| cache.result(self.share, self.seconds / 2.0))
                .collect(),
        )
    }

    fn cache(&self, policy: &str, bytes: f64) -> Option<Measured> {
        let policy = Policy::named(policy).ok()?;
        let Policy::Eviction(eviction) = policy else {
            return None;
        };
        let size = CacheSize::Bytes {
            bytes: ((bytes * self.share) as u64).min(UNLIMITED_BYTES),
            server: Some(self.server),
        };
        let setting = CacheSetting {
            policy,
            size,
            parameters: parameters(self.plan),
        };
        let cache = SimulatedCache::new(eviction, size, &setting.parameters, self.plan.seed);
        Some(Measured {
            cache: cache
                .with_expire_cycle(expire_cycle(
                    self.plan,
                    setting,
                    self.share * self.plan.masters() as f64,
                ))
                .executing(false),
            pattern_of: Vec::new(),
            counted: vec![SimulatedPattern::default(); 1 << u8::BITS],
            halfway_ms: u64::MAX,
            halfway_bytes: None,
            half_ms: 500.0 * self.seconds,
            weight: 0.0,
            next_check_ms: 0,
            peak_bytes: 0,
        })
    }

    fn halfway_ms(&self, phase: usize, began_ms: u64) -> u64 {
        if phase < self.first_measured {
            u64::MAX
        } else {
            began_ms + (500.0 * self.seconds) as u64
        }
    }

    fn request_whole_keys(
        &self,
        caches: &mut [Measured],
        plan: &Plan,
        sampling: KeySampling,
    ) -> Option<()> {
        let traces = Traces::default();
        let sizes = ValueSizes::new(plan, Some(self.server), true);
        let mut requests = PlanRequests::new(plan, &traces, sizes);
        requests.sampling = sampling;
        requests.expiry = None;
        requests.classify(Some(self.pattern_of));
        // Drawing the requests for all keys takes about as long as simulating those for the sample.
        thread::scope(|scope| {
            let (sender, chunks) = mpsc::sync_channel(CHUNKS_AHEAD);
            scope.spawn(|| process(caches, chunks));
            while let Some(turn) = requests.next_turn().ok()? {
                let mut chunk = Vec::new();
                while requests.read(&mut chunk).is_ok() && !chunk.is_empty() {
                    let halfway_ms = self.halfway_ms(turn.phase, turn.began_ms);
                    sender.send((halfway_ms, std::mem::take(&mut chunk))).ok()?;
                }
            }
            Some(())
        })
    }

    fn execute(&self, caches: &mut [Measured], plan: &Plan, sampling: KeySampling) -> Option<()> {
        let traces = Traces::default();
        let sizes = ValueSizes::new(plan, Some(self.server), true);
        let mut steps = PlanSteps::chunk(plan, &traces, KeySampling::new(1.0)).ok()?;
        let mut reader = PlanSteps::new(plan, &traces, sizes);
        reader.requested = sampling;
        let mut executors: Vec<_> = caches
            .iter()
            .map(|_| Executor::new(Some(self.server), &self.plan.directives))
            .collect();
        while let Some(turn) = reader.next_turn().ok()? {
            while reader.read(&mut steps).ok()? {
                let mut held_bytes = 0;
                for (cache, executor) in caches.iter_mut().zip(&mut executors) {
                    let new_keys = cache.pattern_of.len() as u32..steps.keys.len();
                    cache
                        .pattern_of
                        .extend(new_keys.map(|key| (self.pattern_of)(steps.keys.name(key))));
                    cache.halfway_ms = self.halfway_ms(turn.phase, turn.began_ms);
                    executor.run(cache, &steps);
                    held_bytes += executor.store.used_bytes();
                    if executor.store.is_stuck()
                        || executor.has_unknown_keys
                        || cache.cache.counts().replied_bytes.max(2 * held_bytes) > BYTES_MAX
                    {
                        return None;
                    }
                }
            }
        }
        Some(())
    }
}

/// Sends each chunk of requests to all caches. With it comes the time in milliseconds from which misses are counted.
fn process(caches: &mut [Measured], chunks: mpsc::Receiver<(u64, Vec<Request>)>) {
    // Without gaps between their numbers, the sampled keys need little memory.
    let mut numbers = foldhash::HashMap::default();
    for (halfway_ms, mut chunk) in chunks {
        for request in &mut chunk {
            let next = numbers.len() as u32;
            request.key = *numbers.entry(request.key).or_insert(next);
        }
        for cache in &mut *caches {
            cache.halfway_ms = halfway_ms;
            chunk.iter().for_each(|request| cache.process(request));
        }
    }
}

/// A cache that counts by pattern.
struct Measured {
    cache: SimulatedCache,
    /// For each key.
    pattern_of: Vec<u8>,
    /// The misses and evictions are totals here. The keys and bytes are those at the peak of the second half.
    counted: Vec<SimulatedPattern>,
    halfway_ms: u64,
    halfway_bytes: Option<u64>,
    half_ms: f64,
    /// What a miss or an eviction counts for now.
    weight: f64,
    next_check_ms: u64,
    peak_bytes: u64,
}

impl Measured {
    fn process(&mut self, request: &Request) {
        if request.key as usize == self.pattern_of.len() {
            self.pattern_of.push(request.class);
        }
        self.advance_to(request.at_ms);
        if request.kind.is_read() && !self.has(request.key) {
            self.count_miss(request.key);
        }
        self.cache.run(std::slice::from_ref(request));
        while self.take_evicted().is_some() {}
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

    fn result(mut self, share: f64, seconds: f64) -> SteadyCache {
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
