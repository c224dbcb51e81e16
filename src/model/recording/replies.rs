//! What the replies to an operation were.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::counts::{Merge, Portion};

/// The largest number of different values that are counted for an operation.
pub const VALUES_MAX: usize = 32;

/// The replies to one operation of a phase.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Replies {
    /// The name of the operation.
    pub operation: String,
    /// The number of replies that were nil.
    pub nil: u64,
    /// The first 32 different values, each with its number of replies. Only with `check` or `count_replies`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<(String, u64)>,
    /// The number of counted replies that are not in `values`.
    pub other_values: u64,
    /// The replies that passed the check, among all that were checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passed: Option<Portion>,
}

impl Replies {
    /// Allocates only for a new value.
    pub fn count(&mut self, value: &str, times: u64) {
        if let Some((_, count)) = self.values.iter_mut().find(|(known, _)| known == value) {
            *count = count.saturating_add(times);
        } else if self.values.len() < VALUES_MAX {
            self.values.push((value.to_owned(), times));
        } else {
            self.other_values = self.other_values.saturating_add(times);
        }
    }

    pub fn check(&mut self, has_passed: bool) {
        self.passed = self.passed.merged(Some(Portion {
            some: has_passed.into(),
            all: 1,
        }));
    }

    /// The number of replies that were counted by value.
    pub fn counted(&self) -> u64 {
        self.values
            .iter()
            .fold(self.other_values, |sum, (_, count)| {
                sum.saturating_add(*count)
            })
    }

    /// Adds these replies to those of the same operation in `sums`.
    pub fn add_to(&self, sums: &mut Vec<Self>) {
        let Some(sum) = sums.iter_mut().find(|sum| sum.operation == self.operation) else {
            return sums.push(self.clone());
        };
        sum.nil = sum.nil.saturating_add(self.nil);
        sum.other_values = sum.other_values.saturating_add(self.other_values);
        sum.passed = sum.passed.merged(self.passed);
        self.values
            .iter()
            .for_each(|(value, times)| sum.count(value, *times));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_beyond_the_limit_stay_in_the_sum() {
        let (mut one, mut sums) = (Replies::default(), Vec::new());
        for number in 0..40 {
            one.count(&number.to_string(), 1);
            one.check(number < 10);
        }
        one.add_to(&mut sums);
        one.add_to(&mut sums);
        assert_eq!(
            (sums[0].values[0].1, sums[0].other_values, sums[0].counted()),
            (2, 16, 80)
        );
        assert_eq!(sums[0].passed, Some(Portion { some: 20, all: 80 }));
    }
}
