//! Tests runs on clusters: redirections, slot migration and failover.

use cachebench_model::plan::Experiment;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::{Access, StopFlag, StoredValue, read_back, run_for_each_key};
use cachebench_model::plan::{Address, Endpoint, Operation, Target};
use cachebench_model::recording::records::{EventRecord, Outcome};
use cachebench_runner::Event;
use cachebench_traffic::phase::encode::Encoder;
use cachebench_workload as workload;
use cachebench_workload::{Changes, load};
use embedded_server::cluster::{Cluster, slot};
use embedded_server::embed::cluster::{ClusterOptions, EmbeddedCluster, NodeView};
use tempfile::TempDir;

use crate::common::{Kind, Server, free_port, program_or_skip};
use crate::{assert_closed, phases, run};

const KEYS: u64 = 300;

pub(crate) fn cluster(masters: usize, replicas: usize) -> (EmbeddedCluster, TempDir) {
    cluster_with(masters, replicas, &[])
}

fn cluster_with(
    masters: usize,
    replicas: usize,
    directives: &[(&str, &str)],
) -> (EmbeddedCluster, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let mut options = ClusterOptions::in_folder(folder.path());
    (options.masters, options.replicas) = (masters, replicas);
    // A pause of the machine must not look like the failure of a node. Without replicas, there is no failover to wait for.
    let node_timeout = if replicas == 0 { "60000" } else { "2000" };
    let usual = [
        ("cluster-node-timeout", node_timeout),
        ("cluster-quick-failover", "yes"),
        ("repl-diskless-sync-delay", "0"),
    ];
    let directives = usual.iter().chain(directives);
    options.directives = directives
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect();
    (EmbeddedCluster::start(&options).expect("a cluster"), folder)
}

/// Makes an existing cluster the target of a plan.
pub(crate) fn at_endpoint(plan: &mut Experiment, cluster: &EmbeddedCluster) {
    let first = cluster.addresses()[0];
    for own in plan.plans_mut() {
        own.target = Target::Endpoint(Endpoint {
            cluster: true,
            ..Endpoint::at(Address::Tcp {
                host: "127.0.0.1".into(),
                port: first.port(),
            })
        });
    }
}

/// Sends an inline command to a node and returns the first line of the reply.
pub(crate) fn ask(node: SocketAddr, line: &str) -> String {
    let mut stream = BufReader::new(TcpStream::connect(node).expect("a connection"));
    let request = format!("{line}\r\n");
    stream
        .get_mut()
        .write_all(request.as_bytes())
        .expect("sent");
    let mut reply = String::new();
    stream.read_line(&mut reply).expect("a reply");
    reply.trim_end().to_owned()
}

