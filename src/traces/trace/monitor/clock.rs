//! Corrects the times in the logs of Dragonfly.
//!
//! Dragonfly writes the microseconds without leading zeros, and appends a 6: `1700000000.123456` is 12,345 µs after the full second.
//! Such a line looks like one of Redis, so only the other lines of the log tell how to read it.

use std::io::{self, BufRead as _, Read as _};

use super::line::{Head, head, unwrapped};
use crate::trace::decompress::Bytes;

/// So many times in a row end with 6 by chance in one of 10^12 logs.
const TIMES_MIN: usize = 12;
/// Times with seven decimals begin after 100 ms at most. This is the log of that time at 160 MB/s.
const SEARCHED_BYTES_MAX: u64 = 16 << 20;

/// How a server writes the fraction of a second.
#[derive(Clone, Copy)]
pub(super) enum Clock {
    Decimal,
    Dragonfly,
}

impl Clock {
    /// Recognizes the clock by the first lines, and returns all `bytes` again.
    pub(super) fn of(bytes: Bytes) -> io::Result<(Self, Bytes)> {
        let (mut bytes, mut read) = (bytes.take(SEARCHED_BYTES_MAX), Vec::new());
        let (mut clock, mut times) = (Self::Decimal, 0);
        while times < TIMES_MIN || matches!(clock, Self::Decimal) {
            let start = read.len();
            if bytes.read_until(b'\n', &mut read)? == 0 {
                break;
            }
            let Some((head, _)) = head(&unwrapped(read[start..].trim_ascii())) else {
                continue;
            };
            if head.written_fraction() % 10 != 6 {
                clock = Self::Decimal;
                break;
            }
            times += 1;
            if head.decimals == 7 {
                clock = Self::Dragonfly;
            }
        }
        Ok((
            clock,
            Box::new(io::Cursor::new(read).chain(bytes.into_inner())),
        ))
    }

    #[inline]
    pub(super) fn corrected(self, head: Head) -> Head {
        match self {
            Self::Decimal => head,
            Self::Dragonfly => head.with_micros(head.written_fraction() / 10),
        }
    }
}
