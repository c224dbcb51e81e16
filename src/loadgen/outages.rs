//! Finds the times in which none of a worker's requests succeeded, although it kept trying.

use std::ops::Range;

use super::counts::Counts;
use super::stalls::StallWatch;
use cachebench_model::recording::outages::OutageKind;

/// Failures must go on for this long. A single lost connection is no outage.
const FAILING_MIN_NS: u64 = 50_000_000;
/// Without any failure, replies must be missing for this long.
const SILENCE_MIN_NS: u64 = 1_000_000_000;
/// This many error replies in a row are no chance if fewer than one in as many requests failed before.
const ERRORS_MIN: u64 = 10;
const OUTAGES_MAX: usize = 100;
/// The errors by which a server or a proxy says that it cannot serve a request at the moment.
const UNAVAILABLE: [&[u8]; 7] = [
    b"BUSY",
    b"CLUSTERDOWN",
    b"ERR",
    b"LOADING",
    b"MASTERDOWN",
    b"READONLY",
    b"SERVER_ERROR",
];

/// `kind` is the first word of an error. Some proxies have no codes, as in `upstream failure`.
pub(super) fn means_unavailable(kind: &[u8]) -> bool {
    UNAVAILABLE.contains(&kind) || !kind.first().is_some_and(u8::is_ascii_uppercase)
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    pub during_ns: Range<u64>,
    pub has_ended: bool,
    pub kind: OutageKind,
}

#[derive(Debug, Default)]
pub(super) struct Outages {
    gaps: Vec<Gap>,
    /// The time of the last success, and the counters then.
    served_ns: u64,
    served: Counts,
    /// The time of the first sign of trouble since the last success.
    from_ns: Option<u64>,
    /// What has made the present trouble an outage.
    kind: Option<OutageKind>,
    unavailable: u64,
}

impl Outages {
    /// Notes a batch of replies that has taken the counters from `before` to `after`. `is_unavailable` is about its last error.
    #[inline]
    pub(super) fn note_replies(
        &mut self,
        now_ns: u64,
        before: &Counts,
        after: &Counts,
        is_unavailable: bool,
    ) {
        let replies = after.operations - before.operations;
        let errors = after.errors - before.errors;
        if replies > errors || errors > 0 && !is_unavailable {
            if self.from_ns.is_some() {
                self.end(now_ns, true);
            }
            self.served_ns = now_ns;
            self.served = *after;
        } else if errors > 0 {
            self.unavailable += errors;
            let is_unusual = self.served.errors * ERRORS_MIN < self.served.operations;
            let kind = (is_unusual && self.unavailable >= ERRORS_MIN).then_some(OutageKind::Errors);
            self.note_trouble(now_ns..now_ns, kind);
        }
    }

    /// Notes that requests which were sent at `since_ns` are lost, or that the last connection cannot be opened again.
    pub(super) fn note_failure(&mut self, since_ns: u64, now_ns: u64) {
        self.note_trouble(since_ns..now_ns, Some(OutageKind::Unreachable));
    }

    /// Notes that requests have been pending without any reply `during_ns`. Time in which the worker did not run is no silence of the
    /// server.
    pub(super) fn note_silence(&mut self, during_ns: Range<u64>, watch: &StallWatch) {
        if watch.present_ns(&during_ns) >= SILENCE_MIN_NS {
            self.note_trouble(during_ns, Some(OutageKind::Silence));
        }
    }

    #[cold]
    fn note_trouble(&mut self, during_ns: Range<u64>, kind: Option<OutageKind>) {
        let from_ns = *self
            .from_ns
            .get_or_insert(during_ns.start.max(self.served_ns));
        let is_news = matches!(self.kind, None | Some(OutageKind::Silence));
        if is_news && during_ns.end >= from_ns + FAILING_MIN_NS {
            self.kind = kind.or(self.kind);
        }
    }

    #[cold]
    fn end(&mut self, now_ns: u64, has_ended: bool) {
        self.unavailable = 0;
        let Some((from_ns, kind)) = self.from_ns.take().zip(self.kind.take()) else {
            return;
        };
        self.gaps.push(Gap {
            during_ns: from_ns..now_ns.max(from_ns),
            has_ended,
            kind,
        });
        let length =
            |index: &usize| self.gaps[*index].during_ns.end - self.gaps[*index].during_ns.start;
        if self.gaps.len() > OUTAGES_MAX
            && let Some(shortest) = (0..self.gaps.len()).min_by_key(length)
        {
            self.gaps.remove(shortest);
        }
    }

