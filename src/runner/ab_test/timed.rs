//! Times one phase of one variant.
//!
//! Every launch starts new servers and runs the phases before the measured one on each. After a warm-up, pairs are
//! measured: short periods in which all servers get the same requests. With equal times instead, a faster server would
//! hold more keys, and so have more hits, more memory and more evictions.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::gauges::{Gauges, Usage};
use super::passes::{Passes, ROUNDS, drawn_requests};
use super::reuse::Reuse;
use super::servers::{AbServers, Instance, Side};
use super::{AbProgress, AbTest, Test};
use crate::repetition::initial_keys;
use crate::repetition::jobs::{jobs, replaying};
use crate::{RunError, StopFlag, free_memory};
use cachebench_loadgen::counters::MeasuredKind;
use cachebench_loadgen::{InterleavedLoad, Job, LoadError, SliceResult, ThreadUsage, TraceReplay};
use cachebench_model::host;
use cachebench_model::plan::{Capacity, Load, Phase, PhaseEnd, Plan, Rate, Speed};
use cachebench_model::recording::records::{Outcome, Server};
use cachebench_model::stats::percentile_s;
use cachebench_traffic::Stream;
use cachebench_traffic::phase::own_data::OwnData;
use cachebench_traffic::rng::derive;
use cachebench_verdicts::gate::ab::suite::TimedTest;
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::ab::{
    Figures, Judgement, Latencies, Rules, Sample, Samples, judge, judge_with, wrong_nils,
};
use cachebench_verdicts::gate::{AbResult, Replayed, failures};

/// Largest factor by which a time slice may have more or fewer requests than the one before.
const CHANGE_MAX: f64 = 4.0;
/// A parallel phase sends at most this many requests for each measured one, so that the time slices of a rare client stay short.
const SHARE_MAX: f64 = 100.0;
/// The machine counts as busy if the load generator waits for a core for more than this share of a warm-up.
const DELAYED_MAX: f64 = 0.1;
/// It also counts as busy if its hypervisor withholds each core for this share of the time. On the cores of a client and a server, that adds
/// up to the default tolerance of the throughput.
const STOLEN_MAX: f64 = 0.015;
/// By this much the memory of two equal servers can differ if they had other clients and commands before.
pub(super) const MEMORY_NOISE_BYTES: f64 = 128.0 * 1024.0;
/// Redis shrinks the reply buffers of new clients from 16 KiB, a tenth of the clients in each cycle of its timer. The timers of two
/// servers can be a cycle apart.
const MEMORY_NOISE_BYTES_PER_CLIENT: f64 = 16.0 * 1024.0 / 10.0;
/// Combined with the seed of the workload to get the seed for the order of the servers. So this order does not depend
/// on the random choices of the load.
const ORDER_DRAWS: u64 = 0x0a_0b;

/// Is told the name of a test, its progress and, with [`AbProgress::Looked`], its verdicts so far.
pub type Tell<'a> = dyn Fn(&str, AbProgress, Option<&Judgement>) + 'a;

/// What the tests of a suite have in common.
#[derive(Clone, Copy)]
pub(super) struct Shared<'a> {
    pub(super) rules: &'a Rules,
    pub(super) runs: &'a WholeRuns,
    pub(super) tell: &'a Tell<'a>,
    /// Set by the user or by the time limit.
    pub(super) interrupt: &'a StopFlag,
    pub(super) has_time_limit: bool,
}

