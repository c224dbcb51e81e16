//! Names the causes of stalls that lie outside the server: lost packets, a full link and a CPU quota. Their signs need no INFO, so
//! memcached and proxies have them too. If the server's counters later show a cause, that one counts.

use std::collections::BTreeMap;
use std::f64::consts::TAU;

use cachebench_loadgen::lost_packets::LostPackets;
use cachebench_loadgen::stalls::Span;
use cachebench_model::recording::records::PhaseRecord;
use cachebench_model::recording::stalls::{Blame, Cause, Stall};

/// Just below the minimum retransmission timeout (RTO) of Linux, which is 200 ms.
pub(super) const RETRANSMISSION_S: f64 = 0.19;
/// The counters of TCP are read ten times a second, and a needless retransmission shows a round trip later.
const LOOK_NS: u64 = 150_000_000;
/// A network is lossy while it loses this many packets within [`NEARBY_NS`] of a wait. TCP does not count each loss.
const LOSSY: i64 = 3;
const NEARBY_NS: u64 = 1_000_000_000;
/// The period of a CPU quota, unless it was changed.
const PERIOD_S: f64 = 0.1;
/// The score of Rayleigh's test from which stalls count as periodic. Stalls at random times reach it in about one phase of 1,000.
const RHYTHM_MIN: f64 = 7.0;
/// How far from the end of a period a stall may end. The replies of one node take a moment.
const OFF_BEAT_S: f64 = 0.015;

/// Blames `stall` on lost packets if they explain each wait in its `span`. A frozen server on a lossy network has more waits than that.
pub(super) fn blame_loss(stall: &mut Stall, span: &Span, packets: &LostPackets) {
    let meanwhile = packets.during(&(span.from_ns..span.to_ns + LOOK_NS));
    stall.has_retransmission = meanwhile.retransmitted > 0;
    let is_lossy = |within_ns: u64| {
        let nearby = span.from_ns.saturating_sub(within_ns)..span.to_ns + within_ns;
        packets.during(&nearby).lost >= LOSSY
    };
    let has_timed_out = stall.has_retransmission && stall.length_s >= RETRANSMISSION_S;
    let is_lost = if stall.is_separate {
        has_timed_out || is_lossy(NEARBY_NS)
    } else {
        // TCP does not count the loss of a short reply. A single connection meets few losses, because it waits after each.
        let is_reply_lost = span.waits == 1 && has_timed_out && is_lossy(10 * NEARBY_NS);
        // A longer wait needs several losses of the same packet, which the counts of a lossy network cannot tell from a freeze.
        (meanwhile.lost >= span.waits as i64 || is_reply_lost)
            && stall.length_s < 2.0 * RETRANSMISSION_S
    };
    if is_lost && !stall.is_own() {
        stall.blame = Cause::PacketLoss.into();
    }
}

/// Names the causes that only the whole `phase` shows.
pub(super) fn blame(stalls: &mut [Stall], phase: &PhaseRecord) {
    let mut by_node = BTreeMap::<Option<String>, Vec<&mut Stall>>::new();
    for stall in stalls.iter_mut().filter(|stall| !stall.is_own()) {
        // A link drops packets when its queue is full.
        if phase.has_full_link() && (stall.is_separate || stall.blame.cause == Cause::PacketLoss) {
            stall.blame = Cause::FullLink.into();
        } else if stall.blame.cause == Cause::Unexplained && !stall.is_separate {
            by_node.entry(stall.node.clone()).or_default().push(stall);
        }
    }
    let throttled_s = phase.server_quota.map_or(0.0, |quota| quota.throttled_s);
    for (node, stalls) in by_node {
        let stalled_s: f64 = stalls.iter().map(|stall| stall.length_s).sum();
        let is_counted = throttled_s >= stalled_s / 3.0;
        let beat_s = beat_s(stalls.iter().map(|stall| stall.ended_s));
        for stall in stalls {
            let is_throttled = match beat_s {
                Some(beat_s) => off_beat_s(stall.ended_s, beat_s) < OFF_BEAT_S,
                // Of several nodes, the count may be that of another one.
                None => is_counted && node.is_none(),
            };
            // A server that has overdrawn its quota can sit out a whole period too.
            if is_throttled && stall.longest_wait_s < phase.round_trip_s() + 2.0 * PERIOD_S {
                stall.blame = Blame {
                    is_likely: !is_counted,
                    ..Cause::CpuQuota.into()
                };
            }
        }
    }
}

/// The time within a period at which most of the `ends_s` fall, if they have the rhythm of a quota.
fn beat_s(ends_s: impl ExactSizeIterator<Item = f64>) -> Option<f64> {
    let count = ends_s.len() as f64;
    let angles = ends_s.map(|end_s| (TAU * end_s / PERIOD_S).sin_cos());
    let (y, x) = angles.fold((0.0, 0.0), |(y, x), (sine, cosine)| (y + sine, x + cosine));
    ((x * x + y * y) / count >= RHYTHM_MIN).then(|| f64::atan2(y, x) / TAU * PERIOD_S)
}

