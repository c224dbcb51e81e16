//! Tests plans for applications that do more than read a key and store it after a miss.

use serde_json::{Value, json};

use super::shop::{KEY_BYTES, Served, Shop};
use super::{
    GROWTH, UNLIMITED, has_note, must_be_near, must_contain, number, pattern, place_with, plan,
    room, save,
};

const SALE: &str = "--traffic 3x --database-limit 200/s --repeats crowd --growth *=same";

pub(super) fn pages() -> Shop {
    Shop {
        ttl_s: 60.0,
        ..Shop::new(200.0, 10_000, 0.9)
    }
}

pub(super) fn today() -> Served {
    pages().traffic(1.0, 200.0).recorded(UNLIMITED, 40.0)
}

/// Returns a log with these times and commands, whose words have no spaces.
pub(super) fn log(mut commands: Vec<(f64, String)>) -> String {
    commands.sort_by(|a, b| a.0.total_cmp(&b.0));
    let line = |(at_s, words): (f64, String)| {
        let words = words.replace(' ', "\" \"");
        format!("{:.6} [0 127.0.0.1:1] \"{words}\"\n", 1.7e9 + at_s)
    };
    commands.into_iter().map(line).collect()
}

/// Returns today's requests for pages as the commands that `habit` gives for the page and for whether it was missing, each with its
/// delay.
pub(super) fn requests(habit: impl Fn(&str, bool) -> Vec<(f64, String)>) -> Vec<(f64, String)> {
    let (text, mut commands) = (today().log, Vec::new());
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let at_s = line.split(' ').next().unwrap().parse::<f64>().unwrap() - 1.7e9;
        let has_missed = lines.next_if(|next| next.contains("SET")).is_some();
        let own = habit(line.split('"').nth(3).unwrap(), has_missed).into_iter();
        commands.extend(own.map(|(delay_s, words)| (at_s + delay_s, words)));
    }
    commands
}

pub(super) fn set(key: &str) -> String {
    format!("SET {key} {} EX 60", "x".repeat(100))
}

pub(super) fn cache_aside(page: &str, refill_s: Option<f64>) -> Vec<(f64, String)> {
    let refill = refill_s.map(|delay_s| (delay_s, set(page)));
    [(0.0, format!("GET {page}"))]
        .into_iter()
        .chain(refill)
        .collect()
}

pub(super) fn plan_of(commands: Vec<(f64, String)>, options: &str) -> Value {
    let place = place_with(&today(), 1);
    save(&place, "today.monitor", log(commands));
    plan(&place, &format!("today.monitor {options}"))
}

/// The ordered cache must send the planned load to the database, if `keys_per_page` keys stand for a page.
#[track_caller]
fn must_load_the_database_as_planned(answer: &Value, keys_per_page: f64) {
    let sale = pages()
        .traffic(3.0, 200.0)
        .served(room(answer) / keys_per_page, 60.0);
    must_be_near(
        &answer["order"]["database_per_s"]["value"],
        sale.misses(),
        0.1,
    );
}

#[test]
fn a_read_after_exists_is_no_second_visitor() {
    let commands = requests(|page, has_missed| {
        let then = if has_missed {
            set(page)
        } else {
            format!("GET {page}")
        };
        vec![(0.0, format!("EXISTS {page}")), (0.001, then)]
    });
    must_load_the_database_as_planned(&plan_of(commands, SALE), 1.0);
}

#[test]
fn a_read_under_a_lock_is_no_second_miss_and_the_lock_takes_no_memory() {
    let commands = requests(|page, has_missed| {
        let mut commands = cache_aside(page, has_missed.then_some(0.04));
        if has_missed {
            commands.push((0.001, format!("SET lock:{page} 1 NX EX 30")));
            commands.push((0.002, format!("GET {page}")));
            commands.push((0.041, format!("DEL lock:{page}")));
        }
        commands
    });
    let answer = plan_of(commands, SALE);
    must_load_the_database_as_planned(&answer, 1.0);
    assert_eq!(pattern(&answer, "lock:page:*")["sale"]["keys"], 0.0);
    assert!(has_note(&answer, "look for a missing key a second time"));
}

#[test]
fn a_slow_refill_is_no_second_visitor() {
    let commands = requests(|page, has_missed| cache_aside(page, has_missed.then_some(1.5)));
    must_load_the_database_as_planned(&plan_of(commands, SALE), 1.0);
}

/// This is what `cache_page` of Django sends.
#[test]
fn a_page_that_is_stored_after_the_miss_of_its_headers_does_not_miss_itself() {
    let commands = requests(|page, has_missed| {
        let headers = page.replace("page", "headers");
        let mut commands = cache_aside(&headers, has_missed.then_some(0.03));
        commands.push(match has_missed {
            true => (0.031, set(page)),
            false => (0.001, format!("GET {page}")),
        });
        commands
    });
    must_load_the_database_as_planned(&plan_of(commands, SALE), 2.0);
}

