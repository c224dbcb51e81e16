//! What `simulate --objective` notes in the configuration of its recording, for the answer.

/// Where the sizes come from: [`SEARCHED`] or [`GIVEN`].
pub(crate) const SIZES: &str = "sizes";
pub(crate) const SEARCHED: &str = "searched";
pub(crate) const GIVEN: &str = "given";

/// The state of the caches when the measurement began: [`STEADY`], [`UNSTEADY`], [`AS_WRITTEN`] or [`COLD`].
pub(crate) const WARM_UP: &str = "warm-up";
pub(crate) const STEADY: &str = "until steady";
pub(crate) const UNSTEADY: &str = "ended before steady";
pub(crate) const AS_WRITTEN: &str = "as written";
pub(crate) const COLD: &str = "none";
