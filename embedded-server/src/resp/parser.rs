//! Parses commands from the bytes that a client sends: RESP arrays of bulk strings, and inline commands.
//!
//! The parser is incremental and copies nothing. The arguments of a command are [`Span`]s of the input, and the [`Batch`] that
//! contains them is reused. If the input ends in the middle of a command, the caller keeps the bytes from the start of this
//! command and passes them again together with the next ones. The parser remembers its position in the command, so that even a
//! command of a million arguments in a million packets takes linear time.

use std::ops::Index;

use thiserror::Error;

use crate::text::integer;

/// Maximum length in bytes of an inline command and of a line with a count or a length.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// Maximum number of arguments of a command.
const ARGUMENTS_MAX: i64 = i32::MAX as i64;
/// Maximum number of arguments, and maximum length of an argument in bytes, before the client has authenticated. Redis has the
/// same limits.
const UNAUTHENTICATED_ARGUMENTS_MAX: i64 = 10;
const UNAUTHENTICATED_BULK_BYTES_MAX: usize = 16_384;
/// Maximum number of commands that are parsed before they are executed. This limits the size of the reply buffer, and the
/// commands stay in the CPU cache.
const BATCH_COMMANDS_MAX: usize = 256;
/// Number of spans that stay allocated for the next batch. A longer command allocates more, which is freed afterwards.
const SPANS_KEPT: usize = 4096;

/// The highest number that [`short_header`] reads.
const SHORT_NUMBER_MAX: usize = 999;

/// The errors for bytes that are not a valid command. The client receives the error, and its connection is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ProtocolError {
    /// An inline command is longer than 64 KiB.
    #[error("Protocol error: too big inline request")]
    InlineTooLong,
    /// An inline command has a quote that is not closed, or a closing quote that is not followed by a space.
    #[error("Protocol error: unbalanced quotes in request")]
    UnbalancedQuotes,
    /// The line with the number of arguments of a command is longer than 64 KiB.
    #[error("Protocol error: too big mbulk count string")]
    CountTooLong,
    /// The number of arguments of a command is invalid.
    #[error("Protocol error: invalid multibulk length")]
    InvalidCount,
    /// The client has not authenticated, and its command has more arguments than are allowed before AUTH.
    #[error("Protocol error: unauthenticated multibulk length")]
    UnauthenticatedCount,
    /// The line with the length of an argument is longer than 64 KiB.
    #[error("Protocol error: too big bulk count string")]
    LengthTooLong,
    /// An argument does not start with `$`.
    #[error("Protocol error: expected '$', got '{}'", char::from(*.0))]
    ExpectedBulk(u8),
    /// The length of an argument is invalid or exceeds `proto-max-bulk-len`.
    #[error("Protocol error: invalid bulk length")]
    InvalidLength,
    /// The client has not authenticated, and an argument is longer than is allowed before AUTH.
    #[error("Protocol error: unauthenticated bulk length")]
    UnauthenticatedLength,
}

/// The limits for the commands that a client sends over a connection.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// `proto-max-bulk-len`: the maximum length of an argument in bytes.
    pub bulk_bytes_max: usize,
    /// Whether the client may send long commands, because it has authenticated or the server requires no password.
    pub authenticated: bool,
}

/// The position of an argument in the input: the offsets of its start and its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    start: usize,
    end: usize,
}

impl Span {
    pub(crate) fn new(start: usize, end: usize) -> Self {
        Self { start, end }
    }

    fn shifted(self, from: usize, to: usize) -> Self {
        Self {
            start: self.start - from + to,
            end: self.end - from + to,
        }
    }
}

/// The arguments of a command. The first one is the name of the command.
#[derive(Debug, Clone, Copy)]
pub struct Arguments<'a> {
    input: &'a [u8],
    spans: &'a [Span],
}

impl<'a> Arguments<'a> {
    /// Creates the list of arguments that are at the positions `spans` of `input`.
    #[must_use]
    pub fn new(input: &'a [u8], spans: &'a [Span]) -> Self {
        Self { input, spans }
    }

    /// Returns the number of arguments, including the name of the command.
    #[must_use]
    #[inline]
    pub fn len(&self) -> usize {
        self.spans.len()
    }

