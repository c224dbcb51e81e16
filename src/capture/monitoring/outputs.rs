//! Turns many outputs of INFO, or many scrapes of redis_exporter, into the series of a monitoring system.

use crate::saved::{is_replica, uptime_s};
use cachebench_sizing::monitoring::History;
use cachebench_sizing::monitoring::series::{AllSeries, Clock, Kind, Metric, Name, Point};
use cachebench_targets::Info;

const FIELDS: [(Metric, &str); 10] = [
    (Metric::Commands, "total_commands_processed"),
    (Metric::Hits, "keyspace_hits"),
    (Metric::Misses, "keyspace_misses"),
    (Metric::Evicted, "evicted_keys"),
    (Metric::Expired, "expired_keys"),
    (Metric::UsedBytes, "used_memory"),
    (Metric::PeakBytes, "used_memory_peak"),
    (Metric::TtlLeft, "db_avg_ttl_seconds"),
    (Metric::Keys, ""),
    (Metric::IsMaster, ""),
];

/// The seconds since the Unix epoch at which an output was made, if it says that.
pub(super) fn clock_s(info: &Info) -> Option<f64> {
    let number = |name| info.text(name).parse::<f64>().ok();
    let of_scrape = || Some(number("start_time_seconds")? + uptime_s(info) as f64);
    number("server_time_usec")
        .map(|us| us / 1e6)
        .or_else(of_scrape)
}

fn value(info: &Info, (metric, field): (Metric, &str)) -> Option<f64> {
    match metric {
        Metric::Keys => Some(info.keys() as f64).filter(|keys| *keys > 0.0),
        Metric::IsMaster => Some(f64::from(!is_replica(info))),
        Metric::TtlLeft if !info.has_field(field) => {
            let all_ms = info.values_ending(" avg_ttl").flat_map(str::parse::<f64>);
            all_ms.reduce(f64::max).map(|ms| ms / 1000.0)
        }
        _ => info.text(field).parse().ok(),
    }
}

/// Each of the `nodes` has the outputs of each of its processes, the current one first. Two outputs of a node are no history.
pub(crate) fn history<'a>(nodes: impl Iterator<Item = &'a [Vec<Info>]> + Clone) -> Option<History> {
    let counts = nodes.clone().map(|node| node.iter().flatten().count());
    counts.min().filter(|least| *least > 2)?;
    let mut all = AllSeries::default();
    if nodes
        .clone()
        .flatten()
        .flatten()
        .any(|info| clock_s(info).is_none())
    {
        all.clock = Clock::Unknown;
    }
    for (node, processes) in nodes.enumerate() {
        let mut timed = Vec::new();
        let mut end_s = 0.0;
        for (process, outputs) in processes.iter().enumerate() {
            // Without timestamps, the last outputs of all nodes are taken to be simultaneous, and a restart to take no time.
            end_s -= uptime_s(&outputs[outputs.len() - 1]) as f64;
            let clock_s = |info| clock_s(info).filter(|_| all.clock == Clock::Utc);
            let at_s = |info| clock_s(info).unwrap_or(end_s + uptime_s(info) as f64);
            timed.extend(outputs.iter().map(|info| (at_s(info), process, info)));
        }
        timed.sort_by(|a, b| a.0.total_cmp(&b.0));
        let changes = timed.windows(2).filter(|pair| pair[0].1 != pair[1].1);
        all.restarts_s.extend(changes.map(|pair| pair[0].0));
        for field @ (metric, _) in FIELDS {
            let points = timed
                .iter()
                .filter_map(|(at_s, process, info)| Some((*process, (*at_s, value(info, field)?))));
            let (kind, points) = if metric > Metric::Expired {
                (Kind::Gauge, points.map(|(_, point)| point).collect())
            } else {
                (Kind::Counter, continued(points))
            };
            all.add(
                Name {
                    node: node.to_string(),
                    metric,
                    part: String::new(),
                    kind,
                },
                points,
            );
        }
    }
    History::of(all)
}

/// Joins the counters of several processes. The first count of a promoted replica has its whole past, so it adds nothing.
fn continued(points: impl Iterator<Item = (usize, Point)>) -> Vec<Point> {
    let mut sum = 0.0;
    let mut before = None;
    let continued = points.map(|(process, (at_s, count))| {
        let same = before
            .replace((process, count))
            .filter(|(earlier, _)| *earlier == process);
        sum += same.map_or(0.0, |(_, earlier)| (count - earlier).max(0.0));
        (at_s, sum)
    });
    continued.collect()
}
