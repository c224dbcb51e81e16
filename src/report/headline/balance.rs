//! How the requests spread over the nodes of a cluster.

use super::model::Series;
use super::run::{Entry, Run};
use super::subject::Subject;
use super::words::join;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::{Recording, requests_of_serving_nodes};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::phases;
use cachebench_verdicts::findings::topic::Topic;

/// A node with this multiple of an even share is worth a sentence in an answer about something else.
const UNEVEN: f64 = 1.25;

/// The shares of the busiest node that the answer mentions, each with what it should be compared with.
pub(super) fn series(run: &Run<'_>) -> Vec<Series> {
    let is_told = |share| {
        run.findings
            .iter()
            .filter_map(|finding| run.subject_of(finding))
            .any(|subject| subject.selector == share)
    };
    let mut all = Vec::new();
    for share in phases::metrics(run.recording, PhaseMeasure::BusiestNodeShare) {
        let subject = Subject::new(run.plan, share);
        let phase = share.phase().unwrap_or_default();
        if let Some(factors) = factors(run, share) {
            all.push(run.series(&subject));
            all.push(
                Series::of_phase(run, "possible growth", phase)
                    .with(&factors, |factor| format!("{factor:.1}x")),
            );
        } else if run.is_compared && run.is_about(Topic::Balance) {
            // The nodes share the cores of one machine, so their throughput says little. CPU time hardly depends on that.
            all.push(run.series(&Subject::of_phase(
                run.plan,
                phase,
                PhaseMeasure::BusiestNodeRate,
            )));
        } else if is_told(share) && !run.is_compared {
            let even = run.each_variant(|_| Some(1.0 / nodes(run.recording, phase)? as f64));
            all.push(Series::of_phase(run, "even share", phase).with(&even, format::percent));
        }
    }
    all
}

fn masters(run: &Run<'_>, variant: usize) -> Option<u32> {
    Some(run.experiment.plan(variant).target.cluster_size()?.0)
}

/// If each variant has another number of masters, returns how many times the throughput of the fewest it can have, by that number.
fn factors<'a>(run: &Run<'a>, share: Selector<'_>) -> Option<Vec<Entry<'a>>> {
    let mut entries = run.each_variant(|variant| variant.value(share));
    entries.sort_by_key(|entry| masters(run, entry.variant.index));
    entries.dedup_by_key(|entry| masters(run, entry.variant.index));
    if !run.is_compared || !run.is_about(Topic::Balance) || entries.len() < run.variants.len() {
        return None;
    }
    let of_fewest = entries.first()?.value;
    Some(
        entries
            .into_iter()
            .map(|entry| Entry {
                value: of_fewest / entry.value,
                ..entry
            })
            .collect(),
    )
}

/// Says by how much more masters can raise the throughput.
pub(super) fn growth(run: &Run<'_>) -> Option<String> {
    let mut told = Vec::new();
    let mut ends = [None; 2];
    for share in phases::metrics(run.recording, PhaseMeasure::BusiestNodeShare) {
        let [fewest, .., most] = factors(run, share)?[..] else {
            return None;
        };
        told.push(format!(
            "{:.1}x{}",
            most.value,
            Subject::new(run.plan, share).place
        ));
        ends = [fewest, most].map(|entry| masters(run, entry.variant.index));
    }
    Some(format!(
        "From {} to {} masters, throughput can grow at most {}, if each node has its own core. The limit is the share of the requests that goes to the busiest node.",
        ends[0]?,
        ends[1]?,
        join(&told)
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
            let record = repetition
                .phases
                .iter()
                .find(|record| record.name == phase && record.cluster.is_some())?;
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
