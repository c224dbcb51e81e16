//! Records a workload with an application from a simulation, in the same form as a run.

use std::cell::OnceCell;

use super::live_checks::LiveChecks;
use super::to_recording::{self, Seen};
use super::warnings;
use cachebench_application::simulated::{Simulation, Watchers};
use cachebench_loadgen::PhaseProgress;
use cachebench_model::host;
use cachebench_model::plan::{Action, ClockKind, Experiment, Plan};
use cachebench_model::recording::records::{
    Outcome, Recording, Repetition, SCHEMA, Server, VariantRecord,
};
use cachebench_model::recording::warning::Warning;
use cachebench_model::server_memory::ServerMemory;
use cachebench_verdicts::gate::exact::SIMULATED;
use cachebench_verdicts::gate::expectations;
use cachebench_verdicts::stop_if::fail_simulation;
use cachebench_workload::eviction::total_limit;

/// `server` tells whose memory the shared cache of a plan counts. `progress` gets the share of the work that is done. The error is a
/// message for the user.
pub fn simulate(
    experiment: &Experiment,
    server: &dyn Fn(&Plan) -> ServerMemory,
    command: Vec<String>,
    progress: &dyn Fn(f64),
) -> Result<Recording, String> {
    let started_at = jiff::Timestamp::now().to_string();
    let (mut variants, mut warnings) = (Vec::new(), Vec::new());
    let mut crossed = None;
    for (done, variant) in experiment.variants.iter().enumerate() {
        let plan = &variant.plan;
        let mut repetitions = Vec::new();
        for number in 0..plan.repeat {
            let progress = |share: f64| {
                progress(
                    (done as f64 + (f64::from(number) + share) / f64::from(plan.repeat))
                        / experiment.variants.len() as f64,
                )
            };
            let simulation = Simulation::new(plan, server(plan), number.into())?;
            let (record, crossing) =
                repetition(plan, &variant.label, simulation, &mut warnings, &progress)?;
            repetitions.push(record);
            crossed = crossed.or(crossing.map(|crossing| (&variant.label, crossing)));
        }
        variants.push(VariantRecord {
            label: variant.label.clone(),
            directives: variant.directives.clone(),
            repetitions,
        });
    }
    let mut recording = Recording {
        schema: SCHEMA.to_owned(),
        cachebench: env!("CARGO_PKG_VERSION").to_owned(),
        started_at,
        command,
        outcome: Outcome::Complete,
        server: Server {
            target: SIMULATED.to_owned(),
            name: "simulated application".to_owned(),
            version: String::new(),
            clock: ClockKind::Virtual.name().to_owned(),
            run_id: String::new(),
            configuration: [(
                "server".to_owned(),
                server(experiment.first()).name().to_owned(),
            )]
            .into(),
        },
        machine: host::machine(),
        experiment: experiment.clone(),
        variants,
        warnings,
        expectations: Vec::new(),
        servers: Vec::new(),
        merged: Vec::new(),
        seed_variation: Vec::new(),
        parts: Vec::new(),
    };
    if let Some((label, (phase, words))) = crossed {
        fail_simulation(&mut recording, label, phase, &words);
    }
    recording.sum_up_warnings();
    expectations::judge(&mut recording);
    Ok(recording.masked())
}

/// The name of the phase in which `stop_if` would end a run, and the words for that.
type Crossing<'a> = (&'a str, String);

fn repetition<'a>(
    plan: &'a Plan,
    label: &str,
    mut simulation: Simulation<'a>,
    warnings: &mut Vec<Warning>,
    progress: &dyn Fn(f64),
) -> Result<(Repetition, Option<Crossing<'a>>), String> {
    if plan.searches().next().is_some() {
        return Err("a simulation does not search for the highest rate of an application; compare rates, as in --rate 10k/s,20k/s,40k/s".to_owned());
    }
    let mut repetition = Repetition::default();
    let crossed = OnceCell::new();
    if let cachebench_model::plan::Capacity::Bytes(bytes) = total_limit(plan)? {
        repetition.maxmemory_bytes = bytes;
    }
    for (index, phase) in plan.phases.iter().enumerate() {
        simulation.pause(plan.settle);
        let load = match &phase.action {
            Action::Load(load) => load,
            Action::Pause(length) => {
                repetition.phases.push(to_recording::pause(
                    &phase.name,
                    simulation.now().as_secs_f64(),
                    length.as_secs_f64(),
                ));
                simulation.pause(*length);
                continue;
            }
        };
        let progress = |share: f64| progress((index as f64 + share) / plan.phases.len() as f64);
        let checks = LiveChecks::of_simulation(plan, index);
        let check = |now: &PhaseProgress| {
            if let Some(words) = checks.crossing(now) {
                crossed.get_or_init(|| (phase.name.as_str(), words));
            }
        };
        let watchers = Watchers {
            progress: &progress,
            check: (!plan.stop_if.is_empty()).then_some(&check),
        };
        let served = simulation
            .serve(index, load, watchers)
            .map_err(|error| error.to_string())?;
        let mut record = to_recording::phase(&phase.name, load, plan, &served, Seen::default());
        // No load generator can be late.
        record.lateness = None;
        repetition.phases.push(record);
        repetition.timeline.extend(to_recording::timeline(
            index,
            &served.measured.intervals,
            served.began_ns,
            served.ended_ns,
        ));
    }
    for event in &simulation.missed_events {
        warnings.push(warnings::missed_event(
            label,
            &plan.phases[event.phase].name,
            &event.action.to_string(),
            event.at,
        ));
    }
    (repetition.samples, repetition.events) = (simulation.samples, simulation.events);
    repetition.outages = plan.application.as_ref().map(|application| {
        repetition
            .application_outages(application.objective.as_secs_f64())
            .into_owned()
    });
    Ok((repetition, crossed.into_inner()))
}