    pub(super) fn finish(&mut self, now_ns: u64) -> Vec<Gap> {
        self.end(now_ns, false);
        std::mem::take(&mut self.gaps)
    }
}

/// Returns the times in which neither of two workers had a success.
pub(super) fn common(mine: &[Gap], theirs: &[Gap]) -> Vec<Gap> {
    let pairs = mine
        .iter()
        .flat_map(|own| theirs.iter().map(move |other| (own, other)));
    let both = pairs.map(|(own, other)| Gap {
        during_ns: own.during_ns.start.max(other.during_ns.start)
            ..own.during_ns.end.min(other.during_ns.end),
        has_ended: own.has_ended || other.has_ended,
        kind: own.kind,
    });
    both.filter(|gap| !gap.during_ns.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[derive(Default)]
    struct Worker {
        outages: Outages,
        counts: Counts,
    }

    impl Worker {
        /// Lets a reply arrive in each of the milliseconds, with this `error` or none.
        fn replies(&mut self, times_ms: Range<u64>, error: Option<&[u8]>) {
            for ms in times_ms {
                let before = self.counts;
                self.counts.operations += 1;
                self.counts.errors += u64::from(error.is_some());
                let is_unavailable = error.is_some_and(means_unavailable);
                (self.outages).note_replies(ms * MS, &before, &self.counts, is_unavailable);
            }
        }

        fn found_ms(mut self, end_ms: u64) -> Vec<(Range<u64>, bool, OutageKind)> {
            let gaps = self.outages.finish(end_ms * MS).into_iter();
            gaps.map(|gap| {
                (
                    gap.during_ns.start / MS..gap.during_ns.end / MS,
                    gap.has_ended,
                    gap.kind,
                )
            })
            .collect()
        }
    }

    #[test]
    fn an_outage_lasts_from_the_first_failure_to_the_next_success() {
        let mut worker = Worker::default();
        worker.replies(0..100, None);
        worker.outages.note_failure(100 * MS, 101 * MS);
        worker.replies(900..1000, None);
        for ms in [1000, 1040, 1080] {
            worker.outages.note_failure(ms * MS, ms * MS);
        }
        worker.replies(2000..2500, Some(b"LOADING"));
        worker.replies(2500..2600, None);
        assert_eq!(
            worker.found_ms(3000),
            [(1000..2500, true, OutageKind::Unreachable)]
        );
    }

    #[test]
    fn errors_are_an_outage_only_if_they_are_new_and_not_about_the_request() {
        let found = |successes_ms, error| {
            let mut worker = Worker::default();
            worker.replies(0..successes_ms, None);
            worker.replies(100..300, Some(error));
            worker.found_ms(300)
        };
        assert_eq!(found(100, b"ERR"), [(100..300, false, OutageKind::Errors)]);
        assert_eq!(found(0, b"ERR"), []);
        assert_eq!(found(100, b"OOM"), []);
    }

    #[test]
    fn a_silent_server_is_an_outage_but_a_stopped_worker_is_not() {
        let found = |step_ms| {
            let mut worker = Worker::default();
            worker.replies(0..100, None);
            let mut watch = StallWatch::new(100 * MS);
            for ms in (100..=3100).step_by(step_ms) {
                watch.turn(ms * MS);
                worker.outages.note_silence(100 * MS..ms * MS, &watch);
            }
            worker.replies(3101..3102, None);
            worker.found_ms(4000)
        };
        assert_eq!(found(5), [(100..3101, true, OutageKind::Silence)]);
        assert_eq!(found(3000), []);
    }

    #[test]
    fn the_first_success_of_any_worker_ends_an_outage() {
        let gap = |during_ns| Gap {
            during_ns,
            has_ended: true,
            kind: OutageKind::Unreachable,
        };
        assert_eq!(common(&[gap(1..9), gap(20..30)], &[gap(2..7)]), [gap(2..7)]);
    }
}
