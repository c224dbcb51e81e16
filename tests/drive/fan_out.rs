//! Tests publish/subscribe on the embedded server and on redis-server: every delivery must be counted.

use cachebench_model::recording::records::{FanOutRecord, Recording};
use cachebench_report::figures::Figures;
use cachebench_runner::Event;
use cachebench_verdicts::problems::{Problem, diagnose};
use cachebench_workload as workload;

use crate::common::Server;
use crate::{Allow, assert_closed, phases, plan_for, run};

fn fan_out(recording: &Recording) -> &FanOutRecord {
    let record = phases(recording)[0].fan_out.as_ref();
    record.expect("messages were published")
}

/// Checks that all expected deliveries of published messages arrived in order, and that their latencies were recorded.
fn assert_all_delivered(record: &FanOutRecord, published: u64, expected: u64) {
    assert_eq!((record.published, record.expected), (published, expected));
    assert_eq!((record.reached, record.delivered), (expected, expected));
    assert_eq!(
        (record.lost, record.out_of_order, record.foreign),
        (0, 0, 0)
    );
    assert_eq!(
        (record.delivery.count, record.transit.count),
        (expected, expected)
    );
    assert_eq!((record.disconnected, record.unanswered), (0, 0));
    assert!(record.delivery.mean_s >= record.transit.mean_s);
}

/// Channels have numbers like keys. Messages to channel 0 must not look like changes of key 0, which would then not be checked.
#[test]
fn messages_change_no_keys() {
    let plan = workload::parse(
        "
keys: { count: 2 }
values: { fixed: 100b }
phases:
  - save: { keys: 0..1 }
  - mix: { operations: incr, keys: 1..2, count: 10 }
  - fan_out: { channels: 2, subscribers: 2, count: 10 }
read_back: true
",
    );
    let plan = plan.expect("a workload without flaws");
    let recording = run(&plan, |_| ()).expect("a recording");
    let read_back = recording.variants[0].repetitions[0].read_back.as_ref();
    let read_back = read_back.expect("a check of all writes");
    assert_eq!((read_back.kept, read_back.left_out), (1, 0));
    let applied = phases(&recording)[1].applied.expect("counters were read");
    assert_eq!((applied.acknowledged, applied.applied), (10, 10));
}

#[test]
fn every_message_comes_to_every_subscriber_of_its_channel() {
    let plan = workload::parse(
        "
keys: { count: 1 }
phases:
  - fan_out: { channels: 4, subscribers: 8, count: 2k, clients: 3, pipeline: 5 }
  - fan_out: { name: all, channels: 4, subscribers: 3, subscribe: pattern, values: { lognormal: { median: 40b, sigma: 2, max: 9kb } }, count: 500, rate: 5k/s }
  - fan_out: { name: shards, channels: 2, subscribe: shard, count: 200 }
expect: [ fan_out.lost == 0, all.delivered == 1500, fan_out.out_of_order == 0, all.delivery.p99 < 1h, fan_out.publish.operations == 2k ]
",
    );
    let mut heard = Vec::new();
    let recording = run(
        &plan.expect("a workload without flaws"),
        |event| match event {
            Event::PhaseBegan { .. } => heard.push(0),
            Event::Progress(progress) => {
                *heard.last_mut().unwrap() = progress.so_far.deliveries.count()
            }
            _ => {}
        },
    )
    .expect("a recording");
    let all = phases(&recording);
    // The final progress report includes all messages.
    assert_eq!(heard, [4000, 1500, 200]);
    assert_all_delivered(fan_out(&recording), 2000, 4000);
    assert_all_delivered(all[1].fan_out.as_ref().expect("published"), 500, 1500);
    assert_all_delivered(all[2].fan_out.as_ref().expect("published"), 200, 200);
    all.iter().for_each(assert_closed);
    assert!(recording.expectations.iter().all(|verdict| verdict.held));
}

