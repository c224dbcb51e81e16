//! Where a recording comes from: the commit that was measured, and the behaviour of the cachebench that measured it. The file has
//! these fields beside those of [`Recording`].

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::Recording;
use crate::plan::{ClockKind, Target};
use cachebench_support::mask;

/// The behaviour of this program. Raise it when the same workload and seed give other exact results by design, so that gates measure
/// older baselines again. If results on a real server change too, add the change to `gate::behaviour`.
pub const BEHAVIOUR: u32 = 17;

/// The number of digits of a commit in reports.
const SHORT_COMMIT: usize = 12;
/// The number of digits from an abbreviated commit to one of SHA-256.
const COMMIT_DIGITS: std::ops::RangeInclusive<usize> = 7..=64;
const BRANCH_BYTES_MAX: usize = 255;

/// Where a recording comes from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Provenance {
    /// A number that rises with each release of cachebench in which the same workload gives other exact results by design; absent in
    /// recordings of releases before 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behaviour: Option<u32>,
    /// The commit that was checked out where the run was started; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The branch of that commit; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub branch: Option<String>,
}

/// Whether `text` can be the hash of a commit.
pub fn is_commit(text: &str) -> bool {
    COMMIT_DIGITS.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl Provenance {
    /// Drops what is no commit or branch. A variable of a CI system or a file can hold anything, such as a URL with a token.
    pub fn checked(self) -> Self {
        let is_branch = |name: &String| {
            (1..=BRANCH_BYTES_MAX).contains(&name.len())
                && !name.contains("://")
                && !name.contains(char::is_whitespace)
                && *name == mask::one_line(name)
        };
        Self {
            behaviour: self.behaviour,
            commit: self.commit.filter(|commit| is_commit(commit)),
            branch: self.branch.filter(is_branch),
        }
    }

    /// The behaviour of the release that made `recording`. The first two did not write it down, and differ in their virtual clocks.
    pub fn behaviour_of(&self, recording: &Recording) -> u32 {
        let server = &recording.server;
        let stood_still = server.target == Target::EMBEDDED
            && server.clock == ClockKind::Virtual.name()
            && recording.first_plan().nominal_rate.is_none();
        self.behaviour.unwrap_or(if stood_still { 1 } else { 2 })
    }

    /// What holds for the sum of two recordings.
    pub fn common(self, other: &Self) -> Self {
        Self {
            behaviour: self.behaviour.min(other.behaviour),
            commit: self.commit.filter(|one| other.commit.as_ref() == Some(one)),
            branch: self.branch.filter(|one| other.branch.as_ref() == Some(one)),
        }
    }

    pub fn short_commit(&self) -> Option<&str> {
        let commit = self.commit.as_deref()?;
        Some(commit.get(..SHORT_COMMIT).unwrap_or(commit))
    }

    /// The commit with its branch, as in `3f2a9c41d07b (main)`.
    pub fn revision(&self) -> Option<String> {
        let commit = self.short_commit()?;
        Some(match &self.branch {
            Some(branch) => format!("{commit} ({branch})"),
            None => commit.to_owned(),
        })
    }
}
