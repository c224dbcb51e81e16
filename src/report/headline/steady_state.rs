//! What an answer says about the warm cache: that a run has not reached it, or its figures if they were computed.

use super::model::Series;
use super::ranking::listing;
use super::run::{Entry, Run, Variant};
use super::subject::Subject;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Operation, Unit};
use cachebench_model::recording::steady_state::{Relation, SteadyState};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::is_optimal;
use cachebench_verdicts::findings::{Basis, Conclusion, Value, relation};
use cachebench_verdicts::problems::warmth::warm_up;

fn states<'a>(run: &Run<'a>) -> impl Iterator<Item = (usize, &'a SteadyState)> {
    run.variants
        .iter()
        .filter_map(|variant| Some((variant.index, variant.record.steady_state()?.1)))
}

/// A predicted hit ratio is exact to half a point, but near 100% to much less.
fn about(unit: Unit, value: f64) -> String {
    let steps = if value > 0.95 { 1000.0 } else { 100.0 };
    unit.format(if unit == Unit::Share {
        (value * steps).round() / steps
    } else {
        value
    })
}

/// Sets the measured value of `subject` in the `worst` variant against that of its steady state.
pub(super) fn tell(
    run: &Run<'_>,
    subject: &Subject<'_>,
    steady: &[Value],
    worst: usize,
) -> Option<String> {
    let unit = subject.selector.definition().unit;
    let variant = run.variant(worst)?;
    let measured = variant.value(subject.selector)?;
    let (_, state) = variant.record.steady_state()?;
    let own = steady.iter().find(|value| value.variant == worst)?.value;
    let warm = about(unit, own);
    let outlook = if state.relation == Relation::ExpiryWaves {
        format!(", because keys that were stored together expire in waves; about {warm} on average")
    } else if measured < own
        && variant
            .evicted()
            .is_none_or(|keys| keys < state.keys as f64)
    {
        format!(
            " while the cache was still filling; about {warm} once it is warm, after {}",
            warm_up(state)
        )
    } else {
        format!(
            " before the cache had settled; about {warm} once it is warm, after {}",
            warm_up(state)
        )
    };
    let hits = if unit == Unit::Share { " hits" } else { "" };
    let told = format!(
        "Not steady: {}{hits}{}{}{outlook}.",
        subject.format(measured),
        subject.part_after("for"),
        run.with(&[variant.label])
    );
    Some(if run.is_compared {
        format!("{told} {}", how_to_choose(run, run.entries(steady), unit))
    } else {
        told
    })
}

fn how_to_choose(run: &Run<'_>, mut warm: Vec<Entry<'_>>, unit: Unit) -> String {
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
        listing(run, &warm, |value| about(unit, value))
    )
}

pub(super) fn series(run: &Run<'_>) -> Vec<Series> {
    let column = |name, text: &dyn Fn(&SteadyState) -> Option<String>| Series {
        values: states(run)
            .filter_map(|(index, state)| Some((index, text(state)?)))
            .collect(),
        ..Series::named(name)
    };
    let memory = |state: &SteadyState| Some(format::bytes(state.used_memory_bytes as f64));
    let asks_for_memory = run.asks_for(|metric| {
        matches!(
            metric,
            AnyMetric::Run(RunMeasure::UsedMemory | RunMeasure::FinalMemory)
        )
    });
    if run.basis == Basis::Steady {
        let asks_for_misses =
            run.asks_for(|metric| matches!(metric, AnyMetric::Phase(_, _, PhaseMeasure::MissRate)));
        let has_misses = |state: &SteadyState| {
            state.warm_up_s.is_some() && state.hit_ratio.is_some() && !asks_for_misses
        };
        return vec![
            column("misses/s", &|state| {
                has_misses(state).then(|| format::estimated_count(state.misses_per_s))
            }),
            column("memory", &|state| {
                if asks_for_memory { None } else { memory(state) }
            }),
            column("keys", &|state| Some(format::short(state.keys as f64))),
            column("warm after", &|state| Some(warm_up(state))),
        ];
    }
    let once_warm = match (
        run.findings.first().map(|finding| &finding.conclusion),
        run.deciding_metric(),
    ) {
        (Some(Conclusion::NotSteady { steady, .. }), Some(AnyMetric::Phase(..))) => {
            Series::named("once warm").with(&run.entries(steady), |value| about(Unit::Share, value))
        }
        // A search warms up the size that it finds, but not the other sizes in its table.
        (Some(Conclusion::SmallestSize { .. }), _) => Series {
            note: Some(
                "Other sizes need a longer warm-up, so compare them by the column “once warm”.",
            ),
            ..column("once warm", &|state| {
                Some(about(Unit::Share, state.hit_ratio?))
            })
        },
        _ => Series::default(),
    };
    vec![
        once_warm,
        column("warm memory", &|state| {
            if asks_for_memory && state.relation != Relation::Filling {
                memory(state)
            } else {
                None
            }
        }),
    ]
}

/// Explains a computed steady state, or says how to reach one that a run has missed.
pub(super) fn notes(run: &Run<'_>) -> Vec<String> {
    let Some((_, first)) = states(run).next() else {
        return Vec::new();
    };
    if run.basis == Basis::Steady {
        let has_ttl = run.experiment.plans().any(|plan| {
            let mut spaces = plan.key_traffic.iter().flat_map(|traffic| &traffic.spaces);
            plan.operations().any(Operation::expires)
                || spaces.any(|space| space.mean_ttl().is_some())
        });
        let expiry = if has_ttl {
            ", including any waves of expiry"
        } else {
            ""
        };
        let note = format!(
            "That is the steady state. “Warm after” is the time that an empty cache needs to come close to it{expiry}."
        );
        return [&[note], &first.assumptions[..]].concat();
    }
    if !matches!(
        run.findings.first().map(|finding| &finding.conclusion),
        Some(Conclusion::NotSteady { .. })
    ) {
        return Vec::new();
    }
    let longer = if states(run).any(|(_, state)| state.relation == Relation::ExpiryWaves) {
        "Measure for several TTLs"
    } else if run.recording.is_plain_bench() {
        return vec!["Add a longer `--warmup`.".to_owned()];
    } else if run.plan.phases.iter().any(|phase| phase.lasts_until_steady) {
        "Measure for longer"
    } else {
        "Let a phase with `warm_up: auto` wait for that"
    };
    // A cache that refuses writes has no steady state.
    let computed = if run.affected(Variant::refused).is_empty() {
        ", or compute the steady state with `simulate --steady`"
    } else {
        ""
    };
    vec![format!("{longer}{computed}.")]
}
