//! Tests that the plans of `cachebench plan` come true in an exact LRU cache, and that it refuses sources that cannot be right.

mod accuracy;
mod contents;
mod curve;
mod days;
mod habits;
mod measured;
mod memory;
mod monitoring;
mod pinned;
mod reactions;
mod servers;
mod shop;
mod start;
mod today;
mod watch;

use std::fs;

use cachebench_traffic::slot;
use serde_json::{Value, json};

use self::shop::{KEY_BYTES, Served, Shop};
use crate::tool::Place;

const GROWTH: &str = "--growth session:*=per_visitor --growth *=same";
const UNLIMITED: f64 = f64::INFINITY;

/// Like [`GROWTH`], for a shop that may have no sessions. A pattern without keys is refused.
fn growth(shop: &Shop) -> &'static str {
    if shop.sessions_per_s > 0.0 {
        GROWTH
    } else {
        "--growth *=same"
    }
}

fn save(place: &Place, name: &str, content: impl AsRef<[u8]>) {
    fs::write(place.folder().join(name), content).unwrap();
}

/// Returns a folder with the sources of a plan, and with a price list of nodes whose memory is all usable.
fn place_with(today: &Served, sampled: usize) -> Place {
    let place = Place::with("");
    save(&place, "keys.json", today.capture(sampled).to_string());
    save(&place, "today.monitor", &today.log);
    let nodes = (0..24).map(|step| {
        let kb = (100.0 * 1.25_f64.powi(step)).round();
        format!("n{step},{kb} KB,100%,{}\n", 100_000.0 + kb)
    });
    save(
        &place,
        "nodes.csv",
        format!("name,memory,usable,price\n{}", nodes.collect::<String>()),
    );
    place
}

fn line(arguments: &str) -> String {
    format!("plan {arguments} --nodes nodes.csv --replicas 0 --out out")
}

fn plan(place: &Place, arguments: &str) -> Value {
    let ending = place.must_end(0, &format!("{} --output-format json", line(arguments)));
    serde_json::from_str(&ending.stdout).unwrap()
}

fn refused(place: &Place, arguments: &str, words: &[&str]) {
    place.must_end(2, &line(arguments)).must_be(2, words);
}

fn number(value: &Value) -> f64 {
    value
        .as_f64()
        .unwrap_or_else(|| panic!("{value} is no number"))
}

/// The number of keys that fit into the order.
fn room(answer: &Value) -> f64 {
    let last = answer["sale"]["points"].as_array().unwrap().last().unwrap();
    number(&answer["order"]["cache_bytes"]) * number(&last["keys"]) / number(&last["memory_bytes"])
}

fn pattern<'a>(answer: &'a Value, name: &str) -> &'a Value {
    let mut patterns = answer["patterns"].as_array().unwrap().iter();
    patterns.find(|one| one["pattern"] == name).unwrap()
}

#[track_caller]
fn must_contain(estimate: &Value, truth: f64) {
    let (low, high) = (number(&estimate["low"]), number(&estimate["high"]));
    assert!(
        low <= truth && truth <= high && high < 1.6 * low,
        "{estimate} {truth}"
    );
}

#[track_caller]
fn must_be_near(found: &Value, truth: f64, share: f64) {
    assert!(
        (number(found) / truth - 1.0).abs() <= share,
        "{found} {truth}"
    );
}

fn has_note(answer: &Value, words: &str) -> bool {
    answer["notes"].to_string().contains(words)
}

#[test]
fn the_writes_after_misses_are_no_traffic_of_their_own() {
    let shop = Shop::new(400.0, 10_000, 0.9);
    let today = shop.traffic(1.0, 50.0).recorded(1200.0, 30.0);
    let answer = plan(
        &place_with(&today, 2000),
        "keys.json today.monitor --traffic 6x --database-limit 700/s --growth *=same",
    );
    let sale = shop.traffic(6.0, 30.0).served(room(&answer), 15.0);
    must_contain(&answer["order"]["hit_ratio"], sale.hit_ratio());
    must_be_near(
        &answer["order"]["database_per_s"]["value"],
        sale.misses(),
        0.06,
    );
    let check = &answer["today_check"];
    must_be_near(&check["hit_ratio"]["model"], today.hit_ratio(), 0.02);
    must_be_near(&check["removed_per_s"]["model"], today.misses(), 0.05);
    // The empty cache of the sale, in the second around the predicted time.
    let warm_s = number(&answer["warming"]["seconds"]);
    let warm = shop.traffic(6.0, warm_s + 0.5).served(room(&answer), 1.0);
    assert!(
        (1.0..1.3).contains(&(warm.misses() / sale.misses())),
        "{warm_s} {}",
        warm.misses()
    );
}

