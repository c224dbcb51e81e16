//! Finds out when the TCP connections of a worker have lost packets.
//!
//! The list of sockets belongs to the thread, so it includes those behind TLS, memcached's translation and a cluster.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::os::fd::RawFd;

use cachebench_support::system::TcpFigures;

/// A look takes two system calls for each socket. With more connections than these, a lossy network shows on some of them too.
const SOCKETS_MAX: usize = 256;
/// Beyond this number of looks with news, which takes hours, the later ones are not kept.
const LOOKS_MAX: usize = 200_000;

thread_local! {
    static SOCKETS: RefCell<BTreeMap<RawFd, TcpFigures>> = const { RefCell::new(BTreeMap::new()) };
}

/// What the kernel has counted in some time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Packets {
    /// Includes spurious retransmissions, where only the reply or the ACK was lost or late.
    pub retransmitted: i64,
    /// In either direction. It is negative if a retransmission from before has turned out to be needless.
    pub lost: i64,
}

/// The looks that had news, in time order, each with its time in nanoseconds.
#[derive(Debug, Clone, Default)]
pub struct LostPackets(pub Vec<(u64, Packets)>);

/// Includes a new connection of this thread in the looks.
pub(super) fn watch(socket: RawFd) {
    SOCKETS.with_borrow_mut(|sockets| {
        if sockets.len() < SOCKETS_MAX || sockets.contains_key(&socket) {
            sockets.extend(TcpFigures::of(socket).map(|figures| (socket, figures)));
        }
    });
}

impl Packets {
    fn add_growth(&mut self, before: &TcpFigures, now: &TcpFigures) {
        let growth =
            |counter: fn(&TcpFigures) -> u32| i64::from(counter(now).wrapping_sub(counter(before)));
        let retransmitted = growth(|figures| figures.retransmitted);
        self.retransmitted += retransmitted;
        self.lost += retransmitted - growth(|figures| figures.duplicates)
            + growth(|figures| figures.out_of_order);
    }
}

impl LostPackets {
    /// Adds what the sockets of this thread have counted since the last look.
    pub(super) fn look(&mut self, now_ns: u64) {
        let mut packets = Packets::default();
        SOCKETS.with_borrow_mut(|sockets| {
            sockets.retain(|socket, before| {
                let Some(now) = TcpFigures::of(*socket).filter(|now| now.id == before.id) else {
                    return false;
                };
                packets.add_growth(before, &now);
                *before = now;
                true
            });
        });
        if packets != Packets::default() && self.0.len() < LOOKS_MAX {
            self.0.push((now_ns, packets));
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.0.extend(other.0);
        self.0.sort_by_key(|(at_ns, _)| *at_ns);
    }

    /// The sum of the looks `during_ns`.
    pub fn during(&self, during_ns: &Range<u64>) -> Packets {
        let first = self
            .0
            .partition_point(|(at_ns, _)| *at_ns < during_ns.start);
        let looks = self.0[first..]
            .iter()
            .take_while(|(at_ns, _)| *at_ns < during_ns.end);
        looks.fold(Packets::default(), |sum, (_, packets)| Packets {
            retransmitted: sum.retransmitted + packets.retransmitted,
            lost: sum.lost + packets.lost,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_needless_retransmission_is_no_loss_but_a_gap_in_the_replies_is() {
        let counted = |retransmitted, duplicates, out_of_order| {
            let mut packets = Packets::default();
            let now = TcpFigures {
                retransmitted,
                duplicates,
                out_of_order,
                ..TcpFigures::default()
            };
            packets.add_growth(&TcpFigures::default(), &now);
            (packets.retransmitted, packets.lost)
        };
        assert_eq!(
            [counted(2, 0, 0), counted(2, 2, 0), counted(0, 0, 3)],
            [(2, 2), (2, 0), (0, 3)]
        );
    }
}
