//! Lets the phases of a plan take turns. A phase that runs alone has one turn. Phases that run in parallel have many short ones, in
//! the order of their times.

use super::driver::TurnStart;
use super::timing::{Progress, milliseconds, planned_requests};
use cachebench_model::plan::{Action, Load, Plan};

/// A turn has about this share of the requests since the start of its parallel phases, and this many requests at least and at most.
/// Shorter turns are more exact, but each has its own counts.
const TURNS_PER_START: u64 = 500;
const TURN_REQUESTS: (u64, u64) = (16, 2048);

/// The requests of a phase.
pub(super) trait Source {
    fn progress(&mut self) -> &mut Progress;
}

/// The phases that are running, each with its index and the source `S` of its requests.
pub(super) struct Turns<'a, S> {
    plan: &'a Plan,
    /// The index of the first phase that has not begun.
    next: usize,
    running: Vec<(usize, S)>,
    /// The place in `running` of the phase whose turn it is.
    current: usize,
    began_ms: u64,
    now_ms: u64,
    /// When the pauses among the running phases end.
    paused_until_ms: u64,
    /// The sources of the phases that have ended, until the owner takes them.
    pub(super) ended: Vec<(usize, S)>,
}

impl<'a, S: Source> Turns<'a, S> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        Self {
            plan,
            next: 0,
            running: Vec::new(),
            current: 0,
            began_ms: 0,
            now_ms: 0,
            paused_until_ms: 0,
            ended: Vec::new(),
        }
    }

    /// Begins the next turn, or returns `None` at the end of the plan. `open` creates the source of a
    /// phase from its index, its load and the time of its start.
    pub(super) fn next<E>(
        &mut self,
        mut open: impl FnMut(usize, &'a Load, u64) -> Result<S, E>,
    ) -> Result<Option<TurnStart>, E> {
        if let Some((_, source)) = self.running.get_mut(self.current) {
            self.now_ms = self.now_ms.max(source.progress().now_ms);
        }
        let is_over = |(_, source): &mut (usize, S)| source.progress().left == 0;
        self.ended.extend(self.running.extract_if(.., is_over));
        while self.running.is_empty() {
            let Some(later) = self.plan.phases.get(self.next + 1..) else {
                return Ok(None);
            };
            let together = 1 + later.iter().take_while(|phase| phase.beside).count();
            let settled_ms = milliseconds(self.plan.settle);
            self.now_ms = (self.now_ms.max(self.paused_until_ms)).saturating_add(settled_ms);
            self.began_ms = self.now_ms;
            let phases = self.plan.phases.iter().enumerate();
            for (index, phase) in phases.skip(self.next).take(together) {
                match &phase.action {
                    Action::Load(load) => {
                        self.running.push((index, open(index, load, self.now_ms)?))
                    }
                    Action::Pause(length) => {
                        let until_ms = self.now_ms.saturating_add(milliseconds(*length));
                        self.paused_until_ms = self.paused_until_ms.max(until_ms);
                    }
                }
            }
            self.next += together;
        }
        let began_ms = self.began_ms;
        Ok(self.choose().map(|phase| TurnStart { phase, began_ms }))
    }

    /// Gives the turn to the phase whose next request is the earliest.
    fn choose(&mut self) -> Option<usize> {
        let all = self
            .running
            .iter_mut()
            .map(|(_, source)| *source.progress());
        let all: Vec<Progress> = all.collect();
        let (current, earliest) = all.iter().enumerate().min_by_key(|(_, one)| one.next_ms)?;
        let sent = all.iter().map(|one| one.sent).sum::<u64>().max(1);
        let requests = (sent / TURNS_PER_START).clamp(TURN_REQUESTS.0, TURN_REQUESTS.1);
        let elapsed_ms = self.now_ms - self.began_ms;
        // A turn that ran into the next second would carry the waiting requests of the other phases there, and raise their peaks.
        let rest_of_second_ms = 1000 - earliest.next_ms.saturating_sub(self.began_ms) % 1000;
        let length_ms = (elapsed_ms.saturating_mul(requests) / sent.max(requests * 16)).max(1);
        let length_ms = length_ms.min(rest_of_second_ms - 1);
        let (index, source) = self.running.get_mut(current)?;
        let progress = source.progress();
        progress.now_ms = self.now_ms;
        progress.turn_ends_ms = match all.len() {
            1 => u64::MAX,
            _ => earliest.next_ms.saturating_add(length_ms),
        };
        self.current = current;
        Some(*index)
    }

    /// Returns the share of the plan's requests that have been sent, if their number is known.
    pub(super) fn share_done(&mut self) -> Option<f64> {
        let plan = self.plan;
        let requests_from = |first: usize| -> Option<f64> {
            let loads = plan
                .phases
                .iter()
                .skip(first)
                .filter_map(|phase| phase.load());
            loads
                .map(|load| Some(planned_requests(plan, load)? as f64))
                .sum()
        };
        let running: f64 = self
            .running
            .iter_mut()
            .map(|(index, source)| {
                // With random arrivals, only the time ends a phase.
                let planned = planned_requests(plan, plan.phases[*index].load()?)?;
                Some(planned.saturating_sub(source.progress().sent) as f64)
            })
            .sum::<Option<f64>>()?;
        Some(1.0 - (running + requests_from(self.next)?) / requests_from(0)?.max(1.0))
    }

    /// Returns the source of the phase whose turn it is.
    pub(super) fn current(&mut self) -> Option<&mut S> {
        self.running.get_mut(self.current).map(|(_, source)| source)
    }
}

impl<S> Turns<'_, S> {
    /// Returns when the phases so far have ended, pauses included.
    pub(super) fn end_ms(&self) -> u64 {
        self.now_ms.max(self.paused_until_ms)
    }

    /// Moves the phases out, so that their owner can be borrowed beside them.
    pub(super) fn take(&mut self) -> Self {
        Self {
            running: std::mem::take(&mut self.running),
            ended: std::mem::take(&mut self.ended),
            ..*self
        }
    }
}
