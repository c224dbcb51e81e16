//! What a gate excuses if its baseline is from a release of cachebench with other results, and cannot be measured again.
//!
//! If cachebench has made the server too, and the settings are the same, only the release can be the cause of a difference. A real server
//! may have become worse, so there only the changes in the list below count, each as far as it can reach.

use super::comparable::matching_variants;
use super::exact::SIMULATED;
use super::figures::Figure;
use super::{changes, same_templates};
use cachebench_model::plan::elements;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::plan::{
    Better, Capacity, Database, Effect, Load, Operation, Plan, TraceFormat, Ttl, Unit,
};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Recording, Repetition, VariantRecord};
use cachebench_workload::eviction;
use cachebench_workload::simulated_policy::is_script;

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

    fn value(self, metric: Selector<'_>) -> f64 {
        metric.value(self.variant).unwrap_or(0.0)
    }

    fn total(self, measure: PhaseMeasure) -> f64 {
        self.value(Scope::ALL.metric(measure))
    }

    /// Whether the results follow from nothing but the plan and the release.
    fn is_self_contained(self) -> bool {
        let plan = self.recording.plan_of(&self.variant.label);
        (self.recording.server.target == SIMULATED || plan.target.is_embedded())
            && outside_input(plan).is_none()
    }

    fn limit(self) -> Option<u64> {
        let first: Option<&Repetition> = self.variant.repetitions.first();
        first.map(|one| one.maxmemory_bytes)
    }
}

/// Names an input of `plan` that can change without a trace in its recording.
pub fn outside_input(plan: &Plan) -> Option<&'static str> {
    let database = plan
        .application
        .as_ref()
        .map(|application| &application.origin.database);
    if database.is_some_and(|database| {
        !matches!(database, Database::Embedded { .. } | Database::Fixed { .. })
    }) {
        Some("a PostgreSQL server")
    } else if is_script(eviction::policy(plan)) {
        Some("a policy in Lua")
    } else if cachebench_workload::snapshot(plan).is_some() {
        Some("the files of a server")
    } else {
        None
    }
}

/// A change by design that affects results on a real server.
#[derive(Debug)]
pub struct Change {
    /// The first behaviour that has it.
    since: u32,
    /// What the earlier releases did.
    pub before: &'static str,
    /// The largest share of the requests or of the memory that it has changed between two runs.
    reach: fn(Measured<'_>, Measured<'_>) -> f64,
    /// Whether it has affected a variant that was measured before it and after it.
    concerns: fn(Measured<'_>, Measured<'_>) -> bool,
}

static CHANGES: &[Change] = &[
    Change {
        since: 3,
        before: "it calibrated another memory limit for `capacity`",
        reach: of_room,
        concerns: |old, new| {
            let plan = new.recording.first_plan();
            matches!(plan.capacity, Capacity::Keys(_))
                && old.limit() != new.limit()
                && (old.behaviour() == 1 || !has_plain_keys(plan))
        },
    },
    Change {
        since: 3,
        before: "its pages held only the first row of a query",
        reach: of_key_sizes,
        concerns: |old, _| {
            let application = old
                .recording
                .plan_of(&old.variant.label)
                .application
                .as_deref();
            application.is_some_and(|one| matches!(one.origin.database, Database::Postgres { .. }))
        },
    },
    Change {
        since: 4,
        before: "it left out more commands of a log, and counted its hits in another way",
        reach: of_requests,
        concerns: |old, _| {
            let mut traces = old
                .recording
                .first_plan()
                .loads()
                .flat_map(|load| &load.recorded);
            traces.any(|trace| trace.format == TraceFormat::Monitor)
        },
    },
    Change {
        since: 4,
        before: "it did not count the hits of commands such as HGET and TTL as servers do",
        reach: of_requests,
        concerns: |old, _| {
            old.recording
                .first_plan()
                .operations()
                .any(|one| one.special_lookups().is_some())
        },
    },
    Change {
        since: 5,
        before: "it sent the recorded writes of a log whatever its reads found, and all in one database",
        reach: of_requests,
        concerns: |_, new| {
            new.recording
                .first_plan()
                .loads()
                .flat_map(|load| &load.recorded)
                .any(|trace| trace.is_log())
        },
    },
    Change {
        since: 5,
        before: "it calibrated `capacity` only for the first variant",
        reach: of_room,
        concerns: |old, new| {
            let is_first = old
                .recording
                .variants
                .first()
                .is_some_and(|first| first.label == old.variant.label);
            matches!(new.recording.first_plan().capacity, Capacity::Keys(_))
                && !is_first
                && old.limit() != new.limit()
        },
    },
    Change {
        since: 6,
        before: "it replayed a log without the keys that existed before it",
        reach: of_requests,
        concerns: |_, new| new.recording.first_plan().loads().any(Load::reacts),
    },
    Change {
        since: elements::STORED_SINCE,
        before: "its `{field}` and `{member}` did not name the stored elements",
        reach: of_key_sizes,
        concerns: |old, new| {
            same_templates::have_other_elements(
                old.recording.first_plan(),
                new.recording.first_plan(),
            )
        },
    },
    Change {
        since: 8,
        before: "it read deletes, appends and missing sizes in a log of memcached in another way",
        reach: of_requests,
        // A recording does not tell such a log from a trace of `cachebench record`, whose results are unchanged.
        concerns: |old, new| {
            new.recording.first_plan().has_traces_with_replies
                && of_requests(old, new) + of_key_sizes(old, new) > 0.0
        },
    },
    Change {
        since: 12,
        before: "it filled a pipeline of a `cycle` with the requests of several clients, which often had the same key",
        reach: |_, _| 1.0,
        concerns: |old, _| {
            let mut loads = old.recording.first_plan().loads();
            loads.any(|load| load.cycle.is_some() && load.pipeline > 1 && load.clients > 1)
        },
    },
    Change {
        since: 16,
        before: "it counted keys that were never read among the read ones",
        reach: |_, _| 1.0,
        concerns: |_, new| {
            new.recording
                .first_plan()
                .survival
                .groups
                .iter()
                .any(|group| group.was_read.is_some())
        },
    },
    Change {
        since: 16,
        before: "it counted only the items of memcached, and not its pages",
        reach: of_key_sizes,
        concerns: |_, new| new.recording.plan_of(&new.variant.label).is_on_memcached(),
    },
];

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

/// Returns why the results of a variant differ between the two recordings by design, if they do.
pub fn reasons(baseline: Measured<'_>, candidate: Measured<'_>) -> Vec<&'static Change> {
    let (old, new) = match baseline.behaviour() <= candidate.behaviour() {
        true => (baseline, candidate),
        false => (candidate, baseline),
    };
    let between = old.behaviour().saturating_add(1)..=new.behaviour();
    CHANGES
        .iter()
        .filter(|change| between.contains(&change.since) && (change.concerns)(old, new))
        .collect()
}

/// Whether the releases can explain any difference, provided that the settings are the same.
pub fn explain_all(baseline: Measured<'_>, candidate: Measured<'_>) -> bool {
    baseline.behaviour() != candidate.behaviour()
        && baseline.is_self_contained()
        && candidate.is_self_contained()
}

/// Returns how much worse than `before` the releases alone can have made `figure`, if the settings are the same.
pub fn explained(
    baseline: Measured<'_>,
    candidate: Measured<'_>,
    figure: &Figure,
    before: f64,
) -> f64 {
    if explain_all(baseline, candidate) {
        return f64::INFINITY;
    }
    let reach: f64 = reasons(baseline, candidate)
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
    let fills = baseline
        .recording
        .first_plan()
        .loads()
        .any(changes::fills_misses);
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
