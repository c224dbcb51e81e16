//! Samples the keys of a running server or cluster.
//!
//! Random keys (RANDOMKEY) are asked for their idle time or LFU counter (OBJECT), memory (MEMORY USAGE) and TTL (PTTL), in small
//! groups at a steady rate. The difference between two replies to INFO gives the reads per second, the hit ratio, and the
//! rates of eviction and expiry. Since the server counts OBJECT and PTTL as reads, their number is measured and subtracted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::bandwidth::Meter;
use super::node::{Answers, Node, Reads};
use cachebench_sizing::sample::account::ReportedMemory;

use super::replica::{self, Replica};
use super::topology::{Server, Topology};
use super::{CaptureError, id_range, info, key_memory, names};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Endpoint;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::{Activity, Capture, unreached_replicas};
use cachebench_sizing::sample::key_sample::{KeySample, SCHEMA, SampledKey};
use cachebench_targets::{Info, product};
use cachebench_traces::key_pattern;

/// Maximum number of sampled keys. A longer capture samples fewer keys per second.
pub const KEYS_MAX: u64 = 100_000;
/// Maximum number of keys in a group, whose commands delay other clients by about 0.1 ms.
pub(super) const GROUP_KEYS_MAX: u32 = 20;
/// Number of groups per second in which keys are sampled. Low rates have fewer groups, and high rates have more, since the size
/// of a group is limited.
const GROUPS_PER_S: u32 = 10;
/// Number of commands for each key: RANDOMKEY, OBJECT IDLETIME or FREQ, OBJECT REFCOUNT, MEMORY USAGE and PTTL.
pub(super) const COMMANDS_PER_KEY: u32 = 5;

/// Number of keys of each pattern whose type is asked at the end.
const TYPES_PER_PATTERN: u32 = 3;

/// The time for clients to catch up after a harmful log: twice what they can have lost by its end.
const RECOVERY: Duration = Duration::from_secs(1);

/// How long and how fast keys are sampled.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    length: Duration,
    keys_per_s: u32,
}

impl Pace {
    /// Samples `keys_per_s` keys per second for `length`, but not more than 100,000 keys.
    #[must_use]
    pub fn new(length: Duration, keys_per_s: u32) -> Self {
        let limit = KEYS_MAX as f64 / length.as_secs_f64().max(1.0);
        Self {
            length,
            keys_per_s: keys_per_s.min(limit as u32).max(1),
        }
    }

    /// Returns the number of keys per second.
    #[must_use]
    pub fn keys_per_s(&self) -> u32 {
        self.keys_per_s
    }

    /// Returns the number of commands per second, together for all nodes of a cluster.
    #[must_use]
    pub fn commands_per_s(&self) -> u32 {
        let infos = 2 * GROUPS_PER_S.min(self.keys_per_s);
        self.keys_per_s * COMMANDS_PER_KEY + infos + 1
    }

    fn group_keys(&self) -> u32 {
        (self.keys_per_s / GROUPS_PER_S).clamp(1, GROUP_KEYS_MAX)
    }

    fn interval(&self) -> Duration {
        Duration::from_secs(1) * self.group_keys() / self.keys_per_s
    }
}

/// Samples the keys of the server at `endpoint`, or of all masters if it belongs to a cluster. `on_progress` is called with the
/// number of sampled keys. If `interrupt` is set, the result contains the keys so far.
///
/// # Errors
///
/// When the server cannot be reached, has no keys, or rejects a command that is needed.
pub fn capture(
    endpoint: &Endpoint,
    pace: Pace,
    interrupt: &StopFlag,
    on_progress: &mut dyn FnMut(usize),
) -> Result<KeySample, CaptureError> {
    let topology = Topology::of(endpoint)?;
    let mut capture = capture_all((endpoint, &topology), pace, interrupt, on_progress)?;
    capture
        .sample
        .remarks
        .splice(..0, unreached_replicas(&capture.unreached_replicas));
    Ok(capture.sample)
}

