//! The LRU clock counts time in ticks. The metadata of a key is the tick of its last access.
//!
//! The directive `lru-clock-resolution` sets the length of a tick, one second by default. Accesses within the same tick cannot be
//! ordered, which limits the precision of the sampled LRU policies.

use crate::policy::{AccessHistory, MetadataKind, PolicyParameters};
use crate::rng::Rng;
use crate::sampled::Metadata;

pub(crate) type LruClock = Clock<false>;
/// The clock of the LRM policies: the metadata of a key is the tick of its last modification.
pub(crate) type LrmClock = Clock<true>;

#[derive(Clone, Debug)]
pub(crate) struct Clock<const IS_LRM: bool> {
    resolution_ms: u32,
    now: u32,
}

impl<const IS_LRM: bool> Clock<IS_LRM> {
    fn with_resolution(resolution_ms: u32) -> Self {
        Self {
            resolution_ms: resolution_ms.max(1),
            now: 0,
        }
    }

    pub(crate) fn idle_ms(&self, metadata: u32) -> u64 {
        u64::from(self.now.wrapping_sub(metadata)) * u64::from(self.resolution_ms)
    }
}

impl<const IS_LRM: bool> Metadata for Clock<IS_LRM> {
    fn new(parameters: &PolicyParameters) -> Self {
        Self::with_resolution(parameters.lru_clock_resolution_ms)
    }

    fn kind(&self) -> MetadataKind {
        MetadataKind::LruClock(self.resolution_ms)
    }

    fn set_now_ms(&mut self, now_ms: i64) {
        // The tick count wraps at 2^32. The LRU clock computes idle times as wrapping differences, so they are right up
        // to 2^32 ticks.
        self.now = now_ms.div_euclid(i64::from(self.resolution_ms)) as u32;
    }

    fn initial(&self) -> u32 {
        self.now
    }

    fn on_access(&self, metadata: u32, _: &mut Rng) -> u32 {
        if IS_LRM { metadata } else { self.now }
    }

    fn on_modify(&self, metadata: u32) -> u32 {
        if IS_LRM { self.now } else { metadata }
    }

    fn encode(&self, history: AccessHistory) -> u32 {
        let ticks = history.idle_ms / u64::from(self.resolution_ms);
        self.now
            .wrapping_sub(u32::try_from(ticks).unwrap_or(u32::MAX))
    }

    fn history(&self, metadata: u32) -> AccessHistory {
        AccessHistory {
            idle_ms: self.idle_ms(metadata),
            frequency: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_time_is_a_difference_of_ticks() {
        let mut clock = LruClock::with_resolution(1000);
        clock.set_now_ms(999);
        let metadata = clock.initial();
        clock.set_now_ms(1000);
        assert_eq!(
            clock.idle_ms(metadata),
            1000,
            "one millisecond, but another tick"
        );
        clock.set_now_ms(1_700_000_000_123);
        let encoded = |idle_ms| {
            let history = AccessHistory {
                idle_ms,
                frequency: None,
            };
            clock.idle_ms(clock.encode(history))
        };
        assert_eq!(encoded(5_500), 5_000);
        assert_eq!(encoded(u64::MAX), u64::from(u32::MAX) * 1000);
    }
}
