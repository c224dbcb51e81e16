//! The forms of values that options have in common: lists to compare, and quantities with or without a unit.

use cachebench_model::plan::Experiment;
use std::fmt::Display;
use std::sync::Once;
use std::time::Duration;

use crate::command_line::terminal;
use cachebench_model::limits;
use cachebench_model::plan::{Capacity, Servers};
use cachebench_workload as workload;

/// One value, or several to compare.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct List<T> {
    /// At least one.
    pub(crate) values: Vec<T>,
}

impl<T: Clone> List<T> {
    pub(crate) fn parse(
        text: &str,
        value: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Self, String> {
        let values: Result<Vec<T>, String> = split(text)?.into_iter().map(value).collect();
        values.map(Self::from)
    }

    pub(crate) fn first(&self) -> T {
        self.values[0].clone()
    }

    pub(crate) fn only(&self) -> Option<T> {
        (self.values.len() == 1).then(|| self.first())
    }

    /// The values as `write` gives them, if there are several.
    pub(crate) fn compared(&self, write: impl Fn(&T) -> String) -> Option<Vec<String>> {
        (self.values.len() > 1).then(|| self.values.iter().map(write).collect())
    }
}

impl<T> From<Vec<T>> for List<T> {
    fn from(values: Vec<T>) -> Self {
        Self { values }
    }
}

impl List<String> {
    pub(crate) fn of(value: impl Display) -> Self {
        vec![format!("{value}")].into()
    }

    /// The items of `text` as they were typed, if each is valid for `check`.
    pub(crate) fn texts<T>(
        text: &str,
        check: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Self, String> {
        Self::parse(text, |item| check(item).map(|_| item.to_owned()))
    }

    pub(crate) fn followed_by(mut self, other: Self) -> Self {
        self.values.extend(other.values);
        self
    }
}

/// Divides `text` at its commas, unless they evidently mark thousands, as in `1,000` and `1,500/s`.
fn split(text: &str) -> Result<Vec<&str>, String> {
    let items: Vec<&str> = text
        .trim_end_matches(',')
        .split(',')
        .map(str::trim)
        .collect();
    let digits = |item: &str| item.bytes().take_while(u8::is_ascii_digit).count();
    for [before, item] in items.array_windows() {
        let is_group = digits(item) == 3 && digits(before) == before.len();
        // A unit such as `k` belongs to its number, so `1,500k` is a list.
        let has_only_unit = before.len() < 3 && workload::count(item).is_err();
        if is_group && (item.starts_with('0') || has_only_unit) {
            return Err(format!(
                "a comma separates the values of a list; write {} for one value, or give each value its unit and no leading zero",
                text.replace(',', "")
            ));
        }
    }
    Ok(items)
}

pub(crate) fn whole(text: &str) -> Result<List<String>, String> {
    Ok(List::of(text))
}

pub(crate) fn items(text: &str) -> Result<List<String>, String> {
    List::parse(text, |item| Ok(item.to_owned()))
}

/// In `page:*=10s,1m`, both TTLs are for the pattern. Commas in braces belong to a map of YAML or to a hash tag.
pub(crate) fn ttls(text: &str) -> Result<List<String>, String> {
    let mut depth = 0;
    let items = text.split(|letter| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        letter == ',' && depth <= 0
    });
    let mut pattern = "";
    let with_pattern = |item| {
        let ttl = str::rsplit(item, '=').next().unwrap_or(item);
        if ttl.len() < item.len() {
            pattern = item.strip_suffix(ttl).unwrap_or_default();
        }
        format!("{pattern}{ttl}")
    };
    Ok(items.map(with_pattern).collect::<Vec<_>>().into())
}

pub(crate) fn counts(most: u64, text: &str) -> Result<List<String>, String> {
    List::parse(text, |item| Ok(count_up_to(most, item)?.to_string()))
}

pub(crate) fn key_counts(text: &str) -> Result<List<String>, String> {
    let tip = "for keys that are new all the time, add --print-workload, and replace `count` and `rate` there by `new: 5k/s`";
    List::texts(text, workload::count).map_err(|why| format!("{why}; {tip}"))
}

/// Each size is in its shortest form, which labels its variant.
pub(crate) fn sizes(text: &str) -> Result<List<String>, String> {
    if text.starts_with('{') {
        return whole(text);
    }
    List::parse(text, |item| {
        workload::bytes(item)
            .map(cachebench_support::words::bytes)
            .map_err(|why| {
                format!("{why}; for a range, write '{{ uniform: {{ min: 100b, max: 4kb }} }}'")
            })
    })
}

pub(crate) fn exponents(text: &str) -> Result<List<String>, String> {
    List::parse(text, |item| match item.parse::<f64>() {
        Ok(number) => Ok(number.to_string()),
        Err(_) => Err(format!(
            "write a number from 0 to {}, such as 0.9",
            limits::EXPONENT
        )),
    })
}

pub(crate) fn time(text: &str) -> Result<List<String>, String> {
    Ok(List::of(workload::duration(text).map_or_else(
        |_| with_unit(text, "s"),
        |_| text.to_owned(),
    )))
}

/// A single value can be any `rate` of a workload, such as a map.
pub(crate) fn rates(text: &str) -> Result<List<String>, String> {
    if text.starts_with(['{', '[']) {
        return whole(text);
    }
    // The check of the workload says what is wrong with an item.
    List::parse(text, |item| {
        Ok(rate(item).map_or_else(|_| item.to_owned(), rate_setting))
    })
}

/// A string of JSON is one of YAML too.
pub(crate) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Warns of a `--capacity` such as `64M`, which is a size in Docker and Java, but a number of keys here.
pub(crate) fn warn_of_millions(capacities: &[String]) {
    // Some commands read the option for each of several files or targets.
    static WARNED: Once = Once::new();
    let is_millions = |text: &&String| {
        text.ends_with(['M', 'G']) && matches!(workload::capacity(text), Ok(Capacity::Keys(_)))
    };
    if let Some(text) = capacities.iter().find(is_millions) {
        let keys = text.replace('M', " million").replace('G', " billion");
        let warning = format!(
            "--capacity {text} means {keys} keys; for bytes, write {}b",
            text.to_lowercase()
        );
        WARNED.call_once(|| terminal::warning(&warning));
    }
}

/// Says that a list of addresses shards the keys, because the lists of other options compare.
pub(crate) fn note_shards(experiment: &Experiment, how_to_compare: &str) {
    if experiment.first().target.is_external()
        && matches!(experiment.first().deployment().servers, Servers::Sharded(_))
    {
        terminal::note(&format!(
            "The keys are sharded over the listed servers. To compare them, {how_to_compare}."
        ));
    }
}

pub(crate) fn count_up_to(most: u64, text: &str) -> Result<u32, String> {
    match workload::count(text)? {
        count if (1..=most).contains(&count) => Ok(count as u32),
        _ => Err(format!("write a number from 1 to {most}")),
    }
}

pub(crate) fn clients(text: &str) -> Result<List<u32>, String> {
    List::parse(text, |item| count_up_to(limits::CLIENTS, item))
}

/// A count such as 5 or 10k gets the `unit` that other tools assume.
pub(crate) fn with_unit(text: &str, unit: &str) -> String {
    workload::count(text).map_or_else(|_| text.to_owned(), |count| format!("{count}{unit}"))
}

pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    workload::duration(text).or_else(|_| workload::duration(&with_unit(text, "s")))
}

