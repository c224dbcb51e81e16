//! Writes the tables of a run as comma-separated values (RFC 4180).

pub(crate) mod lost_writes;
pub(crate) mod survival;
pub(crate) mod timeline;
use std::borrow::Cow;

/// Returns `text` as a field of a table, in quotes if it contains special characters. Where a spreadsheet would run the
/// text as a formula, a `'` stands before it.
pub(super) fn field(text: &str) -> Cow<'_, str> {
    let is_formula = text.trim_start().starts_with(['=', '+', '-', '@'])
        && !text.parse().is_ok_and(f64::is_finite);
    // Spreadsheets in many languages also end a field at a semicolon or a tab.
    let needs_quotes = text.contains([',', '"', '\n', '\r', ';', '\t']);
    let mark = if is_formula { "'" } else { "" };
    if needs_quotes {
        Cow::Owned(format!("\"{mark}{}\"", text.replace('"', "\"\"")))
    } else if is_formula {
        Cow::Owned(format!("{mark}{text}"))
    } else {
        Cow::Borrowed(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_is_a_formula() {
        assert_eq!(field("=1+0"), "'=1+0");
        assert_eq!(field(" @SUM(A1,A2)"), "\"' @SUM(A1,A2)\"");
        assert_eq!(field("-1+2"), "'-1+2");
        assert_eq!(field("a;=1"), "\"a;=1\"");
        assert_eq!(field("-12"), "-12");
    }

    #[test]
    fn only_what_needs_quotes_gets_them() {
        assert_eq!(field("allkeys-lru"), "allkeys-lru");
        assert_eq!(field("a,b"), "\"a,b\"");
        assert_eq!(field("say \"x\""), "\"say \"\"x\"\"\"");
    }
}
