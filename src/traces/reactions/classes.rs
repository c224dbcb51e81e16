//! The classes into which lookups and their reactions are divided.

/// What a lookup finds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Missing,
    #[default]
    Fresh,
    /// The key is there, but older than the application accepts.
    Stale,
}

impl State {
    pub(super) const ALL: [Self; 3] = [Self::Missing, Self::Fresh, Self::Stale];

    pub(super) fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// What a reaction amounts to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shape {
    #[default]
    Nothing,
    /// It renews the TTL, changes a part of the key, or reads on.
    Other,
    /// It writes the whole key.
    Refill,
}

impl Shape {
    pub(super) const ALL: [Self; 3] = [Self::Nothing, Self::Other, Self::Refill];
}
