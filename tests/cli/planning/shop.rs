//! Generated shops in front of an exact LRU cache with TTLs. They give the sources of a plan, and what the sale really does. Nothing
//! here uses the code of cachebench, and the traffic is not that of its model.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::fmt::Write as _;

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};
use rand_distr::{Exp1, StandardNormal};
use serde_json::{Value, json};

/// The memory of each key. The values in the logs have about this size too.
pub(super) const KEY_BYTES: f64 = 200.0;
const NEVER: f64 = f64::INFINITY;

#[derive(Debug, Clone)]
pub(super) struct Shop {
    pub(super) pages_per_s: f64,
    /// How popular each page is.
    pub(super) weights: Vec<f64>,
    pub(super) ttl_s: f64,
    /// The pages get these multiples of the TTL in turn.
    pub(super) ttl_factors: Vec<f64>,
    /// The shares of the requests for pages that delete or write them.
    pub(super) deletes: f64,
    pub(super) writes: f64,
    /// Each rank of popularity passes to a new page after this time.
    pub(super) fashion_s: f64,
    /// A visitor reads a page this many times on average, 2 s apart.
    pub(super) views: f64,
    /// New sessions per second. Each request of a session restarts its TTL.
    pub(super) sessions_per_s: f64,
    pub(super) session_ttl_s: f64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Read,
    ReadAndRenew,
    Write,
    Delete,
}

#[derive(Debug, Clone, Copy)]
struct Request {
    at_s: f64,
    key: usize,
    action: Action,
}

/// The requests of a shop in the order of time. Keys from `first_session` on are sessions.
pub(super) struct Traffic {
    requests: Vec<Request>,
    first_session: usize,
    keys: usize,
    ttls_s: Vec<f64>,
    session_ttl_s: f64,
    seconds: f64,
}

/// What a cache did in the measured seconds at the end. Each pair is for pages and for sessions.
#[derive(Debug, Default)]
pub(super) struct Served {
    pub(super) reads_per_s: [f64; 2],
    pub(super) misses_per_s: [f64; 2],
    /// Misses of keys that were evicted before their TTL ended.
    pub(super) lost_per_s: [f64; 2],
    evicted_per_s: f64,
    expired_per_s: f64,
    measured_s: f64,
    /// The stored keys with their names, idle times and remaining TTLs.
    pub(super) stored: Vec<(String, f64, f64)>,
    /// What MONITOR shows, if that was asked for.
    pub(super) log: String,
}

impl Shop {
    /// Pages whose popularity follows Zipf's law, without a TTL.
    pub(super) fn new(pages_per_s: f64, pages: u32, exponent: f64) -> Self {
        Self {
            pages_per_s,
            weights: (1..=pages)
                .map(|rank| f64::from(rank).powf(-exponent))
                .collect(),
            ttl_s: NEVER,
            ttl_factors: vec![1.0],
            deletes: 0.0,
            writes: 0.0,
            fashion_s: NEVER,
            views: 1.0,
            sessions_per_s: 0.0,
            session_ttl_s: 60.0,
        }
    }

    pub(super) fn traffic(&self, factor: f64, seconds: f64) -> Traffic {
        self.uneven_traffic(factor, seconds, |_| 1.0)
    }

    /// `share` returns which share of the visitors comes so many seconds before the end.
    pub(super) fn uneven_traffic(
        &self,
        factor: f64,
        seconds: f64,
        share: impl Fn(f64) -> f64,
    ) -> Traffic {
        let mut chance = Random::seed_from_u64(0);
        let mut arrivals = |per_s: f64, random: &mut Random| {
            let mut times = arrivals(factor * per_s, seconds, random);
            times.retain(|at_s| chance.random::<f64>() < share(seconds - at_s));
            times
        };
        let mut random = Random::seed_from_u64(factor.to_bits());
        let sums = self.weights.iter().scan(0.0, |sum, weight| {
            *sum += weight;
            Some(*sum)
        });
        let (sums, pages): (Vec<f64>, usize) = (sums.collect(), self.weights.len());
        let mut requests = Vec::new();
        for mut at_s in arrivals(self.pages_per_s / self.views, &mut random) {
            let drawn = random.random::<f64>() * sums[pages - 1];
            let rank = sums.partition_point(|sum| *sum < drawn);
            let key =
                rank + pages * (at_s / self.fashion_s + (rank as f64 * 0.618_034).fract()) as usize;
            loop {
                let action = match random.random::<f64>() {
                    share if share < self.deletes => Action::Delete,
                    share if share < self.deletes + self.writes => Action::Write,
                    _ => Action::Read,
                };
                requests.push(Request { at_s, key, action });
                if random.random::<f64>() * self.views < 1.0 {
                    break;
                }
                at_s += 2.0 * random.sample::<f64, _>(Exp1);
            }
        }
        let first_session = pages * (2 + (seconds / self.fashion_s) as usize);
        let begins = arrivals(self.sessions_per_s, &mut random);
        for (key, mut at_s) in (first_session..).zip(begins.iter().copied()) {
            // A few visits are very long.
            let clicks = (2.0 * random.random::<f64>().powf(-1.0 / 1.3) - 1.0).min(300.0);
            for _ in 0..clicks as u32 {
                let action = Action::ReadAndRenew;
                requests.push(Request { at_s, key, action });
                at_s += (0.5 + 1.3 * random.sample::<f64, _>(StandardNormal)).exp();
            }
        }
        requests.retain(|request| request.at_s < seconds);
        requests.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        Traffic {
            requests,
            first_session,
            keys: first_session + begins.len(),
            ttls_s: self
                .ttl_factors
                .iter()
                .map(|factor| factor * self.ttl_s)
                .collect(),
            session_ttl_s: self.session_ttl_s,
            seconds,
        }
    }
}

