//! Estimates the idle time at which keys are evicted, by the method of Kaplan and Meier.
//!
//! Each access to a key begins an idle spell. Most spells end without an eviction, and only tell that the key can stay at least so
//! long. The mean of the evicted keys alone would be far too short.

use cachebench_model::recording::fates::EvictionAge;

/// Each doubling of the idle time has 2 to the power of this many bins, which are about 1% wide.
const BIN_BITS: u32 = 6;
const SHIFT: u32 = f64::MANTISSA_DIGITS - 1 - BIN_BITS;
/// The estimate ends where so few keys are left that one more eviction would lower it by this share.
const STEP_MAX: f64 = 0.05;

/// Numbers of idle spells by the idle time at which something has happened to them.
#[derive(Debug, Clone, Copy, Default)]
struct Bin {
    /// The measurement has begun.
    entered: u64,
    evicted: u64,
    /// They have ended in another way.
    censored: u64,
}

#[derive(Debug, Clone, Default)]
pub struct Spells {
    bins: Vec<Bin>,
    /// The most spells that one observation stands for.
    weight_max: u64,
}

fn bin_of(idle_us: u64) -> usize {
    (((idle_us.max(1) as f64).to_bits() - 1_f64.to_bits()) >> SHIFT) as usize
}

fn start_s(bin: usize) -> f64 {
    f64::from_bits(((bin as u64) << SHIFT) + 1_f64.to_bits()) / 1e6
}

impl Spells {
    /// Adds `weight` spells that were observed during these idle times.
    #[inline]
    pub fn add(&mut self, (from_us, to_us): (u64, u64), is_evicted: bool, weight: u64) {
        let (from, to) = (bin_of(from_us.min(to_us)), bin_of(to_us));
        if to >= self.bins.len() {
            self.bins.resize(to + 1, Bin::default());
        }
        self.weight_max = self.weight_max.max(weight);
        self.bins[from].entered += weight;
        if is_evicted {
            self.bins[to].evicted += weight;
        } else {
            self.bins[to].censored += weight;
        }
    }

    pub fn merge(&mut self, other: &Self) {
        self.weight_max = self.weight_max.max(other.weight_max);
        self.bins
            .resize(self.bins.len().max(other.bins.len()), Bin::default());
        for (own, theirs) in self.bins.iter_mut().zip(&other.bins) {
            own.entered += theirs.entered;
            own.evicted += theirs.evicted;
            own.censored += theirs.censored;
        }
    }

    pub fn estimate(&self) -> EvictionAge {
        let mut age = EvictionAge::default();
        let (mut at_risk, mut present) = (0, 1.0);
        for (index, bin) in self.bins.iter().enumerate() {
            at_risk += bin.entered;
            let is_enough = present * self.weight_max as f64 <= STEP_MAX * at_risk as f64;
            if !is_enough && bin.evicted > 0 || age.percentiles_s.len() == 100 {
                break;
            }
            if is_enough && at_risk > 0 {
                age.observed_s = start_s(index);
            }
            if bin.evicted > 0 {
                let hazard = bin.evicted as f64 / (at_risk as f64 - bin.censored as f64 / 2.0);
                let lost = present * hazard;
                for percent in age.percentiles_s.len() + 1..=100 {
                    let within = (present - 1.0 + percent as f64 / 100.0) / lost;
                    if within > 1.0 + 1e-9 {
                        break;
                    }
                    age.observed_s =
                        start_s(index) + within * (start_s(index + 1) - start_s(index));
                    age.percentiles_s.push(rounded(age.observed_s));
                }
                present -= lost;
            }
            at_risk -= bin.evicted + bin.censored;
        }
        age.observed_s = rounded(age.observed_s);
        age
    }
}

/// Further digits would only make the recording longer.
fn rounded(seconds: f64) -> f64 {
    (seconds * 1e6).round() / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    /// Evictions come evenly between 0 and 10 s. The 3,000 keys that are read again after 1 s would have had the same fate.
    #[test]
    fn spells_that_end_in_a_hit_do_not_shorten_the_age() {
        let mut spells = Spells::default();
        for key in 0..4000 {
            let evicted_us = (key / 4) * SECOND / 100;
            let is_read = key % 4 > 0 && evicted_us > SECOND;
            spells.add((0, if is_read { SECOND } else { evicted_us }), !is_read, 1);
        }
        let age = spells.estimate();
        for percent in [5, 50, 90] {
            let seconds = age.percentile_s(percent).unwrap();
            assert!(
                (seconds - f64::from(percent) / 10.0).abs() < 0.1,
                "p{percent}: {seconds}"
            );
        }
    }

    #[test]
    fn without_evictions_only_the_observed_time_is_known() {
        let mut spells = Spells::default();
        (0..100).for_each(|_| spells.add((0, 8 * SECOND), false, 1));
        spells.add((0, 60 * SECOND), true, 1);
        let age = spells.estimate();
        assert_eq!(age.percentile_s(1), None);
        assert!((7.9..=8.0).contains(&age.observed_s), "{age:?}");
    }
}
