//! Runs a plan in simulated caches, without a server and in virtual time, and returns a recording like that of a run.
//!
//! All caches process the same requests in one pass: one thread reads or generates the next requests, and the others run the
//! caches. A cache stores no values, so that millions of requests take less than a second. Latencies are unknown.
//!
//! For a log of commands, and for workloads whose commands depend on values, each cache executes the commands in a store of its own:
//! see `reading.rs` and `steps.rs`.

mod accesses;
mod by_key;
mod cache;
mod caches;
pub mod choices;
mod command_shape;
mod command_uses;
mod contents;
mod counts;
mod driver;
mod error;
mod executing_caches;
mod executor;
mod expiry;
mod generated_steps;
pub mod key_effects;
mod key_forms;
mod key_sampling;
mod key_table;
mod late_writes;
mod lazy_freeing;
mod lifetimes;
pub mod loads;
mod lru_curve;
pub mod masters;
mod memcached;
pub mod miniature;
mod optimal;
mod passes;
mod plan_requests;
mod plan_steps;
pub mod profile;
mod read_ahead;
pub mod read_trace;
mod reading;
mod recorded_steps;
mod refills;
mod request;
mod request_caches;
pub mod scaled_model;
pub mod scaled_plan;
mod script;
pub mod search;
mod segmented_lru;
mod server_policy;
mod setting;
pub mod smallest;
pub mod steady_caches;
pub mod steady_curve;
mod steps;
mod tables;
mod timelines;
mod timing;
mod to_recording;
mod topology;
mod trace_keys;
mod turns;
mod unmodelled;
mod value_sizes;
pub mod variants;
mod warm_up;
pub mod watchdog;

pub use accesses::for_each_use;
pub use command_uses::{LogFindings, for_each_command_use};
pub use driver::OnProgress;
pub use error::SimulateError;
pub use request::Classify;
pub use setting::{CacheSetting, CacheSize, Policy, least_key_bytes};
pub use timing::closed_loop_rate;
pub use unmodelled::buffered_replies;

use cachebench_model::limits;
use cachebench_model::plan::following::SurvivalSource;
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Experiment, Plan, SurvivalCsv};
use cachebench_model::recording::counts::Portion;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning::Kind;
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::Traces;
use cachebench_traces::check_traces;
use cachebench_traces::key_pattern::followed::followed_patterns;
use cachebench_traces::trace::replayed::Coverage;
use cachebench_verdicts::stop_if;
use counts::Counts;
use driver::Turn;
use error::KEYS_MAX;
use key_forms::KeyForms;
use key_sampling::KeySampling;
use passes::{Passes, Results};
use scaled_plan::HotSlots;
use value_sizes::ValueSizes;

/// Number of connections that a run keeps open besides those of the workload's clients.
const OWN_CLIENTS: u64 = 2;

/// What is known after the caches have processed all phases.
struct Processed {
    turns: Vec<Turn>,
    end_ms: u64,
    /// The number of different keys in the sample.
    keys: u64,
    sizes: ValueSizes,
    /// What was done with the records of logs, by the index of their phase.
    coverage: Vec<(usize, Coverage)>,
    warnings: Vec<String>,
}

/// Runs the variants of one load, each in a simulated cache. `settings` are the caches in the order of the variants. `share` is
/// the share of the keys that are simulated, from above 0 to 1: generated traffic is scaled down to it, and a trace is sampled. `command` is recorded as the command line.
///
/// # Errors
///
/// When a trace of the plan is missing or invalid.
pub fn simulate(
    experiment: &Experiment,
    traces: &Traces,
    settings: &[CacheSetting],
    share: f64,
    command: Vec<String>,
) -> Result<Recording, SimulateError> {
    with_progress(experiment, traces, settings, share, command, &|_| ())
}

/// Like [`simulate`]. `progress` is called only if the number of requests is known in advance.
pub fn with_progress(
    experiment: &Experiment,
    traces: &Traces,
    settings: &[CacheSetting],
    share: f64,
    command: Vec<String>,
    progress: OnProgress<'_>,
) -> Result<Recording, SimulateError> {
    let mut recording = if share >= 1.0 || !scaled_plan::applies(experiment.first()) {
        run([experiment, experiment], traces, settings, share, progress)?
    } else {
        let mut full = experiment.clone();
        full.plans_mut().for_each(prepare_for_scaling);
        let mut scaled = full.clone();
        for plan in scaled.plans_mut() {
            *plan = scaled_plan::down(plan, share, bytes_of(settings).0);
        }
        run([&full, &scaled], traces, settings, share, progress)?
    };
    recording.command = command;
    let failure = (recording.repetitions())
        .flat_map(|repetition| &repetition.events)
        .find_map(|event| {
            Some(format!(
                "the event `{}` failed: {}",
                event.what,
                event.failure.as_ref()?
            ))
        });
    if let Some(text) = failure {
        recording.outcome = Outcome::Failed(text);
    }
    Ok(recording)
}