#[test]
fn keys_are_spread_over_the_masters_and_found_again() {
    let plan = workload::parse(
        "
name: spread
target: { embedded-cluster: { masters: 3, replicas: 1, maxmemory: 100mb } }
keys: { count: 3000 }
values: { fixed: 50b }
phases:
  - save: { keys: all, clients: 5, pipeline: 16 }
  - read: { keys: all, clients: 5 }
  - mix: { count: 2000, clients: 3, pipeline: 4, operations: { get: 50%, set: 50% } }
survival: { groups: { all: 0..3000 } }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    for phase in phases(&recording) {
        assert_closed(phase);
        assert!(phase.errors.is_empty(), "{:?}", phase.errors);
        let met = phase.cluster.as_ref().expect("what was met");
        assert_eq!((met.moved, met.asked), (0, 0));
        assert_eq!(met.requests_by_node.len(), 3);
        assert_eq!(met.requests_by_node.values().sum::<u64>(), phase.due);
        // CRC16 distributes the keys evenly over the slots, so every node gets at least a quarter of the requests.
        assert!(
            met.requests_by_node
                .values()
                .all(|count| count * 4 > phase.due)
        );
    }
    assert_eq!(phases(&recording)[1].hits, 3000);
    let survival = recording.variants[0].repetitions[0].survival.as_ref();
    assert_eq!(survival.expect("a probe").groups[0].present, 3000);
    let last = recording.variants[0].repetitions[0].samples.last();
    assert_eq!(last.expect("a sample").keys, 3000, "all nodes are watched");
}

#[test]
fn requests_follow_slots_that_have_moved_and_that_are_moving() {
    let (cluster, _folder) = cluster(2, 0);
    let nodes = cluster.addresses();
    for key in 0..KEYS {
        let name = format!("key-{key}");
        let node = nodes[usize::from(slot::of_key(name.as_bytes()) >= 8192)];
        assert_eq!(ask(node, &format!("SET {name} {key}")), "+OK");
    }
    // The slot of key-0 is being migrated, and the key has already been moved.
    let number = slot::of_key(b"key-0");
    let (from, to) = if number < 8192 { (0, 1) } else { (1, 0) };
    let id = |index: usize| cluster.view(index).expect("a node").id;
    let (source, target) = (id(from), id(to));
    let import = move |cluster: &mut Cluster| cluster.set_importing(number, source);
    let migrate = move |cluster: &mut Cluster| cluster.set_migrating(number, target);
    cluster.administer(to, import).expect("imports");
    cluster.administer(from, migrate).expect("migrates");
    let line = format!("MIGRATE 127.0.0.1 {} key-0 0 5000", nodes[to].port());
    assert_eq!(ask(nodes[from], &line), "+OK");

    // The load generator knows only one node at first, which redirects most requests.
    let map = Arc::new(Map::new(&[(0..=16_383, nodes[0])]).expect("a map"));
    let access = Access {
        cluster: Some(Arc::clone(&map)),
        ..Access::plain(nodes[0], Duration::from_secs(5))
    };
    let yaml = format!("keys: {{ count: {KEYS} }}\nphases: [save: {{ keys: all }}]");
    let plan = workload::parse(&yaml).expect("a workload without flaws");
    let encoder = Encoder::without_values(&plan.first().keys, &Operation::exists());
    let limit = Duration::from_secs(10);
    let look =
        || run_for_each_key(&access, &encoder, 0..KEYS, limit, &StopFlag::new()).expect("found");
    assert!(look().iter().all(|found| *found), "every key is found");
    let first = map.redirect_counts();
    assert!(first.moved > KEYS / 3 && first.asked == 1, "{first:?}");
    assert!(look().iter().all(|found| *found));
    let again = map.redirect_counts().since(&first);
    assert_eq!((again.moved, again.asked), (0, 1), "what was learnt holds");
}

/// One node of a cluster serves only some of the keys, so a run must not treat it as a single server.
#[test]
fn the_address_of_one_node_leads_to_the_whole_cluster() {
    let (cluster, _folder) = cluster(3, 0);
    let node = cluster.addresses()[0];
    let plan = |more: &str| {
        let yaml = format!(
            "{{ target: {{ endpoint: {{ url: 'redis://{node}', allow: [config] }} }}, keys: {{ count: 300 }}, phases: [save, read], {more} }}"
        );
        workload::parse(&yaml).expect("a workload")
    };
    let recording = run(&plan("seed: 1"), |_| ()).expect("a recording");
    assert!(recording.first_plan().target.is_cluster());
    assert_eq!(phases(&recording)[1].hits, 300);
    for node in cluster.addresses() {
        assert_eq!(ask(node, "DBSIZE"), ":0");
    }
    let error = run(&plan("capacity: { bytes: 1mb }"), |_| ()).expect_err("a refusal");
    let why = "is a node of a cluster: `capacity` works only on a single server";
    assert!(error.to_string().contains(why), "{error}");
}

#[test]
fn a_target_on_the_command_line_keeps_the_settings_of_the_file_but_no_permissions() {
    let yaml = "
target: { endpoint: { url: 'redis://ada@a.invalid', cluster: true, password_env: SECRET, protocol: resp3, allow: [flush] } }
keys: { count: 1 }
phases: [save]
";
    let endpoint = |url: &str| {
        let overrides = workload::Changes {
            target: Some(url.to_owned()),
            ..workload::Changes::default()
        };
        match workload::load("w.yaml", yaml, &overrides)
            .expect("a workload")
            .first()
            .target
            .clone()
        {
            Target::Endpoint(endpoint) => endpoint,
            other => panic!("{other:?}"),
        }
    };
    let kept = endpoint("redis://b.invalid");
    assert!(kept.cluster && !kept.allow_flush);
    assert_eq!((&*kept.user, &*kept.password_env), ("ada", "SECRET"));
    assert_eq!(kept.protocol, cachebench_model::plan::Protocol::Resp3);
    let own = endpoint("redis://:other@b.invalid");
    assert_eq!((&*own.user, &*own.password_env), ("", ""));
}

#[test]
fn a_cluster_may_announce_host_names_or_only_ports() {
    for (kind, host) in [("hostname", "localhost"), ("unknown-endpoint", "127.0.0.1")] {
        let directives = [
            ("cluster-announce-hostname", "localhost"),
            ("cluster-preferred-endpoint-type", kind),
        ];
        let (cluster, _folder) = cluster_with(2, 0, &directives);
        let mut plan = workload::parse(
            "
keys: { name: 'cachebench:test:{i}', count: 300 }
phases: [save: { keys: all, clients: 2 }, read: { keys: all }]
",
        )
        .expect("a workload without flaws");
        at_endpoint(&mut plan, &cluster);
        let recording = run(&plan, |_| ()).expect("a recording");
        let read = &phases(&recording)[1];
        assert_eq!((read.hits, read.errors.len()), (300, 0), "{kind}");
        let met = read.cluster.as_ref().expect("what was met");
        let nodes = cluster.addresses();
        let mut named: Vec<_> = nodes
            .iter()
            .map(|node| format!("{host}:{}", node.port()))
            .collect();
        named.sort();
        assert!(met.requests_by_node.keys().eq(&named), "{met:?}");

        // The load generator knows only one node at first, and learns of the other from MOVED.
        let map = Arc::new(Map::new(&[(0..=16_383, nodes[0])]).expect("a map"));
        let access = Access {
            cluster: Some(Arc::clone(&map)),
            ..Access::plain(nodes[0], Duration::from_secs(5))
        };
        let encoder = Encoder::without_values(&plan.first().keys, &Operation::exists());
        let limit = Duration::from_secs(10);
        run_for_each_key(&access, &encoder, 0..300, limit, &StopFlag::new()).expect("followed");
        assert!(
            map.redirect_counts().moved > 50,
            "{:?}",
            map.redirect_counts()
        );
    }
}

/// Servers reject a command such as MGET if its keys are in several slots, so the load generator sends one command per
/// slot.
#[test]
fn requests_with_keys_in_several_slots_are_split() {
    let plan = workload::parse(
        "
target: { embedded-cluster: { masters: 3 } }
keys: { count: 1000 }
values: { fixed: 20b }
phases:
  - save: { keys: all, clients: 2 }
  - mix: { name: read, count: 300, clients: 3, pipeline: 4, operations: mget }
  - mix: { name: write, count: 300, clients: 3, operations: mset }
  - mix: { name: look, count: 300, operations: 'EXISTS {keys}' }
  - mix: { name: clear, count: 50, operations: 'DEL {keys}' }
survival: { groups: { all: 0..1000 } }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    for phase in phases(&recording) {
        assert_closed(phase);
        assert!(
            phase.errors.is_empty(),
            "{}: {:?}",
            phase.name,
            phase.errors
        );
    }
    assert_eq!(phases(&recording)[1].hits, 3000, "ten keys each");
    let survival = recording.variants[0].repetitions[0].survival.as_ref();
    let present = survival.expect("a probe").groups[0].present;
    assert_eq!(present, 500, "ten keys a command were deleted");
}

/// After a failover, the former master is a replica. The load generator must then send reads to it, although it was no
/// replica at the start of the run. It looks for new replicas every second.
#[test]
fn a_former_master_gets_reads_as_a_replica() {
    let plan = workload::parse(
        "
target: { embedded-cluster: { masters: 2, replicas: 1, cluster-node-timeout: 2000 } }
keys: { count: 500 }
values: { fixed: 20b }
phases:
  - save: { keys: all }
  - mix: { name: failover, for: 2s, rate: 1k/s, operations: get }
  - mix: { name: later, for: 8s, rate: 200/s, operations: get, read_from: replicas }
events: [{ phase: failover, at: 0s, failover: replica 1 }]
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let events = &recording.variants[0].repetitions[0].events;
    assert_eq!(events[0].failure, None);
    let asked = |phase: usize| -> Vec<String> {
        let met = phases(&recording)[phase].cluster.clone();
        let met = met.expect("what was met").requests_by_node.into_iter();
        met.filter(|(_, count)| *count > 0)
            .map(|(node, _)| node)
            .collect()
    };
    let (masters, readers) = (asked(0), asked(2));
    assert_eq!(masters.len(), 2);
    assert!(
        masters.iter().any(|master| readers.contains(master)),
        "{masters:?} {readers:?}"
    );
}

/// Runs the workload `yaml`. Returns the cluster events of the first repetition, and the number of keys that were
/// present at its end or reported as lost.
fn deeds(yaml: &str) -> (Vec<EventRecord>, u64) {
    deeds_of(&workload::parse(yaml).expect("a workload without flaws"))
}

fn deeds_of(plan: &Experiment) -> (Vec<EventRecord>, u64) {
    let recording = run(plan, |_| ()).expect("a recording");
    let repetition = &recording.variants[0].repetitions[0];
    let failure = |event: &&EventRecord| event.failure.is_some();
    let failed: Vec<_> = repetition.events.iter().filter(failure).collect();
    assert!(failed.is_empty(), "{failed:?}");
    let survival = repetition.survival.as_ref().expect("a probe");
    let lost = repetition.read_back.as_ref().map_or(0, |read| read.lost);
    (repetition.events.clone(), survival.groups[0].present + lost)
}

fn whats(events: &[EventRecord]) -> Vec<&str> {
    events.iter().map(|event| event.what.as_str()).collect()
}

/// With this node timeout, replica 2 does not take over by itself when the machine pauses. CLUSTER FAILOVER would then fail.
#[test]
fn cluster_events_are_executed_and_recorded() {
    let (events, accounted_for) = deeds(
        "
name: events
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 60000 } }
keys: { count: 500 }
values: { fixed: 40b }
phases:
  - save: { keys: all }
  - mix: { for: 4s, rate: 1k/s, clients: 5, operations: get }
events:
  - { phase: mix, at: 1500ms, restart: master 1 }
  - { phase: mix, at: 100ms, kill: master 1 }
  - { phase: mix, at: 3s, failover: replica 2 }
survival: { groups: { all: 0..500 } }
",
    );
    assert_eq!(
        whats(&events),
        ["kill master 1", "restart master 1", "failover replica 2"]
    );
    assert_eq!(accounted_for, 500);
}

/// A server program from the command line replaces all nodes of the workload's cluster, and events control them.
#[test]
fn a_cluster_of_server_programs_loses_a_master() {
    let Some(program) = program_or_skip("redis-server", "a cluster of server programs") else {
        return;
    };
    let yaml = "
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 500 } }
keys: { count: 500 }
values: { fixed: 40b }
phases:
  - save: { keys: all }
  - mix: { for: 5s, rate: 500/s, clients: 5, operations: get }
