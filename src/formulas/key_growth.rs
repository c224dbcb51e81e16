//! How keys grow with traffic.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How the number of keys in use grows with traffic. Each pattern of key names has its own.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeyGrowth {
    /// Neither the user nor the sources say how the number of these keys grows. There are answers for [`KeyGrowth::Same`] and for
    /// [`KeyGrowth::PerVisitor`], and the order is for the worse one.
    #[default]
    Unknown,
    /// More traffic requests the same keys more often, and more of the rarely requested ones: a catalogue.
    Same,
    /// Each visitor has keys of his own, as with sessions and carts: the keys grow with the traffic.
    PerVisitor,
    /// More traffic goes to the keys that are already in use: offers on a front page.
    Flash,
}

impl KeyGrowth {
    /// All ways to grow, in the order of their numbers.
    pub const ALL: [Self; 4] = [Self::Unknown, Self::Same, Self::PerVisitor, Self::Flash];
}

impl KeyGrowth {
    /// Its name in `--growth`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Same => "same",
            Self::PerVisitor => "per_visitor",
            Self::Flash => "flash",
        }
    }
}
