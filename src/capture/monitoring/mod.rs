//! Reads the exports of Prometheus, CloudWatch and Grafana as series of a cache's figures.

mod cloudwatch;
mod grafana;
pub(crate) mod outputs;
mod prometheus;
#[cfg(test)]
mod tests;
mod times;
mod title;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};

use super::saved::Saved;
use cachebench_model::stats::format;
use cachebench_sizing::monitoring::History;
use cachebench_sizing::monitoring::series::{AllSeries, Kind, Metric, Name, Point};
use cachebench_support::input::Utf8Only;
use times::ExportTimes;
pub use times::OutputTimes;
use title::{Function, Nodes, Title};

/// The most points of all series together, which take 16 bytes each. Series of more than six hours keep one point per minute.
const POINTS_MAX: usize = 100_000_000;
/// A counter falls only at a restart, so a series that falls in more than this share of its steps is something else.
const FALLS_MAX: f64 = 0.1;

/// The names that redis_exporter and ElastiCache have for each metric. ElastiCache counts the commands in two parts.
const NAMES: [(Metric, &[&str]); 11] = [
    (Metric::Hits, &["redis_keyspace_hits_total", "CacheHits"]),
    (
        Metric::Misses,
        &["redis_keyspace_misses_total", "CacheMisses"],
    ),
    (
        Metric::Commands,
        &[
            "redis_commands_processed_total",
            "GetTypeCmds",
            "SetTypeCmds",
        ],
    ),
    (Metric::Evicted, &["redis_evicted_keys_total", "Evictions"]),
    (Metric::Expired, &["redis_expired_keys_total", "Reclaimed"]),
    (Metric::Keys, &["redis_db_keys", "CurrItems"]),
    (
        Metric::UsedBytes,
        &["redis_memory_used_bytes", "BytesUsedForCache"],
    ),
    (Metric::PeakBytes, &["redis_memory_used_peak_bytes"]),
    (Metric::LimitBytes, &["redis_memory_max_bytes"]),
    (
        Metric::TtlLeft,
        &["redis_db_avg_ttl_seconds", "DB0AverageTTL"],
    ),
    (Metric::IsMaster, &["redis_instance_info", "IsMaster"]),
];
const STATISTICS: [&str; 5] = ["Sum", "Average", "Maximum", "Minimum", "SampleCount"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Prometheus,
    CloudWatch,
    Grafana,
}

impl Format {
    /// Returns the format of a file that begins like this, if it is an export.
    pub fn of(begin: &str) -> Option<Self> {
        let is_json = begin.lines().any(|line| line.trim_start().starts_with('{'));
        let has = |name: &str| is_json && begin.contains(&format!("\"{name}\""));
        if has("resultType") || has("errorType") || has("result") && has("metric") {
            Some(Self::Prometheus)
        } else if has("MetricDataResults") {
            Some(Self::CloudWatch)
        } else {
            grafana::find_headings(begin.as_bytes()).map(|_| Self::Grafana)
        }
    }
}

/// The series of the files that were read so far.
#[derive(Debug, Default)]
pub struct Exports {
    series: AllSeries,
    times: ExportTimes,
    /// The titles of the series that are no known metric.
    unknown: BTreeSet<String>,
    nodes: Nodes,
    /// For the hash of each label of CloudWatch, its title and whether its last page was among the files.
    is_complete: BTreeMap<u128, (Title, bool)>,
    /// The `maxmemory-policy` of the latest series that names one.
    policy: Option<(f64, String)>,
    is_of_cloudwatch: Option<bool>,
    notes: Vec<String>,
}

