//! Finds the second of each phase in which a simulated cache has the most misses. It reads the
//! cache's total when a second or a turn ends, so that a miss costs nothing more.

#[derive(Debug, Default)]
pub(super) struct WorstSeconds {
    /// The phase whose turn it is, and the end of its current second.
    phase: usize,
    ends_ms: u64,
    /// The total of the misses that `phases` already have.
    counted: u64,
    phases: Vec<Option<Second>>,
}

/// The current second of a phase, and its most misses in any second so far.
#[derive(Debug, Clone, Copy)]
struct Second {
    ends_ms: u64,
    misses: u64,
    peak: u64,
}

impl WorstSeconds {
    /// Begins or continues a turn of a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        self.phases.resize(self.phases.len().max(phase + 1), None);
        let first = Second {
            ends_ms: began_ms.saturating_add(1000),
            misses: 0,
            peak: 0,
        };
        self.ends_ms = self.phases[phase].get_or_insert(first).ends_ms;
        self.phase = phase;
    }

    #[inline(always)]
    pub(super) fn pass_time(&mut self, now_ms: u64, total: u64) {
        if now_ms >= self.ends_ms {
            self.count(now_ms, total);
        }
    }

    /// Gives the current second the misses since the last call, and then moves on to `now_ms`.
    #[cold]
    pub(super) fn count(&mut self, now_ms: u64, total: u64) {
        let Some(Some(second)) = self.phases.get_mut(self.phase) else {
            self.ends_ms = u64::MAX;
            return;
        };
        second.misses += total - std::mem::replace(&mut self.counted, total);
        second.peak = second.peak.max(second.misses);
        if let Some(beyond_ms) = now_ms.checked_sub(second.ends_ms) {
            self.ends_ms = now_ms.saturating_add(1000 - beyond_ms % 1000);
            (second.ends_ms, second.misses) = (self.ends_ms, 0);
        }
    }

    pub(super) fn peak(&self, phase: usize) -> Option<u64> {
        Some(self.phases.get(phase)?.as_ref()?.peak)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parallel_phases_have_their_own_seconds() {
        let (mut seconds, mut total) = (WorstSeconds::default(), 0);
        for (phase, at_ms, misses) in [
            (0, 500, 3),
            (1, 900, 10),
            (0, 1499, 4),
            (0, 1500, 6),
            (1, 7600, 9),
            (1, 8499, 2),
            (1, 8500, 1),
        ] {
            seconds.enter(phase, 500);
            seconds.pass_time(at_ms, total);
            total += misses;
            seconds.count(at_ms, total);
        }
        assert_eq!(
            [0, 1, 2].map(|phase| seconds.peak(phase)),
            [Some(7), Some(11), None]
        );
    }
}
