//! A database that waits instead of computing.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::Duration;

use super::shop::Calibration;
use super::{OriginError, Page, Session};
use cachebench_support::threads::locked;

pub(super) const NAME: &str = "a database with fixed times";

/// Clones share their rows, and each is a session.
#[derive(Debug, Clone)]
pub(super) struct Fixed {
    page_time: Duration,
    update_time: Duration,
    body: Arc<[u8]>,
    /// The number of updates of each row that has had any.
    versions: Arc<Mutex<HashMap<u64, u64>>>,
}

impl Fixed {
    pub(super) fn new(
        page_time: Duration,
        update_time: Duration,
        page_bytes: usize,
    ) -> (Self, Calibration) {
        let database = Self {
            page_time,
            update_time,
            body: vec![b'x'; page_bytes].into(),
            versions: Arc::default(),
        };
        (
            database,
            Calibration {
                page_time,
                page_bytes,
                planned: None,
                has_rows: true,
            },
        )
    }
}

impl Session for Fixed {
    /// As in a real database, a query sees the row as it was when the query began.
    fn page(&mut self, key: u64) -> Result<Page, OriginError> {
        let version = locked(&self.versions).get(&key).copied().unwrap_or(0);
        sleep(self.page_time);
        Ok(Page {
            version: Some(version),
            body: Arc::clone(&self.body),
        })
    }

    fn update(&mut self, key: u64) -> Result<Option<u64>, OriginError> {
        sleep(self.update_time);
        let mut versions = locked(&self.versions);
        let version = versions.entry(key).or_default();
        *version += 1;
        Ok(Some(*version))
    }
}
