//! Gives each lookup the commands for its own key that answer it.

use std::iter::successors;

use foldhash::{HashMap, HashSet};

use super::State;
use super::shares::{ENOUGH, Share, longest_usual};
use super::uses::{Act, Log, Mark, NONE, some};
use cachebench_model::command_table::Flag;

/// Commands for which an application waits for nothing else follow each other within this time.
pub(super) const AT_ONCE_NS: u64 = 100_000_000;
/// A server executes the reads of a pipeline within this time. A key hardly ever vanishes between two lookups that are so close.
const PIPELINE_NS: u64 = 1_000_000;
/// A write answers a lookup within this time.
pub const WAIT_NS: u64 = 5_000_000_000;
/// The time for a connection that has missed the key, and has read no other key of its pattern since.
const LONG_WAIT_NS: u64 = 60_000_000_000;
/// No search goes over more uses, so that the time for learning grows only with the length of the log.
pub(super) const REACH: usize = 128;

pub(super) fn own_keys(log: &mut Log) {
    group_writes(log);
    mark_whole_groups(log);
    let mut readers = HashSet::default();
    for lookup in log.places().filter(|one| log[*one].reads()) {
        readers.insert(reader(log, lookup));
    }
    let mut is_answered = vec![false; log.uses.len()];
    let (own, others): (Vec<u32>, Vec<u32>) = (log.places())
        .filter(|one| {
            log[*one].has(Mark::BeginsGroup)
                && log.group(*one).any(|write| log[write].act != Act::Delete)
        })
        .partition(|one| readers.contains(&reader(log, *one)));
    answer(log, &own, &mut is_answered);
    // A connection that only writes belongs to a job, unless the application has such connections for its refills.
    answer(log, &others, &mut is_answered);
    let mut joined = vec![Share::default(); log.kinds.len()];
    for one in &others {
        joined[log[*one].kind as usize].add(log[*one].cause != NONE);
    }
    for one in others {
        if !joined[log[one].kind as usize].is_nearly_all() {
            log.attach(one, NONE);
        }
    }
    release_bulk_writes(log);
    log.link();
    find_kinds_by_field(log);
    let revision = log.revision;
    join_repeats(log);
    // A third read repeats the first only once the second is known to.
    if log.revision != revision {
        join_repeats(log);
    }
}

/// An MSET that mostly writes keys which nobody has asked for is no refill for the others.
fn release_bulk_writes(log: &mut Log) {
    let (mut first, mut freed) = (0, Vec::new());
    for command in log.uses.chunk_by(|_, next| !next.has(Mark::BeginsCommand)) {
        let joined = Share::of(command.iter().map(|one| one.cause != NONE));
        if joined.some > 0 && !joined.is_most() {
            freed.extend(first..first + joined.all);
        }
        first += joined.all;
    }
    freed.into_iter().for_each(|one| log.attach(one, NONE));
}

fn reader(log: &Log, place: u32) -> (u32, usize) {
    (log.connection(place), log.kind(place).pattern)
}

/// A group of writes that the next write of its key may continue.
#[derive(Clone, Copy)]
struct OpenGroup {
    began_ns: u64,
    connection: u32,
    last: u32,
    /// Whether one of the writes can create the key.
    stores: bool,
}

