//! The A/B tests of all timed phases and variants of a workload.

use schemars::JsonSchema;
use serde::Serialize;

use super::wrong_nils::WrongNils;
use crate::gate::AbResult;

#[derive(Debug, Clone)]
pub struct AbSuite {
    /// In the order of the workload. A test has no pairs if the gate had failed before it was timed.
    pub tests: Vec<TimedTest>,
    pub untimed: Vec<Untimed>,
}

/// One phase of one variant.
#[derive(Debug, Clone)]
pub struct TimedTest {
    /// The name in the verdict, such as `mix`, or `allkeys-lru: mix` if there are several variants.
    pub name: String,
    pub result: AbResult,
    pub wrong_nils: Option<WrongNils>,
    /// Whether it was timed with fewer clients than the workload has.
    pub has_fewer_clients: bool,
    /// What a reader must know about the figures of this test.
    pub notes: Vec<String>,
}

/// A phase, a variant or a test whose speed was not compared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Untimed {
    /// Its name.
    pub name: String,
    /// Why it was not timed, as the end of a sentence.
    pub reason: String,
    /// Whether it should have been timed, so that the gate cannot pass.
    pub is_missing: bool,
}

impl AbSuite {
    /// The tests that have at least one pair of measurements.
    pub fn timed(&self) -> impl DoubleEndedIterator<Item = &TimedTest> {
        self.tests
            .iter()
            .filter(|test| !test.result.samples.is_empty())
    }

    /// The last test of the first variant. Its checks have the same names as in a gate with a single test.
    pub fn primary(&self) -> Option<&TimedTest> {
        let variant = &self.tests.first()?.result.variant;
        self.tests
            .iter()
            .rfind(|test| test.result.variant == *variant)
    }
}
