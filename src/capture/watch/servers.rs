//! Polls all servers of a cache: their counters, and the keys of the slice.

use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Instant;

use super::side_effects::harmful_question;
use super::slice::{BATCH, Slice};
use super::tracker::{Details, Evictions, Keys, Recency, Tracker};
use crate::node::{Node, Question, Reads};
use crate::topology::Topology;
use crate::{CaptureError, info, key_memory};
use cachebench_formulas::policy::Policy;
use cachebench_loadgen::server_address::Peer;
use cachebench_sizing::sample::watch::record::{AccessSource, Lookups, Poll};
use cachebench_targets::{Info, product};

/// With a larger share of the lookups on replicas, or of keys with shared integers, the masters do not show which keys are read.
const UNSEEN_SHARE_MAX: f64 = 0.1;

/// A key with an integer takes less memory than this besides its name, so larger keys need not be asked whether they share it.
const INTEGER_KEY_BYTES_MAX: i64 = 100;

/// Turns names into what is stored of them.
#[derive(Default)]
pub(super) struct Naming {
    secret: RandomState,
    /// The first of these globs that matches a name is its pattern.
    pub(super) globs: Vec<Vec<u8>>,
}

impl Naming {
    fn pattern(&self, name: &[u8]) -> u8 {
        let others = self
            .globs
            .iter()
            .take_while(|glob| !embedded_server::text::glob::matches(glob, name));
        others.count() as u8
    }
}

/// The keys that are followed: those of the `slice` whose hash is at most `last`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Selection {
    pub(super) slice: Slice,
    pub(super) last: u32,
}

impl Selection {
    pub(super) fn share(self) -> f64 {
        self.slice.share() * (f64::from(self.last) + 1.0) / 2_f64.powi(32)
    }
}

struct Server {
    node: Node,
    peer: Peer,
    is_master: bool,
    /// The reply to INFO at the end of the latest poll, and its time.
    info: Info,
    info_at: Instant,
    lookups: f64,
    /// See [`Node::histogram_bytes`].
    histogram_bytes: [u64; 2],
    /// Why a question is not asked.
    remark: Option<&'static str>,
}

impl Server {
    /// The state of the selected keys in all databases. The connection starts in `own_database`.
    fn followed_keys(
        &mut self,
        own_database: u32,
        selection: Selection,
        naming: &Naming,
        tracker: &Tracker,
    ) -> Result<Keys, CaptureError> {
        let mut keys = Keys::new();
        for database in self.node.databases(&self.info, own_database)? {
            self.node.selects |= database.0 != own_database;
            let names = selection.slice.list(&mut self.node, &self.peer, database)?;
            let hashed = names
                .iter()
                .map(|name| (naming.secret.hash_one((database.0, name)) as u32, &name[..]));
            for batch in
                Vec::from_iter(hashed.filter(|(key, _)| *key <= selection.last)).chunks(BATCH)
            {
                keys.extend(inspect(&mut self.node, database.0, batch, naming, tracker)?);
            }
        }
        Ok(keys)
    }
}

/// What a poll has found.
pub(super) struct Found {
    pub(super) poll: Poll,
    pub(super) keys: Keys,
    pub(super) evictions: Option<Evictions>,
}

pub(super) struct Servers {
    all: Vec<Server>,
    database: u32,
    /// After a new connection, the counters do not cover the time since the previous poll.
    has_polled: bool,
}

impl Servers {
    pub(super) fn connect(topology: &Topology, database: u32) -> Result<Self, CaptureError> {
        let connect = |server| {
            let mut node = Node::connect(server)?;
            let info = node.control.info()?;
            let has_histograms = server.master.is_none() && product(&info).0 != "cachebench";
            let harmful = harmful_question(&info, || {
                let directives = node.control.configuration("lfu-decay-time").ok()?;
                directives.values().next()?.parse().ok()
            });
            match harmful {
                // A node turns to LFU counters when idle times are refused.
                Some((Question::Frequency, _)) => {
                    node.questions.retain(|asked| *asked != Question::IdleTime)
                }
                Some((question, _)) => node.questions.retain(|asked| *asked != question),
                None => {}
            }
            Ok(Server {
                remark: harmful.map(|(_, remark)| remark),
                histogram_bytes: if has_histograms {
                    node.histogram_bytes()
                } else {
                    [0; 2]
                },
                info,
                info_at: Instant::now(),
                peer: server.access.peer.clone(),
                is_master: server.master.is_none(),
                lookups: 0.0,
                node,
            })
        };
        let all = topology
            .servers
            .iter()
            .map(connect)
            .collect::<Result<_, CaptureError>>()?;
        Ok(Self {
            all,
            database,
            has_polled: false,
        })
    }

