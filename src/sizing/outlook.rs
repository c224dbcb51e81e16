//! What today's traffic would get from other sizes and policies: the result of `cachebench simulate` for a capture.
//!
//! All sizes are the `maxmemory` of all masters together.

use super::answer::{Curve, CurvePoint, Estimate};
use super::miss_curve::least_bytes;

#[derive(Debug, Clone)]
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
    /// Whether it evicts, so that nothing shows what more memory would hold.
    pub evicts: bool,
    pub curves: Vec<PolicyCurve>,
    /// What must be said first, and what else the user should know.
    pub caveat: Option<String>,
    pub notes: Vec<String>,
}

impl Outlook {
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

#[easy_ext::ext(CurveExt)]
pub impl Curve {
    /// Returns the hit ratio at a size of memory in bytes. Sizes above the curve's last point have the hit ratio of this
    /// point, since all keys fit; sizes below the first point have none.
    fn hit_ratio(&self, memory_bytes: f64) -> Option<Estimate> {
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
        let between = |get: fn(&Estimate) -> f64| {
            let (left, right) = (get(&left.hit_ratio), get(&right.hit_ratio));
            left + share * (right - left)
        };
        Some(Estimate {
            value: between(|one| one.value),
            low: between(|one| one.low),
            high: between(|one| one.high),
        })
    }
}