#[test]
fn deletions_grow_with_the_traffic() {
    let shop = Shop {
        deletes: 0.05,
        ..Shop::new(400.0, 600, 0.9)
    };
    let place = place_with(&shop.traffic(1.0, 90.0).recorded(UNLIMITED, 40.0), 500);
    let answer = plan(
        &place,
        "today.monitor --traffic 6x --database-limit 60/s --growth *=same",
    );
    must_contain(
        &answer["order"]["database_per_s"],
        shop.traffic(6.0, 40.0).served(UNLIMITED, 25.0).misses(),
    );
    assert!(
        has_note(&answer, "No cache keeps the database below 60"),
        "{}",
        answer["notes"]
    );
}

#[test]
fn a_ttl_counts_although_the_log_is_shorter_and_a_longer_one_is_proposed() {
    let shop = |ttl_s| Shop {
        ttl_s,
        ..Shop::new(150.0, 3000, 0.9)
    };
    let place = place_with(
        &shop(60.0).traffic(1.0, 400.0).recorded(UNLIMITED, 40.0),
        2000,
    );
    let arguments = "keys.json today.monitor --traffic 3x --database-limit 25/s --growth *=same";
    let answer = plan(&place, arguments);
    let misses = |ttl_s| {
        shop(ttl_s)
            .traffic(3.0, 5.0 * ttl_s)
            .served(UNLIMITED, 3.0 * ttl_s)
            .misses()
    };
    must_contain(&answer["order"]["database_per_s"], misses(60.0));
    assert_eq!(answer["order"]["satisfies_goal"], false);
    let cheapest = &answer["changes"][number(&answer["cheapest_change"]) as usize];
    assert!(
        cheapest["options"]
            .as_str()
            .unwrap()
            .starts_with("--ttl 'page:*="),
        "{cheapest}"
    );
    assert!(
        place
            .text("out/plan.html")
            .contains("The cheapest change that meets the goal")
    );

    let shorter = plan(&place, &format!("{arguments} --ttl page:*=15s"));
    must_contain(&shorter["order"]["database_per_s"], misses(15.0));
    assert!(
        has_note(&shorter, "are deleted after 15 s"),
        "{}",
        shorter["notes"]
    );
}

#[test]
fn a_sample_with_a_ttl_needs_more_memory_with_more_traffic() {
    let shop = Shop {
        ttl_s: 30.0,
        ..Shop::new(200.0, 50_000, 0.9)
    };
    let place = place_with(&shop.traffic(1.0, 150.0).served(UNLIMITED, 60.0), 3000);
    let answer = plan(&place, "keys.json --traffic 5x --growth *=same");
    let all = shop.traffic(5.0, 90.0).served(UNLIMITED, 30.0);
    must_contain(&answer["order"]["hit_ratio"], all.hit_ratio());
    must_be_near(
        &answer["sale"]["points"].as_array().unwrap().last().unwrap()["keys"],
        all.stored.len() as f64,
        0.12,
    );
    // Valkey 9.1 needs 58 bytes less than Redis 7.0 for a key with 100 bytes and a TTL.
    let on_valkey = plan(
        &place,
        "keys.json --traffic 5x --growth *=same --server valkey-9.1",
    );
    let sale = &pattern(&on_valkey, "page:*")["sale"];
    must_be_near(
        &sale["memory_bytes"],
        number(&sale["keys"]) * (KEY_BYTES - 58.0),
        0.15,
    );
}

