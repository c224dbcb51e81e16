//! The sizes that a server has reported for keys which it had before the run.

use std::collections::{HashMap, HashSet};

use super::key_sizes::{Key, SMALL_BYTES};
use super::request::Request;

/// The application can store a missing key at any time, when requests for it are already under way. Few values in a cache are larger.
const MISSING_BYTES: u64 = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct MeasuredSizes {
    /// These sizes are exact, because a run is stopped if one of them does not fit.
    large: HashMap<Key, u64>,
    largest_small: u64,
    missing: HashSet<Key>,
}

impl MeasuredSizes {
    pub(super) fn note(&mut self, key: Key, bytes: u64) {
        if bytes == 0 {
            self.missing.insert(key);
        } else if bytes > SMALL_BYTES {
            self.large.insert(key, bytes);
        } else {
            self.largest_small = self.largest_small.max(bytes);
        }
    }

    /// Returns the size of the large keys of `request` together.
    pub(super) fn large_bytes(&self, request: &Request<'_>) -> u64 {
        let mut sum = 0_u64;
        if !self.large.is_empty() {
            request.for_each_key(|name| {
                let bytes = self.large.get(&Key::of(name)).copied();
                sum = sum.saturating_add(bytes.unwrap_or(0));
            });
        }
        sum
    }

    /// Returns how large the other keys of `request` may be together.
    pub(super) fn small_bytes(&self, request: &Request<'_>) -> u64 {
        let mut sum = self.largest_small * request.keys();
        if !self.missing.is_empty() {
            request.for_each_key(|name| {
                if self.missing.contains(&Key::of(name)) {
                    sum += MISSING_BYTES;
                }
            });
        }
        sum
    }
}
