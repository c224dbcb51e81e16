//! Reads traces recorded with MONITOR, such as `1339518083.107412 [0 127.0.0.1:60866] "set" "key" "value"`.

mod clock;
mod line;
mod long_command;
mod sampling;
pub(crate) mod single_line;
pub(super) mod start;

use std::ops::Range;

use super::decompress::{Gap, Lines};
use super::stray_time::RowsByDay;
use super::survey::{Row, Steps};
use super::text::{Text, lines};
use super::{Action, Exchange, Fault, Reader, Request, SinceFirst, shown};
use cachebench_model::command_table::Command;
use cachebench_support::input::layout::is_fence;
use cachebench_support::words::counted;
use clock::Clock;
use line::{Head, WORDS_MAX, head, quoted, unwrapped};
use sampling::SamplingFilter;

/// Maximum number of lines before the first command, such as a prompt, the reply to HELLO, or half a command.
const INTRODUCTION_LINES_MAX: usize = 1000;
/// Where the time goes back by more than this, the log of another server begins. Less can be a correction of the clock,
/// unless it is most of the time that the log has covered.
const STEP_BACK_MAX_NS: u128 = 100_000_000;
/// Maximum number of logs that are merged. Each is an open file with a buffer.
pub(crate) const LOGS_MAX: usize = 256;

/// The buffer of a larger word is freed, and not reused.
const REUSED_BYTES_MAX: usize = 16 << 10;
const REUSED_WORDS_MAX: usize = 4096;
/// Further namespaces share one number, which is far above the 16 databases of a server.
const NAMESPACES_MAX: usize = 1024;

/// Merges the logs of one or more servers by time.
pub(super) struct Records {
    logs: Vec<Log>,
    times: SinceFirst,
}

/// The output of one `redis-cli MONITOR`.
pub(super) struct Log {
    lines: Lines,
    /// Number of lines that still must be skipped before the first command.
    introduction: usize,
    /// Number of lines that were no commands, apart from the reply `OK`.
    skipped: u64,
    /// The connection of the last command that no script executed.
    connection: u64,
    /// Whether a command had a prefix. Programs that add one also mix in their own lines, and those of other programs.
    is_mixed: bool,
    has_commands: bool,
    state: State,
    arguments: Arguments,
    clock: Clock,
    /// The namespaces of Kvrocks so far. The index of each is used as its database.
    namespaces: Vec<u32>,
    /// The offset of a command that was divided, and a line with its rest.
    rest: Option<(u64, Vec<u8>)>,
    /// Number of commands that had too many words and could not be divided.
    too_long: u64,
    filter: SamplingFilter,
    /// How the lines have ended. The commands that `filter` still holds come first.
    end: Option<Result<(), Fault>>,
}

/// The words of a command. Their buffers are reused for the next command.
#[derive(Default)]
struct Arguments {
    words: Vec<Vec<u8>>,
    spare: Vec<Vec<u8>>,
}

#[derive(Clone, Copy)]
enum State {
    Unread,
    /// The next command is in `arguments`, and began at this offset.
    Ready(u64, Head),
    Ended,
}

impl Records {
    pub(super) fn new(logs: Vec<Log>) -> Self {
        Self {
            logs,
            times: SinceFirst::default(),
        }
    }

    /// Returns the time and the place of the next command of the first log.
    pub(super) fn next_row(&mut self) -> Result<Option<Row>, Fault> {
        let Some(log) = self.logs.first_mut() else {
            return Ok(None);
        };
        // The sorted lines are read again, and only then filtered and divided.
        let next = log.next_command()?;
        log.rest = None;
        Ok(next.map(|(offset, head)| Row {
            time_ns: head.time_ns.cast_signed(),
            bytes: offset..log.lines.next_offset(),
        }))
    }

    pub(super) fn skipped_lines(&self) -> u64 {
        self.logs.iter().map(|log| log.skipped).sum()
    }

