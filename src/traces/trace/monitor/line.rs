//! The parts of one line of MONITOR: its time, its client and its quoted words.

use std::borrow::Cow;

use wide::u8x16;

use crate::trace::fault::shown;
use crate::trace::time::seconds_to_ns;
use cachebench_support::input::BYTE_ORDER_MARK;

/// Maximum number of brackets in a line that are tried as those of the database and the client.
const BRACKETS_MAX: usize = 16;
/// Maximum number of words that are read at once. A simulation needs about 140 bytes for each, however short it is.
pub(super) const WORDS_MAX: usize = 1 << 21;

/// Removes the quotes in which `redis-cli --csv` and `--json` print each line, and those of a spreadsheet. Also removes the byte order
/// mark of a file that was appended to another.
#[inline(always)]
pub(super) fn unwrapped(line: &[u8]) -> Cow<'_, [u8]> {
    match line {
        [b'0'..=b'9', ..] => line.into(),
        _ => without_wrapping(line),
    }
}

fn without_wrapping(line: &[u8]) -> Cow<'_, [u8]> {
    let line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
    let Some(inner) = line.strip_prefix(b"\"") else {
        return line.into();
    };
    let before_quote = inner.split(|byte| *byte == b'"').next();
    let escape = match before_quote.is_some_and(|before| before.ends_with(b"] ")) {
        true => b'"',
        false => b'\\',
    };
    let mut bytes = inner.strip_suffix(b"\"").unwrap_or(inner).iter();
    let next = || match *bytes.next()? {
        byte if byte == escape => bytes.next().copied(),
        byte => Some(byte),
    };
    std::iter::from_fn(next).collect::<Vec<u8>>().into()
}

/// The time and the database number at the start of a line from MONITOR.
#[derive(Clone, Copy, Default)]
pub(super) struct Head {
    pub(super) time_ns: u128,
    /// Number of digits after the point of the time, up to 9.
    pub(super) decimals: u8,
    pub(super) database: u32,
    /// A hash of the namespace, which Kvrocks writes in place of a database.
    pub(super) namespace: Option<u32>,
    /// A hash of the client's address; `None` for a command of a script.
    pub(super) client: Option<u64>,
    /// Whether text precedes the time, such as the name of a container or the number of a line.
    pub(super) has_prefix: bool,
}

impl Head {
    /// The digits after the point of the time, as an integer.
    pub(super) fn written_fraction(self) -> u128 {
        self.time_ns % 1_000_000_000 / 10_u128.pow(9 - u32::from(self.decimals))
    }

    pub(super) fn with_micros(mut self, micros: u128) -> Self {
        self.time_ns = self.time_ns - self.time_ns % 1_000_000_000 + micros * 1000;
        self
    }
}

/// Splits a line from MONITOR into the time with the brackets, and the command. The address in the brackets may be the
/// path of a Unix socket with any characters, so the brackets end before the first quote.
#[inline(always)]
pub(super) fn head(line: &[u8]) -> Option<(Head, &[u8])> {
    let (head, rest) = line.split_at_checked(find(line, [b'"'; 2])?)?;
    match usual_head(head) {
        Some(head) => Some((head, rest)),
        None => Some((any_head(head)?, rest)),
    }
}

/// Finds the first of two bytes. It is mostly a few bytes away, where `memchr` takes longer to start than to search.
#[inline(always)]
fn find(text: &[u8], [one, other]: [u8; 2]) -> Option<usize> {
    let (blocks, rest) = text.as_chunks();
    for (index, block) in blocks.iter().enumerate() {
        let block = u8x16::from_array(*block);
        let found = (block.simd_eq(one) | block.simd_eq(other)).to_bitmask();
        if found != 0 {
            return Some(index * 16 + found.trailing_zeros() as usize);
        }
    }
    let place = rest
        .iter()
        .position(|byte| *byte == one || *byte == other)?;
    Some(text.len() - rest.len() + place)
}

/// Parses eight digits at once, as pairs, then as groups of four, then as one number.
#[inline(always)]
fn eight_digits(text: [u8; 8]) -> Option<u64> {
    const EACH_BYTE: u64 = u64::MAX / 0xff;
    let digits = u64::from_le_bytes(text) ^ (EACH_BYTE * u64::from(b'0'));
    // A byte that is not a digit is now 10 or more. Adding 118 takes it to 128 or more, which sets its highest bit.
    if (digits | digits.wrapping_add(EACH_BYTE * 118)) & (EACH_BYTE * 0x80) != 0 {
        return None;
    }
    let pairs = (digits * 10 + (digits >> 8)) & 0x00ff_00ff_00ff_00ff;
    let fours = (pairs * 100 + (pairs >> 16)) & 0x0000_ffff_0000_ffff;
    Some((fours & 0xffff) * 10_000 + (fours >> 32))
}

