//! Rewrites the commands of a log for the target server: key prefixes, databases and FLUSHDB.

use std::borrow::Cow;

use foldhash::HashMap;

use super::order::Lock;
use cachebench_model::command_table::{Flag, Lookup, Miss};
use cachebench_model::plan::{Effect, MemcachedRequest};
use cachebench_traces::key_uses::number;
use cachebench_traces::reactions::Cue;
use cachebench_traces::trace::replayed::{self, Reason, Replayed, shorten_ttls};
use cachebench_traffic::phase::encode::append_command;

/// The number of databases that a server has by default.
const DATABASES: u32 = 16;
/// Maximum number of names of keys that are kept. They take about 1 GB.
const NAMES_MAX: usize = 1 << 24;
/// Number of keys in each DEL that stands for FLUSHDB. A longer command would stall the other clients of the server.
const DELETED_AT_ONCE: usize = 512;

/// What a worker must know about a command of a log besides its bytes.
#[derive(Debug, Default)]
pub(crate) struct Logged {
    pub(crate) cue: Cue,
    /// The database of the server in which it is executed.
    pub(crate) database: u32,
    pub(crate) locks: Vec<Lock>,
    /// Whether it must be executed after all earlier commands, and before all later ones.
    pub(crate) is_barrier: bool,
    /// Whether keys can have TTLs by now, so that it matters at which time the server executes it.
    pub(crate) may_expire: bool,
    /// Number of commands before the last one in its bytes. Their replies are not counted.
    pub(crate) leading: usize,
    /// Whether an error reply stands for a result of the recorded command that is no error.
    pub(crate) may_fail: bool,
    pub(crate) lookup: Option<Lookup>,
    pub(crate) looked_up: Vec<LookedUp>,
    /// Whether its keys must be probed before it, because it may change them and its reply says nothing about them.
    pub(crate) probes_first: bool,
}

/// A key that the server counts as a hit or a miss.
#[derive(Debug)]
pub(crate) struct LookedUp {
    /// Its name on the server.
    pub(crate) name: Vec<u8>,
    /// Whether it can exist without being a string, so that a nil from MGET proves nothing.
    pub(crate) may_be_collection: bool,
    /// Whether it exists, as soon as a reply has shown that.
    pub(crate) is_found: Option<bool>,
}

impl Logged {
    /// Whether the reply can be followed by probes or writes of its keys.
    pub(crate) fn may_follow(&self) -> bool {
        self.cue.looks.iter().any(|look| look.adds) || self.has_unclear_reply()
    }

    /// Whether the reply can be followed by probes. Reactions need to know which of several keys were found.
    pub(super) fn may_need_probe(&self) -> bool {
        self.has_unclear_reply() || self.looked_up.len() > 1 && !self.cue.looks.is_empty()
    }

    fn has_unclear_reply(&self) -> bool {
        self.looked_up.iter().any(|key| key.may_be_collection)
            || self.lookup.is_some_and(Lookup::may_be_unclear)
    }
}

/// The databases of a log on one server. Where that lacks them, a database becomes a part of the names of its keys.
#[derive(Debug, Default)]
pub struct Databases {
    /// The database under whose name a database has its keys, if SWAPDB has changed that.
    swapped: HashMap<u32, u32>,
    /// For each of those, the keys that the replay may have written, and whether they may be collections.
    written: HashMap<u32, HashMap<Box<[u8]>, bool>>,
    names: usize,
    /// Whether keys are missing in `written`, because there are too many.
    is_incomplete: bool,
    /// For each database of the server, the first one of the log that has used it.
    firsts: HashMap<u32, u32>,
    are_merged: bool,
}

impl Databases {
    /// Whether keys of several databases of a log are in one of the server.
    pub fn are_merged(&self) -> bool {
        self.are_merged
    }

    fn home(&self, database: u32) -> u32 {
        self.swapped.get(&database).copied().unwrap_or(database)
    }

    fn add(&mut self, home: u32, name: &[u8], may_be_collection: bool) {
        let written = self.written.entry(home).or_default();
        if let Some(known) = written.get_mut(name) {
            *known |= may_be_collection;
        } else if self.names < NAMES_MAX {
            written.insert(name.into(), may_be_collection);
            self.names += 1;
        } else {
            self.is_incomplete = true;
        }
    }

    fn remove(&mut self, home: u32, name: &[u8]) {
        let removed = self.written.get_mut(&home).and_then(|all| all.remove(name));
        self.names -= usize::from(removed.is_some());
    }

    fn may_be_collection(&self, home: u32, name: &[u8]) -> bool {
        let known = self.written.get(&home).and_then(|all| all.get(name));
        known.is_some_and(|may_be| *may_be)
    }
}

