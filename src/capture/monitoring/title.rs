//! Reduces the title of a series to what a plan needs, as soon as it is read.
//!
//! Labels and legends can hold passwords, tenants and e-mail addresses. Of a node, only a number is kept that tells it from the others.

use std::collections::BTreeMap;
use std::fmt;

use xxhash_rust::xxh3::xxh3_128;

use super::{NAMES, STATISTICS, metric, words};
use crate::pasted::{address, label};
use cachebench_sizing::monitoring::series::Metric;

/// Besides the names of metrics and statistics, a message may quote these words of a title.
const PUBLIC_WORDS: [&str; 11] = [
    "rate", "irate", "increase", "delta", "idelta", "sum", "avg", "max", "by", "hits", "misses",
];

/// What the title of a series says. It is displayed without its labels.
#[derive(Debug, Clone)]
pub(super) struct Title {
    public_text: String,
    /// The metric, with the name that the title has for it.
    pub(super) metric: Option<(Metric, &'static str)>,
    /// The statistic of CloudWatch.
    pub(super) statistic: Option<&'static str>,
    pub(super) function: Function,
    pub(super) node: usize,
    /// The hash of the label `db`.
    pub(super) database: Option<u128>,
    pub(super) is_master: Option<bool>,
    pub(super) policy: Option<String>,
}

/// What a query of Prometheus, or the end of a recording rule's name, says has been done to the values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Function {
    None,
    RatePerSecond,
    Other,
}

/// Numbers the nodes in the order in which their series come.
#[derive(Debug, Default)]
pub(super) struct Nodes(BTreeMap<u128, usize>);

impl Nodes {
    fn number(&mut self, name: &str) -> usize {
        let next = self.0.len() + 1;
        *self.0.entry(xxh3_128(name.as_bytes())).or_insert(next)
    }
}

impl Title {
    /// Reads a query, a name with labels, or a label of CloudWatch. Messages say `place` if they may quote nothing of it.
    pub(super) fn read(text: &str, place: &str, nodes: &mut Nodes) -> Self {
        let metric = metric(text);
        let node = match metric {
            None => 0,
            Some((_, name)) if name.starts_with("redis_") => nodes.number(&address(text)),
            Some((_, name)) => {
                let others = text
                    .split_whitespace()
                    .filter(|word| *word != name && !STATISTICS.contains(word));
                nodes.number(&Vec::from_iter(others).join(" "))
            }
        };
        let mut public_text = public_text(text);
        if public_text.is_empty() {
            metric
                .map_or(place, |(_, name)| name)
                .clone_into(&mut public_text);
        }
        Self {
            public_text,
            metric,
            statistic: statistic(text),
            function: function(text),
            node,
            database: label(text, "db").map(|name| xxh3_128(name.as_bytes())),
            is_master: label(text, "role").map(|role| role == "master"),
            policy: label(text, "maxmemory_policy").map(policy),
        }
    }
}

impl fmt::Display for Title {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.public_text)
    }
}

fn statistic(text: &str) -> Option<&'static str> {
    words(text).find_map(|word| STATISTICS.into_iter().find(|name| *name == word))
}

fn function(text: &str) -> Function {
    let query = text.split('{').next().unwrap_or(text);
    let has = |function: &str| words(query).any(|word| word.starts_with(function));
    let is_scaled = text
        .rsplit_once([')', '}'])
        .is_some_and(|(_, end)| end.contains(['*', '/']));
    if is_scaled {
        Function::Other
    } else if has("rate") || has("irate") {
        Function::RatePerSecond
    } else if has("increase") || has("delta") {
        Function::Other
    } else {
        Function::None
    }
}

fn policy(label: &str) -> String {
    let is_name = label.len() <= 32
        && label
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    if is_name { label } else { "unknown" }.to_owned()
}

/// The title without its labels, and without each part that has a word of the user's.
fn public_text(text: &str) -> String {
    let (name, after_labels) = match text.split_once('{') {
        Some((name, rest)) => (name, rest.rsplit_once('}').map_or("", |(_, end)| end)),
        None => (text, ""),
    };
    let is_in_name = |byte: u8| byte.is_ascii_lowercase() || matches!(byte, b'_' | b':');
    // Before labels, any such word is the name of a metric.
    if name.len() < text.len() && after_labels.is_empty() && name.bytes().all(is_in_name) {
        return name.to_owned();
    }
    let without_labels = format!("{name}{after_labels}");
    let mut public = Vec::new();
    for part in without_labels.split_whitespace() {
        let is_plain =
            |letter: char| letter.is_ascii_alphanumeric() || "_:()[]*/+-".contains(letter);
        if part.chars().all(is_plain) && words(part).all(is_public) {
            public.push(part);
        } else {
            public.extend(words(part).filter(|word| is_known_name(word)));
        }
    }
    public.join(" ")
}

fn is_known_name(word: &str) -> bool {
    STATISTICS.contains(&word) || NAMES.iter().any(|(_, names)| names.contains(&word))
}

/// Whether `word` is a name, a function, or a short number or time such as `5m`.
fn is_public(word: &str) -> bool {
    let is_of_exporter = ["redis_", "memcached_"]
        .iter()
        .any(|prefix| word.starts_with(prefix))
        && word
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte == b'_');
    let digits = word.strip_suffix(['s', 'm', 'h', 'd']).unwrap_or(word);
    let is_number = digits.len() <= 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_of_exporter
        || is_number
        || is_known_name(word)
        || PUBLIC_WORDS.contains(&word.to_ascii_lowercase().as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_is_shown_without_labels_and_legends() {
        for (text, shown) in [
            (
                r#"redis_up{instance="redis://app:Hush@a:6379",owner="ann@example.com"}"#,
                "redis_up",
            ),
            (r#"up{note="} Hush {"}"#, "up"),
            (r#"{instance="Hush"}"#, "column 2"),
            (
                r#"{__name__="redis_db_keys", tenant="Hush"}"#,
                "redis_db_keys",
            ),
            (
                r#"rate(redis_keyspace_hits_total{a="Hush"}[5m]) * 60"#,
                "rate(redis_keyspace_hits_total[5m]) * 60",
            ),
            ("redis://app:Hush@a:6379 hits", "hits"),
            ("hush-001 CacheHits Sum", "CacheHits Sum"),
            ("hush/CacheHits/Sum\x1b[2J", "CacheHits Sum"),
            ("4111111111111111 ann@example.com", "column 2"),
        ] {
            let title = Title::read(text, "column 2", &mut Nodes::default());
            assert_eq!(title.to_string(), shown);
        }
    }

    #[test]
    fn servers_that_differ_only_in_their_passwords_stay_apart() {
        let mut nodes = Nodes::default();
        let numbers = ["a", r#"a\"1"#, r#"a\"2"#, "a"].map(|password| {
            let text = format!(r#"redis_db_keys{{instance="redis://:{password}@proxy",db="db0"}}"#);
            Title::read(&text, "", &mut nodes).node
        });
        assert_eq!(numbers, [1, 2, 3, 1]);
    }
}
