//! Converts the busiest measured phase of a workload into the classes of the model. Nothing is fitted.

mod description;
mod key_patterns;
mod leftovers;
pub(crate) mod ranks;
mod stages;
pub(crate) mod steady_traffic;
mod streams;
#[cfg(test)]
mod tests;
mod usage;

use std::rc::Rc;

use crate::patterns::PatternRules;
use cachebench_model::plan::{Action, KeyChoice, KeyDistribution, Load};
use cachebench_model::plan::{Plan, Rate, Ttl};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_simulator::buffered_replies;
use cachebench_simulator::key_effects::KeyEffects;
use cachebench_simulator::steady_curve::SteadyCurve;
use cachebench_simulator::variants::parameters;
use cachebench_sizing::fit::described::{Described, DescribedPattern, Simulation};
use cachebench_sizing::fit::source_notes::{Doubt, SIMULATE_SALE};
use description::Description;
use stages::Stage;
use std::time::Duration;
use streams::{Stream, Streams};
use usage::Ttls;

const NEVER_REFILLED: &str = "The workload does not store a key after a miss, but the plan assumes that the application does.";
const WAVES: &str = "Keys that are read in a sequence expire together, so their misses come in waves. The hit ratio and the database load \
                     are means over many waves. A TTL with jitter, such as `10m ± 20%`, spreads the misses.";
const USUAL_PARAMETERS: &str = "The plan assumes the default `maxmemory-samples`, `lfu-log-factor` and `lfu-decay-time`, and not those of the \
                                workload. `cachebench simulate` follows them.";

pub(crate) struct Converted {
    pub(crate) workload: Described,
    /// Some names of the keys of each pattern.
    pub(crate) names: Vec<Vec<u8>>,
    pub(crate) has_rate: bool,
    /// The phases of the traffic.
    pub(crate) phases: Vec<usize>,
    /// Whether it reads collections that it never writes.
    pub(crate) has_unknown_sizes: bool,
    /// What must be said before the answer, and what else the user should know.
    pub(crate) caveats: Vec<String>,
    pub(crate) notes: Vec<String>,
    /// Why the plan is undecided.
    pub(crate) doubts: Vec<Doubt>,
}

impl Converted {
    /// Says so if a server with this `maxmemory` would evict many keys for the buffers of replies.
    pub(crate) fn buffered_replies(&self, plan: &Plan, limit_bytes: u64) -> Option<String> {
        let patterns = &self.workload.patterns;
        let keys_bytes: f64 = patterns.iter().map(DescribedPattern::all_bytes).sum();
        let used_bytes = self.workload.empty_bytes as f64 + keys_bytes;
        let reply_bytes = reply_bytes(patterns);
        let mut phases = self.phases.iter().map(|phase| &plan.phases[*phase]);
        phases.find_map(|phase| buffered_replies(phase, reply_bytes, used_bytes, limit_bytes))
    }
}

/// The mean bytes of values that a request asks for.
fn reply_bytes(patterns: &[DescribedPattern]) -> f64 {
    let read = |pattern: &DescribedPattern| pattern.reads_per_s() * pattern.network_bytes;
    let requests_per_s: f64 = patterns.iter().map(DescribedPattern::requests_per_s).sum();
    patterns.iter().map(read).sum::<f64>() / requests_per_s
}

/// Returns `None` if no phase reads or writes a key. `given_per_s` is the rate of a closed loop.
pub(crate) fn convert(
    plan: &Plan,
    server: ServerMemory,
    rules: &PatternRules,
    given_per_s: Option<f64>,
) -> Option<Converted> {
    let mut description = Description::of(plan, Some(server), given_per_s);
    let busiest = stages::busiest(plan, &description.stages)?;
    let (mut streams, expiring_s) = description.with_leftovers(busiest, description.stages.len());
    let mut notes = Vec::from_iter(choice(&description, busiest));
    let wider = wider_stage(&description, busiest);
    let Description {
        effects, stages, ..
    } = &mut description;
    let is_split = streams
        .all
        .iter()
        .any(|stream| key_patterns::is_split_unevenly(plan, effects, stream, rules));
    streams.note(is_split, "an option names only some keys of a key space");
    let caveats = [
        assume_refills(plan, &mut streams),
        expiring_s.map(expiry),
        wider.clone(),
    ];
    notes.extend(streams.all.iter().any(has_waves).then(|| WAVES.to_owned()));
    let is_simulated = streams.obstacle.is_some()
        || streams
            .all
            .iter()
            .any(|stream| stream.is_sequence() && stream.reads() && !stream.is_saved);
    let (patterns, names) = key_patterns::of(plan, effects, &streams, rules, is_simulated);
    let mut simulation = None;
    if is_simulated {
        let stages = &stages[..=busiest];
        let curve = steady_curve(plan, stages, effects, &streams, &patterns, server)?;
        simulation = Some(Simulation {
            curve: Rc::new(curve),
            obstacle: streams.obstacle,
        });
    } else if parameters(plan) != Default::default() {
        notes.push(USUAL_PARAMETERS.to_owned());
    }
    let masters = plan.masters();
    let empty_bytes = cachebench_simulator::final_empty_bytes(plan, server);
    let mut stored = streams.all.iter().filter(|stream| stream.store().is_some());
    Some(Converted {
        workload: Described {
            patterns,
            seconds: stages.iter().map(stages::seconds).sum(),
            simulation,
            masters,
            empty_bytes,
        },
        names,
        phases: stages[busiest].iter().map(|sender| sender.phase).collect(),
        has_rate: stages[busiest].iter().any(|sender| sender.has_rate),
        has_unknown_sizes: stored.any(|stream| effects.shapes[stream.shape].has_unknown_size),
        caveats: caveats.into_iter().flatten().collect(),
        notes,
        doubts: wider
            .iter()
            .map(|_| Doubt::new("another phase may need more memory", SIMULATE_SALE))
            .collect(),
    })
}

