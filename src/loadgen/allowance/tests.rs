//! Tests the ledger without a server. `tests/cli/beside_others/` tests its bounds against real ones.

use std::task::Waker;
use std::time::{Duration, Instant};

use super::batch::{Batch, Client};
use super::bytes::{ByteCosts, Observed, Question};
use super::ledger::{Debts, Ledger};
use super::request::{Places, Request};
use super::{Free, Reach, Shortage, SlabClass, Slabs, Stranding};
use cachebench_traffic::phase::encode::append_command;

fn encoded(lines: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in lines {
        append_command(
            &line.split(' ').map(str::as_bytes).collect::<Vec<_>>(),
            &mut bytes,
        );
    }
    bytes
}

fn set(bytes: usize) -> Vec<u8> {
    encoded(&[&format!("SET key {}", "x".repeat(bytes))])
}

fn bytes(bytes: u64) -> Option<Free> {
    Some(Free::Bytes {
        bytes,
        own_bytes: 0,
        reach: Reach::default(),
    })
}

fn renew(ledger: &mut Ledger, free: Option<Free>, later: Duration) {
    ledger.renew(free, &ledger.answered(), Instant::now() + later);
}

/// Returns how many of `count` times `request` are admitted.
fn admit(ledger: &mut Ledger, debts: &mut Debts, request: &[u8], count: usize) -> usize {
    ledger.admit(&request.repeat(count), debts, Waker::noop()) / request.len()
}

#[test]
fn a_write_counts_until_figures_from_after_its_reply_have_come() {
    let (mut ledger, mut debts) = (Ledger::new(true), Debts::default());
    let write = set(100_000);
    assert_eq!(admit(&mut ledger, &mut debts, &write, 1), 0);
    renew(&mut ledger, bytes(1_000_000), Duration::ZERO);
    assert_eq!(admit(&mut ledger, &mut debts, &write, 5), 2);
    let before_replies = ledger.answered();
    ledger.settle(&mut debts, 2, &[]);
    ledger.renew(bytes(1_000_000), &before_replies, Instant::now());
    assert_eq!(admit(&mut ledger, &mut debts, &write, 3), 0);
    assert!(ledger.wants_renewal());
    renew(&mut ledger, bytes(650_000), Duration::ZERO);
    assert_eq!(admit(&mut ledger, &mut debts, &write, 3), 1);
}

#[test]
fn a_missing_key_may_be_large_and_a_sample_may_repeat_its_members() {
    let key = super::key_sizes::Key::of(b"page");
    let admitted = |size: u64, read: &str| {
        let (mut ledger, mut debts) = (Ledger::new(false), Debts::default());
        renew(&mut ledger, bytes(8 << 20), Duration::ZERO);
        let measured = Observed {
            question: Question::Size(key),
            bytes: size,
        };
        let small_reply = Observed {
            question: Question::Unknown {
                command: "get",
                items: 1,
                request: None,
            },
            bytes: 5,
        };
        ledger.settle(&mut debts, 0, &[measured]);
        ledger.settle(&mut debts, 0, &[small_reply; 30]);
        admit(&mut ledger, &mut debts, &encoded(&[read]), 100)
    };
    assert_eq!(admitted(1000, "GET page"), 100);
    assert!((1..=8).contains(&admitted(0, "GET page")));
    assert_eq!(admitted(1000, "SRANDMEMBER page -1000000"), 0);
}

#[test]
fn the_growth_by_a_script_counts_although_the_server_shows_it_before_the_reply_is_read() {
    let (mut ledger, mut debts) = (Ledger::new(true), Debts::default());
    let script = encoded(&["EVAL script 1 key"]);
    let after = |scripts: u64| {
        Some(Free::Bytes {
            bytes: 8_000_000 - scripts * 100_000,
            own_bytes: scripts * 100_000,
            reach: Reach::default(),
        })
    };
    renew(&mut ledger, after(0), Duration::ZERO);
    for scripts in 1..=20 {
        assert_eq!(admit(&mut ledger, &mut debts, &script, 1), 1);
        renew(&mut ledger, after(scripts), Duration::ZERO);
        let (_, question) = debts.questions.pop_front().unwrap();
        ledger.settle(&mut debts, scripts, &[Observed { question, bytes: 5 }]);
        renew(&mut ledger, after(scripts), Duration::ZERO);
    }
    // Each counts twice its 100 kB, and 6 MB are free.
    assert_eq!(admit(&mut ledger, &mut debts, &script, 400), 29);
}

#[test]
fn small_requests_wait_behind_a_large_one_that_then_ends_the_run() {
    let (mut ledger, [mut large, mut small]) = (Ledger::new(true), <[Debts; 2]>::default());
    renew(&mut ledger, bytes(100_000), Duration::ZERO);
    assert_eq!(admit(&mut ledger, &mut large, &set(50_000), 1), 0);
    assert_eq!(admit(&mut ledger, &mut small, &set(1), 1), 0);
    assert_eq!(ledger.shortage, None);
    renew(&mut ledger, bytes(100_000), Duration::from_secs(1));
    assert_eq!(admit(&mut ledger, &mut large, &set(50_000), 1), 0);
    assert_eq!(ledger.shortage, Some(Shortage::Write));
}

