//! Random logs with all commands and types.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::log::{Log, counted_by};
use crate::common::{Kind, Server, program_or_skip};
use crate::tool::Ending;

const COMMANDS: &str = include_str!("commands.txt");
const TABLE: &str = include_str!("../../../../src/model/command_table.txt");
/// Number of lines of `commands.txt` that are drawn for a log.
const DRAWN: usize = 700;

/// A linear congruential generator with the constants of Knuth's MMIX.
struct Draws(u64);

impl Draws {
    fn below(&mut self, end: usize) -> usize {
        self.0 = (self.0.wrapping_mul(6_364_136_223_846_793_005))
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    /// Replaces the placeholders in a line of `commands.txt`, and returns its commands.
    fn commands(&mut self, line: &str) -> Vec<String> {
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .expect("a time");
        let mut word = |word: &str| match word.strip_prefix('$') {
            Some("n") => self.below(4).to_string(),
            Some("t") => (now.as_secs() + 3600).to_string(),
            Some("k") => format!("{}{}", b"shlezgpx"[self.below(8)] as char, self.below(4)),
            Some(kind) => format!("{kind}{}", self.below(4)),
            None => word.to_owned(),
        };
        let command = |text: &str| text.split(' ').map(&mut word).collect::<Vec<_>>().join(" ");
        line.split("; ").map(command).collect()
    }
}

/// A connection that sends many commands at once.
struct Client(BufReader<TcpStream>);

impl Client {
    fn of(server: &Server) -> Self {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, server.port));
        Self(BufReader::new(stream.expect("a server")))
    }

    /// Sends `commands` and waits until they are executed. Their replies do not matter.
    fn send(&mut self, commands: impl IntoIterator<Item = String>) {
        let mut pipeline = redis::pipe();
        for command in commands.into_iter().chain(["ECHO executed".to_owned()]) {
            let words: Vec<&str> = command.split(' ').collect();
            pipeline.cmd(words[0]).arg(&words[1..]);
        }
        let sent = self.0.get_mut().write_all(&pipeline.get_packed_pipeline());
        sent.expect("it is sent");
        let mut lines = (&mut self.0).split(b'\n');
        assert!(lines.any(|line| line.expect("a reply") == b"executed\r"));
    }
}

fn lines(with_new: bool) -> Vec<&'static str> {
    let all = COMMANDS.lines().filter(|line| !line.starts_with('#'));
    let all = all.take_while(|line| with_new || *line != "--- new");
    all.filter(|line| *line != "--- new").collect()
}

/// Sends random commands to `server` under MONITOR. With `expiring`, some keys expire between them.
fn random_log(server: &Server, seed: u64, lines: &[&str], expiring: bool) -> Log {
    let (mut draws, mut client) = (Draws(seed), Client::of(server));
    let rare = [
        "SELECT 0",
        "SELECT 0",
        "SELECT 2",
        "SELECT 2",
        "SWAPDB 0 2",
        "FLUSHDB",
        "FLUSHALL ASYNC",
    ];
    Log::record(server, || {
        for round in 0..DRAWN / 35 {
            let drawn = (0..35).map(|_| {
                let line = lines[draws.below(lines.len())];
                draws.commands(line)
            });
            client.send(
                drawn
                    .flatten()
                    .chain([rare[(seed as usize + 3 * round) % 7].to_owned()]),
            );
            if expiring {
                // The test cannot move a real server's clock, so it sends nothing more until these keys have expired.
                client.send(draws.commands(
                    "PEXPIRE $k 2 NX; PEXPIRE $k 2 XX; PEXPIRE $k 2 LT; SET brief 1 PX 2",
                ));
                thread::sleep(Duration::from_millis(6));
                client.send(["GET brief".to_owned()]);
            }
        }
    })
}

#[test]
fn a_run_and_a_simulation_count_the_lookups_of_redis() {
    for seed in 1..=3 {
        let Some(server) = Server::start(Kind::Redis, &[]) else {
            return;
        };
        let log = random_log(&server, seed, &lines(false), true);
        let (hits, misses) = counted_by(&server);
        assert!(hits > 200 && misses > 200, "{hits} hits, {misses} misses");
        log.must_count((hits, misses), "--on-miss nothing");
    }
}

