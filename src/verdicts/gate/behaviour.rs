//! Which exact results differ between releases of cachebench by design. A gate cannot tell such a difference from a
//! regression, so it excuses what the difference can explain.

use super::comparable::matching_variants;
use super::exact::SIMULATED;
use super::figures::{self, Figure};
use super::{changes, same_templates};
use cachebench_model::ClusterLoadExt as _;
use cachebench_model::OperationLookupExt as _;
use cachebench_model::plan::elements;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{
    Better, Capacity, Database, Effect, Load, Operation, Plan, TraceFormat, Ttl, Unit,
};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::provenance::{BEHAVIOUR, Provenance};
use cachebench_model::recording::records::{ClusterLoad, Recording, Repetition, VariantRecord};
use cachebench_workload::nominal_rate;

/// A variant of a recording.
#[derive(Clone, Copy)]
pub struct Measured<'a> {
    pub recording: &'a Recording,
    pub provenance: &'a Provenance,
    pub variant: &'a VariantRecord,
}

impl Measured<'_> {
    pub fn behaviour(self) -> u32 {
        self.provenance.behaviour_of(self.recording)
    }

    fn has(self, is_so: fn(u64, u64) -> bool) -> bool {
        let mut last = self
            .variant
            .repetitions
            .iter()
            .filter_map(|one| one.samples.last());
        last.any(|sample| is_so(sample.evicted_keys, sample.expired_keys))
    }

    fn value(self, metric: Selector<'_>) -> f64 {
        metric.value(self.variant).unwrap_or(0.0)
    }

    fn total(self, measure: PhaseMeasure) -> f64 {
        self.value(Scope::ALL.metric(measure))
    }

    /// Whether the release has also made the server.
    fn is_own_server(self) -> bool {
        self.recording.server.target == SIMULATED
            || self
                .recording
                .plan
                .of_label(&self.variant.label)
                .target
                .is_embedded()
    }

    fn limit(self) -> Option<u64> {
        let first: Option<&Repetition> = self.variant.repetitions.first();
        first.map(|one| one.maxmemory_bytes)
    }
}

/// A change by design.
#[derive(Debug)]
pub struct Change {
    /// The first behaviour that has it.
    since: u32,
    /// What the earlier releases did.
    pub before: &'static str,
    /// Whether it has changed only figures of memory, and not all that depend on the keys.
    is_only_memory: bool,
    /// The largest share of the requests or of the memory that it has changed between two runs on another server than ours.
    reach: fn(Measured<'_>, Measured<'_>) -> f64,
    /// Whether it has affected a variant that was measured before it and after it.
    concerns: fn(Measured<'_>, Measured<'_>) -> bool,
}

