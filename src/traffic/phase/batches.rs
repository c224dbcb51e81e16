//! Encodes the commands that fill a collection which is too large for one command.

use std::io::Write as _;
use std::ops::Range;

use cachebench_model::limits;
use cachebench_model::plan::Operation;

/// The numbers of the elements in the batch that begins with `first`. It is empty after the last batch.
pub fn from(first: u64, elements: u32) -> Range<u64> {
    first..(first + limits::KEYS_PER_REQUEST).min(elements.into())
}

/// The form of a command that adds elements.
#[derive(Debug, Clone, Copy)]
pub(super) struct Batch {
    command: &'static str,
    /// The text before the element's number in a field name or a score, if the element has one.
    name: Option<&'static str>,
    /// Whether each value is prefixed with the element's number, because the members of a set must be unique.
    is_member: bool,
}

impl Batch {
    pub(super) fn of(operation: &Operation) -> Option<Self> {
        let all = [
            ("HSET", Some("field"), false),
            ("RPUSH", None, false),
            ("SADD", None, true),
            ("ZADD", Some(""), true),
        ];
        let (command, name, is_member) =
            all.into_iter().find(|one| one.0 == operation.command())?;
        Some(Self {
            command,
            name,
            is_member,
        })
    }

    pub(super) fn append(self, key: &[u8], value: &[u8], numbers: Range<u64>, out: &mut Vec<u8>) {
        let each = 1 + u64::from(self.name.is_some());
        let _ = write!(
            out,
            "*{}\r\n",
            2 + each * numbers.end.saturating_sub(numbers.start)
        );
        let mut argument = |parts: &[&[u8]]| {
            let _ = write!(
                out,
                "${}\r\n",
                parts.iter().map(|part| part.len()).sum::<usize>()
            );
            parts.iter().for_each(|part| out.extend_from_slice(part));
            out.extend_from_slice(b"\r\n");
        };
        argument(&[self.command.as_bytes()]);
        argument(&[key]);
        let mut digits = Vec::new();
        for number in numbers {
            digits.clear();
            let _ = write!(digits, "{number}");
            if let Some(name) = self.name {
                argument(&[name.as_bytes(), &digits]);
            }
            match self.is_member {
                true => argument(&[&digits, b":", value]),
                false => argument(&[value]),
            }
        }
    }
}
