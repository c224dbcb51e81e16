//! What replies to INFO tell about a server: those of a capture, and those that a user has saved in files.

use std::collections::{BTreeMap, BTreeSet};

use thiserror::Error;

use super::node::Reads;
use super::{bandwidth, key_memory};
use cachebench_runner::InfoExt as _;
use cachebench_runner::targets::{Info, usable_limit};
use cachebench_sizing::capture::{Activity, MasterMemory};

/// Fields that an output has once: the first ones of its sections, and those that a plan needs.
const ONCE: [&str; 8] = [
    "redis_version",
    "run_id",
    "uptime_in_seconds",
    "connected_clients",
    "used_memory",
    "maxmemory",
    "total_connections_received",
    "keyspace_hits",
];

/// Returns what a node did between two replies, or nothing if it does not count that or has reset its counters.
pub(super) fn activity(before: &Info, after: &Info, seconds: f64) -> Option<Activity> {
    let per_s = |name: &str| {
        let more = after.count(name).checked_sub(before.count(name));
        Some(more.filter(|_| after.has_field(name))? as f64 / seconds)
    };
    let [lasting_before, lasting] = [before, after].map(keys_without_ttl);
    let keys_bytes = key_memory::of_all_keys(after).unwrap_or(0);
    Some(Activity {
        seconds,
        evicted_per_s: per_s("evicted_keys")?,
        expired_per_s: per_s("expired_keys")?,
        new_without_ttl_per_s: after
            .reports_keys()
            .then(|| (lasting - lasting_before) / seconds),
        masters: vec![memory(after)],
        new_keys: None,
        slowed_to: None,
        reads_by_second: Vec::new(),
        rise_bytes: None,
        uptime_s: after.text("uptime_in_seconds").parse().ok(),
        other_bytes: counted_bytes(after).saturating_sub(keys_bytes),
        clients: after.text("connected_clients").parse().ok(),
        run_ids: after
            .has_field("run_id")
            .then(|| after.text("run_id").to_owned())
            .into_iter()
            .collect(),
    })
}

/// Returns the memory in bytes at which a node begins to evict: 0 without a limit, and `None` if it hides its limit.
pub(super) fn limit_bytes(info: &Info) -> Option<u64> {
    let limit = info
        .has_field("maxmemory")
        .then(|| info.count("maxmemory"))?;
    Some(usable_limit(info, limit))
}

fn memory(info: &Info) -> MasterMemory {
    MasterMemory {
        used_bytes: counted_bytes(info),
        maxmemory_bytes: limit_bytes(info).unwrap_or(0),
        keys_without_ttl: info.reports_keys().then(|| keys_without_ttl(info)),
        refused_writes: refused_writes(info).unwrap_or(0),
    }
}

/// Absent if the server has never counted one.
pub(super) fn refused_writes(info: &Info) -> Option<u64> {
    info.text("errorstat_OOM")
        .strip_prefix("count=")?
        .parse()
        .ok()
}

/// The memory that counts towards `maxmemory`.
fn counted_bytes(info: &Info) -> u64 {
    info.count("used_memory")
        .saturating_sub(info.count("mem_not_counted_for_evict"))
}

fn keys_without_ttl(info: &Info) -> f64 {
    info.keys() as f64 - info.keys_with_ttl() as f64
}

/// Whether a text that begins like this is the output of INFO.
pub fn is_info(begin: &str) -> bool {
    let lines = begin.lines().map(str::trim).filter(|line| !line.is_empty());
    let headings = ["# Server", "# Clients", "# Memory", "# Stats"];
    // A prompt may come first.
    lines
        .clone()
        .take(2)
        .any(|line| headings.contains(&line) || line.starts_with("redis_version:"))
        || lines.filter_map(field).collect::<BTreeSet<_>>().len() > 2
}

fn field(line: &str) -> Option<&str> {
    line.split_once(':')
        .map(|(name, _)| name)
        .filter(|name| ONCE.contains(name))
}

