//! Compares the emulated client libraries with the real ones: what do the callers of redis-py and ioredis notice when a master dies, and
//! when a reply gets lost?
//!
//! `client_libraries.py` and `client_libraries.cjs` call the real libraries. The load generator sends the same requests with
//! `client: redis-py-8.2` and `client: ioredis-6`.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use cachebench_loadgen::StopFlag;
use cachebench_runner::{NoObserver, run};
use cachebench_workload as workload;
use embedded_server::cluster::slot;
use embedded_server::embed::cluster::{ClusterOptions, EmbeddedCluster};
use serde::Deserialize;
use tempfile::TempDir;

use super::lose_replies::{KEY, lose_replies};
use crate::common::program_or_skip;

/// Number of failovers. In each of them, every library has one caller.
const REPETITIONS: usize = 3;
/// Number of calls for which the test waits before and after a failover.
const CALLS: u64 = 3;
/// The rate of the real callers. A busy machine must keep up with it, or else their delays would grow without any failure.
const LOAD: &str = "rate: 4/s, for: 10m";
/// Time limit for these calls, and for creating a cluster. It is only reached if a client or a node does not work.
const LIMIT: Duration = Duration::from_secs(60);

/// A process that calls a real library. It is stopped when this value is dropped.
struct Caller(Child);

impl Drop for Caller {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Caller {
    /// Ends the calls, and returns what the caller has noticed.
    fn end(mut self) -> Noticed {
        drop(self.0.stdin.take());
        let output = self.0.stdout.take().expect("its output");
        let text = io::read_to_string(output).expect("its output");
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"))
    }
}

/// A library that is installed here.
struct Library {
    /// Its name in workload files.
    name: &'static str,
    interpreter: PathBuf,
    program: &'static str,
}

/// What one caller has noticed, with times in seconds.
#[derive(Debug, Clone, Copy, Deserialize)]
struct Noticed {
    errors: u64,
    /// Number of increments that the server executed without acknowledging them.
    duplicates: i64,
    longest_call_s: f64,
    /// The longest time from when a call was due to its end. After a failure, this is the time without successful calls.
    longest_delay_s: f64,
}

fn libraries() -> Vec<Library> {
    let known = [
        ("redis-py-8.2", "python-redis", "client_libraries.py"),
        ("ioredis-6", "node-ioredis", "client_libraries.cjs"),
    ];
    let installed = known
        .into_iter()
        .filter_map(|(name, interpreter, program)| {
            let interpreter = program_or_skip(interpreter, "an emulated client library")?;
            Some(Library {
                name,
                interpreter,
                program,
            })
        });
    installed.collect()
}

impl Library {
    /// The name of the workload that emulates the library. Its keys begin with `cachebench:` and this name.
    fn workload(&self) -> String {
        self.name.replace('.', "-")
    }