    /// Says how the commands so far were read, unless they are simply those of one log.
    pub(super) fn description(&self) -> Option<String> {
        let (logs, removed) = (
            self.logs.len(),
            self.logs.iter().map(|log| log.filter.removed).sum::<u64>(),
        );
        let merged = (logs > 1).then(|| format!("{logs} logs, merged by time"));
        let filtered = (removed > 0).then(|| {
            format!(
                "without {} of `capture` or monitoring",
                counted(removed, "command")
            )
        });
        merged
            .into_iter()
            .chain(filtered)
            .reduce(|merged, filtered| format!("{merged}, {filtered}"))
    }

    /// Returns a warning if commands were too long to be read.
    pub(super) fn gaps(&self) -> Option<String> {
        let too_long: u64 = self.logs.iter().map(|log| log.too_long).sum();
        (too_long > 0).then(|| {
            format!(
                "the results lack {} with more than {WORDS_MAX} words; split each into several commands, or remove its line",
                counted(too_long, "command")
            )
        })
    }
}

impl Reader for Records {
    fn next(&mut self) -> Result<Option<Request<'_>>, Fault> {
        Ok(self.next_exchange()?.map(|(request, _)| request))
    }
}

impl Records {
    pub(super) fn next_exchange(&mut self) -> Result<Option<(Request<'_>, Exchange<'_>)>, Fault> {
        let mut earliest: Option<(u64, Head, &mut Log)> = None;
        for log in &mut self.logs {
            if let Some((offset, head)) = log.peek()?
                && (earliest.as_ref()).is_none_or(|(_, other, _)| head.time_ns < other.time_ns)
            {
                earliest = Some((offset, head, log));
            }
        }
        let Some((offset, head, log)) = earliest else {
            return Ok(None);
        };
        log.state = State::Unread;
        let at_ns = self.times.at(head.time_ns);
        log.connection = head.client.unwrap_or(log.connection);
        let request = Request {
            at_ns: at_ns.map_err(|what| Fault::malformed(offset, what))?,
            database: head.database,
            action: Action::Command(&log.arguments.words),
        };
        let exchange = Exchange {
            connection: log.connection,
            is_in_script: head.client.is_none(),
            ..Exchange::default()
        };
        Ok(Some((request, exchange)))
    }
}

impl Log {
    /// Opens the log in `part` of `text`.
    pub(super) fn new(text: Text, part: &Range<u64>) -> Result<Self, Fault> {
        let introduction = introduction(&text.begin).filter(|_| part.start == 0);
        let (clock, bytes) = Clock::of(text.bytes)?;
        Ok(Self {
            lines: Lines::within(bytes, part)?,
            introduction: introduction.unwrap_or(0),
            skipped: 0,
            connection: 0,
            is_mixed: false,
            has_commands: false,
            state: State::Unread,
            arguments: Arguments::default(),
            clock,
            namespaces: Vec::new(),
            rest: None,
            too_long: 0,
            filter: SamplingFilter::default(),
            end: None,
        })
    }

    /// Returns the offset, time and database of the next command, or `None` at the end of the log.
    #[inline]
    fn peek(&mut self) -> Result<Option<(u64, Head)>, Fault> {
        if let State::Unread = self.state {
            self.state = self.next_of_traffic()?;
        }
        Ok(match self.state {
            State::Ready(offset, head) => Some((offset, head)),
            State::Unread | State::Ended => None,
        })
    }

    /// Reads the next command that is not one of a capture into `arguments`.
    #[inline]
    fn next_of_traffic(&mut self) -> Result<State, Fault> {
        loop {
            if let Some((offset, head)) = self
                .filter
                .release(self.end.is_some(), &mut self.arguments.words)
            {
                return Ok(State::Ready(offset, head));
            }
            if let Some(end) = self.end.take() {
                return end.map(|()| State::Ended);
            }
            match self.next_command() {
                Ok(Some(_)) if self.arguments.words.is_empty() => self.too_long += 1,
                Ok(Some((offset, head))) => {
                    let head = self.with_database(head);
                    if !self.filter.hold(offset, head, &mut self.arguments.words) {
                        return Ok(State::Ready(offset, head));
                    }
                }
                end => self.end = Some(end.map(|_| ())),
            }
        }
    }