/// Sends the requests of `experiment`, which is the `full` one or a scaled-down copy. Of the full one, only a `share` is sampled.
fn run(
    [full, experiment]: [&Experiment; 2],
    traces: &Traces,
    settings: &[CacheSetting],
    share: f64,
    progress: OnProgress<'_>,
) -> Result<Recording, SimulateError> {
    let plan = experiment.first();
    let scale = scaled_plan::key_share(plan);
    experiment
        .plans()
        .try_for_each(|plan| check(plan, settings))?;
    let look = check_traces::look(experiment, traces).map_err(SimulateError::Trace)?;
    let sampling = KeySampling::new(share / scale);
    let miniature = |(index, setting): (usize, &CacheSetting)| {
        KeySampling::new(share).miniature(room_for_keys(experiment.plan(index), *setting))
    };
    let miniatures: Vec<_> = settings.iter().enumerate().map(miniature).collect();
    // The keys of traces belong to no key space, and a sample does not tell the hits of one.
    let has_spaces = sampling.is_exact() && plan.loads().any(|load| load.recorded.is_none());
    let spaces = has_spaces.then_some(&plan.keys.spaces[..]);
    let rates = full.plans().map(|plan| closed_loop_rate(plan) * scale);
    let rates: Vec<_> = rates.collect();
    let mut passes = Passes {
        hot_slots: &HotSlots::of_phases(full.first(), experiment, traces),
        experiment,
        traces,
        settings: &miniatures,
        rates: &rates,
        spaces: spaces.unwrap_or_default(),
        patterns: &followed_patterns(plan, traces),
        sampling,
        repetition: 0,
    };
    let simulated = to_recording::Simulation {
        full,
        experiment,
        traces,
        settings,
        share: sampling.share,
    };
    let repeat = plan.repeat.max(1);
    let mut rounds = Vec::new();
    let mut crossed = None;
    let results = loop {
        let mut results =
            passes.run(&|share| progress((rounds.len() as f64 + share) / f64::from(repeat)))?;
        if results.processed.sizes.are_missing() {
            return Err(SimulateError::NoSizes);
        }
        rounds.push(simulated.repetitions(&results.phases, &mut results.caches));
        crossed = crossed.or_else(|| caches::crossed_limit(&results.caches));
        passes.repetition += 1;
        if passes.repetition == u64::from(repeat) {
            break results;
        }
    };
    let mut recording = simulated.recording(rounds, &results.phases, &look);
    add_warnings(&mut recording, &passes, settings, results);
    if let Some((variant, phase, words)) = crossed {
        let label = &experiment.variants[variant].label;
        stop_if::fail_simulation(
            &mut recording,
            label,
            &with_parallel_phases(plan, phase),
            &words,
        );
    }
    without_small_samples(recording, settings, KeySampling::new(share))
}

/// The names of the phase with the index `first` and of those that run beside it.
fn with_parallel_phases(plan: &Plan, first: usize) -> String {
    let beside = plan.phases[first + 1..]
        .iter()
        .take_while(|phase| phase.beside);
    let phases = std::iter::once(&plan.phases[first]).chain(beside);
    let names: Vec<_> = phases.map(|phase| phase.name.as_str()).collect();
    names.join(" + ")
}

