//! What days or weeks of monitoring show about a cache: its busiest hour, its highest memory, and its restarts.
//!
//! [`series`] has the figures of each node. They are added up in equal steps, and the medians over an hour keep short spikes out.
//! [`swing`] bounds the load at more traffic, and [`trend`] says how the cache changes over the days.

pub mod series;
pub(crate) mod swing;
#[cfg(test)]
mod tests;
pub mod trend;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use self::series::{AllSeries, Clock, Kind, Metric, Steps, gaps_s, median, usual_step_s};
use cachebench_formulas::day::{DAY_S, HOUR_S};
use cachebench_formulas::members::{quantile, sorted};
use cachebench_model::stats::format;

/// The longest time that series may cover, which is ten years.
pub const SECONDS_MAX: f64 = 3650.0 * DAY_S;
/// The busiest time is an hour if the series have this number of hours. Shorter ones get a shorter time, down to a minute.
const PERIODS_MIN: f64 = 48.0;
/// The most steps in that time.
const STEPS_IN_PERIOD: f64 = 12.0;
/// A step with this many times the reads of the busiest hour is a spike.
const SPIKE: f64 = 1.25;
/// After a restart, a node is cold while its memory grows by more than this factor in an hour.
const REFILLING: f64 = 1.02;
/// It is also cold while its miss ratio falls by more than this factor in an hour.
const WARMING: f64 = 1.05;

/// The figures of all nodes over time.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct History {
    /// The time that the series cover, in seconds.
    pub seconds: f64,
    /// The time with the most reads, without spikes and without the time after a restart.
    pub busiest: Period,
    /// The length of that time in seconds: an hour, or less for short series and for a short peak that comes every day.
    pub busiest_s: f64,
    /// When that time began.
    pub busiest_at: String,
    /// The most commands per second in any such time. They are estimated if no series has them.
    pub requests_per_s: f64,
    /// The highest memory of all masters together that has lasted for such a time.
    pub highest_bytes: u64,
    /// When that was.
    pub highest_at: String,
    /// The highest memory at any moment.
    pub peak_bytes: u64,
    /// When a node was restarted or emptied.
    pub restarts: Vec<String>,
    /// How the cache changes over the days.
    pub trend: trend::Trend,
    /// The requests per second of each master at the busiest time.
    #[serde(skip)]
    pub requests_by_master: Vec<f64>,
    /// What was left out or assumed, as sentences.
    #[serde(skip)]
    pub notes: Vec<String>,
    #[serde(skip)]
    pub steps: Steps,
    #[serde(skip)]
    pub clock: Clock,
    /// The sums over the nodes. A value is NaN where no node has one.
    #[serde(skip)]
    columns: BTreeMap<Metric, Vec<f64>>,
    /// For each step, whether a node is being refilled after a restart.
    #[serde(skip)]
    is_cold: Vec<bool>,
    /// All times as long as the busiest one, except those with a cold node.
    #[serde(skip)]
    periods: Vec<Period>,
}

/// The medians over some successive steps.
#[derive(Debug, Clone, Copy, Default, Serialize, JsonSchema)]
pub struct Period {
    #[serde(skip)]
    first_step: usize,
    /// The lookups per second.
    pub reads_per_s: f64,
    /// Those that have not found their key.
    pub misses_per_s: f64,
    #[serde(skip)]
    requests_per_s: f64,
    #[serde(skip)]
    bytes: f64,
}

/// The columns of one node.
type Node = BTreeMap<Metric, Vec<f64>>;

/// Adds `more` to `sums`, or keeps the higher value. NaN counts as nothing.
fn add(sums: &mut Vec<f64>, more: impl ExactSizeIterator<Item = f64>, keeps_higher: bool) {
    sums.resize(more.len(), f64::NAN);
    for (sum, value) in sums.iter_mut().zip(more) {
        *sum = if keeps_higher || (*sum + value).is_nan() {
            sum.max(value)
        } else {
            *sum + value
        };
    }
}