fn words(title: &str) -> impl Iterator<Item = &str> {
    title.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

/// Returns the metric that a title names, with that name.
fn metric(title: &str) -> Option<(Metric, &'static str)> {
    // The name of a recording rule leaves out `_total`.
    let is_named = |name: &&&str| {
        words(title).any(|word| word == **name || name.strip_suffix("_total") == Some(word))
    };
    let mut named = NAMES
        .iter()
        .filter_map(|(metric, names)| Some((*metric, *names.iter().find(is_named)?)));
    // An expression with two metrics, such as a hit ratio, is neither of them.
    named.next().filter(|_| named.next().is_none())
}

impl Exports {
    /// Names the file that is read next, for errors that show only when all files are known.
    pub fn begin_file(&mut self, name: &str) -> &mut Self {
        self.times.file = name.into();
        self
    }

    pub fn read(&mut self, format: Format, file: impl BufRead) -> Result<(), String> {
        let file = BufReader::new(Utf8Only::new(file));
        match format {
            Format::Prometheus => prometheus::read(self, file),
            Format::CloudWatch => cloudwatch::read(self, file),
            Format::Grafana => grafana::read(self, file),
        }
    }

    fn add(&mut self, title: &Title, mut points: Vec<Point>) -> Result<(), String> {
        let Some((metric, known)) = title.metric else {
            self.unknown.insert(title.to_string());
            return Ok(());
        };
        points.retain(|(_, value)| !value.is_nan());
        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        self.times.add(&points);
        let is_of_cloudwatch = !known.starts_with("redis_");
        if *self.is_of_cloudwatch.get_or_insert(is_of_cloudwatch) != is_of_cloudwatch {
            return Err("series of CloudWatch and of redis_exporter would count each node twice; give one of the two".to_owned());
        }
        let kind = match metric {
            _ if metric > Metric::Expired => Kind::Gauge,
            _ if is_of_cloudwatch => Kind::Rate,
            _ => counter_or_rate(title, known, &points)?,
        };
        if is_of_cloudwatch {
            cloudwatch::convert(title, (known, kind), &mut points)?;
        }
        if let (Metric::IsMaster, Some(is_master)) = (metric, title.is_master) {
            points
                .iter_mut()
                .for_each(|(_, value)| *value = f64::from(is_master));
        }
        if let Some((policy, (at_s, _))) = title.policy.as_ref().zip(points.last())
            && self
                .policy
                .as_ref()
                .is_none_or(|(latest_s, _)| latest_s < at_s)
        {
            self.policy = Some((*at_s, policy.clone()));
        }
        let part = format!("{known} {:?}", title.database);
        self.series.add(
            Name {
                node: title.node.to_string(),
                metric,
                part,
                kind,
            },
            points,
        );
        if self.series.count() > POINTS_MAX {
            let most = format::count(POINTS_MAX as u64);
            return Err(format!(
                "the series have more than {most} points; export a shorter time, or steps of 5 minutes"
            ));
        }
        Ok(())
    }

    /// Returns what all files say together. The notes of the history say what is lacking.
    pub fn finish(mut self) -> Result<Saved, String> {
        self.times.check()?;
        if let Some((label, _)) = self
            .is_complete
            .values()
            .find(|(_, is_complete)| !is_complete)
        {
            return Err(format!(
                "CloudWatch's result `{label}` is partial; add the files of the following pages, or run `aws` without `--no-paginate` and `--max-items`"
            ));
        }
        if self.series.finish().is_some() {
            let why = "the hits of a node have two values at the same times; export each time once, and give each server its own label `instance`";
            return Err(why.to_owned());
        }
        let unknown: Vec<String> = self
            .unknown
            .iter()
            .map(|title| format!("`{title}`"))
            .collect();
        let unknown = format::list(&unknown, 3);
        let [has_commands, has_roles] =
            [Metric::Commands, Metric::IsMaster].map(|metric| self.series.has(metric));
        let mut history = History::of(self.series).ok_or_else(|| {
            let names = "`redis_keyspace_hits_total` and `redis_keyspace_misses_total`, or `CacheHits` and `CacheMisses`";
            match self.unknown.len() {
                0 => format!("the exports lack the hits or the misses at two times or more; add the series {names}"),
                _ => format!(
                    "it is unknown what the series {unknown} measure. The hits and the misses need the names {names}; export these \
                     without a function, or rename a column to its query, such as `rate(redis_keyspace_hits_total[5m])`"
                ),
            }
        })?;
        let masters = history.requests_by_master.len();
        let notes = [
            (!has_commands).then(|| "No series has the commands, so the requests are the reads and one write after each miss.".to_owned()),
            (!has_roles && masters > 1).then(|| {
                format!("No series has the roles, so all {masters} nodes count as masters. Add `redis_instance_info` or `IsMaster` if some are replicas.")
            }),
            (!self.unknown.is_empty()).then(|| format!("The series {unknown} are not used.")),
        ];
        history
            .notes
            .extend(self.notes.into_iter().chain(notes.into_iter().flatten()));
        Ok(Saved {
            keys: history.latest(Metric::Keys).map(|keys| keys as u64),
            maxmemory_bytes: history.latest(Metric::LimitBytes).map(|bytes| bytes as u64),
            policy: self.policy.unwrap_or_default().1,
            history: Some(history),
            ..Saved::default()
        })
    }
}

/// Decides whether a series of redis_exporter is still a counter.
fn counter_or_rate(title: &Title, known: &str, points: &[Point]) -> Result<Kind, String> {
    let falls = points
        .windows(2)
        .filter(|pair| pair[1].1 < pair[0].1)
        .count();
    if title.function == Function::RatePerSecond {
        Ok(Kind::Rate)
    } else if title.function == Function::Other
        || falls as f64 > 1.0 + FALLS_MAX * points.len() as f64
    {
        Err(format!(
            "`{title}` is neither a counter nor known to be a rate per second; export `{known}` itself, or if it is such a rate, \
             call it `rate({known}[5m])` or `{known}:rate`"
        ))
    } else {
        Ok(Kind::Counter)
    }
}