    /// Starts a caller that increments `key` of the cluster at `port`.
    fn call(&self, port: u16, key: &str) -> Caller {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/peers");
        let mut command = Command::new(&self.interpreter);
        command
            .arg(folder.join(self.program))
            .args([&port.to_string(), key])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        Caller(command.spawn().expect("the interpreter runs"))
    }
}

/// Increments key number `key` of the cluster at `port` with an emulated library.
fn emulate(library: &Library, port: u16, key: u64, load: &str, stop: &StopFlag) -> Noticed {
    let (name, client, end) = (library.workload(), library.name, key + 1);
    let yaml = format!(
        "
name: {name}
seed: {port}
client: {client}
read_back: true
target: {{ endpoint: {{ url: 'redis://127.0.0.1:{port}', cluster: true }} }}
keys: {{ name: '{{i}}', count: {end} }}
phases: [ mix: {{ keys: {key}..{end}, operations: 'INCR {{key}}', {load} }} ]
"
    );
    let plan = workload::parse(&yaml).unwrap_or_else(|error| panic!("{error}"));
    let recording = run(
        &plan,
        &Default::default(),
        Vec::new(),
        &mut NoObserver,
        stop,
    );
    let recording = recording.expect("a recording");
    let phase = &recording.variants[0].repetitions[0].phases[0];
    let calls = phase.service_time.as_ref().unwrap_or(&phase.latency);
    // After a run that was stopped, the counter is not read.
    let applied = phase.applied.unwrap_or_default();
    Noticed {
        errors: phase.errors.values().sum(),
        duplicates: applied.duplicates.cast_signed() - applied.lost.cast_signed(),
        longest_call_s: calls.max_s,
        longest_delay_s: phase.latency.max_s,
    }
}

fn cluster(
    masters: usize,
    replicas: usize,
    directives: &[(&str, &str)],
) -> (EmbeddedCluster, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let mut options = ClusterOptions::in_folder(folder.path());
    (options.masters, options.replicas, options.patience) = (masters, replicas, LIMIT);
    options.directives = directives
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect();
    (EmbeddedCluster::start(&options).expect("a cluster"), folder)
}

/// Returns the first key `PREFIXNUMBER` of the first of three masters, and its number.
fn key_on_first_master(prefix: &str) -> (String, u64) {
    let keys = (0..).map(|number| (format!("{prefix}{number}"), number));
    let mut there = keys.filter(|(key, _)| slot::of_key(key.as_bytes()) < 5461);
    there.next().expect("a third of all keys")
}

/// Waits until the calls to a node have incremented the key that matches `pattern` several times.
fn wait_for_calls(node: SocketAddr, pattern: &str) {
    let client = redis::Client::open(format!("redis://{node}")).expect("a URL");
    let mut connection = client.get_connection().expect("a connection");
    // There is no count if the key does not exist yet, or if the node is not its master yet.
    let mut count = || {
        let keys: Vec<String> = redis::cmd("KEYS")
            .arg(pattern)
            .query(&mut connection)
            .ok()?;
        redis::cmd("GET")
            .arg(keys.first()?)
            .query::<u64>(&mut connection)
            .ok()
    };
    let (began, mut first) = (Instant::now(), None);
    loop {
        let now = count();
        first = first.or(now);
        if first
            .zip(now)
            .is_some_and(|(first, now)| now >= first + CALLS)
        {
            return;
        }
        assert!(
            began.elapsed() < LIMIT,
            "nobody increments {pattern} at {node}"
        );
        thread::sleep(Duration::from_millis(10));
    }
}

/// Stops the runs when it is dropped, also after a panic. Otherwise a failed test would wait for their end.
struct StopAtEnd<'a>(&'a StopFlag);

impl Drop for StopAtEnd<'_> {
    fn drop(&mut self) {
        self.0.pull();
    }
}

/// Returns the longest time in seconds by which this thread woke too late before `stop` was pulled, because the machine was busy or
/// stood still.
fn longest_pause_s(stop: &StopFlag) -> f64 {
    let (step, mut longest) = (Duration::from_millis(10), Duration::ZERO);
    while !stop.is_stopped() {
        let began = Instant::now();
        thread::sleep(step);
        longest = longest.max(began.elapsed().saturating_sub(step));
    }
    longest.as_secs_f64()
}

/// Kills a master while real and emulated libraries send requests to it, until all of them have found its successor. Returns what the
/// caller of each library has noticed: first of the real one, then of the emulated one. Also returns the longest pause of the machine.
fn failover(libraries: &[Library]) -> (Vec<[Noticed; 2]>, f64) {
    let (mut cluster, _folder) = cluster(3, 1, &[("cluster-node-timeout", "2000")]);
    let nodes = cluster.addresses();
    let (master, replica, port) = (nodes[0], nodes[3], nodes[1].port());
    let real = |library: &Library| key_on_first_master(&format!("real:{}:", library.workload())).0;
    // A run chooses a prefix that leaves each key in the slot of its own name.
    let (_, number) = key_on_first_master("");
    let emulated = |library: &Library| format!("cachebench:{}:*:{number}", library.workload());

    let call = |library: &Library| library.call(port, &real(library));
    let callers: Vec<Caller> = libraries.iter().map(call).collect();
    let stop = StopFlag::new();
    let (results, pause_s): (Vec<Noticed>, f64) = thread::scope(|scope| {
        let running = StopAtEnd(&stop);
        let pause = scope.spawn(|| longest_pause_s(&stop));
        let start = |library| {
            let stop = &stop;
            scope.spawn(move || emulate(library, port, number, LOAD, stop))
        };
        let runs: Vec<_> = libraries.iter().map(start).collect();
        let keys = || {
            libraries
                .iter()
                .flat_map(|library| [real(library), emulated(library)])
        };
        keys().for_each(|key| wait_for_calls(master, &key));
        cluster.kill(0);
        keys().for_each(|key| wait_for_calls(replica, &key));
        drop(running);
        let ended = runs.into_iter().map(|run| run.join().expect("a run"));
        (ended.collect(), pause.join().expect("a pause"))
    });
    let callers = callers.into_iter().map(Caller::end);
    (callers.zip(results).map(Into::into).collect(), pause_s)
}

