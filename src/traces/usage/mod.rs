//! Reads logs of commands, and counts for each key pattern what the application does with its keys.
//!
//! One pass counts the commands as they were sent, and executes them with their whole values to learn
//! the memory of the keys. Outcomes and patterns come from the log's analysis. Only gates, and logs
//! with keys that the analysis lacks, need an earlier pass for the names.

mod polls;
mod sent;
mod shared_words;
mod stored;
pub mod table;

use std::collections::BTreeSet;

use crate::execution::{DATABASES, EventKind, Executed, Execution};
use crate::key_pattern::of_traces::{KeyNames, Patterns};
use crate::reactions::Reactions;
use crate::trace::{Action, Exchange, Outcome, Request, Trace};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::usage::{NO_KEY, PatternUsage, Usage};
use sent::{SentCommand, SentCounter, is_pop};
use shared_words::SharedWords;
use stored::StoredCounter;
use table::KeyTable;

/// The commands whose cost grows with the whole database.
const DATABASE_COMMANDS: [&str; 7] = [
    "keys", "scan", "flushdb", "flushall", "swapdb", "save", "bgsave",
];
/// How the reply of a pop begins if it has taken nothing: nil, an empty array, or an error.
const EMPTY_REPLIES: [&[u8]; 4] = [b"$-1", b"*-1", b"*0", b"-"];
/// Further arguments of KEYS and SCAN are counted together.
const GLOBS_MAX: usize = 1000;

/// A log of commands.
pub struct Log<'a> {
    pub file: String,
    pub open: &'a dyn Fn() -> Result<Trace, String>,
    /// Without it, the server is known to have started empty, as that of a test suite does.
    pub reactions: Option<&'a Reactions>,
}

/// The table for up to `limit` records of a log, without its reactions.
pub fn table(log: &Log<'_>, limit: u64) -> Result<KeyTable, String> {
    let shared = &SharedWords::All;
    let patterns = match log.reactions.and_then(|all| all.patterns(limit)) {
        Some(patterns) => patterns,
        None => find_patterns(std::slice::from_ref(log), shared, limit)?.0,
    };
    Ok(KeyTable::of(&count(
        log,
        shared,
        limit,
        &patterns,
        Purpose::Table,
    )?))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// A table does not show how commands follow each other, which takes long to count.
    Table,
    Gate {
        has_round_trips: bool,
    },
}