/// Like [`capture`], with what the server did meanwhile and the types of its keys.
pub fn capture_all(
    (endpoint, topology): (&Endpoint, &Topology),
    pace: Pace,
    interrupt: &StopFlag,
    on_progress: &mut dyn FnMut(usize),
) -> Result<Capture, CaptureError> {
    let mut sampler = Sampler::connect(endpoint, topology)?;
    sampler.run(pace, interrupt, on_progress)?;
    while topology.is_disturbed()
        && !interrupt.wait(RECOVERY)
        && let Ok(mut again) = Sampler::connect(endpoint, topology)
    {
        topology.forget_disturbance();
        let left = (pace.length + RECOVERY).saturating_sub(sampler.began.elapsed());
        let length = left.max(pace.length / 4);
        (again.sampled, again.origins) = (sampler.sampled, sampler.origins);
        again.remarks.push(
            "The rates and the hit ratio were measured after the log had ended, because it may have changed them.".to_owned(),
        );
        sampler = again;
        sampler.run(Pace { length, ..pace }, interrupt, on_progress)?;
    }
    sampler.finish()
}

/// A database of a node, which gets a share of the sampled keys in proportion to its keys.
struct Part {
    node: usize,
    database: u32,
    keys: u64,
    /// The number of groups that should have been sampled from this database so far, minus the number that were.
    credit: f64,
}

struct Sampler<'a> {
    topology: &'a Topology,
    replicas: Vec<Replica<'a>>,
    unreached_replicas: Vec<String>,
    nodes: Vec<Node>,
    /// The reply of each node to INFO at the start of the capture.
    before: Vec<Info>,
    meters: Vec<Meter<'a>>,
    /// The memory of the latency histograms of all nodes at that time, in bytes. See [`Node::histogram_bytes`].
    histogram_bytes: [u64; 2],
    began: Instant,
    parts: Vec<Part>,
    sampled: Vec<Answers>,
    /// The node and the database of each sampled key.
    origins: Vec<(usize, u32)>,
    /// Reads that the servers have counted for cachebench's own commands about `counted_keys` keys.
    own: Reads,
    counted_keys: usize,
    remarks: Vec<String>,
}

impl<'a> Sampler<'a> {
    fn connect(endpoint: &Endpoint, topology: &'a Topology) -> Result<Self, CaptureError> {
        let mut sampler = Self {
            topology,
            replicas: Vec::new(),
            unreached_replicas: topology.unreached.clone(),
            nodes: Vec::new(),
            before: Vec::new(),
            meters: Vec::new(),
            histogram_bytes: [0; 2],
            began: Instant::now(),
            parts: Vec::new(),
            sampled: Vec::new(),
            origins: Vec::new(),
            own: Reads::default(),
            counted_keys: 0,
            remarks: Vec::new(),
        };
        let (masters, replicas) = topology.servers.split_at(topology.masters());
        for server in masters {
            sampler.add(server, endpoint.database)?;
        }
        for server in replicas {
            match Replica::connect(server) {
                Ok(replica) => sampler.replicas.push(replica),
                Err(why) => sampler.unreached_replicas.push(why),
            }
        }
        if sampler.parts.is_empty() {
            return Err(CaptureError::Empty(endpoint.to_string()));
        }
        Ok(sampler)
    }

    fn add(&mut self, server: &'a Server, database: u32) -> Result<(), CaptureError> {
        let mut node = Node::connect(server)?;
        let histogram_bytes = node.histogram_bytes();
        let info = node.control.info()?;
        self.meters.push(Meter::start(server, info.clone()));
        self.remarks.extend(check_role(&node.name, &info)?);
        if product(&info).0 != "cachebench" {
            for (sum, bytes) in self.histogram_bytes.iter_mut().zip(histogram_bytes) {
                *sum += bytes.min(key_memory::of_all_keys(&info).unwrap_or(0) * 9 / 10);
            }
        }
        let databases = node.databases(&info, database)?;
        node.selects = databases.iter().any(|(number, _)| *number != database);
        let index = self.nodes.len();
        let with_keys = databases.into_iter().filter(|(_, keys)| *keys > 0);
        self.parts.extend(with_keys.map(|(database, keys)| Part {
            node: index,
            database,
            keys,
            credit: 0.0,
        }));
        self.nodes.push(node);
        self.before.push(info);
        Ok(())
    }

