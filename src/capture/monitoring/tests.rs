//! Tests of the readers, on files that follow the documentation of their formats.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::*;
use crate::saved::saved;

/// Monday, 4 January 2027, 00:00 UTC.
const START_S: i64 = 1_799_020_800;
const STEP_S: i64 = 300;
const STEPS: i64 = 3 * 288;
const GIB: f64 = 1_073_741_824.0;

/// The hits and the misses per second until the end of a step, and the memory then. Tuesday is busy from 16:00 to 18:00.
fn figures(step: i64) -> [f64; 3] {
    if (481..=504).contains(&step) {
        [2700.0, 300.0, 2.5 * GIB]
    } else {
        [900.0, 100.0, 1.5 * GIB]
    }
}

/// The hits or the misses since the start.
fn counter(step: i64, place: usize) -> f64 {
    (0..=step)
        .map(|step| figures(step)[place] * STEP_S as f64)
        .sum()
}

fn time(step: i64, form: &str) -> String {
    jiff::Timestamp::from_second(START_S + step * STEP_S)
        .unwrap()
        .strftime(form)
        .to_string()
}

fn prometheus(steps: std::ops::RangeInclusive<i64>) -> String {
    let series = |name: &str, value: &dyn Fn(i64) -> f64| {
        let values = steps
            .clone()
            .map(|step| json!([START_S + step * STEP_S, value(step).to_string()]));
        json!({ "metric": { "__name__": name, "instance": "a:9121", "note": "}" }, "values": values.collect::<Value>() })
    };
    let result = [
        series("redis_keyspace_hits_total", &|step| counter(step, 0)),
        series("redis_keyspace_misses_total", &|step| counter(step, 1)),
        series("redis_memory_used_bytes", &|step| {
            if step == 9 {
                f64::NAN
            } else {
                figures(step)[2]
            }
        }),
    ];
    json!({ "status": "success", "data": { "resultType": "matrix", "result": result } }).to_string()
}

fn cloudwatch(steps: std::ops::RangeInclusive<i64>, statistic: &str, status: &str) -> String {
    let result = |label: String, place: usize, factor: i64| {
        let newest_first = steps.clone().rev();
        json!({
            "Id": format!("m{place}"),
            "Label": format!("shop-001 {label}"),
            "Timestamps": newest_first.clone().map(|step| time(step - 1, "%Y-%m-%dT%H:%M:%S+00:00")).collect::<Value>(),
            "Values": newest_first.map(|step| figures(step)[place] * factor as f64).collect::<Value>(),
            "StatusCode": status,
        })
    };
    let results = [
        result(format!("CacheHits {statistic}"), 0, STEP_S),
        result(format!("CacheMisses {statistic}"), 1, STEP_S),
        result("BytesUsedForCache Maximum".to_owned(), 2, 1),
    ];
    format!(
        "{:#}",
        json!({ "MetricDataResults": results, "Messages": [] })
    )
}

fn grafana() -> String {
    let mut text = "sep=;\r\n\"Time\";\"rate(redis_keyspace_hits_total[5m])\";\"rate(redis_keyspace_misses_total[5m])\";\"redis_memory_used_bytes\"\r\n".to_owned();
    for step in 0..=STEPS {
        let [hits, misses, bytes] = figures(step);
        let cells =
            format!("{}K ops/s;{misses};{} GiB", hits / 1000.0, bytes / GIB).replace('.', ",");
        write!(text, "{};{cells}\r\n", time(step, "%Y-%m-%d %H:%M:%S")).unwrap();
    }
    text
}

fn read(files: &[String]) -> Result<History, String> {
    let mut exports = Exports::default();
    for file in files {
        exports.read(Format::of(file).unwrap(), file.as_bytes())?;
    }
    Ok(exports.finish()?.history.unwrap())
}

#[test]
fn a_stray_time_is_refused_in_each_format() {
    let (of_prometheus, of_cloudwatch) = (
        prometheus(0..=STEPS),
        cloudwatch(0..=STEPS, "Sum", "Complete"),
    );
    for (file, usual, stray, named) in [
        (
            &of_prometheus,
            "[1799021100,",
            "[1799021100000,",
            "1799021100000 s",
        ),
        (&of_prometheus, "[1799021100,", "[-5,", "1969-12-31"),
        (
            &of_cloudwatch,
            "2027-01-04T00:05",
            "1970-01-01T00:00",
            "1970-01-01",
        ),
        (
            &grafana(),
            "2027-01-04 00:05",
            "0027-01-04 00:05",
            "0027-01-04",
        ),
        (
            &grafana(),
            "2027-01-06 00:05",
            "2028-01-06 00:05",
            "2028-01-06",
        ),
    ] {
        let error = read(&[file.replacen(usual, stray, 1)]).unwrap_err();
        assert!(error.contains(&format!("the time {named}")), "{error}");
    }
}