/// For a gate, reads up to `limit` records of each log: a baseline, the candidate, and further baselines. All get the same patterns. Unless all
/// show round trips and replies, these are not used, so that the logs are counted alike.
pub fn read(logs: &[Log<'_>], limit: u64) -> Result<Vec<Usage>, String> {
    let shared = SharedWords::of(
        &logs
            .iter()
            .map(|log| (log.open)())
            .collect::<Result<Vec<_>, _>>()?,
    );
    let (patterns, has_round_trips) = find_patterns(logs, &shared, limit)?;
    let purpose = Purpose::Gate { has_round_trips };
    logs.iter()
        .map(|log| count(log, &shared, limit, &patterns, purpose))
        .collect()
}

/// Also returns whether all logs have replies.
fn find_patterns(
    logs: &[Log<'_>],
    shared: &SharedWords,
    limit: u64,
) -> Result<(Patterns, bool), String> {
    let (mut names, mut keys, mut are_recorded) = (KeyNames::default(), Vec::new(), true);
    let mut databases = BTreeSet::new();
    for (index, log) in logs.iter().enumerate() {
        let (trace, _) = for_each_command(log, shared, limit, &mut |words, request, _| {
            if databases.len() < DATABASES as usize {
                databases.insert(request.database);
            }
            if let Some(command) = Command::of(words).filter(|one| one.find_keys(words, &mut keys))
            {
                for name in keys.iter().filter_map(|place| words.get(*place)) {
                    let seen_as = shared.comparable(name);
                    match index {
                        0 | 1 => names.add(name, &seen_as, command.name, index == 1),
                        _ => names.add_further(name, &seen_as, command.name),
                    }
                }
            }
            if let Some(glob) = glob_of(words) {
                names.add_glob(&shared.comparable(glob), index == 1);
            }
        })?;
        are_recorded &= trace.is_recorded();
    }
    let mut patterns = names.patterns();
    // The analysis lacks the keys that only scripts name, and two logs need patterns that fit both.
    if let [log] = logs
        && let Some(reactions) = log.reactions
    {
        patterns.adopt(|name| {
            databases
                .iter()
                .find_map(|one| reactions.pattern(*one, name))
        });
    }
    Ok((patterns, are_recorded))
}

/// Returns the trace, and whether it has more than `limit` records.
fn for_each_command(
    log: &Log<'_>,
    shared: &SharedWords,
    limit: u64,
    tell: &mut impl FnMut(&[Vec<u8>], &Request<'_>, &Exchange<'_>),
) -> Result<(Trace, bool), String> {
    let (mut trace, mut left) = ((log.open)()?, limit);
    shared.restore_in(&mut trace);
    while let Some((request, exchange)) =
        trace.next_exchange().map_err(|error| error.to_string())?
    {
        if left == 0 {
            return Ok((trace, true));
        }
        left -= 1;
        if let Action::Command(words) = request.action {
            tell(words, &request, &exchange);
        }
    }
    Ok((trace, false))
}

fn count(
    log: &Log<'_>,
    shared: &SharedWords,
    limit: u64,
    patterns: &Patterns,
    purpose: Purpose,
) -> Result<Usage, String> {
    let mut counter = Counter {
        usage: Usage::default(),
        shared,
        patterns,
        sent: SentCounter::new(patterns, purpose != Purpose::Table),
        stored: StoredCounter::new(patterns, log.reactions),
        keys: Vec::new(),
    };
    let mut execution = Execution::new(ServerMemory::Redis88);
    let (trace, is_shortened) =
        for_each_command(log, shared, limit, &mut |words, request, exchange| {
            let mut exchange = *exchange;
            if matches!(purpose, Purpose::Gate { has_round_trips } if !has_round_trips) {
                exchange.round_trip = None;
                exchange
                    .reply
                    .take_if(|reply| reply.outcome != Outcome::Error);
            }
            counter.count_sent(words, request, &exchange);
            execution.accept(request, &exchange, &mut |executed| {
                counter.count_executed(executed)
            });
        })?;
    execution.finish(&mut |executed| counter.count_executed(executed));
    counter.sent.finish();
    counter.stored.finish();
    let names = patterns.names().iter().map(String::as_str).chain([NO_KEY]);
    let counts = counter.sent.sent.into_iter().zip(counter.stored.stored);
    let all = names
        .zip(counts)
        .enumerate()
        .map(|(index, (name, (sent, stored)))| PatternUsage {
            name: name.to_owned(),
            has_random_keys: patterns.has_random_keys(index),
            sent,
            stored,
        });
    let coverage = execution.coverage();
    Ok(Usage {
        file: log.file.clone(),
        is_recorded: trace.is_recorded(),
        is_shortened,
        has_unknown_words: (patterns.names().iter()).any(|name| shared.lacks_word_of(name)),
        gaps: trace.gaps().filter(|_| !is_shortened),
        exit_code: trace.exit_code(),
        left_out: coverage
            .sentence()
            .filter(|_| coverage.left_out_share() > 0.0),
        left_out_share: coverage.left_out_share(),
        round_trips: counter.sent.round_trips,
        patterns: all.collect(),
        sequences: counter.sent.sequences,
        order: counter.sent.order,
        ..counter.usage
    })
}

/// The argument of KEYS, or of SCAN's MATCH.
fn glob_of(words: &[Vec<u8>]) -> Option<&Vec<u8>> {
    match words {
        [name, glob] if name.eq_ignore_ascii_case(b"keys") => Some(glob),
        [name, options @ ..] if name.eq_ignore_ascii_case(b"scan") => options
            .iter()
            .skip_while(|word| !word.eq_ignore_ascii_case(b"match"))
            .nth(1),
        _ => None,
    }
}

struct Counter<'a> {
    usage: Usage,
    shared: &'a SharedWords,
    patterns: &'a Patterns,
    sent: SentCounter<'a>,
    stored: StoredCounter<'a>,
    keys: Vec<usize>,
}

impl Counter<'_> {
    fn count_sent(&mut self, words: &[Vec<u8>], request: &Request<'_>, exchange: &Exchange<'_>) {
        self.usage.commands += u64::from(!exchange.is_in_script);
        self.usage.span_ns.get_or_insert((request.at_ns, 0)).1 = request.at_ns;
        let Some(command) = Command::of(words) else {
            return;
        };
        if !command.find_keys(words, &mut self.keys) {
            self.keys.clear();
        }
        let error = exchange
            .reply
            .as_ref()
            .filter(|reply| reply.outcome == Outcome::Error);
        let error = error.map(|reply| reply.error.as_str());
        // The client sends the script itself next. How often that happens depends on what the server had loaded before.
        if error == Some("NOSCRIPT") {
            return;
        }
        // A trace with replies has a blocking command at the time of its reply.
        let waited_ns = match exchange.reply {
            Some(reply) if command.has(Flag::Blocking) => reply.latency_ns,
            _ => 0,
        };
        self.sent.count(&SentCommand {
            database: request.database,
            connection: exchange.connection,
            round_trip: exchange.round_trip,
            is_in_script: exchange.is_in_script,
            command,
            words,
            keys: &self.keys,
            error,
            sent_ns: request.at_ns.saturating_sub(waited_ns),
        });
        if self.keys.is_empty() && DATABASE_COMMANDS.contains(&command.name) {
            self.count_database_command(command, words, request.database);
        }
    }

    fn count_database_command(
        &mut self,
        command: &'static Command,
        words: &[Vec<u8>],
        database: u32,
    ) {
        let calls = &mut self.usage.database_commands;
        let mut call = (
            command.name,
            glob_of(words).map_or(String::new(), |glob| {
                self.patterns.of_glob(&self.shared.comparable(glob))
            }),
        );
        if calls.len() >= GLOBS_MAX && !calls.contains_key(&call) {
            call.1.clear();
        }
        *calls.entry(call).or_default() += 1;
        if command.name.starts_with("flush") {
            self.usage.flushes += 1;
            self.sent.note_in_order(self.patterns.names().len());
            self.sent
                .flush((command.name == "flushdb").then_some(database));
        }
    }

    fn count_executed(&mut self, executed: &Executed<'_>) {
        self.stored.count(executed);
        if !self.sent.is_for_gate {
            return;
        }
        for event in executed
            .events
            .iter()
            .filter(|event| matches!(event.kind, EventKind::Expired))
        {
            self.sent.note_expiry(executed.keys.name(event.key));
        }
        if is_pop(executed.command.command) {
            let is_empty = EMPTY_REPLIES
                .iter()
                .any(|start| executed.reply.starts_with(start));
            self.sent
                .note_pop(executed.command.exchange.connection, is_empty);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reactions::SampledSizes;
    use crate::reactions::test_log::TestLog;
    use cachebench_model::plan::TraceFormat;

    const LOG: &str = r#"1700000000.0 [0 127.0.0.1:5001] "GET" "page:1"
1700000000.1 [0 127.0.0.1:5001] "SET" "page:1" "abc" "EX" "5"
1700000001.0 [0 127.0.0.1:5001] "GET" "page:1"
1700000009.0 [0 127.0.0.1:5001] "GET" "page:1"
"#;

    fn first_row(log: &TestLog) -> table::PatternRow {
        rows(log, None).remove(0)
    }

    fn rows(log: &TestLog, sample: Option<&SampledSizes>) -> Vec<table::PatternRow> {
        let log = Log {
            file: "log".to_owned(),
            open: &|| Ok(log.trace()),
            reactions: Some(&log.analysed().with_sizes(sample)),
        };
        table(&log, u64::MAX).unwrap().patterns
    }

    #[test]
    fn a_table_has_the_figures_of_a_gate_and_reads_names_only_if_the_analysis_lacks_some() {
        for (last, passes) in [
            ("WATCH page:1", 1),
            ("WATCH lock:1", 2),
            ("RENAME new:1 page:1", 2),
        ] {
            let mut log = TestLog::default();
            for command in "WATCH cart:1,MULTI,INCR cart:1,SET page:1 a,EXEC,MGET page:1 page:2"
                .split(',')
                .chain([last])
            {
                log.send(command);
            }
            let opened = std::cell::Cell::new(0);
            let log = Log {
                file: "log".to_owned(),
                open: &|| {
                    opened.set(opened.get() + 1);
                    Ok(log.trace())
                },
                reactions: Some(&log.analysed()),
            };
            let table = table(&log, u64::MAX).unwrap();
            assert_eq!(opened.get(), passes, "{last}");
            assert_eq!(table, KeyTable::of(&read(&[log], u64::MAX).unwrap()[0]));
        }
    }

    #[test]
    fn a_sample_gives_the_sizes_of_values_from_before_the_log() {
        let mut log = TestLog::default();
        log.send("MSET page:9 12345 user:1 1234567");
        // `page:17` has the checksum of the hot key, but fewer reads.
        for key in "page:7 page:7 page:17 page:2 page:9 user:1 user:2 menu:1".split(' ') {
            log.send(&format!("GET {key}"));
        }
        let server = ServerMemory::Redis88;
        let overhead = server.key_without_value_bytes(6, false);
        let sample = SampledSizes {
            server,
            of_patterns: [("page:*".to_owned(), overhead + 100)].into(),
            of_hot_keys: [(b'7'.into(), overhead + 4000)].into(),
            checksum: |name| name[name.len() - 1].into(),
        };
        let read = |sample| -> Vec<_> {
            rows(&log, sample)
                .iter()
                .map(|row| (row.read_bytes, row.unsized_reads))
                .collect()
        };
        assert_eq!(read(None), [(5, 4), (7, 1), (0, 1)]);
        assert_eq!(read(Some(&sample)), [(8205, 0), (14, 0), (0, 1)]);
    }

    #[test]
    fn the_hit_ratio_of_a_warm_log_is_known_only_with_refills() {
        let mut log = TestLog::default();
        (0..90).for_each(|id| log.send(&format!("GET page:{id}")));
        let row = first_row(&log);
        assert_eq!((row.hit_ratio, row.assumed_lookups), (None, 90));
        (90..120).for_each(|id| log.miss(&format!("page:{id}")));
        let row = first_row(&log);
        assert_eq!((row.hit_ratio, row.assumed_lookups), (Some(0.75), 0));
    }

    #[test]
    fn a_key_from_before_the_log_may_have_a_ttl() {
        let counts = |commands: &[&str]| {
            let mut log = TestLog::default();
            commands.iter().for_each(|command| log.send(command));
            let row = first_row(&log);
            (row.keys_without_ttl, row.keys_with_unknown_ttl)
        };
        assert_eq!(
            counts(&["INCR cart:1", "HSET cart:2 a b", "SET cart:3 a KEEPTTL"]),
            (0, 3)
        );
        assert_eq!(
            counts(&["SET cart:1 a", "DEL cart:2", "HSET cart:2 a b"]),
            (2, 0)
        );
        assert_eq!(counts(&["FLUSHALL", "INCR cart:1"]), (1, 0));
    }

    #[test]
    fn a_key_that_is_created_again_counts_once() {
        let mut log = TestLog::default();
        for command in ["FLUSHDB", "SET page:1 a", "SET page:2 a", "GET page:2"].repeat(3) {
            log.send(command);
        }
        let row = first_row(&log);
        assert_eq!((row.keys, row.unread_keys, row.keys_without_ttl), (2, 1, 2));
    }

    #[test]
    fn a_key_with_one_hit_was_read_even_if_its_later_value_was_not() {
        let mut log = TestLog::default();
        for command in [
            "SET page:1 a",
            "GET page:1",
            "DEL page:1",
            "SET page:1 b",
            "SET page:2 a",
        ] {
            log.send(command);
        }
        assert_eq!(first_row(&log).unread_keys, 1);
    }

    #[test]
    fn a_log_gives_the_commands_hits_and_ttls_of_its_pattern() {
        let open = || {
            Trace::new("log", LOG.as_bytes(), &TraceFormat::Monitor)
                .map_err(|error| error.to_string())
        };
        let usage = read(
            &[Log {
                file: "log".to_owned(),
                open: &open,
                reactions: None,
            }],
            u64::MAX,
        )
        .unwrap()
        .remove(0);
        let pattern = usage.patterns.iter().find(|one| one.sent.keys > 0).unwrap();
        assert_eq!(
            (usage.commands, pattern.sent.commands, pattern.sent.keys),
            (4, 4, 1)
        );
        let stored = &pattern.stored;
        assert_eq!(
            (stored.hits, stored.misses, stored.keys_with_ttl),
            (1, 2, 1)
        );
    }

    #[test]
    fn refills_give_the_size_of_values_from_before_the_log() {
        for (read, write, value, bytes) in [
            ("GET", "SET", "value", 5),
            ("HGETALL", "HSET", "a 123 b 456", 8),
        ] {
            let mut log = TestLog::default();
            for id in 0..120 {
                log.send(&format!("{read} page:{id}"));
                if id % 4 == 0 {
                    log.send(&format!("{write} page:{id} {value}"));
                }
            }
            let row = first_row(&log);
            assert_eq!(
                (row.read_bytes, row.unsized_reads),
                (90 * bytes, 0),
                "{read}"
            );
        }
    }
}