    fn run(
        &mut self,
        pace: Pace,
        interrupt: &StopFlag,
        on_progress: &mut dyn FnMut(usize),
    ) -> Result<(), CaptureError> {
        let mut due = Instant::now();
        let mut count_reads_at = due;
        let mut watched = 0;
        while self.began.elapsed() < pace.length
            && !interrupt.is_stopped()
            && !self.topology.is_disturbed()
        {
            let counts_reads = Instant::now() >= count_reads_at;
            if counts_reads {
                count_reads_at = Instant::now() + Duration::from_secs(1) / GROUPS_PER_S;
            }
            match self.sample_group(pace.group_keys() as usize, counts_reads) {
                Ok(()) => {}
                Err(error) if !self.sampled.is_empty() => {
                    let remark =
                        format!("Sampling ended early, and the keys so far are kept: {error}");
                    self.remarks.push(remark);
                    break;
                }
                Err(error) => return Err(error),
            }
            // One node in each second, so that a large cluster gets no more commands.
            let second = self.began.elapsed().as_secs() as usize;
            if std::mem::replace(&mut watched, second) < second {
                let place = second % self.nodes.len();
                self.nodes[place].watch_memory();
            }
            on_progress(self.sampled.len());
            // A slow server gets fewer commands instead of a burst.
            due = (due + pace.interval()).max(Instant::now());
            if interrupt.wait(due.saturating_duration_since(Instant::now())) {
                break;
            }
        }
        Ok(())
    }

    fn sample_group(&mut self, count: usize, counts_reads: bool) -> Result<(), CaptureError> {
        let Some((place, database)) = next_part(&mut self.parts) else {
            return Ok(());
        };
        let Some(node) = self.nodes.get_mut(place) else {
            return Ok(());
        };
        let asked_before = node.asked_keys;
        let (mut keys, own) = node.sample(database, count, counts_reads)?;
        let asked = node.asked_keys - asked_before;
        let others = 2 * (usize::from(counts_reads) + usize::from(node.selects));
        self.topology.servers[place].count_own(count * (1 + node.questions.len()) + others);
        let selected = node.selects.then_some(database);
        self.ask_replicas(place, selected, &mut keys);
        if let Some(own) = own {
            self.own.hits += own.hits;
            self.own.misses += own.misses;
            self.counted_keys += asked;
        }
        self.origins.extend(keys.iter().map(|_| (place, database)));
        self.sampled.extend(keys.into_iter().map(|mut key| {
            // The pattern of a key depends only on the first bytes of its name, so the rest is not stored.
            key.name.truncate(key_pattern::NAME_BYTES_MAX + 1);
            key
        }));
        Ok(())
    }

    /// Adds what the replicas of a master know about its `keys`.
    fn ask_replicas(&mut self, master: usize, database: Option<u32>, keys: &mut [Answers]) {
        for replica in &mut self.replicas {
            if replica.server.master == Some(master)
                && !replica.has_failed
                && let Err(why) = replica.sample(database, keys)
            {
                replica.has_failed = true;
                self.unreached_replicas.push(why);
            }
        }
    }