/// The last of the `stages` is the measured one.
fn steady_curve(
    plan: &Plan,
    stages: &[Stage<'_>],
    effects: &KeyEffects,
    streams: &Streams,
    patterns: &[DescribedPattern],
    server: ServerMemory,
) -> Option<SteadyCurve> {
    let (measured, earlier) = stages.split_last()?;
    let ttls = streams
        .all
        .iter()
        .flat_map(Stream::effects)
        .flat_map(|effect| [effect.creates, effect.new_ttl]);
    let ttls_s = ttls.flatten().map(|ttl| Ttls::of(ttl).mean_s);
    let keys_of_shape = |shape| {
        streams
            .all
            .iter()
            .filter(|stream| stream.shape == shape)
            .map(Stream::count)
            .sum::<u64>()
    };
    let executes = effects.omissions.conditions || effects.omissions.growth;
    let largest_bytes = patterns
        .iter()
        .map(|pattern| pattern.network_bytes)
        .fold(0.0, f64::max);
    Some(SteadyCurve {
        plan: up_to(plan, measured.last()?.phase),
        rates: measured
            .iter()
            .map(|sender| (sender.phase, sender.per_s))
            .collect(),
        earlier_requests: earlier.iter().flatten().map(|sender| sender.requests).sum(),
        server,
        patterns: patterns
            .iter()
            .map(|pattern| pattern.name.clone())
            .collect(),
        keys: patterns
            .iter()
            .flat_map(|pattern| &pattern.classes)
            .map(|class| class.keys)
            .sum(),
        fewest_keys: streams
            .all
            .iter()
            .map(|stream| keys_of_shape(stream.shape))
            .min()? as f64,
        longest_ttl_s: ttls_s.filter(|ttl_s| ttl_s.is_finite()).fold(0.0, f64::max),
        executed_bytes: executes.then_some(largest_bytes),
        has_new_keys: streams.all.iter().any(|stream| !stream.first.is_empty())
            || measured.iter().any(|sender| follows_inserts(sender.load)),
        known: Default::default(),
    })
}

/// Whether the load reads its newest keys most. That ends when the inserts have reached the end of the key space.
fn follows_inserts(load: &Load) -> bool {
    let mut operations = load.operations.iter();
    operations.any(|operation| operation.key == KeyChoice::New)
        && matches!(
            load.order,
            KeyDistribution::Latest { .. } | KeyDistribution::Exponential(_)
        )
}

/// Returns `plan` up to the phase `last`, without the work that changes no key.
fn up_to(plan: &Plan, last: usize) -> Plan {
    let mut plan = plan.clone();
    plan.phases.truncate(last + 1);
    plan.survival.probe = false;
    for phase in plan.phases.iter_mut().filter(|phase| phase.publishes()) {
        phase.action = Action::Pause(Duration::ZERO);
    }
    plan
}

/// Whether the keys are stored in one pass, and then expire together again and again.
fn has_waves(stream: &Stream) -> bool {
    stream.is_sequence()
        && matches!(stream.ttl(), Ttl::After(_))
        && stream
            .effects()
            .all(|effect| effect.is_refill && effect.new_ttl.is_none())
}

fn expiry(ttl_s: f64) -> String {
    format!(
        "Keys that the workload reads expire after {}, and a miss does not store them again. The plan holds only until then.",
        format::long_seconds(ttl_s)
    )
}

/// A workload that only reads describes a cache that something else fills. Returns the sentence that says so.
fn assume_refills(plan: &Plan, streams: &mut Streams) -> Option<String> {
    let mut caveat = None;
    if plan.existing_keys.is_some() || streams.all.iter().all(|stream| stream.store().is_none()) {
        for stream in streams
            .all
            .iter_mut()
            .filter(|stream| stream.store().is_none())
        {
            stream.refill();
            // A simulation would show an empty cache.
            (streams.obstacle, stream.is_saved) = (None, stream.is_sequence());
            caveat = Some(NEVER_REFILLED.to_owned());
        }
    }
    caveat
}

/// Says which traffic the plan is for, if the workload measures other traffic too.
fn choice(description: &Description<'_>, busiest: usize) -> Option<String> {
    let stage = &description.stages[busiest];
    let measured = description
        .stages
        .iter()
        .filter(|stage| description.is_measured(stage));
    let has_ramp = stage
        .iter()
        .any(|sender| matches!(sender.load.pace, Rate::Profile(_)));
    (has_ramp || measured.count() > 1).then(|| {
        format!(
            "Today's traffic is that of {} at its highest rate, {} requests/s. Of other phases, only the keys that they store count.",
            description.name(stage),
            format::estimated_count(stages::per_s(stage))
        )
    })
}

/// Says so if another measured stage with a rate reads clearly more different keys than the busiest one would in the same time.
fn wider_stage(description: &Description<'_>, busiest: usize) -> Option<String> {
    let busiest = &description.stages[busiest];
    let wider = description.stages.iter().find(|stage| {
        let [own, usual] =
            [stage, busiest].map(|read| description.read_keys(read, stages::seconds(stage)));
        description.is_measured(stage)
            && stage.iter().all(|sender| sender.has_rate)
            && own > 1.1 * usual
    })?;
    Some(format!(
        "The plan is for {}, but {} reads more different keys. To plan for that too, mark the other phases with `warm_up: true`.",
        description.name(busiest),
        description.name(wider)
    ))
}
