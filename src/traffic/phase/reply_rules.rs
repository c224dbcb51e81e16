//! Defines how to interpret the replies to an operation, and which request follows a reply.

use cachebench_model::command_table::Lookup;
use cachebench_model::plan::{CountingKey, Effect, FollowUpCondition, KeyChoice, Operation};

/// The rule for interpreting the replies to one operation.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    pub effect: Effect,
    /// Whether each request of the operation inserts a new key.
    pub inserts: bool,
    /// Index of the key space that the operation uses, if it differs from that of the phase.
    pub space: Option<u16>,
    /// Whether the operation reads a value whose checksum can be verified.
    pub reads_value: bool,
    /// Number of keys in each request of the operation.
    pub keys: u32,
    /// Number of keys that are drawn together with the first key of a request, also for `{draw}`.
    pub further_keys: u32,
    /// Whether replies can be processed on the simple path: each request has one key, and the load has neither several
    /// key spaces nor pub/sub channels.
    pub is_plain: bool,
    /// The lookups of a request and the number of its keys that are looked up, if `effect` does not say how they are counted.
    pub lookups: Option<(Lookup, u64)>,
    /// Whether the sizes of the values that the operation reads are added up, for the byte miss ratio.
    pub weighs: bool,
    /// Whether the load generator records the accesses of the operation to its keys.
    pub is_remembered: bool,
    /// How the operation affects the value that its keys must have after the run.
    pub mark: WriteEffect,
    /// The condition under which another request follows the reply, and the index of its operation.
    pub follow: Option<(FollowUpCondition, u16)>,
}

/// How a request affects the value that its keys must have after the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteEffect {
    /// The request does not change the values of its keys.
    Nothing,
    /// The request writes a value without a TTL, so the value is known afterwards.
    Keeps,
    /// The request increases the number of this kind of key by 1, so the key tells how often such requests were applied.
    Counts(CountingKey),
    /// The request may change or delete the value in another way, so the value is unknown afterwards.
    Spoils,
}

impl WriteEffect {
    fn of(operation: &Operation) -> Self {
        if operation.keeps_value() {
            Self::Keeps
        } else if let Some(kind) = operation.counting_key() {
            Self::Counts(kind)
        } else if operation.names_its_keys() && !operation.only_reads() {
            Self::Spoils
        } else {
            Self::Nothing
        }
    }
}

impl Rule {
    /// Creates the rule for interpreting the replies to `operation`. `is_plain` means that the load has a single key
    /// space and no pub/sub channels.
    pub(crate) fn of(operation: &Operation, is_plain: bool) -> Self {
        let follow = operation.follow.and_then(|follow| {
            let place = u16::try_from(follow.operation).ok()?;
            Some((follow.when, place))
        });
        let lookups = operation.special_lookups();
        Self {
            lookups,
            weighs: false,
            effect: operation.effect,
            inserts: operation.key == KeyChoice::New,
            space: operation.space.and_then(|space| u16::try_from(space).ok()),
            reads_value: operation.reads_value(),
            keys: operation.keys(),
            further_keys: operation.further_keys() as u32,
            is_plain: operation.keys() == 1
                && is_plain
                && lookups.is_none()
                && operation.effect != Effect::ReadMany,
            is_remembered: operation.names_its_keys(),
            mark: WriteEffect::of(operation),
            follow,
        }
    }

    /// Returns the rule for an operation such as PUBLISH. Channels are numbered like keys, but a message to channel 5 does not change key 5.
    pub(crate) fn of_channels(self) -> Self {
        Self {
            is_remembered: false,
            mark: WriteEffect::Nothing,
            ..self
        }
    }

    /// Returns the index of the operation that follows the reply, if there is one. `absent` tells whether the key was
    /// missing.
    #[inline]
    pub fn follower(self, absent: bool) -> Option<u16> {
        match self.follow? {
            (FollowUpCondition::Always, next) => Some(next),
            (FollowUpCondition::Miss, next) => absent.then_some(next),
        }
    }
}
