//! Reads the log of memcached's `watch fetchers mutations`. It has replies and sizes but no values, like a trace of
//! `cachebench record`, so it is converted into one while it is read.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufRead, Cursor, Read};
use std::sync::LazyLock;

use cachebench_model::plan::memcached_options::{PAGE_BYTES, chunk_sizes, item_overhead_bytes};
use serde::{Deserialize, Serialize};

use super::exchange::Outcome;
use super::recorded::write::{Block, Detail, Packer, StoredReply, Word};
use super::recorded::{Context, End, Header, MEMCACHED_WATCH};

/// Each thread of the server has its own buffer, so the lines are sorted among so many neighbours.
const WINDOW: usize = 1 << 15;
/// Other threads log at most so many lines between a deletion and its lookup. A guess, which bounds the search in a log without lookups.
const LOOKUP_DISTANCE_MAX: usize = 4096;
const BLOCK_COMMANDS: u64 = 2048;
/// A key has at most 250 bytes, each of which can take three in a line.
const LINE_BYTES_MAX: u64 = 2048;

/// Reads the next line, or the next part of a line that memcached cannot have written. Returns `false` at the end.
pub fn next_line(text: &mut dyn BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    Ok(text.take(LINE_BYTES_MAX).read_until(b'\n', line)? > 0)
}

/// The value of `name=value` in a line of a log or a metadump.
pub fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.split_ascii_whitespace()
        .find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}

/// The name of the key in such a line.
pub fn key(line: &str) -> Option<Vec<u8>> {
    Some(percent_encoding::percent_decode_str(field(line, "key")?).collect())
}

fn time_us(line: &str) -> Option<u64> {
    field(line, "gid")?;
    // The microseconds have no leading zeros.
    let (seconds, micros) = field(line, "ts")
        .filter(|_| line.starts_with("ts="))?
        .split_once('.')?;
    Some(
        u64::from(seconds.parse::<u32>().ok()?) * 1_000_000
            + u64::from(micros.parse::<u32>().ok()?),
    )
}

/// The time of the first line, if a file that begins like this is such a log.
pub fn started_us(begin: &[u8]) -> Option<u64> {
    String::from_utf8_lossy(begin).lines().find_map(time_us)
}

/// The number of lost lines for which this line stands.
pub fn skipped(line: &str) -> Option<u64> {
    line.trim().strip_prefix("skipped=")?.parse().ok()
}

/// The size of a value in the middle of a slab class, with memcached's default settings.
fn size_in_class(class: u64, key: &[u8]) -> u64 {
    static CHUNKS: LazyLock<Vec<u64>> = LazyLock::new(|| chunk_sizes(48, 1.25, PAGE_BYTES / 2));
    let overhead = item_overhead_bytes(true) + key.len() as u64;
    let (least, most) = match CHUNKS[..CHUNKS.len().min(class as usize)] {
        [] => return 0,
        [first] => (overhead, first),
        [.., smaller, own] => (smaller.max(overhead), own),
    };
    least.midpoint(most).saturating_sub(overhead)
}

/// What only the whole log shows about itself.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Findings {
    events: u64,
    lost_lines: u64,
    has_sizes: bool,
    has_lookups: bool,
    has_stores: bool,
    has_deletions: bool,
}

impl Findings {
    /// Says how much of the traffic is missing.
    pub(super) fn loss(self) -> Option<String> {
        (self.lost_lines > 0).then(|| {
            format!(
                "memcached has dropped up to {} of the commands from its log, and kept {} lines",
                self.lost_lines, self.events
            )
        })
    }

    /// Says what the lines do not show.
    pub(super) fn remark(self) -> Option<String> {
        let lacks = [
            (
                self.has_sizes,
                "the log has no sizes, as before memcached 1.6.11, so they are estimated from the slab classes. They can \
                be off by an eighth, and by more for the smallest and largest values or with the server's options -f and -n",
            ),
            (
                self.has_lookups,
                "the log has no reads; if the application sends any, save `watch fetchers mutations`",
            ),
            (
                self.has_stores,
                "the log has no writes; if it was saved without `mutations`, each write counts as a read",
            ),
            (
                self.has_deletions,
                "the log shows no deletes; if the application sends any, they count as reads, because memcached marks them only from \
                1.6.20 on, with `watch deletions`",
            ),
        ];
        lacks
            .into_iter()
            .filter(|(has, _)| !has)
            .map(|(_, text)| text.to_owned())
            .reduce(|first, next| format!("{first}. Also, {next}"))
    }
}

