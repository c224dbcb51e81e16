//! Tests runs in several parts: four processes must measure the same as one, and a part that is missing or dies must be
//! named.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use cachebench_model::recording::records::{
    FanOutRecord, Outcome, PhaseRecord, Recording, Repetition,
};
use cachebench_stored::read;

use crate::common::wait::Deadline;
use crate::common::wait_while_running;
use crate::common::{Kind, Server, free_port};
use crate::{assert_closed, phases};

/// Half of the keys exist when the reads begin, and the others are written meanwhile.
const MIX: &str = "
name: parts
seed: 7
threads: 4
keys: { count: 4000 }
values: { fixed: 100b }
phases:
  - save: { keys: 0..2000, clients: 6 }
  - mix: { clients: 6, count: 20000, operations: { get: 90%, set: 10% }, keys: { zipfian: { exponent: 0.7 } } }
  - read: { clients: 2, rate: 2k/s, count: 1000 }
  - pause: 100ms
survival: { groups: { all: 0..4000 } }
read_back: true
";

/// For tests of how parts meet, in which the requests do not matter.
const SHORT: &str = "
name: parts
keys: { count: 200 }
phases:
  - save: { keys: 0..100, clients: 6 }
  - mix: { clients: 6, count: 500, operations: { get: 90%, set: 10% }, keys: uniform }
  - pause: 100ms
survival: { groups: { all: 0..200 } }
read_back: true
";

/// Two servers: the measured one, and the one at which the parts meet.
struct Servers {
    target: Server,
    meeting: Server,
}

impl Servers {
    fn start() -> Option<Self> {
        Some(Self {
            target: Server::start(Kind::Cachebench, &[])?,
            meeting: Server::start(Kind::Cachebench, &[])?,
        })
    }

    /// Starts `cachebench run` in `folder`, with the results in `out`.
    fn run(&self, folder: &Path, arguments: &[&str]) -> Child {
        run(&self.target.url(), folder, arguments)
    }

    fn part(&self, folder: &Path, part: &str, further: &[&str]) -> Child {
        let meet = self.meeting.url();
        let arguments = [&["--part", part, "--meet", &meet], further].concat();
        self.run(folder, &arguments)
    }

    /// Waits until the measured server has `count` keys, while `part` is running.
    fn wait_for_keys(&self, count: u64, part: &mut Child) {
        let mut connection = self.target.connect();
        let mut keys = || -> u64 {
            let size = redis::cmd("DBSIZE").query(&mut connection);
            size.expect("DBSIZE")
        };
        wait_while_running(part, "the keys arrive", || keys() >= count);
    }
}

/// Starts `cachebench run` on `target` in `folder`, with the results in `out`.
fn run(target: &str, folder: &Path, arguments: &[&str]) -> Child {
    crate::common::verbose_cachebench()
        .args(["run", "w.yaml", "--out", "out", "--target", target])
        .args(arguments)
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("cachebench runs")
}

fn folder(yaml: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    std::fs::write(folder.path().join("w.yaml"), yaml).expect("a workload");
    folder
}

fn end(child: Child) -> Output {
    child.wait_with_output().expect("its output")
}

