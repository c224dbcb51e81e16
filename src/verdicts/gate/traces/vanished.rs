//! The rules for what is no longer sent: a whole cache, or one of the effects that commands had on its keys.
//!
//! All of that also vanishes with its tests, so it fails only if the other traffic shows that they still run.

use std::collections::BTreeMap;

use cachebench_model::command_table::{Command, Flag};
use cachebench_model::usage::{Effect, NO_KEY, PatternUsage, Usage};
use cachebench_support::words::counted;

use super::contents::{FEW, chance};
use super::finding::{Change, Metric, Verdict, upper};
use super::pairs::Pair;
use super::requests::{fall, rise, uses};

/// Each effect with the words for a pattern that has it.
const EFFECTS: [(Effect, &str); 7] = [
    (Effect::Invalidation, "invalidated"),
    (Effect::Removal, "invalidated"),
    (Effect::Trim, "trimmed"),
    (Effect::Renewal, "given a new TTL"),
    (Effect::FieldTtl, "given TTLs for its fields"),
    (Effect::Bump, "updated"),
    (Effect::Write, "written"),
];

/// Each of these effects can take the place of another, as ZPOPMIN can take that of ZREMRANGEBYRANK.
const REMOVING: [Effect; 4] = [
    Effect::Invalidation,
    Effect::Removal,
    Effect::Pop,
    Effect::Trim,
];

