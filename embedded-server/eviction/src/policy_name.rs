//! The table of the server's eviction policies with their `maxmemory-policy` names.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

use crate::kind::{Family, PolicyKind};
use crate::policy::{EvictionPolicy, KeyScope, PolicyParameters};
use crate::{allkeys_s3_fifo, exact_lru, lfu, lrm, lru, noeviction, random, sieve, volatile_ttl};

/// Declares the eviction policies of a server. Each row has an enum variant, a name, the family, the keys that the policy may evict,
/// and the function that creates it, which is in the module of the policy.
macro_rules! policies {
    ($($policy:ident $name:literal $family:ident $($scope:ident)?, $create:path;)*) => {
        /// An eviction policy by its `maxmemory-policy` name. The module of each policy describes it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum PolicyName {
            $(#[doc = concat!("`", $name, "`")] $policy,)*
        }

        impl PolicyName {
            /// Every eviction policy, in the order in which error messages list them.
            pub const ALL: &[Self] = &[$(Self::$policy,)*];

            /// Returns the name that users write.
            pub fn name(self) -> &'static str {
                match self { $(Self::$policy => $name,)* }
            }

            /// Returns the eviction policy with this name in upper or lower case, or `None` if there is no such policy.
            pub fn from_name(name: &str) -> Option<Self> {
                let mut policies = Self::ALL.iter().copied();
                policies.find(|policy| policy.name().eq_ignore_ascii_case(name))
            }

            /// Creates the eviction policy of this name for an empty cache.
            pub fn create(self, parameters: &PolicyParameters) -> Box<dyn EvictionPolicy> {
                match self { $(Self::$policy => $create(parameters, self.kind().scope.unwrap_or(KeyScope::AllKeys)),)* }
            }

            /// Returns the family and the scope of this eviction policy.
            #[inline]
            pub fn kind(self) -> PolicyKind {
                match self { $(Self::$policy => PolicyKind { family: Family::$family, scope: None$(.or(Some(KeyScope::$scope)))? },)* }
            }
        }
    };
}

policies! {
    VolatileLru "volatile-lru" Lru Volatile, lru::create;
    VolatileLrm "volatile-lrm" Lrm Volatile, lrm::create;
    VolatileLfu "volatile-lfu" Lfu Volatile, lfu::create;
    VolatileRandom "volatile-random" Random Volatile, random::create;
    VolatileTtl "volatile-ttl" Ttl Volatile, volatile_ttl::create;
    AllKeysLru "allkeys-lru" Lru AllKeys, lru::create;
    AllKeysLrm "allkeys-lrm" Lrm AllKeys, lrm::create;
    AllKeysLfu "allkeys-lfu" Lfu AllKeys, lfu::create;
    AllKeysRandom "allkeys-random" Random AllKeys, random::create;
    AllKeysLruExact "allkeys-lru-exact" ExactLru AllKeys, exact_lru::create;
    AllKeysSieve "allkeys-sieve" Other AllKeys, sieve::create;
    AllKeysS3Fifo "allkeys-s3fifo" Other AllKeys, allkeys_s3_fifo::create;
    NoEviction "noeviction" Other, noeviction::create;
}

impl PolicyName {
    /// Returns the names of all eviction policies, in the order in which error messages list them.
    pub fn names() -> Vec<&'static str> {
        Self::ALL.iter().map(|policy| policy.name()).collect()
    }

    /// Returns whether the eviction policy chooses keys by the time of their last access or by how often they were
    /// accessed.
    pub fn needs_access_data(self) -> bool {
        !matches!(
            self,
            Self::NoEviction | Self::AllKeysRandom | Self::VolatileRandom | Self::VolatileTtl
        )
    }

    /// Returns whether the eviction policy must be told when keys are modified.
    #[inline]
    pub fn needs_modifications(self) -> bool {
        matches!(self, Self::AllKeysLrm | Self::VolatileLrm)
    }
}

/// The error for a text that is not the name of an eviction policy.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("unknown eviction policy '{0}'; use one of {list}", list = PolicyName::names().join(", "))]
pub struct UnknownPolicy(pub String);

impl fmt::Display for PolicyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for PolicyName {
    type Err = UnknownPolicy;

    fn from_str(text: &str) -> Result<Self, UnknownPolicy> {
        PolicyName::from_name(text).ok_or_else(|| UnknownPolicy(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_parsed_in_any_case() {
        for policy in PolicyName::ALL {
            assert_eq!(policy.name().parse(), Ok(*policy));
            assert_eq!(policy.name().to_uppercase().parse(), Ok(*policy));
        }
        let error = "lru".parse::<PolicyName>().unwrap_err().to_string();
        assert!(
            error.contains("'lru'") && error.contains("allkeys-lru-exact"),
            "{error}"
        );
    }
}
