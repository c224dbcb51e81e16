//! The rules for round trips and commands.

use std::cmp::Reverse;
use std::sync::LazyLock;

use super::finding::{Change, Metric, Verdict, upper};
use super::pairs::Pair;
use cachebench_model::usage::histogram::Histogram;
use cachebench_model::usage::{CommandUses, NO_KEY, Sent, Step, Usage};
use cachebench_support::words::counted;

/// A test that is extended by a call or two is no regression.
pub(super) const EXTRA_MAX: f64 = 2.0;
const GROWTH_MAX: f64 = 0.1;
/// More round trips for the same keys, without a change in their order, are mentioned from here on.
const UNEXPLAINED_GROWTH_MAX: f64 = 0.5;
/// In another order of the tests, a few round trips have other neighbours.
const DETOURS_MIN: u64 = 3;

/// `known` are the changes of the pattern's contents, which may explain more requests.
pub(super) fn changes(traces: [&Usage; 2], pair: &Pair<'_>, known: &[Change]) -> Option<Change> {
    if pair.name() == NO_KEY {
        return keyless(traces, pair);
    }
    if !pair.before.is_used() || !pair.now.is_used() {
        return None;
    }
    if pair.is_polled() {
        return new_beside_polls(traces, pair);
    }
    let (command, [before, now]) = most_risen(pair, |uses| uses.commands)?;
    if is_explained(pair, command, [before, now], known) {
        return None;
    }
    let cause = cause(command, [before, now]);
    let says = |what: &str| format!("`{}`: {what}: {cause}", pair.name());
    // The other commands of the pattern, such as those of fixtures, excuse nothing.
    let accepted = GROWTH_MAX * before as f64;
    let round_trips = pair.both(|one| one.sent.round_trips);
    let visits = longer(
        pair.both(|one| &one.sent.round_trips_per_visit),
        before == 0,
    );
    let detours = u64::from(!pair.is_renamed()) * detours(traces, pair.index, None);
    let commands = pair.both(|one| one.sent.commands);
    let lengths = match before > 0 && may_be_cut(pair) {
        true => pair.both(|one| &one.sent.commands_per_streak),
        false => pair.both(|one| &one.sent.commands_per_visit),
    };
    let extra_commands = longer(lengths, before == 0).min(rise(commands) as f64);
    // A round trip without a command of its own is a piece of a pipeline.
    let extra = visits.min(extra_commands).max(detours as f64);
    let extra = extra.min(rise(round_trips).min(rise(commands)) as f64);
    let (change, worse_by) = if extra > 0.0 && extra * 2.0 >= extra_commands {
        let mut change = of_round_trips(pair, says("an extra round trip"));
        change.also = Some((Metric::Commands, commands[0] as f64, extra));
        (change, extra)
    } else if extra_commands > 0.0 {
        let (counts, sentence) = ((commands, "command"), says("an extra command"));
        (
            Change::of_count(pair.name(), Metric::Commands, counts, sentence),
            extra_commands,
        )
    } else {
        return unexplained(pair, &cause);
    };
    // In a very small suite, a new command in every visit is all that a regression can show.
    let is_everywhere =
        before == 0 && worse_by >= pair.before.sent.commands_per_visit.count() as f64;
    let change = change.beyond(
        0.0,
        if is_everywhere {
            0.0
        } else {
            accepted.max(EXTRA_MAX)
        },
    );
    match worse_by > change.accepted_by_default {
        true => Some(Change { worse_by, ..change }),
        false => unexplained(pair, &cause)
            .filter(|other| other.worse_by > other.accepted_by_default)
            .or(Some(Change { worse_by, ..change })),
    }
}

fn is_explained(pair: &Pair<'_>, command: &str, [before, now]: [u64; 2], known: &[Change]) -> bool {
    let has_more_misses = known.iter().any(|one| one.finding.metric == Metric::Misses);
    // Threads that race for a key add a call or two of each command.
    let is_slight = before > 0 && (now - before) as f64 <= EXTRA_MAX;
    is_slight
        || is_repeated_by_chance(pair, [before, now])
        || has_more_misses && uses(&pair.now.sent, command).is_write
}

/// Tests with random data run a piece of code more or less often, and all its commands with it.
fn is_repeated_by_chance(pair: &Pair<'_>, counts: [u64; 2]) -> bool {
    let together = pair
        .before
        .sent
        .by_command
        .keys()
        .filter(|command| pair.both(|one| uses(&one.sent, command).commands) == counts);
    pair.now.has_random_keys
        && together.count() > 1
        && rise(counts) as f64 <= 3.0 * super::contents::chance(counts)
}

/// Polls excuse other numbers of the usual commands, but not a new command that stands between them for most keys.
fn new_beside_polls(traces: [&Usage; 2], pair: &Pair<'_>) -> Option<Change> {
    let is_new = |command: &str| uses(&pair.before.sent, command).commands == 0;
    let new = pair
        .now
        .sent
        .by_command
        .iter()
        .filter(|(command, uses)| is_new(command) && !uses.is_polled);
    let (extra, command, calls) = new
        .map(|(command, uses)| {
            (
                detours(traces, pair.index, Some(*command)),
                command,
                uses.alone,
            )
        })
        .max()?;
    let sentence = format!(
        "`{}`: an extra round trip: {}",
        pair.name(),
        cause(command, [0, calls])
    );
    (2 * extra.min(calls) > pair.before.sent.keys && !pair.is_renamed()).then(|| Change {
        worse_by: extra as f64,
        ..of_round_trips(pair, sentence)
    })
}

