//! Knows the newest committed version of each row, and so which pages are stale and which queries were unnecessary.

use std::time::{Duration, Instant};

use foldhash::HashMap;

/// Maximum number of rows whose versions are known. Further rows are not observed.
const ROWS_MAX: usize = 1 << 20;

/// What is known about the rows of the database.
#[derive(Debug)]
pub(super) struct RowVersions {
    rows: HashMap<u64, Row>,
    /// The time to live of a page, within which a second query for an unchanged row is a duplicate.
    ttl: Duration,
}

#[derive(Debug, Clone, Copy, Default)]
struct Row {
    newest: Option<Commit>,
    /// When the database last answered a query for the newest version.
    answered: Option<Instant>,
}

/// The newest version of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Commit {
    version: u64,
    /// When the commit became known.
    at: Instant,
}

impl Commit {
    /// Returns how old this commit is at `now` if a page with the version `shown` is stale, because it lacks the
    /// change.
    pub(super) fn age_if_missing(self, shown: Option<u64>, now: Instant) -> Option<Duration> {
        let is_stale = shown.is_some_and(|shown| shown < self.version);
        is_stale.then(|| now.saturating_duration_since(self.at))
    }
}

impl RowVersions {
    pub(super) fn new(ttl: Duration) -> Self {
        let rows = HashMap::default();
        Self { rows, ttl }
    }

    /// Returns the newest version of the row `key` that is known to be committed.
    pub(super) fn newest(&self, key: u64) -> Option<Commit> {
        self.rows.get(&key).and_then(|row| row.newest)
    }

    /// Records that the row `key` has changed. The version is `None` if the row has none.
    pub(super) fn changed(&mut self, key: u64, version: Option<u64>, now: Instant) {
        if let Some(row) = self.row(key) {
            row.answered = None;
            row.learn(version, now);
        }
    }

    /// Records that the database answered a query with this version of the row `key`. Returns whether the same answer
    /// was given within the TTL before.
    pub(super) fn answered(&mut self, key: u64, version: Option<u64>, now: Instant) -> bool {
        let ttl = self.ttl;
        let Some(row) = self.row(key) else {
            return false;
        };
        if version < row.newest.map(|newest| newest.version) {
            // The query began before the row changed, so it says nothing about the newest version.
            return false;
        }
        row.learn(version, now);
        let before = row.answered.replace(now);
        before.is_some_and(|before| now.saturating_duration_since(before) < ttl)
    }

    fn row(&mut self, key: u64) -> Option<&mut Row> {
        if self.rows.len() >= ROWS_MAX && !self.rows.contains_key(&key) {
            return None;
        }
        Some(self.rows.entry(key).or_default())
    }
}

impl Row {
    /// Remembers a version if it is newer than the known one.
    fn learn(&mut self, version: Option<u64>, at: Instant) {
        let Some(version) = version else {
            return;
        };
        if self.newest.is_none_or(|newest| newest.version < version) {
            if self.newest.is_some() {
                self.answered = None;
            }
            self.newest = Some(Commit { version, at });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_page_is_stale_if_a_newer_version_was_known_when_the_request_began() {
        let (mut rows, start) = (RowVersions::new(10 * SECOND), Instant::now());
        assert_eq!(rows.newest(1), None);
        rows.changed(1, Some(5), start);
        let before = rows.newest(1).unwrap();
        rows.changed(1, Some(7), start + SECOND);
        // The answer to an earlier update arrives late.
        rows.changed(1, Some(6), start + 2 * SECOND);
        let after = rows.newest(1).unwrap();
        let now = start + 3 * SECOND;
        assert_eq!(before.age_if_missing(Some(5), now), None);
        assert_eq!(before.age_if_missing(Some(4), now), Some(3 * SECOND));
        assert_eq!(after.age_if_missing(Some(6), now), Some(2 * SECOND));
        assert_eq!(after.age_if_missing(Some(7), now), None);
        assert_eq!(after.age_if_missing(None, now), None);
    }

    #[test]
    fn a_query_is_a_duplicate_if_its_answer_was_known() {
        let (mut rows, start) = (RowVersions::new(10 * SECOND), Instant::now());
        let at = |seconds| start + seconds * SECOND;
        assert!(!rows.answered(1, Some(1), at(0)));
        assert!(rows.answered(1, Some(1), at(9)));
        assert!(!rows.answered(2, Some(1), at(9)));
        assert!(!rows.answered(1, Some(1), at(19)), "the TTL is over");
        rows.changed(1, Some(2), at(20));
        assert!(!rows.answered(1, Some(1), at(20)), "it began before");
        assert!(!rows.answered(1, Some(2), at(21)), "the row has changed");
        assert!(rows.answered(1, Some(2), at(22)));
        assert!(
            !rows.answered(1, Some(3), at(23)),
            "somebody else changed it"
        );
    }

    #[test]
    fn rows_without_versions_have_duplicates_but_are_never_stale() {
        let (mut rows, now) = (RowVersions::new(10 * SECOND), Instant::now());
        assert!(!rows.answered(1, None, now));
        assert!(rows.answered(1, None, now));
        rows.changed(1, None, now);
        assert_eq!(rows.newest(1), None);
        assert!(!rows.answered(1, None, now));
    }
}
