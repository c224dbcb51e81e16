//! Which keys are left at the end.

use super::draft::Draft;

use super::ranking::{self, contenders, tells_apart};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::list;
use crate::sampled_lru::{differs_from_lru, directive};
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::metric::RunMeasure;
use cachebench_model::recording::metric::Selector;
use cachebench_model::stats::format;
use cachebench_model::{Family, PolicyKind};

/// Returns the survival rates that were measured, in the order of the workload.
pub(super) fn groups<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let groups = (0..run.plan.survival.groups.len()).map(RunMeasure::GroupSurvival);
    let subjects = groups.map(|group| Subject::of_run(run.plan, group));
    subjects.filter(|one| run.has_measured(one)).collect()
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let groups = groups(run);
    if !run.is_compared {
        for group in &groups {
            if let Some(entry) = ranking::values(run, group).first() {
                draft.value(run, group, entry.value);
            }
        }
        let present = of_single(run, draft);
        draft.say(present);
        return draft.say(evicted_nothing(run));
    }
    let differing = groups.iter().find(|group| tells_apart(run, group));
    let Some(group) = differing.or(groups.first()) else {
        return;
    };
    let ranked = ranking::rank(run, group, draft);
    draft.say(ranked);
    groups.iter().for_each(|one| draft.cite(run, one));
    let trade_off = ranking::trade_off(run, &groups, draft);
    match like_chance(run, group) {
        Some(reason) => draft.say(reason),
        None => draft.say(trade_off),
    }
    let of_memcached = run.variants.iter().find_map(|one| of_memcached(run, *one));
    draft.say(of_memcached.filter(|_| run.matrix.varies(Dimension::TARGET)));
}

/// Explains why sampled LRU keeps a group about as well as random eviction, if its deviations from exact LRU can account for that.
fn like_chance(run: &Run<'_>, group: &Subject<'_>) -> Option<String> {
    let Selector::Run(RunMeasure::GroupSurvival(index)) = group.selector else {
        return None;
    };
    let entries = contenders(run, group);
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
            "For these keys, {} did {} better than random eviction, because it compares only a sample of keys (`maxmemory-samples`).",
            lru.variant.label,
            if lru.value > random.value { "little" } else { "no" },
        )
    })
}

/// Explains the survival rates of a variant on memcached with its default queues, which surprise those who know the LRU of Redis.
fn of_memcached(run: &Run<'_>, variant: Variant<'_>) -> Option<String> {
    let plan = run.plan.of_variant(variant.index);
    let mut directives = plan.directives.iter().chain(&variant.record.directives);
    let changes_queues =
        directives.any(|one| one.name.contains("lru") || one.name.contains("modern"));
    let mut samples = variant
        .record
        .repetitions
        .iter()
        .flat_map(|one| &one.samples);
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

/// Gives the survival rates of a workload that compares nothing.
pub(super) fn of_single(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    groups(run).iter().for_each(|one| draft.cite(run, one));
    let shares = groups(run).into_iter().filter_map(|group| {
        let share = ranking::values(run, &group).first()?.value;
        Some(format!("{} of the {}", format::percent(share), group.kept?))
    });
    let shares = Vec::from_iter(shares);
    (!shares.is_empty()).then(|| format!("The cache kept {}.", list(&shares)))
}

/// Gives the survival rates that are below 100%, for an answer about something else.
pub(super) fn losses(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let has_lost = |group: &Subject<'_>| {
        ranking::values(run, group)
            .iter()
            .any(|one| one.value < 1.0)
    };
    let group = groups(run).into_iter().find(has_lost)?;
    match run.is_compared {
        true => ranking::list(run, &group, draft),
        false => of_single(run, draft),
    }
}
