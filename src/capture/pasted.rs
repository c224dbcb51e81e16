//! Finds the fields of INFO in text as people paste it.
//!
//! Markdown, prompts, log times, JSON and the dumps of programming languages differ in their punctuation, but in all of them a field's name is
//! followed by its value. So only words are read. MEMORY STATS and redis_exporter have other names for the same figures.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde_json::Value;
use xxhash_rust::xxh3::xxh3_128;

use cachebench_targets::Info;

/// An output has each of these fields once, so one that comes again begins the next output. Two of them identify a text as INFO.
const ONCE: [&str; 14] = [
    "redis_version",
    "run_id",
    "uptime_in_seconds",
    "connected_clients",
    "used_memory",
    "used_memory_human",
    "used_memory_rss",
    "used_memory_dataset",
    "used_memory_startup",
    "maxmemory",
    "maxmemory_human",
    "total_connections_received",
    "keyspace_hits",
    "keyspace_misses",
];
/// The fields whose values are no numbers, besides versions.
const TEXTS: [&str; 8] = [
    "role",
    "run_id",
    "master_replid",
    "master_replid2",
    "maxmemory_policy",
    "redis_mode",
    "server_mode",
    "server_name",
];
const HEADINGS: [&str; 9] = [
    "Server",
    "Clients",
    "Memory",
    "Persistence",
    "Stats",
    "Replication",
    "CPU",
    "Errorstats",
    KEYSPACE,
];
/// An output with this heading has a field of the same name, since a server without keys lists no database.
pub(super) const KEYSPACE: &str = "Keyspace";
/// The field that an output gets if its file names the address of its server. It holds a hash, because an address can have a password.
pub(super) const ADDRESS: &str = "server_address";

#[rustfmt::skip]
const MEMORY_STATS: [(&str, &str); 17] = [
    ("total.allocated", "used_memory"), ("startup.allocated", "used_memory_startup"), ("replication.backlog", "mem_replication_backlog"),
    ("replica.fullsync.buffer", "mem_replica_full_sync_buffer"), ("replicas.repl.buffer", "mem_replicas_repl_buffer"),
    ("clients.slaves", "mem_clients_slaves"), ("clients.normal", "mem_clients_normal"), ("cluster.links", "mem_cluster_links"),
    ("aof.buffer", "mem_aof_buffer"), ("lua.caches", "used_memory_scripts_eval"), ("functions.caches", "used_memory_functions"),
    ("script.VMs", "used_memory_vm_total"), ("overhead.total", "used_memory_overhead"), ("keys.count", "total_keys"),
    ("dataset.bytes", "used_memory_dataset"), ("fragmentation.bytes", "mem_fragmentation_bytes"),
    ("allocator-fragmentation.bytes", "allocator_frag_bytes"),
];

/// The series of redis_exporter whose names do not follow from those in INFO by a rule.
#[rustfmt::skip]
const EXPORTED: [(&str, &str); 12] = [
    ("memory_max_bytes", "maxmemory"), ("memory_max_reservation_bytes", "maxmemory_reservation"),
    ("memory_max_fragmentation_reservation_bytes", "maxfragmentationmemory_reservation"),
    ("mem_not_counted_for_eviction_bytes", "mem_not_counted_for_evict"), ("memory_used_vm_total", "used_memory_vm_total"),
    ("allocator_frag_bytes", "allocator_frag_bytes"), ("repl_backlog_history_bytes", "repl_backlog_histlen"),
    ("net_input_bytes_total", "total_net_input_bytes"), ("net_output_bytes_total", "total_net_output_bytes"),
    ("db_keys", "keys"), ("db_keys_expiring", "expires"), ("commands_processed_total", "total_commands_processed"),
];

/// Whether a text that begins like this is an output of INFO in one of its forms.
pub fn is_info(begin: &str) -> bool {
    // Logs and cachebench's own files can quote the names of fields.
    let is_logged = |line: &str| {
        line.split_once("] \"").is_some_and(|(start, _)| {
            start
                .split_once(" [")
                .is_some_and(|(time, _)| time.parse::<f64>().is_ok())
        })
    };
    if begin.contains("\"cachebench.") || begin.lines().any(is_logged) {
        return false;
    }
    let found = fields(begin);
    let names = BTreeSet::from_iter(found.iter().map(|(name, _)| name.as_str()));
    let has_heading = begin.lines().any(|line| {
        line.rsplit_once("# ")
            .is_some_and(|(_, word)| HEADINGS.contains(&word.trim()))
    });
    let is_field = |line: &str| {
        line.split_once(':')
            .is_some_and(|(name, value)| names.contains(name.trim()) && !value.starts_with(' '))
    };
    ONCE.iter().filter(|name| names.contains(*name)).count() > 1
        || names.contains("db0 expires")
        || has_heading
            && (names.contains(KEYSPACE) && begin.lines().count() < 5
                || begin.lines().any(is_field))
        || begin.trim_start().starts_with("redis_version:")
        || begin.trim_start().starts_with("used_memory")
}

