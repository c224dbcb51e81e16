//! What the traffic of the past days has left of one key of a class in today's cache.
//!
//! By a clock that runs as fast as the traffic ([`Day::worth_s`]), all days are even and the [`Cached`] formulas hold. Only TTLs
//! follow the real clock. That shifts the times at which keys are stored, so these are computed step by step.

use super::Usage;
use super::day::{Day, HOUR_S};
use super::effects::{Cached, Effect, Rates, pieces, ramp};

/// The steps begin this number of TTLs before the capture, with keys of all ages.
pub const GENERATIONS: usize = 5;
/// A TTL is divided into hours, but into at least and at most these numbers of steps.
pub(super) const STEPS: [f64; 2] = [8.0, 48.0];

/// One key of a class in today's cache. All arguments are real times.
pub struct History<'a> {
    day: &'a Day,
    ttl_s: f64,
    age: f64,
    even: Cached,
    /// From the capture back to one TTL ago. Empty if the keys are stored in proportion to the traffic.
    steps: Vec<Step>,
    /// The chance that the key is missing at the capture, divided by that of `even`.
    absent: f64,
}

/// Its times are those of the clock of the traffic.
#[derive(Clone, Copy)]
struct Step {
    ago_s: f64,
    /// The starts of TTLs in the step, divided by those of even traffic, and the integral of that since the step.
    starts: f64,
    later_s: f64,
}

impl<'a> History<'a> {
    pub(super) fn new(day: &'a Day, rates: Rates, usage: Usage, age: f64) -> Self {
        let ttl_s = day.worth_s(usage.ttl_s);
        let mut history = Self {
            day,
            ttl_s: usage.ttl_s,
            age,
            even: Cached::new(rates, Usage { ttl_s, ..usage }, day.worth_s(age)),
            steps: Vec::new(),
            absent: 1.0,
        };
        if !day.is_even() && ttl_s.is_finite() && usage.renews < 1.0 {
            history.follow(rates, usage);
        }
        history
    }

    fn follow(&mut self, rates: Rates, usage: Usage) {
        let count = (self.ttl_s / HOUR_S).clamp(STEPS[0], STEPS[1]).round() as usize;
        let ends = (0..=(GENERATIONS + 1) * count).map(|step| step as f64 / count as f64);
        let ends: Vec<f64> = ends
            .map(|ttls| self.day.worth_s(ttls * self.ttl_s))
            .collect();
        let [storing, renewing, deleting] =
            [usage.stores, usage.renews, usage.deletes].map(|share| share * rates.touches);
        // Evictions are taken to strike at random, at their mean rate.
        let evicting = (1.0 - self.age / self.ttl_s).max(0.0) * rates.touches
            / (rates.touches * self.day.worth_s(self.age)).exp_m1();
        let (born, losing) = (
            usage.first_stores * rates.deaths,
            rates.deaths + deleting + evicting,
        );
        let starts_per_s = |absent: f64| storing * absent + renewing * (1.0 - absent) + born;
        let settled = |ttl_s: f64| {
            let stay_s = ramp(renewing + losing, ttl_s);
            (1.0 - (renewing + born) * stay_s).max(0.0)
                / (1.0 + (storing - renewing) * stay_s).max(1e-12)
        };
        let (first, changing) = (GENERATIONS * count, (storing + losing).max(1e-15));
        let first_s = ends[first + count] - ends[first];
        let mut absent = settled(first_s);
        let mut starts = vec![starts_per_s(absent) * first_s / count as f64; first + count];
        for step in (0..first).rev() {
            let step_s = ends[step + 1] - ends[step];
            let stay_s =
                (ends[step + count] - ends[step]).midpoint(ends[step + count + 1] - ends[step + 1]);
            let expiring = starts[step + count] * (-(renewing + losing) * stay_s).exp() / step_s;
            let target = (losing - born + expiring) / changing;
            let excess_s = (absent - target) * ramp(changing, step_s);
            starts[step] = starts_per_s(target + excess_s / step_s) * step_s;
            absent -= excess_s * changing;
        }
        let (even, mut later_s) = (settled(ends[count]), 0.0);
        self.absent = (absent.max(0.0) + 1e-12) / (even + 1e-12);
        for (starts, pair) in starts.iter().zip(ends.windows(2)).take(count) {
            let worth_s = starts.max(0.0) / starts_per_s(even).max(f64::MIN_POSITIVE);
            self.steps.push(Step {
                ago_s: pair[0],
                starts: worth_s / (pair[1] - pair[0]),
                later_s,
            });
            later_s += worth_s;
        }
    }

    /// The starts of TTLs between two ages, divided by those of `even`.
    fn starts(&self, from_s: f64, until_s: f64) -> f64 {
        if self.steps.is_empty() {
            return 1.0;
        }
        let [(first, from_s, later_s), (_, until_s, all_s)] = [from_s, until_s].map(|seconds| {
            let place = (seconds / self.ttl_s * self.steps.len() as f64) as usize;
            let (step, ago_s) = (
                self.steps[place.min(self.steps.len() - 1)],
                self.day.worth_s(seconds),
            );
            (
                step.starts,
                ago_s,
                step.later_s + step.starts * (ago_s - step.ago_s),
            )
        });
        match until_s - from_s > 1e-3 {
            true => (all_s - later_s) / (until_s - from_s),
            false => first,
        }
    }

    /// The stored keys whose idle time is between two numbers of seconds, and that had a TTL of more than `least_s` seconds at their
    /// last touch.
    pub fn idle_with_ttl(&self, from_s: f64, until_s: f64, least_s: f64) -> f64 {
        if least_s >= self.ttl_s {
            return 0.0;
        }
        let (day, even) = (self.day, &self.even);
        let keys = pieces(from_s, until_s, self.age.min(self.ttl_s)).map(|(begin, end)| {
            let idle_s = begin.midpoint(end);
            // The last touch has started the TTL, or followed its start by at most this time.
            let since_s = self.ttl_s - least_s.max(idle_s);
            let worth_s = day.worth_s(idle_s + since_s) - day.worth_s(idle_s);
            let stay_s = even.stay_s(worth_s);
            let hits =
                even.keeping * stay_s * self.starts(idle_s, idle_s + since_s * stay_s / worth_s);
            (even.starts_per_s * self.starts(begin, end) + hits)
                * even.untouched_s(day.worth_s(begin), day.worth_s(end))
        });
        keys.sum()
    }

    /// The keys whose remaining TTL is between two numbers of seconds, if none of them has been evicted.
    pub(super) fn remaining_between(&self, from_s: f64, until_s: f64) -> f64 {
        let [young_s, old_s] = [until_s, from_s].map(|left_s| (self.ttl_s - left_s).max(0.0));
        let unchanged_s = self
            .even
            .unchanged_s(self.day.worth_s(young_s), self.day.worth_s(old_s));
        self.even.starts_per_s * self.starts(young_s, old_s) * unchanged_s
    }

    /// The evictions and expiries add up to what is stored now and not deleted, as if the number of keys stayed the same.
    pub(super) fn effect(&self) -> Effect {
        match self.steps.is_empty() {
            true => self.even.effect(),
            false => self
                .even
                .effect_with(self.idle_with_ttl(0.0, f64::INFINITY, 0.0), self.absent),
        }
    }
}