fn value(node: &Node, metric: Metric, step: usize) -> f64 {
    node.get(&metric).map_or(f64::NAN, |values| values[step])
}

fn reads(node: &Node, step: usize) -> f64 {
    value(node, Metric::Hits, step) + value(node, Metric::Misses, step)
}

fn is_replica(node: &Node, step: usize) -> bool {
    value(node, Metric::IsMaster, step) == 0.0
}

/// MGET is one command but several reads, and a replica also counts the writes of its master.
fn requests(node: &Node, step: usize) -> f64 {
    let commands = match value(node, Metric::Commands, step) {
        _ if is_replica(node, step) => 0.0,
        unknown if unknown.is_nan() => reads(node, step) + value(node, Metric::Misses, step),
        commands => commands,
    };
    commands.max(reads(node, step))
}

impl History {
    /// Returns nothing unless the hits and the misses have two points each, within [`SECONDS_MAX`].
    pub fn of(mut all: AllSeries) -> Option<Self> {
        all.finish();
        all.has(Metric::Hits).then_some(())?;
        let misses = || all.of(Metric::Misses).map(|(_, points)| points);
        let from_s = misses().map(|points| points[0].0).reduce(f64::min)?;
        let seconds = misses()
            .map(|points| points[points.len() - 1].0)
            .reduce(f64::max)?
            - from_s;
        if seconds > SECONDS_MAX {
            return None;
        }
        let period_s = (seconds / PERIODS_MIN).clamp(60.0, HOUR_S).min(seconds);
        let step_s = misses()
            .map(|points| usual_step_s(points))
            .reduce(f64::min)?;
        let step_s = step_s.max(period_s / STEPS_IN_PERIOD);
        let count = (seconds / step_s).round() as usize;
        let mut history = Self {
            seconds,
            steps: Steps {
                from_s,
                step_s: seconds / count as f64,
                count,
            },
            clock: all.clock,
            is_cold: vec![false; count],
            ..Self::default()
        };
        let mut nodes = BTreeMap::<&str, Node>::new();
        for (name, points) in &all.points {
            let column = nodes
                .entry(&name.node)
                .or_default()
                .entry(name.metric)
                .or_default();
            add(
                column,
                history.steps.values(name, points).into_iter(),
                name.metric == Metric::TtlLeft,
            );
        }
        let width = ((period_s / step_s).round() as usize).clamp(1, count);
        nodes.values().for_each(|node| history.add_node(node));
        history.find_restarts(&all, &nodes, width);
        history.find_busiest(width)?;
        let middle = history.busiest.first_step
            ..history.busiest.first_step
                + (history.busiest_s / history.steps.step_s).round() as usize;
        let masters = nodes
            .values()
            .filter(|node| !is_replica(node, middle.start));
        let rates = masters.map(|node| median(middle.clone().map(|step| requests(node, step))));
        history.requests_by_master = rates.filter(|rate| rate.is_finite()).collect();
        history.note_flaws(&all);
        history.trend = history.trend();
        Some(history)
    }

    fn add_node(&mut self, node: &Node) {
        let steps = 0..self.steps.count;
        for (metric, values) in node
            .iter()
            .filter(|(metric, _)| **metric != Metric::Commands)
        {
            let is_read = matches!(metric, Metric::Hits | Metric::Misses);
            let own = steps.clone().map(|step| {
                if is_read || !is_replica(node, step) {
                    values[step]
                } else {
                    f64::NAN
                }
            });
            add(
                self.columns.entry(*metric).or_default(),
                own,
                *metric == Metric::TtlLeft,
            );
        }
        add(
            self.columns.entry(Metric::Commands).or_default(),
            steps.map(|step| requests(node, step)),
            false,
        );
    }

    /// The sum over the nodes in each step; empty if no series has the metric.
    pub fn column(&self, metric: Metric) -> &[f64] {
        self.columns.get(&metric).map_or(&[], Vec::as_slice)
    }

    pub fn latest(&self, metric: Metric) -> Option<f64> {
        self.column(metric)
            .iter()
            .copied()
            .rfind(|value| value.is_finite())
    }

