//! The keys, memory and misses of each pattern, today and in the sale.

use super::details::{PatternFigures, PatternResult};
use super::fitted::Fitted;
use super::forecast::Forecast;
use super::situation::Outcome;

/// `today` is the forecast for today's traffic.
pub(super) fn by_pattern(
    fitted: &Fitted,
    today: &Forecast,
    outcome: &Outcome,
) -> Vec<PatternResult> {
    let (scenario, bytes) = (outcome.scenario(), outcome.order.cache_bytes as f64);
    // The medians of the patterns do not add up to the median of their sums, and the curve may be a mean with a second method.
    let misses = |place| {
        outcome
            .forecast
            .of_pattern(place, bytes, |row| &row.misses_per_s)
            .median()
    };
    let other = fitted.other_misses.median() * scenario.factor * fitted.today.busier;
    let predicted = (1.0 - outcome.order.hit_ratio.value) * outcome.forecast.reads_per_s;
    let correction =
        predicted / ((0..fitted.patterns.len()).map(misses).sum::<f64>() + other).max(1e-12);
    let results = fitted.patterns.iter().enumerate().map(|(place, pattern)| {
        let with_misses = |figures: PatternFigures, misses_per_s: Option<f64>, factor: f64| {
            let reads_per_s = pattern
                .reads_per_s
                .filter(|reads| *reads > 0.0)
                .map(|reads| reads * factor * fitted.today.busier);
            PatternFigures {
                hit_ratio: misses_per_s
                    .zip(reads_per_s)
                    .map(|(misses, reads)| (1.0 - misses / reads).max(0.0)),
                database_per_s: misses_per_s.map(|misses| {
                    if scenario.reach_database[place] {
                        misses
                    } else {
                        0.0
                    }
                }),
                misses_per_s,
                ..figures
            }
        };
        let (now, misses_today) = figures_today(fitted, today, place);
        let ttl_s = scenario.grid(pattern, place).longest_ttl_s();
        let is_held = pattern.options.is_kept || scenario.policy.evicts_nothing();
        PatternResult {
            pattern: pattern.name.clone(),
            growth: scenario.growth(pattern),
            ttl_s: ttl_s.is_finite().then_some(ttl_s),
            is_never_evicted: outcome.forecast.protected[place]
                || is_held && bytes >= outcome.sale.least_bytes,
            reaches_database: scenario.reach_database[place],
            today: with_misses(now, misses_today, 1.0),
            sale: with_misses(
                figures(&outcome.forecast, place, bytes),
                Some(misses(place) * correction),
                scenario.factor,
            ),
        }
    });
    let mut results: Vec<PatternResult> = results.collect();
    let memory = |one: &PatternResult| one.sale.memory_bytes.unwrap_or(0.0);
    results.sort_by(|a, b| memory(b).total_cmp(&memory(a)));
    results
}

/// Returns the figures of a pattern with its misses per second. What the sources show comes before what the model computes.
fn figures_today(fitted: &Fitted, today: &Forecast, place: usize) -> (PatternFigures, Option<f64>) {
    let (pattern, known) = (&fitted.patterns[place], fitted.check.memory_bytes);
    let mut now = known
        .map(|bytes| figures(today, place, bytes))
        .unwrap_or_default();
    if pattern.keys_today > 0.0 {
        now.keys = Some(pattern.keys_today);
        now.memory_bytes = Some(pattern.keys_today * pattern.bytes_today);
    }
    if fitted.reading.uses_sample && !fitted.reading.evicts {
        (now.evicted_per_s, now.lost_per_s) = (Some(0.0), Some(0.0));
    }
    let computed = known.map(|bytes| {
        today
            .of_pattern(place, bytes, |row| &row.misses_per_s)
            .median()
    });
    let is_as_recorded = (fitted.today.busier - 1.0).abs() < 0.01;
    (
        now,
        pattern.misses_per_s.filter(|_| is_as_recorded).or(computed),
    )
}

fn figures(forecast: &Forecast, place: usize, bytes: f64) -> PatternFigures {
    let median = |value| Some(forecast.of_pattern(place, bytes, value).median());
    let keys = median(|row| &row.keys);
    PatternFigures {
        keys,
        memory_bytes: median(|row| &row.bytes).map(|bytes| bytes + forecast.appended_bytes[place]),
        evicted_per_s: median(|row| &row.evicted_per_s),
        lost_per_s: median(|row| &row.lost_per_s),
        ..PatternFigures::default()
    }
}