/// Plans from a sample of pages with these multiples of a TTL, and compares the plan with an unlimited cache.
fn several_ttls_are_found(ttl_s: f64, ttl_factors: Vec<f64>) {
    let shop = Shop {
        ttl_s,
        ttl_factors,
        ..Shop::new(150.0, 20_000, 0.9)
    };
    let place = place_with(&shop.traffic(1.0, 300.0).served(UNLIMITED, 60.0), 4000);
    let answer = plan(&place, "keys.json --traffic 3x --growth *=same");
    let all = shop.traffic(3.0, 240.0).served(UNLIMITED, 120.0);
    let largest = answer["sale"]["points"].as_array().unwrap().last().unwrap();
    must_be_near(&largest["hit_ratio"]["value"], all.hit_ratio(), 0.03);
    must_be_near(&largest["keys"], all.stored.len() as f64, 0.1);
    assert_eq!(answer["key_spaces"].as_array().unwrap().len(), 2);
}

#[test]
fn a_sample_shows_two_ttls_in_one_pattern() {
    several_ttls_are_found(10.0, vec![1.0, 6.0]);
}

#[test]
fn a_sample_shows_random_ttls() {
    several_ttls_are_found(1.0, (40..=70).map(f64::from).collect());
}

#[test]
fn the_memory_for_a_day_without_evictions_is_a_range_if_the_server_is_young() {
    let shop = Shop::new(200.0, 30_000, 0.9);
    let place = place_with(&shop.traffic(1.0, 60.0).served(UNLIMITED, 5.0), 2000);
    let answer = plan(
        &place,
        "keys.json --traffic 3x --growth *=same --maxmemory-policy noeviction",
    );
    assert!(number(&answer["least_cache_bytes"]) >= 30_000.0 * KEY_BYTES);
    assert!(
        has_note(&answer, "is known only roughly"),
        "{}",
        answer["notes"]
    );
}

fn with_sessions() -> Shop {
    Shop {
        ttl_s: 60.0,
        sessions_per_s: 20.0,
        ..Shop::new(150.0, 5000, 0.9)
    }
}

#[test]
fn each_pattern_has_its_figures_and_lost_sessions_are_counted() {
    let shop = with_sessions();
    let place = place_with(&shop.traffic(1.0, 300.0).recorded(UNLIMITED, 50.0), 2500);
    let answer = plan(
        &place,
        &format!(
            "keys.json today.monitor --traffic 3x --database-limit 170/s --database page:* {GROWTH}"
        ),
    );
    let sale = shop.traffic(3.0, 200.0).served(room(&answer), 100.0);
    let [pages, sessions] = ["page:*", "session:*"].map(|name| &pattern(&answer, name)["sale"]);
    must_contain(&answer["order"]["database_per_s"], sale.misses_per_s[0]);
    must_be_near(
        &pages["hit_ratio"],
        1.0 - sale.misses_per_s[0] / sale.reads_per_s[0],
        0.04,
    );
    must_be_near(
        &sessions["keys"],
        sale.stored
            .iter()
            .filter(|key| key.0.starts_with('s'))
            .count() as f64,
        0.12,
    );
    must_be_near(&sessions["lost_per_s"], sale.lost_per_s[1], 0.3);
    assert_eq!(sessions["database_per_s"], 0.0);
    assert!(has_note(
        &answer,
        "keys `session:*` are evicted while their visitors still need"
    ));
}

#[test]
fn no_kept_key_is_evicted() {
    let shop = with_sessions();
    let place = place_with(&shop.traffic(1.0, 300.0).served(UNLIMITED, 50.0), 2500);
    let answer = plan(
        &place,
        &format!("keys.json --traffic 3x --database-limit 400/s --keep session:* {GROWTH}"),
    );
    let sale = shop.traffic(3.0, 200.0);
    assert_eq!(sale.served(room(&answer), 100.0).lost_per_s[1], 0.0);
    assert!(sale.served(room(&answer) / 2.0, 100.0).lost_per_s[1] > 0.0);
    refused(
        &place,
        "keys.json --traffic 3x --keep cart:*",
        &["--keep cart:*", "page:*, session:*"],
    );
}

