//! Says when a log must end, and what it has cost.

use std::time::Instant;

use super::OTHER_WAYS;
use super::backlog::{Backlog, DELAY_MAX_S};
use super::gauge::Reading;
use super::harm::{Comparison, Harm, Observation};
use crate::info::refused_writes;
use cachebench_model::stats::format;
use cachebench_sizing::sample::capture::LogCost;
use cachebench_targets::BufferAllowance;

pub(super) struct Watch {
    epoch: Instant,
    limit: Option<u64>,
    /// The last reading before the log.
    pub(super) first: Reading,
    pub(super) allowance: BufferAllowance,
    backlog: Backlog,
    backlog_bytes_max: u64,
    comparison: Comparison,
    harm: Option<Harm>,
    was_suspended: bool,
}

impl Watch {
    pub(super) fn new(
        epoch: Instant,
        limit: Option<u64>,
        usual: &[Observation],
        first: Reading,
    ) -> Self {
        let mut backlog = Backlog::default();
        backlog.note_input(first.seen.at_s, 0);
        // As for the backlog, the other half is for the time until the log has ended.
        let lost_keys_max =
            first.seen.keys * BufferAllowance::displaceable_share(&first.info) / 2.0;
        Self {
            epoch,
            limit,
            allowance: BufferAllowance::of(&first.info, limit),
            backlog,
            backlog_bytes_max: 0,
            comparison: Comparison::new(usual, lost_keys_max),
            harm: None,
            was_suspended: false,
            first,
        }
    }

    pub(super) fn receive(&mut self, server_s: f64, bytes: usize) {
        self.backlog
            .receive(self.epoch.elapsed().as_secs_f64(), server_s, bytes as u64);
    }

    pub(super) fn add(&mut self, reading: &Reading) {
        self.harm = self.harm.or(self.comparison.add(reading.seen));
        let input_bytes = self.comparison.logged.increase(|seen| seen.input_bytes);
        self.backlog
            .note_input(reading.seen.at_s, input_bytes as u64);
        // A server that the backlog itself has filled must not count as one that evicts anyway.
        let allowance = BufferAllowance::of(&reading.info, self.limit);
        if self.backlog.bytes() == 0 || allowance.bytes() < self.allowance.bytes() {
            self.allowance = allowance;
        }
    }

    /// The log has ended when the process was suspended, so what is seen after that is not its cost.
    pub(super) fn note_suspension(&mut self) {
        self.was_suspended = true;
        self.harm = None;
    }

    /// Returns why the log must end now, with advice. The next reading has been awaited for
    /// `waited_s`, and `line_bytes` have arrived of a line that the server has buffered as a whole.
    pub(super) fn objection(&mut self, waited_s: f64, line_bytes: u64) -> Option<String> {
        const NEARER: &str = "capture from a machine with a faster link to the server";
        let backlog = self.backlog.bytes().max(line_bytes);
        self.backlog_bytes_max = self.backlog_bytes_max.max(backlog);
        self.harm = self.harm.or(self.comparison.while_waiting(waited_s));
        if let Some(harm) = self.harm {
            Some(format!("{harm}. {OTHER_WAYS}"))
        } else if self.allowance.bytes() == 0 {
            Some("the server has no free memory for it and cannot evict, so it would refuse writes. Raise its `maxmemory` first".to_owned())
        // The other half is for what the server writes until it sees the connection close.
        } else if backlog > self.allowance.bytes() / 2 {
            Some(format!(
                "{} or more of it had to be buffered, which takes memory from the server's keys. \
                 Unless a large write was the cause, {NEARER}",
                format::bytes(backlog as f64)
            ))
        } else {
            (self.backlog.delay_s > DELAY_MAX_S).then(|| format!(
                "it arrived over {DELAY_MAX_S} s late, and the server keeps unsent lines in its memory; {NEARER}"
            ))
        }
    }

    /// `last` is a reading from after the log, if the server still answers.
    pub(super) fn cost(&self, last: Option<&Reading>) -> LogCost {
        let Comparison {
            usual, mut logged, ..
        } = self.comparison;
        if let Some(last) = last
            && !self.was_suspended
        {
            logged.add(last.seen);
        }
        let seconds = logged.seconds();
        let throughput_share = logged.throughput_share(&usual);
        let is_slowed = matches!(
            self.harm,
            Some(Harm::Throughput { .. } | Harm::RoundTrip { .. })
        );
        LogCost {
            seconds,
            backlog_bytes: self.backlog_bytes_max,
            evicted_keys: (self.first.info.has_field("evicted_keys"))
                .then(|| logged.increase(|seen| seen.evicted_keys) as u64),
            usually_evicted_keys: (usual.per_s(|seen| seen.evicted_keys) * seconds).round() as u64,
            refused_writes: last
                .and_then(|last| refused_writes(&last.info))
                .map(|_| logged.increase(|seen| seen.refused_writes) as u64),
            slowed_to: throughput_share.filter(|share| is_slowed && last.is_some() && *share < 1.0),
            throughput_share,
        }
    }
}