fn arrivals(per_s: f64, seconds: f64, random: &mut Random) -> Vec<f64> {
    let times = std::iter::successors(Some(0.0), |at_s| {
        Some(at_s + random.sample::<f64, _>(Exp1) / per_s)
    });
    times.skip(1).take_while(|at_s| *at_s < seconds).collect()
}

#[derive(Debug, Clone, Copy, Default)]
struct Key {
    is_stored: bool,
    used_s: f64,
    /// It stays when the key is evicted, and is 0 after a deletion.
    expires_s: f64,
}

/// An exact LRU cache. Entries of the two queues that later requests have outdated are skipped.
#[derive(Default)]
struct Cache {
    keys: Vec<Key>,
    stored: usize,
    by_use: VecDeque<(f64, usize)>,
    by_expiry: BinaryHeap<Reverse<(u64, usize)>>,
}

impl Cache {
    fn set_stored(&mut self, key: usize, is_stored: bool) {
        self.stored = self.stored + usize::from(is_stored) - usize::from(self.keys[key].is_stored);
        self.keys[key].is_stored = is_stored;
    }

    /// Returns the number of keys that expire until `now_s`.
    fn expire(&mut self, now_s: f64) -> f64 {
        let before = self.stored;
        while let Some(Reverse((bits, key))) = self.by_expiry.peek().copied()
            && f64::from_bits(bits) <= now_s
        {
            self.by_expiry.pop();
            if self.keys[key].expires_s <= now_s {
                self.set_stored(key, false);
            }
        }
        (before - self.stored) as f64
    }

    /// Returns the number of evicted keys.
    fn evict(&mut self, room: f64) -> f64 {
        let before = self.stored;
        while self.stored as f64 > room
            && let Some((used_s, key)) = self.by_use.pop_front()
        {
            if self.keys[key].used_s == used_s {
                self.set_stored(key, false);
            }
        }
        (before - self.stored) as f64
    }
}

impl Traffic {
    /// Runs the traffic through a cache with `room` for this number of keys.
    pub(super) fn served(&self, room: f64, measured_s: f64) -> Served {
        self.run(room, measured_s, false)
    }

    /// The same with a log of the measured seconds.
    pub(super) fn recorded(&self, room: f64, measured_s: f64) -> Served {
        self.run(room, measured_s, true)
    }

    fn name(&self, key: usize) -> String {
        format!(
            "{}:{key}",
            if key < self.first_session {
                "page"
            } else {
                "session"
            }
        )
    }

