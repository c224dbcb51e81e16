//! The metrics of the catalogue that an A/B test compares, and how much each may change.

use schemars::JsonSchema;
use serde::Serialize;

use cachebench_model::plan::metric::{Definition, PhaseMeasure, RunMeasure};
use cachebench_workload::tolerance::Allowance;
pub use cachebench_workload::tolerance::Amount;

/// The resident memory of two equal servers differs by the pages that their allocators keep.
const RESIDENT_NOISE_BYTES: f64 = 1024.0 * 1024.0;

/// A metric that an A/B test compares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AbMetric {
    /// Share of reads that found their key.
    HitRatio,
    /// Replies per second.
    Throughput,
    /// Mean latency of the requests.
    Mean,
    /// Median latency of the requests.
    P50,
    /// 99th percentile of the latency.
    P99,
    /// The longest time without any reply, not counting time in which the load generator itself did not run.
    Stall,
    /// CPU time of the server per reply.
    CpuPerRequest,
    /// Memory used by the server.
    Memory,
    /// Resident memory of the server, which includes what `used_memory` does not count.
    ResidentMemory,
}

impl AbMetric {
    /// The row of the catalogue, the name of the gate's check, and the tolerance unless the user gives one.
    fn row(self) -> (Option<PhaseMeasure>, &'static str, Amount) {
        use Amount::{Absolute, Relative};
        use PhaseMeasure::{
            CpuPerRequest, HitRatio, LatencyMax, LatencyMean, LatencyPercentile, Throughput,
        };
        match self {
            Self::HitRatio => (Some(HitRatio), "hit ratio", Relative(0.01)),
            Self::Throughput => (Some(Throughput), "throughput", Relative(0.03)),
            Self::Mean => (Some(LatencyMean), "mean latency", Relative(0.03)),
            Self::P50 => (Some(LatencyPercentile(50.0)), "p50 latency", Relative(0.03)),
            Self::P99 => (Some(LatencyPercentile(99.0)), "p99 latency", Relative(0.15)),
            Self::Stall => (Some(LatencyMax), "longest stall", Absolute(0.01)),
            Self::CpuPerRequest => (Some(CpuPerRequest), "CPU per request", Relative(0.03)),
            Self::Memory => (None, "memory", Relative(0.01)),
            Self::ResidentMemory => (None, "resident memory", Relative(0.1)),
        }
    }

    /// The measure of a phase. Memory is measured for the whole server instead.
    pub(crate) fn measure(self) -> Option<PhaseMeasure> {
        self.row().0
    }

    /// Returns the name of the metric in reports, such as `p99 latency`.
    #[must_use]
    pub fn title(self) -> &'static str {
        self.row().1
    }
}

impl AbMetric {
    /// In the order in which reports show them.
    pub const ALL: [Self; 9] = [
        Self::HitRatio,
        Self::Throughput,
        Self::Mean,
        Self::P50,
        Self::P99,
        Self::Stall,
        Self::CpuPerRequest,
        Self::Memory,
        Self::ResidentMemory,
    ];

    pub fn definition(self) -> Definition {
        match (self, self.measure()) {
            (_, Some(measure)) => measure.definition(),
            (Self::ResidentMemory, None) => RunMeasure::ResidentMemory.definition(),
            (_, None) => RunMeasure::UsedMemory.definition(),
        }
    }

    /// The name in the catalogue, such as `latency.p99`.
    pub fn name(self) -> String {
        let fixed = || self.definition().name.to_owned();
        self.measure().map_or_else(fixed, PhaseMeasure::name)
    }

    /// The name on the command line, such as `p99`.
    pub fn short_name(self) -> String {
        match self {
            Self::Stall => "stall".to_owned(),
            Self::Memory => "memory".to_owned(),
            Self::ResidentMemory => "resident_memory".to_owned(),
            _ => self.name().replace("latency.", ""),
        }
    }

    /// The metric with this short name, or this name in the catalogue.
    pub fn named(name: &str) -> Option<Self> {
        let is_called = |one: &Self| one.short_name() == name || one.name() == name;
        Self::ALL.into_iter().find(is_called)
    }

    pub(crate) fn default_tolerance(self) -> Amount {
        self.row().2
    }

    /// The default tolerance as a share of the baseline.
    pub fn tolerated_share(self) -> f64 {
        self.default_tolerance().share_of(1.0)
    }

    /// Whether the metric includes the time in which client or server wait for a core.
    pub fn is_wall_time(&self) -> bool {
        matches!(self, Self::Throughput | Self::Mean | Self::P50 | Self::P99)
    }
}

