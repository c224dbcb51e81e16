//! Reads the sizes, TTLs and counts in a table, with the unit in the cell or in the heading.

use super::columns::{bytes_per, time_per};
use super::fault::{cell_text, shown};
use cachebench_support::input::cell::{Number, NumberError, decimal_mark};
use cachebench_support::input::heading;
use cachebench_support::input::number::DecimalMark;
use cachebench_support::input::number::leading_digits;
use cachebench_support::input::table::is_blank;

/// Larger numbers are not exact as floats.
const EXACT_MAX: f64 = 9e15;

/// A column of whole bytes, whole seconds or counts.
pub(super) struct Amounts {
    what: &'static str,
    /// Returns the bytes or seconds of a unit.
    unit: fn(&str) -> Option<f64>,
    /// The bytes or seconds of the unit in the heading.
    scale: f64,
    mark: Option<DecimalMark>,
}

impl Amounts {
    /// `cells` are the first ones below `heading`.
    pub(super) fn sizes(heading: &str, cells: &[&str]) -> Self {
        let unit = |unit: &str| bytes_per(unit).map(|bytes| bytes as f64);
        Self::new("size", unit, heading, cells)
    }

    pub(super) fn ttls(heading: &str, cells: &[&str]) -> Self {
        let unit = |unit: &str| time_per(unit).map(|time| time.as_secs_f64());
        Self::new("time to live", unit, heading, cells)
    }

    fn new(
        what: &'static str,
        unit: fn(&str) -> Option<f64>,
        heading: &str,
        cells: &[&str],
    ) -> Self {
        let scale = heading::last_word(heading).and_then(|word| unit(&word));
        // Whole numbers that are written like `100` have no decimals, so `1,200` beside them has a separator of thousands.
        let is_plain = |cell: &&str| cell.parse::<u64>().is_ok();
        let is_whole = scale.is_none_or(|scale| scale <= 1.0) && cells.iter().any(is_plain);
        let grouped = cells.iter().filter(|_| is_whole).find_map(|cell| {
            Number::within(cell)
                .filter(|number| number.is_ambiguous() && number.after.is_empty())?;
            Some(if cell.contains(',') {
                DecimalMark::Point
            } else {
                DecimalMark::Comma
            })
        });
        Self {
            what,
            unit,
            scale: scale.unwrap_or(1.0),
            mark: decimal_mark(cells.iter().copied()).or(grouped),
        }
    }

    /// Returns the amount in a cell, or `None` if the cell is empty. A number with a unit is rounded up.
    #[inline(always)]
    pub(super) fn of(&self, cell: Option<&[u8]>) -> Result<Option<u64>, String> {
        let Some(cell @ [_, ..]) = cell else {
            return Ok(None);
        };
        match leading_digits(cell) {
            (amount, []) if self.scale == 1.0 => Ok(Some(amount)),
            _ => self.of_any(cell),
        }
    }

    fn of_any(&self, cell: &[u8]) -> Result<Option<u64>, String> {
        let text = cell_text(cell, self.what)?;
        match text.parse() {
            Ok(amount) if self.scale == 1.0 => Ok(Some(amount)),
            _ if is_blank(cell) => Ok(None),
            _ => self.written(text).map(Some).map_err(|error| {
                let (what, cell) = (self.what, shown(cell));
                match error {
                    NumberError::Unclear => format!(
                        "the {what} is {cell}, in which {error}; save the table without separators of thousands and without decimals"
                    ),
                    NumberError::Malformed => format!(
                        "the {what} is {cell}, not a whole number; check the trace format and its columns"
                    ),
                }
            }),
        }
    }

    fn written(&self, text: &str) -> Result<u64, NumberError> {
        let number = Number::within(text).filter(|number| number.before.is_empty());
        let number = number.ok_or(NumberError::Malformed)?;
        let scale = match number.after {
            "" => self.scale,
            unit => (self.unit)(unit).ok_or(NumberError::Malformed)?,
        };
        let amount = number.value(self.mark)? * scale;
        let is_valid = amount < EXACT_MAX && (scale != 1.0 || amount.fract() == 0.0);
        // The product may exceed a whole number by the error of floats.
        let amount = (amount * (1.0 - f64::EPSILON)).ceil() as u64;
        is_valid.then_some(amount).ok_or(NumberError::Malformed)
    }
}

/// Returns the whole number in a cell without a unit, or `None` if the cell is empty.
#[inline(always)]
pub(super) fn whole(cell: Option<&[u8]>, what: &'static str) -> Result<Option<u64>, String> {
    let counts = Amounts {
        what,
        unit: |_| None,
        scale: 1.0,
        mark: None,
    };
    counts.of(cell)
}
