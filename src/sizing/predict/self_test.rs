//! Tests the method on the user's own trace: predicts today's hit ratios from a random part of today's requests.

use super::predictor::Predictor;
use crate::answer::SelfTestPoint;
use crate::fit::evidence::{Given, PatternOptions, Sources};
use crate::fit::fitted::Fitted;
use crate::log::bursts::Peaks;
use crate::log::footprint_curve::misses_with;
use crate::popularity::scattered;
use cachebench_formulas::key_growth::KeyGrowth;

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
    let actual = fitted.footprints(log, sources).curve(1.0, KeyGrowth::Same);
    let all_bytes = actual.iter().rfind(|point| point.is_seen)?.bytes;
    let points = TESTED_SIZES.iter().filter_map(|share| {
        let memory_bytes = share * all_bytes;
        Some(SelfTestPoint {
            memory_bytes,
            predicted: 1.0 - predicted.at(memory_bytes).misses.value,
            actual: (1.0 - misses_with(&actual, memory_bytes)? / log.per_s(log.reads())).max(0.0),
        })
    });
    Some(points.collect())
}
