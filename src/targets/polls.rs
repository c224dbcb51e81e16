//! What the counters of a server have done from one poll to the next, from which the causes of stalls are found.

use std::ops::Range;

use cachebench_model::server_counters::{Counter, ServerCounters};

/// With this many steps of one server, which is about 20 minutes, the duller half is dropped.
const STEPS_MAX: usize = 8192;

/// The times of one INFO command, in seconds since the start of the repetition.
#[derive(Debug, Clone, Copy, Default)]
pub struct Poll {
    pub sent_s: f64,
    pub answered_s: f64,
    /// For how long the sampler's thread has waited for a core meanwhile.
    pub delayed_s: f64,
    /// When the server has executed it, on its own clock.
    pub server_time_s: Option<f64>,
}

impl Poll {
    pub fn round_trip_s(self) -> f64 {
        self.answered_s - self.sent_s
    }
}

/// The time between two polls.
#[derive(Debug, Clone, Default)]
pub struct Step {
    pub before: Poll,
    pub after: Poll,
    pub growth: Vec<(Counter, f64)>,
}

impl Step {
    pub fn during_s(&self) -> Range<f64> {
        self.before.answered_s..self.after.answered_s
    }

    pub fn length_s(&self) -> f64 {
        self.after.answered_s - self.before.answered_s
    }

    pub fn growth_of(&self, wanted: &Counter) -> f64 {
        let found = self.growth.iter().find(|(counter, _)| counter == wanted);
        found.map_or(0.0, |(_, growth)| *growth)
    }

    /// The longest time for which the server may have been occupied by one thing. The time of a command counts as its mean.
    fn interest_s(&self) -> f64 {
        let times_s = self.growth.iter().map(|(counter, growth)| match counter {
            Counter::CommandTime(name) => {
                growth / self.growth_of(&Counter::Calls(name.clone())).max(1.0)
            }
            Counter::ExpiryTime | Counter::EvictionTime | Counter::ForkTime | Counter::AofTime => {
                *growth
            }
            _ => 0.0,
        });
        times_s.fold(self.after.round_trip_s(), f64::max)
    }
}

/// The polls of one server.
#[derive(Debug, Clone, Default)]
pub struct Polls {
    /// In time order. There are gaps after a restart, and in a long run.
    pub steps: Vec<Step>,
    last: Option<(Poll, ServerCounters)>,
}

impl Polls {
    pub fn add(&mut self, poll: Poll, counters: ServerCounters) {
        if let Some((before, earlier)) = self.last.take()
            && let Some(growth) = counters.growth_since(&earlier)
        {
            self.steps.push(Step {
                before,
                after: poll,
                growth,
            });
        }
        self.last = Some((poll, counters));
        if self.steps.len() >= STEPS_MAX {
            self.thin_out();
        }
    }

    /// The round trip of the quickest poll.
    pub fn quickest_s(&self) -> f64 {
        let round_trips_s = self.steps.iter().map(|step| step.after.round_trip_s());
        round_trips_s.reduce(f64::min).unwrap_or(0.0)
    }

    pub fn has(&self, counter: &Counter) -> bool {
        self.last
            .as_ref()
            .is_some_and(|(_, counters)| counters.has(counter))
    }

    /// A stall needs the steps around it too, so a step is as interesting as its neighbours.
    fn thin_out(&mut self) {
        let own_s: Vec<f64> = self.steps.iter().map(Step::interest_s).collect();
        let around_s = |index: usize| {
            let neighbours = own_s.iter().skip(index.saturating_sub(2)).take(5);
            neighbours.copied().fold(0.0, f64::max)
        };
        let interests_s: Vec<f64> = (0..own_s.len()).map(around_s).collect();
        let mut sorted_s = interests_s.clone();
        sorted_s.sort_by(f64::total_cmp);
        let median_s = sorted_s[sorted_s.len() / 2];
        let mut interests_s = interests_s.into_iter();
        self.steps.retain(|_| interests_s.next() > Some(median_s));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_run_keeps_the_steps_around_a_slow_poll() {
        let mut polls = Polls::default();
        for second in 0..3 * STEPS_MAX {
            let round_trip_s = if second == 100 { 0.5 } else { 0.0 };
            let poll = Poll {
                sent_s: second as f64,
                answered_s: second as f64 + round_trip_s,
                ..Poll::default()
            };
            polls.add(poll, ServerCounters::default());
        }
        let first: Vec<f64> = polls
            .steps
            .iter()
            .take(5)
            .map(|step| step.after.sent_s)
            .collect();
        assert_eq!(first, [98.0, 99.0, 100.0, 101.0, 102.0]);
        assert!(polls.steps.len() < STEPS_MAX);
    }
}
