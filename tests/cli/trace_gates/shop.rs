//! Changes the application in `examples/shop` as pull requests do, records its tests with pytest, and gates the traces.

use std::fs;
use std::path::Path;
use std::sync::OnceLock;

use super::verdict;
use crate::common::program_or_skip;
use crate::tool::{Ending, Place};

/// A text in the application or its tests, and what replaces it.
type Edit = (&'static str, &'static str);

/// Returns a folder with `new.trace`, or `None` if pytest is missing.
fn recorded(edits: &[Edit]) -> Option<Place> {
    let python = program_or_skip("python-tools", "the gate of the example application")?;
    let (place, mut edited) = (Place::with(""), 0);
    for name in ["shop.py", "test_shop.py"] {
        let mut text = fs::read_to_string(Path::new("examples/shop").join(name)).unwrap();
        for (old, new) in edits {
            edited += usize::from(text.contains(old));
            text = text.replace(old, new);
        }
        fs::write(place.folder().join(name), text).unwrap();
    }
    assert_eq!(edited, edits.len(), "the example has changed");
    let mut record = place.command("record --out new.trace --");
    record
        .arg(python)
        .args("-m pytest -q --assert=plain -p no:cacheprovider".split(' '));
    Ending::of(record.env("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")).must_be(0, &[]);
    Some(place)
}

fn baseline() -> Option<&'static [u8]> {
    static TRACE: OnceLock<Option<Vec<u8>>> = OnceLock::new();
    let record = || Some(fs::read(recorded(&[])?.folder().join("new.trace")).unwrap());
    TRACE.get_or_init(record).as_deref()
}

/// No `sentences` mean that the gate passes.
fn gate(edits: &[Edit], sentences: &[&str]) {
    let Some((baseline, place)) = baseline().zip(recorded(edits)) else {
        return;
    };
    fs::write(place.folder().join("main.trace"), baseline).unwrap();
    let (code, found) = verdict(&place, "new.trace --baseline main.trace");
    assert_eq!(found, sentences);
    assert_eq!(code, if sentences.is_empty() { 0 } else { 3 });
}

#[test]
fn extra_round_trips_fail() {
    gate(
        &[
            (
                "self.cache.mget(keys)",
                "[self.cache.get(key) for key in keys]",
            ),
            (
                "user, ex=SESSION_TTL_S)",
                "user); self.cache.expire(f'session:{token}', SESSION_TTL_S)",
            ),
        ],
        &[
            "`product:*`: 41 GETs in a row where there was one MGET",
            "`session:*`: an extra round trip: 5 EXPIREs where there were none",
        ],
    );
}

#[test]
fn single_calls_instead_of_a_pipeline_fail() {
    gate(
        &[("pipeline.set(", "self.cache.set(")],
        &["`product:*`: 41 SETs in a row where there was one pipeline"],
    );
}

#[test]
fn a_larger_value_fails() {
    gate(
        &[(r#"{"name": row["name"], "cents": row["cents"]}"#, "row")],
        &["`product:*`: larger values, 579 B instead of 40 B"],
    );
}

#[test]
fn a_lost_ttl_fails() {
    gate(
        &[(", ex=SESSION_TTL_S", "")],
        &["`session:*` no longer has a TTL"],
    );
}

#[test]
fn a_key_that_is_never_reused_fails() {
    gate(
        &[("search:{word}", "search:{word}:{secrets.randbits(40)}")],
        &[
            "`search:*`: 15 values are written and never read",
            "`search:*`: the hit ratio has fallen from 66.7% to 0%",
        ],
    );
}

#[test]
fn keys_fails() {
    gate(
        &[(
            r#"["cents"] = cents"#,
            r#"["cents"] = cents; self.cache.keys("search:*")"#,
        )],
        &["new: KEYS `search:*`"],
    );
}

#[test]
fn the_same_suite_with_other_sessions_and_ttls_with_jitter_pass() {
    gate(
        &[(
            "ex=SESSION_TTL_S",
            "ex=SESSION_TTL_S - 180 + secrets.randbelow(360)",
        )],
        &[],
    );
}

#[test]
fn another_order_of_the_tests_on_one_connection_passes() {
    let reorder = "assert shop.user(token) is None\n\ntest_z = test_a_listing_comes_from_the_cache\ndel test_a_listing_comes_from_the_cache";
    gate(
        &[
            ("assert shop.user(token) is None", reorder),
            (
                r#"cache = Redis.from_url(os.environ["REDIS_URL"])"#,
                "cache = CACHE",
            ),
            (
                "COLOURS = [",
                "CACHE = Redis.from_url(os.environ['REDIS_URL'])\nCOLOURS = [",
            ),
        ],
        &[],
    );
}

#[test]
fn a_new_test_passes() {
    let test = "def test_browsing(shop):
    for number in range(100):
        shop.user(shop.log_in('a customer with a very long name'))
        shop.products([number])
        shop.search('red')

def test_a_new_price";
    gate(&[("def test_a_new_price", test)], &[]);
}

#[test]
fn a_new_feature_passes() {
    let feature = "token = secrets.token_urlsafe(16)
        if not self.cache.hgetall(f'profile:{user}'):
            self.cache.hset(f'profile:{user}', 'name', user)
            self.cache.expire(f'profile:{user}', 60)
        self.cache.hgetall(f'profile:{user}')";
    gate(&[("token = secrets.token_urlsafe(16)", feature)], &[]);
}

#[test]
fn a_version_in_a_prefix_passes() {
    gate(&[("product:{number}", "shop:v2:product:{number}")], &[]);
}

#[test]
fn the_report_has_the_figures_of_each_pattern() {
    let Some(trace) = baseline() else {
        return;
    };
    let place = Place::with("");
    fs::write(place.folder().join("main.trace"), trace).unwrap();
    let json = |line: &str| {
        serde_json::from_str::<serde_json::Value>(&place.must_end(0, line).stdout).unwrap()
    };
    let table = json("report main.trace --out out --output-format json");
    jsonschema::validate(&json("schema key-patterns"), &table).unwrap();
    let names = [
        "pattern",
        "keys",
        "round_trips",
        "hits",
        "misses",
        "ttl_s",
        "keys_without_ttl",
        "unread_keys",
    ];
    let rows = table["patterns"].as_array().unwrap().iter();
    let rows: Vec<String> = rows
        .map(|row| names.map(|name| row[name].to_string()).join(" "))
        .collect();
    let expected = [
        r#""product:*" 41 8 43 45 [3600.0,3600.0] 0 0"#,
        r#""search:*" 5 20 10 5 [300.0,300.0] 0 0"#,
        r#""session:*" 5 12 5 1 [1800.0,1800.0] 0 0"#,
    ];
    assert_eq!(rows, expected);
    assert_eq!(table["patterns"][0]["hottest_key"]["name"], "product:2");
    assert!(place.text("out/report.html").contains("session:*"));
}

#[test]
fn a_trace_that_is_cut_off_never_passes() {
    let Some(trace) = baseline() else {
        return;
    };
    let place = Place::with("");
    fs::write(place.folder().join("whole.trace"), trace).unwrap();
    fs::write(place.folder().join("cut.trace"), &trace[..trace.len() - 5]).unwrap();
    place.must_end(1, "gate cut.trace --baseline whole.trace --junit junit.xml");
    assert!(place.text("junit.xml").contains("<error"));
    let ending = place.must_end(2, "gate whole.trace --baseline cut.trace");
    ending.must_be(2, &["the baseline cut.trace is incomplete"]);
}
