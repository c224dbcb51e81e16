//! Tests the search for the highest rate with real requests. `scripts/highest_rate.py` measures how exact it is.

use serde_json::Value;

use crate::tool::Place;

fn workload(rate: &str) -> String {
    format!(
        "keys: {{ count: 1M }}\nphases: [ mix: {{ operations: get, on_miss: set, keys: uniform, clients: 2, for: 300ms, rate: {{ {rate} }} }} ]\n"
    )
}

const SMALL: &str =
    "highest: [p99 < 10s, errors == 0], from: 50/s, to: 100/s, trial: 200ms, precision: 50%";

fn printed(place: &Place, line: &str) -> Value {
    let ending = place.must_end(0, &format!("{line} --output-format json"));
    serde_json::from_str(&ending.stdout).unwrap()
}

fn phase(recording: &mut Value) -> &mut Value {
    &mut recording["cells"][0]["repetitions"][0]["phases"][0]
}

#[test]
fn the_result_is_the_highest_confirmed_rate_and_all_commands_can_use_it() {
    let place = Place::with(&workload(SMALL));
    let summary = printed(&place, "run workload.yaml --out out --quiet");
    let mut recording = place.json("out/recording.json");
    let trials = phase(&mut recording)["search"]["trials"]
        .as_array()
        .unwrap()
        .clone();
    let confirmed = trials
        .iter()
        .filter(|one| one["purpose"] == "confirm" && one["missed"].is_null());
    // Which rates meet the objective depends on the machine.
    let highest = confirmed
        .filter_map(|one| one["rate"].as_f64())
        .reduce(f64::max);
    assert_eq!(
        summary["metrics"]["run"]["mix.highest_rate"],
        highest.unwrap_or(0.0)
    );
    assert_eq!(
        phase(&mut recording)["offered_rate"],
        highest.unwrap_or(50.0)
    );
    assert_eq!(
        phase(&mut recording)["hits"],
        0,
        "each trial draws other keys"
    );
    assert!(place.text("out/plots/search.svg").contains("objective 10"));
    use_results(&place, recording);
}

/// Gives `recording` results that do not depend on the machine, and passes them to the other commands.
fn use_results(place: &Place, mut recording: Value) {
    let mut with_result = |file: &str, rate: u32, limit: &str| {
        let search = &mut phase(&mut recording)["search"];
        search["highest_rate"] = rate.into();
        search["missed_rate"] = (rate + 20).into();
        search["limit"] = limit.into();
        std::fs::write(place.folder().join(file), recording.to_string()).unwrap();
    };
    std::fs::create_dir(place.folder().join("node")).unwrap();
    with_result("node/recording.json", 1000, "server");
    with_result("slow.json", 500, "server");
    with_result("busy.json", 500, "machine");
    let report = printed(place, "report node --out report");
    let answer = "The highest rate with p99 < 10s and errors == 0 was 1k requests/s; 1.02k/s was too much. The server was the limit.";
    assert!(
        report["answer"].as_str().unwrap().starts_with(answer),
        "{}",
        report["answer"]
    );
    let trend = printed(place, "trend node --metric mix.highest_rate --out trend");
    assert_eq!(trend["points"][0]["value"], 1000.0);
    let gate = "--baseline node --tolerance highest_rate=10% --objective unanswered<1M --strict --out gate";
    place.must_end(3, &format!("gate slow.json {gate}"));
    place.must_end(4, &format!("gate busy.json {gate}"));
    let plan = printed(
        place,
        "plan visitors --traffic 20x --node-rate node --out plan",
    );
    let busiest = plan["order"]["busiest_master_per_s"].as_f64().unwrap();
    assert!(
        busiest <= 1000.0,
        "2,600 requests/s need several such nodes: {busiest}"
    );
    let refused = place.must_end(
        2,
        "gate workload.yaml --baseline embedded --candidate embedded",
    );
    refused.must_be(2, &["searches for the highest rate"]);
}

#[test]
fn an_objective_that_no_rate_meets_is_the_answer() {
    let text = workload("highest: hit_ratio > 99%, from: 100/s, to: 100/s, trial: 100ms")
        + "expect: [ mix.highest_rate > 10/s ]";
    let place = Place::with(&text);
    let ending = place.must_end(3, "run workload.yaml --out out --quiet");
    assert!(
        ending
            .stdout
            .contains("No rate met hit_ratio > 99%, not even 100 requests/s, and the expectation"),
        "{}",
        ending.stdout
    );
}

#[test]
fn a_search_that_cannot_work_is_refused() {
    for (rate, more, words) in [
        ("highest: p99 < 2", "", "cannot be compared with a time"),
        ("highest: throughput > 1k/s", "", "cannot decide a trial"),
        ("highest: []", "", "`highest` is empty"),
        (
            "highest: p99 < 2ms, from: 2k/s, to: 1k/s, trial: 100ms",
            "",
            "`from` is above `to`",
        ),
        ("highest: p99 < 2ms, trial: 1s", "", "cannot be shorter"),
        (
            "poisson: 1k/s",
            "expect: [ mix.highest_rate > 1k/s ]",
            "does not search",
        ),
    ] {
        Place::with(&(workload(rate) + more))
            .command("check workload.yaml")
            .output()
            .map(crate::tool::Ending::from)
            .unwrap()
            .must_be(2, &[words]);
    }
}
