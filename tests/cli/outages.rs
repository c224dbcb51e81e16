//! Outages in answers and gates, what follows a failover, and workers that wait for data.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::thread;

use rustix::process::{Pid, Signal, kill_process};

use crate::common::memcached::Memcached;
use crate::common::{Kind, Server, program_or_skip, wait_while_running};
use crate::tool::{Ending, Place};

const STEADY: &str = "keys: 50
threads: 1
phases:
  - save: { pipeline: 16 }
  - mix: { name: day, operations: get, clients: 2, rate: 200/s, count: 600 }
";

/// Starts a service in front of `server`, and returns its address. At the 100th GET, it closes all connections, and then the next
/// `refusals` ones.
fn service(server: &Server, refusals: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let port = server.port;
    let open = Arc::new(Mutex::new(Vec::<TcpStream>::new()));
    let reads = Arc::new(AtomicUsize::new(0));
    let mut left = refusals;
    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            if reads.load(SeqCst) >= 100 && left > 0 {
                left -= 1;
                continue;
            }
            let mut upstream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            let mut replies = upstream.try_clone().unwrap();
            let mut back = client.try_clone().unwrap();
            open.lock().unwrap().push(client.try_clone().unwrap());
            thread::spawn(move || std::io::copy(&mut replies, &mut back));
            let open = Arc::clone(&open);
            let reads = Arc::clone(&reads);
            thread::spawn(move || {
                let mut bytes = [0; 4096];
                while let Ok(length @ 1..) = client.read(&mut bytes) {
                    let is_read = bytes[..length].starts_with(b"*2\r\n$3\r\nGET");
                    if is_read && reads.fetch_add(1, SeqCst) == 99 {
                        for stream in open.lock().unwrap().drain(..) {
                            let _ = stream.shutdown(Shutdown::Both);
                        }
                    }
                    let _ = upstream.write_all(&bytes[..length]);
                }
                upstream.shutdown(Shutdown::Both)
            });
        }
    });
    format!("redis://{address}")
}

fn must_say(ending: &Ending, words: &str) {
    assert!(ending.stdout.contains(words), "{}", ending.stdout);
}

#[test]
fn an_outage_is_in_the_answer_and_no_gate_passes_over_it() {
    let server = Server::start(Kind::Cachebench, &[]).unwrap();
    let place = Place::with(STEADY);
    let target = service(&server, 60);
    let run = place.must_end(0, &format!("run workload.yaml --out out --target {target}"));
    must_say(&run, "The server could not be reached for");
    let gate = |code, objective: &str| {
        place.must_end(code, &format!("gate out --strict --objective {objective}"))
    };
    must_say(&gate(4, "day.error_rate<50%"), "outage");
    gate(3, "day.recovery<50ms");
}

#[test]
fn samples_include_a_promoted_replica() {
    let place = Place::with(
        "target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 1000, cluster-quick-failover: yes } }
keys: 300
phases: [ save, read: { name: day, keys: uniform, clients: 3, rate: 100/s, for: 6s } ]
events: [ { phase: day, at: 1s, kill: master 1 }, { phase: day, at: 5s, restart: master 1 } ]",
    );
    place.must_end(0, "run workload.yaml --out out");
    let samples = place
        .recording()
        .variants
        .remove(0)
        .repetitions
        .remove(0)
        .samples;
    assert_eq!(samples.last().map(|sample| sample.keys), Some(300));
}

#[test]
fn full_resyncs_are_named_in_the_answer() {
    let Some(master) = Server::start(Kind::Redis, &["--repl-diskless-sync-delay", "0"]) else {
        return;
    };
    let replica = Server::start(Kind::Redis, &[]).unwrap();
    let place = Place::with(
        "keys: 5\nphases: [ save: { rate: 100/s, for: 1h } ]\nexpect: [server.full_resyncs == 0]",
    );
    let mut run = place
        .run()
        .args(["--target", &master.url()])
        .spawn()
        .unwrap();
    wait_while_running(&mut run, "the load has begun", || master.calls("set") > 20);
    replica.ask::<()>(&format!("REPLICAOF 127.0.0.1 {}", master.port));
    wait_while_running(&mut run, "the replica syncs", || {
        master.info("sync_full") == 1
    });
    kill_process(Pid::from_child(&run), Signal::TERM).unwrap();
    must_say(
        &Ending::from(run.wait_with_output().unwrap()),
        "1 full resync",
    );
}

