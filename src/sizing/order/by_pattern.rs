//! The keys, memory and misses of each pattern, today and in the sale.

use super::situation::Outcome;
use crate::details::{PatternFigures, PatternResult};
use crate::predict::forecast::Forecast;
use crate::predict::predictor::Predictor;
use cachebench_formulas::key_growth::KeyGrowth;

/// `today` is the forecast for today's traffic.
pub(crate) fn by_pattern(
    predictor: &Predictor,
    today: &Forecast,
    outcome: &Outcome,
) -> Vec<PatternResult> {
    let (scenario, bytes) = (outcome.scenario(), outcome.order.cache_bytes as f64);
    // The medians of the patterns do not add up to the median of their sums, and the curve may be a mean with a second method.
    let in_sale = Vec::from_iter(
        (0..predictor.fitted.patterns.len())
            .map(|place| figures(predictor, &outcome.forecast, place, bytes, 1.0)),
    );
    let queries: f64 = in_sale.iter().filter_map(|one| one.database_per_s).sum();
    let queries =
        queries + outcome.forecast.other_queries().median() * predictor.fitted.today.burst;
    let correction = if queries > 0.0 {
        outcome.order.database_per_s.value / queries
    } else {
        1.0
    };
    let results = predictor
        .fitted
        .patterns
        .iter()
        .enumerate()
        .map(|(place, pattern)| {
            let ttl_s = scenario.grid(pattern, place).longest_ttl_s();
            let is_held = pattern.options.is_kept || scenario.policy.evicts_nothing();
            PatternResult {
                pattern: pattern.name.clone(),
                growth: scenario.growth(pattern),
                growth_reason: pattern.options.growth_reason.unwrap_or(
                    match pattern.options.growth {
                        KeyGrowth::Unknown => "assumed, because the sources cannot tell",
                        _ => PatternResult::GIVEN,
                    },
                ),
                ttl_s: ttl_s.is_finite().then_some(ttl_s),
                is_never_evicted: outcome.forecast.protected[place]
                    || is_held && bytes >= outcome.sale.least_bytes,
                reaches_database: scenario.queries(pattern, place).per_refill > 0.0,
                today: figures_today(predictor, today, place),
                sale: figures(predictor, &outcome.forecast, place, bytes, correction),
            }
        });
    let mut results: Vec<PatternResult> = results.collect();
    let memory = |one: &PatternResult| one.sale.memory_bytes.unwrap_or(0.0);
    results.sort_by(|a, b| memory(b).total_cmp(&memory(a)));
    results
}

/// What the sources show comes before what the model computes.
fn figures_today(predictor: &Predictor, today: &Forecast, place: usize) -> PatternFigures {
    let (pattern, known) = (
        &predictor.fitted.patterns[place],
        predictor.fitted.check.memory_bytes,
    );
    let mut now = known
        .map(|bytes| figures(predictor, today, place, bytes, 1.0))
        .unwrap_or_default();
    if pattern.keys_today > 0.0 {
        now.keys = Some(pattern.keys_today);
        now.memory_bytes = Some(pattern.keys_today * pattern.bytes_today);
    }
    if predictor.fitted.reading.uses_sample && !predictor.fitted.reading.evicts {
        (now.evicted_per_s, now.lost_per_s) = (Some(0.0), Some(0.0));
    }
    let is_as_recorded = (predictor.fitted.today.busier - 1.0).abs() < 0.01;
    if let Some(missing) = pattern.misses_per_s.filter(|_| is_as_recorded) {
        let (costs, queries) = (pattern.costs, today.scenario.queries(pattern, place));
        let misses = costs.misses * missing + costs.absent_per_s;
        (now.misses_per_s, now.hit_ratio) = (Some(misses), hit_ratio(misses, pattern.reads_per_s));
        if pattern.population.grid.usage.stale_s.is_infinite() {
            now.database_per_s = Some(
                predictor.fitted.today.burst
                    * (queries.per_refill * missing + queries.others_per_s),
            );
        }
    }
    now
}

fn hit_ratio(misses: f64, reads: Option<f64>) -> Option<f64> {
    reads
        .filter(|reads| *reads > 0.0)
        .map(|reads| (1.0 - misses / reads).max(0.0))
}

/// The misses and the queries are multiplied by `correction`.
fn figures(
    predictor: &Predictor,
    forecast: &Forecast,
    place: usize,
    bytes: f64,
    correction: f64,
) -> PatternFigures {
    let pattern = &predictor.fitted.patterns[place];
    let factor = predictor.factor(&forecast.scenario, pattern.options.constant_share);
    let median = |value| Some(forecast.median(place, bytes, value));
    let keys = median(|row| &row.keys);
    let misses_per_s = median(|row| &row.misses_per_s).map(|misses| misses * correction);
    let reads = pattern
        .reads_per_s
        .zip(median(|row| &row.more_own_reads_per_s))
        .map(|(reads, more)| reads * factor + more);
    PatternFigures {
        keys,
        memory_bytes: median(|row| &row.bytes).map(|bytes| bytes + forecast.appended_bytes[place]),
        evicted_per_s: median(|row| &row.evicted_per_s),
        lost_per_s: median(|row| &row.lost_per_s),
        misses_per_s,
        hit_ratio: misses_per_s.and_then(|misses| hit_ratio(misses, reads)),
        database_per_s: median(|row| &row.database_per_s)
            .map(|load| load * correction * predictor.fitted.today.burst),
    }
}