#[test]
fn all_five_forms_give_the_same_busiest_hour() {
    let outputs = |form: fn(i64, [f64; 3]) -> String| {
        let texts = (0..=STEPS)
            .map(|step| form(step, [counter(step, 0), counter(step, 1), figures(step)[2]]));
        saved(&[texts.collect()]).history.unwrap()
    };
    let histories = [
        read(&[prometheus(400..=STEPS), prometheus(0..=490)]).unwrap(),
        read(&[
            cloudwatch(490..=STEPS, "Sum", "PartialData"),
            cloudwatch(0..=489, "Sum", "Complete"),
        ])
        .unwrap(),
        read(&[grafana()]).unwrap(),
        outputs(|step, [hits, misses, bytes]| {
            let (uptime_s, now_s) = (1000 + step * STEP_S, START_S + step * STEP_S);
            format!(
                "run_id:a\nserver_time_usec:{now_s}000000\nuptime_in_seconds:{uptime_s}\nused_memory:{bytes}\nkeyspace_hits:{hits}\nkeyspace_misses:{misses}\n"
            )
        }),
        outputs(|step, [hits, misses, bytes]| {
            format!(
                "redis_keyspace_hits_total {hits}\nredis_keyspace_misses_total {misses}\nredis_memory_used_bytes {bytes}\n\
                 redis_start_time_seconds {}\nredis_uptime_in_seconds {}\n",
                START_S - 1000,
                1000 + step * STEP_S
            )
        }),
    ];
    for history in histories {
        let found = (
            history.busiest.reads_per_s,
            history.busiest.misses_per_s,
            history.highest_bytes as f64,
        );
        assert_eq!(found, (3000.0, 300.0, 2.5 * GIB));
        assert!(
            history.busiest_at.starts_with("Tue 2027-01-05 17:"),
            "{}",
            history.busiest_at
        );
    }
}

#[test]
fn an_unknown_meaning_is_refused_with_the_way_to_say_it() {
    let all = 0..=STEPS;
    let rates_as_counter = grafana().replace(
        "rate(redis_keyspace_hits_total[5m])",
        "redis_keyspace_hits_total",
    );
    for (file, words) in [
        (
            cloudwatch(all.clone(), "Average", "Complete"),
            "is the Average of each period, but `CacheHits` is needed as its Sum",
        ),
        (
            cloudwatch(all.clone(), "", "Complete"),
            "as in the label `CacheHits Sum`",
        ),
        (cloudwatch(all.clone(), "Sum", "PartialData"), "is partial"),
        (
            cloudwatch(all.clone(), "Sum", "Forbidden"),
            "has the status Forbidden",
        ),
        (
            grafana().replace("rate(", "increase("),
            "neither a counter nor known to be a rate",
        ),
        (
            grafana().replace("[5m])", "[5m]) * 60"),
            "neither a counter nor known to be a rate",
        ),
        (grafana().replace("ops/s", "ops/m"), "has an unknown unit"),
        (
            grafana().replace("rate(redis_keyspace_hits_total[5m])", "hits"),
            "it is unknown what the series `hits` measure",
        ),
        (rates_as_counter, "too few digits"),
        (
            prometheus(all.clone()).replace("matrix", "vector"),
            "query_range",
        ),
        (prometheus(all)[..30_000].to_owned(), "ends in the middle"),
        (
            r#"{"status":"error","errorType":"bad_data","error":"too many points"}"#.to_owned(),
            "an error: too many points",
        ),
    ] {
        let error = read(&[file]).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_counter_that_is_reset_and_an_hour_that_comes_twice_are_no_peaks() {
    let mut text = "Time,redis_keyspace_hits_total,redis_keyspace_misses_total\n".to_owned();
    for step in 0..STEPS {
        let (local, since) = (step - 12 * i64::from(step >= 300), step % 700 + 1);
        writeln!(
            text,
            "{},{},{}",
            time(local, "%Y-%m-%d %H:%M:%S"),
            900 * since * STEP_S,
            100 * since * STEP_S
        )
        .unwrap();
    }
    let history = read(&[text]).unwrap();
    assert_eq!(
        (history.seconds, history.restarts.len()),
        (((STEPS - 1) * STEP_S) as f64, 1)
    );
    assert!(
        history
            .column(Metric::Misses)
            .iter()
            .all(|per_s| *per_s == 100.0)
    );
}

#[test]
fn series_that_would_hide_or_double_a_node_are_refused() {
    let first = prometheus(0..=STEPS);
    for (second, words) in [
        (
            first.replace("0000\"", "1000\""),
            "two values at the same times",
        ),
        (
            cloudwatch(0..=STEPS, "Sum", "Complete"),
            "count each node twice",
        ),
    ] {
        let error = read(&[first.clone(), second]).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn no_note_and_no_error_quotes_a_label() {
    let private = "redis://app:Hush@a:6379";
    let all = 0..=STEPS;
    let of_prometheus = prometheus(all.clone()).replace("a:9121", private);
    let of_cloudwatch =
        |statistic, status| cloudwatch(all.clone(), statistic, status).replace("shop-001", "Hush");
    let of_grafana = grafana().replace("_total[5m])", &format!("_total[5m]) {private}"));
    let warning = format!(r#""warnings":["no answer from {private}"],"status""#);
    for file in [
        of_prometheus.replace("redis_memory_used_bytes", "redis_up"),
        of_prometheus.replace("redis_keyspace_hits_total", "hits"),
        of_prometheus.replace("redis_keyspace_misses_total", "redis_keyspace_hits_total"),
        of_prometheus.replace("\"status\"", &warning),
        of_cloudwatch("Sum", "Complete").replace("BytesUsedForCache", "CPUUtilization"),
        of_cloudwatch("Average", "Complete"),
        of_cloudwatch("Sum", "PartialData"),
        of_cloudwatch("Sum", "Forbidden"),
        of_grafana.replace("redis_memory_used_bytes", private),
        of_grafana.replace("rate(", "increase("),
        of_grafana.replace("ops/s", "ops/m"),
    ] {
        let told = read(&[file]).map_or_else(|error| error, |history| history.notes.concat());
        assert!(!told.is_empty() && !told.contains("Hush"), "{told}");
    }
}

#[test]
fn a_trace_is_no_export() {
    for header in ["time,key,size", "Time,Key,Hits", "timestamp,id,misses,key"] {
        assert_eq!(Format::of(&format!("{header}\n1,2,3\n")), None, "{header}");
    }
}