    /// A restart resets the counters of a node. Where there are only rates, it shows as a sudden loss of memory.
    fn find_restarts(&mut self, all: &AllSeries, nodes: &BTreeMap<&str, Node>, width: usize) {
        let step_of = |at_s: &f64| ((at_s - self.steps.from_s) / self.steps.step_s) as usize;
        let mut steps: BTreeSet<usize> = all.restarts_s.iter().map(step_of).collect();
        for (_, points) in all
            .of(Metric::Hits)
            .filter(|(name, _)| name.kind == Kind::Counter)
        {
            let falls = points.windows(2).filter(|pair| pair[1].1 < pair[0].1);
            steps.extend(falls.map(|pair| step_of(&pair[0].0)));
        }
        let memories = nodes
            .values()
            .filter_map(|node| node.get(&Metric::Keys).or(node.get(&Metric::UsedBytes)));
        for bytes in memories.filter(|_| width > 1) {
            // The memory also falls when the keys of a job expire, but not below its usual low.
            let low = quantile(
                &sorted(bytes.iter().copied().filter(|bytes| !bytes.is_nan())),
                0.05,
            );
            steps.extend(
                (1..bytes.len()).filter(|step| bytes[*step] < low.min(bytes[step - 1]) / 2.0),
            );
        }
        let bytes = |step| self.column(Metric::UsedBytes).get(step).copied();
        let misses =
            |step| Some(self.column(Metric::Misses).get(step)? / reads(&self.columns, step));
        let is_refilled = |step: usize| {
            bytes(step + width) > bytes(step).map(|now| REFILLING * now)
                || misses(step + width).is_some_and(|later| Some(WARMING * later) < misses(step))
        };
        let is_refilled = Vec::from_iter((0..self.steps.count).map(is_refilled));
        for first in steps.into_iter().filter(|step| *step < self.steps.count) {
            // The signs of one restart may be some steps apart.
            if !self.is_cold[first] {
                self.restarts.push(self.time(first));
            }
            for (since, step) in (first..self.steps.count).enumerate() {
                if since >= width.min(3) && !is_refilled[step] {
                    break;
                }
                self.is_cold[step] = true;
            }
        }
    }

    fn period(&self, first_step: usize, width: usize) -> Period {
        let steps = first_step..first_step + width;
        let of = |metric| median(steps.clone().map(|step| value(&self.columns, metric, step)));
        Period {
            first_step,
            reads_per_s: median(steps.clone().map(|step| reads(&self.columns, step))),
            misses_per_s: of(Metric::Misses),
            requests_per_s: of(Metric::Commands),
            bytes: of(Metric::UsedBytes),
        }
    }

    /// Adds a spike of a `figure` to the periods if it comes on most days, and names one that does not.
    fn find_spikes(&mut self, name: &str, figure: fn(&Period) -> f64) {
        let order = |a: &Period, b: &Period| figure(a).total_cmp(&figure(b));
        let steps = Vec::from_iter((0..self.steps.count).map(|step| self.period(step, 1)));
        let is_warm = |one: &&Period| figure(one).is_finite() && !self.is_cold[one.first_step];
        let highest = |day: &[Period]| day.iter().filter(is_warm).copied().max_by(order);
        let mut daily = Vec::from_iter(steps.chunks(self.steps_in(DAY_S)).filter_map(highest));
        daily.sort_by(order);
        let is_spike = |one: &Period, all: &[Period]| {
            !all.iter().any(|other| SPIKE * figure(other) >= figure(one))
        };
        if daily.len() > 1 && is_spike(&daily[(daily.len() - 1) / 2], &self.periods) {
            self.periods.push(daily[(daily.len() - 1) / 2]);
        }
        if let Some(spike) = daily.last().filter(|one| is_spike(one, &self.periods)) {
            let rate = format::estimated_count(figure(spike));
            let time = self.time(spike.first_step);
            self.notes.push(format!(
                "A short spike of {rate} {name}/s at {time} is not taken for the usual peak."
            ));
        }
    }