fn cause(command: &str, [before, now]: [u64; 2]) -> String {
    let before = match before {
        0 => "were none".to_owned(),
        1 => "was one".to_owned(),
        _ => format!("were {}", cachebench_model::stats::format::count(before)),
    };
    format!("{} where there {before}", counted(now, &upper(command)))
}

pub(super) fn of_round_trips(pair: &Pair<'_>, sentence: String) -> Change {
    let counts = (pair.both(|one| one.sent.round_trips), "round trip");
    Change::of_count(pair.name(), Metric::RoundTrips, counts, sentence)
}

pub(super) fn rise([before, now]: [u64; 2]) -> u64 {
    now.saturating_sub(before)
}

pub(super) fn fall([before, now]: [u64; 2]) -> u64 {
    before.saturating_sub(now)
}

pub(super) fn uses<'a>(sent: &'a Sent, command: &str) -> &'a CommandUses {
    static UNUSED: LazyLock<CommandUses> = LazyLock::new(CommandUses::default);
    sent.by_command.get(command).unwrap_or(&UNUSED)
}

/// The command whose `count` has risen most, with its counts.
pub(super) fn most_risen(
    pair: &Pair<'_>,
    count: impl Fn(&CommandUses) -> u64,
) -> Option<(&'static str, [u64; 2])> {
    let commands = pair.now.sent.by_command.keys();
    let counts = commands.map(|name| (*name, pair.both(|one| count(uses(&one.sent, name)))));
    counts
        .filter(|(_, counts)| rise(*counts) > 0)
        .max_by_key(|(_, counts)| (rise(*counts), Reverse(counts[0])))
}

/// How many more requests there are in visits, which are consecutive round trips of one connection for the same key. One longer visit
/// alone usually does not count, because a new test that uses the same key has this effect too.
fn longer([before, now]: [&Histogram; 2], has_new_command: bool) -> f64 {
    let pairs = before.paired_with(now);
    let is_general = pairs.larger >= 2 || has_new_command && pairs.larger == before.count();
    if is_general { pairs.growth() } else { 0.0 }
}

/// How often a command of `pattern`, or the `only` one, now stands between two that followed each other in the baseline.
fn detours(traces: [&Usage; 2], pattern: usize, only: Option<&str>) -> u64 {
    let counts =
        |steps: [Step; 2]| traces.map(|one| one.sequences.get(&steps).copied().unwrap_or(0));
    let sequences = traces[1].sequences.keys();
    let entries = sequences.filter(|steps| {
        steps[1].pattern == pattern
            && only.is_none_or(|only| only == steps[1].command)
            && rise(counts(**steps)) > 0
    });
    let entries: Vec<&[Step; 2]> = entries.collect();
    let broken = traces[0].sequences.keys().filter_map(|&[first, last]| {
        let [before, now] = counts([first, last]);
        if before < DETOURS_MIN || now * 2 > before {
            return None;
        }
        let between = entries.iter().filter(|steps| steps[0] == first);
        let taken = between.map(|steps| rise(counts(**steps)).min(rise(counts([steps[1], last]))));
        Some(taken.max()?.min(before - now))
    });
    broken.filter(|detours| *detours >= DETOURS_MIN).sum()
}

/// A command without keys that is sent between the others, such as a PING before every read.
fn keyless(traces: [&Usage; 2], pair: &Pair<'_>) -> Option<Change> {
    let (command, counts) = most_risen(pair, |uses| uses.commands)?;
    let is_judged_by_name = |((name, _), _): (&(&str, String), &u64)| *name == command;
    if pair.is_polled() || traces[1].database_commands.iter().any(is_judged_by_name) {
        return None;
    }
    let round_trips = pair.both(|one| one.sent.round_trips);
    let worse_by = detours(traces, pair.index, None).min(rise(round_trips)) as f64;
    let change = of_round_trips(
        pair,
        format!("an extra round trip: {}", cause(command, counts)),
    );
    let least = (GROWTH_MAX * traces[0].round_trips as f64).max(EXTRA_MAX);
    (worse_by > 0.0).then(|| Change {
        worse_by,
        ..change.beyond(0.0, least)
    })
}

/// Whether a command was sent both in pipelines and alone, which timing may have decided.
fn may_be_cut(pair: &Pair<'_>) -> bool {
    pair.before.sent.by_command.keys().any(|command| {
        let both = pair.both(|one| uses(&one.sent, command));
        both.iter().any(|one| one.alone > 0) && both.iter().any(|one| !one.batches.is_empty())
    })
}

/// The same keys have many more round trips, in the same order as before.
fn unexplained(pair: &Pair<'_>, cause: &str) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.sent.commands_per_key);
    let extra = rise(pair.both(|one| one.sent.round_trips)) as f64;
    let worse_by = before.paired_with(now).growth().min(extra);
    let sentence = format!(
        "`{}`: {cause}, for the same keys; only more tests should cause this",
        pair.name()
    );
    let change = of_round_trips(pair, sentence).verdict(Verdict::Inconclusive);
    let change = change.beyond(UNEXPLAINED_GROWTH_MAX, 5.0 * EXTRA_MAX);
    (worse_by > 0.0).then_some(Change { worse_by, ..change })
}
