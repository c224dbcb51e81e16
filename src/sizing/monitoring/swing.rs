//! Bounds the misses and the memory at more traffic, from how they follow the traffic through the day.
//!
//! While nothing is evicted, both are concave in the rate of reads. So a line through two rates is above them at all higher rates.

use super::series::{Metric, median};
use super::{History, Period, reads};
use cachebench_formulas::day::{DAY_S, HOUR_S};
use cachebench_formulas::members::{quantile, sorted};

/// With fewer days, one unusual day would decide the line.
const DAYS_MIN: f64 = 3.0;
/// The share of the time without evictions that the line needs.
const CALM_MIN: f64 = 0.4;
/// Keys that live longer follow the traffic of the whole day, and not that of their hour.
const LIFE_MAX_S: f64 = 2.0 * HOUR_S;
/// The busy hours need this many times the reads of the quiet ones.
const SWING_MIN: f64 = 1.8;
/// The line goes through the hours between these quantiles of the reads. The night is left out, because it has other visitors.
const BANDS: [[f64; 2]; 2] = [[0.53, 0.67], [0.86, 1.0]];

/// A figure as a function of the reads per second.
#[derive(Debug, Clone, Copy)]
struct Line {
    through: (f64, f64),
    slope: f64,
}

impl Line {
    /// Each of the `points` has the reads per second and the figure. Medians keep a short job out.
    fn of(mut points: Vec<(f64, f64)>) -> Self {
        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        let [low, high] = BANDS.map(|band| {
            let [from, to] = band.map(|share| (share * points.len() as f64) as usize);
            let reads = median(points[from..to].iter().map(|(reads, _)| *reads));
            (
                reads,
                reads
                    * median(
                        points[from..to]
                            .iter()
                            .map(|(reads, figure)| figure / reads),
                    ),
            )
        });
        Self {
            through: high,
            slope: ((high.1 - low.1) / (high.0 - low.0)).max(0.0),
        }
    }

    /// The percent by which the figure grows with one percent more reads.
    fn elasticity(self) -> f64 {
        self.slope * self.through.0 / self.through.1
    }

    fn at(self, reads_per_s: f64) -> f64 {
        self.through.1 + self.slope * (reads_per_s - self.through.0)
    }
}

impl History {
    fn miss_ratio(&self) -> f64 {
        self.busiest.misses_per_s / self.busiest.reads_per_s.max(f64::MIN_POSITIVE)
    }

    /// Divides the reads of a period into the visitors' and a job's. Misses beyond the busiest hour's miss ratio are the job's.
    fn visitors_and_job(&self, period: &Period) -> (f64, f64) {
        let more_misses = period.misses_per_s - self.miss_ratio() * period.reads_per_s;
        let job = (more_misses / (1.0 - self.miss_ratio()))
            .max(0.0)
            .min(period.misses_per_s);
        (period.reads_per_s - job, job)
    }

    /// The most misses per second with `factor` copies of today's visitors. A job is added once.
    pub fn misses_of_copies(&self, factor: f64) -> f64 {
        self.most(|_, (visitors, job)| job + self.miss_ratio() * factor * visitors)
    }

    fn most(&self, figure: impl Fn(&Period, (f64, f64)) -> f64) -> f64 {
        let figures = self
            .periods
            .iter()
            .map(|period| figure(period, self.visitors_and_job(period)));
        figures.fold(0.0, f64::max)
    }

    /// For each step, the mean of a figure over the `seconds` up to it.
    fn means(&self, seconds: f64, figure: impl Fn(usize) -> f64) -> Vec<f64> {
        let width = self.steps_in(seconds);
        let mean = |last: usize| {
            let steps = (last + 1).saturating_sub(width)..last + 1;
            steps.clone().map(&figure).sum::<f64>() / steps.len() as f64
        };
        (0..self.steps.count).map(mean).collect()
    }

    /// Returns the memory that the keys need at most with `factor` times the visitors, and their most misses per second in it.
    /// The error says why the swing shows nothing, as the end of a sentence.
    pub(crate) fn swing_bound(&self, factor: f64) -> Result<(f64, f64), &'static str> {
        use Metric::{Evicted, Expired, Keys, Misses, TtlLeft, UsedBytes};
        if self.seconds < DAYS_MIN * DAY_S - HOUR_S {
            return Err("the series cover less than three days");
        }
        let columns =
            [Evicted, Expired, Keys, Misses, TtlLeft, UsedBytes].map(|metric| self.column(metric));
        if columns.iter().any(|column| column.is_empty()) {
            return Err(
                "the series lack the evicted keys, the expired keys, the number of keys, their mean TTL or the memory",
            );
        }
        let [evicted, expired, keys, misses, _, bytes] =
            columns.map(|column| self.means(HOUR_S, |step| column[step]));
        let hourly_reads = self.means(HOUR_S, |step| reads(&self.columns, step));
        let is_known = |step: &usize| {
            (hourly_reads[*step] + bytes[*step] + keys[*step] + expired[*step]).is_finite()
        };
        let known = (0..self.steps.count).filter(is_known);
        let calm: Vec<usize> = known
            .clone()
            .filter(|step| evicted[*step] == 0.0 && !self.is_cold[*step])
            .collect();
        if (calm.len() as f64) < CALM_MIN * self.steps.count as f64 {
            return Err(
                "the cache evicts for most of the day, which hides what more memory would give",
            );
        }
        // Little's law gives the mean life of a key. Many short-lived keys hide a few long-lived ones from it, but not from the mean TTL.
        let life_s = known.clone().map(|step| keys[step]).sum::<f64>()
            / known.map(|step| expired[step] + evicted[step]).sum::<f64>();
        if !(0.0..=LIFE_MAX_S).contains(&life_s)
            || median(self.column(TtlLeft).iter().copied()) > LIFE_MAX_S
        {
            return Err("keys stay for longer than two hours");
        }
        let rates = sorted(calm.iter().map(|step| hourly_reads[*step]));
        if quantile(&rates, 0.875) <= SWING_MIN * quantile(&rates, 0.275) {
            return Err("the traffic changes too little during the day");
        }
        // The memory follows the traffic of one life.
        let recent_reads = self.means(life_s, |step| reads(&self.columns, step));
        let line = |rates: &[f64], figure: &[f64]| {
            let points = calm.iter().map(|step| (rates[*step], figure[*step]));
            Line::of(points.filter(|(reads, _)| reads.is_finite()).collect())
        };
        let of_misses = line(&hourly_reads, &misses);
        let of_bytes = line(&recent_reads, &bytes);
        // The keys' number and mean TTL hardly show a few large keys that stay for long.
        if line(&recent_reads, &keys).elasticity() > 2.0 * of_bytes.elasticity() {
            return Err("most of the memory does not follow the number of keys");
        }
        let most_bytes = self.most(|period, (visitors, _)| {
            of_bytes.at(factor * visitors) + (period.bytes - of_bytes.at(visitors)).max(0.0)
        });
        let most_misses = self.most(|_, (visitors, job)| job + of_misses.at(factor * visitors));
        Ok((most_bytes, most_misses.min(self.misses_of_copies(factor))))
    }
}
