//! A second prediction for traces without TTLs and deletions, which continues the [`footprint`](super::footprint) of the trace to
//! more traffic.
//!
//! In the fitted model, a key that has gone out of use never returns. In real traces it does, so the geometric mean of both
//! predictions is better than either.

use super::Log;
use super::falling_fit::{Weighted, falling_fit};
use super::footprint::{Gaps, Used, windows};
use super::window_counts::{KeyGrowthCurve, KeyWindows, WindowCounts, log_growth_over_time};
use cachebench_formulas::key_growth::KeyGrowth;

/// The curve contains caches that keep keys for up to this number of times the length of the trace.
const CONTINUED: f64 = 32.0;
/// Beyond the length of the trace, each window is longer than the previous one by this factor.
const STEP: f64 = 1.25;

/// The footprints of the keys with each [`KeyGrowth`]. Time is counted in touches.
#[derive(Debug, Clone)]
pub(crate) struct Footprints {
    kinds: Vec<(Gaps, WindowCounts)>,
    touches: u64,
    /// Keys in the cache for each one whose touches the log has kept.
    keys_per_sampled: f64,
    touches_per_s: f64,
}

/// A cache, with its memory in bytes and its misses per second.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FootprintPoint {
    pub(crate) bytes: f64,
    pub(crate) misses_per_s: f64,
    /// Whether the trace lasts as long as this cache keeps its keys.
    pub(crate) is_seen: bool,
}

impl Footprints {
    /// `of_key` returns the growth and the memory of the key with a number.
    pub(crate) fn new(log: &Log, of_key: impl Fn(u32) -> (KeyGrowth, f64)) -> Self {
        let mut kinds = vec![(Gaps::default(), WindowCounts::default()); KeyGrowth::ALL.len()];
        // For each key of the log, its place in `seen` plus 1.
        let mut places = vec![0_u32; log.keys.len()];
        let mut seen: Vec<(u32, u64, KeyWindows)> = Vec::new();
        for (touch, now) in log.touches.iter().zip(0_u64..) {
            let (growth, bytes) = of_key(touch.key);
            let (gaps, counts) = &mut kinds[growth as usize];
            let place = &mut places[touch.key as usize];
            if *place == 0 {
                seen.push((touch.key, now, KeyWindows::default()));
                *place = seen.len() as u32;
                gaps.first_access(now, bytes, touch.is_read);
            }
            let (_, last, windows) = &mut seen[*place as usize - 1];
            if *last < now {
                gaps.next_access(now - *last, bytes, touch.is_read);
            }
            *last = now;
            counts.access(windows, now);
        }
        let touches = log.touches.len() as u64;
        for (key, last, _) in &seen {
            let (growth, bytes) = of_key(*key);
            kinds[growth as usize].0.end(touches - last, bytes);
        }
        let all = log.patterns.iter().map(|one| one.keys).sum::<f64>();
        let sampled = log.patterns.iter().map(|one| one.sampled_keys).sum::<f64>();
        Self {
            kinds,
            touches,
            keys_per_sampled: all / sampled.max(1.0) / log.coverage,
            touches_per_s: touches as f64 / log.touches_s,
        }
    }

