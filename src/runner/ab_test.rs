//! Runs an A/B test. First the ordinary runner runs the whole workload on each side. Then speed is measured: a candidate server and two
//! instances of the baseline server run at the same time and get the load in alternating time slices.
//!
//! Every launch starts new servers and runs the phases before the measured one on each. After a warm-up, pairs are
//! measured: short periods in which all servers get the same requests. With equal times instead, a faster server would
//! hold more keys, and so have more hits, more memory and more evictions.

mod gauges;
mod replay;
mod servers;
mod whole;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use self::gauges::{Gauges, Usage};
use self::servers::{AbServers, Instance, Side};
pub use self::whole::Runner;
use super::repetition::initial_keys;
use super::repetition::jobs::{jobs, replaying};
use super::{NoObserver, RunError, StopFlag, free_memory};
use crate::targets;
use crate::targets::calibrate_maxmemory::directives;
use crate::targets::{Reservation, TargetError};
use cachebench_loadgen::InterleavedLoadExt as _;
use cachebench_loadgen::StopFlagExt as _;
use cachebench_loadgen::{InterleavedLoad, Job, LoadError, SliceResult, ThreadUsage, TraceReplay};
use cachebench_model::host;
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Capacity, Directive, Load, Phase, PhaseEnd, Plan, Rate, Speed};
use cachebench_model::recording::records::{Outcome, Server};
use cachebench_model::stats::percentile_s;
use cachebench_traces::Traces;
use cachebench_traces::check_traces::look;
use cachebench_traffic::Stream;
use cachebench_traffic::phase::own_data::OwnData;
use cachebench_traffic::rng::derive;
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::ab::{
    Judgement, Latencies, Rules, Sample, Samples, judge, judge_with,
};
use cachebench_verdicts::gate::ab_decision::{
    Decision, Figures, PAIRS_A_LAUNCH, Pair, next_checkpoint,
};
use cachebench_verdicts::gate::{AbResult, Contested, Replayed};
use cachebench_verdicts::{AbResultExt as _, RulesExt as _, SampleExt as _, SamplesExt as _};

/// Largest factor by which a time slice may have more or fewer requests than the one before.
const CHANGE_MAX: f64 = 4.0;
/// The machine counts as busy if the load generator waits for a core for more than this share of a warm-up.
const DELAYED_MAX: f64 = 0.1;
/// By this much the memory of two equal servers can differ if they had other clients and commands before.
const MEMORY_NOISE_BYTES: f64 = 128.0 * 1024.0;
/// Minimum length of a time slice, as a multiple of the median latency. Shorter slices would mostly measure their own
/// start and end.
const SLICE_IN_MEDIANS: u64 = 10;
/// Combined with the seed of the workload to get the seed for the order of the servers. So this order does not depend
/// on the random choices of the load.
const ORDER_DRAWS: u64 = 0x0a_0b;

/// The definition of an A/B test: what is compared, and for how long.
#[derive(Debug, Clone, Copy)]
pub struct AbTest<'a> {
    /// The workload with the baseline's target.
    pub baseline: &'a Plan,
    /// The same workload with the candidate's target.
    pub candidate: &'a Plan,
    /// What is known of the traces that both replay.
    pub traces: &'a Traces,
    /// Index of the variant whose directives both servers get.
    pub variant: usize,
    /// Index of the measured phase. The phases before it run once on each server.
    pub phase: usize,
    /// Durations of the time slices, of the pairs of measurements and of the warm-up.
    pub timing: Timing,
}

/// The durations in an A/B test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Minimum length of a time slice, during which only one server gets the load.
    pub slice: Duration,
    /// Measuring time for one pair of measurements. A second instance of the baseline adds half of it.
    pub pair: Duration,
    /// Duration of the load that is sent after every start of the servers without being recorded.
    pub warm_up: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            slice: Duration::from_millis(5),
            pair: Duration::from_millis(250),
            warm_up: Duration::from_millis(500),
        }
    }
}

