//! How the requests spread over the nodes of a cluster.

use super::draft::Draft;
use super::model::Series;
use super::run::{Entry, Run};
use super::subject::Subject;
use super::words::join;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Recording, requests_of_serving_nodes};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::phases;
use cachebench_verdicts::findings::topic::Topic;

/// A node with this multiple of an even share is worth a sentence in an answer about something else.
const UNEVEN: f64 = 1.25;

pub(super) fn add_details(run: &Run<'_>, draft: &mut Draft) {
    let shares = phases::metrics(run.recording, PhaseMeasure::BusiestNodeShare);
    let Some(phase) = shares.last().and_then(|share| share.phase()) else {
        return;
    };
    let is_deciding = matches!(
        draft.deciding_metric(),
        Some(AnyMetric::Phase(_, _, PhaseMeasure::BusiestNodeShare))
    );
    if run.is_compared {
        // The nodes share the cores of one machine, so their throughput says little. CPU time hardly depends on that.
        if run.is_about(Topic::Balance) && !has_other_masters(run) {
            draft.cite(
                run,
                &Subject::of_phase(run.plan, phase, PhaseMeasure::BusiestNodeRate),
            );
        }
    } else if is_deciding {
        for phase in draft.headline.phases.clone() {
            let even = run.each_variant(|_| Some(1.0 / nodes(run.recording, &phase)? as f64));
            draft.cite_as(
                Series::of_phase(run, "even share", &phase),
                &even,
                |entry| format::percent(entry.value),
            );
        }
    } else if (run.is_about(Topic::HitRatio) || run.is_about(Topic::Speed))
        && let Some(sentence) = imbalance(run.recording)
    {
        for share in shares {
            draft.cite(run, &Subject::new(run.plan, share));
        }
        draft.add(sentence);
    }
}

fn masters(run: &Run<'_>, variant: usize) -> Option<u32> {
    Some(run.experiment.plan(variant).target.cluster_size()?.0)
}

/// Whether each variant has another number of masters.
fn has_other_masters(run: &Run<'_>) -> bool {
    let counts: std::collections::BTreeSet<_> = run
        .variants
        .iter()
        .filter_map(|variant| masters(run, variant.index))
        .collect();
    counts.len() == run.variants.len()
}

/// Says by how much more masters can raise the throughput, if each variant has another number of them.
pub(super) fn growth(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    if !run.is_about(Topic::Balance) || !has_other_masters(run) {
        return None;
    }
    let (mut factors, mut ends) = (Vec::new(), None);
    for share in phases::metrics(run.recording, PhaseMeasure::BusiestNodeShare) {
        let subject = Subject::new(run.plan, share);
        let mut entries = draft.cite(run, &subject);
        entries.sort_by_key(|entry| masters(run, entry.variant.index));
        let [fewest, .., most] = entries[..] else {
            return None;
        };
        let factor = |entry: &Entry<'_>| format!("{:.1}x", fewest.value / entry.value);
        draft.cite_as(
            Series::of_phase(run, "possible growth", share.phase()?),
            &entries,
            factor,
        );
        factors.push(factor(&most) + &subject.place);
        ends = Some([fewest, most].map(|entry| masters(run, entry.variant.index)));
    }
    let [fewest, most] = ends?;
    Some(format!(
        "From {} to {} masters, throughput can grow at most {}, if each node has its own core. The limit is the share of the requests that goes to the busiest node.",
        fewest?,
        most?,
        join(&factors)
    ))
}

/// Returns the number of nodes over which the requests of a phase could spread.
fn nodes(recording: &Recording, phase: &str) -> Option<usize> {
    let seen = recording
        .variants
        .first()?
        .repetitions
        .iter()
        .filter_map(|repetition| {
            let mut records = Scope::phase(phase).phases(std::slice::from_ref(repetition));
            let record = records.find(|record| record.cluster.is_some())?;
            Some(requests_of_serving_nodes(record, repetition.cluster.as_ref()).len())
        });
    // An event can remove a master.
    let plan = recording.first_plan();
    let masters = plan
        .cache_target()
        .cluster_size()
        .filter(|_| plan.events.is_empty());
    seen.chain(masters.map(|(masters, _)| masters as usize))
        .max()
}

/// Gives the largest share of the busiest node, if it is far above an even one in a workload that compares nothing.
pub fn imbalance(recording: &Recording) -> Option<String> {
    let [variant] = &recording.variants[..] else {
        return None;
    };
    let metrics = phases::metrics(recording, PhaseMeasure::BusiestNodeShare).into_iter();
    let shares = metrics.filter_map(|metric| {
        Some((
            metric.value(variant)?,
            nodes(recording, metric.phase()?)?,
            metric,
        ))
    });
    let uneven = shares.filter(|(share, nodes, _)| share * *nodes as f64 > UNEVEN);
    let (share, nodes, metric) = uneven.max_by(|a, b| a.0.total_cmp(&b.0))?;
    let place = Subject::new(recording.first_plan(), metric).place;
    Some(format!(
        "The busiest of {nodes} nodes got {} of the requests{place}.",
        format::percent(share)
    ))
}