    /// Returns whether there are no arguments. A parsed command always has at least its name.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    /// Returns the argument at `index`. Index 0 is the name of the command.
    #[must_use]
    #[inline]
    pub fn get(&self, index: usize) -> Option<&'a [u8]> {
        let span = self.spans.get(index)?;
        self.input.get(span.start..span.end)
    }

    /// Returns all arguments, starting with the name of the command.
    pub fn iter(
        &self,
    ) -> impl ExactSizeIterator<Item = &'a [u8]> + DoubleEndedIterator + Clone + use<'a> {
        let input = self.input;
        self.spans
            .iter()
            .map(move |span| input.get(span.start..span.end).unwrap_or_default())
    }

    /// Returns the whole command as the client has sent it, if this is the usual form: an array of bulk strings. Returns `None` for
    /// inline commands, and for commands with ten or more arguments or with a name of ten or more bytes.
    #[must_use]
    #[inline]
    pub(crate) fn as_sent(&self) -> Option<&'a [u8]> {
        let (first, last) = (self.spans.first()?, self.spans.last()?);
        let digit = |number: usize| u8::try_from(number).ok().filter(|number| *number < 10);
        let (count, name) = (digit(self.len())?, digit(first.end - first.start)?);
        let start = [
            b'*',
            b'0' + count,
            b'\r',
            b'\n',
            b'$',
            b'0' + name,
            b'\r',
            b'\n',
        ];
        let text = self
            .input
            .get(first.start.checked_sub(start.len())?..last.end + 2)?;
        // The parser does not check the line ends, and the arguments can be a selection of those that the client has sent.
        let is_usual = text.starts_with(&start) && text.ends_with(b"\r\n");
        (is_usual && self.spans.windows(2).all(|pair| self.is_next(pair))).then_some(text)
    }

    /// Whether there is nothing but the length of the second argument between two arguments.
    #[inline]
    fn is_next(&self, pair: &[Span]) -> bool {
        let &[before, next] = pair else {
            return false;
        };
        let digits = match next.end - next.start {
            0..10 => 1,
            10..100 => 2,
            100..1000 => 3,
            length => length.ilog10() as usize + 1,
        };
        let between = self.input.get(before.end..next.start).unwrap_or_default();
        between.len() == digits + 5 && matches!(between, [b'\r', b'\n', b'$', .., b'\r', b'\n'])
    }

    /// Returns the first `count` arguments, or all of them if there are fewer.
    #[must_use]
    pub fn first(&self, count: usize) -> Self {
        Self {
            input: self.input,
            spans: self.spans.get(..count).unwrap_or(self.spans),
        }
    }

    /// Returns the arguments from `index` on, or no arguments if there are fewer.
    #[must_use]
    pub fn from(&self, index: usize) -> Self {
        Self {
            input: self.input,
            spans: self.spans.get(index..).unwrap_or_default(),
        }
    }
}

/// Returns an empty string for an index after the last argument. The server checks the number of arguments before it executes a
/// command, so the required arguments always exist.
impl Index<usize> for Arguments<'_> {
    type Output = [u8];

    #[inline]
    fn index(&self, index: usize) -> &[u8] {
        self.get(index).unwrap_or_default()
    }
}

/// A copy of the arguments of a command. Unlike [`Arguments`], it does not borrow the input.
#[derive(Debug, Clone, Default)]
pub struct OwnedArguments {
    input: Vec<u8>,
    spans: Vec<Span>,
}

impl From<Arguments<'_>> for OwnedArguments {
    fn from(arguments: Arguments<'_>) -> Self {
        let mut owned = Self::default();
        arguments.iter().for_each(|argument| owned.push(argument));
        owned
    }
}

impl OwnedArguments {
    /// Appends an argument.
    pub fn push(&mut self, argument: &[u8]) {
        let start = self.input.len();
        self.input.extend_from_slice(argument);
        let end = self.input.len();
        self.spans.push(Span { start, end });
    }

    /// Removes all arguments. Frees the memory of the buffer beyond `keep` bytes.
    pub fn clear(&mut self, keep: usize) {
        self.input.clear();
        self.input.shrink_to(keep);
        self.spans.clear();
        self.spans.shrink_to(keep);
    }

    /// Returns the copied arguments as [`Arguments`], with which commands are executed.
    #[must_use]
    pub fn arguments(&self) -> Arguments<'_> {
        Arguments::new(&self.input, &self.spans)
    }

    /// Returns the approximate memory of the arguments in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.input.len() + self.spans.len() * size_of::<Span>()
    }
}