#[test]
fn the_order_is_for_the_worse_answer_to_an_open_question() {
    let shop = Shop {
        views: 3.0,
        ..Shop::new(200.0, 5000, 0.9)
    };
    let place = place_with(&shop.traffic(1.0, 200.0).recorded(700.0, 120.0), 500);
    let answer = plan(
        &place,
        "today.monitor --traffic 3x --database-limit 80/s --growth *=same",
    );
    let open = &answer["open_questions"][0];
    assert_eq!(open["answers"][0]["options"], "--repeats visitor");
    assert_eq!(open["answers"][0]["order"], answer["order"]);
    assert!(
        number(&open["answers"][1]["needed_cache_bytes"]) < number(&answer["needed_cache_bytes"])
    );
    let sale = shop.traffic(3.0, 100.0).served(room(&answer), 50.0);
    must_be_near(
        &answer["order"]["hit_ratio"]["value"],
        sale.hit_ratio(),
        0.03,
    );

    let unknown = plan(&place, "keys.json --traffic 3x --database-limit 120/s");
    assert_eq!(
        unknown["open_questions"][0]["answers"][0]["options"],
        "--growth 'page:*=per_visitor'"
    );
    assert_eq!(unknown["if_visitors"]["order"], unknown["order"]);
}

/// A server that evicts, with its hit ratio and `maxmemory` as options.
fn dumped() -> (Place, Served, String) {
    let today = Shop::new(600.0, 30_000, 0.9)
        .traffic(1.0, 80.0)
        .served(4000.0, 30.0);
    let place = place_with(&today, 500);
    save(&place, "all.rdb", today.dump(|_| true));
    let hit_ratio = format!("--hit-ratio {:.1}%", 100.0 * today.hit_ratio());
    (
        place,
        today,
        format!(
            "{hit_ratio} --rate 600/s --maxmemory 800kb --traffic 3x --database-limit 500/s --growth *=same"
        ),
    )
}

#[test]
fn a_plan_from_figures_tells_what_a_sudden_start_and_a_lost_master_cost() {
    let risk = |limit| {
        let line = "plan --rate 25k/s --hit-ratio 93% --maxmemory 8gb --traffic 3x";
        let ending = Place::with("").must_end(0, &format!("{line} --database-limit {limit}"));
        assert!(ending.stdout.contains("5 masters"), "{}", ending.stdout);
        ["52k/s at a sudden start", "20k/s if a master fails"]
            .map(|risk| ending.stdout.contains(risk))
    };
    // A fifth of 75,000 reads, and four fifths of at most 5,775 misses, are 19,620 queries.
    // At the start, the 50,000 new reads miss in addition to today's 1,750.
    let told = ["19k/s", "20k/s", "52k/s"].map(risk);
    assert_eq!(told, [[true, true], [true, false], [false, false]]);
}

#[test]
fn figures_that_contradict_a_dump_get_no_order() {
    let (place, _, rest) = dumped();
    let others = rest.split_once("% ").unwrap().1;
    fs::create_dir(place.folder().join("out")).unwrap();
    save(&place, "out/sale.yaml", "# of an earlier plan");
    refused(
        &place,
        &format!("all.rdb --hit-ratio 99.9% {others}"),
        &[
            "a hit ratio of 99.9%",
            "keys are stored per second",
            "out/plan.html shows the model",
        ],
    );
    let page = place.text("out/plan.html");
    for part in [
        "No size can be recommended",
        "Check against today",
        "99.9%",
        "<svg",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("Available sizes") && !place.folder().join("out/sale.yaml").exists());
    assert!(place.folder().join("out/sale.old-1.yaml").exists());
    refused(
        &place,
        &format!("all.rdb {}", rest.replace("800kb", "200kb")),
        &["`maxmemory` is given as 200 KiB"],
    );
    refused(
        &place,
        &format!("all.rdb all.rdb {rest}"),
        &["contain the same keys"],
    );
}

#[test]
fn a_capture_whose_log_has_overloaded_the_server_gives_only_sizes() {
    let shop = Shop::new(300.0, 5000, 0.9);
    let today = shop.traffic(1.0, 80.0).recorded(1000.0, 30.0);
    let (place, mut capture) = (place_with(&today, 1000), today.capture(1000));
    capture["activity"]["slowed_to"] = json!(0.65);
    save(&place, "keys.json", capture.to_string());
    for files in ["keys.json", "keys.json today.monitor"] {
        let words = ["only 65% of the commands", "without `--with-log`"];
        refused(&place, &format!("{files} --traffic 3x"), &words);
    }
    plan(&place, "today.monitor --sizes keys.json --traffic 3x");
}