/// Returns the outputs in a text, each with the hash of its server's address if the text names that.
pub(super) fn outputs(text: &str) -> Vec<Fields> {
    let mut all = Vec::new();
    for (address, text) in by_address(text) {
        let mut outputs: Vec<Fields> = scrapes(&text).into_iter().flat_map(split).collect();
        outputs.retain(|one| !one.0.is_empty());
        if !address.is_empty() {
            // A file may list the role of each address apart from its figures.
            let role = outputs.iter().find_map(|one| one.0.get("role").cloned());
            let hash = format!("{:x}", xxh3_128(address.as_bytes()));
            for one in &mut outputs {
                one.0.insert(ADDRESS.to_owned(), hash.clone());
                if let Some(role) = &role {
                    one.0
                        .entry("role".to_owned())
                        .or_insert_with(|| role.clone());
                }
            }
        }
        all.extend(outputs);
    }
    all
}

/// Sorts the lines of scrapes, or the objects of a JSON file, by the address of their server. Other text has the empty address.
fn by_address(text: &str) -> BTreeMap<String, String> {
    let mut texts = BTreeMap::<String, String>::new();
    let mut values: Vec<Value> = serde_json::from_str(text).into_iter().collect();
    while let Some(value) = values.pop() {
        match value {
            Value::Array(items) => values.extend(items),
            Value::Object(members) => {
                for (name, value) in members {
                    let port = name.rsplit_once(':').map(|(_, port)| port.parse::<u16>());
                    match port {
                        Some(Ok(_)) => _ = writeln!(texts.entry(name).or_default(), "{value:#}"),
                        _ => values.push(value),
                    }
                }
            }
            _ => {}
        }
    }
    if texts.values().any(|text| is_info(text)) {
        return texts;
    }
    texts.clear();
    for line in text.split(['\r', '\n']) {
        let _ = writeln!(texts.entry(address(line)).or_default(), "{line}");
    }
    texts
}

/// Splits a text where a series of redis_exporter comes again. The series are in alphabetical order, so any can begin a scrape.
fn scrapes(text: &str) -> Vec<&str> {
    let (mut all, mut seen, mut start, mut end) = (Vec::new(), BTreeSet::new(), 0, 0);
    for line in text.split_inclusive('\n') {
        let series = line
            .rsplit_once('}')
            .or(line.split_once(' '))
            .map(|(series, _)| series);
        let series =
            series.filter(|series| series.starts_with("redis_") && exported(line).is_some());
        // The labels of this series change with a restart.
        let about_server = Some("redis_instance_info").filter(|name| line.starts_with(name));
        if let Some(series) = about_server.or(series)
            && !seen.insert(series)
        {
            all.push(&text[start..end]);
            (seen, start) = (BTreeSet::from([series]), end);
        }
        end += line.len();
    }
    all.push(&text[start..]);
    all
}

/// Splits a text where a field comes again. Prompts cannot tell, because the sections of one output may be asked for one by one.
fn split(text: &str) -> Vec<Fields> {
    let (mut all, mut last) = (Vec::new(), Fields::default());
    for (name, value) in fields(text) {
        if ONCE.contains(&name.as_str()) && last.0.contains_key(&name) {
            all.push(std::mem::take(&mut last));
        }
        last.0.insert(name, value);
    }
    all.push(last);
    all
}

/// The fields of one output. Those of a database are called `db0 keys` and so on.
#[derive(Debug, Clone, Default)]
pub(super) struct Fields(pub(super) BTreeMap<String, String>);

