//! Tests tables and logs as databases, spreadsheets and viewers of logs export them.

use std::fs;

use serde_json::{Value, json};

use crate::tool::Place;

const ROWS: usize = 40;

fn saved(text: &str) -> Place {
    let place = Place::with("");
    fs::write(place.folder().join("t.csv"), text).expect("room for a file");
    place
}

/// Fills in `template` for each request. Every second, a new key is written and then read.
fn rows(template: &str) -> Vec<String> {
    let row = |index: usize| {
        let row = template.replace("SEC", &format!("{:02}", index / 2));
        row.replace("OP", ["set", "get"][index % 2])
            .replace("VALUE", [" \"1\"", ""][index % 2])
            .replace("TOOK", &(index * 7 % 11).to_string())
            + "\n"
    };
    (0..ROWS).map(row).collect()
}

fn summary(place: &Place, options: &str) -> Value {
    let printed = place
        .must_end(0, &format!("check t.csv --output-format json{options}"))
        .stdout;
    let trace = &serde_json::from_str::<Value>(&printed).expect("JSON")["files"][0]["traces"][0];
    json!([trace["requests"], trace["keys"], trace["duration_s"]])
}

/// Returns the hits and misses in a cache for one key.
fn reads(place: &Place, options: &str) -> (u64, u64) {
    place.must_end(
        0,
        &format!("simulate t.csv --capacity 1 --on-miss nothing --out out{options}"),
    );
    let phase = &place.recording().variants[0].repetitions[0].phases[0];
    (phase.hits, phase.misses)
}

#[test]
fn every_export_has_the_same_requests() {
    for (above, row, below) in [
        ("timestamp,key,op,time_ms", "17000000SEC,kSEC,OP,TOOK", ""),
        ("time,key,op,ts", "TOOK,kSEC,OP,SEC", ""),
        (
            "expires_at,request_time,created_at,key,op",
            "18000000SEC000,0.TOOK,2024-01-02 10:00:SEC+00,kSEC,OP",
            "",
        ),
        (
            "\"@timestamp\",key,op,ttl",
            "\"Jan 2, 2024 @ 10:00:SEC.000\",kSEC,OP,-1",
            "",
        ),
        (
            "time;key;note;op;ttl",
            "SEC;kSEC;\"slow;\r\n\"\"twice\"\"\";OP;−1\r",
            "",
        ),
        ("time\tkey\tnote\top", "SEC\tkSEC\t\"slow\ntwice\"\tOP", ""),
        (
            " time | key | op | note\n------+-----+----+---",
            " 2024-01-02 10:00:SEC | kSEC | OP | a+\n | | | b",
            "(40 rows)\n\nTime: 1.5 ms\n",
        ),
        ("time,key,op", "SEC,kSEC,OP", "(40 Zeilen)\n"),
        (
            "+--+--+\n| time | key | op | ttl |\n+--+--+",
            "| SEC | kSEC | OP | NULL |",
            "+--+--+\n40 rows in set (0.00 sec)\n",
        ),
        (
            "time  key  op\n----  ---  --",
            "SEC   kSEC  OP",
            "\n(40 rows affected)\n",
        ),
        (
            "   ┌─time─┬─key─┬─op─┬─ttl─┐",
            "1. │ SEC │ kSEC │ OP │ ᴺᵁᴸᴸ │",
            "   └──┴──┴──┴──┘\n40 rows in set. Elapsed: 0.002 sec.\n",
        ),
        (
            "event_time\tkey\top\tttl\nDateTime\tString\tString\tNullable(Int32)",
            "2024-01-02 10:00:SEC\tkSEC\tOP\t\\N",
            "",
        ),
    ] {
        let mut rows = rows(row);
        for _ in 0..2 {
            let text = format!("{above}\n{}{below}", rows.concat());
            assert_eq!(summary(&saved(&text), ""), json!([40, 20, 19.0]), "{text}");
            rows.reverse();
        }
    }
}

