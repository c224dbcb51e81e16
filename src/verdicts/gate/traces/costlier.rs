//! The rules for requests that do more work with their keys: they write what they only read before, or read all instead of a count.

use super::contents::chance;
use super::finding::{Change, Metric, upper};
use super::pairs::Pair;
use super::requests::{EXTRA_MAX, fall, most_risen, rise, uses};
use crate::model::usage::Usage;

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
    let (whole, calls) = most_risen(pair, |uses| uses.whole_reads)
        .filter(|(command, _)| !matches!(*command, "get" | "mget"))?;
    let is_replaced = |count: &&str| {
        let both = pair.both(|usage| uses(&usage.sent, count));
        let fewer = fall(both.map(|uses| uses.commands));
        let may_be_timing = both.iter().any(|uses| uses.is_polled) && both[1].commands > 0;
        // One read instead of many questions saves round trips.
        fewer > 0 && fewer < 2 * rise(calls) && !may_be_timing
    };
    let count = upper(COUNTS.into_iter().find(is_replaced)?);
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
