//! Runs a plan in caches that execute its commands. A server cannot move between threads, so each thread keeps its caches.

use cachebench_model::plan::Experiment;
use std::collections::BTreeSet;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{PoisonError, RwLock};
use std::thread::{self, available_parallelism};

use super::caches::{Simulated, end_turn};
use super::executor::{Executor, Unlimited};
use super::key_sampling::KeySampling;
use super::plan_steps::PlanSteps;
use super::steps::Steps;
use super::value_sizes::ValueSizes;
use super::{Counts, OnProgress, Processed, SimulateError, Turn};
use cachebench_model::host;
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;
use cachebench_support::words;
use cachebench_traces::Traces;
use cachebench_traces::key_pattern::matching::classifier;

const UNKNOWN_KEYS: &str = "scripts wrote keys that their calls do not name, and no cache counted or evicted these keys; pass every key to \
    its script as one of KEYS";

/// What a thread is to do next.
#[derive(Clone, Copy)]
enum Task {
    /// Runs steps of the phase with this index, which started at this time in milliseconds.
    RunSteps(usize, u64),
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

/// Runs all phases of `plan`. There are `settings` settings of caches.
pub(super) fn run(
    plan: &Plan,
    experiment: &Experiment,
    (traces, patterns): (&Traces, &[String]),
    (caches, settings): (&mut [Simulated], usize),
    sizes: ValueSizes,
    sampling: KeySampling,
    progress: OnProgress<'_>,
) -> Result<Processed, SimulateError> {
    let steps = RwLock::new(PlanSteps::chunk(plan, traces, sampling)?);
    let write = || steps.write().unwrap_or_else(PoisonError::into_inner);
    let server = sizes.server;
    let mut reader = PlanSteps::new(plan, traces, sizes);
    let threads = available_parallelism().map_or(1, usize::from);
    let each = caches.len().div_ceil(threads).max(1);
    let (mut turns, mut warnings) = (Vec::new(), BTreeSet::new());
    let memory_bytes = host::machine().memory_bytes;
    thread::scope(|scope| {
        let workers = caches.chunks_mut(each).map(|caches| {
            let ((order, tasks), (done, results)) = (channel(), channel());
            let steps = &steps;
            scope.spawn(move || {
                work(
                    (experiment, patterns),
                    server,
                    (caches, settings),
                    steps,
                    (&tasks, &done),
                )
            });
            (order, results)
        });
        let workers: Vec<_> = workers.collect();
        while let Some(phase) = reader.next_turn()? {
            while reader.read(&mut write())? {
                let done = ask(&workers, Task::RunSteps(phase, reader.turns.began_ms()));
                warnings.clone_from(&done.warnings);
                check(&done, memory_bytes)?;
                if let Some(share) = reader.turns.share_done() {
                    progress(share);
                }
            }
            turns.push(Turn {
                phase,
                counts: ask(&workers, Task::EndTurn(phase)).counts,
                sampling: write().sampling,
            });
        }
        Ok::<_, SimulateError>(())
    })?;
    let keys = write().sampled_keys();
    Ok(Processed {
        turns,
        keys,
        end_ms: reader.turns.end_ms(),
        sizes: reader.defaults.sizes,
        coverage: reader.coverage,
        warnings: warnings.into_iter().map(str::to_owned).collect(),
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
    (experiment, patterns): (&Experiment, &[String]),
    server: Option<ServerMemory>,
    (caches, settings): (&mut [Simulated], usize),
    steps: &RwLock<Steps>,
    (tasks, done): (&Receiver<Task>, &Sender<Done>),
) {
    let executor = |cache: &Simulated| {
        let plan = match cache {
            Simulated::One(index, _) => experiment.plan(*index),
            Simulated::Lru(..) | Simulated::Optimal(..) => experiment.first(),
        };
        Executor::new(server, &plan.directives)
    };
    let pattern = classifier(patterns);
    let mut executors: Vec<_> = caches.iter().map(executor).collect();
    // All optimal caches are computed together, so one thread has at most one entry for them.
    let mut unlimited = Unlimited::default();
    for task in tasks {
        let mut result = Done::default();
        match task {
            Task::EndTurn(phase) => {
                result.counts = end_turn(caches, settings, phase);
                for (cache, executor) in caches.iter().zip(&executors) {
                    let Some(log) = executor.of_logs.get(phase) else {
                        continue;
                    };
                    let indices = match cache {
                        Simulated::One(index, _) => std::slice::from_ref(index),
                        Simulated::Optimal(indices, _) => indices.as_slice(),
                        Simulated::Lru(..) => &[],
                    };
                    for index in indices {
                        result.counts[*index].refills = Some(log.refills);
                        result.counts[*index].open = log.open;
                    }
                }
            }
            Task::RunSteps(phase, began_ms) => {
                let steps = steps.read().unwrap_or_else(PoisonError::into_inner);
                let histograms = server.map_or(0, |server| {
                    server.bytes_for_commands(steps.commands.len() as u64)
                });
                for (cache, executor) in caches.iter_mut().zip(&mut executors) {
                    match cache {
                        Simulated::One(_, cache) => {
                            cache.enter(phase, began_ms);
                            cache.place(&steps.keys, &pattern);
                            cache.reserve(steps.sampling.share_of(histograms));
                            executor.run(cache.as_mut(), &steps);
                        }
                        together => {
                            executor.run(&mut unlimited, &steps);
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
