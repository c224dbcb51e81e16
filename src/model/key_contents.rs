//! What the keys of a pattern hold when a log is executed in a server without a limit, which is empty at first.

/// Memory is in bytes, without the hash tables of the server.
#[derive(Debug, Clone, Default)]
pub struct Contents {
    /// The idle seconds and the memory of the keys at the end.
    pub at_end: Vec<(f64, f64)>,
    /// The different keys that were written.
    pub written: f64,
    /// The most memory that the keys had together.
    pub peak_bytes: f64,
    /// The share of the memory in collections that keep their members for a time, as queues and sliding windows do, and the mean
    /// memory of such a member.
    pub passing_share: f64,
    pub member_bytes: f64,
    /// The share of the memory in those of the `rising` keys that no TTL ends.
    pub lasting_share: f64,
    pub rising: Vec<Rising>,
    /// The place of the pattern whose keys the members name, as those of tag sets do.
    pub lists: Option<u8>,
}

/// A key that gains members throughout the log.
#[derive(Debug, Clone, Copy)]
pub struct Rising {
    pub bytes: f64,
    /// For how long it can go on; infinite if no TTL ends it.
    pub lasts_s: f64,
    /// Its writes, and how many of them have made it longer.
    pub writes: f64,
    pub gains: f64,
    /// The gains of the first `counted` writes come last, after those of an eighth, a quarter and half of them.
    pub early_gains: [f64; 4],
    pub counted: f64,
}