/// Links the writes that change a key in one go, as DEL, RPUSH and EXPIRE do.
fn group_writes(log: &mut Log) {
    let mut open: Vec<Vec<OpenGroup>> = log.for_keys(Vec::new());
    for place in log.places() {
        let groups = &mut open[log[place].key as usize];
        if groups.is_empty() && log[place].reads() {
            continue;
        }
        let (one, command) = (log[place], log.kind(place).command);
        groups.retain(|group| one.at_ns.saturating_sub(group.began_ns) <= AT_ONCE_NS);
        let own = groups
            .iter()
            .position(|group| group.connection == log.connection(place));
        // A pool can send the EXPIRE on another connection.
        let sets_ttl = one.act == Act::Change && command.in_ms.is_some();
        let other = || {
            groups.iter().rposition(|group| {
                sets_ttl && log[group.last].act == Act::Store && !read_last(log, place)
            })
        };
        let group = own.or_else(other).map(|group| groups.remove(group));
        if one.reads() {
            continue;
        }
        let goes_on =
            |stores: bool| one.act != Act::Delete && !(stores && command.has(Flag::WholeValue));
        let group = group.filter(|group| goes_on(group.stores));
        match group {
            Some(group) => log[group.last].group = place,
            None => log[place].set(Mark::BeginsGroup, true),
        }
        groups.truncate(REACH);
        // Most keys never have a second open group.
        groups.reserve_exact(groups.is_empty().into());
        groups.push(OpenGroup {
            began_ns: group.map_or(one.at_ns, |group| group.began_ns),
            connection: group.map_or(log.connection(place), |group| group.connection),
            last: place,
            stores: one.act == Act::Store || group.is_some_and(|group| group.stores),
        });
    }
}

/// Whether the connection has read the key just before it writes it.
fn read_last(log: &Log, write: u32) -> bool {
    log.before(write)
        .next()
        .is_some_and(|one| log[one].key == log[write].key)
}

/// A collection counts as written anew by a group that creates it, or that has at least half the bytes of its largest group.
fn mark_whole_groups(log: &mut Log) {
    let stores = |log: &Log, first| {
        let stores = log.group(first).filter(|one| log[*one].act == Act::Store);
        stores.fold((0, false), |(bytes, replaces), one| {
            let is_new = !log[one].has(Mark::Stored) || log.kind(one).command.has(Flag::WholeValue);
            (bytes + u64::from(log[one].size), replaces || is_new)
        })
    };
    let (mut largest, mut latest) = (log.for_keys(1), log.for_keys(NONE));
    for place in log.places().filter(|one| log[*one].has(Mark::BeginsGroup)) {
        let largest = &mut largest[log[place].key as usize];
        *largest = stores(log, place).0.max(*largest);
    }
    for place in log.places() {
        let key = log[place].key as usize;
        if log[place].reads() {
            log[place].group = latest[key];
        } else if log[place].has(Mark::BeginsGroup)
            && let (bytes, replaces) = stores(log, place)
            && (replaces || 2 * bytes >= largest[key])
        {
            log[place].set(Mark::Whole, true);
            latest[key] = place;
        }
    }
}

/// The latest uses of a key. Their times are copied, because the uses themselves lie anywhere in memory.
#[derive(Clone, Copy)]
struct Latest {
    lookup: u32,
    group: u32,
    /// Until then, a write can answer one of its lookups, and one that has likely missed.
    awaited_until_ns: u64,
    missed_until_ns: u64,
}

/// Gives each of the `groups` the lookup that it most likely answers, if there is one.
fn answer(log: &mut Log, groups: &[u32], is_answered: &mut [bool]) {
    let mut of_key = log.for_keys(Latest {
        lookup: NONE,
        group: 0,
        awaited_until_ns: 0,
        missed_until_ns: 0,
    });
    let mut of_reader = HashMap::default();
    // For each lookup, the previous one of its key.
    let mut previous = Vec::with_capacity(groups.last().map_or(0, |last| *last as usize));
    for &write in groups {
        for place in previous.len() as u32..write {
            let latest = &mut of_key[log[place].key as usize];
            previous.push(latest.lookup);
            if log[place].reads() {
                (latest.lookup, latest.awaited_until_ns) =
                    (place, log[place].at_ns.saturating_add(WAIT_NS));
                if log[place].is_likely_miss() {
                    latest.missed_until_ns = latest.awaited_until_ns;
                }
                of_reader.insert(reader(log, place), place);
            }
        }
        let key = log[write].key;
        let latest = of_key[key as usize];
        of_key[key as usize].group = write;
        let is_open = |one: &u32| !is_answered[*one as usize];
        let awaited = of_reader.get(&reader(log, write)).copied().filter(|one| {
            let wait_ns = if log[*one].is_likely_miss() {
                LONG_WAIT_NS
            } else {
                WAIT_NS
            };
            log[*one].key == key && is_open(one) && log.delay_ns(*one, write) <= wait_ns
        });
        let newest = some(latest.lookup).filter(|_| log[write].at_ns <= latest.awaited_until_ns);
        let recent = successors(newest, |one| some(previous[*one as usize]))
            .take(REACH)
            .take_while(|one| log.delay_ns(*one, write) <= WAIT_NS);
        if let Some(lookup) =
            awaited.or_else(|| most_likely(log, write, latest, recent.filter(is_open)))
        {
            let earlier = successors(Some(lookup), |one| some(previous[*one as usize]));
            let lookup = sent_together(log, lookup, earlier)
                .filter(is_open)
                .last()
                .unwrap_or(lookup);
            is_answered[lookup as usize] = true;
            log.attach(write, lookup);
        }
    }
}

