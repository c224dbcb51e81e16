//! Adds to each phase of a finished repetition how its requests were distributed over keys, and its optimal hit ratio.

use crate::Run;
use cachebench_loadgen::key_statistics::{RequestAnalysis, UNKNOWN_KEYS, has_other_keys};
use cachebench_loadgen::optimum::{self, NoOptimum};
use cachebench_model::plan::{Capacity, KeySpace, Load, Operation, Plan};
use cachebench_model::recording::records::{Census, Drawn, PhaseRecord, Repetition, Sample};
use cachebench_traffic::optimum::Budget;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::{Births, KeyNames, slot};

use super::RepetitionState;
use cachebench_traces::Traces;

const BOUND_CLIENTS: &str = "the keys were not counted, because clients that are bound to masters do not send all that are drawn; use `cluster_pipeline: split`";

/// With the workload's seed, these values reproduce the requests that a repetition has sent.
struct Sent<'a> {
    /// The number of the repetition.
    number: u64,
    workers: u64,
    /// How many requests each worker thread has sent, by phase.
    taken: &'a [Vec<u64>],
    had_keys: bool,
}

impl Run<'_> {
    pub(super) fn analyse_requests(&self, state: &mut RepetitionState) {
        if !self.plan.key_statistics {
            return;
        }
        let sent = Sent {
            number: state.number.into(),
            workers: state.workers,
            taken: &state.taken,
            had_keys: state.had_keys,
        };
        let is_stopped = || self.interrupt.is_stopped();
        if analyse(
            self.plan,
            self.traces,
            &mut state.repetition,
            &sent,
            &is_stopped,
        ) {
            for (phase, taken) in state.repetition.phases.iter_mut().zip(&state.taken) {
                phase.requests_by_worker.clone_from(taken);
            }
        }
    }
}

/// Finds the optimal hit ratios that `plan` asks for, where the run of a stored `repetition` has found only their bounds. That needs no
/// server. The traces of the plan must be unchanged.
///
/// # Errors
///
/// The reason why the bounds remain.
pub fn complete_optimums(
    plan: &Plan,
    traces: &Traces,
    number: u64,
    repetition: &mut Repetition,
) -> Result<(), String> {
    let phases = &repetition.phases;
    let taken = Vec::from_iter(phases.iter().map(|phase| phase.requests_by_worker.clone()));
    if taken.iter().all(Vec::is_empty) {
        return Ok(());
    }
    let sent = Sent {
        number,
        workers: taken.iter().map(Vec::len).max().unwrap_or(0) as u64,
        taken: &taken,
        // A run on a server with existing keys stores no bound, so it never gets here.
        had_keys: false,
    };
    let mut again = repetition.clone();
    analyse(plan, traces, &mut again, &sent, &|| false);
    // Another version may draw other keys. The last digits of the exponent depend on how it is found.
    let census = |phase: &PhaseRecord| {
        Some(Census {
            exponent: None,
            ..phase.drawn.as_ref()?.census?
        })
    };
    if again
        .phases
        .iter()
        .map(census)
        .ne(phases.iter().map(census))
    {
        return Err("this release generates other requests than the run has sent".to_owned());
    }
    *repetition = again;
    Ok(())
}

