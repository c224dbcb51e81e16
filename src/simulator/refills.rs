//! Makes the write that refills a miss a part of that miss. Otherwise each new key would have a second use, and look popular.

use foldhash::HashMap;

use super::by_key::ByKey;
use super::counts::Counts;
use super::executor::Change;
use super::request::{Accesses, Kind, NEVER, Request};
use cachebench_traces::reactions::WAIT_NS;

/// The misses of one key that wait for their refills.
#[derive(Default)]
struct OpenMisses {
    last_ms: u64,
    /// Each of several clients that have missed the key writes it.
    count: u32,
    /// The positions of those in the current chunk that have no size yet.
    places: Vec<usize>,
}

/// Finds the refills among the requests of a trace.
#[derive(Default)]
pub(super) struct Refills {
    is_stored: ByKey<bool>,
    /// The TTL of the last refill of each key. A read that misses only in the simulation gets it too.
    ttls_ms: ByKey<u32>,
    /// Whether reads have the sizes of their values, so that the size 0 stands for a miss, as in Twitter's traces.
    has_sized_reads: bool,
    open: HashMap<u32, OpenMisses>,
}

impl Refills {
    /// Removes the refills from the next `chunk` of requests, and gives their sizes and TTLs to the reads that have missed.
    pub(super) fn join(&mut self, chunk: &mut Vec<Request>) {
        let is_recent =
            |open: &OpenMisses, now_ms: u64| now_ms <= open.last_ms + WAIT_NS / 1_000_000;
        let mut kept = 0;
        for place in 0..chunk.len() {
            let mut request = chunk[place];
            let is_removal = matches!(request.kind, Kind::Delete | Kind::Expire);
            let was_stored = self.is_stored.set(request.key, !is_removal);
            if request.kind.is_read() {
                if request.ttl_ms == NEVER {
                    request.ttl_ms = self.ttls_ms.get(request.key);
                }
                self.has_sized_reads |= request.value_bytes > 0;
                if !was_stored || self.has_sized_reads && request.value_bytes == 0 {
                    let open = self.open.entry(request.key).or_default();
                    open.count = open.count * u32::from(is_recent(open, request.at_ms)) + 1;
                    open.last_ms = request.at_ms;
                    open.places.push(kept);
                }
            } else if is_removal {
                self.open.remove(&request.key);
            } else if matches!(request.kind, Kind::Write | Kind::Add)
                && let Some(open) = self.open.get_mut(&request.key)
                && open.count > 0
                && is_recent(open, request.at_ms)
            {
                open.count -= 1;
                self.ttls_ms.set(request.key, request.ttl_ms);
                if !open.places.is_empty() {
                    for read in open.places.drain(..) {
                        let read = &mut chunk[read];
                        read.bytes = request.bytes;
                        read.value_bytes = request.value_bytes;
                        read.ttl_ms = request.ttl_ms;
                    }
                    continue;
                }
                // The caches may have processed the miss already, so this write must still tell them the size.
                request.kind = Kind::Replace;
                request.accesses = Accesses::new(0, 0);
            }
            chunk[kept] = request;
            kept += 1;
        }
        chunk.truncate(kept);
        let now_ms = chunk.last().map_or(0, |request| request.at_ms);
        self.open.retain(|_, open| {
            open.places.clear();
            open.count > 0 && is_recent(open, now_ms)
        });
    }
}

/// Counts the bytes that reads ask for, in a cache that gets refills as requests of their own.
#[derive(Default)]
pub(super) struct ReadBytes {
    /// For each key, the size of its last value, and its misses since then.
    keys: ByKey<(u32, u64)>,
}

impl ReadBytes {
    pub(super) fn note(&mut self, request: &Request, change: Change, counts: &mut Counts) {
        let (bytes, misses) = self.keys.get(request.key);
        match change {
            Change::Count { is_hit: true, .. } => counts.read_bytes += u64::from(bytes),
            Change::Count { .. } => _ = self.keys.set(request.key, (bytes, misses + 1)),
            Change::Write(_) | Change::Refuse(_) => {
                let missed_bytes = misses * u64::from(request.value_bytes);
                counts.read_bytes += missed_bytes;
                counts.missed_bytes += missed_bytes;
                self.keys.set(request.key, (request.value_bytes, 0));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Kind::{Delete, ReadAndFill as Get, Replace, Write as Set};

    /// Each request is a time in seconds, a key, a kind and a size.
    fn joined(refills: &mut Refills, requests: &[(u64, u32, Kind, u32)]) -> Vec<(u32, Kind, u32)> {
        let request = |&(at_s, key, kind, value_bytes): &(u64, u32, Kind, u32)| Request {
            value_bytes,
            ..Request::new((at_s * 1000, 0), key, kind)
        };
        let mut chunk = requests.iter().map(request).collect();
        refills.join(&mut chunk);
        let left = chunk.iter().map(|one| (one.key, one.kind, one.value_bytes));
        left.collect()
    }

    #[test]
    fn a_refill_gives_its_size_to_the_miss_and_an_update_stays() {
        let requests = [
            (0, 0, Get, 0),
            (0, 1, Get, 7),
            (0, 0, Set, 9),
            (1, 0, Get, 9),
            (1, 0, Set, 5),
            // The recorded server has evicted the key.
            (2, 0, Get, 0),
            (2, 0, Set, 6),
        ];
        assert_eq!(
            joined(&mut Refills::default(), &requests),
            [
                (0, Get, 9),
                (1, Get, 7),
                (0, Get, 9),
                (0, Set, 5),
                (0, Get, 6)
            ]
        );
    }

    #[test]
    fn without_sizes_only_reads_of_absent_keys_are_misses() {
        let kinds = [Get, Set, Get, Set, Delete, Get, Set].map(|kind| (0, 0, kind, 0));
        assert_eq!(
            joined(&mut Refills::default(), &kinds),
            [Get, Get, Set, Delete, Get].map(|kind| (0, kind, 0))
        );
    }

    #[test]
    fn a_late_write_is_no_refill() {
        assert_eq!(
            joined(&mut Refills::default(), &[(0, 0, Get, 0), (6, 0, Set, 9)]),
            [(0, Get, 0), (0, Set, 9)]
        );
    }

    #[test]
    fn a_refill_in_the_next_chunk_only_sets_the_size() {
        let mut refills = Refills::default();
        joined(&mut refills, &[(0, 0, Get, 0)]);
        assert_eq!(joined(&mut refills, &[(0, 0, Set, 9)]), [(0, Replace, 9)]);
    }
}