    pub(super) fn steps_in(&self, seconds: f64) -> usize {
        ((seconds / self.steps.step_s).round() as usize).max(1)
    }

    fn find_busiest(&mut self, width: usize) -> Option<()> {
        let all: Vec<Period> = (0..=self.steps.count - width)
            .map(|step| self.period(step, width))
            .collect();
        let is_warm = |period: &Period| !self.is_cold[period.first_step..][..width].contains(&true);
        self.periods = all.iter().copied().filter(is_warm).collect();
        if most_read(self.periods.iter().copied()).is_none() {
            self.periods.clone_from(&all);
        }
        let of_hours = most_read(self.periods.iter().copied())?;
        self.find_spikes("reads", |period| period.reads_per_s);
        self.busiest = most_read(self.periods.iter().copied())?;
        self.find_spikes("misses", |period| period.misses_per_s);
        let is_spike = self.busiest.reads_per_s > of_hours.reads_per_s;
        self.busiest_s = self.steps.step_s * if is_spike { 1.0 } else { width as f64 };
        self.busiest_at = self.time(self.busiest.first_step);
        self.requests_per_s = self
            .periods
            .iter()
            .map(|one| one.requests_per_s)
            .fold(0.0, f64::max);
        let sized = all.iter().filter(|one| one.bytes.is_finite());
        if let Some(highest) = sized.max_by(|a, b| a.bytes.total_cmp(&b.bytes)) {
            (self.highest_bytes, self.highest_at) =
                (highest.bytes as u64, self.time(highest.first_step));
        }
        let moments = [Metric::UsedBytes, Metric::PeakBytes].map(|metric| self.column(metric));
        self.peak_bytes = moments.concat().into_iter().fold(0.0, f64::max) as u64;
        Some(())
    }

    fn note_flaws(&mut self, all: &AllSeries) {
        if !self.restarts.is_empty() {
            self.notes.push(format!(
                "A node was restarted or emptied at {}. The time until it was refilled is not taken for the usual peak.",
                format::list(&self.restarts, 3)
            ));
        }
        let gaps_s = all
            .of(Metric::Misses)
            .map(|(_, points)| gaps_s(points))
            .fold(0.0, f64::max);
        if gaps_s > self.busiest_s {
            self.notes.push(format!(
                "The series have gaps of {} in all, which may hide a busier time.",
                format::long_seconds(gaps_s.round())
            ));
        }
    }

    /// Such as "the busiest 1 h of 7 days (Mon 2027-01-04 19:00 UTC)".
    pub fn busiest_time(&self) -> String {
        let [length, all] =
            [self.busiest_s, self.seconds].map(|seconds| format::long_seconds(seconds.round()));
        format!("the busiest {length} of {all} ({})", self.busiest_at)
    }

    /// The start of a step, in words.
    pub fn time(&self, step: usize) -> String {
        let at_s = self.steps.start_s(step);
        let before_s = (self.steps.from_s + self.seconds - at_s).round();
        let date = self.date(at_s);
        date.unwrap_or_else(|| format!("{} before the end", format::long_seconds(before_s)))
    }

    /// Returns nothing if the series have no clock.
    pub fn date(&self, at_s: f64) -> Option<String> {
        let form = match self.clock {
            Clock::Utc => "%a %Y-%m-%d %H:%M UTC",
            Clock::Local => "%a %Y-%m-%d %H:%M",
            Clock::Unknown => return None,
        };
        Some(
            jiff::Timestamp::from_second(at_s as i64)
                .ok()?
                .strftime(form)
                .to_string(),
        )
    }
}

/// Without reads, the writes decide.
fn most_read(periods: impl Iterator<Item = Period>) -> Option<Period> {
    let known = periods.filter(|one| one.reads_per_s.is_finite());
    known.max_by(|a, b| {
        a.reads_per_s
            .total_cmp(&b.reads_per_s)
            .then(a.requests_per_s.total_cmp(&b.requests_per_s))
    })
}
