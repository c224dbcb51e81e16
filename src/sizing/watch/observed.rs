//! Replays a watch in caches of other sizes and policies.
//!
//! Only differences between replays are used, and added to the misses that the server has counted. So what the polls cannot see, such
//! as lookups of keys that are never stored, stays the same in every cache.

use cachebench_simulator::scaled_model;
use std::cell::RefCell;

use super::census::{Census, Counted, KNOWN_SHARE_MIN, Period};
use super::miss_costs::{MissCosts, misses_per_refill};
use super::traffic::{self, PATTERNS};
use crate::answer::Estimate;
use crate::miss_curve::combined;
use crate::sample::watch::record::AccessSource;
use cachebench_formulas::Commands;
use cachebench_formulas::policy::Policy;
use cachebench_formulas::scaled_traffic::ScaledTraffic;

const SIZES_PER_DOUBLING: f64 = 3.0;
/// No more than so many doublings are replayed on each side of today's size.
const DOUBLINGS_MAX: f64 = 6.0;
/// A poll shows one access to a key, so a cache must keep its keys for some polls.
const POLLS_KEPT_MIN: f64 = 2.0;
/// In a smaller cache, the 16 candidates of Redis's eviction pool would make its choices more exact than on a server.
const KEYS_MIN: f64 = 100.0;
/// A policy has shaped the contents of a cache when it has replaced this share of them.
const SETTLED: f64 = 0.5;
/// The share of a difference between two replays that is wrong nine times in ten, apart from chance.
const REPLAY_ERROR: f64 = 0.2;
/// An application looks for a missing key at most so often before it stores it, as before and after taking a lock.
const REPEATS_MAX: f64 = 3.0;
/// If polls miss more of the stored keys, what they show is chosen by today's policy, and flatters every other.
const BRIEF_MAX: f64 = 1.1;
/// The standard errors on each side of a 90% interval.
const Z_90: f64 = 1.645;

/// The miss ratio with a multiple of today's memory.
pub(crate) type Point = (f64, Estimate);

/// The requests of a segment.
#[derive(Debug)]
struct Part {
    traffic: RefCell<ScaledTraffic>,
    today_bytes: f64,
    share: f64,
}

#[derive(Debug)]
pub(crate) struct Observed {
    parts: Vec<Part>,
    periods: Vec<Period>,
    costs: MissCosts,
    /// Without a log, how often a missing key is looked up.
    repeats: f64,
    /// All stored keys divided by those that were still there at the next poll.
    brief: f64,
    policy: Policy,
    /// The misses in each period with today's policy, for each size in ascending order.
    sizes: Vec<(f64, Vec<f64>)>,
    keys: f64,
    /// The keys on the server for each one in the slice.
    sampling: f64,
    /// Whether the largest of the sizes evicts nothing.
    has_room_for_all: bool,
    pub(crate) shows_accesses: bool,
    pub(crate) miss_ratio: f64,
    pub(crate) lookups_per_s: f64,
}

