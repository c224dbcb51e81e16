//! Says in words how a setting differs between two workloads.

use std::time::Duration;

use serde::Deserialize as _;
use serde_json::Value;

use cachebench_model::stats::format;
use cachebench_support::words;

/// Maximum number of differing parts of one setting that are named.
const SHOWN: usize = 4;
const NONE: &str = "none";

/// What only one of two descriptions says, for each of them; `None` if they say the same. Each line is a list of clauses, which may
/// have the name of a phase or a key space before it.
pub(super) fn of_lines([first, other]: [Vec<String>; 2]) -> Option<[String; 2]> {
    let own = |lines: &[String], others: &[String]| {
        let is_aligned = lines.len() == others.len();
        let differing =
            lines
                .iter()
                .enumerate()
                .filter_map(|(index, line)| match others.get(index) {
                    Some(other) if is_aligned => (line != other).then(|| own_clauses(line, other)),
                    _ => (!others.contains(line)).then(|| line.clone()),
                });
        listed(&differing.collect::<Vec<_>>())
    };
    Some([own(&first, &other), own(&other, &first)]).filter(|[first, other]| first != other)
}

fn own_clauses(line: &str, other: &str) -> String {
    let both = line.split_once(": ").zip(other.split_once(": "));
    let Some(((name, clauses), (_, others))) = both.filter(|(one, other)| one.0 == other.0) else {
        return line.to_owned();
    };
    let [clauses, others] = &[clauses, others].map(|text| text.replace("; ", ", "));
    let only = |these: &str, those: &str| {
        let own = these
            .split(", ")
            .filter(|one| those.split(", ").all(|other| other != *one));
        own.collect::<Vec<_>>().join(", ")
    };
    match only(clauses, others) {
        own if own.is_empty() => format!("{name}: not {}", only(others, clauses)),
        own => format!("{name}: {own}"),
    }
}

/// The fields in which two values differ, for a setting whose description does not show them.
pub(super) fn of_fields(values: [Option<&Value>; 2]) -> [String; 2] {
    let [first, other] = values.map(|value| {
        let mut found = Vec::new();
        fields(&[], value.unwrap_or(&Value::Null), &mut found);
        found
    });
    let own = |these: &[String], those: &[String]| {
        let own = these.iter().filter(|one| !those.contains(one));
        listed(&own.cloned().collect::<Vec<_>>())
    };
    [own(&first, &other), own(&other, &first)]
}

fn fields(path: &[&str], value: &Value, found: &mut Vec<String>) {
    let text = match (value, Duration::deserialize(value)) {
        (Value::Null, _) => return,
        (Value::Object(_), Ok(length)) => words::time(length),
        (Value::Object(all), _) => {
            return all
                .iter()
                .for_each(|(name, value)| fields(&[path, &[name]].concat(), value, found));
        }
        (Value::Array(all), _) if path.last() == Some(&"words") => format!(
            "`{}`",
            all.iter().map(argument).collect::<Vec<_>>().join(" ")
        ),
        (Value::Array(all), _) => {
            for (number, value) in (1_usize..).zip(all) {
                let name = value["name"]
                    .as_str()
                    .map_or(number.to_string(), str::to_owned);
                fields(&[path, &[&name]].concat(), value, found);
            }
            return;
        }
        (Value::String(text), _) => text.clone(),
        (other, _) => other.to_string(),
    };
    // These only wrap the settings of a phase, and a command.
    let names = path
        .iter()
        .copied()
        .filter(|name| !["action", "load", "words"].contains(name));
    found.push(names.chain([text.as_str()]).collect::<Vec<_>>().join(" "));
}

/// An argument of a command, with its placeholders in braces.
fn argument(value: &Value) -> String {
    if let Some(parts) = value["one"].as_array() {
        return parts.iter().map(argument).collect();
    }
    value["text"].as_str().map_or_else(
        || {
            let mut found = Vec::new();
            fields(&[], value, &mut found);
            format!("{{{}}}", found.join(", "))
        },
        str::to_owned,
    )
}

fn listed(parts: &[String]) -> String {
    match parts {
        [] => NONE.to_owned(),
        parts => format::list(parts, SHOWN),
    }
}
