//! Tests every trace format with small generated traces, also with compressed and corrupted ones. `tests/pure/traces/`
//! reads real traces.

use std::io::Write;

use proptest::prelude::*;

use super::*;

fn all(bytes: &[u8], format: &Format) -> Result<Vec<String>, TraceError> {
    let mut trace = Trace::new("t", std::io::Cursor::new(bytes.to_vec()), format)?;
    let mut seen = Vec::new();
    while let Some(request) = trace.next()? {
        seen.push(told(request));
    }
    Ok(seen)
}

fn told(request: Request<'_>) -> String {
    let what = match request.action {
        Action::Command(arguments) => arguments
            .iter()
            .map(|a| quoted_start(&String::from_utf8_lossy(a)))
            .collect::<Vec<_>>()
            .join(" "),
        Action::Access(access) => {
            let key = match access.key {
                Key::Id(id) => id.to_string(),
                Key::Name(name) => quoted_start(&String::from_utf8_lossy(name)),
            };
            format!(
                "{:?} {key} {:?} {:?}",
                access.kind, access.size, access.ttl_s
            )
        }
    };
    match request.database {
        0 => format!("{} {what}", request.at_ns),
        number => format!("{} db{number} {what}", request.at_ns),
    }
}

fn failure(bytes: &[u8], format: &Format) -> String {
    all(bytes, format)
        .expect_err("should be refused")
        .to_string()
}

fn oracle(records: &[(u32, u64, u32)]) -> Vec<u8> {
    let record = |(time, id, size): &(u32, u64, u32)| {
        [
            &time.to_le_bytes()[..],
            &id.to_le_bytes(),
            &size.to_le_bytes(),
            &(-1i64).to_le_bytes(),
        ]
        .concat()
    };
    records.iter().flat_map(record).collect()
}

fn columns() -> Columns {
    table("key", "when", "bytes", "op")
}

#[test]
fn slight_disorder_is_accepted_and_unsorted_traces_are_not() {
    let line = |time: u32| format!("{time}.5 [0 127.0.0.1:5] \"get\" \"a\"\n");
    let of = |times: [u32; 3]| times.map(line).concat().into_bytes();
    let read = all(&of([100, 95, 101]), &Format::Monitor).unwrap();
    assert_eq!(read, ["0 `get` `a`", "0 `get` `a`", "1000000000 `get` `a`"]);
    let refused = failure(&of([100, 300, 105]), &Format::Monitor);
    assert!(
        refused.contains("record 3")
            && refused.contains("195 s before")
            && refused.contains("sort -n"),
        "{refused}"
    );
}

/// Returns the column settings of a table. Each column is given by name or position; an empty text means that there is
/// no such column.
fn table(key: &str, time: &str, size: &str, operation: &str) -> Columns {
    let column = |name: &str| Some(name.to_owned()).filter(|name| !name.is_empty());
    Columns {
        key: key.to_owned(),
        time: column(time),
        size: column(size),
        operation: column(operation),
        ttl: None,
        count: None,
        time_unit: None,
        operations: Vec::new(),
    }
}

#[test]
fn oracle_general_plain_and_packed() {
    let plain = oracle(&[(100, 7, 64), (102, u64::MAX, 0)]);
    let expected = [
        "0 Get 7 Some(64) None",
        "2000000000 Get 18446744073709551615 Some(0) None",
    ];
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&plain).unwrap();
    for bytes in [
        plain.clone(),
        zstd::encode_all(&plain[..], 1).unwrap(),
        gzip.finish().unwrap(),
    ] {
        assert_eq!(all(&bytes, &Format::OracleGeneral).unwrap(), expected);
    }
}

#[test]
fn an_incomplete_record_is_reported_with_its_position() {
    let mut bytes = oracle(&[(1, 1, 1), (2, 2, 2)]);
    bytes.truncate(30);
    assert_eq!(
        failure(&bytes, &Format::OracleGeneral),
        "t, record 2, byte 24: the last record has only 6 of 24 bytes; check that the trace format is right, or copy the file again if it is truncated"
    );
}

