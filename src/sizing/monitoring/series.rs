//! The series of a monitoring system, whatever their file, and their values in equal steps of time.

use std::collections::BTreeMap;

use cachebench_formulas::day::HOUR_S;
use cachebench_formulas::members::{quantile, sorted};

/// Series that last for so long keep one point per minute, because only their hours matter.
const THINNED_FROM_S: f64 = 6.0 * HOUR_S;
/// A pause of more than this number of usual steps is a gap.
const GAP_STEPS: f64 = 3.0;

/// Those up to `Expired` count events, and the others describe a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Metric {
    Commands,
    Hits,
    Misses,
    Evicted,
    Expired,
    Keys,
    UsedBytes,
    PeakBytes,
    LimitBytes,
    /// The mean remaining TTL in seconds.
    TtlLeft,
    /// 1 for a master, and 0 for a replica.
    IsMaster,
}

/// What the value of a point means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The events since the server started.
    Counter,
    /// The events per second since the previous point.
    Rate,
    /// The state at that time.
    Gauge,
}

/// What identifies a series.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    pub node: String,
    pub metric: Metric,
    /// Tells apart several series that add up to the metric, such as the keys of each database.
    pub part: String,
    pub kind: Kind,
}

/// How the times of the points are to be shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Clock {
    #[default]
    Utc,
    /// The file has no time zone.
    Local,
    /// Only the differences between times are known.
    Unknown,
}

/// Seconds since the Unix epoch, and a value.
pub type Point = (f64, f64);

/// The series of all files.
#[derive(Debug, Clone, Default)]
pub struct AllSeries {
    pub(super) points: BTreeMap<Name, Vec<Point>>,
    pub clock: Clock,
    /// The times of restarts that no series shows.
    pub restarts_s: Vec<f64>,
}

impl AllSeries {
    /// Adds points in any order. Those without a usable value are left out.
    pub fn add(&mut self, name: Name, mut points: Vec<Point>) {
        points.retain(|(at_s, value)| at_s.is_finite() && (0.0..1e18).contains(value));
        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        if length_s(&points) > THINNED_FROM_S {
            let minutes = points.chunk_by(|a, b| (a.0 / 60.0) as i64 == (b.0 / 60.0) as i64);
            points = minutes.map(|minute| joined(minute, name.kind)).collect();
        }
        self.points.entry(name).or_default().extend(points);
    }

    /// The number of points that are kept.
    pub fn count(&self) -> usize {
        self.points.values().map(Vec::len).sum()
    }

    pub fn has(&self, metric: Metric) -> bool {
        self.of(metric).next().is_some()
    }

    /// Sorts the points of each series, and leaves out those that overlapping files repeat. Returns a node whose hits contradict
    /// each other.
    pub fn finish(&mut self) -> Option<String> {
        let mut contradicted = None;
        for (name, points) in &mut self.points {
            points.sort_by(|a, b| a.0.total_cmp(&b.0));
            let differ = |pair: &&[Point]| pair[0].0 == pair[1].0 && pair[0].1 != pair[1].1;
            // At the ends of a file, a minute may lack some of its points.
            if name.metric == Metric::Hits && points.windows(2).filter(differ).count() > 10 {
                contradicted = Some(name.node.clone());
            }
            points.dedup_by_key(|(at_s, _)| *at_s);
        }
        self.points.retain(|_, points| points.len() > 1);
        contradicted
    }

    pub(super) fn of(&self, metric: Metric) -> impl Iterator<Item = (&Name, &Vec<Point>)> {
        self.points
            .iter()
            .filter(move |(name, _)| name.metric == metric)
    }
}

fn length_s(points: &[Point]) -> f64 {
    points
        .last()
        .zip(points.first())
        .map_or(0.0, |(last, first)| last.0 - first.0)
}

/// One point in the place of several successive ones.
fn joined(points: &[Point], kind: Kind) -> Point {
    let values = points.iter().map(|(_, value)| *value);
    let (at_s, last) = points[points.len() - 1];
    match kind {
        Kind::Counter => (at_s, last),
        Kind::Rate => (at_s, values.sum::<f64>() / points.len() as f64),
        Kind::Gauge => (at_s, values.fold(0.0, f64::max)),
    }
}

/// The median of the numbers among `values`, or NaN if there is none.
pub(super) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let numbers = sorted(values.filter(|value| !value.is_nan()));
    if numbers.is_empty() {
        f64::NAN
    } else {
        quantile(&numbers, 0.5)
    }
}

/// The usual time between two points.
pub(super) fn usual_step_s(points: &[Point]) -> f64 {
    let pairs = points.windows(2).take(1000);
    let steps = sorted(pairs.map(|pair| pair[1].0 - pair[0].0));
    steps[(steps.len() - 1) / 2]
}

/// The seconds for which a series has no points.
pub(super) fn gaps_s(points: &[Point]) -> f64 {
    let longest_s = GAP_STEPS * usual_step_s(points);
    let pauses = points.windows(2).map(|pair| pair[1].0 - pair[0].0);
    pauses.filter(|pause_s| *pause_s > longest_s).sum()
}

/// Equal steps of time.
#[derive(Debug, Clone, Copy, Default)]
pub struct Steps {
    pub from_s: f64,
    pub step_s: f64,
    pub(super) count: usize,
}

impl Steps {
    pub(super) fn start_s(&self, step: usize) -> f64 {
        self.from_s + step as f64 * self.step_s
    }

    /// Returns for each step the mean rate, or the highest value of a gauge. It is NaN where the series has nothing.
    pub(super) fn values(&self, name: &Name, points: &[Point]) -> Vec<f64> {
        let mut sums = vec![[0.0_f64; 2]; self.count];
        let longest_s = GAP_STEPS * usual_step_s(points);
        for pair in points.windows(2) {
            let [(mut from_s, before), (to_s, after)] = [pair[0], pair[1]];
            if name.metric == Metric::UsedBytes {
                // A gap must not look like level memory.
                from_s = from_s.max(to_s - longest_s);
            }
            let value = match name.kind {
                // A counter that has fallen has begun again at 0.
                Kind::Counter => (after - before * f64::from(before <= after)) / (to_s - from_s),
                Kind::Rate if to_s - from_s > longest_s => continue,
                Kind::Gauge if name.metric == Metric::UsedBytes => before.max(after),
                Kind::Rate | Kind::Gauge => after,
            };
            let [first, end] = [from_s, to_s].map(|at_s| (at_s - self.from_s) / self.step_s);
            let covered = sums.iter_mut().enumerate().take(end.ceil() as usize);
            for (step, sums) in covered.skip(first as usize) {
                let share = end.min(step as f64 + 1.0) - first.max(step as f64);
                let [sum, covered] = *sums;
                *sums = match name.kind {
                    // Both servers of a failover would be masters in its step.
                    Kind::Gauge if name.metric == Metric::IsMaster => [value, 1.0],
                    Kind::Gauge => [sum.max(value), 1.0],
                    Kind::Counter | Kind::Rate => [sum + share * value, covered + share],
                };
            }
        }
        sums.into_iter()
            .map(|[sum, covered]| sum / covered)
            .collect()
    }
}
