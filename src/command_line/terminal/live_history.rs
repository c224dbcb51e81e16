//! Keeps the recent figures of a repetition for the live view, and notes the times in which requests wait.

use std::collections::VecDeque;

use cachebench_loadgen::PhaseProgress;
use cachebench_model::recording::stalls::{SlowLimit, USUAL_QUANTILE};
use cachebench_model::stats::format;
use cachebench_runner::{Progress, ServersNow};

/// The time between two moments, each of which is one column of a chart.
const STEP_S: f64 = 0.5;
/// No chart is wider.
const MOMENTS_MAX: usize = 100;
const WAITS_MAX: usize = 3;

#[derive(Debug, Clone, Default)]
pub(crate) struct Moment {
    pub(crate) rate: f64,
    /// Absent before the first failed request.
    pub(crate) error_rate: Option<f64>,
    pub(crate) p99_s: Option<f64>,
    pub(crate) hit_ratio: Option<f64>,
    pub(crate) used_bytes: Option<f64>,
    /// The requests per second that each node was sent.
    pub(crate) node_rates: Vec<f64>,
}

/// A time in which requests waited far longer than usual. Only the report can tell its cause, which may be cachebench itself.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Wait {
    from_s: f64,
    until_s: f64,
    longest_s: f64,
}

impl Wait {
    fn line(&self) -> String {
        format!(
            "stall at {}: requests waited up to {}",
            format::seconds(self.from_s.floor()),
            format::seconds(self.longest_s)
        )
    }
}

#[derive(Debug, Default)]
pub(crate) struct History {
    /// The oldest first.
    pub(crate) moments: VecDeque<Moment>,
    /// The names of the nodes, with their requests at the last moment.
    pub(crate) nodes: Vec<(String, u64)>,
    phase: String,
    /// The time in this phase, and in those before it.
    elapsed_s: f64,
    earlier_s: f64,
    /// The lines for the waits of earlier phases.
    earlier_waits: Vec<String>,
    before: PhaseProgress,
    waits: VecDeque<Wait>,
    /// Since when requests are in flight without any reply.
    silent_since_s: Option<f64>,
}

impl History {
    /// Keeps the charts, while the counters and the time start again.
    pub(crate) fn begin_phase(&mut self, name: &str) {
        let ended = self
            .waits
            .drain(..)
            .map(|wait| format!("{}: {}", self.phase, wait.line()));
        self.earlier_waits.extend(ended);
        self.earlier_waits
            .drain(..self.earlier_waits.len().saturating_sub(WAITS_MAX));
        name.clone_into(&mut self.phase);
        self.earlier_s += std::mem::take(&mut self.elapsed_s);
        self.before = PhaseProgress::default();
        self.silent_since_s = None;
    }

    pub(crate) fn length_s(&self) -> f64 {
        self.earlier_s + self.elapsed_s
    }

    /// Adds a moment if one is due, and returns whether it was.
    pub(crate) fn add(&mut self, progress: &Progress, servers: &dyn Fn() -> ServersNow) -> bool {
        // Each trial of a search starts its time again.
        if progress.elapsed_s < self.elapsed_s {
            self.begin_phase(&self.phase.clone());
        }
        let passed_s = progress.elapsed_s - self.elapsed_s;
        if passed_s < STEP_S {
            return false;
        }
        let ServersNow {
            used_bytes,
            requests_by_node,
        } = servers();
        let rate = |((_, now), (_, before)): (&(String, u64), &(String, u64))| {
            now.saturating_sub(*before) as f64 / passed_s
        };
        // The counters of the nodes include the end of the phase before.
        if self.elapsed_s == 0.0 {
            self.nodes.clear();
        }
        let errors = progress.so_far.counts.errors;
        self.moments.push_back(Moment {
            rate: progress.rate,
            error_rate: (errors > 0)
                .then(|| errors.saturating_sub(self.before.counts.errors) as f64 / passed_s),
            p99_s: progress.p99_s,
            hit_ratio: progress.hit_ratio,
            used_bytes: used_bytes.map(|bytes| bytes as f64),
            node_rates: requests_by_node.iter().zip(&self.nodes).map(rate).collect(),
        });
        self.moments
            .drain(..self.moments.len().saturating_sub(MOMENTS_MAX));
        self.note_waits(progress);
        self.nodes = requests_by_node;
        self.elapsed_s = progress.elapsed_s;
        self.before = progress.so_far.clone();
        true
    }

