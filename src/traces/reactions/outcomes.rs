//! What the lookups of a replay have found in one cache, and which commands that cache gets for it.

use super::State;
use super::initial::Doubt;
use cachebench_model::recording::counts::Refills;
use cachebench_model::recording::warm_start::OpenLookups;

/// The outcome of a lookup is kept until so many later numbers were given.
const KEPT: u64 = 1 << 26;
/// Outcomes besides the bits of the states. After a lookup that has failed or was left out, the log is sent as it was recorded.
const UNKNOWN: u8 = 0;
const IN_FLIGHT: u8 = 1 << 6;
const SKIPPED: u8 = 1 << 7;

/// When a command is sent, and what depends on it.
#[derive(Debug, Clone, Default)]
pub struct Cue {
    /// Whether the log has no such command in this place.
    pub is_added: bool,
    /// Whether it creates a key that existed before the log, and so is no request.
    pub is_initial: bool,
    /// Whether it counts towards the `limit` of its phase.
    pub is_counted: bool,
    /// Whether the size of its value is that of the workload's `values`.
    pub has_default_size: bool,
    pub looks: Vec<Look>,
    /// The number of the lookup on which it depends, and the bits of the states in which it is sent.
    pub(super) when: Option<(u64, u8)>,
    /// What it counts as, if it begins a refill.
    pub(super) refill: Option<Origin>,
    /// The keys that it writes and that can turn stale, each with the time.
    pub(super) renews: Vec<(u32, u64)>,
}

/// Where a refill comes from. See [`Refills`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Recorded,
    Moved,
    MadeUp,
}

impl Cue {
    /// The cue of a command that is added after this one, and is sent under the same condition.
    pub(crate) fn for_follower(&self) -> Self {
        Self {
            is_added: true,
            is_initial: self.is_initial,
            when: self.when,
            ..Self::default()
        }
    }

    /// Makes it the default, but keeps the memory of its lists.
    #[inline]
    pub(super) fn reset(&mut self) {
        self.looks.clear();
        self.renews.clear();
        *self = Self {
            looks: std::mem::take(&mut self.looks),
            renews: std::mem::take(&mut self.renews),
            ..Self::default()
        };
    }

    /// The number of the lookup on which the command depends.
    pub fn lookup(&self) -> Option<u64> {
        self.when.map(|(lookup, _)| lookup)
    }

    /// Whether [`Outcomes::note`] must see the command.
    #[inline]
    pub fn needs_note(&self) -> bool {
        self.is_initial || self.when.is_some() || self.refill.is_some() || !self.renews.is_empty()
    }
}

/// A lookup on which commands depend, or whose outcome the log leaves open.
#[derive(Debug, Clone, Copy, Default)]
pub struct Look {
    pub number: u64,
    /// The index of its key among those that the command looks up.
    pub index: usize,
    /// Whether commands are added for it in some state.
    pub adds: bool,

    /// Whether a missing field or member is a miss.
    pub is_by_field: bool,
    /// The key, and the time before which its last write makes it stale.
    pub(super) stale: Option<(u32, u64)>,
    pub(super) doubt: Option<Doubt>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Send,
    Skip,
    /// The lookup has no reply yet.
    Wait,
}

#[derive(Debug, Default)]
pub struct Outcomes {
    of_lookups: Vec<u8>,
    /// For each key that can turn stale, when it was last written. One from before the log counts as written at its start.
    written_ns: Vec<u64>,
    pub refills: Refills,
    pub open: OpenLookups,
}

impl Outcomes {
    #[inline]
    pub fn verdict(&self, cue: &Cue) -> Verdict {
        let Some((lookup, states)) = cue.when else {
            return Verdict::Send;
        };
        match self
            .of_lookups
            .get((lookup % KEPT) as usize)
            .copied()
            .unwrap_or(UNKNOWN)
        {
            IN_FLIGHT => Verdict::Wait,
            UNKNOWN if !cue.is_added => Verdict::Send,
            state if state & states != 0 => Verdict::Send,
            _ => Verdict::Skip,
        }
    }

    /// Notes that a command is sent, or skipped.
    #[inline]
    pub fn note(&mut self, cue: &Cue, is_sent: bool) {
        match (cue.refill, is_sent) {
            (Some(Origin::Recorded), true) => self.refills.recorded += 1,
            (Some(Origin::Recorded), false) => self.refills.dropped += 1,
            (Some(Origin::Moved), true) => self.refills.moved += 1,
            (Some(Origin::MadeUp), true) => self.refills.made_up += 1,
            _ => {}
        }
        if !is_sent {
            return cue.looks.iter().for_each(|look| self.set(look, SKIPPED));
        }
        for &(key, at_ns) in &cue.renews {
            self.written_ns
                .resize(self.written_ns.len().max(key as usize + 1), 0);
            self.written_ns[key as usize] = at_ns;
        }
    }

    /// Lets the commands that depend on a lookup wait until it is [settled](Self::settle).
    pub fn expect(&mut self, look: &Look) {
        self.set(look, IN_FLIGHT);
    }

    /// Notes whether a lookup has found what it asks for; none if it has failed.
    #[inline]
    pub fn settle(&mut self, look: &Look, is_found: Option<bool>) {
        match look.doubt.zip(is_found) {
            Some((Doubt::FirstUse, true)) => self.open.first.hits += 1,
            Some((Doubt::FirstUse, false)) => self.open.first.misses += 1,
            Some((Doubt::Assumed { is_present: true }, true)) => self.open.assumed.hits += 1,
            Some((Doubt::Assumed { is_present: false }, false)) => self.open.assumed.misses += 1,
            Some((Doubt::Guessed { is_present: true }, true)) => self.open.guessed.hits += 1,
            Some((Doubt::Guessed { is_present: false }, false)) => self.open.guessed.misses += 1,
            _ => {}
        }
        let is_stale = |(key, before_ns): (u32, u64)| {
            self.written_ns.get(key as usize).copied().unwrap_or(0) < before_ns
        };
        let state = is_found.map(|is_found| match is_found {
            false => State::Missing,
            true if look.stale.is_some_and(is_stale) => State::Stale,
            true => State::Fresh,
        });
        self.set(look, state.map_or(UNKNOWN, State::bit));
    }

    #[inline]
    fn set(&mut self, look: &Look, outcome: u8) {
        let place = (look.number % KEPT) as usize;
        if place >= self.of_lookups.len() {
            self.of_lookups.resize(place + 1, UNKNOWN);
        }
        self.of_lookups[place] = outcome;
    }
}