#[test]
fn corrupt_compressed_data_is_an_error() {
    let packed = zstd::encode_all(&oracle(&vec![(1, 1, 1); 1000])[..], 1).unwrap();
    let error = failure(&packed[..packed.len() - 5], &Format::OracleGeneral);
    assert!(
        error.starts_with("t: cannot read the trace after record "),
        "{error}"
    );
    assert!(error.contains(" at byte "), "{error}");
}

#[test]
fn named_columns_in_any_order() {
    let text = b"op,Key,when,bytes,other\nGET,a,5.25,10,x\nset,\"b,c\",6,,y\nget,d,,1,z\n";
    let expected = [
        "0 Get `a` Some(10) None",
        "750000000 Set `b,c` None None",
        "750000000 Get `d` Some(1) None",
    ];
    assert_eq!(all(text, &Format::Csv(columns())).unwrap(), expected);
}

#[test]
fn invalid_columns_and_variants_are_reported_with_their_position() {
    let format = Format::Csv(columns());
    assert_eq!(
        failure(b"key,when,size\n", &format),
        "t: the file has no column `bytes`; write a name from its first line (`key`, `when`, `size`) or, if the file has no \
         column names, a position, as in columns: { key: 1 }"
    );
    assert_eq!(
        failure(b"key,when,bytes,op\na,1,1,get\nb,1,many,get\n", &format),
        "t, record 2, byte 28: the size is `many`, not a whole number; check the trace format and its columns"
    );
}

#[test]
fn twitter_rows() {
    let text = b"0,nz:u:eeW511W3dcH3de3d15ec,22,304,31,get,0\n3,nz:u,26,40,3,cas,86400\n";
    let expected = [
        "0 Get `nz:u:eeW511W3dcH3de3d15ec` Some(304) None",
        "3000000000 Replace `nz:u` Some(40) Some(86400)",
    ];
    assert_eq!(all(text, &Format::Twitter).unwrap(), expected);
    assert_eq!(
        failure(b"0,a,1,304,31,get,0\n3,b,1\n", &Format::Twitter),
        "t, record 2, byte 19: the row has only 3 of 7 columns; check the trace format and its columns, or remove the row if the file is \
         truncated"
    );
}

#[test]
fn ids_one_a_line() {
    assert_eq!(
        all(b"17\r\n\nx y\n9", &Format::Ids).unwrap(),
        [
            "0 Get `17` None None",
            "0 Get `x y` None None",
            "0 Get `9` None None"
        ]
    );
}

#[test]
fn monitor_lines() {
    let text = b"OK\n1339518083.107412 [0 127.0.0.1:60866] \"SET\" \"a \\\"b\\\"\" \"\\x00\\n\"\n1339518084.107412 [9 unix:/tmp/s] \"ping\"\n";
    assert_eq!(
        all(text, &Format::Monitor).unwrap(),
        ["0 `SET` `a \\\"b\\\"` `\\0\\n`", "1000000000 db9 `ping`"]
    );
    assert_eq!(
        failure(b"1.5 [0 lua] \"get\" \"ab\n", &Format::Monitor),
        "t, record 1, byte 0: a quoted argument has no closing quote; the line may be truncated, so remove it"
    );
}

#[test]
fn a_monitor_log_may_end_within_a_line() {
    let text = b"1.5 [0 a:1] \"get\" \"a\"\n1.5 [0 a:1] \"get\" \"b";
    for cut in [text.len(), text.len() - 1, text.len() - 9, text.len() - 15] {
        let requests = all(&text[..cut], &Format::Monitor).unwrap();
        assert_eq!(requests, ["0 `get` `a`"], "{cut}");
    }
}

