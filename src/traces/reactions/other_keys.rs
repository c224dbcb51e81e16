//! Finds the commands for other keys that depend on what a lookup finds: locks, tag sets, the parts of a page, and keys that a hit
//! names. They follow it on its connection in one state, and hardly ever in the other.

use std::collections::BTreeMap;

use super::State;
use super::join::{AT_ONCE_NS, REACH, WAIT_NS};
use super::shares::{ENOUGH, Share, longest_usual};
use super::uses::{Act, Log, Mark, some};
use cachebench_model::command_table::KeyType;

/// So many lookups of a kind are examined, evenly spread over the log.
const EXAMINED_MAX: usize = 2000;

fn is_refilled(log: &Log, lookup: u32) -> bool {
    log[lookup].refills() && log[lookup].state != State::Fresh
}

fn is_plain_hit(log: &Log, lookup: u32) -> bool {
    !log[lookup].refills() && log[lookup].state != State::Missing
}

/// For each thing that `follows` some of the `lookups`, their share.
fn shares<T: Ord>(lookups: &[u32], follows: impl Fn(u32) -> Vec<T>) -> BTreeMap<T, Share> {
    let examined = lookups.iter().step_by(lookups.len() / EXAMINED_MAX + 1);
    let (all, mut shares) = (examined.len() as u32, BTreeMap::new());
    for lookup in examined {
        let mut things = follows(*lookup);
        things.sort_unstable();
        things.dedup();
        for thing in things {
            shares.entry(thing).or_insert(Share { some: 0, all }).some += 1;
        }
    }
    shares
}

/// The refilled lookups and the plain hits of each kind that has enough of both.
fn contrasts(log: &Log) -> Vec<[Vec<u32>; 2]> {
    let lookups = log.lookups();
    let divided = lookups.iter().map(|all| {
        let (mut refilled, mut hits) = (Vec::new(), Vec::new());
        for &lookup in all {
            refilled.extend(is_refilled(log, lookup).then_some(lookup));
            hits.extend(is_plain_hit(log, lookup).then_some(lookup));
        }
        [refilled, hits]
    });
    divided
        .filter(|both| both.iter().all(|one| one.len() >= ENOUGH as usize))
        .collect()
}

/// Keeps of the `shares` those that are clearly above the `usual` ones.
fn unusual<T: Ord>(
    mut shares: BTreeMap<T, Share>,
    usual: &BTreeMap<T, Share>,
) -> BTreeMap<T, Share> {
    shares.retain(|thing, share| {
        share.some >= ENOUGH
            && share.is_clearly_above(usual.get(thing).copied().unwrap_or_default())
    });
    shares
}

pub(super) fn after_misses(log: &mut Log) {
    reads_before_refills(log);
    writes_beside_refills(log);
    log.link();
}

/// What is read to make a value, between its miss and its refill.
fn reads_before_refills(log: &mut Log) {
    let reads = |log: &Log, lookup: u32, is_within: &dyn Fn(u32) -> bool| -> Vec<u32> {
        let is_own = |one: &u32| {
            is_within(*one) && (log[*one].kind != log[lookup].kind || log[*one].act == Act::Repeat)
        };
        let own = log.after(lookup).take(REACH).take_while(is_own);
        own.filter(|one| log[*one].act == Act::Lookup && !log.is_same_command(lookup, *one))
            .collect()
    };
    let enclosed = |log: &Log, lookup: u32| {
        let refill = log.refill(lookup);
        reads(log, lookup, &|one| Some(one) < refill)
    };
    for [refilled, hits] in contrasts(log) {
        let delays = refilled
            .iter()
            .filter_map(|one| Some(log.delay_ns(*one, log.refill(*one)?)));
        let delay_ns = longest_usual(delays.collect()).unwrap_or(0);
        let kinds = |all: Vec<u32>| all.into_iter().map(|one| log[one].kind).collect();
        let usual = shares(&hits, |hit| {
            kinds(reads(log, hit, &|one| log.delay_ns(hit, one) <= delay_ns))
        });
        let dependent = unusual(shares(&refilled, |one| kinds(enclosed(log, one))), &usual);
        for lookup in refilled.into_iter().filter(|_| !dependent.is_empty()) {
            for read in enclosed(log, lookup) {
                // The part of a part belongs to the inner one.
                if dependent.contains_key(&log[read].kind) && some(log[read].cause) < Some(lookup) {
                    log.attach(read, lookup);
                }
            }
        }
    }
}

