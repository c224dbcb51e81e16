//! A condition for single replies, such as `<= 100`, like a check in k6.

use std::cmp::Ordering;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::comparison::Comparison;

/// Replies are counted and compared by this many bytes at their start.
pub const VALUE_BYTES_MAX: usize = 64;

/// A condition that each reply to a command should meet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplyCheck {
    /// How the reply is compared with `value`.
    pub comparison: Comparison,
    /// A number, a text, or `nil`.
    pub value: String,
}

impl ReplyCheck {
    /// Numbers are compared by their value, because a score of 1 can arrive as `1.0`. Other texts are only equal or not.
    pub fn passes(&self, reply: &[u8]) -> bool {
        let number = |text| str::from_utf8(text).ok()?.parse::<f64>().ok();
        let order = match reply == self.value.as_bytes() {
            true => Some(Ordering::Equal),
            false => number(reply)
                .zip(number(self.value.as_bytes()))
                .and_then(|(reply, value)| reply.partial_cmp(&value)),
        };
        order.map_or(
            self.comparison == Comparison::NotEqual,
            match self.comparison {
                Comparison::Less => Ordering::is_lt,
                Comparison::AtMost => Ordering::is_le,
                Comparison::Equal => Ordering::is_eq,
                Comparison::NotEqual => Ordering::is_ne,
                Comparison::AtLeast => Ordering::is_ge,
                Comparison::Greater => Ordering::is_gt,
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_compared_by_value_and_texts_by_their_bytes() {
        let passing = |comparison, value: &str| {
            let check = ReplyCheck {
                comparison,
                value: value.to_owned(),
            };
            Vec::from_iter(
                ["-1", "9", "10.0", "11", "OK", "nil"]
                    .into_iter()
                    .filter(|reply| check.passes(reply.as_bytes())),
            )
        };
        assert_eq!(passing(Comparison::AtMost, "10"), ["-1", "9", "10.0"]);
        assert_eq!(passing(Comparison::Equal, "OK"), ["OK"]);
        assert_eq!(
            passing(Comparison::NotEqual, "nil"),
            ["-1", "9", "10.0", "11", "OK"]
        );
    }
}
