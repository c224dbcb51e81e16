//! What the units of counts, sizes and times stand for.

/// The factor for which the letter after a count stands.
pub fn multiple(letter: &str) -> Option<u64> {
    match letter {
        "" => Some(1),
        "k" | "K" => Some(1000),
        "M" => Some(1_000_000),
        "G" => Some(1_000_000_000),
        _ => None,
    }
}

/// The number of bytes in a unit, in upper or lower case. As in `redis.conf`, `1k` is 1,000 bytes and `1kb` is 1,024. As in
/// Kubernetes, `1Ki` is 1,024.
pub fn bytes_in(unit: &str) -> Option<u64> {
    let unit = unit.to_ascii_lowercase();
    if ["", "b", "byte", "bytes"].contains(&unit.as_str()) {
        return Some(1);
    }
    let (prefix, rest) = unit.split_at_checked(1)?;
    let power = "kmgt".find(prefix)? as u32 + 1;
    match rest {
        "" => Some(1000_u64.pow(power)),
        "b" | "i" | "ib" => Some(1024_u64.pow(power)),
        _ => None,
    }
}

pub const SECOND_NS: u64 = 1_000_000_000;

/// The number of nanoseconds in a unit of time, in upper or lower case.
pub fn nanoseconds_in(unit: &str) -> Option<u64> {
    // A capital M stands for millions or for months.
    if unit == "M" {
        return None;
    }
    Some(match unit.to_ascii_lowercase().as_str() {
        "ns" | "nanosecond" | "nanoseconds" => 1,
        "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "microsecond" | "microseconds" => 1000,
        "ms" | "msec" | "millisecond" | "milliseconds" => 1_000_000,
        "s" | "sec" | "secs" | "second" | "seconds" => SECOND_NS,
        "m" | "min" | "mins" | "minute" | "minutes" => 60 * SECOND_NS,
        "h" | "hr" | "hrs" | "hour" | "hours" => 3600 * SECOND_NS,
        "d" | "day" | "days" => 86_400 * SECOND_NS,
        "w" | "week" | "weeks" => 7 * 86_400 * SECOND_NS,
        _ => return None,
    })
}