/// The complete commands in the bytes that one read from a client's socket returned, in order.
#[derive(Debug, Default)]
pub struct Batch {
    spans: Vec<Span>,
    /// For each command, the index after its last span. The spans of the next command start there.
    ends: Vec<usize>,
    /// For each command, the offset in the input after its last byte.
    byte_ends: Vec<usize>,
}

impl Batch {
    /// Returns the number of commands in the batch.
    #[must_use]
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns whether the batch contains no commands.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Removes all commands from the batch, and frees memory beyond that of an ordinary batch.
    pub fn clear(&mut self) {
        self.spans.clear();
        self.spans.shrink_to(SPANS_KEPT);
        self.ends.clear();
        self.byte_ends.clear();
    }

    /// Returns the offset in the input after the last byte of the command at `index`.
    #[must_use]
    pub(crate) fn byte_end(&self, index: usize) -> Option<usize> {
        self.byte_ends.get(index).copied()
    }

    /// Returns the arguments of each command. `input` must be the one from which the commands were parsed.
    pub fn commands<'a>(
        &'a self,
        input: &'a [u8],
    ) -> impl Iterator<Item = Arguments<'a>> + use<'a> {
        let mut start = 0;
        self.ends.iter().map(move |&end| {
            let spans = self.spans.get(start..end).unwrap_or_default();
            start = end;
            Arguments::new(input, spans)
        })
    }

    fn open(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }

    /// Adds the commands from `at` on while they have the usual form and the batch has room. Returns the offset after the last one.
    #[inline(never)]
    fn push_usual(&mut self, input: &[u8], mut at: usize) -> usize {
        while self.len() < BATCH_COMMANDS_MAX
            && let Some(end) = usual_command(input, at, &mut self.spans)
        {
            self.ends.push(self.spans.len());
            self.byte_ends.push(end);
            at = end;
        }
        self.spans.truncate(self.open());
        at
    }

    /// Ends the command whose arguments were added last. A command without arguments, from an empty line or `*0`, is
    /// ignored.
    fn close(&mut self) {
        if self.spans.len() > self.open() {
            self.ends.push(self.spans.len());
        }
    }
}

/// The result of parsing the bytes that a client has sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// Number of bytes that were fully parsed. The caller must pass the remaining bytes again at the start of the next
    /// input.
    pub consumed: usize,
    /// Whether the parser needs more bytes. If not, the batch is complete or an error occurred.
    pub starved: bool,
    /// The error in the bytes after the last command of the batch. The commands before it must still be executed.
    pub error: Option<ProtocolError>,
}

/// The state of the command parser for one connection.
#[derive(Debug, Default)]
pub struct Parser {
    /// Number of arguments that the incomplete command still needs, or 0 between commands.
    missing: usize,
    /// The offset of the next byte to parse, from the start of the incomplete command.
    position: usize,
    /// The arguments of the incomplete command. Their offsets are from the start of this command.
    partial: Vec<Span>,
    /// Minimum number of bytes that the incomplete argument still needs, so that the caller can make its buffer large
    /// enough.
    wanted: usize,
}

impl Parser {
    /// Parses complete commands from the start of `input` and adds them to `batch` until it is full.
    ///
    /// The input must be mutable because quotes and escapes in inline commands are decoded in place.
    pub fn parse(&mut self, input: &mut [u8], limits: Limits, batch: &mut Batch) -> Progress {
        // The command may be AUTH, after which other limits apply. Therefore an unauthenticated client's commands are parsed one
        // at a time.
        let commands_max = if limits.authenticated {
            BATCH_COMMANDS_MAX
        } else {
            1
        };
        let mut consumed = 0;
        while batch.len() < commands_max && consumed < input.len() {
            if self.missing == 0
                && limits.authenticated
                && limits.bulk_bytes_max >= SHORT_NUMBER_MAX
            {
                consumed = batch.push_usual(input, consumed);
                if batch.len() >= commands_max || consumed == input.len() {
                    break;
                }
            }
            let is_inline = self.missing == 0 && input.get(consumed) != Some(&b'*');
            match self.command(input, consumed, limits, batch) {
                Ok(Some(end)) => {
                    consumed = end;
                    // An empty command is not in the batch.
                    if batch.byte_ends.len() < batch.len() {
                        batch.byte_ends.push(end);
                    }
                }
                Ok(None) => {
                    return Progress {
                        consumed,
                        starved: true,
                        error: None,
                    };
                }
                Err(error) => {
                    return Progress {
                        consumed,
                        starved: false,
                        error: Some(error),
                    };
                }
            }
            // An inline command was decoded in place, so it cannot be parsed again. Commands after one that blocks the client are
            // parsed again later, so an inline command must be the last of its batch.
            if is_inline {
                break;
            }
        }
        Progress {
            consumed,
            starved: consumed == input.len(),
            error: None,
        }
    }