/// Returns whether an optimum is left out only because nothing asks for it.
fn analyse(
    plan: &Plan,
    traces: &Traces,
    repetition: &mut Repetition,
    sent: &Sent<'_>,
    is_stopped: &dyn Fn() -> bool,
) -> bool {
    let mut analysis = RequestAnalysis::new(room(plan, repetition), plan.keys.count);
    if sent.had_keys {
        analysis
            .optimum
            .lose_track("the server had keys before the run");
    }
    let mut is_left_out = false;
    let births = Births::default();
    for (index, phase) in plan.phases.iter().enumerate() {
        let load = phase
            .load()
            .filter(|load| load.fan_out.is_none() && !is_stopped());
        let Some(load) = load else { continue };
        if has_unknown_keys(plan, &phase.name, load) {
            if !load.operations.iter().all(Operation::only_reads) {
                analysis.optimum.lose_track(UNKNOWN_KEYS);
            }
            note_bound_clients(load, repetition.phases.get_mut(index));
            continue;
        }
        let (Some(taken), Some(record)) = (sent.taken.get(index), repetition.phases.get(index))
        else {
            continue;
        };
        let is_parallel =
            phase.beside || plan.phases.get(index + 1).is_some_and(|next| next.beside);
        analysis
            .optimum
            .begin_phase(load, record, taken.iter().sum(), is_parallel);
        let traffic = PhaseTraffic::of(plan, load, index, sent.number, sent.workers).after(&births);
        let mut drawn = analysis.phase(traces, &traffic, taken);
        // An application has several caches, of which each gets a part of the requests.
        if drawn.left_out.is_none()
            && record.hits + record.misses > 0
            && record.application.is_none()
        {
            let (samples, budget) = (&repetition.samples, optimum::budget(plan, index));
            let ideal = only_evicts(repetition, record)
                .map_err(NoOptimum::from)
                .and_then(|()| {
                    analysis
                        .optimum
                        .end_phase(load, record, analysis.keys, samples, budget)
                });
            is_left_out |=
                budget == Budget::Detail && matches!(ideal, Err(NoOptimum::Bounded { .. }));
            drawn.left_out = ideal.as_ref().err().map(|why| why.sentence(&phase.name));
            drawn.ideal = ideal.ok();
        }
        if let Some(key) = analysis.hottest {
            add_hottest_key(repetition, &plan.keys, index, key);
        }
        repetition.phases[index].drawn = Some(drawn);
    }
    is_left_out
}

/// A search counts the requests of one trial, the keys of a sequence depend on more than its first command, and bound clients do not
/// send all keys that were drawn.
fn has_unknown_keys(plan: &Plan, phase: &str, load: &Load) -> bool {
    plan.search(phase).is_some()
        || load.has_sequences()
        || load.has_bound_clients()
        || has_other_keys(load)
}

fn note_bound_clients(load: &Load, record: Option<&mut PhaseRecord>) {
    if let Some(record) = record
        && load.has_bound_clients()
    {
        record.drawn = Some(Drawn {
            requests: record.operations,
            census: None,
            ideal: None,
            left_out: Some(BOUND_CLIENTS.to_owned()),
        });
    }
}

/// Returns why keys may have left the server, by the end of a phase, in a way that no eviction policy decides.
fn only_evicts(repetition: &Repetition, phase: &PhaseRecord) -> Result<(), &'static str> {
    let end_s = phase.started_s + phase.elapsed_s;
    if expired_by(&repetition.samples, end_s) > 0 {
        Err("keys expired")
    } else if repetition.events.iter().any(|event| event.at_s <= end_s) {
        Err("events changed the servers")
    } else if phase.misses > 0
        && repetition
            .samples
            .iter()
            .all(|sample| sample.used_memory_bytes == 0)
    {
        Err("the server does not report its memory")
    } else {
        Ok(())
    }
}

/// Records the name of the most requested key of a phase next to the phase's hottest hash slot, if the key is in that
/// slot.
fn add_hottest_key(repetition: &mut Repetition, keys: &KeySpace, phase: usize, key: u64) {
    let mut name = Vec::new();
    KeyNames::new(keys).append(key, &mut name);
    let slots = repetition
        .cluster
        .iter_mut()
        .flat_map(|load| &mut load.hottest);
    for hot in slots.filter(|hot| hot.phase == phase && hot.slot == slot::of_key(&name)) {
        hot.key = Some(String::from_utf8_lossy(&name).into_owned());
    }
}

/// Returns how many of the plan's keys fit into the server. `None` if all written keys fit, or if the number is
/// unknown.
pub(super) fn room(plan: &Plan, repetition: &Repetition) -> Option<u64> {
    let is_refused = |phase: &PhaseRecord| phase.errors.contains_key("OOM");
    let last = repetition.samples.last()?;
    if last.evicted_keys == 0 && !repetition.phases.iter().any(is_refused) {
        return None;
    }
    let asked = match plan.capacity {
        // In a trace, the sizes of values vary, so the number of keys from the calibration does not apply.
        Capacity::Keys(keys) if !plan.has_trace() => keys,
        Capacity::Keys(_) | Capacity::AsConfigured | Capacity::Bytes(_) => 0,
    };
    let held = repetition.samples.iter().map(|sample| sample.keys);
    Some(held.fold(asked, u64::max))
}

/// Returns the number of keys that had expired by `at_s`, from the first INFO sample after that time.
fn expired_by(samples: &[Sample], at_s: f64) -> u64 {
    let later = samples.iter().find(|sample| sample.at_s >= at_s);
    later
        .or(samples.last())
        .map_or(0, |sample| sample.expired_keys)
}
