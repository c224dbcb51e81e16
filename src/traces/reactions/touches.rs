//! Divides a log into [`Touch`]es, and says which of them ask the database.

use foldhash::HashMap;

use super::join::{AT_ONCE_NS, REACH, WAIT_NS};
use super::shares::{ENOUGH, Share};
use super::uses::{Act, Log, Mark, Use, some};
use super::{Reactions, Sample, Shape, State, second_reads};
use cachebench_model::command_table::{Flag, Write};
use cachebench_model::plan::Effect;
use cachebench_model::reactions::{Found, Touch};

/// Keys that are written after more than this share of their fresh hits are the application's own state, as sessions are. Rarer
/// writes renew a cached value.
const OWN_STATE: f64 = 0.2;

/// What the use of a key is for a plan.
#[derive(Debug, Clone, Copy)]
pub struct Role<'a> {
    pub key: &'a [u8],
    /// The touch that it begins.
    pub touch: Option<Touch>,
    /// Whether it is a deletion after which the key has to be refilled.
    pub invalidates: bool,
    /// For a lookup, whether it finds its key on the recorded server, and on one that has only the keys of the log.
    pub is_hit: bool,
    pub is_stored: bool,
    /// The other key on whose lookup it depends.
    pub cause: Option<&'a [u8]>,
}

/// What the lookups of one kind have in common.
#[derive(Debug, Clone, Copy)]
struct Habit {
    /// Whether the application mostly fetches what it has missed.
    refills: bool,
    is_own_state: bool,
    /// Whether a refill is a sure sign of a miss.
    shows_misses: bool,
    /// Whether a second read, as under a lock, is one too.
    repeats_misses: bool,
    /// Whether its keys are nearly always gone where the log can tell.
    finds_nothing: bool,
    stale_ms: Option<u32>,
}

pub struct Touches<'a> {
    log: &'a Log,
    habits: Vec<Habit>,
    /// For each pattern, whether its keys are deleted by their writer as soon as its work is done.
    are_locks: Vec<bool>,
    /// For each pattern, whether its keys are only read after a hit of another key.
    are_dependent: Vec<bool>,
    /// See [`second_reads::pairs`].
    pairs: HashMap<u32, u32>,
    /// See [`Sample::outcomes`]; empty without a sample.
    sampled: Vec<Option<bool>>,
}

impl Reactions {
    pub fn touches(&self) -> Touches<'_> {
        let log = &self.log;
        let mut locks = vec![Share::default(); log.patterns.len()];
        let mut dependent = locks.clone();
        let mut has_deletions = vec![false; log.patterns.len()];
        for kind in &log.kinds {
            has_deletions[kind.pattern] |= kind.command.effect == Some(Effect::Delete);
        }
        for place in log.places() {
            let (one, pattern) = (&log[place], log.kind(place).pattern);
            if one.act == Act::Store && !one.has(Mark::Stored) {
                locks[pattern].add(has_deletions[pattern] && is_released(log, place));
            } else if one.act == Act::Lookup {
                dependent[pattern]
                    .add(some(one.cause).is_some_and(|cause| log[cause].state != State::Missing));
            }
        }
        let (lookups, pairs) = (log.lookups(), second_reads::pairs(log));
        let dependent = dependent.into_iter().zip(are_refilled_unread(log));
        Touches {
            log,
            habits: lookups
                .iter()
                .enumerate()
                .map(|(kind, own)| self.habit(kind, own, &pairs))
                .collect(),
            are_locks: locks.into_iter().map(Share::is_nearly_all).collect(),
            are_dependent: dependent
                .map(|(share, is_unread)| share.is_most() || is_unread)
                .collect(),
            pairs,
            sampled: Vec::new(),
        }
    }

    fn habit(&self, kind: usize, lookups: &[u32], pairs: &HashMap<u32, u32>) -> Habit {
        let (log, table) = (&self.log, &self.tables[kind]);
        let fresh = table.seen[State::Fresh as usize].iter().flatten();
        let is_written = |one: &u32| of_own_key(log, *one).any(|part| log[part].act == Act::Store);
        let is_own_state =
            !log.kinds[kind].is_by_field && Share::of(fresh.map(is_written)).value() > OWN_STATE;
        let known = lookups
            .iter()
            .map(|one| &log[*one])
            .filter(|one| one.has(Mark::Known));
        let missed = Share::of(known.map(|one| one.is_sure_miss()));
        let repeated = |is_in: fn(&Use) -> bool| {
            let own = lookups.iter().filter(|one| is_in(&log[**one]));
            Share::of(own.map(|one| {
                pairs.contains_key(one)
                    || of_own_key(log, *one).any(|part| log[part].act == Act::Repeat)
            }))
        };
        let refills = table.has_misses && table.refills;
        let stale_ms = self.inferred.stale_ms[kind];
        Habit {
            refills,
            is_own_state,
            shows_misses: refills && !is_own_state && stale_ms.is_none(),

            repeats_misses: repeated(Use::refills).is_nearly_all()
                && !repeated(|one| one.has(Mark::Stored) && !one.refills()).is_most(),
            finds_nothing: missed.some >= ENOUGH && missed.is_nearly_all(),
            stale_ms: stale_ms.filter(|_| table.share(State::Stale, Shape::Refill).is_most()),
        }
    }
}

