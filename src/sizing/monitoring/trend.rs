//! Says from the days of a history whether the memory levels off or leaks, and whether the traffic grows.

use schemars::JsonSchema;
use serde::Serialize;

use super::series::{Metric, median};
use super::{History, reads, value};
use cachebench_formulas::day::DAY_S;

/// A week has each weekday once, so that a busy weekend does not look like growth.
const WEEK_DAYS: usize = 7;
/// In simulated shops, a trend of fewer weeks predicted the busiest hour worse than the last week alone.
pub const TRAFFIC_WEEKS_MIN: usize = 9;
/// The memory rises steadily if it is higher on the later one in this share of the compared pairs of days.
const RISING_MIN: f64 = 0.85;
/// Memory that grows by less than this share in a week is level.
const WEEKLY_GROWTH_MIN: f64 = 0.02;
/// Above this share of `maxmemory`, a server is full.
const FULL: f64 = 0.98;

/// What the memory does from day to day.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemoryTrend {
    /// There is less than a week between any two restarts.
    #[default]
    TooShort,
    /// It is at `maxmemory` on most days, which hides what it would do.
    Full,
    /// It does not rise steadily, or has stopped doing so.
    LevelsOff,
    /// It rises steadily, but no faster than the reads.
    FollowsTraffic,
    /// It rises steadily, and faster than the reads.
    Leaks,
}

/// How a cache changes over the days.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Trend {
    /// What the memory does.
    pub memory: MemoryTrend,
    /// The daily growth of the used memory; absent unless it rises steadily.
    pub bytes_per_day: Option<f64>,
    /// The days from the end of the series until it reaches `maxmemory` at that pace; absent without growth or without a limit.
    pub full_in_days: Option<f64>,
    /// The growth of the reads from one week to the next, such as 0.02; absent with fewer than nine weeks.
    pub weekly_traffic_growth: Option<f64>,
}

/// The slopes between all pairs of successive `values`.
fn slopes(values: &[f64]) -> impl Iterator<Item = f64> + Clone {
    let pairs = (0..values.len()).flat_map(|later| (0..later).map(move |earlier| (earlier, later)));
    pairs.map(|(earlier, later)| (values[later] - values[earlier]) / (later - earlier) as f64)
}

/// Returns the first of the `days` of a steady rise, and its pace. A new leak shows only in the last week, and a slow one only in all days.
fn rise(days: &[f64]) -> Option<(usize, f64)> {
    let first = days.len().saturating_sub(WEEK_DAYS + 1);
    let of_week = days[first..].windows(2).map(|pair| pair[1] - pair[0]);
    let recent_per_day = median(slopes(&days[days.len() * 2 / 3 - 1..]));
    let candidates = [
        (first, Vec::from_iter(of_week)),
        (0, slopes(days).collect()),
    ];
    candidates.into_iter().find_map(|(first, slopes)| {
        let rising =
            slopes.iter().filter(|slope| **slope > 0.0).count() as f64 / slopes.len() as f64;
        let per_day = median(slopes.into_iter());
        let is_large = per_day * WEEK_DAYS as f64 > WEEKLY_GROWTH_MIN * days[days.len() - 1];
        // A cache that fills slows down.
        let lasts = recent_per_day.max(days[days.len() - 1] - days[days.len() - 2]) > per_day / 2.0;
        (rising >= RISING_MIN && is_large && lasts).then_some((first, per_day))
    })
}

impl History {
    /// Divides `steps` into windows of `days`, counted from the end, and returns the median of `figure` in each, the oldest first.
    fn medians(&self, steps: &[usize], days: usize, figure: impl Fn(usize) -> f64) -> Vec<f64> {
        let width = self.steps_in(days as f64 * DAY_S);
        // An export of a week may lack its first minutes.
        let whole = steps
            .rchunks(width)
            .filter(|steps| 10 * steps.len() >= 9 * width);
        whole
            .rev()
            .map(|steps| median(steps.iter().map(|step| figure(*step))))
            .collect()
    }

    pub(super) fn trend(&self) -> Trend {
        let all: Vec<usize> = (0..self.steps.count).collect();
        let weeks = self.medians(&all, WEEK_DAYS, |step| reads(&self.columns, step).ln());
        let growth = Some(median(slopes(&weeks)).exp_m1()).filter(|growth| growth.is_finite());
        let mut trend = Trend {
            weekly_traffic_growth: growth.filter(|_| weeks.len() >= TRAFFIC_WEEKS_MIN),
            ..Trend::default()
        };
        // A restart ends a leak, so only the days between two restarts can be compared.
        let bytes = |step| value(&self.columns, Metric::UsedBytes, step);
        let known = |steps: &[usize]| -> (Vec<f64>, Vec<f64>) {
            let days = self.medians(steps, 1, bytes).into_iter();
            let reads = self.medians(steps, 1, |step| reads(&self.columns, step).ln());
            days.zip(reads)
                .filter(|(bytes, _)| bytes.is_finite())
                .unzip()
        };
        let mut stretches = all.split(|step| self.is_cold[*step]).map(known);
        let Some((days, reads)) = stretches.rfind(|(days, _)| days.len() >= WEEK_DAYS) else {
            return trend;
        };
        let limit = self.latest(Metric::LimitBytes).filter(|limit| *limit > 0.0);
        let Some((first, per_day)) = rise(&days) else {
            let is_full = limit.is_some_and(|limit| days[days.len() - 1] >= FULL * limit);
            trend.memory = if is_full {
                MemoryTrend::Full
            } else {
                MemoryTrend::LevelsOff
            };
            return trend;
        };
        let usual = median(days[first..].iter().copied());
        trend.memory = if median(slopes(&reads[first..])) > 0.8 * per_day / usual {
            MemoryTrend::FollowsTraffic
        } else {
            MemoryTrend::Leaks
        };
        let highest = all
            .iter()
            .rev()
            .take(self.steps_in(DAY_S))
            .map(|step| bytes(*step))
            .fold(0.0, f64::max);
        trend.bytes_per_day = Some(per_day);
        trend.full_in_days = limit.map(|limit| ((limit - highest) / per_day).max(0.0));
        trend
    }
}
