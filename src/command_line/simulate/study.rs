//! Simulates the same policies and sizes on each of several traces.

use cachebench_model::plan::Experiment;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use crate::command_line::source::trace_args::TraceArgs;
use crate::command_line::terminal::long_step::LongStep;
use crate::command_line::{Exit, end_process, signals, terminal};
use cachebench_model::recording::records::{Reads, Recording};
use cachebench_model::server_memory::ServerMemory;
use cachebench_report::study::{FailedTrace, Study, StudyRow};
use cachebench_simulator::choices::{self, Size};
use cachebench_simulator::read_trace::{Outcome, ReadTrace};
use cachebench_simulator::{Policy, simulate, variants};
use cachebench_support::input::BadInput;
use cachebench_traces::{Traces, check_traces};

/// One of each family: by age, by recency, by frequency, with early eviction of new keys, and by reuse distance.
const USUAL_POLICIES: [&str; 6] = ["fifo", "lru", "lfu-exact", "sieve", "s3-fifo", "lirs"];
const USUAL_SIZES: [Size; 2] = [Size::OfKeys(0.01), Size::OfKeys(0.1)];

/// How long an interrupt can wait until it is noticed.
const TICK: Duration = Duration::from_millis(100);

/// The caches that each trace gets.
pub(crate) struct Caches {
    policies: Vec<Policy>,
    sizes: Vec<Size>,
    /// The share of the keys that are simulated.
    sample: f64,
}

#[derive(Default)]
pub(crate) struct Simulated {
    pub(crate) rows: Vec<StudyRow>,
    pub(crate) warnings: Vec<String>,
}

/// Returns the plan for a trace, and the server whose memory counts.
type Prepare<'a> =
    &'a (dyn Fn(&TraceArgs, &Path) -> anyhow::Result<(Experiment, Option<ServerMemory>)> + Sync);

/// The caller fills in the capacity of the cache.
fn row_of(file: &Path, policy: Policy, size: Size, outcome: Outcome) -> StudyRow {
    let miss_ratio = |reads: Reads| reads.misses as f64 / (reads.hits + reads.misses) as f64;
    StudyRow {
        trace: file.display().to_string(),
        policy: policy.text(),
        size: size.text(),
        capacity_keys: None,
        capacity_bytes: None,
        reads: outcome.reads.hits + outcome.reads.misses,
        misses: outcome.reads.misses,
        miss_ratio: miss_ratio(outcome.reads),
        refused_writes: 0,
        byte_miss_ratio: (outcome.value_bytes != Reads::default())
            .then(|| miss_ratio(outcome.value_bytes)),
    }
}

/// What the answer for a single trace would say about its hit ratios.
fn doubts(recording: &Recording) -> Vec<String> {
    let variants = &recording.variants;
    let mut doubts = Vec::new();
    if variants
        .iter()
        .any(|variant| variant.hit_ranges(|_| true).is_some())
    {
        doubts.push("its misses are estimates, because it does not show which keys were cached; simulate it alone for their range".to_owned());
    }
    let mut phases = recording.phases();
    if phases.all(|phase| phase.hits == 0 && phase.misses > 0) {
        doubts.push(
            "every read has missed, so all policies tie; check --on-miss and --capacity".to_owned(),
        );
    }
    doubts
}

impl Caches {
    /// An empty list stands for the usual ones.
    pub(crate) fn new(
        mut policies: Vec<Policy>,
        mut sizes: Vec<Size>,
        sample: f64,
    ) -> Result<Self, BadInput> {
        if policies.is_empty() {
            policies = choices::policies(&USUAL_POLICIES)?;
        } else if !policies.contains(&Policy::FIFO) {
            policies.insert(0, Policy::FIFO);
        }
        if sizes.is_empty() {
            sizes = USUAL_SIZES.into();
        }
        Ok(Self {
            policies,
            sizes,
            sample,
        })
    }

    /// The faster way to the same rows; `None` unless the trace has only reads, and all sizes are shares of its keys.
    fn simulate_reads(
        &self,
        file: &Path,
        experiment: &Experiment,
        traces: &Traces,
    ) -> Result<Option<Simulated>, BadInput> {
        let share = |size: &Size| match size {
            Size::OfKeys(share) if self.sample >= 1.0 => Some(*share),
            _ => None,
        };
        let Some(shares) = self.sizes.iter().map(share).collect::<Option<Vec<_>>>() else {
            return Ok(None);
        };
        let Some(trace) = ReadTrace::open(experiment.first(), traces, &self.policies)? else {
            return Ok(None);
        };
        let warnings = check_traces::look(experiment, traces)
            .map_err(BadInput)?
            .remarks;
        let rooms: Vec<_> = shares
            .into_iter()
            .map(|share| choices::part(trace.keys, share))
            .collect();
        let mut outcomes = trace.simulate(&rooms)?.into_iter();
        let mut rows = Vec::new();
        for (size, room) in self.sizes.iter().zip(rooms) {
            rows.extend(
                self.policies
                    .iter()
                    .zip(&mut outcomes)
                    .map(|(policy, outcome)| StudyRow {
                        capacity_keys: Some(room),
                        ..row_of(file, *policy, *size, outcome)
                    }),
            );
        }
        Ok(Some(Simulated { rows, warnings }))
    }