fn error_of(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn recording(folder: &Path) -> Recording {
    read::read(&folder.join("out")).expect("a recording")
}

fn repetition(recording: &Recording) -> &Repetition {
    &recording.variants[0].repetitions[0]
}

fn hit_ratio(phase: &PhaseRecord) -> f64 {
    phase.hits as f64 / (phase.hits + phase.misses) as f64
}

/// Runs a workload in one process, and then in four parts.
fn alone_and_in_four_parts(servers: &Servers, workload: &str) -> [Recording; 2] {
    let (one, four) = (folder(workload), folder(workload));
    let alone = end(servers.run(one.path(), &[]));
    assert!(alone.status.success(), "{}", error_of(&alone));
    let parts = ["1/4", "2/4", "3/4", "4/4"].map(|part| servers.part(four.path(), part, &[]));
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
    [one, four].map(|folder| recording(folder.path()))
}

#[test]
fn four_parts_send_the_same_requests_as_one() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let [one, four] = alone_and_in_four_parts(&servers, MIX);
    assert_eq!(four.outcome, Outcome::Complete);
    assert_eq!((one.parts.len(), four.parts.len()), (0, 4));
    for (alone, together) in phases(&one).iter().zip(phases(&four)) {
        assert_closed(together);
        assert_eq!(alone.operations_by_kind, together.operations_by_kind);
        assert_eq!(
            alone.drawn.as_ref().map(|drawn| drawn.census),
            together.drawn.as_ref().map(|drawn| drawn.census)
        );
        assert_eq!(together.client_threads, alone.client_threads);
    }
    // Two parts have no clients in the phase before the pause.
    let [read, pause] = [2, 3].map(|phase| &phases(&four)[phase]);
    assert!(pause.started_s > read.started_s + read.elapsed_s);
    // Which reads precede the write of their key depends on the speed of each part. After all writes, the same reads are hits.
    let [during, after] =
        [1, 2].map(|phase| hit_ratio(&phases(&one)[phase]) - hit_ratio(&phases(&four)[phase]));
    assert!(during.abs() < 0.03, "{during}");
    assert!(after.abs() < 1e-9, "{after}");
    let [alone, together] =
        [&one, &four].map(|one| repetition(one).survival.as_ref().expect("survival"));
    // The texts are long, so a failure does not print them.
    assert!(alone.written_bits == together.written_bits);
    assert!(alone.present_bits == together.present_bits);
    let read_back = repetition(&four)
        .read_back
        .as_ref()
        .expect("a check of all writes");
    assert_eq!((read_back.lost, read_back.keys), (0, together.written));
    let in_timeline = repetition(&four)
        .timeline
        .iter()
        .map(|interval| interval.operations);
    assert_eq!(
        in_timeline.sum::<u64>(),
        phases(&four)
            .iter()
            .map(|phase| phase.operations)
            .sum::<u64>()
    );
    let left: u64 = redis::cmd("DBSIZE")
        .query(&mut servers.target.connect())
        .expect("DBSIZE");
    assert_eq!(left, 0, "part 1 deletes the keys of all parts");
}

#[test]
fn a_missing_part_ends_all_others_with_the_same_message() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(SHORT);
    // Both parts must have started by then.
    let waits = ["--quiet", "--wait", "8s"];
    let parts = ["1/3", "3/3"].map(|part| servers.part(folder.path(), part, &waits));
    let [first, last] = parts.map(|part| {
        let output = end(part);
        assert_eq!(output.status.code(), Some(1));
        error_of(&output)
    });
    assert_eq!(first, last);
    assert!(first.contains("part 2 of 3 has not come"), "{first}");
    assert!(!folder.path().join("out").exists(), "nothing was measured");
}

#[test]
fn the_parts_can_meet_at_once_after_a_failed_start() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(SHORT);
    let alone = end(servers.part(folder.path(), "1/2", &["--quiet", "--wait", "1s"]));
    let error = error_of(&alone);
    assert!(error.contains("part 2 of 2 has not come"), "{error}");
    let parts = ["2/2", "1/2"].map(|part| servers.part(folder.path(), part, &[]));
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
}

/// The meeting server still knows the killed parts for ten seconds, which do not count as waiting.
#[test]
fn the_parts_can_meet_again_after_they_were_killed() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(MIX);
    let mut killed = ["1/2", "2/2"].map(|part| servers.part(folder.path(), part, &[]));
    servers.wait_for_keys(1, &mut killed[0]);
    for mut part in killed {
        part.kill().expect("it can be killed");
        end(part);
    }
    let mut meeting = servers.meeting.connect();
    let found = redis::cmd("KEYS").arg("*").query(&mut meeting);
    let found: Vec<String> = found.expect("the keys of the killed run");
    assert!(found.iter().any(|key| key.ends_with(":steps")));
    for key in found {
        let left_s = redis::cmd("TTL").arg(&key).query::<i64>(&mut meeting);
        assert_ne!(left_s.expect("TTL"), -1, "{key} expires");
    }
    let parts = ["2/2", "1/2"].map(|part| servers.part(folder.path(), part, &["--wait", "6s"]));
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
}