/// An xz file that consists of two streams with zeros between them. The decompressed lines are `a`, `b` and `c`.
const TWO_XZ_STREAMS: &[u8] = b"\xfd7zXZ\x00\x00\x04\xe6\xd6\xb4F\x02\x00!\x01\x1c\x00\x00\x00\x10\xcfX\xcc\x01\x00\x03a\nb\n\x00D\x8e,\
\xb5\xad\xa0\xcd\xac\x00\x01\x1c\x04o,\x9c\xc1\x1f\xb6\xf3}\x01\x00\x00\x00\x00\x04YZ\x00\x00\x00\x00\xfd7zXZ\x00\x00\x01i\"\xde6\x02\x00!\
\x01\x16\x00\x00\x00t/\xe5\xa3\x01\x00\x01c\n\x00\x00\x00\x85\xc3\xdc\xef\x00\x01\x16\x02\xd0a\x10\xd2\x90B\x99\r\x01\x00\x00\x00\x00\x01YZ";

#[test]
fn xz_and_bzip2_are_unpacked_to_their_end() {
    let expected = ["a", "b", "c"].map(|key| format!("0 Get `{key}` None None"));
    assert_eq!(all(TWO_XZ_STREAMS, &Format::Ids).unwrap(), expected);
    let packed = |text: &[u8]| {
        let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        bzip2.write_all(text).unwrap();
        bzip2.finish().unwrap()
    };
    let two = [packed(b"a\nb\n"), packed(b"c\n")].concat();
    assert_eq!(all(&two, &Format::Ids).unwrap(), expected);
    for cut in [
        &TWO_XZ_STREAMS[..30],
        &TWO_XZ_STREAMS[..100],
        &two[..two.len() - 9],
    ] {
        let error = failure(cut, &Format::Ids);
        assert!(error.contains("check that the file is complete"), "{error}");
    }
}

/// The lines `a` and `b` after `xz --check=sha256 --lzma2=dict=128MiB`.
const XZ_WITH_SHA_256: &[u8] = b"\xfd\x37zXZ\x00\x00\x0a\xe1\xfb\x0c\xa1\x02\x00\x21\x01\x1e\x00\x00\x00\x9b\x07Qf\x01\x00\x03a\x0ab\x0a\x00\
\x91\x11i\xdd\xaa\xf1F\xaf\xf5\x39\xf5\x8c\x26\xc4\x89\xaf\x3b\x89\x2d\xff\x0f\xe2\x83\xc1\xc2d\xc6Z\xe5\xaaY\xa2\
\x00\x01\x34\x04\xc5\x82\xc1\x9c\x18\x9bK\x9a\x01\x00\x00\x00\x00\x0aYZ";
/// The same lines after `xz --lzma2=dict=192MiB`, which is the next size of a dictionary.
const XZ_WITH_LARGE_DICTIONARY: &[u8] = b"\xfd\x37zXZ\x00\x00\x04\xe6\xd6\xb4F\x02\x00\x21\x01\x1f\x00\x00\x00\xfe\x60\xed\xde\x01\x00\x03a\x0ab\x0a\x00\
D\x8e\x2c\xb5\xad\xa0\xcd\xac\x00\x01\x1c\x04o\x2c\x9c\xc1\x1f\xb6\xf3\x7d\x01\x00\x00\x00\x00\x04YZ";

#[test]
fn xz_files_may_have_sha_256_but_no_larger_dictionary_than_the_limit() {
    let expected = ["a", "b"].map(|key| format!("0 Get `{key}` None None"));
    assert_eq!(all(XZ_WITH_SHA_256, &Format::Ids).unwrap(), expected);
    let mut changed = XZ_WITH_SHA_256.to_vec();
    let first_key = memchr::memmem::find(&changed, b"a\nb\n").unwrap();
    changed[first_key] = b'c';
    let error = failure(&changed, &Format::Ids);
    assert!(error.contains("checksum"), "{error}");
    let error = failure(XZ_WITH_LARGE_DICTIONARY, &Format::Ids);
    assert!(
        error.ends_with("128 MiB; decompress the file with xz -d"),
        "{error}"
    );
}

