//! Chooses what follows a lookup in each state, by what was learned and by the phase's `on_miss`.

use super::uses::{Mark, some};
use super::{Reactions, Shape, State};
use cachebench_model::plan::Load;

/// What `on_miss` allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// The log is sent as it was recorded.
    Nothing,
    /// Where the log does not show what follows a miss, the key is put back.
    Learn,
    /// It is also put back where the application leaves it missing, unless a reply shows that.
    Set,
}

impl Mode {
    pub(super) fn of(load: &Load) -> Self {
        match &load.recorded {
            Some(log) if load.reacts() && log.learns => Self::Learn,
            _ if load.reacts() => Self::Set,
            _ => Self::Nothing,
        }
    }
}

/// Where added commands come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The reaction to the lookup in this place.
    Reaction(u32),
    /// The group of writes that begins in this place.
    Write(u32),
    /// A value of the type that the lookup asks for.
    Fill,
}

/// What follows a lookup in one state.
#[derive(Debug, Clone, Copy)]
pub(super) struct Choice {
    /// Whether its recorded reaction does.
    pub(super) keeps: bool,
    pub(super) adds: Option<Source>,
}

impl Reactions {
    /// The states in which a lookup can find its key.
    #[inline]
    pub(super) fn states(&self, lookup: u32) -> &'static [State] {
        let can_be_stale = self.inferred.stale_ms[self.log[lookup].kind as usize].is_some();
        &State::ALL[..2 + usize::from(can_be_stale)]
    }

    /// Chooses for a lookup that is sent for `key`, which is its own unless it is part of another key's reaction.
    #[inline]
    pub(super) fn choose(&self, (lookup, key): (u32, u32), state: State, mode: Mode) -> Choice {
        let (log, one) = (&self.log, &self.log[lookup]);
        let table = &self.tables[one.kind as usize];
        let instead = table.instead(log, lookup, state);
        if !self.is_put_back(lookup, (state, instead), mode) {
            let shape = instead.filter(|shape| *shape != Shape::Nothing);
            let example = shape.and_then(|shape| {
                let own = self.examples().nearest(log, (lookup, key), (state, shape));
                own.or_else(|| table.example((key, log.field_form(lookup)), (state, shape)))
            });
            return Choice {
                keeps: instead.is_none(),
                adds: example.map(Source::Reaction),
            };
        }
        // A reply tells more about a collection than the write of another key does.
        let of_other = || {
            table
                .write(key)
                .filter(|_| !log.has_replies || some(one.size).is_some())
        };
        Choice {
            keeps: true,
            adds: Some(
                some(one.group)
                    .or_else(of_other)
                    .map_or(Source::Fill, Source::Write),
            ),
        }
    }

    /// [`Choice::keeps`], without the search for what is added.
    #[inline]
    pub(super) fn keeps(&self, lookup: u32, state: State, mode: Mode) -> bool {
        let instead = self.tables[self.log[lookup].kind as usize].instead(&self.log, lookup, state);
        instead.is_none() || self.is_put_back(lookup, (state, instead), mode)
    }

    /// Whether the key is written in this state although the learned reaction, with the shape `instead`, does not do that.
    #[inline]
    fn is_put_back(
        &self,
        lookup: u32,
        (state, instead): (State, Option<Shape>),
        mode: Mode,
    ) -> bool {
        let (log, one) = (&self.log, &self.log[lookup]);
        let table = &self.tables[one.kind as usize];
        let refills = instead.unwrap_or(one.shape) == Shape::Refill;
        if state != State::Missing || (refills || one.has(Mark::Overlaps)) && table.refills {
            return false;
        }
        let is_lost = match (mode, one.state) {
            (Mode::Set, State::Missing) => !log.has_replies,
            (Mode::Set, _) => true,
            (_, State::Missing) => false,
            _ => !one.has(Mark::Stored) || !table.has_misses,
        };
        is_lost && log.kind(lookup).value_type().is_some()
    }
}
