//! The rules for requests that do more work with their keys: they write what they only read before, or read all instead of a count.

use std::collections::BTreeMap;

use super::contents::chance;
use super::finding::{Change, Metric, upper};
use super::pairs::Pair;
use super::requests::{EXTRA_MAX, fall, most_risen, rise};
use cachebench_model::usage::{CommandUses, Usage};

/// The commands that answer a question about a collection with one number.
const COUNTS: [&str; 9] = [
    "llen",
    "scard",
    "zcard",
    "hlen",
    "xlen",
    "zcount",
    "sismember",
    "hexists",
    "zscore",
];

/// Keys are written back after their reads, as a session is that is saved on every request.
pub(super) fn rewrites(traces: [&Usage; 2], pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|usage| &usage.stored);
    let keys = before.rewrites_per_key.paired_with(&now.rewrites_per_key);
    let counts = [before, now].map(|stored| stored.rewrites_per_key.sum());
    // A new test may update keys that all tests share, but it then reads what it has written.
    let is_sure = pair.is_of_single_tests(traces) && keys.larger as f64 > EXTRA_MAX
        || 2 * now.read_last < before.read_last;
    let is_general = 2 * keys.larger > keys.count && keys.growth() > keys.before / 2.0;
    let (command, _) = most_risen(pair, |uses| uses.commands * u64::from(uses.is_write))?;
    (is_sure && is_general && !pair.is_polled()).then(|| {
        let sentence = format!(
            "`{}` is written again after it is read, with {}",
            pair.name(),
            upper(command)
        );
        let change = Change::of_count(
            pair.name(),
            Metric::Commands,
            (counts, "such write"),
            sentence,
        );
        Change {
            worse_by: keys.growth(),
            ..change.beyond(0.0, 2.0 * chance(counts))
        }
    })
}

/// The collections of tests are so small that their replies hardly show this.
pub(super) fn whole_reads(pair: &Pair<'_>) -> Option<Change> {
    let sent = replaced_count(pair.both(|usage| &usage.sent.by_command));
    // Timers run scripts too, so there the read must be new.
    let in_scripts = || {
        replaced_count(pair.both(|usage| &usage.sent.by_script_command))
            .filter(|(.., calls)| calls[0] == 0)
    };
    let (count, whole, calls) = sent.or_else(in_scripts)?;
    let count = upper(count);
    let sentence = format!(
        "`{}`: {} reads the whole collection where {count} returned a number",
        pair.name(),
        upper(whole)
    );
    Some(Change::of_count(
        pair.name(),
        Metric::Commands,
        (calls, "such read"),
        sentence,
    ))
}

/// Returns a count that has become rarer, the read that has taken its place, and the calls of that read.
fn replaced_count(
    commands: [&BTreeMap<&'static str, CommandUses>; 2],
) -> Option<(&'static str, &'static str, [u64; 2])> {
    let counted =
        |name: &str, of: fn(&CommandUses) -> u64| commands.map(|all| all.get(name).map_or(0, of));
    let of_collections = commands[1]
        .keys()
        .filter(|name| !matches!(**name, "get" | "mget"));
    let reads = of_collections.map(|name| (*name, counted(name, |uses| uses.whole_reads)));
    let (whole, calls) = reads.max_by_key(|(_, calls)| rise(*calls))?;
    let is_replaced = |count: &&str| {
        let own = counted(count, |uses| uses.commands);
        let may_be_timing = counted(count, |uses| uses.is_polled.into()) != [0; 2] && own[1] > 0;
        // One read instead of many questions saves round trips.
        fall(own) > 0 && fall(own) < 2 * rise(calls) && !may_be_timing
    };
    Some((COUNTS.into_iter().find(is_replaced)?, whole, calls))
}
