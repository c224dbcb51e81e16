//! How the requests spread over the nodes of a cluster.

use super::draft::Draft;
use super::model::Series;
use super::phases;
use super::ranking::{self, Entry, listing, values};
use super::run::Run;
use super::subject::Subject;
use super::words::{capitalized, join};
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::records::requests_of_serving_nodes;

/// A node with this multiple of an even share is worth a sentence in an answer about something else.
const UNEVEN: f64 = 1.25;

/// Returns the share of the busiest node in the last measured phases.
pub(super) fn subjects<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let phases = phases::measured(run.plan).into_iter();
    let subjects = phases.map(|phase| run.subject(phase, PhaseMeasure::BusiestNodeShare));
    let mut subjects: Vec<_> = subjects.filter(|one| run.has_measured(one)).collect();
    let most = if run.is_compared { 2 } else { 4 };
    subjects.split_off(subjects.len().saturating_sub(most))
}

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let subjects = subjects(run);
    if !run.is_compared {
        for subject in &subjects {
            values(run, subject)
                .iter()
                .for_each(|one| draft.value(run, subject, one.value));
        }
        return draft.say(of_single(run, &subjects));
    }
    let Some(last) = subjects.last() else {
        return;
    };
    for subject in &subjects {
        draft.about(subject.phase);
        draft.cite(run, subject);
    }
    ranking::show(run, last, &values(run, last), false, draft);
    if let Some(growth) = growth(run, &subjects, draft) {
        return draft.say(growth);
    }
    let told = subjects.iter().map(|subject| {
        let shares = listing(run, &values(run, subject), |share| subject.format(share));
        format!("{shares}{}", subject.place)
    });
    let told = told.collect::<Vec<_>>().join("; ");
    draft.say(format!(
        "Share of the requests on the busiest node: {told}."
    ));

    // The nodes share the cores of one machine, so their throughput says little. CPU time hardly depends on that.
    let rate = Subject::of_phase(
        run.plan,
        last.phase.unwrap_or_default(),
        PhaseMeasure::BusiestNodeRate,
    );
    draft.cite(run, &rate);
    let rates = values(run, &rate);
    let listed = listing(run, &rates, |value| rate.format(value));
    draft.add((!rates.is_empty()).then(|| format!("{}: {listed}.", capitalized(&rate.title()))));
}

/// Says by how much more masters can raise the throughput, if each variant has another number of them.
fn growth(run: &Run<'_>, subjects: &[Subject<'_>], draft: &mut Draft) -> Option<String> {
    let masters = |one: &Entry<'_>| {
        run.plan
            .variants
            .get(one.variant.index)
            .and_then(|one| one.masters)
    };
    let (mut factors, mut ends) = (Vec::new(), None);
    for subject in subjects {
        let mut entries = values(run, subject);
        entries.sort_by_key(masters);
        entries
            .is_sorted_by(|a, b| masters(a) < masters(b))
            .then_some(())?;
        let [fewest, .., most] = entries[..] else {
            return None;
        };
        let factor = |one: &Entry<'_>| format!("{:.1}x", fewest.value / one.value);
        let head = Series {
            name: "possible growth".to_owned(),
            metric: None,
            ..subject.series()
        };
        draft.cite_as(head, &entries, factor);
        factors.push(format!("{}{}", factor(&most), subject.place));
        ends = Some((subject, [fewest, most]));
    }
    let (subject, ends @ [fewest, most]) = ends?;
    Some(format!(
        "From {} to {} masters, throughput can grow at most {}, if each node has its own core. The busiest node is the limit: its share of the requests{} is {}.",
        masters(&fewest)?,
        masters(&most)?,
        join(&factors),
        subject.place,
        listing(run, &ends, |share| subject.format(share))
    ))
}

/// Returns the number of nodes over which the requests of a phase could spread.
fn nodes(run: &Run<'_>, subject: &Subject<'_>) -> Option<usize> {
    let name = subject.phase?;
    let repetitions = run.variants.first()?.record.repetitions.iter();
    let seen = repetitions.filter_map(|repetition| {
        let phase = repetition
            .phases
            .iter()
            .find(|phase| phase.name == name && phase.cluster.is_some())?;
        Some(requests_of_serving_nodes(phase, repetition.cluster.as_ref()).len())
    });
    let masters = run.plan.target_of(run.plan.variants.first()).cluster_size();
    seen.chain(masters.map(|(masters, _)| masters as usize))
        .max()
}

fn of_single(run: &Run<'_>, subjects: &[Subject<'_>]) -> Option<String> {
    let told = subjects.iter().filter_map(|subject| {
        let share = subject.format(values(run, subject).first()?.value);
        Some(format!("{share}{}", subject.place))
    });
    let nodes = subjects.iter().filter_map(|one| nodes(run, one)).max()?;
    Some(format!(
        "Share of the requests on the busiest of {nodes} nodes: {}.",
        join(&told.collect::<Vec<_>>())
    ))
}

/// Gives the share of the busiest node if it is far above an even one, in a workload that compares nothing.
pub(super) fn add_imbalance(run: &Run<'_>, draft: &mut Draft) {
    if let Some(sentence) = imbalance(run) {
        subjects(run)
            .iter()
            .for_each(|subject| draft.cite(run, subject));
        draft.add(Some(sentence));
    }
}

pub(super) fn imbalance(run: &Run<'_>) -> Option<String> {
    let subjects = subjects(run);
    let is_uneven = |subject: &Subject<'_>| {
        let nodes = nodes(run, subject).unwrap_or(0) as f64;
        values(run, subject)
            .iter()
            .any(|one| one.value * nodes > UNEVEN)
    };
    if !subjects.iter().any(is_uneven) {
        return None;
    }
    of_single(run, &subjects)
}