    #[inline]
    fn with_database(&mut self, mut head: Head) -> Head {
        if let Some(namespace) = head.namespace {
            let known = self.namespaces.iter().position(|known| *known == namespace);
            head.database = known.unwrap_or(self.namespaces.len()) as u32;
            if known.is_none() && self.namespaces.len() < NAMESPACES_MAX {
                self.namespaces.push(namespace);
            }
        }
        head
    }

    /// Reads the next command into `arguments`, and returns its offset. A command that is too long has no words.
    #[inline]
    fn next_command(&mut self) -> Result<Option<(u64, Head)>, Fault> {
        match self.read() {
            // A recording that was stopped, for example with Ctrl-C, often ends within a line.
            Err(Fault::Malformed { .. }) if self.lines.is_unfinished() => {
                self.skipped += 1;
                Ok(None)
            }
            next => next,
        }
    }

    #[inline]
    fn read(&mut self) -> Result<Option<(u64, Head)>, Fault> {
        // Any text may follow a log, such as what kubectl or ssh say at their end. Between its commands, it is a sign of damage.
        let (mut gap, mut damage) = (Gap::default(), None);
        loop {
            let (offset, line) = match self.rest.take() {
                Some((offset, rest)) => (offset, rest.into()),
                None => match self.lines.next()? {
                    Some((offset, line)) => (offset, unwrapped(line)),
                    None => return Ok(None),
                },
            };
            if self.introduction > 0 {
                self.introduction -= 1;
            } else {
                match command(&line, self.clock, &mut self.arguments) {
                    Ok((head, rest)) => {
                        self.is_mixed |= head.has_prefix;
                        self.rest = rest.map(|rest| (offset, rest));
                        self.has_commands = true;
                        return damage.map_or(Ok(Some((offset, head))), Err);
                    }
                    Err(_) if is_message(&line) || self.is_mixed && head(&line).is_none() => {}
                    Err(what) if self.has_commands && head(&line).is_none() => {
                        damage.get_or_insert(Fault::malformed(offset, what));
                    }
                    Err(what) => return Err(Fault::malformed(offset, what)),
                }
            }
            match &*line {
                // The next log begins.
                b"OK" | b"+OK" => damage = None,
                _ => self.skipped += 1,
            }
            gap.widen(offset)?;
        }
    }
}

/// Parses a line with a command into `arguments`. If the command has to be divided, also returns a line with its rest.
#[inline]
fn command(
    line: &[u8],
    clock: Clock,
    arguments: &mut Arguments,
) -> Result<(Head, Option<Vec<u8>>), String> {
    let (head, rest) = head(line).ok_or_else(|| {
        format!(
            "{} does not start with a time and [database client], like the output of redis-cli MONITOR; check that the trace format is right, or \
             remove the line",
            shown(line)
        )
    })?;
    let head = clock.corrected(head);
    if unquote(rest, arguments, WORDS_MAX)? {
        expire_after(&mut arguments.words, head.time_ns);
        return Ok((head, None));
    }
    let rest = long_command::split_off(line, &mut arguments.words);
    if rest.is_none() {
        arguments.words = Vec::new();
    }
    Ok((head, rest))
}

/// Since 2001, the seconds of a time have ten digits.
const WHOLE_TIME_MIN_S: u128 = 1_000_000_000;

