//! The digits of a number as people write them: `1500`, `1,500.5`, `1.500,5`, `1 500`, `1_500`, `1.5e3`.
//!
//! `workload::quantity` adds the units.

/// The characters that separate thousands and never decimals: the space in three widths, and the apostrophes of Switzerland.
const GAPS: [char; 6] = [' ', '\u{a0}', '\u{202f}', '\u{2009}', '\'', '’'];

/// The character before the decimals in the numbers of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DecimalMark {
    /// `1.500` is one and a half, and `1,500` is 1500.
    Point,
    /// `1,500` is one and a half, and `1.500` is 1500.
    Comma,
}

impl DecimalMark {
    /// The mark that the numbers at the start of `cells` show, such as the comma of `6,38 GB`. The result is none if no number shows
    /// one, or if they contradict each other.
    pub(crate) fn shown_by<'a>(cells: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        let mut marks = cells.into_iter().filter_map(|cell| {
            let (number, _) = Numeral::split(cell.trim())?;
            match (number.plain(Self::Point), number.plain(Self::Comma)) {
                (Some(_), None) => Some(Self::Point),
                (None, Some(_)) => Some(Self::Comma),
                _ => None,
            }
        });
        let first = marks.next()?;
        marks.all(|mark| mark == first).then_some(first)
    }

    /// This mark, and the one that then separates thousands.
    fn and_other(self) -> (char, char) {
        match self {
            Self::Point => ('.', ','),
            Self::Comma => (',', '.'),
        }
    }
}

/// Rewrites the number at the start of `text` without separators of thousands and with a decimal point: `1.310,5 GB` becomes
/// `1310.5GB`. `mark` decides only where both readings are possible, as for `1.310`. Other texts stay as they are.
///
/// # Errors
///
/// A message for the user if both readings are possible and `mark` is none.
pub fn with_decimal_point(text: &str, mark: Option<DecimalMark>) -> Result<String, String> {
    let Some((number, unit)) = Numeral::split(text) else {
        return Ok(text.to_owned());
    };
    match number.read(mark) {
        Ok(Some(Decimal {
            digits,
            exponent: 0,
        })) => Ok(format!("{digits}{unit}")),
        Ok(Some(Decimal { digits, exponent })) => Ok(format!("{digits}e{exponent}{unit}")),
        Ok(None) => Ok(text.to_owned()),
        Err(unclear) => Err(unclear.message(text, unit)),
    }
}

/// A number as it is written. It has no sign, because no quantity is negative.
#[derive(Debug, Clone, Copy)]
pub struct Numeral<'a> {
    /// The digits with all separators.
    digits: &'a str,
    exponent: Option<i16>,
}

/// A number whose only separator can stand before thousands or before decimals, such as `1,500`.
#[derive(Debug)]
pub struct Unclear<'a> {
    before: &'a str,
    after: &'a str,
}

impl Unclear<'_> {
    /// The error message for `text`, which consists of this number and `unit`.
    pub fn message(&self, text: &str, unit: &str) -> String {
        let Self { before, after } = self;
        // With three decimals, the advice would be as unclear as the number.
        let decimals = match after.trim_end_matches('0') {
            "" => String::new(),
            short if short.len() < 3 => format!(".{short}"),
            _ => format!(".{after}0"),
        };
        format!(
            "`{text}` is unclear, because its separator can stand before thousands or before decimals; write {before}{after}{unit} \
             or {before}{decimals}{unit}"
        )
    }
}

impl<'a> Numeral<'a> {
    /// Splits a text such as `1.5e3 kb` into its number and the rest. The result is none if it does not begin with a number.
    pub fn split(text: &'a str) -> Option<(Self, &'a str)> {
        let text = text.strip_prefix('+').unwrap_or(text);
        let belongs =
            |letter: char| matches!(letter, '0'..='9' | '.' | ',' | '_') || GAPS.contains(&letter);
        let (digits, rest) = text.split_at(text.find(|one| !belongs(one)).unwrap_or(text.len()));
        let digits = digits.trim_end();
        let first = digits.strip_prefix('.').unwrap_or(digits);
        if !first.starts_with(|letter: char| letter.is_ascii_digit()) {
            return None;
        }
        let (exponent, rest) =
            exponent(rest).map_or((None, rest), |(power, rest)| (Some(power), rest));
        Some((Self { digits, exponent }, rest.trim_start()))
    }