#[test]
fn redis_delivers_to_as_many_subscribers_as_it_reports() {
    let Some(server) = crate::redis(&[]) else {
        return;
    };
    for protocol in ["resp2", "resp3"] {
        let mut plan = plan_for(
            &server,
            "
keys: { count: 1 }
phases: [ fan_out: { channels: 3, subscribers: 7, count: 3k, clients: 2, pipeline: 8 } ]
",
            Allow::Nothing,
        );
        for own in plan.plans_mut() {
            if let (cachebench_model::plan::Target::Endpoint(endpoint), "resp3") =
                (&mut own.target, protocol)
            {
                endpoint.protocol = cachebench_model::plan::Protocol::Resp3;
            }
        }
        let recording = run(&plan, |_| ()).expect("a recording");
        let record = fan_out(&recording);
        assert_all_delivered(record, 3000, record.expected);
        // There are seven subscribers for three channels, so each message has two or three recipients.
        assert!(
            (6000..=9000).contains(&record.expected),
            "{protocol}: {}",
            record.expected
        );
    }
}

/// Deliveries to subscribers that lost their connection are counted as lost.
#[test]
fn deliveries_to_a_disconnected_subscriber_are_lost() {
    let Some(server) = crate::redis(&[]) else {
        return;
    };
    let plan = plan_for(
        &server,
        "
keys: { count: 1 }
phases: [ fan_out: { channels: 2, subscribers: 4, count: 20k, rate: 10k/s } ]
",
        Allow::Nothing,
    );
    let mut was_cut = false;
    let recording = run(&plan, |event| {
        if let Event::Progress(progress) = event
            && progress.so_far.requests > 0
            && !was_cut
        {
            was_cut = true;
            cut_one_subscriber(&server);
        }
    })
    .expect("a recording");
    let record = fan_out(&recording);
    assert!(was_cut);
    assert_eq!((record.published, record.expected), (20_000, 40_000));
    assert_eq!(record.disconnected, 1);
    assert!(record.lost > 0, "{record:?}");
    assert_eq!(record.delivered + record.lost, record.expected);
    assert!(record.reached < record.expected && record.delivered <= record.reached);
    let told = Figures::new(&recording).warnings.concat();
    assert!(told.contains("client-output-buffer-limit"), "{told}");
}

/// If a message got no reply, it is unknown whether the server published it. Its deliveries are counted separately and
/// not as lost. The server publishes nothing until the publishers have lost their connections for the first time, so some
/// messages certainly get no reply.
#[test]
fn messages_without_a_reply_are_counted_separately() {
    let Some(server) = crate::redis(&[]) else {
        return;
    };
    let plan = plan_for(
        &server,
        "
keys: { count: 1 }
phases: [ fan_out: { channels: 2, subscribers: 5, count: 100k, clients: 3, pipeline: 50 } ]
",
        Allow::Nothing,
    );
    let recording = run(&plan, |event| match event {
        Event::PhaseBegan { .. } => client(&server, &["PAUSE", "600000", "WRITE"]),
        Event::Progress(progress) if progress.so_far.in_flight > 0 => {
            client(&server, &["KILL", "TYPE", "normal"]);
            client(&server, &["UNPAUSE"]);
        }
        _ => {}
    })
    .expect("a recording");
    assert_closed(&phases(&recording)[0]);
    let record = fan_out(&recording);
    let disconnected = phases(&recording)[0].errors.get("disconnected");
    assert!(record.unanswered > 0);
    assert_eq!(disconnected, Some(&record.unanswered));
    assert_eq!((record.lost, record.disconnected), (0, 0));
    assert_eq!(
        record.expected + record.doubtful,
        record.delivered + record.lost + record.undetermined
    );
    let is_open = diagnose(&recording)
        .iter()
        .any(|problem| matches!(problem, Problem::Unchecked(_)));
    assert_eq!(is_open, record.undetermined > 0);
}

/// Sends a CLIENT command, such as CLIENT KILL.
fn client(server: &Server, words: &[&str]) {
    let mut command = redis::cmd("CLIENT");
    let sent = command.arg(words).exec(&mut server.connect());
    sent.expect("a reply");
}

fn cut_one_subscriber(server: &Server) {
    let mut connection = server.connect();
    let mut list = redis::cmd("CLIENT");
    list.arg("LIST").arg("TYPE").arg("pubsub");
    let list: String = list.query(&mut connection).expect("CLIENT LIST");
    let id = list
        .split_whitespace()
        .find_map(|word| word.strip_prefix("id="))
        .expect("there are subscribers");
    let mut kill = redis::cmd("CLIENT");
    kill.arg("KILL").arg("ID").arg(id);
    let killed: u64 = kill.query(&mut connection).expect("CLIENT KILL");
    assert_eq!(killed, 1);
}