/// For each pattern, whether its lookups are never refilled, while it is written just as often as another one is refilled.
fn are_refilled_unread(log: &Log) -> Vec<bool> {
    let mut counts = vec![(Share::default(), 0_u32); log.patterns.len()];
    for place in log.places() {
        let (one, (refills, stores)) = (&log[place], &mut counts[log.kind(place).pattern]);
        match one.act {
            Act::Lookup => refills.add(one.refills()),
            act => *stores += u32::from(act == Act::Store && one.has(Mark::BeginsGroup)),
        }
    }
    // Two counts that have nothing to do with each other differ by about their root.
    let are_equal = |one: u32, other: u32| {
        u64::from(one.abs_diff(other)).pow(2).max(1) < u64::from(one / ENOUGH)
    };
    let is_unread = |(own, stores): &(Share, u32)| {
        own.all >= ENOUGH
            && 2 * own.some < *stores
            && counts
                .iter()
                .any(|(other, _)| are_equal(*stores, other.some))
    };
    counts.iter().map(is_unread).collect()
}

fn is_released(log: &Log, write: u32) -> bool {
    let soon = log
        .after(write)
        .take(REACH)
        .take_while(|one| log.delay_ns(write, *one) <= WAIT_NS);
    let mut deletions = soon.filter(|one| log[*one].key == log[write].key);
    deletions.any(|one| is_deletion(log, one))
}

/// A DEL that is followed by new elements only begins a write.
fn is_deletion(log: &Log, place: u32) -> bool {
    log[place].act == Act::Delete && log.group(place).all(|one| log[one].act != Act::Store)
}

/// The part of the reaction to a lookup that uses the same key.
fn of_own_key(log: &Log, lookup: u32) -> impl Iterator<Item = u32> {
    log.reaction(lookup)
        .filter(move |one| log[*one].key == log[lookup].key)
}

/// Whether a lookup reads what its connection has just written without missing it, as ZCARD does after ZADD.
fn reads_back(log: &Log, lookup: u32) -> bool {
    log[lookup].act == Act::Lookup
        && log.before(lookup).next().is_some_and(|write| {
            log[write].key == log[lookup].key
                && matches!(log[write].act, Act::Store | Act::Change)
                && some(log[write].cause).is_none_or(|cause| log[cause].key != log[write].key)
                && log.delay_ns(write, lookup) <= AT_ONCE_NS
        })
}

impl<'a> Touches<'a> {
    pub fn with_sample(mut self, sample: Option<&Sample<'_>>) -> Self {
        if let Some(sample) = sample {
            self.sampled = sample.outcomes(self.log, &self);
        }
        self
    }

    /// The number of commands that were examined, if the log has more.
    pub fn end(&self) -> Option<u64> {
        self.log.is_cut.then_some(self.log.commands)
    }

