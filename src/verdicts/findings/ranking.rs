//! Ranks the variants of a recording by one metric. A variant is the best only if it is clearly ahead and has served its requests.

use super::{Conclusion, Doubt, Finding, Group, Grouping, Value, each_variant, relation};
use crate::difference::{self, chance};
use crate::gate::exact::is_simulated;
use crate::problems;
use cachebench_model::plan::Better;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::{RunMeasure, Topic};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Outcome, Recording, VariantRecord};
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::recording::warning;
use cachebench_support::lists::applying;
use cachebench_workload::simulated_policy::BELADY;

/// The policy of the embedded server that `survival.fidelity` compares with.
const EXACT_LRU: &str = "allkeys-lru-exact";

fn has_policy(variant: &VariantRecord, name: &str) -> bool {
    variant
        .directives
        .iter()
        .any(|directive| directive.value == name)
}

/// Whether the variant is a bound, and nothing that one could choose.
pub fn is_optimal(variant: &VariantRecord) -> bool {
    has_policy(variant, BELADY)
}

/// Whether the variant has the best value of `metric` by definition.
fn is_bound(variant: &VariantRecord, metric: Selector<'_>) -> bool {
    is_optimal(variant)
        || metric == Selector::Run(RunMeasure::Fidelity) && has_policy(variant, EXACT_LRU)
}

/// Returns the values of all variants that have measured `metric`, in the order of the workload.
pub fn values(recording: &Recording, metric: Selector<'_>) -> Vec<Value> {
    let mut values = each_variant(recording, |variant| metric.value(variant));
    for value in &mut values {
        value.error = metric.error(&recording.variants[value.variant]);
    }
    values
}

pub fn is_measured(recording: &Recording, metric: Selector<'_>) -> bool {
    !values(recording, metric).is_empty()
}

/// Whether a variant has a value of `metric`, or at least a lower bound.
pub fn is_known(recording: &Recording, metric: Selector<'_>) -> bool {
    let has_bound = |variant| metric.lower_bound(variant) > Some(0.0);
    is_measured(recording, metric) || recording.variants.iter().any(has_bound)
}

/// Returns the values from best to worst, without variants that their errors flatter, unless all have such errors.
pub fn contenders(recording: &Recording, metric: Selector<'_>) -> Vec<Value> {
    let mut values = values(recording, metric);
    let is_fair = |value: &Value| !chance::is_flattered(metric, &recording.variants[value.variant]);
    if values.iter().any(is_fair) {
        values.retain(is_fair);
    }
    values.sort_by(|a, b| match metric.definition().better {
        Better::Lower => a.value.total_cmp(&b.value),
        Better::Higher | Better::Neither => b.value.total_cmp(&a.value),
    });
    values
}

/// Whether `metric` differs between two variants by more than chance, and by enough to be seen in a table.
pub fn differs(metric: Selector<'_>, one: &VariantRecord, other: &VariantRecord) -> bool {
    let definition = metric.definition();
    let error = [one, other].map(|variant| metric.error(variant).unwrap_or(0.0));
    chance::of_variants(metric, [one, other]).is_some_and(|(values, evidence)| {
        (values[0] - values[1]).abs() >= error[0].hypot(error[1])
            && definition.unit.format(values[0]) != definition.unit.format(values[1])
            && difference::of(definition.better, values, 0.0, evidence).is_clear()
    })
}

/// Returns how many of the first of the sorted `values` chance cannot tell from the best one.
pub fn leaders(recording: &Recording, metric: Selector<'_>, values: &[Value]) -> usize {
    let record = |value: &Value| &recording.variants[value.variant];
    let last_close = |best| {
        values
            .iter()
            .rposition(|one| !differs(metric, record(best), record(one)))
    };
    values
        .first()
        .map_or(0, |best| last_close(best).unwrap_or(0) + 1)
}

/// Whether any two contenders differ by more than chance.
pub fn tells_apart(recording: &Recording, metric: Selector<'_>) -> bool {
    let values = contenders(recording, metric);
    leaders(recording, metric, &values) < values.len()
}

