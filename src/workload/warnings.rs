//! Warnings about workloads that are valid but give misleading results. Each warning says what to change.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::eviction::{self};
use super::{commands, ttl};
use cachebench_model::command_table::Command;
use cachebench_model::plan::Expectation;
use cachebench_model::plan::metric::{AnyMetric, Topic};
use cachebench_model::plan::{
    Action, Capacity, ClockKind, Experiment, GeneratedValues, LRU_TICK, Load, Operation, Phase,
    Plan, SizeDistribution, Target, TraceFormat, Values,
};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_model::{Family, PolicyKind};
use cachebench_support::lists::distinct;
use cachebench_support::words;

const DEFAULT_BYTES: u64 = GeneratedValues::USUAL_BYTES;

/// The warnings for `experiment`, one sentence each.
pub fn warnings(experiment: &Experiment) -> Vec<String> {
    let of_runs = experiment
        .plans()
        .flat_map(|plan| [latency_of_a_closed_loop(plan), keys_blocks_others(plan)]);
    let evictions = nothing_is_evicted(experiment);
    let all = warnings_without_server(experiment).into_iter();
    distinct(all.chain(evictions).chain(of_runs.flatten()))
}

/// The warnings about what a run of `experiment` leaves out, which keep a gate from passing.
pub fn omissions(experiment: &Experiment) -> Vec<Warning> {
    let all = experiment.plans().flat_map(|plan| {
        [
            Kind::MissedEvent.of(plan.ignored_events.clone()),
            Kind::WritesNotChecked.of(plan.unchecked_writes.clone()),
        ]
    });
    distinct(all.flatten())
}

/// Those of the [`warnings`] that also hold for a simulation, which chooses its own caches and has no replies.
pub fn warnings_without_server(experiment: &Experiment) -> Vec<String> {
    let all = experiment.plans().flat_map(of_one);
    distinct(all.chain(super::prerequisites::unmet(experiment, &|_, _| None)))
}

fn of_one(plan: &Plan) -> Vec<String> {
    let advice = super::type_conflicts::warning(plan)
        .into_iter()
        .chain(lru_without_ticks(plan))
        .chain(sizes_are_unknown(plan));
    let advice = advice.chain(plan.phases.iter().filter_map(keys_without_ttl));
    let advice = advice.chain(unknown_commands(plan));
    let unknown = plan.unknown_settings.iter().map(|setting| {
        format!("this version of cachebench ignores that {setting}; make the plan again from its workload file")
    });
    let written = plan.ignored_settings.iter().chain(&plan.warnings).cloned();
    written.chain(unknown).chain(advice).collect()
}

fn keys_blocks_others(plan: &Plan) -> Option<String> {
    let endpoint = plan.target.endpoint()?;
    let mut commands = plan.operations().map(Operation::command);
    commands
        .any(|name| name.eq_ignore_ascii_case("keys"))
        .then(|| {
            format!(
                "KEYS blocks all other clients of {endpoint}, and a long reply can make a full \
             server evict keys; on a shared server, send SCAN instead"
            )
        })
}

fn keys_without_ttl(phase: &Phase) -> Option<String> {
    let write = *ttl::writes_without(phase.load()?).first()?;
    Some(format!(
        "the `ttl` of `{}` does not apply to the keys that `{}` writes, because its command has no time to live; if they should \
         expire, {}",
        phase.name,
        write.name,
        ttl::advice(write)
    ))
}

/// Unknown commands are sent as they are, because other servers have other commands. Those of modules have a dot, as `JSON.GET` has.
fn unknown_commands(plan: &Plan) -> BTreeSet<String> {
    let names = plan.operations().map(Operation::command);
    let unknown = names.filter(|name| !name.contains('.') && Command::named(name).is_none());
    let warning = |name: &str| {
        let meant = words::nearest(name, &commands::names());
        let meant = meant.map_or(String::new(), |meant| format!("; did you mean `{meant}`?"));
        format!(
            "`{name}` is no command of Redis or Valkey, so most servers answer it with an error{meant}"
        )
    };
    unknown.map(warning).collect()
}

/// The RDB file that the server loads at its start, if that exists.
pub fn snapshot(plan: &Plan) -> Option<PathBuf> {
    let [folder, file] = ["dir", "dbfilename"].map(|name| plan.directive(name));
    folder.or(file)?;
    Some(Path::new(folder.unwrap_or(".")).join(file.unwrap_or("dump.rdb")))
}

fn lru_without_ticks(plan: &Plan) -> Option<String> {
    let is_sampled_lru = PolicyKind::of(eviction::policy(plan)).family == Family::Lru;
    let loads = plan
        .phases
        .iter()
        .filter(|phase| matches!(phase.action, Action::Load(_)))
        .count();
    let pauses = plan
        .phases
        .iter()
        .any(|phase| matches!(phase.action, Action::Pause(pause) if pause >= LRU_TICK));
    let counted = plan.phases.iter().all(|phase| match &phase.action {
        Action::Load(load) => {
            let requests = load.until.count();
            // With a virtual clock, a phase takes one second for every `nominal_rate` requests.
            requests.is_some_and(|count| plan.nominal_rate.is_none_or(|rate| (count as f64) < rate))
        }
        Action::Pause(_) => true,
    });
    if plan.asks_for_survival()
        && is_sampled_lru
        && loads > 1
        && counted
        && plan.settle < LRU_TICK
        && !pauses
    {
        return Some(
            "the LRU clock of Redis ticks once a second, so LRU may evict random keys if the phases of this workload are shorter \
            than that; write settle: 1200ms in the workload file to wait between the phases"
                .to_owned(),
        );
    }
    None
}

