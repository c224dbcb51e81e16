//! The forms of values that options have in common: lists to compare, and quantities with or without a unit.

use std::fmt::Display;
use std::sync::Once;
use std::time::Duration;

use crate::command_line::terminal;
use cachebench_model::limits;
use cachebench_model::plan::{Capacity, Plan, Servers};
use cachebench_workload as workload;

/// One value, or several to compare.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct List<T> {
    /// At least one.
    pub(crate) values: Vec<T>,
    /// The text, if it is one number but looks like a list, as `1,100` does.
    ambiguous: Option<String>,
}

impl<T: Clone> List<T> {
    /// A comma also marks thousands and decimals, so a text that is one valid value is no list. A final comma always makes it one.
    pub(crate) fn parse(
        text: &str,
        value: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Self, String> {
        let items: Vec<&str> = text
            .trim_end_matches(',')
            .split(',')
            .map(str::trim)
            .collect();
        let has_thousands = items[1..]
            .iter()
            .any(|item| matches!(item.as_bytes(), [b'0', b'0'..=b'9', ..]));
        let listed: Result<Vec<T>, String> = items.iter().copied().map(&value).collect();
        match value(text) {
            Ok(only) if !text.ends_with(',') => Ok(Self {
                values: vec![only],
                ambiguous: (items.len() > 1 && listed.is_ok() && !has_thousands)
                    .then(|| text.to_owned()),
            }),
            Err(_) if has_thousands && items.len() > 2 => {
                Err("in a list, write 1000 or 1k instead of 1,000".to_owned())
            }
            Err(why) if has_thousands => Err(why),
            _ => Ok(Self {
                values: listed?,
                ambiguous: None,
            }),
        }
    }

    /// For a text such as `1,100` that was read as one number, its items as a list.
    pub(crate) fn parts(&self) -> Option<Vec<String>> {
        Some(
            self.ambiguous
                .as_ref()?
                .split(',')
                .map(str::to_owned)
                .collect(),
        )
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

    pub(crate) fn warn_if_ambiguous(&self, option: &str) {
        if let Some(text) = &self.ambiguous {
            let number =
                workload::number(text).map_or(String::new(), |number| format!(" ({number})"));
            terminal::warning(&format!(
                "{option} {text} is read as one number{number}; to compare its parts, end the list with a comma: `{text},`"
            ));
        }
    }
}

impl<T> From<Vec<T>> for List<T> {
    fn from(values: Vec<T>) -> Self {
        Self {
            values,
            ambiguous: None,
        }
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
        Self::parse(text, |item| check(item).map(|_| item.trim().to_owned()))
    }

    pub(crate) fn followed_by(mut self, other: Self) -> Self {
        self.values.extend(other.values);
        self
    }
}

pub(crate) fn whole(text: &str) -> Result<List<String>, String> {
    Ok(List::of(text))
}

/// For values in which a comma marks neither thousands nor decimals.
pub(crate) fn items(text: &str) -> Result<List<String>, String> {
    Ok(text
        .split(',')
        .map(str::to_owned)
        .collect::<Vec<_>>()
        .into())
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

pub(crate) fn sizes(text: &str) -> Result<List<String>, String> {
    if text.starts_with('{') {
        return whole(text);
    }
    List::texts(text, workload::bytes).map_err(|why| {
        format!("{why}; for a range, write '{{ uniform: {{ min: 100b, max: 4kb }} }}'")
    })
}

pub(crate) fn exponents(text: &str) -> Result<List<String>, String> {
    let exponent = |item: &str| item.trim().parse().map(|number: f64| number.to_string());
    let all: Result<Vec<String>, _> = text.split(',').map(exponent).collect();
    all.map(List::from)
        .map_err(|_| format!("write a number from 0 to {}, such as 0.9", limits::EXPONENT))
}

pub(crate) fn time(text: &str) -> Result<List<String>, String> {
    Ok(List::of(workload::duration(text).map_or_else(
        |_| with_unit(text, "s"),
        |_| text.to_owned(),
    )))
}

/// Only plain rates can be compared, and a single one can be any `rate` of a workload.
pub(crate) fn rates(text: &str) -> Result<List<String>, String> {
    let list =
        List::parse(text, |item| rate(item).map(rate_setting)).unwrap_or_else(|_| List::of(text));
    Ok(match list.only() {
        Some(_) => List {
            values: vec![with_unit(text, "/s")],
            ..list
        },
        None => list,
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
pub(crate) fn note_shards(plan: &Plan, how_to_compare: &str) {
    if plan.target.is_external() && matches!(plan.deployment().servers, Servers::Sharded(_)) {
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
    match workload::count(text) {
        // `100,1kb` is a list.
        Err(_) if !text.contains(',') => workload::bytes(text),
        count => count,
    }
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
    fn a_valid_number_with_commas_is_no_list() {
        for (text, values, is_ambiguous) in [
            ("1,10,100", &[1, 10, 100][..], false),
            ("1,000", &[1000], false),
            ("1,100", &[1100], true),
            ("1,100,", &[1, 100], false),
            ("50,100", &[50, 100], false),
        ] {
            let list = clients(text).unwrap();
            assert_eq!(
                (&list.values[..], list.ambiguous.is_some()),
                (values, is_ambiguous),
                "{text}"
            );
        }
        assert!(
            List::parse("1,000,2,000", rate)
                .unwrap_err()
                .ends_with("instead of 1,000")
        );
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