/// The `earlier` lookups of a key that were sent with `lookup`, in one command or one pipeline. They have missed the key too, so the first
/// gets the refill and the others overlap it. Otherwise they would look like hits on a key from before the log.
fn sent_together(
    log: &Log,
    lookup: u32,
    earlier: impl Iterator<Item = u32>,
) -> impl Iterator<Item = u32> {
    let is_near = move |one: u32| {
        log[lookup].is_likely_miss()
            && log[one].is_likely_miss()
            && log.delay_ns(one, lookup) <= PIPELINE_NS
    };
    let is_in_pipeline = move |one: u32| {
        let mut reads = log
            .before(lookup)
            .take(REACH)
            .take_while(|read| log[*read].reads());
        reads.any(|read| read == one)
    };
    earlier
        .take(REACH)
        .take_while(move |one| log.is_same_command(*one, lookup) || is_near(*one))
        .filter(move |one| log.is_same_command(*one, lookup) || is_in_pipeline(*one))
}

/// Chooses the lookup that a `write` answers among the `open` ones of its key, of which the newest comes first.
fn most_likely(
    log: &Log,
    write: u32,
    latest: Latest,
    open: impl Iterator<Item = u32>,
) -> Option<u32> {
    // A lookup that an earlier write has served long ago waits for no other.
    let may_wait = |lookup: &u32| {
        *lookup >= latest.group
            || log.delay_ns(latest.group, write) / 4
                <= log.delay_ns(*lookup, latest.group).max(AT_ONCE_NS)
    };
    let (has_misses, mut best) = (log[write].at_ns <= latest.missed_until_ns, None);
    for lookup in open.filter(may_wait) {
        let (is_miss, is_own) = (
            log[lookup].is_likely_miss(),
            log.connection(lookup) == log.connection(write),
        );
        let is_near = is_miss || log.delay_ns(lookup, write) <= AT_ONCE_NS;
        // Of several misses, the first has asked the database first.
        let rank = if log[lookup].is_sure_miss() {
            !lookup
        } else {
            lookup
        };
        best = best.max(Some((is_miss, is_own && is_near, rank, lookup)));
        // No older hit can be more likely.
        if !has_misses && (is_own || !is_near) {
            break;
        }
    }
    best.map(|(.., lookup)| lookup)
}

fn find_kinds_by_field(log: &mut Log) {
    for (kind, lookups) in log.lookups().iter().enumerate() {
        if !log.kinds[kind].names_fields() {
            continue;
        }
        let stores = |lacks_field: bool| {
            let found = lookups.iter().filter(|one| {
                let one = &log[**one];
                one.has(Mark::Stored)
                    && one.has(Mark::LacksField) == lacks_field
                    && one.replied != Some(lacks_field)
            });
            Share::of(found.map(|one| log.reaction(*one).any(|write| log[write].act == Act::Store)))
        };
        let is_by_field = stores(false).all > 0 && stores(true).is_clearly_above(stores(false));
        if is_by_field {
            log.refill_by_field(kind);
        }
        for &place in lookups {
            let one = &mut log[place];
            match (one.has(Mark::LacksField), is_by_field) {
                (true, true) => {
                    one.set(Mark::MissesField, true);
                    one.set(Mark::Stored, false);
                    one.set(Mark::Known, false);
                }
                (true, false) => one.replied = one.replied.filter(|is_hit| *is_hit),
                (false, _) => {}
            }
            one.set(Mark::LacksField, false);
        }
    }
    log.link();
}

