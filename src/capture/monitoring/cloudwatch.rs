//! Reads the output of `aws cloudwatch get-metric-data` for ElastiCache, which publishes one value per minute for each node.

use std::io::BufRead;

use serde::Deserialize;
use serde_json::Value;
use xxhash_rust::xxh3::xxh3_128;

use super::title::Title;
use super::{Exports, STATISTICS, grafana};
use cachebench_sizing::monitoring::series::{Kind, Point};

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Page {
    metric_data_results: Vec<MetricData>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct MetricData {
    id: String,
    label: String,
    timestamps: Vec<Time>,
    values: Vec<f64>,
    status_code: Option<String>,
}

/// The API has seconds since the Unix epoch, and the command line a text.
#[derive(Deserialize)]
#[serde(try_from = "Value")]
struct Time(f64);

impl TryFrom<Value> for Time {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let seconds = value
            .as_f64()
            .or_else(|| Some(grafana::time(value.as_str()?)?.0));
        seconds
            .map(Self)
            .ok_or_else(|| format!("{value} is no time"))
    }
}

pub(super) fn read(exports: &mut Exports, file: impl BufRead) -> Result<(), String> {
    for page in serde_json::Deserializer::from_reader(file).into_iter::<Page>() {
        let page = page.map_err(|error| {
            if error.is_io() {
                return std::io::Error::from(error).to_string();
            }
            format!("this is no whole output of `aws cloudwatch get-metric-data`: {error}")
        })?;
        for (number, result) in (1..).zip(page.metric_data_results) {
            let mut title = Title::read(
                &result.label,
                &format!("result {number}"),
                &mut exports.nodes,
            );
            let status = result.status_code.as_deref().unwrap_or("Complete");
            if !matches!(status, "Complete" | "PartialData") {
                return Err(format!(
                    "CloudWatch's result `{title}` has the status {status}; export it again"
                ));
            }
            let pages = exports.is_complete.entry(xxh3_128(result.label.as_bytes()));
            let (_, is_complete) = pages.or_insert((title.clone(), false));
            *is_complete |= status == "Complete";
            // The output does not name the statistic unless the query has put it into the label or the ID.
            let in_id = STATISTICS.into_iter().find(|name| {
                result
                    .id
                    .split('_')
                    .any(|word| word.eq_ignore_ascii_case(name))
            });
            title.statistic = title.statistic.or(in_id);
            let times = result.timestamps.iter().map(|time| time.0);
            exports.add(&title, times.zip(result.values).collect())?;
        }
    }
    Ok(())
}

/// Turns sorted points, each at the start of its period, into rates or states at the end of that period.
pub(super) fn convert(
    title: &Title,
    (name, kind): (&str, Kind),
    points: &mut [Point],
) -> Result<(), String> {
    let pauses = points.windows(2).map(|pair| pair[1].0 - pair[0].0);
    let period_s = pauses
        .filter(|pause_s| *pause_s > 0.0)
        .fold(f64::INFINITY, f64::min);
    // A period of a minute has a single value, so all statistics of it are the same.
    let is_single =
        period_s <= 60.0 && title.statistic != Some("SampleCount") || period_s.is_infinite();
    let (is_usable, wanted) = match (kind, title.statistic) {
        (Kind::Gauge, found) => (!matches!(found, Some("Sum" | "SampleCount")), "Maximum"),
        (_, found) => (found == Some("Sum"), "Sum"),
    };
    if !is_usable && !is_single {
        return Err(match title.statistic {
            Some(found) => format!(
                "`{title}` is the {found} of each period, but `{name}` is needed as its {wanted}; export it again with that statistic"
            ),
            None => format!(
                "`{title}` does not say which statistic it is. Export the {wanted}, and write that word after the name, as in the label `{name} {wanted}`"
            ),
        });
    }
    let unit = match kind {
        Kind::Gauge if name == "DB0AverageTTL" => 1000.0,
        Kind::Gauge => 1.0,
        _ => period_s,
    };
    points
        .iter_mut()
        .for_each(|point| *point = (point.0 + period_s, point.1 / unit));
    Ok(())
}