    /// Returns the minimum number of bytes that the incomplete argument still needs, or 0 if it is unknown.
    #[must_use]
    pub fn wanted(&self) -> usize {
        self.wanted
    }

    /// Parses one command at offset `at` and adds it to `batch`. Returns the offset after the command, or `None` if the
    /// command is incomplete.
    fn command(
        &mut self,
        input: &mut [u8],
        at: usize,
        limits: Limits,
        batch: &mut Batch,
    ) -> Result<Option<usize>, ProtocolError> {
        let mut position = at + self.position;
        if self.missing > 0 {
            batch
                .spans
                .extend(self.partial.drain(..).map(|span| span.shifted(0, at)));
            self.partial.shrink_to(SPANS_KEPT);
        } else if input.get(at) == Some(&b'*') {
            match count(input, at, limits)? {
                None => return Ok(None),
                Some((0, end)) => return Ok(Some(end)),
                Some((arguments, end)) => (self.missing, position) = (arguments, end),
            }
        } else {
            return inline(input, at, batch);
        }
        self.bulks(input, at, position, limits, batch)
    }

    /// Parses the remaining arguments of an incomplete command.
    fn bulks(
        &mut self,
        input: &[u8],
        at: usize,
        mut position: usize,
        limits: Limits,
        batch: &mut Batch,
    ) -> Result<Option<usize>, ProtocolError> {
        let mut missing = self.missing;
        while missing > 0 {
            match bulk(input, position, limits)? {
                Bulk::Whole(span) => {
                    batch.spans.push(span);
                    position = span.end + 2;
                    missing -= 1;
                }
                Bulk::Lacks(bytes) => {
                    self.suspend(at, position, missing, bytes, batch);
                    return Ok(None);
                }
            }
        }
        (self.missing, self.position, self.wanted) = (0, 0, 0);
        batch.close();
        Ok(Some(position))
    }

    /// Moves the arguments of an incomplete command from `batch` to the state of the parser.
    fn suspend(
        &mut self,
        at: usize,
        position: usize,
        missing: usize,
        wanted: usize,
        batch: &mut Batch,
    ) {
        let open = batch.open();
        self.partial
            .extend(batch.spans.drain(open..).map(|span| span.shifted(at, 0)));
        self.position = position - at;
        self.missing = missing;
        self.wanted = wanted;
    }
}

enum Bulk {
    Whole(Span),
    /// The argument is incomplete and needs at least this many more bytes.
    Lacks(usize),
}

/// Parses a line like `*3\r\n`. Returns the number of arguments and the offset after the line. A number below 1 stands for an
/// empty command.
fn count(input: &[u8], at: usize, limits: Limits) -> Result<Option<(usize, usize)>, ProtocolError> {
    if let Some(short) = short_header(input, at, b'*').filter(|_| limits.authenticated) {
        return Ok(Some(short));
    }
    let Some((text, end)) = header(input, at + 1, ProtocolError::CountTooLong)? else {
        return Ok(None);
    };
    match integer::parse(text) {
        Some(count) if count > UNAUTHENTICATED_ARGUMENTS_MAX && !limits.authenticated => {
            Err(ProtocolError::UnauthenticatedCount)
        }
        Some(count) if count <= ARGUMENTS_MAX => {
            Ok(Some((usize::try_from(count).unwrap_or(0), end)))
        }
        _ => Err(ProtocolError::InvalidCount),
    }
}

/// Parses a line with a number of up to three digits quickly, since nearly all lines have one. Returns the number and the offset
/// after the line, or `None` for any other line, valid or not.
#[inline(always)]
fn short_header(input: &[u8], at: usize, mark: u8) -> Option<(usize, usize)> {
    let digit = |byte: u8| usize::from(byte).wrapping_sub(usize::from(b'0'));
    let [first, a, b, c, d, _] = *input.get(at..)?.first_chunk()?;
    if first != mark || digit(a) > 9 {
        return None;
    }
    if b == b'\r' {
        return Some((digit(a), at + 4));
    }
    if a == b'0' || digit(b) > 9 {
        return None;
    }
    let tens = 10 * digit(a) + digit(b);
    if c == b'\r' {
        return Some((tens, at + 5));
    }
    if d != b'\r' || digit(c) > 9 {
        return None;
    }
    Some((10 * tens + digit(c), at + 6))
}