/// A kind of write belongs to refills if it is hardly found anywhere but beside them.
fn writes_beside_refills(log: &mut Log) {
    let mut by_kind = vec![(Share::default(), Vec::new()); log.kinds.len()];
    for write in log.places().filter(|one| log[*one].has(Mark::BeginsGroup)) {
        let state = some(log[write].cause).map(|lookup| log[lookup].state);
        if state == Some(State::Missing) {
            continue;
        }
        let cause = |one: u32| {
            let lookup = some(log[one].cause)
                .filter(|lookup| is_refilled(log, *lookup) && *lookup < write)?;
            let is_other = log.kind(lookup).pattern != log.kind(write).pattern
                && Some(log[lookup].state) != state;
            (is_other && !log[one].reads()).then_some(lookup)
        };
        let is_unbroken = |one: &u32| log[*one].act != Act::Lookup;
        let before = log
            .before(write)
            .take(REACH)
            .take_while(|one| is_unbroken(one) && log.delay_ns(*one, write) <= AT_ONCE_NS);
        let after = log
            .after(write)
            .take(REACH)
            .take_while(|one| is_unbroken(one) && log.delay_ns(write, *one) <= WAIT_NS);
        let lookup = before.chain(after).find_map(cause);
        let (share, pairs) = &mut by_kind[log[write].kind as usize];
        share.add(lookup.is_some());
        pairs.extend(lookup.map(|lookup| (write, lookup)));
    }
    for (share, pairs) in by_kind {
        if share.some >= ENOUGH && share.is_nearly_all() {
            pairs
                .into_iter()
                .for_each(|(write, lookup)| log.attach(write, lookup));
        }
    }
}

/// The keys that a collection lists are read after it, one for each member. Where these reads are absent, so was the collection.
pub(super) fn after_lists(log: &mut Log) {
    let reads = |log: &Log, lookup: u32| -> Vec<u32> {
        let members = usize::from(log[lookup].members);
        let near = log.after(lookup).take(REACH + members).take_while(|one| {
            log.before(*one)
                .take(1)
                .all(|before| log.delay_ns(before, *one) <= AT_ONCE_NS)
        });
        let mut reads = near.filter(|one| log[*one].act == Act::Lookup).peekable();
        let kind = reads
            .peek()
            .map(|one| log[*one].kind)
            .filter(|kind| *kind != log[lookup].kind);
        reads
            .take_while(|one| Some(log[*one].kind) == kind)
            .collect()
    };
    for (kind, lookups) in log.lookups().iter().enumerate() {
        if matches!(
            log.kinds[kind].value_type(),
            Some(KeyType::String | KeyType::Hash)
        ) {
            continue;
        }
        // A collection that is refilled has its members after a miss too.
        if Share::of(
            lookups
                .iter()
                .filter(|one| log[**one].state == State::Missing)
                .map(|one| log[*one].refills()),
        )
        .is_most()
        {
            continue;
        }
        let runs: Vec<_> = lookups
            .iter()
            .copied()
            .filter(|one| log[*one].members > 0)
            .map(|one| (one, reads(log, one)))
            .collect();
        // For each kind, the share of its reads after a list that are in a run with the length of its list.
        let mut listed = BTreeMap::<u32, Share>::new();
        for (lookup, run) in runs.iter().filter(|(_, run)| run.len() > 1) {
            let fits = run.len() == usize::from(log[*lookup].members);
            run.iter()
                .for_each(|one| listed.entry(log[*one].kind).or_default().add(fits));
        }
        listed.retain(|_, share| share.some >= ENOUGH / 2 && share.is_most());
        for (lookup, run) in runs.into_iter().filter(|_| !listed.is_empty()) {
            let is_read = run
                .first()
                .is_some_and(|one| listed.contains_key(&log[*one].kind));
            log[lookup].replied.get_or_insert(is_read);
            log.revision += 1;
            run.into_iter()
                .filter(|_| is_read)
                .for_each(|one| log.attach(one, lookup));
        }
    }
    log.link();
}

/// What is read at once after a hit, and not after a refill.
pub(super) fn after_hits(log: &mut Log) {
    let next_read = |log: &Log, lookup: u32| {
        let is_free =
            |one: &u32| log[*one].act == Act::Lookup && some(log[*one].cause) < Some(lookup);
        let next = log
            .after(lookup)
            .take(REACH)
            .filter(|one| !log.is_same_command(lookup, *one))
            .find(is_free)?;
        let is_same_key = log[next].key == log[lookup].key;
        (is_same_key || log[next].kind != log[lookup].kind)
            .then_some((next, (log[next].kind, is_same_key)))
    };
    let at_once = |log: &Log, hit: u32| {
        next_read(log, hit).filter(|(next, _)| log.delay_ns(hit, *next) <= AT_ONCE_NS)
    };
    for [refilled, hits] in contrasts(log) {
        let usual = shares(&refilled, |one| {
            Vec::from_iter(next_read(log, one).map(|(_, what)| what))
        });
        let mut dependent = unusual(
            shares(&hits, |one| {
                Vec::from_iter(at_once(log, one).map(|(_, what)| what))
            }),
            &usual,
        );
        // If each hit is read again by the same command, half of the hits are those second reads.
        dependent.retain(|_, share| 3 * share.some > share.all);
        if dependent.is_empty() {
            continue;
        }
        for hit in hits {
            let Some((next, what)) = at_once(log, hit)
                .filter(|(_, what)| log[hit].act == Act::Lookup && dependent.contains_key(what))
            else {
                continue;
            };
            match what {
                (_, true) => log.repeat(hit, next),
                (_, false) => {
                    let same_command = log
                        .after(next)
                        .take_while(|one| log.is_same_command(next, *one));
                    Vec::from_iter(same_command.chain([next]))
                        .into_iter()
                        .for_each(|one| log.attach(one, hit));
                }
            }
        }
        log.link();
    }
}
