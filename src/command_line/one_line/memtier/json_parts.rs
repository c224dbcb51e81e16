//! The parts of memtier_benchmark's JSON file that its table does not have.

use std::collections::BTreeMap;
use std::path::PathBuf;

use base64::Engine as _;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer as _, V2DeflateSerializer};
use serde_json::{Map, Value, json};

use super::Arguments;
use super::numbers::Pattern;
use crate::command_line::one_line::totals::Totals;
use cachebench_model::recording::records::{Interval, PhaseRecord, Recording};
use cachebench_support::mask;

pub(super) fn rounded(number: f64) -> f64 {
    (number * 1e3).round() / 1e3
}

/// The key of a percentile, which the original cuts after six characters.
pub(super) fn percentile_key(share: f64, digits: usize) -> String {
    format!("p{share:.digits$}").chars().take(6).collect()
}

/// The options, without passwords.
#[rustfmt::skip]
pub(super) fn configuration(arguments: &Arguments, recording: &Recording) -> Value {
    let Arguments { load, requests, keys, values, results, tls, .. } = arguments;
    let path = |file: &Option<PathBuf>| file.as_ref().map(|file| file.display().to_string());
    let pair = |both: Option<(u64, u64)>| both.map_or("0:0".to_owned(), |(a, b)| format!("{a}:{b}"));
    let sizes = values.data_size_list.iter().flat_map(|list| &list.0);
    let sizes = Vec::from_iter(sizes.map(|one| pair(Some(*one)))).join(",");
    let has_one_size = sizes.is_empty() && values.data_size_range.is_none();
    let is_zipf = [keys.key_pattern.0, keys.key_pattern.1].contains(&Pattern::Zipf);
    let parts = [
        json!({
            "server": arguments.server, "port": arguments.port, "unix socket": arguments.unix_socket,
            "uri": arguments.server().target.map_or(String::new(), |_| recording.first_plan().target.name()),
            "address family": "Unspecified", "protocol": arguments.protocol, "select-db": arguments.select_db.unwrap_or(0),
            "authenticate": arguments.authenticate.as_ref().map_or("", |_| mask::MASK),
            "connection_timeout": arguments.connection_timeout.unwrap_or(0),
            "tls": tls.tls.to_string(), "cert": path(&tls.cert), "key": path(&tls.key), "cacert": path(&tls.cacert),
            "tls_skip_verify": arguments.tls_skip_verify.to_string(), "sni": tls.sni,
        }),
        json!({
            "run_count": load.run_count, "requests": load.test_time.map_or(arguments.requests_per_client(), |_| 0),
            "rate_limit": load.rate_limiting.unwrap_or(0), "clients": load.clients, "threads": load.threads,
            "test_time": load.test_time.unwrap_or(0), "pipeline": arguments.own.pipeline(load.pipeline),
            "reconnect_interval": load.reconnect_interval.unwrap_or(0), "ratio": pair(Some(requests.ratio)),
            "expiry_range": pair(requests.expiry_range), "multi_key_get": requests.multi_key_get.unwrap_or(0),
            "wait-ratio": pair(requests.wait_ratio), "num-slaves": pair(Some(requests.num_slaves)),
            "wait-timeout": pair(Some(requests.wait_timeout)).replace(':', "-"),
        }),
        json!({
            "data_size": if has_one_size { values.data_size } else { 0 }, "data_offset": values.data_offset,
            "random_data": values.random_data.to_string(), "data_size_range": pair(values.data_size_range), "data_size_list": sizes,
            "data_size_pattern": values.data_size_pattern, "key_prefix": keys.key_prefix, "key_minimum": keys.key_minimum,
            "key_maximum": keys.key_maximum, "key_pattern": format!("{}:{}", keys.key_pattern.0.letter(), keys.key_pattern.1.letter()),
            "key_stddev": keys.key_stddev.unwrap_or(0.0), "key_median": keys.key_median.unwrap_or(0.0),
            "key_zipf_exp": if is_zipf { keys.key_zipf_exp } else { 0.0 },
        }),
        json!({
            "out_file": path(&results.out_file), "print-all-runs": results.print_all_runs.to_string(), "client_stats": null, "debug": 0,
            "data_import": null, "data_verify": "false", "verify_only": "false", "generate_keys": "false", "no-expiry": "false",
            "thread_conn_start_min_jitter_micros": 0, "thread_conn_start_max_jitter_micros": 0,
        }),
        load.clients_start.map_or(Value::Null, |start| json!({
            "clients_start": start, "clients_step": load.clients_step, "step_duration": load.step_duration,
        })),
    ];
    let entries = parts.iter().filter_map(Value::as_object).flatten();
    entries.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// The latencies in microseconds, as in a log of HdrHistogram.
pub(super) fn compressed_histogram(totals: &Totals) -> Option<String> {
    let (mut histogram, mut bytes) = (
        Histogram::<u64>::new_with_bounds(10, 6_000_000_000, 3).ok()?,
        Vec::new(),
    );
    for (time_ns, count) in totals.recorded() {
        histogram.saturating_record_n(time_ns / 1000, count);
    }
    V2DeflateSerializer::new()
        .serialize(&histogram, &mut bytes)
        .ok()?;
    Some(base64::engine::general_purpose::STANDARD.encode(bytes))
}

/// The results of all requests for each second of `phases`.
pub(super) fn time_series(
    recording: &Recording,
    phases: &[&PhaseRecord],
    percentiles: &[f64],
) -> Map<String, Value> {
    let mut seconds: BTreeMap<u64, Vec<&Interval>> = BTreeMap::new();
    let mut first_s = None;
    for repetition in recording.repetitions() {
        let is_own = |one: &&Interval| {
            repetition
                .phases
                .get(one.phase)
                .is_some_and(|own| phases.iter().any(|phase| phase.name == own.name))
        };
        for one in repetition.timeline.iter().filter(is_own) {
            let middle_s = one.at_s + one.length_s / 2.0 - *first_s.get_or_insert(one.at_s);
            seconds.entry(middle_s as u64).or_default().push(one);
        }
    }
    seconds
        .iter()
        .map(|(at, intervals)| (at.to_string(), second(intervals, percentiles)))
        .collect()
}

fn second(intervals: &[&Interval], percentiles: &[f64]) -> Value {
    let mut json = json!({ "Count": intervals.iter().map(|one| one.operations).sum::<u64>() });
    let mut ranges = Vec::from_iter(intervals.iter().flat_map(|one| &one.latencies).copied());
    ranges.sort_unstable();
    let max_ms = intervals
        .iter()
        .map(|one| one.max_s * 1e3)
        .fold(0.0, f64::max);
    let middle_ms = |range: u16| {
        (f64::from(range / 4).exp2() * (1.125 + f64::from(range % 4) / 4.0) / 1e6).min(max_ms)
    };
    let count: f64 = ranges.iter().map(|(_, count)| *count as f64).sum();
    if count == 0.0 {
        return json;
    }
    let percentile = |share: f64| {
        let mut left = count * share / 100.0;
        let found = ranges.iter().find(|(_, own)| {
            left -= *own as f64;
            left <= 0.0
        });
        rounded(found.map_or(max_ms, |(range, _)| middle_ms(*range)))
    };
    let sum: f64 = ranges
        .iter()
        .map(|(range, count)| middle_ms(*range) * *count as f64)
        .sum();
    json["Average Latency"] = rounded(sum / count).into();
    json["Accumulated Latency"] = (sum as u64).into();
    json["Min Latency"] = percentile(0.0).into();
    json["Max Latency"] = rounded(max_ms).into();
    for share in percentiles {
        json[percentile_key(*share, 2)] = percentile(*share).into();
    }
    json
}