#[test]
fn a_closed_connection_counts_for_a_moment_and_a_silent_node_may_be_tried() {
    let (mut ledger, [mut lost, mut next]) = (Ledger::new(true), <[Debts; 2]>::default());
    renew(&mut ledger, bytes(60_000), Duration::ZERO);
    assert!(ledger.connect(&mut lost, Waker::noop()));
    ledger.close(&mut lost);
    renew(&mut ledger, bytes(60_000), Duration::ZERO);
    assert!(!ledger.connect(&mut next, Waker::noop()));
    renew(&mut ledger, None, Duration::ZERO);
    assert!(ledger.connect(&mut next, Waker::noop()));
    (0..2).for_each(|_| renew(&mut ledger, bytes(60_000), Duration::from_secs(1)));
    assert!(ledger.connect(&mut Debts::default(), Waker::noop()));
}

/// Sends `line` alone, and answers it with `reply_bytes`, or with that number if it asks for a size.
fn exchange(ledger: &mut Ledger, debts: &mut Debts, line: &str, reply_bytes: u64) {
    assert_eq!(admit(ledger, debts, &encoded(&[line]), 1), 1, "{line}");
    let (number, question) = debts.questions.pop_front().unwrap();
    ledger.settle(
        debts,
        number,
        &[Observed {
            question,
            bytes: reply_bytes,
        }],
    );
}

#[test]
fn a_part_of_a_large_key_counts_as_all_of_it_until_its_reply_is_known() {
    let admitted = |line: &str| {
        let (mut ledger, mut debts) = (Ledger::new(false), Debts::default());
        renew(&mut ledger, bytes(1_000_000), Duration::ZERO);
        exchange(&mut ledger, &mut debts, "MEMORY USAGE large", 300_000);
        exchange(&mut ledger, &mut debts, "MEMORY USAGE huge", 2_000_000);
        for _ in 0..30 {
            exchange(&mut ledger, &mut debts, "HGET large title", 20);
        }
        admit(&mut ledger, &mut debts, &encoded(&[line]), 100)
    };
    assert_eq!(admitted("HGET large title"), 100);
    assert_eq!(admitted("HGET large body"), 2);
    assert_eq!(admitted("HGET huge title"), 0);
    assert_eq!(admitted("GET huge"), 0);
    assert_eq!(admitted("LRANGE large 0 9"), 1);
    assert_eq!(admitted("LRANGE large 0 -1"), 0);
    assert_eq!(admitted("MGET large large large"), 0);
}

#[test]
fn the_fast_path_costs_the_same() {
    let requests =
        encoded(&["SET a 12345678", "GET a", "SET key-10 1234", "GET key-10"]).repeat(50);
    let total = |is_fast: bool| {
        let (mut costs, mut client, mut words) =
            (ByteCosts::new(true), Client::default(), Places::default());
        costs.renew(1 << 30, 1 << 20, 0, true);
        let mut batch = Batch::new(&mut costs, &mut client, Instant::now(), 1 << 30);
        let mut at = if is_fast {
            batch.add_plain(&requests)
        } else {
            0
        };
        assert_eq!(at == requests.len(), is_fast);
        while let Some(request) = Request::at(&requests, at, &mut words) {
            batch.add(&request).unwrap();
            at += request.bytes.len();
        }
        batch.total()
    };
    assert_eq!(total(true), total(false));
}

#[test]
fn an_item_takes_a_chunk_of_its_class_and_an_append_may_take_a_page() {
    let slabs = |free_pages| {
        let class = |chunk_bytes, free_chunks| SlabClass {
            chunk_bytes,
            free_chunks,
            pages: 1,
        };
        Some(Free::Slabs(Slabs {
            free_pages,
            classes: vec![class(128, 100), class(1024, 3), class(1 << 19, 0)],
            overhead_bytes: 59,
            stranding: Stranding::default(),
        }))
    };
    let admitted = |free_pages, requests: &[&[u8]]| {
        let (mut ledger, mut debts) = (Ledger::new(true), Debts::default());
        renew(&mut ledger, slabs(free_pages), Duration::ZERO);
        let (last, first) = requests.split_last().unwrap();
        first
            .iter()
            .for_each(|request| assert_eq!(admit(&mut ledger, &mut debts, request, 1), 1));
        admit(&mut ledger, &mut debts, last, 2000)
    };
    assert_eq!([0, 1].map(|pages| admitted(pages, &[&set(900)])), [3, 1027]);
    let append = encoded(&["APPEND key 0123456789"]);
    assert_eq!(admitted(0, &[&set(960), &append]), 0);
    assert_eq!(admitted(1, &[&set(960), &append]), 2);
}
