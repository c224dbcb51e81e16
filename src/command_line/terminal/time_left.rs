//! Estimates how long a run will still take.

use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Action, Phase, PhaseEnd, Rate};
use cachebench_runner::{PhaseLength, Progress, concurrency};

/// What is known about the length of a phase before it has run.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Planned {
    Seconds(f64),
    /// As many requests as the server can answer.
    Requests(u64),
    Pause(f64),
    Unknown,
}

/// Times are in seconds since any fixed moment.
#[derive(Debug, Default)]
pub(crate) struct TimeLeft {
    /// `None` for a phase that runs beside the one before it.
    planned: Vec<Option<Planned>>,
    /// Number of repetitions, of all variants, that have not begun.
    waiting: usize,
    /// When the running repetition began, and each of its phases so far.
    began: Option<(f64, Vec<(usize, f64)>)>,
    /// How long the repetition before took, and how long from the start of each phase.
    before: Option<(f64, Vec<(usize, f64)>)>,
    /// Whether repetitions can end in quick succession, so that only their mean distance says something.
    is_staggered: bool,
    /// The start of the first repetition, and how many have begun after it.
    first: Option<(f64, u32)>,
    /// Pauses take no time with a virtual clock.
    pub(crate) skips_pauses: bool,
}

impl TimeLeft {
    pub(crate) fn new(experiment: &Experiment, repetitions: usize) -> Self {
        let phases = experiment.first().phases.iter();
        Self {
            planned: phases
                .map(|phase| (!phase.beside).then(|| planned(phase)))
                .collect(),
            waiting: repetitions,
            is_staggered: experiment.may_stagger() || concurrency(experiment) > 1,
            ..Self::default()
        }
    }

    pub(crate) fn repetition_began(&mut self, now_s: f64) {
        self.waiting = self.waiting.saturating_sub(1);
        self.first = Some(
            self.first
                .map_or((now_s, 0), |(at_s, later)| (at_s, later + 1)),
        );
        let ended = self.began.replace((now_s, Vec::new()));
        self.before = ended.map(|(at_s, phases)| {
            let rests = phases
                .into_iter()
                .map(|(phase, at_s)| (phase, now_s - at_s));
            (now_s - at_s, rests.collect())
        });
    }

    pub(crate) fn phase_began(&mut self, phase: usize, now_s: f64) {
        if let Some((_, phases)) = &mut self.began {
            phases.push((phase, now_s));
        }
    }

    /// Returns the seconds until the end of the run, or `None` if nothing tells them yet.
    pub(crate) fn seconds(
        &self,
        extent: PhaseLength,
        progress: &Progress,
        now_s: f64,
    ) -> Option<f64> {
        let (began_s, phases) = self.began.as_ref()?;
        let (phase, _) = *phases.last()?;
        if let Some((first_s, ended @ 1..)) = self.first.filter(|_| self.is_staggered) {
            let mean_s = (began_s - first_s) / f64::from(ended);
            return Some((began_s + mean_s * (self.waiting + 1) as f64 - now_s).max(0.0));
        }
        if let Some((whole_s, rests)) = &self.before {
            let rest_from = |first: usize| {
                let mut rests = rests.iter();
                rests
                    .find(|(one, _)| *one >= first)
                    .map_or(0.0, |(_, rest_s)| *rest_s)
            };
            let as_before = (rest_from(phase) - rest_from(phase + 1) - progress.elapsed_s).max(0.0);
            let this_phase = self.rest_of_phase(extent, progress).unwrap_or(as_before);
            return Some(this_phase + rest_from(phase + 1) + whole_s * self.waiting as f64);
        }
        let later = self.planned.iter().skip(phase + 1).flatten();
        let later: Option<f64> = later.map(|one| self.length(*one, progress.rate)).sum();
        let rest_s = self.rest_of_phase(extent, progress)? + later?;
        Some(rest_s + (now_s - began_s + rest_s) * self.waiting as f64)
    }

    fn rest_of_phase(&self, extent: PhaseLength, progress: &Progress) -> Option<f64> {
        let rest = match extent {
            PhaseLength::Requests(0) => Planned::Unknown,
            PhaseLength::Requests(all) => {
                Planned::Requests(all.saturating_sub(progress.so_far.requests))
            }
            PhaseLength::Seconds(all) => Planned::Seconds((all - progress.elapsed_s).max(0.0)),
            PhaseLength::Pause(all) => Planned::Pause((all - progress.elapsed_s).max(0.0)),
        };
        self.length(rest, progress.rate)
    }

    fn length(&self, planned: Planned, rate: f64) -> Option<f64> {
        match planned {
            Planned::Pause(_) if self.skips_pauses => Some(0.0),
            Planned::Seconds(seconds) | Planned::Pause(seconds) => Some(seconds),
            Planned::Requests(count) => (rate > 0.0).then(|| count as f64 / rate),
            Planned::Unknown => None,
        }
    }
}

fn planned(phase: &Phase) -> Planned {
    let load = match &phase.action {
        Action::Pause(length) => return Planned::Pause(length.as_secs_f64()),
        Action::Load(load) => load,
    };
    match (load.until, &load.pace) {
        (PhaseEnd::Elapsed(elapsed) | PhaseEnd::Either { elapsed, .. }, _) => {
            Planned::Seconds(elapsed.as_secs_f64())
        }
        // A trace is replayed to its end.
        (PhaseEnd::Count(u64::MAX), _) => Planned::Unknown,
        (PhaseEnd::Count(count), Rate::Constant(rate) | Rate::Poisson(rate)) => {
            Planned::Seconds(count as f64 / rate)
        }
        (PhaseEnd::Count(count), _) => Planned::Requests(count),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plan_tells_the_time_until_a_repetition_has_been_measured() {
        let yaml = "keys: { count: 4000 }\nphases: [ save, mix: { operations: get, for: 30s } ]";
        let mut left = TimeLeft::new(&cachebench_workload::parse(yaml).unwrap(), 3);
        let (save, mut progress) = (PhaseLength::Requests(4000), Progress::default());
        left.repetition_began(0.0);
        left.phase_began(0, 0.0);
        assert_eq!(left.seconds(save, &progress, 0.0), None);
        (progress.elapsed_s, progress.rate, progress.so_far.requests) = (1.0, 1000.0, 1000);
        assert_eq!(left.seconds(save, &progress, 1.0), Some(33.0 + 2.0 * 34.0));
        left.phase_began(1, 4.0);
        // Looking up the keys and cleaning up took 6 s.
        left.repetition_began(40.0);
        left.phase_began(0, 40.0);
        assert_eq!(left.seconds(save, &progress, 41.0), Some(3.0 + 36.0 + 40.0));
    }

    #[test]
    fn staggered_repetitions_count_with_their_mean_distance() {
        let yaml = "target: spawn:redis-server\nkeys: 10\nsettle: 3s\nphases: [ save, read ]";
        let mut left = TimeLeft::new(&cachebench_workload::parse(yaml).unwrap(), 10);
        for at_s in [0.0, 4.0, 7.5, 7.75, 8.0] {
            left.repetition_began(at_s);
            left.phase_began(0, at_s);
        }
        assert_eq!(
            left.seconds(PhaseLength::Requests(10), &Progress::default(), 9.0),
            Some(6.0 * 2.0 - 1.0)
        );
    }
}
