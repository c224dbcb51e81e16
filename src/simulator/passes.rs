//! Divides the caches of a simulation into passes over the requests. A pass has one request rate and the key sizes of one server.

use std::thread;

use super::caches::{self, Simulated};
use super::key_sampling::KeySampling;
use super::scaled_plan::HotSlots;
use super::value_sizes::ValueSizes;
use super::{CacheSetting, CacheSize, Counts, OnProgress, Processed, SimulateError};
use super::{by_phase, bytes_of, executing_caches, reading, request_caches};
use cachebench_model::plan::{Directive, Experiment, Plan, Space};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::Traces;

pub(super) struct Passes<'a> {
    pub(super) experiment: &'a Experiment,
    pub(super) traces: &'a Traces,
    pub(super) settings: &'a [CacheSetting],
    /// For each cache, the requests per second of a closed loop.
    pub(super) rates: &'a [f64],
    pub(super) spaces: &'a [Space],
    /// The key patterns, such as `session:*`, by which the fates of a trace's keys are reported.
    pub(super) patterns: &'a [String],
    pub(super) sampling: KeySampling,
    /// Those of each phase, if a plan with several masters is scaled down.
    pub(super) hot_slots: &'a [HotSlots],
    /// The number of the repetition, from 0.
    pub(super) repetition: u64,
}

/// One pass over the requests, shared by all caches in which a key takes the same memory.
pub(super) struct Pass<'a> {
    pub(super) passes: &'a Passes<'a>,
    /// It has the rate of these caches.
    pub(super) plan: Plan,
    /// The indices of their settings.
    pub(super) members: Vec<usize>,
    pub(super) server: Option<ServerMemory>,
    /// Whether the caches execute commands.
    pub(super) executes: bool,
}

impl Pass<'_> {
    pub(super) fn sizes(&self) -> ValueSizes {
        ValueSizes::new(&self.plan, self.server, bytes_of(self.passes.settings).1)
    }
}

pub(super) struct Results {
    pub(super) caches: Vec<Simulated>,
    /// For each phase, the counts of all caches at its end.
    pub(super) phases: Vec<Vec<Counts>>,
    pub(super) processed: Processed,
}

impl Passes<'_> {
    /// Runs all phases of the plan in all caches.
    pub(super) fn run(&self, progress: OnProgress<'_>) -> Result<Results, SimulateError> {
        let is_leader = |index: &usize| self.members(*index).first() == Some(index);
        let leaders = Vec::from_iter((1..self.settings.len()).filter(is_leader));
        // Caches that execute commands hold values, and each pass checks only its own against the machine's memory.
        let (first, others) = if self.executes() {
            let count = (leaders.len() + 1) as f64;
            let run = |(done, leader): (u32, &usize)| {
                self.pass(*leader, &|share| {
                    progress((f64::from(done) + share) / count)
                })
            };
            (run((0, &0)), Vec::from_iter((1..).zip(&leaders).map(run)))
        } else {
            thread::scope(|scope| {
                let threads = Vec::from_iter(
                    leaders
                        .iter()
                        .map(|leader| scope.spawn(|| self.pass(*leader, &|_| ()))),
                );
                let first = self.pass(0, progress);
                let others = threads.into_iter().map(|thread| {
                    thread
                        .join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                });
                (first, others.collect())
            })
        };
        let mut all = first?;
        for (leader, other) in leaders.into_iter().zip(others) {
            let other = other?;
            all.caches.extend(other.caches);
            for index in self.members(leader) {
                for (counts, theirs) in all.phases.iter_mut().zip(&other.phases) {
                    counts[index] = theirs[index];
                }
            }
            for warning in other.processed.warnings {
                if !all.processed.warnings.contains(&warning) {
                    all.processed.warnings.push(warning);
                }
            }
        }
        Ok(all)
    }

    fn executes(&self) -> bool {
        let (_, is_in_bytes) = bytes_of(self.settings);
        reading::executes(self.experiment.first(), is_in_bytes)
    }

    fn server(&self, index: usize) -> Option<ServerMemory> {
        match self.settings.get(index)?.size {
            CacheSize::Bytes { server, .. } => server,
            CacheSize::Keys(_) | CacheSize::Unlimited => bytes_of(self.settings).0,
        }
    }

    /// The directives that decide how much memory the collections of a cache take.
    fn encodings(&self, index: usize) -> Vec<&Directive> {
        let directives = &self.experiment.plan(index).directives;
        directives
            .iter()
            .filter(|directive| Directive::limits_encoding(&directive.name))
            .collect()
    }

    /// The indices of all caches that share a pass with the cache `leader`.
    fn members(&self, leader: usize) -> Vec<usize> {
        let needs = |index: usize| {
            (
                self.server(index),
                self.encodings(index),
                self.rates.get(index),
            )
        };
        (0..self.settings.len())
            .filter(|index| needs(*index) == needs(leader))
            .collect()
    }

    fn pass(&self, leader: usize, progress: OnProgress<'_>) -> Result<Results, SimulateError> {
        let pass = Pass {
            passes: self,
            plan: Plan {
                nominal_rate: self.rates.get(leader).copied(),
                ..self.experiment.plan(leader).clone()
            },
            members: self.members(leader),
            server: self.server(leader),
            executes: self.executes(),
        };
        let settings = self.settings;
        let mut has_ttls = false;
        loop {
            let mut caches = caches::caches(&pass, has_ttls);
            let processed = if pass.executes {
                executing_caches::run(&pass, &mut caches, progress)?
            } else {
                request_caches::run(&pass, &mut caches, progress)?
            };
            if let Some(mut processed) = processed {
                caches::wait_for_end(&mut caches, &mut processed);
                if let Some(why) = settings.iter().find_map(|setting| setting.policy.failure()) {
                    return Err(SimulateError::Directive(why.to_owned()));
                }
                caches::add_optimal(&caches, &mut processed.turns, &mut processed.warnings);
                let phases = by_phase(&processed.turns, pass.plan.phases.len(), settings.len());
                return Ok(Results {
                    caches,
                    phases,
                    processed,
                });
            }
            has_ttls = true;
        }
    }
}