impl Observed {
    /// Returns `None` if the watch is too short, or has no lookups. `assumed` are the lookups per second and the miss ratio, for a
    /// server that hides its counters.
    pub(crate) fn new(
        census: &Census<'_>,
        policy: Policy,
        costs: MissCosts,
        commands: &[Commands],
        assumed: Option<[f64; 2]>,
    ) -> Option<Self> {
        let (reach, segments) = (census.reach()?, &census.segments);
        let longest = segments
            .iter()
            .max_by_key(|counted| counted.segment.polls.len())?;
        let parts = segments.iter().map(|counted| Part {
            traffic: ScaledTraffic {
                commands: commands.to_vec(),
                ..traffic::of(counted)
            }
            .into(),
            today_bytes: counted.today_bytes,
            share: counted.segment.share,
        });
        let usual = census
            .periods()
            .filter(|period| period.is_usual)
            .map(|period| period.lookups);
        let [seconds, lookups, misses] = usual.fold([0.0; 3], |sum, more| {
            [
                sum[0] + more.seconds,
                sum[1] + more.count(),
                sum[2] + more.misses,
            ]
        });
        let [lookups_per_s, miss_ratio] = if seconds > 0.0 {
            [lookups / seconds, misses / lookups]
        } else {
            assumed?
        };
        let mut observed = Self {
            parts: parts.collect(),
            periods: census.periods().cloned().collect(),
            costs,
            repeats: 1.0,
            brief: 1.0,
            policy,
            sizes: Vec::new(),
            has_room_for_all: !census.evicts || reach.is_infinite(),
            keys: longest.keys / longest.segment.share,
            sampling: 1.0 / longest.segment.share,
            shows_accesses: longest.segment.accesses != AccessSource::Unknown,
            miss_ratio: (0.0..=1.0).contains(&miss_ratio).then_some(miss_ratio)?,
            lookups_per_s,
        };
        observed.replay_sizes(segments, longest, reach)?;
        observed.add_brief_stays(longest);
        let (polls, counted) = (
            longest.segment.polls.iter().filter_map(|poll| poll.lookups),
            observed.counted_per_replayed(),
        );
        observed.repeats =
            misses_per_refill(&Vec::from_iter(polls), miss_ratio * lookups_per_s / counted)
                .min(counted.clamp(1.0, REPEATS_MAX));
        Some(observed)
    }

