//! The memory of a server besides its keys: buffers, values that are freed lazily, and the process.

use crate::common::{Kind, program_or_skip};
use crate::tool::{Ending, Place};

/// 1 MB of keys in 3 MB, and a pipeline whose replies have 4 MB.
const LARGE_REPLIES: &str = r#"
target: { embedded: { memory-like: redis-7.0, maxmemory-policy: allkeys-lru, maxmemory: 3mb } }
keys: { count: 100 }
values: { fixed: 10kb }
settle: 1200ms
phases:
  - save: {}
  - mix: { name: burst, operations: { many: { send: "MGET {keys:100}" } }, keys: uniform, clients: 1, pipeline: 4, count: 8 }
survival: { groups: { every: 0..100 } }
expect: [ survival.every <= 50% ]
"#;

fn run(place: &Place, code: i32, options: &str) -> Ending {
    let ending = Ending::of(place.run().args(options.split_whitespace()));
    ending.must_be(code, &[]);
    ending
}

fn has_warning(place: &Place, words: &str) -> bool {
    place
        .recording()
        .warning_sentences()
        .iter()
        .any(|one| one.contains(words))
}

fn redis() -> Option<String> {
    let program = program_or_skip(Kind::Redis.name(), "the memory of a real server")?;
    Some(format!("--target spawn:{}", program.display()))
}

#[test]
fn replies_evict_keys_on_both_clocks_and_the_report_says_so() {
    let embedded = ["", "--set target.embedded.clock=real"].map(str::to_owned);
    for options in embedded.into_iter().chain(redis()) {
        let place = Place::with(LARGE_REPLIES);
        run(&place, 0, &options);
        assert!(
            has_warning(&place, "although the phase only reads"),
            "{options}"
        );
        assert!(!has_warning(&place, "idle time"), "{options}");
    }
}

#[test]
fn lazy_freeing_is_named_where_valkey_would_use_it() {
    for (server, fields, is_named) in [
        ("valkey-9.1", 70, true),
        ("valkey-9.1", 60, false),
        ("redis-8.8", 70, false),
        ("valkey-9.1, lazyfree-lazy-eviction: no", 70, false),
    ] {
        let fields: String = (0..fields)
            .map(|field| format!(" f{field} {{value}}"))
            .collect();
        let place = Place::with(&format!(
            r#"
target: {{ embedded: {{ maxmemory-policy: allkeys-random, maxmemory: 2mb, memory-like: {server} }} }}
keys: {{ count: 10000 }}
values: {{ fixed: 500b }}
phases:
  - mix: {{ operations: {{ fill: {{ send: "HSET {{key}}{fields}" }} }}, keys: uniform, clients: 1, count: 60 }}
expect: [ server.evicted_keys > 0 ]
"#
        ));
        run(&place, 0, "");
        assert_eq!(has_warning(&place, "lazy freeing"), is_named, "{server}");
    }
}

#[test]
fn resident_memory_is_known_only_of_a_server_with_its_own_process() {
    let workload = "
keys: { count: 100 }
values: { fixed: 100kb }
phases: [ save: {} ]
expect: [ server.resident_memory > 10mb, server.fragmentation > 0.5 ]
";
    let has_plot = |place: &Place| {
        std::fs::read_to_string(place.out().join("report.html"))
            .unwrap()
            .contains("Resident memory")
    };
    let place = Place::with(workload);
    assert!(
        run(&place, 3, "")
            .stdout
            .contains("not measured, because resident")
    );
    assert!(!has_plot(&place));
    // Earlier releases have stored that of the shared process.
    let old = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/fixtures/22f2b95/recordings/flood.json"
    );
    std::fs::copy(old, place.out().join("recording.json")).unwrap();
    std::fs::remove_file(place.out().join("report.html")).unwrap();
    place.must_end(0, "report out");
    assert!(!has_plot(&place));
    if let Some(options) = redis() {
        let place = Place::with(workload);
        run(&place, 0, &options);
        assert!(has_plot(&place));
    }
}

#[test]
fn a_dump_says_if_its_version_was_not_measured() {
    for (version, is_measured) in [("8.10.1", false), ("8.8.12", true), ("8.20.0", false)] {
        let place = Place::with("");
        let parts = [
            b"REDIS0015\xfa\x09redis-ver\x06",
            version.as_bytes(),
            b"\xfe\0\xf8\x05\0\x01k\x01v\xff\0\0\0\0\0\0\0\0",
        ];
        std::fs::write(place.folder().join("dump.rdb"), parts.concat()).unwrap();
        place.must_end(0, "capture dump.rdb --out sample.json");
        assert_eq!(
            place.text("sample.json").contains("was not measured"),
            !is_measured
        );
    }
}