#[test]
fn files_of_other_types_are_rejected_with_their_type() {
    let tar = [&[b'x'; 257][..], b"ustar\x0000"].concat();
    let tar_gz = {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(&tar).unwrap();
        gzip.finish().unwrap()
    };
    for (bytes, name) in [
        (&b"PK\x03\x04rest"[..], "a zip archive"),
        (b"7z\xbc\xaf\x27\x1crest", "a 7z archive"),
        (b"\x04\x22\x4d\x18rest", "packed by lz4"),
        (b"PAR1rest", "a Parquet file"),
        (b"REDIS0011rest", "a dump of keys"),
        (&tar, "a tar archive"),
        (&tar_gz, "a tar archive"),
        (b"a\0b\n", "the file is binary"),
    ] {
        let error = failure(bytes, &Format::Ids);
        assert!(error.contains(name), "{error}");
    }
    let text = failure(
        b"1,key,22,304,31,get,0\n2,key,22,304,31,get,0\n",
        &Format::OracleGeneral,
    );
    assert!(text.contains("is text; write format: csv"), "{text}");
}

/// The tables have the layouts of published traces and of common tools. Each contains the same two requests.
#[test]
fn the_layout_of_a_table_is_found() {
    let expected = [
        "0 Set `a` Some(512) None",
        "1000000000 Get `b` Some(7) None",
    ];
    for (text, columns) in [
        ("5,a,put,512\n6,b,get,7\n", table("2", "1", "4", "3")),
        (
            "# a comment\n5;a;put;512\n6;b;get;7\n",
            table("2", "1", "4", "3"),
        ),
        (
            "t|k|o|s\r\n5|a|put|512.0\r\n6|b|get|7.0\r\n",
            table("2", "1", "4", "3"),
        ),
        (
            "\u{feff}5\ta\tput\t512\n6\tb\tget\t7\n",
            table("2", "1", "4", "3"),
        ),
        ("5  a put 512\n6  b get 7\n", table("2", "1", "4", "3")),
        (
            "\u{feff}t;k;o;s\n5,0;a;SET;512\n6,0;b;GET;7\n",
            table("k", "t", "s", "o"),
        ),
        (
            "#t,k,o,s\n5,\"a\",put,5.12e2\n6,\"b\",get,7\n",
            table("k", "t", "s", "o"),
        ),
        (
            "k\tt\to\ts\n\"a\"\t2026-01-31 12:00:00\tW\t512\nb\t2026-01-31 12:00:01\tR\t7\n",
            table("k", "t", "s", "o"),
        ),
        (
            "sep=;\nt;k;o;s\n5;a;SET;512\n;;;\n6;b;GET;7\n;;;\n",
            table("k", "t", "s", "o"),
        ),
        (
            "Requests of the shop,,,\n,,,\nT,K,O,S\n5,a,SET,512\n6,b,GET,7\n",
            table("k", "t", "s", "o"),
        ),
        // A trace of MSR Cambridge has the time in units of 100 ns, the host, disk, type, offset and size.
        (
            "128166372003061629,hm,1,Write,a,512\n128166372013061629,hm,1,Read,b,7\n",
            table("5", "1", "6", "4"),
        ),
        // In traces of IBM's object store, the times are in milliseconds, which cannot be detected from so few rows.
        // Deletions have no size.
        (
            "1700000000000 REST.PUT.OBJECT a 512\n1700000001000 REST.GET.OBJECT b 7 0 7\n",
            table("3", "1", "4", "2"),
        ),
    ] {
        let found = all(text.as_bytes(), &Format::Csv(columns));
        assert_eq!(found.unwrap(), expected, "{text}");
    }
    let deletes = b"1700000000000 REST.DELETE.OBJECT a\n1700000001000 REST.GET.OBJECT b 7\n";
    assert_eq!(
        all(deletes, &Format::Csv(table("3", "1", "4", "2"))).unwrap()[0],
        "0 Delete `a` None None"
    );
}

