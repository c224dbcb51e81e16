//! The start of a sale and the advice about it, in an exact LRU cache that has today's keys.

use std::collections::BTreeSet;

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::shop::Shop;
use super::{UNLIMITED, line, must_be_near, number, place_with, plan, refused, room, save};
use crate::tool::Place;

const FACTOR: f64 = 6.0;
const TODAY_S: usize = 300;

/// The pages of a shop in a cache. Times are microseconds.
#[derive(Clone)]
struct Cache<'a> {
    shop: &'a Shop,
    sums: Vec<f64>,
    random: Random,
    room: f64,
    now: u64,
    /// For each page its last use and its expiry, and the stored pages by each of them.
    times: Vec<[u64; 2]>,
    by_time: [BTreeSet<(u64, usize)>; 2],
}

impl<'a> Cache<'a> {
    /// Today's keys in the memory that `answer` orders.
    fn ordered(shop: &'a Shop, room_today: f64, answer: &Value) -> Self {
        let sums = shop.weights.iter().scan(0.0, |sum, weight| {
            *sum += weight;
            Some(*sum)
        });
        let mut cache = Self {
            shop,
            sums: sums.collect(),
            random: Random::seed_from_u64(1),
            room: room_today,
            now: 0,
            times: vec![[0; 2]; shop.weights.len()],
            by_time: Default::default(),
        };
        cache.sale(TODAY_S, f64::INFINITY);
        Self {
            room: room(answer),
            ..cache
        }
    }

    fn remove(&mut self, page: usize) -> bool {
        [0, 1].map(|order| self.by_time[order].remove(&(self.times[page][order], page)))[0]
    }

    fn store(&mut self, page: usize, expires: u64) {
        self.times[page] = [self.now, expires];
        self.by_time[0].insert((self.now, page));
        self.by_time[1].insert((expires, page));
        if self.by_time[0].len() as f64 > self.room {
            self.remove(self.by_time[0].first().unwrap().1);
        }
    }

    fn after(&self, ttls: f64) -> u64 {
        self.now
            .saturating_add((ttls * self.shop.ttl_s * 1e6) as u64)
    }

    fn load(&mut self, pages: f64) {
        for page in 0..pages as usize {
            let part = self.random.random();
            self.remove(page);
            self.store(page, self.after(part));
        }
    }

    /// Returns whether the request misses.
    fn request(&mut self) -> bool {
        while let Some(&(_, page)) = self.by_time[1].first().filter(|(at, _)| *at <= self.now) {
            self.remove(page);
        }
        let drawn = self.random.random::<f64>() * self.sums.last().unwrap();
        let page = self.sums.partition_point(|sum| *sum < drawn);
        let (was_stored, writes) = (self.remove(page), self.random.random_bool(self.shop.writes));
        self.store(
            page,
            if was_stored && !writes {
                self.times[page][1]
            } else {
                self.after(1.0)
            },
        );
        !was_stored && !writes
    }

    /// Returns the misses in each second.
    fn sale(&mut self, seconds: usize, rise_s: f64) -> Vec<f64> {
        let mut misses = vec![0.0; seconds];
        for (second, misses) in misses.iter_mut().enumerate() {
            let factor = 1.0 + (FACTOR - 1.0) * ((second as f64 + 0.5) / rise_s).min(1.0);
            let requests = (factor * self.shop.pages_per_s) as u64;
            for _ in 0..requests {
                self.now += 1_000_000 / requests;
                *misses += f64::from(self.request());
            }
        }
        misses
    }
}

fn shop(ttl_s: f64, writes: f64) -> Shop {
    Shop {
        ttl_s,
        writes,
        ..Shop::new(200.0, 10_000, 0.9)
    }
}

fn captured(shop: &Shop, room: f64) -> Place {
    place_with(
        &shop.traffic(1.0, TODAY_S as f64).recorded(room, 60.0),
        3000,
    )
}

fn question(limit: f64) -> String {
    format!(
        "keys.json today.monitor --traffic 6x --database-limit {limit}/s --growth *=same --database * --lasts 10m"
    )
}

fn busiest(misses: &[f64], seconds: usize) -> f64 {
    let sums = misses.chunks(seconds).map(|some| some.iter().sum::<f64>());
    sums.fold(0.0, f64::max) / seconds as f64
}

/// Single seconds scatter, so an overload ends where the misses beyond the limit stop piling up.
fn seconds_above(misses: &[f64], limit: f64) -> f64 {
    let piled = |end: &usize| misses[..*end].iter().map(|one| one - limit).sum::<f64>() as i64;
    (0..misses.len()).max_by_key(piled).unwrap() as f64
}

