//! Builds the load generator's parameters for a phase, and opens its trace.

use cachebench_loadgen::{Job, Limits, LoadError, TraceReplay};
use cachebench_model::plan::{Client, Load, Phase, Plan, Threads};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;

use super::state::RepetitionState;
use cachebench_traces::Traces;

/// Returns the parameters of the load generator for the phases that start together with the phase `index`.
pub(crate) fn jobs<'a>(
    plan: &'a Plan,
    state: &'a RepetitionState,
    index: usize,
    phases: &'a [Phase],
) -> Vec<Job<'a>> {
    let loads = (index..).zip(phases);
    let loads = loads.filter_map(|(number, phase)| Some((number, phase.load()?)));
    let jobs = loads.map(|(number, load)| job(plan, state, number, load));
    let mut jobs: Vec<Job<'_>> = jobs.collect();
    if let Client::Library(library) = &plan.client {
        jobs.iter_mut().for_each(|job| job.send_with(library));
    }
    jobs
}

/// Returns the parameters of the load generator for phase `index`.
pub(crate) fn job<'a>(
    plan: &'a Plan,
    state: &'a RepetitionState,
    index: usize,
    load: &'a Load,
) -> Job<'a> {
    // Only one thread can keep the order of commands with several keys.
    let is_log = (load.recorded.as_ref()).is_some_and(|trace| trace.is_log());
    let workers = match is_log && plan.threads == Threads::Auto && state.own_workers.is_none() {
        true => 1,
        false => state.workers,
    };
    // With the keys of an earlier trial, a trial would have too many hits.
    let draws = u64::from(state.number) + (state.trial << 32);
    let mut virtual_time = state.server.virtual_time_of(plan);
    if let Some((time, rate)) = virtual_time.as_mut().zip(plan.nominal_rate) {
        time.nominal_rate = plan.key_fill(index).map_or(rate, |fill| fill.nominal_rate);
    }
    Job {
        data: Default::default(),
        access: state.server.access(),
        traffic: PhaseTraffic::of(plan, load, index, draws, workers).after(&state.births),
        replay: None,
        library: None,
        limits: Limits::of(&plan.timeouts_for_outages()),
        origin: state.origin,
        subscribers: state.subscribers,
        virtual_time,
        timed_requests: Default::default(),
        follower: state.following.follower(),
        outages: state.outages.clone(),
        run_id: state.run_id.clone(),
        round_trip: state.round_trip.unwrap_or_default(),
        batch: None,
        fewer_clients: None,
    }
}

/// Opens the trace that `job` replays. Returns `None` if the job generates its requests.
pub(crate) fn replaying(job: &Job<'_>, traces: &Traces) -> Result<Option<TraceReplay>, LoadError> {
    let Some(recorded) = &job.traffic.load.recorded else {
        return Ok(None);
    };
    let trace = traces.open(recorded).map_err(LoadError::Trace)?;
    let has_times = job.virtual_time.is_some() && traces.has_times(recorded);
    let reactions = traces
        .reactions(job.traffic.load)
        .map_err(LoadError::Trace)?;
    Ok(Some(TraceReplay::of(
        (trace, reactions),
        recorded,
        job,
        has_times,
    )))
}
