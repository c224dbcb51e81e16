//! Tests every policy of the simulator and of the server with random requests: it evicts only keys that exist and may be evicted, and finds one
//! whenever there is one.

#![allow(
    clippy::unwrap_used,
    reason = "a test ends by panicking; clippy's exemption does not reach a test's helpers"
)]

mod reference;

use std::collections::{BTreeMap, BTreeSet};

use eviction::table::TunedPolicy;
use eviction::{
    Candidate, EvictionPolicy, KeyRef, KeyScope, KeySource, PolicyName, PolicyParameters, Rng,
    SimulatedEviction, UsePolicy,
};
use proptest::prelude::*;

/// Keys from this number on may not be evicted, like keys without a TTL under a `volatile-` policy.
const KEPT_FROM: u64 = 50;

fn named(name: &str) -> TunedPolicy {
    let mut all = TunedPolicy::ALL.iter();
    *all.find(|policy| policy.name() == name).unwrap()
}

/// The metadata of all keys in a cache. Each key that may be evicted has a TTL.
struct Keys(BTreeMap<u64, u32>);

impl Keys {
    fn evictable(&self) -> impl Iterator<Item = Candidate> + Clone {
        self.0.range(..KEPT_FROM).map(|(id, metadata)| Candidate {
            key: KeyRef {
                database: 0,
                id: *id,
            },
            metadata: *metadata,
            expire_ms: Some(*id as i64),
        })
    }
}

impl KeySource for Keys {
    fn databases(&self) -> u16 {
        1
    }

    fn len(&self, _: u16, _: KeyScope) -> usize {
        self.evictable().count()
    }

    fn sample(
        &self,
        database: u16,
        scope: KeyScope,
        count: usize,
        rng: &mut Rng,
        visit: &mut dyn FnMut(Candidate),
    ) {
        let len = self.len(database, scope);
        let start = rng.below(len as u64) as usize;
        let neighbours = self.evictable().cycle().skip(start);
        neighbours.take(count.min(len)).for_each(visit);
    }

    fn random(&self, database: u16, scope: KeyScope, rng: &mut Rng) -> Option<KeyRef> {
        let at = rng.below(self.len(database, scope) as u64) as usize;
        self.evictable().nth(at).map(|candidate| candidate.key)
    }

    fn contains(&self, key: KeyRef) -> bool {
        key.id < KEPT_FROM && self.0.contains_key(&key.id)
    }
}

/// A policy of a server with the keys of its cache.
struct Server {
    policy: Box<dyn EvictionPolicy>,
    keys: Keys,
    rng: Rng,
}

impl Server {
    fn new(policy: Box<dyn EvictionPolicy>) -> Self {
        let (keys, rng) = (Keys(BTreeMap::new()), Rng::new(1));
        Self { policy, keys, rng }
    }
}

impl SimulatedEviction for Server {
    fn contains(&self, key: u32) -> bool {
        self.keys.0.contains_key(&u64::from(key))
    }

    fn insert(&mut self, key: u32) {
        let id = u64::from(key);
        let metadata = self.policy.on_insert(KeyRef { database: 0, id });
        self.keys.0.insert(id, metadata);
    }

    fn on_access(&mut self, key: u32) {
        let metadata = self.keys.0.get_mut(&u64::from(key)).unwrap();
        *metadata = self.policy.on_access(*metadata, &mut self.rng);
    }

    fn remove(&mut self, key: u32) {
        let metadata = self.keys.0.remove(&u64::from(key)).unwrap();
        self.policy.on_remove(metadata);
    }

    fn evict(&mut self) -> Option<u32> {
        let evicted = self.policy.evict(&self.keys, &mut self.rng)?;
        assert!(KeySource::contains(&self.keys, evicted));
        self.remove(evicted.id as u32);
        Some(evicted.id as u32)
    }
}

/// Returns a policy without knowing its type.
struct Boxed;

impl UsePolicy for Boxed {
    type Output = Box<dyn SimulatedEviction>;

    fn simulated(self, policy: impl SimulatedEviction + 'static) -> Self::Output {
        Box::new(policy)
    }

    fn server(self, _: PolicyName, policy: Box<dyn EvictionPolicy>) -> Self::Output {
        Box::new(Server::new(policy))
    }
}

struct Cache {
    policy: Box<dyn SimulatedEviction>,
    keys: BTreeSet<u32>,
    /// The first key that may not be evicted.
    kept_from: u32,
}

impl Cache {
    /// Requests a key, and evicts others if it is missing and the cache is full. Returns whether it was present.
    fn request(&mut self, key: u32, room: usize) -> bool {
        assert_eq!(self.policy.contains(key), self.keys.contains(&key));
        if self.keys.contains(&key) {
            self.policy.on_access(key);
            return true;
        }
        self.policy.on_miss(key, 1);
        while self.keys.len() >= room {
            let Some(evicted) = self.policy.evict() else {
                assert!(self.keys.range(..self.kept_from).next().is_none());
                break;
            };
            assert!(self.keys.remove(&evicted));
        }
        self.policy.insert(key);
        self.keys.insert(key);
        false
    }

    fn remove(&mut self, key: u32) {
        if self.keys.remove(&key) {
            self.policy.remove(key);
        }
    }
}

/// Returns a cache for each policy of the simulator and of the server.
fn caches() -> impl Iterator<Item = Cache> {
    let parameters = PolicyParameters::default();
    let cache = |policy, kept_from| Cache {
        policy,
        keys: BTreeSet::new(),
        kept_from,
    };
    let simulated = TunedPolicy::ALL.iter();
    let simulated = simulated.filter(|policy| PolicyName::from_name(policy.name()).is_none());
    let simulated =
        simulated.map(move |policy| cache(policy.create(&parameters, 40, Boxed), u32::MAX));
    let server = PolicyName::ALL.iter().map(move |name| {
        let kept_from = match name {
            PolicyName::NoEviction => 0,
            _ => KEPT_FROM as u32,
        };
        cache(Box::new(Server::new(name.create(&parameters))), kept_from)
    });
    simulated.chain(server)
}

proptest! {
    #[test]
    fn policies_evict_only_existing_keys(
        requests in proptest::collection::vec((0_u32..60, 0_u8..10), 1..600),
        room in 1_usize..40,
    ) {
        for mut cache in caches() {
            for (key, kind) in &requests {
                match kind {
                    0 => cache.remove(*key),
                    _ => _ = cache.request(*key, room),
                }
            }
        }
    }
}

/// Between its two accesses to a popular key, the client reads many others only once.
#[test]
fn popular_keys_survive_a_scan_where_the_paper_says_so() {
    for (policy, survives) in [
        ("lru", false),
        ("fifo", false),
        ("s3-fifo", true),
        ("arc", true),
        ("lirs", true),
        ("w-tinylfu", true),
        ("gdsf", true),
    ] {
        let mut cache = Cache {
            policy: named(policy).create(&PolicyParameters::default(), 20, Boxed),
            keys: BTreeSet::new(),
            kept_from: u32::MAX,
        };
        let mut others = (10..50).cycle();
        for _ in 0..30 {
            for popular in [0, 0, 1, 1] {
                cache.request(popular, 20);
            }
            cache.request(others.next().unwrap(), 20);
        }
        for other in others.take(39) {
            cache.request(other, 20);
        }
        assert_eq!(cache.request(0, 20), survives, "{policy}");
    }
}
