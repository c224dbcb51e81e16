//! The eviction settings of a server, and the search for the best ones.

use cachebench_formulas::policy::Policy;
use cachebench_model::{Family, PolicyKind};

const SAMPLES: u32 = 5;
const LOG_FACTOR: u32 = 10;
const DECAY_MIN: u32 = 1;
/// With more samples, an eviction takes more CPU time, and hardly finds better keys.
const MORE_SAMPLES: u32 = 10;
/// The candidate values of `lfu-log-factor` and `lfu-decay-time`. The search first tries the 1st, 3rd and 5th of each.
const LOG_FACTORS: [u32; 5] = [0, 1, 2, 4, 10];
const DECAYS_MIN: [u32; 5] = [1, 3, 10, 30, 60];
/// A smaller share of the misses is not worth a change, and may be chance.
const SAVING_MIN: f64 = 0.005;

/// A `maxmemory-policy` with its parameters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub policy: String,
    pub samples: u32,
    pub log_factor: u32,
    pub decay_min: u32,
}

impl Settings {
    /// Sets `maxmemory-policy`, and leaves the other directives at the defaults of Redis.
    pub fn of(policy: &str) -> Self {
        Self {
            policy: policy.to_owned(),
            samples: SAMPLES,
            log_factor: LOG_FACTOR,
            decay_min: DECAY_MIN,
        }
    }

    /// Like [`Self::of`], with the parameters that `directive` knows.
    pub fn with_directives<'a>(policy: &str, directive: impl Fn(&str) -> Option<&'a str>) -> Self {
        let number = |name, default| {
            directive(name)
                .and_then(|text| text.parse().ok())
                .unwrap_or(default)
        };
        Self {
            policy: policy.to_owned(),
            samples: number("maxmemory-samples", SAMPLES),
            log_factor: number("lfu-log-factor", LOG_FACTOR),
            decay_min: number("lfu-decay-time", DECAY_MIN),
        }
    }

    pub fn is_lfu(&self) -> bool {
        PolicyKind::of(&self.policy).family == Family::Lfu
    }

    /// The policy, and all parameters that it uses.
    pub fn all_directives(&self) -> Vec<(&'static str, String)> {
        let mut all = vec![("maxmemory-policy", self.policy.clone())];
        if !Policy(self.policy.clone()).evicts_nothing() {
            all.push(("maxmemory-samples", self.samples.to_string()));
        }
        if self.is_lfu() {
            all.push(("lfu-log-factor", self.log_factor.to_string()));
            all.push(("lfu-decay-time", self.decay_min.to_string()));
        }
        all
    }

    /// The policy, and the parameters that differ from their defaults.
    pub fn directives(&self) -> Vec<(&'static str, String)> {
        let defaults = Self::of(&self.policy).all_directives();
        let mut all = self.all_directives();
        all.retain(|directive| directive.0 == "maxmemory-policy" || !defaults.contains(directive));
        all
    }

    /// As `simulate --policy` takes them, such as `allkeys-lfu:lfu-decay-time=60`.
    pub fn text(&self) -> String {
        let parameters = self
            .directives()
            .into_iter()
            .skip(1)
            .map(|(name, value)| format!(":{name}={value}"));
        self.policy.clone() + &parameters.collect::<String>()
    }

    /// For how many seconds the LFU counter of a key that was used so many times stays above that of a new key; infinite without decay.
    pub fn remembers_s(&self, uses: f64) -> f64 {
        // Step n of the counter takes `n * log_factor + 1` uses on average.
        let needed = (0..250).scan(0.0, |sum, step| {
            *sum += f64::from(step * self.log_factor + 1);
            Some(*sum)
        });
        let steps = needed.take_while(|needed| *needed <= uses).count();
        match self.decay_min {
            0 => f64::INFINITY,
            minutes => steps as f64 * f64::from(minutes) * 60.0,
        }
    }
}

