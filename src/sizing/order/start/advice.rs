//! Searches for the fewest loaded keys and for the shortest rise with which the database stays within its limit.

use super::course::{Course, Way};
use super::timeline::STEP_SHARE;
use crate::answer::Estimate;
use crate::details::{LoadedKeys, Preload, Relief, SlowRise, Start};
use crate::fit::fitted::Fitted;
use crate::order::margin::cautious;
use crate::order::warming::WARM;
use cachebench_formulas::day::DAY_S;

pub(super) struct Adviser<'a> {
    course: &'a Course<'a>,
    fitted: &'a Fitted,
    /// The highest predicted load that keeps the limit despite the error of the prediction.
    safe_per_s: f64,
    limit: f64,
    /// The rise that the user has given, and the peak with it.
    rise_s: f64,
    peak_per_s: f64,
    /// The time up to which a measure must help.
    until_s: f64,
}

impl<'a> Adviser<'a> {
    /// Returns nothing without an overload.
    pub(super) fn new(
        course: &'a Course<'a>,
        fitted: &'a Fitted,
        start: &Start,
        (limit, steady): (f64, Estimate),
    ) -> Option<Self> {
        let first = start.overloads.first()?;
        // What is done at the start does not help after the next night.
        let following = first.from_s + first.seconds..first.from_s + DAY_S;
        let following = start
            .series
            .iter()
            .filter(|point| following.contains(&point.at_s) && !fitted.day.is_even());
        let night = following.min_by(|a, b| a.database_per_s.total_cmp(&b.database_per_s));
        let until_s = night.map_or(course.length_s(), |night| night.at_s);
        let before = start.overloads.iter().filter(|one| one.from_s < until_s);
        let peak_per_s = before.map(|one| one.peak_per_s).fold(0.0, f64::max);
        Some(Self {
            course,
            fitted,
            safe_per_s: limit * steady.value / cautious(steady).max(f64::MIN_POSITIVE),
            limit,
            rise_s: start.rise_s,
            peak_per_s,
            until_s,
        })
    }

    fn holds_s(&self, way: Way) -> f64 {
        self.until_s.max(way.rise_s)
    }

    /// Returns the highest load in the time that counts, unless it exceeds `most`.
    fn peak(&self, way: Way, most: f64) -> Option<f64> {
        let mut steps = self
            .course
            .run(way)
            .take_while(|([from_s, _], _)| *from_s < self.holds_s(way));
        steps.try_fold(0.0, |peak, (_, load)| {
            (load.database <= most).then(|| load.database.max(peak))
        })
    }

    /// Returns about the least amount that keeps the limit or, if none does, that comes near to the lowest peak. The `most` is not always
    /// the best, because loaded keys displace others.
    fn least(&self, [fewest, most]: [f64; 2], way: impl Fn(f64) -> Way) -> Option<(f64, Relief)> {
        let halves = std::iter::successors(Some(most), |amount| Some(amount / 2.0));
        let (mut enough, mut aim) = (None, f64::INFINITY);
        for amount in halves.take_while(|amount| *amount >= fewest) {
            let Some(peak) = self.peak(way(amount), aim) else {
                break;
            };
            enough = Some(amount);
            aim = aim.min(if peak <= self.limit {
                peak.max(self.safe_per_s)
            } else {
                WARM * peak
            });
        }
        let mut enough = enough.filter(|_| aim < self.peak_per_s)?;
        let mut too_little = enough / 2.0;
        while enough - too_little > STEP_SHARE * enough {
            let amount = enough.midpoint(too_little);
            match self.peak(way(amount), aim) {
                Some(_) => enough = amount,
                None => too_little = amount,
            }
        }
        Some((enough, self.relief(way(enough))))
    }

    fn relief(&self, way: Way) -> Relief {
        let (holds_s, mut peaks) = (self.holds_s(way), [0.0; 2]);
        for ([from_s, _], load) in self.course.run(way) {
            let peak = &mut peaks[usize::from(from_s >= holds_s)];
            *peak = load.database.max(*peak);
        }
        Relief {
            peak_per_s: peaks[0],
            holds_s,
            later_peak_per_s: peaks[1],
        }
    }

    pub(super) fn slow_rise(&self) -> Option<SlowRise> {
        let way = |seconds| Way {
            rise_s: typable(seconds).min(self.course.length_s()),
            loaded_keys: 0.0,
        };
        // A longer rise would leave little of the sale.
        let (seconds, relief) =
            self.least([self.rise_s.max(1.0), self.course.length_s() / 2.0], way)?;
        Some(SlowRise {
            seconds: way(seconds).rise_s,
            relief,
        })
    }

    pub(super) fn preload(&self) -> Option<Preload> {
        let most = self
            .course
            .most_popular(f64::INFINITY)
            .map(|(_, keys)| keys)
            .sum();
        let (keys, relief) = self.least([1.0, most], |loaded_keys| Way {
            rise_s: self.rise_s,
            loaded_keys,
        })?;
        let patterns = self.fitted.patterns.iter().map(|one| LoadedKeys {
            pattern: one.name.clone(),
            keys: 0.0,
        });
        let mut patterns: Vec<LoadedKeys> = patterns.collect();
        self.course
            .most_popular(keys)
            .for_each(|(place, keys)| patterns[place].keys += keys);
        patterns.retain(|one| one.keys >= 1.0);
        patterns.sort_by(|a, b| b.keys.total_cmp(&a.keys));
        Some(Preload {
            keys,
            patterns,
            relief,
        })
    }
}

/// Rounds a time up to whole hours, minutes or seconds.
fn typable(seconds: f64) -> f64 {
    let unit = [3600.0, 60.0]
        .into_iter()
        .find(|unit| *unit <= 2.0 * STEP_SHARE * seconds)
        .unwrap_or(1.0);
    (seconds / unit).ceil() * unit
}
