//! Runs random sequences of commands on the embedded server and on redis-server. All replies must be equal, and so must be the
//! contents of the databases afterwards.
//!
//! [`Equality`] lists the permitted differences: the order of unordered replies, times that pass between two calls, random
//! choices, and the encoding of numbers after INCRBYFLOAT and COPY. TTLs are far apart from each other and from 0, so that a
//! difference of some milliseconds between the servers does not change which keys have expired.

use proptest::prelude::*;

use super::client::{Client, Command, Reply};
use super::embedded::Embedded;
use super::peer::Peer;
use super::templates::{
    HASH_TEMPLATES, LIST_TEMPLATES, SET_TEMPLATES, SORTED_SET_TEMPLATES, TEMPLATES,
    TRANSACTION_TEMPLATES,
};

/// Generates the words for a placeholder such as `<key>` in a command template: none, one or several.
fn placeholder(name: &str) -> BoxedStrategy<Vec<String>> {
    match name {
        "<key>" => choice(&["a", "b", "c", "d", "{a}e"]),
        "<value>" => values(),
        "<member>" => choice(&["a", "b", "c", "d", "10", "-5", "", "a member that is longer than what a compact form may hold, by a few bytes"]),
        "<score>" => choice(&["0", "1", "2", "-1.5", "3.1", "1e20", "inf", "-inf", "nan", "x"]),
        "<score-bound>" => choice(&["-inf", "+inf", "0", "1", "(1", "(3.1", "(inf", "", "(", "x"]),
        "<zadd-option>" => options(&["", "", "NX", "xx", "GT", "LT", "ch"]),
        "<zrange-option>" => options(&["", "", "WITHSCORES", "REV", "LIMIT <index> <index>", "y"]),
        "<side>" => choice(&["BEFORE", "after", "between"]),
        "<end>" => choice(&["LEFT", "right", "RIGHT", "up"]),
        "<lpos-option>" => options(&["", "", "RANK <index>", "COUNT <index>", "MAXLEN <index>", "y"]),
        "<lmpop-option>" => options(&["", "", "COUNT <index>", "COUNT"]),
        "<combine-option>" => options(&["", "", "WEIGHTS 2 1.5", "WEIGHTS 0 inf", "AGGREGATE MIN", "aggregate max", "WEIGHTS 1", "y"]),
        "<integer>" => choice(&["1", "-1", "0", "7", "1000", I64_MAX, I64_MIN, "01", "1.5", "x", ""]),
        // Cursors of SCAN differ between the servers, so only scans that start at 0 can be compared.
        "<cursor>" => choice(&["0", "", "x", "1x", "18446744073709551616"]),
        "<float>" => choice(&["1", "0.1", "-2.5", "1e3", "3.0e-5", "1e400", "inf", "nan", "x", "", " 1"]),
        "<index>" => choice(&["0", "1", "-1", "3", "-3", "10", "64", "-100", "x"]),
        // Like `<index>`, but without invalid numbers. If a command has two errors, the servers may report different ones.
        "<position>" => choice(&["0", "1", "-1", "3", "-3", "10", "64", "-100"]),
        "<bit>" => choice(&["0", "1", "1", "2", "x"]),
        "<bit-unit>" => choice(&["BIT", "byte"]),
        "<bit-operation>" => choice(&["AND", "or", "XOR", "NOT", "NAND"]),
        "<field-step>" => field_step(),
        "<field>" => choice(&["u1", "i5", "u8", "i16", "u63", "i64", "u64", "i0", "8", "u"]),
        "<field-offset>" => choice(&["0", "1", "#1", "13", "#3", "-1", "x"]),
        // With numbers closer to the limits of an i64, Redis's own overflow check overflows.
        "<field-value>" => choice(&["1", "-1", "0", "7", "1000", "4611686018427387904", "-4611686018427387904", "x"]),
        "<ttl>" => prop_oneof![8 => (1_000u32..1_000_000_000).prop_map(|number| one(number.to_string())), 2 => choice(&["0", "-1", "x", I64_MAX])].boxed(),
        "<date-s>" => prop_oneof![6 => (4_000_000_000u64..99_000_000_000).prop_map(|number| one(number.to_string())), 2 => choice(&["0", "1", "-1", "x", I64_MAX])].boxed(),
        "<date-ms>" => prop_oneof![6 => (4_000_000_000_000u64..99_000_000_000_000).prop_map(|number| one(number.to_string())), 2 => choice(&["0", "1", I64_MIN])].boxed(),
        "<restore-ttl>" => choice(&["0", "0", "5000000", "-1", "x"]),
        "<payload>" => choice(&["\0\u{1}v", PAYLOAD_OF_V, PAYLOAD_OF_V, PAYLOAD_OF_V]),
        "<database>" => choice(&["0", "1", "2", "2", "99", "-1", "x", "3000000000"]),
        "<pattern>" => choice(&["*", "a", "?", "[a-c]", "[^a]", "\\a", "{*", "x", ""]),
        "<set-option>" => options(&["NX", "xx", "GET", "KEEPTTL", "PERSIST", "y", "EX <ttl>", "PX <ttl>", "EXAT <date-s>", "PXAT <date-ms>", "EX"]),
        "<getex-option>" => options(&["", "PERSIST", "NX", "EX <ttl>", "px <ttl>", "EXAT <date-s>", "PXAT <date-ms>", "EXAT"]),
        "<expire-option>" => options(&["", "NX", "XX", "gt", "LT", "KEEPTTL"]),
        "<scan-option>" => options(&["COUNT 1000", "COUNT 0", "COUNT x", "TYPE string", "TYPE list", "MATCH", "y z"]),
        "<copy-option>" => options(&["", "", "REPLACE", "DB <database>", "DB", "y"]),
        "<flush-option>" => options(&["", "ASYNC", "sync", "y"]),
        "<lcs-option>" => options(&["", "LEN", "IDX", "WITHMATCHLEN", "MINMATCHLEN 2", "MINMATCHLEN x", "y"]),
        "<memory-option>" => options(&["", "SAMPLES 5", "SAMPLES -1", "SAMPLES", "y"]),
        "<restore-option>" => options(&["", "", "REPLACE", "REPLACE", "ABSTTL", "IDLETIME 100000", "IDLETIME -1", "FREQ 7", "FREQ 256", "y"]),
        word => super::streams::placeholder(word)
            .or_else(|| super::hyperloglog_geo_sort::placeholder(word))
            .unwrap_or_else(|| Just(one(word)).boxed()),
    }
}

