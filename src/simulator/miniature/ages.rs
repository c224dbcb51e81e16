//! Follows how long the keys of a miniature are idle before they are evicted.

use crate::by_key::ByKey;
use cachebench_traffic::fates::Spells;

/// The idle spells of each pattern.
pub(super) struct Ages {
    /// When each stored key was last used, in microseconds of the traffic.
    used_us: ByKey<Option<u64>>,
    /// The cache is not warm before this time, so spells count from it.
    since_us: u64,
    pub(super) spells: Vec<Spells>,
}

/// The pattern of a key, and the number of real keys for which it stands.
pub(super) type Owner = (usize, f64);

impl Ages {
    pub(super) fn new(patterns: usize, since_s: f64) -> Self {
        Self {
            used_us: ByKey::default(),
            since_us: (since_s * 1e6) as u64,
            spells: vec![Spells::default(); patterns],
        }
    }

    pub(super) fn begin_spell(&mut self, key: u32, now_s: f64) {
        self.used_us.set(key, Some((now_s * 1e6) as u64));
    }

    /// Ends the spell of a key, if it has one.
    pub(super) fn end_spell(
        &mut self,
        key: u32,
        (pattern, weight): Owner,
        now_s: f64,
        is_evicted: bool,
    ) {
        let now_us = (now_s * 1e6) as u64;
        if let Some(used_us) = self.used_us.set(key, None)
            && now_us >= self.since_us
        {
            let idle_us = (self.since_us.saturating_sub(used_us), now_us - used_us);
            self.spells[pattern].add(idle_us, is_evicted, (weight.round() as u64).max(1));
        }
    }
}