/// How the commands of a log are sent.
#[derive(Debug)]
pub(super) struct Sending {
    /// The text before the name of every key.
    pub(super) prefix: Vec<u8>,
    /// Whether cachebench has started the server, so that it has no keys of others.
    pub(super) is_ours: bool,
    pub(super) is_cluster: bool,
    pub(super) is_memcached: bool,
    /// Whether a read that misses is followed by a write.
    pub(super) fills: bool,
    /// Whether a read waits for the write after an earlier miss of its key, so that results are reproducible.
    pub(super) awaits_fills: bool,
    /// Factor by which TTLs are shortened: the speed of the replay relative to the recording. It is 1 if the server has a virtual
    /// clock, or if requests are not sent at their recorded times.
    pub(super) speedup: f64,
}

impl Sending {
    /// Shortens a TTL according to the speed of the replay. 0 means no TTL and stays 0.
    pub(super) fn shortened_ttl(&self, ttl_ms: u64) -> u64 {
        match ttl_ms {
            0 => 0,
            _ => ((ttl_ms as f64 / self.speedup).round() as u64).max(1),
        }
    }

    /// Appends the commands that have the effect of `one` to `out`. The error says why it is left out instead.
    pub(super) fn encode(
        &self,
        (one, cue): (&Replayed<'_>, Cue),
        databases: &mut Databases,
        out: &mut Vec<u8>,
    ) -> Result<Logged, Reason> {
        let has_counterpart =
            || MemcachedRequest::of(one.words.iter().map(Vec::as_slice)).is_some();
        if self.is_memcached && one.command.name != "swapdb" && !has_counterpart() {
            return Err(Reason::NotMemcached);
        }
        if one.keys.is_empty() {
            return self.without_keys(one, databases, out);
        }
        let home = databases.home(one.database);
        // The arguments are copied only if a key name, a database or a TTL must be rewritten.
        let mut words = Cow::Borrowed(one.words);
        let mut keys: Vec<(usize, u32)> = one.keys.iter().map(|place| (*place, home)).collect();
        let mut logged = Logged {
            cue,
            database: self.database(home),
            ..self.lookups(one, home, databases)
        };
        if matches!(one.command.name, "move" | "copy")
            && let Some(target) = take_database(one.command.name, words.to_mut())?
        {
            let target = databases.home(target);
            keys = vec![(1, home), (2, target)];
            logged.may_fail = one.command.name == "move";
        }
        databases.are_merged |= *databases.firsts.entry(logged.database).or_insert(home) != home;
        let writes = one.command.has(Flag::Write);
        let is_exclusive =
            writes || self.awaits_fills && logged.cue.looks.iter().any(|look| look.adds);
        let target = keys.last().map_or(0, |(_, home)| self.database(*home));
        for (place, home) in keys {
            let Some(word) = words.get(place) else {
                continue;
            };
            match one.command.effect {
                Some(Effect::Delete)
                    if one.command.split.is_some() && logged.cue.lookup().is_none() =>
                {
                    databases.remove(home, word)
                }
                Some(Effect::Alter | Effect::Delete | Effect::Read) => {}
                _ if writes => databases.add(home, word, !one.command.has(Flag::WholeValue)),
                _ => {}
            }
            if !self.prefix.is_empty() || self.database(home) != home {
                words.to_mut()[place] = self.name(home, word);
            }
            let key = number(&words[place]);
            logged.locks.push(Lock { key, is_exclusive });
        }
        if target != logged.database {
            give_database(one.command.name, words.to_mut(), target)?;
        }
        if self.speedup != 1.0 {
            shorten_ttls(words.to_mut(), |ttl_ms| self.shortened_ttl(ttl_ms));
        }
        append(&words, out);
        Ok(logged)
    }

    fn lookups(&self, one: &Replayed<'_>, home: u32, databases: &Databases) -> Logged {
        let lookup = one.lookup();
        let is = |miss| lookup.is_some_and(|lookup| lookup.miss == miss);
        let looked_up = one.looked_up().map(|name| LookedUp {
            name: self.name(home, name),
            may_be_collection: is(Miss::EachNil) && databases.may_be_collection(home, name),
            is_found: None,
        });
        Logged {
            lookup,
            looked_up: looked_up.collect(),
            probes_first: is(Miss::Hidden) && one.command.has(Flag::Write),
            ..Logged::default()
        }
    }

    /// The database of the server for one of the log. Each has its own hash tables, and its own turn when keys are evicted.
    fn database(&self, home: u32) -> u32 {
        match self.has_databases() {
            true => home % DATABASES,
            false => 0,
        }
    }

    fn has_databases(&self) -> bool {
        self.is_ours && !self.is_cluster && !self.is_memcached
    }

    fn name(&self, home: u32, name: &[u8]) -> Vec<u8> {
        match self.database(home) == home {
            true => [&self.prefix, name].concat(),
            false => [&self.prefix, format!("db{home}:").as_bytes(), name].concat(),
        }
    }

    fn without_keys(
        &self,
        one: &Replayed<'_>,
        databases: &mut Databases,
        out: &mut Vec<u8>,
    ) -> Result<Logged, Reason> {
        let home = databases.home(one.database);
        match (one.command.name, one.words) {
            ("flushall", _) => return self.flush(None, databases, out),
            ("flushdb", _) => return self.flush(Some(home), databases, out),
            ("swapdb", [_, first, second]) => {
                let both = replayed::number(first).zip(replayed::number(second));
                let (first, second) = both.ok_or(Reason::Invalid)?;
                let swapped = [
                    (first, databases.home(second)),
                    (second, databases.home(first)),
                ];
                databases.swapped.extend(swapped);
                // It stays a request, so that `limit` counts alike in a simulation.
                append(&[b"PING"], out);
            }
            _ if self.is_ours && !one.command.has(Flag::Write) => append(one.words, out),
            _ => return Err(Reason::OtherKeys),
        }
        Ok(Logged {
            database: self.database(home),
            ..Logged::default()
        })
    }

    /// Deletes the keys of one database of the log, or of all.
    fn flush(
        &self,
        only: Option<u32>,
        databases: &mut Databases,
        out: &mut Vec<u8>,
    ) -> Result<Logged, Reason> {
        let is_flushed = |home: &u32| only.is_none_or(|only| only == *home);
        let database = self.database(only.unwrap_or(0));
        let mut sharing = databases
            .written
            .keys()
            .filter(|home| self.database(**home) == database);
        let is_whole = self.is_ours && !self.is_cluster && sharing.all(is_flushed);
        if databases.is_incomplete && !is_whole {
            return Err(Reason::OtherKeys);
        }
        let mut names = Vec::new();
        for (home, written) in databases.written.extract_if(|home, _| is_flushed(home)) {
            databases.names -= written.len();
            let written = written.keys().filter(|_| !is_whole);
            names.extend(written.map(|name| self.name(home, name)));
        }
        // The order of deletions can affect which keys a server samples for eviction.
        names.sort_unstable();
        let batches = names.chunks(DELETED_AT_ONCE);
        let leading = batches.len().saturating_sub(1);
        batches.for_each(|names| append(&[&[b"DEL".to_vec()], names].concat(), out));
        if is_whole {
            databases.is_incomplete &= !databases.written.is_empty();
            append(
                &[if only.is_none() && self.has_databases() {
                    "FLUSHALL"
                } else {
                    "FLUSHDB"
                }],
                out,
            );
        } else if names.is_empty() {
            append(&[b"PING"], out);
        }
        Ok(Logged {
            is_barrier: true,
            database,
            leading,
            ..Logged::default()
        })
    }
}

/// Turns MOVE, or COPY with the option DB, into a command within one database. Returns the database of its second key.
fn take_database(command: &str, words: &mut Vec<Vec<u8>>) -> Result<Option<u32>, Reason> {
    let is_option = |word: &Vec<u8>| word.eq_ignore_ascii_case(b"db");
    let mut target = None;
    if let ("move", [name, key, database]) = (command, &mut words[..]) {
        *name = b"RENAMENX".to_vec();
        target = Some(std::mem::replace(database, key.clone()));
    }
    while command == "copy"
        && let Some(place) = words.iter().skip(3).position(is_option)
    {
        let option = 3 + place..words.len().min(5 + place);
        target = words.drain(option).next_back();
    }
    let parsed = target.map(|target| replayed::number(&target).ok_or(Reason::Invalid));
    parsed.transpose()
}

/// Undoes [`take_database`] for a second key in another database of the server.
fn give_database(command: &str, words: &mut Vec<Vec<u8>>, target: u32) -> Result<(), Reason> {
    let target = target.to_string().into_bytes();
    match (command, &mut words[..]) {
        ("move", [name, key, other]) if key == other => {
            (*name, *other) = (b"MOVE".to_vec(), target)
        }
        ("move", _) => return Err(Reason::Database),
        _ => words.extend([b"DB".to_vec(), target]),
    }
    Ok(())
}

fn append(words: &[impl AsRef<[u8]>], out: &mut Vec<u8>) {
    append_command(&words.iter().map(AsRef::as_ref).collect::<Vec<_>>(), out);
}