/// Returns the end of the command at `at`, if it is complete and has a short name and a few short arguments. It adds the arguments to
/// `spans`, and may have added some when it returns `None`.
#[inline(always)]
fn usual_command(input: &[u8], at: usize, spans: &mut Vec<Span>) -> Option<usize> {
    let [
        b'*',
        count @ b'1'..=b'9',
        b'\r',
        _,
        b'$',
        name @ b'1'..=b'9',
        b'\r',
        _,
    ] = *input.get(at..)?.first_chunk()?
    else {
        return None;
    };
    let mut end = at + 8 + usize::from(name - b'0');
    spans.push(Span::new(at + 8, end));
    for _ in b'1'..count {
        let (length, start) = short_header(input, end + 2, b'$')?;
        end = start + length;
        spans.push(Span::new(start, end));
    }
    (end + 2 <= input.len()).then_some(end + 2)
}

/// Parses an argument of a command, such as `$5\r\nhello\r\n`.
#[inline]
fn bulk(input: &[u8], at: usize, limits: Limits) -> Result<Bulk, ProtocolError> {
    let (len, start) = match short_header(input, at, b'$') {
        Some(found) if found.0 <= limits.bulk_bytes_max => found,
        _ => match length(input, at, limits)? {
            Some(found) => found,
            None => return Ok(Bulk::Lacks(0)),
        },
    };
    let end = start + len;
    if end + 2 <= input.len() {
        return Ok(Bulk::Whole(Span { start, end }));
    }
    Ok(Bulk::Lacks(end + 2 - input.len()))
}

/// Parses a line like `$12\r\n`. Returns the length of the argument and its offset.
fn length(
    input: &[u8],
    at: usize,
    limits: Limits,
) -> Result<Option<(usize, usize)>, ProtocolError> {
    match input.get(at) {
        None => return Ok(None),
        Some(b'$') => {}
        // As in Redis, a wrong first byte is reported only after the end of the line has arrived, or the line has become too
        // long.
        Some(&other) => {
            return match header(input, at, ProtocolError::LengthTooLong)? {
                None => Ok(None),
                Some(_) => Err(ProtocolError::ExpectedBulk(other)),
            };
        }
    }
    let Some((text, start)) = header(input, at + 1, ProtocolError::LengthTooLong)? else {
        return Ok(None);
    };
    match integer::parse(text).and_then(|len| usize::try_from(len).ok()) {
        Some(len) if len > limits.bulk_bytes_max => Err(ProtocolError::InvalidLength),
        Some(len) if len > UNAUTHENTICATED_BULK_BYTES_MAX && !limits.authenticated => {
            Err(ProtocolError::UnauthenticatedLength)
        }
        Some(len) => Ok(Some((len, start))),
        None => Err(ProtocolError::InvalidLength),
    }
}

/// Returns a line from offset `at` on without its end, and the offset of the next line. Like Redis, this skips the byte after the
/// carriage return without checking it.
fn header(
    input: &[u8],
    at: usize,
    too_long: ProtocolError,
) -> Result<Option<(&[u8], usize)>, ProtocolError> {
    let rest = input.get(at..).unwrap_or_default();
    let window = rest.get(..LINE_BYTES_MAX).unwrap_or(rest);
    match memchr::memchr(b'\r', window) {
        Some(end) if end + 2 <= rest.len() => {
            Ok(Some((window.get(..end).unwrap_or_default(), at + end + 2)))
        }
        Some(_) => Ok(None),
        None if rest.len() > LINE_BYTES_MAX => Err(too_long),
        None => Ok(None),
    }
}

/// Parses an inline command and decodes it in place.
fn inline(input: &mut [u8], at: usize, batch: &mut Batch) -> Result<Option<usize>, ProtocolError> {
    let rest = input.get_mut(at..).unwrap_or_default();
    let window = rest.get(..=LINE_BYTES_MAX).unwrap_or(rest);
    let Some(end) = memchr::memchr(b'\n', window) else {
        return if rest.len() > LINE_BYTES_MAX {
            Err(ProtocolError::InlineTooLong)
        } else {
            Ok(None)
        };
    };
    let line = rest.get_mut(..end).unwrap_or_default();
    let mut words = Words { line, read: 0 };
    while let Some(word) = words.next()? {
        batch.spans.push(word.shifted(0, at));
    }
    batch.close();
    Ok(Some(at + end + 1))
}

