//! What the outputs of INFO that a user has saved say about their servers.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use thiserror::Error;

use super::info::{activity, commands, limit_bytes, memory};
use super::monitoring::outputs;
use super::node::Reads;
use super::pasted::{self, Fields};
use super::{bandwidth, reported_memory};
use cachebench_model::stats::format;
use cachebench_sizing::monitoring::History;
use cachebench_sizing::sample::account::ReportedMemory;
use cachebench_sizing::sample::capture::{Activity, MasterMemory};
use cachebench_targets::Info;

/// Why no prediction follows from the outputs of INFO.
#[derive(Debug, Clone, Copy, Error)]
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
    /// Absent without the section `Keyspace`.
    pub keys: Option<u64>,
    pub memory: Option<ReportedMemory>,
    /// What the outputs describe, if that is no whole cache.
    pub part: Option<&'static str>,
    pub flaw: Option<InfoError>,
    pub notes: Vec<String>,
    /// Whether the figures per second are known.
    pub has_rates: bool,
    /// The hits and the misses since the start.
    pub lifetime_reads: [f64; 2],
    /// Absent if a node hides it.
    pub maxmemory_bytes: Option<u64>,
    pub policy: String,
    pub reads_per_s: f64,
    pub misses_per_s: f64,
    /// The sums of each master's highest `used_memory`, and of the highest `used_memory_peak`.
    pub highest_bytes: u64,
    pub peak_bytes: u64,
    /// The commands of the masters and the reads of their replicas; absent if a master hides them.
    pub commands_per_s: Option<f64>,
    /// Whether a cluster has masters of which there is no output.
    pub lacks_masters: bool,
    /// The traffic of the clients in both directions; absent if a node hides it.
    pub network_bytes_per_s: Option<f64>,
    /// The number of connected replicas, minus the number of replicas whose INFO output was given.
    pub missing_replicas: i64,
    /// Whether a node has only one output, so that its rates are means since its start.
    pub is_since_start: bool,
    /// Absent unless there are two complete outputs of each node.
    pub activity: Option<Activity>,
    pub masters: Vec<Master>,
    /// The commands per second of each master; empty if one hides them.
    pub commands_by_master: Vec<f64>,
    /// Present if there are more than two outputs of a node, or exports of a monitoring system.
    pub history: Option<History>,
}

/// A master's figures from one INFO reply. Fields that the server omits are `None` or 0.
#[derive(Debug, Clone)]
pub struct Master {
    pub memory: MasterMemory,
    pub evicted_per_s: Option<f64>,
    pub expired_per_s: Option<f64>,
    commands_per_s: Option<f64>,
}

impl Master {
    fn of(before: Option<&Info>, after: &Info, seconds: f64) -> Self {
        let per_s = |name: &str| {
            let more = after
                .count(name)
                .checked_sub(before.map_or(0, |before| before.count(name)))?;
            after.has_field(name).then_some(more as f64 / seconds)
        };
        Self {
            memory: memory(after),
            evicted_per_s: per_s("evicted_keys"),
            expired_per_s: per_s("expired_keys"),
            commands_per_s: per_s("total_commands_processed"),
        }
    }
}

pub(super) fn uptime_s(info: &Info) -> u64 {
    info.count("uptime_in_seconds")
}

pub(super) fn is_replica(info: &Info) -> bool {
    matches!(info.text("role"), "slave" | "replica")
}

/// The number of keys, and whether it is known how many have a TTL. A missing section says nothing about either.
fn keys(info: &Info) -> (Option<u64>, bool) {
    let listed = info.keys();
    let total = ["total_keys", "num_entries"]
        .into_iter()
        .find_map(|name| info.text(name).parse().ok());
    let has_ttls = info.values_ending(" expires").next().is_some();
    match listed {
        // A server with its keys on a disk counts them only on request.
        0 if info.has_field("db_size") => (None, false),
        0 if total.is_none() && (has_ttls || info.has_field(pasted::KEYSPACE)) => (Some(0), true),
        0 => (total, false),
        _ => (Some(listed), has_ttls),
    }
}