/// Names what the last repetition of `passes` has left out.
fn add_warnings(
    recording: &mut Recording,
    passes: &Passes<'_>,
    settings: &[CacheSetting],
    results: Results,
) {
    let Results {
        caches,
        phases,
        processed,
    } = results;
    let Passes {
        experiment,
        sampling,
        ..
    } = *passes;
    recording
        .warnings
        .extend(unmodelled::missed_events(&caches));
    recording.warn(processed.sizes.warning());
    recording.warn(processed.warnings);
    recording.warn(unmodelled::warnings(experiment, settings, &phases, &caches));
    let clocks = unmodelled::coarse_lru_clocks(experiment, settings, &caches);
    recording.warnings.extend(clocks);
    for (phase, coverage) in &processed.coverage {
        recording
            .warnings
            .extend(Kind::CommandsLeftOut.of(coverage.sentence()));
        let repetitions = recording.repetitions_mut();
        let records = repetitions.filter_map(|one| one.phases.get_mut(*phase));
        records.for_each(|record| record.left_out = coverage.counts().map(Portion::of));
    }
    let keys = processed.keys;
    let variants = experiment.variants.iter().zip(settings);
    let doubts = variants.filter_map(|(variant, one)| sampling.doubt(&variant.label, *one, keys));
    recording.warn(doubts);
}

/// A scaled-down simulation follows its keys however many the workload has, but it has no row for each of them.
fn prepare_for_scaling(plan: &mut Plan) {
    if plan.unchecked_survival().is_some() {
        (plan.survival.probe, plan.following.source) = (true, SurvivalSource::Workload);
    }
    plan.survival_csv = SurvivalCsv::None;
}

/// Returns for each of the `phases` the counts of all `caches` at its end, as if parallel phases had followed each other. They are
/// estimates for all keys.
fn by_phase(turns: &[Turn], phases: usize, caches: usize) -> Vec<Vec<Counts>> {
    let Some(first) = turns.first() else {
        return vec![vec![Counts::default(); caches]; phases];
    };
    let start = Turn {
        phase: 0,
        counts: vec![Counts::default(); caches],
        sampling: first.sampling.without_requests(),
    };
    let (mut sums, mut sampling) = (start.counts.clone(), start.sampling);
    let sum_up = |phase: usize| {
        let befores = std::iter::once(&start).chain(turns);
        for (before, turn) in befores.zip(turns).filter(|(_, turn)| turn.phase == phase) {
            sampling.reads += turn.sampling.reads - before.sampling.reads;
            sampling.writes += turn.sampling.writes - before.sampling.writes;
            for (sum, (before, after)) in
                sums.iter_mut().zip(before.counts.iter().zip(&turn.counts))
            {
                sum.hits += after.hits - before.hits;
                sum.misses += after.misses - before.misses;
                sum.read_bytes += after.read_bytes - before.read_bytes;
                sum.missed_bytes += after.missed_bytes - before.missed_bytes;
                sum.replied_bytes += after.replied_bytes - before.replied_bytes;
                sum.missing_fields += after.missing_fields - before.missing_fields;
                sum.writes += after.writes - before.writes;
                sum.rejected += after.rejected - before.rejected;
                sum.failed += after.failed - before.failed;
                sum.failed_reads += after.failed_reads - before.failed_reads;
                sum.refills = after.refills;
                sum.open = after.open;
            }
        }
        let last = turns.iter().rfind(|turn| turn.phase <= phase);
        let states = sums.iter().zip(&last.unwrap_or(&start).counts);
        let counts = states.map(|(sum, state)| Counts {
            evicted: state.evicted,
            expired: state.expired,
            keys: state.keys,
            used_bytes: state.used_bytes,
            table_bytes: state.table_bytes,
            peak_bytes: state.peak_bytes,
            ..*sum
        });
        counts.map(|counts| sampling.estimate(counts)).collect()
    };
    (0..phases).map(sum_up).collect()
}

/// Returns an error if `plan` cannot be simulated in caches with these settings.
fn check(plan: &Plan, settings: &[CacheSetting]) -> Result<(), SimulateError> {
    let is_in_bytes = |one: &CacheSetting| matches!(one.size, CacheSize::Bytes { .. });
    if settings
        .iter()
        .any(|one| one.policy == Policy::Belady && is_in_bytes(one))
    {
        return Err(SimulateError::BeladyInBytes);
    }
    if settings
        .iter()
        .any(|setting| setting.policy == Policy::Belady)
    {
        let unfollowed = [
            ("events", !plan.events.is_empty()),
            ("stop_if", !plan.stop_if.is_empty()),
        ];
        if let Some((name, _)) = unfollowed.into_iter().find(|(_, is_used)| *is_used) {
            return Err(SimulateError::Directive(format!(
                "the policy belady cannot follow `{name}`; leave it out, or remove the setting with --set {name}="
            )));
        }
    }
    topology::check(plan)?;
    if plan.loads().next().is_some() && plan.loads().all(|load| load.fan_out.is_some()) {
        let text = "the workload only publishes messages, which use no keys, so there is nothing to simulate; use `cachebench run`";
        return Err(SimulateError::Directive(text.to_owned()));
    }
    if plan.application.is_some() {
        return Err(SimulateError::Application);
    }
    Mode::Simulate
        .check(plan)
        .map_err(SimulateError::Directive)?;
    let keys = KeyForms::of(plan).keys;
    if keys > KEYS_MAX {
        return Err(SimulateError::TooManyKeys(keys));
    } else if plan.survival.probe && plan.keys.count > limits::PROBED_KEYS {
        let (count, most) = (plan.keys.count, limits::PROBED_KEYS);
        return Err(SimulateError::Directive(format!(
            "the survival of {count} keys cannot be checked one by one; the maximum is {most}: add `--sample 1%`, or lower the `count` of `keys`"
        )));
    }
    Ok(())
}