#[test]
fn a_replica_that_is_dropped_again_and_again_leaves_a_gate_inconclusive() {
    if program_or_skip("redis-server", "a dropped replica").is_none() {
        return;
    }
    let place = Place::with(
        "target: { spawn: { program: redis-server, sentinels: 0, replicas: 1, client-output-buffer-limit: replica 128kb 0 0,
                            repl-backlog-size: 16kb } }
keys: { count: 4, type: hash, elements: 100 }
values: 3kb
phases: [ mix: { operations: set, keys: uniform, rate: 4/s, for: 4s } ]",
    );
    let ending = place.must_end(
        4,
        "gate workload.yaml --objective errors==0 --strict --out out",
    );
    must_say(&ending, "full resync");
}

#[test]
fn memcached_recovers_when_a_balancer_has_forgotten_its_connections() {
    let Some(server) = Memcached::start("") else {
        return;
    };
    // A connection passes data only while the balancer that has accepted it is the current one.
    let current = Arc::new(AtomicUsize::new(0));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("memcached://{}", listener.local_addr().unwrap());
    let balancer = Arc::clone(&current);
    let port = server.port;
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let own = balancer.load(SeqCst);
            let server = TcpStream::connect(("127.0.0.1", port)).unwrap();
            for ends in [[&client, &server], [&server, &client]] {
                let [mut from, mut to] = ends.map(|stream| stream.try_clone().unwrap());
                let balancer = Arc::clone(&balancer);
                thread::spawn(move || {
                    let mut buffer = [0; 4096];
                    while let Ok(length @ 1..) = from.read(&mut buffer) {
                        if balancer.load(SeqCst) == own && to.write_all(&buffer[..length]).is_err()
                        {
                            break;
                        }
                    }
                });
            }
        }
    });
    let place = Place::with(
        "keys: 50\nthreads: 1\nclean_up: never\ntimeouts: { request: 1h }\nphases: [ read: { keys: uniform, clients: 2, rate: 200/s, for: 1h } ]",
    );
    let mut run = place.run().args(["--target", &url]).spawn().unwrap();
    wait_while_running(&mut run, "the load has begun", || {
        server.stat("cmd_get") > 150
    });
    current.store(1, SeqCst);
    let before = server.stat("cmd_get");
    wait_while_running(&mut run, "the load goes on", || {
        server.stat("cmd_get") > before + 100
    });
    run.kill().unwrap();
    run.wait().unwrap();
}

#[test]
fn workers_that_wait_for_data_have_not_failed() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let place = Place::with(
        "keys: { count: 1, type: list }
timeouts: { request: 1s }
phases:
  - mix: { name: producer, operations: 'LPUSH {key} {value}', count: 30 }
  - mix: { name: workers, operations: 'BLPOP {key} 0', clients: 5, for: 2s }
expect: [workers.errors == 0, workers.operations == 30]",
    );
    place.must_end(
        0,
        &format!("run workload.yaml --out out --target {}", server.url()),
    );
    let recording = place.json("out/recording.json");
    let workers = &recording["cells"][0]["repetitions"][0]["phases"][1];
    assert_eq!(
        (&workers["blocked"], &workers["due"]),
        (&5.into(), &30.into())
    );
    assert_eq!(
        workers["elapsed_s"]
            .as_f64()
            .map(|time| (time * 1e3).round()),
        Some(2000.0)
    );
}

/// Pauses the Redis on `port` for three seconds as soon as it has a blocked client.
fn pause_when_blocked(port: u16) {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let mut reply = [0; 4096];
    for _ in 0..6000 {
        stream.write_all(b"INFO clients\r\n").unwrap();
        let length = stream.read(&mut reply).unwrap();
        if String::from_utf8_lossy(&reply[..length]).contains("\nblocked_clients:1") {
            stream.write_all(b"CLIENT PAUSE 3000\r\n").unwrap();
            return stream.read_exact(&mut reply[..5]).unwrap();
        }
        thread::sleep(std::time::Duration::from_millis(10));
    }
    panic!("no client has blocked");
}

#[test]
fn workers_see_a_hang_once_their_timeout_is_over() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let place = Place::with(
        "keys: { count: 1, type: list }
phases: [ mix: { name: workers, operations: 'BLPOP {key} 0.1', clients: 1, count: 40 } ]",
    );
    let port = server.port;
    let pause = thread::spawn(move || pause_when_blocked(port));
    let line = format!("run workload.yaml --out out --target {}", server.url());
    let run = place.must_end(0, &line);
    must_say(&run, "The server did not answer for");
    pause.join().unwrap();
}
