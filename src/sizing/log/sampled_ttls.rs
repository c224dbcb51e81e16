//! Finds the TTLs that an application gives its keys, from a sample that shows only what is left of them.
//!
//! The idle time of a key plus its remaining TTL is the TTL that it had at its last touch. For all keys that were not touched since
//! their TTL was set, that is the whole TTL, so these sums pile up there. The other keys are spread thinly over the shorter times.

use cachebench_formulas::members::quantile;

/// Idle times are rounded to whole seconds, so the sums of the keys with one TTL are spread over this number of seconds.
const ROUNDING_S: f64 = 2.2;
/// The sums at a TTL are at least this number of times as dense as those beside it.
const DENSER: f64 = 2.5;
/// A shorter TTL counts if this share of the keys shows it.
const SHARE_MIN: f64 = 0.01;
/// The TTL slides if this share of the keys had the whole TTL at their last touch.
const SLIDING_MIN: f64 = 0.97;
/// TTLs within this factor are counted together. One TTL looks like two if the clock of the idle times has lagged for a while.
const SAME_TTL: f64 = 1.01;
/// Maximum number of different TTLs in a pattern.
pub(crate) const TTLS_MAX: usize = 4;

/// A sampled key with a TTL.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Aged {
    pub(crate) idle_s: f64,
    /// The TTL that it had at its last touch.
    pub(crate) at_touch_s: f64,
}

/// One TTL, or a range of them from which the application chooses at random.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Peak {
    /// The range of [`Aged::at_touch_s`] of the keys that were not touched since they got it.
    pub(crate) from_s: f64,
    pub(crate) until_s: f64,
}

/// The TTLs of a pattern.
#[derive(Debug, Clone, Default)]
pub(crate) struct SampledTtls {
    /// The sampled keys in ascending order of [`Aged::at_touch_s`].
    pub(crate) keys: Vec<Aged>,
    /// In ascending order. Empty if no TTL stands out, as when all keys are touched often.
    pub(crate) peaks: Vec<Peak>,
    /// The longest TTL.
    pub(crate) longest_s: f64,
}

impl Peak {
    pub(crate) fn contains(self, seconds: f64) -> bool {
        (self.from_s..=self.until_s).contains(&seconds)
    }

    /// The shortest and the longest TTL.
    fn ends_s(self) -> [f64; 2] {
        let middle_s = self.from_s.midpoint(self.until_s);
        let half_s = (self.until_s - self.from_s - ROUNDING_S).max(0.0) / 2.0;
        [middle_s - half_s, middle_s + half_s]
    }

    pub(crate) fn is_range(self) -> bool {
        self.until_s - self.from_s > 1.5 * ROUNDING_S
    }
}

/// Whether `count` keys are clearly denser than the keys `beside` them.
fn stands_out(count: f64, beside: f64) -> bool {
    count > DENSER * beside && count - beside > 5.0 * (count + beside).sqrt()
}

/// Popular keys that were loaded together have about the same remaining TTL too, but none of them is idle.
fn are_idle(keys: &[Aged]) -> bool {
    2 * keys.iter().filter(|key| key.idle_s >= 1.0).count() > keys.len()
}

impl SampledTtls {
    /// `remaining_s` are the remaining TTLs in ascending order, also of keys without an idle time.
    pub(crate) fn new(mut keys: Vec<Aged>, remaining_s: &[f64]) -> Self {
        keys.sort_unstable_by(|a, b| a.at_touch_s.total_cmp(&b.at_touch_s));
        let sums: Vec<f64> = keys.iter().map(|key| key.at_touch_s).collect();
        let longest_s = quantile(remaining_s, 0.999).max(quantile(&sums, 0.995) - 1.0);
        let mut ttls = Self {
            keys,
            peaks: Vec::new(),
            longest_s: longest_s.max(0.5),
        };
        let Some(longest) = ttls.longest_peak(quantile(&sums, 0.999)) else {
            return ttls;
        };
        ttls.peaks.push(longest);
        while let Some(peak) = ttls.shorter_peak().filter(|_| ttls.peaks.len() < TTLS_MAX) {
            ttls.peaks.push(peak);
        }
        ttls.peaks.sort_by(|a, b| a.from_s.total_cmp(&b.from_s));
        ttls
    }

