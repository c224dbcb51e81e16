//! Which exact results differ between releases of cachebench by design. A gate cannot tell such a difference from a regression.

use super::exact::SIMULATED;
use crate::model::plan::{Capacity, Database, Effect, Load, Operation, Plan, TraceFormat, Ttl};
use crate::model::recording::provenance::{BEHAVIOUR, Provenance};
use crate::model::recording::records::{Recording, Repetition, VariantRecord};

/// A variant of a recording.
#[derive(Clone, Copy)]
pub(crate) struct Measured<'a> {
    pub(crate) recording: &'a Recording,
    pub(crate) provenance: &'a Provenance,
    pub(crate) variant: &'a VariantRecord,
}

impl Measured<'_> {
    fn behaviour(self) -> u32 {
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

    fn limit(self) -> Option<u64> {
        let first: Option<&Repetition> = self.variant.repetitions.first();
        first.map(|one| one.maxmemory_bytes)
    }
}

/// A change by design.
#[derive(Debug)]
pub(crate) struct Change {
    /// The first behaviour that has it.
    since: u32,
    /// What the earlier releases did.
    pub(crate) before: &'static str,
    /// Whether it has changed only figures of memory, and not all that depend on the keys.
    pub(crate) is_only_memory: bool,
    /// Whether it has affected a variant that was measured before it and after it.
    concerns: fn(Measured<'_>, Measured<'_>) -> bool,
}

static CHANGES: &[Change] = &[
    Change {
        since: 2,
        before: "its embedded server counted memory in another way",
        is_only_memory: true,
        concerns: |old, _| old.behaviour() == 1,
    },
    Change {
        since: 2,
        before: "its virtual clock stood still within a phase",
        is_only_memory: false,
        concerns: |old, new| old.behaviour() == 1 && time_matters(old, new),
    },
    Change {
        since: 3,
        before: "it assumed the same `nominal_rate` for caches of all sizes",
        is_only_memory: false,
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
        concerns: |old, _| {
            let application = old.recording.plan.application.as_deref();
            application.is_some_and(|one| matches!(one.origin.database, Database::Postgres { .. }))
        },
    },
    Change {
        since: 4,
        before: "it left out more commands of a log, and counted its hits in another way",
        is_only_memory: false,
        concerns: |old, _| {
            let mut traces = old.recording.plan.loads().flat_map(|load| &load.recorded);
            traces.any(|trace| trace.format == TraceFormat::Monitor)
        },
    },
    Change {
        since: 4,
        before: "it did not count the hits of commands such as HGET and TTL as servers do",
        is_only_memory: false,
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
        concerns: |old, _| {
            let server = &old.recording.server;
            let counted = server.configuration.get("server");
            server.target == SIMULATED && counted.is_some_and(|name| name != "embedded")
        },
    },
];

/// Stands for the changes of releases after this one.
static UNKNOWN: Change = Change {
    since: BEHAVIOUR + 1,
    before: "this release does not know what has changed since",
    is_only_memory: false,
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

/// Time decides which keys are evicted and which expire, but not whether a cache becomes full.
fn time_matters(old: Measured<'_>, new: Measured<'_>) -> bool {
    old.has(|evicted, expired| evicted > 0 || expired > 0) || new.has(|_, expired| expired > 0)
}

/// Returns why the results of a variant differ between the two recordings by design, if they do.
pub(crate) fn reasons(baseline: Measured<'_>, candidate: Measured<'_>) -> Vec<&'static Change> {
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