pub(super) struct AbRun<'a> {
    pub(super) name: String,
    pub(super) contest: AbTest<'a>,
    pub(super) rules: Rules,
    tell: &'a Tell<'a>,
    pub(super) interrupt: &'a StopFlag,
    pub(super) has_time_limit: bool,
    /// The load of the measured phase.
    pub(super) load: Load,
    /// Its clients in the workload, if it has fewer now.
    pub(super) written_clients: Option<u32>,
    /// The minimum number of pipelines per client in a time slice.
    pub(super) rounds: u32,
    /// The indices of the measured phase and those in parallel with it.
    pub(super) together: Range<usize>,
    /// For each of them, its requests for each request of the measured phase.
    shares: Vec<f64>,
    /// Whether they are smaller than in the workload.
    is_sent_more_often: bool,
    pub(super) test: Test,
    /// Why the test has no pairs, or has lost them.
    pub(super) left_out: Option<&'static str>,
    pub(super) passes: Passes,
    /// The earlier phases that are not run as written, by their indices.
    pub(super) shortened: BTreeMap<usize, u64>,
    pub(super) reuse: Reuse,
    pub(super) runs: &'a WholeRuns,
    sides: [Side<'a>; 2],
    pub(super) slice: Duration,
    /// Number of requests in the next time slice of a generated load.
    pub(super) slice_requests: f64,
    pub(super) launches: usize,
    /// Number of launches in which other programs have competed for the cores.
    busy_launches: usize,
    servers: Option<(Server, Server)>,
    pub(super) gauges: Gauges,
    pub(super) pairs: Vec<Samples>,
    /// The hit ratio, memory and evictions of the caches in each replay of a trace.
    pub(super) replays: Vec<Replayed>,
    /// The latest warnings about each side, by its name.
    evictions: BTreeMap<&'static str, String>,
    held_back: BTreeMap<&'static str, String>,
}

/// The number of commands that a test of `load` compares one by one.
pub(super) fn compared_commands(load: &Load) -> usize {
    let count = load.operations.len();
    if count > 1 && load.recorded.is_none() {
        count
    } else {
        0
    }
}

