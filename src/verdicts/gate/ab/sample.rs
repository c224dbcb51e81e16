//! What an A/B test measures of each server in one pair of measurements.

use hdrhistogram::Histogram;
use schemars::JsonSchema;
use serde::Serialize;

use super::metric::AbMetric;

/// Lower hit ratios are raised to this value before two servers are compared, because a ratio to zero is undefined.
pub(super) const HIT_RATIO_MIN: f64 = 1e-4;

/// The speed, the memory and the replies of one server over a short period.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, JsonSchema)]
pub struct Figures {
    /// Replies per second during the time slices in which this server got load.
    pub throughput: f64,
    /// Mean latency in seconds.
    pub mean_s: f64,
    /// Median latency in seconds.
    pub p50_s: f64,
    /// 99th percentile of latency in seconds.
    pub p99_s: f64,
    /// Memory used by the server at the end of the period in bytes, if the server reports it. With an external server, what a
    /// server held beyond its startup memory before the test is subtracted.
    pub used_memory_bytes: Option<u64>,
    /// Share of reads that found their key; absent if nothing was read.
    pub hit_ratio: Option<f64>,
    /// Number of replies that the server sent in this period.
    pub requests: u64,
    /// Number of error replies.
    pub errors: u64,
    /// Number of values that differ from what was written, if the workload verifies values.
    pub damaged_values: u64,
}

/// The measurements of one server over a short period, in which all servers of the A/B test are measured.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[schemars(rename = "AbSample")]
pub struct Sample {
    #[serde(flatten)]
    pub figures: Figures,
    /// Number of hits and misses.
    pub(crate) reads: u64,
    /// CPU time of the server in seconds, if it is known.
    pub(crate) cpu_s: Option<f64>,
    /// The longest time in seconds without any reply.
    pub(crate) stall_s: Option<f64>,
    #[serde(skip)]
    pub(crate) latencies: Latencies,
    /// Resident memory of the server in bytes at the end of the period; absent if it is not compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) resident_bytes: Option<u64>,
    /// The measurements of each operation of a mix, by its name. Their `cpu_s` is the time in `INFO commandstats`.
    #[serde(skip)]
    pub(crate) commands: Vec<(String, Self)>,
}

/// The measurements of all servers over the same short period, in which they got the same requests.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Samples {
    /// The measurements of the baseline.
    pub baseline: Sample,
    /// The measurements of a second instance of the baseline; absent if the baseline is an external server.
    pub again: Option<Sample>,
    /// The measurements of the candidate.
    pub candidate: Sample,
}

/// Each latency in nanoseconds that occurred, in ascending order, with the number of requests that took at most that long. It
/// needs a fraction of a histogram's memory, and gives ranks without a scan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Latencies(Vec<(u64, u64)>);

impl Latencies {
    pub fn of(histogram: &Histogram<u64>) -> Self {
        let mut so_far = 0;
        let steps = histogram.iter_recorded().map(|step| {
            so_far += step.count_at_value();
            (step.value_iterated_to(), so_far)
        });
        Self(steps.collect())
    }

    pub(super) fn count(&self) -> u64 {
        self.0.last().map_or(0, |(_, count)| *count)
    }

    pub(super) fn max_ns(&self) -> u64 {
        self.0.last().map_or(0, |(latency_ns, _)| *latency_ns)
    }

    pub(super) fn count_up_to(&self, limit_ns: u64) -> u64 {
        let above = self.0.partition_point(|(one_ns, _)| *one_ns <= limit_ns);
        let last = above.checked_sub(1).and_then(|last| self.0.get(last));
        last.map_or(0, |(_, count)| *count)
    }
}

impl Sample {
    /// The metric as a numerator and a denominator. Their sums over several samples give the metric of all these together, apart
    /// from percentiles and the longest stall.
    pub(super) fn fraction(&self, metric: AbMetric) -> Option<(f64, f64)> {
        let figures = &self.figures;
        let requests = figures.requests.max(1) as f64;
        let per_request = |value: f64| (value * requests, requests);
        let fraction = match metric {
            AbMetric::HitRatio => {
                let (ratio, reads) = (figures.hit_ratio?.max(HIT_RATIO_MIN), self.reads as f64);
                (ratio * reads, reads)
            }
            AbMetric::Throughput => (requests, requests / figures.throughput),
            AbMetric::Mean => per_request(figures.mean_s),
            AbMetric::P50 => per_request(figures.p50_s),
            AbMetric::P99 => per_request(figures.p99_s),
            AbMetric::Stall => (self.stall_s?, 1.0),
            AbMetric::CpuPerRequest => (self.cpu_s?, requests),
            AbMetric::Memory => (figures.used_memory_bytes? as f64, 1.0),
            AbMetric::ResidentMemory => (self.resident_bytes? as f64, 1.0),
        };
        (fraction.0.is_finite() && fraction.1.is_finite()).then_some(fraction)
    }
}

impl Sample {
    pub fn measured(
        figures: Figures,
        reads: u64,
        cpu_s: Option<f64>,
        stall_s: f64,
        latencies: Latencies,
    ) -> Self {
        Self {
            figures,
            reads,
            cpu_s,
            stall_s: Some(stall_s),
            latencies,
            ..figures.into()
        }
    }

    /// The share of a core that the server has used while it had the load.
    pub fn busy_share(&self) -> Option<f64> {
        Some(self.cpu_s? * self.figures.throughput / self.figures.requests.max(1) as f64)
    }

    pub fn with_details(
        self,
        resident_bytes: Option<u64>,
        commands: Vec<(String, Sample)>,
    ) -> Self {
        Self {
            resident_bytes,
            commands,
            ..self
        }
    }

    /// The metric of this server divided by that of `other`. `None` if either is missing or 0.
    pub fn ratio(&self, metric: AbMetric, other: &Self) -> Option<f64> {
        let value = |one: &Self| one.fraction(metric).map(|(sum, count)| sum / count);
        let ratio = value(self)? / value(other)?;
        (ratio.is_finite() && ratio > 0.0).then_some(ratio)
    }
}

impl From<Figures> for Sample {
    /// Every request counts as a read, because the figures do not say how many were.
    fn from(figures: Figures) -> Self {
        Self {
            figures,
            reads: figures.requests.max(1),
            cpu_s: None,
            stall_s: None,
            latencies: Latencies::default(),
            resident_bytes: None,
            commands: Vec::new(),
        }
    }
}
