//! Lists a fixed random share of a server's keys, including the keys that are stored later.
//!
//! A SCAN cursor counts with reversed bits, so the start of a SCAN covers the same hash values at any size of the hash table. The
//! protocol does not promise that, so it is checked.

use crate::CaptureError;
use crate::node::Node;
use cachebench_loadgen::cluster::topology;
use cachebench_loadgen::resp::value::Value;
use cachebench_loadgen::server_address::Peer;
use cachebench_traffic::slot::SLOTS;

/// The keys or commands in one round trip, which delays other clients by about 0.1 ms.
pub(super) const BATCH: usize = 100;
/// A poll lists at most so many names. That takes a server about 50 ms.
pub(super) const LISTED_MAX: usize = 100_000;
/// Where more of a cluster's slots would be needed, scanning all its keys costs less.
const SLOT_SHARE_MAX: f64 = 0.125;

/// Which names the servers are asked for.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Slice {
    /// This share of a SCAN. It is a power of two, so it ends between two buckets.
    Scan(f64),
    /// The hash slots whose numbers are multiples of this one. In a cluster, newer servers scan slot by slot.
    Slots(u16),
}

impl Slice {
    /// The ways to list at least about `wanted` of all `keys`, the cheapest first.
    pub(super) fn candidates(wanted: f64, keys: u64, is_cluster: bool) -> Vec<Self> {
        let share = (wanted / keys.max(1) as f64).log2().round().exp2().min(1.0);
        let mut all = match is_cluster {
            true if share > SLOT_SHARE_MAX => Vec::new(),
            true => vec![
                Self::Slots((1.0 / share).min(SLOTS.into()) as u16),
                Self::Scan(share),
            ],
            false => vec![Self::Scan(share)],
        };
        all.extend((keys < LISTED_MAX as u64).then_some(Self::Scan(1.0)));
        all
    }

    pub(super) fn share(self) -> f64 {
        match self {
            Self::Scan(share) => share,
            Self::Slots(step) => 1.0 / f64::from(step),
        }
    }

    /// Lists the names in a `database` with so many `keys`. A name can occur twice.
    pub(super) fn list(
        self,
        node: &mut Node,
        peer: &Peer,
        (database, keys): (u32, u64),
    ) -> Result<Vec<Vec<u8>>, CaptureError> {
        match self {
            Self::Scan(share) => scan(share, keys, |cursor, count| {
                node.scan_step(database, cursor, count)
            }),
            Self::Slots(step) => slots(step, node, peer, database),
        }
    }
}

/// `step` sends SCAN with a cursor and a COUNT. The result is empty if the cursors do not count with reversed bits.
fn scan<E>(
    share: f64,
    keys: u64,
    mut step: impl FnMut(&[u8], usize) -> Result<(Vec<u8>, Vec<Vec<u8>>), E>,
) -> Result<Vec<Vec<u8>>, E> {
    let (mut names, mut cursor, mut passed, mut count) = (Vec::new(), b"0".to_vec(), 0.0, BATCH);
    for _ in 0..LISTED_MAX {
        if share < 1.0 {
            // The steps shrink towards the end, because the keys of a step that passes it cannot be used.
            count = (((share - passed) * keys as f64 / 3.0) as usize).clamp(1, count);
        }
        let (next, found) = step(&cursor, count)?;
        let reached = position(&next);
        if share < 1.0 && reached <= passed {
            return Ok(Vec::new());
        } else if reached > share && count > 1 {
            count /= 2;
            continue;
        } else if reached <= share {
            names.extend(found);
        }
        (cursor, passed) = (next, reached);
        if passed >= share || names.len() > LISTED_MAX {
            break;
        }
    }
    Ok(names)
}

/// The share of all hash values that a SCAN has passed when it returns `cursor`.
fn position(cursor: &[u8]) -> f64 {
    match String::from_utf8_lossy(cursor).parse::<u64>() {
        Ok(0) => 1.0,
        Ok(cursor) => f64::from((cursor as u32).reverse_bits()) / 2_f64.powi(32),
        Err(_) => 0.0,
    }
}

fn slots(
    step: u16,
    node: &mut Node,
    peer: &Peer,
    database: u32,
) -> Result<Vec<Vec<u8>>, CaptureError> {
    const NAME: &str = "CLUSTER GETKEYSINSLOT";
    let shards = topology::shards(&node.control.ask(&["CLUSTER", "SLOTS"])?, peer);
    let own = shards
        .into_iter()
        .filter(|shard| shard.master == *peer)
        .flat_map(|shard| shard.slots);
    let slots = Vec::from_iter(
        own.filter(|slot| slot % step == 0)
            .map(|slot| slot.to_string()),
    );
    // A hash tag can put any number of keys into a slot, and one reply must not block the server.
    let (database, count) = (database.to_string(), (LISTED_MAX / 10).to_string());
    let mut names = Vec::new();
    // The fewer slots the slice has, the more keys each of them has.
    for batch in slots.chunks((4 * BATCH / usize::from(step)).max(1)) {
        let commands = batch.iter().map(|slot| {
            vec![
                &b"CLUSTER"[..],
                b"GETKEYSINSLOT",
                slot.as_bytes(),
                count.as_bytes(),
            ]
        });
        for reply in node.ask(&database, commands.collect(), NAME)? {
            node.accept(&reply, NAME)?;
            if let Value::List(keys) = reply {
                names.extend(crate::node::names(&keys));
            }
        }
        if names.len() > LISTED_MAX {
            break;
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Scans a table with one key in each bucket. `order` gives the cursor of the bucket at a place.
    fn scanned(share: f64, claimed_keys: u64, order: fn(u16) -> u16) -> usize {
        let step = |cursor: &[u8], count: usize| {
            let from = order(String::from_utf8_lossy(cursor).parse().unwrap());
            let count = count.min(65_536 - usize::from(from));
            let next = order(from.wrapping_add(count as u16));
            Ok::<_, ()>((next.to_string().into_bytes(), vec![Vec::new(); count]))
        };
        scan(share, claimed_keys, step).unwrap().len()
    }

    #[test]
    fn a_scan_ends_exactly_at_its_share_even_if_the_count_of_keys_is_wrong() {
        assert_eq!(scanned(1.0 / 32.0, 65_536, u16::reverse_bits), 2048);
        assert_eq!(scanned(1.0 / 32.0, 9_000_000, u16::reverse_bits), 2048);
    }

    #[test]
    fn other_cursors_give_only_a_whole_scan() {
        assert_eq!(scanned(1.0 / 32.0, 65_536, |place| place), 0);
        assert_eq!(scanned(1.0, 65_536, |place| place), 65_536);
    }

    #[test]
    fn a_large_server_is_never_scanned_whole() {
        let part = Slice::Scan(1.0 / 256.0);
        assert_eq!(Slice::candidates(4000.0, 1_000_000, false), [part]);
        assert_eq!(
            Slice::candidates(4000.0, 1_000_000, true),
            [Slice::Slots(256), part]
        );
        assert_eq!(Slice::candidates(4000.0, 9000, true), [Slice::Scan(1.0)]);
    }
}