#[test]
fn a_run_and_a_simulation_write_the_same_keys_after_misses() {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    // Reads of any key would create keys of the wrong type, and no reply says at which of several keys a command has then failed.
    let reads_any_key = ["GET $k", "MGET $s $k", "HGET $k", "HLEN $k"];
    let mut lines = lines(false);
    lines.retain(|line| !reads_any_key.iter().any(|read| line.contains(read)));
    let log = random_log(&server, 1, &lines, true);
    let filled = log.reads("run", "--on-miss set");
    assert!(filled.0 > counted_by(&server).0);
    assert_eq!(log.reads("simulate", "--on-miss set --capacity 1M"), filled);
}

/// The server already has keys with the names in the log, which no command of the replay may touch.
#[test]
fn a_run_on_a_real_server_counts_its_lookups_and_spares_other_keys() {
    let servers = [
        Server::start(Kind::Redis, &[]),
        Server::start_redis8(),
        Server::start(Kind::Valkey, &[]),
    ];
    for (seed, server) in (4..).zip(servers.into_iter().flatten()) {
        let log = random_log(&server, seed, &lines(true), false);
        let truth = counted_by(&server);
        let foreign = [
            "FLUSHALL",
            "SELECT 2",
            "SET h1 theirs",
            "SELECT 0",
            "MSET s1 theirs db2:s1 theirs",
        ];
        Client::of(&server).send(foreign.map(str::to_owned));
        let options = format!(
            "--target {} --on-miss nothing --speed as_fast_as_possible --clients 8",
            server.url()
        );
        assert_eq!(log.reads("run", &options), truth, "seed {seed}");
        let kept = redis::pipe()
            .cmd("DBSIZE")
            .mget(&["s1", "db2:s1"])
            .cmd("SELECT")
            .arg(2)
            .ignore()
            .get("h1")
            .query::<(u64, Vec<String>, String)>(&mut server.connect());
        let theirs = "theirs".to_owned();
        assert_eq!(kept, Ok((2, vec![theirs.clone(); 2], theirs)));
    }
}

/// Reads go through all keys in turn, so that the hit ratio depends on how many keys fit, and hardly on which ones are evicted.
#[test]
fn with_a_memory_limit_hit_ratios_are_within_one_point_of_redis() {
    const KEYS: usize = 3000;
    let limit = [
        "--maxmemory",
        "32mb",
        "--maxmemory-policy",
        "volatile-random",
    ];
    let Some(server) = Server::start(Kind::Redis, &limit) else {
        return;
    };
    let version = redis::cmd("INFO")
        .arg("server")
        .query::<String>(&mut server.connect());
    if !version.expect("INFO").contains("redis_version:7.0.") {
        return println!("SKIPPED: hit ratio with a limit: redis-server is not Redis 7.0");
    }
    let (mut draws, mut client, mut text) = (Draws(7), Client::of(&server), String::new());
    // Copies of these keys fill the memory, so that the log stays small.
    let value = "v".repeat(6000);
    let originals = [
        "SET 0 ###",
        "HSET 1 a # b # c #",
        "RPUSH 2 # # #",
        "SADD 3 1# 2# 3#",
        "ZADD 4 1 1# 2 2# 3 3#",
    ];
    let mut commands = originals.map(|form| form.replace('#', &value)).to_vec();
    for round in 0..600 {
        for _ in 0..8 {
            let key = draws.below(KEYS);
            let read = [
                "STRLEN $",
                "HMGET $ y z",
                "LINDEX $ 9",
                "SISMEMBER $ z",
                "ZCARD $",
            ][key % 5];
            let forms = [read, &format!("COPY {} $ REPLACE", key % 5), "EXPIRE $ 900"];
            commands.extend(forms.map(|form| form.replace('$', &format!("k{key}"))));
        }
        let keys = (0..50).map(|place| format!(" k{}", (round * 50 + place) % KEYS));
        commands.push(format!("EXISTS{}", keys.collect::<String>()));
        for command in &commands {
            text += &format!(
                "1.5 [0 127.0.0.1:1] \"{}\"\n",
                command.replace(' ', "\" \"")
            );
        }
        client.send(commands.drain(..));
    }
    assert!(server.info("evicted_keys") > 500);
    let ratio = |(hits, misses)| hits as f64 / (hits + misses) as f64;
    let (log, truth) = (Log::of(&text), ratio(counted_by(&server)));
    let options = "--capacity 32mb --policy volatile-random --on-miss nothing";
    for (subcommand, server) in [
        (
            "run",
            "--memory-like redis-7.0 --set phases.replay.pipeline=8",
        ),
        ("simulate", "--server redis-7.0"),
    ] {
        let measured = ratio(log.reads(subcommand, &format!("{options} {server}")));
        assert!(
            (measured - truth).abs() < 0.01,
            "{subcommand}: {measured} instead of {truth}"
        );
    }
}

