//! Compares counters and lists with the acknowledged requests to them ([`crate::applied_writes`]).

use std::collections::BTreeMap;

use crate::StoredValue;
use crate::applied_writes::{AppliedWrites, CountedRequests};
use cachebench_model::recording::records::AppliedRecord;

/// Compares what the server has stored for `keys` with the acknowledged requests. Returns a record for each phase, by its index. If the
/// server `evicts`, missing requests do not count as lost, because an evicted counter starts again at 0.
#[must_use]
pub fn compare(
    applied_writes: &AppliedWrites,
    keys: &[u64],
    found: &[StoredValue],
    evicts: bool,
) -> BTreeMap<usize, AppliedRecord> {
    let mut records: BTreeMap<usize, AppliedRecord> = BTreeMap::new();
    for (key, found) in keys.iter().zip(found) {
        let mut at_end = match found {
            StoredValue::Number(number) => *number,
            StoredValue::Missing | StoredValue::Unread => 0,
            StoredValue::Version(_) | StoredValue::Other => continue,
        };
        let is_unread = *found == StoredValue::Unread;
        let mut phases = applied_writes.requests(*key).rev().peekable();
        while let Some(requests) = phases.next() {
            let earlier = phases.peek();
            let at_start = earlier.map_or(0, |earlier| number_between(earlier, &requests, at_end));
            let (kept, executed) = (at_end - at_start, executed_at_least(&requests, earlier));
            at_end = at_start;
            // Nothing tells how often the server has executed failed requests to a key that cannot be read.
            if !is_unread || requests.acknowledged > 0 {
                let record = records.entry(requests.phase).or_default();
                record.add(&record_of(&requests, kept, executed, evicts && !is_unread));
            }
        }
    }
    records
}

/// Returns the number that a key had between two phases that used it. After the later phase, it had the number `at_end`.
fn number_between(earlier: &CountedRequests, later: &CountedRequests, at_end: u64) -> u64 {
    let before_reply = |(lowest, _): (u64, u64)| at_end.min(lowest.saturating_sub(1));
    let most = later.replies.map_or(at_end, before_reply);
    match earlier.replies {
        // If no request of the earlier phase failed, the number did not rise after the last reply of that phase.
        Some((_, highest)) if earlier.failed == 0 => most.min(highest),
        _ => most,
    }
}

/// Returns how often the server has executed the requests of a phase at least, according to their replies. These count executions that
/// the key does not show any more, because it was lost later.
fn executed_at_least(requests: &CountedRequests, earlier: Option<&CountedRequests>) -> u64 {
    let before = match earlier {
        None => Some(0),
        Some(earlier) if earlier.failed == 0 => earlier.replies.map(|(_, highest)| highest),
        // The failed requests may have increased the number after the last reply.
        Some(_) => None,
    };
    match (requests.replies, before) {
        (Some((_, highest)), Some(before)) => highest.saturating_sub(before),
        _ => 0,
    }
}

/// Returns the record of the requests of a phase to one key. The server has executed them at least `executed` times, and the key still
/// contains `kept` of these executions.
fn record_of(requests: &CountedRequests, kept: u64, executed: u64, evicts: bool) -> AppliedRecord {
    let missing = requests.acknowledged.saturating_sub(kept);
    let (lost, undetermined) = if evicts { (0, missing) } else { (missing, 0) };
    let applied = requests.acknowledged.max(kept).max(executed);
    AppliedRecord {
        keys: 1,
        acknowledged: requests.acknowledged,
        failed: requests.failed,
        applied,
        duplicates: applied.saturating_sub(requests.acknowledged),
        lost,
        undetermined,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::CountingKey;

    /// Records the `replies` to requests for `key` in a phase. `None` is an error.
    fn record(writes: &mut AppliedWrites, key: u64, replies: &[Option<u64>]) {
        for reply in replies {
            writes.record(key, CountingKey::Counter, *reply);
        }
    }

    #[test]
    fn requests_that_were_applied_too_often_or_too_rarely_are_counted() {
        let mut writes = AppliedWrites::new(4);
        record(&mut writes, 0, &[Some(1), Some(3), None]);
        record(&mut writes, 1, &[Some(1), Some(2), Some(3)]);
        record(&mut writes, 2, &[Some(1)]);
        record(&mut writes, 3, &[Some(1)]);
        let found = [
            StoredValue::Number(4),
            StoredValue::Number(2),
            StoredValue::Missing,
            StoredValue::Unread,
        ];
        let expected = AppliedRecord {
            keys: 4,
            acknowledged: 7,
            failed: 1,
            applied: 9,
            duplicates: 2,
            lost: 3,
            undetermined: 0,
        };
        let keys = [0, 1, 2, 3];
        assert_eq!(compare(&writes, &keys, &found, false)[&0], expected);
        let evicting = compare(&writes, &keys, &found, true)[&0];
        assert_eq!((evicting.lost, evicting.undetermined), (1, 2));
    }

    /// Returns the duplicates and lost requests of two phases that follow each other and use the same counter.
    fn two_phases(replies: [&[Option<u64>]; 2], found: u64) -> [(u64, u64); 2] {
        let mut writes = AppliedWrites::new(1);
        for (phase, replies) in replies.iter().enumerate() {
            writes.begin_group(phase);
            writes.begin_phase(phase as u64);
            record(&mut writes, 0, replies);
        }
        let records = compare(&writes, &[0], &[StoredValue::Number(found)], false);
        [0, 1].map(|phase| (records[&phase].duplicates, records[&phase].lost))
    }

    #[test]
    fn duplicates_and_lost_requests_count_for_the_phase_that_sent_them() {
        let first = &[Some(1), Some(2)];
        let repeated_later = two_phases([first, &[Some(4), Some(5)]], 5);
        assert_eq!(repeated_later, [(0, 0), (1, 0)]);
        let repeated_before = two_phases([&[Some(2), Some(3)], &[Some(4)]], 4);
        assert_eq!(repeated_before, [(1, 0), (0, 0)]);
        let failed_before = two_phases([&[Some(1), None], &[Some(3)]], 3);
        assert_eq!(failed_before, [(1, 0), (0, 0)]);
        let lost_before = two_phases([first, &[Some(2), Some(3)]], 3);
        assert_eq!(lost_before, [(0, 1), (0, 0)]);
        let lost_later = two_phases([first, &[Some(3), Some(4)]], 3);
        assert_eq!(lost_later, [(0, 0), (0, 1)]);
    }

    #[test]
    fn duplicates_are_counted_even_if_the_counter_is_lost_later() {
        let lost_between = two_phases([&[Some(2)], &[Some(1)]], 1);
        assert_eq!(lost_between, [(1, 1), (0, 0)]);
        let lost_meanwhile = two_phases([&[Some(1), Some(2)], &[Some(3), Some(1)]], 1);
        assert_eq!(lost_meanwhile, [(0, 2), (0, 1)]);
        let lost_at_the_end = two_phases([&[Some(1), None], &[Some(4)]], 0);
        assert_eq!(lost_at_the_end, [(0, 1), (0, 1)]);
    }
}