    fn finish(mut self) -> Result<Capture, CaptureError> {
        if self.sampled.is_empty() {
            return Err(CaptureError::Nothing);
        }
        (0..self.nodes.len()).for_each(|master| self.ask_replicas(master, None, &mut []));
        let elapsed_s = self.began.elapsed().as_secs_f64();
        let after: Option<Vec<Info>> = self
            .nodes
            .iter_mut()
            .map(|node| node.control.info().ok())
            .collect();
        let after = after.as_deref();
        let client_bytes = after.and_then(|after| self.client_bytes(after));
        let commands = after.and_then(|after| self.client_commands(after));
        let traffic = after.and_then(|after| self.traffic(after, elapsed_s));
        let activity = after.and_then(|after| self.activity(after, elapsed_s));
        self.remarks.extend(check_uptime(&self.before));
        self.remarks.extend(replica::merge_idle_times(
            &self.replicas,
            &mut self.sampled,
            self.began,
        ));
        let info = self.before.first().cloned().unwrap_or_default();
        let keys = self.parts.iter().map(|part| part.keys).sum();
        let (dataset_bytes, correction) = self.correct_memory(keys);
        self.remark_rejections();
        let (name, version) = product(&info);
        let (maxmemory_bytes, maxmemory_policy) = self.limits();
        let (patterns, kinds) = self.take_names();
        let [sampled, shared_integers] = self.take_keys(patterns);
        let memory = self.reported_memory();
        let sample = KeySample {
            schema: SCHEMA.to_owned(),
            server: format!("{name} {version}").trim_end().to_owned(),
            taken_at: jiff::Timestamp::now()
                .strftime("%Y-%m-%dT%H:%M:%SZ")
                .to_string(),
            maxmemory_bytes,
            maxmemory_policy,
            keys,
            dataset_bytes,
            reads_per_s: traffic.map(|(reads_per_s, _)| reads_per_s),
            hit_ratio: traffic.and_then(|(_, hit_ratio)| hit_ratio),
            remarks: self.remarks,
            unsized_values: None,
            is_after_lfu: false,
            sampled,
        };
        Ok(Capture {
            activity,
            kinds,
            network_bytes_per_s: client_bytes.map(|bytes| bytes / elapsed_s),
            commands_per_s: commands.map(|commands| commands / elapsed_s),
            memory_correction: correction,
            memory,
            shared_integers,
            // Without `correction`, no key has a size: the capture may have ended before trying MEMORY USAGE without SAMPLES.
            lacks_sizes: correction.is_none() || self.nodes.iter().any(Node::lacks_sizes),
            unreached_replicas: self.unreached_replicas,
            ..Capture::from(sample)
        })
    }

    /// Returns the pattern of each sampled key, and the kind of each pattern.
    fn take_names(
        &mut self,
    ) -> (
        Vec<String>,
        BTreeMap<String, cachebench_sizing::sample::capture::KeyKind>,
    ) {
        let names: Vec<_> = self
            .sampled
            .iter_mut()
            .map(|key| std::mem::take(&mut key.name))
            .collect();
        let patterns = key_pattern::patterns(&names);
        self.ask_types(&names, &patterns);
        let described = patterns.iter().zip(&names).zip(&self.sampled);
        let mut kinds = names::kinds(
            described
                .clone()
                .map(|((pattern, name), key)| (pattern.as_str(), name.as_slice(), &key.content)),
        );
        id_range::add(
            &mut kinds,
            described
                .clone()
                .map(|((pattern, name), key)| (pattern.as_str(), name.as_slice(), key.idle_s)),
        );
        let expiring: f64 = self
            .parts
            .iter()
            .map(|part| {
                info::hashes_with_expiring_fields(&self.before[part.node], part.database) as f64
            })
            .sum();
        let weight =
            self.parts.iter().map(|part| part.keys as f64).sum::<f64>() / self.sampled.len() as f64;
        for (name, kind) in kinds
            .iter_mut()
            .filter(|(_, kind)| kind.value_type == "hash")
        {
            let lasting = described
                .clone()
                .filter(|((pattern, _), key)| *pattern == name && key.ttl_ms.is_none());
            kind.fields_may_expire = 2.0 * expiring > weight * lasting.count() as f64;
        }
        (patterns, kinds)
    }

    fn reported_memory(&mut self) -> Option<ReportedMemory> {
        let (nodes, notes): (Vec<_>, Vec<_>) = self
            .before
            .iter()
            .map(super::reported_memory::of)
            .collect::<Option<_>>()?;
        // The embedded server can count its keys as another server would, and then leaves its buffers out.
        if product(self.before.first()?).0 != "cachebench" {
            self.remarks.extend(notes.concat());
        }
        Some(
            nodes
                .into_iter()
                .reduce(ReportedMemory::with)?
                .add_to_server(self.histogram_bytes[0]),
        )
    }

    fn client_bytes(&mut self, after: &[Info]) -> Option<f64> {
        let of_masters = self
            .meters
            .iter()
            .zip(after)
            .map(|(meter, after)| meter.bytes_until(after));
        let all = of_masters.chain(self.replicas.iter_mut().map(Replica::client_bytes));
        all.map(|bytes| Some(bytes? as f64)).sum()
    }

