//! The rules for what is no longer sent: a whole cache, its invalidations, or its trims.
//!
//! All of that also vanishes with its tests, so it fails only if the other traffic shows that they still run.

use std::collections::BTreeMap;

use cachebench_model::usage::{NO_KEY, PatternUsage, Sent, Usage};
use cachebench_support::words::counted;

use super::contents::{FEW, chance};
use super::finding::{Change, Metric, Verdict, upper};
use super::pairs::Pair;
use super::requests::{fall, rise};

pub(super) fn changes(traces: [&Usage; 2], pairs: &[Pair<'_>], pair: &Pair<'_>) -> Vec<Change> {
    if pair.name() == NO_KEY || !pair.before.is_used() {
        return Vec::new();
    }
    // The invalidations of a cache are often left in the code.
    let is_only_invalidated = |one: &PatternUsage| {
        one.sent.invalidations.values().sum::<u64>()
            == one.sent.commands + one.sent.commands_in_scripts
    };
    if !pair.now.is_used() || pair.before.stored.hits > FEW && is_only_invalidated(pair.now) {
        // A timer or a worker may not have started in a short run.
        return gone(traces, pairs, pair)
            .filter(|_| !pair.is_polled())
            .into_iter()
            .collect();
    }
    let found = [
        lost_removals(pair, "invalidated", |sent| &sent.invalidations),
        lost_removals(pair, "trimmed", |sent| &sent.trims),
    ];
    found.into_iter().flatten().collect()
}

/// The trace cannot show the load that moves to the database.
fn gone(traces: [&Usage; 2], pairs: &[Pair<'_>], pair: &Pair<'_>) -> Option<Change> {
    let (hits, name, sent) = (pair.before.stored.hits, pair.name(), &pair.before.sent);
    if hits <= FEW {
        let only_invalidated =
            sent.commands > FEW && sent.invalidations.values().sum::<u64>() == sent.commands;
        return lost_removals(pair, "invalidated", |sent| &sent.invalidations)
            .filter(|_| only_invalidated && still_tested(traces, pairs, pair.index));
    }
    let is_alike = |new: &PatternUsage| {
        new.stored.has_collections == pair.before.stored.has_collections || new.stored.hits == hits
    };
    let mut new = pairs.iter().filter(|one| !one.before.is_used());
    let heir = new
        .find(|one| 2 * one.now.stored.hits > hits && is_alike(one.now))
        .map(Pair::name)
        .unwrap_or_default();
    let (sentence, verdict) = match still_tested(traces, pairs, pair.index) {
        _ if !heir.is_empty() => (
            format!("`{name}` is no longer used, but the new `{heir}` may have taken its place"),
            Verdict::Inconclusive,
        ),
        true => (
            format!("`{name}` is no longer cached, although the keys around it are used as before"),
            Verdict::Failed,
        ),
        false => (
            format!(
                "`{name}` is no longer used: either its tests are gone, or its reads now go to the database"
            ),
            Verdict::Inconclusive,
        ),
    };
    let ratio = hits as f64 / (hits + pair.before.stored.misses) as f64;
    let mut change = Change::new(name, Metric::HitRatio, [ratio, 0.0], sentence)
        .figures(format!("{} in the baseline", counted(hits, "hit")));
    (change.is_of_pattern, change.finding.is_switched_off) = (false, true);
    Some(change.verdict(verdict))
}

/// Whether the patterns that took turns with a vanished one are used as often as before. Without its tests, each would have lost about
/// one use for each turn. Half of them are enough, because a cache can share patterns with others, which then lose uses too.
fn still_tested(traces: [&Usage; 2], pairs: &[Pair<'_>], vanished: usize) -> bool {
    let turns = turns_with(traces[0], vanished);
    let others = pairs.iter().filter(|pair| {
        pair.both(PatternUsage::is_used) == [true; 2] && !pair.is_polled() && pair.name() != NO_KEY
    });
    let mut witnesses = Vec::from_iter(others.filter_map(|pair| {
        let index = traces[0]
            .patterns
            .iter()
            .position(|one| one.name == pair.before.name)?;
        (index != vanished).then_some((
            turns[index],
            fall(pair.both(|one| one.sent.key_uses + one.sent.commands_in_scripts)),
        ))
    }));
    let flushes = (
        turns.last().copied().unwrap_or(0),
        fall(traces.map(|trace| trace.flushes)),
    );
    witnesses.push(flushes);
    let most = witnesses.iter().map(|(turns, _)| *turns).max().unwrap_or(0);
    witnesses.retain(|(turns, _)| *turns > FEW && turns * 2 >= most);
    let is_kept = |(turns, lost): &(u64, u64)| lost * 4 <= *turns;
    let kept = witnesses.iter().filter(|one| is_kept(one)).count();
    // Whole tests in a random order take turns too, but not between the uses of one key.
    let is_inside_tests = most > traces[0].patterns[vanished].sent.keys
        || has_fixed_place(&traces[0].order, vanished as u16);
    is_inside_tests && kept > 0 && kept * 2 >= witnesses.len() && is_kept(&flushes)
}

/// Whether `pattern` comes right after the same other one far more often than chance would have it.
fn has_fixed_place(order: &[u16], pattern: u16) -> bool {
    let mut counts = BTreeMap::<u16, [f64; 2]>::new();
    for pair in order.windows(2).filter(|pair| pair[0] != pattern) {
        let [before_it, all] = counts.entry(pair[0]).or_default();
        (*before_it, *all) = (*before_it + f64::from(pair[1] == pattern), *all + 1.0);
    }
    let [visits, steps] = [0, 1].map(|at| counts.values().map(|count| count[at]).sum::<f64>());
    counts.values().any(|[before_it, all]| {
        let share = all / steps;
        2.0 * before_it >= visits
            && before_it - visits * share > 3.0 * (visits * share * (1.0 - share)).sqrt()
    })
}

/// For each pattern, how often it came after a use of `pattern` and before the next one.
fn turns_with(trace: &Usage, pattern: usize) -> Vec<u64> {
    let (mut visits, mut turns) = (0, vec![(0, 0); trace.patterns.len()]);
    for used in trace.order.iter().map(|used| usize::from(*used)) {
        visits += u64::from(used == pattern);
        if let Some((count, seen)) = turns.get_mut(used) {
            *count += u64::from(std::mem::replace(seen, visits) < visits);
        }
    }
    turns.into_iter().map(|(count, _)| count).collect()
}

/// The commands of one kind count together, so that UNLINK can replace DEL.
fn lost_removals(
    pair: &Pair<'_>,
    verb: &str,
    of: fn(&Sent) -> &BTreeMap<&'static str, u64>,
) -> Option<Change> {
    let (command, _) = of(&pair.before.sent)
        .iter()
        .max_by_key(|(_, calls)| **calls)?;
    let calls = pair.both(|one| of(&one.sent).values().sum::<u64>());
    let (lookups, writes) = (
        pair.both(|one| one.stored.hits + one.stored.misses),
        pair.both(|one| one.stored.written_bytes.count()),
    );
    let is_trim = pair.before.sent.trims.contains_key(command);
    // A test that is gone takes the writes before its trims with it, and the lookups around its invalidations.
    let lost = fall(calls);
    let around = if is_trim || lookups[0] == 0 {
        writes
    } else {
        lookups
    };
    let are_tests_kept = 2 * fall(around) < lost;
    let may_be_kept = are_tests_kept || calls[1] == 0 && lost > FEW && 2 * around[1] > around[0];
    // Fewer commands alone prove nothing: they may have become one multi-key command, or moved into a script that is not traced.
    let has_less_effect = is_trim || fall(pair.both(|one| one.stored.deleted_misses)) > FEW;
    let is_hidden = pair.now.sent.is_used_by_scripts && pair.now.sent.commands_in_scripts == 0;
    let is_partial = calls[1] > 0;
    let is_clear = lost > FEW && around[0] == around[1]
        || lost as f64 >= 1.5 * chance(calls) && lost * 2 >= calls[0];
    if !may_be_kept || is_hidden || is_partial && !(has_less_effect && is_clear) {
        return None;
    }
    let how = if is_partial {
        "less often"
    } else {
        "no longer"
    };
    let sentence = format!("`{}` is {how} {verb} with {}", pair.name(), upper(command));
    // Writing the new value instead keeps a cache right as well.
    let updates = pair.both(|one| {
        one.stored
            .written_bytes
            .count()
            .saturating_sub(one.stored.misses)
    });
    let is_sure = are_tests_kept
        && !is_partial
        && lost > FEW
        && has_less_effect
        && (is_trim || 2 * rise(updates) < lost);
    // Waiting changes how often a worker or a timer cleans up, but does not take all of many removals away.
    let is_repeated_while_waiting = pair
        .before
        .sent
        .by_command
        .get(command)
        .is_some_and(|uses| uses.is_polled);
    if pair.is_polled() && (!is_sure || is_repeated_while_waiting) {
        return None;
    }
    let mut change = Change::of_count(pair.name(), Metric::Commands, (calls, "call"), sentence);
    change.is_of_pattern = false;
    Some(change.verdict(if is_sure {
        Verdict::Failed
    } else {
        Verdict::Inconclusive
    }))
}