pub(crate) fn positive_duration(text: &str) -> Result<Duration, String> {
    match duration(text)? {
        Duration::ZERO => Err("write a duration above 0, such as 5s".to_owned()),
        time => Ok(time),
    }
}

pub(crate) fn bytes(text: &str) -> Result<u64, String> {
    workload::count(text).or_else(|_| workload::bytes(text))
}

/// Requests per second; `None` for as many as possible.
pub(crate) fn rate(text: &str) -> Result<Option<f64>, String> {
    if text == "closed" || workload::count(text) == Ok(0) {
        return Ok(None);
    }
    workload::rate(&with_unit(text, "/s")).map(Some)
}

/// A result of [`rate`] as a workload has it.
pub(crate) fn rate_setting(rate: Option<f64>) -> String {
    rate.map_or("closed".to_owned(), |rate| format!("{rate}/s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comma_separates_values() {
        for (text, values) in [
            ("1,10,100", &["1", "10", "100"][..]),
            ("1,100", &["1", "100"]),
            ("64,512,", &["64", "512"]),
            ("100,1kb", &["100", "1kb"]),
            ("1,500k", &["1", "500k"]),
            ("1/s,500/s", &["1/s", "500/s"]),
        ] {
            assert_eq!(split(text).unwrap(), values, "{text}");
        }
    }

    #[test]
    fn a_comma_that_marks_thousands_is_refused() {
        for (text, advice) in [
            ("1,000", "write 1000 "),
            ("1,500,000", "write 1500000 "),
            ("1,500/s", "write 1500/s "),
            ("1,024kb", "write 1024kb "),
        ] {
            let error = split(text).unwrap_err();
            assert!(error.contains(advice), "{error}");
        }
    }

    #[test]
    fn a_unit_is_optional() {
        assert_eq!(
            ["5", "5s", "2m"].map(|text| duration(text).unwrap().as_secs()),
            [5, 5, 120]
        );
        assert_eq!(["1k", "1kb"].map(bytes), [Ok(1000), Ok(1024)]);
        assert_eq!(
            ["2k", "120/min", "0"].map(rate),
            [Ok(Some(2000.0)), Ok(Some(2.0)), Ok(None)]
        );
    }
}
