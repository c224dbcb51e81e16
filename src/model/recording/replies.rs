//! What the replies to an operation were.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::counts::{Merge, Portion};

/// The largest number of different values that are counted for an operation.
const VALUES_MAX: usize = 32;
/// These are counted in addition.
const EMPTY: [&str; 4] = ["nil", "0", "(empty)", "(error)"];

/// The replies to one operation of a phase.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Replies {
    /// The name of the operation.
    pub operation: String,
    /// The number of replies that were nil.
    pub nil: u64,
    /// The number of replies that were the integer 0 or an empty array.
    #[serde(skip_serializing_if = "super::records::is_zero")]
    pub zero: u64,
    /// Up to 32 different values, each with its number of replies. Only with `count_replies`.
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
        let has_room = self.values.len() < VALUES_MAX || EMPTY.contains(&value);
        if let Some((_, count)) = self.values.iter_mut().find(|(known, _)| known == value) {
            *count = count.saturating_add(times);
        } else if has_room {
            self.values.push((value.to_owned(), times));
        } else if let Some((rare, count)) =
            self.values.iter_mut().rfind(|(_, count)| *count <= times)
        {
            // A frequent value can come late, as nil does when a queue runs empty.
            value.clone_into(rare);
            self.other_values = self
                .other_values
                .saturating_add(std::mem::replace(count, times));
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

    /// Whether the workload has asked for a check or for the values.
    pub fn are_examined(&self) -> bool {
        self.passed.is_some() || self.counted() > 0
    }

    /// Adds these replies to those of the same operation in `sums`.
    pub fn add_to(&self, sums: &mut Vec<Self>) {
        let Some(sum) = sums.iter_mut().find(|sum| sum.operation == self.operation) else {
            return sums.push(self.clone());
        };
        sum.nil = sum.nil.saturating_add(self.nil);
        sum.zero = sum.zero.saturating_add(self.zero);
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
        for value in ["late", "late", "nil", "nil"] {
            one.count(value, 1);
        }
        assert_eq!(
            one.values[31..],
            [("late".to_owned(), 2), ("nil".to_owned(), 2)]
        );
    }
}