/// The order of events. The server's `gid` decides within a microsecond.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    at_us: u64,
    gid: u64,
    number: u64,
}

struct Event {
    command: &'static str,
    condition: Option<&'static str>,
    key: Vec<u8>,
    connection: u64,
    size: u32,
    ttl_s: u64,
    has_succeeded: bool,
}

impl Event {
    fn of(line: &str) -> Option<Self> {
        let number = |name| {
            field(line, name)
                .and_then(|text| text.parse::<u64>().ok())
                .unwrap_or(0)
        };
        let has_succeeded = matches!(field(line, "status"), None | Some("found" | "stored"));
        let (command, condition) = match (field(line, "type")?, field(line, "cmd"), has_succeeded) {
            ("item_get", ..) => ("GET", None),
            ("deleted", ..) => ("DEL", None),
            ("item_store", Some("append" | "prepend"), true) => ("APPEND", None),
            // A date in the past is logged as a TTL that has wrapped around.
            ("item_store", _, true) if i32::try_from(number("ttl")).is_err() => ("DEL", None),
            // A successful `add` has no condition, because the log may lack the deletion before it.
            ("item_store", _, true) => ("SET", None),
            ("item_store", Some("add"), false) => ("SET", Some("NX")),
            ("item_store", _, false) => ("SET", Some("XX")),
            _ => return None,
        };
        let key = key(line)?;
        let size = match field(line, "size") {
            Some(_) => number("size"),
            None => size_in_class(number("clsid"), &key),
        };
        Some(Self {
            command,
            condition,
            key,
            connection: number("cfd"),
            size: size.try_into().ok()?,
            ttl_s: number("ttl"),
            has_succeeded,
        })
    }

    fn append_to(&self, block: &mut Block, context: &Context) {
        let (ttl, mut bytes) = (self.ttl_s.to_string(), Vec::new());
        let mut words = vec![
            Word::Literal(self.command.as_bytes()),
            Word::Literal(&self.key),
        ];
        words.extend(matches!(self.command, "SET" | "APPEND").then_some(Word::Size(self.size)));
        words.extend(self.condition.map(|word| Word::Literal(word.as_bytes())));
        if self.command == "SET" && self.ttl_s > 0 {
            words.extend([Word::Literal(b"EX"), Word::Literal(ttl.as_bytes())]);
        }
        words
            .into_iter()
            .for_each(|word| word.append_to(&mut bytes));
        let (outcome, size, detail) = match self.command {
            "DEL" => (Outcome::Value, 0, Detail::Number(self.has_succeeded.into())),
            _ if !self.has_succeeded => (Outcome::Nil, 0, Detail::None),
            "GET" => (Outcome::Value, self.size, Detail::Length(self.size)),
            _ => (Outcome::Value, 0, Detail::None),
        };
        block.command(
            context,
            false,
            &bytes,
            Some(StoredReply {
                outcome,
                bytes: size.into(),
                detail,
            }),
        );
    }
}

/// The bytes of the trace for a log.
pub(super) struct AsTrace<R> {
    text: R,
    waiting: BTreeMap<Place, Event>,
    /// The last event of each connection, if that is a lookup.
    lookups: HashMap<u64, Place>,
    /// The key of a refused `set`. The server looks it up next, to delete its old value.
    refused: Option<Vec<u8>>,
    findings: Findings,
    started_us: u64,
    context: Context,
    packer: Packer,
    packed: Cursor<Vec<u8>>,
    has_ended: bool,
}

impl<R: BufRead> AsTrace<R> {
    pub(super) fn new(text: R, started_us: u64) -> io::Result<Self> {
        let header = Header {
            program: MEMCACHED_WATCH.to_owned(),
            started_us,
            has_script_commands: true,
            ..Header::default()
        };
        Ok(Self {
            text,
            waiting: BTreeMap::new(),
            lookups: HashMap::new(),
            refused: None,
            findings: Findings::default(),
            started_us,
            context: Context::default(),
            packer: Packer::new()?,
            packed: Cursor::new(header.lines()),
            has_ended: false,
        })
    }

