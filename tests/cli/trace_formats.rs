//! The same requests mean the same in every format that can hold them.

use std::collections::{BTreeMap, VecDeque};
use std::fs;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::tool::Place;

const TRACES: u64 = 50;
const VALUE_BYTES: u32 = 1000;

struct Row {
    time_s: u32,
    key: u32,
    operation: &'static str,
    /// 0 for a read that has missed.
    bytes: u32,
    ttl_s: u32,
}

/// Whether the trace with this seed has more than reads and refills, so that a list of keys cannot hold it.
fn has_changes(seed: u64) -> bool {
    seed % 2 == 1
}

/// Records an application that stores a key after its miss, before a cache that evicts in the order of insertion.
fn draw(seed: u64) -> Vec<Row> {
    let mut random = StdRng::seed_from_u64(seed);
    let keys = random.random_range(200..600);
    let room = random.random_range(60..600);
    let skew = random.random_range(1.5..3.0);
    let ttl_s = [0, 86_400][random.random_range(0..2)];
    let mut cached = VecDeque::new();
    if has_changes(seed) {
        cached.extend(1..random.random_range(1..50));
    }
    let mut rows = Vec::new();
    for request in 0..1200 {
        let key = 1 + (random.random::<f64>().powf(skew) * f64::from(keys)) as u32;
        let mut add = |operation, bytes| {
            rows.push(Row {
                time_s: 1_700_000_000 + request / 20,
                key,
                operation,
                bytes,
                ttl_s: if operation == "set" { ttl_s } else { 0 },
            });
        };
        match (cached.contains(&key), random.random_range(0..20)) {
            (true, 0) if has_changes(seed) => add("set", VALUE_BYTES),
            (true, 1) if has_changes(seed) => {
                add("delete", 0);
                cached.retain(|other| *other != key);
            }
            (true, _) => add("get", VALUE_BYTES),
            (false, _) => {
                add("get", 0);
                add("set", VALUE_BYTES);
                cached.push_front(key);
                cached.truncate(room);
            }
        }
    }
    rows
}

/// Version 3 of libCacheSim's format.
fn lcs(rows: &[Row]) -> Vec<u8> {
    let magic = 0x1234_5678_9abc_def0_u64.to_le_bytes();
    let mut bytes = [&magic[..], &3_u64.to_le_bytes(), &[0; 8192 - 24], &magic].concat();
    for row in rows {
        let operation: u32 = match row.operation {
            "get" => 1,
            "set" => 3,
            _ => 9,
        };
        bytes.extend(row.time_s.to_le_bytes());
        bytes.extend(u64::from(row.key).to_le_bytes());
        bytes.extend(u64::from(row.bytes).to_le_bytes());
        bytes.extend(operation.to_le_bytes());
        bytes.extend(row.ttl_s.to_le_bytes());
        bytes.extend((-1_i64).to_le_bytes());
    }
    bytes
}