impl<'a> AbRun<'a> {
    pub(super) fn new(
        (name, test, contest, load, rules): (String, Test, AbTest<'a>, Load, Rules),
        sides: [Side<'a>; 2],
        shortened: BTreeMap<usize, u64>,
        shared: Shared<'a>,
    ) -> Self {
        let runs = shared.runs;
        let together = contest.plans()[0].together_with(contest.phase);
        let requests = |phase: usize| {
            let load = contest.plans()[0].phases.get(phase).and_then(Phase::load);
            load.map_or(1, |load| {
                drawn_requests(load, runs.record(contest.variant, phase))
            })
        };
        let shares = together
            .clone()
            .map(|phase| requests(phase) as f64 / requests(contest.phase) as f64);
        let largest = shares.clone().fold(1.0, f64::max);
        let is_rare = largest > SHARE_MAX && load.recorded.is_none();
        let scale = if is_rare { SHARE_MAX / largest } else { 1.0 };
        let mut passes = Passes::new(requests(contest.phase), &load, runs, test);
        let changes_data = super::passes::uses_up_data(&load)
            || super::passes::grows_collections(&load, runs.record(test.variant, test.phase));
        if together.len() == 1 && changes_data {
            passes.restore_from_the_start();
        }
        Self {
            name,
            contest,
            rules,
            tell: shared.tell,
            interrupt: shared.interrupt,
            has_time_limit: shared.has_time_limit,
            load,
            written_clients: None,
            rounds: ROUNDS,
            shares: shares
                .zip(together.clone())
                .map(|(share, phase)| {
                    if phase == contest.phase {
                        1.0
                    } else {
                        share * scale
                    }
                })
                .collect(),
            test,
            left_out: (is_rare && !test.is_chosen_phase)
                .then_some("too rare to be timed by itself, so it runs beside the others"),
            is_sent_more_often: is_rare,
            passes,
            together,
            shortened,
            reuse: Reuse::default(),
            runs,
            sides,
            slice: contest.timing.slice,
            slice_requests: 0.0,
            gauges: Gauges::default(),
            launches: 0,
            busy_launches: 0,
            servers: None,
            pairs: Vec::new(),
            replays: Vec::new(),
            evictions: BTreeMap::new(),
            held_back: BTreeMap::new(),
        }
    }

    pub(super) fn judgement(&self) -> Judgement {
        let hit_ratio = self
            .runs
            .hit_ratio(self.contest.variant, self.contest.phase);
        let mut judgement = match self.runs.both {
            Some(_) => judge_with(
                &self.pairs,
                &self.rules,
                hit_ratio.filter(|_| !self.gauges.is_one_server),
            ),
            // A gate without whole runs does not pass, but the hits of the time slices can still fail it.
            None => judge(&self.pairs, &self.rules),
        };
        if 2 * self.busy_launches > self.launches {
            judgement.excuse_busy_machine(&self.rules);
        }
        judgement
    }

    pub(super) fn wants_more(&self) -> bool {
        self.has_launches() && self.judgement().wants_more()
    }

    /// Drops what was measured, so that the test is listed as not timed.
    pub(super) fn leave_out(&mut self, reason: &'static str) {
        self.left_out = Some(reason);
        self.forget_pairs();
    }

    pub(super) fn forget_pairs(&mut self) {
        self.pairs.clear();
        self.replays.clear();
        (self.launches, self.busy_launches) = (0, 0);
    }

    /// Measures until the test has `wanted` pairs, or a wrong reply.
    pub(super) fn measure_up_to(&mut self, wanted: usize) -> Result<(), RunError> {
        while self.pairs.len() < wanted && self.has_launches() && !self.has_wrong_reply() {
            self.launch(wanted)?;
        }
        if self.left_out.is_some() {
            return Ok(());
        }
        let judgement = self.judgement();
        (self.tell)(&self.name, AbProgress::Looked, Some(&judgement));
        Ok(())
    }

    /// Whether the candidate has sent errors, corrupt values or nils that fail the gate, so that more measurements are needless.
    pub(super) fn has_wrong_reply(&self) -> bool {
        let plan = self.runs.candidate.as_ref().map(|run| &run.experiment);
        let result = self.result(Outcome::Complete, judge(&[], &self.rules));
        let mut failures = result
            .iter()
            .flat_map(|result| failures::while_timed(result, plan));
        self.wrong_nils().is_some() || failures.any(|failure| !failure.is_like_baseline())
    }

    fn wrong_nils(&self) -> Option<wrong_nils::WrongNils> {
        let test = (self.contest.variant, self.contest.phase);
        wrong_nils::of_pairs(self.runs.both.as_ref()?, test, &self.pairs, &self.rules)
    }

    pub(super) fn tell(&self, progress: AbProgress) {
        (self.tell)(&self.name, progress, None);
    }

    /// Starts new servers and measures a number of pairs on them.
    fn launch(&mut self, wanted: usize) -> Result<(), RunError> {
        self.tell(AbProgress::Launching {
            launch: self.launches,
        });
        let mut sides = self.start()?;
        let began = Instant::now();
        let measured = match self.load.recorded {
            Some(_) => self.replay(&mut sides, wanted),
            None => self.measure_pairs(&mut sides, wanted),
        };
        self.look_at_allowances(&mut sides, began.elapsed())?;
        measured.map_err(|error| match error {
            RunError::Target(why) => RunError::Target(sides.with_post_mortem(why)),
            other => other,
        })
    }

    /// Notes what protecting the keys of others has done to a launch that `took` so long. Returns an error if it has stopped the test.
    pub(super) fn look_at_allowances(
        &mut self,
        sides: &mut AbServers<'_>,
        took: Duration,
    ) -> Result<(), RunError> {
        let mut stopped = None;
        for Instance { name, state, .. } in &mut sides.0 {
            let (name, server) = (*name, &mut state.server);
            let shortage = free_memory::shortage(server, &format!("on the {name} of the A/B test"));
            let waited = server
                .watched()
                .filter(|_| shortage.is_none())
                .unwrap_or_default()
                .waited;
            // Each server has the load for about half of the time.
            let slowed = free_memory::slowed_down(waited.as_secs_f64(), took.as_secs_f64() / 2.0);
            let of_side = |text| (name, format!("{name}: {text}"));
            (self.evictions).extend(free_memory::evictions(server).pop().map(of_side));
            self.held_back.extend(slowed.map(of_side));
            stopped = stopped.or(shortage);
        }
        stopped.map_or(Ok(()), Err)
    }

    /// Returns the random number generator for the order in which the servers get their time slices.
    fn order(&self) -> Stream {
        let seed = derive(self.contest.plans()[0].seed, &[ORDER_DRAWS]);
        Stream::new(seed, self.launches as u64, 0, 0)
    }

    pub(super) fn start(&mut self) -> Result<AbServers<'a>, RunError> {
        if self.servers.is_none() {
            for side in &mut self.sides {
                side.calibrate()?;
            }
        }
        let mut sides = AbServers::start(self.sides, self.launches as u32)?;
        if self.servers.is_none() {
            if !self.sides.iter().all(|side| side.plan.target.is_embedded()) {
                let phases = &self.contest.plans()[0].phases[self.together.clone()];
                let clients: u32 = phases
                    .iter()
                    .filter_map(Phase::load)
                    .map(|load| load.clients)
                    .sum();
                self.rules
                    .allow_memory_noise(f64::from(clients) * MEMORY_NOISE_BYTES_PER_CLIENT);
            }
            if self.sides.iter().any(|side| side.plan.target.is_external()) {
                let began_equal = self
                    .runs
                    .first_resident_bytes()
                    .is_some_and(|bytes| self.rules.has_equal_resident_memory(bytes));
                self.gauges = Gauges::of_external(&mut sides, began_equal, self.interrupt);
                self.rules.allow_memory_noise(MEMORY_NOISE_BYTES);
            }
            // Two calibrations of equal servers differ by their buffers.
            let is_calibrated = |plan: &Plan| {
                matches!(plan.capacity, Capacity::Keys(_)) && !plan.target.is_embedded()
            };
            if self.sides.iter().any(|side| is_calibrated(side.plan)) {
                self.rules.allow_memory_noise(MEMORY_NOISE_BYTES);
            }
            let mut identities = sides.0.iter_mut().filter_map(|one| one.identity.take());
            self.servers = identities.next().zip(identities.next_back());
        }
        Ok(sides)
    }

    /// Runs the earlier phases, and connects the measured load and those beside it. Also returns each server's trace, if the measured
    /// load has one.
    pub(super) fn connect(
        &mut self,
        sides: &mut AbServers<'a>,
    ) -> Result<(InterleavedLoad, Vec<TraceReplay>), RunError> {
        self.prepare(sides)?;
        let first = self.together.start;
        let fault = |fault| self.fault(&fault);
        // Telling the time costs commands, which would slow down only the servers that have a virtual clock.
        let is_virtual = sides.present().all(|side| side.has_virtual_clock());
        let of_server = |one: &Instance<'_>| {
            endless(
                one.side
                    .plan
                    .phases
                    .get(self.together.clone())
                    .unwrap_or_default(),
            )
        };
        let mut phases: Vec<Vec<Phase>> = sides.0.iter().map(of_server).collect();
        if self.written_clients.is_some() {
            for load in phases.iter_mut().flatten().filter_map(Phase::load_mut) {
                load.clients = self.load.clients;
            }
        }
        let (mut measured, mut traces, mut beside) = (Vec::new(), Vec::new(), Vec::new());
        for (server, (one, phases)) in sides.0.iter().zip(&phases).enumerate() {
            initial_keys::load(
                one.side.plan,
                self.contest.traces,
                &one.state,
                self.together.clone(),
                self.interrupt,
            )
            .map_err(fault)?;
            let data = OwnData::of(one.side.plan).map_err(RunError::Trace)?;
            let jobs = jobs(one.side.plan, &one.state, first, phases)
                .into_iter()
                .zip(&self.shares);
            for (phase, (job, share)) in (first..).zip(jobs) {
                let virtual_time = job.virtual_time.filter(|_| is_virtual);
                let job = Job {
                    data: data.clone(),
                    virtual_time,
                    ..job
                };
                let trace = replaying(&job, self.contest.traces).map_err(fault)?;
                if phase == self.contest.phase {
                    measured.push(job);
                    traces.extend(trace);
                } else {
                    beside.push((server, job, trace, *share));
                }
            }
        }
        let with_traces = measured.into_iter().enumerate();
        let measured: Vec<Job<'_>> = with_traces
            .map(|(server, job)| Job {
                replay: traces.get(server),
                ..job
            })
            .collect();
        let mut turns = InterleavedLoad::connect(&measured, self.order()).map_err(fault)?;
        drop(measured);
        for (server, job, trace, share) in beside {
            turns
                .add_beside(server, &job, trace, share)
                .map_err(fault)?;
        }
        Ok((turns, traces))
    }