const I64_MAX: &str = "9223372036854775807";
const I64_MIN: &str = "-9223372036854775808";

/// A word in the templates that is replaced by the DUMP payload of the string `v`. The payload itself is not valid
/// UTF-8.
const PAYLOAD_OF_V: &str = "<payload of v>";
const PAYLOAD_OF_V_BYTES: &[u8] = b"\x00\x01v\x06\x00\x07\xe5\xa62\xecm\xb6]";

pub(crate) fn one(word: impl Into<String>) -> Vec<String> {
    vec![word.into()]
}

pub(crate) fn choice(words: &'static [&'static str]) -> BoxedStrategy<Vec<String>> {
    prop::sample::select(words).prop_map(one).boxed()
}

/// Generates one of several options of a command. Each option is a template itself, and an empty one adds no word.
pub(crate) fn options(templates: &'static [&'static str]) -> BoxedStrategy<Vec<String>> {
    prop::sample::select(templates)
        .prop_flat_map(filled)
        .boxed()
}

fn values() -> BoxedStrategy<Vec<String>> {
    prop_oneof![
        choice(&[
            "v",
            "10",
            "-5",
            "0",
            "3.5",
            "007",
            "",
            I64_MAX,
            "12345678901",
            "ohmytext",
            "mynewtext",
            " 5"
        ]),
        (0usize..70).prop_map(|length| one("x".repeat(length))),
        prop::collection::vec(prop::sample::select(&b"ab\0\n"[..]), 0..50)
            .prop_map(|bytes| one(String::from_utf8_lossy(&bytes))),
    ]
    .boxed()
}

fn field_step() -> BoxedStrategy<Vec<String>> {
    options(&[
        "",
        "GET <field> <field-offset>",
        "SET <field> <field-offset> <field-value>",
        "INCRBY <field> <field-offset> <field-value>",
        "OVERFLOW SAT",
        "OVERFLOW FAIL",
        "OVERFLOW WRAP",
        "OVERFLOW NONE",
    ])
}

/// Replaces all placeholders of a command template by generated words.
fn filled(template: &'static str) -> BoxedStrategy<Vec<String>> {
    let slots: Vec<_> = template.split_whitespace().map(placeholder).collect();
    slots.prop_map(|words| words.concat()).boxed()
}

fn commands() -> impl Strategy<Value = Command> {
    commands_of(TEMPLATES)
}

pub(crate) fn commands_of(templates: &'static [&'static str]) -> impl Strategy<Value = Command> {
    let bytes = |word: String| {
        if word == PAYLOAD_OF_V {
            PAYLOAD_OF_V_BYTES.to_vec()
        } else {
            word.into_bytes()
        }
    };
    let words = prop::sample::select(templates).prop_flat_map(filled);
    words.prop_map(move |words| Command(words.into_iter().map(bytes).collect()))
}

