//! Explains which keys are left at the end.

use super::run::{Run, Variant};
use super::subject::Subject;
use crate::sampled_lru::{differs_from_lru, directive};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::RunMeasure;
use cachebench_model::recording::metric::Selector;
use cachebench_model::{Family, PolicyKind};
use cachebench_verdicts::findings::topic::{Topic, survival_groups};

/// Returns the survival rates that were measured, in the order of the workload.
pub(super) fn groups<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let groups = survival_groups(run.recording).into_iter();
    groups.map(|group| Subject::new(run.plan, group)).collect()
}

pub(super) fn explain(run: &Run<'_>) -> Option<String> {
    if !run.is_about(Topic::Survival) {
        return None;
    } else if !run.is_compared {
        return evicted_nothing(run);
    }
    let told = like_chance(run, &run.subject_of(run.deciding()?)?);
    if told.is_some() || !run.experiment.varies(Dimension::TARGET) {
        return told;
    }
    run.variants
        .iter()
        .find_map(|variant| of_memcached(run, *variant))
}

/// Explains why sampled LRU keeps a group about as well as random eviction, if its deviations from exact LRU can account for that.
fn like_chance(run: &Run<'_>, group: &Subject<'_>) -> Option<String> {
    let Selector::Run(RunMeasure::GroupSurvival(index)) = group.selector else {
        return None;
    };
    let entries = run.contenders(group);
    let setting = |variant: Variant<'_>, name| directive(run.recording, variant.record, name);
    let random = entries.iter().find(|one| {
        setting(one.variant, "maxmemory-policy")
            .is_some_and(|name| PolicyKind::of(&name).family == Family::Random)
    })?;
    let lru = entries
        .iter()
        .find(|one| differs_from_lru(run.recording, one.variant.record))?;
    let keys = lru.variant.record.repetitions.first()?.survival.as_ref()?;
    let own = keys.groups.get(index)?;
    let wrongly_evicted = (1.0 - keys.fidelity) * keys.present as f64;
    let is_explained = own.written.saturating_sub(own.present) as f64 <= wrongly_evicted.ceil();
    // It saves less than a quarter of what chance loses.
    let is_close = lru.value - random.value < (1.0 - random.value) / 4.0 && lru.value < 1.0;
    (is_explained && is_close).then(|| {
        format!(
            "For the {}, {} did {} better than random eviction, because it compares only a sample of keys (`maxmemory-samples`).",
            group.kept().unwrap_or("keys"),
            lru.variant.label,
            if lru.value > random.value { "little" } else { "no" },
        )
    })
}

/// Explains the survival rates of a variant on memcached with its default queues, which surprise those who know the LRU of Redis.
fn of_memcached(run: &Run<'_>, variant: Variant<'_>) -> Option<String> {
    let plan = run.experiment.plan(variant.index);
    let mut directives = plan.directives.iter();
    let changes_queues =
        directives.any(|one| one.name.contains("lru") || one.name.contains("modern"));
    let mut samples = variant.record.samples();
    if !plan.is_on_memcached() || changes_queues || !samples.any(|sample| sample.evicted_keys > 0) {
        return None;
    }
    Some("By default, memcached protects a key only after its second read.".to_owned())
}

fn evicted_nothing(run: &Run<'_>) -> Option<String> {
    let repetitions = &run.variants.first()?.record.repetitions;
    let had_room = repetitions
        .iter()
        .all(|one| one.is_flood_without_evictions(run.plan));
    (had_room && !repetitions.is_empty())
        .then(|| "The flood evicted nothing, so this run does not test eviction.".to_owned())
}