/// The seconds between two outputs of one server process.
fn seconds_between(before: &Info, after: &Info) -> f64 {
    match [before, after].map(|one| one.count("server_time_usec")) {
        [from, to] if 0 < from && from < to => (to - from) as f64 / 1e6,
        _ => (uptime_s(after) - uptime_s(before)) as f64,
    }
}

/// The outputs of a server.
#[derive(Clone)]
struct Node {
    /// Those of each of its processes in the order of time. The current process comes first.
    processes: Vec<Vec<Info>>,
    last: Info,
}

impl Node {
    /// The highest amount of memory in a field of any output.
    fn highest(&self, field: &str) -> u64 {
        let outputs = self.processes.iter().flatten();
        outputs
            .filter_map(|one| reported_memory::bytes(one, field))
            .max()
            .unwrap_or(0)
    }

    /// Whether `other` has taken the place of this process, after a restart or a failover.
    fn is_replaced_by(&self, other: &Self) -> bool {
        let (old, new) = (&self.last, &other.last);
        let later_s = [("server_time_usec", 1e6), ("lru_clock", 1.0)]
            .into_iter()
            .find(|(name, _)| old.has_field(name) && new.has_field(name))
            .map(|(name, per_s)| (new.count(name) as f64 - old.count(name) as f64) / per_s);
        let later_s = later_s.or_else(|| {
            let [from, to] = [old, new].map(|info| {
                info.count("start_time_seconds")
                    .saturating_add(uptime_s(info)) as f64
            });
            new.has_field("start_time_seconds").then_some(to - from)
        });
        // Uptimes are differences of whole seconds.
        let is_restarted = match later_s {
            Some(later_s) => later_s > 0.0 && later_s + 1.0 > uptime_s(new) as f64,
            None => old.has_field(pasted::ADDRESS) && uptime_s(new) < uptime_s(old),
        };
        let is_restarted = is_restarted
            && ["tcp_port", pasted::ADDRESS]
                .iter()
                .all(|name| old.text(name) == new.text(name));
        let is_promoted = old.has_field("master_replid")
            && old.text("master_replid") == new.text("master_replid2")
            && !is_replica(new);
        is_restarted && is_replica(old) == is_replica(new) || is_promoted
    }
}

/// Sorts the outputs by their servers. Sections that name no server complete the output of the only one.
fn nodes(texts: &[String], notes: &mut Vec<String>) -> Vec<Node> {
    let (mut known, mut sections) = (BTreeMap::<_, Vec<Fields>>::new(), Vec::new());
    for fields in texts.iter().flat_map(|text| pasted::outputs(text)) {
        let info = fields.info();
        let id = ["run_id", pasted::ADDRESS]
            .into_iter()
            .find(|name| info.has_field(name));
        let id = id.unwrap_or("master_replid");
        match info.has_field("run_id") || info.has_field("uptime_in_seconds") {
            true => known
                .entry((is_replica(&info), info.text(id).to_owned()))
                .or_default()
                .push(fields),
            false => sections.push(fields),
        }
    }
    // INFO and MEMORY STATS of one server complete each other.
    let of_memory = sections
        .iter()
        .filter(|one| one.0.contains_key("used_memory"));
    let (of_info, of_stats): (Vec<_>, Vec<_>) =
        of_memory.partition(|one| one.0.contains_key("used_memory_human"));
    let with_memory = of_info.len().max(of_stats.len());
    if known.len() > 1 && !sections.is_empty() {
        notes.push("A section of INFO does not say to which server it belongs, and is left out. Save all of INFO for each master.".to_owned());
        sections.clear();
    } else if with_memory > 1 {
        notes.push("The memory sections do not say whether they are of one server or of several, so only the last one is used. Save all of INFO for each master.".to_owned());
    }
    if known.is_empty() {
        known.insert((false, String::new()), vec![Fields::default()]);
    }
    let all = known.into_values().filter_map(|mut outputs| {
        outputs.sort_by_cached_key(|one| uptime_s(&one.info()));
        let last = outputs.pop()?;
        let last = Fields(
            sections
                .iter()
                .chain([&last])
                .flat_map(|one| one.0.clone())
                .collect(),
        )
        .info();
        let outputs = outputs.iter().map(Fields::info).chain([last.clone()]);
        Some(Node {
            processes: vec![outputs.collect()],
            last,
        })
    });
    with_predecessors(&all.collect::<Vec<_>>(), notes)
}

