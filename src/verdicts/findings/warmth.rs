//! Changes the findings of caches that were not warm, and of logs that began on a warm server.

use super::topic::Topic;
use super::{Conclusion, Finding, Value, each_variant, objectives, phases, relation};
use crate::gate::expectations::open_range;
use crate::problems::warmth::steady_value;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::steady_state::Relation;
use cachebench_model::recording::warm_start::{HitRange, WarmStart};

/// The steady state is predicted to half a point of the hit ratio, and to a few percent of the memory.
const HIT_RATIO_GAP_MIN: f64 = 0.005;
const MEMORY_GAP_MIN: f64 = 0.03;

/// Where the data cannot tell, the first finding says so. A value that is not the steady one gets no finding of its own beside that.
pub(super) fn apply(recording: &Recording, topic: Topic, findings: &mut Vec<Finding>) {
    let chosen = match findings.first().map(|finding| &finding.conclusion) {
        Some(Conclusion::SmallestSize { cells, .. }) => Some(cells.clone()),
        _ => None,
    };
    // A search warms up the size that it finds, and the other sizes are only shown beside it.
    let has_steady_size = chosen
        .as_ref()
        .is_some_and(|cells| are_steady(recording, cells));
    if !has_steady_size && let Some(unsteady) = not_steady(recording, findings.first()) {
        findings
            .retain(|finding| recording.variants.len() > 1 || finding.metric != unsteady.metric);
        findings.insert(0, unsteady);
    } else if topic == Topic::HitRatio
        && let Some(open) = undecided(recording, chosen.is_some())
    {
        *findings = vec![open];
    }
}

/// Whether there are chosen variants, and all of them have settled.
pub fn are_steady(recording: &Recording, cells: &[usize]) -> bool {
    let mut relations = cells
        .iter()
        .filter_map(|cell| relation(&recording.variants[*cell]));
    !cells.is_empty() && !relations.any(Relation::is_unsteady)
}

/// Compares the metric of the `first` finding with its steady state in each variant, if that shows another value.
fn not_steady(recording: &Recording, first: Option<&Finding>) -> Option<Finding> {
    let metric = Selector::of(recording.first_plan(), first?.about?)?;
    let unit = metric.definition().unit;
    let steady = each_variant(recording, |variant| {
        steady_value(variant, metric).filter(|value| value.is_finite())
    });
    let gap = |steady: &Value| {
        let record = &recording.variants[steady.variant];
        let measured = metric.value(record)?;
        // The figures of the steady state are unknown in the other cases.
        let is_behind = matches!(
            relation(record)?,
            Relation::OtherHitRatio | Relation::LessMemory | Relation::ExpiryWaves
        );
        let least = if unit == Unit::Share {
            HIT_RATIO_GAP_MIN
        } else {
            MEMORY_GAP_MIN * measured
        };
        let gap = (steady.value - measured).abs();
        (is_behind && gap > least).then_some((steady.variant, gap))
    };
    let (variant, _) = steady
        .iter()
        .filter_map(gap)
        .max_by(|a, b| a.1.total_cmp(&b.1))?;
    Some(Finding::concluding(
        recording,
        metric,
        Conclusion::NotSteady { steady, variant },
    ))
}

/// Returns the hit ratio of the first measured phase that replays the log of a warm server, and what is known of that server.
pub fn warm_log(recording: &Recording) -> Option<(Selector<'_>, WarmStart)> {
    let repetitions = &recording.variants.first()?.repetitions;
    phases::metrics(recording, PhaseMeasure::HitRatio)
        .into_iter()
        .find_map(|metric| {
            let mut records = Scope::phase(metric.phase()?).phases(repetitions);
            Some((metric, records.find_map(|record| record.warm_start)?))
        })
}

/// Finds the variants about which such a log says too little. A cache that is known to meet the goal makes larger ones irrelevant.
fn undecided(recording: &Recording, chooses_size: bool) -> Option<Finding> {
    let (metric, _) = warm_log(recording)?;
    let goals: Vec<_> = objectives::all(recording.first_plan()).collect();
    let ranges = |variant: &usize| {
        recording.variants[*variant].hit_ranges(|name| Some(name) == metric.phase())
    };
    let (cells, decided): (Vec<_>, Vec<_>) = (0..recording.variants.len()).partition(|variant| {
        ranges(variant).is_some_and(|ranges| ranges.deciding.is_wide())
            || goals.iter().any(|(goal, _)| {
                open_range(recording.first_plan(), goal, &recording.variants[*variant]).is_some()
            })
    });
    if chooses_size
        && decided
            .iter()
            .any(|variant| objectives::are_met(recording, &goals, *variant))
    {
        return None;
    }
    let wholes = cells.iter().filter_map(ranges).map(|ranges| ranges.whole);
    let HitRange { low, high } = wholes.reduce(HitRange::union)?;
    Some(Finding::concluding(
        recording,
        metric,
        Conclusion::Undecided { cells, low, high },
    ))
}
