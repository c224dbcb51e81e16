//! Tests plans for traffic that was another before the capture, and for sources that the model describes only roughly.

use std::f64::consts::TAU;

use serde_json::{Value, json};

use super::shop::{Served, Shop};
use super::{
    UNLIMITED, growth, has_note, must_be_near, must_contain, number, place_with, plan, room, save,
};

const HOUR_S: f64 = 3600.0;
const BUSIER: &str = "h before the capture";

fn catalogue(ttl_s: f64) -> Shop {
    Shop {
        ttl_s,
        ..Shop::new(20_000.0 / ttl_s, 15_000, 0.9)
    }
}

/// Captures a shop whose nights have a fifth of the traffic of its peak, which was so many hours ago.
fn after_days(shop: &Shop, peak_hours: f64, room: f64) -> Served {
    let share = |ago_s: f64| 0.6 + 0.4 * (TAU * (ago_s / HOUR_S - peak_hours) / 24.0).cos();
    shop.uneven_traffic(1.0, 4.3 * shop.ttl_s, share)
        .recorded(room, HOUR_S)
}

/// Plans for three times the traffic, and compares the plan with the ordered cache.
#[track_caller]
fn must_come_true(shop: &Shop, today: &Served, sources: &str) -> Value {
    // The requests of a log include its writes.
    let rate: f64 = match sources.contains("monitor") {
        true => today.log.lines().count() as f64 / HOUR_S,
        false => today.reads_per_s.iter().sum(),
    };
    let answer = plan(
        &place_with(today, 4000),
        &format!("{sources} --traffic 3x --rate {rate:.4}/s {}", growth(shop)),
    );
    let sale = shop
        .traffic(3.0, 3.0 * shop.ttl_s)
        .served(room(&answer), shop.ttl_s);
    must_be_near(
        &answer["order"]["database_per_s"]["value"],
        sale.misses(),
        0.15,
    );
    answer
}

#[test]
fn a_catalogue_with_nights_gets_a_right_order() {
    let shop = catalogue(12.0 * HOUR_S);
    let today = after_days(&shop, 0.0, UNLIMITED);
    for sources in ["keys.json", "keys.json today.monitor"] {
        assert!(!has_note(&must_come_true(&shop, &today, sources), BUSIER));
    }
}

#[test]
fn idle_times_from_a_lagging_clock_are_no_second_ttl() {
    let shop = catalogue(12.0 * HOUR_S);
    let mut today = after_days(&shop, 0.0, UNLIMITED);
    for (_, idle_s, _) in today.stored.iter_mut().filter(|key| key.1 > HOUR_S) {
        *idle_s += 30.0;
    }
    assert!(!has_note(
        &must_come_true(&shop, &today, "keys.json"),
        "only roughly"
    ));
}

#[test]
fn sessions_and_two_ttls_share_the_nights() {
    let shop = Shop {
        ttl_factors: vec![0.25, 1.0],
        sessions_per_s: 0.02,
        session_ttl_s: 8.0 * HOUR_S,
        ..catalogue(24.0 * HOUR_S)
    };
    must_come_true(&shop, &after_days(&shop, 0.0, UNLIMITED), "keys.json");
}

#[test]
fn a_note_names_the_busier_hour() {
    let today = after_days(&catalogue(12.0 * HOUR_S), 6.0, UNLIMITED);
    let answer = plan(
        &place_with(&today, 4000),
        "keys.json --traffic 3x --growth *=same",
    );
    assert!(has_note(&answer, BUSIER), "{}", answer["notes"]);
}

/// Plans from a minute of even traffic whose capture is changed.
fn plan_with(arguments: &str, change: impl Fn(&mut Value)) -> Value {
    let today = catalogue(60.0)
        .traffic(1.0, 260.0)
        .recorded(UNLIMITED, 60.0);
    let (place, mut capture) = (place_with(&today, 1), today.capture(3000));
    change(&mut capture);
    save(&place, "keys.json", capture.to_string());
    plan(&place, &format!("{arguments} --traffic 3x --growth *=same"))
}

fn multiply(value: &mut Value, factor: f64) {
    *value = json!(number(value) * factor);
}

#[test]
fn a_cache_that_has_grown_a_little_is_not_still_filling() {
    let answer = plan_with("keys.json", |capture| {
        capture["activity"]["new_keys"] = json!((0.06 * number(&capture["keys"])) as u64);
        multiply(&mut capture["activity"]["expired_per_s"], 0.94);
    });
    let removed = &answer["today_check"]["removed_per_s"];
    must_be_near(&removed["model"], number(&removed["server"]), 0.05);
    let sale = catalogue(60.0)
        .traffic(3.0, 180.0)
        .served(room(&answer), 60.0);
    must_contain(&answer["order"]["database_per_s"], sale.misses());
}

#[test]
fn a_counter_that_the_model_misses_widens_the_interval() {
    let answer = plan_with("keys.json today.monitor", |capture| {
        multiply(&mut capture["activity"]["expired_per_s"], 2.0)
    });
    let load = &answer["order"]["database_per_s"];
    assert!(
        number(&load["high"]) > 1.3 * number(&load["value"]),
        "{load}"
    );
    assert!(has_note(&answer, "but today's server has"));
}

#[test]
fn a_counted_hit_ratio_is_believed_although_most_keys_are_stored_without_a_miss() {
    let answer = plan_with("keys.json", |capture| capture["hit_ratio"] = json!(0.95));
    must_be_near(&answer["today_check"]["hit_ratio"]["model"], 0.95, 0.01);
    assert!(has_note(&answer, "written without a miss"));
}

#[test]
fn a_log_that_is_too_quiet_or_too_short_leaves_the_order_of_the_sample() {
    let today = catalogue(60.0)
        .traffic(1.0, 200.0)
        .recorded(UNLIMITED, 20.0);
    let place = place_with(&today, 1000);
    let order = |files: &str| plan(&place, &format!("{files} --traffic 3x --growth *=same"));
    let alone = order("keys.json");
    for (factor, seconds) in [(0.4, 20.0), (1.0, 1.0)] {
        let other = catalogue(60.0)
            .traffic(factor, 20.0)
            .recorded(UNLIMITED, seconds);
        save(&place, "today.monitor", other.log);
        let both = order("keys.json today.monitor");
        assert_eq!(both["order"], alone["order"]);
        assert!(has_note(&both, "from the sample alone"));
    }
}