    pub(super) fn masters(&self) -> impl Iterator<Item = &Info> + Clone {
        self.in_role(true).map(|server| &server.info)
    }

    fn in_role(&self, is_master: bool) -> impl Iterator<Item = &Server> + Clone {
        self.all
            .iter()
            .filter(move |one| one.is_master == is_master)
    }

    /// Adds up a field of INFO, unless a master hides it.
    pub(super) fn sum(&self, field: &str) -> Option<u64> {
        self.masters()
            .map(|info| info.has_field(field).then(|| info.count(field)))
            .sum()
    }

    /// Changes with each restart and failover.
    pub(super) fn identity(&self) -> Vec<String> {
        let mut all = Vec::from_iter(
            self.masters()
                .map(|info| [info.text("run_id"), info.text("role")].concat()),
        );
        all.sort();
        all
    }

    /// Changes when a replica comes or goes.
    pub(super) fn replicas(&self) -> Option<u64> {
        self.sum("connected_slaves")
    }

    /// The `maxmemory` of all masters, and their policy.
    pub(super) fn settings(&self) -> (Option<u64>, Policy) {
        let policy = self
            .masters()
            .next()
            .map_or("", |info| info.text("maxmemory_policy"));
        (
            self.masters().map(info::limit_bytes).sum(),
            Policy(policy.to_owned()),
        )
    }

    /// See [`Node::histogram_bytes`].
    pub(super) fn histogram_bytes(&self) -> [u64; 2] {
        [0, 1].map(|kind| {
            self.all
                .iter()
                .map(|server| server.histogram_bytes[kind])
                .sum()
        })
    }

    pub(super) fn is_cluster(&self) -> bool {
        self.masters().any(Info::is_cluster_node)
    }

    pub(super) fn keys(&mut self) -> Result<u64, CaptureError> {
        let mut keys = 0;
        for server in self.all.iter_mut().filter(|server| server.is_master) {
            let databases = server.node.databases(&server.info, self.database)?;
            keys += databases.iter().map(|(_, keys)| keys).sum::<u64>();
        }
        Ok(keys)
    }

    pub(super) fn remark(&self) -> Option<&'static str> {
        self.in_role(true).find_map(|server| server.remark)
    }

    pub(super) fn access_source(&self, keys: &Keys) -> AccessSource {
        let shared = keys
            .values()
            .filter(|(recency, _)| *recency == Recency::Shared)
            .count();
        let lookups = |of_masters| self.in_role(of_masters).map(|one| one.lookups).sum::<f64>();
        let asks = |question| {
            self.in_role(true)
                .all(|server| server.node.questions.contains(&question))
        };
        if self.settings().1.ignores_reads()
            || lookups(false) > UNSEEN_SHARE_MAX * lookups(true)
            || shared as f64 > UNSEEN_SHARE_MAX * keys.len() as f64
        {
            AccessSource::Unknown
        } else if asks(Question::IdleTime) {
            AccessSource::IdleTime
        } else if asks(Question::Frequency) {
            AccessSource::LfuCounter
        } else {
            AccessSource::Unknown
        }
    }

    fn refused_writes(&self) -> u64 {
        self.masters().filter_map(crate::info::refused_writes).sum()
    }

    /// Servers count OBJECT and PTTL as lookups, so only the lookups between two polls are counted, and scaled to the whole time.
    pub(super) fn poll(
        &mut self,
        selection: Option<Selection>,
        naming: &Naming,
        tracker: &Tracker,
    ) -> Result<Found, CaptureError> {
        let evicted_before = self.sum("evicted_keys").filter(|_| self.has_polled);
        let refused_before = self.refused_writes();
        let (mut keys, mut lookups) = (Keys::new(), self.has_polled.then(Lookups::default));
        for server in &mut self.all {
            let before = std::mem::replace(&mut server.info, server.node.control.info()?);
            let reads =
                Reads::of(&before).and_then(|before| Reads::of(&server.info)?.since(before));
            let stored = if server.is_master {
                stored(&server.info).saturating_sub(stored(&before))
            } else {
                0
            };
            let counted_s = server.info_at.elapsed().as_secs_f64();
            if let Some(selection) = selection.filter(|_| server.is_master) {
                keys.extend(server.followed_keys(self.database, selection, naming, tracker)?);
                server.info = server.node.control.info()?;
            }
            let seconds = std::mem::replace(&mut server.info_at, Instant::now())
                .elapsed()
                .as_secs_f64();
            let scaled = |count: u64| (count as f64 * seconds / counted_s).round();
            server.lookups += reads.map_or(0.0, |reads| reads.hits as f64 + reads.misses as f64);
            lookups = lookups
                .zip(reads.filter(|_| counted_s > 0.0))
                .map(|(sum, reads)| Lookups {
                    seconds,
                    hits: sum.hits + scaled(reads.hits),
                    misses: sum.misses + scaled(reads.misses),
                    stored: sum.stored + scaled(stored),
                });
        }
        self.has_polled = true;
        let of_keys = self.keys()?;
        let evicted =
            evicted_before.and_then(|before| self.sum("evicted_keys")?.checked_sub(before));
        Ok(Found {
            poll: Poll {
                at_s: now_s(),
                lookups,
                dataset_bytes: self
                    .masters()
                    .filter_map(key_memory::of_all_keys)
                    .sum::<u64>()
                    .saturating_sub(self.histogram_bytes()[0]),
                evictions: evicted.unwrap_or(0),
                refused_writes: self.refused_writes().saturating_sub(refused_before),
                ..Poll::default()
            },
            evictions: evicted.map(|count| Evictions { count, of_keys }),
            keys,
        })
    }
}

