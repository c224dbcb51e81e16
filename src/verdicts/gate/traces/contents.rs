//! The rules for what the keys of a pattern hold and return: misses, sizes, TTLs and errors.

use super::finding::{Change, Metric, Verdict};
use super::pairs::Pair;
use super::requests::{fall, rise};
use cachebench_model::stats::format;
use cachebench_model::usage::histogram::{Histogram, Pairs};
use cachebench_model::usage::{NO_KEY, Stored, Usage};
use cachebench_support::words::counted;

const GROWTH_MAX: f64 = 0.1;
/// A number with one more digit is no larger value.
const EXTRA_BYTES_MAX: f64 = 16.0;
/// Allocators round sizes up by as much as a quarter.
const MEMORY_GROWTH_MAX: f64 = 0.25;
/// Two TTLs with a jitter of 20% differ by up to a third.
const TTL_CUT_MAX: f64 = 0.4;
/// A TTL that is so many times as long may have the wrong unit.
const TTL_FACTOR_MAX: f64 = 500.0;
/// One or two keys may have been written by a test itself.
pub(super) const FEW: u64 = 2;
const HIT_RATIO_LOSS_MAX: f64 = 0.1;
/// Clients provoke these errors on purpose: to find out whether a script is loaded, a group exists, or a slot has moved.
const USUAL_ERRORS: [&str; 4] = ["NOSCRIPT", "BUSYGROUP", "MOVED", "ASK"];

pub(super) fn changes(traces: [&Usage; 2], pair: &Pair<'_>) -> Vec<Change> {
    if pair.name() == NO_KEY {
        return Vec::new();
    }
    let errors = errors(pair).filter(|_| traces.iter().all(|one| one.is_recorded));
    let found = match pair.both(|one| one.is_used()) {
        [false, _] => vec![never_read(pair), new_without_ttl(pair)],
        [_, false] => Vec::new(),
        _ if is_hidden_in_scripts(pair) => Vec::new(),
        _ => vec![
            lost_ttl(pair),
            [
                some_shorter_ttls(pair),
                other_ttl(pair),
                new_short_ttl(pair),
            ]
            .into_iter()
            .flatten()
            .min_by_key(Change::rank),
            never_read(pair),
            hidden_misses(pair)
                .or_else(|| misses(pair))
                .filter(|_| !pair.is_polled() || is_no_longer_stored(pair)),
            sizes(traces, pair),
        ],
    };
    found
        .into_iter()
        .chain([errors, one_slot(pair)])
        .flatten()
        .collect()
}

/// That does no harm on a single server, and the trace does not show what production runs on.
fn one_slot(pair: &Pair<'_>) -> Option<Change> {
    let keys = pair.both(|one| one.sent.keys_in_one_slot());
    let verdict = if pair.before.sent.has_other_slots {
        Verdict::Failed
    } else {
        Verdict::Harmless
    };
    (keys[0] == 0 && keys[1] > FEW).then(|| {
        let sentence = format!(
            "`{}`: a hash tag puts all keys into one slot, and so on one master of a cluster",
            pair.name()
        );
        Change::of_count(pair.name(), Metric::KeysInOneSlot, (keys, "key"), sentence)
            .verdict(verdict)
    })
}

/// A trace of another server than the embedded one lacks the commands that scripts have executed.
pub(super) fn is_hidden_in_scripts(pair: &Pair<'_>) -> bool {
    let [before, now] = pair.both(|usage| {
        usage.stored.hits + usage.stored.misses + usage.stored.bytes_per_key.count() == 0
    });
    pair.both(|usage| usage.sent.is_used_by_scripts) == [true; 2] && before != now
}

/// Whether the keys hold work in progress, whose amount depends on the speed of the workers.
pub(super) fn is_backlog(pair: &Pair<'_>) -> bool {
    pair.both(|usage| usage.stored.is_drained) == [true; 2] && !pair.now.has_random_keys
}

/// Polls change how often a key is missed, but not whether it is ever stored.
fn is_no_longer_stored(pair: &Pair<'_>) -> bool {
    let [before, now] = pair.both(|usage| &usage.stored);
    !before.is_drained
        && 2 * now.written_bytes.count() < before.written_bytes.count()
        && 2 * now.reused_keys < before.reused_keys
}