    fn client_commands(&self, after: &[Info]) -> Option<f64> {
        let of_masters = self
            .meters
            .iter()
            .zip(after)
            .map(|(meter, after)| meter.commands_until(after));
        let of_replicas = self
            .replicas
            .iter()
            .map(|replica| Some(replica.served.hits + replica.served.misses));
        of_masters
            .chain(of_replicas)
            .map(|commands| Some(commands? as f64))
            .sum()
    }

    /// Returns the sampled keys with values of their own, and those with shared integers.
    fn take_keys(&mut self, patterns: Vec<String>) -> [Vec<SampledKey>; 2] {
        let keys = self.sampled.drain(..).zip(patterns);
        let (shared, own): (Vec<_>, Vec<_>) = keys.partition(|(key, _)| key.is_shared);
        if !shared.is_empty() {
            self.remarks.push(format!(
                "{} of {} sampled keys are left out of predictions: their values are small integers, which share one idle time.",
                shared.len(),
                shared.len() + own.len()
            ));
        }
        [own, shared].map(|keys| keys.into_iter().map(sampled_key).collect())
    }

    /// Returns what all nodes did during the capture.
    fn activity(&self, after: &[Info], elapsed_s: f64) -> Option<Activity> {
        let own = (self.own.hits + self.own.misses) as f64 / self.counted_keys.max(1) as f64;
        let of_nodes = after.iter().zip(&self.before).zip(&self.nodes);
        let of_nodes = of_nodes.map(|((after, before), node)| {
            let mut activity = info::activity(before, after, elapsed_s)?;
            activity.rise_bytes = key_memory::of_all_keys(before)
                .filter(|_| node.peak_bytes > 0)
                .map(|bytes| node.peak_bytes.saturating_sub(bytes));
            activity.new_keys = after
                .reports_keys()
                .then(|| after.keys() as i64 - before.keys() as i64);
            activity.other_bytes += self.histogram_bytes[1] / self.nodes.len() as u64;
            activity.reads_by_second = node.reads.by_second(self.began, own);
            Some(activity)
        });
        let of_nodes: Vec<Activity> = of_nodes.collect::<Option<_>>()?;
        let mut all = of_nodes.into_iter().reduce(Activity::with)?;
        let commands = self.meters.iter().zip(after);
        let commands =
            commands.map(|(meter, after)| Some(meter.commands_until(after)? as f64 / elapsed_s));
        all.commands_by_master = commands.collect::<Option<_>>().unwrap_or_default();
        for replica in &self.replicas {
            let seconds = all
                .reads_by_second
                .iter()
                .zip(replica.reads.by_second(self.began, 0.0));
            all.reads_by_second = seconds.map(|(a, b)| a.saturating_add(b)).collect();
        }
        Some(all)
    }

    /// Asks for the types of the last few keys of each pattern, which most probably still exist.
    fn ask_types(&mut self, names: &[Vec<u8>], patterns: &[String]) {
        let mut asked = BTreeMap::<&str, u32>::new();
        let keys = self
            .sampled
            .iter_mut()
            .zip(&self.origins)
            .zip(names.iter().zip(patterns));
        for ((key, (node, database)), (name, pattern)) in keys.rev() {
            let count = asked.entry(pattern).or_default();
            *count += 1;
            if let Some(node) = self
                .nodes
                .get_mut(*node)
                .filter(|_| *count <= TYPES_PER_PATTERN)
            {
                match node.content(*database, name) {
                    Some(content) => key.content = content,
                    // A server that has gone would otherwise be waited for again with each key.
                    None if node.control.info().is_err() => return,
                    None => {}
                }
            }
        }
    }