/// Splits `text` into the MONITOR logs that were joined with `cat`, or returns `None` if its lines must be sorted by time instead.
/// Unreadable text stays in the last log, whose reader reports the error.
/// It also counts the commands: their total in `commands`, and those of each day in `days`.
pub(super) fn logs_in(
    text: Text,
    commands: &mut u64,
    days: &mut RowsByDay,
) -> Option<Vec<Range<u64>>> {
    let (mut steps, mut first_ns, mut has_own_starts) = (Steps::default(), None, true);
    let (clock, bytes) = Clock::of(text.bytes).ok()?;
    let (mut lines, mut starts) = (Lines::new(bytes), vec![0]);
    let (mut latest_ns, mut gap, mut follows_message) = (0, Gap::default(), false);
    while let Ok(Some((offset, line))) = lines.next() {
        let Some(head) = head(&unwrapped(line)).map(|(head, _)| clock.corrected(head)) else {
            follows_message = true;
            match gap.widen(offset) {
                Ok(()) => continue,
                Err(_) => break,
            }
        };
        // The first line of a file can lack the first digits of its time, and the reader skips it then.
        if offset > 0 || head.time_ns / 1_000_000_000 >= WHOLE_TIME_MIN_S {
            days.add(head.time_ns.cast_signed(), offset);
        }
        *commands += 1;
        steps.add(head.time_ns.cast_signed());
        let covered_ns = u128::saturating_sub(latest_ns, *first_ns.get_or_insert(head.time_ns));
        let allowed_ns = if follows_message {
            0
        } else {
            STEP_BACK_MAX_NS.min(covered_ns / 2)
        };
        has_own_starts &= follows_message || head.time_ns >= latest_ns;
        if head.time_ns + allowed_ns < latest_ns {
            starts.push(offset);
            (first_ns, latest_ns) = (Some(head.time_ns), 0);
        }
        if starts.len() > LOGS_MAX {
            return None;
        }
        (latest_ns, gap, follows_message) = (latest_ns.max(head.time_ns), Gap::default(), false);
    }
    let ends = starts.iter().skip(1).chain([&u64::MAX]);
    let parts = starts.iter().zip(ends);
    (has_own_starts || !steps.are_newest_first())
        .then(|| parts.map(|(start, end)| *start..*end).collect())
}

/// Returns the number of lines before the first command, or `None` if the start of a file has no command.
pub(super) fn introduction(begin: &[u8]) -> Option<usize> {
    let time_s = |line| head(&unwrapped(line)).map(|(head, _)| head.time_ns / 1_000_000_000);
    let times: Vec<_> = lines(begin)
        .take(INTRODUCTION_LINES_MAX)
        .map(time_s)
        .collect();
    let first = times.iter().position(Option::is_some)?;
    // If the file begins within a line, the first time can lack its first digits.
    let is_cut = matches!(times[..], [Some(cut), Some(next), ..] if cut < WHOLE_TIME_MIN_S && next > cut + 500_000_000);
    Some(first + usize::from(is_cut))
}

/// Whether a line that is no command comes from redis-cli, grep or a terminal. If a log ends within a line, the first line of the next log
/// follows in the same line.
fn is_message(line: &[u8]) -> bool {
    let line = String::from_utf8_lossy(line);
    let begins = [
        "Error: ",
        "(error) ",
        "Reading messages",
        "Could not connect",
        "^C",
        "--",
    ];
    // After Ctrl-C, redis-cli says how long the command took.
    let is_duration = line.starts_with('(') && line.ends_with("s)");
    let is_prompt = |word: &str| word.ends_with(['>', '$', '#', '%']);
    line.trim_end_matches('"').ends_with("OK")
        || line.contains("Warning: Using a password")
        || begins.iter().any(|begin| line.starts_with(begin))
        || line.split(' ').next().is_some_and(is_prompt)
        || is_duration
        || is_fence(line.as_bytes())
}