fn errors(pair: &Pair<'_>) -> Option<Change> {
    let succeeded = pair.both(|one| {
        one.sent
            .commands
            .saturating_sub(one.sent.errors.values().sum())
    });
    let codes = pair
        .now
        .sent
        .errors
        .keys()
        .filter(|code| !USUAL_ERRORS.contains(&code.as_str()));
    let mut errors = codes.map(|code| {
        (
            code,
            pair.both(|one| one.sent.errors.get(code).copied().unwrap_or(0)),
        )
    });
    // More tests of a known error take no successes away.
    let (code, counts) = errors.find(|(_, counts)| {
        counts[0] == 0
            || !pair.is_polled()
                && rise(*counts).min(fall(succeeded)) as f64 > 3.0 * chance(*counts)
    })?;
    let sentence = format!("`{}`: commands fail with {code}", pair.name());
    Some(Change::of_count(
        pair.name(),
        Metric::Errors,
        (counts, "error"),
        sentence,
    ))
}

fn of_keys_without_ttl(pair: &Pair<'_>, sentence: String) -> Change {
    without_ttl(pair, pair.both(|one| one.stored.keys_without_ttl), sentence)
}

fn without_ttl(pair: &Pair<'_>, [before, now]: [u64; 2], sentence: String) -> Change {
    let figures = format!(
        "{} without a TTL instead of {}",
        counted(now, "key"),
        format::count(before)
    );
    let values = [before as f64, now as f64];
    Change::new(pair.name(), Metric::KeysWithoutTtl, values, sentence).figures(figures)
}

/// Counters and indexes have no TTL on purpose, so this fails no gate.
fn new_without_ttl(pair: &Pair<'_>) -> Option<Change> {
    let sentence = format!("`{}` is new, and has no TTL", pair.name());
    let is_lasting = pair.now.stored.keys_without_ttl > 0;
    is_lasting.then(|| of_keys_without_ttl(pair, sentence).verdict(Verdict::Harmless))
}

fn lost_ttl(pair: &Pair<'_>) -> Option<Change> {
    let ([before, now], name) = (pair.both(|one| &one.stored), pair.name());
    let more = now.keys_without_ttl.saturating_sub(before.keys_without_ttl);
    let fewer_with_ttl = before.keys_with_ttl.saturating_sub(now.keys_with_ttl);
    let fewer_deleted = before.deleted_keys.saturating_sub(now.deleted_keys);
    // A trace can end while a worker has a job whose key would get a TTL or be deleted.
    let least = |all: u64| {
        if pair.is_polled() {
            (all / 2).max(FEW)
        } else {
            0
        }
    };
    let sentence = if more == 0 {
        // Tests delete their keys, but in production a session often ends without a logout.
        let counts = pair.both(|one| one.stored.keys_without_ttl + one.stored.deleted_keys);
        let lost = counts[1].saturating_sub(counts[0]).min(fewer_with_ttl);
        let sentence = match now.keys_with_ttl {
            0 => format!("`{name}` no longer has a TTL"),
            kept => on_some_keys(name, counts[1], kept),
        };
        return (lost > least(before.keys_with_ttl)).then(|| without_ttl(pair, counts, sentence));
    } else if now.keys_with_ttl == 0 && before.keys_with_ttl > 0 {
        format!("`{name}` no longer has a TTL")
    } else if more.min(fewer_with_ttl) > least(before.keys_with_ttl)
        // A new test may leave a job in its queue, and so before the step that sets its TTL.
        || before.keys_without_ttl == 0 && before.keys_with_ttl > 2 * before.late_ttls && !pair.is_polled()
    {
        on_some_keys(name, now.keys_without_ttl, now.keys_with_ttl)
    } else if more.min(fewer_deleted) > least(before.deleted_keys).max(FEW) {
        format!("`{name}` is no longer deleted, and has no TTL")
    } else {
        return None;
    };
    Some(of_keys_without_ttl(pair, sentence))
}

fn on_some_keys(name: &str, without_ttl: u64, with_ttl: u64) -> String {
    let (some, all) = (
        format::count(without_ttl),
        counted(without_ttl + with_ttl, "key"),
    );
    format!("`{name}` no longer has a TTL on {some} of {all}")
}

