//! The `values` of single phases, and values that repeat one letter.

use super::load::check_bytes_in_flight;
use super::phases;
use super::values::{are_repeated, largest, refuse_repeated, values};
use crate::context::Context;
use crate::syntax::{self, Workload};
use cachebench_model::plan::{Capacity, PhaseValues, Plan};

/// Checks these settings, and keeps them in the plan. Call this when it is decided whether the plan reads its writes back.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let common = workload.values.value();
    if !plan.keys.spaces.is_empty() || plan.has_trace() {
        refuse_repeated(&common, cx);
    }
    for (index, written) in phases::loads(workload).iter().enumerate() {
        let mut kept = PhaseValues {
            is_repeated: are_repeated(&common),
            ..PhaseValues::default()
        };
        if let Some(written) = written.as_ref().map(|load| &load.values)
            && let Some((own, span)) = written.get()
        {
            if let Some(other) = conflict(plan, own) {
                cx.report(span, format!("the `values` of a phase cannot be combined with {other}; remove one of them"));
            }
            let generated = values(written, cx);
            if let Some(load) = plan.phases.get(index).and_then(|phase| phase.load()) {
                check_bytes_in_flight(load, largest(&generated), span, cx);
            }
            kept = PhaseValues {
                own: Some(generated),
                new_each_write: own.new_each_write.value(),
                is_repeated: are_repeated(own),
            };
        }
        let load = plan
            .phases
            .get_mut(index)
            .and_then(|phase| phase.load_mut());
        if let Some(load) = load.filter(|load| load.fan_out.is_none()) {
            load.options.values = kept;
        }
    }
}

/// The setting that needs each key to have the same values in all phases.
fn conflict(plan: &Plan, own: &syntax::Values) -> Option<&'static str> {
    let of_files = [&own.file.span(), &own.split.span(), &own.column.span()];
    let conflicts = [
        (!plan.keys.spaces.is_empty(), "key spaces"),
        (plan.read_back, "`read_back` or `events`"),
        (plan.values.are_verified() || own.verify.value(), "`verify`"),
        (
            matches!(plan.capacity, Capacity::Keys(_)),
            "a `capacity` in keys",
        ),
        (
            of_files.iter().any(|span| span.is_some()),
            "a `file` in them",
        ),
        (own.rising_over.is_written(), "`rising_over` in them"),
        (
            own.template.is_written() && own.new_each_write.is_written(),
            "both `template` and `new_each_write`",
        ),
    ];
    let (_, other) = conflicts.into_iter().find(|(applies, _)| *applies)?;
    Some(other)
}

#[cfg(test)]
mod tests {
    use crate::parse;
    use cachebench_model::plan::{SizeDistribution, Values};

    #[test]
    fn a_phase_writes_its_own_values_and_the_others_those_of_the_workload() {
        let text = "keys: 9\nvalues: { fixed: 10b, contents: repeated }\nphases: [ save, save: { values: 20b } ]";
        let plan = parse(text).unwrap();
        let found: Vec<_> = plan
            .first()
            .loads()
            .map(|load| match plan.first().keys_and_values(load).1 {
                Values::Sized(values) => (values.sizes.clone(), load.options.values.is_repeated),
                Values::Template(_) => panic!("a template"),
            })
            .collect();
        assert_eq!(
            found,
            [
                (SizeDistribution::Fixed(10), true),
                (SizeDistribution::Fixed(20), false)
            ]
        );
    }

    #[test]
    fn values_that_are_read_back_are_the_same_in_all_phases() {
        let text = "keys: 9\nread_back: true\nphases: [ save: { values: 50b } ]";
        let problems = parse(text).unwrap_err().to_string();
        assert!(
            problems.contains("cannot be combined with `read_back`"),
            "{problems}"
        );
    }
}
