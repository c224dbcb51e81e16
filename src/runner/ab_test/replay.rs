//! Runs an interleaved A/B test with a recorded trace: all servers get the same requests, in alternating time slices.
//!
//! Every launch replays the complete trace on new servers, because a cache filled by an earlier replay would behave
//! differently. The time slices of a replay are combined into parts of equal length. Each part gives one pair of
//! measurements, of the baseline and the candidate.

use std::time::Instant;

use super::AbProgress;
use super::gauges::{Gauges, Usage};
use super::servers::AbServers;
use super::timed::{AbRun, resized};
use crate::RunError;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_loadgen::{InterleavedLoad, SliceResult, ThreadUsage, TraceReplay};
use cachebench_targets::Info;
use cachebench_verdicts::gate::ab::PAIRS_A_LAUNCH;
use cachebench_verdicts::gate::{CacheFigures, Replayed};

/// Minimum length of a time slice, as a multiple of the median latency. Shorter slices would mostly measure their own
/// start and end.
const SLICE_IN_MEDIANS: u64 = 10;
/// Maximum number of launches, that is, of replays on new servers. A short trace gives only one or two pairs per
/// launch.
const LAUNCHES_MAX: usize = 30;
/// Number of requests in the first time slice, as a multiple of the number that can be in flight at the same time.
const FIRST_SLICE: usize = 8;
/// Minimum and maximum number of requests in a time slice.
const SLICE_REQUESTS: (f64, f64) = (16.0, 65_536.0);

/// The measurements of all servers during one part of the trace.
struct TracePart {
    turns: Vec<SliceResult>,
    usage: Vec<Usage>,
}

/// The state of a running replay.
#[derive(Default)]
struct Replay {
    stretches: Vec<TracePart>,
    /// The measurements of each server since the start of the trace.
    totals: Vec<SliceResult>,
    /// Number of requests sent to each server so far.
    requests: u64,
    is_whole: bool,
}

impl<'a> AbRun<'a> {
    /// Whether the test may start new servers once more.
    pub(super) fn has_launches(&self) -> bool {
        self.left_out.is_none() && (self.load.recorded.is_none() || self.launches < LAUNCHES_MAX)
    }

    /// Replays the trace once on new servers. If the replay fails, the measurements until then are kept.
    pub(super) fn replay(
        &mut self,
        sides: &mut AbServers<'a>,
        wanted: usize,
    ) -> Result<(), RunError> {
        let (mut turns, traces) = self.connect(sides)?;
        let began = (Instant::now(), ThreadUsage::now());
        let before = caches(sides);
        self.gauges.watch_threads(sides);
        let mut replay = Replay::default();
        let ended = self.stretches(&mut replay, &traces, &mut turns, sides);
        self.keep(&replay, &before, &caches(sides), wanted);
        self.note_competition(began);
        self.launches += 1;
        ended
    }

    fn stretches(
        &mut self,
        replay: &mut Replay,
        traces: &[TraceReplay],
        turns: &mut InterleavedLoad,
        sides: &mut AbServers<'a>,
    ) -> Result<(), RunError> {
        let load = &self.load;
        let mut requests =
            FIRST_SLICE * load.pipeline.max(1) as usize * load.clients.max(1) as usize;
        let mut stretch_ns = nanoseconds(self.contest.timing.pair / 2);
        let phase = self.contest.plans()[0].phases.get(self.contest.phase);
        let longest_ns = phase
            .and_then(|phase| phase.load()?.until.elapsed())
            .map_or(u64::MAX, nanoseconds);
        while !replay.is_whole {
            let before = Gauges::begin(sides, false);
            let mut played: Vec<SliceResult> = Vec::new();
            while !replay.is_whole && active_ns(&played) < stretch_ns {
                let more = turns
                    .play_recorded(traces, requests, self.interrupt)
                    .map_err(|fault| self.fault(&fault))?;
                let slices = turns.take_results().map_err(|fault| self.fault(&fault))?;
                self.gauges.note_stalls(&turns.take_stalls());
                requests = self.next_slice(requests, &slices);
                add(&mut played, slices);
                replay.is_whole =
                    !more || active_ns(&replay.totals) + active_ns(&played) >= longest_ns;
            }
            if turns.taken() == replay.requests {
                // The trace had already ended. A part without requests would have no hit ratio and no latency.
                break;
            }
            let usage = self.gauges.read(sides, &before);
            add(&mut replay.totals, played.clone());
            replay.requests = turns.taken();
            replay.stretches.push(TracePart {
                turns: played,
                usage,
            });
            self.tell(AbProgress::Replaying {
                requests: replay.requests,
            });
            if replay.stretches.len() == 2 * PAIRS_A_LAUNCH {
                replay.join_neighbours();
                stretch_ns = stretch_ns.saturating_mul(2);
            }
        }
        Ok(())
    }

