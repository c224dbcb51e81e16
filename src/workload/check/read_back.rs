//! Decides whether the run reads all acknowledged writes again, to find lost ones.

use super::expectations::needs_read_back;
use super::values::smallest;
use crate::context::Context;
use crate::syntax::Workload;
use cachebench_model::limits;
use cachebench_model::plan::metric::Topic;
use cachebench_model::plan::{Capacity, GeneratedValues, Operation, Plan, Values};
use cachebench_support::words;

/// Decides whether the run reads all acknowledged writes again. The user or an expectation can ask for this check.
/// Otherwise the run makes it if the workload has events and no other setting prevents it. The values are then
/// verified, because their checksum also contains the version of the write.
pub(super) fn decide(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let written = workload.read_back.get().map(|(read_back, _)| *read_back);
    let is_answer = plan.answers_with(Topic::ReadBack) || plan.answers_with(Topic::Duplicates);
    let is_needed = is_answer || plan.expect.iter().any(needs_read_back);
    let span = match (written, is_needed) {
        (Some(false), true) if is_answer => {
            let message =
                "this answer needs read_back: true; name other metrics, or remove read_back: false";
            cx.report(workload.answer.span().unwrap_or_default(), message);
            return;
        }
        (Some(false), true) => {
            let message = "an expectation of read_back.lost or duplicates needs read_back: true; replace false by true here, or remove the \
                expectation";
            let span = workload.read_back.span().unwrap_or_default();
            cx.report(span, message);
            return;
        }
        (Some(false), false) => return,
        (Some(true), _) => workload.read_back.span(),
        (None, true) if is_answer => workload.answer.span(),
        (None, true) => workload.expect.span(),
        (None, false) if plan.events.is_empty() => return,
        (None, false) => None,
    };
    match (enable(plan), span) {
        (Ok(()), _) => {}
        (Err(why), Some(span)) => {
            cx.report(span, format!("lost writes cannot be found: {why}"));
        }
        (Err(why), None) => {
            plan.unchecked_writes = Some(format!(
                "the run does not look for lost writes: {why}, or write read_back: false to remove this warning"
            ));
        }
    }
}

/// Lets the run read all acknowledged writes again.
///
/// # Errors
///
/// The reason why the run cannot find lost writes, and what the user can change.
pub(crate) fn enable(plan: &mut Plan) -> Result<(), String> {
    if let Some(why) = obstacle(plan) {
        return Err(why);
    }
    plan.read_back = true;
    if plan.operations().any(Operation::keeps_value) {
        verify_values(plan);
    }
    Ok(())
}

/// The reason why the run cannot find lost writes, and what the user can change. The result is none if nothing prevents
/// the check.
fn obstacle(plan: &Plan) -> Option<String> {
    let of_spaces = plan.keys.spaces.iter().map(|space| &space.values);
    let of_workload = std::iter::once(&plan.values).filter(|_| plan.keys.spaces.is_empty());
    let values: Vec<&Values> = of_workload.chain(of_spaces).collect();
    let sizes = values.iter().filter_map(|values| match values {
        Values::Sized(filler) => Some(smallest(&filler.sizes)),
        Values::Template(_) => None,
    });
    let needed = GeneratedValues::CHECKSUM_BYTES;
    let keeps_values = plan.operations().any(Operation::keeps_value);
    if keeps_values
        && values
            .iter()
            .any(|values| matches!(values, Values::Template(_)))
    {
        Some(
            "values from a template contain no version number to compare; replace the template by a size, as in values: { fixed: 100b }".to_owned(),
        )
    } else if let Some(size) = sizes.min().filter(|size| keeps_values && *size < needed) {
        let found = words::bytes(size);
        Some(format!(
            "each value must contain a version number and a checksum ({needed} bytes in total), but some values have only \
            {found}; write larger sizes in `values`"
        ))
    } else if plan.capacity != Capacity::AsConfigured {
        Some("an evicted key looks like a lost one; remove `capacity`".to_owned())
    } else if plan.has_trace() {
        Some(
            "the values of a trace contain no version number to compare; remove the replay"
                .to_owned(),
        )
    } else if plan.keys.count > limits::PROBED_KEYS {
        let most = limits::PROBED_KEYS;
        Some(format!(
            "there are more than {most} keys; lower the `count` of `keys`"
        ))
    } else if plan.operations().all(|one| one.write().is_none()) {
        Some("no phase writes keys with a command whose effect is known; add such a phase, as in phases: [ save ]".to_owned())
    } else {
        None
    }
}

fn verify_values(plan: &mut Plan) {
    let spaces = plan.keys.spaces.iter_mut().map(|space| &mut space.values);
    for values in spaces.chain([&mut plan.values]) {
        if let Values::Sized(filler) = values {
            filler.verify = true;
        }
    }
}