impl Fields {
    pub(super) fn info(&self) -> Info {
        let (mut text, mut groups) = (String::new(), BTreeMap::<&str, BTreeMap<_, u64>>::new());
        for (name, value) in &self.0 {
            if let Some((group, rest)) = name.split_once(' ') {
                let count = rest.rsplit(' ').next().unwrap_or(rest);
                let sum = groups
                    .entry(group)
                    .or_default()
                    .entry((count != "keys", count))
                    .or_default();
                *sum += value.parse::<u64>().unwrap_or(0).min(1 << 48);
            }
            let name = name
                .strip_suffix("_human")
                .filter(|exact| !self.0.contains_key(*exact))
                .unwrap_or(name);
            let _ = writeln!(text, "{name}:{value}");
        }
        for (group, counts) in groups {
            let counts = Vec::from_iter(
                counts
                    .iter()
                    .map(|((_, name), count)| format!("{name}={count}")),
            );
            let _ = writeln!(text, "{group}:{}", counts.join(","));
        }
        Info::parse(&text)
    }
}

fn fields(text: &str) -> Vec<(String, String)> {
    let text = text
        .replace("\\r", "\n")
        .replace("\\n", "\n")
        .replace("\\_", "_")
        .replace(" b'", " '");
    let mut reader = Reader::default();
    for line in text.split(['\r', '\n']) {
        let line = line.split(" //").next().unwrap_or(line);
        reader.line(&words(exported(line).as_deref().unwrap_or(line)));
    }
    reader.found
}

/// What the labels of a series say about its server.
pub(super) fn address(series: &str) -> String {
    let labels = ["instance", "addr", "target"].map(|name| label(series, name).unwrap_or_default());
    labels.concat()
}

pub(super) fn label<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let start = |mark| Some(line.split_once(&format!("{mark}{name}=\""))?.1);
    let rest = ['{', ',', ' '].into_iter().find_map(start)?;
    // Prometheus escapes a quote within a value, but Grafana does not.
    let is_end = |at: &usize| {
        let backslashes = rest[..*at].bytes().rev().take_while(|byte| *byte == b'\\');
        let next = rest[at + 1..].chars().next();
        backslashes.count() % 2 == 0 && next.is_none_or(|next| ",} ".contains(next))
    };
    let end = rest.match_indices('"').map(|(at, _)| at).find(is_end);
    Some(&rest[..end.unwrap_or(rest.len())])
}

/// Gives a line of redis_exporter the names of INFO.
fn exported(line: &str) -> Option<String> {
    let (_, series) = line.split_once("redis_")?;
    if line.contains("# HELP ") || line.contains("# TYPE ") {
        return Some(String::new());
    }
    let (name, rest) =
        series.split_at(series.find(|letter: char| !letter.is_alphanumeric() && letter != '_')?);
    let value = rest.rsplit('}').next()?.split_whitespace().next()?;
    if !rest.starts_with([' ', '{']) || value.parse::<f64>().is_err() || name == "instance_info" {
        return None;
    }
    let name = match (
        EXPORTED.iter().find(|(own, _)| *own == name),
        label(line, "err"),
    ) {
        (Some((_, usual)), _) => (*usual).to_owned(),
        (None, Some(error)) => format!("errorstat_{error} count"),
        (None, None) => name
            .trim_end_matches("_total")
            .trim_end_matches("_bytes")
            .replace("memory_used", "used_memory"),
    };
    Some(format!(
        "{} {name} {value}",
        label(line, "db").unwrap_or_default()
    ))
}

/// A mark between two digits belongs to the word, so that `1,048,576` is not read as 1.
fn words(line: &str) -> Vec<String> {
    let letters = Vec::from_iter(line.chars());
    let is_digit = |at: usize| letters.get(at).is_some_and(char::is_ascii_digit);
    let kept = letters
        .iter()
        .enumerate()
        .map(|(at, &letter)| match letter {
            ',' | '\'' | '\u{a0}' | '\u{202f}'
                if is_digit(at.wrapping_sub(1)) && is_digit(at + 1) =>
            {
                ','
            }
            // redis-cli numbers the elements of a reply as `12)` or `12#`.
            ')' | '#' if is_digit(at.wrapping_sub(1)) && letters.get(at + 1) == Some(&' ') => ')',
            _ if letter.is_alphanumeric() || "_.+-%".contains(letter) => letter,
            _ => ' ',
        });
    let is_noise = |word: &&str| word.ends_with(')') || ["integer", "double"].contains(word);
    String::from_iter(kept)
        .split_whitespace()
        .filter(|word| !is_noise(word))
        .map(str::to_owned)
        .collect()
}