    /// Returns the number of requests for the next time slice, so that it takes the slowest server about the wanted
    /// time.
    fn next_slice(&mut self, requests: usize, slices: &[SliceResult]) -> usize {
        let medians = slices
            .iter()
            .map(|turn| turn.latency.value_at_quantile(0.5));
        let least_ns = medians.max().unwrap_or(0).saturating_mul(SLICE_IN_MEDIANS);
        let wanted_ns = (self.contest.timing.slice.as_nanos() as f64).max(least_ns as f64);
        let took_ns = slices.iter().map(|turn| turn.active_ns).max().unwrap_or(0);
        resized(requests as f64, wanted_ns, took_ns).clamp(SLICE_REQUESTS.0, SLICE_REQUESTS.1)
            as usize
    }

    fn keep(
        &mut self,
        replay: &Replay,
        before: &[Option<Info>],
        after: &[Option<Info>],
        wanted: usize,
    ) {
        // The first part of the trace is the warm-up, unless it is the only part.
        let counted = replay
            .stretches
            .iter()
            .skip(usize::from(replay.stretches.len() > 1));
        let pairs = counted.filter_map(|part| self.samples(&part.turns, &part.usage, &[]));
        self.pairs.extend(pairs.collect::<Vec<_>>());
        self.tell(AbProgress::Measured {
            pairs: self.pairs.len(),
            wanted,
        });
        let cache = |place: usize| {
            let turn = replay.totals.get(place)?;
            let before = before.get(place).and_then(Option::as_ref);
            let after = after.get(place).and_then(Option::as_ref);
            Some(cache_figures(turn, before, after))
        };
        let last = replay.totals.len().saturating_sub(1);
        if let (Some(baseline), Some(candidate)) = (cache(0), cache(last)) {
            self.replays.push(Replayed {
                requests: replay.requests,
                is_whole: replay.is_whole,
                baseline,
                candidate,
            });
        }
    }
}

impl Replay {
    fn join_neighbours(&mut self) {
        let mut joined: Vec<TracePart> = Vec::with_capacity(PAIRS_A_LAUNCH);
        for (number, stretch) in std::mem::take(&mut self.stretches).into_iter().enumerate() {
            match joined.last_mut() {
                Some(before) if number % 2 == 1 => {
                    add(&mut before.turns, stretch.turns);
                    for (usage, next) in before.usage.iter_mut().zip(stretch.usage) {
                        *usage = usage.followed_by(next);
                    }
                }
                _ => joined.push(stretch),
            }
        }
        self.stretches = joined;
    }
}

/// Adds the measurements of a time slice to the earlier measurements of each server.
pub(super) fn add(before: &mut Vec<SliceResult>, more: Vec<SliceResult>) {
    if before.is_empty() {
        *before = more;
        return;
    }
    for (turn, more) in before.iter_mut().zip(&more) {
        turn.add(more);
    }
}

/// Returns how long the first server has been working on its time slices.
fn active_ns(played: &[SliceResult]) -> u64 {
    played.first().map_or(0, |turn| turn.active_ns)
}

/// Reads INFO from every server. `None` for a server that does not answer.
fn caches(sides: &mut AbServers<'_>) -> Vec<Option<Info>> {
    sides
        .present()
        .map(|side| side.control().sampled_info().ok())
        .collect()
}

fn cache_figures(turn: &SliceResult, before: Option<&Info>, after: Option<&Info>) -> CacheFigures {
    let evicted = |info: &Info| info.count("evicted_keys");
    CacheFigures {
        hits: turn.counts.hits,
        misses: turn.counts.misses,
        keys: after.map(Info::keys),
        used_memory_bytes: after.map(|info| info.count("used_memory")),
        evicted_keys: before
            .zip(after)
            .map(|(before, after)| evicted(after).saturating_sub(evicted(before))),
    }
}