/// A pattern of hashed names holds many caches, and the mean hides a change in one of them.
fn some_shorter_ttls(pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.stored.ttls_ms);
    let cut = now
        .without(before)
        .pairs_where(&before.without(now), &|new, old| {
            (new as f64) < old as f64 * (1.0 - TTL_CUT_MAX)
        });
    let [new, old] = cut.means();
    // Random TTLs, and writes that depend on timing, also move some values past the middle between the two.
    let short = [before, now].map(|all| {
        all.values()
            .filter(|(ttl, _)| (*ttl as f64) < (new * old).sqrt())
            .map(|(_, times)| times)
            .sum::<u64>()
    });
    let is_regular = before.values().count() as u64 * 2 <= before.count();
    let is_new_value = now.values().any(|(ttl, _)| ttl as f64 == new)
        && before.values().all(|(ttl, _)| ttl as f64 != new);
    let is_clear = is_regular && is_new_value && (cut.count > FEW || before.count() == now.count())
        || rise(short).min(cut.count) as f64 > 2.5 * chance(short);
    if !is_clear || cut.count == 0 || cut.count >= before.count().min(now.count()) {
        return None;
    }
    let change = changed_ttl(pair, [old, new], "shorter");
    let is_computed = pair.both(|one| one.stored.has_computed_ttls) != [false; 2];
    let change = change.figures(format!(
        "in {} of {}",
        format::count(cut.count),
        counted(now.count(), "write")
    ));
    Some(change.verdict(if is_computed {
        Verdict::Inconclusive
    } else {
        Verdict::Failed
    }))
}

/// New tests can make up for the writes that have lost their TTL, so this is either a new cache or a changed one.
fn new_short_ttl(pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.stored.ttls_ms);
    let (shortest, _) = before.range()?;
    let (ttl, writes) = now.values().find(|(ttl, writes)| {
        *writes > FEW && (*ttl as f64) < shortest as f64 * (1.0 - TTL_CUT_MAX)
    })?;
    let seconds = [shortest, ttl].map(|ms| ms as f64 / 1000.0);
    let [old, new] = seconds.map(format::long_seconds);
    let sentence = format!(
        "`{}` has a new TTL of {new}, where the shortest was {old}",
        pair.name()
    );
    let change = Change::new(pair.name(), Metric::Ttl, seconds, sentence)
        .figures(format!("in {}, which may be new", counted(writes, "write")));
    Some(change.verdict(Verdict::Inconclusive))
}

fn other_ttl(pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.stored.ttls_ms);
    let (shorter, longer) = (now.paired_with(before), before.paired_with(now));
    let ([new, old], [short, long]) = (shorter.means(), longer.means());
    // A TTL until midnight depends on the time of the run.
    let is_sure = pair.both(|one| one.stored.has_computed_ttls) == [false; 2];
    if new < old {
        let cut = 1.0 - new / old;
        let is_sure = is_sure && cut > noise(before, &shorter);
        let verdict = if is_sure {
            Verdict::Failed
        } else {
            Verdict::Inconclusive
        };
        return Some(
            changed_ttl(pair, [old, new], "shorter")
                .beyond(TTL_CUT_MAX, 0.0)
                .verdict(verdict),
        );
    }
    let verdict = match long >= short * TTL_FACTOR_MAX {
        true => Verdict::Inconclusive,
        false => Verdict::Harmless,
    };
    let share = TTL_CUT_MAX / (1.0 - TTL_CUT_MAX);
    (long > short).then(|| {
        changed_ttl(pair, [short, long], "longer")
            .beyond(share, 0.0)
            .verdict(verdict)
    })
}

/// The change of a TTL from the first of `ttls_ms` to the second.
fn changed_ttl(pair: &Pair<'_>, ttls_ms: [f64; 2], how: &str) -> Change {
    let seconds = ttls_ms.map(|ms| ms / 1000.0);
    let [old, new] = seconds.map(format::long_seconds);
    let sentence = format!("`{}` has a {how} TTL: {new} instead of {old}", pair.name());
    Change::new(pair.name(), Metric::Ttl, seconds, sentence)
}

/// The growth that values drawn at random from `before` could show.
fn noise(before: &Histogram, pairs: &Pairs) -> f64 {
    const ALL_LARGER_MIN: u64 = 10;
    match pairs.larger == pairs.count && pairs.count >= ALL_LARGER_MIN {
        true => 0.0,
        false => (3.0 * std::f64::consts::SQRT_2 * before.relative_error()).min(0.75),
    }
}

