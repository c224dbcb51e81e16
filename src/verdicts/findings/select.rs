//! Selects the findings that answer a workload's question.

use super::topic::Topic;
use super::{Finding, application, contrasts, objectives, outage, ranking, sizes, warmth};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;

/// What a run or a simulation has found.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    pub topic: Topic,
    /// The first one answers the question. The others qualify it, or have the values of further metrics.
    pub findings: Vec<Finding>,
}

/// A workload with sizes and objectives asks for the smallest size, and otherwise about the metrics in its `answer`. Without these, the
/// topic follows from what its variants vary and from what has happened.
pub fn answer(recording: &Recording) -> Answer {
    let plan = recording.first_plan();
    let mut named: Vec<_> = plan
        .answer_metrics()
        .filter_map(|metric| Selector::of(plan, metric))
        .collect();
    named.sort_by_key(|metric| !ranking::is_known(recording, *metric));
    let (topic, mut findings);
    if let Some((smallest, metrics)) = sizes::smallest(recording) {
        topic = Topic::of(metrics[0]);
        findings = with_others(recording, vec![smallest], &[metrics, named].concat());
    } else {
        topic = named
            .first()
            .map_or_else(|| Topic::choose(recording), |first| Topic::of(*first));
        findings = match topic {
            _ if !named.is_empty() => conclude(recording, &telling_first(recording, named)),
            Topic::Survival => conclude(
                recording,
                &telling_first(recording, topic.metrics(recording)),
            ),
            Topic::Outage => vec![outage::finding(recording)],
            Topic::Application => application::findings(recording),
            _ => conclude(recording, &topic.metrics(recording)),
        };
        findings.extend(objectives::met_by_some(recording));
    }
    warmth::apply(recording, topic, &mut findings);
    Answer { topic, findings }
}

/// "No clear difference" in a quiet phase would read as if a later phase had changed nothing. So a metric that tells the variants apart
/// decides instead of a first one that measures the same thing and does not.
fn telling_first<'a>(recording: &Recording, mut metrics: Vec<Selector<'a>>) -> Vec<Selector<'a>> {
    let is_telling = |metric: &Selector<'_>| {
        contrasts::are_alike(metrics[0], *metric) && ranking::tells_apart(recording, *metric)
    };
    if let Some(place) = metrics.iter().position(is_telling) {
        metrics[..=place].rotate_right(1);
    }
    metrics
}

/// Returns what follows from the first of the `metrics` and those like it, and then the values of all others.
fn conclude(recording: &Recording, metrics: &[Selector<'_>]) -> Vec<Finding> {
    let Some(&first) = metrics.first() else {
        return Vec::new();
    };
    let mut alike = metrics.to_vec();
    alike.retain(|metric| contrasts::are_alike(first, *metric));
    let findings = if let Some(change) = contrasts::change(recording, &alike) {
        change.into()
    } else if recording.variants.len() == 1 {
        Vec::new()
    } else if let Some(loss) = contrasts::greatest_loss(recording, &alike) {
        vec![loss]
    } else {
        let ranked = ranking::rank(recording, first);
        let trade_off = contrasts::trade_off(recording, &ranked, &alike);
        std::iter::once(ranked).chain(trade_off).collect()
    };
    with_others(recording, findings, metrics)
}

fn with_others(
    recording: &Recording,
    mut findings: Vec<Finding>,
    metrics: &[Selector<'_>],
) -> Vec<Finding> {
    for metric in metrics {
        let other = ranking::order(recording, *metric);
        if findings.iter().all(|known| known.metric != other.metric) {
            findings.push(other);
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::findings::{Conclusion, Doubt};
    use cachebench_model::recording::fixture;

    #[test]
    fn a_flood_is_answered_with_a_ranking_of_the_policies_that_accepted_it() {
        let recording = fixture::lru_flood();
        let Answer { topic, findings } = answer(&recording);
        let metrics: Vec<_> = findings
            .iter()
            .map(|finding| finding.metric.as_str())
            .collect();
        assert_eq!(topic, Topic::Survival);
        assert_eq!(
            metrics,
            ["survival.read", "survival.unread", "survival.flooded"]
        );
        assert!(matches!(
            findings[0].conclusion,
            Conclusion::Ranking { leaders: 2, .. }
        ));
        assert!(
            findings[0]
                .doubts
                .contains(&Doubt::FailedRequests { variant: 5 })
        );
        assert!(findings[0].leaves_out(5));
    }

    fn flood_with(setting: &str) -> Recording {
        let mut recording = fixture::lru_flood();
        let yaml = format!(
            "keys: 9\nphases: [ save, read, flood ]\nsurvival: {{ groups: {{ read: 0..3 }} }}\n{setting}"
        );
        let own = cachebench_workload::parse(&yaml).unwrap();
        for plan in recording.experiment.plans_mut() {
            plan.answer.clone_from(&own.first().answer);
            plan.expect.clone_from(&own.first().expect);
        }
        recording
    }

    #[test]
    fn a_variant_that_refused_writes_meets_no_objective() {
        let recording = flood_with("expect: [ survival.read > 90% ]");
        let met =
            answer(&recording)
                .findings
                .into_iter()
                .find_map(|finding| match finding.conclusion {
                    Conclusion::Objective { met, .. } => Some(met),
                    _ => None,
                });
        let labels: Vec<_> = met
            .unwrap()
            .into_iter()
            .map(|index| recording.variants[index].label.as_str())
            .collect();
        let only_refusals = answer(&flood_with("expect: [ survival.read > 1% ]")).findings;
        assert!(
            only_refusals
                .iter()
                .all(|one| !matches!(one.conclusion, Conclusion::Objective { .. }))
        );
        assert!(
            labels.contains(&"allkeys-lfu") && !labels.contains(&"noeviction"),
            "{labels:?}"
        );
    }

    #[test]
    fn a_named_metric_that_was_not_measured_does_not_decide() {
        let mut recording = flood_with("answer: [ server.used_memory, survival.read ]");
        let repetitions = recording
            .variants
            .iter_mut()
            .flat_map(|one| &mut one.repetitions);
        repetitions.for_each(|repetition| repetition.samples.clear());
        assert_eq!(answer(&recording).findings[0].metric, "survival.read");
    }

    #[test]
    fn a_single_run_is_answered_with_its_last_phase() {
        let mut recording = fixture::zipf_read();
        let yaml = "keys: 9\nphases: [ read: { name: cold, keys: 0..5 }, mix: { operations: get, count: 9 } ]";
        recording.experiment = cachebench_workload::parse(yaml).unwrap();
        for repetition in &mut recording.variants[0].repetitions {
            repetition.phases[0] = repetition.phases[1].clone();
            repetition.phases[0].name = "cold".to_owned();
        }
        let findings = answer(&recording).findings;
        let metrics: Vec<_> = findings
            .iter()
            .map(|finding| finding.metric.as_str())
            .collect();
        assert_eq!(metrics, ["mix.hit_ratio", "cold.hit_ratio"]);
    }
}