events:
  - { phase: mix, at: 100ms, kill: master 1 }
  - { phase: mix, at: 2s, pause: replica 2, for: 100ms }
  - { phase: mix, at: 3s, restart: master 1 }
survival: { groups: { all: 0..500 } }
";
    let overrides = Changes {
        target: Some(format!("spawn:{}", program.display())),
        ..Changes::default()
    };
    let plan = load("w.yaml", yaml, &overrides).expect("a workload without flaws");
    let expected = Target::SpawnCluster {
        program,
        masters: 3,
        replicas: 1,
    };
    assert_eq!(plan.first().target, expected);
    let (events, accounted_for) = deeds_of(&plan);
    assert_eq!(
        whats(&events),
        ["kill master 1", "pause replica 2", "restart master 1"]
    );
    assert_eq!(accounted_for, 500);
}

#[test]
fn long_cluster_events_end_with_their_phase() {
    let (events, present) = deeds(
        "
name: lasting
target: { embedded-cluster: { masters: 3 } }
keys: { count: 500 }
values: { fixed: 20b }
phases:
  - save: { keys: all }
  - mix: { for: 3s, rate: 1k/s, clients: 5, operations: get }
  - read: { keys: all }
events:
  - { phase: mix, at: 100ms, partition: [master 3], for: 300ms }
  - { phase: mix, at: 200ms, pause: master 2, for: 300ms }
  - { phase: mix, at: 1s, pause: master 1, for: 1h }
survival: { groups: { all: 0..500 } }
",
    );
    assert_eq!(events.len(), 3, "{:?}", whats(&events));
    // After a pause of the machine, events can begin in another order.
    let lasted = |what: &str| {
        let event = events.iter().find(|event| event.what == what);
        let event = event.unwrap_or_else(|| panic!("{what}: {events:?}"));
        event.ended_s.expect("it lasts") - event.at_s
    };
    assert!(lasted("partition master 3") >= 0.3 && lasted("pause master 2") >= 0.3);
    assert!(lasted("pause master 1") < 3000.0, "ended by its phase");
    assert_eq!(present, 500);
}

