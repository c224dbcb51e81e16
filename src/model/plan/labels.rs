//! The words with which an answer speaks of the parts of a workload.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// It stands between the compared values in the name of a variant.
pub const SEPARATOR: &str = " / ";

/// Words for a reader who has not seen the workload's file, by the names in that file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Labels {
    /// When a phase is, such as `after the crawl`.
    pub phases: BTreeMap<String, String>,
    /// What the keys of a key space or of a survival group are, such as `keys that were read twice`.
    pub keys: BTreeMap<String, String>,
    /// What a compared value means, such as `3 masters`.
    pub variants: BTreeMap<String, String>,
    /// What a metric means in this workload, such as `share of allowed requests`.
    pub metrics: BTreeMap<String, String>,
}

impl Labels {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The words for the variant with this `name`, which has one part for each compared setting.
    pub fn of_variant(&self, name: &str) -> String {
        let parts = name
            .split(SEPARATOR)
            .map(|part| self.variants.get(part).map_or(part, String::as_str));
        Vec::from_iter(parts).join(SEPARATOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_compared_value_of_a_variant_gets_its_own_label() {
        let labels = Labels {
            variants: [("masters 3".to_owned(), "3 masters".to_owned())].into(),
            ..Labels::default()
        };
        assert_eq!(
            labels.of_variant("allkeys-lru / masters 3"),
            "allkeys-lru / 3 masters"
        );
    }
}