/// What keeps any variant of `recording` from being called the best.
pub fn unfairness(recording: &Recording) -> Vec<Doubt> {
    let mut relations = recording.variants.iter().filter_map(relation);
    applying([
        (relations.any(Relation::is_unsteady), Doubt::NotSteady),
        (recording.outcome != Outcome::Complete, Doubt::Incomplete),
        (
            recording.has_warning(warning::Kind::UnequalStarts),
            Doubt::UnequalStarts,
        ),
    ])
}

/// The room of a cache in keys or bytes. That of an unlimited one is the largest number.
pub fn room(variant: &VariantRecord) -> u64 {
    let first = variant.repetitions.first();
    let limit = first.and_then(|one| {
        one.capacity_keys
            .or(Some(one.maxmemory_bytes).filter(|bytes| *bytes > 0))
    });
    limit.unwrap_or(u64::MAX)
}

/// Whether the variants differ in a directive whose name `is_wanted`.
pub fn varies(recording: &Recording, is_wanted: impl Fn(&str) -> bool) -> bool {
    let variants = &recording.variants;
    let mut directives = variants.iter().flat_map(|one| &one.directives);
    directives.any(|one| {
        is_wanted(&one.name) && variants.iter().any(|other| !other.directives.contains(one))
    })
}

/// Whether the values of `dimension` are different tasks for a cache. More clients or smaller values are no achievement.
pub fn is_varied_load(dimension: &Dimension) -> bool {
    dimension.is_load() && dimension.labels.len() > 1
}

/// What makes the tasks of the variants with these `values` unequal. That the largest cache has the most hits is no news.
fn grouping(recording: &Recording, metric: Selector<'_>, values: &[Value]) -> Option<Grouping> {
    let experiment = &recording.experiment;
    if experiment.compares_loads() && experiment.dimensions().iter().any(is_varied_load) {
        return Some(Grouping::Load);
    }
    let has_sizes = is_simulated(recording) || varies(recording, |name| name == "maxmemory");
    let gains_from_size = matches!(
        metric.definition().topic,
        Topic::Reads | Topic::KeyFrequency | Topic::Survival | Topic::Fate
    );
    let room_of = |one: &Value| room(&recording.variants[one.variant]);
    let differ = values
        .windows(2)
        .any(|pair| room_of(&pair[0]) != room_of(&pair[1]));
    (has_sizes && gains_from_size && differ).then_some(Grouping::Size)
}

/// The contenders in order, with all doubts, but without a judgement.
pub fn order(recording: &Recording, metric: Selector<'_>) -> Finding {
    let mut finding = Finding::with(
        recording,
        metric,
        Conclusion::Order,
        contenders(recording, metric),
    );
    let Finding {
        values: shown,
        doubts,
        ..
    } = &mut finding;
    let record = |value: &Value| &recording.variants[value.variant];
    let all = values(recording, metric).into_iter();
    let flattered = all.filter(|one| chance::is_flattered(metric, record(one)));
    doubts.extend(flattered.map(|one| Doubt::FailedRequests {
        variant: one.variant,
    }));
    doubts.extend(shown.iter().find_map(|one| {
        let length_s = chance::deciding_pause_s(metric, record(one), record(&shown[0]))?;
        Some(Doubt::SinglePause {
            variant: one.variant,
            length_s,
        })
    }));
    let has_warning = |one: &Value| {
        !recording
            .warnings_about(&record(one).label, metric.phase(), metric.definition().kind)
            .is_empty()
    };
    // The warnings of a simulation do not say which figures they concern.
    if shown.len() > 1 && !is_simulated(recording) && shown.iter().any(has_warning) {
        doubts.push(Doubt::Warning);
    }
    doubts.extend(unfairness(recording));
    finding
}