#[test]
fn missing_columns_are_named_in_the_error() {
    // In traces of Tencent's block storage, 0 is a read and 1 a write.
    let rows = b"1538323200,12,8,0,1063\n1538323201,13,8,1,1063\n1538323201,13,8,2,1063\n";
    let mut columns = table("2", "1", "3", "4");
    let error = failure(rows, &Format::Csv(columns.clone()));
    assert!(error.contains("operations: { \"0\": get }"), "{error}");
    columns.operations = [("0", Some(Kind::Get)), ("1", Some(Kind::Set)), ("2", None)]
        .map(|(word, kind)| (word.to_owned(), kind))
        .into();
    assert_eq!(
        all(rows, &Format::Csv(columns)).unwrap(),
        [
            "0 Get `12` Some(8) None",
            "1000000000 Set `13` Some(8) None"
        ]
    );
    // The times are in milliseconds, with one request every ten milliseconds. If they were in seconds, the request rate
    // would be implausibly low.
    let rows: String = (0..200)
        .map(|row| format!("{},key{row}\n", row * 10))
        .collect();
    let mut columns = table("2", "1", "", "");
    let error = failure(rows.as_bytes(), &Format::Csv(columns.clone()));
    assert!(error.contains("time_unit: ms"), "{error}");
    columns.time_unit = Some(cachebench_model::plan::TimeNotation::Ms);
    let last = all(rows.as_bytes(), &Format::Csv(columns)).unwrap().pop();
    assert_eq!(last.as_deref(), Some("1990000000 Get `key199` None None"));
}

#[test]
fn keys_may_contain_other_separators() {
    for (rows, columns, first, last) in [
        (
            "user|17,1700000000\nuser|5,1700000001\nuser|9,1700000001\n",
            table("1", "2", "", ""),
            "user|17",
            "user|9",
        ),
        ("a;1,GET\nb;2,SET\n", table("1", "", "", "2"), "a;1", "b;2"),
        (
            "a,1;1,5\nb,2;1,7\nc,2;2,1\n",
            table("1", "2", "", ""),
            "a,1",
            "c,2",
        ),
        ("1 a|b 5\n1 c|d 6\n", table("2", "1", "3", ""), "a|b", "c|d"),
    ] {
        let requests = all(rows.as_bytes(), &Format::Csv(columns)).unwrap();
        assert!(requests[0].contains(&format!("`{first}`")), "{requests:?}");
        assert!(
            requests.last().unwrap().contains(&format!("`{last}`")),
            "{requests:?}"
        );
    }
}

#[test]
fn a_first_row_with_an_empty_size_is_not_a_header() {
    for rows in ["a,-\na,10\n", "a\t-\na\t-\n", "a;null\na;10\n"] {
        let requests = all(rows.as_bytes(), &Format::Csv(table("1", "", "2", ""))).unwrap();
        assert_eq!(requests.len(), 2, "{rows}");
    }
}

#[test]
fn newer_traces_of_cachelib_have_times() {
    let rows = "op_time,key,key_size,op,op_count,size,cache_hits,ttl\n100,a,1,GET,1,5,1,0\n102,b,1,SET,1,5,0,60\n";
    let requests = all(rows.as_bytes(), &Format::Kvcache).unwrap();
    assert_eq!(
        requests,
        [
            "0 Get `a` Some(5) None",
            "2000000000 Set `b` Some(5) Some(60)"
        ]
    );
}

