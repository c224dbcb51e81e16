//! Names what the crate documentation tells other projects to use in their tests, so that none of it is renamed by accident.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use embedded_server::embed::cluster::{ClusterError, ClusterOptions, EmbeddedCluster};
use embedded_server::server::fault_injection::{Fault, Rule};
use embedded_server::{Clock, Handle, Look, Options, Pause, Server};

#[test]
fn a_test_of_another_project_can_control_a_server() -> Result<(), Box<dyn std::error::Error>> {
    let mut node: Handle = Server::start(Options::for_tests().with("maxmemory", "2mb")?)?;
    let address: SocketAddr = node.addr();
    assert_eq!(node.port(), address.port());
    assert!(!matches!(node.clock(), Clock::Real));
    node.advance(Duration::from_secs(1));

    node.inject(Rule::from(Fault::Drop).on("set").after(1).times(1))?;
    assert_eq!(node.struck()?, 0);
    node.heal()?;
    let pause: Pause = node.pause()?;
    drop(pause);

    assert_eq!(node.load(node.snapshot()?)??, 0);
    node.restart()?;
    assert!(node.is_running() && node.addr() == address);

    let database: Look<'_> = node.db(0);
    assert_eq!(database.keys()?, BTreeSet::new());
    assert_eq!(database.get("a")?, None);
    assert_eq!(database.type_of("a")?, None);
    assert_eq!(database.ttl("a")?, None);
    assert!(database.list("a")?.is_empty() && database.hash("a")?.is_empty());
    assert!(database.set("a")?.is_empty() && database.sorted_set("a")?.is_empty());
    assert!(database.stream("a")?.is_empty() && database.dump()?.is_empty());
    node.stop();

    // The program `cluster` tests what a cluster does.
    let _: fn(&ClusterOptions) -> Result<EmbeddedCluster, ClusterError> = EmbeddedCluster::start;
    Ok(())
}
