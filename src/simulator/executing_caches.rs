//! Runs a plan in caches that execute its commands. A server cannot move between threads, so each thread keeps its caches.

use std::collections::BTreeSet;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{PoisonError, RwLock, RwLockWriteGuard};
use std::thread::{self, available_parallelism};

use super::caches::{Simulated, end_turn};
use super::driver::{Caches, Source as _, Turn, TurnStart, drive};
use super::executor::{Executor, Unlimited};
use super::passes::Pass;
use super::plan_steps::PlanSteps;
use super::steps::Steps;
use super::{Counts, OnProgress, Processed, SimulateError, topology};
use cachebench_model::host;
use cachebench_support::words;
use cachebench_traces::key_pattern::matching::classifier;
use cachebench_traffic::slot;

const UNKNOWN_KEYS: &str = "scripts wrote keys that their calls do not name, and no cache counted or evicted these keys; pass every key to \
    its script as one of KEYS";

/// What a thread is to do next.
#[derive(Clone, Copy)]
enum Task {
    RunSteps(TurnStart),
    /// Ends a turn of the phase with this index.
    EndTurn(usize),
}

/// The state of some caches after a task.
#[derive(Default)]
struct Done {
    /// The counts of the caches by the index of their setting, after the end of a turn. Those of other caches are 0.
    counts: Vec<Counts>,
    used_bytes: u64,
    is_stuck: bool,
    warnings: BTreeSet<&'static str>,
}

/// The threads that have the caches.
struct Workers<'a> {
    channels: Vec<(Sender<Task>, Receiver<Done>)>,
    steps: &'a RwLock<Steps>,
    machine_bytes: u64,
    warnings: BTreeSet<&'static str>,
}

impl Workers<'_> {
    fn steps(&self) -> RwLockWriteGuard<'_, Steps> {
        self.steps.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'p> Caches<PlanSteps<'p>> for Workers<'_> {
    fn process(
        &mut self,
        reader: &mut PlanSteps<'p>,
        turn: TurnStart,
    ) -> Result<bool, SimulateError> {
        if !reader.read(&mut self.steps())? {
            return Ok(false);
        }
        let done = ask(&self.channels, Task::RunSteps(turn));
        check(&done, self.machine_bytes)?;
        self.warnings = done.warnings;
        Ok(true)
    }

    fn end_turn(&mut self, _: &PlanSteps<'p>, phase: usize) -> Turn {
        let counts = ask(&self.channels, Task::EndTurn(phase)).counts;
        Turn {
            phase,
            counts,
            sampling: self.steps().sampling,
        }
    }
}

/// Runs all phases of a pass.
pub(super) fn run(
    pass: &Pass<'_>,
    caches: &mut [Simulated],
    progress: OnProgress<'_>,
) -> Result<Option<Processed>, SimulateError> {
    let passes = pass.passes;
    let steps = &RwLock::new(PlanSteps::chunk(
        &pass.plan,
        passes.traces,
        passes.sampling,
    )?);
    let mut reader = PlanSteps::new(&pass.plan, passes.traces, pass.sizes());
    reader.repetition = passes.repetition;
    let threads = available_parallelism().map_or(1, usize::from);
    let each = caches.len().div_ceil(threads).max(1);
    thread::scope(|scope| {
        let channels = caches.chunks_mut(each).map(|caches| {
            let (order, tasks) = channel();
            let (done, results) = channel();
            scope.spawn(move || work(pass, caches, steps, &tasks, &done));
            (order, results)
        });
        let mut workers = Workers {
            channels: channels.collect(),
            steps,
            machine_bytes: host::machine().memory_bytes,
            warnings: BTreeSet::new(),
        };
        let turns = drive(&mut reader, &mut workers, progress)?;
        let keys = workers.steps().sampled_keys();
        Ok(turns.map(|turns| Processed {
            turns,
            keys,
            end_ms: reader.turns.end_ms(),
            sizes: reader.defaults.sizes,
            coverage: reader.coverage,
            warnings: workers.warnings.into_iter().map(str::to_owned).collect(),
        }))
    })
}

