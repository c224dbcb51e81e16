//! Tests that `run` and `simulate` tell the same about an application.

use cachebench_model::plan::Protection;
use serde_json::Value;

use crate::tool::Place;

fn output(place: &Place, line: &str) -> Value {
    serde_json::from_str(
        &place
            .must_end(0, &format!("{line} --output-format json"))
            .stdout,
    )
    .unwrap()
}

/// All 40 requests arrive during the first query of one page, and four servers take them in turn.
#[test]
fn each_protection_shares_queries_as_far_as_it_promises() {
    let place = Place::with(
        "keys: 1
application: { servers: 4 }
origin: { fixed: { page_time: 1s, connections: 10 } }
phases: [ read: { name: cold, count: 40, clients: 40 } ]
compare: { protection: [none, single_flight, lock] }",
    );
    for subcommand in ["run", "simulate"] {
        let output = output(&place, &format!("{subcommand} workload.yaml"));
        let queries = ["none", "single_flight", "lock"]
            .map(|label| output["metrics"][label]["cold.queries"].as_f64());
        assert_eq!(queries, [40.0, 4.0, 1.0].map(Some), "{subcommand}");
    }
}

/// The page is stale after the pause, but stays for two more seconds.
#[test]
fn a_stale_page_is_served_while_one_query_refreshes_it() {
    let place = Place::with(
        "keys: 1
application: { servers: 2, ttl: 2s, protection: stale_while_revalidate }
origin: { fixed: { page_time: 200ms } }
phases: [ read: { name: cold, count: 1 }, pause: 2s, read: { name: stale, rate: 20/s, for: 1s } ]",
    );
    for subcommand in ["run", "simulate"] {
        let output = output(&place, &format!("{subcommand} workload.yaml"));
        let metrics = output["metrics"]
            .as_object()
            .unwrap()
            .values()
            .next()
            .unwrap();
        assert_eq!(
            ["stale.misses", "stale.asked_queries"].map(|name| metrics[name].as_f64()),
            [Some(0.0), Some(1.0)],
            "{subcommand}"
        );
    }
}

#[test]
fn the_first_sentence_names_the_protections_with_which_the_database_never_recovers() {
    let output = output(&Place::with(""), "simulate stampede");
    let first = output["answer"]
        .as_str()
        .unwrap()
        .split(". ")
        .next()
        .unwrap();
    assert!(first.contains("was met with lock and stale_while_revalidate; with none and early_refresh, the database never recovered"), "{first}");
}

#[test]
fn options_change_a_simulated_application_or_are_refused() {
    let place = Place::with(
        "keys: 10\napplication: {}\nphases: [ read: { name: day, rate: 100/s, for: 60s } ]",
    );
    let output = output(&place, "simulate workload.yaml --ttl 25s,1h");
    let queries =
        ["ttl 25s", "ttl 1h"].map(|label| output["metrics"][label]["day.queries"].as_f64());
    assert_eq!(queries, [Some(30.0), Some(10.0)]);
    place
        .must_end(2, "simulate workload.yaml --steady")
        .must_be(2, &["with an `application`"]);
}

#[test]
fn stored_results_with_the_flag_single_flight_have_that_protection() {
    let stored = include_bytes!("../fixtures/single_flight.json.zst");
    let place = Place::with("");
    let file = place.folder().join("recording.json");
    std::fs::write(&file, zstd::decode_all(&stored[..]).unwrap()).unwrap();
    let recording = cachebench_stored::read::read(&file).unwrap();
    let plans = recording.experiment.plans();
    let protections: Vec<_> = plans
        .map(|plan| plan.application.as_ref().unwrap().protection)
        .collect();
    assert_eq!(protections, [Protection::None, Protection::SingleFlight]);
    assert!(recording.first_plan().unknown_settings.is_empty());
}
