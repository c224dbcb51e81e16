//! Looks for large values before a log begins. A server puts the whole line for a write into its
//! memory at once, and evicts keys for it before anybody can react.

use super::harm::Observation;
use cachebench_targets::Info;

/// MONITOR prints 161 of the 256 bytes as escapes such as `\x00`, so a compressed value takes about
/// three times its size.
pub(super) const LOGGED_BYTES_PER_BYTE: u64 = 3;

/// The most bytes that arrived between two observations, beyond the steady traffic.
pub(super) fn burst_bytes(observations: &[Observation]) -> u64 {
    let steps = observations.windows(2).map(|pair| {
        let seconds = (pair[1].at_s - pair[0].at_s).max(f64::EPSILON);
        (pair[1].input_bytes - pair[0].input_bytes, seconds)
    });
    let rates = steps.clone().map(|(bytes, seconds)| bytes / seconds);
    let mut rates: Vec<u64> = rates.map(|rate| rate as u64).collect();
    rates.sort_unstable();
    let steady = rates.get(rates.len() / 2).copied().unwrap_or(0) as f64;
    let bursts = steps.map(|(bytes, seconds)| (bytes - steady * seconds) as u64);
    bursts.max().unwrap_or(0)
}

/// The largest query buffer of the last eight seconds, which has held a whole command.
pub(super) fn recent_command_bytes(info: &Info) -> u64 {
    info.count("client_recent_max_input_buffer")
}

/// A lower bound of the largest string, from the histograms of Redis 8; 0 on other servers.
pub(super) fn stored_bytes(info: &Info) -> u64 {
    let histograms = info.values_ending("_distrib_strings_sizes");
    let bins = histograms.flat_map(|histogram| histogram.split(','));
    let sizes = bins.filter_map(|bin| {
        let (size, _keys) = bin.split_once('=')?;
        let digits = size.trim_end_matches(['K', 'M', 'G']);
        let power = ["", "K", "M", "G"]
            .iter()
            .position(|unit| *unit == &size[digits.len()..])?;
        Some(u64::from(digits.parse::<u16>().ok()?) << (10 * power))
    });
    sizes.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_traffic_is_no_burst_however_late_it_is_read() {
        let with_write = |bytes: f64| {
            burst_bytes(&[0.0, 0.25, 0.5, 2.0, 2.25].map(|at_s| Observation {
                at_s,
                input_bytes: 8e6 * at_s + if at_s > 0.4 { bytes } else { 0.0 },
                ..Observation::default()
            }))
        };
        assert_eq!([0.0, 6e6].map(with_write), [0, 6_000_000]);
    }

    #[test]
    fn the_largest_string_of_any_database_counts() {
        let text = "db0_distrib_strings_sizes:0=1,512=60000\ndb3_distrib_strings_sizes:2K=4,4M=1\n\
                    db0_distrib_sets_items:8M=1";
        assert_eq!(stored_bytes(&Info::parse(text)), 4 << 20);
        assert_eq!(stored_bytes(&Info::default()), 0);
    }
}
