//! The verdicts on real traces depend neither on their speed nor on their ids.

use rand::rngs::Xoshiro256PlusPlus as Random;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::tests::objections;
use cachebench_model::command_table::Command;
use cachebench_model::plan::TraceFormat;
use cachebench_traces::trace::recorded::write::{Block, Detail, Packer, StoredReply, Word};
use cachebench_traces::trace::recorded::{Context, End};
use cachebench_traces::trace::{Action, Exchange, Outcome, Trace};

fn reply<'a>(exchange: &Exchange<'a>) -> Option<StoredReply<'a>> {
    let reply = exchange.reply?;
    let detail = match (exchange.sizes, reply.number) {
        _ if reply.outcome == Outcome::Error => Detail::Error(reply.error),
        (_, None) => Detail::None,
        ([], Some(number)) => Detail::Number(number),
        ([Some(length)], Some(number)) if number == i64::from(*length) => Detail::Length(*length),
        (sizes, _) => Detail::Sizes(sizes),
    };
    Some(StoredReply {
        outcome: reply.outcome,
        bytes: reply.bytes,
        detail,
    })
}

/// Returns the trace with its times multiplied by `factor`, and with other `digits` in the names of its keys.
fn changed(bytes: Vec<u8>, factor: f64, digits: [u8; 10]) -> Vec<u8> {
    let mut trace = Trace::new("", std::io::Cursor::new(bytes), &TraceFormat::Monitor).unwrap();
    let (mut file, mut packer, mut keys) = (
        trace.header().unwrap().lines(),
        Packer::new().unwrap(),
        Vec::new(),
    );
    let mut block = Block::default();
    while let Some((request, exchange)) = trace.next_exchange().unwrap() {
        let Action::Command(words) = request.action else {
            continue;
        };
        let has_keys =
            Command::of(words).is_some_and(|command| command.find_keys(words, &mut keys));
        let mut encoded = Vec::new();
        for (place, mut word) in words.iter().cloned().enumerate() {
            for byte in word
                .iter_mut()
                .filter(|byte| byte.is_ascii_digit() && has_keys && keys.contains(&place))
            {
                *byte = digits[usize::from(*byte - b'0')];
            }
            Word::Literal(&word).append_to(&mut encoded);
        }
        let micros = |nanos: u64| (nanos as f64 * factor / 1000.0) as u64;
        let context = Context {
            at_us: micros(request.at_ns),
            connection: exchange.connection,
            round_trip: exchange.round_trip.unwrap_or(0),
            database: request.database,
            latency_us: micros(exchange.reply.map_or(0, |reply| reply.latency_ns)),
        };
        block.command(&context, exchange.is_in_script, &encoded, reply(&exchange));
    }
    packer.pack(&block, &mut file).unwrap();
    let mut end = Block::default();
    end.end(&End::default(), packer.chain);
    packer.pack(&end, &mut file).unwrap();
    file
}

#[test]
fn stretched_and_renamed_traces_keep_their_verdicts() {
    let mut random = Random::seed_from_u64(1);
    for (application, regression) in [
        (
            "sidekiq",
            "`price:*`: 6 GETs in a row where there was one MGET",
        ),
        (
            "celery",
            "`account:*`: an extra round trip: 43 EXISTS where there were none",
        ),
        ("node", "`list:*`: 36 values are written and never read"),
    ] {
        for (candidate, first) in [("again", None), ("planted", Some(regression))] {
            let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/suites");
            let files = ["main", candidate]
                .map(|run| std::fs::read(format!("{folder}/{application}-{run}.trace")).unwrap());
            let expected = objections(files.clone(), &[]);
            assert_eq!(expected.first().map(String::as_str), first);
            let drawn =
                [(); 4].map(|()| [(); 2].map(|()| 100_f64.powf(random.random_range(-1.0..1.0))));
            for factors in [[0.01, 100.0], [100.0, 0.01]].into_iter().chain(drawn) {
                let files = [0, 1].map(|side| {
                    let mut digits = *b"0123456789";
                    // A public IPv6 address must still begin with 2.
                    digits[3..].shuffle(&mut random);
                    changed(files[side].clone(), factors[side], digits)
                });
                assert_eq!(
                    objections(files, &[]),
                    expected,
                    "{application}-{candidate} {factors:?}"
                );
            }
        }
    }
}