#[test]
fn part_1_can_be_interrupted_while_it_waits() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(SHORT);
    let mut first = servers.part(folder.path(), "1/2", &["--quiet"]);
    let mut meeting = servers.meeting.connect();
    // Part 1 gives its second sign of life half a second after the first, while it waits.
    let mut beats = BTreeSet::new();
    let deadline = Deadline::start();
    while beats.len() < 2 {
        deadline.check("two signs of life");
        let found = redis::cmd("KEYS").arg("*:beats").query(&mut meeting);
        let found: Vec<String> = found.expect("the keys of the run");
        for key in found {
            let beat = redis::cmd("HGET").arg(key).arg(0).query(&mut meeting);
            let beat: String = beat.expect("a sign of life");
            beats.insert(beat);
        }
        let state = first.try_wait().expect("its state");
        assert!(state.is_none(), "it is waiting");
        std::thread::yield_now();
    }
    let sent = Command::new("kill")
        .args(["-INT", &first.id().to_string()])
        .status();
    assert!(sent.expect("kill runs").success());
    assert_eq!(end(first).status.code(), Some(130));
}

#[test]
fn a_killed_part_is_named_and_the_results_of_the_others_are_kept() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: killed
keys: { count: 1010 }
values: { fixed: 100b }
phases:
  - save: { keys: 0..1000, clients: 3 }
  - mix: { operations: incr, keys: 1000..1010, clients: 3, for: 3s, rate: 300/s }
read_back: true
",
    );
    let [first, second, mut third] =
        ["1/3", "2/3", "3/3"].map(|part| servers.part(folder.path(), part, &[]));
    // The load has begun when all keys are there.
    servers.wait_for_keys(1000, &mut third);
    third.kill().expect("it can be killed");
    let _ = end(third);
    let first = end(first);
    assert_eq!(first.status.code(), Some(1));
    let error = error_of(&first);
    assert!(
        error.contains("part 3 of 3 (process ") && error.contains("was last heard"),
        "{error}"
    );
    assert!(end(second).status.success());
    let recording = recording(folder.path());
    assert!(matches!(&recording.outcome, Outcome::Failed(why) if why.contains("part 3 of 3")));
    let lost: Vec<_> = recording.parts.iter().map(|part| part.is_lost).collect();
    assert_eq!(lost, [false, false, true]);
    // The others send 600 requests, but some replies may come too late on a busy machine.
    assert!(
        phases(&recording)[1].operations > 400,
        "the other parts went on"
    );
    let applied = phases(&recording)[1].applied;
    assert_eq!(applied, None, "the increments of part 3 are unknown");
}

/// Both parts increment the same counters. Another client increments one of them 3 times, which looks like requests that were sent again.
#[test]
fn counters_are_compared_with_the_increments_of_all_parts() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: counted
threads: 2
keys: { name: \"counter:{i}\", count: 10 }
phases:
  - mix: { operations: incr, keys: uniform, clients: 4, count: 800, rate: 400/s }
read_back: true
",
    );
    let mut parts = ["1/2", "2/2"].map(|part| servers.part(folder.path(), part, &[]));
    let mut target = servers.target.connect();
    let counter = loop {
        let found = redis::cmd("KEYS").arg("*counter:0").query(&mut target);
        let found: Vec<String> = found.expect("the counter");
        if let Some(counter) = found.into_iter().next() {
            break counter;
        }
        let state = parts[0].try_wait().expect("its state");
        assert!(state.is_none(), "it is running");
        std::thread::yield_now();
    };
    let added = redis::cmd("INCRBY").arg(counter).arg(3).query(&mut target);
    let _: u64 = added.expect("INCRBY");
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
    let recording = recording(folder.path());
    let mix = &phases(&recording)[0];
    let applied = mix.applied.expect("counters were read");
    assert_eq!((applied.keys, applied.lost, applied.duplicates), (10, 0, 3));
    assert_eq!(applied.acknowledged, mix.operations);
}

/// The second phase has fewer publishers and subscribers than parts.
const PUBLISHED: &str = "
name: published
seed: 7
threads: 4
keys: { count: 1 }
phases:
  - fan_out: { name: channels, channels: 5, subscribers: 42, count: 4k, clients: 6, pipeline: 4 }
  - fan_out: { name: few, channels: 3, subscribers: 3, count: 300, rate: 1k/s }
  - fan_out: { name: patterns, channels: 5, subscribers: 6, subscribe: pattern, count: 2k, clients: 4 }
expect: [ channels.lost == 0, patterns.delivered == 12k ]
";