fn never_read(pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.stored);
    let more = now.unread_keys.saturating_sub(before.unread_keys);
    let fewer_reused = before
        .reused_keys
        .saturating_sub(now.reused_keys + lost_races(pair));
    let is_unused = now.reused_keys == 0 && now.hits == 0;
    let is_regression = match pair.before.is_used() {
        false => is_unused && (more > FEW || now.written_bytes.count() > 5 * FEW),
        true if is_unused => fewer_reused > 0 && !may_be_of_processes(pair),
        true => {
            let least = 1.5 * chance([before.unread_keys, now.unread_keys]);
            more.min(fewer_reused) > FEW.max(before.reused_keys / 10).max(least as u64)
        }
    };
    if more == 0 || pair.is_polled() || is_backlog(pair) || !is_regression {
        return None;
    }
    // These counts have a key once for each time that it is created, so they are counts of values.
    let values = match now.unread_keys {
        1 => "1 value is".to_owned(),
        values => format!("{} are", counted(values, "value")),
    };
    let sentence = format!("`{}`: {values} written and never read", pair.name());
    let figures = match pair.before.is_used() {
        true => format!("{} in the baseline", format::count(before.unread_keys)),
        false => "0 in the baseline: the pattern is new".to_owned(),
    };
    let values = [before, now].map(|one| one.unread_keys as f64);
    let change = Change::new(pair.name(), Metric::UnreadKeys, values, sentence);
    Some(change.figures(figures))
}

/// A key or two that have other names in each run may be the state of processes, which timers write and read.
fn may_be_of_processes(pair: &Pair<'_>) -> bool {
    pair.before.sent.keys.max(pair.now.sent.keys) <= FEW
        && (pair.now.has_random_keys || pair.is_renamed())
}

/// How many more reads have come just before the write of another client. A pool of connections fills a cache in the same way, but
/// then each further miss has a further write.
fn lost_races(pair: &Pair<'_>) -> u64 {
    let more_keys = rise(pair.both(|one| one.stored.bytes_per_key.count()));
    rise(pair.both(|one| one.stored.early_misses)).saturating_sub(more_keys)
}

/// The standard deviation of the difference between two counts of random events. Tests draw random keys, and threads race for them.
pub(super) fn chance([before, now]: [u64; 2]) -> f64 {
    ((before + now) as f64).sqrt()
}

/// Without replies, a cache that is no longer filled looks like one that always hits.
fn hidden_misses(pair: &Pair<'_>) -> Option<Change> {
    let [before, now] = pair.both(|one| &one.stored);
    (now.is_mostly_assumed() && !before.is_mostly_assumed() && before.misses > FEW).then(|| {
        let sentence = format!(
            "`{}`: no refill shows a miss any more, so the keys either always hit or are no longer written",
            pair.name()
        );
        let ratio = before.hits as f64 / (before.hits + before.misses) as f64;
        Change::new(pair.name(), Metric::HitRatio, [ratio, 0.0], sentence)
            .figures(format!(
                "{} in the baseline",
                counted(before.misses, "miss")
            ))
            .verdict(Verdict::Inconclusive)
    })
}

