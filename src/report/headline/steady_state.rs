//! What an answer says about the warm cache: that a run has not reached it, or its figures if they were computed.

use super::draft::Draft;
use super::ranking::{Entry, is_optimal, listing};
use super::run::{Run, Variant};
use cachebench_model::plan::Operation;
use cachebench_model::plan::metric::{PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::steady_state::{Relation, SteadyState};
use cachebench_model::stats::format;

/// Returns whether the answer needs no other word on how warm the caches were.
pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) -> bool {
    let Some((_, first)) = run
        .variants
        .iter()
        .find_map(|variant| variant.record.steady_state())
    else {
        return false;
    };
    if first.relation == Relation::Computed {
        tell_computed(run, first, draft);
        return true;
    }
    if first.relation == Relation::Filling {
        tell_filling(run, draft);
        return true;
    }
    if tell_larger_caches(run, draft) {
        return false;
    }
    tell_unsteady(run, draft);
    tell_later_refusals(run, draft);
    true
}

/// A search warms up the size that it finds. Returns whether only the other sizes in its table were not warm.
fn tell_larger_caches(run: &Run<'_>, draft: &mut Draft) -> bool {
    let unsteady = entries(run, |state| state.relation.is_unsteady().then_some(0.0));
    let is_chosen = |entry: &Entry<'_>| {
        draft
            .chosen
            .iter()
            .any(|(index, _)| *index == entry.variant.index)
    };
    if draft.chosen.is_empty() || unsteady.iter().any(is_chosen) {
        return false;
    }
    draft.cite_derived("once warm", &entries(run, |state| state.hit_ratio), about);
    draft.say(
        "Other sizes need a longer warm-up, so compare them by the column “once warm”.".to_owned(),
    );
    true
}

/// The warm figures are unknown, so only the longest warm-up is told.
fn tell_filling(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let warm_ups = entries(run, |state| Some(warm_up(state).0));
    let slowest = warm_ups.iter().max_by(|a, b| a.value.total_cmp(&b.value))?;
    let (length, say) = warm_up(slowest.variant.record.steady_state()?.1);
    draft.begin_with(format!(
        "Not steady: the cache{} was still filling, and has more hits once it is warm. Give it a warm-up of at least {}.",
        run.with(&[slowest.variant.label]),
        say(length)
    ));
    Some(())
}

fn tell_later_refusals(run: &Run<'_>, draft: &mut Draft) {
    let refusing = run.variants.iter().find_map(|variant| {
        let (_, state) = variant.record.steady_state()?;
        (state.relation == Relation::RefusesWritesLater).then_some((variant, state))
    });
    if let Some((variant, state)) = refusing {
        let (length, say) = warm_up(state);
        draft.begin_with(format!(
            "Not steady: the cache{} was still filling. After about {} it is full, and refuses writes, because it may not evict these keys.",
            run.with(&[variant.label]),
            say(length)
        ));
    }
}

fn entries<'a>(run: &Run<'a>, figure: impl Fn(&SteadyState) -> Option<f64>) -> Vec<Entry<'a>> {
    let entry = |variant: &Variant<'a>| {
        Some(Entry {
            variant: *variant,
            value: figure(variant.record.steady_state()?.1)?,
        })
    };
    run.variants.iter().filter_map(entry).collect()
}

/// The length of a warm-up in seconds or requests, and how to say it.
fn warm_up(state: &SteadyState) -> (f64, fn(f64) -> String) {
    match state.warm_up_s {
        Some(seconds) => (seconds, roughly),
        None => (state.warm_up_requests as f64, |requests| {
            format!("{} requests", format::estimated_count(requests))
        }),
    }
}

fn roughly(seconds: f64) -> String {
    let units = [
        (31_557_600.0, "years"),
        (86_400.0, "days"),
        (3600.0, "h"),
        (60.0, "min"),
    ];
    let (unit_s, name) = units
        .into_iter()
        .find(|(unit_s, _)| seconds >= 2.0 * unit_s)
        .unwrap_or((1.0, "s"));
    format!(
        "{} {name}",
        format::estimated_count((seconds / unit_s).max(0.1))
    )
}