/// No session ever misses: its five visits are 25 s apart, and restart a TTL of 10 minutes.
#[test]
fn a_visitor_who_returns_after_a_long_pause_is_no_new_one() {
    let mut commands = requests(|page, has_missed| cache_aside(page, has_missed.then_some(0.0)));
    for session in 0..2000 {
        let (key, begin_s) = (format!("session:{session}"), f64::from(session) / 10.0);
        commands.push((begin_s, format!("SET {key} x EX 600")));
        for at_s in (1..5).map(|visit| begin_s + 25.0 * f64::from(visit)) {
            commands.extend([
                (at_s, format!("GET {key}")),
                (at_s, format!("EXPIRE {key} 600")),
            ]);
        }
    }
    commands.retain(|(at_s, _)| (160.0..200.0).contains(at_s));
    let answer = plan_of(commands, &format!("--traffic 3x {GROWTH} --keep session:*"));
    must_be_near(
        &pattern(&answer, "session:*")["sale"]["hit_ratio"],
        1.0,
        0.1,
    );
}

/// Each of the four keys gets 10 entries of 1,000 bytes per second, but only the first one keeps them all.
#[test]
fn the_order_has_room_for_a_stream_that_is_never_trimmed() {
    let mut commands = requests(|page, has_missed| cache_aside(page, has_missed.then_some(0.0)));
    let entry = "x".repeat(1000);
    for at_s in (1600..2000).map(|tenths| f64::from(tenths) / 10.0) {
        let each = [
            format!("XADD orders * body {entry}"),
            format!("XADD events MAXLEN ~ 5000 * body {entry}"),
            format!("LPUSH recent {entry}"),
            "LTRIM recent 0 4999".to_owned(),
            format!("LPUSH jobs {entry}"),
            "BRPOP jobs 5".to_owned(),
        ];
        commands.extend(each.map(|words| (at_s, words)));
    }
    let answer = plan_of(
        commands,
        "--traffic 3x --growth *=same --lasts 5m --maxmemory-policy noeviction",
    );
    let cached = pages()
        .traffic(3.0, 200.0)
        .served(UNLIMITED, 1.0)
        .stored
        .len();
    let needed = 3.0 * 10.0 * 1000.0 * 300.0 + cached as f64 * KEY_BYTES;
    // The allocator rounds the nodes of a stream up by a quarter. A second growing key would double the memory.
    must_be_near(&answer["least_cache_bytes"], 1.25 * needed, 0.2);
    assert!(has_note(&answer, "never trims them"));
}

/// The large key needs as much memory as all pages. A sample either misses it or overrates it.
#[test]
fn one_large_key_does_not_change_the_size_of_the_others() {
    let today = today();
    let large = today.stored.len() as u64 * KEY_BYTES as u64;
    for is_sampled in [false, true] {
        let (place, mut capture) = (place_with(&today, 1), today.capture(1000));
        capture["dataset_bytes"] = json!(2 * large);
        capture["maxmemory_policy"] = json!("volatile-lru");
        if is_sampled {
            capture["sampled"][0] =
                json!({ "pattern": "stock", "idle_s": 0.0, "memory_bytes": large });
        }
        save(&place, "keys.json", capture.to_string());
        let answer = plan(&place, &format!("keys.json --lasts 1m {SALE}"));
        must_be_near(
            &pattern(&answer, "page:*")["today"]["memory_bytes"],
            large as f64,
            0.02,
        );
        must_be_near(&answer["least_cache_bytes"], large as f64, 0.1);
    }
}

/// The number of keys of a real server swings like this, because it removes expired keys in rounds.
#[test]
fn a_server_whose_keys_live_for_seconds_is_not_still_filling() {
    let shop = Shop {
        ttl_s: 10.0,
        ..pages()
    };
    let today = shop.traffic(1.0, 100.0).served(UNLIMITED, 60.0);
    let (place, mut capture) = (place_with(&today, 1), today.capture(2000));
    capture["activity"]["new_keys"] = json!(today.stored.len() * 6 / 100);
    save(&place, "keys.json", capture.to_string());
    let answer = plan(&place, "keys.json --traffic 3x --growth *=same");
    let sale = shop.traffic(3.0, 100.0).served(room(&answer), 60.0);
    must_contain(&answer["order"]["hit_ratio"], sale.hit_ratio());
}

#[test]
fn a_policy_that_evicts_at_random_keeps_keys_only_if_it_evicts_none() {
    let shop = Shop {
        ttl_s: 300.0,
        sessions_per_s: 5.0,
        ..Shop::new(50.0, 20_000, 0.8)
    };
    let place = place_with(&shop.traffic(1.0, 700.0).served(UNLIMITED, 50.0), 2000);
    let options = "--traffic 2x --database-limit 1k/s --keep session:* --policy allkeys-random";
    let answer = plan(&place, &format!("keys.json {options} {GROWTH}"));
    let all = shop.traffic(2.0, 700.0).served(UNLIMITED, 1.0).stored.len();
    assert!(room(&answer) >= all as f64, "{} {all}", room(&answer));
}

/// The orders of a day would fill today's memory, but today's server does not have them yet.
#[test]
fn keys_without_a_ttl_pile_up_only_in_the_sale() {
    let mut commands = requests(|page, has_missed| cache_aside(page, has_missed.then_some(0.0)));
    commands.extend(
        (1600..2000).map(|order| (f64::from(order) / 10.0, format!("SET order:{order} paid"))),
    );
    let figures = format!(
        "--hit-ratio {:.1}% --maxmemory 2mb --maxmemory-policy volatile-lru",
        100.0 * today().hit_ratio()
    );
    let answer = plan_of(
        commands,
        &format!("{figures} --lasts 5m --growth order:*=per_visitor {SALE}"),
    );
    let model = number(&answer["today_check"]["hit_ratio"]["model"]);
    assert!((model - today().hit_ratio()).abs() < 0.03, "{model}");
}
