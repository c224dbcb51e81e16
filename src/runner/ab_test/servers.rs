//! The servers of one launch of an A/B test. The ordinary runner starts them, and sends them the phases before the measured one.

use cachebench_model::plan::Experiment;
use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::thread;
use std::time::Duration;

use super::preparation::with_requests;
use crate::repetition::RepetitionState;
use crate::{NoObserver, Run, RunEnd, RunError, StopFlag, to_recording};
use cachebench_model::plan::{Action, Phase, Plan};
use cachebench_model::recording::records::Server;
use cachebench_support::system::{ProcessTree, bind_threads};
use cachebench_support::words::counted;
use cachebench_targets::RunningTarget;
use cachebench_traces::Traces;

/// The baseline or the candidate.
#[derive(Clone, Copy)]
pub(super) struct Side<'a> {
    experiment: &'a Experiment,
    /// That of the timed variant.
    pub(super) plan: &'a Plan,
    variant: usize,
    traces: &'a Traces,
    maxmemory_bytes: Option<u64>,
    interrupt: &'a StopFlag,
}

impl<'a> Side<'a> {
    pub(super) fn new(
        experiment: &'a Experiment,
        variant: usize,
        traces: &'a Traces,
        interrupt: &'a StopFlag,
    ) -> Self {
        Self {
            experiment,
            plan: experiment.plan(variant),
            variant,
            traces,
            maxmemory_bytes: None,
            interrupt,
        }
    }

    pub(super) fn calibrate(&mut self) -> Result<(), RunError> {
        self.maxmemory_bytes = self.step(|run| run.memory_limit(self.variant, None))?;
        Ok(())
    }

    /// Takes one step of a run. Its warnings are dropped, because the whole run of this side gives them too.
    fn step<T>(self, step: impl FnOnce(&mut Run<'_>) -> Result<T, RunEnd>) -> Result<T, RunError> {
        let mut silent = NoObserver;
        let mut run = Run::new(self.experiment, self.traces, &mut silent, self.interrupt);
        run.select(self.variant);
        run.maxmemory_bytes
            .extend(self.maxmemory_bytes.map(|bytes| (self.variant, bytes)));
        step(&mut run).map_err(|end| match end {
            RunEnd::Interrupted => RunError::Interrupted,
            RunEnd::Failed(error) => error,
        })
    }
}

pub(super) struct Instance<'a> {
    pub(super) name: &'static str,
    pub(super) side: Side<'a>,
    pub(super) state: RepetitionState,
    pub(super) identity: Option<Server>,
}

/// The servers that run at the same time, with the baseline first and the candidate last.
pub(super) struct AbServers<'a>(pub(super) Vec<Instance<'a>>);

/// Returns `phase` as a closed loop, if it leaves the same data at any rate.
fn without_rate(phase: &Phase) -> Option<Phase> {
    let mut phase = phase.clone();
    let load = phase.load_mut()?;
    load.pace = cachebench_model::plan::Rate::Closed;
    (load.until.elapsed().is_none()
        && !load.reads()
        && cachebench_workload::shortest_ttl(load).is_none())
    .then_some(phase)
}

/// Whether servers that run `phases` at the same time get the same data as one after the other, although they slow each other down. Two
/// external targets may be one server.
fn can_overlap(plan: &Plan, phases: &[Phase]) -> bool {
    !plan.target.is_external()
        && plan.events.is_empty()
        && matches!(phases, [phase] if without_rate(phase).as_ref() == Some(phase))
}

/// A slow command that was in time in the whole run must not time out because this many `servers` share a core.
fn with_timeouts_for(plan: &Plan, servers: u32) -> Plan {
    let mut plan = plan.clone();
    for limit in [&mut plan.timeouts.request, &mut plan.timeouts.unreachable] {
        *limit = limit.saturating_mul(servers);
    }
    plan
}