#[test]
fn an_event_after_the_last_request_of_its_phase_causes_a_warning() {
    let plan = workload::parse(
        "
target: embedded-cluster
keys: { count: 10 }
phases: [ save ]
events: [ { phase: save, at: 1h, kill: master 1 } ]
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let is_about_event = |text: &String| text.contains("`kill master 1` did not happen");
    let warnings = &recording.warning_sentences();
    assert!(warnings.iter().any(is_about_event), "{warnings:?}");
}

/// Slots are migrated one by one. Requests for moved keys are redirected with ASK, and those for moved slots with
/// MOVED. The target node writes its nodes.conf durably for each slot, which takes long on some disks.
#[test]
fn slots_move_under_load_and_no_key_is_lost() {
    let plan = workload::parse(
        "
name: move
target: { embedded-cluster: { masters: 2 } }
keys: { count: 2000 }
values: { fixed: 20b }
phases:
  - save: { keys: all, clients: 5 }
  - mix: { for: 6s, rate: 2k/s, clients: 5, operations: { get: 50%, set: 50% } }
  - read: { keys: all }
events: [{ phase: mix, at: 0s, migrate-slots: { from: master 1, to: master 2, slots: 0..100 } }]
survival: { groups: { all: 0..2000 } }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let repetition = &recording.variants[0].repetitions[0];
    assert_eq!(repetition.events[0].failure, None);
    let [_, mix, read] = repetition.phases.as_slice() else {
        panic!("three phases");
    };
    assert!(mix.errors.is_empty(), "{:?}", mix.errors);
    let met = mix.cluster.as_ref().expect("what was met");
    assert!(met.moved > 0, "{met:?}");
    assert_eq!(read.hits, 2000, "all keys are found where they are now");
}

#[test]
fn reads_are_distributed_over_replicas_if_enabled() {
    let plan = workload::parse(
        "
name: replicas
target: { embedded-cluster: { masters: 2 } }
keys: { count: 1000 }
values: { fixed: 20b }
phases:
  - save: { keys: all, clients: 2 }
  - read: { name: masters, keys: all, clients: 2 }
  - read: { name: replicas, keys: all, clients: 2, pipeline: 4, read_from: replicas }
  - mix: { name: any, count: 2000, clients: 2, operations: { get: 50%, set: 50% }, read_from: any }
compare: { replicas: [1, 2] }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    for (variant, replicas) in recording.variants.iter().zip([1, 2]) {
        let asked = |name: &str| -> Vec<u64> {
            let mut phases = variant.repetitions[0].phases.iter();
            let phase = phases.find(|phase| phase.name == name);
            let met = phase.and_then(|phase| phase.cluster.clone());
            let met = met.expect("what was met");
            assert_eq!((met.moved, met.asked), (0, 0), "{name}");
            met.requests_by_node
                .into_values()
                .filter(|count| *count > 0)
                .collect()
        };
        assert_eq!(asked("masters").len(), 2);
        let from_replicas = asked("replicas");
        assert_eq!(from_replicas.len(), 2 * replicas, "{from_replicas:?}");
        assert_eq!(from_replicas.iter().sum::<u64>(), 1000);
        assert_eq!(asked("any").len(), 2 * (replicas + 1));
        let phases = &variant.repetitions[0].phases;
        assert!(phases.iter().all(|phase| phase.errors.is_empty()));
        let met = phases[0].cluster.as_ref().expect("what was met");
        assert_eq!(met.cpu_s_by_node.len(), 2 * (replicas + 1));
    }
    assert_eq!(recording.variants[1].label, "replicas 2");
}

#[test]
fn every_command_that_only_reads_goes_to_replicas() {
    let plan = workload::parse(
        "
target: { embedded-cluster: { masters: 2, replicas: 1 } }
keys: { count: 100 }
phases:
  - mix: { name: get, count: 100, operations: get, read_from: replicas }
  - mix: { name: geodist, count: 100, operations: { it: { send: 'GEODIST {key} a b' } }, read_from: replicas }
  - mix: { name: zunion, count: 100, operations: { it: { send: 'ZUNION 1 {key}' } }, read_from: replicas }
  - mix: { name: httl, count: 100, operations: { it: { send: 'HTTL {key} FIELDS 1 a' } }, read_from: replicas }
  - mix: { name: object, count: 100, operations: { it: { send: 'OBJECT ENCODING {key}' } }, read_from: replicas }
  - mix: { name: getex, count: 100, operations: { it: { send: 'GETEX {key}' } }, read_from: replicas }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let nodes = recording.variants[0].repetitions[0]
        .phases
        .iter()
        .map(|phase| {
            let met = phase.cluster.as_ref().expect("what was met");
            assert!(phase.errors.is_empty() && met.moved == 0, "{}", phase.name);
            let asked = met.requests_by_node.iter().filter(|(_, count)| **count > 0);
            asked.map(|(node, _)| node).collect::<Vec<_>>()
        });
    let nodes: Vec<_> = nodes.collect();
    let (replicas, masters) = (&nodes[0], &nodes[5]);
    assert_eq!((replicas.len(), masters.len()), (2, 2));
    assert!(
        masters.iter().all(|node| !replicas.contains(node)),
        "{nodes:?}"
    );
    assert!(
        nodes[1..5].iter().all(|asked| asked == replicas),
        "{nodes:?}"
    );
}

/// On an external cluster, cachebench executes the events of a workload by commands, if it has the permission.
#[test]
fn events_on_an_external_cluster_use_commands() {
    let (cluster, _folder) = cluster(2, 1);
    let mut plan = workload::parse(
        "
keys: { name: 'cachebench:test:{i}', count: 500 }
values: { fixed: 20b }
target: { endpoint: { url: 'redis://127.0.0.1:1', cluster: true, allow: [cluster] } }
phases:
  - save: { keys: all }
  - mix: { for: 2s, rate: 500/s, clients: 2, operations: get }
events:
  - { phase: mix, at: 0s, failover: replica 2 }
  - { phase: mix, at: 0s, migrate-slots: { from: master 1, to: replica 1, slots: 0..10 } }
",
    )
    .expect("a workload without flaws");
    let Target::Endpoint(endpoint) = &mut plan.variants[0].plan.target else {
        panic!("an endpoint");
    };
    endpoint.address = Address::Tcp {
        host: "127.0.0.1".into(),
        port: cluster.addresses()[0].port(),
    };
    let recording = run(&plan, |_| ()).expect("a recording");
    let mut events = recording.variants[0].repetitions[0].events.clone();
    events.sort_by_key(|event| event.what.clone());
    assert_eq!(events[0].what, "failover replica 2");
    assert_eq!(events[0].failure, None);
    let refusal = events[1].failure.as_deref().expect("a replica takes none");
    assert!(refusal.contains("primary"), "{refusal}");
    assert!(
        matches!(&recording.outcome, Outcome::Failed(why) if why.contains(refusal)),
        "{:?}",
        recording.outcome
    );
    cluster
        .wait("the replica has not taken over", |nodes| {
            nodes[3].as_ref().is_some_and(|node| node.master.is_none())
        })
        .expect("a new master");
}

/// Starts two masters of Valkey with several databases. Returns `None` if Valkey is not installed.
fn valkeys() -> Option<[Server; 2]> {
    let start = || {
        let bus = free_port().to_string();
        let cluster = ["--cluster-enabled", "yes", "--cluster-databases", "16"];
        let directives = [&cluster[..], &["--cluster-port", &bus]].concat();
        Some((Server::start(Kind::Valkey, &directives)?, bus))
    };
    let ((one, _), (other, bus)) = (start()?, start()?);
    let send = |server: &Server, line: &str| {
        let reply = ask(SocketAddr::from(([127, 0, 0, 1], server.port)), line);
        assert_eq!(reply, "+OK", "{line}");
    };
    send(&one, "CLUSTER ADDSLOTSRANGE 0 8191");
    send(&other, "CLUSTER ADDSLOTSRANGE 8192 16383");
    send(&other, "CLUSTER SET-CONFIG-EPOCH 2");
    let meet = format!("CLUSTER MEET 127.0.0.1 {} {bus}", other.port);
    let serves = |server: &Server| {
        let info = redis::cmd("CLUSTER")
            .arg("INFO")
            .query(&mut server.connect());
        let info: String = info.expect("CLUSTER INFO");
        info.contains("cluster_state:ok")
    };
    // A handshake can fail on a busy machine, so CLUSTER MEET is repeated every 5 s.
    for attempt in 0..3000 {
        if attempt % 250 == 0 {
            send(&one, &meet);
        }
        if serves(&one) && serves(&other) {
            return Some([one, other]);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    panic!("the two masters have not met");
}

/// SETSLOT and MIGRATE move only the keys of database 0, and the source node deletes those in other databases. So
/// cachebench must move slots with CLUSTER MIGRATESLOTS here.
#[test]
fn slots_of_an_external_cluster_move_with_all_databases() {
    let Some(servers) = valkeys() else { return };
    let connect = |server: &Server| {
        let mut connection = server.connect();
        let select = redis::cmd("SELECT").arg(3).exec(&mut connection);
        select.expect("SELECT");
        connection
    };
    let count = || {
        servers.each_ref().map(|server| {
            let keys = redis::cmd("DBSIZE").query::<u64>(&mut connect(server));
            keys.expect("DBSIZE")
        })
    };
    let mut first = connect(&servers[0]);
    for key in 0..1000 {
        // SET fails if the key belongs to the other node.
        let _ = redis::cmd("SET").arg(key).arg("theirs").exec(&mut first);
    }
    let before = count();
    assert!(before[0] > 300 && before[1] == 0, "{before:?}");
    let yaml = format!(
        "
name: moving
target: {{ endpoint: {{ url: 'redis://127.0.0.1:{}', cluster: true, allow: [cluster] }} }}
keys: {{ count: 200 }}
phases:
  - save: {{ keys: all }}
  - mix: {{ for: 5s, rate: 200/s, operations: get }}
events: [{{ phase: mix, at: 0s, migrate-slots: {{ from: master 1, to: master 2, slots: 0..4096 }} }}]
",
        servers[0].port
    );
    let plan = workload::parse(&yaml).unwrap_or_else(|error| panic!("{error}"));
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    let after = count();
    assert!(after[1] > 100, "{after:?}");
    assert_eq!(after[0] + after[1], before[0], "{after:?}");
}

/// The second replay of a trace must give the same results as the first, and keys of other clients must remain.
#[test]
fn a_replay_deletes_its_keys_from_an_external_cluster() {
    let (cluster, folder) = cluster(3, 0);
    let keys = |node: &SocketAddr| ask(*node, "DBSIZE")[1..].parse::<u64>().expect("a number");
    for node in cluster.addresses() {
        // Writes one key of another client to each master.
        let set = |key: u32| ask(node, &format!("SET other:{key} theirs"));
        assert!((0..100).any(|key| set(key) == "+OK"));
    }
    let trace: Vec<String> = (0..200).map(|number| (number % 50).to_string()).collect();
    std::fs::write(folder.path().join("trace"), trace.join("\n")).expect("room");
    let yaml = format!(
        "
name: traced
target: {{ endpoint: {{ url: 'redis://{}', cluster: true }} }}
keys: {{ count: 50 }}
phases: [ replay: {{ file: trace, format: ids, on_miss: set }} ]
",
        cluster.addresses()[0]
    );
    let file = folder.path().join("w.yaml").display().to_string();
    let plan = workload::load(&file, &yaml, &workload::Changes::default());
    let plan = plan.unwrap_or_else(|error| panic!("{error}"));
    for _ in 0..2 {
        let recording = run(&plan, |_| ()).expect("a recording");
        let replay = &phases(&recording)[0];
        assert_eq!((replay.hits, replay.misses), (150, 50));
        let left: Vec<u64> = cluster.addresses().iter().map(keys).collect();
        assert_eq!(left, [1, 1, 1]);
    }
}

/// After a MOVED, the load generator asks once for the whole slot map, like client libraries do.
#[test]
fn after_a_failover_clients_update_the_whole_slot_map() {
    let plan = workload::parse(
        "
name: failover
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 2000 } }
keys: { count: 5000 }
values: { fixed: 20b }
phases:
  - save: { keys: all }
  - mix: { for: 4s, rate: 2k/s, clients: 5, operations: get }
  - read: { keys: all }
events: [{ phase: mix, at: 500ms, failover: replica 1 }]
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let moved = |phase: usize| {
        let met = phases(&recording)[phase].cluster.as_ref();
        met.expect("what was met").moved
    };
    // Requests that are sent to the former master until the map arrives are also redirected. Without the whole map, there would be a MOVED
    // for each of more than 1,000 slots.
    assert!((1..=300).contains(&moved(1)), "{}", moved(1));
    assert_eq!(moved(2), 0);
}

/// When the load generator reads all keys back, a dead node must cause only a single timeout. With a timeout for each
/// of its keys, the reads would take more than 10 s.
#[test]
fn a_dead_node_causes_a_single_timeout() {
    // With this node timeout, the other nodes do not detect the failure during the test.
    let (mut cluster, _folder) = cluster_with(3, 0, &[("cluster-node-timeout", "600000")]);
    let nodes = cluster.addresses();
    let thirds = [(0..=5460, nodes[0]), (5461..=10_922, nodes[1])];
    let thirds = [&thirds[..], &[(10_923..=16_383, nodes[2])]].concat();
    let access = Access {
        cluster: Some(Arc::new(Map::new(&thirds).expect("a map"))),
        ..Access::plain(nodes[0], Duration::from_secs(5))
    };
    cluster.kill(1);
    let plan = workload::parse("{ keys: { count: 500 }, phases: [save: { keys: all }] }");
    let plan = plan.expect("a workload without flaws");
    let encoder = Encoder::without_values(&plan.first().keys, &Operation::get());
    let keys: Vec<u64> = (0..500).collect();
    let waits = (Duration::from_secs(10), Duration::ZERO);
    let found = read_back(&access, &encoder, &keys, waits, &StopFlag::new()).expect("found");
    let is_dead = |key: &u64| {
        let slot = slot::of_key(format!("key-{key}").as_bytes());
        (5461..=10_922).contains(&slot)
    };
    let expected = keys.iter().map(|key| match is_dead(key) {
        true => StoredValue::Unread,
        false => StoredValue::Missing,
    });
    assert!(found.into_iter().eq(expected));
}

/// A cluster without a majority of its masters, or with unassigned slots, normally rejects all requests. The surviving
/// keys must still be counted.
#[test]
fn survival_is_determined_on_the_remaining_nodes() {
    let plan = workload::parse(
        "
name: down
target: { embedded-cluster: { masters: 3, cluster-node-timeout: 500 } }
timeouts: { unreachable: 1s }
keys: { count: 3000 }
values: { fixed: 50b }
phases:
  - save: { keys: all }
  - mix: { for: 3s, rate: 500/s, operations: get }
events: [{ phase: mix, at: 500ms, kill: master 1 }]
survival: { groups: { all: 0..3000 } }
",
    )
    .expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    let repetition = &recording.variants[0].repetitions[0];
    let survival = repetition.survival.as_ref().expect("a probe");
    assert!(
        (900..=1100).contains(&survival.unread),
        "{}",
        survival.unread
    );
    assert_eq!(survival.present, 3000 - survival.unread);
    assert_eq!(survival.groups[0].share(), Some(1.0));
    let read_back = repetition.read_back.as_ref().expect("read back");
    assert_eq!(
        (read_back.unread, read_back.lost),
        (survival.unread, 0),
        "{read_back:?}"
    );
    let warned = |text: &String| text.contains("could not be looked up");
    assert!(recording.warning_sentences().iter().any(warned));
}

#[test]
fn a_run_goes_on_when_a_master_dies() {
    let (mut cluster, _folder) = cluster(3, 1);
    let mut plan = workload::parse(
        "
keys: { name: 'cachebench:test:{i}', count: 1000 }
values: { fixed: 20b }
phases:
  - save: { keys: all }
  - mix: { for: 3s, rate: 2k/s, clients: 8, operations: { get: 50%, set: 50% } }
  - read: { keys: all }
",
    )
    .expect("a workload without flaws");
    at_endpoint(&mut plan, &cluster);
    let mut is_mixing = false;
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { phase: 1, .. } => is_mixing = true,
        Event::PhaseBegan { phase: 2, .. } => {
            is_mixing = false;
            let has_taken_over = |nodes: &[Option<NodeView>]| {
                nodes[4].as_ref().is_some_and(|node| node.master.is_none())
            };
            let waited = cluster.wait("the replica has not taken over", has_taken_over);
            waited
                .and_then(|()| cluster.wait_until_ok())
                .expect("the replica leads");
        }
        Event::Progress(_) if is_mixing => {
            cluster.kill(1);
        }
        _ => {}
    })
    .expect("a recording");
    assert_eq!(recording.outcome, Outcome::Complete);
    let mix = &phases(&recording)[1];
    assert_closed(mix);
    let kinds = ["node_lost", "node_unreachable", "CLUSTERDOWN"];
    assert!(
        !mix.errors.is_empty() && mix.errors.keys().all(|kind| kinds.contains(&kind.as_str())),
        "{:?}",
        mix.errors
    );
    let read = &phases(&recording)[2];
    let met = read.cluster.as_ref().expect("what was met");
    let used = met.requests_by_node.iter().filter(|(_, count)| **count > 0);
    let new_master = cluster.addresses()[4].to_string();
    assert!(
        used.map(|(node, _)| node).any(|node| *node == new_master),
        "clients learn of the new master: {met:?}"
    );
}

/// If a node does not answer, the run still deletes its keys on the other nodes, and the warning names the node.
#[test]
fn keys_are_deleted_although_one_node_does_not_answer() {
    // With this node timeout, the other nodes do not consider the paused node as failed.
    let (cluster, _folder) = cluster_with(3, 0, &[("cluster-node-timeout", "60000")]);
    let mut plan = workload::parse(
        "
name: still
keys: { count: 1000 }
timeouts: { connect: 2s, request: 2s, unreachable: 2s }
phases: [ save: { keys: all } ]
",
    )
    .expect("a workload without flaws");
    for own in plan.plans_mut() {
        own.keys.name.before.insert_str(0, "cachebench:still:");
    }
    at_endpoint(&mut plan, &cluster);
    let mut held = None;
    let recording = run(&plan, |event| {
        if matches!(event, Event::PhaseEnded { .. }) {
            held = Some(cluster.pause(1).expect("a node that is up"));
        }
    })
    .expect("a recording");
    let nodes = cluster.addresses();
    let sentences = recording.warning_sentences();
    let left = sentences.iter();
    let left: Vec<_> = left.filter(|text| text.contains("may remain")).collect();
    assert!(
        matches!(left[..], [text] if text.contains(&format!("remain on {}:", nodes[1]))),
        "{:?}",
        recording.warning_sentences()
    );
    for node in [nodes[0], nodes[2]] {
        // One key may remain: it tells the next run which keys are left to delete.
        let count = ask(node, "DBSIZE");
        assert!([":0", ":1"].contains(&count.as_str()), "{node}: {count}");
    }
    drop(held);
    assert_ne!(ask(nodes[1], "DBSIZE"), ":0");
    run(&plan, |_| ()).expect("a recording");
    assert_eq!(ask(nodes[1], "DBSIZE"), ":0", "the next run removes them");
}