static CHANGES: &[Change] = &[
    Change {
        since: 2,
        before: "its embedded server counted memory in another way",
        is_only_memory: true,
        reach: |_, _| 0.0,
        concerns: |old, _| old.behaviour() == 1,
    },
    Change {
        since: 2,
        before: "its virtual clock stood still within a phase",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, new| old.behaviour() == 1 && time_matters(old, new),
    },
    Change {
        since: 3,
        before: "it assumed the same `nominal_rate` for caches of all sizes",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, new| {
            let (before, now) = (&old.recording.plan, &new.recording.plan);
            before.nominal_rate == Some(1000.0)
                && now.nominal_rate.is_some_and(|rate| rate > 1000.0)
                && !now.has_given_rate()
                && time_matters(old, new)
        },
    },
    Change {
        since: 3,
        before: "it calibrated another memory limit for `capacity`",
        is_only_memory: false,
        reach: of_room,
        concerns: |old, new| {
            let plan = &new.recording.plan;
            matches!(plan.capacity, Capacity::Keys(_))
                && old.limit() != new.limit()
                && (old.behaviour() == 1 || !has_plain_keys(plan))
        },
    },
    Change {
        since: 3,
        before: "its simulations ignored the `ttl` of a replay",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let mut loads = old.recording.plan.loads();
            old.recording.server.target == SIMULATED
                && loads.any(|load| load.recorded.is_some() && load.ttl != Ttl::None)
        },
    },
    Change {
        since: 3,
        before: "its pages held only the first row of a query",
        is_only_memory: false,
        reach: of_key_sizes,
        concerns: |old, _| {
            let application = old.recording.plan.application.as_deref();
            application.is_some_and(|one| matches!(one.origin.database, Database::Postgres { .. }))
        },
    },
    Change {
        since: 4,
        before: "it left out more commands of a log, and counted its hits in another way",
        is_only_memory: false,
        reach: of_requests,
        concerns: |old, _| {
            let mut traces = old.recording.plan.loads().flat_map(|load| &load.recorded);
            traces.any(|trace| trace.format == TraceFormat::Monitor)
        },
    },
    Change {
        since: 4,
        before: "it did not count the hits of commands such as HGET and TTL as servers do",
        is_only_memory: false,
        reach: of_requests,
        concerns: |old, _| {
            old.recording
                .plan
                .operations()
                .any(|one| one.special_lookups().is_some())
        },
    },
    Change {
        since: 4,
        before: "its simulations counted the memory of a real server in another way",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let server = &old.recording.server;
            let counted = server.configuration.get("server");
            server.target == SIMULATED && counted.is_some_and(|name| name != "embedded")
        },
    },
    Change {
        since: 5,
        before: "it sent the recorded writes of a log whatever its reads found, and all in one database",
        is_only_memory: false,
        reach: of_requests,
        concerns: |_, new| {
            new.recording
                .plan
                .loads()
                .flat_map(|load| &load.recorded)
                .any(|trace| trace.is_log())
        },
    },
    Change {
        since: 5,
        before: "it removed expired keys at other times than a real server",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, new| {
            old.is_own_server()
                && [old, new]
                    .iter()
                    .any(|one| one.has(|_, expired| expired > 0))
        },
    },
    Change {
        since: 5,
        before: "it counted the buffers of clients in another way than a real server",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let mut directives = old
                .recording
                .plan
                .directives
                .iter()
                .chain(&old.variant.directives);
            let is_like = directives.any(|one| one.name == "memory-like" && one.value != "none");
            old.is_own_server()
                && (is_like
                    || old.recording.server.configuration.contains_key("server")
                    || old.recording.plan.is_on_memcached())
        },
    },
    Change {
        since: 5,
        before: "it calibrated `capacity` only for the first variant",
        is_only_memory: false,
        reach: of_room,
        concerns: |old, new| {
            let is_first = old
                .recording
                .variants
                .first()
                .is_some_and(|first| first.label == old.variant.label);
            matches!(new.recording.plan.capacity, Capacity::Keys(_))
                && !is_first
                && old.limit() != new.limit()
        },
    },
    Change {
        since: 6,
        before: "it replayed a log without the keys that existed before it",
        is_only_memory: false,
        reach: of_requests,
        concerns: |_, new| new.recording.plan.loads().any(Load::reacts),
    },
    Change {
        since: 6,
        before: "it assumed the `nominal_rate` of the smallest cache for all variants",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, new| had_rate_of_another(old) && time_matters(old, new),
    },
    Change {
        since: 6,
        before: "its embedded server counted the buffers of a replay or an open loop against `maxmemory`",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let plan = old.recording.plan.of_label(&old.variant.label);
            plan.target.has_virtual_clock()
                && old.recording.server.target != SIMULATED
                && plan
                    .loads()
                    .any(|load| load.is_open_loop() || load.recorded.is_some())
                && old.has(|evicted, _| evicted > 0)
        },
    },
    Change {
        since: 6,
        before: "its simulations reported only the memory of the keys that were left at the end",
        is_only_memory: true,
        reach: |_, _| 0.0,
        concerns: |old, _| old.recording.server.target == SIMULATED,
    },
    Change {
        since: 7,
        before: "it assumed a higher `nominal_rate` for a larger cache, in which fewer keys then expired",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, new| had_rate_of_its_size(old) && time_matters(old, new),
    },
    Change {
        since: elements::STORED_SINCE,
        before: "its `{field}` and `{member}` did not name the stored elements",
        is_only_memory: false,
        reach: of_key_sizes,
        concerns: |old, new| {
            same_templates::have_other_elements(&old.recording.plan, &new.recording.plan)
        },
    },
    Change {
        since: 8,
        before: "it read deletes, appends and missing sizes in a log of memcached in another way",
        is_only_memory: false,
        reach: of_requests,
        // A recording does not tell such a log from a trace of `cachebench record`, whose results are unchanged.
        concerns: |old, new| {
            new.recording.plan.has_traces_with_replies
                && of_requests(old, new) + of_key_sizes(old, new) > 0.0
        },
    },
    Change {
        since: 8,
        before: "its later `traffic` phases did not go on with exactly the keys that the earlier ones had created",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let plan = old.recording.plan.of_label(&old.variant.label);
            plan.key_traffic.as_ref().is_some_and(|traffic| {
                traffic.phases.len() > traffic.fills.len() + 1
                    && traffic.classes().any(|class| class.births() > 0.0)
            })
        },
    },
    Change {
        since: 9,
        before: "its simulations guessed what other commands than GET and SET do to a key",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let mut generated = old
                .recording
                .plan
                .loads()
                .filter(|load| load.recorded.is_none())
                .flat_map(|load| &load.operations);
            let is_plain = |operation: &Operation| {
                ["get", "set"]
                    .iter()
                    .any(|name| operation.command().eq_ignore_ascii_case(name))
            };
            old.recording.server.target == SIMULATED && !generated.all(is_plain)
        },
    },
    Change {
        since: 9,
        before: "it left out the memory and the evictions of a node that became a master during the run",
        is_only_memory: false,
        reach: |_, _| 0.0,
        concerns: |old, _| {
            let has_new_master = |load: &ClusterLoad| {
                load.has_hash_slots()
                    && load
                        .owners
                        .iter()
                        .any(|slots| slots.node >= first_masters(load))
            };
            old.variant
                .repetitions
                .iter()
                .filter_map(|repetition| repetition.cluster.as_ref())
                .any(has_new_master)
        },
    },
];

