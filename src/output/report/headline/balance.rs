//! How the requests spread over the nodes of a cluster.

use super::draft::Draft;
use super::phases;
use super::ranking::{self, listing, values};
use super::run::Run;
use super::subject::Subject;
use super::words::{capitalized, join};
use crate::model::plan::metric::PhaseMeasure;
use crate::model::recording::metric::Scope;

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
                .for_each(|one| draft.value(subject, one.value));
        }
        return draft.say(of_single(run, &subjects));
    }
    let Some(last) = subjects.last() else {
        return;
    };
    let told = subjects.iter().map(|subject| {
        draft.about(subject.phase);
        let shares = listing(run, &values(run, subject), |share| subject.format(share));
        format!("{shares}{}", subject.place)
    });
    let told = told.collect::<Vec<_>>().join("; ");
    draft.say(format!(
        "Share of the requests on the busiest node: {told}."
    ));
    ranking::show(run, last, &values(run, last), false, draft);
    // The nodes share the cores of one machine, so their throughput says little. CPU time hardly depends on that.
    let rate = Subject::of_phase(
        run.plan,
        last.phase.unwrap_or_default(),
        PhaseMeasure::BusiestNodeRate,
    );
    let rates = values(run, &rate);
    let listed = listing(run, &rates, |value| rate.format(value));
    draft.add((!rates.is_empty()).then(|| format!("{}: {listed}.", capitalized(&rate.title()))));
}

/// Returns the number of nodes over which the requests of a phase could spread.
fn nodes(run: &Run<'_>, subject: &Subject<'_>) -> Option<usize> {
    let phases = Scope::phase(subject.phase?).phases(&run.variants.first()?.record.repetitions);
    let seen = phases.filter_map(|phase| {
        Some(
            phase
                .cluster
                .as_ref()?
                .requests_by_node
                .values()
                .filter(|count| **count > 0)
                .count(),
        )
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
pub(super) fn imbalance(run: &Run<'_>) -> Option<String> {
    let subjects = subjects(run);
    let is_uneven = |subject: &Subject<'_>| {
        let nodes = nodes(run, subject).unwrap_or(0) as f64;
        values(run, subject)
            .iter()
            .any(|one| one.value * nodes > UNEVEN)
    };
    of_single(run, &subjects).filter(|_| subjects.iter().any(is_uneven))
}