pub(super) fn is_limited(plan: &Plan) -> bool {
    eviction::written_limit(plan) != Capacity::AsConfigured
}

fn nothing_is_evicted(experiment: &Experiment) -> Option<String> {
    // On a cluster, the survival check finds keys that were lost in a failover, so it needs no evictions.
    // memcached always has a limit, and evicts by default.
    let is_ours = |plan: &Plan| {
        !plan.target.is_external() && !plan.target.is_cluster() && !plan.is_on_memcached()
    };
    if !experiment.plans().all(is_ours) || !experiment.first().asks_for_survival() {
        return None;
    }
    if !experiment.plans().any(is_limited) {
        return Some("the server has no memory limit, so it evicts no keys; write capacity: { keys: 6000 } or capacity: { bytes: \
            2mb }".to_owned());
    }
    let evicts = |plan| !PolicyKind::of(eviction::policy(plan)).evicts_nothing();
    if !experiment.plans().any(evicts) {
        return Some("no variant has an eviction policy, so the server evicts no keys; write one, as in compare: { \
            maxmemory-policy: [allkeys-lru] }".to_owned());
    }
    None
}

/// How many keys fit depends on the sizes of their values, which some traces do not contain for values that are only read.
fn sizes_are_unknown(plan: &Plan) -> Option<String> {
    let lacks_sizes = |load: &Load| {
        load.fills()
            && load.recorded.as_ref().is_some_and(|trace| {
                matches!(trace.format, TraceFormat::Ids | TraceFormat::Numbered(_))
            })
    };
    default_sizes(plan).filter(|_| plan.loads().any(lacks_sizes))
}

/// The warning for a trace that lacks sizes, if they matter and the workload gives none.
pub fn default_sizes(plan: &Plan) -> Option<String> {
    let is_default = matches!(&plan.values, Values::Sized(values) if values.sizes == SizeDistribution::Fixed(DEFAULT_BYTES));
    let in_bytes = !matches!(plan.capacity, Capacity::Keys(_));
    let is_default = is_default && !plan.has_traces_with_replies;
    (is_default && in_bytes && is_limited(plan)).then(|| {
        format!(
            "the trace does not contain the sizes of values that are only read, so they get {DEFAULT_BYTES} bytes each, and the hit \
             ratio may be wrong; write their usual size, as in values: {{ fixed: 10kb }}, or without a workload --values 10kb"
        )
    })
}

fn latency_of_a_closed_loop(plan: &Plan) -> Option<String> {
    let phases = plan
        .expect
        .iter()
        .flat_map(Expectation::metrics)
        .filter_map(|metric| match metric {
            AnyMetric::Phase(index, _, measure) if measure.topic() == Topic::Latency => {
                plan.phases.get(index)
            }
            _ => None,
        });
    let mut closed =
        phases.filter(|phase| matches!(&phase.action, Action::Load(load) if !load.is_open_loop()));
    closed.next().map(|phase| {
        format!(
            "an expectation checks the latency of `{}`, which is a closed loop: when the server is slow, fewer requests are sent, \
            and the latency looks too good; set a rate, as in `--rate 10k/s` (memtier: `--rate-limiting`), or for a replay `speed: as_recorded`",
            phase.name
        )
    })
}

/// Whether the requests of a phase have scheduled times, from a rate or from a trace.
pub fn has_times(phase: &Phase) -> bool {
    match &phase.action {
        Action::Pause(_) => true,
        Action::Load(load) => match &load.recorded {
            Some(recorded) => recorded.format.has_times(),
            None => load.is_open_loop(),
        },
    }
}

/// A description of the server's clock. It is none for servers that always use the real clock.
pub(super) fn clock(plan: &Plan) -> Option<String> {
    match plan.target {
        Target::Embedded {
            clock: ClockKind::Virtual,
        } => Some(match plan.nominal_rate {
            Some(rate) if !plan.phases.iter().all(has_times) => format!(
                "virtual clock: one second per {rate} requests; settle and pause take no time"
            ),
            _ => "virtual clock: settle and pause take no time".to_owned(),
        }),
        Target::Embedded {
            clock: ClockKind::Real,
        } => Some("real clock".to_owned()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_sizes_matter_if_memory_is_limited() {
        let warns = |format, rest| {
            let replay = format!("replay: {{ file: t, format: {format}, on_miss: set }}");
            let yaml = format!("{{ phases: [ {replay} ], {rest} }}");
            let plan = crate::parse(&yaml).expect("a valid workload");
            let all = warnings(&plan);
            all.iter().any(|warning| warning.contains("100 bytes each"))
        };
        assert!(warns("ids", "capacity: { bytes: 64mb }"));
        assert!(!warns("ids", "capacity: { keys: 1000 }"));
        assert!(!warns(
            "ids",
            "capacity: { bytes: 64mb }, values: { fixed: 10kb }"
        ));
        assert!(!warns("twitter", "capacity: { bytes: 64mb }"));
    }
}
