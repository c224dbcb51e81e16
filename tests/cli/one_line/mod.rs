//! `cachebench bench` and `cachebench memtier`.

mod beside_originals;
mod forms;
pub(crate) mod seen;

use std::collections::BTreeSet;

use redis::Commands as _;

use crate::common::wait::wait_until;
use crate::common::{Kind, Server, free_port};
use crate::tool::{Ending, Place};
use seen::Seen;

fn start() -> (Server, Place) {
    (
        Server::start(Kind::Cachebench, &[]).unwrap(),
        Place::with(""),
    )
}

fn keys(server: &Server) -> BTreeSet<String> {
    server.connect().keys("*").unwrap()
}

#[test]
fn a_bare_target_gets_a_mix_whose_reads_find_their_keys() {
    let place = Place::with("");
    let printed = place.must_end(0, "bench redis://cache.invalid --print-workload");
    assert!(printed.stdout.contains("for: 3s"), "{}", printed.stdout);
    place.must_end(0, "bench embedded -r 50 -n 300 -c 2 --out out");
    let recording = place.recording();
    let mix = &recording.variants[0].repetitions[0].phases[1];
    assert_eq!((mix.operations, mix.misses), (300, 0));
    assert!(mix.hits > 200);
}

#[test]
fn a_test_that_reads_finds_its_keys_but_never_writes_those_of_others() {
    let (server, place) = start();
    let line = format!("bench -p {} -t get -r 500 -n 300 -q", server.port);
    place.must_end(0, &format!("{line} --no-prefix"));
    assert_eq!(server.calls("set"), 0);
    place.must_end(0, "bench embedded -t get,mget,lpop -r 500 -n 300 --out out");
    let recording = place.recording();
    let phases = &recording.variants[0].repetitions[0].phases;
    let hits: u64 = phases.iter().map(|phase| phase.hits).sum();
    assert!(phases.iter().all(|phase| phase.misses == 0) && hits >= 300 + 10 * 300);
}

#[test]
fn with_zipf_the_first_key_gets_its_share_of_the_requests() {
    let (server, place) = start();
    let line = format!("bench -h 127.0.0.1 -p {} -t incr --zipf 2", server.port);
    place.must_end(2, &line).must_be(2, &["-r 1M"]);
    place.must_end(0, &format!("{line} -r 1000 -n 2000 --seed 1 --keep-keys"));
    let first = "cachebench:bench:counter:000000000000";
    // The first key has a share of 6 / π², and the standard deviation is 22.
    let count: u32 = server.ask(&format!("GET {first}"));
    assert!(count.abs_diff(1216) < 100, "{first}: {count}");
}

#[test]
fn set_changes_the_workload_of_bench() {
    let (server, place) = start();
    let line = format!("bench -p {} -t set -r 1 -n 1 --keep-keys", server.port);
    place.must_end(0, &format!("{line} --set phases.set.count=7"));
    assert!(server.calls("set") >= 7);
    let mix = place.must_end(
        0,
        "bench embedded -r 9 -n 9 -q --set phases.mix.operations=get",
    );
    assert!(mix.stdout.starts_with("MIX: "), "{}", mix.stdout);
    place
        .must_end(2, &format!("{line} --set keys.colour=red"))
        .must_be(2, &["colour"]);
}

#[test]
fn what_follows_a_command_belongs_to_it() {
    let (server, place) = start();
    let line = format!(
        "bench -p {} -n 1 -c 1 --keep-keys rpush list a --set --objective=b",
        server.port
    );
    place
        .must_end(0, &line)
        .must_be(0, &["--set is sent as an argument"]);
    let list: Vec<String> = server.ask("LRANGE cachebench:bench:list 0 -1");
    assert_eq!(list, ["a", "--set", "--objective=b"]);
}

#[test]
fn a_workload_in_toml_is_told_to_be_yaml() {
    let place = Place::with("");
    std::fs::write(
        place.workload().with_extension("toml"),
        "[[keys]]\ncount = 5\n",
    )
    .unwrap();
    place
        .must_end(2, "simulate workload.toml")
        .must_be(2, &["YAML, not TOML"]);
}

#[test]
fn a_server_in_place_of_a_file_leads_to_the_right_line() {
    let place = Place::with("");
    for (subcommand, expected) in [
        ("run", "--target URL"),
        ("gate", "--target URL"),
        ("simulate", "cachebench capture"),
    ] {
        let line = format!("{subcommand} redis://cache.invalid");
        place.must_end(2, &line).must_be(2, &[expected]);
    }
}