#[test]
fn messages_of_all_parts_come_to_the_subscribers_of_all_parts() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let [one, four] = alone_and_in_four_parts(&servers, PUBLISHED);
    for (alone, together) in phases(&one).iter().zip(phases(&four)) {
        assert_closed(together);
        let [alone, together] =
            [alone, together].map(|phase| phase.fan_out.as_ref().expect("messages"));
        let counts = |all: &FanOutRecord| (all.published, all.expected, all.reached, all.delivered);
        assert_eq!(counts(alone), counts(together));
        assert_eq!(together.delivered, together.expected);
        assert_eq!(together.delivery.count, together.delivered);
        assert_eq!((together.out_of_order, together.foreign), (0, 0));
        assert!(!together.is_partial);
        assert!(together.clock_error_s.is_some() && alone.clock_error_s.is_none());
    }
}

#[test]
fn deliveries_of_a_killed_part_are_not_called_lost() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: cut
keys: { count: 1 }
phases:
  - fan_out: { name: whole, subscribers: 6, count: 300, clients: 3 }
  - fan_out: { name: cut, subscribers: 6, for: 3s, rate: 300/s, clients: 3 }
expect: [ whole.lost == 0, cut.lost == 0 ]
",
    );
    let mut connection = servers.target.connect();
    let mut messages = connection.as_pubsub();
    messages.psubscribe("*").expect("a subscription");
    let parts = ["1/3", "2/3", "3/3"].map(|part| servers.part(folder.path(), part, &[]));
    // The first message after those of the first phase belongs to the second one.
    for _ in 0..=300 {
        messages.get_message().expect("a message");
    }
    let [first, second, mut third] = parts;
    third.kill().expect("it can be killed");
    let _ = end(third);
    let first = end(first);
    assert_eq!(first.status.code(), Some(1));
    assert!(
        error_of(&first).contains("part 3 of 3 (process "),
        "{}",
        error_of(&first)
    );
    assert!(end(second).status.success());
    let recording = recording(folder.path());
    let deliveries = phases(&recording)
        .iter()
        .map(|phase| phase.fan_out.as_ref());
    let deliveries: Vec<_> = deliveries.map(|one| one.expect("messages")).collect();
    assert_eq!((deliveries[0].delivered, deliveries[0].lost), (1800, 0));
    assert!(!deliveries[0].is_partial && deliveries[1].is_partial);
    assert_eq!(deliveries[1].lost, 0);
    assert!(deliveries[1].published > 400, "the other parts went on");
    let problems = cachebench_verdicts::problems::diagnose(&recording);
    assert!(problems.iter().any(|problem| {
        problem
            .to_string()
            .contains("unknown whether all deliveries arrived")
    }));
    let held: Vec<_> = recording.expectations.iter().map(|one| one.held).collect();
    assert_eq!(
        held,
        [true, false],
        "nobody knows whether messages were lost"
    );
}

/// The other part has subscribed and waits for part 1, which fails.
#[test]
fn a_failure_of_part_1_ends_the_others() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: refused
keys: { count: 100 }
phases: [ save: {}, fan_out: { subscribers: 2, count: 10 }, read: { count: 10 } ]
",
    );
    let rules = "ACL SETUSER deaf on nopass ~* &* +@all -subscribe";
    let mut words = rules.split(' ');
    redis::cmd(words.next().expect("a command"))
        .arg(words.collect::<Vec<_>>())
        .exec(&mut servers.target.connect())
        .expect("ACL SETUSER");
    let deaf = servers.target.url().replace("//", "//deaf:any@");
    let meet = servers.meeting.url();
    let first = run(&deaf, folder.path(), &["--part", "1/2", "--meet", &meet]);
    let second = end(servers.part(folder.path(), "2/2", &[]));
    let first = end(first);
    assert_eq!(first.status.code(), Some(1));
    assert!(error_of(&first).contains("NOPERM"), "{}", error_of(&first));
    assert!(second.status.success(), "{}", error_of(&second));
    let recording = recording(folder.path());
    assert!(matches!(&recording.outcome, Outcome::Failed(why) if why.contains("NOPERM")));
    assert_eq!(phases(&recording)[0].operations, 100);
}

#[test]
fn a_lost_part_that_wakes_up_ends_alone() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: woken
keys: { count: 1000 }
phases:
  - save: { clients: 2 }
  - read: { clients: 2, for: 1s, rate: 300/s }
  - mix: { clients: 2, for: 2s, rate: 300/s, operations: { get: 90%, set: 10% } }