    pub(crate) fn simulate(
        &self,
        file: &Path,
        mut experiment: Experiment,
        traces: &Traces,
        server: Option<ServerMemory>,
    ) -> Result<Simulated, BadInput> {
        if let Some(simulated) = self.simulate_reads(file, &experiment, traces)? {
            return Ok(simulated);
        }
        let capacities = choices::capacities(&self.sizes, experiment.first(), traces, self.sample)?;
        let rooms = capacities
            .into_iter()
            .map(|capacity| variants::size(capacity, server))
            .collect::<Vec<_>>();
        let settings = variants::choose(
            &mut experiment,
            traces,
            server,
            &self.policies,
            &rooms,
            self.sample,
        )?;
        let recording = simulate(&experiment, traces, &settings, self.sample, Vec::new())?;
        let warnings = [doubts(&recording), recording.warning_sentences()].concat();
        // On a small trace, several shares can be the same cache.
        let row = |size: Size, room, policy: Policy| {
            let index = settings
                .iter()
                .position(|setting| setting.policy == policy && setting.size == room)?;
            let variant = recording
                .variants
                .iter()
                .find(|variant| variant.label == experiment.variants[index].label)?;
            let repetition = variant.repetitions.first()?;
            let phase = repetition.phases.first()?;
            let outcome = Outcome {
                reads: Reads {
                    hits: phase.hits,
                    misses: phase.misses,
                },
                value_bytes: phase.value_bytes.unwrap_or_default(),
            };
            (phase.hits + phase.misses > 0).then(|| StudyRow {
                refused_writes: cachebench_verdicts::difference::chance::refused_writes(variant)
                    as u64,
                capacity_keys: repetition.capacity_keys,
                capacity_bytes: Some(repetition.maxmemory_bytes).filter(|bytes| *bytes > 0),
                ..row_of(file, policy, size, outcome)
            })
        };
        let mut rows = Vec::new();
        for (size, room) in self.sizes.iter().zip(rooms) {
            for policy in &self.policies {
                // A warning says why a cache has no result.
                rows.push(
                    row(*size, room, *policy)
                        .ok_or_else(|| BadInput(warnings.last().cloned().unwrap_or_default()))?,
                );
            }
        }
        Ok(Simulated { rows, warnings })
    }

    fn failed_script(&self) -> Option<&'static str> {
        self.policies.iter().find_map(|policy| policy.failure())
    }

    /// Each cache of a trace can use a core, so only as many traces are in memory as it takes to use all. One more covers the times in
    /// which a trace is only read.
    fn traces_at_once(&self) -> usize {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        (cores.div_ceil(self.policies.len() * self.sizes.len()) + 1).min(cores)
    }

    /// Lets `publish` write and print the study. After Ctrl-C, it has the traces that were finished.
    pub(crate) fn study(
        &self,
        files: &[PathBuf],
        reading: &TraceArgs,
        prepare: Prepare<'_>,
        publish: &dyn Fn(Study) -> anyhow::Result<Exit>,
    ) -> anyhow::Result<Exit> {
        let of_file = |file: &Path| -> anyhow::Result<Simulated> {
            let reading = reading.alone(file);
            let (plan, server) = prepare(&reading, file)?;
            Ok(self.simulate(file, plan, reading.traces(), server)?)
        };
        let step = LongStep::begin(&format!("simulating {} traces", files.len()), false);
        let outcomes = files.iter().map(|_| OnceLock::new()).collect::<Vec<_>>();
        let next = AtomicUsize::new(0);
        let interrupt = signals::on_signals();
        let (ended, ends) = mpsc::channel();
        let work = |ended: mpsc::Sender<()>| {
            while self.failed_script().is_none()
                && let Some((file, outcome)) =
                    files.iter().zip(&outcomes).nth(next.fetch_add(1, Relaxed))
            {
                outcome.get_or_init(|| of_file(file));
                ended.send(()).unwrap_or_default();
            }
        };
        thread::scope(|scope| {
            for ended in std::iter::repeat_n(ended, self.traces_at_once()) {
                scope.spawn(|| work(ended));
            }
            while !interrupt.is_stopped()
                && ends.recv_timeout(TICK) != Err(RecvTimeoutError::Disconnected)
            {
                let done = outcomes.iter().filter_map(OnceLock::get).count();
                step.reached(done as f64 / files.len() as f64);
            }
            drop(step);
            let is_interrupted = interrupt.is_stopped();
            let published = self
                .collect(files, &outcomes)
                .map_err(Into::into)
                .and_then(publish);
            if is_interrupted {
                // One trace can take hours, and the end of this scope would wait for it.
                published.inspect_err(terminal::error).ok();
                end_process(Ok(Exit::Interrupted));
            }
            published
        })
    }

    fn collect(
        &self,
        files: &[PathBuf],
        outcomes: &[OnceLock<anyhow::Result<Simulated>>],
    ) -> Result<Study, BadInput> {
        if let Some(why) = self.failed_script() {
            return Err(BadInput(why.to_owned()));
        }
        let mut all = Simulated::default();
        let mut failed = Vec::new();
        for (file, outcome) in files.iter().zip(outcomes) {
            let trace = file.display().to_string();
            let without_name = |text: &str| {
                text.strip_prefix(&format!("{trace}: "))
                    .unwrap_or(text)
                    .to_owned()
            };
            match outcome.get() {
                Some(Ok(simulated)) => {
                    all.rows.extend_from_slice(&simulated.rows);
                    all.warnings.extend(
                        simulated
                            .warnings
                            .iter()
                            .map(|warning| format!("{trace}: {}", without_name(warning))),
                    );
                }
                Some(Err(error)) => failed.push(FailedTrace {
                    error: without_name(&terminal::with_causes(error)),
                    trace,
                }),
                None => failed.push(FailedTrace {
                    error: "the study was interrupted before this trace was finished".to_owned(),
                    trace,
                }),
            }
        }
        match failed.first() {
            Some(first) if all.rows.is_empty() => Err(BadInput(format!(
                "no trace could be simulated. The first is {}: {}",
                first.trace, first.error
            ))),
            _ => Ok(Study::new(all.rows, failed, all.warnings, self.sample)),
        }
    }
}