    fn add(&mut self, line: &str) {
        let findings = &mut self.findings;
        let has = |name| field(line, name).is_some_and(|value| !value.is_empty());
        // A log that was ended with Ctrl-C can stop in the middle of a line.
        let is_whole = line.ends_with('\n') || has("size") || !findings.has_sizes && has("cfd");
        let Some((at_us, event)) = time_us(line).zip(Event::of(line)).filter(|_| is_whole) else {
            let is_damaged = line.contains("type=item_") && line.ends_with('\n');
            findings.lost_lines = findings
                .lost_lines
                .saturating_add(skipped(line).unwrap_or(is_damaged.into()));
            return;
        };
        findings.events += 1;
        findings.has_sizes = findings.has_sizes || has("size");
        let gid = field(line, "gid").and_then(|gid| gid.parse().ok());
        let place = Place {
            at_us,
            gid: gid.unwrap_or(0),
            number: findings.events,
        };
        if let Some(request) = self.request(line, place, event) {
            self.waiting.insert(place, request);
        }
    }

    /// What a client has sent for `event`. The server looks a key up to change it, and logs that like a read, so that is taken back.
    fn request(&mut self, line: &str, place: Place, mut event: Event) -> Option<Event> {
        if event.command == "GET" {
            self.findings.has_lookups = true;
            if self.refused.take_if(|key| *key == event.key).is_some() {
                event.command = "DEL";
            } else {
                self.lookups.insert(event.connection, place);
            }
        } else if field(line, "type") == Some("deleted") {
            self.findings.has_deletions = true;
            // The line names no connection. But the key is locked from its lookup on, so that is the latest one.
            let mut earlier = self.waiting.range(..place).rev().take(LOOKUP_DISTANCE_MAX);
            if let Some((&own, lookup)) =
                earlier.find(|(_, other)| other.command == "GET" && other.key == event.key)
            {
                event.connection = lookup.connection;
                self.waiting.remove(&own);
                if self.lookups.get(&event.connection) == Some(&own) {
                    self.lookups.remove(&event.connection);
                }
            }
        } else if matches!(field(line, "status"), Some("too_large" | "no_memory")) {
            self.findings.has_stores = true;
            // The binary protocol logs its command as `null`.
            self.refused = matches!(field(line, "cmd"), Some("set" | "null")).then_some(event.key);
            return None;
        } else {
            self.findings.has_stores = true;
            let found = self
                .take_lookup(&event)
                .filter(|lookup| lookup.has_succeeded);
            // An append is logged with the size of the whole new value.
            match (event.command, found) {
                ("APPEND", Some(old)) => event.size = event.size.saturating_sub(old.size),
                ("APPEND", None) => event.command = "SET",
                _ => {}
            }
        }
        Some(event)
    }

    fn take_lookup(&mut self, store: &Event) -> Option<Event> {
        let place = self.lookups.remove(&store.connection)?;
        (self.waiting.get(&place)?.key == store.key).then(|| self.waiting.remove(&place))?
    }

    fn pack_block(&mut self) -> io::Result<()> {
        let mut block = Block::default();
        let mut line = Vec::new();
        while block.commands() < BLOCK_COMMANDS && !self.has_ended {
            line.clear();
            if self.waiting.len() < WINDOW && next_line(&mut self.text, &mut line)? {
                self.add(&String::from_utf8_lossy(&line));
            } else if let Some((place, event)) = self.waiting.pop_first() {
                if self.lookups.get(&event.connection) == Some(&place) {
                    self.lookups.remove(&event.connection);
                }
                self.context.at_us = self
                    .context
                    .at_us
                    .max(place.at_us.saturating_sub(self.started_us));
                self.context.connection = event.connection;
                self.context.round_trip += 1;
                event.append_to(&mut block, &self.context);
            } else {
                self.has_ended = true;
            }
        }
        if self.has_ended {
            let end = End {
                memcached: Some(self.findings),
                ..End::default()
            };
            block.end(&end, self.packer.chain);
        }
        self.packed = Cursor::default();
        self.packer.pack(&block, self.packed.get_mut())
    }
}

