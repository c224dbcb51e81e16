//! Tests predictions against a plain LRU server that shares no code with the model or the simulator.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::{RngExt as _, SeedableRng as _};

use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::contents::{Contents, equally_weighted};
use cachebench_sizing::fit::evidence::{Given, PatternOptions, Sources};
use cachebench_sizing::predict::outlook::Outlook;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::predict::watch_alone;
use cachebench_sizing::sample::capture::{Activity, Capture};
use cachebench_sizing::sample::key_sample::{KeySample, SampledKey};
use cachebench_sizing::sample::watch::record::{
    Access, AccessSource, KeyState, Lookups, Poll, Segment, Watch,
};

const KEY_BYTES: u64 = 1000;
const LOOKUPS_PER_S: u32 = 40;

#[derive(Debug, Clone, Copy)]
struct Setup {
    room: usize,
    catalogue: f64,
    /// The share of the lookups that are for keys which never come again.
    one_off: f64,
    /// For each lookup, the deletions of any key of the catalogue.
    deletions: f64,
    ttl_s: f64,
    /// The memory of large keys that no sample finds.
    hidden_bytes: u64,
    warm_up_s: u32,
    policy: &'static str,
}

const USUAL: Setup = Setup {
    room: 1500,
    catalogue: 20_000.0,
    one_off: 0.0,
    deletions: 0.0,
    ttl_s: f64::INFINITY,
    hidden_bytes: 0,
    warm_up_s: 1200,
    policy: "allkeys-lru",
};

struct Server {
    setup: Setup,
    random: Random,
    /// The number of lookups so far.
    step: u32,
    /// The steps of each key's last use and of its write.
    keys: BTreeMap<u32, [u32; 2]>,
    by_use: BTreeSet<(u32, u32)>,
}

fn seconds(steps: u32) -> f64 {
    f64::from(steps) / f64::from(LOOKUPS_PER_S)
}

impl Server {
    fn warm(setup: Setup) -> Self {
        let mut server = Self {
            setup,
            random: Random::seed_from_u64(1),
            step: 0,
            keys: BTreeMap::new(),
            by_use: BTreeSet::new(),
        };
        server.polls(setup.warm_up_s);
        server
    }

    fn remove(&mut self, key: u32) -> Option<u32> {
        let [used, _] = self.keys.remove(&key)?;
        self.by_use.remove(&(used, key)).then_some(key)
    }

    fn ttl_s(&self, key: u32) -> f64 {
        self.setup.ttl_s - seconds(self.step - self.keys[&key][1])
    }

    fn state(&self, key: u32) -> KeyState {
        let ttl_ms = if self.setup.ttl_s.is_finite() {
            1000.0 * self.ttl_s(key)
        } else {
            0.0
        };
        KeyState(
            Access(key, seconds(self.step - self.keys[&key][0]) as u32, 1),
            0,
            KEY_BYTES as u32,
            ttl_ms as u32,
        )
    }

    /// Runs for five seconds.
    fn poll(&mut self) -> Poll {
        let (mut poll, setup, began) = (Poll::default(), self.setup, self.step);
        let mut lookups = Lookups {
            seconds: 5.0,
            ..Lookups::default()
        };
        for _ in 0..5 * LOOKUPS_PER_S {
            self.step += 1;
            let (popular, any) = (
                setup.catalogue.powf(self.random.random()),
                setup.catalogue * self.random.random::<f64>(),
            );
            let key = if self.random.random_bool(setup.one_off) {
                u32::MAX - self.step
            } else {
                popular as u32
            };
            let written = self
                .keys
                .get(&key)
                .map_or(self.step, |[_, written]| *written);
            *if self.remove(key).is_some() {
                &mut lookups.hits
            } else {
                &mut lookups.misses
            } += 1.0;
            self.keys.insert(key, [self.step, written]);
            self.by_use.insert((self.step, key));
            if self.keys.len() > setup.room {
                poll.evicted
                    .extend(self.remove(self.by_use.first().unwrap().1));
            }
            if self.random.random_bool(setup.deletions) {
                poll.deleted.extend(self.remove(any as u32));
            }
        }
        for (key, [used, written]) in self.keys.clone() {
            if seconds(self.step - written) >= setup.ttl_s {
                poll.expired.extend(self.remove(key));
            } else if written > began {
                poll.stored.push(self.state(key));
            } else if used > began {
                poll.accessed.push(self.state(key).0);
            }
        }
        Poll {
            at_s: seconds(self.step),
            lookups: Some(lookups),
            dataset_bytes: self.bytes(self.keys.len()),
            ..poll
        }
    }