/// The number of masters at the start, which are the first nodes.
fn first_masters(load: &ClusterLoad) -> usize {
    let at_start = load
        .owners
        .iter()
        .take_while(|slots| slots.at_s == load.owners[0].at_s);
    at_start.map(|slots| slots.node + 1).max().unwrap_or(0)
}

/// Stands for the changes of releases after this one.
static UNKNOWN: Change = Change {
    since: BEHAVIOUR + 1,
    before: "this release does not know what has changed since",
    is_only_memory: false,
    reach: |_, _| 0.0,
    concerns: |_, _| true,
};

/// Whether one SET for each key stores what the workload stores. All releases calibrate such a workload alike.
fn has_plain_keys(plan: &Plan) -> bool {
    let is_plain = |load: &Load| {
        let mut writes = load
            .operations
            .iter()
            .filter(|one| one.effect == Effect::Write);
        load.ttl == Ttl::None && load.recorded.is_none() && writes.all(Operation::keeps_value)
    };
    plan.keys.spaces.is_empty() && plan.loads().all(is_plain)
}

/// Whether the rate that is assumed for the size of a variant differs from that for the smallest one beside it.
fn had_rate_of_another(old: Measured<'_>) -> bool {
    rates_by_size(old).is_some_and(|(own, of_smallest)| own != of_smallest)
}

/// Whether a variant whose keys can expire had another rate than all sizes now get.
fn had_rate_of_its_size(old: Measured<'_>) -> bool {
    let plan = old.recording.plan.of_label(&old.variant.label);
    nominal_rate::can_expire(plan)
        && rates_by_size(old).is_some_and(|(own, _)| own != nominal_rate::assumed(plan))
}

/// The rates for the size of a variant and for the smallest one beside it, if its rate was assumed.
fn rates_by_size(old: Measured<'_>) -> Option<(f64, f64)> {
    let plan = old.recording.plan.of_label(&old.variant.label);
    let is_simulated = old.recording.server.target == SIMULATED;
    let limits = plan
        .variants
        .iter()
        .zip(&old.recording.variants)
        .map(|(variant, record)| {
            let keys = record
                .repetitions
                .first()
                .and_then(|first| first.capacity_keys)
                .filter(|_| is_simulated);
            (
                &variant.label,
                keys.map_or_else(
                    || cachebench_workload::eviction::written_limit(plan, variant),
                    Capacity::Keys,
                ),
            )
        });
    let own = limits
        .clone()
        .filter(|(label, _)| **label == old.variant.label);
    let is_assumed = !plan.has_given_rate() && (is_simulated || plan.nominal_rate.is_some());
    is_assumed.then(|| {
        (
            nominal_rate::by_size(plan, own.map(|(_, limit)| limit)),
            nominal_rate::by_size(plan, limits.map(|(_, limit)| limit)),
        )
    })
}

/// Time decides which keys are evicted and which expire, but not whether a cache becomes full.
fn time_matters(old: Measured<'_>, new: Measured<'_>) -> bool {
    old.has(|evicted, expired| evicted > 0 || expired > 0) || new.has(|_, expired| expired > 0)
}

