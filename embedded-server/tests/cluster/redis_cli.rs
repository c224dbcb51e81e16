//! Runs `redis-cli --cluster` and `redis-cli -c` like an operator does. Every command must succeed and no key may be lost.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use embedded_server::{Handle, Options, Server};

use crate::client::Client;
use crate::peer::free_port;
use crate::wait::{limit_blocking, wait_until};

const KEYS: usize = 300;

fn node(folder: &Path, name: &str) -> Handle {
    let folder = folder.join(name);
    std::fs::create_dir(&folder).unwrap();
    let file = folder.join("redis.conf");
    std::fs::write(&file, "").unwrap();
    let mut options = Options::default();
    for (name, value) in [
        ("port", free_port().to_string()),
        ("cluster-enabled", "yes".into()),
        ("dir", folder.display().to_string()),
    ] {
        options.config.set(name, &value).unwrap();
    }
    options.config_file = Some(file);
    Server::start(options).unwrap()
}

/// Runs redis-cli and returns its output. The command must succeed. Returns `None` if redis-cli is not installed.
fn redis_cli(arguments: &[&str], input: &str) -> Option<String> {
    limit_blocking();
    let process = Command::new("redis-cli")
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn();
    let Ok(mut process) = process else {
        println!("SKIPPED: redis-cli not found");
        return None;
    };
    process
        .stdin
        .take()
        .unwrap()
        .write_all(input.as_bytes())
        .unwrap();
    let output = process.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "redis-cli {arguments:?}:\n{text}");
    Some(text)
}

fn keys(nodes: &[Handle]) -> usize {
    let size = |node: &Handle| {
        Client::connect(node.addr()).ask("DBSIZE")[1..]
            .parse::<usize>()
            .unwrap()
    };
    nodes.iter().map(size).sum()
}

/// Waits until the nodes are connected with each other and agree on the owner of each slot. Otherwise redis-cli refuses to change the
/// cluster.
fn wait_until_agreed(nodes: &[Handle]) {
    // The ID of each connected node with its slots, or none if the cluster state is not `ok`.
    let view = |node: &Handle| -> Vec<String> {
        let mut client = Client::connect(node.addr());
        if !client.ask("CLUSTER INFO").contains("cluster_state:ok") {
            return Vec::new();
        }
        let text = client.ask("CLUSTER NODES");
        let lines = text
            .lines()
            .filter_map(|line| line.split_once(" connected"));
        let known = lines.map(|(node, slots)| format!("{}{slots}", &node[..40]));
        let mut known: Vec<String> = known.collect();
        known.sort_unstable();
        known
    };
    wait_until("all agree", || {
        let first = view(&nodes[0]);
        first.len() == nodes.len() && nodes[1..].iter().all(|node| view(node) == first)
    });
}

#[test]
fn redis_cli_creates_and_resizes_a_cluster_without_losing_keys() {
    let folder = tempfile::tempdir().unwrap();
    let nodes: Vec<Handle> = ["a", "b", "c", "d"]
        .map(|name| node(folder.path(), name))
        .into();
    let addresses: Vec<String> = nodes.iter().map(|node| node.addr().to_string()).collect();
    let [first, second, third, fourth] = [0, 1, 2, 3].map(|index| addresses[index].as_str());
    let cluster = |arguments: &[&str]| redis_cli(&[&["--cluster"], arguments].concat(), "");
    if cluster(&["create", first, second, third, "--cluster-yes"]).is_none() {
        return;
    }
    wait_until_agreed(&nodes[..3]);
    let port = nodes[0].port().to_string();
    let writes: String = (0..KEYS)
        .map(|key| format!("set key:{key} {key}\n"))
        .collect();
    let told = redis_cli(&["-c", "-p", &port], &writes).unwrap();
    assert_eq!(told.matches("OK").count(), KEYS, "{told}");
    let told = redis_cli(
        &["-c", "-p", &nodes[1].port().to_string()],
        "set hello 2\nset foo 1\n",
    )
    .unwrap();
    assert!(
        told.contains(&format!("-> Redirected to slot [12182] located at {third}")),
        "{told}"
    );
    assert!(
        told.contains(&format!("-> Redirected to slot [866] located at {first}")),
        "{told}"
    );

    let id = |index: usize| Client::connect(nodes[index].addr()).ask("CLUSTER MYID");
    let reshard = |from: &str, to: &str, slots: &str| {
        let words = [
            "--cluster-from",
            from,
            "--cluster-to",
            to,
            "--cluster-slots",
            slots,
        ];
        cluster(&[&["reshard", first], &words[..], &["--cluster-yes"]].concat())
    };
    reshard(&id(0), &id(1), "100");
    wait_until_agreed(&nodes[..3]);
    cluster(&["check", first]);
    cluster(&["add-node", fourth, first]);
    wait_until_agreed(&nodes);
    // A small weight moves 500 slots and not 4,096, each of which takes seven commands.
    let weight = format!("{}=0.1", id(3));
    let options = ["--cluster-use-empty-masters", "--cluster-weight", &weight];
    cluster(&[&["rebalance", first], &options[..]].concat());
    wait_until_agreed(&nodes);
    cluster(&["check", first]);
    assert_eq!(keys(&nodes), KEYS + 2);
    assert!(keys(&nodes[3..]) > 0, "the new master has got keys");
    cluster(&["set-timeout", first, "6000"]);
    let told = cluster(&["call", first, "config", "get", "cluster-node-timeout"]).unwrap();
    assert_eq!(told.matches("6000").count(), 4, "{told}");

    reshard(&id(3), &id(0), "16384");
    wait_until_agreed(&nodes);
    cluster(&["del-node", first, &id(3)]);
    assert_eq!(keys(&nodes[..3]), KEYS + 2);
}

#[test]
fn redis_cli_fixes_an_interrupted_migration() {
    let folder = tempfile::tempdir().unwrap();
    let node = node(folder.path(), "a");
    let address = node.addr().to_string();
    let mut client = Client::connect(node.addr());
    assert_eq!(client.ask("CLUSTER ADDSLOTSRANGE 0 16383"), "+OK");
    let other = "a".repeat(40);
    assert!(
        client
            .ask(&format!("CLUSTER SETSLOT 866 IMPORTING {other}"))
            .starts_with("-ERR")
    );
    let other = self::node(folder.path(), "b");
    let id = Client::connect(other.addr()).ask("CLUSTER MYID");
    assert_eq!(
        client.ask(&format!("CLUSTER MEET 127.0.0.1 {}", other.port())),
        "+OK"
    );
    wait_until("they know each other", || {
        client.ask(&format!("CLUSTER SETSLOT 866 MIGRATING {id}")) == "+OK"
    });
    wait_until("the other serves", || {
        Client::connect(other.addr())
            .ask("CLUSTER INFO")
            .contains("cluster_state:ok")
    });
    if redis_cli(&["--cluster", "fix", &address], "").is_some() {
        redis_cli(&["--cluster", "check", &address], "");
        assert!(!client.ask("CLUSTER NODES").contains("[866->-"));
    }
}