/// A number in the form of INFO. `next` is the following word, which may be its unit.
fn number(word: &str, next: Option<&String>) -> Option<String> {
    let is_grouped = |mark| word.split(mark).skip(1).all(|group: &str| group.len() == 3);
    let word = match word.matches('.').count() > 1 {
        true if is_grouped('.') => word.replace('.', ""),
        _ => word.replace(',', if is_grouped(',') { "" } else { "." }),
    };
    let (digits, unit) = word.split_at(word.trim_end_matches(char::is_alphabetic).len());
    let power = |unit: &str| {
        ["", "k", "m", "g", "t"]
            .iter()
            .position(|known| *known == unit.to_lowercase().trim_end_matches(['i', 'b']))
    };
    let power = match unit {
        "" => next.and_then(|unit| power(unit)).unwrap_or(0),
        unit => power(unit)?,
    };
    if power == 0 && digits.parse::<u64>().is_ok() {
        return Some(digits.to_owned());
    }
    let value = digits.parse::<f64>().ok()? * 1024_f64.powi(power as i32);
    Some(if power == 0 { value } else { value.round() }.to_string())
}

#[derive(Default)]
struct Reader {
    found: Vec<(String, String)>,
    /// The database or the error whose counts follow.
    group: String,
    /// The data type to which these counts belong, since Pika has a line for each.
    kind: String,
    /// A field of MEMORY STATS whose value is on the next line.
    open: Option<&'static str>,
    /// Each scripting engine of Valkey has a `used_memory` of its own.
    is_in_engine: bool,
}

impl Reader {
    fn line(&mut self, words: &[String]) {
        if let Some(last) = words.last()
            && let Some(name) = self.open.take()
        {
            self.found
                .extend(number(last, None).map(|value| (name.to_owned(), value)));
        }
        for (at, word) in words.iter().enumerate() {
            let of_stats = MEMORY_STATS
                .iter()
                .find(|(own, _)| own == word)
                .map(|(_, usual)| *usual);
            let is_numbered = |prefix| {
                word.strip_prefix(prefix)
                    .is_some_and(|number: &str| number.parse::<u32>().is_ok())
            };
            if is_numbered("engine_") {
                self.is_in_engine = true;
            } else if self.is_in_engine && word == "used_memory" {
                self.is_in_engine = false;
            } else if is_numbered("db") || word.starts_with("errorstat_") {
                self.group.clone_from(word);
                let kind = words
                    .get(at + 1)
                    .filter(|next| next.starts_with(char::is_uppercase));
                self.kind = kind.map_or_else(String::new, |kind| format!("{kind} "));
            } else if word == KEYSPACE {
                self.found.push((word.clone(), String::new()));
            } else if let Some(value) = words.get(at + 1) {
                self.pair(of_stats.unwrap_or(word), value, words.get(at + 2));
            } else {
                self.open = of_stats;
            }
        }
    }