/// Returns the settings with the fewest misses, or `today` if none are clearly better. They evict only keys with a TTL if `is_volatile`.
///
/// `try_out` returns for each of some settings its misses in each part of the source. The worst part counts as much as the mean of all,
/// because settings that win in one part and lose in another would be a gamble on the future.
pub fn search<E>(
    today: &Settings,
    is_volatile: bool,
    mut try_out: impl FnMut(&[Settings]) -> Result<Vec<Vec<f64>>, E>,
) -> Result<Settings, E> {
    let scope = if is_volatile { "volatile" } else { "allkeys" };
    let lru = Settings {
        samples: MORE_SAMPLES,
        ..Settings::of(&format!("{scope}-lru"))
    };
    let lfu = |factor: usize, decay: usize| {
        Some(Settings {
            policy: format!("{scope}-lfu"),
            samples: MORE_SAMPLES,
            log_factor: *LOG_FACTORS.get(factor)?,
            decay_min: *DECAYS_MIN.get(decay)?,
        })
    };
    let mut tried = vec![today.clone(), lru];
    for factor in (0..LOG_FACTORS.len()).step_by(2) {
        tried.extend(
            (0..DECAYS_MIN.len())
                .step_by(2)
                .filter_map(|decay| lfu(factor, decay)),
        );
    }
    let mut misses = try_out(&tried)?;

    let leader = &tried[best(&misses)];
    let place = |values: &[u32], value| values.iter().position(|other| *other == value);
    if leader.is_lfu()
        && let Some(factor) = place(&LOG_FACTORS, leader.log_factor)
        && let Some(decay) = place(&DECAYS_MIN, leader.decay_min)
    {
        let around = |place: usize| place.saturating_sub(1)..=place + 1;
        let mut near: Vec<_> = around(factor)
            .flat_map(|factor| around(decay).filter_map(move |decay| lfu(factor, decay)))
            .collect();
        near.retain(|settings| !tried.contains(settings));
        misses.extend(try_out(&near)?);
        tried.extend(near);
    }
    Ok(tried.swap_remove(best(&misses)))
}

/// The index of the best settings. The first `misses` are today's.
fn best(misses: &[Vec<f64>]) -> usize {
    let score = |own: &Vec<f64>| {
        let savings = || {
            own.iter()
                .zip(&misses[0])
                .map(|(own, today)| (today - own) / today.max(f64::MIN_POSITIVE))
        };
        f64::midpoint(
            savings().sum::<f64>() / own.len() as f64,
            savings().fold(f64::INFINITY, f64::min),
        )
    };
    let scores = misses
        .iter()
        .map(score)
        .enumerate()
        .filter(|(_, score)| *score >= SAVING_MIN);
    scores
        .max_by(|(_, one), (_, other)| one.total_cmp(other))
        .map_or(0, |(index, _)| index)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(misses: impl Fn(&Settings) -> Vec<f64>) -> String {
        let try_out = |all: &[Settings]| Ok::<_, ()>(all.iter().map(&misses).collect());
        search(&Settings::of("allkeys-lru"), false, try_out)
            .unwrap()
            .text()
    }

    #[test]
    fn the_search_finds_settings_between_those_that_it_begins_with() {
        let distance = |settings: &Settings| {
            if settings.is_lfu() {
                f64::from(settings.log_factor.abs_diff(1) + settings.decay_min.abs_diff(3))
            } else {
                50.0
            }
        };
        let best = found(|settings| vec![100.0 + distance(settings)]);
        assert_eq!(
            best,
            "allkeys-lfu:maxmemory-samples=10:lfu-log-factor=1:lfu-decay-time=3"
        );
    }

    #[test]
    fn a_gain_in_one_part_does_not_excuse_a_loss_in_another() {
        let gamble = |settings: &Settings| {
            if settings.is_lfu() {
                vec![70.0, 115.0]
            } else {
                vec![100.0, 100.0]
            }
        };
        assert_eq!(found(gamble), "allkeys-lru");
    }

    /// The table in redis.conf has a counter of 18 after 1,000 hits with factor 10, which is 13 above that of a new key.
    #[test]
    fn a_counter_takes_one_decay_time_for_each_step() {
        assert!((Settings::of("allkeys-lfu").remembers_s(1000.0) / 60.0 - 13.0).abs() <= 1.0);
    }
}
