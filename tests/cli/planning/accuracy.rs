//! Measures the errors of `cachebench plan` on random shops, for docs/methods.md.

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use rand_distr::StandardNormal;

use super::shop::Shop;
use super::{curve, growth, place_with, plan};

/// The seeds of shops that had no part in the tuning.
const SHOPS: std::ops::Range<u64> = 5000..5200;
/// The sources, each with the highest allowed mean error of the hit ratio.
const SOURCES: [(&str, f64); 3] = [
    ("keys.json today.monitor", 0.01),
    ("today.monitor", 0.01),
    ("keys.json", 0.025),
];

fn random_shop(random: &mut Random) -> Shop {
    let mut between = |low: f64, high: f64| random.random_range(low.ln()..high.ln()).exp();
    let mut shop = Shop::new(
        between(200.0, 1000.0),
        between(1e4, 5e5) as u32,
        between(0.6, 1.2),
    );
    let (knee, tail, spread) = (between(100.0, 5000.0), between(0.6, 1.6), between(1.0, 3.0));
    let (fashion_s, sessions) = (between(200.0, 2000.0), between(0.01, 0.1));
    let (law, at_knee) = (random.random_range(0..3), shop.weights[knee as usize]);
    for (rank, weight) in shop.weights.iter_mut().enumerate() {
        match law {
            0 if rank as f64 > knee => *weight = at_knee * (rank as f64 / knee).powf(-tail),
            1 => *weight = (spread * random.sample::<f64, _>(StandardNormal)).exp(),
            _ => {}
        }
    }
    Shop {
        ttl_s: [30.0, 60.0, 120.0, 240.0][random.random_range(0..4)],
        deletes: if random.random_bool(0.3) { 0.02 } else { 0.0 },
        writes: if random.random_bool(0.3) { 0.05 } else { 0.0 },
        fashion_s: if random.random_bool(0.3) {
            fashion_s
        } else {
            shop.fashion_s
        },
        sessions_per_s: if random.random_bool(0.5) {
            sessions * shop.pages_per_s
        } else {
            0.0
        },
        ..shop
    }
}

/// For one source: the errors of the hit ratios, whether their intervals held, and the errors of the needed memory.
#[derive(Default)]
struct Errors {
    hit_ratios: Vec<f64>,
    inside: Vec<f64>,
    memory: Vec<f64>,
}

fn measure(seed: u64, errors: &mut [Errors; 3]) {
    let mut random = Random::seed_from_u64(seed);
    let shop = random_shop(&mut random);
    let (factor, seconds) = (
        [2.0, 3.0, 4.0, 6.0][random.random_range(0..4)],
        4.0 * shop.ttl_s + 100.0,
    );
    let today = shop.traffic(1.0, seconds + 100.0);
    let all = today.served(f64::INFINITY, 60.0).stored.len() as f64;
    let room = if random.random_bool(0.5) {
        (all * random.random_range(0.2..0.6)).floor()
    } else {
        f64::INFINITY
    };
    let place = place_with(&today.recorded(room, 60.0), 6000);
    let sale = shop.traffic(factor, seconds);
    let sizes = [room.min(all), 2.0 * room.min(all), f64::INFINITY];
    let truths = sizes.map(|room| sale.served(room, 2.0 * shop.ttl_s).hit_ratio());
    for ((files, _), errors) in SOURCES.iter().zip(errors) {
        let answer = plan(
            &place,
            &format!("{files} --traffic {factor}x {}", growth(&shop)),
        );
        for (size, truth) in sizes.iter().zip(truths) {
            let [value, low, high] =
                ["value", "low", "high"].map(|end| curve::hit_ratio(&answer["sale"], *size, end));
            errors.hit_ratios.push((value - truth).abs());
            errors.inside.push(f64::from((low..=high).contains(&truth)));
        }
        // Where the curve is flat, a hit ratio says little about the memory.
        let judged = usize::from(1.0 - truths[1] > 1.15 * (1.0 - truths[2]));
        let needed = curve::keys_for(&answer["sale"], truths[judged]);
        errors
            .memory
            .push((needed / sizes[judged] - 1.0).abs().min(1.0));
    }
}

#[test]
#[ignore = "a measurement that takes minutes"]
fn random_shops_are_predicted() {
    let mut errors: [Errors; 3] = Default::default();
    SHOPS.for_each(|seed| measure(seed, &mut errors));
    let mean = |values: &[f64]| values.iter().sum::<f64>() / values.len() as f64;
    let figures = errors
        .each_ref()
        .map(|one| [mean(&one.hit_ratios), mean(&one.memory), mean(&one.inside)]);
    for ((files, _), [hit_ratio, memory, inside]) in SOURCES
        .iter()
        .zip(figures.map(|all| all.map(|share| 100.0 * share)))
    {
        println!(
            "{files}: hit ratio {hit_ratio:.1} points, memory {memory:.1}%, inside the interval {inside:.0}%"
        );
    }
    for ((files, highest), [hit_ratio, memory, inside]) in SOURCES.iter().zip(figures) {
        assert!(
            hit_ratio <= *highest && memory <= 0.1 && inside >= 0.85,
            "{files}"
        );
    }
}
