//! The settings in which a candidate differs from its baseline.

use cachebench_model::plan::Experiment;
use std::collections::{BTreeMap, BTreeSet};

use super::comparable::{self, Aspect, Difference, difference, matching_variants};
use super::exact::SAMPLE;
use super::{AbResult, changes};
use cachebench_model::plan::{Capacity, Directive, Plan};
use cachebench_model::recording::records::{Recording, Server};
use cachebench_support::lists::distinct;

const MAXMEMORY: &str = "maxmemory";
const CALIBRATED: &str = " (calibrated)";
/// Stands for a directive that one side did not set, and whose value the recording does not have.
const NOT_SET: &str = "(default)";

/// The differences between two recordings. That of the machine is left out, because speed is not compared.
pub fn of_recordings(baseline: &Recording, candidate: &Recording) -> Vec<Difference> {
    let mut found = Vec::new();
    for (first, other) in matching_variants(baseline, candidate) {
        let [before, now] = [(baseline, first), (candidate, other)].map(|(one, index)| {
            let variant = &one.variants[index];
            let mut all = directives(
                one.server_of(&variant.label),
                one.plan_of(&variant.label),
                &variant.directives,
            );
            let first = variant.repetitions.first();
            all.extend(
                first.map(|first| (MAXMEMORY.to_owned(), first.maxmemory_bytes.to_string())),
            );
            let share = first.and_then(|first| first.key_share);
            all.extend(share.map(|share| (SAMPLE.to_owned(), format!("{}%", 100.0 * share))));
            all
        });
        let variables = changed_variables(
            baseline.experiment.plan(first),
            candidate.experiment.plan(other),
        );
        found.extend(differing(&before, &now).into_iter().chain(variables));
    }
    let mut found = distinct(found);
    if matches!(candidate.first_plan().capacity, Capacity::Keys(_)) {
        let limits = found.iter_mut().filter(|one| one.what == MAXMEMORY);
        limits.for_each(|one| one.what.push_str(CALIBRATED));
    }
    found.extend(changes::described(baseline, candidate));
    let unjudged = changes::others(&baseline.experiment, &candidate.experiment);
    let others = comparable::differences(baseline, candidate).into_iter();
    found.extend(others.filter(|one| match one.aspect {
        Aspect::Configuration | Aspect::Machine => false,
        Aspect::Workload => {
            one.what == comparable::RUNS || unjudged.iter().any(|other| other.what == one.what)
        }
        _ => one.what != comparable::CORE,
    }));
    found
}

/// Whether the user has changed a setting between two recordings.
pub fn are_changed(baseline: &Recording, candidate: &Recording) -> bool {
    let (before, now) = (baseline.first_plan(), candidate.first_plan());
    !changed(baseline, candidate).is_empty()
        || baseline.server.clock != candidate.server.clock
        || (before.has_given_rate() || now.has_given_rate())
            && before
                .nominal_rate
                .is_some_and(|rate| Some(rate) != now.nominal_rate)
}

/// The settings that the user has changed between two recordings. Releases differ in what they calibrate, assume and note down, so that
/// does not count.
pub fn changed(baseline: &Recording, candidate: &Recording) -> Vec<Difference> {
    let is_given = |name: &str| {
        let plans = baseline
            .experiment
            .plans()
            .chain(candidate.experiment.plans());
        plans
            .flat_map(|plan| &plan.directives)
            .any(|directive| directive.name == name)
    };
    let is_chosen = |one: &Difference| match one.aspect {
        Aspect::Configuration => {
            is_given(&one.what)
                || !one.what.ends_with(CALIBRATED) && one.first != NOT_SET && one.other != NOT_SET
        }
        Aspect::Workload | Aspect::Seed | Aspect::Client => true,
        Aspect::Server | Aspect::Machine | Aspect::Tool => false,
    };
    of_recordings(baseline, candidate)
        .into_iter()
        .filter(is_chosen)
        .collect()
}

/// The differences between the servers of an A/B test, which have these plans.
pub fn of_contest(
    contest: &AbResult,
    baseline: &Experiment,
    candidate: &Experiment,
) -> Vec<Difference> {
    let sides = [
        (&contest.baseline, baseline),
        (&contest.candidate, candidate),
    ];
    let [before, now] = sides.map(|(server, experiment)| {
        let variant = experiment.variant(&contest.variant);
        directives(server, &variant.plan, &variant.directives)
    });
    let mut found = differing(&before, &now);
    found.extend(changed_variables(baseline.first(), candidate.first()));
    found.extend(comparable::plan_differences(baseline, candidate));
    found
}

fn changed_variables<'a>(before: &'a Plan, now: &'a Plan) -> impl Iterator<Item = Difference> {
    let names = before.spawn_command.changed_variables(&now.spawn_command);
    names.map(|name| {
        difference(
            Aspect::Configuration,
            name,
            ["(one value)", "(another value)"],
        )
    })
}

/// The directives of a variant. The server has reported some of them, but only for the first variant.
fn directives(server: &Server, plan: &Plan, of_variant: &[Directive]) -> BTreeMap<String, String> {
    let pair = |one: &Directive| (one.name.clone(), one.value.clone());
    let mut all: BTreeMap<String, String> = plan.directives.iter().map(pair).collect();
    all.extend(server.configuration.clone());
    all.extend(of_variant.iter().map(pair));
    if !plan.spawn_command.is_empty() {
        all.insert("arguments".to_owned(), plan.spawn_command.line(""));
    }
    all
}

fn differing(before: &BTreeMap<String, String>, now: &BTreeMap<String, String>) -> Vec<Difference> {
    let names: BTreeSet<&String> = before.keys().chain(now.keys()).collect();
    let shown = |value: Option<&String>| match value.map(String::as_str) {
        None => NOT_SET.to_owned(),
        Some("") => "\"\"".to_owned(),
        Some(value) => value.to_owned(),
    };
    let names = names
        .into_iter()
        .filter(|name| before.get(*name) != now.get(*name));
    names
        .map(|name| {
            difference(
                Aspect::Configuration,
                name,
                [before, now].map(|side| shown(side.get(name))),
            )
        })
        .collect()
}