/// The arguments of an inline command. A decoded argument is never longer than its source, so it overwrites its source.
struct Words<'a> {
    line: &'a mut [u8],
    read: usize,
}

impl Words<'_> {
    fn next(&mut self) -> Result<Option<Span>, ProtocolError> {
        while self.peek().is_some_and(is_blank) {
            self.read += 1;
        }
        if self.peek().is_none() {
            return Ok(None);
        }
        let start = self.read;
        let mut end = start;
        while let Some(byte) = self.take().filter(|&byte| byte != 0 && !is_blank(byte)) {
            match byte {
                b'"' | b'\'' => self.quoted(byte, &mut end)?,
                _ => self.put(&mut end, byte),
            }
        }
        Ok(Some(Span { start, end }))
    }

    /// Decodes a quoted string. The argument must end after the closing quote.
    fn quoted(&mut self, quote: u8, end: &mut usize) -> Result<(), ProtocolError> {
        loop {
            match self.take().ok_or(ProtocolError::UnbalancedQuotes)? {
                b'\\' if quote == b'"' => {
                    let byte = self.escape()?;
                    self.put(end, byte);
                }
                b'\\' if self.peek() == Some(b'\'') => {
                    self.read += 1;
                    self.put(end, b'\'');
                }
                byte if byte == quote => {
                    return match self.peek() {
                        Some(next) if !is_blank(next) => Err(ProtocolError::UnbalancedQuotes),
                        _ => Ok(()),
                    };
                }
                byte => self.put(end, byte),
            }
        }
    }

    /// Decodes the escape sequence after a backslash in double quotes.
    fn escape(&mut self) -> Result<u8, ProtocolError> {
        if let Some(&[b'x', high, low]) = self.line.get(self.read..self.read + 3)
            && let (Some(high), Some(low)) =
                (char::from(high).to_digit(16), char::from(low).to_digit(16))
        {
            self.read += 3;
            return Ok(u8::try_from(high * 16 + low).unwrap_or(0));
        }
        Ok(match self.take().ok_or(ProtocolError::UnbalancedQuotes)? {
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'b' => 8,
            b'a' => 7,
            other => other,
        })
    }

    fn peek(&self) -> Option<u8> {
        self.line.get(self.read).copied()
    }

    fn take(&mut self) -> Option<u8> {
        let byte = self.peek()?;
        self.read += 1;
        Some(byte)
    }

    fn put(&mut self, end: &mut usize, byte: u8) {
        if let Some(place) = self.line.get_mut(*end) {
            *place = byte;
            *end += 1;
        }
    }
}

fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace() || byte == 0x0b
}

