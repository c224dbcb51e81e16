//! A failover in which the host name moves to another server. The run gets a hosts file of its own in a mount namespace.

use std::fs;
use std::process::{Child, Command};

use super::emulation::{Hosted, Service};
use super::{interrupt, keys};
use crate::common::{free_port, wait_while_running};
use crate::tool::{Ending, Place, through};

/// Starts a run on `cache.test`, lets `fail_over` end the first server after the name has moved, and checks that the second one gets
/// the load and the cleanup.
fn moves(service: Service, options: &[&str], fail_over: impl FnOnce(&mut Hosted, &Hosted)) {
    let namespace = Command::new("unshare").args(["-rm", "true"]).output();
    if !namespace.is_ok_and(|output| output.status.success()) {
        return println!("SKIPPED: a host name that moves: `unshare -rm` does not work here");
    }
    let port = free_port();
    let at = |last| Hosted::at(([127, 0, 0, last], port).into(), service, "");
    let Some((mut old, new)) = at(2).zip(at(3)) else {
        return;
    };
    let place = Place::with(
        "keys: { count: 50 }\nphases: [ mix: { operations: { set: 100% }, clients: 2, rate: 100/s, for: 10m } ]\n",
    );
    let point_at = |last: u8| {
        // The file is overwritten in place, so that a lookup never finds it empty.
        let file = fs::File::options()
            .create(true)
            .write(true)
            .truncate(false)
            .open(place.folder().join("hosts"));
        std::io::Write::write_all(
            &mut file.unwrap(),
            format!("127.0.0.{last} cache.test\n").as_bytes(),
        )
        .unwrap();
    };
    point_at(2);
    let mut wrapper = Command::new("unshare");
    wrapper
        .args([
            "-rm",
            "sh",
            "-c",
            "mount --bind hosts /etc/hosts && exec \"$@\"",
            "sh",
        ])
        .current_dir(place.folder());
    let mut run = place.run();
    run.args(["--quiet", "--target", &format!("redis://cache.test:{port}")])
        .args(options);
    let mut run = through(wrapper, &run).spawn().unwrap();
    let is_loaded = |run: &mut Child, hosted: &Hosted| {
        let before = hosted.server.calls("set");
        wait_while_running(run, "writes", || hosted.server.calls("set") >= before + 30);
    };
    is_loaded(&mut run, &old);
    point_at(3);
    fail_over(&mut old, &new);
    is_loaded(&mut run, &new);
    interrupt(&run);
    Ending::from(run.wait_with_output().unwrap()).must_be(130, &[]);
    let mut left = keys(&new.server);
    left.retain(|key| !key.ends_with("cachebench-run"));
    assert_eq!(left, [""; 0]);
}

#[test]
fn a_run_follows_the_name_when_the_server_is_gone() {
    moves(Service::Nodes, &[], |old, _| old.server.kill());
}

#[test]
fn a_run_follows_the_name_when_the_server_becomes_a_replica() {
    // A closed loop always has requests in flight.
    let options = [
        "--set",
        "phases=[ mix: { operations: { set: 100% }, clients: 2, pipeline: 4, for: 10m } ]",
    ];
    moves(Service::Nodes, &options, |old, new| {
        old.server
            .ask(&format!("REPLICAOF 127.0.0.1 {}", new.server.port))
    });
}

#[test]
fn a_cluster_is_found_again_through_its_name() {
    // With several keys in a command, even a single master is used as a cluster, at the address that it announces.
    let options = ["--set", "phases.mix.operations={ set: 90%, mget: 10% }"];
    moves(Service::MemoryDb, &options, |old, _| old.server.kill());
}