    fn run(&self, room: f64, measured_s: f64, is_logged: bool) -> Served {
        let mut cache = Cache {
            keys: vec![Key::default(); self.keys],
            ..Cache::default()
        };
        let mut served = Served {
            measured_s,
            ..Served::default()
        };
        for &Request { at_s, key, action } in &self.requests {
            let weight = f64::from(at_s >= self.seconds - measured_s) / measured_s;
            served.expired_per_s += weight * cache.expire(at_s);
            let (kind, before) = (usize::from(key >= self.first_session), cache.keys[key]);
            let (ttl_s, reads) = (
                [self.ttls_s[key % self.ttls_s.len()], self.session_ttl_s][kind],
                matches!(action, Action::Read | Action::ReadAndRenew),
            );
            let missed = reads && !before.is_stored;
            served.reads_per_s[kind] += weight * f64::from(reads);
            served.misses_per_s[kind] += weight * f64::from(missed);
            served.lost_per_s[kind] += weight * f64::from(missed && before.expires_s > at_s);
            let writes = missed || matches!(action, Action::Write | Action::ReadAndRenew);
            cache.set_stored(key, action != Action::Delete);
            cache.keys[key].used_s = at_s;
            cache.by_use.push_back((at_s, key));
            if writes || action == Action::Delete {
                cache.keys[key].expires_s = if writes { at_s + ttl_s } else { 0.0 };
                cache.by_expiry.extend(
                    (writes && ttl_s < NEVER).then_some(Reverse(((at_s + ttl_s).to_bits(), key))),
                );
            }
            served.evicted_per_s += weight * cache.evict(room);
            if is_logged && weight > 0.0 {
                let mut line = |command: &str, rest: &str| {
                    let (time, name) = (1.7e9 + at_s, self.name(key));
                    writeln!(
                        served.log,
                        r#"{time:.6} [0 127.0.0.1:1] "{command}" "{name}"{rest}"#
                    )
                    .unwrap();
                };
                if action != Action::Write {
                    line(if reads { "GET" } else { "DEL" }, "");
                }
                if writes {
                    let ttl = if ttl_s < NEVER {
                        format!(r#" "EX" "{ttl_s}""#)
                    } else {
                        String::new()
                    };
                    line("SET", &format!(r#" "{}"{ttl}"#, "x".repeat(100)));
                }
            }
        }
        let stored = cache
            .keys
            .iter()
            .enumerate()
            .filter(|(_, key)| key.is_stored);
        let stored = stored.map(|(number, key)| {
            (
                self.name(number),
                self.seconds - key.used_s,
                key.expires_s - self.seconds,
            )
        });
        served.stored = stored.collect();
        served
    }
}

impl Served {
    pub(super) fn misses(&self) -> f64 {
        self.misses_per_s.iter().sum()
    }

    pub(super) fn hit_ratio(&self) -> f64 {
        1.0 - self.misses() / self.reads_per_s.iter().sum::<f64>()
    }

    /// The file of `cachebench capture` with this number of sampled keys.
    pub(super) fn capture(&self, sampled: usize) -> Value {
        let mut random = Random::seed_from_u64(1);
        let key = |_| {
            let (name, idle_s, left_s) = &self.stored[random.random_range(0..self.stored.len())];
            json!({
                "pattern": format!("{}:*", name.split(':').next().unwrap()),
                // The server's clock counts whole seconds.
                "idle_s": (idle_s + random.random::<f64>()).floor(),
                "memory_bytes": KEY_BYTES as u64,
                "ttl_s": left_s.is_finite().then_some(left_s.max(0.0)),
            })
        };
        let bytes = self.stored.len() as u64 * KEY_BYTES as u64;
        json!({
            "schema": "cachebench.capture/1", "server": "redis 7.0.15", "taken_at": "2026-01-31T12:00:00Z",
            "maxmemory_bytes": if self.evicted_per_s > 0.0 { bytes } else { 1 << 30 }, "maxmemory_policy": "allkeys-lru",
            "keys": self.stored.len(), "dataset_bytes": bytes,
            "reads_per_s": self.reads_per_s.iter().sum::<f64>(), "hit_ratio": self.hit_ratio(),
            "activity": {
                "seconds": self.measured_s, "evicted_per_s": self.evicted_per_s, "expired_per_s": self.expired_per_s,
                "other_bytes": 0, "run_ids": [],
            },
            "sampled": (0..sampled).map(key).collect::<Vec<_>>(),
        })
    }

    /// An RDB file with the stored keys whose names are `chosen`.
    pub(super) fn dump(&self, chosen: impl Fn(&str) -> bool) -> Vec<u8> {
        let number = |value: usize| [&[0x80][..], &(value as u32).to_be_bytes()].concat();
        let text = |text: &str| [number(text.len()), text.into()].concat();
        let mut file = b"REDIS0010".to_vec();
        for (name, value) in [("redis-ver", "7.0.15"), ("ctime", "1700000000")] {
            file.extend([vec![0xfa], text(name), text(value)].concat());
        }
        file.extend([0xfe, 0]);
        for (name, idle_s, left_s) in self.stored.iter().filter(|(name, ..)| chosen(name)) {
            if left_s.is_finite() {
                file.push(0xfc);
                file.extend((((1.7e9 + left_s) * 1000.0) as u64).to_le_bytes());
            }
            file.extend(
                [
                    vec![0xf8],
                    number(*idle_s as usize),
                    vec![0],
                    text(name),
                    text(&"x".repeat(100)),
                ]
                .concat(),
            );
        }
        file.extend([0xff, 0, 0, 0, 0, 0, 0, 0, 0]);
        file
    }
}
