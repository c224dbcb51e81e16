//! Finds the number in a cell of a table, between a currency and a unit.

use thiserror::Error;

use super::number::{DecimalMark, Numeral};

/// Why the digits in a cell are no number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NumberError {
    #[error("the point or comma can separate thousands or decimals")]
    Unclear,
    #[error("the digits are not in groups of three")]
    Malformed,
}

/// A cell with a number, such as `$1,234.50 per month`.
#[derive(Debug, Clone, Copy)]
pub struct Number<'a> {
    /// The text before the number, such as a currency or a sign.
    pub before: &'a str,
    numeral: Numeral<'a>,
    /// The text after the number, such as a unit.
    pub after: &'a str,
}

impl<'a> Number<'a> {
    /// Finds the first number in `cell`.
    pub fn within(cell: &'a str) -> Option<Self> {
        let (before, rest) = split_at_number(cell)?;
        let (numeral, after) = Numeral::split(rest)?;
        Some(Self {
            before: before.trim(),
            numeral,
            after: after.trim(),
        })
    }

    /// Whether the number is like `1.310` or `100,000`, which can be read in two ways.
    pub fn is_ambiguous(&self) -> bool {
        self.numeral.read(None).is_err()
    }

    /// `mark` decides if the number is [ambiguous](Self::is_ambiguous).
    pub fn value(&self, mark: Option<DecimalMark>) -> Result<f64, NumberError> {
        let decimal = self.numeral.read(mark).map_err(|_| NumberError::Unclear)?;
        let value = decimal.and_then(|decimal| decimal.float());
        value.ok_or(NumberError::Malformed)
    }
}

/// Returns the decimal mark that the numbers in `cells` show, wherever they begin.
pub fn decimal_mark<'a>(cells: impl IntoIterator<Item = &'a str>) -> Option<DecimalMark> {
    let numbers = cells.into_iter().filter_map(split_at_number);
    DecimalMark::shown_by(numbers.map(|(_, number)| number))
}

fn split_at_number(cell: &str) -> Option<(&str, &str)> {
    let first = cell.find(|letter: char| letter.is_ascii_digit())?;
    let has_point = cell.get(..first)?.ends_with('.');
    cell.split_at_checked(first - usize::from(has_point))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_may_stand_between_other_text() {
        let number = Number::within("US$ 1,234.5 EUR/month").unwrap();
        assert_eq!((number.before, number.after), ("US$", "EUR/month"));
        assert_eq!(number.value(None), Ok(1234.5));
        assert_eq!(decimal_mark(["€ 0,068", "12"]), Some(DecimalMark::Comma));
    }
}