#[test]
fn the_peak_and_the_length_of_an_overload_come_true() {
    for (shop, room_today, limit) in [
        (shop(90.0, 0.0), UNLIMITED, 130.0),
        (shop(UNLIMITED, 0.0), 1500.0, 150.0),
        (shop(60.0, 0.2), 2000.0, 130.0),
    ] {
        let place = captured(&shop, room_today);
        // With just enough memory, the load would creep along the limit.
        save(
            &place,
            "nodes.csv",
            "name,memory,usable,price\nnode,1500 KB,100%,100\n",
        );
        let answer = plan(&place, &question(limit));
        let (start, misses) = (
            &answer["start"],
            Cache::ordered(&shop, room_today, &answer).sale(60, 0.0),
        );
        must_be_near(&start["peak_per_s"], busiest(&misses, 1), 0.15);
        must_be_near(
            &start["overloads"][0]["seconds"],
            seconds_above(&misses, limit),
            0.25,
        );
        let last = start["series"].as_array().unwrap().last().unwrap();
        must_be_near(
            &last["database_per_s"],
            number(&answer["order"]["database_per_s"]["value"]),
            0.01,
        );
    }
}

#[test]
fn the_advice_is_enough_and_a_third_of_it_is_not() {
    let (shop, limit) = (shop(90.0, 0.0), 170.0);
    let place = captured(&shop, 2000.0);
    save(
        &place,
        "nodes.csv",
        "name,memory,usable,price\nnode,1500 KB,100%,100\n",
    );
    let answer = plan(&place, &question(limit));
    let (start, today) = (&answer["start"], Cache::ordered(&shop, 2000.0, &answer));
    let (keys, rise_s) = (
        number(&start["preload"]["keys"]),
        number(&start["slow_rise"]["seconds"]),
    );
    for (keys, rise_s, is_enough) in [
        (keys, 0.0, true),
        (keys / 3.0, 0.0, false),
        (0.0, rise_s, true),
        (0.0, rise_s / 3.0, false),
    ] {
        let mut cache = today.clone();
        cache.load(keys);
        let peak = busiest(&cache.sale(100, rise_s), 5);
        assert_eq!(
            peak < 1.1 * limit,
            is_enough,
            "{keys} keys, {rise_s} s: {peak}"
        );
    }
    let page = place.text("out/plan.html");
    for words in [
        "The database is above its limit at the start for",
        "most popular keys first",
        "since the start of the sale",
    ] {
        assert!(page.contains(words), "{words}");
    }
    let slow = plan(&place, &format!("{} --rise {rise_s}s", question(limit)));
    assert_eq!(slow["start"]["overloads"], serde_json::json!([]));
    assert_eq!(slow["order"], answer["order"]);
    refused(
        &place,
        &format!("{} --rise 1h", question(limit)),
        &["--rise 1h is longer than the sale"],
    );
}

#[test]
fn a_sale_with_a_long_ttl_runs_in_minutes_and_meets_its_plan() {
    let shop = Shop {
        ttl_s: 7200.0,
        ..Shop::new(2.0, 10_000, 0.9)
    };
    let place = place_with(
        &shop.traffic(1.0, 30_000.0).recorded(UNLIMITED, 3600.0),
        3000,
    );
    place.must_end(
        0,
        &line("keys.json today.monitor --traffic 6x --growth *=same"),
    );
    let workload = place.text("out/sale.yaml");
    for part in [
        "name: start, for: 5m",
        "name: skip",
        "name: warm, for: 5m",
        "name: sale, for: 10m",
        "start.misses <= ",
    ] {
        assert!(workload.contains(part), "{part}\n{workload}");
    }
    place.must_end(0, "run out/sale-small.yaml --out run");
}

#[test]
fn a_fill_writes_keys_with_a_part_of_their_ttl() {
    let place = Place::with("");
    let with = |fill: &str| {
        let text = format!(
            "keys: {{ a: {{ ttl: 100s, operations: lookup, classes: [{{ count: 2000, rate: 40/s }}, {{ new: 0.01/s }}] }} }}\n\
             phases: [ traffic: {{ fill: {fill} }}, traffic: {{ name: then, for: 100s, rate: closed }} ]"
        );
        save(&place, "fill.yaml", text);
    };
    // These writes reach 63% of the keys, which then stay for half of the phase.
    with("{ a: [2000, 0] }");
    for line in [
        "run fill.yaml",
        "simulate fill.yaml --capacity 10000 --policy lru",
    ] {
        let output = place.must_end(0, &format!("{line} --output-format json"));
        let json: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        let metrics = json["metrics"]
            .as_object()
            .unwrap()
            .values()
            .next()
            .unwrap();
        let hit_ratio = metrics["then.hit_ratio"].as_f64().unwrap();
        assert!((0.28..0.35).contains(&hit_ratio), "{line}: {hit_ratio}");
    }
    for (fill, words) in [
        ("{ b: [1] }", "key space"),
        ("{ a: [1] }", "one number for each class"),
        ("{ a: [0, 0] }", "has 0 writes"),
        ("{ a: [0, 1] }", "none of its keys is alive"),
        ("{ a: [1, 0] }, for: 1s", "ends after its writes"),
    ] {
        with(fill);
        place.must_end(2, "check fill.yaml").must_be(2, &[words]);
    }
}
