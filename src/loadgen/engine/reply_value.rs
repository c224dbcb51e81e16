//! The value by which a reply is counted and checked.

use cachebench_model::plan::reply_check::VALUE_BYTES_MAX;

use crate::resp::scan::{Malformed, Reply, elements, head, number, says};

/// Returns the value of the reply at the start of `bytes`, or `None` if more bytes are needed. It is the same in RESP2 and RESP3.
pub(super) fn peek(mut bytes: &[u8]) -> Result<Option<&[u8]>, Malformed> {
    while let Some(first) = head(bytes)? {
        bytes = bytes.get(first.length..).unwrap_or_default();
        return Ok(match (says(&first), first.kind) {
            _ if elements(&first)? > 0 => continue,
            (Reply::Nil, _) => Some(b"nil"),
            (Reply::Error, _) => Some(b"(error)"),
            (_, b'*' | b'~' | b'%') => Some(b"(empty)"),
            (_, b'#') => Some(if first.text == b"t" { b"1" } else { b"0" }),
            (_, b'$' | b'=') => {
                bytes.get(..number(first.text)?.min(VALUE_BYTES_MAX as u64) as usize)
            }
            _ => first.text.get(..first.text.len().min(VALUE_BYTES_MAX)),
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
            assert_eq!(
                peek(reply.as_bytes()),
                Ok(value.map(str::as_bytes)),
                "{reply}"
            );
        }
    }
}
