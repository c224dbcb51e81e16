//! Tests what a trace stores of a conversation.

use std::collections::BTreeSet;
use std::io::Cursor;

use super::conversation::Conversation;
use super::journal::Journal;
use super::trace_of;
use cachebench_traces::key_pattern::patterns;
use cachebench_traces::reduce::{Hashing, KeyedHash, NameHasher, Reducer};
use cachebench_traces::trace::recorded::write::{Block, Packer, Word};
use cachebench_traces::trace::recorded::{Context, Header};
use cachebench_traces::trace::{Action, Format, Trace};
use cachebench_traffic::slot;

/// The words of each command, and the kind and size of its reply.
fn read(file: Vec<u8>) -> Vec<(Vec<Vec<u8>>, String)> {
    let mut trace = Trace::new("t", Cursor::new(file), &Format::Monitor).unwrap();
    let mut all = Vec::new();
    while let Some((request, exchange)) = trace.next_exchange().unwrap() {
        let Action::Command(words) = request.action else {
            panic!("{request:?}");
        };
        let reply = exchange.reply.map_or("none".to_owned(), |reply| {
            format!(
                "{:?}{} {} {:?}",
                reply.outcome,
                reply.error.as_str(),
                reply.bytes,
                exchange.sizes
            )
        });
        all.push((words.to_vec(), reply));
    }
    all
}

fn stored_words(commands: &str, hashes_names: bool) -> Vec<Vec<Vec<u8>>> {
    let file = trace_of([(true, commands.as_bytes())], hashes_names).unwrap();
    read(file).into_iter().map(|(words, _)| words).collect()
}

#[test]
fn it_does_not_matter_where_the_bytes_are_split() {
    let long = "m".repeat(1500);
    let commands = format!(
        "*3\r\n$4\r\nSADD\r\n$1\r\ns\r\n$1500\r\n{long}\r\n*0\r\n\r\nMGET a \"b c\"\r\n*2\r\n$3\r\nGET\r\n$0\r\n\r\nGET e\r\nLRANGE l 0 1\r\n"
    );
    let replies = format!(
        ":1\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n*2\r\n|1\r\n+ttl\r\n:3\r\n$2\r\nhi\r\n_\r\n|1\r\n+a\r\n+b\r\n$0\r\n\r\n\
         !9\r\nOOM sorry\r\n*2\r\n+{long}\r\n*0\r\n"
    );
    let in_pieces = |size: usize| {
        let sent = commands.as_bytes().chunks(size).map(|piece| (true, piece));
        let received = replies.as_bytes().chunks(size).map(|piece| (false, piece));
        read(trace_of(sent.chain(received), false).unwrap())
    };
    let whole = in_pieces(usize::MAX);
    let replies: Vec<_> = whole.iter().map(|(_, reply)| reply.as_str()).collect();
    assert_eq!(
        replies,
        [
            "Value 4 []",
            "Value 29 [Some(2), None]",
            "Value 18 [Some(0)]",
            "ErrorOOM 15 []",
            "Value 1511 []"
        ]
    );
    assert_eq!(
        (whole[0].0[2].len(), &whole[1].0[2][..]),
        (1500, &b"b c"[..])
    );
    for size in 1..24 {
        assert_eq!(in_pieces(size), whole, "{size}");
    }
}

#[test]
fn a_replay_gets_what_it_needs_and_no_values() {
    for (sent, stored) in [
        ("SET k secret NX EX 60", "SET k xxxxxx NX EX 60"),
        ("SET k 4711", "SET k 4096"),
        ("SET k -17", "SET k -10"),
        ("SET k 3.75", "SET k 1.11"),
        ("SET k 0123abc", "SET k xxxxxxx"),
        ("INCRBY k 250", "INCRBY k 128"),
        (
            "ZRANGEBYSCORE k (1.5 +inf LIMIT 0 5",
            "ZRANGEBYSCORE k (1.5 +inf LIMIT 0 5",
        ),
        ("XRANGE k 17-0 + COUNT 2", "XRANGE k 17-0 + COUNT 2"),
        (
            "GEORADIUS k 13.40495 -52.52 5 km",
            "GEORADIUS k 13.4 -52.5 5 km",
        ),
        ("BITFIELD k GET u8 #2", "BITFIELD k GET u8 #2"),
        ("EVAL return 1 k word", "EVAL xxxxxx 1 k xxxx"),
        ("AUTH jane 1234", "AUTH *** ***"),
        ("acl setuser jane >pw", "acl setuser *** ***"),
        ("hunter2 EX", "UNKNOWN ***"),
        ("JSON.SET k . abc", "JSON.SET x x xxx"),
    ] {
        let words = stored_words(&format!("{sent}\r\n"), false).remove(0);
        assert_eq!(String::from_utf8(words.join(&b' ')).unwrap(), stored);
    }
}

