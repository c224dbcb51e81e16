//! How evenly requests and their network traffic spread over the masters of a cluster.

use cachebench_formulas::members::sorted;
use std::collections::BTreeMap;

/// Number of the busiest pieces that are placed on masters one by one. All other requests are assumed to spread evenly.
pub(super) const PIECES: usize = 1000;
/// Number of random placements of keys on masters that are compared.
const PLACEMENTS: u64 = 64;
/// Index of the placement that is used, when placements are sorted from the most even one: nine of ten are more even.
const UNEVEN: usize = 57;
/// The share of the requests that the most popular key is assumed to get if the data do not show it.
pub(super) const ASSUMED_HOTTEST: f64 = 0.01;
/// The number of hash slots in a cluster.
const SLOTS: u32 = cachebench_model::plan::SLOTS as u32;

/// The load of one key or one hash slot, which always goes to a single master.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Piece {
    pub(super) share: f64,
    /// Absent if no source shows it. The piece can then be on any master.
    pub(super) slot: Option<u16>,
    /// The place of the pattern of its largest key; absent for an assumed key.
    pub(super) pattern: Option<usize>,
    /// Whether it is large because many keys have one hash tag, and not because of a single key.
    pub(super) is_tag: bool,
}

/// The largest pieces of the requests and of the network traffic, each in descending order.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Popularity {
    requests: Vec<Piece>,
    traffic: Vec<Piece>,
    /// The mean bytes of a request with its reply.
    pub(super) bytes_per_request: f64,
    /// The share of the requests that the most popular key gets; absent if that is only assumed.
    pub(super) hottest: Option<f64>,
    /// The commands per second of each of today's masters; empty if unknown.
    pub(super) of_masters: Vec<f64>,
}

impl Popularity {
    /// Each of the `keys` has its share of all requests, and the bytes of one of its requests. They need not be all keys.
    pub(super) fn of(keys: &[(Piece, f64)], bytes_per_request: f64) -> Self {
        let traffic = keys.iter().map(|(key, bytes)| Piece {
            share: key.share * bytes / bytes_per_request.max(f64::MIN_POSITIVE),
            ..*key
        });
        let single = keys.iter().filter(|(key, _)| !key.is_tag);
        Self {
            requests: largest(keys.iter().map(|(key, _)| *key)),
            traffic: largest(traffic),
            bytes_per_request,
            hottest: single.map(|(key, _)| key.share).reduce(f64::max),
            of_masters: Vec::new(),
        }
    }

    /// The popularity that is assumed beside some `tags` if no source shows it. The thousand most popular keys get a quarter of
    /// the other requests, and each single one few enough that it does not determine the number of nodes.
    pub(super) fn assumed(tags: &[Piece], bytes_per_request: f64) -> Self {
        let others = 1.0 - tags.iter().map(|tag| tag.share).sum::<f64>();
        let keys = (1..=PIECES).map(|rank| Piece {
            share: others * ASSUMED_HOTTEST / (rank as f64).powf(0.7),
            ..Piece::default()
        });
        let pieces = largest(keys.chain(tags.iter().copied()));
        Self {
            requests: pieces.clone(),
            traffic: pieces,
            bytes_per_request,
            ..Self::default()
        }
    }

    /// Adds a key with this share of the network traffic.
    pub(super) fn give_to_one_key(&mut self, share: f64) {
        for piece in &mut self.traffic {
            piece.share *= 1.0 - share;
        }
        let key = Piece {
            share,
            ..Piece::default()
        };
        self.traffic.insert(0, key);
    }

    /// The largest part of the requests that cannot be split. Unless the requests of each key are known, it may be the excess of
    /// today's busiest master.
    pub(super) fn largest_piece(&self) -> Piece {
        let known = self.requests.first().copied().unwrap_or_default();
        let excess = Piece {
            share: self.usual_and_excess().1,
            ..Piece::default()
        };
        if self.hottest.is_none() && excess.share > 2.0 * known.share {
            excess
        } else {
            known
        }
    }

