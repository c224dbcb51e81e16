//! The value by which a reply is counted and checked.

use std::fmt::Write as _;

use cachebench_model::plan::reply_check::VALUE_BYTES_MAX;

use crate::resp::scan::{Malformed, Reply, elements, head, number, says};

/// The status replies of servers. A script or a module can send any text as a status.
const STATUSES: [&str; 10] = [
    "OK", "PONG", "QUEUED", "none", "string", "list", "set", "zset", "hash", "stream",
];
/// An integer with at most so many digits passes for a count. A one-time code or an account number has more.
const COUNT_DIGITS_MAX: usize = 5;

/// The first thing in a reply that is no array.
#[derive(Debug, Clone, Copy)]
pub(super) struct Value<'a> {
    start: &'a [u8],
    kind: Kind,
}

#[derive(Debug, Clone, Copy)]
enum Kind {
    /// A word of cachebench's, such as `nil`.
    Word,
    Status,
    Integer,
    /// A text or a fraction with this number of bytes.
    Data(u64),
}

impl<'a> Value<'a> {
    fn word(word: &'static str) -> Self {
        Self {
            start: word.as_bytes(),
            kind: Kind::Word,
        }
    }

    /// The first bytes of the value.
    pub(super) fn text(self) -> &'a str {
        let start = self.start.get(..VALUE_BYTES_MAX).unwrap_or(self.start);
        str::from_utf8(start).unwrap_or("(binary)")
    }

    /// Writes what results may keep of a value that can belong to another application.
    pub(super) fn write_reduced(self, out: &mut String) {
        let digits = self
            .start
            .iter()
            .filter(|byte| byte.is_ascii_digit())
            .count();
        // Writing to a string cannot fail.
        let _ = match self.kind {
            Kind::Word => out.write_str(self.text()),
            Kind::Status if STATUSES.contains(&self.text()) => out.write_str(self.text()),
            Kind::Status => write!(out, "({} B)", self.start.len()),
            Kind::Integer if digits <= COUNT_DIGITS_MAX => out.write_str(self.text()),
            Kind::Integer => write!(out, "({digits} digits)"),
            Kind::Data(bytes) => write!(out, "({bytes} B)"),
        };
    }
}

/// Returns the value of the reply at the start of `bytes`, or `None` if more bytes are needed. It is the same in RESP2 and RESP3.
pub(super) fn peek(mut bytes: &[u8]) -> Result<Option<Value<'_>>, Malformed> {
    while let Some(first) = head(bytes)? {
        bytes = bytes.get(first.length..).unwrap_or_default();
        let in_line = |kind| Value {
            start: first.text,
            kind,
        };
        return Ok(match (says(&first), first.kind) {
            _ if elements(&first)? > 0 => continue,
            (Reply::Nil, _) => Some(Value::word("nil")),
            (Reply::Error, _) => Some(Value::word("(error)")),
            (_, b'*' | b'~' | b'%') => Some(Value::word("(empty)")),
            (_, b'#') => Some(Value::word(if first.text == b"t" { "1" } else { "0" })),
            (_, b'$' | b'=') => {
                let length = number(first.text)?;
                let start = bytes.get(..length.min(VALUE_BYTES_MAX as u64) as usize);
                start.map(|start| Value {
                    start,
                    kind: Kind::Data(length),
                })
            }
            (_, b'+') => Some(in_line(Kind::Status)),
            (_, b':') => Some(in_line(Kind::Integer)),
            _ => Some(in_line(Kind::Data(first.text.len() as u64))),
        });
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_is_the_first_thing_that_is_no_array() {
        for (reply, value) in [
            (":-3\r\n", Some("-3")),
            ("+OK\r\n", Some("OK")),
            ("_\r\n", Some("nil")),
            ("*-1\r\n", Some("nil")),
            ("*0\r\n", Some("(empty)")),
            ("*2\r\n*1\r\n$3\r\nyes", Some("yes")),
            ("*2\r\n$3\r\nye", None),
            ("*2\r\n", None),
        ] {
            let found = peek(reply.as_bytes()).unwrap();
            assert_eq!(found.map(Value::text), value, "{reply}");
        }
    }

    #[test]
    fn of_private_values_only_sizes_counts_and_statuses_remain() {
        let long = format!("$100\r\n{}", "x".repeat(64));
        for (reply, reduced) in [
            ("$3\r\nnil", "(3 B)"),
            ("*2\r\n$4\r\n1234", "(4 B)"),
            (&long, "(100 B)"),
            ("+OK\r\n", "OK"),
            ("+token\r\n", "(5 B)"),
            (":-2\r\n", "-2"),
            (":123456\r\n", "(6 digits)"),
            (",1.25\r\n", "(4 B)"),
            ("$-1\r\n", "nil"),
            ("-ERR token\r\n", "(error)"),
        ] {
            let mut out = String::new();
            peek(reply.as_bytes())
                .unwrap()
                .unwrap()
                .write_reduced(&mut out);
            assert_eq!(out, reduced);
        }
    }
}
