//! Reads the `check` of an operation.

use cachebench_model::plan::Comparison;
use cachebench_model::plan::reply_check::{ReplyCheck, VALUE_BYTES_MAX};

use super::from_yaml::{FromText, FromYaml, Node, ProblemList, Value, from_text, json};
use super::json_schema::{Definitions, join};
use super::quantity::scalar;

/// The comparison operators of checks and expressions. A longer one comes before its start.
pub(super) const COMPARISONS: [(&str, Comparison); 6] = [
    ("<=", Comparison::AtMost),
    (">=", Comparison::AtLeast),
    ("==", Comparison::Equal),
    ("!=", Comparison::NotEqual),
    ("<", Comparison::Less),
    (">", Comparison::Greater),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CheckText {
    /// The command whose reply is meant, as in `ZCARD <= 100`; empty if the text names none.
    pub(super) command: String,
    pub(super) check: ReplyCheck,
}

impl FromText for CheckText {
    const EXPECTED: &'static str =
        "a reply such as 1 or OK, or a comparison in quotes such as \"<= 100\" or \"!= nil\"";

    fn from_text(text: &str) -> Result<Self, String> {
        let (before, rest) = text.split_at(text.find(['<', '>', '=', '!']).unwrap_or(0));
        let found = COMPARISONS
            .iter()
            .find_map(|(sign, comparison)| Some((*comparison, rest.strip_prefix(sign)?)));
        let (comparison, value) = found.unwrap_or((Comparison::Equal, rest));
        let value = value.trim().trim_matches(['"', '\'']);
        let is_ordered = !matches!(comparison, Comparison::Equal | Comparison::NotEqual);
        if value.starts_with(['=', '!']) || is_ordered && value.parse::<f64>().is_err() {
            return Err(format!("`{text}` is no check; write {}", Self::EXPECTED));
        }
        if value.len() > VALUE_BYTES_MAX {
            return Err(format!(
                "a check compares only the first {VALUE_BYTES_MAX} bytes of a reply; write only those"
            ));
        }
        Ok(Self {
            command: before.trim().to_owned(),
            check: ReplyCheck {
                comparison,
                value: value.to_owned(),
            },
        })
    }
}

scalar!(CheckText, "check", "What a reply must be to pass: an exact reply such as `OK`, or a comparison such as `<= 100`.", { "type": ["string", "number"] });

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_is_a_value_or_a_comparison() {
        let read = |text| {
            CheckText::from_text(text)
                .ok()
                .map(|one| (one.check.comparison, one.check.value))
        };
        assert_eq!(read("1"), Some((Comparison::Equal, "1".to_owned())));
        assert_eq!(
            read("ZCARD <=100"),
            Some((Comparison::AtMost, "100".to_owned()))
        );
        assert_eq!(
            read("!= 'OK'"),
            Some((Comparison::NotEqual, "OK".to_owned()))
        );
        for wrong in ["< many", "= 1"] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
