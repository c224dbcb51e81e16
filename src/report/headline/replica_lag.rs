//! How far the replicas were behind their master.

use super::draft::Draft;
use super::ranking::{listing, values};
use super::run::Run;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Phase, ReadFrom};

/// Gives the longest lag in the last phase that read from replicas, if it was measured.
pub(super) fn longest(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    let reads = |phase: &&Phase| {
        phase
            .load()
            .is_some_and(|load| load.read_from != ReadFrom::Masters)
    };
    let subject = run.subject(
        run.plan.phases.iter().rfind(reads)?,
        PhaseMeasure::ReplicaLagMax,
    );
    let lags = values(run, &subject);
    lags.first()?;
    draft.cite(run, &subject);
    let say = |lag: f64| {
        if lag > 0.0 {
            subject.format(lag)
        } else {
            "none".to_owned()
        }
    };
    Some(format!(
        "Longest lag of a replica{}: {}.",
        subject.place,
        listing(run, &lags, say)
    ))
}