    /// The roles of the keys of the command with this number, in their order.
    pub fn of(&self, command: u64) -> impl Iterator<Item = Role<'a>> {
        let log = self.log;
        log.of_command(command).map(move |place| {
            let one = &log[place];
            let cause = some(one.cause).map(|cause| log[cause].key);
            let sampled = self.sampled.get(place as usize).copied().flatten();
            Role {
                key: log.keys.name(one.key),
                touch: match sampled {
                    Some(is_hit) => (!is_hit).then_some(Touch {
                        found: Found::Absent,
                        misses: 1,
                        ..Touch::default()
                    }),
                    None => self.touch(place),
                },
                invalidates: is_deletion(log, place) && !self.are_locks[log.kind(place).pattern],
                is_hit: sampled.unwrap_or_else(|| !self.is_miss(place)),
                is_stored: one.has(Mark::Stored),
                cause: cause
                    .filter(|cause| *cause != one.key)
                    .map(|cause| log.keys.name(cause)),
            }
        })
    }

    /// The touch that a use begins.
    pub(super) fn touch(&self, place: u32) -> Option<Touch> {
        let (log, one) = (self.log, &self.log[place]);
        if one.act == Act::Lookup {
            return (!reads_back(log, place) && self.main_read(place) == place)
                .then(|| self.lookup(place));
        }
        let answers = some(one.cause).is_some_and(|cause| log[cause].key == one.key);
        (one.has(Mark::BeginsGroup) && !answers && !is_deletion(log, place))
            .then(|| self.write(place))
    }

    /// The lookup that stands for the touch to which a read belongs.
    fn main_read(&self, read: u32) -> u32 {
        let log = self.log;
        let lookup = some(log[read].cause)
            .filter(|_| log[read].act == Act::Repeat)
            .unwrap_or(read);
        let other = self.pairs.get(&lookup).copied().unwrap_or(lookup);
        std::cmp::min_by_key(lookup, other, |one| (!log[*one].refills(), *one))
    }

    /// The state of the whole key, by which a server counts its hits.
    fn state(&self, lookup: u32) -> State {
        let one = &self.log[lookup];
        if one.has(Mark::MissesField) {
            State::Fresh
        } else if self.habits[one.kind as usize].repeats_misses
            && one.is_likely_miss()
            && self.pairs.contains_key(&lookup)
        {
            State::Missing
        } else {
            one.state
        }
    }

    pub(super) fn is_miss(&self, read: u32) -> bool {
        let main = self.main_read(read);
        self.state(main) == State::Missing
            && self.log.refill(main).is_none_or(|refill| read < refill)
    }

    /// What the `uses` of one key do together.
    fn sum(&self, uses: impl Iterator<Item = u32>) -> Touch {
        let mut touch = Touch::default();
        for place in uses {
            let (one, kind) = (&self.log[place], self.log.kind(place));
            let lasts = !self.are_locks[kind.pattern];
            let stores = lasts && one.act == Act::Store;
            touch.stores |= stores;
            touch.updates |= stores && !kind.command.has(Flag::IfAbsent);
            touch.sets_ttl |= lasts && one.has(Mark::SetsTtl);
            touch.lookups = touch.lookups.saturating_add(one.reads().into());
            touch.misses = touch
                .misses
                .saturating_add((one.reads() && self.is_miss(place)).into());
        }
        touch
    }

    fn write(&self, first: u32) -> Touch {
        let log = self.log;
        let next = log
            .group(first)
            .last()
            .and_then(|last| log.after(last).next());
        let read = next.filter(|next| reads_back(log, *next));
        let rest = read.into_iter().flat_map(|read| of_own_key(log, read));
        // The miss of another key has shown that this one is gone too.
        let is_refill = (some(log[first].cause).is_some() || !log[first].has(Mark::Stored))
            && self.are_dependent[log.kind(first).pattern];
        Touch {
            found: if is_refill {
                Found::Missing
            } else {
                Found::Unread
            },
            ..self.sum(log.group(first).chain(rest))
        }
    }

    fn lookup(&self, place: u32) -> Touch {
        let log = self.log;
        let (one, habit) = (&log[place], self.habits[log[place].kind as usize]);
        let reads = self.pairs.get(&place).copied().into_iter().chain([place]);
        let touch = self.sum(reads.flat_map(|read| of_own_key(log, read).chain([read])));
        let found = match (self.state(place), habit.stale_ms) {
            _ if one.has(Mark::Assumed)
                && !one.has(Mark::MissesField)
                && !touch.stores
                && !habit.finds_nothing =>
            {
                Found::Unknown
            }
            (State::Missing, _)
                if one.has(Mark::Overlaps) || !one.has(Mark::Stored) && !touch.stores =>
            {
                Found::Absent
            }
            (State::Missing, _) => Found::Missing,
            (State::Stale, Some(after_ms)) => Found::Stale { after_ms },
            _ => Found::Fresh,
        };
        // A counter needs no value from anywhere.
        let fetches = log.refill(place).is_some_and(|refill| {
            !matches!(
                log.kind(refill).command.write,
                Some(Write::Increment | Write::Decrement)
            )
        });
        let further = log
            .reaction(place)
            .filter(|next| log[*next].act == Act::Lookup);
        Touch {
            found,
            is_shown: (one.replied.is_some() || habit.shows_misses) && !log.kind(place).is_by_field,
            further: u8::try_from(further.count()).unwrap_or(u8::MAX),
            is_query: match found {
                // An application that refills its misses has also asked for the ids that its database lacks.
                Found::Absent if !one.has(Mark::Overlaps) => habit.refills,
                Found::Fresh => fetches && !habit.is_own_state,
                _ => fetches,
            },
            ..touch
        }
    }
}