/// Which metrics an A/B test judges, and how strictly.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Rules {
    /// The metrics to judge; all if this is empty.
    pub metrics: Vec<AbMetric>,
    /// Tolerances that replace the defaults. The last one for a metric counts.
    pub tolerances: Vec<(AbMetric, Amount)>,
    /// The default tolerance of memory is at least this, because the buffers of clients differ between equal servers.
    pub(crate) memory_noise_bytes: f64,
    /// Tolerances for figures of the whole runs, such as `survivors`.
    pub(crate) allowances: Vec<Allowance>,
    /// The number of tests in the suite, and of their comparisons. They share the chance of a false alarm.
    pub(crate) tests: usize,
    pub(crate) comparisons: usize,
    /// The number of other suites that share that chance with this one.
    pub(crate) other_suites: usize,
    /// Whether a busy machine excuses no metric.
    pub(crate) is_strict: bool,
}

impl Rules {
    /// The tolerance of `metric`, whose value for the baseline is `baseline`.
    pub(super) fn tolerance(&self, metric: AbMetric, baseline: f64) -> Amount {
        let usual = metric.default_tolerance();
        let noise = Amount::Absolute(match metric {
            AbMetric::Memory => self.memory_noise_bytes,
            AbMetric::ResidentMemory => RESIDENT_NOISE_BYTES,
            _ => 0.0,
        });
        let is_small = noise.share_of(baseline) > usual.share_of(baseline);
        let default = if is_small { noise } else { usual };
        let given = |metric| {
            self.tolerances
                .iter()
                .rfind(|(of, _)| *of == metric)
                .map(|(_, amount)| *amount)
        };
        // Whoever accepts more used memory accepts that it is resident too.
        given(metric).unwrap_or(match (metric, given(AbMetric::Memory)) {
            (AbMetric::ResidentMemory, Some(Amount::Absolute(bytes))) => {
                Amount::Absolute(bytes + default.beside(baseline))
            }
            (AbMetric::ResidentMemory, Some(share))
                if share.share_of(baseline) > default.share_of(baseline) =>
            {
                share
            }
            _ => default,
        })
    }
}

impl Rules {
    pub fn judging(metrics: Vec<AbMetric>) -> Self {
        Self {
            metrics,
            ..Self::default()
        }
    }

    pub fn allow_memory_noise(&mut self, bytes: f64) {
        self.memory_noise_bytes = self.memory_noise_bytes.max(bytes);
    }

    /// `commands` has the number of compared commands for each test of the suite.
    pub fn set_suite(&mut self, commands: &[usize]) {
        let suites = 1 + self.other_suites;
        let comparisons = commands.iter().map(|count| AbMetric::ALL.len() + 2 * count);
        self.tests = suites * commands.len();
        self.comparisons = suites * comparisons.sum::<usize>();
    }

    /// Lets so many `suites` together have the chance of a false alarm that one has alone.
    pub fn share_among(&mut self, suites: usize) {
        self.other_suites = suites.saturating_sub(1);
    }

    /// For a test without reads in a suite that has others. Returns false if no metric is left to judge.
    pub fn leave_out_hit_ratio(&mut self) -> bool {
        let judges_all = self.metrics.is_empty();
        self.metrics.retain(|metric| *metric != AbMetric::HitRatio);
        self.tolerances
            .retain(|(metric, _)| *metric != AbMetric::HitRatio);
        judges_all || !self.metrics.is_empty()
    }

    pub fn set_strict(&mut self, is_strict: bool) {
        self.is_strict = is_strict;
    }

    /// Whether two servers with this much resident memory count as equal.
    pub fn has_equal_resident_memory(&self, [baseline, candidate]: [f64; 2]) -> bool {
        (candidate - baseline).abs()
            <= self
                .tolerance(AbMetric::ResidentMemory, baseline)
                .beside(baseline)
                / 2.0
    }

    pub fn allowances(&self) -> &[Allowance] {
        &self.allowances
    }

    pub fn allow(&mut self, allowance: Allowance) {
        self.allowances.push(allowance);
    }

    pub fn judges(&self, metric: AbMetric) -> bool {
        self.metrics.is_empty() || self.metrics.contains(&metric)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tolerance_for_memory_widens_that_of_resident_memory() {
        use Amount::{Absolute, Relative};
        let resident = |tolerances: &[(AbMetric, Amount)]| {
            let rules = Rules {
                tolerances: tolerances.to_vec(),
                ..Rules::default()
            };
            rules.tolerance(AbMetric::ResidentMemory, 100e6)
        };
        let wide = (AbMetric::Memory, Relative(0.5));
        assert_eq!(resident(&[wide]), Relative(0.5));
        assert_eq!(
            resident(&[(AbMetric::Memory, Relative(0.02))]),
            Relative(0.1)
        );
        assert_eq!(
            resident(&[(AbMetric::Memory, Absolute(30e6))]),
            Absolute(40e6)
        );
        assert_eq!(
            resident(&[(AbMetric::ResidentMemory, Relative(0.2)), wide]),
            Relative(0.2)
        );
    }
}
