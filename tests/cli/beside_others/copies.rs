//! Tests the memory that a request takes elsewhere: on replicas, and in the buffers of subscribers.

use super::servers::{MIB, Shared};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server};
use crate::tool::Place;

fn run(shared: &Shared) -> String {
    format!(
        "run workload.yaml --quiet --out out --target {}",
        shared.url()
    )
}

#[test]
fn a_replica_limits_a_run_that_connects_only_to_its_master() {
    for has_limit in [true, false] {
        let Some(shared) = Shared::single(Kind::Redis, 2000) else {
            return;
        };
        let master = &shared.nodes[0];
        master.ask::<()>("CONFIG SET repl-diskless-sync-delay 0");
        let directives = format!(
            "--replicaof 127.0.0.1 {} --replica-ignore-maxmemory no --maxmemory-policy allkeys-lru",
            master.port
        );
        let replica =
            Server::start(Kind::Redis, &directives.split(' ').collect::<Vec<_>>()).unwrap();
        wait_until("the replica has the keys", || {
            master
                .ask::<String>("INFO replication")
                .contains("state=online")
                && replica
                    .ask::<String>("INFO replication")
                    .contains("master_link_status:up")
        });
        if has_limit {
            shared.leave_free(|_| 32 * MIB);
        }
        let limit = replica.info("used_memory") + 4 * MIB;
        replica.ask::<()>(&format!("CONFIG SET maxmemory {limit}"));
        Place::with("keys: 400\nvalues: 9000b\nphases: [ save ]")
            .must_end(1, &run(&shared))
            .must_be(1, &["the next write"]);
        assert_eq!(replica.info("evicted_keys"), 0, "{has_limit}");
    }
}

/// Returns connections that subscribe to all channels, and never read a message.
fn slow_subscribers(server: &Server) -> Vec<redis::Connection> {
    let subscribe = |_| {
        let mut connection = server.connect();
        redis::cmd("PSUBSCRIBE")
            .arg("*")
            .exec(&mut connection)
            .unwrap();
        connection
    };
    (0..20).map(subscribe).collect()
}

const PUBLISHING: &str = "keys: 10\nvalues: 20kb\n\
    phases: [ mix: { operations: { 'PUBLISH news{key} {value}': 100% }, count: 3000, clients: 8, pipeline: 16 } ]";

#[test]
fn messages_for_slow_subscribers_of_others_evict_nothing() {
    for kind in [Kind::Redis, Kind::Valkey] {
        let Some(shared) = Shared::single(kind, 2000) else {
            continue;
        };
        let _subscribers = slow_subscribers(&shared.nodes[0]);
        shared.leave_free(|_| 16 * MIB);
        Place::with(PUBLISHING)
            .must_end(1, &run(&shared))
            .must_be(1, &["--allow evict"]);
        shared.assert_untouched(kind.name());
    }
}

#[test]
fn messages_evict_nothing_on_the_other_nodes_of_a_cluster() {
    let Some(shared) = Shared::uneven_cluster(2000) else {
        return;
    };
    let _subscribers = slow_subscribers(&shared.nodes[1]);
    shared.leave_free(|node| if node == 1 { 16 * MIB } else { 200 * MIB });
    Place::with(PUBLISHING)
        .must_end(1, &run(&shared))
        .must_be(1, &["--allow evict"]);
    shared.assert_untouched("after the stop");
}
