//! The numbers of keys with which a fit begins. They decide what the observations leave open, above all how many keys are too rare
//! to be seen, so each member begins with other plausible ones.

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus as Random;
use rand_distr::StandardNormal;

use super::effects::Rates;
use super::least_squares::dot;
use super::members::{MEMBERS, Members};
use super::rows::{Row, deviance, trust};

/// Popularity that follows Zipf's law and ends at some key.
#[derive(Debug, Clone, Copy)]
struct Law {
    exponent: f64,
    /// The touches per second of the least popular keys, and their number.
    slowest: f64,
    keys: f64,
    deviance: f64,
}

impl Law {
    fn keys_with(self, touches: f64) -> f64 {
        match touches >= self.slowest {
            true => self.keys * (touches / self.slowest).powf(-1.0 / self.exponent),
            false => 0.0,
        }
    }
}

/// Returns the keys of each class.
pub(super) fn start(classes: &[Rates], rows: &[Row], random: &mut Random) -> Vec<Members> {
    // What one key of each class adds to all counts together.
    let visible = (0..classes.len()).map(|class| {
        let counts = rows
            .iter()
            .map(|row| trust(row.observed) * row.per_key[class]);
        counts.sum::<f64>().max(1e-12)
    });
    let visible: Vec<f64> = visible.collect();
    let observed = trusted_sum(rows);
    let laws = laws(classes, rows);
    let mut keys = vec![Members::ZERO; classes.len()];
    for member in 0..MEMBERS {
        let drawn = match draw(&laws, random) {
            Some(law) => catalogue(law, classes, &visible, random),
            None => sessions(&visible, observed, random),
        };
        for (keys, drawn) in keys.iter_mut().zip(drawn) {
            keys[member] = drawn;
        }
    }
    keys
}

/// Returns all laws for the classes whose keys do not die, each scaled to the counts and with its weight.
fn laws(classes: &[Rates], rows: &[Row]) -> Vec<(Law, f64)> {
    let lasting = classes
        .iter()
        .take_while(|class| class.deaths == 0.0)
        .count();
    let rows: Vec<&Row> = rows.iter().filter(|row| row.shows_popularity).collect();
    let observed = trusted_sum(rows.iter().copied());
    let mut laws = Vec::new();
    for exponent in (8..=32).map(|twentieths| f64::from(twentieths) / 20.0) {
        // The counts of one law follow from those of the law that ends one class earlier.
        let (mut expected, mut faster) = (vec![0.0; rows.len()], f64::INFINITY);
        for (place, class) in classes.iter().enumerate().take(lasting).rev() {
            let fewer = (class.touches / faster).powf(1.0 / exponent);
            faster = class.touches;
            let mut all = 1e-300;
            for (expected, row) in expected.iter_mut().zip(&rows) {
                *expected = *expected * fewer + row.per_key[place];
                all += trust(row.observed) * *expected;
            }
            let keys = observed / all;
            let deviances = expected.iter().zip(&rows);
            let deviances = deviances.map(|(count, row)| deviance(row.observed, count * keys));
            laws.extend((place + 4 < lasting).then(|| Law {
                exponent,
                slowest: class.touches,
                keys,
                deviance: deviances.sum(),
            }));
        }
    }
    let best = laws
        .iter()
        .map(|law| law.deviance)
        .fold(f64::INFINITY, f64::min);
    // The worse the best law fits, the less its lead means.
    let tolerance = 4.0 * (best / rows.len() as f64).max(1.0);
    let weighted = laws
        .into_iter()
        .map(|law| (law, ((best - law.deviance) / tolerance).exp()));
    weighted.filter(|(_, weight)| *weight > 1e-6).collect()
}

fn draw(laws: &[(Law, f64)], random: &mut Random) -> Option<Law> {
    let mut left = random.random::<f64>() * laws.iter().map(|(_, weight)| weight).sum::<f64>();
    let drawn = laws.iter().find(|(_, weight)| {
        left -= weight;
        left <= 0.0
    });
    drawn.or(laws.last()).map(|(law, _)| *law)
}

/// The keys of a law, and for each lifetime a small random share of keys that die.
fn catalogue(law: Law, classes: &[Rates], visible: &[f64], random: &mut Random) -> Vec<f64> {
    let mut keys: Vec<f64> = classes
        .iter()
        .map(|class| law.keys_with(class.touches))
        .collect();

    // A fit multiplies numbers, so it could hardly raise one that begins near 0.
    let least = 1e-4 * dot(&keys, visible) / classes.len() as f64;
    for (keys, visible) in keys
        .iter_mut()
        .zip(visible)
        .filter(|(keys, _)| **keys > 0.0)
    {
        *keys += least / visible;
    }
    let (mut first, mut lasting) = (0, 0.0);
    for group in classes.chunk_by(|a, b| a.deaths == b.deaths) {
        let places = first..first + group.len();
        let (keys, visible) = (&mut keys[places.clone()], &visible[places]);
        if first == 0 {
            lasting = dot(keys, visible);
        } else {
            for (keys, class) in keys.iter_mut().zip(group) {
                *keys = (*keys + 1e-100) * class.touches / (class.touches + class.deaths);
            }
            let share = 10_f64.powf(random.random_range(-4.0..-1.0));
            let factor = share * lasting / dot(keys, visible);
            keys.iter_mut().for_each(|keys| *keys *= factor);
        }
        first += group.len();
    }
    keys
}

/// Random keys for which all classes add about equally much to the counts.
fn sessions(visible: &[f64], observed: f64, random: &mut Random) -> Vec<f64> {
    let shares = visible
        .iter()
        .map(|_| (2.0 * random.sample::<f64, _>(StandardNormal)).exp());
    let shares: Vec<f64> = shares.collect();
    let factor = observed / shares.iter().sum::<f64>();
    let keys = shares.iter().zip(visible);
    keys.map(|(share, visible)| factor * share / visible)
        .collect()
}

/// Sums up what the rows have observed, each weighted by the trust in it.
fn trusted_sum<'a>(rows: impl IntoIterator<Item = &'a Row>) -> f64 {
    let observed = rows.into_iter().map(|row| row.observed);
    observed.map(|count| trust(count) * count).sum()
}
