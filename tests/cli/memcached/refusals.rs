//! What cachebench refuses to do on memcached, and what it says then.

use crate::common::memcached::Memcached;
use crate::common::{Kind, Server};
use crate::tool::Place;

const SMALL: &str = "name: s\nkeys: { count: 10 }\nphases: [ save: { keys: all } ]\n";

fn refused(code: i32, workload: &str, line: &str, words: &[&str]) {
    Place::with(workload)
        .must_end(code, line)
        .must_be(code, words);
}

#[test]
fn check_refuses_what_memcached_lacks() {
    let mix =
        |operations: &str| format!("phases: [ mix: {{ operations: {operations}, count: 1 }} ]\n");
    let (started, running) = ("spawn:memcached", "memcached://127.0.0.1:1");
    for (workload, target, words) in [
        (mix("hset"), started, ["`hset`", "get, set, mget"]),
        (
            mix("'SET {key} {value} KEEPTTL'"),
            running,
            ["SET … KEEPTTL", "a Redis server"],
        ),
        (
            mix("get") + "capacity: { keys: 5 }",
            running,
            ["remove `capacity`", "spawn:memcached"],
        ),
        (
            mix("get") + "compare: { maxmemory-policy: [allkeys-lru] }",
            started,
            ["no `maxmemory-policy`", "lru_maintainer"],
        ),
        (
            mix("get") + "compare: { thread: [1, 2] }",
            started,
            ["option of memcached", "`threads`"],
        ),
    ] {
        refused(
            2,
            &workload,
            &format!("check workload.yaml --target {target}"),
            &words,
        );
    }
}

fn refused_at(target: &str, words: &[&str]) {
    let line = format!("run workload.yaml --out out --target {target}");
    refused(1, SMALL, &line, words);
}

#[test]
fn the_wrong_protocol_is_named_in_both_directions() {
    let (Some(redis), Some(memcached)) = (Server::start(Kind::Redis, &[]), Memcached::start(""))
    else {
        return;
    };
    for query in ["", "?protocol=text", "?protocol=binary"] {
        refused_at(
            &format!("memcached://127.0.0.1:{}{query}", redis.port),
            &["the Redis protocol", "`redis://`"],
        );
    }
    refused_at(
        &format!("redis://127.0.0.1:{}", memcached.port),
        &["protocol of memcached", "`memcached://`"],
    );
    let binary = Memcached::start("-B binary").unwrap();
    refused_at(&binary.url(), &["`?protocol=binary`"]);
}

#[test]
fn twemproxy_is_refused_in_other_protocols_than_text() {
    let Some(memcached) = Memcached::start("") else {
        return;
    };
    let servers = [memcached];
    let Some(proxy) = Memcached::proxy(&servers) else {
        return;
    };
    refused_at(
        &format!("redis://127.0.0.1:{}", proxy.port),
        &["`memcached://`"],
    );
    refused_at(
        &format!("{}?protocol=meta", proxy.url()),
        &["remove `protocol=meta`"],
    );
    refused_at(
        &format!("{}?protocol=binary", proxy.url()),
        &["remove `protocol=binary`"],
    );
}

#[test]
fn a_login_is_sent_if_the_server_asks_for_one() {
    let place = Place::with(SMALL);
    let file = place.folder().join("users");
    std::fs::write(&file, "ann:s3cret\n").unwrap();
    let Some(server) = Memcached::start(&format!("-Y {}", file.display())) else {
        return;
    };
    let line = |login: &str| {
        format!(
            "run workload.yaml --out out --target memcached://{login}127.0.0.1:{}",
            server.port
        )
    };
    for login in ["", "ann:wr0ng@"] {
        let ending = place.must_end(1, &line(login));
        ending.must_be(1, &["memcached://USER:"]);
        assert!(!ending.stderr.contains("wr0ng"));
    }
    place.must_end(0, &line("ann:s3cret@"));
    assert!(!place.text("out/recording.json").contains("s3cret"));
}

/// With `-m 7`, the 885 keys of another client fill one page, and six are left for 5,310 keys.
#[test]
fn keys_of_others_are_not_evicted_without_permission() {
    let Some(server) = Memcached::start("-m 7") else {
        return;
    };
    let value = "x".repeat(1000);
    let writes: String = (0..885)
        .map(|key| format!("ms theirs-{key} 1000 q\r\n{value}\r\n"))
        .collect();
    server.ask(&format!("{writes}mn\r\n"), "MN");
    let place = Place::with(
        "name: s\nkeys: { count: 4000 }\nvalues: { fixed: 1000b }\nphases: [ save: { keys: all, pipeline: 50 } ]\n",
    );
    let line = format!(
        "run workload.yaml --quiet --out out --target {}",
        server.url()
    );
    let words = ["885 keys that cachebench has not written", "--allow evict"];
    place
        .must_end(2, &format!("{line} --set keys.count=5400"))
        .must_be(2, &words);
    assert_eq!(server.stat("cmd_set"), 885);

    // Each run returns its pages, but for one that has to stay with the keys of the other client.
    place.must_end(0, &line);
    place.must_end(0, &line);
    let other_size = format!("{line} --set keys.count=1000 --set values.fixed=3000b");
    place.must_end(0, &other_size);
    let stats = ["curr_items", "evictions", "cmd_flush"].map(|name| server.stat(name));
    assert_eq!(stats, [885, 0, 0]);

    place.must_end(0, &format!("{line} --set keys.count=5400 --allow flush"));
    assert_eq!(server.ask("get theirs-0\r\n", "END").len(), 0);
}