/// Lets all threads do a task, and waits for them.
fn ask(workers: &[(Sender<Task>, Receiver<Done>)], task: Task) -> Done {
    // A thread ends early only by a panic, which the end of its scope passes on.
    for (order, _) in workers {
        order.send(task).unwrap_or_default();
    }
    let mut all = Done::default();
    for done in workers
        .iter()
        .filter_map(|(_, results)| results.recv().ok())
    {
        all.counts.resize(done.counts.len(), Counts::default());
        for (known, counts) in all.counts.iter_mut().zip(done.counts) {
            if counts != Counts::default() {
                *known = counts;
            }
        }
        all.used_bytes += done.used_bytes;
        all.is_stuck |= done.is_stuck;
        all.warnings.extend(done.warnings);
    }
    all
}

fn check(done: &Done, memory_bytes: u64) -> Result<(), SimulateError> {
    if done.is_stuck {
        let text =
            "a script of the workload did not end within 5 seconds; check it for an endless loop";
        return Err(SimulateError::Directive(text.to_owned()));
    }
    if memory_bytes > 0 && done.used_bytes > memory_bytes / 4 * 3 {
        return Err(SimulateError::Trace(format!(
            "the simulated caches keep the values of collections, which need more than {} of this machine's memory; simulate fewer \
             or smaller caches, or a share of the keys, as in --sample 10%",
            words::bytes(memory_bytes / 4 * 3)
        )));
    }
    Ok(())
}

fn work(
    pass: &Pass<'_>,
    caches: &mut [Simulated],
    steps: &RwLock<Steps>,
    tasks: &Receiver<Task>,
    done: &Sender<Done>,
) {
    let experiment = pass.passes.experiment;
    let server = pass.server;
    let executor = |cache: &Simulated| {
        let plan = match cache {
            Simulated::One(index, _) => experiment.plan(*index),
            Simulated::Lru(..) | Simulated::Optimal(..) => experiment.first(),
        };
        Executor::new(server, &plan.directives)
    };
    let pattern = classifier(pass.passes.patterns);
    let mut executors: Vec<_> = caches.iter().map(executor).collect();
    let mut unlimited: Vec<_> = caches.iter().map(|_| Unlimited::default()).collect();
    let has_slots = experiment.plans().any(topology::is_needed);
    for task in tasks {
        let mut result = Done::default();
        match task {
            Task::EndTurn(phase) => {
                result.counts = end_turn(caches, pass.passes.settings.len(), phase);
                add_lookups(&mut result.counts, caches, &executors, phase);
            }
            Task::RunSteps(TurnStart { phase, began_ms }) => {
                let steps = steps.read().unwrap_or_else(PoisonError::into_inner);
                let histograms = server.map_or(0, |server| {
                    server.bytes_for_commands(steps.commands.len() as u64)
                });
                for ((cache, executor), unlimited) in
                    caches.iter_mut().zip(&mut executors).zip(&mut unlimited)
                {
                    match cache {
                        Simulated::One(_, cache) => {
                            cache.enter(phase, began_ms);
                            cache.place(&steps.keys, &pattern);
                            cache.reserve(steps.sampling.share_of(histograms));
                            executor.run(cache.as_mut(), &steps);
                        }
                        together => {
                            executor.run(unlimited, &steps);
                            if has_slots {
                                for request in &mut unlimited.requests {
                                    request.slot = slot::of_key(steps.keys.name(request.key));
                                }
                            }
                            together.run(&unlimited.requests);
                            unlimited.requests.clear();
                        }
                    }
                    result.used_bytes += executor.store.used_bytes();
                    result.is_stuck |= executor.store.is_stuck();
                    result
                        .warnings
                        .extend(executor.has_unknown_keys.then_some(UNKNOWN_KEYS));
                    result.warnings.extend(executor.lazy_freeing.warning());
                }
            }
        }
        done.send(result).unwrap_or_default();
    }
}

/// Adds to the `counts` of each cache what the lookups of the log in `phase` have found.
fn add_lookups(counts: &mut [Counts], caches: &[Simulated], executors: &[Executor], phase: usize) {
    for (cache, executor) in caches.iter().zip(executors) {
        let Some(log) = executor.of_logs.get(phase) else {
            continue;
        };
        let indices = match cache {
            Simulated::One(index, _) => std::slice::from_ref(index),
            Simulated::Optimal(indices, _) => indices.as_slice(),
            Simulated::Lru(..) => &[],
        };
        for index in indices {
            counts[*index].refills = Some(log.refills);
            counts[*index].open = log.open;
        }
    }
}