    /// Returns caches of ascending sizes at `factor` times the traffic. `unknown` takes the place of [`KeyGrowth::Unknown`].
    pub(crate) fn curve(&self, factor: f64, unknown: KeyGrowth) -> Vec<FootprintPoint> {
        let kinds = KeyGrowth::ALL
            .iter()
            .zip(&self.kinds)
            .map(|(growth, (gaps, counts))| {
                let growth = if *growth == KeyGrowth::Unknown {
                    unknown
                } else {
                    *growth
                };
                Growing::new(
                    growth,
                    gaps,
                    counts.growth(factor, self.touches),
                    factor,
                    self.touches,
                )
            });
        let kinds: Vec<Growing<'_>> = kinds.collect();
        let mut lengths: Vec<u64> = windows(self.touches).collect();
        let longest = lengths.last().copied().unwrap_or(1);
        let steps = (CONTINUED.ln() / STEP.ln()).ceil() as i32;
        lengths.extend((1..=steps).map(|step| (longest as f64 * STEP.powi(step)).ceil() as u64));
        lengths.dedup();
        let pairs = || lengths.iter().copied().zip(lengths.iter().copied().skip(1));
        let misses = falling_fit(pairs().map(|(from, to)| {
            Weighted {
                value: kinds
                    .iter()
                    .map(|kind| kind.misses_per_touch(from, to))
                    .sum(),
                weight: (to - from) as f64,
            }
        }));
        let points = pairs().zip(misses).map(|((from, to), misses)| {
            let bytes = kinds
                .iter()
                .map(|kind| kind.used(from).bytes + kind.used(to).bytes);
            FootprintPoint {
                bytes: bytes.sum::<f64>() / 2.0 * self.keys_per_sampled,
                misses_per_s: misses * self.touches_per_s * self.keys_per_sampled,
                is_seen: to <= longest,
            }
        });
        points.collect()
    }
}

/// Returns the misses per second of a cache with this memory.
pub(crate) fn misses_with(curve: &[FootprintPoint], bytes: f64) -> Option<f64> {
    let next = curve.iter().position(|point| point.bytes > bytes);
    let Some(next) = next else {
        return curve.last().map(|last| last.misses_per_s);
    };
    let (from, to) = (curve.get(next.checked_sub(1)?)?, curve.get(next)?);
    let part = (bytes - from.bytes) / (to.bytes - from.bytes);
    Some(from.misses_per_s + (to.misses_per_s - from.misses_per_s) * part)
}

/// The keys with the same [`KeyGrowth`] at more traffic.
struct Growing<'a> {
    gaps: &'a Gaps,
    touches: u64,
    /// The longest window of the trace, and the number of keys in an eighth, a quarter, half and all of that window.
    longest: u64,
    in_longest: [f64; 4],
    /// How many more keys more traffic uses, if all requests draw from the same set of keys, such as a product catalogue.
    same: KeyGrowthCurve,
    /// The factor by which it grows otherwise.
    other: Option<f64>,
}

impl<'a> Growing<'a> {
    fn new(
        growth: KeyGrowth,
        gaps: &'a Gaps,
        same: KeyGrowthCurve,
        factor: f64,
        touches: u64,
    ) -> Self {
        let longest = windows(touches).last().unwrap_or(1);
        Self {
            gaps,
            touches,
            longest,
            in_longest: [8, 4, 2, 1]
                .map(|part| gaps.footprint((longest / part).max(1), touches).keys),
            same,
            other: match growth {
                KeyGrowth::Same | KeyGrowth::Unknown => None,
                KeyGrowth::PerVisitor => Some(factor),
                KeyGrowth::Flash => Some(1.0),
            },
        }
    }

    /// Returns how many reads need a key that a window does not contain yet, for each of today's touches by which it grows.
    fn misses_per_touch(&self, from: u64, to: u64) -> f64 {
        let new_keys = (self.used(to).keys - self.used(from).keys).max(0.0);
        new_keys * self.gaps.read_share(from.min(self.longest)) / (to - from) as f64
    }

    /// Returns the working set, at the higher traffic, of a time in which today's traffic has `length` accesses. Beyond the length of
    /// the trace, it is extrapolated from the longest windows.
    fn used(&self, length: u64) -> Used {
        let seen = length.min(self.longest);
        let longer = log_growth_over_time(self.in_longest, length as f64 / seen as f64);
        let growth = self.other.unwrap_or_else(|| self.same.at(length as f64));
        let today = self.gaps.footprint(seen, self.touches);
        today.times(growth * longer.unwrap_or(0.0).exp())
    }
}