/// The keys that a server has stored since its start, without those that were deleted.
fn stored(info: &Info) -> u64 {
    ["evicted_keys", "expired_keys"]
        .map(|field| info.count(field))
        .into_iter()
        .fold(info.keys(), u64::saturating_add)
}

fn now_s() -> f64 {
    jiff::Timestamp::now().as_millisecond() as f64 / 1000.0
}

/// Asks about some keys, each with its hash. Leaves out those that are gone by now.
fn inspect(
    node: &mut Node,
    database: u32,
    keys: &[(u32, &[u8])],
    naming: &Naming,
    tracker: &Tracker,
) -> Result<Keys, CaptureError> {
    let names = Vec::from_iter(keys.iter().map(|(_, name)| *name));
    let recencies = node.ask_each(database, &[Question::IdleTime, Question::Frequency], &names)?;
    let (mut found, mut changed, asked_at_s) = (Keys::new(), Vec::new(), now_s());
    for (place, (key, name)) in keys.iter().enumerate() {
        let recency = match recencies
            .as_ref()
            .map(|(question, replies)| (question, replies[place]))
        {
            None => Recency::Unknown,
            Some((_, None)) => continue,
            Some((Question::IdleTime, Some(idle_s))) => {
                Recency::AccessedAt(asked_at_s - idle_s as f64)
            }
            Some((_, Some(counter))) => Recency::LfuCounter(counter as u8),
        };
        match tracker.unchanged(*key, recency, asked_at_s) {
            Some(details) => found.extend([(*key, (recency, details))]),
            None => changed.push((*key, *name, recency)),
        }
    }
    let names = Vec::from_iter(changed.iter().map(|(_, name, _)| *name));
    let sizes = node.ask_each(
        database,
        &[Question::ThoroughMemory, Question::Memory],
        &names,
    )?;
    let (ttls, asked_at_s) = (node.ask_each(database, &[Question::Ttl], &names)?, now_s());
    // Without MEMORY USAGE, all keys count the same.
    let sizes_of = |place: usize| {
        sizes
            .as_ref()
            .map_or(Some(1), |(_, replies)| replies[place])
    };
    let shared = shared_integers(node, database, &names, sizes_of)?;
    for (place, (key, name, recency)) in changed.into_iter().enumerate() {
        let recency = if shared.contains(name) {
            Recency::Shared
        } else {
            recency
        };
        let bytes = sizes_of(place);
        let ttl_ms = ttls
            .as_ref()
            .map_or(Some(-1), |(_, replies)| replies[place]);
        if let (Some(bytes), Some(ttl_ms @ -1..)) = (bytes, ttl_ms) {
            let details = Details {
                pattern: naming.pattern(name),
                bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
                expires_at_s: if ttl_ms < 0 {
                    f64::INFINITY
                } else {
                    asked_at_s + ttl_ms as f64 / 1000.0
                },
            };
            found.insert(key, (recency, details));
        }
    }
    Ok(found)
}

fn shared_integers<'a>(
    node: &mut Node,
    database: u32,
    names: &[&'a [u8]],
    size_of: impl Fn(usize) -> Option<i64>,
) -> Result<BTreeSet<&'a [u8]>, CaptureError> {
    let small = names.iter().enumerate().filter(|(place, name)| {
        size_of(*place) <= Some(2 * name.len() as i64 + INTEGER_KEY_BYTES_MAX)
    });
    let names: Vec<_> = small.map(|(_, name)| *name).collect();
    let replies = node.ask_each(database, &[Question::References], &names)?;
    let references = replies.into_iter().flat_map(|(_, replies)| replies);
    Ok(names
        .iter()
        .zip(references)
        .filter(|(_, references)| *references > Some(1))
        .map(|(name, _)| *name)
        .collect())
}
