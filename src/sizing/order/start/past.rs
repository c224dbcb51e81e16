//! The traffic before the sale, and the keys that it leaves in the cache.

use super::followed::{Followed, Lacking, Step};
use super::timeline::{STEP_MAX_S, Timeline};
use cachebench_formulas::day::{DAY_S, Day};
use cachebench_formulas::effects::ages;
use cachebench_formulas::history::GENERATIONS;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::{Class, Pattern};

/// The days before the time 0.
#[derive(Debug, Clone)]
pub struct Past {
    pub(super) timeline: Timeline,
    /// For how long the cache has kept a key that was not used.
    pub(super) age_s: f64,
    steps: Vec<Step>,
    lasts_s: f64,
}

/// What a cache holds of a class of the sale.
#[derive(Debug, Clone, Copy)]
pub struct Held {
    /// The share of its keys whose next read would miss.
    pub absent: f64,
    /// Its stored keys, with those that are no longer in use.
    pub keys: f64,
}

impl Past {
    /// `level` is the traffic at the time 0, and `lasts_s` the length of the sale.
    pub(super) fn new(day: &Day, level: f64, age_s: f64, lasts_s: f64) -> Self {
        let count = if day.is_even() {
            0
        } else {
            (GENERATIONS as f64 * DAY_S / STEP_MAX_S) as u32
        };
        let mut timeline = Timeline::since(-ages().fold(0.0, f64::max));
        let ends_s = (0..=count).rev().map(|back| -f64::from(back) * STEP_MAX_S);
        let mut levels: Vec<f64> = ends_s
            .clone()
            .map(|to_s| level * day.at(to_s - STEP_MAX_S / 2.0))
            .collect();
        // The first step stands for all earlier days.
        levels[0] = levels.iter().sum::<f64>() / levels.len() as f64;
        let steps = ends_s.zip(levels).map(|(to_s, level)| {
            let times_s = timeline.extend(to_s, level);
            Step {
                times_s,
                horizons_s: times_s.map(|at_s| at_s - age_s),
                level,
                level_since_horizon: timeline.level(age_s),
            }
        });
        Self {
            steps: steps.collect(),
            timeline,
            age_s,
            lasts_s,
        }
    }

    /// The sale has always lasted, in a cache with this age.
    pub fn steady(&self, age_s: f64) -> Self {
        Self::new(&Day::default(), 1.0, age_s, self.lasts_s)
    }

    /// Returns a class at the time 0, with its misses per second.
    pub(super) fn follow(&self, pattern: &Pattern, class: Class) -> (Followed, Lacking) {
        let mut followed = Followed::new(pattern, class, self.steps[0].level, self.lasts_s);
        let misses = self
            .steps
            .iter()
            .fold(Lacking::default(), |_, step| followed.advance(*step));
        (followed, misses)
    }

    pub fn held(&self, pattern: &Pattern, class: Class) -> Held {
        let (followed, usage) = (self.follow(pattern, class).0, pattern.usage);
        let level = self.timeline.level(self.age_s.min(usage.ttl_s));
        let [keys, _] = class
            .grown(pattern.growth, level)
            .keys_and_misses(usage, self.age_s);
        let used = followed.alive - followed.absent;
        // The sale has more keys in use. Additional sessions miss at their birth, and not again because the traffic has grown.
        let newcomers = match pattern.growth == KeyGrowth::PerVisitor && !followed.is_lasting {
            true => 0.0,
            false => usage.first_reads * (1.0 - followed.alive / class.keys).max(0.0),
        };
        Held {
            absent: 1.0 - used / followed.alive * (1.0 - newcomers),
            keys: if class.deaths_per_s > 0.0 { keys } else { used },
        }
    }
}