fn tell_computed(run: &Run<'_>, first: &SteadyState, draft: &mut Draft) {
    let warm_ups = entries(run, |state| Some(warm_up(state).0));
    let say = warm_up(first).1;
    let misses = entries(run, |state| {
        state
            .warm_up_s
            .and(state.hit_ratio)
            .and(Some(state.misses_per_s))
    });
    draft.cite_derived("misses/s", &misses, format::estimated_count);
    if !run.plan.answer_metrics().any(|metric| {
        metric == cachebench_model::plan::metric::AnyMetric::Run(RunMeasure::UsedMemory)
    }) {
        draft.cite_derived(
            "memory",
            &entries(run, |state| Some(state.used_memory_bytes as f64)),
            format::bytes,
        );
    }
    draft.cite_derived(
        "keys",
        &entries(run, |state| Some(state.keys as f64)),
        format::short,
    );
    draft.cite_derived("warm after", &warm_ups, say);
    let is_chosen = |entry: &&Entry<'_>| {
        draft.chosen.is_empty()
            || draft
                .chosen
                .iter()
                .any(|(index, _)| *index == entry.variant.index)
    };
    let [shortest, longest] = [f64::min, f64::max].map(|pick| {
        say(warm_ups
            .iter()
            .filter(is_chosen)
            .map(|entry| entry.value)
            .reduce(pick)
            .unwrap_or(0.0))
    });
    let time = format::range(&shortest, &longest);
    let has_ttl = |variant: &Variant<'_>| {
        let plan = run.plan.of_variant(variant.index);
        let mut spaces = plan.key_traffic.iter().flat_map(|traffic| &traffic.spaces);
        plan.operations().any(Operation::expires) || spaces.any(|space| space.mean_ttl().is_some())
    };
    let expiry = if run.variants.iter().any(has_ttl) {
        ", including the first waves of expiry"
    } else {
        ""
    };
    draft.say(format!(
        "That is the steady state, which an empty cache comes close to after about {time}{expiry}."
    ));
    first
        .assumptions
        .iter()
        .for_each(|sentence| draft.say(sentence.clone()));
}

/// A predicted hit ratio is exact to half a point, but near 100% to much less.
fn about(hit_ratio: f64) -> String {
    let steps = if hit_ratio > 0.95 { 1000.0 } else { 100.0 };
    format::percent((hit_ratio * steps).round() / steps)
}