    /// Returns whether the machine has been busy since this thread had that usage, and counts the launch if so.
    pub(super) fn note_competition(&mut self, (began, before): (Instant, ThreadUsage)) -> bool {
        let is_busy =
            (ThreadUsage::now() - before).delayed_s > DELAYED_MAX * began.elapsed().as_secs_f64();
        self.busy_launches += usize::from(is_busy);
        is_busy
    }

    pub(super) fn note_steal_time(&mut self, stolen: Duration, elapsed: Duration) {
        self.busy_launches += usize::from(stolen > elapsed.mul_f64(STOLEN_MAX));
    }

    /// All lists have the baseline first and the candidate last.
    pub(super) fn samples(
        &self,
        turns: &[SliceResult],
        usage: &[Usage],
        operations: &[Vec<MeasuredKind>],
    ) -> Option<Samples> {
        let sides = turns.iter().zip(usage).enumerate();
        let mut sides = sides.map(|(side, (turn, usage))| {
            // The requests of parallel phases have taken their share of the CPU time.
            let cpu_s = usage
                .cpu_s
                .map(|cpu_s| cpu_s / self.shares.iter().sum::<f64>());
            let kinds = operations
                .get(side)
                .into_iter()
                .flatten()
                .zip(&self.load.operations);
            let commands = kinds.map(|(kind, operation)| {
                let call_s = usage.call_s.get(&operation.command().to_ascii_lowercase());
                (kind.name.clone(), of_command(kind, call_s.copied()))
            });
            sample(turn, (usage, cpu_s), self.gauges.is_one_server)
                .with_details(usage.resident_bytes, commands.collect())
        });
        let (baseline, candidate) = (sides.next()?, sides.next_back()?);
        Some(Samples {
            baseline,
            again: sides.next(),
            candidate,
        })
    }