",
    );
    let [mut first, mut second] = ["1/2", "2/2"].map(|part| servers.part(folder.path(), part, &[]));
    let mut target = servers.target.connect();
    let mut meeting = servers.meeting.connect();
    let keys = |connection: &mut redis::Connection| {
        let keys = redis::cmd("DBSIZE").query::<u64>(connection);
        keys.expect("DBSIZE")
    };
    wait_while_running(&mut second, "the keys arrive", || keys(&mut target) >= 1000);
    let signal = |name: &str| {
        let sent = Command::new("kill")
            .args([name, &second.id().to_string()])
            .status();
        assert!(sent.expect("kill runs").success());
    };
    signal("-STOP");
    wait_while_running(&mut first, "part 2 counts as lost", || {
        has_verdict(&mut meeting, "lost:1")
    });
    signal("-CONT");
    let woken = error_of(&end(second));
    assert!(woken.contains("continues without it"), "{woken}");
    let error = error_of(&end(first));
    assert!(error.contains("part 2 of 2 (process "), "{error}");
    let recording = recording(folder.path());
    let names: Vec<_> = phases(&recording).iter().map(|phase| &phase.name).collect();
    assert_eq!(names, ["save", "read", "mix"]);
}

/// Whether part 1 has told the others its decision `field` at the `meeting` server, such as a common start or a lost part.
fn has_verdict(meeting: &mut redis::Connection, field: &str) -> bool {
    let found = redis::cmd("KEYS").arg("*:verdicts").query(meeting);
    let found: Vec<String> = found.expect("the keys of the run");
    found.iter().any(|key| {
        let mut known = redis::cmd("HEXISTS");
        known.arg(key).arg(field);
        known.query::<bool>(meeting).expect("HEXISTS")
    })
}

#[test]
fn a_part_that_cannot_reach_the_target_is_named() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(SHORT);
    let first = servers.part(folder.path(), "1/2", &["--quiet"]);
    let nowhere = format!("redis://127.0.0.1:{}", free_port());
    let meet = servers.meeting.url();
    let arguments = ["--quiet", "--part", "2/2", "--meet", &meet];
    let second = end(run(&nowhere, folder.path(), &arguments));
    assert!(error_of(&second).contains(&nowhere["redis://".len()..]));
    let first = error_of(&end(first));
    assert!(first.contains("part 2 of 2 (process "), "{first}");
}

#[test]
fn parts_do_not_meet_where_their_keys_could_be_evicted() {
    let Some(target) = Server::start(Kind::Cachebench, &[]) else {
        return;
    };
    let evicting = ["--maxmemory", "10mb", "--maxmemory-policy", "allkeys-lru"];
    let Some(meeting) = Server::start(Kind::Cachebench, &evicting) else {
        return;
    };
    let servers = Servers { target, meeting };
    let folder = folder(SHORT);
    for (server, why) in [
        (&servers.target, "which is the server that they measure"),
        (&servers.meeting, "maxmemory-policy noeviction"),
    ] {
        let meet = server.url();
        let refused = end(servers.run(folder.path(), &["--part", "1/2", "--meet", &meet]));
        assert_eq!(refused.status.code(), Some(1));
        let error = error_of(&refused);
        assert!(error.contains(why), "{error}");
    }
}

/// Part 1 has the first repetition of both parts, and only its own share of the second one.
#[test]
fn a_repetition_without_the_other_parts_is_left_out() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(
        "
name: repeated
repeat: 2
keys: { count: 100 }
phases: [ read: { clients: 2, for: 1s, rate: 200/s } ]
",
    );
    let mut parts = ["1/2", "2/2"].map(|part| servers.part(folder.path(), part, &[]));
    let mut meeting = servers.meeting.connect();
    // This is the start of the first phase in the second repetition.
    wait_while_running(&mut parts[0], "the second repetition", || {
        has_verdict(&mut meeting, "2000001")
    });
    redis::cmd("ACL")
        .arg("SETUSER")
        .arg("default")
        .arg("-@all")
        .exec(&mut meeting)
        .expect("ACL SETUSER");
    let [first, second] = parts.map(end);
    assert_eq!(
        (first.status.code(), second.status.code()),
        (Some(1), Some(1))
    );
    let whole = recording(folder.path());
    assert_eq!(
        (whole.parts.len(), whole.variants[0].repetitions.len()),
        (2, 1)
    );
    let sentences = whole.warning_sentences();
    let mut warnings = sentences.iter();
    assert!(warnings.any(|one| one.contains("repetition 2 is left out")));
    let own = read::read(&folder.path().join("out-part-2-of-2")).expect("a recording");
    assert_eq!((own.parts.len(), own.variants[0].repetitions.len()), (1, 2));
    let told = error_of(&second);
    assert!(told.contains("If part 1 still runs"), "{told}");
}

