//! Records applications with real workers several times. No pair of recordings may fail, and each planted regression must.

use std::path::Path;

use serde_json::Value;

use crate::common::program_or_skip;
use crate::tool::{Ending, Place};

/// Returns the verdict, and the sentence of the first check.
fn gate(place: &Place, candidate: &str, baseline: &str) -> (i32, String) {
    let line = format!("gate {candidate}.trace --baseline {baseline}.trace --strict");
    let ending = Ending::of(place.command(&line).args(["--output-format", "json"]));
    let result: Value = serde_json::from_str(&ending.stdout).expect(&ending.stderr);
    let first = result["checks"][0]["detail"].as_str().unwrap();
    (ending.code.unwrap(), first.to_owned())
}

/// `planted` has the name of each regression, and the start of its sentence.
fn check(interpreter: &str, file: &str, planted: &[(&str, &str)]) {
    let Some(interpreter) = program_or_skip(interpreter, file) else {
        return;
    };
    let count = std::env::var("CACHEBENCH_RECORDINGS").map_or(2, |text| text.parse().unwrap());
    let unchanged: Vec<String> = (0..count).map(|run: u32| run.to_string()).collect();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/trace_gates/applications");
    let (place, regressions) = (Place::with(""), planted.iter().map(|(name, _)| *name));
    for name in unchanged.iter().map(String::as_str).chain(regressions) {
        let mut record = place.command(&format!("record --out {name}.trace --"));
        record.arg(&interpreter).arg(folder.join(file));
        Ending::of(record.env("PLANTED", name)).must_be(0, &[]);
    }
    let mut inconclusive = 0;
    for baseline in &unchanged {
        for candidate in unchanged.iter().filter(|one| *one != baseline) {
            let (code, first) = gate(&place, candidate, baseline);
            inconclusive += u32::from(code == 4);
            assert!(!(1..=3).contains(&code), "{first}");
        }
        for (name, sentence) in planted {
            let (code, first) = gate(&place, name, baseline);
            assert!(code == 3 && first.starts_with(sentence), "{name}: {first}");
        }
    }
    println!("{file}: {inconclusive} pairs of {count} recordings are inconclusive");
}

#[test]
fn sidekiq_is_judged_by_its_code() {
    let planted = [
        (
            "loop",
            "`price:*`: 6 GETs in a row where there was one MGET",
        ),
        (
            "no_pipeline",
            "`sold:*`: 6 INCRs in a row where there was one pipeline",
        ),
        ("large_job", "`queue:default`: larger values"),
    ];
    if program_or_skip("sidekiq", "billing.rb").is_some() {
        check("ruby", "billing.rb", &planted);
    }
}

#[test]
fn celery_is_judged_by_its_code() {
    let planted = [
        ("no_ttl", "`celery-task-meta-*` no longer has a TTL"),
        (
            "exists",
            "`account:*`: an extra round trip: 43 EXISTS where there were none",
        ),
        ("keys", "new: KEYS `account:*`"),
    ];
    check("python-applications", "reports.py", &planted);
}

#[test]
fn node_redis_is_judged_by_its_code() {
    let planted = [
        (
            "loop",
            "`item:*`: 10 GETs in a row where there was one MGET",
        ),
        (
            "no_pipeline",
            "`related:*`: 10 INCRs in a row where there was one pipeline",
        ),
        (
            "short_ttl",
            "`search:*` has a shorter TTL: 3 min instead of 30 min",
        ),
        ("nonce", "`list:*`: 36 values are written and never read"),
    ];
    check("node-applications", "site.cjs", &planted);
}