impl<'a> AbServers<'a> {
    pub(super) fn start(
        [baseline, candidate]: [Side<'a>; 2],
        launch: u32,
    ) -> Result<Self, RunError> {
        let mut sides = vec![("baseline", baseline), ("candidate", candidate)];
        // More connections to an external server would share its keys, memory and CPU time with the baseline.
        if !baseline.plan.target.is_external() {
            sides.insert(1, ("second instance of the baseline", baseline));
        }
        let start = |(name, side): (&'static str, Side<'a>)| {
            let (mut state, identity) =
                side.step(|run| Ok((run.begin(side.variant, launch)?, run.server().cloned())))?;
            // One thread sends all time slices, and no launch looks at survivors or lost writes.
            (state.workers, state.known) = (1, Default::default());
            Ok(Instance {
                name,
                side,
                state,
                identity,
            })
        };
        sides
            .into_iter()
            .map(start)
            .collect::<Result<_, _>>()
            .map(Self)
    }

    /// Returns the servers to their state before the first phase. Returns false if that takes new servers.
    pub(super) fn flush(&mut self) -> bool {
        self.0.iter_mut().all(|Instance { state, .. }| {
            let is_flushed =
                !state.had_keys && state.repetition.events.is_empty() && state.server.flush_own();
            state.forget_phases();
            is_flushed
        })
    }

    pub(super) fn present(&mut self) -> impl Iterator<Item = &mut RunningTarget> {
        self.0.iter_mut().map(|one| &mut one.state.server)
    }

    /// Calls `step` with each server and its index, all at the same time.
    pub(super) fn in_parallel<E: Send>(
        &mut self,
        step: impl Fn(usize, &mut Instance<'a>) -> Result<(), E> + Sync,
    ) -> Result<(), E> {
        let step = &step;
        thread::scope(|scope| {
            let start = |(index, instance)| scope.spawn(move || step(index, instance));
            let threads: Vec<_> = self.0.iter_mut().enumerate().map(start).collect();
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })
    }

    /// Returns the processes of each server. Embedded and external servers have none.
    pub(super) fn processes(&mut self) -> Vec<Vec<u32>> {
        let of_server = |server: &mut RunningTarget| {
            server
                .processes()
                .into_iter()
                .flat_map(ProcessTree::members)
                .collect()
        };
        self.present().map(of_server).collect()
    }

    /// Gives all servers the same cores, if all are spawned. On a busy machine, the system leaves each where it happens to be, and their CPU
    /// time per request then differs by 20 % instead of 4 % in a pair.
    pub(super) fn bind_to_cores(&mut self, launch: usize) {
        let servers = self.processes();
        if servers.iter().all(|processes| !processes.is_empty()) {
            servers
                .iter()
                .for_each(|processes| bind_threads(processes, launch));
        }
    }

    /// Appends the exit status and the last log lines of each dead server to the message `why`, unless it has them already.
    pub(super) fn with_post_mortem(&mut self, why: String) -> String {
        let end = |instance: &mut Instance<'_>| {
            let end = instance.state.server.post_mortem()?;
            (!why.contains(&end)).then(|| format!("\n{}: {end}", instance.name))
        };
        let ends: String = self.0.iter_mut().filter_map(end).collect();
        why + &ends
    }

    /// Runs the phases before the index `end`, the `shortened` ones with these numbers of requests. The servers pause together, so that their keys have the same age.
    pub(super) fn prepare(
        &mut self,
        plan: &Plan,
        (end, shortened): (usize, &BTreeMap<usize, u64>),
        is_restoring: bool,
        interrupt: &StopFlag,
    ) -> Result<(), RunError> {
        let mut index = 0;
        for together in plan.phases[..end].chunk_by(|_, next| next.beside) {
            let phases = index..index + together.len();
            if let [
                Phase {
                    name,
                    action: Action::Pause(length),
                    ..
                },
            ] = together
            {
                self.wait(*length, interrupt)?;
                for one in &mut self.0 {
                    (one.state.repetition.phases).push(to_recording::pause(name, 0.0, 0.0));
                }
            } else {
                let mut plans = self.0.iter().map(|instance| instance.side.plan);
                let overlaps = plans.all(|plan| can_overlap(plan, together));
                let at_once = if overlaps { self.0.len() as u32 } else { 1 };
                let send = |Instance {
                                name, side, state, ..
                            }: &mut Instance<'a>| {
                    let own = side.plan.phases.get(phases.clone()).unwrap_or_default();
                    let short = own
                        .first()
                        .zip(shortened.get(&index))
                        .map(|(phase, requests)| [with_requests(phase, *requests)]);
                    let short = match own {
                        [phase] if is_restoring && plan.events.is_empty() => {
                            short.or_else(|| Some([without_rate(phase)?]))
                        }
                        _ => short,
                    };
                    let plan = &with_timeouts_for(side.plan, at_once);
                    Side { plan, ..*side }
                        .step(|run| {
                            run.together(state, index, short.as_ref().map_or(own, |short| short))
                        })
                        .map_err(|error| match error {
                            RunError::Target(why) => RunError::Target(format!("{name}: {why}")),
                            other => other,
                        })
                };
                if overlaps {
                    self.in_parallel(|_, instance| send(instance))?;
                } else {
                    self.0.iter_mut().try_for_each(send)?;
                }
            }
            self.wait(plan.settle, interrupt)?;
            index = phases.end;
        }
        Ok(())
    }

    /// Fails if only some servers have answered the phase `index` with errors, although it must leave the same data on all.
    pub(super) fn check_equal_data(&self, index: usize) -> Result<(), RunError> {
        let first_error = |Instance { name, state, .. }: &Instance<'_>| {
            let record = state.repetition.phases.get(index)?;
            let (kind, count) = record.errors.iter().find(|(_, count)| **count > 0)?;
            Some(format!(
                "{name}: {} of `{}` failed with {kind} at a later start, but none in the whole run, so the servers hold different data; \
                 check what differs between the starts of this server",
                counted(*count, "request"),
                record.name
            ))
        };
        let is_fixed = |Instance {
                            side: Side { plan, .. },
                            ..
                        }: &Instance<'_>| {
            plan.phases
                .get(plan.together_with(index))
                .is_some_and(|phases| can_overlap(plan, phases))
        };
        let errors: Vec<String> = self.0.iter().filter_map(first_error).collect();
        if (1..self.0.len()).contains(&errors.len()) && self.0.iter().all(is_fixed) {
            return Err(RunError::Target(errors.join("\n")));
        }
        Ok(())
    }

    fn wait(&mut self, length: Duration, interrupt: &StopFlag) -> Result<(), RunError> {
        let mut is_real = false;
        for server in self.present() {
            is_real |= !length.is_zero() && !server.advance(length);
        }
        match is_real && interrupt.wait(length) {
            true => Err(RunError::Interrupted),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_are_filled_at_the_same_time_only_if_their_speed_does_not_decide_the_data() {
        for (text, expected) in [
            ("phases: [ save ]", true),
            ("phases: [ mix: { operations: set, count: 9 } ]", true),
            ("phases: [ mix: { operations: set, for: 1s } ]", false),
            ("phases: [ save: { rate: 9/s } ]", false),
            ("phases: [ save: { ttl: 1s } ]", false),
            ("target: redis://localhost:7600\nphases: [ save ]", false),
        ] {
            let plan = cachebench_workload::parse(&format!("keys: 9\n{text}")).unwrap();
            assert_eq!(
                can_overlap(plan.first(), &plan.first().phases),
                expected,
                "{text}"
            );
        }
    }
}