#[test]
fn the_printed_workload_sends_the_same_requests() {
    let (server, place) = start();
    for line in [
        "bench -t set,zadd -n 20 -r 1000 -c 1",
        "memtier -t 1 -c 1 -n 30 --key-pattern S:G --key-maximum 1000 --data-size-range 1-99 --quiet",
    ] {
        let line = format!("{line} -h 127.0.0.1 -p {}", server.port);
        let printed = place.must_end(0, &format!("{line} --print-workload"));
        std::fs::write(place.workload(), printed.stdout).unwrap();
        let [direct, from_file] = [place.command(&line), place.run()].map(|mut command| {
            let Seen(commands) = Seen::of(&server, &mut command);
            commands
                .into_iter()
                .map(|(_, words)| words)
                .collect::<Vec<_>>()
        });
        assert!(direct.len() >= 30);
        assert_eq!(direct, from_file, "{line}");
    }
}

#[test]
fn scripts_can_read_the_results() {
    let place = Place::with("");
    let lines = place
        .must_end(0, "bench embedded -t get,set -n 20 -c 1 -q")
        .stdout;
    let form = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "");
    assert_eq!(
        form(&lines),
        "SET: . requests per second, p=. msec\nGET: . requests per second, p=. msec\n"
    );
    let table = place
        .must_end(0, "bench embedded -n 20 -c 1 --csv set a \"b,c")
        .stdout;
    let mut table = csv::Reader::from_reader(table.as_bytes());
    assert_eq!(&table.headers().unwrap()[4], "p50_latency_ms");
    let row = table.records().next().unwrap().unwrap();
    assert_eq!(&row[0], "set a \"b,c");
    let [min, p50, p95, p99, max] = [3, 4, 5, 6, 7].map(|at| row[at].parse::<f64>().unwrap());
    assert!(
        0.0 < min && [min, p50, p95, p99, max].is_sorted(),
        "{row:?}"
    );

    let line = "memtier embedded -t 1 -c 1 -n 22 --key-pattern S:S --key-maximum 9 --json-out-file a.json --quiet";
    let table = place.must_end(0, line).stdout;
    assert!(table.contains("\nTotals "), "{table}");
    let json = &place.json("a.json")["ALL STATS"];
    assert_eq!(
        ["Sets", "Gets", "Waits", "Totals"].map(|row| json[row]["Count"].as_u64().unwrap()),
        [2, 20, 0, 22]
    );
    let per_request = |name: &str| {
        json["Totals"][name].as_f64().unwrap() / json["Totals"]["Ops/sec"].as_f64().unwrap()
    };
    // Key 0 is found in both rounds and key 1 in the second. A GET has 28 bytes, and a SET 67.
    assert_eq!((per_request("Hits/sec") * 22.0).round(), 3.0);
    assert_eq!(
        (per_request("KB/sec TX") * 22.0 * 1024.0).round(),
        20.0 * 28.0 + 2.0 * 67.0
    );
    assert!(
        json["Totals"]["Percentile Latencies"]["p99.90"]
            .as_f64()
            .unwrap()
            > 0.0
    );
    assert!(!place.folder().join("reports").exists());
}

#[test]
fn error_replies_fail_bench_as_they_fail_the_original() {
    let ending = Place::with("").must_end(1, "bench embedded -n 5 -c 1 -q incrby a b");
    ending.must_be(1, &["5 requests", "not an integer"]);
}

#[test]
fn memtier_warns_of_error_replies_to_a_command_with_several_lines() {
    let place = Place::with("");
    let mut command = place.command("memtier embedded -t 1 -c 1 -n 3 --quiet --command");
    command.arg("EVAL 'local a = \"it\\'s\"\nreturn redis.error_reply(\"ERR \" .. a)' 0");
    Ending::of(&mut command).must_be(0, &["3 requests", "ERR it's"]);
}

#[test]
fn without_distinct_seeds_all_clients_write_the_same_keys() {
    let (server, place) = start();
    let line = format!(
        "memtier {} -t 2 -c 3 -n 4 --ratio 1:0 --key-maximum 99999 --quiet",
        server.url()
    );
    for (option, expected) in [("", 4), (" --distinct-client-seed", 24)] {
        let Seen(commands) = Seen::of(&server, &mut place.command(&format!("{line}{option}")));
        let keys: BTreeSet<_> = commands.iter().map(|(_, words)| &words[1]).collect();
        assert_eq!((commands.len(), keys.len()), (24, expected));
    }
}