/// How exactly the replies of the two servers to a command must agree.
#[derive(Clone, Copy, PartialEq)]
enum Equality {
    /// All bytes of the replies must be equal.
    Exact,
    /// The order of the elements in the replies may differ.
    Unordered,
    /// Numbers in the replies may differ by up to this value, which is one minute in seconds or milliseconds.
    Near(i64),
    /// Only the types of the replies must be equal.
    Kind,
    /// Both commands must succeed or return the same error.
    Refusal,
}

/// Returns how exactly the replies to `command` must agree if it occurs in `script` or runs after it.
fn equality(command: &Command, script: &[Command]) -> Equality {
    let has = |name: &str| script.iter().any(|command| command.word(0) == name);
    match (command.word(0).as_str(), command.word(1).as_str()) {
        (
            "KEYS" | "SCAN" | "SMEMBERS" | "SUNION" | "SINTER" | "SDIFF" | "SPOP" | "SRANDMEMBER",
            _,
        )
        | ("HKEYS" | "HVALS" | "HGETALL" | "SSCAN" | "HSCAN" | "HRANDFIELD", _) => {
            Equality::Unordered
        }
        ("TTL" | "EXPIRETIME", _) | ("OBJECT", "IDLETIME") => Equality::Near(60),
        ("PTTL" | "PEXPIRETIME", _) => Equality::Near(60_000),
        ("RANDOMKEY", _) => Equality::Kind,
        // DBSIZE counts expired keys that were not removed yet, and SCAN and RANDOMKEY remove different ones on each
        // server.
        ("DBSIZE", _) if has("SCAN") || has("RANDOMKEY") => Equality::Kind,
        // Redis replies to MEMORY USAGE even for an expired key, as long as no other command has accessed the key.
        ("MEMORY", "USAGE") => Equality::Refusal,
        ("OBJECT", "ENCODING" | "REFCOUNT") if has("INCRBYFLOAT") => Equality::Kind,
        // SORT in Redis converts a sorted set to its large encoding.
        ("DUMP", _) | ("OBJECT", "ENCODING") if has("SORT") || has("SORT_RO") => Equality::Kind,
        ("OBJECT", "REFCOUNT") if has("COPY") => Equality::Kind,
        _ => Equality::Exact,
    }
}

fn replies_match(equality: Equality, ours: &Reply, theirs: &Reply) -> bool {
    match (equality, ours, theirs) {
        (Equality::Unordered, ours, theirs) => ours.clone().sorted() == theirs.clone().sorted(),
        (Equality::Near(most), Reply::Integer(ours), Reply::Integer(theirs)) => {
            (ours - theirs).abs() <= most && (*ours < 0) == (*theirs < 0)
        }
        (Equality::Refusal, ours, theirs) if ![ours, theirs].into_iter().any(Reply::is_error) => {
            true
        }
        (Equality::Kind, ours, theirs) if !ours.is_error() => {
            std::mem::discriminant(ours) == std::mem::discriminant(theirs)
        }
        _ => ours == theirs,
    }
}

/// A connection to each server, and the commands of the current test case.
pub(crate) struct Pair<'s> {
    pub(crate) ours: Client,
    pub(crate) theirs: Client,
    pub(crate) script: &'s [Command],
}

impl Pair<'_> {
    /// Runs the commands on both servers, and compares the replies and the contents of the databases. Returns the first
    /// difference.
    pub(crate) fn compare(&mut self, resp3: bool) -> Result<(), String> {
        for client in [&mut self.ours, &mut self.theirs] {
            client.line("FLUSHALL");
            client.line(if resp3 { "HELLO 3" } else { "HELLO 2" });
        }
        self.ask(self.script)?;
        self.compare_contents()
            .map_err(|what| format!("what is left: {what}"))
    }

    /// Sends the same commands to both servers and returns the first reply that differs more than permitted.
    fn ask(&mut self, commands: &[Command]) -> Result<(), String> {
        let replies = self
            .ours
            .pipeline(commands)
            .into_iter()
            .zip(self.theirs.pipeline(commands));
        for (index, (command, (ours, theirs))) in commands.iter().zip(replies).enumerate() {
            if !replies_match(equality(command, self.script), &ours, &theirs) {
                let before = &commands[..index];
                return Err(format!(
                    "{before:#?}\n{command:?}\nanswered {ours:?}\nbut on redis-server {theirs:?}"
                ));
            }
        }
        Ok(())
    }

    /// Compares the contents of the databases that the test commands can access.
    fn compare_contents(&mut self) -> Result<(), String> {
        for db in 0..3 {
            let lines = [
                format!("SELECT {db}"),
                "KEYS *".to_owned(),
                "DBSIZE".to_owned(),
            ];
            self.ask(&lines.map(|line| Command::line(&line)))?;
            for key in self.theirs.line("KEYS *").items() {
                let key = key.bytes();
                let questions: [&[&[u8]]; 4] = [
                    &[b"DUMP", &key],
                    &[b"OBJECT", b"ENCODING", &key],
                    &[b"PEXPIRETIME", &key],
                    &[b"TYPE", &key],
                ];
                self.ask(&questions.map(Command::words))?;
            }
        }
        Ok(())
    }
}

