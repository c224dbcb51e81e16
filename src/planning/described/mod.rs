//! Converts the busiest measured phase of a workload into the classes of the model. Nothing is fitted.

mod key_patterns;
mod leftovers;
mod ranks;
mod simulated;
mod stages;
mod streams;
#[cfg(test)]
mod tests;
mod usage;

use std::rc::Rc;

use crate::patterns::PatternRules;
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerVersion;
use cachebench_model::stats::format;
use cachebench_simulator::key_effects::KeyEffects;
use cachebench_simulator::variants::parameters;
use cachebench_sizing::fit::described::Described;
use cachebench_sizing::fit::simulation::Simulation;
use simulated::WorkloadSimulator;
use stages::Stage;
use streams::{Stream, Streams};

const NEVER_REFILLED: &str = "The workload does not store a key after a miss, but the plan assumes that the application does.";
const USUAL_PARAMETERS: &str = "The plan assumes the default `maxmemory-samples`, `lfu-log-factor` and `lfu-decay-time`, and not those of the \
                                workload. `cachebench simulate` follows them.";

pub(crate) struct Converted {
    pub(crate) workload: Described,
    /// Some names of the keys of each pattern.
    pub(crate) names: Vec<Vec<u8>>,
    pub(crate) has_rate: bool,
    /// Whether it reads collections that it never writes.
    pub(crate) has_unknown_sizes: bool,
    /// What must be said before the answer, and what else the user should know.
    pub(crate) caveats: Vec<String>,
    pub(crate) notes: Vec<String>,
}

/// Returns `None` if no phase reads or writes a key. `given_per_s` is the rate of a closed loop.
pub(crate) fn convert(
    plan: &Plan,
    server: ServerVersion,
    rules: &PatternRules,
    given_per_s: Option<f64>,
) -> Option<Converted> {
    let mut effects = KeyEffects::of(plan, Some(server.memory()));
    let mut stages = stages::of(plan, given_per_s);
    let is_used = |stream: &Stream| !usage::classes(stream).is_empty();
    stages.retain(|stage| Streams::of(plan, &effects, stage).all.iter().any(is_used));
    let busiest = stages::busiest(plan, &stages)?;
    let mut streams = Streams::of(plan, &effects, &stages[busiest]);
    streams.all.retain(is_used);
    streams.note(
        effects.omissions.growth,
        "the size of a key depends on the commands that it has got",
    );
    streams.note(
        effects.omissions.conditions,
        "what its commands do depends on values or on other keys",
    );
    let is_split = streams
        .all
        .iter()
        .any(|stream| key_patterns::is_split_unevenly(plan, &mut effects, stream, rules));
    streams.note(is_split, "an option names only some keys of a key space");

    let expiring_s = leftovers::add(&mut streams, plan, &effects, &stages.concat());
    let mut caveats = Vec::from_iter(expiring_s.map(|ttl_s| {
        format!("Keys that the workload reads expire after {}, and nothing stores them again. The plan holds only until then.", format::long_seconds(ttl_s))
    }));
    if plan.existing_keys.is_some() || streams.all.iter().all(|stream| stream.store().is_none()) {
        for stream in streams
            .all
            .iter_mut()
            .filter(|stream| stream.store().is_none())
        {
            stream.refill();
            // A simulation would show an empty cache.
            (streams.obstacle, stream.is_saved) = (None, stream.is_sequence());
            caveats = vec![NEVER_REFILLED.to_owned()];
        }
    }
    let scans = streams
        .all
        .iter()
        .any(|stream| stream.is_sequence() && stream.reads() && !stream.is_saved);
    let is_simulated = scans || streams.obstacle.is_some();
    let (patterns, names) = key_patterns::of(plan, &mut effects, &streams, rules, is_simulated);
    let simulator = is_simulated
        .then(|| {
            WorkloadSimulator::new(
                plan,
                &stages[..=busiest],
                &effects,
                &streams,
                &patterns,
                server.memory(),
            )
        })
        .flatten();
    let is_tuned = !is_simulated
        && plan
            .variants
            .iter()
            .any(|variant| parameters(plan, variant) != Default::default());
    Some(Converted {
        workload: Described {
            patterns,
            seconds: stages
                .iter()
                .map(|stage| {
                    stage
                        .iter()
                        .map(|sender| sender.seconds)
                        .fold(0.0, f64::max)
                })
                .sum(),
            simulation: simulator.map(|simulator| Simulation {
                simulator: Rc::new(simulator),
                obstacle: streams.obstacle,
            }),
        },
        names,
        has_rate: stages[busiest].iter().any(|sender| sender.has_rate),
        has_unknown_sizes: streams.all.iter().any(|stream| {
            stream.store().is_some() && effects.shapes[stream.shape].has_unknown_size
        }),
        caveats,
        notes: choice(plan, &stages, busiest)
            .into_iter()
            .chain(is_tuned.then(|| USUAL_PARAMETERS.to_owned()))
            .collect(),
    })
}

/// Says which traffic the plan is for, if the workload measures other traffic too.
fn choice(plan: &Plan, stages: &[Stage<'_>], busiest: usize) -> Option<String> {
    let stage = &stages[busiest];
    let measured = stages
        .iter()
        .flatten()
        .filter(|sender| !sender.loads() && !plan.phases[sender.phase].is_warm_up);
    let has_ramp = stage
        .iter()
        .any(|sender| matches!(sender.load.pace, cachebench_model::plan::Rate::Profile(_)));
    let names = Vec::from_iter(
        stage
            .iter()
            .map(|sender| format!("`{}`", plan.phases[sender.phase].name)),
    );
    (has_ramp || measured.count() > stage.len()).then(|| {
        format!(
            "Today's traffic is that of {} at its highest rate, {} requests/s. Of other phases, only the keys that they store count.",
            names.join(" with "),
            format::estimated_count(stages::per_s(stage))
        )
    })
}