    fn polls(&mut self, seconds: u32) -> Vec<Poll> {
        (0..seconds / 5).map(|_| self.poll()).collect()
    }

    fn bytes(&self, keys: usize) -> u64 {
        self.setup.hidden_bytes + keys as u64 * KEY_BYTES
    }

    fn capture(&mut self, watch_s: u32) -> Capture {
        let (keys, minute) = (self.keys.len(), self.polls(60));
        let per_s = |keys: fn(&Poll) -> usize| minute.iter().map(keys).sum::<usize>() as f64 / 60.0;
        let sampled = self.keys.keys().map(|key| SampledKey {
            pattern: "page:*".to_owned(),
            idle_s: Some(self.state(*key).0.1.into()),
            frequency: None,
            memory_bytes: KEY_BYTES,
            ttl_s: Some(self.ttl_s(*key)).filter(|ttl_s| ttl_s.is_finite()),
        });
        let mut capture = Capture::from(KeySample {
            schema: String::new(),
            server: String::new(),
            taken_at: String::new(),
            maxmemory_bytes: Some(self.bytes(self.setup.room)),
            maxmemory_policy: self.setup.policy.to_owned(),
            keys: keys as u64,
            dataset_bytes: self.bytes(keys),
            reads_per_s: Some(LOOKUPS_PER_S.into()),
            hit_ratio: Lookups::of(&minute).hit_ratio(),
            remarks: Vec::new(),
            unsized_values: None,
            is_after_lfu: false,
            sampled: sampled.collect(),
        });
        capture.activity = Some(Activity {
            seconds: 60.0,
            evicted_per_s: per_s(|poll| poll.evicted.len()),
            expired_per_s: per_s(|poll| poll.expired.len()),
            new_keys: Some(self.keys.len() as i64 - keys as i64),
            ..Activity::default()
        });
        let first = Poll {
            at_s: seconds(self.step),
            stored: self.keys.keys().map(|key| self.state(*key)).collect(),
            ..Poll::default()
        };
        let segment = Segment {
            share: 1.0,
            accesses: AccessSource::IdleTime,
            polls: [vec![first], self.polls(watch_s)].concat(),
        };
        capture.watch = (watch_s > 0).then(|| Watch {
            patterns: vec!["page:*".to_owned()],
            segments: vec![segment],
            own_bytes: 0,
        });
        capture
    }
}

fn sources(capture: &Capture) -> Sources<'_> {
    Sources {
        log: None,
        capture: Some(capture),
        is_dump: false,
        sizes: None,
        given: Given::default(),
        server: ServerMemory::USUAL,
        convert: |_, _, _, _| None,
        options: &|_| PatternOptions::default(),
    }
}

/// Without `policies`, the usual ones.
fn outlook(capture: &Capture, policies: &[&str]) -> Outlook {
    let predictor = Predictor::new(&sources(capture), 1.0).unwrap();
    let given = Vec::from_iter(policies.iter().map(|name| (*name).to_owned()));
    predictor.outlook(
        &if given.is_empty() {
            predictor.usual_policies()
        } else {
            given
        },
        &|_| (),
    )
}

/// Redis's LRU, which the replay uses, is about a point behind the exact one.
#[track_caller]
fn assert_near_truth(setup: Setup, outlook: &Outlook, rooms: &[usize]) {
    for &room in rooms {
        let mut server = Server::warm(Setup { room, ..setup });
        let truth = Lookups::of(&server.polls(1200)).hit_ratio().unwrap();
        let said = outlook.curves[0]
            .hit_ratio(server.bytes(room) as f64)
            .unwrap();
        assert!(
            (said.value - truth).abs() < 0.015,
            "{room} keys: {said:?} for {truth} in {setup:?}"
        );
    }
}