/// When a figure was `measured`, whose value in the steady `state` is that of `warm`.
fn moment(warm: &Entry<'_>, measured: f64, state: &SteadyState) -> &'static str {
    let evicted = warm.variant.value(Selector::Run(RunMeasure::EvictedKeys));
    if measured < warm.value && evicted.is_none_or(|keys| keys < state.keys as f64) {
        "while the cache was still filling"
    } else {
        "before the cache had settled"
    }
}

fn tell_unsteady(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let has =
        |relation| !entries(run, |state| (state.relation == relation).then_some(0.0)).is_empty();
    let is_about_hits = (has(Relation::OtherHitRatio) || has(Relation::ExpiryWaves))
        && !(has(Relation::LessMemory) && draft.topic == super::Topic::Memory);
    let hit_ratios = entries(run, |state| state.hit_ratio);
    let memory = entries(run, |state| Some(state.used_memory_bytes as f64));
    let (phase, _) = memory.first()?.variant.record.steady_state()?;
    let (warm, selector) = if is_about_hits {
        (
            &hit_ratios,
            Scope::phase(&phase.name).metric(PhaseMeasure::HitRatio),
        )
    } else {
        (&memory, Selector::Run(RunMeasure::UsedMemory))
    };
    let gap = |entry: &Entry<'_>| {
        (entry.value - entry.variant.value(selector).unwrap_or(entry.value)).abs()
    };
    let is_unsteady = |entry: &&Entry<'_>| {
        let state = entry.variant.record.steady_state();
        state.is_some_and(|(_, state)| {
            state.relation.is_unsteady() && state.relation != Relation::RefusesWritesLater
        })
    };
    let unsteady = warm.iter().filter(is_unsteady);
    let worst = unsteady.max_by(|a, b| gap(a).total_cmp(&gap(b)))?;
    let (measured, (_, state)) = (
        worst.variant.value(selector)?,
        worst.variant.record.steady_state()?,
    );
    let names_memory = run
        .plan
        .answer_metrics()
        .any(|metric| metric.phase().is_none());
    let (found, unit, say_figure): (_, _, fn(f64) -> String) = if is_about_hits {
        (format::percent(measured), " hits", about)
    } else {
        (format::bytes(measured), "", format::bytes)
    };
    let mut steady = say_figure(worst.value);
    if is_about_hits && names_memory {
        steady = [steady, format::bytes(state.used_memory_bytes as f64)].join(" and ");
    }
    if run.is_compared {
        draft.begin_with(how_to_choose(run, warm.clone(), say_figure));
    } else {
        draft.retract(&selector.name(run.plan));
    }
    let outlook = outlook(worst, measured, state, &steady);
    draft.begin_with(format!(
        "Not steady: {found}{unit}{}{outlook}.",
        run.with(&[worst.variant.label])
    ));
    if is_about_hits {
        draft.cite_derived("once warm", &hit_ratios, about);
    }
    if names_memory || !is_about_hits {
        draft.cite_derived("warm memory", &memory, format::bytes);
    }
    draft.add(advice(run, state.relation == Relation::ExpiryWaves).to_owned());
    Some(())
}

fn how_to_choose(run: &Run<'_>, mut warm: Vec<Entry<'_>>, say_figure: fn(f64) -> String) -> String {
    // There are none for a policy in a script or for memcached, and a ranking without them could hide the winner.
    let is_unknown = |variant: &&Variant<'_>| {
        let will_refuse = variant
            .record
            .steady_state()
            .is_some_and(|(_, state)| state.relation == Relation::RefusesWritesLater);
        let is_candidate = !will_refuse && variant.refused() == 0.0 && !is_optimal(**variant);
        is_candidate
            && warm
                .iter()
                .all(|entry| entry.variant.index != variant.index)
    };
    if let Some(unknown) = run.variants.iter().find(is_unknown) {
        return format!(
            "The warm figures of {} are unknown, so lengthen the warm-up before you choose.",
            unknown.label
        );
    }
    warm.sort_by(|a, b| b.value.total_cmp(&a.value));
    format!(
        "Choose by the warm figures: {}.",
        listing(run, &warm, say_figure)
    )
}

/// Says why the `measured` figure is not the `steady` one, and when the cache gets there.
fn outlook(entry: &Entry<'_>, measured: f64, state: &SteadyState, steady: &str) -> String {
    if state.relation == Relation::ExpiryWaves {
        return format!(
            ", because keys that were stored together expire in waves; about {steady} on average"
        );
    }
    let ((length, say), moment) = (warm_up(state), moment(entry, measured, state));
    format!(
        " {moment}; about {steady} once it is warm, after {}",
        say(length)
    )
}

fn advice(run: &Run<'_>, has_waves: bool) -> &'static str {
    if has_waves {
        "Measure for several TTLs, or compute the steady state with `simulate --steady`."
    } else if run.recording.is_plain_bench() {
        "Add a longer `--warmup`."
    } else if run.plan.phases.iter().any(|phase| phase.lasts_until_steady) {
        "Measure for longer, or compute the steady state with `simulate --steady`."
    } else {
        "A phase with `warm_up: auto` waits for that, and `simulate --steady` computes it."
    }
}
