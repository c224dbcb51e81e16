//! The sizes of values from before a log. MONITOR does not show them, but a sample does.

use std::collections::HashMap;

use super::uses::Log;
use cachebench_model::server_memory::ServerMemory;

/// The memory of keys on the recorded server, as MEMORY USAGE counts it.
#[derive(Debug)]
pub struct SampledSizes {
    pub server: ServerMemory,
    /// The mean of each pattern.
    pub of_patterns: HashMap<String, u64>,
    /// The most read keys, by the `checksum` of their names.
    pub of_hot_keys: HashMap<u16, u64>,
    pub checksum: fn(&[u8]) -> u16,
}

impl SampledSizes {
    /// For each key, the bytes of its value; 0 if the sample lacks both the key and its pattern.
    pub(super) fn value_bytes(&self, log: &Log) -> Vec<u64> {
        let means: Vec<u64> = (log.patterns.iter())
            .map(|pattern| self.of_patterns.get(pattern).copied().unwrap_or(0))
            .collect();
        let mut sizes: Vec<u64> = (log.key_patterns.iter())
            .map(|pattern| means[*pattern as usize])
            .collect();
        let mut reads = log.for_keys(0_u32);
        for read in log.uses.iter().filter(|used| used.reads()) {
            reads[read.key as usize] += 1;
        }
        // Many keys share a checksum, and the capture has measured the most read of them.
        let mut most_read = vec![(0, 0); 1 << u16::BITS];
        for (key, reads) in (0..).zip(reads) {
            let best = &mut most_read[usize::from((self.checksum)(log.keys.name(key)))];
            *best = (reads, key).max(*best);
        }
        for (checksum, bytes) in &self.of_hot_keys {
            if let (1.., key) = most_read[usize::from(*checksum)] {
                sizes[key as usize] = *bytes;
            }
        }
        for (key, bytes) in (0..).zip(&mut sizes).filter(|(_, bytes)| **bytes > 0) {
            let overhead = self
                .server
                .key_without_value_bytes(log.keys.name(key).len() as u64, false);
            *bytes = bytes.saturating_sub(overhead).max(1);
        }
        sizes
    }
}