#[test]
fn a_report_leaves_out_a_log_that_slowed_the_clients_down() {
    let shop = Shop::new(300.0, 5000, 0.9);
    let today = shop.traffic(1.0, 80.0).recorded(1000.0, 30.0);
    let (place, mut capture) = (place_with(&today, 1000), today.capture(1000));
    let line = "1700000000.000001 [0 10.0.0.1:1] \"GET\" \"slowed:1\"\n";
    save(&place, "keys.monitor", line);
    capture["logs"] = json!([{ "file": "keys.monitor", "started_us": 1_700_000_000_000_001_u64 }]);
    capture["log_cost"] =
        json!({ "seconds": 1, "backlog_bytes": 0, "usually_evicted_keys": 0, "slowed_to": 0.2 });
    save(&place, "keys.json", capture.to_string());
    let report = place.must_end(0, "report keys.json keys.monitor --output-format json");
    report.must_be(0, &["keys.monitor slowed the clients down to 20%"]);
    assert!(!report.stdout.contains("slowed:"), "{}", report.stdout);
}

#[test]
fn a_plan_from_the_capture_of_an_idle_server_shows_no_guessed_figure() {
    let today = Shop::new(300.0, 20_000, 0.9)
        .traffic(1.0, 300.0)
        .served(UNLIMITED, 60.0);
    let place = place_with(&today, 3000);
    let mut capture: Value = serde_json::from_str(&place.text("keys.json")).unwrap();
    capture["reads_per_s"] = 0.into();
    capture["hit_ratio"] = Value::Null;
    save(&place, "keys.json", capture.to_string());
    let line = format!(
        "plan keys.json --traffic 3x --rate 300/s --hit-ratio {:.1}%",
        100.0 * today.hit_ratio()
    );
    let ending =
        crate::tool::Ending::of(place.command(&line).env_remove(crate::common::VERBOSE[0].0));
    ending.must_be(0, &[]);
    let screen = ending.stdout;
    assert!(
        screen.starts_with("Undecided for 3x traffic. The capture shows no reads"),
        "{screen}"
    );
    assert!(screen.contains("--used-memory"), "{screen}");
    for guess in ["keys need", "replica", "Set `maxmemory"] {
        assert!(!screen.contains(guess), "{screen}");
    }
}

#[test]
fn young_keys_are_a_steady_flow_only_if_the_server_still_stores_such_keys() {
    let shop = Shop {
        ttl_s: 3600.0,
        ..Shop::new(300.0, 1_000_000, 0.9)
    };
    let today = shop.traffic(1.0, 120.0).served(UNLIMITED, 60.0);
    let (place, mut capture) = (place_with(&today, 2000), today.capture(2000));
    let mut plan = |new_keys: u32, hit_ratio: f64, options: &str| {
        capture["activity"]["new_keys"] = new_keys.into();
        capture["commands_per_s"] = (300 + new_keys / 60).into();
        capture["hit_ratio"] = hit_ratio.into();
        save(&place, "keys.json", capture.to_string());
        place.must_end(
            0,
            &format!("plan keys.json --traffic 3x --growth *=per_visitor {options}"),
        )
    };
    let loaded = plan(0, 1.0, "").stdout;
    assert!(
        loaded.starts_with("Undecided for 3x traffic. The keys seem to come from a bulk load"),
        "{loaded}"
    );
    let filling = plan(10_000, today.hit_ratio(), "--hit-ratio 30%");
    assert!(!filling.stdout.contains("bulk"), "{}", filling.stdout);
    filling.must_be(0, &["--hit-ratio means today's hit ratio"]);
}