/// Names the removals that explain most of the `extra` misses, if any do.
fn cause_of_misses(pair: &Pair<'_>, extra: u64) -> &'static str {
    let explain =
        |misses: fn(&Stored) -> u64| 2 * rise(pair.both(|usage| misses(&usage.stored))) > extra;
    if explain(|stored| stored.flushed_misses) {
        "more flushes remove its keys, so "
    } else if explain(|stored| stored.deleted_misses) {
        "its keys are deleted more often, so "
    } else {
        ""
    }
}

/// More tests never take hits away, and fewer tests never add misses.
fn misses(pair: &Pair<'_>) -> Option<Change> {
    // For an application that keeps a cache in one hash, a missing field is a miss.
    let misses = pair.both(|one| one.stored.misses + one.stored.incomplete_hits);
    let hits = pair.both(|one| one.stored.hits.saturating_sub(one.stored.incomplete_hits));
    let ratios = [0, 1].map(|side| hits[side] as f64 / (hits[side] + misses[side]).max(1) as f64);
    let loss = ratios[0] - ratios[1];
    let unexplained = rise(misses).saturating_sub(lost_races(pair));
    if unexplained == 0 || loss <= 0.0 {
        return None;
    }
    let cause = cause_of_misses(pair, unexplained);
    let [old, new] = ratios.map(format::percent);
    let sentence = format!(
        "`{}`: {}the hit ratio has fallen from {old} to {new}",
        pair.name(),
        cause
    );
    let mut change = Change::of_count(pair.name(), Metric::Misses, (misses, "miss"), sentence);
    change.worse_by = unexplained as f64;
    change.finding.names_cause = !cause.is_empty();
    change.also = Some((Metric::HitRatio, ratios[0], loss));
    let lost_hits = hits[0].saturating_sub(hits[1]) as f64;
    let least = if hits[1] == 0 { 0.0 } else { FEW as f64 };
    if lost_hits > 0.0 && (lost_hits > least || loss <= HIT_RATIO_LOSS_MAX) {
        change.worse_by = change.worse_by.min(lost_hits);
        // Random keys are stored or not by chance, so a few of them prove nothing.
        let may_be_drawn = pair.now.has_random_keys && hits[1] > 0 && cause.is_empty();
        let is_drastic =
            !may_be_drawn && (hits[1] * 2 < hits[0] || change.worse_by >= misses[0] as f64);
        return Some(match change.worse_by / chance(misses) {
            _ if is_drastic => change.beyond(0.0, least),
            2.5.. => change.beyond(GROWTH_MAX, least),
            _ => change
                .beyond(GROWTH_MAX, least.max(1.25 * chance(misses)))
                .verdict(Verdict::Inconclusive),
        });
    }
    // New tests with hits of their own can hide that old ones have lost theirs.
    let may_hide_loss = hits[1] != hits[0] && loss > HIT_RATIO_LOSS_MAX;
    let change = change.verdict(Verdict::Inconclusive);
    Some(change.beyond(
        1.0,
        if may_hide_loss {
            10.0 * FEW as f64
        } else {
            f64::INFINITY
        },
    ))
}

/// Larger values make replies and memory larger too, so only the first change is reported.
fn sizes(traces: [&Usage; 2], pair: &Pair<'_>) -> Option<Change> {
    let written = growth(pair, Metric::Bytes, "larger values", |one| {
        &one.written_bytes
    });
    let read = growth(pair, Metric::Bytes, "larger replies", |one| &one.read_bytes);
    let memory = growth(pair, Metric::Memory, "more memory per key", |one| {
        &one.bytes_per_key
    });
    // A list or hash that all tests share grows with their number, and a queue with the delay of its worker.
    let is_of_one_test = !pair.now.stored.has_collections || pair.is_of_single_tests(traces);
    let [old_writes, new_writes] = pair.both(|one| one.stored.written_bytes.count());
    let has_more_writes = new_writes > old_writes && !is_of_one_test;
    let [before, now] = pair.both(|one| &one.stored);
    // Timing decides which of the strings of other clients are there in time, and their sizes are judged as they are written.
    let read = read.filter(|_| now.has_collections || before.early_misses + now.early_misses == 0);
    let of_contents = [read, memory]
        .into_iter()
        .flatten()
        .map(|change| match has_more_writes {
            true => {
                let more_writes = new_writes as f64 / old_writes.max(1) as f64 - 1.0;
                let share = more_writes.clamp(MEMORY_GROWTH_MAX, 1.0);
                change
                    .beyond(share, EXTRA_BYTES_MAX)
                    .verdict(Verdict::Inconclusive)
            }
            false => change,
        });
    let all = written
        .into_iter()
        .chain(of_contents.filter(|_| !pair.is_polled() && !is_backlog(pair)));
    let may_be_chance =
        may_be_of_processes(pair) && before.hits + now.hits == 0 && now.has_collections;
    all.min_by_key(Change::rank).map(|change| Change {
        may_be_chance,
        ..change
    })
}

fn growth(
    pair: &Pair<'_>,
    metric: Metric,
    what: &str,
    of: fn(&Stored) -> &Histogram,
) -> Option<Change> {
    let [before, now] = pair.both(|one| of(&one.stored));
    let pairs = before.paired_with(now);
    let means = pairs.means();
    // One HSET of five fields is larger than each of five HSETs, but no more bytes are sent.
    let is_regrouped = now.count() < before.count()
        && now.sum() as f64 <= before.sum() as f64 * (1.0 + GROWTH_MAX)
        && pair.now.stored.has_collections;
    if means[1] <= means[0] || is_regrouped {
        return None;
    }
    let [old, new] = means.map(format::bytes);
    let sentence = format!("`{}`: {what}, {new} instead of {old}", pair.name());
    let share = match metric {
        Metric::Memory => MEMORY_GROWTH_MAX,
        _ => GROWTH_MAX,
    };
    let relative = means[1] / means[0].max(1.0) - 1.0;
    let noise = noise(before, &pairs);
    let verdict = match relative > noise {
        true => Verdict::Failed,
        false => Verdict::Inconclusive,
    };
    let mut change = Change::new(pair.name(), metric, means, sentence);
    change.finding.figures = format!("{} on average", format::change(relative));
    // Within two of its three standard deviations, noise is not worth a mention.
    let share = share.max(noise * 2.0 / 3.0);
    Some(change.beyond(share, EXTRA_BYTES_MAX).verdict(verdict))
}