/// Parses a start such as `1339518083.107412 [0 127.0.0.1:60866] `, several times faster than [`any_head`].
#[inline(always)]
fn usual_head(head: &[u8]) -> Option<Head> {
    let (high, rest) = head.split_first_chunk()?;
    let (&[tens, ones, b'.', a, b, c, d, e, f], rest) = rest.split_first_chunk()? else {
        return None;
    };
    let micros = eight_digits(*high)? * 100_000_000 + eight_digits([tens, ones, a, b, c, d, e, f])?;
    let [b' ', b'[', database, b' ', client @ .., b']', b' '] = rest else {
        return None;
    };
    Some(Head {
        time_ns: u128::from(micros * 1000),
        decimals: 6,
        database: char::from(*database).to_digit(10)?,
        namespace: None,
        client: client_number(client),
        has_prefix: false,
    })
}

#[inline(always)]
fn client_number(address: &[u8]) -> Option<u64> {
    (address != b"lua").then(|| xxhash_rust::xxh3::xxh3_64(address))
}

fn any_head(head: &[u8]) -> Option<Head> {
    let head = String::from_utf8_lossy(head);
    let head = head.trim_start_matches('+').trim_end().strip_suffix(']')?;
    head.match_indices(" [")
        .take(BRACKETS_MAX)
        .find_map(|(bracket, _)| {
            let before = head.get(..bracket)?;
            let prefix = before.trim_end_matches(|one: char| one.is_ascii_digit() || one == '.');
            let time = before.get(prefix.len()..).filter(|time| time.contains('.'));
            let (database, client) = head.get(bracket + 2..)?.split_once(' ')?;
            let (seconds, fraction) = time
                .and_then(|time| time.split_once('.'))
                .unwrap_or_default();
            let mut head = Head {
                time_ns: seconds_to_ns(time.unwrap_or(before))?,
                decimals: fraction.len().min(9) as u8,
                database: 0,
                namespace: None,
                client: client_number(client.as_bytes()),
                has_prefix: time.is_some() && !prefix.is_empty(),
            };
            if let Ok(database) = database.parse() {
                head.database = database;
                return Some(head);
            }
            // Kvrocks writes the microseconds without leading zeros. The Unix time and the port tell its lines from those of other programs.
            head.namespace = Some(xxhash_rust::xxh3::xxh3_64(database.as_bytes()) as u32);
            (seconds.len() == 10 && fraction.len() <= 6 && client.contains(':'))
                .then(|| head.with_micros(head.written_fraction()))
        })
}

/// Parses one argument of a recorded command up to its closing quote, and appends it to `argument`. Returns the rest of the line.
#[inline]
pub(super) fn quoted<'a>(mut body: &'a [u8], argument: &mut Vec<u8>) -> Result<&'a [u8], String> {
    loop {
        // Binary values have an escape every few bytes, where a search would take longer than it saves.
        if body.first() != Some(&b'\\') {
            let plain = find(body, *b"\"\\").unwrap_or(body.len());
            let (plain, rest) = body.split_at(plain);
            argument.extend_from_slice(plain);
            body = rest;
        }
        body = match body {
            [b'"', after @ ..] => return Ok(after),
            [b'\\', b'x', high, low, after @ ..] => {
                argument.push(hex(*high)? << 4 | hex(*low)?);
                after
            }
            [b'\\', escaped, after @ ..] => {
                argument.push(unescaped(*escaped));
                after
            }
            _ => {
                return Err(
                    "a quoted argument has no closing quote; the line may be truncated, so remove it".to_owned(),
                );
            }
        };
    }
}

fn unescaped(byte: u8) -> u8 {
    match byte {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'a' => 0x07,
        b'b' => 0x08,
        b'v' => 0x0b,
        b'f' => 0x0c,
        other => other,
    }
}

fn hex(digit: u8) -> Result<u8, String> {
    let value = char::from(digit)
        .to_digit(16)
        .and_then(|value| u8::try_from(value).ok());
    value.ok_or_else(|| {
        format!(
            "{} is not a hexadecimal digit, but follows \\x; the line may be damaged, so remove it",
            shown(&[digit])
        )
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_fast_parser_agrees_with_the_general_one(time in r"[0-9]{10}\.[0-9]{6}", place in 0..17_usize, byte: u8, is_damaged: bool) {
            let mut text = format!("{time} [3 127.0.0.1:5000] ").into_bytes();
            let is_usual = !is_damaged || text[place] == byte || text[place].is_ascii_digit() && byte.is_ascii_digit();
            if is_damaged {
                text[place] = byte;
            }
            let parts = |head: Head| (head.time_ns, head.database, head.client);
            prop_assert_eq!(usual_head(&text).map(parts), any_head(&text).filter(|_| is_usual).map(parts));
        }

        #[test]
        fn the_first_quote_or_backslash_is_found(text in r#"[a-z]{0,50}["\\]?[a-z"\\]{0,20}"#) {
            prop_assert_eq!(find(text.as_bytes(), *b"\"\\"), text.find(['"', '\\']));
        }
    }
}