/// Leaves out the processes that others have replaced, and gives their outputs to those.
fn with_predecessors(all: &[Node], notes: &mut Vec<String>) -> Vec<Node> {
    // A scrape does not name the former master, but it shows that two servers have swapped their roles.
    let is_replica_when = |master: &Node, order: Ordering| {
        let id =
            |node: &Node| ["run_id", pasted::ADDRESS].map(|name| node.last.text(name).to_owned());
        let is_same = |other: &&Node| id(other) == id(master) && id(master).concat() != "";
        !is_replica(&master.last)
            && all
                .iter()
                .filter(is_same)
                .any(|other| uptime_s(&other.last).cmp(&uptime_s(&master.last)) == order)
    };
    let replaces = |new: &Node, old: &Node| {
        old.is_replaced_by(new) && !new.is_replaced_by(old)
            || is_replica_when(old, Ordering::Greater) && is_replica_when(new, Ordering::Less)
    };
    let (replaced, current): (Vec<&Node>, Vec<&Node>) = all
        .iter()
        .partition(|old| all.iter().any(|new| replaces(new, old)));
    let mut current: Vec<Node> = current.into_iter().cloned().collect();
    for old in &replaced {
        if let Some(new) = current.iter_mut().find(|new| replaces(new, old)) {
            new.processes.extend(old.processes.clone());
        }
    }
    if !replaced.is_empty() {
        notes.push("A server was restarted or replaced between the outputs of INFO, so no rate is computed across that time.".to_owned());
    }
    current
}

/// Evaluates outputs of INFO. The rates of each node are the means between the first and the last output of its current process.
pub fn saved(texts: &[String]) -> Saved {
    let mut all = Saved {
        maxmemory_bytes: Some(0),
        network_bytes_per_s: Some(0.0),
        commands_per_s: Some(0.0),
        keys: Some(0),
        has_rates: true,
        ..Saved::default()
    };
    let nodes = nodes(texts, &mut all.notes);
    let masters = nodes
        .iter()
        .map(|node| &node.last)
        .filter(|last| !is_replica(last));
    let mut histories =
        BTreeSet::from_iter(masters.map(|last| last.text("master_replid").to_owned()));
    let has_masters = !histories.is_empty();
    histories.remove("");
    let (mut activities, mut memories) = (Vec::new(), Vec::new());
    for node in &nodes {
        let (first, last) = (&node.processes[0][0], &node.last);
        let (before, seconds) = all.add_reads(first, last);
        all.missing_replicas += last.count("connected_slaves").min(u32::MAX.into()) as i64;
        if is_replica(last) {
            all.missing_replicas -= 1;
            // Without its ID, a replica is taken to belong to one of the masters.
            let is_new = (last.has_field("master_replid") || !has_masters)
                && histories.insert(last.text("master_replid").to_owned());
            if is_new {
                all.flaw = Some(InfoError::Replica);
            }
            // Without its master, a replica stands for it.
            if !is_new {
                continue;
            }
        }
        all.add_master(Master::of(before, last, seconds), node);
        let (reported, notes) = reported_memory::of(last).unzip();
        all.notes.extend(notes.into_iter().flatten());
        memories.push(reported);
        activities.push(
            before
                .and_then(|before| activity(before, last, seconds))
                .map(|mut activity| {
                    activity
                        .new_without_ttl_per_s
                        .take_if(|_| !keys(last).1 || !keys(first).1);
                    activity
                }),
        );
    }
    all.add_activities(activities);
    all.history = outputs::history(nodes.iter().map(|node| &node.processes[..]));
    // With many outputs, the rates are known although CONFIG RESETSTAT has cleared the counters between two of them.
    all.flaw
        .take_if(|flaw| matches!(flaw, InfoError::Reset) && all.history.is_some());
    all.memory = Option::<Vec<_>>::from_iter(memories)
        .and_then(|all| all.into_iter().reduce(ReportedMemory::with));
    all.lacks_masters = all.masters.len() < least_masters(&nodes);
    all.name_part();
    all
}

