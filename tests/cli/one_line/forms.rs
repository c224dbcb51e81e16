//! The outputs that scripts for the originals read.

use redis::Commands as _;

use crate::tool::{Ending, Place};

#[test]
fn a_cluster_has_the_columns_of_the_original() {
    let line = "memtier embedded-cluster --cluster-mode -t 1 -c 1 -n 11 --key-maximum 9 --print-percentiles 50,99.9,99.95 --quiet";
    let text = Place::with("")
        .must_end(0, line)
        .stdout
        .replace(" Latency", "");
    let row = |title| {
        Vec::from_iter(
            text.lines()
                .find(|line| line.starts_with(title))
                .unwrap()
                .split_whitespace(),
        )
    };
    assert_eq!(
        row("Type")[4..].join(" "),
        "MOVED/sec ASK/sec Avg. p50 p99.9 p99.950 KB/sec"
    );
    assert_eq!(row("Gets")[4..6], ["0.00", "0.00"]);
    assert_eq!(row("GET")[2], "0.000");
}

#[test]
fn the_printed_workload_of_a_cluster_has_the_pipelines_of_the_original() {
    for (line, setting) in [
        ("bench --cluster -t set", "cluster_pipeline: one_master"),
        ("memtier --cluster-mode", "cluster_pipeline: each_master"),
    ] {
        let workload = Place::with("")
            .must_end(0, &format!("{line} --print-workload"))
            .stdout;
        assert!(workload.contains(setting), "{workload}");
    }
}

#[test]
fn the_commands_of_a_transaction_share_their_key() {
    let place = Place::with("");
    let mut line = place.command("memtier --transaction --print-workload");
    let ending = Ending::of(line.args(["--command=SADD __key__ a", "--command=SREM __key__ a"]));
    let operation = "{ send: 'SADD {key} a', then: ['SREM {key} a'] }";
    assert!(ending.stdout.contains(operation), "{}", ending.stdout);
}

#[test]
fn the_json_file_has_the_bytes_of_each_command_and_the_seconds() {
    let place = Place::with("");
    let line = "memtier embedded -t 1 -c 1 -n 22 --key-pattern S:S --key-maximum 9 --json-out-file a.json --quiet";
    place.must_end(0, line).must_be(0, &["Time-Serie"]);
    let json = place.json("a.json");
    assert_eq!(json["configuration"]["key_pattern"], "S:S");
    let bytes = |row: &str, name: &str| {
        let number = |name: &str| json["ALL STATS"][row][name].as_f64().unwrap();
        (number(name) * 1024.0 / number("Ops/sec")).round()
    };
    assert_eq!(
        [
            bytes("Sets", "KB/sec TX"),
            bytes("Sets", "KB/sec RX"),
            bytes("Gets", "KB/sec TX")
        ],
        [67.0, 5.0, 28.0]
    );
    let seconds = json["ALL STATS"]["Totals"]["Time-Serie"]
        .as_object()
        .unwrap();
    assert_eq!(
        seconds
            .values()
            .map(|one| one["Count"].as_u64().unwrap())
            .sum::<u64>(),
        22
    );
}

#[test]
fn sequential_sizes_grow_with_the_key() {
    let (server, place) = super::start();
    let keys = "--key-pattern S:S --key-minimum 3 --key-maximum 6 --no-prefix --allow overwrite";
    place.must_end(0, &format!("memtier {} -t 1 -c 1 -n 4 --ratio 1:0 {keys} --data-size-range 10-100 --data-size-pattern S --quiet", server.url()));
    let sizes: [u64; 4] =
        [3, 4, 5, 6].map(|key| server.connect().strlen(format!("memtier-{key}")).unwrap());
    assert_eq!(sizes, [10, 40, 70, 100]);
}

#[test]
fn bench_prints_the_summary_of_the_original() {
    let text = Place::with("")
        .must_end(0, "bench embedded -t get -n 20 -c 1")
        .stdout;
    assert!(
        text.starts_with("====== GET ======\n  20 requests completed in "),
        "{text}"
    );
    assert!(
        text.contains("(cumulative count 20)\n\nSummary:\n  throughput summary: "),
        "{text}"
    );
}

#[test]
fn errors_name_the_option() {
    for (line, option) in [
        (
            "bench embedded -t get,set -P 20000",
            "'20000' for '--pipeline",
        ),
        ("bench embedded -t set -d 900000000", "-d: "),
        ("memtier embedded -d 999999999", "--data-size: "),
    ] {
        let text = Place::with("").must_end(2, line).stderr;
        assert!(
            text.contains(option) && !text.contains("--print-workload"),
            "{text}"
        );
    }
}

#[test]
fn the_rate_limit_of_memtier_applies_to_each_master_with_keys() {
    let place = Place::with("");
    for (prefix, rate) in [("a", 600), ("{a}", 200)] {
        place.must_end(0, &format!("memtier embedded-cluster --cluster-mode -t 1 -c 2 -n 30 --rate-limiting 100 --key-prefix {prefix} --out out"));
        let plan = place.json("out/recording.json")["plan"].to_string();
        assert!(plan.contains(&format!(r#""rate":{rate}.0"#)), "{plan}");
    }
}