    /// Returns the reads per second of all clients except cachebench, and their hit ratio.
    fn traffic(&mut self, after: &[Info], elapsed_s: f64) -> Option<(f64, Option<f64>)> {
        let mut all = Reads::default();
        for (after, before) in after.iter().zip(&self.before) {
            let after = Reads::of(after)?;
            let reads = after.since(Reads::of(before)?)?;
            all.hits += reads.hits;
            all.misses += reads.misses;
        }
        let asked: usize = self.nodes.iter().map(|node| node.asked_keys).sum();
        let factor = asked as f64 / (self.counted_keys as f64).max(1.0);
        let others = |all: u64, own: u64| (all as f64 - own as f64 * factor).max(0.0);
        let served = self.replicas.iter().map(|replica| replica.served);
        let replica_hits = served.clone().map(|reads| reads.hits as f64).sum::<f64>();
        let replica_misses = served.map(|reads| reads.misses as f64).sum::<f64>();
        let hits = others(all.hits, self.own.hits) + replica_hits;
        let reads = hits + others(all.misses, self.own.misses) + replica_misses;
        if replica_hits + replica_misses > 0.0 {
            self.remarks.push(format!(
                "Replicas serve {} of the reads, which are included. A master does not see those reads when it chooses a key to \
                 evict, so a cache that evicts can hit less than predicted.",
                format::percent((replica_hits + replica_misses) / reads)
            ));
        }
        if reads < 1.0 {
            self.remarks.push(
                "No client has read from the server during the capture; capture it again when it has its usual traffic.".to_owned(),
            );
        }
        Some((reads / elapsed_s, (reads >= 1.0).then_some(hits / reads)))
    }

    /// Corrects the memory of the sampled keys, because MEMORY USAGE reports too little: their mean becomes that of all keys
    /// according to INFO. Returns the memory of all keys in bytes, and the correction.
    fn correct_memory(&mut self, keys: u64) -> (u64, Option<[f64; 2]>) {
        let reported = self
            .before
            .iter()
            .map(key_memory::of_all_keys)
            .sum::<Option<u64>>();
        let reported = reported.map(|bytes| bytes.saturating_sub(self.histogram_bytes[0]));
        let mut sampled: Vec<_> = self
            .sampled
            .iter()
            .filter_map(|key| key.memory_bytes)
            .collect();
        let known = sampled.len() as f64;
        let mean = match reported {
            Some(all) => all as f64 / keys as f64,
            None => sampled.iter().sum::<u64>() as f64 / known.max(1.0),
        };
        let correction = key_memory::corrected(&mut sampled, mean);
        let mut corrected = sampled.into_iter();
        for key in &mut self.sampled {
            let own = key.memory_bytes.and_then(|_| corrected.next());
            key.memory_bytes = Some(own.unwrap_or(mean as u64));
        }
        let all = reported.unwrap_or((mean * keys as f64) as u64);
        (all, (known > 0.0).then_some(correction))
    }

    fn remark_rejections(&mut self) {
        for remark in self.nodes.iter().flat_map(Node::remarks) {
            if !self.remarks.contains(&remark) {
                self.remarks.push(remark);
            }
        }
    }

    /// Returns the `maxmemory` of all nodes together in bytes, and the eviction policy.
    fn limits(&mut self) -> (Option<u64>, String) {
        let all: Option<u64> = self.before.iter().map(info::limit_bytes).sum();
        if all.is_none() {
            self.remarks.push(
                "INFO does not show the memory limit; `cachebench plan` takes it from --maxmemory."
                    .to_owned(),
            );
        }
        let policy = self
            .before
            .first()
            .map_or("", |info| info.text("maxmemory_policy"));
        if !policy.is_empty() {
            return (all, policy.to_owned());
        }
        // Servers that hide a part of INFO may still allow CONFIG GET.
        let control = self.nodes.first_mut().map(|node| &mut node.control);
        let directives = control.and_then(|control| control.configuration("maxmemory*").ok());
        let directives = directives.unwrap_or_default();
        let text = |name| directives.get(name).cloned().unwrap_or_default();
        (
            text("maxmemory").parse().ok().or(all),
            text("maxmemory-policy"),
        )
    }
}

/// Chooses the database from which the next group of keys is sampled, in proportion to the numbers of keys in the databases.
fn next_part(parts: &mut [Part]) -> Option<(usize, u32)> {
    let total: u64 = parts.iter().map(|part| part.keys).sum();
    for part in &mut *parts {
        part.credit += part.keys as f64 / total as f64;
    }
    let next = parts
        .iter_mut()
        .max_by(|a, b| a.credit.total_cmp(&b.credit))?;
    next.credit -= 1.0;
    Some((next.node, next.database))
}