    /// The shares of all commands that a usual master gets today, and that the busiest one gets beyond that. The usual one is the
    /// median of the others, since a second hot master would raise their mean.
    fn usual_and_excess(&self) -> (f64, f64) {
        let loads = sorted(self.of_masters.clone());
        match loads.split_last() {
            Some((most, others)) if !others.is_empty() && *most > 0.0 => {
                let (usual, all) = (others[(others.len() - 1) / 2], loads.iter().sum::<f64>());
                (usual / all, (most - usual) / all)
            }
            _ => (0.0, 0.0),
        }
    }

    /// Returns the share of the requests that the busiest of `masters` gets.
    pub(super) fn busiest_share(&self, masters: u32) -> f64 {
        let (usual, excess) = self.usual_and_excess();
        let today = self.of_masters.len() as u32;
        let as_today = if masters < today {
            excess + (1.0 - excess) / f64::from(masters)
        } else if masters > today && self.hottest.is_some() {
            // The requests of the keys show how far the excess can be split.
            0.0
        } else {
            excess + usual * f64::from(today) / f64::from(masters)
        };
        busiest_share(&self.requests, masters).max(as_today)
    }

    /// Returns the network traffic in bytes of the busiest of `masters`, for each request to the whole cluster.
    pub(super) fn busiest_bytes_per_request(&self, masters: u32) -> f64 {
        self.bytes_per_request * busiest_share(&self.traffic, masters)
    }
}

/// Joins the `keys` of each hash slot, and returns the largest pieces in descending order.
fn largest(keys: impl Iterator<Item = Piece>) -> Vec<Piece> {
    let (mut pieces, mut slots) = (Vec::new(), BTreeMap::<u16, (f64, Piece)>::new());
    for key in keys {
        let Some(slot) = key.slot else {
            pieces.push(key);
            continue;
        };
        let (sum, largest_key) = slots.entry(slot).or_insert((0.0, key));
        *sum += key.share;
        if key.share > largest_key.share {
            *largest_key = key;
        }
    }
    pieces.extend(slots.into_values().map(|(share, key)| Piece {
        share,
        is_tag: key.is_tag || share > 2.0 * key.share,
        ..key
    }));
    pieces.sort_by(|a, b| b.share.total_cmp(&a.share));
    pieces.truncate(PIECES);
    pieces
}

/// Returns the share of the busiest of `masters`, each of which has an equal range of the slots, as in a new cluster. Pieces
/// without a slot are placed at random, and nine of ten placements give less.
pub(super) fn busiest_share(pieces: &[Piece], masters: u32) -> f64 {
    if masters <= 1 || pieces.iter().all(|piece| piece.slot.is_some()) {
        return busiest_of(pieces, masters, 0);
    }
    let placements = (0..PLACEMENTS).map(|placement| busiest_of(pieces, masters, placement));
    sorted(placements)[UNEVEN]
}

fn busiest_of(pieces: &[Piece], masters: u32, placement: u64) -> f64 {
    if masters <= 1 {
        return 1.0;
    }
    let others = 1.0 - pieces.iter().map(|piece| piece.share).sum::<f64>();
    let mut loads = vec![others / f64::from(masters); masters as usize];
    for (piece, number) in pieces.iter().zip(placement * PIECES as u64..) {
        let master = match piece.slot {
            Some(slot) => u32::from(slot) % SLOTS * masters / SLOTS,
            None => (scattered(number) % u64::from(masters)) as u32,
        };
        loads[master as usize] += piece.share;
    }
    loads.into_iter().fold(0.0, f64::max)
}