#[test]
fn a_later_run_finds_kept_keys_and_keys_of_others_stay_as_they_are() {
    let (server, place) = start();
    let () = server.connect().set("memtier-1", "mine").unwrap();
    let line = |options: &str| {
        let url = server.url();
        format!(
            "memtier {url} -t 1 -c 1 -n 5 --key-maximum 4 --key-pattern S:S --quiet --json-out-file a.json {options}"
        )
    };
    let hit_ratio = || {
        let totals = &place.json("a.json")["ALL STATS"]["Totals"];
        (totals["Hits/sec"].as_f64().unwrap() / totals["Ops/sec"].as_f64().unwrap() * 100.0).round()
    };
    place.must_end(0, &line("--ratio 1:0"));
    place
        .must_end(0, &line("--ratio 0:1"))
        .must_be(0, &["--keep-keys", "--no-prefix"]);
    assert_eq!(hit_ratio(), 0.0);
    place.must_end(0, &line("--ratio 1:0 --keep-keys"));
    for options in ["--ratio 0:1 --keep-keys", "--ratio 0:1"] {
        place.must_end(0, &line(options));
        assert_eq!(hit_ratio(), 100.0, "{options}");
    }
    place.must_end(0, &line("--ratio 0:1 --no-prefix"));
    assert_eq!(hit_ratio(), 20.0);
    place
        .must_end(2, &line("--ratio 1:0 --no-prefix"))
        .must_be(2, &["--allow overwrite"]);
    place
        .must_end(2, &line("--command FLUSHDB --no-prefix --allow overwrite"))
        .must_be(2, &["--allow flush"]);
    assert_eq!(keys(&server), ["memtier-1".to_owned()].into());
    assert_eq!(
        server.connect().get::<_, String>("memtier-1").unwrap(),
        "mine"
    );
    place.must_end(0, &line("--ratio 1:0 --no-prefix --allow overwrite"));
    assert_eq!(
        keys(&server),
        (0..5).map(|key| format!("memtier-{key}")).collect()
    );
}

#[test]
fn passwords_appear_nowhere() {
    let (server, place) = start();
    let mut protect = redis::cmd("CONFIG");
    protect.arg(&["SET", "requirepass", "hush"]);
    protect.exec(&mut server.connect()).unwrap();
    let port = server.port;
    for line in [
        format!("bench -p {port} -t get -n 1 -c 1 -qa hush"),
        format!("bench -u redis://default:hush@127.0.0.1:{port} -t get -n 1 -c 1"),
        format!(
            "memtier -s 127.0.0.1 -p {port} -t 1 -c 1 -n 1 --key-maximum 9 --authenticate=default:hush"
        ),
        format!("memtier -s 127.0.0.1 -p {port} -t 1 -c 1 -n 1 --key-maximum 9 -ahush"),
    ] {
        let printed = place.must_end(0, &format!("{line} --print-workload"));
        assert!(printed.stdout.contains("password_env: REDISCLI_AUTH"));
        let ran = place.must_end(0, &format!("{line} --out out"));
        let files = ["out/recording.json", "out/report.html"].map(|file| place.text(file));
        for text in [printed.stdout, ran.stdout, ran.stderr]
            .iter()
            .chain(&files)
        {
            assert!(!text.contains("hush"), "{line}");
        }
    }
}

/// In each case, only the expected ACL user may SET, so a login as another one fails.
#[test]
fn options_and_the_address_choose_the_user_as_in_redis_cli() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    let mut admin = server.connect();
    let mut allow = |user: &str, commands: &str| {
        let rules = ["resetpass", "on", &format!(">{user}-pw"), "~*", commands];
        let mut command = redis::cmd("ACL");
        command.arg("SETUSER").arg(user).arg(&rules);
        command.exec(&mut admin).unwrap();
    };
    let place = Place::with("");
    for (login, options, user) in [
        ("default-pw", "-a default-pw", "default"),
        ("default-pw", "--password-env PW", "default"),
        (
            "default-pw",
            "--password-command=printenv${IFS}PW",
            "default",
        ),
        ("ann-pw", "--user ann", "ann"),
        ("ann:ann-pw", "--user bob -a bob-pw", "bob"),
        ("ann", "-a ann-pw", "ann"),
    ] {
        for other in ["default", "ann", "bob"] {
            allow(other, "+@all");
            if other != user {
                allow(other, "-set");
            }
        }
        let url = format!("redis://{login}@127.0.0.1:{}", server.port);
        let line = format!("bench {url} {options} -t set -n 1 -c 1 -q");
        let output = place.command(&line).env("PW", "default-pw").output();
        let output = output.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    let denied = redis::cmd("ACL").arg("LOG").query(&mut admin);
    assert_eq!(denied, Ok(redis::Value::Array(Vec::new())));
}