#[test]
fn rows_are_put_in_order_however_short_the_file() {
    for (above, row) in [
        ("time,key,op\n", "1700000000.0SEC,kSEC,OP"),
        ("", r#"1700000000.0SEC [0 c] "OP" "kSEC"VALUE"#),
    ] {
        let rows = rows(row);
        let newest_first = (0..ROWS).rev().collect();
        let by_host = (0..ROWS).step_by(2).chain((1..ROWS).step_by(2)).collect();
        let shuffled: Vec<_> = (0..ROWS)
            .map(|index| index / 2 * 9 % 20 * 2 + index % 2)
            .collect();
        for order in [newest_first, by_host, shuffled] {
            let text = order
                .iter()
                .fold(above.to_owned(), |text, index| text + &rows[*index]);
            assert_eq!(reads(&saved(text.trim_end()), ""), (20, 0), "{text}");
        }
    }
}

#[test]
fn times_of_day_are_not_sorted_across_midnight() {
    let place = saved("timestamp,key\n23:59:58,a\n23:59:59,b\n00:00:01,c\n");
    place
        .must_end(2, "check t.csv")
        .must_be(2, &["before that of an earlier record"]);
}

#[test]
fn a_column_of_latencies_alone_gives_no_times() {
    let place = saved(&format!(
        "key,op,time_ms\n{}",
        rows("kSEC,OP,TOOK").concat()
    ));
    assert_eq!(summary(&place, ""), json!([40, 20, null]));
    place
        .must_end(0, "check t.csv")
        .must_be(0, &["goes up and down"]);
}

#[test]
fn a_written_unit_wins_over_the_heading() {
    for heading in ["time (in days)", "time_ms", "time (min)"] {
        let place = saved(&format!("{heading},key\n{}", rows("SEC,kSEC").concat()));
        assert_eq!(summary(&place, " --time-unit s"), json!([40, 20, 19.0]));
    }
}

#[test]
fn a_missing_quote_does_not_swallow_rows() {
    let place = saved("time,key,note\n1,a,\n2,b,\"slow\n3,c,\n4,d,\n");
    place
        .must_end(2, "check t.csv")
        .must_be(2, &["a quoted cell continues"]);
}

#[test]
fn commands_on_collections_use_their_whole_key() {
    let place = saved(
        "time,key,op,ttl\n0,a,HDEL,\n0,a,HGET,\n1,a,HSET,5\n1,,PING,\n2,a,HINCRBY,-1\n3,a,HGETALL,\n3,a,HMGET,\n9,a,HGET,\n",
    );
    assert_eq!(reads(&place, ""), (2, 2));
}

#[test]
fn lines_of_monitor_may_have_a_prefix() {
    for (prefix, other) in [
        (
            "\x1b[36mredis-1  | \x1b[0m",
            "web-1  | \"GET / HTTP/1.1\" 200",
        ),
        (
            "[pod/redis-0/monitor] 2024-01-02T10:00:00.5Z ",
            "[pod/redis-0/monitor] OK",
        ),
        ("node.1.log:TOOK:", "--"),
        ("Jan 02 10:00:00 host redis-cli[71]: ", "-- Boot 12ab --"),
    ] {
        let mut lines = rows(&format!(
            r#"{prefix}17000000SEC.000001 [0 [::1]:5] "OP" "kSEC"VALUE"#
        ));
        lines.insert(9, format!("{other}\n"));
        assert_eq!(
            summary(&saved(&lines.concat()), ""),
            json!([40, 20, 19.0]),
            "{prefix}"
        );
    }
}

/// Only one of the two keys can stay, and a read does not bring the other back.
#[test]
fn belady_keeps_only_what_was_written() {
    let place = saved("key,op\na,set\nb,set\na,get\na,get\nb,get\nb,get\nb,get\n");
    assert_eq!(reads(&place, " --policy belady"), (3, 2));
}
