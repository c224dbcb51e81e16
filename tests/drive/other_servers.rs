//! Tests servers that support only a part of the Redis protocol, and incomplete clusters.

use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use cachebench_model::recording::records::Outcome;
use cachebench_workload as workload;
use cachebench_workload::{Changes, load};
use embedded_server::{Config, Handle, Server};

use crate::{assert_closed, phases, run};

type Data = Arc<Mutex<HashMap<Vec<u8>, Vec<u8>>>>;

/// How the small server of this test reacts to an unknown command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unknown {
    Refused,
    /// The server closes the connection after an unknown command, like some proxies.
    Closed,
    /// Like `Refused`, but the server tells its `maxmemory`.
    RefusedButConfig,
}

/// Starts a small server that supports only PING, GET, SET, EXISTS and DEL. It runs until the test process ends.
fn small_server(unknown: Unknown) -> SocketAddr {
    let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a port");
    let address = listener.local_addr().expect("its address");
    let data = Data::default();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let data = Arc::clone(&data);
            thread::spawn(move || serve(stream, &data, unknown));
        }
    });
    address
}

/// Answers the requests of one client until the client disconnects.
fn serve(stream: TcpStream, data: &Data, unknown: Unknown) -> Option<()> {
    let mut output = stream.try_clone().ok()?;
    let mut input = BufReader::new(stream);
    loop {
        let words = words(&mut input)?;
        let mut data = data.lock().expect("whole");
        let is_there = |key: &Vec<u8>| data.contains_key(key);
        let reply = match (words[0].to_ascii_uppercase().as_slice(), &words[1..]) {
            (b"PING", _) => b"+PONG\r\n".to_vec(),
            (b"GET", [key]) => match data.get(key) {
                Some(value) => {
                    let head = format!("${}\r\n", value.len());
                    [head.as_bytes(), value, b"\r\n"].concat()
                }
                None => b"$-1\r\n".to_vec(),
            },
            (b"SET", [key, value, ..]) => {
                data.insert(key.clone(), value.clone());
                b"+OK\r\n".to_vec()
            }
            (b"EXISTS", keys) => {
                let count = keys.iter().filter(|key| is_there(key)).count();
                format!(":{count}\r\n").into_bytes()
            }
            (b"DEL", keys) => {
                let count = keys.iter().filter_map(|key| data.remove(key)).count();
                format!(":{count}\r\n").into_bytes()
            }
            (b"CONFIG", _) if unknown == Unknown::RefusedButConfig => {
                b"*2\r\n$9\r\nmaxmemory\r\n$1\r\n0\r\n".to_vec()
            }
            _ if unknown == Unknown::Closed => return None,
            (other, _) => format!("-ERR unknown command '{}'\r\n", other.escape_ascii()).into(),
        };
        output.write_all(&reply).ok()?;
    }
}

pub(crate) fn words(input: &mut impl std::io::BufRead) -> Option<Vec<Vec<u8>>> {
    let number = |input: &mut dyn std::io::BufRead| {
        let mut line = String::new();
        input.read_line(&mut line).ok()?;
        line.trim_end().get(1..)?.parse::<usize>().ok()
    };
    let count = number(input)?;
    let word = |_| {
        let mut word = vec![0; number(input)? + 2];
        input.read_exact(&mut word).ok()?;
        word.truncate(word.len() - 2);
        Some(word)
    };
    (0..count).map(word).collect()
}

#[test]
fn a_server_without_info_is_supported_and_its_data_are_absent() {
    drive_without_info(Unknown::Refused);
}

#[test]
fn a_proxy_that_disconnects_after_unknown_commands_is_supported() {
    drive_without_info(Unknown::Closed);
}

fn drive_without_info(unknown: Unknown) {
    let address = small_server(unknown);
    let yaml = format!(
        "
target: {{ endpoint: {{ url: 'redis://{address}' }} }}
keys: {{ count: 200 }}
phases: [save: {{ keys: all, clients: 2 }}, read: {{ keys: all }}]
survival: {{ groups: {{ all: 0..200 }} }}
"
    );
    let plan = load("small.yaml", &yaml, &Changes::default()).expect("a workload");
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    for phase in phases(&recording) {
        assert_closed(phase);
        assert!(phase.errors.is_empty(), "{:?}", phase.errors);
        assert_eq!(phase.server_cpu_s, None);
    }
    assert_eq!(phases(&recording)[1].hits, 200);
    let repetition = &recording.variants[0].repetitions[0];
    assert!(repetition.samples.is_empty(), "{:?}", repetition.samples);
    let survival = repetition.survival.as_ref().expect("a probe");
    assert_eq!(survival.groups[0].present, 200);
    assert_eq!(recording.server.product(), "unknown server");
    let is_said = |warning: &String| warning.contains("does not answer INFO");
    assert!(
        recording.warning_sentences().iter().any(is_said),
        "{:?}",
        recording.warning_sentences()
    );
}