    fn note_waits(&mut self, progress: &Progress) {
        let now = &progress.so_far;
        let is_silent = now.in_flight > 0
            && self.before.in_flight > 0
            && now.counts.operations == self.before.counts.operations;
        self.silent_since_s = self
            .silent_since_s
            .or(Some(self.elapsed_s))
            .filter(|_| is_silent);
        let seconds = |ns: Option<u64>| ns.unwrap_or(0) as f64 / 1e9;
        let longest_s = seconds(now.latencies.since(&self.before.latencies).quantile_ns(1.0));
        // The quickest request stands in for the idle round trip.
        let [round_trip_s, usual_s] =
            [0.0, USUAL_QUANTILE].map(|quantile| seconds(now.latencies.quantile_ns(quantile)));
        if longest_s - round_trip_s < SlowLimit::above(usual_s - round_trip_s).seconds() {
            return;
        }
        let until_s = progress.elapsed_s;
        let from_s = (until_s - longest_s).max(0.0);
        match self
            .waits
            .back_mut()
            .filter(|last| last.until_s >= from_s.min(self.elapsed_s))
        {
            Some(last) => {
                *last = Wait {
                    until_s,
                    longest_s: longest_s.max(last.longest_s),
                    ..*last
                }
            }
            None => self.waits.push_back(Wait {
                from_s,
                until_s,
                longest_s,
            }),
        }
        self.waits
            .drain(..self.waits.len().saturating_sub(WAITS_MAX));
    }

    /// One line for each recent wait, the latest last.
    pub(crate) fn waits(&self) -> Vec<String> {
        let ended = self
            .earlier_waits
            .iter()
            .cloned()
            .chain(self.waits.iter().map(Wait::line));
        let silent = self.silent_since_s.map(|since_s| {
            format!(
                "no reply for {}",
                format::seconds((self.elapsed_s - since_s).ceil())
            )
        });
        ended.chain(silent).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frozen_server_shows_while_it_lasts_and_afterwards() {
        let mut history = History::default();
        let mut progress = Progress::default();
        progress.so_far.in_flight = 1;
        let mut after_a_second = |latencies_ms: &[u64]| {
            progress.elapsed_s += 1.0;
            progress.so_far.counts.operations += latencies_ms.len() as u64;
            latencies_ms
                .iter()
                .for_each(|ms| progress.so_far.latencies.record(ms * 1_000_000));
            assert!(history.add(&progress, &ServersNow::default));
            history.waits().join("; ")
        };
        assert_eq!(after_a_second(&[1; 20]), "");
        assert_eq!(after_a_second(&[]), "no reply for 1 s");
        assert_eq!(after_a_second(&[]), "no reply for 2 s");
        assert!(after_a_second(&[2500, 1]).starts_with("stall at 1 s: requests waited up to 2."));
    }

    #[test]
    fn the_charts_go_on_in_the_next_phase() {
        let mut history = History::default();
        for (phase, rate) in [("day", 10.0), ("sale", 50.0)] {
            history.begin_phase(phase);
            history.add(
                &Progress {
                    elapsed_s: 2.0,
                    rate,
                    ..Progress::default()
                },
                &ServersNow::default,
            );
        }
        let rates: Vec<f64> = history.moments.iter().map(|moment| moment.rate).collect();
        assert_eq!((rates, history.length_s()), (vec![10.0, 50.0], 4.0));
    }
}