    fn between(&self, from_s: f64, until_s: f64) -> &[Aged] {
        let first = self.keys.partition_point(|key| key.at_touch_s < from_s);
        let end = self.keys.partition_point(|key| key.at_touch_s <= until_s);
        &self.keys[first..end.max(first)]
    }

    fn count(&self, from_s: f64, width_s: f64) -> f64 {
        self.between(from_s, from_s + width_s).len() as f64
    }

    fn longest_peak(&self, until_s: f64) -> Option<Peak> {
        let widths = (0..).map(|step| ROUNDING_S * 1.08_f64.powi(step));
        let mut widths = widths.take_while(|width_s| *width_s < 0.7 * until_s);
        let counts = |width_s: f64| {
            let (from_s, half_s) = (until_s - width_s, width_s / 2.0);
            [-half_s, 0.0, half_s].map(|later_s| self.count(from_s + later_s, half_s))
        };
        let narrowest_s = widths.next()?;
        let below = self.count(until_s - 2.0 * narrowest_s, narrowest_s);
        let width_s = if stands_out(self.count(until_s - narrowest_s, narrowest_s), below) {
            narrowest_s
        } else {
            // Random TTLs are spread evenly. Popular keys that are rewritten get denser towards their TTL instead.
            let ranges = widths.map(|width_s| (width_s, counts(width_s)));
            let ranges = ranges.filter(|(_, [below, lower, upper])| {
                stands_out(*lower, *below) && *upper < 1.2 * lower
            });
            let ranges =
                ranges.filter(|(width_s, _)| are_idle(self.between(until_s - width_s, until_s)));
            let step = |[below, lower, _]: &[f64; 3]| (lower - below) / (lower + below).sqrt();
            ranges.max_by(|a, b| step(&a.1).total_cmp(&step(&b.1)))?.0
        };
        Some(Peak {
            from_s: until_s - width_s,
            until_s,
        })
    }

    /// Returns the fullest peak that is not known yet.
    fn shorter_peak(&self) -> Option<Peak> {
        let is_new = |from_s: &f64| {
            let is_apart = |peak: &Peak| {
                from_s + 1.5 * ROUNDING_S < peak.from_s || *from_s > peak.until_s + 0.5 * ROUNDING_S
            };
            self.peaks.iter().all(is_apart) && *from_s < self.longest_s
        };
        let step = self.keys.len() / 2000 + 1;
        let starts = self.keys.iter().step_by(step).map(|key| key.at_touch_s);
        let peaks = starts.filter(is_new).filter_map(|from_s| {
            let keys = self.between(from_s, from_s + ROUNDING_S);
            let [below, above] =
                [-1.0, 1.0].map(|side| self.count(from_s + side * ROUNDING_S, ROUNDING_S));
            let count = keys.len() as f64;
            let is_peak =
                count >= SHARE_MIN * self.keys.len() as f64 && stands_out(count, below.max(above));
            is_peak.then_some(keys)
        });
        let keys = peaks.max_by_key(|keys| keys.len())?;
        let middle_s = keys.get(keys.len() / 2)?.at_touch_s;
        are_idle(keys).then_some(Peak {
            from_s: middle_s - ROUNDING_S / 2.0,
            until_s: middle_s + ROUNDING_S / 2.0,
        })
    }

    /// The lowest peak, if all keys get the same TTL.
    pub(crate) fn only_peak(&self) -> Option<Peak> {
        let (first, last) = self.peaks.first().zip(self.peaks.last())?;
        (last.until_s < SAME_TTL * first.until_s).then_some(*first)
    }