/// Starts the embedded server and redis-server. Both remove expired keys only on access, so that the result does not
/// depend on the time of the active expire cycle.
pub(crate) fn servers() -> Option<(Embedded, Peer)> {
    let peer = Peer::start(&["--enable-debug-command", "yes"])?;
    let embedded = Embedded::start();
    for mut client in [peer.client(), embedded.client()] {
        assert_eq!(client.line("DEBUG SET-ACTIVE-EXPIRE 0"), Reply::ok());
    }
    Some((embedded, peer))
}

#[test]
fn random_commands_have_the_same_replies() {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    proptest!(|(script in prop::collection::vec(commands(), 1..60), resp3: bool)| {
        let mut pair = Pair { ours: embedded.client(), theirs: peer.client(), script: &script };
        let outcome = pair.compare(resp3);
        prop_assert!(outcome.is_ok(), "{}", outcome.unwrap_err());
    });
}

#[test]
fn sorted_set_commands_have_the_same_replies_and_events() {
    compare_replies_and_events(SORTED_SET_TEMPLATES);
}

/// A product of a weight and a score can be -0, which only the compact encoding stores as 0.
#[test]
fn zunionstore_keeps_the_sign_of_zero_in_a_large_set() {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    let long = "m".repeat(65);
    let replies = [embedded.client(), peer.client()].map(|mut client| {
        let commands = [
            "FLUSHALL".to_owned(),
            format!("ZADD source -1 a 0 {long}"),
            "ZUNIONSTORE large 1 source WEIGHTS 0".to_owned(),
            "ZADD source -1 b".to_owned(),
            "ZREM source a".to_owned(),
            format!("ZREM source {long}"),
            "ZUNIONSTORE small 1 source WEIGHTS 0".to_owned(),
            "ZRANGE large 0 -1 WITHSCORES".to_owned(),
            "ZRANGE small 0 -1 WITHSCORES".to_owned(),
        ];
        commands.map(|command| format!("{:?}", client.line(&command)))
    });
    assert_eq!(replies[0], replies[1]);
    assert!(replies[0][7].contains("-0"), "{}", replies[0][7]);
}

#[test]
fn list_commands_have_the_same_replies_and_events() {
    compare_replies_and_events(LIST_TEMPLATES);
}

#[test]
fn hash_commands_have_the_same_replies_and_events() {
    compare_replies_and_events(HASH_TEMPLATES);
}

#[test]
fn set_commands_have_the_same_replies_and_events() {
    compare_replies_and_events(SET_TEMPLATES);
}

#[test]
fn transactions_have_the_same_replies_and_events() {
    compare_replies_and_events(TRANSACTION_TEMPLATES);
}

/// Runs random commands on both servers, and compares the replies and the contents of the databases. Then runs the same
/// commands again and compares the keyspace notifications.
fn compare_replies_and_events(templates: &'static [&'static str]) {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    proptest!(|(script in prop::collection::vec(commands_of(templates), 1..60), resp3: bool)| {
        let mut pair = Pair { ours: embedded.client(), theirs: peer.client(), script: &script };
        for client in [&mut pair.ours, &mut pair.theirs] {
            client.line("FLUSHALL");
            client.line(if resp3 { "HELLO 3" } else { "HELLO 2" });
        }
        let outcome = pair.ask(&script);
        prop_assert!(outcome.is_ok(), "{}", outcome.unwrap_err());
        let mut digests = [embedded.client(), peer.client()].map(|mut client| client.line("DEBUG DIGEST"));
        let [ours, theirs] = &mut digests;
        prop_assert_eq!(ours, theirs, "what is left");
        for mut client in [embedded.client(), peer.client()] {
            client.line("FLUSHALL");
        }
        let ours = events(&mut subscriber(embedded.client()), &mut embedded.client(), &script);
        let theirs = events(&mut subscriber(peer.client()), &mut peer.client(), &script);
        prop_assert_eq!(ours, theirs);
    });
}