/// The files in the formats that hold no writes.
fn only_reads(rows: &[Row]) -> [(&'static str, Vec<u8>); 5] {
    let reads = || rows.iter().filter(|row| row.operation == "get");
    let oracle_general = reads().flat_map(|row| {
        let key = u64::from(row.key).to_le_bytes();
        [
            &row.time_s.to_le_bytes()[..],
            &key,
            &VALUE_BYTES.to_le_bytes(),
            &(-1_i64).to_le_bytes(),
        ]
        .concat()
    });
    [
        ("oracleGeneral", oracle_general.collect()),
        (
            "ids",
            reads()
                .flat_map(|row| format!("k{}\n", row.key).into_bytes())
                .collect(),
        ),
        (
            "lis",
            reads()
                .flat_map(|row| format!("{} 1 0 0\n", row.key).into_bytes())
                .collect(),
        ),
        (
            "cache2k",
            reads().flat_map(|row| row.key.to_be_bytes()).collect(),
        ),
        (
            "cache2k_database",
            reads()
                .flat_map(|row| (0x88 << 24 | row.key << 9).to_be_bytes())
                .collect(),
        ),
    ]
}

/// Writes the trace with this seed in each format, and returns the names of the files.
fn write(place: &Place, seed: u64) -> Vec<String> {
    let rows = draw(seed);
    let table = |headings: &str, line: fn(&Row) -> String| {
        (headings.to_owned() + &rows.iter().map(line).collect::<String>()).into_bytes()
    };
    let mut files = vec![
        (
            "table",
            table("time,key,size,op,ttl\n", |row| {
                format!(
                    "{},k{:04},{},{},{}\n",
                    row.time_s, row.key, row.bytes, row.operation, row.ttl_s
                )
            }),
        ),
        (
            "twitter",
            table("", |row| {
                format!(
                    "{},k{:04},5,{},1,{},{}\n",
                    row.time_s, row.key, row.bytes, row.operation, row.ttl_s
                )
            }),
        ),
        (
            "kvcache",
            table(
                "op_time,key,key_size,op,op_count,size,cache_hits,ttl\n",
                |row| {
                    let operation = row.operation.to_uppercase();
                    format!(
                        "{},k{:04},5,{operation},1,{},0,{}\n",
                        row.time_s, row.key, row.bytes, row.ttl_s
                    )
                },
            ),
        ),
        ("lcs", lcs(&rows)),
    ];
    if !has_changes(seed) {
        files.extend(only_reads(&rows));
    }
    let save = |(format, bytes): (&str, Vec<u8>)| {
        let name = format!("{seed}.{format}");
        fs::write(place.folder().join(&name), bytes).unwrap();
        name
    };
    files.into_iter().map(save).collect()
}

fn check_study(traces: u64, options: &str) {
    let place = Place::with("");
    let files: Vec<_> = (0..traces).flat_map(|seed| write(&place, seed)).collect();
    place.must_end(
        0,
        &format!(
            "simulate {} --capacity 10% --out out {options}",
            files.join(" ")
        ),
    );
    let mut first_results = BTreeMap::new();
    let table = place.text("out/study.csv");
    for line in table.lines().skip(1) {
        let cells: Vec<_> = line.split(',').collect();
        let (seed, format) = cells[0].split_once('.').unwrap();
        let result = cells[3..8].join(",");
        assert_eq!(
            first_results
                .entry((seed, cells[1]))
                .or_insert_with(|| result.clone()),
            &result,
            "{line}"
        );
        // All values are equally large, so both miss ratios are the same.
        let has_sizes = ["table", "twitter", "kvcache", "lcs", "oracleGeneral"].contains(&format);
        assert_eq!(cells[8], if has_sizes { cells[7] } else { "" }, "{line}");
    }
    assert_eq!(first_results.len() as u64, 6 * traces);
}

fn share_read_once(rows: &[Row]) -> f64 {
    let mut reads = BTreeMap::<u32, u32>::new();
    for row in rows.iter().filter(|row| row.operation == "get") {
        *reads.entry(row.key).or_default() += 1;
    }
    reads.values().filter(|count| **count == 1).count() as f64 / reads.len() as f64
}

fn check_reports(traces: u64) {
    let place = Place::with("");
    for seed in 0..traces {
        let profile = |file: &String| {
            let said = place.must_end(0, &format!("report {file} --out out --output-format json"));
            let mut report: serde_json::Value = serde_json::from_str(&said.stdout).unwrap();
            // The names of the keys count too, and not all formats have sizes.
            report["profile"]["bytes"].take();
            report["profile"].take()
        };
        let files = write(&place, seed);
        let first = profile(&files[0]);
        let error = first["used_once_share"].as_f64().unwrap() - share_read_once(&draw(seed));
        assert!(error.abs() < 1e-9, "seed {seed}: {first}");
        for file in &files[1..] {
            assert_eq!(profile(file), first, "{file}");
        }
    }
}

#[test]
fn each_policy_has_the_same_misses_in_every_format() {
    check_study(4, "");
    check_study(4, "--on-miss set");
}

#[test]
fn a_report_is_the_same_in_every_format() {
    check_reports(1);
}

#[test]
fn fifty_drawn_traces_mean_the_same_in_every_format() {
    check_study(TRACES, "");
    check_study(TRACES, "--on-miss set");
    check_reports(TRACES);
}

#[test]
fn a_key_is_gone_in_the_second_of_its_deadline() {
    let place = Place::with("");
    let rows = (0..40).map(|turn| {
        let time_s = turn / 10 * 60;
        let key = turn % 10;
        format!("{time_s},k{key},2,0,1,get,0\n{time_s},k{key},2,9,1,set,60\n{time_s},k{key},2,9,1,get,0\n")
    });
    fs::write(place.folder().join("t.csv"), rows.collect::<String>()).unwrap();
    for on_miss in ["learn", "set"] {
        let line = format!(
            "simulate t.csv --capacity 99 --policy lru --on-miss {on_miss} --out out --output-format json"
        );
        let output: serde_json::Value =
            serde_json::from_str(&place.must_end(0, &line).stdout).unwrap();
        assert_eq!(output["caches"][0]["misses"], 40, "{on_miss}");
    }
}