#[easy_ext::ext(TimingExt)]
pub impl Timing {
    /// The durations with which all pairs of a test fit into `limit`, if the servers start quickly.
    fn within(limit: Duration) -> Self {
        Self {
            pair: limit / 240,
            warm_up: limit / 120,
            ..Self::default()
        }
    }
}

/// Progress of an A/B test, for the progress display.
#[derive(Debug, Clone, Copy)]
pub enum AbProgress<'a> {
    /// The test starts new servers. This happens several times, and each time is called a launch.
    Launching {
        /// Number of times that the test has started new servers before.
        launch: usize,
    },
    /// A trace is being replayed.
    Replaying {
        /// Number of requests sent to each server since the start of the trace.
        requests: u64,
    },
    /// A pair of measurements, of the baseline and the candidate, is complete.
    Measured {
        /// Number of pairs of measurements so far.
        pairs: usize,
        /// Number of pairs of measurements after which the test makes its next decision.
        wanted: usize,
    },
    /// The test has evaluated all pairs of measurements so far. It may need more of them.
    Looked(&'a Decision),
}

/// Runs an A/B test with the default tolerances until there is a decision or the maximum number of pairs is reached. The result
/// lacks the verdicts on stalls and CPU time, which [`measure`] returns too.
///
/// # Errors
///
/// When a target is not allowed, cannot be started or fails, or when the user stops the test, before the first pair is
/// measured. After that, the result is returned and says that the test is incomplete.
pub fn contest(
    contest: &AbTest<'_>,
    observer: &mut dyn FnMut(AbProgress<'_>),
    interrupt: &StopFlag,
) -> Result<Contested, RunError> {
    let observer = &mut |progress: AbProgress<'_>, _: Option<&Judgement>| observer(progress);
    Ok(measure(contest, &Rules::default(), None, observer, interrupt)?.contested)
}

/// Is told the progress of an A/B test and, with [`AbProgress::Looked`], the verdicts so far on all metrics.
pub type Observer<'a> = dyn FnMut(AbProgress<'_>, Option<&Judgement>) + 'a;

/// Runs an A/B test until there is a decision, or the maximum number of pairs or the `time_limit` is reached.
///
/// # Errors
///
/// As for [`contest`], and if the time limit ends the test before the first pair is measured.
pub fn measure(
    contest: &AbTest<'_>,
    rules: &Rules,
    time_limit: Option<Duration>,
    observer: &mut Observer<'_>,
    interrupt: &StopFlag,
) -> Result<AbResult, RunError> {
    let runner = &mut |plan: &Plan, stop: &StopFlag| {
        super::run(plan, contest.traces, Vec::new(), &mut NoObserver, stop)
    };
    measure_with(
        contest,
        (rules, time_limit),
        observer,
        (runner, &mut WholeRuns::default()),
        interrupt,
    )
}

