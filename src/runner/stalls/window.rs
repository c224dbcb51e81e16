//! The counters of a server around one stall, compared with what they usually do.

use std::collections::BTreeMap;
use std::ops::Range;

use cachebench_model::recording::stalls::{SLOW_MIN_NS, Stall};
use cachebench_model::server_counters::Counter;
use cachebench_targets::polls::{Polls, Step};

/// The usual growth of a counter is its median over this many intervals between polls: the nearest ones without a stall.
const CALM_STEPS: usize = 31;
/// If the polls around a stall are further away than this, the counters may show something else.
const MARGIN_MAX_S: f64 = 2.0;
const SLOW_MIN_S: f64 = SLOW_MIN_NS as f64 / 1e9;

pub(super) struct Window<'a> {
    pub(super) stall: &'a Stall,
    /// From the last poll that was answered before the stall to the first one that was sent after it.
    pub(super) steps: &'a [Step],
    pub(super) calm: Vec<&'a Step>,
    /// The step before the first one.
    earlier: Option<&'a Step>,
    /// The share of a core that a working server can expect. It is below 1 on a busy machine.
    pub(super) core_share: f64,
    /// The round trip of the quickest poll.
    quickest_s: f64,
    has_cpu_time: bool,
    pub(super) has_aof_time: bool,
    growth: BTreeMap<&'a Counter, f64>,
}

impl<'a> Window<'a> {
    /// `None` if the polls do not cover the stall. `is_calm` tells whether a time had the same load, and no stall.
    pub(super) fn around(
        stall: &'a Stall,
        polls: &'a Polls,
        is_calm: &dyn Fn(&Range<f64>) -> bool,
    ) -> Option<Self> {
        let all = polls.steps.as_slice();
        let first = all
            .partition_point(|step| step.before.answered_s <= stall.at_s)
            .checked_sub(1)?;
        let last = all.partition_point(|step| step.after.sent_s < stall.ended_s);
        let steps = all.get(first..=last)?;
        let is_unbroken = steps.is_sorted_by(|step, next| step.after.sent_s == next.before.sent_s);
        let covered_s = steps.first()?.before.answered_s..steps.last()?.after.sent_s;
        if !is_unbroken
            || covered_s.start < stall.at_s - MARGIN_MAX_S
            || covered_s.end > stall.ended_s + MARGIN_MAX_S
        {
            return None;
        }
        let mut growth = BTreeMap::new();
        for (counter, more) in steps.iter().flat_map(|step| &step.growth) {
            *growth.entry(counter).or_default() += more;
        }
        let near = all
            .iter()
            .enumerate()
            .skip(first.saturating_sub(4 * CALM_STEPS));
        let near = near.take_while(|(index, _)| *index <= last + 4 * CALM_STEPS);
        let mut calm: Vec<_> = near
            .filter(|(index, step)| !(first..=last).contains(index) && is_calm(&step.during_s()))
            .collect();
        calm.sort_by_key(|(index, _)| index.abs_diff(first));
        Some(Self {
            stall,
            steps,
            calm: calm
                .into_iter()
                .take(CALM_STEPS)
                .map(|(_, step)| step)
                .collect(),
            earlier: first.checked_sub(1).and_then(|index| all.get(index)),
            core_share: 1.0,
            quickest_s: polls.quickest_s(),
            has_cpu_time: polls.has(&Counter::CpuTime),
            has_aof_time: polls.has(&Counter::AofTime),
            growth,
        })
    }

    pub(super) fn length_s(&self) -> f64 {
        self.steps.iter().map(Step::length_s).sum()
    }