/// Returns a remark if the server is a replica, whose idle times do not show the reads of its master.
///
/// # Errors
///
/// [`CaptureError::IdleReplica`] when the replica serves no reads at all.
fn check_role(name: &str, info: &Info) -> Result<Option<String>, CaptureError> {
    if info.text("role") != "slave" {
        return Ok(None);
    }
    let master = format!("{}:{}", info.text("master_host"), info.text("master_port"));
    if Reads::of(info) == Some(Reads::default()) {
        return Err(CaptureError::IdleReplica {
            replica: name.to_owned(),
            master,
        });
    }
    Ok(Some(format!(
        "{name} is a replica: its idle times show only the reads that it serves itself. Capture its master, {master}, if the \
         clients read there."
    )))
}

/// Returns a remark if a server was started a short time ago, because no idle time can be longer than that.
fn check_uptime(nodes: &[Info]) -> Option<String> {
    const ENOUGH_S: u64 = 3600;
    let known = nodes
        .iter()
        .filter(|info| info.has_field("uptime_in_seconds"));
    let uptime_s = known.map(|info| info.count("uptime_in_seconds")).min()?;
    (uptime_s < ENOUGH_S).then(|| {
        format!(
            "The server was started only {} min ago, so its keys show little history; capture it again after a day.",
            (uptime_s / 60).max(1)
        )
    })
}

fn sampled_key((key, pattern): (Answers, String)) -> SampledKey {
    SampledKey {
        pattern,
        idle_s: key
            .idle_s
            .filter(|_| !key.is_shared)
            .map(|seconds| seconds as f64),
        frequency: key.frequency,
        memory_bytes: key.memory_bytes.unwrap_or_default(),
        ttl_s: key.ttl_ms.map(|milliseconds| milliseconds as f64 / 1000.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn databases_are_sampled_in_proportion_to_their_keys() {
        let part = |database, keys| Part {
            node: 0,
            database,
            keys,
            credit: 0.0,
        };
        let mut parts = [part(0, 700), part(3, 200), part(9, 100)];
        let mut groups = [0; 10];
        for _ in 0..100 {
            let (_, database) = next_part(&mut parts).unwrap();
            groups[database as usize] += 1;
        }
        assert_eq!([groups[0], groups[3], groups[9]], [70, 20, 10]);
    }

    #[test]
    fn the_pace_is_steady_and_limited() {
        let pace = Pace::new(Duration::from_secs(60), 100);
        assert_eq!((pace.keys_per_s(), pace.commands_per_s()), (100, 521));
        assert_eq!(
            (pace.group_keys(), pace.interval()),
            (10, Duration::from_millis(100))
        );
        let fast = Pace::new(Duration::from_secs(60), 1000);
        assert_eq!(
            (fast.group_keys(), fast.interval()),
            (20, Duration::from_millis(20))
        );
        assert_eq!(
            Pace::new(Duration::from_secs(10_000), 1000).keys_per_s(),
            10
        );
        assert_eq!(
            Pace::new(Duration::from_secs(10), 3).interval(),
            Duration::from_secs(1) / 3
        );
    }

    #[test]
    fn a_server_that_was_just_started_is_remarked() {
        let uptime = |seconds| Info::parse(&format!("uptime_in_seconds:{seconds}\r\n"));
        assert_eq!(check_uptime(&[Info::default(), uptime(90_000)]), None);
        let remark = check_uptime(&[uptime(90_000), uptime(300)]);
        assert!(remark.is_some_and(|remark| remark.contains("only 5 min ago")));
    }

    #[test]
    fn a_replica_without_reads_is_no_source() {
        let info = |role, hits| {
            let text = format!(
                "role:{role}\r\nmaster_host:db1\r\nmaster_port:6379\r\nkeyspace_hits:{hits}\r\nkeyspace_misses:0\r\n"
            );
            check_role("db2:6379", &Info::parse(&text))
        };
        assert!(matches!(info("master", 0), Ok(None)));
        assert!(matches!(info("slave", 5), Ok(Some(remark)) if remark.contains("db1:6379")));
        assert!(matches!(
            info("slave", 0),
            Err(CaptureError::IdleReplica { .. })
        ));
    }
}
