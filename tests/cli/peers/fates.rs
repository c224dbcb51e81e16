//! Compares the fates that a run infers on a real server with the keyspace notifications of that server.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use serde_json::Value;

use crate::common::{Kind, Server};
use crate::tool::Place;

/// No key expires, because a server also notifies of an eviction if the TTL of that key has ended already.
const WORKLOAD: &str = "
keys:
  pages: { count: 6000, weight: 50% }
  tokens: { count: 6000, weight: 50%, ttl: 2h }
values: 2kb
capacity: 7mb
survival: true
phases: [ read: { name: day, keys: uniform, on_miss: set, clients: 4, rate: 2000/s, for: 6s } ]
answer: eviction_age
";

/// The last event of each key, and for each miss of a page the event before it, up to the last of so many `misses`.
fn notified(
    events: &mut redis::PubSub<'_>,
    mut misses: u64,
) -> (HashMap<String, String>, BTreeMap<String, f64>) {
    let (mut last, mut causes) = (HashMap::new(), BTreeMap::new());
    while misses > 0 {
        let message = events.get_message().unwrap();
        let key: String = message.get_payload().unwrap();
        match message.get_channel_name().rsplit(':').next().unwrap() {
            "keymiss" if key.contains("pages:") || key.contains("tokens:") => {
                misses -= 1;
                let cause = last
                    .get(&key)
                    .map_or("first_use", String::as_str)
                    .to_owned();
                *causes.entry(cause).or_default() += f64::from(key.contains("pages:"));
            }
            event @ ("set" | "evicted" | "expired") => drop(last.insert(key, event.to_owned())),
            _ => {}
        }
    }
    (last, causes)
}

#[test]
fn inferred_fates_agree_with_keyspace_notifications() {
    for (server, policy) in [
        (Server::start_redis8(), "allkeys-lru"),
        (Server::start(Kind::Valkey, &[]), "allkeys-lfu"),
    ] {
        let Some(server) = server else { continue };
        server.ask::<()>("CONFIG SET notify-keyspace-events E$xem");
        let mut connection = server.connect();
        let mut events = connection.as_pubsub();
        events
            .set_read_timeout(Some(Duration::from_secs(20)))
            .unwrap();
        events.psubscribe("__keyevent@0__:*").unwrap();
        let place = Place::with(WORKLOAD);
        let line = format!(
            "run workload.yaml --target {} --set policy={policy} --allow config,evict --output-format json --out out",
            server.url()
        );
        let output: Value = serde_json::from_str(&place.must_end(0, &line).stdout).unwrap();
        let metrics = output["metrics"]
            .as_object()
            .unwrap()
            .values()
            .next()
            .unwrap();
        let metric = |name: &str| {
            metrics[name]
                .as_f64()
                .unwrap_or_else(|| panic!("no {name} in {output}"))
        };
        let (last, causes) = notified(&mut events, metric("day.misses") as u64);
        let evicted = causes["evicted"] / causes.values().sum::<f64>();
        assert!(
            (metric("misses.pages.evicted") - evicted).abs() < 0.005,
            "{causes:?} {metrics}"
        );
        for space in ["pages", "tokens"] {
            let own: Vec<_> = last.iter().filter(|(key, _)| key.contains(space)).collect();
            let evicted = own.iter().filter(|(_, event)| *event == "evicted").count() as f64
                / own.len() as f64;
            assert!(
                (metric(&format!("fate.{space}.evicted")) - evicted).abs() < 0.05,
                "{space}: {evicted} {metrics}"
            );
        }
    }
}