/// Splits a file where a field comes again. Prompts cannot tell, because the sections of one output may be asked for one by one.
fn outputs(text: &str) -> Vec<Info> {
    let (mut all, mut lines, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for line in text.lines().map(str::trim) {
        if let Some(name) = field(line)
            && !seen.insert(name)
        {
            all.push(std::mem::take(&mut lines));
            seen = BTreeSet::from([name]);
        }
        lines.push(line);
    }
    all.push(lines);
    all.iter()
        .map(|lines| Info::parse(&lines.join("\n")))
        .collect()
}

/// Sorts the outputs by their servers. A replica needs the output of its master beside it.
fn by_server(texts: &[String]) -> Result<Vec<Vec<Info>>, InfoError> {
    let all = texts.iter().flat_map(|text| outputs(text));
    let (replicas, masters): (Vec<_>, Vec<_>) = all.partition(|one| one.text("role") == "slave");
    let histories: BTreeSet<&str> = masters
        .iter()
        .map(|one| one.text("master_replid"))
        .filter(|id| !id.is_empty())
        .collect();
    if !replicas
        .iter()
        .all(|one| histories.contains(one.text("master_replid")))
    {
        return Err(InfoError::Replica);
    }
    let mut nodes = BTreeMap::<String, Vec<Info>>::new();
    for info in masters.into_iter().chain(replicas) {
        if Reads::of(&info).is_none() || info.count("uptime_in_seconds") == 0 {
            return Err(InfoError::Incomplete);
        }
        let id = if info.has_field("run_id") {
            "run_id"
        } else {
            "master_replid"
        };
        nodes
            .entry(format!("{} {}", info.text("role"), info.text(id)))
            .or_default()
            .push(info);
    }
    Ok(nodes.into_values().collect())
}

/// Why the output of INFO cannot be used.
#[derive(Debug, Error)]
pub enum InfoError {
    #[error(
        "an output of INFO lacks `keyspace_hits` or `uptime_in_seconds`; save all of it, as with `redis-cli INFO > info.txt`"
    )]
    Incomplete,
    #[error("an output of INFO is that of a replica; save that of each master instead")]
    Replica,
    #[error("the counters of a server were reset between its outputs of INFO; save both again")]
    Reset,
}

/// What the saved outputs of INFO say about all their nodes together.
#[derive(Debug, Clone, Default)]
pub struct Saved {
    pub keys: u64,
    /// Absent if a node hides it.
    pub maxmemory_bytes: Option<u64>,
    pub policy: String,
    pub reads_per_s: f64,
    pub misses_per_s: f64,
    /// The traffic of the clients in both directions; absent if a node hides it.
    pub network_bytes_per_s: Option<f64>,
    /// The replicas that the servers count, minus those whose outputs are there.
    pub missing_replicas: i64,
    /// Absent unless there are two outputs of each node. The rates are then means since the start of the server.
    pub activity: Option<Activity>,
    pub masters: Vec<Master>,
}

/// A master's figures from one INFO reply. Fields that the server omits are `None` or 0.
#[derive(Debug, Clone)]
pub struct Master {
    pub memory: MasterMemory,
    pub evicted_per_s: Option<f64>,
    pub expired_per_s: Option<f64>,
}

impl Master {
    fn of(before: Option<&Info>, last: &Info, seconds: f64) -> Self {
        let per_s = |name: &str| {
            let more = last
                .count(name)
                .checked_sub(before.map_or(0, |before| before.count(name)))?;
            last.has_field(name).then_some(more as f64 / seconds)
        };
        Self {
            memory: memory(last),
            evicted_per_s: per_s("evicted_keys"),
            expired_per_s: per_s("expired_keys"),
        }
    }
}

