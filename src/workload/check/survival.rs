//! Survival groups, and whether a run checks which keys survived.

use super::keys::Keys;
use crate::context::Context;
use crate::from_yaml::{Entries, FromText, Spanned};
use crate::quantity::{KeyRange, Name};
use crate::syntax::{self, Workload};
use cachebench_model::limits;
use cachebench_model::plan::{Group, Plan, Survival, SurvivalCsv};

/// The name of the metric `survival.fidelity`, which no survival group can have.
const FIDELITY: &str = "fidelity";

/// The survival groups of the workload: every key space, and the groups in the workload file.
pub(super) fn survival(
    written: &Spanned<syntax::Survival>,
    keys: &Keys,
    cx: &Context<'_>,
) -> Survival {
    let spaces = keys.spaces.iter().map(|space| Group {
        name: space.name.clone(),
        keys: space.keys.clone(),
    });
    let mut groups: Vec<Group> = spaces.collect();
    if let Some((survival, _)) = written.get() {
        let Entries(written) = survival.groups.value();
        let written = written.iter();
        groups.extend(written.filter_map(|(name, range)| group(name, range, keys, cx)));
    }
    Survival {
        probe: written.get().is_some(),
        groups,
    }
}

fn group(
    name: &Spanned<String>,
    range: &Spanned<KeyRange>,
    keys: &Keys,
    cx: &Context<'_>,
) -> Option<Group> {
    let (name, name_span) = name.get()?;
    let message = match Name::from_text(name) {
        Ok(_) if name == FIDELITY => {
            format!(
                "a survival group cannot have the name `{FIDELITY}`, because survival.{FIDELITY} is another metric; choose \
                another name"
            )
        }
        Ok(_) if keys.spaces.iter().any(|space| space.name == *name) => {
            format!(
                "the key space `{name}` is already a survival group; remove `{name}` from `groups`, or give the group another \
                name"
            )
        }
        Ok(_) => {
            let range = range.get();
            return Some(Group {
                name: name.clone(),
                keys: range.map_or(0..1, |(range, span)| keys.resolve(range, &[], span, cx)),
            });
        }
        Err(message) => message,
    };
    cx.report(name_span, message);
    None
}

/// Adds the form of `survival.csv` to the plan, unless it is the default.
pub(super) fn csv(workload: &Workload) -> SurvivalCsv {
    let written = workload
        .survival
        .get()
        .and_then(|(survival, _)| survival.csv.get());
    written.map_or(SurvivalCsv::Plain, |(form, _)| *form)
}

/// Reports a survival check of too many keys, because the run stores data about each key.
pub(super) fn check_key_count(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let (count, most) = (plan.keys.count, limits::PROBED_KEYS);
    if plan.survival.probe && count > most {
        let span = workload.survival.span().or(workload.expect.span());
        cx.report(
            span.unwrap_or(cx.document),
            format!(
                "the survival of {count} keys cannot be checked; the maximum is {most}: \
            lower the `count` of `keys`, or remove `survival` and the expectations that use it"
            ),
        );
    }
}
