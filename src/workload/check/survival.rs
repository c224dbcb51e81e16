//! Survival groups, and whether a run checks which keys survived.

use super::keys::Keys;
use super::needs_survival;
use crate::context::Context;
use crate::from_yaml::{Entries, FromText, Spanned};
use crate::quantity::{KeyRange, Name};
use crate::syntax::{self, Workload};
use cachebench_model::limits;
use cachebench_model::plan::following::SurvivalSource;
use cachebench_model::plan::metric::Topic;
use cachebench_model::plan::{Group, Plan, Survival, SurvivalCsv};
use cachebench_support::system;

/// The name of the metric `survival.fidelity`, which no survival group can have.
const FIDELITY: &str = "fidelity";

/// The settings of the check, unless the workload has none or declines it.
fn settings(workload: &Workload) -> Option<&syntax::Survival> {
    workload.survival.get()?.0.0.as_ref()
}

/// The survival groups of the workload: every key space, and the groups in the workload file.
pub(super) fn survival(workload: &Workload, keys: &Keys, cx: &Context<'_>) -> Survival {
    let spaces = keys.spaces.iter().map(|space| Group {
        name: space.name.clone(),
        keys: space.keys.clone(),
        was_read: None,
    });
    let mut groups: Vec<Group> = spaces.collect();
    if let Some(survival) = settings(workload) {
        let Entries(written) = survival.groups.value();
        let written = written.iter();
        groups.extend(written.filter_map(|(name, range)| group(name, range, keys, cx)));
    }
    Survival {
        probe: settings(workload).is_some(),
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
                was_read: None,
            });
        }
        Err(message) => message,
    };
    cx.report(name_span, message);
    None
}

/// Adds the form of `survival.csv` to the plan, unless it is the default.
pub(super) fn csv(workload: &Workload) -> SurvivalCsv {
    let written = settings(workload).and_then(|survival| survival.csv.get());
    written.map_or(SurvivalCsv::Plain, |(form, _)| *form)
}

/// Adds the groups that follow from the phases. Expectations can name them.
pub(super) fn complete_groups(plan: &mut Plan, workload: &Workload) {
    if workload.survival.get().is_some() && settings(workload).is_none() {
        plan.following.source = SurvivalSource::Declined;
    }
    plan.imply_groups(true);
}

/// Decides whether survival is checked, after the metrics of `plan` are known.
pub(super) fn decide(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let is_named = plan.expect.iter().any(needs_survival) || plan.answers_with(Topic::Survival);
    if plan.following.source == SurvivalSource::Declined && (is_named || plan.asks_for_fates()) {
        let message = "`answer` or `expect` names a metric that needs this check; remove `survival: false`, or that metric";
        cx.report(workload.survival.span().unwrap_or(cx.document), message);
    }
    plan.survival.probe |= is_named;
    check_key_count(plan, workload, cx);
    plan.imply_survival();
    let caps = [
        system::address_space_bytes(),
        system::container_memory_bytes(),
    ];
    // A check that nobody asked for must not make a run exceed its memory limit, so it may use only a quarter of that limit.
    let is_too_large = |cap: u64| {
        plan.keys
            .count
            .saturating_mul(limits::SURVIVAL_BYTES_PER_KEY)
            > cap / 4
    };
    if !plan.asks_for_survival() && caps.into_iter().flatten().any(is_too_large) {
        plan.survival.probe = false;
    }
    // Nobody has asked for a file of this size.
    if !plan.asks_for_survival() && plan.survival.probe && plan.keys.count > limits::FOLLOWED_KEYS {
        plan.survival_csv = SurvivalCsv::None;
    }
}

/// Reports a survival check of too many keys, because the run stores data about each key.
fn check_key_count(plan: &Plan, workload: &Workload, cx: &Context<'_>) {
    let (count, most) = (plan.keys.count, limits::PROBED_KEYS);
    // A simulation scales so many keys down.
    if plan.survival.probe && count > most && !cx.is_simulated {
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
