//! Counters for INFO.
//!
//! Every call of a command is counted, but not every call is timed, since reading the clock twice costs as much as a GET.
//! Commands whose cost can grow with their input are always timed. Constant-time commands (flag `fast`) are timed on the first
//! [`EXACT_CALLS`] calls and then once in [`SAMPLE_EVERY`] calls; their total time is extrapolated. If
//! `slowlog-log-slower-than` is below [`EXACT_BELOW_US`], every call is timed.

use std::collections::BTreeMap;

use crate::cluster::Slot;
use crate::command_info::{Command, table};
use crate::resp::Reply;
use crate::server::latency_histogram::Histogram;

/// After [`EXACT_CALLS`] calls, one in this many calls of a constant-time command is timed.
const SAMPLE_EVERY: u64 = 64;
/// How many calls of each command are always timed, so that the figures of rare commands are exact.
const EXACT_CALLS: u64 = 64;
/// If `slowlog-log-slower-than` is below this many microseconds, every call of every command is timed.
const EXACT_BELOW_US: i64 = 1000;
/// How many error codes can have a counter of their own. The number is limited since scripts can return any code.
const ERROR_CODES_MAX: usize = 128;
/// How many measurements a rate, such as the commands per second, is averaged over. The number is that of Redis.
const RATE_READINGS: usize = 16;

/// The counters of one command.
#[derive(Debug, Clone, Default)]
pub struct CommandStats {
    /// How often the command was executed.
    pub calls: u64,
    /// How often the command was refused before it was executed, for example because of a wrong number of arguments or
    /// an ACL rule.
    pub rejected: u64,
    /// How often the command was executed and returned an error.
    pub failed: u64,
    /// How many calls of the command were timed.
    pub timed: u64,
    /// The total execution time of the timed calls in nanoseconds.
    pub timed_ns: u64,
    /// A histogram of the command's execution times, created with the first timed call.
    pub histogram: Option<Box<Histogram>>,
}

impl CommandStats {
    /// The total execution time of the command in nanoseconds. It is extrapolated if not every call was timed.
    #[must_use]
    pub(crate) fn total_ns(&self) -> u64 {
        let scaled =
            u128::from(self.timed_ns) * u128::from(self.calls) / u128::from(self.timed.max(1));
        u64::try_from(scaled).unwrap_or(u64::MAX)
    }

    /// Adds the execution time of one call of the command, in nanoseconds.
    pub fn time(&mut self, ns: u64, with_histogram: bool) {
        self.timed += 1;
        self.timed_ns += ns;
        // CONFIG RESETSTAT resets the counters during its own call, which is then timed but not counted.
        self.calls = self.calls.max(self.timed);
        if with_histogram {
            self.histogram.get_or_insert_default().record(ns);
        }
    }
}

/// The rate per second at which a counter grows, averaged over the last few measurements.
#[derive(Debug, Clone, Default)]
pub struct Rate {
    readings: [u64; RATE_READINGS],
    next: usize,
    last: u64,
}

impl Rate {
    /// Adds a measurement of the rate: the counter's present value, and the milliseconds since the last measurement.
    pub fn read(&mut self, count: u64, elapsed_ms: u64) {
        let per_second = count.saturating_sub(self.last) * 1000 / elapsed_ms.max(1);
        if let Some(reading) = self.readings.get_mut(self.next % RATE_READINGS) {
            *reading = per_second;
        }
        self.next += 1;
        self.last = count;
    }

    /// The average rate per second at which the counter has grown over the last measurements.
    #[must_use]
    pub fn per_second(&self) -> u64 {
        self.readings.iter().sum::<u64>() / RATE_READINGS as u64
    }
}

/// A number of transferred bytes, and the rate at which it grows.
#[derive(Debug, Clone, Default)]
pub(crate) struct Traffic {
    pub(crate) bytes: u64,
    pub(crate) rate: Rate,
}

/// What the commands for one hash slot have cost, for CLUSTER SLOT-STATS.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SlotLoad {
    pub(crate) cpu_ns: u64,
    pub(crate) input_bytes: u64,
    pub(crate) output_bytes: u64,
}

/// The server's counters for INFO. CONFIG RESETSTAT resets them.
#[derive(Debug, Clone, Default)]
pub struct Stats {
    /// The number of executed commands.
    pub commands: u64,
    /// The number of accepted connections.
    pub connections: u64,
    /// The number of full synchronizations with replicas.
    pub full_syncs: u64,
    /// The number of partial synchronizations with replicas.
    pub partial_syncs: u64,
    /// The number of partial synchronizations that were not possible, so that a full one was made instead.
    pub refused_partial_syncs: u64,
    /// The number of connections that were refused because of `maxclients`.
    pub rejected_connections: u64,
    /// The number of bytes received from clients.
    pub input_bytes: u64,
    /// The number of bytes sent to clients.
    pub output_bytes: u64,
    /// How often reading from a client's socket returned data.
    pub reads: u64,
    /// How often the server wrote to a client's socket.
    pub writes: u64,
    /// The number of error replies.
    pub error_replies: u64,
    /// The number of clients that were closed because of `client-output-buffer-limit`.
    pub output_limit_disconnections: u64,
    /// The number of clients that were closed because of `maxmemory-clients`.
    pub evicted_clients: u64,
    /// The number of clients that were closed because of `client-query-buffer-limit`.
    pub query_limit_disconnections: u64,
    /// The number of failed logins.
    pub auth_failures: u64,
    /// The number of commands that were refused because an ACL rule forbids the command.
    pub denied_commands: u64,
    /// The number of commands that were refused because an ACL rule forbids one of their keys.
    pub denied_keys: u64,
    /// The number of commands that were refused because an ACL rule forbids one of their channels.
    pub denied_channels: u64,
    /// The highest memory usage of the keyspace in bytes.
    pub peak_memory: u64,
    /// The number of executed commands per second.
    pub command_rate: Rate,
    /// The number of bytes received per second.
    pub input_rate: Rate,
    /// The number of bytes sent per second.
    pub output_rate: Rate,
    /// The number of commands of the master or of the append-only file that have failed.
    pub(crate) unexpected_errors: u64,
    /// The bytes of snapshots and of the replication stream that came from the master.
    pub(crate) replication_input: Traffic,
    /// The bytes of snapshots and of the replication stream that went to replicas.
    pub(crate) replication_output: Traffic,
    /// The time spent on removing expired keys in the background, in nanoseconds.
    pub(crate) expire_cycle_ns: u64,
    /// The load of each hash slot that has had any, if `cluster-slot-stats-enabled` is `yes`.
    pub(crate) by_slot: BTreeMap<Slot, SlotLoad>,
    errors: BTreeMap<Box<[u8]>, u64>,
    by_command: ByCommand,
}

