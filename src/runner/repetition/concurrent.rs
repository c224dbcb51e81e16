//! Runs independent repetitions at the same time, each on its own core.
//!
//! Each core takes the next repetition when it is free. Progress, results and warnings are buffered and reported in the planned order,
//! so that order never depends on timing.

use std::sync::Mutex;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Instant;

use super::End;
use crate::{Event, Observer, Run, RunEnd, RunError};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::Experiment;
use cachebench_model::recording::records::Server;
use cachebench_model::recording::warning::Warning;
use cachebench_support::system;
use cachebench_support::threads::locked;
use cachebench_traces::Traces;

/// What a thread needs to run a repetition.
struct Task<'a> {
    experiment: &'a Experiment,
    traces: &'a Traces,
    variant: usize,
    number: u32,
    /// The number of repetitions before it.
    position: u64,
    maxmemory_bytes: Option<u64>,
    relay: Relay,
}

/// An event that owns its data.
type Deferred = Box<dyn FnOnce(&mut dyn Observer) + Send>;

enum Message {
    Event(Deferred),
    Ended(Box<Ended>),
}

/// The result of a repetition and its warnings. Only the first one also returns the server's name and version.
type Ended = (End, Vec<Warning>, Option<Server>);

impl Run<'_> {
    /// Runs the repetitions in `order`, each of which is a variant and a number. If one fails, no further one begins.
    pub(crate) fn run_concurrently(
        &mut self,
        order: impl Iterator<Item = (usize, u32)>,
    ) -> Result<(), RunEnd> {
        let (mut tasks, mut inboxes) = (Vec::new(), Vec::new());
        for (position, (variant, number)) in (0..).zip(order) {
            let ((sender, inbox), maxmemory_bytes) =
                (channel(), self.maxmemory_bytes.get(&variant).copied());
            tasks.push(Task {
                experiment: self.experiment,
                traces: self.traces,
                variant,
                number,
                position,
                maxmemory_bytes,
                relay: Relay(sender),
            });
            inboxes.push((variant, inbox));
        }
        let (tasks, began, stop) = (
            &Mutex::new(tasks.into_iter()),
            self.began,
            &self.interrupt.for_one_run(),
        );
        let next = move || locked(tasks).next();
        let mut cores = system::allowed_cores();
        // The scheduler has chosen a free core for this thread. Starting there keeps several runs on a large machine apart.
        let own = system::current_core().and_then(|core| cores.binary_search(&core).ok());
        cores.rotate_left(own.unwrap_or(0));
        let outcome = thread::scope(|scope| {
            let started = (0..self.concurrency).try_for_each(|index| {
                let core = cores.get(index..=index);
                let work = move || {
                    core.inspect(|core| system::run_on(core));
                    std::iter::from_fn(next).for_each(|task| task.run(began, stop));
                };
                thread::Builder::new().spawn_scoped(scope, work).map(drop)
            });
            let outcome = match started {
                Ok(()) => inboxes
                    .iter()
                    .try_for_each(|(variant, inbox)| self.follow(*variant, inbox)),
                Err(error) => Err(RunEnd::Failed(RunError::Target(format!(
                    "cannot start a thread: {error}; raise the limit of threads (`ulimit -u`)"
                )))),
            };
            stop.end_run();
            outcome
        });
        self.add_finished(&inboxes);
        outcome
    }

    /// Adds the repetitions that were complete when an earlier one ended the run.
    fn add_finished(&mut self, inboxes: &[(usize, Receiver<Message>)]) {
        for (variant, inbox) in inboxes {
            for message in inbox.try_iter() {
                if let Message::Ended(ended) = message
                    && ended.0.stop.is_none()
                {
                    self.add_concurrent(*variant, *ended);
                }
            }
        }
    }

    /// Passes on the events of a repetition until it has ended, and adds it to the recording.
    fn follow(&mut self, variant: usize, inbox: &Receiver<Message>) -> Result<(), RunEnd> {
        self.begun += 1;
        loop {
            // The channel closes early only after a panic, which the end of the threads' scope passes on.
            match inbox.recv().map_err(|_| RunEnd::Interrupted)? {
                Message::Event(event) => event(self.observer.observer),
                Message::Ended(ended) => {
                    return self.add_concurrent(variant, *ended).map_or(Ok(()), Err);
                }
            }
        }
    }

    /// Returns why the repetition has ended the run, if it has.
    fn add_concurrent(
        &mut self,
        variant: usize,
        (
            End {
                mut repetition,
                stop,
            },
            warnings,
            server,
        ): Ended,
    ) -> Option<RunEnd> {
        for phase in repetition
            .iter_mut()
            .flat_map(|repetition| &mut repetition.phases)
        {
            phase.concurrent = true;
        }
        self.servers.extend(server.map(|server| (0, server)));
        self.warn(warnings);
        self.keep(variant, repetition);
        stop
    }
}