/// An application may read a key again around its refill, as after taking a lock or to see whose write has won. Then only the first
/// read is a lookup.
fn join_repeats(log: &mut Log) {
    let first_read = |log: &Log, again: u32| {
        let mut before = log.before(again).take(REACH);
        let first = before
            .find(|one| log.kind(*one).pattern == log.kind(again).pattern && log[*one].reads())?;
        let is_alike = log[first].key == log[again].key
            && log[first].is_likely_miss() == log[again].is_likely_miss();
        let is_open = log[first].act == Act::Lookup && log.reaction(first).next().is_none();
        let is_earlier =
            !log.is_same_command(first, again) && log.delay_ns(first, again) <= WAIT_NS;
        (is_alike && is_open && is_earlier).then_some(first)
    };
    let next_read = |log: &Log, first: u32| {
        let mut after = log.after(first).take(REACH);
        let again = after.find(|one| {
            log.kind(*one).pattern == log.kind(first).pattern && log[*one].act == Act::Lookup
        })?;
        let is_near = log.delay_ns(log.refill(first).unwrap_or(first), again) <= AT_ONCE_NS
            && !log.is_same_command(first, again);
        (is_near && log[first].key == log[again].key && log.reaction(again).next().is_none())
            .then_some(again)
    };
    for lookups in log.lookups().iter() {
        let (refilled, others): (Vec<u32>, Vec<u32>) =
            lookups.iter().copied().partition(|one| log[*one].refills());
        let read_again =
            |all: &[u32]| Share::of(all.iter().map(|one| next_read(log, *one).is_some()));
        // A key that every request reads is read again after hits too.
        let reads_again = read_again(&refilled).some >= ENOUGH && !read_again(&others).is_most();
        let pair = |one: u32| {
            let again = next_read(log, one)
                .filter(|_| reads_again)
                .map(|again| (one, again));
            again.or_else(|| Some((first_read(log, one)?, one)))
        };
        let pairs: Vec<_> = refilled.into_iter().map(pair).collect();
        if Share::of(pairs.iter().map(Option::is_some)).is_most() {
            for (first, again) in pairs.into_iter().flatten() {
                if log[first].act == Act::Lookup && log[again].act == Act::Lookup {
                    log.repeat(first, again);
                }
            }
        }
    }
    log.link();
}

/// Frees the writes that only happen to follow a hit: those that come much later than the refills after misses do, or unlike them on
/// another connection.
pub(super) fn release_coincidences(log: &mut Log) {
    for lookups in log.lookups().iter() {
        let refilled = lookups
            .iter()
            .copied()
            .filter_map(|one| Some((one, log.refill(one)?)));
        let (sure, others): (Vec<_>, Vec<_>) = refilled
            .filter(|(one, _)| log[*one].state != State::Stale)
            .partition(|(one, _)| log[*one].is_likely_miss() && log[*one].state == State::Missing);
        let mut delays_ns =
            Vec::from_iter(sure.iter().map(|(one, write)| log.delay_ns(*one, *write)));
        delays_ns.sort_unstable();
        // Some first lookups only seem to miss, because such a write follows them.
        let most_ns = delays_ns
            .get(delays_ns.len() / 2)
            .map(|median| median * u64::from(ENOUGH));
        let Some(delay_ns) = longest_usual(delays_ns).min(most_ns) else {
            continue;
        };
        let is_own =
            |log: &Log, (one, write): (u32, u32)| log.connection(one) == log.connection(write);
        let keeps_connection = sure.iter().all(|pair| is_own(log, *pair));
        for (one, write) in others {
            if log.delay_ns(one, write) > 2 * delay_ns
                || keeps_connection && !is_own(log, (one, write))
            {
                log.attach(write, NONE);
            }
        }
    }
    log.link();
}