/// Runs the commands and returns the keyspace notifications that a subscriber receives. A message to a separate channel
/// marks the end of the notifications.
pub(crate) fn events(
    subscriber: &mut Client,
    client: &mut Client,
    commands: &[Command],
) -> Vec<String> {
    client.pipeline(commands);
    // One of the random commands may have started a transaction, which RESET discards.
    client.line("RESET");
    client.line("PUBLISH __keyend__:all done");
    let messages = std::iter::from_fn(|| {
        let message = subscriber.read();
        let [_, _, channel, content] = message.items() else {
            panic!("no message: {message:?}")
        };
        let is_last = channel.text() == "__keyend__:all";
        (!is_last).then(|| format!("{channel:?} {content:?}"))
    });
    messages.collect()
}

pub(crate) fn subscriber(mut client: Client) -> Client {
    client.line("CONFIG SET notify-keyspace-events KEAmn");
    client.line("PSUBSCRIBE __key*");
    client
}

#[test]
fn random_commands_have_the_same_events() {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    // These commands treat expired keys differently in Redis: SCAN with TYPE reports a key miss, MEMORY USAGE does not remove the
    // key, RANDOMKEY removes only the key that it selects, and BITOP deletes an expired destination.
    let told_alike = |command: &Command| {
        !["SCAN", "MEMORY", "RANDOMKEY", "BITOP"].contains(&command.word(0).as_str())
    };
    let command = commands().prop_filter("told alike", told_alike);
    proptest!(|(script in prop::collection::vec(command, 1..40))| {
        peer.client().line("FLUSHALL");
        embedded.client().line("FLUSHALL");
        let ours = events(&mut subscriber(embedded.client()), &mut embedded.client(), &script);
        let theirs = events(&mut subscriber(peer.client()), &mut peer.client(), &script);
        prop_assert_eq!(ours, theirs);
    });
}

#[test]
fn restore_replaces_an_expired_key_with_the_same_events() {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    let script = ["x", "0", "1"].map(|ttl| {
        let payload = b"\x00\x01v\x06\x00\x07\xe5\xa62\xecm\xb6]";
        let restore = [
            &b"RESTORE"[..],
            b"c",
            ttl.as_bytes(),
            payload,
            b"REPLACE",
            b"ABSTTL",
        ];
        [
            Command::line("SET c v EXAT 1"),
            Command::words(&restore),
            Command::line("FLUSHALL"),
        ]
    });
    let [ours, theirs] = [
        (embedded.client(), embedded.client()),
        (peer.client(), peer.client()),
    ]
    .map(|(listener, mut client)| {
        events(
            &mut subscriber(listener),
            &mut client,
            script.as_flattened(),
        )
    });
    assert_eq!(ours, theirs);
    assert!(
        ours.iter().any(|event| event.contains("restore")),
        "{ours:?}"
    );
}

#[test]
fn a_write_that_changes_nothing_is_an_access() {
    let Some((embedded, peer)) = servers() else {
        return;
    };
    let cases = [
        ("SET k v", "DECR k"),
        ("SET k v", "INCRBYFLOAT k 1"),
        ("SET k v", "SETRANGE k 999999999 v"),
        ("SET k v", "RESTORE k 0 x"),
        ("SET k v", "LPOP k"),
        ("MSET k v other v", "RENAMENX other k"),
        ("MSET k v other v", "COPY other k"),
        ("PFADD k a", "PFADD k a"),
        ("HSET k f v", "HINCRBY k f 1"),
        ("HSET k f v", "APPEND k v"),
        ("RPUSH k a", "LSET k 9 b"),
        ("RPUSH k a", "RPOP k 0"),
        ("SADD k a", "SMOVE k other b"),
        ("ZADD k 1 a", "ZPOPMIN k 0"),
    ];
    for mut client in [peer.client(), embedded.client()] {
        for (setup, write) in cases {
            client.line("FLUSHALL");
            client.line(setup);
            let dump = client.line("DUMP k").bytes();
            let restore: [&[u8]; _] = [
                b"RESTORE",
                b"k",
                b"0",
                &dump,
                b"REPLACE",
                b"IDLETIME",
                b"100000",
            ];
            assert_eq!(client.pipeline(&[Command::words(&restore)]), [Reply::ok()]);
            client.line(write);
            let idle = client.line("OBJECT IDLETIME k");
            assert!(
                matches!(idle, Reply::Integer(0..1_000)),
                "{write}: {idle:?}"
            );
        }
    }
}
