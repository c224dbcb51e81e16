//! Tests `compare` over the load and the target: what the servers receive, and what the commands make of such recordings.

use crate::common::{Kind, Server};
use crate::tool::Place;

const CLIENTS_AND_VALUES: &str = "\
keys: { count: 100 }
phases: [ save, read: { count: 300 } ]
compare: { clients: [1, 2, 4], values: [10b, 1kb] }
";

fn answer(place: &Place, line: &str) -> String {
    let printed = place
        .must_end(0, &format!("{line} --output-format json"))
        .stdout;
    let json: serde_json::Value = serde_json::from_str(&printed).unwrap();
    json["answer"].as_str().unwrap().to_owned()
}

#[test]
fn each_target_gets_each_load_with_its_own_password() {
    let servers = [(); 2].map(|()| Server::start(Kind::Cachebench, &[]).unwrap());
    let urls = [
        (&servers[0], "first-secret"),
        (&servers[1], "second-secret"),
    ]
    .map(|(server, password)| {
        let mut set = redis::cmd("CONFIG");
        set.arg("SET").arg("requirepass").arg(password);
        set.query::<()>(&mut server.connect()).unwrap();
        server.url().replace("://", &format!("://:{password}@"))
    });
    let place = Place::with(&format!(
        "keys: {{ count: 50 }}\nphases: [ save, read: {{ count: 200 }} ]\ncompare: {{ target: ['{}', '{}', embedded], values: [10b, 2kb] }}",
        urls[0], urls[1]
    ));
    let ending = place.must_end(0, "run workload.yaml --out out --pipeline 2");
    let ask = |url: &str, command: &str| -> String {
        let mut connection = redis::Client::open(url).unwrap().get_connection().unwrap();
        redis::cmd("INFO")
            .arg(command)
            .query(&mut connection)
            .unwrap()
    };
    let stats = ask(&urls[1], "stats");
    assert!(
        stats.contains("keyspace_hits:40"),
        "two variants with 200 reads each: {stats}"
    );
    assert!(
        !ask(&urls[1], "keyspace").contains("db0"),
        "the keys are deleted"
    );
    let recording = place.recording();
    let memory = |variant: usize| {
        recording.variants[variant].repetitions[0]
            .samples
            .last()
            .unwrap()
            .used_memory_bytes
    };
    assert!(
        memory(5) > memory(4) + 50 * 2000,
        "the embedded server holds the larger values"
    );
    assert_eq!(recording.variants[4].label, "embedded / values 10b");
    assert!(
        recording
            .first_plan()
            .loads()
            .all(|load| load.pipeline == 2)
    );
    let page = place.text("out/report.html");
    assert!(servers.iter().all(|server| page.contains(&server.url())));
    for shown in [
        page,
        place.text("out/recording.json"),
        ending.stdout,
        ending.stderr,
    ] {
        assert!(!shown.contains("-secret"), "{shown}");
    }
}

#[test]
fn numbers_are_curves_and_no_load_is_called_the_best() {
    let place = Place::with(CLIENTS_AND_VALUES);
    let answer = answer(&place, "run workload.yaml --out out --quiet");
    assert!(answer.starts_with("The throughput was "), "{answer}");
    assert!(!answer.contains("had the highest"), "{answer}");
    let curves = place.text("out/plots/curves.svg");
    for words in ["Results by clients", "values 10b", "values 1kb"] {
        assert!(curves.contains(words), "{words}");
    }
}

#[test]
fn a_gate_compares_the_load_of_each_variant() {
    let workload = |clients: &str| {
        format!(
            "keys: {{ count: 20 }}\nphases: [ save ]\ncompare: {{ clients: {{ few: 1, many: {clients} }} }}"
        )
    };
    let place = Place::with(&workload("2"));
    place.must_end(0, "run workload.yaml --out base --quiet");
    place.must_end(
        0,
        "gate workload.yaml --baseline base --objective errors==0 --out same --quiet",
    );
    std::fs::write(place.workload(), workload("3")).unwrap();
    let refused = place.must_end(
        2,
        "gate workload.yaml --baseline base --objective errors==0 --out other --quiet",
    );
    assert!(
        refused.stderr.contains("save: 3 clients now"),
        "{}",
        refused.stderr
    );
}

