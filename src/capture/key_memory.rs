//! The memory of sampled keys, corrected so that all keys together need what the server reports.

use cachebench_sizing::sample::account::TABLE_BYTES_MAX;
use cachebench_sizing::sample::capture::CHANCE_MAX;
use cachebench_targets::Info;

/// Returns the memory of all keys with their values and hash tables in bytes, or `None` if the server does not report its memory.
///
/// `used_memory_dataset` alone would be too low, because it omits the hash tables and, in Redis 7.0, a part of each key: it is 72
/// bytes for a key that needs 123.
pub(super) fn of_all_keys(info: &Info) -> Option<u64> {
    Some(super::reported_memory::of(info)?.0.key_bytes())
}

/// Corrects the memory of sampled keys in bytes, so that its mean is `mean`. What the hash tables need is added to each key, and a
/// larger difference is distributed in proportion, unless it is so large that a few large keys must be its cause. Returns the
/// added bytes and the factor.
pub(super) fn corrected(sampled: &mut [u64], mean: f64) -> [f64; 2] {
    let sum: f64 = sampled.iter().map(|bytes| *bytes as f64).sum();
    let found = sum / (sampled.len() as f64).max(1.0);
    let table = (mean - found).clamp(0.0, TABLE_BYTES_MAX as f64);
    if found + table <= 0.0 {
        return [0.0, 1.0];
    }
    let factor = Some(mean / (found + table))
        .filter(|factor| (1.0 / CHANCE_MAX..CHANCE_MAX).contains(factor));
    let factor = factor.unwrap_or(1.0);
    for bytes in sampled {
        *bytes = ((*bytes as f64 + table) * factor).round() as u64;
    }
    [table, factor]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Figures of Redis 7.0.15 with 100,000 keys of 16 bytes, half of them with values of 16 bytes and half of 1000.
    #[test]
    fn small_and_large_keys_get_their_own_part_of_the_hash_table() {
        let mut sampled = [104, 1096];
        corrected(&mut sampled, (123.0 + 1114.5) / 2.0);
        assert_eq!(sampled, [123, 1115]);
    }

    #[test]
    fn a_larger_difference_is_distributed_in_proportion() {
        let mut sampled = [936, 1936];
        corrected(&mut sampled, 1800.0);
        assert_eq!(sampled, [1200, 2400]);
        let mut beside_a_large_key = [936, 1936];
        corrected(&mut beside_a_large_key, 3000.0);
        assert_eq!(beside_a_large_key, [1000, 2000]);
        let mut empty = [0];
        corrected(&mut empty, 0.0);
        assert_eq!(empty, [0]);
    }

    #[test]
    fn the_memory_of_clients_and_buffers_does_not_belong_to_keys() {
        let info = Info::parse(
            "used_memory:10000\r\nused_memory_startup:900\r\nmem_clients_normal:90\r\nmem_aof_buffer:10\r\n",
        );
        assert_eq!(of_all_keys(&info), Some(9000));
        assert_eq!(of_all_keys(&Info::default()), None);
    }
}
