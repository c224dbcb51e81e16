//! The results in the forms of `redis-benchmark -q` and `--csv`, which scripts read.

use super::phases::Titles;
use crate::command_line::one_line::totals::{Totals, phases};
use crate::model::recording::records::Recording;
use crate::support::mask;

const HEADING: &str = r#""test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms""#;

/// The title and the results of each test that was started.
fn tests<'a>(
    recording: &'a Recording,
    titles: &'a Titles,
) -> impl Iterator<Item = (String, Totals)> {
    titles.iter().filter_map(|(name, title)| {
        let phases = phases(recording, std::slice::from_ref(name));
        (!phases.is_empty()).then(|| (mask::one_line(title), Totals::of(&phases, None)))
    })
}

pub(super) fn lines(recording: &Recording, titles: &Titles) -> String {
    let line = |(title, totals): (String, Totals)| {
        let (rate, median) = (totals.rate(), totals.percentile_ms(50.0));
        format!("{title}: {rate:.2} requests per second, p50={median:.3} msec")
    };
    tests(recording, titles)
        .map(line)
        .collect::<Vec<_>>()
        .join("\n")
}

pub(super) fn csv(recording: &Recording, titles: &Titles, has_heading: bool) -> String {
    let row = |(title, totals): (String, Totals)| {
        let percentiles = [50.0, 95.0, 99.0, 100.0].map(|share| totals.percentile_ms(share));
        let latencies = [totals.mean_ms(), totals.min_ms()]
            .into_iter()
            .chain(percentiles);
        let latencies: String = latencies.map(|time| format!(",\"{time:.3}\"")).collect();
        format!(
            "\"{}\",\"{:.2}\"{latencies}",
            title.replace('"', "\"\""),
            totals.rate()
        )
    };
    let heading = has_heading.then(|| HEADING.to_owned());
    let rows = heading.into_iter().chain(tests(recording, titles).map(row));
    rows.collect::<Vec<_>>().join("\n")
}
