//! Finds the parts of the replies of memcached in received bytes, without copying them.

use super::encode::{Dialect, opcode};

/// The maximum length of a line, and of a binary reply without a value.
pub(super) const LINE_MAX: usize = 8 * 1024;
/// memcached cannot be configured to store larger values.
pub(super) const VALUE_MAX: u64 = 1 << 30;

/// The first byte of a reply in the binary protocol, and the length of its header.
const RESPONSE: u8 = 0x81;
const HEADER_BYTES: usize = 24;

/// The bytes are no reply of memcached, or not one to the request, so the connection cannot be used any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the server sent a reply that does not follow the protocol of memcached")]
pub struct NotMemcached;

/// A reply, or one part of a reply with several.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer<'a> {
    /// A value of this length follows. Only the text protocol names its key.
    Value {
        key: &'a [u8],
        length: usize,
    },
    /// The key exists, or the command had its effect.
    Done,
    /// The key is missing, or the condition of a write does not hold.
    Missing,
    /// No more values, statistics or keys follow.
    End,
    /// A counter, a length or a TTL.
    Number(u64),
    Version(&'a [u8]),
    Stat {
        name: &'a [u8],
        value: &'a [u8],
    },
    /// A key in the list of all keys, with percent-encoding.
    Listed(&'a [u8]),
    Failed(Failure, &'a [u8]),
}

/// Why a command has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    UnknownCommand,
    OutOfMemory,
    /// The crawler, which lists the keys, or the thread that moves pages is doing other work.
    Busy,
    Login,
    Client,
    Server,
}

/// Returns the answer at the start of `bytes` with its length, without the value that follows it. The result is none if the answer is
/// incomplete.
#[inline]
pub(super) fn next(
    dialect: Dialect,
    bytes: &[u8],
) -> Result<Option<(Answer<'_>, usize)>, NotMemcached> {
    if dialect == Dialect::Binary {
        return packet(bytes);
    }
    let Some(end) = memchr::memchr(b'\n', bytes.get(..LINE_MAX).unwrap_or(bytes)) else {
        return (bytes.len() < LINE_MAX).then_some(None).ok_or(NotMemcached);
    };
    let line = bytes.get(..end).unwrap_or_default();
    // The lines in the list of all keys have no carriage return.
    let answer = of_line(line.strip_suffix(b"\r").unwrap_or(line));
    Ok(Some((answer.ok_or(NotMemcached)?, end + 1)))
}

#[inline]
fn of_line(line: &[u8]) -> Option<Answer<'_>> {
    let (code, rest) = first_word(line);
    Some(match code {
        b"VA" => value(&[], first_word(rest).0)?,
        // A request has at most one flag that returns a number. A key without a TTL has `t-1`.
        b"HD" => {
            (first_word(rest).0.get(1..).and_then(number)).map_or(Answer::Done, Answer::Number)
        }
        b"EN" | b"NS" | b"NF" | b"EX" | b"NOT_FOUND" | b"NOT_STORED" | b"EXISTS" => Answer::Missing,
        b"STORED" | b"DELETED" | b"TOUCHED" | b"OK" | b"MN" => Answer::Done,
        b"END" => Answer::End,
        b"VALUE" => {
            let (key, rest) = first_word(rest);
            value(key, first_word(first_word(rest).1).0)?
        }
        b"VERSION" => Answer::Version(rest),
        b"STAT" => {
            let (name, value) = first_word(rest);
            Answer::Stat { name, value }
        }
        b"ERROR" if rest.is_empty() => Answer::Failed(Failure::UnknownCommand, rest),
        b"BUSY" => Answer::Failed(Failure::Busy, rest),
        b"CLIENT_ERROR"
            if rest.starts_with(b"unauthenticated") || rest.starts_with(b"authentication") =>
        {
            Answer::Failed(Failure::Login, rest)
        }
        b"CLIENT_ERROR" | b"BADCLASS" | b"NOSPARE" => Answer::Failed(Failure::Client, rest),
        b"SERVER_ERROR" if rest.starts_with(b"out of memory") => {
            Answer::Failed(Failure::OutOfMemory, rest)
        }
        b"SERVER_ERROR" | b"ERROR" | b"NOTSTARTED" => Answer::Failed(Failure::Server, rest),
        _ => match code.strip_prefix(b"key=") {
            Some(key) => Answer::Listed(key),
            None => Answer::Number(number(code)?),
        },
    })
}

