//! Compares a run with a stored baseline. Where chance or another release may be the cause of a difference, further runs on the embedded
//! server find out.

use crate::command_line::long_step::LongStep;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_report::gate::Basis;
use cachebench_runner::{self as runner, NoObserver, StopFlag};
use cachebench_traces::Traces;
use cachebench_verdicts::gate::exact::{self, ExactGate};
use cachebench_verdicts::gate::{behaviour, changes, same_templates, settings};

/// Number of repetitions that show the scatter between seeds if the baseline has only one.
const SEEDS: u32 = 5;

/// How the gate has made the candidate's recording.
pub(super) struct Rerun {
    pub(super) plan: Box<Plan>,
    pub(super) traces: Traces,
    pub(super) interrupt: StopFlag,
    pub(super) is_quiet: bool,
}

/// Returns the compared figures, and notes on how they were compared. Without `rerun` there are no further runs.
pub(super) fn compare(
    [baseline, candidate]: [&Recording; 2],
    basis: &Basis<'_>,
    rerun: Option<&Rerun>,
) -> (Vec<ExactGate>, Vec<String>) {
    let variants = behaviour::pairs((baseline, &basis.baseline), (candidate, &basis.candidate));
    let computed = behaviour::computed_differently(&variants);
    let is_left_out = |one: &ExactGate| !one.held && computed.contains(&one.figure);
    let all = |baseline, seeds| exact::compare(baseline, candidate, basis.allowances, seeds);
    let with = |baseline, seeds| {
        let mut gates = all(baseline, seeds);
        gates.retain(|one| !is_left_out(one));
        gates
    };
    let mut notes = Vec::new();
    if !computed.is_empty() && all(baseline, None).iter().any(is_left_out) {
        let note = "The optimal hit ratio is not compared, because the baseline's release of cachebench computed it in another way.";
        notes.push(note.to_owned());
    }
    let repeats = exact::nondeterminism_reason_of_pair(baseline, candidate).is_none()
        && candidate.outcome == Outcome::Complete;
    let Some(rerun) = rerun.filter(|_| repeats) else {
        return (with(baseline, None), notes);
    };
    let is_outdated = variants
        .iter()
        .any(|[before, now]| !behaviour::reasons(*before, *now).is_empty())
        && settings::are_changed(baseline, candidate)
        && changes::phases_with_other_trace(baseline, candidate).is_empty();
    let what = "running the baseline's settings with this release";
    let renewed = is_outdated
        .then(|| rerun.run(&renewed(&baseline.plan, &rerun.plan), what, &mut notes))
        .flatten();
    let has_failed = with(renewed.as_ref().unwrap_or(baseline), None)
        .iter()
        .any(|one| !one.held);
    let mut plan = rerun.plan.clone();
    plan.change_all(|own| own.repeat = SEEDS);
    let what = "measuring the variation between seeds";
    let seeds = (has_failed && baseline.plan.repeat < 2)
        .then(|| rerun.run(&plan, what, &mut notes))
        .flatten();
    let mut gates = with(baseline, seeds.as_ref());
    // The stored figures are the ones that users know, so they stay unless the releases' own difference would decide a verdict.
    if let Some(renewed) = renewed.as_ref().map(|one| with(one, seeds.as_ref()))
        && !failed(&gates).eq(failed(&renewed))
    {
        gates = renewed;
        notes.push(
            "The baseline's figures were measured again with this release, using its original settings.".to_owned(),
        );
    }
    (gates, notes)
}

impl Rerun {
    fn run(&self, plan: &Plan, what: &'static str, notes: &mut Vec<String>) -> Option<Recording> {
        let _step = LongStep::begin(what, self.is_quiet);
        let why = match runner::run(
            plan,
            &self.traces,
            Vec::new(),
            &mut NoObserver,
            &self.interrupt,
        ) {
            Ok(recording) => match &recording.outcome {
                Outcome::Complete => return Some(recording),
                Outcome::Interrupted => "interrupted".to_owned(),
                Outcome::Failed(why) => why.clone(),
            },
            Err(error) => error.to_string(),
        };
        notes.push(format!("The verdict was made without {what}: {why}."));
        None
    }
}

/// The plan of a baseline with this release's defaults.
fn renewed(baseline: &Plan, candidate: &Plan) -> Plan {
    let mut plan = baseline.clone();
    plan.change_all(|own| {
        same_templates::renew(own, candidate);
        own.capacity_tolerance = own.capacity_tolerance.max(candidate.capacity_tolerance);
        if !own.has_given_rate() && !candidate.has_given_rate() {
            own.nominal_rate = candidate.nominal_rate;
        }
    });
    plan
}

fn failed(gates: &[ExactGate]) -> impl Iterator<Item = (&String, &String)> {
    gates
        .iter()
        .filter(|one| !one.held)
        .map(|one| (&one.variant, &one.figure))
}
