//! Records the timeline and the worst second of each phase in a simulated cache. It reads the cache's totals when a step of time or a
//! turn ends, so that a request costs nothing more.

use super::counts::Counts;
use cachebench_model::recording::cache_timeline::recorder::{Recorder, step_end_ms};
use cachebench_model::recording::cache_timeline::{CacheInterval, CacheState, CacheTimeline};
use cachebench_model::recording::peaks::Peak;

/// The counts of single seconds are kept for phases of up to 48 days.
const SECONDS_MAX: u64 = 1 << 22;

#[derive(Debug, Default)]
pub(super) struct Timelines {
    /// The phase whose turn it is, and the end of its current step.
    phase: usize,
    ends_ms: u64,
    /// The totals that `phases` already have.
    counted: Counts,
    phases: Vec<Option<Track>>,
}

#[derive(Debug, Default)]
struct Track {
    began_ms: u64,
    /// When the current step began, since the start of the phase.
    step_ms: u64,
    /// The misses, reads and errors so far in the second of that step.
    misses: u64,
    reads: u64,
    errors: u64,
    peak: Peak,
    peak_errors: Peak,
    recorder: Recorder,
}

impl Timelines {
    /// Begins or continues a turn of a phase that started at `began_ms`.
    pub(super) fn enter(&mut self, phase: usize, began_ms: u64) {
        self.phases
            .resize_with(self.phases.len().max(phase + 1), || None);
        let track = self.phases[phase].get_or_insert_with(|| Track {
            began_ms,
            ..Track::default()
        });
        self.ends_ms = began_ms.saturating_add(step_end_ms(track.step_ms));
        self.phase = phase;
    }

    /// Whether [`Self::count`] must precede a request at `now_ms`.
    #[inline(always)]
    pub(super) fn is_due(&self, now_ms: u64) -> bool {
        now_ms >= self.ends_ms
    }

    /// Gives the current step what `totals` has gained since the last call, and then moves on to `now_ms`.
    #[cold]
    pub(super) fn count(&mut self, now_ms: u64, totals: &Counts, state: Option<CacheState>) {
        let Some(Some(track)) = self.phases.get_mut(self.phase) else {
            self.ends_ms = u64::MAX;
            return;
        };
        let before = std::mem::replace(&mut self.counted, *totals);
        let hits = totals.hits - before.hits;
        let misses = totals.misses - before.misses;
        let second = track.step_ms / 1000;
        track.misses += misses;
        note_second(&mut track.peak, second, track.misses);
        // The writes of a log's initial keys are taken back.
        track.errors +=
            (totals.failed + totals.rejected).saturating_sub(before.failed + before.rejected);
        note_second(&mut track.peak_errors, second, track.errors);
        let gained = CacheInterval {
            operations: (totals.writes + hits + misses).saturating_sub(before.writes),
            hits,
            // As in the timeline of a run, a failed read counts as a miss, because the application then asks its database.
            misses: misses + totals.failed_reads - before.failed_reads,
            state,
            ..CacheInterval::default()
        };
        track.recorder.add(track.step_ms, &gained);
        track.reads += gained.reads();
        if track.misses > 0 {
            track
                .recorder
                .add_second(track.step_ms / 1000, track.misses, Some(track.reads));
        }
        let step_ms = now_ms.saturating_sub(track.began_ms);
        if step_ms / 1000 != track.step_ms / 1000 {
            track.misses = 0;
            track.reads = 0;
            track.errors = 0;
        }
        track.step_ms = step_ms;
        self.ends_ms = track.began_ms.saturating_add(step_end_ms(step_ms));
    }

    /// Like [`Self::count`], and lets the timeline last until `now_ms`.
    pub(super) fn end_turn(&mut self, now_ms: u64, totals: &Counts, state: Option<CacheState>) {
        self.count(now_ms, totals, state);
        self.count(now_ms, totals, state);
        self.ends_ms = u64::MAX;
    }

    /// Returns the timeline and the worst second of a phase that has ended.
    pub(super) fn of(&self, phase: usize) -> Option<(CacheTimeline, Peak)> {
        let track = self.phases.get(phase)?.as_ref()?;
        Some((track.recorder.finish(track.began_ms), track.peak.clone()))
    }

    pub(super) fn peak_errors(&self, phase: usize) -> Option<Peak> {
        Some(self.phases.get(phase)?.as_ref()?.peak_errors.clone())
    }
}

/// Sets the `count` of the current `second` of a phase.
fn note_second(peak: &mut Peak, second: u64, count: u64) {
    if count == 0 {
        return;
    }
    peak.raise(second, count);
    if second >= SECONDS_MAX {
        peak.by_second = Vec::new();
        return;
    }
    peak.by_second.resize(second as usize, 0);
    peak.by_second.push(count);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parallel_phases_have_their_own_seconds() {
        let mut timelines = Timelines::default();
        let mut totals = Counts::default();
        for (phase, at_ms, misses) in [
            (0, 500, 3),
            (1, 900, 10),
            (0, 1499, 4),
            (0, 1500, 6),
            (1, 7600, 9),
            (1, 8499, 2),
            (1, 8500, 1),
        ] {
            timelines.enter(phase, 500);
            timelines.count(at_ms, &totals, None);
            totals.misses += misses;
            timelines.end_turn(at_ms, &totals, None);
        }
        let found = [0, 1, 2].map(|phase| {
            let (timeline, peak) = timelines.of(phase)?;
            let highest = timeline
                .intervals
                .iter()
                .map(|interval| interval.peak_misses)
                .max();
            assert_eq!(highest, Some(peak.count));
            Some((peak.count, peak.second?, timeline.elapsed_s()))
        });
        assert_eq!(found, [Some((7, 0, 1.0)), Some((11, 7, 8.0)), None]);
    }
}