#[test]
fn a_simulation_gives_each_variant_its_own_capacity_and_ttl() {
    let place = Place::with(
        "target: { embedded: { maxmemory-policy: allkeys-lru } }\nkeys: { count: 100 }\nsettle: 10s\n\
         phases: [ save, read ]\ncompare: { capacity: [25, 100], ttl: [1s, 1h] }\nexpect: [ 'ttl 1s: read.hits == 0' ]",
    );
    place.must_end(0, "simulate workload.yaml --out out");
    let recording = place.recording();
    let hits = recording
        .variants
        .iter()
        .map(|one| (one.label.as_str(), one.reads().hits));
    let expected = [
        ("capacity 25 keys / ttl 1s", 0),
        ("capacity 25 keys / ttl 1h", 25),
        ("capacity 100 keys / ttl 1s", 0),
        ("capacity 100 keys / ttl 1h", 100),
    ];
    assert_eq!(hits.collect::<Vec<_>>(), expected);
    assert_eq!(recording.expectations.len(), 2);
    place.must_end(
        0,
        "simulate workload.yaml --out out --policy lru,sieve --capacity 50",
    );
    let labels: Vec<String> = place
        .recording()
        .variants
        .into_iter()
        .map(|one| one.label)
        .collect();
    assert_eq!(
        labels,
        [
            "ttl 1s / lru",
            "ttl 1s / sieve",
            "ttl 1h / lru",
            "ttl 1h / sieve"
        ]
    );
}

#[test]
fn the_first_variant_has_as_much_room_as_the_second_with_the_memory_of_redis() {
    let place = Place::with(
        "{ target: { embedded: { memory-like: redis-7.0 } }, keys: { count: 2000 }, values: { fixed: 30b }, capacity: { keys: 1000 }, \
         compare: { maxmemory-policy: [allkeys-lfu, volatile-random] }, phases: [ save: { ttl: 1h }, read: { keys: 0..2000 } ] }",
    );
    place.must_end(0, "run workload.yaml --quiet --out out");
    let recording = place.json("out/recording.json");
    let hits = [0, 1].map(|cell| {
        recording["cells"][cell]["repetitions"][0]["phases"][1]["hits"]
            .as_u64()
            .unwrap()
    });
    assert!(hits[0].abs_diff(hits[1]) <= 5, "{hits:?}");
}

#[test]
fn bench_gives_two_servers_the_same_test_each_with_its_own_password() {
    use crate::common::{Kind, Server};
    let passwords = ["Hush1first", "Hush2second"];
    let servers = passwords.map(|password| {
        let server = Server::start(Kind::Cachebench, &[]).unwrap();
        redis::cmd("CONFIG")
            .arg(&["SET", "requirepass", password])
            .exec(&mut server.connect())
            .unwrap();
        server
    });
    let addresses = [0, 1].map(|index| format!("127.0.0.1:{}", servers[index].port));
    let [first, second] =
        [0, 1].map(|index| format!("redis://:{}@{}", passwords[index], addresses[index]));
    let (place, line) = (Place::with(""), format!("bench {first} {second}"));
    let ending = place.must_end(0, &format!("{line} -t set -n 20 -c 1 --output-format json"));
    assert!(!ending.stdout.contains("Hush"));
    let output: serde_json::Value = serde_json::from_str(&ending.stdout).unwrap();
    for address in addresses {
        assert_eq!(output["metrics"][&address]["set.operations"], 20.0);
    }
    place
        .must_end(2, &format!("{line} embedded"))
        .must_be(2, &["at most two"]);
}

#[test]
fn a_password_is_only_for_the_compared_server_that_needs_one() {
    let [open, closed] = [(); 2].map(|()| Server::start(Kind::Cachebench, &[]).unwrap());
    redis::cmd("CONFIG")
        .arg(&["SET", "requirepass", "Hush"])
        .exec(&mut closed.connect())
        .unwrap();
    let line = format!(
        "bench {} {} -a Hush -t set -n 20 -c 1",
        open.url(),
        closed.url()
    );
    let ending = Place::with("").must_end(0, &format!("{line} --output-format json"));
    let output: serde_json::Value = serde_json::from_str(&ending.stdout).unwrap();
    for server in [open, closed] {
        let address = format!("127.0.0.1:{}", server.port);
        assert_eq!(output["metrics"][&address]["set.operations"], 20.0);
    }
}