/// The trace says which reads have found a key, and how large it was, so the replay starts with exactly those keys.
#[test]
fn a_trace_of_record_is_counted_as_by_a_server_that_already_had_keys() {
    let (Some(cli), Some(server)) = (
        program_or_skip("redis-cli", "record"),
        Server::start(Kind::Redis, &[]),
    ) else {
        return;
    };
    let old = format!("SET page {0}, HSET user a {0}", "v".repeat(5000));
    Client::of(&server).send(old.split(", ").map(str::to_owned));
    let reads = "GET page\nGET none\nHMGET user a b\nHGETALL none\nEVALSHA abc 0\n".repeat(3);
    let log = Log::of("");
    fs::write(log.0.folder().join("reads"), reads).expect("room");
    let mut record = log.0.command(&format!(
        "record --to {} --out recorded.trace -- sh -c",
        server.url()
    ));
    let client = format!("{} -u \"$REDIS_URL\" < reads", cli.display());
    Ending::of(record.arg(client)).must_be(0, &[]);
    let folder = log.0.folder();
    fs::rename(folder.join("recorded.trace"), folder.join("traffic.log")).expect("a trace");
    log.must_count(counted_by(&server), "");
    let phase = log.phase("run", "--capacity 9mb");
    assert_eq!(phase.operations_by_kind.get("set"), None);
    assert_eq!(phase.missing_fields, 3);
    let recording = log.0.recording();
    assert!(
        !recording
            .warning_sentences()
            .concat()
            .contains("sizes of values")
    );
    let samples = &recording.variants[0].repetitions[0].samples;
    assert!(samples.last().expect("a sample").used_memory_bytes > 10_000);
}

/// A command that is added to the table must be compared with the servers.
#[test]
fn the_random_logs_have_the_commands_of_the_table() {
    let name = |command: &str| command.split(' ').next().map(str::to_lowercase);
    let commands = lines(true).into_iter().flat_map(|line| line.split("; "));
    let drawn: BTreeSet<String> = commands.filter_map(name).collect();
    let uses_keys = |columns: &Vec<&str>| {
        columns.len() > 3
            && (columns[2].starts_with("write") || columns[2].starts_with("readonly"))
            && !columns[2].contains("scripting")
    };
    let rows = TABLE.lines().filter_map(|row| row.split(" ; ").next());
    let rows = rows.map(|row| row.split(' ').collect()).filter(uses_keys);
    let names = rows.filter_map(|columns| columns[0].split('|').next());
    // Arrays and vector sets exist only in Redis 8.
    let missing = names
        .filter(|name| !drawn.contains(*name) && !name.starts_with("ar") && !name.starts_with('v'));
    let not_compared = [
        "clusterscan",
        "hgetex",
        "increx",
        "migrate",
        "restore",
        "restore-asking",
        "xcfgset",
        "xidmprecord",
        "xnack",
    ];
    assert_eq!(missing.collect::<Vec<_>>(), not_compared);
}