    fn replay_sizes(
        &mut self,
        segments: &[Counted<'_>],
        longest: &Counted<'_>,
        reach: f64,
    ) -> Option<()> {
        let polls = &longest.segment.polls[1..];
        let used: usize = polls
            .iter()
            .map(|poll| poll.stored.len() + poll.accessed.len() + poll.rewritten.len())
            .sum();
        let least = match self.shows_accesses {
            true => {
                (POLLS_KEPT_MIN * used as f64 / polls.len() as f64).max(KEYS_MIN) / longest.keys
            }
            false => 1.0,
        };
        let peak = segments
            .iter()
            .map(|counted| counted.peak_bytes / counted.today_bytes)
            .fold(1.0, f64::max);
        let (most, steps) = (reach.min(peak), (DOUBLINGS_MAX * SIZES_PER_DOUBLING) as i32);
        let multiples = (-steps..steps).map(|step| (f64::from(step) / SIZES_PER_DOUBLING).exp2());
        for multiple in multiples
            .filter(|multiple| (least.min(1.0)..most).contains(multiple))
            .chain([most])
        {
            let has_all_keys = multiple == most && self.has_room_for_all;
            let misses = self.misses(
                &self.policy,
                if has_all_keys { 2.0 * peak } else { multiple },
            )?;
            self.sizes.push((multiple, misses));
        }
        Some(())
    }

    /// LFU and random eviction remove some new keys before any poll sees them. These are taken to be like the keys that were seen.
    fn add_brief_stays(&mut self, counted: &Counted<'_>) {
        let all: f64 = counted.segment.polls[1..]
            .iter()
            .map(|poll| poll.evictions as f64)
            .sum();
        let [evicted, stored] = counted.periods.iter().fold([0.0; 2], |sum, period| {
            [sum[0] + period.evicted, sum[1] + period.stores.all()]
        });
        self.brief = (1.0 + (all - evicted) / stored.max(1.0))
            .min(self.counted_per_replayed())
            .max(1.0);
        let sizes = self.sizes.iter_mut().flat_map(|(_, misses)| misses);
        sizes
            .chain(&mut self.costs.misses)
            .for_each(|misses| *misses *= self.brief);
    }

    /// The misses on the whole server in each period.
    fn misses(&self, policy: &Policy, multiple: f64) -> Option<Vec<f64>> {
        let mut all = Vec::new();
        for part in &self.parts {
            let mut traffic = part.traffic.borrow_mut();
            traffic.cache_bytes = (multiple * part.today_bytes) as u64;
            for counts in scaled_model::misses(&traffic, &policy.0)?.chunks(PATTERNS) {
                let weights = &self.costs.misses;
                all.push(
                    counts
                        .iter()
                        .zip(weights)
                        .map(|(count, weight)| f64::from(*count) * weight)
                        .sum::<f64>()
                        / part.share,
                );
            }
        }
        Some(all)
    }

    /// The indexes of the periods in which the misses of a size are known.
    fn known(&self, multiple: f64) -> Vec<usize> {
        let is_known =
            |period: &Period| period.is_usual && (multiple <= 1.0 || period.filled >= multiple);
        (0..self.periods.len())
            .filter(|index| is_known(&self.periods[*index]))
            .collect()
    }

    fn seconds(&self, periods: &[usize]) -> f64 {
        periods
            .iter()
            .map(|index| self.periods[*index].seconds)
            .sum()
    }

    /// The time in which the server has evicted as many keys as it has.
    pub(crate) fn turnover_s(&self) -> f64 {
        self.keys * self.seconds(&self.known(1.0))
            / self
                .periods
                .iter()
                .map(|period| period.evicted)
                .sum::<f64>()
    }

    /// The share of today's stores that were lately of keys from before the watch, as far as anything shows.
    pub(crate) fn unknown_share(&self) -> f64 {
        let late = &self.periods[self.periods.len() / 2..];
        let all: f64 = late.iter().map(|period| period.stores.all()).sum();
        (late.iter().map(|period| period.unknown).sum::<f64>() / all).min(1.0)
    }

    fn today(&self) -> &[f64] {
        self.sizes
            .iter()
            .find(|(multiple, _)| *multiple >= 1.0)
            .map_or(&[], |(_, misses)| misses)
    }

    /// The misses that the server has counted for each one in the replay.
    pub(crate) fn counted_per_replayed(&self) -> f64 {
        let usual = self.known(1.0);
        (self.miss_ratio * self.lookups_per_s * self.seconds(&usual) + self.sampling)
            / (sum(self.today(), &usual) + self.sampling)
    }

    /// Compares two replays in some `periods`. Returns the factor between their misses, and the standard error of its logarithm.
    fn compare(&self, misses: &[f64], base: &[f64], periods: &[usize]) -> [f64; 2] {
        let [own, usual] = [misses, base].map(|misses| sum(misses, periods) + self.sampling);
        let parts = periods.chunks(periods.len().div_ceil(6).max(1));
        let by_time: f64 = parts
            .map(|part| (sum(misses, part) / own - sum(base, part) / usual).powi(2))
            .sum();
        [
            own / usual,
            (by_time + self.sampling * (own - usual).abs() / (own * own.max(usual))).sqrt(),
        ]
    }

    /// The observed sizes under a policy, in ascending order. There are none if the watch is too short for it to take effect.
    pub(crate) fn curve(&self, policy: &Policy) -> Vec<Point> {
        let (mut points, mut smaller) = (Vec::new(), (1.0, self.today()));
        let mut of_policy = (*policy == self.policy).then_some([1.0, 0.0]);
        for (multiple, misses) in &self.sizes {
            let periods = self.known(*multiple);
            let [mut factor, error] = self.compare(misses, self.today(), &periods);
            // A larger cache is known for a shorter time, so only its step from the next smaller one is taken from that time.
            if *multiple > 1.0 {
                factor = smaller.0 * self.compare(misses, smaller.1, &periods)[0];
                smaller = (factor, misses);
            }
            if *policy != self.policy {
                let carried = of_policy
                    .filter(|_| *multiple > 1.0)
                    .map(|[factor, error]| [factor, f64::hypot(error, factor.ln() / 4.0)]);
                of_policy = self.policy_effect(policy, *multiple, misses).or(carried);
            }
            let Some([effect, effect_error]) = of_policy else {
                return Vec::new();
            };
            let method = REPLAY_ERROR * factor.ln().hypot(2.0 * effect.ln()).min(1.0);
            let method = method.hypot(self.brief.ln() * factor.ln());
            points.push((
                *multiple,
                self.miss_ratio_at(
                    factor * effect,
                    (Z_90 * error.hypot(effect_error)).hypot(method),
                ),
            ));
        }
        // By chance, a replay can miss less often in a smaller cache.
        let (smaller, larger) =
            points.split_at_mut(self.sizes.partition_point(|(multiple, _)| *multiple < 1.0));
        if let Some((_, today)) = larger.first() {
            smaller
                .iter_mut()
                .for_each(|(_, misses)| *misses = combined(*misses, *today, f64::max));
        }
        points
    }

    /// The misses in the second half of the watch, if its touches had these `commands`.
    pub(super) fn late_misses(
        &self,
        policy: &Policy,
        multiple: f64,
        commands: &[Commands],
    ) -> Option<f64> {
        let use_commands = |commands: &[Commands]| {
            self.parts
                .iter()
                .for_each(|part| part.traffic.borrow_mut().commands = commands.to_vec())
        };
        let usual = self.parts.first()?.traffic.borrow().commands.clone();
        use_commands(commands);
        let misses = self.misses(policy, multiple);
        use_commands(&usual);
        misses.map(|misses| misses[misses.len() / 2..].iter().sum())
    }

    /// Compares a policy with today's, whose misses at this size are `base`.
    fn policy_effect(&self, policy: &Policy, multiple: f64, base: &[f64]) -> Option<[f64; 2]> {
        let is_largest = self
            .sizes
            .last()
            .is_some_and(|(largest, _)| *largest == multiple);
        if is_largest && self.has_room_for_all {
            return Some([1.0, 0.0]);
        }
        let misses = (self.shows_accesses && self.brief < BRIEF_MAX)
            .then(|| self.misses(policy, multiple))??;
        let (mut periods, mut replaced) = (self.known(multiple), 0.0);
        periods.retain(|index| {
            replaced += misses[*index];
            replaced > SETTLED * multiple * self.keys
        });
        (self.seconds(&periods) >= KNOWN_SHARE_MIN * self.seconds(&self.known(1.0)))
            .then(|| self.compare(&misses, base, &periods))
    }

    /// Converts a `factor` between replays, whose logarithm has this `error`.
    ///
    /// Without a log, it is open why the server has counted more or fewer misses than the replay: lookups may store nothing or be
    /// repeated, and keys may be stored without a lookup. The range covers each reading.
    fn miss_ratio_at(&self, factor: f64, error: f64) -> Estimate {
        let (counted, usual) = (self.counted_per_replayed(), self.known(1.0));
        let lookups = self.lookups_per_s * self.seconds(&usual);
        let replayed = (sum(self.today(), &usual) + self.sampling) / lookups;
        // Each miss of the replay stands for `scale` misses, of which the share `extra` are no lookups after a hit.
        let ratio = |factor: f64, scale: f64| {
            let extra = self
                .costs
                .extra_lookups
                .unwrap_or((1.0 - 1.0 / scale).max(0.0));
            let more = (factor - 1.0) * replayed * scale;
            ((self.miss_ratio + more) / (1.0 + extra * more).max(f64::MIN_POSITIVE)).clamp(0.0, 1.0)
        };
        let (likely, scales) = match self.costs.extra_lookups {
            // Keys that are written without a miss today may well be read, and then miss in a smaller cache.
            _ if counted < 1.0 => (counted.max(1.0 - (1.0 - counted) / factor), [counted, 1.0]),
            Some(_) => (1.0, [1.0; 2]),
            None => (self.repeats, [1.0, counted.min(REPEATS_MAX)]),
        };
        let ends =
            scales.map(|scale| [-error, error].map(|error| ratio(factor * error.exp(), scale)));
        let chance = Z_90 * (self.miss_ratio * (1.0 - self.miss_ratio) / lookups).sqrt();
        Estimate {
            value: ratio(factor, likely),
            low: (ends[0][0].min(ends[1][0]) - chance).max(0.0),
            high: (ends[0][1].max(ends[1][1]) + chance).min(1.0),
        }
    }
}

fn sum(misses: &[f64], periods: &[usize]) -> f64 {
    periods.iter().map(|index| misses[*index]).sum()
}
