//! The rules for batches that have fallen apart. Each weighs the calls against the batches that they replace, and not against all
//! commands of the pattern, most of which may be those of fixtures.
//!
//! The keys of a command and the commands of a transaction follow from the code. What else shares a round trip is also a matter of
//! timing, which can cut a pipeline anywhere, but never joins the calls of a client that waits for each reply.

use std::collections::BTreeMap;

use super::finding::{Change, Metric, upper};
use super::pairs::Pair;
use super::requests::{EXTRA_MAX, fall, most_risen, of_round_trips, rise, uses};
use cachebench_model::stats::format;
use cachebench_model::usage::{CommandUses, Usage};
use cachebench_support::words::counted;

/// It is so low because cuts come in bursts, while the estimate takes them for independent.
const CHANCE_MAX: f64 = 1e-9;
/// Fewer pieces can have the same length by chance.
const EQUAL_PIECES_MIN: u64 = 8;
/// Two or three pieces of a pipeline may be the calls of requests that only happened to run at the same time.
const PIECES_MIN: u64 = 4;
/// So many commands do not lose their pipelines by one change of the code.
const STEPS_MIN: usize = 3;

/// The most round trips that timing explains if a pipeline is never whole. It follows from how much the others differ.
pub(super) fn cuts_by_chance(pairs: &[Pair<'_>]) -> u64 {
    let (mut cuts, mut joints, mut of_steps) = (0, 0, Vec::new());
    for pair in pairs {
        for command in pair.before.sent.by_command.keys() {
            let both = pair.both(|one| uses(&one.sent, command));
            let joined = both.map(|one| one.joined);
            let in_series = both.map(|one| one.series.values().map(|one| one.joined).sum());
            of_steps.push(fall(in_series).saturating_sub(fall(both.map(|one| one.commands))));
            let is_explained = Batches::of(pair, command).loops().is_some();
            if joined[0].min(joined[1]) > 0 && !is_explained {
                let other_tests = both[0].commands.abs_diff(both[1].commands);
                cuts += joined[0].abs_diff(joined[1]).saturating_sub(other_tests);
                joints += joined[0].max(joined[1]);
            }
        }
    }
    let share = cuts as f64 / (joints + 1) as f64;
    // If fewer requests share a connection at a time, each of their steps has about as many more round trips.
    of_steps.sort_unstable();
    let of_each_step = of_steps.iter().nth_back(STEPS_MIN - 1).unwrap_or(&0);
    let at_random = (CHANCE_MAX.ln() / share.ln()).max(EXTRA_MAX) as u64;
    at_random.max(of_each_step * STEPS_MIN as u64)
}

pub(super) fn split(traces: [&Usage; 2], pair: &Pair<'_>, by_chance: u64) -> Option<Change> {
    let changes = pair.before.sent.by_command.keys().filter_map(|command| {
        let batches = Batches::of(pair, command);
        let certain = (batches.split_command()).or_else(|| batches.split_transaction(traces));
        certain.or_else(|| batches.split_pipeline(traces, by_chance))
    });
    changes.min_by_key(Change::rank)
}

/// How often each number of keys occurs.
type Sizes = BTreeMap<u64, u64>;

fn surplus([of, over]: [&Sizes; 2]) -> Sizes {
    let more = of.iter().map(|(size, count)| {
        let others = over.get(size).copied().unwrap_or(0);
        (*size, count.saturating_sub(others))
    });
    more.filter(|(_, count)| *count > 0).collect()
}

fn keys_in(sizes: &Sizes, range: impl std::ops::RangeBounds<u64>) -> u64 {
    sizes.range(range).map(|(size, count)| size * count).sum()
}

fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// The size that has the most keys.
fn usual(sizes: &Sizes) -> Option<u64> {
    let most = sizes.iter().max_by_key(|(size, count)| **size * **count);
    most.map(|(size, _)| *size)
}

/// The uses of one command for one pattern in both traces.
struct Batches<'a> {
    pair: &'a Pair<'a>,
    command: &'static str,
    uses: [&'a CommandUses; 2],
    /// The shared round trips that only the baseline has, and only the candidate.
    lost: Sizes,
    gained: Sizes,
}

impl<'a> Batches<'a> {
    fn of(pair: &'a Pair<'a>, command: &'static str) -> Self {
        let [before, now] = pair.both(|one| uses(&one.sent, command));
        Self {
            pair,
            command,
            uses: [before, now],
            lost: surplus([&before.batches, &now.batches]),
            gained: surplus([&now.batches, &before.batches]),
        }
    }

    /// Only a read can replace a read, and a write a write.
    fn if_alike(&self, one: &CommandUses, count: u64) -> u64 {
        count * u64::from(one.is_write == self.uses[0].is_write)
    }

    fn of_alike(&self, count: impl Fn(&CommandUses) -> u64) -> [u64; 2] {
        self.pair.both(|one| {
            let all = one.sent.by_command.values();
            all.map(|one| self.if_alike(one, count(one))).sum()
        })
    }

    /// How many of the `batched` keys now have a round trip of their own.
    fn singled(&self, batched: [u64; 2]) -> u64 {
        // A command is also alone if the others of its pipeline were removed.
        let removed = fall(self.pair.both(|one| one.sent.key_uses));
        let more_alone = rise(self.of_alike(|one| one.alone));
        fall(batched).saturating_sub(removed).min(more_alone)
    }

    /// How many more keys are now sent in round trips of at most `keys_max` keys.
    fn rise_in_small_round_trips(&self, keys_max: u64) -> u64 {
        rise(self.of_alike(|uses| uses.alone + keys_in(&uses.batches, ..=keys_max)))
    }

    /// One run can have fewer polls in batches than another, and more single ones.
    fn is_beyond_polls(&self, moved: u64, all: u64) -> bool {
        !self.pair.is_polled() || moved * 4 > all * 3
    }

    /// An MGET has become GETs, or smaller MGETs, which are not sent together.
    fn split_command(&self) -> Option<Change> {
        let width = usual(&surplus(self.uses.map(|one| &one.widths)).split_off(&2))?;
        let wide = self.uses.map(|one| keys_in(&one.widths, width / 2 + 1..));
        let narrow = |one: &CommandUses| keys_in(&one.widths, ..=width / 2);
        // On a shared connection, the GETs of concurrent loops share round trips, as their MGETs did. So a round trip counts as small
        // at half the keys of the baseline's usual one. If the baseline has many that are this small too, half of one MGET is the limit.
        let apart = self.rise_in_small_round_trips(usual(&self.lost)? / 2);
        let apart = apart.max(self.rise_in_small_round_trips(width / 2));
        // A pipeline in the place of each MGET keeps its keys together, so round trips have the keys of whole MGETs.
        let unit = self.uses[0]
            .widths
            .keys()
            .fold(0, |unit, width| gcd(unit, *width));
        let in_pieces = |uses: &CommandUses| {
            uses.batches
                .iter()
                .filter(|(size, _)| *size % unit != 0)
                .map(|(size, count)| size * count)
                .sum()
        };
        let torn = rise(self.of_alike(in_pieces));
        let replaced = fall(wide).min(rise(self.of_alike(narrow)));
        let is_apart = apart * 2 > fall(wide)
            && rise(self.pair.both(|usage| usage.sent.round_trips)) > 0
            || torn * 2 > fall(wide);
        // If MGETs of any width share round trips, the trace cannot tell concurrent loops from pipelines.
        let may_be_apart =
            unit == 1 && wide[1] == 0 && self.uses[0].joined * 2 > self.uses[0].commands;
        let is_split = (is_apart || may_be_apart)
            && replaced * 2 > fall(wide)
            && self.is_beyond_polls(replaced.min(apart.max(torn)), wide[0])
            && rise(self.of_alike(|uses| uses.commands)) > 0;
        let (by, _) = most_risen(self.pair, |one| self.if_alike(one, narrow(one)))?;
        let [before, now] = self.pair.both(|one| &uses(&one.sent, by).widths);
        let whole = upper(self.command);
        let mut change = match usual(&surplus([now, before])) {
            Some(1) => self.in_a_row(by, width, &whole),
            _ => self.smaller(width, &whole).beyond(0.0, EXTRA_MAX),
        };
        if apart * 2 <= fall(wide) {
            // The connection has hardly more round trips, although each request waits for more of them.
            let commands = self.pair.both(|usage| usage.sent.commands);
            change = Change::of_count(
                self.pair.name(),
                Metric::Commands,
                (commands, "command"),
                change.finding.sentence,
            );
            change.may_be_chance = !is_apart;
        }
        is_split.then_some(change)
    }

    fn split_transaction(&self, traces: [&Usage; 2]) -> Option<Change> {
        let inside = self.uses.map(|one| one.in_transactions);
        let singled = self.singled(inside);
        if singled * 2 <= fall(inside) || !self.is_beyond_polls(singled, inside[0]) {
            return None;
        }
        self.single_calls(traces, usual(&self.lost)?, singled)
    }

    /// Of the series that are no longer sent together in any part, the extra round trips.
    fn loops(&self) -> Option<u64> {
        let loops = self.uses[0].series.iter().filter_map(|(length, before)| {
            let now = self.uses[1].series.get(length)?;
            let extra = before.joined * now.count.min(before.count) / before.count;
            (now.joined == 0 && extra > 0).then_some(extra)
        });
        loops.reduce(|one, other| one + other)
    }

    fn split_pipeline(&self, traces: [&Usage; 2], by_chance: u64) -> Option<Change> {
        let batched = self.uses.map(|one| keys_in(&one.batches, ..));
        let (singled, length) = (self.singled(batched), usual(&self.lost)?);
        let single_calls = match batched[1] {
            0 => Some(singled),
            _ => self.loops().map(|extra| extra.min(singled)),
        };
        let (change, is_sure) = match single_calls {
            Some(extra) if extra as f64 > EXTRA_MAX && singled * 2 >= length => {
                (self.single_calls(traces, length, extra)?, extra > by_chance)
            }
            _ => self.in_pieces(traces, length, by_chance)?,
        };
        let change = Change {
            may_be_chance: !is_sure,
            ..change
        };
        (self.is_beyond_polls(keys_in(&self.lost, ..), batched[0])).then_some(change)
    }

    /// Pipelines of `length` keys have become shorter, or some of them single calls. Also returns whether only code can do that.
    fn in_pieces(&self, traces: [&Usage; 2], length: u64, chance: u64) -> Option<(Change, bool)> {
        let (keys, pipelines) = (keys_in(&self.lost, ..), self.lost.values().sum::<u64>());
        let Some((&longest, &count)) = self.gained.last_key_value() else {
            // Timing would usually leave pieces of pipelines that are long enough to have any.
            let singled = self.singled([keys, 0]);
            let is_notable = length > 2 && singled > chance && singled * 2 >= length;
            let change = self.single_calls(traces, length, singled);
            return change.filter(|_| is_notable).zip(Some(false));
        };
        let round_trips = |one: &CommandUses| one.alone + one.batches.values().sum::<u64>();
        let more_keys = rise(self.uses.map(|one| keys_in(&one.widths, ..)));
        let extra = rise(self.uses.map(round_trips)).saturating_sub(more_keys);
        let is_split = longest * 2 * pipelines <= keys
            && extra >= pipelines
            && extra as f64 > EXTRA_MAX
            && !self.uses[1].batches.contains_key(&length);
        let is_regular = count >= EQUAL_PIECES_MIN && longest * count * 2 > keys;
        let are_many = longest * PIECES_MIN * pipelines <= keys;
        let is_sure = is_regular && are_many && extra > chance;
        (is_split && (are_many || extra > chance))
            .then(|| (self.smaller(length, "pipeline"), is_sure))
    }

    fn single_calls(&self, traces: [&Usage; 2], length: u64, singled: u64) -> Option<Change> {
        let (command, _) = most_risen(self.pair, |one| self.if_alike(one, one.alone))?;
        let mut change = self.in_a_row(command, length, "pipeline");
        if rise(self.pair.both(|one| one.sent.round_trips)) == 0 {
            // The pipeline had keys of other patterns, and has become one round trip for each.
            let is_shorter = fall(self.pair.both(|one| one.sent.key_uses)) > 0;
            if is_shorter || rise(traces.map(|one| one.round_trips)) * 2 < singled {
                return None;
            }
            let [before, now] = self.pair.both(|one| uses(&one.sent, command).alone);
            let (before, now) = (format::count(before), counted(now, "single call"));
            change = change.figures(format!("{now} instead of {before}"));
            change.worse_by = singled as f64;
        }
        Some(change.beyond(0.0, if length == 1 { EXTRA_MAX } else { 0.0 }))
    }

    fn in_a_row(&self, command: &str, keys: u64, whole: &str) -> Change {
        let (name, command) = (self.pair.name(), upper(command));
        let calls = counted(keys, &command);
        let sentence = match keys {
            1 => format!("an extra round trip: {command} is no longer part of a pipeline"),
            _ => format!("{calls} in a row where there was one {whole}"),
        };
        of_round_trips(self.pair, format!("`{name}`: {sentence}"))
    }

    fn smaller(&self, keys: u64, whole: &str) -> Change {
        let (name, keys) = (self.pair.name(), counted(keys, "key"));
        let sentence =
            format!("`{name}`: several smaller batches where there was one {whole} of {keys}");
        of_round_trips(self.pair, sentence)
    }
}
