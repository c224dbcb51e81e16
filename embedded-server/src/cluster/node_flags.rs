//! The node flags, with the values and names that Redis uses.

use std::fmt;

use bitflags::{Flag, Flags};

/// A set of node flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NodeFlags(u16);

impl NodeFlags {
    /// The empty set of node flags.
    pub const NONE: Self = Self(0);
    /// `master`: the node is a master.
    pub const MASTER: Self = Self(1);
    /// `slave`: the node is a replica.
    pub const REPLICA: Self = Self(1 << 1);
    /// PFAIL: this node cannot reach the node that the flags describe.
    pub(crate) const PFAIL: Self = Self(1 << 2);
    /// FAIL: the majority of the masters cannot reach the node that the flags describe.
    pub const FAIL: Self = Self(1 << 3);
    /// `myself`: the flags describe the node that stores them.
    pub(crate) const MYSELF: Self = Self(1 << 4);
    /// `handshake`: the handshake with the node is not complete, so its node ID is unknown.
    pub(crate) const HANDSHAKE: Self = Self(1 << 5);
    /// `noaddr`: the address of the node is unknown.
    pub(crate) const NO_ADDRESS: Self = Self(1 << 6);
    /// The first message to the node must be a MEET, not a PING.
    pub const MEET: Self = Self(1 << 7);
    /// The master has had replicas. If it loses them, a replica of another master can migrate to it.
    pub(crate) const MIGRATE_TO: Self = Self(1 << 8);
    /// `nofailover`: the node never starts a failover by itself when it is a replica.
    pub(crate) const NO_FAILOVER: Self = Self(1 << 9);

    /// Both flags for unreachable nodes, PFAIL and FAIL.
    pub const FAILING: Self = Self(Self::PFAIL.0 | Self::FAIL.0);
    /// The flags of the two roles, MASTER and REPLICA.
    pub(crate) const ROLES: Self = Self(Self::MASTER.0 | Self::REPLICA.0);

    /// Creates the flags from their bits in a cluster bus message. Unknown bits are ignored.
    #[must_use]
    pub const fn from_bits(bits: u16) -> Self {
        Self(bits & 0x3ff)
    }

    /// Returns the bits of the flags for a cluster bus message.
    #[must_use]
    pub const fn bits(self) -> u16 {
        self.0
    }

    /// Returns the flags that are in at least one of the two sets.
    #[must_use]
    pub const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns the node flags that are in both sets.
    #[must_use]
    pub const fn intersection(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Returns whether this set contains any flag of `other`.
    #[must_use]
    pub(crate) const fn intersects(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    /// Adds all flags of `other` if `on` is true, otherwise removes them.
    pub fn set(&mut self, other: Self, on: bool) {
        Flags::set(self, other, on);
    }

    /// Parses node flags in the format of CLUSTER NODES, such as `myself,master`, which [`Display`](fmt::Display)
    /// writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(',').filter(|word| *word != "noflags");
        words.try_fold(Self::NONE, |flags, word| {
            Some(flags.union(Self::from_name(word)?))
        })
    }
}

// The macro `bitflags!` would define a `from_bits` with another signature.
impl Flags for NodeFlags {
    type Bits = u16;

    /// In the order of CLUSTER NODES, which does not list the flags without a name.
    const FLAGS: &'static [Flag<Self>] = &[
        Flag::new("myself", Self::MYSELF),
        Flag::new("master", Self::MASTER),
        Flag::new("slave", Self::REPLICA),
        Flag::new("fail?", Self::PFAIL),
        Flag::new("fail", Self::FAIL),
        Flag::new("handshake", Self::HANDSHAKE),
        Flag::new("noaddr", Self::NO_ADDRESS),
        Flag::new("nofailover", Self::NO_FAILOVER),
        Flag::new("", Self::MEET.union(Self::MIGRATE_TO)),
    ];

    fn bits(&self) -> u16 {
        self.0
    }

    fn from_bits_retain(bits: u16) -> Self {
        Self(bits)
    }
}

impl fmt::Display for NodeFlags {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.iter_names().map(|(name, _)| name).collect();
        formatter.write_str(if names.is_empty() { "noflags" } else { "" })?;
        formatter.write_str(&names.join(","))
    }
}
