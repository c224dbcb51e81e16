//! What today's traffic would get from other sizes and policies: the result of `cachebench simulate` for a capture.
//!
//! All sizes are the `maxmemory` of all masters together.

use std::ops::Range;

use crate::answer::{Curve, CurvePoint, Estimate};
use crate::miss_curve::{combined, least_bytes};
use crate::sample::watch::length::Turnover;
use crate::watch::watched::Watched;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Clone, Default)]
pub struct Outlook {
    /// Today's policy; absent if no source shows it.
    pub policy: Option<String>,
    /// Today's limit; absent without one, or if no source shows it.
    pub maxmemory_bytes: Option<u64>,
    /// The memory that today's server uses.
    pub used_bytes: Option<f64>,
    /// The hit ratio that it has measured, and the reads in that time.
    pub hit_ratio: Option<f64>,
    pub reads: u64,
    pub masters: u64,
    /// The memory that it uses without keys.
    pub empty_bytes: f64,
    /// Whether the curves are for the same traffic and the same memory per key as that hit ratio.
    pub has_measured_traffic: bool,
    /// Whether the curves are for other TTLs than today's.
    pub has_new_ttls: bool,
    /// Present if it evicts, so that only a watch shows what more memory would hold.
    pub turnover: Option<Turnover>,
    pub watch: Option<Observation>,
    /// False if the curves come from a watch alone.
    pub has_model: bool,
    /// The share of the keys' memory that has no TTL, if a volatile policy is in use or compared, and that share matters.
    pub unevictable_share: Option<f64>,
    pub curves: Vec<PolicyCurve>,
    /// Says why no policy can be named as the best, although the curves may suggest one.
    pub unranked: Option<String>,
    /// What must be said first, and what else the user should know.
    pub caveat: Option<String>,
    pub notes: Vec<String>,
}

/// What a watch has observed. Sizes are the `maxmemory` of all masters together.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Observation {
    /// The length of the watch.
    pub seconds: f64,
    /// Smaller sizes come from a model.
    pub smallest_observed_bytes: u64,
    /// Larger sizes are extrapolated; absent if all were observed.
    pub largest_observed_bytes: Option<u64>,
    /// The policies whose difference from today's comes from a model.
    pub unobserved_policies: Vec<String>,
    /// The seconds since the start with the server's hit ratio at that time, which is absent without lookups.
    pub hit_ratios: Vec<(f64, Option<f64>)>,
}

impl Observation {
    pub(super) fn new(
        watched: &Watched,
        sizes: Range<f64>,
        unobserved_policies: Vec<String>,
    ) -> Self {
        let periods = watched.periods.iter();
        Self {
            seconds: watched.seconds,
            smallest_observed_bytes: sizes.start as u64,
            largest_observed_bytes: sizes.end.is_finite().then(|| sizes.end.ceil() as u64),
            unobserved_policies,
            hit_ratios: periods
                .map(|(at_s, lookups)| (*at_s, lookups.hit_ratio()))
                .collect(),
        }
    }

    /// The lowest and the highest of the hit ratios.
    pub fn extremes(&self) -> Option<[f64; 2]> {
        let all = self.hit_ratios.iter().filter_map(|(_, hits)| *hits);
        Some([all.clone().reduce(f64::min)?, all.reduce(f64::max)?])
    }
}

impl Outlook {
    /// The size above which nothing shows whether evicted keys come back.
    pub fn unobserved_above(&self) -> Option<u64> {
        let today = self.turnover.and(self.today_bytes())?;
        self.watch.as_ref().map_or(Some(today), |watch| {
            Some(watch.largest_observed_bytes?.max(today))
        })
    }

    /// The command that would observe a size, unless the sources show it.
    pub fn advised_watch(&self, bytes: f64) -> Option<String> {
        let command = self.turnover?.command(bytes / self.today_bytes()? as f64);
        (bytes > self.unobserved_above()? as f64).then_some(command)
    }

    /// Today's limit, or else the memory in use.
    pub fn today_bytes(&self) -> Option<u64> {
        self.maxmemory_bytes
            .or(self.used_bytes.map(|bytes| bytes as u64))
    }
}

#[derive(Debug, Clone)]
pub struct PolicyCurve {
    pub policy: String,
    pub curve: Curve,
    /// With less memory, the server refuses writes.
    pub least_bytes: f64,
}

impl PolicyCurve {
    /// Returns `None` if a server of this size refuses writes.
    pub fn hit_ratio(&self, bytes: f64) -> Option<Estimate> {
        self.curve
            .hit_ratio(bytes)
            .filter(|_| bytes >= self.least_bytes)
    }

    /// Returns the least memory at which a rising `figure` reaches `goal`.
    pub fn bytes_for(&self, figure: fn(&CurvePoint) -> f64, goal: f64) -> Option<f64> {
        let points = &self.curve.points;
        least_bytes(points, |point| (point.memory_bytes, figure(point)), goal)
    }

    /// Returns the smallest size that has a hit ratio of `goal` by one end of the estimate and refuses no write. It is rounded up to
    /// the three digits with which it is shown.
    pub fn size_for(&self, end: fn(&CurvePoint) -> f64, goal: f64) -> Option<u64> {
        let bytes = self.bytes_for(end, goal)?.max(self.least_bytes) + 1.0;
        let unit = 1024_f64.powf(bytes.log(1024.0).floor());
        let step = unit * 10_f64.powf((bytes / unit).log10().floor() - 2.0);
        Some(((bytes / step).ceil() * step).ceil() as u64)
    }
}

impl Curve {
    /// Returns the hit ratio at a size of memory in bytes. Sizes above the curve's last point have the hit ratio of this
    /// point, since all keys fit; sizes below the first point have none.
    pub fn hit_ratio(&self, memory_bytes: f64) -> Option<Estimate> {
        let next = self
            .points
            .partition_point(|point| point.memory_bytes < memory_bytes);
        let Some(right) = self.points.get(next) else {
            return self.points.last().map(|point| point.hit_ratio);
        };
        if right.memory_bytes == memory_bytes {
            return Some(right.hit_ratio);
        }
        let left = self.points.get(next.checked_sub(1)?)?;
        let share = (memory_bytes - left.memory_bytes) / (right.memory_bytes - left.memory_bytes);
        let between = |left: f64, right: f64| left + share * (right - left);
        Some(combined(left.hit_ratio, right.hit_ratio, between))
    }
}
