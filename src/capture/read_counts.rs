//! The reads of a server in each second of a capture, from its counters at irregular times.

use std::time::Instant;

#[derive(Debug, Default)]
pub(super) struct ReadCounts {
    /// The times with the server's reads and the keys that were sampled until then.
    counts: Vec<(Instant, u64, usize)>,
    sampled: usize,
}

impl ReadCounts {
    /// Notes a group of sampled `keys`, and the reads of the server before it.
    pub(super) fn add(&mut self, now: Instant, reads: Option<u64>, keys: usize) {
        self.counts
            .extend(reads.map(|reads| (now, reads, self.sampled)));
        self.sampled += keys;
    }

    /// The reads of other clients in each whole second after `began`. Sampling a key counts as `own` reads.
    pub(super) fn by_second(&self, began: Instant, own: f64) -> Vec<u32> {
        let mut totals = Vec::new();
        for pair in self.counts.windows(2) {
            let [(from_s, from), (until_s, until)] = [pair[0], pair[1]].map(|(at, reads, keys)| {
                (
                    at.duration_since(began).as_secs_f64(),
                    reads as f64 - own * keys as f64,
                )
            });
            while ((totals.len() + 1) as f64) < until_s {
                totals.push(
                    from + (until - from) * ((totals.len() + 1) as f64 - from_s)
                        / (until_s - from_s),
                );
            }
        }
        totals
            .windows(2)
            .map(|pair| (pair[1] - pair[0]).round() as u32)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn the_reads_of_the_capture_itself_do_not_count() {
        let (began, mut counts) = (Instant::now(), ReadCounts::default());
        for (group, (at_ms, reads)) in (0..).zip([(500, 50), (2000, 200), (3000, 700), (4500, 850)])
        {
            counts.add(
                began + Duration::from_millis(at_ms),
                Some(reads + 30 * group),
                10,
            );
        }
        assert_eq!(counts.by_second(began, 3.0), [100, 500, 100]);
    }
}
