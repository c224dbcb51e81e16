//! Tests that `cachebench simulate` of a capture predicts what the same traffic gets in other caches.

use serde_json::{Value, json};

use super::shop::{KEY_BYTES, Shop};
use super::{must_be_near, number, place_with, plan, save};
use crate::tool::Place;

const ROOM: f64 = 4000.0;

fn simulate(place: &Place, code: i32, arguments: &str) -> Value {
    let ending = place.must_end(
        code,
        &format!("simulate {arguments} --out out --output-format json"),
    );
    serde_json::from_str(&ending.stdout).unwrap()
}

/// A warm, full cache, with a log that is too short to name most of its keys.
fn captured() -> (Shop, Place) {
    let shop = Shop::new(300.0, 20_000, 1.0);
    let place = place_with(&shop.traffic(1.0, 300.0).recorded(ROOM, 15.0), 4000);
    (shop, place)
}

fn true_miss_ratio(shop: &Shop, room: f64) -> f64 {
    1.0 - shop.traffic(1.0, 600.0).served(room, 300.0).hit_ratio()
}

#[test]
fn half_the_memory_is_predicted_with_and_without_idle_times() {
    let (shop, place) = captured();
    let mut blind = place.json("keys.json");
    for key in blind["sampled"].as_array_mut().unwrap() {
        key["idle_s"] = json!(null);
    }
    save(&place, "blind.json", blind.to_string());
    let truth = true_miss_ratio(&shop, ROOM / 2.0);
    for (sources, share) in [
        ("keys.json today.monitor", 0.06),
        ("blind.json today.monitor", 0.1),
        ("blind.json", 0.25),
    ] {
        let answer = simulate(&place, 0, &format!("{sources} --policy allkeys-lru"));
        let (half, today) = (&answer["caches"][0], &answer["caches"][1]);
        assert_eq!(half["capacity_bytes"], ROOM * KEY_BYTES / 2.0);
        must_be_near(&half["miss_ratio"], truth, share);
        assert!(
            (number(&half["hit_ratio_low"])..number(&half["hit_ratio_high"]))
                .contains(&(1.0 - truth)),
            "{half}"
        );
        must_be_near(
            &today["miss_ratio"],
            1.0 - number(&blind["hit_ratio"]),
            0.005,
        );
    }
    assert!(
        place
            .text("out/plots/hit_ratio_by_memory.svg")
            .contains("s server")
    );
}

#[test]
fn the_size_for_an_objective_reaches_it() {
    let (shop, place) = captured();
    let line = "keys.json today.monitor --policy allkeys-lru --objective hit_ratio>=70%";
    let bytes = number(&simulate(&place, 0, line)["caches"][0]["capacity_bytes"]);
    must_be_near(&json!(0.3), true_miss_ratio(&shop, bytes / KEY_BYTES), 0.06);
    let too_small = simulate(&place, 3, &format!("{line} --capacity 100kb"));
    assert_eq!(too_small["expectations"][0]["held"], false);
}

/// Under random eviction, a key with the request rate r is absent with the chance 1 / (1 + r t), for the t that fills the cache (C.
/// Fricker, P. Robert and J. Roberts, "A versatile and accurate approximation for LRU cache performance", 2012).
#[test]
fn another_policy_has_its_own_misses_in_simulate_and_in_plan() {
    let (shop, place) = captured();
    let random_misses = |room: f64| {
        let stored = |time: f64| {
            shop.weights
                .iter()
                .map(|rate| rate * time / (1.0 + rate * time))
                .sum::<f64>()
        };
        let time = (0..30).fold(room, |time, _| time * room / stored(time));
        room / time / shop.weights.iter().sum::<f64>()
    };
    let sources = "keys.json today.monitor --policy allkeys-random";
    let planned = plan(
        &place,
        &format!("{sources} --traffic 1x --growth *=same --database-limit 90/s"),
    );
    let (bytes, hit_ratio) = (
        number(&planned["order"]["cache_bytes"]),
        number(&planned["order"]["hit_ratio"]["value"]),
    );
    let simulated = simulate(
        &place,
        0,
        &format!("{sources},allkeys-lru --capacity {bytes}b"),
    );
    let misses = &simulated["caches"][0]["miss_ratio"];
    // Dividing by the misses of LRU takes out the chance of the captured seconds.
    let (room, factor) = (
        bytes / KEY_BYTES,
        number(misses) / number(&simulated["caches"][1]["miss_ratio"]),
    );
    must_be_near(
        &json!(factor),
        random_misses(room) / true_miss_ratio(&shop, room),
        0.04,
    );
    must_be_near(misses, 1.0 - hit_ratio, 0.02);
}

#[test]
fn a_plan_says_whether_todays_server_is_enough() {
    let (shop, place) = captured();
    let load = 600.0 * true_miss_ratio(&shop, ROOM);
    for (limit, verdict) in [
        (1.4 * load, "because today's server (781 KiB) is enough: "),
        (0.6 * load, "Today's server (781 KiB) is not enough: "),
    ] {
        let options = format!(
            "keys.json today.monitor --traffic 2x --growth *=same --database-limit {limit:.0}/s"
        );
        let text = place.must_end(0, &super::line(&options)).stdout;
        assert!(
            text.starts_with("Enough for 2x traffic: ")
                && text.replace('\n', " ").contains(verdict),
            "{text}"
        );
    }
}

#[test]
fn the_idle_times_of_a_bulk_load_are_not_taken_for_traffic() {
    let (shop, place) = captured();
    let mut loaded = place.json("keys.json");
    for (number, key) in loaded["sampled"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        key["idle_s"] = json!(number % 4);
    }
    loaded["activity"]["evicted_per_s"] = json!(0.0);
    save(&place, "keys.json", loaded.to_string());
    let answer = simulate(&place, 0, "keys.json today.monitor --policy allkeys-lru");
    must_be_near(
        &answer["caches"][0]["miss_ratio"],
        true_miss_ratio(&shop, ROOM / 2.0),
        0.15,
    );
}