/// Evaluates outputs of INFO. Of those with the same `run_id`, the first and the last one give the rates of that node.
pub fn saved(texts: &[String]) -> Result<Saved, InfoError> {
    let uptime_s = |info: &Info| info.count("uptime_in_seconds");
    let (mut all, mut activities) = (Saved::default(), Vec::new());
    all.maxmemory_bytes = Some(0);
    all.network_bytes_per_s = Some(0.0);
    for outputs in by_server(texts)? {
        let ends = outputs
            .iter()
            .min_by_key(|one| uptime_s(one))
            .zip(outputs.iter().max_by_key(|one| uptime_s(one)));
        let (first, last) = ends.ok_or(InfoError::Incomplete)?;
        let before = Some(first).filter(|first| uptime_s(first) < uptime_s(last));
        let seconds =
            match before.map(|before| [before, last].map(|one| one.count("server_time_usec"))) {
                Some([from, to]) if from < to => (to - from) as f64 / 1e6,
                _ => (uptime_s(last) - before.map_or(0, uptime_s)) as f64,
            };
        let reads = Reads::of(last)
            .and_then(|reads| reads.since(before.and_then(Reads::of).unwrap_or_default()));
        let reads = reads.ok_or(InfoError::Reset)?;
        all.reads_per_s += (reads.hits as f64 + reads.misses as f64) / seconds;
        all.misses_per_s += reads.misses as f64 / seconds;
        let bytes = bandwidth::client_bytes(before.unwrap_or(&Info::default()), last);
        all.network_bytes_per_s = all
            .network_bytes_per_s
            .zip(bytes)
            .map(|(sum, bytes)| sum + bytes as f64 / seconds);
        all.missing_replicas += last.count("connected_slaves").min(u32::MAX.into()) as i64;
        if last.text("role") == "slave" {
            all.missing_replicas -= 1;
            continue;
        }
        all.masters.push(Master::of(before, last, seconds));
        all.keys = all.keys.saturating_add(last.keys());
        all.maxmemory_bytes = all
            .maxmemory_bytes
            .zip(limit_bytes(last))
            .map(|(sum, limit)| sum.saturating_add(limit));
        last.text("maxmemory_policy").clone_into(&mut all.policy);
        activities.push(before.and_then(|before| activity(before, last, seconds)));
    }
    let activities: Option<Vec<Activity>> = activities.into_iter().collect();
    all.activity = activities.and_then(|all| all.into_iter().reduce(Activity::with));
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(run_id: &str, uptime_s: u64) -> String {
        format!(
            "# Server\r\nrun_id:{run_id}\r\nuptime_in_seconds:{uptime_s}\r\nmaxmemory:1000\r\nmaxmemory_policy:volatile-lru\r\n\
             keyspace_hits:{}\r\nkeyspace_misses:{}\r\nevicted_keys:{}\r\nexpired_keys:7\r\ndb0:keys={},expires=50,avg_ttl=1\r\n",
            90 * uptime_s,
            uptime_s * uptime_s,
            3 * uptime_s,
            100 + 2 * uptime_s
        )
    }

    #[test]
    fn the_limit_can_be_hidden_or_partly_reserved() {
        let limit = |fields| {
            saved(&[output("a", 10).replace("maxmemory:1000", fields)])
                .unwrap()
                .maxmemory_bytes
        };
        assert_eq!(limit(""), None);
        assert_eq!(
            limit(
                "maxmemory:1000\nmaxmemory_reservation:100\nmaxfragmentationmemory_reservation:50"
            ),
            Some(850)
        );
    }

    #[test]
    fn one_file_can_have_the_outputs_of_several_nodes_between_prompts() {
        let typed = |(id, uptime_s)| {
            let sections = output(id, uptime_s)
                .replace("keyspace_hits", "cache:6379> INFO stats\nkeyspace_hits");
            format!("me@host:~$ redis-cli\ncache:6379> INFO server\n{sections}master_replid:{id}\n")
        };
        let masters = [("a", 10), ("b", 10), ("a", 30), ("b", 20)]
            .map(typed)
            .concat();
        assert!(is_info(&masters));
        let with_replica = |of: &str| {
            saved(&[format!(
                "{masters}{}role:slave\nmaster_replid:{of}",
                output("c", 5)
            )])
        };
        let all = with_replica("a").unwrap();
        assert_eq!(
            (all.keys, all.reads_per_s, all.misses_per_s),
            (300, 345.0, 75.0)
        );
        assert!(matches!(with_replica("d"), Err(InfoError::Replica)));
    }

    #[test]
    fn two_outputs_of_each_node_give_the_rates_between_them() {
        let outputs = [
            output("a", 30),
            output("b", 10),
            output("a", 10),
            output("b", 20),
        ];
        assert!(is_info(&outputs[0]));
        let all = saved(&outputs).unwrap();
        assert_eq!(
            (all.keys, all.maxmemory_bytes, all.policy.as_str()),
            (300, Some(2000), "volatile-lru")
        );
        assert_eq!((all.reads_per_s, all.misses_per_s), (250.0, 70.0));
        let activity = all.activity.unwrap();
        assert_eq!((activity.evicted_per_s, activity.expired_per_s), (6.0, 0.0));
        assert_eq!(activity.new_without_ttl_per_s, Some(4.0));
        let since_start = saved(&outputs[..1]).unwrap();
        assert_eq!(
            (since_start.misses_per_s, since_start.activity),
            (30.0, None)
        );
    }
}
