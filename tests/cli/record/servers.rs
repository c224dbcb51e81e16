//! Tests the servers behind the proxy: with TLS and a password, on a Unix socket, restarting, and in a cluster.

#[path = "../../drive/certificates.rs"]
#[allow(dead_code, reason = "the tests of the load generator use the rest")]
mod certificates;

use std::io::Read as _;
use std::os::unix::net::UnixStream;

use embedded_server::Options;
use rustix::process::Signal;

use super::{Proxy, ask, lines};
use crate::common::{Kind, Server, free_port, program_or_skip, wait_while_running};
use crate::tool::{Ending, Place};
use certificates::Certificates;

#[test]
#[cfg(feature = "tls")]
fn a_command_reaches_a_server_with_tls_and_gets_its_password() {
    let (Some(certificates), Some(client)) = (
        Certificates::make(),
        program_or_skip("redis-cli", "recording with TLS"),
    ) else {
        return;
    };
    let (port, file) = (free_port(), |name| {
        certificates.file(name).display().to_string()
    });
    let directives = format!(
        "--tls-port {port} --tls-cert-file {} --tls-key-file {} --tls-auth-clients no --user jane on >p@ss ~* +@all",
        file("server.crt"),
        file("server.key")
    );
    let Some(_server) = Server::start(Kind::Redis, &directives.split(' ').collect::<Vec<_>>())
    else {
        return;
    };
    let place = Place::with("");
    let record = |authority| {
        let url = format!(
            "rediss://jane:p%40ss@localhost:{port}/2?ca={}",
            file(authority)
        );
        let mut command = place.command(&format!("record --out t.trace --to {url} -- sh -c"));
        Ending::of(command.arg(format!(
            "{} -u $REDIS_URL EVAL 'return 17' 0",
            client.display()
        )))
    };
    record("other.crt").must_be(1, &["certificate"]);
    let ending = record("ca.crt");
    ending.must_be(0, &["1 call of scripts cannot be replayed"]);
    assert_eq!(ending.stdout, "17\n");
    assert_eq!(
        lines(&place, "t.trace"),
        [
            "AUTH *** *** -> value",
            "SELECT 2 -> value",
            "db2 EVAL <9 bytes> 0 -> value"
        ]
    );
}

#[test]
fn both_sides_can_be_unix_sockets() {
    let place = Place::with("");
    let (of_server, of_proxy) = (place.folder().join("s.sock"), place.folder().join("p.sock"));
    let Some(_server) = Server::start(Kind::Redis, &["--unixsocket", of_server.to_str().unwrap()])
    else {
        return;
    };
    let line = format!(
        "record --out t.trace --listen ./p.sock --to unix://{}",
        of_server.display()
    );
    let child = place
        .command(&line)
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    let mut proxy = Proxy {
        place,
        port: 0,
        child,
    };
    std::fs::write(proxy.place.folder().join("log"), "").unwrap();
    wait_while_running(&mut proxy.child, "the socket accepts", || {
        UnixStream::connect(&of_proxy).is_ok()
    });
    ask(
        &mut UnixStream::connect(&of_proxy).unwrap(),
        "GET k",
        "-1\r\n",
    );
    assert_eq!(proxy.finish(), ["GET k -> nil"]);
    assert!(!of_proxy.exists());
}

#[test]
fn clients_see_that_the_server_is_down_and_go_on_when_it_is_back() {
    let (port, place) = (free_port(), Place::with(""));
    let ending = place.must_end(
        1,
        &format!("record --out t.trace --to 127.0.0.1:{port} -- touch ran"),
    );
    ending.must_be(1, &["refused"]);
    assert!(!place.folder().join("ran").exists() && !place.folder().join("t.trace").exists());
    let start = || {
        let mut options = Options::for_tests();
        options.config.set("port", &port.to_string()).unwrap();
        embedded_server::Server::start(options).unwrap()
    };
    let server = start();
    let mut proxy = Proxy::start_in(place, &format!("--to 127.0.0.1:{port}"), |command| command);
    let mut client = proxy.connect();
    ask(&mut client, "GET before", "-1\r\n");
    drop(server);
    assert_eq!(client.read(&mut [0]).unwrap(), 0);
    assert_eq!(proxy.connect().read(&mut [0]).unwrap(), 0);
    proxy.wait_for("Until the server is back");
    let _server = start();
    ask(&mut proxy.connect(), "GET after", "-1\r\n");
    assert_eq!(proxy.finish(), ["GET before -> nil", "GET after -> nil"]);
}

#[test]
fn a_node_of_a_cluster_gets_a_warning() {
    let bus = free_port().to_string();
    let Some(server) = Server::start(
        Kind::Redis,
        &["--cluster-enabled", "yes", "--cluster-port", &bus],
    ) else {
        return;
    };
    let mut proxy = Proxy::start(&format!("--to {}", server.url()));
    ask(&mut proxy.connect(), "GET k", "\r\n");
    let words = [
        "is a node of a cluster",
        "connects to them directly",
        "1 CLUSTERDOWN",
    ];
    proxy.stop(Signal::TERM).must_be(0, &words);
}