#[test]
fn parts_that_measure_different_servers_are_named() {
    let (Some(servers), Some(others)) = (Servers::start(), Servers::start()) else {
        return;
    };
    let folder = folder(SHORT);
    let meet = servers.meeting.url();
    let parts = [("1/2", &servers), ("2/2", &others)]
        .map(|(part, of)| of.run(folder.path(), &["--part", part, "--meet", &meet]));
    for output in parts.map(end) {
        assert_eq!(output.status.code(), Some(1));
        let error = error_of(&output);
        assert!(error.contains("part 1 of 2") && error.contains("part 2 of 2"));
        assert!(error.contains(&servers.target.url()) && error.contains(&others.target.url()));
    }
    assert!(!folder.path().join("out").exists(), "nothing was measured");
}

#[test]
fn parts_may_have_their_traces_in_different_folders() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folders = ["1/2", "2/2"].map(|part| {
        let folder = folder("");
        let trace = folder.path().join("trace.txt");
        std::fs::write(&trace, "a\nb\nc\nd\n").expect("a trace");
        let replay = format!("{{ file: {}, format: ids }}", trace.display());
        let yaml = format!("name: trace\nphases: [ replay: {replay} ]");
        std::fs::write(folder.path().join("w.yaml"), yaml).expect("a workload");
        (part, folder)
    });
    let parts = folders
        .each_ref()
        .map(|(part, folder)| servers.part(folder.path(), part, &["--quiet"]));
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
}

#[test]
fn part_1_starts_the_meeting_server_if_there_is_none() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folder = folder(SHORT);
    let meet = format!("redis://127.0.0.1:{}", free_port());
    let parts = ["2/2", "1/2"].map(|part| {
        let arguments = ["--quiet", "--part", part, "--meet", &meet];
        servers.run(folder.path(), &arguments)
    });
    for output in parts.map(end) {
        assert!(output.status.success(), "{}", error_of(&output));
    }
    assert_eq!(recording(folder.path()).parts.len(), 2);
}

#[test]
fn recordings_are_merged_by_hand() {
    let Some(servers) = Servers::start() else {
        return;
    };
    let folders = [folder(SHORT), folder(SHORT)];
    for folder in &folders {
        assert!(
            end(servers.run(folder.path(), &["--quiet"]))
                .status
                .success()
        );
    }
    let [one, other] = [&folders[0], &folders[1]].map(|folder| folder.path().join("out"));
    let merge = |recordings: &[&Path]| {
        crate::common::verbose_cachebench()
            .args(["merge", "--out", "sum"])
            .args(recordings)
            .current_dir(folders[0].path())
            .output()
            .expect("cachebench runs")
    };
    let merged = merge(&[&one, &other]);
    assert!(merged.status.success(), "{}", error_of(&merged));
    let sum = read::read(&folders[0].path().join("sum")).expect("a recording");
    let [one_read, other_read] = [&one, &other].map(|path| read::read(path).expect("a recording"));
    for ((sum, one), other) in phases(&sum)
        .iter()
        .zip(phases(&one_read))
        .zip(phases(&other_read))
    {
        assert_closed(sum);
        assert_eq!(sum.operations, one.operations + other.operations);
        assert!(sum.latency.max_s >= one.latency.max_s.max(other.latency.max_s));
    }
    let is_warned = |text: &str| {
        sum.warning_sentences()
            .iter()
            .any(|warning| warning.contains(text))
    };
    assert!(is_warned("ran at the same time for only 0"));
    assert!(!is_warned("different servers"));
    for repeated in [&one, &folders[0].path().join("sum")] {
        let twice = merge(&[&one, repeated]);
        assert_eq!(twice.status.code(), Some(2));
        let error = error_of(&twice);
        assert!(error.contains("counted twice"), "{error}");
    }
}