#[test]
fn the_dump_of_an_idle_replica_gets_no_order() {
    let shop = Shop {
        ttl_s: 60.0,
        ..Shop::new(300.0, 20_000, 0.9)
    };
    let mut today = shop.traffic(1.0, 300.0).served(UNLIMITED, 60.0);
    let place = place_with(&today, 1);
    // A replica sees only the writes.
    today
        .stored
        .iter_mut()
        .for_each(|(_, idle_s, left_s)| *idle_s = 60.0 - *left_s);
    save(&place, "replica.rdb", today.dump(|_| true));
    let figures = format!(
        "--hit-ratio {:.1}% --rate 300/s --maxmemory 1gb",
        100.0 * today.hit_ratio()
    );
    refused(
        &place,
        &format!("replica.rdb {figures} --traffic 3x"),
        &["replica that serves no reads"],
    );
}

#[test]
fn the_dumps_of_all_masters_or_of_one_plan_the_whole_cluster() {
    let (place, today, rest) = dumped();
    for master in 0..3 {
        let is_own = |name: &str| usize::from(slot::of_key(name.as_bytes())) * 3 / 16_384 == master;
        save(&place, &format!("{master}.rdb"), today.dump(is_own));
    }
    let all = plan(&place, &format!("0.rdb 1.rdb 2.rdb {rest}"));
    assert_eq!(
        (&all["basis"]["keys"], has_note(&all, "hash slots")),
        (&json!(4000), false)
    );
    let one = plan(&place, &format!("1.rdb {rest}"));
    must_be_near(&one["basis"]["keys"], 4000.0, 0.05);
    assert!(
        has_note(&one, "only 33% of the hash slots"),
        "{}",
        one["notes"]
    );
}

#[test]
fn two_outputs_of_info_complete_a_dump() {
    let (place, today, _) = dumped();
    for uptime_s in [1000, 1060] {
        let [hits, misses] = [600.0 - today.misses(), today.misses()]
            .map(|per_s| (per_s * f64::from(uptime_s)) as u64);
        let info = format!(
            "# Server\nrun_id:a\nuptime_in_seconds:{uptime_s}\nused_memory:800000\nmaxmemory:800000\nmaxmemory_policy:allkeys-lru\n\
             keyspace_hits:{hits}\nkeyspace_misses:{misses}\nevicted_keys:{misses}\nexpired_keys:0\ndb0:keys=4000,expires=0\n"
        );
        save(&place, &format!("{uptime_s}.txt"), info);
    }
    let answer = plan(
        &place,
        "1000.txt all.rdb 1060.txt --traffic 3x --growth *=same",
    );
    must_be_near(&answer["requests_per_s"], 1800.0, 0.001);
    must_be_near(
        &answer["today_check"]["removed_per_s"]["model"],
        today.misses(),
        0.05,
    );
    assert_eq!(answer["policy_today"], "allkeys-lru");
}

#[test]
fn a_low_limit_is_not_called_impossible_for_a_cache_that_still_fills() {
    let shop = Shop::new(500.0, 10_000, 0.9);
    let place = place_with(&shop.traffic(1.0, 40.0).served(UNLIMITED, 10.0), 3000);
    let answer = plan(
        &place,
        "keys.json --traffic 3x --database-limit 50/s --growth *=same",
    );
    assert!(!has_note(&answer, "No cache keeps"), "{}", answer["notes"]);
    assert!(shop.traffic(3.0, 80.0).served(room(&answer), 10.0).misses() < 50.0);
}

#[test]
fn only_a_known_policy_is_said_to_be_simulated() {
    let shop = Shop::new(400.0, 10_000, 0.9);
    let today = shop.traffic(1.0, 50.0).recorded(1200.0, 30.0);
    let place = place_with(&today, 500);
    for (policy, is_known) in [("allkeys-random", true), ("allkeys-vendor", false)] {
        let mut capture = today.capture(500);
        capture["maxmemory_policy"] = json!(policy);
        save(&place, "keys.json", capture.to_string());
        let answer = plan(&place, "keys.json --traffic 2x --growth *=same");
        assert_eq!(has_note(&answer, "from LRU in a simulation"), is_known);
        assert_eq!(
            answer["caveat"].to_string().contains("does not know"),
            !is_known
        );
        assert_eq!(answer["question"]["policy"] == policy, is_known);
    }
}