    fn pair(&mut self, name: &str, value: &str, next: Option<&String>) {
        let name = if name.ends_with("_keys") && name == self.kind.trim_end() {
            "keys"
        } else {
            name
        };
        let counts: &[&str] = if self.group.starts_with("db") {
            &[
                "keys",
                "expires",
                "avg_ttl",
                "subexpiry",
                "keys_with_volatile_items",
            ]
        } else {
            &["count"]
        };
        let (name, value) = match name {
            _ if counts.contains(&name) && !self.group.is_empty() => (
                format!("{} {}{name}", self.group, self.kind),
                number(value, None),
            ),
            _ if TEXTS.contains(&name) || name.ends_with("_version") => (
                name.to_owned(),
                (!value.contains('_')).then(|| value.to_owned()),
            ),
            _ if name.contains('_') || name == "maxmemory" => {
                (name.to_owned(), number(value, next))
            }
            _ => return,
        };
        self.found.extend(value.map(|value| (name, value)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_memory_of_a_scripting_engine_is_not_that_of_the_server() {
        for text in [
            "used_memory:8694208\nengine_0:name=LUA,module=lua,abi_version=4,used_memory=69632,memory_overhead=56",
            "{'engine_0': {\n'name': 'LUA',\n'used_memory': 69632},\n'used_memory': 8694208}",
        ] {
            let used: Vec<u64> = outputs(text)
                .iter()
                .map(|fields| fields.info().count("used_memory"))
                .collect();
            assert_eq!(used, [8_694_208], "{text}");
        }
    }

    #[test]
    fn every_form_gives_the_same_figures() {
        let plain = "# Memory\nused_memory:1048576\nmaxmemory:2097152\nmaxmemory_policy:allkeys-lru\nerrorstat_OOM:count=4\ndb0:keys=30,expires=20,avg_ttl=5\n";
        let before_each =
            |start: &str| String::from_iter(plain.lines().map(|line| format!("{start}{line}\r\n")));
        for text in [
            format!("My cache is full:\n```\ncache:6379> info\n{plain}```"),
            before_each("> "),
            before_each("redis-1  | 2026-01-05T10:00:00.123Z "),
            plain.replace('\n', " "),
            plain
                .replace("1048576", "1,048,576")
                .replace(":2097152", "_human:2.00M"),
            plain.replace(
                "db0:keys=30,expires=20",
                "db0 Strings_keys=25, expires=19, invalid_keys=7\ndb0 Hashes_keys=5, expires=1",
            ),
            format!("{{\"result\": {plain:?}}}"),
            "{'used_memory': 1048576, 'maxmemory': '2097152', 'maxmemory_policy': 'allkeys-lru', 'errorstat_OOM': {'count': 4},\n'db0': {\n'expires': 20,\n'keys': 30}}".to_owned(),
            "# TYPE redis_db_keys gauge\nredis_db_keys{db=\"db0\"} 30\nredis_db_keys{db=\"db1\"} 0\nredis_db_keys_expiring{db=\"db0\"} 20\nredis_errors_total{err=\"OOM\"} 4\n\
             redis_instance_info{maxmemory_policy=\"allkeys-lru\",role=\"master\"} 1\nredis_memory_max_bytes 2.097152e+06\nredis_memory_used_bytes 1.048576e+06".to_owned(),
        ] {
            assert!(is_info(&text), "{text}");
            let info = outputs(&text).remove(0).info();
            let figures = [
                "used_memory",
                "maxmemory",
                "maxmemory_policy",
                "errorstat_OOM",
            ]
            .map(|name| info.text(name));
            assert_eq!(
                (figures, info.keys(), info.keys_with_ttl()),
                (["1048576", "2097152", "allkeys-lru", "count=4"], 30, 20),
                "{text}"
            );
        }
    }

    #[test]
    fn scrapes_are_told_apart_by_whole_labels_and_by_a_series_that_comes_again() {
        let scrape = |labels: &str, run: u32| {
            format!(
                "redis_instance_info{{{labels},run_id=\"r{run}\"}} 1\nredis_keyspace_hits_total{{{labels}}} {run}\n"
            )
        };
        let first = "app_kubernetes_io_instance=\"redis\",instance=\"a\"";
        let text = scrape(first, 1) + &scrape(first, 2) + &scrape("target=\"b\"", 3);
        let found = outputs(&text);
        let figures = found
            .iter()
            .map(|one| ["run_id", "keyspace_hits"].map(|name| one.0[name].as_str()));
        assert_eq!(
            Vec::from_iter(figures),
            [["r1", "1"], ["r2", "2"], ["r3", "3"]]
        );
        let addresses = Vec::from_iter(found.iter().map(|one| &one.0[ADDRESS]));
        assert!(addresses[0] == addresses[1] && addresses[1] != addresses[2]);
    }

    #[test]
    fn memory_stats_is_read_as_redis_cli_prints_it() {
        for text in [
            "total.allocated // all\n900\nstartup.allocated\n80",
            " 3) \"total.allocated\"\r\n 4) (integer) 900\r\n 5) \"startup.allocated\"\n 6) (integer) 80",
            " 2# \"total.allocated\" => (integer) 900\n 3# \"startup.allocated\" => (integer) 80",
        ] {
            let info = outputs(text).remove(0).info();
            assert_eq!(
                (
                    is_info(text),
                    info.count("used_memory"),
                    info.count("used_memory_startup")
                ),
                (true, 900, 80),
                "{text}"
            );
        }
    }

    #[test]
    fn logs_tables_and_workloads_are_no_info() {
        for text in [
            "1700000000.1 [0 lua] \"HSET\" \"stats\" \"used_memory\" \"5\" \"maxmemory\" \"9\"",
            "# Memory\nkey,size\nuser_1,100",
            "# Server\ntarget: { embedded: { maxmemory: 8mb } }\nexpect: [server.used_memory < 9mb]",
        ] {
            assert!(!is_info(text), "{text}");
        }
    }
}
