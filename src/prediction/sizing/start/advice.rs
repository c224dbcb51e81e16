//! Searches for the fewest loaded keys and for the shortest rise with which the database stays within its limit.

use super::STEP_SHARE;
use super::course::{Course, Way};
use crate::prediction::sizing::details::{LoadedKeys, Preload, Relief, SlowRise, Start};
use crate::prediction::sizing::fitted::Fitted;
use crate::prediction::sizing::warming::WARM;

pub(super) struct Adviser<'a> {
    course: &'a Course<'a>,
    /// What a measure should achieve, the best first.
    aims: Vec<Relief>,
    rise_s: f64,
}

impl<'a> Adviser<'a> {
    pub(super) fn new(course: &'a Course<'a>, start: &Start, limit: f64, steady: f64) -> Self {
        // What is done at the start cannot prevent the overload of the next morning.
        let calm_s = start.overloads.first_chunk().and_then(|[first, second]| {
            let between = start.series.iter().filter(|point| {
                (first.from_s + first.seconds..second.from_s).contains(&point.at_s)
            });
            Some(
                between
                    .min_by(|a, b| a.database_per_s.total_cmp(&b.database_per_s))?
                    .at_s,
            )
        });
        // The cheapest order leaves so little room below the limit that only an endless rise might stay within it.
        let warm = Some(WARM * steady)
            .filter(|warm| (limit..start.overloads[0].peak_per_s).contains(warm));
        let aims = [course.length_s()]
            .into_iter()
            .chain(calm_s)
            .flat_map(|holds_s| {
                [limit]
                    .into_iter()
                    .chain(warm)
                    .map(move |peak_per_s| Relief {
                        peak_per_s,
                        holds_s,
                    })
            });
        Self {
            course,
            aims: aims.collect(),
            rise_s: start.rise_s,
        }
    }

    /// Returns the place of the best aim that a way reaches, among the first `count`.
    fn reached(&self, way: Way, count: usize) -> Option<usize> {
        let mut open =
            Vec::from_iter((0..count).filter(|place| self.aims[*place].holds_s >= way.rise_s));
        for ([_, to_s], load) in self.course.run(way) {
            open.retain(|place| {
                load.database <= self.aims[*place].peak_per_s || to_s > self.aims[*place].holds_s
            });
            if to_s > self.aims[*open.first()?].holds_s {
                break;
            }
        }
        open.first().copied()
    }

    /// Returns about the least amount up to `most` that reaches the best possible aim. More is not always better: keys displace others,
    /// and a rise can end at the peak of a day.
    fn least(&self, [fewest, most]: [f64; 2], way: impl Fn(f64) -> Way) -> Option<(f64, Relief)> {
        let halves = std::iter::successors(Some(most), |amount| Some(amount / 2.0));
        let (mut enough, mut aim) = (most, self.aims.len());
        for amount in Vec::from_iter(halves.take_while(|amount| *amount >= fewest))
            .into_iter()
            .rev()
        {
            if let Some(better) = self.reached(way(amount), aim) {
                (enough, aim) = (amount, better);
            }
        }
        let (relief, mut too_little) = (*self.aims.get(aim)?, enough / 2.0);
        while enough - too_little > STEP_SHARE * enough {
            let amount = enough.midpoint(too_little);
            *(if self.reached(way(amount), aim + 1).is_some() {
                &mut enough
            } else {
                &mut too_little
            }) = amount;
        }
        Some((enough, relief))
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

    pub(super) fn preload(&self, fitted: &Fitted) -> Option<Preload> {
        let most = self
            .course
            .most_popular(f64::INFINITY)
            .map(|(_, keys)| keys)
            .sum();
        let (keys, relief) = self.least([1.0, most], |loaded_keys| Way {
            rise_s: self.rise_s,
            loaded_keys,
        })?;
        let patterns = fitted.patterns.iter().map(|one| LoadedKeys {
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