/// A memory limit could evict keys of other clients. The small server does not report whether it contains any, so the
/// run must not set a limit.
#[test]
fn no_memory_limit_is_set_if_the_server_does_not_report_its_keys() {
    let address = small_server(Unknown::RefusedButConfig);
    let yaml = format!(
        "
target: {{ endpoint: {{ url: 'redis://{address}', allow: [config] }} }}
keys: {{ count: 200 }}
capacity: {{ bytes: 1mb }}
phases: [save: {{ keys: all }}]
"
    );
    let plan = load("small.yaml", &yaml, &Changes::default()).expect("a workload");
    let refusal = run(&plan, |_| ()).expect_err("a refusal").to_string();
    assert!(refusal.contains("its number of keys"), "{refusal}");
}

/// Starts a cluster node that knows no other node.
fn lonely_node(directives: &[(&str, &str)]) -> (Handle, tempfile::TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let mut config = Config::default();
    let dir = folder.path().display().to_string();
    let own = [
        ("port", "0"),
        ("cluster-enabled", "yes"),
        ("dir", dir.as_str()),
    ];
    for (name, value) in own.iter().chain(directives) {
        config.set(name, value).expect("a directive");
    }
    (Server::start(config).expect("a node"), folder)
}

/// Returns the error of a run on the cluster that `node` belongs to.
fn refusal_of_cluster(node: SocketAddr) -> String {
    let yaml = format!(
        "
target: {{ endpoint: {{ url: 'redis://{node}', cluster: true }} }}
timeouts: {{ unreachable: 200ms }}
keys: {{ count: 10 }}
phases: [save: {{ keys: all }}]
"
    );
    let plan = workload::parse(&yaml).expect("a workload");
    run(&plan, |_| ()).expect_err("a refusal").to_string()
}

#[test]
fn a_cluster_that_is_down_is_reported_with_advice() {
    let (node, _folder) = lonely_node(&[]);
    let refusal = refusal_of_cluster(node.addr());
    assert!(refusal.contains("create the cluster first"), "{refusal}");

    let ask = |line: &str| {
        let mut stream = BufReader::new(TcpStream::connect(node.addr()).expect("a connection"));
        let request = format!("{line}\r\n");
        stream
            .get_mut()
            .write_all(request.as_bytes())
            .expect("sent");
        let mut reply = String::new();
        stream.read_line(&mut reply).expect("a reply");
        reply
    };
    assert_eq!(ask("CLUSTER ADDSLOTSRANGE 0 99"), "+OK\r\n");
    let refusal = refusal_of_cluster(node.addr());
    assert!(
        refusal.contains("100 of 16384 slots") && refusal.contains("redis-cli --cluster check"),
        "{refusal}"
    );
}

#[test]
fn an_announced_address_that_cannot_be_reached_is_named() {
    // The node announces port 1, where no server listens.
    let (node, _folder) = lonely_node(&[("cluster-announce-port", "1")]);
    let mut stream = BufReader::new(TcpStream::connect(node.addr()).expect("a connection"));
    let request = b"CLUSTER ADDSLOTSRANGE 0 16383\r\n";
    stream.get_mut().write_all(request).expect("sent");
    let mut reply = String::new();
    stream.read_line(&mut reply).expect("a reply");
    assert_eq!(reply, "+OK\r\n");
    let refusal = refusal_of_cluster(node.addr());
    assert!(
        refusal.contains("127.0.0.1:1, which cannot be reached from here")
            && refusal.contains("cluster-announce-port"),
        "{refusal}"
    );
}

#[test]
fn the_embedded_server_loads_the_given_snapshot() {
    let folder = tempfile::tempdir().expect("a folder");
    let yaml = |name: &str| {
        format!(
            "
target: {{ embedded: {{ dir: '{}', dbfilename: {name} }} }}
keys: {{ name: 's{{i}}', count: 1 }}
phases: [read: {{ count: 1 }}]
",
            folder.path().display()
        )
    };
    // A snapshot in the format of Redis 2.4, without a checksum. It contains the key `s0` with the value `v`.
    let dump = b"REDIS0003\xfe\x00\x00\x02s0\x01v\xff";
    std::fs::write(folder.path().join("old.rdb"), dump).expect("written");
    let of = |name: &str| workload::parse(&yaml(name)).expect("a workload");
    let recording = run(&of("old.rdb"), |_| ()).expect("a recording");
    assert_eq!(phases(&recording)[0].hits, 1);
    let refusal = run(&of("new.rdb"), |_| ()).expect_err("a refusal");
    assert!(refusal.to_string().contains("new.rdb"), "{refusal}");
}
