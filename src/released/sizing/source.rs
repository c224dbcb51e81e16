//! The two kinds of data from which an answer can be computed.

use super::access_log::KeyGrowth;
use super::sampled_keys::SampledKeys;
use super::usage_profile::{self, UsageProfile};

/// The data from which an answer is computed.
#[derive(Debug, Clone)]
pub enum Source {
    /// The requests of a trace or a workload.
    Requests(UsageProfile),
    /// A sample of the keys of a server or an RDB file.
    Keys(SampledKeys),
}

impl Source {
    /// How the keys with a pattern grow.
    pub(super) fn growth(&self, pattern: &str) -> KeyGrowth {
        let growth = match self {
            Self::Requests(_) => usage_profile::growth(pattern),
            Self::Keys(keys) => keys.growth.get(pattern).copied(),
        };
        growth.unwrap_or_default()
    }
}
