//! Follows the memory of the keys while a log is executed, to tell which collections grow with the traffic or with the time.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use cachebench_model::command_table::{Flag, Growth, Write};
use cachebench_model::key_contents::{Contents, Rising};
use cachebench_traces::execution::{EventKind, Executed, KeyState, Keys};
use cachebench_traces::trace::replayed::Replayed;

/// With fewer later gains, a key is rather a record with a few fields, or the list of one visitor.
const GAINS_MIN: u32 = 10;
/// Writes within this time after the first one fill a new key.
const FILLING_S: f64 = 0.1;
/// So many members of each pattern are compared with the names of keys.
const MEMBERS_MAX: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Follower {
    /// By their numbers in the execution; absent until they are written.
    keys: Vec<Option<Key>>,
    patterns: BTreeMap<u8, Pattern>,
    began_s: Option<f64>,
    now_s: f64,
}

#[derive(Debug, Default)]
struct Pattern {
    contents: Contents,
    bytes: f64,
    members: BTreeSet<Vec<u8>>,
}

#[derive(Debug, Default)]
struct Key {
    pattern: u8,
    bytes: f64,
    used_s: f64,
    collection: Option<Box<Collection>>,
}

/// A key that is written in parts.
#[derive(Debug, Default)]
struct Collection {
    created_s: f64,
    gained_s: f64,
    ttl_s: Option<f64>,
    length: u64,
    longest: u64,
    peak_bytes: f64,
    /// The memory with which it was filled at once.
    filled_bytes: f64,
    /// The writes after that, those that have made it longer, and the commands that remove single members.
    writes: u32,
    gains: u32,
    removals: u32,
    early_gains: [f64; 4],
    /// Whether commands cut it to a length, and whether they cut a range of scores or ids.
    has_cap: bool,
    has_window: bool,
    was_drained: bool,
    /// Whether it is a stream that is cut by age. Its new ids follow the clock of the execution, so its size there means little.
    has_min_id: bool,
}

impl Follower {
    pub(super) fn add(&mut self, executed: &Executed<'_>, patterns: &dyn Fn(&[u8]) -> u8) {
        let command = executed.command;
        let at_s = command.at_ns as f64 / 1e9;
        self.now_s = at_s - *self.began_s.get_or_insert(at_s);
        self.keys.resize_with(executed.keys.len() as usize, || None);
        for event in executed.events {
            let key = &mut self.keys[event.key as usize];
            if key.is_none() && matches!(event.kind, EventKind::Changed(_)) {
                key.get_or_insert_default().pattern = patterns(executed.keys.name(event.key));
            }
            let is_use = !matches!(
                event.kind,
                EventKind::Lookup {
                    is_access: false,
                    ..
                }
            );
            let Some(key) = key.as_mut().filter(|_| is_use) else {
                continue;
            };
            let (pattern, before) = (self.patterns.entry(key.pattern).or_default(), key.bytes);
            key.used_s = self.now_s;
            match event.kind {
                EventKind::Changed(state) => {
                    key.change(command, state);
                    if matches!(state.type_name, "set" | "zset")
                        && command.command.has(Flag::Elements)
                        && pattern.members.len() < MEMBERS_MAX
                    {
                        pattern.members.extend(command.words.last().cloned());
                    }
                }
                EventKind::Removed | EventKind::Expired => key.remove(),
                EventKind::Access => key
                    .collection
                    .iter_mut()
                    .for_each(|one| one.note(command, self.now_s)),
                EventKind::Lookup { .. } => {}
            }
            pattern.bytes += key.bytes - before;
            pattern.contents.peak_bytes = pattern.contents.peak_bytes.max(pattern.bytes);
        }
    }

    /// Returns the contents by the places of the patterns.
    pub(super) fn finish(self, names: &Keys) -> HashMap<u8, Contents> {
        let (mut listed, mut all) = (self.listed(names), HashMap::new());
        for (place, Pattern { mut contents, .. }) in self.patterns {
            let (mut bytes, mut passing, mut members) = (0.0, 0.0, 0.0_f64);
            for key in self
                .keys
                .iter()
                .flatten()
                .filter(|key| key.pattern == place)
            {
                contents.written += 1.0;
                contents
                    .at_end
                    .extend((key.bytes > 0.0).then_some((self.now_s - key.used_s, key.bytes)));
                bytes += key
                    .collection
                    .as_ref()
                    .map_or(key.bytes, |one| one.peak_bytes);
                let Some(one) = key.collection.as_ref().filter(|one| one.follows_traffic()) else {
                    continue;
                };
                let rising = one.rising(self.now_s);
                if rising.is_none_or(|rising| rising.lasts_s.is_finite()) {
                    passing += one.peak_bytes
                        - if one.has_min_id {
                            0.0
                        } else {
                            one.filled_bytes
                        };
                    members += one.longest.min(one.gains.into()) as f64;
                }
                contents.rising.extend(rising);
            }
            contents.passing_share = passing / bytes.max(1.0);
            let lasting = contents
                .rising
                .iter()
                .filter(|key| key.lasts_s.is_infinite());
            contents.lasting_share = lasting.map(|key| key.bytes).sum::<f64>() / bytes.max(1.0);
            contents.member_bytes = passing / members.max(1.0);
            contents.lists = listed.remove(&place);
            all.insert(place, contents);
        }
        all
    }

