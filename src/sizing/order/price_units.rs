//! The units in price lists. Each function gets the [words](cachebench_support::input::heading::words) of a unit, and returns its factor.

use cachebench_support::input::heading::{self, symbol};
use cachebench_support::input::units::{SECOND_NS, bytes_in, multiple, nanoseconds_in};

/// Providers count a month as a twelfth of 365 days.
const HOURS_PER_MONTH: f64 = 730.0;
/// The code and the sign of each currency.
const CURRENCIES: [(&str, &str); 9] = [
    ("usd", "$"),
    ("eur", "€"),
    ("gbp", "£"),
    ("jpy", "¥"),
    ("cny", "¥"),
    ("inr", "₹"),
    ("cad", "$"),
    ("aud", "$"),
    ("chf", "CHF"),
];

/// `GB` and `GiB` both mean 2^30 bytes, as in `redis.conf`.
pub(crate) fn bytes(unit: &str) -> Option<f64> {
    bytes_in(symbol(unit)).map(|bytes| bytes as f64)
}

pub(crate) fn per_month(unit: &str) -> Option<f64> {
    let is_period =
        |word: &&str| !matches!(*word, "per" | "a" | "in" | "node") && !is_currency(word);
    let period: Vec<&str> = unit.split(' ').filter(is_period).map(symbol).collect();
    match period[..] {
        [] | ["month" | "monthly" | "mo" | "mon" | "mth"] => Some(1.0),
        ["h"] => Some(HOURS_PER_MONTH),
        ["d"] => Some(HOURS_PER_MONTH / 24.0),
        ["year" | "yearly" | "annual" | "yr"] => Some(1.0 / 12.0),
        _ => None,
    }
}

pub(crate) fn mbit_per_s(unit: &str) -> Option<f64> {
    let (amount, seconds) = per_time(unit)?;
    let mbit = match amount.trim_end_matches("ps").trim_end_matches('s') {
        "mbit" | "mb" | "megabit" => 1.0,
        "gbit" | "gb" | "gigabit" => 1e3,
        "megabyte" => 8.0,
        "gigabyte" => 8e3,
        _ => return None,
    };
    Some(mbit / seconds)
}

pub(crate) fn per_s(unit: &str) -> Option<f64> {
    let (amount, seconds) = per_time(unit)?;
    // The words are in lower case, and nobody counts thousandths of requests.
    Some(multiple(&amount.replace('m', "M"))? as f64 / seconds)
}

/// Splits a unit such as `mbit per s` into what is counted and the seconds in which it is.
fn per_time(unit: &str) -> Option<(&str, f64)> {
    let Some((amount, time)) = unit.split_once("per ") else {
        return Some((unit, 1.0));
    };
    let nanoseconds = nanoseconds_in(symbol(time))?;
    Some((amount.trim(), nanoseconds as f64 / SECOND_NS as f64))
}

/// Spells out the bytes in a bandwidth, because only the case of a letter tells `MB/s` from `Mb/s`.
pub(crate) fn with_bytes_spelled(text: &str) -> String {
    let text = text.replace("Bps", "B/s");
    text.replace("MB/s", "megabytes/s")
        .replace("GB/s", "gigabytes/s")
}

/// Whether `text` is a currency such as `$`, `US$` or `EUR`, or empty.
pub(crate) fn is_currency(text: &str) -> bool {
    let is_it = |(code, sign): &(&str, &str)| {
        text.eq_ignore_ascii_case(code)
            || text.trim_start_matches(|one: char| one.is_ascii_uppercase()) == *sign
    };
    text.is_empty() || CURRENCIES.iter().any(is_it)
}

/// Returns the sign of the currency of a price.
pub(crate) fn currency_in(price: &str) -> Option<&'static str> {
    let words = heading::words(price);
    let mut currencies = CURRENCIES.into_iter();
    let (_, sign) = currencies.find(|(code, sign)| price.contains(sign) || words.contains(code))?;
    Some(sign)
}