/// Returns a number that looks random (the finalizer of MurmurHash3, by A. Appleby).
pub(super) fn scattered(number: u64) -> u64 {
    let mut bits = number.wrapping_add(1).wrapping_mul(0xFF51_AFD7_ED55_8CCD);
    bits = (bits ^ (bits >> 33)).wrapping_mul(0xC4CE_B9FE_1A85_EC53);
    bits ^ (bits >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Keys with a number of requests, the bytes of each, and a slot.
    fn popularity(keys: &[(f64, f64, Option<u16>)]) -> Popularity {
        let requests: f64 = keys.iter().map(|(requests, ..)| requests).sum();
        let bytes: f64 = keys.iter().map(|(count, bytes, _)| count * bytes).sum();
        let pieces = keys.iter().map(|&(own, bytes, slot)| {
            let piece = Piece {
                share: own / requests,
                slot,
                ..Piece::default()
            };
            (piece, bytes)
        });
        Popularity::of(&pieces.collect::<Vec<_>>(), bytes / requests)
    }

    /// Compares the requests of the busiest master, divided by the mean of all masters, with values that were measured with
    /// real hash slots and a million keys that follow Zipf's law.
    #[test]
    fn the_busiest_master_gets_as_much_as_in_a_cluster() {
        let keys = (1..=1_000_000).map(|rank| (f64::from(rank).powf(-0.99), 100.0, None));
        let popularity = popularity(&keys.collect::<Vec<_>>());
        for (masters, measured) in [(3, 1.22), (6, 1.48), (12, 2.13), (24, 3.06)] {
            let ratio = popularity.busiest_share(masters) * f64::from(masters);
            assert!((ratio / measured - 1.0).abs() < 0.15, "{masters}: {ratio}");
        }
    }

    #[test]
    fn a_hot_key_stays_on_one_master() {
        let popularity = popularity(&[
            (10.0, 900.0, None),
            (80.0, 100.0, None),
            (10.0, 300.0, None),
        ]);
        assert_eq!(popularity.hottest, Some(0.8));
        assert!(popularity.busiest_share(30) >= 0.8);
        assert!(!popularity.largest_piece().is_tag);
        // The network traffic is that of the large key, although it is requested rarely.
        assert_eq!(popularity.busiest_bytes_per_request(1), 200.0);
        assert!((90.0..120.0).contains(&popularity.busiest_bytes_per_request(30)));
    }

    #[test]
    fn the_keys_of_a_slot_stay_together_on_the_master_of_its_range() {
        let keys = [
            [(1.0, 1.0, Some(100)); 6].as_slice(),
            &[(1.0, 1.0, Some(5000)); 4],
        ]
        .concat();
        let popularity = popularity(&keys);
        let shares = [3, 4, 96].map(|masters| (100.0 * popularity.busiest_share(masters)).round());
        assert_eq!(shares, [100.0, 60.0, 60.0]);
        assert!(popularity.largest_piece().is_tag);
    }

    #[test]
    fn the_busiest_master_keeps_its_excess_until_its_keys_show_that_it_can_be_split() {
        let of_masters = vec![50.0, 900.0, 50.0];
        let shares = |popularity: Popularity| {
            let popularity = Popularity {
                of_masters: of_masters.clone(),
                ..popularity
            };
            [3, 10].map(|masters| (1000.0 * popularity.busiest_share(masters)).round())
        };
        assert_eq!(shares(Popularity::assumed(&[], 100.0)), [900.0, 865.0]);
        let even = (0..1000).map(|key| (1.0, 100.0, Some(16 * key + 200)));
        assert_eq!(
            shares(popularity(&even.collect::<Vec<_>>())),
            [900.0, 103.0]
        );
    }

    #[test]
    fn a_second_hot_master_does_not_hide_the_excess_of_the_first() {
        let mut popularity = Popularity::assumed(&[], 100.0);
        popularity.of_masters = vec![350.0, 600.0, 50.0];
        assert_eq!(popularity.largest_piece().share, 0.55);
        assert_eq!((100.0 * popularity.busiest_share(3)).round(), 60.0);
    }

    #[test]
    fn more_masters_do_not_spread_the_traffic_of_one_key() {
        let mut popularity = Popularity::assumed(&[], 100.0);
        popularity.give_to_one_key(0.9);
        assert_eq!(popularity.busiest_bytes_per_request(10).round(), 91.0);
    }
}