/// Splits a line into words by the rules of inline commands, in which quotes join words. Returns `None` if a quote is not closed.
#[must_use]
pub fn words(line: &[u8]) -> Option<Vec<Vec<u8>>> {
    // The parser would take a line that begins with `*` for a RESP command.
    if line.first() == Some(&b'*') {
        return Some(vec![line.to_vec()]);
    }
    let mut input = [line, b"\n"].concat();
    let mut batch = Batch::default();
    let limits = Limits {
        bulk_bytes_max: usize::MAX,
        authenticated: true,
    };
    let progress = Parser::default().parse(&mut input, limits, &mut batch);
    if progress.error.is_some() {
        return None;
    }
    let words = batch.commands(&input).next();
    Some(words.map_or_else(Vec::new, |words| words.iter().map(<[u8]>::to_vec).collect()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OPEN: Limits = Limits {
        bulk_bytes_max: 512 << 20,
        authenticated: true,
    };

    /// Passes `input` to the parser in the given pieces, as a connection does, and returns the commands.
    fn feed(
        input: &[u8],
        pieces: &[usize],
        limits: Limits,
    ) -> (Vec<Vec<Vec<u8>>>, Option<ProtocolError>) {
        let (mut parser, mut batch, mut tail, mut commands) =
            (Parser::default(), Batch::default(), Vec::new(), vec![]);
        let mut pieces = pieces
            .iter()
            .copied()
            .chain(std::iter::repeat(input.len().max(1)));
        let mut rest = input;
        while !rest.is_empty() {
            let (piece, after) = rest.split_at(pieces.next().unwrap_or(1).clamp(1, rest.len()));
            rest = after;
            tail.extend_from_slice(piece);
            loop {
                batch.clear();
                let progress = parser.parse(&mut tail, limits, &mut batch);
                commands.extend(
                    batch
                        .commands(&tail)
                        .map(|command| command.iter().map(<[u8]>::to_vec).collect()),
                );
                if progress.error.is_some() {
                    return (commands, progress.error);
                }
                tail.drain(..progress.consumed);
                if progress.starved {
                    break;
                }
            }
        }
        (commands, None)
    }

    fn parsed(input: &[u8]) -> Vec<Vec<String>> {
        let (commands, error) = feed(input, &[], OPEN);
        assert_eq!(error, None);
        let text = |word: Vec<u8>| String::from_utf8(word).unwrap();
        commands
            .into_iter()
            .map(|command| command.into_iter().map(text).collect())
            .collect()
    }

    fn refused(input: &[u8]) -> Option<ProtocolError> {
        feed(input, &[], OPEN).1
    }

    #[test]
    fn a_command_is_returned_as_sent_only_if_it_is_valid_resp() {
        let first = |input: &mut Vec<u8>| {
            let mut batch = Batch::default();
            Parser::default().parse(input, OPEN, &mut batch);
            batch
        };
        let mut input = b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$10\r\n0123456789\r\n".to_vec();
        let batch = first(&mut input);
        assert_eq!(
            Arguments::new(&input, &batch.spans).as_sent(),
            Some(input.as_slice())
        );
        let selected = [batch.spans[0], batch.spans[2]];
        assert_eq!(Arguments::new(&input, &selected).as_sent(), None);
        for other in [
            "SET a 1\r\n",
            "*1\r\n$8\r\nFLUSHALL..",
            "*1\r\n$10\r\n0123456789\r\n",
            "*2\r\n$3\r\nDEL..$1\r\na\r\n",
            "*2\r\n$3\r\nDEL\r\n$1\r.a\r\n",
        ] {
            let mut input = other.as_bytes().to_vec();
            let batch = first(&mut input);
            let arguments = Arguments::new(&input, &batch.spans);
            assert!(!arguments.is_empty(), "{other}");
            assert_eq!(arguments.as_sent(), None, "{other}");
        }
    }

    #[test]
    fn arrays_and_inline_commands_mix_and_empty_ones_are_ignored() {
        let commands =
            parsed(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n\r\n*0\r\nPING\r\n*-3\r\n*1\r\n$0\r\n\r\n");
        assert_eq!(commands, [vec!["GET", "k"], vec!["PING"], vec![""]]);
    }

    #[test]
    fn quotes_and_escapes_of_inline_commands() {
        let commands = parsed(b"SET 'a \\' b'  \"\\x41\\n\\q\\\"\" c\"d\"\t\n");
        assert_eq!(commands, [vec!["SET", "a ' b", "A\nq\"", "cd"]]);
        for line in [
            &b"GET \"a\n"[..],
            b"GET 'a\n",
            b"GET \"a\"b\n",
            b"GET \"a\\\n",
        ] {
            assert_eq!(refused(line), Some(ProtocolError::UnbalancedQuotes));
        }
    }

    #[test]
    fn invalid_commands_have_the_errors_of_redis() {
        use ProtocolError::*;
        assert_eq!(refused(b"*3000000000\r\n"), Some(InvalidCount));
        assert_eq!(refused(b"*x\r\n"), Some(InvalidCount));
        assert_eq!(refused(b"*1\r\n:1\r\n"), Some(ExpectedBulk(b':')));
        assert_eq!(refused(b"*1\r\n$-1\r\n"), Some(InvalidLength));
        assert_eq!(refused(b"*1\r\n$01\r\n"), Some(InvalidLength));
        assert_eq!(refused(b"*1\r\n$536870913\r\n"), Some(InvalidLength));
        assert_eq!(refused(&[b'x'; LINE_BYTES_MAX + 1]), Some(InlineTooLong));
        assert_eq!(
            refused(&[b"*".to_vec(), b"1".repeat(LINE_BYTES_MAX + 1)].concat()),
            Some(CountTooLong)
        );
        assert_eq!(
            refused(&[&b"*1\r\n$"[..], &b"1".repeat(LINE_BYTES_MAX + 1)].concat()),
            Some(LengthTooLong)
        );
        assert_eq!(
            ExpectedBulk(b':').to_string(),
            "Protocol error: expected '$', got ':'"
        );
    }

    #[test]
    fn before_auth_commands_are_short_and_parsed_one_at_a_time() {
        let closed = Limits {
            authenticated: false,
            ..OPEN
        };
        let (mut parser, mut batch) = (Parser::default(), Batch::default());
        let mut input = *b"PING\r\nPING\r\n";
        let progress = parser.parse(&mut input, closed, &mut batch);
        assert_eq!(
            (batch.len(), progress.consumed, progress.starved),
            (1, 6, false)
        );
        assert_eq!(
            feed(b"*11\r\n", &[], closed).1,
            Some(ProtocolError::UnauthenticatedCount)
        );
        assert_eq!(
            feed(b"*1\r\n$16385\r\n", &[], closed).1,
            Some(ProtocolError::UnauthenticatedLength)
        );
    }

    #[test]
    fn the_parser_reports_the_missing_bytes_of_a_long_argument() {
        let (mut parser, mut batch) = (Parser::default(), Batch::default());
        let mut input = *b"*2\r\n$3\r\nGET\r\n$1000\r\nabc";
        parser.parse(&mut input, OPEN, &mut batch);
        assert_eq!(parser.wanted(), 1000 + 2 - 3);
    }

    #[test]
    fn short_lengths_are_checked_like_long_ones() {
        for length in [0, 9, 10, 99, 100, 999, 1000] {
            let commands = vec![
                vec![
                    b"SET".to_vec(),
                    b"k".to_vec(),
                    vec![b'v'; length],
                    b"NX".to_vec()
                ];
                2
            ];
            let within = |bulk_bytes_max| {
                feed(
                    &encoded(&commands),
                    &[],
                    Limits {
                        bulk_bytes_max,
                        ..OPEN
                    },
                )
            };
            assert_eq!(within(1000), (commands.clone(), None));
            assert_eq!(
                within(100).1,
                (length > 100).then_some(ProtocolError::InvalidLength)
            );
        }
        for length in ["01", "001", "1:", "10/", "-1"] {
            let input = format!("*2\r\n$3\r\nGET\r\n${length}\r\n{}", "k".repeat(200));
            assert_eq!(
                refused(input.as_bytes()),
                Some(ProtocolError::InvalidLength),
                "{length}"
            );
        }
    }

    #[test]
    fn arguments_beyond_the_last_are_empty() {
        let mut input = *b"GET key\n";
        let mut batch = Batch::default();
        Parser::default().parse(&mut input, OPEN, &mut batch);
        let command = batch.commands(&input).next().unwrap();
        assert_eq!(
            (&command[1], &command[7], command.get(7)),
            (&b"key"[..], &b""[..], None)
        );
        assert_eq!(command.from(1).iter().collect::<Vec<_>>(), [b"key"]);
        assert!(command.from(9).is_empty());
    }

    fn encoded(commands: &[Vec<Vec<u8>>]) -> Vec<u8> {
        let mut out = Vec::new();
        for command in commands {
            out.extend(format!("*{}\r\n", command.len()).bytes());
            for word in command {
                out.extend(format!("${}\r\n", word.len()).bytes());
                out.extend(word);
                out.extend(b"\r\n");
            }
        }
        out
    }

    proptest! {
        #[test]
        fn commands_do_not_depend_on_packet_boundaries(
            commands in prop::collection::vec(
                prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 1..6), 0..20),
            pieces in prop::collection::vec(1usize..50, 0..60),
        ) {
            let (found, error) = feed(&encoded(&commands), &pieces, OPEN);
            prop_assert_eq!(error, None);
            prop_assert_eq!(found, commands);
        }

        #[test]
        fn random_bytes_never_panic_in_any_packets(
            input in prop::collection::vec(prop_oneof![
                Just(b'*'), Just(b'$'), Just(b'\r'), Just(b'\n'), Just(b'"'), Just(b'\''), Just(b'\\'), Just(b' '),
                b'0'..=b'9', any::<u8>()], 0..300),
            pieces in prop::collection::vec(1usize..20, 0..60),
        ) {
            prop_assert_eq!(feed(&input, &pieces, OPEN), feed(&input, &[], OPEN));
        }
    }
}