#[test]
fn emulated_libraries_notice_a_failover_like_real_ones() {
    let libraries = &libraries();
    let failovers: Vec<_> = thread::scope(|scope| {
        let start = |_| scope.spawn(|| failover(libraries));
        let running: Vec<_> = (0..REPETITIONS).map(start).collect();
        let ended = running
            .into_iter()
            .map(|one| one.join().expect("a failover"));
        ended.collect()
    });
    // A pause can delay one of the two callers and not the other, because they do not try again at the same time.
    let pause_s = failovers.iter().map(|one| one.1).fold(0.0, f64::max);
    for (index, library) in libraries.iter().enumerate() {
        let pairs: Vec<[Noticed; 2]> = failovers.iter().map(|one| one.0[index]).collect();
        assert_agreement(library, &pairs, 3.0, |caller| caller.errors as f64);
        // ioredis limits the number of attempts and not their time, which grows with the load of the machine.
        let tolerance = if library.name == "ioredis-6" {
            3.5
        } else {
            1.75
        };
        let of_call = |caller: &Noticed| caller.longest_call_s;
        assert_agreement(library, &pairs, tolerance + pause_s, of_call);
        let of_delay = |caller: &Noticed| caller.longest_delay_s;
        assert_agreement(library, &pairs, 1.75 + pause_s, of_delay);
    }
}

/// Checks that the median difference between a real and an emulated caller is at most `tolerance`. The tolerances are the differences
/// between repetitions with the same real library, whose delays are random.
fn assert_agreement(
    library: &Library,
    pairs: &[[Noticed; 2]],
    tolerance: f64,
    value: fn(&Noticed) -> f64,
) {
    let differences = pairs
        .iter()
        .map(|[real, emulated]| value(emulated) - value(real));
    let mut differences: Vec<f64> = differences.collect();
    differences.sort_by(f64::total_cmp);
    let median = differences[differences.len() / 2];
    assert!(
        median.abs() <= tolerance,
        "{}: emulated - real = {differences:?} in {pairs:#?}",
        library.name
    );
}

/// The server executes an increment, but its reply does not arrive, either once or always. How often do the libraries send it again?
#[test]
fn emulated_libraries_repeat_increments_like_real_ones() {
    let libraries = libraries();
    thread::scope(|scope| {
        for library in &libraries {
            scope.spawn(|| assert_same_duplicates(library, 1, "first"));
            scope.spawn(|| assert_same_duplicates(library, usize::MAX, "all"));
        }
    });
}

fn assert_same_duplicates(library: &Library, count: usize, lost_replies: &str) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let proxy = listener.local_addr().expect("its port").port();
    // The clients connect to the port that the node announces.
    let directives = [
        ("cluster-announce-ip", "127.0.0.1"),
        ("cluster-announce-port", &proxy.to_string()),
    ];
    let (node, _folder) = cluster(1, 0, &directives);
    lose_replies(listener, node.addresses()[0], count);
    let real = library.call(proxy, KEY).end();
    let load = format!("count: 1, lost_replies: {lost_replies}");
    let emulated = emulate(library, proxy, 0, &load, &StopFlag::new());
    assert_eq!(
        (real.errors, real.duplicates),
        (emulated.errors, emulated.duplicates),
        "{}, lost replies: {lost_replies}",
        library.name
    );
}