#[test]
fn hashed_names_keep_patterns_lengths_and_hash_tags() {
    let person = |number: u8| format!("jane{}", char::from(b'a' + number % 26));
    let names = (0..60).flat_map(|number| {
        [
            format!("session:{number}"),
            format!("inbox:{{{}}}:mail{number}", person(number)),
            format!("cart:{}%40example.com:{number:04x}", person(number)),
            format!("{}:{number}", char::from(b'a' + number % 3)),
        ]
    });
    let rare = ["profile:{janea}", "d:1", "e:1", "f:1", "name:Jürgen"].map(str::to_owned);
    let names: Vec<_> = names.chain(rare).collect();
    let commands: String = names.iter().map(|name| format!("GET {name}\r\n")).collect();
    let stored = stored_words(&commands, true).into_iter();
    let hashed: Vec<_> = stored.map(|mut words| words.remove(1)).collect();
    let names: Vec<_> = names.into_iter().map(String::into_bytes).collect();
    let real = patterns(&names);
    assert_eq!(patterns(&hashed), real);
    assert_eq!(real[..2], ["session:*", "inbox:{*}:mail*"]);
    assert!(hashed.iter().map(Vec::len).eq(names.iter().map(Vec::len)));
    assert_eq!(hashed.iter().collect::<BTreeSet<_>>().len(), names.len());
    assert_eq!(slot::of_key(&hashed[1]), slot::of_key(&hashed[240]));
    let all = String::from_utf8_lossy(&hashed.join(&b' ')).into_owned();
    for word in ["jane", "example", "rgen"] {
        assert!(!all.contains(word), "{word}");
    }
}

/// A trace with a command at each of the times, whose only word is `word`.
fn file_with(times_us: &[u64], word: impl Fn(u64) -> Vec<u8>) -> Vec<u8> {
    let (mut file, mut block) = (Header::default().lines(), Block::default());
    for &at_us in times_us {
        let context = Context {
            at_us,
            ..Context::default()
        };
        block.command(&context, false, &word(at_us), None);
    }
    Packer::new().unwrap().pack(&block, &mut file).unwrap();
    file
}

#[test]
fn commands_are_read_in_the_order_in_which_they_were_sent() {
    let file = file_with(&[30, 10, 100_010, 20, 900_000, 800_000], |at_us| {
        let mut encoded = Vec::new();
        Word::Literal(at_us.to_string().as_bytes()).append_to(&mut encoded);
        encoded
    });
    let times: Vec<_> = read(file)
        .iter()
        .map(|(words, _)| String::from_utf8_lossy(&words[0]).parse::<u64>().unwrap())
        .collect();
    assert_eq!(times, [10, 20, 30, 100_010, 800_000, 900_000]);
}

#[test]
fn a_command_beyond_the_limit_is_refused_before_it_takes_memory() {
    let file = file_with(&[0], |_| {
        let mut encoded = Vec::new();
        Word::Size(u32::MAX).append_to(&mut encoded);
        encoded
    });
    let mut trace = Trace::new("t", Cursor::new(file), &Format::Monitor).unwrap();
    let error = trace.next().unwrap_err().to_string();
    assert!(error.contains("damaged"), "{error}");
}

#[test]
fn after_the_recording_no_name_is_hashed_but_replies_are_still_awaited() {
    let hasher = NameHasher::new(KeyedHash::new(b""), Hashing::Ids);
    let mut journal = Journal::new(Reducer::new(hasher));
    journal.until_us = 10;
    let mut conversation = Conversation::new(1, None);
    conversation.read_commands(b"GET early\r\n", 10, &mut journal);
    conversation.read_commands(b"GET late\r\nBLPOP queue 0\r\n", 11, &mut journal);
    conversation.read_replies(b"$-1\r\n", 12, &mut journal);
    assert!(conversation.expects_reply());
    conversation.read_replies(b"$-1\r\n", 13, &mut journal);
    assert!(!conversation.expects_reply());
    assert_eq!(journal.reducer.sample.names(), [b"early"]);
    assert_eq!(journal.totals.commands, 1);
    assert_eq!(journal.totals.too_large, 0);
}