    /// Whether every touch restarts the TTL.
    pub(crate) fn is_sliding(&self) -> bool {
        let shorter = self.peaks.iter().rev().skip(1);
        let whole: usize = shorter
            .map(|peak| self.between(peak.from_s, peak.until_s).len())
            .sum();
        let whole = whole + self.between(self.longest_s - 1.5, f64::INFINITY).len();
        whole as f64 > SLIDING_MIN * self.keys.len() as f64
    }

    /// The idle time up to which the keys of all TTLs are compared.
    pub(crate) fn recent_s(&self) -> f64 {
        self.peaks
            .first()
            .map_or(0.0, |peak| (peak.from_s / 2.0).floor().max(0.0))
    }

    /// Returns the TTLs, each with its share of the keys that have got one within [`Self::recent_s`].
    pub(crate) fn shares(&self) -> Vec<(f64, f64)> {
        let (recent_s, mut ttls) = (self.recent_s(), Vec::new());
        for peak in &self.peaks {
            let keys = self.between(peak.from_s, peak.until_s).iter();
            let count = keys.filter(|key| key.idle_s <= recent_s).count().max(1) as f64;
            let [shortest_s, longest_s] = peak.ends_s();
            let quarter_s = (longest_s - shortest_s) / 4.0;
            match peak.is_range() {
                true => ttls.extend(
                    [shortest_s + quarter_s, longest_s - quarter_s]
                        .map(|ttl_s| (ttl_s, count / 2.0)),
                ),
                false if Some(peak) == self.peaks.last() => ttls.push((self.longest_s, count)),
                false => ttls.push((shortest_s.max(0.5), count)),
            }
        }
        if ttls.is_empty() {
            ttls.push((self.longest_s, 1.0));
        }
        let all: f64 = ttls.iter().map(|(_, count)| count).sum();
        ttls.into_iter()
            .map(|(ttl_s, count)| (ttl_s, count / all))
            .collect()
    }

    /// Returns ascending limits of [`Aged::at_touch_s`] that separate the keys of each peak from those that were touched later.
    /// Empty unless the peaks are those of `ttls`.
    ///
    /// On a server that evicts at `age_s`, one more limit sets apart the popular keys that have stayed in use for longer than that.
    pub(crate) fn limits_s(&self, ttls: &[(f64, f64)], age_s: Option<f64>) -> Vec<f64> {
        let margin_s = ROUNDING_S / 2.0;
        let widened = self.peaks.iter().map(|peak| Peak {
            from_s: peak.from_s - margin_s.max(0.1 * (peak.until_s - peak.from_s)),
            until_s: peak.until_s + margin_s,
        });
        let mut widened: Vec<Peak> = widened.collect();
        widened.dedup_by(|longer, shorter| {
            let is_same = longer.until_s < SAME_TTL * shorter.until_s;
            if is_same {
                shorter.until_s = longer.until_s;
            }
            is_same
        });
        let is_peak = |(ttl_s, _): &(f64, f64)| widened.iter().any(|peak| peak.contains(*ttl_s));
        let is_ttl = |peak: &Peak| ttls.iter().any(|(ttl_s, _)| peak.contains(*ttl_s));
        if !ttls.iter().all(is_peak) || !widened.iter().all(is_ttl) {
            return Vec::new();
        }
        let mut limits_s: Vec<f64> = widened
            .iter()
            .flat_map(|peak| [peak.from_s, peak.until_s])
            .collect();
        limits_s.pop();
        let survived = age_s.zip(limits_s.last().copied());
        limits_s.extend(survived.map(|(age_s, whole_s)| whole_s - age_s.min(whole_s / 2.0)));
        limits_s.retain(|limit_s| {
            *limit_s > 1.0 && !self.peaks.iter().any(|peak| peak.contains(*limit_s))
        });
        limits_s.sort_by(f64::total_cmp);
        limits_s
    }
}