    /// `None` if neither the test nor the whole runs have seen the servers.
    fn result(&self, outcome: Outcome, judgement: Judgement) -> Option<AbResult> {
        let variant = self.contest.baseline.variants.get(self.contest.variant)?;
        let of_whole_runs = || {
            let both = self.runs.both.as_ref()?.each_ref();
            Some(both.map(|run| run.server_of(&variant.label).clone()).into())
        };
        let (baseline, candidate) = self.servers.clone().or_else(of_whole_runs)?;
        Some(AbResult {
            outcome,
            baseline,
            candidate,
            machine: host::machine(),
            phase: variant.plan.phases.get(self.contest.phase)?.name.clone(),
            variant: variant.label.clone(),
            slice_s: self.slice.as_secs_f64(),
            judgement,
            rules: self.rules.clone(),
            samples: self.pairs.clone(),
            replays: self.replays.clone(),
            is_out_of_time: false,
            is_one_server: self.gauges.is_one_server,
            evictions: self.evictions.values().cloned().collect(),
            held_back: self.held_back.values().cloned().collect(),
        })
    }

    pub(super) fn close(self, outcome: Outcome, is_out_of_time: bool) -> Option<TimedTest> {
        let judgement = self.judgement();
        let wrong_nils = self.wrong_nils();
        let note_on_clients = self.note_on_clients();
        let is_out_of_time = is_out_of_time && judgement.wants_more();
        let mut result = self.result(outcome, judgement)?;
        result.is_out_of_time = is_out_of_time;
        let mut notes = self.gauges.notes;
        if !result.samples.is_empty() {
            notes.extend(self.passes.note(&self.name));
            notes.extend(self.reuse.note);
            notes.extend(note_on_clients);
            notes.extend(self.is_sent_more_often.then(|| {
                format!("To be timed, `{}` was sent once for every {SHARE_MAX} requests beside it, more often than in the workload.", self.name)
            }));
        }
        notes.extend(
            (self.launches > 0 && !self.shortened.is_empty())
                .then(|| super::preparation::NOTE.to_owned()),
        );
        Some(TimedTest {
            name: self.name,
            result,
            wrong_nils,
            has_fewer_clients: self.written_clients.is_some(),
            notes,
        })
    }