/// The counters of every command, at the index of its ID.
#[derive(Debug, Clone)]
struct ByCommand(Vec<CommandStats>);

impl Default for ByCommand {
    fn default() -> Self {
        Self(vec![CommandStats::default(); table().all().len()])
    }
}

impl Stats {
    /// Counts an error reply by its code, which is the first word of the reply, such as `WRONGTYPE`.
    pub fn count_error(&mut self, code: &[u8]) {
        self.error_replies += 1;
        if let Some(count) = self.errors.get_mut(code) {
            *count += 1;
        } else if self.errors.len() < ERROR_CODES_MAX {
            self.errors.insert(code.into(), 1);
        }
    }

    /// Counts the reply of `command` if it is an error.
    #[inline]
    pub(crate) fn count_failure(&mut self, reply: &mut Reply, command: &Command) {
        if let Some(code) = reply.take_error_code() {
            self.count_error(code);
            if let Some(stats) = self.of_mut(command) {
                stats.failed += 1;
            }
        }
    }

    /// The error codes that clients have received, each with the number of replies.
    pub fn errors(&self) -> impl Iterator<Item = (&[u8], u64)> {
        self.errors
            .iter()
            .map(|(code, count)| (code.as_ref(), *count))
    }

    /// The counters for the calls of one command.
    #[must_use]
    pub fn of(&self, command: &Command) -> Option<&CommandStats> {
        self.by_command.0.get(command.id)
    }

    /// The counters for the calls of one command, which the caller can change.
    #[inline]
    pub(crate) fn of_mut(&mut self, command: &Command) -> Option<&mut CommandStats> {
        self.by_command.0.get_mut(command.id)
    }

    /// The commands that have been called or refused, with their counters.
    pub fn by_command(&self) -> impl Iterator<Item = (&'static Command, &CommandStats)> {
        let rows = table().all().iter().zip(&self.by_command.0);
        rows.filter(|(_, stats)| stats.calls + stats.rejected > 0)
    }

    /// Counts a call of `command`. Returns whether the execution time of this call must be measured.
    #[inline]
    pub fn begin(&mut self, command: &Command, slowlog_us: i64) -> bool {
        self.commands += 1;
        let Some(stats) = self.by_command.0.get_mut(command.id) else {
            return false;
        };
        let nth = stats.calls;
        stats.calls += 1;
        !command.is_brief
            || nth < EXACT_CALLS
            || nth.is_multiple_of(SAMPLE_EVERY)
            || (0..EXACT_BELOW_US).contains(&slowlog_us)
    }

    /// Updates the rates for INFO, such as the commands per second. `elapsed_ms` is the time since the last update.
    pub(crate) fn read_rates(&mut self, elapsed_ms: u64) {
        self.command_rate.read(self.commands, elapsed_ms);
        self.input_rate.read(self.input_bytes, elapsed_ms);
        self.output_rate.read(self.output_bytes, elapsed_ms);
        for traffic in [&mut self.replication_input, &mut self.replication_output] {
            traffic.rate.read(traffic.bytes, elapsed_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brief_commands_are_timed_now_and_then_and_their_time_scaled_up() {
        let mut stats = Stats::default();
        let ping = table().find(b"ping").unwrap();
        let timed = (0..192).filter(|_| stats.begin(ping, 10_000)).count();
        assert_eq!(timed, 64 + 2);
        stats.of_mut(ping).unwrap().time(500, true);
        assert_eq!(stats.of(ping).unwrap().total_ns(), 192 * 500);
        assert!(
            stats.begin(ping, 0),
            "a slow log of everything needs every call timed"
        );
        let info = table().find(b"info").unwrap();
        assert!((0..10).all(|_| stats.begin(info, 10_000)));
    }

    #[test]
    fn errors_are_counted_by_their_code() {
        let mut stats = Stats::default();
        [&b"ERR"[..], b"OOM", b"ERR"]
            .iter()
            .for_each(|code| stats.count_error(code));
        assert_eq!(
            stats.errors().collect::<Vec<_>>(),
            [(&b"ERR"[..], 2), (b"OOM", 1)]
        );
        assert_eq!(stats.error_replies, 3);
    }

    #[test]
    fn a_rate_is_the_mean_of_its_readings() {
        let mut rate = Rate::default();
        (1..=16).for_each(|second| rate.read(second * 100, 100));
        assert_eq!(rate.per_second(), 1000);
    }
}