    /// The counters that have grown.
    pub(super) fn counters(&self) -> impl Iterator<Item = &'a Counter> {
        self.growth.keys().copied()
    }

    pub(super) fn growth(&self, counter: &Counter) -> f64 {
        self.growth.get(counter).copied().unwrap_or(0.0)
    }

    /// Whether the counter has grown in the window, or in the step before it.
    pub(super) fn has_just_grown(&self, counter: &Counter) -> bool {
        let earlier = self
            .earlier
            .filter(|step| step.after.answered_s > self.stall.at_s - MARGIN_MAX_S);
        self.growth(counter) > 0.0 || earlier.is_some_and(|step| step.growth_of(counter) > 0.0)
    }

    /// What `growth` usually gives in a time as long as the window; 0 without calm steps.
    pub(super) fn usual_of(&self, growth: &dyn Fn(&Step) -> f64) -> f64 {
        let mut rates: Vec<f64> = self
            .calm
            .iter()
            .map(|step| growth(step) / step.length_s())
            .collect();
        rates.sort_by(f64::total_cmp);
        rates
            .get(rates.len() / 2)
            .map_or(0.0, |rate| rate * self.length_s())
    }

    pub(super) fn usual(&self, counter: &Counter) -> f64 {
        self.usual_of(&|step| step.growth_of(counter))
    }

    pub(super) fn excess(&self, counter: &Counter) -> f64 {
        self.growth(counter) - self.usual(counter)
    }

    /// The least and the most CPU time that the server may have spent on other things than its usual load.
    fn extra_cpu_s(&self) -> Option<(f64, f64)> {
        let cpu_s = self.has_cpu_time.then(|| self.growth(&Counter::CpuTime))?;
        let beyond_the_rest_s = cpu_s - (self.length_s() - self.stall.length_s);
        if self.calm.is_empty() {
            return Some((beyond_the_rest_s, cpu_s));
        }
        let calls = |step: &Step| -> f64 {
            let growth = step.growth.iter();
            growth
                .filter(|(counter, _)| matches!(counter, Counter::Calls(_)))
                .map(|(_, calls)| calls)
                .sum()
        };
        // An open loop catches up after a stall, but a closed loop has simply sent less.
        let served =
            (self.steps.iter().map(calls).sum::<f64>() / self.usual_of(&calls).max(1.0)).min(1.0);
        let extra_s = (cpu_s - served * self.usual(&Counter::CpuTime)).max(beyond_the_rest_s);
        Some((extra_s, extra_s))
    }

    /// Whether the server was at work during the stall. On a busy machine, it gets only a part of a core.
    pub(super) fn has_worked(&self) -> bool {
        self.extra_cpu_s()
            .is_some_and(|(least_s, _)| least_s >= self.stall.length_s / 5.0)
    }

    /// Whether the server did next to nothing during the stall.
    pub(super) fn was_idle(&self) -> bool {
        let idle_s = self.length_s() - self.growth(&Counter::CpuTime);
        idle_s >= 0.8 * self.stall.length_s
            && self
                .extra_cpu_s()
                .is_some_and(|(_, most_s)| most_s < self.core_share * self.stall.length_s / 5.0)
    }

    pub(super) fn has_slow_poll(&self) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|step| step.after.round_trip_s() >= self.quickest_s + SLOW_MIN_S)
    }

    /// Whether the server has used so much CPU time that it cannot have stood still for even half of the stall.
    pub(super) fn was_never_stopped(&self) -> bool {
        self.length_s() - self.growth(&Counter::CpuTime) < self.stall.length_s / 2.0
    }

    /// The time from which [`Self::has_just_grown`] counts.
    pub(super) fn earliest_s(&self) -> f64 {
        let first = self.earlier.or(self.steps.first());
        first.map_or(self.stall.at_s, |step| step.before.sent_s)
    }

    /// Whether a poll was sent at a time when a silent server would have made it slow.
    pub(super) fn has_poll_within(&self) -> bool {
        let within_s = self.stall.at_s..self.stall.ended_s - SLOW_MIN_S;
        let mut steps = self.steps.iter();
        steps.any(|step| within_s.contains(&step.after.sent_s))
    }

    /// The clock of the server minus that of the repetition. The reply with the quickest way back shows it best.
    pub(super) fn clock_offset_s(&self) -> Option<f64> {
        let polls = self
            .calm
            .iter()
            .copied()
            .chain(self.steps)
            .flat_map(|step| [step.before, step.after]);
        polls
            .filter_map(|poll| Some(poll.server_time_s? - poll.answered_s))
            .reduce(f64::max)
    }

    /// The number of polls whose replies were slow on their way back, not counting the time in which cachebench was `absent_s`.
    pub(super) fn late_replies(&self, absent_s: &dyn Fn(&Range<f64>) -> f64) -> usize {
        let Some(offset_s) = self.clock_offset_s() else {
            return 0;
        };
        let ways_s = self.steps.iter().filter_map(|step| {
            let poll = step.after;
            // A clock that was set back must not make the way longer than the round trip.
            let way_s = (poll.server_time_s? - offset_s).max(poll.sent_s)..poll.answered_s;
            Some(way_s.end - way_s.start - poll.delayed_s - absent_s(&way_s))
        });
        ways_s.filter(|way_s| *way_s >= SLOW_MIN_S).count()
    }
}