#[test]
fn a_printed_workload_names_the_login_that_it_lacks() {
    let place = Place::with("");
    for (line, option) in [
        (
            "bench redis://a.invalid --password-command hush",
            "--target, the --password-command",
        ),
        (
            "bench redis://hush@a.invalid --password-command true",
            "add ?username=USER",
        ),
        (
            "bench embedded -- set k redis://:hush@a.invalid",
            "write it there again",
        ),
    ] {
        let printed = place.must_end(0, &line.replacen(' ', " --print-workload ", 1));
        for text in [&printed.stdout, &printed.stderr] {
            assert!(text.contains(option) && !text.contains("hush"), "{text}");
        }
        assert!(!printed.stdout.contains("password_env"), "{line}");
        std::fs::write(place.workload(), printed.stdout).unwrap();
        place.must_end(0, "check workload.yaml");
    }
}

#[test]
fn what_is_not_supported_is_refused_by_name_with_a_way() {
    let place = Place::with("");
    for (line, words) in [
        ("bench embedded -I", ["-I is not supported", "--rps"]),
        (
            "bench embedded --cacertdir certs",
            ["--cacertdir is not", "SSL_CERT_DIR"],
        ),
        ("bench embedded -t get,sett", ["`sett`", "lrange"]),
        (
            "bench redis://cache.invalid eval return 0",
            ["runs a script", "--allow scripts"],
        ),
        (
            "bench embedded -n 1 lpush a b --highest-rate=p99<2ms",
            ["--highest-rate would be sent", "before the command"],
        ),
        (
            "bench -h cache.invalid other -p 1",
            ["-p would be sent", "-h HOST"],
        ),
        (
            "bench -h cache.invalid 192.0.2.1",
            ["`192.0.2.1` would be sent as a command", "-h"],
        ),
        ("bench embedded -c 10001", ["10000", "-c"]),
        (
            "bench embedded --keep-keys",
            ["--keep-keys", "cachebench serve"],
        ),
        (
            "bench redis://cache.invalid flushdb",
            ["flushdb", "--allow flush"],
        ),
        (
            "memtier embedded --statsd-host=a",
            ["--statsd-host is not", "--metrics"],
        ),
        (
            "memtier embedded --monitor-input a.log",
            ["--monitor-input is not", "cachebench run"],
        ),
        (
            "memtier embedded --command-ratio 2 --command PING",
            ["--command-ratio", "before it"],
        ),
        (
            "memtier embedded --key-pattern P:R",
            ["--key-pattern", "P:P"],
        ),
        ("memtier embedded --ratio 0:0", ["--ratio", "1:10"]),
    ] {
        place.must_end(2, line).must_be(2, &words);
    }
}

#[test]
fn multi_key_get_divides_the_gets_of_a_round() {
    let (server, place) = start();
    let line = format!(
        "memtier {} -t 1 -c 1 -n 5 --multi-key-get 4 --key-pattern S:S --key-maximum 99 --key-prefix k --quiet",
        server.url()
    );
    let Seen(commands) = Seen::of(&server, &mut place.command(&line));
    let lengths: Vec<usize> = commands.iter().map(|(_, words)| words.len() - 1).collect();
    assert_eq!(lengths, [2, 4, 4, 2, 2]);
    assert_eq!(commands[3].1[2], b"cachebench:memtier:k9");
}

#[test]
fn a_cycle_must_agree_with_its_operations() {
    for (cycle, words) in [
        ("steps: [{ set: 1 }, { gte: 3 }]", "did you mean `get`"),
        (
            "steps: [{ set: 1 }, { get: 1 }]",
            "50% of the steps, but 25%",
        ),
        (
            "steps: [{ set: 1 }, { get: 3 }], separate: [{ operations: [get], keys: 0..11 }]",
            "0..10",
        ),
    ] {
        let phase =
            format!("mix: {{ operations: {{ set: 1, get: 3 }}, count: 4, cycle: {{ {cycle} }} }}");
        let place = Place::with(&format!("keys: {{ count: 10 }}\nphases: [{phase}]"));
        place
            .must_end(2, "check workload.yaml")
            .must_be(2, &[words]);
    }
}

