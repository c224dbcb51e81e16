//! Findings that set several metrics against each other: what the winner loses, which key space suffers most, and what an event changes.

use super::ranking::{self, contenders, differs};
use super::{Conclusion, Finding, Value, outage};
use cachebench_model::plan::metric::{AnyMetric, Part, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;

/// Whether two metrics measure the same thing in different phases, key spaces or groups of keys.
pub(super) fn are_alike(a: Selector<'_>, b: Selector<'_>) -> bool {
    match (a, b) {
        (Selector::Requests(_, a), Selector::Requests(_, b)) => a == b,
        (
            Selector::Run(RunMeasure::GroupSurvival(_)),
            Selector::Run(RunMeasure::GroupSurvival(_)),
        ) => true,
        _ => a == b,
    }
}

/// Among the `others`, which have one unit, finds the metric in which the winner of the `deciding` finding is furthest behind.
pub(super) fn trade_off(
    recording: &Recording,
    deciding: &Finding,
    others: &[Selector<'_>],
) -> Option<Finding> {
    let winner = deciding.winner()?;
    widest(others.iter().filter_map(|metric| {
        let finding = ranking::rank(recording, *metric);
        let Conclusion::Ranking { leaders, .. } = finding.conclusion else {
            return None;
        };
        let mut behind = finding.values.iter().skip(leaders);
        let own = *behind.find(|value| value.variant == winner)?;
        Some(Finding {
            conclusion: Conclusion::TradeOff,
            values: vec![finding.values[0], own],
            ..finding
        })
    }))
}

/// If the variants differ only in their size or load, finds which of the `parts` of one phase loses most between two of them.
pub(super) fn greatest_loss(recording: &Recording, parts: &[Selector<'_>]) -> Option<Finding> {
    let is_part =
        |metric: &Selector<'_>| metric.phase().is_some() && metric.phase() == parts[0].phase();
    if parts.len() < 2 || !parts.iter().all(is_part) {
        return None;
    }
    widest(parts.iter().filter_map(|metric| {
        let finding = ranking::rank(recording, *metric);
        let Conclusion::RankingByGroup { groups, .. } = &finding.conclusion else {
            return None;
        };
        let has_one_setting = groups
            .iter()
            .all(|group| group.values.len() == 1 && group.leaders == 1);
        let values = vec![*finding.values.first()?, *finding.values.last()?];
        let [best, worst] = [0, 1].map(|end| &recording.variants[values[end].variant]);
        (has_one_setting && differs(*metric, best, worst)).then_some(Finding {
            conclusion: Conclusion::GreatestLoss,
            values,
            ..finding
        })
    }))
}

/// Returns the finding whose two values are furthest apart. A share of their size would favour keys that hardly matter.
fn widest(findings: impl Iterator<Item = Finding>) -> Option<Finding> {
    let gap = |values: &[Value]| (values[0].value - values[1].value).abs();
    findings.max_by(|a, b| gap(&a.values).total_cmp(&gap(&b.values)))
}

/// Finds what the only event has done to the first of the `alike` metrics, if another of them was measured before it. The second
/// finding has the values before the event.
pub(super) fn change(recording: &Recording, alike: &[Selector<'_>]) -> Option<[Finding; 2]> {
    let plan = recording.first_plan();
    let ([event], AnyMetric::Phase(phase, part, measure)) =
        (&plan.events[..], alike.first()?.in_plan(plan)?)
    else {
        return None;
    };
    let has_succeeded = outage::has_happened(recording)
        && outage::events(recording).all(|done| done.failure.is_none());
    // Operations are numbered within their phase, so they cannot be followed across phases.
    if phase < event.phase || !has_succeeded || matches!(part, Part::Operation(_)) {
        return None;
    }
    let mut phases = alike
        .iter()
        .filter_map(|metric| metric.in_plan(plan)?.phase());
    let earlier = phases.find(|index| *index < event.phase)?;
    let earlier = Selector::of(plan, AnyMetric::Phase(earlier, part, measure))?;
    let before = contenders(recording, earlier);
    let after = ranking::order(recording, alike[0]);
    if before.is_empty() || after.values.is_empty() {
        return None;
    }
    let conclusion = Conclusion::Change { before };
    Some([
        Finding {
            conclusion,
            ..after
        },
        ranking::order(recording, earlier),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture::lru_flood;

    #[test]
    fn the_policy_that_keeps_the_read_keys_pays_with_the_new_ones() {
        let mut recording = lru_flood();
        let is_wanted = |label: &str| ["allkeys-lru", "allkeys-lfu"].contains(&label);
        recording
            .variants
            .retain(|variant| is_wanted(&variant.label));
        let groups = [0, 1, 2].map(|group| Selector::Run(RunMeasure::GroupSurvival(group)));
        let deciding = ranking::rank(&recording, groups[0]);
        let finding = trade_off(&recording, &deciding, &groups).unwrap();
        let label = |value: &Value| recording.variants[value.variant].label.as_str();
        let labels: Vec<_> = finding.values.iter().map(label).collect();
        assert_eq!(finding.metric, "survival.flooded");
        assert_eq!(labels, ["allkeys-lru", "allkeys-lfu"]);
        assert_eq!(trade_off(&recording, &deciding, &groups[..1]), None);
    }
}