#[test]
fn sizes_are_whole_and_fit_into_a_server() {
    let size = |size: &str| {
        let row = format!("key,bytes,more\na,{size},x\n");
        let format = Format::Csv(table("key", "", "bytes", ""));
        all(row.as_bytes(), &format).map(|requests| requests[0].clone())
    };
    for (written, read) in [
        ("10.0", "Some(10)"),
        ("536870912", "Some(536870912)"),
        ("1e3", "Some(1000)"),
        ("4KB", "Some(4096)"),
        ("nan", "None"),
        ("", "None"),
    ] {
        assert_eq!(
            size(written).unwrap(),
            format!("0 Get `a` {read} None"),
            "{written}"
        );
    }
    for (wrong, why) in [
        ("536870913", "exceeds the limit of servers (536870912)"),
        ("536870913", "or end the file before this record"),
        ("10.5", "not a whole number"),
        ("1.000", "can separate thousands or decimals"),
        ("-1", "not a whole number"),
        ("4 apples", "not a whole number"),
    ] {
        let error = size(wrong).expect_err(wrong).to_string();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn cachelib_folds_requests_that_repeat() {
    let text = b"key,op,size,op_count,key_size\n7001,SET,82,1,6\n7001,GET_LEASE,82,2,6\n7002,GET,9,0,4\n7002,DELETE,0,1,4\n";
    let expected = [
        "0 Set `7001..` Some(82) None",
        "0 Get `7001..` Some(82) None",
        "0 Get `7001..` Some(82) None",
        "0 Delete `7002` Some(0) None",
    ];
    assert_eq!(all(text, &Format::Kvcache).unwrap(), expected);
    let headless = &text[text.iter().position(|byte| *byte == b'\n').unwrap() + 1..];
    assert_eq!(all(headless, &Format::Kvcache).unwrap(), expected);
    let csv = Format::Csv(table("key", "", "size", "op"));
    let trace = Trace::new("t", std::io::Cursor::new(text.to_vec()), &csv).unwrap();
    let remark = trace.remark().expect("one row is not one request");
    assert!(remark.contains("count: op_count"), "{remark}");
}

#[test]
fn command_names_depend_on_the_protocol() {
    let kinds = |format: &Format, row: &dyn Fn(&str) -> String| {
        ["add", "cas", "append", "incr"].map(|name| {
            let text = format!("{}\n", row(name)).repeat(2);
            let told = all(text.as_bytes(), format).unwrap().remove(0);
            told.split(' ').nth(1).unwrap().to_owned()
        })
    };
    let twitter = kinds(&Format::Twitter, &|name| format!("0,a,1,5,9,{name},60"));
    assert_eq!(twitter, ["Add", "Replace", "Update", "Update"]);
    let redis = kinds(&Format::Csv(table("1", "", "", "2")), &|name| {
        format!("a,{name}")
    });
    assert_eq!(redis, ["Add", "Replace", "Append", "Incr"]);
    let mut expire = table("1", "", "", "2");
    assert!(failure(b"a,expire,9\n", &Format::Csv(expire.clone())).contains("ttl: ttl"));
    expire.ttl = Some("3".to_owned());
    assert_eq!(
        all(b"a,expire,9\n", &Format::Csv(expire)).unwrap(),
        ["0 Expire `a` None Some(9)"]
    );
}

#[test]
fn all_versions_of_lcs_are_read() {
    let trace = |version: u64, records: &[u8]| {
        let mut bytes = vec![0; 8192];
        bytes[..8].copy_from_slice(&lcs::MAGIC);
        bytes[8..16].copy_from_slice(&version.to_le_bytes());
        bytes[8184..].copy_from_slice(&lcs::MAGIC);
        bytes.extend(records);
        bytes
    };
    let first = oracle(&[(100, 7, 64), (102, 8, 5)]);
    assert_eq!(
        all(&trace(1, &first), &Format::Lcs).unwrap(),
        ["0 Get 7 Some(64) None", "2000000000 Get 8 Some(5) None"]
    );
    // A record of version 3 contains the time, object, size, operation (3 means set), tenant, TTL, and time of the next
    // access. Version 4 adds a field of four bytes.
    let third = [
        &100_u32.to_le_bytes()[..],
        &7_u64.to_le_bytes(),
        &64_i64.to_le_bytes(),
        &[3, 1, 0, 0],
        &60_i32.to_le_bytes(),
        &(-1_i64).to_le_bytes(),
    ]
    .concat();
    assert_eq!(
        all(&trace(3, &third), &Format::Lcs).unwrap(),
        ["0 Set 7 Some(64) Some(60)"]
    );
    let fourth = [third, vec![0; 4]].concat();
    assert_eq!(
        all(&trace(4, &fourth), &Format::Lcs).unwrap(),
        ["0 Set 7 Some(64) Some(60)"]
    );
    assert!(failure(&trace(1, &first), &Format::OracleGeneral).contains("format: lcs"));
    assert!(failure(&trace(99, &first), &Format::Lcs).contains("traceConv"));
}

/// EXPIREAT contains an absolute time, which has passed when the trace is replayed. It is converted to the TTL that
/// remained when the command was recorded.
#[test]
fn expiry_dates_in_monitor_logs_become_relative() {
    let text = b"1700000000.5 [0 c] \"SET\" \"a\" \"1\" \"EXAT\" \"1700000010\"\n1700000001.0 [3 c] \"expireat\" \"a\" \"1700000010\"\n\
        1700000002.0 [0 c] \"RESTORE\" \"b\" \"1700000010000\" \"x\" \"REPLACE\" \"ABSTTL\"\n";
    assert_eq!(
        all(text, &Format::Monitor).unwrap(),
        [
            "0 `SET` `a` `1` `PX` `9500`",
            "500000000 db3 `PEXPIRE` `a` `9000`",
            "1500000000 `RESTORE` `b` `8000` `x` `REPLACE`"
        ]
    );
}

/// Reads a trace in the format that is recognized.
fn recognized(bytes: &[u8]) -> Vec<String> {
    let format = recognize("t", std::io::Cursor::new(bytes.to_vec())).unwrap();
    all(bytes, &format.expect("a known format")).unwrap()
}

fn utf16(text: &str) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn tables_are_read_by_their_headings() {
    let expected = [
        "0 Set `a` Some(2048) Some(60)",
        "1000000000 Get `b` Some(512) None",
    ];
    let plain = "time,key,size,op,ttl\n5,a,2048,set,60\n6,b,512,get,\n";
    for text in [
        plain,
        &format!("Monday\n\n# key figures\n{plain}"),
        &format!("```csv\n{}```\n", plain.replace(',', ", ")),
        &plain.replace('\n', "\r"),
        &plain.replace("6,b", "time,key,size,op,ttl\n6,b"),
        "elapsed_ms;cacheKey;Size (KB);Command;ttl_ms\n0;a;2;SET;60000\n1000;b;0,5;GET;\n",
        "time,key,size,op,ttl\nms,,KB,,min\n0,a,2,set,1\n1000,b,0.5,get,\n",
        "ts\tkey\tbytes\top\tttl\n11/14/2023 11:59:59 PM\ta\t2,048\tset\t1m\n11/15/2023 12:00:00 AM\tb\t512\tget\t\n",
        "time,key,size,op,ttl\n45244.92592593,a,2048,set,60\n45244.92593750,b,512,get,\n",
    ] {
        assert_eq!(recognized(text.as_bytes()), expected, "{text}");
    }
    assert_eq!(recognized(&utf16(plain)), expected);
    assert_eq!(recognized(b"key\na,b\nc\nd\n").len(), 3);
}

#[test]
fn only_keys_and_titles_may_have_bytes_that_are_not_utf8() {
    let table_with_keys = b"Gr\xf6\xdfen\nkey,size\ngr\xf6\xdfe,1\ngr\xfc\xdfe,2\n";
    let format = Format::Csv(table("key", "", "size", ""));
    assert_eq!(all(table_with_keys, &format).unwrap().len(), 2);
    for (text, columns, expected) in [
        (
            &b"May\ntime (\xb5s),key\n1,a\n2,b\n"[..],
            table("key", "time", "", ""),
            "line 2 is",
        ),
        (
            b"key,Gr\xf6\xdfe\na,1\n",
            table("key", "", "Größe", ""),
            "line 1 is",
        ),
        (
            b"key,size\na,1\xa0024\n",
            table("key", "", "size", ""),
            "the size `1\u{fffd}024` is",
        ),
    ] {
        let error = failure(text, &Format::Csv(columns));
        assert!(
            error.contains(&format!("{expected} not valid UTF-8")),
            "{error}"
        );
    }
}

#[test]
fn a_title_above_a_table_without_headings_is_skipped() {
    let requests = all(b"Monday\n5;a\n6;b\n", &Format::Csv(table("2", "1", "", "")));
    let expected = ["0 Get `a` None None", "1000000000 Get `b` None None"];
    assert_eq!(requests.unwrap(), expected);
}

/// The forms with quotes and messages are those of redis-cli 7.0.
#[test]
fn monitor_logs_are_read_as_terminals_save_them() {
    let plain = r#"1700000000.000001 [0 127.0.0.1:5] "set" "a \"b\" \xc3\xbc" "1"
1700000001.000001 [0 127.0.0.1:5] "get" "c"
"#;
    let csv = r#""OK"
"1700000000.000001 [0 127.0.0.1:5] \"set\" \"a \\\"b\\\" \\xc3\\xbc\" \"1\""
"1700000001.000001 [0 127.0.0.1:5] \"get\" \"c\""
"#;
    let quoted = |line: &str| format!("\"{}\"\r\n", line.replace('"', "\"\""));
    let expected = [r#"0 `set` `a \"b\" ü` `1`"#, "1000000000 `get` `c`"];
    for text in [
        csv.to_owned(),
        plain.lines().map(quoted).collect(),
        plain.replace('\n', "\r"),
        format!(
            "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\nOK\n{plain}"
        ),
        format!(
            "127.0.0.1:6379> hello 3\n1# \"server\" => \"redis\"\n127.0.0.1:6379> monitor\nOK\n{plain}^C\n(1.52s)\n127.0.0.1:6379> \n"
        ),
        format!("0.1:5] \"get\" \"x\"\n{plain}Error: Server closed the connection\n"),
        format!("9999.000001 [0 127.0.0.1:5] \"get\" \"x\"\n{plain}"),
    ] {
        assert_eq!(recognized(text.as_bytes()), expected, "{text}");
    }
    assert_eq!(recognized(&utf16(plain)), expected);
    let damaged = failure(format!("{plain}what\n{plain}").as_bytes(), &Format::Monitor);
    assert!(damaged.contains("record 3"), "{damaged}");
}

#[test]
fn joined_logs_are_merged_by_time() {
    let line = |time: &str, key: &str| format!("17000000{time} [0 c] \"get\" \"{key}\"\n");
    let first = [
        "OK\n",
        &line("01.0", "b"),
        &line("40.0", "e"),
        "1700000041.0 [0 c] \"ge",
    ];
    let second = [
        "OK\n",
        &line("00.0", "a"),
        &line("02.05", "d"),
        "Error: Server closed the connection\n",
    ];
    let text = [first.concat(), second.concat(), line("02.0", "c")].concat();
    let bytes = || std::io::Cursor::new(utf16(&text));
    let survey = survey::Survey::of("t", &|| Ok(Box::new(bytes())), &Format::Monitor);
    let logs = survey.unwrap().parts.into_iter();
    let mut trace = Trace::of_logs("t", logs.map(|log| (bytes(), log)).collect()).unwrap();
    let requests: Vec<_> = std::iter::from_fn(|| trace.next().unwrap().map(told)).collect();
    let expected = [
        (0_u64, "a"),
        (1000, "b"),
        (2000, "c"),
        (2050, "d"),
        (40_000, "e"),
    ];
    let expected = expected.map(|(ms, key)| format!("{} `get` `{key}`", ms * 1_000_000));
    assert_eq!(requests, expected);
    assert_eq!(trace.skipped_lines(), 2);
}

#[test]
fn endless_rows_and_endless_empty_lines_are_refused() {
    let error = |begin: &'static str, byte: u8, format: &Format| {
        let endless = begin.as_bytes().chain(std::io::repeat(byte));
        let mut trace = Trace::new("t", endless, format).unwrap();
        let mut errors = std::iter::repeat_with(|| trace.next().err());
        errors.find_map(|error| error).unwrap().to_string()
    };
    let commas = error("key,n\na,1\n", b',', &Format::Csv(table("key", "", "", "")));
    assert!(commas.contains("more than 1048576 columns"), "{commas}");
    let empty = error("a\n", b'\n', &Format::Ids);
    assert!(empty.contains("contain no request"), "{empty}");
}

proptest! {
    #[test]
    fn arbitrary_bytes_are_no_reason_to_panic(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
        for format in [Format::OracleGeneral, Format::Lcs, Format::Csv(columns()), Format::Csv(table("2", "1", "", "")), Format::Twitter, Format::Kvcache, Format::Ids, Format::Monitor] {
            let _ = all(&bytes, &format);
        }
    }
}