/// Replaces an absolute expire time in a recorded command by a relative one, because the absolute time would have
/// passed when the trace is replayed.
pub(super) fn expire_after(words: &mut Vec<Vec<u8>>, time_ns: u128) {
    let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    let Some(name) = words.first() else { return };
    // Every command with a date has it after its key.
    let Some(command) = words.get(2).and_then(|_| Command::named(name)) else {
        return;
    };
    let absolute = || words.iter().skip(4).position(|word| is(word, "absttl"));
    let absolute = (command.name == "restore").then(absolute).flatten();
    let (unit, unit_ms, after) = match (command.date, absolute) {
        (_, Some(place)) => {
            words.remove(4 + place);
            (0, 1, "RESTORE")
        }
        (Some((unit_ms, after)), _) => (0, unit_ms, after),
        (None, _) if command.ttl_option.is_none() => return,
        (None, _) => {
            let Some(place) = ttl_option(words, ["exat", "pxat"]) else {
                return;
            };
            let in_seconds = words.get(place).is_some_and(|word| is(word, "exat"));
            (place, if in_seconds { 1000 } else { 1 }, "PX")
        }
    };
    let time = if unit == 0 { 2 } else { unit + 1 };
    let date = words
        .get(time)
        .and_then(|date| std::str::from_utf8(date).ok());
    let Some(date) = date.and_then(|date| date.parse::<i128>().ok()) else {
        return;
    };
    if after == "RESTORE" && date == 0 {
        return;
    }
    let left_ms = date.saturating_mul(unit_ms.into()) - (time_ns / 1_000_000) as i128;
    // Only PEXPIRE accepts a negative TTL. SET rejects 0 too, but accepts a date that has passed for every server.
    let (after, left_ms) = match after {
        "PX" if left_ms <= 0 => ("PXAT", 1),
        "RESTORE" => (after, left_ms.max(1)),
        "HPEXPIRE" => (after, left_ms.max(0)),
        _ => (after, left_ms),
    };
    if let Some(word) = words.get_mut(unit) {
        *word = after.into();
    }
    if let Some(word) = words.get_mut(time) {
        *word = left_ms.to_string().into_bytes();
    }
}

/// Returns the position of a TTL option, such as EX or PX, in a command. `names` are the options to search for.
pub fn ttl_option(words: &[Vec<u8>], names: [&str; 2]) -> Option<usize> {
    let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    let name = words.first()?;
    // The search for TTL options starts after the value of SET, and ends before the names of fields, because values and
    // names may look like options.
    let first = Command::named(name)?.ttl_option?;
    let options = words.iter().enumerate().skip(first);
    let mut options = options.take_while(|(_, word)| !is(word, "fields"));
    let (place, _) = options.find(|(_, word)| names.iter().any(|name| is(word, name)))?;
    Some(place)
}

/// Parses the arguments of a recorded command, which are in quotes. Special characters in them are escaped as `\n`,
/// `\r`, `\t`, `\a`, `\b`, `\\`, `\"` or `\xHH`, by Kvrocks also as `\v` and `\f`. Returns `false` if more follow after `words_max`.
#[inline]
fn unquote(mut rest: &[u8], arguments: &mut Arguments, words_max: usize) -> Result<bool, String> {
    let (Arguments { words, spare }, mut count) = (arguments, 0);
    while let [b'"', body @ ..] = rest {
        if count == words_max {
            return Ok(false);
        }
        if count == words.len() {
            words.push(spare.pop().unwrap_or_default());
        }
        let word = &mut words[count];
        // Otherwise each of many buffers could keep the size of the largest value in the log.
        if word.capacity() > REUSED_BYTES_MAX {
            *word = Vec::new();
        }
        word.clear();
        rest = quoted(body, word)?.trim_ascii_start();
        count += 1;
    }
    while words.len() > count
        && let Some(word) = words.pop()
    {
        if word.capacity() <= REUSED_BYTES_MAX && spare.len() < REUSED_WORDS_MAX {
            spare.push(word);
        }
    }
    match rest {
        [] => Ok(true),
        _ => Err(format!(
            "expected a quoted argument, found {}; the line may be damaged, so remove it",
            shown(rest)
        )),
    }
}

#[cfg(test)]
mod tests;
