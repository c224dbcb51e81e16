//! What an answer says about the warm cache: that a run has not reached it, or its figures if they were computed.

use super::draft::Draft;
use super::ranking::listing;
use super::run::{Entry, Run, Variant};
use super::subject::Subject;
use cachebench_model::plan::Operation;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::steady_state::{Relation, SteadyState};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::is_optimal;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::warmth::are_steady;
use cachebench_verdicts::findings::{Value, relation};

/// Returns whether the answer needs no other word on how warm the caches were.
pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) -> bool {
    let Some((_, first)) = run
        .variants
        .iter()
        .find_map(|variant| variant.record.steady_state())
    else {
        return false;
    };
    match first.relation {
        Relation::Computed => tell_computed(run, first, draft),
        Relation::Filling => _ = tell_filling(run, draft),
        // A search warms up the size that it finds, but not the other sizes in its table.
        _ if run
            .chosen()
            .is_some_and(|cells| are_steady(run.recording, cells)) =>
        {
            draft.cite_derived("once warm", &entries(run, |state| state.hit_ratio), about);
            draft.note(
                "Other sizes need a longer warm-up, so compare them by the column “once warm”.",
            );
            return false;
        }
        _ => _ = tell_later_refusals(run, draft),
    }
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

fn tell_later_refusals(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let variant = run
        .variants
        .iter()
        .find(|variant| relation(variant.record) == Some(Relation::RefusesWritesLater))?;
    let (length, say) = warm_up(variant.record.steady_state()?.1);
    draft.begin_with(format!(
        "Not steady: the cache{} was still filling. After about {} it is full, and refuses writes, because it may not evict these keys.",
        run.with(&[variant.label]),
        say(length)
    ));
    Some(())
}

fn entries<'a>(run: &Run<'a>, figure: impl Fn(&SteadyState) -> Option<f64>) -> Vec<Entry<'a>> {
    run.each_variant(|variant| figure(variant.record.steady_state()?.1))
}

fn memory<'a>(run: &Run<'a>) -> Vec<Entry<'a>> {
    entries(run, |state| Some(state.used_memory_bytes as f64))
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
    let misses = entries(run, |state| {
        state
            .warm_up_s
            .and(state.hit_ratio)
            .and(Some(state.misses_per_s))
    });
    if !draft.cites(|metric| matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::MissRate))) {
        draft.cite_derived("misses/s", &misses, format::estimated_count);
    }
    if !draft.cites(|metric| metric == AnyMetric::Run(RunMeasure::UsedMemory)) {
        draft.cite_derived("memory", &memory(run), format::bytes);
    }
    draft.cite_derived(
        "keys",
        &entries(run, |state| Some(state.keys as f64)),
        format::short,
    );
    draft.cite_derived(
        "warm after",
        &entries(run, |state| Some(warm_up(state).0)),
        warm_up(first).1,
    );
    let has_ttl = |variant: &Variant<'_>| {
        let plan = run.experiment.plan(variant.index);
        let mut spaces = plan.key_traffic.iter().flat_map(|traffic| &traffic.spaces);
        plan.operations().any(Operation::expires) || spaces.any(|space| space.mean_ttl().is_some())
    };
    let expiry = if run.variants.iter().any(has_ttl) {
        ", including any waves of expiry"
    } else {
        ""
    };
    draft.note(format!("That is the steady state. “Warm after” is the time that an empty cache needs to come close to it{expiry}."));
    first
        .assumptions
        .iter()
        .for_each(|sentence| draft.note(sentence));
}

/// A predicted hit ratio is exact to half a point, but near 100% to much less.
fn about(hit_ratio: f64) -> String {
    let steps = if hit_ratio > 0.95 { 1000.0 } else { 100.0 };
    format::percent((hit_ratio * steps).round() / steps)
}

/// Sets the measured value of `subject` in the `worst` variant against that of its steady state.
pub(super) fn tell_unsteady(
    run: &Run<'_>,
    subject: &Subject<'_>,
    steady: &[Value],
    worst: usize,
    draft: &mut Draft,
) -> Option<()> {
    let (warm, variant) = (run.entries(steady), run.variant(worst)?);
    let (measured, (_, state)) = (
        variant.value(subject.selector)?,
        variant.record.steady_state()?,
    );
    let own = warm
        .iter()
        .find(|entry| entry.variant.index == worst)?
        .value;
    let is_about_hits = subject.phase.is_some();
    let names_memory = run
        .plan
        .answer_metrics()
        .any(|metric| metric.phase().is_none());
    let (unit, say_figure): (_, fn(f64) -> String) = if is_about_hits {
        (" hits", about)
    } else {
        ("", format::bytes)
    };
    let mut steady = say_figure(own);
    if is_about_hits {
        draft.cite_derived("once warm", &warm, about);
    }
    if is_about_hits && names_memory {
        steady = format!(
            "{steady} and {}",
            format::bytes(state.used_memory_bytes as f64)
        );
    }
    if names_memory || !is_about_hits {
        draft.cite_derived("warm memory", &memory(run), format::bytes);
    }
    let evicted = variant.evicted();
    let (length, say) = warm_up(state);
    let outlook = if state.relation == Relation::ExpiryWaves {
        format!(
            ", because keys that were stored together expire in waves; about {steady} on average"
        )
    } else if measured < own && evicted.is_none_or(|keys| keys < state.keys as f64) {
        format!(
            " while the cache was still filling; about {steady} once it is warm, after {}",
            say(length)
        )
    } else {
        format!(
            " before the cache had settled; about {steady} once it is warm, after {}",
            say(length)
        )
    };
    draft.say(format!(
        "Not steady: {}{unit}{}{outlook}.",
        subject.format(measured),
        run.with(&[variant.label])
    ));
    if run.is_compared && [Topic::HitRatio, Topic::Memory].contains(&run.topic) {
        draft.say(how_to_choose(run, warm, say_figure));
    }
    draft.note(advice(run, state.relation == Relation::ExpiryWaves));
    Some(())
}

fn how_to_choose(run: &Run<'_>, mut warm: Vec<Entry<'_>>, say_figure: fn(f64) -> String) -> String {
    // There are none for a policy in a script or for memcached, and a ranking without them could hide the winner.
    let is_unknown = |variant: &&Variant<'_>| {
        let will_refuse = relation(variant.record) == Some(Relation::RefusesWritesLater);
        let is_candidate = !will_refuse && variant.refused() == 0.0 && !is_optimal(variant.record);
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

fn advice(run: &Run<'_>, has_waves: bool) -> String {
    let longer = if has_waves {
        "Measure for several TTLs"
    } else if run.recording.is_plain_bench() {
        return "Add a longer `--warmup`.".to_owned();
    } else if run.plan.phases.iter().any(|phase| phase.lasts_until_steady) {
        "Measure for longer"
    } else {
        "Let a phase with `warm_up: auto` wait for that"
    };
    // A cache that refuses writes has no steady state.
    if run.affected(Variant::refused).is_empty() {
        format!("{longer}, or compute the steady state with `simulate --steady`.")
    } else {
        format!("{longer}.")
    }
}
