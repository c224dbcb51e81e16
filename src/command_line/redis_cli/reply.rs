//! Formats replies as redis-cli does: for programs, or for people at a terminal.

use redis::Value;

use super::session::error_text;

/// Commands whose reply is a text of several lines, which is printed as it is also at a terminal.
const TEXTS: [&str; 10] = [
    "client info",
    "client list",
    "cluster info",
    "cluster nodes",
    "info",
    "latency doctor",
    "latency graph",
    "lolwut",
    "memory doctor",
    "memory malloc-stats",
];

/// Whether the reply to the command is a text of several lines.
pub(crate) fn is_text(words: &[Vec<u8>]) -> bool {
    let start = words.get(..2).unwrap_or(words).join(&b' ');
    let start = String::from_utf8_lossy(&start).to_lowercase();
    let name = start.split(' ').next().unwrap_or_default();
    TEXTS.contains(&start.as_str()) || TEXTS.contains(&name)
}

/// Returns the bytes of a reply without change, and each element of an array on a line of its own.
pub(crate) fn raw(reply: &Value) -> Vec<u8> {
    match reply {
        Value::Nil => Vec::new(),
        Value::Int(number) => number.to_string().into_bytes(),
        Value::BulkString(bytes) => bytes.clone(),
        Value::SimpleString(text) => text.clone().into_bytes(),
        Value::Okay => b"OK".to_vec(),
        Value::ServerError(error) => error_text(error).into_bytes(),
        Value::Array(items) => items.iter().map(raw).collect::<Vec<_>>().join(&b'\n'),
        // Servers send other types only to clients that have asked for RESP3.
        other => format!("{other:?}").into_bytes(),
    }
}

/// Returns a reply with its types, and with numbers before the elements of an array.
pub(crate) fn formatted(reply: &Value) -> String {
    match reply {
        Value::Nil => "(nil)".to_owned(),
        Value::Int(number) => format!("(integer) {number}"),
        Value::BulkString(bytes) => quoted(bytes),
        Value::ServerError(error) => format!("(error) {}", error_text(error)),
        Value::Array(items) if items.is_empty() => "(empty array)".to_owned(),
        Value::Array(items) => {
            let width = items.len().to_string().len();
            let indent = format!("\n{}", " ".repeat(width + 2));
            let lines = items.iter().zip(1..).map(|(item, number)| {
                let item = formatted(item).replace('\n', &indent);
                format!("{number:>width$}) {item}")
            });
            lines.collect::<Vec<_>>().join("\n")
        }
        other => String::from_utf8_lossy(&raw(other)).into_owned(),
    }
}

fn quoted(bytes: &[u8]) -> String {
    format!("\"{}\"", bytes.escape_ascii()).replace("\\'", "'")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply() -> Value {
        Value::Array(vec![
            Value::Int(1),
            Value::Nil,
            Value::Array(vec![
                Value::Okay,
                Value::BulkString(b"it's \"\xff\"\n".to_vec()),
            ]),
        ])
    }

    #[test]
    fn programs_get_the_bytes_line_by_line() {
        assert_eq!(raw(&reply()), b"1\n\nOK\nit's \"\xff\"\n");
    }

    #[test]
    fn people_see_types_and_numbers() {
        let expected = "1) (integer) 1\n2) (nil)\n3) 1) OK\n   2) \"it's \\\"\\xff\\\"\\n\"";
        assert_eq!(formatted(&reply()), expected);
    }

    #[test]
    fn texts_are_recognized_by_the_command() {
        let is_text = |line: &str| is_text(&line.split(' ').map(Vec::from).collect::<Vec<_>>());
        assert!(is_text("INFO memory") && is_text("cluster NODES") && is_text("info"));
        assert!(!is_text("cluster slots") && !is_text("get info"));
    }
}