fn off_beat_s(at_s: f64, beat_s: f64) -> f64 {
    let after_s = (at_s - beat_s).rem_euclid(PERIOD_S);
    after_s.min(PERIOD_S - after_s)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_loadgen::lost_packets::Packets;
    use cachebench_model::recording::counts::Quota;
    use cachebench_model::recording::fixture::stall;

    const MS: u64 = 1_000_000;

    /// The cause of so many `waits` from 1.0 to 1.21 s, during which TCP has counted these packets.
    fn cause(is_separate: bool, waits: u64, retransmitted: i64, lost: i64) -> Cause {
        let span = Span {
            from_ns: 1000 * MS,
            to_ns: 1210 * MS,
            longest_wait_ns: 210 * MS,
            waits,
        };
        let mut stall = Stall {
            is_separate,
            ..stall(1.0..1.21)
        };
        let packets = LostPackets(vec![(
            1300 * MS,
            Packets {
                retransmitted,
                lost,
            },
        )]);
        blame_loss(&mut stall, &span, &packets);
        stall.blame.cause
    }

    #[test]
    fn a_separate_wait_needs_a_sign_from_tcp() {
        assert_eq!(cause(true, 1, 0, 0), Cause::Unexplained);
        // A short reply was lost, or a part of a long one.
        assert_eq!(cause(true, 1, 1, 0), Cause::PacketLoss);
        assert_eq!(cause(true, 1, 0, 3), Cause::PacketLoss);
    }

    #[test]
    fn a_stall_of_all_connections_needs_a_loss_for_each() {
        assert_eq!(cause(false, 16, 16, 0), Cause::Unexplained);
        assert_eq!(cause(false, 16, 2, 2), Cause::Unexplained);
        assert_eq!(cause(false, 16, 16, 16), Cause::PacketLoss);
    }

    #[test]
    fn the_only_connection_waits_for_a_lost_reply_on_a_lossy_network() {
        let span = Span {
            from_ns: 1000 * MS,
            to_ns: 1210 * MS,
            longest_wait_ns: 210 * MS,
            waits: 1,
        };
        let packets = |retransmitted, lost| Packets {
            retransmitted,
            lost,
        };
        let causes = [0, 3].map(|lost_before| {
            let mut stall = stall(1.0..1.21);
            let looks = vec![
                (500 * MS, packets(0, lost_before)),
                (1300 * MS, packets(1, 0)),
            ];
            blame_loss(&mut stall, &span, &LostPackets(looks));
            stall.blame.cause
        });
        assert_eq!(causes, [Cause::Unexplained, Cause::PacketLoss]);
    }

    #[test]
    fn losses_do_not_explain_a_long_wait_of_a_single_connection() {
        let span = Span {
            from_ns: 1000 * MS,
            to_ns: 2000 * MS,
            longest_wait_ns: 1000 * MS,
            waits: 1,
        };
        let mut stall = stall(1.0..2.0);
        let packets = Packets {
            retransmitted: 5,
            lost: 5,
        };
        blame_loss(&mut stall, &span, &LostPackets(vec![(2050 * MS, packets)]));
        assert_eq!(
            (stall.blame.cause, stall.has_retransmission),
            (Cause::Unexplained, true)
        );
    }

    /// The number of stalls of 60 ms with these ends that are blamed on a quota, and how many of them as likely.
    fn throttled(ends_s: impl Iterator<Item = f64>, throttled_s: Option<f64>) -> (usize, usize) {
        let mut stalls: Vec<Stall> = ends_s.map(|end_s| stall(end_s - 0.06..end_s)).collect();
        let phase = PhaseRecord {
            server_quota: throttled_s.map(|throttled_s| Quota {
                cores: 0.4,
                throttled_s,
            }),
            ..PhaseRecord::default()
        };
        blame(&mut stalls, &phase);
        stalls.retain(|stall| stall.blame.cause == Cause::CpuQuota);
        (
            stalls.len(),
            stalls.iter().filter(|stall| stall.blame.is_likely).count(),
        )
    }

    #[test]
    fn the_rhythm_makes_a_quota_likely_and_the_kernel_makes_it_certain() {
        let every = |apart_s: f64, count: u32| {
            (1..=count).map(move |number| 0.037 + apart_s * f64::from(number))
        };
        assert_eq!(throttled(every(0.1, 20), None), (20, 20));
        assert_eq!(throttled(every(0.1, 20).chain([5.087]), Some(1.2)), (20, 0));
        assert_eq!(throttled(every(0.13, 20), None), (0, 0));
        assert_eq!(throttled(every(0.1, 3), None), (0, 0));
        assert_eq!(throttled(every(0.1, 3), Some(0.18)), (3, 0));
    }
}
