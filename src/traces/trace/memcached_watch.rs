//! Reads the log of memcached's `watch fetchers mutations`. It has replies and sizes but no values, like a trace of
//! `cachebench record`, so it is converted into one while it is read.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufRead, Cursor, Read};

use super::exchange::Outcome;
use super::recorded::write::{Block, Detail, Packer, StoredReply, Word};
use super::recorded::{Context, End, Header, MEMCACHED_WATCH};

/// Each thread of the server has its own buffer, so the lines are sorted among so many neighbours.
const WINDOW: usize = 1 << 15;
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
        Some(Self {
            command,
            condition,
            key: key(line)?,
            connection: number("cfd"),
            size: number("size").try_into().ok()?,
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
            _ if !self.has_succeeded => (Outcome::Nil, 0, Detail::None),
            "GET" => (Outcome::Value, self.size, Detail::Length(self.size)),
            "DEL" => (Outcome::Value, 0, Detail::Number(1)),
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
    /// By their time and the number of their line.
    waiting: BTreeMap<(u64, u64), Event>,
    /// The last event of each connection, if that is a lookup.
    lookups: HashMap<u64, (u64, u64)>,
    lines: u64,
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
            lines: 0,
            started_us,
            context: Context::default(),
            packer: Packer::new()?,
            packed: Cursor::new(header.lines()),
            has_ended: false,
        })
    }

    /// Returns the number of requests that are missing in the place of this line.
    fn add(&mut self, line: &str) -> u32 {
        self.lines += 1;
        let Some((at_us, event)) = time_us(line)
            .filter(|_| line.ends_with('\n'))
            .zip(Event::of(line))
        else {
            let is_damaged = line.contains("type=item_") && line.ends_with('\n');
            return field(line, "skipped")
                .and_then(|count| count.parse().ok())
                .unwrap_or(is_damaged.into());
        };
        if event.command == "GET" {
            self.lookups.insert(event.connection, (at_us, self.lines));
        } else if let Some(place) = self.lookups.remove(&event.connection)
            && self
                .waiting
                .get(&place)
                .is_some_and(|lookup| lookup.key == event.key)
        {
            // The server looks a key up before it changes it, and logs that like a client's read.
            self.waiting.remove(&place);
        }
        self.waiting.insert((at_us, self.lines), event);
        0
    }

    fn pack_block(&mut self) -> io::Result<()> {
        let (mut block, mut line, mut missing) = (Block::default(), Vec::new(), 0_u32);
        while block.commands() < BLOCK_COMMANDS && !self.has_ended {
            line.clear();
            if self.waiting.len() < WINDOW && next_line(&mut self.text, &mut line)? {
                missing = missing.saturating_add(self.add(&String::from_utf8_lossy(&line)));
            } else if let Some((place, event)) = self.waiting.pop_first() {
                if self.lookups.get(&event.connection) == Some(&place) {
                    self.lookups.remove(&event.connection);
                }
                self.context.at_us = self
                    .context
                    .at_us
                    .max(place.0.saturating_sub(self.started_us));
                self.context.connection = event.connection;
                self.context.round_trip += 1;
                event.append_to(&mut block, &self.context);
            } else {
                self.has_ended = true;
            }
        }
        if missing > 0 {
            block.gap(missing.into());
        }
        if self.has_ended {
            block.end(&End::default(), self.packer.chain);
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
    use crate::trace::{Action, Format, Outcome, Trace, TraceExt as _};

    #[test]
    fn a_log_is_sorted_and_lacks_the_servers_own_lookups() {
        let log = "OK\r\n\
            ts=7.5 gid=1 type=item_get key=a%3A1 status=not_found clsid=0 cfd=9 size=0\n\
            ts=7.100 gid=4 type=item_get key=a%3A1 status=found clsid=1 cfd=8 size=3\n\
            ts=7.20 gid=2 type=item_get key=a%3A1 status=not_found clsid=0 cfd=9 size=0\n\
            ts=7.25 gid=3 type=item_store key=a%3A1 status=stored cmd=add ttl=60 clsid=1 cfd=9 size=3\n\
            skipped=12\n";
        let mut trace = Trace::of_format("log", log.as_bytes(), &Format::Monitor).unwrap();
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
}