impl<R: BufRead> Read for AsTrace<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.packed.fill_buf()?.is_empty() && !self.has_ended {
            self.pack_block()?;
        }
        self.packed.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use crate::trace::{Action, Format, Outcome, Trace};

    #[test]
    fn a_log_is_sorted_and_lacks_the_servers_own_lookups() {
        let log = "OK\r\n\
            ts=7.5 gid=1 type=item_get key=a%3A1 status=not_found clsid=0 cfd=9 size=0\n\
            ts=7.100 gid=4 type=item_get key=a%3A1 status=found clsid=1 cfd=8 size=3\n\
            ts=7.20 gid=2 type=item_get key=a%3A1 status=not_found clsid=0 cfd=9 size=0\n\
            ts=7.25 gid=3 type=item_store key=a%3A1 status=stored cmd=add ttl=60 clsid=1 cfd=9 size=3\n\
            skipped=12\n";
        let mut trace = Trace::new("log", log.as_bytes(), &Format::Monitor).unwrap();
        for (at_ns, command, outcome) in [
            (0, "GET a:1", Outcome::Nil),
            (20_000, "SET a:1 xxx EX 60", Outcome::Value),
            (95_000, "GET a:1", Outcome::Value),
        ] {
            let (request, exchange) = trace.next_exchange().unwrap().unwrap();
            let words = Vec::from_iter(command.split(' ').map(Vec::from));
            assert_eq!(
                (
                    request.at_ns,
                    request.action,
                    exchange.reply.unwrap().outcome
                ),
                (at_ns, Action::Command(&words), outcome)
            );
        }
        assert!(trace.next().unwrap().is_none());
        assert!(trace.gaps().unwrap().contains("12 of the commands"));
    }

    /// The commands of a log with these lines, of which the last has no line break. A value is shown as its length.
    fn commands(lines: &[&str]) -> Vec<String> {
        let lines: Vec<_> = lines
            .iter()
            .zip(1..)
            .map(|(line, gid)| format!("ts=7.1 gid={gid} type={line}"))
            .collect();
        let log = std::io::Cursor::new(lines.join("\r\n"));
        let mut trace = Trace::new("log", log, &Format::Monitor).unwrap();
        let mut commands = Vec::new();
        while let Some(Action::Command(words)) = trace.next().unwrap().map(|request| request.action)
        {
            let value = words
                .get(2)
                .map(|value| format!(" {}", value.len()))
                .unwrap_or_default();
            commands.push(format!(
                "{} {}{value}",
                words[0].escape_ascii(),
                words[1].escape_ascii()
            ));
        }
        assert_eq!(trace.gaps(), None);
        commands
    }

    const HIT: &str = "item_get key=a status=found clsid=1 cfd=9 size=20";

    #[test]
    fn a_delete_is_no_read() {
        let other = "item_get key=b status=found clsid=1 cfd=8 size=3";
        let deleted = "deleted key=a cmd=md clsid=1 size=20";
        assert_eq!(
            commands(&[HIT, HIT, other, deleted]),
            ["GET a", "GET b", "DEL a"]
        );
    }

    #[test]
    fn an_append_adds_only_the_difference() {
        let append = "item_store key=a status=stored cmd=append ttl=0 clsid=1 cfd=9 size=25";
        assert_eq!(commands(&[HIT, append]), ["APPEND a 5"]);
        assert_eq!(commands(&[append]), ["SET a 25"]);
    }

    #[test]
    fn a_refused_set_deletes_the_old_value() {
        let refused = "item_store key=a status=too_large cmd=set ttl=0 clsid=9 cfd=0 size=0";
        assert_eq!(commands(&[HIT, refused, HIT]), ["GET a", "DEL a"]);
    }

    #[test]
    fn a_value_without_a_size_is_in_the_middle_of_its_class() {
        // Class 18 holds items from 3,633 to 4,544 bytes, of which 60 are not the value.
        let set = "item_store key=a status=stored cmd=set ttl=0 clsid=18 cfd=9";
        assert_eq!(commands(&[set]), ["SET a 4028"]);
    }

    #[test]
    fn other_events_and_half_a_last_line_are_no_requests() {
        let half = "item_get key=a status=fou";
        assert_eq!(
            commands(&[HIT, "compact_read_end id=1 skipped=4", half]),
            ["GET a"]
        );
    }

    #[test]
    fn what_a_log_lacks_is_known_before_it_is_replayed() {
        let log = "ts=7.1 gid=1 type=item_get key=a status=found clsid=1 cfd=9\nskipped=5";
        let survey = crate::trace::survey::Survey::of(
            "log",
            &|| Ok(Box::new(log.as_bytes())),
            &Format::Monitor,
        )
        .unwrap();
        assert!(survey.block_fault.unwrap().contains("dropped up to 5 "));
        let remark = survey.remark.unwrap();
        assert!(
            remark.contains("no sizes")
                && remark.contains("no writes")
                && remark.contains("no deletes")
                && !remark.contains("no reads")
        );
    }
}