#[test]
fn the_options_for_the_highest_rate_and_for_memcached_reach_the_workload() {
    let place = Place::with("");
    for (line, setting) in [
        (
            "bench redis://cache.invalid --highest-rate p99<2ms",
            "rate: { highest: ['p99<2ms'] }",
        ),
        (
            "memtier -s cache.invalid --highest-rate p99<2ms",
            "pipeline: 16",
        ),
        (
            "memtier -s cache.invalid -p 1 -P memcache_binary --expiry-range 1-9",
            "memcached://cache.invalid:1?protocol=binary",
        ),
    ] {
        let printed = place
            .must_end(0, &format!("{line} --print-workload"))
            .stdout;
        assert!(printed.contains(setting), "{printed}");
    }
}

#[test]
fn a_command_after_two_hyphens_is_sent_as_it_is() {
    let printed = Place::with("").must_end(0, "bench embedded --print-workload -- rpush -p --out");
    assert!(printed.stdout.contains("rpush -p --out"));
}

#[test]
fn the_option_for_the_port_completes_a_url_without_one() {
    let place = Place::with("");
    for (line, url) in [
        ("bench redis://a.invalid", "'redis://a.invalid:7'"),
        ("bench -u redis://:b?c@[::1]/2", "'redis://[::1]:7/2'"),
        ("bench redis://a.invalid:8", "'redis://a.invalid:8'"),
        (
            "memtier redis://a.invalid?db=1",
            "'redis://a.invalid:7?db=1'",
        ),
        ("memtier unix:///a.sock", "'unix:///a.sock'"),
    ] {
        let printed = place.must_end(0, &format!("{line} -p 7 --print-workload"));
        assert!(printed.stdout.contains(url), "{}", printed.stdout);
    }
}

#[test]
fn memtier_opens_its_files_before_the_run() {
    let place = Place::with("");
    let line = "memtier -S none.sock -t 1 -c 1 -n 1 --json-out-file";
    place
        .must_end(1, &format!("{line} none/a.json"))
        .must_be(1, &["cannot write none/a.json"]);
    std::fs::write(place.folder().join("a.json"), "earlier results").unwrap();
    place.must_end(1, &format!("{line} a.json"));
    assert_eq!(place.text("a.json"), "");
}

#[test]
fn commands_that_write_to_different_names_need_memory_for_each() {
    let (server, place) = start();
    let mut limit = redis::cmd("CONFIG");
    limit.arg(&["SET", "maxmemory", "6mb"]);
    limit.exec(&mut server.connect()).unwrap();
    let () = server.connect().set("theirs", 1).unwrap();
    let ending = |form: &str, names: [&str; 4]| {
        let url = server.url();
        let line = format!("memtier {url} -t 1 -c 1 -n 80 --key-maximum 19 -d 100000 --quiet");
        let mut command = place.command(&line);
        command.args(names.map(|name| format!("--command={} __data__", form.replace('?', name))));
        Ending::of(&mut command)
    };
    // Twenty values for each name are 1.9 MiB.
    for form in ["SET ?__key__", "HSET __key__ ?"] {
        ending(form, ["a", "b", "c", "d"]).must_be(1, &["no free memory for the next write"]);
    }
    ending("SET ?__key__", ["a"; 4]).must_be(0, &[]);
}

#[test]
fn a_run_on_a_cluster_deletes_the_kept_keys_of_a_larger_key_space() {
    let bus = free_port().to_string();
    let Some(node) = Server::start(
        Kind::Redis,
        &["--cluster-enabled", "yes", "--cluster-port", &bus],
    ) else {
        return;
    };
    node.ask::<()>("CLUSTER ADDSLOTSRANGE 0 16383");
    wait_until("the cluster serves", || {
        node.ask::<String>("CLUSTER INFO")
            .contains("cluster_state:ok")
    });
    let place = Place::with("");
    let line = format!(
        "memtier {} --cluster-mode -t 1 -c 1 --ratio 1:0 --key-pattern S:S -n 50 --quiet",
        node.url()
    );
    place.must_end(0, &format!("{line} --keep-keys"));
    assert!(keys(&node).len() >= 50);
    place.must_end(0, &format!("{line} --key-maximum 5"));
    assert_eq!(keys(&node), BTreeSet::new());
}
