//! What `simulate --objective` notes in the configuration of its recording, for the answer.

/// Where the sizes come from: [`SEARCHED`] or [`GIVEN`].
pub const SIZES: &str = "sizes";
pub const SEARCHED: &str = "searched";
pub const GIVEN: &str = "given";

/// The state of the caches when the measurement began: [`STEADY`], [`UNSTEADY`], [`AS_WRITTEN`] or [`COLD`].
pub const WARM_UP: &str = "warm-up";
pub const STEADY: &str = "until steady";
pub const UNSTEADY: &str = "ended before steady";
pub const AS_WRITTEN: &str = "as written";
pub const COLD: &str = "none";

/// With `--find ttl`, the name of the compared setting in which the variants have their TTLs, from the shortest to the longest.
pub const TTLS: &str = "ttls";
/// A sentence about what is in the way, if no TTL is enough.
pub const TTL_OBSTACLE: &str = "obstacle";

/// The name under which a search for a TTL notes that it has sought the [`LONGEST`] one that meets the goal, and not the shortest.
pub const SOUGHT_TTL: &str = "sought TTL";
pub const LONGEST: &str = "longest";