/// Even if each of the 40 lookups a second stores a key, a TTL of 5 s leaves only 200 of them.
#[test]
fn a_watch_does_not_ask_for_more_memory_than_a_shorter_ttl_can_fill() {
    let mut server = Server::warm(Setup {
        ttl_s: 600.0,
        ..USUAL
    });
    let capture = server.capture(300);
    let options = |_: &str| PatternOptions {
        new_ttl_s: Some(5.0),
        ..PatternOptions::default()
    };
    let predictor = Predictor::new(
        &Sources {
            options: &options,
            ..sources(&capture)
        },
        1.0,
    )
    .unwrap();
    let outlook = predictor.outlook(&["allkeys-lru".to_owned()], &|_| ());
    let [enough, ample] = [300, 30_000].map(|room| {
        outlook.curves[0]
            .hit_ratio(server.bytes(room) as f64)
            .unwrap()
            .value
    });
    assert!(ample - enough < 0.002, "{enough} and {ample}");
}

#[test]
fn a_watch_of_a_server_that_refuses_writes_observes_no_size() {
    let mut capture = Server::warm(USUAL).capture(300);
    assert!(outlook(&capture, &[]).watch.is_some());
    capture.watch.as_mut().unwrap().segments[0].polls[9].refused_writes = 40;
    let refused = outlook(&capture, &[]);
    assert!(refused.watch.is_none() && refused.caveat.unwrap().contains("refuse writes"));
}

#[test]
fn no_prediction_for_a_drawn_server_contradicts_it() {
    let mut random = Random::seed_from_u64(1);
    for case in 0..24 {
        let setup = Setup {
            room: random.random_range(600..4000),
            catalogue: 10_f64.powf(random.random_range(3.7..6.0)),
            one_off: [0.0, 0.1, 0.6][random.random_range(0..3)],
            deletions: [0.0, 0.5][random.random_range(0..2)],
            ttl_s: [90.0, 600.0, f64::INFINITY][random.random_range(0..3)],
            hidden_bytes: [0, 0, 5 << 20][random.random_range(0..3)],
            warm_up_s: [60, 600][random.random_range(0..2)],
            ..USUAL
        };
        let outlook = outlook(
            &Server::warm(setup).capture([0, 0, 60, 400][case % 4]),
            &[setup.policy],
        );
        assert_eq!(outlook.contradiction(), None, "{case}: {setup:?}");
    }
}

#[test]
fn the_memory_of_a_freshly_loaded_server_has_its_measured_misses() {
    let sampled = (0..3000).map(|key| SampledKey {
        pattern: "customer:*".to_owned(),
        idle_s: Some(f64::from(2 + key % 2)),
        frequency: None,
        memory_bytes: KEY_BYTES,
        ttl_s: Some(3597.5 - f64::from(key % 2)),
    });
    let dump = Capture::from(KeySample {
        schema: String::new(),
        server: String::new(),
        taken_at: String::new(),
        maxmemory_bytes: None,
        maxmemory_policy: String::new(),
        keys: 50_000,
        dataset_bytes: 50_000 * KEY_BYTES,
        reads_per_s: None,
        hit_ratio: None,
        remarks: Vec::new(),
        unsized_values: None,
        is_after_lfu: false,
        sampled: sampled.collect(),
    });
    let policies = ["allkeys-lru".to_owned()];
    let given = Given {
        requests_per_s: Some(40_000.0),
        hit_ratio: Some(0.99),
        maxmemory_bytes: Some(0),
        policy: Some(policies[0].clone()),
        ..Given::default()
    };
    let sources = Sources {
        is_dump: true,
        given,
        ..sources(&dump)
    };
    let outlook = Predictor::new(&sources, 1.0)
        .unwrap()
        .outlook(&policies, &|_| ());
    let [half, today] = [0.5, 1.0].map(|share| {
        let hits = outlook.curves[0].hit_ratio(share * outlook.used_bytes.unwrap());
        1.0 - hits.unwrap().value
    });
    assert!(
        (0.009..0.012).contains(&today) && half >= today,
        "{half} {today}"
    );
}