impl Task<'_> {
    fn run(mut self, began: Instant, stop: &StopFlag) {
        let mut run = Run::new(self.experiment, self.traces, &mut self.relay, stop);
        (run.began, run.begun, run.describes_server) = (began, self.position, self.position == 0);
        run.judges_speed = false;
        run.may_batch = true;
        run.maxmemory_bytes
            .extend(self.maxmemory_bytes.map(|bytes| (self.variant, bytes)));
        let end = run.repetition(self.variant, self.number);
        let ended = Box::new((
            end,
            std::mem::take(&mut run.warnings),
            run.servers.remove(&0),
        ));
        drop(run);
        self.relay.send(Message::Ended(ended));
    }
}

/// Sends the events of a repetition to the thread of the run's observer.
struct Relay(Sender<Message>);

impl Relay {
    fn send(&self, message: Message) {
        // The receivers outlive the threads.
        let _ = self.0.send(message);
    }

    fn defer<T: Send + 'static>(
        &self,
        data: T,
        event: impl FnOnce(&T) -> Event<'_> + Send + 'static,
    ) {
        self.send(Message::Event(Box::new(move |observer| {
            observer.on(event(&data))
        })));
    }
}

impl Observer for Relay {
    fn on(&mut self, event: Event<'_>) {
        match event {
            Event::Connected { server } => {
                self.defer(server.clone(), |server| Event::Connected { server })
            }
            Event::RepetitionBegan {
                variant,
                label,
                repetition,
                repetitions,
            } => {
                self.defer(label.to_owned(), move |label| Event::RepetitionBegan {
                    variant,
                    label,
                    repetition,
                    repetitions,
                });
            }
            Event::PhaseBegan {
                phase,
                name,
                extent,
            } => self.defer(name.to_owned(), move |name| Event::PhaseBegan {
                phase,
                name,
                extent,
            }),
            Event::Progress(progress) => {
                self.defer(progress.clone(), |progress| Event::Progress(progress))
            }
            Event::PhaseEnded { phase, record } => self.defer(record.clone(), move |record| {
                Event::PhaseEnded { phase, record }
            }),
            Event::Probed {
                variant,
                repetition,
                survival,
            } => {
                self.defer(survival.clone(), move |survival| Event::Probed {
                    variant,
                    repetition,
                    survival,
                });
            }
            // Warnings come with the result, and the other events precede all repetitions.
            Event::Warning(_)
            | Event::Calibrating { .. }
            | Event::Calibrated { .. }
            | Event::StartingDatabase
            | Event::DatabaseReady { .. } => {}
        }
    }

    fn on_step(&mut self, name: &str) {
        let name = name.to_owned();
        self.send(Message::Event(Box::new(move |observer| {
            observer.on_step(&name)
        })));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NoObserver;
    use cachebench_workload::parse;

    const WORKLOAD: &str = "keys: 600
values: 500b
capacity: 100kb
target: { embedded: { memory-like: none } }
phases: [ save, read ]
survival: { groups: { all: 0..600 } }
compare: { policy: [allkeys-lru, allkeys-random, allkeys-lfu] }
repeat: 2";

    #[test]
    fn the_same_keys_survive_as_in_consecutive_repetitions() {
        let plan = parse(WORKLOAD).unwrap();
        let survivors = |concurrency| {
            let (mut silent, stop) = (NoObserver, StopFlag::new());
            let traces = Traces::default();
            let mut run = Run {
                concurrency,
                ..Run::new(&plan, &traces, &mut silent, &stop)
            };
            run.run_all_variants().unwrap();
            let repetitions = run
                .variants
                .into_iter()
                .flat_map(|variant| variant.repetitions);
            Vec::from_iter(repetitions.map(|repetition| {
                assert_eq!(repetition.phases[0].concurrent, concurrency > 1);
                let survival = repetition.survival.unwrap();
                assert!((1..600).contains(&survival.present));
                survival.present_bits
            }))
        };
        assert_eq!(survivors(4), survivors(1));
    }

    #[test]
    fn a_finished_repetition_is_kept_when_an_earlier_one_is_interrupted() {
        let (plan, mut silent, stop) = (parse(WORKLOAD).unwrap(), NoObserver, StopFlag::new());
        let traces = Traces::default();
        let mut run = Run::new(&plan, &traces, &mut silent, &stop);
        let inboxes = [1, 0].map(|variant| {
            let (sender, inbox) = channel();
            let task = Task {
                experiment: &plan,
                traces: &Traces::default(),
                variant,
                number: 0,
                position: variant as u64,
                maxmemory_bytes: Some(100_000),
                relay: Relay(sender),
            };
            task.run(run.began, &stop);
            stop.pull();
            (variant, inbox)
        });
        run.add_finished(&inboxes);
        assert_eq!(
            Vec::from_iter(run.variants.iter().map(|variant| variant.repetitions.len())),
            [0, 1, 0]
        );
    }
}