    pub(super) fn fault(&self, fault: &LoadError) -> RunError {
        if self.interrupt.is_stopped() {
            RunError::Interrupted
        } else {
            RunError::Target(fault.to_string())
        }
    }
}

/// The phases as closed loops that end only with their traces.
fn endless(phases: &[Phase]) -> Vec<Phase> {
    let mut phases = phases.to_vec();
    for load in phases.iter_mut().filter_map(Phase::load_mut) {
        load.pace = Rate::Closed;
        let count = load.until.count().filter(|_| load.recorded.is_some());
        load.until = PhaseEnd::Count(count.unwrap_or(u64::MAX));
        if let Some(recorded) = &mut load.recorded {
            recorded.speed = Speed::Unpaced;
        }
    }
    phases
}

/// Returns the number of requests that take `wanted_ns`, given that `requests` took `took_ns`.
pub(super) fn resized(requests: f64, wanted_ns: f64, took_ns: u64) -> f64 {
    requests * (wanted_ns / took_ns.max(1) as f64).clamp(1.0 / CHANGE_MAX, CHANGE_MAX)
}

/// If baseline and candidate are one server, each finds the keys that the other has written, so hits say nothing.
fn sample(
    turn: &SliceResult,
    (usage, cpu_s): (&Usage, Option<f64>),
    is_one_server: bool,
) -> Sample {
    let at = |percentile| percentile_s(&turn.latency, percentile);
    let reads = turn.counts.hits + turn.counts.misses;
    let figures = Figures {
        throughput: turn.counts.operations as f64 / (turn.active_ns as f64 * 1e-9).max(1e-9),
        mean_s: turn.latency.mean() * 1e-9,
        p50_s: at(50.0),
        p99_s: at(99.0),
        used_memory_bytes: usage.memory_bytes,
        hit_ratio: (reads > 0 && !is_one_server).then(|| turn.counts.hits as f64 / reads as f64),
        requests: turn.counts.operations,
        errors: turn.counts.errors,
        damaged_values: turn.damaged_values,
    };
    Sample::measured(
        figures,
        reads,
        cpu_s,
        usage.stall_ns as f64 * 1e-9,
        Latencies::of(&turn.latency),
    )
}

/// `call_s` is the mean time of a call in the server.
fn of_command(kind: &MeasuredKind, call_s: Option<f64>) -> Sample {
    let figures = Figures {
        throughput: 0.0,
        mean_s: 0.0,
        p50_s: 0.0,
        p99_s: 0.0,
        used_memory_bytes: None,
        hit_ratio: None,
        requests: kind.answered,
        errors: 0,
        damaged_values: 0,
    };
    let time_s = call_s.map(|call_s| call_s * kind.answered as f64);
    Sample::measured(figures, 0, time_s, 0.0, Latencies::of(&kind.latency))
}