#[test]
fn a_watch_tells_returning_keys_from_new_expired_and_deleted_ones() {
    for setup in [
        USUAL,
        Setup {
            one_off: 0.6,
            ..USUAL
        },
        Setup {
            ttl_s: 300.0,
            ..USUAL
        },
        Setup {
            deletions: 1.0,
            ..USUAL
        },
    ] {
        let outlook = outlook(&Server::warm(setup).capture(1200), &[setup.policy]);
        assert_near_truth(setup, &outlook, &[750, 3000, 4500]);
        assert_eq!(outlook.advised_watch(4.5e6), None);
        assert_eq!(
            outlook.advised_watch(1e9).is_some(),
            setup.ttl_s.is_infinite()
        );
    }
}

#[test]
fn a_watch_answers_beside_a_sample_that_is_too_small_for_a_model() {
    let mut capture = Server::warm(USUAL).capture(1200);
    capture.sample.sampled.truncate(100);
    assert!(Predictor::new(&sources(&capture), 1.0).is_err());
    let outlook = watch_alone::outlook(&sources(&capture), &[], "too few keys").unwrap();
    assert_near_truth(USUAL, &outlook, &[750, 3000, 4500]);
}

#[test]
fn without_idle_times_a_watch_observes_only_larger_caches() {
    let mut capture = Server::warm(USUAL).capture(1200);
    let segment = &mut capture.watch.as_mut().unwrap().segments[0];
    segment.accesses = AccessSource::Unknown;
    segment
        .polls
        .iter_mut()
        .for_each(|poll| poll.accessed.clear());
    let outlook = outlook(&capture, &[]);
    assert_near_truth(USUAL, &outlook, &[3000, 4500]);
    let watch = outlook.watch.unwrap();
    assert!(watch.smallest_observed_bytes.abs_diff(1_500_000) <= 1);
    assert_eq!(watch.unobserved_policies, ["allkeys-lfu"]);
}

#[test]
fn memory_that_the_sample_misses_can_be_evicted() {
    let setup = Setup {
        hidden_bytes: 3_000_000,
        ..USUAL
    };
    let outlook = outlook(&Server::warm(setup).capture(0), &[setup.policy]);
    let half = outlook.curves[0].hit_ratio(2_250_000.0).unwrap();
    assert!(
        half.value > 0.5 && half.high >= outlook.hit_ratio.unwrap(),
        "{half:?}"
    );
}

#[test]
fn a_policy_that_cannot_evict_or_is_unknown_is_compared_with_allkeys_policies() {
    let usual = |policy| {
        outlook(
            &Server::warm(Setup {
                policy,
                room: 50_000,
                warm_up_s: 100,
                ..USUAL
            })
            .capture(0),
            &[],
        )
    };
    let names =
        |outlook: &Outlook| Vec::from_iter(outlook.curves.iter().map(|curve| curve.policy.clone()));
    let (volatile, unknown) = (usual("volatile-lru"), usual("house-blend"));
    assert_eq!(
        names(&volatile),
        ["volatile-lru", "allkeys-lru", "allkeys-lfu"]
    );
    assert_eq!(volatile.unevictable_share, Some(1.0));
    assert_eq!(names(&unknown), ["allkeys-lru", "allkeys-lfu"]);
    assert!(
        unknown
            .caveat
            .unwrap()
            .contains("does not know the server's policy `house-blend`")
    );
}

#[test]
fn a_watch_counts_the_growth_of_keys_without_a_ttl() {
    let growth = |one_off| {
        let mut capture = Server::warm(Setup {
            one_off,
            catalogue: 100.0,
            room: 50_000,
            warm_up_s: 200,
            ..USUAL
        })
        .capture(600);
        capture.weighted = equally_weighted(&capture);
        let mut contents = Contents::default();
        contents.add_sample(&capture, None);
        contents
            .patterns
            .remove(0)
            .growth
            .map(|growth| (growth.is_observed, (growth.keys_per_day / 86_400.0).round()))
    };
    assert_eq!((growth(0.1), growth(0.0)), (Some((true, 4.0)), None));
}
