//! The loop of every simulation: phases take turns, and each chunk of a turn's requests goes to all caches.
//!
//! There are two kinds of chunks. Requests for whole keys are ten times as fast as steps, which each cache executes as commands.

use super::counts::Counts;
use super::error::SimulateError;
use super::key_sampling::KeySampling;

/// Receives the share of some work that is done.
pub type OnProgress<'a> = &'a dyn Fn(f64);

/// The requests of a plan in virtual time.
pub(super) trait Source {
    type Chunk;

    /// Begins the next turn of a phase, or returns `None` at the end of the plan.
    fn next_turn(&mut self) -> Result<Option<TurnStart>, SimulateError>;

    /// Replaces `chunk` by the next requests of the turn. Returns false at the end of the turn.
    fn read(&mut self, chunk: &mut Self::Chunk) -> Result<bool, SimulateError>;

    /// The share of the plan's requests that have been read, if their number is known.
    fn share_done(&mut self) -> Option<f64>;
}

/// Caches that get the chunks of a source `S`.
pub(super) trait Caches<S: Source> {
    /// Takes a chunk from `source`, which it may read while the caches are busy with the one before. Returns false when they have
    /// processed the whole turn.
    fn process(&mut self, source: &mut S, turn: TurnStart) -> Result<bool, SimulateError>;

    fn end_turn(&mut self, source: &S, phase: usize) -> Turn;

    /// Whether further requests would be of no use.
    fn has_given_up(&self, _source: &S) -> bool {
        false
    }
}

#[derive(Clone, Copy)]
pub(super) struct TurnStart {
    pub(super) phase: usize,
    /// When the phase started.
    pub(super) began_ms: u64,
}

/// The state at the end of a turn of a phase.
pub(super) struct Turn {
    pub(super) phase: usize,
    /// The counts of each cache.
    pub(super) counts: Vec<Counts>,
    /// It has the number of requests for all keys.
    pub(super) sampling: KeySampling,
}

/// Sends all requests of `source` to `caches`. Returns `None` if these give up.
pub(super) fn drive<S: Source>(
    source: &mut S,
    caches: &mut impl Caches<S>,
    progress: OnProgress<'_>,
) -> Result<Option<Vec<Turn>>, SimulateError> {
    let mut turns = Vec::new();
    while let Some(turn) = source.next_turn()? {
        while caches.process(source, turn)? {
            if caches.has_given_up(source) {
                return Ok(None);
            }
            if let Some(share) = source.share_done() {
                progress(share);
            }
        }
        turns.push(caches.end_turn(source, turn.phase));
    }
    Ok(Some(turns))
}

/// Calls `accept` with each chunk of `source`, for callers that have no caches.
pub(super) fn read_all<S: Source>(
    source: &mut S,
    chunk: &mut S::Chunk,
    mut accept: impl FnMut(&S::Chunk),
) -> Result<(), SimulateError> {
    while source.next_turn()?.is_some() {
        while source.read(chunk)? {
            accept(chunk);
        }
    }
    Ok(())
}
