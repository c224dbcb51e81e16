//! Estimates how much of a log the server has written that has not arrived yet.
//!
//! Hosted services hide CLIENT LIST, and `mem_clients_normal` can be a second old, so neither is used. The estimate includes the bytes
//! in the network, which take none of the server's memory. That gives time to react.

use std::collections::VecDeque;

/// How long the past is remembered. A log that is half as late has been ended.
const HISTORY_S: f64 = 2.0 * DELAY_MAX_S;
/// The delay at which a log ends on any server, so that one without `maxmemory` does not need more and more memory.
pub(super) const DELAY_MAX_S: f64 = 2.0;
/// MONITOR writes a byte that is not printable as four, such as `\x00`.
const EXPANSION_MAX: f64 = 4.0;

/// Times are seconds on our own clock, unless they are named otherwise.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// Our time minus that in a line, for the line that has arrived fastest.
    offset_s: Option<f64>,
    /// The server's time in the last line of each read, with the bytes up to there.
    lines: VecDeque<(f64, u64)>,
    /// `total_net_input_bytes` since the start of the log, with the time at which its reply arrived.
    inputs: VecDeque<(f64, u64)>,
    pub(super) received_bytes: u64,
    pub(super) delay_s: f64,
}

impl Backlog {
    /// Notes `bytes` of whole lines, the last of which the server has written at `server_s`.
    pub(super) fn receive(&mut self, now_s: f64, server_s: f64, bytes: u64) {
        let offset_s = self.offset_s.unwrap_or(f64::MAX).min(now_s - server_s);
        (self.offset_s, self.delay_s) = (Some(offset_s), now_s - server_s - offset_s);
        self.received_bytes += bytes;
        remember(&mut self.lines, (server_s, self.received_bytes));
    }

    pub(super) fn note_input(&mut self, now_s: f64, bytes: u64) {
        remember(&mut self.inputs, (now_s, bytes));
    }

    pub(super) fn bytes(&self) -> u64 {
        self.by_delay().max(self.by_input()).unwrap_or(0)
    }

    /// During the delay, the server has probably written as much as in the same time before. This also sees the commands of scripts.
    fn by_delay(&self) -> Option<u64> {
        let from_s = self.lines.back()?.0 - self.delay_s;
        let earlier = self.lines.partition_point(|(at_s, _)| *at_s < from_s);
        Some(self.received_bytes - self.lines.get(earlier)?.1)
    }

    /// All that clients have sent after the last line is still to come. This also sees a sudden burst, and a connection that stalls.
    fn by_input(&self) -> Option<u64> {
        let last_s = self
            .lines
            .back()
            .zip(self.offset_s)
            .map_or(f64::MIN, |((at_s, _), offset_s)| at_s + offset_s);
        let logged = self
            .inputs
            .get(self.inputs.partition_point(|(at_s, _)| *at_s < last_s))?
            .1;
        let expansion =
            (self.received_bytes as f64 / logged.max(1) as f64).clamp(1.0, EXPANSION_MAX);
        Some((self.inputs.back()?.1.saturating_sub(logged) as f64 * expansion) as u64)
    }
}

fn remember(history: &mut VecDeque<(f64, u64)>, point: (f64, u64)) {
    let old = history.partition_point(|(at_s, _)| *at_s < point.0 - HISTORY_S);
    history.drain(..old);
    history.push_back(point);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The server writes 1000 bytes each 1/16 s for half as much input. After a second, the link carries only every `slower`th line.
    fn estimate(slower: u32, has_info: bool) -> u64 {
        let (mut backlog, mut delivered) = (Backlog::default(), 0.0);
        for step in 1..=32 {
            let now_s = f64::from(step) / 16.0;
            if step <= 16 || step % slower == 0 {
                delivered += 1.0;
                backlog.receive(now_s, 5000.0 + delivered / 16.0, 1000);
            }
            if has_info {
                backlog.note_input(now_s, 500 * u64::from(step));
            }
        }
        backlog.bytes()
    }

    #[test]
    fn the_backlog_is_what_the_link_has_not_carried() {
        for has_info in [false, true] {
            assert_eq!(
                [1, 2, 4].map(|slower| estimate(slower, has_info)),
                [0, 8000, 12_000]
            );
        }
    }

    #[test]
    fn a_stalled_connection_shows_in_the_input_of_the_server() {
        assert_eq!(estimate(1000, true), 16_000);
    }
}