    /// For each pattern whose members are mostly the ends of names of keys, the pattern without members that most of these have.
    fn listed(&self, names: &Keys) -> HashMap<u8, u8> {
        let of_pattern = |members: &BTreeSet<Vec<u8>>| {
            let lengths: BTreeSet<usize> = members.iter().map(Vec::len).collect();
            let (mut found, mut counts) = (BTreeSet::new(), BTreeMap::<u8, u32>::new());
            for (key, number) in self.keys.iter().zip(0..) {
                let (Some(key), name) = (key, names.name(number)) else {
                    continue;
                };
                let mut ends = lengths
                    .iter()
                    .filter_map(|length| name.get(name.len().checked_sub(*length)?..));
                if let Some(member) = ends.rfind(|end| members.contains(*end)) {
                    found.insert(member);
                    *counts.entry(key.pattern).or_default() += 1;
                }
            }
            counts.retain(|place, _| self.patterns[place].members.is_empty());
            let (place, _) = counts.into_iter().max_by_key(|(_, count)| *count)?;
            (2 * found.len() > members.len()).then_some(place)
        };
        let sets = self
            .patterns
            .iter()
            .filter(|(_, one)| !one.members.is_empty());
        sets.filter_map(|(place, one)| Some((*place, of_pattern(&one.members)?)))
            .collect()
    }
}

impl Key {
    fn change(&mut self, command: &Replayed<'_>, state: KeyState) {
        let is_new = self.bytes == 0.0 || command.command.has(Flag::WholeValue);
        self.bytes = state.bytes as f64;
        if state.type_name != "string" || command.command.growth(|_| false) == Some(Growth::Appends)
        {
            self.collection.get_or_insert_default();
        }
        let Some(one) = &mut self.collection else {
            return;
        };
        if is_new {
            one.created_s = self.used_s;
        }
        if self.used_s - one.created_s <= FILLING_S {
            one.filled_bytes = one.filled_bytes.max(self.bytes);
        } else if state.length > one.length {
            (one.gains, one.gained_s) = (one.gains.saturating_add(1), self.used_s);
        }
        one.was_drained |= 2 * state.length < one.longest;
        (one.length, one.longest) = (state.length, one.longest.max(state.length));
        one.peak_bytes = one.peak_bytes.max(self.bytes);
        one.ttl_s = state
            .ttl_ms
            .map(|ms| (ms as f64 / 1000.0).max(one.ttl_s.unwrap_or(0.0)));
    }

    fn remove(&mut self) {
        self.bytes = 0.0;
        self.collection
            .iter_mut()
            .for_each(|one| one.was_drained = true);
    }
}

impl Collection {
    /// A removal counts even if it changes nothing here, because it may be meant for members that are older than the log.
    fn note(&mut self, command: &Replayed<'_>, now_s: f64) {
        let known = command.command;
        // At most two other options of XADD stand before its limit.
        let has = |option: &[u8]| {
            command
                .words
                .iter()
                .skip(2)
                .take(3)
                .any(|word| word.eq_ignore_ascii_case(option))
        };
        if matches!(known.name, "ltrim" | "zremrangebyrank") || has(b"maxlen") {
            self.has_cap = true;
        } else if matches!(known.write, Some(Write::Cut(..))) || has(b"minid") {
            self.has_window = true;
            self.has_min_id = has(b"minid");
        } else if matches!(known.write, Some(Write::Pop(..) | Write::Remove(..)))
            || known.has(Flag::Trims)
        {
            self.removals = self.removals.saturating_add(1);
        } else if now_s - self.created_s > FILLING_S
            && (known.has(Flag::Elements) || known.growth(|_| false).is_some())
        {
            if self.writes.is_power_of_two() {
                self.early_gains.rotate_left(1);
                self.early_gains[3] = self.gains.into();
            }
            self.writes = self.writes.saturating_add(1);
        }
    }

    fn follows_traffic(&self) -> bool {
        self.has_min_id || self.gains >= GAINS_MIN && (!self.has_cap || self.was_drained)
    }

    fn rising(&self, log_s: f64) -> Option<Rising> {
        let (span_s, gains, removals) = (
            self.gained_s - self.created_s,
            f64::from(self.gains),
            f64::from(self.removals),
        );
        let is_balanced = gains - removals < 3.0 * (gains + removals).sqrt();
        (2.0 * span_s > log_s && !(self.was_drained || self.has_window || is_balanced)).then(|| {
            Rising {
                bytes: self.peak_bytes - self.filled_bytes,
                // A key that has outlived its TTL gets it anew with its writes.
                lasts_s: self
                    .ttl_s
                    .filter(|ttl_s| *ttl_s >= span_s)
                    .unwrap_or(f64::INFINITY),
                writes: self.writes.into(),
                gains,
                early_gains: self.early_gains,
                counted: f64::from(1_u32 << (self.writes.max(2) - 1).ilog2()),
            }
        })
    }
}
