//! Says when a result comes from how the workload is set up, and not from the cache.

use super::run::{Run, Variant};
use super::speed;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::AnyMetric;
use cachebench_model::plan::metric::PhaseMeasure::{HitRatio, Hits, Misses};
use cachebench_model::plan::{
    Effect, FollowUp, FollowUpCondition, KeyDistribution, Load, Phase, PhaseEnd,
};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::warning::Kind;
use cachebench_verdicts::findings::ranking::varies;
use cachebench_verdicts::findings::topic::{Topic, has_evicted};
use cachebench_verdicts::findings::{Basis, sizes};

/// A cause that explains the misses of a smaller share of the reads is not worth a sentence.
const SHARE_MIN: f64 = 0.01;

pub(super) fn tell(run: &Run<'_>) -> Vec<String> {
    if !matches!(
        run.topic,
        Topic::HitRatio | Topic::Survival | Topic::Speed | Topic::Memory
    ) || !run.is_complete()
    {
        return Vec::new();
    }
    // A node that fails or is replaced takes its count of evictions with it.
    let has_kept_all =
        |variant: &Variant<'_>| variant.refused() == 0.0 && variant.evicted() == Some(0.0);
    let had_room = run.plan.events.is_empty() && run.variants.iter().all(has_kept_all);
    let tests_eviction = varies(run.recording, |name| name.starts_with("maxmemory"))
        || run.experiment.varies(Dimension::CAPACITY);
    let asked = run.findings.iter().filter_map(|finding| finding.about);
    let mut metrics = asked.chain(speed::misses(run).and_then(|hits| hits.metric));
    let cause = metrics.find_map(|metric| match metric {
        // The answer of `simulate --objective` already says whether the cache was warm.
        AnyMetric::Phase(index, _, HitRatio | Hits | Misses)
            if !sizes::is_search(run.recording) =>
        {
            cause_of_misses(run, index, had_room && !tests_eviction)
        }
        _ => None,
    });
    let is_untested =
        had_room && tests_eviction && (run.chosen().is_none() || run.basis == Basis::Measured);
    let untested = is_untested
        .then(|| "No variant evicted a key, so this run does not test eviction.".to_owned());
    cause.into_iter().chain(untested).collect()
}

fn cause_of_misses(run: &Run<'_>, index: usize, had_room: bool) -> Option<String> {
    let phase = run.plan.phases.get(index)?;
    let load = phase.load()?;
    let scope = Scope::phase(&phase.name);
    let matters = |most: fn(&Variant<'_>) -> f64| {
        run.variants.iter().any(|variant| {
            let [hits, misses] =
                [Hits, Misses].map(|count| variant.value(scope.metric(count)).unwrap_or(0.0));
            misses.min(most(variant)) > SHARE_MIN * (hits + misses)
        })
    };
    let is_warm = |variant: &Variant<'_>| {
        variant
            .record
            .hit_ranges(|name| name == phase.name)
            .is_some()
    };
    let has_other_cause = run.recording.has_warning(Kind::NoRoomForKeys)
        || run.plan.application.is_some()
        || run.plan.existing_keys.is_some();
    if !matters(|_| f64::INFINITY) || has_other_cause || run.variants.iter().any(is_warm) {
        return None;
    }
    let is_cold = run.plan.starts_empty(index);
    let place = run.in_phase(&phase.name);
    let room = if had_room { " and never filled" } else { "" };
    if !refills(run, phase) && (is_cold || !reads_once(load)) {
        let cold = if is_cold {
            "The cache started empty, and nothing"
        } else if has_evicted(run.recording) {
            "The full cache evicted keys, and nothing"
        } else {
            "Nothing"
        };
        Some(without_refills(cold, &place))
    } else if is_cold && matters(most_keys) {
        Some(format!(
            "The cache started empty{room}, so the result{place} includes cold misses."
        ))
    } else {
        // The fates of the keys say more about these misses.
        (had_room && !run.plan.follows_fates()).then(|| {
            "The cache never filled, so more memory would not prevent these misses.".to_owned()
        })
    }
}

/// Whether anything writes a key after it has missed. A trace may contain such writes itself, unless it has no hit at all.
pub(super) fn refills(run: &Run<'_>, phase: &Phase) -> bool {
    let Some(load) = phase.load() else {
        return false;
    };
    let is_refill = |follow: FollowUp| {
        let followers = std::iter::successors(Some(follow), |last| {
            load.operations.get(last.operation)?.follow
        });
        follow.when == FollowUpCondition::Miss
            || followers
                .take(load.operations.len())
                .any(|next| load.operations[next.operation].effect == Effect::Write)
    };
    let has_hits =
        |variant: &Variant<'_>| variant.value(Scope::phase(&phase.name).metric(Hits)) != Some(0.0);
    let mut follow_ups = load
        .operations
        .iter()
        .filter_map(|operation| operation.follow);
    follow_ups.any(is_refill)
        || (load.recorded.as_ref())
            .is_some_and(|trace| trace.is_log() || run.variants.iter().any(has_hits))
}

pub(super) fn without_refills(beginning: &str, place: &str) -> String {
    format!(
        "{beginning} refills a key after a miss{place} (`on_miss: set` in a workload does that)."
    )
}

/// A warm cache would have saved at most one miss for each key that it holds.
fn most_keys(variant: &Variant<'_>) -> f64 {
    let samples = variant.record.samples();
    let keys = samples
        .map(|sample| sample.keys)
        .max()
        .filter(|keys| *keys > 0);
    let keys = keys.or_else(|| variant.record.repetitions.first()?.capacity_keys);
    keys.map_or(f64::INFINITY, |keys| keys as f64)
}

/// Such a phase only looks which keys are there, and a refill would gain it no hit.
fn reads_once(load: &Load) -> bool {
    let keys = load.keys.end.saturating_sub(load.keys.start);
    load.order == KeyDistribution::Sequential
        && matches!(load.until, PhaseEnd::Count(count) if count <= keys)
}
