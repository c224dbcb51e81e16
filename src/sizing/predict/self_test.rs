//! Tests the method on the user's own trace: predicts today's hit ratios from a random part of today's requests.

use super::predictor::Predictor;
use crate::answer::SelfTestPoint;
use crate::fit::evidence::{Given, PatternOptions, Sources};
use crate::fit::fitted::Fitted;
use crate::log::Log;
use crate::log::bursts::Peaks;
use crate::popularity::scattered;
use crate::scaled_traffic::{ScaledTraffic, Touch};

/// The sizes of the caches whose hit ratios are predicted, as shares of the memory of all keys.
const TESTED_SIZES: [f64; 7] = [0.01, 0.03, 0.06, 0.1, 0.2, 0.3, 0.5];

/// Returns the predicted hit ratios next to the true ones. These are only known for a trace without TTLs and deletions, and a
/// sample or a workload is checked in other ways.
pub(crate) fn self_test(
    sources: &Sources<'_>,
    fitted: &Fitted,
    traffic_factor: f64,
) -> Option<Vec<SelfTestPoint>> {
    let applies = traffic_factor > 1.0 && fitted.only_evicts() && !fitted.reading.uses_sample;
    let log = sources
        .log
        .filter(|log| applies && !log.is_steady && fitted.today.further_misses_per_s == 0.0)?;
    let mut thinned = log.clone();
    let mut numbers = 0..;
    let limit = u64::MAX as f64 / traffic_factor;
    thinned.touches.retain(|_| {
        numbers
            .next()
            .is_some_and(|number| (scattered(number) as f64) < limit)
    });
    (thinned.is_of_server, thinned.has_rate, thinned.peaks) = (false, true, Peaks::EVEN);
    for pattern in &mut thinned.patterns {
        pattern.habits.lookups /= traffic_factor;
    }
    // Thinning removes some requests of each visitor, not whole visitors. All keys therefore grow like a catalogue.
    let part = Sources {
        log: Some(&thinned),
        capture: None,
        sizes: sources.sized(),
        given: Given {
            unshown: sources.given.unshown.clone(),
            ..Given::default()
        },
        options: &|_| PatternOptions::default(),
        ..sources.clone()
    };
    let part = Predictor::new(&part, 1.0).ok()?;
    let predicted = part.curve(&part.forecast(&part.scenario(traffic_factor)));
    let (traffic, all_bytes) = requests(log, fitted);
    let sampled: f64 = log
        .patterns
        .iter()
        .map(|pattern| pattern.sampled_keys)
        .sum();
    let keys_per_sampled =
        log.patterns.iter().map(|pattern| pattern.keys).sum::<f64>() / sampled / log.coverage;
    let points = TESTED_SIZES.iter().filter_map(|share| {
        let memory_bytes = share * all_bytes * keys_per_sampled;
        Some(SelfTestPoint {
            memory_bytes,
            predicted: 1.0 - predicted.at(memory_bytes).misses.value,
            actual: hit_ratio_once_full(&traffic, (share * all_bytes) as u64, sources)?,
        })
    });
    Some(points.collect())
}

/// The touches of a log, each with the memory of the keys that the log has shown before it, and that of all its keys.
fn requests(log: &Log, fitted: &Fitted) -> (Vec<(Touch, f64)>, f64) {
    let mut key_bytes = [0.0; 256];
    for logged in &log.patterns {
        let own = fitted
            .patterns
            .iter()
            .find(|pattern| pattern.name == logged.name);
        key_bytes[usize::from(logged.place)] = own.map_or(0.0, |own| own.shape.memory_bytes);
    }
    let mut is_seen = vec![false; log.keys.len()];
    let mut seen_bytes = 0.0;
    let touches = log.touches.iter().map(|touch| {
        let bytes = key_bytes[usize::from(log.keys[touch.key as usize].pattern)];
        if !std::mem::replace(&mut is_seen[touch.key as usize], true) {
            seen_bytes += bytes;
        }
        let touch = Touch {
            at_ms: 0,
            key: touch.key,
            bytes: bytes as u32,
            ttl_ms: 0,
            counts_for: touch.is_read.then_some(0),
            deletes: false,
            stores: true,
            renews: false,
        };
        (touch, seen_bytes)
    });
    (touches.collect(), seen_bytes)
}

fn hit_ratio_once_full(
    requests: &[(Touch, f64)],
    cache_bytes: u64,
    sources: &Sources<'_>,
) -> Option<f64> {
    let touches = requests.iter().map(|&(touch, seen_bytes)| Touch {
        counts_for: touch.counts_for.filter(|_| seen_bytes > cache_bytes as f64),
        ..touch
    });
    let traffic = ScaledTraffic {
        touches: touches.collect(),
        patterns: 1,
        cache_bytes,
    };
    let reads = traffic
        .touches
        .iter()
        .filter(|touch| touch.counts_for.is_some())
        .count();
    let misses = *(sources.replay)(&traffic, "lru")?.first()?;
    (reads > 0).then(|| 1.0 - f64::from(misses) / reads as f64)
}
