//! Collects what is needed of the requests of a trace or a workload, one request after the other.

use std::borrow::Cow;

use super::access_log::{Access, KeyGrowth};
use cachebench_sizing::SizingErrorExt as _;
use cachebench_sizing::error::SizingError;
use cachebench_sizing::fit::evidence::UNSIZED_MAX;
use cachebench_sizing::log::Log;
use cachebench_sizing::log::touches::{Action, KeyUse, TouchCollector};

/// The keys have no names, so those with each of [`KeyGrowth::ALL`] are one pattern.
const PATTERNS: [&str; KeyGrowth::ALL.len()] = ["*", "same", "per_visitor", "flash"];

/// How the keys of a pattern of a profile grow.
pub(super) fn growth(pattern: &str) -> Option<KeyGrowth> {
    let place = PATTERNS.iter().position(|name| *name == pattern)?;
    KeyGrowth::ALL.get(place).copied()
}

/// What the requests of a trace say about the memory that they need. Takes about 96 bytes for each key, and at most 32 MB besides.
#[derive(Debug, Clone)]
pub struct UsageProfile {
    traffic_factor: f64,
    is_steady: bool,
    collected: Box<TouchCollector>,
    finished: Option<Box<Log>>,
}

impl UsageProfile {
    /// Starts a profile for a sale with `traffic_factor` times today's requests.
    #[must_use]
    pub fn new(traffic_factor: f64) -> Self {
        Self {
            traffic_factor,
            is_steady: false,
            collected: Box::default(),
            finished: None,
        }
    }

    /// Says that the same keys stay popular, as in a generated workload. Then nothing has to be estimated that a long time shows.
    #[must_use]
    pub fn steady(mut self) -> Self {
        self.is_steady = true;
        self
    }

    /// Adds the next request, which was sent `at_ms` milliseconds after any fixed time.
    pub fn request(&mut self, at_ms: u64, access: Access) {
        let known = self
            .collected
            .keys
            .get(access.key as usize)
            .map_or(0, |key| key.bytes);
        let sizes = [access.bytes, known, access.similar_bytes];
        self.collected.add(KeyUse {
            at_ms,
            key: access.key,
            pattern: access.growth as u8,
            action: match access.is_read {
                true => Action::Read,
                false => Action::Write,
            },
            ttl_s: None,
            context: None,
            bytes: sizes.into_iter().find(|bytes| *bytes > 0).unwrap_or(0),
        });
    }

    /// Notes that a key expires or is deleted now, so that its next read misses in a cache of any size. If keys are removed at
    /// about the same time after they were stored, that is taken for their TTL.
    pub fn remove(&mut self, key: u32) {
        self.collected.remove(key);
    }

    /// Completes the profile after the last request.
    ///
    /// # Errors
    ///
    /// When the traffic factor is out of range, when the trace is too short or has no reads, or when too few requests tell how large their values are.
    pub fn finish(mut self) -> Result<Self, SizingError> {
        SizingError::check_traffic_factor(self.traffic_factor)?;
        let log = self.log().into_owned();
        log.check_length(self.traffic_factor)?;
        let keys: f64 = log.patterns.iter().map(|one| one.keys).sum();
        let sized: usize = log.patterns.iter().map(|one| one.bytes.len()).sum();
        let unsized_share = 1.0 - sized as f64 / keys;
        if unsized_share > UNSIZED_MAX {
            return Err(SizingError::NoSizes { unsized_share });
        }
        (self.collected, self.finished) = (Box::default(), Some(Box::new(log)));
        Ok(self)
    }

    pub(super) fn log(&self) -> Cow<'_, Log> {
        let finish = || {
            let mut log =
                TouchCollector::clone(&self.collected).finish(&PATTERNS.map(str::to_owned));
            log.is_steady = self.is_steady;
            Cow::Owned(log)
        };
        self.finished.as_deref().map_or_else(finish, Cow::Borrowed)
    }
}
