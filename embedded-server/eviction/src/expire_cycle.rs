//! How hard the active expire cycle of Redis looks for expired keys. `effort` is the directive `active-expire-effort`.

/// Returns the number of keys with a TTL that the cycle checks in a database before it decides whether to continue there.
pub fn keys_per_check(effort: u8) -> usize {
    20 + 5 * steps(effort)
}

/// Whether the cycle continues in a database after it has found so many `expired` keys among the `checked` ones.
pub fn continues(effort: u8, checked: usize, expired: usize) -> bool {
    expired * 100 / checked.max(1) > 10 - steps(effort)
}

fn steps(effort: u8) -> usize {
    usize::from(effort.clamp(1, 10)) - 1
}