    /// The number in a workload file or on the command line, where a point stands before decimals.
    ///
    /// If the number `counts` things, as `10,000` keys do, three decimals make no sense: a comma then separates thousands, and
    /// `10.000` is unclear, because it means ten thousand in countries with a decimal comma.
    pub fn typed(self, counts: bool) -> Result<Option<Decimal>, Unclear<'a>> {
        let is_clear = match self.digits.contains(',') {
            true => counts,
            false => !(counts && self.digits.ends_with(".000")),
        };
        self.read(is_clear.then_some(DecimalMark::Point))
    }

    /// The value of the number, or none if its separators fit no convention. `mark` decides if they fit both.
    pub(super) fn read(self, mark: Option<DecimalMark>) -> Result<Option<Decimal>, Unclear<'a>> {
        let (point, comma) = (
            self.plain(DecimalMark::Point),
            self.plain(DecimalMark::Comma),
        );
        let digits = match (point, comma, mark) {
            (Some(point), Some(comma), None) if point != comma => {
                let (before, after) = self.digits.split_once(['.', ',']).unwrap_or_default();
                return Err(Unclear { before, after });
            }
            (point, comma, Some(DecimalMark::Comma)) => comma.or(point),
            (point, comma, _) => point.or(comma),
        };
        let exponent = self.exponent.unwrap_or(0);
        Ok(digits.map(|digits| Decimal { digits, exponent }))
    }

    /// The digits with no other separator than a decimal point, if `mark` can be the number's decimal mark.
    fn plain(self, mark: DecimalMark) -> Option<String> {
        let (mark, thousands) = mark.and_other();
        let (whole, decimals) = self.digits.split_once(mark).unwrap_or((self.digits, ""));
        let whole = whole.replace('_', "");
        let groups: Vec<&str> = whole
            .split(|letter| letter == thousands || GAPS.contains(&letter))
            .collect();
        let is_grouped = match groups.as_slice() {
            [first, others @ ..] if !others.is_empty() => {
                // Scientific notation has one digit before its decimals, so `1.037E+03` is 1037.
                let is_scientific = self.exponent.is_some()
                    && first.len() == 1
                    && others.len() == 1
                    && decimals.is_empty()
                    && whole.contains(thousands);
                !is_scientific
                    && (1..=3).contains(&first.len())
                    && !first.starts_with('0')
                    && others.iter().all(|group| group.len() == 3)
            }
            _ => true,
        };
        let point = if decimals.is_empty() { "" } else { "." };
        (is_grouped && decimals.bytes().all(|byte| byte.is_ascii_digit()))
            .then(|| format!("{}{point}{decimals}", groups.concat()))
    }
}

/// Splits an exponent such as `e6` or `E-05` from the start of `text`.
fn exponent(text: &str) -> Option<(i16, &str)> {
    let text = text.strip_prefix(['e', 'E'])?;
    let rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    let rest = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
    Some((text.strip_suffix(rest)?.parse().ok()?, rest))
}

/// The exact value of a number.
#[derive(Debug, Clone)]
pub struct Decimal {
    /// Digits with at most one decimal point.
    digits: String,
    exponent: i16,
}

impl Decimal {
    /// The nearest floating-point number, if it is finite.
    pub fn float(&self) -> Option<f64> {
        let number = format!("{}e{}", self.digits, self.exponent).parse().ok();
        number.filter(|number: &f64| number.is_finite())
    }

    /// The number multiplied by `scale`, if the product is a whole number.
    pub fn times(&self, scale: u64) -> Option<u64> {
        let (numerator, denominator) = self.fraction(scale)?;
        let is_whole = numerator.is_multiple_of(denominator);
        u64::try_from(numerator / denominator)
            .ok()
            .filter(|_| is_whole)
    }

    /// The number multiplied by `scale`, and rounded to a whole number.
    pub fn rounded_times(&self, scale: u64) -> Option<u64> {
        let (numerator, denominator) = self.fraction(scale)?;
        u64::try_from(numerator.checked_add(denominator / 2)? / denominator).ok()
    }

    /// The number multiplied by `scale`, as a numerator and a denominator above 0.
    fn fraction(&self, scale: u64) -> Option<(u128, u128)> {
        let (whole, decimals) = self.digits.split_once('.').unwrap_or((&self.digits, ""));
        let decimals = decimals.trim_end_matches('0');
        let digits: u128 = format!("0{whole}{decimals}").parse().ok()?;
        let numerator = digits.checked_mul(u128::from(scale))?;
        let shift = i32::from(self.exponent).checked_sub(i32::try_from(decimals.len()).ok()?)?;
        let power = 10u128.checked_pow(shift.unsigned_abs())?;
        match shift < 0 {
            true => Some((numerator, power)),
            false => Some((numerator.checked_mul(power)?, 1)),
        }
    }
}

/// Reads the digits at the start of `text`, up to 19, which always fit. Returns their value and the rest.
#[inline(always)]
pub fn leading_digits(text: &[u8]) -> (u64, &[u8]) {
    let (mut value, mut count) = (0, 0);
    while count < 19
        && let Some(digit @ b'0'..=b'9') = text.get(count)
    {
        value = value * 10 + u64::from(digit - b'0');
        count += 1;
    }
    (value, &text[count..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_with_one_reading_need_no_mark() {
        for (text, plain) in [
            ("1,234.50", "1234.50"),
            ("1.234,50", "1234.50"),
            ("1.000.000", "1000000"),
            ("1\u{202f}234,5", "1234.5"),
            ("1'234.5", "1234.5"),
            ("6,38 GB", "6.38GB"),
            ("0,068", "0.068"),
            ("1234.567", "1234.567"),
            ("5E-05", "5e-5"),
            ("1,23,4", "1,23,4"),
            ("large", "large"),
        ] {
            assert_eq!(with_decimal_point(text, None).as_deref(), Ok(plain));
        }
    }

    #[test]
    fn other_numbers_decide_between_two_readings() {
        let read = |others: &[&str]| {
            let mark = DecimalMark::shown_by(others.iter().copied());
            with_decimal_point("100.000", mark)
        };
        assert_eq!(read(&["6,38 GB", "12"]).as_deref(), Ok("100000"));
        assert_eq!(read(&["6.38 GB", "1.310"]).as_deref(), Ok("100.000"));
        for others in [&["1.310", "12"][..], &["6,38", "6.38"]] {
            assert!(read(others).unwrap_err().ends_with("write 100000 or 100"));
        }
    }
}