/// Returns why the results of a variant differ between the two recordings by design, if they do.
pub fn reasons(baseline: Measured<'_>, candidate: Measured<'_>) -> Vec<&'static Change> {
    let (old, new) = match baseline.behaviour() <= candidate.behaviour() {
        true => (baseline, candidate),
        false => (candidate, baseline),
    };
    let between = old.behaviour().saturating_add(1)..=new.behaviour();
    let known = CHANGES
        .iter()
        .filter(|change| between.contains(&change.since) && (change.concerns)(old, new));
    let is_unknown = !between.is_empty() && new.behaviour() > BEHAVIOUR;
    known.chain(is_unknown.then_some(&UNKNOWN)).collect()
}

/// Returns how much worse than `before` the releases alone can have made `figure`, if the settings are the same.
pub fn explained(
    baseline: Measured<'_>,
    candidate: Measured<'_>,
    figure: &Figure,
    before: f64,
) -> f64 {
    let mut changes = reasons(baseline, candidate);
    changes.retain(|change| !change.is_only_memory || figure.unit() == Unit::Bytes);
    if !changes.is_empty() && baseline.is_own_server() && candidate.is_own_server() {
        // Nothing but the release differs.
        return f64::INFINITY;
    }
    let reach: f64 = changes
        .iter()
        .map(|change| (change.reach)(baseline, candidate))
        .sum();
    match figure.unit() {
        Unit::Share => reach,
        // Each of these requests can become a miss, an eviction or an error.
        Unit::Count if figure.better() != Better::Higher => {
            reach * baseline.total(PhaseMeasure::Operations)
        }
        Unit::Count | Unit::Bytes | Unit::Rate | Unit::Seconds => reach * before,
    }
}

/// The names of the figures that cachebench computes from the requests, if the two recordings are from different releases. No server can
/// make such a figure worse, so a difference only shows that the releases compute it in different ways.
pub fn computed_differently(variants: &[[Measured<'_>; 2]]) -> Vec<String> {
    let other = variants
        .iter()
        .find(|[before, now]| before.behaviour() != now.behaviour());
    let all = other
        .into_iter()
        .flat_map(|[before, _]| figures::of(&before.recording.plan));
    all.filter(|one| {
        matches!(
            one.metric,
            AnyMetric::Phase(_, _, PhaseMeasure::IdealHitRatio)
        )
    })
    .map(|one| one.name)
    .collect()
}

/// The difference of two amounts as a share of the first.
fn apart([before, now]: [f64; 2]) -> f64 {
    (before - now).abs() / before.max(1.0)
}

/// Hits grow no faster than the room for keys, which is the limit without what the empty server needs.
fn of_room(baseline: Measured<'_>, candidate: Measured<'_>) -> f64 {
    let empty = baseline
        .variant
        .repetitions
        .first()
        .and_then(|one| one.samples.first());
    let empty_bytes = empty
        .filter(|one| one.keys == 0)
        .map_or(0, |one| one.used_memory_bytes);
    apart(
        [baseline, candidate]
            .map(|one| one.limit().unwrap_or(0).saturating_sub(empty_bytes) as f64),
    )
}

fn of_key_sizes(baseline: Measured<'_>, candidate: Measured<'_>) -> f64 {
    apart([baseline, candidate].map(|one| one.value(Selector::Run(RunMeasure::BytesPerKey))))
}

/// The commands that only one release has sent, and the reads that only one has counted.
fn of_requests(baseline: Measured<'_>, candidate: Measured<'_>) -> f64 {
    let fills = baseline.recording.plan.loads().any(changes::fills_misses);
    let refills = |one: Measured<'_>| {
        if fills {
            one.total(PhaseMeasure::Misses)
        } else {
            0.0
        }
    };
    let both = [baseline, candidate];
    apart(both.map(|one| one.total(PhaseMeasure::Operations) - refills(one)))
        + apart(both.map(|one| one.total(PhaseMeasure::Hits) + one.total(PhaseMeasure::Misses)))
}

/// The matching variants of two recordings.
pub fn pairs<'a>(
    baseline: (&'a Recording, &'a Provenance),
    candidate: (&'a Recording, &'a Provenance),
) -> Vec<[Measured<'a>; 2]> {
    let measured = |(recording, provenance): (&'a Recording, &'a Provenance), index: usize| {
        Some(Measured {
            recording,
            provenance,
            variant: recording.variants.get(index)?,
        })
    };
    let pairs = matching_variants(baseline.0, candidate.0).into_iter();
    pairs
        .filter_map(|(first, other)| {
            Some([measured(baseline, first)?, measured(candidate, other)?])
        })
        .collect()
}
