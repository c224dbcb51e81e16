//! Findings that set several metrics against each other: what the winner loses, and which key space suffers most.

use super::ranking::{self, contenders, differs, grouping};
use super::{Conclusion, Finding, Value};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;

/// Among the `others`, which have one unit, finds the metric in which the winner of the `deciding` finding is furthest behind. Returns its index too.
pub fn trade_off(
    recording: &Recording,
    deciding: &Finding,
    others: &[Selector<'_>],
) -> Option<(usize, Finding)> {
    let winner = deciding.winner()?;
    let behind = others.iter().enumerate().filter_map(|(index, metric)| {
        let finding = ranking::rank(recording, *metric);
        let Conclusion::Ranking { leaders, .. } = finding.conclusion else {
            return None;
        };
        let own = *finding
            .values
            .iter()
            .skip(leaders)
            .find(|one| one.variant == winner)?;
        let values = vec![finding.values[0], own];
        Some((
            index,
            Finding {
                conclusion: Conclusion::TradeOff,
                values,
                ..finding
            },
        ))
    });
    behind.max_by(|(_, a), (_, b)| gap(a).total_cmp(&gap(b)))
}

/// If the variants differ only in their size or load, finds which of the `parts` loses most between two of them. Returns its index too.
pub fn greatest_loss(recording: &Recording, parts: &[Selector<'_>]) -> Option<(usize, Finding)> {
    let record = |one: &Value| &recording.variants[one.variant];
    let losses = parts.iter().enumerate().filter_map(|(index, metric)| {
        let values = contenders(recording, *metric);
        grouping(recording, *metric, &values)?;
        let finding = ranking::rank(recording, *metric);
        let has_one_setting = matches!(&finding.conclusion, Conclusion::RankingByGroup { groups, .. }
            if groups.iter().all(|group| group.values.len() == 1 && group.leaders == 1));
        let (best, worst) = (*finding.values.first()?, *finding.values.last()?);
        (has_one_setting && differs(*metric, record(&best), record(&worst)))
            .then(|| (index, Finding { conclusion: Conclusion::GreatestLoss, values: vec![best, worst], ..finding }))
    });
    losses.max_by(|(_, a), (_, b)| gap(a).total_cmp(&gap(b)))
}

/// How far the two values of a finding are apart. A share of their size would favour keys that hardly matter.
fn gap(finding: &Finding) -> f64 {
    (finding.values[0].value - finding.values[1].value).abs()
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::RunMeasure;
    use cachebench_model::recording::fixture::lru_flood;

    #[test]
    fn the_policy_that_keeps_the_read_keys_pays_with_the_new_ones() {
        let mut recording = lru_flood();
        recording
            .variants
            .retain(|one| ["allkeys-lru", "allkeys-lfu"].contains(&one.label.as_str()));
        let groups = [0, 1, 2].map(|group| Selector::Run(RunMeasure::GroupSurvival(group)));
        let deciding = ranking::rank(&recording, groups[0]);
        let (index, finding) = trade_off(&recording, &deciding, &groups).unwrap();
        let labels: Vec<_> = finding
            .values
            .iter()
            .map(|one| &recording.variants[one.variant].label)
            .collect();
        assert_eq!((index, finding.metric.as_str()), (2, "survival.flooded"));
        assert_eq!(labels, ["allkeys-lru", "allkeys-lfu"]);
        assert_eq!(trade_off(&recording, &deciding, &groups[..1]), None);
    }
}
