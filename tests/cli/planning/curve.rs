//! Reads the curves in the JSON output of `cachebench plan`.

use serde_json::Value;

fn points(curve: &Value, end: &str) -> Vec<(f64, f64)> {
    let point = |point: &Value| {
        (
            point["keys"].as_f64().unwrap(),
            point["hit_ratio"][end].as_f64().unwrap(),
        )
    };
    curve["points"]
        .as_array()
        .unwrap()
        .iter()
        .map(point)
        .collect()
}

fn interpolate(points: &[(f64, f64)], x: f64) -> Option<f64> {
    let next = points.iter().position(|point| point.0 >= x)?;
    let (from, to) = (points[next - 1], points[next]);
    Some(from.1 + (to.1 - from.1) * (x - from.0) / (to.0 - from.0))
}

/// Returns the `value`, or the `low` or `high` end of its interval, with room for this number of keys.
pub(super) fn hit_ratio(curve: &Value, keys: f64, end: &str) -> f64 {
    let points = points(curve, end);
    interpolate(&points, keys).unwrap_or(points[points.len() - 1].1)
}

/// Returns the number of keys that a hit ratio needs, which is infinite if the curve does not reach it.
pub(super) fn keys_for(curve: &Value, hit_ratio: f64) -> f64 {
    let points: Vec<_> = points(curve, "value")
        .into_iter()
        .map(|(keys, hits)| (hits, keys))
        .collect();
    interpolate(&points, hit_ratio).unwrap_or(f64::INFINITY)
}