/// Like [`measure`]. `runner` makes the whole runs, and `runs` keeps them, also if an error follows.
pub fn measure_with(
    contest: &AbTest<'_>,
    (rules, mut time_limit): (&Rules, Option<Duration>),
    observer: &mut Observer<'_>,
    (runner, runs): (&mut Runner<'_>, &mut WholeRuns),
    interrupt: &StopFlag,
) -> Result<AbResult, RunError> {
    let load = check(contest, interrupt)?;
    let plans = [
        with_names_of(contest.baseline, contest.candidate),
        with_names_of(contest.candidate, contest.baseline),
    ];
    runs.timed_phase = Some(contest.phase);
    whole::run_both(
        plans.each_ref(),
        (rules, &mut time_limit),
        runner,
        interrupt,
        runs,
    )?;
    let limited = &interrupt.for_one_run().with_time_limit(time_limit);
    let [baseline, candidate] = plans.each_ref().map(|plan| {
        let plan = plan.of_variant(contest.variant);
        super::resolve(
            plan,
            &look(plan, contest.traces).map_err(RunError::Trace)?,
            interrupt,
        )
    });
    let contest = &AbTest {
        baseline: &baseline?,
        candidate: &candidate?,
        ..*contest
    };
    let is_out_of_time =
        |error: &RunError| matches!(error, RunError::Interrupted) && !interrupt.is_stopped();
    let result =
        AbRun::new(contest, (load, runs), rules, observer, limited).and_then(|mut arena| {
            let stopped = arena.measure().err();
            let is_out_of_time = stopped.as_ref().is_some_and(is_out_of_time);
            arena.close(stopped, is_out_of_time)
        });
    result.map_err(|error| match is_out_of_time(&error) {
        true => RunError::Target(
            "the time limit ended the A/B test before its first measurement; raise --time-limit, or shorten --warm-up and the \
             phases before the measured one"
                .to_owned(),
        ),
        false => error,
    })
}

/// Refuses what an A/B test cannot follow, before anything is sent. Returns the measured load.
fn check(contest: &AbTest<'_>, interrupt: &StopFlag) -> Result<Load, RunError> {
    let plans = [contest.baseline, contest.candidate].map(|plan| plan.of_variant(contest.variant));
    let plan = plans[0];
    let refuse = |why: String| Err(RunError::NotAllowed(why));
    let Some(measured) = plan.phases.get(contest.phase).and_then(Phase::load) else {
        return refuse(
            "an A/B test cannot measure a pause; choose another phase with --phase NAME".to_owned(),
        );
    };
    for phase in &plan.phases[plan.together_with(contest.phase)] {
        let name = &phase.name;
        if measured.recorded.is_none() && phase.load().is_some_and(|load| load.recorded.is_some()) {
            return refuse(format!(
                "the `replay` in `parallel` would end before the A/B test does; measure the replay itself with --phase {name}"
            ));
        }
    }
    let has_one_external = plans[0].target.is_external() != plans[1].target.is_external();
    if has_one_external && plans.iter().any(|plan| plan.clean_up != CleanUp::Always) {
        return refuse("this `clean_up` cannot be in the A/B test, because only its external server would begin with keys; remove it".to_owned());
    }
    for plan in plans {
        let interleaved = plan.together_with(contest.phase);
        Mode::AbTest
            .check_phases(plan, interleaved)
            .map_err(RunError::NotAllowed)?;
        targets::permit(plan).map_err(failed)?;
        refuse_shared_files(plan, contest.variant)?;
        let plan = super::detect_cluster::resolve(plan, interrupt)?;
        free_memory::check(&plan, contest.traces, interrupt).map_err(failed)?;
    }
    Ok(measured.clone())
}

/// Keys have a prefix on an external server. A server beside it gets the same names, because longer ones need more memory.
fn with_names_of(plan: &Plan, other: &Plan) -> Plan {
    let (mut plan, mut others) = (plan.clone(), other.own_plans().iter());
    plan.change_all(|own| {
        if let Some(other) = others.next()
            && other.target.is_external()
            && !own.target.is_external()
        {
            own.keys.clone_from(&other.keys);
            own.phases.clone_from(&other.phases);
        }
    });
    plan
}

struct AbRun<'a> {
    contest: &'a AbTest<'a>,
    rules: Rules,
    observer: &'a mut Observer<'a>,
    /// Set by the user or by the time limit.
    interrupt: &'a StopFlag,
    /// The load of the measured phase.
    load: Load,
    /// The indices of the measured phase and those in parallel with it.
    together: Range<usize>,
    /// For each of them, its requests for each request of the measured phase.
    shares: Vec<f64>,
    runs: &'a WholeRuns,
    sides: [Side<'a>; 2],
    slice: Duration,
    /// Number of requests in the next time slice of a generated load.
    slice_requests: f64,
    launches: usize,
    servers: Option<(Server, Server)>,
    gauges: Gauges,
    pairs: Vec<Samples>,
    /// The hit ratio, memory and evictions of the caches in each replay of a trace.
    replays: Vec<Replayed>,
    /// The latest warnings about each side, by its name.
    evictions: BTreeMap<&'static str, String>,
    held_back: BTreeMap<&'static str, String>,
    /// The leases that keep other runs away from the keys of this test on external servers.
    _reservation: Reservation,
}

impl<'a> AbRun<'a> {
    fn new(
        contest: &'a AbTest<'a>,
        (load, runs): (Load, &'a WholeRuns),
        rules: &Rules,
        observer: &'a mut Observer<'a>,
        interrupt: &'a StopFlag,
    ) -> Result<Self, RunError> {
        let reservation = targets::reserve(&[contest.baseline, contest.candidate], interrupt);
        let reservation = reservation.map_err(|error| match interrupt.is_stopped() {
            true => RunError::Interrupted,
            false => failed(error),
        })?;
        let together = contest.baseline.together_with(contest.phase);
        let requests = |phase| runs.requests(contest.variant, phase).max(1.0);
        Ok(Self {
            contest,
            rules: rules.clone(),
            observer,
            interrupt,
            load,
            shares: together
                .clone()
                .map(|phase| requests(phase) / requests(contest.phase))
                .collect(),
            together,
            runs,
            sides: [
                Side::calibrated(contest.baseline, contest.traces, contest.variant, interrupt)?,
                Side::calibrated(
                    contest.candidate,
                    contest.traces,
                    contest.variant,
                    interrupt,
                )?,
            ],
            slice: contest.timing.slice,
            slice_requests: 0.0,
            gauges: Gauges::default(),
            launches: 0,
            servers: None,
            pairs: Vec::new(),
            replays: Vec::new(),
            evictions: BTreeMap::new(),
            held_back: BTreeMap::new(),
            _reservation: reservation,
        })
    }

    fn judgement(&self) -> Judgement {
        // A gate without whole runs does not pass, but the hits of the time slices can still fail it.
        if self.runs.both.is_none() {
            return judge(&self.pairs, &self.rules);
        }
        let hit_ratio = self
            .runs
            .hit_ratio(self.contest.variant, self.contest.phase);
        judge_with(
            &self.pairs,
            &self.rules,
            hit_ratio.filter(|_| !self.gauges.is_one_server),
        )
    }

    /// Measures pairs until there is a decision or the maximum number of pairs is reached.
    fn measure(&mut self) -> Result<(), RunError> {
        while let Some(wanted) = next_checkpoint(self.pairs.len()) {
            while self.pairs.len() < wanted && self.has_launches() {
                self.launch(wanted)?;
            }
            let judgement = self.judgement();
            (self.observer)(
                AbProgress::Looked(&Decision::from(&judgement)),
                Some(&judgement),
            );
            if !judgement.wants_more() || !self.has_launches() {
                break;
            }
        }
        Ok(())
    }

    fn tell(&mut self, progress: AbProgress<'_>) {
        (self.observer)(progress, None);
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
            RunError::Target(why) => RunError::Target(why + &sides.post_mortem()),
            other => other,
        })
    }

    /// Notes what protecting the keys of others has done to a launch that `took` so long. Returns an error if it has stopped the test.
    fn look_at_allowances(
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

    /// Measures a number of pairs on new servers. Stops early when the whole test has `wanted` pairs.
    fn measure_pairs(&mut self, sides: &mut AbServers<'_>, wanted: usize) -> Result<(), RunError> {
        let (mut turns, _) = self.connect(sides)?;
        self.warm_up(&mut turns)?;
        let last = wanted.min(self.pairs.len() + PAIRS_A_LAUNCH);
        while self.pairs.len() < last {
            let pair = self.pair(&mut turns, sides)?;
            self.pairs.push(pair);
            self.tell(AbProgress::Measured {
                pairs: self.pairs.len(),
                wanted,
            });
        }
        self.launches += 1;
        Ok(())
    }

    /// Returns the random number generator for the order in which the servers get their time slices.
    fn order(&self) -> Stream {
        let seed = derive(self.contest.baseline.seed, &[ORDER_DRAWS]);
        Stream::new(seed, self.launches as u64, 0, 0)
    }

    fn start(&mut self) -> Result<AbServers<'a>, RunError> {
        let mut sides = AbServers::start(self.sides, self.contest.variant, self.launches as u32)?;
        if self.servers.is_none() {
            if self.sides.iter().any(|side| side.plan.target.is_external()) {
                self.gauges = Gauges::of_external(&mut sides, self.interrupt);
                self.rules.set_memory_noise(MEMORY_NOISE_BYTES);
            }
            // Two calibrations of equal servers differ by their buffers.
            let is_calibrated = |plan: &Plan| {
                matches!(plan.capacity, Capacity::Keys(_)) && !plan.target.is_embedded()
            };
            if self.sides.iter().any(|side| is_calibrated(side.plan)) {
                self.rules.set_memory_noise(MEMORY_NOISE_BYTES);
            }
            let mut identities = sides.0.iter_mut().filter_map(|one| one.identity.take());
            self.servers = identities.next().zip(identities.next_back());
        }
        Ok(sides)
    }

    /// Runs the earlier phases, and connects the measured load and those beside it. Also returns each server's trace, if the measured
    /// load has one.
    fn connect(
        &self,
        sides: &mut AbServers<'_>,
    ) -> Result<(InterleavedLoad, Vec<TraceReplay>), RunError> {
        let (plan, first) = (self.contest.baseline, self.together.start);
        sides.prepare(plan, first, self.interrupt)?;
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
        let phases: Vec<Vec<Phase>> = sides.0.iter().map(of_server).collect();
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

    /// Runs the load without recording it. Determines the length of a time slice from the latencies, and whether the machine is busy.
    fn warm_up(&mut self, turns: &mut InterleavedLoad) -> Result<(), RunError> {
        let (began, before) = (Instant::now(), ThreadUsage::now());
        let warm = self.play_for(turns, self.contest.timing.warm_up)?;
        let delayed_s = (ThreadUsage::now() - before).delayed_s;
        if delayed_s > DELAYED_MAX * began.elapsed().as_secs_f64() {
            turns.share_the_machine();
        }
        turns.take_stalls();
        let medians = warm.iter().map(|turn| turn.latency.value_at_quantile(0.5));
        let least = medians.max().unwrap_or(0).saturating_mul(SLICE_IN_MEDIANS);
        self.slice = self.contest.timing.slice.max(Duration::from_nanos(least));
        Ok(())
    }

    /// Gives all servers the same requests for `length`, in time slices that take the slowest about the wanted time.
    fn play_for(
        &mut self,
        turns: &mut InterleavedLoad,
        length: Duration,
    ) -> Result<Vec<SliceResult>, RunError> {
        // With a full pipeline, this many requests take as many latencies as a slice needs.
        let in_flight = f64::from(self.load.clients.max(1)) * f64::from(self.load.pipeline.max(1));
        let least = SLICE_IN_MEDIANS as f64 * in_flight;
        let wanted_ns = self.contest.timing.slice.as_nanos() as f64;
        let began = Instant::now();
        loop {
            let requests = self.slice_requests.max(least);
            let took_ns = turns.play_requests(requests as u64, self.interrupt);
            let took_ns = took_ns.map_err(|fault| self.fault(&fault))?;
            self.slice_requests = resized(requests, wanted_ns, took_ns);
            if began.elapsed() >= length {
                return turns.take_results().map_err(|fault| self.fault(&fault));
            }
        }
    }

    fn pair(
        &mut self,
        turns: &mut InterleavedLoad,
        sides: &mut AbServers<'_>,
    ) -> Result<Samples, RunError> {
        let before = Gauges::cpu_times(sides);
        let length = self.contest.timing.pair / 2 * sides.present().count() as u32;
        let played = self.play_for(turns, length)?;
        let usage = self.gauges.read(sides, &before, &turns.take_stalls());
        self.samples(&played, &usage)
            .ok_or_else(|| self.fault(&LoadError::Panicked))
    }

    /// Both lists have the baseline first and the candidate last.
    fn samples(&self, turns: &[SliceResult], usage: &[Usage]) -> Option<Samples> {
        let sides = turns.iter().zip(usage);
        let mut sides = sides.map(|(turn, usage)| {
            // The requests of parallel phases have taken their share of the CPU time.
            let cpu_s = usage
                .cpu_s
                .map(|cpu_s| cpu_s / self.shares.iter().sum::<f64>());
            sample(turn, &Usage { cpu_s, ..*usage }, self.gauges.is_one_server)
        });
        let (baseline, candidate) = (sides.next()?, sides.next_back()?);
        Some(Samples::new(baseline, sides.next(), candidate))
    }

    /// Returns the result of the test. `stopped` is the reason if the test ended early.
    fn close(self, stopped: Option<RunError>, is_out_of_time: bool) -> Result<AbResult, RunError> {
        let plan = self.contest.baseline;
        let outcome = match stopped {
            None => Outcome::Complete,
            Some(error) if self.pairs.is_empty() => return Err(error),
            Some(_) if is_out_of_time => Outcome::Complete,
            Some(RunError::Interrupted) => Outcome::Interrupted,
            Some(error) => Outcome::Failed(error.to_string()),
        };
        let judgement = self.judgement();
        let (baseline, candidate) = self.servers.ok_or(RunError::Interrupted)?;
        let contested = Contested {
            outcome,
            baseline,
            candidate,
            machine: host::machine(),
            phase: plan
                .phases
                .get(self.contest.phase)
                .map_or_else(String::new, |phase| phase.name.clone()),
            variant: plan
                .variants
                .get(self.contest.variant)
                .map_or_else(String::new, |variant| variant.label.clone()),
            slice_s: self.slice.as_secs_f64(),
            decision: Decision::from(&judgement),
            pairs: self.pairs.iter().map(Pair::from).collect(),
            replays: self.replays,
        };
        let mut result = AbResult::from(&contested).with_warnings(
            self.evictions.into_values().collect(),
            self.held_back.into_values().collect(),
        );
        result.rules = self.rules;
        result.judgement = judgement;
        result.samples = self.pairs;
        result.is_out_of_time = is_out_of_time;
        result.is_one_server = self.gauges.is_one_server;
        Ok(result)
    }

    fn fault(&self, fault: &LoadError) -> RunError {
        if self.interrupt.is_stopped() {
            RunError::Interrupted
        } else {
            RunError::Target(fault.to_string())
        }
    }
}

fn failed(error: TargetError) -> RunError {
    match error {
        TargetError::NotAllowed(why) => RunError::NotAllowed(why),
        other => RunError::Target(other.to_string()),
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

/// All instances of a server would append to the same files, and each launch would begin with the keys of those before.
fn refuse_shared_files(plan: &Plan, variant: usize) -> Result<(), RunError> {
    let directives = directives(plan, plan.variants.get(variant));
    let value = |name: &str| directives.iter().rfind(|one| one.name == name);
    let appends = value("appendonly").is_some_and(|one| one.value == "yes");
    // A spawned server has a working directory of its own.
    let is_shared = |dir: &Directive| plan.target.is_embedded() || dir.value.starts_with('/');
    match appends && !plan.target.is_external() && value("dir").is_some_and(is_shared) {
        true => Err(RunError::NotAllowed(
            "the servers of an A/B test would share the append-only file in `dir`; remove `dir`, and each gets a temporary folder"
                .to_owned(),
        )),
        false => Ok(()),
    }
}

/// Returns the number of requests that take `wanted_ns`, given that `requests` took `took_ns`.
fn resized(requests: f64, wanted_ns: f64, took_ns: u64) -> f64 {
    requests * (wanted_ns / took_ns.max(1) as f64).clamp(1.0 / CHANGE_MAX, CHANGE_MAX)
}

/// If baseline and candidate are one server, each finds the keys that the other has written, so hits say nothing.
fn sample(turn: &SliceResult, usage: &Usage, is_one_server: bool) -> Sample {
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
        usage.cpu_s,
        usage.stall_ns as f64 * 1e-9,
        Latencies::of(&turn.latency),
    )
}
