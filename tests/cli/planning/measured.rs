//! Tests that a plan agrees with what a server has measured or a log shows, where the model alone would not.

use std::sync::atomic::{AtomicBool, Ordering};

use super::shop::Shop;
use super::{must_be_near, must_contain, number, place_with, plan, room, save};
use crate::common::{Kind, Server};
use crate::tool::Place;

const NODES: &str = "name,memory,price\nnode,64mb,1\n";

/// Each of 200 keys is read every 100 s, so with a TTL of 950 s every tenth read misses.
#[test]
fn keys_that_are_read_on_a_schedule_hit_only_within_their_ttl() {
    let place = Place::with("");
    save(&place, "nodes.csv", NODES);
    let read = |number: u32| {
        format!(
            "{:.6} [0 10.0.0.1:5000] \"GET\" \"k:{}\"\n",
            1.7e9 + f64::from(number) / 2.0,
            number % 200
        )
    };
    save(&place, "reads.txt", (0..4000).map(read).collect::<String>());
    for (ttl_s, factor, percent) in [(5, 2, 0.0), (90, 1, 0.0), (950, 1, 90.0)] {
        let replay = format!("{{ file: reads.txt, format: monitor, on_miss: set, ttl: {ttl_s}s }}");
        save(
            &place,
            "w.yaml",
            format!("values: {{ fixed: 1kb }}\nphases:\n  - replay: {replay}\n"),
        );
        let answer = plan(&place, &format!("w.yaml --traffic {factor}x"));
        assert_eq!(
            (100.0 * number(&answer["order"]["hit_ratio"]["value"])).round(),
            percent,
            "{ttl_s}"
        );
    }
}

/// The cache was empty 13 s ago, so even its most popular keys still have almost their whole TTL.
#[test]
fn a_cache_that_was_filled_recently_has_popular_keys_too() {
    let mut shop = Shop::new(2000.0, 100_000, 0.9);
    shop.ttl_s = 3600.0;
    let today = shop.traffic(1.0, 13.0).served(8000.0, 4.0);
    let answer = plan(
        &place_with(&today, 3000),
        "keys.json --traffic 6x --database-limit 3500/s --growth *=same",
    );
    let sale = shop.traffic(6.0, 25.0).served(room(&answer), 5.0);
    must_contain(&answer["order"]["hit_ratio"], sale.hit_ratio());
}

/// Every tenth read gets 50 kB, and the others 100 bytes. With the protocol, that is 5,130 bytes for each read.
#[test]
fn one_large_hot_key_counts_for_the_network() {
    let Some(server) = Server::start(Kind::Redis, &["--maxmemory-policy", "allkeys-lru"]) else {
        return;
    };
    let mut connection = server.connect();
    let script = "for i = 0, 20000 do redis.call('set', 'page:' .. i, string.rep('x', i == 0 and 50000 or 100)) end";
    redis::cmd("EVAL")
        .arg(script)
        .arg(0)
        .exec(&mut connection)
        .unwrap();
    let (place, is_over) = (Place::with(""), AtomicBool::new(false));
    save(&place, "nodes.csv", NODES);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut reads = redis::pipe();
            for page in 0..100 {
                reads.get(format!("page:{}", if page % 10 == 0 { 0 } else { page }));
            }
            while !is_over.load(Ordering::Relaxed) {
                reads.exec(&mut connection).unwrap();
                std::thread::sleep(std::time::Duration::from_millis(20));
            }
        });
        let captured = place
            .command(&format!(
                "capture {} --for 3s --with-log --out keys.json",
                server.url()
            ))
            .output();
        is_over.store(true, Ordering::Relaxed);
        assert!(captured.unwrap().status.success());
    });
    let answer = plan(&place, "keys.json keys.monitor --traffic 1x");
    let mbit_per_s = number(&answer["requests_per_s"]) * 5130.0 * 8.0 / 1e6;
    must_be_near(
        &answer["order"]["busiest_master_mbit_per_s"],
        mbit_per_s,
        0.05,
    );
    // MEMORY USAGE includes what the allocator rounds up.
    let check = &answer["today_check"]["network_mbit_per_s"];
    must_be_near(&check["model"], number(&check["server"]), 0.25);
}