/// `known` are the changes of the pattern's contents, which may already tell what a lost write leads to.
pub(super) fn changes(
    traces: [&Usage; 2],
    pairs: &[Pair<'_>],
    pair: &Pair<'_>,
    known: &[Change],
) -> Option<Change> {
    if pair.name() == NO_KEY || !pair.before.is_used() {
        return None;
    }
    // The invalidations of a cache are often left in the code.
    if !pair.now.is_used()
        || pair.before.stored.hits > FEW && has_only(pair.now, Effect::Invalidation)
    {
        // A timer or a worker may not have started in a short run.
        if pair.is_polled() {
            return None;
        }
        return gone(traces, pairs, pair);
    }
    let has_more_misses = known.iter().any(|change| {
        change.finding.metric == Metric::Misses && change.rank() == (false, false, Verdict::Failed)
    });
    let effects = EFFECTS
        .into_iter()
        .filter(|(effect, _)| !has_more_misses || REMOVING.contains(effect));
    effects
        .filter_map(|effect| lost_effect(pair, effect))
        .chain(misdirected(pair))
        .min_by_key(Change::rank)
}

/// The commands that have had `effect`, with their calls.
fn commands(usage: &PatternUsage, effect: Effect) -> impl Iterator<Item = (&'static str, u64)> {
    let all = usage.sent.effects.iter().chain(&usage.stored.effects);
    all.filter(move |((own, _), _)| *own == effect)
        .map(|((_, command), calls)| (*command, *calls))
}

fn calls(usage: &PatternUsage, effect: Effect) -> u64 {
    commands(usage, effect).map(|(_, calls)| calls).sum()
}

fn has_only(usage: &PatternUsage, effect: Effect) -> bool {
    calls(usage, effect) == usage.sent.commands + usage.sent.commands_in_scripts
}

/// The trace cannot show the load that moves to the database.
fn gone(traces: [&Usage; 2], pairs: &[Pair<'_>], pair: &Pair<'_>) -> Option<Change> {
    let hits = pair.before.stored.hits;
    let name = pair.name();
    if hits <= FEW {
        // Other applications, or code without tests, read the keys that the tests only invalidate.
        let is_invalidated =
            pair.before.sent.commands > FEW && has_only(pair.before, Effect::Invalidation);
        if !is_invalidated || !still_tested(traces, pairs, pair.index) {
            return None;
        }
        return lost_effect(pair, EFFECTS[0]);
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

/// The number of writes that are no refills.
fn updates(pair: &Pair<'_>) -> [u64; 2] {
    pair.both(|usage| {
        usage
            .stored
            .written_bytes
            .count()
            .saturating_sub(usage.stored.misses)
    })
}

fn is_replaced(pair: &Pair<'_>, effect: Effect, lost: u64) -> bool {
    let others = REMOVING.into_iter().filter(|other| *other != effect);
    REMOVING.contains(&effect)
        && 2 * others
            .map(|other| rise(pair.both(|usage| calls(usage, other))))
            .sum::<u64>()
            > lost
}

/// The invalidations are still sent, but no read misses because of them, so they name other keys or another database.
fn misdirected(pair: &Pair<'_>) -> Option<Change> {
    let (command, _) = commands(pair.now, Effect::Invalidation).max_by_key(|(_, calls)| *calls)?;
    let misses = pair.both(|usage| usage.stored.deleted_misses);
    let sent = pair.both(|usage| calls(usage, Effect::Invalidation));
    let lookups = pair.both(|usage| usage.stored.hits + usage.stored.misses);
    let stays = 2 * fall(sent).max(fall(lookups)) < misses[0];
    // If the application stores the new value itself, it has more writes that follow no miss.
    let is_stored_again = 2 * rise(updates(pair)) > misses[0];
    let sentence = format!(
        "`{}`: {} no longer removes the keys that are read afterwards",
        pair.name(),
        upper(command)
    );
    (misses[0] > FEW && misses[1] == 0 && stays && !is_stored_again && !pair.is_polled())
        .then(|| Change::of_count(pair.name(), Metric::Commands, (misses, "key"), sentence))
}

/// An effect that the pattern had is gone, while its other traffic stays. An effect that is only rarer counts if it is a removal.
fn lost_effect(pair: &Pair<'_>, (effect, words): (Effect, &str)) -> Option<Change> {
    let (command, _) = commands(pair.before, effect).max_by_key(|(_, calls)| *calls)?;
    let calls = pair.both(|usage| calls(usage, effect));
    let lost = fall(calls);
    if is_replaced(pair, effect, lost) {
        return None;
    }
    let lookups = pair.both(|usage| usage.stored.hits + usage.stored.misses);
    let writes = pair.both(|usage| usage.stored.written_bytes.count());
    // A test that is gone takes the writes before its trims with it, and the lookups around other effects.
    let around = if effect == Effect::Trim || lookups[0] == 0 {
        writes
    } else {
        lookups
    };
    let are_tests_kept = 2 * fall(around) < lost;
    let is_gone = calls[1] == 0;
    // Writing the new value keeps a cache right as well as an invalidation does.
    let updates = updates(pair);
    // Fewer commands alone prove nothing: they may have become one multi-key command.
    let has_less_effect = effect != Effect::Invalidation
        || fall(pair.both(|usage| usage.stored.deleted_misses)) > FEW;
    let is_sure = are_tests_kept
        && is_gone
        && lost > FEW
        && has_less_effect
        && (!matches!(effect, Effect::Invalidation | Effect::Removal) || 2 * rise(updates) < lost);
    let is_found = match effect {
        Effect::Invalidation | Effect::Removal | Effect::Trim if is_gone => {
            are_tests_kept || lost > FEW && 2 * around[1] > around[0]
        }
        Effect::Invalidation | Effect::Removal | Effect::Trim => {
            let is_clear = lost > FEW && around[0] == around[1]
                || lost as f64 >= 1.5 * chance(calls) && lost * 2 >= calls[0];
            // Fewer removals of elements may have become one of several elements.
            are_tests_kept && has_less_effect && is_clear && effect != Effect::Removal
        }
        // To save a value less often is an improvement, although each write has restarted its TTL.
        Effect::Renewal
            if Command::named(command).is_some_and(|command| command.has(Flag::WholeValue))
                && 2 * fall(writes) >= lost =>
        {
            false
        }
        // Reads that always hit need no refills.
        Effect::Write if updates[0] == 0 && pair.now.stored.misses == 0 => false,
        _ => is_sure && around[1] > 0,
    };
    let is_hidden = pair.now.sent.is_used_by_scripts && pair.now.sent.commands_in_scripts == 0;
    // Waiting changes how often a worker or a timer cleans up, but does not take all of many calls away.
    let may_be_timing =
        pair.is_polled() && (!is_sure || uses(&pair.before.sent, command).is_polled);
    if !is_found || is_hidden || may_be_timing {
        return None;
    }
    let how = if is_gone { "no longer" } else { "less often" };
    let sentence = format!("`{}` is {how} {words} with {}", pair.name(), upper(command));
    let mut change = Change::of_count(pair.name(), Metric::Commands, (calls, "call"), sentence);
    change.is_of_pattern = false;
    Some(change.verdict(if is_sure {
        Verdict::Failed
    } else {
        Verdict::Inconclusive
    }))
}