/// The fewest masters that the cache of these nodes can have.
fn least_masters(nodes: &[Node]) -> usize {
    let in_cluster = |Node { last, .. }: &Node| {
        last.is_cluster_node()
            || [last.text("redis_mode"), last.text("server_mode")].contains(&"cluster")
    };
    // Only CLUSTER INFO has the number of masters.
    let sizes = nodes
        .iter()
        .filter_map(|node| node.last.text("cluster_size").parse::<usize>().ok());
    if nodes.iter().any(in_cluster) {
        sizes.max().unwrap_or(2)
    } else {
        0
    }
}

impl Saved {
    /// Returns the output from which the node's rates count, if not from its start, and the seconds since then.
    fn add_reads<'a>(&mut self, first: &'a Info, last: &Info) -> (Option<&'a Info>, f64) {
        let mut before = Some(first)
            .filter(|first| uptime_s(first) < uptime_s(last) && Reads::of(first).is_some());
        let since = |before: Option<&Info>| {
            Reads::of(last)?.since(before.and_then(Reads::of).unwrap_or_default())
        };
        if since(before).is_none() && since(None).is_some() {
            (before, self.flaw, self.has_rates) = (None, Some(InfoError::Reset), false);
            self.notes.push("The counters of a server were reset between its outputs of INFO, so the rates are unknown.".to_owned());
        }
        let seconds = before.map_or(uptime_s(last) as f64, |before| {
            seconds_between(before, last)
        });
        self.is_since_start |= before.is_none();
        let Reads { hits, misses } = since(None).unwrap_or_default();
        self.lifetime_reads = [
            self.lifetime_reads[0] + hits as f64,
            self.lifetime_reads[1] + misses as f64,
        ];
        match since(before).filter(|_| seconds > 0.0) {
            Some(reads) => {
                self.reads_per_s += (reads.hits as f64 + reads.misses as f64) / seconds;
                self.misses_per_s += reads.misses as f64 / seconds;
            }
            None => (self.flaw, self.has_rates) = (Some(InfoError::Incomplete), false),
        }
        let executed = if is_replica(last) {
            // A replica also counts the writes of its master.
            since(before).map(|reads| reads.hits.saturating_add(reads.misses))
        } else {
            commands(before.unwrap_or(&Info::default()), last)
        };
        self.commands_per_s = self
            .commands_per_s
            .zip(executed)
            .map(|(sum, more)| sum + more as f64 / seconds);
        let bytes = bandwidth::client_bytes(before.unwrap_or(&Info::default()), last);
        self.network_bytes_per_s = self
            .network_bytes_per_s
            .zip(bytes)
            .map(|(sum, bytes)| sum + bytes as f64 / seconds);
        (before, seconds)
    }

    /// Replaces the means with the figures of the busiest time, if there is a history.
    pub fn at_busiest_time(mut self) -> Self {
        if let Some(history) = &self.history {
            let more = history.busiest.reads_per_s / self.reads_per_s;
            let network = self.network_bytes_per_s.map(|bytes| bytes * more);
            self.network_bytes_per_s = network.filter(|bytes| bytes.is_finite());
            (self.reads_per_s, self.misses_per_s) =
                (history.busiest.reads_per_s, history.busiest.misses_per_s);
            self.commands_per_s = Some(history.requests_per_s);
            self.commands_by_master
                .clone_from(&history.requests_by_master);
            (self.highest_bytes, self.peak_bytes) = (history.highest_bytes, history.peak_bytes);
            (self.has_rates, self.is_since_start) = (true, false);
        }
        self
    }

    fn add_activities(&mut self, activities: Vec<Option<Activity>>) {
        let rates = self
            .masters
            .iter()
            .map(|master| master.commands_per_s.filter(|rate| rate.is_finite()));
        self.commands_by_master = rates.collect::<Option<_>>().unwrap_or_default();
        let all = Option::<Vec<_>>::from_iter(activities).unwrap_or_default();
        self.activity = all.into_iter().reduce(Activity::with).map(|all| Activity {
            commands_by_master: self.commands_by_master.clone(),
            ..all
        });
    }

    fn add_master(&mut self, mut master: Master, node: &Node) {
        let (last, highest_bytes) = (&node.last, node.highest("used_memory"));
        self.highest_bytes = self.highest_bytes.saturating_add(highest_bytes);
        self.peak_bytes = self
            .peak_bytes
            .saturating_add(node.highest("used_memory_peak").max(highest_bytes));
        let (keys, has_ttls) = keys(last);
        master.memory.keys_without_ttl.take_if(|_| !has_ttls);
        if reported_memory::of(last).is_none() && last.has_field("used_memory") {
            master.memory.used_bytes = 0;
            self.notes
                .push("INFO has an impossible `used_memory`, which is left out.".to_owned());
        }
        self.masters.push(master);
        let add = |sum: Option<u64>, more: Option<u64>| Some(sum?.saturating_add(more?));
        self.keys = add(self.keys, keys);
        self.maxmemory_bytes = add(self.maxmemory_bytes, limit_bytes(last));
        last.text("maxmemory_policy").clone_into(&mut self.policy);
        if last.has_field("db_size") {
            self.notes.push(format!("This server keeps its keys on a disk, where they take {}. Its number of keys is that of its last count.", format::bytes(last.count("db_size") as f64)));
        }
    }

    fn name_part(&mut self) {
        let count = self.masters.len();
        if matches!(self.flaw, Some(InfoError::Replica)) {
            self.part = (count == 1).then_some("replica");
            self.notes.push("INFO is that of a replica, whose buffers, lookups and evictions differ from those of its master.".to_owned());
        }
        if self.lacks_masters && count == 1 {
            self.part = Some("cluster node");
            self.notes.push("INFO is that of one node of a cluster. For the whole cache, add that of each other master.".to_owned());
        } else if count > 1 {
            self.notes.push(format!("The outputs of INFO are added up as those of {count} masters. They do not show whether there are more."));
        }
    }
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
        let limit =
            |fields| saved(&[output("a", 10).replace("maxmemory:1000", fields)]).maxmemory_bytes;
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
        assert!(pasted::is_info(&masters));
        let with_replica = |of: &str| {
            saved(&[format!(
                "{masters}{}role:slave\nmaster_replid:{of}",
                output("c", 5)
            )])
        };
        let all = with_replica("a");
        assert_eq!(
            (all.keys, all.reads_per_s, all.misses_per_s),
            (Some(300), 345.0, 75.0)
        );
        assert!(matches!(with_replica("d").flaw, Some(InfoError::Replica)));
    }

    #[test]
    fn two_servers_that_swap_their_roles_are_one_master() {
        let with_roles = |roles: [&str; 2], uptime_s| {
            let servers = ["a", "b"].into_iter().zip(roles);
            String::from_iter(
                servers.map(|(id, role)| format!("{}role:{role}\n", output(id, uptime_s))),
            )
        };
        let all = saved(&[
            with_roles(["master", "slave"], 100),
            with_roles(["slave", "master"], 200),
        ]);
        assert_eq!((all.masters.len(), all.maxmemory_bytes), (1, Some(1000)));
    }

    /// The outputs of a server a minute apart. Each minute has its hits and misses, and the memory at its end.
    fn history(run_id: &str, minutes: &[(u64, u64, u64)]) -> String {
        let (mut hits, mut misses, mut text) = (0, 0, String::new());
        for (minute, (more_hits, more_misses, bytes)) in minutes.iter().enumerate() {
            (hits, misses) = (hits + more_hits, misses + more_misses);
            text += &format!(
                "run_id:{run_id}\nuptime_in_seconds:{}\nused_memory:{bytes}\nused_memory_peak:9000\n\
                 total_commands_processed:{}\nkeyspace_hits:{hits}\nkeyspace_misses:{misses}\n",
                1000 + 60 * minute,
                hits + misses
            );
        }
        text
    }

    #[test]
    fn many_outputs_give_the_busiest_interval_and_the_highest_memory() {
        let minutes = [
            (0, 0, 100),
            (5400, 600, 700),
            (600, 1200, 300),
            (60, 0, 200),
        ];
        let all = saved(&[
            history("a", &minutes),
            history("b", &[(0, 0, 50), (600, 0, 40), (600, 0, 40), (0, 0, 40)]),
        ])
        .at_busiest_time();
        let most_misses_per_s = all.history.as_ref().unwrap().misses_of_copies(1.0);
        assert_eq!(
            (all.reads_per_s, all.misses_per_s, most_misses_per_s.round()),
            (110.0, 10.0, 20.0)
        );
        assert_eq!((all.highest_bytes, all.peak_bytes), (750, 18_000));
        assert_eq!(all.commands_by_master, [100.0, 10.0]);
        assert_eq!(all.memory.unwrap().used_bytes, 240);
    }

    #[test]
    fn scrapes_are_told_apart_by_their_address_and_by_a_series_that_comes_again() {
        let scrape = |minute: u64| {
            let series = [
                ("commands_processed_total", 6000),
                ("keyspace_hits_total", 600),
                ("keyspace_misses_total", 60),
                ("uptime_in_seconds", 60),
            ];
            let lines = series.map(|(name, step)| {
                let [one, two] = [minute * step, (minute + 5) * step];
                format!("redis_{name}{{addr=\"one:6379\"}} {one}\nredis_{name}{{addr=\"two:6379\"}} {two}\n")
            });
            lines.concat()
        };
        let all = saved(&[scrape(2) + &scrape(1)]);
        assert_eq!(
            (all.commands_by_master.clone(), all.reads_per_s),
            (vec![100.0; 2], 22.0)
        );
    }

    #[test]
    fn a_role_elsewhere_in_a_json_file_belongs_to_the_node_with_that_address() {
        let node = r#"{"uptime_in_seconds": 9, "used_memory": 500, "keyspace_hits": 9, "keyspace_misses": 0, "db0": {"keys": 7}}"#;
        let roles = r#"{"a:1": {"role": "primary"}, "b:1": {"role": "replica"}, "c:1": {"role": "primary"}}"#;
        let all = saved(&[format!(
            r#"{{"nodes": {{"a:1": {node}, "b:1": {node}, "c:1": {node}}}, "roles": {roles}}}"#
        )]);
        assert_eq!(
            (all.masters.len(), all.keys, all.reads_per_s),
            (2, Some(14), 3.0)
        );
        assert!(all.flaw.is_none());
    }

    #[test]
    fn two_outputs_of_each_node_give_the_rates_between_them() {
        let outputs = [
            output("a", 30),
            output("b", 10),
            output("a", 10),
            output("b", 20),
        ];
        assert!(pasted::is_info(&outputs[0]));
        let all = saved(&outputs);
        assert_eq!(
            (all.keys, all.maxmemory_bytes, all.policy.as_str()),
            (Some(300), Some(2000), "volatile-lru")
        );
        assert_eq!((all.reads_per_s, all.misses_per_s), (250.0, 70.0));
        let activity = all.activity.unwrap();
        assert_eq!((activity.evicted_per_s, activity.expired_per_s), (6.0, 0.0));
        assert_eq!(activity.new_without_ttl_per_s, Some(4.0));
        let since_start = saved(&outputs[..1]);
        assert_eq!(
            (since_start.misses_per_s, since_start.activity),
            (30.0, None)
        );
    }

    #[test]
    fn a_restart_is_no_second_master() {
        let at = |id, uptime_s, now_s: u64| {
            format!(
                "{}lru_clock:{now_s}\ncluster_enabled:1",
                output(id, uptime_s)
            )
        };
        let restarted = saved(&[at("a", 500, 1000), at("c", 20, 1060)]);
        assert_eq!(
            (restarted.keys, restarted.part),
            (Some(140), Some("cluster node"))
        );
        let two = saved(&[at("a", 500, 1000), at("c", 200, 1060)]);
        assert_eq!((two.keys, two.part), (Some(1600), None));
    }

    #[test]
    fn sections_complete_each_other_and_a_missing_one_is_unknown() {
        let sections = [
            "used_memory:500\noom_rejections:3",
            "keyspace_hits:9\nkeyspace_misses:1",
            "# Keyspace",
        ]
        .map(str::to_owned);
        let some = saved(&sections[..2]);
        assert_eq!(
            (some.keys, some.has_rates, some.lifetime_reads),
            (None, false, [9.0, 1.0])
        );
        assert_eq!(
            (
                some.masters[0].memory.keys_without_ttl,
                some.masters[0].memory.refused_writes
            ),
            (None, 3)
        );
        assert_eq!(saved(&sections).keys, Some(0));
    }
}
