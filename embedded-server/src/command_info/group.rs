//! Command groups, as in the documentation of Redis.

/// A command group, such as `string` or `server`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Group {
    Bitmap,
    Cluster,
    Connection,
    Generic,
    Geo,
    Hash,
    HyperLogLog,
    List,
    PubSub,
    Scripting,
    Server,
    Set,
    SortedSet,
    Stream,
    String,
    Transactions,
}

impl Group {
    /// The groups with their names, in the order of the variants.
    const NAMED: [(Self, &str); 16] = [
        (Self::Bitmap, "bitmap"),
        (Self::Cluster, "cluster"),
        (Self::Connection, "connection"),
        (Self::Generic, "generic"),
        (Self::Geo, "geo"),
        (Self::Hash, "hash"),
        (Self::HyperLogLog, "hyperloglog"),
        (Self::List, "list"),
        (Self::PubSub, "pubsub"),
        (Self::Scripting, "scripting"),
        (Self::Server, "server"),
        (Self::Set, "set"),
        (Self::SortedSet, "sorted-set"),
        (Self::Stream, "stream"),
        (Self::String, "string"),
        (Self::Transactions, "transactions"),
    ];

    /// Finds a command group by its name in COMMAND DOCS.
    pub(super) fn named(name: &str) -> Option<Self> {
        let found = Self::NAMED.iter().find(|(_, known)| *known == name);
        found.map(|(group, _)| *group)
    }

    /// The name of the group in COMMAND DOCS.
    #[must_use]
    pub const fn name(self) -> &'static str {
        Self::NAMED[self as usize].1
    }

    /// The ACL category that has the same commands as this group, if there is one.
    #[must_use]
    pub(crate) const fn acl_category(self) -> Option<&'static str> {
        Some(match self {
            Self::Cluster | Self::Server => return None,
            Self::Generic => "keyspace",
            Self::SortedSet => "sortedset",
            Self::Transactions => "transaction",
            _ => self.name(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_are_in_the_order_of_the_variants() {
        for (group, name) in Group::NAMED {
            assert_eq!(group.name(), name);
        }
    }
}
