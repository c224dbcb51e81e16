//! Measures a baseline of an earlier release again, so that a change of cachebench itself neither fails a gate nor hides a regression.

use super::baseline::Rerun;
use super::unmeasured;
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{Directive, Plan};
use cachebench_model::recording::records::{Recording, VariantRecord};
use cachebench_model::recording::steady_state::Relation;
use cachebench_planning::steady::{Caches, computed};
use cachebench_simulator::scaled_plan;
use cachebench_simulator::{self as simulator, CacheSize, loads, variants};
use cachebench_traces::Traces;
use cachebench_verdicts::gate::exact::is_simulated;
use cachebench_verdicts::gate::{behaviour, same_templates, settings};
use cachebench_workload::nominal_rate;

/// Whether cachebench has made the server of `baseline`. A real one may have changed since, and may belong to somebody else.
pub(super) fn is_of_own_server(baseline: &Recording) -> bool {
    is_simulated(baseline)
        || baseline
            .experiment
            .plans()
            .all(|own| own.target.is_embedded())
}

/// Returns the results that this release gives for the plan of `baseline`, or why there are none.
pub(super) fn measure_again(
    baseline: &Recording,
    candidate: &Recording,
    rerun: &Rerun,
) -> Result<Recording, String> {
    let is_changed = settings::are_changed(baseline, candidate);
    let experiment = renewed(
        &baseline.experiment,
        rerun.experiment.as_ref().unwrap_or(&candidate.experiment),
        is_changed,
    );
    if let Some(input) = experiment.plans().find_map(behaviour::outside_input) {
        return Err(format!("it uses {input}, which may have changed"));
    }
    let untrusted = |own: &Plan| match &rerun.experiment {
        _ if is_simulated(baseline) => unmeasured::untrusted_command(own),
        // The gate has just sent the same commands for the user's own workload.
        Some(trusted) => unmeasured::untrusted_directive(own, &directives(trusted)),
        None => unmeasured::untrusted_part(own),
    };
    unmeasured::check_repeatable(baseline, &experiment, &rerun.traces, untrusted)?;
    let mut again = if is_simulated(baseline) {
        simulate(baseline, candidate, &experiment, &rerun.traces)?
    } else {
        rerun.run(&experiment)?
    };
    again
        .experiment
        .later_labels
        .clone_from(&baseline.experiment.later_labels);
    if settings::are_changed(baseline, &again) {
        return Err("its settings could not be restored from the recording".to_owned());
    }
    again.started_at.clone_from(&baseline.started_at);
    Ok(again)
}

fn directives(experiment: &Experiment) -> Vec<&Directive> {
    experiment
        .plans()
        .flat_map(|plan| &plan.directives)
        .collect()
}

/// The plan of a baseline with what this release derives from a workload, and with the paths that its unchanged files have in `current`.
fn renewed(baseline: &Experiment, current: &Experiment, is_changed: bool) -> Experiment {
    let mut experiment = baseline.clone();
    for variant in &mut experiment.variants {
        let label = baseline
            .later_labels
            .get(&variant.label)
            .unwrap_or(&variant.label);
        let current = &current.variant(label).plan;
        let own = &mut variant.plan;
        same_templates::renew(own, current);
        own.survival.clone_from(&current.survival);
        own.following.implied_groups = current.following.implied_groups;
        own.capacity_tolerance = own.capacity_tolerance.max(current.capacity_tolerance);
        // The gate has refused a baseline with other values.
        for (file, now) in own
            .value_options
            .files
            .iter_mut()
            .zip(&current.value_options.files)
        {
            file.path.clone_from(&now.path);
        }
        for (phase, now) in own.phases.iter_mut().zip(&current.phases) {
            let has_derived_length =
                now.lasts_until_steady && !is_changed && own.key_traffic.is_none();
            let Some((load, now)) = phase.load_mut().zip(now.load()) else {
                continue;
            };
            if has_derived_length {
                load.until = now.until;
            }
            if let (Some(trace), Some(now)) = (&mut load.recorded, &now.recorded)
                // A workload that has not run yet does not know its traces. The baseline's are checked before it runs again.
                && (now.content.is_none() || trace.content == now.content)
            {
                trace.files.clone_from(&now.files);
            }
        }
        if own.target.has_virtual_clock() && !own.has_given_rate() && !current.has_given_rate() {
            own.nominal_rate = Some(nominal_rate::assumed(own));
        }
    }
    experiment
}

fn simulate(
    baseline: &Recording,
    candidate: &Recording,
    experiment: &Experiment,
    traces: &Traces,
) -> Result<Recording, String> {
    let mut states = baseline
        .variants
        .iter()
        .filter_map(VariantRecord::steady_state);
    let is_steady = states.any(|(_, state)| state.relation == Relation::Computed);
    let share = baseline
        .variants
        .first()
        .and_then(|variant| variant.repetitions.first()?.key_share);
    loads::for_each(experiment, |mut own| {
        let settings = variants::of_recording(&mut own, baseline, candidate)
            .map_err(|error| error.to_string())?;
        let recording = if !is_steady {
            simulator::simulate(
                &own,
                traces,
                &settings,
                share.unwrap_or_else(|| scaled_plan::usual_share(own.first(), &settings, 1)),
                Vec::new(),
            )
        } else if let Some(CacheSize::Bytes { server, .. }) =
            settings.first().map(|setting| setting.size)
        {
            computed::recording(Caches::new(&own, &settings, server))
        } else {
            return Err("its recording does not say whose memory was counted".to_owned());
        };
        recording.map_err(|error| error.to_string())
    })
}