/// Returns `setting` with the memory that the servers of `plan` have for keys: their `maxmemory` minus the memory that they use without any key.
fn room_for_keys(plan: &Plan, setting: CacheSetting) -> CacheSetting {
    let size = match setting.size {
        CacheSize::Bytes {
            bytes,
            server: Some(server),
        } => CacheSize::Bytes {
            bytes: bytes.saturating_sub(empty_bytes(plan, server)),
            server: Some(server),
        },
        other => other,
    };
    CacheSetting { size, ..setting }
}

/// The memory that the masters of `plan` use without any key.
fn empty_bytes(plan: &Plan, server: ServerMemory) -> u64 {
    let masters = plan.masters();
    masters * server.empty_bytes_in_run(plan.max_clients() + OWN_CLIENTS)
        + topology_bytes(plan, server)
}

/// Like [`empty_bytes`], after the last phase. A server keeps statistics of each command that it has seen.
pub fn final_empty_bytes(plan: &Plan, server: ServerMemory) -> u64 {
    let statistics = caches::bytes_for_commands(plan, Some(server)).last();
    empty_bytes(plan, server) + plan.masters() * statistics.unwrap_or(0)
}

/// The memory that the masters of `plan` need because they are a cluster or have replicas. Writes fill the replication backlog, and
/// it counts against `maxmemory`.
fn topology_bytes(plan: &Plan, server: ServerMemory) -> u64 {
    let masters = plan.masters();
    let target = plan.cache_target();
    let has_replicas = target
        .cluster_size()
        .is_some_and(|(_, replicas)| replicas > 0);
    // The embedded server counts the backlog only if it counts like a real one.
    let has_replicas = has_replicas && server != ServerMemory::Embedded;
    let written = plan.directive("repl-backlog-size");
    let usual_mib = if server.name().starts_with("valkey") && target.is_spawned() {
        10
    } else {
        1
    };
    let backlog = written
        .and_then(|text| cachebench_workload::bytes(text).ok())
        .unwrap_or(usual_mib << 20);
    u64::from(plan.has_hash_slots()) * server.cluster_bytes(masters)
        + u64::from(has_replicas) * masters * backlog
}

/// Removes the variants whose caches hold too few sampled keys, with a warning for each.
fn without_small_samples(
    mut recording: Recording,
    settings: &[CacheSetting],
    sampling: KeySampling,
) -> Result<Recording, SimulateError> {
    let all = recording.variants.iter().zip(settings);
    let refusals = all.map(|(variant, setting)| sampling.refusal(variant, *setting));
    let refusals: Vec<_> = refusals.collect();
    let mut is_kept = refusals.iter().map(Option::is_none);
    recording
        .variants
        .retain(|_| is_kept.next().unwrap_or(true));
    let mut is_kept = refusals.iter().map(Option::is_none);
    recording
        .experiment
        .variants
        .retain(|_| is_kept.next().unwrap_or(true));
    recording.warn(refusals.into_iter().flatten());
    if recording.variants.is_empty() {
        return Err(SimulateError::SampleTooSmall);
    }
    Ok(recording)
}

/// Returns the server whose memory per key the caches use, and whether the size of any cache is in bytes.
fn bytes_of(settings: &[CacheSetting]) -> (Option<ServerMemory>, bool) {
    let in_bytes = settings.iter().find_map(|setting| match setting.size {
        CacheSize::Bytes { server, .. } => Some(server),
        CacheSize::Keys(_) | CacheSize::Unlimited => None,
    });
    (in_bytes.flatten(), in_bytes.is_some())
}