/// Finds which variant is the best, or that none clearly is.
pub fn rank(recording: &Recording, metric: Selector<'_>) -> Finding {
    let mut finding = order(recording, metric);
    let record = |value: &Value| &recording.variants[value.variant];
    let (bounds, real): (Vec<Value>, Vec<Value>) = finding
        .values
        .iter()
        .partition(|one| is_bound(record(one), metric));
    let optimum = bounds
        .iter()
        .find(|one| is_optimal(record(one)) && !real.is_empty())
        .map(|one| one.value);
    if !real.is_empty() {
        finding.values = real;
    }
    let is_judged = metric.definition().better != Better::Neither
        && finding.busy_share().is_none()
        && unfairness(recording).is_empty()
        && finding.values.iter().all(|value| {
            !chance::is_flattered(metric, record(value))
                && problems::spoiler(recording, record(value), metric).is_none()
        });
    let leaders_of = |values: &[Value]| {
        if is_judged {
            leaders(recording, metric, values)
        } else {
            0
        }
    };
    if let Some(by) = grouping(recording, metric, &finding.values) {
        let groups = groups(recording, by, &finding.values).into_iter();
        let groups = groups.map(|values| Group {
            leaders: leaders_of(&values),
            values,
        });
        finding.conclusion = Conclusion::RankingByGroup {
            by,
            groups: groups.collect(),
        };
    } else if is_judged {
        finding.conclusion = Conclusion::Ranking {
            leaders: leaders_of(&finding.values),
            optimum,
        };
    }
    finding
}

/// Divides the `values` by their size or load. Those of each group keep their order.
fn groups(recording: &Recording, by: Grouping, values: &[Value]) -> Vec<Vec<Value>> {
    let load = |variant: usize| recording.experiment.label(variant, is_varied_load);
    let key = |one: &Value| match by {
        Grouping::Size => room(&recording.variants[one.variant]),
        Grouping::Load => (0..one.variant)
            .find(|earlier| load(*earlier) == load(one.variant))
            .unwrap_or(one.variant) as u64,
    };
    let mut values = values.to_vec();
    values.sort_by_cached_key(key);
    values
        .chunk_by(|a, b| key(a) == key(b))
        .map(<[Value]>::to_vec)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::PhaseMeasure;
    use cachebench_model::recording::fixture::lru_flood;
    use cachebench_model::recording::metric::Scope;

    const READ_KEYS: Selector<'_> = Selector::Run(RunMeasure::GroupSurvival(0));

    fn labels<'a>(recording: &'a Recording, finding: &Finding) -> Vec<&'a str> {
        finding
            .values
            .iter()
            .map(|one| recording.variants[one.variant].label.as_str())
            .collect()
    }

    #[test]
    fn a_variant_that_refused_writes_is_not_ranked() {
        let recording = lru_flood();
        let finding = rank(&recording, READ_KEYS);
        let refusing = recording
            .variants
            .iter()
            .position(|one| one.label == "noeviction")
            .unwrap();
        assert!(!labels(&recording, &finding).contains(&"noeviction"));
        assert!(
            finding
                .doubts
                .contains(&Doubt::FailedRequests { variant: refusing })
        );
        assert_eq!(finding.metric, "survival.read");
    }

    #[test]
    fn variants_that_all_refused_writes_keep_their_values_and_their_doubt() {
        let mut recording = lru_flood();
        recording.variants.retain(|one| one.label == "noeviction");
        let finding = rank(&recording, READ_KEYS);
        assert_eq!(
            (&finding.conclusion, finding.leaves_out(0)),
            (&Conclusion::Order, false)
        );
        assert_eq!(finding.doubts, [Doubt::FailedRequests { variant: 0 }]);
    }

    #[test]
    fn a_run_that_ended_early_has_an_order_but_no_winner() {
        let mut recording = lru_flood();
        assert!(matches!(
            rank(&recording, READ_KEYS).conclusion,
            Conclusion::Ranking { .. }
        ));
        recording.outcome = Outcome::Interrupted;
        let finding = rank(&recording, READ_KEYS);
        assert_eq!(finding.conclusion, Conclusion::Order);
        assert!(finding.doubts.contains(&Doubt::Incomplete));
    }

    #[test]
    fn a_busy_machine_is_a_doubt_on_a_latency_and_not_on_the_keys() {
        let mut recording = lru_flood();
        let flood = &mut recording.variants[0].repetitions[0].phases[2];
        (flood.elapsed_s, flood.client_delayed_s) = (10.0, 5.0);
        let p99 = Scope::phase("flood").metric(PhaseMeasure::LatencyPercentile(99.0));
        assert_eq!(
            Finding::measurement(&recording, p99).busy_share(),
            Some(0.5)
        );
        assert_eq!(rank(&recording, p99).conclusion, Conclusion::Order);
        assert_eq!(rank(&recording, READ_KEYS).busy_share(), None);
    }
}