#[inline]
fn first_word(text: &[u8]) -> (&[u8], &[u8]) {
    let end = text.iter().position(|byte| *byte == b' ');
    let (word, rest) = text.split_at(end.unwrap_or(text.len()));
    (word, rest.get(1..).unwrap_or_default())
}

#[inline]
fn value<'a>(key: &'a [u8], length: &[u8]) -> Option<Answer<'a>> {
    let length = number(length).filter(|length| *length <= VALUE_MAX)? as usize;
    Some(Answer::Value { key, length })
}

#[inline]
pub(super) fn number(digits: &[u8]) -> Option<u64> {
    let next = |number: u64, digit: &u8| {
        let digit = char::from(*digit).to_digit(10)?;
        number.checked_mul(10)?.checked_add(digit.into())
    };
    digits.first().and(digits.iter().try_fold(0, next))
}

fn packet(bytes: &[u8]) -> Result<Option<(Answer<'_>, usize)>, NotMemcached> {
    if bytes.first().is_some_and(|first| *first != RESPONSE) {
        return Err(NotMemcached);
    }
    let Some((header, body)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
        return Ok(None);
    };
    let [
        _,
        command,
        key_0,
        key_1,
        extras,
        _,
        status_0,
        status_1,
        a,
        b,
        c,
        d,
        ..,
    ] = *header;
    let status = u16::from_be_bytes([status_0, status_1]);
    let body_bytes = u32::from_be_bytes([a, b, c, d]) as usize;
    let value_at = usize::from(extras) + usize::from(u16::from_be_bytes([key_0, key_1]));
    let length = body_bytes.checked_sub(value_at).ok_or(NotMemcached)?;
    let has_value = status == 0 && matches!(command, opcode::GET | opcode::GET_AND_TOUCH);
    let needed = if has_value { value_at } else { body_bytes };
    if HEADER_BYTES + needed > LINE_MAX || length as u64 > VALUE_MAX {
        return Err(NotMemcached);
    }
    let Some(body) = body.get(..needed) else {
        return Ok(None);
    };
    let name = body.get(extras.into()..value_at).unwrap_or_default();
    let value = body.get(value_at..).unwrap_or_default();
    let answer = match (status, command) {
        _ if has_value => Answer::Value { key: &[], length },
        (0, opcode::INCREMENT | opcode::DECREMENT) => {
            Answer::Number(u64::from_be_bytes(value.try_into().or(Err(NotMemcached))?))
        }
        (0, opcode::STAT) if name.is_empty() => Answer::End,
        (0, opcode::STAT) => Answer::Stat { name, value },
        (0, _) => Answer::Done,
        (0x01 | 0x02 | 0x05, _) if command != opcode::STAT => Answer::Missing,
        (0x04 | 0x06, _) => Answer::Failed(Failure::Client, value),
        (0x20, _) => Answer::Failed(Failure::Login, value),
        (0x81, _) => Answer::Failed(Failure::UnknownCommand, value),
        (0x82, _) => Answer::Failed(Failure::OutOfMemory, value),
        _ => Answer::Failed(Failure::Server, value),
    };
    Ok(Some((answer, HEADER_BYTES + needed)))
}

impl Failure {
    /// Appends the error reply of RESP. It has the code of Redis where cachebench acts on that.
    pub(super) fn append(self, text: &[u8], out: &mut Vec<u8>) {
        out.extend_from_slice(match self {
            Self::UnknownCommand => b"-ERR unknown command ",
            Self::OutOfMemory => b"-OOM ",
            Self::Busy => b"-BUSY ",
            Self::Login => b"-NOAUTH ",
            Self::Client => b"-CLIENT_ERROR ",
            Self::Server => b"-SERVER_ERROR ",
        });
        let printable = |byte: &u8| if byte.is_ascii_graphic() { *byte } else { b' ' };
        out.extend(text.iter().map(printable));
        out.extend_from_slice(b"\r\n");
    }
}
